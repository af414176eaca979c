// SPDX-License-Identifier: Apache-2.0

#include "slurm/words.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

void words_add(struct words *list, const char *word)
{
    if (list->items == NULL || list->count + 1 >= list->capacity) {
        list->capacity = 2 * list->capacity + 8;
        const char **items = arena_calloc(list->arena, list->capacity, sizeof(*items));
        if (list->items != NULL)
            memcpy(items, list->items, list->count * sizeof(*items));
        list->items = items;
    }
    list->items[list->count++] = word;
    list->items[list->count] = NULL;
}

__attribute__((format(printf, 2, 0))) static const char *print(struct arena *arena,
                                                               const char *format, va_list args)
{
    AUTO_BUF struct buf text = BUF_INIT;
    buf_vprintf(&text, format, args);
    return text.size > 0 ? arena_strdup(arena, text.data) : "";
}

void words_addf(struct words *list, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    words_add(list, print(list->arena, format, args));
    va_end(args);
}

bool words_has(const struct words *list, const char *word)
{
    WORDS_FOREACH (list, one)
        if (strcmp(one, word) == 0)
            return true;
    return false;
}

struct words words_split(struct arena *arena, const char *text, char separator)
{
    struct words list = {.arena = arena};
    for (const char *at = text != NULL ? text : ""; *at != '\0';) {
        size_t size = 0;
        for (bool is_inside = false; at[size] != '\0' && (is_inside || at[size] != separator);
             size++)
            is_inside = at[size] == '[' || (is_inside && at[size] != ']');
        if (size > 0)
            words_add(&list, arena_strndup(arena, at, size));
        at += size + (at[size] != '\0');
    }
    return list;
}

const char *words_join(const struct words *list, const char *separator)
{
    AUTO_BUF struct buf text = BUF_INIT;
    for (size_t i = 0; i < list->count; i++)
        buf_printf(&text, "%s%s", i > 0 ? separator : "", list->items[i]);
    return text.size > 0 ? arena_strdup(list->arena, text.data) : "";
}

static bool is_pair_of(const char *pair, const char *name, size_t size)
{
    return strncmp(pair, name, size) == 0 && pair[size] == '=';
}

// `name` may be a whole pair. Returns the list's count if there is no such pair.
static size_t find_pair(const struct words *list, const char *name)
{
    size_t i = 0, size = strcspn(name, "=");
    while (i < list->count && !is_pair_of(list->items[i], name, size))
        i++;
    return i;
}

const char *words_get(const struct words *list, const char *name)
{
    size_t i = find_pair(list, name);
    return i < list->count ? strchr(list->items[i], '=') + 1 : NULL;
}

int64_t words_get_number(const struct words *list, const char *name)
{
    const char *value = words_get(list, name);
    return value != NULL ? strtoll(value, NULL, 10) : 0;
}

void words_put(struct words *list, const char *pair)
{
    size_t i = find_pair(list, pair);
    if (i < list->count)
        list->items[i] = pair;
    else
        words_add(list, pair);
}

void words_putf(struct words *list, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    words_put(list, print(list->arena, format, args));
    va_end(args);
}

void words_remove(struct words *list, const char *name)
{
    size_t i = find_pair(list, name);
    if (i < list->count)
        memmove(&list->items[i], &list->items[i + 1], (list->count-- - i) * sizeof(*list->items));
}

struct words words_select(const struct words *list, const char *name)
{
    struct words values = {.arena = list->arena};
    WORDS_FOREACH (list, pair)
        if (is_pair_of(pair, name, strlen(name)))
            words_add(&values, pair + strlen(name) + 1);
    return values;
}

void words_pack(const struct words *list, struct buf *out)
{
    WORDS_FOREACH (list, word)
        buf_append(out, word, strlen(word) + 1);
}

struct words words_unpack(struct arena *arena, const char *data, size_t size)
{
    struct words list = {.arena = arena};
    for (size_t at = 0; at < size;) {
        size_t length = strnlen(data + at, size - at);
        words_add(&list, arena_strndup(arena, data + at, length));
        at += length + 1;
    }
    return list;
}
