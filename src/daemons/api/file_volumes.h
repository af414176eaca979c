// SPDX-License-Identifier: Apache-2.0
//
// /files shows a running container's persistent volumes in its sandbox. On the agent's disk, the
// sandbox has only a symbolic link or an empty mount point for each. The task can change those, so
// only the agent's own list says where a volume is.

#pragma once

#include "base/arena.h"
#include "model/container.h"

struct api_volumes {
    const char *container_id;             // the name of the sandbox's directory
    const struct container_volume *items; // only `source` and `target` are set
    size_t count;
};

// `sandbox` is a canonical directory, and `path` names it by its first `depth` parts. Returns the
// directory of the volume that holds the path, and the rest of the path in it ("." for the volume
// itself), or NULL. `volumes` may be NULL. It touches no disk.
const char *api_volumes_find(const struct api_volumes *volumes, const char *sandbox,
                             const char *path, unsigned depth, struct arena *arena,
                             const char **ret_rest);
