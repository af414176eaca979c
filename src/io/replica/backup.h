// SPDX-License-Identifier: Apache-2.0
//
// What a backup holds, and whose it is. The daemons and `mesos group` share these rules. Nothing
// here needs libraft.

#pragma once

#include "model/cluster_id.h"
#include "store/seal.h"

// The time in the seal of a backup that had none. Copies of it get the same.
enum { BACKUP_TIME_UNKNOWN = 1 };

enum backup_kind {
    BACKUP_OF_REGISTRY,
    BACKUP_OF_SERVICE,
    BACKUP_OF_MEMBER, // group.db: a member's log, which is no backup
    BACKUP_OF_NOTHING_KNOWN,
};

struct backup {
    enum backup_kind kind;
    struct cluster_claim cluster; // empty if it names none
    struct sealed content;
};

enum backup_kind backup_kind_of_items(const struct store_item *items, size_t count);
enum backup_kind backup_kind_of_name(const char *file_name); // "registry.db" or "marathon.db"
const char *backup_kind_text(enum backup_kind kind);         // "the masters' registry"

// These return -EBADMSG with a text that begins with "it". The records are in the arena.
int backup_read(const void *data, size_t size, struct arena *arena, struct backup *ret_backup,
                struct error *err);
int backup_read_file(const char *path, struct arena *arena, struct backup *ret_backup,
                     struct error *err);
int backup_check_kind(enum backup_kind found, enum backup_kind wanted, struct error *err);
int backup_check_format(const struct backup *backup, struct error *err); // see store_check_format
const struct store_item *backup_find(const struct backup *backup, const char *key); // or NULL
// The key of the record that names the cluster, and what a value of it claims.
const char *backup_cluster_key(enum backup_kind kind);
struct cluster_claim backup_read_cluster(enum backup_kind kind, const void *value, size_t size);
// False if either has no id.
bool backup_is_foreign(const struct backup *backup, const struct cluster_claim *own);

// ---- the note of the cluster in a work_dir: "registry.cluster" beside "registry.db" ----

char *backup_note_path(const char *work_dir, const char *file_name); // the caller frees it
struct cluster_claim backup_read_note(const char *work_dir, const char *file_name); // it blocks
