// SPDX-License-Identifier: Apache-2.0
//
// `mesos app versions` and `rollback` for a whole stack, from the versions of its group. The
// service records whether a version became ready (`givenUp`), and which version a rollback restored
// (`rolledBackTo`). The target of a rollback follows from these two.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "cli/app/stack/cli_stack.h"

static int read_version(struct cli *cli, const struct cli_stack *stack, const char *version,
                        struct json_tree **ret_group, struct error *err)
{
    AUTO_BUF struct buf rest = BUF_INIT;
    buf_puts(&rest, "/versions/");
    text_percent_encode(&rest, version);
    return cli_app_ask(cli, "GET", cli_app_path(cli, "/v2/groups", stack->id, rest.data), NULL,
                       ret_group, err);
}

// Returns the definitions by their ids, with their digests, and without their numbers and versions.
static struct json_tree *find_definitions(struct cli *cli, const struct json_tree *group)
{
    struct json_tree *all = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
    JSON_TREE_FOREACH (json_tree_get(group, "apps"), app) {
        struct json_tree *copy = json_tree_copy(cli->arena, app);
        json_tree_remove(copy, "instances");
        json_tree_remove(copy, "version");
        json_tree_remove(copy, "versionInfo");
        if (cli_app_digest(app) != NULL)
            json_tree_set(copy, "imageDigest",
                          json_tree_new(cli->arena, JSON_TREE_TEXT, cli_app_digest(app)));
        json_tree_set(all, json_tree_text(app, "id"), copy);
    }
    return all;
}

// Returns the newest version of the group from each deploy, the current deploy first.
static int read_deploys(struct cli *cli, const struct cli_stack *stack,
                        struct json_tree **ret_groups, struct error *err)
{
    struct json_tree *versions, *newer = NULL,
                                *groups = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    int r = cli_app_ask(cli, "GET", cli_app_path(cli, "/v2/groups", stack->id, "/versions"), NULL,
                        &versions, err);
    if (r != 0)
        return r;
    JSON_TREE_FOREACH (versions, one) {
        struct json_tree *group = NULL;
        r = one->text != NULL ? read_version(cli, stack, one->text, &group, err)
                              : CLI_ERROR_NOT_FOUND;
        if (r != 0 && r != CLI_ERROR_NOT_FOUND)
            return r;
        if (r != 0 || json_tree_get(group, "apps")->count == 0)
            break; // the history ends, or the stack was deleted then
        struct json_tree *definitions = find_definitions(cli, group);
        if (newer == NULL || !json_tree_is_equal(newer, definitions))
            json_tree_add(groups, group);
        newer = definitions;
    }
    *ret_groups = groups;
    return 0;
}

// Names the services that differ between two versions of the group, or returns "".
static const char *name_changes(struct cli *cli, const struct json_tree *from,
                                const struct json_tree *to)
{
    const struct json_tree *before = find_definitions(cli, from),
                           *after = find_definitions(cli, to);
    AUTO_BUF struct buf text = BUF_INIT;
    JSON_TREE_FOREACH (after, one)
        if (!json_tree_is_equal(one, json_tree_get(before, one->key)))
            buf_printf(&text, ", %s%s", basename(one->key),
                       json_tree_has(before, one->key) ? "" : " (added)");
    JSON_TREE_FOREACH (before, one)
        if (!json_tree_has(after, one->key))
            buf_printf(&text, ", %s (deleted)", basename(one->key));
    return text.size > 0 ? arena_strdup(cli->arena, text.data + strlen(", ")) : "";
}

