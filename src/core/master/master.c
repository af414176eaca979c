// SPDX-License-Identifier: Apache-2.0
//
// Creates and frees the master, runs its timers and allocation rounds, and looks records up.

#include "master/master.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "master/id_ranges.h"
#include "master/internal.h"
#include "master/labels.h"
#include "master/member_limits.h"
#include "master/overlay.h"
#include "master/silence.h"
#include "model/trouble.h"

void master_options_init(struct master_options *options)
{
    *options = (struct master_options){
        .port = 5050,
        .root_submissions = true,
        .filter_gpu_resources = true,
        .constraints_memory_max = 4096,
        .constraints_program_max = 100,
        .allocator_agent_recovery_factor = 0.8,
        .allocator_recovery_timeout_ns = 600 * NS_PER_S,
        .agent_ping_timeout_ns = 15 * NS_PER_S,
        .max_agent_ping_timeouts = 5,
        .agent_reregister_timeout_ns = 600 * NS_PER_S,
        .recovery_agent_removal_limit = 1,
        .registry_gc_interval_ns = 15 * 60 * NS_PER_S,
        .registry_max_agent_age_ns = INT64_C(14) * 24 * 60 * 60 * NS_PER_S,
        .registry_max_agent_count = 102400,
        .max_orders = 100 * 1000,
        .max_frameworks = 100 * 1000,
        .max_completed_frameworks = 50,
        .max_completed_tasks_per_framework = 1000,
        .max_unreachable_tasks_per_framework = 1000,
        .publish_per_framework_metrics = true,
    };
}

void master_enter(struct master *m, struct instant now)
{
    CHECK(m != NULL && m->magic == MASTER_MAGIC);
    m->now = now;
    arena_reset(m->scratch);
}

void master_snapshot_begin(struct master *m)
{
    CHECK(m->snapshot == 0 && m->ops->before_change != NULL);
    if (++m->snapshot_newest == 0)
        m->snapshot_newest = 1;
    m->snapshot = m->snapshot_newest;
}

void master_snapshot_end(struct master *m)
{
    CHECK(m->snapshot != 0);
    m->snapshot = 0;
}

void master_count(struct master *m, enum counter counter)
{
    m->counters[counter]++;
}

// Messages come in batches, so this and master_agent() cache their last result.
struct framework *master_framework(const struct master *m, const char *id)
{
    struct framework *f = m->recent_framework;
    if (f != NULL && strcmp(f->id, id) == 0)
        return f;
    f = map_get(&m->frameworks, id);
    ((struct master *)(uintptr_t)m)->recent_framework = f;
    return f;
}

struct agent *master_agent(const struct master *m, const char *id)
{
    struct agent *a = m->recent_agent;
    if (a != NULL && strcmp(a->id, id) == 0)
        return a;
    a = map_get(&m->agents, id);
    ((struct master *)(uintptr_t)m)->recent_agent = a;
    return a;
}

struct offer *master_offer(const struct master *m, const char *id)
{
    return map_get(&m->offers, id);
}

const Mesos__V1__MasterInfo *master_info(const struct master *m)
{
    return m->info;
}

static void copy_options(struct master *m, const struct master_options *options)
{
    struct arena *arena = m->arena;
    struct master_options *o = &m->options;
    *o = *options;
    o->id = arena_strdup(arena, options->id);
    o->ip = arena_strdup(arena, options->ip);
    o->hostname = arena_strdup(arena, options->hostname);
    o->pid = arena_strdup(arena, options->pid);
    o->oci_ids = arena_strdup(arena, options->oci_ids);
    o->launch_ports = arena_strdup(arena, options->launch_ports);
    o->min_allocatable_resources = arena_strdup(arena, options->min_allocatable_resources);
    o->fair_sharing_excluded = arena_strdup(arena, options->fair_sharing_excluded);
    if (options->domain != NULL)
        o->domain = WIRE_COPY(arena, Mesos__V1__DomainInfo, options->domain);
    if (options->roles != NULL) {
        const char **roles = arena_calloc(arena, options->role_count + 1, sizeof(*roles));
        for (size_t i = 0; i < options->role_count; i++)
            roles[i] = arena_strdup(arena, options->roles[i]);
        o->roles = roles;
    }
}

