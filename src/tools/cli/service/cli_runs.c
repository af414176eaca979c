// SPDX-License-Identifier: Apache-2.0
//
// Shows, awaits and changes submitted runs, and prints their output.

#include "cli/service/cli_runs.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "cli/cli_parts.h"

#define FAILED_STATES "FAILED,TIMEOUT,OUT_OF_MEMORY,NODE_FAIL"

enum { TROUBLES_SHOWN = 10 };

bool cli_is_run_id(const char *word)
{
    size_t size = strspn(word, "0123456789");
    size_t more = word[size] == '_' ? strspn(word + size + 1, "0123456789") : 0;
    return size > 0 && word[more > 0 ? size + 1 + more : size] == '\0';
}

int cli_run_check_ids(const struct cli *cli, size_t first, struct error *err)
{
    for (size_t i = first; i < cli->word_count; i++)
        if (!cli_is_run_id(cli->words[i]))
            return error_set(err, CLI_ERROR_USAGE,
                             "'%s' is no id of a submitted run, like 17 or 17_3", cli->words[i]);
    return 0;
}

static int get_run(struct cli *cli, const char *id, const char *query, struct json_tree **ret_run,
                   struct error *err)
{
    return cli_app_ask(cli, "GET", arena_printf(cli->arena, "/v1/runs/%s?%s", id, query), NULL,
                       ret_run, err);
}

// Gets all pages of an answer. Its `list` then has the items of all.
static int get_pages(struct cli *cli, const char *target, const char *list,
                     struct json_tree **ret_first, struct error *err)
{
    struct json_tree *page = NULL;
    *ret_first = NULL;
    for (int64_t from = 0; page == NULL || json_tree_has(page, "next");) {
        int r = cli_app_ask(
            cli, "GET",
            arena_printf(cli->arena, "%s&limit=10000&from=%lld", target, (long long)from), NULL,
            &page, err);
        if (r != 0)
            return r;
        if (json_tree_get(page, list)->type != JSON_TREE_ARRAY)
            return error_set(err, CLI_ERROR_FAILED, "The service's answer has no '%s'", list);
        from = json_tree_integer(page, "next");
        for (struct json_tree *one = json_tree_get(page, list)->first, *next;
             *ret_first != NULL && one != NULL; one = next) {
            next = TAKE_PTR(one->next);
            json_tree_add(json_tree_find(*ret_first, list), one);
        }
        *ret_first = *ret_first != NULL ? *ret_first : page;
    }
    json_tree_remove(*ret_first, "next");
    return 0;
}

// ---- words ----

static const char *text_of(struct cli *cli, const struct json_tree *json, const char *key)
{
    const char *text = json_tree_get(json, key)->text;
    return text != NULL ? cli_clean(cli->arena, text) : "";
}

static const char *state_of(struct cli *cli, const char *state)
{
    return text_lower(arena_strdup(cli->arena, cli_clean(cli->arena, state)));
}

static const char *id_of(struct cli *cli, const struct json_tree *run,
                         const struct json_tree *element)
{
    return json_tree_has(run, "array")
               ? arena_printf(cli->arena, "%s_%s", text_of(cli, run, "number"),
                              text_of(cli, element, "index"))
               : text_of(cli, run, "number");
}

// "990 completed, 10 failed"
static const char *counts_of(struct cli *cli, const struct json_tree *run)
{
    AUTO_BUF struct buf text = BUF_INIT;
    JSON_TREE_FOREACH (json_tree_get(run, "counts"), one)
        buf_printf(&text, "%s%s %s", text.size > 0 ? ", " : "",
                   text_of(cli, json_tree_get(run, "counts"), one->key), state_of(cli, one->key));
    return text.size > 0 ? arena_strdup(cli->arena, text.data) : "";
}

// How long it ran, or has been running.
static const char *duration_of(struct cli *cli, const struct json_tree *json)
{
    double end = json_tree_has(json, "ended") ? json_tree_number(json, "ended") / 1000 : cli_now();
    return json_tree_has(json, "started")
               ? cli_text_age(cli->arena, end - json_tree_number(json, "started") / 1000)
               : "";
}

