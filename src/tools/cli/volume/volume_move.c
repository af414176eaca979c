// SPDX-License-Identifier: Apache-2.0
//
// `mesos volume move`. The service carries the move out, and this command only follows it.

#include <string.h>

#include "cli/volume/cli_volume.h"
#include "remote/cli_progress.h"

struct move {
    const char *name, *from;
    const char *target_id, *to; // the new copy, and its node
};

static void show_progress(struct cli *cli, const struct json_tree *row)
{
    const struct json_tree *move = json_tree_get(row, "move");
    uint64_t bytes = (uint64_t)json_tree_integer(move, "bytes");
    uint64_t total = (uint64_t)json_tree_integer(move, "total");
    const char *users = cli_volume_users(cli, row), *to = json_tree_text(move, "node");
    if (json_tree_has(row, "message"))
        cli_progress_tell(cli, json_tree_text(row, "message"));
    else if (total > 0)
        cli_progress_bar(cli, bytes < total ? bytes : total, total, "Copying to %s: %s of about %s",
                         to, cli_text_bytes(cli->arena, bytes), cli_text_bytes(cli->arena, total));
    else if (users != NULL)
        cli_progress(cli, "Waiting for %s to make room, and for %s to stop", to, users);
    else
        cli_progress(cli, "Waiting for %s to make room", to);
}

// An app's own volume has the target's id as its name afterwards.
static int look_at_move(struct cli *cli, void *ctx, bool *ret_is_over, struct error *err)
{
    const struct move *m = ctx;
    const struct json_tree *rows;
    int r = cli_volume_read_rows(cli, &rows, err);
    if (r != 0) {
        cli_progress(cli, "%s", err->text);
        return cli_wrap(err, r, "The move goes on, and the same command follows it again");
    }
    const struct json_tree *moved = cli_volume_row_with(rows, "id", m->target_id);
    const struct json_tree *row = cli_volume_row_with(rows, "name", m->name);
    *ret_is_over = true;
    if (moved != NULL && !json_tree_has(moved, "copyOf"))
        return 0;
    if (row == NULL)
        return error_set(err, CLI_ERROR_FAILED, "The volume '%s' was removed meanwhile", m->name);
    if (strcmp(json_tree_text(json_tree_get(row, "move"), "id"), m->target_id) != 0) {
        const char *why = json_tree_text(row, "message");
        return error_set(err, CLI_ERROR_FAILED, "The volume '%s' is still on %s. %s", m->name,
                         json_tree_text(row, "node"), why[0] != '\0' ? why : "The move has ended");
    }
    show_progress(cli, row);
    *ret_is_over = false;
    return 0;
}

static int cancel(struct cli *cli, const struct json_tree *row, struct error *err)
{
    const char *name = json_tree_text(row, "name"), *id = json_tree_text(row, "id");
    const struct json_tree *rows;
    struct volume_change change = {
        .method = "DELETE", .name = name, .verb = "/move", .status_if_done = 409};
    int r = cli_volume_change(cli, &change, NULL, err);
    if (r == 0)
        r = cli_volume_read_rows(cli, &rows, err);
    if (r != 0)
        return r;
    row = cli_volume_row_with(rows, "id", id);
    if (row == NULL || json_tree_has(row, "copyOf"))
        return error_set(err, CLI_ERROR_FAILED, "The move of '%s' has finished meanwhile", name);
    cli_done(cli, "volume", name, "cancelled", "Cancelled the move. The volume %s stays on %s",
             name, json_tree_text(row, "node"));
    return 0;
}

static void tell_end(struct cli *cli, const struct json_tree *before, const struct move *m)
{
    const char *original = json_tree_text(before, "id"), *users = cli_volume_users(cli, before);
    bool is_apps = json_tree_has(before, "app");
    if (cli->output == CLI_JSON) {
        const char *const members[][2] = {{"volume", is_apps ? m->target_id : m->name},
                                          {"done", "moved"},
                                          {"node", m->to},
                                          {"original", original}};
        struct json_tree *json = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
        for (size_t i = 0; i < ARRAY_COUNT(members); i++)
            json_tree_set(json, members[i][0],
                          json_tree_new(cli->arena, JSON_TREE_TEXT, members[i][1]));
        cli_app_put_json(cli, json);
        return;
    }
    cli_say(cli, "Moved %s to %s, and verified the copy", m->name, m->to);
    if (is_apps)
        cli_say(cli, "Its id is now %s", m->target_id);
    if (users != NULL)
        cli_say(cli, "Starting there: %s", users);
    cli_say(cli, "The original stays on %s until you run: mesos volume remove %s%s%s", m->from,
            is_apps ? "'" : "", original, is_apps ? "'" : "");
}

int cli_volume_move(struct cli *cli, struct error *err)
{
    const struct json_tree *before, *row;
    bool cancels = cli_has_flag(cli, "cancel");
    if (!cancels && cli->word_count < 2)
        return error_set(err, CLI_ERROR_USAGE, "`mesos volume move` wants NODE, or --cancel");
    int r = cli_volume_find(cli, &before, err);
    if (r != 0 || cancels)
        return r != 0 ? r : cancel(cli, before, err);
    struct move m = {.name = json_tree_text(before, "name"),
                     .from = json_tree_text(before, "node")};
    struct volume_change change = {.method = "POST",
                                   .name = m.name,
                                   .verb = "/move",
                                   .body = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL)};
    json_tree_set(change.body, "node", json_tree_new(cli->arena, JSON_TREE_TEXT, cli->words[1]));
    r = cli_volume_change(cli, &change, &row, err);
    if (r != 0)
        return r;
    const struct json_tree *move = json_tree_get(row, "move");
    bool is_moving = json_tree_has(row, "move");
    m.target_id = json_tree_text(is_moving ? move : row, "id");
    m.to = json_tree_text(is_moving ? move : row, "node");
    if (strcmp(m.target_id, json_tree_text(before, "id")) == 0) {
        cli_done(cli, "volume", m.name, "unchanged", "The volume %s is on %s already", m.name,
                 m.to);
        return 0;
    }
    const char *users = cli_volume_users(cli, before);
    cli_say(cli, "%s %s from %s to %s. Ctrl-C leaves the move running",
            json_tree_has(before, "move") ? "Following the move of" : "Moving", m.name, m.from,
            m.to);
    if (users != NULL)
        cli_say(cli, "Stopped until the move ends: %s", users);
    r = cli_app_look_on(cli, look_at_move, &m, err);
    cli_progress_end();
    if (r == 0)
        tell_end(cli, before, &m);
    return r;
}
