// SPDX-License-Identifier: Apache-2.0

#include "remote/cli_times.h"

#include "container/output_times.h"

static bool parse_digits(const char *at, const char *end, int64_t *ret_number)
{
    int64_t number = 0;
    for (; at < end && *at >= '0' && *at <= '9'; at++)
        number = 10 * number + (*at - '0');
    *ret_number = number;
    return at == end;
}

bool cli_times_parse_record(const char *data, struct time_record *ret_record)
{
    const char *space = data + OUTPUT_TIMES_OFFSET_DIGITS;
    const char *newline = data + OUTPUT_TIMES_RECORD_SIZE - 1;
    int64_t offset, time_us;
    if (*space != ' ' || *newline != '\n' || !parse_digits(data, space, &offset) ||
        !parse_digits(space + 1, newline, &time_us))
        return false;
    *ret_record = (struct time_record){(uint64_t)offset, time_us};
    return true;
}
