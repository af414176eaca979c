// SPDX-License-Identifier: Apache-2.0
//
// Changes in steps, and their timeouts. Some instances get the new definition; then the deployment
// pauses for a set time, or until a user resumes it. Meanwhile the other instances restart with the
// former definition. So do those of an app that waits for its turn in a deployment.
//
// The former definition (former.h) and the current step belong to the app. So they outlast a
// deployment that is stopped or replaced, and a rollback restores them. A step that times out rolls
// the deployment back, unless that is a restore.

#include "marathon/apps/steps.h"

#include <string.h>
#include <sys/param.h>

#include "auth/roster.h"
#include "base/log.h"
#include "marathon/apps/census.h"
#include "marathon/apps/change.h"
#include "marathon/apps/show.h"
#include "marathon/definition/maker.h"
#include "marathon/definition/rollout.h"
#include "marathon/definition/volume.h"

#define TRY_AGAIN_MS 10000

// ---- the parts ----

// Returns the configuration of outdated instances that have that definition, or 0. Releases that
// were given up do not count.
static int64_t find_running(const struct app *app, const struct change *change)
{
    int64_t seen = 0;
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i) {
        if (!instance_is_alive(i) || !instance_is_outdated(i) || i->configured_at == seen)
            continue;
        seen = i->configured_at;
        for (size_t at = 0; at < app->version_count; at++) {
            const struct kept_version *kept = &app->versions[at];
            if (kept->time < seen || version_is_unfinished(kept))
                continue;
            AUTO_ARENA struct arena *arena = arena_new(0, 0);
            if (json_tree_integer(doc_parse(arena, kept->text), "configured") != seen)
                continue;
            const Marathon__App *had = app_parse(kept->text, arena);
            if (had != NULL && plan_is_scaling_only(had, change->definition) &&
                plan_has_digest(app, change, seen))
                return seen;
        }
    }
    return 0;
}

// Returns whether instances of `good` can take the places of those of `next`. A member who is given
// an app could scale it, so she gets no definition of another user with it.
static bool may_take_places(const struct marathon *m, const Marathon__App *good,
                            const Marathon__App *next)
{
    const char *user = definition_user(next);
    if (m->options.roster != NULL && user != NULL && !text_is_equal(definition_user(good), user) &&
        roster_is_members_owner(m->options.roster, user))
        return false;
    return good->run_once == NULL && next->run_once == NULL && good->schedule == NULL &&
           next->schedule == NULL && rollout_is_daemon(good) == rollout_is_daemon(next) &&
           volumes_have_persistent(good) == volumes_have_persistent(next);
}

// A rollback restores the step that the app was in, but no goodness that has ended since.
static void prepare_return(struct app *app, const struct change *change)
{
    struct former *former = deployed(app)->former;
    const struct json_tree *had = json_tree_get(change->stored, "former");
    size_t part = (size_t)json_tree_integer(change->stored, "part");
    if (former != NULL && former->version.configured_at == json_tree_integer(had, "configured")) {
        former->part = part;
    } else {
        steps_read_former(app, change->stored);
        former_distrust(app);
    }
    if (part >= rollout_count(change->definition))
        steps_leave(app);
}

// Call for a new definition. The current one becomes the former, unless the app has one already.
static void choose_former(struct app *app, struct change *change)
{
    struct deployed *own = deployed(app);
    bool is_new = own->former == NULL;
    if (is_new) {
        own->former = mem_alloc(sizeof(*own->former));
        *own->former = (struct former){.text = app_store(app),
                                       .version.time = app->current.time,
                                       .version.configured_at = app->current.configured_at,
                                       .role = mem_strdup(app->current.spec.role),
                                       .fallback.has_all_starts = true};
    } else if (!change->is_restart &&
               plan_has_digest(app, change, own->former->version.configured_at) &&
               plan_is_scaling_only(steps_former_version(app)->definition, change->definition)) {
        change->configured_at = own->former->version.configured_at; // most instances still have it
        steps_set_former(app, NULL, 0);
        return;
    }
    own->former->part = 0; // nobody has approved the definition that is being replaced
    if (!may_take_places(app->marathon, app->current.definition, change->definition) ||
        (is_new && watch_is_looping(app) && watch_has_failed_release(app))) {
        former_distrust(app);
    } else if (is_new || own->former->is_good) {
        own->former->held = MIN(app_count_alive(app), app->current.spec.instances);
        former_keep_ready(app);
    }
    // Only a good definition is known to fit the app's reservations.
    if (!own->former->is_good &&
        (app->current.spec.volume_count > 0 || volumes_have_persistent(change->definition)))
        steps_set_former(app, NULL, 0);
}

