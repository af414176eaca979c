// SPDX-License-Identifier: Apache-2.0
//
// Pieces that several commands share.

#pragma once

#include "base/map.h"
#include "cli/cli.h"
#include "wire/json_tree.h"

// Counts the active tasks of each agent id, or each framework id, for a table's TASKS column.
// The map's values are size_t in the arena. Leaves the map empty unless a table is printed.
int cli_count_tasks(struct cli *cli, bool by_agent, struct map *counts, struct error *err);

// Prints the tasks, that have not ended, of a framework or an agent (NULL: of any) as a table
// behind an empty line.
int cli_task_table_of(struct cli *cli, const char *framework_id, const char *agent_id,
                      struct error *err);

// The container that a task runs, or ran, in, by what its statuses tell; NULL when they do not.
const Mesos__V1__ContainerID *cli_task_container(const Mesos__V1__Task *task);
// The running task that the first word means (NULL: never mind), its container, and where its agent
// is.
int cli_find_container(struct cli *cli, const Mesos__V1__Task **ret_task,
                       const Mesos__V1__ContainerID **ret_container, struct address *ret_agent,
                       struct error *err);

// ---- services (cli_apps.c) ----

int cli_app_service(struct cli *cli, const struct address **ret_service, struct error *err);
const char *cli_app_state(const struct json_tree *app); // "running"
// One request to the service, wherever it is. `ret_json` may be NULL. CLI_ERROR_NOT_FOUND, among
// others, with the service's text.
int cli_app_ask(struct cli *cli, const char *method, const char *target, const char *body,
                struct json_tree **ret_json, struct error *err);
// The definition in the file that the first word names; "-": from standard input. The text is from
// mem_alloc.
int cli_app_read_file(struct cli *cli, size_t size_max, char **ret_text,
                      struct json_tree **ret_json, struct error *err);
// "/v2/apps/shop/web?force=true" of "/v2/apps", "shop/web" and "?force=true".
const char *cli_app_path(struct cli *cli, const char *root, const char *id, const char *rest);
const char *cli_json_text(struct cli *cli, const struct json_tree *json); // in the arena
void cli_app_put_json(struct cli *cli, const struct json_tree *json);
// An empty table for the tasks of an app or a pod: TASK, STATE, HOST, PORTS.
struct cli_table *cli_app_task_table(struct cli *cli);
int cli_app_put_waiting(struct cli *cli, const char *id, struct error *err); // what the queue says

// ---- pods, which are shown among the apps (cli_pods.c) ----

int cli_pod_list(struct cli *cli, struct json_tree **ret_pods, struct error *err);
int cli_pod_find(struct cli *cli, const char *id, struct json_tree **ret_pod,
                 struct error *err); // NULL: it is none
const char *cli_pod_state(const struct json_tree *status);
void cli_pod_add_row(struct cli *cli, struct cli_table *table, const struct json_tree *status);
int cli_pod_info(struct cli *cli, const char *id, struct error *err);
int cli_pod_put(struct cli *cli, const struct json_tree *pod, const char *done, struct error *err);
void cli_pod_set_instances(struct cli *cli, struct json_tree *pod, uint64_t instances);
// The one before the newest, of a list of versions; NULL: there is none.
const char *cli_former_version(const struct json_tree *versions);
int cli_pod_rollback(struct cli *cli, const char *id, const char *version, struct error *err);
// Until no change of the pod is under way.
int cli_pod_wait(struct cli *cli, const char *id, struct error *err);
int cli_pod_delete(struct cli *cli, const struct json_tree *pod, struct error *err);

// ---- their changes (cli_app_wait.c) ----

int cli_app_wait(struct cli *cli, const char *deployment, struct error *err); // until it is over
// Calls `look` a few times a second, until it says that it is over: that result counts. Else it may
// fail for half a minute.
typedef int cli_app_look_fn(struct cli *cli, void *ctx, bool *ret_is_over, struct error *err);
int cli_app_look_on(struct cli *cli, cli_app_look_fn *look, void *ctx, struct error *err);
// Whether what was changed still is as of that version, or a former one.
int cli_app_check(struct cli *cli, const char *target, const char *body, const char *version,
                  struct error *err);
// What the change of an app waits for, as a field.
int cli_app_put_change(struct cli *cli, const struct json_tree *app, struct error *err);
