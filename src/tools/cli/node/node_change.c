// SPDX-License-Identifier: Apache-2.0
//
// `mesos node label`, `drain` and `resume`.

#include <string.h>

#include "base/codes.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/timer.h"
#include "cli/frame/shared/cli_parts.h"
#include "cli/node/cli_drain.h"
#include "cli/node/cli_node.h"
#include "remote/cli_access.h"

// ---- label ----

static int read_change(struct arena *arena, const char *word, Mesos__V1__Label **ret_label,
                       struct error *err)
{
    size_t size = strcspn(word, "=");
    bool is_removal = word[size] == '\0' && text_ends_with(word, "-");
    if (word[size] == '\0' && !is_removal)
        return error_set(err, CLI_ERROR_USAGE,
                         "'%s' is no label: write KEY=VALUE to set a label, or KEY- to remove it",
                         word);
    Mesos__V1__Label *label = WIRE_NEW(arena, Mesos__V1__Label, mesos__v1__label);
    label->key = arena_strndup(arena, word, size - is_removal);
    label->value = is_removal ? NULL : arena_strdup(arena, word + size + 1);
    *ret_label = label;
    return 0;
}

static int send_labels(struct cli *cli, const struct cli_node *node,
                       const Mesos__V1__Labels *changes, struct error *err)
{
    AUTO_BUF struct buf body = BUF_INIT;
    struct cli_answer answer;
    wire_json_encode(&changes->base, &body);
    struct cli_request request = {.target = cli_access_query(cli, "/labels", "node", node->name),
                                  .content_type = "application/json",
                                  .body = body.data,
                                  .body_size = body.size};
    int r = cli_master_ask(cli, &request, &answer, err);
    struct error ignored;
    if (r == CLI_ERROR_NOT_FOUND && cli_master_get(cli, "/labels", &answer, &ignored) == r)
        return error_set(err, CLI_ERROR_FAILED, "Apache's master keeps no labels");
    return r;
}

static void print_labels(struct cli *cli, const struct cli_node *node, bool is_changed)
{
    struct json_tree *labels = cli_node_labels(cli, node);
    struct json_tree *all = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
    json_tree_set(all, "name", json_tree_new(cli->arena, JSON_TREE_TEXT, node->name));
    json_tree_set(all, "labels", labels);
    if (cli->output == CLI_JSON)
        cli_app_put_json(cli, all);
    else if (labels->count == 0)
        cli_say(cli, "Node %s has no labels", cli_clean(cli->arena, node->name));
    else if (is_changed)
        cli_say(cli, "Node %s has the labels %s", cli_clean(cli->arena, node->name),
                cli_node_join(cli, labels, " "));
    else
        JSON_TREE_FOREACH (labels, one)
            cli_print("%s=%s\n", cli_clean(cli->arena, one->key), cli_clean(cli->arena, one->text));
}

int cli_node_label(struct cli *cli, struct error *err)
{
    Mesos__V1__Labels changes = MESOS__V1__LABELS__INIT;
    const struct cli_node *node;
    changes.labels = arena_calloc(cli->arena, cli->word_count, sizeof(Mesos__V1__Label *));
    int r = 0;
    for (size_t i = 1; r == 0 && i < cli->word_count; i++)
        r = read_change(cli->arena, cli->words[i], &changes.labels[changes.n_labels++], err);
    if (r == 0)
        r = cli_node_find(cli, cli->words[0], &node, err);
    if (r == 0 && changes.n_labels > 0)
        r = send_labels(cli, node, &changes, err);
    if (r == 0 && changes.n_labels > 0)
        r = cli_node_find(cli, cli->words[0], &node, err);
    if (r == 0)
        print_labels(cli, node, changes.n_labels > 0);
    return r;
}

// ---- drain ----

