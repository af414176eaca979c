// SPDX-License-Identifier: Apache-2.0
//
// Repeats a request whose answer is provisional, because the core waits for executors. The pauses
// double. When the patience is over, the client gets the answer as it is.
//
// A request that waits for news is repeated as soon as the core has some.

#include <sys/param.h>

#include "base/mem.h"
#include "base/text.h"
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
    const char *awaited; // as in struct marathon_answer; NULL: nothing
    struct list link;    // in the server's `awaiting`
};

static void on_abort(void *ctx, struct http_request *)
{
    struct again *again = ctx;
    env_timer_cancel(again->server->env, &again->timer);
    list_remove(&again->link);
}

static void on_timer(struct timer *timer, struct instant now)
{
    struct again *again = CONTAINER_OF(timer, struct again, timer);
    list_remove(&again->link);
    http_on_abort(again->request, NULL, NULL);
    http_ask_core(again->server, again->request, now.mono - again->since, NULL);
}

void again_wake(void *ctx, const char *key)
{
    struct marathon_server *server = ctx;
    LIST_FOREACH (&server->awaiting, struct again, link, again)
        if (text_is_equal(again->awaited, key))
            env_timer_set(server->env, &again->timer, 0);
}

bool again_later(struct marathon_server *server, struct http_request *r,
                 const struct marathon_answer *answer, int64_t waited_ns)
{
    if (answer->awaited == NULL && (!answer->is_provisional || waited_ns >= PATIENCE_NS))
        return false;
    struct again *again = arena_alloc(http_arena(r), sizeof(*again));
    *again = (struct again){
        .server = server,
        .request = r,
        .since = env_now(server->env).mono - waited_ns,
        .timer.run = on_timer,
        .awaited = arena_strdup(http_arena(r), answer->awaited),
    };
    int64_t pause_ns = MIN(waited_ns + PAUSE_MIN_NS, PAUSE_MAX_NS);
    list_append(&server->awaiting, &again->link);
    http_on_abort(r, on_abort, again);
    env_timer_set(server->env, &again->timer, answer->awaited != NULL ? answer->wait_ns : pause_ns);
    server_touch(server); // the core's questions are effects
    return true;
}
