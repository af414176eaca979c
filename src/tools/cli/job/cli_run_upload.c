// SPDX-License-Identifier: Apache-2.0
//
// `mesos job submit --copy=DIR`. The archive is first written to a temporary file. So an agent can
// refuse it by its size, and another agent can get it then.

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/shared/cli_parts.h"
#include "cli/job/cli_run_files.h"
#include "env/machine.h"
#include "env/program.h"
#include "model/project.h"
#include "model/upload.h"
#include "remote/cli_access.h"
#include "remote/cli_progress.h"

enum { NODES_TRIED_MAX = 5, SILENCE_S = 600, BUSY_PAUSE_US = 300000, BUSY_S = 600 };

struct sending {
    struct cli *cli;
    int fd;
    uint64_t done, size;
};

const char *cli_run_find_helper(struct cli *cli)
{
    AUTO_FREE char *folder = machine_find_folder("libexec/mesos", UPLOAD_HELPER);
    return arena_printf(cli->arena, "%s/" UPLOAD_HELPER, folder);
}

const char *cli_run_locate_program(struct cli *cli, const char *directory, const char *program)
{
    char top[PATH_MAX], file[PATH_MAX];
    if (!text_starts_with(program, "../") &&
        faccessat(AT_FDCWD, arena_printf(cli->arena, "%s/%s", directory, program), F_OK,
                  AT_SYMLINK_NOFOLLOW) == 0)
        return program;
    if (realpath(directory, top) == NULL || realpath(program, file) == NULL ||
        !text_starts_with(file, top) || file[strlen(top)] != '/')
        return NULL;
    return arena_printf(cli->arena, ".%s", file + strlen(top));
}

// Packs the directory into a temporary file. It prefers /var/tmp, since /tmp is often in memory.
static int pack(struct cli *cli, const char *directory, int *ret_fd, struct error *err)
{
    const char *place = getenv("TMPDIR");
    if (place == NULL || access(place, W_OK) < 0)
        place = access("/var/tmp", W_OK) == 0 ? "/var/tmp" : "/tmp";
    char *name = arena_printf(cli->arena, "%s/mesos-upload-XXXXXX", place);
    AUTO_CLOSE int fd = mkostemp(name, O_CLOEXEC);
    if (fd < 0 || unlink(name) < 0)
        return error_errno(err, -errno, "Failed to create a file in %s. Set TMPDIR", place);
    const struct program_order order = {
        .arguments = (const char *[]){cli_run_find_helper(cli), "pack", directory, NULL},
        PROGRAM_FDS(-1, fd, PROGRAM_ERRORS),
    };
    AUTO_PROGRAM_RESULT struct program_result result = {0};
    int r = program_run(&order, &result, err);
    if (r < 0)
        return r;
    if (result.end == PROGRAM_SUCCEEDED) {
        *ret_fd = TAKE_FD(fd);
        return 0;
    }
    static const char probe[PIPE_BUF];
    if (write(fd, probe, sizeof(probe)) != (ssize_t)sizeof(probe))
        return error_set(err, -ENOSPC, "%s has no room for the archive. Set TMPDIR", place);
    return error_set(err, -EIO, "%s", cli_clean(cli->arena, text_trim(result.errors)));
}

static ssize_t read_archive(void *ctx, void *data, size_t size)
{
    struct sending *s = ctx;
    ssize_t got = pread(s->fd, data, size, (off_t)s->done);
    s->done += got > 0 ? (uint64_t)got : 0;
    cli_progress_bar(s->cli, s->done, s->size, "Uploading %uMB", (unsigned)(s->size >> 20) + 1);
    return got;
}

// The files of a project's job are the project's, so that colleagues can fetch its results.
static const char *name_owner(struct cli *cli, const char *target,
                              const struct json_tree *submission)
{
    const char *user = json_tree_text(json_tree_get(submission, "run"), "user");
    return owner_is_project(user) ? cli_access_query(cli, target, "owner", user) : target;
}

