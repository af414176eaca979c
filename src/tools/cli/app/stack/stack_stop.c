// SPDX-License-Identifier: Apache-2.0
//
// `mesos app stop` and `start`, for a stack or one app, and `restart` for a stack. A stop or a
// start is one deployment, which the service orders. A restart takes a deployment for each service,
// so this command orders those.

#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "cli/app/stack/cli_stack.h"
#include "remote/cli_progress.h"

static bool is_stopped(const struct json_tree *app)
{
    return json_tree_integer(app, "instancesBeforeStop") > 0;
}

static int read_services(struct cli *cli, const struct cli_stack *stack,
                         struct json_tree **ret_services, struct error *err)
{
    struct json_tree *apps;
    const char *path =
        cli_app_path(cli, "/v2/groups", stack->id, "/apps?embed=apps.instancesBeforeStop");
    int r = cli_app_ask(cli, "GET", path, NULL, &apps, err);
    if (r != 0)
        return r;
    *ret_services = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    JSON_TREE_FOREACH (apps, app)
        if (cli_stack_has_app(app))
            json_tree_add(*ret_services, json_tree_copy(cli->arena, app));
    return 0;
}

static void add_id(struct cli *cli, struct json_tree *ids, const struct json_tree *app)
{
    json_tree_add(ids, json_tree_new(cli->arena, JSON_TREE_TEXT, json_tree_text(app, "id")));
}

// ---- stop and start ----

// A one-time step has no number, and an app on every node has that of the nodes.
static bool has_number(const struct json_tree *app)
{
    return !json_tree_has(app, "runOnceState") && !json_tree_has(app, "scheduler");
}

static long long find_start_number(const struct json_tree *app)
{
    if (is_stopped(app))
        return json_tree_integer(app, "instancesBeforeStop");
    return json_tree_integer(app, "instances") +
           json_tree_integer(json_tree_get(app, "exitState"), "exited");
}

// Returns the change that stops or starts the apps. It is forced, since it sets only numbers, and
// must work while a release keeps failing. A number that stays is sent too, so that the service
// always checks the caller's rights.
static struct cli_change make_change(struct cli *cli, const char *id, const struct json_tree *apps,
                                     bool is_stop)
{
    AUTO_BUF struct buf body = BUF_INIT;
    struct json_tree *started = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    struct json_writer w;
    json_begin(&w, &body);
    json_array_open(&w);
    JSON_TREE_FOREACH (apps, app) {
        if (!has_number(app))
            continue;
        long long number = is_stop ? 0 : find_start_number(app);
        json_object_open(&w);
        json_key_string(&w, "id", json_tree_text(app, "id"));
        json_key_i64(&w, "instances", number);
        json_object_close(&w);
        if (number > 0)
            add_id(cli, started, app);
    }
    json_array_close(&w);
    return (struct cli_change){
        .method = "PATCH",
        .target = is_stop ? "/v2/apps?force=true&stop=true" : "/v2/apps?force=true",
        .body = arena_strdup(cli->arena, body.data),
        .id = id,
        .done = is_stop ? "Stopped" : "Started",
        .created = started,
    };
}

// Finds the one app that the first word names, and returns it in a list.
static int find_one(struct cli *cli, struct json_tree **ret_apps, struct error *err)
{
    struct app_view view;
    int r = cli_app_suggest(cli, cli_app_view(cli, cli->words[0], &view, err), err);
    if (r != 0)
        return r;
    if (view.is_pod)
        return error_set(err, CLI_ERROR_FAILED, "%s is a pod. Use `mesos app scale`", view.id);
    if (!has_number(view.shown))
        return error_set(err, CLI_ERROR_FAILED, "%s has no number of instances, since it %s",
                         view.id,
                         json_tree_has(view.shown, "scheduler")
                             ? "runs on every node. `mesos app delete` ends it"
                             : "is a one-time step. `mesos app restart` runs it again");
    *ret_apps = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    json_tree_add(*ret_apps, json_tree_copy(cli->arena, view.shown));
    if (!json_tree_has(view.shown, "instancesBeforeStop"))
        return error_set(err, CLI_ERROR_FAILED,
                         "Marathon would forget the number of instances. Scale the app instead");
    return 0;
}

