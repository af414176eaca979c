// SPDX-License-Identifier: Apache-2.0
//
// `mesos move` carries the operators' settings from one kind of leader to the other. Mesos' masters
// return with the registry that they had when they last led, so later changes must be sent again.
//
// A setting is a JSON object:
//   what    its name for people, and its key
//   set     the call of the operator API that makes it
//   unset   the call that removes it, if there is one
//   agent   the id of the agent that it concerns, if any
//   ends    the agent's id or host, if the setting ends the tasks there

#include <inttypes.h>
#include <string.h>

#include "base/mem.h"
#include "base/timer.h"
#include "cli/frame/shared/cli_parts.h"
#include "cli/move/cli_move.h"
#include "wire/content.h"

// ---- from the registry ----

static const char *quote(struct move *m, const char *text)
{
    return cli_json_text(m->cli, move_text(m, text));
}

// A call as JSON. `name` is in lower case, and `body` has the members of its message.
static struct json_tree *make_call(struct move *m, const char *name, const char *body)
{
    struct arena *arena = m->cli->arena;
    char *type = arena_strdup(arena, name);
    for (char *at = type; *at != '\0'; at++)
        *at = *at == '_' ? '_' : (char)(*at - 'a' + 'A');
    const char *text = arena_printf(arena, "{\"type\":\"%s\",\"%s\":{%s}}", type, name, body);
    // Both kinds of masters spell a value in the same way once it has been through a message.
    ProtobufCMessage *message;
    AUTO_BUF struct buf same = BUF_INIT;
    if (wire_json_decode(&mesos__v1__master__call__descriptor, arena, text, strlen(text), &message,
                         NULL) == 0) {
        wire_json_encode(message, &same);
        text = arena_strdup(arena, same.data);
    }
    struct json_tree *call = json_tree_new(arena, JSON_TREE_NULL, NULL);
    json_tree_read(arena, text, strlen(text), &call, NULL);
    return call;
}

#define CALL(m, name, ...) make_call((m), (name), arena_printf((m)->cli->arena, __VA_ARGS__))

static struct json_tree *add(struct move *m, const char *what, const char *name,
                             struct json_tree *set, struct json_tree *unset)
{
    struct json_tree *setting = json_tree_new(m->cli->arena, JSON_TREE_OBJECT, NULL);
    json_tree_set(setting, "what", move_text(m, arena_printf(m->cli->arena, "%s%s", what, name)));
    json_tree_set(setting, "set", set);
    if (unset != NULL)
        json_tree_set(setting, "unset", unset);
    json_tree_add(m->settings, setting);
    return setting;
}

static void add_quota(struct move *m, const struct json_tree *config)
{
    const char *role = json_tree_text(config, "role");
    static const char format[] = "\"force\":true,\"quota_configs\":[%s]";
    const char *none = arena_printf(m->cli->arena, "{\"role\":%s}", quote(m, role));
    add(m, "the quota of role ", role,
        CALL(m, "update_quota", format, cli_json_text(m->cli, config)),
        CALL(m, "update_quota", format, none));
}

// Before Mesos 1.9, a quota was a list of resources that were both guarantee and limit.
static void add_old_quota(struct move *m, const struct json_tree *info)
{
    struct arena *arena = m->cli->arena;
    struct json_tree *config = json_tree_new(arena, JSON_TREE_OBJECT, NULL);
    struct json_tree *amounts = json_tree_new(arena, JSON_TREE_OBJECT, NULL);
    JSON_TREE_FOREACH (json_tree_get(info, "guarantee"), resource)
        json_tree_set(amounts, json_tree_text(resource, "name"),
                      json_tree_copy(arena, json_tree_get(resource, "scalar")));
    json_tree_set(config, "role", move_text(m, json_tree_text(info, "role")));
    json_tree_set(config, "guarantees", json_tree_copy(arena, amounts));
    json_tree_set(config, "limits", amounts);
    add_quota(m, config);
}

static void add_weight(struct move *m, const struct json_tree *info)
{
    const char *role = json_tree_text(info, "role");
    if (json_tree_number(info, "weight") == 1)
        return;
    add(m, "the weight of role ", role,
        CALL(m, "update_weights", "\"weight_infos\":[%s]", cli_json_text(m->cli, info)),
        CALL(m, "update_weights", "\"weight_infos\":[{\"role\":%s,\"weight\":1}]", quote(m, role)));
}

