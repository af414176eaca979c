// SPDX-License-Identifier: Apache-2.0
//
// One container of the Docker engine, from its image to its end, for who runs beside it and
// outlives it. The engine may be away or hang at any moment; it may be started anew while its
// containers go on.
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
    int status;      // its exit status; 128 and a signal's number for one that was killed
    bool is_out_of_memory;
    const char *why; // it did not run, or how it ended is not known; else NULL
};

// All from the loop.
struct docker_run_callbacks {
    // It runs. The text is what `docker inspect` prints of it. Once.
    void (*on_up)(void *ctx, const Meseta__DockerContainer *container, const char *text);
    // Nothing of it runs any more, or it is left to the agent. Once, and last.
    void (*on_end)(void *ctx, const struct docker_end *end);
};

// What it is to be; all of it stays as long as the run.
struct docker_wish {
    const Meseta__DockerOrder *order;
    const Mesos__V1__ContainerInfo *container;
    const Mesos__V1__CommandInfo *command;
    const Mesos__V1__TaskInfo *task; // NULL: a framework's executor
    struct container_limits limits;
};

// Writes to this process's standard output and error, as the container does.
struct docker_run *docker_run_new(struct env *env, const struct docker_wish *wish,
                                  const struct docker_run_callbacks *callbacks, void *ctx);
struct docker_run *docker_run_free(struct docker_run *run);

// SIGTERM, and SIGKILL when the time is over. Called again, it can only make the time shorter.
void docker_run_stop(struct docker_run *run, int64_t grace_ns);
// Its first process; 0 while there is none.
pid_t docker_run_pid(const struct docker_run *run);
