// SPDX-License-Identifier: Apache-2.0
//
// Numbers, times, sizes, signals, ids and file name patterns in Slurm's notation.

#include <ctype.h>
#include <inttypes.h>
#include <signal.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "base/mem.h"
#include "base/text.h"
#include "remote/cli_clock_span.h"
#include "slurm/words.h"

enum { MINUTE = 60, HOUR = 3600, DAY = 86400, PADDING_MAX = 10 };

static bool take(const char **at, char c)
{
    bool is_there = **at == c;
    *at += is_there;
    return is_there;
}

bool slurm_take_number(const char **at, int64_t *ret_number)
{
    const char *start = *at;
    int64_t number = 0;
    while (isdigit((unsigned char)**at) && number <= SLURM_NUMBER_MAX)
        number = number * 10 + (*(*at)++ - '0');
    *ret_number = number;
    return *at > start && number <= SLURM_NUMBER_MAX;
}

bool slurm_parse_number(const char *text, int64_t *ret_number)
{
    return slurm_take_number(&text, ret_number) && *text == '\0';
}

bool slurm_parse_limit(const char *text, int64_t *ret_seconds)
{
    *ret_seconds = 0;
    if (strcasecmp(text, "UNLIMITED") == 0 || strcasecmp(text, "INFINITE") == 0 ||
        strcmp(text, "-1") == 0)
        return true;
    return cli_parse_clock_span(text, ret_seconds);
}

bool slurm_parse_memory(const char *text, int64_t *ret_megabytes)
{
    static const char units[] = "KMGT";
    int64_t number;
    if (!slurm_take_number(&text, &number))
        return false;
    const char *unit = *text != '\0' ? strchr(units, toupper((unsigned char)*text++)) : units + 1;
    if (unit == NULL || (*text != '\0' && strcasecmp(text, "B") != 0))
        return false;
    *ret_megabytes = ((number << (10 * (unit - units))) + 1023) / 1024;
    return *ret_megabytes <= SLURM_NUMBER_MAX;
}

bool slurm_parse_signal(const char *text, int *ret_signal)
{
    int64_t number = 0;
    if (!slurm_parse_number(text, &number)) {
        text += strncasecmp(text, "SIG", 3) == 0 ? 3 : 0;
        number = 0;
        for (int i = 1; i <= SIGSYS; i++)
            if (sigabbrev_np(i) != NULL && strcasecmp(sigabbrev_np(i), text) == 0)
                number = i;
    }
    *ret_signal = (int)number;
    return number > 0 && number < NSIG;
}

// What follows "now": "", "-2days", "+90".
static bool parse_offset(const char *text, int64_t *ret_seconds)
{
    static const struct {
        const char *name;
        int64_t seconds;
    } units[] = {
        {"seconds", 1}, {"minutes", MINUTE}, {"hours", HOUR}, {"days", DAY}, {"weeks", 7L * DAY}};
    *ret_seconds = 0;
    if (*text == '\0')
        return true;
    int64_t number, sign = take(&text, '-') ? -1 : take(&text, '+');
    if (sign == 0 || !slurm_take_number(&text, &number))
        return false;
    for (size_t i = 0; i < ARRAY_COUNT(units); i++) {
        *ret_seconds = sign * number * units[i].seconds;
        if (strncasecmp(units[i].name, text, strlen(text)) == 0)
            return true;
    }
    return false;
}

// strptime takes February 30, and mktime would make March of it.
static bool is_real_day(struct tm parts)
{
    int day = parts.tm_mday;
    parts.tm_sec = 0;
    timegm(&parts);
    return parts.tm_mday == day;
}

