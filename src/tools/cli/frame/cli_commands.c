// SPDX-License-Identifier: Apache-2.0
//
// Finds groups, commands and flags in their tables.

#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/cli.h"

const struct cli_group *cli_groups;

const struct cli_flag cli_global_flags[] = {
    {'m', "master", "MASTER",
     "The master's address: HOST[:PORT], a comma-separated list of these, or "
     "zk://HOST:PORT,.../PATH. Default: $MESOS_MASTER, then the configuration file, then the "
     "masters of a secure cluster that this machine or login belongs to, then "
     "localhost:5050 if a master listens there, then the daemons' files such as "
     "/etc/mesos/masters.",
     NULL, CLI_TEXT},
    {'o', "output", "FORMAT", "The output format: table, or json for scripts.", "table json",
     CLI_CHOICE},
    {'q', "quiet", NULL,
     "Print only ids, one per line. Commands that change something print nothing.", NULL, 0},
    {'h', "help", NULL, "Explain the command, with examples.", NULL, 0},
    {0, NULL, NULL, NULL, NULL, 0},
};

const struct cli_group *cli_group_find(const char *name)
{
    const struct cli_group *group = cli_groups;
    while (group->name != NULL && !text_is_equal(group->name, name))
        group++;
    return text_is_equal(group->name, name) ? group : NULL;
}

const struct cli_command *cli_command_at(size_t index)
{
    for (const struct cli_group *group = cli_groups;; group++) {
        for (const struct cli_command *one = group->commands; one->name != NULL; one++)
            if (index-- == 0)
                return one;
        if (group->name == NULL)
            return NULL;
    }
}

const char *cli_command_word(const struct cli_command *command)
{
    const char *space = strchr(command->name, ' ');
    return space != NULL ? space + 1 : command->name;
}

static const struct cli_command *find_by_word(const struct cli_group *group, const char *word)
{
    for (const struct cli_command *one = group->commands; one->name != NULL; one++)
        if (strcmp(cli_command_word(one), word) == 0)
            return one;
    return NULL;
}

// Also takes the words that Docker has for a command.
const struct cli_command *cli_command_find(const struct cli_group *group, const char *word)
{
    static const char *const aliases[][2] = {
        {"ls", "list"}, {"ps", "list"}, {"rm", "remove"}, {"rm", "delete"}, {"inspect", "info"}};
    const struct cli_command *found = find_by_word(group, word);
    for (size_t i = 0; found == NULL && i < ARRAY_COUNT(aliases); i++)
        if (strcmp(word, aliases[i][0]) == 0)
            found = find_by_word(group, aliases[i][1]);
    return found;
}

// Scripts read the plain output of the other commands, also where the configuration asks for JSON.
// So this list never grows.
bool cli_command_follows_setting(const struct cli_command *command)
{
    static const char *const names[] = {"agent deactivate",
                                        "agent drain",
                                        "agent gone",
                                        "agent info",
                                        "agent list",
                                        "agent reactivate",
                                        "app info",
                                        "app list",
                                        "auth can-i",
                                        "config",
                                        "events",
                                        "flags",
                                        "framework info",
                                        "framework list",
                                        "framework teardown",
                                        "framework why",
                                        "group add",
                                        "group backup",
                                        "group recover",
                                        "group remove",
                                        "group replace",
                                        "group status",
                                        "image list",
                                        "job info",
                                        "job list",
                                        "job runs",
                                        "log-level",
                                        "maintenance schedule",
                                        "maintenance start",
                                        "maintenance status",
                                        "maintenance stop",
                                        "move",
                                        "offer list",
                                        "package describe",
                                        "package install",
                                        "package list",
                                        "package update",
                                        "quota list",
                                        "quota remove",
                                        "quota set",
                                        "role list",
                                        "state",
                                        "task files",
                                        "task info",
                                        "task kill",
                                        "task list",
                                        "usage",
                                        "weight list",
                                        "weight set"};
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        if (strcmp(names[i], command->name) == 0)
            return true;
    return false;
}

static bool takes_global(const struct cli_command *command, const struct cli_flag *flag)
{
    if (strcmp(flag->name, "output") == 0)
        return command->has_output;
    if (strcmp(flag->name, "quiet") == 0)
        return command->has_ids;
    if (strcmp(flag->name, "master") == 0)
        return !command->needs_no_master || command->edits_config;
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
