// SPDX-License-Identifier: Apache-2.0

#include "marathon/instances/freed.h"

#include <stdlib.h>

#include "marathon/instances/instances.h"
#include "marathon/instances/reservation_parts.h"

enum { FREED_MAX = 2000 }; // then the older half goes

// The map holds seconds since 1970.
static uintptr_t time_of(const struct marathon *m, const char *id)
{
    return (uintptr_t)map_get(&m->reservations->freed, id);
}

static void put(struct marathon *m, const char *id, int64_t ms)
{
    map_put(&m->reservations->freed, id, (void *)(uintptr_t)(ms >= 1000 ? ms / 1000 : 1));
}

static int compare(const void *left, const void *right)
{
    uintptr_t a = *(const uintptr_t *)left, b = *(const uintptr_t *)right;
    return (a > b) - (a < b);
}

static void drop_older_half(struct marathon *m)
{
    AUTO_FREE uintptr_t *times = mem_calloc(m->reservations->freed.count, sizeof(*times));
    size_t count = 0;
    MAP_FOREACH (&m->reservations->freed, entry)
        times[count++] = (uintptr_t)entry->value;
    qsort(times, count, sizeof(*times), compare);
    MAP_FOREACH (&m->reservations->freed, entry) {
        if ((uintptr_t)entry->value > times[count / 2] || m->reservations->freed.count <= count / 2)
            continue;
        marathon_keep(m, &stored_freed, entry->key);
        map_remove(&m->reservations->freed, entry->key);
    }
}

void freed_add(struct marathon *m, const char *id)
{
    if (m->reservations->freed.count >= FREED_MAX)
        drop_older_half(m);
    put(m, id, marathon_now_ms(m));
    marathon_keep(m, &stored_freed, id);
}

bool freed_has(const struct marathon *m, const char *id)
{
    return map_has(&m->reservations->freed, id);
}

static char *write_freed(const struct marathon *m, const char *id)
{
    return freed_has(m, id) ? mem_printf("{\"at\":%lld}", (long long)time_of(m, id) * 1000) : NULL;
}

static int read_freed(struct marathon *m, const struct stored_record *record, struct error *err)
{
    (void)err;
    put(m, record->id, json_tree_integer(record->json, "at"));
    return 0;
}

const struct stored_kind stored_freed = {
    .prefix = "freed",
    .id = STORED_BY_NAME,
    .write = write_freed,
    .read = read_freed,
};
