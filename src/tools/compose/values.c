// SPDX-License-Identifier: Apache-2.0
//
// Paths, durations, sizes and numbers, as Docker Compose reads and writes them.

#include <errno.h>
#include <math.h>
#include <stdlib.h>

#include "compose/reader.h"

// ---- paths ----

char *compose_clean_path(struct arena *arena, const char *base, const char *path)
{
    char *rest = arena_printf(arena, "%s/%s", path[0] == '/' ? "" : base, path);
    char *clean = arena_zalloc(arena, strlen(rest) + 2), *end = clean;
    for (const char *step; (step = strsep(&rest, "/")) != NULL;) {
        if (strcmp(step, "..") == 0) {
            while (end > clean && *end != '/')
                end--;
            *end = '\0';
        } else if (step[0] != '\0' && strcmp(step, ".") != 0) {
            *end++ = '/';
            end = stpcpy(end, step);
        }
    }
    return end > clean ? clean : arena_strdup(arena, "/");
}

char *compose_local_path(struct compose *c, const char *path)
{
    const char *home = map_get(&c->variables, "HOME");
    if (path[0] == '~' && home != NULL)
        path = arena_printf(c->arena, "%s/%s", home, path + 1);
    return compose_clean_path(c->arena, c->base, path);
}

const char *compose_path_within(const char *path, const char *directory)
{
    size_t size = strcmp(directory, "/") == 0 ? 0 : strlen(directory);
    if (strncmp(path, directory, size) != 0 || (path[size] != '/' && path[size] != '\0'))
        return NULL;
    return path + size + (path[size] == '/');
}

// ---- durations and sizes ----

// Reads digits with an optional point, and advances `*text`.
static bool take_decimal(const char **text, double *ret_value)
{
    char digits[32] = "", *end;
    size_t size = strspn(*text, DIGITS ".");
    if (size == 0 || size >= sizeof(digits))
        return false;
    memcpy(digits, *text, size);
    *text += size;
    *ret_value = strtod(digits, &end);
    return *end == '\0';
}

bool compose_parse_duration(const char *text, int64_t *ret_ns)
{
    static const struct {
        const char *name;
        double ns;
    } units[] = {{"ns", 1},   {"us", 1e3},   {"µs", 1e3},    {"ms", 1e6},    {"s", 1e9},
                 {"m", 60e9}, {"h", 3600e9}, {"d", 86400e9}, {"w", 604800e9}};
    double sum = 0, count;
    if (strcmp(text, "0") == 0)
        text = "0s";
    do {
        size_t i = 0;
        if (!take_decimal(&text, &count))
            return false;
        while (i < ARRAY_COUNT(units) && !text_starts_with(text, units[i].name))
            i++;
        if (i == ARRAY_COUNT(units))
            return false;
        text += strlen(units[i].name);
        sum += count * units[i].ns;
    } while (*text != '\0');
    if (sum > 1e18)
        return false;
    *ret_ns = llround(sum);
    return true;
}

const char *compose_format_duration(struct arena *arena, int64_t ns)
{
    const int64_t second = 1000000000, minute = 60 * second;
    bool is_short = ns > 0 && ns < second;
    char *rest = arena_printf(arena, "%.9f", (double)(ns % minute) / (is_short ? 1e6 : 1e9));
    char *last = rest + strlen(rest) - 1;
    while (*last == '0')
        last--;
    last[*last != '.'] = '\0';
    long long minutes = ns / minute;
    if (minutes >= 60)
        return arena_printf(arena, "%lldh%lldm%ss", minutes / 60, minutes % 60, rest);
    if (minutes > 0)
        return arena_printf(arena, "%lldm%ss", minutes, rest);
    return arena_printf(arena, "%s%s", rest, is_short ? "ms" : "s");
}

bool compose_parse_bytes(const char *text, int64_t *ret_bytes)
{
    static const char units[] = "kKmMgGtTpP";
    double count;
    if (strcmp(text, "-1") == 0) { // no limit
        *ret_bytes = -1;
        return true;
    }
    if (!take_decimal(&text, &count))
        return false;
    text += *text == ' ';
    const char *unit = *text != '\0' ? strchr(units, *text) : NULL;
    if (unit != NULL) {
        count *= (double)(1024ULL << (10 * ((unit - units) / 2)));
        text += 1 + (text[1] == 'i' || text[1] == 'I');
    }
    text += *text == 'b' || *text == 'B';
    if (*text != '\0' || count > 1e18)
        return false;
    *ret_bytes = (int64_t)count;
    return true;
}

// ---- YAML's numbers ----

bool compose_parse_integer(const char *text, int64_t *ret_value)
{
    char digits[72] = "", *end;
    size_t size = 0;
    bool is_negative = *text == '-';
    text += *text == '-' || *text == '+';
    if (strspn(text, DIGITS) == 0 || text[strspn(text, DIGITS LETTERS "_")] != '\0' ||
        strlen(text) >= sizeof(digits))
        return false;
    for (; *text != '\0'; text++)
        if (*text != '_')
            digits[size++] = *text;
    int base = text_starts_with(digits, "0o") ? 8 : text_starts_with(digits, "0b") ? 2 : 0;
    const char *start = base != 0 ? digits + 2 : digits;
    errno = 0;
    long long value = strtoll(start, &end, base);
    if (errno != 0 || end == start || *end != '\0')
        return false;
    *ret_value = is_negative ? -value : value;
    return true;
}

// Writes the fewest digits that keep the value, with an exponent from a million on.
static const char *format_float(struct arena *arena, double value)
{
    char text[32];
    int count = 0;
    do
        text_format(text, sizeof(text), "%.*e", count++, value);
    while (count < 17 && strtod(text, NULL) != value);
    if (value >= 1e6 || value <= -1e6)
        return arena_strdup(arena, text);
    return arena_printf(arena, "%.*g", count > 6 ? count : 6, value);
}

const char *compose_respell(struct arena *arena, const char *word)
{
    int64_t integer;
    uint64_t large;
    double number;
    if (words_have("True TRUE False FALSE", word))
        return text_lower(arena_strdup(arena, word));
    if (compose_parse_integer(word, &integer))
        return arena_printf(arena, "%lld", (long long)integer);
    if (word[0] != '0' && text_parse_u64(word, &large, NULL) == 0)
        return word;
    if (word[strspn(word, DIGITS "+-.eE")] == '\0' && text_parse_double(word, &number, NULL) == 0)
        return format_float(arena, number);
    return word;
}
