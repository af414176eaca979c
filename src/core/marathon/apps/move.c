// SPDX-License-Identifier: Apache-2.0

#include "marathon/apps/move.h"

#include <math.h>

#include "base/log.h"
#include "marathon/agents/closing.h"
#include "marathon/agents/nodes.h"
#include "marathon/agents/presence.h"
#include "marathon/apps/settle.h"
#include "marathon/instances/queue.h"

#define OFFER_NS (5 * NS_PER_S) // how long an offer may take to come, and how long it counts

enum {
    FAILURES_MAX = 2,   // then the move counts as stuck, although it goes on trying
    DOUBLINGS_MAX = 6,  // of the time that a replacement has to get ready
    AVOIDANCE = 100000, // a failure on an agent weighs as much as so many instances there
};

static size_t above(size_t a, size_t b)
{
    return a > b ? a - b : 0;
}

// ---- kinds of instances ----

static bool is_to_leave(const struct instance *i)
{
    return instance_is_alive(i) && instance_is_leaving(i);
}

static bool is_staying(const struct instance *i)
{
    return instance_is_alive(i) && !instance_is_leaving(i);
}

static bool is_waiting(const struct instance *i)
{
    return i->state == INSTANCE_SCHEDULED;
}

static bool is_replacement(const struct instance *i)
{
    return i->staged_at >= deployed(i->app)->move->since && is_staying(i);
}

static bool is_proven(const struct instance *i)
{
    return instance_is_ready(i) && instance_trial_left_ms(i, &i->app->current) == 0;
}

// ---- limits ----

static bool leaves_data(const struct app *app)
{
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i)
        if (i->keeps_data && instance_is_leaving(i))
            return true;
    return false;
}

bool app_can_move(const struct app *app)
{
    const struct spec *spec = &app->current.spec;
    return !spec->is_daemon && !app_runs_once(app) && !app_is_scheduled(app) && !spec->ends_first &&
           spec->volume_count + spec->mount_count == 0 && !leaves_data(app);
}

size_t app_least_ready(const struct app *app)
{
    return (size_t)ceil((double)app->current.spec.instances * app->current.spec.minimum_health);
}

// As in an upgrade, there is one extra instance if the limits leave no other way.
static size_t most_launched(const struct app *app)
{
    const struct spec *spec = &app->current.spec;
    size_t most = (size_t)floor((double)spec->instances * (1 + spec->maximum_over));
    return most > app_least_ready(app) ? most : app_least_ready(app) + 1;
}

// Returns how long a running replacement has to get ready. Each failure doubles that, so that a
// slow program gets ready in the end.
static int64_t patience_ms(const struct app *app)
{
    const Marathon__App *definition = app->current.definition;
    int64_t grace_s = 0;
    WIRE_FOREACH (definition, health_checks, one)
        if (one->grace_period_seconds > grace_s)
            grace_s = one->grace_period_seconds;
    WIRE_FOREACH (definition, containers, one)
        if (one->health_check != NULL && one->health_check->grace_period_seconds > grace_s)
            grace_s = one->health_check->grace_period_seconds;
    unsigned failures = deployed(app)->move->failures;
    int64_t ms = app->marathon->options.launch_timeout_ns / NS_PER_MS;
    return grace_s * 1000 + (ms << (failures < DOUBLINGS_MAX ? failures : DOUBLINGS_MAX));
}

// ---- counting ----

struct count {
    size_t launched; // have a task that is not given up; includes those that are ending
    size_t leaving;  // alive
    size_t ending;   // on closed agents
    size_t staying;  // alive
    size_t starting; // staying, and may yet get ready
    size_t covering; // staying and ready, so each stands for a leaving one
    size_t serving;  // covering, and on agents that are present
    size_t ready;    // leaving or not, on agents that are present
};

static bool may_get_ready(const struct instance *i)
{
    if (i->state == INSTANCE_SCHEDULED || i->state >= INSTANCE_UNREACHABLE || is_proven(i))
        return false;
    if (is_replacement(i) || i->is_unheard || instance_is_ready(i))
        return true;
    return marathon_now_ms(i->marathon) - i->staged_at < patience_ms(i->app);
}

static struct count take_count(const struct app *app)
{
    struct count c = {.launched = app->instance_count - app->inactive_count - app->scheduled_count};
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i) {
        bool is_serving = is_proven(i) && presence_has(app->marathon, i->agent_id);
        c.ready += is_serving;
        c.leaving += is_to_leave(i);
        c.ending += i->is_stopping && instance_is_leaving(i);
        if (!is_staying(i))
            continue;
        c.staying++;
        c.starting += may_get_ready(i);
        c.serving += is_serving;
        // An older instance on an absent agent is no worse off for the move.
        c.covering += is_serving || (is_proven(i) && !is_replacement(i));
    }
    return c;
}

static size_t count_replaced(const struct app *app, const struct count *c)
{
    size_t replaced = above(c->leaving + c->covering, app->current.spec.instances);
    return replaced < c->leaving ? replaced : c->leaving;
}

// ---- life cycle ----

