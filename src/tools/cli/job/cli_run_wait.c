// SPDX-License-Identifier: Apache-2.0
//
// Waits for submitted runs with a progress bar, and then tells how they have ended. All of that
// goes to standard error.

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/frame/shared/cli_app_view.h"
#include "cli/frame/shared/cli_parts.h"
#include "cli/job/cli_runs.h"
#include "remote/cli_progress.h"

enum { ESTIMATE_FROM_ENDS = 10, ESTIMATE_FROM_S = 5 };

struct awaited {
    const char *id;
    const char *title; // "Run 17 (2 of 5): ", or "" if it is the only one
    bool is_known;     // the service has answered, so the next three are valid
    bool is_one;       // a single element is awaited
    bool is_idle;      // no element ran at the last look
    bool has_warned;   // of what keeps it from ever starting
    double busy_since; // seconds since 1970: elements have run since then; 0: none runs
    int64_t ended_before;
};

// ---- progress ----

// Goes by the rate of this wait, so a time in the queue or an earlier attempt does not count.
static const char *estimate(struct cli *cli, struct awaited *a, int64_t ended, int64_t left)
{
    if (a->busy_since == 0 || ended < a->ended_before) {
        a->busy_since = a->is_idle ? 0 : cli_now();
        a->ended_before = ended;
        return "";
    }
    double seconds = cli_now() - a->busy_since;
    if (a->is_idle || ended - a->ended_before < ESTIMATE_FROM_ENDS || seconds < ESTIMATE_FROM_S)
        return "";
    seconds *= (double)left / (double)(ended - a->ended_before);
    if (seconds < 1) // the last elements are often the slow ones
        return "";
    return arena_printf(cli->arena, "about %s left; ", cli_text_age(cli->arena, seconds));
}

static void warn_of_obstacle(struct cli *cli, struct awaited *a, const struct json_tree *waiting)
{
    const char *reason = json_tree_text(waiting, "reason");
    struct json_tree *run;
    if (a->has_warned || (strcmp(reason, "NeverFits") != 0 && strcmp(reason, "UserLimit") != 0))
        return;
    a->has_warned = true;
    if (cli_run_get(cli, a->id, "embed=summary", &run, NULL) != 0)
        return;
    const char *text = cli_run_text(cli, json_tree_get(run, "summary"), "obstacle");
    if (text[0] != '\0')
        fprintf(stderr, "Warning: %s\n", text);
}

static void show_one(struct cli *cli, struct awaited *a, const struct json_tree *run,
                     const struct json_tree *element)
{
    const char *why = cli_run_why(cli, run, element);
    const char *hosts = cli_run_join(cli, cli_run_node_names(element), false);
    warn_of_obstacle(cli, a, element);
    cli_progress(cli, "%s%s%s%s%s%s", a->title, cli_run_state(cli, element),
                 hosts[0] != '\0' ? " on " : "", hosts, why[0] != '\0' ? ": " : "", why);
}

static void show_array(struct cli *cli, struct awaited *a, const struct json_tree *run)
{
    const struct json_tree *waiting = json_tree_get(run, "firstWaiting");
    int64_t count = json_tree_integer(run, "count"), left = cli_run_count_active(run);
    a->is_idle = left == json_tree_integer(json_tree_get(run, "counts"), "PENDING");
    const char *why = a->is_idle ? cli_run_why(cli, run, waiting) : cli_run_text(cli, run, "pull");
    warn_of_obstacle(cli, a, waiting);
    cli_progress_bar(cli, (uint64_t)(count - left), (uint64_t)count, "%s%s%s%s%s", a->title,
                     estimate(cli, a, count - left, left), cli_run_counts(cli, run),
                     why[0] != '\0' ? ": " : "", why);
}

// A busy array is asked only for its counts, which cost the service nothing.
static const char *choose_query(const struct awaited *a)
{
    if (!a->is_known || a->is_one)
        return "embed=elements&limit=1";
    return a->is_idle ? "embed=firstWaiting" : "";
}

static int look_for_end(struct cli *cli, void *ctx, bool *ret_is_over, struct error *err)
{
    struct awaited *a = ctx;
    struct json_tree *run;
    int r = cli_run_get(cli, a->id, choose_query(a), &run, err);
    *ret_is_over = r == CLI_ERROR_NOT_FOUND;
    if (r != 0 && !*ret_is_over)
        cli_progress(cli, "Still trying: %s", err->text);
    if (r != 0)
        return r;
    const struct json_tree *element = json_tree_get(run, "elements")->first;
    a->is_known = true;
    a->is_one = json_tree_integer(run, "count") == 1 || cli_run_is_part(run, a->id);
    if (!json_tree_has(run, "counts") || (a->is_one && element == NULL))
        return error_set(err, CLI_ERROR_FAILED, "mesos-marathon's answer is no job");
    *ret_is_over = a->is_one ? json_tree_has(element, "ended") : cli_run_count_active(run) == 0;
    if (*ret_is_over)
        return 0;
    if (a->is_one)
        show_one(cli, a, run, element);
    else
        show_array(cli, a, run);
    return 0;
}

// ---- the end ----

static bool has_failed(const struct json_tree *run)
{
    return json_tree_get(json_tree_get(run, "summary"), "causes")->count > 0;
}

// "Run 17: 990 completed, 10 failed"
static const char *tell_result(struct cli *cli, const struct json_tree *run, const char *id)
{
    const struct json_tree *cause = json_tree_get(json_tree_get(run, "summary"), "causes")->first;
    if (!cli_run_is_part(run, id))
        return arena_printf(cli->arena, "Job %s: %s", cli_run_text(cli, run, "number"),
                            cli_run_counts(cli, run));
    return arena_printf(cli->arena, "Job %s: %s", id,
                        cause != NULL ? cli_run_state(cli, cause) : "completed");
}

