// SPDX-License-Identifier: Apache-2.0
//
// Keeps the rows of ended tasks in plain files while they wait for the database, so that a master
// that is killed loses none. The row of a task that has run for a second is synced, so it outlasts
// a power cut too. Shorter tasks would lose much time, since launches wait for the sync.

#pragma once

#include "env/env.h"
#include "store/ended.h"

struct journal;

// The files are beside `path`, the database. `on_kept` is called when journal_kept has grown.
struct journal *journal_new(struct env *env, const char *path, void (*on_kept)(void *ctx),
                            void *ctx);
// Call it after the loop has stopped. With `is_settled`, the database has all rows.
void journal_free(struct journal *j, bool is_settled);

void journal_add(struct journal *j, const struct ended_task *task);
uint64_t journal_added(const struct journal *j); // counts the rows
// How many of the first rows nobody needs to wait for: they are written, or the disk has failed
// them, or is slow.
uint64_t journal_kept(const struct journal *j);
// The database has the first `count` rows, and all that were added before the previous call.
void journal_settle(struct journal *j, uint64_t count);

// ---- these block ----
// -ENOSPC: the disk of that file has no room to spare for rows.
int journal_check_room(const char *path, struct error *err);
// Adds the rows that earlier processes have left to the database, and removes their files. `own` is
// this process's journal_name. The errors are those of ended_add.
int journal_recover(const char *path, const char *own, const struct ended_limits *limits,
                    int64_t now_ms, struct error *err);
const char *journal_name(const struct journal *j); // how the paths of its files begin
