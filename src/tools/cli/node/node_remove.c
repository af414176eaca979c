// SPDX-License-Identifier: Apache-2.0
//
// `mesos node remove`: says what the removal costs, and then moves the node's services, marks its
// agents gone, drops its labels and removes its machine.

#include <stdio.h>
#include <string.h>

#include "cli/frame/shared/cli_admin.h"
#include "cli/frame/shared/cli_parts.h"
#include "cli/node/cli_drain.h"
#include "cli/node/cli_node.h"
#include "model/task_state.h"

struct cost {
    const struct cli_node *node;
    size_t task_count;
    struct json_tree *volumes; // their ids
    struct json_tree *named;   // the names of the named volumes whose current copy is there
    size_t spare_count;        // of `volumes`, those that a move has left behind
    bool has_absent_agent;     // the master knows no volumes of such an agent
    bool has_silent_agent;     // it will not hear that it must kill its tasks
    // The masters that would remain. Both are 0 if the node is no master.
    size_t masters_left, masters_answering;
    const char *own_master; // in an open cluster: the address of a master on its host; or NULL
};

// ---- the cost ----

static void count_task(void *ctx, enum cli_task_list list, const Mesos__V1__Task *task)
{
    struct cost *cost = ctx;
    if (list == CLI_TASKS_COMPLETED || task_state_is_terminal(task->state))
        return;
    NODE_AGENTS_FOREACH (cost->node, agent)
        cost->task_count += strcmp(agent->id, task->agent_id->value) == 0;
}

static bool is_on_node(const struct cli_node *node, const char *member)
{
    struct address address;
    if (node->machine != NULL)
        return strcmp(member, json_tree_text(node->machine, "address")) == 0;
    return address_parse(member, 1, &address, NULL) == 0 &&
           (node_hosts_are_same(address.host, node->hostname) ||
            node_hosts_are_same(address.host, node->address));
}

static int count_masters(struct cli *cli, struct cost *cost, struct error *err)
{
    const struct cli_node *node = cost->node;
    bool is_master = cli_node_is_master(node);
    struct cli_answer answer;
    struct json_tree *view;
    if (!is_master && (node->machine != NULL || node->has_joined))
        return 0;
    int r = cli_master_get(cli, "/members", &answer, err);
    if (r == 0)
        r = json_tree_read(cli->arena, answer.body, answer.size, &view, err);
    if (r != 0)
        return is_master ? r : 0; // the masters of an open cluster may be no group
    JSON_TREE_FOREACH (json_tree_get(view, "members"), member) {
        const char *address = json_tree_text(member, "name");
        if (is_on_node(node, address)) {
            cost->own_master = is_master ? NULL : address;
        } else if (is_master && strcmp(json_tree_text(member, "role"), "joining") != 0) {
            cost->masters_left++;
            cost->masters_answering += json_tree_is_true(member, "reachable");
        }
    }
    return 0;
}

// Asks the service, which unlike the master remembers the volumes of an absent agent.
static void find_named_volumes(struct cli *cli, struct cost *cost)
{
    const struct json_tree *rows;
    struct error ignored;
    cost->named = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    if ((cost->volumes->count == 0 && !cost->has_absent_agent) ||
        cli_volume_read_rows(cli, &rows, &ignored) != 0)
        return;
    JSON_TREE_FOREACH (rows, row) {
        NODE_AGENTS_FOREACH (cost->node, agent) {
            if (strcmp(agent->id, json_tree_text(row, "agentId")) != 0)
                continue;
            cost->spare_count += strcmp(json_tree_text(row, "state"), "spare") == 0;
            if (!json_tree_has(row, "app") && !json_tree_has(row, "copyOf"))
                json_tree_add(cost->named, json_tree_copy(cli->arena, json_tree_get(row, "name")));
        }
    }
}

static bool may_have_data(const struct cost *cost)
{
    return cost->volumes->count > cost->spare_count || cost->has_absent_agent;
}

