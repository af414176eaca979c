// SPDX-License-Identifier: Apache-2.0
//
// mesos task list, info, kill.

#include <string.h>

#include "base/mem.h"
#include "cli/frame/cli_commands.h"
#include "cli/task/cli_task.h"
#include "model/node_name.h"

// ---- list ----

static int run_task_list(struct cli *cli, struct error *err)
{
    struct cli_task_filter filter = {
        .takes_ended = cli_has_flag(cli, "all"),
        .state = cli_flag_value(cli, "state"),
    };
    const char *agent = cli_flag_value(cli, "agent");
    int r = cli_find_framework_id(cli, &filter.framework_id, err);
    if (r == 0 && agent != NULL) {
        Mesos__V1__Master__Response__GetAgents__Agent *found;
        r = cli_find_agent(cli, agent, &found, err);
        filter.agent_id = r == 0 ? found->agent_info->id->value : NULL;
    }
    return r != 0 ? r : cli_task_print_list(cli, &filter, err);
}

// ---- info ----

static void put_statuses(struct cli *cli, const Mesos__V1__Task *task)
{
    static const struct cli_column columns[] = {{"STATE", CLI_COLUMN_STATE},
                                                {"SINCE", CLI_COLUMN_TEXT},
                                                {"REASON", CLI_COLUMN_TEXT},
                                                {"MESSAGE", CLI_COLUMN_TEXT}};
    if (task->n_statuses == 0)
        return;
    cli_heading(cli, "States");
    struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
    for (size_t i = 0; i < task->n_statuses; i++) {
        const Mesos__V1__TaskStatus *status = task->statuses[i];
        const char *reason =
            status->has_reason
                ? wire_enum_name(&mesos__v1__task_status__reason__descriptor, (int)status->reason)
                : NULL;
        cli_table_add(table, cli_text_state(cli->arena, status->state));
        cli_table_add(table,
                      status->has_timestamp ? cli_text_time(cli->arena, status->timestamp) : NULL);
        cli_table_add(table, reason);
        cli_table_add(table, status->message);
    }
    cli_table_print(table);
}

static void put_addresses(struct cli *cli, const Mesos__V1__Task *task)
{
    const Mesos__V1__ContainerStatus *status = cli_task_container_status(task);
    if (status == NULL)
        return;
    AUTO_BUF struct buf out = BUF_INIT;
    for (size_t i = 0; i < status->n_network_infos; i++) {
        const Mesos__V1__NetworkInfo *network = status->network_infos[i];
        for (size_t j = 0; j < network->n_ip_addresses; j++) {
            if (network->ip_addresses[j]->ip_address != NULL) {
                buf_printf(&out, "%s%s", out.size > 0 ? ", " : "",
                           network->ip_addresses[j]->ip_address);
            }
        }
    }
    cli_field(cli, "Addresses", out.data);
    cli_field(cli, "Container", cli_text_container_id(cli->arena, status->container_id));
}

static void put_labels(struct cli *cli, const Mesos__V1__Task *task)
{
    AUTO_BUF struct buf out = BUF_INIT;
    for (size_t i = 0; task->labels != NULL && i < task->labels->n_labels; i++) {
        const Mesos__V1__Label *label = task->labels->labels[i];
        buf_printf(&out, "%s%s%s%s", i > 0 ? ", " : "", label->key, label->value != NULL ? "=" : "",
                   label->value != NULL ? label->value : "");
    }
    cli_field(cli, "Labels", out.data);
}

// The service's task "shop_web.instance-..." belongs to /shop/web. Returns NULL for other tasks.
static const char *find_app_id(struct cli *cli, const char *task_id)
{
    const char *end = strstr(task_id, ".instance-");
    char *id = arena_printf(cli->arena, "/%.*s", end != NULL ? (int)(end - task_id) : 0, task_id);
    for (char *at = id; (at = strchr(at, '_')) != NULL;)
        *at = '/';
    // Those of jobs and runs have a capital letter, which no app's id has.
    return end != NULL && id[strspn(id, "abcdefghijklmnopqrstuvwxyz0123456789-./")] == '\0' ? id
                                                                                            : NULL;
}

