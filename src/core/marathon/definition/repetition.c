// SPDX-License-Identifier: Apache-2.0
//
// ISO 8601 repetitions as Chronos accepts them: "R<count>/<start>/<period>". An empty count means
// for ever, and an empty start means now.

#include <errno.h>
#include <string.h>
#include <time.h>

#include "marathon/definition/cron.h"

enum { PART_MAX = 1000000000, MONTHS_MAX = 1200, DAYS_MAX = 36600, YEAR_MAX = 9999 };

// ---- reading ----

// Parses exactly `count` digits.
static bool take_digits(const char **at, size_t count, int *ret_value)
{
    int value = 0;
    if (strspn(*at, "0123456789") < count)
        return false;
    for (size_t i = 0; i < count; i++)
        value = value * 10 + *(*at)++ - '0';
    *ret_value = value;
    return true;
}

// Parses "Z", "+02:00", "-0330" or "+02". Without an offset the time is local.
static bool take_offset(const char **at, int *ret_offset, bool *ret_is_local)
{
    int hours, minutes = 0;
    char sign = **at;
    *ret_offset = 0;
    *ret_is_local = sign != 'Z' && sign != 'z' && sign != '+' && sign != '-';
    if (*ret_is_local)
        return true;
    ++*at;
    if (sign != '+' && sign != '-')
        return true;
    if (!take_digits(at, 2, &hours))
        return false;
    *at += **at == ':';
    if (**at != '\0' && !take_digits(at, 2, &minutes))
        return false;
    *ret_offset = (sign == '-' ? -1 : 1) * (hours * 3600 + minutes * 60);
    return hours < 24 && minutes < 60;
}

int time_read(const char *text, int64_t *ret_time, bool *ret_is_local, struct error *err)
{
    const char *at = text;
    struct tm tm = {0};
    int year = 0, month = 0, offset = 0;
    bool is_right = take_digits(&at, 4, &year) && *at++ == '-' && take_digits(&at, 2, &month) &&
                    *at++ == '-' && take_digits(&at, 2, &tm.tm_mday);
    if (is_right && (*at == 'T' || *at == 't')) {
        at++;
        is_right =
            take_digits(&at, 2, &tm.tm_hour) && *at++ == ':' && take_digits(&at, 2, &tm.tm_min);
        if (is_right && *at == ':') {
            at++;
            is_right = take_digits(&at, 2, &tm.tm_sec);
        }
        if (is_right && (*at == '.' || *at == ',')) {
            size_t digits = strspn(at + 1, "0123456789");
            is_right = digits > 0;
            at += 1 + digits;
        }
    }
    is_right = is_right && take_offset(&at, &offset, ret_is_local) && *at == '\0';
    struct tm wanted = tm;
    tm.tm_year = wanted.tm_year = year - 1900;
    tm.tm_mon = wanted.tm_mon = month - 1;
    int64_t time = timegm(&tm);
    // timegm normalizes an impossible date, so a changed field reveals one.
    if (!is_right || tm.tm_mday != wanted.tm_mday || tm.tm_mon != wanted.tm_mon ||
        tm.tm_hour != wanted.tm_hour || tm.tm_min != wanted.tm_min || tm.tm_sec != wanted.tm_sec)
        return error_set(err, -EINVAL, "'%s' is no time like 2026-01-31T10:30:00Z", text);
    if (year < 1970)
        return error_set(err, -EINVAL, "'%s' is before 1970", text);
    *ret_time = time - offset;
    return 0;
}

