// SPDX-License-Identifier: Apache-2.0
//
// `mesos job fetch`: streams each task's results from its agent into mesos-job-files.

#include <errno.h>
#include <inttypes.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/map.h"
#include "base/text.h"
#include "cli/job/cli_run_files.h"
#include "cli/job/cli_runs.h"
#include "remote/cli_progress.h"

enum { SILENCE_S = 600, BUSY_PAUSE_US = 300000, BUSY_S = 600 };

struct fetching {
    struct cli *cli;
    const struct json_tree *upload;
    struct map addresses; // agent id -> struct address
    int socket;           // the helper's input and output
    bool is_refused;      // the helper has stopped reading
    uint64_t received;    // bytes
    uint64_t task_count, failed_count, file_count, size, kept_count, unreadable_count;
    const char *first_kept, *first_unreadable;
};

static int on_data(void *ctx, const void *data, size_t size)
{
    struct fetching *f = ctx;
    for (size_t at = 0; at < size;) {
        ssize_t sent = send(f->socket, (const char *)data + at, size - at, MSG_NOSIGNAL);
        f->is_refused = sent < 0 && errno != EINTR;
        if (f->is_refused)
            return -EPIPE;
        at += sent > 0 ? (size_t)sent : 0;
    }
    f->received += size;
    cli_progress(f->cli, "Fetching: %" PRIu64 "MB", f->received >> 20);
    return 0;
}

static int start_helper(struct fetching *f, const char *copy, const char *directory, pid_t *ret_pid,
                        struct error *err)
{
    const char *mode = arena_printf(f->cli->arena, "%s:%s.%s",
                                    cli_has_flag(f->cli, "replace") ? "replace" : "keep",
                                    json_tree_text(f->upload, "id"), copy);
    const char *arguments[] = {cli_run_find_helper(f->cli), "place", directory, mode, NULL};
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0)
        return error_errno(err, -errno, "Failed to create a socket pair");
    AUTO_CLOSE int own = ends[0];
    posix_spawn_file_actions_t actions;
    posix_spawn_file_actions_init(&actions);
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
        posix_spawn_file_actions_adddup2(&actions, ends[1], fd);
    int code =
        posix_spawn(ret_pid, arguments[0], &actions, NULL, (char **)(uintptr_t)arguments, environ);
    posix_spawn_file_actions_destroy(&actions);
    close(ends[1]);
    if (code != 0)
        return error_errno(err, -code, "Failed to start %s", arguments[0]);
    f->socket = TAKE_FD(own);
    f->is_refused = false;
    return 0;
}

// The helper prints its tally, or why it has failed.
static int end_helper(struct fetching *f, pid_t pid, const char *directory, struct error *err)
{
    char text[1024] = "", *at = text;
    int status = -1;
    (void)shutdown(f->socket, SHUT_WR);
    (void)recv(f->socket, text, sizeof(text) - 2, MSG_WAITALL);
    close(f->socket);
    if (waitpid(pid, &status, 0) < 0 || status != 0)
        return error_set(err, CLI_ERROR_FAILED, "%s", cli_clean(f->cli->arena, text_trim(text)));
    f->file_count += strtoull(at, &at, 10);
    f->size += strtoull(at, &at, 10);
    f->kept_count += strtoull(at, &at, 10);
    f->unreadable_count += strtoull(at, &at, 10);
    if (f->unreadable_count > 0 && f->first_unreadable == NULL) // it follows a NUL
        f->first_unreadable = arena_printf(f->cli->arena, "%s/%s", directory, at + strlen(at) + 1);
    if (f->kept_count > 0 && f->first_kept == NULL)
        f->first_kept = arena_printf(f->cli->arena, "%s/%s", directory, text_trim(at));
    return 0;
}

static int find_address(struct fetching *f, const char *agent_id,
                        const struct address **ret_address, struct error *err)
{
    struct address *address = map_get(&f->addresses, agent_id);
    if (address == NULL) {
        Mesos__V1__Master__Response__GetAgents__Agent *agent;
        address = arena_zalloc(f->cli->arena, sizeof(*address));
        int r = cli_agent_of(f->cli, agent_id, &agent, err);
        if (r != 0 || (r = cli_agent_address(agent, address, err)) != 0)
            return r;
        map_put(&f->addresses, agent_id, address);
    }
    *ret_address = address;
    return 0;
}

// If all results of a task that `has_ended` arrive, it tells the agent, which may then delete them.
static int fetch_copy(struct fetching *f, const char *agent_id, const char *copy, bool has_ended,
                      const char *directory, struct error *err)
{
    AUTO_BUF struct buf target = BUF_INIT;
    buf_printf(&target, "/uploads?id=%s&copy=%s&owner=", json_tree_text(f->upload, "id"), copy);
    text_percent_encode(&target, json_tree_text(f->upload, "owner"));
    struct cli_request request = {.method = "GET",
                                  .target = target.data,
                                  .silence_s = SILENCE_S,
                                  .on_data = on_data,
                                  .ctx = f};
    struct cli_answer answer = {0};
    pid_t pid = 0;
    int r = find_address(f, agent_id, &request.address, err);
    if (r != 0 || (r = start_helper(f, copy, directory, &pid, err)) != 0)
        return r;
    for (double deadline = cli_now() + BUSY_S;; usleep(BUSY_PAUSE_US)) {
        answer = (struct cli_answer){0};
        r = cli_agent_ask(f->cli, &request, &answer, err);
        if (answer.status != 429 || cli_now() > deadline)
            break;
        cli_progress(f->cli, "Waiting for other transfers");
    }
    if (r == 0 || f->is_refused) {
        uint64_t left_out = f->kept_count + f->unreadable_count;
        r = end_helper(f, pid, directory, err);
        struct cli_request mark = {
            .method = "POST", .address = request.address, .target = target.data};
        struct error ignored;
        if (r == 0 && has_ended && f->kept_count + f->unreadable_count == left_out)
            (void)cli_agent_ask(f->cli, &mark, &(struct cli_answer){0}, &ignored);
        return r;
    }
    (void)end_helper(f, pid, directory, NULL);
    if (!answer.has_begun)
        return r;
    return error_set(err, CLI_ERROR_FAILED, "The transfer broke off. Try again");
}

