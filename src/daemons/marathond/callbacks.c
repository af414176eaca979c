// SPDX-License-Identifier: Apache-2.0
//
// POSTs events to the subscribed URLs, in order and one at a time for each URL. An event that gets
// no response is retried with a growing back-off; a refused one is not. A subscriber that fails for
// too long is dropped. Each subscriber's queue is bounded, and drops its oldest events. A
// subscriber gets nothing while the login of its maker is gone or disabled.

#include <string.h>

#include "auth/credentials.h"
#include "base/log.h"
#include "base/mem.h"
#include "marathond/asker.h"
#include "marathond/internal.h"

#define PAUSE_MIN_NS NS_PER_S
#define PAUSE_MAX_NS (60 * NS_PER_S)

enum {
    EVENTS_MAX = 1024, // in one subscriber's queue
    EVENTS_SIZE_MAX = 1024 * 1024,
    FAILURES_MIN = 3, // before a subscriber is dropped, however old its first failure is
    UNDER_WAY_MAX = 64,
};

struct waiting_event {
    struct list link;
    struct buf json;
};

struct subscriber {
    struct marathon_server *server;
    char *url;
    char *shown;        // the URL without its password, for the log
    struct list events; // struct waiting_event
    size_t count, size; // of `events`
    bool is_full;       // the overflow has been logged
    bool is_barred;     // its maker has no login, which has been logged
    uint64_t lost;      // events dropped since the last success
    const struct question *sent;
    uint64_t failures;     // since the last success
    int64_t failing_since; // monotonic
    struct timer pause;
};

static void free_event(struct subscriber *s, struct waiting_event *e)
{
    list_remove(&e->link);
    s->count--;
    s->size -= e->json.size;
    buf_free(&e->json);
    mem_free(e);
}

static void free_subscriber(struct subscriber *s)
{
    map_remove(&s->server->subscribers, s->url);
    env_timer_cancel(s->server->env, &s->pause);
    LIST_FOREACH (&s->events, struct waiting_event, link, e)
        free_event(s, e);
    mem_free(s->url);
    mem_free(s->shown);
    mem_free(s);
}

static void add_event(struct subscriber *s, struct buf json, bool is_first)
{
    struct waiting_event *e = mem_zalloc(sizeof(*e));
    e->json = json;
    if (is_first)
        list_prepend(&s->events, &e->link);
    else
        list_append(&s->events, &e->link);
    s->count++;
    s->size += json.size;
    while (s->count > 1 && (s->count > EVENTS_MAX || s->size > EVENTS_SIZE_MAX)) {
        if (!s->is_full)
            log_warning("Too many events wait for %s: the oldest are left out", s->shown);
        s->is_full = true;
        s->lost++;
        free_event(s, LIST_ENTRY(s->events.next, struct waiting_event, link));
    }
}

static void on_answer(void *ctx, struct question *q);

// `maker` is "" for a subscription without one. Without logins, everybody may read the events.
static bool has_login(const struct marathon_server *server, const char *maker)
{
    bool is_hashed;
    if (maker[0] == '\0' || !api_router_is_closed(server->router, API_REALM_READONLY))
        return true;
    if (ranks_find(server, maker).rank != RANK_UNLISTED)
        return !ranks_is_limited(server, maker);
    const char *secret = api_router_secret(server->router, maker, &is_hashed);
    return secret != NULL && !(is_hashed && credential_is_disabled(secret));
}

// Drops the waiting events if the maker has no login. Failures from before do not count later.
static void check_maker(struct subscriber *s, const char *maker)
{
    bool was_barred = s->is_barred;
    s->is_barred = !has_login(s->server, maker);
    if (was_barred && !s->is_barred)
        log_info("Events are sent to %s again: its maker has a login", s->shown);
    if (!s->is_barred)
        return;
    if (!was_barred)
        log_warning("No events are sent to %s while the login of its maker '%s' is gone or "
                    "disabled. Another user can subscribe it again, or delete it",
                    s->shown, maker);
    LIST_FOREACH (&s->events, struct waiting_event, link, e)
        free_event(s, e);
    s->failures = 0;
}

// May free the subscriber.
static void send_next(struct subscriber *s)
{
    struct marathon_server *server = s->server;
    const char *maker = map_get(marathon_subscribers(server->core), s->url);
    if (maker == NULL) {
        free_subscriber(s); // it has unsubscribed
        return;
    }
    check_maker(s, maker);
    if (s->sent != NULL || list_is_empty(&s->events) || timer_is_set(&s->pause))
        return;
    if (server->caller == NULL)
        server->caller = asker_new(server->env, UNDER_WAY_MAX, on_answer, server);
    struct waiting_event *e = LIST_ENTRY(s->events.next, struct waiting_event, link);
    struct question *q = mem_zalloc(sizeof(*q));
    q->id = mem_strdup(s->url);
    q->url = mem_strdup(s->url);
    q->timeout_ns = server->flags->http_event_request_timeout * NS_PER_MS;
    s->size -= e->json.size;
    q->body = e->json;
    e->json = BUF_INIT;
    free_event(s, e);
    s->sent = q;
    asker_ask(server->caller, q);
}