// Parses "P1Y2M10DT2H30M5S". Each unit is optional.
static int read_period(const char *text, struct repetition *r, struct error *err)
{
    static const struct {
        char letter;
        bool is_of_day; // it comes after the T
        int32_t months, days, seconds;
    } units[] = {{'Y', false, 12, 0, 0}, {'M', false, 1, 0, 0},   {'W', false, 0, 7, 0},
                 {'D', false, 0, 1, 0},  {'H', true, 0, 0, 3600}, {'M', true, 0, 0, 60},
                 {'S', true, 0, 0, 1}};
    const char *at = text + 1;
    bool is_of_day = false;
    int64_t seconds = 0, days = 0, month_count = 0;
    size_t unit = 0;
    bool is_right = text[0] == 'P' && *at != '\0';
    while (is_right && *at != '\0') {
        if (*at == 'T' && !is_of_day && at[1] != '\0') {
            is_of_day = true;
            at++;
        }
        size_t digits = strspn(at, "0123456789");
        int64_t value = 0;
        for (size_t i = 0; i < digits && value < PART_MAX; i++)
            value = value * 10 + at[i] - '0';
        at += digits;
        // Units must come in this order, each at most once.
        while (unit < sizeof(units) / sizeof(units[0]) &&
               (units[unit].letter != *at || units[unit].is_of_day != is_of_day))
            unit++;
        is_right = digits > 0 && value <= PART_MAX && unit < sizeof(units) / sizeof(units[0]);
        if (!is_right)
            break;
        month_count += value * units[unit].months;
        days += value * units[unit].days;
        seconds += value * units[unit].seconds;
        unit++;
        at++;
    }
    if (!is_right)
        return error_set(err, -EINVAL, "'%s' is no period like PT1H, P1D or P1M", text);
    if (month_count > MONTHS_MAX || days > DAYS_MAX || seconds > (int64_t)DAYS_MAX * 24 * 3600)
        return error_set(err, -EINVAL, "'%s' is more than a hundred years", text);
    r->months = (int32_t)month_count;
    r->days = (int32_t)days;
    r->seconds = seconds;
    return 0;
}

int repetition_read(const char *text, struct repetition *ret_repetition, struct error *err)
{
    struct repetition r = {.count = -1};
    size_t digits = text[0] == 'R' ? strspn(text + 1, "0123456789") : 0;
    const char *start = text + 1 + digits;
    const char *slash = text[0] == 'R' && *start == '/' ? strchr(start + 1, '/') : NULL;
    char time[64];
    if (slash == NULL || digits > 9 || (size_t)(slash - start) > sizeof(time))
        return error_set(err, -EINVAL, "'%s' is no repetition like R/2026-01-01T00:00:00Z/PT1H",
                         text);
    if (digits > 0)
        r.count = 0;
    for (size_t i = 0; i < digits; i++)
        r.count = r.count * 10 + text[1 + i] - '0';
    memcpy(time, start + 1, (size_t)(slash - start) - 1);
    time[slash - start - 1] = '\0';
    r.has_start = time[0] != '\0';
    r.period = slash + 1;
    int result = r.has_start ? time_read(time, &r.start, &r.is_local, err) : 0;
    if (result == 0)
        result = read_period(r.period, &r, err);
    if (result == 0 && r.months == 0 && r.days == 0 && r.seconds == 0 && r.count != 1)
        result = error_set(err, -EINVAL, "'%s' has a period of no length", text);
    if (result == 0)
        *ret_repetition = r;
    return result;
}

// ---- the next time ----

// Returns the start plus `count` periods. In a month that is too short, the last day is used.
static int64_t time_at(const struct repetition *r, const struct zone *zone, int64_t count)
{
    int64_t start = r->is_local ? zone_time(zone, r->start) : r->start;
    if (r->months == 0 && r->days == 0)
        return start + count * r->seconds;
    time_t local = (time_t)zone_local(zone, start);
    struct tm tm;
    if (gmtime_r(&local, &tm) == NULL)
        return INT64_MAX;
    struct tm first = {.tm_year = tm.tm_year, .tm_mday = 1, .tm_mon = tm.tm_mon};
    int64_t month = first.tm_mon + count * r->months;
    if (month > YEAR_MAX * 12)
        return INT64_MAX;
    first.tm_mon = (int)month;
    struct tm next = first;
    next.tm_mon++;
    int64_t begin = timegm(&first), end = timegm(&next);
    int64_t day = begin + (int64_t)(tm.tm_mday - 1) * 24 * 3600;
    day = day < end ? day : end - 24 * 3600;
    int64_t time = day + tm.tm_hour * 3600 + tm.tm_min * 60 + tm.tm_sec;
    return zone_time(zone, time + count * r->days * 24 * 3600) + count * r->seconds;
}

int64_t repetition_next(const struct repetition *r, const struct zone *zone, int64_t after)
{
    int64_t low = 0, high = 1; // in periods
    if (time_at(r, zone, 0) > after)
        return time_at(r, zone, 0);
    if (r->months == 0 && r->days == 0 && r->seconds == 0)
        return INT64_MAX;
    while (time_at(r, zone, high) <= after) {
        low = high;
        high *= 2;
    }
    while (high - low > 1) { // period `low` is not later than `after`; period `high` is
        int64_t middle = low + (high - low) / 2;
        if (time_at(r, zone, middle) <= after)
            low = middle;
        else
            high = middle;
    }
    int64_t time = time_at(r, zone, high);
    return time;
}
