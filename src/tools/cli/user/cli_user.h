// SPDX-License-Identifier: Apache-2.0
//
// What the files of `mesos user` and `mesos project` share.

#pragma once

#include "cli/frame/cli_commands.h"
#include "wire/json_tree.h"

int cli_whoami(struct cli *cli, struct error *err);
int cli_user_token(struct cli *cli, struct error *err);
// For an account that has just left the project. Names the work that goes on (cli_projects.c).
void cli_project_warn_of_removal(struct cli *cli, const char *project, const char *account);

// ---- browser sessions (cli_invite.c) ----

int cli_user_invite(struct cli *cli, struct error *err);
int cli_user_remove_browsers(struct cli *cli, struct error *err);
// Sets "browsers" in each person who has a session or an invitation. Returns whether anybody has.
bool cli_user_add_browsers(struct cli *cli, struct json_tree *people);
const char *cli_user_tell_browsers(struct cli *cli, const struct json_tree *person); // for a table
