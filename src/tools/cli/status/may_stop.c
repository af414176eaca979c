// SPDX-License-Identifier: Apache-2.0
//
// `mesos status --may-stop`: what would be lost if some machines stopped now. The answer is yes
// only if nothing is in the way, and nothing is unknown.

#include <stdarg.h>
#include <string.h>

#include "cli/frame/shared/cli_parts.h"
#include "cli/status/inquiry.h"
#include "model/node_name.h"

static const char *const weight_names[] = {"note", "unknown", "no"};

static void set_text(struct arena *arena, struct json_tree *object, const char *key,
                     const char *text)
{
    json_tree_set(object, key, json_tree_new(arena, JSON_TREE_TEXT, text));
}

void inquiry_find(struct inquiry *q, enum weight weight, const char *kind, const char *command,
                  const char *format, ...)
{
    struct arena *arena = q->cli->arena;
    struct json_tree *one = json_tree_new(arena, JSON_TREE_OBJECT, NULL);
    AUTO_BUF struct buf text = BUF_INIT;
    va_list args;
    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    set_text(arena, one, "kind", kind);
    set_text(arena, one, "weight", weight_names[weight]);
    set_text(arena, one, "text", arena_strdup(arena, text.data));
    if (command != NULL)
        set_text(arena, one, "command", command);
    json_tree_add(q->findings, one);
    q->worst = weight > q->worst ? weight : q->worst;
}

// Makes a command with the node's name, or with the agent's id for JSON or if the name is
// ambiguous. Either is quoted, since an agent chooses it itself.
const char *inquiry_command(const struct inquiry *q, const char *verb, const char *agent_id)
{
    const agent_record *own = q->cli->output != CLI_JSON ? map_get(&q->stopping, agent_id) : NULL;
    const char *name = own != NULL ? node_name_of_agent(own->agent_info) : agent_id;
    for (agent_record **other = q->agents; *other != NULL; other++)
        if (*other != own && strcmp(node_name_of_agent((*other)->agent_info), name) == 0)
            name = agent_id;
    bool names_service = strcmp(verb, "drain") == 0 && cli_flag_value(q->cli, "service") != NULL;
    const char *pattern = arena_printf(q->cli->arena, "mesos node %s%s {0}", verb,
                                       names_service ? " --service={1}" : "");
    return status_fill(q->cli, pattern, name);
}

void inquiry_find_loss(struct inquiry *q, const char *kind, const char *agent_id, const char *loss,
                       const char *more)
{
    const agent_record *agent = map_get(&q->stopping, agent_id);
    // Do not advise a drain of an agent that is drained already.
    if (agent != NULL && agent_is_out(agent) && q->cli->output != CLI_JSON)
        inquiry_find(q, WEIGHT_NO, kind, NULL, "%s The node %s takes no new work, so wait.%s", loss,
                     node_name_of_agent(agent->agent_info), more);
    else
        inquiry_find(q, WEIGHT_NO, kind, inquiry_command(q, "drain --keep-tasks", agent_id),
                     "%s Keep new work off the node, and wait. `mesos node resume` undoes that.%s",
                     loss, more);
}

// ---- the answer ----

static void put_finding(const struct inquiry *q, const struct json_tree *finding, int weight)
{
    static const char *const colours[] = {NULL, "33", "31"};
    cli_print("\n");
    status_put_line(q->cli, weight_names[weight], colours[weight], json_tree_text(finding, "text"));
    status_put_command(q->cli, json_tree_text(finding, "command"));
}

static void put_text(const struct inquiry *q)
{
    static const char *const verdicts[] = {"Yes: %s may be stopped now.",
                                           "It is not known whether %s may be stopped now.",
                                           "No: %s should not be stopped now."};
    struct cli *cli = q->cli;
    AUTO_BUF struct buf names = BUF_INIT;
    for (size_t i = 0; i < cli->many_count; i++)
        buf_printf(&names, "%s%s", i > 0 ? " and " : "", cli->many[i]);
    const char *verdict = verdicts[q->worst], *gap = strstr(verdict, "%s");
    cli_say(cli, "%.*s%s%s", (int)(gap - verdict), verdict, names.data, gap + 2);
    for (int weight = WEIGHT_NO; weight >= WEIGHT_NOTE; weight--) {
        JSON_TREE_FOREACH (q->findings, one) {
            if (strcmp(json_tree_text(one, "weight"), weight_names[weight]) == 0)
                put_finding(q, one, weight);
        }
    }
}

static void put_json(const struct inquiry *q)
{
    static const char *const verdicts[] = {"yes", "unknown", "no"};
    struct arena *arena = q->cli->arena;
    struct json_tree *all = json_tree_new(arena, JSON_TREE_OBJECT, NULL);
    struct json_tree *agents = json_tree_new(arena, JSON_TREE_ARRAY, NULL);
    MAP_FOREACH (&q->stopping, entry)
        json_tree_add(agents, json_tree_new(arena, JSON_TREE_TEXT, entry->key));
    set_text(arena, all, "may_stop", verdicts[q->worst]);
    json_tree_set(all, "agents", agents);
    json_tree_set(all, "findings", q->findings);
    cli_app_put_json(q->cli, all);
}

static int inquire(struct inquiry *q, struct error *err)
{
    struct cli *cli = q->cli;
    Mesos__V1__Master__Response *response;
    size_t count, awaited;
    int r = cli_master_call(cli, MASTER_CALL(GET_MASTER), &response, err);
    if (r == 0 && response->get_master != NULL)
        q->leader = response->get_master->master_info;
    if (r == 0)
        r = cli_master_known_agents(cli, &q->agents, &count, &awaited, err);
    for (size_t i = 0; r == 0 && i < cli->many_count; i++)
        r = inquiry_add_machine(q, cli->many[i], err);
    if (r != 0)
        return r;
    inquiry_sort_agents(q);
    inquiry_check_quorums(q);
    if (q->stopping.count == 0)
        return 0;
    inquiry_ask_service(q);
    inquiry_check_jobs(q);
    r = inquiry_check_tasks(q, err);
    inquiry_check_apps(q);
    return r;
}

int status_may_stop(const struct roll_call *roll, struct error *err)
{
    static const int statuses[] = {CLI_DONE, CLI_DOUBTFUL, CLI_FAILED};
    struct cli *cli = roll->cli;
    struct inquiry q = {
        .roll = roll, .cli = cli, .findings = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL)};
    if (roll->leader == NULL)
        return error_set(err, CLI_ERROR_UNREACHABLE,
                         "No master leads, so stop nothing now. `mesos status` says what is wrong");
    int r = inquire(&q, err);
    if (r == 0 && cli->output == CLI_JSON)
        put_json(&q);
    else if (r == 0)
        put_text(&q);
    map_free(&q.hosts);
    map_free(&q.stopping);
    map_free(&q.serving);
    map_free(&q.told);
    map_free(&q.apps);
    return r != 0 ? r : statuses[q.worst];
}
