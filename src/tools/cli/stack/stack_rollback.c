// SPDX-License-Identifier: Apache-2.0
//
// `mesos app rollback` for a whole stack: its group returns to an earlier version.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "cli/stack/cli_stack.h"

static int read_version(struct cli *cli, const struct cli_stack *stack, const char *version,
                        struct json_tree **ret_group, struct error *err)
{
    AUTO_BUF struct buf rest = BUF_INIT;
    buf_puts(&rest, "/versions/");
    text_percent_encode(&rest, version);
    return cli_app_ask(cli, "GET", cli_app_path(cli, "/v2/groups", stack->id, rest.data), NULL,
                       ret_group, err);
}

// Returns the definitions by their ids, without what scaling and restarts change.
static struct json_tree *find_definitions(struct cli *cli, const struct json_tree *group)
{
    struct json_tree *all = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
    JSON_TREE_FOREACH (json_tree_get(group, "apps"), app) {
        struct json_tree *copy = json_tree_copy(cli->arena, app);
        json_tree_remove(copy, "instances");
        json_tree_remove(copy, "version");
        json_tree_remove(copy, "versionInfo");
        json_tree_set(all, json_tree_text(app, "id"), copy);
    }
    return all;
}

// Whether the deployment of one of the group's definitions was given up.
static bool is_unfinished(struct cli *cli, const struct json_tree *group)
{
    JSON_TREE_FOREACH (json_tree_get(group, "apps"), app) {
        const char *path = cli_app_path(cli, "/v2/apps", json_tree_text(app, "id"),
                                        "/versions?skipUnfinished=true");
        struct json_tree *json;
        struct error ignored; // the app was deleted since
        if (cli_app_ask(cli, "GET", path, NULL, &json, &ignored) != 0)
            continue;
        bool is_listed = false;
        JSON_TREE_FOREACH (json_tree_get(json, "versions"), one)
            is_listed |= text_is_equal(one->text, json_tree_text(app, "version"));
        if (!is_listed)
            return true;
    }
    return false;
}

static int find_former(struct cli *cli, const struct cli_stack *stack, struct json_tree **ret_group,
                       struct error *err)
{
    struct json_tree *versions, *present = NULL;
    int r = cli_app_ask(cli, "GET", cli_app_path(cli, "/v2/groups", stack->id, "/versions"), NULL,
                        &versions, err);
    if (r != 0)
        return r;
    JSON_TREE_FOREACH (versions, one) {
        r = one->text != NULL ? read_version(cli, stack, one->text, ret_group, err)
                              : CLI_ERROR_NOT_FOUND;
        if (r != 0 && r != CLI_ERROR_NOT_FOUND)
            return r;
        if (r != 0 || json_tree_get(*ret_group, "apps")->count == 0)
            break; // the history ends, or the stack was deleted then
        struct json_tree *definitions = find_definitions(cli, *ret_group);
        if (present == NULL)
            present = definitions;
        else if (!json_tree_is_equal(present, definitions) && !is_unfinished(cli, *ret_group))
            return 0;
    }
    return error_set(err, CLI_ERROR_NOT_FOUND,
                     "The cluster's last changes have no earlier version of %s. Deploy an earlier "
                     "file, or roll back single services",
                     stack->id);
}

int cli_stack_rollback(struct cli *cli, const struct cli_stack *stack, struct error *err)
{
    struct json_tree *group = NULL, *body = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
    int r = cli->word_count > 1 ? read_version(cli, stack, cli->words[1], &group, err)
                                : find_former(cli, stack, &group, err);
    if (r == 0)
        r = cli_stack_check_only_services(cli, stack, err);
    if (r != 0)
        return r;
    const char *version = json_tree_text(group, "version");
    json_tree_set(body, "id", json_tree_new(cli->arena, JSON_TREE_TEXT, stack->id));
    json_tree_set(body, "version", json_tree_new(cli->arena, JSON_TREE_TEXT, version));
    struct cli_change change = cli_stack_change(cli, stack, body, json_tree_get(group, "apps"));
    change.done = arena_printf(cli->arena, "Rolled %s back to %s", stack->id, version);
    return cli_app_change(cli, &change, err);
}
