// SPDX-License-Identifier: Apache-2.0
//
// Translates a task's ContainerInfo into the arguments of `docker run`, as Mesos does. No I/O.

#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/error.h"
#include "container/docker/docker.h"
#include "model/container.h"

struct docker_options {
    const Meseta__DockerOrder *order;
    const Mesos__V1__ContainerInfo *container;
    const Mesos__V1__CommandInfo *command;
    struct container_limits limits;
    uint64_t machine_mem_bytes;      // 0: not known
    const Mesos__V1__TaskInfo *task; // only its ports may be mapped; NULL: all
    // The container's variables, NULL-terminated. Those that fit into a file are read from
    // `environment_file` (docker_options_put_file), unless that is NULL.
    char *const *environment;
    const char *environment_file;
};

// Makes the arguments that follow those of docker_put_words, NULL-terminated, in the arena.
// -EINVAL: the container's description is invalid.
int docker_options_make(const struct docker_options *options, struct arena *arena,
                        char ***ret_words, struct error *err);

// Writes the content for `docker run --env-file`. Every user could read the command line.
void docker_options_put_file(char *const *environment, struct buf *out);

// Returns the container's variables: `base` (or NULL), the command's own, then those that Mesos
// adds. The role and the values of secrets come from this process's environment.
char **docker_options_environment(const Meseta__DockerOrder *order,
                                  const Mesos__V1__CommandInfo *command, char *const *base,
                                  struct arena *arena);
