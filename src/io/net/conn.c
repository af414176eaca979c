// SPDX-License-Identifier: Apache-2.0
//
// One connection of the HTTP server. Requests are handled one after another, so responses are
// always in order. While the handler has a request, further input is buffered up to
// WAITING_SIZE_MAX; then reading stops. A closed connection is freed at the end of the turn, so
// pointers on the stack stay valid.

#include <string.h>

#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "net/http_server.h"
#include "net/known_head.h"
#include "net/tls_context.h"

#define UNREAD_NS (10 * NS_PER_S)

enum {
    WAITING_SIZE_MAX = 64 * 1024,
    // With more than this unsent, further requests wait until the peer has read.
    QUEUE_PAUSE_SIZE = 256 * 1024,
    // Stop caching heads after this many misses in a row.
    HEAD_MISSES_MAX = 16,
};

static const struct transport_callbacks conn_callbacks;

static void set_phase(struct conn *conn, enum conn_phase phase)
{
    struct http_server *server = conn->server;
    list_remove(&conn->timed);
    conn->phase = phase;
    if (phase >= CONN_TIMED_COUNT || (phase == CONN_IDLE && conn->kept_open))
        return;
    conn->since = time_listened(env_now(server->env));
    conn->queued_then = transport_queued(conn->transport);
    bool first = list_is_empty(&server->phases[phase]);
    list_append(&server->phases[phase], &conn->timed);
    if (first)
        server_watch_phase(server, phase);
}

// ---- life ----

static void conn_free(struct conn *conn)
{
    struct http_server *server = conn->server;
    buf_free(&conn->waiting);
    known_head_free(conn->known);
    conn->magic = 0;
    mem_free(conn);
    server_release(server);
}

// Tells the handler that its request's connection is gone.
static void drop_request(struct conn *conn)
{
    struct http_request *r = TAKE_PTR(conn->request);
    if (r == NULL)
        return;
    r->conn = NULL;
    if (conn->phase == CONN_ANSWERING && r->stream.magic != 0) {
        r->stream.has_later_input = conn->waiting.size > 0;
        if (r->stream.on_close != NULL)
            r->stream.on_close(r->stream.ctx, &r->stream);
    } else if (conn->phase == CONN_ANSWERING && conn->file == NULL && conn->blob == NULL) {
        if (r->on_abort == NULL)
            return; // the handler still has it, and its answer will free it
        r->on_abort(r->on_abort_ctx, r);
    }
    request_free(r);
}

void conn_destroy(struct conn *conn)
{
    CHECK(conn->magic == CONN_MAGIC);
    if (conn->phase == CONN_DEAD)
        return;
    drop_request(conn);
    conn->server->file_count -= conn->file != NULL;
    file_sender_cancel(TAKE_PTR(conn->file));
    blob_sender_cancel(TAKE_PTR(conn->blob));
    if (conn->phase == CONN_UPGRADING)
        conn->on_upgraded(conn->upgrade_ctx, NULL, NULL, 0);
    set_phase(conn, CONN_DEAD);
    list_remove(&conn->all);
    conn->server->conn_count--;
    conn->transport = transport_close(conn->transport);
    if (conn->tag != NULL)
        conn->server->options.on_closed(conn->server->ctx, conn->tag);
    env_at_turn_end(conn->server->env, &conn->hook);
}

void conn_break_later(struct conn *conn)
{
    conn->broken = true;
    env_at_turn_end(conn->server->env, &conn->hook);
}

void conn_keep_open(struct conn *conn)
{
    conn->kept_open = true;
}

void conn_resume_parts(struct conn *conn)
{
    env_at_turn_end(conn->server->env, &conn->hook);
}

// Closes gracefully: sends what is queued, then a FIN, and gives the peer a moment to close.
static void conn_close_in_order(struct conn *conn)
{
    transport_finish(conn->transport);
    buf_free(&conn->waiting);
    set_phase(conn, CONN_CLOSING);
    transport_read(conn->transport, !conn->peer_ended);
}

// ---- requests ----

static void refuse(struct conn *conn, int status, const char *text)
{
    struct http_request *r = conn->request;
    r->keep_alive = false;
    set_phase(conn, CONN_ANSWERING);
    http_respond_text(r, status, "%s\n", text);
}

// The handler may respond, which frees the request.
static void call_handler(struct http_server *server, struct http_request *r)
{
    struct env *env = server->env;
    env_step(env, ENV_STEP_REQUEST, http_method(r));
    env_step_detail(env, http_path(r));
    server->handler(server->ctx, r);
    env_step(env, ENV_STEP_OTHER, "");
}

