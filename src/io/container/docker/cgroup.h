// SPDX-License-Identifier: Apache-2.0
//
// Read access to the cgroups that the Docker engine has made for a container.

#pragma once

#include "container/cgroup_mounts.h"

struct docker_cgroup {
    struct cgroup_driver driver;
    struct cgroup cgroup;
};

// Opens the cgroups of a process. False: it has ended, or they cannot be found. The mounts and
// options must outlive `place`.
bool docker_cgroup_open(struct docker_cgroup *place, const struct cgroup_mounts *mounts,
                        const struct containerizer_options *options, pid_t pid);
void docker_cgroup_close(struct docker_cgroup *place);
// Adds the CPU and memory usage of those cgroups.
void docker_cgroup_usage(const struct docker_cgroup *place,
                         Mesos__V1__ResourceStatistics *statistics);
