// SPDX-License-Identifier: Apache-2.0
//
// What the checks have found: the report to the master, troubles and metrics.

#include <string.h>

#include "agentd/floor/holders.h"
#include "agentd/health/gpus_state.h"
#include "api/prometheus.h"
#include "base/mem.h"
#include "wire/wire.h"

enum { HOLDERS_NAMED_MAX = 8 }; // a master takes only 16 troubles of an agent

void agent_gpus_tell_master(struct agent_gpus *g)
{
    if (g->checked_at == 0 || g->daemon->agent->state != AGENT_REGISTERED)
        return;
    Meseta__Link__Gpus__Gpu all[GPUS_MAX], *pointers[GPUS_MAX];
    for (size_t i = 0; i < g->gpus->count; i++) {
        struct gpu_state *state = &g->all[i].state;
        Meseta__Link__Gpus__Gpu *gpu = pointers[i] = &all[i];
        meseta__link__gpus__gpu__init(gpu);
        gpu->index = g->all[i].index;
        gpu->model = state->model[0] != '\0' ? state->model : NULL;
        gpu->failure = state->failure[0] != '\0' ? state->failure : NULL;
        gpu->has_mem_mb = state->mem_mb >= 0;
        gpu->mem_mb = (uint32_t)state->mem_mb;
        gpu->has_used_mem_mb = state->used_mem_mb >= 0;
        gpu->used_mem_mb = (uint32_t)state->used_mem_mb;
        gpu->has_busy_percent = state->busy_percent >= 0;
        gpu->busy_percent = (uint32_t)state->busy_percent;
    }
    Meseta__Link__Gpus report = MESETA__LINK__GPUS__INIT;
    report.n_gpus = g->gpus->count;
    report.gpus = pointers;
    AUTO_BUF struct buf bytes = BUF_INIT;
    wire_encode(&report.base, &bytes);
    if (bytes.size == g->told.size && memcmp(bytes.data, g->told.data, bytes.size) == 0)
        return;
    buf_clear(&g->told);
    buf_append(&g->told, bytes.data, bytes.size);
    g->untold_count = 0;
    Meseta__Link__ToMaster message = MESETA__LINK__TO_MASTER__INIT;
    message.type = MESETA__LINK__TO_MASTER__TYPE__GPUS;
    message.gpus = &report;
    agent_link_send(g->daemon->link, &message);
}

// ---- troubles ----

static void put_indices(const struct agent_gpus *g, uint64_t set, struct buf *out)
{
    for (; set != 0; set &= set - 1)
        buf_printf(out, "%s%u", out->size > 0 ? "," : "", g->all[__builtin_ctzll(set)].index);
}

// Formats a duration, rounded down to its unit, since each new text costs a message to the master.
static const char *tell_span(struct arena *arena, int64_t ns)
{
    long long seconds = ns / NS_PER_S;
    if (seconds >= 3600)
        return arena_printf(arena, "%lld h", seconds / 3600);
    return seconds >= 60 ? arena_printf(arena, "%lld min", seconds / 60)
                         : arena_printf(arena, "%lld s", seconds);
}

// Returns whether the container holds an idle GPU.
static bool judge_holder(const struct agent_gpus *g, const char *container_id, struct troubles *set,
                         const char *host, struct instant now)
{
    const struct gpu_holder *holder = map_get(&g->holders, container_id);
    uint64_t idle = 0;
    int64_t shortest = INT64_MAX;
    for (uint64_t rest = agent_gpus_held_by(g, container_id); rest != 0; rest &= rest - 1) {
        int64_t busy_at = g->all[__builtin_ctzll(rest)].busy_at;
        int64_t span = g->checked_at - (busy_at > holder->since ? busy_at : holder->since);
        if (span < g->daemon->flags->gpu_idle_time)
            continue;
        idle |= rest & -rest;
        shortest = span < shortest ? span : shortest;
    }
    if (idle == 0)
        return false;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_BUF struct buf indices = BUF_INIT;
    const char *work, *user;
    if (!agent_name_work(map_get(&g->daemon->agent->containers, container_id), arena, &work, &user))
        return false;
    put_indices(g, idle, &indices);
    const struct trouble trouble = {
        TROUBLE_GPU_IDLE, host, container_id, user,
        .values = {work, user, indices.data, tell_span(arena, shortest)}};
    troubles_raise(set, &trouble, now);
    return true;
}

