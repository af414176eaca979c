// SPDX-License-Identifier: Apache-2.0
//
// `mesos node list` and `mesos node info`.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/shared/cli_parts.h"
#include "cli/node/cli_node.h"

static const char *const amount_names[] = {"cpus", "mem", "disk", "gpus"};

static void set_text(struct cli *cli, struct json_tree *object, const char *key, const char *text)
{
    if (text != NULL)
        json_tree_set(object, key, json_tree_new(cli->arena, JSON_TREE_TEXT, text));
}

// ---- what there is to say ----

// The master writes the number 10 as 10.0.
static const char *attribute_text(struct cli *cli, const struct json_tree *value)
{
    return value->type == JSON_TREE_NUMBER ? cli_text_amount(cli->arena, strtod(value->text, NULL))
                                           : value->text;
}

struct json_tree *cli_node_labels(struct cli *cli, const struct cli_node *node)
{
    struct json_tree *labels = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
    NODE_AGENTS_FOREACH (node, agent)
        JSON_TREE_FOREACH (json_tree_get(agent->json, "attributes"), one)
            if (one->key != NULL && strcmp(one->key, NODE_NAME_ATTRIBUTE) != 0)
                set_text(cli, labels, one->key, attribute_text(cli, one));
    JSON_TREE_FOREACH (node->labels, one)
        set_text(cli, labels, json_tree_text(one, "key"), json_tree_get(one, "value")->text);
    return labels;
}

const char *cli_node_join(struct cli *cli, const struct json_tree *texts, const char *separator)
{
    AUTO_BUF struct buf out = BUF_INIT;
    JSON_TREE_FOREACH (texts, one) {
        buf_puts(&out, one != texts->first ? separator : "");
        if (texts->type == JSON_TREE_OBJECT)
            buf_printf(&out, "%s=", one->key);
        buf_puts(&out, one->text);
    }
    return out.size > 0 ? cli_clean(cli->arena, arena_strdup(cli->arena, out.data)) : "";
}

// `list` is "resources" or "used_resources".
static double sum_of(const struct cli_node *node, const char *list, const char *name)
{
    double sum = 0;
    NODE_AGENTS_FOREACH (node, agent)
        sum += json_tree_number(json_tree_get(agent->json, list), name);
    return sum;
}

// Whether it is a persistent volume, or is reserved beside the volumes of an app's instance.
static bool is_for_volumes(const struct json_tree *resource)
{
    const struct json_tree *last = json_tree_get(resource, "reservations")->last;
    last = last != NULL ? last : json_tree_get(resource, "reservation");
    JSON_TREE_FOREACH (json_tree_get(json_tree_get(last, "labels"), "labels"), label)
        if (strcmp(json_tree_text(label, "key"), "marathon_task_id") == 0)
            return true;
    return json_tree_has(json_tree_get(resource, "disk"), "persistence");
}

static double sum_for_volumes(const struct json_tree *resources, const char *name)
{
    double sum = 0;
    JSON_TREE_FOREACH (resources, one)
        if (strcmp(json_tree_text(one, "name"), name) == 0 && is_for_volumes(one))
            sum += json_tree_number(json_tree_get(one, "scalar"), "value");
    return sum;
}

// Sums what is reserved for volumes. With `is_used`, only what tasks hold, and so no named volume.
static double reserved_for_volumes(const struct cli_node *node, const char *name, bool is_used)
{
    double sum = 0;
    NODE_AGENTS_FOREACH (node, agent) {
        if (is_used)
            sum += sum_for_volumes(json_tree_get(agent->json, "used_resources_full"), name);
        else
            JSON_TREE_FOREACH (json_tree_get(agent->json, "reserved_resources_full"), role)
                sum += sum_for_volumes(role, name);
    }
    return sum;
}

static const char *amount_text(struct cli *cli, const char *name, double amount)
{
    bool is_size = strcmp(name, "mem") == 0 || strcmp(name, "disk") == 0;
    return is_size ? cli_text_megabytes(cli->arena, amount) : cli_text_amount(cli->arena, amount);
}

// Counts what tasks use, and what volumes keep from other tasks. Returns NULL if the node has none
// of it, or if that is not known.
static const char *use_of(struct cli *cli, const struct cli_node *node, const char *name)
{
    double total = sum_of(node, "resources", name), used = sum_of(node, "used_resources", name);
    double idle = reserved_for_volumes(node, name, false) - reserved_for_volumes(node, name, true);
    if (total == 0)
        return NULL;
    return arena_printf(cli->arena, "%s/%s", amount_text(cli, name, idle > 0 ? used + idle : used),
                        amount_text(cli, name, total));
}