// Decompresses a large request body on a thread. Meanwhile the connection waits as it would for the
// handler.
struct unpacking {
    struct env_work work;
    struct http_request *request;
    struct buf packed;
    struct buf body;
    size_t size_max;
    int code;
};

static void unpack(struct env_work *work)
{
    struct unpacking *u = CONTAINER_OF(work, struct unpacking, work);
    u->code = gzip_decompress(u->packed.data, u->packed.size, u->size_max, &u->body);
}

static void drop_unpacking(struct env_work *work)
{
    struct unpacking *u = CONTAINER_OF(work, struct unpacking, work);
    buf_free(&u->packed);
    buf_free(&u->body);
    request_free(u->request);
    mem_free(u);
}

static void on_unpacked(struct env_work *work)
{
    struct unpacking *u = CONTAINER_OF(work, struct unpacking, work);
    struct conn *conn = u->request->conn;
    if (conn != NULL) {
        struct http_request *r = TAKE_PTR(u->request);
        int status;
        if (u->code < 0) {
            const char *text = request_unpack_failure(u->code, &status);
            refuse(conn, status, text);
        } else {
            r->body = u->body;
            u->body = BUF_INIT;
            call_handler(conn->server, r);
        }
    }
    drop_unpacking(work);
}

static void begin_unpacking(struct conn *conn)
{
    struct http_request *r = conn->request;
    struct unpacking *u = mem_zalloc(sizeof(*u));
    u->work = (struct env_work){.run = unpack, .done = on_unpacked, .drop = drop_unpacking};
    u->request = r;
    u->packed = r->body;
    u->body = r->body = BUF_INIT;
    u->size_max = r->limits->body_size_max;
    env_work_start(conn->server->env, ENV_POOL_PACKING, &u->work);
}

static bool hand_over_request(struct conn *conn)
{
    struct http_server *server = conn->server;
    set_phase(conn, CONN_ANSWERING);
    if (conn->request->is_still_packed) {
        begin_unpacking(conn);
        return false;
    }
    call_handler(server, conn->request);
    return conn->phase == CONN_IDLE && transport_queued(conn->transport) <= QUEUE_PAUSE_SIZE;
}

// Caches the head of a request that came in one piece, since the next request may repeat it.
static void learn_head(struct conn *conn, const char *data, size_t size)
{
    if (conn->head_misses > HEAD_MISSES_MAX)
        return;
    struct known_head *known = known_head_new(conn->request, data, size);
    if (known != NULL) {
        conn->head_misses++;
        known_head_free(conn->known);
        conn->known = known;
    }
}

// Whether the handler's request is still receiving its body in parts.
static bool takes_parts(const struct conn *conn)
{
    return conn->phase == CONN_ANSWERING && conn->request != NULL && conn->request->in_parts &&
           !conn->request->parts_paused && conn->request->stage == REQUEST_BODY;
}

// Passes on the body bytes received so far. The handler may respond, which frees the request.
static void hand_part(struct conn *conn)
{
    struct http_request *r = conn->request;
    bool is_last = r->stage == REQUEST_WHOLE;
    if (r->on_part == NULL || (r->body.size == 0 && !is_last))
        return;
    struct buf part AUTO_BUF = r->body;
    r->body = BUF_INIT;
    r->parts_size += part.size;
    if (is_last)
        r->keep_alive = r->keeps_alive_whole;
    r->on_part(r->on_part_ctx, part.data != NULL ? part.data : "", part.size, is_last);
}

// The head is complete, and the handler wants the body as it arrives.
static void begin_parts(struct conn *conn)
{
    struct http_request *r = conn->request;
    if (r->is_packed) {
        refuse(conn, 415, "What is taken as it comes must not be packed");
        return;
    }
    r->in_parts = true;
    r->keeps_alive_whole = r->keep_alive;
    r->keep_alive = false; // in case the response comes before the last part
    if (r->expects_continue) {
        transport_write(conn->transport, "HTTP/1.1 100 Continue\r\n\r\n", 25);
        r->expects_continue = false;
    }
    set_phase(conn, CONN_ANSWERING);
    call_handler(conn->server, r);
}

static bool wants_parts(const struct conn *conn)
{
    const struct http_server *server = conn->server;
    return !conn->request->in_parts && server->options.wants_parts != NULL &&
           server->options.wants_parts(server->ctx, conn->request);
}

// Call this after feeding bytes. Returns true if the connection can take more.
static bool step_in_parts(struct conn *conn)
{
    struct http_request *r = conn->request;
    if (!r->in_parts)
        begin_parts(conn);
    if (conn->request == r && conn->phase == CONN_ANSWERING)
        hand_part(conn);
    return takes_parts(conn) ||
           (conn->phase == CONN_IDLE && transport_queued(conn->transport) <= QUEUE_PAUSE_SIZE);
}

