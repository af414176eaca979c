// SPDX-License-Identifier: Apache-2.0
//
// The commands for the cluster's settings. The leader checks, stores and rolls out a change. These
// commands only watch, so a change goes on if they are interrupted.

#include "cli/cluster/cli_settings.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "access/access.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/text_file.h"
#include "base/timer.h"
#include "base/utf8.h"
#include "cli/frame/shared/cli_parts.h"
#include "remote/cli_access.h"
#include "remote/node_survey.h"
#include "wire/json_repeats.h"

#define TARGET "/meseta/settings"
// This setting is no daemon's flag. `mesos cluster authority --lifetime` sets it too.
#define LIFETIME "certificate_lifetime"

enum {
    PAUSE_US = 200 * 1000,
    RETRY_S = 10,     // for a leader that cannot take the change yet
    RETURN_S = 30,    // for daemons that reconnect after an election
    PROGRESS_S = 240, // the leader gives a daemon three minutes
    VALUE_SIZE_MAX = 40 * 1024,
    SHOWN_SIZE_MAX = 60,
};

int cli_settings_get(struct cli *cli, struct json_tree **ret_json, struct error *err)
{
    return cli_access_ask(cli, "GET", TARGET, NULL, ret_json, err);
}

static const char *text_of(struct cli *cli, const struct json_tree *json, const char *key)
{
    return cli_clean(cli->arena, json_tree_text(json, key));
}

static const char *list_local(struct cli *cli, const struct json_tree *daemon)
{
    const char *list = "";
    JSON_TREE_FOREACH (json_tree_get(daemon, "local"), name)
        list = arena_printf(cli->arena, "%s%s--%s", list, list[0] != '\0' ? ", " : "",
                            name->text != NULL ? cli_clean(cli->arena, name->text) : "");
    return list;
}

static const char *tell_rejection(struct cli *cli, const struct json_tree *one)
{
    return arena_printf(cli->arena,
                        "The change of %s was taken back, since mesos-%s on %s did not "
                        "start with it: %s",
                        text_of(cli, one, "names"), text_of(cli, one, "daemon"),
                        text_of(cli, one, "node"), text_of(cli, one, "why"));
}

// ---- watching a change ----

struct watch {
    struct cli *cli;
    const char *node;
    const struct json_tree *stored; // the response to the change
    const struct json_tree *last;
    struct arena *arena; // of `last`, unless that is `stored`
    struct map told;     // the daemons whose restart was printed
};

static bool is_touched(const struct watch *w, const char *daemon)
{
    JSON_TREE_FOREACH (json_tree_get(w->stored, "changed"), one)
        if (strcmp(json_tree_text(one, "daemon"), daemon) == 0)
            return true;
    return false;
}

static bool is_concerned(const struct watch *w, const struct json_tree *one)
{
    return is_touched(w, json_tree_text(one, "daemon")) &&
           (w->node == NULL || strcmp(json_tree_text(one, "node"), w->node) == 0);
}

static int64_t count_state(const struct watch *w, const struct json_tree *answer, const char *state)
{
    int64_t count = 0;
    JSON_TREE_FOREACH (json_tree_get(answer, "counts"), kind)
        count += is_touched(w, kind->key) ? json_tree_integer(kind, state) : 0;
    return count;
}

static void tell_restarts(struct watch *w)
{
    JSON_TREE_FOREACH (json_tree_get(w->last, "daemons"), one) {
        AUTO_FREE char *name = mem_printf("mesos-%s on %s", json_tree_text(one, "daemon"),
                                          json_tree_text(one, "node"));
        if (strcmp(json_tree_text(one, "state"), "restarting") == 0 &&
            map_put(&w->told, name, w) == NULL)
            cli_say(w->cli, "Updating %s", cli_clean(w->cli->arena, name));
    }
    cli_flush();
}

// Polls again, and keeps only the newest response: a large cluster is asked thousands of times.
static int look_again(struct watch *w, struct error *err)
{
    struct cli *cli = w->cli;
    struct cli_answer answer;
    struct json_tree *json;
    int r = cli_master_get(cli, TARGET, &answer, err);
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    if (r == 0 && json_tree_read(arena, answer.body, answer.size, &json, err) < 0)
        r = cli_wrap(err, CLI_ERROR_FAILED, "The master's answer cannot be read");
    if (r != 0)
        return r;
    arena_free(w->arena);
    w->arena = TAKE_PTR(arena);
    w->last = json;
    return 0;
}