static int run_task_info(struct cli *cli, struct error *err)
{
    Mesos__V1__Task *task;
    int r = cli_find_task(cli, &task, err);
    if (r != 0)
        return r;
    if (cli->output == CLI_JSON) {
        cli_json_put(&task->base);
        return 0;
    }
    const Mesos__V1__TaskStatus *status = cli_task_last_status(task);
    Mesos__V1__Master__Response__GetAgents__Agent *agent;
    bool has_agent = cli_agent_of(cli, task->agent_id->value, &agent, NULL) == 0;
    cli_field(cli, "Id", task->task_id->value);
    cli_field(cli, "Name", task->name);
    cli_field(cli, "App", find_app_id(cli, task->task_id->value));
    cli_field(cli, "State", cli_text_state(cli->arena, task->state));
    if (status != NULL && status->has_healthy)
        cli_field(cli, "Healthy", status->healthy ? "yes" : "no");
    cli_field(cli, "Framework", task->framework_id->value);
    cli_field(cli, "Executor", task->executor_id != NULL ? task->executor_id->value : NULL);
    cli_field(cli, "Agent", task->agent_id->value);
    const Mesos__V1__AgentInfo *info = has_agent ? agent->agent_info : NULL;
    cli_field(cli, "Host", has_agent ? info->hostname : NULL);
    cli_field(cli, "Node", has_agent ? node_name_find(info->attributes, info->n_attributes) : NULL);
    cli_field(cli, "User", task->user);
    cli_field(cli, "Resources", cli_text_resources(cli->arena, task->resources, task->n_resources));
    put_addresses(cli, task);
    put_labels(cli, task);
    put_statuses(cli, task);
    return 0;
}

// ---- kill ----

static int run_task_kill(struct cli *cli, struct error *err)
{
    const Mesos__V1__Task *task;
    const Mesos__V1__ContainerID *container;
    struct address address;
    int r = cli_find_container(cli, &task, &container, &address, err);
    if (r != 0)
        return r;
    const char *id = task->task_id->value;
    bool is_shared = container->parent == NULL && task->executor_id != NULL &&
                     strcmp(task->executor_id->value, id) != 0;
    r = cli_confirm(cli, err, "Kill the container of task %s at the master %s%s?", id,
                    cli_leader_text(cli), is_shared ? ", with all tasks of its executor" : "");
    if (r != 0)
        return r;
    Mesos__V1__Agent__Call__KillContainer body = MESOS__V1__AGENT__CALL__KILL_CONTAINER__INIT;
    body.container_id = (Mesos__V1__ContainerID *)(uintptr_t)container;
    r = cli_agent_call(cli, &address, AGENT_CALL(KILL_CONTAINER, .kill_container = &body), NULL,
                       err);
    if (r == 0)
        cli_done(cli, "task_id", id, "kill", "The container of task %s is killed", id);
    return r;
}

// ---- the commands ----

#define FRAMEWORK_FLAG                                                                             \
    {'f', "framework", "ID", "List only tasks of this framework.", NULL, CLI_FRAMEWORK}

