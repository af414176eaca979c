// SPDX-License-Identifier: Apache-2.0

#include "marathon/placement/offers.h"

#include <string.h>

#include "marathon/agents/nodes.h"
#include "marathon/agents/presence.h"
#include "marathon/agents/quarantine_parts.h"
#include "marathon/instances/fleet.h"
#include "marathon/instances/holding.h"
#include "marathon/instances/queue.h"
#include "marathon/placement/headroom.h"
#include "marathon/placement/holds.h"
#include "marathon/placement/offer_parts.h"
#include "marathon/placement/published.h"
#include "marathon/recovery/inherit.h"
#include "marathon/volumes/reservation_parts.h"
#include "marathon/volumes/volume.h"

enum {
    LAUNCHES_MAX = 1000,      // per round, because the end of a round blocks the loop
    BATCH_SIZE = 1000,        // offers of a round that follows a busy round
    ROUND_LOOKS_MAX = 250000, // at offers, by the jobs that a round launches
    LOOKS_MAX = 10000,        // offers examined per step; a single app may exceed it
};

struct offers {
    struct list current;      // struct offer: to be used, or declined, by the end of the round
    struct list next;         // those that wait for a round
    struct list kept;         // those with `is_kept`
    uint64_t round;           // counts the rounds
    bool is_in_round;         // the current one needs another step
    size_t launch_room;       // how many more launches it may make
    size_t look_room;         // likewise, for their looks
    bool was_busy;            // the last round has used half of its offers, or has ended early
    bool has_placed_restarts; // in this round
    bool has_plain;           // the round has an offer of an agent without GPUs
    uint64_t placings;        // counts them
    struct packer packer;
};

void offers_begin(struct marathon *m)
{
    m->offers = arena_zalloc(m->arena, sizeof(*m->offers));
    list_init(&m->offers->current);
    list_init(&m->offers->next);
    list_init(&m->offers->kept);
    refusals_begin(m);
}

struct packer *offers_packer(const struct marathon *m)
{
    return &m->offers->packer;
}

struct amounts offer_left(const struct offer *o)
{
    struct amounts left;
    for (size_t kind = 0; kind < ROOM_KINDS; kind++)
        left.of[kind] = amount_bound(resources_scalar_of(o->left, room_names[kind], false));
    return left;
}

bool offer_is_for(const struct offer *o, const char *role)
{
    const char *own = WIRE_GET(o->offer->allocation_info, role);
    return own == NULL || strcmp(own, role) == 0;
}

uint64_t offers_count_placing(struct marathon *m)
{
    return ++m->offers->placings;
}

bool offers_have_plain(const struct marathon *m)
{
    return m->offers->has_plain;
}

// ---- holding offers ----

static void leave_round(struct offer *o)
{
    if (o->node->entry != NULL)
        o->node->entry->untold = (struct amounts){0};
    o->node->entry = NULL;
    list_remove(&o->on_node);
    list_remove(&o->link);
}

static void free_offer(struct offer *o)
{
    leave_round(o);
    resources_free(o->left);
    resources_free(o->published);
    offer_text_drop(o->text);
    mem_free(o->ranges);
    mem_free(o->tasks);
    mem_free(o->operations);
    arena_free(o->arena);
    mem_free(o);
}

void offer_add_range(struct offer *o, struct port_range range)
{
    if (range.begin > range.end)
        return;
    if (o->range_count == o->range_capacity) {
        o->range_capacity = 2 * o->range_capacity + 4;
        o->ranges = mem_realloc_array(o->ranges, o->range_capacity, sizeof(*o->ranges));
    }
    o->ranges[o->range_count++] = range;
}

void offer_add_operation(struct offer *o, Mesos__V1__Offer__Operation *operation)
{
    o->operations = mem_realloc_array(o->operations, o->operation_count + 1,
                                      sizeof(Mesos__V1__Offer__Operation *));
    o->operations[o->operation_count++] = operation;
}

