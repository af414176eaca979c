// SPDX-License-Identifier: Apache-2.0
//
// What the files of `mesos app` share. frame/shared has what other commands use too.

#pragma once

#include "cli/frame/shared/cli_app_view.h"

// ---- changes (cli_app_change.c) ----

enum { CLI_APP_PATIENCE_S = 60 }; // the default of --watch

struct cli_change {
    const char *method, *target;
    const char *body;                // may be NULL
    const char *id;                  // of the app, pod or group; NULL for a list of apps
    bool is_pod;                     // the answer then names no deployment
    bool is_forced;                  // whatever its target says
    const char *done;                // the sentence for people
    const struct json_tree *created; // the ids of new apps and pods, for --wait; may be NULL
    double patience;                 // how long those may keep failing, in seconds
};
// Sends a change, waits for it with --wait, and then reports it.
int cli_app_change(struct cli *cli, const struct cli_change *change, struct error *err);
struct cli_change cli_pod_change(struct cli *cli, const struct json_tree *pod, const char *done);
// Prints the result of -o json. `verb` is what was done, or NULL after a failure. `answer` is the
// service's, or NULL.
void cli_app_put_result(struct cli *cli, const char *id, const char *verb,
                        const struct json_tree *answer);
// Shows what the change would do, and changes nothing (cli_app_preview.c).
int cli_app_preview(struct cli *cli, const struct cli_change *change, struct error *err);

// ---- images (cli_app_image.c) ----

const char *cli_app_digest(const struct json_tree *app); // of its tag; NULL: none is known
// Adds the digest to the target of a restart. At a terminal, it asks before a new image gets data.
int cli_app_choose_restart_image(struct cli *cli, const char *id, const char **target,
                                 struct error *err);

// ---- differences of definitions (cli_app_diff.c) ----

// Returns a list of {"path", "before", "after"}. A field that one side lacks is null there.
// Versions don't count.
struct json_tree *cli_diff_find(struct arena *arena, const struct json_tree *before,
                                const struct json_tree *after);
void cli_diff_hide_from_logs(struct arena *arena, struct json_tree *differences);
// Appends a line "- path: value" and a line "+ path: value" for each difference.
void cli_diff_put(const struct json_tree *differences, bool has_colours, struct buf *out);

// ---- new apps and pods (cli_app_watch.c) ----

// Remembers the failures of those that the change creates.
struct app_watch *cli_app_watch_begin(struct cli *cli, const struct cli_change *change);
void cli_app_watch_end(struct app_watch *watch);
// After the deployment: waits until all have run for a moment, or fails if one keeps failing.
int cli_app_watch_new(struct cli *cli, struct app_watch *watch, struct error *err);
// cli_app_wait_with, which gives up on a new app that keeps failing. `watch` may be NULL.
int cli_app_wait_watching(struct cli *cli, const char *deployment, const char *pod,
                          struct app_watch *watch, struct error *err);

// ---- sizes (cli_app_warnings.c) ----

// Warns of each app or pod that is larger than any agent. `json` is one of them, a list or a group.
void cli_app_warn_of_size(struct cli *cli, const struct json_tree *json);
// The same for one app or pod, as a field.
void cli_app_put_size(struct cli *cli, const struct json_tree *app);
// Fails if no connected node could hold an instance of one of the apps, even when idle.
int cli_app_check_sizes(struct cli *cli, const struct json_tree *apps, struct error *err);

// ---- states (cli_apps.c) ----

// Returns "failing" if the app's or pod's next start is delayed, and otherwise `state`.
const char *cli_app_failing_or(const struct map *delayed, const char *id, const char *state);
// Prints the field State of one app or pod by that rule. It asks the service for its queue.
void cli_app_put_state(struct cli *cli, const char *id, const char *state);
void cli_app_print_list(struct cli *cli, const struct json_tree *apps,
                        const struct json_tree *pods);
// An empty table for the tasks of an app or a pod: TASK, STATE, HOST, PORTS, HEALTH, DEFINITION.
// The column NODE follows if any of these tasks or instances has a name beside its host. Returns
// whether it does in *ret_has_nodes.
struct cli_table *cli_app_task_table(struct cli *cli, const struct json_tree *tasks,
                                     bool *ret_has_nodes);
int cli_app_put_waiting(struct cli *cli, const char *id, struct error *err); // from /v2/queue
// Ends a row of cli_app_task_table.
void cli_app_add_condition(struct cli_table *table, const struct app_task *task);

// ---- pods, which are shown among the apps (cli_pods.c) ----

void cli_pod_add_row(struct cli *cli, struct cli_table *table, const struct json_tree *status,
                     const struct map *delayed);
int cli_pod_info(struct cli *cli, const char *id, struct error *err);

// ---- commands in containers (cli_app_exec.c) ----

bool cli_app_is_oci(const struct json_tree *app);
// Finds the running instance that a command enters. `ret_task` points into the view.
int cli_app_choose_task(struct cli *cli, const struct app_view *view, struct app_places *places,
                        const struct app_task **ret_task, struct app_place *ret_place,
                        struct error *err);
// Reads the words and flags that `app exec` and `app run` share, and finds the app.
// With `has_program`, the words are only arguments.
int cli_app_read_command(struct cli *cli, bool has_program, struct cli_exec *ret_exec,
                         struct app_view *ret_view, struct error *err);

// ---- addresses (ingress_apps.c) ----

// Prints the field Address for each route of the app.
void cli_ingress_put_fields(struct cli *cli, const struct json_tree *app);
// Waits until the routes of a deployed app, group or list of apps are served, and prints their
// addresses. It fails if a route stays unserved, but only warns if there is no ingress.
int cli_ingress_await(struct cli *cli, const struct json_tree *file, struct error *err);

// ---- commands ----

int cli_app_logs(struct cli *cli, struct error *err);
int cli_app_stats(struct cli *cli, struct error *err);
int cli_app_forward(struct cli *cli, struct error *err);
int cli_app_stop(struct cli *cli, struct error *err);
int cli_app_start(struct cli *cli, struct error *err);
int cli_app_versions(struct cli *cli, struct error *err);
int cli_app_exec(struct cli *cli, struct error *err);
int cli_app_run(struct cli *cli, struct error *err);
int cli_app_continue(struct cli *cli, struct error *err);
int cli_app_deploy(struct cli *cli, struct error *err);
int cli_app_rollback(struct cli *cli, struct error *err);
