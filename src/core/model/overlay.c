// SPDX-License-Identifier: Apache-2.0

#include "model/overlay.h"

#include <arpa/inet.h>
#include <endian.h>

#include "base/ascii.h"
#include "base/mem.h"
#include "model/bridge.h"
#include "wire/shape.h"

// ---- groups ----

// Both return the size of the item at the start of the text, or 0 if there is none.
static size_t measure_name(const char *text)
{
    size_t size = strspn(text, ASCII_ALNUM "._-");
    return size <= OVERLAY_NAME_SIZE_MAX ? size : 0;
}

static size_t measure_port(const char *text)
{
    size_t size = strspn(text, ASCII_DIGITS);
    bool fits = size < 5 || (size == 5 && strncmp(text, "65535", 5) <= 0);
    return fits && text[0] != '0' ? size : 0;
}

static bool is_list(const char *text, size_t (*measure)(const char *))
{
    for (size_t count = 0; count < OVERLAY_ITEMS_MAX; count++) {
        size_t size = measure(text);
        if (size == 0 || text[size] != ',')
            return size > 0 && text[size] == '\0';
        text += size + 1;
    }
    return false;
}

bool overlay_is_name(const char *text)
{
    return text[0] != '\0' && text[measure_name(text)] == '\0';
}

bool overlay_is_group(const char *text)
{
    if (text_starts_with(text, OVERLAY_BACKEND))
        return is_list(text + strlen(OVERLAY_BACKEND), measure_port);
    if (!text_starts_with(text, OVERLAY_PRIVATE))
        return strcmp(text, OVERLAY_PROXY) == 0 || strcmp(text, OVERLAY_INTERNAL) == 0;
    const char *name = text + strlen(OVERLAY_PRIVATE);
    const char *end = name + measure_name(name);
    return end > name && end[0] == ':' && (end[1] == '\0' || is_list(end + 1, measure_name));
}

char **overlay_list_items(struct arena *arena, const char *group)
{
    char *at = arena_strdup(arena, strrchr(group, ':') + 1);
    char **items = arena_calloc(arena, strlen(at) / 2 + 2, sizeof(*items));
    for (size_t count = 0; *at != '\0'; count++) {
        items[count] = at;
        at += strcspn(at, ",");
        if (*at == ',')
            *at++ = '\0';
    }
    return items;
}

bool overlay_is_ingress(const Mesos__V1__ContainerInfo *info)
{
    if (info == NULL || info->n_network_infos != 1)
        return false;
    const Mesos__V1__NetworkInfo *network = info->network_infos[0];
    return network->name == NULL && network->n_groups == 1 &&
           strcmp(network->groups[0], OVERLAY_PROXY) == 0;
}

const Mesos__V1__NetworkInfo *overlay_find_request(const Mesos__V1__ContainerInfo *info)
{
    if (overlay_is_ingress(info))
        return info->network_infos[0];
    WIRE_FOREACH (info, network_infos, network)
        WIRE_FOREACH (network, groups, group)
            if (bridge_is_named(network) && overlay_is_group(group))
                return network;
    return NULL;
}

bool overlay_are_groups(char *const *groups, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (!overlay_is_group(groups[i]))
            return false;
    return count <= OVERLAY_NETWORKS_MAX + 3; // with a group of each other form
}

// ---- endpoints ----

bool overlay_is_endpoint(const Meseta__Overlay__Endpoint *endpoint)
{
    bool is_local_unicast = endpoint->mac >> 48 == 0 && (endpoint->mac >> 40 & 3) == 2;
    return is_local_unicast && endpoint->vni > 0 && endpoint->vni <= OVERLAY_VNI_MAX &&
           overlay_are_groups(endpoint->groups, endpoint->n_groups);
}

const char *overlay_topic(struct arena *arena, const char *owner, const char *group)
{
    return arena_printf(arena, "%.*s:%s", (int)(strrchr(group, ':') - group), group,
                        text_starts_with(group, OVERLAY_PRIVATE) ? owner : "");
}

const char *overlay_peer_topic(const char *topic)
{
    if (strcmp(topic, OVERLAY_PROXY) == 0)
        return OVERLAY_BACKEND;
    return strcmp(topic, OVERLAY_BACKEND) == 0 ? OVERLAY_PROXY : topic;
}

void overlay_add_topics(const Meseta__Overlay__Endpoint *endpoint, struct map *topics)
{
    AUTO_ARENA struct arena *arena = arena_new(512, 0);
    WIRE_FOREACH (endpoint, groups, group)
        if (strcmp(group, OVERLAY_INTERNAL) != 0)
            map_put(topics, overlay_topic(arena, endpoint->owner, group), NULL);
}

static bool is_peer(struct arena *arena, const Meseta__Overlay__Endpoint *endpoint,
                    const struct map *topics)
{
    WIRE_FOREACH (endpoint, groups, group)
        if (map_has(topics, overlay_peer_topic(overlay_topic(arena, endpoint->owner, group))))
            return true;
    return false;
}

Meseta__Overlay__Node *overlay_select_peers(struct arena *arena, const Meseta__Overlay__Node *node,
                                            const struct map *topics)
{
    Meseta__Overlay__Node *copy = arena_dup(arena, node, sizeof(*node));
    WIRE_CLEAR(copy, endpoints);
    WIRE_RESERVE(arena, copy, endpoints, node->n_endpoints);
    WIRE_FOREACH (node, endpoints, one)
        if (is_peer(arena, one, topics))
            WIRE_PUSH(copy, endpoints, one);
    return copy;
}

Meseta__Overlay__Endpoint *overlay_find_endpoint(const Meseta__Overlay__Node *node,
                                                 uint32_t address)
{
    WIRE_FOREACH (node, endpoints, one)
        if (one->address == address)
            return one;
    return NULL;
}

char *overlay_address_text(struct arena *arena, uint32_t address)
{
    return arena_printf(arena, "%u.%u.%u.%u", address >> 24, address >> 16 & 255,
                        address >> 8 & 255, address & 255);
}

bool overlay_parse_endpoint(const char *text, struct sockaddr_in *ret_endpoint)
{
    AUTO_FREE char *ip = mem_strndup(text, strcspn(text, ":"));
    const char *colon = strchr(text, ':');
    struct in_addr address;
    uint64_t port;
    if (colon == NULL || inet_pton(AF_INET, ip, &address) != 1 ||
        text_parse_u64(colon + 1, &port, NULL) < 0 || port > UINT16_MAX)
        return false;
    *ret_endpoint = (struct sockaddr_in){
        .sin_family = AF_INET, .sin_port = htobe16((uint16_t)port), .sin_addr = address};
    return true;
}
