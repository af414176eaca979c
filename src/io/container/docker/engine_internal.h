// SPDX-License-Identifier: Apache-2.0
//
// Private to the agent's side of the Docker engine.

#pragma once

#include "container/docker/call.h"
#include "container/docker/cgroup.h"
#include "container/docker/engine.h"

struct docker_engine {
    struct containerizer *owner;
    char *runs_dir;
    char *home; // holds the agent's logins; NULL: the HOME of the agent's user
    struct docker_place place;
    struct cgroup_mounts mounts;
    struct map removals; // container id -> struct removal
    struct list queue;   // removals that are due
    unsigned call_count;
    // The search for orphans (orphans.c).
    unsigned sweep_step;
    char *listed; // the names that the last step found, one per line
    struct lookup sandboxes;
    struct docker_call *sweep_call;
    struct timer sweep_timer;
    bool has_swept;
    struct docker_call *pids_call; // asks for the pids of containers that Apache Mesos started
    bool is_ending;                // the agent is exiting, so no callback will run
};

char *docker_run_path(const struct docker_engine *engine, const char *container_id);
// Returns false if the engine does not run the container. A pid of 0 means not known.
bool docker_read_pid(const struct docker_engine *engine, const char *container_id, pid_t *ret_pid);
// Removes the container after a delay, by force if it runs. Another call can only make it sooner.
void docker_remove_in(struct docker_engine *engine, const char *container_id, int64_t delay_ns);

// ---- pulls.c ----
extern const struct isolator isolator_docker_pull;
char *docker_pull_path(const struct docker_engine *engine, const char *container_id);
