// SPDX-License-Identifier: Apache-2.0
//
// A victim loses its size times the time that it has run. On a node, all scavengers are first taken
// away. Then each one is put back if the waiting task still fits, those that would lose most first.
// So no victim is needless, and the oldest jobs keep running and finish.

#include "marathon/batch/queue/ledger.h"

#include <math.h>
#include <stdlib.h>

#include "marathon/placement/eligible.h"
#include "marathon/placement/holds.h"
#include "marathon/placement/quotas.h"
#include "model/gpu_share.h"
#include "model/value.h"

#define RESTART_MS MINUTE_MS // what a victim loses beside its run time
#define LATE_MS 10000        // nothing counts on a task that has outlived its grace period so long

enum { LOOKS_MAX = 1000000 };

struct promised_share {
    struct promised_share *next;
    const char *role;
    int64_t size;
};

// The unused parts of a lot's GPUs.
struct gpu_room {
    int64_t whole; // may be negative
    size_t count;
    struct gpu_rest {
        const char *role;
        int64_t size;
    } rests[BIN_SHARED_MAX];
};

static const char *role_of(const struct occupant *o)
{
    return o->instance->app->current.spec.role;
}

// ---- caps ----

static bool cap_binds(const struct ledger *l, const struct cap *cap, const char *role)
{
    const struct quotas *q = l->marathon->quotas;
    if (cap->role != NULL)
        return room_is_in(role, cap->role);
    for (size_t i = 0; i < q->owed_count; i++)
        if (room_is_in(role, q->owed[i].name))
            return false;
    return true;
}

// Whether quotas can limit the role here. They do not apply to its reservations, which go first.
static bool is_capped(const struct lot *lot, const char *role)
{
    return node_most(lot->node, role).of[ROOM_CPUS] == node_most(lot->node, "*").of[ROOM_CPUS];
}

void ledger_charge_caps(struct ledger *l, const char *role, const struct amounts *size,
                        int64_t times)
{
    for (size_t i = 0; i < l->cap_count; i++)
        if (cap_binds(l, &l->caps[i], role))
            amounts_change(&l->caps[i].spare, size, -times);
}

// Returns whether the caps leave room for so many more tasks.
static bool caps_hold(const struct ledger *l, const char *role, const struct amounts *size,
                      int count)
{
    for (size_t i = 0; i < l->cap_count; i++) {
        const struct cap *cap = &l->caps[i];
        for (size_t kind = 0; kind < ROOM_KINDS; kind++) {
            bool is_bounded = (cap->kinds & 1U << kind) != 0 && size->of[kind] > 0;
            if (is_bounded && cap->spare.of[kind] < count * size->of[kind] &&
                cap_binds(l, cap, role))
                return false;
        }
    }
    return true;
}

bool ledger_caps_allow(const struct ledger *l, const char *role, const struct amounts *size)
{
    return caps_hold(l, role, size, 1);
}

static struct cap find_guarantee_cap(const struct ledger *l, const struct quotas *q)
{
    struct cap cap = {0};
    for (size_t i = 0; i < q->owed_count; i++) {
        const struct amounts lack = room_lack(&q->owed[i]);
        amounts_change(&cap.spare, &lack, -1);
    }
    for (size_t kind = 0; kind < ROOM_KINDS; kind++)
        cap.kinds |= cap.spare.of[kind] < 0 ? 1U << kind : 0;
    MAP_FOREACH (nodes_all(l->marathon), entry) {
        const struct node *node = entry->value;
        if (!node_takes_tasks(l->marathon, node))
            continue;
        const struct amounts unused =
            amounts_least(amounts_rest(node->total, node_allocated(node)), node_most(node, "*"));
        amounts_change(&cap.spare, &unused, 1);
    }
    return cap;
}

static void add_caps(struct ledger *l)
{
    const struct quotas *q = l->marathon->quotas;
    if (q == NULL || q->limit_count + q->owed_count == 0)
        return;
    struct map own = quotas_sum_own(l->marathon, l->arena);
    l->caps = arena_calloc(l->arena, q->limit_count + 1, sizeof(*l->caps));
    for (const struct room_limit *at = q->limits; at < q->limits + q->limit_count; at++) {
        struct cap *cap = &l->caps[l->cap_count++];
        const struct amounts held = amounts_sum(at->held, quotas_find_own(&own, at->role));
        *cap = (struct cap){.role = at->role, .kinds = at->kinds, .spare = at->most};
        amounts_change(&cap->spare, &held, -1);
    }
    map_free(&own);
    if (q->owed_count > 0)
        l->caps[l->cap_count++] = find_guarantee_cap(l, q);
}

