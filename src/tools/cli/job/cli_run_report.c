// SPDX-License-Identifier: Apache-2.0
//
// Puts a run's summary into words: why elements did not complete, what they used, and what to do.

#include <string.h>

#include "base/text.h"
#include "cli/job/cli_runs.h"

#define TO_INDICES " | cut -d_ -f2 | paste -sd," // makes a list of indices from ids

enum {
    EXECUTOR_MB = 32,     // that an agent adds to a task's limit
    ENDINGS_SHOWN = 5,    // of one cause
    INDICES_WIDTH = 60,   // in a heading
    ARRAY_SIZE_MAX = 200, // of a list of indices in a command to copy
};

// ---- getting it ----

int cli_run_get_summary(struct cli *cli, const char *id, const char *query,
                        struct json_tree **ret_run, struct error *err)
{
    int r = cli_run_get(cli, id, arena_printf(cli->arena, "embed=summary%s", query), ret_run, err);
    if (r != 0)
        return r;
    if (!json_tree_has(*ret_run, "summary"))
        return error_set(err, CLI_ERROR_FAILED, "mesos-marathon's answer is no job");
    return 0;
}

bool cli_run_is_anothers(struct cli *cli, const char *id)
{
    struct json_tree *run;
    struct error ignored; // the job then counts as the caller's own
    if (cli_run_get(cli, id, "embed=definition", &run, &ignored) != 0)
        return false;
    return json_tree_get(run, "definition")->count == 0;
}

// ---- causes ----

// Cuts a list of indices behind a comma.
static const char *shorten(struct cli *cli, const char *indices, bool has_more)
{
    size_t size = strlen(indices);
    if (size <= INDICES_WIDTH)
        return has_more ? arena_printf(cli->arena, "%s,…", indices) : indices;
    for (size = INDICES_WIDTH; size > 0 && indices[size] != ',';)
        size--;
    return arena_printf(cli->arena, "%.*s,…", (int)size, indices);
}

static void put_heading(struct cli *cli, const struct json_tree *run, const struct json_tree *cause,
                        struct buf *out)
{
    const struct json_tree *first = json_tree_get(cause, "examples")->first;
    const char *why = cli_run_why(cli, run, first);
    int64_t count = json_tree_integer(cause, "count");
    buf_puts(out, cli_run_id(cli, run, first));
    if (count > 1)
        buf_printf(out, " and %lld more", (long long)count - 1);
    buf_printf(out, ": %s%s%s", cli_run_state(cli, first), why[0] != '\0' ? ", " : "", why);
    if (json_tree_has(cause, "host"))
        buf_printf(out, ", all on %s", cli_clean(cli->arena, cli_app_node_name(cause, "host")));
    if (count > 1)
        buf_printf(out, " (indices %s)",
                   shorten(cli, cli_run_text(cli, cause, "indices"),
                           json_tree_is_true(cause, "hasMoreIndices")));
    buf_putc(out, '\n');
}

// Says for which elements the lines stand, unless the heading has said that.
static void put_ending_title(struct cli *cli, const struct json_tree *run,
                             const struct json_tree *cause, const struct json_tree *ending,
                             struct buf *out)
{
    long long count = json_tree_integer(ending, "count"), read = json_tree_integer(cause, "read");
    long long all = json_tree_integer(cause, "count");
    const char *id = cli_run_id(cli, run, ending);
    if (count == all)
        return;
    if (count == 1)
        buf_printf(out, "  %s ends with:\n", id);
    else if (read < all)
        buf_printf(out, "  %lld of the %lld that were read end like %s:\n", count, read, id);
    else
        buf_printf(out, "  %lld end like %s (indices %s):\n", count, id,
                   shorten(cli, cli_run_text(cli, ending, "indices"), false));
}

