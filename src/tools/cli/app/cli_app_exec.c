// SPDX-License-Identifier: Apache-2.0
//
// `mesos app exec`: `mesos task exec` in one instance of an app or a pod.

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/app/cli_app.h"
#include "cli/app/stack/cli_stack.h"

enum { RANK_BEST = 3 };

// The newest definition goes first, and then health.
static int rank(const struct app_task *task)
{
    return 2 * task->is_current + task->is_ready;
}

static bool is_eligible(const struct cli *cli, const struct app_task *task)
{
    return strcmp(task->state, "TASK_RUNNING") == 0 && cli_app_selects(cli, task);
}

// A new master knows no task of an agent that it awaits, while the service counts that as running.
int cli_app_choose_task(struct cli *cli, const struct app_view *view, struct app_places *places,
                        const struct app_task **ret_task, struct app_place *ret_place,
                        struct error *err)
{
    int r = cli_app_refuse_selection(cli, view, err);
    const struct app_task *first = NULL;
    for (int wanted = RANK_BEST; wanted >= 0; wanted--) {
        for (size_t i = 0; i < view->task_count; i++) {
            *ret_task = &view->tasks[i];
            if (!is_eligible(cli, *ret_task) || rank(*ret_task) != wanted)
                continue;
            r = cli_app_find_place(cli, places, *ret_task, true, ret_place, err);
            if (r == 0 && first != NULL)
                fprintf(stderr, "mesos: the master does not show %s, so the command runs in %s\n",
                        cli_clean(cli->arena, first->name),
                        cli_clean(cli->arena, (*ret_task)->name));
            if (r != CLI_ERROR_NOT_FOUND)
                return r;
            first = first != NULL ? first : *ret_task;
        }
    }
    return r;
}

static void tell_choice(const struct cli *cli, const struct app_view *view,
                        const struct app_task *task)
{
    size_t count = 0;
    for (size_t i = 0; i < view->task_count; i++)
        count += is_eligible(cli, &view->tasks[i]);
    if (count > 1 && isatty(STDERR_FILENO))
        fprintf(stderr, "mesos: in %s on %s, one of %zu; %s chooses another\n",
                cli_clean(cli->arena, task->name), cli_clean(cli->arena, task->node), count,
                view->is_pod ? "--instance or --container" : "--instance");
}

// Whether standard input is a pipe or a file. A terminal and /dev/null are devices.
static bool has_input(void)
{
    struct stat status;
    return fstat(STDIN_FILENO, &status) == 0 && !S_ISCHR(status.st_mode);
}

// As with `docker compose exec`, a command in a stack's service then gets that terminal.
static bool is_at_terminal(const struct cli *cli)
{
    return tcgetpgrp(STDIN_FILENO) == getpgrp() && isatty(STDOUT_FILENO) && isatty(STDERR_FILENO) &&
           cli->output != CLI_JSON && !cli_has_flag(cli, "no-tty") &&
           !cli_has_flag(cli, "interactive");
}

static int read_command(const struct cli *cli, bool has_program, struct cli_exec *ret_exec,
                        struct error *err)
{
    static char shell[] = "sh";
    static char *default_words[] = {shell, NULL};
    struct json_tree *variables = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
    struct cli_exec exec = {
        .words = cli->words + 1,
        .is_interactive = cli_has_flag(cli, "interactive") || has_input(),
        .is_terminal = cli_has_flag(cli, "tty"),
        .user = cli_flag_value(cli, "user"),
        .directory = cli_flag_value(cli, "workdir"),
        .variables = variables,
    };
    for (size_t i = 0; i < cli->many_count; i++)
        if (cli_run_add_variable(cli->arena, variables, cli->many[i], err) < 0)
            return CLI_ERROR_USAGE;
    if (exec.directory != NULL && exec.directory[0] != '/')
        return error_set(err, CLI_ERROR_USAGE, "--workdir must be an absolute path");
    if (exec.words[0] != NULL && strcmp(exec.words[0], "--") == 0)
        exec.words++;
    else if (exec.words[0] != NULL && exec.words[0][0] == '-' && !has_program)
        return error_set(err, CLI_ERROR_USAGE, "Put flags such as '%s' before the app's name",
                         exec.words[0]);
    if (exec.words[0] == NULL) {
        exec.words = default_words;
        exec.is_interactive = true;
        exec.is_terminal = exec.is_terminal || isatty(STDIN_FILENO);
    }
    exec.is_terminal = exec.is_terminal && !cli_has_flag(cli, "no-tty");
    *ret_exec = exec;
    return 0;
}

bool cli_app_is_oci(const struct json_tree *app)
{
    return strcmp(json_tree_text(json_tree_get(app, "container"), "runtime"), "oci") == 0;
}

int cli_app_read_command(struct cli *cli, bool has_program, struct cli_exec *ret_exec,
                         struct app_view *ret_view, struct error *err)
{
    int r = read_command(cli, has_program, ret_exec, err);
    if (r == 0)
        r = cli_app_view_named(cli, ret_view, err);
    if (r != 0)
        return r;
    if (ret_view->is_outline)
        return error_set(err, CLI_ERROR_DENIED,
                         "%s is another user's, so you may not run commands in it", ret_view->id);
    if ((cli_has_flag(cli, "user") || cli_has_flag(cli, "workdir")) &&
        !cli_app_is_oci(ret_view->definition))
        return error_set(err, CLI_ERROR_USAGE,
                         "--user and --workdir need an app with the runtime oci, unlike %s",
                         ret_view->id);
    return 0;
}

int cli_app_exec(struct cli *cli, struct error *err)
{
    struct cli_exec exec = {0};
    struct app_view view;
    struct app_places places = {0};
    struct app_place place;
    int r = cli_app_read_command(cli, false, &exec, &view, err);
    if (r != 0)
        return r;
    if (cli_stack_has_app(view.shown) && is_at_terminal(cli))
        exec.is_interactive = exec.is_terminal = true;
    const struct app_task *task = NULL;
    r = cli_app_choose_task(cli, &view, &places, &task, &place, err);
    if (r == CLI_ERROR_NOT_FOUND && view.task_count == 0 && !view.is_pod)
        error_set(err, r, "%s. `mesos app run` needs no instance",
                  arena_strdup(cli->arena, err->text));
    if (r == 0)
        tell_choice(cli, &view, task);
    // A program without arguments is often one that prompts. It would end without a word.
    if (r == 0 && !exec.is_interactive && exec.words[1] == NULL && isatty(STDIN_FILENO))
        fputs("mesos: the command gets no input; for a shell or a prompt, give -it\n", stderr);
    if (r == 0 && !place.agent->sandbox.has_address)
        r = error_set(err, CLI_ERROR_UNREACHABLE, "The master knows no address of %s", task->node);
    if (r == 0)
        r = cli_task_exec_in(cli, &place.agent->sandbox.agent, place.container, &exec, err);
    cli_app_places_free(&places);
    return r;
}