const struct cli_command cli_task_commands[] = {
    {.name = "task list",
     .summary = "List tasks.",
     .help = "By default, the list shows the tasks that have not ended. The master remembers a "
             "limited number of completed tasks for each framework.",
     .flags = {{'a', "all", NULL, "Include completed ones.", NULL, 0},
               {'s', "state", "STATE", "List only tasks in this state, including completed ones.",
                "staging starting running killing finished failed killed error lost dropped "
                "unreachable gone gone_by_operator unknown",
                CLI_CHOICE},
               FRAMEWORK_FLAG,
               {0, "agent", "AGENT", "List only tasks on this agent.", NULL, CLI_AGENT}},
     .examples = {{"task list", "the tasks that have not ended"},
                  {"task list --state=failed --framework=marathon",
                   "the failed tasks of one framework"},
                  {"task list --agent=S3 -q", "ids of the tasks on an agent"},
                  {"task list --all -o json", "all details, one task per line"}},
     .has_output = true,
     .has_ids = true,
     .run = run_task_list},
    {.name = "task info",
     .summary = "Show one task: its states, its node and its allocated resources.",
     .help = "TASK is an id, a prefix of an id, a name, or the id of its app, such as shop/web.",
     .words = {ONE("TASK", CLI_TASK)},
     .flags = {OF_FRAMEWORK},
     .examples = {{"task info web.5", "by a prefix of its id"},
                  {"task info web.5 -o json", "the JSON from the master"}},
     .has_output = true,
     .run = run_task_info},
    {.name = "task logs",
     .summary = "Print a task's output.",
     .help = "The command prints the task's standard output, or another file from its sandbox. "
             "With --follow, it prints new output until the task ends. If it cannot reach the "
             "agent, it reads the file through the master. --stderr leaves out the executor's "
             "routine lines, and --file=stderr has them.",
     .words = {ONE("TASK", CLI_TASK)},
     .flags = {{'f', "follow", NULL, "Keep printing as the file grows.", NULL, 0},
               {'n', "lines", "NUMBER", "Start with the last NUMBER lines.", NULL, 0},
               {'e', "stderr", NULL, "Print standard error instead of standard output.", NULL, 0},
               {0, "file", "PATH", "Print this file from the sandbox.", NULL, 0},
               OF_FRAMEWORK},
     .examples = {{"task logs web.5", "all of its standard output"},
                  {"task logs -f -n 20 web.5", "the last 20 lines, then new output"},
                  {"task logs --stderr web.5", "standard error instead"},
                  {"task logs --file=log/access.log web.5", "a file that it wrote"}},
     .has_output = true,
     .run = cli_task_logs},
    {.name = "task files",
     .summary = "List the files in a task's sandbox, or download one.",
     .help = "PATH is a directory in the sandbox. With --get, PATH is a file, and the command "
             "writes it unchanged to standard output.",
     .words = {ONE("TASK", CLI_TASK), OPTIONAL("PATH", CLI_TEXT)},
     .flags = {{'g', "get", NULL, "Write the file PATH to standard output.", NULL, 0},
               OF_FRAMEWORK},
     .examples = {{"task files web.5", "list the sandbox"},
                  {"task files web.5 log", "list a subdirectory"},
                  {"task files web.5 core.gz --get > core.gz", "download a file"}},
     .has_output = true,
     .has_ids = true,
     .run = cli_task_files},
    {.name = "task exec",
     .summary = "Run a command inside a running task's container.",
     .help = "COMMAND runs with the task's files, environment and limits. No shell interprets it, "
             "so use `sh -c '...'` if you need one. Put flags before TASK. The exit status is that "
             "of COMMAND, 128 + N if signal N ended it, or 125 if it could not be run. COMMAND "
             "ends when this program exits. You need a direct connection to the agent.",
     .words = {ONE("TASK", CLI_TASK), MANY("COMMAND", CLI_TEXT, false)},
     .flags = {{'i', "interactive", NULL, "Forward standard input to the command.", NULL, 0},
               {'t', "tty", NULL, "Give the command a terminal.", NULL, 0},
               OF_FRAMEWORK},
     .examples = {{"task exec web.5 ps aux", "one command"},
                  {"task exec -it web.5 bash", "a shell"},
                  {"task exec -i web.5 sh -c 'cat > in.sql' < dump.sql",
                   "copy a file into the container"}},
     .passes_rest = true,
     .has_output = true,
     .runs_program = true,
     .run = cli_task_exec},
    {.name = "task attach",
     .summary = "Attach to the terminal or the session of a running task.",
     .help = "The command shows the task's new output and forwards standard input to the task. The "
             "task must have been launched with a terminal (tty_info). For other tasks, use `task "
             "logs`. Press ctrl-p ctrl-q to detach and leave the task running. --container selects "
             "a nested container, such as another user's `task exec` session.",
     .words = {ONE("TASK", CLI_TASK)},
     .flags = {{0, "no-stdin", NULL, "Do not forward standard input.", NULL, 0},
               {0, "container", "ID",
                "Attach to this container, which is nested in the task's container.", NULL, 0},
               OF_FRAMEWORK},
     .examples = {{"task attach repl", "detach with ctrl-p ctrl-q"},
                  {"task attach --no-stdin repl", "watch the output without sending input"}},
     .has_output = true,
     .run = cli_task_attach},
    {.name = "task kill",
     .summary = "Kill a task's container.",
     .help = "Only a task's own framework can kill it gracefully. This command kills the task's "
             "container on the agent, without a grace period. The framework is told that the task "
             "failed, and may launch it again. For a task in a pod, the command kills the task's "
             "nested container. For any other task, it kills the executor's container, which ends "
             "all tasks of that executor. Use `framework teardown` to remove a framework "
             "permanently, or `agent drain` to move tasks off an agent.",
     .words = {ONE("TASK", CLI_TASK)},
     .flags = {OF_FRAMEWORK, YES},
     .examples = {{"task kill web.5", "ask for confirmation first"},
                  {"task kill web.5 --yes", "skip the confirmation"}},
     .has_output = true,
     .has_ids = true,
     .run = run_task_kill},
    {0},
};
