// SPDX-License-Identifier: Apache-2.0

#include "masterd/move/import.h"

#include <errno.h>
#include <string.h>

#include "base/map.h"
#include "base/text.h"
#include "libprocess/agent.h"
#include "model/validate.h"
#include "proto/old_registry.pb-c.h"
#include "proto/registry.pb-c.h"
#include "wire/wire.h"

enum { ENTRY_SIZE_MAX = 500 * 1024 }; // it must fit into a request to ZooKeeper

struct translation {
    struct master_import *import;
    struct arena *scratch;
    struct map items; // key -> struct master_item
    struct error *err;
    int result; // the first failure
};

static void put(struct translation *t, const char *prefix, const char *name,
                const ProtobufCMessage *message)
{
    struct arena *arena = t->import->arena;
    const void *data;
    struct master_item item = {.key = arena_printf(arena, "%s%s", prefix, name)};
    item.size = wire_pack(message, &data);
    item.value = arena_strndup(arena, "", 0);
    if (item.size > 0)
        item.value = arena_dup(arena, data, item.size);
    if (t->result == 0 && 3 * strlen(item.key) + item.size > ENTRY_SIZE_MAX)
        t->result = error_set(t->err, -E2BIG, "its entry %.255s has %zu bytes, more than %d",
                              item.key, item.size, ENTRY_SIZE_MAX);
    map_put(&t->items, item.key, arena_dup(t->scratch, &item, sizeof(item)));
}

static void put_capability(struct translation *t, const char *name)
{
    Meseta__Registry__MinimumCapability entry = MESETA__REGISTRY__MINIMUM_CAPABILITY__INIT;
    entry.name = arena_strdup(t->scratch, name);
    put(t, "capabilities/", name, &entry.base);
}

// ---- agents ----

static const char *check_id(struct translation *t, const Mesos__V1__AgentID *id)
{
    if (id != NULL && validate_id(id->value, NULL) == 0)
        return id->value;
    if (t->result == 0)
        t->result = error_set(t->err, -EINVAL, "one of its agents has no valid id");
    return "";
}

static void put_deactivation(struct translation *t, const char *id, bool is_deactivated,
                             Mesos__V1__DrainInfo *drain)
{
    if (!is_deactivated && drain == NULL)
        return;
    Meseta__Registry__Deactivation entry = MESETA__REGISTRY__DEACTIVATION__INIT;
    entry.drain = drain;
    put(t, "drains/", id, &entry.base);
    put_capability(t, "AGENT_DRAINING");
    t->import->drains++;
}

// Mesos' registry has no IP addresses, so the agent is called back by its host name.
static void put_address(struct translation *t, const char *id,
                        const Meseta__Old__Registry__Slave *agent)
{
    struct libprocess_address address;
    Meseta__Old__Agent entry = MESETA__OLD__AGENT__INIT;
    bool has_pid = agent->pid != NULL && libprocess_address_parse(agent->pid, &address, NULL) == 0;
    entry.name = has_pid ? address.name : arena_strdup(t->scratch, "slave(1)");
    entry.host = has_pid ? address.ip : agent->info->hostname;
    entry.port = has_pid ? address.port : (uint32_t)agent->info->port;
    if (strchr(entry.host, '/') == NULL) // that would name a Unix domain socket
        put(t, "mesos/agents/", id, &entry.base);
}

static void put_agents(struct translation *t, const Meseta__Old__Registry *registry)
{
    for (size_t i = 0; registry->slaves != NULL && i < registry->slaves->n_slaves; i++) {
        const Meseta__Old__Registry__Slave *agent = registry->slaves->slaves[i];
        const char *id = check_id(t, agent->info->id);
        libprocess_upgrade_agent_info(agent->info, t->scratch);
        put(t, "agents/", id, &agent->info->base);
        put_address(t, id, agent);
        put_deactivation(t, id, agent->deactivated, agent->drain_info);
        t->import->agents++;
    }
    for (size_t i = 0; registry->unreachable != NULL && i < registry->unreachable->n_slaves; i++) {
        const Meseta__Old__Registry__Absent *agent = registry->unreachable->slaves[i];
        const char *id = check_id(t, agent->id);
        put(t, "unreachable/", id, &agent->timestamp->base);
        put_deactivation(t, id, agent->deactivated, agent->drain_info);
        t->import->unreachable++;
    }
    for (size_t i = 0; registry->gone != NULL && i < registry->gone->n_slaves; i++) {
        const Meseta__Old__Registry__Absent *agent = registry->gone->slaves[i];
        put(t, "gone/", check_id(t, agent->id), &agent->timestamp->base);
        t->import->gone++;
    }
}

// ---- operators' settings ----

