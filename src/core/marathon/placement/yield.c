// SPDX-License-Identifier: Apache-2.0
//
// Makes room for other roles' guarantees. The master holds free resources back for a role whose
// guarantee is unmet, but it never kills a task. So autoscaled apps give up instances, down to
// their minimum, when such a role asks for offers and there is no room. Autoscaling adds the
// instances again once there is room. Submitted runs with `yields` give up elements in the same
// way, and those start again later.
//
// An agent's free resources count only if an instance would fit into them. Smaller amounts are
// leftovers on full agents, which the asking role could have taken already. Instances go first from
// the agents where the most can become free, so that the room is in one place. Instances that are
// already stopping are hurried before any others are killed. If apps know their hosts' loads, the
// agent with the least goes first, unless only another one can cover the whole shortage.

#include "marathon/placement/yield.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "marathon/agents/nodes.h"
#include "marathon/agents/room.h"
#include "marathon/instances/fleet.h"
#include "marathon/instances/queue.h"
#include "marathon/placement/quotas.h"
#include "model/value.h"

#define LOOK_NS (10 * NS_PER_S)
#define LOOK_AGAIN_NS (5 * NS_PER_S) // during a shortage, which may be brief
#define FRESH_NS (2 * NS_PER_S)      // so long, the quotas are new enough to preempt by

struct yielding {
    struct marathon *marathon;
    struct timer timer; // for the next query about other roles' guarantees
    bool is_looking;    // that query is in flight
    bool was_short;     // the last query found too little room for them
};

struct elastic {
    struct app *app;
    const struct yielder *yielder;
    struct amounts size;  // of an instance
    struct amounts need;  // the unmet part of other roles' guarantees
    struct amounts room;  // free resources, on agents where an instance would fit
    const char *claimant; // a role with an unmet guarantee; NULL: none
    size_t launched;      // instances that have a task and are not stopping
    size_t least;
    bool has_given;
};

struct candidate {
    struct instance *instance;
    struct elastic *elastic;
    struct room_agent *agent;
    double load;
    bool is_scavenger;
};

struct look {
    struct room *room;
    struct amounts *owed; // per role, without what its subroles are owed
    size_t elastic_count, elastic_capacity;
    struct elastic *elastics;
    struct map agents; // id -> struct room_agent
    size_t candidate_count;
    struct candidate *candidates;
    size_t given; // candidates that were told to stop
};

// ---- amounts ----

static bool contains(const struct amounts *whole, const struct amounts *part)
{
    for (size_t i = 0; i < ROOM_KINDS; i++)
        if (whole->of[i] < part->of[i])
            return false;
    return true;
}

static const struct amounts nothing;

// Returns whether there is a shortage of a resource that the app's instances use.
static bool is_lacking(const struct elastic *e)
{
    for (size_t i = 0; i < ROOM_KINDS; i++)
        if (e->need.of[i] > e->room.of[i] && e->size.of[i] > 0)
            return true;
    return false;
}

// ---- the current state ----

static size_t depth_of(const char *role)
{
    size_t depth = 0;
    for (; *role != '\0'; role++)
        depth += *role == '/';
    return depth;
}

// A role's guarantee includes those of its subroles, so the deepest roles are computed first.
static void find_owed(struct look *l)
{
    const struct room *room = l->room;
    size_t deepest = 0;
    l->owed = arena_calloc(room->arena, room->role_count + 1, sizeof(*l->owed));
    for (size_t i = 0; i < room->role_count; i++)
        deepest = depth_of(room->roles[i].name) > deepest ? depth_of(room->roles[i].name) : deepest;
    for (size_t depth = deepest + 1; depth-- > 0;) {
        for (size_t i = 0; i < room->role_count; i++) {
            const struct room_role *role = &room->roles[i];
            if (!role->is_asking || depth_of(role->name) != depth)
                continue;
            struct amounts lack = room_lack(role);
            for (size_t at = 0; at < room->role_count; at++)
                if (at != i && room_is_in(room->roles[at].name, role->name))
                    amounts_change(&lack, &l->owed[at], -1);
            for (size_t kind = 0; kind < ROOM_KINDS; kind++)
                l->owed[i].of[kind] = lack.of[kind] > 0 ? lack.of[kind] : 0;
        }
    }
}

