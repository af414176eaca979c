// SPDX-License-Identifier: Apache-2.0
//
// `mesos volume create`, `resize`, `use` and `remove`. The service only records such a change. The
// master then shows it before the agent has made it, so the waits also ask the agent if they can.

#include <math.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/shared/cli_owner.h"
#include "cli/volume/cli_volume.h"
#include "marathon/definition/volume.h"
#include "remote/cli_progress.h"

#define MEGABYTES_MAX 1e9

enum { PATIENCE_S = 120 };

// ---- sizes ----

int cli_volume_read_size(const char *text, int64_t *ret_megabytes, struct error *err)
{
    static const struct {
        const char *letter;
        double megabytes;
    } units[] = {{"K", 1.0 / 1024}, {"M", 1}, {"G", 1024}, {"T", 1024 * 1024}};
    size_t digits = strspn(text, "0123456789.");
    const char *unit = text + digits + strspn(text + digits, " ");
    AUTO_FREE char *number = mem_strndup(text, digits);
    double value = 0, factor = unit[0] == '\0' ? 1 : 0;
    for (size_t i = 0; i < ARRAY_COUNT(units); i++) {
        if (strncasecmp(unit, units[i].letter, 1) != 0)
            continue;
        const char *rest = unit + 1 + (unit[1] == 'i' || unit[1] == 'I');
        factor = rest[0] == '\0' || strcasecmp(rest, "B") == 0 ? units[i].megabytes : 0;
    }
    if (text_parse_double(number, &value, NULL) < 0 || !(value * factor > 0) ||
        value * factor > MEGABYTES_MAX)
        return error_set(err, CLI_ERROR_USAGE, "'%s' is no size like 10G or 500M, up to 950T",
                         text);
    *ret_megabytes = (int64_t)ceil(value * factor);
    return 0;
}

// ---- waiting for a size ----

struct wait {
    const char *name;
    int64_t size; // MB
    double deadline;
};

static bool agent_lags(struct cli *cli, const struct json_tree *row)
{
    const struct json_tree *entry;
    struct error ignored; // the user may have no way to the agent
    return cli_volume_ask_agent(cli, row, &entry, &ignored) == 0 &&
           (entry == NULL || json_tree_number(entry, "size") != json_tree_number(row, "size"));
}

static int look_at_size(struct cli *cli, void *ctx, bool *ret_is_over, struct error *err)
{
    const struct wait *w = ctx;
    const struct json_tree *rows;
    int r = cli_volume_read_rows(cli, &rows, err);
    if (r != 0)
        return r;
    const struct json_tree *row = cli_volume_row_with(rows, "name", w->name);
    *ret_is_over = true;
    if (row == NULL)
        return error_set(err, CLI_ERROR_FAILED, "The volume '%s' was removed meanwhile", w->name);
    const char *node = json_tree_text(row, "node"), *why = json_tree_text(row, "message");
    bool is_idle = cli_volume_is(row, "ready") || cli_volume_is(row, "spare");
    bool has_size = json_tree_integer(row, "size") == w->size;
    if (is_idle && has_size && !agent_lags(cli, row))
        return 0;
    if ((is_idle && !has_size && why[0] != '\0') || cli_volume_is(row, "missing"))
        return error_set(err, CLI_ERROR_FAILED, "The volume '%s' has not got that size. %s",
                         w->name, why[0] != '\0' ? why : "Its node does not have it");
    if (why[0] == '\0')
        why = arena_printf(cli->arena,
                           cli_volume_is(row, "unreachable") ? "The node %s is not connected"
                                                             : "Waiting for the node %s",
                           node);
    if (cli_now() > w->deadline)
        return error_set(err, CLI_ERROR_FAILED,
                         "The volume '%s' is not ready yet. %s. mesos-marathon goes on trying, and "
                         "`mesos volume list` shows the state",
                         w->name, why);
    cli_progress(cli, "%s", why);
    *ret_is_over = false;
    return 0;
}

static int await_size(struct cli *cli, const char *name, int64_t size, struct error *err)
{
    struct wait wait = {.name = name, .size = size, .deadline = cli_now() + PATIENCE_S};
    int r = cli_app_look_on(cli, look_at_size, &wait, err);
    cli_progress_end();
    return r;
}

