// SPDX-License-Identifier: Apache-2.0
//
// Prints and follows a task's output, for `mesos task logs` and `mesos job logs`.

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/cli_lines.h"
#include "cli/frame/shared/cli_parts.h"
#include "model/task_state.h"
#include "remote/cli_log.h"
#include "wire/json_tree.h"

#define POLL_MS 500
enum {
    LOOK_EVERY = 4,    // ask for the task's state every this many polls without new data
    FAILURES_MAX = 120 // failed polls to tolerate in a row; the agent may be restarting
};

// Prints up to the file's current size, and no further: the file may grow without end.
static int print_all(struct cli_log *log, struct cli_lines *out, bool *ret_has_news,
                     struct error *err)
{
    AUTO_BUF struct buf piece = BUF_INIT;
    uint64_t end = UINT64_MAX;
    *ret_has_news = false;
    while (log->at < end) {
        uint64_t before = log->at;
        buf_clear(&piece);
        int r = cli_log_read(log, &piece, err);
        if (r != 0)
            return r;
        cli_lines_print(log->sandbox->cli, out, piece.data, piece.size);
        if (log->size < before)
            end = log->size; // the file was truncated or rotated
        else if (log->at == before)
            break;
        else if (end == UINT64_MAX)
            end = log->size;
        *ret_has_news = true;
    }
    cli_flush();
    return 0;
}

struct download {
    struct cli *cli;
    struct cli_lines *out;
};

static int print_piece(void *ctx, const void *data, size_t size)
{
    const struct download *download = ctx;
    cli_lines_print(download->cli, download->out, data, size);
    return 0;
}

// Through a master or mesos-marathon, pieces of a file arrive as text. Only a download keeps all
// bytes. The first read finds out which way the files take.
static int print_file(struct cli_log *log, struct cli_lines *out, struct error *err)
{
    AUTO_BUF struct buf piece = BUF_INIT;
    struct cli_answer answer;
    uint64_t next, size;
    bool has_news;
    int r = cli_sandbox_read(log->sandbox, log->file, 0, &piece, &next, &size, err);
    if (r != 0)
        return r;
    if (!log->sandbox->is_by_master)
        return print_all(log, out, &has_news, err);
    return cli_sandbox_get(log->sandbox, "download", log->file, "", print_piece,
                           &(struct download){log->sandbox->cli, out}, &answer, err);
}

int cli_sandbox_print(struct cli_sandbox *sandbox, const char *file, struct cli_lines *out,
                      struct error *err)
{
    return print_file(&(struct cli_log){.sandbox = sandbox, .file = file}, out, err);
}

// Returns true if the task has ended or the master has forgotten it. An unknown task counts only if
// its agent is registered, because a new master learns of tasks from their agents.
static bool has_ended(struct cli *cli, const struct cli_sandbox *sandbox)
{
    const Mesos__V1__Task *task = sandbox->task;
    bool is_by_service = sandbox->direct.code == CLI_ERROR_DENIED;
    struct error ignored;
    Mesos__V1__Master__Response__GetAgents__Agent *agent;
    AUTO_BUF struct buf target = BUF_INIT;
    struct cli_answer answer;
    struct json_tree *json;
    if (is_by_service) {
        buf_puts(&target, "/agent?task=");
    } else {
        buf_puts(&target, "/tasks?framework_id=");
        text_percent_encode(&target, task->framework_id->value);
        buf_puts(&target, "&task_id=");
    }
    text_percent_encode(&target, task->task_id->value);
    int r = is_by_service ? cli_app_ask(cli, "GET", target.data, NULL, &json, &ignored)
                          : cli_master_get(cli, target.data, &answer, NULL);
    if (r == 0 && !is_by_service)
        r = json_tree_read(cli->arena, answer.body, answer.size, &json, NULL);
    if (r != 0)
        return false; // maybe a failover; the next poll will tell
    const struct json_tree *tasks = json_tree_get(json, "tasks");
    if (tasks->count == 0)
        return is_by_service || cli_agent_of(cli, task->agent_id->value, &agent, NULL) == 0;
    JSON_TREE_FOREACH (tasks, one) {
        int state =
            wire_enum_value(&mesos__v1__task_state__descriptor, json_tree_text(one, "state"));
        if (state >= 0 && !task_state_is_terminal((Mesos__V1__TaskState)state))
            return false;
    }
    return true;
}