// Returns whether an unfinished definition has most of the ready instances, and no pause ahead.
static bool has_taken_over(const struct app *app)
{
    if (deployed(app)->former == NULL || steps_remain(app))
        return false;
    struct census c = app_census(app);
    return c.fresh_ready > c.old_ready;
}

void steps_prepare(struct app *app, struct change *change, bool is_return)
{
    if (is_return) {
        prepare_return(app, change);
        return;
    }
    if (app->is_removed || change->configured_at != 0)
        return; // there is no former definition, or the same replacement goes on
    if (has_taken_over(app))
        steps_set_former(app, NULL, 0);
    if (deployed(app)->former == NULL && !change->is_restart)
        change->configured_at = find_running(app, change);
    if (change->configured_at == 0) // else those instances stay, and the others need no steps
        choose_former(app, change);
}

void steps_end(struct app *app)
{
    if (!steps_remain(app))
        steps_leave(app);
}

// Call when a part begins. If it replaces all instances, no pause follows.
static void begin_part(struct app *app)
{
    if (steps_target(app, app->current.spec.instances) >= app->current.spec.instances)
        steps_leave(app);
    steps_end(app);
}

void steps_begin(struct marathon *m, struct deployment *d, struct plan_action *action)
{
    struct app *app = deployed_find(m, action->app_id);
    bool is_new = action->begun_at == 0;
    if (is_new)
        action->begun_at = marathon_now_ms(m);
    action->limit_ms = !d->is_return ? rollout_limit_ms(app->current.definition) : 0;
    if (!is_new || deployed(app)->change != action->changed || deployed(app)->former == NULL)
        return;
    if (steps_remain(app))
        action->part = deployed(app)->former->part;
    if (deployed(app)->former->is_good)
        former_keep_ready(app);
    if (app->current.configured_at != d->version)
        steps_end(app); // an earlier deployment has begun this part
    else if (app->instance_count == app->stopping_count)
        steps_leave(app); // no instance could keep the former definition
    else
        begin_part(app);
}

// Returns the text of a finished release that has a ready, outdated instance, or NULL.
static const char *find_serving(const struct app *app)
{
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i) {
        if (!instance_is_outdated(i) || !instance_seems_ready(i))
            continue;
        const struct kept_version *kept = app_version_at(app, i->version);
        if (kept != NULL && !version_is_unfinished(kept) &&
            version_read_configured(kept) == i->configured_at)
            return kept->text;
    }
    return NULL;
}

// Release 0.6.0 stored no good definition, so the instances that still serve have to show it.
static void recover_good(struct app *app)
{
    const struct former *former = deployed(app)->former;
    const Marathon__App *now = app->current.definition;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *text = former != NULL ? former->text : find_serving(app);
    const Marathon__App *good = app_parse(text, arena);
    if (good == NULL || !may_take_places(app->marathon, good, now))
        return;
    if (former == NULL &&
        WIRE_GET(good->container, n_volumes) < WIRE_GET(now->container, n_volumes))
        return; // a kept version lacks the volumes that image_volumes.c has added since
    if (former == NULL)
        steps_set_former(app, text, FORMER_LAST_PART);
    former_keep_ready(app);
}

void steps_recover(struct app *app)
{
    const struct deployed *own = deployed(app);
    if (!app->is_removed && (own->former == NULL || !own->former->is_good))
        recover_good(app);
}

bool steps_pause(struct marathon *m, struct deployment *d, struct plan_action *action)
{
    const struct app *app = deployed_find(m, action->app_id);
    if (!steps_remain(app) || action->type != PLAN_RESTART)
        return false;
    action->paused_at = marathon_now_ms(m);
    marathon_keep(m, &stored_deployment, d->id);
    event_deployment(m, "deployment_info", d); // no instance may have changed at this moment
    return true;
}

static void go_on(struct marathon *m, struct deployment *d, struct plan_action *action)
{
    struct app *app = deployed_find(m, action->app_id);
    action->paused_at = 0;
    action->begun_at = marathon_now_ms(m);
    marathon_keep(m, &stored_deployment, d->id);
    if (app == NULL)
        return;
    if (steps_remain(app))
        action->part = ++deployed(app)->former->part;
    begin_part(app);
    marathon_keep(m, &stored_app, app->id);
    app_touch(app);
}

size_t steps_continue(struct marathon *m, struct deployment *d, const char *id)
{
    size_t count = 0;
    struct step *step = &d->steps[d->current];
    for (size_t i = 0; i < step->count; i++) {
        struct plan_action *action = &step->actions[i];
        if (action->paused_at == 0 || (id != NULL && strcmp(id, action->app_id) != 0))
            continue;
        go_on(m, d, action);
        count++;
    }
    return count;
}