static void add_maintenance(struct move *m)
{
    const struct json_tree *schedule = json_tree_get(m->registry, "schedules")->first;
    if (schedule != NULL && json_tree_get(schedule, "windows")->count > 0) {
        add(m, "the maintenance schedule", "",
            CALL(m, "update_maintenance_schedule", "\"schedule\":%s",
                 cli_json_text(m->cli, schedule)),
            make_call(m, "update_maintenance_schedule", "\"schedule\":{}"));
    }
    JSON_TREE_FOREACH (json_tree_get(json_tree_get(m->registry, "machines"), "machines"), machine) {
        const struct json_tree *info = json_tree_get(machine, "info");
        const struct json_tree *id = json_tree_get(info, "id");
        if (strcmp(json_tree_text(info, "mode"), "DOWN") != 0)
            continue;
        const char *host = json_tree_text(id, "hostname"), *ip = json_tree_text(id, "ip");
        const char *body =
            arena_printf(m->cli->arena, "\"machines\":[%s]", cli_json_text(m->cli, id));
        struct json_tree *setting =
            add(m, "the maintenance of machine ", arena_printf(m->cli->arena, "%s/%s", host, ip),
                make_call(m, "start_maintenance", body), make_call(m, "stop_maintenance", body));
        json_tree_set(setting, "ends", move_text(m, host));
    }
}

static const char *id_of(const struct json_tree *entry)
{
    const struct json_tree *owner =
        json_tree_has(entry, "info") ? json_tree_get(entry, "info") : entry;
    return json_tree_text(json_tree_get(owner, "id"), "value");
}

static const struct json_tree *agents_in(const struct move *m, const char *list)
{
    return json_tree_get(json_tree_get(m->registry, list), "slaves");
}

static void add_agent(struct move *m, const struct json_tree *entry, bool is_gone)
{
    bool drains = json_tree_has(entry, "drain_info");
    if (!is_gone && !drains && !json_tree_is_true(entry, "deactivated"))
        return;
    struct arena *arena = m->cli->arena;
    const char *id = id_of(entry);
    const char *body = arena_printf(arena, "\"agent_id\":{\"value\":%s}", quote(m, id));
    struct json_tree *unset = make_call(m, "reactivate_agent", body), *setting;
    if (is_gone) {
        setting = add(m, "the removal of agent ", id, make_call(m, "mark_agent_gone", body), NULL);
    } else if (!drains) {
        setting = add(m, "the state of agent ", id, make_call(m, "deactivate_agent", body), unset);
    } else {
        const struct json_tree *config =
            json_tree_get(json_tree_get(entry, "drain_info"), "config");
        int64_t ns = json_tree_integer(json_tree_get(config, "max_grace_period"), "nanoseconds");
        const char *grace = "";
        if (json_tree_has(config, "max_grace_period")) {
            grace =
                arena_printf(arena, ",\"max_grace_period\":{\"seconds\":%" PRId64 ",\"nanos\":%d}",
                             ns / NS_PER_S, (int)(ns % NS_PER_S));
        }
        setting = add(m, "the state of agent ", id,
                      CALL(m, "drain_agent", "%s,\"mark_gone\":%s%s", body,
                           json_tree_is_true(config, "mark_gone") ? "true" : "false", grace),
                      unset);
        json_tree_set(setting, "ends", move_text(m, id));
    }
    json_tree_set(setting, "agent", move_text(m, id));
}

void move_read_settings(struct move *m)
{
    m->settings = json_tree_new(m->cli->arena, JSON_TREE_ARRAY, NULL);
    JSON_TREE_FOREACH (json_tree_get(m->registry, "quota_configs"), config)
        add_quota(m, config);
    JSON_TREE_FOREACH (json_tree_get(m->registry, "quotas"), quota)
        add_old_quota(m, json_tree_get(quota, "info"));
    JSON_TREE_FOREACH (json_tree_get(m->registry, "weights"), weight)
        add_weight(m, json_tree_get(weight, "info"));
    add_maintenance(m);
    JSON_TREE_FOREACH (agents_in(m, "slaves"), entry)
        add_agent(m, entry, false);
    JSON_TREE_FOREACH (agents_in(m, "unreachable"), entry)
        add_agent(m, entry, false);
    JSON_TREE_FOREACH (agents_in(m, "gone"), entry)
        add_agent(m, entry, true);
}

// ---- differences ----

static struct map index_settings(const struct json_tree *settings)
{
    struct map map = MAP_INIT;
    JSON_TREE_FOREACH (settings, setting)
        map_put(&map, json_tree_text(setting, "what"), setting);
    return map;
}

// Returns the calls that turn the settings `from` into `to`, by `what`.
static struct map compare(const struct move *m, const struct json_tree *from,
                          const struct json_tree *to)
{
    struct map calls = MAP_INIT;
    struct map wanted = index_settings(to);
    struct map present = index_settings(from);
    struct map known = MAP_INIT; // a master takes no call about any other agent
    JSON_TREE_FOREACH (agents_in(m, "slaves"), entry)
        map_put(&known, id_of(entry), entry);
    JSON_TREE_FOREACH (agents_in(m, "unreachable"), entry)
        map_put(&known, id_of(entry), entry);
    MAP_FOREACH (&present, entry) {
        struct json_tree *unset = json_tree_find(entry->value, "unset");
        if (unset != NULL && !map_has(&wanted, entry->key))
            map_put(&calls, entry->key, unset);
    }
    MAP_FOREACH (&wanted, entry) {
        const struct json_tree *now = map_get(&present, entry->key);
        struct json_tree *set = json_tree_find(entry->value, "set");
        const char *agent = json_tree_text(entry->value, "agent");
        if (set != NULL && (agent[0] == '\0' || map_has(&known, agent)) &&
            (now == NULL || !json_tree_is_equal(set, json_tree_get(now, "set"))))
            map_put(&calls, entry->key, set);
    }
    map_free(&wanted);
    map_free(&present);
    map_free(&known);
    return calls;
}