static int change_numbers(struct cli *cli, const char *id, const struct json_tree *apps,
                          bool is_stop, struct error *err)
{
    const struct cli_change change = make_change(cli, id, apps, is_stop);
    if (text_is_equal(change.body, "[]"))
        return error_set(err, CLI_ERROR_FAILED, "No service of %s has a number of instances", id);
    return cli_app_change(cli, &change, err);
}

int cli_stack_stop(struct cli *cli, const struct cli_stack *stack, struct error *err)
{
    struct json_tree *services = NULL;
    int r = read_services(cli, stack, &services, err);
    if (r != 0)
        return r;
    JSON_TREE_FOREACH (stack->apps, app)
        if (json_tree_has(app, "runOnceState") && json_tree_get(app, "tasks")->count > 0)
            return error_set(err, CLI_ERROR_FAILED,
                             "The one-time step %s runs, and may need the other services. Wait for "
                             "its end, or stop them one by one",
                             json_tree_text(app, "id"));
    JSON_TREE_FOREACH (services, app)
        if (json_tree_has(app, "scheduler"))
            fprintf(stderr, "Warning: %s runs on every node, and is not stopped\n",
                    cli_clean(cli->arena, json_tree_text(app, "id")));
    return change_numbers(cli, stack->id, services, true, err);
}

int cli_app_stop(struct cli *cli, struct error *err)
{
    struct cli_stack stack;
    struct json_tree *apps = NULL;
    int r = cli_stack_resolve(cli, &stack, err);
    if (r != 0 || stack.id != NULL)
        return r != 0 ? r : cli_stack_stop(cli, &stack, err);
    r = find_one(cli, &apps, err);
    return r != 0 ? r : change_numbers(cli, cli->words[0], apps, true, err);
}

// New instances have the newest definitions, which must not run ahead of their migration.
static int start_stack(struct cli *cli, const struct cli_stack *stack, struct error *err)
{
    struct json_tree *services = NULL;
    int r = read_services(cli, stack, &services, err);
    if (r != 0)
        return r;
    JSON_TREE_FOREACH (services, app) {
        const char *id = json_tree_text(app, "id");
        if (json_tree_has(app, "runOnceState") && strcmp(cli_app_once_state(app), "succeeded") != 0)
            return error_set(err, CLI_ERROR_FAILED,
                             "The step %s has not succeeded. Deploy the stack again, or start its "
                             "services one by one",
                             id);
        if (has_number(app) && find_start_number(app) == 0)
            fprintf(stderr,
                    "Warning: %s was scaled to 0, and stays so. `mesos app start %s` "
                    "starts it\n",
                    cli_clean(cli->arena, id), cli_clean(cli->arena, id));
    }
    return change_numbers(cli, stack->id, services, false, err);
}

int cli_app_start(struct cli *cli, struct error *err)
{
    struct cli_stack stack;
    struct json_tree *apps = NULL;
    int r = cli_stack_resolve(cli, &stack, err);
    if (r != 0 || stack.id != NULL)
        return r != 0 ? r : start_stack(cli, &stack, err);
    r = find_one(cli, &apps, err);
    if (r != 0)
        return r;
    if (find_start_number(apps->first) == 0) // it was scaled to 0, or has never run
        json_tree_set(apps->first, "instances", json_tree_new(cli->arena, JSON_TREE_NUMBER, "1"));
    return change_numbers(cli, cli->words[0], apps, false, err);
}

// ---- restart ----

