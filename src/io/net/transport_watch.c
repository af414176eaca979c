// SPDX-License-Identifier: Apache-2.0
//
// Finds a peer whose machine is gone. TCP's keep-alive does not run while data is unacknowledged,
// and the kernel retransmits for a quarter of an hour. TCP_USER_TIMEOUT would shorten that, but it
// also ends a connection whose peer is alive and has only stopped reading. So a timer asks the
// kernel whether its retransmissions and probes are answered.

#include <netinet/tcp.h>

#include "base/mem.h"
#include "net/transport_internal.h"

// After a shorter outage, TCP's own retransmission comes within about three seconds.
#define STALL_NS (5 * NS_PER_S)
#define STALL_CHECK_NS (500 * NS_PER_MS) // while a stall is not certain yet

enum { CHECKS_PER_TIMEOUT = 6 };
// The kernel's probes of an idle connection. Their number is the most that Linux allows.
enum { PROBE_AFTER_S = 3, PROBE_INTERVAL_S = 1, PROBES_MAX = 127 };

struct peer_watch {
    struct transport *transport;
    struct timer timer;
    int64_t timeout_ns;
    int64_t unanswered_since; // monotonic; 0: the peer answers
    void (*on_stall)(void *ctx);
};

// Returns false for a Unix domain socket.
static bool read_info(struct transport *t, struct tcp_info *ret_info)
{
    socklen_t size = sizeof(*ret_info);
    uv_os_fd_t fd;
    *ret_info = (struct tcp_info){0};
    return uv_fileno((uv_handle_t *)&t->tcp, &fd) != 0 ||
           getsockopt(fd, IPPROTO_TCP, TCP_INFO, ret_info, &size) == 0;
}

// A single probe may just be on its way.
static bool is_unanswered(const struct tcp_info *info)
{
    return info->tcpi_retransmits > 0 || info->tcpi_probes > 1;
}

static void on_check_due(struct timer *timer, struct instant now)
{
    struct peer_watch *w = CONTAINER_OF(timer, struct peer_watch, timer);
    struct transport *t = w->transport;
    struct tcp_info info;
    if (!read_info(t, &info))
        return;
    int64_t acknowledged = now.mono - info.tcpi_last_ack_recv * NS_PER_MS;
    if (!is_unanswered(&info))
        w->unanswered_since = 0;
    else if (w->unanswered_since == 0 || acknowledged > w->unanswered_since)
        w->unanswered_since = now.mono;
    if (w->unanswered_since != 0 && now.mono - w->unanswered_since >= w->timeout_ns)
        transport_break(t, UV_ETIMEDOUT);
    else
        env_timer_set(t->env, timer, w->timeout_ns / CHECKS_PER_TIMEOUT);
}

void transport_watch_peer(struct transport *t, int64_t timeout_ns)
{
    if (t->watch != NULL)
        return;
    t->watch = mem_zalloc(sizeof(*t->watch));
    t->watch->transport = t;
    t->watch->timeout_ns = timeout_ns;
    t->watch->timer.run = on_check_due;
    env_timer_set(t->env, &t->watch->timer, timeout_ns / CHECKS_PER_TIMEOUT);
}

static void on_stall_check_due(struct timer *timer, struct instant)
{
    struct peer_watch *w = CONTAINER_OF(timer, struct peer_watch, timer);
    struct transport *t = w->transport;
    struct tcp_info info;
    if (!read_info(t, &info))
        return;
    uint32_t silent_ms = info.tcpi_last_ack_recv < info.tcpi_last_data_recv
                             ? info.tcpi_last_ack_recv
                             : info.tcpi_last_data_recv;
    int64_t left_ns = STALL_NS - silent_ms * NS_PER_MS;
    if (left_ns > 0 || !is_unanswered(&info))
        env_timer_set(t->env, timer, left_ns > STALL_CHECK_NS ? left_ns : STALL_CHECK_NS);
    else if (w->on_stall != NULL)
        w->on_stall(t->ctx);
    else
        transport_break(t, UV_ETIMEDOUT);
}

static void probe_when_idle(struct transport *t)
{
    static const int options[][2] = {
        {TCP_KEEPIDLE, PROBE_AFTER_S},
        {TCP_KEEPINTVL, PROBE_INTERVAL_S},
        {TCP_KEEPCNT, PROBES_MAX},
    };
    uv_os_fd_t fd;
    if (uv_fileno((uv_handle_t *)&t->tcp, &fd) != 0)
        return;
    for (size_t i = 0; i < ARRAY_COUNT(options); i++)
        (void)setsockopt(fd, IPPROTO_TCP, options[i][0], &options[i][1], sizeof(int));
}

void transport_watch_stall(struct transport *t, void (*on_stall)(void *ctx))
{
    transport_watch_stop(t);
    probe_when_idle(t);
    t->watch = mem_zalloc(sizeof(*t->watch));
    t->watch->transport = t;
    t->watch->on_stall = on_stall;
    t->watch->timer.run = on_stall_check_due;
    env_timer_set(t->env, &t->watch->timer, STALL_NS);
}

void transport_watch_stop(struct transport *t)
{
    if (t->watch != NULL)
        env_timer_cancel(t->env, &t->watch->timer);
    mem_free(TAKE_PTR(t->watch));
}
