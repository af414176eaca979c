// SPDX-License-Identifier: Apache-2.0
//
// mesos package: systems of a catalogue (package.h), as groups of apps at mesos-marathon. What is
// installed is known by the labels of its apps; nothing else is kept.

#pragma once

#include "cli/cli.h"
#include "cli/package.h"

// From the catalogue that the command line names.
int cli_package_read(struct cli *cli, const char *name, struct package *ret_package,
                     struct error *err);

// [{"package", "id", "state", "options", "apps"}]
int cli_package_list_installed(struct cli *cli, struct json_tree **ret_all, struct error *err);
// One of these, by its package's name, or its group.
int cli_package_find_installed(struct cli *cli, const char *name, const struct json_tree **ret_one,
                               struct error *err);

// What an app's label says; "" when it has none of that name.
const char *cli_package_label(const struct json_tree *app, const char *name);
struct json_tree *cli_text_tree(struct cli *cli, const char *text);
// An option's value for people.
const char *cli_package_value_text(struct cli *cli, const struct json_tree *value);
// How to use it, with the addresses that its apps have in `group`.
int cli_package_put_notes(struct cli *cli, const struct package *package,
                          const struct json_tree *given, const char *group, struct error *err);
