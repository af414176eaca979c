// SPDX-License-Identifier: Apache-2.0
//
// Why an app fails, in its program's own words: the last lines of a task that has failed, or that
// does not become healthy. They are an extra, so no command fails because they cannot be read.

#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "base/words.h"
#include "cli/cli_log.h"
#include "cli/cli_progress.h"
#include "cli/service/cli_app.h"

#define READY_S 3.0     // the service's default of minReadySeconds
#define PATIENCE_S 10.0 // for a new app that has failed, and may yet come up

enum { TIMEOUT_MS = 3000 };                 // of a read
enum { LINES_SHOWN = 10, REPORTS_MAX = 3 }; // the second is for each app

// ---- last lines ----

static int put_files(struct cli *cli, const struct app_task *task, struct buf *out,
                     struct error *err)
{
    static const char *const files[][2] = {{"stdout", "output"}, {"stderr", "errors"}};
    AUTO_BUF struct buf lines = BUF_INIT, check = BUF_INIT;
    struct app_places places = {.timeout_ms = TIMEOUT_MS};
    struct app_place place;
    size_t before = out->size;
    int r = cli_app_find_place(cli, &places, task, false, &place, err);
    for (size_t i = 0; r == 0 && i < ARRAY_COUNT(files); i++) {
        buf_clear(&lines);
        place.agent->sandbox.path = place.path;
        r = cli_log_put_tail(&place.agent->sandbox, files[i][0], LINES_SHOWN, "  | ", &lines,
                             &check, err);
        if (lines.size > 0)
            buf_printf(out, "  Its last %s:\n%s", files[i][1], lines.data);
    }
    if (r == 0 && out->size == before)
        buf_puts(out, "  The program wrote nothing.\n");
    if (check.size > 0)
        buf_printf(out, "  Its health check: %s\n", cli_clean(cli->arena, check.data));
    cli_app_places_free(&places);
    return r;
}

static void put_lines(struct cli *cli, const struct app_task *task, struct buf *out)
{
    struct error err;
    // With --service, nobody may have told us where the master is.
    if (cli_has_flag(cli, "service") && text_is_equal(cli->master_source, "the default")) {
        buf_puts(out, "  Give --master to see the program's last lines.\n");
        return;
    }
    int r = put_files(cli, task, out, &err);
    if (r == CLI_ERROR_NOT_FOUND)
        buf_puts(out, "  Its output is gone, or was never written.\n");
    else if (r != 0)
        buf_printf(out, "  Its output cannot be read: %s\n", cli_clean(cli->arena, err.text));
}

static void put_heading(struct cli *cli, const struct app_view *view, const struct app_task *task,
                        const char *what, struct buf *out)
{
    const char *text = arena_printf(cli->arena, "%s: instance %s%s%s %s", view->id, task->name,
                                    task->host[0] != '\0' ? " on " : "", task->host, what);
    buf_printf(out, "%s\n", cli_clean(cli->arena, text));
}

// A task in another state was never started, or its agent is away.
static bool has_output(const struct app_task *failure)
{
    return words_have("TASK_FAILED TASK_KILLED TASK_FINISHED", failure->state);
}

static const struct app_task *find_unhealthy(const struct app_view *view)
{
    for (const struct app_task *task = view->tasks; task < view->tasks + view->task_count; task++)
        if (task->is_current && !task->is_ready && strcmp(task->state, "TASK_RUNNING") == 0)
            return task;
    return NULL;
}

void cli_app_put_last_lines(struct cli *cli, const struct app_view *view)
{
    AUTO_BUF struct buf out = BUF_INIT;
    const struct app_task *unhealthy = find_unhealthy(view), *failure = &view->failures[0];
    if (view->is_outline)
        return;
    cli_flush();
    if (view->failure_count > 0 && has_output(failure)) {
        const char *what = arena_printf(cli->arena, "failed at %s%s", failure->ended,
                                        failure->is_current ? "" : ", with an earlier definition");
        buf_putc(&out, '\n');
        put_heading(cli, view, failure, what, &out);
        put_lines(cli, failure, &out);
    }
    if (unhealthy != NULL) {
        buf_putc(&out, '\n');
        put_heading(cli, view, unhealthy, "runs, but is not healthy", &out);
        put_lines(cli, unhealthy, &out);
    }
    cli_write(out.data, out.size);
}

// ---- during a wait ----

const char *cli_app_gist(struct arena *arena, const char *message)
{
    static const char mark[] = " for container '";
    char *line = arena_strndup(arena, message, strcspn(message, "\n"));
    for (char *at, *end;
         (at = strstr(line, mark)) != NULL && (end = strchr(at + strlen(mark), '\'')) != NULL;)
        memmove(at, end + 1, strlen(end));
    return line;
}

// Returns whether that is worth a report. A program that keeps failing must not flood the screen.
static bool is_news(struct cli *cli, const char *id, const char *what)
{
    static struct map told; // an id -> the number of its reports; "id what" -> not NULL
    const char *key = arena_printf(cli->arena, "%s %s", id, what);
    uintptr_t count = (uintptr_t)map_get(&told, id);
    if (cli->ids_only || count == REPORTS_MAX || map_has(&told, key))
        return false;
    map_put(&told, key, &told);
    map_put(&told, id, (void *)(count + 1));
    return true;
}

