// SPDX-License-Identifier: Apache-2.0

#include "marathon/agents/room.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/path.h"
#include "base/text.h"
#include "model/value.h"
#include "proto/master.pb-c.h"
#include "wire/json_tree.h"
#include "wire/wire.h"

// ---- a room ----

struct room *room_new(void)
{
    struct arena *arena = arena_new(0, 0);
    struct room *room = arena_calloc(arena, 1, sizeof(*room));
    room->arena = arena;
    return room;
}

struct room *room_free(struct room *room)
{
    if (room != NULL)
        arena_free(room->arena);
    return NULL;
}

bool room_is_in(const char *role, const char *parent)
{
    return path_is_within(role, parent);
}

struct amounts room_lack(const struct room_role *role)
{
    struct amounts lack;
    for (size_t i = 0; i < ROOM_KINDS; i++)
        lack.of[i] =
            role->guarantee.of[i] > role->held.of[i] ? role->guarantee.of[i] - role->held.of[i] : 0;
    return lack;
}

bool room_is_owed(const struct room *room, bool is_asking)
{
    for (size_t i = 0; i < room->role_count; i++) {
        struct amounts lack = room_lack(&room->roles[i]);
        for (size_t at = 0; at < ROOM_KINDS; at++)
            if (lack.of[at] > 0 && (room->roles[i].is_asking || !is_asking))
                return true;
    }
    return false;
}

// ---- GET /roles ----

static void read_limit(struct room *room, const char *role, const struct json_tree *quota)
{
    struct room_limit limit = {.role = role,
                               .most = amounts_read(json_tree_get(quota, "limit")),
                               .held = amounts_read(json_tree_get(quota, "consumed"))};
    for (size_t kind = 0; kind < ROOM_KINDS; kind++)
        if (json_tree_has(json_tree_get(quota, "limit"), room_names[kind]))
            limit.kinds |= 1U << kind;
    if (limit.kinds != 0 && json_tree_has(quota, "consumed"))
        room->limits[room->limit_count++] = limit;
}

// Mesos before 1.9 does not report a quota's consumption. Such roles are skipped.
int room_read_roles(struct room *room, const char *text, struct error *err)
{
    struct json_tree *json;
    int r = json_tree_read(room->arena, text, strlen(text), &json, err);
    if (r < 0)
        return r;
    const struct json_tree *roles = json_tree_get(json, "roles");
    if (roles->type != JSON_TREE_ARRAY)
        return error_set(err, -EINVAL, "It has no roles");
    room->roles = arena_calloc(room->arena, roles->count + 1, sizeof(*room->roles));
    room->limits = arena_calloc(room->arena, roles->count + 1, sizeof(*room->limits));
    JSON_TREE_FOREACH (roles, one) {
        const struct json_tree *quota = json_tree_get(one, "quota");
        read_limit(room, json_tree_text(one, "name"), quota);
        if (json_tree_get(quota, "guarantee")->count == 0 || !json_tree_has(quota, "consumed"))
            continue;
        room->roles[room->role_count++] = (struct room_role){
            .name = json_tree_text(one, "name"),
            .guarantee = amounts_read(json_tree_get(quota, "guarantee")),
            .held = amounts_read(json_tree_get(quota, "consumed")),
        };
    }
    return 0;
}

// ---- GET /metrics/snapshot ----

#define FRAMEWORKS "master/frameworks/"

// Returns the length of the key's prefix "master/frameworks/NAME/ID", or 0 if it has none.
static size_t size_of_framework(const char *key)
{
    if (!text_starts_with(key, FRAMEWORKS))
        return 0;
    const char *id = strchr(key + strlen(FRAMEWORKS), '/');
    const char *end = id != NULL ? strchr(id + 1, '/') : NULL;
    return end != NULL ? (size_t)(end - key) : 0;
}

void room_note_asking(struct room *room, const char *role)
{
    for (size_t i = 0; i < room->role_count; i++)
        room->roles[i].is_asking =
            room->roles[i].is_asking || room_is_in(role, room->roles[i].name);
}

static bool is_of(const char *key, size_t size, const char *id)
{
    size_t id_size = strlen(id);
    return id_size > 0 && id_size < size && key[size - id_size - 1] == '/' &&
           memcmp(key + size - id_size, id, id_size) == 0;
}

