// SPDX-License-Identifier: Apache-2.0
//
// `mesos group backup` and `mesos group restore`, whose rows are in cli_group.c, and what `mesos
// cluster backup` and `restore` share with them.

#pragma once

#include <glob.h>

#include "cli/frame/cli.h"
#include "wire/json_tree.h"

bool cli_group_is_service(const struct cli *cli);
// Whether the group that `mesos group status` would show has a leader.
// `ret_cluster` gets the id of that group's cluster, or "" if it tells none.
bool cli_group_serves(struct cli *cli, const char **ret_cluster);
// Downloads a backup from the leader. The caller frees the bytes.
int cli_group_fetch_backup(struct cli *cli, bool of_service, struct buf *ret_bytes,
                           struct error *err);
// Sends a GET, or with `form` a POST, to a route below /members.
int cli_group_ask_view(struct cli *cli, bool of_service, const struct address *member,
                       const char *target, const char *form, struct json_tree **ret_view,
                       struct error *err);

struct backup;
size_t cli_backup_count_parts(const struct backup *backup); // its agents, apps, jobs and the like
// When its service noticed a loss that was still open at the backup, in ms; 0: there was none.
int64_t cli_backup_find_loss(const struct backup *backup);
const char *cli_backup_tell_parts(struct cli *cli, const struct backup *backup); // "apps: 2, ..."
// Returns why `former` must outlast `next`, as said of `next`, or NULL.
const char *cli_backup_tell_loss(const struct backup *former, const struct backup *next);
// Writes a file from which a daemon restores, and gives it to the owner of `work_dir`.
int cli_restore_write(const struct backup *backup, const char *work_dir, const char *path,
                      struct error *err);

// ---- schedules ----

const char *cli_backup_name_now(struct cli *cli); // the time, for a file's name
// Lists the files with such a time between `prefix` and `suffix`, the oldest first. Call globfree.
void cli_backup_list(const char *folder, const char *prefix, const char *suffix, glob_t *ret_found);
// Removes all but the newest `keep`. A file stays if `tell_loss` of it and the next has a reason.
int cli_backup_remove_old(struct cli *cli, const glob_t *found, uint64_t keep, const char *saved,
                          const char *(*tell_loss)(const char *path, const char *next_path),
                          struct error *err);

// How a round went. See /troubles/backup.
struct cli_backup_report {
    const char *kind;          // "registry", "service" or "cluster"
    const char *host, *folder; // NULL: it was saved by hand
    int64_t every_ns, age_s;   // 0: not told
    uint64_t keep;             // likewise
    const char *failure;       // NULL: it was saved
};
int cli_backup_report(struct cli *cli, const struct cli_backup_report *report);

int cli_group_backup(struct cli *cli, struct error *err);
int cli_group_restore(struct cli *cli, struct error *err);
int cli_group_reset(struct cli *cli, struct error *err);
int cli_group_accept_loss(struct cli *cli, struct error *err);
