// SPDX-License-Identifier: Apache-2.0
//
// The groups of commands, the commands of one word, and the flags that all commands share.

#include "cli/cli_commands.h"

#include <string.h>

#include "base/mem.h"
#include "base/text.h"

const struct cli_flag cli_global_flags[] = {
    {'m', "master", "MASTER",
     "HOST[:PORT], several with commas between, or zk://HOST:PORT,.../PATH; unless given: "
     "$MESOS_MASTER, then the configuration file, then localhost:5050.",
     NULL, CLI_TEXT},
    {'o', "output", "FORMAT", "table, or json for scripts.", "table json", CLI_CHOICE},
    {'q', "quiet", NULL, "Only ids, one a line; of operations, nothing.", NULL, 0},
    {'h', "help", NULL, "Explain the command, with examples.", NULL, 0},
    {0, NULL, NULL, NULL, NULL, 0},
};

#define AT_AGENT {'a', "agent", "AGENT", "Ask this agent instead of the master.", NULL, CLI_AGENT}

static const struct cli_command single_commands[] = {
    {.name = "state",
     .summary = "Show the cluster at a glance.",
     .help = "The leader, agents, frameworks and tasks in numbers, and what is used. As JSON: the "
             "whole state, as the master's GET_STATE gives it.",
     .examples = {{"state", "in numbers"}, {"state -o json", "all of it"}},
     .has_output = true,
     .run = cli_state},
    {.name = "events",
     .summary = "Show what happens in the cluster.",
     .help = "Without --follow, what there is now, as if it had just been added. With it, each "
             "event as it comes, until interrupted; when the master goes, its successor is "
             "followed. As JSON: each event as the master sent it, one a line.",
     .flags = {{'f', "follow", NULL, "Go on with what comes.", NULL, 0}},
     .examples = {{"events -f", "watch"},
                  {"events -f -o json | jq -c .task_updated", "for a script"}},
     .has_output = true,
     .run = cli_events},
    {.name = "flags",
     .summary = "Show the flags that the master, or an agent, runs with.",
     .help = "Secrets are hidden by the daemons.",
     .flags = {AT_AGENT},
     .examples = {{"flags", "the leading master's"}, {"flags --agent=S3", "an agent's"}},
     .has_output = true,
     .run = cli_flags},
    {.name = "log-level",
     .summary = "Show or raise the verbosity of the master's, or an agent's, log.",
     .help = "LEVEL is a number from 0 up. It goes back by itself.",
     .words = {OPTIONAL("LEVEL", CLI_TEXT)},
     .flags = {{'d', "duration", "DURATION", "For how long; 10mins unless given.", NULL, 0},
               AT_AGENT},
     .examples = {{"log-level", "what it is"},
                  {"log-level 1 --duration=5mins", "more, for five minutes"},
                  {"log-level 2 --agent=S3", "an agent's"}},
     .has_output = true,
     .run = cli_log_level},
    {.name = "config",
     .summary = "Show or change the configuration of this program.",
     .help = "The file is ~/.mesos/config.toml, or what $MESOS_CLI_CONFIG names. Without KEY shows "
             "what is set, and which master counts; with KEY its value; with VALUE sets it.",
     .words = {{"KEY", CLI_CHOICE, true, false,
                "master.address master.zookeeper.addresses master.zookeeper.path "
                "master.principal master.secret agent.principal agent.secret agent.timeout "
                "agent.ssl agent.ssl_verify core.output"},
               OPTIONAL("VALUE", CLI_TEXT)},
     .flags = {{0, "unset", NULL, "Remove the key.", NULL, 0}},
     .examples = {{"config", "what is set"},
                  {"config master.address m1:5050,m2:5050", "masters, of which one leads"},
                  {"config --unset master.address", "forget it"}},
     .has_output = true,
     .needs_no_master = true,
     .run = cli_config_run},
    {.name = "completion",
     .summary = "Print the completion of this command for a shell.",
     .help = "bash: eval \"$(mesos completion bash)\" in ~/.bashrc. zsh: eval \"$(mesos "
             "completion zsh)\" in ~/.zshrc, after compinit. fish: mesos completion fish > "
             "~/.config/fish/completions/mesos.fish. Ids are completed by asking the master.",
     .words = {{"SHELL", CLI_CHOICE, false, false, "bash zsh fish"}},
     .examples = {{"completion bash > /etc/bash_completion.d/mesos", "for everybody"}},
     .needs_no_master = true,
     .run = cli_completion},
    {.name = "help",
     .summary = "Explain a command.",
     .help = "The same as COMMAND --help.",
     .words = {MANY("COMMAND", CLI_TEXT, true)},
     .examples = {{"help task logs", "one command"}, {"help agent", "a group of them"}},
     .needs_no_master = true,
     .run = cli_help},
    {0},
};

