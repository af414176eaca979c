// SPDX-License-Identifier: Apache-2.0
//
// Shared by the disk isolators. A container's "places" are its sandbox and its persistent volumes;
// each has its own limit.

#pragma once

#include "container/container.h"

struct disk_place {
    const char *path;
    uint64_t limit_bytes; // 0: no limit
    const Mesos__V1__Resource__DiskInfo *disk;
};
// Place 0 is the sandbox; places 1 to spec->volume_count are the volumes.
struct disk_place disk_find_place(const struct container *container, size_t i);

// Finds how many bytes a place holds. Returns false if that is not known.
typedef bool disk_used_fn(const struct container *container, const char *path, uint64_t *ret_bytes);

void disk_put_statistics(const struct container *container, disk_used_fn *find_used,
                         struct arena *arena, Mesos__V1__ResourceStatistics *statistics);
// Counts the project ids of --xfs_project_range; 0 without disk/xfs.
void disk_xfs_count(const struct containerizer *c, uint64_t *ret_total, uint64_t *ret_free);
// Destroys the container if a place exceeds its limit. Volumes on a MOUNT disk are not checked.
void disk_enforce(struct container *container, disk_used_fn *find_used);