// The result of a failed run is the command's error, if that run is the only one.
static void tell_end(struct cli *cli, const struct json_tree *run, const char *id, bool is_only)
{
    AUTO_BUF struct buf text = BUF_INIT;
    const char *memory = cli_run_tell_memory(cli, run);
    if (cli->ids_only || cli->output == CLI_JSON)
        return;
    cli_run_put_causes(cli, run, id, &text);
    if (memory != NULL)
        buf_printf(&text, "Peak memory: %s\n", memory);
    cli_run_put_dependents(cli, run, &text);
    if (!is_only || !has_failed(run))
        buf_printf(&text, "%s\n", tell_result(cli, run, id));
    fputs(text.size > 0 ? text.data : "", stderr);
}

struct ending {
    const struct awaited *awaited;
    struct arena *arena; // that outlasts a look
    struct json_tree *run;
    bool has_ended; // also at the time of the summary
};

static int look_at_end(struct cli *cli, void *ctx, bool *ret_is_over, struct error *err)
{
    struct ending *e = ctx;
    struct json_tree *run;
    const struct awaited *a = e->awaited;
    int r = cli_run_get_summary(cli, a->id, a->is_one ? ",elements&limit=1" : "", &run, err);
    *ret_is_over = r == 0 || r == CLI_ERROR_NOT_FOUND;
    if (r != 0)
        return r;
    const struct json_tree *element = json_tree_get(run, "elements")->first;
    if (a->is_one && element == NULL)
        return error_set(err, CLI_ERROR_FAILED, "mesos-marathon's answer is no job");
    e->has_ended = a->is_one ? json_tree_has(element, "ended") : cli_run_count_active(run) == 0;
    json_tree_remove(run, "elements");
    const char *text = cli_json_text(cli, run);
    return json_tree_read(e->arena, text, strlen(text), &e->run, err);
}

// Looks once before the first pause, so that a long list of ended runs takes no time.
static int look_on(struct cli *cli, cli_app_look_fn *look, void *ctx, struct error *err)
{
    bool is_over = false;
    int r = look(cli, ctx, &is_over, err);
    return is_over || r == CLI_ERROR_DENIED ? r : cli_app_look_on(cli, look, ctx, err);
}

// Somebody may requeue elements between the last look and the summary. Then the wait goes on.
static int await(struct cli *cli, struct awaited *a, struct json_tree **ret_run, struct error *err)
{
    struct ending e = {.awaited = a, .arena = cli->arena};
    do {
        int r = look_on(cli, look_for_end, a, err);
        if (r == 0)
            r = look_on(cli, look_at_end, &e, err);
        if (r != 0)
            return r;
    } while (!e.has_ended);
    *ret_run = e.run;
    return 0;
}

static char farewell[128];

static void on_interrupt(int number)
{
    ssize_t ignored = write(STDERR_FILENO, farewell, strlen(farewell));
    (void)ignored;
    raise(number); // the handler was reset, so this ends the command as usual
}

// Waits. At Ctrl-C it tells the user that only the waiting ends, and not the job.
static int await_or_leave(struct cli *cli, struct awaited *a, struct json_tree **ret_run,
                          struct error *err)
{
    struct sigaction before, action = {.sa_handler = on_interrupt, .sa_flags = (int)SA_RESETHAND};
    snprintf(farewell, sizeof(farewell), "\nThe run goes on. To wait again: mesos job wait %s\n",
             a->id);
    sigaction(SIGINT, NULL, &before);
    if (before.sa_handler == SIG_DFL)
        sigaction(SIGINT, &action, NULL);
    int r = await(cli, a, ret_run, err);
    sigaction(SIGINT, &before, NULL);
    return r;
}

int cli_run_wait_for(struct cli *cli, const char *const *ids, size_t count, bool has_warned,
                     struct json_tree *ends, struct error *err)
{
    struct app_places places = {0};
    size_t failures = 0;
    int r = 0;
    for (size_t i = 0; i < count; i++) {
        struct awaited a = {.id = ids[i], .title = "", .has_warned = has_warned};
        struct json_tree *run;
        if (count > 1)
            a.title = arena_printf(cli->arena, "Job %s (%zu of %zu): ", ids[i], i + 1, count);
        r = await_or_leave(cli, &a, &run, err);
        cli_progress_end();
        if (r != 0)
            break;
        if (!cli->ids_only)
            cli_run_read_endings(cli, &places, run);
        tell_end(cli, run, ids[i], count == 1);
        json_tree_add(ends, run);
        failures += has_failed(run);
    }
    cli_app_places_free(&places);
    if (r != 0 || failures == 0)
        return r;
    if (count == 1)
        return error_set(err, CLI_ERROR_FAILED, "%s", tell_result(cli, ends->last, ids[0]));
    return error_set(err, CLI_ERROR_FAILED, "%zu of %zu runs did not complete", failures, count);
}

int cli_run_wait(struct cli *cli, struct error *err)
{
    struct json_tree *ends = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    int r = cli_run_check_ids(cli, 0, err);
    if (r == 0)
        r = cli_run_wait_for(cli, (const char *const *)cli->words, cli->word_count, false, ends,
                             err);
    if (cli->output == CLI_JSON && ends->count > 0)
        cli_app_put_json(cli, ends);
    return r;
}
