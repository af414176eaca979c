// SPDX-License-Identifier: Apache-2.0
//
// Where the engine keeps a container's files on the host. The executor notes these *places* in the
// engine's run file (engine.h), each on a line after the pid, and the agent measures them.

#pragma once

#include <sys/types.h>

#include "base/arena.h"
#include "base/buf.h"
#include "proto/docker.pb-c.h"

struct containerizer;

// The first letter of a line.
enum docker_place_kind : char {
    DOCKER_PLACE_OWN = 'o',    // its writable layer or its log, which go with the container
    DOCKER_PLACE_VOLUME = 'v', // a volume of the engine's, which others may have too
};

// Appends the lines for a container that runs (inspect.c).
void docker_put_places(const Meseta__DockerContainer *container, struct buf *lines);
// Appends the paths, as `const char *` in the arena. Returns the pid of the container's first
// process, or 0 (engine.c).
pid_t docker_list_places(const struct containerizer *c, const char *container_id,
                         struct arena *arena, struct buf *own, struct buf *volumes);
