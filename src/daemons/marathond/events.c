// SPDX-License-Identifier: Apache-2.0
//
// GET /v2/events: server-sent events. A client that reads too slowly is disconnected, and has to
// fetch the state again.

#include <string.h>

#include "base/log.h"
#include "base/map.h"
#include "base/mem.h"
#include "marathon/ingress/ingress.h"
#include "marathond/internal.h"
#include "net/transport.h"

#define BEAT_NS (10 * NS_PER_S) // the interval of empty lines that keep a stream alive

enum { LISTENER_COUNT_MAX = 1000, QUEUE_SIZE_MAX = 4 * 1024 * 1024 };

struct event_listener {
    struct list link;
    struct marathon_server *server;
    struct http_stream *stream;
    struct map types; // the event types to send; empty: all
    bool is_bare;     // it gets only the types, because events hold definitions
    bool is_reader;   // --http_writers lacks its user
    bool is_stranger;
    char *principal; // NULL: none
    char peer[TRANSPORT_NAME_SIZE];
};

static void free_listener(struct event_listener *l)
{
    list_remove(&l->link);
    map_free(&l->types);
    mem_free(l->principal);
    mem_free(l);
}

// A rank goes before --http_writers, and may change while the stream is open.
static bool may_see_subscribers(const struct event_listener *l)
{
    enum rank rank = ranks_find(l->server, l->principal).rank;
    return rank == RANK_UNLISTED ? !l->is_reader : rank == RANK_ADMIN;
}

void events_publish(struct marathon_server *server, const char *type, const char *json, size_t size)
{
    AUTO_BUF struct buf frame = BUF_INIT, outline = BUF_INIT;
    buf_printf(&frame, "event: %s\r\ndata: ", type);
    size_t head_size = frame.size;
    buf_append(&frame, json, size);
    buf_puts(&frame, "\r\n\r\n");
    // A URL may have a secret in its path or query too, so nothing of it is shown.
    bool has_url = strcmp(type, "subscribe_event") == 0 || strcmp(type, "unsubscribe_event") == 0;
    bool is_for_balancers = strcmp(type, INGRESS_EVENT) == 0;
    LIST_FOREACH (&server->streams, struct event_listener, link, l) {
        if (is_for_balancers && !l->is_bare)
            continue;
        if (has_url && !may_see_subscribers(l))
            continue;
        if (l->types.count > 0 && !map_has(&l->types, type))
            continue;
        if (!l->is_bare && (l->is_stranger || ranks_is_limited(server, l->principal))) {
            if (outline.size == 0) {
                buf_append(&outline, frame.data, head_size);
                marathon_outline_event(json, size, &outline);
                buf_puts(&outline, "\r\n\r\n");
            }
            http_stream_send(l->stream, outline.data, outline.size);
            continue;
        }
        http_stream_send(l->stream, frame.data, l->is_bare ? head_size : frame.size);
        if (l->is_bare)
            http_stream_send(l->stream, "{}\r\n\r\n", 6);
    }
    if (!is_for_balancers)
        callbacks_publish(server, json, size);
}

// Tells all listeners that a stream was attached or detached, including the attached one.
static void tell(struct marathon_server *server, const char *type, const char *peer)
{
    AUTO_BUF struct buf json = BUF_INIT;
    struct json_writer w;
    doc_begin(&w, &json);
    JSON_KEY_STRING(&w, "remoteAddress", peer);
    JSON_KEY_STRING(&w, "eventType", type);
    DOC_KEY_TIME(&w, "timestamp", env_now(server->env).wall / NS_PER_MS);
    json_object_close(&w);
    events_publish(server, type, json.data, json.size);
}

static void on_close(void *ctx, struct http_stream *stream)
{
    struct event_listener *l = ctx;
    struct marathon_server *server = l->server;
    char peer[TRANSPORT_NAME_SIZE];
    memcpy(peer, l->peer, sizeof(peer));
    if (http_stream_overflowed(stream))
        log_warning("Closed the event stream of %s, which does not read it", peer);
    free_listener(l);
    tell(server, "event_stream_detached", peer);
}

static void on_beat(struct timer *timer, struct instant)
{
    struct marathon_server *server = CONTAINER_OF(timer, struct marathon_server, beat);
    LIST_FOREACH (&server->streams, struct event_listener, link, l)
        http_stream_send(l->stream, "\r\n", 2);
    if (!list_is_empty(&server->streams))
        env_timer_set(server->env, &server->beat, BEAT_NS);
}

static void subscribe(struct marathon_server *server, struct http_request *r, bool is_bare)
{
    const char *accept = http_get_header(r, "Accept");
    const char *query = strchr(http_raw_target(r), '?');
    char address[HOST_SIZE + 8];
    size_t count = 0, at = 0;
    if (!api_is_get(r) || accept == NULL || strstr(accept, "text/event-stream") == NULL) {
        http_respond_error(server, r, 405,
                           "Method Not Allowed: events are for GET with the header 'Accept: "
                           "text/event-stream'");
        return;
    }
    if (!server->leads) {
        if (!server_leader(server, address, sizeof(address))) {
            http_respond_error(server, r, 502, "No service leads");
            return;
        }
        struct http_header header = {"Location", arena_printf(http_arena(r), "%s://%s%s",
                                                              server_scheme_for(server, r), address,
                                                              http_raw_target(r))};
        // After a 302, a client would connect to that leader again, also when it is dead.
        http_respond(r, 307, NULL, NULL, 0, &header, 1);
        return;
    }
    LIST_FOREACH (&server->streams, struct event_listener, link, one)
        count += one->stream != NULL;
    if (count >= LISTENER_COUNT_MAX) {
        http_respond_error(server, r, 503, "Too many listen to events already");
        return;
    }
    struct event_listener *l = mem_zalloc(sizeof(*l));
    l->server = server;
    l->is_bare = is_bare;
    l->is_stranger = api_principal(r)->is_stranger;
    l->is_reader = l->is_stranger || !users_may_write(server, r);
    l->principal = mem_strdup(api_principal(r)->name);
    list_init(&l->link);
    http_peer(r, l->peer);
    for (const char *type;
         query != NULL &&
         (type = marathon_query_next(http_arena(r), query + 1, "event_type", &at)) != NULL;)
        map_put(&l->types, type, l);
    static const struct http_header headers[] = {{"Cache-Control", "no-cache"}};
    l->stream = http_respond_stream(r, "text/event-stream;charset=utf-8", headers, 1, on_close, l);
    http_stream_set_queue_max(l->stream, QUEUE_SIZE_MAX);
    list_append(&server->streams, &l->link);
    server->beat.run = on_beat;
    if (!timer_is_set(&server->beat))
        env_timer_set(server->env, &server->beat, BEAT_NS);
    tell(server, "event_stream_attached", l->peer);
}

void events_subscribe(void *ctx, struct http_request *r)
{
    subscribe(ctx, r, false);
}

void events_subscribe_bare(struct marathon_server *server, struct http_request *r)
{
    subscribe(server, r, true);
}

void events_free(struct marathon_server *server)
{
    env_timer_cancel(server->env, &server->beat);
    LIST_FOREACH (&server->streams, struct event_listener, link, l) {
        http_stream_close(l->stream);
        free_listener(l);
    }
}