bool master_parse_ipv4(const char *text, uint32_t *ret_address)
{
    uint8_t bytes[4];
    unsigned parts[4];
    char rest;
    if (sscanf(text, "%3u.%3u.%3u.%3u%c", &parts[0], &parts[1], &parts[2], &parts[3], &rest) != 4)
        return false;
    for (size_t i = 0; i < 4; i++) {
        if (parts[i] > 255)
            return false;
        bytes[i] = (uint8_t)parts[i];
    }
    memcpy(ret_address, bytes, sizeof(*ret_address));
    return true;
}

static void make_info(struct master *m)
{
    struct arena *arena = m->arena;
    const struct master_options *o = &m->options;
    Mesos__V1__MasterInfo *info = WIRE_NEW(arena, Mesos__V1__MasterInfo, mesos__v1__master_info);
    info->id = m->id;
    master_parse_ipv4(o->ip, &info->ip); // stays 0 for an IPv6 address
    info->port = o->port;
    info->pid = o->pid != NULL ? arena_strdup(arena, o->pid)
                               : arena_printf(arena, "master@%s:%u", o->ip, (unsigned)o->port);
    info->hostname = arena_strdup(arena, o->hostname);
    info->version = arena_strdup(arena, "1.11.0");
    info->address = WIRE_NEW(arena, Mesos__V1__Address, mesos__v1__address);
    info->address->hostname = info->hostname;
    info->address->ip = arena_strdup(arena, o->ip);
    info->address->port = o->port;
    info->domain = (Mesos__V1__DomainInfo *)o->domain;
    static const Mesos__V1__MasterInfo__Capability__Type types[] = {
        MESOS__V1__MASTER_INFO__CAPABILITY__TYPE__AGENT_UPDATE,
        MESOS__V1__MASTER_INFO__CAPABILITY__TYPE__AGENT_DRAINING,
        MESOS__V1__MASTER_INFO__CAPABILITY__TYPE__QUOTA_V2,
    };
    info->n_capabilities = ARRAY_COUNT(types);
    info->capabilities = arena_calloc(arena, ARRAY_COUNT(types), sizeof(*info->capabilities));
    for (size_t i = 0; i < ARRAY_COUNT(types); i++) {
        info->capabilities[i] =
            WIRE_NEW(arena, Mesos__V1__MasterInfo__Capability, mesos__v1__master_info__capability);
        info->capabilities[i]->has_type = true;
        info->capabilities[i]->type = types[i];
    }
    m->info = info;
}

// Thousands of pings may be due at once. They are spread over several steps.
static void count_timer(struct timers *timers, const struct timer *)
{
    CONTAINER_OF(timers, struct master, timers)->timers_run++;
}

static bool has_run_enough(const struct timers *timers)
{
    return CONTAINER_OF(timers, struct master, timers)->timers_run >= MASTER_STEP_TIMERS_MAX;
}

