// SPDX-License-Identifier: Apache-2.0
//
// Drops root for good: a daemon that root has started becomes another user.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

struct become_user {
    uid_t uid;
    gid_t gid;
    const gid_t *groups;
    size_t group_count;
    bool has_low_port; // it may still listen below 1024
};

// Call it before any thread starts. The process may still use the blocks that a full disk keeps for
// root. It cannot read or change the limits of other processes, and the user's other processes
// cannot look into it. Returns a negative errno.
int become_user(const struct become_user *user);
