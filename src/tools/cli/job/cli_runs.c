// SPDX-License-Identifier: Apache-2.0
//
// Shows and changes submitted runs.

#include "cli/job/cli_runs.h"
#include "cli/frame/shared/cli_owner.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/codes.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/shared/cli_app_view.h"
#include "model/project.h"

enum { MEASURED_MAX = 1000 }; // tasks, as at the service

bool cli_is_run_id(const char *word)
{
    size_t size = strspn(word, "0123456789");
    size_t more = word[size] == '_' ? strspn(word + size + 1, "0123456789") : 0;
    return size > 0 && word[more > 0 ? size + 1 + more : size] == '\0';
}

int cli_run_take_id(struct cli *cli, size_t at, struct error *err)
{
    size_t prefix = text_starts_with(cli->words[at], CLI_RUN_PREFIX) ? strlen(CLI_RUN_PREFIX) : 0;
    if (!cli_is_run_id(cli->words[at] + prefix))
        return error_set(err, CLI_ERROR_USAGE, "'%s' is no id of a batch job, like 17 or 17_3",
                         cli->words[at]);
    cli->words[at] += prefix;
    return 0;
}

int cli_run_check_ids(struct cli *cli, size_t first, struct error *err)
{
    int r = 0;
    for (size_t i = first; r == 0 && i < cli->word_count; i++)
        r = cli_run_take_id(cli, i, err);
    return r;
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
        if (r != 0 && cli->status == 400 && err->cause == CODE_NO_SUCH_STATE)
            return cli_wrap(err, r,
                            "--state takes pending, running, completing, completed, failed, "
                            "cancelled, active, timeout, out_of_memory, node_fail and preempted");
        if (r != 0)
            return r;
        if (json_tree_get(page, list)->type != JSON_TREE_ARRAY)
            return error_set(err, CLI_ERROR_FAILED, "mesos-marathon's answer has no '%s'", list);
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

// ---- looking ----

// Says why the run waits, or how far a node has pulled its image.
static const char *tell_wait(struct cli *cli, const struct json_tree *run)
{
    if (strcmp(json_tree_text(run, "state"), "PENDING") != 0)
        return cli_run_text(cli, run, "pull");
    return cli_run_why(cli, run, json_tree_get(run, "firstWaiting"));
}

static void put_runs(struct cli *cli, const struct json_tree *runs)
{
    static const struct cli_column columns[] = {
        {"RUN", CLI_COLUMN_NUMBER},  {"NAME", CLI_COLUMN_TEXT}, {"USER", CLI_COLUMN_TEXT},
        {"STATE", CLI_COLUMN_STATE}, {"AGE", CLI_COLUMN_TEXT},  {"ELEMENTS", CLI_COLUMN_TEXT},
        {"WHY", CLI_COLUMN_TEXT}};
    struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
    JSON_TREE_FOREACH (runs, run) {
        cli_table_add(table, cli_run_text(cli, run, "number"));
        cli_table_add(table, cli_run_text(cli, run, "name"));
        cli_table_add(table, cli_run_text(cli, run, "user"));
        cli_table_add(table, cli_run_state(cli, run));
        cli_table_add(table, cli_text_since(cli->arena, json_tree_number(run, "submitted") / 1000));
        cli_table_add(table, json_tree_has(run, "array") ? cli_run_counts(cli, run) : "");
        cli_table_add(table, tell_wait(cli, run));
    }
    cli_table_print_or(table, "There are no such runs");
}

static void put_elements(struct cli *cli, const struct json_tree *run)
{
    static const struct cli_column columns[] = {
        {"ELEMENT", CLI_COLUMN_TEXT},    {"STATE", CLI_COLUMN_STATE},
        {"HOSTS", CLI_COLUMN_TEXT},      {"TIME", CLI_COLUMN_TEXT},
        {"PEAK-MEM", CLI_COLUMN_NUMBER}, {"ATTEMPT", CLI_COLUMN_NUMBER},
        {"WHY", CLI_COLUMN_TEXT}};
    struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
    JSON_TREE_FOREACH (json_tree_get(run, "elements"), element) {
        cli_table_add(table, cli_run_id(cli, run, element));
        cli_table_add(table, cli_run_state(cli, element));
        cli_table_add(table, cli_run_join(cli, cli_run_node_names(element), false));
        cli_table_add(table, cli_run_duration(cli, element));
        double peak = json_tree_number(element, "maxMem");
        cli_table_add(table, peak > 0 ? cli_text_megabytes(cli->arena, peak) : "");
        cli_table_add(table, cli_run_text(cli, element, "attempt"));
        cli_table_add(table, cli_run_why(cli, run, element));
    }
    cli_table_print_or(table, "It has no such array tasks");
}

// Expands "failed" to all kinds of failure. In capitals it stays the API's single state FAILED.
static const char *name_states(const char *word)
{
    bool is_any_failure = text_is_equal_nocase(word, "failed") && strcmp(word, "FAILED") != 0;
    return is_any_failure ? CLI_FAILED_STATES : word;
}

static void put_states(struct cli *cli, struct buf *query)
{
    const char *states = cli_flag_value(cli, "state");
    for (char *rest = arena_strdup(cli->arena, states), *word;
         (word = strsep(&rest, ",")) != NULL;) {
        buf_puts(query, "&state=");
        text_percent_encode(query, name_states(word));
    }
}

int cli_run_get_elements(struct cli *cli, const char *id, struct json_tree **ret_run,
                         struct error *err)
{
    AUTO_BUF struct buf target = BUF_INIT;
    buf_printf(&target, "/v1/runs/%s?embed=elements", id);
    put_states(cli, &target);
    return get_pages(cli, target.data, "elements", ret_run, err);
}

int cli_run_get_in_states(struct cli *cli, const char *id, const char *states,
                          struct json_tree **ret_run, struct error *err)
{
    const char *target =
        arena_printf(cli->arena, "/v1/runs/%s?embed=elements&state=%s", id, states);
    return get_pages(cli, target, "elements", ret_run, err);
}

int cli_run_list(struct cli *cli, struct error *err)
{
    static const char *const flags[] = {"user", "name"};
    AUTO_BUF struct buf target = BUF_INIT;
    struct json_tree *answer;
    bool is_table = cli->output != CLI_JSON && !cli->ids_only;
    buf_printf(&target, "/v1/runs?%s", is_table ? "embed=firstWaiting" : "");
    put_states(cli, &target);
    for (size_t i = 0; i < ARRAY_COUNT(flags); i++) {
        if (!cli_has_flag(cli, flags[i]))
            continue;
        buf_printf(&target, "&%s=", flags[i]);
        text_percent_encode(&target, cli_flag_value(cli, flags[i]));
    }
    int r = get_pages(cli, target.data, "runs", &answer, err);
    if (r != 0)
        return r;
    const struct json_tree *runs = json_tree_get(answer, "runs");
    if (cli->output == CLI_JSON)
        cli_app_put_json(cli, runs);
    else if (cli->ids_only)
        JSON_TREE_FOREACH (runs, run)
            cli_print("%s\n", cli_run_text(cli, run, "number"));
    else
        put_runs(cli, runs);
    return 0;
}

// Metronome has no such runs, so an error is no failure.
static const struct json_tree *get_active(struct cli *cli)
{
    struct json_tree *answer;
    struct error err;
    if (get_pages(cli, "/v1/runs?state=active&embed=firstWaiting", "runs", &answer, &err) != 0 ||
        cli_filter_by_owner(cli, json_tree_find(answer, "runs"), &err) != 0)
        return json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    return json_tree_get(answer, "runs");
}

bool cli_run_put_active(struct cli *cli, bool is_below)
{
    const struct json_tree *runs = get_active(cli);
    if (runs->count == 0)
        return false;
    if (is_below)
        cli_print("\n");
    put_runs(cli, runs);
    return true;
}

// The id cannot be that of a defined job, so `job remove` and `job stop` never act on it.
void cli_run_add_active(struct cli *cli, struct json_tree *jobs)
{
    static const char blank[] =
        "{\"id\":\"\",\"description\":\"\",\"dependencies\":[],\"labels\":{},\"schedules\":[],"
        "\"run\":{},\"activeRuns\":[],\"historySummary\":{\"successCount\":0,\"failureCount\":0,"
        "\"lastSuccessAt\":null,\"lastFailureAt\":null}}";
    static const char *const of_run[] = {"cpus", "mem", "disk", "gpus", "user"};
    struct arena *arena = cli->arena;
    JSON_TREE_FOREACH (get_active(cli), run) {
        struct json_tree *job;
        CHECK(json_tree_read(arena, blank, strlen(blank), &job, NULL) == 0);
        const char *id = arena_printf(arena, CLI_RUN_PREFIX "%s", json_tree_text(run, "number"));
        json_tree_set(job, "id", json_tree_new(arena, JSON_TREE_TEXT, id));
        json_tree_set(job, "description",
                      json_tree_new(arena, JSON_TREE_TEXT, json_tree_text(run, "name")));
        for (size_t i = 0; i < ARRAY_COUNT(of_run); i++)
            json_tree_set(json_tree_find(job, "run"), of_run[i],
                          json_tree_copy(arena, json_tree_get(run, of_run[i])));
        json_tree_set(job, "submittedRun", json_tree_copy(arena, run));
        json_tree_add(jobs, job);
    }
}

int cli_run_elements(struct cli *cli, struct error *err)
{
    struct json_tree *run;
    int r = cli_run_get_elements(cli, cli->words[0], &run, err);
    if (r != 0)
        return r;
    if (cli->output == CLI_JSON)
        cli_app_put_json(cli, json_tree_get(run, "elements"));
    else if (cli->ids_only)
        JSON_TREE_FOREACH (json_tree_get(run, "elements"), element)
            cli_print("%s\n", cli_run_id(cli, run, element));
    else
        put_elements(cli, run);
    return 0;
}

const char *cli_run_conditions(struct cli *cli, const struct json_tree *run)
{
    AUTO_BUF struct buf text = BUF_INIT;
    JSON_TREE_FOREACH (json_tree_get(run, "after"), one)
        buf_printf(&text, "%s%s%s:%s%s%s", text.size > 0 ? "," : "",
                   json_tree_is_true(one, "each") ? "each:" : "", cli_run_text(cli, one, "on"),
                   cli_run_text(cli, one, "run"), json_tree_has(one, "index") ? "_" : "",
                   cli_run_text(cli, one, "index"));
    return text.size > 0 ? arena_strdup(cli->arena, text.data) : NULL;
}

// What the run asks of the queue.
static void put_settings(struct cli *cli, const struct json_tree *run)
{
    if (json_tree_has(run, "timeLimit"))
        cli_fieldf(cli, "Time limit", "%s s", cli_run_text(cli, run, "timeLimit"));
    if (json_tree_has(run, "gpuShare"))
        cli_field(cli, "GPU share", cli_run_text(cli, run, "gpuShare"));
    cli_field(cli, "GPU type", cli_run_text(cli, run, "gpuType"));
    cli_field(cli, "QOS", cli_run_text(cli, run, "qos"));
    cli_field(cli, "Account", cli_run_text(cli, run, "account"));
    cli_field(cli, "Partition", cli_run_text(cli, run, "partition"));
    cli_field(cli, "Reservation", cli_run_text(cli, run, "reservation"));
    if (json_tree_integer(run, "priority") != 0)
        cli_field(cli, "Priority", cli_run_text(cli, run, "priority"));
    if (json_tree_has(run, "begin"))
        cli_field(cli, "Begin", cli_text_time(cli->arena, json_tree_number(run, "begin") / 1000));
    if (json_tree_is_true(run, "requeue"))
        cli_field(cli, "Requeue", "after a lost node");
}

static void put_command(struct cli *cli, const struct json_tree *run)
{
    const struct json_tree *definition = json_tree_get(run, "definition");
    const struct json_tree *command = json_tree_get(definition, "run");
    const char *args = cli_run_join(cli, json_tree_get(command, "args"), true);
    const struct json_tree *labels = json_tree_get(run, "labels");
    // The args of Slurm's jobs name only mesos-slurm-node.
    if (json_tree_has(labels, "slurm.command"))
        cli_field(cli, "Command", cli_run_text(cli, labels, "slurm.command"));
    else if (json_tree_has(labels, "slurm.chdir"))
        cli_field(cli, "Command", cli_run_is_interactive(run) ? "salloc" : "a script of sbatch");
    else if (json_tree_has(definition, "script"))
        cli_fieldf(cli, "Command", "a script%s%s", args[0] != '\0' ? " with " : "", args);
    else if (json_tree_has(command, "cmd"))
        cli_field(cli, "Command", cli_run_text(cli, command, "cmd"));
    else
        cli_field(cli, "Command", args);
    const struct json_tree *docker = json_tree_get(json_tree_get(command, "container"), "docker");
    cli_field(cli, "Image", cli_run_text(cli, docker, "image"));
    cli_field(cli, "Digest", cli_run_text(cli, run, "imageDigest"));
    cli_field(cli, "Pull", cli_run_text(cli, run, "pull"));
}

// Asks the executors of the running elements. Only who may change the run may do that.
static void put_present_use(struct cli *cli, const struct json_tree *run)
{
    int64_t running = json_tree_integer(json_tree_get(run, "counts"), "RUNNING");
    const char *target = arena_printf(cli->arena, "/v1/runs/%s/actions/measure", cli->words[0]);
    struct json_tree *answer;
    struct error ignored; // the rest is worth showing without it
    double peak = 0;
    if (running == 0 || running * json_tree_integer(run, "nodes") > MEASURED_MAX)
        return;
    if (!json_tree_has(run, "definition") ||
        cli_app_ask(cli, "POST", target, "{}", &answer, &ignored) != 0)
        return;
    JSON_TREE_FOREACH (json_tree_get(answer, "elements"), one)
        peak = fmax(peak, json_tree_number(one, "maxMem"));
    if (peak > 0)
        cli_fieldf(cli, "Memory so far",
                   "%s of %s asked, in what still runs " CLI_RUN_MEMORY_REMARK,
                   cli_text_megabytes(cli->arena, peak),
                   cli_text_megabytes(cli->arena, json_tree_number(run, "mem")));
}

static void put_wait(struct cli *cli, const struct json_tree *run)
{
    const struct json_tree *first = json_tree_get(run, "firstWaiting");
    const char *obstacle = cli_run_text(cli, json_tree_get(run, "summary"), "obstacle");
    if (cli_run_is_part(run, cli->words[0]))
        return; // its own row tells
    cli_field(cli, "Pending", cli_run_why(cli, run, first));
    cli_field(cli, "Warning", obstacle);
    cli_field(cli, "Place", cli_run_text(cli, first, "place"));
    cli_field(cli, "Next start",
              cli_text_time(cli->arena, json_tree_number(first, "expectedStart") / 1000));
}

static void put_facts(struct cli *cli, const struct json_tree *run)
{
    cli_fieldf(cli, "Job", "%s (%s)", cli_run_text(cli, run, "number"),
               cli_run_text(cli, run, "name"));
    cli_field(cli, "User", cli_run_text(cli, run, "user"));
    if (owner_is_project(json_tree_text(run, "user")))
        cli_field(cli, "Submitter", cli_run_text(cli, run, "owner"));
    put_command(cli, run);
    cli_field(cli, "Directory", cli_run_text(cli, run, "workDir"));
    cli_field(cli, "Directory", cli_run_text(cli, json_tree_get(run, "labels"), "slurm.chdir"));
    bool is_wide = json_tree_integer(run, "nodes") > 1;
    cli_field(cli, "Nodes", is_wide ? cli_run_text(cli, run, "nodes") : NULL);
    cli_fieldf(cli, is_wide ? "Each node" : "Each task", "%s cpus, %s",
               cli_text_amount(cli->arena, json_tree_number(run, "cpus")),
               cli_text_megabytes(cli->arena, json_tree_number(run, "mem")));
    put_settings(cli, run);
    cli_field(cli, "Indices", cli_run_text(cli, run, "array"));
    cli_field(cli, "After", cli_run_conditions(cli, run));
    cli_field(cli, "Submitted",
              cli_text_time(cli->arena, json_tree_number(run, "submitted") / 1000));
    cli_field(cli, "Time", cli_run_duration(cli, run));
    cli_field(cli, "Tasks", cli_run_counts(cli, run));
    put_wait(cli, run);
    cli_field(cli, "Peak memory", cli_run_tell_memory(cli, run));
    put_present_use(cli, run);
    cli_field(cli, "CPUs used", cli_run_tell_cpus(cli, run));
    if (strchr(cli->words[0], '_') == NULL) // the use of 1_3 is only that element's
        cli_field(cli, "Longest", cli_run_tell_longest(cli, run));
}

int cli_run_info(struct cli *cli, struct error *err)
{
    AUTO_BUF struct buf causes = BUF_INIT;
    const char *id = cli->words[0];
    struct json_tree *run;
    int r = cli_run_get_summary(cli, id, ",definition,firstWaiting,elements&limit=10", &run, err);
    if (r != 0)
        return r;
    if (cli->output == CLI_JSON) {
        cli_app_put_json(cli, run);
        return 0;
    }
    put_facts(cli, run);
    struct app_places places = {0};
    cli_run_read_endings(cli, &places, run);
    cli_app_places_free(&places);
    cli_run_put_causes(cli, run, id, &causes);
    // Of a large array, those that failed matter most.
    if (!json_tree_has(run, "next") || causes.size == 0) {
        cli_print("\n");
        put_elements(cli, run);
    }
    cli_run_put_dependents(cli, run, &causes);
    if (causes.size > 0)
        cli_print("\n%s", causes.data);
    if (json_tree_has(run, "next"))
        cli_print("For all array tasks: mesos job runs %s\n", id);
    return 0;
}

// ---- changing ----

static const char *make_action(struct cli *cli, const char *action)
{
    const char *indices = cli_flag_value(cli, "indices");
    AUTO_BUF struct buf body = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &body);
    json_object_open(&w);
    if (indices != NULL)
        JSON_KEY_STRING(&w, "indices", indices);
    if (strcmp(action, "signal") == 0) {
        JSON_KEY_STRING(&w, "signal", cli->words[0]);
        JSON_KEY_STRING(&w, "to", cli_has_flag(cli, "all") ? "all" : "first");
    }
    if (strcmp(action, "requeue") == 0 && cli_has_flag(cli, "hold"))
        JSON_KEY_BOOL(&w, "hold", true);
    const char *states = NULL;
    if (strcmp(action, "requeue") == 0)
        states = cli_has_flag(cli, "failed") ? "failed" : cli_flag_value(cli, "state");
    if (states != NULL) {
        JSON_KEY(&w, "states");
        json_array_open(&w);
        for (char *words = arena_strdup(cli->arena, states); words != NULL;)
            for (char *rest = arena_strdup(cli->arena, name_states(strsep(&words, ",")));
                 rest != NULL;)
                json_string(&w, strsep(&rest, ","));
        json_array_close(&w);
    }
    json_object_close(&w);
    return arena_strdup(cli->arena, body.data);
}