static void tell(struct cli *cli, const struct app_view *view, const struct app_task *task,
                 const char *what, bool has_lines)
{
    AUTO_BUF struct buf out = BUF_INIT;
    if (!is_news(cli, view->id, what))
        return;
    put_heading(cli, view, task, what, &out);
    if (has_lines)
        put_lines(cli, task, &out);
    if (view->outdated > 0 && task->is_current && strcmp(cli->command->name, "app deploy") == 0)
        buf_printf(&out,
                   "  The deployment keeps trying, also after Ctrl-C. Deploy a corrected file with "
                   "--force, or go back: mesos app rollback %s --force\n",
                   cli_clean(cli->arena, view->id));
    fputs(out.data, stderr);
}

void cli_app_tell_failure(struct cli *cli, const struct app_view *view,
                          const struct app_task *failure)
{
    const char *what =
        arena_printf(cli->arena, "failed: %s", cli_app_gist(cli->arena, failure->message));
    tell(cli, view, failure, what, has_output(failure));
}

void cli_app_tell_unhealthy(struct cli *cli, const struct app_view *view)
{
    const struct app_task *task = find_unhealthy(view);
    if (task != NULL)
        tell(cli, view, task, "runs, but is not healthy yet", true);
}

// ---- new apps ----

// The service counts a new app as deployed once its instances have started.
struct newcomer {
    const char *id;
    double since;     // when it was last seen to fail, or to be short of instances after that
    double failed_at; // when its first failure was seen; 0: never
    char *failure;    // the task that failed last, or NULL
    bool is_settled;
};

struct watch {
    struct newcomer *all;
    size_t count;
};

// Returns how long the instances must run, in seconds.
static double find_ready_time(const struct app_view *view)
{
    const struct json_tree *strategy = json_tree_get(view->definition, "upgradeStrategy");
    if (view->instances == 0 || json_tree_get(view->definition, "healthChecks")->count > 0)
        return 0;
    if (json_tree_has(strategy, "minReadySeconds") &&
        json_tree_number(strategy, "minReadySeconds") < READY_S)
        return json_tree_number(strategy, "minReadySeconds");
    return READY_S;
}

// Returns whether it has kept failing.
static bool judge(struct cli *cli, struct newcomer *n, const struct app_view *view)
{
    const struct app_task *failure = &view->failures[0];
    double now = cli_now(), ready_time = find_ready_time(view);
    if (ready_time == 0) {
        n->is_settled = true;
        return false;
    }
    bool is_new = view->failure_count > 0 && failure->is_current &&
                  strcmp(failure->state, "TASK_FAILED") == 0 &&
                  !text_is_equal(failure->id, n->failure);
    if (is_new) {
        cli_app_tell_failure(cli, view, failure);
        mem_free(n->failure);
        n->failure = mem_strdup(failure->id);
        n->failed_at = n->failed_at != 0 ? n->failed_at : now;
    }
    bool is_down = is_new || (n->failed_at != 0 && view->ready < view->instances);
    if (is_down)
        n->since = now;
    n->is_settled = now - n->since >= ready_time;
    return is_down && now - n->failed_at >= PATIENCE_S;
}

static int look_at_newcomers(struct cli *cli, void *ctx, bool *ret_is_over, struct error *err)
{
    struct watch *watch = ctx;
    const struct newcomer *awaited = NULL;
    for (struct newcomer *n = watch->all; n < watch->all + watch->count; n++) {
        struct app_view view;
        if (n->is_settled)
            continue;
        int r = cli_app_view(cli, n->id, &view, err);
        *ret_is_over = r == CLI_ERROR_NOT_FOUND;
        if (r != 0)
            return r;
        *ret_is_over = judge(cli, n, &view);
        if (*ret_is_over)
            return error_set(
                err, CLI_ERROR_FAILED,
                "%s is deployed, but its program keeps failing, and the service keeps "
                "starting it. Deploy a corrected file, or stop it: mesos app scale %s 0",
                view.id, view.id);
        if (!n->is_settled && (awaited == NULL || n->failed_at != 0))
            awaited = n;
    }
    *ret_is_over = awaited == NULL;
    if (awaited != NULL && awaited->failed_at != 0)
        cli_progress(cli, "%s: waiting for it to stay up", awaited->id);
    return 0;
}

int cli_app_watch_new(struct cli *cli, const struct json_tree *ids, struct error *err)
{
    struct watch watch = {.all = arena_calloc(cli->arena, ids->count + 1, sizeof(*watch.all))};
    JSON_TREE_FOREACH (ids, one)
        watch.all[watch.count++] = (struct newcomer){.id = one->text, .since = cli_now()};
    int r = watch.count > 0 ? cli_app_look_on(cli, look_at_newcomers, &watch, err) : 0;
    for (size_t i = 0; i < watch.count; i++)
        mem_free(watch.all[i].failure);
    return r;
}
