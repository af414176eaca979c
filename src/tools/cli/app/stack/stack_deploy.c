// SPDX-License-Identifier: Apache-2.0
//
// `mesos app deploy` for a Compose file. Nothing is uploaded or changed before the service has
// accepted a dry run, and the user has agreed to delete the services that the file lacks.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "cli/app/cli_compose.h"
#include "cli/app/cli_ports.h"
#include "cli/app/stack/cli_stack.h"
#include "cli/frame/shared/cli_owner.h"

// A corrected file replaces an unfinished deployment, but interrupts no migration unasked.
static bool may_force(const struct cli *cli, const struct cli_stack *stack)
{
    JSON_TREE_FOREACH (stack->apps, app)
        if (json_tree_has(app, "runOnce") && json_tree_get(app, "tasks")->count > 0)
            return cli_has_flag(cli, "force");
    return true;
}

struct cli_change cli_stack_change(struct cli *cli, const struct cli_stack *stack,
                                   const struct json_tree *body, const struct json_tree *next_apps)
{
    struct json_tree *ids = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    JSON_TREE_FOREACH (next_apps, app)
        json_tree_add(ids, json_tree_new(cli->arena, JSON_TREE_TEXT, json_tree_text(app, "id")));
    return (struct cli_change){
        .method = "PUT",
        .target = arena_printf(cli->arena, "/v2/groups?force=%s",
                               may_force(cli, stack) ? "true" : "false"),
        .body = cli_json_text(cli, body),
        .id = stack->id,
        .created = ids,
        .patience = CLI_APP_PATIENCE_S,
    };
}

static int check_cluster(struct cli *cli, const struct cli_stack *stack,
                         const struct compose_stack *file, struct error *err)
{
    JSON_TREE_FOREACH (stack->apps, app)
        if (!cli_stack_has_app(app) || cli_app_is_outline(app))
            return error_set(
                err, CLI_ERROR_FAILED,
                "%s exists, and is no service of your stack. Choose another name with --stack",
                json_tree_text(app, "id"));
    JSON_TREE_FOREACH (file->external_volumes, name) {
        int r = cli_app_ask(cli, "GET", cli_app_path(cli, "/v2/volumes", name->text, ""), NULL,
                            NULL, err);
        if (r == CLI_ERROR_NOT_FOUND)
            return error_set(err, r,
                             "The external volume '%s' does not exist. Run `mesos volume create "
                             "%s`, or see `mesos volume list`",
                             name->text, name->text);
        if (r != 0)
            return r;
    }
    return 0;
}

// ---- bind mounts that would leave their data ----

static const struct json_tree *find_mount(const struct json_tree *app, const char *path)
{
    JSON_TREE_FOREACH (json_tree_get(json_tree_get(app, "container"), "volumes"), one)
        if (strcmp(json_tree_text(one, "containerPath"), path) == 0)
            return one;
    return NULL;
}

// A bind mount's source depends on local files, and on the other mounts of the stack. So that
// source can change although nobody has edited the service.
static int check_binds_of(const struct json_tree *service, const struct json_tree *former,
                          const struct json_tree *next, struct error *err)
{
    JSON_TREE_FOREACH (json_tree_get(service, "volumes"), mount) {
        const char *path = json_tree_text(mount, "target");
        const struct json_tree *was = find_mount(former, path), *is = find_mount(next, path);
        const char *type = json_tree_text(mount, "type");
        if (was == NULL || is == NULL || strcmp(type, "tmpfs") == 0 ||
            (strcmp(type, "bind") != 0 && !json_tree_has(was, "ofImage")))
            continue;
        const char *volume = json_tree_text(was, "volume");
        if (volume[0] != '\0' && !json_tree_has(is, "hostPath") &&
            strcmp(volume, json_tree_text(is, "volume")) != 0)
            return error_set(err, CLI_ERROR_FAILED,
                             "The service '%s' has %s in the volume %s, and would get %s instead. "
                             "Mount that volume by its name, with 'external: true', or add --force",
                             service->key, path, volume,
                             json_tree_has(is, "volume") ? "another volume"
                                                         : "a read-only copy of local files");
    }
    return 0;
}

