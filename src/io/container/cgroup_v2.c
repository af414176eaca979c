// SPDX-License-Identifier: Apache-2.0
//
// Version 2: one tree. The limits are set on the container's directory, and its processes live in a
// leaf below it. So the cgroups of nested containers can be siblings of the leaf. The leaf has
// a copy of the limits, for programs to read. So it may be the leaf that reaches a limit.

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/text.h"
#include "container/cgroup_driver.h"

// All controllers share one base. The freezer's index is always set, so it stands for all.
enum { TREE = CGROUP_FREEZER };

// memory.low protects a cgroup only as far as its parent is protected. So the root gets the sum of
// all containers' values, if an agent made that root.
static void protect(struct cgroup *cgroup, uint64_t low_bytes)
{
    struct cgroup root = {.driver = cgroup->driver, .id = (char *)".", .limits_id = (char *)"."};
    root.owns_limits = true;
    if (strchr(cgroup->id, '/') != NULL || !cgroup->driver->owns_root)
        return;
    uint64_t sum = cgroup_read_number(&root, TREE, "memory.low", 0);
    sum = sum < cgroup->low_bytes ? 0 : sum - cgroup->low_bytes;
    cgroup->low_bytes = low_bytes;
    (void)cgroup_write_number(&root, TREE, "memory.low", (int64_t)(sum + low_bytes), NULL);
}

// Gives the leaf the controllers, for tasks that make their own cgroups, as systemd does. The leaf
// inherits the container's memory protection.
static int v2_create(struct cgroup *cgroup, struct error *err)
{
    const struct cgroup_driver *driver = cgroup->driver;
    if (driver->delegated[0] == '\0')
        return 0;
    int code = cgroup_write_file(cgroup, TREE, "cgroup.subtree_control", driver->delegated, err);
    return code < 0 || !cgroup_driver_has(driver, CGROUP_MEMORY)
               ? code
               : cgroup_write_file(cgroup, TREE, "leaf/memory.low", "max", err);
}

static int v2_watch_memory(struct cgroup *cgroup, struct error *err)
{
    const struct cgroup_driver *driver = cgroup->driver;
    if (cgroup->is_adopted && !driver->was_alone)
        cgroup->low_bytes = cgroup_read_number(cgroup, TREE, "memory.low", 0); // already in the sum
    cgroup->oom_fd = cgroup_open_file(cgroup, TREE, "memory.events", O_RDONLY);
    if (cgroup->oom_fd < 0) {
        return error_errno(err, cgroup->oom_fd, "Failed to open 'memory.events' of container %s",
                           cgroup->id);
    }
    if (driver->options->cgroups_limit_swap) {
        int code = cgroup_write_file(cgroup, TREE, "memory.swap.max", "0", err);
        // A kernel without swap has no such file, and nothing to limit.
        return code == -ENOENT ? 0 : code;
    }
    return 0;
}

static int v2_set_weight(struct cgroup *cgroup, int64_t cpus, bool is_low, struct error *err)
{
    int64_t weight = cpus / (is_low ? 1000 : 10); // 100 for each cpu, or 1
    weight = weight < 1 ? 1 : weight > 10000 ? 10000 : weight;
    return cgroup_write_number(cgroup, TREE, "cpu.weight", weight, err);
}

static int v2_set_quota(struct cgroup *cgroup, int64_t quota_us, struct error *err)
{
    char text[64] = "max";
    if (quota_us >= 0)
        snprintf(text, sizeof(text), "%lld 100000", (long long)quota_us);
    return cgroup_write_file(cgroup, TREE, "cpu.max", text, err);
}

static int v2_set_memory(struct cgroup *cgroup, uint64_t soft_bytes, uint64_t hard_bytes,
                         struct error *err)
{
    int code = cgroup_write_number(cgroup, TREE, "memory.low", (int64_t)soft_bytes, err);
    if (code == 0)
        protect(cgroup, soft_bytes);
    if (code < 0 || (cgroup->hard_limit_set && hard_bytes <= cgroup->hard_limit_bytes))
        return code;
    return hard_bytes == UINT64_MAX
               ? cgroup_write_file(cgroup, TREE, "memory.max", "max", err)
               : cgroup_write_number(cgroup, TREE, "memory.max", (int64_t)hard_bytes, err);
}

