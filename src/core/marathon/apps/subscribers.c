// SPDX-License-Identifier: Apache-2.0
//
// /v2/eventSubscriptions: the URLs that events are POSTed to. The core stores them, and the shell
// sends the events.
//
// The stored value is a list of the URLs. After them comes {"url":…,"maker":…} for each URL that a
// user has subscribed.

#include <errno.h>
#include <string.h>

#include "marathon/apps/deployed.h"
#include "marathon/state/event.h"
#include "marathon/state/rest.h"

enum { SUBSCRIBERS_MAX = 50, URL_SIZE_MAX = 2048 };

const struct map *marathon_subscribers(const struct marathon *m)
{
    return &m->apps->subscribers;
}

static void put_urls(const struct marathon *m, struct json_writer *w)
{
    MAP_FOREACH (&m->apps->subscribers, entry)
        json_string(w, entry->key);
}

static void set_maker(struct marathon *m, const char *url, const char *maker)
{
    mem_free(map_put(&m->apps->subscribers, url, mem_strdup(maker)));
}

static char *write_subscribers(const struct marathon *m, const char *id)
{
    (void)id;
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    if (m->apps->subscribers.count == 0)
        return NULL;
    json_begin(&w, &text);
    json_array_open(&w);
    put_urls(m, &w);
    MAP_FOREACH (&m->apps->subscribers, entry) {
        const char *maker = entry->value;
        if (maker[0] == '\0')
            continue;
        json_object_open(&w);
        JSON_KEY_STRING(&w, "url", entry->key);
        JSON_KEY_STRING(&w, "maker", maker);
        json_object_close(&w);
    }
    json_array_close(&w);
    return buf_take(&text);
}

static int read_subscribers(struct marathon *m, const struct stored_record *record, struct error *)
{
    JSON_TREE_FOREACH (record->json, one) {
        if (one->type == JSON_TREE_TEXT)
            set_maker(m, one->text, "");
        else if (map_has(&m->apps->subscribers, json_tree_text(one, "url")))
            set_maker(m, json_tree_text(one, "url"), json_tree_text(one, "maker"));
    }
    return 0;
}

const struct stored_kind stored_subscribers = {
    .prefix = "subscribers",
    .id = STORED_ALONE,
    .write = write_subscribers,
    .read = read_subscribers,
};

int marathon_subscribe(struct marathon *m, const char *url, const char *maker, struct instant now,
                       struct error *err)
{
    const char *former = map_get(&m->apps->subscribers, url);
    m->now = now;
    if (maker == NULL)
        maker = "";
    if (former != NULL && (former[0] == '\0' || strcmp(former, maker) == 0))
        return 0;
    if (strlen(url) > URL_SIZE_MAX)
        return error_set(err, -EINVAL, "'callbackUrl' has more than %d characters", URL_SIZE_MAX);
    if (former == NULL && m->apps->subscribers.count >= SUBSCRIBERS_MAX)
        return error_set(err, -ENOSPC,
                         "Events are sent to %d URLs already, which is the most: end one first",
                         SUBSCRIBERS_MAX);
    set_maker(m, url, maker);
    marathon_keep(m, &stored_subscribers, "");
    return 0;
}

void marathon_unsubscribe(struct marathon *m, const char *url, struct instant now)
{
    m->now = now;
    AUTO_FREE char *maker = map_remove(&m->apps->subscribers, url);
    if (maker != NULL)
        marathon_keep(m, &stored_subscribers, "");
}

static void put_change(const struct rest_call *c, const char *url, struct json_writer *w)
{
    JSON_KEY_STRING(w, "clientIp", c->request->client);
    JSON_KEY_STRING(w, "callbackUrl", url);
}

// Publishes the event, and responds with the same content.
static void tell(struct rest_call *c, const char *type, const char *url)
{
    struct marathon *m = c->marathon;
    struct json_writer w;
    rest_open_object(c, &w);
    put_change(c, url, &w);
    JSON_KEY_STRING(&w, "eventType", type);
    DOC_KEY_TIME(&w, "timestamp", marathon_now_ms(m));
    json_object_close(&w);
    if (!m->effects.is_heard(m->ctx))
        return;
    struct event e;
    event_open(m, &e, type);
    put_change(c, url, &e.w);
    event_close(&e);
}

void rest_subscribers(struct rest_call *c)
{
    struct marathon *m = c->marathon;
    const char *url = rest_query(c, "callbackUrl");
    struct error err;
    struct json_writer w;
    bool is_post = rest_is(c, "POST");
    if (strcmp(c->id, "/") != 0) {
        rest_refuse_path(c);
    } else if (rest_is_get(c)) {
        rest_open_object(c, &w);
        JSON_KEY(&w, "callbackUrls");
        json_array_open(&w);
        put_urls(m, &w);
        json_array_close(&w);
        json_object_close(&w);
    } else if (!is_post && !rest_is(c, "DELETE")) {
        rest_refuse_method(c, "GET, POST, DELETE");
    } else if (url == NULL || url[0] == '\0') {
        marathon_answer_error(c->answer, 422, "The query has no 'callbackUrl', as in %s",
                              "/v2/eventSubscriptions?callbackUrl=http://host:port/path");
    } else if (is_post && marathon_subscribe(m, url, c->request->login, m->now, &err) < 0) {
        marathon_answer_error(c->answer, 422, "%s", err.text);
    } else {
        if (!is_post)
            marathon_unsubscribe(m, url, m->now);
        tell(c, is_post ? "subscribe_event" : "unsubscribe_event", url);
    }
}