static int follow(struct cli *cli, struct cli_log *log, struct cli_lines *out, struct error *err)
{
    bool was_last = false, was_there = false;
    unsigned quiet = 0, failures = 0;
    for (;;) {
        // This may run for long, so each poll gets its own arena.
        struct arena *arena = TAKE_PTR(cli->arena);
        cli->arena = arena_new(0, 0);
        bool has_news;
        int r = print_all(log, out, &has_news, err);
        was_there = was_there || r == 0;
        failures = r == 0 ? 0 : failures + 1;
        quiet = has_news ? 0 : quiet + 1;
        bool is_over = r == 0 && was_last && !has_news;
        if (r == 0 && !is_over && quiet % LOOK_EVERY == 1)
            was_last = has_ended(cli, log->sandbox);
        arena_free(cli->arena);
        cli->arena = arena;
        bool is_rotating = r == CLI_ERROR_NOT_FOUND; // moved away, and not made anew yet
        bool is_lost =
            (r == CLI_ERROR_UNREACHABLE || is_rotating) && was_there && failures <= FAILURES_MAX;
        if (is_over || (r < 0 && !is_lost))
            return r;
        if (is_rotating)
            log->at = 0;
        else if (failures == 1)
            fprintf(stderr, "mesos: %s; still trying\n", cli_clean(cli->arena, err->text));
        nanosleep(&(struct timespec){.tv_nsec = POLL_MS * 1000000L}, NULL);
    }
}

int cli_task_logs_of(struct cli *cli, const Mesos__V1__Task *task, const int64_t *index,
                     struct error *err)
{
    const char *file = cli_flag_value(cli, "file");
    const char *lines_text = cli_flag_value(cli, "lines");
    uint64_t lines = 0;
    if (file != NULL && cli_has_flag(cli, "stderr"))
        return error_set(err, CLI_ERROR_USAGE, "--file and --stderr exclude each other");
    if (lines_text != NULL && text_parse_u64(lines_text, &lines, NULL) < 0)
        return error_set(err, CLI_ERROR_USAGE, "--lines: '%s' is no number of lines", lines_text);
    struct cli_sandbox sandbox;
    struct cli_log log = {
        .sandbox = &sandbox, .file = "stdout", .hides_notes = cli_has_flag(cli, "stderr")};
    if (file != NULL || log.hides_notes)
        log.file = file != NULL ? file : "stderr";
    int r = cli_task_check_path(log.file, err);
    if (r == 0)
        r = task != NULL ? cli_sandbox_open(cli, task, &sandbox, err)
                         : cli_task_open_sandbox(cli, &sandbox, err);
    bool is_open = r == 0;
    if (r == 0 && lines_text != NULL)
        r = cli_log_seek_lines(&log, lines, err);
    struct cli_lines out = {
        .task_id = r == 0 ? sandbox.task->task_id->value : NULL, .index = index, .file = log.file};
    bool has_news;
    if (r == 0 && cli_has_flag(cli, "follow"))
        r = follow(cli, &log, &out, err);
    else if (r == 0 && file != NULL && lines_text == NULL)
        r = print_file(&log, &out, err);
    else if (r == 0)
        r = print_all(&log, &out, &has_news, err);
    AUTO_BUF struct buf rest = BUF_INIT;
    cli_log_end(&log, &rest);
    cli_lines_print(cli, &out, rest.data, rest.size);
    cli_lines_print_end(&out);
    bool is_gone =
        is_open && r == CLI_ERROR_NOT_FOUND && cli_sandbox_explain_absence(&sandbox, err);
    if (is_gone && index != NULL) // an element of a run
        return error_set(err, r,
                         "%s. `mesos job submit --stdout` keeps the output in your directory",
                         arena_strdup(cli->arena, err->text));
    return r;
}

int cli_task_logs(struct cli *cli, struct error *err)
{
    return cli_task_logs_of(cli, NULL, NULL, err);
}