// Waits for the rollout. The leader restarts too, and its successor knows no daemon at first.
static int await_daemons(struct watch *w, struct error *err)
{
    double progress = cli_now();
    int64_t applied = -1;
    for (int r = 0;; r = look_again(w, err)) {
        if (r != 0 && r != CLI_ERROR_UNREACHABLE)
            return r;
        bool is_busy = r != 0 || count_state(w, w->last, "pending") > 0 ||
                       count_state(w, w->last, "restarting") > 0;
        bool lacks_some = count_state(w, w->last, "offline") > count_state(w, w->stored, "offline");
        if (count_state(w, w->last, "applied") != applied)
            progress = cli_now();
        applied = count_state(w, w->last, "applied");
        tell_restarts(w);
        if (!is_busy && (!lacks_some || cli_now() - progress > RETURN_S))
            return 0;
        if (cli_now() - progress > PROGRESS_S)
            return error_set(err, CLI_ERROR_FAILED,
                             "The change is stored, but no daemon has taken it for %d seconds. See "
                             "`mesos cluster settings` and `mesos status`",
                             PROGRESS_S);
        usleep(PAUSE_US);
    }
}

// Says who lacks the change. Returns how many daemons have failed, and counts the other exceptions.
static int tell_exceptions(const struct watch *w, int *ret_others)
{
    struct cli *cli = w->cli;
    int failed = 0;
    *ret_others = 0;
    JSON_TREE_FOREACH (json_tree_get(w->last, "daemons"), one) {
        if (!is_concerned(w, one))
            continue;
        const char *state = json_tree_text(one, "state"), *local = list_local(cli, one);
        const char *name = arena_printf(cli->arena, "mesos-%s on %s", text_of(cli, one, "daemon"),
                                        text_of(cli, one, "node"));
        failed += strcmp(state, "failed") == 0;
        ++*ret_others;
        if (strcmp(state, "offline") == 0)
            cli_say(cli, "%s is offline, and gets the change when it returns.", name);
        else if (json_tree_has(one, "why"))
            cli_say(cli, "%s has its former settings. %s", name, text_of(cli, one, "why"));
        if (local[0] != '\0')
            cli_say(cli, "%s has local flags that win over the cluster's: %s", name, local);
    }
    return failed;
}

static int tell_outcome(const struct watch *w, struct error *err)
{
    struct cli *cli = w->cli;
    bool is_rejected = false;
    JSON_TREE_FOREACH (json_tree_get(w->last, "rejected"), one) {
        if (!is_touched(w, json_tree_text(one, "daemon")))
            continue;
        fprintf(stderr, "mesos: %s\n", tell_rejection(cli, one));
        is_rejected = true;
    }
    if (is_rejected)
        return error_set(err, CLI_ERROR_FAILED, "`mesos cluster settings` lists what holds now");
    int others, failed = tell_exceptions(w, &others);
    if (failed > 0)
        return error_set(err, CLI_ERROR_FAILED,
                         "The change is stored, but not every daemon starts with it. Fix these "
                         "nodes, or give them other values with --node. Then repeat the command");
    cli_say(cli, others > 0 ? "All other daemons have the change." : "The change is in effect.");
    return 0;
}

// ---- changing ----

static int read_lifetime(const struct cli_setting *one, Meseta__Access__Settings *wish,
                         struct error *err)
{
    int64_t ns = ACCESS_LIFETIME_S * NS_PER_S;
    if (wish->node != NULL)
        return error_set(err, CLI_ERROR_USAGE, LIFETIME " is for all nodes. Leave --node out");
    if (one->value != NULL && text_parse_duration(one->value, &ns, err) < 0)
        return cli_wrap(err, CLI_ERROR_USAGE, LIFETIME);
    wish->has_lifetime_seconds = true;
    wish->lifetime_seconds = ns / NS_PER_S;
    return 0;
}

static int make_wish(struct cli *cli, const struct cli_setting *list, size_t count,
                     Meseta__Access__Settings *wish, struct error *err)
{
    wish->changes = arena_calloc(cli->arena, count + 1, sizeof(*wish->changes));
    for (size_t i = 0; i < count; i++) {
        if (strcmp(list[i].name, LIFETIME) == 0) {
            int r = read_lifetime(&list[i], wish, err);
            if (r < 0)
                return r;
            continue;
        }
        Meseta__Settings__Change *change =
            WIRE_NEW(cli->arena, Meseta__Settings__Change, meseta__settings__change);
        change->name = arena_strdup(cli->arena, list[i].name);
        change->value = arena_strdup(cli->arena, list[i].value);
        wish->changes[wish->n_changes++] = change;
    }
    return 0;
}

// Sends the change, with retries. Sending it twice does no harm.
static int send_wish(struct cli *cli, const Meseta__Access__Settings *wish,
                     struct json_tree **ret_answer, struct error *err)
{
    for (double end = cli_now() + RETRY_S;; usleep(5 * PAUSE_US)) {
        int r = cli_access_ask(cli, "POST", TARGET, &wish->base, ret_answer, err);
        if (r != CLI_ERROR_UNREACHABLE || cli_now() > end)
            return r;
    }
}

