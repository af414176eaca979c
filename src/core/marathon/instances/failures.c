// SPDX-License-Identifier: Apache-2.0
//
// An app's last failure, and those before it. The earlier ones are kept as the text of a JSON
// array, the newest first and one in each line.

#include <string.h>

#include "marathon/instances/fleet.h"
#include "marathon/instances/instances.h"

enum { EARLIER_COUNT_MAX = 9, EARLIER_SIZE_MAX = 16 * 1024 };

// Adds the last failure to the earlier ones.
static void keep_earlier(struct app *app)
{
    if (app->failure == NULL || strlen(app->failure) > EARLIER_SIZE_MAX)
        return;
    AUTO_BUF struct buf text = BUF_INIT;
    buf_printf(&text, "[%s", app->failure);
    // Each line has a bracket or a comma before its object.
    const char *at = app->earlier_failures;
    for (int count = 1; at != NULL && *at != ']' && count < EARLIER_COUNT_MAX; count++) {
        size_t size = strcspn(at, "\n");
        if (at[size] == '\0' || size < 2 || text.size + size > EARLIER_SIZE_MAX)
            break;
        buf_printf(&text, "\n,%.*s", (int)size - 1, at + 1);
        at += size + 1;
    }
    buf_puts(&text, "\n]");
    mem_free(app->earlier_failures);
    app->earlier_failures = buf_take(&text);
    marathon_keep(app->marathon, &stored_earlier, app->id);
}

void app_note_failure(struct app *app, const struct task_failure *failure)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    doc_begin(&w, &text);
    JSON_KEY_STRING(&w, "appId", app->id);
    JSON_KEY_STRING(&w, "host", failure->host);
    if (failure->node_name != NULL && strcmp(failure->node_name, failure->host) != 0)
        JSON_KEY_STRING(&w, "nodeName", failure->node_name);
    JSON_KEY_STRING(&w, "message", failure->message);
    JSON_KEY_STRING(&w, "state", failure->state);
    JSON_KEY_STRING(&w, "taskId", failure->task_id);
    DOC_KEY_TIME(&w, "timestamp", marathon_now_ms(app->marathon));
    DOC_KEY_TIME(&w, "version", failure->version);
    JSON_KEY_STRING(&w, "slaveId", failure->agent_id);
    json_object_close(&w);
    keep_earlier(app);
    mem_free(app->failure);
    app->failure = buf_take(&text);
    marathon_keep(app->marathon, &stored_failure, app->id);
}

void failures_free(struct app *app)
{
    if (app->failure != NULL)
        marathon_keep(app->marathon, &stored_failure, app->id);
    if (app->earlier_failures != NULL)
        marathon_keep(app->marathon, &stored_earlier, app->id);
    mem_free(app->failure);
    mem_free(app->earlier_failures);
}

// ---- storage ----

static char *write_failure(const struct marathon *m, const char *id)
{
    const struct app *app = app_find_any(m, id);
    return app != NULL ? mem_strdup(app->failure) : NULL;
}

static int read_failure(struct marathon *m, const struct stored_record *record, struct error *err)
{
    (void)err;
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

static int read_earlier(struct marathon *m, const struct stored_record *record, struct error *err)
{
    (void)err;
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
