// SPDX-License-Identifier: Apache-2.0
//
// A batch job's directory, which travels between this program and the agents.

#pragma once

#include "cli/frame/cli.h"
#include "wire/json_tree.h"

// ---- cli_run_upload.c ----
const char *cli_run_find_helper(struct cli *cli); // the path of mesos-job-files
// Sends the directory to a node, and sets `upload` in the submission.
int cli_run_upload(struct cli *cli, const char *directory, struct json_tree *submission,
                   struct error *err);
// Call after a submission has failed. Removes its upload if the service has refused it.
void cli_run_withdraw_upload(struct cli *cli, const struct json_tree *submission);
// Returns the program's path in a copy of the directory, or NULL if it is not in there.
const char *cli_run_locate_program(struct cli *cli, const char *directory, const char *program);

// ---- cli_run_fetch.c ----
int cli_run_fetch(struct cli *cli, struct error *err);