static const char *use_of(struct cli *cli, const struct json_tree *element)
{
    if (!json_tree_has(element, "cpuSeconds") || !json_tree_has(element, "maxMem"))
        return NULL;
    return arena_printf(cli->arena, "%.1f CPU seconds, at most %s",
                        json_tree_number(element, "cpuSeconds"),
                        cli_text_megabytes(cli->arena, json_tree_number(element, "maxMem")));
}

static const char *why_of(struct cli *cli, const struct json_tree *element)
{
    if (json_tree_has(element, "reason") && json_tree_has(element, "message"))
        return arena_printf(cli->arena, "%s, after: %s", text_of(cli, element, "reason"),
                            text_of(cli, element, "message"));
    if (json_tree_has(element, "reason") || json_tree_has(element, "message"))
        return text_of(cli, element, json_tree_has(element, "reason") ? "reason" : "message");
    if (json_tree_is_true(element, "notStarted"))
        return "not started";
    if (json_tree_has(element, "cancelledBy"))
        return arena_printf(cli->arena, "by %s", text_of(cli, element, "cancelledBy"));
    if (json_tree_integer(element, "signal") != 0)
        return arena_printf(cli->arena, "signal %s", text_of(cli, element, "signal"));
    return json_tree_integer(element, "exitCode") != 0
               ? arena_printf(cli->arena, "exit code %s", text_of(cli, element, "exitCode"))
               : "";
}

static const char *join(struct cli *cli, const struct json_tree *list, bool are_words)
{
    AUTO_BUF struct buf text = BUF_INIT;
    JSON_TREE_FOREACH (list, one) {
        buf_puts(&text, one == list->first ? "" : are_words ? " " : ",");
        (are_words ? text_put_word : buf_puts)(&text, one->text != NULL ? one->text : "");
    }
    return text.size > 0 ? cli_clean(cli->arena, arena_strdup(cli->arena, text.data)) : "";
}

// ---- looking ----

static void put_runs(struct cli *cli, const struct json_tree *runs)
{
    static const struct cli_column columns[] = {
        {"RUN", CLI_COLUMN_NUMBER},  {"NAME", CLI_COLUMN_TEXT}, {"USER", CLI_COLUMN_TEXT},
        {"STATE", CLI_COLUMN_STATE}, {"AGE", CLI_COLUMN_TEXT},  {"ELEMENTS", CLI_COLUMN_TEXT}};
    struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
    JSON_TREE_FOREACH (runs, run) {
        cli_table_add(table, text_of(cli, run, "number"));
        cli_table_add(table, text_of(cli, run, "name"));
        cli_table_add(table, text_of(cli, run, "user"));
        cli_table_add(table, state_of(cli, json_tree_text(run, "state")));
        cli_table_add(table, cli_text_since(cli->arena, json_tree_number(run, "submitted") / 1000));
        cli_table_add(table, json_tree_has(run, "array") ? counts_of(cli, run) : "");
    }
    cli_table_print_or(table, "There are no such runs");
}

static void put_elements(struct cli *cli, const struct json_tree *run)
{
    static const struct cli_column columns[] = {
        {"ELEMENT", CLI_COLUMN_TEXT}, {"STATE", CLI_COLUMN_STATE},    {"HOSTS", CLI_COLUMN_TEXT},
        {"TIME", CLI_COLUMN_TEXT},    {"ATTEMPT", CLI_COLUMN_NUMBER}, {"WHY", CLI_COLUMN_TEXT}};
    struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
    JSON_TREE_FOREACH (json_tree_get(run, "elements"), element) {
        cli_table_add(table, id_of(cli, run, element));
        cli_table_add(table, state_of(cli, json_tree_text(element, "state")));
        cli_table_add(table, join(cli, json_tree_get(element, "hosts"), false));
        cli_table_add(table, duration_of(cli, element));
        cli_table_add(table, text_of(cli, element, "attempt"));
        cli_table_add(table, why_of(cli, element));
    }
    cli_table_print_or(table, "It has no such elements");
}