// Feeds bytes to the current request. Returns false if the connection can't take more for now.
static bool feed_step(struct conn *conn, const char *data, size_t size, size_t *ret_used)
{
    struct http_server *server = conn->server;
    bool is_new = conn->request == NULL;
    bool is_known = false;
    if (is_new) {
        if (conn->known != NULL)
            conn->request = known_head_take(conn->known, &server->options, data, size, ret_used);
        is_known = conn->request != NULL;
        if (!is_known)
            conn->request = request_new(&server->options);
        conn->request->conn = conn;
        conn->request->env = server->env;
    }
    if (is_known) {
        conn->head_misses = 0;
        return hand_over_request(conn);
    }
    struct http_request *r = conn->request;
    switch (request_feed(r, data, size, ret_used)) {
    case REQUEST_NEEDS_MORE:
        if (r->in_parts || (r->stage == REQUEST_BODY && wants_parts(conn)))
            return step_in_parts(conn);
        if (r->stage == REQUEST_BODY) {
            set_phase(conn, CONN_BODY);
            if (r->expects_continue && r->body.size == 0)
                transport_write(conn->transport, "HTTP/1.1 100 Continue\r\n\r\n", 25);
            r->expects_continue = false;
        } else if (conn->phase != CONN_HEAD) {
            set_phase(conn, CONN_HEAD);
        }
        return true;
    case REQUEST_IS_WHOLE:
        if (r->in_parts || wants_parts(conn))
            return step_in_parts(conn);
        if (is_new)
            learn_head(conn, data, *ret_used);
        return hand_over_request(conn);
    case REQUEST_IS_BAD:
        if (r->in_parts) {
            conn_break_later(conn);
            return false;
        }
        refuse(conn, r->bad_status, r->bad_text);
        return false;
    }
    return false;
}

static bool is_at_rest(const struct conn *conn)
{
    return conn->phase == CONN_IDLE || conn->phase == CONN_HEAD || conn->phase == CONN_BODY;
}

// Returns how many of the bytes were used; the rest waits.
static size_t conn_feed(struct conn *conn, const char *data, size_t size)
{
    size_t at = 0;
    bool more = true;
    conn->feeding = true;
    while (more && at < size) {
        size_t used = 0;
        more = feed_step(conn, data + at, size - at, &used);
        at += used;
    }
    conn->feeding = false;
    if (conn->phase == CONN_IDLE && list_is_empty(&conn->timed))
        set_phase(conn, CONN_IDLE);
    return at;
}

// Closes the connection if the peer has sent its FIN and nothing is left to do.
static void conn_settle(struct conn *conn)
{
    if (!conn->peer_ended || conn->waiting.size > 0)
        return;
    bool is_cut = conn->phase == CONN_ANSWERING && conn->request != NULL &&
                  conn->request->in_parts && conn->request->stage == REQUEST_BODY;
    if (conn->phase == CONN_HEAD || conn->phase == CONN_BODY || is_cut) {
        conn_destroy(conn); // half a request
    } else if (conn->phase == CONN_IDLE || conn->phase == CONN_CLOSING) {
        if (transport_queued(conn->transport) == 0)
            conn_destroy(conn);
        else if (conn->phase == CONN_IDLE)
            conn_close_in_order(conn);
    }
}

static void feed_waiting(struct conn *conn)
{
    if (conn->waiting.size > 0 && (is_at_rest(conn) || takes_parts(conn)) &&
        transport_queued(conn->transport) <= QUEUE_PAUSE_SIZE) {
        // conn_feed may lead to buf_free(&conn->waiting), so the bytes are taken out first.
        struct buf bytes = conn->waiting;
        conn->waiting = BUF_INIT;
        size_t used = conn_feed(conn, bytes.data, bytes.size);
        if (conn->phase < CONN_CLOSING || conn->phase == CONN_ANSWERING ||
            conn->phase == CONN_UPGRADING) {
            buf_consume(&bytes, used);
            if (bytes.size > 0) {
                CHECK(conn->waiting.size == 0);
                conn->waiting = bytes;
                bytes = BUF_INIT;
            }
        }
        buf_free(&bytes);
    }
    if (conn->phase == CONN_DEAD)
        return;
    if (!conn->peer_ended && conn->phase != CONN_UPGRADING)
        transport_read(conn->transport, conn->waiting.size < WAITING_SIZE_MAX);
    conn_settle(conn);
}

