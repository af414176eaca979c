// SPDX-License-Identifier: Apache-2.0
//
// Learns from the kernel which files were written and closed on the disk of the work directory, so
// nobody has to search for them. That needs root, and a file system that fanotify can watch.
//
// What a file has gained is booked to the first of these that is known: its writer's mount
// namespace, while that is *followed* and in use; its writer's pid, while that runs; its owner's
// uid. The last is kept apart if the writer had a mount namespace other than the agent's. The last
// size of each path is kept, so a file that is only rewritten gains nothing.

#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>

#include "base/arena.h"
#include "base/map.h"

enum closed_by { CLOSED_BY_NAMESPACE, CLOSED_BY_PID, CLOSED_BY_UID, CLOSED_BY_UID_APART };

struct closed_files {
    int64_t bytes;
    const char *folder; // of the last one
};

struct closed_watch;
struct closed_watch *closed_watch_new(const char *work_dir); // it blocks
void closed_watch_free(struct closed_watch *watch);          // NULL is fine
bool closed_is_watching(const struct closed_watch *watch);

// Follows the process's mount namespace until the next collection, and returns its id. `disk` is
// any file there. Returns 0 for the agent's namespace, for one that is followed already, and if
// too many are.
long closed_follow(struct closed_watch *watch, long pid, const struct statx *disk);

// Adds the files outside the work directory to `sums`, whose values are in the arena. An unknown
// file counts if it was made since that wall time. If the kernel has dropped some, the others stand
// for all of `growth`. It blocks.
void closed_collect(struct closed_watch *watch, const char *work_dir, int64_t since, int64_t growth,
                    struct arena *arena, struct map *sums);
// Adds a file that a search has found.
void closed_add_found(struct closed_watch *watch, const char *path, const struct statx *file,
                      int64_t since, struct arena *arena, struct map *sums);
void closed_skip(struct closed_watch *watch); // forgets all files so far
void closed_copy(const struct map *from, struct arena *arena, struct map *sums);
int64_t closed_total(const struct map *sums);
// Returns NULL if it has closed none.
const struct closed_files *closed_find(const struct map *sums, enum closed_by by, long id);
