// SPDX-License-Identifier: Apache-2.0
//
// A local directory that holds variables and logs in one SQLite file (store/store.h). One process
// may use it at a time, and all users in that process share one handle. Calls block on the disk, so
// only Java's threads make them.

#pragma once

#include <pthread.h>
#include <stddef.h>

#include "base/buf.h"
#include "base/error.h"
#include "base/list.h"
#include "store/store.h"

struct local {
    struct list link;
    unsigned holders; // guarded by the list's lock
    char *path;
    pthread_mutex_t lock; // hold it while reading or writing
    struct store *store;  // NULL after a failure; the next call reopens it
};

// Returns -EEXIST if the directory holds a LevelDB database, as Apache Mesos writes it.
int local_check(const char *path, struct error *err);
// Creates the directory if needed. Its parent must exist.
int local_open(const char *path, struct local **ret_local, struct error *err);
void local_close(struct local *local);

// Call these with the lock held. local_read returns STORE_ABSENT for a missing key.
int local_read(struct local *local, const char *key, struct buf *out, struct error *err);
// Writes all items atomically. They are durable when it returns.
int local_write(struct local *local, const struct store_item *items, size_t count,
                struct error *err);
int local_walk(struct local *local, store_loaded_fn *loaded, void *ctx, struct error *err);
