// SPDX-License-Identifier: Apache-2.0
//
// The stored form of a deployment:
//
//   {"version", "current", "return", "restore",
//    "changed": [{"id", "pod", "definition", "number", "before"}],
//    "steps": [[{"action", "app" or "left", "pod", "done", "part", "paused", "begun"}]]}

#include "marathon/apps/change.h"
#include "marathon/apps/deployment.h"

static char *write_deployment(const struct marathon *m, const char *id)
{
    const struct deployment *d = map_get(&m->apps->deployments, id);
    if (d == NULL)
        return NULL;
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    doc_begin(&w, &text);
    JSON_KEY_I64(&w, "version", d->version);
    JSON_KEY_U64(&w, "current", d->current);
    if (d->is_return)
        JSON_KEY_BOOL(&w, "return", true);
    if (d->is_restore)
        JSON_KEY_BOOL(&w, "restore", true);
    DOC_OPEN_ARRAY(&w, "changed");
    for (size_t i = 0; i < d->changed_count; i++) {
        if (!changed_is_held(&d->changed[i]))
            continue;
        json_object_open(&w);
        JSON_KEY_STRING(&w, "id", d->changed[i].id);
        JSON_KEY_BOOL(&w, "definition", d->changed[i].sets_definition);
        JSON_KEY_BOOL(&w, "number", d->changed[i].sets_number);
        if (d->changed[i].is_pod)
            JSON_KEY_BOOL(&w, "pod", true);
        if (d->changed[i].before != NULL)
            DOC_KEY_RAW(&w, "before", d->changed[i].before);
        json_object_close(&w);
    }
    json_array_close(&w);
    DOC_OPEN_ARRAY(&w, "steps");
    for (size_t i = 0; i < d->step_count; i++) {
        json_array_open(&w);
        for (size_t j = 0; j < d->steps[i].count; j++) {
            const struct plan_action *action = &d->steps[i].actions[j];
            json_object_open(&w);
            JSON_KEY_STRING(&w, "action", plan_name(action->type));
            json_key(&w, changed_is_held(action->changed) ? "app" : "left");
            json_string(&w, action->app_id);
            if (action->is_pod)
                JSON_KEY_BOOL(&w, "pod", true);
            JSON_KEY_BOOL(&w, "done", action->is_done);
            if (action->part > 0)
                JSON_KEY_U64(&w, "part", action->part);
            if (action->paused_at > 0)
                JSON_KEY_I64(&w, "paused", action->paused_at);
            JSON_KEY_I64(&w, "begun", action->begun_at);
            json_object_close(&w);
        }
        json_array_close(&w);
    }
    json_array_close(&w);
    json_object_close(&w);
    return buf_take(&text);
}

static enum plan_type plan_of_name(const char *name)
{
    for (enum plan_type type = PLAN_STOP; type <= PLAN_RESTART; type++)
        if (strcmp(plan_name(type), name) == 0)
            return type;
    return PLAN_NONE;
}

static void read_step(struct step *step, const struct json_tree *list)
{
    step->actions = mem_calloc(list->count + 1, sizeof(*step->actions));
    JSON_TREE_FOREACH (list, one)
        step->actions[step->count++] = (struct plan_action){
            .type = plan_of_name(json_tree_text(one, "action")),
            .app_id = mem_strdup(json_tree_text(one, json_tree_has(one, "left") ? "left" : "app")),
            .is_pod = json_tree_is_true(one, "pod"),
            .is_done = json_tree_is_true(one, "done"),
            .part = (size_t)json_tree_integer(one, "part"),
            .paused_at = json_tree_integer(one, "paused"),
            .begun_at = json_tree_integer(one, "begun"),
        };
}

static int read_deployment(struct marathon *m, const struct stored_record *record,
                           struct error *err)
{
    (void)err;
    const struct json_tree *json = record->json;
    const struct json_tree *list = json_tree_get(json, "changed");
    const struct json_tree *steps = json_tree_get(json, "steps");
    struct deployment *d = deployment_new(m, record->id, list->count);
    struct map entries = MAP_INIT; // by the app's id
    d->version = json_tree_integer(json, "version");
    marathon_note_version(m, d->version);
    d->current = (size_t)json_tree_integer(json, "current");
    d->is_return = json_tree_is_true(json, "return");
    d->is_restore = json_tree_is_true(json, "restore");
    d->steps = mem_calloc(steps->count + 1, sizeof(*d->steps));
    JSON_TREE_FOREACH (steps, one)
        read_step(&d->steps[d->step_count++], one);
    JSON_TREE_FOREACH (list, one) {
        struct changed_app *changed = &d->changed[d->changed_count++];
        *changed = (struct changed_app){
            .id = mem_strdup(json_tree_text(one, "id")),
            .deployment = d,
            .is_pod = json_tree_is_true(one, "pod"),
            .sets_definition = json_tree_is_true(one, "definition"),
            .sets_number = json_tree_is_true(one, "number"),
            .before = doc_print(json_tree_get(one, "before")),
        };
        map_put(&entries, changed->id, changed);
    }
    for (size_t i = 0; i < d->step_count; i++)
        for (size_t j = 0; j < d->steps[i].count; j++)
            d->steps[i].actions[j].changed = map_get(&entries, d->steps[i].actions[j].app_id);
    map_free(&entries);
    map_put(&m->apps->deployments, d->id, d);
    deployment_start(m, d, true);
    return 0;
}

const struct stored_kind stored_deployment = {
    .prefix = "deployment",
    .id = STORED_BY_NAME,
    .write = write_deployment,
    .read = read_deployment,
};
