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
    char *home; // with the agent's logins; NULL: that of the agent's user
    struct docker_place place;
    struct cgroup_mounts mounts;
    struct map removals; // container id -> struct removal
    struct list queue;   // of those whose time has come
    unsigned call_count;
    struct docker_call *sweep_call;
    struct timer sweep_timer;
    bool has_swept;
    bool is_ending; // no answers come any more
};

char *docker_run_path(const struct docker_engine *engine, const char *container_id);
// False: the engine does not run it. 0: it is not known under which number.
bool docker_read_pid(const struct docker_engine *engine, const char *container_id, pid_t *ret_pid);
// Removes the container, by force if it runs. Asked for again, only sooner.
void docker_remove_in(struct docker_engine *engine, const char *container_id, int64_t delay_ns);
