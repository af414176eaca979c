// SPDX-License-Identifier: Apache-2.0
//
// Takes a cluster over from masters of Apache Mesos. A standby keeps a copy of their registry
// (standby.c), or an operator has saved one. A new leader imports it, once (move.c).

#pragma once

#include "masterd/internal.h"
#include "masterd/move/import.h"

struct master_standby;

struct master_move {
    struct master_standby *standby; // NULL without --join_mesos
    struct master_import *copy;     // NULL: none
    int64_t copy_term;              // see election_leader_term(); 0 if it is from a file
    int64_t copy_ns;                // when it was read; wall clock
    int64_t mesos_ran_ns;           // when Mesos last changed its log in --work_dir; or 0
    bool guards_mesos_log;          // there is such a log, and nobody has said what becomes of it
    char *imported_id;              // of the master whose registry ours began as; NULL: none
    int64_t imported_ns;            // wall clock
    bool is_importing;              // the import is not durable yet
};

// move.c
int master_move_open(struct master_server *server, const struct master_move_options *options,
                     struct error *err);
void master_move_free(struct master_server *server);
// Gives a new leader's registry to the core. A newer copy of Mesos' registry replaces it first.
int master_move_recover(struct master_server *server, const struct master_item *items, size_t count,
                        struct error *err);

// standby.c
int master_standby_open(struct master_server *server, const struct master_move_options *options,
                        struct error *err);
void master_standby_free(struct master_standby *s); // NULL is fine
// Call it when the election has begun, and when its leader has changed. NULL is fine.
void master_standby_update(struct master_standby *s);
// Our registry is durable and up to date, so the copy is of no more use.
void master_standby_trust_registry(struct master_standby *s);
// Whether this master could lead: it has a copy, or needs none.
bool master_standby_is_ready(const struct master_standby *s);
// Why it is not ready, or why the latest reading or saving has failed. NULL: all is well.
const char *master_standby_obstacle(const struct master_standby *s);
