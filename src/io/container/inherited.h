// SPDX-License-Identifier: Apache-2.0
//
// What Apache Mesos leaves of a container that this agent has taken over, until the container ends:
//
//   <runtime_dir>/inherited/PATH            its runtime directory; Mesos' helper writes `status`
//   <work_dir>/provisioner/containers/PATH  the roots of its images
//   mounts in these two and in its sandbox, and cgroups in hierarchies that this agent does not use
//
// PATH is the id, or "A/containers/B" for the nested container "A.B". The runtime directories are
// moved there when the agent takes over (src/daemons/agentd/takeover/handover.h). The roots stay
// where they are, because an executor that is starting its task needs their paths.

#pragma once

#include <stdbool.h>

#define INHERITED_FOLDERS "inherited"
#define INHERITED_ROOTS "containers"

// Returns "FOLDER/PATH". The caller frees it.
char *inherited_path(const char *folder, const char *id);
// Reads the exit status of a container that has ended. False: it has no runtime directory.
bool inherited_read_status(const char *folders, const char *id, int *ret_status);
// Removes the cgroup `path` in all hierarchies below `hierarchy`. Its processes move to the top.
void inherited_leave_cgroups(const char *hierarchy, const char *path);
