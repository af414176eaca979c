// SPDX-License-Identifier: Apache-2.0
//
// A simulated node of a secure cluster. It runs the real agent's code to find the leader, connect,
// retry and get the roster. A real door makes no connection while that code serves it. The report
// counts the cases in which a door would have connected.

#include <string.h>

#include "auth/roster.h"
#include "base/mem.h"
#include "base/text.h"
#include "swarm/internal.h"

static void on_open(void *ctx, const char *local_ip, const char *master, uint16_t master_port)
{
    (void)local_ip, (void)master, (void)master_port;
    struct swarm_conn *conn = ctx;
    conn->is_open = true;
    swarm_agent_opened(conn->agents);
}

static void on_message(void *ctx, const Meseta__Link__ToAgent *message)
{
    struct swarm_conn *conn = ctx;
    arena_reset(conn->swarm->scratch);
    swarm_agent_message(conn->agents, message);
}

static void on_close(void *ctx)
{
    struct swarm_conn *conn = ctx;
    if (conn->is_open) {
        AUTO_FREE char *what = mem_printf("The connection of agent %u broke", conn->agents->number);
        swarm_note_loss(conn->swarm, what);
    }
    conn->is_open = false;
    swarm_agent_lost(conn->agents);
}

void swarm_node_check_door(struct swarm_conn *conn)
{
    bool needs_door = conn->node != NULL && agent_link_needs_door(conn->node);
    conn->swarm->door_fallbacks += needs_door && !conn->needs_door;
    conn->needs_door = needs_door;
}

static void on_status(void *ctx)
{
    struct swarm_conn *conn = ctx;
    struct swarm *s = conn->swarm;
    uint64_t serial;
    struct roster *roster;
    const char *text = agent_link_roster(conn->node, &serial);
    if (text != NULL && !text_is_equal(text, s->roster_text) &&
        roster_parse(text, strlen(text), &roster, NULL) == 0) {
        roster_replace(s->roster, roster);
        mem_free(s->roster_text);
        s->roster_text = mem_strdup(text);
    }
    if (agent_link_refusal(conn->node) != NULL)
        swarm_fail(s, "The master refused the certificate of agent %u", conn->agents->number);
    swarm_node_check_door(conn);
}

int swarm_node_start(struct swarm_conn *conn, const char *key, const char *certificate,
                     struct error *err)
{
    static const struct agent_link_callbacks callbacks = {
        .on_open = on_open, .on_message = on_message, .on_close = on_close, .on_status = on_status};
    struct swarm *s = conn->swarm;
    const struct tls_trust_options options = {
        .roster = s->roster, .certificate = certificate, .key = key};
    int r = tls_trust_new(&options, &conn->trust, err);
    if (r == 0)
        r = agent_link_new(s->env, s->options->master, 0, &callbacks, conn, &conn->node, err);
    if (r == 0)
        agent_link_use_node(conn->node, s->roster, conn->trust);
    return r;
}