int cli_run_change_all(struct cli *cli, size_t first, const char *body, struct json_tree *changes,
                       struct error *err)
{
    const char *action = cli_command_word(cli->command);
    int r = cli_run_check_ids(cli, first, err);
    if (r != 0)
        return r;
    for (size_t i = first; r != CLI_ERROR_UNREACHABLE && i < cli->word_count; i++) {
        const char *id = cli->words[i];
        struct error refusal = {0};
        struct json_tree *change = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL), *answer;
        const char *target = arena_printf(cli->arena, "/v1/runs/%s/actions/%s", id, action);
        int code = cli_app_ask(cli, "POST", target, body, &answer, &refusal);
        if (code != 0) {
            if (r != 0) // the caller prints only the last error
                fprintf(stderr, "mesos: %s\n", cli_clean(cli->arena, err->text));
            *err = refusal;
            r = cli->word_count > first + 1 ? cli_wrap(err, code, "Job %s", id) : code;
            continue;
        }
        if (strcmp(action, "update") == 0)
            cli_app_warn(cli, answer);
        json_tree_set(change, "run", json_tree_new(cli->arena, JSON_TREE_TEXT, id));
        json_tree_set(change, "changed",
                      json_tree_new_integer(cli->arena, json_tree_integer(answer, "changed")));
        json_tree_add(changes, change);
    }
    return r;
}

