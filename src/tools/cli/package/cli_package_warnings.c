// SPDX-License-Identifier: Apache-2.0
//
// What a package's labels ask the commands to tell: the warnings of its tasks, and the machines
// that keep its data. Neither can make a command fail.

#include <stdio.h>
#include <string.h>

#include "base/map.h"
#include "base/text.h"
#include "cli/frame/shared/cli_app_view.h"
#include "cli/package/cli_packages.h"
#include "remote/cli_log.h"

enum { TASKS_ASKED = 10, TIMEOUT_MS = 3000 };

static void put_task_warning(struct cli *cli, struct app_places *places,
                             const struct app_task *task, struct buf *out)
{
    struct app_place place = {0};
    struct error ignored;
    if (cli_app_find_place_soon(cli, places, task, &place, &ignored) != 0)
        return;
    struct cli_sandbox sandbox = place.agent->sandbox;
    sandbox.path = place.path;
    (void)cli_log_put_tail(&sandbox, "mesos-warning.txt", 1, "", out, NULL, &ignored);
}

static void show_app_warnings(struct cli *cli, const char *id)
{
    struct app_view view = {0};
    struct error ignored;
    if (cli_app_view(cli, id, &view, &ignored) != 0)
        return;
    struct app_places places = {.timeout_ms = TIMEOUT_MS};
    struct map seen = MAP_INIT;
    for (size_t i = 0, asked = 0; i < view.task_count && asked < TASKS_ASKED; i++) {
        AUTO_BUF struct buf line = BUF_INIT;
        if (!view.tasks[i].is_current || !view.tasks[i].is_ready)
            continue;
        asked++;
        put_task_warning(cli, &places, &view.tasks[i], &line);
        if (line.size > 0 && map_put(&seen, line.data, &seen) == NULL)
            fprintf(stderr, "Warning: %s says: %s", id, line.data);
    }
    map_free(&seen);
    cli_app_places_free(&places);
}

void cli_package_show_warnings(struct cli *cli, const char *group)
{
    struct json_tree *json;
    if (cli_has_flag(cli, "no-wait") || cli_app_ask(cli, "GET", "/v2/apps", NULL, &json, NULL) != 0)
        return;
    JSON_TREE_FOREACH (json_tree_get(json, "apps"), app)
        if (strcmp(cli_package_label(app, PACKAGE_GROUP_LABEL), group) == 0 &&
            cli_package_label(app, PACKAGE_WARNS_LABEL)[0] != '\0')
            show_app_warnings(cli, json_tree_text(app, "id"));
}

static void tell_app_hosts(struct cli *cli, const char *id, const char *option)
{
    AUTO_BUF struct buf hosts = BUF_INIT, word = BUF_INIT;
    struct app_view view = {0};
    struct error ignored;
    if (cli_app_view(cli, id, &view, &ignored) != 0 || view.task_count == 0)
        return;
    for (size_t i = 0; i < view.task_count; i++)
        buf_printf(&hosts, "%s%s", i > 0 ? "|" : "", view.tasks[i].host);
    text_put_word(&word, arena_printf(cli->arena, "%s=%s", option, hosts.data));
    fprintf(stderr, "%s may leave data on its machines. To return to them, install with --set %s\n",
            id, cli_clean(cli->arena, word.data));
}

void cli_package_tell_hosts(struct cli *cli, const struct json_tree *installed,
                            const struct json_tree *group)
{
    JSON_TREE_FOREACH (json_tree_get(group, "apps"), app) {
        const char *id = json_tree_text(app, "id");
        const char *option = cli_package_label(app, PACKAGE_HOSTS_LABEL);
        bool returns_anyway =
            cli_app_has_volumes(app) || strcmp(json_tree_text(app, "scheduler"), "daemon") == 0;
        if (option[0] != '\0' && !returns_anyway && cli_package_has(installed, id))
            tell_app_hosts(cli, id, option);
    }
    JSON_TREE_FOREACH (json_tree_get(group, "groups"), below)
        cli_package_tell_hosts(cli, installed, below);
}
