// SPDX-License-Identifier: Apache-2.0
//
// All commands of `mesos`, for cli_main.

#pragma once

#include "cli/frame/cli.h"

extern const struct cli_group cli_all_groups[];
