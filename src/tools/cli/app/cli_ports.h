// SPDX-License-Identifier: Apache-2.0
//
// Tells where an app's mapped ports are reached.

#pragma once

#include "cli/frame/cli.h"
#include "wire/json_tree.h"

// In both, `app` is as the API shows it, with its tasks.
void cli_put_port_fields(struct cli *cli, const struct json_tree *app); // for `mesos app info`
void cli_put_ports(struct cli *cli, const struct json_tree *app);       // after a deploy
