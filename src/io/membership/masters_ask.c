// SPDX-License-Identifier: Apache-2.0
//
// Each master gets a socket that does not block:  connect -> handshake -> request -> response.

#include "membership/masters_ask.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>

#include "auth/roster_address.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "net/address.h"
#include "net/answer.h"
#include "net/tls_session.h"

#define PATIENCE_NS (5 * NS_PER_S)

enum { PIECE_SIZE = 16 * 1024 };

// The talk with one master. Its steps return one of these, or a negative code with `trouble`.
enum { GOES_ON = 0, IS_ANSWERED = 1 };
struct talk {
    struct roster_address name;
    struct address address;
    struct addrinfo *found;
    const struct addrinfo *next;
    int fd; // -1: the talk is over
    bool is_connected, is_open;
    struct tls_session *session;
    struct buf request; // plain
    struct buf out;     // encrypted, and not sent yet
    struct answer_reader answer;
    struct buf body;
    struct error trouble;
};

static int fail_by_errno(struct talk *t, int code)
{
    return error_set(&t->trouble, -code, "%s", strerror(code));
}

// ---- connecting ----

// Connects to the next address. `code` says why the former address has failed.
static int connect_to_next(struct talk *t, int code)
{
    while (t->next != NULL) {
        const struct addrinfo *to = t->next;
        t->next = to->ai_next;
        fd_close_at(&t->fd);
        t->fd = socket(to->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        if (t->fd >= 0 &&
            (connect(t->fd, to->ai_addr, to->ai_addrlen) == 0 || errno == EINPROGRESS))
            return GOES_ON;
        code = errno;
    }
    return fail_by_errno(t, code);
}

static void on_head(void *, int status)
{
    (void)status;
}

static void on_data(void *ctx, const void *data, size_t size)
{
    buf_append(ctx, data, size);
}

static int begin(struct talk *t, struct tls_trust *trust, const char *target, const char *body)
{
    static const struct answer_callbacks callbacks = {.on_head = on_head, .on_data = on_data};
    static const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
    char port[TEXT_U64_SIZE + 1];
    int r = address_parse(t->name.text, ADDRESS_PORT_MASTER, &t->address, &t->trouble);
    if (r < 0)
        return r;
    text_format(port, sizeof(port), "%u", (unsigned)t->address.port);
    r = getaddrinfo(t->address.host, port, &hints, &t->found);
    if (r != 0)
        return error_set(&t->trouble, -EHOSTUNREACH, "%s", gai_strerror(r));
    t->next = t->found;
    t->session = tls_session_new(t->address.host, &(struct tls_goal){.trust = trust});
    buf_printf(&t->request, "%s %s HTTP/1.1\r\nHost: %s\r\nConnection: close\r\n",
               body != NULL ? "POST" : "GET", target, t->name.text);
    if (body != NULL)
        buf_printf(&t->request, "Content-Type: application/json\r\nContent-Length: %zu\r\n",
                   strlen(body));
    buf_printf(&t->request, "\r\n%s", body != NULL ? body : "");
    buf_init(&t->body, 2 * (size_t)ROSTER_SIZE_MAX);
    answer_start(&t->answer, false, &callbacks, &t->body);
    return connect_to_next(t, EHOSTUNREACH);
}

// ---- talking ----

// Advances the handshake. The request leaves only after the trust has accepted the server.
static int shake(struct talk *t, const char *data, size_t size, size_t *ret_used)
{
    int r = tls_session_shake(t->session, data, size, ret_used, &t->out, &t->trouble);
    t->is_open = r == TLS_DONE;
    if (t->is_open)
        tls_session_seal(t->session, t->request.data, t->request.size, &t->out);
    return r < 0 ? r : GOES_ON;
}

static int finish_connecting(struct talk *t)
{
    int code = 0;
    size_t used;
    socklen_t size = sizeof(code);
    if (getsockopt(t->fd, SOL_SOCKET, SO_ERROR, &code, &size) < 0)
        code = errno;
    if (code != 0)
        return connect_to_next(t, code);
    t->is_connected = true;
    return shake(t, "", 0, &used);
}

static int take_response(struct talk *t, const char *data, size_t size)
{
    char plain[PIECE_SIZE + TLS_RECORD_SIZE_MAX];
    size_t plain_size, used;
    int r = tls_session_open(t->session, data, size, plain, sizeof(plain), &plain_size, &t->out,
                             &t->trouble);
    if (r < 0 || plain_size == 0)
        return r < 0 ? r : GOES_ON;
    enum answer_result result = answer_feed(&t->answer, plain, plain_size, &used);
    if (result == ANSWER_IS_BAD || t->body.overflow)
        return error_set(&t->trouble, -EPROTO, "its answer cannot be read");
    return result == ANSWER_IS_WHOLE ? IS_ANSWERED : GOES_ON;
}

static bool is_early(int code)
{
    return code == EAGAIN || code == EINTR;
}

static int read_some(struct talk *t)
{
    char piece[PIECE_SIZE];
    size_t used = 0;
    ssize_t size = recv(t->fd, piece, sizeof(piece), 0);
    if (size < 0)
        return is_early(errno) ? GOES_ON : fail_by_errno(t, errno);
    if (size == 0)
        return error_set(&t->trouble, -ECONNRESET, "it has closed the connection");
    int r = t->is_open ? GOES_ON : shake(t, piece, (size_t)size, &used);
    if (r < 0 || !t->is_open || used == (size_t)size)
        return r;
    return take_response(t, piece + used, (size_t)size - used);
}

static int write_some(struct talk *t)
{
    ssize_t size = send(t->fd, t->out.data, t->out.size, MSG_NOSIGNAL);
    if (size < 0)
        return is_early(errno) ? GOES_ON : fail_by_errno(t, errno);
    buf_consume(&t->out, (size_t)size);
    return GOES_ON;
}

static bool waits_to_write(const struct talk *t)
{
    return !t->is_connected || t->out.size > 0;
}

static int step(struct talk *t)
{
    if (!t->is_connected)
        return finish_connecting(t);
    return t->out.size > 0 ? write_some(t) : read_some(t);
}

// ---- all masters ----

// Returns true once `on_answer` has.
static bool run(struct talk *talks, size_t count, masters_answer_fn *on_answer, void *ctx)
{
    AUTO_FREE struct pollfd *polls = mem_zalloc(count * sizeof(*polls));
    int64_t deadline = (int64_t)uv_hrtime() + PATIENCE_NS;
    for (;;) {
        bool is_busy = false;
        for (size_t i = 0; i < count; i++) {
            polls[i] =
                (struct pollfd){talks[i].fd, waits_to_write(&talks[i]) ? POLLOUT : POLLIN, 0};
            is_busy = is_busy || talks[i].fd >= 0;
        }
        int64_t left_ms = (deadline - (int64_t)uv_hrtime()) / NS_PER_MS;
        if (!is_busy || left_ms <= 0)
            return false;
        (void)poll(polls, count, (int)left_ms);
        for (size_t i = 0; i < count; i++) {
            struct talk *t = &talks[i];
            int r = polls[i].revents != 0 ? step(t) : GOES_ON;
            if (r != GOES_ON)
                fd_close_at(&t->fd);
            if (r == IS_ANSWERED && on_answer(ctx, t->answer.parser.status_code, &t->body))
                return true;
        }
    }
}

// Appends why the master has not answered, if it has not.
static void end(struct talk *t, struct buf *why)
{
    if (t->fd >= 0 || t->trouble.code != 0)
        buf_printf(why, "%s%s: %s", why->size > 0 ? "; " : "", t->name.text,
                   t->fd >= 0 ? "no answer in time" : t->trouble.text);
    fd_close_at(&t->fd);
    if (t->found != NULL)
        freeaddrinfo(t->found);
    tls_session_free(t->session);
    answer_free(&t->answer);
    buf_free(&t->request);
    buf_free(&t->out);
    buf_free(&t->body);
}

int masters_ask(const struct roster *roster, const char *target, const char *body,
                masters_answer_fn *on_answer, void *ctx, struct error *err)
{
    const Meseta__Roster__Roster *message = roster_message(roster);
    struct tls_trust *trust;
    int r = tls_trust_new(&(struct tls_trust_options){.roster = roster}, &trust, err);
    if (r < 0)
        return r;
    AUTO_FREE struct talk *talks = mem_zalloc(message->n_masters * sizeof(*talks));
    for (size_t i = 0; i < message->n_masters; i++) {
        talks[i].name = roster_master_address(message->masters[i]);
        talks[i].fd = -1;
        if (begin(&talks[i], trust, target, body) < 0)
            fd_close_at(&talks[i].fd);
    }
    bool is_done = run(talks, message->n_masters, on_answer, ctx);
    AUTO_BUF struct buf why = BUF_INIT;
    for (size_t i = 0; i < message->n_masters; i++)
        end(&talks[i], &why);
    tls_trust_release(trust);
    return is_done ? 0 : error_set(err, -EAGAIN, "%s", why.size > 0 ? why.data : "none leads");
}
