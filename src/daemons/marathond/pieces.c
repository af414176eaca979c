// SPDX-License-Identifier: Apache-2.0
//
// Splits large writes for ZooKeeper. It accepts a megabyte at a time, but one change may be larger:
// thousands of instances, or the definitions of a whole group. It also keeps its last 500 writes in
// memory, about three times each, so a series of large writes would exhaust its default heap of a
// gigabyte. Therefore every write is kept small.
//
// A value that is too long is stored in parts, "part/ID/0000" and so on. Its own key then holds
// {"parts": "ID", "count": 2}. Each new value gets a new ID, so the former value stays readable
// until the new one is complete.
//
// A change that exceeds one batch is first journaled as such a value, under the key "change". That
// commits it. It is then applied in several batches, and the last one deletes the journal. After a
// crash, the next leader replays the journal.

#include "marathond/pieces.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/uuid.h"
#include "env/env.h"
#include "wire/json_tree.h"

#define MARK "{\"parts\":"
#define CHANGE "change"

enum {
    ENTRY_SIZE = 1000, // a generous estimate of an entry's overhead
    PIECE_SIZE_MAX = 128 * 1024,
};

// The parts of a value.
struct division {
    char id[UUID_TEXT_SIZE];
    size_t count;
};

// Entries to be written, in this order.
struct entries {
    struct store_item *items;
    size_t count, capacity;
    size_t size; // their total size, with overhead
};

static void add(struct entries *e, const char *key, const void *value, size_t size)
{
    if (e->count == e->capacity) {
        e->capacity = 2 * e->capacity + 16;
        e->items = mem_realloc_array(e->items, e->capacity, sizeof(*e->items));
    }
    e->items[e->count++] = (struct store_item){.key = key, .value = value, .size = size};
    e->size += ENTRY_SIZE + size;
}

// ---- writing ----

// Writes the entries in batches. If one batch fails, all later ones fail, so only the last needs a
// callback.
static void apply(struct pieces *p, const struct entries *e, store_durable_fn *durable, void *ctx)
{
    size_t first = 0, size = 0;
    for (size_t i = 0; i < e->count; i++) {
        size_t more = ENTRY_SIZE + e->items[i].size;
        if (i > first && size + more > PIECE_SIZE_MAX) {
            store_apply(p->store, e->items + first, i - first, NULL, NULL);
            first = i;
            size = 0;
        }
        size += more;
    }
    store_apply(p->store, e->items + first, e->count - first, durable, ctx);
}

static const char *part_key(struct arena *arena, const struct division *d, size_t at)
{
    return arena_printf(arena, "part/%s/%04zu", d->id, at);
}

// Writes the parts of a value. Returns the reference to store under its key.
static const char *divide(struct pieces *p, struct arena *arena, const char *key, const char *value,
                          size_t size)
{
    struct division *d = mem_zalloc(sizeof(*d));
    struct uuid uuid;
    env_random(uuid.bytes, sizeof(uuid.bytes));
    uuid_text(&uuid, d->id);
    for (size_t at = 0; at < size; at += PIECE_SIZE_MAX) {
        size_t left = size - at;
        struct store_item part = {.key = part_key(arena, d, d->count++),
                                  .value = value + at,
                                  .size = left < PIECE_SIZE_MAX ? left : PIECE_SIZE_MAX};
        store_apply(p->store, &part, 1, NULL, NULL);
    }
    map_put(&p->divisions, key, d);
    return arena_printf(arena, MARK "\"%s\",\"count\":%zu}", d->id, d->count);
}

// Adds deletions for the parts of the key's current value, if it has any.
static void remove_parts(struct pieces *p, struct arena *arena, const char *key, struct entries *e)
{
    struct division *d = p->divisions.count > 0 ? map_remove(&p->divisions, key) : NULL;
    for (size_t at = 0; d != NULL && at < d->count; at++)
        add(e, part_key(arena, d, at), NULL, 0);
    mem_free(d);
}

// Journals a change. Each entry is the value's size (-1 for a deletion), a space, the key, a NUL,
// and the value.
static void write_down(struct pieces *p, struct arena *arena, const struct entries *e)
{
    AUTO_BUF struct buf text = BUF_INIT;
    for (size_t i = 0; i < e->count; i++) {
        const struct store_item *item = &e->items[i];
        buf_put_i64(&text, item->value != NULL ? (long long)item->size : -1);
        buf_putc(&text, ' ');
        buf_append(&text, item->key, strlen(item->key) + 1);
        if (item->value != NULL)
            buf_append(&text, item->value, item->size);
    }
    const char *place = divide(p, arena, CHANGE, text.data, text.size);
    struct store_item item = {.key = CHANGE, .value = place, .size = strlen(place)};
    store_apply(p->store, &item, 1, NULL, NULL);
}

static void carry_out(struct pieces *p, struct arena *arena, struct entries *e,
                      store_durable_fn *durable, void *ctx)
{
    add(e, CHANGE, NULL, 0);
    remove_parts(p, arena, CHANGE, e);
    apply(p, e, durable, ctx);
}