static const char *explain_use(struct cli *cli, const struct cli_node *node, const char *name)
{
    const char *use = use_of(cli, node, name);
    double reserved = reserved_for_volumes(node, name, false);
    if (use == NULL || reserved == 0)
        return use;
    return arena_printf(cli->arena, "%s (%s reserved for volumes)", use,
                        amount_text(cli, name, reserved));
}

static const char *kind_of(const struct cli_node *node)
{
    return cli_node_is_master(node) ? "master" : "agent";
}

static const char *obstacle_of(const struct cli_node *node)
{
    NODE_AGENTS_FOREACH (node, agent)
        if (node_agent_is_connected(agent) && json_tree_has(agent->json, "obstacle"))
            return json_tree_text(agent->json, "obstacle");
    return NULL;
}

// Asks the node's agent, through the master. Returns NULL without --releases or an answer.
static const char *ask_release(struct cli *cli, const struct cli_node *node)
{
    struct json_tree *json;
    struct error why;
    if (!cli_has_flag(cli, "releases") || node->agents == NULL ||
        !node_agent_is_connected(node->agents))
        return NULL;
    const char *target = cli_app_path(cli, "/agent", node->agents->id, "/version");
    if (cli_node_get_json(cli, target, &json, &why) != 0) {
        fprintf(stderr, "Warning: the release of %s is not known: %s\n",
                cli_clean(cli->arena, node->name), cli_clean(cli->arena, why.text));
        return NULL;
    }
    return json_tree_has(json, "meseta_version") ? json_tree_text(json, "meseta_version")
                                                 : "Apache Mesos";
}

static struct json_tree *list_agent_ids(struct cli *cli, const struct cli_node *node)
{
    struct json_tree *ids = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    NODE_AGENTS_FOREACH (node, agent)
        json_tree_add(ids, json_tree_new(cli->arena, JSON_TREE_TEXT, agent->id));
    return ids;
}

static struct json_tree *list_amounts(struct cli *cli, const struct cli_node *node,
                                      const char *list)
{
    struct json_tree *amounts = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
    for (size_t i = 0; i < ARRAY_COUNT(amount_names); i++)
        json_tree_set(amounts, amount_names[i],
                      json_tree_new_double(cli->arena, sum_of(node, list, amount_names[i])));
    return amounts;
}

static struct json_tree *describe(struct cli *cli, const struct cli_node *node)
{
    struct json_tree *json = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
    set_text(cli, json, "name", node->name);
    set_text(cli, json, "state", cli_node_state(node));
    set_text(cli, json, "kind", kind_of(node));
    set_text(cli, json, "hostname", node->hostname);
    set_text(cli, json, "address", node->address);
    set_text(cli, json, "obstacle", obstacle_of(node));
    json_tree_set(json, "agent_ids", list_agent_ids(cli, node));
    json_tree_set(json, "labels", cli_node_labels(cli, node));
    if (node->agents != NULL && node->agents->presence == AGENT_IS_REGISTERED) {
        json_tree_set(json, "resources", list_amounts(cli, node, "resources"));
        json_tree_set(json, "used_resources", list_amounts(cli, node, "used_resources"));
        struct json_tree *reserved = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
        for (size_t i = 0; i < ARRAY_COUNT(amount_names); i++)
            json_tree_set(reserved, amount_names[i],
                          json_tree_new_double(cli->arena,
                                               reserved_for_volumes(node, amount_names[i], false)));
        json_tree_set(json, "volume_resources", reserved);
        json_tree_set(json, "volumes", cli_node_volumes(cli, node));
    }
    return json;
}

// ---- list ----

static void add_cell(struct cli_table *table, const char *text)
{
    cli_table_add(table, text != NULL && text[0] != '\0' ? text : "-");
}

static void add_row(struct cli *cli, struct cli_table *table, const struct cli_node *node,
                    const struct map *task_counts)
{
    size_t tasks = 0;
    NODE_AGENTS_FOREACH (node, agent) {
        const size_t *count = map_get(task_counts, agent->id);
        tasks += count != NULL ? *count : 0;
    }
    add_cell(table, node->name);
    add_cell(table, cli_node_state(node));
    add_cell(table, kind_of(node));
    add_cell(table, node->address);
    add_cell(table, use_of(cli, node, "cpus"));
    add_cell(table, use_of(cli, node, "mem"));
    add_cell(table, use_of(cli, node, "gpus"));
    cli_table_addf(table, "%zu", tasks);
    add_cell(table, cli_node_join(cli, cli_node_labels(cli, node), " "));
    if (cli_has_flag(cli, "releases"))
        add_cell(table, ask_release(cli, node));
}

