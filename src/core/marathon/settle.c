// SPDX-License-Identifier: Apache-2.0
//
// Brings an app closer to its definition. What is missing follows from what there is, each time
// anew: so it does not matter what was lost, who died or which program did the first half.

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "marathon/internal.h"

// ---- whom to end first ----

// Those that matter least: away, then those without a task, or whose task is ending anyway, then
// those that are starting, then those that run.
static int rank(const struct instance *i)
{
    return i->state >= INSTANCE_UNREACHABLE                  ? 0
           : i->state == INSTANCE_SCHEDULED || i->is_killing ? 1
           : i->state == INSTANCE_RUNNING                    ? (i->health == HEALTH_BAD ? 3 : 4)
                                                             : 2;
}

static int compare(const void *left, const void *right)
{
    const struct instance *x = *(struct instance *const *)left,
                          *y = *(struct instance *const *)right;
    if (rank(x) != rank(y))
        return rank(x) - rank(y);
    if (x->started_at != y->started_at)
        return (x->started_at > y->started_at) == x->app->spec.kills_oldest ? 1 : -1;
    return strcmp(x->id, y->id);
}

void app_end_some(struct marathon *m, struct app *app, size_t count,
                  bool (*choose)(const struct instance *i), bool for_good)
{
    if (count == 0)
        return;
    struct instance **list = mem_calloc(app->instance_count + 1, sizeof(*list));
    size_t found = 0;
    LIST_FOREACH (&app->instances, struct instance, in_app, i)
        if (choose(i))
            list[found++] = i;
    qsort(list, found, sizeof(struct instance *), compare);
    for (size_t at = 0; at < found && at < count; at++)
        instance_kill(m, list[at], for_good);
    mem_free(list);
}

static void stop_some(struct marathon *m, struct app *app, size_t count,
                      bool (*choose)(const struct instance *i))
{
    app_end_some(m, app, count, choose, true);
}

// ---- counting ----

static size_t least(size_t a, size_t b)
{
    return a < b ? a : b;
}

// Without looking at each: most apps are as they should be.
static size_t count_alive(const struct app *app)
{
    return app->instance_count - app->stopping_count - app->inactive_count;
}

struct census app_census(const struct app *app)
{
    struct census c = {0};
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i) {
        bool is_alive = instance_is_alive(i), is_ready = instance_is_ready(i);
        bool is_old = instance_is_outdated(i);
        c.total += i->state != INSTANCE_INACTIVE; // which was replaced
        c.ending += i->is_stopping;
        c.alive += is_alive;
        c.waiting += i->state == INSTANCE_SCHEDULED && is_alive;
        c.ready += is_ready;
        c.old += is_alive && is_old;
        c.old_ready += is_ready && is_old;
        c.fresh += is_alive && !is_old;
        c.fresh_ready += is_ready && !is_old;
    }
    CHECK(c.alive == count_alive(app));
    return c;
}

// ---- the ways ----

// As many as this step has room for; the rest come with the next ones.
static void add_some(struct marathon *m, struct app *app, size_t count)
{
    for (; count > 0 && m->add_room > 0; count--, m->add_room--)
        instance_add(m, app);
    if (count > 0)
        marathon_touch_later(m, app);
}

// Those that are ending count towards what there may be at a time: else an app that may have one
// instance would have two when it is scaled down and up again, or its upgrade is taken back.
static void scale(struct marathon *m, struct app *app)
{
    size_t alive = count_alive(app), wanted = app->spec.instances;
    size_t most = (size_t)floor((double)wanted * (1 + app->spec.maximum_over));
    size_t total = app->instance_count - app->inactive_count;
    if (alive < wanted && total < most)
        add_some(m, app, least(wanted - alive, most - total));
    if (alive > wanted)
        stop_some(m, app, alive - wanted, instance_is_alive);
}

// Whether its checks have told of it since the service started is another matter: then it may well
// be of use.
static bool is_old_and_idle(const struct instance *i)
{
    return instance_is_alive(i) && instance_is_outdated(i) && !instance_is_ready(i) &&
           !(i->is_unheard && i->state == INSTANCE_RUNNING);
}

// Should its agent come back with it after the change, it would stay as it was.
static bool is_old_and_away(const struct instance *i)
{
    return i->state == INSTANCE_INACTIVE && instance_is_outdated(i);
}