static const char *query_of(struct cli *cli)
{
    static const char *const flags[] = {"state", "user", "name"};
    AUTO_BUF struct buf query = BUF_INIT;
    for (size_t i = 0; i < ARRAY_COUNT(flags); i++) {
        if (!cli_has_flag(cli, flags[i]))
            continue;
        buf_printf(&query, "&%s=", flags[i]);
        text_percent_encode(&query, cli_flag_value(cli, flags[i]));
    }
    return query.size > 0 ? arena_strdup(cli->arena, query.data) : "";
}

int cli_run_list(struct cli *cli, struct error *err)
{
    struct json_tree *answer;
    int r = get_pages(cli, arena_printf(cli->arena, "/v1/runs?%s", query_of(cli)), "runs", &answer,
                      err);
    if (r != 0)
        return r;
    const struct json_tree *runs = json_tree_get(answer, "runs");
    if (cli->output == CLI_JSON)
        cli_app_put_json(cli, runs);
    else if (cli->ids_only)
        JSON_TREE_FOREACH (runs, run)
            cli_print("%s\n", text_of(cli, run, "number"));
    else
        put_runs(cli, runs);
    return 0;
}

// Metronome and earlier releases have no such runs, so an error is no failure.
bool cli_run_put_active(struct cli *cli, bool is_below)
{
    struct json_tree *answer;
    struct error err;
    if (get_pages(cli, "/v1/runs?state=active", "runs", &answer, &err) != 0 ||
        json_tree_get(answer, "runs")->count == 0)
        return false;
    if (is_below)
        cli_print("\n");
    put_runs(cli, json_tree_get(answer, "runs"));
    return true;
}

int cli_run_elements(struct cli *cli, struct error *err)
{
    struct json_tree *run;
    int r = get_pages(
        cli, arena_printf(cli->arena, "/v1/runs/%s?embed=elements%s", cli->words[0], query_of(cli)),
        "elements", &run, err);
    if (r != 0)
        return r;
    if (cli->output == CLI_JSON)
        cli_app_put_json(cli, json_tree_get(run, "elements"));
    else if (cli->ids_only)
        JSON_TREE_FOREACH (json_tree_get(run, "elements"), element)
            cli_print("%s\n", id_of(cli, run, element));
    else
        put_elements(cli, run);
    return 0;
}

static const char *conditions_of(struct cli *cli, const struct json_tree *run)
{
    AUTO_BUF struct buf text = BUF_INIT;
    JSON_TREE_FOREACH (json_tree_get(run, "after"), one)
        buf_printf(&text, "%s%s%s:%s%s%s", text.size > 0 ? "," : "",
                   json_tree_is_true(one, "each") ? "each:" : "", text_of(cli, one, "on"),
                   text_of(cli, one, "run"), json_tree_has(one, "index") ? "_" : "",
                   text_of(cli, one, "index"));
    return text.size > 0 ? arena_strdup(cli->arena, text.data) : NULL;
}

// What the run asks of the queue.
static void put_settings(struct cli *cli, const struct json_tree *run)
{
    if (json_tree_has(run, "timeLimit"))
        cli_fieldf(cli, "Time limit", "%s s", text_of(cli, run, "timeLimit"));
    cli_field(cli, "GPU type", text_of(cli, run, "gpuType"));
    cli_field(cli, "Account", text_of(cli, run, "account"));
    cli_field(cli, "Reservation", text_of(cli, run, "reservation"));
    if (json_tree_integer(run, "priority") != 0)
        cli_field(cli, "Priority", text_of(cli, run, "priority"));
    if (json_tree_has(run, "begin"))
        cli_field(cli, "Begin", cli_text_time(cli->arena, json_tree_number(run, "begin") / 1000));
    if (json_tree_is_true(run, "requeue"))
        cli_field(cli, "Requeue", "after a lost node");
}

