// SPDX-License-Identifier: Apache-2.0

#include "marathon/agents/node_list.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/timer.h"
#include "model/attributes.h"
#include "model/bridge.h"
#include "model/broken_parts.h"
#include "model/gpu_share.h"
#include "model/id_range.h"
#include "model/node_name.h"
#include "model/overlay.h"
#include "model/value.h"
#include "wire/json_tree.h"

struct node_list *node_list_new(void)
{
    struct arena *arena = arena_new(0, 0);
    struct node_list *list = arena_zalloc(arena, sizeof(*list));
    list->arena = arena;
    return list;
}

struct node_list *node_list_free(struct node_list *list)
{
    if (list != NULL)
        arena_free(list->arena);
    return NULL;
}

// ---- attributes ----

// Copies an attribute's value. Lists lose their spaces, as in Marathon.
static const char *copy_value(struct arena *arena, const char *text)
{
    char *value = arena_strdup(arena, text), *to = value;
    if (text[0] != '[' && text[0] != '{')
        return value;
    for (; *text != '\0'; text++)
        if (*text != ' ')
            *to++ = *text;
    *to = '\0';
    return value;
}

static void read_attributes(struct arena *arena, const struct json_tree *all, struct node *node)
{
    node->attributes = arena_calloc(arena, all->count + 1, sizeof(*node->attributes));
    JSON_TREE_FOREACH (all, one) {
        if (one->key == NULL || one->text == NULL || strcmp(one->key, NODE_NAME_ATTRIBUTE) == 0)
            continue;
        AUTO_BUF struct buf number = BUF_INIT;
        if (one->type == JSON_TREE_NUMBER)
            scalar_put_text(scalar_from_double(strtod(one->text, NULL)), &number);
        node->attributes[node->attribute_count++] = (struct node_attribute){
            .name = arena_strdup(arena, one->key),
            .value = copy_value(arena, number.size > 0 ? number.data : one->text),
        };
    }
}

// ---- resources ----

static const char *find_label(const struct json_tree *reservation, const char *key)
{
    JSON_TREE_FOREACH (json_tree_get(json_tree_get(reservation, "labels"), "labels"), label)
        if (strcmp(json_tree_text(label, "key"), key) == 0)
            return json_tree_text(label, "value");
    return NULL;
}

static bool is_for_volumes(const struct json_tree *reservation)
{
    return find_label(reservation, "marathon_task_id") != NULL ||
           find_label(reservation, "meseta_volume") != NULL;
}

static void read_volumes(struct arena *arena, const struct json_tree *roles, struct node *node)
{
    size_t most = 0;
    JSON_TREE_FOREACH (roles, role)
        most += role->count;
    if (most == 0)
        return;
    node->volumes = arena_calloc(arena, most, sizeof(*node->volumes));
    JSON_TREE_FOREACH (roles, role) {
        JSON_TREE_FOREACH (role, one) {
            const struct json_tree *disk = json_tree_get(one, "disk");
            const struct json_tree *last = json_tree_get(one, "reservations")->last;
            last = last != NULL ? last : json_tree_get(one, "reservation");
            if (role->key == NULL || !is_for_volumes(last))
                continue;
            node->volumes[node->volume_count++] = (struct node_volume){
                .id = arena_strdup(arena,
                                   json_tree_get(json_tree_get(disk, "persistence"), "id")->text),
                .name = arena_strdup(arena, find_label(last, "meseta_volume")),
                .user = arena_strdup(arena, find_label(last, "meseta_user")),
                .reservation = arena_strdup(arena, find_label(last, "marathon_task_id")),
                .role = arena_strdup(arena, role->key),
                .size =
                    scalar_from_double(json_tree_number(json_tree_get(one, "scalar"), "value")) /
                    scalar_from_double(1),
                .is_on_main_disk = !json_tree_has(disk, "source"),
            };
        }
    }
}

// Returns the role whose tasks may use the resource, or NULL if it is not for just any task.
static const char *find_role(const struct json_tree *resource)
{
    const struct json_tree *disk = json_tree_get(resource, "disk");
    const struct json_tree *last = json_tree_get(resource, "reservations")->last;
    if (json_tree_has(disk, "persistence") || json_tree_has(disk, "source"))
        return NULL;
    if (json_tree_has(resource, "revocable"))
        return NULL;
    if (last != NULL)
        return is_for_volumes(last) ? NULL : json_tree_text(last, "role");
    if (is_for_volumes(json_tree_get(resource, "reservation")))
        return NULL;
    return json_tree_has(resource, "role") ? json_tree_text(resource, "role") : "*";
}

