// SPDX-License-Identifier: Apache-2.0
//
// The files of a store in SQLite (the database and its -wal), looked at before SQLite opens them:
// they are their owner's alone, and what SQLite would pass over in silence is found.

#pragma once

#include <stddef.h>

#include "base/error.h"

// Makes an absent database as an empty file. Takes from others what an earlier version let them
// read.
int sqlite_file_keep_private(const char *path, struct error *err);

// What SQLite would leave out of the -wal because that is damaged.
struct sqlite_loss {
    // A power loss during a write explains one. If every commit was synced, more than one means
    // that durable data is lost. 0: none, or there is no log.
    size_t transactions;
    size_t sound_size; // of the log, up to the damage
};

int sqlite_file_find_loss(const char *path, struct sqlite_loss *ret_loss, struct error *err);
