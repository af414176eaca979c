// SPDX-License-Identifier: Apache-2.0
//
// The owner (model/project.h) for which a command acts.

#pragma once

#include "cli/frame/cli.h"
#include "wire/json_tree.h"

#define CLI_PROJECT_FLAG                                                                           \
    {0, "project", "NAME", "Act for this project. Default: $MESOS_PROJECT, then yourself.", NULL, 0}
#define CLI_OWNER_FILTERS                                                                          \
    {0, "me", NULL, "Show only your own work.", NULL, 0},                                          \
        {0, "user", "USER", "Show only this user's work.", NULL, 0},                               \
        {0, "project", "NAME", "Show only this project's work.", NULL, 0}

// Removes the apps, pods or jobs from the list that CLI_OWNER_FILTERS do not select.
int cli_filter_by_owner(struct cli *cli, struct json_tree *list, struct error *err);
// Finds the owner string for --project or $MESOS_PROJECT, or NULL. It sends no request.
int cli_project_owner(struct cli *cli, const char **ret_owner, struct error *err);
// The same for a command that also has --user.
int cli_named_owner(struct cli *cli, const char **ret_owner, struct error *err);
// As cli_project_owner, but without a project it asks the master for the caller's own `user`. That
// is NULL in an open cluster, for root on a master, and for a login of a file.
int cli_owner(struct cli *cli, const char **ret_owner, struct error *err);
// Makes the project, if there is one, the value of `key` in a definition. An owner that the
// definition names wins over $MESOS_PROJECT, and must agree with --project.
int cli_project_assign(struct cli *cli, struct json_tree *definition, const char *key,
                       struct error *err);