static int find_with_agents(struct cli *cli, const struct cli_node **ret_node, struct error *err)
{
    const struct cli_node *node;
    int r = cli_node_find(cli, cli->words[0], &node, err);
    if (r != 0)
        return r;
    if (node->agents == NULL && node->down != NULL)
        return error_set(err, CLI_ERROR_FAILED,
                         "Node %s is down for maintenance. `mesos maintenance stop` ends that",
                         node->name);
    if (node->agents == NULL)
        return error_set(err, CLI_ERROR_FAILED,
                         "Node %s has no agent, so it takes no tasks. Start mesos-slave there",
                         node->name);
    *ret_node = node;
    return 0;
}

static int deactivate(struct cli *cli, const struct cli_node *node, struct error *err)
{
    static const char *const others[] = {"grace", "now", "allow-downtime", "timeout"};
    for (size_t i = 0; i < ARRAY_COUNT(others); i++)
        if (cli_has_flag(cli, others[i]))
            return error_set(err, CLI_ERROR_USAGE,
                             "--keep-tasks kills no task, so it takes no --%s", others[i]);
    Mesos__V1__AgentID id = MESOS__V1__AGENT_ID__INIT;
    Mesos__V1__Master__Call__DeactivateAgent body = MESOS__V1__MASTER__CALL__DEACTIVATE_AGENT__INIT;
    body.agent_id = &id;
    NODE_AGENTS_FOREACH (node, agent) {
        id.value = arena_strdup(cli->arena, agent->id);
        int r = cli_master_call(cli, MASTER_CALL(DEACTIVATE_AGENT, .deactivate_agent = &body), NULL,
                                err);
        if (r != 0)
            return r;
    }
    cli_done(cli, "name", node->name, "drain",
             "Node %s takes no new tasks, and its tasks keep running. `mesos node resume` undoes "
             "that",
             node->name);
    return 0;
}

static int send_drains(struct cli *cli, const struct cli_drain *moves, struct error *err)
{
    Mesos__V1__AgentID id = MESOS__V1__AGENT_ID__INIT;
    Google__Protobuf__Duration grace = GOOGLE__PROTOBUF__DURATION__INIT;
    Mesos__V1__Master__Call__DrainAgent body = MESOS__V1__MASTER__CALL__DRAIN_AGENT__INIT;
    body.agent_id = &id;
    if (moves->grace_ns != NULL) {
        grace.seconds = *moves->grace_ns / NS_PER_S;
        grace.nanos = (int32_t)(*moves->grace_ns % NS_PER_S);
        body.max_grace_period = &grace;
    }
    int r = 0;
    for (size_t i = 0; r == 0 && i < moves->count; i++) {
        id.value = arena_strdup(cli->arena, moves->agents[i]);
        r = cli_master_call(cli, MASTER_CALL(DRAIN_AGENT, .drain_agent = &body), NULL, err);
    }
    return r;
}

int cli_node_drain(struct cli *cli, struct error *err)
{
    const struct cli_node *node;
    const char *grace = cli_flag_value(cli, "grace");
    int64_t grace_ns = 0;
    int r = grace != NULL ? cli_read_duration("grace", grace, &grace_ns, err) : 0;
    if (r == 0)
        r = cli_check_cluster(cli, err);
    if (r == 0)
        r = find_with_agents(cli, &node, err);
    if (r != 0)
        return r;
    if (cli_has_flag(cli, "keep-tasks"))
        return deactivate(cli, node, err);
    struct cli_drain moves = {.grace_ns = grace != NULL ? &grace_ns : NULL};
    moves.agents = arena_calloc(cli->arena, node->agent_count, sizeof(*moves.agents));
    NODE_AGENTS_FOREACH (node, agent) {
        moves.agents[moves.count++] = agent->id;
        cli_warn_of_runs(cli, agent->id);
    }
    r = cli_drain_refuse_windows(cli, &moves, err);
    if (r == 0)
        r = cli_drain_move(cli, &moves, err);
    if (r == 0)
        r = send_drains(cli, &moves, err);
    cli_drain_end(cli, &moves);
    if (r == 0)
        cli_done(cli, "name", node->name, "drain",
                 "Node %s is draining. `mesos node resume` gives it tasks again", node->name);
    return r;
}

