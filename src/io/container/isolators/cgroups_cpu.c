// SPDX-License-Identifier: Apache-2.0
//
// CPU limits by cgroups, with Mesos' rules. The weight follows the requested cpus. There is a hard
// limit only if the task sets one, or with --cgroups_enable_cfs.

#include "container/cgroup_driver.h"
#include "container/isolators/isolator.h"

static int update(struct container *container, struct error *err)
{
    enum { QUOTA_MIN_US = 1000, US_PER_THOUSANDTH = 100 };
    struct cgroup *cgroup = container_own_cgroup(container);
    if (cgroup == NULL)
        return 0;
    const struct container_limits *limits = &container->spec->limits;
    const struct cgroup_ops *ops = cgroup->driver->ops;
    bool is_low = limits->has_revocable_cpus && cgroup->driver->options->revocable_cpu_low_priority;
    int code = ops->set_weight(cgroup, limits->cpus, is_low, err);
    int64_t cpus = limits->cpus_max;
    if (cpus == 0 && cgroup->driver->options->cgroups_enable_cfs)
        cpus = limits->cpus;
    else if (cpus == 0)
        cpus = INT64_MAX;
    bool is_limited = cpus < INT64_MAX / US_PER_THOUSANDTH;
    if (code < 0 || (!is_limited && !cgroup->has_quota))
        return code;
    int64_t quota_us = !is_limited                               ? -1
                       : cpus * US_PER_THOUSANDTH < QUOTA_MIN_US ? QUOTA_MIN_US
                                                                 : cpus * US_PER_THOUSANDTH;
    code = ops->set_quota(cgroup, quota_us, err);
    if (code == 0)
        cgroup->has_quota = is_limited;
    return code;
}

static int usage(struct container *container, struct arena *,
                 Mesos__V1__ResourceStatistics *statistics, struct error *)
{
    if (container->cgroup != NULL)
        container->cgroup->driver->ops->cpu_usage(container->cgroup, statistics);
    return 0;
}

static int recover(struct container *container, struct error *)
{
    struct cgroup *cgroup = container_own_cgroup(container);
    if (cgroup != NULL)
        cgroup->has_quota = cgroup->driver->ops->has_quota(cgroup);
    return 0;
}

const struct isolator isolator_cgroups_cpu = {
    .name = "cgroups/cpu",
    .controllers = CGROUP_BIT(CPU) | CGROUP_BIT(CPUACCT),
    .is_basic = true,
    .update = update,
    .usage = usage,
    .recover = recover,
};