// ---- create ----

int cli_volume_make(struct cli *cli, const char *name, const char *user, int64_t megabytes,
                    const struct json_tree **ret_row, struct error *err)
{
    const char *node = cli_flag_value(cli, "node");
    const struct json_tree *rows;
    struct json_tree *body = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
    json_tree_set(body, "name", json_tree_new(cli->arena, JSON_TREE_TEXT, name));
    json_tree_set(body, "size", json_tree_new_integer(cli->arena, megabytes));
    if (node != NULL)
        json_tree_set(body, "node", json_tree_new(cli->arena, JSON_TREE_TEXT, node));
    if (user != NULL)
        json_tree_set(body, "user", json_tree_new(cli->arena, JSON_TREE_TEXT, user));
    struct volume_change change = {.method = "POST", .body = body};
    int r = cli_project_assign(cli, body, "user", err);
    if (r == 0)
        r = cli_volume_change(cli, &change, NULL, err);
    if (r == 0)
        r = await_size(cli, name, megabytes, err);
    if (r != 0 || (r = cli_volume_read_rows(cli, &rows, err)) != 0)
        return r;
    *ret_row = cli_volume_row_with(rows, "name", name);
    return *ret_row != NULL
               ? 0
               : error_set(err, CLI_ERROR_FAILED, "The volume '%s' was removed meanwhile", name);
}

int cli_volume_make_sized(struct cli *cli, int64_t megabytes, const struct json_tree **ret_row,
                          struct error *err)
{
    int r =
        cli_volume_make(cli, cli->words[0], cli_flag_value(cli, "user"), megabytes, ret_row, err);
    // Only the refusals for a lack of disk count in MB.
    if (r != 0 && (cli->status == 403 || cli->status == 409) && strstr(err->text, " MB ") != NULL)
        return cli_wrap(err, r, "Try a --size below %s",
                        cli_text_megabytes(cli->arena, (double)megabytes));
    return r;
}

int cli_volume_create(struct cli *cli, struct error *err)
{
    const struct json_tree *row;
    const char *given = cli_flag_value(cli, "size");
    int64_t size = VOLUME_SIZE_DEFAULT;
    int r = given != NULL ? cli_volume_read_size(given, &size, err) : 0;
    if (r == 0)
        r = cli_volume_make_sized(cli, size, &row, err);
    if (r == 0)
        cli_done(cli, "volume", cli->words[0], "created", "Created the volume %s of %s on %s",
                 cli->words[0], cli_text_megabytes(cli->arena, (double)size),
                 json_tree_text(row, "node"));
    return r;
}

// ---- resize ----

static int resize(struct cli *cli, const struct json_tree *row, int64_t megabytes, bool is_forced,
                  struct error *err)
{
    const char *name = json_tree_text(row, "name");
    struct volume_change change = {.method = "POST",
                                   .name = name,
                                   .verb = is_forced ? "/resize?force=true" : "/resize",
                                   .body = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL)};
    json_tree_set(change.body, "size", json_tree_new_integer(cli->arena, megabytes));
    int r = cli_volume_change(cli, &change, NULL, err);
    if (r != 0)
        return r;
    if (json_tree_has(row, "app") && cli_volume_users(cli, row) != NULL &&
        megabytes != json_tree_integer(row, "size"))
        cli_say(cli, "The instance of %s restarts for this", json_tree_text(row, "app"));
    return await_size(cli, name, megabytes, err);
}

int cli_volume_set_size(struct cli *cli, const struct json_tree *row, int64_t megabytes,
                        struct error *err)
{
    return resize(cli, row, megabytes, false, err);
}

void cli_volume_undo_growth(struct cli *cli, const struct json_tree *row)
{
    struct error ignored;
    (void)resize(cli, row, json_tree_integer(row, "size"), true, &ignored);
}

