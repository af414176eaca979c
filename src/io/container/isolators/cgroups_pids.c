// SPDX-License-Identifier: Apache-2.0
//
// Limits the processes and threads of a container. The limit is set once, at the start, so an
// operator may change it afterwards.

#include "container/cgroup_driver.h"
#include "container/isolators/isolator.h"

static int enter(struct container *container, struct buf *, struct error *err)
{
    const struct cgroup *cgroup = container_own_cgroup(container);
    uint64_t most = container->owner->options.cgroups_pids_max;
    // cgroups/all names this isolator also where the machine lacks the controller.
    if (most == 0 || cgroup == NULL || !cgroup_driver_has(cgroup->driver, CGROUP_PIDS))
        return 0;
    return cgroup_write_number(cgroup, CGROUP_PIDS, "pids.max", (int64_t)most, err);
}

const struct isolator isolator_cgroups_pids = {
    .name = "cgroups/pids",
    .controllers = CGROUP_BIT(PIDS),
    .enter = enter,
};
