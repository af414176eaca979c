// SPDX-License-Identifier: Apache-2.0
//
// The extended attributes that the store keeps on the directories of layers. Only root may use
// "trusted." ones. Another user has "user.overlay." ones, which overlayfs reads and hides when it
// is mounted with `userxattr`. A store belongs to one user, so it has only one kind.

#pragma once

#include <errno.h>
#include <stdbool.h>
#include <sys/xattr.h>
#include <unistd.h>

#define IMAGE_ATTRIBUTE(of_root, of_user) (geteuid() == 0 ? (of_root) : (of_user))
// How the names of all of them begin.
#define IMAGE_ATTRIBUTE_PREFIX IMAGE_ATTRIBUTE("trusted.", "user.overlay.")
#define IMAGE_ATTRIBUTE_OPAQUE IMAGE_ATTRIBUTE("trusted.overlay.opaque", "user.overlay.opaque")
#define IMAGE_ATTRIBUTE_IMPLIED                                                                    \
    IMAGE_ATTRIBUTE("trusted.meseta.implied", "user.overlay.meseta.implied")
#define IMAGE_ATTRIBUTE_ENTRIES                                                                    \
    IMAGE_ATTRIBUTE("trusted.meseta.entries", "user.overlay.meseta.entries")

// Whether an ordinary user has no such attributes there, as on NFS, and on tmpfs before Linux 6.6.
static inline bool image_attributes_are_missing(const char *path)
{
    return geteuid() != 0 && getxattr(path, IMAGE_ATTRIBUTE_OPAQUE, NULL, 0) < 0 &&
           errno == EOPNOTSUPP;
}