// ---- resume ----

// Returns 1 if the agent was not out of service.
static int reactivate(struct cli *cli, const struct node_agent *agent, struct error *err)
{
    Mesos__V1__AgentID id = MESOS__V1__AGENT_ID__INIT;
    Mesos__V1__Master__Call__ReactivateAgent body = MESOS__V1__MASTER__CALL__REACTIVATE_AGENT__INIT;
    bool is_registered = agent->presence == AGENT_IS_REGISTERED;
    if (is_registered && !json_tree_is_true(agent->json, "deactivated"))
        return 1;
    id.value = arena_strdup(cli->arena, agent->id);
    body.agent_id = &id;
    int r =
        cli_master_call(cli, MASTER_CALL(REACTIVATE_AGENT, .reactivate_agent = &body), NULL, err);
    // The master lists no state of an agent that is away, so only its refusal tells it.
    if (r != 0 && cli->status == 400 && err->cause == CODE_AGENT_ACTIVE)
        return 1;
    if (r != 0 && cli->status == 400 && err->cause == CODE_AGENT_DRAINING)
        return error_set(err, r,
                         "The drain has not finished. Try again when `mesos node list` shows the "
                         "node as drained");
    return r != 0 && cli->status == 409 && err->cause == CODE_AGENT_AWAY ? 0 : r;
}

// Returns whether mesos-marathon had quarantined the agent. The cluster may have no such service.
static bool release(struct cli *cli, const struct node_agent *agent)
{
    struct json_tree *json;
    struct error ignored;
    if (cli_app_ask(cli, "GET", "/v2/rests", NULL, &json, &ignored) != 0)
        return false;
    JSON_TREE_FOREACH (json_tree_get(json, "rests"), rest)
        if (strcmp(json_tree_text(rest, "agentId"), agent->id) == 0)
            return cli_app_ask(cli, "DELETE", cli_app_path(cli, "/v2/rests", agent->id, ""), NULL,
                               NULL, &ignored) == 0;
    return false;
}

// Refuses while a drain moves instances at mesos-marathon, of which the master knows nothing yet.
static int check_not_moving(struct cli *cli, const struct cli_node *node, struct error *err)
{
    struct error ignored;
    NODE_AGENTS_FOREACH (node, agent)
        if (cli_app_ask(cli, "GET", cli_app_path(cli, "/v2/drains", agent->id, ""), NULL, NULL,
                        &ignored) == 0)
            return error_set(err, CLI_ERROR_FAILED,
                             "The drain has not finished: it is moving instances. Wait for the "
                             "command that drains the node, or interrupt it. An interrupted drain "
                             "ends after a minute");
    return 0;
}

int cli_node_resume(struct cli *cli, struct error *err)
{
    const struct cli_node *node;
    bool was_out = false;
    int r = find_with_agents(cli, &node, err);
    if (r == 0)
        r = check_not_moving(cli, node, err);
    if (r != 0)
        return r;
    NODE_AGENTS_FOREACH (node, agent) {
        if ((r = reactivate(cli, agent, err)) < 0)
            return r;
        was_out |= r == 0;
        was_out |= release(cli, agent);
    }
    if ((r = cli_node_find(cli, cli->words[0], &node, err)) != 0)
        return r;
    const char *state = cli_node_state(node);
    if (strcmp(state, "active") != 0)
        cli_done(
            cli, "name", node->name, "resume",
            "Node %s is not drained, but takes no tasks while it is %s. `mesos status` says why",
            node->name, state);
    else
        cli_done(cli, "name", node->name, "resume", "Node %s %s", node->name,
                 was_out ? "takes tasks again" : "was not drained, and takes tasks");
    return 0;
}
