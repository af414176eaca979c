// SPDX-License-Identifier: Apache-2.0
//
// Runs mesos-volume-archive, and moves bytes through a pipe to or from it. The pipe's limit and the
// callers' pauses keep the memory constant.

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agentd/volumes/volumes.h"
#include "base/check.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/archive/volume_archive.h"
#include "env/program.h"

enum { PIPE_SIZE = 1 << 20, READ_SIZE = 256 * 1024, QUEUED_SIZE_MAX = 256 * 1024 };

static const char *const verbs[] = {"export", "import", "send", "receive"};

static bool takes_input(const struct transfer *t)
{
    return t->kind == TRANSFER_IMPORT || t->kind == TRANSFER_RECEIVE;
}

// ---- the end ----

static void free_handle(uv_handle_t *handle)
{
    mem_free(handle);
}

static void close_pipe(struct transfer *t)
{
    if (t->poll == NULL)
        return;
    uv_close((uv_handle_t *)TAKE_PTR(t->poll), free_handle);
    close(TAKE_FD(t->fd));
    buf_free(&t->queued);
}

// Logs a failed transfer. The text is escaped, since it may quote a user's file name.
static void log_job_failure(const struct transfer *t)
{
    if (t->status == 200 || t->status == 404)
        return;
    AUTO_BUF struct buf text = BUF_INIT;
    text_put_visible(&text, t->err.text);
    log_warning("Failed to %s a job's files for '%s': %s", verbs[t->kind], t->owner, text.data);
}

static void end(struct transfer *t)
{
    close_pipe(t);
    moment_leave(t);
    list_remove(&t->link);
    if (t->is_of_job)
        log_job_failure(t);
    else if (t->status == 200)
        log_info("Finished: %s of the volume at '%s'", verbs[t->kind], t->path);
    else
        log_warning("Failed to %s the volume at '%s': %s", verbs[t->kind], t->path, t->err.text);
    t->on_end(t, t->status, t->err.text);
    mem_free(t->path);
    mem_free(t->owner);
    mem_free(t);
}

void transfer_abort(struct transfer *t, int status, const char *text)
{
    t->program = program_cancel(t->program);
    t->status = status;
    error_set(&t->err, -ECANCELED, "%s", text);
    end(t);
}

static int status_of(const struct program_result *result)
{
    switch (WIFEXITED(result->status) ? WEXITSTATUS(result->status) : -1) {
    case 0:
        return 200;
    case VOLUME_EXIT_BAD_ARCHIVE:
        return 400;
    case VOLUME_EXIT_DENIED:
        return 403;
    case VOLUME_EXIT_MISSING:
        return 404;
    case VOLUME_EXIT_CONFLICT:
        return 409;
    case VOLUME_EXIT_TOO_LARGE:
        return 413;
    case VOLUME_EXIT_UNMOVABLE:
        return 422;
    case VOLUME_EXIT_DISK_AWAY:
        return 503;
    case VOLUME_EXIT_NO_ROOM:
        return 507;
    default:
        return 500;
    }
}

static void on_helper_ended(void *ctx, struct program_result *result)
{
    struct transfer *t = ctx;
    const char *text = text_trim(result->errors);
    t->program = NULL;
    t->status = status_of(result);
    error_set(&t->err, -EIO, "%s", text[0] != '\0' ? text : "mesos-volume-archive was killed");
    if (t->status != 200 || takes_input(t) || t->poll == NULL)
        end(t); // or else the pipe still has output
}

// ---- the pipe ----

static void on_readable(uv_poll_t *poll, int status, int events)
{
    (void)status, (void)events;
    static char data[READ_SIZE];
    struct transfer *t = poll->data;
    ssize_t size = read(t->fd, data, sizeof(data));
    t->sent += size > 0 ? (size_t)size : 0;
    if (size > 0)
        t->on_output(t, data, (size_t)size);
    else if (size < 0 && errno != EAGAIN && errno != EINTR)
        transfer_abort(t, 500, "Failed to read from mesos-volume-archive");
    else if (size == 0 && t->program == NULL)
        end(t);
    else if (size == 0)
        close_pipe(t);
}

