// SPDX-License-Identifier: Apache-2.0

#include "agentd/port_guard.h"

#include <ctype.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/network/networks.h"
#include "env/program.h"
#include "membership/membership.h"
#include "model/find.h"
#include "model/id_range.h"
#include "wire/shape.h"
#include "wire/wire.h"

#define LOOK_NS (5 * NS_PER_S) // also for rules that a reload of the firewall has deleted
#define BUSY_NS (100 * NS_PER_MS)
#define RENEW_NS (300 * NS_PER_S) // names may have got other addresses or ids
#define PATIENCE_NS (30 * NS_PER_S)

enum { FILE_SIZE_MAX = 64 << 20 };

struct port_guard {
    struct agent_daemon *daemon;
    char *table, *path;
    struct arena *view_arena;
    Meseta__PortGuard__View *view; // NULL: none
    char *written;                 // the last rules, as JSON; NULL: there is no table
    int64_t renew_at;              // monotonic; 0: they must be written
    char *reported;                // the ports that the leader knows, as JSON; NULL: none
    struct map waiting, covered;   // ids of containers: for the next program, for the running one
    struct program *program;
    struct timer timer;
    struct error failure; // of the last program
};

// ---- the rules ----

static bool is_guarded(const struct agent_task *task)
{
    const char *package = labels_find_value(task->info->labels, "MESOS_PACKAGE");
    return text_is_equal(package, "spark") || text_is_equal(package, "hadoop") ||
           text_is_equal(package, "zookeeper");
}

static void add_ports(Meseta__PortGuard__Node *own, uint64_t first, uint64_t last,
                      struct arena *arena)
{
    if (first == 0 || first > last || last > UINT16_MAX)
        return;
    WIRE_RESERVE(arena, own, ports, last - first + 1);
    for (uint64_t port = first; port <= last; port++)
        WIRE_PUSH(own, ports, (uint32_t)port);
}

static void find_ports(const struct agent_daemon *d, Meseta__PortGuard__Node *own,
                       struct arena *arena)
{
    MAP_FOREACH (&d->agent->frameworks, framework)
        MAP_FOREACH (&((struct agent_framework *)framework->value)->tasks, entry) {
            const struct agent_task *task = entry->value;
            if (task->resources == NULL || !is_guarded(task))
                continue;
            WIRE_FOREACH (task->info, resources, resource)
                WIRE_FOREACH (resource->ranges, range, range)
                    if (strcmp(resource->name, "ports") == 0)
                        add_ports(own, range->begin, range->end, arena);
        }
    // packaging/debian/zookeeper-ports gives that server only the rules of an open cluster.
    AUTO_FREE char *text = NULL;
    size_t size;
    if (membership_roster() != NULL && d->flags->master != NULL &&
        text_starts_with(d->flags->master, "zk://") &&
        file_read(arena_printf(arena, "%s/zookeeper_port", d->runtime_dir), FILE_SIZE_MAX, &text,
                  &size, NULL) == 0)
        add_ports(own, strtoul(text, NULL, 10), strtoul(text, NULL, 10), arena);
}

static void add_users(const struct agent *agent, Meseta__PortGuard__Rules *rules,
                      struct arena *arena)
{
    struct map users = MAP_INIT;
    map_put(&users, "root", NULL);
    WIRE_FOREACH (roster_message(membership_roster()), accounts, account) {
        struct standing standing = roster_find_standing(membership_roster(), account->name);
        if (standing.rank >= RANK_MEMBER && standing.user != NULL)
            map_put(&users, standing.user, NULL);
    }
    MAP_FOREACH (&agent->containers, entry)
        if (((const struct agent_executor *)entry->value)->user != NULL)
            map_put(&users, ((const struct agent_executor *)entry->value)->user, NULL);
    WIRE_RESERVE(arena, rules, users, users.count + agent->id_range_count);
    MAP_FOREACH (&users, entry)
        WIRE_PUSH(rules, users, arena_strdup(arena, entry->key));
    map_free(&users);
    for (size_t i = 0; i < agent->id_range_count; i++) {
        uint32_t first = agent->id_ranges[i].first_id;
        WIRE_PUSH(rules, users, arena_printf(arena, "%u-%u", first, first + ID_RANGE_SIZE - 1));
    }
}