static struct node_pool *find_pool(const struct node *node, const char *role)
{
    for (size_t i = 0; i < node->pool_count; i++)
        if (strcmp(node->pools[i].role, role) == 0)
            return &node->pools[i];
    return NULL;
}

static void add_to_pools(struct node *node, const struct json_tree *resources, bool is_used)
{
    JSON_TREE_FOREACH (resources, one) {
        const char *role = find_role(one);
        struct node_pool *pool = role != NULL ? find_pool(node, role) : NULL;
        if (pool != NULL)
            amounts_add_named(is_used ? &pool->foreign : &pool->total, json_tree_text(one, "name"),
                              json_tree_number(json_tree_get(one, "scalar"), "value"));
    }
}

// Reads a node's resources. A brief list has the full forms only where sums would not suffice.
static void read_resources(struct arena *arena, const struct json_tree *json, struct node *node)
{
    const struct json_tree *reserved = json_tree_get(json, "reserved_resources_full");
    node->total = amounts_read(json_tree_get(json, "resources"));
    node->foreign = amounts_read(json_tree_get(json, "used_resources"));
    node->ports =
        arena_strdup(arena, json_tree_get(json_tree_get(json, "resources"), "ports")->text);
    node->foreign_ports =
        arena_strdup(arena, json_tree_get(json_tree_get(json, "used_resources"), "ports")->text);
    node->pools = arena_calloc(arena, reserved->count + 1, sizeof(*node->pools));
    node->pools[node->pool_count++].role = "*";
    if (!json_tree_has(json, "unreserved_resources_full")) {
        node->pools[0].total = node->total;
        node->pools[0].foreign = node->foreign;
        return;
    }
    add_to_pools(node, json_tree_get(json, "unreserved_resources_full"), false);
    JSON_TREE_FOREACH (reserved, role) {
        if (role->key != NULL && find_pool(node, role->key) == NULL)
            node->pools[node->pool_count++].role = arena_strdup(arena, role->key);
        add_to_pools(node, role, false);
    }
    add_to_pools(node, json_tree_get(json, "used_resources_full"), true);
}

// Counts failed GPUs as foreign. Like the master, it begins with the unreserved pool, the first.
static void withhold_gpus(struct node *node, int64_t count)
{
    int64_t left = count > 0 && count <= INT32_MAX ? 1000 * count : 0;
    for (size_t i = 0; left > 0 && i < node->pool_count; i++) {
        struct node_pool *pool = &node->pools[i];
        int64_t part = pool->total.of[ROOM_GPUS] - pool->foreign.of[ROOM_GPUS];
        part = part < left ? part : left;
        pool->foreign.of[ROOM_GPUS] += part;
        node->foreign.of[ROOM_GPUS] += part;
        node->withheld_gpus += part;
        left -= part;
    }
}

// Broken GPUs count as another framework's. The queue then holds no node for a job that needs them.
static void read_broken_parts(const struct json_tree *json, struct node *node)
{
    node->broken_parts = broken_parts_read(json_tree_text(json, "broken_parts"));
    // The master may know nothing of an agent that is away, as after a failover.
    if (node->state != NODE_UNREACHABLE && !json_tree_is_true(json, "runs_oci"))
        node->broken_parts |= AGENT_PART_OCI;
    if (node->state != NODE_UNREACHABLE && !json_tree_is_true(json, "has_bridge"))
        node->broken_parts |= AGENT_PART_BRIDGE;
    if (node->state != NODE_UNREACHABLE && !json_tree_is_true(json, "has_private_networks"))
        node->broken_parts |= AGENT_PART_OVERLAY;
    if (node->state != NODE_UNREACHABLE && node->total.of[ROOM_GPUS] > 0 &&
        !json_tree_is_true(json, "shares_gpus"))
        node->broken_parts |= AGENT_PART_GPU_SHARES;
    withhold_gpus(node, json_tree_integer(json, "withheld_gpus"));
    if ((node->broken_parts & AGENT_PART_GPUS) == 0)
        return;
    node->foreign.of[ROOM_GPUS] = node->total.of[ROOM_GPUS];
    for (size_t i = 0; i < node->pool_count; i++)
        node->pools[i].foreign.of[ROOM_GPUS] = node->pools[i].total.of[ROOM_GPUS];
}

