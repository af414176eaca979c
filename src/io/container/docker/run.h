// SPDX-License-Identifier: Apache-2.0
//
// Runs one Docker container for its executor, from pulling the image to the exit. The engine may
// hang or be unreachable at any moment, and may restart while its containers keep running.
//
//   LOOKING ──> PULLING ──> STARTING ──> UP ──> ASKING ──> OVER
//   (the image is there)                  ^        │ it still runs: only `docker run` has ended
//                                         └────────┘

#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "container/docker/docker.h"
#include "env/env.h"
#include "model/container.h"

struct docker_run;

struct docker_end {
    bool has_status; // it ran
    int status;      // the exit status, or 128 plus the signal that killed it
    bool is_out_of_memory;
    const char *why; // set if it did not run or its exit status is unknown
};

// All run from the loop.
struct docker_run_callbacks {
    // Called once when the container runs. `text` is the output of `docker inspect`.
    void (*on_up)(void *ctx, const Meseta__DockerContainer *container, const char *text);
    // The connection to the engine has ended; see docker_run_is_away. May be NULL.
    void (*on_away)(void *ctx);
    // Called once, last: the container has ended, or is left for the agent to kill.
    void (*on_end)(void *ctx, const struct docker_end *end);
};

// What to run. Everything it points to must outlive the run.
struct docker_wish {
    const Meseta__DockerOrder *order;
    const Mesos__V1__ContainerInfo *container;
    const Mesos__V1__CommandInfo *command;
    const Mesos__V1__TaskInfo *task; // NULL: a framework's executor
    struct container_limits limits;
};

// The container's output goes to this process's standard output and error.
struct docker_run *docker_run_new(struct env *env, const struct docker_wish *wish,
                                  const struct docker_run_callbacks *callbacks, void *ctx);
struct docker_run *docker_run_free(struct docker_run *run);

// Sends SIGTERM, and SIGKILL after the grace period. Another call can only shorten that period.
void docker_run_stop(struct docker_run *run, int64_t grace_ns);
// Whether the engine is yet to say what has become of the container.
bool docker_run_is_away(const struct docker_run *run);
// The pid of the container's first process; 0 until it runs.
pid_t docker_run_pid(const struct docker_run *run);
