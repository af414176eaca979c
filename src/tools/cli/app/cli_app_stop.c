// SPDX-License-Identifier: Apache-2.0
//
// `mesos app stop` and `start`. The service keeps an app's number from before its stop.

#include "cli/app/stack/cli_stack.h"

static int check_number(const struct app_view *view, struct error *err)
{
    if (view->is_pod)
        return error_set(err, CLI_ERROR_FAILED, "%s is a pod. Use `mesos app scale`", view->id);
    if (json_tree_has(view->shown, "runOnce") || json_tree_has(view->shown, "scheduler"))
        return error_set(err, CLI_ERROR_FAILED, "%s has no number of instances, since it %s",
                         view->id,
                         json_tree_has(view->shown, "scheduler")
                             ? "runs on every node. `mesos app delete` ends it"
                             : "is a one-time step. `mesos app restart` runs it again");
    if (!json_tree_has(view->shown, "instancesBeforeStop"))
        return error_set(err, CLI_ERROR_FAILED,
                         "Marathon would forget the number of instances. Scale the app instead");
    return 0;
}

// An app that was scaled to 0, or has never run, gets one instance.
static int64_t find_start_number(const struct json_tree *app)
{
    int64_t with_exited = json_tree_integer(app, "instances") +
                          json_tree_integer(json_tree_get(app, "exitState"), "exited");
    return json_tree_integer(app, "instancesBeforeStop") ?: with_exited ?: 1;
}

// The change is forced, since it sets only a number, and must work while a release keeps failing.
static int stop_or_start(struct cli *cli, bool is_stop, struct error *err)
{
    const char *done = is_stop ? "Stopped" : "Started";
    struct cli_stack stack;
    struct app_view view;
    int r = cli_stack_resolve(cli, &stack, err);
    if (r != 0 || stack.id != NULL)
        return r != 0 ? r : cli_stack_act(cli, &stack, is_stop ? "/stop" : "/start", done, err);
    r = cli_app_suggest(cli, cli_app_view(cli, cli->words[0], &view, err), err);
    if (r != 0 || (r = check_number(&view, err)) != 0)
        return r;
    struct json_tree *started = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    if (!is_stop)
        json_tree_add(started, json_tree_new(cli->arena, JSON_TREE_TEXT, view.id));
    const struct cli_change change = {
        .method = "PATCH",
        .target = is_stop ? "/v2/apps?force=true&stop=true" : "/v2/apps?force=true",
        .body = arena_printf(cli->arena, "[{\"id\":\"%s\",\"instances\":%lld}]", view.id,
                             is_stop ? 0 : (long long)find_start_number(view.shown)),
        .id = cli->words[0],
        .done = done,
        .created = started,
    };
    return cli_app_change(cli, &change, err);
}

int cli_app_stop(struct cli *cli, struct error *err)
{
    return stop_or_start(cli, true, err);
}

int cli_app_start(struct cli *cli, struct error *err)
{
    return stop_or_start(cli, false, err);
}
