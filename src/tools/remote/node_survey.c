// SPDX-License-Identifier: Apache-2.0
//
// Joins what the master knows of agents, machines, maintenance and labels into one record for each
// node.

#include <stdlib.h>
#include <string.h>

#include "base/codes.h"
#include "base/map.h"
#include "model/trouble_machine.h"
#include "remote/cli_access.h"
#include "remote/node_survey.h"

struct survey {
    struct cli *cli;
    struct map nodes; // name -> struct cli_node
};

int cli_node_get_json(struct cli *cli, const char *target, struct json_tree **ret_json,
                      struct error *err)
{
    struct cli_answer answer;
    int r = cli_master_get(cli, target, &answer, err);
    if (r == 0 && json_tree_read(cli->arena, answer.body, answer.size, ret_json, err) != 0)
        return cli_wrap(err, CLI_ERROR_FAILED, "The master's response cannot be read");
    return r;
}

// Returns a null value if the master lacks the route or refuses it.
static const struct json_tree *get_member(struct cli *cli, const char *target, const char *key,
                                          struct error *err)
{
    struct json_tree *json = json_tree_new(cli->arena, JSON_TREE_NULL, NULL);
    struct error own = {0};
    if (cli_node_get_json(cli, target, &json, &own) != 0 && err != NULL)
        *err = own;
    return json_tree_get(json, key);
}

static struct cli_node *add_node(struct survey *s, const char *name)
{
    struct cli_node *node = map_get(&s->nodes, name);
    if (node == NULL) {
        node = arena_zalloc(s->cli->arena, sizeof(*node));
        node->name = name;
        node->labels = json_tree_new(s->cli->arena, JSON_TREE_NULL, NULL);
        map_put(&s->nodes, name, node);
    }
    return node;
}

// ---- the sources ----

static void add_agent(struct survey *s, const struct json_tree *json, enum agent_presence presence)
{
    const char *id = json_tree_text(json, "id"), *hostname = json_tree_get(json, "hostname")->text;
    const char *name = json_tree_get(json_tree_get(json, "attributes"), NODE_NAME_ATTRIBUTE)->text;
    struct cli_node *node = add_node(s, name != NULL ? name : hostname != NULL ? hostname : id);
    const char *at = strchr(json_tree_text(json, "pid"), '@');
    struct address address;
    node->has_joined |= name != NULL;
    if (node->hostname == NULL)
        node->hostname = hostname;
    if (node->address == NULL && at != NULL && address_parse(at + 1, 1, &address, NULL) == 0)
        node->address = arena_strdup(s->cli->arena, address.host);
    struct node_agent **last = &node->agents;
    while (*last != NULL)
        last = &(*last)->next;
    *last = arena_zalloc(s->cli->arena, sizeof(**last));
    **last = (struct node_agent){.presence = presence, .json = json, .id = id};
    node->agent_count++;
}

static void add_machines(struct survey *s, struct error *refusal)
{
    const struct json_tree *machines = get_member(s->cli, "/meseta/machines", "machines", refusal);
    if (refusal->code == CLI_ERROR_DENIED)
        machines = cli_machines_of_roster(s->cli->arena);
    JSON_TREE_FOREACH (machines, machine) {
        struct cli_node *node = add_node(s, json_tree_text(machine, "name"));
        const struct json_tree *host = json_tree_get(machine, "hosts")->first;
        node->machine = machine;
        if (node->address == NULL && host != NULL)
            node->address = host->text;
    }
}

// A master without "down_nodes" tells only the host name and address of a machine that is down.
static void add_down_machines(struct survey *s, const struct json_tree *agents)
{
    const struct json_tree *all =
        json_tree_has(agents, "down_nodes")
            ? json_tree_get(agents, "down_nodes")
            : get_member(s->cli, "/maintenance/status", "down_machines", NULL);
    JSON_TREE_FOREACH (all, id) {
        const char *hostname = json_tree_text(id, "hostname"), *ip = json_tree_text(id, "ip");
        const char *name = json_tree_get(id, "name")->text;
        struct cli_node *node = add_node(s, name != NULL          ? name
                                            : hostname[0] != '\0' ? hostname
                                                                  : ip);
        node->down = id;
        if (node->hostname == NULL && hostname[0] != '\0')
            node->hostname = hostname;
        if (node->address == NULL && ip[0] != '\0')
            node->address = ip;
    }
}

// Labels whose node the master has forgotten count as a node, so that they can be removed.
static void add_labels(struct survey *s)
{
    JSON_TREE_FOREACH (get_member(s->cli, "/labels", "nodes", NULL), one)
        if (one->key != NULL)
            add_node(s, one->key)->labels = json_tree_get(one, "labels");
}

static int compare_nodes(const void *a, const void *b)
{
    return strverscmp((*(struct cli_node *const *)a)->name, (*(struct cli_node *const *)b)->name);
}

