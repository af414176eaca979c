// SPDX-License-Identifier: Apache-2.0
//
// GET /v1/queue/nodes. All ranks see everything, as at the master, except a quarantine's cause.

#include "marathon/agents/closing.h"
#include "marathon/agents/nodes.h"
#include "marathon/agents/partitions.h"
#include "marathon/agents/quarantine.h"
#include "marathon/definition/doc.h"
#include "marathon/instances/fleet.h"
#include "model/value.h"

#define PATH "/v1/queue/nodes"

static void show_amounts(struct json_writer *w, const char *key, struct amounts amounts)
{
    json_key(w, key);
    json_object_open(w);
    for (size_t kind = 0; kind < ROOM_KINDS; kind++) {
        json_key(w, room_names[kind]);
        if (amounts.of[kind] % 1000 == 0)
            json_i64(w, amounts.of[kind] / 1000);
        else
            json_double(w, scalar_to_double(amounts.of[kind]));
    }
    json_object_close(w);
}

static void show_state(const struct marathon *m, const struct node *node, struct json_writer *w)
{
    static const char *const names[NODE_STATES] = {"active", "draining", "drained", "deactivated",
                                                   "unreachable"};
    enum node_state state = node_state_of(m, node);
    bool is_own_drain = state != node->state;
    int64_t since = is_own_drain ? closing_since(m, node->id) : node->since;
    JSON_KEY_STRING(w, "state", names[state]);
    if (state != NODE_ACTIVE && !is_own_drain)
        DOC_KEY_OPTIONAL(w, "masterState", node->master_state);
    DOC_KEY_OPTIONAL(w, "reason", is_own_drain ? "Drained by an operator" : node->reason);
    if (since != 0)
        JSON_KEY_I64(w, "since", since);
    if (node->is_lost)
        JSON_KEY_BOOL(w, "lost", true);
    if (state != NODE_ACTIVE && state != NODE_UNREACHABLE)
        JSON_KEY_BOOL(w, "busy", node->is_busy || !amounts_are_zero(node_allocated(node)));
}

static void show_machine(const struct node *node, struct json_writer *w)
{
    JSON_KEY_STRING(w, "name", node->name);
    JSON_KEY_STRING(w, "host", node->host);
    DOC_KEY_OPTIONAL(w, "address", node->address);
    DOC_OPEN_OBJECT(w, "attributes");
    for (size_t i = 0; i < node->attribute_count; i++)
        json_key_string(w, node->attributes[i].name, node->attributes[i].value);
    json_object_close(w);
}

static void show_window(const struct node *node, struct json_writer *w)
{
    if (node->window_end == 0)
        return;
    DOC_OPEN_OBJECT(w, "unavailability");
    JSON_KEY_I64(w, "start", node->window_start);
    if (node->window_end != NODE_NO_END)
        JSON_KEY_I64(w, "end", node->window_end);
    json_object_close(w);
}

static bool stays(const struct instance *i)
{
    const struct app *app = i->app;
    if (i->is_stopping || !app->owner->has_replicas)
        return false;
    const Marathon__App *definition = app->current.definition;
    if (definition->run_once != NULL || definition->schedule != NULL)
        return false;
    return definition->autoscale == NULL ||
           (int64_t)app->instance_count <= (int64_t)definition->autoscale->min_instances;
}

// Shows the room that no wait would free.
static void show_services(const struct node *node, struct json_writer *w)
{
    struct amounts sum = {0};
    LIST_FOREACH (&node->entry->tasks, struct instance, on_node, i)
        if (stays(i))
            sum = amounts_sum(sum, i->held);
    if (!amounts_are_zero(sum))
        show_amounts(w, "byServices", sum);
}

static void show_node(const struct marathon *m, const struct node *node, const char *rest,
                      const char **partitions, struct json_writer *w)
{
    json_object_open(w);
    JSON_KEY_STRING(w, "id", node->id);
    show_machine(node, w);
    partitions_put_of_node(m, partitions, node, w);
    show_state(m, node, w);
    DOC_KEY_OPTIONAL(w, "rest", rest);
    show_amounts(w, "total", node->total);
    show_amounts(w, "allocated", node_allocated(node));
    show_amounts(w, "byRuns", node_by_runs(node));
    show_services(node, w);
    if (!amounts_are_zero(node->entry->headroom))
        show_amounts(w, "headroom", node->entry->headroom);
    DOC_KEY_OPTIONAL(w, "gpuType", node_value_of(node, NODE_GPU_TYPE));
    show_window(node, w);
    json_object_close(w);
}

static void show_down(const struct marathon *m, const char **partitions, struct json_writer *w)
{
    size_t count;
    const struct node *nodes = nodes_down(m, &count);
    if (count == 0)
        return;
    DOC_OPEN_ARRAY(w, "down");
    for (size_t i = 0; i < count; i++) {
        json_object_open(w);
        show_machine(&nodes[i], w);
        partitions_put_of_node(m, partitions, &nodes[i], w);
        show_window(&nodes[i], w);
        json_object_close(w);
    }
    json_array_close(w);
}

void rest_nodes(struct rest_call *c)
{
    const struct marathon *m = c->marathon;
    const char *tail = c->request->path + strlen(PATH);
    struct json_writer w;
    if (tail[0] != '\0' && strcmp(tail, "/") != 0) {
        rest_refuse_path(c);
        return;
    }
    if (!rest_is_get(c)) {
        rest_refuse_method(c, "GET");
        return;
    }
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct map rests = MAP_INIT;
    const char **partitions = partitions_list(m, arena);
    quarantine_describe(c, arena, &rests);
    rest_open_object(c, &w);
    JSON_KEY_BOOL(&w, "complete", nodes_are_current(m));
    DOC_OPEN_ARRAY(&w, "nodes");
    MAP_FOREACH (nodes_all(m), entry)
        show_node(m, entry->value, map_get(&rests, entry->key), partitions, &w);
    map_free(&rests);
    json_array_close(&w);
    show_down(m, partitions, &w);
    DOC_OPEN_ARRAY(&w, "partitions");
    for (const char **name = partitions; *name != NULL; name++) {
        json_object_open(&w);
        partition_put(m, *name, &w);
        json_object_close(&w);
    }
    json_array_close(&w);
    json_object_close(&w);
}
