// SPDX-License-Identifier: Apache-2.0

#include "marathon/instances/freed.h"

#include <stdlib.h>

#include "marathon/instances/fleet.h"
#include "marathon/instances/instances.h"
#include "marathon/instances/lingering.h"

enum { RESERVATIONS_MAX = 2000, TASKS_MAX = 50000 }; // then the older half goes

// ---- a list: id -> seconds since 1970 ----

static void put(struct map *list, const char *id, int64_t ms)
{
    map_put(list, id, (void *)(uintptr_t)(ms >= 1000 ? ms / 1000 : 1));
}

static int compare(const void *left, const void *right)
{
    uintptr_t a = *(const uintptr_t *)left, b = *(const uintptr_t *)right;
    return (a > b) - (a < b);
}

static void drop_older_half(struct marathon *m, struct map *list, const struct stored_kind *kind)
{
    AUTO_FREE uintptr_t *times = mem_calloc(list->count, sizeof(*times));
    size_t count = 0;
    MAP_FOREACH (list, entry)
        times[count++] = (uintptr_t)entry->value;
    qsort(times, count, sizeof(*times), compare);
    MAP_FOREACH (list, entry) {
        if ((uintptr_t)entry->value > times[count / 2] || list->count <= count / 2)
            continue;
        marathon_keep(m, kind, entry->key);
        map_remove(list, entry->key);
    }
}

static void add(struct marathon *m, struct map *list, const struct stored_kind *kind, size_t most,
                const char *id)
{
    if (list->count >= most)
        drop_older_half(m, list, kind);
    put(list, id, marathon_now_ms(m));
    marathon_keep(m, kind, id);
}

static char *write_entry(const struct map *list, const char *id)
{
    uintptr_t seconds = (uintptr_t)map_get(list, id);
    return seconds != 0 ? mem_printf("{\"at\":%lld}", (long long)seconds * 1000) : NULL;
}

// ---- reservations ----

void freed_add(struct marathon *m, const char *id)
{
    add(m, &m->fleet->freed, &stored_freed, RESERVATIONS_MAX, id);
}

bool freed_has(const struct marathon *m, const char *id)
{
    return map_has(&m->fleet->freed, id);
}

void freed_forget_all(struct marathon *m)
{
    MAP_FOREACH (&m->fleet->freed, entry)
        marathon_keep(m, &stored_freed, entry->key);
    map_clear(&m->fleet->freed);
}

static char *write_freed(const struct marathon *m, const char *id)
{
    return write_entry(&m->fleet->freed, id);
}

static int read_freed(struct marathon *m, const struct stored_record *record, struct error *)
{
    put(&m->fleet->freed, record->id, json_tree_integer(record->json, "at"));
    return 0;
}

const struct stored_kind stored_freed = {
    .prefix = "freed",
    .id = STORED_BY_NAME,
    .write = write_freed,
    .read = read_freed,
};

// ---- tasks ----

void freed_add_tasks(const struct instance *i)
{
    struct marathon *m = i->marathon;
    if (!m->is_recovered || i->state == INSTANCE_SCHEDULED || i->has_ended)
        return;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    size_t at = 0;
    for (char *id; (id = instance_next_task_id(i, &at, arena)) != NULL;) {
        add(m, &m->fleet->given_up, &stored_given_up, TASKS_MAX, id);
        if (i->is_silent)
            lingering_add(m, id, i->agent_id);
    }
}

bool freed_has_task(const struct marathon *m, const char *task_id)
{
    return map_has(&m->fleet->given_up, task_id);
}

void freed_remove_task(struct marathon *m, const char *task_id)
{
    if (map_remove(&m->fleet->given_up, task_id) != NULL)
        marathon_keep(m, &stored_given_up, task_id);
}

static char *write_given_up(const struct marathon *m, const char *id)
{
    return write_entry(&m->fleet->given_up, id);
}

static int read_given_up(struct marathon *m, const struct stored_record *record, struct error *)
{
    put(&m->fleet->given_up, record->id, json_tree_integer(record->json, "at"));
    return 0;
}

const struct stored_kind stored_given_up = {
    .prefix = "given-up",
    .id = STORED_BY_NAME,
    .write = write_given_up,
    .read = read_given_up,
};