int cli_run_info(struct cli *cli, struct error *err)
{
    struct json_tree *run, *troubled;
    int r = get_run(cli, cli->words[0], "embed=definition,elements&limit=10", &run, err);
    if (r != 0)
        return r;
    if (cli->output == CLI_JSON) {
        cli_app_put_json(cli, run);
        return 0;
    }
    const struct json_tree *command = json_tree_get(json_tree_get(run, "definition"), "run");
    cli_fieldf(cli, "Run", "%s (%s)", text_of(cli, run, "number"), text_of(cli, run, "name"));
    cli_field(cli, "User", text_of(cli, run, "user"));
    cli_field(cli, "Command",
              json_tree_has(command, "cmd") ? text_of(cli, command, "cmd")
                                            : join(cli, json_tree_get(command, "args"), true));
    cli_field(cli, "Directory", text_of(cli, run, "workDir"));
    cli_fieldf(cli, "Each task", "%s cpus, %s",
               cli_text_amount(cli->arena, json_tree_number(run, "cpus")),
               cli_text_megabytes(cli->arena, json_tree_number(run, "mem")));
    put_settings(cli, run);
    cli_field(cli, "Indices", text_of(cli, run, "array"));
    cli_field(cli, "After", conditions_of(cli, run));
    cli_field(cli, "Submitted",
              cli_text_time(cli->arena, json_tree_number(run, "submitted") / 1000));
    cli_field(cli, "Time", duration_of(cli, run));
    if (json_tree_get(run, "elements")->count == 1)
        cli_field(cli, "Used", use_of(cli, json_tree_get(run, "elements")->first));
    cli_field(cli, "Elements", counts_of(cli, run));
    cli_print("\n");
    // Of a large array, those that failed matter most.
    if (json_tree_has(run, "next") &&
        get_run(cli, cli->words[0], "embed=elements&limit=10&state=" FAILED_STATES, &troubled,
                err) == 0 &&
        json_tree_get(troubled, "elements")->count > 0)
        put_elements(cli, troubled);
    else
        put_elements(cli, run);
    if (json_tree_has(run, "next"))
        cli_print("For all elements: mesos job runs %s\n", cli->words[0]);
    return 0;
}

// ---- waiting ----

struct awaited {
    const char *id;
    bool has_failed;
};

static int look_for_end(struct cli *cli, void *ctx, bool *ret_is_over, struct error *err)
{
    struct awaited *a = ctx;
    struct json_tree *run;
    int r = get_run(cli, a->id, "embed=elements&limit=1&state=active", &run, err);
    *ret_is_over = r == CLI_ERROR_NOT_FOUND;
    if (r != 0 || json_tree_get(run, "elements")->count > 0)
        return r;
    r = get_run(cli, a->id,
                arena_printf(cli->arena, "embed=elements&limit=%d&state=CANCELLED," FAILED_STATES,
                             TROUBLES_SHOWN),
                &run, err);
    *ret_is_over = r == 0;
    if (r != 0)
        return r;
    JSON_TREE_FOREACH (json_tree_get(run, "elements"), element) {
        const char *why = why_of(cli, element);
        fprintf(stderr, "%s: %s%s%s\n", id_of(cli, run, element),
                state_of(cli, json_tree_text(element, "state")), why[0] != '\0' ? ", " : "", why);
        a->has_failed = true;
    }
    return a->has_failed ? error_set(err, CLI_ERROR_FAILED, "Run %s: %s",
                                     text_of(cli, run, "number"), counts_of(cli, run))
                         : 0;
}

int cli_run_wait_for(struct cli *cli, const char *id, struct error *err)
{
    return cli_app_look_on(cli, look_for_end, &(struct awaited){.id = id}, err);
}