void transfer_pause_output(struct transfer *t, bool is_paused)
{
    if (t->poll != NULL)
        CHECK((is_paused ? uv_poll_stop(t->poll)
                         : uv_poll_start(t->poll, UV_READABLE, on_readable)) == 0);
}

static void on_writable(uv_poll_t *poll, int status, int events)
{
    (void)events;
    struct transfer *t = poll->data;
    ssize_t size = write(t->fd, t->queued.data + t->written, t->queued.size - t->written);
    if (status < 0 || (size < 0 && errno != EAGAIN && errno != EINTR)) {
        close_pipe(t); // the helper has ended, and tells why
        return;
    }
    t->written += size > 0 ? (size_t)size : 0;
    if (t->written < t->queued.size)
        return;
    buf_clear(&t->queued);
    t->written = 0;
    uv_poll_stop(poll);
    if (t->is_input_over)
        close_pipe(t);
    else
        t->on_drained(t);
}

bool transfer_write(struct transfer *t, const void *data, size_t size)
{
    if (t->poll == NULL)
        return true;
    if (size == 0)
        return false;
    // Small pieces are joined until the next turn, which spares the helper most wake-ups.
    if (t->queued.size == 0)
        CHECK(uv_poll_start(t->poll, UV_WRITABLE, on_writable) == 0);
    buf_append(&t->queued, data, size);
    return t->queued.size > QUEUED_SIZE_MAX;
}

void transfer_end_input(struct transfer *t)
{
    t->is_input_over = true;
    if (t->queued.size == 0)
        close_pipe(t);
}

// ---- the start ----

static int run_helper(struct transfer *t, const char *const *arguments, int fd, int socket_fd,
                      struct error *err)
{
    const struct program_order program = {
        .arguments = arguments,
        PROGRAM_FDS(takes_input(t) ? fd : socket_fd, takes_input(t) ? -1 : fd, PROGRAM_ERRORS),
    };
    return program_start(t->daemon->env, &program, on_helper_ended, t, &t->program, err);
}

static int start_helper(struct transfer *t, const struct transfer_order *order, int fd,
                        int socket_fd, struct error *err)
{
    const struct agent_daemon *d = t->daemon;
    const struct agent_volume *volume = order->volume;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    // As a launch does (container/container_volumes.c).
    bool is_exposed = acls_has_roster(d->agent->options.acls) && !agent_path_is_named(volume->path);
    bool closes = is_exposed && volume->user != NULL && strcmp(volume->user, "root") != 0;
    const char *const arguments[] = {
        arena_printf(arena, "%s/mesos-volume-archive", d->launcher_dir),
        verbs[t->kind],
        d->work_dir,
        volume->path,
        volume->user != NULL ? volume->user : "",
        arena_printf(arena, "%.0f", volume->size_mb * 1024 * 1024),
        arena_printf(arena, "%" PRIu64, order->length),
        volume->is_mount ? "mount" : "",
        volume->is_copy ? "copy" : "",
        order->is_members ? "member" : "",
        order->replaces ? "replace" : "",
        order->moment_total > 0 ? "live" : "",
        closes ? "close" : "",
        is_exposed ? "stay-closed" : "",
        arena_printf(arena, "ids=%" PRIu32, agent_find_first_id(d->agent, volume->user)),
        NULL,
    };
    return run_helper(t, arguments, fd, socket_fd, err);
}