void move_free(struct app *app)
{
    struct move *move = TAKE_PTR(deployed(app)->move);
    if (move == NULL)
        return;
    map_free(&move->failed);
    mem_free(move);
    moves_reorder(app);
}

// Returns since when the first of its agents is closed, or 0.
static int64_t find_start(const struct app *app)
{
    int64_t first = 0;
    if (!closings_exist(app->marathon) || !app_can_move(app))
        return 0;
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i) {
        int64_t since = instance_is_leaving(i) ? closing_since(app->marathon, i->agent_id) : 0;
        if (since != 0 && (first == 0 || since < first))
            first = since;
    }
    return first;
}

void move_follow(struct app *app, bool is_free)
{
    struct deployed *own = deployed(app);
    int64_t since = is_free ? find_start(app) : 0;
    if (since == 0 && own->move != NULL) {
        // Drop the surplus waiting replacements, which only the move has held back.
        size_t total = app->instance_count - app->inactive_count;
        app_end_some(app->marathon, app, above(total, app->current.spec.instances), is_waiting,
                     true);
        move_free(app);
    }
    if (since == 0)
        return;
    if (own->move == NULL)
        own->move = mem_zalloc(sizeof(*own->move));
    own->move->since = since;
}

// ---- ending ----

static void end_leaving(struct app *app, size_t count, const char *why)
{
    log_info("%s: %zu of its instances on drained machines end, %s", app->id, count, why);
    deployed(app)->move->failures = 0;
    app_end_some(app->marathon, app, count, is_to_leave, true);
}

// Returns whether further replacements can start only when a leaving instance has ended.
static bool lacks_room(const struct app *app, const struct count *c)
{
    return c->covering < app->current.spec.instances && c->launched >= most_launched(app);
}

static bool is_held_by_dependents(const struct app *app, const struct count *c)
{
    return !deployed(app)->move->may_end && !lacks_room(app, c);
}

static void end_replaced(struct app *app, const struct count *c)
{
    if (count_replaced(app, c) == 0 || is_held_by_dependents(app, c))
        return;
    if (presence_is_fresh(app) && c->serving > 0)
        end_leaving(app, count_replaced(app, c), "since their replacements are ready");
}

// Returns whether an app without room for an extra instance may lose one now.
static bool may_end_first(const struct app *app, const struct count *c)
{
    if (most_launched(app) > app->current.spec.instances || !lacks_room(app, c))
        return false;
    if (c->leaving == 0 || app->scheduled_count == 0)
        return false;
    if (app->stopping_count > 0 || c->starting > 0)
        return false; // one at a time
    return c->ready > app_least_ready(app);
}

static void end_first(struct app *app, const struct count *c)
{
    struct move *move = deployed(app)->move;
    if (!may_end_first(app, c))
        return;
    if (app->marathon->now.mono >= move->room_until) {
        queue_want_offers(app->marathon); // only an offer shows that it can start elsewhere
        return;
    }
    if (!presence_is_fresh(app))
        return;
    move->room_until = move->waits_since = 0;
    end_leaving(app, 1, "before their replacements start, as maximumOverCapacity asks");
}

// Ends the replacements that do not get ready. They start again, on another agent if there is one.
static void try_elsewhere(struct app *app)
{
    struct marathon *m = app->marathon;
    int64_t patience = patience_ms(app);
    LIST_FOREACH (&app->instances, struct instance, in_app, i) {
        if (i->state != INSTANCE_RUNNING || i->is_killing || !is_replacement(i))
            continue;
        if (instance_is_ready(i) || i->is_unheard)
            continue;
        int64_t left_ms = patience - marathon_age_ms(m, &i->started_at);
        if (left_ms > 0) {
            app_wake(app, time_add(m->now.mono, time_from_ns((double)left_ms * NS_PER_MS)));
            continue;
        }
        app_note_undone(
            app, "a replacement on %s was not ready after %lld seconds, so it is tried again",
            instance_node_name(i), (long long)(patience / 1000));
        instance_kill(m, i, false);
    }
}

// An agent that was absent may be back, and only the master can tell.
static void watch_absent(struct app *app)
{
    LIST_FOREACH (&app->instances, struct instance, in_app, i) {
        if (!instance_is_ready(i) || presence_has(app->marathon, i->agent_id))
            continue;
        if (presence_is_fresh(app))
            app_wake(app, app->marathon->now.mono + PRESENCE_FRESH_NS);
        return;
    }
}

// ---- starting ----

static void add_missing(struct app *app, const struct count *c)
{
    struct move *move = deployed(app)->move;
    size_t wanted = app->current.spec.instances;
    size_t missing = above(move->may_start ? wanted : above(wanted, c->leaving), c->staying);
    // An app that must end an instance first still has one in the queue, to see the offers.
    size_t most = most_launched(app) > wanted ? most_launched(app) : wanted + 1;
    size_t room = above(most, c->launched + app->scheduled_count);
    app_add_instances(app, missing < room ? missing : room);
    if (app->scheduled_count == 0 || app->stopping_count > 0 || c->starting > 0)
        move->waits_since = 0;
    else if (move->waits_since == 0)
        move->waits_since = app->marathon->now.mono;
    if (move->waits_since != 0 && app->marathon->now.mono < move->waits_since + OFFER_NS)
        app_wake(app, move->waits_since + OFFER_NS);
}

