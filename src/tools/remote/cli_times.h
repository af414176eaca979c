// SPDX-License-Identifier: Apache-2.0
//
// Parses the times of logs. All are in microseconds since 1970.

#pragma once

#include <stdbool.h>
#include <stdint.h>

// The bytes of a log from `offset` on were written at `time_us`.
struct time_record {
    uint64_t offset;
    int64_t time_us;
};

// Reads OUTPUT_TIMES_RECORD_SIZE bytes of an index (container/output_times.h). A task can write
// anything there.
bool cli_times_parse_record(const char *data, struct time_record *ret_record);
// Reads the value of --since or --until: an age such as 1h30m or 10mins, seconds since 1970, or a
// date with an optional time of RFC 3339. Without a zone, that is local.
bool cli_times_parse_moment(const char *text, int64_t now_us, int64_t *ret_us);
