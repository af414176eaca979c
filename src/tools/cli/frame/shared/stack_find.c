// SPDX-License-Identifier: Apache-2.0
//
// People leave their namespace out: `shop/web` is the service /ann/shop/web if ann has that stack.
// Any other word, and an id with a leading slash, means what it says.

#include <string.h>

#include "auth/guest.h"
#include "base/text.h"
#include "cli/frame/shared/cli_owner.h"
#include "cli/frame/shared/stack_find.h"
#include "model/project.h"
#include "model/stack_label.h"

bool cli_stack_has_app(const struct json_tree *app)
{
    return json_tree_has(json_tree_get(app, "labels"), STACK_LABEL);
}

const struct json_tree *cli_stack_find_app(const struct json_tree *apps, const char *id)
{
    JSON_TREE_FOREACH (apps, app)
        if (strcmp(json_tree_text(app, "id"), id) == 0)
            return app;
    return NULL;
}

int cli_stack_read_apps(struct cli *cli, struct cli_stack *stack, struct error *err)
{
    const char *path = cli_app_path(cli, "/v2/groups", stack->id, "/apps?embed=apps.tasks");
    int r = cli_app_ask(cli, "GET", path, NULL, &stack->apps, err);
    if (r != CLI_ERROR_NOT_FOUND || cli->status != 404)
        return r;
    stack->apps = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    return 0;
}

// Returns a stack's service that has this id, or whose group has it; or NULL.
static const struct json_tree *find_at(const struct json_tree *apps, const char *path)
{
    JSON_TREE_FOREACH (apps, app) {
        const char *id = json_tree_text(app, "id");
        if (cli_stack_has_app(app) && text_starts_with(id, path) &&
            (id[strlen(path)] == '\0' || id + strlen(path) == strrchr(id, '/')))
            return app;
    }
    return NULL;
}

// `apps` are the services whose ids contain the first word.
static int choose_path(struct cli *cli, const struct json_tree *apps, char **ret_path,
                       struct error *err)
{
    const char *word = cli->words[0], *owner = NULL;
    int r = word[0] != '/' ? cli_owner(cli, &owner, err) : 0;
    *ret_path = arena_printf(cli->arena, "/%s", word + (word[0] == '/'));
    if (r != 0 || owner == NULL)
        return r;
    char *own = arena_printf(cli->arena, "/%s/%s", owner_namespace(cli->arena, owner), word);
    const struct json_tree *other = find_at(apps, *ret_path);
    if (find_at(apps, own) != NULL)
        *ret_path = own;
    else if (other != NULL && owner_is_project(owner) &&
             strcmp(json_tree_text(other, "user"), owner) != 0)
        return error_set(err, CLI_ERROR_NOT_FOUND, "The project %s has no '%s'; is '%s' meant?",
                         project_from_owner(owner), word, *ret_path);
    return 0;
}

static bool is_unused(struct cli *cli, const char *id)
{
    static const char *const roots[] = {"/v2/apps", "/v2/pods", "/v2/groups"};
    struct error ignored; // the command's own request will report it
    for (size_t i = 0; i < ARRAY_COUNT(roots); i++)
        if (cli_app_ask(cli, "GET", cli_app_path(cli, roots[i], id, ""), NULL, NULL, &ignored) !=
            CLI_ERROR_NOT_FOUND)
            return false;
    return true;
}

// Fails if the first word names nothing, but would with --project.
static int suggest_project(struct cli *cli, const struct json_tree *apps, struct error *err)
{
    const char *word = cli->words[0];
    JSON_TREE_FOREACH (apps, app) {
        const char *owner = json_tree_text(app, "user"), *project = project_from_owner(owner);
        if (project == NULL || user_is_guest(owner))
            continue;
        const char *path =
            arena_printf(cli->arena, "/%s/%s", owner_namespace(cli->arena, owner), word);
        if (find_at(apps, path) == app && is_unused(cli, word))
            return error_set(err, CLI_ERROR_NOT_FOUND,
                             "'%s' does not exist. For %s, add --project=%s", word, path, project);
    }
    return 0;
}

int cli_stack_resolve(struct cli *cli, struct cli_stack *ret_stack, struct error *err)
{
    AUTO_BUF struct buf target = BUF_INIT;
    struct json_tree *json;
    char *path;
    if (ret_stack != NULL)
        *ret_stack = (struct cli_stack){0};
    buf_puts(&target, "/v2/apps?label=" STACK_LABEL "&id=");
    text_percent_encode(&target, cli->words[0]);
    int r = cli_app_ask(cli, "GET", target.data, NULL, &json, err);
    if (r != 0 || json_tree_get(json, "apps")->count == 0)
        return r == CLI_ERROR_NOT_FOUND && cli->status == 404 ? 0 : r;
    r = choose_path(cli, json_tree_get(json, "apps"), &path, err);
    const struct json_tree *app = find_at(json_tree_get(json, "apps"), path);
    if (r != 0 || app == NULL)
        return r != 0 ? r : suggest_project(cli, json_tree_get(json, "apps"), err);
    const char *id = json_tree_text(app, "id");
    if (strcmp(id, path) == 0) {
        cli->words[0] = path;
        return 0;
    }
    if (ret_stack == NULL)
        return error_set(err, CLI_ERROR_USAGE,
                         "%s is a stack. Name one of its services, such as %s%s", cli->words[0],
                         cli->words[0], strrchr(id, '/'));
    *ret_stack = (struct cli_stack){
        .id = path, .name = strrchr(path, '/') + 1, .owner = json_tree_get(app, "user")->text};
    return cli_stack_read_apps(cli, ret_stack, err);
}