static uint64_t v2_get_memory(const struct cgroup *cgroup)
{
    return cgroup_read_number(cgroup, TREE, "memory.max", 0);
}

static bool v2_has_quota(const struct cgroup *cgroup)
{
    char text[64];
    return cgroup_read_file(cgroup, TREE, "cpu.max", text, sizeof(text)) > 0 && text[0] != 'm';
}

// A cgroup that shares its parent's limits has no controllers at first.
static int enable_for_leaf(const struct cgroup *cgroup, const char *controller, struct error *err)
{
    static const char *const files[] = {"../../cgroup.subtree_control", "../cgroup.subtree_control",
                                        "cgroup.subtree_control"};
    int code = 0;
    for (size_t i = 0; code == 0 && i < ARRAY_COUNT(files); i++)
        code = cgroup_write_file(cgroup, TREE, files[i], controller, err);
    return code;
}

static int v2_show_limits(const struct cgroup *cgroup, const struct cgroup *holder,
                          struct error *err)
{
    static const struct {
        const char *copy, *controller;
    } limits[] = {
        {"leaf/memory.max", "+memory"},
        {"leaf/memory.swap.max", "+memory"},
        {"leaf/cpu.max", "+cpu"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(limits); i++) {
        const char *copy = limits[i].copy;
        char text[64];
        if (cgroup_read_file(holder, TREE, copy + strlen("leaf/"), text, sizeof(text)) <= 0)
            continue;
        int code = cgroup_write_file(cgroup, TREE, copy, text_trim(text), err);
        if (code == -ENOENT && cgroup != holder && !text_starts_with(text, "max") &&
            enable_for_leaf(cgroup, limits[i].controller, NULL) == 0)
            code = cgroup_write_file(cgroup, TREE, copy, text, err);
        if (code < 0 && code != -ENOENT) // a leaf without the controller has no limit to outdate
            return code;
    }
    return 0;
}

// True also if the kernel has no local counters, as before Linux 5.2.
static bool was_reached(const struct cgroup *cgroup, const char *events)
{
    char text[512];
    uint64_t reached = 1;
    return cgroup_read_file(cgroup, TREE, events, text, sizeof(text)) <= 0 ||
           !cgroup_stat_find(text, "oom", &reached) || reached > 0;
}

// The kill counter includes kills at a nested container's own limit. Only the local counters show
// whether this container's limit was reached. The copy in a nested container that shares the limit
// never comes first, since its parent uses memory too.
static bool was_own_limit(const struct cgroup *cgroup)
{
    return was_reached(cgroup, "memory.events.local") ||
           (cgroup_read_number(cgroup, TREE, "leaf/memory.max", 0) == v2_get_memory(cgroup) &&
            was_reached(cgroup, "leaf/memory.events.local"));
}

static bool v2_has_oomed(struct cgroup *cgroup)
{
    char text[512];
    ssize_t size = pread(cgroup->oom_fd, text, sizeof(text) - 1, 0);
    if (size <= 0)
        return false;
    text[size] = '\0';
    uint64_t kills = 0;
    return cgroup_stat_find(text, "oom_kill", &kills) && kills > 0 && was_own_limit(cgroup);
}

static uint64_t v2_memory_peak(const struct cgroup *cgroup)
{
    // Older kernels have no memory.peak; then report the limit.
    return cgroup_read_number(cgroup, TREE, "memory.peak", cgroup->hard_limit_bytes);
}

static int v2_take_down(struct cgroup *cgroup, struct error *err)
{
    int base_fd = cgroup->driver->bases[0].fd;
    char leaf[CGROUP_NAME_SIZE];
    snprintf(leaf, sizeof(leaf), "%s/leaf", cgroup->id);
    if (unlinkat(base_fd, leaf, AT_REMOVEDIR) == 0 || errno == ENOENT) {
        int code = cgroup_remove_tree(base_fd, cgroup->id);
        if (code == 0) {
            protect(cgroup, 0);
            return CGROUP_GONE;
        }
        if (code == -EAGAIN)
            return CGROUP_MORE;
        if (code != -EBUSY) {
            return error_errno(err, code, "Failed to remove the cgroup '%s/%s'",
                               cgroup->driver->bases[0].path, cgroup->id);
        }
    }
    int code = cgroup_write_file(cgroup, TREE, "cgroup.kill", "1", err);
    if (code == -ENOENT) {
        // Before Linux 5.14: freeze, so that no process can fork, and kill them one by one.
        (void)cgroup_write_file(cgroup, TREE, "cgroup.freeze", "1", NULL);
        cgroup_signal_tree(base_fd, cgroup->id, SIGKILL);
        code = 0;
    }
    if (code < 0)
        return code;
    (void)cgroup_remove_tree(base_fd, cgroup->id);
    return CGROUP_AGAIN;
}

static void take_throttling(const char *text, Mesos__V1__ResourceStatistics *s)
{
    CGROUP_TAKE_STAT(text, "nr_periods", s, cpus_nr_periods, 1);
    CGROUP_TAKE_STAT(text, "nr_throttled", s, cpus_nr_throttled, 1);
    CGROUP_TAKE_STAT(text, "throttled_usec", s, cpus_throttled_time_secs, 1e6);
}

static void v2_cpu_usage(const struct cgroup *cgroup, Mesos__V1__ResourceStatistics *s)
{
    char text[CGROUP_STAT_SIZE];
    if (cgroup_read_file(cgroup, TREE, "cpu.stat", text, sizeof(text)) > 0) {
        CGROUP_TAKE_STAT(text, "user_usec", s, cpus_user_time_secs, 1e6);
        CGROUP_TAKE_STAT(text, "system_usec", s, cpus_system_time_secs, 1e6);
        take_throttling(text, s);
    }
    // Each cgroup counts only what its own limit has held back.
    uint64_t throttled_us = 0;
    if (cgroup_read_file(cgroup, TREE, "leaf/cpu.stat", text, sizeof(text)) > 0 &&
        cgroup_stat_find(text, "throttled_usec", &throttled_us) &&
        (double)throttled_us / 1e6 > s->cpus_throttled_time_secs)
        take_throttling(text, s);
}

static void v2_memory_usage(const struct cgroup *cgroup, Mesos__V1__ResourceStatistics *s)
{
    char text[CGROUP_STAT_SIZE];
    uint64_t total = cgroup_read_number(cgroup, TREE, "memory.current", UINT64_MAX);
    if (total != UINT64_MAX) {
        s->has_mem_total_bytes = true;
        s->mem_total_bytes = total;
    }
    uint64_t swap = cgroup_read_number(cgroup, TREE, "memory.swap.current", UINT64_MAX);
    if (swap != UINT64_MAX) {
        s->has_mem_swap_bytes = s->has_mem_total_memsw_bytes = true;
        s->mem_swap_bytes = swap;
        s->mem_total_memsw_bytes = s->mem_total_bytes + swap;
    }
    if (cgroup_read_file(cgroup, TREE, "memory.stat", text, sizeof(text)) > 0) {
        CGROUP_TAKE_STAT(text, "kernel", s, mem_kmem_usage_bytes, 1);
        CGROUP_TAKE_STAT(text, "sock", s, mem_kmem_tcp_usage_bytes, 1);
        CGROUP_TAKE_STAT(text, "file", s, mem_file_bytes, 1);
        CGROUP_TAKE_STAT(text, "file", s, mem_cache_bytes, 1);
        CGROUP_TAKE_STAT(text, "anon", s, mem_anon_bytes, 1);
        CGROUP_TAKE_STAT(text, "anon", s, mem_rss_bytes, 1);
        CGROUP_TAKE_STAT(text, "file_mapped", s, mem_mapped_file_bytes, 1);
        CGROUP_TAKE_STAT(text, "unevictable", s, mem_unevictable_bytes, 1);
    }
}

const struct cgroup_ops cgroup_v2_ops = {
    .version = 2,
    .leaf = "leaf",
    .enter_file = "cgroup.procs",
    .create = v2_create,
    .set_weight = v2_set_weight,
    .set_quota = v2_set_quota,
    .set_memory = v2_set_memory,
    .get_memory = v2_get_memory,
    .has_quota = v2_has_quota,
    .show_limits = v2_show_limits,
    .watch_memory = v2_watch_memory,
    .oom_events = EPOLLPRI,
    .has_oomed = v2_has_oomed,
    .memory_peak = v2_memory_peak,
    .take_down = v2_take_down,
    .cpu_usage = v2_cpu_usage,
    .memory_usage = v2_memory_usage,
};
