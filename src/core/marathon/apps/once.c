// SPDX-License-Identifier: Apache-2.0

#include "marathon/apps/once.h"

#include "marathon/apps/deployed.h"
#include "marathon/definition/id.h"
#include "marathon/instances/outcome.h"

bool app_runs_once(const struct app *app)
{
    return app->current.definition->run_once != NULL;
}

bool app_is_scheduled(const struct app *app)
{
    return app->current.definition->schedule != NULL;
}

enum once_state once_state(const struct app *app)
{
    const struct once *once = &deployed(app)->once;
    if (!app_runs_once(app) || once->configured_at != app->current.configured_at)
        return ONCE_PENDING;
    if (once->has_succeeded)
        return ONCE_SUCCEEDED;
    return once->failure_count > app->current.definition->run_once->retries ? ONCE_FAILED
                                                                            : ONCE_PENDING;
}

bool once_is_stale(const struct app *app)
{
    return once_state(app) == ONCE_SUCCEEDED && deployed(app)->once.is_stale;
}

static bool is_open_step(const struct app *app)
{
    return app != NULL && !app->is_removed && app_runs_once(app) &&
           (once_state(app) != ONCE_SUCCEEDED || once_is_stale(app));
}

bool once_holds_back(const struct app *app)
{
    WIRE_FOREACH (app->current.definition, dependencies, id)
        if (is_open_step(app_find(app->marathon, id)))
            return true;
    if (!definition_is_of_stack(app->current.definition))
        return false;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *stack = id_parent(arena, app->id);
    MAP_FOREACH (apps_all(app->marathon), entry)
        if (is_open_step(entry->value) && strcmp(id_parent(arena, entry->key), stack) == 0)
            return true;
    return false;
}

// Returns whether the app has the volume, or depends on one that has. `seen` has the ids of the
// apps that were looked at.
static bool uses_volume(struct app *app, const char *name, const struct app *holder,
                        struct map *seen)
{
    if (app == NULL || map_put(seen, app->id, app) != NULL)
        return false;
    bool is_used = app == holder;
    for (size_t at = 0; at < app->current.spec.mount_count; at++)
        is_used |= text_is_equal(app->current.spec.mounts[at].name, name);
    WIRE_FOREACH (app->current.definition, dependencies, id)
        is_used = is_used || uses_volume(app_find(app->marathon, id), name, holder, seen);
    return is_used;
}

void once_note_replaced_volume(struct marathon *m, const char *name, const struct app *holder)
{
    MAP_FOREACH (apps_all(m), entry) {
        struct app *app = entry->value;
        struct map seen = MAP_INIT;
        if (app_runs_once(app) && uses_volume(app, name, holder, &seen)) {
            deployed(app)->once.is_stale = true;
            marathon_keep(m, &stored_app, app->id);
        }
        map_free(&seen);
    }
}

// The task of an earlier configuration ends before the next task starts.
void once_settle(struct app *app)
{
    bool is_wanted = once_state(app) == ONCE_PENDING;
    LIST_FOREACH (&app->instances, struct instance, in_app, i)
        if (!i->is_stopping && (!is_wanted || instance_is_outdated(i) || app->instance_count > 1))
            instance_kill(app->marathon, i, true);
    if (is_wanted && app->instance_count == 0)
        app_add_instances(app, 1);
}

bool once_take_end(const struct instance *i, const Mesos__V1__TaskStatus *status)
{
    struct app *app = i->app;
    struct once *once = &deployed(app)->once;
    if (!app_runs_once(app))
        return false;
    if (instance_is_outdated(i))
        return true;
    bool has_succeeded = status->state == TASK(FINISHED);
    bool is_refused = status->state == TASK(DROPPED) &&
                      status->source == MESOS__V1__TASK_STATUS__SOURCE__SOURCE_AGENT;
    if (outcome_of(i, status).is_lost && !is_refused)
        return false;
    bool is_stale = once->is_stale && !has_succeeded;
    int64_t earlier = once->configured_at == i->configured_at ? once->failure_count : 0;
    once_clear(once);
    *once = (struct once){
        .configured_at = i->configured_at,
        .failure_count = earlier + !has_succeeded,
        .has_succeeded = has_succeeded,
        .is_stale = is_stale,
        .task_id = mem_strdup(status->task_id->value),
        .agent_id = mem_strdup(i->agent_id),
    };
    marathon_keep(app->marathon, &stored_app, app->id);
    return once_state(app) != ONCE_PENDING;
}

void once_skip(struct app *app)
{
    struct once *once = &deployed(app)->once;
    once->configured_at = app->current.configured_at;
    once->has_succeeded = true;
    if (once->task_id == NULL) {
        once->task_id = mem_strdup("");
        once->agent_id = mem_strdup("");
    }
}

void once_show(const struct app *app, struct json_writer *w)
{
    static const char *const names[] = {"pending", "succeeded", "failed"};
    const struct once *once = &deployed(app)->once;
    if (!app_runs_once(app))
        return;
    DOC_OPEN_OBJECT(w, "runOnceState");
    JSON_KEY_STRING(w, "state", names[once_state(app)]);
    if (once->configured_at == app->current.configured_at && once->task_id[0] != '\0') {
        JSON_KEY_STRING(w, "taskId", once->task_id);
        JSON_KEY_STRING(w, "slaveId", once->agent_id);
    }
    if (once_is_stale(app))
        JSON_KEY_BOOL(w, "volumeReplaced", true);
    json_object_close(w);
}

// ---- the stored form ----

void once_store(const struct once *once, struct buf *out)
{
    struct json_writer w;
    if (once->configured_at == 0)
        return;
    buf_puts(out, ",\"once\":");
    doc_begin(&w, out);
    JSON_KEY_I64(&w, "configured", once->configured_at);
    JSON_KEY_I64(&w, "failures", once->failure_count);
    JSON_KEY_BOOL(&w, "succeeded", once->has_succeeded);
    if (once->is_stale)
        JSON_KEY_BOOL(&w, "stale", true);
    JSON_KEY_STRING(&w, "task", once->task_id);
    JSON_KEY_STRING(&w, "agent", once->agent_id);
    json_object_close(&w);
}

void once_load(struct once *once, const struct json_tree *stored_app_json)
{
    const struct json_tree *json = json_tree_get(stored_app_json, "once");
    once_clear(once);
    if (json->type != JSON_TREE_OBJECT)
        return;
    *once = (struct once){
        .configured_at = json_tree_integer(json, "configured"),
        .failure_count = json_tree_integer(json, "failures"),
        .has_succeeded = json_tree_is_true(json, "succeeded"),
        .is_stale = json_tree_is_true(json, "stale"),
        .task_id = mem_strdup(json_tree_text(json, "task")),
        .agent_id = mem_strdup(json_tree_text(json, "agent")),
    };
}

void once_clear(struct once *once)
{
    mem_free(once->task_id);
    mem_free(once->agent_id);
    *once = (struct once){0};
}