int cli_run_wait(struct cli *cli, struct error *err)
{
    size_t failures = 0;
    int r = cli_run_check_ids(cli, 0, err);
    for (size_t i = 0; r == 0 && i < cli->word_count; i++) {
        struct awaited a = {.id = cli->words[i]};
        bool is_over = false; // a long list of ended runs needs no pauses
        r = look_for_end(cli, &a, &is_over, err);
        if (!is_over)
            r = cli_app_look_on(cli, look_for_end, &a, err);
        failures += a.has_failed;
        r = a.has_failed && cli->word_count > 1 ? 0 : r;
    }
    return r != 0 || failures == 0
               ? r
               : error_set(err, CLI_ERROR_FAILED, "%zu of %zu runs did not complete", failures,
                           cli->word_count);
}

// ---- changing ----

int cli_run_act(struct cli *cli, struct error *err)
{
    const char *action = cli_command_word(cli->command), *indices = cli_flag_value(cli, "indices");
    bool is_signal = strcmp(action, "signal") == 0;
    AUTO_BUF struct buf body = BUF_INIT;
    struct json_writer w;
    int64_t changed = 0;
    json_begin(&w, &body);
    json_object_open(&w);
    if (indices != NULL)
        JSON_KEY_STRING(&w, "indices", indices);
    if (is_signal) {
        JSON_KEY_STRING(&w, "signal", cli->words[0]);
        JSON_KEY_STRING(&w, "to", cli_has_flag(cli, "all") ? "all" : "first");
    }
    if (strcmp(action, "requeue") == 0 && cli_has_flag(cli, "failed")) {
        static const char states[] = "[\"FAILED\",\"TIMEOUT\",\"OUT_OF_MEMORY\",\"NODE_FAIL\"]";
        JSON_KEY(&w, "states");
        json_raw(&w, states, strlen(states));
    }
    json_object_close(&w);
    int r = cli_run_check_ids(cli, is_signal, err);
    for (size_t i = is_signal; r == 0 && i < cli->word_count; i++) {
        struct json_tree *answer;
        r = cli_app_ask(cli, "POST",
                        arena_printf(cli->arena, "/v1/runs/%s/actions/%s", cli->words[i], action),
                        body.data, &answer, err);
        changed += r == 0 ? json_tree_integer(answer, "changed") : 0;
    }
    if (r == 0)
        cli_say(cli, "Done for %lld element%s", (long long)changed, changed == 1 ? "" : "s");
    return r;
}

// ---- output ----

Mesos__V1__Task *cli_run_make_task(struct cli *cli, const char *framework, const char *id,
                                   const char *agent)
{
    struct arena *arena = cli->arena;
    Mesos__V1__Task *task = WIRE_NEW(arena, Mesos__V1__Task, mesos__v1__task);
    task->task_id = WIRE_NEW(arena, Mesos__V1__TaskID, mesos__v1__task_id);
    task->task_id->value = arena_strdup(arena, id);
    task->agent_id = WIRE_NEW(arena, Mesos__V1__AgentID, mesos__v1__agent_id);
    task->agent_id->value = arena_strdup(arena, agent);
    task->framework_id = WIRE_NEW(arena, Mesos__V1__FrameworkID, mesos__v1__framework_id);
    task->framework_id->value = arena_strdup(arena, framework);
    return task;
}

static Mesos__V1__Task *make_task(struct cli *cli, const char *framework,
                                  const struct json_tree *element)
{
    return cli_run_make_task(cli, framework, json_tree_text(element, "taskId"),
                             json_tree_text(element, "agentId"));
}

struct followed {
    const char *id, *framework;
};

