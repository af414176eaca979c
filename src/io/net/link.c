// SPDX-License-Identifier: Apache-2.0
//
// The agent link on top of a transport. It is opened by an HTTP upgrade and then carries frames.
// Callbacks may free the link, since its memory is freed only at the end of the turn.

#include "net/link.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/shared_bytes.h"
#include "net/answer.h"
#include "net/frame.h"
#include "net/protocol.h"
#include "net/tls_context.h"
#include "net/transport_internal.h"

#define LINK_MAGIC UINT32_C(0x4c494e4b)

#define OPEN_LIMIT_NS (15 * NS_PER_S)
#define UPGRADE_LIMIT_NS (60 * NS_PER_S) // for a server that has just answered, and may be busy
#define SEND_PAUSE_NS (20 * NS_PER_S)    // longer than the default time between pings
#define SILENCE_LIMIT_NS (60 * NS_PER_S)

enum { QUEUE_SIZE_MAX = 64 * 1024 * 1024, REDIRECT_SIZE_MAX = 200 };

// CONNECTING -> ASKING [-> CHECKING] -> OPEN on the client's side, UPGRADING -> OPEN on the
// server's; any -> CLOSED. While CHECKING, a server without a protocol number is asked its release.
enum link_state {
    LINK_CONNECTING,
    LINK_ASKING,
    LINK_CHECKING,
    LINK_UPGRADING,
    LINK_OPEN,
    LINK_CLOSED,
};

struct link {
    uint32_t magic;
    enum link_state state;
    bool dead; // link_free was called
    bool is_vital;
    int refusal;
    const char *path; // client side
    struct env *env;
    struct transport *transport;
    struct link_callbacks callbacks;
    void (*on_stall)(void *ctx, struct link *link); // NULL: it is not watched
    void *ctx;
    char *host;                   // client side
    char *headers;                // further lines of the opening request, or NULL
    struct answer_reader *answer; // client side, until it is open
    char *server_host;            // with the next two: for `query`; NULL: it is not checked
    uint16_t server_port;
    bool is_plain;
    struct protocol_query *query; // while CHECKING
    struct buf unread;            // what came behind the server's answer
    struct buf early;             // frames sent before the link is open
    struct frame_reader frames;
    int64_t sent_at;
    int64_t received_at; // on the listening clock
    struct timer timer;
    struct env_hook hook; // frees a dead link, or reports an overflow
    char peer[TRANSPORT_NAME_SIZE];
    char *local_ip; // client side, once it is open
};

static const struct transport_callbacks transport_callbacks;

// ---- life ----

static void link_release(struct link *link)
{
    if (link->answer != NULL) {
        answer_free(link->answer);
        mem_free(link->answer);
    }
    buf_free(&link->early);
    buf_free(&link->unread);
    mem_free(link->server_host);
    frame_reader_free(&link->frames);
    mem_free(link->host);
    mem_free(link->headers);
    mem_free(link->local_ip);
    link->magic = 0;
    mem_free(link);
}

static void link_shut(struct link *link)
{
    link->state = LINK_CLOSED;
    link->transport = transport_close(link->transport);
    link->query = protocol_query_free(link->query);
    env_timer_cancel(link->env, &link->timer);
}

// Ends the link and tells its owner, who may free it then or later.
static void link_fail(struct link *link, int code, const char *text)
{
    if (link->state == LINK_CLOSED)
        return;
    link_shut(link);
    struct error err;
    error_set(&err, code, "%s", text);
    if (!link->dead && link->callbacks.on_close != NULL)
        link->callbacks.on_close(link->ctx, link, &err);
}

static void on_link_hook(struct env_hook *hook, struct instant)
{
    struct link *link = CONTAINER_OF(hook, struct link, hook);
    CHECK(link->magic == LINK_MAGIC);
    if (link->dead)
        link_release(link);
    else
        link_fail(link, -ENOBUFS, "the peer does not read what it is sent");
}

struct link *link_free(struct link *link)
{
    if (link == NULL)
        return NULL;
    CHECK(link->magic == LINK_MAGIC && !link->dead);
    link->dead = true;
    if (link->state == LINK_UPGRADING)
        return NULL; // on_upgraded ends it
    if (link->state != LINK_CLOSED)
        link_shut(link);
    if (link->answer != NULL)
        answer_stop(link->answer);
    env_at_turn_end(link->env, &link->hook);
    return NULL;
}