// ---- occupants ----

static void set_gone(struct ledger *l, struct occupant *o, bool is_gone)
{
    if (o == NULL || o->is_gone == is_gone)
        return;
    o->is_gone = is_gone;
    amounts_change(&o->lot->gone, &o->instance->held, is_gone ? 1 : -1);
    if (o->may_go)
        amounts_change(&o->lot->lent, &o->instance->held, is_gone ? -1 : 1);
    if (l->cap_count > 0 && is_capped(o->lot, role_of(o)))
        ledger_charge_caps(l, role_of(o), &o->instance->held, is_gone ? -1 : 1);
}

static void set_element_gone(struct ledger *l, const struct occupant *o, bool is_gone)
{
    RANKS_FOREACH (o->instance, i)
        if (i->entry != NULL && ledger_lot(l, i->agent_id) != NULL)
            set_gone(l, map_get(&l->occupants, i->id), is_gone);
}

static uint64_t number_of(const struct occupant *o)
{
    return o->may_go ? o->instance->app->owner->find_number(o->instance) : 0;
}

static int compare_losses(const void *left, const void *right)
{
    const struct occupant *a = *(struct occupant *const *)left,
                          *b = *(struct occupant *const *)right;
    if (a->loss != b->loss)
        return a->loss < b->loss ? -1 : 1;
    return (number_of(a) < number_of(b)) - (number_of(a) > number_of(b));
}

static struct occupant *add_occupant(struct ledger *l, struct instance *i, struct lot *lot)
{
    int64_t now = marathon_now_ms(l->marathon);
    struct occupant *o = arena_zalloc(l->arena, sizeof(*o));
    o->instance = i;
    o->lot = lot;
    lot->shares_gpus |= i->shared_gpu != 0;
    if (i->app->owner != &runs_owner || !run_of(i->app)->is_scavenger)
        return o;
    if (i->is_killing) {
        set_gone(l, o, now - LATE_MS < instance_kill_end(i));
        return o;
    }
    int64_t age_ms = now > i->staged_at ? now - i->staged_at : 0;
    o->may_go = true;
    o->loss = order_part(order_of(l->marathon), &i->held, run_of(i->app)->nodes) *
              (double)(age_ms + RESTART_MS);
    amounts_change(&lot->lent, &i->held, 1);
    map_add_borrowed(&l->occupants, i->id, o);
    return o;
}

// ---- life cycle ----

struct lot *ledger_lot(struct ledger *l, const char *agent_id)
{
    struct lot *lot = map_get(&l->lots, agent_id);
    if (lot != NULL)
        return lot;
    const struct node *node = nodes_find(l->marathon, agent_id);
    if (node == NULL || !node_takes_tasks(l->marathon, node))
        return NULL;
    lot = arena_zalloc(l->arena, sizeof(*lot));
    lot->node = node;
    lot->promised = node_held_by_absent(node->entry);
    map_add_borrowed(&l->lots, node->id, lot);
    LIST_FOREACH (&node->entry->tasks, struct instance, on_node, i) {
        struct occupant *o = add_occupant(l, i, lot), **at = &lot->occupants;
        while (*at != NULL && compare_losses(at, &o) > 0)
            at = &(*at)->next;
        o->next = *at;
        *at = o;
    }
    return lot;
}

void ledger_complete(struct ledger *l)
{
    MAP_FOREACH (nodes_all(l->marathon), entry)
        ledger_lot(l, entry->key);
}

void ledger_begin(struct ledger *l, struct marathon *m)
{
    *l = (struct ledger){.marathon = m, .arena = arena_new(0, 0), .looks = LOOKS_MAX};
    if (m->runs->scavenger_count == 0)
        return;
    shares_review(m); // for the size of the cluster
    l->chosen = arena_alloc(l->arena, (instances_all(m)->count + 1) * sizeof(*l->chosen));
    add_caps(l);
    if (l->cap_count == 0)
        return;
    ledger_complete(l);
    l->by_loss = arena_calloc(l->arena, l->occupants.count + 1, sizeof(*l->by_loss));
    MAP_FOREACH (&l->occupants, entry)
        l->by_loss[l->count++] = entry->value;
    qsort(l->by_loss, l->count, sizeof(*l->by_loss), compare_losses);
}

void ledger_end(struct ledger *l)
{
    map_free(&l->lots);
    map_free(&l->occupants);
    arena_free(l->arena);
}

