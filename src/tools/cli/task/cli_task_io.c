// SPDX-License-Identifier: Apache-2.0
//
// mesos task exec, attach.

#include <stdio.h>
#include <unistd.h>

#include "cli/task/cli_task.h"

int cli_task_exec(struct cli *cli, struct error *err)
{
    struct address agent;
    const Mesos__V1__ContainerID *parent;
    const struct cli_exec exec = {
        .words = cli->words + 1,
        .is_interactive = cli_has_flag(cli, "interactive"),
        .is_terminal = cli_has_flag(cli, "tty"),
    };
    int r = cli_find_container(cli, NULL, &parent, &agent, err);
    return r != 0 ? r : cli_task_exec_in(cli, &agent, parent, &exec, err);
}

int cli_task_attach(struct cli *cli, struct error *err)
{
    struct address agent;
    const Mesos__V1__ContainerID *container;
    const char *inner = cli_flag_value(cli, "container");
    int r = cli_find_container(cli, NULL, &container, &agent, err);
    if (r != 0)
        return r;
    if (inner != NULL)
        container = cli_inner_container(cli->arena, inner, container);
    Mesos__V1__Agent__Call__AttachContainerOutput body =
        MESOS__V1__AGENT__CALL__ATTACH_CONTAINER_OUTPUT__INIT;
    body.container_id = (Mesos__V1__ContainerID *)(uintptr_t)container;
    bool takes_input = !cli_has_flag(cli, "no-stdin");
    struct cli_io_options options = {
        .agent = &agent,
        .call = AGENT_CALL(ATTACH_CONTAINER_OUTPUT, .attach_container_output = &body),
        .container_id = container,
        .takes_input = takes_input,
        .is_terminal = takes_input && isatty(STDIN_FILENO),
        .may_detach = true,
    };
    enum cli_io_end end;
    int signal = 0;
    r = cli_io_run(cli, &options, &end, &signal, err);
    if (r != 0)
        return r;
    if (end == CLI_IO_DETACHED)
        fprintf(stderr, "mesos: detached; the task goes on\n");
    return end == CLI_IO_SIGNALLED ? CLI_SIGNAL_BASE + signal : 0;
}
