// SPDX-License-Identifier: Apache-2.0
//
// The world's master answers GET /slaves.

#include "world_master.h"

#include <string.h>

#include "marathon/agents/node_list.h"
#include "marathon/definition/doc.h"
#include "model/attributes.h"
#include "model/bridge.h"
#include "model/gpu_share.h"
#include "model/id_range.h"
#include "model/value.h"
#include "wire/wire.h"

static void put_sums(struct json_writer *w, const char *key, const struct resources *r)
{
    json_key(w, key);
    json_object_open(w);
    for (size_t kind = 0; kind < ROOM_KINDS; kind++)
        json_key_double(w, room_names[kind],
                        scalar_to_double(resources_scalar(r, room_names[kind])));
    AUTO_BUF struct buf text = BUF_INIT;
    if (resources_put_ranges_text(r, "ports", &text))
        JSON_KEY_STRING(w, "ports", text.data);
    json_object_close(w);
}

static void put_full(struct json_writer *w, const char *key, const struct resources *r,
                     struct arena *arena)
{
    Mesos__V1__Resource **all;
    size_t count = resources_to_proto(r, arena, RESOURCES_ENDPOINT_FORM, true, &all);
    json_key(w, key);
    json_array_open(w);
    for (size_t i = 0; i < count; i++)
        wire_json_put(w, &all[i]->base);
    json_array_close(w);
}

static void put_resources(struct world *world, unsigned agent, struct json_writer *w,
                          struct arena *arena)
{
    AUTO_RESOURCES struct resources *total = resources_copy(world->agents[agent].left);
    AUTO_RESOURCES struct resources *used = resources_copy(world->agents[agent].foreign);
    resources_add(total, used);
    for (size_t i = 0; i < world->task_count; i++) {
        const struct world_task *task = &world->tasks[i];
        AUTO_RESOURCES struct resources *own = NULL;
        if (task->is_over || task->agent != agent)
            continue;
        assert_int_equal(
            resources_from_proto(task->info->resources, task->info->n_resources, &own, NULL), 0);
        resources_add(total, own);
        if (world->has_old_master)
            resources_add(used, own);
    }
    put_sums(w, "resources", total);
    put_sums(w, "used_resources", used);
    AUTO_RESOURCES struct resources *unreserved = resources_unreserved(total);
    put_full(w, "unreserved_resources_full", unreserved, arena);
    put_full(w, "used_resources_full", used, arena);
    const char **roles;
    size_t count = resources_reserved_roles(total, arena, &roles);
    DOC_OPEN_OBJECT(w, "reserved_resources_full");
    for (size_t i = 0; i < count; i++) {
        AUTO_RESOURCES struct resources *reserved = resources_reserved(total, roles[i]);
        put_full(w, roles[i], reserved, arena);
    }
    json_object_close(w);
}

static void put_attributes(const struct world *world, const struct world_agent *agent,
                           struct json_writer *w, struct arena *arena)
{
    Mesos__V1__Attribute **all = NULL;
    size_t count = 0;
    if (agent->attributes != NULL && strstr(agent->attributes, OCI_ATTRIBUTE) != NULL)
        JSON_KEY_BOOL(w, "runs_oci", true);
    if (agent->attributes != NULL && strstr(agent->attributes, BRIDGE_ATTRIBUTE) != NULL)
        JSON_KEY_BOOL(w, "has_bridge", true);
    if (agent->attributes != NULL && strstr(agent->attributes, GPU_SHARES_ATTRIBUTE) != NULL)
        JSON_KEY_BOOL(w, "shares_gpus", true);
    DOC_OPEN_OBJECT(w, "attributes");
    if (world->has_racks)
        JSON_KEY_STRING(w, "rack", agent->name);
    else if (agent->attributes != NULL)
        assert_int_equal(attributes_parse(agent->attributes, arena, &all, &count, NULL), 0);
    for (size_t i = 0; i < count; i++) {
        AUTO_BUF struct buf text = BUF_INIT;
        attribute_put_text(all[i], &text);
        if (all[i]->scalar != NULL)
            json_key_double(w, all[i]->name, all[i]->scalar->value);
        else
            json_key_string(w, all[i]->name, text.data);
    }
    json_object_close(w);
}

static void put_window(const struct world_agent *agent, struct json_writer *w)
{
    if (agent->window_length == 0)
        return;
    DOC_OPEN_OBJECT(w, "unavailability");
    DOC_OPEN_OBJECT(w, "start");
    JSON_KEY_I64(w, "nanoseconds", agent->window_start);
    json_object_close(w);
    DOC_OPEN_OBJECT(w, "duration");
    JSON_KEY_I64(w, "nanoseconds", agent->window_length);
    json_object_close(w);
    json_object_close(w);
}

static void put_agents(struct world *world, const char *key, bool are_away, struct json_writer *w)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    json_key(w, key);
    json_array_open(w);
    for (unsigned i = 0; i < world->agent_count; i++) {
        const struct world_agent *agent = &world->agents[i];
        const char *host = strchr(agent->name, '@');
        if (agent->is_away != are_away || agent->is_gone)
            continue;
        json_object_open(w);
        JSON_KEY_STRING(w, "id", agent->name);
        JSON_KEY_STRING(w, "hostname", host != NULL ? host + 1 : agent->name);
        if (!are_away) {
            JSON_KEY_BOOL(w, "active", !agent->is_inactive && !agent->is_deactivated);
            JSON_KEY_BOOL(w, "deactivated", agent->is_deactivated);
            if (agent->is_full)
                JSON_KEY_STRING(w, "obstacle", "Its disk is full");
            if (agent->is_disconnected)
                JSON_KEY_BOOL(w, "disconnected", true);
            put_attributes(world, agent, w, arena);
            put_resources(world, i, w, arena);
            put_window(agent, w);
        }
        json_object_close(w);
    }
    json_array_close(w);
}

void master_tell_nodes(struct world *world)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    world->owes_nodes = false;
    if (world->hides_nodes || !world->is_connected) {
        marathon_take_nodes(world->core, NULL, world->now);
        return;
    }
    doc_begin(&w, &text);
    put_agents(world, "slaves", false, &w);
    if (!world->has_old_master) {
        put_agents(world, "unreachable_slaves", true, &w);
        JSON_KEY_BOOL(&w, "filter_gpu_resources", !world->shares_gpus);
        JSON_KEY_STRING(&w, "without_framework", "F");
    }
    json_object_close(&w);
    struct node_list *list = node_list_new();
    assert_int_equal(node_list_read(list, text.data, text.size, NULL), 0);
    const char *flags = arena_printf(list->arena, "{\"flags\":{\"filter_gpu_resources\":\"%s\"}}",
                                     world->shares_gpus ? "false" : "true");
    if (world->has_old_master)
        node_list_read_flags(list, flags, strlen(flags));
    marathon_take_nodes(world->core, list, world->now);
}
