// SPDX-License-Identifier: Apache-2.0
//
// `mesos volume backup`, `backups` and `restore`. The task of the package `backup` does the work,
// and the service passes the requests on. Neither data nor the repository's password come here.

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "cli/frame/shared/cli_owner.h"
#include "cli/volume/cli_volume.h"
#include "remote/cli_progress.h"

// ---- requests ----

// The members of a BackupRequest (proto/marathon_requests.proto). All but `action` may be NULL.
struct order {
    const char *action, *user, *volume, *snapshot, *target;
};

struct wait {
    const char *path, *progress;
    struct arena *arena; // for the result, since each look has an arena of its own
    const struct json_tree *result;
};

static int look_at_request(struct cli *cli, void *ctx, bool *ret_is_over, struct error *err)
{
    struct wait *w = ctx;
    struct json_tree *json;
    int r = cli_app_ask(cli, "GET", w->path, NULL, &json, err);
    *ret_is_over =
        r == 0 ? json_tree_has(json, "result") : cli->status == 404 || cli->status == 409;
    if (r == 0)
        w->result = *ret_is_over ? json_tree_copy(w->arena, json_tree_get(json, "result")) : NULL;
    cli_progress(cli, "%s", w->progress);
    return r;
}

// Sends the request, and waits for its snapshots. cli->status is 200 after a failure that the task
// has answered. After any other failure, the task may still carry the request out.
static int ask(struct cli *cli, const struct order *order, const char *progress,
               const struct json_tree **ret_snapshots, struct error *err)
{
    const char *const members[][2] = {{"action", order->action},
                                      {"user", order->user},
                                      {"volume", order->volume},
                                      {"snapshot", order->snapshot},
                                      {"target", order->target}};
    struct json_tree *body = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL), *json;
    for (size_t i = 0; i < ARRAY_COUNT(members); i++)
        if (members[i][1] != NULL)
            json_tree_set(body, members[i][0],
                          json_tree_new(cli->arena, JSON_TREE_TEXT, members[i][1]));
    int r = cli_app_ask(cli, "POST", "/v2/backups", cli_json_text(cli, body), &json, err);
    if (r != 0)
        return r;
    struct wait wait = {cli_app_path(cli, "/v2/backups", json_tree_text(json, "id"), ""), progress,
                        .arena = cli->arena};
    r = cli_app_look_on(cli, look_at_request, &wait, err);
    cli_progress_end();
    if (r != 0)
        return cli_wrap(err, CLI_ERROR_FAILED, "The outcome is not known");
    JSON_TREE_FOREACH (json_tree_get(wait.result, "warnings"), one)
        fprintf(stderr, "Warning: %s\n", cli_clean(cli->arena, one->text != NULL ? one->text : ""));
    if (json_tree_has(wait.result, "error"))
        return error_set(err,
                         json_tree_is_true(wait.result, "notFound") ? CLI_ERROR_NOT_FOUND
                                                                    : CLI_ERROR_FAILED,
                         "%s", cli_clean(cli->arena, json_tree_text(wait.result, "error")));
    *ret_snapshots = json_tree_get(wait.result, "snapshots");
    return 0;
}

// The owner is the one that a flag names, or that of the volume NAME if the caller can see it.
// Otherwise the service takes a member's own account, and all owners for an admin.
static int begin_order(struct cli *cli, const char *action, struct order *ret_order,
                       struct error *err)
{
    const struct json_tree *rows, *row;
    struct order order = {.action = action, .volume = cli->words[0]};
    int r = cli_named_owner(cli, &order.user, err);
    if (r != 0 || (r = cli_volume_read_rows(cli, &rows, err)) != 0)
        return r;
    if (order.user == NULL && order.volume != NULL &&
        (row = cli_volume_row_with(rows, "name", order.volume)) != NULL)
        order.user = json_tree_text(row, "user");
    *ret_order = order;
    return 0;
}

// ---- backup and backups ----

static int ask_and_print(struct cli *cli, const struct order *order, const char *progress,
                         struct error *err)
{
    static const struct cli_column columns[] = {{"SNAPSHOT", CLI_COLUMN_TEXT},
                                                {"VOLUME", CLI_COLUMN_TEXT},
                                                {"USER", CLI_COLUMN_TEXT},
                                                {"TAKEN", CLI_COLUMN_TEXT},
                                                {"NOTE", CLI_COLUMN_TEXT}};
    static const char *const notes[2][3] = {
        {"-", "incomplete", "requested"},
        {"earlier volume", "earlier volume; incomplete", "earlier volume; requested"}};
    const struct json_tree *snapshots;
    int r = ask(cli, order, progress, &snapshots, err);
    if (r != 0)
        return r;
    if (cli->output == CLI_JSON) {
        cli_app_put_json(cli, snapshots);
        return 0;
    }
    struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
    JSON_TREE_FOREACH (snapshots, one) {
        bool is_volume = json_tree_has(one, "volume");
        cli_table_add(table, json_tree_text(one, "id"));
        cli_table_add(table, is_volume ? json_tree_text(one, "volume") : "(cluster)");
        cli_table_add(table, is_volume ? json_tree_text(one, "user") : "-");
        cli_table_add(table, cli_text_time(cli->arena, json_tree_number(one, "time")));
        size_t series = json_tree_is_true(one, "unprepared")  ? 1
                        : json_tree_is_true(one, "requested") ? 2
                                                              : 0;
        cli_table_add(table, notes[json_tree_is_true(one, "earlier")][series]);
    }
    cli_table_print_or(table, "There are no backups");
    return 0;
}

