// SPDX-License-Identifier: Apache-2.0
//
// The `mesos job` commands for submitted runs (/v1/runs). Their rows are in cli_jobs.c.

#pragma once

#include "cli/cli.h"

// ---- cli_run_submit.c ----
int cli_run_submit(struct cli *cli, struct error *err);
int cli_run_update(struct cli *cli, struct error *err);

// ---- cli_runs.c ----
bool cli_is_run_id(const char *word);                                          // "17" or "17_3"
int cli_run_check_ids(const struct cli *cli, size_t first, struct error *err); // from that word on
int cli_run_wait_for(struct cli *cli, const char *id, struct error *err);
int cli_run_wait(struct cli *cli, struct error *err);
int cli_run_act(struct cli *cli, struct error *err); // the command's name is the action
int cli_run_list(struct cli *cli, struct error *err);
// Prints a table of the runs that have not ended, if there are any. Returns whether it did.
bool cli_run_put_active(struct cli *cli, bool is_below);
// These take the run that the first word names.
int cli_run_info(struct cli *cli, struct error *err);
int cli_run_elements(struct cli *cli, struct error *err);
int cli_run_logs(struct cli *cli, struct error *err);
// Returns enough of a task to open its sandbox. The master keeps only the newest ended tasks, and a
// new master keeps none.
Mesos__V1__Task *cli_run_make_task(struct cli *cli, const char *framework, const char *id,
                                   const char *agent);
