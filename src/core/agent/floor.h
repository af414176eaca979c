// SPDX-License-Identifier: Apache-2.0
//
// The rules by which an agent keeps room on the disk of its work directory. They apply to bytes and
// to inodes alike. src/daemons/agentd/floor measures and acts.
//
// The *floor* is what the volumes have not used of their sizes, plus a *reserve*. The disk is
// measured each time that it has lost a *step*, and steps shrink towards the floor. Below the
// floor, a task is stopped only if tasks took most of the last step. So growth decides, not size: a
// large database stays while a job or a foreign program fills the disk.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "model/trouble_machine.h"

enum floor_unit { FLOOR_BYTES, FLOOR_FILES, FLOOR_UNITS };

// A disk, in one unit.
struct floor_level {
    int64_t used, free;
    int64_t headroom;  // what is free above the floor; negative below it
    int64_t reserve;   // 5 % of the disk, or less of a large one
    int64_t least;     // less than this is never worth a task's end
    int64_t step;      // a change from this size on is judged
    bool is_exhausted; // half of the reserve is gone, or the agent takes no tasks for lack of room
};

// `promised` is the sum of the volumes' unused sizes.
struct floor_level floor_level_of(const struct disk_room *room, enum floor_unit unit,
                                  int64_t promised, bool was_full);

// What tasks must hold before they are stopped. If other files have broken the floor already, that
// is half of what was left.
int64_t floor_find_allowance(const struct floor_level *level);

// A task that could be stopped. Both amounts leave out what its resources allow.
struct floor_writer {
    int64_t growth; // since the former measurement
    int64_t excess; // in all
    bool goes_last; // most of its growth is in a volume, so its end would free little, or is in
                    // doubt
    void *task;     // the caller's
};

// Moves the writers that must be stopped to the front, and returns their number. `growth` is that
// of the whole disk.
size_t floor_choose(const struct floor_level *level, int64_t growth, struct floor_writer *writers,
                    size_t count);