// Returns the calls that make the leader's settings equal the recorded ones.
static struct map find_calls(const struct move *m)
{
    const char *owner = json_tree_text(m->record, "settings_of");
    if (m->accepts || owner[0] == '\0' || strcmp(owner, move_kind_names[m->leader_kind]) == 0)
        return (struct map)MAP_INIT;
    return compare(m, m->settings, json_tree_get(m->record, "settings"));
}

// Mesos' masters act on their old registry as soon as an agent returns, before anybody can tell
// them.
static void find_stale_orders(struct move *m)
{
    struct map present = index_settings(m->settings);
    struct map stale = MAP_INIT;
    JSON_TREE_FOREACH (json_tree_get(m->record, "mesos_settings"), setting) {
        const struct json_tree *now = map_get(&present, json_tree_text(setting, "what"));
        if (json_tree_has(setting, "ends") && (now == NULL || !json_tree_has(now, "ends")))
            map_put(&stale, json_tree_text(setting, "ends"), setting);
    }
    MAP_FOREACH (&m->agents, entry) {
        const struct move_agent *agent = entry->value;
        bool drains = map_has(&stale, agent->id);
        if (!json_tree_is_true(agent->json, "active") ||
            (!drains && !map_has(&stale, agent->hostname)))
            continue;
        m->is_switch_blocked = true;
        move_find(m, MOVE_BLOCKS, agent->name,
                  "Mesos' old registry says that %s, so its masters would end the tasks there. "
                  "After the agents' step, stop this agent and use --accept. Start it after "
                  "--restore",
                  drains ? "it drains" : "its machine is down");
    }
    map_free(&present);
    map_free(&stale);
}

void move_compare_settings(struct move *m)
{
    struct map calls = find_calls(m);
    MAP_FOREACH (&calls, entry)
        move_find(m, MOVE_DIFFERS, arena_strdup(m->cli->arena, entry->key), "needs the call %s",
                  json_tree_text(entry->value, "type"));
    map_free(&calls);
    if (m->to == MOVE_MESOS && m->leader_kind == MOVE_MESETA)
        find_stale_orders(m);
}

// The kind of rules that allows a call.
static const char *find_kind(const char *type)
{
    static const char *const kinds[][2] = {
        {"UPDATE_QUOTA", "update_quotas"},
        {"UPDATE_WEIGHTS", "update_weights"},
        {"UPDATE_MAINTENANCE_SCHEDULE", "update_maintenance_schedules"},
        {"START_MAINTENANCE", "start_maintenances"},
        {"STOP_MAINTENANCE", "stop_maintenances"},
        {"MARK_AGENT_GONE", "mark_agents_gone"},
        {"DEACTIVATE_AGENT", "deactivate_agents"},
        {"REACTIVATE_AGENT", "reactivate_agents"},
        {"DRAIN_AGENT", "drain_agents"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++)
        if (strcmp(kinds[i][0], type) == 0)
            return kinds[i][1];
    return type;
}

struct map move_find_restore_kinds(const struct move *m)
{
    struct map kinds = MAP_INIT;
    struct map calls = compare(m, json_tree_get(m->record, "mesos_settings"), m->settings);
    MAP_FOREACH (&calls, entry)
        map_put(&kinds, find_kind(json_tree_text(entry->value, "type")), entry->value);
    map_free(&calls);
    return kinds;
}

// Some calls need others first, as a machine must be scheduled before it goes down. So those that
// fail are sent again for as long as any succeeds.
int move_restore_settings(struct move *m, struct error *err)
{
    struct map calls = find_calls(m);
    int r = 0;
    for (size_t before = SIZE_MAX; calls.count > 0 && calls.count < before;) {
        before = calls.count;
        r = 0;
        MAP_FOREACH (&calls, entry) {
            const char *body = cli_json_text(m->cli, entry->value);
            struct cli_request request = {.target = "/api/v1",
                                          .content_type = CONTENT_JSON_NAME,
                                          .body = body,
                                          .body_size = strlen(body)};
            struct cli_answer answer = {0};
            struct error why;
            int code = cli_master_ask(m->cli, &request, &answer, &why);
            if (code == 0)
                map_remove(&calls, entry->key);
            else if (code == CLI_ERROR_DENIED && answer.status == 403)
                r = error_set(err, code, "Cannot restore %s: the leader's --acls deny you %s",
                              entry->key, find_kind(json_tree_text(entry->value, "type")));
            else
                r = error_set(err, code, "Cannot restore %s: %s", entry->key, why.text);
        }
    }
    map_free(&calls);
    return r;
}
