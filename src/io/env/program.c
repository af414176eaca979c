// SPDX-License-Identifier: Apache-2.0

#include "env/program.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "env/clock.h"
#include "env/env_internal.h"

enum { FDS_MAX = 8, READ_STEP = 16 * 1024, FILE_SIZE_MAX = 16 << 20, KILL_WAIT_MS = 1000 };

// The program's output, or its errors.
struct stream {
    int fd; // -1: not used, or at its end
    bool is_pipe;
    size_t size_max;
    struct buf text;
    uv_poll_t *poll; // of a pipe on the loop; freed by its close callback
};

struct program {
    struct env *env; // NULL in program_run
    struct env_child *child;
    char name[32]; // of its file, for the log
    pid_t pid;
    int pidfd; // in program_run only
    struct stream output, errors;
    struct timer timeout;
    program_end_fn *on_end;
    void *ctx;
};

int program_open_memory(const void *data, size_t size, int *ret_fd, struct error *err)
{
    AUTO_CLOSE int fd = memfd_create("meseta", MFD_CLOEXEC);
    if (fd < 0)
        return error_errno(err, -errno, "Failed to create a memory file");
    for (size_t done = 0; done < size;) {
        ssize_t n = pwrite(fd, (const char *)data + done, size - done, (off_t)done);
        if (n < 0 && errno != EINTR)
            return error_errno(err, -errno, "Failed to write a memory file");
        done += n > 0 ? (size_t)n : 0;
    }
    *ret_fd = TAKE_FD(fd);
    return 0;
}

// ---- streams ----

// Returns the descriptor that the program writes to; the caller closes it only if it is a pipe.
static int stream_open(struct stream *s, size_t size_max, int *ret_fd, struct error *err)
{
    int ends[2];
    s->is_pipe = size_max > 0;
    s->size_max = s->is_pipe ? size_max : FILE_SIZE_MAX;
    if (!s->is_pipe) {
        int r = program_open_memory(NULL, 0, &s->fd, err);
        *ret_fd = s->fd;
        return r;
    }
    if (pipe2(ends, O_CLOEXEC) < 0)
        return error_errno(err, -errno, "Failed to create a pipe");
    fcntl(ends[0], F_SETFL, O_NONBLOCK); // the program's end still blocks, as programs expect
    s->fd = ends[0];
    *ret_fd = ends[1];
    return 0;
}

static void on_poll_closed(uv_handle_t *handle)
{
    mem_free(handle);
}

static void stream_close(struct stream *s)
{
    if (s->poll != NULL)
        uv_close((uv_handle_t *)TAKE_PTR(s->poll), on_poll_closed);
    fd_close_at(&s->fd);
    s->fd = -1;
}

// Reads what is there. Beyond the limit it reads once and drops the bytes, so that a program that
// never stops printing neither blocks nor holds up the caller.
static void stream_read(struct stream *s)
{
    struct buf *text = &s->text;
    for (bool is_full = text->size > s->size_max; s->fd >= 0;) {
        buf_reserve(text, READ_STEP);
        char *at = text->data + text->size;
        ssize_t n = s->is_pipe ? read(s->fd, at, READ_STEP)
                               : pread(s->fd, at, READ_STEP, (off_t)text->size);
        text->size += n > 0 && !is_full ? (size_t)n : 0;
        text->data[text->size] = '\0';
        if (n == 0 && s->is_pipe)
            stream_close(s);
        if (n <= 0 || text->size > s->size_max)
            return;
    }
}

// Returns false if the output has exceeded its limit.
static bool read_streams(struct program *p)
{
    stream_read(&p->output);
    stream_read(&p->errors);
    return !p->output.is_pipe || p->output.text.size <= p->output.size_max;
}

// ---- start and end ----

