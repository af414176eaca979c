// SPDX-License-Identifier: Apache-2.0
//
// `mesos queue`: who waits and why, the users' shares, and what admins set (docs/jobs/queue.md).

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "base/codes.h"
#include "base/text.h"
#include "base/timer.h"
#include "cli/frame/cli_commands.h"
#include "cli/frame/shared/cli_run_words.h"
#include "remote/cli_clock_span.h"

static const struct setting {
    const char *flag, *key, *title;
} settings[] = {
    {"weight", "weight", "Weight"},
    {"max-cpus", "maxCpus", "CPUs"},
    {"max-mem", "maxMem", "Memory, MB"},
    {"max-gpus", "maxGpus", "GPUs"},
    {"max-running", "maxRunning", "Running jobs"},
    {"max-volume-disk", "maxVolumeDisk", "Volumes, MB"},
};
enum { ACCOUNT_SETTINGS = 5 }; // an account has the first of these

// ---- requests ----

static int ask(struct cli *cli, const char *method, const char *target,
               const struct json_tree *body, struct json_tree **ret_json, struct error *err)
{
    return cli_app_ask(cli, method, target, body != NULL ? cli_json_text(cli, body) : NULL,
                       ret_json, err);
}

static int find_path(struct cli *cli, const char *root, const char **ret_path, struct error *err)
{
    const char *name = cli->words[0];
    if (name[0] == '\0' || name[0] == '.' || strchr(name, '/') != NULL)
        return error_set(err, CLI_ERROR_USAGE, "'%s' is no name", cli_clean(cli->arena, name));
    *ret_path = cli_app_path(cli, root, name, "");
    return 0;
}

// ---- texts ----

static const char *text_of(struct cli *cli, const struct json_tree *json, const char *key)
{
    return json_tree_has(json, key) ? cli_clean(cli->arena, json_tree_text(json, key)) : "-";
}

static const char *amount_of(struct cli *cli, const struct json_tree *json, const char *key)
{
    return json_tree_has(json, key) ? cli_text_amount(cli->arena, json_tree_number(json, key))
                                    : "-";
}

static const char *time_of(struct cli *cli, const struct json_tree *json, const char *key)
{
    const char *text = cli_text_time(cli->arena, json_tree_number(json, key) / 1000);
    return text != NULL ? text : "-";
}

static const char *list_of(struct cli *cli, const struct json_tree *json, const char *key)
{
    AUTO_BUF struct buf text = BUF_INIT;
    JSON_TREE_FOREACH (json_tree_get(json, key), one)
        if (one->text != NULL)
            buf_printf(&text, "%s%s", text.size > 0 ? "," : "", one->text);
    return text.size > 0 ? cli_clean(cli->arena, arena_strdup(cli->arena, text.data)) : "-";
}

static const char *limits_of(struct cli *cli, const struct json_tree *limits)
{
    AUTO_BUF struct buf text = BUF_INIT;
    for (size_t i = 1; i < ARRAY_COUNT(settings); i++)
        if (json_tree_has(limits, settings[i].key))
            buf_printf(&text, "%s%s=%s", text.size > 0 ? " " : "", settings[i].flag,
                       amount_of(cli, limits, settings[i].key));
    return text.size > 0 ? arena_strdup(cli->arena, text.data) : "-";
}

// ---- who waits ----

struct waiting {
    struct json_tree *run;
    int64_t place, number;
};

static int compare_waiting(const void *left, const void *right)
{
    const struct waiting *a = left, *b = right;
    if (a->place != b->place)
        return a->place < b->place ? -1 : 1;
    return (a->number > b->number) - (a->number < b->number);
}