static bool has_switch(const struct cli *cli, const char *name)
{
    for (const struct cli_flag *flag = cli->command->flags; flag->name != NULL; flag++)
        if (strcmp(flag->name, name) == 0)
            return cli_has_flag(cli, name);
    return false;
}

static int confirm_force(struct cli *cli, Meseta__Access__Settings wish, struct error *err)
{
    struct json_tree *answer;
    wish.has_dry_run = wish.dry_run = true;
    int r = send_wish(cli, &wish, &answer, err);
    if (r != 0 || json_tree_integer(answer, "tasks_at_risk") == 0)
        return r;
    long long count = json_tree_integer(answer, "tasks_at_risk");
    return cli_confirm(cli, err,
                       "Restart the agents, and kill %lld task%s whose framework does "
                       "not set `checkpoint`?",
                       count, count == 1 ? "" : "s");
}

static void tell_changes(struct cli *cli, const struct json_tree *answer,
                         const Meseta__Access__Settings *wish)
{
    if (wish->has_lifetime_seconds)
        cli_say(cli,
                "Stored " LIFETIME ". It holds for each certificate that is issued from now on.");
    JSON_TREE_FOREACH (json_tree_get(answer, "changed"), one)
        cli_say(cli, "%s %s.%s%s%s", json_tree_has(one, "value") ? "Stored" : "Removed",
                text_of(cli, one, "daemon"), text_of(cli, one, "name"),
                wish->node != NULL ? " for " : "", text_of(cli, one, "node"));
    long long count = json_tree_integer(answer, "tasks_at_risk");
    if (count > 0 && !wish->force)
        cli_say(cli,
                "A restart of the agents would kill %lld task%s whose framework does not set "
                "`checkpoint`. Such an agent waits for their end, unless you repeat the command "
                "with --force.",
                count, count == 1 ? "" : "s");
}

int cli_settings_change(struct cli *cli, const struct cli_setting *list, size_t count,
                        const char *node, struct error *err)
{
    Meseta__Access__Settings wish = MESETA__ACCESS__SETTINGS__INIT;
    struct json_tree *answer;
    wish.node = arena_strdup(cli->arena, node);
    int r = make_wish(cli, list, count, &wish, err);
    wish.has_force = wish.force = wish.n_changes > 0 && has_switch(cli, "force");
    // A master that is not secure must never get a secret.
    if (r == 0)
        r = cli_settings_get(cli, &answer, err);
    const struct cli_node *found;
    if (r == 0 && node != NULL && (r = cli_node_find(cli, node, &found, err)) == 0)
        wish.node = arena_strdup(cli->arena, found->name);
    if (r == 0 && wish.force)
        r = confirm_force(cli, wish, err);
    if (r == 0)
        r = send_wish(cli, &wish, &answer, err);
    if (r != 0)
        return r;
    tell_changes(cli, answer, &wish);
    struct watch w = {.cli = cli, .node = wish.node, .stored = answer, .last = answer};
    if (wish.n_changes > 0 && !has_switch(cli, "no-wait") && (r = await_daemons(&w, err)) == 0)
        r = tell_outcome(&w, err);
    if (cli->output == CLI_JSON)
        cli_app_put_json(cli, w.last);
    map_free(&w.told);
    arena_free(w.arena);
    return r;
}

static int read_setting(struct cli *cli, const char *word, struct cli_setting *ret_setting,
                        struct error *err)
{
    const char *equals = strchr(word, '=');
    if (equals == NULL || equals == word)
        return error_set(err, CLI_ERROR_USAGE, "Give each setting as NAME=VALUE, or as NAME=@FILE");
    const char *name = arena_strndup(cli->arena, word, (size_t)(equals - word)),
               *value = equals + 1;
    const char *path = value[0] == '@'                      ? value + 1
                       : text_starts_with(value, "file://") ? value + strlen("file://")
                                                            : NULL;
    AUTO_FREE char *content = NULL;
    if (path != NULL && text_file_read(path, VALUE_SIZE_MAX, &content, err) < 0)
        return cli_wrap(err, CLI_ERROR_USAGE, "%s", cli_clean(cli->arena, name));
    if (content != NULL)
        value = arena_strdup(cli->arena, text_trim(content));
    if (strlen(value) > VALUE_SIZE_MAX || !utf8_is_valid(value, strlen(value)))
        return error_set(err, CLI_ERROR_USAGE, "The value of %s must be UTF-8, of at most %d KiB",
                         cli_clean(cli->arena, name), VALUE_SIZE_MAX / 1024);
    if (json_check_repeats(value, strlen(value), err) < 0)
        return cli_wrap(err, CLI_ERROR_USAGE, "%s", cli_clean(cli->arena, name));
    *ret_setting = (struct cli_setting){name, value};
    return 0;
}

