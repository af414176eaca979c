// SPDX-License-Identifier: Apache-2.0
//
// TLS for a transport. Handshake steps run on threads, since they take a millisecond. Records are
// encrypted (sealed) and decrypted (opened) on the loop.
//
//   server:  LOOKING ──a first byte of TLS──> QUEUED ──> SHAKING ──> (NAMING) ──> OPEN
//               └──any other──> the transport becomes plain, or the peer is refused
//   client:  SHAKING ──> (NAMING) ──> OPEN, or a fallback to plain (transport_connect.c)
//
// QUEUED is the wait in handshake_queue.h. NAMING is a reverse DNS lookup of the peer, for checking
// its certificate.

#include <errno.h>
#include <sys/socket.h>

#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "net/handshake_queue.h"
#include "net/tls_context.h"
#include "net/tls_session.h"
#include "net/transport_internal.h"

#define FAILURES_TOLD_NS (60 * NS_PER_S) // the least time between two warnings

enum {
    HELLO_SIZE = 6,          // bytes needed to recognize a ClientHello
    SEAL_SIZE = 64 * 1024,   // sealed at a time
    SEALS_MAX = 16,          // in one turn
    HEAD_SIZE_MAX = 1 << 18, // the most bytes that a handshake may take
};

enum phase { LOOKING, QUEUED, SHAKING, NAMING, OPEN };

// One step of the handshake. It owns the session while it runs.
struct step {
    struct env_work work;
    struct transport *transport;
    struct tls_session *session;
    struct buf in, out;
    size_t used;
    int result;
    struct error err;
};

struct transport_tls {
    enum phase phase;
    bool is_client;
    bool speaks_tls;  // the peer speaks TLS
    bool is_finished; // we have sent close_notify
    struct transport *transport;
    struct tls_session *session;  // NULL before SHAKING, and while `step` has it
    struct handshake_entry entry; // QUEUED
    struct step *step;
    struct env_lookup *lookup; // NAMING
    char *host;                // client
    struct tls_trust *trust;   // server; NULL: that of the process
    struct buf in;             // received, not yet processed
    struct buf out;            // encrypted, not yet written
    size_t shaken;             // bytes of the handshake so far
    int64_t timeout_ns;
    struct timer timer;             // server
    char *why;                      // the TLS error that broke it, or NULL
    char peer[TRANSPORT_NAME_SIZE]; // server, from its first bytes on
};

// Encrypted bytes that the kernel didn't take at once.
struct pending {
    uv_write_t request;
    struct buf bytes;
};

static void begin_step(struct transport *t);

// ---- life ----

static void on_timeout(struct timer *timer, struct instant now);

void transport_tls_begin(struct transport *t, const char *host, const struct tls_goal *goal,
                         int64_t timeout_ns)
{
    struct transport_tls *s = mem_zalloc(sizeof(*s));
    s->transport = t;
    s->timeout_ns = timeout_ns;
    s->timer.run = on_timeout;
    list_init(&s->entry.link);
    list_init(&s->entry.reply_link);
    s->is_client = host != NULL;
    t->tls = s;
    if (host != NULL) {
        s->host = mem_strdup(host);
        s->phase = SHAKING;
        s->session = tls_session_new(host, goal);
        begin_step(t);
    } else if (goal != NULL) {
        s->trust = tls_trust_hold(goal->trust);
    }
}

static struct step *take_step(struct transport_tls *s)
{
    if (s->step != NULL && !s->is_client)
        handshake_queue_step_finished();
    return TAKE_PTR(s->step);
}

void transport_tls_stop(struct transport *t)
{
    struct transport_tls *s = t->tls;
    if (s == NULL)
        return;
    env_timer_cancel(t->env, &s->timer);
    env_lookup_forget(TAKE_PTR(s->lookup));
    handshake_queue_remove(&s->entry);
    if (s->step != NULL)
        env_work_forget(&take_step(s)->work);
}

void transport_tls_free(struct transport *t)
{
    struct transport_tls *s = TAKE_PTR(t->tls);
    if (s == NULL)
        return;
    tls_session_free(s->session);
    tls_trust_release(s->trust);
    buf_free(&s->in);
    buf_free(&s->out);
    mem_free(s->host);
    mem_free(s->why);
    mem_free(s);
}

const char *transport_tls_why(const struct transport *t)
{
    return t->tls != NULL ? t->tls->why : NULL;
}

const struct tls_session *transport_tls_session(const struct transport *t)
{
    return t->tls != NULL ? t->tls->session : NULL;
}

// ---- failure ----

static void tell_log(struct transport *t, const struct error *err)
{
    static _Thread_local int64_t told_at;
    static _Thread_local size_t count;
    int64_t now = env_now(t->env).mono;
    count++;
    if (told_at != 0 && now - told_at < FAILURES_TOLD_NS)
        return;
    log_warning("No TLS with %s, which connected: %s (%zu failed since this was told last)",
                t->tls->peer, err->text, count);
    told_at = now;
    count = 0;
}