int cli_volume_resize(struct cli *cli, struct error *err)
{
    const struct json_tree *row;
    int64_t size;
    int r = cli_volume_read_size(cli->words[1], &size, err);
    if (r == 0)
        r = cli_volume_find(cli, &row, err);
    if (r != 0)
        return r;
    const char *name = json_tree_text(row, "name");
    r = cli_volume_set_size(cli, row, size, err);
    if (r == 0)
        cli_done(cli, "volume", name, "resized", "The volume %s has %s", name,
                 cli_text_megabytes(cli->arena, (double)size));
    return r;
}

// ---- use ----

static int look_at_choice(struct cli *cli, void *ctx, bool *ret_is_over, struct error *err)
{
    const struct wait *w = ctx;
    const struct json_tree *rows, *entry;
    struct error ignored;
    int r = cli_volume_read_rows(cli, &rows, err);
    if (r != 0)
        return r;
    const struct json_tree *row = cli_volume_row_with(rows, "id", w->name);
    *ret_is_over = true;
    if (row == NULL || json_tree_has(row, "copyOf") || cli_volume_is(row, "undecided"))
        return error_set(err, CLI_ERROR_FAILED, "The copy '%s' is not the current copy. %s",
                         w->name, row != NULL ? json_tree_text(row, "message") : "It is gone");
    bool is_sealed = cli_volume_ask_agent(cli, row, &entry, &ignored) == 0 && entry != NULL &&
                     !cli_volume_is(entry, "open");
    if (!is_sealed && !cli_volume_is(row, "unreachable"))
        return 0;
    if (cli_now() > w->deadline)
        return error_set(err, CLI_ERROR_FAILED,
                         "The copy '%s' is chosen, but no task can mount it before the node %s "
                         "has answered",
                         w->name, json_tree_text(row, "node"));
    cli_progress(cli, "Waiting for the node %s", json_tree_text(row, "node"));
    *ret_is_over = false;
    return 0;
}

int cli_volume_use(struct cli *cli, struct error *err)
{
    const struct json_tree *row;
    int r = cli_volume_find(cli, &row, err);
    if (r != 0)
        return r;
    struct wait wait = {.name = json_tree_text(row, "id"), .deadline = cli_now() + PATIENCE_S};
    struct volume_change change = {.method = "POST", .name = wait.name, .verb = "/use"};
    r = cli_volume_change(cli, &change, NULL, err);
    if (r == 0)
        r = cli_app_look_on(cli, look_at_choice, &wait, err);
    cli_progress_end();
    if (r == 0)
        cli_done(cli, "volume", wait.name, "chosen",
                 "Tasks get the copy %s on %s from now on. The other copies are kept", wait.name,
                 json_tree_text(row, "node"));
    return r;
}

// ---- remove ----

struct removal {
    struct json_tree *rows; // all that is destroyed
    const char *absent;     // a node that is not connected, or NULL
    double deadline;
};

static void plan_removal(struct cli *cli, const struct json_tree *rows, const struct json_tree *row,
                         bool is_whole, struct removal *removal)
{
    removal->rows = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    JSON_TREE_FOREACH (rows, one) {
        bool is_copy = is_whole &&
                       text_is_equal(json_tree_text(one, "copyOf"), json_tree_text(row, "name")) &&
                       text_is_equal(json_tree_text(one, "user"), json_tree_text(row, "user"));
        // An instance's own volumes share a reservation, and go together.
        bool is_sibling =
            json_tree_has(row, "reservation") &&
            text_is_equal(json_tree_text(one, "reservation"), json_tree_text(row, "reservation"));
        if (one == row || is_copy || is_sibling)
            json_tree_add(removal->rows, json_tree_copy(cli->arena, one));
    }
}

static const char *name_stakes(struct cli *cli, const struct removal *removal)
{
    AUTO_BUF struct buf text = BUF_INIT;
    JSON_TREE_FOREACH (removal->rows, row) {
        buf_printf(&text, "%sthe %s %s on %s", text.size > 0 ? ", and " : "",
                   json_tree_has(row, "copyOf") ? "copy" : "volume", json_tree_text(row, "name"),
                   json_tree_text(row, "node"));
        if (json_tree_has(row, "used"))
            buf_printf(&text, " (%s of data)",
                       cli_text_bytes(cli->arena, (uint64_t)json_tree_integer(row, "used")));
    }
    return arena_strdup(cli->arena, text.data);
}