int cli_cluster_set(struct cli *cli, struct error *err)
{
    struct cli_setting *list = arena_calloc(cli->arena, cli->word_count, sizeof(*list));
    for (size_t i = 0; i < cli->word_count; i++) {
        int r = read_setting(cli, cli->words[i], &list[i], err);
        if (r < 0)
            return r;
    }
    return cli_settings_change(cli, list, cli->word_count, cli_flag_value(cli, "node"), err);
}

int cli_cluster_unset(struct cli *cli, struct error *err)
{
    struct cli_setting *list = arena_calloc(cli->arena, cli->word_count, sizeof(*list));
    for (size_t i = 0; i < cli->word_count; i++) {
        if (strchr(cli->words[i], '=') != NULL)
            return error_set(err, CLI_ERROR_USAGE, "Give only the settings' names, without values");
        list[i].name = cli->words[i];
    }
    return cli_settings_change(cli, list, cli->word_count, cli_flag_value(cli, "node"), err);
}

// ---- the list ----

static const char *show_value(struct cli *cli, const char *value)
{
    if (strlen(value) > SHOWN_SIZE_MAX || strchr(value, '\n') != NULL)
        return arena_printf(cli->arena, "(%zu bytes; see -o json)", strlen(value));
    return cli_clean(cli->arena, value);
}

static void put_settings(struct cli *cli, const struct json_tree *answer)
{
    static const struct cli_column columns[] = {
        {"SETTING", CLI_COLUMN_TEXT}, {"NODE", CLI_COLUMN_TEXT}, {"VALUE", CLI_COLUMN_TEXT}};
    struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
    AUTO_BUF struct buf lifetime = BUF_INIT;
    text_put_duration(&lifetime, json_tree_integer(answer, "lifetime_seconds") * NS_PER_S);
    cli_table_add(table, LIFETIME);
    cli_table_add(table, "all");
    cli_table_add(table, lifetime.data);
    for (size_t d = 0; d < SETTINGS_DAEMON_COUNT; d++) {
        JSON_TREE_FOREACH (json_tree_get(answer, "settings"), one) {
            if (strcmp(json_tree_text(one, "daemon"), settings_daemon_names[d]) != 0)
                continue;
            cli_table_addf(table, "%s.%s", settings_daemon_names[d], text_of(cli, one, "name"));
            cli_table_add(table, json_tree_has(one, "node") ? text_of(cli, one, "node") : "all");
            cli_table_add(table, show_value(cli, json_tree_text(one, "value")));
        }
    }
    cli_table_print(table);
}

static void put_daemons(struct cli *cli, const struct json_tree *answer)
{
    static const struct cli_column columns[] = {{"NODE", CLI_COLUMN_TEXT},
                                                {"DAEMON", CLI_COLUMN_TEXT},
                                                {"STATE", CLI_COLUMN_STATE},
                                                {"LOCAL FLAGS THAT WIN", CLI_COLUMN_TEXT},
                                                {"WHY", CLI_COLUMN_TEXT}};
    struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
    JSON_TREE_FOREACH (json_tree_get(answer, "daemons"), one) {
        cli_table_add(table, text_of(cli, one, "node"));
        cli_table_add(table, text_of(cli, one, "daemon"));
        cli_table_add(table, text_of(cli, one, "state"));
        cli_table_add(table, list_local(cli, one));
        cli_table_add(table, text_of(cli, one, "why"));
    }
    if (json_tree_get(answer, "daemons")->count > 0) {
        cli_print("\n");
        cli_table_print(table);
    }
    long long all = 0, applied = 0;
    JSON_TREE_FOREACH (json_tree_get(answer, "counts"), kind) {
        applied += json_tree_integer(kind, "applied");
        JSON_TREE_FOREACH (kind, state)
            all += json_tree_integer(kind, state->key);
    }
    cli_print("\n%lld of %lld daemons have these settings.\n", applied, all);
}

int cli_cluster_settings(struct cli *cli, struct error *err)
{
    struct json_tree *answer;
    int r = cli_settings_get(cli, &answer, err);
    if (r != 0)
        return r;
    if (cli->output == CLI_JSON) {
        cli_app_put_json(cli, answer);
        return 0;
    }
    put_settings(cli, answer);
    put_daemons(cli, answer);
    JSON_TREE_FOREACH (json_tree_get(answer, "rejected"), one)
        cli_print("%s: %s\n", cli_access_time(cli, one, "time"), tell_rejection(cli, one));
    return 0;
}