// ---- whether a task fits ----

// Returns whether the occupant is a run on a reservation that the role cannot use.
static bool is_apart(const struct occupant *o, const char *role)
{
    const struct node *node = o->lot->node;
    if (node->pool_count < 2 || o->instance->tenant != TENANT_RUN)
        return false;
    return site_keeps_apart(&(struct site){.node = node}, role_of(o), role);
}

// Returns the role's room there without `gone`. It may be negative.
static struct amounts find_unused(const struct lot *lot, const char *role)
{
    const struct node *node = lot->node;
    struct amounts unused = node_room(node, role);
    const struct amounts taken = amounts_sum(node_by_runs(node), lot->promised);
    amounts_change(&unused, &taken, -1);
    for (const struct occupant *o = lot->occupants; node->pool_count > 1 && o != NULL; o = o->next)
        if (!o->is_gone && is_apart(o, role))
            amounts_change(&unused, &o->instance->held, 1);
    return unused;
}

struct amounts ledger_room(const struct lot *lot, const char *role)
{
    struct amounts free = find_unused(lot, role);
    amounts_change(&free, &lot->gone, 1);
    return free;
}

static void promise_share(struct ledger *l, struct lot *lot, const char *role, int64_t size,
                          int times)
{
    struct promised_share **at = &lot->promised_shares;
    while (*at != NULL && (times > 0 || (*at)->size != size || strcmp((*at)->role, role) != 0))
        at = &(*at)->next;
    if (times > 0) {
        *at = arena_alloc(l->arena, sizeof(**at));
        **at = (struct promised_share){.role = arena_strdup(l->arena, role), .size = size};
    } else if (*at != NULL) {
        *at = (*at)->next;
    }
}

void ledger_promise(struct ledger *l, struct lot *lot, const char *role, const struct amounts *size,
                    int times)
{
    amounts_change(&lot->promised, size, times);
    if (gpu_is_share(size->of[ROOM_GPUS]))
        promise_share(l, lot, role, size->of[ROOM_GPUS], times);
    if (is_capped(lot, role))
        ledger_charge_caps(l, role, size, times);
}

// Returns the unused part of the occupant's shared GPU, or 0 unless it is that GPU's first
// occupant.
static int64_t find_gpu_rest(const struct occupant *first)
{
    int64_t rest = GPU_WHOLE;
    for (const struct occupant *o = first->lot->occupants; o != NULL; o = o->next) {
        if (o->is_gone || o->instance->shared_gpu != first->instance->shared_gpu)
            continue;
        if (rest == GPU_WHOLE && o != first)
            return 0;
        rest -= o->instance->held.of[ROOM_GPUS];
    }
    return rest;
}

static void add_gpu_rest(struct gpu_room *room, const char *role, int64_t size)
{
    room->whole -= size;
    if (size > 0 && room->count < BIN_SHARED_MAX)
        room->rests[room->count++] = (struct gpu_rest){role, size};
}

// Takes GPUs from the room. A share joins the fullest GPU that has room for it.
static void take_gpus(struct gpu_room *room, const char *role, int64_t size)
{
    struct gpu_rest *best = NULL;
    for (struct gpu_rest *at = room->rests; at < room->rests + room->count; at++)
        if (at->size >= size && (best == NULL || at->size < best->size) &&
            strcmp(at->role, role) == 0)
            best = at;
    if (best != NULL) {
        best->size -= size;
        return;
    }
    room->whole -= size;
    if (gpu_is_share(size))
        add_gpu_rest(room, role, GPU_WHOLE - size);
}

// Whether the need's GPUs fit. A shared GPU is whole again only once all its tasks have gone.
static bool has_gpus(const struct lot *lot, const struct need *need, int64_t free)
{
    int64_t wanted = need->size.of[ROOM_GPUS];
    if (wanted == 0 || (!lot->shares_gpus && lot->promised_shares == NULL))
        return true;
    struct gpu_room room = {.whole = free};
    for (const struct occupant *o = lot->occupants; o != NULL; o = o->next)
        if (!o->is_gone && o->instance->shared_gpu != 0)
            add_gpu_rest(&room, role_of(o), find_gpu_rest(o));
    for (const struct promised_share *at = lot->promised_shares; at != NULL; at = at->next) {
        room.whole += at->size; // `free` lacks it already
        take_gpus(&room, at->role, at->size);
    }
    int64_t before = room.whole;
    take_gpus(&room, need->spec->role, wanted);
    return room.whole >= 0 || room.whole == before;
}

