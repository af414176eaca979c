// SPDX-License-Identifier: Apache-2.0
//
// Brings a loaded state to its newest format (model/migration.h), in three steps:
//
//   1. It saves the records as a backup, NAME.before-upgrade-to-FORMAT-SUM.db. SUM is their
//      checksum, so a repeated attempt leaves no second copy, and replaces none of another state.
//   2. It runs the migrations that the state lacks, in memory.
//   3. The daemon writes their changes with the new number, as one batch before all others.
//
// So after a kill at any point, the store has either the former state or the whole new one. The
// previous release refuses the new one. No code deletes a copy.

#pragma once

#include "base/arena.h"
#include "model/migration.h"
#include "store/store.h"

// The items point into the arena, or into the loaded ones.
struct migrated {
    struct store_item *items; // the state for the core, ordered by key and without its number
    size_t count;
    struct store_item *changes; // none if the state had the newest format
    size_t change_count;
    const char *copy; // its path; NULL: none was made
};

enum { STORE_NEEDS_MIGRATION = 1 }; // an empty state does too, since it lacks its number

// Returns 0 or STORE_NEEDS_MIGRATION. -ENOTSUP: a newer release has written the state.
// -EBADMSG: its number is damaged.
int store_check_format(const struct format *format, const struct store_item *items, size_t count,
                       struct error *err);
// Takes steps 1 and 2. `path` is the state's file, such as "/var/lib/mesos/registry.db"; with NULL
// no copy is made. It blocks only if the state needs a migration.
int store_migrate(const struct format *format, const char *path, const struct store_item *items,
                  size_t count, struct arena *arena, struct migrated *ret_migrated,
                  struct error *err);
// The record that gives a state the newest format.
struct store_item store_make_format_item(const struct format *format, struct arena *arena);

// Lets migrating_put change the items. store_end_changes frees the maps, and leaves room for one
// more change.
struct migrating store_begin_changes(struct arena *arena, const struct store_item *items,
                                     size_t count);
struct migrated store_end_changes(struct migrating *state);