static void on_timer(struct timer *timer, struct instant now)
{
    struct link *link = CONTAINER_OF(timer, struct link, timer);
    CHECK(link->magic == LINK_MAGIC);
    if (link->state != LINK_OPEN) {
        link_fail(link, -ETIMEDOUT, "the link was not opened in time");
        return;
    }
    if (time_listened(now) >= link->received_at + SILENCE_LIMIT_NS) {
        link_fail(link, -ETIMEDOUT, "nothing was heard from the peer");
        return;
    }
    if (now.mono >= link->sent_at + SEND_PAUSE_NS)
        link_send(link, 0, NULL, 0);
    int64_t next = link->sent_at + SEND_PAUSE_NS;
    int64_t silence = link->received_at + SILENCE_LIMIT_NS + now.behind;
    timer_set(env_timers(link->env), &link->timer, next < silence ? next : silence);
}

static struct link *link_new(struct env *env, const struct link_callbacks *callbacks, void *ctx)
{
    struct link *link = mem_zalloc(sizeof(*link));
    link->magic = LINK_MAGIC;
    link->env = env;
    link->path = LINK_PATH;
    link->callbacks = *callbacks;
    link->ctx = ctx;
    link->timer.run = on_timer;
    list_init(&link->hook.link);
    link->hook.run = on_link_hook;
    frame_reader_init(&link->frames, LINK_FRAME_SIZE_MAX);
    return link;
}

// ---- frames ----

static bool on_frame(void *ctx, uint32_t channel, const void *data, size_t size)
{
    struct link *link = CHECK_CAST(link, LINK_MAGIC, ctx);
    if (channel != 0 && link->callbacks.on_frame != NULL) {
        struct env *env = link->env;
        env_step(env, ENV_STEP_MESSAGE, link->peer);
        link->callbacks.on_frame(link->ctx, link, channel, data, size);
        env_step(env, ENV_STEP_OTHER, "");
    }
    return link->state == LINK_OPEN;
}

static void take_frames(struct link *link, const void *data, size_t size)
{
    link->received_at = time_listened(env_now(link->env));
    int r = frame_reader_feed(&link->frames, data, size, on_frame, link);
    if (r < 0)
        link_fail(link, r, "a frame beyond the limit of size");
}

// False: the link is closed, or will be since its peer does not read.
static bool takes_frames(struct link *link)
{
    CHECK(link->magic == LINK_MAGIC && !link->dead);
    if (link->state == LINK_CLOSED)
        return false;
    bool is_stuck = link->state == LINK_OPEN ? transport_is_stuck(link->transport, QUEUE_SIZE_MAX)
                                             : link->early.size > QUEUE_SIZE_MAX;
    if (is_stuck)
        env_at_turn_end(link->env, &link->hook);
    return !is_stuck;
}

int link_send(struct link *link, uint32_t channel, const void *data, size_t size)
{
    if (size > LINK_FRAME_SIZE_MAX)
        return -EMSGSIZE;
    if (!takes_frames(link))
        return 0;
    if (link->state != LINK_OPEN) {
        char head[FRAME_HEAD_SIZE];
        frame_put_head(head, channel, size);
        buf_append(&link->early, head, sizeof(head));
        buf_append(&link->early, data, size);
        return 0;
    }
    char *at = transport_reserve(link->transport, FRAME_HEAD_SIZE + size);
    frame_put_head(at, channel, size);
    if (size > 0)
        memcpy(at + FRAME_HEAD_SIZE, data, size);
    transport_commit(link->transport, FRAME_HEAD_SIZE + size);
    link->sent_at = env_now(link->env).mono;
    return 0;
}

