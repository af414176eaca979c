// SPDX-License-Identifier: Apache-2.0
//
// Changes that are more than ZooKeeper takes at a time: whenever a crash comes, all of one is there
// afterwards, or nothing.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

#include "base/mem.h"
#include "marathond/pieces.h"
#include "store/backend.h"

enum {
    KEYS = 1500,
    VALUE_SIZE = 1000,
    LONG_SIZE = 2000 * 1000,
    OPS_MAX = 2000,                // that ZooKeeper takes at a time
    SIZE_MAX_AT_ONCE = 128 * 1024, // bytes of which it can keep 500 in memory
};

// ---- a place that loses what comes behind so many batches ----

struct place {
    struct map entries; // key -> struct buf
    size_t room;
};

static void drop(struct place *place, const char *key)
{
    struct buf *value = map_remove(&place->entries, key);
    if (value != NULL)
        buf_free(value);
    mem_free(value);
}

static void apply_batch(struct place *place, const struct store_batch *batch)
{
    size_t size = 0;
    for (size_t i = 0; i < batch->count; i++) {
        const struct store_item *item = &batch->items[i];
        size += item->size;
        drop(place, item->key);
        if (item->value == NULL)
            continue;
        struct buf *value = mem_zalloc(sizeof(*value));
        buf_append(value, item->value, item->size);
        map_put(&place->entries, item->key, value);
    }
    assert_in_range(batch->count, 0, OPS_MAX);
    assert_in_range(size, 0, SIZE_MAX_AT_ONCE);
}

static int commit(void *ctx, const struct store_batch *batches, size_t count, struct error *err)
{
    (void)err;
    struct place *place = ctx;
    for (size_t i = 0; i < count && place->room > 0; i++, place->room--)
        apply_batch(place, &batches[i]);
    return 0;
}

static int walk(void *ctx, void (*take)(void *ctx, const struct store_item *item), void *to,
                struct error *err)
{
    (void)err;
    const struct place *place = ctx;
    MAP_FOREACH (&place->entries, entry) {
        const struct buf *value = entry->value;
        struct store_item item = {.key = entry->key, .value = value->data, .size = value->size};
        take(to, &item);
    }
    return 0;
}

static void leave(void *ctx)
{
    (void)ctx; // the place outlives who writes there
}

static const struct store_backend backend = {.commit = commit, .walk = walk, .free = leave};

// ---- a service ----

// Everything has a value of that letter; each seventh key is only there with one of them.
static void write_all(struct pieces *p, char letter)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct marathon_item items[KEYS + 1];
    char *text = arena_alloc(arena, LONG_SIZE);
    memset(text, letter, LONG_SIZE);
    for (size_t i = 0; i < KEYS; i++) {
        bool is_there = i % 7 != 0 || (i % 2 == 0) == (letter == 'a');
        items[i] = (struct marathon_item){.key = arena_printf(arena, "instance/%zu", i),
                                          .value = is_there ? text : NULL,
                                          .size = is_there ? VALUE_SIZE : 0};
    }
    items[KEYS] = (struct marathon_item){.key = "app//long", .value = text, .size = LONG_SIZE};
    pieces_apply(p, items, KEYS + 1, NULL, NULL);
    store_flush(p->store);
}

struct look {
    struct pieces *pieces;
    char letter; // that all values have; 0: there is none
    size_t count;
};

static void on_loaded(void *ctx, int result, const struct store_item *stored, size_t count,
                      const struct error *err)
{
    struct look *look = ctx;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct store_item *items;
    struct error own;
    assert_int_equal(result, 0);
    assert_null(err);
    if (pieces_read(look->pieces, arena, stored, count, &items, &look->count, &own) != 0)
        fail_msg("%s", own.text);
    for (size_t i = 0; i < look->count; i++) {
        const char *value = items[i].value;
        if (i == 0)
            look->letter = value[0];
        else
            assert_true(strcmp(items[i - 1].key, items[i].key) < 0);
        assert_int_equal(items[i].size, items[i].key[0] == 'a' ? LONG_SIZE : VALUE_SIZE);
        for (size_t at = 0; at < items[i].size; at++)
            if (value[at] != look->letter)
                fail_msg("%s is of another change", items[i].key);
    }
}

static void begin(struct pieces *p, struct place *place, size_t room)
{
    *p = (struct pieces){.store = store_new(&backend, place)};
    place->room = room;
}

static void end(struct pieces *p)
{
    pieces_free(p);
    store_free(p->store);
}

static struct look load(struct pieces *p)
{
    struct look look = {.pieces = p};
    store_load(p->store, on_loaded, &look);
    store_flush(p->store);
    store_flush(p->store); // what that has written
    return look;
}

// Who comes after the crash finds one of the two, and leaves nothing else behind.
static char find(struct place *place, size_t room)
{
    struct pieces p;
    begin(&p, place, room);
    struct look look = load(&p);
    end(&p);
    begin(&p, place, SIZE_MAX);
    assert_int_equal(load(&p).letter, look.letter);
    assert_int_equal(load(&p).count, look.count);
    size_t parts = look.count > 0 ? (LONG_SIZE + SIZE_MAX_AT_ONCE - 1) / SIZE_MAX_AT_ONCE : 0;
    assert_int_equal(place->entries.count, look.count + parts);
    end(&p);
    return look.letter;
}

static void test_crashes(void **state)
{
    (void)state;
    size_t found[2] = {0};
    for (size_t room = 0, is_over = 0; !is_over; room++) {
        struct place place = {0};
        struct pieces p;
        begin(&p, &place, SIZE_MAX);
        write_all(&p, 'a');
        place.room = room;
        write_all(&p, 'b');
        is_over = place.room > 0;
        end(&p);
        char letter = find(&place, room % 4); // may crash as well
        found[letter == 'b']++;
        assert_true(letter == 'b' || (letter == 'a' && found[1] == 0));
        MAP_FOREACH (&place.entries, entry)
            drop(&place, entry->key);
        map_free(&place.entries);
    }
    assert_true(found[0] > 1 && found[1] > 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_crashes)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