// Creates a directory, and refuses a link that an earlier fetch may have left under that name.
static int make_part(const char *path, struct error *err)
{
    struct stat there;
    if (mkdir(path, 0777) < 0 && errno != EEXIST)
        return error_errno(err, -errno, "Failed to create '%s'", path);
    if (lstat(path, &there) < 0 || !S_ISDIR(there.st_mode))
        return error_set(err, CLI_ERROR_FAILED, "'%s' is no directory", path);
    return 0;
}

// A failure is printed, so that the other tasks' results still arrive.
static void fetch_element(struct fetching *f, const struct json_tree *element, const char *top,
                          bool is_of_many)
{
    struct arena *arena = f->cli->arena;
    const struct json_tree *copies = json_tree_get(element, "copies");
    long long index = json_tree_integer(element, "index");
    int rank = -1;
    JSON_TREE_FOREACH (copies, agent) {
        const char *copy = arena_printf(arena, "%lld.%d", index, ++rank), *path = top;
        struct error err;
        if (agent->text == NULL || agent->text[0] == '\0')
            continue;
        f->task_count++;
        int r = path_make_directories(top, 0777, &err);
        if (r == 0 && is_of_many)
            r = make_part(path = arena_printf(arena, "%s/%lld", path, index), &err);
        if (r == 0 && copies->count > 1)
            r = make_part(path = arena_printf(arena, "%s/rank-%d", path, rank), &err);
        if (r == 0 &&
            fetch_copy(f, agent->text, copy, json_tree_has(element, "ended"), path, &err) == 0)
            continue;
        f->failed_count++;
        cli_progress_end();
        fprintf(stderr, "Cannot fetch into %s: %s\n", path, cli_clean(arena, err.text));
    }
}

static int tell_result(const struct fetching *f, const char *id, const char *top, struct error *err)
{
    struct cli *cli = f->cli;
    if (f->task_count == 0 && cli_has_flag(cli, "state"))
        return error_set(err, CLI_ERROR_FAILED, "Job %s has no task with results in these states",
                         id);
    if (f->task_count == 0)
        return error_set(err, CLI_ERROR_FAILED,
                         "Job %s has not started, so it has no results. See `mesos job info %s`",
                         id, id);
    if (f->failed_count < f->task_count)
        cli_done(cli, "run", id, "fetched", "Fetched %" PRIu64 " file%s (%s) into %s",
                 f->file_count, f->file_count == 1 ? "" : "s", cli_text_bytes(cli->arena, f->size),
                 top);
    if (f->unreadable_count > 0)
        fprintf(stderr,
                "Warning: left out %" PRIu64
                " of the results, which the job's user cannot read, such as '%s'\n",
                f->unreadable_count, cli_clean(cli->arena, f->first_unreadable));
    if (f->kept_count > 0)
        return error_set(err, CLI_ERROR_FAILED,
                         "Your own files are in the way of %" PRIu64
                         " of the results, such as '%s'. "
                         "Name another directory%s",
                         f->kept_count, cli_clean(cli->arena, f->first_kept),
                         cli_has_flag(cli, "replace") ? "" : ", or give --replace");
    if (f->failed_count > 0)
        return error_set(err, CLI_ERROR_FAILED,
                         "The results of %" PRIu64 " of %" PRIu64 " tasks are missing",
                         f->failed_count, f->task_count);
    return 0;
}

int cli_run_fetch(struct cli *cli, struct error *err)
{
    struct json_tree *run;
    int r = cli_run_take_id(cli, 0, err);
    const char *id = cli->words[0];
    if (r != 0 || (r = cli_run_get(cli, id, "embed=definition", &run, err)) != 0)
        return r;
    const struct json_tree *definition = json_tree_get(run, "definition");
    if (!json_tree_has(run, "definition"))
        return error_set(err, CLI_ERROR_DENIED, "Job %s belongs to another user", id);
    if (!json_tree_has(definition, "upload"))
        return error_set(
            err, CLI_ERROR_FAILED,
            "Job %s was not submitted with --copy=DIR. `mesos job logs --file=NAME %s` "
            "prints a file of its sandbox",
            id, id);
    if ((r = cli_run_get_elements(cli, id, &run, err)) != 0)
        return r;
    struct fetching f = {.cli = cli, .upload = json_tree_get(definition, "upload")};
    const char *top = cli->word_count > 1 ? cli->words[1] : arena_printf(cli->arena, "job-%s", id);
    JSON_TREE_FOREACH (json_tree_get(run, "elements"), element)
        fetch_element(&f, element, top, json_tree_has(run, "array") && !cli_run_is_part(run, id));
    cli_progress_end();
    map_free(&f.addresses);
    return tell_result(&f, id, top, err);
}