static int print_table(struct cli *cli, const struct cli_nodes *nodes, struct error *err)
{
    static const struct cli_column columns[] = {
        {"NAME", CLI_COLUMN_TEXT},    {"STATE", CLI_COLUMN_STATE},  {"KIND", CLI_COLUMN_TEXT},
        {"ADDRESS", CLI_COLUMN_TEXT}, {"CPUS", CLI_COLUMN_NUMBER},  {"MEM", CLI_COLUMN_NUMBER},
        {"GPUS", CLI_COLUMN_NUMBER},  {"TASKS", CLI_COLUMN_NUMBER}, {"LABELS", CLI_COLUMN_TEXT},
        {"RELEASE", CLI_COLUMN_TEXT},
    };
    struct map task_counts = MAP_INIT;
    int r = cli_count_tasks(cli, true, &task_counts, err);
    struct cli_table *table =
        cli_table_new(cli, columns, ARRAY_COUNT(columns) - !cli_has_flag(cli, "releases"));
    for (size_t i = 0; r == 0 && i < nodes->count; i++)
        add_row(cli, table, nodes->items[i], &task_counts);
    map_free(&task_counts);
    if (r == 0)
        cli_table_print_or(table, "There are no nodes.");
    return r;
}

int cli_node_list(struct cli *cli, struct error *err)
{
    struct cli_nodes nodes;
    int r = cli_nodes_get(cli, &nodes, err);
    if (r != 0)
        return r;
    if (cli_has_flag(cli, "gpus") && cli_has_flag(cli, "releases"))
        return error_set(err, CLI_ERROR_USAGE, "--gpus lists no nodes, so it takes no --releases");
    if (cli_has_flag(cli, "gpus"))
        return cli_node_list_gpus(cli, &nodes, err);
    if (!cli->ids_only && cli->output != CLI_JSON)
        return print_table(cli, &nodes, err);
    struct json_tree *all = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    for (size_t i = 0; i < nodes.count; i++) {
        if (cli->ids_only) {
            cli_print("%s\n", cli_clean(cli->arena, nodes.items[i]->name));
            continue;
        }
        struct json_tree *json = describe(cli, nodes.items[i]);
        set_text(cli, json, "release", ask_release(cli, nodes.items[i]));
        json_tree_add(all, json);
    }
    if (!cli->ids_only)
        cli_app_put_json(cli, all);
    return 0;
}

// ---- info ----

int cli_node_info(struct cli *cli, struct error *err)
{
    static const char *const titles[] = {"CPUs", "Memory", "Disk", "GPUs"};
    const struct cli_node *node;
    int r = cli_node_find(cli, cli->words[0], &node, err);
    struct json_tree *gpus = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    if (r == 0)
        r = cli_node_get_gpus(cli, node, gpus, err);
    if (r != 0)
        return r;
    if (cli->output == CLI_JSON) {
        struct json_tree *json = describe(cli, node);
        if (gpus->count > 0)
            json_tree_set(json, "gpu_devices", gpus);
        cli_app_put_json(cli, json);
        return 0;
    }
    cli_field(cli, "Name", node->name);
    cli_field(cli, "State", cli_node_state(node));
    cli_field(cli, "Takes no tasks", obstacle_of(node));
    cli_field(cli, "Kind", kind_of(node));
    cli_field(cli, "Host", node->hostname);
    cli_field(cli, "Address", node->address);
    cli_field(cli, "Agent", cli_node_join(cli, list_agent_ids(cli, node), ", "));
    cli_field(cli, "Labels", cli_node_join(cli, cli_node_labels(cli, node), " "));
    for (size_t i = 0; i < ARRAY_COUNT(amount_names); i++)
        cli_field(cli, titles[i], explain_use(cli, node, amount_names[i]));
    cli_node_print_gpus(cli, gpus);
    cli_field(cli, "Volumes", cli_node_join(cli, cli_node_volumes(cli, node), ", "));
    NODE_AGENTS_FOREACH (node, agent)
        if (r == 0)
            r = cli_task_table_of(cli, NULL, agent->id, err);
    return r;
}
