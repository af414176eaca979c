// SPDX-License-Identifier: Apache-2.0
//
// A store in an SQLite file whose reads and writes run on their own thread, so that a slow disk
// does not block the daemon. It is not in store.h because it needs the loop.

#pragma once

#include <stdint.h>

#include "env/env.h"
#include "store/store.h"

struct store_threaded_options {
    const char *path;
    int64_t fetch_timeout_ns; // for a load; 0: as long as it takes
    // For the writes of one flush, which are retried this long while the disk is full. 0: no limit.
    int64_t store_timeout_ns;
    bool has_large_values; // see sqlite_place_use_rowids
    bool keeps_room;       // see sqlite_place_keep_room
};

// Opens the file on the calling thread, as store_sqlite_open does. Later loads and writes fail with
// -ETIMEDOUT if the disk takes too long.
int store_threaded_open(struct env *env, const struct store_threaded_options *options,
                        struct store **ret_store, struct error *err);
// Makes an idle store from store_sqlite_open or store_sqlite_open_with_room asynchronous. Its
// write-ahead log is never truncated, so the reserved room stays. `name` says in log messages what
// the store holds ("checkpoints").
int store_give_thread(struct env *env, struct store *store, const char *name, const char *path,
                      struct error *err);
// Whether the open file is no longer at its path, so that a restart would not find it. The answer
// is some seconds old at most. It is false for a store without a thread.
bool store_is_misplaced(struct store *store);
