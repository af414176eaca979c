// SPDX-License-Identifier: Apache-2.0
//
// `mesos app deploy` for a Compose file. It makes the checks that need the local files, asks
// before a service is deleted, uploads the files, and sends the apps as one release.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/text.h"
#include "cli/app/cli_compose.h"
#include "cli/app/cli_ports.h"
#include "cli/app/stack/cli_stack.h"
#include "cli/frame/shared/cli_owner.h"

static int check_cluster(struct cli *cli, const struct cli_stack *stack,
                         const struct compose_stack *file, struct error *err)
{
    JSON_TREE_FOREACH (stack->apps, app)
        if (cli_stack_has_app(app) && cli_app_is_outline(app))
            return error_set(err, CLI_ERROR_FAILED,
                             "%s belongs to somebody else. Check your project, or choose another "
                             "name with --stack",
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

static void add_ids(struct cli *cli, const struct cli_stack *stack, const struct json_tree *names,
                    struct json_tree *ids)
{
    JSON_TREE_FOREACH (names, one)
        json_tree_add(ids, json_tree_new(cli->arena, JSON_TREE_TEXT,
                                         arena_printf(cli->arena, "%s/%s", stack->id,
                                                      compose_make_id(cli->arena, one->text))));
}

// Returns the message for the history: the flag's, or the commit of a CI job; or NULL.
static const char *find_message(const struct cli *cli)
{
    return cli_flag_value(cli, "message") ?: getenv("CI_COMMIT_SHA") ?: getenv("GITHUB_SHA");
}

// Returns the external volumes, and those that stand for bind mounts. Docker deletes neither.
static struct json_tree *list_lasting_volumes(struct arena *arena, const struct compose_stack *file)
{
    struct json_tree *names = json_tree_copy(arena, file->external_volumes);
    const struct json_tree *app = json_tree_get(file->group, "apps")->first;
    JSON_TREE_FOREACH (json_tree_get(file->model, "services"), service) {
        JSON_TREE_FOREACH (json_tree_get(service, "volumes"), mount) {
            const struct json_tree *made = find_mount(app, json_tree_text(mount, "target"));
            if (strcmp(json_tree_text(mount, "type"), "bind") == 0 && made != NULL &&
                json_tree_has(made, "volume"))
                json_tree_add(names, json_tree_copy(arena, json_tree_get(made, "volume")));
        }
        app = app->next;
    }
    return names;
}

static struct json_tree *make_request(struct cli *cli, const struct cli_stack *stack,
                                      const struct compose_stack *file)
{
    struct arena *arena = cli->arena;
    struct json_tree *request = json_tree_new(arena, JSON_TREE_OBJECT, NULL);
    struct json_tree *kept = json_tree_new(arena, JSON_TREE_ARRAY, NULL);
    struct json_tree *pulled = json_tree_new(arena, JSON_TREE_ARRAY, NULL);
    bool pulls = cli_has_flag(cli, "pull");
    // A script that neither waits nor pulls may push after its deploy.
    bool needs_images =
        pulls || cli_has_flag(cli, "wait") || (isatty(STDIN_FILENO) && isatty(STDERR_FILENO));
    add_ids(cli, stack, file->inactive, kept);
    if (pulls) {
        add_ids(cli, stack, file->named, pulled);
        add_ids(cli, stack, file->built, pulled);
    }
    json_tree_set(request, "apps", json_tree_copy(arena, json_tree_get(file->group, "apps")));
    json_tree_set(request, "keep", kept);
    json_tree_set(request, "pull", json_tree_new_bool(arena, pulls));
    json_tree_set(request, "pullServices", pulled);
    json_tree_set(request, "allowMissingImages",
                  json_tree_new_bool(arena, !needs_images || cli_has_flag(cli, "force")));
    json_tree_set(
        request, "rollbackOnFailure",
        json_tree_new_bool(arena, file->rolls_back || cli_has_flag(cli, "rollback-on-failure")));
    json_tree_set(request, "externalVolumes", list_lasting_volumes(arena, file));
    if (cli_has_flag(cli, "watch"))
        json_tree_set(
            request, "watchSeconds",
            json_tree_new_integer(arena, strtoll(cli_flag_value(cli, "watch"), NULL, 10)));
    if (find_message(cli) != NULL)
        json_tree_set(request, "message", json_tree_new(arena, JSON_TREE_TEXT, find_message(cli)));
    return request;
}

static int confirm_removals(struct cli *cli, const struct cli_stack *stack,
                            struct json_tree *request, struct error *err)
{
    AUTO_BUF struct buf ids = BUF_INIT;
    JSON_TREE_FOREACH (stack->apps, app) {
        const char *id = json_tree_text(app, "id");
        bool stays = !cli_stack_has_app(app) ||
                     cli_stack_find_app(json_tree_get(request, "apps"), id) != NULL;
        JSON_TREE_FOREACH (json_tree_get(request, "keep"), one)
            stays |= strcmp(one->text, id) == 0;
        if (!stays)
            buf_printf(&ids, "%s%s", ids.size > 0 ? ", " : "", cli_clean(cli->arena, id));
    }
    int r = ids.size > 0 ? cli_confirm(cli, err, "The file lacks %s. Delete that?", ids.data) : 0;
    if (r == 0 && ids.size > 0)
        fprintf(stderr, "Deleting what the file lacks: %s\n", ids.data);
    json_tree_set(request, "removeOrphans",
                  json_tree_new_bool(cli->arena, ids.size > 0 || cli_has_flag(cli, "yes")));
    return r;
}

// Prints the services' warnings and addresses, once their routes are served.
static int tell_addresses(struct cli *cli, struct cli_stack *stack,
                          const struct compose_stack *file, bool has_changed, struct error *err)
{
    int r = has_changed ? cli_stack_read_apps(cli, stack, err) : 0;
    JSON_TREE_FOREACH (stack->apps, app) {
        struct app_view view;
        struct error ignored; // it was deleted meanwhile
        if (has_changed && cli_app_view(cli, json_tree_text(app, "id"), &view, &ignored) == 0)
            cli_stack_warn(cli, &view);
        if (cli->output != CLI_JSON && !cli->ids_only)
            cli_put_ports(cli, app);
    }
    return r != 0 ? r : cli_ingress_await(cli, file->group, err);
}

static int release(struct cli *cli, struct cli_stack *stack, const struct compose_stack *file,
                   struct error *err)
{
    struct json_tree *request = make_request(cli, stack, file);
    bool is_dry = cli_has_flag(cli, "dry-run");
    int r = is_dry ? 0 : confirm_removals(cli, stack, request, err);
    if (r == 0 && !is_dry)
        r = cli_stack_upload(cli, stack, file, err);
    if (r != 0)
        return r;
    if (!is_dry)
        JSON_TREE_FOREACH (json_tree_get(file->group, "apps"), next)
            tell_scaling(cli, stack->apps, next);
    struct cli_release sent = {.method = "PUT",
                               .rest = cli_has_flag(cli, "no-restart") ? "?restart=false" : "",
                               .body = cli_json_text(cli, request)};
    r = cli_stack_release(cli, stack, &sent, err);
    if (sent.has_changed)
        cli_stack_prune(cli, stack, false);
    if (r == 0 && !is_dry && cli_has_flag(cli, "wait"))
        r = tell_addresses(cli, stack, file, sent.has_changed, err);
    const char *done =
        cli_has_flag(cli, "wait")
            ? arena_printf(cli->arena, "The stack %s is as the file says", stack->id)
            : arena_printf(
                  cli->arena,
                  "The stack is accepted. `mesos app info %s` shows its state and addresses",
                  stack->id);
    return cli_stack_report(cli, stack, &sent, r, done);
}

int cli_stack_deploy(struct cli *cli, const char *text, struct error *err)
{
    struct compose_stack *file;
    struct cli_stack stack;
    const char *owner = NULL;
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
    return r != 0 ? r : release(cli, &stack, file, err);
}
