// SPDX-License-Identifier: Apache-2.0
//
// The tables of commands, and macros for their rows. Each table is at the end of its group's file,
// and ends with an empty row.

#pragma once

#include "cli/frame/cli.h"

extern const struct cli_command cli_agent_commands[], cli_framework_commands[], cli_task_commands[],
    cli_app_commands[], cli_job_commands[], cli_package_commands[], cli_role_commands[],
    cli_quota_commands[], cli_weight_commands[], cli_maintenance_commands[], cli_offer_commands[],
    cli_auth_commands[], cli_image_commands[], cli_group_commands[], cli_cluster_commands[],
    cli_machine_commands[], cli_user_commands[], cli_logins_commands[], cli_project_commands[],
    cli_queue_commands[], cli_secret_commands[], cli_volume_commands[];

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

// Commands whose function is not in the same file as their row.
int cli_agent_rests(struct cli *cli, struct error *err);
int cli_agent_wake(struct cli *cli, struct error *err);
int cli_group_accept_loss(struct cli *cli, struct error *err);
int cli_task_logs(struct cli *cli, struct error *err);
int cli_task_files(struct cli *cli, struct error *err);
int cli_task_exec(struct cli *cli, struct error *err);
int cli_task_attach(struct cli *cli, struct error *err);
int cli_app_exec(struct cli *cli, struct error *err);
int cli_app_run(struct cli *cli, struct error *err);
int cli_app_continue(struct cli *cli, struct error *err);
int cli_package_install(struct cli *cli, struct error *err);
int cli_package_update(struct cli *cli, struct error *err);
int cli_package_get(struct cli *cli, struct error *err);
int cli_package_scale(struct cli *cli, struct error *err);
int cli_package_uninstall(struct cli *cli, struct error *err);
int cli_state(struct cli *cli, struct error *err);
int cli_find_cluster_id(struct cli *cli, const char **ret_id, struct error *err);
int cli_cluster_id(struct cli *cli, struct error *err);
int cli_usage(struct cli *cli, struct error *err);
int cli_events(struct cli *cli, struct error *err);
int cli_flags(struct cli *cli, struct error *err);
int cli_log_level(struct cli *cli, struct error *err);
int cli_move(struct cli *cli, struct error *err);
int cli_config_run(struct cli *cli, struct error *err);
int cli_completion(struct cli *cli, struct error *err);
int cli_help(struct cli *cli, struct error *err);
