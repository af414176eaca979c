// SPDX-License-Identifier: Apache-2.0
//
// A failure cancels the elements that wait for a success, and a requeue of what has failed does not
// bring them back. This names them, with the command that does.

#include <string.h>

#include "base/text.h"
#include "cli/job/cli_runs.h"

enum { RUNS_TOLD = 10 };

// Whether the run waits for the success of that parent. For itself, any parent counts.
static bool needs_success(const struct json_tree *run, int64_t parent)
{
    bool is_itself = json_tree_integer(run, "number") == parent;
    JSON_TREE_FOREACH (json_tree_get(run, "after"), one)
        if (strcmp(json_tree_text(one, "on"), "success") == 0 &&
            (is_itself || json_tree_integer(one, "run") == parent))
            return true;
    return false;
}

// Names a dependent job. Tasks that a person has cancelled must not start by a pasted command.
static void put_dependent(struct cli *cli, int64_t number, struct buf *out)
{
    const char *id = arena_printf(cli->arena, "%lld", (long long)number);
    struct json_tree *run;
    struct error ignored;
    size_t count = 0;
    if (cli_run_get_in_states(cli, id, "CANCELLED", &run, &ignored) != 0)
        return;
    const struct json_tree *cancelled = json_tree_get(run, "elements");
    JSON_TREE_FOREACH (cancelled, element)
        count += strcmp(json_tree_text(element, "reason"), "DependencyNeverSatisfied") == 0;
    if (count == 0)
        return;
    buf_printf(out, "Job %s has %zu task%s that its condition (%s) has cancelled.\n", id, count,
               count == 1 ? "" : "s", cli_run_conditions(cli, run));
    if (cli_run_is_anothers(cli, id))
        return;
    if (count == cancelled->count)
        buf_printf(
            out, "  Once what it waits for was requeued: mesos job requeue %s --state=cancelled\n",
            id);
    else
        buf_printf(out,
                   "  A person has cancelled others, so requeue it with --indices. To see which: "
                   "mesos job runs %s --state=cancelled\n",
                   id);
}

void cli_run_put_dependents(struct cli *cli, const struct json_tree *run, struct buf *out)
{
    AUTO_BUF struct buf target = BUF_INIT;
    int64_t number = json_tree_integer(run, "number");
    struct json_tree *answer;
    struct error ignored; // the rest of a report is worth showing without this
    size_t found = 0;
    buf_printf(&target, "/v1/runs?state=CANCELLED&from=%lld&user=", (long long)number);
    text_percent_encode(&target, json_tree_text(run, "user"));
    if (cli_app_ask(cli, "GET", target.data, NULL, &answer, &ignored) != 0)
        return;
    JSON_TREE_FOREACH (json_tree_get(answer, "runs"), one)
        if (needs_success(one, number) && ++found <= RUNS_TOLD)
            put_dependent(cli, json_tree_integer(one, "number"), out);
    if (found > RUNS_TOLD)
        buf_printf(out,
                   "%zu more jobs that wait for it have cancelled tasks: mesos job runs "
                   "--state=cancelled\n",
                   found - RUNS_TOLD);
}
