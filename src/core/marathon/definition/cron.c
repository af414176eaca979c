// SPDX-License-Identifier: Apache-2.0

#include "marathon/definition/cron.h"

#include <errno.h>
#include <string.h>
#include <strings.h>
#include <time.h>

enum { DAY = 24 * 3600, HOURS_ALL = (1 << 24) - 1, ITEM_SIZE_MAX = 40 };

// ---- reading ----

struct cron_field {
    const char *name;
    int least, most;
    const char *const *words; // names of the values from `least` on; NULL: none
};

static const char *const months[] = {"jan", "feb", "mar", "apr", "may", "jun", "jul",
                                     "aug", "sep", "oct", "nov", "dec", NULL};
static const char *const weekdays[] = {"sun", "mon", "tue", "wed", "thu", "fri", "sat", NULL};

static const struct cron_field fields[] = {
    {"minute", 0, 59, NULL},
    {"hour", 0, 23, NULL},
    {"day of the month", 1, 31, NULL},
    {"month", 1, 12, months},
    {"day of the week", 0, 7, weekdays},
};
enum { FIELD_MONTH = 3, FIELD_WEEKDAY = 4, FIELD_COUNT = 5 };

// Parses a number or a name. Returns false if there is neither.
static bool take_value(const struct cron_field *field, const char **at, int *ret_value)
{
    size_t digits = strspn(*at, "0123456789");
    int value = 0;
    for (size_t i = 0; i < digits && value < 1000; i++)
        value = value * 10 + (*at)[i] - '0';
    for (int i = 0; digits == 0 && field->words != NULL && field->words[i] != NULL; i++) {
        if (strncasecmp(*at, field->words[i], 3) == 0) {
            *at += 3;
            *ret_value = field->least + i;
            return true;
        }
    }
    *at += digits;
    *ret_value = value;
    return digits > 0;
}

// One item of a list: "*", "5", "mon-fri", "*/10", "10-50/20", "5/15" (from 5 on).
static int read_item(const struct cron_field *field, const char *item, uint64_t *values,
                     struct error *err)
{
    const char *at = item;
    int begin = field->least, end = field->most, step = 1;
    bool is_all = *at == '*';
    if (is_all)
        at++;
    else if (!take_value(field, &at, &begin))
        return error_set(err, -EINVAL, "'%s' is no %s%s", item, field->name,
                         strpbrk(item, "LW#?") != NULL ? ": L, W, # and ? are not supported" : "");
    else if (*at != '/')
        end = begin;
    if (!is_all && *at == '-') {
        at++;
        if (!take_value(field, &at, &end))
            return error_set(err, -EINVAL, "'%s' is no range of the %s", item, field->name);
        if (end == 0 && field == &fields[FIELD_WEEKDAY] && begin > 0)
            end = 7; // "fri-sun"
    }
    if (*at == '/') {
        static const struct cron_field steps = {"step", 1, 999, NULL};
        at++;
        if (!take_value(&steps, &at, &step) || step == 0)
            return error_set(err, -EINVAL, "'%s' has a step that is no number above 0", item);
    }
    if (*at != '\0')
        return error_set(err, -EINVAL, "'%s' is no %s%s", item, field->name,
                         strpbrk(at, "LW#?") != NULL ? ": L, W, # and ? are not supported" : "");
    if (begin < field->least || end > field->most || begin > end)
        return error_set(err, -EINVAL, "'%s' is not within %d-%d for the %s, or goes backwards",
                         item, field->least, field->most, field->name);
    for (int value = begin; value <= end; value += step)
        *values |= UINT64_C(1) << value;
    return 0;
}

static int read_field(const struct cron_field *field, const char *text, size_t size,
                      uint64_t *values, struct error *err)
{
    for (size_t at = 0; at <= size;) {
        size_t length = strcspn(text + at, ", \t");
        char item[ITEM_SIZE_MAX];
        if (length >= sizeof(item))
            return error_set(err, -EINVAL, "the %s is too long", field->name);
        memcpy(item, text + at, length);
        item[length] = '\0';
        int r = read_item(field, item, values, err);
        if (r != 0)
            return r;
        at += length + 1;
    }
    return 0;
}

