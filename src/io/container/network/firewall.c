// SPDX-License-Identifier: Apache-2.0

#include "container/network/firewall.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/network/cni_run.h"
#include "container/order.h"
#include "env/program.h"
#include "model/published_port.h"

#define PROGRAM "iptables-restore"
#define DEVICE "mesos-bridge"

enum { ID_SIZE_MAX = 200, OUTPUT_SIZE_MAX = 1 << 20 };

void firewall_put_rules(const Meseta__NetworkOrder *order, const char *address, struct buf *out)
{
    AUTO_FREE char *id =
        mem_strndup(order->container_id, strnlen(order->container_id, ID_SIZE_MAX));
    for (char *at = id; *at != '\0'; at++)
        *at = isalnum((unsigned char)*at) ? *at : '-';
    AUTO_FREE char *from = mem_printf("-i " DEVICE " -s %s", address);
    AUTO_FREE char *accept = mem_printf("-m comment --comment mesos-%s -j ACCEPT", id);
    buf_printf(out, "FORWARD %s %s\n", from, accept);
    // The state DNAT is that of a connection to a mapped port.
    buf_printf(out, "FORWARD -o " DEVICE " -d %s -m conntrack --ctstate %s %s\n", address,
               "RELATED,ESTABLISHED,DNAT", accept);
    if (order->name_server != NULL) {
        buf_printf(out, "INPUT %s -d %s -p udp --dport 53 %s\n", from, order->name_server, accept);
        buf_printf(out, "INPUT %s -d %s -p tcp --dport 53 %s\n", from, order->name_server, accept);
    }
    const char *colon = order->agent != NULL ? strrchr(order->agent, ':') : NULL;
    uint64_t port;
    if (colon != NULL && text_parse_u64(colon + 1, &port, NULL) == 0 && port <= UINT16_MAX)
        buf_printf(out, "INPUT %s -p tcp --dport %u %s\n", from, (unsigned)port, accept);
}

// Applies `action`, "-A" or "-D", to all rules in one transaction. -EINVAL: iptables refuses.
static int apply(const Meseta__NetworkOrder *order, const char *action, const char *rules,
                 struct error *err)
{
    const char *path = getenv("PATH");
    AUTO_FREE char *file = cni_find_program(path != NULL ? path : ORDER_PATH_DEFAULT, PROGRAM);
    if (file == NULL)
        return error_set(err, -ENOENT, "There is no " PROGRAM " in the agent's PATH");
    AUTO_FREE char *copy = mem_strdup(rules);
    AUTO_BUF struct buf input = BUF_INIT;
    buf_puts(&input, "*filter\n");
    for (char *rest = copy, *rule; (rule = strsep(&rest, "\n")) != NULL;)
        if (rule[0] != '\0')
            buf_printf(&input, "%s %s\n", action, rule);
    buf_puts(&input, "COMMIT\n");
    const struct program_order program = {
        .arguments = (const char *[]){file, "--noflush", "--wait", NULL},
        .input = input.data,
        .input_size = input.size,
        .timeout_ns = order->patience_ms * NS_PER_MS + 1, // never 0, which would mean none
        .output_size_max = OUTPUT_SIZE_MAX,
    };
    AUTO_PROGRAM_RESULT struct program_result result = {0};
    int r = program_run(&program, &result, err);
    if (r < 0)
        return error_wrap(err, -EIO, PROGRAM);
    if (result.end == PROGRAM_FAILED)
        return error_set(err, -EINVAL, PROGRAM " has failed: %s", text_trim(result.errors));
    if (result.end != PROGRAM_SUCCEEDED)
        return error_set(err, -ETIMEDOUT, PROGRAM " did not end within --network_cni_timeout");
    return 0;
}

int firewall_add(const Meseta__NetworkOrder *order, const char *rules, struct error *err)
{
    return apply(order, "-A", rules, err);
}

int firewall_delete(const Meseta__NetworkOrder *order, const char *rules, struct error *err)
{
    struct error why;
    int r = apply(order, "-D", rules, &why);
    // After a reboot or a flush some rules are gone, and that fails the whole transaction.
    AUTO_FREE char *copy = r == -EINVAL ? mem_strdup(rules) : NULL;
    for (char *rest = copy, *rule;
         (r == 0 || r == -EINVAL) && (rule = strsep(&rest, "\n")) != NULL;)
        if (rule[0] != '\0')
            r = apply(order, "-D", rule, &why);
    return r == 0 || r == -EINVAL || r == -ENOENT ? 0 : error_set(err, r, "%s", why.text);
}

// ---- inside a container's namespace ----

void firewall_put_bridge_address(const char *address, struct buf *out)
{
    char text[INET_ADDRSTRLEN];
    struct in_addr ip = {0};
    int size = (int)strcspn(address, "/");
    unsigned long prefix = address[size] == '/' ? strtoul(address + size + 1, NULL, 10) : 0;
    text_format(text, sizeof(text), "%.*s", size, address);
    if (inet_pton(AF_INET, text, &ip) == 1 && prefix > 0 && prefix < 32)
        ip.s_addr = htonl((ntohl(ip.s_addr) & UINT32_MAX << (32 - prefix)) + 1);
    buf_puts(out, inet_ntop(AF_INET, &ip, text, sizeof(text)));
}

static int put_closing_rules(const char *interface, const char *address,
                             const Mesos__V1__NetworkInfo *info, struct buf *out, struct error *err)
{
    buf_printf(out, "INPUT -i %s -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT\n",
               interface);
    for (size_t i = 0; i < info->n_port_mappings; i++) {
        const Mesos__V1__NetworkInfo__PortMapping *one = info->port_mappings[i];
        AUTO_FREE char *protocol = mem_strdup(one->protocol != NULL ? one->protocol : "tcp");
        text_lower(protocol);
        if (protocol[strspn(protocol, "abcdefghijklmnopqrstuvwxyz")] != '\0')
            return error_set(err, -EINVAL, "'%.20s' is no protocol", protocol);
        buf_printf(out, "INPUT -i %s -p %s --dport %u", interface, protocol, one->container_port);
        if (published_is_local(info, one->host_port)) {
            buf_puts(out, " -s "); // connections to the node's 127.0.0.1 come from the bridge
            firewall_put_bridge_address(address, out);
        }
        buf_puts(out, " -j ACCEPT\n");
    }
    buf_printf(out, "INPUT -i %s -p tcp -j REJECT --reject-with tcp-reset\n", interface);
    buf_printf(out, "INPUT -i %s -j REJECT\n", interface);
    return 0;
}

// Disables IPv6 on the interface. Its link-local address would bypass the IPv4 rules.
static int disable_ipv6(const char *interface, struct error *err)
{
    AUTO_FREE char *path = mem_printf("/proc/sys/net/ipv6/conf/%s/disable_ipv6", interface);
    if (access(path, F_OK) < 0 && errno == ENOENT)
        return 0; // the kernel has no IPv6, or the MTU is too small for it
    return file_write(path, "1", 1, err);
}

int firewall_close(const Meseta__NetworkOrder *order, const char *ns, const char *interface,
                   const char *address, const Mesos__V1__NetworkInfo *info, struct error *err)
{
    AUTO_BUF struct buf rules = BUF_INIT;
    AUTO_CLOSE int home = -1;
    int r = put_closing_rules(interface, address, info, &rules, err);
    if (r < 0 || (r = network_enter_path(ns, &home, err)) < 0)
        return r;
    r = disable_ipv6(interface, err);
    if (r == 0)
        r = apply(order, "-A", rules.data, err);
    network_go_home(home);
    return r;
}
