// SPDX-License-Identifier: Apache-2.0
//
// Why an app fails, in its program's own words: the last lines of a task that has failed, or that
// does not become healthy. They are an extra, so no command fails because they cannot be read.

#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/words.h"
#include "cli/frame/shared/cli_app_view.h"
#include "cli/frame/shared/stack_find.h"
#include "remote/cli_log.h"

enum { TIMEOUT_MS = 3000 };                 // of a request
enum { LINES_SHOWN = 10, REPORTS_MAX = 3 }; // the second is for each app

// ---- last lines ----

static int find_place(struct cli *cli, const struct app_task *task, struct app_place *ret_place,
                      struct error *err)
{
    static struct app_places places = {.timeout_ms = TIMEOUT_MS}; // for the whole command
    return cli_app_find_place_soon(cli, &places, task, ret_place, err);
}

static int put_files(struct cli *cli, const struct app_task *task, struct buf *out,
                     struct error *err)
{
    static const char *const files[][2] = {{"stdout", "output"}, {"stderr", "errors"}};
    AUTO_BUF struct buf lines = BUF_INIT, check = BUF_INIT;
    struct app_place place = {0};
    size_t before = out->size;
    int r = find_place(cli, task, &place, err);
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
    return r;
}

static void put_lines(struct cli *cli, const struct app_task *task, struct buf *out)
{
    struct error err;
    if (!cli_knows_master(cli)) {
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
                                    task->node[0] != '\0' ? " on " : "", task->node, what);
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
        if (task->is_current && !task->is_ready && !task->is_away &&
            strcmp(task->state, "TASK_RUNNING") == 0)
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

// ---- fields of `mesos app info` ----

const char *cli_app_first_line(struct cli *cli, const char *text)
{
    size_t size = strcspn(text, "\n"), lines = 1;
    for (const char *at = text; (at = strchr(at, '\n')) != NULL; at++)
        lines += at[1] != '\0';
    const char *first = cli_clean(cli->arena, arena_strndup(cli->arena, text, size));
    return lines == 1
               ? first
               : arena_printf(cli->arena, "%s ... (%zu lines; -o json has them)", first, lines);
}

// ---- during a wait ----

const char *cli_app_gist(struct arena *arena, const char *message)
{
    enum { UUID_TEXT_LENGTH = 36 };
    char *line = arena_strndup(arena, message, strcspn(message, "\n"));
    // A quoted id of a container differs at each try.
    for (char *at = line; (at = strstr(at, " '")) != NULL;) {
        char *end = at + 2 + strspn(at + 2, "0123456789abcdef-.");
        if (*end == '\'' && end - (at + 2) >= UUID_TEXT_LENGTH)
            memmove(at, end + 1, strlen(end));
        else
            at++;
    }
    return line;
}

void cli_app_put_last_word(struct cli *cli, const struct app_task *task, struct buf *out)
{
    struct app_place place = {0};
    struct error ignored;
    if (!cli_knows_master(cli) || find_place(cli, task, &place, &ignored) != 0)
        return;
    place.agent->sandbox.path = place.path;
    cli_log_put_last_word(&place.agent->sandbox, out);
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
    if (view->outdated > 0 && task->is_current && !cli_stack_has_app(view->shown) &&
        strcmp(cli->command->name, "app deploy") == 0)
        buf_printf(&out,
                   "  The deployment keeps trying, also after Ctrl-C. Deploy a corrected file with "
                   "--force, or go back: mesos app rollback %s --force\n",
                   cli_clean(cli->arena, view->id));
    if (cli_stack_has_app(view->shown) && strcmp(task->state, "TASK_FINISHED") == 0)
        buf_puts(&out, "  The service restarts whenever it exits. If it should run only once, give "
                       "it 'restart: \"no\"' or 'x-once: true'\n");
    fputs(out.data, stderr);
}

bool cli_app_has_ended_well(const struct app_view *view, const struct app_task *task)
{
    return json_tree_has(view->shown, "restartPolicy") && strcmp(task->state, "TASK_FINISHED") == 0;
}

void cli_app_tell_failure(struct cli *cli, const struct app_view *view,
                          const struct app_task *failure)
{
    if (cli_app_has_ended_well(view, failure))
        return;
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
