// SPDX-License-Identifier: Apache-2.0

#include "marathon/apps/rest_rollout.h"

#include "base/check.h"
#include "base/words.h"
#include "marathon/definition/rollout.h"
#include "marathon/definition/times.h"
#include "marathon/state/asker.h"

// Failures come in a row, so the last version that was parsed is remembered.
struct history {
    const struct app *app;
    const struct kept_version *parsed;
    int64_t configured_at; // of that one
};

// Returns whether the app had another definition at that time.
static bool was_other(struct history *h, const char *time)
{
    int64_t ms;
    if (marathon_parse_time(time, &ms) < 0 || ms >= h->app->current.time)
        return false;
    const struct kept_version *kept = app_version_at(h->app, ms);
    if (kept == NULL)
        return ms < h->app->current.configured_at;
    if (kept != h->parsed) {
        AUTO_ARENA struct arena *arena = arena_new(0, 0);
        const struct json_tree *stored = app_read_version(h->app, kept->time, arena);
        h->parsed = kept;
        h->configured_at = stored != NULL ? json_tree_integer(stored, "configured") : 0;
    }
    return h->configured_at != h->app->current.configured_at;
}

static void put_failure(struct history *h, const struct json_tree *failure, struct json_writer *w)
{
    bool is_pod = json_tree_has(failure, "containers");
    if (!was_other(h, json_tree_text(failure, is_pod ? "startedAt" : "version")))
        return;
    if (!is_pod)
        json_string(w, json_tree_text(failure, "taskId"));
    JSON_TREE_FOREACH (json_tree_get(failure, "containers"), one)
        json_string(w, json_tree_text(one, "containerId"));
}

static void put_failures(struct arena *arena, const struct app *app, struct json_writer *w)
{
    const char *const texts[] = {app->failure, app->earlier_failures};
    struct history h = {.app = app};
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        const struct json_tree *json = texts[i] != NULL ? doc_parse(arena, texts[i]) : NULL;
        if (json != NULL && json->type == JSON_TREE_ARRAY)
            JSON_TREE_FOREACH (json, one)
                put_failure(&h, one, w);
        else if (json != NULL)
            put_failure(&h, json, w);
    }
}

static void put_instances(const struct app *app, struct json_writer *w)
{
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i) {
        AUTO_BUF struct buf id = BUF_INIT;
        if (!instance_is_outdated(i))
            continue;
        if (app->current.spec.is_pod)
            buf_puts(&id, i->id);
        else
            instance_put_task_id(i, &id);
        json_string(w, id.data);
    }
}

static bool is_asked_for(const struct rest_call *c)
{
    size_t at = 0;
    for (const char *one; (one = rest_query_next(c, "embed", &at)) != NULL;)
        if (words_have("app.rollout pod.rollout", one))
            return true;
    return false;
}

void rest_add_rollout(struct rest_call *c, const struct app *app)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct buf *body = &c->answer->body;
    struct json_writer w;
    if (!is_asked_for(c) || !asker_reads(c, app_user(app)))
        return;
    int64_t ready_ms =
        rollout_trial_ms(app->current.definition, c->marathon->options.trial_ns / NS_PER_MS);
    doc_begin(&w, &text);
    JSON_KEY_DOUBLE(&w, "minReadySeconds", (double)ready_ms / 1000);
    DOC_OPEN_ARRAY(&w, "outdated");
    put_instances(app, &w);
    put_failures(c->arena, app, &w);
    json_array_close(&w);
    json_object_close(&w);
    CHECK(body->size > 0 && body->data[body->size - 1] == '}');
    body->size--;
    buf_printf(body, ",\"rollout\":%s}", text.data);
}