// Appends a struct waiting for each run.
static int read_waiting(struct cli *cli, struct buf *all, struct error *err)
{
    AUTO_BUF struct buf filter = BUF_INIT;
    int64_t from = 0;
    buf_puts(&filter, "/v1/runs?state=pending&embed=firstWaiting");
    if (cli_has_flag(cli, "user")) {
        buf_puts(&filter, "&user=");
        text_percent_encode(&filter, cli_flag_value(cli, "user"));
    }
    do {
        struct json_tree *page;
        int r =
            ask(cli, "GET", arena_printf(cli->arena, "%s&from=%lld", filter.data, (long long)from),
                NULL, &page, err);
        if (r != 0)
            return r;
        for (struct json_tree *run = json_tree_get(page, "runs")->first; run != NULL;
             run = run->next) {
            int64_t place = json_tree_integer(json_tree_get(run, "firstWaiting"), "place");
            struct waiting one = {run, place > 0 ? place : INT64_MAX,
                                  json_tree_integer(run, "number")};
            buf_append(all, &one, sizeof(one));
        }
        from = json_tree_integer(page, "next") > from ? json_tree_integer(page, "next") : 0;
    } while (from != 0);
    return 0;
}

static void add_waiting(struct cli *cli, struct cli_table *table, const struct json_tree *run)
{
    const struct json_tree *first = json_tree_get(run, "firstWaiting");
    cli_table_add(table, text_of(cli, first, "place"));
    cli_table_add(table, text_of(cli, run, "number"));
    cli_table_add(table, text_of(cli, run, "name"));
    cli_table_add(table, text_of(cli, run, "user"));
    cli_table_add(table, text_of(cli, json_tree_get(run, "counts"), "PENDING"));
    cli_table_add(table, text_of(cli, run, "nodes"));
    cli_table_add(table, amount_of(cli, run, "cpus"));
    cli_table_add(table, json_tree_has(run, "timeLimit")
                             ? cli_text_age(cli->arena, json_tree_number(run, "timeLimit"))
                             : "-");
    cli_table_add(table, cli_run_reason(cli, first));
    cli_table_add(table, time_of(cli, first, "expectedStart"));
}

static int run_list(struct cli *cli, struct error *err)
{
    static const struct cli_column columns[] = {
        {"PLACE", CLI_COLUMN_NUMBER},   {"RUN", CLI_COLUMN_NUMBER},
        {"NAME", CLI_COLUMN_TEXT},      {"USER", CLI_COLUMN_TEXT},
        {"PENDING", CLI_COLUMN_NUMBER}, {"NODES", CLI_COLUMN_NUMBER},
        {"CPUS", CLI_COLUMN_NUMBER},    {"LIMIT", CLI_COLUMN_NUMBER},
        {"REASON", CLI_COLUMN_TEXT},    {"EXPECTED START", CLI_COLUMN_TEXT}};
    AUTO_BUF struct buf found = BUF_INIT;
    int r = read_waiting(cli, &found, err);
    if (r != 0)
        return r;
    struct waiting *all = (struct waiting *)(void *)found.data;
    size_t count = found.size / sizeof(*all);
    struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
    struct json_tree *list = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    if (count > 0)
        qsort(all, count, sizeof(*all), compare_waiting);
    for (size_t i = 0; i < count; i++)
        if (cli->output == CLI_JSON)
            json_tree_add(list, json_tree_copy(cli->arena, all[i].run));
        else
            add_waiting(cli, table, all[i].run);
    if (cli->output == CLI_JSON)
        cli_app_put_json(cli, list);
    else
        cli_table_print_or(table, "No job is pending");
    return 0;
}

// ---- shares ----

static void add_fractions(struct cli *cli, struct cli_table *table, const struct json_tree *one)
{
    cli_table_add(table, amount_of(cli, one, "weight"));
    cli_table_addf(table, "%.1f%%", 100 * json_tree_number(one, "share"));
    cli_table_addf(table, "%.1f%%", 100 * json_tree_number(one, "usage"));
}

static void put_accounts(struct cli *cli, const struct json_tree *accounts)
{
    static const struct cli_column columns[] = {
        {"ACCOUNT", CLI_COLUMN_TEXT}, {"WEIGHT", CLI_COLUMN_NUMBER}, {"SHARE", CLI_COLUMN_NUMBER},
        {"USAGE", CLI_COLUMN_NUMBER}, {"USERS", CLI_COLUMN_TEXT},    {"LIMITS", CLI_COLUMN_TEXT}};
    struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
    JSON_TREE_FOREACH (accounts, one) {
        cli_table_add(table, text_of(cli, one, "account"));
        add_fractions(cli, table, one);
        cli_table_add(table, list_of(cli, one, "users"));
        cli_table_add(table, limits_of(cli, one));
    }
    cli_print("\n");
    cli_table_print(table);
}

