// SPDX-License-Identifier: Apache-2.0
//
// An app's last failure, those before it, and its last ended tasks. Each of the two lists is kept
// as the text of a JSON array, the newest first and one in each line.

#include <string.h>

#include "base/text.h"
#include "marathon/instances/fleet.h"
#include "marathon/instances/instances.h"

enum { EARLIER_COUNT_MAX = 9, ENDED_COUNT_MAX = 40, LIST_SIZE_MAX = 16 * 1024 };

#define REPEAT_START "{\"isRepeat\":true"
#define GAP_END ",\"followsGap\":true}\n"

// Puts the object first, and drops the oldest ones that do not fit.
static void push(char **list, const char *object, int count_max)
{
    AUTO_BUF struct buf text = BUF_INIT;
    buf_printf(&text, "[%s", object);
    // Each line has a bracket or a comma before its object.
    const char *at = *list;
    for (int count = 1; at != NULL && *at != ']' && count < count_max; count++) {
        size_t size = strcspn(at, "\n");
        if (at[size] == '\0' || size < 2 || text.size + size > LIST_SIZE_MAX)
            break;
        buf_puts(&text, "\n,");
        buf_append(&text, at + 1, size - 1);
        at += size + 1;
    }
    buf_puts(&text, "\n]");
    mem_free(*list);
    *list = buf_take(&text);
}

// Drops the oldest repeat if the list lacks room for `size` more bytes, and repeats are more than
// half of it. So a crash loop leaves the tasks of earlier versions. Returns whether it has.
static bool drop_repeat(char **list, size_t size)
{
    const char *oldest = NULL;
    int count = 0, repeats = 0;
    for (const char *at = *list, *end; (end = strchr(at, '\n')) != NULL; at = end + 1, count++) {
        if (at > *list + 1 && text_starts_with(at + 1, REPEAT_START)) {
            oldest = at;
            repeats++;
        }
    }
    if (2 * repeats <= count || (count < ENDED_COUNT_MAX && strlen(*list) + size <= LIST_SIZE_MAX))
        return false;
    AUTO_FREE char *newer = mem_strndup(*list, (size_t)(oldest - *list));
    size_t kept = strlen(newer) - strlen(text_ends_with(newer, GAP_END) ? GAP_END : "}\n");
    char *shorter = mem_printf("%.*s" GAP_END "%s", (int)kept, newer, strchr(oldest, '\n') + 1);
    mem_free(*list);
    *list = shorter;
    return true;
}

// With `has_earlier` in the last entry of a list, a reader knows that older entries were dropped.
static char *print_end(const struct app *app, const struct task_failure *end, bool has_earlier)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    doc_begin(&w, &text);
    if (end->is_repeat)
        JSON_KEY_BOOL(&w, "isRepeat", true);
    JSON_KEY_STRING(&w, "appId", app->id);
    JSON_KEY_STRING(&w, "host", end->host);
    if (end->node_name != NULL && strcmp(end->node_name, end->host) != 0)
        JSON_KEY_STRING(&w, "nodeName", end->node_name);
    JSON_KEY_STRING(&w, "message", end->message);
    JSON_KEY_STRING(&w, "state", end->state);
    JSON_KEY_STRING(&w, "taskId", end->task_id);
    DOC_KEY_TIME(&w, "timestamp", marathon_now_ms(app->marathon));
    DOC_KEY_TIME(&w, "version", end->version);
    JSON_KEY_STRING(&w, "slaveId", end->agent_id);
    if (end->never_started)
        JSON_KEY_BOOL(&w, "neverStarted", true);
    if (has_earlier)
        JSON_KEY_BOOL(&w, "hasEarlier", true);
    json_object_close(&w);
    return buf_take(&text);
}

void app_note_failure(struct app *app, const struct task_failure *failure)
{
    if (app->failure != NULL && strlen(app->failure) <= LIST_SIZE_MAX) {
        push(&app->earlier_failures, app->failure, EARLIER_COUNT_MAX);
        marathon_keep(app->marathon, &stored_earlier, app->id);
    }
    mem_free(app->failure);
    app->failure = print_end(app, failure, false);
    marathon_keep(app->marathon, &stored_failure, app->id);
}

void app_note_ended(struct app *app, const struct task_failure *end)
{
    AUTO_FREE char *object = print_end(app, end, app->ended_tasks != NULL);
    while (app->ended_tasks != NULL && drop_repeat(&app->ended_tasks, strlen(object)))
        continue;
    push(&app->ended_tasks, object, ENDED_COUNT_MAX);
    marathon_keep(app->marathon, &stored_ended_tasks, app->id);
}

void failures_free(struct app *app)
{
    if (app->failure != NULL)
        marathon_keep(app->marathon, &stored_failure, app->id);
    if (app->earlier_failures != NULL)
        marathon_keep(app->marathon, &stored_earlier, app->id);
    if (app->ended_tasks != NULL)
        marathon_keep(app->marathon, &stored_ended_tasks, app->id);
    mem_free(app->failure);
    mem_free(app->earlier_failures);
    mem_free(app->ended_tasks);
}

// ---- storage ----

static char *write_failure(const struct marathon *m, const char *id)
{
    const struct app *app = app_find_any(m, id);
    return app != NULL ? mem_strdup(app->failure) : NULL;
}

static int read_failure(struct marathon *m, const struct stored_record *record, struct error *)
{
    struct app *app = app_find_any(m, record->id);
    if (app != NULL && app->failure == NULL)
        app->failure = mem_strndup(record->bytes, record->size);
    return 0;
}

const struct stored_kind stored_failure = {
    .prefix = "failure",
    .id = STORED_BY_PATH,
    .write = write_failure,
    .read = read_failure,
};

static char *write_earlier(const struct marathon *m, const char *id)
{
    const struct app *app = app_find_any(m, id);
    return app != NULL ? mem_strdup(app->earlier_failures) : NULL;
}

static int read_earlier(struct marathon *m, const struct stored_record *record, struct error *)
{
    struct app *app = app_find_any(m, record->id);
    if (app != NULL && app->earlier_failures == NULL)
        app->earlier_failures = mem_strndup(record->bytes, record->size);
    return 0;
}

const struct stored_kind stored_earlier = {
    .prefix = "earlier",
    .id = STORED_BY_PATH,
    .write = write_earlier,
    .read = read_earlier,
};

static char *write_ended(const struct marathon *m, const char *id)
{
    const struct app *app = app_find_any(m, id);
    return app != NULL ? mem_strdup(app->ended_tasks) : NULL;
}

static int read_ended(struct marathon *m, const struct stored_record *record, struct error *)
{
    struct app *app = app_find_any(m, record->id);
    if (app != NULL && app->ended_tasks == NULL)
        app->ended_tasks = mem_strndup(record->bytes, record->size);
    return 0;
}

const struct stored_kind stored_ended_tasks = {
    .prefix = "ended-tasks",
    .id = STORED_BY_PATH,
    .write = write_ended,
    .read = read_ended,
};