void offer_convert(struct offer *o, Mesos__V1__Offer__Operation *const *operations, size_t count)
{
    for (size_t i = 0; i < count; i++)
        offer_add_operation(o, operations[i]);
    o->is_converted |= count > 0;
}

static void find_ports(struct offer *o)
{
    for (size_t i = 0; i < o->offer->n_resources; i++) {
        const Mesos__V1__Resource *r = o->offer->resources[i];
        if (strcmp(r->name, "ports") != 0 || r->ranges == NULL || reservation_has(r))
            continue;
        bool is_reserved = r->n_reservations > 0 || (r->role != NULL && strcmp(r->role, "*") != 0);
        for (size_t at = 0; at < r->ranges->n_range; at++) {
            uint64_t end = r->ranges->range[at]->end, begin = r->ranges->range[at]->begin;
            if (begin <= UINT16_MAX)
                offer_add_range(o,
                                (struct port_range){(int32_t)begin,
                                                    (int32_t)(end < UINT16_MAX ? end : UINT16_MAX),
                                                    is_reserved});
        }
    }
}

// Returns the resources that any instance may use: no instance's reservation, no PATH or MOUNT
// disk, and no volume.
static struct resources *find_plain(const struct offer *o)
{
    size_t count = 0;
    struct resources *plain;
    Mesos__V1__Resource **list = arena_calloc(o->arena, o->offer->n_resources + 1, sizeof(*list));
    for (size_t i = 0; i < o->offer->n_resources; i++) {
        const Mesos__V1__Resource *r = o->offer->resources[i];
        bool is_disk = r->disk != NULL && (r->disk->persistence != NULL || r->disk->source != NULL);
        if (!is_disk && !reservation_has(r))
            list[count++] = o->offer->resources[i];
    }
    return resources_from_proto(list, count, &plain, NULL) == 0
               ? plain
               : resources_new(); // an invalid offer is unusable, but still declined
}

void offers_take(struct marathon *m, const Mesos__V1__Scheduler__Event__Offers *offers)
{
    for (size_t i = 0; i < offers->n_offers; i++) {
        struct offer *o = mem_zalloc(sizeof(*o));
        o->arena = arena_new(0, 0);
        o->offer = WIRE_COPY(o->arena, Mesos__V1__Offer, offers->offers[i]);
        o->node = node_of_offer(o->arena, o->offer);
        list_init(&o->on_node);
        o->left = find_plain(o);
        resources_unallocate(o->left);
        find_ports(o);
        quarantine_note_offer(m, o->offer, o->left);
        o->has_gpus = nodes_note_offer(m, o->offer, o->left);
        list_append(&m->offers->next, &o->link);
    }
}

static void drop(struct list *offers)
{
    LIST_FOREACH (offers, struct offer, link, o)
        free_offer(o);
}

void offers_drop(struct marathon *m)
{
    drop(&m->offers->current);
    drop(&m->offers->next);
    drop(&m->offers->kept);
    m->offers->is_in_round = false;
}

// ---- accepting and declining ----

static void accept(struct marathon *m, struct offer *o, Mesos__V1__Filters *filters)
{
    Mesos__V1__Filters none = MESOS__V1__FILTERS__INIT;
    none.has_refuse_seconds = true;
    none.refuse_seconds = 0;
    Mesos__V1__Offer__Operation__Launch launch = MESOS__V1__OFFER__OPERATION__LAUNCH__INIT;
    Mesos__V1__Offer__Operation operation = MESOS__V1__OFFER__OPERATION__INIT;
    Mesos__V1__Scheduler__Call__Accept body = MESOS__V1__SCHEDULER__CALL__ACCEPT__INIT;
    Mesos__V1__Scheduler__Call call = MESOS__V1__SCHEDULER__CALL__INIT;
    launch.task_infos = o->tasks;
    launch.n_task_infos = o->task_count;
    operation.has_type = true;
    operation.type = MESOS__V1__OFFER__OPERATION__TYPE__LAUNCH;
    operation.launch = &launch;
    if (o->task_count > 0)
        offer_add_operation(o, &operation);
    body.offer_ids = &o->offer->id;
    body.n_offer_ids = 1;
    body.operations = o->operations;
    body.n_operations = o->operation_count;
    body.filters = o->is_converted ? &none : filters;
    call.accept = &body;
    marathon_call(m, &call, MESOS__V1__SCHEDULER__CALL__TYPE__ACCEPT);
}

