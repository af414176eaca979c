// SPDX-License-Identifier: Apache-2.0
//
// Version 1: one directory per hierarchy. Processes are frozen before they are killed, so that they
// cannot fork to escape the signal.

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/text.h"
#include "container/cgroup_driver.h"

// After this many checks for FROZEN, the signal is sent anyway.
enum { FREEZE_TRIES_MAX = 20 };

static int v1_watch_memory(struct cgroup *cgroup, struct error *err)
{
    AUTO_CLOSE int control =
        cgroup_open_file(cgroup, CGROUP_MEMORY, "memory.oom_control", O_RDONLY);
    if (control < 0) {
        return error_errno(err, control, "Failed to open 'memory.oom_control' of container %s",
                           cgroup->id);
    }
    cgroup->oom_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (cgroup->oom_fd < 0)
        return error_errno(err, -errno, "Failed to create an event descriptor");
    char order[64];
    snprintf(order, sizeof(order), "%d %d", cgroup->oom_fd, control);
    return cgroup_write_file(cgroup, CGROUP_MEMORY, "cgroup.event_control", order, err);
}

static int v1_set_weight(struct cgroup *cgroup, int64_t cpus, bool is_low, struct error *err)
{
    enum { SHARES_OF_CPU = 1024, LOW_SHARES_OF_CPU = 10 }; // as in Mesos
    int64_t shares = cpus * (is_low ? LOW_SHARES_OF_CPU : SHARES_OF_CPU) / 1000;
    return cgroup_write_number(cgroup, CGROUP_CPU, "cpu.shares", shares < 2 ? 2 : shares, err);
}

static int v1_set_quota(struct cgroup *cgroup, int64_t quota_us, struct error *err)
{
    return cgroup_write_number(cgroup, CGROUP_CPU, "cpu.cfs_quota_us", quota_us, err);
}

static int v1_set_memory(struct cgroup *cgroup, uint64_t soft_bytes, uint64_t hard_bytes,
                         struct error *err)
{
    static const char limit[] = "memory.limit_in_bytes";
    static const char swap_limit[] = "memory.memsw.limit_in_bytes";
    int code = cgroup_write_number(cgroup, CGROUP_MEMORY, "memory.soft_limit_in_bytes",
                                   (int64_t)soft_bytes, err);
    if (code < 0 || (cgroup->hard_limit_set && hard_bytes <= cgroup->hard_limit_bytes))
        return code;
    int64_t hard = hard_bytes == UINT64_MAX ? -1 : (int64_t)hard_bytes;
    // The limit on memory plus swap must never be below the limit on memory, so the order matters.
    bool raising = cgroup->hard_limit_set;
    bool swap = cgroup->driver->options->cgroups_limit_swap;
    if (swap && raising)
        code = cgroup_write_number(cgroup, CGROUP_MEMORY, swap_limit, hard, err);
    if (code == 0)
        code = cgroup_write_number(cgroup, CGROUP_MEMORY, limit, hard, err);
    if (code == 0 && swap && !raising)
        code = cgroup_write_number(cgroup, CGROUP_MEMORY, swap_limit, hard, err);
    return code;
}

static uint64_t v1_get_memory(const struct cgroup *cgroup)
{
    // The kernel shows "no limit" as a huge number.
    uint64_t bytes = cgroup_read_number(cgroup, CGROUP_MEMORY, "memory.limit_in_bytes", 0);
    return bytes > UINT64_MAX / 4 ? UINT64_MAX : bytes;
}

static bool v1_has_quota(const struct cgroup *cgroup)
{
    char text[64];
    return cgroup_read_file(cgroup, CGROUP_CPU, "cpu.cfs_quota_us", text, sizeof(text)) > 0 &&
           text[0] != '-';
}

