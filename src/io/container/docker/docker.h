// SPDX-License-Identifier: Apache-2.0
//
// Definitions that the agent and mesos-docker-executor share for Docker containers.

#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/arena.h"
#include "proto/docker.pb-c.h"
#include "proto/mesos.pb-c.h"

// This variable tells mesos-docker-executor what to run: a DockerOrder as JSON.
#define DOCKER_ORDER_VARIABLE "MESETA_DOCKER"
// A container's Docker name is this prefix and its id, as in Mesos.
#define DOCKER_NAME_PREFIX "mesos-"
// An agent recognizes its own containers by this label; the value is its own id (orphans.c).
#define DOCKER_LABEL "mesos.agent"

// The first letter of the order's `pull_file`. Until the container starts, the executor tells the
// agent through that file.
enum {
    DOCKER_PULL_RUNS = 'p',   // the image's name follows
    DOCKER_PULL_FAILED = 'f', // the reason follows; only for a custom executor
};

// How to call the engine.
struct docker_place {
    const char *docker; // the program; looked for in PATH when it has no slash
    const char *socket; // an absolute path, or a URL; "": the program is Podman
    const char *home;   // HOME for the program, where its logins are; NULL: unchanged
};

bool docker_is_podman(const struct docker_place *place);
// Writes the start of every command, such as "docker -H unix:///var/run/docker.sock", to `words`.
// Returns the number of words.
enum { DOCKER_WORDS_MAX = 3 };
size_t docker_put_words(const struct docker_place *place, struct arena *arena,
                        char *words[DOCKER_WORDS_MAX]);

// Returns a host command that runs `command`, with its variables, in a running container by `docker
// exec`. `options` (NULL-terminated) go before the container's name.
Mesos__V1__CommandInfo *docker_exec_command(const struct docker_place *place, const char *name,
                                            const char *const *options,
                                            const Mesos__V1__CommandInfo *command,
                                            struct arena *arena);