void pieces_apply(struct pieces *p, const struct marathon_item *items, size_t count,
                  store_durable_fn *durable, void *ctx)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct entries e = {0};
    for (size_t i = 0; i < count; i++) {
        remove_parts(p, arena, items[i].key, &e);
        if (items[i].size > PIECE_SIZE_MAX) {
            const char *place = divide(p, arena, items[i].key, items[i].value, items[i].size);
            add(&e, items[i].key, place, strlen(place));
        } else {
            add(&e, items[i].key, items[i].value, items[i].size);
        }
    }
    if (e.size > PIECE_SIZE_MAX) {
        write_down(p, arena, &e);
        carry_out(p, arena, &e, durable, ctx);
    } else {
        apply(p, &e, durable, ctx);
    }
    mem_free(e.items);
}

void pieces_apply_one(struct store *store, const struct store_item *item)
{
    struct pieces p = {.store = store};
    const struct marathon_item one = {.key = item->key, .value = item->value, .size = item->size};
    pieces_apply(&p, &one, 1, NULL, NULL);
    pieces_free(&p);
}

// ---- reading ----

// The stored entries. Both maps: key -> struct store_item.
struct found {
    struct arena *arena;
    struct map parts, values;
};

static void note(struct found *found, const struct store_item *item)
{
    struct map *map = strncmp(item->key, "part/", 5) == 0 ? &found->parts : &found->values;
    if (item->value != NULL)
        map_put(map, item->key, arena_dup(found->arena, item, sizeof(*item)));
    else
        map_remove(map, item->key);
}

static int join(struct pieces *p, struct found *found, struct store_item *item, struct error *err)
{
    struct json_tree *json;
    AUTO_BUF struct buf whole = BUF_INIT;
    if (item->size <= strlen(MARK) || memcmp(item->value, MARK, strlen(MARK)) != 0)
        return 0;
    int r = json_tree_read(found->arena, item->value, item->size, &json, err);
    if (r != 0)
        return error_wrap(err, -EBADMSG, "Failed to read '%s'", item->key);
    struct division *d = mem_zalloc(sizeof(*d));
    snprintf(d->id, sizeof(d->id), "%s", json_tree_text(json, "parts"));
    d->count = (size_t)json_tree_integer(json, "count");
    mem_free(map_put(&p->divisions, item->key, d));
    for (size_t at = 0; at < d->count; at++) {
        const struct store_item *part = map_remove(&found->parts, part_key(found->arena, d, at));
        if (part == NULL)
            return error_set(err, -EBADMSG, "Part %zu of '%s' is missing", at, item->key);
        buf_append(&whole, part->value, part->size);
    }
    buf_putc(&whole, '\0'); // read_change needs the NUL
    item->size = whole.size - 1;
    item->value = arena_dup(found->arena, whole.data, whole.size);
    return 0;
}

// Parses the journal that write_down wrote. Returns false if it is damaged.
static bool read_change(const struct store_item *change, struct entries *e)
{
    const char *at = change->value, *end = at + change->size;
    while (at < end) {
        char *key;
        long long size = strtoll(at, &key, 10);
        const char *value = key + strlen(key) + 1; // safe: join has appended a NUL
        if (*key != ' ' || value > end || size > end - value)
            return false;
        add(e, key + 1, size >= 0 ? value : NULL, size >= 0 ? (size_t)size : 0);
        at = size >= 0 ? value + size : value;
    }
    return true;
}

// Replays a change that a crash interrupted.
static int end_change(struct pieces *p, struct found *found, struct store_item *change,
                      struct error *err)
{
    struct entries e = {0};
    int r = join(p, found, change, err);
    if (r == 0 && !read_change(change, &e))
        r = error_set(err, -EBADMSG, "A change that was being written is damaged");
    for (size_t i = 0; r == 0 && i < e.count; i++)
        note(found, &e.items[i]);
    if (r == 0)
        carry_out(p, found->arena, &e, NULL, NULL);
    mem_free(e.items);
    return r;
}

static int compare_keys(const void *a, const void *b)
{
    return strcmp(((const struct store_item *)a)->key, ((const struct store_item *)b)->key);
}

static int read_values(struct pieces *p, struct found *found, struct store_item **ret_items,
                       size_t *ret_count, struct error *err)
{
    struct store_item *change = map_remove(&found->values, CHANGE);
    int r = change != NULL ? end_change(p, found, change, err) : 0;
    struct store_item *items = arena_calloc(found->arena, found->values.count + 1, sizeof(*items));
    size_t count = 0;
    MAP_FOREACH (&found->values, entry) {
        struct store_item *item = entry->value;
        if (r == 0)
            r = join(p, found, item, err);
        items[count++] = *item;
    }
    if (r != 0)
        return r;
    qsort(items, count, sizeof(*items), compare_keys);
    *ret_items = items;
    *ret_count = count;
    return 0;
}

int pieces_read(struct pieces *p, struct arena *arena, const struct store_item *stored,
                size_t count, struct store_item **ret_items, size_t *ret_count, struct error *err)
{
    struct found found = {.arena = arena};
    struct entries rest = {0};
    for (size_t i = 0; i < count; i++)
        note(&found, &stored[i]);
    int r = read_values(p, &found, ret_items, ret_count, err);
    // The remaining parts are orphans from an interrupted write. Delete them.
    MAP_FOREACH (&found.parts, entry)
        add(&rest, entry->key, NULL, 0);
    if (r == 0 && rest.count > 0)
        apply(p, &rest, NULL, NULL);
    mem_free(rest.items);
    map_free(&found.parts);
    map_free(&found.values);
    return r;
}

void pieces_free(struct pieces *p)
{
    MAP_FOREACH (&p->divisions, entry)
        mem_free(entry->value);
    map_free(&p->divisions);
}
