// SPDX-License-Identifier: Apache-2.0
//
// Finds the task that the first word names, its container and its sandbox.

#include "cli/frame/shared/cli_parts.h"
#include "model/task_state.h"

int cli_find_framework_id(struct cli *cli, const char **ret_id, struct error *err)
{
    const char *wanted = cli_flag_value(cli, "framework");
    Mesos__V1__Master__Response__GetFrameworks__Framework *found = NULL;
    bool is_completed;
    int r = wanted != NULL ? cli_find_framework(cli, wanted, &found, &is_completed, err) : 0;
    *ret_id = found != NULL ? found->framework_info->id->value : NULL;
    return r;
}

int cli_find_task(struct cli *cli, Mesos__V1__Task **ret_task, struct error *err)
{
    const char *framework_id;
    int r = cli_find_framework_id(cli, &framework_id, err);
    return r != 0 ? r : cli_find_task_in(cli, cli->words[0], framework_id, ret_task, err);
}

int cli_find_container(struct cli *cli, const Mesos__V1__Task **ret_task,
                       const Mesos__V1__ContainerID **ret_container, struct address *ret_agent,
                       struct error *err)
{
    Mesos__V1__Task *task;
    Mesos__V1__Master__Response__GetAgents__Agent *agent;
    int r = cli_find_task(cli, &task, err);
    if (r != 0)
        return r;
    if (task_state_is_terminal(task->state)) {
        return error_set(err, CLI_ERROR_FAILED, "The task %s has ended already: %s",
                         task->task_id->value, cli_text_state(cli->arena, task->state));
    }
    *ret_container = cli_task_container(task);
    if (*ret_container == NULL) {
        return error_set(err, CLI_ERROR_FAILED, "The task %s has no container yet",
                         task->task_id->value);
    }
    r = cli_agent_of(cli, task->agent_id->value, &agent, err);
    if (r == 0)
        r = cli_agent_address(agent, ret_agent, err);
    if (ret_task != NULL)
        *ret_task = task;
    return r;
}

int cli_task_check_path(const char *path, struct error *err)
{
    if (path[0] == '/') {
        return error_set(err, CLI_ERROR_USAGE,
                         "'%s' is absolute: a path within the sandbox is wanted", path);
    }
    return 0;
}

int cli_task_open_sandbox(struct cli *cli, struct cli_sandbox *ret_sandbox, struct error *err)
{
    Mesos__V1__Task *task;
    int r = cli_find_task(cli, &task, err);
    return r != 0 ? r : cli_sandbox_open(cli, task, ret_sandbox, err);
}