// ---- an agent ----

static int64_t read_ms(const struct json_tree *json, const char *key)
{
    double ms = json_tree_number(json, key) * 1000;
    return ms > 0 && ms < (double)NODE_NO_END ? (int64_t)ms : 0;
}

static void set_window(struct node *node, int64_t start_ns, const int64_t *length_ns)
{
    node->window_start = start_ns / NS_PER_MS;
    node->window_end =
        length_ns != NULL ? node->window_start + *length_ns / NS_PER_MS : NODE_NO_END;
    if (node->window_end <= 0)
        node->window_start = node->window_end = 0;
}

static void read_window(const struct json_tree *json, struct node *node)
{
    int64_t length = json_tree_integer(json_tree_get(json, "duration"), "nanoseconds");
    if (json_tree_has(json, "start"))
        set_window(node, json_tree_integer(json_tree_get(json, "start"), "nanoseconds"),
                   json_tree_has(json, "duration") ? &length : NULL);
}

static void read_state(struct arena *arena, const struct json_tree *json, bool is_awaited,
                       struct node *node)
{
    node->is_closed = json_tree_has(json, "drain_info") || json_tree_is_true(json, "deactivated");
    node->is_disconnected = json_tree_is_true(json, "disconnected");
    if (json_tree_has(json, "drain_info")) {
        const char *state = json_tree_text(json_tree_get(json, "drain_info"), "state");
        node->state = strcmp(state, "DRAINED") == 0 ? NODE_DRAINED : NODE_DRAINING;
        node->reason = "Drained by an operator";
        node->since = read_ms(json, "estimated_drain_start_time_seconds");
    } else if (json_tree_is_true(json, "deactivated")) {
        node->state = NODE_DEACTIVATED;
        node->reason = "Deactivated by an operator";
    } else if (json_tree_has(json, "obstacle")) {
        node->state = NODE_DEACTIVATED;
        node->reason = arena_strdup(arena, json_tree_text(json, "obstacle"));
        bool is_full = strcmp(json_tree_text(json, "obstacle_code"), "disk_full") == 0;
        node->master_state = node->is_disconnected ? "disconnected"
                             : is_full             ? "disk_full"
                                                   : "blocked";
    } else if (!json_tree_is_true(json, "active")) {
        node->state = NODE_UNREACHABLE;
        node->reason = "Not responding";
        node->since = read_ms(json, "unreachable_time");
        node->master_state = node->is_lost ? NULL : is_awaited ? "awaited" : "disconnected";
    }
}

// Whether the agent has tasks, even if they use only revocable resources, or ACLs hide them.
static bool is_busy(const struct json_tree *json)
{
    if (json_tree_is_true(json, "has_tasks"))
        return true;
    JSON_TREE_FOREACH (json_tree_get(json, "used_resources"), one)
        if (one->type == JSON_TREE_NUMBER && strtod(one->text, NULL) > 0)
            return true;
    return strcmp(json_tree_text(json_tree_get(json, "drain_info"), "state"), "DRAINING") == 0;
}

static const char *read_place(struct arena *arena, const struct json_tree *json, const char *key)
{
    const struct json_tree *domain = json_tree_get(json_tree_get(json, "domain"), "fault_domain");
    const struct json_tree *place = json_tree_get(domain, key);
    return json_tree_has(place, "name") ? arena_strdup(arena, json_tree_text(place, "name")) : NULL;
}

// `pid` is like "slave(1)@10.0.0.1:5051".
static const char *read_address(struct arena *arena, const char *pid)
{
    const char *at = strchr(pid, '@'), *end = at != NULL ? strrchr(at, ':') : NULL;
    return end != NULL ? arena_strndup(arena, at + 1, (size_t)(end - at) - 1) : NULL;
}

static uint16_t read_port(const char *pid)
{
    const char *colon = strrchr(pid, ':');
    return colon != NULL ? (uint16_t)strtoul(colon + 1, NULL, 10) : 0;
}

