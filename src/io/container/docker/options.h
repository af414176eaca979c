// SPDX-License-Identifier: Apache-2.0
//
// From a task's ContainerInfo to the words of `docker run`, as Mesos has them: pure text.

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
    // Variables of the container, "NAME=value", NULL-terminated. Those that a file can hold are in
    // `environment_file` (docker_options_put_file); NULL: there is none.
    char *const *environment;
    const char *environment_file;
};

// What follows after the words of docker_put_words, NULL-terminated, in the arena. -EINVAL: the
// container cannot be as its description has it.
int docker_options_make(const struct docker_options *options, struct arena *arena,
                        char ***ret_words, struct error *err);

// The file of variables for `docker run --env-file`: everybody may read a program's words.
void docker_options_put_file(char *const *environment, struct buf *out);

// The variables of such a container: `base` (or NULL), then the command's own, of which secrets are
// in this process's environment, and what Mesos adds.
char **docker_options_environment(const Meseta__DockerOrder *order,
                                  const Mesos__V1__CommandInfo *command, char *const *base,
                                  struct arena *arena);
