// SPDX-License-Identifier: Apache-2.0

#include "marathon/instances/freed.h"

#include <stdlib.h>

#include "base/mem.h"

enum { FREED_MAX = 2000 }; // then the older half goes

// The map holds seconds since 1970.
static uintptr_t time_of(const struct marathon *m, const char *id)
{
    return (uintptr_t)map_get(&m->freed, id);
}

static void put(struct marathon *m, const char *id, int64_t ms)
{
    map_put(&m->freed, id, (void *)(uintptr_t)(ms >= 1000 ? ms / 1000 : 1));
}

static int compare(const void *left, const void *right)
{
    uintptr_t a = *(const uintptr_t *)left, b = *(const uintptr_t *)right;
    return (a > b) - (a < b);
}

static void drop_older_half(struct marathon *m)
{
    AUTO_FREE uintptr_t *times = mem_calloc(m->freed.count, sizeof(*times));
    size_t count = 0;
    MAP_FOREACH (&m->freed, entry)
        times[count++] = (uintptr_t)entry->value;
    qsort(times, count, sizeof(*times), compare);
    MAP_FOREACH (&m->freed, entry) {
        if ((uintptr_t)entry->value > times[count / 2] || m->freed.count <= count / 2)
            continue;
        marathon_keep(m, "freed", entry->key);
        map_remove(&m->freed, entry->key);
    }
}

void freed_add(struct marathon *m, const char *id)
{
    if (m->freed.count >= FREED_MAX)
        drop_older_half(m);
    put(m, id, marathon_now_ms(m));
    marathon_keep(m, "freed", id);
}

bool freed_has(const struct marathon *m, const char *id)
{
    return map_has(&m->freed, id);
}

char *freed_store(const struct marathon *m, const char *id)
{
    return freed_has(m, id) ? mem_printf("{\"at\":%lld}", (long long)time_of(m, id) * 1000) : NULL;
}

void freed_read(struct marathon *m, const char *id, const struct json_tree *json)
{
    put(m, id, json_tree_integer(json, "at"));
}
