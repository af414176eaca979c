// SPDX-License-Identifier: Apache-2.0
//
// SUBSCRIBE of the operator API: first the state, then an event for each change. An event is
// encoded once per content type. The state is made and sent in pieces (answers.h), and later events
// queue behind it. A watcher is closed when more than --max_event_stream_size bytes wait for it.
// When there are too many watchers, the oldest is closed.
//
//   WAITING --its state's moment has come--> QUEUEING --the state was sent--> LIVE

#include <stdio.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "masterd/v1.h"
#include "masterd/views/answers.h"
#include "masterd/views/sight.h"
#include "masterd/views/v0.h"
#include "wire/recordio.h"
#include "wire/wire.h"

#define HEARTBEAT_NS ((int64_t)(MASTER_V1_HEARTBEAT_S * (double)NS_PER_S))

enum watcher_stage {
    WATCHER_WAITING,  // changes will be part of its state
    WATCHER_QUEUEING, // events queue behind its state
    WATCHER_LIVE,
};

typedef Mesos__V1__Master__Event event_t;

struct watcher {
    struct list link; // server->watchers
    struct master_server *server;
    struct http_stream *http;
    const struct principal *who;
    enum content_type type;
    struct timer heartbeat;
    enum watcher_stage stage;
    struct answer_reader reader; // of its first event
    struct buf queue;            // records, while QUEUEING
    bool is_closing;             // the queue has overflowed
    struct env_hook hook;        // closes it then
};

static void watcher_free(struct watcher *w)
{
    struct master_server *server = w->server;
    env_timer_cancel(server->env, &w->heartbeat);
    env_hook_cancel(&w->hook);
    master_answers_leave(&w->reader);
    buf_free(&w->queue);
    list_remove(&w->link);
    server->watcher_count--;
    if (server->core != NULL)
        master_notify_tasks(server->core, server->watcher_count > 0);
    mem_free(w);
}

static void watcher_close(struct watcher *w)
{
    http_stream_close(w->http);
    watcher_free(w);
}

static void log_slow(struct watcher *w)
{
    w->server->slow_streams_closed++;
    log_error("Closing an operator's event stream: it is not read, and more than "
              "--max_event_stream_size=%zuB wait for it",
              w->server->event_stream_size_max);
}

static void on_stream_closed(void *ctx, struct http_stream *http)
{
    struct watcher *w = ctx;
    if (http_stream_overflowed(http))
        log_slow(w);
    watcher_free(w);
}

static void on_queue_overflowed(struct env_hook *hook, struct instant)
{
    struct watcher *w = CONTAINER_OF(hook, struct watcher, hook);
    log_slow(w);
    watcher_close(w);
}

static void send_record(struct watcher *w, const struct buf *record)
{
    if (w->stage == WATCHER_LIVE) {
        http_stream_send(w->http, record->data, record->size);
    } else if (w->stage == WATCHER_QUEUEING && !w->is_closing) {
        if (w->queue.size > w->server->event_stream_size_max) {
            w->is_closing = true;
            env_at_turn_end(w->server->env, &w->hook);
            return;
        }
        buf_append(&w->queue, record->data, record->size);
    }
}

static void put_record(struct buf *out, enum content_type type, const event_t *event)
{
    AUTO_BUF struct buf body = BUF_INIT;
    content_encode(type, &event->base, &body);
    recordio_put(out, body.data, body.size);
}

void master_v1_free_watchers(struct master_server *server)
{
    LIST_FOREACH (&server->watchers, struct watcher, link, w)
        watcher_close(w);
}

#define EVENT(NAME) MESOS__V1__MASTER__EVENT__TYPE__##NAME

static void beat(struct timer *timer, struct instant)
{
    struct watcher *w = CONTAINER_OF(timer, struct watcher, heartbeat);
    if (w->who->is_gone) {
        watcher_close(w);
        return;
    }
    event_t event = MESOS__V1__MASTER__EVENT__INIT;
    event.has_type = true;
    event.type = EVENT(HEARTBEAT);
    env_timer_set(w->server->env, &w->heartbeat, HEARTBEAT_NS);
    AUTO_BUF struct buf record = BUF_INIT;
    put_record(&record, w->type, &event);
    send_record(w, &record);
}

// ---- subscribing ----

static void state_begins(struct answer_reader *reader)
{
    struct watcher *w = CONTAINER_OF(reader, struct watcher, reader);
    w->stage = WATCHER_QUEUEING;
    beat(&w->heartbeat, env_now(w->server->env));
}

static void on_state_sent(void *ctx)
{
    struct watcher *w = ctx;
    w->stage = WATCHER_LIVE;
    if (w->queue.size > 0)
        http_stream_send(w->http, w->queue.data, w->queue.size);
    buf_free(&w->queue);
}

static void state_is_ready(struct answer_reader *reader, struct http_blob *blob)
{
    struct watcher *w = CONTAINER_OF(reader, struct watcher, reader);
    if (blob == NULL)
        return; // the master ends
    char size[32];
    int n = snprintf(size, sizeof(size), "%zu\n", http_blob_size(blob));
    http_stream_send_blob(w->http, size, (size_t)n, blob, on_state_sent, w);
}

// The oldest watcher that `who` may displace, or NULL. Members, viewers and strangers displace only
// their own.
static struct watcher *find_oldest(struct master_server *server, const struct principal *who)
{
    enum rank rank = acls_find_standing(who->acls, who->name).rank;
    bool is_limited = rank_is_member_or_viewer(rank);
    LIST_FOREACH (&server->watchers, struct watcher, link, w)
        if (who->is_stranger ? w->who == who
                             : !is_limited || text_is_equal(w->who->name, who->name))
            return w;
    return NULL;
}

