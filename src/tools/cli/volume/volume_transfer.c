// SPDX-License-Identifier: Apache-2.0

#include "cli/volume/volume_transfer.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zlib.h>

#include "base/compression.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "remote/cli_progress.h"

// After an import's last byte, the agent syncs the new content and deletes the old.
#define SILENCE_S 3600
#define LIVE_SILENCE_S (24 * 3600) // before its first byte, the agent copies the whole volume
#define PROGRESS_INTERVAL_S 0.2

enum { BUFFER_SIZE = 128 * 1024, RELEASE_S = 8, RELEASE_PAUSE_US = 300000 };

struct stream {
    struct cli *cli;
    const char *verb;
    int fd;
    gzFile out;           // of an export
    uint64_t done, total; // bytes; `total` is 0 if it is unknown
    double shown;         // when the progress was
    int code;             // of a failure to read or write the file
};

static void count(struct stream *s, size_t size)
{
    s->done += size;
    if (cli_now() < s->shown + PROGRESS_INTERVAL_S)
        return;
    s->shown = cli_now();
    double megabytes = (double)s->done / (1024 * 1024);
    if (s->total > 0)
        cli_progress_bar(s->cli, s->done, s->total, "%s: %.0fMB", s->verb, megabytes);
    else
        cli_progress(s->cli, "%s: %.0fMB", s->verb, megabytes);
}

// A task's container goes a moment after the task has ended. Returns whether to ask again for that.
static bool awaits_release(struct stream *s, const struct cli_volume_transfer *transfer, int status,
                           double deadline)
{
    if (status != 409 || !transfer->is_unused || cli_now() > deadline)
        return false;
    if (s->done > 0 && (s->out != NULL || lseek(s->fd, -(off_t)s->done, SEEK_CUR) < 0))
        return false;
    s->done = 0;
    usleep(RELEASE_PAUSE_US);
    return true;
}

static int ask(struct stream *s, const struct cli_volume_transfer *transfer, const char *option,
               struct cli_request *request, struct error *err)
{
    AUTO_BUF struct buf target = BUF_INIT;
    buf_puts(&target, "/volumes/archive?id=");
    text_percent_encode(&target, transfer->id);
    buf_puts(&target, option);
    request->address = transfer->agent;
    request->target = target.data;
    request->silence_s = transfer->moment != NULL ? LIVE_SILENCE_S : SILENCE_S;
    request->ctx = s;
    struct cli_answer answer;
    double deadline = cli_now() + RELEASE_S;
    int r;
    do {
        answer = (struct cli_answer){0};
        r = cli_agent_ask(s->cli, request, &answer, err);
    } while (r != 0 && awaits_release(s, transfer, (int)answer.status, deadline));
    cli_progress_end();
    if (r == 0)
        return 0;
    if (s->code < 0) {
        error_errno(err, s->code, "Failed to %s '%s'", s->out != NULL ? "write" : "read",
                    transfer->file);
        return cli_wrap(err, CLI_ERROR_FAILED, "%s has stopped", s->verb);
    }
    if (answer.has_begun) {
        return error_set(
            err, CLI_ERROR_FAILED,
            "The export broke off after %s, so the archive is not whole. %s. The log of "
            "the agent on %s has the cause",
            cli_text_bytes(s->cli->arena, s->done),
            transfer->moment != NULL
                ? "The volume's disk may lack the room for a copy"
                : "A task may have got the volume, or a file may be unreadable",
            transfer->agent->host);
    }
    if (answer.status == 409 && transfer->moment != NULL && !transfer->is_unused)
        return error_set(err, r, "The agent on %s needs an upgrade to pause tasks for an export",
                         transfer->agent->host);
    if (answer.status == 404)
        return cli_wrap(err, r, "The agent on %s lacks the volume", transfer->agent->host);
    return r;
}

// ---- export ----

static int write_data(void *ctx, const void *data, size_t size)
{
    struct stream *s = ctx;
    errno = EIO;
    if (size > 0 && gzwrite(s->out, data, (unsigned)size) == 0)
        return s->code = -errno;
    count(s, size);
    return 0;
}

static int fail_at(const char *file, struct error *err)
{
    return error_set(err, CLI_ERROR_FAILED, "Failed to write '%s': %s", file, strerror(errno));
}

static int download(struct stream *s, const struct cli_volume_transfer *transfer, struct error *err)
{
    bool is_packed = compression_of_name(transfer->file) != NULL;
    s->out = gzdopen(dup(s->fd), is_packed ? "wb1" : "wbT");
    if (s->out == NULL)
        return fail_at(transfer->file, err);
    gzbuffer(s->out, BUFFER_SIZE);
    struct cli_request request = {.method = "GET", .on_data = write_data};
    // An agent of 0.6.0 would take live=true, and copy file by file. It ignores these.
    AUTO_BUF struct buf option = BUF_INIT;
    if (transfer->moment != NULL) {
        buf_puts(&option, "&moment=");
        text_percent_encode(&option, transfer->moment);
        buf_puts(&option, "&of=");
        text_percent_encode(&option, transfer->moment_total);
    }
    int r = ask(s, transfer, option.data ?: "", &request, err);
    return gzclose(s->out) != Z_OK && r == 0 ? fail_at(transfer->file, err) : r;
}

static int refuse_existing(const char *file, struct error *err)
{
    return error_set(err, CLI_ERROR_FAILED, "'%s' exists. Name another file, or give --replace",
                     file);
}

