// SPDX-License-Identifier: Apache-2.0
//
// What `docker inspect CONTAINER` prints, for Docker and podman.

#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/arena.h"
#include "base/error.h"
#include "proto/docker.pb-c.h"

// The only container of the list, in the arena. -EBADMSG: it is no such text.
int docker_inspect_read(const char *text, size_t size, struct arena *arena,
                        const Meseta__DockerContainer **ret_container, struct error *err);

// Whether it ran, or does.
bool docker_inspect_has_started(const Meseta__DockerContainer *container);

// Its address, of IPv4 or IPv6, in the network of that name, or, where it has none there, the first
// that it has. NULL: it has none of its own.
const char *docker_inspect_address(const Meseta__DockerContainer *container, const char *network,
                                   bool is_ip6);