static bool holds_port(const struct instance *i, const struct spec *spec)
{
    for (size_t at = 0; at < spec->port_count; at++)
        for (size_t own = 0; spec->ports[at].host_port > 0 && own < i->port_count; own++)
            if (i->ports[own] == spec->ports[at].host_port)
                return true;
    return false;
}

// Counts the ports from `begin` to `end` in a text such as "[1-2, 5-5]".
static int64_t count_ports(const char *text, uint64_t begin, uint64_t end)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Mesos__V1__Value *value;
    int64_t count = 0;
    if (text == NULL || value_parse(text, arena, &value, NULL) < 0)
        return 0;
    WIRE_FOREACH (value->ranges, range, one) {
        uint64_t from = one->begin > begin ? one->begin : begin,
                 to = one->end < end ? one->end : end;
        count += from <= to ? (int64_t)(to - from) + 1 : 0;
    }
    return count;
}

static int64_t count_own_ports(const struct node *node, uint64_t begin, uint64_t end)
{
    return count_ports(node->ports, begin, end) - count_ports(node->foreign_ports, begin, end);
}

// Returns how many ports the node has for the occupants beside the task. It is negative if the
// node lacks one of the task's ports, and INT64_MAX if the task needs none.
static int64_t count_spare_ports(const struct node *node, const struct spec *spec)
{
    int64_t wanted = 0;
    for (size_t at = 0; at < spec->port_count; at++) {
        int32_t port = spec->ports[at].host_port;
        wanted += port >= 0;
        if (port > 0 && node->ports != NULL &&
            count_own_ports(node, (uint64_t)port, (uint64_t)port) <= 0)
            return -1;
    }
    if (wanted == 0)
        return INT64_MAX;
    return (node->ports != NULL ? count_own_ports(node, 1, UINT16_MAX) : UINT16_MAX) - wanted;
}

static bool fits(struct ledger *l, const struct lot *lot, const struct need *need,
                 struct amounts unused, int64_t spare_ports)
{
    amounts_change(&unused, &lot->gone, 1);
    l->looks--;
    if (!amounts_hold(&unused, &need->size) || !has_gpus(lot, need, unused.of[ROOM_GPUS]))
        return false;
    for (const struct occupant *o = lot->occupants; o != NULL; o = o->next)
        if (!o->is_gone && o->instance->tenant == TENANT_RUN &&
            (need->is_exclusive ||
             (o->instance->app->is_exclusive && need->spec->partition != NULL)))
            return false;
    for (const struct occupant *o = lot->occupants; spare_ports != INT64_MAX && o != NULL;
         o = o->next) {
        if (o->is_gone)
            continue;
        if (holds_port(o->instance, need->spec))
            return false;
        for (size_t at = 0; at < o->instance->port_count; at++)
            spare_ports -= o->instance->ports[at] > 0;
    }
    return spare_ports >= 0;
}

// ---- waiting for jobs ----

struct ending {
    int64_t end;
    const struct instance *instance;
};

static int compare_endings(const void *left, const void *right)
{
    const struct ending *a = left, *b = right;
    return (a->end > b->end) - (a->end < b->end);
}

bool ledger_find_wait(struct ledger *l, const struct lot *lot, const struct need *need,
                      struct amounts free, struct wait *ret_wait)
{
    AUTO_BUF struct buf list = BUF_INIT;
    struct wait wait = {0};
    if (count_spare_ports(lot->node, need->spec) < 0)
        return false;
    for (size_t kind = 0; kind < ROOM_KINDS; kind++)
        if (need->size.of[kind] > 0)
            wait.lack = fmax(wait.lack, 1 - (double)free.of[kind] / (double)need->size.of[kind]);
    for (const struct occupant *o = lot->occupants; o != NULL; o = o->next) {
        const struct instance *i = o->instance;
        l->looks--;
        if (i->app->owner->find_end == NULL && !i->is_killing && holds_port(i, need->spec))
            return false;
        if (i->app->owner->find_end != NULL && !o->is_gone && !is_apart(o, need->spec->role))
            buf_append(&list, &(struct ending){i->app->owner->find_end(i), i},
                       sizeof(struct ending));
    }
    struct ending *endings = (struct ending *)(void *)list.data;
    size_t count = list.size / sizeof(*endings);
    if (count > 1)
        qsort(endings, count, sizeof(*endings), compare_endings);
    for (size_t at = 0; !amounts_hold(&free, &need->size); at++) {
        if (at == count)
            return false;
        amounts_change(&free, &endings[at].instance->held, 1);
        wait.ready_at = endings[at].end;
    }
    *ret_wait = wait;
    return true;
}