static bool is_old(const struct instance *i)
{
    return instance_is_alive(i) && instance_is_outdated(i);
}

static bool is_any(const struct instance *i)
{
    return !i->is_stopping;
}

static bool is_fresh(const struct instance *i)
{
    return instance_is_alive(i) && !instance_is_outdated(i);
}

static bool is_waiting(const struct instance *i)
{
    return i->state == INSTANCE_SCHEDULED;
}

static size_t above(size_t a, size_t b)
{
    return a > b ? a - b : 0;
}

// What a part of a change comes to: so many instances with today's definition, and the rest with
// the former one. Those that wait are counted as what they will be.
struct mix {
    struct census all;
    size_t fresh, old;
};

static struct mix mix_of(const struct app *app, size_t target, size_t rest)
{
    struct mix mix = {.all = app_census(app)};
    size_t launched = mix.all.fresh - mix.all.waiting;
    size_t as_fresh = rest == 0 ? mix.all.waiting : least(mix.all.waiting, above(target, launched));
    mix.fresh = launched + as_fresh;
    mix.old = mix.all.old + mix.all.waiting - as_fresh;
    return mix;
}

// Never fewer that are ready than `low`, nor more in all than `high`.
static void replace(struct marathon *m, struct app *app)
{
    size_t wanted = app->spec.instances;
    size_t target = steps_target(app, wanted), rest = wanted - target;
    size_t low = (size_t)ceil((double)wanted * app->spec.minimum_health);
    size_t high = (size_t)floor((double)wanted * (1 + app->spec.maximum_over));
    // A volume is free for the new instance when the old one has ended.
    if (app->spec.ends_first && low >= high && low > 0)
        low = high - 1;
    struct mix mix = mix_of(app, target, rest);
    if (rest > 0) { // those that would become old ones, and are too many
        size_t surplus = above(mix.old, rest), waiting = mix.old - mix.all.old;
        stop_some(m, app, least(surplus, waiting), is_waiting);
        mix = mix_of(app, target, rest);
    }
    // What serves nobody is in the way only.
    stop_some(m, app, above(mix.old, rest), is_old_and_idle);
    mix = mix_of(app, target, rest);
    if (rest == 0 && mix.fresh > wanted) {
        stop_some(m, app, mix.fresh - wanted, is_fresh);
        mix = mix_of(app, target, rest);
    }
    if (mix.all.ready > low && mix.all.old_ready > 0 && mix.old > rest) {
        size_t spare = least(mix.all.ready - low, mix.old - rest);
        stop_some(m, app, least(spare, mix.all.old_ready), is_old);
        mix = mix_of(app, target, rest);
    }
    // With no room above and none below, one more is the only way on.
    if (high <= low && mix.all.old_ready > 0)
        high = low + 1;
    size_t missing = above(target, mix.fresh) + above(rest, mix.old), total = mix.all.total;
    if (total < high)
        add_some(m, app, least(missing, high - total));
}

void app_settle(struct marathon *m, struct app *app)
{
    if (app->run != NULL) {
        run_settle(m, app->run);
        return;
    }
    if (app->is_removed || app->plan == PLAN_STOP) {
        stop_some(m, app, SIZE_MAX, is_any);
        return;
    }
    // It waits for its step, and each instance for a new task when it loses one.
    if (app->deployment != NULL && app->plan != PLAN_RESTART && app->plan != PLAN_SCALE)
        return;
    if (app->plan == PLAN_RESTART)
        stop_some(m, app, SIZE_MAX, is_old_and_away);
    if (app->spec.is_daemon)
        daemon_settle(m, app);
    else if (app->plan == PLAN_RESTART)
        replace(m, app);
    else
        scale(m, app);
}

bool app_is_settled(const struct app *app)
{
    struct census c = app_census(app);
    size_t wanted = app->spec.instances, target = steps_target(app, wanted);
    if (app->plan == PLAN_STOP)
        return app->instance_count == 0;
    if (app->plan != PLAN_SCALE && app->plan != PLAN_RESTART)
        return true;
    if (app->spec.is_daemon)
        return daemon_is_settled(app);
    if (app->plan == PLAN_SCALE)
        return c.alive == wanted && c.ready == wanted && c.ending == 0;
    return c.fresh == target && c.fresh_ready == target && c.old <= wanted - target &&
           c.ending == 0;
}
