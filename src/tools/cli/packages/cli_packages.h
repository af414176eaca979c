// SPDX-License-Identifier: Apache-2.0
//
// `mesos package` installs systems from a catalogue (package.h) as groups of apps in
// mesos-marathon. Labels on the apps are the only record of an installation.

#pragma once

#include "cli/cli.h"
#include "cli/packages/package.h"

// Reads a package from the catalogue that the command line selects.
int cli_package_read(struct cli *cli, const char *name, struct package *ret_package,
                     struct error *err);

// Lists the installations as [{"package", "id", "state", "options", "revision", "apps"}].
int cli_package_list_installed(struct cli *cli, struct json_tree **ret_all, struct error *err);
// Finds one installation by its package's name or its group's id.
int cli_package_find_installed(struct cli *cli, const char *name, const struct json_tree **ret_one,
                               struct error *err);

// Returns the value of an app's label, or "".
const char *cli_package_label(const struct json_tree *app, const char *name);
struct json_tree *cli_text_tree(struct cli *cli, const char *text);
// Formats an option's value for display.
const char *cli_package_value_text(struct cli *cli, const struct json_tree *value);
// Prints the package's usage notes, with the addresses of its apps in `group` filled in.
int cli_package_put_notes(struct cli *cli, const struct package *package,
                          const struct json_tree *given, const char *group, struct error *err);

// ---- shared by the commands that change an installation (cli_package_changes.c) ----

// Reads the --set flags into `given`.
int cli_package_read_options(struct cli *cli, const struct package *package,
                             struct json_tree *given, struct error *err);
int cli_package_keep_options(struct cli *cli, const struct package *package,
                             const struct json_tree *before, struct json_tree *given,
                             struct error *err);
enum cli_package_past { CLI_PACKAGE_NEW, CLI_PACKAGE_LEFT_DATA, CLI_PACKAGE_INSTALLED };
// Completes `given` with addresses and random values, and builds the group. It refuses options that
// do not suffice in a secure cluster.
int cli_package_fill_group(struct cli *cli, const struct package *package, struct json_tree *given,
                           enum cli_package_past past, struct json_tree **ret_group,
                           struct error *err);
struct json_tree *cli_package_new_group(struct cli *cli, const char *id); // an empty one
// Copies other people's apps and pods from the installation's group into `group`.
int cli_package_add_others(struct cli *cli, const struct json_tree *installed,
                           struct json_tree *group, bool *ret_has_others, struct error *err);
int cli_package_show_dry_run(struct cli *cli, const struct json_tree *group, struct error *err);
// Prints "PACKAGE `verb` as GROUP" and the notes.
int cli_package_put_result(struct cli *cli, const struct package *package,
                           const struct json_tree *given, const struct json_tree *group,
                           const char *verb, struct error *err);

// Returns `before` and "force=true" if --force was given, and otherwise "".
const char *cli_package_force(struct cli *cli, const char *before);
bool cli_package_has(const struct json_tree *installed, const char *id); // an app or a pod
// Finds a deployment that affects the installation. *ret_id is NULL if there is none.
int cli_package_find_deployment(struct cli *cli, const struct json_tree *installed,
                                const char **ret_id, struct error *err);
// Fails if there is such a deployment, unless --force was given.
int cli_package_check_idle(struct cli *cli, const struct json_tree *installed, struct error *err);

// Returns a partial update that gives `app` the installation's options (cli_package_update.c).
struct json_tree *cli_package_relabel(struct cli *cli, const struct json_tree *installed,
                                      const struct json_tree *app);

// ---- warnings on standard error (cli_package_needs.c) ----

void cli_package_warn_of_agents(struct cli *cli, const struct json_tree *group);
void cli_package_warn_of_downloads(struct cli *cli, const struct json_tree *group);
