// SPDX-License-Identifier: Apache-2.0

#include "mpirun/places.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/check.h"
#include "base/mem.h"
#include "model/node_name.h"
#include "model/resources.h"
#include "wire/wire.h"

struct kept_offer {
    struct list link; // in place->offers
    char *id;
    struct resources *resources; // not allocated to a role
};

struct places {
    struct places_needs needs;
    struct list agents;
    size_t agent_count;
};

struct places *places_new(const struct places_needs *needs)
{
    CHECK(needs->ranks > 0 && needs->cpus > 0 && needs->mem > 0);
    struct places *p = mem_zalloc(sizeof(*p));
    p->needs = *needs;
    list_init(&p->agents);
    return p;
}

static void drop_offer(struct place *place, struct kept_offer *offer)
{
    list_remove(&offer->link);
    place->offer_count--;
    resources_free(offer->resources);
    mem_free(offer->id);
    mem_free(offer);
}

void place_forget_offers(struct place *place)
{
    LIST_FOREACH (&place->offers, struct kept_offer, link, offer)
        drop_offer(place, offer);
    place->room = 0;
}

struct places *places_free(struct places *p)
{
    if (p == NULL)
        return NULL;
    LIST_FOREACH (&p->agents, struct place, link, place) {
        place_forget_offers(place);
        mem_free(place->agent_id);
        mem_free(place->name);
        mem_free(place->hostname);
        mem_free(place->ip);
        mem_free(place);
    }
    mem_free(p);
    return NULL;
}

struct resources *place_resources(const struct place *place)
{
    struct resources *sum = resources_new();
    LIST_FOREACH (&place->offers, struct kept_offer, link, offer)
        resources_add(sum, offer->resources);
    return sum;
}