// Keeps the first reason. A broken connection may be read until the turn ends, and fail again.
static void note_why(struct transport_tls *s, const char *why)
{
    if (s->why == NULL)
        s->why = mem_strdup(why);
}

static void fail(struct transport *t, const struct error *err)
{
    struct transport_tls *s = t->tls;
    if (s->is_client) {
        connecting_failed_tls(t, err, s->speaks_tls);
        return;
    }
    tell_log(t, err);
    transport_tls_stop(t);
    if (s->out.size > 0) { // send the alert, without waiting
        uv_buf_t buffer = {.base = s->out.data, .len = s->out.size};
        uv_try_write((uv_stream_t *)&t->tcp, &buffer, 1);
    }
    note_why(s, err->text);
    transport_break(t, UV_EPROTO);
}

static void on_timeout(struct timer *timer, struct instant)
{
    struct transport *t = CONTAINER_OF(timer, struct transport_tls, timer)->transport;
    struct error err;
    error_set(&err, -ETIMEDOUT, "its handshake did not end in time");
    fail(t, &err);
}

// ---- the handshake ----

static void run_step(struct env_work *work)
{
    struct step *step = CONTAINER_OF(work, struct step, work);
    step->result = tls_session_shake(step->session, step->in.data, step->in.size, &step->used,
                                     &step->out, &step->err);
}

static void drop_step(struct env_work *work)
{
    struct step *step = CONTAINER_OF(work, struct step, work);
    tls_session_free(step->session);
    buf_free(&step->in);
    buf_free(&step->out);
    mem_free(step);
}

static void become_open(struct transport *t)
{
    struct transport_tls *s = t->tls;
    s->phase = OPEN;
    env_timer_cancel(t->env, &s->timer);
    env_at_turn_end(t->env, &t->hook);
    if (s->is_client)
        connecting_done(t);
    else
        transport_read_on(t);
}

static void on_name(void *ctx, const char *name);

// `name` is the peer's reverse DNS name; NULL if it wasn't looked up yet.
static void check_peer(struct transport *t, const char *name)
{
    struct transport_tls *s = t->tls;
    struct error err;
    char ip[TRANSPORT_NAME_SIZE];
    transport_peer_ip(t, ip);
    int r = tls_session_check_peer(s->session, ip, name, &err);
    if (r == TLS_NEEDS_MORE) {
        s->phase = NAMING;
        s->lookup = env_find_name(t->env, ip, on_name, t);
    } else if (r < 0) {
        fail(t, &err);
    } else {
        become_open(t);
    }
}

static void on_name(void *ctx, const char *name)
{
    struct transport *t = CHECK_CAST(transport, TRANSPORT_MAGIC, ctx);
    t->tls->lookup = NULL;
    check_peer(t, name != NULL ? name : "");
}

static void on_step(struct env_work *work)
{
    struct step *step = CONTAINER_OF(work, struct step, work);
    struct transport *t = step->transport;
    struct transport_tls *s = t->tls;
    take_step(s);
    s->session = TAKE_PTR(step->session);
    buf_append(&s->out, step->out.data, step->out.size);
    if (step->in.size > step->used)
        buf_append(&s->in, step->in.data + step->used, step->in.size - step->used);
    int result = step->result;
    if (!s->is_client && result == TLS_NEEDS_MORE && step->out.size > 0)
        handshake_queue_await_reply(t->env, &s->entry);
    struct error err = step->err;
    drop_step(work);
    if (result < 0) {
        fail(t, &err);
    } else if (result == TLS_DONE) {
        check_peer(t, NULL);
    } else {
        env_at_turn_end(t->env, &t->hook); // sends the step's output
        transport_read_on(t);
    }
}

// Runs a step on all input so far. If it needs a thread, reading pauses until it is done.
static void begin_step(struct transport *t)
{
    struct transport_tls *s = t->tls;
    struct step *step = mem_zalloc(sizeof(*step));
    step->work = (struct env_work){.run = run_step, .done = on_step, .drop = drop_step};
    step->transport = t;
    step->session = TAKE_PTR(s->session);
    step->in = s->in;
    s->in = BUF_INIT;
    handshake_queue_remove(&s->entry);
    if (tls_session_is_nearly_open(step->session)) {
        run_step(&step->work);
        on_step(&step->work);
        return;
    }
    s->step = step;
    if (!s->is_client)
        handshake_queue_step_started(t->env);
    uv_read_stop((uv_stream_t *)&t->tcp);
    env_work_start(t->env, ENV_POOL_HANDSHAKES, &step->work);
}

