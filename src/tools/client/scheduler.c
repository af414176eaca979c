// SPDX-License-Identifier: Apache-2.0
//
// The scheduler client's state machine; scheduler.h has the diagram. Streams and posters are freed
// only from a timer or from on_end, never from their other callbacks.

#include "client/scheduler.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/base64.h"
#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "client/backoff.h"
#include "client/poster.h"
#include "client/reporter.h"
#include "client/stream.h"
#include "membership/membership_client.h"
#include "model/sentences.h"
#include "net/address.h"
#include "net/http_client.h"
#include "net/launch_ports.h"
#include "net/tls.h"
#include "replica/follow/leader_watch.h"
#include "replica/follow/master_list.h"
#include "replica/zookeeper/election.h"

#define SCHEDULER_TARGET "/api/v1/scheduler"
#define SCHEDULER_BACKOFF_MIN_NS (100 * NS_PER_MS)
#define SCHEDULER_BACKOFF_MAX_NS (5 * NS_PER_S)
#define SCHEDULER_ZK_SESSION_NS (10 * NS_PER_S)

enum {
    SCHEDULER_MAGIC = 0x53636864,
    SCHEDULER_REDIRECTS_MAX = 5, // in a row, before the back-off
    SCHEDULER_HEARTBEATS_MISSED_MAX = 5,
    SCHEDULER_STALE_PASSES_MAX = 15, // with the back-off, that takes most of a minute
};

struct scheduler {
    uint32_t magic;
    enum scheduler_state state;
    struct env *env;
    struct scheduler_callbacks callbacks;
    void *ctx;
    enum content_type content;
    struct arena *arena; // of subscribe
    Mesos__V1__Scheduler__Call__Subscribe *subscribe;
    char *authorization; // header value, or NULL
    char cluster[CLUSTER_ID_SIZE];
    struct cluster_claim claim; // of the master that has last accepted it
    struct leader_watch *watch;
    struct address address; // the current master, after redirects
    unsigned redirects;     // in a row
    unsigned stale_passes_left;
    struct backoff backoff;
    struct event_stream *stream;  // SUBSCRIBING, SUBSCRIBED
    struct poster *poster;        // SUBSCRIBED
    char *stream_id;              // SUBSCRIBED
    char *launch_ports;           // SUBSCRIBED; may be NULL
    struct reporter *reporter;    // after scheduler_report_troubles()
    bool is_named;                // the SUBSCRIBED event has come on this stream
    struct timer retry_timer;     // WAITING: until the next try; also breaks a stream
    struct timer heartbeat_timer; // SUBSCRIBED: until the silence is too long
    int64_t silence_max_ns;       // 0 until the master sends its heartbeat interval
    struct http_client *probe;    // WAITING, with on_ready: checks for a master
    bool has_answered;            // the probe got a response
    unsigned pending;
    struct error broken; // if set, the retry timer closes the connection
};

static void scheduler_send_subscribe(struct scheduler *s);

static void scheduler_drop_connection(struct scheduler *s)
{
    s->stream = event_stream_free(s->stream);
    s->poster = poster_free(s->poster);
    mem_free(TAKE_PTR(s->stream_id));
    mem_free(TAKE_PTR(s->launch_ports));
    s->is_named = false;
    if (s->reporter != NULL)
        reporter_disconnect(s->reporter);
    s->probe = http_client_free(s->probe);
    s->has_answered = false;
    s->pending = 0;
    env_timer_cancel(s->env, &s->heartbeat_timer);
}

// Of the stream's and poster's callbacks, only on_end may call this.
static void scheduler_disconnect(struct scheduler *s, const struct error *why)
{
    struct error copy = *why;
    scheduler_drop_connection(s);
    s->state = SCHEDULER_WAITING;
    if (leader_watch_address(s->watch) != NULL)
        s->address = *leader_watch_address(s->watch);
    s->redirects = 0;
    s->broken = (struct error){0};
    env_timer_set(s->env, &s->retry_timer, backoff_next(&s->backoff));
    s->callbacks.on_disconnected(s->ctx, &copy);
}