// Returns whether the container holds a failed GPU. The trouble is separate from the node's, since
// other members may not see it.
static bool judge_failed_holder(const struct agent_gpus *g, const char *container_id,
                                struct troubles *set, const char *host, struct instant now)
{
    uint64_t failed = agent_gpus_held_by(g, container_id) & g->failed;
    if (failed == 0)
        return false;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_BUF struct buf indices = BUF_INIT;
    const char *work, *user;
    if (!agent_name_work(map_get(&g->daemon->agent->containers, container_id), arena, &work, &user))
        return false;
    put_indices(g, failed, &indices);
    const struct trouble trouble = {
        TROUBLE_GPU_FAILED, host, container_id, user,
        .values = {indices.data, arena_printf(arena, "%s of user %s still holds it", work, user),
                   user}};
    troubles_raise(set, &trouble, now);
    return true;
}

void agent_gpus_judge(const struct agent_gpus *g, struct troubles *set, const char *host,
                      struct instant now)
{
    if (g == NULL || g->checked_at == 0)
        return;
    if (g->failed != 0) {
        AUTO_BUF struct buf indices = BUF_INIT;
        put_indices(g, g->failed, &indices);
        const char *why = g->all[__builtin_ctzll(g->failed)].state.failure;
        troubles_raise(
            set, &(struct trouble){TROUBLE_GPU_FAILED, host, .values = {indices.data, why}}, now);
    }
    size_t named = 0;
    MAP_FOREACH (&g->holders, entry)
        if (named < HOLDERS_NAMED_MAX)
            named += judge_failed_holder(g, entry->key, set, host, now);
    MAP_FOREACH (&g->holders, entry)
        if (g->daemon->flags->gpu_idle_time > 0 && named < HOLDERS_NAMED_MAX)
            named += judge_holder(g, entry->key, set, host, now);
}

// ---- metrics ----

void agent_gpus_put_prometheus(const struct agent_gpus *g, struct buf *out)
{
    static const char *const families[][2] = {
        {"mesos_agent_gpu_healthy", "Whether the GPU has passed its last check."},
        {"mesos_agent_gpu_allocated", "Whether a container holds the GPU."},
        {"mesos_agent_gpu_busy_ratio", "The part of the time for which the GPU was computing."},
        {"mesos_agent_gpu_mem_bytes", "The GPU's memory."},
        {"mesos_agent_gpu_mem_used_bytes", "The part of that memory which is in use."},
    };
    for (size_t row = 0; g != NULL && g->checked_at != 0 && row < ARRAY_COUNT(families); row++) {
        prometheus_put_head(out, families[row][0], PROMETHEUS_GAUGE, families[row][1]);
        for (size_t i = 0; i < g->gpus->count; i++) {
            const struct gpu_state *state = &g->all[i].state;
            const double values[ARRAY_COUNT(families)] = {
                state->failure[0] == '\0', (double)(g->gpus->taken >> i & 1),
                state->busy_percent / 100.0, state->mem_mb * 1048576.0,
                state->used_mem_mb * 1048576.0};
            AUTO_FREE char *index = mem_printf("%u", g->all[i].index);
            const struct prometheus_label labels[] = {{"gpu", index}, {"model", state->model}};
            if (values[row] >= 0)
                prometheus_put_sample(out, families[row][0], labels, ARRAY_COUNT(labels),
                                      values[row]);
        }
    }
}
