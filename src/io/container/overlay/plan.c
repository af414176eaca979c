// SPDX-License-Identifier: Apache-2.0

#include "container/overlay/plan.h"

#include <stdlib.h>

#include "base/text.h"
#include "wire/shape.h"

const char *overlay_mac_text(struct arena *arena, const Meseta__Overlay__Endpoint *endpoint)
{
    AUTO_BUF struct buf text = BUF_INIT;
    for (int shift = 40; shift >= 0; shift -= 8)
        buf_printf(&text, ":%02x", (unsigned)(endpoint->mac >> shift & 255));
    return arena_strdup(arena, text.data + 1);
}

// Ranks an instance; new connections go to the lowest rank. A silent node may only lack its agent,
// so its ready instances rank with the unready instances elsewhere.
static int rank_of(const struct overlay_peer *peer)
{
    int state = (int)peer->endpoint->state;
    return peer->node->is_silent ? state + OVERLAY_STATE(UNREADY) - OVERLAY_STATE(READY) : state;
}

// Gives each container its own stable order of a large service's instances.
static uint64_t distance_of(const struct overlay_plan *plan, const struct overlay_peer *peer)
{
    return peer->endpoint->mac ^ plan->view->self->mac;
}

static void offer_target(const struct overlay_plan *plan, struct overlay_service *service,
                         struct overlay_peer *peer)
{
    struct overlay_peer **targets = service->targets;
    size_t farthest = 0;
    if (service->target_count > 0 && rank_of(peer) < rank_of(targets[0]))
        service->target_count = 0;
    for (size_t i = 0; i < service->target_count; i++) {
        if (targets[i] == peer || rank_of(targets[i]) < rank_of(peer))
            return;
        if (distance_of(plan, targets[i]) > distance_of(plan, targets[farthest]))
            farthest = i;
    }
    if (service->target_count < OVERLAY_TARGETS_MAX)
        targets[service->target_count++] = peer;
    else if (distance_of(plan, peer) < distance_of(plan, targets[farthest]))
        targets[farthest] = peer;
}

// Returns NULL for the container's own names, and beyond the limit.
static struct overlay_service *find_or_add_service(struct overlay_plan *plan, const char *name)
{
    struct overlay_service *service = map_get(&plan->services, name);
    if (service != NULL || map_has(&plan->own_names, name) || strcmp(name, "localhost") == 0)
        return service;
    plan->lacks_names = plan->services.count == OVERLAY_NAMES_MAX;
    if (plan->lacks_names)
        return NULL;
    service = arena_zalloc(plan->arena, sizeof(*service));
    map_put(&plan->services, name, service);
    return service;
}

static void add_peer(struct overlay_plan *plan, const struct map *topics,
                     const Meseta__Overlay__Node *node, const Meseta__Overlay__Endpoint *endpoint)
{
    const char *address = overlay_address_text(plan->arena, endpoint->address);
    const struct overlay_peer *twin = map_get(&plan->peers, address);
    bool is_in_subnet = (endpoint->address ^ plan->view->subnet) >> (31 - plan->view->prefix) == 0;
    if (!overlay_is_endpoint(endpoint) || !is_in_subnet || twin != NULL || node->address == 0)
        return;
    struct overlay_peer *peer = arena_alloc(plan->arena, sizeof(*peer));
    *peer = (struct overlay_peer){.endpoint = endpoint, .node = node, .address = address};
    peer->mac = overlay_mac_text(plan->arena, endpoint);
    map_put(&plan->peers, address, peer);
    WIRE_FOREACH (endpoint, groups, group) {
        peer->is_proxy |= strcmp(group, OVERLAY_PROXY) == 0;
        if (!text_starts_with(group, OVERLAY_PRIVATE) ||
            !map_has(topics, overlay_topic(plan->arena, endpoint->owner, group)))
            continue;
        peer->shares_network = true;
        for (char **name = overlay_list_items(plan->arena, group); *name != NULL; name++) {
            struct overlay_service *service = find_or_add_service(plan, text_lower(*name));
            peer->is_named |= service != NULL;
            if (service != NULL)
                offer_target(plan, service, peer);
        }
    }
}

// The address follows from the name, so containers agree on it unless two of their names collide.
// Running containers depend on this hash (FNV-1a) across upgrades.
static const char *choose_address(const struct overlay_plan *plan, const char *name,
                                  struct map *taken)
{
    uint32_t half = 1U << (31 - plan->view->prefix), hash = 2166136261U;
    for (const char *at = name; *at != '\0'; at++)
        hash = (hash ^ (unsigned char)*at) * 16777619U;
    for (;; hash++) {
        char *address = overlay_address_text(plan->arena, plan->view->subnet + half + hash % half);
        if (map_put(taken, address, address) == NULL)
            return address;
    }
}

static int compare_ages(const void *a, const void *b)
{
    int64_t x = (*(struct overlay_peer *const *)a)->endpoint->created_ns;
    int64_t y = (*(struct overlay_peer *const *)b)->endpoint->created_ns;
    return (x > y) - (x < y);
}

static void finish_services(struct overlay_plan *plan)
{
    struct map taken = MAP_INIT;
    MAP_FOREACH (&plan->services, entry) {
        struct overlay_service *service = entry->value;
        service->address = choose_address(plan, entry->key, &taken);
        qsort(service->targets, service->target_count, sizeof(*service->targets), compare_ages);
        for (size_t i = 0; i < service->target_count; i++) {
            service->targets[i]->is_target = true;
            service->targets[i]->has_rivals |= service->target_count > 1;
        }
    }
    map_free(&taken);
}

struct overlay_plan overlay_plan_make(struct arena *arena, const Meseta__Overlay__View *view)
{
    struct overlay_plan plan = {.arena = arena, .view = view};
    struct map topics = MAP_INIT;
    overlay_add_topics(view->self, &topics);
    WIRE_FOREACH (view->self, groups, group) {
        if (!text_starts_with(group, OVERLAY_PRIVATE))
            continue;
        plan.has_networks = true;
        for (char **name = overlay_list_items(arena, group); *name != NULL; name++)
            map_put(&plan.own_names, text_lower(*name), NULL);
    }
    WIRE_FOREACH (view, names, name)
        (void)find_or_add_service(&plan, name);
    // A silent node comes last, since a new leader may have given its addresses out again.
    for (int is_silent = 0; is_silent <= 1; is_silent++)
        WIRE_FOREACH (view, nodes, node)
            WIRE_FOREACH (node, endpoints, endpoint)
                if (node->is_silent == is_silent)
                    add_peer(&plan, &topics, node, endpoint);
    finish_services(&plan);
    map_free(&topics);
    return plan;
}

void overlay_plan_free(struct overlay_plan *plan)
{
    map_free(&plan->own_names);
    map_free(&plan->peers);
    map_free(&plan->services);
}
