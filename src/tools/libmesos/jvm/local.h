// SPDX-License-Identifier: Apache-2.0
//
// A directory of this machine in which variables and logs are kept, in one file of src/io/store.
// One process has it at a time; within that, all who open it share it. Who asks waits for the disk:
// these are Java's threads.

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
    pthread_mutex_t lock; // guards the store: for who reads and writes
    struct store *store;  // NULL: it failed, and is opened anew
};

// -EEXIST: the directory has a database of LevelDB, in which Apache Mesos keeps the same.
int local_check(const char *path, struct error *err);
// Makes the directory, whose parent is there.
int local_open(const char *path, struct local **ret_local, struct error *err);
void local_close(struct local *local);

// With the lock held. STORE_ABSENT: there is no such key.
int local_read(struct local *local, const char *key, struct buf *out, struct error *err);
// All or none of it, durable when this returns.
int local_write(struct local *local, const struct store_item *items, size_t count,
                struct error *err);
int local_walk(struct local *local, store_loaded_fn *loaded, void *ctx, struct error *err);