// Whether the peak usage came within 1 MiB of the limit.
static bool was_reached(const struct cgroup *cgroup, const char *most_name, const char *limit_name)
{
    const uint64_t slack = UINT64_C(1024) * 1024;
    uint64_t most = cgroup_read_number(cgroup, CGROUP_MEMORY, most_name, 0);
    return most + slack >= cgroup_read_number(cgroup, CGROUP_MEMORY, limit_name, UINT64_MAX);
}

// The OOM event comes before the kill. It also fires for an outer cgroup's limit, so the peak usage
// is checked too. It does not fire when the machine runs out of memory. For the time under an
// earlier agent there is only the kill counter, which counts kills of every cause.
static bool v1_has_oomed(struct cgroup *cgroup)
{
    char text[256];
    uint64_t count = 0;
    bool is_told = read(cgroup->oom_fd, &count, sizeof(count)) == (ssize_t)sizeof(count);
    if (!is_told && cgroup->is_adopted) {
        is_told =
            cgroup_read_file(cgroup, CGROUP_MEMORY, "memory.oom_control", text, sizeof(text)) > 0 &&
            cgroup_stat_find(text, "oom_kill", &count) && count > 0;
    }
    return is_told &&
           (was_reached(cgroup, "memory.max_usage_in_bytes", "memory.limit_in_bytes") ||
            was_reached(cgroup, "memory.memsw.max_usage_in_bytes", "memory.memsw.limit_in_bytes"));
}

static uint64_t v1_memory_peak(const struct cgroup *cgroup)
{
    return cgroup_read_number(cgroup, CGROUP_MEMORY, "memory.max_usage_in_bytes", 0);
}

// The freezer's directory goes first: while it holds processes, the others are not touched.
static int remove_directories(struct cgroup *cgroup, struct error *err)
{
    const struct cgroup_driver *driver = cgroup->driver;
    for (size_t i = 0; i < driver->base_count; i++) {
        if (!cgroup_has_directory(cgroup, i))
            continue;
        int code = cgroup_remove_tree(driver->bases[i].fd, cgroup->id);
        if (code == -EAGAIN)
            return CGROUP_MORE;
        if (code == -EBUSY) {
            if (i > 0) {
                // A process has left the freezer's cgroup but is still in this one.
                cgroup_signal_tree(driver->bases[i].fd, cgroup->id, SIGKILL);
            }
            return CGROUP_AGAIN;
        }
        if (code < 0) {
            return error_errno(err, code, "Failed to remove the cgroup '%s/%s'",
                               driver->bases[i].path, cgroup->id);
        }
    }
    return CGROUP_GONE;
}

static bool is_frozen(const struct cgroup *cgroup)
{
    char text[32];
    return cgroup_read_file(cgroup, CGROUP_FREEZER, "freezer.state", text, sizeof(text)) > 0 &&
           text_starts_with(text, "FROZEN");
}

static int v1_take_down(struct cgroup *cgroup, struct error *err)
{
    if (cgroup->frozen_tries == 0) {
        int code = remove_directories(cgroup, err);
        if (code != CGROUP_AGAIN)
            return code;
    }
    // Writing it again makes the kernel retry the processes that have not stopped yet.
    int code = cgroup_write_file(cgroup, CGROUP_FREEZER, "freezer.state", "FROZEN", err);
    if (code == -ENOENT) {
        cgroup->frozen_tries = 0;
        return CGROUP_AGAIN;
    }
    if (code < 0)
        return code;
    cgroup->frozen_tries++;
    if (!is_frozen(cgroup) && cgroup->frozen_tries < FREEZE_TRIES_MAX)
        return CGROUP_AGAIN;
    cgroup->frozen_tries = 0;
    int freezer = cgroup->driver->base_of[CGROUP_FREEZER];
    cgroup_signal_tree(cgroup->driver->bases[freezer].fd, cgroup->id, SIGKILL);
    code = cgroup_write_file(cgroup, CGROUP_FREEZER, "freezer.state", "THAWED", err);
    return code < 0 ? code : CGROUP_AGAIN;
}