// ---- time ----

// Returns when the action's pause ends or it times out, in ms. INT64_MAX means never.
static int64_t find_end(const struct marathon *m, struct plan_action *action)
{
    if (action->is_done || (action->paused_at == 0 && action->limit_ms == 0))
        return INT64_MAX; // the common case
    const struct app *app = deployed_find(m, action->app_id);
    if (app == NULL || app->is_removed || !changed_is_held(action->changed))
        return INT64_MAX;
    // These calls reset times that lie in the future because the clock was set back.
    marathon_age_ms(m, &action->paused_at);
    marathon_age_ms(m, &action->begun_at);
    if (action->paused_at != 0) {
        int64_t wait = rollout_wait_ms(app->current.definition, action->part);
        return wait >= 0 ? action->paused_at + wait : INT64_MAX;
    }
    return action->begun_at + action->limit_ms;
}

static void take_back(struct marathon *m, struct deployment *d, struct app *late)
{
    struct marathon_answer answer = {0};
    AUTO_FREE char *id = mem_strdup(d->id);
    d->reason = "A step took longer than upgradeStrategy.timeoutSeconds";
    if (!d->is_stuck)
        log_warning("'%s' is not ready within its upgradeStrategy.timeoutSeconds", late->id);
    deployment_revert(m, d, false, &answer);
    if (map_has(&m->apps->deployments, id)) {
        // The rollback was refused, for example because it would drop a volume. Try again later.
        struct step *step = &d->steps[d->current];
        if (!d->is_stuck)
            app_note_undone(late,
                            "deployment %s took longer than upgradeStrategy.timeoutSeconds, but "
                            "cannot be rolled back: %s",
                            id, answer.body.data);
        d->is_stuck = true;
        d->reason = NULL;
        for (size_t i = 0; i < step->count; i++)
            step->actions[i].begun_at += TRY_AGAIN_MS;
        steps_watch(m, d);
    }
    marathon_answer_free(&answer);
}

static void on_timer(struct timer *timer, struct instant now)
{
    struct deployment *d = CONTAINER_OF(timer, struct deployment, timer);
    struct marathon *m = d->marathon;
    struct step *step = &d->steps[d->current];
    m->now = now;
    for (size_t i = 0; i < step->count; i++) {
        struct plan_action *action = &step->actions[i];
        if (find_end(m, action) > marathon_now_ms(m))
            continue;
        struct app *app = deployed_find(m, action->app_id);
        if (action->paused_at != 0) {
            go_on(m, d, action);
        } else if (d->is_restore) {
            action->limit_ms = 0;
            mem_free(TAKE_PTR(deployed(app)->undone)); // each start of the service comes here again
            app_note_undone(app,
                            "it was not ready within upgradeStrategy.timeoutSeconds. Deployment %s "
                            "restores a backup, so it is not rolled back, and waits for the app",
                            d->id);
        } else {
            take_back(m, d, app);
            return;
        }
    }
    steps_watch(m, d);
}

void steps_watch(struct marathon *m, struct deployment *d)
{
    int64_t next = INT64_MAX, now = marathon_now_ms(m);
    for (size_t i = 0; d->current < d->step_count && i < d->steps[d->current].count; i++) {
        int64_t end = find_end(m, &d->steps[d->current].actions[i]);
        next = end < next ? end : next;
    }
    d->timer.run = on_timer;
    if (next == INT64_MAX)
        timer_cancel(&m->timers, &d->timer);
    else
        timer_set(&m->timers, &d->timer,
                  time_add(m->now.mono, next > now ? (next - now) * NS_PER_MS : 0));
}

void show_pause(const struct app *app, const struct plan_action *action, struct json_writer *w)
{
    if (action->paused_at == 0 || app == NULL)
        return;
    int64_t wait = rollout_wait_ms(app->current.definition, action->part);
    int64_t left = action->paused_at + wait - marathon_now_ms(app->marathon);
    DOC_OPEN_OBJECT(w, "pause");
    JSON_KEY_U64(w, "step", action->part + 1);
    JSON_KEY_U64(w, "steps", rollout_count(app->current.definition));
    JSON_KEY_U64(w, "replaced", steps_target(app, app->current.spec.instances));
    JSON_KEY_U64(w, "instances", app->current.spec.instances);
    if (wait >= 0)
        JSON_KEY_I64(w, "secondsLeft", left > 0 ? (left + 999) / 1000 : 0);
    json_object_close(w);
}