static void shake(struct transport *t, const char *data, size_t size)
{
    struct transport_tls *s = t->tls;
    s->speaks_tls = s->speaks_tls || data[0] == 0x16 || data[0] == 0x15;
    s->shaken += size;
    buf_append(&s->in, data, size);
    if (s->shaken <= HEAD_SIZE_MAX) {
        if (s->phase == SHAKING)
            begin_step(t);
        return;
    }
    struct error err;
    error_set(&err, -EMSGSIZE, "its handshake is too long");
    fail(t, &err);
}

// A loop that is behind may not have read the end of the connection yet.
static bool has_peer_left(const struct transport *t)
{
    uv_os_fd_t fd;
    char byte;
    return uv_fileno((const uv_handle_t *)&t->tcp, &fd) == 0 &&
           recv(fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) == 0;
}

static void on_dequeued(struct handshake_entry *entry)
{
    struct transport_tls *s = CONTAINER_OF(entry, struct transport_tls, entry);
    if (has_peer_left(s->transport)) {
        transport_tls_ended(s->transport, 0);
        return;
    }
    s->phase = SHAKING;
    s->session = tls_session_new(NULL, &(struct tls_goal){.trust = s->trust});
    begin_step(s->transport);
}

// ---- plain or not ----

static bool takes_plain(struct transport *t)
{
    if (t->tls->trust != NULL)
        return false;
    const struct tls_settings *settings = tls_active_settings();
    return tls_takes_plain() || settings->serves_plain_too ||
           (settings->is_plain_locally && transport_is_local(t));
}

static void become_plain(struct transport *t)
{
    bool is_taken = takes_plain(t);
    struct buf early AUTO_BUF = t->tls->in;
    t->tls->in = BUF_INIT;
    transport_tls_stop(t);
    transport_tls_free(t);
    if (is_taken)
        transport_deliver(t, early.data, early.size);
    else if (t->callbacks->on_refused_plain != NULL)
        t->callbacks->on_refused_plain(t->ctx);
    else
        transport_break(t, UV_EPROTO);
}

// Whether the bytes may begin a ClientHello. Mesos uses the same test.
static bool may_be_tls(const struct buf *in)
{
    const char *data = in->data;
    return data[0] == 0x16 && (in->size < 2 || data[1] == 0x03) &&
           (in->size < HELLO_SIZE || data[HELLO_SIZE - 1] == 0x01);
}

static void look(struct transport *t, const char *data, size_t size)
{
    struct transport_tls *s = t->tls;
    if (s->in.size == 0) {
        transport_peer(t, s->peer);
        env_timeout_set(t->env, &s->timer, s->timeout_ns);
    }
    buf_append(&s->in, data, size);
    if (!may_be_tls(&s->in)) {
        become_plain(t);
    } else if (s->in.size >= HELLO_SIZE) {
        s->phase = QUEUED;
        s->speaks_tls = true;
        s->shaken = s->in.size;
        s->entry.begin = on_dequeued;
        handshake_queue_add(t->env, &s->entry);
    }
}

// ---- reading ----

bool transport_tls_reads(struct transport *t)
{
    struct transport_tls *s = t->tls;
    switch (s->phase) {
    case LOOKING:
        return t->reading;
    case QUEUED:
    case SHAKING:
        return s->step == NULL;
    case NAMING:
        return false;
    case OPEN:
        if (t->reading && s->in.size > 0)
            env_at_turn_end(t->env, &t->hook);
        return t->reading && s->in.size == 0;
    }
    return false;
}

static void open_records(struct transport *t, const char *data, size_t size, char *plain)
{
    struct transport_tls *s = t->tls;
    struct error err;
    size_t plain_size = 0;
    int r = tls_session_open(s->session, data, size, plain, TRANSPORT_PLAIN_SIZE, &plain_size,
                             &s->out, &err);
    if (s->out.size > 0)
        env_at_turn_end(t->env, &t->hook);
    if (plain_size > 0)
        transport_deliver(t, plain, plain_size);
    if (t->closing || t->broken != 0 || r == TLS_DONE)
        return;
    if (r == TLS_ENDED) {
        transport_tell_end(t, 0);
        return;
    }
    note_why(s, err.text);
    transport_tell_end(t, UV_EPROTO);
}

void transport_tls_take(struct transport *t, const char *data, size_t size, char *plain)
{
    switch (t->tls->phase) {
    case LOOKING:
        look(t, data, size);
        return;
    case QUEUED:
    case SHAKING:
        shake(t, data, size);
        return;
    case NAMING:
        buf_append(&t->tls->in, data, size);
        return;
    case OPEN:
        open_records(t, data, size, plain);
    }
}