static void read_agents(struct node_list *list, const struct json_tree *agents, const char *key)
{
    struct arena *arena = list->arena;
    JSON_TREE_FOREACH (agents, json) {
        if (json_tree_text(json, "id")[0] == '\0')
            continue;
        struct node *node = &list->nodes[list->count++];
        node->id = arena_strdup(arena, json_tree_text(json, "id"));
        node->host = arena_strdup(arena, json_tree_text(json, "hostname"));
        const char *name =
            json_tree_get(json_tree_get(json, "attributes"), NODE_NAME_ATTRIBUTE)->text;
        node->name = name != NULL ? arena_strdup(arena, name) : node->host;
        node->address = read_address(arena, json_tree_text(json, "pid"));
        node->port = read_port(json_tree_text(json, "pid"));
        node->region = read_place(arena, json, "region");
        node->zone = read_place(arena, json, "zone");
        node->is_lost = strcmp(key, "unreachable_slaves") == 0;
        node->is_busy = is_busy(json);
        read_state(arena, json, strcmp(key, "recovered_slaves") == 0, node);
        read_attributes(arena, json_tree_get(json, "attributes"), node);
        read_resources(arena, json, node);
        read_volumes(arena, json_tree_get(json, "reserved_resources_full"), node);
        node->lists_volumes = node->state != NODE_UNREACHABLE && !node->is_disconnected &&
                              !amounts_are_zero(node->total);
        read_broken_parts(json, node);
        read_window(json_tree_get(json, "unavailability"), node);
    }
}

static void read_down_nodes(struct node_list *list, const struct json_tree *all)
{
    struct arena *arena = list->arena;
    list->down = arena_calloc(arena, all->count + 1, sizeof(*list->down));
    JSON_TREE_FOREACH (all, json) {
        struct node *node = &list->down[list->down_count++];
        node->name = arena_strdup(arena, json_tree_text(json, "name"));
        node->host = arena_strdup(arena, json_tree_text(json, "hostname"));
        node->host = node->host[0] != '\0' ? node->host : node->name;
        node->address = arena_strdup(arena, json_tree_get(json, "ip")->text);
        read_attributes(arena, json_tree_get(json, "labels"), node);
        read_window(json_tree_get(json, "unavailability"), node);
    }
}

static void read_users(struct node_list *list, const struct json_tree *all)
{
    list->users = arena_calloc(list->arena, all->count + 1, sizeof(*list->users));
    JSON_TREE_FOREACH (all, one)
        if (one->key != NULL)
            list->users[list->user_count++] =
                (struct node_user){arena_strdup(list->arena, one->key), amounts_read(one)};
}

// Reads filter_gpu_resources, which is a text in /flags and a boolean in the list of agents.
static void read_gpu_rule(struct node_list *list, const struct json_tree *json)
{
    const char *value = json_tree_get(json, "filter_gpu_resources")->text;
    if (value != NULL)
        list->gpu_rule = strcmp(value, "false") == 0 ? GPU_RULE_OPEN : GPU_RULE_KEPT;
}

int node_list_read(struct node_list *list, const char *text, size_t size, struct error *err)
{
    static const char *const keys[] = {"slaves", "recovered_slaves", "unreachable_slaves"};
    AUTO_ARENA struct arena *scratch = arena_new(0, 0);
    struct json_tree *json;
    size_t count = 0;
    int r = json_tree_read(scratch, text, size, &json, err);
    if (r < 0)
        return r;
    if (json_tree_get(json, "slaves")->type != JSON_TREE_ARRAY)
        return error_set(err, -EINVAL, "It has no agents");
    for (size_t i = 0; i < ARRAY_COUNT(keys); i++)
        count += json_tree_get(json, keys[i])->count;
    list->nodes = arena_calloc(list->arena, count + 1, sizeof(*list->nodes));
    list->is_without_own = json_tree_has(json, "without_framework");
    read_gpu_rule(list, json);
    for (size_t i = 0; i < ARRAY_COUNT(keys); i++)
        read_agents(list, json_tree_get(json, keys[i]), keys[i]);
    read_down_nodes(list, json_tree_get(json, "down_nodes"));
    read_users(list, json_tree_get(json, "framework_users"));
    return 0;
}

void node_list_read_flags(struct node_list *list, const char *text, size_t size)
{
    AUTO_ARENA struct arena *scratch = arena_new(0, 0);
    struct json_tree *json;
    if (json_tree_read(scratch, text, size, &json, NULL) == 0)
        read_gpu_rule(list, json_tree_get(json, "flags"));
}

bool node_list_has_gpus(const struct node_list *list)
{
    for (size_t i = 0; i < list->count; i++)
        if (list->nodes[i].total.of[ROOM_GPUS] > 0)
            return true;
    return false;
}

// ---- other ways to a node ----