int cli_nodes_get(struct cli *cli, struct cli_nodes *ret_nodes, struct error *err)
{
    static const char *const lists[] = {[AGENT_IS_REGISTERED] = "slaves",
                                        [AGENT_IS_AWAITED] = "recovered_slaves",
                                        [AGENT_IS_UNREACHABLE] = "unreachable_slaves"};
    struct survey s = {.cli = cli};
    struct cli_nodes nodes = {0};
    struct json_tree *agents;
    int r = cli_node_get_json(cli, "/slaves?brief=true", &agents, err);
    if (r != 0)
        return r;
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++)
        JSON_TREE_FOREACH (json_tree_get(agents, lists[i]), one)
            add_agent(&s, one, (enum agent_presence)i);
    add_machines(&s, &nodes.machines_error);
    add_down_machines(&s, agents);
    add_labels(&s);
    nodes.items = arena_calloc(cli->arena, s.nodes.count + 1, sizeof(struct cli_node *));
    MAP_FOREACH (&s.nodes, entry)
        nodes.items[nodes.count++] = entry->value;
    map_free(&s.nodes);
    qsort(nodes.items, nodes.count, sizeof(struct cli_node *), compare_nodes);
    *ret_nodes = nodes;
    return 0;
}

// ---- finding ----

int cli_nodes_find(const struct cli_nodes *nodes, const char *word,
                   const struct cli_node **ret_node, struct error *err)
{
    struct node_search search = {.word = word};
    for (size_t i = 0; i < nodes->count; i++) {
        struct cli_node *node = nodes->items[i];
        struct node_names names = {node->name, node->hostname, node->address, NULL};
        node_search_offer(&search, &names, node);
        NODE_AGENTS_FOREACH (node, agent) {
            names.hostname = json_tree_get(agent->json, "hostname")->text;
            names.address = json_tree_get(agent->json, "pid")->text;
            names.id = agent->id;
            node_search_offer(&search, &names, node);
        }
    }
    if (search.count == 0)
        return error_set(err, CLI_ERROR_NOT_FOUND,
                         "There is no node '%s'. `mesos node list` has their names", word);
    int r = node_search_end(&search, err);
    if (r == 0)
        *ret_node = search.found;
    return r;
}

int cli_node_find(struct cli *cli, const char *word, const struct cli_node **ret_node,
                  struct error *err)
{
    struct cli_nodes nodes;
    int r = cli_nodes_get(cli, &nodes, err);
    return r != 0 ? r : cli_nodes_find(&nodes, word, ret_node, err);
}

// ---- a node ----

bool node_agent_is_connected(const struct node_agent *agent)
{
    return agent->presence == AGENT_IS_REGISTERED &&
           !json_tree_is_true(agent->json, "disconnected");
}

static const char *state_of(const struct node_agent *agent)
{
    const struct json_tree *json = agent->json;
    if (agent->presence != AGENT_IS_REGISTERED)
        return agent->presence == AGENT_IS_AWAITED ? "awaited" : "unreachable";
    if (!node_agent_is_connected(agent))
        return "disconnected";
    if (json_tree_has(json, "drain_info"))
        return strcmp(json_tree_text(json_tree_get(json, "drain_info"), "state"), "DRAINED") == 0
                   ? "drained"
                   : "draining";
    if (json_tree_is_true(json, "deactivated"))
        return "deactivated";
    if (json_tree_has(json, "obstacle"))
        return code_of_name(json_tree_text(json, "obstacle_code")) == CODE_DISK_FULL ? "disk_full"
                                                                                     : "blocked";
    return json_tree_is_true(json, "active") ? "active" : "disconnected";
}

// Of several registered agents, one that is out of service counts.
const char *cli_node_state(const struct cli_node *node)
{
    if (node->agents == NULL)
        return node->down != NULL ? "maintenance" : "no_agent";
    NODE_AGENTS_FOREACH (node, agent)
        if (agent->presence == AGENT_IS_REGISTERED && strcmp(state_of(agent), "active") != 0)
            return state_of(agent);
    return state_of(node->agents);
}

// The roster lists only masters, and gives them no kind.
bool cli_node_is_master(const struct cli_node *node)
{
    return node->machine != NULL && strcmp(json_tree_text(node->machine, "kind"), "agent") != 0;
}

struct json_tree *cli_node_volumes(struct cli *cli, const struct cli_node *node)
{
    struct json_tree *ids = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    NODE_AGENTS_FOREACH (node, agent) {
        JSON_TREE_FOREACH (json_tree_get(agent->json, "reserved_resources_full"), role) {
            JSON_TREE_FOREACH (role, resource) {
                const struct json_tree *disk = json_tree_get(resource, "disk");
                const char *id = json_tree_get(json_tree_get(disk, "persistence"), "id")->text;
                if (id != NULL)
                    json_tree_add(ids, json_tree_new(cli->arena, JSON_TREE_TEXT, id));
            }
        }
    }
    return ids;
}
