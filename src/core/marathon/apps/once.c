// SPDX-License-Identifier: Apache-2.0

#include "marathon/apps/once.h"

#include "marathon/apps/deployed.h"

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
    if (!has_succeeded && !is_refused && status->state != TASK(FAILED) &&
        status->state != TASK(ERROR) && status->state != TASK(KILLED))
        return false;
    int64_t earlier = once->configured_at == i->configured_at ? once->failure_count : 0;
    once_clear(once);
    *once = (struct once){
        .configured_at = i->configured_at,
        .failure_count = earlier + !has_succeeded,
        .has_succeeded = has_succeeded,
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
