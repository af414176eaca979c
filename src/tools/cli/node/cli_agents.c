// SPDX-License-Identifier: Apache-2.0
//
// The `mesos agent` commands.

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/codes.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/timer.h"
#include "cli/frame/cli_commands.h"
#include "cli/frame/shared/cli_parts.h"
#include "cli/node/cli_drain.h"
#include "cli/node/cli_node.h"
#include "model/attributes.h"
#include "model/node_name.h"
#include "model/task_state.h"
#include "model/trouble_machine.h"
#include "wire/json_tree.h"

typedef Mesos__V1__Master__Response__GetAgents__Agent agent_message;

static const char *id_of(const agent_message *agent)
{
    return agent->agent_info->id != NULL ? agent->agent_info->id->value : "";
}

static bool is_idle_unplanned(const agent_message *agent)
{
    return !agent->active && !agent->deactivated;
}

// Collects why connected agents take no tasks, by their ids. The operator API does not tell that.
static void find_obstacles(struct cli *cli, agent_message *const *agents, size_t count,
                           struct map *obstacles)
{
    struct cli_answer answer;
    struct json_tree *all;
    struct error ignored;
    size_t first = 0;
    while (first < count && !is_idle_unplanned(agents[first]))
        first++;
    if (first == count || cli_master_get(cli, "/slaves?brief=true", &answer, &ignored) != 0 ||
        json_tree_read(cli->arena, answer.body, answer.size, &all, &ignored) < 0)
        return;
    JSON_TREE_FOREACH (json_tree_get(all, "slaves"), one)
        if (json_tree_has(one, "obstacle") && !json_tree_is_true(one, "disconnected"))
            map_put(obstacles, json_tree_text(one, "id"), (void *)(uintptr_t)one);
}

// Returns the agent as /slaves has it, if it has an obstacle; or NULL.
static const struct json_tree *find_obstacle(struct cli *cli, agent_message *agent)
{
    struct map obstacles = MAP_INIT;
    find_obstacles(cli, &agent, 1, &obstacles);
    const struct json_tree *obstacle = map_get(&obstacles, id_of(agent));
    map_free(&obstacles);
    return obstacle;
}

// `obstacle` is from find_obstacle().
static const char *state_of(const agent_message *agent, const struct json_tree *obstacle)
{
    if (agent->drain_info != NULL)
        return agent->drain_info->state == MESOS__V1__DRAIN_STATE__DRAINED ? "drained" : "draining";
    if (agent->has_deactivated && agent->deactivated)
        return "deactivated";
    if (agent->active)
        return "active";
    if (obstacle == NULL)
        return "disconnected";
    enum code cause = code_of_name(json_tree_text(obstacle, "obstacle_code"));
    return cause == CODE_DISK_FULL ? "disk_full" : "blocked";
}

static const char *used_of(struct cli *cli, const agent_message *agent, const char *name,
                           const char *(*text)(struct arena *arena, double value))
{
    double used = cli_scalar(agent->allocated_resources, agent->n_allocated_resources, name);
    double total = cli_scalar(agent->total_resources, agent->n_total_resources, name);
    return arena_printf(cli->arena, "%s/%s", text(cli->arena, used), text(cli->arena, total));
}

// Collects the ids of the agents of Apache Mesos. Masters without /move name none.
static void find_old_agents(struct cli *cli, struct map *ids)
{
    struct cli_answer answer;
    struct json_tree *move;
    struct error ignored;
    if (cli_master_get(cli, "/move", &answer, &ignored) != 0 ||
        json_tree_read(cli->arena, answer.body, answer.size, &move, &ignored) < 0)
        return;
    JSON_TREE_FOREACH (json_tree_get(move, "mesos_agents"), id)
        if (id->type == JSON_TREE_TEXT)
            map_put(ids, id->text, cli);
}

static const char *version_of(struct cli *cli, const agent_message *agent, const struct map *old)
{
    if (agent->version == NULL || !map_has(old, id_of(agent)))
        return agent->version;
    return arena_printf(cli->arena, "%s (Apache Mesos)", agent->version);
}

// ---- list ----

static void add_agent(struct cli *cli, struct cli_table *table, const agent_message *agent,
                      const size_t *task_count, const struct map *old,
                      const struct json_tree *obstacle)
{
    cli_table_add(table, id_of(agent));
    cli_table_add(table, agent->agent_info->hostname);
    cli_table_add(table, state_of(agent, obstacle));
    cli_table_add(table, used_of(cli, agent, "cpus", cli_text_amount));
    cli_table_add(table, used_of(cli, agent, "mem", cli_text_megabytes));
    cli_table_add(table, used_of(cli, agent, "disk", cli_text_megabytes));
    cli_table_addf(table, "%zu", task_count != NULL ? *task_count : 0);
    const Mesos__V1__TimeInfo *since =
        agent->reregistered_time != NULL ? agent->reregistered_time : agent->registered_time;
    cli_table_add(table, cli_text_since(cli->arena, cli_seconds(since)));
    cli_table_add(table, version_of(cli, agent, old));
}

