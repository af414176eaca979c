// SPDX-License-Identifier: Apache-2.0
//
// The service's pods, jobs, volumes and host names, for the commands of several groups.

#include <string.h>

#include "base/codes.h"
#include "base/text.h"
#include "remote/cli_service.h"

// A GET that returns NULL for 404: the pod doesn't exist, or the service has no pods at all.
static int look(struct cli *cli, const char *target, struct json_tree **ret_json, struct error *err)
{
    int r = cli_app_ask(cli, "GET", target, NULL, ret_json, err);
    if (r != CLI_ERROR_NOT_FOUND)
        return r;
    *ret_json = NULL;
    return 0;
}

int cli_pod_list(struct cli *cli, struct json_tree **ret_pods, struct error *err)
{
    int r = look(cli, "/v2/pods::status", ret_pods, err);
    if (r == 0 && *ret_pods == NULL)
        *ret_pods = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    return r;
}

int cli_pod_find(struct cli *cli, const char *id, struct json_tree **ret_pod, struct error *err)
{
    return look(cli, cli_app_path(cli, "/v2/pods", id, ""), ret_pod, err);
}

int cli_run_get(struct cli *cli, const char *id, const char *query, struct json_tree **ret_run,
                struct error *err)
{
    return cli_app_ask(cli, "GET", arena_printf(cli->arena, "/v1/runs/%s?%s", id, query), NULL,
                       ret_run, err);
}

int cli_volume_read_rows(struct cli *cli, const struct json_tree **ret_rows, struct error *err)
{
    struct json_tree *json;
    int r = cli_app_ask(cli, "GET", "/v2/volumes", NULL, &json, err);
    if (r == 0)
        *ret_rows = json_tree_get(json, "volumes");
    return r;
}

int cli_ingress_read_hosts(struct cli *cli, const struct json_tree **ret_hosts, struct error *err)
{
    struct json_tree *json;
    int r = cli_app_ask(cli, "GET", CLI_INGRESS_PATH, NULL, &json, err);
    if (r == 0)
        *ret_hosts = json_tree_get(json, "hosts");
    return r;
}

int cli_ingress_find_host(struct cli *cli, const char *key, const char *value,
                          const struct json_tree **ret_host, struct error *err)
{
    const struct json_tree *hosts = NULL;
    int r = cli_ingress_read_hosts(cli, &hosts, err);
    if (r != 0)
        return r;
    *ret_host = NULL;
    JSON_TREE_FOREACH (hosts, host)
        if (text_is_equal_nocase(json_tree_text(host, key), value) &&
            strcmp(json_tree_text(host, "state"), "unused") != 0)
            *ret_host = host;
    return 0;
}