static void scheduler_close(struct scheduler *s, const struct error *why)
{
    struct error copy = *why;
    if (s->callbacks.on_ready != NULL) {
        s->callbacks.on_refused(s->ctx, &copy);
        scheduler_disconnect(s, &copy);
        return;
    }
    scheduler_drop_connection(s);
    env_timer_cancel(s->env, &s->retry_timer);
    s->state = SCHEDULER_CLOSED;
    s->callbacks.on_refused(s->ctx, &copy);
}

// Closes the connection from a timer, which makes it safe to call from a callback.
static void scheduler_break(struct scheduler *s, int code, const char *text)
{
    bool has_begun = s->state == SCHEDULER_SUBSCRIBED || s->state == SCHEDULER_READY;
    if (!has_begun || s->broken.code != 0)
        return;
    error_set(&s->broken, code, "%s", text);
    env_timer_set(s->env, &s->retry_timer, 0);
}

// ---- a framework that subscribes by itself ----

static void scheduler_on_probed(void *ctx, struct http_call *, const struct error *err)
{
    struct scheduler *s = CHECK_CAST(scheduler, SCHEDULER_MAGIC, ctx);
    if (err != NULL)
        log_warning("No master at %s:%u: %s", s->address.host, s->address.port, err->text);
    s->has_answered = err == NULL;
    env_timer_set(s->env, &s->retry_timer, err == NULL ? 0 : backoff_next(&s->backoff));
}

// Starts an attempt to subscribe. With on_ready, it probes the master first, then tells the
// framework.
static void scheduler_begin(struct scheduler *s)
{
    static const struct http_call_callbacks callbacks = {.on_end = scheduler_on_probed};
    static const struct http_call_options options = {.method = "GET", .target = "/health"};
    s->probe = http_client_free(s->probe);
    if (s->callbacks.on_ready == NULL) {
        scheduler_send_subscribe(s);
    } else if (s->has_answered) {
        s->has_answered = false;
        s->state = SCHEDULER_READY;
        s->callbacks.on_ready(s->ctx);
    } else {
        s->probe = http_client_new(s->env, s->address.host, s->address.port);
        http_client_send(s->probe, &options, &callbacks, s);
    }
}

static void scheduler_run_retry(struct timer *timer, struct instant)
{
    struct scheduler *s = CONTAINER_OF(timer, struct scheduler, retry_timer);
    if (s->broken.code == -ECONNREFUSED)
        scheduler_close(s, &s->broken);
    else if (s->broken.code != 0)
        scheduler_disconnect(s, &s->broken);
    else if (s->state == SCHEDULER_WAITING && leader_watch_address(s->watch) != NULL)
        scheduler_begin(s);
}

static void scheduler_run_heartbeat(struct timer *timer, struct instant)
{
    struct scheduler *s = CONTAINER_OF(timer, struct scheduler, heartbeat_timer);
    scheduler_break(s, -ETIMEDOUT, "The master went silent: no heartbeat came");
}

static void scheduler_on_open(void *ctx, const struct http_call *call)
{
    struct scheduler *s = CHECK_CAST(scheduler, SCHEDULER_MAGIC, ctx);
    struct poster_order order = {
        .address = &s->address,
        .target = SCHEDULER_TARGET,
        .authorization = s->authorization,
        .stream_id = http_call_header(call, "Mesos-Stream-Id"),
        .content = s->content,
    };
    s->poster = poster_new(s->env, &order);
    s->stream_id = mem_strdup(order.stream_id);
    s->launch_ports = mem_strdup(http_call_header(call, LAUNCH_PORTS_HEADER));
    s->state = SCHEDULER_SUBSCRIBED;
    s->redirects = 0;
    s->silence_max_ns = 0;
    const struct cluster_claim claim = cluster_claim_parse(http_call_header(call, CLUSTER_HEADER));
    cluster_join(s->cluster, &claim);
    s->claim = claim;
    leader_watch_connected(s->watch, &s->address, http_call_header(call, MASTERS_HEADER), &claim);
}

