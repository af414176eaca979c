// SPDX-License-Identifier: Apache-2.0
//
// Learns from the kernel which files were written and closed on the disk of the work directory, so
// nobody has to search for them. That needs root, and a file system that fanotify can watch.
//
// What a file has gained is booked to the first of these that is known: its writer's mount
// namespace, while that is *followed* and in use; its writer's pid, while that runs; its owner.
// Each file's last size is kept. So one that is only rewritten gains nothing, and a large one that
// is deleted is subtracted where it was booked.

#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>

#include "agent/floor.h"
#include "base/arena.h"
#include "base/map.h"

enum closed_by {
    CLOSED_BY_NAMESPACE,
    CLOSED_BY_PID,
    CLOSED_BY_OPENER,      // not yet closed
    CLOSED_BY_UID_AT_HOME, // its writer had the agent's mount namespace
    CLOSED_BY_UID,         // any other
};

struct closed_files {
    int64_t amount[FLOOR_UNITS];
    const char *folder; // of the last one
};

struct closed_watch;
struct closed_watch *closed_watch_new(const char *work_dir); // it blocks
void closed_watch_free(struct closed_watch *watch);          // NULL is fine
bool closed_is_watching(const struct closed_watch *watch);

bool closed_is_at_home(long pid); // whether it has the agent's mount namespace
// Follows the process's mount namespace until the next collection, and returns its id. `disk` is
// any file there. Returns 0 for the agent's namespace, for one that is followed already, and if
// too many are.
long closed_follow(struct closed_watch *watch, long pid, const struct statx *disk);

// Adds the files outside the work directory to `sums`, whose values are in the arena. An unknown
// file counts if it was made since that wall time. If the kernel has dropped some, the others stand
// for all of `growth`. It blocks.
void closed_collect(struct closed_watch *watch, const char *work_dir, int64_t since,
                    const int64_t growth[FLOOR_UNITS], struct arena *arena, struct map *sums);
// Adds a file that is still open. Its deletion will be booked by that pid.
void closed_add_open(struct closed_watch *watch, const char *path, const struct statx *file,
                     long pid, int64_t since, struct arena *arena, struct map *sums);
// Adds a file that a search has found.
void closed_add_found(struct closed_watch *watch, const char *path, const struct statx *file,
                      int64_t since, struct arena *arena, struct map *sums);
void closed_skip(struct closed_watch *watch); // forgets all files so far
void closed_copy(const struct map *from, struct arena *arena, struct map *sums);
int64_t closed_total(const struct map *sums); // in bytes
// Returns NULL if it has closed none.
const struct closed_files *closed_find(const struct map *sums, enum closed_by by, long id);
