// SPDX-License-Identifier: Apache-2.0
//
// Prints a job's output file that only its node has. No daemon reads users' files outside
// sandboxes, so a process with the rights of the job's user does: a command in the running job's
// container, or else a small job that copies the file into its own sandbox.

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/words.h"
#include "cli/frame/cli_lines.h"
#include "cli/frame/shared/cli_app_view.h"
#include "cli/frame/shared/cli_parts.h"
#include "cli/job/cli_runs.h"

enum { SIGNAL_BASE = 128, START_PATIENCE_S = 15, NO_FILE = 3, TOO_LARGE = 4 };

#define COPY_MB_MAX "100" // The copy stays on the agent's disk with the job's sandbox.

int cli_run_print_from_container(struct cli *cli, const struct json_tree *element,
                                 const struct cli_lines *lines)
{
    static char shell[] = "sh", option[] = "-c", script[] = "test -f \"$0\" && exec cat -- \"$0\"";
    char *words[] = {shell, option, script, arena_strdup(cli->arena, lines->file), NULL};
    const struct app_task task = {.id = json_tree_text(element, "taskId")};
    struct app_places places = {0};
    struct app_place place;
    struct error ignored;
    int r = cli_app_find_place(cli, &places, &task, true, &place, &ignored);
    if (r == 0 && !place.agent->sandbox.has_address)
        r = CLI_ERROR_UNREACHABLE;
    cli_flush();
    if (r == 0)
        r = cli_task_exec_in(cli, &place.agent->sandbox.agent, place.container,
                             &(struct cli_exec){.words = words, .lines = lines}, &ignored);
    cli_app_places_free(&places);
    return r > 0 && r <= SIGNAL_BASE ? CLI_ERROR_FAILED : r;
}

// The job has the partition and the account of `run`, which are known to admit its user there.
static const char *make_job(struct cli *cli, const struct json_tree *run,
                            const struct json_tree *element, const char *node, const char *path)
{
    // It tests the file as open_output() does, and exits with NO_FILE or TOO_LARGE.
    static const char script[] =
        "test -f \"$0\" && test -O \"$0\" && "
        "test $(stat -Lc %Y \"$0\") -ge $1 || exit 3; "
        "test $(stat -Lc %s \"$0\") -le " COPY_MB_MAX "000000 || exit 4; exec cat \"$0\" >copy";
    static const char form[] =
        "{\"name\":\"job-logs\",\"run\":{\"cpus\":0.01,\"mem\":32,\"maxCompletionTime\":60,"
        "\"args\":[\"sh\",\"-c\"],\"placement\":{\"constraints\":"
        "[{\"attribute\":\"hostname\",\"operator\":\"IS\"}]}}}";
    struct arena *arena = cli->arena;
    struct json_tree *job;
    int r = json_tree_read(arena, form, strlen(form), &job, NULL);
    CHECK(r == 0);
    struct json_tree *work = json_tree_find(job, "run");
    long long since = json_tree_integer(element, "started") / 1000 - CLI_CLOCKS_APART_S;
    const char *const words[] = {script, path, arena_printf(arena, "%lld", since)};
    for (size_t i = 0; i < ARRAY_COUNT(words); i++)
        json_tree_add(json_tree_find(work, "args"), json_tree_new(arena, JSON_TREE_TEXT, words[i]));
    json_tree_set(json_tree_find(json_tree_find(work, "placement"), "constraints")->first, "value",
                  json_tree_new(arena, JSON_TREE_TEXT, node));
    json_tree_set(work, "user", json_tree_copy(arena, json_tree_get(run, "user")));
    JSON_TREE_FOREACH (run, member)
        if (words_have("partition account", member->key))
            json_tree_set(job, member->key, json_tree_copy(arena, member));
    return cli_json_text(cli, job);
}

struct awaited {
    const char *id;
    double deadline; // of its start
};

static int look_for_end(struct cli *cli, void *ctx, bool *ret_is_over, struct error *err)
{
    const struct awaited *job = ctx;
    struct json_tree *run;
    int r = cli_run_get(cli, job->id, "", &run, err);
    bool waits = r == 0 && strcmp(json_tree_text(run, "state"), "PENDING") == 0;
    *ret_is_over = waits ? cli_now() > job->deadline : r == 0 && json_tree_has(run, "ended");
    return r;
}

int cli_run_print_by_job(struct cli *cli, const struct json_tree *run,
                         const struct json_tree *element, const char *node, struct cli_lines *lines,
                         struct error *err)
{
    struct json_tree *job, *info;
    struct cli_sandbox sandbox;
    struct error ignored;
    const char *body = make_job(cli, run, element, node, lines->file);
    if (cli_app_ask(cli, "GET", "/v2/info", NULL, &info, &ignored) != 0 ||
        cli_app_ask(cli, "POST", "/v1/runs", body, &job, &ignored) != 0)
        return 1;
    struct awaited awaited = {cli_run_text(cli, job, "number"), cli_now() + START_PATIENCE_S};
    cli_flush();
    fprintf(stderr, "Job %s fetches the file from %s\n", awaited.id, cli_clean(cli->arena, node));
    int r = cli_app_look_on(cli, look_for_end, &awaited, err);
    if (r != 0 || (r = cli_run_get(cli, awaited.id, "embed=elements", &job, err)) != 0)
        return r;
    const struct json_tree *end = json_tree_get(job, "elements")->first;
    if (!json_tree_has(end, "ended")) {
        fprintf(stderr, "It has not started, and is cancelled: %s\n", cli_run_why(cli, job, end));
        r = cli_app_ask(cli, "POST", cli_app_path(cli, "/v1/runs", awaited.id, "/actions/cancel"),
                        "{}", NULL, err);
        return r != 0 ? r : 1;
    }
    if (json_tree_integer(end, "exitCode") == NO_FILE)
        return error_set(err, CLI_ERROR_FAILED,
                         "%s no longer has the job's file %s. It is missing, is another user's, or "
                         "is older than the job",
                         node, lines->file);
    if (json_tree_integer(end, "exitCode") == TOO_LARGE)
        fputs("The file has over " COPY_MB_MAX " MB, so it is not fetched\n", stderr);
    if (strcmp(json_tree_text(end, "state"), "COMPLETED") != 0)
        return 1;
    const Mesos__V1__Task *task =
        cli_run_make_task(cli, json_tree_text(info, "frameworkId"), json_tree_text(end, "taskId"),
                          json_tree_text(end, "agentId"));
    r = cli_sandbox_open(cli, task, &sandbox, err);
    if (r == 0)
        r = cli_sandbox_print(&sandbox, "copy", lines, err);
    cli_lines_print_end(lines);
    return r;
}
