// SPDX-License-Identifier: Apache-2.0
//
// A plugin reads its configuration from a memory file, and what it prints is read as it comes. It
// has a process group of its own, by which it is killed together with the plugins that it called.
// What it leaves running in the background may hold its output open: nobody waits for that.

#include "container/network/cni_run.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/network/cni_result.h"
#include "container/order.h"

enum {
    COMPLAINT_SIZE_MAX = 500, // of its standard error, the beginning is told
    POLL_MS = 60 * 1000,
};

static volatile sig_atomic_t running; // its process group; 0: there is none

void cni_kill_running(void)
{
    if (running > 0)
        (void)kill(-running, SIGKILL);
}

char *cni_find_plugin(const char *path, const char *type)
{
    AUTO_FREE char *folders = mem_strdup(path);
    char *save = NULL;
    for (const char *folder = strtok_r(folders, ":", &save); folder != NULL;
         folder = strtok_r(NULL, ":", &save)) {
        char *file = mem_printf("%s/%s", folder, type);
        if (access(file, X_OK) == 0)
            return file;
        mem_free(file);
    }
    return NULL;
}

// ---- its process ----

struct run {
    const struct cni_call *call;
    const char *type;
    char *file;
    pid_t pid;
    int in, out, complaint, pidfd; // descriptors
    struct buf *answer;
    struct buf said;       // the beginning of what came on its standard error
    bool is_loud, is_slow; // it printed too much, or did not end in time
};

static int64_t now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static char **make_environment(const struct cni_call *call, struct arena *arena)
{
    const char *path = getenv("PATH"); // plugins look for iptables
    char **environment = arena_calloc(arena, 8, sizeof(*environment));
    size_t count = 0;
    environment[count++] = arena_printf(arena, "PATH=%s", path != NULL ? path : ORDER_PATH_DEFAULT);
    environment[count++] = arena_printf(arena, "CNI_COMMAND=%s", call->command);
    environment[count++] = arena_printf(arena, "CNI_CONTAINERID=%s", call->container_id);
    environment[count++] = arena_printf(arena, "CNI_IFNAME=%s", call->interface);
    environment[count++] = arena_printf(arena, "CNI_PATH=%s", call->path);
    if (call->ns != NULL)
        environment[count++] = arena_printf(arena, "CNI_NETNS=%s", call->ns);
    return environment;
}

static int start(struct run *run, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    char **environment = make_environment(run->call, arena);
    char *arguments[] = {run->file, NULL};
    int out[2], complaint[2];
    if (pipe2(out, O_CLOEXEC) < 0)
        return error_errno(err, -errno, "Failed to create a pipe");
    run->out = out[0];
    if (pipe2(complaint, O_CLOEXEC) < 0) {
        close(out[1]);
        return error_errno(err, -errno, "Failed to create a pipe");
    }
    run->complaint = complaint[0];
    fcntl(run->out, F_SETFL, O_NONBLOCK);
    fcntl(run->complaint, F_SETFL, O_NONBLOCK);
    pid_t parent = getpid();
    run->pid = fork();
    if (run->pid == 0) {
        setpgid(0, 0);
        if (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != parent ||
            dup2(run->in, STDIN_FILENO) < 0 || dup2(out[1], STDOUT_FILENO) < 0 ||
            dup2(complaint[1], STDERR_FILENO) < 0)
            _exit(127);
        signal(SIGTERM, SIG_DFL);
        signal(SIGPIPE, SIG_DFL);
        execve(run->file, arguments, environment);
        dprintf(STDERR_FILENO, "it cannot be executed: %s", strerror(errno));
        _exit(127);
    }
    int code = run->pid < 0 ? -errno : 0;
    close(out[1]);
    close(complaint[1]);
    if (code < 0)
        return error_errno(err, code, "Failed to start a process");
    setpgid(run->pid, run->pid);
    running = run->pid;
    run->pidfd = (int)syscall(SYS_pidfd_open, run->pid, 0);
    return run->pidfd < 0 ? error_errno(err, -errno, "Failed to watch a process") : 0;
}

// ---- what it prints ----

// Reads what there is, and closes at the end. False: it was more than there is room for.
static bool read_some(int *fd, struct buf *to)
{
    char data[16 * 1024];
    ssize_t n;
    bool fits = true;
    while (*fd >= 0 && (n = read(*fd, data, sizeof(data))) != 0) {
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0 && errno == EAGAIN)
            return fits;
        if (n < 0)
            break;
        size_t room = to->limit - to->size;
        buf_append(to, data, (size_t)n < room ? (size_t)n : room);
        fits = fits && (size_t)n <= room;
        if (!fits)
            return false; // who writes without end is not read without end
    }
    fd_close_at(fd);
    *fd = -1;
    return fits;
}