static int find_cost(struct cli *cli, struct cost *cost, struct error *err)
{
    const struct cli_node *node = cost->node;
    cost->volumes = cli_node_volumes(cli, node);
    NODE_AGENTS_FOREACH (node, agent) {
        cost->has_absent_agent |= agent->presence != AGENT_IS_REGISTERED;
        cost->has_silent_agent |= !node_agent_is_connected(agent);
    }
    find_named_volumes(cli, cost);
    int r = cli_master_walk_tasks(cli, count_task, cost, err);
    if (r == 0)
        r = count_masters(cli, cost, err);
    if (r != 0 || !cli_node_is_master(node))
        return r;
    if (cost->masters_left == 0)
        return error_set(err, CLI_ERROR_FAILED,
                         "%s is the last master: let another master join first", node->name);
    if (cost->masters_answering <= cost->masters_left / 2)
        return error_set(err, CLI_ERROR_FAILED,
                         "Without %s, only %zu of %zu masters would answer, which is no quorum. "
                         "Start or remove the masters that are down first",
                         node->name, cost->masters_answering, cost->masters_left);
    return 0;
}

static void tell_tasks_and_volumes(struct cli *cli, const struct cost *cost)
{
    size_t tasks = cost->task_count, volumes = cost->volumes->count;
    const char *how = cost->has_silent_agent ? "counted as lost. The node does not answer, so they "
                                               "may run on until you switch it off"
                      : cli_has_flag(cli, "now") ? "killed"
                                                 : "killed, after services have moved";
    if (tasks > 0)
        fprintf(stderr, "  Tasks:    %zu will be %s.\n", tasks, how);
    else
        fprintf(stderr, "  Tasks:    none%s.\n",
                cost->has_absent_agent ? " that this master knows of" : "");
    if (volumes == 0 && !cost->has_absent_agent) {
        fprintf(stderr, "  Volumes:  none.\n");
        return;
    }
    if (volumes > 0)
        fprintf(stderr, "  Volumes:  %zu: %s.\n", volumes, cli_node_join(cli, cost->volumes, ", "));
    else
        fprintf(stderr, "  Volumes:  not known while the node is away.\n");
    if (!may_have_data(cost)) {
        fprintf(stderr, "            All are spare copies, which no task needs. Their data stays "
                        "on its disks,\n"
                        "            unless you first run `mesos volume remove COPY`.\n");
        return;
    }
    if (cost->named->count == 0) {
        fprintf(stderr,
                "            Their data stays on its disks. Their apps get new, empty volumes.\n");
        return;
    }
    fprintf(stderr,
            "            Their data stays on its disks. Apps' own volumes are replaced by empty "
            "ones.\n"
            "            No task could mount these named volumes any more: %s.\n"
            "            `mesos volume move NAME NODE` saves a volume while its node answers.\n",
            cli_node_join(cli, cost->named, ", "));
}

static void tell_cost(struct cli *cli, const struct cost *cost)
{
    size_t quorum = cost->masters_left / 2 + 1;
    fprintf(stderr, "Removing node %s from the cluster of %s:\n",
            cli_clean(cli->arena, cost->node->name), cli_leader_text(cli));
    tell_tasks_and_volumes(cli, cost);
    if (cost->masters_left > 0)
        fprintf(stderr,
                "  Quorum:   %zu master%s will remain, of which %zu may fail.\n"
                "  CA:       it must change, which closes all users' connections.\n",
                cost->masters_left, cost->masters_left == 1 ? "" : "s",
                cost->masters_answering - quorum);
    if (cost->own_master != NULL)
        fprintf(stderr, "  Master:   %s stays. `mesos group remove` removes it.\n",
                cli_clean(cli->arena, cost->own_master));
}

// Asks for confirmation. --yes is not enough to give up data that happens to be on this node.
static int confirm(struct cli *cli, const struct cost *cost, struct error *err)
{
    if (may_have_data(cost) && cli_has_flag(cli, "yes") && !cli_has_flag(cli, "abandon-volumes"))
        return error_set(err, CLI_ERROR_FAILED,
                         "Node %s %s persistent volumes, so nothing was changed. To go on without "
                         "them, add --abandon-volumes",
                         cost->node->name, cost->volumes->count > 0 ? "has" : "may have");
    return cli_confirm(cli, err, "Remove node %s for good?", cost->node->name);
}

