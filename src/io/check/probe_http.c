// SPDX-License-Identifier: Apache-2.0
//
// An HTTP probe that runs mesos-http-check. That prints the status of the response, or why there
// was none. A task may outlive the package with that program, and is then probed from this process.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/mem.h"
#include "check/internal.h"

static void on_end(void *ctx, struct program_result *program)
{
    struct checker *checker = CHECK_CAST(checker, CHECKER_MAGIC, ctx);
    checker->program = NULL;
    struct probe_result result = {.outcome = PROBE_FAILED};
    snprintf(result.text, sizeof(result.text), "%.*s", (int)strcspn(program->output, "\n"),
             program->output);
    if (program->end == PROGRAM_SUCCEEDED) {
        result.outcome = PROBE_SUCCEEDED;
        result.value = atoi(result.text);
    } else if (result.text[0] == '\0') {
        snprintf(result.text, sizeof(result.text), "mesos-http-check ended with status %d",
                 program->status);
    }
    checker_finish(checker, &result);
}

int probe_http_start(struct checker *checker, struct error *err)
{
    if (checker->place.launcher_dir == NULL)
        return probe_http_here_start(checker, err);
    AUTO_FREE char *file = mem_printf("%s/mesos-http-check", checker->place.launcher_dir);
    if (access(file, X_OK) != 0)
        return probe_http_here_start(checker, err);
    const struct program_order order = {
        .arguments = (const char *[]){file, checker->url, NULL},
        PROGRAM_FDS(-1, PROGRAM_OUTPUT, PROGRAM_OUTPUT),
    };
    return program_start(checker->place.env, &order, on_end, checker, &checker->program, err);
}

void probe_http_stop(struct checker *checker)
{
    probe_http_here_stop(checker);
    checker->program = program_cancel(checker->program);
}
