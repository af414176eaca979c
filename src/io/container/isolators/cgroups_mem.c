// SPDX-License-Identifier: Apache-2.0
//
// Memory limits by cgroups, with Mesos' rules. The soft limit follows the request. The hard limit
// falls only when an operator asks for that. If the kernel kills a process at that limit, the
// container ends with that reason.

#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/cgroup_driver.h"
#include "container/isolators/isolator.h"
#include "container/order_write.h"

#define OOM_GRACE_NS NS_PER_S

enum { OOM_SCORE_MIN = -999 }; // at -1000, not even a container's own limit would kill a process

// Version 2 would kill processes to meet a limit below their use, so that is refused.
static int lower(struct cgroup *cgroup, uint64_t bytes, struct error *err)
{
    Mesos__V1__ResourceStatistics now = MESOS__V1__RESOURCE_STATISTICS__INIT;
    cgroup->driver->ops->memory_usage(cgroup, &now);
    if (now.mem_rss_bytes >= bytes)
        return error_set(err, -EBUSY, "The container uses %.0fMB, more than the new limit",
                         (double)now.mem_rss_bytes / (1024 * 1024));
    cgroup->hard_limit_set = false;
    int code = cgroup->driver->ops->set_memory(cgroup, bytes, bytes, err);
    cgroup->hard_limit_set = true;
    cgroup->hard_limit_bytes = cgroup->driver->ops->get_memory(cgroup);
    return code;
}

static int update(struct container *container, struct error *err)
{
    struct cgroup *cgroup = container_own_cgroup(container);
    if (cgroup == NULL)
        return 0;
    const struct container_limits *limits = &container->spec->limits;
    const uint64_t least = UINT64_C(32) * 1024 * 1024;
    uint64_t soft = limits->mem_bytes < least ? least : limits->mem_bytes;
    uint64_t hard = limits->mem_max_bytes == 0 ? soft : limits->mem_max_bytes;
    hard = hard < least ? least : hard;
    if (limits->is_mem_exact && hard < cgroup->hard_limit_bytes)
        return lower(cgroup, hard, err);
    int code = cgroup->driver->ops->set_memory(cgroup, soft, hard, err);
    if (code == 0 && (!cgroup->hard_limit_set || hard > cgroup->hard_limit_bytes)) {
        cgroup->hard_limit_set = true;
        cgroup->hard_limit_bytes = hard;
    }
    return code;
}

static int usage(struct container *container, struct arena *,
                 Mesos__V1__ResourceStatistics *statistics, struct error *)
{
    const struct cgroup *cgroup = container->cgroup;
    if (cgroup == NULL)
        return 0;
    cgroup->driver->ops->memory_usage(cgroup, statistics);
    if (!container->shares_limits && cgroup->hard_limit_set && cgroup->hard_limit_bytes > 0) {
        // Report the cgroup's limit, which stays when the request shrinks.
        statistics->has_mem_limit_bytes = true;
        statistics->mem_limit_bytes = cgroup->hard_limit_bytes == UINT64_MAX
                                          ? machine_memory_bytes()
                                          : cgroup->hard_limit_bytes;
    }
    return 0;
}

// ---- out of memory ----

// Whether the limit has killed or stalled a process. Also clears the event on oom_fd.
static bool has_run_out(struct cgroup *cgroup)
{
    if (!cgroup->oomed && cgroup->oom_fd >= 0)
        cgroup->oomed = cgroup->driver->ops->has_oomed(cgroup);
    return cgroup->oomed;
}

// "Memory limit exceeded: Requested: 32MB Maximum Used: 32MB\n\nMEMORY STATISTICS: \n..."
static void put_reason(const struct cgroup *cgroup, uint64_t used_bytes, struct buf *out)
{
    buf_puts(out, "Memory limit exceeded: Requested: ");
    text_put_bytes(out, cgroup->hard_limit_bytes);
    buf_puts(out, " Maximum Used: ");
    text_put_bytes(out, used_bytes);
    buf_puts(out, "\n");
    char text[CGROUP_STAT_SIZE];
    if (cgroup_read_file(cgroup, CGROUP_MEMORY, "memory.stat", text, sizeof(text)) > 0)
        buf_printf(out, "\nMEMORY STATISTICS: \n%s\n", text);
}

static int clean(struct container *container, struct error *)
{
    // A nested container that shares its limits ends for the same reason as their owner.
    const struct container *holder = container;
    while (holder->shares_limits && holder->parent != NULL)
        holder = holder->parent;
    struct cgroup *cgroup = holder->cgroup;
    if (container->end.has_reason || cgroup == NULL || holder->shares_limits ||
        !has_run_out(cgroup))
        return 0;
    AUTO_BUF struct buf text = BUF_INIT;
    uint64_t used = cgroup->driver->ops->memory_peak(cgroup);
    put_reason(cgroup, used, &text);
    AUTO_FREE char *amount = mem_printf("mem:%.3f", (double)used / (1024 * 1024));
    container_exceed(container, MESOS__V1__TASK_STATUS__REASON__REASON_CONTAINER_LIMITATION_MEMORY,
                     amount, text.data);
    log_info("Container %s ran out of memory: %.*s", container->id, (int)strcspn(text.data, "\n"),
             text.data);
    return 0;
}