// ---- the removal ----

static int remove_agents(struct cli *cli, const struct cli_node *node, struct error *err)
{
    struct cli_drain moves = {.abandons_volumes = true};
    moves.agents = arena_calloc(cli->arena, node->agent_count + 1, sizeof(*moves.agents));
    NODE_AGENTS_FOREACH (node, agent)
        if (node_agent_is_connected(agent))
            moves.agents[moves.count++] = agent->id;
    int r = cli_drain_move(cli, &moves, err);
    Mesos__V1__AgentID id = MESOS__V1__AGENT_ID__INIT;
    Mesos__V1__Master__Call__MarkAgentGone body = MESOS__V1__MASTER__CALL__MARK_AGENT_GONE__INIT;
    body.agent_id = &id;
    NODE_AGENTS_FOREACH (node, agent) {
        id.value = arena_strdup(cli->arena, agent->id);
        if (r == 0)
            r = cli_master_call(cli, MASTER_CALL(MARK_AGENT_GONE, .mark_agent_gone = &body), NULL,
                                err);
    }
    cli_drain_end(cli, &moves);
    return r;
}

static int remove_labels(struct cli *cli, const struct cli_node *node, struct error *err)
{
    struct cli_answer answer;
    struct cli_request request = {.method = "DELETE",
                                  .target = cli_access_query(cli, "/labels", "node", node->name)};
    return cli_master_ask(cli, &request, &answer, err);
}

static int find_removable(struct cli *cli, const struct cli_node **ret_node, struct error *err)
{
    struct cli_nodes nodes;
    const struct cli_node *node;
    int r = cli_nodes_get(cli, &nodes, err);
    if (r == 0)
        r = cli_nodes_find(&nodes, cli->words[0], &node, err);
    if (r != 0)
        return r;
    if (nodes.machines_error.code != 0 && (node->has_joined || node->machine != NULL)) {
        int code =
            nodes.machines_error.code == CLI_ERROR_DENIED ? CLI_ERROR_DENIED : CLI_ERROR_FAILED;
        return error_set(err, code, "%s", nodes.machines_error.text);
    }
    NODE_AGENTS_FOREACH (node, agent) {
        bool is_named =
            node_fit_of(cli->words[0], &(struct node_names){.id = agent->id}) > NODE_FIT_GUESS;
        if (is_named && !node_agent_is_connected(agent) && node_agent_is_connected(node->agents))
            return error_set(err, CLI_ERROR_FAILED,
                             "Node %s has a new agent by now. `mesos agent gone %s` removes only "
                             "the former agent. To remove the node, give its name",
                             node->name, agent->id);
    }
    if (node->down != NULL)
        return error_set(err, CLI_ERROR_FAILED,
                         "Node %s is down for maintenance. End that with `mesos maintenance stop` "
                         "first",
                         node->name);
    *ret_node = node;
    return 0;
}

int cli_node_remove(struct cli *cli, struct error *err)
{
    struct cost cost = {0};
    int r = cli_check_cluster(cli, err);
    if (r == 0)
        r = find_removable(cli, &cost.node, err);
    if (r == 0)
        r = find_cost(cli, &cost, err);
    if (r != 0)
        return r;
    const struct cli_node *node = cost.node;
    tell_cost(cli, &cost);
    r = confirm(cli, &cost, err);
    if (r == 0)
        r = remove_agents(cli, node, err);
    if (r == 0 && node->labels->count > 0)
        r = remove_labels(cli, node, err);
    if (r != 0)
        return r;
    if (node->machine == NULL) {
        cli_done(cli, "name", node->name, "removed", "Removed the node %s.", node->name);
        return 0;
    }
    r = cli_machine_remove(cli, node->name, err);
    if (r != 0)
        return cli_wrap(err, r,
                        "Node %s has no agent now, but keeps its keys. Run the command again",
                        node->name);
    if (cli_node_is_master(node))
        cli_access_warn_of_services(cli);
    return 0;
}