// Returns whether any port is to be guarded.
static bool make_rules(const struct port_guard *g, Meseta__PortGuard__Rules *rules,
                       struct arena *arena)
{
    rules->own = WIRE_NEW(arena, Meseta__PortGuard__Node, meseta__port_guard__node);
    find_ports(g->daemon, rules->own, arena);
    bool has_ports = rules->own->n_ports > 0;
    WIRE_FOREACH (g->view, nodes, node)
        has_ports |= node->n_ports > 0;
    rules->view = g->view;
    rules->networks = g->daemon->flags->daemon.trusted_networks;
    if (has_ports && membership_roster() != NULL) {
        WIRE_SET(rules, is_nodes_only, g->view != NULL);
        rules->membership = (char *)membership_folder();
        add_users(g->daemon->agent, rules, arena);
    }
    return has_ports;
}

static char *encode(const ProtobufCMessage *message)
{
    AUTO_BUF struct buf text = BUF_INIT;
    wire_json_encode(message, &text);
    return buf_take(&text);
}

// ---- writing them ----

static void release(struct port_guard *g)
{
    AUTO_FREE char *why =
        mem_printf("Its ports cannot be guarded, which needs nftables: %s", g->failure.text);
    MAP_FOREACH (&g->covered, entry)
        containerizer_sandbox_filled(g->daemon->containerizer, entry->key,
                                     g->failure.code != 0 ? why : NULL);
    map_free(&g->covered);
    if (g->failure.code != 0)
        g->renew_at = 0;
}

static void on_end(void *ctx, struct program_result *result)
{
    struct port_guard *g = ctx;
    g->program = NULL;
    g->failure = (struct error){0};
    if (result->end != PROGRAM_SUCCEEDED)
        error_set(&g->failure, -1, "mesos-network has not ended in time");
    networks_take_lines(result->errors, &g->failure);
    release(g);
}

static void start_program(struct port_guard *g, Meseta__PortGuard__Rules *rules)
{
    Meseta__NetworkOrder order = MESETA__NETWORK_ORDER__INIT;
    order.container_id = order.folder = (char *)"";
    order.patience_ms = PATIENCE_NS / NS_PER_MS;
    order.guard = rules;
    rules->table = g->table;
    AUTO_FREE char *input = encode(&order.base);
    AUTO_FREE char *file = mem_printf("%s/mesos-network", g->daemon->launcher_dir);
    const struct program_order program = {.arguments = (const char *[]){file, "guard", NULL},
                                          .input = input,
                                          .input_size = strlen(input),
                                          .timeout_ns = PATIENCE_NS};
    if (geteuid() != 0)
        error_set(&g->failure, -1, "The agent is not root");
    else if (program_start(g->daemon->env, &program, on_end, g, &g->program, &g->failure) < 0)
        release(g);
}

static void report(struct port_guard *g, Meseta__PortGuard__Node *own)
{
    AUTO_FREE char *ports = encode(&own->base);
    if (g->daemon->agent->state != AGENT_REGISTERED || text_is_equal(ports, g->reported))
        return;
    mem_free(g->reported);
    g->reported = TAKE_PTR(ports);
    Meseta__Link__ToMaster message = MESETA__LINK__TO_MASTER__INIT;
    message.type = MESETA__LINK__TO_MASTER__TYPE__GUARDED_PORTS;
    message.guarded = own;
    agent_link_send(g->daemon->link, &message);
}

static void on_due(struct timer *timer, struct instant now)
{
    struct port_guard *g = CONTAINER_OF(timer, struct port_guard, timer);
    env_timer_set(g->daemon->env, timer, g->program != NULL ? BUSY_NS : LOOK_NS);
    if (g->program != NULL)
        return;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Meseta__PortGuard__Rules rules = MESETA__PORT_GUARD__RULES__INIT;
    rules.table = g->table;
    bool has_ports = make_rules(g, &rules, arena);
    if (!has_ports && g->written == NULL && g->waiting.count == 0)
        return;
    report(g, rules.own);
    AUTO_FREE char *text = has_ports ? encode(&rules.base) : NULL;
    WIRE_SET(&rules, keeps_existing, now.mono < g->renew_at && text_is_equal(text, g->written));
    if (!rules.keeps_existing)
        g->renew_at = now.mono + RENEW_NS;
    if (text == NULL)
        unlink(g->path);
    else if (!rules.keeps_existing) // without this copy, the next agent only lacks the view
        (void)!file_write(g->path, text, strlen(text), NULL);
    mem_free(g->written);
    g->written = TAKE_PTR(text);
    g->covered = g->waiting;
    g->waiting = MAP_INIT;
    start_program(g, &rules);
}

