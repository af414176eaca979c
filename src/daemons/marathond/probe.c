// SPDX-License-Identifier: Apache-2.0
//
// Sends readiness, health and autoscaling probes to tasks. After a probe times out, that task is
// probed through a second pool until it responds. So silent tasks never delay the others.

#include <string.h>
#include <sys/resource.h>

#include "base/mem.h"
#include "marathond/asker.h"
#include "marathond/internal.h"

enum {
    UNDER_WAY_MAX = 1024,
    SILENT_MAX = 10000, // ended tasks stay in the map, so it is cleared at this size
};

// libcurl's timeout runs in real time. If this process was stopped or behind for much of it, the
// task is not to blame, and the probe is repeated. Returns whether it was.
static bool repeat_if_unheard(struct marathon_server *server, struct question *q)
{
    int64_t listened = time_listened(env_now(server->env)) - time_listened(q->asked);
    if (!q->is_late || listened >= q->timeout_ns / 4 * 3)
        return false;
    struct question *again = mem_zalloc(sizeof(*again));
    again->id = TAKE_PTR(q->id);
    again->url = TAKE_PTR(q->url);
    again->is_connection = q->is_connection;
    again->is_ipv6 = q->is_ipv6;
    again->takes_any_peer = q->takes_any_peer;
    again->timeout_ns = q->timeout_ns;
    again->asked = q->asked;
    asker_ask(map_has(&server->silent, again->id) && server->patient != NULL ? server->patient
                                                                             : server->prober,
              again);
    return true;
}

static void on_answer(void *ctx, struct question *q)
{
    struct marathon_server *server = ctx;
    if (repeat_if_unheard(server, q))
        return;
    if (server->silent.count >= SILENT_MAX)
        map_clear(&server->silent);
    if (q->is_late)
        map_put(&server->silent, q->id, server);
    else
        map_remove(&server->silent, q->id);
    marathon_take_probe(server->core, q->id, q->status, q->type,
                        q->answer.size > 0 ? q->answer.data : "", env_now(server->env));
    server_touch(server);
}

// Each probe needs a socket. A pool may use an eighth of the limit on open files.
static struct asker *make_asker(struct marathon_server *server)
{
    struct rlimit files = {.rlim_cur = UNDER_WAY_MAX};
    getrlimit(RLIMIT_NOFILE, &files);
    size_t most = files.rlim_cur / 8 < UNDER_WAY_MAX ? files.rlim_cur / 8 : UNDER_WAY_MAX;
    return asker_new(server->env, most > 0 ? most : 1, on_answer, server);
}

// Percent-encodes spaces and control characters, which users may write in a path.
static void put_path(struct buf *url, const char *path)
{
    if (path[0] != '/')
        buf_putc(url, '/');
    for (const char *at = path; *at != '\0'; at++)
        if ((unsigned char)*at <= ' ' || *at == 0x7f)
            buf_printf(url, "%%%02X", (unsigned)(unsigned char)*at);
        else
            buf_putc(url, *at);
}

static char *make_url(const struct marathon_probe *order, const char *host)
{
    AUTO_BUF struct buf url = BUF_INIT;
    buf_printf(&url, strchr(host, ':') != NULL ? "%s://[%s]:%u" : "%s://%s:%u",
               order->protocol == MARATHON_HTTPS ? "https" : "http", host, (unsigned)order->port);
    if (order->protocol != MARATHON_TCP)
        put_path(&url, order->path);
    return buf_take(&url);
}

void probe_send(void *ctx, const struct marathon_probe *order)
{
    struct marathon_server *server = ctx;
    struct asker **asker = map_has(&server->silent, order->id) ? &server->patient : &server->prober;
    if (*asker == NULL)
        *asker = make_asker(server);
    struct question *q = mem_zalloc(sizeof(*q));
    q->id = mem_strdup(order->id);
    q->url = make_url(order, order->host);
    q->other_url = order->agent_ip != NULL ? make_url(order, order->agent_ip) : NULL;
    q->is_connection = order->protocol == MARATHON_TCP;
    q->is_ipv6 = order->is_ipv6;
    q->takes_any_peer = true; // Marathon does not verify certificates either
    q->timeout_ns = order->timeout_ns;
    q->asked = env_now(server->env);
    asker_ask(*asker, q);
}

void probe_free(struct marathon_server *server)
{
    server->prober = asker_free(server->prober);
    server->patient = asker_free(server->patient);
    map_free(&server->silent);
}