static void put_endings(struct cli *cli, const struct json_tree *run, const struct json_tree *cause,
                        struct buf *out)
{
    size_t shown = 0;
    int64_t others = 0;
    JSON_TREE_FOREACH (json_tree_get(cause, "endings"), ending) {
        if (++shown > ENDINGS_SHOWN) {
            others += json_tree_integer(ending, "count");
            continue;
        }
        put_ending_title(cli, run, cause, ending, out);
        JSON_TREE_FOREACH (json_tree_get(ending, "lines"), line)
            buf_printf(out, "    %s\n", cli_clean(cli->arena, line->text));
        if (json_tree_get(ending, "lines")->count == 0)
            buf_puts(out, cli_run_is_interactive(run) ? "    (its output went to srun or salloc)\n"
                                                      : "    (the program wrote nothing)\n");
        const struct json_tree *other = json_tree_get(ending, "other");
        if (json_tree_has(ending, "other"))
            buf_printf(out, "    (%s different texts; %s has: %s)\n",
                       cli_run_text(cli, ending, "texts"), cli_run_id(cli, run, other),
                       cli_run_text(cli, other, "line"));
    }
    if (others > 0)
        buf_printf(out, "  %lld more that were read end in other ways\n", (long long)others);
    if (json_tree_has(cause, "unread") && shown == 0)
        buf_printf(out, "    (its output is not shown: %s)\n", cli_run_text(cli, cause, "unread"));
}

static bool has_short_indices(const struct json_tree *cause)
{
    return !json_tree_is_true(cause, "hasMoreIndices") &&
           strlen(json_tree_text(cause, "indices")) <= ARRAY_SIZE_MAX;
}

// Returns whether another attempt may end in another way.
static bool may_pass(const struct json_tree *cause)
{
    const char *state = json_tree_text(cause, "state");
    return strcmp(state, "FAILED") == 0 || strcmp(state, "NODE_FAIL") == 0;
}

// Advises a new submission for a task that hit a limit, since a requeue keeps the limits.
static void put_limit_advice(struct cli *cli, const struct json_tree *run,
                             const struct json_tree *cause, struct buf *out)
{
    const char *state = cli_run_text(cli, cause, "state");
    const char *indices = cli_run_text(cli, cause, "indices");
    bool is_memory = strcmp(state, "OUT_OF_MEMORY") == 0;
    if (!is_memory && strcmp(state, "TIMEOUT") != 0)
        return;
    buf_printf(out, "  Submit it again with a larger %s", is_memory ? "--mem" : "--time");
    if (!json_tree_has(run, "array"))
        buf_putc(out, '\n');
    else if (has_short_indices(cause))
        buf_printf(out, ", and --array=%s\n", indices);
    else
        buf_printf(out, ", and --array=$(mesos job runs %s --state=%s -q" TO_INDICES ")\n",
                   cli_run_text(cli, run, "number"), text_lower(arena_strdup(cli->arena, state)));
}

// What has hit a limit is left out, since the report tells to submit that anew.
static void put_requeue_advice(const struct json_tree *run, const char *id, struct buf *out)
{
    if (json_tree_text(json_tree_get(run, "labels"), "slurm.no-requeue")[0] != '\0') {
        buf_puts(out, "To run what failed again, submit it anew: this job cannot be requeued\n");
        return;
    }
    const struct json_tree *summary = json_tree_get(run, "summary");
    const struct json_tree *counts = json_tree_get(run, "counts");
    bool has_others = json_tree_integer(summary, "withOtherCauses") > 0;
    bool has_hit_limit = has_others && (json_tree_integer(counts, "TIMEOUT") > 0 ||
                                        json_tree_integer(counts, "OUT_OF_MEMORY") > 0);
    JSON_TREE_FOREACH (json_tree_get(summary, "causes"), cause) {
        const char *state = json_tree_text(cause, "state");
        if (strcmp(state, "TIMEOUT") == 0 || strcmp(state, "OUT_OF_MEMORY") == 0)
            has_hit_limit = true;
    }
    if (!has_hit_limit) {
        buf_printf(out, "To run what failed again: mesos job requeue %s --failed --wait\n", id);
        return;
    }
    buf_printf(out,
               "To run again what hit no limit: mesos job requeue %s --state=FAILED,node_fail "
               "--wait\n",
               id);
}

static bool shows_stdout(const struct json_tree *summary)
{
    JSON_TREE_FOREACH (json_tree_get(summary, "causes"), cause)
        JSON_TREE_FOREACH (json_tree_get(cause, "endings"), ending)
            if (json_tree_is_true(ending, "usesStdout"))
                return true;
    return false;
}

