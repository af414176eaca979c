// SPDX-License-Identifier: Apache-2.0
//
// The pod side of `mesos app`. A pod's instance has several containers. Its API is /v2/pods.

#include "cli/app/cli_app.h"

// Sums a resource over the pod's containers. The executor's share is not included.
static double sum_of(const struct json_tree *status, const char *name)
{
    double sum = 0;
    JSON_TREE_FOREACH (json_tree_get(json_tree_get(status, "spec"), "containers"), one)
        sum += json_tree_number(json_tree_get(one, "resources"), name);
    return sum;
}

void cli_pod_add_row(struct cli *cli, struct cli_table *table, const struct json_tree *status,
                     const struct map *delayed)
{
    cli_table_add(table, cli_clean(cli->arena, json_tree_text(status, "id")));
    cli_table_add(table,
                  cli_app_failing_or(delayed, json_tree_text(status, "id"), cli_pod_state(status)));
    cli_table_addf(table, "%zu", cli_pod_count_instances(status, "STABLE"));
    cli_table_addf(table, "%.0f", cli_pod_wanted(status));
    cli_table_add(table, cli_text_amount(cli->arena, sum_of(status, "cpus")));
    cli_table_add(table, cli_text_megabytes(cli->arena, sum_of(status, "mem")));
}

// `task` is the first container's in the view. Returns the one behind the last.
static const struct app_task *add_containers(struct cli *cli, struct cli_table *table,
                                             bool has_nodes, const struct json_tree *instance,
                                             const struct app_task *task)
{
    JSON_TREE_FOREACH (json_tree_get(instance, "containers"), one) {
        AUTO_BUF struct buf ports = BUF_INIT;
        JSON_TREE_FOREACH (json_tree_get(one, "endpoints"), endpoint)
            if (json_tree_number(endpoint, "allocatedHostPort") > 0)
                buf_printf(&ports, "%s%.0f", ports.size > 0 ? "," : "",
                           json_tree_number(endpoint, "allocatedHostPort"));
        cli_table_add(table, json_tree_text(one, "containerId"));
        cli_table_add(table, cli_text_state_name(cli->arena, json_tree_text(one, "status")));
        cli_table_add(table, cli_clean(cli->arena, json_tree_text(instance, "agentHostname")));
        cli_table_add(table, ports.size > 0 ? ports.data : "");
        cli_app_add_condition(table, task++);
        if (has_nodes)
            cli_table_add(table, cli_app_node_name(instance, "agentHostname"));
    }
    return task;
}

int cli_pod_info(struct cli *cli, const char *id, struct error *err)
{
    struct json_tree *status;
    const char *rest = cli->output == CLI_JSON ? "::status" : "::status?embed=pod.rollout";
    int r = cli_app_ask(cli, "GET", cli_app_path(cli, "/v2/pods", id, rest), NULL, &status, err);
    if (r != 0)
        return r;
    if (cli->output == CLI_JSON) {
        cli_app_put_json(cli, status);
        return 0;
    }
    const struct json_tree *last = json_tree_get(status, "terminationHistory")->first;
    cli_field(cli, "Pod", json_tree_text(status, "id"));
    cli_app_put_state(cli, json_tree_text(status, "id"), cli_pod_state(status));
    cli_fieldf(cli, "Instances", "%zu of %.0f", cli_pod_count_instances(status, "STABLE"),
               cli_pod_wanted(status));
    cli_field(cli, "Version", json_tree_text(json_tree_get(status, "spec"), "version"));
    if (last != NULL)
        cli_fieldf(cli, "Last end", "%s: %s", json_tree_text(last, "terminatedAt"),
                   cli_app_first_line(cli, json_tree_text(last, "message")));
    JSON_TREE_FOREACH (json_tree_get(status, "warnings"), one)
        if (one->text != NULL)
            cli_field(cli, "Warning", cli_clean(cli->arena, one->text));
    const struct app_view view = cli_app_view_of(cli, status);
    r = cli_app_put_waiting(cli, json_tree_text(status, "id"), err);
    if (r != 0)
        return r;
    bool has_nodes;
    struct cli_table *table =
        cli_app_task_table(cli, json_tree_get(status, "instances"), &has_nodes);
    const struct app_task *task = view.tasks;
    JSON_TREE_FOREACH (json_tree_get(status, "instances"), one)
        task = add_containers(cli, table, has_nodes, one, task);
    cli_print("\n");
    cli_table_print(table);
    cli_app_put_last_lines(cli, &view);
    return 0;
}

// ---- changing ----