static void on_conn_hook(struct env_hook *hook, struct instant)
{
    struct conn *conn = CONTAINER_OF(hook, struct conn, hook);
    CHECK(conn->magic == CONN_MAGIC);
    if (conn->phase == CONN_DEAD)
        conn_free(conn);
    else if (conn->broken)
        conn_destroy(conn);
    else
        feed_waiting(conn);
}

void conn_answered(struct conn *conn, bool keep_alive)
{
    CHECK(conn->magic == CONN_MAGIC && conn->phase == CONN_ANSWERING);
    struct http_request *r = TAKE_PTR(conn->request);
    if (keep_alive && r->is_of_known_head)
        known_head_give_back(conn->known, r);
    else
        request_free(r);
    if (!keep_alive)
        conn_close_in_order(conn);
    else if (conn->feeding)
        conn->phase = CONN_IDLE; // conn_feed() starts the idle timeout, unless a request follows
    else
        set_phase(conn, CONN_IDLE);
    if (!conn->feeding && (conn->waiting.size > 0 || conn->peer_ended))
        env_at_turn_end(conn->server->env, &conn->hook);
}

// ---- transport callbacks ----

static void on_read(void *ctx, const void *data, size_t size)
{
    struct conn *conn = CHECK_CAST(conn, CONN_MAGIC, ctx);
    if (conn->phase == CONN_CLOSING || conn->phase == CONN_LINGER)
        return;
    size_t used = 0;
    if ((is_at_rest(conn) || takes_parts(conn)) && conn->waiting.size == 0 &&
        transport_queued(conn->transport) <= QUEUE_PAUSE_SIZE) {
        used = conn_feed(conn, data, size);
    }
    if (used < size &&
        (is_at_rest(conn) || conn->phase == CONN_ANSWERING || conn->phase == CONN_UPGRADING)) {
        buf_append(&conn->waiting, (const char *)data + used, size - used);
        if (conn->waiting.size >= WAITING_SIZE_MAX || conn->phase == CONN_UPGRADING)
            transport_read(conn->transport, false);
        if (is_at_rest(conn) || takes_parts(conn)) {
            // The output queue was too long, or input was already waiting. Try again at the end of
            // the turn.
            env_at_turn_end(conn->server->env, &conn->hook);
        }
    }
}

static void on_end(void *ctx, int code)
{
    struct conn *conn = CHECK_CAST(conn, CONN_MAGIC, ctx);
    bool is_stream = conn->phase == CONN_ANSWERING && conn->request->stream.magic != 0;
    if (code < 0 || is_stream || conn->phase == CONN_LINGER) {
        conn_destroy(conn);
        return;
    }
    conn->peer_ended = true;
    feed_waiting(conn);
}

static void hand_over(struct conn *conn)
{
    struct transport *t = TAKE_PTR(conn->transport);
    // Keep reading: stopping and restarting would cost two system calls.
    transport_set_owner(t, NULL, NULL);
    void (*on_upgraded)(void *, struct transport *, const void *, size_t) = conn->on_upgraded;
    struct buf extra AUTO_BUF = conn->waiting;
    conn->waiting = BUF_INIT;
    void *ctx = conn->upgrade_ctx;
    conn->phase = CONN_ANSWERING; // so that conn_destroy() doesn't call on_upgraded
    conn_destroy(conn);
    on_upgraded(ctx, t, extra.data, extra.size);
}

static void on_drained(void *ctx)
{
    struct conn *conn = CHECK_CAST(conn, CONN_MAGIC, ctx);
    switch (conn->phase) {
    case CONN_UPGRADING:
        hand_over(conn);
        return;
    case CONN_CLOSING:
        if (conn->peer_ended)
            conn_destroy(conn);
        else
            set_phase(conn, CONN_LINGER);
        return;
    case CONN_ANSWERING:
        if (conn->file != NULL) {
            file_sender_drained(conn->file);
        } else if (conn->blob != NULL) {
            blob_sender_drained(conn->blob);
        } else if (conn->request != NULL && conn->request->stream.on_drained != NULL) {
            struct http_stream *s = &conn->request->stream;
            s->on_drained(s->ctx, s);
        }
        return;
    case CONN_DEAD:
    case CONN_LINGER:
        return;
    default:
        feed_waiting(conn);
    }
}

static void on_refused_plain(void *ctx)
{
    struct conn *conn = CHECK_CAST(conn, CONN_MAGIC, ctx);
    conn->request = request_new(&conn->server->options);
    conn->request->conn = conn;
    conn->request->env = conn->server->env;
    // There is no Upgrade header: a plain connection cannot switch to TLS here, and the parser of
    // pymesos stops at that header.
    refuse(conn, 426,
           tls_active_trust() == NULL
               ? "This port speaks TLS only: ask it by https://"
               : "This port speaks TLS only: ask it by https://. In a browser, open the link that "
                 "`mesos dashboard` prints. A client without TLS can use mesos-door on a node of "
                 "the cluster: by default localhost:5049 for the master, and localhost:8079 for "
                 "mesos-marathon");
}

