// SPDX-License-Identifier: Apache-2.0
//
// `mesos group backup` and `mesos group restore`. Their rows are in cli_group.c.

#pragma once

#include "cli/cli.h"

bool cli_group_is_service(const struct cli *cli);
// Whether the group that `mesos group status` would show has a leader.
bool cli_group_serves(struct cli *cli);
// Downloads a backup from the leader. The caller frees the bytes.
int cli_group_fetch_backup(struct cli *cli, struct buf *ret_bytes, struct error *err);

struct backup;
size_t cli_backup_count_parts(const struct backup *backup); // its agents, apps, jobs and the like
// When its service noticed a loss that was still open at the backup, in ms; 0: there was none.
int64_t cli_backup_find_loss(const struct backup *backup);

int cli_group_backup(struct cli *cli, struct error *err);
int cli_group_restore(struct cli *cli, struct error *err);
int cli_group_reset(struct cli *cli, struct error *err);