int transfer_start(struct agent_daemon *d, struct transfer *t, const struct transfer_order *order,
                   struct error *err)
{
    int fds[2];
    if (pipe2(fds, O_CLOEXEC) < 0)
        return error_errno(err, -errno, "Failed to create a pipe");
    AUTO_CLOSE int own = fds[takes_input(t) ? 1 : 0];
    AUTO_CLOSE int helpers = fds[takes_input(t) ? 0 : 1];
    (void)fcntl(own, F_SETPIPE_SZ, PIPE_SIZE);
    int ends[2] = {-1, -1};
    if (order->moment_total > 0 && socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0)
        return error_errno(err, -errno, "Failed to create a socket");
    AUTO_CLOSE int own_socket = ends[0];
    AUTO_CLOSE int helpers_socket = ends[1];
    t->daemon = d;
    t->is_of_job = order->arguments != NULL;
    int r = t->is_of_job ? run_helper(t, order->arguments, helpers, -1, err)
                         : start_helper(t, order, helpers, helpers_socket, err);
    if (r < 0)
        return r;
    t->fd = TAKE_FD(own);
    t->path = mem_strdup(t->is_of_job ? "" : order->volume->path);
    t->is_members = order->is_members;
    t->owner = mem_strdup(t->is_of_job ? order->owner : order->volume->user);
    t->poll = mem_zalloc(sizeof(*t->poll));
    CHECK(uv_poll_init(env_loop(d->env), t->poll, t->fd) == 0); // it also sets O_NONBLOCK
    t->poll->data = t;
    t->is_live = order->moment_total > 0;
    list_append(&d->contents->transfers, &t->link);
    if (t->is_live)
        moment_join(t, order, TAKE_FD(own_socket));
    if (!takes_input(t))
        transfer_pause_output(t, false);
    return 0;
}

// ---- all transfers ----

struct transfer *transfer_find(const struct agent_daemon *d, const char *path,
                               enum transfer_kind kind)
{
    LIST_FOREACH (&d->contents->transfers, struct transfer, link, t) {
        if (t->kind == kind && strcmp(t->path, path) == 0)
            return t;
    }
    return NULL;
}

int agent_contents_claim(void *ctx, const char *path, struct error *err)
{
    struct agent_daemon *d = ctx;
    if (transfer_find(d, path, TRANSFER_IMPORT) != NULL)
        return error_set(err, -EBUSY, "An archive is being imported into the volume at '%s'", path);
    if (routes_are_sealing(d, path))
        return error_set(err, -EBUSY, "The volume at '%s' is being sealed for a move", path);
    LIST_FOREACH (&d->contents->transfers, struct transfer, link, t) {
        if (t->must_be_unused && strcmp(t->path, path) == 0)
            transfer_abort(t, 409, "A task has got the volume during the export");
    }
    return 0;
}

void agent_contents_forget(struct agent_daemon *d, const char *path)
{
    LIST_FOREACH (&d->contents->transfers, struct transfer, link, t) {
        if (strcmp(t->path, path) == 0)
            transfer_abort(t, 409, "The volume was destroyed");
    }
    copy_forget(d, path);
    mem_free(map_remove(&d->contents->records, path));
}

void agent_contents_new(struct agent_daemon *d)
{
    d->contents = mem_zalloc(sizeof(*d->contents));
    list_init(&d->contents->transfers);
    list_init(&d->contents->jobs);
    text_format(d->contents->run, sizeof(d->contents->run), "%016" PRIx64, env_random_u64());
}

void agent_contents_free(struct agent_daemon *d)
{
    struct agent_contents *contents = d->contents;
    LIST_FOREACH (&contents->transfers, struct transfer, link, t) {
        transfer_abort(t, 503, "The agent is stopping");
    }
    env_work_forget(contents->recording);
    struct map *maps[] = {&contents->copy_failures, &contents->records};
    for (size_t i = 0; i < ARRAY_COUNT(maps); i++) {
        MAP_FOREACH (maps[i], entry)
            mem_free(entry->value);
        map_free(maps[i]);
    }
    mem_free(TAKE_PTR(d->contents));
}