static int run_shares(struct cli *cli, struct error *err)
{
    static const struct cli_column columns[] = {
        {"USER", CLI_COLUMN_TEXT},      {"WEIGHT", CLI_COLUMN_NUMBER},
        {"SHARE", CLI_COLUMN_NUMBER},   {"USAGE", CLI_COLUMN_NUMBER},
        {"CPUS", CLI_COLUMN_NUMBER},    {"GPUS", CLI_COLUMN_NUMBER},
        {"RUNNING", CLI_COLUMN_NUMBER}, {"PENDING", CLI_COLUMN_NUMBER},
        {"LIMITS", CLI_COLUMN_TEXT}};
    struct json_tree *json;
    int r = ask(cli, "GET", "/v1/queue/shares", NULL, &json, err);
    if (r != 0)
        return r;
    if (cli->output == CLI_JSON) {
        cli_app_put_json(cli, json);
        return 0;
    }
    struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
    JSON_TREE_FOREACH (json_tree_get(json, "users"), one) {
        const struct json_tree *running = json_tree_get(one, "running");
        cli_table_add(table, text_of(cli, one, "user"));
        add_fractions(cli, table, one);
        cli_table_add(table, amount_of(cli, running, "cpus"));
        cli_table_add(table, amount_of(cli, running, "gpus"));
        cli_table_add(table, text_of(cli, running, "elements"));
        cli_table_add(table, text_of(cli, one, "waiting"));
        cli_table_add(table, limits_of(cli, json_tree_get(one, "limits")));
    }
    cli_table_print_or(table, "Nobody has used the queue lately");
    if (json_tree_get(json, "accounts")->count > 0)
        put_accounts(cli, json_tree_get(json, "accounts"));
    return 0;
}

// ---- nodes ----

static int run_nodes(struct cli *cli, struct error *err)
{
    static const struct cli_column columns[] = {
        {"HOST", CLI_COLUMN_TEXT},   {"STATE", CLI_COLUMN_STATE},
        {"CPUS", CLI_COLUMN_NUMBER}, {"MEM, MB", CLI_COLUMN_NUMBER},
        {"GPUS", CLI_COLUMN_NUMBER}, {"MAINTENANCE", CLI_COLUMN_TEXT},
        {"REASON", CLI_COLUMN_TEXT}};
    static const char *const names[] = {"cpus", "mem", "gpus"};
    struct json_tree *json;
    int r = ask(cli, "GET", "/v1/queue/nodes", NULL, &json, err);
    if (r != 0)
        return r;
    if (!json_tree_is_true(json, "complete"))
        fputs("Warning: the master does not list its agents, so some may be missing or outdated\n",
              stderr);
    if (cli->output == CLI_JSON) {
        cli_app_put_json(cli, json_tree_get(json, "nodes"));
        return 0;
    }
    struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
    JSON_TREE_FOREACH (json_tree_get(json, "nodes"), one) {
        bool rests =
            json_tree_has(one, "rest") && strcmp(json_tree_text(one, "state"), "active") == 0;
        cli_table_add(table, text_of(cli, one, json_tree_has(one, "name") ? "name" : "host"));
        cli_table_add(table, rests ? "resting" : text_of(cli, one, "state"));
        for (size_t i = 0; i < ARRAY_COUNT(names); i++)
            cli_table_addf(table, "%s/%s",
                           amount_of(cli, json_tree_get(one, "allocated"), names[i]),
                           amount_of(cli, json_tree_get(one, "total"), names[i]));
        cli_table_add(table, time_of(cli, json_tree_get(one, "unavailability"), "start"));
        cli_table_add(table, text_of(cli, one, rests ? "rest" : "reason"));
    }
    cli_table_print_or(table, "The cluster has no agents");
    JSON_TREE_FOREACH (json_tree_get(json, "nodes"), one)
        if (json_tree_has(one, "headroom"))
            fprintf(
                stderr, "On %s, new jobs must leave %s CPUs and %s MB free as headroom for apps\n",
                text_of(cli, one, "name"), amount_of(cli, json_tree_get(one, "headroom"), "cpus"),
                amount_of(cli, json_tree_get(one, "headroom"), "mem"));
    return 0;
}

