// SPDX-License-Identifier: Apache-2.0
//
// Formats values for display. Text from frameworks is cleaned before it reaches a terminal.

#include <math.h>
#include <stdarg.h>
#include <string.h>
#include <time.h>

#include "base/mem.h"
#include "base/text.h"
#include "model/resources.h"
#include "model/task_state.h"
#include "remote/remote.h"

#undef cli_wrap
int cli_wrap(struct error *err, int code, const char *format, ...)
{
    if (err != NULL) {
        AUTO_BUF struct buf text = BUF_INIT;
        va_list args;
        va_start(args, format);
        buf_vprintf(&text, format, args);
        va_end(args);
        error_wrap(err, code, "%s", text.data);
        err->code = code;
    }
    return code;
}

const char *cli_clean(struct arena *arena, const char *text)
{
    char *copy = arena_strdup(arena, text != NULL ? text : "");
    char *to = copy;
    for (const char *at = copy; *at != '\0';) {
        uint32_t code;
        size_t size = text_take_character(at, &code);
        if (size == 0 || text_is_hidden(code)) {
            *to++ = '?';
            at += size > 0 ? size : 1;
        } else {
            memmove(to, at, size);
            to += size;
            at += size;
        }
    }
    *to = '\0';
    return copy;
}

size_t cli_text_width(const char *text)
{
    size_t width = 0;
    for (; *text != '\0'; text++)
        width += ((unsigned char)*text & 0xc0) != 0x80;
    return width;
}

const char *cli_text_amount(struct arena *arena, double value)
{
    AUTO_BUF struct buf out = BUF_INIT;
    text_put_double(&out, round(value * 1000) / 1000);
    if (text_ends_with(out.data, ".0"))
        out.data[out.size - 2] = '\0';
    return arena_strdup(arena, out.data);
}

const char *cli_text_bytes(struct arena *arena, uint64_t bytes)
{
    static const char *const units[] = {"B", "KB", "MB", "GB", "TB", "PB", "EB"};
    double value = (double)bytes;
    size_t unit = 0;
    while (value >= 1023.95 && unit + 1 < ARRAY_COUNT(units)) {
        value /= 1024;
        unit++;
    }
    bool is_whole = unit == 0 || value >= 99.95 || fabs(value - round(value)) < 0.05;
    return arena_printf(arena, is_whole ? "%.0f%s" : "%.1f%s", value, units[unit]);
}

const char *cli_text_megabytes(struct arena *arena, double megabytes)
{
    if (megabytes <= 0)
        return "0";
    return cli_text_bytes(arena, (uint64_t)(megabytes * 1024 * 1024));
}

const char *cli_text_age(struct arena *arena, double seconds)
{
    if (!(seconds > 0))
        seconds = 0;
    if (seconds > 1e15)
        return "-";
    long long s = (long long)seconds;
    if (s < 60)
        return arena_printf(arena, "%llds", s);
    if (s < 3600)
        return arena_printf(arena, "%lldm%02llds", s / 60, s % 60);
    if (s < 86400)
        return arena_printf(arena, "%lldh%02lldm", s / 3600, s / 60 % 60);
    return arena_printf(arena, "%lldd%02lldh", s / 86400, s / 3600 % 24);
}

double cli_agent_total(const Mesos__V1__Master__Response__GetAgents__Agent *agent, const char *name)
{
    return cli_scalar(agent->total_resources, agent->n_total_resources, name);
}

const char *cli_json_text(struct cli *cli, const struct json_tree *json)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &text);
    json_tree_put(&w, json);
    return arena_strdup(cli->arena, text.data);
}

double cli_now(void)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

const char *cli_text_since(struct arena *arena, double seconds)
{
    return seconds > 0 ? cli_text_age(arena, cli_now() - seconds) : "-";
}

