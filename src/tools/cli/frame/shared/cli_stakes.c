// SPDX-License-Identifier: Apache-2.0
//
// What a command checks and says before it ends tasks: in which cluster, and how many.

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/text.h"
#include "cli/frame/shared/cli_parts.h"

int cli_check_cluster(struct cli *cli, struct error *err)
{
    const char *meant = cli_flag_value(cli, "cluster-id"), *id = "";
    if (meant == NULL)
        return 0;
    int r = cli_find_cluster_id(cli, &id, err);
    if (r == 0 && strcmp(id, meant) != 0)
        return error_set(err, CLI_ERROR_FAILED,
                         "This master leads the cluster %s, not '%s'. Give that cluster's --master",
                         id, meant);
    return r;
}

const char *cli_leader_text(struct cli *cli)
{
    char text[ADDRESS_TEXT_SIZE];
    return cli->has_leader ? arena_strdup(cli->arena, address_text(&cli->leader, text))
                           : cli_master_shown(cli);
}

struct stake {
    const char *framework_id;
    const char *const *agent_ids;
    size_t agent_count, task_count;
};

static void count_task(void *ctx, enum cli_task_list list, const Mesos__V1__Task *task)
{
    struct stake *stake = ctx;
    if (list == CLI_TASKS_COMPLETED)
        return;
    if (stake->framework_id != NULL && strcmp(stake->framework_id, task->framework_id->value) == 0)
        stake->task_count++;
    for (size_t i = 0; i < stake->agent_count; i++)
        if (strcmp(stake->agent_ids[i], task->agent_id->value) == 0)
            stake->task_count++;
}

const char *cli_tasks_at_stake(struct cli *cli, const char *framework_id,
                               const char *const *agent_ids, size_t agent_count)
{
    struct stake stake = {framework_id, agent_ids, agent_count, 0};
    struct error ignored;
    if (cli_has_flag(cli, "yes") || cli_master_walk_tasks(cli, count_task, &stake, &ignored) != 0)
        return "all tasks";
    return arena_printf(cli->arena, "%zu task%s", stake.task_count,
                        stake.task_count == 1 ? "" : "s");
}

// Counts a batch job's task. An array task has at most one task on an agent.
static void count_run(void *ctx, enum cli_task_list list, const Mesos__V1__Task *task)
{
    if (text_starts_with(task->task_id->value, "Run."))
        count_task(ctx, list, task);
}

// Only warns, and asks no question, because scripts rely on the command.
void cli_warn_of_runs(struct cli *cli, const char *agent_id)
{
    enum { PAUSE_S = 5 };
    struct stake stake = {.agent_ids = &agent_id, .agent_count = 1};
    struct error ignored;
    if (cli_master_walk_tasks(cli, count_run, &stake, &ignored) != 0 || stake.task_count == 0)
        return;
    fprintf(stderr, "Warning: this drain ends %zu running job%s. `%s` lets jobs finish instead\n",
            stake.task_count, stake.task_count == 1 ? "" : "s",
            text_starts_with(cli->command->name, "node ") ? "mesos node drain --keep-tasks"
                                                          : "mesos agent deactivate");
    if (cli_has_flag(cli, "now") || !isatty(STDIN_FILENO) || !isatty(STDERR_FILENO))
        return;
    fprintf(stderr, "It begins in %d seconds. Ctrl-C stops it\n", PAUSE_S);
    sleep(PAUSE_S);
}
