// SPDX-License-Identifier: Apache-2.0
//
// Checks the host paths that a container uses. A thread does it, because their file systems may
// hang. So only containers that name such a path wait for it.

#pragma once

#include "container/container.h"

// Whether the helper opens this path with the rights of the container's user, instead of root's.
bool places_is_of_owner(const struct container *container, const struct container_mount *mount);
// Finds the file type of each host path. False: the container is waiting, and will be queued again
// or fail.
bool places_are_known(struct container *container);
// The same for creating its sandbox. For a nested container this only checks that the outermost
// sandbox responds; its own is made later.
bool places_have_sandbox(struct container *container);
