// SPDX-License-Identifier: Apache-2.0
//
// Joins a container to CNI networks before its sandbox is made (network/networks.c); its first
// process starts in their namespace. Nested containers share it unless they name networks
// themselves. A container without networks may still have its own host name.

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/isolators/isolator.h"
#include "container/network/networks.h"
#include "container/order_write.h"
#include "model/overlay.h"

enum {
    HOSTNAME_SIZE_MAX = 64, // the kernel's limit
    DEVICES_SIZE_MAX = 64 * 1024,
};

// ---- checking the request ----

static int check_hostname(const char *name, struct error *err)
{
    static const char letters[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._";
    if (strlen(name) > HOSTNAME_SIZE_MAX) {
        return error_set(err, -EINVAL, "The host name '%s' is longer than %d letters", name,
                         HOSTNAME_SIZE_MAX);
    }
    return name[strspn(name, letters)] != '\0' || name[0] == '-' || name[0] == '.'
               ? error_set(err, -EINVAL, "'%s' is no host name", name)
               : 0;
}

static int check_networks(const struct container *container, size_t *ret_count, struct error *err)
{
    const Mesos__V1__ContainerInfo *info = container->spec->info;
    *ret_count = 0;
    for (size_t i = 0; i < info->n_network_infos; i++) {
        const char *name = info->network_infos[i]->name;
        if (name == NULL)
            continue; // the host's network
        for (size_t j = 0; j < i; j++) {
            if (text_is_equal(info->network_infos[j]->name, name)) {
                return error_set(err, -EINVAL, "Attempted to join CNI network '%s' multiple times",
                                 name);
            }
        }
        const struct feature_finding *bridge = features_find(container->owner, FEATURE_BRIDGE);
        if (container->owner->options.network_cni_config_dir == NULL &&
            bridge->state == FEATURE_MISSING)
            return error_set(err, -ENOTSUP, "This node has no networks. %s", bridge->what.text);
        if (container->owner->options.network_cni_config_dir == NULL) {
            return error_set(err, -ENOTSUP,
                             "Unknown CNI network '%s': this agent has no --network_cni_config_dir",
                             name);
        }
        (*ret_count)++;
    }
    return 0;
}

static int check(struct container *container, struct error *err)
{
    const struct container_spec *spec = container->spec;
    size_t count;
    if (spec->info == NULL || spec->is_session)
        return 0; // a session uses its parent's network
    const char *hostname = spec->info->hostname;
    hostname = hostname != NULL && hostname[0] != '\0' ? hostname : NULL;
    int r = check_networks(container, &count, err);
    if (r == 0 && hostname != NULL)
        r = check_hostname(hostname, err);
    bool is_ingress = overlay_is_ingress(spec->info) && containerizer_has_overlay(container->owner);
    if (r < 0 || (count == 0 && hostname == NULL && !is_ingress))
        return r;
    if (count == 0 && container_is_nested(container)) {
        return error_set(err, -ENOTSUP,
                         "A nested container has the host name of the one around it, unless it "
                         "joins networks of its own");
    }
    if (geteuid() != 0)
        return error_set(err, -EPERM, "Host names of their own need an agent of root");
    const char *dot = strrchr(container->id, '.');
    container_network_new(container, hostname != NULL ? hostname
                                     : dot != NULL    ? dot + 1
                                                      : container->id);
    container->has_mounts = true;
    return 0;
}

// ---- the order ----

// Members may map ports only with the runtime oci.
static void hold_ports(const Mesos__V1__ContainerInfo *info, struct buf *order)
{
    for (size_t i = 0; info->oci != NULL && i < info->n_network_infos; i++) {
        const Mesos__V1__NetworkInfo *network = info->network_infos[i];
        for (size_t j = 0; network->name != NULL && j < network->n_port_mappings; j++) {
            const Mesos__V1__NetworkInfo__PortMapping *one = network->port_mappings[j];
            bool is_udp = one->protocol != NULL && text_is_equal_nocase(one->protocol, "udp");
            const int64_t numbers[] = {one->host_port, is_udp};
            order_put_numbers(order, ORDER_HOLD_PORT, numbers, ARRAY_COUNT(numbers));
        }
    }
}

static int enter(struct container *container, struct buf *order, struct error *)
{
    const struct container_network *network = container_find_network(container);
    if (network == NULL)
        return 0;
    if (overlay_is_ingress(network->container->spec->info)) {
        container_set_variable(container, "MESOS_INGRESS_NETWORK=%s/ns", network->folder);
        return 0;
    }
    if (network->status->n_network_infos > 0) {
        AUTO_FREE char *ns = mem_printf("%s/ns", network->folder);
        if (network->container == container)
            hold_ports(container->spec->info, order);
        order_put_text(order, ORDER_NETWORK, ns);
        // Drivers from Mesos' libmesos listen on this address.
        container_set_variable(container, "LIBPROCESS_IP=0.0.0.0");
    }
    order_put_text(order, ORDER_HOSTNAME, network->hostname);
    // A container that joins its parent's mounts already has these files in /etc.
    if (network->container == container || !container_joins_mounts(container))
        order_put_text(order, ORDER_NAMES, network->folder);
    return 0;
}

// ---- traffic statistics ----

static void add_device(const char *line, Mesos__V1__ResourceStatistics *s)
{
    unsigned long long rx[4], tx[4];
    if (sscanf(line, "%llu %llu %llu %llu %*u %*u %*u %*u %llu %llu %llu %llu", &rx[0], &rx[1],
               &rx[2], &rx[3], &tx[0], &tx[1], &tx[2], &tx[3]) != 8)
        return;
    s->has_net_rx_bytes = s->has_net_rx_packets = s->has_net_rx_errors = s->has_net_rx_dropped =
        true;
    s->has_net_tx_bytes = s->has_net_tx_packets = s->has_net_tx_errors = s->has_net_tx_dropped =
        true;
    s->net_rx_bytes += rx[0];
    s->net_rx_packets += rx[1];
    s->net_rx_errors += rx[2];
    s->net_rx_dropped += rx[3];
    s->net_tx_bytes += tx[0];
    s->net_tx_packets += tx[1];
    s->net_tx_errors += tx[2];
    s->net_tx_dropped += tx[3];
}

static int usage(struct container *container, struct arena *,
                 Mesos__V1__ResourceStatistics *statistics, struct error *)
{
    const struct container_network *network = container->network;
    AUTO_FREE char *devices = NULL;
    char path[64];
    size_t size;
    if (network == NULL || network->status->n_network_infos == 0 ||
        !container->owner->options.network_cni_metrics || container->pid <= 0)
        return 0;
    // /proc/PID/net shows the devices of that process's namespace.
    snprintf(path, sizeof(path), "/proc/%d/net/dev", (int)container->pid);
    if (file_read(path, DEVICES_SIZE_MAX, &devices, &size, NULL) < 0)
        return 0;
    for (size_t i = 0; i < network->status->n_network_infos; i++) {
        char name[32];
        snprintf(name, sizeof(name), " eth%zu:", i);
        const char *at = strstr(devices, name);
        if (at != NULL)
            add_device(at + strlen(name), statistics);
    }
    return 0;
}

const struct isolator isolator_network_cni = {
    .name = "network/cni",
    .is_given = true,
    .check = check,
    .arrange = container_join_networks,
    .enter = enter,
    .usage = usage,
    .release = container_leave_networks,
};
