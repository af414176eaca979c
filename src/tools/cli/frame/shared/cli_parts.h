// SPDX-License-Identifier: Apache-2.0
//
// Pieces that several commands share.

#pragma once

#include "base/map.h"
#include "cli/frame/cli.h"
#include "wire/json_tree.h"

// Counts the active tasks of each agent id, or each framework id, for a table's TASKS column.
// The map's values are size_t in the arena. Leaves the map empty unless a table is printed.
int cli_count_tasks(struct cli *cli, bool by_agent, struct map *counts, struct error *err);

// Prints a heading and a table of the live tasks of a framework or an agent. NULL matches any.
int cli_task_table_of(struct cli *cli, const char *framework_id, const char *agent_id,
                      struct error *err);

// The task's container according to its status updates, or NULL if they name none.
const Mesos__V1__ContainerID *cli_task_container(const Mesos__V1__Task *task);
// Finds the live task that the first word names, its container and its agent's address. `ret_task`
// may be NULL.
int cli_find_container(struct cli *cli, const Mesos__V1__Task **ret_task,
                       const Mesos__V1__ContainerID **ret_container, struct address *ret_agent,
                       struct error *err);

// `mesos task logs` for that task. NULL stands for the one that the first word names.
int cli_task_logs_of(struct cli *cli, const Mesos__V1__Task *task, const int64_t *index,
                     struct error *err); // `index` is for -o json, and may be NULL

struct cli_exec {
    char **words; // the program and its arguments; NULL-terminated
    bool is_interactive, is_terminal;
    const char *user, *directory;      // in a container with the runtime oci; NULL: its own
    const struct json_tree *variables; // an object with more of them; may be NULL
    const struct cli_lines *lines;     // as in struct cli_io_options
};
// `mesos task exec` in that container. Returns the program's exit status, or an error.
int cli_task_exec_in(struct cli *cli, const struct address *agent,
                     const Mesos__V1__ContainerID *parent, const struct cli_exec *exec,
                     struct error *err);

// ---- before tasks are ended (cli_stakes.c) ----

int cli_check_cluster(struct cli *cli, struct error *err); // by the flag IN_CLUSTER
const char *cli_leader_text(struct cli *cli); // the master that has answered, as HOST:PORT
// Says how many submitted runs a drain of the agent ends. At a terminal it leaves time for Ctrl-C.
void cli_warn_of_runs(struct cli *cli, const char *agent_id);
// "3 tasks", of a framework or on some agents, for cli_confirm. With --yes they are not counted.
const char *cli_tasks_at_stake(struct cli *cli, const char *framework_id,
                               const char *const *agent_ids, size_t agent_count);

// ---- services (cli_service.c, cli_apps.c) ----

int cli_app_service(struct cli *cli, const struct address **ret_service, struct error *err);
// HOST[:PORT], perhaps after http:// or https://.
int cli_app_parse_service(const char *text, struct address *ret_service, struct error *err);
#define CLI_SERVICE_VARIABLE "MARATHON_HTTP_CREDENTIALS"
// Returns whether NAME=VALUE is the service's password, and the cluster is a secure one. A job does
// not inherit it then, since its machine's door speaks for its user.
bool cli_app_withholds(struct cli *cli, const char *pair);
void cli_app_log_in(struct cli *cli, struct cli_request *request); // sets its principal and secret
const char *cli_app_state(const struct json_tree *app);            // "running"
// Sends one request to mesos-marathon. `ret_json` may be NULL. An error carries the service's text;
// 404 becomes CLI_ERROR_NOT_FOUND.
int cli_app_ask(struct cli *cli, const char *method, const char *target, const char *body,
                struct json_tree **ret_json, struct error *err);
