// SPDX-License-Identifier: Apache-2.0
//
// Runs a deployment, step by step. The new definitions are stored at once (change.c), but an app
// keeps its tasks until its step begins. settle.c decides which instances start and stop.
//
// A step begins when the former one is done, or when that lacks only the trial of a stack's new
// instances. So the trials of a release run side by side.

#include "marathon/apps/deployment.h"

#include <stdio.h>

#include "marathon/apps/census.h"
#include "marathon/apps/settle.h"
#include "marathon/apps/show.h"
#include "marathon/apps/steps.h"

// ---- life cycle ----

struct deployment *deployment_new(struct marathon *m, const char *id, size_t changed_max)
{
    struct deployment *d = mem_zalloc(sizeof(*d));
    snprintf(d->id, sizeof(d->id), "%s", id);
    d->marathon = m;
    d->changed = mem_calloc(changed_max + 1, sizeof(*d->changed));
    list_init(&d->moved);
    return d;
}

void deployment_free(struct deployment *d)
{
    timer_cancel(&d->marathon->timers, &d->timer);
    list_remove(&d->moved);
    for (size_t i = 0; i < d->changed_count; i++) {
        mem_free(d->changed[i].id);
        mem_free(d->changed[i].before);
    }
    for (size_t i = 0; i < d->step_count; i++) {
        for (size_t j = 0; j < d->steps[i].count; j++)
            mem_free(d->steps[i].actions[j].app_id);
        mem_free(d->steps[i].actions);
    }
    mem_free(d->changed);
    mem_free(d->steps);
    mem_free(d);
}

static void move(struct marathon *m, struct deployment *d)
{
    if (list_is_empty(&d->moved))
        list_append(&m->apps->moved, &d->moved);
}

// Call when an app's change is over. Other deployments may wait for that.
static void open_gates(struct marathon *m)
{
    MAP_FOREACH (&m->apps->deployments, entry)
        if (((struct deployment *)entry->value)->is_gated)
            move(m, entry->value);
}

// ---- the list ----

static void lock(struct marathon *m, struct changed_app *changed)
{
    struct app *app = deployed_find(m, changed->id);
    changed->deployment->held_count++;
    if (app == NULL)
        return;
    if (changed->sets_definition)
        deployed(app)->change = changed;
    else
        deployed(app)->scaling = changed;
    app_touch(app);
}

// Whether the action decides if the release counts as finished. A stack's first deploy does too.
static bool proves_release(const struct app *app, const struct plan_action *action)
{
    return action->type == PLAN_RESTART ||
           (action->type == PLAN_SCALE && definition_is_of_stack(app->current.definition));
}

static void unlock(struct marathon *m, struct changed_app *changed)
{
    struct app *app = deployed_find(m, changed->id);
    changed->deployment->held_count--;
    changed->sets_definition = changed->sets_number = false;
    if (app == NULL)
        return;
    if (deployed(app)->change == changed) {
        const struct plan_action *action = changed->action;
        if (action != NULL && !action->is_done && proves_release(app, action) &&
            !changed->deployment->is_return)
            app_mark_unfinished(app, changed->deployment->version);
        deployed(app)->change = NULL;
        deployed(app)->plan = PLAN_NONE;
    }
    if (deployed(app)->scaling == changed)
        deployed(app)->scaling = NULL;
    app_touch(app); // frees it if it was removed
}

static void end(struct marathon *m, struct deployment *d, const char *event)
{
    for (size_t i = 0; i < d->changed_count; i++) {
        struct app *app = deployed_find(m, d->changed[i].id);
        if (app != NULL && deployed(app)->change == &d->changed[i])
            steps_end(app);
        if (changed_is_held(&d->changed[i]))
            unlock(m, &d->changed[i]);
    }
    event_deployment(m, event, d);
    map_remove(&m->apps->deployments, d->id);
    marathon_keep(m, &stored_deployment, d->id);
    deployment_free(d);
    open_gates(m);
}

void deployment_cancel(struct marathon *m, struct deployment *d)
{
    end(m, d, "deployment_failed");
}

void deployments_cancel(struct marathon *m, const char *id)
{
    struct deployment *d = map_get(&m->apps->deployments, id);
    if (d != NULL)
        deployment_cancel(m, d);
}