// ---- users and accounts ----

// Sets a member by its flag, if that is given. "none" removes it.
static int take_number(struct cli *cli, const struct setting *setting, struct json_tree *body,
                       struct error *err)
{
    const char *text = cli_flag_value(cli, setting->flag);
    double value;
    if (text == NULL)
        return 0;
    if (strcmp(text, "none") == 0) {
        json_tree_remove(body, setting->key);
        return 0;
    }
    bool takes_size =
        strcmp(setting->key, "maxMem") == 0 || strcmp(setting->key, "maxVolumeDisk") == 0;
    bool is_size = takes_size && cli_parse_size(text, &value);
    if (!is_size && text_parse_double(text, &value, NULL) < 0)
        return error_set(err, CLI_ERROR_USAGE, "--%s: '%s' is neither a number nor none",
                         setting->flag, text);
    json_tree_set(body, setting->key,
                  value == floor(value) && fabs(value) < 1e15
                      ? json_tree_new_integer(cli->arena, (int64_t)value)
                      : json_tree_new_double(cli->arena, value));
    return 0;
}

static void take_list(struct cli *cli, const char *flag, struct json_tree *body)
{
    if (!cli_has_flag(cli, flag))
        return;
    struct json_tree *list = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    char *rest = arena_strdup(cli->arena, cli_flag_value(cli, flag));
    for (char *word; (word = strsep(&rest, ",")) != NULL;)
        if (word[0] != '\0')
            json_tree_add(list, json_tree_new(cli->arena, JSON_TREE_TEXT, word));
    json_tree_set(body, flag, list);
}

static int delete_entry(struct cli *cli, const char *path, const char *what, bool has_changes,
                        struct error *err)
{
    if (has_changes)
        return error_set(err, CLI_ERROR_USAGE, "--delete goes with no other setting");
    int r = ask(cli, "DELETE", path, NULL, NULL, err);
    if (r == 0)
        cli_done(cli, "name", cli->words[0], "delete", "Deleted %s %s", what, cli->words[0]);
    return r;
}

static int run_user(struct cli *cli, struct error *err)
{
    struct json_tree *json = NULL;
    const char *path = NULL;
    bool has_changes = false;
    for (size_t i = 0; i < ARRAY_COUNT(settings); i++)
        has_changes = has_changes || cli_has_flag(cli, settings[i].flag);
    int r = find_path(cli, "/v1/queue/users", &path, err);
    if (r == 0 && cli_has_flag(cli, "delete"))
        return delete_entry(cli, path, "the settings of", has_changes, err);
    if (r == 0)
        r = ask(cli, "GET", path, NULL, &json, err);
    for (size_t i = 0; r == 0 && i < ARRAY_COUNT(settings); i++)
        r = take_number(cli, &settings[i], json, err);
    if (r == 0 && has_changes)
        r = ask(cli, "PUT", path, json, &json, err);
    if (r != 0)
        return r;
    if (cli->output == CLI_JSON) {
        cli_app_put_json(cli, json);
        return 0;
    }
    cli_field(cli, "User", cli->words[0]);
    for (size_t i = 0; i < ARRAY_COUNT(settings); i++)
        cli_field(cli, settings[i].title,
                  json_tree_has(json, settings[i].key) ? amount_of(cli, json, settings[i].key)
                                                       : "not set");
    return 0;
}

// Returns what is set, or an empty object if there is no such entry yet.
static int read_entry(struct cli *cli, const char *path, struct json_tree **ret_json,
                      struct error *err)
{
    int r = ask(cli, "GET", path, NULL, ret_json, err);
    if (r != CLI_ERROR_NOT_FOUND || cli->status != 404)
        return r;
    *ret_json = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
    return 0;
}

