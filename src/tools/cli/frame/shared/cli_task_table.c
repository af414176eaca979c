// SPDX-License-Identifier: Apache-2.0
//
// Counts and lists the master's tasks.

#include <string.h>

#include "base/mem.h"
#include "cli/frame/shared/cli_parts.h"
#include "model/node_name.h"
#include "model/task_state.h"

const Mesos__V1__TaskStatus *cli_task_last_status(const Mesos__V1__Task *task)
{
    return task->n_statuses > 0 ? task->statuses[task->n_statuses - 1] : NULL;
}

struct counting {
    struct map *counts;
    struct arena *arena;
    bool by_agent;
};

static void count_task(void *ctx, enum cli_task_list list, const Mesos__V1__Task *task)
{
    struct counting *counting = ctx;
    const char *id = counting->by_agent ? task->agent_id->value : task->framework_id->value;
    size_t *count = map_get(counting->counts, id);
    if (count == NULL) {
        count = arena_zalloc(counting->arena, sizeof(*count));
        map_put(counting->counts, id, count);
    }
    // An ended task stays in the active list until its framework acknowledges the end.
    *count += list == CLI_TASKS_ACTIVE && !task_state_is_terminal(task->state);
}

int cli_count_tasks(struct cli *cli, bool by_agent, struct map *counts, struct error *err)
{
    struct counting counting = {counts, cli->arena, by_agent};
    bool is_table = cli->output == CLI_TABLE && !cli->ids_only;
    return is_table ? cli_master_walk_tasks(cli, count_task, &counting, err) : 0;
}

struct listing {
    struct cli *cli;
    struct cli_list out;
    const struct cli_task_filter *filter;
    struct map hosts; // agent id -> its hostname
    struct map names; // framework id -> its name
    bool has_node_names;
};

static bool is_wanted(const struct cli_task_filter *f, enum cli_task_list list,
                      const Mesos__V1__Task *task)
{
    if (f->framework_id != NULL && strcmp(f->framework_id, task->framework_id->value) != 0)
        return false;
    if (f->agent_id != NULL && strcmp(f->agent_id, task->agent_id->value) != 0)
        return false;
    if (f->state != NULL) {
        AUTO_ARENA struct arena *arena = arena_new(256, 0);
        return strcmp(f->state, cli_text_state(arena, task->state)) == 0;
    }
    return f->takes_ended || (list != CLI_TASKS_COMPLETED && !task_state_is_terminal(task->state));
}

static void add_task(void *ctx, enum cli_task_list list, const Mesos__V1__Task *task)
{
    struct listing *l = ctx;
    struct cli *cli = l->cli;
    if (!is_wanted(l->filter, list, task) ||
        !cli_list_put(&l->out, task->task_id->value, &task->base))
        return;
    struct cli_table *table = l->out.table;
    const Mesos__V1__TaskStatus *status = cli_task_last_status(task);
    double since = status != NULL && status->has_timestamp ? status->timestamp : 0;
    const char *name = map_get(&l->names, task->framework_id->value);
    const Mesos__V1__AgentInfo *agent = map_get(&l->hosts, task->agent_id->value);
    cli_table_add(table, task->task_id->value);
    cli_table_add(table, cli_text_state(cli->arena, task->state));
    cli_table_add(table, cli_text_since(cli->arena, since));
    cli_table_add(table, name != NULL ? name : task->framework_id->value);
    cli_table_add(table, agent != NULL ? agent->hostname : task->agent_id->value);
    cli_table_add(
        table, cli_text_amount(cli->arena, cli_scalar(task->resources, task->n_resources, "cpus")));
    cli_table_add(table, cli_text_megabytes(cli->arena,
                                            cli_scalar(task->resources, task->n_resources, "mem")));
    if (l->has_node_names)
        cli_table_add(table, agent != NULL ? node_name_of_agent(agent) : NULL);
}

static const struct cli_column task_columns[] = {
    {"TASK", CLI_COLUMN_TEXT},      {"STATE", CLI_COLUMN_STATE}, {"SINCE", CLI_COLUMN_NUMBER},
    {"FRAMEWORK", CLI_COLUMN_TEXT}, {"HOST", CLI_COLUMN_TEXT},   {"CPUS", CLI_COLUMN_NUMBER},
    {"MEM", CLI_COLUMN_NUMBER},     {"NODE", CLI_COLUMN_TEXT}, // only in a secure cluster; scripts
                                                               // count the columns before it
};

// Fetches the framework names and hostnames that the table shows.
static int learn_names(struct listing *l, struct error *err)
{
    Mesos__V1__Master__Response__GetAgents__Agent **agents;
    Mesos__V1__Master__Response__GetFrameworks *frameworks;
    size_t count;
    int r = cli_master_agents(l->cli, &agents, &count, err);
    if (r == 0)
        r = cli_master_frameworks(l->cli, &frameworks, err);
    if (r != 0)
        return r;
    for (size_t i = 0; i < count; i++) {
        Mesos__V1__AgentInfo *info = agents[i]->agent_info;
        map_put(&l->hosts, info->id != NULL ? info->id->value : "", info);
        l->has_node_names |= node_name_find(info->attributes, info->n_attributes) != NULL;
    }
    for (size_t i = 0; i < frameworks->n_frameworks + frameworks->n_completed_frameworks; i++) {
        const Mesos__V1__FrameworkInfo *info =
            i < frameworks->n_frameworks
                ? frameworks->frameworks[i]->framework_info
                : frameworks->completed_frameworks[i - frameworks->n_frameworks]->framework_info;
        map_put(&l->names, info->id != NULL ? info->id->value : "", info->name);
    }
    return 0;
}

int cli_task_print_list(struct cli *cli, const struct cli_task_filter *filter, struct error *err)
{
    struct listing l = {.cli = cli, .filter = filter};
    int r = cli->output == CLI_TABLE && !cli->ids_only ? learn_names(&l, err) : 0;
    cli_list_open(&l.out, cli, task_columns, ARRAY_COUNT(task_columns) - !l.has_node_names);
    if (r == 0)
        r = cli_master_walk_tasks(cli, add_task, &l, err);
    map_free(&l.hosts);
    map_free(&l.names);
    if (r == 0)
        cli_list_close(&l.out, "There are no tasks.");
    return r;
}

int cli_task_table_of(struct cli *cli, const char *framework_id, const char *agent_id,
                      struct error *err)
{
    struct cli_task_filter filter = {.framework_id = framework_id, .agent_id = agent_id};
    cli_heading(cli, "Tasks");
    cli->ids_only = false; // `mesos -q agent info` gets here, and prints the table too
    return cli_task_print_list(cli, &filter, err);
}