static void add_awaited(struct cli_table *table, const agent_message *agent, size_t column_count)
{
    const char *const cells[] = {id_of(agent), agent->agent_info->hostname, "awaited"};
    for (size_t i = 0; i < column_count; i++)
        cli_table_add(table, i < ARRAY_COUNT(cells) ? cells[i] : "-");
}

static bool has_node_names(agent_message *const *agents, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (node_name_of_agent(agents[i]->agent_info) != agents[i]->agent_info->hostname)
            return true;
    return false;
}

// They get no rows: a script would take those for working agents.
static void note_unreachable(struct cli *cli)
{
    struct cli_unreachable *agents;
    size_t count = cli_unreachable_agents(cli, &agents);
    cli_flush();
    for (size_t i = 0; i < count; i++)
        fprintf(stderr, "Agent %s is unreachable\n", agents[i].title);
}

static int run_agent_list(struct cli *cli, struct error *err)
{
    static const struct cli_column columns[] = {
        {"ID", CLI_COLUMN_ID},        {"HOST", CLI_COLUMN_TEXT},    {"STATE", CLI_COLUMN_STATE},
        {"CPUS", CLI_COLUMN_NUMBER},  {"MEM", CLI_COLUMN_NUMBER},   {"DISK", CLI_COLUMN_NUMBER},
        {"TASKS", CLI_COLUMN_NUMBER}, {"SINCE", CLI_COLUMN_NUMBER}, {"VERSION", CLI_COLUMN_TEXT},
        {"NODE", CLI_COLUMN_TEXT}, // only in a secure cluster; scripts count the columns before it
    };
    agent_message **agents;
    size_t count, awaited = 0;
    int r = cli_master_known_agents(cli, &agents, &count, &awaited, err);
    if (r != 0)
        return r;
    struct cli_list list;
    bool has_names = has_node_names(agents, count + awaited);
    cli_list_open(&list, cli, columns, ARRAY_COUNT(columns) - !has_names);
    struct map counts = MAP_INIT, old = MAP_INIT, obstacles = MAP_INIT;
    find_old_agents(cli, &old);
    if (cli->output != CLI_JSON && !cli->ids_only)
        find_obstacles(cli, agents, count, &obstacles);
    r = cli_count_tasks(cli, true, &counts, err);
    for (size_t i = 0; r == 0 && i < count; i++) {
        const char *id = id_of(agents[i]);
        if (!cli_list_put(&list, id, &agents[i]->base))
            continue;
        add_agent(cli, list.table, agents[i], map_get(&counts, id), &old, map_get(&obstacles, id));
        if (has_names)
            cli_table_add(list.table, node_name_of_agent(agents[i]->agent_info));
    }
    // Scripts count the ids or the JSON to see whether all agents are back.
    bool shows_awaited = r == 0 && cli->output != CLI_JSON && !cli->ids_only;
    for (size_t i = count; shows_awaited && i < count + awaited; i++) {
        add_awaited(list.table, agents[i], ARRAY_COUNT(columns) - 1);
        if (has_names)
            cli_table_add(list.table, node_name_of_agent(agents[i]->agent_info));
    }
    map_free(&old);
    map_free(&obstacles);
    map_free(&counts);
    if (r == 0)
        cli_list_close(&list, "There are no agents.");
    if (r == 0 && !cli->ids_only)
        note_unreachable(cli);
    return r;
}

// ---- info ----

static void put_drain(struct cli *cli, const agent_message *agent)
{
    if (agent->drain_info == NULL)
        return;
    const Mesos__V1__DrainConfig *config = agent->drain_info->config;
    if (config->max_grace_period != NULL) {
        AUTO_BUF struct buf text = BUF_INIT;
        text_put_duration(&text, config->max_grace_period->nanoseconds);
        cli_fieldf(cli, "Drain", "grace at most %s%s", text.data,
                   config->mark_gone ? ", then marked gone" : "");
    } else {
        cli_field(cli, "Drain", config->mark_gone ? "then marked gone" : "each task's own grace");
    }
    cli_field(cli, "Drain began",
              cli_text_time(cli->arena, cli_seconds(agent->estimated_drain_start_time)));
}