const struct cli_group cli_groups[] = {
    {"agent", cli_agent_commands,
     "The machines of the cluster: look at them, drain them, take them out."},
    {"framework", cli_framework_commands,
     "Who runs tasks here, and why they get the offers they get."},
    {"task", cli_task_commands, "What runs: its state, output, files; a shell beside it."},
    {"app", cli_app_commands,
     "Services: programs of which so many instances always run (mesos-marathon)."},
    {"job", cli_job_commands,
     "Programs that run to their end, now or by a schedule (mesos-marathon)."},
    {"package", cli_package_commands,
     "Whole systems, such as ZooKeeper or Spark, from a catalogue (mesos-marathon)."},
    {"role", cli_role_commands, "The roles that share the cluster."},
    {"quota", cli_quota_commands, "What a role is guaranteed, and what it may use at most."},
    {"weight", cli_weight_commands, "How big a role's fair share is, next to others'."},
    {"maintenance", cli_maintenance_commands,
     "Announce when machines will be away, take them down, bring them back."},
    {"offer", cli_offer_commands, "What is offered at the moment."},
    {"auth", cli_auth_commands, "Who may do what, by the rules of --acls."},
    {"image", cli_image_commands,
     "Images for containers: those of an agent, or in a store on this machine."},
    {NULL, single_commands, "The cluster, the daemons, this program:"},
};

const struct cli_group *cli_group_find(const char *name)
{
    for (size_t i = 0; i < ARRAY_COUNT(cli_groups); i++)
        if (text_is_equal(cli_groups[i].name, name))
            return &cli_groups[i];
    return NULL;
}

const struct cli_command *cli_command_at(size_t index)
{
    for (size_t i = 0; i < ARRAY_COUNT(cli_groups); i++)
        for (const struct cli_command *one = cli_groups[i].commands; one->name != NULL; one++)
            if (index-- == 0)
                return one;
    return NULL;
}

const char *cli_command_word(const struct cli_command *command)
{
    const char *space = strchr(command->name, ' ');
    return space != NULL ? space + 1 : command->name;
}

const struct cli_command *cli_command_find(const struct cli_group *group, const char *word)
{
    for (const struct cli_command *one = group->commands; one->name != NULL; one++)
        if (strcmp(cli_command_word(one), word) == 0)
            return one;
    return NULL;
}

static bool takes_global(const struct cli_command *command, const struct cli_flag *flag)
{
    if (strcmp(flag->name, "output") == 0)
        return command->has_output;
    if (strcmp(flag->name, "quiet") == 0)
        return command->has_ids;
    if (strcmp(flag->name, "master") == 0)
        return !command->needs_no_master || command->run == cli_config_run;
    return true;
}

const struct cli_flag *cli_flag_at(const struct cli_command *command, size_t index)
{
    for (size_t i = 0; command != NULL && i < CLI_FLAGS_MAX && command->flags[i].name != NULL; i++)
        if (index-- == 0)
            return &command->flags[i];
    for (const struct cli_flag *flag = cli_global_flags; flag->name != NULL; flag++)
        if ((command == NULL || takes_global(command, flag)) && index-- == 0)
            return flag;
    return NULL;
}