// Waits until the element has a sandbox with its output, or has ended.
static int look_for_sandbox(struct cli *cli, void *ctx, bool *ret_is_over, struct error *err)
{
    const struct followed *f = ctx;
    AUTO_BUF struct buf piece = BUF_INIT;
    struct cli_sandbox sandbox;
    struct json_tree *run;
    uint64_t next, size;
    int r = get_run(cli, f->id, "embed=elements&limit=1", &run, err);
    const struct json_tree *element = r == 0 ? json_tree_get(run, "elements")->first : NULL;
    *ret_is_over = element != NULL && json_tree_has(element, "ended");
    if (element == NULL || *ret_is_over || !json_tree_has(element, "hosts"))
        return r;
    r = cli_sandbox_open(cli, make_task(cli, f->framework, element), &sandbox, err);
    if (r == 0)
        r = cli_sandbox_read(&sandbox, "stdout", 0, &piece, &next, &size, err);
    *ret_is_over = r == 0;
    return r == CLI_ERROR_NOT_FOUND ? 0 : r;
}

static int check_output(struct cli *cli, const struct json_tree *run, struct error *err)
{
    const char *key =
        cli_has_flag(cli, "stderr") && json_tree_has(run, "stderr") ? "stderr" : "stdout";
    if (json_tree_has(run, key) && !cli_has_flag(cli, "file"))
        return error_set(
            err, CLI_ERROR_FAILED,
            "The run writes that to the file '%s' in %s. --file reads from its sandbox",
            text_of(cli, run, key),
            json_tree_has(run, "workDir") ? text_of(cli, run, "workDir") : "its sandbox");
    if (cli_has_flag(cli, "follow") && json_tree_get(run, "elements")->count > 1)
        return error_set(err, CLI_ERROR_USAGE, "--follow takes one element, such as %s",
                         id_of(cli, run, json_tree_get(run, "elements")->first));
    return 0;
}

// One element's missing file does not hide the output of the others.
static int print_logs(struct cli *cli, const struct json_tree *run, const char *framework,
                      struct error *err)
{
    const struct json_tree *elements = json_tree_get(run, "elements");
    size_t printed = 0, failures = 0;
    JSON_TREE_FOREACH (elements, element) {
        if (!json_tree_has(element, "taskId"))
            continue;
        struct arena *arena = TAKE_PTR(cli->arena);
        cli->arena = arena_new(0, 0);
        int r = cli_task_logs_of(cli, make_task(cli, framework, element), err);
        bool is_final = r == CLI_ERROR_USAGE || r == CLI_ERROR_DENIED || elements->count == 1;
        bool is_early = r == CLI_ERROR_NOT_FOUND && !json_tree_has(element, "ended");
        if (r != 0 && !is_final && !is_early && ++failures <= TROUBLES_SHOWN)
            fprintf(stderr, "%s: %s\n", id_of(cli, run, element), cli_clean(cli->arena, err->text));
        arena_free(cli->arena);
        cli->arena = arena;
        if (r != 0 && is_final)
            return r;
        printed++;
    }
    if (failures > 0)
        return error_set(err, CLI_ERROR_FAILED, "The output of %zu elements is missing", failures);
    return printed > 0 ? 0 : error_set(err, CLI_ERROR_NOT_FOUND, "It has not been started");
}

int cli_run_logs(struct cli *cli, struct error *err)
{
    struct json_tree *run, *info;
    struct followed f = {.id = cli->word_count > 1
                                   ? arena_printf(cli->arena, "%s_%s", cli->words[0], cli->words[1])
                                   : cli->words[0]};
    if (!cli_is_run_id(f.id))
        return error_set(err, CLI_ERROR_USAGE, "'%s' is no index", cli->words[1]);
    const char *target = arena_printf(cli->arena, "/v1/runs/%s?embed=elements", f.id);
    int r = get_pages(cli, target, "elements", &run, err);
    if (r == 0)
        r = check_output(cli, run, err);
    if (r == 0)
        r = cli_app_ask(cli, "GET", "/v2/info", NULL, &info, err);
    if (r != 0)
        return r;
    f.framework = json_tree_text(info, "frameworkId");
    if (cli_has_flag(cli, "follow") && (r = cli_app_look_on(cli, look_for_sandbox, &f, err)) == 0)
        r = get_pages(cli, target, "elements", &run, err);
    return r != 0 ? r : print_logs(cli, run, f.framework, err);
}
