// SPDX-License-Identifier: Apache-2.0
//
// Learns from the kernel which files were written and closed on the disk of the work directory, so
// nobody has to search for them. That needs root, and a file system that fanotify can watch.
//
// A file is booked to its writer's pid. If that process has ended, it is booked to its owner's uid.

#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/map.h"

enum closed_by { CLOSED_BY_PID, CLOSED_BY_UID };

struct closed_files {
    int64_t bytes;
    const char *folder; // of the last one
};

// Returns a descriptor that collects such files, or -1.
int closed_watch(const char *work_dir);
// Adds those outside the work directory that have changed since that wall time to `sums`, whose
// values are in the arena. If the kernel has dropped some, the others stand for all of `growth`.
// It blocks.
void closed_collect(int watch, const char *work_dir, int64_t since, int64_t growth,
                    struct arena *arena, struct map *sums);
void closed_skip(int watch);
void closed_copy(const struct map *from, struct arena *arena, struct map *sums);
// Returns NULL if it has closed none.
const struct closed_files *closed_find(const struct map *sums, enum closed_by by, long id);
