// SPDX-License-Identifier: Apache-2.0
//
// What the core writes, in a store that takes about a megabyte at a time.

#pragma once

#include "base/arena.h"
#include "base/map.h"
#include "marathon/marathon.h"
#include "store/store.h"

struct pieces {
    struct store *store;
    struct map divisions; // key -> struct division, of values that lie in several entries
};

// As store_apply: after a crash all of it is there, or nothing, however much it is.
void pieces_apply(struct pieces *p, const struct marathon_item *items, size_t count,
                  store_durable_fn *durable, void *ctx);
// What pieces_apply wrote, by all that is stored; in the arena, ordered by key. It also ends what a
// crash left half done. -EBADMSG: a part is lost.
int pieces_read(struct pieces *p, struct arena *arena, const struct store_item *stored,
                size_t count, struct marathon_item **ret_items, size_t *ret_count,
                struct error *err);
void pieces_free(struct pieces *p);
