// SPDX-License-Identifier: Apache-2.0
//
// The groups of commands, and the commands of one word.

#include "cli/cli_groups.h"

#include "cli/cluster/join/cli_login.h"
#include "cli/config/cli_config_command.h"
#include "cli/dashboard/cli_dashboard.h"
#include "cli/frame/cli_commands.h"
#include "cli/move/cli_move.h"
#include "cli/status/cli_status.h"
#include "cli/user/cli_user.h"

extern const struct cli_command cli_agent_commands[], cli_framework_commands[], cli_task_commands[],
    cli_app_commands[], cli_job_commands[], cli_package_commands[], cli_role_commands[],
    cli_quota_commands[], cli_weight_commands[], cli_maintenance_commands[], cli_offer_commands[],
    cli_auth_commands[], cli_image_commands[], cli_group_commands[], cli_cluster_commands[],
    cli_machine_commands[], cli_user_commands[], cli_logins_commands[], cli_project_commands[],
    cli_queue_commands[], cli_secret_commands[], cli_volume_commands[], cli_node_commands[],
    cli_ingress_commands[];

#define AT_AGENT {'a', "agent", "AGENT", "Ask this agent instead of the master.", NULL, CLI_AGENT}

static const struct cli_command single_commands[] = {
    CLI_STATUS,
    {.name = "state",
     .summary = "Show the cluster at a glance.",
     .help = "The output shows the leading master, the numbers of agents, frameworks and tasks, "
             "the resources in use, and the first problems. With -o json, it is the full response "
             "to the master's GET_STATE call.",
     .examples = {{"state", "a summary"}, {"state -o json", "the full state"}},
     .has_output = true,
     .run = cli_state},
    {.name = "events",
     .summary = "Show what happens in the cluster.",
     .help = "Without --follow, the command prints the current state as a series of events. With "
             "--follow, it prints each new event until you interrupt it, and switches to the new "
             "leader after a failover. With -o json, it prints the master's events unchanged, one "
             "per line.",
     .flags = {{'f', "follow", NULL, "Keep printing new events.", NULL, 0}},
     .examples = {{"events -f", "watch events as they happen"},
                  {"events -f -o json | jq -c .task_updated", "for a script"}},
     .has_output = true,
     .run = cli_events},
    {.name = "usage",
     .summary = "Show who used how much of the cluster.",
     .help = "The command sums running and ended tasks. The hours are what tasks asked for, and "
             "USED-CPU is the CPU time in hours that they took. If a master does not answer, "
             "the command names it, and the exit status is 3.",
     .flags =
         {{0, "by", "WORDS",
           "Group by up to three of role, user, account, framework, name, node, state and day, "
           "separated by commas. Default: role.",
           NULL, 0},
          {0, "since", "TIME", "A date in UTC, or a duration before now. Default: 30days.", NULL,
           0},
          {0, "until", "TIME", "The end of the period, likewise. Default: now.", NULL, 0},
          {0, "role", "ROLE", "Count only tasks of this role.", NULL, CLI_ROLE},
          {0, "user", "USER", "Count only tasks of this user.", NULL, 0},
          {0, "csv", NULL, "Print CSV for a spreadsheet.", NULL, 0}},
     .examples = {{"usage --by=role --since=30days", "the last 30 days"},
                  {"usage --by=user,day --since=2026-11-01 --until=2026-12-01 --csv",
                   "November, for a spreadsheet"}},
     .has_output = true,
     .run = cli_usage},
    {.name = "flags",
     .summary = "Show the flags that the master, or an agent, runs with.",
     .help = "The master and the agents hide the values of secrets.",
     .flags = {AT_AGENT},
     .examples = {{"flags", "on the leading master"}, {"flags --agent=S3", "on one agent"}},
     .has_output = true,
     .run = cli_flags},
    {.name = "cluster-id",
     .summary = "Print the cluster's id.",
     .help = "Agents and services stay with the cluster that they first joined. Their flag "
             "--cluster_id moves them to another one.",
     .examples = {{"cluster-id", "of this cluster"}, {"cluster-id -m t1,t2,t3", "of another one"}},
     .has_output = true,
     .run = cli_cluster_id},
    {.name = "whoami",
     .summary = "Show who a secure cluster takes you for.",
     .help =
         "The output shows your principal, your role, and the Unix account of your work. A login "
         "of a credential file has the role unlisted: only the ACLs limit it.",
     .examples = {{"whoami", "your principal and role"}},
     .has_output = true,
     .run = cli_whoami},
    CLI_LOGIN,
    CLI_LOGOUT,
    CLI_DASHBOARD,
    {.name = "log-level",
     .summary = "Show or raise the log verbosity of the master or an agent.",
     .help = "LEVEL is a number, 0 or higher. The previous level returns after --duration.",
     .words = {OPTIONAL("LEVEL", CLI_TEXT)},
     .flags = {{'d', "duration", "DURATION", "Keep the level for this long. Default: 10mins.", NULL,
                0},
               AT_AGENT},
     .examples = {{"log-level", "show the current level"},
                  {"log-level 1 --duration=5mins", "log more for five minutes"},
                  {"log-level 2 --agent=S3", "on one agent"}},
     .has_output = true,
     .run = cli_log_level},
    {.name = "move",
     .summary = "Guide a running cluster from Apache Mesos to Meseta, or back.",
     .help = "The command says which tasks would end, which flags must change, and what the next "
             "step is. It compares the cluster with its record of the last run, and reports tasks "
             "and agents that were lost since. The exit status is 0 if it is safe to go on. Only "
             "--restore changes the cluster. AGENT is an id, a host name or HOST:PORT, and limits "
             "the agents' step to these. With -q, the command prints the hosts of the next step.",
     .words = {MANY("AGENT", CLI_AGENT, true)},
     .flags = {{'b', "back", NULL, "Move from Meseta to Apache Mesos.", NULL, 0},
               {'w', "wait", NULL,
                "Watch until the step that the last run named has proceeded, or each AGENT has "
                "moved, and the cluster has settled.",
                NULL, 0},
               {0, "timeout", "DURATION", "Stop watching after this time. Default: 10mins.", NULL,
                0},
               {0, "agents", NULL, "Fail if the next step is one of the masters.", NULL, 0},
               {0, "restore", NULL,
                "Send the new leader the quotas, weights, maintenance, drains and gone agents of "
                "the former leader.",
                NULL, 0},
               {0, "accept", NULL,
                "Accept what was lost or differs, and record the cluster anew. It also says that "
                "the `needs` of the leader, and of each AGENT, are met.",
                NULL, 0},
               {0, "record", "FILE", "Keep the record here. Default: ~/.mesos/move.json.", NULL,
                CLI_FILE},
               {0, "save-registry", "FILE",
                "Save the leader's registry, for a master's --mesos_registry.", NULL, CLI_FILE}},
     .examples = {{"move", "check the cluster, and show the next step"},
                  {"move --wait", "watch that step, and show the one after it"},
                  {"move --wait node7", "wait until the agent on node7 is Meseta's"},
                  {"move --back", "show the next step of the way back"}},
     .has_output = true,
     .has_ids = true,
     .run = cli_move},
    {.name = "config",
     .summary = "Show or change the configuration of this program.",
     .help =
         "The configuration file is ~/.mesos/config.toml, or the file named in $MESOS_CLI_CONFIG. "
         "Without KEY, the command shows all settings and the master that it would use. With KEY, "
         "it shows that key's value. With KEY and VALUE, it sets the key.",
     .words = {{"KEY", CLI_CHOICE, true, false,
                "master.address master.zookeeper.addresses master.zookeeper.path "
                "master.principal master.secret agent.principal agent.secret agent.timeout "
                "agent.ssl agent.ssl_verify agent.ssl_ca_file marathon.principal marathon.secret "
                "core.output"},
               OPTIONAL("VALUE", CLI_TEXT)},
     .flags = {{0, "unset", NULL, "Remove the key.", NULL, 0}},
     .examples = {{"config", "show all settings"},
                  {"config master.address m1:5050,m2:5050", "set the addresses of two masters"},
                  {"config --unset master.address", "remove the setting"}},
     .has_output = true,
     .needs_no_master = true,
     .edits_config = true,
     .run = cli_config_run},
    {.name = "completion",
     .summary = "Print a completion script for a shell.",
     .help = "For bash, put eval \"$(mesos completion bash)\" into ~/.bashrc. For zsh, put eval "
             "\"$(mesos completion zsh)\" into ~/.zshrc, after compinit. For fish, run mesos "
             "completion fish > ~/.config/fish/completions/mesos.fish. The scripts ask the master "
             "to complete ids.",
     .words = {{"SHELL", CLI_CHOICE, false, false, "bash zsh fish"}},
     .examples = {{"completion bash > /etc/bash_completion.d/mesos", "install it for all users"}},
     .needs_no_master = true,
     .has_output = true,
     .run = cli_completion},
    {.name = "help",
     .summary = "Explain a command.",
     .help = "This is the same as `mesos COMMAND --help`. With -o json, it lists the commands "
             "with their words and flags.",
     .words = {MANY("COMMAND", CLI_TEXT, true)},
     .flags = {{.letter = 'a',
                .name = "all",
                .help = "List all commands, not only the everyday ones."}},
     .examples = {{"help task logs", "one command"},
                  {"help agent", "a group of commands"},
                  {"help --all", "all commands"}},
     .needs_no_master = true,
     .has_output = true,
     .run = cli_help},
    {0},
};

