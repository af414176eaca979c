// SPDX-License-Identifier: Apache-2.0
//
// Changes in steps, and their timeouts. Some instances get the new definition; then the deployment
// pauses for a set time, or until a user resumes it. Meanwhile the other instances restart with the
// former definition. A step that times out rolls the deployment back.

#include <string.h>

#include "base/mem.h"
#include "marathon/internal.h"

#define TRY_AGAIN_MS 10000

// ---- two definitions at a time ----

static void free_former(struct app *app)
{
    struct former *former = TAKE_PTR(app->former);
    if (former == NULL)
        return;
    health_plan_drop(former->health);
    spec_free(&former->spec);
    arena_free(former->arena);
    mem_free(former);
}

static struct former *read_former(const char *text)
{
    struct arena *arena = arena_new(1024, 0);
    struct json_tree *stored = doc_parse(arena, text);
    if (stored == NULL) {
        arena_free(arena);
        return NULL;
    }
    struct former *former = mem_zalloc(sizeof(*former));
    former->arena = arena;
    former->definition = json_tree_find(stored, "definition");
    former->shown = app_show_members(arena, former->definition);
    former->version = json_tree_integer(stored, "version");
    former->configured_at = json_tree_integer(stored, "configured");
    former->health = health_plan_new(former->definition, 0);
    spec_read(arena, former->definition, &former->spec);
    return former;
}

#define SWAP(a, b)                                                                                 \
    do {                                                                                           \
        __typeof__(a) kept_ = (a);                                                                 \
        (a) = (b);                                                                                 \
        (b) = kept_;                                                                               \
    } while (0)

void steps_swap(struct app *app)
{
    struct former *former = app->former;
    SWAP(app->arena, former->arena);
    SWAP(app->definition, former->definition);
    SWAP(app->shown, former->shown);
    SWAP(app->spec, former->spec);
    SWAP(app->health, former->health);
    SWAP(app->version, former->version);
    SWAP(app->configured_at, former->configured_at);
}

size_t steps_target(const struct app *app, size_t instances)
{
    return app->former != NULL ? rollout_target(app->definition, app->part, instances) : instances;
}

size_t steps_room(const struct app *app)
{
    size_t launched = 0, target = steps_target(app, app->spec.instances);
    if (app->former == NULL)
        return SIZE_MAX;
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i)
        launched +=
            i->state != INSTANCE_SCHEDULED && instance_is_alive(i) && !instance_is_outdated(i);
    return target > launched ? target - launched : 0;
}

// ---- the parts ----

static void set_part(struct app *app, size_t part)
{
    app->part = part;
    if (part >= rollout_count(app->definition) ||
        rollout_target(app->definition, part, app->spec.instances) >= app->spec.instances)
        free_former(app); // this part replaces all instances
}

void steps_begin(struct marathon *m, struct deployment *d, struct plan_action *action)
{
    struct app *app = map_get(&m->apps, action->app_id);
    if (action->begun_at == 0)
        action->begun_at = marathon_now_ms(m);
    action->limit_ms = app != NULL && !d->is_return ? rollout_limit_ms(app->definition) : 0;
    if (app == NULL || action->type != PLAN_RESTART || d->is_return ||
        action->part >= rollout_count(app->definition))
        return;
    for (size_t i = 0; i < d->changed_count; i++)
        if (strcmp(d->changed[i].id, app->id) == 0 && d->changed[i].before != NULL) {
            free_former(app);
            app->former = read_former(d->changed[i].before);
        }
    if (app->former != NULL && app->former->spec.instances == 0)
        free_former(app); // no instance could keep the former definition
    if (app->former != NULL)
        set_part(app, action->part);
}

void steps_end(struct app *app)
{
    free_former(app);
    app->part = 0;
}

bool steps_pause(struct marathon *m, struct deployment *d, struct plan_action *action)
{
    const struct app *app = map_get(&m->apps, action->app_id);
    if (app->former == NULL)
        return false;
    if (action->paused_at == 0) {
        action->paused_at = marathon_now_ms(m);
        marathon_keep(m, "deployment", d->id);
    }
    return true;
}

static void go_on(struct marathon *m, struct deployment *d, struct plan_action *action)
{
    struct app *app = map_get(&m->apps, action->app_id);
    action->paused_at = 0;
    action->begun_at = marathon_now_ms(m);
    action->part++;
    marathon_keep(m, "deployment", d->id);
    if (app != NULL) {
        set_part(app, action->part);
        marathon_touch(m, app);
    }
}

size_t steps_continue(struct marathon *m, struct deployment *d)
{
    size_t count = 0;
    struct step *step = &d->steps[d->current];
    for (size_t i = 0; i < step->count; i++) {
        if (step->actions[i].paused_at == 0)
            continue;
        go_on(m, d, &step->actions[i]);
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
    const struct app *app = map_get(&m->apps, action->app_id);
    if (app == NULL || app->is_removed)
        return INT64_MAX;
    // These calls reset times that lie in the future because the clock was set back.
    marathon_age_ms(m, &action->paused_at);
    marathon_age_ms(m, &action->begun_at);
    if (action->paused_at != 0) {
        int64_t wait = rollout_wait_ms(app->definition, action->part);
        return wait >= 0 ? action->paused_at + wait : INT64_MAX;
    }
    return action->begun_at + action->limit_ms;
}

static void take_back(struct marathon *m, struct deployment *d)
{
    struct marathon_answer answer = {0};
    AUTO_FREE char *id = mem_strdup(d->id);
    d->reason = "A step took longer than upgradeStrategy.timeoutSeconds";
    deployment_revert(m, d, &answer);
    if (map_has(&m->deployments, id)) {
        // The rollback was refused: too many deployments run, or the former definitions are invalid
        // by now. Try again later.
        struct step *step = &d->steps[d->current];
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
        if (action->paused_at == 0) {
            take_back(m, d);
            return;
        }
        go_on(m, d, action);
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
    int64_t wait = rollout_wait_ms(app->definition, action->part);
    int64_t left = action->paused_at + wait - marathon_now_ms(app->marathon);
    DOC_OPEN_OBJECT(w, "pause");
    JSON_KEY_U64(w, "step", action->part + 1);
    JSON_KEY_U64(w, "steps", rollout_count(app->definition));
    JSON_KEY_U64(w, "replaced", steps_target(app, app->spec.instances));
    JSON_KEY_U64(w, "instances", app->spec.instances);
    if (wait >= 0)
        JSON_KEY_I64(w, "secondsLeft", left > 0 ? (left + 999) / 1000 : 0);
    json_object_close(w);
}
