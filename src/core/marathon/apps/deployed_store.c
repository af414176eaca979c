// SPDX-License-Identifier: Apache-2.0
//
// The stored form of an app or a pod:
//
//   {"definition", "version", "scaled", "configured", "removed"}
//   "former", "part"   during a change: the former version in the same form, and the step
//   "kept"             if that version is the last good one: how many instances must have it
//   "held"             how many instances the app keeps while the change waits for its turn
//   "unknown"          the unknown fields of its last request
//   "undone"           what the service has undone since
//   "beforeStop"       while it is stopped: its former number of instances
//   "once"             with `runOnce`: how its tasks have ended
//   "schedule"         with `schedule`: when a run is due, and how the last runs have ended
//   "exits"            with `restartPolicy`: how many of its instances have exited

#include <errno.h>

#include "marathon/apps/former.h"

char *app_store(const struct app *app)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    doc_begin(&w, &text);
    DOC_KEY_RAW(&w, "definition", app->current.stored);
    JSON_KEY_I64(&w, "version", app->current.time);
    JSON_KEY_I64(&w, "scaled", deployed(app)->scaled_at);
    JSON_KEY_I64(&w, "configured", app->current.configured_at);
    if (app->is_removed)
        JSON_KEY_BOOL(&w, "removed", true);
    json_object_close(&w);
    return buf_take(&text);
}

static void store_timetable(const struct app *app, struct buf *out)
{
    const struct timetable *t = &deployed(app)->timetable;
    struct json_writer w;
    if (!app_is_scheduled(app))
        return;
    buf_puts(out, ",\"schedule\":");
    doc_begin(&w, out);
    JSON_KEY_I64(&w, "due", t->due_at != INT64_MAX ? t->due_at : 0);
    DOC_KEY_OPTIONAL(&w, "instance", t->instance_id);
    if (t->last_run != NULL)
        DOC_KEY_RAW(&w, "last", t->last_run);
    JSON_KEY_I64(&w, "failures", t->failure_count);
    JSON_KEY_I64(&w, "failingSince", t->failing_since);
    JSON_KEY_I64(&w, "failed", t->failed_at);
    json_object_close(&w);
}

static void load_timetable(struct timetable *t, const struct json_tree *stored_app_json)
{
    const struct json_tree *json = json_tree_get(stored_app_json, "schedule");
    mem_free(t->instance_id);
    mem_free(t->last_run);
    *t = (struct timetable){
        .due_at = json_tree_integer(json, "due"),
        .instance_id = mem_strdup(doc_filled(json_tree_text(json, "instance"))),
        .last_run = doc_print(json_tree_get(json, "last")),
        .failure_count = json_tree_integer(json, "failures"),
        .failing_since = json_tree_integer(json, "failingSince"),
        .failed_at = json_tree_integer(json, "failed"),
    };
}

char *app_store_whole(const struct app *app)
{
    const struct deployed *own = deployed(app);
    AUTO_FREE char *text = app_store(app);
    AUTO_BUF struct buf whole = BUF_INIT;
    buf_append(&whole, text, strlen(text) - 1); // without the closing brace
    if (own->former != NULL)
        buf_printf(&whole, ",\"former\":%s,\"part\":%zu", own->former->text, own->former->part);
    if (own->former != NULL && own->former->is_good)
        buf_printf(&whole, ",\"kept\":%zu", own->former->kept);
    if (own->former != NULL && own->former->held > 0)
        buf_printf(&whole, ",\"held\":%zu", own->former->held);
    if (own->unknown != NULL)
        buf_printf(&whole, ",\"unknown\":%s", own->unknown);
    if (own->undone != NULL) {
        struct json_writer w;
        buf_puts(&whole, ",\"undone\":");
        json_begin(&w, &whole);
        json_string(&w, own->undone);
    }
    if (own->instances_before_stop > 0)
        buf_printf(&whole, ",\"beforeStop\":%lld", (long long)own->instances_before_stop);
    once_store(&own->once, &whole);
    store_timetable(app, &whole);
    exits_store(app, &whole);
    buf_putc(&whole, '}');
    return buf_take(&whole);
}

static char *write_app(const struct marathon *m, const char *id)
{
    const struct app *app = deployed_find(m, id);
    return app != NULL ? app_store_whole(app) : NULL;
}

static int read_app(struct marathon *m, const struct stored_record *record, struct error *err)
{
    const struct json_tree *json = record->json;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const Marathon__App *definition = definition_load(arena, json_tree_get(json, "definition"));
    if (definition == NULL)
        return error_set(err, -EBADMSG, "it has no definition");
    struct app *app = deployed_find(m, record->id);
    if (app == NULL)
        app = deployed_new(m, record->id);
    struct deployed *own = deployed(app);
    deployed_define(app, definition);
    app->current.time = json_tree_integer(json, "version");
    own->scaled_at = json_tree_integer(json, "scaled");
    app->current.configured_at = json_tree_integer(json, "configured");
    app->is_removed = json_tree_is_true(json, "removed");
    mem_free(own->unknown);
    own->unknown = doc_print(json_tree_get(json, "unknown"));
    mem_free(own->undone);
    own->undone = mem_strdup(doc_filled(json_tree_text(json, "undone")));
    own->instances_before_stop = json_tree_integer(json, "beforeStop");
    once_load(&own->once, json);
    load_timetable(&own->timetable, json);
    own->exits = exits_load(json);
    steps_read_former(app, json);
    marathon_note_version(m, app->current.time);
    return 0;
}

const struct stored_kind stored_app = {
    .prefix = "app",
    .id = STORED_BY_PATH,
    .write = write_app,
    .read = read_app,
};