static int run_account(struct cli *cli, struct error *err)
{
    struct json_tree *json = NULL;
    const char *path = NULL;
    bool has_changes = cli_has_flag(cli, "users");
    for (size_t i = 0; i < ACCOUNT_SETTINGS; i++)
        has_changes = has_changes || cli_has_flag(cli, settings[i].flag);
    int r = find_path(cli, "/v1/queue/accounts", &path, err);
    if (r == 0 && cli_has_flag(cli, "delete"))
        return delete_entry(cli, path, "the account", has_changes, err);
    if (r == 0)
        r = has_changes ? read_entry(cli, path, &json, err)
                        : ask(cli, "GET", path, NULL, &json, err);
    if (r == 0 && has_changes)
        take_list(cli, "users", json);
    for (size_t i = 0; r == 0 && i < ACCOUNT_SETTINGS; i++)
        r = take_number(cli, &settings[i], json, err);
    if (r == 0 && has_changes)
        r = ask(cli, "PUT", path, json, &json, err);
    if (r != 0)
        return r;
    if (cli->output == CLI_JSON) {
        cli_app_put_json(cli, json);
        return 0;
    }
    cli_field(cli, "Account", cli->words[0]);
    cli_field(cli, "Weight", amount_of(cli, json, "weight"));
    cli_field(cli, "Users", list_of(cli, json, "users"));
    if (json_tree_has(json, "groupUsers"))
        cli_field(cli, "In its groups", list_of(cli, json, "groupUsers"));
    cli_field(cli, "Limits", limits_of(cli, json));
    return 0;
}

// ---- reservations ----

static void put_reservations(struct cli *cli, const struct json_tree *list)
{
    static const struct cli_column columns[] = {
        {"NAME", CLI_COLUMN_TEXT},  {"START", CLI_COLUMN_TEXT}, {"END", CLI_COLUMN_TEXT},
        {"HOSTS", CLI_COLUMN_TEXT}, {"USERS", CLI_COLUMN_TEXT}, {"ACCOUNTS", CLI_COLUMN_TEXT}};
    struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
    JSON_TREE_FOREACH (list, one) {
        cli_table_add(table, text_of(cli, one, "name"));
        cli_table_add(table, time_of(cli, one, "start"));
        cli_table_add(table, time_of(cli, one, "end"));
        cli_table_add(table, list_of(cli, one, "hosts"));
        cli_table_add(table, list_of(cli, one, "users"));
        cli_table_add(table, list_of(cli, one, "accounts"));
    }
    cli_table_print_or(table, "There are no reservations");
}

static int run_reservations(struct cli *cli, struct error *err)
{
    struct json_tree *json;
    int r = ask(cli, "GET", "/v1/queue/reservations", NULL, &json, err);
    if (r == 0 && cli->output == CLI_JSON)
        cli_app_put_json(cli, json_tree_get(json, "reservations"));
    else if (r == 0)
        put_reservations(cli, json_tree_get(json, "reservations"));
    return r;
}

// A reservation that is moved keeps its length.
static int take_times(struct cli *cli, struct json_tree *body, struct error *err)
{
    int64_t start_ms = json_tree_integer(body, "start"), ns = 0;
    int64_t length_ms = json_tree_integer(body, "end") - start_ms;
    int r = 0;
    if (!json_tree_has(body, "end") &&
        (!cli_has_flag(cli, "duration") || !cli_has_flag(cli, "hosts")))
        return error_set(err, CLI_ERROR_USAGE, "A new reservation needs --hosts and --duration");
    if (cli_has_flag(cli, "start") || !json_tree_has(body, "start")) {
        r = cli_read_time("start", cli_flag_value(cli, "start"), &ns, err);
        start_ms = ns / NS_PER_MS;
    }
    if (r == 0 && cli_has_flag(cli, "duration")) {
        r = cli_read_duration("duration", cli_flag_value(cli, "duration"), &ns, err);
        length_ms = ns / NS_PER_MS;
    }
    json_tree_set(body, "start", json_tree_new_integer(cli->arena, start_ms));
    json_tree_set(body, "end", json_tree_new_integer(cli->arena, time_add(start_ms, length_ms)));
    return r;
}

static int run_reserve(struct cli *cli, struct error *err)
{
    struct json_tree *json = NULL, *list = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    const char *path = NULL;
    int r = find_path(cli, "/v1/queue/reservations", &path, err);
    if (r == 0)
        r = read_entry(cli, path, &json, err);
    if (r == 0)
        r = take_times(cli, json, err);
    if (r != 0)
        return r;
    json_tree_remove(json, "name");
    take_list(cli, "hosts", json);
    take_list(cli, "users", json);
    take_list(cli, "accounts", json);
    r = ask(cli, "PUT", path, json, &json, err);
    if (r != 0)
        return r;
    json_tree_add(list, json);
    if (cli->output == CLI_JSON)
        cli_app_put_json(cli, json);
    else
        put_reservations(cli, list);
    return 0;
}

