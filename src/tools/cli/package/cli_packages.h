// SPDX-License-Identifier: Apache-2.0
//
// `mesos package` installs systems from a catalogue (package.h) as groups of apps in
// mesos-marathon. Labels on the apps are the only record of an installation.

#pragma once

#include "cli/frame/cli.h"
#include "cli/package/package.h"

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
// Shows `group`, and the steps that the service would take for `sent`.
int cli_package_show_dry_run(struct cli *cli, const struct json_tree *group,
                             const struct json_tree *sent, struct error *err);
// Prints "PACKAGE `verb` as GROUP", the notes and the warnings of the tasks.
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

// Waits until apps and pods have ended, and shows the progress (cli_package_endings.c). `endings`
// is a list of {"id", "deployment", "grace"}. A pod needs no deployment, and "grace" is optional.
int cli_package_wait_for_ends(struct cli *cli, const struct json_tree *endings, struct error *err);

// ---- accounts in a secure cluster (cli_package_accounts.c) ----

// Gives a new installation each "secureDefault", and a placeholder for a login with "loginFor".
void cli_package_add_secure_defaults(struct cli *cli, const struct package *package,
                                     struct json_tree *given);
// If `given` has that placeholder, creates the service account and stores its login in `given`.
enum { CLI_PACKAGE_ACCOUNT_ADDED = 1 };
int cli_package_add_account(struct cli *cli, const struct package *package, struct json_tree *given,
                            struct error *err);
// Refuses a change of the user that would leave this account with the former user.
int cli_package_check_account(struct cli *cli, const struct package *package,
                              const struct json_tree *before, const struct json_tree *given,
                              struct error *err);
// Removes the group's service account if `options` have its login, and no framework uses it.
int cli_package_remove_account(struct cli *cli, const char *group, const struct json_tree *options,
                               struct error *err);

// ---- what labels ask for (cli_package_warnings.c); it goes to standard error ----

void cli_package_show_warnings(struct cli *cli, const char *group);
// `group` is the installation's, as the service has it.
void cli_package_tell_hosts(struct cli *cli, const struct json_tree *installed,
                            const struct json_tree *group);

// ---- checks before a change (cli_package_checks.c, cli_package_probe.c) ----

// Applies the package's checks.json, and prints what it finds. `before` has the earlier options, or
// is NULL.
int cli_package_check(struct cli *cli, const struct package *package, enum cli_package_past past,
                      const struct json_tree *before, const struct json_tree *given,
                      const struct json_tree *group, struct error *err);
// Looks for the programs on the agents, and warns of those that are missing. Returns the id of an
// app that no agent can run for that reason, or NULL.
const char *cli_package_probe(struct cli *cli, const struct json_tree *programs,
                              const struct json_tree *group);

// ---- what the cluster lacks (cli_package_needs.c); warnings go to standard error ----

typedef Mesos__V1__Master__Response__GetAgents__Agent package_agent;

package_agent **cli_package_agents(struct cli *cli); // NULL-terminated; NULL if they are unknown
bool cli_package_takes_tasks(const package_agent *agent);
// Returns true if the agent takes tasks, is large enough for the app, and offers its fixed ports.
bool cli_package_fits(const struct json_tree *app, const package_agent *agent);
int64_t cli_package_least_count(const struct json_tree *app); // of instances that it must have

void cli_package_warn_of_agents(struct cli *cli, const struct json_tree *group);
// The same for one app of the group `id`, which is to have `number` instances.
void cli_package_warn_of_number(struct cli *cli, const char *id, const struct json_tree *app,
                                uint64_t number);
void cli_package_warn_of_downloads(struct cli *cli, const struct json_tree *group);

// ---- commands ----

int cli_package_install(struct cli *cli, struct error *err);
int cli_package_update(struct cli *cli, struct error *err);
int cli_package_get(struct cli *cli, struct error *err);
int cli_package_scale(struct cli *cli, struct error *err);
int cli_package_uninstall(struct cli *cli, struct error *err);
