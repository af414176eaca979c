// SPDX-License-Identifier: Apache-2.0
//
// `mesos app versions`: the definitions that the service keeps of an app or a pod, and what each
// one changed.

#include "base/mem.h"
#include "base/text.h"
#include "cli/app/cli_app.h"
#include "cli/app/stack/cli_stack.h"

enum { PATHS_NAMED = 4 }; // in a row of the table

struct history {
    struct cli *cli;
    struct app_view view;
    const char *path; // of the list of versions
};

static int list_versions(const struct history *h, const char *query,
                         const struct json_tree **ret_list, struct error *err)
{
    struct json_tree *json;
    int r = cli_app_ask(h->cli, "GET", arena_printf(h->cli->arena, "%s%s", h->path, query), NULL,
                        &json, err);
    if (r == 0)
        *ret_list = h->view.is_pod ? json : json_tree_get(json, "versions");
    return r;
}

static int read_version(const struct history *h, const char *version,
                        struct json_tree **ret_definition, struct error *err)
{
    AUTO_BUF struct buf path = BUF_INIT;
    buf_printf(&path, "%s/", h->path);
    text_percent_encode(&path, version);
    int r = cli_app_ask(h->cli, "GET", path.data, NULL, ret_definition, err);
    // For people, the digest counts like a field.
    if (r == 0 && h->cli->output != CLI_JSON && cli_app_digest(*ret_definition) != NULL)
        json_tree_set(
            *ret_definition, "imageDigest",
            json_tree_new(h->cli->arena, JSON_TREE_TEXT, cli_app_digest(*ret_definition)));
    return r;
}

static bool is_listed(const struct json_tree *list, const char *version)
{
    JSON_TREE_FOREACH (list, one)
        if (text_is_equal(one->text, version))
            return true;
    return false;
}

// Returns {"version", "current", "givenUp", "outline", "definition", "differences"} for each, the
// newest first. The oldest has no differences.
static int read_all(const struct history *h, struct json_tree **ret_rows, struct error *err)
{
    struct arena *arena = h->cli->arena;
    const struct json_tree *all = NULL, *finished = NULL;
    struct json_tree *rows = json_tree_new(arena, JSON_TREE_ARRAY, NULL);
    int r = list_versions(h, "", &all, err);
    if (r == 0)
        r = list_versions(h, "?skipUnfinished=true", &finished, err);
    if (r != 0)
        return r;
    JSON_TREE_FOREACH (all, one) {
        struct json_tree *definition, *newer = rows->last;
        r = one->text != NULL ? read_version(h, one->text, &definition, err) : CLI_ERROR_NOT_FOUND;
        if (r == CLI_ERROR_NOT_FOUND)
            continue; // a new one has just pushed it out
        if (r != 0)
            return r;
        struct json_tree *row = json_tree_new(arena, JSON_TREE_OBJECT, NULL);
        json_tree_set(row, "version", json_tree_new(arena, JSON_TREE_TEXT, one->text));
        json_tree_set(row, "current", json_tree_new_bool(arena, newer == NULL));
        json_tree_set(row, "givenUp", json_tree_new_bool(arena, !is_listed(finished, one->text)));
        json_tree_set(row, "outline", json_tree_new_bool(arena, h->view.is_outline));
        json_tree_set(row, "definition", definition);
        if (newer != NULL)
            json_tree_set(newer, "differences",
                          cli_diff_find(arena, definition, json_tree_get(newer, "definition")));
        json_tree_add(rows, row);
    }
    *ret_rows = rows;
    return 0;
}

static const char *sum_up(const struct history *h, const struct json_tree *row)
{
    const struct json_tree *differences = json_tree_get(row, "differences");
    AUTO_BUF struct buf text = BUF_INIT;
    size_t count = 0;
    if (differences->type == JSON_TREE_NULL)
        return "(the oldest that is kept)";
    if (differences->count == 0)
        return h->view.is_outline ? "(not shown to you)" : "(a restart)";
    JSON_TREE_FOREACH (differences, one) {
        const char *path = json_tree_text(one, "path");
        if (++count > PATHS_NAMED)
            break;
        buf_printf(&text, "%s%s", count > 1 ? ", " : "", path + 1);
        if (json_tree_get(one, "before")->type == JSON_TREE_NUMBER &&
            json_tree_get(one, "after")->type == JSON_TREE_NUMBER)
            buf_printf(&text, " %.12g to %.12g", json_tree_number(one, "before"),
                       json_tree_number(one, "after"));
    }
    if (differences->count > PATHS_NAMED)
        buf_printf(&text, " and %zu more", differences->count - PATHS_NAMED);
    return arena_strdup(h->cli->arena, text.data);
}

