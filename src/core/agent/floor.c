// SPDX-License-Identifier: Apache-2.0

#include "agent/floor.h"

#include <stdlib.h>
#include <sys/param.h>

enum {
    RESERVE_PART = 20,      // of the disk
    STEPS_IN_HEADROOM = 4,  // a step is this part of the headroom
    STEPS_IN_RESERVE = 5,   // or, near the floor, this part of the reserve
    CANDIDATE_PART_MIN = 4, // of the fastest writer's growth; a slower writer stays
};

static const struct {
    int64_t reserve_max, least_max;
    enum disk_lack lack;
} units[] = {
    [FLOOR_BYTES] = {INT64_C(20) << 30, 64 << 20, DISK_LACKS_SPACE},
    [FLOOR_FILES] = {1000000, 16384, DISK_LACKS_FILES},
};

// Some file systems report the largest number for "unlimited".
static int64_t to_amount(uint64_t number)
{
    return (int64_t)MIN(number, UINT64_C(1) << 60);
}

struct floor_level floor_level_of(const struct disk_room *room, enum floor_unit unit,
                                  int64_t promised, bool was_full)
{
    struct floor_level l = {.used = to_amount(room->used), .free = to_amount(room->free)};
    if (unit == FLOOR_FILES) {
        l.used = to_amount(room->files - MIN(room->files, room->free_files));
        l.free = to_amount(room->files > 0 ? room->free_files : UINT64_MAX);
    }
    l.reserve = MIN((l.used + l.free) / RESERVE_PART, units[unit].reserve_max);
    l.least = MAX(MIN(l.reserve * 2 / 5, units[unit].least_max), 2);
    l.headroom = l.free - l.reserve - (unit == FLOOR_BYTES ? promised : 0);
    l.step = MAX(l.headroom / STEPS_IN_HEADROOM, MIN(l.reserve / STEPS_IN_RESERVE, l.free / 2));
    l.step = MAX(l.step, l.least / 2);
    l.is_exhausted = l.free < l.reserve / 2 || disk_find_lack(room, was_full) == units[unit].lack;
    return l;
}

int64_t floor_find_allowance(const struct floor_level *level)
{
    return MAX(level->least, MIN(level->free, MAX(-level->headroom, level->reserve)));
}

static int compare_growths(const void *left, const void *right)
{
    const struct floor_writer *a = left, *b = right;
    return (a->growth < b->growth) - (a->growth > b->growth);
}

static int compare_candidates(const void *left, const void *right)
{
    const struct floor_writer *a = left, *b = right;
    return a->goes_last != b->goes_last ? a->goes_last - b->goes_last : compare_growths(a, b);
}

size_t floor_choose(const struct floor_level *level, int64_t growth, struct floor_writer *writers,
                    size_t count)
{
    if (level->headroom >= 0 || count == 0)
        return 0;
    qsort(writers, count, sizeof(*writers), compare_growths);
    int64_t taken = 0, held = 0, lack = -level->headroom;
    size_t candidates = 0;
    for (size_t i = 0; i < count && writers[i].growth > 0; i++) {
        taken += writers[i].growth;
        if (writers[i].growth >= writers[0].growth / CANDIDATE_PART_MIN)
            held += writers[candidates++].excess;
    }
    if (2 * taken < MAX(growth, level->step))
        return 0; // something else has taken the room
    if (held < floor_find_allowance(level))
        return 0;
    qsort(writers, candidates, sizeof(*writers), compare_candidates);
    size_t chosen = 0;
    while (chosen < candidates && lack > 0)
        lack -= writers[chosen++].excess;
    return chosen;
}
