// SPDX-License-Identifier: Apache-2.0
//
// The control groups that the Docker engine has made for a container, to look into them.

#pragma once

#include "container/cgroup_mounts.h"

struct docker_cgroup {
    struct cgroup_driver driver;
    struct cgroup cgroup;
};

// Those that a process is in. False: it has ended, or they cannot be found. The mounts and options
// stay as long as it.
bool docker_cgroup_open(struct docker_cgroup *place, const struct cgroup_mounts *mounts,
                        const struct containerizer_options *options, pid_t pid);
void docker_cgroup_close(struct docker_cgroup *place);
// What is in them has used.
void docker_cgroup_usage(const struct docker_cgroup *place,
                         Mesos__V1__ResourceStatistics *statistics);