// Returns the first digits of its image's digest, or "".
static const char *name_image(const struct history *h, const struct json_tree *row)
{
    const struct json_tree *info = json_tree_get(json_tree_get(row, "definition"), "versionInfo");
    return arena_printf(h->cli->arena, "%.19s", json_tree_text(info, "imageDigest"));
}

static void print_table(const struct history *h, const struct json_tree *rows)
{
    static const struct cli_column columns[] = {{"VERSION", CLI_COLUMN_TEXT},
                                                {"STATE", CLI_COLUMN_STATE},
                                                {"CHANGED", CLI_COLUMN_TEXT},
                                                {"DIGEST", CLI_COLUMN_TEXT}};
    bool has_digests = false;
    JSON_TREE_FOREACH (rows, row)
        has_digests |= name_image(h, row)[0] != '\0';
    struct cli_table *table = cli_table_new(h->cli, columns, ARRAY_COUNT(columns) - !has_digests);
    JSON_TREE_FOREACH (rows, row) {
        cli_table_add(table, json_tree_text(row, "version"));
        if (json_tree_is_true(row, "current"))
            cli_table_add(table, "current");
        else
            cli_table_add(table, json_tree_is_true(row, "givenUp") ? "given up" : "earlier");
        cli_table_add(table, sum_up(h, row));
        if (has_digests)
            cli_table_add(table, name_image(h, row));
    }
    cli_table_print(table);
}

// Shows the changes from `version` to the current definition.
static int show_one(const struct history *h, const char *version, struct error *err)
{
    struct cli *cli = h->cli;
    struct json_tree *then, *now;
    AUTO_BUF struct buf text = BUF_INIT;
    int r = read_version(h, version, &then, err);
    if (r == CLI_ERROR_NOT_FOUND)
        return error_set(err, r, "%s has no version '%s'. `mesos app versions %s` lists them",
                         h->view.id, version, h->view.id);
    if (r == 0)
        r = read_version(h, json_tree_text(h->view.definition, "version"), &now, err);
    if (r != 0)
        return r;
    if (cli->output == CLI_JSON) {
        cli_app_put_json(cli, then);
        return 0;
    }
    if (cli->ids_only) {
        cli_print("%s\n", cli_clean(cli->arena, json_tree_text(then, "version")));
        return 0;
    }
    struct json_tree *differences = cli_diff_find(cli->arena, then, now);
    cli_diff_hide_from_logs(cli->arena, differences);
    cli_diff_put(differences, cli->has_colours, &text);
    if (h->view.is_outline)
        cli_say(cli, "You see only the outline of another user's work. Its command, its variables "
                     "and more may have changed too.");
    if (text.size > 0)
        cli_say(cli, "What has changed since %s:", version);
    else if (h->view.is_outline)
        cli_say(cli, "The outline is the same as in %s.", version);
    else
        cli_say(cli, "Nothing has changed since %s.", version);
    cli_write(text.data, text.size);
    return 0;
}

int cli_app_versions(struct cli *cli, struct error *err)
{
    struct history h = {.cli = cli};
    struct json_tree *rows = NULL;
    struct cli_stack stack;
    int r = cli_stack_resolve(cli, &stack, err);
    if (r != 0 || stack.id != NULL)
        return r != 0 ? r : cli_stack_versions(cli, &stack, err);
    r = cli_app_suggest(cli, cli_app_view(cli, cli->words[0], &h.view, err), err);
    if (r != 0)
        return r;
    h.path = h.view.is_pod ? cli_app_path(cli, "/v2/pods", h.view.id, "::versions")
                           : cli_app_path(cli, "/v2/apps", h.view.id, "/versions");
    if (cli->word_count > 1)
        return show_one(&h, cli->words[1], err);
    r = read_all(&h, &rows, err);
    if (r != 0)
        return r;
    if (cli->output == CLI_JSON)
        cli_app_put_json(cli, rows);
    else if (cli->ids_only)
        JSON_TREE_FOREACH (rows, row)
            cli_print("%s\n", cli_clean(cli->arena, json_tree_text(row, "version")));
    else
        print_table(&h, rows);
    return 0;
}
