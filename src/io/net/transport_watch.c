// SPDX-License-Identifier: Apache-2.0
//
// Finds a peer whose machine is gone. TCP's keep-alive does not run while data is unacknowledged,
// and the kernel retransmits for a quarter of an hour. TCP_USER_TIMEOUT would shorten that, but it
// also ends a connection whose peer is alive and has only stopped reading. So a timer asks the
// kernel whether its retransmissions and probes are answered.

#include <netinet/tcp.h>

#include "base/mem.h"
#include "net/transport_internal.h"

enum { CHECKS_PER_TIMEOUT = 6 };

struct peer_watch {
    struct transport *transport;
    struct timer timer;
    int64_t timeout_ns;
    int64_t unanswered_since; // monotonic; 0: the peer answers
};

static void on_check_due(struct timer *timer, struct instant now)
{
    struct peer_watch *w = CONTAINER_OF(timer, struct peer_watch, timer);
    struct transport *t = w->transport;
    struct tcp_info info = {0};
    socklen_t size = sizeof(info);
    uv_os_fd_t fd;
    if (uv_fileno((uv_handle_t *)&t->tcp, &fd) == 0 &&
        getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) < 0)
        return; // a Unix domain socket
    int64_t acknowledged = now.mono - info.tcpi_last_ack_recv * NS_PER_MS;
    // A single probe may just be on its way.
    if (info.tcpi_retransmits == 0 && info.tcpi_probes <= 1)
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

void transport_watch_stop(struct transport *t)
{
    if (t->watch != NULL)
        env_timer_cancel(t->env, &t->watch->timer);
    mem_free(TAKE_PTR(t->watch));
}