static void on_pause_over(struct timer *timer, struct instant)
{
    send_next(CONTAINER_OF(timer, struct subscriber, pause));
}

static void take_failure(struct subscriber *s, struct question *q)
{
    struct marathon_server *server = s->server;
    struct instant now = env_now(server->env);
    AUTO_FREE char *why = q->status != 0 ? mem_printf("it answers with %d", q->status)
                                         : mem_strndup(q->answer.data, q->answer.size);
    if (s->failures++ == 0) {
        s->failing_since = now.mono;
        log_warning("Events cannot be sent to %s, which is tried again: %s", s->shown, why);
    }
    if (s->failures >= FAILURES_MIN &&
        now.mono - s->failing_since >= server->flags->http_event_patience * NS_PER_MS) {
        log_warning("Events are not sent to %s any more, which has taken none for %lld s: %s",
                    s->shown, (long long)((now.mono - s->failing_since) / NS_PER_S), why);
        marathon_unsubscribe(server->core, s->url, now);
        server_touch(server);
        free_subscriber(s);
        return;
    }
    if (q->status == 0) {
        add_event(s, q->body, true);
        q->body = BUF_INIT;
    } else {
        s->lost++;
    }
    int64_t pause = PAUSE_MIN_NS;
    for (uint64_t i = 1; i < s->failures && pause < PAUSE_MAX_NS; i++)
        pause *= 2;
    env_timer_set(server->env, &s->pause, pause < PAUSE_MAX_NS ? pause : PAUSE_MAX_NS);
}

static void on_answer(void *ctx, struct question *q)
{
    struct marathon_server *server = ctx;
    struct subscriber *s = map_get(&server->subscribers, q->id);
    if (s == NULL || s->sent != q)
        return; // the response belongs to an earlier subscription
    s->sent = NULL;
    if (q->status < 200 || q->status > 299) {
        take_failure(s, q);
        return;
    }
    if (s->failures > 0 || s->lost > 0)
        log_info("Events are sent to %s again; it missed %llu", s->shown,
                 (unsigned long long)s->lost);
    s->failures = s->lost = 0;
    s->is_full = false;
    send_next(s);
}

static struct subscriber *find_or_add(struct marathon_server *server, const char *url)
{
    struct subscriber *s = map_get(&server->subscribers, url);
    if (s != NULL)
        return s;
    s = mem_zalloc(sizeof(*s));
    s->server = server;
    s->url = mem_strdup(url);
    s->shown = mem_strdup(url);
    flags_hide_password(s->shown);
    s->pause.run = on_pause_over;
    list_init(&s->events);
    map_put(&server->subscribers, url, s);
    return s;
}

void callbacks_publish(struct marathon_server *server, const char *json, size_t size)
{
    const struct map *wanted = marathon_subscribers(server->core);
    if (server->failed)
        return;
    MAP_FOREACH (&server->subscribers, old)
        if (!map_has(wanted, old->key))
            free_subscriber(old->value);
    MAP_FOREACH (wanted, entry) {
        struct subscriber *s = find_or_add(server, entry->key);
        struct buf copy = BUF_INIT;
        buf_append(&copy, json, size);
        add_event(s, copy, false);
        send_next(s);
    }
}

void callbacks_serve(void *ctx, struct http_request *r)
{
    struct marathon_server *server = ctx;
    const char *query = strchr(http_raw_target(r), '?');
    const char *url = NULL;
    struct error err;
    size_t at = 0;
    if (query != NULL && strcmp(http_method(r), "POST") == 0)
        url = marathon_query_next(http_arena(r), query + 1, "callbackUrl", &at);
    if (url != NULL && url[0] != '\0' && asker_check_url(url, &err) < 0)
        http_respond_error(server, r, 422, err.text);
    else
        http_serve(server, r);
}

void callbacks_add_endpoints(struct marathon_server *server)
{
    const char *given = server->flags->http_endpoints;
    AUTO_FREE char *list = mem_strdup(given != NULL ? given : "");
    struct error err;
    for (char *rest = NULL, *url = strtok_r(list, LIST_SEPARATORS, &rest); url != NULL;
         url = strtok_r(NULL, LIST_SEPARATORS, &rest))
        if (marathon_subscribe(server->core, url, NULL, env_now(server->env), &err) < 0)
            log_warning("--http_endpoints: %s", err.text);
}

void callbacks_free(struct marathon_server *server)
{
    MAP_FOREACH (&server->subscribers, entry)
        free_subscriber(entry->value);
    map_free(&server->subscribers);
    server->caller = asker_free(server->caller);
}