int link_send_shared(struct link *link, uint32_t channel, const struct buf *head,
                     struct shared_bytes *shared, const void *tail, size_t tail_size)
{
    size_t size = head->size + shared->size + tail_size;
    if (size > LINK_FRAME_SIZE_MAX)
        return -EMSGSIZE;
    if (!takes_frames(link))
        return 0;
    CHECK(link->state == LINK_OPEN);
    frame_put_head(transport_reserve(link->transport, FRAME_HEAD_SIZE), channel, size);
    transport_commit(link->transport, FRAME_HEAD_SIZE);
    transport_write(link->transport, head->data, head->size);
    transport_write_shared(link->transport, shared);
    transport_write(link->transport, tail, tail_size);
    link->sent_at = env_now(link->env).mono;
    return 0;
}

size_t link_queued(const struct link *link)
{
    return link->early.size + (link->state == LINK_OPEN ? transport_queued(link->transport) : 0);
}

// Switches the transport to frames.
static void link_open(struct link *link)
{
    struct instant now = env_now(link->env);
    link->state = LINK_OPEN;
    link->sent_at = now.mono;
    link->received_at = time_listened(now);
    transport_prefer(link->transport);
    if (link->is_vital)
        transport_read_always(link->transport);
    env_timer_set(link->env, &link->timer, SEND_PAUSE_NS);
    transport_write(link->transport, link->early.data, link->early.size);
    buf_free(&link->early);
    transport_read(link->transport, true);
}

// ---- the server's side ----

static void on_upgraded(void *ctx, struct transport *transport, const void *extra, size_t size)
{
    struct link *link = CHECK_CAST(link, LINK_MAGIC, ctx);
    link->transport = transport;
    if (link->dead) {
        link_shut(link);
        env_at_turn_end(link->env, &link->hook);
        return;
    }
    if (transport == NULL) {
        link_fail(link, -ECONNRESET, "the connection went before the link was open");
        return;
    }
    transport_set_owner(transport, &transport_callbacks, link);
    link_open(link);
    if (size > 0)
        take_frames(link, extra, size);
}

static bool has_token(const char *value, const char *token)
{
    size_t size = strlen(token);
    while (value != NULL && *value != '\0') {
        value += strspn(value, " \t,");
        size_t length = strcspn(value, " \t,");
        if (length == size && strncasecmp(value, token, size) == 0)
            return true;
        value += length;
    }
    return false;
}

struct link *link_accept(struct env *env, struct http_request *request,
                         const struct link_callbacks *callbacks, void *ctx)
{
    if (strcmp(http_method(request), "GET") != 0) {
        http_respond_text(request, 405, "A link is opened with GET\n");
        return NULL;
    }
    if (!has_token(http_get_header(request, "Connection"), "upgrade") ||
        !has_token(http_get_header(request, "Upgrade"), LINK_PROTOCOL)) {
        struct http_header headers[] = {{"Upgrade", LINK_PROTOCOL}};
        static const char text[] = "Only agents speak here, over " LINK_PROTOCOL "\n";
        http_respond(request, 426, "text/plain; charset=utf-8", text, sizeof(text) - 1, headers, 1);
        return NULL;
    }
    struct link *link = link_new(env, callbacks, ctx);
    link->state = LINK_UPGRADING;
    // No timeout is needed yet: the HTTP server always calls on_upgraded().
    http_peer(request, link->peer);
    http_add_answer_header(request, PROTOCOL_HEADER, PROTOCOL_TEXT);
    http_upgrade(request, LINK_PROTOCOL, on_upgraded, link);
    return link;
}

// ---- the client's side ----

// Extracts "host:port" from "//host:port/path" or "http://host:port/path".
static bool redirect_target(const char *location, char ret_target[REDIRECT_SIZE_MAX])
{
    const char *at = location != NULL ? strstr(location, "//") : NULL;
    if (at == NULL)
        return false;
    at += 2;
    size_t size = strcspn(at, "/?#");
    if (size == 0 || size >= REDIRECT_SIZE_MAX)
        return false;
    memcpy(ret_target, at, size);
    ret_target[size] = '\0';
    return true;
}

// Fails the link unless this program works with a server of that protocol number.
static bool require_protocol(struct link *link, unsigned number)
{
    struct error err;
    if (protocol_check(number, "its release", "this daemon", &err) == 0)
        return true;
    link_fail(link, err.code, err.text);
    return false;
}

