// SPDX-License-Identifier: Apache-2.0
//
// A durable key-value store: load everything, apply a batch of puts and deletes, and get a callback
// when it is durable. Batches are atomic, and become durable in the order in which they were
// applied. Batches applied between two calls of store_flush may share one transaction.
//
// The owner of the loop calls store_flush at the end of a turn. Callbacks never run inside
// store_load or store_apply. They run inside store_flush (memory, SQLite) or later from the loop.
// After a failure, all later batches report the same error, since the state on disk is unknown. The
// store is not thread-safe.

#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/buf.h"
#include "base/error.h"

struct store;

// One key with its value. In a batch, a NULL value deletes the key (one that is absent is fine).
struct store_item {
    const char *key;   // not empty; for instance "agents/S1"
    const void *value; // bytes; NULL deletes
    size_t size;       // of value
};

// The items of a load, ordered by key (strcmp); valid during the call only. `result` is 0 or a
// negative code; then `count` is 0 and `err` says why.
typedef void store_loaded_fn(void *ctx, int result, const struct store_item *items, size_t count,
                             const struct error *err);
// `result` is 0 once the batch is durable, or a negative code with its text in `err`.
typedef void store_durable_fn(void *ctx, int result, const struct error *err);

// Gets the bytes of a file that store_sqlite_open can open, and must mem_free them. If `result` is
// negative, there are no bytes and `err` says why.
typedef void store_copied_fn(void *ctx, int result, void *data, size_t size,
                             const struct error *err);

// Nothing survives the process.
struct store *store_memory_new(void);
// One file (and its -wal beside it), made when absent. Each flush is one transaction, synced.
int store_sqlite_open(const char *path, struct store **ret_store, struct error *err);
// The same, and reserves `room` bytes of the disk for later writes, so that the store keeps working
// when others fill the disk. STORE_NO_ROOM: the store is open, but reserving failed, and `err` says
// why. (Reserving does not help on a copy-on-write file system.)
enum { STORE_NO_ROOM = 1 };
int store_sqlite_open_with_room(const char *path, size_t room, struct store **ret_store,
                                struct error *err);
// A load of an SQLite file fails with -EBADMSG if a record is damaged. After this call it gives
// such a record with a NULL value instead. The store must come from one of the two functions above.
void store_sqlite_bear_damage(struct store *store);
// Batches not yet flushed are dropped and their callbacks never run. NULL is fine; returns NULL.
struct store *store_free(struct store *store);

// For a backend that several processes share: sets the election's znode by which this process
// leads. A load takes the store over only while that znode exists. Other backends ignore this.
void store_set_leader(struct store *store, const char *znode);
// Loads everything, including the batches applied before this call.
void store_load(struct store *store, store_loaded_fn *loaded, void *ctx);
// Appends one value, as last flushed, to `out` at once. STORE_ABSENT: there is none. -ENOTSUP: the
// backend is asynchronous.
enum { STORE_ABSENT = 1 };
int store_read(struct store *store, const char *key, struct buf *out, struct error *err);
// Items are copied. A key may stand in a batch more than once: the last one counts. `durable` may
// be NULL. An empty batch is a barrier: it reports when all before it is durable.
void store_apply(struct store *store, const struct store_item *items, size_t count,
                 store_durable_fn *durable, void *ctx);
// Makes a backup. It contains every batch that is reported durable before this call.
// Batches do not wait for it, and it has no timeout. A failure (-ENOTSUP: the backend cannot copy)
// does not harm the store.
void store_copy(struct store *store, store_copied_fn *copied, void *ctx);
// Commits the applied batches and runs the callbacks that are due, in order. Batches that a
// callback applies are committed by the next flush. An idle flush costs nothing.
void store_flush(struct store *store);
// Sets whether later flushes must survive a power loss (the default), or only the end of the
// process. A power loss may undo unsynced flushes, the latest first. A synced flush also makes all
// earlier ones durable. Only SQLite makes this distinction.
void store_set_synced(struct store *store, bool is_synced);
// True while a flush has work to do.
bool store_is_pending(const struct store *store);