const struct cli_group cli_all_groups[] = {
    {"node", cli_node_commands, "List, label, drain and remove the cluster's nodes."},
    {"agent", cli_agent_commands, "Inspect, drain and remove the cluster's agents."},
    {"framework", cli_framework_commands,
     "Inspect and remove frameworks, and explain their offers."},
    {"task", cli_task_commands,
     "Inspect tasks, read their output and files, and run commands in them."},
    {"app", cli_app_commands,
     "Manage services, which keep a set number of instances running (mesos-marathon)."},
    {"job", cli_job_commands, "Manage batch jobs, job arrays and cron jobs (mesos-marathon)."},
    {"queue", cli_queue_commands,
     "See why jobs are pending, and set fair shares, limits and reservations (mesos-marathon)."},
    {"secret", cli_secret_commands, "Store passwords, keys and registry logins for apps and jobs."},
    {"ingress", cli_ingress_commands, "Manage host names and their certificates (mesos-marathon)."},
    {"volume", cli_volume_commands,
     "Create, save, resize and move the volumes of apps and jobs (mesos-marathon)."},
    {"package", cli_package_commands,
     "Install systems such as ZooKeeper or Spark from a catalogue (mesos-marathon)."},
    {"role", cli_role_commands, "List the roles that share the cluster."},
    {"quota", cli_quota_commands, "Manage the resource guarantees and limits of roles."},
    {"weight", cli_weight_commands, "Manage the weights that set each role's fair share."},
    {"maintenance", cli_maintenance_commands,
     "Schedule maintenance, take machines down, and bring them back."},
    {"group", cli_group_commands,
     "Manage the masters' high availability, and back up and restore the cluster state."},
    {"cluster", cli_cluster_commands, "Create a secure cluster, and add nodes to it."},
    {"machine", cli_machine_commands, "List and remove the machines of a secure cluster."},
    {"user", cli_user_commands, "Manage the users of a secure cluster."},
    {"project", cli_project_commands, "Manage projects, in which a team shares its work."},
    {"logins", cli_logins_commands,
     "Manage service accounts, for frameworks and scripts in a secure cluster."},
    {"offer", cli_offer_commands, "Inspect the outstanding offers."},
    {"auth", cli_auth_commands, "Check what the rules of --acls allow."},
    {"image", cli_image_commands, "Manage container images on an agent or in a local store."},
    {NULL, single_commands, "Commands for the whole cluster, the daemons and this program:"},
};
