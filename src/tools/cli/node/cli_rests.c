// SPDX-License-Identifier: Apache-2.0
//
// Lists and ends quarantines, in which mesos-marathon keeps work away from an agent.

#include <string.h>

#include "base/codes.h"
#include "cli/frame/shared/cli_parts.h"
#include "cli/node/cli_node.h"
#include "model/node_name.h"

static int read_rests(struct cli *cli, const struct json_tree **ret_rests, struct error *err)
{
    struct json_tree *json;
    int r = cli_app_ask(cli, "GET", "/v2/rests", NULL, &json, err);
    if (r == 0)
        *ret_rests = json_tree_get(json, "rests");
    return r;
}

static const char *text_of(struct cli *cli, const struct json_tree *rest, const char *key)
{
    return cli_clean(cli->arena, json_tree_text(rest, key));
}

static const char *name_work(struct cli *cli, const struct json_tree *rest)
{
    if (json_tree_has(rest, "work"))
        return text_of(cli, rest, "work");
    const char *text = "all work", *joint = " of ";
    JSON_TREE_FOREACH (json_tree_get(rest, "users"), user) {
        if (user->type != JSON_TREE_TEXT)
            continue;
        text = arena_printf(cli->arena, "%s%s%s", text, joint, user->text);
        joint = " and ";
    }
    return cli_clean(cli->arena, text);
}

int cli_agent_rests(struct cli *cli, struct error *err)
{
    static const struct cli_column columns[] = {{"AGENT", CLI_COLUMN_TEXT},
                                                {"HOST", CLI_COLUMN_TEXT},
                                                {"RESTS FROM", CLI_COLUMN_TEXT},
                                                {"FAILURES", CLI_COLUMN_NUMBER},
                                                {"LAST FAILURE", CLI_COLUMN_TEXT}};
    const struct json_tree *rests = NULL;
    int r = read_rests(cli, &rests, err);
    if (r != 0)
        return r;
    if (cli->output == CLI_JSON) {
        cli_app_put_json(cli, rests);
        return 0;
    }
    struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
    JSON_TREE_FOREACH (rests, rest) {
        cli_table_add(table, text_of(cli, rest, "agentId"));
        cli_table_add(table, text_of(cli, rest, "host"));
        cli_table_add(table, name_work(cli, rest));
        cli_table_addf(table, "%.0f", json_tree_number(rest, "failures"));
        cli_table_add(table, json_tree_has(rest, "message") ? text_of(cli, rest, "message")
                                                            : "(only its user and admins see it)");
    }
    cli_table_print_or(table, "No agent is quarantined");
    return 0;
}

// The agent is looked up among the quarantines, so that a login at the service is enough.
int cli_agent_wake(struct cli *cli, struct error *err)
{
    const struct json_tree *rests = NULL;
    const char *word = cli->words[0], *id = NULL;
    int r = read_rests(cli, &rests, err);
    if (r != 0)
        return r;
    struct node_search search = {.word = word, .wants_agent = true};
    struct map seen = MAP_INIT; // an agent may have several quarantines
    JSON_TREE_FOREACH (rests, rest) {
        const struct node_names names = {.hostname = json_tree_text(rest, "host"),
                                         .id = json_tree_text(rest, "agentId")};
        if (map_put(&seen, names.id, rest) == NULL)
            node_search_offer(&search, &names, rest);
    }
    map_free(&seen);
    if (search.count > 1)
        return error_set(err, CLI_ERROR_USAGE,
                         "'%s' names several agents that rest: give the whole id", word);
    Mesos__V1__Master__Response__GetAgents__Agent *agent;
    struct error ignored;
    if (search.count == 1)
        id = search.candidates[0].id;
    else if (rests->count > 0 && cli_find_agent(cli, word, &agent, &ignored) == 0) // by its address
        JSON_TREE_FOREACH (rests, rest)
            if (strcmp(json_tree_text(rest, "agentId"), agent->agent_info->id->value) == 0)
                id = agent->agent_info->id->value;
    if (id == NULL)
        return error_set(
            err, CLI_ERROR_NOT_FOUND,
            "No agent '%s' is quarantined. `mesos agent rests` lists the quarantined agents", word);
    r = cli_app_ask(cli, "DELETE", cli_app_path(cli, "/v2/rests", id, ""), NULL, NULL, err);
    if (r == 0)
        cli_done(cli, "agent_id", id, "wake", "Agent %s gets work again", id);
    return r;
}
