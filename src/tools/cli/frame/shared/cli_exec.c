// SPDX-License-Identifier: Apache-2.0
//
// Runs a program in a task's container.

#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/uuid.h"
#include "cli/frame/shared/cli_parts.h"
#include "env/env.h"

Mesos__V1__ContainerID *cli_inner_container(struct arena *arena, const char *value,
                                            const Mesos__V1__ContainerID *parent)
{
    Mesos__V1__ContainerID *id = WIRE_NEW(arena, Mesos__V1__ContainerID, mesos__v1__container_id);
    id->value = arena_strdup(arena, value);
    id->parent = (Mesos__V1__ContainerID *)(uintptr_t)parent;
    return id;
}

static Mesos__V1__ContainerInfo *make_container(struct arena *arena, const struct cli_exec *exec)
{
    bool has_oci = exec->user != NULL || exec->directory != NULL;
    if (!has_oci && !exec->is_terminal)
        return NULL;
    Mesos__V1__ContainerInfo *info =
        WIRE_NEW(arena, Mesos__V1__ContainerInfo, mesos__v1__container_info);
    info->type = MESOS__V1__CONTAINER_INFO__TYPE__MESOS;
    if (has_oci) {
        info->oci = WIRE_NEW(arena, Mesos__V1__OciInfo, mesos__v1__oci_info);
        info->oci->user = arena_strdup(arena, exec->user);
        info->oci->working_dir = arena_strdup(arena, exec->directory);
    }
    if (!exec->is_terminal)
        return info;
    info->tty_info = WIRE_NEW(arena, Mesos__V1__TTYInfo, mesos__v1__ttyinfo);
    Mesos__V1__TTYInfo__WindowSize *size =
        WIRE_NEW(arena, Mesos__V1__TTYInfo__WindowSize, mesos__v1__ttyinfo__window_size);
    if (cli_io_window_size(&size->rows, &size->columns))
        info->tty_info->window_size = size;
    return info;
}

static Mesos__V1__Environment *make_environment(struct arena *arena, const struct json_tree *given)
{
    if (given == NULL || given->count == 0)
        return NULL;
    Mesos__V1__Environment *all = WIRE_NEW(arena, Mesos__V1__Environment, mesos__v1__environment);
    all->variables = arena_calloc(arena, given->count, sizeof(*all->variables));
    JSON_TREE_FOREACH (given, pair) {
        Mesos__V1__Environment__Variable *variable =
            WIRE_NEW(arena, Mesos__V1__Environment__Variable, mesos__v1__environment__variable);
        variable->name = arena_strdup(arena, pair->key);
        variable->value = arena_strdup(arena, pair->text);
        all->variables[all->n_variables++] = variable;
    }
    return all;
}

// Waits for the container, and gets the command's exit status.
static int collect(struct cli *cli, const struct address *agent, Mesos__V1__ContainerID *id,
                   int *ret_status, struct error *err)
{
    Mesos__V1__Agent__Call__WaitContainer wait = MESOS__V1__AGENT__CALL__WAIT_CONTAINER__INIT;
    Mesos__V1__Agent__Response *response;
    wait.container_id = id;
    int r = cli_agent_call(cli, agent, AGENT_CALL(WAIT_CONTAINER, .wait_container = &wait),
                           &response, err);
    if (r < 0)
        return cli_wrap(err, r, "The command has ended, but not its status is known");
    const Mesos__V1__Agent__Response__WaitContainer *end = response->wait_container;
    if (end == NULL || !end->has_exit_status) {
        return error_set(err, CLI_ERROR_FAILED, "The command could not be run: %s",
                         end != NULL && end->message != NULL ? end->message : "no reason is known");
    }
    int status = end->exit_status;
    *ret_status = WIFSIGNALED(status) ? CLI_SIGNAL_BASE + WTERMSIG(status) : WEXITSTATUS(status);
    return 0;
}

int cli_task_exec_in(struct cli *cli, const struct address *agent,
                     const Mesos__V1__ContainerID *parent, const struct cli_exec *exec,
                     struct error *err)
{
    struct uuid uuid;
    char name[UUID_TEXT_SIZE];
    env_random(uuid.bytes, sizeof(uuid.bytes));
    uuid_text(&uuid, name);
    Mesos__V1__ContainerID *id = cli_inner_container(cli->arena, name, parent);
    Mesos__V1__Agent__Call__LaunchNestedContainerSession body =
        MESOS__V1__AGENT__CALL__LAUNCH_NESTED_CONTAINER_SESSION__INIT;
    body.container_id = id;
    body.command = WIRE_NEW(cli->arena, Mesos__V1__CommandInfo, mesos__v1__command_info);
    body.command->has_shell = true;
    body.command->shell = false;
    body.command->value = exec->words[0];
    body.command->arguments = exec->words;
    while (exec->words[body.command->n_arguments] != NULL)
        body.command->n_arguments++;
    body.command->environment = make_environment(cli->arena, exec->variables);
    body.container = make_container(cli->arena, exec);
    struct cli_io_options options = {
        .agent = agent,
        .call =
            AGENT_CALL(LAUNCH_NESTED_CONTAINER_SESSION, .launch_nested_container_session = &body),
        .container_id = id,
        .takes_input = exec->is_interactive,
        .ends_input = !exec->is_interactive && !exec->is_terminal,
        .is_terminal = exec->is_terminal,
        .lines = exec->lines,
    };
    enum cli_io_end end;
    int signal = 0;
    int status = 0;
    int r = cli_io_run(cli, &options, &end, &signal, err);
    if (r == CLI_ERROR_UNREACHABLE)
        return r;
    // The command ends when its connection closes, at the latest. Its container can be removed only
    // after that, so wait in every case.
    bool has_ended = r == 0 && end != CLI_IO_SIGNALLED;
    int waited = collect(cli, agent, id, &status, has_ended ? err : NULL);
    Mesos__V1__Agent__Call__RemoveContainer remove = MESOS__V1__AGENT__CALL__REMOVE_CONTAINER__INIT;
    remove.container_id = id;
    if (waited != CLI_ERROR_UNREACHABLE) // if this fails, the remains go with the task
        cli_agent_call(cli, agent, AGENT_CALL(REMOVE_CONTAINER, .remove_container = &remove), NULL,
                       NULL);
    if (!has_ended)
        return r < 0 ? r : CLI_SIGNAL_BASE + signal;
    return waited < 0 ? waited : status;
}
