// SPDX-License-Identifier: Apache-2.0

#include "container/network/cni_result.h"

#include <arpa/inet.h>
#include <errno.h>
#include <string.h>

#include "base/text.h"
#include "wire/json.h"
#include "wire/wire.h"

// Returns "10.1.0.5" for "10.1.0.5/16", or NULL if that is not an IP address.
static char *bare_address(const char *text, struct arena *arena, bool *ret_is_ip6)
{
    char *bare = arena_strndup(arena, text, strcspn(text, "/"));
    struct in6_addr address;
    *ret_is_ip6 = strchr(bare, ':') != NULL;
    return inet_pton(*ret_is_ip6 ? AF_INET6 : AF_INET, bare, &address) == 1 ? bare : NULL;
}

// An address on a host-side interface does not belong to the container.
static bool is_inside(const Meseta__CniResult *result, const Meseta__CniAddress *ip)
{
    if (!ip->has_interface || ip->interface < 0 || (size_t)ip->interface >= result->n_interfaces)
        return true;
    const char *sandbox = result->interfaces[ip->interface]->sandbox;
    return sandbox != NULL && sandbox[0] != '\0';
}

// Lists the container's addresses with their prefix lengths. The old format has at most two.
static size_t list_addresses(const Meseta__CniResult *result, struct arena *arena,
                             const char ***ret_addresses)
{
    const char **all = arena_calloc(arena, result->n_ips + 2, sizeof(*all));
    size_t count = 0;
    if (result->ip4 != NULL)
        all[count++] = result->ip4->ip;
    if (result->ip6 != NULL)
        all[count++] = result->ip6->ip;
    for (size_t i = 0; i < result->n_ips; i++)
        if (result->ips[i]->address != NULL && is_inside(result, result->ips[i]))
            all[count++] = result->ips[i]->address;
    *ret_addresses = all;
    return count;
}

int cni_result_read(const char *text, size_t size, struct arena *arena,
                    Meseta__CniResult **ret_result, struct error *err)
{
    ProtobufCMessage *message = NULL;
    int r = wire_json_decode(&meseta__cni_result__descriptor, arena, text, size, &message, err);
    if (r != 0)
        return r;
    Meseta__CniResult *result = (void *)message;
    const char **addresses;
    size_t count = list_addresses(result, arena, &addresses);
    for (size_t i = 0; i < count; i++) {
        bool is_ip6;
        if (bare_address(addresses[i], arena, &is_ip6) == NULL)
            return error_set(err, -EBADMSG, "'%.100s' is no address", addresses[i]);
    }
    *ret_result = result;
    return 0;
}

void cni_result_take_addresses(const Meseta__CniResult *result, Mesos__V1__NetworkInfo *info,
                               struct arena *arena)
{
    const char **addresses;
    size_t count = list_addresses(result, arena, &addresses);
    info->ip_addresses = arena_calloc(arena, count + 1, sizeof(*info->ip_addresses));
    info->n_ip_addresses = 0;
    for (size_t i = 0; i < count; i++) {
        bool is_ip6;
        char *bare = bare_address(addresses[i], arena, &is_ip6);
        if (bare == NULL)
            continue;
        Mesos__V1__NetworkInfo__IPAddress *ip =
            WIRE_NEW(arena, Mesos__V1__NetworkInfo__IPAddress, mesos__v1__network_info__ipaddress);
        ip->has_protocol = true;
        ip->protocol = is_ip6 ? MESOS__V1__NETWORK_INFO__PROTOCOL__IPv6
                              : MESOS__V1__NETWORK_INFO__PROTOCOL__IPv4;
        ip->ip_address = bare;
        info->ip_addresses[info->n_ip_addresses++] = ip;
    }
}

void cni_result_put(const Meseta__CniResult *result, const char *interface, const char *ns,
                    struct buf *out)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char **addresses;
    size_t count = list_addresses(result, arena, &addresses);
    struct json_writer w;
    json_begin(&w, out);
    json_object_open(&w);
    json_key_string(&w, "cniVersion", "0.4.0");
    json_key(&w, "interfaces");
    json_array_open(&w);
    json_object_open(&w);
    json_key_string(&w, "name", interface);
    json_key_string(&w, "sandbox", ns);
    json_object_close(&w);
    json_array_close(&w);
    json_key(&w, "ips");
    json_array_open(&w);
    for (size_t i = 0; i < count; i++) {
        json_object_open(&w);
        json_key_string(&w, "version", strchr(addresses[i], ':') != NULL ? "6" : "4");
        json_key_u64(&w, "interface", 0);
        json_key_string(&w, "address", addresses[i]);
        json_object_close(&w);
    }
    json_array_close(&w);
    if (result->dns != NULL) {
        json_key(&w, "dns");
        wire_json_put(&w, &result->dns->base);
    }
    json_object_close(&w);
}

bool cni_error_put(const char *text, size_t size, struct buf *out)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    ProtobufCMessage *message = NULL;
    if (wire_json_decode(&meseta__cni_error__descriptor, arena, text, size, &message, NULL) != 0)
        return false;
    const Meseta__CniError *error = (const void *)message;
    const char *details = error->details != NULL ? error->details : "";
    text_put_visible(out, error->msg != NULL ? error->msg : "it does not say why");
    if (details[0] != '\0') {
        buf_puts(out, "; ");
        text_put_visible(out, details);
    }
    buf_printf(out, " (code %u)", error->code);
    return true;
}