// Launches that a round has already placed on the offer are sent anyway. The master then reports
// them as dropped, and their instances are placed again.
void offers_rescind(struct marathon *m, const char *offer_id)
{
    struct list *const lists[] = {&m->offers->current, &m->offers->next, &m->offers->kept};
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) {
        LIST_FOREACH (lists[i], struct offer, link, o) {
            if (strcmp(o->offer->id->value, offer_id) != 0)
                continue;
            if (o->task_count > 0 || o->operation_count > 0)
                accept(m, o, NULL);
            free_offer(o);
        }
    }
}

// Answers the offers. A round that ended early declines none, and wants its leftovers back at once.
static void answer(struct marathon *m, bool is_early)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Mesos__V1__Filters filters = MESOS__V1__FILTERS__INIT;
    Mesos__V1__Scheduler__Call__Decline body = MESOS__V1__SCHEDULER__CALL__DECLINE__INIT;
    Mesos__V1__Scheduler__Call call = MESOS__V1__SCHEDULER__CALL__INIT;
    size_t count = 0, used = 0;
    for (const struct list *at = m->offers->current.next; at != &m->offers->current; at = at->next)
        count++;
    filters.has_refuse_seconds = true;
    filters.refuse_seconds = is_early ? 0 : (double)m->options.decline_ns / (double)NS_PER_S;
    body.offer_ids = arena_calloc(arena, count, sizeof(*body.offer_ids));
    body.filters = &filters;
    LIST_FOREACH (&m->offers->current, struct offer, link, o) {
        if (o->task_count > 0 || o->operation_count > 0) {
            accept(m, o, &filters);
            used++;
        } else if (o->is_kept || is_early) {
            leave_round(o);
            list_append(o->is_kept ? &m->offers->kept : &m->offers->next, &o->link);
            o->is_kept = o->is_claimed = false;
        } else {
            body.offer_ids[body.n_offer_ids++] = o->offer->id;
        }
    }
    call.decline = &body;
    if (body.n_offer_ids > 0)
        marathon_call(m, &call, MESOS__V1__SCHEDULER__CALL__TYPE__DECLINE);
    drop(&m->offers->current);
    if (is_early && count <= BATCH_SIZE)
        queue_want_offers(m); // or the master would wait a second before it offers the rest
    m->offers->was_busy = is_early || 2 * used >= count;
}

// ---- a round ----

static void move_offers(struct list *from, struct list *to)
{
    LIST_FOREACH (from, struct offer, link, o) {
        list_remove(&o->link);
        list_append(to, &o->link);
    }
}

void offers_release_kept(struct marathon *m)
{
    LIST_FOREACH (&m->offers->kept, struct offer, link, o) {
        list_remove(&o->link);
        list_append(m->offers->is_in_round ? &m->offers->next : &m->offers->current, &o->link);
    }
}

bool offers_need_step(const struct marathon *m)
{
    const struct offers *all = m->offers;
    return all->is_in_round || !list_is_empty(&all->current) || !list_is_empty(&all->next);
}

struct list *offers_of_round(const struct marathon *m)
{
    return &m->offers->current;
}

bool offers_allow_launch(const struct marathon *m)
{
    return m->offers->launch_room > 0;
}

void offers_count_launches(struct marathon *m, size_t count)
{
    struct offers *all = m->offers;
    bool is_full = refusal_is_round_full(m) || all->launch_room < count;
    all->launch_room = is_full ? 0 : all->launch_room - count;
}

void offers_count_looks(struct marathon *m, size_t count)
{
    struct offers *all = m->offers;
    all->look_room -= count < all->look_room ? count : all->look_room;
    if (all->look_room == 0)
        all->launch_room = 0;
}

