// SPDX-License-Identifier: Apache-2.0

#include "store/migrate.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <zlib.h>

#include "base/fd.h"
#include "base/mem.h"
#include "store/backend.h"
#include "store/seal.h"

// Returns the state's format, or a negative code.
static int read_format(const struct format *format, const struct store_item *items, size_t count,
                       struct error *err)
{
    for (size_t i = 0; i < count; i++) {
        if (strcmp(items[i].key, format->key) != 0)
            continue;
        AUTO_FREE char *text = mem_strndup(items[i].value ?: "", items[i].size);
        char *end;
        long number = strtol(text, &end, 10);
        if (*end != '\0' || number < FORMAT_FIRST)
            return error_set(err, -EBADMSG,
                             "The record '%s' is damaged. See docs/troubleshooting/corruption.md",
                             format->key);
        if (number > format->newest)
            return error_set(err, -ENOTSUP,
                             "A newer release has stored format %ld, and this one reads up to "
                             "format %u. Install that release again, or restore the copy from "
                             "before the upgrade: see docs/admin/upgrading.md",
                             number, format->newest);
        return (int)number;
    }
    return FORMAT_FIRST;
}

int store_check_format(const struct format *format, const struct store_item *items, size_t count,
                       struct error *err)
{
    int number = read_format(format, items, count, err);
    if (number < 0)
        return number;
    return (unsigned)number < format->newest ? STORE_NEEDS_MIGRATION : 0;
}

struct store_item store_make_format_item(const struct format *format, struct arena *arena)
{
    const char *number = arena_printf(arena, "%u", format->newest);
    return (struct store_item){format->key, number, strlen(number)};
}

// Removes the temporary files that a kill during file_replace has left. They hold secrets.
static void remove_partial_copies(const char *folder, const char *stem, struct arena *arena)
{
    const char *pattern = arena_printf(arena, "%s.before-upgrade-*.db.??????", stem);
    DIR *dir = opendir(folder);
    if (dir == NULL)
        return;
    for (const struct dirent *entry; (entry = readdir(dir)) != NULL;)
        if (fnmatch(pattern, entry->d_name, 0) == 0)
            unlinkat(dirfd(dir), entry->d_name, 0);
    closedir(dir);
}

static int keep_copy(const struct format *format, const char *path, const struct store_item *items,
                     size_t count, struct arena *arena, const char **ret_copy, struct error *err)
{
    uLong sum = 0;
    for (size_t i = 0; i < count; i++) {
        int64_t own = sqlite_sum_of(&items[i]);
        sum = crc32_z(sum, (const Bytef *)&own, sizeof(own));
    }
    const char *name = strrchr(path, '/') + 1;
    const char *folder = arena_strndup(arena, path, (size_t)(name - path));
    const char *stem = arena_strndup(arena, name, strlen(name) - strlen(".db"));
    const char *copy = arena_printf(arena, "%s%s.before-upgrade-to-%u-%08lx.db", folder, stem,
                                    format->newest, sum);
    const struct store_batch batch = {.items = (struct store_item *)items, .count = count};
    AUTO_FREE void *data = NULL;
    size_t size = 0;
    int r = sqlite_pack(&batch, &data, &size, err);
    if (r == 0)
        r = seal_add_now(&data, &size, err);
    if (r != 0)
        return error_wrap(err, r, "Nothing was migrated, since no copy can be made");
    remove_partial_copies(folder, stem, arena);
    r = path_make_directories(folder, 0755, NULL);
    if (r == 0)
        r = file_replace(copy, data, size, 0600, NULL);
    if (r != 0)
        return error_set(err, r,
                         "Nothing was migrated, since no copy can be saved (%s). Start again when "
                         "%zu bytes are free and can be written in %s",
                         strerror(-r), size, folder);
    *ret_copy = copy;
    return 0;
}

static int compare_keys(const void *a, const void *b)
{
    return strcmp(((const struct store_item *)a)->key, ((const struct store_item *)b)->key);
}

struct migrating store_begin_changes(struct arena *arena, const struct store_item *items,
                                     size_t count)
{
    struct migrating state = {.arena = arena};
    for (size_t i = 0; i < count; i++) {
        const struct record_value value = {items[i].value, items[i].size};
        map_put(&state.records, items[i].key, arena_dup(arena, &value, sizeof(value)));
    }
    return state;
}

struct migrated store_end_changes(struct migrating *state)
{
    struct arena *arena = state->arena;
    struct migrated m = {
        .items = arena_calloc(arena, state->records.count + 1, sizeof(*m.items)),
        .changes = arena_calloc(arena, state->changes.count + 1, sizeof(*m.changes)),
    };
    MAP_FOREACH (&state->records, entry) {
        const struct record_value *value = entry->value;
        const struct store_item item = {arena_strdup(arena, entry->key), value->bytes, value->size};
        bool is_changed = map_has(&state->changes, item.key);
        if (is_changed)
            m.changes[m.change_count++] = item;
        if (item.value != NULL || !is_changed) // the core judges a damaged record
            m.items[m.count++] = item;
    }
    qsort(m.items, m.count, sizeof(*m.items), compare_keys);
    map_free(&state->records);
    map_free(&state->changes);
    return m;
}

int store_migrate(const struct format *format, const char *path, const struct store_item *items,
                  size_t count, struct arena *arena, struct migrated *ret_migrated,
                  struct error *err)
{
    int from = read_format(format, items, count, err);
    if (from < 0)
        return from;
    struct migrated m = {.items = arena_calloc(arena, count + 1, sizeof(*items))};
    for (size_t i = 0; i < count; i++)
        if (strcmp(items[i].key, format->key) != 0)
            m.items[m.count++] = items[i];
    if ((unsigned)from < format->newest) {
        const char *copy = NULL;
        bool needs_copy = path != NULL && count > 0;
        int r = needs_copy ? keep_copy(format, path, items, count, arena, &copy, err) : 0;
        if (r != 0)
            return r;
        struct migrating state = store_begin_changes(arena, m.items, m.count);
        for (unsigned number = (unsigned)from; number < format->newest; number++)
            format->migrations[number - FORMAT_FIRST](&state);
        m = store_end_changes(&state);
        m.changes[m.change_count++] = store_make_format_item(format, arena);
        m.copy = copy;
    }
    *ret_migrated = m;
    return 0;
}
