// SPDX-License-Identifier: Apache-2.0
//
// posix/cpu and posix/mem limit nothing; they read the usage of the container's processes from
// /proc. If both are on, one walk serves both.

#include "container/isolators/isolator.h"

struct usage {
    bool cpu, memory;
    Mesos__V1__ResourceStatistics *statistics;
};

static void add_process(void *ctx, pid_t pid)
{
    const struct usage *usage = ctx;
    session_add_usage(pid, usage->cpu, usage->memory, usage->statistics);
}

static int walk(const struct container *container, struct usage *usage, struct error *err)
{
    if (container->cgroup != NULL)
        cgroup_visit_processes(container->cgroup, add_process, usage);
    else if (container->session != NULL)
        return session_usage(container->session, usage->cpu, usage->memory, usage->statistics, err);
    return 0;
}

static int cpu_usage(struct container *container, struct arena *arena,
                     Mesos__V1__ResourceStatistics *statistics, struct error *err)
{
    (void)arena;
    struct usage usage = {true, containerizer_isolates(container->owner, "posix/mem"), statistics};
    return walk(container, &usage, err);
}

static int mem_usage(struct container *container, struct arena *arena,
                     Mesos__V1__ResourceStatistics *statistics, struct error *err)
{
    (void)arena;
    struct usage usage = {false, true, statistics};
    return containerizer_isolates(container->owner, "posix/cpu") ? 0 : walk(container, &usage, err);
}

const struct isolator isolator_posix_cpu = {.name = "posix/cpu", .usage = cpu_usage};
const struct isolator isolator_posix_mem = {.name = "posix/mem", .usage = mem_usage};