int cli_volume_backup(struct cli *cli, struct error *err)
{
    struct order order = {.action = "save", .volume = cli->words[0]};
    int r = cli_named_owner(cli, &order.user, err);
    return r != 0 ? r
                  : ask_and_print(cli, &order, "Backing up. Ctrl-C leaves a begun backup running",
                                  err);
}

int cli_volume_backups(struct cli *cli, struct error *err)
{
    struct order order;
    int r = begin_order(cli, "list", &order, err);
    return r != 0 ? r : ask_and_print(cli, &order, "Reading the repository", err);
}

// ---- restore ----

// A volume whose node is gone has no data, so it only has to make way. Its spare copies may have.
static int remove_lost(struct cli *cli, const struct json_tree *rows, const char *name,
                       struct error *err)
{
    if (cli_volume_row_with(rows, "copyOf", name) != NULL)
        return error_set(err, CLI_ERROR_FAILED,
                         "The volume '%s' has another copy. Run `mesos volume use COPY` first",
                         name);
    return cli_volume_change(cli, &(struct volume_change){.method = "DELETE", .name = name}, NULL,
                             err);
}

// Asks only if the volume has data.
static int confirm_replacing(struct cli *cli, const struct json_tree *row,
                             const struct json_tree *snapshot, struct error *err)
{
    const char *name = json_tree_text(row, "name"), *users = cli_volume_users(cli, row);
    if (strcmp(json_tree_text(row, "user"), json_tree_text(snapshot, "user")) != 0)
        return error_set(err, CLI_ERROR_FAILED,
                         "The volume '%s' has another owner than the backup. Give --as=NEW", name);
    if (users != NULL)
        return error_set(err, CLI_ERROR_FAILED,
                         "The volume '%s' is mounted by %s. Run `mesos app stop APP`, or give "
                         "--as=NEW",
                         name, users);
    if (cli_volume_is(row, "missing"))
        return 0;
    bool is_of_stopped_app = json_tree_has(row, "app") && cli_volume_is(row, "spare");
    if (!cli_volume_is(row, "ready") && !is_of_stopped_app)
        return error_set(err, CLI_ERROR_FAILED,
                         "The volume '%s' is %s. If its data is lost, run `mesos volume remove` "
                         "first. Otherwise wait, or give --as=NEW",
                         name, json_tree_text(row, "state"));
    if (cli_has_flag(cli, "node"))
        return error_set(err, CLI_ERROR_USAGE, "--node is for a new volume, but '%s' exists", name);
    return cli_confirm(cli, err, "Replace all files of the volume %s by its backup of %s?", name,
                       cli_text_time(cli->arena, json_tree_number(snapshot, "time")));
}

// The caller creates or enlarges the volume herself, so that her limits apply.
static int restore_into(struct cli *cli, const char *name, const struct json_tree *snapshot,
                        struct error *err)
{
    const struct json_tree *rows, *ignored;
    const char *user = json_tree_text(snapshot, "user");
    int64_t needed = (json_tree_integer(snapshot, "bytes") >> 20) + 1;
    int64_t former = json_tree_integer(snapshot, "size");
    int r = cli_volume_read_rows(cli, &rows, err);
    if (r != 0)
        return r;
    const struct json_tree *row = cli_volume_row_with(rows, "name", name);
    if (row != NULL && (r = confirm_replacing(cli, row, snapshot, err)) != 0)
        return r;
    bool is_new = row == NULL || cli_volume_is(row, "missing");
    bool grows = !is_new && needed > json_tree_integer(row, "size");
    if (is_new && strchr(name, '#') != NULL)
        return error_set(err, CLI_ERROR_FAILED,
                         "Only its app can make such a volume. Start the app, stop it, and give "
                         "the id of its new volume as --as");
    if (is_new && row != NULL && (r = remove_lost(cli, rows, name, err)) != 0)
        return r;
    if (is_new)
        r = cli_volume_make(cli, name, user, former > needed ? former : needed, &row, err);
    else if (grows)
        r = cli_volume_set_size(cli, row, needed, err);
    if (r != 0)
        return r;
    const struct order order = {"restore", user, json_tree_text(snapshot, "volume"),
                                json_tree_text(snapshot, "id"), json_tree_text(row, "id")};
    r = ask(cli, &order, "Restoring", &ignored, err);
    struct error why;
    bool has_failed = r != 0 && cli->status == 200;
    if (has_failed && grows)
        cli_volume_undo_growth(cli, row);
    if (has_failed && is_new)
        (void)cli_volume_change(cli, &(struct volume_change){.method = "DELETE", .name = name},
                                NULL, &why);
    return r;
}

int cli_volume_restore(struct cli *cli, struct error *err)
{
    const struct json_tree *found;
    struct order order;
    int r = begin_order(cli, "find", &order, err);
    if (r != 0)
        return r;
    order.snapshot = cli_flag_value(cli, "snapshot");
    if ((r = ask(cli, &order, "Reading the repository", &found, err)) != 0)
        return r;
    if (found->first == NULL)
        return error_set(err, CLI_ERROR_FAILED, "The package's answer names no snapshot");
    const char *name = cli_has_flag(cli, "as") ? cli_flag_value(cli, "as") : cli->words[0];
    if ((r = restore_into(cli, name, found->first, err)) == 0)
        cli_done(cli, "volume", name, "restored", "Restored %s from the snapshot %s of %s", name,
                 json_tree_text(found->first, "id"),
                 cli_text_time(cli->arena, json_tree_number(found->first, "time")));
    return r;
}
