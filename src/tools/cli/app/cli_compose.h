// SPDX-License-Identifier: Apache-2.0
//
// Compose files on the command line.

#pragma once

#include "cli/frame/cli.h"
#include "compose/compose.h"

// clang-format off
#define CLI_COMPOSE_FLAGS                                                                          \
    {'p', "stack", "NAME", "The stack's name. The default is the Compose file's `name`, or its "   \
                           "directory's.", NULL, CLI_TEXT},                                        \
    {0, "override", "FILE", "Merge this Compose file over the first. May be repeated.", NULL,      \
     CLI_TEXTS},                                                                                   \
    {0, "env-file", "FILE", "Read Compose's variables from this file, in place of .env. May be "   \
                            "repeated.", NULL, CLI_TEXTS},                                         \
    {0, "profile", "NAME", "Include the services of this Compose profile. May be repeated.", NULL, \
     CLI_TEXTS}
// clang-format on

// Makes the first word the file: that of the first -f, or else the current directory if there is no
// word. The other words name services, and a further -f is an --override. Returns whether -f is
// given.
bool cli_compose_find_file(struct cli *cli);
// Reads the Compose file or directory of the command's first word, and prints all findings. `text`
// is the file's, or NULL. Fails with CLI_ERROR_USAGE unless the stack is accepted.
int cli_compose_read(struct cli *cli, const char *text, struct compose_stack **ret_stack,
                     struct error *err);

int cli_compose_run_check(struct cli *cli, struct error *err); // `mesos app check`
