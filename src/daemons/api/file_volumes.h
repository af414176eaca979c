// SPDX-License-Identifier: Apache-2.0
//
// /files shows a running container's persistent volumes in its sandbox. On the agent's disk, the
// sandbox has only a symbolic link or an empty mount point for each. The task can change those, so
// only the agent's own list says where a volume is.

#pragma once

#include "api/api.h"
#include "base/arena.h"
#include "model/container.h"

// A relay adds this query parameter for a client that must not see volumes.
#define API_NO_VOLUMES "no_volumes"
// With this parameter, the service has a sandbox shown only if the named user owns its directory.
#define API_ONLY_OWNER "only_owner"

struct api_volumes {
    const char *container_id;             // the name of the sandbox's directory
    const struct container_volume *items; // only `source` and `target` are set
    size_t count;
    const char *user;                     // of the container
    bool allows_exec, allows_member_exec; // whatever the ACLs say
    bool is_shown;                        // outside a secure cluster, only with --browse_volumes
};

// Whether this daemon's logins, ACLs and firewall rules let the client run a command in a container
// of `user`. NULL stands for every user. It does not respond.
bool api_volumes_may_exec(const struct api_router *router, const struct http_request *r,
                          const char *user);
// Only a client that could read the volumes with `mesos task exec` gets their files.
bool api_volumes_may_read(const struct api_volumes *volumes, const struct api_router *router,
                          const struct http_request *r);

// `sandbox` is a canonical directory, and `path` names it by its first `depth` parts. Returns the
// directory of the volume that holds the path, and the rest of the path in it ("." for the volume
// itself), or NULL. `volumes` may be NULL. It touches no disk.
const char *api_volumes_find(const struct api_volumes *volumes, const char *sandbox,
                             const char *path, unsigned depth, struct arena *arena,
                             const char **ret_rest);