static void on_checked(void *ctx, unsigned number)
{
    struct link *link = CHECK_CAST(link, LINK_MAGIC, ctx);
    link->query = NULL;
    if (!require_protocol(link, number))
        return;
    link_open(link);
    if (link->callbacks.on_open != NULL)
        link->callbacks.on_open(link->ctx, link);
    answer_free(link->answer);
    mem_free(TAKE_PTR(link->answer));
    if (link->state == LINK_OPEN && link->unread.size > 0)
        take_frames(link, link->unread.data, link->unread.size);
    buf_free(&link->unread);
}

static void take_answer(struct link *link, const char *data, size_t size)
{
    size_t used;
    enum answer_result result = answer_feed(link->answer, data, size, &used);
    int status = link->answer->parser.status_code;
    if (result == ANSWER_IS_BAD) {
        link_fail(link, -EBADMSG, link->answer->bad_text);
    } else if (result == ANSWER_IS_WHOLE && status == 101) {
        unsigned number = protocol_of_header(answer_header(link->answer, PROTOCOL_HEADER));
        buf_append(&link->unread, data + used, size - used);
        if (number != PROTOCOL_NONE || link->server_host == NULL) {
            on_checked(link, number);
            return;
        }
        link->state = LINK_CHECKING;
        transport_read(link->transport, false);
        link->query = protocol_query_new(link->env, link->server_host, link->server_port,
                                         link->is_plain, on_checked, link);
    } else if (link->answer->head_told) {
        if (!require_protocol(link,
                              protocol_of_header(answer_header(link->answer, PROTOCOL_HEADER))))
            return;
        char text[REDIRECT_SIZE_MAX];
        const char *location = answer_header(link->answer, "Location");
        if (status >= 300 && status < 400 && redirect_target(location, text)) {
            link_fail(link, -EREMCHG, text);
            return;
        }
        snprintf(text, sizeof(text), "the link was refused: %d %s%s", status, http_reason(status),
                 status == 404   ? ". It is no master of Meseta; one of Apache Mesos takes only "
                                   "agents of Apache Mesos"
                 : status == 426 ? ". The master speaks TLS only (--ssl_enabled)"
                 : status == 401 && tls_is_on() && tls_active_settings()->is_of_member
                     ? ". This machine's certificate has expired or is not valid yet, or the "
                       "machine was removed; see the clocks, and the log of mesos-door"
                 : status == 401 ? ". The master knows no such principal, or another secret of it "
                                   "(--credential)"
                                 : "");
        link->refusal = status;
        link_fail(link, -ECONNREFUSED, text);
    }
}

static void on_connect(void *ctx, const struct error *err)
{
    struct link *link = CHECK_CAST(link, LINK_MAGIC, ctx);
    if (err != NULL) {
        link_fail(link, err->code, err->text);
        return;
    }
    transport_peer(link->transport, link->peer);
    char local_ip[TRANSPORT_NAME_SIZE];
    transport_local_ip(link->transport, local_ip);
    link->local_ip = mem_strdup(local_ip);
    link->state = LINK_ASKING;
    link->answer = mem_zalloc(sizeof(*link->answer));
    answer_start(link->answer, false, NULL, NULL);
    struct buf head AUTO_BUF = BUF_INIT;
    buf_printf(&head,
               "GET %s HTTP/1.1\r\nHost: %s\r\nConnection: Upgrade\r\n"
               "Upgrade: " LINK_PROTOCOL "\r\n" PROTOCOL_HEADER ": " PROTOCOL_TEXT "\r\n%s\r\n",
               link->path, link->host, link->headers != NULL ? link->headers : "");
    transport_write(link->transport, head.data, head.size);
    transport_read(link->transport, true);
}

struct link *link_connect(struct env *env, const char *host, uint16_t port,
                          const struct link_callbacks *callbacks, void *ctx)
{
    struct link *link = link_new(env, callbacks, ctx);
    bool bare_ip6 = strchr(host, ':') != NULL && host[0] != '[';
    env_timeout_set(env, &link->timer, OPEN_LIMIT_NS);
    link->host = mem_printf(bare_ip6 ? "[%s]:%u" : "%s:%u", host, port);
    link->transport = transport_connect(env, host, port, &transport_callbacks, link);
    return link;
}

