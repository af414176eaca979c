// SPDX-License-Identifier: Apache-2.0
//
// `mesos app versions` and `rollback` for a whole stack.

#include <string.h>

#include "base/text.h"
#include "cli/app/stack/cli_stack.h"

static const char *name_changes(struct cli *cli, const struct json_tree *release)
{
    AUTO_BUF struct buf text = BUF_INIT;
    JSON_TREE_FOREACH (json_tree_get(release, "changes"), one) {
        const char *how = json_tree_text(one, "change");
        buf_printf(&text, "%s%s", text.size > 0 ? ", " : "", json_tree_text(one, "service"));
        if (strcmp(how, "changed") != 0)
            buf_printf(&text, " (%s)", how);
    }
    return arena_strdup(cli->arena, text.data);
}

static void add_row(struct cli *cli, struct cli_table *table, const struct json_tree *release)
{
    const char *action = json_tree_text(release, "action");
    if (json_tree_has(release, "restores"))
        action =
            arena_printf(cli->arena, "%s to %s", action, json_tree_get(release, "restores")->text);
    cli_table_add(table, arena_printf(cli->arena, "%s%s", json_tree_get(release, "number")->text,
                                      json_tree_is_true(release, "isCurrent") ? " (current)" : ""));
    cli_table_add(table, json_tree_text(release, "version"));
    cli_table_add(table, action);
    cli_table_add(table, json_tree_text(release, "state"));
    cli_table_add(table, json_tree_text(release, "author"));
    cli_table_add(table, name_changes(cli, release) ?: "");
    cli_table_add(table, json_tree_text(release, "message"));
}

int cli_stack_versions(struct cli *cli, const struct cli_stack *stack, struct error *err)
{
    static const struct cli_column columns[] = {
        {"RELEASE", CLI_COLUMN_TEXT}, {"VERSION", CLI_COLUMN_TEXT}, {"ACTION", CLI_COLUMN_TEXT},
        {"STATE", CLI_COLUMN_STATE},  {"AUTHOR", CLI_COLUMN_TEXT},  {"CHANGED", CLI_COLUMN_TEXT},
        {"MESSAGE", CLI_COLUMN_TEXT}};
    struct json_tree *json;
    if (cli->word_count > 1)
        return error_set(err, CLI_ERROR_USAGE,
                         "To compare a stack with a release: mesos app rollback --dry-run %s %s",
                         stack->id, cli->words[1]);
    int r = cli_stack_read(cli, stack, &json, err);
    if (r != 0)
        return r;
    const struct json_tree *releases = json_tree_get(json, "releases");
    if (cli->output == CLI_JSON) {
        cli_app_put_json(cli, releases);
        return 0;
    }
    if (cli->ids_only) {
        JSON_TREE_FOREACH (releases, one)
            if (json_tree_get(one, "changes")->count > 0)
                cli_print("%s\n", cli_clean(cli->arena, json_tree_text(one, "version")));
        return 0;
    }
    struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
    JSON_TREE_FOREACH (releases, one)
        add_row(cli, table, one);
    cli_table_print(table);
    JSON_TREE_FOREACH (releases, one) {
        if (!json_tree_has(one, "reason"))
            continue;
        cli_print("\nRelease %lld: %s\n", (long long)json_tree_integer(one, "number"),
                  cli_clean(cli->arena, json_tree_text(one, "reason")));
        break;
    }
    return 0;
}

// The target is fixed before the request, so that the message names the release that is restored.
int cli_stack_rollback(struct cli *cli, const struct cli_stack *stack, const char *version,
                       struct error *err)
{
    struct json_tree *json;
    int r = cli_stack_read(cli, stack, &json, err);
    if (r != 0)
        return r;
    const char *number = version == NULL ? json_tree_get(json, "rollbackTo")->text : NULL;
    JSON_TREE_FOREACH (json_tree_get(json, "releases"), one)
        if (text_is_equal(version, json_tree_text(one, "version")) ||
            text_is_equal(version, json_tree_get(one, "number")->text))
            number = json_tree_get(one, "number")->text;
    if (version != NULL && number == NULL)
        return error_set(err, CLI_ERROR_NOT_FOUND,
                         "%s has no release '%s'. `mesos app versions %s` lists them", stack->id,
                         version, stack->id);
    if (number != NULL && cli_has_flag(cli, "dry-run") && cli->output != CLI_JSON)
        cli_say(cli, "%s would return to release %s", stack->id, number);
    return cli_stack_act(
        cli, stack,
        number != NULL ? arena_printf(cli->arena, "/rollback?to=%s", number) : "/rollback",
        arena_printf(cli->arena, "Rolled %s back to release %s", stack->id, number ?: "before"),
        err);
}