static void count_free(struct elastic *e, const struct amounts *free, int sign)
{
    if (contains(free, &e->size))
        amounts_change(&e->room, free, sign);
}

static void add_free(struct look *l, struct room_agent *agent, const struct amounts *more)
{
    for (size_t i = 0; i < l->elastic_count; i++)
        count_free(&l->elastics[i], &agent->free, -1);
    amounts_change(&agent->free, more, 1);
    for (size_t i = 0; i < l->elastic_count; i++)
        count_free(&l->elastics[i], &agent->free, 1);
}

void yield_consider(struct look *l, struct app *app, size_t least)
{
    const struct spec *spec = &app->current.spec;
    if (l->elastic_count == l->elastic_capacity) {
        l->elastic_capacity = 2 * l->elastic_capacity + 4;
        l->elastics = mem_realloc_array(l->elastics, l->elastic_capacity, sizeof(*l->elastics));
    }
    struct elastic *e = &l->elastics[l->elastic_count++];
    const double sizes[ROOM_KINDS] = {spec->cpus, spec->mem, spec->disk, spec->gpus};
    *e = (struct elastic){.app = app, .yielder = app->owner->yielder, .least = least};
    for (size_t i = 0; i < ROOM_KINDS; i++)
        e->size.of[i] = scalar_from_double(sizes[i]);
    // Skip the app's own role and its ancestors: the app's instances count towards their
    // guarantees.
    for (size_t i = 0; i < l->room->role_count; i++) {
        const char *role = l->room->roles[i].name;
        if (room_is_in(spec->role, role) || contains(&nothing, &l->owed[i]))
            continue;
        amounts_change(&e->need, &l->owed[i], 1);
        e->claimant = role;
    }
    for (size_t i = 0; i < l->room->agent_count; i++)
        count_free(e, &l->room->agents[i].free, 1);
}

// ---- which instances to kill ----

static struct room_share *share_of(const struct candidate *c)
{
    for (size_t i = 0; i < c->agent->share_count; i++)
        if (strcmp(c->agent->shares[i].role, c->elastic->app->current.spec.role) == 0)
            return &c->agent->shares[i];
    return NULL;
}

// Skips instances on reserved resources, or on agents that take no tasks: no other role could use
// that room.
static void add_candidates(struct look *l, struct elastic *e)
{
    LIST_FOREACH (&e->app->instances, struct instance, in_app, i) {
        struct candidate c = {.instance = i, .elastic = e};
        bool is_launched = i->state >= INSTANCE_PROVISIONED && i->state <= INSTANCE_RUNNING;
        e->launched += is_launched && !i->is_stopping;
        c.agent = is_launched ? map_get(&l->agents, i->agent_id) : NULL;
        struct room_share *share = c.agent != NULL ? share_of(&c) : NULL;
        if (share == NULL || !contains(&share->amounts, &e->size))
            continue;
        amounts_change(&share->amounts, &e->size, -1);
        c.load = e->yielder->load_of != NULL ? e->yielder->load_of(i) : 0;
        c.is_scavenger = instance_is_scavenger(i);
        if (e->yielder->is_leaving(i))
            add_free(l, c.agent, &e->size);
        else
            l->candidates[l->candidate_count++] = c;
    }
}

// Rates how much of the shortage the candidate's agent could cover.
static double worth_of(const struct candidate *c)
{
    const struct amounts *need = &c->elastic->need;
    double worth = 0;
    for (size_t i = 0; i < ROOM_KINDS; i++) {
        double part = need->of[i] > 0 ? (double)c->agent->most.of[i] / (double)need->of[i] : 0;
        worth += part < 1 ? part : 1;
    }
    return worth;
}

static bool covers_need(const struct candidate *c)
{
    return contains(&c->agent->most, &c->elastic->need);
}