static void scheduler_on_other_status(void *ctx, const struct http_call *call)
{
    struct scheduler *s = CHECK_CAST(scheduler, SCHEDULER_MAGIC, ctx);
    const struct cluster_claim claim = cluster_claim_parse(http_call_header(call, CLUSTER_HEADER));
    if (cluster_is_foreign(s->cluster, &claim))
        leader_watch_met_other(s->watch, &s->address, &claim);
}

static void scheduler_connect_reporter(struct scheduler *s)
{
    if (s->reporter == NULL || !s->is_named)
        return;
    const struct poster_order order = {
        .address = &s->address,
        .authorization = s->authorization,
        .stream_id = s->stream_id,
    };
    reporter_connect(s->reporter, &order, scheduler_framework_id(s));
}

// Saves the framework id for the next subscription, and the heartbeat interval.
static void scheduler_note_subscribed(struct scheduler *s,
                                      const Mesos__V1__Scheduler__Event__Subscribed *subscribed)
{
    backoff_reset(&s->backoff);
    s->stale_passes_left = SCHEDULER_STALE_PASSES_MAX;
    const char *id = subscribed->framework_id->value;
    Mesos__V1__FrameworkInfo *info = s->subscribe->framework_info;
    if (info->id == NULL || strcmp(info->id->value, id) != 0) {
        info->id = WIRE_NEW(s->arena, Mesos__V1__FrameworkID, mesos__v1__framework_id);
        info->id->value = arena_strdup(s->arena, id);
    }
    s->is_named = true;
    scheduler_connect_reporter(s);
    double seconds = subscribed->heartbeat_interval_seconds;
    if (subscribed->has_heartbeat_interval_seconds && seconds > 0 && seconds < 86400)
        s->silence_max_ns = (int64_t)(seconds * (double)NS_PER_S) * SCHEDULER_HEARTBEATS_MISSED_MAX;
}

static void scheduler_on_event(void *ctx, const ProtobufCMessage *message)
{
    struct scheduler *s = CHECK_CAST(scheduler, SCHEDULER_MAGIC, ctx);
    const Mesos__V1__Scheduler__Event *event = (const Mesos__V1__Scheduler__Event *)message;
    if (s->state != SCHEDULER_SUBSCRIBED || s->broken.code != 0)
        return;
    if (event->type == MESOS__V1__SCHEDULER__EVENT__TYPE__SUBSCRIBED && event->subscribed != NULL)
        scheduler_note_subscribed(s, event->subscribed);
    if (s->silence_max_ns > 0)
        env_timeout_set(s->env, &s->heartbeat_timer, s->silence_max_ns);
    if (event->type == MESOS__V1__SCHEDULER__EVENT__TYPE__ERROR) {
        const char *text = event->error != NULL ? event->error->message : "no reason given";
        scheduler_break(s, -ECONNREFUSED, text);
        s->broken.cause =
            sentence_code_unless(event->error != NULL ? event->error->meseta_cause : CODE_NONE,
                                 SENTENCE_OF_SCHEDULER, text);
    }
    s->callbacks.on_event(s->ctx, event);
}

static bool scheduler_on_record(void *ctx, const void *record, size_t size)
{
    struct scheduler *s = CHECK_CAST(scheduler, SCHEDULER_MAGIC, ctx);
    if (s->callbacks.on_packed == NULL || s->state != SCHEDULER_SUBSCRIBED || s->broken.code != 0 ||
        !s->callbacks.on_packed(s->ctx, record, size))
        return false;
    if (s->silence_max_ns > 0)
        env_timeout_set(s->env, &s->heartbeat_timer, s->silence_max_ns);
    return true;
}

