// SPDX-License-Identifier: Apache-2.0
//
// `mesos package get`. The file may be a key, so the service names the task and its framework.
// Anybody can give a task the same name.

#include <string.h>

#include "base/text.h"
#include "cli/frame/shared/cli_app_view.h"
#include "cli/package/cli_packages.h"

enum { TIMEOUT_MS = 10 * 1000 }; // for an agent to show that it has the file

// Finds the app that the second word names, within the installation's group or by its whole id.
static int find_app(struct cli *cli, struct app_view *ret_view, struct error *err)
{
    const struct json_tree *installed;
    AUTO_BUF struct buf names = BUF_INIT;
    int r = cli_package_find_installed(cli, cli->words[0], &installed, err);
    if (r != 0)
        return r;
    const char *group = json_tree_text(installed, "id"), *name = cli->words[1];
    const char *prefix = arena_printf(cli->arena, "%s/", group);
    JSON_TREE_FOREACH (json_tree_get(installed, "apps"), id) {
        if (!text_starts_with(id->text, prefix))
            continue; // it only bears the labels
        const char *own = id->text + strlen(prefix);
        if (strcmp(own, name) == 0 || strcmp(id->text, name) == 0)
            return cli_app_view(cli, id->text, ret_view, err);
        buf_printf(&names, "%s%s", names.size > 0 ? ", " : "", own);
    }
    return error_set(err, CLI_ERROR_NOT_FOUND, "%s has no app '%s'. It has: %s", group, name,
                     names.size > 0 ? names.data : "none");
}

// Lower ranks are asked first. A task that does not run has RANK_COUNT.
enum { RANK_COUNT = 4 };
static int rank_of(const struct app_task *task)
{
    if (strcmp(task->state, "TASK_RUNNING") != 0)
        return RANK_COUNT;
    return (task->is_ready ? 0 : 2) + (task->is_current ? 0 : 1);
}

// Whether the task's definition has the package's label, which a member cannot set, nor can she
// make a pod. The task may stem from somebody's earlier app of the same id.
static bool is_of_package(struct cli *cli, const struct app_view *view, const struct app_task *task)
{
    struct json_tree *definition;
    struct error ignored;
    if (task->is_current || view->is_pod)
        return true;
    const char *tail = arena_printf(cli->arena, "/versions/%s", task->version);
    return cli_app_ask(cli, "GET", cli_app_path(cli, "/v2/apps", view->id, tail), NULL, &definition,
                       &ignored) == 0 &&
           cli_package_label(definition, PACKAGE_LABEL)[0] != '\0';
}

// Asks for the file's size first. That request can have a time limit, and a download cannot.
static int print_file(struct cli *cli, struct app_places *places, const struct app_task *task,
                      bool *ret_has_begun, struct error *err)
{
    const char *file = cli->words[2];
    struct app_place place = {0};
    struct cli_answer answer;
    int r = cli_app_find_place(cli, places, task, false, &place, err);
    if (r != 0)
        return r;
    struct cli_sandbox sandbox = place.agent->sandbox;
    sandbox.path = place.path;
    r = cli_sandbox_get(&sandbox, "read", file, "&offset=-1", NULL, NULL, &answer, err);
    if (r != 0)
        return r;
    sandbox.timeout_ms = 0;
    r = cli_sandbox_get(&sandbox, "download", file, "", cli_write_body, NULL, &answer, err);
    *ret_has_begun = answer.has_begun;
    return r;
}

static int print_from_any(struct cli *cli, struct app_places *places, const struct app_view *view,
                          struct error *err)
{
    int r =
        error_set(err, CLI_ERROR_NOT_FOUND,
                  "%s has no instance that runs. `mesos app info %s` says why", view->id, view->id);
    for (int rank = 0; rank < RANK_COUNT; rank++) {
        for (size_t i = 0; i < view->task_count; i++) {
            const struct app_task *task = &view->tasks[i];
            bool has_begun = false;
            if (rank_of(task) != rank || !is_of_package(cli, view, task))
                continue;
            r = print_file(cli, places, task, &has_begun, err);
            if (r == 0)
                return 0;
            cli_wrap(err, r, "Cannot get '%s' from %s on %s", cli->words[2], view->id, task->host);
            if (has_begun) // another instance's file would follow a part of this one
                return r;
        }
    }
    return r;
}

int cli_package_get(struct cli *cli, struct error *err)
{
    struct app_places places = {.timeout_ms = TIMEOUT_MS};
    struct app_view view = {0};
    if (cli->words[2][0] == '/' || cli->words[2][0] == '\0')
        return error_set(err, CLI_ERROR_USAGE, "'%s' is no path within a sandbox", cli->words[2]);
    int r = find_app(cli, &view, err);
    if (r == 0)
        r = print_from_any(cli, &places, &view, err);
    cli_app_places_free(&places);
    return r;
}
