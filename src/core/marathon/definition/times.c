// SPDX-License-Identifier: Apache-2.0

#include "marathon/definition/times.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

const char *marathon_time(int64_t ms, char out[TIME_TEXT_SIZE])
{
    time_t seconds = (time_t)(ms / 1000);
    struct tm tm = {0};
    gmtime_r(&seconds, &tm);
    snprintf(out, TIME_TEXT_SIZE, "%04d-%02d-%02dT%02d:%02d:%02d.%03dZ",
             (tm.tm_year + 1900) % 10000, (tm.tm_mon + 1) % 100, tm.tm_mday % 100, tm.tm_hour % 100,
             tm.tm_min % 100, tm.tm_sec % 100, (int)(ms % 1000) % 1000);
    return out;
}

int marathon_parse_time(const char *text, int64_t *ret_ms)
{
    struct tm tm = {0};
    unsigned ms = 0;
    int end = 0;
    int count = sscanf(text, "%4d-%2d-%2dT%2d:%2d:%2d%n", &tm.tm_year, &tm.tm_mon, &tm.tm_mday,
                       &tm.tm_hour, &tm.tm_min, &tm.tm_sec, &end);
    if (count != 6)
        return -EINVAL;
    text += end;
    if (text[0] == '.') {
        size_t digits = strspn(text + 1, "0123456789");
        for (size_t i = 0; i < 3; i++)
            ms = ms * 10 + (i < digits ? (unsigned)(text[1 + i] - '0') : 0);
        text += 1 + digits;
    }
    if (strcmp(text, "Z") != 0 || tm.tm_mon < 1 || tm.tm_mon > 12 || tm.tm_year < 1970)
        return -EINVAL;
    tm.tm_year -= 1900;
    tm.tm_mon -= 1;
    *ret_ms = (int64_t)timegm(&tm) * 1000 + ms;
    return 0;
}
