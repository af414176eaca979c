// SPDX-License-Identifier: Apache-2.0
//
// Recognizes the disks of persistent volumes. A disk that is not mounted looks like an empty
// directory, so the agent marks each disk and checks the mark before it touches a volume there.
//
// Here a *disk* is a directory: the root of a MOUNT disk, or `volumes` in a PATH disk's root or in
// the work directory. The mark is an extended attribute of that directory, so a volume's user sees
// no extra file. A file system without such attributes is recognized by its type and mount point.
// <work_dir>/meta/disks has a record of each disk's mark.
//
// All functions may block, and are safe on any thread.

#pragma once

#include <stdbool.h>

#include "base/error.h"

enum disk_mark_flags {
    DISK_IS_MOUNT = 1,    // a MOUNT disk
    DISK_HAS_VOLUMES = 2, // the agent has a volume there, or the content of a destroyed one
    DISK_IS_UNUSED = 4,   // nothing needs the disk yet, so it may still be mounted
};

// Returns the disk of the volume at `path`. The caller frees it.
char *disk_of_volume(const char *path, bool is_mount);
// Checks the disk's mark, or marks a disk that is new. -ENODEV: the disk is away, or another one is
// in its place; then nothing was written there.
int disk_mark_check(const char *work_dir, const char *disk, unsigned flags, struct error *err);

// Returns the mount point of the file system that holds `path`, or would hold it. The caller frees
// it.
char *disk_mount_point(const char *path);
// Whether a path that was below the mount point `before`, and is below `now`, has lost its mount.
bool disk_was_unmounted(const char *before, const char *now);
// Whether /etc/fstab has a mount point at or above `path` on which nothing is mounted.
bool disk_awaits_mount(const char *path);