static struct program *program_free(struct program *p)
{
    if (p->env != NULL)
        env_timer_cancel(p->env, &p->timeout);
    if (p->child != NULL)
        env_child_detach(p->child);
    fd_close_at(&p->pidfd);
    stream_close(&p->output);
    stream_close(&p->errors);
    if (p->output.text.data != NULL)
        explicit_bzero(p->output.text.data, p->output.text.size);
    buf_free(&p->output.text);
    buf_free(&p->errors.text);
    mem_free(p);
    return NULL;
}

void program_result_free(struct program_result *result)
{
    if (result->output != NULL)
        explicit_bzero(result->output, result->output_size);
    mem_free(result->output);
    mem_free(result->errors);
}

// A caller may try again, or pass the failure on to a task. The operator must still learn of it.
static void log_crash(const struct program *p, int status)
{
    static const int crashes[] = {SIGABRT, SIGSEGV, SIGBUS, SIGILL, SIGFPE};
    for (size_t i = 0; i < ARRAY_COUNT(crashes); i++)
        if (WIFSIGNALED(status) && WTERMSIG(status) == crashes[i])
            log_error("Program %s crashed with signal %d (process %d)", p->name, crashes[i],
                      (int)p->pid);
}

// `status` is negative if the program is still running: it has timed out or printed too much.
static void take_result(struct program *p, int status, struct program_result *result)
{
    result->end = !read_streams(p) ? PROGRAM_OVERFLOWED
                  : status < 0     ? PROGRAM_TIMED_OUT
                  : status != 0    ? PROGRAM_FAILED
                                   : PROGRAM_SUCCEEDED;
    if (status < 0)
        (void)kill(-p->pid, SIGKILL);
    else
        log_crash(p, status);
    result->status = status < 0 ? SIGKILL : status;
    result->output_size = p->output.text.size;
    result->output = buf_take(&p->output.text);
    result->errors = buf_take(&p->errors.text);
}

static void finish(struct program *p, int status)
{
    AUTO_PROGRAM_RESULT struct program_result result = {0};
    program_end_fn *on_end = p->on_end;
    void *ctx = p->ctx;
    take_result(p, status, &result);
    program_free(p);
    on_end(ctx, &result);
}

static void on_child_exit(void *ctx, pid_t pid, int status)
{
    struct program *p = ctx;
    (void)pid;
    p->child = NULL;
    finish(p, status);
}

// Returns NULL if the program does not start; *ret_code says why.
static struct program *spawn(struct env *env, const struct program_order *order, int *ret_code,
                             struct error *err)
{
    struct program *p = mem_zalloc(sizeof(*p));
    p->env = env;
    p->pidfd = p->output.fd = p->errors.fd = -1;
    int fds[FDS_MAX] = {PROGRAM_INPUT, PROGRAM_OUTPUT, PROGRAM_ERRORS};
    const struct env_spawn child = {
        .file = order->file != NULL ? order->file : order->arguments[0],
        .arguments = (char *const *)(uintptr_t)order->arguments,
        .environment = order->environment,
        .fds = fds,
        .fd_count = order->fds != NULL ? order->fd_count : 3,
        .new_session = true,
        .end_signal = env == NULL ? SIGKILL : 0,
    };
    CHECK(child.fd_count <= FDS_MAX);
    const char *slash = strrchr(child.file, '/');
    snprintf(p->name, sizeof(p->name), "%s", slash != NULL ? slash + 1 : child.file);
    AUTO_CLOSE int input = -1;
    int output = -1, errors = -1;
    int r = order->input != NULL ? program_open_memory(order->input, order->input_size, &input, err)
                                 : 0;
    for (size_t i = 0; i < child.fd_count && r == 0; i++) {
        int fd = order->fds != NULL ? order->fds[i] : fds[i];
        if (fd == PROGRAM_OUTPUT && output < 0)
            r = stream_open(&p->output, order->output_size_max, &output, err);
        else if (fd == PROGRAM_ERRORS && errors < 0)
            r = stream_open(&p->errors, order->output_size_max, &errors, err);
        fds[i] = fd == PROGRAM_INPUT    ? input
                 : fd == PROGRAM_OUTPUT ? output
                 : fd == PROGRAM_ERRORS ? errors
                                        : fd;
    }
    if (r == 0) {
        r = env != NULL ? env_spawn(env, &child, on_child_exit, p, &p->pid, &p->child, err)
                        : env_child_start(&child, &p->pid, &p->pidfd, err);
    }
    if (order->output_size_max > 0) {
        fd_close_at(&output);
        fd_close_at(&errors);
    }
    *ret_code = r;
    return r == 0 ? p : program_free(p);
}