struct link *link_connect_from(struct env *env, const char *source, const char *host, uint16_t port,
                               const struct link_callbacks *callbacks, void *ctx)
{
    struct link *link = link_new(env, callbacks, ctx);
    env_timeout_set(env, &link->timer, OPEN_LIMIT_NS);
    link->host = mem_printf("%s:%u", host, port);
    link->transport = transport_connect_from(env, source, host, port, &transport_callbacks, link);
    return link;
}

// The owner has added its headers by now.
static void on_request_due(struct timer *timer, struct instant)
{
    struct link *link = CONTAINER_OF(timer, struct link, timer);
    timer->run = on_timer;
    env_timeout_set(link->env, timer, UPGRADE_LIMIT_NS);
    on_connect(link, NULL);
}

struct link *link_connect_over(struct env *env, struct transport *transport, const char *host,
                               const struct link_callbacks *callbacks, void *ctx)
{
    struct link *link = link_new(env, callbacks, ctx);
    link->host = mem_strdup(host);
    link->transport = transport;
    transport_set_owner(transport, &transport_callbacks, link);
    link->timer.run = on_request_due;
    env_timer_set(env, &link->timer, 0);
    return link;
}

const char *link_header(const struct link *link, const char *name)
{
    return answer_header(link->answer, name);
}

void link_add_header(struct link *link, const char *name, const char *value)
{
    CHECK(link->magic == LINK_MAGIC && link->state == LINK_CONNECTING);
    AUTO_FREE char *former = link->headers;
    link->headers = mem_printf("%s%s: %s\r\n", former != NULL ? former : "", name, value);
}

void link_set_authorization(struct link *link, const char *value)
{
    if (value != NULL)
        link_add_header(link, "Authorization", value);
}

void link_server_key(const struct link *link, char ret_key[TLS_FINGERPRINT_SIZE])
{
    const struct tls_session *session = transport_tls_session(link->transport);
    ret_key[0] = '\0';
    if (session != NULL && (tls_active_trust() != NULL || tls_active_trust_finder() != NULL))
        tls_find_fingerprint(SSL_get0_peer_certificate(tls_session_ssl(session)), ret_key);
}

void link_speak_plainly(struct link *link)
{
    link->is_plain = true;
    transport_speak_plainly(link->transport);
}

void link_check_release(struct link *link, const char *host, uint16_t port)
{
    link->server_host = mem_strdup(host);
    link->server_port = port;
}

int link_refusal(const struct link *link)
{
    return link->refusal;
}

// ---- both ----

void link_make_vital(struct link *link, const char *path, size_t frame_size_max)
{
    CHECK(link->magic == LINK_MAGIC && link->state != LINK_OPEN);
    link->is_vital = true;
    link->path = path;
    link->frames.size_max = frame_size_max;
}

static void on_transport_stall(void *ctx)
{
    struct link *link = CHECK_CAST(link, LINK_MAGIC, ctx);
    link->on_stall(link->ctx, link);
}

void link_watch_stall(struct link *link, void (*on_stall)(void *ctx, struct link *link))
{
    link->on_stall = on_stall;
    transport_watch_stall(link->transport, on_transport_stall);
}

static void on_read(void *ctx, const void *data, size_t size)
{
    struct link *link = CHECK_CAST(link, LINK_MAGIC, ctx);
    if (link->state == LINK_ASKING)
        take_answer(link, data, size);
    else if (link->state == LINK_CHECKING)
        buf_append(&link->unread, data, size);
    else if (link->state == LINK_CONNECTING)
        link_fail(link, -EPROTO, "the server has sent data before the request");
    else
        take_frames(link, data, size);
}

static void on_end(void *ctx, int code)
{
    struct link *link = CHECK_CAST(link, LINK_MAGIC, ctx);
    link_fail(link, code != 0 ? code : -ECONNRESET,
              code != 0 ? transport_why(link->transport, code) : "the peer closed the link");
}

static const struct transport_callbacks transport_callbacks = {
    .on_connect = on_connect,
    .on_read = on_read,
    .on_end = on_end,
};

const char *link_peer(const struct link *link)
{
    return link->peer;
}

const char *link_local_ip(const struct link *link)
{
    return link->local_ip != NULL ? link->local_ip : "";
}
