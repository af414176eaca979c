// SPDX-License-Identifier: Apache-2.0
//
// Repeats a request whose answer is provisional, because the core waits for executors. The pauses
// double. When the patience is over, the client gets the answer as it is.

#include "base/mem.h"
#include "marathond/internal.h"

#define PATIENCE_NS (4 * NS_PER_S)
#define PAUSE_MIN_NS (10 * NS_PER_MS)
#define PAUSE_MAX_NS (250 * NS_PER_MS)

// Lives in the request's arena.
struct again {
    struct marathon_server *server;
    struct http_request *request;
    int64_t since; // monotonic: when the core got the request first
    struct timer timer;
};

static void on_abort(void *ctx, struct http_request *)
{
    struct again *again = ctx;
    env_timer_cancel(again->server->env, &again->timer);
}

static void on_timer(struct timer *timer, struct instant now)
{
    struct again *again = CONTAINER_OF(timer, struct again, timer);
    http_on_abort(again->request, NULL, NULL);
    http_ask_core(again->server, again->request, now.mono - again->since, NULL);
}

bool again_later(struct marathon_server *server, struct http_request *r, int64_t waited_ns)
{
    if (waited_ns >= PATIENCE_NS)
        return false;
    struct again *again = arena_alloc(http_arena(r), sizeof(*again));
    *again = (struct again){
        .server = server,
        .request = r,
        .since = env_now(server->env).mono - waited_ns,
        .timer.run = on_timer,
    };
    int64_t pause_ns = waited_ns + PAUSE_MIN_NS;
    http_on_abort(r, on_abort, again);
    env_timer_set(server->env, &again->timer, pause_ns < PAUSE_MAX_NS ? pause_ns : PAUSE_MAX_NS);
    server_touch(server); // the core's questions are effects
    return true;
}