// After a change of authority, the master refuses a pass before the door has heard of it.
static bool scheduler_awaits_pass(struct scheduler *s, int status)
{
    if (status != 401 || !membership_is_used() || s->authorization != NULL)
        return false;
    if (s->stale_passes_left == 0)
        return false;
    s->stale_passes_left--;
    return true;
}

static void scheduler_on_end(void *ctx, int status, const char *location, const struct error *why)
{
    struct scheduler *s = CHECK_CAST(scheduler, SCHEDULER_MAGIC, ctx);
    if (s->broken.code != 0)
        return; // the retry timer will handle it
    struct error err = *why;
    if ((status == 307 || status == 308) && leader_watch_follows_redirects(s->watch)) {
        struct address leader;
        int r = address_parse_location(location, &leader, &err);
        if (r == 0 && ++s->redirects <= SCHEDULER_REDIRECTS_MAX) {
            scheduler_drop_connection(s);
            s->address = leader;
            scheduler_send_subscribe(s);
            return;
        }
        if (r == 0)
            error_set(&err, -ELOOP, "Redirected %d times in a row", SCHEDULER_REDIRECTS_MAX);
    }
    if (event_stream_is_refusal(status) && !scheduler_awaits_pass(s, status))
        scheduler_close(s, &err);
    else
        scheduler_disconnect(s, &err);
}

static void scheduler_send_subscribe(struct scheduler *s)
{
    static const struct event_stream_callbacks callbacks = {
        .on_open = scheduler_on_open,
        .on_other_status = scheduler_on_other_status,
        .on_record = scheduler_on_record,
        .on_event = scheduler_on_event,
        .on_end = scheduler_on_end,
    };
    Mesos__V1__Scheduler__Call call = MESOS__V1__SCHEDULER__CALL__INIT;
    call.has_type = true;
    call.type = MESOS__V1__SCHEDULER__CALL__TYPE__SUBSCRIBE;
    call.framework_id = s->subscribe->framework_info->id;
    call.subscribe = s->subscribe;
    struct event_stream_order order = {
        .address = &s->address,
        .target = SCHEDULER_TARGET,
        .authorization = s->authorization,
        .header = {s->cluster[0] != '\0' ? CLUSTER_HEADER : NULL, s->cluster},
        .content = s->content,
        .call = &call.base,
        .descriptor = &mesos__v1__scheduler__event__descriptor,
    };
    s->state = SCHEDULER_SUBSCRIBING;
    s->stream = event_stream_new(s->env, &order, &callbacks, s);
}

// ---- finding the master ----

static void scheduler_on_leader(void *ctx)
{
    struct scheduler *s = CHECK_CAST(scheduler, SCHEDULER_MAGIC, ctx);
    const struct address address = *leader_watch_address(s->watch);
    if (s->state == SCHEDULER_CLOSED)
        return;
    if (s->state != SCHEDULER_WAITING) {
        struct error why;
        error_set(&why, -EREMCHG, "Another master leads: %s:%u", address.host, address.port);
        scheduler_disconnect(s, &why);
    }
    s->address = address;
    s->probe = http_client_free(s->probe);
    s->has_answered = false;
    env_timer_set(s->env, &s->retry_timer, 0);
}

static void scheduler_on_watch_failed(void *ctx, const struct error *why)
{
    struct scheduler *s = CHECK_CAST(scheduler, SCHEDULER_MAGIC, ctx);
    if (s->state != SCHEDULER_CLOSED)
        scheduler_close(s, why);
}

static int scheduler_find_master(struct scheduler *s, const char *master, struct error *err)
{
    static const struct leader_watch_callbacks callbacks = {
        .on_leader = scheduler_on_leader,
        .on_failed = scheduler_on_watch_failed,
    };
    int r =
        leader_watch_new(s->env, master, SCHEDULER_ZK_SESSION_NS, &callbacks, s, &s->watch, err);
    if (r < 0)
        return election_is_url(master) ? error_wrap(err, r, "Cannot look for the master") : r;
    struct master_list list = {0};
    if (!election_is_url(master))
        r = master_list_parse(master, &list, err);
    if (r == 0)
        r = membership_start_client(environ, list.items, list.count, s->authorization != NULL, err);
    return r < 0 ? r : tls_start_client(environ, leader_watch_wants_tls(s->watch), err);
}