// Only a sole replica gets a volume for a VOLUME of its image.
static int check_image_volumes(const struct json_tree *former, const struct json_tree *next,
                               struct error *err)
{
    JSON_TREE_FOREACH (json_tree_get(json_tree_get(former, "container"), "volumes"), one) {
        const char *path = json_tree_text(one, "containerPath");
        if (json_tree_is_true(one, "ofImage") && !json_tree_is_true(next, "autoVolume") &&
            find_mount(next, path) == NULL)
            return error_set(err, CLI_ERROR_FAILED,
                             "%s has %s in the volume %s, and would start without it. Mount that "
                             "volume by its name, with 'external: true', or add --force",
                             json_tree_text(former, "id"), path, json_tree_text(one, "volume"));
    }
    return 0;
}

static int check_binds(const struct cli_stack *stack, const struct compose_stack *file,
                       struct error *err)
{
    int r = 0;
    const struct json_tree *next = json_tree_get(file->group, "apps")->first;
    JSON_TREE_FOREACH (json_tree_get(file->model, "services"), service) {
        JSON_TREE_FOREACH (stack->apps, former) {
            if (r != 0 || strcmp(json_tree_text(former, "id"), json_tree_text(next, "id")) != 0)
                continue;
            r = check_binds_of(service, former, next, err);
            r = r != 0 ? r : check_image_volumes(former, next, err);
        }
        next = next->next; // the apps have the order of the services
    }
    return r;
}

// ---- deploying ----

// The file undoes a `mesos app scale`, which somebody else may have run.
static void tell_scaling(struct cli *cli, const struct json_tree *former_apps,
                         const struct json_tree *next)
{
    const char *id = json_tree_text(next, "id");
    long long wanted = json_tree_has(next, "instances") ? json_tree_integer(next, "instances") : 1;
    if (json_tree_has(next, "runOnce") || json_tree_has(next, "scheduler") ||
        cli->output == CLI_JSON)
        return;
    JSON_TREE_FOREACH (former_apps, former) {
        long long count = json_tree_integer(former, "instances");
        if (strcmp(json_tree_text(former, "id"), id) == 0 && count != wanted)
            cli_say(cli, "Scaling %s from %lld to %lld, as the file says", id, count, wanted);
    }
}

static int read_newest_version(struct cli *cli, const struct cli_stack *stack,
                               const char **ret_version, struct error *err)
{
    struct json_tree *versions;
    int r = cli_app_ask(cli, "GET", cli_app_path(cli, "/v2/groups", stack->id, "/versions"), NULL,
                        &versions, err);
    if (r == 0)
        *ret_version = versions->count > 0 ? versions->first->text : NULL;
    return r;
}

// Returns a PATCH that gives the services their former numbers, which no version restores.
static struct json_tree *find_rescaled(struct cli *cli, const struct json_tree *former_apps,
                                       const struct json_tree *apps)
{
    struct json_tree *list = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    JSON_TREE_FOREACH (former_apps, former) {
        const struct json_tree *now = cli_stack_find_app(apps, json_tree_text(former, "id"));
        if (now == NULL || json_tree_has(now, "runOnce") || json_tree_has(now, "scheduler") ||
            json_tree_integer(now, "instances") == json_tree_integer(former, "instances"))
            continue;
        struct json_tree *one = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
        json_tree_set(one, "id", json_tree_copy(cli->arena, json_tree_get(former, "id")));
        json_tree_set(one, "instances",
                      json_tree_copy(cli->arena, json_tree_get(former, "instances")));
        json_tree_add(list, one);
    }
    return list;
}