// ---- victims ----

// Appends the lot's victims to `chosen`, and marks their tasks on this lot as gone. The caller
// takes that back if the result is false.
static bool choose_on_lot(struct ledger *l, struct lot *lot, const struct need *need)
{
    enum { LOOKS_PER_LOT = 10 };
    const struct amounts unused = find_unused(lot, need->spec->role);
    int64_t spare_ports = count_spare_ports(lot->node, need->spec);
    size_t first = l->chosen_count, end = first;
    l->looks -= LOOKS_PER_LOT;
    if (fits(l, lot, need, unused, spare_ports))
        return true;
    for (struct occupant *o = lot->occupants; o != NULL; o = o->next) {
        if (!o->may_go || o->is_gone || is_apart(o, need->spec->role))
            continue;
        set_gone(l, o, true);
        l->chosen[end++] = o;
        l->looks--;
    }
    if (!fits(l, lot, need, unused, spare_ports)) {
        l->chosen_count = end;
        return false;
    }
    for (size_t at = first; at < end; at++) {
        set_gone(l, l->chosen[at], false);
        if (fits(l, lot, need, unused, spare_ports))
            continue;
        set_gone(l, l->chosen[at], true);
        l->chosen[l->chosen_count++] = l->chosen[at];
    }
    return true;
}

bool ledger_price(struct ledger *l, struct lot *lot, const struct need *need,
                  struct price *ret_price)
{
    const struct amounts unused = find_unused(lot, need->spec->role);
    struct price price = {.must_wait = !amounts_hold(&unused, &need->size)};
    struct amounts most = amounts_sum(lot->gone, lot->lent);
    amounts_change(&most, &unused, 1);
    if (!amounts_hold(&most, &need->size))
        return false; // at once, so that work which fits nowhere does not use up the looks
    l->chosen_count = 0;
    bool has_room = choose_on_lot(l, lot, need);
    while (l->chosen_count > 0) {
        struct occupant *o = l->chosen[--l->chosen_count];
        set_gone(l, o, false);
        price.loss += o->loss;
        price.element = number_of(o);
    }
    if (has_room)
        *ret_price = price;
    return has_room;
}

int price_compare(const struct price *a, const struct price *b)
{
    if (a->loss != b->loss)
        return a->loss < b->loss ? -1 : 1;
    if (a->must_wait != b->must_wait)
        return a->must_wait ? 1 : -1;
    return (a->element < b->element) - (a->element > b->element);
}

// Chooses victims on any node until the caps allow the task. Needless victims are then put back.
static bool choose_for_caps(struct ledger *l, const struct need *need)
{
    const char *role = need->spec->role;
    size_t first = l->chosen_count;
    for (size_t at = 0; !caps_hold(l, role, &need->size, 0); at++) {
        if (at == l->count)
            return false;
        l->looks -= 10;
        if (!l->by_loss[at]->may_go || l->by_loss[at]->is_gone)
            continue;
        set_element_gone(l, l->by_loss[at], true);
        l->chosen[l->chosen_count++] = l->by_loss[at];
    }
    for (size_t at = l->chosen_count; at-- > first;) {
        set_element_gone(l, l->chosen[at], false);
        if (caps_hold(l, role, &need->size, 0))
            l->chosen[at] = l->chosen[--l->chosen_count];
        else
            set_element_gone(l, l->chosen[at], true);
    }
    return true;
}

bool ledger_choose(struct ledger *l, struct lot *const *lots, size_t count, const struct need *need)
{
    bool has_caps = false;
    l->chosen_count = 0;
    for (size_t i = 0; i < count; i++) {
        size_t at = l->chosen_count;
        choose_on_lot(l, lots[i], need);
        for (; at < l->chosen_count; at++)
            set_element_gone(l, l->chosen[at], true);
        ledger_promise(l, lots[i], need->spec->role, &need->size, 1);
        has_caps |= is_capped(lots[i], need->spec->role);
    }
    if (!has_caps || choose_for_caps(l, need))
        return true;
    ledger_undo(l, lots, count, need);
    return false;
}

void ledger_undo(struct ledger *l, struct lot *const *lots, size_t count, const struct need *need)
{
    while (l->chosen_count > 0)
        set_element_gone(l, l->chosen[--l->chosen_count], false);
    for (size_t i = 0; i < count; i++)
        ledger_promise(l, lots[i], need->spec->role, &need->size, -1);
}