static bool has_day(const struct cron *cron)
{
    static const int lengths[] = {31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    for (int month = 1; month <= 12; month++)
        for (int day = 1; day <= lengths[month - 1]; day++)
            if ((cron->months >> month & 1) && (cron->days >> day & 1))
                return true;
    return false;
}

int cron_read(const char *text, struct cron *ret_cron, struct error *err)
{
    uint64_t values[FIELD_COUNT] = {0};
    size_t count = 0;
    for (const char *at = text + strspn(text, " \t"); *at != '\0'; at += strspn(at, " \t")) {
        size_t size = strcspn(at, " \t");
        if (count < FIELD_COUNT) {
            int r = read_field(&fields[count], at, size, &values[count], err);
            if (r != 0)
                return r;
        }
        count++;
        at += size;
    }
    if (count != FIELD_COUNT)
        return error_set(
            err, -EINVAL,
            "it has %zu fields instead of five: minute, hour, day of the month, month, "
            "day of the week",
            count);
    struct cron cron = {
        .minutes = values[0],
        .hours = (uint32_t)values[1],
        .days = (uint32_t)values[2],
        .months = (uint32_t)values[FIELD_MONTH],
        .weekdays = (uint32_t)((values[FIELD_WEEKDAY] | values[FIELD_WEEKDAY] >> 7) & 0x7f),
    };
    if (!has_day(&cron))
        return error_set(err, -EINVAL, "none of its months has such a day");
    *ret_cron = cron;
    return 0;
}

// ---- the next time ----

static bool fits_day(const struct cron *cron, int64_t day)
{
    struct tm tm;
    time_t time = (time_t)(day * DAY);
    return gmtime_r(&time, &tm) != NULL && (cron->months >> (tm.tm_mon + 1) & 1) &&
           (cron->days >> tm.tm_mday & 1) && (cron->weekdays >> tm.tm_wday & 1);
}

// Finds the first matching time after `after` on one local day.
static int64_t next_by_clock(const struct cron *cron, const struct zone *zone, int64_t day,
                             int64_t after)
{
    for (int hour = 0; hour < 24; hour++) {
        int64_t begin = day * DAY + hour * 3600;
        if (!(cron->hours >> hour & 1) || zone_time(zone, begin + 3600) <= after)
            continue;
        for (int minute = 0; minute < 60; minute++) {
            int64_t time =
                cron->minutes >> minute & 1 ? zone_time(zone, begin + minute * 60) : after;
            if (time > after)
                return time;
        }
    }
    return INT64_MAX;
}

// The same for an hourly schedule, which follows elapsed hours instead of the wall clock.
static int64_t next_by_hours(const struct cron *cron, const struct zone *zone, int64_t day,
                             int64_t after)
{
    int64_t time = zone_time(zone, day * DAY), end = zone_time(zone, (day + 1) * DAY);
    if (time <= after)
        time = after + 60 - ((zone_local(zone, after) % 60) + 60) % 60;
    for (; time < end; time += 60)
        if (cron->minutes >> ((zone_local(zone, time) / 60 % 60 + 60) % 60) & 1)
            return time;
    return INT64_MAX;
}

bool cron_is_hourly(const struct cron *cron)
{
    return cron->hours == HOURS_ALL;
}

int64_t cron_next(const struct cron *cron, const struct zone *zone, int64_t after)
{
    int64_t local = zone_local(zone, after);
    // Start a day early: a clock change may have moved yesterday's last hour into today.
    int64_t day = (local - (local % DAY + DAY) % DAY) / DAY - 1;
    for (int64_t last = day + TIME_NEVER_YEARS * 366; day < last; day++) {
        if (!fits_day(cron, day))
            continue;
        int64_t time = cron->hours == HOURS_ALL ? next_by_hours(cron, zone, day, after)
                                                : next_by_clock(cron, zone, day, after);
        if (time != INT64_MAX)
            return time;
    }
    return INT64_MAX;
}