// For --rollback-on-failure: returns to the version `before`, and to the numbers in `stack`. A
// deploy that has changed nothing is not undone. Returns `code`.
static int undo(struct cli *cli, struct cli_stack *stack, const char *before, int code,
                struct error *err)
{
    const struct json_tree *former_apps = stack->apps;
    const char *newest = NULL;
    struct error own;
    int r = cli_stack_read_apps(cli, stack, &own);
    if (r == 0)
        r = read_newest_version(cli, stack, &newest, &own);
    const struct json_tree *rescaled = find_rescaled(cli, former_apps, stack->apps);
    if (r == 0 && text_is_equal(newest, before) && rescaled->count == 0)
        return code;
    fprintf(stderr, "%s\n", cli_clean(cli->arena, err->text));
    if (r == 0 && rescaled->count > 0)
        r = cli_app_ask(cli, "PATCH", "/v2/apps?force=true", cli_json_text(cli, rescaled), NULL,
                        &own);
    if (r == 0)
        r = cli_stack_rollback(cli, stack, before, &own);
    return r == 0 ? error_set(err, code, "The deploy has failed, and was rolled back")
                  : error_set(err, code, "The deploy has failed, and so has its rollback: %s",
                              own.text);
}

static int apply(struct cli *cli, struct cli_stack *stack, const struct compose_stack *file,
                 const struct cli_change *change, struct error *err)
{
    const struct json_tree *whole = cli_stack_keep_inactive(cli, stack, file, true);
    const char *before = NULL; // the version that a failure returns to
    int r = cli_app_confirm_group(cli, cli_json_text(cli, whole), err);
    if (r == 0 && cli_has_flag(cli, "rollback-on-failure") && stack->apps->count > 0)
        r = read_newest_version(cli, stack, &before, err);
    if (r != 0)
        return r;
    JSON_TREE_FOREACH (json_tree_get(file->group, "apps"), next)
        tell_scaling(cli, stack->apps, next);
    cli_stack_prune(cli, stack, file);
    r = cli_stack_upload(cli, stack, file, err);
    if (r == 0)
        r = cli_app_change(cli, change, err);
    if (r != 0 && before != NULL)
        return undo(cli, stack, before, r, err);
    if (r != 0 || !cli_has_flag(cli, "wait"))
        return r;
    r = cli_stack_read_apps(cli, stack, err);
    if (r == 0 && cli->output != CLI_JSON && !cli->ids_only)
        JSON_TREE_FOREACH (stack->apps, app)
            cli_put_ports(cli, app);
    return r;
}

int cli_stack_deploy(struct cli *cli, const char *text, double patience, struct error *err)
{
    struct compose_stack *file;
    struct cli_stack stack;
    const char *owner = NULL;
    if (cli_has_flag(cli, "rollback-on-failure") && !cli_has_flag(cli, "wait"))
        return error_set(err, CLI_ERROR_USAGE, "--rollback-on-failure needs --wait");
    int r = cli_compose_read(cli, text, &file, err);
    if (r == 0)
        r = cli_owner(cli, &owner, err);
    if (r == 0)
        r = cli_stack_name_uploads(cli, owner, file, err);
    if (r != 0)
        return r;
    cli_stack_qualify(cli->arena, file, owner, &stack);
    r = cli_stack_read_apps(cli, &stack, err);
    if (r == 0)
        r = check_cluster(cli, &stack, file, err);
    if (r == 0 && !cli_has_flag(cli, "force"))
        r = check_binds(&stack, file, err);
    if (r == 0 && !cli_has_flag(cli, "force"))
        r = cli_app_check_sizes(cli, json_tree_get(file->group, "apps"), err);
    if (r == 0 && !cli_has_flag(cli, "force"))
        r = cli_stack_check_new_images(cli, &stack, file->group, err);
    if (r == 0)
        r = cli_stack_pin_images(cli, &stack, file->group, err);
    if (r != 0)
        return r;
    struct cli_change change =
        cli_stack_change(cli, &stack, cli_stack_keep_inactive(cli, &stack, file, false),
                         json_tree_get(file->group, "apps"));
    if (cli_has_flag(cli, "no-restart"))
        change.target = arena_printf(cli->arena, "%s&restart=false", change.target);
    change.patience = patience;
    change.created = patience > 0 ? change.created : NULL;
    change.done =
        cli_has_flag(cli, "wait")
            ? arena_printf(cli->arena, "The stack %s is as the file says", stack.id)
            : arena_printf(
                  cli->arena,
                  "The stack is accepted. `mesos app info %s` shows its state and addresses",
                  stack.id);
    return cli_has_flag(cli, "dry-run") ? cli_app_preview(cli, &change, err)
                                        : apply(cli, &stack, file, &change, err);
}