static int compare(const void *left, const void *right)
{
    const struct candidate *x = left, *y = right;
    const struct instance *a = x->instance, *b = y->instance;
    if (a->is_stopping != b->is_stopping)
        return a->is_stopping ? -1 : 1;
    if (a->is_killing != b->is_killing) // such an instance would start again
        return a->is_killing ? -1 : 1;
    if (x->is_scavenger != y->is_scavenger)
        return x->is_scavenger ? -1 : 1;
    if (covers_need(x) != covers_need(y))
        return covers_need(x) ? -1 : 1;
    if (x->agent->least_load != y->agent->least_load)
        return x->agent->least_load < y->agent->least_load ? -1 : 1;
    double worth = worth_of(x) - worth_of(y);
    if (worth != 0)
        return worth > 0 ? -1 : 1;
    if (x->agent != y->agent)
        return x->agent < y->agent ? -1 : 1;
    if (x->load != y->load)
        return x->load < y->load ? -1 : 1;
    if (a->started_at != b->started_at)
        return a->started_at > b->started_at ? -1 : 1;
    return strcmp(a->id, b->id);
}

// Returns whether the app's role and its ancestors keep their guarantees without one instance. An
// ancestor that also contains the claimant loses nothing.
static bool keeps_own(const struct look *l, const struct elastic *e)
{
    const struct room *room = l->room;
    for (size_t i = 0; i < room->role_count; i++) {
        const struct room_role *role = &room->roles[i];
        if (!room_is_in(e->app->current.spec.role, role->name) ||
            room_is_in(e->claimant, role->name))
            continue;
        for (size_t kind = 0; kind < ROOM_KINDS; kind++)
            if (e->size.of[kind] > 0 && role->guarantee.of[kind] > 0 &&
                role->held.of[kind] - e->size.of[kind] < role->guarantee.of[kind])
                return false;
    }
    return true;
}

static bool may_go(const struct look *l, const struct candidate *c)
{
    const struct elastic *e = c->elastic;
    if (c->instance->is_stopping)
        return true; // it is only hurried
    return e->launched > e->least && e->yielder->may_give(c->instance) && keeps_own(l, e);
}

static void count_given(struct look *l, const struct elastic *e, const struct instance *i)
{
    struct room_agent *agent = map_get(&l->agents, i->agent_id);
    for (size_t at = 0; at < l->room->role_count; at++)
        if (room_is_in(e->app->current.spec.role, l->room->roles[at].name))
            amounts_change(&l->room->roles[at].held, &e->size, -1);
    if (agent != NULL)
        add_free(l, agent, &e->size);
    l->given++;
}

static void give(struct look *l, const struct candidate *c)
{
    struct elastic *e = c->elastic;
    count_given(l, e, c->instance);
    LIST_FOREACH (&c->instance->ranks, struct instance, ranks, other)
        count_given(l, e, other);
    if (!c->instance->is_stopping) {
        log_info("Ending instance %s on %s, to make room for the role '%s'", c->instance->id,
                 instance_node_name(c->instance), e->claimant);
        e->launched--;
        e->has_given = true;
    }
    if (c->is_scavenger)
        e->yielder->preempt(c->instance,
                            arena_printf(l->room->arena, "the guarantee of role %s", e->claimant));
    else
        e->yielder->give(c->instance);
}

static void give_back(struct look *l)
{
    for (size_t i = 0; i < l->room->agent_count; i++) {
        l->room->agents[i].most = l->room->agents[i].free;
        l->room->agents[i].least_load = INFINITY;
    }
    for (size_t i = 0; i < l->candidate_count; i++) {
        const struct candidate *c = &l->candidates[i];
        if (!is_lacking(c->elastic) || !may_go(l, c))
            continue;
        amounts_change(&c->agent->most, &c->elastic->size, 1);
        if (c->load < c->agent->least_load)
            c->agent->least_load = c->load;
    }
    qsort(l->candidates, l->candidate_count, sizeof(*l->candidates), compare);
    for (size_t i = 0; i < l->candidate_count; i++) {
        const struct candidate *c = &l->candidates[i];
        if (is_lacking(c->elastic) && may_go(l, c))
            give(l, c);
    }
    // Lower `instances` to those that were launched. The waiting ones would find no room anyway.
    for (size_t i = 0; i < l->elastic_count; i++) {
        struct elastic *e = &l->elastics[i];
        size_t count = e->launched > e->least ? e->launched : e->least;
        if (e->has_given && e->yielder->set_number != NULL)
            e->yielder->set_number(e->app, count);
    }
}

// ---- deciding ----