int scheduler_new(struct env *env, const struct scheduler_options *options,
                  const struct scheduler_callbacks *callbacks, void *ctx,
                  struct scheduler **ret_scheduler, struct error *err)
{
    struct scheduler *s = mem_zalloc(sizeof(*s));
    s->magic = SCHEDULER_MAGIC;
    s->env = env;
    s->callbacks = *callbacks;
    s->ctx = ctx;
    s->content = options->content;
    if (options->cluster_id != NULL)
        text_format(s->cluster, sizeof(s->cluster), "%s", options->cluster_id);
    if (options->framework_info != NULL) {
        Mesos__V1__Scheduler__Call__Subscribe subscribe =
            MESOS__V1__SCHEDULER__CALL__SUBSCRIBE__INIT;
        // protobuf-c's members are not const; nothing writes to this one.
        subscribe.framework_info = (Mesos__V1__FrameworkInfo *)(uintptr_t)options->framework_info;
        scheduler_set_subscribe(s, &subscribe);
    }
    s->retry_timer.run = scheduler_run_retry;
    s->heartbeat_timer.run = scheduler_run_heartbeat;
    backoff_init(&s->backoff,
                 options->backoff_min_ns > 0 ? options->backoff_min_ns : SCHEDULER_BACKOFF_MIN_NS,
                 options->backoff_max_ns > 0 ? options->backoff_max_ns : SCHEDULER_BACKOFF_MAX_NS);
    if (options->principal != NULL && options->secret != NULL) {
        AUTO_FREE char *pair = mem_printf("%s:%s", options->principal, options->secret);
        AUTO_BUF struct buf header = BUF_INIT;
        buf_puts(&header, "Basic ");
        base64_encode(pair, strlen(pair), &header);
        s->authorization = buf_take(&header);
    }
    s->state = SCHEDULER_WAITING;
    int r = scheduler_find_master(s, options->master, err);
    if (r < 0) {
        scheduler_free(s);
        return r;
    }
    leader_watch_stay_with(s->watch, s->cluster, "framework", options->to_move);
    *ret_scheduler = s;
    return 0;
}

void scheduler_set_subscribe(struct scheduler *s,
                             const Mesos__V1__Scheduler__Call__Subscribe *subscribe)
{
    struct arena *arena = arena_new(0, 0);
    Mesos__V1__Scheduler__Call__Subscribe *copy =
        WIRE_COPY(arena, Mesos__V1__Scheduler__Call__Subscribe, subscribe);
    if (s->subscribe != NULL && s->subscribe->framework_info->id != NULL) {
        copy->framework_info->id =
            WIRE_COPY(arena, Mesos__V1__FrameworkID, s->subscribe->framework_info->id);
    }
    arena_free(s->arena);
    s->arena = arena;
    s->subscribe = copy;
}

int scheduler_subscribe(struct scheduler *s, const Mesos__V1__Scheduler__Call__Subscribe *subscribe,
                        struct error *err)
{
    if (s->state != SCHEDULER_READY || s->broken.code != 0)
        return error_set(err, -EALREADY, "Not the moment to subscribe");
    s->subscribe = NULL; // forget the old framework id
    scheduler_set_subscribe(s, subscribe);
    scheduler_send_subscribe(s);
    return 0;
}

void scheduler_reconnect(struct scheduler *s)
{
    scheduler_break(s, -ECONNRESET, "Subscribing anew, as asked");
}

struct scheduler *scheduler_free(struct scheduler *s)
{
    if (s == NULL)
        return NULL;
    CHECK(s->magic == SCHEDULER_MAGIC);
    scheduler_drop_connection(s);
    reporter_free(s->reporter);
    leader_watch_free(s->watch);
    env_timer_cancel(s->env, &s->retry_timer);
    arena_free(s->arena);
    mem_free(s->authorization);
    s->magic = 0;
    mem_free(s);
    return NULL;
}