static void v1_cpu_usage(const struct cgroup *cgroup, Mesos__V1__ResourceStatistics *s)
{
    char text[CGROUP_STAT_SIZE];
    double hertz = (double)sysconf(_SC_CLK_TCK);
    if (cgroup_read_file(cgroup, CGROUP_CPUACCT, "cpuacct.stat", text, sizeof(text)) > 0) {
        CGROUP_TAKE_STAT(text, "user", s, cpus_user_time_secs, hertz);
        CGROUP_TAKE_STAT(text, "system", s, cpus_system_time_secs, hertz);
    }
    if (cgroup->driver->options->cgroups_enable_cfs &&
        cgroup_read_file(cgroup, CGROUP_CPU, "cpu.stat", text, sizeof(text)) > 0) {
        CGROUP_TAKE_STAT(text, "nr_periods", s, cpus_nr_periods, 1);
        CGROUP_TAKE_STAT(text, "nr_throttled", s, cpus_nr_throttled, 1);
        CGROUP_TAKE_STAT(text, "throttled_time", s, cpus_throttled_time_secs, 1e9);
    }
}

static void take_number(const struct cgroup *cgroup, const char *name, protobuf_c_boolean *ret_has,
                        uint64_t *ret_number)
{
    uint64_t number = cgroup_read_number(cgroup, CGROUP_MEMORY, name, UINT64_MAX);
    *ret_has = number != UINT64_MAX;
    *ret_number = *ret_has ? number : 0;
}

static void v1_memory_usage(const struct cgroup *cgroup, Mesos__V1__ResourceStatistics *s)
{
    take_number(cgroup, "memory.usage_in_bytes", &s->has_mem_total_bytes, &s->mem_total_bytes);
    take_number(cgroup, "memory.kmem.usage_in_bytes", &s->has_mem_kmem_usage_bytes,
                &s->mem_kmem_usage_bytes);
    take_number(cgroup, "memory.kmem.tcp.usage_in_bytes", &s->has_mem_kmem_tcp_usage_bytes,
                &s->mem_kmem_tcp_usage_bytes);
    if (cgroup->driver->options->cgroups_limit_swap) {
        take_number(cgroup, "memory.memsw.usage_in_bytes", &s->has_mem_total_memsw_bytes,
                    &s->mem_total_memsw_bytes);
    }
    char text[CGROUP_STAT_SIZE];
    if (cgroup_read_file(cgroup, CGROUP_MEMORY, "memory.stat", text, sizeof(text)) <= 0)
        return;
    CGROUP_TAKE_STAT(text, "total_cache", s, mem_file_bytes, 1);
    CGROUP_TAKE_STAT(text, "total_cache", s, mem_cache_bytes, 1);
    CGROUP_TAKE_STAT(text, "total_rss", s, mem_anon_bytes, 1);
    CGROUP_TAKE_STAT(text, "total_rss", s, mem_rss_bytes, 1);
    CGROUP_TAKE_STAT(text, "total_mapped_file", s, mem_mapped_file_bytes, 1);
    CGROUP_TAKE_STAT(text, "total_swap", s, mem_swap_bytes, 1);
    CGROUP_TAKE_STAT(text, "total_unevictable", s, mem_unevictable_bytes, 1);
}

const struct cgroup_ops cgroup_v1_ops = {
    .version = 1,
    .leaf = "",
    // Moving one thread takes no global lock. The first write to cgroup.procs waits 5 ms or more
    // for that lock.
    .enter_file = "tasks",
    .set_weight = v1_set_weight,
    .set_quota = v1_set_quota,
    .set_memory = v1_set_memory,
    .get_memory = v1_get_memory,
    .has_quota = v1_has_quota,
    .watch_memory = v1_watch_memory,
    .oom_events = EPOLLIN,
    .has_oomed = v1_has_oomed,
    .memory_peak = v1_memory_peak,
    .take_down = v1_take_down,
    .cpu_usage = v1_cpu_usage,
    .memory_usage = v1_memory_usage,
};
