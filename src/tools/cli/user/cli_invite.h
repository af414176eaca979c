// SPDX-License-Identifier: Apache-2.0
//
// `mesos user invite`, and what the other commands of `mesos user` need of browser sessions.

#pragma once

#include "cli/frame/cli_commands.h"
#include "wire/json_tree.h"

int cli_user_invite(struct cli *cli, struct error *err);
int cli_user_remove_browsers(struct cli *cli, struct error *err);
// Sets "browsers" in each person who has a session or an invitation. Returns whether anybody has.
bool cli_user_add_browsers(struct cli *cli, struct json_tree *people);
const char *cli_user_tell_browsers(struct cli *cli, const struct json_tree *person); // for a table
