// SPDX-License-Identifier: Apache-2.0
//
// `mesos app deploy --dry-run`, and the same of `rollback`. The service checks the file and fills
// in the defaults, as it would for a real change. So the difference is that of two whole
// definitions.

#include <string.h>

#include "base/text.h"
#include "cli/app/cli_app.h"

// Marathon itself ignores ?plan=true, and would deploy. Every release of mesos-marathon obeys it.
static int check_service(struct cli *cli, struct error *err)
{
    struct json_tree *info;
    int r = cli_app_ask(cli, "GET", "/v2/info", NULL, &info, err);
    if (r != 0 || text_starts_with(json_tree_text(info, "buildref"), "meseta-"))
        return r;
    return error_set(err, CLI_ERROR_FAILED,
                     "--dry-run needs mesos-marathon. This service would make the change, so "
                     "nothing was sent");
}

static double count_instances(const struct json_tree *definition)
{
    bool is_pod = json_tree_has(definition, "containers");
    return json_tree_number(is_pod ? json_tree_get(definition, "scaling") : definition,
                            "instances");
}

static const char *name_instances(struct cli *cli, double count)
{
    return arena_printf(cli->arena, "%.0f instance%s", count, count == 1 ? "" : "s");
}

static const char *find_effect(struct cli *cli, const struct json_tree *change, bool keeps_tasks)
{
    const struct json_tree *before = json_tree_get(change, "before");
    const struct json_tree *after = json_tree_get(change, "after");
    double from = count_instances(before), to = count_instances(after);
    if (after->type == JSON_TREE_NULL)
        return arena_printf(cli->arena, "would be deleted, with its %s%s",
                            name_instances(cli, from),
                            cli_app_has_volumes(before) ? " and the data in its volumes" : "");
    if (json_tree_is_true(change, "skipsStep"))
        return "would be restored, and not run again";
    if (json_tree_has(after, "runOnce") && !keeps_tasks)
        return "would run once";
    if (before->type == JSON_TREE_NULL)
        return arena_printf(cli->arena, "would be created, with %s", name_instances(cli, to));
    bool restarts = text_starts_with(json_tree_text(change, "action"), "Restart");
    // Amid a change, some instances may have this definition already.
    if (restarts && json_tree_is_true(change, "locked"))
        return "would replace the instances that run another definition";
    if (restarts && from == 0)
        return arena_printf(cli->arena, "would change, and start %s", name_instances(cli, to));
    if (restarts && to == 0)
        return arena_printf(cli->arena, "would change, and stop its %s", name_instances(cli, from));
    if (restarts)
        return arena_printf(cli->arena, "would replace its %s with %.0f new",
                            name_instances(cli, from), to);
    if (from != to)
        return arena_printf(cli->arena, "would go from %.0f to %s, without a restart", from,
                            name_instances(cli, to));
    return "would change without a restart";
}

static void print_change(struct cli *cli, const struct json_tree *change,
                         const struct cli_change *asked)
{
    bool is_forced = asked->is_forced || strstr(asked->target, "force=true") != NULL,
         keeps_tasks = strstr(asked->target, "restart=false") != NULL;
    AUTO_BUF struct buf text = BUF_INIT;
    if (cli->ids_only) {
        cli_print("%s\n", cli_clean(cli->arena, json_tree_text(change, "id")));
        return;
    }
    cli_print(cli->has_colours ? "\033[1m%s\033[0m %s\n" : "%s %s\n",
              cli_clean(cli->arena, json_tree_text(change, "id")),
              find_effect(cli, change, keeps_tasks));
    struct json_tree *differences =
        json_tree_copy(cli->arena, json_tree_get(change, "differences"));
    cli_diff_hide_from_logs(cli->arena, differences);
    if (json_tree_has(change, "after"))
        cli_diff_put(differences, cli->has_colours, &text);
    cli_write(text.data, text.size);
    if (json_tree_is_true(change, "locked") && !is_forced)
        cli_print("  Another change of it is under way, so this one needs --force.\n");
}

// A digest that the change sets counts like a field.
static struct json_tree *find_differences(struct arena *arena, const struct json_tree *change)
{
    struct json_tree *before = json_tree_copy(arena, json_tree_get(change, "before"));
    struct json_tree *after = json_tree_copy(arena, json_tree_get(change, "after"));
    if (json_tree_has(change, "imageDigestAfter") && json_tree_has(change, "imageDigestBefore")) {
        json_tree_set(before, "imageDigest",
                      json_tree_copy(arena, json_tree_get(change, "imageDigestBefore")));
        json_tree_set(after, "imageDigest",
                      json_tree_copy(arena, json_tree_get(change, "imageDigestAfter")));
    }
    return cli_diff_find(arena, before, after);
}

int cli_app_preview(struct cli *cli, const struct cli_change *change, struct error *err)
{
    struct json_tree *plan, *sent;
    const char *target =
        arena_printf(cli->arena, "%s%cplan=true&embed=plan.changes", change->target,
                     strchr(change->target, '?') != NULL ? '&' : '?');
    int r = check_service(cli, err);
    if (r == 0)
        r = cli_app_ask(cli, change->method, target, change->body, &plan, err);
    if (r != 0)
        return r;
    cli_app_warn(cli, plan);
    if (change->body != NULL &&
        json_tree_read(cli->arena, change->body, strlen(change->body), &sent, NULL) == 0)
        cli_app_warn_of_size(cli, sent);
    const struct json_tree *changes = json_tree_get(plan, "changes");
    const struct json_tree *steps = json_tree_get(plan, "steps");
    JSON_TREE_FOREACH (changes, one)
        json_tree_set(one, "differences", find_differences(cli->arena, one));
    if (cli->output == CLI_JSON) {
        cli_app_put_json(cli, plan);
        return 0;
    }
    JSON_TREE_FOREACH (changes, one)
        print_change(cli, one, change);
    cli_say(cli, "%s",
            steps->count > 0 ? "This was a dry run: nothing was changed."
                             : "No app or pod would change.");
    return 0;
}
