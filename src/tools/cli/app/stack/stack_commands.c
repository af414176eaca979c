// SPDX-License-Identifier: Apache-2.0
//
// `mesos app info` and `delete` for a whole stack, and its tasks for `logs` and `stats`.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "cli/app/cli_ports.h"
#include "cli/app/stack/cli_stack.h"
#include "remote/cli_progress.h"

void cli_stack_warn(struct cli *cli, const struct app_view *service)
{
    cli_progress_hide();
    JSON_TREE_FOREACH (service->warnings, one)
        if (one->text != NULL)
            cli_app_print_warning(cli, one->text);
}

// A job joins a network by this name.
static void put_networks(struct cli *cli, const struct cli_stack *stack)
{
    struct map seen = MAP_INIT;
    JSON_TREE_FOREACH (stack->apps, app)
        JSON_TREE_FOREACH (json_tree_get(json_tree_get(app, "container"), "privateNetworks"), one)
            if (map_put(&seen, json_tree_text(one, "name"), one) == NULL)
                cli_field(cli, "Network", json_tree_text(one, "name"));
    map_free(&seen);
}

int cli_stack_info(struct cli *cli, struct cli_stack *stack, struct error *err)
{
    if (cli->output == CLI_JSON) {
        cli_app_put_json(cli, stack->apps);
        return 0;
    }
    JSON_TREE_FOREACH (stack->apps, app) {
        struct app_view view;
        struct error ignored; // it was deleted meanwhile
        if (cli_app_view(cli, json_tree_text(app, "id"), &view, &ignored) == 0)
            cli_stack_warn(cli, &view);
    }
    cli_field(cli, "Stack", stack->id);
    put_networks(cli, stack);
    JSON_TREE_FOREACH (stack->apps, app) {
        cli_ingress_put_fields(cli, app);
        cli_put_ports(cli, app);
    }
    int r = 0;
    JSON_TREE_FOREACH (stack->apps, app) {
        if (json_tree_get(app, "deployments")->count > 0) {
            r = cli_app_put_change(cli, app, err);
            break;
        }
    }
    cli_print("\n");
    cli_app_print_list(cli, stack->apps, json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL));
    return r;
}

// ---- tasks ----

static void add_tasks(struct cli *cli, struct buf *list, const char *id,
                      const struct app_task *tasks, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct app_task task = tasks[i];
        task.name = arena_printf(cli->arena, "%s/%s", strrchr(id, '/') + 1, task.name);
        buf_append(list, &task, sizeof(task));
    }
}

static int compare_newest_first(const void *left, const void *right)
{
    const struct app_task *a = left, *b = right;
    return strcmp(b->ended, a->ended);
}

static struct app_task *keep_tasks(struct cli *cli, const struct buf *list, size_t *ret_count)
{
    *ret_count = list->size / sizeof(struct app_task);
    return list->size > 0 ? arena_dup(cli->arena, list->data, list->size)
                          : arena_zalloc(cli->arena, sizeof(struct app_task));
}

int cli_stack_view(struct cli *cli, const char *id, struct app_view *ret_view, struct error *err)
{
    AUTO_BUF struct buf tasks = BUF_INIT, failures = BUF_INIT, ended = BUF_INIT;
    struct json_tree *apps;
    const char *path =
        cli_app_path(cli, "/v2/groups", id,
                     "/apps?embed=apps.tasks&embed=apps.lastTaskFailure&embed=apps.endedTasks");
    bool is_outline = false;
    int r = cli_app_ask(cli, "GET", path, NULL, &apps, err);
    if (r != 0)
        return r;
    JSON_TREE_FOREACH (apps, app) {
        struct json_tree *answer = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
        json_tree_set(answer, "app", json_tree_copy(cli->arena, app));
        struct app_view one = cli_app_view_of(cli, answer);
        add_tasks(cli, &tasks, one.id, one.tasks, one.task_count);
        add_tasks(cli, &failures, one.id, one.failures, one.failure_count);
        add_tasks(cli, &ended, one.id, one.ended, one.ended_count);
        is_outline |= one.is_outline && cli_stack_has_app(app);
        bool is_down = one.task_count == 0 && one.finished == NULL;
        if (is_down && one.failure_count > 0 && one.failures[0].is_current)
            add_tasks(cli, &tasks, one.id, one.failures, 1);
    }
    *ret_view = (struct app_view){
        .id = id, .is_stack = true, .is_outline = is_outline, .shown = apps, .definition = apps};
    ret_view->ended = keep_tasks(cli, &ended, &ret_view->ended_count);
    ret_view->tasks = keep_tasks(cli, &tasks, &ret_view->task_count);
    ret_view->failures = keep_tasks(cli, &failures, &ret_view->failure_count);
    qsort(ret_view->failures, ret_view->failure_count, sizeof(struct app_task),
          compare_newest_first);
    return 0;
}

int cli_stack_view_named(struct cli *cli, struct app_view *ret_view, struct error *err)
{
    struct cli_stack stack;
    int r = cli_stack_resolve(cli, &stack, err);
    if (r != 0 || stack.id != NULL)
        return r != 0 ? r : cli_stack_view(cli, stack.id, ret_view, err);
    return cli_app_suggest(cli, cli_app_view(cli, cli->words[0], ret_view, err), err);
}

// ---- deleting ----

int cli_stack_read(struct cli *cli, const struct cli_stack *stack, struct json_tree **ret_record,
                   struct error *err)
{
    return cli_app_ask(cli, "GET", cli_app_path(cli, "/v2/stacks", stack->id, ""), NULL, ret_record,
                       err);
}

static void put_names(struct buf *text, const struct json_tree *names)
{
    JSON_TREE_FOREACH (names, one)
        buf_printf(text, "%s%s", text->size > 0 ? ", " : "", one->text ?: "");
}

int cli_stack_delete(struct cli *cli, const struct cli_stack *stack, struct error *err)
{
    struct json_tree *record;
    AUTO_BUF struct buf destroyed = BUF_INIT, kept = BUF_INIT;
    int r = cli_stack_read(cli, stack, &record, err);
    if (r != 0)
        return r;
    put_names(cli_has_flag(cli, "volumes") ? &destroyed : &kept, json_tree_get(record, "volumes"));
    put_names(&kept, json_tree_get(record, "otherVolumes"));
    const char *doomed = destroyed.data;
    struct cli_release release = {.method = "DELETE",
                                  .rest = doomed != NULL ? "?volumes=true" : ""};
    if (doomed != NULL)
        r = cli_confirm(cli, err, "Delete the stack %s, and destroy the data in %s?", stack->id,
                        doomed);
    else
        r = cli_confirm(cli, err, "Delete all services of the stack %s, and keep its volumes?",
                        stack->id);
    if (r == 0)
        r = cli_stack_release(cli, stack, &release, err);
    if (cli_stack_report(cli, stack, &release, r, "Deleted") != 0)
        return r;
    cli_stack_prune(cli, stack, true);
    if (kept.size > 0)
        cli_say(cli, "These volumes are kept: %s. `mesos volume remove` destroys a volume",
                kept.data);
    return 0;
}