static void put_agent(struct cli *cli, agent_message *agent)
{
    struct arena *arena = cli->arena;
    const Mesos__V1__AgentInfo *info = agent->agent_info;
    const char *at = agent->pid != NULL ? strchr(agent->pid, '@') : NULL;
    cli_field(cli, "Id", id_of(agent));
    cli_field(cli, "Node", node_name_find(info->attributes, info->n_attributes));
    cli_field(cli, "Host", info->hostname);
    cli_field(cli, "Address", at != NULL ? at + 1 : NULL);
    const struct json_tree *obstacle = find_obstacle(cli, agent);
    cli_field(cli, "State", state_of(agent, obstacle));
    if (obstacle != NULL)
        cli_fieldf(cli, "Takes no tasks", "%s. `mesos status` says what helps.",
                   json_tree_text(obstacle, "obstacle"));
    put_drain(cli, agent);
    struct map old = MAP_INIT;
    find_old_agents(cli, &old);
    cli_field(cli, "Version", version_of(cli, agent, &old));
    map_free(&old);
    cli_field(cli, "Registered", cli_text_time(arena, cli_seconds(agent->registered_time)));
    cli_field(cli, "Reregistered", cli_text_time(arena, cli_seconds(agent->reregistered_time)));
    if (info->domain != NULL && info->domain->fault_domain != NULL) {
        cli_fieldf(cli, "Domain", "%s, %s", info->domain->fault_domain->region->name,
                   info->domain->fault_domain->zone->name);
    }
    AUTO_BUF struct buf attributes = BUF_INIT;
    for (size_t i = 0; i < info->n_attributes; i++) {
        if (strcmp(info->attributes[i]->name, NODE_NAME_ATTRIBUTE) == 0)
            continue;
        buf_printf(&attributes, "%s%s:", attributes.size > 0 ? "; " : "",
                   info->attributes[i]->name);
        attribute_put_text(info->attributes[i], &attributes);
    }
    cli_field(cli, "Attributes", attributes.data);
    cli_field(cli, "Resources",
              cli_text_resources(arena, agent->total_resources, agent->n_total_resources));
    cli_field(cli, "Allocated",
              cli_text_resources(arena, agent->allocated_resources, agent->n_allocated_resources));
    cli_field(cli, "Offered",
              cli_text_resources(arena, agent->offered_resources, agent->n_offered_resources));
}

static int run_agent_info(struct cli *cli, struct error *err)
{
    agent_message *agent;
    int r = cli_find_agent(cli, cli->words[0], &agent, err);
    if (r != 0)
        return r;
    if (cli->output == CLI_JSON) {
        cli_json_put(&agent->base);
        return 0;
    }
    put_agent(cli, agent);
    return cli_task_table_of(cli, NULL, id_of(agent), err);
}

// ---- operations ----

// Resolves the first word to an agent id. An unknown word that looks like a whole id is used as it
// is, because the master doesn't list unreachable agents.
static int resolve(struct cli *cli, Mesos__V1__AgentID *ret_id, struct error *err)
{
    agent_message *agent;
    int r = cli_find_known_agent(cli, cli->words[0], &agent, err);
    bool looks_whole = strstr(cli->words[0], "-S") != NULL && strlen(cli->words[0]) > 36;
    if (r == CLI_ERROR_NOT_FOUND && looks_whole) {
        ret_id->value = cli->words[0];
        return 0;
    }
    if (r == 0)
        ret_id->value = (char *)(uintptr_t)id_of(agent);
    return r;
}

// Sends a call about the agent `id`, and reports it.
static int send_call(struct cli *cli, const Mesos__V1__Master__Call *call, const char *id,
                     const char *text, struct error *err)
{
    int r = cli_master_call(cli, call, NULL, err);
    if (r == 0)
        cli_done(cli, "agent_id", id, cli_command_word(cli->command), "Agent %s %s", id, text);
    return r;
}

