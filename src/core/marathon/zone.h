// SPDX-License-Identifier: Apache-2.0
//
// Time zones, out of the files that every system has (TZif, RFC 8536), whose bytes the shell reads.
// Times are seconds since 1970. A local time is what a clock on the wall shows, counted as if that
// were UTC: so its fields are those of gmtime_r.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/error.h"

// The day of a year on which a clock is changed, as POSIX' TZ writes it.
struct zone_change {
    char kind;            // 'M': a weekday of a month; 'J': a day without 29 February; 'n': any day
    int month, week, day; // week 5 is the last
    int32_t time;         // of that day, by the clock as it is before
};

struct zone {
    size_t time_count;
    const unsigned char *times;   // of changes, 8 bytes each
    const unsigned char *kinds;   // the offset that begins with each
    const unsigned char *offsets; // 6 bytes each
    // What holds after the last change.
    bool has_rule, has_summer;
    int32_t standard, summer; // offsets
    struct zone_change begin, end;
};

// The zone points into `bytes`. -EBADMSG: it is no such file, or damaged.
int zone_read(const void *bytes, size_t size, struct zone *ret_zone, struct error *err);

// In all of these NULL is UTC.
int32_t zone_offset(const struct zone *zone, int64_t time); // what local clocks are ahead, then
int64_t zone_local(const struct zone *zone, int64_t time);
// When the local time is. One that comes twice is the first of both; for one that is left out, it
// is the moment at which the clock is moved.
int64_t zone_time(const struct zone *zone, int64_t local);