// With -o json, each change gets the `end` of its run.
static int wait_after(struct cli *cli, struct json_tree *changes, struct error *err)
{
    struct json_tree *ends = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    int r =
        cli_run_wait_for(cli, (const char *const *)cli->words, cli->word_count, false, ends, err);
    struct json_tree *change = changes->first;
    JSON_TREE_FOREACH (ends, end) {
        json_tree_set(change, "end", json_tree_copy(cli->arena, end));
        change = change->next;
    }
    return r;
}

static void tell_dependents(struct cli *cli)
{
    AUTO_BUF struct buf text = BUF_INIT;
    for (size_t i = 0; !cli->ids_only && i < cli->word_count; i++) {
        struct json_tree *run;
        struct error ignored; // the requeue is done
        if (cli_run_get(cli, cli->words[i], "", &run, &ignored) == 0)
            cli_run_put_dependents(cli, run, &text);
    }
    cli_flush();
    fputs(text.size > 0 ? text.data : "", stderr);
}

int cli_run_act(struct cli *cli, struct error *err)
{
    const char *action = cli_command_word(cli->command);
    struct json_tree *changes = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    int64_t changed = 0;
    if (strcmp(action, "requeue") == 0 && cli_has_flag(cli, "failed") && cli_has_flag(cli, "state"))
        return error_set(err, CLI_ERROR_USAGE, "--failed and --state exclude each other");
    int r = cli_run_change_all(cli, strcmp(action, "signal") == 0, make_action(cli, action),
                               changes, err);
    JSON_TREE_FOREACH (changes, change)
        changed += json_tree_integer(change, "changed");
    if (changes->count > 0 && cli->output != CLI_JSON)
        cli_say(cli, "%s %lld task%s", strcmp(action, "requeue") == 0 ? "Requeued" : "Done for",
                (long long)changed, changed == 1 ? "" : "s");
    if (r == 0 && strcmp(action, "requeue") == 0 && cli_has_flag(cli, "wait"))
        r = wait_after(cli, changes, err);
    else if (r == 0 && strcmp(action, "requeue") == 0)
        tell_dependents(cli);
    if (cli->output == CLI_JSON && changes->count > 0)
        cli_app_put_json(cli, changes);
    return r;
}