// Joins "/v2/apps", "shop/web" and "?force=true" to "/v2/apps/shop/web?force=true".
const char *cli_app_path(struct cli *cli, const char *root, const char *id, const char *rest);
const char *cli_json_text(struct cli *cli, const struct json_tree *json); // in the arena
void cli_app_put_json(struct cli *cli, const struct json_tree *json);
// The name of the node of a task, an instance or a failure: its "nodeName", or else `host_key`.
static inline const char *cli_app_node_name(const struct json_tree *json, const char *host_key)
{
    return json_tree_text(json, json_tree_has(json, "nodeName") ? "nodeName" : host_key);
}
// The names of the nodes of a run's element, as an array.
static inline const struct json_tree *cli_run_node_names(const struct json_tree *element)
{
    return json_tree_get(element, json_tree_has(element, "nodeNames") ? "nodeNames" : "hosts");
}
// An empty table for the tasks of an app or a pod: TASK, STATE, HOST, PORTS, HEALTH, DEFINITION.
// The column NODE follows if any of these tasks or instances has a name beside its host. Returns
// whether it does in *ret_has_nodes.
struct cli_table *cli_app_task_table(struct cli *cli, const struct json_tree *tasks,
                                     bool *ret_has_nodes);
int cli_app_put_waiting(struct cli *cli, const char *id, struct error *err); // from /v2/queue

// ---- files of definitions (cli_app_file.c, cli_app_deploy.c) ----

// These read the JSON or YAML file that the first word names, or standard input for "-". The text
// is JSON, and the caller frees it with mem_free. The service's refusals then name its lines.
int cli_app_read_file(struct cli *cli, size_t size_max, char **ret_text,
                      struct json_tree **ret_json, struct error *err);
int cli_job_read_file(struct cli *cli, size_t size_max, char **ret_text,
                      struct json_tree **ret_json, struct error *err);
int cli_app_deploy(struct cli *cli, struct error *err);
bool cli_app_has_volumes(const struct json_tree *definition); // persistent ones, of an app or a pod

// ---- pods, which are shown among the apps (cli_pods.c) ----

int cli_pod_list(struct cli *cli, struct json_tree **ret_pods, struct error *err);
int cli_pod_find(struct cli *cli, const char *id, struct json_tree **ret_pod,
                 struct error *err); // NULL if there is no such pod
const char *cli_pod_state(const struct json_tree *status);
void cli_pod_add_row(struct cli *cli, struct cli_table *table, const struct json_tree *status,
                     const struct map *delayed);
int cli_pod_info(struct cli *cli, const char *id, struct error *err);
void cli_pod_set_instances(struct cli *cli, struct json_tree *pod, uint64_t instances);

// ---- warnings (cli_app_warnings.c) ----

// Prints the warnings in an answer of the service, to standard error.
void cli_app_warn(struct cli *cli, const struct json_tree *answer);
// Warns of each app or pod that is larger than any agent. `json` is one of them, a list or a group.
void cli_app_warn_of_size(struct cli *cli, const struct json_tree *json);
// The same for one app or pod, as a field.
void cli_app_put_size(struct cli *cli, const struct json_tree *app);
// How much an agent has of a scalar resource, in all roles together.
double cli_agent_total(const Mesos__V1__Master__Response__GetAgents__Agent *agent,
                       const char *name);

// ---- deployments (cli_app_wait.c) ----

int cli_app_wait(struct cli *cli, const char *deployment, struct error *err); // until it ends
// Waits until no deployment affects the pod.
int cli_pod_wait(struct cli *cli, const char *id, struct error *err);
// Polls `look` a few times a second until it sets `ret_is_over`, and returns that call's result.
// Gives up after half a minute of errors.
typedef int cli_app_look_fn(struct cli *cli, void *ctx, bool *ret_is_over, struct error *err);
int cli_app_look_on(struct cli *cli, cli_app_look_fn *look, void *ctx, struct error *err);
int cli_app_rollback(struct cli *cli, struct error *err);
// Fails if the app or group that the request changed is gone, or was changed after `version`. If an
// app's whole definition changed nothing, waits for the deployment that is already rolling it out.
int cli_app_check(struct cli *cli, const char *target, const char *body, const char *version,
                  struct error *err);
// Prints a field that says what the app's deployment is waiting for.
int cli_app_put_change(struct cli *cli, const struct json_tree *app, struct error *err);
