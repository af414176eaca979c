// SPDX-License-Identifier: Apache-2.0

#include "masterd/guarded_ports.h"

#include <arpa/inet.h>
#include <string.h>

#include "base/mem.h"
#include "base/subnets.h"
#include "masterd/access/secure.h"
#include "net/address.h"
#include "proto/access.pb-c.h"
#include "wire/shape.h"
#include "wire/wire.h"

struct report {
    struct arena *arena;
    const char *machine; // NULL: the cluster is open
    Meseta__PortGuard__Node *node;
};

struct guarded_ports {
    struct master_server *server;
    struct map reports; // agent id -> struct report
    struct buf sent;    // the last message
    struct timer timer;
};

struct draft {
    struct arena *arena;
    Meseta__PortGuard__View view;
};

// The view must have room for it.
static Meseta__PortGuard__Node *add_node(struct draft *d, size_t host_count)
{
    Meseta__PortGuard__Node *node =
        WIRE_NEW(d->arena, Meseta__PortGuard__Node, meseta__port_guard__node);
    WIRE_RESERVE(d->arena, node, hosts, host_count);
    return WIRE_PUSH(&d->view, nodes, node);
}

// Leaves its names out, which each agent would have to look up.
static Meseta__PortGuard__Node *add_machine(struct draft *d, const Meseta__Access__Machine *machine)
{
    Meseta__PortGuard__Node *node = add_node(d, machine->n_hosts);
    WIRE_FOREACH (machine, hosts, host)
        if (inet_pton(AF_INET, host, &(struct in_addr){0}) == 1)
            WIRE_PUSH(node, hosts, host);
    return node;
}

static void add_machines(struct draft *d, const struct guarded_ports *g)
{
    const struct map *machines = master_access_machines(g->server);
    WIRE_RESERVE(d->arena, &d->view, nodes, machines->count + g->reports.count);
    MAP_FOREACH (machines, entry)
        add_machine(d, entry->value);
    MAP_FOREACH (&g->reports, entry) {
        const struct report *report = entry->value;
        const void *machine = report->machine != NULL ? map_get(machines, report->machine) : NULL;
        Meseta__PortGuard__Node *node = machine != NULL ? add_machine(d, machine) : NULL;
        if (node != NULL)
            WIRE_SHARE(node, ports, report->node, ports);
    }
}

static void add_master(void *draft, const char *text)
{
    struct draft *d = draft;
    struct address address;
    if (address_parse_master(text, &address, NULL) < 0)
        return;
    WIRE_RESERVE(d->arena, &d->view, nodes, 1);
    Meseta__PortGuard__Node *node = add_node(d, 1);
    WIRE_PUSH(node, hosts, arena_strdup(d->arena, address.host));
}

// A pid is like "slave(1)@192.0.2.7:5051". The node must have room for its address.
static void add_if_public(struct draft *d, Meseta__PortGuard__Node *node, const char *pid)
{
    const char *at = pid != NULL ? strchr(pid, '@') : NULL;
    struct address address;
    if (at != NULL && address_parse_master(at + 1, &address, NULL) == 0 &&
        !ip_is_private(address.host))
        WIRE_PUSH(node, hosts, arena_strdup(d->arena, address.host));
}

static void add_public_nodes(struct draft *d, const struct master_server *server)
{
    const struct master *m = server->core;
    WIRE_RESERVE(d->arena, &d->view, nodes, 1);
    Meseta__PortGuard__Node *node = add_node(d, m->agents.count + m->unreachable.count + 1);
    if (WIRE_GET(server->leader->address, ip) != NULL)
        WIRE_PUSH(node, hosts, server->leader->address->ip);
    MAP_FOREACH (&m->agents, entry)
        add_if_public(d, node, ((const struct agent *)entry->value)->pid);
    MAP_FOREACH (&m->unreachable, entry)
        add_if_public(d, node, ((const struct unreachable_agent *)entry->value)->pid);
    replica_walk_peers(server->replica, add_master, d);
}

static void forget(struct guarded_ports *g, const char *agent_id)
{
    struct report *report = map_remove(&g->reports, agent_id);
    if (report != NULL)
        arena_free(report->arena);
}

static void on_due(struct timer *timer, struct instant)
{
    struct guarded_ports *g = CONTAINER_OF(timer, struct guarded_ports, timer);
    struct master_server *server = g->server;
    MAP_FOREACH (&g->reports, entry)
        if (!map_has(&server->core->agents, entry->key) &&
            !map_has(&server->core->unreachable, entry->key))
            forget(g, entry->key);
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct draft d = {arena, MESETA__PORT_GUARD__VIEW__INIT};
    WIRE_SET(&d.view, is_partial, server->core->recovered.count > 0);
    if (g->reports.count > 0 || d.view.is_partial) {
        env_timer_set(server->env, timer, NS_PER_S);
        if (api_router_roster(server->router) != NULL)
            add_machines(&d, g);
        else
            add_public_nodes(&d, server);
    }
    Meseta__Link__ToAgent message = MESETA__LINK__TO_AGENT__INIT;
    message.type = MESETA__LINK__TO_AGENT__TYPE__NODES;
    message.nodes = &d.view;
    const void *data;
    size_t size = wire_pack(&message.base, &data);
    if (size == g->sent.size && memcmp(data, g->sent.data, size) == 0)
        return;
    buf_clear(&g->sent);
    buf_append(&g->sent, data, size);
    master_link_send_to_all(server, data, size);
}

void master_guarded_ports_take(struct master_server *server, const struct agent *agent,
                               const Meseta__PortGuard__Node *node)
{
    struct guarded_ports *g = server->guarded_ports;
    if (g == NULL) {
        g = server->guarded_ports = mem_alloc(sizeof(*g));
        *g = (struct guarded_ports){.server = server, .timer.run = on_due};
    }
    forget(g, agent->id);
    if (node->n_ports > 0) {
        struct arena *arena = arena_new(0, 0);
        struct report *report = arena_alloc(arena, sizeof(*report));
        *report = (struct report){arena, agent->channel->machine,
                                  WIRE_COPY(arena, Meseta__PortGuard__Node, node)};
        map_put(&g->reports, agent->id, report);
    }
    master_guarded_ports_resend(server);
    if (!timer_is_set(&g->timer))
        env_timer_set(server->env, &g->timer, 0);
}

void master_guarded_ports_resend(struct master_server *server)
{
    if (server->guarded_ports != NULL)
        buf_clear(&server->guarded_ports->sent);
}

void master_guarded_ports_free(struct master_server *server)
{
    struct guarded_ports *g = TAKE_PTR(server->guarded_ports);
    if (g == NULL)
        return;
    MAP_FOREACH (&g->reports, entry)
        arena_free(((struct report *)entry->value)->arena);
    map_free(&g->reports);
    buf_free(&g->sent);
    env_timer_cancel(server->env, &g->timer);
    mem_free(g);
}
