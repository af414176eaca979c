// SPDX-License-Identifier: Apache-2.0
//
// Keeps users out of each other's sandboxes and volumes. A task owns these and can give them any
// mode. So their *parent* is closed: an executor's `runs`, `<work_dir>/containers`, and a disk's
// `roles/ROLE`. It stays the agent's, since its owner could swap paths under the agent. Its ACL
// gives the search right to single users, since people often share a group.
//
// The volume of a MOUNT disk is its mount point, so that parent is the admin's. She closes it, and
// the agent then keeps its ACL.
//
// On a file system without ACLs, all users get the search right, and only the modes below count.
//
// `users` holds values of uid_t. All functions may block, and are safe on any thread.

#pragma once

#include <stdint.h>
#include <sys/types.h>

#include "base/buf.h"
#include "base/error.h"

static inline void parent_acl_add_user(struct buf *users, uid_t uid)
{
    buf_append(users, &uid, sizeof(uid));
}
// Adds the accounts that root's servers change to: the system's in /etc/passwd, and nobody. The
// cluster's own are left out, since other people's programs run as those.
void parent_acl_add_system_users(struct buf *users);

bool parent_acl_is_closed(const char *parent);
// Returns the parent of a MOUNT disk, behind any links, if it is closed, is the agent's, and can
// have an ACL. Otherwise it returns NULL. The caller frees it.
char *parent_acl_find_of_mount(const char *disk);
// Fails unless the disk has such a parent, which holds nothing else.
int parent_acl_check_mount(const char *disk, struct error *err);
// Closes `parent`, and admits `users` beside those that it admits already.
[[nodiscard]] int parent_acl_admit(const char *parent, const struct buf *users, struct error *err);
// Removes all but `users` from a closed `parent`, and adds nobody. One that has changed since
// `listed_at`, in nanoseconds since 1970, stays as it is. An open one gets parent_acl_admit.
[[nodiscard]] int parent_acl_keep_only(const char *parent, const struct buf *users,
                                       int64_t listed_at, struct error *err);
