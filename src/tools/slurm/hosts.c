// SPDX-License-Identifier: Apache-2.0
//
// Slurm's host lists, such as "node[01-16],gpu3".

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "slurm/words.h"

enum { NAME_SIZE_MAX = 255 };

// Adds `done` with each name that `rest` stands for. Each call makes `done` longer, which bounds
// the recursion.
static bool expand(struct words *hosts, const char *done, const char *rest)
{
    size_t size = strcspn(rest, "[]");
    if (strlen(done) + size > NAME_SIZE_MAX || hosts->count == SLURM_HOSTS_MAX)
        return false;
    if (rest[size] == '\0') {
        words_addf(hosts, "%s%s", done, rest);
        return true;
    }
    const char *at = rest + size, *end = strchr(at, ']');
    if (end == NULL || end == at)
        return false;
    do {
        const char *start = ++at;
        int64_t first, last;
        if (!slurm_take_number(&at, &first))
            return false;
        int width = (int)(at - start);
        last = first;
        if (*at == '-' && (at++, !slurm_take_number(&at, &last) || last < first))
            return false;
        for (int64_t i = first; i <= last; i++) {
            char name[2 * NAME_SIZE_MAX];
            snprintf(name, sizeof(name), "%s%.*s%0*" PRId64, done, (int)size, rest, width, i);
            if (!expand(hosts, name, end + 1))
                return false;
        }
    } while (*at == ',');
    return at == end;
}

int slurm_hosts_parse(struct arena *arena, const char *text, struct words *ret_hosts,
                      struct error *err)
{
    struct words hosts = {.arena = arena}, parts = words_split(arena, text, ',');
    WORDS_FOREACH (&parts, part)
        if (!expand(&hosts, "", part))
            return error_set(err, -EINVAL, "Invalid host list, or more than %d hosts: %s",
                             SLURM_HOSTS_MAX, part);
    *ret_hosts = hosts;
    return 0;
}

// The size of a name without the number at its end.
static size_t find_stem(const char *name)
{
    size_t size = strlen(name), stem = size;
    while (stem > 0 && isdigit((unsigned char)name[stem - 1]))
        stem--;
    return size - stem < 10 ? stem : size;
}

// Whether `next` follows `previous` in a range that starts with `first`. All three are digits.
static bool follows(const char *first, const char *previous, const char *next)
{
    char wanted[32];
    int64_t number;
    slurm_parse_number(previous, &number);
    snprintf(wanted, sizeof(wanted), "%0*" PRId64, (int)strlen(first), number + 1);
    return strcmp(wanted, next) == 0;
}

const char *slurm_hosts_fold(const struct words *hosts)
{
    struct words parts = {.arena = hosts->arena};
    const char **names = hosts->items;
    for (size_t i = 0, end; i < hosts->count; i = end) {
        size_t stem = find_stem(names[i]);
        for (end = i + 1; end < hosts->count && names[i][stem] != '\0' &&
                          find_stem(names[end]) == stem && names[end][stem] != '\0' &&
                          strncmp(names[i], names[end], stem) == 0;)
            end++;
        if (end == i + 1) {
            words_add(&parts, names[i]);
            continue;
        }
        struct words ranges = {.arena = hosts->arena};
        for (size_t first = i, last; first < end; first = last + 1) {
            for (last = first; last + 1 < end && follows(names[first] + stem, names[last] + stem,
                                                         names[last + 1] + stem);)
                last++;
            words_addf(&ranges, "%s%s%s", names[first] + stem, last > first ? "-" : "",
                       last > first ? names[last] + stem : "");
        }
        words_addf(&parts, "%.*s[%s]", (int)stem, names[i], words_join(&ranges, ","));
    }
    return words_join(&parts, ",");
}