void deployment_note_inherited(struct app *app)
{
    const struct changed_app *change = deployed(app)->change;
    if (change == NULL || change->before != NULL || change->deployment->is_restore)
        return;
    change->deployment->is_restore = true;
    marathon_keep(app->marathon, &stored_deployment, change->deployment->id);
}

void deployment_leave(struct marathon *m, struct changed_app *changed)
{
    struct deployment *d = changed->deployment;
    if (changed->action != NULL)
        changed->action->paused_at = 0;
    unlock(m, changed);
    marathon_keep(m, &stored_deployment, d->id);
    if (d->held_count == 0)
        deployment_cancel(m, d);
    else
        move(m, d);
}

// ---- progress ----

// Tells the app what the action requires. After the action, the app only keeps its number.
static void follow(struct marathon *m, struct plan_action *action)
{
    struct app *app = deployed_find(m, action->app_id);
    action->changed->action = action;
    if (app == NULL || deployed(app)->change != action->changed)
        return;
    if (action->is_done && proves_release(app, action))
        app_mark_finished(app);
    if (action->is_done && action->type == PLAN_RESTART)
        steps_set_former(app, NULL, 0);
    deployed(app)->plan = !action->is_done || action->type == PLAN_STOP ? action->type
                          : action->type == PLAN_START                  ? PLAN_NONE
                                                                        : PLAN_SCALE;
}

static void begin_step(struct marathon *m, struct deployment *d, const struct step *step)
{
    for (size_t i = 0; i < step->count; i++) {
        struct plan_action *action = &step->actions[i];
        struct app *app = deployed_find(m, action->app_id);
        if (!changed_is_held(action->changed) || app == NULL)
            continue;
        follow(m, action);
        if (!action->is_done)
            steps_begin(m, d, action);
        app_touch(app);
    }
}

void deployment_start(struct marathon *m, struct deployment *d, bool is_resumed)
{
    for (size_t i = 0; i < d->changed_count; i++)
        lock(m, &d->changed[i]);
    for (size_t i = 0; i <= d->current && i < d->step_count; i++)
        begin_step(m, d, &d->steps[i]);
    if (!is_resumed && d->step_count > 0)
        event_deployment(m, "deployment_info", d);
}

void deployment_touch(struct marathon *m, struct changed_app *changed)
{
    if (changed->action != NULL)
        changed->action->is_quiet = false;
    move(m, changed->deployment);
}

static bool has_later_work(const struct deployment *d)
{
    for (size_t i = d->current + 1; i < d->step_count; i++)
        for (size_t j = 0; j < d->steps[i].count; j++)
            if (changed_is_held(d->steps[i].actions[j].changed))
                return true;
    return false;
}

// Later steps may depend on an app that has left the list, so they wait for its new deployment. A
// deployment waits only for newer ones, which rules out a cycle.
static bool is_gate(const struct marathon *m, const struct deployment *d,
                    const struct plan_action *action)
{
    const struct app *app = app_find(m, action->app_id);
    return action->type >= PLAN_SCALE && app != NULL && deployed(app)->change != NULL &&
           deployed(app)->change->deployment->version > d->version &&
           (deployed(app)->plan == PLAN_NONE || !deployed(app)->change->action->is_done) &&
           has_later_work(d);
}

// There may be thousands of actions, so only those whose app has changed are checked.
static bool is_finished(struct marathon *m, struct deployment *d, struct plan_action *action)
{
    if (!changed_is_held(action->changed)) {
        bool is_waiting = is_gate(m, d, action);
        d->is_gated = d->is_gated || is_waiting;
        return !is_waiting;
    }
    if (action->is_quiet)
        return false;
    const struct app *app = deployed_find(m, action->app_id);
    action->is_quiet = true;
    return app == NULL || (action->paused_at == 0 && app_is_settled(app, action->type) &&
                           !steps_pause(m, d, action));
}

static bool has_one_time_step(const struct marathon *m, const struct step *step)
{
    for (const struct plan_action *one = step->actions; one < step->actions + step->count; one++) {
        const struct app *app = app_find(m, one->app_id);
        if (app != NULL && app_runs_once(app))
            return true;
    }
    return false;
}