// Delivers data that arrived together with the end of the handshake.
void transport_tls_catch_up(struct transport *t)
{
    struct transport_tls *s = t->tls;
    if (s->phase != OPEN || s->in.size == 0 || !t->reading)
        return;
    struct buf in AUTO_BUF = s->in;
    s->in = BUF_INIT;
    AUTO_FREE char *plain = mem_alloc(TRANSPORT_PLAIN_SIZE);
    for (size_t at = 0, size; at < in.size && !t->closing && t->broken == 0; at += size) {
        size = in.size - at < SEAL_SIZE ? in.size - at : SEAL_SIZE;
        open_records(t, in.data + at, size, plain);
    }
    if (!t->closing)
        transport_read_on(t);
}

void transport_tls_ended(struct transport *t, int code)
{
    struct transport_tls *s = t->tls;
    struct error err;
    if (s->phase == LOOKING) {
        transport_tell_end(t, code);
    } else if (s->phase == OPEN) {
        // Without a close_notify, a third party may have truncated the stream.
        note_why(s, code == 0 ? "the connection was cut" : NULL);
        transport_tell_end(t, code != 0 ? code : UV_ECONNRESET);
    } else {
        error_set(&err, code != 0 ? code : -ECONNRESET,
                  "the other side closed the connection during the handshake of TLS");
        fail(t, &err);
    }
}

// ---- writing ----

static void on_pushed(uv_write_t *request, int status)
{
    struct pending *pending = CONTAINER_OF(request, struct pending, request);
    struct transport *t = CHECK_CAST(transport, TRANSPORT_MAGIC, request->data);
    buf_free(&pending->bytes);
    mem_free(pending);
    t->writing = NULL;
    if (t->closing || status == UV_ECANCELED)
        return;
    if (status < 0) {
        transport_break(t, status);
        return;
    }
    t->taken_at = time_listened(env_now(t->env));
    transport_ask_flush(t);
}

static void push_later(struct transport *t)
{
    struct transport_tls *s = t->tls;
    struct pending *pending = mem_zalloc(sizeof(*pending));
    pending->bytes = s->out;
    s->out = BUF_INIT;
    pending->request.data = t;
    t->writing = &pending->request;
    uv_buf_t buffer = {.base = pending->bytes.data, .len = pending->bytes.size};
    int r = uv_write(&pending->request, (uv_stream_t *)&t->tcp, &buffer, 1, on_pushed);
    if (r < 0) {
        t->writing = NULL;
        buf_free(&pending->bytes);
        mem_free(pending);
        transport_break(t, r);
    }
}

// Writes the encrypted bytes. Returns false if some are left, or the connection broke.
static bool push(struct transport *t)
{
    struct transport_tls *s = t->tls;
    if (s->out.size == 0)
        return true;
    uv_buf_t buffer = {.base = s->out.data, .len = s->out.size};
    int n = uv_try_write((uv_stream_t *)&t->tcp, &buffer, 1);
    if (n < 0 && n != UV_EAGAIN) {
        transport_break(t, n);
        return false;
    }
    if (n > 0)
        t->taken_at = time_listened(env_now(t->env));
    if (n == (int)s->out.size) {
        buf_free(&s->out);
        return true;
    }
    buf_consume(&s->out, n > 0 ? (size_t)n : 0);
    push_later(t);
    return false;
}

static void seal(struct transport *t)
{
    struct transport_tls *s = t->tls;
    buf_reserve(&s->out, t->queued < SEAL_SIZE ? t->queued + 256 : SEAL_SIZE + 1024);
    for (size_t sealed = 0, size; sealed < SEAL_SIZE && t->queued > 0; sealed += size) {
        const char *data = transport_first(t, &size);
        size = size < SEAL_SIZE - sealed ? size : SEAL_SIZE - sealed;
        tls_session_seal(s->session, data, size, &s->out);
        transport_consume(t, size);
    }
    if (t->queued == 0 && t->finishing && !s->is_finished) {
        s->is_finished = true;
        tls_session_finish(s->session, &s->out);
    }
}

bool transport_tls_flush(struct transport *t)
{
    struct transport_tls *s = t->tls;
    bool has_more = t->queued > 0 || (t->finishing && !s->is_finished);
    for (unsigned seals = 0; s->phase == OPEN && has_more; seals++, has_more = t->queued > 0) {
        seal(t);
        if (seals == SEALS_MAX) {
            push_later(t); // the rest waits for the next turn
            return false;
        }
        if (!push(t))
            return false;
    }
    return push(t) && s->phase == OPEN;
}

size_t transport_tls_write_now(struct transport *t, const char *data, size_t size)
{
    struct transport_tls *s = t->tls;
    if (s->phase != OPEN || s->out.size > 0)
        return 0;
    size = size < SEAL_SIZE ? size : SEAL_SIZE;
    buf_reserve(&s->out, size + 1024);
    tls_session_seal(s->session, data, size, &s->out);
    push(t);
    return size; // all of it is on its way
}