static int run_unreserve(struct cli *cli, struct error *err)
{
    const char *path = NULL;
    int r = find_path(cli, "/v1/queue/reservations", &path, err);
    return r == 0 ? delete_entry(cli, path, "the reservation", false, err) : r;
}

// ---- partitions ----

static const char *span_of(struct cli *cli, const struct json_tree *json, const char *key)
{
    return json_tree_has(json, key) ? cli_text_age(cli->arena, json_tree_number(json, key)) : "-";
}

static void put_partitions(struct cli *cli, const struct json_tree *list)
{
    static const struct cli_column columns[] = {
        {"NAME", CLI_COLUMN_TEXT},       {"DEFAULT TIME", CLI_COLUMN_NUMBER},
        {"MAX TIME", CLI_COLUMN_NUMBER}, {"PREEMPTIBLE", CLI_COLUMN_TEXT},
        {"USERS", CLI_COLUMN_TEXT},      {"NODES", CLI_COLUMN_TEXT}};
    struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
    JSON_TREE_FOREACH (list, one) {
        cli_table_addf(table, "%s%s", text_of(cli, one, "name"),
                       json_tree_is_true(one, "default") ? "*" : "");
        cli_table_add(
            table,
            span_of(cli, one, json_tree_has(one, "defaultTime") ? "defaultTime" : "maxTime"));
        cli_table_add(table, span_of(cli, one, "maxTime"));
        cli_table_add(table, json_tree_is_true(one, "preemptible") ? "yes" : "no");
        cli_table_add(table,
                      json_tree_get(one, "users")->count > 0 ? list_of(cli, one, "users") : "ALL");
        cli_table_add(table, list_of(cli, one, "currentNodes"));
    }
    cli_table_print(table);
}

static int run_partitions(struct cli *cli, struct error *err)
{
    struct json_tree *json;
    int r = ask(cli, "GET", "/v1/queue/partitions", NULL, &json, err);
    if (r == 0 && cli->output == CLI_JSON)
        cli_app_put_json(cli, json_tree_get(json, "partitions"));
    else if (r == 0)
        put_partitions(cli, json_tree_get(json, "partitions"));
    return r;
}

static int take_span(struct cli *cli, const char *flag, const char *key, struct json_tree *body,
                     struct error *err)
{
    const char *text = cli_flag_value(cli, flag);
    int64_t ns = 0;
    if (text == NULL)
        return 0;
    json_tree_remove(body, key);
    if (strcmp(text, "none") == 0)
        return 0;
    int64_t seconds = 0;
    // A bare number could mean seconds or minutes.
    bool is_clock = strpbrk(text, ":-") != NULL && cli_parse_clock_span(text, &seconds);
    int r = is_clock ? 0 : cli_read_duration(flag, text, &ns, err);
    json_tree_set(body, key, json_tree_new_integer(cli->arena, is_clock ? seconds : ns / NS_PER_S));
    return r;
}

static int take_partition(struct cli *cli, struct json_tree *body, struct error *err)
{
    bool is_preemptible = cli_has_flag(cli, "preemptible");
    if (is_preemptible && cli_has_flag(cli, "no-preemptible"))
        return error_set(err, CLI_ERROR_USAGE, "Give --preemptible or --no-preemptible, not both");
    if (is_preemptible || cli_has_flag(cli, "no-preemptible"))
        json_tree_set(body, "preemptible", json_tree_new_bool(cli->arena, is_preemptible));
    if (cli_has_flag(cli, "default"))
        json_tree_set(body, "default", json_tree_new_bool(cli->arena, true));
    take_list(cli, "nodes", body);
    take_list(cli, "users", body);
    if (cli_has_flag(cli, "users") && json_tree_get(body, "users")->count == 0)
        return error_set(err, CLI_ERROR_USAGE, "--users needs names, or ALL");
    if (text_is_equal(cli_flag_value(cli, "users"), "ALL"))
        json_tree_remove(body, "users");
    int r = take_span(cli, "default-time", "defaultTime", body, err);
    return r == 0 ? take_span(cli, "max-time", "maxTime", body, err) : r;
}

