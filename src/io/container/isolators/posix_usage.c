// SPDX-License-Identifier: Apache-2.0
//
// posix/cpu and posix/mem limit nothing; they read the usage of the container's processes from
// /proc. Without cgroups the numbers come from the walk of container_usage.c.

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

static void add_all(const struct container *container, struct usage *usage)
{
    if (container->cgroup != NULL)
        cgroup_visit_processes(container->cgroup, add_process, usage);
    else if (container->session != NULL)
        session_add_kept_usage(container->session, usage->cpu, usage->memory, usage->statistics);
}

static int cpu_usage(struct container *container, struct arena *,
                     Mesos__V1__ResourceStatistics *statistics, struct error *)
{
    struct usage usage = {true, containerizer_isolates(container->owner, "posix/mem"), statistics};
    add_all(container, &usage);
    return 0;
}

static int mem_usage(struct container *container, struct arena *,
                     Mesos__V1__ResourceStatistics *statistics, struct error *)
{
    struct usage usage = {false, true, statistics};
    if (!containerizer_isolates(container->owner, "posix/cpu"))
        add_all(container, &usage);
    return 0;
}

const struct isolator isolator_posix_cpu = {.name = "posix/cpu", .usage = cpu_usage};
const struct isolator isolator_posix_mem = {.name = "posix/mem", .usage = mem_usage};
