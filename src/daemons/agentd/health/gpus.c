// SPDX-License-Identifier: Apache-2.0
//
// Each check is a process of mesos-gpus, since NVIDIA's library may hang or crash. A new process
// also meets the driver as a new task would, and holds no GPU open that an admin wants to reset.
//
// The master counts GPUs, and only the agent tells them apart. So the master withholds as many as
// have failed and are not held by a task, and the agent assigns only the healthy GPUs.

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "agentd/health/gpus_state.h"
#include "agentd/troubles.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "env/program.h"
#include "model/broken_parts.h"

#define HANGS "The driver does not answer"
#define EXIT_MARGIN_NS (2 * NS_PER_S) // mesos-gpus itself gives up on single GPUs before

enum { OUTPUT_SIZE_MAX = 256 * 1024, CHECKS_PER_REPORT = 3 };

int agent_gpus_check_flags(const struct agent_flags *f, struct error *err)
{
    if (f->gpu_check_interval < 100 * NS_PER_MS)
        return error_set(err, -EINVAL, "Flag 'gpu_check_interval' must be at least 100ms");
    if (f->gpu_check_timeout < NS_PER_S || f->gpu_check_timeout > 3600 * NS_PER_S)
        return error_set(err, -EINVAL, "Flag 'gpu_check_timeout' must be between 1secs and 1hrs");
    return 0;
}

// ---- who holds the GPUs ----

uint64_t agent_gpus_held_by(const struct agent_gpus *g, const char *container_id)
{
    const struct agent_executor *e = map_get(&g->daemon->agent->containers, container_id);
    const struct container *container =
        map_get(&g->daemon->containerizer->containers, container_id);
    if (e == NULL || container == NULL || e->state == EXECUTOR_TERMINATED)
        return 0;
    return resources_scalar(e->allocated, "gpus") > 0 ? container->gpus : 0;
}

// Lists who holds each GPU. It runs as a check starts, so no task gets its predecessor's use.
static void list_holders(struct agent_gpus *g, struct instant now)
{
    struct map former = g->holders;
    g->holders = MAP_INIT;
    MAP_FOREACH (&g->daemon->agent->containers, entry) {
        struct gpu_holder *holder = map_remove(&former, entry->key);
        if (holder == NULL && agent_gpus_held_by(g, entry->key) != 0) {
            holder = mem_zalloc(sizeof(*holder));
            holder->since = now.mono;
        }
        if (holder != NULL)
            map_put(&g->holders, entry->key, holder);
    }
    MAP_FOREACH (&former, entry)
        mem_free(entry->value);
    map_free(&former);
}

static void charge_holders(struct agent_gpus *g)
{
    MAP_FOREACH (&g->holders, entry) {
        struct gpu_holder *holder = entry->value;
        for (uint64_t rest = agent_gpus_held_by(g, entry->key); rest != 0; rest &= rest - 1) {
            const struct gpu_state *state = &g->all[__builtin_ctzll(rest)].state;
            if (state->used_mem_mb > holder->peak_mem_mb)
                holder->peak_mem_mb = state->used_mem_mb;
            if (state->busy_percent >= 0) {
                holder->busy_percent_sum += (uint64_t)state->busy_percent;
                holder->sample_count++;
            }
        }
    }
}

void agent_gpus_note_end(struct agent_gpus *g, const char *container_id, bool has_failed,
                         struct task_use *use)
{
    if (g == NULL)
        return;
    const struct gpu_holder *holder = map_get(&g->holders, container_id);
    if (holder != NULL && holder->sample_count > 0) {
        int64_t units = ((int64_t)holder->peak_mem_mb + GPU_MEM_UNIT_MB - 1) / GPU_MEM_UNIT_MB;
        use->gpu_busy = (uint16_t)(1 + holder->busy_percent_sum * (GPU_BUSY_SCALE / 100) /
                                           holder->sample_count);
        use->gpu_mem = (uint16_t)(units < UINT16_MAX ? units : UINT16_MAX);
    }
    const struct container *container =
        map_get(&g->daemon->containerizer->containers, container_id);
    if (!has_failed || container == NULL || container->gpus == 0)
        return;
    g->suspect |= container->gpus;
    g->gpus->unusable |= container->gpus;
    if (g->check == NULL)
        env_timer_set(g->daemon->env, &g->timer, 0);
}

// ---- the master ----

void agent_gpus_put_withheld(const struct agent_gpus *g, struct buf *list)
{
    if (g == NULL || g->failed == 0)
        return;
    uint64_t unheld = g->failed;
    MAP_FOREACH (&g->daemon->agent->containers, entry)
        unheld &= ~agent_gpus_held_by(g, entry->key);
    // --resources may name fewer GPUs than there are. The others replace failed GPUs.
    int64_t spare =
        (int64_t)g->gpus->count - resources_scalar(g->daemon->agent->total, "gpus") / 1000;
    int64_t count = __builtin_popcountll(unheld) - (spare > 0 ? spare : 0);
    if (count > 0)
        buf_printf(list, BROKEN_GPUS_PREFIX "%d\n", (int)count);
}