// ---- the agent's events ----

bool port_guard_hold(struct port_guard *g, const char *container_id)
{
    const struct agent_executor *e = map_get(&g->daemon->agent->containers, container_id);
    if (e == NULL || list_is_empty(&e->queued) || geteuid() != 0 ||
        !is_guarded(LIST_ENTRY(e->queued.next, struct agent_task, link)))
        return false;
    map_put(&g->waiting, container_id, g);
    env_timer_set(g->daemon->env, &g->timer, 0);
    return true;
}

static bool has_node(const Meseta__PortGuard__View *view, const Meseta__PortGuard__Node *node)
{
    WIRE_FOREACH (view, nodes, one)
        if (one->n_ports == node->n_ports && wire_is_equal(&one->base, &node->base) == 1)
            return true;
    return false;
}

// A partial view keeps the ports of the former one.
static void set_view(struct port_guard *g, const Meseta__PortGuard__View *view)
{
    struct arena *arena = arena_new(0, 0);
    Meseta__PortGuard__View *next =
        WIRE_GET(view, n_nodes) > 0 ? WIRE_COPY(arena, Meseta__PortGuard__View, view) : NULL;
    WIRE_FOREACH (g->view, nodes, node) {
        if (!WIRE_GET(next, is_partial) || node->n_ports == 0 || has_node(next, node))
            continue;
        WIRE_RESERVE(arena, next, nodes, 1);
        WIRE_PUSH(next, nodes, WIRE_COPY(arena, Meseta__PortGuard__Node, node));
    }
    arena_free(g->view_arena);
    g->view_arena = arena;
    g->view = next;
}

void port_guard_hear(struct port_guard *g, const Meseta__Link__ToAgent *message)
{
    if (message->registered != NULL)
        mem_free(TAKE_PTR(g->reported));
    else if (message->nodes != NULL)
        set_view(g, message->nodes);
    else
        return;
    env_timer_set(g->daemon->env, &g->timer, 0);
}

void port_guard_judge(const struct port_guard *g, struct troubles *set, const char *host,
                      struct instant now)
{
    if (g != NULL && g->written != NULL && g->failure.code != 0)
        troubles_raise(
            set, &(struct trouble){TROUBLE_PORTS_UNGUARDED, host, .values = {g->failure.text}},
            now);
}

// ---- life ----

struct port_guard *port_guard_new(struct agent_daemon *d)
{
    struct port_guard *g = mem_zalloc(sizeof(*g));
    g->daemon = d;
    g->table =
        mem_printf("meseta_ports%.200s", d->runtime_dir); // a machine may have several agents
    for (char *at = g->table; *at != '\0'; at++)
        *at = isalnum((unsigned char)*at) ? *at : '_';
    g->path = mem_printf("%s/port_guard.json", d->runtime_dir);
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    ProtobufCMessage *message;
    size_t size;
    if (file_read(g->path, FILE_SIZE_MAX, &g->written, &size, NULL) == 0 &&
        wire_json_decode(&meseta__port_guard__rules__descriptor, arena, g->written, size, &message,
                         NULL) == 0) {
        const Meseta__PortGuard__Rules *former = (const void *)message;
        if (former->is_nodes_only == (membership_roster() != NULL)) // not from before a lock
            set_view(g, former->view);
    }
    g->timer.run = on_due;
    env_timer_set(d->env, &g->timer, 0);
    return g;
}

void port_guard_free(struct port_guard *g)
{
    if (g == NULL)
        return;
    if (g->written != NULL && g->daemon->agent->has_ended) { // with all its tasks
        g->program = program_cancel(g->program);
        map_free(&g->covered);
        unlink(g->path);
        start_program(g, &(Meseta__PortGuard__Rules)MESETA__PORT_GUARD__RULES__INIT);
    }
    program_detach(g->program);
    env_timer_cancel(g->daemon->env, &g->timer);
    map_free(&g->waiting);
    map_free(&g->covered);
    arena_free(g->view_arena);
    mem_free(g->table);
    mem_free(g->path);
    mem_free(g->written);
    mem_free(g->reported);
    mem_free(g);
}
