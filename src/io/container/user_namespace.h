// SPDX-License-Identifier: Apache-2.0
//
// Without root, helpers get the right to mount and to chroot from a user namespace. It maps only
// the user's own uid and gid, each to itself. So a task keeps its user, every file that it makes
// belongs to that user on the host, and it has no capabilities after its exec.

#pragma once

#include <stdbool.h>

#define USER_NAMESPACE_REFUSED                                                                     \
    "Without root, images and mounted volumes need a user namespace, and this machine refuses "    \
    "one. Allow them (sysctl user.max_user_namespaces, kernel.unprivileged_userns_clone, "         \
    "kernel.apparmor_restrict_unprivileged_userns), or run the agent as root"

bool user_namespace_is_needed(void);
// Moves this process, which must have one thread, into a new user namespace. Returns 0, or -1 with
// errno set.
int user_namespace_enter(void);
