// SPDX-License-Identifier: Apache-2.0
//
// The service's question for the master's list of nodes, as src/daemons/marathond asks it. The
// master's real code writes each agent, and the service's real code reads the list. The answer
// takes its time, so it may be outdated when it comes. Under faults some get lost.

#include "marathon/agents/node_list.h"
#include "marathon/agents/room.h"
#include "sim/process.h"
#include "sim/services.h"

static void on_answer(struct timer *timer, struct instant now)
{
    (void)now;
    struct service_host *host = CONTAINER_OF(timer, struct service_host, nodes_timer);
    struct sim *sim = host->all->sim;
    const struct buf *text = &host->listed_nodes;
    struct node_list *list = text->size > 0 ? node_list_new() : NULL;
    struct error err;
    if (list != NULL && node_list_read(list, text->data, text->size, &err) < 0)
        sim_fail(sim, "the list of nodes cannot be read: %s", err.text);
    TRACE(sim, "service %zu gets %s list of nodes", host->index, list != NULL ? "the" : "no");
    mark(sim, list != NULL ? MARK_NODES_LISTED : MARK_NODES_NOT_LISTED);
    marathon_take_nodes(host->core, list, service_now(host->all));
    service_host_touch(host);
}

// The seed decides whether the master is of a release that counts the service's own tasks, too.
void service_nodes_ask(void *ctx)
{
    struct service_host *host = ctx;
    struct services *s = host->all;
    const struct master_host *master = &s->sim->masters[host->stream_master];
    bool is_old = s->sim->seed % 7 == 0 && !s->sim->config.is_pool;
    const char *without = is_old ? NULL : marathon_framework_id(host->core);
    bool is_lost = !s->sim->calm && prng_below(&s->nodes_prng, 8) == 0;
    REQUIRE(s->sim, !timer_is_set(&host->nodes_timer), "service %zu asks twice for the nodes",
            host->index);
    buf_free(&host->listed_nodes);
    if (!is_lost && host->is_subscribed && master->core != NULL && master->recovered)
        master_put_nodes(master, without, &host->listed_nodes);
    int64_t most_ns = is_lost ? 20 * NS_PER_S : 4 * NS_PER_S >> prng_below(&s->nodes_prng, 12);
    host->nodes_timer.run = on_answer;
    env_timer_set(host->env, &host->nodes_timer,
                  (int64_t)prng_below(&s->nodes_prng, (uint64_t)most_ns));
}

static void on_presence(struct timer *timer, struct instant now)
{
    (void)now;
    struct service_host *host = CONTAINER_OF(timer, struct service_host, presence_timer);
    const struct master_host *master = &host->all->sim->masters[host->stream_master];
    struct room *room = NULL;
    if (host->is_subscribed && master->core != NULL && master->recovered) {
        room = room_new();
        master_fill_room(master, room);
    }
    marathon_take_agents(host->core, room, service_now(host->all));
    room_free(room);
    service_host_touch(host);
}

// The shorter question, which agents take tasks. The service needs it to warn of absent volumes.
void service_nodes_ask_presence(void *ctx)
{
    struct service_host *host = ctx;
    host->presence_timer.run = on_presence;
    env_timer_set(host->env, &host->presence_timer,
                  (int64_t)prng_below(&host->all->nodes_prng, 100 * NS_PER_MS));
}

void service_nodes_end(struct service_host *host)
{
    env_timer_cancel(host->env, &host->presence_timer);
    env_timer_cancel(host->env, &host->nodes_timer);
    buf_free(&host->listed_nodes);
}