// Reports failed GPUs before a task's end, so that the master withholds them before they are free.
void agent_gpus_precede(struct agent_gpus *g, const Meseta__Link__ToMaster *message)
{
    if (g != NULL && g->failed != 0 &&
        (message->status_update != NULL || message->executor_exited != NULL))
        agent_tell_broken_parts(g->daemon);
}

void agent_gpus_hear(struct agent_gpus *g, const Meseta__Link__ToAgent *message)
{
    if (g == NULL || message->registered == NULL)
        return;
    buf_clear(&g->told);
    agent_gpus_tell_master(g);
}

// ---- checks ----

static void take_state(struct watched_gpu *gpu, struct gpu_state state, struct instant now)
{
    if (state.model[0] == '\0') // a lost GPU does not tell it
        memcpy(state.model, gpu->state.model, sizeof(state.model));
    if (state.busy_percent != 0 || state.failure[0] != '\0')
        gpu->busy_at = now.mono;
    gpu->state = state;
}

static void end_check(struct agent_gpus *g)
{
    struct agent_daemon *d = g->daemon;
    g->check = NULL;
    g->gpus->unusable = g->failed | g->suspect;
    env_timer_set(d->env, &g->timer, g->suspect != 0 ? 0 : d->flags->gpu_check_interval);
}

static void on_check_end(void *ctx, struct program_result *result)
{
    struct agent_gpus *g = ctx;
    struct instant now = env_now(g->daemon->env);
    struct gpu_report report;
    uint64_t before = g->failed;
    gpu_report_read(result->output, &report);
    if (result->end != PROGRAM_SUCCEEDED && report.failure[0] == '\0')
        text_format(report.failure, sizeof(report.failure), "%s",
                    result->end == PROGRAM_TIMED_OUT ? HANGS : "The driver's library has crashed");
    g->failed = 0;
    for (size_t i = 0; i < g->gpus->count; i++) {
        take_state(&g->all[i],
                   gpu_report_find(&report, g->gpus->all[i].minor, &g->gpus->numbers[i]), now);
        if (g->all[i].state.failure[0] != '\0')
            g->failed |= UINT64_C(1) << i;
    }
    g->checked_at = now.mono;
    charge_holders(g);
    end_check(g);
    if ((g->failed | before) != 0) {
        agent_tell_broken_parts(g->daemon);
        agent_troubles_look_soon(g->daemon);
    }
    if (g->failed != before || g->told.size == 0 || ++g->untold_count >= CHECKS_PER_REPORT)
        agent_gpus_tell_master(g);
}

// Whether the last check hangs in the kernel. No signal ends it, and such checks must not pile up.
static bool is_last_check_stuck(struct agent_gpus *g)
{
    if (g->pidfd >= 0 && poll(&(struct pollfd){.fd = g->pidfd, .events = POLLIN}, 1, 0) == 0)
        return true;
    fd_close_at(&g->pidfd);
    return false;
}

static void on_check_due(struct timer *timer, struct instant now)
{
    struct agent_gpus *g = CONTAINER_OF(timer, struct agent_gpus, timer);
    struct agent_daemon *d = g->daemon;
    AUTO_FREE char *path = mem_printf("%s/mesos-gpus", d->containerizer->options.launcher_dir);
    AUTO_FREE char *seconds = mem_printf("%d", (int)(d->flags->gpu_check_timeout / NS_PER_S));
    const struct program_order order = {
        .arguments = (const char *[]){path, "check", seconds, NULL},
        PROGRAM_FDS(-1, PROGRAM_OUTPUT, -1),
        .timeout_ns = d->flags->gpu_check_timeout + EXIT_MARGIN_NS,
        .output_size_max = OUTPUT_SIZE_MAX,
    };
    struct error err;
    g->suspect = 0; // they stay unusable until the check ends
    list_holders(g, now);
    if (is_last_check_stuck(g)) {
        end_check(g);
    } else if (program_start(d->env, &order, on_check_end, g, &g->check, &err) < 0) {
        log_warning("The GPUs were not checked: %s", err.text);
        end_check(g);
    } else {
        g->pidfd = (int)syscall(SYS_pidfd_open, program_pid(g->check), 0);
    }
}

struct agent_gpus *agent_gpus_new(struct agent_daemon *d)
{
    if (containerizer_gpu_count(d->containerizer) == 0)
        return NULL;
    struct gpus *gpus = d->containerizer->gpus;
    struct agent_gpus *g = mem_zalloc(sizeof(*g));
    g->daemon = d;
    g->gpus = gpus;
    g->failed = gpus->lost;
    g->pidfd = -1;
    g->timer.run = on_check_due;
    for (size_t i = 0; i < gpus->count; i++) {
        g->all[i].index = gpus->numbers[i];
        gpus->unusable |= UINT64_C(1) << i; // until the first check
    }
    env_timer_set(d->env, &g->timer, 0);
    return g;
}

void agent_gpus_free(struct agent_gpus *g)
{
    if (g == NULL)
        return;
    env_timer_cancel(g->daemon->env, &g->timer);
    program_cancel(g->check);
    fd_close_at(&g->pidfd);
    MAP_FOREACH (&g->holders, entry)
        mem_free(entry->value);
    map_free(&g->holders);
    buf_free(&g->told);
    mem_free(g);
}
