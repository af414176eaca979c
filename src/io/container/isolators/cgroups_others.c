// SPDX-License-Identifier: Apache-2.0
//
// Isolators that only give each container a cgroup in one more controller. They set no limit; the
// operator or the operator's tools can set one there.

#include "container/cgroup_driver.h"
#include "container/isolators/isolator.h"

const struct isolator isolator_cgroups_cpuset = {
    .name = "cgroups/cpuset",
    .controllers = CGROUP_BIT(CPUSET),
};

const struct isolator isolator_cgroups_hugetlb = {
    .name = "cgroups/hugetlb",
    .controllers = CGROUP_BIT(HUGETLB),
};

const struct isolator isolator_cgroups_net_prio = {
    .name = "cgroups/net_prio",
    .controllers = CGROUP_BIT(NET_PRIO),
};