void cli_run_put_causes(struct cli *cli, const struct json_tree *run, const char *id,
                        struct buf *out)
{
    const struct json_tree *summary = json_tree_get(run, "summary");
    int64_t others = json_tree_integer(summary, "withOtherCauses");
    bool has_hope = false, is_outline = json_tree_is_true(summary, "outline");
    JSON_TREE_FOREACH (json_tree_get(summary, "causes"), cause) {
        if (json_tree_get(cause, "examples")->first == NULL)
            continue;
        put_heading(cli, run, cause, out);
        put_endings(cli, run, cause, out);
        if (!is_outline)
            put_limit_advice(cli, run, cause, out);
        has_hope = has_hope || may_pass(cause);
    }
    if (others > 0)
        buf_printf(out, "%lld more have other causes: mesos job runs %s --state=failed,cancelled\n",
                   (long long)others, id);
    if (is_outline && json_tree_get(summary, "causes")->count > 0)
        buf_printf(out, "Job %s is another user's, so you may not read its output or requeue it\n",
                   cli_run_text(cli, run, "number"));
    if (!has_hope || is_outline)
        return;
    bool is_shared = cli_run_shares_output(run, true);
    if (!cli_run_is_interactive(run))
        buf_printf(out, "For the whole output: mesos job logs %s --stderr%s\n", id,
                   is_shared ? "" : " --state=failed");
    if (shows_stdout(summary))
        buf_printf(out, "For the standard output: mesos job logs %s --state=failed\n", id);
    put_requeue_advice(run, id, out);
}

// ---- use ----

static const struct json_tree *use_of(const struct json_tree *run)
{
    return json_tree_get(json_tree_get(run, "summary"), "use");
}

const char *cli_run_tell_memory(struct cli *cli, const struct json_tree *run)
{
    const struct json_tree *use = use_of(run);
    if (!json_tree_has(use, "maxMem"))
        return NULL;
    const char *text = arena_printf(cli->arena, "%s of %s asked",
                                    cli_text_megabytes(cli->arena, json_tree_number(use, "maxMem")),
                                    cli_text_megabytes(cli->arena, json_tree_number(run, "mem")));
    double excess = json_tree_number(use, "maxMem") - json_tree_number(run, "mem");
    // A kill for memory has the figure of the whole container.
    bool is_whole = json_tree_has(json_tree_get(run, "counts"), "OUT_OF_MEMORY") && excess > 0;
    if (is_whole && excess <= EXECUTOR_MB + 1)
        text = arena_printf(cli->arena, "%s (the agent adds %dMB for its executor)", text,
                            EXECUTOR_MB);
    if (json_tree_integer(use, "measured") != 1)
        text = arena_printf(cli->arena, "%s, in %s_%s; %s on average", text,
                            cli_run_text(cli, run, "number"), cli_run_text(cli, use, "maxMemIndex"),
                            cli_text_megabytes(cli->arena, json_tree_number(use, "meanMem")));
    return is_whole ? text : arena_printf(cli->arena, "%s " CLI_RUN_MEMORY_REMARK, text);
}

const char *cli_run_tell_cpus(struct cli *cli, const struct json_tree *run)
{
    const struct json_tree *use = use_of(run);
    if (!json_tree_has(use, "meanCpus"))
        return NULL;
    return arena_printf(cli->arena, "%s of %s asked, on average; %.1f CPU seconds in all",
                        cli_text_amount(cli->arena, json_tree_number(use, "meanCpus")),
                        cli_text_amount(cli->arena, json_tree_number(run, "cpus")),
                        json_tree_number(use, "cpuSeconds"));
}

const char *cli_run_tell_longest(struct cli *cli, const struct json_tree *run)
{
    const struct json_tree *use = use_of(run);
    if (!json_tree_has(use, "maxSeconds") || json_tree_integer(run, "count") == 1)
        return NULL;
    return arena_printf(
        cli->arena, "%s, in %s_%s", cli_text_age(cli->arena, json_tree_number(use, "maxSeconds")),
        cli_run_text(cli, run, "number"), cli_run_text(cli, use, "maxSecondsIndex"));
}