struct master *master_new(const struct master_options *options, const struct master_ops *ops,
                          void *ctx, struct instant now)
{
    CHECK(options->ip != NULL && options->hostname != NULL);
    CHECK(options->agent_ping_timeout_ns > 0 && options->max_agent_ping_timeouts > 0);
    struct master *m = mem_zalloc(sizeof(*m));
    m->magic = MASTER_MAGIC;
    m->ops = ops;
    m->ctx = ctx;
    m->notifies_tasks = true;
    m->now = now;
    m->started = now;
    m->arena = arena_new(0, 0);
    m->scratch = arena_new(16 * 1024, 0);
    m->timers = (struct timers){.on_run = count_timer, .is_enough = has_run_enough};
    list_init(&m->completed);
    list_init(&m->clearing);
    m->clearing_turn.run = master_clearing_turn;
    list_init(&m->sending);
    list_init(&m->probed_ports);
    list_init(&m->unavailable);
    m->maintenance = m->maintenance_wanted = master_maintenance_new();
    m->inverse_round.run = master_inverse_turn;
    m->forgetting.run = master_forget_agents;
    m->recovery.run = master_recovery_is_over;
    list_init(&m->removal_queue);
    m->removal_turn.run = master_removal_turn;
    master_orders_init(m);
    m->troubles = troubles_new();
    m->ids = master_ids_new(options->oci_ids);
    copy_options(m, options);
    master_limits_init(m, options->rate_limits);
    m->options.rate_limits = NULL; // owned by the caller
    prng_seed(&m->prng, options->seed);
    if (m->options.id != NULL) {
        m->id = arena_strdup(m->arena, m->options.id);
    } else {
        struct uuid uuid = uuid_random(&m->prng);
        m->id = arena_alloc(m->arena, UUID_TEXT_SIZE);
        uuid_text(&uuid, m->id);
    }
    make_info(m);
    const Mesos__V1__DomainInfo *domain = m->options.domain;
    struct allocator_options allocator = {
        .offer_interval_ns = m->options.allocation_interval_ns,
        .min_allocatable_resources = m->options.min_allocatable_resources,
        .fair_sharing_excluded = m->options.fair_sharing_excluded,
        .filter_gpu_resources = m->options.filter_gpu_resources,
        .region = domain != NULL && domain->fault_domain != NULL
                      ? domain->fault_domain->region->name
                      : NULL,
        .is_role_random = m->options.role_sorter_random,
        .is_framework_random = m->options.framework_sorter_random,
        .is_demand_aware = m->options.demand_aware_shares,
        .is_packing = m->options.offer_packing,
        .seed = prng_u64(&m->prng),
    };
    static const struct allocator_callbacks callbacks = {.offer = master_offer_arrived};
    m->allocator = allocator_new(&allocator, &callbacks, m);
    master_silence_watch(m);
    return m;
}

void master_map_free_all(struct map *map)
{
    MAP_FOREACH (map, entry)
        mem_free(entry->value);
    map_free(map);
}

static void free_absent_agents(struct master *m)
{
    MAP_FOREACH (&m->recovered, entry) {
        struct recovered_agent *r = entry->value;
        arena_free(r->arena);
        mem_free(r->labeled);
        mem_free(r->id);
        mem_free(r);
    }
    map_free(&m->recovered);
    MAP_FOREACH (&m->unreachable, entry)
        master_unreachable_free(entry->value);
    map_free(&m->unreachable_at);
    map_free(&m->newcomers);
    map_free(&m->unreachable);
    master_map_free_all(&m->gone);
    map_free(&m->removed);
    map_free(&m->missed);
}

