// SPDX-License-Identifier: Apache-2.0
//
// The commands of `mesos task` whose function is not in the same file as their row.

#pragma once

#include "cli/frame/shared/cli_parts.h"

int cli_task_files(struct cli *cli, struct error *err);
int cli_task_exec(struct cli *cli, struct error *err);
int cli_task_attach(struct cli *cli, struct error *err);
