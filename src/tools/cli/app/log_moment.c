// SPDX-License-Identifier: Apache-2.0

#include "cli/app/log_moment.h"

#include <string.h>
#include <time.h>

#include "base/text.h"
#include "compose/reader.h"

#define US_PER_S INT64_C(1000000)

static bool parse_date(const char *text, int64_t *ret_us)
{
    static const char *const forms[] = {"%Y-%m-%dT%H:%M:%S", "%Y-%m-%d %H:%M:%S", "%Y-%m-%dT%H:%M",
                                        "%Y-%m-%d %H:%M", "%Y-%m-%d"};
    struct tm parts, zone = {0};
    const char *rest = NULL;
    for (size_t i = 0; i < ARRAY_COUNT(forms) && rest == NULL; i++) {
        parts = (struct tm){.tm_isdst = -1};
        rest = strptime(text, forms[i], &parts);
    }
    if (rest == NULL)
        return false;
    int64_t fraction = 0, unit = US_PER_S;
    if (*rest == '.')
        for (rest++; *rest >= '0' && *rest <= '9'; rest++)
            fraction += (*rest - '0') * (unit /= 10);
    bool is_local = *rest == '\0';
    if (!is_local && !text_is_equal(strptime(rest, "%z", &zone), ""))
        return false;
    int month = parts.tm_mon; // February 30 would become a day of March
    int64_t seconds = is_local ? mktime(&parts) : timegm(&parts) - zone.tm_gmtoff;
    if (parts.tm_mon != month)
        return false;
    *ret_us = seconds * US_PER_S + fraction;
    return true;
}

bool cli_times_parse_moment(const char *text, int64_t now_us, int64_t *ret_us)
{
    uint64_t seconds;
    int64_t age_ns;
    if (text_parse_u64(text, &seconds, NULL) == 0 && seconds <= INT64_MAX / US_PER_S) {
        *ret_us = (int64_t)seconds * US_PER_S;
        return true;
    }
    if (compose_parse_duration(text, &age_ns) ||
        (text_parse_duration(text, &age_ns, NULL) == 0 && age_ns >= 0)) {
        *ret_us = now_us - age_ns / 1000;
        return true;
    }
    return parse_date(text, ret_us);
}