// Mesos has a list of schedules, but never more than one.
static void put_maintenance(struct translation *t, const Meseta__Old__Registry *registry)
{
    if (registry->n_schedules > 0 && registry->schedules[0]->n_windows > 0)
        put(t, "maintenance/", "schedule", &registry->schedules[0]->base);
    for (size_t i = 0; registry->machines != NULL && i < registry->machines->n_machines; i++) {
        const Mesos__V1__MachineInfo *info = registry->machines->machines[i]->info;
        const char *host = info->id->hostname, *ip = info->id->ip;
        char *name = text_lower(arena_strdup(t->scratch, host != NULL ? host : ""));
        if (info->has_mode && info->mode == MESOS__V1__MACHINE_INFO__MODE__DOWN)
            put(t, "machines/", arena_printf(t->scratch, "%s|%s", name, ip != NULL ? ip : ""),
                &info->base);
        t->import->machines++;
    }
}

static void put_quota(struct translation *t, const Mesos__V1__Quota__QuotaConfig *config)
{
    put(t, "quotas/", config->role, &config->base);
    put_capability(t, "QUOTA_V2");
    t->import->quotas++;
}

// Before Mesos 1.9, a quota's guarantee is also its limit.
static void put_old_quota(struct translation *t, const Mesos__V1__Quota__QuotaInfo *info)
{
    Mesos__V1__Quota__QuotaConfig config = MESOS__V1__QUOTA__QUOTA_CONFIG__INIT;
    config.role = info->role != NULL ? info->role : arena_strdup(t->scratch, "");
    config.guarantees = arena_calloc(t->scratch, info->n_guarantee + 1, sizeof(void *));
    config.limits = arena_calloc(t->scratch, info->n_guarantee + 1, sizeof(void *));
    for (size_t i = 0; i < info->n_guarantee; i++) {
        if (info->guarantee[i]->scalar == NULL)
            continue;
        Mesos__V1__Quota__QuotaConfig__GuaranteesEntry *guarantee =
            WIRE_NEW(t->scratch, Mesos__V1__Quota__QuotaConfig__GuaranteesEntry,
                     mesos__v1__quota__quota_config__guarantees_entry);
        Mesos__V1__Quota__QuotaConfig__LimitsEntry *limit =
            WIRE_NEW(t->scratch, Mesos__V1__Quota__QuotaConfig__LimitsEntry,
                     mesos__v1__quota__quota_config__limits_entry);
        guarantee->key = limit->key = info->guarantee[i]->name;
        guarantee->value = limit->value = info->guarantee[i]->scalar;
        config.guarantees[config.n_guarantees++] = guarantee;
        config.limits[config.n_limits++] = limit;
    }
    put_quota(t, &config);
}

static void put_roles(struct translation *t, const Meseta__Old__Registry *registry)
{
    for (size_t i = 0; i < registry->n_quotas; i++)
        put_old_quota(t, registry->quotas[i]->info);
    for (size_t i = 0; i < registry->n_quota_configs; i++)
        put_quota(t, registry->quota_configs[i]);
    for (size_t i = 0; i < registry->n_weights; i++) {
        const Mesos__V1__WeightInfo *info = registry->weights[i]->info;
        put(t, "weights/", info->role != NULL ? info->role : "", &info->base);
        t->import->weights++;
    }
}

// ---- the whole ----

// Loading asks for no op, unless the core has weights of its own.
static int try_loading(const struct master_import *import, struct error *err)
{
    static const struct master_ops no_ops = {0};
    struct master_options options;
    master_options_init(&options);
    options.ip = options.hostname = "127.0.0.1";
    options.allocator_agent_recovery_factor = 0;
    struct instant now = {0};
    struct master *trial = master_new(&options, &no_ops, NULL, now);
    int r = master_recover(trial, import->items, import->count, now, err);
    master_free(trial);
    return r;
}

int master_import_read(const char *json, size_t size, struct master_import **ret_import,
                       struct error *err)
{
    AUTO_ARENA struct arena *scratch = arena_new(0, 0);
    ProtobufCMessage *message;
    int r =
        wire_json_decode(&meseta__old__registry__descriptor, scratch, json, size, &message, err);
    if (r < 0)
        return r;
    const Meseta__Old__Registry *registry = (Meseta__Old__Registry *)message;
    if (registry->master == NULL)
        return error_set(err, -EINVAL, "it names no master, so it is not a leader's registry");
    struct arena *arena = arena_new(0, 0);
    struct master_import *import = arena_zalloc(arena, sizeof(*import));
    import->arena = arena;
    import->master_id = arena_strdup(arena, registry->master->info->id);
    struct translation t = {.import = import, .scratch = scratch, .err = err};
    for (size_t i = 0; i < registry->n_minimum_capabilities; i++)
        put_capability(&t, registry->minimum_capabilities[i]->capability);
    put_agents(&t, registry);
    put_maintenance(&t, registry);
    put_roles(&t, registry);
    import->items = arena_calloc(arena, t.items.count + 1, sizeof(*import->items));
    MAP_FOREACH (&t.items, entry)
        import->items[import->count++] = *(struct master_item *)entry->value;
    map_free(&t.items);
    r = t.result < 0 ? t.result : try_loading(import, err);
    if (r < 0) {
        master_import_free(import);
        return r;
    }
    *ret_import = import;
    return 0;
}

struct master_import *master_import_free(struct master_import *import)
{
    if (import != NULL)
        arena_free(import->arena);
    return NULL;
}
