// SPDX-License-Identifier: Apache-2.0
//
// Parses the output of `docker inspect CONTAINER`, for Docker and Podman.

#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/arena.h"
#include "base/error.h"
#include "proto/docker.pb-c.h"

// Parses a list of exactly one container, in the arena. -EBADMSG: the text is anything else.
int docker_inspect_read(const char *text, size_t size, struct arena *arena,
                        const Meseta__DockerContainer **ret_container, struct error *err);

// Whether the container is running or has run.
bool docker_inspect_has_started(const Meseta__DockerContainer *container);

// Returns its IPv4 or IPv6 address in that network, or else its first one. NULL: it has no address
// of its own.
const char *docker_inspect_address(const Meseta__DockerContainer *container, const char *network,
                                   bool is_ip6);