bool slurm_parse_time(const char *text, int64_t now, int64_t *ret_time)
{
    static const char *const forms[] = {
        "%Y-%m-%dT%H:%M:%S", "%Y-%m-%dT%H:%M", "%Y-%m-%d", "%H:%M:%S", "%H:%M",
        "%m/%d/%y",          "%m/%d",          "%m%d%y",   "today",    "midnight",
        "%Y-%m-%d-%H:%M:%S"};
    int64_t offset;
    if (strncasecmp(text, "now", 3) == 0 && parse_offset(text + 3, &offset)) {
        *ret_time = now + offset;
        return true;
    }
    // strptime would take "3600" for 3/6/00.
    size_t digits = strspn(text, "0123456789");
    bool is_short_date = digits == strlen("MMDDYY") && text[digits] == '\0';
    for (size_t i = 0; i < ARRAY_COUNT(forms); i++) {
        if (strcmp(forms[i], "%m%d%y") == 0 && !is_short_date)
            continue;
        struct tm parts;
        localtime_r(&(time_t){now}, &parts);
        parts.tm_hour = parts.tm_min = parts.tm_sec = 0;
        const char *end = strptime(text, forms[i], &parts);
        if (end != NULL && *end == '\0' && is_real_day(parts)) {
            parts.tm_isdst = -1;
            *ret_time = mktime(&parts);
            return true;
        }
    }
    return false;
}

bool slurm_parse_begin(const char *text, int64_t now, int64_t *ret_time)
{
    static const struct {
        const char *form;
        int hour, days; // -1 days: today, or tomorrow if that has passed
    } rows[] = {
        {"midnight", 0, -1},    {"elevenses", 11, -1},    {"noon", 12, -1},
        {"fika", 15, -1},       {"teatime", 16, -1},      {"tomorrow", 0, 1},
        {"%H:%M", 0, -1},       {"%H:%M:%S", 0, -1},      {"%I:%M %p", 0, -1},
        {"%I:%M:%S %p", 0, -1}, {"%m/%d/%y-%H:%M", 0, 0}, {"%m/%d/%y-%H:%M:%S", 0, 0},
        {"%m.%d.%y", 0, 0},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct tm parts;
        localtime_r(&(time_t){now}, &parts);
        parts.tm_hour = rows[i].hour;
        parts.tm_min = parts.tm_sec = 0;
        const char *end = strcasecmp(text, rows[i].form) == 0 && text[0] != '%'
                              ? ""
                              : strptime(text, rows[i].form, &parts);
        if (end == NULL || *end != '\0' || !is_real_day(parts))
            continue;
        parts.tm_isdst = -1;
        struct tm today = parts;
        parts.tm_mday += rows[i].days >= 0 ? rows[i].days : mktime(&today) < now;
        *ret_time = mktime(&parts);
        return true;
    }
    return slurm_parse_time(text, now, ret_time);
}

bool slurm_parse_indices(const char *text, int64_t wanted, struct slurm_indices *ret_indices)
{
    struct slurm_indices all = {.min = INT64_MAX, .step = 1};
    bool is_one_range = strchr(text, ',') == NULL;
    do {
        int64_t first, last, step = 1;
        if (!slurm_take_number(&text, &first))
            return false;
        last = first;
        if (take(&text, '-') && (!slurm_take_number(&text, &last) ||
                                 (take(&text, ':') && !slurm_take_number(&text, &step))))
            return false;
        if (last < first || step == 0)
            return false;
        last -= (last - first) % step;
        all.min = first < all.min ? first : all.min;
        all.max = last > all.max ? last : all.max;
        all.step = is_one_range ? step : 1;
        all.has_wanted |= wanted >= first && wanted <= last && (wanted - first) % step == 0;
    } while (take(&text, ','));
    *ret_indices = all;
    return *text == '\0';
}

bool slurm_parse_id(struct arena *arena, const char *text, struct slurm_id *ret_id)
{
    *ret_id = (struct slurm_id){0};
    size_t digits = strspn(text, "0123456789");
    if (text_parse_i64(arena_strndup(arena, text, digits), &ret_id->number, NULL) < 0)
        return false;
    text += digits;
    if (take(&text, '_') && !take(&text, '*')) {
        bool has_brackets = take(&text, '[');
        size_t size = strspn(text, has_brackets ? "0123456789,-:" : "0123456789");
        ret_id->indices = arena_strndup(arena, text, size);
        text += size;
        int64_t limit; // squeue shows it, and people copy that
        struct slurm_indices indices;
        if (!slurm_parse_indices(ret_id->indices, 0, &indices) ||
            (has_brackets && take(&text, '%') && !slurm_take_number(&text, &limit)) ||
            (has_brackets && !take(&text, ']')))
            return false;
    }
    if (take(&text, '.'))
        ret_id->step = text;
    return (*text != '\0') == (ret_id->step != NULL);
}

