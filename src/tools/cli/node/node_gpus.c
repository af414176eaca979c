// SPDX-License-Identifier: Apache-2.0
//
// The nodes' single GPUs, for `mesos node list --gpus` and `mesos node info`.

#include "base/mem.h"
#include "cli/frame/shared/cli_parts.h"
#include "cli/node/cli_node.h"
#include "remote/cli_access.h"

// Adds the GPUs of an agent in /slaves.
static void add_gpus(struct cli *cli, const struct cli_node *node, const struct json_tree *agent,
                     struct json_tree *gpus)
{
    JSON_TREE_FOREACH (json_tree_get(agent, "gpu_devices"), one) {
        if (one->type != JSON_TREE_OBJECT)
            continue;
        struct json_tree *gpu = json_tree_copy(cli->arena, one);
        json_tree_set(gpu, "node", json_tree_new(cli->arena, JSON_TREE_TEXT, node->name));
        json_tree_add(gpus, gpu);
    }
}

int cli_node_get_gpus(struct cli *cli, const struct cli_node *node, struct json_tree *gpus,
                      struct error *err)
{
    NODE_AGENTS_FOREACH (node, agent) {
        struct json_tree *json;
        if (json_tree_number(json_tree_get(agent->json, "resources"), "gpus") == 0)
            continue;
        int r = cli_node_get_json(cli, cli_access_query(cli, "/slaves", "slave_id", agent->id),
                                  &json, err);
        if (r != 0)
            return r;
        JSON_TREE_FOREACH (json_tree_get(json, "slaves"), one)
            add_gpus(cli, node, one, gpus);
    }
    return 0;
}

static const char *model_of(const struct json_tree *gpu)
{
    return json_tree_has(gpu, "model") ? json_tree_text(gpu, "model") : "-";
}

static const char *busy_of(struct cli *cli, const struct json_tree *gpu)
{
    if (!json_tree_has(gpu, "busy_percent"))
        return "-";
    return arena_printf(cli->arena, "%.0f%%", json_tree_number(gpu, "busy_percent"));
}

static const char *memory_of(struct cli *cli, const struct json_tree *gpu)
{
    if (!json_tree_has(gpu, "mem_mb"))
        return "-";
    return arena_printf(cli->arena, "%s/%s",
                        cli_text_megabytes(cli->arena, json_tree_number(gpu, "used_mem_mb")),
                        cli_text_megabytes(cli->arena, json_tree_number(gpu, "mem_mb")));
}

static const char *health_of(struct cli *cli, const struct json_tree *gpu)
{
    if (!json_tree_has(gpu, "failure"))
        return "healthy";
    return arena_printf(cli->arena, "failed: %s", json_tree_text(gpu, "failure"));
}

void cli_node_print_gpus(struct cli *cli, const struct json_tree *gpus)
{
    JSON_TREE_FOREACH (gpus, gpu) {
        const char *text =
            arena_printf(cli->arena, "%s, busy %s, memory %s, %s", model_of(gpu), busy_of(cli, gpu),
                         memory_of(cli, gpu), health_of(cli, gpu));
        cli_field(cli, arena_printf(cli->arena, "GPU %.0f", json_tree_number(gpu, "index")),
                  cli_clean(cli->arena, text));
    }
}

static void print_table(struct cli *cli, const struct json_tree *gpus)
{
    static const struct cli_column columns[] = {
        {"NODE", CLI_COLUMN_TEXT},  {"GPU", CLI_COLUMN_NUMBER}, {"BUSY", CLI_COLUMN_NUMBER},
        {"MEM", CLI_COLUMN_NUMBER}, {"MODEL", CLI_COLUMN_TEXT}, {"HEALTH", CLI_COLUMN_TEXT},
    };
    struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
    JSON_TREE_FOREACH (gpus, gpu) {
        cli_table_add(table, json_tree_text(gpu, "node"));
        cli_table_addf(table, "%.0f", json_tree_number(gpu, "index"));
        cli_table_add(table, busy_of(cli, gpu));
        cli_table_add(table, memory_of(cli, gpu));
        cli_table_add(table, model_of(gpu));
        cli_table_add(table, health_of(cli, gpu));
    }
    cli_table_print_or(table, "No connected node reports an NVIDIA GPU.");
}

int cli_node_list_gpus(struct cli *cli, const struct cli_nodes *nodes, struct error *err)
{
    struct json_tree *json, *gpus = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    struct map agents = MAP_INIT;
    int r = cli_node_get_json(cli, "/slaves", &json, err);
    if (r != 0)
        return r;
    JSON_TREE_FOREACH (json_tree_get(json, "slaves"), one)
        map_put(&agents, json_tree_text(one, "id"), (void *)one);
    for (size_t i = 0; i < nodes->count; i++) {
        size_t before = gpus->count;
        NODE_AGENTS_FOREACH (nodes->items[i], agent)
            if (map_has(&agents, agent->id))
                add_gpus(cli, nodes->items[i], map_get(&agents, agent->id), gpus);
        if (cli->ids_only && gpus->count > before)
            cli_print("%s\n", cli_clean(cli->arena, nodes->items[i]->name));
    }
    map_free(&agents);
    if (!cli->ids_only && cli->output == CLI_JSON)
        cli_app_put_json(cli, gpus);
    else if (!cli->ids_only)
        print_table(cli, gpus);
    return 0;
}