static void take_batch(struct offers *all)
{
    size_t count = 0;
    LIST_FOREACH (&all->next, struct offer, link, o) {
        if (all->was_busy && count++ == BATCH_SIZE)
            break;
        list_remove(&o->link);
        list_append(&all->current, &o->link);
    }
}

static void put_gpus_last(struct list *offers)
{
    struct list later;
    list_init(&later);
    LIST_FOREACH (offers, struct offer, link, o) {
        if (!o->has_gpus)
            continue;
        list_remove(&o->link);
        list_append(&later, &o->link);
    }
    move_offers(&later, offers);
}

static void begin_round(struct marathon *m)
{
    headroom_order_replacements(m);
    take_batch(m->offers);
    offers_release_kept(m);
    put_gpus_last(&m->offers->current);
    m->offers->has_plain = !LIST_ENTRY(m->offers->current.next, struct offer, link)->has_gpus;
    m->offers->look_room = ROUND_LOOKS_MAX;
    refusals_begin_round(m);
    packer_begin_round(&m->offers->packer);
    m->offers->round++;
    m->offers->launch_room = LAUNCHES_MAX;
    LIST_FOREACH (&m->offers->current, struct offer, link, o) {
        Mesos__V1__Offer__Operation *operations[RESERVATION_OPERATIONS];
        o->is_measured = false;
        o->node->entry = node_table_get(m, o->node->id);
        list_append(&o->node->entry->offers, &o->on_node);
        presence_note_offer(m, o->offer->agent_id->value);
        size_t count = reservation_sweep(m, o->offer, o->arena, operations);
        offer_convert(o, operations, count);
        Mesos__V1__Offer__Operation **more;
        count = volumes_operate(m, o->offer, o->left, o->arena, &more);
        offer_convert(o, more, count);
        published_sweep(m, o);
        node_note_offers(m, o->node->entry);
    }
}

static bool awaits_turn(const struct offers *all, struct app *app)
{
    return app->round != all->round && !app_is_delayed(app) && all->launch_room > 0 &&
           !app_is_barred(app);
}

// Returns false if this step has looked at enough offers.
static bool take_turn(struct offers *all, struct app *app, size_t *looks)
{
    if (*looks >= LOOKS_MAX)
        return false;
    app->round = all->round;
    size_t most = inherit_room(app);
    size_t allowed = most < all->launch_room ? most : all->launch_room, room = allowed;
    *looks += app->owner->place(app, &room);
    offers_count_launches(app->marathon, allowed - room);
    return true;
}

// Returns false if the round needs another step.
static bool take_turns(struct marathon *m, bool only_restarts, size_t *looks)
{
    struct offers *all = m->offers;
    LIST_FOREACH (queue_apps(m), struct app, waiting, app) {
        if (all->launch_room == 0)
            break;
        if (awaits_turn(all, app) && (!only_restarts || app_is_below_grant(app)) &&
            !take_turn(all, app, looks))
            return false;
    }
    return true;
}

bool offers_place_queue(struct marathon *m, void (*hold_restarts)(struct marathon *m))
{
    struct offers *all = m->offers;
    size_t looks = 0;
    if (!offers_need_step(m))
        return false;
    if (!all->is_in_round) {
        begin_round(m);
        all->has_placed_restarts = false;
    }
    all->is_in_round = true;
    if (!all->has_placed_restarts) {
        if (!take_turns(m, true, &looks))
            return false;
        hold_restarts(m);
        all->has_placed_restarts = true;
    }
    all->is_in_round = !take_turns(m, false, &looks);
    return !all->is_in_round;
}

void offers_end_round(struct marathon *m)
{
    answer(m, !offers_allow_launch(m));
}

void offers_ask(struct marathon *m, bool others_wait)
{
    if (!m->offers->is_in_round) // REVIVE must follow the round's DECLINE
        queue_ask_for_offers(m, others_wait || reservations_wait(m));
}