static void scheduler_on_answer(void *ctx, int type, int status, const char *text)
{
    struct scheduler *s = CHECK_CAST(scheduler, SCHEDULER_MAGIC, ctx);
    s->pending--;
    if (status == 0) {
        // The master may or may not have got the call. Resubscribe to get a known state.
        scheduler_break(s, -EPIPE, text);
    } else if (status != 200 && status != 202 && s->callbacks.on_call_refused != NULL) {
        s->callbacks.on_call_refused(s->ctx, (Mesos__V1__Scheduler__Call__Type)type, status, text);
    }
    if (s->pending == 0 && s->broken.code == 0 && s->callbacks.on_calls_answered != NULL)
        s->callbacks.on_calls_answered(s->ctx);
}

const char *scheduler_refused_roles(const struct scheduler *s)
{
    return s->poster != NULL ? poster_refused_roles(s->poster) : NULL;
}

static int scheduler_check(const struct scheduler *s, struct error *err)
{
    bool may_send = s->state == SCHEDULER_SUBSCRIBED && s->broken.code == 0 &&
                    s->subscribe->framework_info->id != NULL;
    return may_send ? 0 : error_set(err, -ENOTCONN, "Not subscribed to a master");
}

int scheduler_send(struct scheduler *s, const Mesos__V1__Scheduler__Call *call, struct error *err)
{
    int r = scheduler_check(s, err);
    if (r < 0)
        return r;
    Mesos__V1__Scheduler__Call whole = *call;
    whole.framework_id = s->subscribe->framework_info->id;
    s->pending++;
    poster_send(s->poster, &whole.base, (int)call->type, scheduler_on_answer, s);
    return 0;
}

int scheduler_send_packed(struct scheduler *s, Mesos__V1__Scheduler__Call__Type type,
                          struct buf *call, struct error *err)
{
    int r = scheduler_check(s, err);
    if (r < 0)
        return r;
    CHECK(s->content == CONTENT_PROTOBUF);
    // Append framework_id as a further field. It overrides one that is already in the call.
    Mesos__V1__Scheduler__Call rest = MESOS__V1__SCHEDULER__CALL__INIT;
    rest.framework_id = s->subscribe->framework_info->id;
    wire_encode(&rest.base, call);
    s->pending++;
    poster_send_body(s->poster, call, (int)type, scheduler_on_answer, s);
    return 0;
}

void scheduler_report_troubles(struct scheduler *s, const struct buf *report)
{
    if (s->reporter == NULL) {
        s->reporter = reporter_new(s->env);
        scheduler_connect_reporter(s);
    }
    reporter_set(s->reporter, report);
}

enum scheduler_state scheduler_get_state(const struct scheduler *s)
{
    return s->state;
}

const char *scheduler_framework_id(const struct scheduler *s)
{
    if (s->subscribe == NULL)
        return "";
    return s->subscribe->framework_info->id != NULL ? s->subscribe->framework_info->id->value : "";
}

const char *scheduler_cluster_id(const struct scheduler *s)
{
    return s->cluster;
}

const char *scheduler_launch_ports(const struct scheduler *s)
{
    return s->launch_ports;
}

bool scheduler_is_in_cluster(const struct scheduler *s, const char *cluster_id)
{
    return !cluster_is_foreign(cluster_id, &s->claim);
}

bool scheduler_master(const struct scheduler *s, struct address *ret_address)
{
    if (s->state != SCHEDULER_SUBSCRIBED)
        return false;
    *ret_address = s->address;
    return true;
}

void scheduler_put_masters(const struct scheduler *s, struct buf *out)
{
    master_list_put(leader_watch_masters(s->watch), out);
}

unsigned scheduler_pending(const struct scheduler *s)
{
    return s->pending;
}
