// SPDX-License-Identifier: Apache-2.0
//
// Moves what is kept into a group and out of it. What a process finds in its work_dir decides:
//
//   it starts      and finds           so it
//   in a group     registry.db         founds the group from that (transfer_files.c)
//   in a group     the group empty     takes what --zk holds, as the leader (transfer.c)
//   alone          group.db            with --leave_group, makes registry.db from that
//   in ZooKeeper   group.db            with --leave_group, writes that there, as the leader
//
// A file that has been moved is renamed to NAME.old, and a store in ZooKeeper gets a mark. So
// nobody serves from a stale copy. A process whose data is elsewhere refuses to begin empty.

#pragma once

#include "base/arena.h"
#include "replica/replica.h"

// Keys and values in an arena of their own. All zeros: none.
struct transfer_items {
    struct arena *arena;
    struct store_item *items;
    size_t count;
};

// ---- files (transfer_files.c). All but transfer_set_aside_later block. ----

// Looks at the work_dir before a place is opened. `ret_items` gets what founds the group, or what
// goes into ZooKeeper. Its arena is NULL if there is no such file.
int transfer_prepare(const struct replica_options *options, struct transfer_items *ret_items,
                     struct error *err);
// The id of the group that --leave_group has last taken the data out of, or 0.
uint64_t transfer_read_left_group(const struct replica_options *options);
// Renames a file of the work_dir to NAME.old, on a thread.
void transfer_set_aside_later(struct env *env, const struct replica_options *options,
                              const char *name);
void transfer_items_copy(const struct store_item *items, size_t count,
                         struct transfer_items *ret_items);
void transfer_items_free(struct transfer_items *items);

// ---- backups (transfer_backup.c) ----

// Checks the file at `path`, which need not exist. If it is a backup, `ret_items` gets the state
// that the daemon begins with. It blocks.
int transfer_read_backup(const struct replica_options *options, const char *path,
                         struct transfer_items *ret_items, struct error *err);
// -EBADMSG: the items are of another kind. transfer_refuse_file completes that error.
int transfer_check_kind(const struct replica_options *options, const struct store_item *items,
                        size_t count, struct error *err);
int transfer_refuse_file(const struct replica_options *options, struct error *err);
void transfer_note_cluster_later(struct env *env, const struct replica_options *options,
                                 const char *claim);

// ---- the leader's part (transfer.c) ----

struct transfer;

// Takes `items` over. The options and the store must outlive the transfer.
struct transfer *transfer_new(struct env *env, const struct replica_options *options,
                              struct store *store, struct transfer_items *items);
// NULL is fine; returns NULL. The store must not be flushed afterwards.
struct transfer *transfer_end(struct transfer *transfer);
// What may found a group. It is valid until a leader is known.
const struct transfer_items *transfer_founding(const struct transfer *transfer);
// Takes each leader that the place reports. `has_founded`: see struct group_status.
void transfer_note_leader(struct transfer *transfer, bool is_self, bool has_founded);
// Takes what an announced_fn gets (announce.h).
void transfer_note_announced(struct transfer *transfer, const char *znode, const struct error *why);
// Like store_load, after any move that is due.
void transfer_load(struct transfer *transfer, store_loaded_fn *loaded, void *ctx);
