// SPDX-License-Identifier: Apache-2.0
//
// Runs a command, as a child in a session of its own, and takes its exit status.

#include <errno.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"
#include "check/command.h"
#include "check/internal.h"
#include "env/task_process.h"

static void finish(struct checker *checker, int status)
{
    struct probe_result result = {.outcome = PROBE_FAILED};
    if (WIFEXITED(status)) {
        result.outcome = PROBE_SUCCEEDED;
        result.value = WEXITSTATUS(status);
    } else {
        snprintf(result.text, sizeof(result.text), "Command terminated with signal %d",
                 WTERMSIG(status));
    }
    checker_finish(checker, &result);
}

static void on_end(void *ctx, struct program_result *result)
{
    struct checker *checker = CHECK_CAST(checker, CHECKER_MAGIC, ctx);
    checker->program = NULL;
    finish(checker, result->status);
}

static int start_child(struct checker *checker, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct env_spawn spawn;
    char **environment =
        command_environment(checker->place.environment, checker->command, NULL, arena);
    int r = command_prepare(checker->command, environment, arena, &spawn, err);
    if (r < 0)
        return r;
    int output_fd = checker->is_extra ? -1 : checker->place.output_fd;
    const struct program_order order = {
        .file = spawn.file,
        .arguments = (const char *const *)spawn.arguments,
        .environment = environment,
        PROGRAM_FDS(-1, output_fd, output_fd),
    };
    return program_start(checker->place.env, &order, on_end, checker, &checker->program, err);
}

int probe_command_start(struct checker *checker, struct error *err)
{
    const struct check_command_ops *ops = checker->place.command_ops;
    if (ops == NULL)
        return start_child(checker, err);
    int r = ops->start(checker->place.command_ctx, checker, checker->command, err);
    checker->is_command_elsewhere = r >= 0;
    return r;
}

void checker_command_ended(struct checker *checker, int code, int status, const char *text)
{
    CHECK(checker->magic == CHECKER_MAGIC && checker->is_command_elsewhere);
    checker->is_command_elsewhere = false;
    if (code >= 0) {
        finish(checker, status);
        return;
    }
    struct probe_result result = {.outcome = code == -EAGAIN ? PROBE_UNAVAILABLE : PROBE_FAILED};
    snprintf(result.text, sizeof(result.text), "%s", text);
    checker_finish(checker, &result);
}

void probe_command_stop(struct checker *checker)
{
    // A program such as timeout leaves the check's process group.
    if (checker->program != NULL)
        task_process_kill_session(program_pid(checker->program));
    checker->program = program_cancel(checker->program);
    if (checker->is_command_elsewhere) {
        checker->is_command_elsewhere = false;
        checker->place.command_ops->stop(checker->place.command_ctx, checker);
    }
}
