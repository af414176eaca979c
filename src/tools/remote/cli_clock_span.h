// SPDX-License-Identifier: Apache-2.0
//
// A time limit in Slurm's notation, for `mesos` and for Slurm's commands.

#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

// Reads M, M:S, H:M:S, D-H, D-H:M or D-H:M:S. Rounds up to whole minutes, as Slurm does.
static inline bool cli_parse_clock_span(const char *text, int64_t *ret_seconds)
{
    static const int64_t units[] = {86400, 3600, 60, 1}, most = 1000000000;
    size_t unit = strchr(text, '-') != NULL ? 0 : strchr(text, ':') != strrchr(text, ':') ? 1 : 2;
    int64_t seconds = 0;
    for (;; unit++, text++) {
        const char *start = text;
        int64_t number = 0;
        while (*text >= '0' && *text <= '9' && number <= most)
            number = number * 10 + (*text++ - '0');
        if (text == start)
            return false;
        seconds += number * units[unit];
        if (unit == 3 || *text != (unit == 0 ? '-' : ':'))
            break;
    }
    *ret_seconds = (seconds + 59) / 60 * 60;
    return *text == '\0' && *ret_seconds <= most;
}