static bool is_connected(struct cli *cli, const struct json_tree *row)
{
    Mesos__V1__Master__Response__GetAgents__Agent *agent;
    struct error ignored;
    if (!cli_knows_master(cli))
        return !cli_volume_is(row, "unreachable");
    return cli_agent_of(cli, json_tree_text(row, "agentId"), &agent, &ignored) == 0 &&
           agent->active;
}

static int look_at_removal(struct cli *cli, void *ctx, bool *ret_is_over, struct error *err)
{
    struct removal *removal = ctx;
    const struct json_tree *rows, *entry;
    struct error ignored;
    int r = cli_volume_read_rows(cli, &rows, err);
    if (r != 0)
        return r;
    removal->absent = NULL;
    JSON_TREE_FOREACH (removal->rows, row) {
        const char *node = json_tree_text(row, "node"), *id = json_tree_text(row, "id");
        if (!is_connected(cli, row)) {
            removal->absent = node;
            continue;
        }
        if (cli_volume_row_with(rows, "id", id) == NULL &&
            (cli_volume_ask_agent(cli, row, &entry, &ignored) != 0 || entry == NULL))
            continue;
        cli_progress(cli, "Waiting for the node %s", node);
        *ret_is_over = cli_now() > removal->deadline;
        return !*ret_is_over ? 0
                             : error_set(err, CLI_ERROR_FAILED,
                                         "The node %s has not destroyed '%s' yet. mesos-marathon "
                                         "goes on trying, and the node's log says why",
                                         node, id);
    }
    *ret_is_over = true;
    return 0;
}

static int check_removal(struct cli *cli, const struct json_tree *row, struct error *err)
{
    const char *word = cli->words[0], *name = json_tree_text(row, "name");
    const char *users = cli_volume_users(cli, row);
    if (json_tree_has(row, "app") && volume_name_is_valid(word))
        return error_set(err, CLI_ERROR_NOT_FOUND,
                         "There is no volume '%s'. For the volume of that app, give '%s'", word,
                         json_tree_text(row, "app"));
    if (users != NULL)
        return error_set(err, CLI_ERROR_FAILED,
                         "The volume '%s' is mounted by %s. First delete an app or scale it to 0, "
                         "or wait for a job's end",
                         name, users);
    if (!json_tree_has(row, "app") && !json_tree_has(row, "copyOf") && strcmp(word, name) != 0)
        return error_set(err, CLI_ERROR_FAILED,
                         "'%s' is the current copy of the volume '%s'. Choose another copy with "
                         "`mesos volume use`, or remove the whole volume by its name",
                         json_tree_text(row, "id"), name);
    return 0;
}

int cli_volume_remove(struct cli *cli, struct error *err)
{
    const struct json_tree *rows, *row;
    struct removal removal = {0};
    int r = cli_volume_read_rows(cli, &rows, err);
    if (r == 0)
        r = cli_volume_match(cli, rows, &row, err);
    if (r == 0)
        r = check_removal(cli, row, err);
    if (r != 0)
        return r;
    const char *name = json_tree_text(row, "name");
    plan_removal(cli, rows, row, !json_tree_has(row, "copyOf"), &removal);
    if (!cli_has_flag(cli, "yes"))
        cli_volume_measure(cli, removal.rows);
    const char *stakes = name_stakes(cli, &removal);
    struct volume_change change = {.method = "DELETE", .name = name, .status_if_done = 404};
    r = cli_confirm(cli, err, "Destroy %s for good?", stakes);
    if (r == 0)
        r = cli_volume_change(cli, &change, NULL, err);
    removal.deadline = cli_now() + PATIENCE_S;
    if (r == 0)
        r = cli_app_look_on(cli, look_at_removal, &removal, err);
    cli_progress_end();
    if (r == 0 && removal.absent != NULL)
        cli_done(cli, "volume", name, "removing",
                 "%s is being removed. The node %s is not connected, and destroys its copy when it "
                 "returns. A node that has left the cluster keeps the data on its disk",
                 name, removal.absent);
    else if (r == 0)
        cli_done(cli, "volume", name, "removed", "Destroyed %s", stakes);
    return r;
}