static int run_partition(struct cli *cli, struct error *err)
{
    static const char *const flags[] = {"nodes",   "users",       "default-time",  "max-time",
                                        "default", "preemptible", "no-preemptible"};
    struct json_tree *json = NULL, *list = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    const char *path = NULL;
    bool has_changes = false;
    for (size_t i = 0; i < ARRAY_COUNT(flags); i++)
        has_changes = has_changes || cli_has_flag(cli, flags[i]);
    int r = find_path(cli, "/v1/queue/partitions", &path, err);
    if (r == 0 && cli_has_flag(cli, "delete"))
        return delete_entry(cli, path, "the partition", has_changes, err);
    if (r == 0)
        r = has_changes ? read_entry(cli, path, &json, err)
                        : ask(cli, "GET", path, NULL, &json, err);
    if (r == 0 && has_changes)
        r = take_partition(cli, json, err);
    if (r == 0 && has_changes)
        r = ask(cli, "PUT", path, json, &json, err);
    if (r != 0)
        return r;
    json_tree_add(list, json);
    if (cli->output == CLI_JSON)
        cli_app_put_json(cli, json);
    else
        put_partitions(cli, list);
    return 0;
}

// ---- the table ----

#define SETTING(name, value, help) {0, (name), (value), (help), NULL, 0}