void move_settle(struct app *app)
{
    struct marathon *m = app->marathon;
    size_t wanted = app->current.spec.instances;
    struct count c = take_count(app);
    app_end_some(m, app, above(c.staying, wanted), is_staying, true);
    app_end_some(m, app, above(c.leaving, wanted), is_to_leave, true);
    try_elsewhere(app);
    watch_absent(app);
    c = take_count(app);
    end_replaced(app, &c);
    c = take_count(app);
    end_first(app, &c);
    c = take_count(app);
    add_missing(app, &c);
    moves_reorder(app);
}

// ---- placing ----

size_t move_prepare_placing(struct placing *p)
{
    const struct app *app = p->app;
    const struct move *move = deployed(app)->move;
    if (move == NULL)
        return SIZE_MAX;
    p->asks_readiness = true;
    LIST_FOREACH (offers_of_round(p->marathon), struct offer, link, o) {
        placing_meet(p, o);
        o->here += AVOIDANCE * (size_t)(uintptr_t)map_get(&move->failed, o->offer->agent_id->value);
    }
    return above(most_launched(app),
                 app->instance_count - app->inactive_count - app->scheduled_count);
}

void move_note_room(struct app *app)
{
    struct move *move = deployed(app)->move;
    if (app->marathon->now.mono >= move->room_until)
        app_touch(app);
    move->room_until = app->marathon->now.mono + OFFER_NS;
}

void move_note_failure(const struct instance *i)
{
    struct move *move = deployed(i->app)->move;
    if (move == NULL || !is_replacement(i))
        return;
    uintptr_t count = (uintptr_t)map_get(&move->failed, i->agent_id);
    map_put(&move->failed, i->agent_id, (void *)(count + 1));
    move->failures++;
}

// ---- how far it is ----

static enum move_state say(enum move_state state, const char *why, const char **ret_why)
{
    *ret_why = why;
    return state;
}

static enum move_state find_state(const struct app *app, const char **ret_why)
{
    const struct move *move = deployed(app)->move;
    struct count c = take_count(app);
    bool is_covered = c.covering >= app->current.spec.instances;
    if (c.leaving == 0 || (c.ending > 0 && is_covered))
        return say(MOVE_ENDS, "its old instances are ending", ret_why);
    if (count_replaced(app, &c) > 0 && c.serving == 0)
        return say(MOVE_STUCK, "its other instances are on disconnected or deactivated agents",
                   ret_why);
    if (is_covered)
        return say(MOVE_ENDS, "the apps that depend on it leave first", ret_why);
    if (move->failures >= FAILURES_MAX)
        return say(MOVE_STUCK, "its replacements fail, or do not get ready", ret_why);
    if (c.starting > 0 || c.ending > 0)
        return say(MOVE_STARTS, "its replacements are starting", ret_why);
    if (!move->may_start && app->scheduled_count == 0)
        return say(MOVE_STARTS, "its dependencies move first", ret_why);
    if (app->scheduled_count == 0)
        return say(MOVE_STUCK, "some of its other instances are not ready", ret_why);
    if (move->waits_since == 0 || app->marathon->now.mono < move->waits_since + OFFER_NS)
        return say(MOVE_STARTS, "its replacements are starting", ret_why);
    if (lacks_room(app, &c) && !may_end_first(app, &c))
        return say(MOVE_STUCK, "some of its other instances are not ready", ret_why);
    return say(MOVE_STUCK, "no other agent has room for it, or meets its constraints", ret_why);
}

enum move_state move_state_of(const struct app *app, const char **ret_why)
{
    if (deployed(app)->move != NULL)
        return find_state(app, ret_why);
    if (app->is_removed || deployed(app)->plan == PLAN_STOP)
        return say(MOVE_ENDS, "it is being deleted", ret_why);
    if (app->current.spec.is_daemon)
        return say(MOVE_STUCK, "it runs on every agent", ret_why);
    if (app_runs_once(app))
        return say(MOVE_STUCK, "it is a one-time step, and starts again after it was ended",
                   ret_why);
    if (app_is_scheduled(app))
        return say(MOVE_STUCK, "its scheduled run has not ended, and would not be repeated",
                   ret_why);
    if (app->current.spec.volume_count == 0 && leaves_data(app))
        return say(MOVE_STUCK, "it keeps data on that node, and waits for its return", ret_why);
    if (!app_can_move(app))
        return say(
            MOVE_STUCK,
            "it has volumes, so it cannot start elsewhere first. `mesos volume move` moves those",
            ret_why);
    if (deployed(app)->change != NULL || deployed(app)->scaling != NULL)
        return say(MOVE_STUCK, "a deployment is changing it", ret_why);
    return say(MOVE_STARTS, "its replacements are starting", ret_why);
}
