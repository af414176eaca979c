// SPDX-License-Identifier: Apache-2.0
//
// Time zones from TZif files (RFC 8536), which the shell reads. Times are seconds since 1970. A
// local time is the wall clock's reading, counted as if it were UTC, so gmtime_r gives its fields.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/error.h"
#include "base/map.h"

// The day on which the clock changes each year, as in a POSIX TZ string.
struct zone_change {
    char kind;            // 'M': a weekday of a month; 'J': a day without 29 February; 'n': any day
    int month, week, day; // week 5 is the last
    int32_t time;         // of day, by the clock before the change
};

struct zone {
    size_t time_count;
    const unsigned char *times;   // of the transitions, 8 bytes each
    const unsigned char *kinds;   // for each transition, an index into `offsets`
    const unsigned char *offsets; // 6 bytes each
    // The rule for times after the last transition.
    bool has_rule, has_summer;
    int32_t standard, summer; // offsets
    struct zone_change begin, end;
};

// The zone points into `bytes`. Returns -EBADMSG for an invalid file.
int zone_read(const void *bytes, size_t size, struct zone *ret_zone, struct error *err);

// Finds a zone among `zones` (name -> struct zone) by a name as people write it: in any letter
// case, as Java abbreviates it ("PST"), or as whole hours from UTC ("GMT+2", "-08:00"). Returns
// whether the name is known. UTC gives NULL.
bool zone_find(const struct map *zones, const char *name, const struct zone **ret_zone);

// In these functions a NULL zone means UTC.
int32_t zone_offset(const struct zone *zone, int64_t time); // seconds ahead of UTC at `time`
int64_t zone_local(const struct zone *zone, int64_t time);
// Converts a local time to UTC. A repeated local time gives its first occurrence. A skipped one
// gives the moment of the clock change.
int64_t zone_time(const struct zone *zone, int64_t local);