static int give_name(const char *temporary, const struct cli_volume_transfer *transfer,
                     struct error *err)
{
    const char *file = transfer->file;
    if (!transfer->replaces &&
        renameat2(AT_FDCWD, temporary, AT_FDCWD, file, RENAME_NOREPLACE) == 0)
        return 0;
    if (!transfer->replaces && access(file, F_OK) == 0) // NFS does not know that flag
        return refuse_existing(file, err);
    return rename(temporary, file) < 0 ? fail_at(file, err) : 0;
}

// Where the file system allows it, the file has no name meanwhile, so that a kill leaves nothing.
static int download_to_file(struct stream *s, const struct cli_volume_transfer *transfer,
                            struct error *err)
{
    const char *file = transfer->file;
    AUTO_FREE char *copy = mem_strdup(file);
    AUTO_FREE char *temporary = mem_printf("%s.part-%d", file, (int)getpid());
    const char *directory = dirname(copy);
    AUTO_CLOSE int fd = open(directory, O_WRONLY | O_TMPFILE | O_CLOEXEC, 0600);
    bool has_name = fd < 0;
    if (has_name && (fd = open(temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600)) < 0)
        return fail_at(file, err);
    s->fd = fd;
    int r = download(s, transfer, err);
    if (r == 0 && fsync(fd) < 0)
        r = fail_at(file, err);
    if (r == 0 && !has_name) {
        AUTO_FREE char *same = mem_printf("/proc/self/fd/%d", fd);
        has_name = linkat(AT_FDCWD, same, AT_FDCWD, temporary, AT_SYMLINK_FOLLOW) == 0;
        r = has_name ? 0 : fail_at(file, err);
    }
    if (r == 0)
        r = give_name(temporary, transfer, err);
    if (r < 0 && has_name)
        (void)unlink(temporary);
    AUTO_CLOSE int directory_fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return r == 0 && directory_fd >= 0 && fsync(directory_fd) < 0 && errno != EINVAL
               ? fail_at(file, err)
               : r;
}

static int export_to(struct stream *s, const struct cli_volume_transfer *transfer,
                     struct error *err)
{
    const char *file = transfer->file;
    const char *program = compression_of_name(file);
    struct stat there;
    if (program != NULL && strcmp(program, "gzip") != 0)
        return error_set(
            err, CLI_ERROR_USAGE,
            "An export is a .tar or a .tar.gz file. For %s, give - as the file, and use a pipe",
            program);
    if (strcmp(file, "-") == 0) {
        return isatty(s->fd)
                   ? error_set(err, CLI_ERROR_USAGE,
                               "Standard output is a terminal. Name a file, or use a pipe")
                   : download(s, transfer, err);
    }
    if (stat(file, &there) < 0)
        return download_to_file(s, transfer, err);
    if (S_ISDIR(there.st_mode))
        return error_set(err, CLI_ERROR_USAGE, "'%s' is a directory. Name a file in it", file);
    if (S_ISFIFO(there.st_mode) || S_ISCHR(there.st_mode)) { // such as /dev/stdout
        AUTO_CLOSE int fd = s->fd = open(file, O_WRONLY | O_CLOEXEC);
        return fd < 0 ? fail_at(file, err) : download(s, transfer, err);
    }
    return transfer->replaces ? download_to_file(s, transfer, err) : refuse_existing(file, err);
}

int cli_volume_export(struct cli *cli, const struct cli_volume_transfer *transfer,
                      uint64_t *ret_bytes, struct error *err)
{
    struct stream s = {.cli = cli, .verb = "Exporting", .fd = STDOUT_FILENO};
    int r = export_to(&s, transfer, err);
    if (r == 0 && ret_bytes != NULL)
        *ret_bytes = s.done;
    return r;
}

// ---- import ----

static ssize_t read_data(void *ctx, void *data, size_t size)
{
    struct stream *s = ctx;
    ssize_t got;
    while ((got = read(s->fd, data, size)) < 0 && errno == EINTR) {
    }
    if (got < 0)
        return s->code = -errno;
    count(s, (size_t)got);
    return got;
}

int cli_volume_import(struct cli *cli, const struct cli_volume_transfer *transfer,
                      uint64_t *ret_bytes, struct error *err)
{
    const char *file = transfer->file;
    AUTO_CLOSE int fd =
        strcmp(file, "-") == 0 ? dup(STDIN_FILENO) : open(file, O_RDONLY | O_CLOEXEC);
    struct stat there;
    if (fd < 0 || fstat(fd, &there) < 0)
        return error_set(err, CLI_ERROR_USAGE, "Failed to open '%s': %s", file, strerror(errno));
    if (S_ISDIR(there.st_mode)) {
        return error_set(err, CLI_ERROR_USAGE,
                         "'%s' is a directory. Pipe `tar -C DIRECTORY -cf - .` into this command, "
                         "and give - as the file",
                         file);
    }
    if (isatty(fd))
        return error_set(err, CLI_ERROR_USAGE,
                         "Standard input is a terminal. Name a file, or use a pipe");
    struct stream s = {.cli = cli, .verb = "Importing", .fd = fd};
    off_t start = S_ISREG(there.st_mode) ? lseek(fd, 0, SEEK_CUR) : -1;
    if (start >= 0 && start < there.st_size)
        s.total = (uint64_t)(there.st_size - start);
    struct cli_request request = {.method = "PUT",
                                  .content_type = "application/x-tar",
                                  .read_body = read_data,
                                  .body_size = s.total};
    int r = ask(&s, transfer, transfer->replaces ? "&replace=true" : "", &request, err);
    if (r == 0 && ret_bytes != NULL)
        *ret_bytes = s.done;
    return r;
}
