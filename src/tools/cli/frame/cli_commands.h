// SPDX-License-Identifier: Apache-2.0
//
// Macros for the rows of commands. Each table is at the end of its group's file, and ends with an
// empty row.

#pragma once

#include "cli/frame/cli.h"

// Words and flags that several tables use.
#define ONE(word, what) {.name = (word), .kind = (what)}
#define OPTIONAL(word, what) {.name = (word), .kind = (what), .is_optional = true}
#define MANY(word, what, optional)                                                                 \
    {.name = (word), .kind = (what), .is_optional = (optional), .is_many = true}
#define YES {'y', "yes", NULL, "Do not ask for confirmation.", NULL, 0}
#define IN_CLUSTER                                                                                 \
    {0,                                                                                            \
     "cluster-id",                                                                                 \
     "ID",                                                                                         \
     "Refuse unless the master leads this cluster. An agent or service that was moved has the "    \
     "same id in both.",                                                                           \
     NULL,                                                                                         \
     0}
#define OF_FRAMEWORK                                                                               \
    {0,    "framework",  "ID", "Select the framework, if several have a task with this id.",       \
     NULL, CLI_FRAMEWORK}
#define AT_SERVICE                                                                                 \
    {'s',                                                                                          \
     "service",                                                                                    \
     "HOST[:PORT]",                                                                                \
     "The address of mesos-marathon. Default: the address that its framework registered.",         \
     NULL,                                                                                         \
     CLI_TEXT}
#define FORCE {'f', "force", NULL, "Proceed even if another deployment is in progress.", NULL, 0}

// Their rows are in cli_groups.c.
int cli_completion(struct cli *cli, struct error *err);
int cli_help(struct cli *cli, struct error *err);