static const struct transport_callbacks conn_callbacks = {
    .on_read = on_read,
    .on_end = on_end,
    .on_drained = on_drained,
    .on_refused_plain = on_refused_plain,
};

void conn_new(struct http_server *server, struct transport *transport, void *tag)
{
    struct conn *conn = mem_zalloc(sizeof(*conn));
    conn->tag = tag;
    conn->magic = CONN_MAGIC;
    conn->server = server;
    conn->transport = transport;
    list_init(&conn->timed);
    list_init(&conn->hook.link);
    conn->hook.run = on_conn_hook;
    list_append(&server->conns, &conn->all);
    server->conn_count++;
    server->holders++;
    set_phase(conn, CONN_IDLE);
    transport_set_owner(transport, &conn_callbacks, conn);
    transport_read(transport, true);
}

bool conn_close_unread(struct http_server *server)
{
    LIST_FOREACH (&server->conns, struct conn, all, conn) {
        if (conn->phase != CONN_ANSWERING || (conn->file == NULL && conn->blob == NULL) ||
            transport_still_ns(conn->transport) < UNREAD_NS)
            continue;
        char peer[TRANSPORT_NAME_SIZE];
        transport_peer(conn->transport, peer);
        log_info("Closing the connection of %s, who has stopped to read an answer: others want in",
                 peer);
        conn_destroy(conn);
        return true;
    }
    return false;
}

void http_server_close_unread(struct http_server *server)
{
    size_t count = 0;
    if (server == NULL)
        return;
    LIST_FOREACH (&server->conns, struct conn, all, conn) {
        if ((conn->phase != CONN_IDLE && conn->phase != CONN_CLOSING) ||
            transport_still_ns(conn->transport) < UNREAD_NS)
            continue;
        conn_destroy(conn);
        count++;
    }
    if (count > 0)
        log_warning("Closed %zu connections whose clients do not read their answers", count);
}

void conn_cut(struct conn *conn)
{
    if (conn->request != NULL)
        conn->request->stream.was_cut = true;
    conn_break_later(conn);
}

void http_server_close_some(struct http_server *server, bool (*choose)(struct http_request *r))
{
    LIST_FOREACH (&server->conns, struct conn, all, conn)
        if (conn->request != NULL && choose(conn->request))
            conn_cut(conn);
}

void conn_time_out(struct conn *conn)
{
    size_t queued = transport_queued(conn->transport);
    switch (conn->phase) {
    case CONN_HEAD:
    case CONN_BODY:
        refuse(conn, 408,
               conn->phase == CONN_HEAD ? "The head did not come in time"
                                        : "The body did not come in time");
        return;
    case CONN_IDLE:
    case CONN_CLOSING:
        if (queued > 0 && queued < conn->queued_then) {
            set_phase(conn, conn->phase); // slow, but it reads
            return;
        }
        conn_destroy(conn);
        return;
    default:
        conn_destroy(conn);
    }
}

// ---- for responses ----

struct transport *conn_transport(struct conn *conn)
{
    CHECK(conn->magic == CONN_MAGIC && conn->phase != CONN_DEAD);
    return conn->transport;
}

const char *conn_date(struct conn *conn)
{
    return server_date(conn->server);
}

size_t conn_queue_size_max(const struct conn *conn)
{
    return conn->server->options.queue_size_max;
}

bool conn_may_send_file(const struct conn *conn)
{
    return server_may_send_file(conn->server);
}

void conn_set_file(struct conn *conn, struct file_sender *file)
{
    conn->server->file_count += file != NULL;
    conn->server->file_count -= conn->file != NULL;
    conn->file = file;
}

void conn_set_blob(struct conn *conn, struct blob_sender *sender)
{
    conn->blob = sender;
}

bool conn_has_blob(const struct conn *conn)
{
    return conn->blob != NULL;
}

void conn_upgrade(struct conn *conn,
                  void (*on_upgraded)(void *ctx, struct transport *transport, const void *extra,
                                      size_t size),
                  void *ctx)
{
    CHECK(conn->phase == CONN_ANSWERING);
    conn->on_upgraded = on_upgraded;
    conn->upgrade_ctx = ctx;
    conn->request = request_free(conn->request);
    set_phase(conn, CONN_UPGRADING);
}