static int64_t least(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static void measure(const struct places *p, struct place *place)
{
    AUTO_RESOURCES struct resources *sum = place_resources(place);
    int64_t room = least(resources_scalar_of(sum, "cpus", false) / p->needs.cpus,
                         resources_scalar_of(sum, "mem", false) / p->needs.mem);
    if (p->needs.ranks_per_host > 0)
        room = least(room, p->needs.ranks_per_host);
    place->room = room;
}

// Finds the agent's best line in the hostfile. Returns false if there is a hostfile without it.
static bool find_host(const struct places *p, const Mesos__V1__Offer *offer, size_t *ret_host)
{
    const struct node_names names = node_names_of_offer(offer);
    enum node_fit best_fit = NODE_FIT_GUESS;
    size_t best = p->needs.host_count;
    for (size_t i = 0; i < p->needs.host_count; i++) {
        const char *name = p->needs.hosts[i].name;
        enum node_fit fit = node_fit_of(name, &names);
        // A hostfile may also have the long form of a node that has a short name.
        if (fit < NODE_FIT_SHORT &&
            (node_hosts_are_same(name, names.hostname) || node_hosts_are_same(name, names.name)))
            fit = NODE_FIT_SHORT;
        if (fit > best_fit || (fit == best_fit && fit > NODE_FIT_SHORT)) {
            best_fit = fit;
            best = i;
        }
    }
    *ret_host = best;
    return p->needs.host_count == 0 || best < p->needs.host_count;
}

// Finds or adds the offer's agent. Returns NULL if the hostfile doesn't name it.
static struct place *find_place(struct places *p, const Mesos__V1__Offer *offer)
{
    LIST_FOREACH (&p->agents, struct place, link, place) {
        if (strcmp(place->agent_id, offer->agent_id->value) == 0)
            return place;
    }
    const Mesos__V1__Address *address = offer->url != NULL ? offer->url->address : NULL;
    const char *ip = address != NULL && address->ip != NULL ? address->ip : "";
    size_t host;
    if (!find_host(p, offer, &host))
        return NULL;
    struct place *place = mem_zalloc(sizeof(*place));
    place->agent_id = mem_strdup(offer->agent_id->value);
    place->name = mem_strdup(node_name_of_offer(offer));
    place->hostname = mem_strdup(offer->hostname);
    place->ip = mem_strdup(ip);
    place->host = host;
    list_init(&place->offers);
    list_append(&p->agents, &place->link);
    p->agent_count++;
    return place;
}

bool places_add_offer(struct places *p, const Mesos__V1__Offer *offer)
{
    struct resources *resources;
    struct place *place = find_place(p, offer);
    if (place == NULL ||
        resources_from_proto(offer->resources, offer->n_resources, &resources, NULL) < 0)
        return false;
    resources_unallocate(resources);
    struct kept_offer *kept = mem_zalloc(sizeof(*kept));
    kept->id = mem_strdup(offer->id->value);
    kept->resources = resources;
    list_append(&place->offers, &kept->link);
    place->offer_count++;
    measure(p, place);
    place->last_room = place->room;
    if (place->room > 0)
        return true;
    drop_offer(place, kept);
    return false;
}

void places_drop_offer(struct places *p, const char *offer_id)
{
    LIST_FOREACH (&p->agents, struct place, link, place) {
        LIST_FOREACH (&place->offers, struct kept_offer, link, offer) {
            if (strcmp(offer->id, offer_id) == 0) {
                drop_offer(place, offer);
                measure(p, place);
                place->last_room = place->room;
                return;
            }
        }
    }
}

void places_drop_all(struct places *p)
{
    LIST_FOREACH (&p->agents, struct place, link, place)
        place_forget_offers(place);
}

static size_t put_ids(const struct place *place, struct arena *arena, Mesos__V1__OfferID **ids)
{
    size_t count = 0;
    LIST_FOREACH (&place->offers, struct kept_offer, link, offer) {
        ids[count] = WIRE_NEW(arena, Mesos__V1__OfferID, mesos__v1__offer_id);
        ids[count++]->value = arena_strdup(arena, offer->id);
    }
    return count;
}

size_t place_offer_ids(const struct place *place, struct arena *arena,
                       Mesos__V1__OfferID ***ret_ids)
{
    *ret_ids = arena_calloc(arena, place->offer_count + 1, sizeof(**ret_ids));
    return put_ids(place, arena, *ret_ids);
}

size_t places_offer_ids(const struct places *p, struct arena *arena, Mesos__V1__OfferID ***ret_ids)
{
    size_t count = 0;
    LIST_FOREACH (&p->agents, struct place, link, place)
        count += place->offer_count;
    *ret_ids = arena_calloc(arena, count + 1, sizeof(**ret_ids));
    count = 0;
    LIST_FOREACH (&p->agents, struct place, link, place)
        count += put_ids(place, arena, *ret_ids + count);
    return count;
}

// Makes an array of each hostfile line's rank limit. Several agents on one host share it.
static int64_t *make_budgets(const struct places *p)
{
    int64_t *budgets = mem_calloc(p->needs.host_count + 1, sizeof(*budgets));
    for (size_t i = 0; i <= p->needs.host_count; i++) {
        bool is_limited = i < p->needs.host_count && p->needs.hosts[i].ranks > 0;
        budgets[i] = is_limited ? p->needs.hosts[i].ranks : INT64_MAX;
    }
    return budgets;
}

static int64_t sum_room(const struct places *p, bool is_last)
{
    AUTO_FREE int64_t *budgets = make_budgets(p);
    int64_t sum = 0;
    LIST_FOREACH (&p->agents, struct place, link, place) {
        int64_t room = least(is_last ? place->last_room : place->room, budgets[place->host]);
        budgets[place->host] -= room;
        sum += room;
    }
    return sum;
}

int64_t places_room(const struct places *p)
{
    return sum_room(p, false);
}

int64_t places_last_room(const struct places *p)
{
    return sum_room(p, true);
}

size_t places_put_unseen(const struct places *p, struct buf *out)
{
    enum { NAMED_MAX = 5 };
    AUTO_FREE bool *is_seen = mem_calloc(p->needs.host_count + 1, sizeof(*is_seen));
    LIST_FOREACH (&p->agents, struct place, link, place)
        is_seen[place->host] = true;
    size_t count = 0;
    for (size_t i = 0; i < p->needs.host_count; i++) {
        if (is_seen[i])
            continue;
        if (count < NAMED_MAX)
            buf_printf(out, "%s%s", count > 0 ? ", " : "", p->needs.hosts[i].name);
        count++;
    }
    if (count > NAMED_MAX)
        buf_printf(out, " and %zu more", count - NAMED_MAX);
    return count;
}

void places_forget(struct places *p)
{
    LIST_FOREACH (&p->agents, struct place, link, place)
        place->last_room = place->room;
}

// Sorts by hostfile order, then by most room. Names break ties, so the order is repeatable.
static int compare_places(const void *a, const void *b)
{
    const struct place *x = *(struct place *const *)a;
    const struct place *y = *(struct place *const *)b;
    if (x->host != y->host)
        return x->host < y->host ? -1 : 1;
    if (x->room != y->room)
        return x->room > y->room ? -1 : 1;
    int order = strcmp(x->hostname, y->hostname);
    return order != 0 ? order : strcmp(x->agent_id, y->agent_id);
}

size_t places_choose(struct places *p, struct arena *arena, struct place ***ret_chosen)
{
    if (places_room(p) < p->needs.ranks)
        return 0;
    struct place **chosen = arena_calloc(arena, p->agent_count, sizeof(*chosen));
    size_t count = 0;
    LIST_FOREACH (&p->agents, struct place, link, place) {
        place->ranks = 0;
        if (place->room > 0)
            chosen[count++] = place;
    }
    qsort(chosen, count, sizeof(*chosen), compare_places);
    AUTO_FREE int64_t *budgets = make_budgets(p);
    int64_t left = p->needs.ranks;
    size_t used = 0;
    for (size_t i = 0; left > 0; i++) {
        struct place *place = chosen[i];
        place->ranks = least(left, least(place->room, budgets[place->host]));
        budgets[place->host] -= place->ranks;
        left -= place->ranks;
        if (place->ranks > 0)
            chosen[used++] = place;
    }
    *ret_chosen = chosen;
    return used;
}
