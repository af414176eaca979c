// SPDX-License-Identifier: Apache-2.0
//
// The interface of a store's backend. `place` is the backend's own state. store.c queues the
// requests, and calls these functions in order.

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
    // An asynchronous backend has begin_commit and begin_walk instead of commit and walk. They
    // start the work. The backend then calls store_backend_item and store_backend_done from the
    // loop. Until then nothing else is started, and the batches stay valid.
    void (*begin_commit)(void *place, struct store *store, const struct store_batch *batches,
                         size_t count);
    void (*begin_walk)(void *place, struct store *store);
    // Starts a copy, which runs beside commits and walks and ends with store_backend_copied. Only
    // one runs at a time.
    void (*begin_copy)(void *place, struct store *store);
    // Makes the batches durable, all or none, in this order.
    int (*commit)(void *place, const struct store_batch *batches, size_t count, struct error *err);
    // Calls `item` for each key, in any order. Its arguments are valid during the call.
    int (*walk)(void *place, void (*item)(void *ctx, const struct store_item *item), void *ctx,
                struct error *err);
    // For store_read. NULL if the backend is asynchronous.
    int (*read)(void *place, const char *key, struct buf *out, struct error *err);
    // For store_set_leader. NULL if no other process shares the backend.
    void (*set_leader)(void *place, const char *znode);
    // For store_set_synced. NULL if it makes no difference.
    void (*set_synced)(void *place, bool is_synced);
    // Moves the write-ahead log into the database, so that one file holds everything. May be NULL.
    int (*fold)(void *place, struct error *err);
    // Copies everything committed into the bytes of a database file, which the caller frees with
    // mem_free. STORE_COPY_GOES_ON: one piece is done; call it again. Commits in between are in the
    // copy too.
    int (*copy)(void *place, void **ret_data, size_t *ret_size, struct error *err);
    void (*free)(void *place);
};

// One item of a walk; they need not come in order.
void store_backend_item(struct store *store, const struct store_item *item);
// Ends begin_commit or begin_walk. `result` is 0, or a negative code with its text in `err`. Runs
// the callbacks that are due, and starts the requests that were flushed meanwhile.
void store_backend_done(struct store *store, int result, const struct error *err);

// Ends begin_copy. Takes ownership of `data`.
void store_backend_copied(struct store *store, int result, void *data, size_t size,
                          const struct error *err);

// Opens the SQLite backend, which works synchronously on the calling thread. `is_synced` says that
// every commit so far was synced. A power loss then cannot explain a damaged log, so it is refused
// with -EBADMSG instead of being read up to the damage.
int sqlite_place_open(const char *path, bool is_synced, void **ret_place,
                      const struct store_backend **ret_backend, struct error *err);
// Converts the table to one with rowids, which keeps the keys in an index of their own. Without
// that, each search reads the large values that it passes. A failure is only logged.
void sqlite_place_use_rowids(void *place);
// Reserves room as store_sqlite_open_with_room does. Each fold renews it, unless the disk is full.
void sqlite_place_keep_room(void *place, size_t room);

// Makes the bytes of a database file with the batch's items, which the caller frees with mem_free.
int sqlite_pack(const struct store_batch *batch, void **ret_data, size_t *ret_size,
                struct error *err);

struct store *store_new(const struct store_backend *backend, void *place);
// The place behind a store.
void *store_place(const struct store *store, const struct store_backend **ret_backend);
// Replaces the backend of an idle store. The caller then owns the former one.
void store_set_place(struct store *store, const struct store_backend *backend, void *place);
enum { SQLITE_STORE_FORMAT = 1 };
int64_t sqlite_sum_of(const struct store_item *item); // a record's checksum