const char *cli_text_time(struct arena *arena, double seconds)
{
    if (!(seconds > 0) || seconds > 1e11)
        return NULL;
    time_t when = (time_t)seconds;
    struct tm tm;
    char text[64];
    if (localtime_r(&when, &tm) == NULL ||
        strftime(text, sizeof(text), "%Y-%m-%d %H:%M:%S", &tm) == 0) {
        return NULL;
    }
    double age = cli_now() - seconds;
    return age >= 0 ? arena_printf(arena, "%s (%s ago)", text, cli_text_age(arena, age))
                    : arena_printf(arena, "%s (in %s)", text, cli_text_age(arena, -age));
}

double cli_seconds(const Mesos__V1__TimeInfo *time)
{
    return time != NULL ? (double)time->nanoseconds / 1e9 : 0;
}

double cli_scalar(Mesos__V1__Resource *const *resources, size_t count, const char *name)
{
    double sum = 0;
    for (size_t i = 0; i < count; i++)
        if (resources[i]->scalar != NULL && strcmp(resources[i]->name, name) == 0)
            sum += resources[i]->scalar->value;
    return sum;
}

const char *cli_text_resources(struct arena *arena, Mesos__V1__Resource *const *resources,
                               size_t count)
{
    AUTO_RESOURCES struct resources *sum = NULL;
    AUTO_BUF struct buf out = BUF_INIT;
    if (count == 0 || resources_from_proto(resources, count, &sum, NULL) < 0)
        return count == 0 ? "-" : "?";
    resources_unallocate(sum);
    resources_put_text(sum, &out);
    return out.size > 0 ? cli_clean(arena, arena_strdup(arena, out.data)) : "-";
}

const char *cli_text_state_name(struct arena *arena, const char *name)
{
    return text_lower(arena_strdup(arena, text_starts_with(name, "TASK_") ? name + 5 : name));
}

const char *cli_text_state(struct arena *arena, Mesos__V1__TaskState state)
{
    const char *name = task_state_name(state);
    return name != NULL ? cli_text_state_name(arena, name) : "?";
}

const char *cli_text_container_id(struct arena *arena, const Mesos__V1__ContainerID *id)
{
    if (id == NULL)
        return NULL;
    return id->parent == NULL
               ? id->value
               : arena_printf(arena, "%s.%s", cli_text_container_id(arena, id->parent), id->value);
}

int cli_read_duration(const char *flag, const char *text, int64_t *ret_ns, struct error *err)
{
    int64_t ns;
    if (text_parse_duration(text, &ns, NULL) < 0 || ns < 0) {
        return error_set(err, CLI_ERROR_USAGE, "--%s: '%s' is no duration, such as 30secs or 2mins",
                         flag, text);
    }
    *ret_ns = ns;
    return 0;
}

bool cli_parse_size(const char *text, double *ret_megabytes)
{
    size_t digits = strspn(text, "0123456789");
    bool is_short = text[digits] != '\0' && strchr("KMGTkmgt", text[digits]) != NULL &&
                    text[digits + 1] == '\0';
    AUTO_FREE char *whole = mem_printf("%s%s", text, is_short ? "B" : "");
    uint64_t bytes;
    if (text_parse_bytes(whole, &bytes, NULL) < 0)
        return false;
    *ret_megabytes = (double)bytes / (1024 * 1024);
    return true;
}

int cli_read_time(const char *flag, const char *text, int64_t *ret_ns, struct error *err)
{
    int64_t from_now = 0;
    double now = cli_now();
    struct tm tm = {.tm_isdst = -1};
    if (text == NULL || strcmp(text, "now") == 0 ||
        (text_parse_duration(text, &from_now, NULL) == 0 && from_now >= 0)) {
        *ret_ns = time_add(time_from_ns(now * 1e9), from_now);
        return 0;
    }
    const char *end = strptime(text, "%Y-%m-%dT%H:%M:%S", &tm);
    int month = tm.tm_mon; // mktime would make March of February 30
    time_t when = end != NULL && *end == '\0' ? mktime(&tm) : (time_t)-1;
    if (when == (time_t)-1 || tm.tm_mon != month) {
        return error_set(err, CLI_ERROR_USAGE,
                         "--%s: '%s' is neither now, nor a duration such as 2hrs, nor a time "
                         "such as 2026-12-01T08:00:00",
                         flag, text);
    }
    *ret_ns = time_from_s(when);
    return 0;
}
