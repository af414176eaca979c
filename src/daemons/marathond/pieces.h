// SPDX-License-Identifier: Apache-2.0
//
// Fits the core's writes into a store that accepts about a megabyte at a time.

#pragma once

#include "base/arena.h"
#include "base/map.h"
#include "marathon/marathon.h"
#include "store/store.h"

struct pieces {
    struct store *store;
    struct map divisions; // key -> struct division, for values that are stored in parts
};

// Like store_apply, and just as atomic, for a change of any size.
void pieces_apply(struct pieces *p, const struct marathon_item *items, size_t count,
                  store_durable_fn *durable, void *ctx);
// Reassembles the items from all stored entries, in the arena and sorted by key. Also finishes a
// change that a crash interrupted. Returns -EBADMSG if a part is missing.
int pieces_read(struct pieces *p, struct arena *arena, const struct store_item *stored,
                size_t count, struct store_item **ret_items, size_t *ret_count, struct error *err);
// Writes one value under a key that has none, outside any change. Nothing reports when it is
// durable.
void pieces_apply_one(struct store *store, const struct store_item *item);
void pieces_free(struct pieces *p);