static int run_agent_drain(struct cli *cli, struct error *err)
{
    Mesos__V1__AgentID id = MESOS__V1__AGENT_ID__INIT;
    Google__Protobuf__Duration grace = GOOGLE__PROTOBUF__DURATION__INIT;
    Mesos__V1__Master__Call__DrainAgent drain = MESOS__V1__MASTER__CALL__DRAIN_AGENT__INIT;
    const char *text = cli_flag_value(cli, "grace");
    int64_t ns = 0;
    int r = text != NULL ? cli_read_duration("grace", text, &ns, err) : 0;
    if (r == 0)
        r = cli_check_cluster(cli, err);
    if (r == 0)
        r = resolve(cli, &id, err);
    if (r != 0)
        return r;
    if (text != NULL) {
        grace.seconds = ns / NS_PER_S;
        grace.nanos = (int32_t)(ns % NS_PER_S);
        drain.max_grace_period = &grace;
    }
    drain.agent_id = &id;
    drain.has_mark_gone = drain.mark_gone = cli_has_flag(cli, "mark-gone");
    struct cli_drain moves = {
        .agents = (const char *[]){id.value}, .count = 1, .grace_ns = text != NULL ? &ns : NULL};
    cli_warn_of_runs(cli, id.value);
    r = cli_drain_refuse_windows(cli, &moves, err);
    if (r == 0)
        r = cli_drain_move(cli, &moves, err);
    if (r == 0)
        r = send_call(cli, MASTER_CALL(DRAIN_AGENT, .drain_agent = &drain), id.value, "is draining",
                      err);
    cli_drain_end(cli, &moves);
    return r;
}

static int run_agent_deactivate(struct cli *cli, struct error *err)
{
    Mesos__V1__AgentID id = MESOS__V1__AGENT_ID__INIT;
    Mesos__V1__Master__Call__DeactivateAgent body = MESOS__V1__MASTER__CALL__DEACTIVATE_AGENT__INIT;
    const Mesos__V1__Master__Call *call = MASTER_CALL(DEACTIVATE_AGENT, .deactivate_agent = &body);
    body.agent_id = &id;
    int r = resolve(cli, &id, err);
    return r != 0 ? r : send_call(cli, call, id.value, "is deactivated", err);
}

static int run_agent_reactivate(struct cli *cli, struct error *err)
{
    Mesos__V1__AgentID id = MESOS__V1__AGENT_ID__INIT;
    Mesos__V1__Master__Call__ReactivateAgent body = MESOS__V1__MASTER__CALL__REACTIVATE_AGENT__INIT;
    const Mesos__V1__Master__Call *call = MASTER_CALL(REACTIVATE_AGENT, .reactivate_agent = &body);
    body.agent_id = &id;
    int r = resolve(cli, &id, err);
    if (r != 0)
        return r;
    r = send_call(cli, call, id.value, "is active again", err);
    // As Mesos does, the master answers so for an agent that is away, though it has stored the
    // change.
    if (r == 0 || cli->status != 409 || err->cause != CODE_AGENT_AWAY)
        return r;
    cli_done(cli, "agent_id", id.value, cli_command_word(cli->command),
             "Agent %s is away, and takes tasks once it is back", id.value);
    return 0;
}

static int confirm_gone(struct cli *cli, const char *id, struct error *err)
{
    agent_message *agent = NULL;
    if (cli_has_flag(cli, "yes"))
        return 0;
    struct error ignored;
    bool is_listed = cli_agent_of(cli, id, &agent, &ignored) == 0;
    // The master does not tell whether a drained or deactivated agent is connected.
    const char *state = is_listed ? state_of(agent, NULL) : "not connected";
    if (is_listed && find_obstacle(cli, agent) != NULL)
        state = "connected";
    return cli_confirm(
        cli, err, "Mark agent %s as gone for good at the master %s? It is %s, and %s will end.", id,
        cli_leader_text(cli), strcmp(state, "active") == 0 ? "connected" : state,
        cli_tasks_at_stake(cli, NULL, &id, 1));
}

static int run_agent_gone(struct cli *cli, struct error *err)
{
    Mesos__V1__AgentID id = MESOS__V1__AGENT_ID__INIT;
    Mesos__V1__Master__Call__MarkAgentGone body = MESOS__V1__MASTER__CALL__MARK_AGENT_GONE__INIT;
    const Mesos__V1__Master__Call *call = MASTER_CALL(MARK_AGENT_GONE, .mark_agent_gone = &body);
    body.agent_id = &id;
    int r = cli_check_cluster(cli, err);
    if (r == 0)
        r = resolve(cli, &id, err);
    if (r == 0)
        r = confirm_gone(cli, id.value, err);
    return r != 0 ? r : send_call(cli, call, id.value, "is gone for good", err);
}

// ---- the commands ----