static int send_to(struct sending *s, const char *agent_id, struct json_tree *submission,
                   struct error *err)
{
    struct cli *cli = s->cli;
    struct address agent;
    struct cli_answer answer;
    struct cli_request request = {.method = "PUT",
                                  .address = &agent,
                                  .target = name_owner(cli, "/uploads", submission),
                                  .content_type = "application/gzip",
                                  .body_size = s->size,
                                  .silence_s = SILENCE_S,
                                  .read_body = read_archive,
                                  .ctx = s};
    int r = cli_find_agent_address(cli, agent_id, &agent, err);
    if (r != 0)
        return r;
    for (double deadline = cli_now() + BUSY_S;; usleep(BUSY_PAUSE_US)) {
        s->done = 0;
        answer = (struct cli_answer){0};
        r = cli_agent_ask(cli, &request, &answer, err);
        if (answer.status != 429 || cli_now() > deadline)
            break;
        cli_progress(cli, "Waiting for other uploads");
    }
    cli_progress_end();
    if (answer.status == 404)
        return error_set(err, CLI_ERROR_FAILED,
                         "Its agent is of Apache Mesos, which takes no uploads");
    if (r != 0)
        return r;
    struct json_tree *upload = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
    const char *id = text_trim(arena_strdup(cli->arena, answer.body));
    json_tree_set(upload, "id", json_tree_new(cli->arena, JSON_TREE_TEXT, id));
    json_tree_set(upload, "agentId", json_tree_new(cli->arena, JSON_TREE_TEXT, agent_id));
    json_tree_set(submission, "upload", upload);
    return 0;
}

// Lower is better; -1: the node cannot take an upload.
static int rate_node(const struct json_tree *node)
{
    const char *state = json_tree_text(node, "state");
    if (strcmp(state, "unreachable") == 0 || !json_tree_has(node, "id"))
        return -1;
    return strcmp(state, "active") != 0 || json_tree_has(node, "unavailability");
}

// Nodes that will stay come first, in a random order.
static int send_to_any(struct sending *s, const struct json_tree *nodes,
                       struct json_tree *submission, struct error *err)
{
    struct arena *arena = s->cli->arena;
    const struct json_tree **left = arena_calloc(arena, nodes->count + 1, sizeof(*left));
    int r = error_set(err, CLI_ERROR_FAILED, "No node is up that could keep the directory");
    for (int rating = 0, tried = 0; rating <= 1; rating++) {
        size_t count = 0;
        JSON_TREE_FOREACH (nodes, node)
            if (rate_node(node) == rating)
                left[count++] = node;
        for (; count > 0 && tried < NODES_TRIED_MAX; tried++) {
            size_t at = env_random_u64() % count;
            if ((r = send_to(s, json_tree_text(left[at], "id"), submission, err)) == 0)
                return 0;
            r = cli_wrap(err, r, "Cannot upload the directory to %s",
                         cli_clean(arena, json_tree_text(left[at], "name")));
            left[at] = left[--count];
        }
    }
    return r;
}

int cli_run_upload(struct cli *cli, const char *directory, struct json_tree *submission,
                   struct error *err)
{
    AUTO_CLOSE int fd = -1;
    struct json_tree *answer;
    if (pack(cli, directory, &fd, err) < 0)
        return cli_wrap(err, CLI_ERROR_USAGE, "Cannot copy '%s'", directory);
    struct sending s = {.cli = cli, .fd = fd, .size = (uint64_t)lseek(fd, 0, SEEK_END)};
    int r = cli_app_ask(cli, "GET", "/v1/queue/nodes", NULL, &answer, err);
    return r != 0 ? r : send_to_any(&s, json_tree_get(answer, "nodes"), submission, err);
}

void cli_run_withdraw_upload(struct cli *cli, const struct json_tree *submission)
{
    int status = cli->status;
    if (!json_tree_has(submission, "upload") || status / 100 != 4)
        return;
    const struct json_tree *upload = json_tree_get(submission, "upload");
    struct address agent;
    struct cli_answer answer;
    struct error ignored; // the upload also expires
    struct cli_request request = {
        .method = "DELETE",
        .address = &agent,
        .target =
            name_owner(cli, cli_access_query(cli, "/uploads", "id", json_tree_text(upload, "id")),
                       submission)};
    if (cli_find_agent_address(cli, json_tree_text(upload, "agentId"), &agent, &ignored) == 0)
        (void)cli_agent_ask(cli, &request, &answer, &ignored);
    cli->status = status;
}
