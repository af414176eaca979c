// SPDX-License-Identifier: Apache-2.0
//
// What the isolators of disks have in common: a container's places on disk, which are its sandbox
// and its persistent volumes, each with a limit.

#pragma once

#include "container/container.h"

struct disk_place {
    const char *path;
    uint64_t limit_bytes; // 0: it asked for none
    const Mesos__V1__Resource__DiskInfo *disk;
};
// The first one is the sandbox; then come the volumes, as many as container->spec has.
struct disk_place disk_find_place(const struct container *container, size_t i);

// How much a place holds, as far as that is known.
typedef bool disk_used_fn(const struct container *container, const char *path, uint64_t *ret_bytes);

void disk_put_statistics(const struct container *container, disk_used_fn *find_used,
                         struct arena *arena, Mesos__V1__ResourceStatistics *statistics);
// Projects of --xfs_project_range; 0 without disk/xfs.
void disk_xfs_count(const struct containerizer *c, uint64_t *ret_total, uint64_t *ret_free);
// Ends the container when a place holds more than its limit. What lies on a disk of its own cannot.
void disk_enforce(struct container *container, disk_used_fn *find_used);