struct master *master_free(struct master *m)
{
    if (m == NULL)
        return NULL;
    CHECK(m->magic == MASTER_MAGIC);
    m->snapshot = 0;
    timers_free(&m->timers);
    MAP_FOREACH (&m->offers, entry) {
        struct offer *offer = entry->value;
        resources_free(offer->resources);
        mem_free(offer->role);
        mem_free(offer);
    }
    map_free(&m->offers);
    MAP_FOREACH (&m->agents, entry) {
        struct agent *agent = entry->value;
        list_init(&agent->offers);
        while (!list_is_empty(&agent->executors))
            master_executor_remove(LIST_ENTRY(agent->executors.next, struct executor, by_agent),
                                   false);
    }
    MAP_FOREACH (&m->agents, entry) {
        struct agent *a = entry->value;
        a->leaving = true; // keeps a drain from finishing
        master_operations_remove(a);
    }
    map_free(&m->operations);
    MAP_FOREACH (&m->frameworks, entry)
        master_framework_free(entry->value);
    map_free(&m->frameworks);
    while (!list_is_empty(&m->completed)) {
        struct framework *f = LIST_ENTRY(m->completed.next, struct framework, in_completed);
        list_remove(&f->in_completed);
        master_framework_free(f);
    }
    map_free(&m->completed_ids);
    map_free(&m->removed_ids);
    MAP_FOREACH (&m->agents, entry)
        master_agent_free(entry->value);
    map_free(&m->agents);
    master_owners_free(m);
    master_labels_free(m);
    master_member_limits_free(m);
    master_duplicates_free(m);
    master_generations_free(m);
    map_free(&m->agents_by_pid);
    map_free(&m->descriptions);
    free_absent_agents(m);
    master_deactivations_free(m);
    master_orders_free(m);
    master_writes_free(m);
    map_free(&m->writing);
    map_free(&m->marking_gone);
    master_removal_free_all(m);
    master_map_free_all(&m->weights);
    master_quotas_free(m);
    master_maintenance_free(m->maintenance);
    map_free(&m->inverse_offers);
    master_map_free_all(&m->task_losses);
    master_limits_free(m);
    master_ids_free(m->ids);
    master_overlay_free(m->overlay);
    troubles_free(m->troubles);
    master_map_free_all(&m->backups);
    master_map_free_all(&m->clocks);
    allocator_free(m->allocator);
    arena_free(m->scratch);
    arena_free(m->arena);
    m->magic = 0;
    mem_free(m);
    return NULL;
}

void master_set_whitelist(struct master *m, const char *const *hosts, size_t count)
{
    allocator_set_whitelist(m->allocator, hosts, count);
}

int64_t master_next(const struct master *m)
{
    int64_t timer = timers_next(&m->timers);
    int64_t offers = m->holds_offers ? INT64_MAX : allocator_next(m->allocator);
    return timer < offers ? timer : offers;
}

void master_step(struct master *m, struct instant now)
{
    master_enter(m, now);
    m->timers_run = 0;
    if (timers_next(&m->timers) <= now.mono)
        timers_run(&m->timers, now);
    if (!master_round_is_due(m, now))
        return;
    if (m->ops->round != NULL)
        m->ops->round(m->ctx, true);
    m->offering = true;
    allocator_run(m->allocator, now);
    m->offering = false;
    master_offers_send(m);
    if (m->ops->round != NULL)
        m->ops->round(m->ctx, false);
}

bool master_round_is_due(const struct master *m, struct instant now)
{
    return !m->holds_offers && allocator_next(m->allocator) <= now.mono;
}

void master_hold_offers(struct master *m, bool is_held)
{
    m->holds_offers = is_held;
}

void master_rescind_offers(struct master *m, struct instant now)
{
    master_enter(m, now);
    MAP_FOREACH (&m->frameworks, entry) {
        struct framework *f = entry->value;
        LIST_FOREACH (&f->offers, struct offer, by_framework, o)
            master_offer_rescind(o);
    }
}

int master_teardown(struct master *m, const char *framework_id, void *waiter, struct instant now,
                    struct error *err)
{
    master_enter(m, now);
    struct framework *f = master_framework(m, framework_id);
    if (f == NULL)
        return REFUSE(400, err, "No framework found with specified ID");
    int status = master_check_teardown(f, err);
    return status != 0 ? status : master_framework_remove(f, waiter, 200);
}

void master_refuse_held_calls(struct master *m)
{
    master_limits_refuse_calls(m);
    MAP_FOREACH (&m->writes, entry)
        master_answer(m, TAKE_PTR(((struct write *)entry->value)->waiter), 503,
                      "This master is ending, and the registry has not confirmed the change: ask "
                      "the next leader whether it was made");
    MAP_FOREACH (&m->operations, entry)
        master_operation_refuse_call(entry->value);
}