static void on_grace_over(struct timer *timer, struct instant)
{
    container_begin_destroy(CONTAINER_OF(timer, struct container, oom_timer));
}

// With a grace period, a job of sbatch can say in its output that it has run out of memory.
static bool gets_grace(const struct container *container)
{
    if (!container->spec->has_grace_at_oom)
        return false;
    if (container->state == CONTAINER_STARTING)
        return container->may_begin_task;
    return container->state == CONTAINER_RUNNING;
}

static void on_event(struct container *container)
{
    clean(container, NULL);
    if (!has_run_out(container->cgroup))
        return;
    container_unwatch(container, &container->oom);
    if (!gets_grace(container)) {
        container_begin_destroy(container);
        return;
    }
    container->oom_timer.run = on_grace_over;
    env_timer_set(container->owner->env, &container->oom_timer, OOM_GRACE_NS);
}

bool containerizer_is_over_limit(struct containerizer *c, const char *container_id)
{
    struct container *container = map_get(&c->containers, container_id);
    if (container == NULL)
        return false;
    if (container->oom.fd >= 0 && container->cgroup != NULL)
        on_event(container);
    if (container->cgroup != NULL && container->cgroup->oomed)
        container_begin_destroy(container); // its task has ended
    return container->state == CONTAINER_DESTROYING && container->end.limited != NULL;
}

bool containerizer_has_oom_kills(const struct containerizer *c, const char *container_id)
{
    const struct container *container = map_get(&c->containers, container_id);
    const struct cgroup *cgroup = container != NULL ? container->cgroup : NULL;
    if (cgroup == NULL)
        return false;
    // The task's own process is in the leaf. Nested containers have cgroups beside that.
    const char *file =
        cgroup->driver->ops->version == 1 ? "memory.oom_control" : "leaf/memory.events";
    char text[512];
    uint64_t kills = 0;
    return cgroup_read_file(cgroup, CGROUP_MEMORY, file, text, sizeof(text)) > 0 &&
           cgroup_stat_find(text, "oom_kill", &kills) && kills > 0;
}

static int watch(struct container *container, struct error *err)
{
    struct cgroup *cgroup = container->cgroup;
    int code = cgroup->driver->ops->watch_memory(cgroup, err);
    if (code == 0) {
        container_watch(container, &container->oom, cgroup->oom_fd, cgroup->driver->ops->oom_events,
                        on_event);
    }
    return code;
}

// ---- the process ----

// Returns an oom_score_adj, which is in thousandths of the machine's memory. Without a bias, Mesos'
// rule holds: a container that may use more than it requested is killed early, small requests
// first.
static int find_oom_score(const struct container *container, double machine)
{
    const struct container_spec *spec = container->spec;
    double asked = fmin((double)spec->limits.mem_bytes, machine);
    if (spec->has_oom_bias) {
        double bias = fmax(spec->oom_bias_mb * 1024.0 * 1024, -asked);
        return (int)fmax(OOM_SCORE_MIN, fmin(ceil(bias * 1000 / machine), 1000));
    }
    bool is_burstable = spec->is_command_task || container_is_nested(container);
    if (!is_burstable || spec->limits.mem_max_bytes <= spec->limits.mem_bytes)
        return 0;
    return 1000 - (int)(asked * 1000 / machine);
}

static void put_oom_score(const struct container *container, struct buf *order)
{
    uint64_t machine = machine_memory_bytes();
    int score = machine > 0 ? find_oom_score(container, (double)machine) : 0;
    char text[32];
    snprintf(text, sizeof(text), "%d", score);
    if (score != 0)
        order_put_text(order, ORDER_OOM_SCORE, text);
}

static int enter(struct container *container, struct buf *order, struct error *err)
{
    if (container_own_cgroup(container) == NULL)
        return 0;
    put_oom_score(container, order);
    return watch(container, err);
}

static int recover(struct container *container, struct error *err)
{
    struct cgroup *cgroup = container_own_cgroup(container);
    if (cgroup == NULL)
        return 0;
    cgroup->is_adopted = true;
    cgroup->hard_limit_bytes = cgroup->driver->ops->get_memory(cgroup);
    cgroup->hard_limit_set = cgroup->hard_limit_bytes > 0;
    return watch(container, err);
}

const struct isolator isolator_cgroups_mem = {
    .name = "cgroups/mem",
    .controllers = CGROUP_BIT(MEMORY),
    .is_basic = true,
    .enter = enter,
    .update = update,
    .usage = usage,
    .recover = recover,
    .clean = clean,
};
