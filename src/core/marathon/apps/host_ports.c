// SPDX-License-Identifier: Apache-2.0

#include "marathon/apps/host_ports.h"

#include "marathon/agents/nodes.h"
#include "marathon/definition/runtime.h"
#include "model/value.h"

enum { PORT_COUNT = 65536, USUAL_FIRST = 31000, USUAL_LAST = 32000 };

struct port_table {
    bool knows_nodes;
    uint32_t nodes[PORT_COUNT]; // how many nodes offer the port
    uint32_t uses[PORT_COUNT];  // how many definitions and tasks have it
};

static bool publishes(const Marathon__App *app)
{
    return app != NULL && runtime_publishes(app->container);
}

// ---- the table ----

static void count_nodes(const struct marathon *m, struct port_table *table, struct arena *arena)
{
    MAP_FOREACH (nodes_all(m), entry) {
        const struct node *node = entry->value;
        Mesos__V1__Value *value;
        if (node->ports == NULL || value_parse(node->ports, arena, &value, NULL) < 0)
            continue;
        table->knows_nodes = true;
        WIRE_FOREACH (value->ranges, range, range)
            for (uint64_t port = range->begin; port <= range->end && port < PORT_COUNT; port++)
                table->nodes[port]++;
    }
    for (int port = USUAL_FIRST; !table->knows_nodes && port <= USUAL_LAST; port++)
        table->nodes[port] = 1;
}

static void count_definition(struct port_table *table, const Marathon__App *app)
{
    if (app != NULL)
        WIRE_FOREACH (app->container, port_mappings, one)
            table->uses[(uint16_t)one->host_port]++;
}

static struct port_table *make_table(const struct marathon *m, const struct change_set *set)
{
    struct port_table *table = mem_zalloc(sizeof(*table));
    count_nodes(m, table, set->arena);
    MAP_FOREACH (&m->apps->by_id, entry)
        count_definition(table, ((const struct app *)entry->value)->current.definition);
    for (size_t at = 0; at < set->count; at++)
        count_definition(table, set->changes[at].definition);
    MAP_FOREACH (instances_all(m), entry) {
        const struct instance *i = entry->value;
        for (size_t at = 0; at < i->port_count; at++)
            table->uses[(uint16_t)i->ports[at]]++;
    }
    return table;
}

// ---- choosing ----

// Returns the least used of the ports that most nodes offer. The search starts at a place that
// follows from the id, so a new app seldom gets the port, and the clients, of a deleted app.
static int32_t choose_port(struct port_table *table, const char *id, int32_t published)
{
    enum { STRIDE = 40503 }; // odd, so the search visits each port
    uint16_t port = (uint16_t)published, best = 0;
    for (; *id != '\0'; id++)
        port = (uint16_t)(port * 31 + (unsigned char)*id);
    for (size_t step = 0; step < PORT_COUNT; step++, port = (uint16_t)(port + STRIDE)) {
        bool is_better = table->nodes[port] != table->nodes[best]
                             ? table->nodes[port] > table->nodes[best]
                             : table->uses[port] < table->uses[best];
        if (port != 0 && (best == 0 || is_better))
            best = port;
    }
    table->uses[best]++;
    return best;
}

// Returns 0 if the container has no `hostPort` for that `publishedPort`.
static int32_t find_host_port(const Marathon__Container *container, int32_t published)
{
    WIRE_FOREACH (container, port_mappings, one)
        if (one->published_port == published && one->host_port > 0)
            return one->host_port;
    return 0;
}

// An app keeps the meaning of its `hostPort`, whichever nodes come and go.
static bool is_outside(const struct port_table *table, const Marathon__Container *former,
                       int32_t port)
{
    WIRE_FOREACH (former, port_mappings, one)
        if (one->host_port == port || one->published_port == port)
            return one->host_port != port;
    return table->knows_nodes && table->nodes[port] == 0;
}

static void assign(const struct marathon *m, struct port_table *table, const struct change *change)
{
    const struct app *app = deployed_find(m, change->id);
    const Marathon__Container *former = app != NULL ? app->current.definition->container : NULL;
    const Marathon__Container *next = change->definition->container;
    WIRE_FOREACH (next, port_mappings, one) {
        if (one->host_port > 0 && !one->has_published_port &&
            is_outside(table, former, one->host_port)) {
            WIRE_SET(one, published_port, one->host_port);
            one->host_port = 0;
        }
        if (one->host_port > 0 || !one->has_published_port)
            continue;
        int32_t wanted = one->published_port;
        int32_t port = find_host_port(next, wanted); // TCP and UDP share their port
        if (port == 0)
            port = find_host_port(former, wanted);
        if (port == 0 && table->nodes[wanted] > 0 && table->uses[wanted]++ == 0)
            port = wanted;
        WIRE_SET(one, host_port, port != 0 ? port : choose_port(table, change->id, wanted));
    }
}

void host_ports_assign(const struct marathon *m, struct change_set *set)
{
    AUTO_FREE struct port_table *table = NULL;
    for (size_t at = 0; at < set->count; at++) {
        const struct change *change = &set->changes[at];
        if (!publishes(change->definition))
            continue;
        if (table == NULL)
            table = make_table(m, set);
        assign(m, table, change);
    }
}
