// SPDX-License-Identifier: Apache-2.0

#include "marathon/definition/zone.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/mem.h"
#include "base/text.h"

enum {
    HEADER_SIZE = 44,
    KINDS_MAX = 256,
    DAY = 24 * 3600,
    HOURS_MAX = 167, // of a rule's time
    RULE_SIZE_MAX = 128,
};

static int64_t read_number(const unsigned char *at, size_t size)
{
    uint64_t value = at[0] & 0x80 ? UINT64_MAX : 0;
    for (size_t i = 0; i < size; i++)
        value = value << 8 | at[i];
    return (int64_t)value;
}

// ---- the rule at the end: "CET-1CEST,M3.5.0,M10.5.0/3" ----

static bool take_number(const char **at, int most, int *ret_value)
{
    int value = 0;
    size_t digits = strspn(*at, "0123456789");
    if (digits == 0 || digits > 3)
        return false;
    for (size_t i = 0; i < digits; i++)
        value = value * 10 + (*at)[i] - '0';
    *at += digits;
    *ret_value = value;
    return value <= most;
}

static bool take_name(const char **at)
{
    const char *end = **at == '<' ? strchr(*at, '>') : NULL;
    size_t size = strspn(*at, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ");
    if (**at == '<' && end == NULL)
        return false;
    *at = end != NULL ? end + 1 : *at + size;
    return end != NULL || size >= 3;
}

// "[+-]hh[:mm[:ss]]"
static bool take_time(const char **at, int32_t *ret_time)
{
    int parts[3] = {0};
    int sign = **at == '-' ? -1 : 1;
    *at += **at == '-' || **at == '+';
    for (size_t i = 0; i < 3; i++) {
        if (i > 0 && **at != ':')
            break;
        *at += i > 0;
        if (!take_number(at, i == 0 ? HOURS_MAX : 59, &parts[i]))
            return false;
    }
    *ret_time = sign * (parts[0] * 3600 + parts[1] * 60 + parts[2]);
    return true;
}

static bool take_change(const char **at, struct zone_change *ret_change)
{
    struct zone_change change = {.kind = 'n', .time = 2 * 3600};
    if (**at != ',')
        return false;
    ++*at;
    if (**at == 'M' || **at == 'J')
        change.kind = *(*at)++;
    if (change.kind == 'M') {
        if (!take_number(at, 12, &change.month) || change.month == 0 || *(*at)++ != '.' ||
            !take_number(at, 5, &change.week) || change.week == 0 || *(*at)++ != '.' ||
            !take_number(at, 6, &change.day))
            return false;
    } else if (!take_number(at, 365, &change.day)) {
        return false;
    }
    if (**at == '/') {
        ++*at;
        if (!take_time(at, &change.time))
            return false;
    }
    *ret_change = change;
    return true;
}

static bool read_rule(const char *text, struct zone *zone)
{
    if (*text == '\0')
        return true; // no rule: the last offset stays
    if (!take_name(&text) || !take_time(&text, &zone->standard))
        return false;
    zone->standard = -zone->standard; // POSIX counts offsets westwards
    zone->has_rule = true;
    if (*text == '\0')
        return true;
    zone->has_summer = true;
    zone->summer = zone->standard + 3600;
    if (!take_name(&text))
        return false;
    if (*text != ',') {
        if (!take_time(&text, &zone->summer))
            return false;
        zone->summer = -zone->summer;
    }
    return take_change(&text, &zone->begin) && take_change(&text, &zone->end) && *text == '\0';
}

static int64_t first_of_year(int year)
{
    struct tm tm = {.tm_year = year, .tm_mday = 1};
    return timegm(&tm);
}

// Returns the local time of the change in that year.
static int64_t time_of_change(const struct zone_change *change, int year)
{
    if (change->kind != 'M') {
        bool is_leap = first_of_year(year + 1) - first_of_year(year) == INT64_C(366) * DAY;
        int day =
            change->kind == 'n' ? change->day : change->day - 1 + (is_leap && change->day > 59);
        return first_of_year(year) + (int64_t)day * DAY + change->time;
    }
    struct tm tm = {.tm_year = year, .tm_mon = change->month - 1, .tm_mday = 1};
    int64_t first = timegm(&tm);
    struct tm next = {.tm_year = year, .tm_mon = change->month, .tm_mday = 1};
    int64_t end = timegm(&next);
    int64_t day =
        first + (int64_t)((change->day - tm.tm_wday + 7) % 7 + 7 * (change->week - 1)) * DAY;
    while (day >= end)
        day -= 7 * DAY;
    return day + change->time;
}

static int32_t offset_by_rule(const struct zone *zone, int64_t time)
{
    struct tm tm;
    time_t local = (time_t)(time + zone->standard);
    if (!zone->has_summer || gmtime_r(&local, &tm) == NULL)
        return zone->standard;
    int64_t begin = time_of_change(&zone->begin, tm.tm_year) - zone->standard;
    int64_t end = time_of_change(&zone->end, tm.tm_year) - zone->summer;
    // In the southern hemisphere the year begins in summer time.
    bool is_summer = begin < end ? time >= begin && time < end : time >= begin || time < end;
    return is_summer ? zone->summer : zone->standard;
}

// ---- the file ----

// Returns the size of the data block after a header. `width` is the size of a timestamp.
static size_t size_of_lists(const unsigned char *header, size_t width)
{
    size_t counts[6]; // UTC flags, standard flags, leap seconds, transitions, types, characters
    for (size_t i = 0; i < 6; i++)
        counts[i] = (uint32_t)read_number(header + 20 + 4 * i, 4);
    return counts[0] + counts[1] + counts[2] * (width + 4) + counts[3] * (width + 1) +
           counts[4] * 6 + counts[5];
}

int zone_read(const void *bytes, size_t size, struct zone *ret_zone, struct error *err)
{
    const unsigned char *at = bytes, *end = at + size;
    struct zone zone = {0};
    char rule[RULE_SIZE_MAX] = "";
    // Skip the version 1 block, whose 32-bit times end in 2038.
    if (size < HEADER_SIZE || memcmp(at, "TZif", 4) != 0 || at[4] < '2')
        return error_set(err, -EBADMSG, "it is no file of a time zone");
    size_t lists = size_of_lists(at, 4);
    if (lists > size || size - lists < (size_t)2 * HEADER_SIZE)
        return error_set(err, -EBADMSG, "it is cut off");
    at += HEADER_SIZE + lists;
    lists = size_of_lists(at, 8);
    size_t leaps = (uint32_t)read_number(at + 28, 4), kinds = (uint32_t)read_number(at + 36, 4);
    zone.time_count = (uint32_t)read_number(at + 32, 4);
    if (memcmp(at, "TZif", 4) != 0 || lists > (size_t)(end - at) - HEADER_SIZE)
        return error_set(err, -EBADMSG, "it is cut off");
    if (leaps != 0 || kinds == 0 || kinds > KINDS_MAX)
        return error_set(err, -EBADMSG, "it counts leap seconds, or has no offsets");
    zone.times = at + HEADER_SIZE;
    zone.kinds = zone.times + 8 * zone.time_count;
    zone.offsets = zone.kinds + zone.time_count;
    for (size_t i = 0; i < zone.time_count; i++)
        if (zone.kinds[i] >= kinds)
            return error_set(err, -EBADMSG, "it has a change to an offset that is not there");
    at += HEADER_SIZE + lists;
    const unsigned char *line =
        at < end && *at == '\n' ? memchr(at + 1, '\n', (size_t)(end - at) - 1) : NULL;
    if (line == NULL || (size_t)(line - at) > sizeof(rule))
        return error_set(err, -EBADMSG, "it does not end with a rule");
    memcpy(rule, at + 1, (size_t)(line - at) - 1);
    if (!read_rule(rule, &zone))
        return error_set(err, -EBADMSG, "it ends with a rule that is none");
    *ret_zone = zone;
    return 0;
}

// ---- names ----

// Java's abbreviations, which Chronos takes. Those are left out that most people mean otherwise
// than Java: its BST is Bangladesh's time, and its AST is Alaska's.
static const char *const abbreviations[][2] = {
    {"ACT", "Australia/Darwin"},
    {"AET", "Australia/Sydney"},
    {"AGT", "America/Argentina/Buenos_Aires"},
    {"BET", "America/Sao_Paulo"},
    {"CAT", "Africa/Harare"},
    {"CNT", "America/St_Johns"},
    {"CST", "America/Chicago"},
    {"CTT", "Asia/Shanghai"},
    {"EAT", "Africa/Addis_Ababa"},
    {"EST", "Etc/GMT+5"},
    {"HST", "Etc/GMT+10"},
    {"IET", "America/Indiana/Indianapolis"},
    {"IST", "Asia/Kolkata"},
    {"JST", "Asia/Tokyo"},
    {"MIT", "Pacific/Apia"},
    {"MST", "Etc/GMT+7"},
    {"NET", "Asia/Yerevan"},
    {"PLT", "Asia/Karachi"},
    {"PNT", "America/Phoenix"},
    {"PRT", "America/Puerto_Rico"},
    {"PST", "America/Los_Angeles"},
    {"VST", "Asia/Ho_Chi_Minh"},
};

bool zone_find(const struct map *zones, const char *name, const struct zone **ret_zone)
{
    char fixed[32];
    int32_t offset;
    *ret_zone = map_get(zones, name);
    if (*ret_zone != NULL || text_is_equal_nocase(name, "UTC"))
        return true;
    for (size_t i = 0; i < ARRAY_COUNT(abbreviations); i++)
        if (text_is_equal_nocase(name, abbreviations[i][0]))
            name = abbreviations[i][1];
    const char *at =
        name + (strncasecmp(name, "GMT", 3) == 0 || strncasecmp(name, "UTC", 3) == 0 ? 3 : 0);
    if ((*at == '+' || *at == '-') && take_time(&at, &offset) && *at == '\0' &&
        offset % 3600 == 0) {
        snprintf(fixed, sizeof(fixed), "Etc/GMT%+d", -offset / 3600); // these count westwards
        name = fixed;
    }
    MAP_FOREACH (zones, entry)
        if (text_is_equal_nocase(entry->key, name))
            *ret_zone = entry->value;
    return *ret_zone != NULL;
}

// ---- times ----

int32_t zone_offset(const struct zone *zone, int64_t time)
{
    if (zone == NULL)
        return 0;
    size_t low = 0, high = zone->time_count; // search for the number of transitions up to `time`
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (read_number(zone->times + 8 * middle, 8) <= time)
            low = middle + 1;
        else
            high = middle;
    }
    if (low == zone->time_count && zone->has_rule)
        return offset_by_rule(zone, time);
    return (int32_t)read_number(zone->offsets + 6 * (size_t)(low > 0 ? zone->kinds[low - 1] : 0),
                                4);
}

int64_t zone_local(const struct zone *zone, int64_t time)
{
    return time + zone_offset(zone, time);
}

int64_t zone_time(const struct zone *zone, int64_t local)
{
    // This assumes that an offset is less than a day, and that no zone changes twice in two days.
    int32_t before = zone_offset(zone, local - DAY), after = zone_offset(zone, local + DAY);
    if (zone_offset(zone, local - before) == before)
        return local - before;
    if (zone_offset(zone, local - after) == after)
        return local - after;
    int64_t low = local - after, high = local - before; // the transition is after `low`
    while (high - low > 1) {
        int64_t middle = low + (high - low) / 2;
        if (zone_offset(zone, middle) == before)
            low = middle;
        else
            high = middle;
    }
    return high;
}