const struct cli_command cli_queue_commands[] = {
    {.name = "queue list",
     .summary = "List the pending jobs in order, and why each waits.",
     .help =
         "Each row has the place, the reason and the expected start of a job's first pending task. "
         "Jobs without a place come last: they are held, wait for others, or can never start.",
     .flags = {{'u', "user", "NAME", "Show only this user's jobs.", NULL, 0}, AT_SERVICE},
     .examples = {{"queue list", "who is next"}, {"queue list -u ann", "why ann's jobs wait"}},
     .has_output = true,
     .run = run_list},
    {.name = "queue shares",
     .summary = "Show the fair share and the usage of each user and account.",
     .help = "SHARE is what a user is due while all listed users have work. USAGE is her part of "
             "what was used lately.",
     .flags = {AT_SERVICE},
     .examples = {{"queue shares", "all users of the last weeks"}},
     .has_output = true,
     .run = run_shares},
    {.name = "queue nodes",
     .summary = "List the nodes, as the queue sees them.",
     .help = "The amounts are what is allocated, and the total. The command needs no login at the "
             "master.",
     .flags = {AT_SERVICE},
     .examples = {{"queue nodes", "how full the nodes are"}},
     .has_output = true,
     .run = run_nodes},
    {.name = "queue user",
     .summary = "Show or set a user's weight and limits.",
     .help = "The user * holds the defaults for all, and @GROUP those for each member of a Unix "
             "group. Settings that you leave out stay, and the "
             "value none removes one. A limit counts her jobs, apps, cron jobs and frameworks. It "
             "keeps work from starting, and kills nothing. Only "
             "admins change settings.",
     .words = {ONE("NAME", CLI_TEXT)},
     .flags = {SETTING("weight", "N", "Her weight against other users. Default: 1."),
               SETTING("max-cpus", "N", "The most CPUs that her work has at once."),
               SETTING("max-mem", "SIZE", "The most memory, in MB or like 512GB."),
               SETTING("max-gpus", "N", "The most GPUs."),
               SETTING("max-running", "N", "The most jobs and array tasks that run at once."),
               SETTING("max-volume-disk", "SIZE",
                       "The most disk for her named volumes. Default for a member: half of each "
                       "node's disk."),
               SETTING("delete", NULL, "Remove all her settings."), AT_SERVICE},
     .examples = {{"queue user ann --weight=2", "give ann twice the share"},
                  {"queue user '*' --max-gpus=4", "limit every user to four GPUs"}},
     .has_output = true,
     .run = run_user},
    {.name = "queue account",
     .summary = "Show or define a set of users with a common weight and limits.",
     .help = "An account's weight is divided among those of its users who have work. Its limits "
             "count all their work together. A defined "
             "account refuses the jobs of other users. Only admins change accounts.",
     .words = {ONE("NAME", CLI_TEXT)},
     .flags = {SETTING("weight", "N", "Its weight against other accounts and users. Default: 1."),
               SETTING("users", "NAMES", "All its users and @GROUPs, separated by commas."),
               SETTING("max-cpus", "N", "The most CPUs that its users have at once, or none."),
               SETTING("max-mem", "SIZE", "The most memory, in MB or like 512GB."),
               SETTING("max-gpus", "N", "The most GPUs."),
               SETTING("max-running", "N", "The most jobs and array tasks that run at once."),
               SETTING("delete", NULL, "Remove the account."), AT_SERVICE},
     .examples = {{"queue account physics --weight=3 --users=ann,bob", "define an account"},
                  {"queue account class --users=@students --max-gpus=4",
                   "limit a class to four GPUs"}},
     .has_output = true,
     .run = run_account},
    {.name = "queue partitions",
     .summary = "List the partitions, with their nodes, users and time limits.",
     .help = "A * marks the default partition, which gets the jobs that name no partition.",
     .flags = {AT_SERVICE},
     .examples = {{"queue partitions", "where you may run, and for how long"}},
     .has_output = true,
     .run = run_partitions},
    {.name = "queue partition",
     .summary = "Show or define a set of nodes with users and time limits.",
     .help =
         "Settings that you leave out stay. A change ends no job. Only admins change partitions.",
     .words = {ONE("NAME", CLI_TEXT)},
     .flags = {SETTING("nodes", "NAMES", "Its nodes, separated by commas, or ALL."),
               SETTING("users", "NAMES", "The only users and @GROUPs who may use it, or ALL."),
               SETTING("default-time", "DURATION",
                       "The time limit of a job that requests no time, or none."),
               SETTING("max-time", "DURATION", "The longest time limit, or none."),
               SETTING("default", NULL, "Make it the default partition."),
               SETTING("preemptible", NULL, "Make its new jobs scavengers."),
               SETTING("no-preemptible", NULL, "Stop doing that."),
               SETTING("delete", NULL, "Remove its settings."), AT_SERVICE},
     .examples = {{"queue partition batch --default-time=4hrs --max-time=3days",
                   "give all jobs a time limit"},
                  {"queue partition lab --nodes=n1,n2 --users=ann,bob",
                   "keep two nodes for a group"}},
     .has_output = true,
     .run = run_partition},
    {.name = "queue reservations",
     .summary = "List the named reservations.",
     .help = "A reservation stays in the list after its end, until an admin deletes it.",
     .flags = {AT_SERVICE},
     .examples = {{"queue reservations", "who has which hosts, and when"}},
     .has_output = true,
     .run = run_reservations},
    {.name = "queue reserve",
     .summary = "Reserve nodes for some users' jobs, for a time.",
     .help =
         "Only jobs that name the reservation start in it. Other jobs start on its hosts only if "
         "they end before it begins. It ends no task, and does not keep apps or other frameworks "
         "away. For an existing reservation, settings that you leave out stay.",
     .words = {ONE("NAME", CLI_TEXT)},
     .flags = {SETTING("hosts", "NAMES", "The nodes, separated by commas."),
               SETTING("start", "TIME",
                       "Now, a duration from now (2hrs), or a local time (2026-12-01T08:00:00). "
                       "Default: now."),
               SETTING("duration", "DURATION", "How long it lasts."),
               SETTING("users", "NAMES", "The users who may use it."),
               SETTING("accounts", "NAMES", "The accounts whose users may use it."), AT_SERVICE},
     .examples =
         {{"queue reserve course --hosts=n1,n2 --start=1days --duration=4hrs --users=ann,bob",
           "keep two nodes for a course"}},
     .has_output = true,
     .run = run_reserve},
    {.name = "queue unreserve",
     .summary = "Delete a named reservation.",
     .help = "Its running jobs go on. Jobs that wait for it stay pending, until they are changed "
             "or cancelled.",
     .words = {ONE("NAME", CLI_TEXT)},
     .flags = {AT_SERVICE},
     .examples = {{"queue unreserve course", "give its hosts back"}},
     .has_output = true,
     .run = run_unreserve},
    {0},
};
