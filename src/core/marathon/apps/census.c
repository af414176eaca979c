// SPDX-License-Identifier: Apache-2.0

#include "marathon/apps/census.h"

#include "marathon/agents/closing.h"
#include "marathon/apps/deployment.h"
#include "marathon/apps/former.h"
#include "marathon/definition/rollout.h"

enum { LOOK_AGAIN_MS = 250 }; // while only the master's answer can end a trial

int64_t version_trial_ms(const struct marathon *m, const struct version *version)
{
    return rollout_trial_ms(version->definition, m->options.trial_ns / NS_PER_MS);
}

bool instance_is_leaving(const struct instance *i)
{
    if (i->state == INSTANCE_SCHEDULED || i->state >= INSTANCE_UNREACHABLE)
        return false;
    return closings_exist(i->marathon) && closing_since(i->marathon, i->agent_id) != 0;
}

bool instance_is_abandoned(const struct instance *i)
{
    const struct former *former = deployed(i->app)->former;
    return former != NULL && instance_is_outdated(i) &&
           i->configured_at > former->version.configured_at;
}

int64_t instance_proof_left_ms(const struct instance *i)
{
    const struct version *current = &i->app->current;
    if (!definition_is_of_stack(current->definition) || i->app->owner != i->marathon->apps->owner)
        return 0;
    const struct mishaps *all = &deployed(i->app)->watch.mishaps;
    int64_t age = marathon_now_ms(i->marathon) - i->started_at;
    if (all->configured_at != i->configured_at || app_runs_once(i->app) || age < 0 ||
        version_trial_ms(i->marathon, current) == 0)
        return 0;
    return age < 2 * all->longest_ms ? 2 * all->longest_ms - age : 0;
}

int64_t instance_trial_left_ms(const struct instance *i, const struct version *version)
{
    const struct marathon *m = i->marathon;
    const struct deployed *own = deployed(i->app);
    if (own->plan != PLAN_RESTART && own->move == NULL && own->former == NULL)
        return 0;
    if (i->started_at == 0 || instance_differs(i, version))
        return 0;
    int64_t age = marathon_now_ms(m) - i->started_at;
    if (age < 0)
        return 0; // the clock was set back
    int64_t trial = version_trial_ms(m, version);
    if (age < trial)
        return trial - age;
    if (instance_proof_left_ms(i) > 0)
        return instance_proof_left_ms(i);
    // The trial goes on until the master has answered, since the task may have crashed.
    // It also lasts as long as that of the services that this one may depend on.
    bool is_ahead = own->change != NULL && WIRE_GET(own->change->action, is_ahead);
    return trial > 0 && (!m->is_subscribed || i->is_unanswered || is_ahead) ? LOOK_AGAIN_MS : 0;
}

// Uses the counters instead of walking the list, because most apps need no change.
size_t app_count_alive(const struct app *app)
{
    return app->instance_count - app->stopping_count - app->inactive_count;
}

struct census app_census(const struct app *app)
{
    struct census c = {0};
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i) {
        bool is_alive = instance_is_alive(i);
        bool is_ready = instance_is_ready(i) && instance_trial_left_ms(i, &app->current) == 0;
        bool is_old = instance_is_outdated(i);
        c.total += i->state != INSTANCE_INACTIVE; // an inactive one has been replaced
        c.ending += i->is_stopping;
        c.alive += is_alive;
        c.waiting += i->state == INSTANCE_SCHEDULED && is_alive;
        c.ready += is_ready;
        c.leaving += is_alive && instance_is_leaving(i);
        c.old += is_alive && is_old;
        c.abandoned += is_alive && is_old && instance_is_abandoned(i);
        c.old_ready += is_ready && is_old;
        c.fresh += is_alive && !is_old;
        c.fresh_ready += is_ready && !is_old;
    }
    CHECK(c.alive == app_count_alive(app));
    return c;
}