const struct cli_command cli_agent_commands[] = {
    {.name = "agent list",
     .summary = "List the nodes' agents.",
     .help = "Shows each agent's total and allocated resources, and whether the agent is active. "
             "The table also has the agents that a new leader still awaits. Unreachable agents "
             "have no row. Without -q, standard error names up to 1,000 of them, each with its "
             "full id, and its host if the master knows that.",
     .examples = {{"agent list", "all agents"},
                  {"agent list -q", "only the agents' ids"},
                  {"agent list -o json", "all details, one agent per line"}},
     .has_output = true,
     .has_ids = true,
     .run = run_agent_list},
    {.name = "agent info",
     .summary = "Show one agent, and the tasks on it.",
     .help = "AGENT is an id, a prefix of an id, the last part of an id (S3), or a name, host name "
             "or address from `mesos node list`. For an unreachable or awaited agent, the command "
             "fails, and gives its full id.",
     .words = {ONE("AGENT", CLI_AGENT)},
     .examples = {{"agent info S3", "by the last part of its id"},
                  {"agent info node7.example.org -o json", "by its hostname, for a script"}},
     .has_output = true,
     .run = run_agent_info},
    {.name = "agent drain",
     .summary = "Move services off a node, and kill its other tasks.",
     .help = "First mesos-marathon starts replacements for the instances of its apps, and the "
             "command waits for them. It refuses if an app would fall below its "
             "minimumHealthCapacity, or lose its last instance. Then the master stops offering the "
             "agent's resources and kills the remaining tasks. That ends running jobs, too; `mesos "
             "agent deactivate` lets them finish. The agent stays "
             "drained until you run `mesos agent reactivate`. `mesos agent info` shows when "
             "draining has finished.",
     .words = {ONE("AGENT", CLI_AGENT)},
     .flags = {{'g', "grace", "DURATION", "Limit each task's grace period to this duration.", NULL,
                0},
               {0, "mark-gone", NULL,
                "After draining, mark the agent as gone, as `agent gone` does.", NULL, 0},
               IN_CLUSTER,
               DRAIN_FLAGS,
               AT_SERVICE},
     .examples = {{"agent drain S3", "each task gets the grace period that it asked for"},
                  {"agent drain S3 --grace=2mins", "limit the grace period to two minutes"},
                  {"agent drain S3 --now", "only send Mesos' call DRAIN_AGENT"},
                  {"agent drain S3 --mark-gone", "the machine will not come back"}},
     .has_output = true,
     .has_ids = true,
     .run = run_agent_drain},
    {.name = "agent deactivate",
     .summary = "Stop offering an agent's resources. Its tasks keep running.",
     .help = "The agent stays deactivated until you run `mesos agent reactivate`, even after a "
             "master failover.",
     .words = {ONE("AGENT", CLI_AGENT)},
     .examples = {{"agent deactivate S3", "keep new tasks off the agent"}},
     .has_output = true,
     .has_ids = true,
     .run = run_agent_deactivate},
    {.name = "agent reactivate",
     .summary = "Undo drain or deactivate.",
     .help = "The agent's resources are offered again. An agent that is away takes tasks once it "
             "is back.",
     .words = {ONE("AGENT", CLI_AGENT)},
     .examples = {{"agent reactivate S3", "put the agent back into service"}},
     .has_output = true,
     .has_ids = true,
     .run = run_agent_reactivate},
    {.name = "agent rests",
     .summary = "List quarantined agents, on which tasks keep failing (mesos-marathon).",
     .help = "mesos-marathon quarantines an agent on which work fails that succeeds elsewhere. The "
             "quarantine clears once a task succeeds there again.",
     .flags = {AT_SERVICE},
     .examples = {{"agent rests", "which agents rest, from what, and why"}},
     .has_output = true,
     .run = cli_agent_rests},
    {.name = "agent wake",
     .summary = "Release an agent from quarantine, after you have repaired it.",
     .help = "AGENT is an id, the last part of an id (S3), or a hostname from `mesos agent rests`.",
     .words = {ONE("AGENT", CLI_AGENT)},
     .flags = {AT_SERVICE},
     .examples = {{"agent wake S3", "give it work again at once"}},
     .has_output = true,
     .run = cli_agent_wake},
    {.name = "agent gone",
     .summary = "Mark an agent as permanently gone.",
     .help = "The agent's tasks become TASK_GONE_BY_OPERATOR at once. The master never accepts its "
             "id again, and tells the agent to shut down if it still runs. You cannot undo this. "
             "Instances with persistent volumes there get new, empty volumes. The machine can "
             "return as a new agent, with the file `meta/new_agent` in its work directory. "
             "To name an unreachable or replaced agent, give its full id.",
     .words = {ONE("AGENT", CLI_AGENT)},
     .flags = {YES, IN_CLUSTER},
     .examples = {{"agent gone S3", "ask for confirmation first"},
                  {"agent gone S3 --yes", "skip the confirmation"}},
     .has_output = true,
     .has_ids = true,
     .run = run_agent_gone},
    {0},
};
