// SPDX-License-Identifier: Apache-2.0
//
// What the agent and mesos-docker-executor share of the Docker engine's containers.

#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/arena.h"
#include "proto/docker.pb-c.h"
#include "proto/mesos.pb-c.h"

// By this variable mesos-docker-executor learns what to do: a DockerOrder as JSON.
#define DOCKER_ORDER_VARIABLE "MESETA_DOCKER"
// Names of containers, as Mesos has them: this and the container's id.
#define DOCKER_NAME_PREFIX "mesos-"
// The label that tells an agent its containers from others'; its value is the agent's work_dir.
#define DOCKER_LABEL "mesos.agent"

// How the engine is called.
struct docker_place {
    const char *docker; // the program; looked for in PATH when it has no slash
    const char *socket; // an absolute path, or a URL
    const char *home;   // HOME of the program, which finds its logins there; NULL: as it is
};

bool docker_is_podman(const char *docker);
// The words before what the engine is to do: "docker -H unix:///var/run/docker.sock". Writes them
// to `words`, and returns how many there are.
enum { DOCKER_WORDS_MAX = 3 };
size_t docker_put_words(const struct docker_place *place, struct arena *arena,
                        char *words[DOCKER_WORDS_MAX]);

// `docker exec` of that command in a running container, as a command for the host. `options` are
// put before the container's name ("-i"), NULL-terminated. Variables go with it.
Mesos__V1__CommandInfo *docker_exec_command(const struct docker_place *place, const char *name,
                                            const char *const *options,
                                            const Mesos__V1__CommandInfo *command,
                                            struct arena *arena);
