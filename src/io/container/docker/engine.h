// SPDX-License-Identifier: Apache-2.0
//
// The agent's side of the Docker engine. A container of type DOCKER is, to the agent, a process on
// the host: mesos-docker-executor, which outlives the agent as other executors do. The engine is
// asked by the agent itself for little: to remove containers, and to change limits.
//
// <runtime_dir>/docker/ID is there while the engine may run the container of that id, with the
// number of its first process in it (0: not known); the executor writes it.

#pragma once

#include "container/container.h"

struct docker_engine;

struct docker_engine *docker_engine_new(struct containerizer *c, struct error *err);
struct docker_engine *docker_engine_free(struct docker_engine *engine);
// The agent ends: removals are all started, and nobody hears of them. NULL is fine.
void docker_engine_hurry(struct docker_engine *engine);

// An earlier agent ended: what of its containers nobody knows any more is removed
// (--docker_kill_orphans). Once its others are known.
void docker_engine_recover(struct docker_engine *engine);

// What such a container has of isolators, and what a session in one has; both end with NULL.
extern const struct isolator *const docker_isolators[];
extern const struct isolator *const docker_session_isolators[];

// Makes a container that is about to be nested in one of the engine a call of `docker exec`.
// -ENOTSUP: it is no session.
int docker_enter(struct container *container, struct error *err);
