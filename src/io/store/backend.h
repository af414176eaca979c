// SPDX-License-Identifier: Apache-2.0
//
// What stands behind a store: a place that keeps keys and values. store.c keeps the order of what
// was asked for and calls these from store_flush only.

#pragma once

#include <stddef.h>

#include "base/error.h"
#include "store/store.h"

struct store_batch {
    struct store_item *items;
    size_t count;
};

enum { STORE_COPY_GOES_ON = 1 };

struct store_backend {
    // A place that answers later has begin_commit and begin_walk in place of commit and walk: they
    // start the work, and store_backend_item and then store_backend_done tell what came of it,
    // from the loop. Nothing else is begun in between. The batches stay where they are until then.
    void (*begin_commit)(void *place, struct store *store, const struct store_batch *batches,
                         size_t count);
    void (*begin_walk)(void *place, struct store *store);
    // Goes on beside commits and walks, and ends with store_backend_copied. One at a time.
    void (*begin_copy)(void *place, struct store *store);
    // Makes the batches durable, all or none, in this order.
    int (*commit)(void *place, const struct store_batch *batches, size_t count, struct error *err);
    // Calls `item` for each key in order (strcmp); its arguments are valid during the call.
    int (*walk)(void *place, void (*item)(void *ctx, const struct store_item *item), void *ctx,
                struct error *err);
    // store_read. NULL: it answers later.
    int (*read)(void *place, const char *key, struct buf *out, struct error *err);
    // store_set_leader. NULL: the place is ours alone.
    void (*set_leader)(void *place, const char *znode);
    // store_set_synced. NULL: all the same.
    void (*set_synced)(void *place, bool is_synced);
    // Moves what was committed to where it stays, so that one file holds all. NULL: it is there.
    int (*fold)(void *place, struct error *err);
    // A copy of all that is committed, as the bytes of a file that can be opened in its place; the
    // caller frees it with mem_free. STORE_COPY_GOES_ON: that was a piece of the work, call it
    // again. What is committed in between is in the copy too.
    int (*copy)(void *place, void **ret_data, size_t *ret_size, struct error *err);
    void (*free)(void *place);
};

// One item of a walk; they need not come in order.
void store_backend_item(struct store *store, const struct store_item *item);
// `result` is 0, or a negative code with its text in `err`. Runs the callbacks that are due, and
// begins what was asked for meanwhile.
void store_backend_done(struct store *store, int result, const struct error *err);

// The end of begin_copy. `data` is taken over, by mem_free.
void store_backend_copied(struct store *store, int result, void *data, size_t size,
                          const struct error *err);

// SQLite's: it answers at once, on the thread that calls. Freed by the backend's `free`.
// `is_synced`: each commit was synced so far, so that a damaged log is one, not what a loss of
// power leaves: then it is refused with -EBADMSG rather than read as far as it goes.
int sqlite_place_open(const char *path, bool is_synced, void **ret_place,
                      const struct store_backend **ret_backend, struct error *err);

struct store *store_new(const struct store_backend *backend, void *place);
// The place behind a store.
void *store_place(const struct store *store, const struct store_backend **ret_backend);
// Puts another one there, while no answer is awaited. The former one is the caller's now.
void store_set_place(struct store *store, const struct store_backend *backend, void *place);
