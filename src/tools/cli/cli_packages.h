// SPDX-License-Identifier: Apache-2.0
//
// `mesos package` installs systems from a catalogue (package.h) as groups of apps in
// mesos-marathon. Labels on the apps are the only record of an installation.

#pragma once

#include "cli/cli.h"
#include "cli/package.h"

// Reads a package from the catalogue that the command line selects.
int cli_package_read(struct cli *cli, const char *name, struct package *ret_package,
                     struct error *err);

// Lists the installations as [{"package", "id", "state", "options", "apps"}].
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
