// SPDX-License-Identifier: Apache-2.0
//
// What `mesos app` warns of: the service's own warnings, and instances that no agent is large
// enough for. Outside a stack that is no error, because a larger agent may still come.

#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "cli/app/cli_app.h"
#include "model/node_name.h"

typedef Mesos__V1__Master__Response__GetAgents__Agent agent_message;

// ---- sizes ----

static const struct kind {
    const char *name, *unit;
    double fallback, of_executor; // the service's defaults
} kinds[] = {
    {"cpus", "CPUs", 1, 0.1},
    {"mem", "MB of memory", 128, 32},
    {"disk", "MB of disk", 0, 10},
    {"gpus", "GPUs", 0, 0},
};

static double number_or(const struct json_tree *json, const char *name, double fallback)
{
    return json_tree_has(json, name) ? json_tree_number(json, name) : fallback;
}

// Returns what one instance of an app or a pod asks for.
static double asked_of(const struct json_tree *app, const struct kind *kind)
{
    bool is_pod = json_tree_has(app, "containers");
    double sum =
        is_pod ? number_or(json_tree_get(app, "executorResources"), kind->name, kind->of_executor)
               : number_or(app, kind->name, kind->fallback);
    JSON_TREE_FOREACH (json_tree_get(app, "containers"), one)
        sum += number_or(json_tree_get(one, "resources"), kind->name, kind->fallback);
    JSON_TREE_FOREACH (json_tree_get(is_pod ? app : json_tree_get(app, "container"), "volumes"),
                       one)
        if (strcmp(kind->name, "disk") == 0)
            sum += json_tree_number(json_tree_get(one, "persistent"), "size");
    return sum;
}

// The agents, which the master is asked for when they are first needed.
struct cluster {
    bool is_asked;
    agent_message **agents;
    size_t count; // 0: there are none, or the master does not tell
};

// Returns the word of a constraint "hostname IS" or "hostname CLUSTER", or NULL. An app has a
// constraint as an array, and a pod as an object.
static const char *find_node_word(const struct json_tree *constraint)
{
    const char *words[3] = {json_tree_text(constraint, "fieldName"),
                            json_tree_text(constraint, "operator"),
                            json_tree_text(constraint, "value")};
    const struct json_tree *item = constraint->type == JSON_TREE_ARRAY ? constraint->first : NULL;
    for (size_t i = 0; item != NULL && item->text != NULL && i < ARRAY_COUNT(words);
         item = item->next)
        words[i++] = item->text;
    if (strcmp(words[0] + (words[0][0] == '@'), "hostname") != 0 || words[2][0] == '\0')
        return NULL;
    return text_is_equal_nocase(words[1], "IS") || text_is_equal_nocase(words[1], "CLUSTER")
               ? words[2]
               : NULL;
}

// Returns why a constraint names no single node, or NULL.
static const char *find_bad_node(struct cli *cli, const struct cluster *cluster,
                                 const struct json_tree *app)
{
    const struct json_tree *placement =
        json_tree_has(app, "containers")
            ? json_tree_get(json_tree_get(app, "scheduling"), "placement")
            : app;
    JSON_TREE_FOREACH (json_tree_get(placement, "constraints"), constraint) {
        struct node_search search = {.word = find_node_word(constraint)};
        struct error why;
        for (size_t i = 0; search.word != NULL && i < cluster->count; i++) {
            const struct node_names names =
                node_names_of_agent(cluster->agents[i]->agent_info, cluster->agents[i]->pid);
            node_search_offer(&search, &names, NULL);
        }
        if (search.word == NULL || node_search_end(&search, &why) == 0)
            continue;
        const char *text = search.count > 0
                               ? why.text
                               : arena_printf(cli->arena, "no connected node is '%s'", search.word);
        return cli_clean(cli->arena,
                         arena_printf(cli->arena,
                                      "its constraint on the hostname lets no instance start: %s",
                                      text));
    }
    return NULL;
}

// Returns why no agent can hold an instance, or NULL.
static const char *find_lack(struct cli *cli, struct cluster *cluster, const struct json_tree *app)
{
    const double slack = 0.0005; // amounts have three decimals
    double asked[ARRAY_COUNT(kinds)], most[ARRAY_COUNT(kinds)] = {0};
    struct error ignored;
    // With --service, nobody may have told us where the master is.
    if (!cluster->is_asked && cli_flag_value(cli, "service") == NULL &&
        cli_master_agents(cli, &cluster->agents, &cluster->count, &ignored) != 0)
        cluster->count = 0;
    cluster->is_asked = true;
    if (cluster->count == 0)
        return NULL;
    const char *bad_node = find_bad_node(cli, cluster, app);
    if (bad_node != NULL)
        return bad_node;
    for (size_t k = 0; k < ARRAY_COUNT(kinds); k++)
        asked[k] = asked_of(app, &kinds[k]);
    for (size_t i = 0; i < cluster->count; i++) {
        bool fits = true;
        for (size_t k = 0; k < ARRAY_COUNT(kinds); k++) {
            double total = cli_agent_total(cluster->agents[i], kinds[k].name);
            most[k] = total > most[k] ? total : most[k];
            fits = fits && total + slack >= asked[k];
        }
        if (fits)
            return NULL;
    }
    for (size_t k = 0; k < ARRAY_COUNT(kinds); k++)
        if (most[k] + slack < asked[k])
            return arena_printf(cli->arena,
                                "an instance asks for %.12g %s, and the largest agent has %.12g",
                                asked[k], kinds[k].unit, most[k]);
    return "no single agent has all the CPUs, memory, disk and GPUs that an instance asks for";
}

static void walk(struct cli *cli, struct cluster *cluster, const struct json_tree *json)
{
    static const char *const lists[] = {"apps", "pods", "groups"};
    if (json->type == JSON_TREE_ARRAY)
        JSON_TREE_FOREACH (json, one)
            walk(cli, cluster, one);
    for (size_t i = 0; json->type == JSON_TREE_OBJECT && i < ARRAY_COUNT(lists); i++)
        walk(cli, cluster, json_tree_get(json, lists[i]));
    bool is_pod = json_tree_has(json, "containers");
    bool is_app = json_tree_has(json, "cmd") || json_tree_has(json, "args") ||
                  json_tree_has(json, "container");
    double count = number_or(is_pod ? json_tree_get(json, "scaling") : json, "instances", 1);
    const char *lack = (is_pod || is_app) && count > 0 ? find_lack(cli, cluster, json) : NULL;
    if (lack != NULL)
        fprintf(stderr, "Warning: %s: %s\n", cli_clean(cli->arena, json_tree_text(json, "id")),
                lack);
}

void cli_app_warn_of_size(struct cli *cli, const struct json_tree *json)
{
    walk(cli, &(struct cluster){0}, json);
}

int cli_app_check_sizes(struct cli *cli, const struct json_tree *apps, struct error *err)
{
    struct cluster cluster = {0};
    JSON_TREE_FOREACH (apps, app) {
        const char *lack =
            number_or(app, "instances", 1) > 0 ? find_lack(cli, &cluster, app) : NULL;
        if (lack != NULL)
            return error_set(err, CLI_ERROR_FAILED,
                             "%s: %s. Nothing was changed. Correct the file, or add --force if "
                             "such a node will come",
                             json_tree_text(app, "id"), lack);
    }
    return 0;
}

void cli_app_put_size(struct cli *cli, const struct json_tree *app)
{
    const char *lack = find_lack(cli, &(struct cluster){0}, app);
    if (lack != NULL)
        cli_field(cli, "Why", lack);
}
