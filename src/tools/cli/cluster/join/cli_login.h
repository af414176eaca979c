// SPDX-License-Identifier: Apache-2.0

#pragma once

#include "cli/frame/cli_commands.h"

int cli_login(struct cli *cli, struct error *err);
int cli_logout(struct cli *cli, struct error *err);

// clang-format off
#define CLI_LOGIN \
    {.name = "login", \
     .summary = "Log in to a secure cluster from a laptop.", \
     .help = "An admin makes the TOKEN with `mesos user token`. It works once, and '-' reads it " \
             "from standard input. The command keeps a key in ~/.mesos/membership, or in " \
             "$MESOS_MEMBERSHIP. All later commands use that key. A refusal changes nothing.", \
     .words = {OPTIONAL("TOKEN", CLI_TEXT)}, \
     .flags = {{0, "token-file", "FILE", "Read the token from this file.", NULL, CLI_FILE}, \
               {0, "name", "NAME", "This laptop's name in `mesos user list`. Default: its host name.", \
                NULL, 0}}, \
     .examples = {{"login", "paste the token, where other users cannot see it"}}, \
     .needs_no_master = true, \
     .has_output = true, \
     .done = "logged in", \
     .run = cli_login}

#define CLI_LOGOUT \
    {.name = "logout", \
     .summary = "End this laptop's login.", \
     .help = "The cluster revokes the laptop's key, and the command deletes it. If no master " \
             "answers, it deletes the key anyway, and warns. Your work keeps running, except " \
             "for frameworks on this laptop.", \
     .examples = {{"logout", "a new login needs a new token"}}, \
     .needs_no_master = true, \
     .has_output = true, \
     .done = "logged out", \
     .run = cli_logout}
// clang-format on
