// SPDX-License-Identifier: Apache-2.0
//
// A group as the backend of a store. A request that fails because the reign is over is never
// reported: the daemon hears of that through the election, and ends.

#include <errno.h>
#include <string.h>

#include "base/arena.h"
#include "base/mem.h"
#include "replica/member/member_internal.h"
#include "store/backend.h"
#include "store/seal.h"

struct place {
    struct env *env;
    struct group *const *group;
    struct env_hook *turn;
    struct store *store;
    struct packing *packing; // NULL: none is under way
};

// A thread makes the file of a backup.
struct packing {
    struct env_work work;
    struct place *place;
    struct arena *arena;
    struct store_batch batch;
    int result;
    void *data;
    size_t size;
    struct error err;
};

struct group_item *member_items_for_group(const struct store_item *items, size_t count)
{
    struct group_item *copy = mem_calloc(count + 1, sizeof(*copy));
    for (size_t i = 0; i < count; i++)
        copy[i] = (struct group_item){items[i].key, items[i].value, items[i].size};
    return copy;
}

struct store_item *member_items_for_store(const struct group_item *items, size_t count)
{
    struct store_item *copy = mem_calloc(count + 1, sizeof(*copy));
    for (size_t i = 0; i < count; i++)
        copy[i] = (struct store_item){items[i].key, items[i].value, items[i].size};
    return copy;
}

// ---- commits and walks ----

static void on_done(void *ctx, int result, const struct error *err)
{
    struct place *p = ctx;
    if (result != -ESTALE)
        store_backend_done(p->store, result, err);
}

// All batches become one, since they must be durable all or none.
static void begin_commit(void *place, struct store *store, const struct store_batch *batches,
                         size_t count)
{
    (void)store;
    struct place *p = place;
    size_t total = 0, at = 0;
    for (size_t i = 0; i < count; i++)
        total += batches[i].count;
    AUTO_FREE struct group_item *all = mem_calloc(total + 1, sizeof(*all));
    for (size_t i = 0; i < count; i++)
        for (const struct store_item *item = batches[i].items;
             item < batches[i].items + batches[i].count; item++)
            all[at++] = (struct group_item){item->key, item->value, item->size};
    group_apply(*p->group, all, total, on_done, p);
    env_at_turn_end(p->env, p->turn);
}

static void on_walked(void *ctx, int result, const struct group_item *items, size_t count,
                      const struct error *err)
{
    struct place *p = ctx;
    for (size_t i = 0; i < count; i++)
        store_backend_item(p->store,
                           &(struct store_item){items[i].key, items[i].value, items[i].size});
    on_done(p, result, err);
}

static void begin_walk(void *place, struct store *store)
{
    (void)store;
    struct place *p = place;
    group_load(*p->group, on_walked, p);
    env_at_turn_end(p->env, p->turn);
}

// ---- backups ----

static void pack(struct env_work *work)
{
    struct packing *k = CONTAINER_OF(work, struct packing, work);
    k->result = sqlite_pack(&k->batch, &k->data, &k->size, &k->err);
    k->arena = arena_free(k->arena);
    if (k->result == 0 && (k->result = seal_add_now(&k->data, &k->size, &k->err)) < 0)
        mem_free(TAKE_PTR(k->data));
}

static void drop_packing(struct env_work *work)
{
    struct packing *k = CONTAINER_OF(work, struct packing, work);
    arena_free(k->arena);
    mem_free(k->data);
    mem_free(k);
}

static void on_packed(struct env_work *work)
{
    struct packing *k = CONTAINER_OF(work, struct packing, work);
    k->place->packing = NULL;
    store_backend_copied(k->place->store, k->result, TAKE_PTR(k->data), k->size, &k->err);
    drop_packing(work);
}

static void on_loaded_for_copy(void *ctx, int result, const struct group_item *items, size_t count,
                               const struct error *err)
{
    struct place *p = ctx;
    if (result < 0) {
        store_backend_copied(p->store, result, NULL, 0, err);
        return;
    }
    struct packing *k = p->packing = mem_zalloc(sizeof(*k));
    k->work = (struct env_work){.run = pack, .done = on_packed, .drop = drop_packing};
    k->place = p;
    k->arena = arena_new(0, 0);
    k->batch.items = arena_calloc(k->arena, count + 1, sizeof(struct store_item));
    k->batch.count = count;
    for (size_t i = 0; i < count; i++) {
        void *value = arena_alloc(k->arena, items[i].size + 1);
        memcpy(value, items[i].value, items[i].size);
        k->batch.items[i] =
            (struct store_item){arena_strdup(k->arena, items[i].key), value, items[i].size};
    }
    env_work_start(p->env, ENV_POOL_PACKING, &k->work);
}

static void begin_copy(void *place, struct store *store)
{
    (void)store;
    struct place *p = place;
    group_load(*p->group, on_loaded_for_copy, p);
    env_at_turn_end(p->env, p->turn);
}

// ---- life ----

static void free_place(void *place)
{
    struct place *p = place;
    if (p->packing != NULL)
        env_work_forget(&p->packing->work);
    mem_free(p);
}

struct store *member_store_new(struct env *env, struct group *const *group, struct env_hook *turn)
{
    static const struct store_backend backend = {.begin_commit = begin_commit,
                                                 .begin_walk = begin_walk,
                                                 .begin_copy = begin_copy,
                                                 .free = free_place};
    struct place *p = mem_alloc(sizeof(*p));
    *p = (struct place){.env = env, .group = group, .turn = turn};
    p->store = store_new(&backend, p);
    return p->store;
}