const char *slurm_text_span(struct arena *arena, int64_t seconds, bool is_full)
{
    seconds = seconds > 0 ? seconds : 0;
    int h = (int)(seconds % DAY / HOUR), m = (int)(seconds % HOUR / MINUTE);
    int s = (int)(seconds % MINUTE);
    if (seconds >= DAY)
        return arena_printf(arena, "%" PRId64 "-%02d:%02d:%02d", seconds / DAY, h, m, s);
    if (is_full || h > 0)
        return arena_printf(arena, "%0*d:%02d:%02d", is_full ? 2 : 1, h, m, s);
    return arena_printf(arena, "%d:%02d", m, s);
}

const char *slurm_text_time(struct arena *arena, int64_t time, const char *if_none)
{
    struct tm parts;
    char text[64];
    if (time == 0 || localtime_r(&(time_t){time}, &parts) == NULL)
        return if_none;
    strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%S", &parts);
    return arena_strdup(arena, text);
}

const char *slurm_text_memory(struct arena *arena, int64_t megabytes)
{
    const char *unit = "MGT";
    for (; unit[1] != '\0' && megabytes > 0 && megabytes % 1024 == 0; unit++)
        megabytes /= 1024;
    return arena_printf(arena, "%" PRId64 "%c", megabytes, *unit);
}

const char *slurm_text_counts(struct arena *arena, const int64_t *counts, size_t count)
{
    struct words parts = {.arena = arena};
    for (size_t i = 0, same; i < count; i += same) {
        for (same = 1; i + same < count && counts[i + same] == counts[i];)
            same++;
        if (same > 1)
            words_addf(&parts, "%" PRId64 "(x%zu)", counts[i], same);
        else
            words_addf(&parts, "%" PRId64, counts[i]);
    }
    return words_join(&parts, ",");
}

const char *slurm_expand(const struct words *values, const char *pattern)
{
    AUTO_BUF struct buf out = BUF_INIT;
    bool is_literal = strchr(pattern, '\\') != NULL;
    for (const char *at = pattern; *at != '\0'; at++) {
        const char *letter = at + 1, *value = NULL;
        int64_t width = 0;
        if (*at == '%' && !is_literal) {
            slurm_take_number(&letter, &width);
            value = *letter == '%'                    ? "%"
                    : isalpha((unsigned char)*letter) ? words_get(values, (char[]){*letter, '\0'})
                                                      : NULL;
        }
        if (value == NULL) {
            buf_append(&out, at, *at != '\\');
            continue;
        }
        width = strchr("AajJnst", *letter) == NULL || !isdigit((unsigned char)*value) ? 0
                : width < PADDING_MAX                                                 ? width
                                                                                      : PADDING_MAX;
        for (int64_t i = (int64_t)strspn(value, "0123456789"); i < width; i++)
            buf_putc(&out, '0');
        buf_puts(&out, value);
        at = letter;
    }
    return out.size > 0 ? arena_strdup(values->arena, out.data) : "";
}

struct words slurm_pattern_values(const struct words *environment, const char *step)
{
    static const char *const rows[][3] = {
        {"j", "SLURM_JOB_ID", ""},         {"x", "SLURM_JOB_NAME", ""},
        {"u", "SLURM_JOB_USER", ""},       {"a", "SLURM_ARRAY_TASK_ID", "4294967294"},
        {"A", "SLURM_ARRAY_JOB_ID", NULL},
    };
    struct words values = {.arena = environment->arena};
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        const char *value = words_get(environment, rows[i][1]);
        value = value != NULL ? value : rows[i][2] != NULL ? rows[i][2] : words_get(&values, "j");
        words_addf(&values, "%s=%s", rows[i][0], value);
    }
    bool is_batch = strcmp(step, "batch") == 0;
    words_addf(&values, "J=%s%s%s", words_get(&values, "j"), is_batch ? "" : ".",
               is_batch ? "" : step);
    words_addf(&values, "s=%s", step);
    return values;
}
