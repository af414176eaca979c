// SPDX-License-Identifier: Apache-2.0
//
// A deployment moves apps from one set of definitions to another, step by step. The new definitions
// are stored at once, but an app keeps its tasks until its step begins. settle.c decides which
// instances start and stop.

#include <stdio.h>

#include "base/check.h"
#include "base/mem.h"
#include "marathon/id.h"
#include "marathon/internal.h"
#include "marathon/reservation.h"

const char *plan_name(enum plan_type type)
{
    static const char *const names[] = {"", "StopApplication", "StartApplication",
                                        "ScaleApplication", "RestartApplication"};
    return names[type];
}

void deployment_free(struct deployment *d)
{
    if (d->marathon != NULL) {
        timer_cancel(&d->marathon->timers, &d->timer);
        list_remove(&d->moved);
    }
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

// ---- creating a deployment ----

// Adds a step for the changes of `type`. PLAN_NONE selects scaling and restarts at `depth`.
static void add_step(struct deployment *d, const struct change_set *set,
                     const enum plan_type *types, enum plan_type type, unsigned depth)
{
    struct step step = {.actions = mem_calloc(set->count, sizeof(*step.actions))};
    for (size_t i = 0; i < set->count; i++) {
        enum plan_type own = types[i];
        bool is_here = own == type;
        if (type == PLAN_NONE) { // a started app has to be scaled as well
            is_here = own >= PLAN_START && set->changes[i].depth == depth;
            own = own == PLAN_START ? PLAN_SCALE : own;
        }
        if (is_here)
            step.actions[step.count++] =
                (struct plan_action){.type = own,
                                     .app_id = mem_strdup(set->changes[i].id),
                                     .is_pod = set->changes[i].is_pod};
    }
    if (step.count == 0) {
        mem_free(step.actions);
        return;
    }
    d->steps = mem_realloc_array(d->steps, d->step_count + 1, sizeof(*d->steps));
    d->steps[d->step_count++] = step;
}

static void add_steps(struct deployment *d, const struct change_set *set,
                      const enum plan_type *types)
{
    unsigned deepest = 0, next;
    for (size_t i = 0; i < set->count; i++)
        deepest = set->changes[i].depth > deepest ? set->changes[i].depth : deepest;
    add_step(d, set, types, PLAN_STOP, 0);
    add_step(d, set, types, PLAN_START, 0);
    // Skip the depths that no change has.
    for (unsigned depth = 0; depth <= deepest; depth = next) {
        add_step(d, set, types, PLAN_NONE, depth);
        next = deepest + 1;
        for (size_t i = 0; i < set->count; i++)
            if (set->changes[i].depth > depth && set->changes[i].depth < next)
                next = set->changes[i].depth;
    }
}

static void make_change(struct marathon *m, struct deployment *d, const struct change *change,
                        enum plan_type type)
{
    struct app *app = map_get(&m->apps, change->id);
    struct changed_app *changed = &d->changed[d->changed_count++];
    changed->id = mem_strdup(change->id);
    changed->is_pod = change->is_pod;
    changed->before = app != NULL && !app->is_removed ? app_store(app) : NULL;
    if (type == PLAN_NONE)
        return;
    history_note(m, change->id, changed->before, false);
    marathon_keep(m, "app", change->id);
    if (change->definition == NULL) {
        CHECK(app != NULL); // otherwise the type would be PLAN_NONE
        app->is_removed = true;
        return;
    }
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    app = app != NULL ? app : app_new(m, change->id);
    bool had_checks = app->health != NULL;
    if (app->is_removed)
        reservation_wipe_unfit(app, change->definition);
    app_define(app, change->definition);
    app->version = app->scaled_at = d->version;
    if (type != PLAN_SCALE)
        app->configured_at = change->configured_at != 0 ? change->configured_at : d->version;
    app_keep_version(app);
    app_reset_delay(app);
    if (type != PLAN_SCALE)
        event_checks(m, app, had_checks);
    group_add(m, id_parent(arena, change->id));
}

static void lock(struct marathon *m, struct deployment *d)
{
    for (size_t i = 0; i < d->step_count; i++) {
        for (size_t j = 0; j < d->steps[i].count; j++) {
            struct app *app = map_get(&m->apps, d->steps[i].actions[j].app_id);
            if (app == NULL)
                continue; // it was stopped
            app->deployment = d;
            app->plan = PLAN_NONE;
            app->action = NULL;
            marathon_touch(m, app);
        }
    }
}

static void begin_step(struct marathon *m, struct deployment *d)
{
    const struct step *step = &d->steps[d->current];
    for (size_t i = 0; i < step->count; i++) {
        struct app *app = map_get(&m->apps, step->actions[i].app_id);
        if (app == NULL)
            continue;
        app->plan = step->actions[i].type;
        app->action = &step->actions[i];
        steps_begin(m, d, &step->actions[i]);
        marathon_touch(m, app);
    }
    event_deployment(m, "deployment_info", d);
}

// ---- conflicts ----

// Cancels the deployments that lock these apps, if the change is forced. Returns false after it has
// set an error response.
static bool make_way(struct marathon *m, const struct change_set *set,
                     struct marathon_answer *answer)
{
    struct map found = MAP_INIT;
    for (size_t i = 0; i < set->count; i++) {
        const struct app *app = map_get(&m->apps, set->changes[i].id);
        if (app != NULL && app->deployment != NULL)
            map_put(&found, app->deployment->id, app->deployment);
    }
    bool is_free = found.count == 0 || set->is_forced;
    size_t others = m->deployments.count - found.count;
    if (is_free && others >= m->options.deployments_max) {
        marathon_answer_error(answer, 403,
                              "%zu deployments are running, which is the most that may: wait for "
                              "some to end",
                              others);
        is_free = false;
    } else if (is_free) {
        MAP_FOREACH (&found, entry)
            deployment_cancel(m, entry->value);
    } else {
        struct json_writer w;
        answer_open(answer, 409, &w);
        JSON_KEY_STRING(&w, "message",
                        "App is locked by one or more deployments. Override with the option "
                        "'?force=true'. View details at '/v2/deployments/<DEPLOYMENT_ID>'.");
        DOC_OPEN_ARRAY(&w, "deployments");
        MAP_FOREACH (&found, entry) {
            json_object_open(&w);
            JSON_KEY_STRING(&w, "id", entry->key);
            json_object_close(&w);
        }
        json_array_close(&w);
        json_object_close(&w);
    }
    map_free(&found);
    return is_free;
}

void deployment_answer(const struct deployment *d, struct marathon_answer *answer)
{
    struct json_writer w;
    answer_open(answer, 200, &w);
    DOC_KEY_TIME(&w, "version", d->version);
    JSON_KEY_STRING(&w, "deploymentId", d->id);
    json_object_close(&w);
}

// Responds with the steps that the change would take.
static void answer_dry(const struct change_set *set, const enum plan_type *types,
                       struct marathon_answer *answer)
{
    struct deployment *d = mem_zalloc(sizeof(*d));
    struct json_writer w;
    add_steps(d, set, types);
    answer_open(answer, 200, &w);
    JSON_KEY(&w, "steps");
    show_steps(d, &w);
    json_object_close(&w);
    deployment_free(d);
}

bool marathon_change(struct marathon *m, struct change_set *set, struct marathon_answer *answer)
{
    struct error err;
    if (plan_order(m, set, &err) < 0 || plan_count(m, set, &err) < 0) {
        answer_invalid(answer, err.text);
        return false;
    }
    if (plan_ports(m, set, &err) < 0 || reservation_check_changes(m, set, &err) < 0 ||
        (set->keeps_tasks && plan_keep_tasks(m, set, &err) < 0)) {
        marathon_answer_error(answer, 422, "%s", err.text);
        return false;
    }
    plan_daemons(m, set);
    enum plan_type *types = arena_calloc(set->arena, set->count + 1, sizeof(*types));
    for (size_t i = 0; i < set->count; i++) {
        struct change *change = &set->changes[i];
        const struct app *app = map_get(&m->apps, change->id);
        types[i] = plan_of(app, change, set->keeps_tasks);
        change->is_pod = change->definition != NULL ? definition_is_pod(change->definition)
                                                    : app != NULL && app->spec.is_pod;
    }
    if (set->is_dry) {
        answer_dry(set, types, answer);
        return false;
    }
    if (!make_way(m, set, answer))
        return false;
    struct deployment *d = mem_zalloc(sizeof(*d));
    struct uuid uuid = uuid_random(&m->prng);
    uuid_text(&uuid, d->id);
    d->version = marathon_next_version(m);
    d->marathon = m;
    list_init(&d->moved);
    d->is_return = set->is_return;
    d->changed = mem_calloc(set->count + 1, sizeof(*d->changed));
    for (size_t i = 0; i < set->count; i++)
        make_change(m, d, &set->changes[i], types[i]);
    if (set->replaces_groups)
        group_drop_replaced(m);
    add_steps(d, set, types);
    map_put(&m->deployments, d->id, d);
    marathon_keep(m, "deployment", d->id);
    snprintf(answer->deployment, sizeof(answer->deployment), "%s", d->id);
    deployment_answer(d, answer);
    lock(m, d);
    if (d->step_count > 0)
        begin_step(m, d);
    else
        deployment_advance(m, d); // which ends it
    return true;
}

// ---- progress ----

static void end(struct marathon *m, struct deployment *d, const char *event)
{
    for (size_t i = 0; i < d->changed_count; i++) {
        struct app *app = map_get(&m->apps, d->changed[i].id);
        if (app == NULL || app->deployment != d)
            continue;
        app->deployment = NULL;
        app->plan = PLAN_NONE;
        app->action = NULL;
        steps_end(app);
        marathon_touch(m, app); // frees it if it was removed
    }
    event_deployment(m, event, d);
    map_remove(&m->deployments, d->id);
    marathon_keep(m, "deployment", d->id);
    deployment_free(d);
}

// Returns whether all actions of the step are done. There may be thousands, so only those whose app
// has changed are checked.
static bool look_at_actions(struct marathon *m, struct deployment *d)
{
    struct step *step = &d->steps[d->current];
    bool is_done = true;
    for (size_t i = 0; i < step->count; i++) {
        struct plan_action *action = &step->actions[i];
        if (action->is_done)
            continue;
        struct app *app = action->is_quiet ? NULL : map_get(&m->apps, action->app_id);
        if (action->is_quiet ||
            (app != NULL && (!app_is_settled(app) || steps_pause(m, d, action)))) {
            action->is_quiet = true;
            is_done = false;
            continue;
        }
        action->is_done = true;
        // The record holds all actions, so it is written only for each sixteenth of them. After a
        // restart, a finished action that was stored as unfinished is merely checked again.
        if (++step->unkept * 16 >= step->count) {
            step->unkept = 0;
            marathon_keep(m, "deployment", d->id);
        }
        // From here on the app only keeps its number of instances.
        if (app != NULL && action->type != PLAN_STOP)
            app->plan = action->type == PLAN_START ? PLAN_NONE : PLAN_SCALE;
    }
    return is_done;
}

void deployment_advance(struct marathon *m, struct deployment *d)
{
    while (d->current < d->step_count) {
        if (!look_at_actions(m, d)) {
            steps_watch(m, d);
            return;
        }
        event_deployment(m, "deployment_step_success", d);
        marathon_keep(m, "deployment", d->id);
        if (++d->current < d->step_count)
            begin_step(m, d);
    }
    end(m, d, "deployment_success");
}

void deployment_cancel(struct marathon *m, struct deployment *d)
{
    end(m, d, "deployment_failed");
}

void deployment_resume(struct marathon *m, struct deployment *d)
{
    lock(m, d);
    for (size_t i = 0; i <= d->current && i < d->step_count; i++) {
        for (size_t j = 0; j < d->steps[i].count; j++) {
            struct plan_action *action = &d->steps[i].actions[j];
            struct app *app = map_get(&m->apps, action->app_id);
            if (app != NULL) {
                app->plan = !action->is_done             ? action->type
                            : action->type == PLAN_START ? PLAN_NONE
                                                         : PLAN_SCALE;
                app->action = action;
            }
            if (!action->is_done)
                steps_begin(m, d, action);
        }
    }
}

bool deployment_revert(struct marathon *m, struct deployment *d, struct marathon_answer *answer)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct change_set set = {
        .arena = arena, .count = d->changed_count, .is_forced = true, .is_return = true};
    set.changes = arena_calloc(arena, set.count + 1, sizeof(*set.changes));
    for (size_t i = 0; i < set.count; i++) {
        struct change *change = &set.changes[i];
        const char *before = d->changed[i].before;
        struct json_tree *stored = before != NULL ? doc_parse(arena, before) : NULL;
        change->id = arena_strdup(arena, d->changed[i].id);
        if (stored == NULL)
            continue; // the app was new, so it is removed
        change->definition = json_tree_find(stored, "definition");
        change->configured_at = json_tree_integer(stored, "configured");
    }
    return marathon_change(m, &set, answer);
}