// ---- on the loop ----

static void on_readable(uv_poll_t *poll, int status, int events)
{
    (void)status;
    (void)events;
    if (!read_streams(poll->data))
        finish(poll->data, -1);
}

static void on_timeout(struct timer *timer, struct instant)
{
    finish(CONTAINER_OF(timer, struct program, timeout), -1);
}

static void watch(struct program *p, struct stream *s)
{
    if (!s->is_pipe)
        return;
    s->poll = mem_zalloc(sizeof(*s->poll));
    CHECK(uv_poll_init(env_loop(p->env), s->poll, s->fd) == 0);
    s->poll->data = p;
    CHECK(uv_poll_start(s->poll, UV_READABLE, on_readable) == 0);
}

int program_start(struct env *env, const struct program_order *order, program_end_fn *on_end,
                  void *ctx, struct program **ret_program, struct error *err)
{
    int r;
    struct program *p = spawn(env, order, &r, err);
    if (p == NULL)
        return r;
    p->on_end = on_end;
    p->ctx = ctx;
    p->timeout.run = on_timeout;
    if (order->timeout_ns > 0)
        env_timeout_set(env, &p->timeout, order->timeout_ns);
    watch(p, &p->output);
    watch(p, &p->errors);
    *ret_program = p;
    return 0;
}

struct program *program_cancel(struct program *program)
{
    if (program != NULL)
        (void)kill(-program->pid, SIGKILL);
    return program_detach(program);
}

struct program *program_detach(struct program *program)
{
    return program != NULL ? program_free(program) : NULL;
}

pid_t program_pid(const struct program *program)
{
    return program->pid;
}

const char *program_errors(struct program *program)
{
    stream_read(&program->errors);
    return program->errors.text.data != NULL ? program->errors.text.data : "";
}

// ---- without a loop ----

static volatile sig_atomic_t running; // the process group that program_run waits for, or 0

void program_kill_running(void)
{
    if (running > 0)
        (void)kill(-running, SIGKILL);
}

int program_run(const struct program_order *order, struct program_result *ret_result,
                struct error *err)
{
    int r, status = -1;
    struct program *p = spawn(NULL, order, &r, err);
    if (p == NULL)
        return r;
    running = p->pid;
    int64_t deadline = order->timeout_ns > 0
                           ? time_add(env_read_clock(CLOCK_MONOTONIC), order->timeout_ns)
                           : INT64_MAX;
    struct pollfd polls[3] = {{p->pidfd, POLLIN, 0}, {-1, POLLIN, 0}, {-1, POLLIN, 0}};
    while (polls[0].revents == 0 && read_streams(p)) {
        int64_t left_ms = (deadline - env_read_clock(CLOCK_MONOTONIC)) / NS_PER_MS;
        if (left_ms < 0)
            break;
        polls[1].fd = p->output.is_pipe ? p->output.fd : -1;
        polls[2].fd = p->errors.is_pipe ? p->errors.fd : -1;
        (void)poll(polls, ARRAY_COUNT(polls), left_ms < INT32_MAX ? (int)left_ms + 1 : INT32_MAX);
    }
    if (polls[0].revents != 0 && waitpid(p->pid, &status, 0) < 0)
        status = SIGKILL; // SIGCHLD is ignored, so the real status is lost
    take_result(p, status, ret_result);
    // A process that hangs in a driver does not die even of SIGKILL; it is left unreaped.
    if (status < 0 && poll(polls, 1, KILL_WAIT_MS) > 0)
        (void)waitpid(p->pid, NULL, 0);
    running = 0;
    program_free(p);
    return 0;
}
