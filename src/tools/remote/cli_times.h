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
