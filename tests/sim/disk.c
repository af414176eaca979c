// SPDX-License-Identifier: Apache-2.0
//
// The disk of a process that runs alone: batches become durable in order, each some time after it
// was written. A crash keeps what is durable and any number of the batches behind it, from the
// front.

#include <stdlib.h>
#include <string.h>

#include "sim/sim.h"

struct disk_value {
    size_t size;
    uint8_t data[];
};

struct batch {
    struct list link;
    int64_t due;
    uint64_t token;
    size_t count;
    char **keys;
    struct disk_value **values; // NULL deletes
};

static struct disk_value *copy_value(const void *data, size_t size)
{
    struct disk_value *value = mem_alloc(sizeof(*value) + size);
    value->size = size;
    if (size > 0)
        memcpy(value->data, data, size);
    return value;
}

static void put(struct disk *disk, const char *key, struct disk_value *value)
{
    mem_free(value != NULL ? map_put(&disk->durable, key, value) : map_remove(&disk->durable, key));
}

static void free_batch(struct batch *batch)
{
    list_remove(&batch->link);
    for (size_t i = 0; i < batch->count; i++) {
        mem_free(batch->keys[i]);
        mem_free(batch->values[i]);
    }
    mem_free(batch->keys);
    mem_free(batch->values);
    mem_free(batch);
}

static void commit(struct disk *disk, struct batch *batch)
{
    for (size_t i = 0; i < batch->count; i++) {
        const struct disk_value *value = batch->values[i];
        if (disk->ops->changes != NULL)
            disk->ops->changes(disk->sim, batch->keys[i], value != NULL ? value->data : NULL,
                               value != NULL ? value->size : 0);
        put(disk, batch->keys[i], TAKE_PTR(batch->values[i]));
    }
}

static void arm(struct disk *disk)
{
    if (!list_is_empty(&disk->tail))
        timer_set(&disk->sim->timers, &disk->timer,
                  LIST_ENTRY(disk->tail.next, struct batch, link)->due);
}

static void on_durable(struct timer *timer, struct instant now)
{
    (void)now;
    struct disk *disk = CONTAINER_OF(timer, struct disk, timer);
    struct batch *batch = LIST_ENTRY(disk->tail.next, struct batch, link);
    commit(disk, batch);
    uint64_t token = batch->token;
    TRACE(disk->sim, "%s: batch %llu is durable", disk->ops->name, (unsigned long long)token);
    free_batch(batch);
    arm(disk);
    disk->ops->applied(disk->sim, token);
}

void disk_apply(struct disk *disk, const struct master_item *items, size_t count, uint64_t token)
{
    struct sim *sim = disk->sim;
    struct batch *batch = mem_zalloc(sizeof(*batch));
    batch->token = token;
    batch->count = count;
    batch->keys = mem_calloc(count, sizeof(*batch->keys));
    batch->values = mem_calloc(count, sizeof(*batch->values));
    for (size_t i = 0; i < count; i++) {
        batch->keys[i] = mem_strdup(items[i].key);
        if (items[i].value != NULL)
            batch->values[i] = copy_value(items[i].value, items[i].size);
        TRACE(sim, "%s: batch %llu %s %s", disk->ops->name, (unsigned long long)token,
              items[i].value != NULL ? "puts" : "deletes", items[i].key);
    }
    int64_t due = sim->now.mono + draw_spread(sim, NS_PER_MS, sim->config.disk_ns);
    if (disk->slow_until > due)
        due = disk->slow_until;
    batch->due = disk->last_due = due > disk->last_due ? due : disk->last_due;
    list_append(&disk->tail, &batch->link);
    if (disk->tail.next == &batch->link)
        arm(disk);
}

void disk_crash(struct disk *disk)
{
    struct sim *sim = disk->sim;
    bool survives = true;
    if (disk == &sim->disk && !list_is_empty(&disk->tail))
        mark(sim, MARK_MASTER_CRASHED_WRITING);
    LIST_FOREACH (&disk->tail, struct batch, link, batch) {
        survives = survives && chance(sim, 0.5);
        mark(sim, survives ? MARK_UNACKNOWLEDGED_WRITE_SURVIVED : MARK_WRITE_LOST);
        TRACE(sim, "%s: batch %llu %s", disk->ops->name, (unsigned long long)batch->token,
              survives ? "survives" : "is lost");
        if (survives)
            commit(disk, batch);
        free_batch(batch);
    }
    timer_cancel(&sim->timers, &disk->timer);
    disk->last_due = 0;
}

void disk_replace(struct disk *disk, const struct master_item *items, size_t count)
{
    MAP_FOREACH (&disk->durable, entry)
        mem_free(entry->value);
    map_clear(&disk->durable);
    for (size_t i = 0; i < count; i++)
        put(disk, items[i].key, copy_value(items[i].value, items[i].size));
}

static int compare_items(const void *a, const void *b)
{
    const struct master_item *x = a, *y = b;
    return strcmp(x->key, y->key);
}

size_t disk_load(const struct disk *disk, struct arena *arena, struct master_item **ret_items)
{
    size_t count = 0;
    *ret_items = arena_calloc(arena, disk->durable.count + 1, sizeof(**ret_items));
    MAP_FOREACH (&disk->durable, entry) {
        const struct disk_value *value = entry->value;
        (*ret_items)[count++] = (struct master_item){
            .key = arena_strdup(arena, entry->key),
            .value = arena_dup(arena, value->data, value->size),
            .size = value->size,
        };
    }
    qsort(*ret_items, count, sizeof(**ret_items), compare_items);
    return count;
}

void disk_init(struct disk *disk, struct sim *sim, const struct disk_ops *ops)
{
    disk->sim = sim;
    disk->ops = ops;
    list_init(&disk->tail);
    disk->timer.run = on_durable;
}

void disk_free(struct disk *disk)
{
    LIST_FOREACH (&disk->tail, struct batch, link, batch)
        free_batch(batch);
    MAP_FOREACH (&disk->durable, entry)
        mem_free(entry->value);
    map_free(&disk->durable);
    timer_cancel(&disk->sim->timers, &disk->timer);
}
