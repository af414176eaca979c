// SPDX-License-Identifier: Apache-2.0
//
// `mesos config`. Its row is in cli_groups.c.

#pragma once

#include "cli/frame/cli.h"

int cli_config_run(struct cli *cli, struct error *err);