// Sends the request that replaces a service's instances by new ones with the same image. A stopped
// service is started instead, as by Docker.
static int restart_service(struct cli *cli, const struct json_tree *app,
                           struct json_tree **ret_answer, struct error *err)
{
    const char *id = json_tree_text(app, "id");
    if (is_stopped(app))
        return cli_app_ask(cli, "PATCH", cli_app_path(cli, "/v2/apps", id, "?force=true"),
                           arena_printf(cli->arena, "{\"instances\":%lld}", find_start_number(app)),
                           ret_answer, err);
    const char *rest = arena_printf(cli->arena, "/restart?keepImage=true&force=%s",
                                    cli_has_flag(cli, "force") ? "true" : "false");
    return cli_app_ask(cli, "POST", cli_app_path(cli, "/v2/apps", id, rest), NULL, ret_answer, err);
}

static bool depends_on_any(const struct json_tree *app, const struct json_tree *others)
{
    JSON_TREE_FOREACH (json_tree_get(app, "dependencies"), id)
        JSON_TREE_FOREACH (others, other)
            if (text_is_equal(id->text, json_tree_text(other, "id")))
                return true;
    return false;
}

// Waits until the deployments of `answers` have ended, and the apps of `ids` stay up. The two lists
// have the same order.
static int await_wave(struct cli *cli, const struct json_tree *ids, const struct json_tree *answers,
                      struct error *err)
{
    const struct cli_change change = {.created = ids};
    struct app_watch *watch =
        cli_app_watch_begin(cli, &change, json_tree_text(answers->first, "version"));
    const struct json_tree *id = ids->first;
    int r = 0;
    for (const struct json_tree *one = answers->first; one != NULL && r == 0; one = one->next) {
        r = cli_app_wait_watching(cli, json_tree_text(one, "deploymentId"), NULL, watch, err);
        if (r == 0)
            r = cli_app_check(cli, cli_app_path(cli, "/v2/apps", id->text, ""), NULL,
                              json_tree_text(one, "version"), err);
        id = id->next;
    }
    if (r == 0)
        r = cli_app_watch_new(cli, watch, err);
    cli_app_watch_end(watch);
    cli_progress_end();
    return r;
}

// Restarts the services of `*left` that depend on none of them, and leaves the others there.
static int restart_wave(struct cli *cli, struct json_tree **left, struct error *err)
{
    struct json_tree *later = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    struct json_tree *ids = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    struct json_tree *answers = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    JSON_TREE_FOREACH (*left, app) {
        struct json_tree *answer;
        if (depends_on_any(app, *left)) {
            json_tree_add(later, json_tree_copy(cli->arena, app));
            continue;
        }
        int r = restart_service(cli, app, &answer, err);
        if (r != 0)
            return r;
        cli_say(cli, "Restarting %s", cli_clean(cli->arena, json_tree_text(app, "id")));
        add_id(cli, ids, app);
        json_tree_add(answers, answer);
    }
    if (ids->count == 0)
        return error_set(err, CLI_ERROR_FAILED, "The services depend on each other in a circle");
    *left = later;
    return later->count > 0 || cli_has_flag(cli, "wait") ? await_wave(cli, ids, answers, err) : 0;
}

int cli_stack_restart(struct cli *cli, const struct cli_stack *stack, struct error *err)
{
    struct json_tree *left = NULL;
    int r = read_services(cli, stack, &left, err);
    if (r != 0)
        return r;
    JSON_TREE_FOREACH (left, app) // or the restart would stop half-way
        if (json_tree_get(app, "deployments")->count > 0 && !cli_has_flag(cli, "force") &&
            !is_stopped(app))
            return error_set(err, CLI_ERROR_FAILED,
                             "A deployment of %s is in progress. Wait for it, or add --force",
                             json_tree_text(app, "id"));
    while (r == 0 && left->count > 0)
        r = restart_wave(cli, &left, err);
    if (cli->output == CLI_JSON)
        cli_app_put_result(cli, stack->id, r == 0 ? "restart" : NULL, NULL);
    else if (r == 0)
        cli_say(cli, "Restarted");
    return r;
}
