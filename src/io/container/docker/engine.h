// SPDX-License-Identifier: Apache-2.0
//
// The agent's side of the Docker engine. To the agent, a container of type DOCKER is a process on
// the host: mesos-docker-executor, which outlives the agent like other executors. The agent calls
// the engine itself only to list and remove containers, and to change limits.
//
// The file <runtime_dir>/docker/ID exists while the engine may be running that container. The
// executor writes the pid of the container's first process into it (0: not known), and then its
// places (places.h).

#pragma once

#include "container/container.h"

struct docker_engine;

struct docker_engine *docker_engine_new(struct containerizer *c, struct error *err);
struct docker_engine *docker_engine_free(struct docker_engine *engine);
// The agent is exiting: start every removal at once, without waiting for results. Accepts NULL.
void docker_engine_hurry(struct docker_engine *engine);

// Removes the containers of an earlier agent that were not recovered (--docker_kill_orphans). Call
// it after the recovery.
void docker_engine_recover(struct docker_engine *engine);

// The isolators of a Docker container, and of a session in one; both are NULL-terminated.
extern const struct isolator *const docker_isolators[];
extern const struct isolator *const docker_session_isolators[];

// Turns a container that is nested in a Docker container into a `docker exec`. -ENOTSUP: it is not
// a session.
int docker_enter(struct container *container, struct error *err);