struct node *node_copy(struct arena *arena, const struct node *node)
{
    struct node *copy = arena_dup(arena, node, sizeof(*node));
    const char **const texts[] = {&copy->id,      &copy->host,   &copy->name,
                                  &copy->address, &copy->region, &copy->zone,
                                  &copy->reason,  &copy->ports,  &copy->foreign_ports};
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++)
        *texts[i] = arena_strdup(arena, *texts[i]);
    copy->lists_volumes = false;
    copy->volume_count = 0;
    copy->volumes = NULL;
    copy->attributes = arena_calloc(arena, node->attribute_count + 1, sizeof(*copy->attributes));
    for (size_t i = 0; i < node->attribute_count; i++) {
        copy->attributes[i].name = arena_strdup(arena, node->attributes[i].name);
        copy->attributes[i].value = arena_strdup(arena, node->attributes[i].value);
    }
    copy->pools = arena_calloc(arena, node->pool_count + 1, sizeof(*copy->pools));
    for (size_t i = 0; i < node->pool_count; i++) {
        copy->pools[i] = node->pools[i];
        copy->pools[i].role = arena_strdup(arena, node->pools[i].role);
    }
    return copy;
}

const char *node_value_of(const struct node *node, const char *field)
{
    if (field[0] == '@' && strcmp(field, "@hostname") == 0)
        return node->host;
    if (field[0] == '@' && strcmp(field, "@region") == 0)
        return node->region;
    if (field[0] == '@' && strcmp(field, "@zone") == 0)
        return node->zone;
    for (size_t i = 0; i < node->attribute_count; i++)
        if (strcmp(node->attributes[i].name, field) == 0)
            return node->attributes[i].value;
    return strcmp(field, NODE_NAME_ATTRIBUTE) == 0 ? node->name : NULL;
}

// An offer names the broken parts in one attribute, and has an attribute for each newer part.
static unsigned find_offered_parts(const struct node *node)
{
    unsigned broken = broken_parts_read(node_value_of(node, BROKEN_PARTS_ATTRIBUTE));
    if (node_value_of(node, OCI_ATTRIBUTE) == NULL)
        broken |= AGENT_PART_OCI;
    if (node_value_of(node, GPU_SHARES_ATTRIBUTE) == NULL)
        broken |= AGENT_PART_GPU_SHARES;
    if (node_value_of(node, OVERLAY_ATTRIBUTE) != NULL)
        return broken; // it implies the bridge
    broken |= AGENT_PART_OVERLAY;
    return node_value_of(node, BRIDGE_ATTRIBUTE) != NULL ? broken : broken | AGENT_PART_BRIDGE;
}

struct node *node_of_offer(struct arena *arena, const Mesos__V1__Offer *offer)
{
    struct node *node = arena_zalloc(arena, sizeof(*node));
    node->id = arena_strdup(arena, offer->agent_id->value);
    node->host = arena_strdup(arena, offer->hostname);
    node->name = arena_strdup(arena, node_name_of_offer(offer));
    if (offer->url != NULL) {
        node->address = arena_strdup(arena, offer->url->address->ip);
        node->port = (uint16_t)offer->url->address->port;
    }
    if (offer->domain != NULL && offer->domain->fault_domain != NULL) {
        node->region = arena_strdup(arena, offer->domain->fault_domain->region->name);
        node->zone = arena_strdup(arena, offer->domain->fault_domain->zone->name);
    }
    node->attributes = arena_calloc(arena, offer->n_attributes + 1, sizeof(*node->attributes));
    for (size_t i = 0; i < offer->n_attributes; i++) {
        if (strcmp(offer->attributes[i]->name, NODE_NAME_ATTRIBUTE) == 0)
            continue;
        AUTO_BUF struct buf text = BUF_INIT;
        attribute_put_text(offer->attributes[i], &text);
        node->attributes[node->attribute_count++] = (struct node_attribute){
            .name = arena_strdup(arena, offer->attributes[i]->name),
            .value = copy_value(arena, text.size > 0 ? text.data : ""),
        };
    }
    node->broken_parts = find_offered_parts(node);
    node->pools = arena_zalloc(arena, sizeof(*node->pools));
    node->pools[node->pool_count++].role = "*";
    const Mesos__V1__Unavailability *window = offer->unavailability;
    if (window != NULL)
        set_window(node, window->start->nanoseconds,
                   window->duration != NULL ? &window->duration->nanoseconds : NULL);
    return node;
}