static void call_subscribe(struct api_v1_request *q)
{
    struct master_server *server = q->ctx;
    if (server->watcher_count >= server->watcher_count_max) {
        struct watcher *oldest = find_oldest(server, api_principal(q->http));
        if (oldest == NULL) {
            http_respond_text(q->http, 503, "The master has too many subscribers; try again later");
            return;
        }
        log_info("Reached the maximum number of operator event stream subscribers (%zu) so the "
                 "oldest connection will be closed",
                 server->watcher_count_max);
        watcher_close(oldest);
    }
    struct watcher *w = mem_zalloc(sizeof(*w));
    w->server = server;
    w->type = q->type;
    w->who = api_principal(q->http);
    w->heartbeat.run = beat;
    w->reader.begins = state_begins;
    w->reader.ready = state_is_ready;
    list_init(&w->reader.link);
    w->hook.run = on_queue_overflowed;
    list_init(&w->hook.link);
    list_append(&server->watchers, &w->link);
    server->watcher_count++;
    master_notify_tasks(server->core, true);
    w->http = api_respond_stream(q->http, q->type, q->recordio, NULL, 0, on_stream_closed, w);
    master_v1_ask_subscribed(q, &w->reader);
}

// ---- changes ----

// Sets the event's type, and creates the member that belongs to it.
#define BODY(NAME, member, Type)                                                                   \
    (event->type = EVENT(NAME), event->member = WIRE_NEW(arena, Mesos__V1__Master__Event__##Type,  \
                                                         mesos__v1__master__event__##member))

static event_t *make_notice_event(const struct principal *who, struct arena *arena,
                                  const struct master_notice *notice)
{
    event_t *event = WIRE_NEW(arena, event_t, mesos__v1__master__event);
    const struct framework *f = notice->framework;
    event->has_type = true;
    switch (notice->kind) {
    case NOTICE_TASK_ADDED:
        BODY(TASK_ADDED, task_added, TaskAdded)->task = master_task_seen(who, arena, notice->task);
        break;
    case NOTICE_TASK_UPDATED:
        BODY(TASK_UPDATED, task_updated, TaskUpdated)->framework_id = f->info->id;
        event->task_updated->status = (Mesos__V1__TaskStatus *)(uintptr_t)notice->status;
        if (!master_sees_secrets(who, notice->task))
            event->task_updated->status = api_status_without_secrets(notice->status, arena);
        event->task_updated->state = notice->task->state;
        break;
    case NOTICE_AGENT_ADDED:
        BODY(AGENT_ADDED, agent_added, AgentAdded)->agent = master_v1_agent(arena, notice->agent);
        break;
    case NOTICE_AGENT_REMOVED:
        BODY(AGENT_REMOVED, agent_removed, AgentRemoved)->agent_id = notice->agent->info->id;
        break;
    case NOTICE_FRAMEWORK_ADDED:
        BODY(FRAMEWORK_ADDED, framework_added, FrameworkAdded)->framework =
            master_v1_framework(who, arena, f);
        break;
    case NOTICE_FRAMEWORK_UPDATED:
        BODY(FRAMEWORK_UPDATED, framework_updated, FrameworkUpdated)->framework =
            master_v1_framework(who, arena, f);
        break;
    case NOTICE_FRAMEWORK_REMOVED:
        BODY(FRAMEWORK_REMOVED, framework_removed, FrameworkRemoved)->framework_info =
            api_framework_seen(who, f->info, arena);
        break;
    }
    return event;
}

static bool sees_notice(const struct principal *who, const struct master_notice *notice)
{
    switch (notice->kind) {
    case NOTICE_TASK_ADDED:
    case NOTICE_TASK_UPDATED:
        return master_sees(who, RECORD_TASK, notice->task);
    case NOTICE_AGENT_ADDED:
    case NOTICE_AGENT_REMOVED:
        return true;
    default:
        return master_sees(who, RECORD_FRAMEWORK, notice->framework);
    }
}

// For a watcher from which the ACLs hide something.
static void send_seen(struct watcher *w, struct arena *arena, const struct master_notice *notice)
{
    if (!sees_notice(w->who, notice))
        return;
    struct agent_sight sight = {0};
    struct master_notice seen = *notice;
    if (notice->kind == NOTICE_AGENT_ADDED)
        seen.agent = master_agent_sight(&sight, w->who, notice->agent);
    AUTO_BUF struct buf record = BUF_INIT;
    put_record(&record, w->type, make_notice_event(w->who, arena, &seen));
    send_record(w, &record);
    master_agent_sight_end(&sight);
}

void master_v1_notice(void *ctx, const struct master_notice *notice)
{
    struct master_server *server = ctx;
    if (list_is_empty(&server->watchers))
        return;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    static const struct principal sees_all = {0};
    const event_t *event = make_notice_event(&sees_all, arena, notice);
    struct buf records[2] = {BUF_INIT, BUF_INIT}; // by content type
    LIST_FOREACH (&server->watchers, struct watcher, link, w) {
        if (w->who->is_gone)
            continue; // its heartbeat ends it
        if (w->who->acls != NULL) {
            send_seen(w, arena, notice);
            continue;
        }
        struct buf *record = &records[w->type == CONTENT_PROTOBUF];
        if (record->size == 0)
            put_record(record, w->type, event);
        send_record(w, record);
    }
    buf_free(&records[0]);
    buf_free(&records[1]);
}

const struct api_v1_row master_events_calls[] = {
    {"SUBSCRIBE", ACTION_LOOK, call_subscribe, NULL, API_V1_STREAM},
    {0},
};
