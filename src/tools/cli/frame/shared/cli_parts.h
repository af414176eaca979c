// SPDX-License-Identifier: Apache-2.0
//
// Pieces that several commands share.

#pragma once

#include "base/map.h"
#include "cli/frame/cli.h"
#include "remote/cli_definition.h"
#include "remote/cli_service.h"

// ---- lists of tasks (cli_task_table.c) ----

struct cli_task_filter {
    bool takes_ended;
    const char *state;                   // as cli_text_state gives it; NULL: any
    const char *framework_id, *agent_id; // likewise
};
int cli_task_print_list(struct cli *cli, const struct cli_task_filter *filter, struct error *err);
const Mesos__V1__TaskStatus *cli_task_last_status(const Mesos__V1__Task *task); // or NULL

// Counts the active tasks of each agent id, or each framework id, for a table's TASKS column.
// The map's values are size_t in the arena. Leaves the map empty unless a table is printed.
int cli_count_tasks(struct cli *cli, bool by_agent, struct map *counts, struct error *err);

// Prints a heading and a table of the live tasks of a framework or an agent. NULL matches any.
int cli_task_table_of(struct cli *cli, const char *framework_id, const char *agent_id,
                      struct error *err);

// ---- the task of a command (cli_task_find.c) ----

// The id of the framework that --framework names, or NULL without that flag.
int cli_find_framework_id(struct cli *cli, const char **ret_id, struct error *err);
// The task that the first word names, within --framework if that is given.
int cli_find_task(struct cli *cli, Mesos__V1__Task **ret_task, struct error *err);
// Finds the live task that the first word names, its container and its agent's address. `ret_task`
// may be NULL.
int cli_find_container(struct cli *cli, const Mesos__V1__Task **ret_task,
                       const Mesos__V1__ContainerID **ret_container, struct address *ret_agent,
                       struct error *err);
int cli_task_open_sandbox(struct cli *cli, struct cli_sandbox *ret_sandbox, struct error *err);
// Refuses an absolute path early. The agent checks the rest.
int cli_task_check_path(const char *path, struct error *err);

// ---- a task's output (cli_task_logs.c) ----

// Prints all bytes of a file. The caller ends `out`.
int cli_sandbox_print(struct cli_sandbox *sandbox, const char *file, struct cli_lines *out,
                      struct error *err);
int cli_task_logs(struct cli *cli, struct error *err);
// `mesos task logs` for that task. NULL stands for the one that the first word names.
int cli_task_logs_of(struct cli *cli, const Mesos__V1__Task *task, const int64_t *index,
                     struct error *err); // `index` is for -o json, and may be NULL

// ---- programs in containers (cli_exec.c) ----

enum { CLI_SIGNAL_BASE = 128 }; // plus a signal's number, as an exit status
Mesos__V1__ContainerID *cli_inner_container(struct arena *arena, const char *value,
                                            const Mesos__V1__ContainerID *parent);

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

// ---- files of definitions (cli_app_file.c) ----

// Reads the text of the first word's file. A later cli_app_read_file gets the same text.
int cli_app_read_text(struct cli *cli, size_t size_max, const char **ret_text, struct error *err);
// These read the JSON or YAML file that the first word names, or standard input for "-". The text
// is JSON, and the caller frees it with mem_free. The service's refusals then name its lines.
int cli_app_read_file(struct cli *cli, size_t size_max, char **ret_text,
                      struct json_tree **ret_json, struct error *err);
int cli_job_read_file(struct cli *cli, size_t size_max, char **ret_text,
                      struct json_tree **ret_json, struct error *err);

// ---- deployments (cli_app_wait.c) ----

int cli_app_wait(struct cli *cli, const char *deployment, struct error *err); // until it ends
// Polls `look`, at first quickly and later a few times a second, until it sets `ret_is_over`, and
// returns that call's result. Gives up after half a minute of errors.
typedef int cli_app_look_fn(struct cli *cli, void *ctx, bool *ret_is_over, struct error *err);
int cli_app_look_on(struct cli *cli, cli_app_look_fn *look, void *ctx, struct error *err);
// Fails if the app or group that the request changed is gone, or was changed after `version`. If an
// app's whole definition changed nothing, waits for the deployment that is already rolling it out.
int cli_app_check(struct cli *cli, const char *target, const char *body, const char *version,
                  struct error *err);
// Prints a field that says what the app's deployment is waiting for.
int cli_app_put_change(struct cli *cli, const struct json_tree *app, struct error *err);

// ---- passwords in definitions (cli_hide.c) ----

// Replaces the texts that may be passwords by "***", unless a person reads them at a terminal.
// `path` is that of the value in its definition, such as "/env".
void cli_hide_from_logs(struct arena *arena, const char *path, struct json_tree *value);