int cli_stack_versions(struct cli *cli, const struct cli_stack *stack, struct error *err)
{
    static const struct cli_column columns[] = {
        {"VERSION", CLI_COLUMN_TEXT}, {"STATE", CLI_COLUMN_STATE}, {"CHANGED", CLI_COLUMN_TEXT}};
    struct json_tree *groups = NULL;
    if (cli->word_count > 1)
        return error_set(err, CLI_ERROR_USAGE,
                         "To compare a stack with a version: mesos app rollback --dry-run %s %s",
                         stack->id, cli->words[1]);
    int r = read_deploys(cli, stack, &groups, err);
    if (r != 0)
        return r;
    if (cli->output == CLI_JSON) {
        cli_app_put_json(cli, groups);
    } else if (cli->ids_only) {
        JSON_TREE_FOREACH (groups, one)
            cli_print("%s\n", cli_clean(cli->arena, json_tree_text(one, "version")));
    } else {
        struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
        JSON_TREE_FOREACH (groups, one) {
            cli_table_add(table, json_tree_text(one, "version"));
            cli_table_add(table, one == groups->first                ? "current"
                                 : json_tree_is_true(one, "givenUp") ? "given up"
                                                                     : "earlier");
            cli_table_add(table, one->next != NULL ? name_changes(cli, one->next, one)
                                                   : "(the oldest that is kept)");
        }
        cli_table_print(table);
    }
    return 0;
}

static void tell(struct cli *cli, const char *what, const char *version, const char *why)
{
    if (cli->output != CLI_JSON)
        cli_say(cli, "%s %s, which %s", what, version, why);
}

// Returns the target of an unfinished rollback, or else the last good version that differs.
static int find_target(struct cli *cli, const struct cli_stack *stack, const char **ret_version,
                       struct error *err)
{
    struct json_tree *groups = NULL;
    int r = read_deploys(cli, stack, &groups, err);
    if (r != 0)
        return r;
    if (stack->apps->count > 0 && cli_app_is_outline(stack->apps->first))
        return error_set(err, CLI_ERROR_DENIED, "The stack %s belongs to '%s'", stack->id,
                         stack->owner != NULL ? stack->owner : "the admins");
    const struct json_tree *current = groups->first;
    if (current != NULL && json_tree_is_true(current, "givenUp") &&
        json_tree_has(current, "rolledBackTo")) {
        *ret_version = json_tree_text(current, "rolledBackTo");
        tell(cli, "Repeating the rollback to", *ret_version, "has not finished");
        return 0;
    }
    JSON_TREE_FOREACH (groups, one) {
        const char *version = json_tree_text(one, "version");
        const char *changes = name_changes(cli, current, one);
        if (changes[0] != '\0' && !json_tree_is_true(one, "givenUp")) {
            tell(cli, "The last good version is", version,
                 arena_printf(cli->arena, "differs in %s", changes));
            *ret_version = version;
            return 0;
        }
        if (one != current)
            tell(cli, "Skipping", version,
                 changes[0] != '\0' ? "was given up" : "equals the current version");
    }
    return error_set(err, CLI_ERROR_NOT_FOUND,
                     "%s has no earlier deploy that has succeeded. Deploy an earlier "
                     "file, or roll back single services",
                     stack->id);
}

int cli_stack_rollback(struct cli *cli, const struct cli_stack *stack, const char *version,
                       struct error *err)
{
    struct json_tree *group = NULL, *body = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
    int r = version == NULL ? find_target(cli, stack, &version, err) : 0;
    if (r == 0)
        r = read_version(cli, stack, version, &group, err);
    if (r == 0)
        r = cli_stack_check_only_services(cli, stack, err);
    if (r != 0)
        return r;
    version = json_tree_text(group, "version");
    json_tree_set(body, "id", json_tree_new(cli->arena, JSON_TREE_TEXT, stack->id));
    json_tree_set(body, "version", json_tree_new(cli->arena, JSON_TREE_TEXT, version));
    struct cli_change change = cli_stack_change(cli, stack, body, json_tree_get(group, "apps"));
    change.done = arena_printf(cli->arena, "Rolled %s back to %s", stack->id, version);
    return (cli_has_flag(cli, "dry-run") ? cli_app_preview : cli_app_change)(cli, &change, err);
}
