// SPDX-License-Identifier: Apache-2.0
//
// Checks on a store's files (the database and its -wal) before SQLite opens them: only their owner
// may read them, and damage that SQLite would silently skip is found.

#pragma once

#include <stddef.h>

#include "base/error.h"

// Makes an absent database in one step. So neither a kill nor a full disk leaves an empty file.
int sqlite_file_make(const char *path, struct error *err);

// -EBADMSG, with a text that begins with "it": the file is empty or cut within its header. SQLite
// would take an empty one for a new database, and delete its log.
int sqlite_file_check_size(const char *path, struct error *err);

// Creates the database as an empty file if it is absent. Removes other users' access to all its
// files.
int sqlite_file_keep_private(const char *path, struct error *err);

// Gives the files beside the database its mode and group, as far as this process may.
void sqlite_file_spread_rights(const char *path);

// The part of a damaged -wal that SQLite would skip.
struct sqlite_loss {
    // A power loss during a write explains one. If every commit was synced, more than one means
    // that durable data is lost. 0: none, or there is no log.
    size_t transactions;
    size_t sound_size; // of the log, up to the damage
};

int sqlite_file_find_loss(const char *path, struct sqlite_loss *ret_loss, struct error *err);
// The room that a daemon's store should reserve on the disk of that path, in bytes.
size_t sqlite_file_choose_room(const char *path);