// Whether the unfinished action's new instances are all ready, and none has crashed. A one-time
// step in `next` cannot be undone, so it also waits until the old code runs no more.
static bool lacks_only_trial(const struct marathon *m, const struct plan_action *action,
                             const struct step *next)
{
    const struct app *app = app_find(m, action->app_id);
    if (app == NULL || action->type != PLAN_RESTART || action->limit_ms != 0 ||
        !changed_is_held(action->changed) || !definition_is_of_stack(app->current.definition) ||
        app->current.spec.is_daemon || app->current.spec.instances == 0 || steps_remain(app) ||
        deployed(app)->watch.failed_release == app->current.configured_at)
        return false;
    size_t ready = 0, old = 0;
    LIST_FOREACH (&app->instances, struct instance, in_app, i) {
        ready += instance_is_ready(i) && !instance_is_outdated(i);
        old += instance_is_outdated(i);
    }
    return ready >= app->current.spec.instances &&
           (old == 0 || action->is_same || !has_one_time_step(m, next));
}

// Marks the actions that follow one whose app is on trial. Returns whether any such app is.
static bool mark_ahead(struct marathon *m, const struct step *step, bool is_ahead)
{
    bool has_trial = is_ahead;
    for (struct plan_action *one = step->actions; one < step->actions + step->count; one++) {
        struct app *app =
            !one->is_done && changed_is_held(one->changed) ? app_find(m, one->app_id) : NULL;
        if (app != NULL && one->is_ahead != is_ahead)
            app_touch(app);
        one->is_ahead = is_ahead;
        has_trial = has_trial || (app != NULL && definition_is_of_stack(app->current.definition) &&
                                  app_census(app).fresh_ready < app->current.spec.instances);
    }
    return has_trial;
}

// Returns whether all actions of the step are done.
static bool look_at_actions(struct marathon *m, struct deployment *d, struct step *step)
{
    bool is_done = true, has_moved = false;
    for (size_t i = 0; i < step->count; i++) {
        struct plan_action *action = &step->actions[i];
        if (action->is_done)
            continue;
        if (!is_finished(m, d, action)) {
            is_done = false;
            continue;
        }
        action->is_done = has_moved = true;
        // The record holds all actions, so it is written only for each sixteenth of them. After a
        // restart, a finished action that was stored as unfinished is merely checked again.
        if (++step->unkept * 16 >= step->count) {
            step->unkept = 0;
            marathon_keep(m, &stored_deployment, d->id);
        }
        if (changed_is_held(action->changed))
            follow(m, action);
    }
    if (has_moved)
        open_gates(m);
    return is_done;
}

// Returns whether the next step may begin, or after the last one, whether all are done.
static bool look_at_steps(struct marathon *m, struct deployment *d)
{
    bool may_go_on = true, has_trial = false;
    d->is_gated = false;
    for (struct step *step = d->steps; step <= &d->steps[d->current]; step++) {
        has_trial = d->step_count > 1 && mark_ahead(m, step, has_trial);
        if (look_at_actions(m, d, step))
            continue;
        for (size_t i = 0; i < step->count && may_go_on; i++)
            may_go_on = step->actions[i].is_done ||
                        (d->current + 1 < d->step_count &&
                         lacks_only_trial(m, &step->actions[i], &d->steps[d->current + 1]));
    }
    return may_go_on;
}

void deployment_advance(struct marathon *m, struct deployment *d)
{
    while (d->current < d->step_count) {
        if (!look_at_steps(m, d)) {
            steps_watch(m, d);
            return;
        }
        event_deployment(m, "deployment_step_success", d);
        marathon_keep(m, &stored_deployment, d->id);
        if (++d->current < d->step_count) {
            begin_step(m, d, &d->steps[d->current]);
            event_deployment(m, "deployment_info", d);
        }
    }
    end(m, d, "deployment_success");
}

bool deployments_have_moved(const struct marathon *m)
{
    return !list_is_empty(&m->apps->moved);
}

void deployments_advance(struct marathon *m)
{
    while (deployments_have_moved(m)) {
        struct deployment *d = LIST_ENTRY(m->apps->moved.next, struct deployment, moved);
        list_remove(&d->moved);
        deployment_advance(m, d);
    }
}

// Nothing else would advance a deployment whose last app is gone.
void deployments_resume(struct marathon *m)
{
    MAP_FOREACH (&m->apps->deployments, entry)
        deployment_advance(m, entry->value);
}