static void watch(struct run *run)
{
    int64_t deadline = now_ms() + run->call->patience_ms;
    bool has_ended = false;
    while (!has_ended && !run->is_loud && !run->is_slow) {
        int64_t left = deadline - now_ms();
        struct pollfd polls[] = {
            {.fd = run->pidfd, .events = POLLIN},
            {.fd = run->out, .events = POLLIN},
            {.fd = run->complaint, .events = POLLIN},
        };
        has_ended = poll(polls, ARRAY_COUNT(polls),
                         left <= 0        ? 0
                         : left < POLL_MS ? (int)left
                                          : POLL_MS) > 0 &&
                    polls[0].revents != 0;
        run->is_loud = !read_some(&run->out, run->answer);
        run->is_slow = !has_ended && left <= 0;
        (void)read_some(&run->complaint, &run->said);
    }
}

// ---- how it ended ----

// What it said where it did not say it as it should: on standard error, or anything at all.
static void put_last_words(const struct run *run, int status, struct buf *out)
{
    const struct buf *words = run->said.size > 0 ? &run->said : run->answer;
    AUTO_FREE char *text = mem_strndup(words->data != NULL ? words->data : "", COMPLAINT_SIZE_MAX);
    buf_printf(out, "it ended with %s %d", WIFEXITED(status) ? "status" : "signal",
               WIFEXITED(status) ? WEXITSTATUS(status) : WTERMSIG(status));
    if (text[0] != '\0') {
        buf_puts(out, ": ");
        text_put_visible(out, text_trim(text));
    }
}

static int judge(const struct run *run, int status, struct error *err)
{
    AUTO_BUF struct buf text = BUF_INIT;
    if (run->is_loud) {
        return error_set(err, -EFBIG,
                         "The CNI plugin '%s' printed more than 1 MiB (%s), and was killed",
                         run->type, run->call->command);
    }
    if (run->is_slow) {
        text_put_duration(&text, run->call->patience_ms * 1000000);
        return error_set(
            err, -ETIMEDOUT,
            "The CNI plugin '%s' did not end within %s (%s, --network_cni_timeout), and "
            "was killed",
            run->type, text.data, run->call->command);
    }
    if (WIFEXITED(status) && WEXITSTATUS(status) == 0)
        return 0;
    if (run->answer->size == 0 || !cni_error_put(run->answer->data, run->answer->size, &text))
        put_last_words(run, status, &text);
    return error_set(err, -EIO, "The CNI plugin '%s' failed (%s): %s", run->type,
                     run->call->command, text.data);
}

static int run_and_wait(struct run *run, struct error *err)
{
    int r = start(run, err);
    if (r == 0)
        watch(run);
    if (run->pid <= 0)
        return r;
    if (r < 0 || run->is_loud || run->is_slow)
        (void)kill(-run->pid, SIGKILL);
    int status = 0;
    while (waitpid(run->pid, &status, 0) < 0 && errno == EINTR) {
    }
    running = 0;
    return r == 0 ? judge(run, status, err) : r;
}

int cni_run(const struct cni_call *call, const struct cni_plugin *plugin, const char *previous,
            struct buf *answer, struct error *err)
{
    AUTO_BUF struct buf question = BUF_INIT;
    AUTO_FREE char *file = cni_find_plugin(call->path, plugin->type);
    AUTO_CLOSE int in = memfd_create("cni", MFD_CLOEXEC);
    if (file == NULL) {
        return error_set(err, -ENOENT,
                         "There is no CNI plugin '%s' in %s (--network_cni_plugins_dir)",
                         plugin->type, call->path);
    }
    cni_plugin_put(plugin, previous, &question);
    if (in < 0 || write(in, question.data, question.size) != (ssize_t)question.size ||
        lseek(in, 0, SEEK_SET) < 0)
        return error_errno(err, -errno, "Failed to write a memory file");
    struct run run = {.call = call,
                      .type = plugin->type,
                      .file = file,
                      .in = in,
                      .out = -1,
                      .complaint = -1,
                      .pidfd = -1,
                      .answer = answer};
    buf_free(answer);
    buf_init(answer, CNI_ANSWER_SIZE_MAX);
    buf_init(&run.said, COMPLAINT_SIZE_MAX);
    int r = run_and_wait(&run, err);
    fd_close_at(&run.out);
    fd_close_at(&run.complaint);
    fd_close_at(&run.pidfd);
    buf_free(&run.said);
    return r;
}
