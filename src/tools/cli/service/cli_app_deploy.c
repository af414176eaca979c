// SPDX-License-Identifier: Apache-2.0
//
// `mesos app deploy`: sends a file with an app, a pod, a list of apps or a group.

#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "cli/cli_parts.h"

enum { DEFINITION_SIZE_MAX = 16 * 1024 * 1024 };

// ---- what a group's file deletes ----

bool cli_app_has_volumes(const struct json_tree *definition)
{
    const struct json_tree *container = json_tree_get(definition, "container");
    const struct json_tree *lists[] = {json_tree_get(container, "volumes"),
                                       json_tree_get(definition, "volumes")};
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++)
        JSON_TREE_FOREACH (lists[i], volume)
            if (json_tree_get(volume, "persistent")->type == JSON_TREE_OBJECT)
                return true;
    return false;
}

struct losses {
    struct buf all, with_volumes; // ids between commas
};

static void put_id(struct buf *list, const char *id)
{
    buf_printf(list, "%s%s", list->size > 0 ? ", " : "", id);
}

static int note_loss(struct cli *cli, const struct json_tree *action, struct losses *losses,
                     struct error *err)
{
    bool is_pod = json_tree_has(action, "pod");
    const char *id = json_tree_text(action, is_pod ? "pod" : "app");
    struct json_tree *json;
    int r = cli_app_ask(cli, "GET", cli_app_path(cli, is_pod ? "/v2/pods" : "/v2/apps", id, ""),
                        NULL, &json, err);
    if (r != 0)
        return r == CLI_ERROR_NOT_FOUND ? 0 : r; // it is gone already
    put_id(&losses->all, id);
    if (cli_app_has_volumes(is_pod ? json : json_tree_get(json, "app")))
        put_id(&losses->with_volumes, id);
    return 0;
}

// Asks for a preview by dryRun, which Marathon obeys too.
static int find_losses(struct cli *cli, const char *text, const char *more, struct losses *losses,
                       struct error *err)
{
    struct json_tree *plan;
    int r = cli_app_ask(cli, "PUT", arena_printf(cli->arena, "/v2/groups?dryRun=true%s", more),
                        text, &plan, err);
    if (r != 0)
        return r;
    JSON_TREE_FOREACH (json_tree_get(plan, "steps"), step)
        JSON_TREE_FOREACH (json_tree_get(step, "actions"), action)
            if (r == 0 && text_starts_with(json_tree_text(action, "action"), "Stop"))
                r = note_loss(cli, action, losses, err);
    return r;
}

// A file without one of the three lists leaves the group's as it is.
static void warn_of_kept(struct cli *cli, const struct json_tree *file)
{
    static const char *const lists[] = {"apps", "pods", "groups"};
    const char *path = cli_app_path(cli, "/v2/groups", json_tree_text(file, "id"), "");
    struct json_tree *group;
    struct error ignored; // a new group keeps nothing
    if (cli_app_ask(cli, "GET", path, NULL, &group, &ignored) != 0)
        return;
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++)
        if (!json_tree_has(file, lists[i]) && json_tree_get(group, lists[i])->count > 0)
            fprintf(stderr, "Warning: the file has no list '%s', so those of the group stay\n",
                    lists[i]);
}

static int deploy_group(struct cli *cli, const struct json_tree *file, const char *text,
                        const char *more, struct error *err)
{
    struct losses losses = {BUF_INIT, BUF_INIT};
    int r = find_losses(cli, text, more, &losses, err);
    if (r == 0 && losses.with_volumes.size > 0)
        r = cli_confirm(cli, err, "The file lacks %s. Delete that, and destroy its volumes?",
                        losses.with_volumes.data);
    else if (r == 0 && losses.all.size > 0 && cli_has_flag(cli, "no-restart"))
        r = cli_confirm(cli, err, "The file lacks %s. Delete that in spite of --no-restart?",
                        losses.all.data);
    if (r == 0 && losses.all.size > 0)
        fprintf(stderr, "Deleting what the file lacks: %s\n",
                cli_clean(cli->arena, losses.all.data));
    buf_free(&losses.all);
    buf_free(&losses.with_volumes);
    if (r != 0)
        return r;
    warn_of_kept(cli, file);
    const char *target =
        more[0] != '\0' ? arena_printf(cli->arena, "/v2/groups?%s", more + 1) : "/v2/groups";
    return cli_app_change(cli, "PUT", target, text, "The group is as the file says", err);
}

// ---- the command ----

int cli_app_deploy(struct cli *cli, struct error *err)
{
    AUTO_FREE char *text = NULL;
    struct json_tree *json;
    int r = cli_app_read_file(cli, DEFINITION_SIZE_MAX, &text, &json, err);
    if (r != 0)
        return r;
    // The API wraps what it shows: {"app": {...}} and {"apps": [...]}.
    struct json_tree *inner = json_tree_find(json, json_tree_has(json, "app") ? "app" : "apps");
    if (inner != NULL && json->count == 1U + json_tree_has(json, "warnings")) {
        json = inner;
        mem_free(text);
        text = mem_strdup(cli_json_text(cli, json));
    }
    const char *id = json_tree_text(json, "id");
    bool is_group = json_tree_get(json, "apps")->type == JSON_TREE_ARRAY ||
                    json_tree_get(json, "pods")->type == JSON_TREE_ARRAY ||
                    json_tree_get(json, "groups")->type == JSON_TREE_ARRAY;
    const char *more =
        arena_printf(cli->arena, "%s%s", cli_has_flag(cli, "force") ? "&force=true" : "",
                     cli_has_flag(cli, "no-restart") ? "&restart=false" : "");
    if (json->type == JSON_TREE_ARRAY)
        return cli_app_change(cli, "PUT",
                              arena_printf(cli->arena, "/v2/apps?partialUpdate=false%s", more),
                              text, "The apps are as the file says", err);
    if (id[0] == '\0')
        return error_set(err, CLI_ERROR_USAGE, "%s: it has no id", cli->words[0]);
    if (is_group)
        return deploy_group(cli, json, text, more, err);
    if (json_tree_get(json, "containers")->type == JSON_TREE_ARRAY &&
        cli_has_flag(cli, "no-restart"))
        return error_set(err, CLI_ERROR_USAGE, "--no-restart is not for pods");
    if (json_tree_get(json, "containers")->type == JSON_TREE_ARRAY)
        return cli_pod_put(cli, json, "The pod is as the file says", err);
    const char *target =
        cli_app_path(cli, "/v2/apps", id, arena_printf(cli->arena, "?partialUpdate=false%s", more));
    return cli_app_change(cli, "PUT", target, text, "The app is as the file says", err);
}