// A framework asks in a role while it is connected and has not suppressed offers for that role. If
// the master publishes no metrics of frameworks, no role counts as asking.
int room_read_metrics(struct room *room, const char *text, const char *own_id, struct error *err)
{
    struct map connected = MAP_INIT;
    struct json_tree *json;
    int r = json_tree_read(room->arena, text, strlen(text), &json, err);
    if (r < 0)
        return r;
    if (json->type != JSON_TREE_OBJECT)
        return error_set(err, -EINVAL, "It has no metrics");
    JSON_TREE_FOREACH (json, one) {
        size_t size = size_of_framework(one->key);
        if (size > 0 && strcmp(one->key + size, "/subscribed") == 0 && one->text != NULL &&
            strtod(one->text, NULL) > 0 && !is_of(one->key, size, own_id))
            map_put(&connected, arena_strndup(room->arena, one->key, size), room);
    }
    JSON_TREE_FOREACH (json, one) {
        size_t size = size_of_framework(one->key);
        const char *role = one->key + size;
        if (size == 0 || !text_starts_with(role, "/roles/") ||
            !text_ends_with(role, "/suppressed") || one->text == NULL ||
            strtod(one->text, NULL) > 0 || map_get_n(&connected, one->key, size) == NULL)
            continue;
        role += strlen("/roles/");
        if (strlen(role) > strlen("/suppressed"))
            room_note_asking(
                room, arena_strndup(room->arena, role, strlen(role) - strlen("/suppressed")));
    }
    map_free(&connected);
    return 0;
}

// ---- GET_AGENTS ----

// Returns the kind of a resource, or ROOM_KINDS if it does not count. This runs on a worker
// thread, so it reads the message and makes no `struct resources`.
static size_t find_kind(const Mesos__V1__Resource *one)
{
    bool is_reserved =
        one->n_reservations > 0 || (one->role != NULL && strcmp(one->role, "*") != 0);
    if (one->scalar == NULL || one->revocable != NULL || is_reserved)
        return ROOM_KINDS;
    size_t kind = 0;
    while (kind < ROOM_KINDS && strcmp(one->name, room_names[kind]) != 0)
        kind++;
    return kind;
}

static int64_t amount_of(const Mesos__V1__Resource *one)
{
    return amount_bound(scalar_from_double(one->scalar->value));
}

static void add_share(struct room_agent *agent, const char *role, size_t kind, int64_t amount)
{
    size_t i = 0;
    while (i < agent->share_count && strcmp(agent->shares[i].role, role) != 0)
        i++;
    if (i == agent->share_count)
        agent->shares[agent->share_count++].role = role;
    agent->shares[i].amounts.of[kind] = amount_bound(agent->shares[i].amounts.of[kind] + amount);
}

static void read_agent(struct room *room, const Mesos__V1__Master__Response__GetAgents__Agent *from)
{
    struct room_agent *agent = &room->agents[room->agent_count++];
    int64_t *left = agent->free.of;
    agent->id = from->agent_info->id->value;
    agent->shares =
        arena_calloc(room->arena, from->n_allocated_resources + 1, sizeof(*agent->shares));
    for (size_t i = 0; i < from->n_total_resources; i++) {
        const Mesos__V1__Resource *one = from->total_resources[i];
        size_t kind = find_kind(one);
        if (kind < ROOM_KINDS)
            left[kind] = amount_bound(left[kind] + amount_of(one));
    }
    for (size_t i = 0; i < from->n_allocated_resources; i++) {
        const Mesos__V1__Resource *one = from->allocated_resources[i];
        size_t kind = find_kind(one);
        if (kind == ROOM_KINDS)
            continue;
        left[kind] = amount_bound(left[kind] - amount_of(one));
        if (one->allocation_info != NULL && one->allocation_info->role != NULL)
            add_share(agent, one->allocation_info->role, kind, amount_of(one));
    }
}

int room_read_agents(struct room *room, const char *text, size_t size, struct error *err)
{
    ProtobufCMessage *message;
    int r = wire_json_decode(&mesos__v1__master__response__descriptor, room->arena, text, size,
                             &message, err);
    if (r < 0)
        return r;
    const Mesos__V1__Master__Response__GetAgents *agents =
        ((const Mesos__V1__Master__Response *)(void *)message)->get_agents;
    if (agents == NULL)
        return error_set(err, -EINVAL, "It has no agents");
    room->agents = arena_calloc(room->arena, agents->n_agents + 1, sizeof(*room->agents));
    room->closed = arena_calloc(room->arena, agents->n_agents + 1, sizeof(*room->closed));
    for (size_t i = 0; i < agents->n_agents; i++) {
        const Mesos__V1__Master__Response__GetAgents__Agent *agent = agents->agents[i];
        if (agent->agent_info->id == NULL)
            continue;
        if (agent->deactivated || agent->drain_info != NULL) // `active` is false then, too
            room->closed[room->closed_count++] = agent->agent_info->id->value;
        else if (agent->active)
            read_agent(room, agent);
    }
    return 0;
}
