// SPDX-License-Identifier: Apache-2.0
//
// A snapshot of the master's records, read in pieces (see master_snapshot_begin in
// src/core/master/records.h). The walk can pause after any record and resume although the master
// has changed. A record that is about to change is visited at once, if the walk has not reached it
// yet.

#pragma once

#include "masterd/internal.h"

struct master_walk;

// Called once for each record. A framework comes before its tasks.
typedef void master_visit_fn(void *ctx, enum master_record kind, void *record);

// Starts a snapshot; only one may exist at a time. `kinds` has the bit 1 << enum master_record for
// each kind to visit. `framework_id` limits the walk to that framework's records (NULL: all).
struct master_walk *master_walk_new(struct master *m, unsigned kinds, const char *framework_id,
                                    master_visit_fn *visit, void *ctx);
// Continues until env_piece_is_over(). Returns true when all records were visited.
bool master_walk_step(struct master_walk *w);
// Called from ops->before_change.
void master_walk_before_change(struct master_walk *w, enum master_record kind, void *record);
// Ends the snapshot. NULL is fine; returns NULL.
struct master_walk *master_walk_free(struct master_walk *w);