// Returns a role whose guarantee needs the room that another instance would take, or NULL.
static const char *who_comes_first(const struct elastic *e)
{
    for (size_t i = 0; i < ROOM_KINDS; i++)
        if (e->size.of[i] > 0 && e->room.of[i] - e->need.of[i] < e->size.of[i])
            return e->claimant;
    return NULL;
}

// Returns how many instances are to make room.
static size_t decide(struct marathon *m, struct room *room)
{
    struct look l = {.room = room};
    size_t instance_count = 0;
    bool is_short = false;
    find_owed(&l);
    OWNERS_FOREACH (m, owner)
        if (owner->yielder != NULL)
            owner->yielder->list_elastic(m, &l);
    for (size_t i = 0; i < l.elastic_count; i++)
        instance_count += l.elastics[i].app->instance_count;
    l.candidates = arena_calloc(room->arena, instance_count + 1, sizeof(*l.candidates));
    for (size_t i = 0; i < room->agent_count; i++)
        map_put(&l.agents, room->agents[i].id, &room->agents[i]);
    for (size_t i = 0; i < l.elastic_count; i++)
        add_candidates(&l, &l.elastics[i]);
    for (size_t i = 0; i < l.elastic_count; i++)
        is_short = is_short || is_lacking(&l.elastics[i]);
    if (is_short && m->yielding->was_short)
        give_back(&l);
    for (size_t i = 0; i < l.elastic_count; i++) {
        const char *first = who_comes_first(&l.elastics[i]);
        if (first != NULL)
            l.elastics[i].yielder->wait_for(l.elastics[i].app, first);
    }
    map_free(&l.agents);
    mem_free(l.elastics);
    m->yielding->was_short = is_short;
    return l.given;
}

// Returns whether launches had been held back.
static bool stop_waiting(struct marathon *m)
{
    bool were_held = false;
    OWNERS_FOREACH (m, owner)
        if (owner->yielder != NULL)
            were_held |= owner->yielder->stop_waiting(m);
    return were_held;
}

size_t marathon_take_room(struct marathon *m, struct room *room, struct instant now)
{
    struct yielding *y = m->yielding;
    m->now = now;
    y->is_looking = false;
    quotas_take(m, room);
    y->was_short = y->was_short && room != NULL;
    if (stop_waiting(m))
        queue_want_offers(m);
    size_t given = room != NULL ? decide(m, room) : 0;
    queue_wake(m);
    timer_set(&m->timers, &y->timer, time_add(now.mono, y->was_short ? LOOK_AGAIN_NS : LOOK_NS));
    return given;
}

// ---- looking ----

static bool has_elastic(const struct marathon *m)
{
    OWNERS_FOREACH (m, owner)
        if (owner->yielder != NULL && owner->yielder->has_elastic(m))
            return true;
    return false;
}

static void on_timer(struct timer *timer, struct instant now)
{
    struct yielding *y = CONTAINER_OF(timer, struct yielding, timer);
    struct marathon *m = y->marathon;
    m->now = now;
    if (!has_elastic(m)) {
        stop_waiting(m);
    } else if (m->is_subscribed) {
        y->is_looking = true;
        m->effects.look(m->ctx);
    } else {
        timer_set(&m->timers, &y->timer, time_add(now.mono, LOOK_NS));
    }
}

void yield_begin(struct marathon *m)
{
    struct yielding *y = m->yielding;
    if (m->effects.look != NULL && !y->is_looking && !timer_is_set(&y->timer))
        timer_set(&m->timers, &y->timer, time_add(m->now.mono, LOOK_NS));
}

// During a shortage, an early query would cut short the time in which it may pass.
bool yield_renew_quotas(struct marathon *m)
{
    struct yielding *y = m->yielding;
    if (m->effects.look == NULL || y->was_short)
        return true;
    if (m->quotas != NULL && m->now.mono - m->quotas->told_at <= FRESH_NS)
        return true;
    if (!y->is_looking)
        timer_set(&m->timers, &y->timer, m->now.mono);
    return false;
}

void yielding_begin(struct marathon *m)
{
    m->yielding = arena_zalloc(m->arena, sizeof(*m->yielding));
    *m->yielding = (struct yielding){.marathon = m, .timer.run = on_timer};
}
