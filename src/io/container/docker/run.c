// SPDX-License-Identifier: Apache-2.0

#include "container/docker/run.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/docker/call.h"
#include "container/docker/inspect.h"
#include "container/docker/options.h"
#include "container/docker/places.h"
#include "container/output_pipe.h"
#include "env/program.h"

#define ANSWER_PATIENCE_NS (60 * NS_PER_S) // timeout of quick calls
#define FIRST_LOOK_NS (150 * NS_PER_MS)    // until the first `docker inspect`
#define LOOK_INTERVAL_NS (500 * NS_PER_MS)
#define AWAY_INTERVAL_NS NS_PER_S        // between retries while the engine restarts
#define AWAY_PATIENCE_NS (60 * NS_PER_S) // for the engine, while no process is known to live
#define STOP_RESERVE_NS (10 * NS_PER_S)  // time for the kill, after the grace period

enum {
    RUN_MAGIC = 0x4472556e,
    STATUS_ENGINE_FAILED = 125, // of `docker run`: it could not make the container
    COMPLAINT_SIZE_MAX = 600,
    COMPLAINT_FLUSH_MS = 1000,
};

enum run_state { RUN_LOOKING, RUN_PULLING, RUN_STARTING, RUN_UP, RUN_ASKING, RUN_OVER };

struct docker_run {
    uint32_t magic;
    struct env *env;
    struct docker_wish wish;
    struct docker_run_callbacks callbacks;
    void *ctx;
    struct docker_place place;
    enum run_state state;
    struct docker_call *call; // the pull, or an inspect of the image or the container
    struct timer look_timer;
    int environment_fd;
    // `docker run` or `docker attach`; it passes on the container's output.
    struct env_child *client;
    int client_status;
    bool has_lost_engine; // the client ended first, so its status is not the container's
    bool is_attached;
    bool was_up;
    pid_t pid;
    int pidfd; // of the container's first process; -1: not known
    off_t complaint_start;
    int64_t away_since; // monotonic; 0: the engine is responding
    // Stopping.
    bool is_stopping;
    int64_t stop_deadline; // monotonic: the time of the SIGKILL
    struct docker_call *stop_call;
    struct timer stop_timer; // the next try
    struct docker_end end;
    struct arena *arena; // holds the strings of `end`
    struct timer end_timer;
};

static struct docker_run *run_cast(void *ctx)
{
    return CHECK_CAST(docker_run, RUN_MAGIC, ctx);
}

// ---- the end ----

static void run_end(struct timer *timer, struct instant)
{
    struct docker_run *run = CONTAINER_OF(timer, struct docker_run, end_timer);
    run->callbacks.on_end(run->ctx, &run->end);
}

// Reports the end in a later turn. With `is_left` the run file stays, so the agent kills the
// container.
static void finish(struct docker_run *run, bool is_left)
{
    CHECK(run->state != RUN_OVER);
    run->state = RUN_OVER;
    run->call = docker_call_cancel(run->call);
    run->stop_call = docker_call_cancel(run->stop_call);
    env_timer_cancel(run->env, &run->look_timer);
    env_timer_cancel(run->env, &run->stop_timer);
    if (!is_left)
        (void)unlink(run->wish.order->run_file);
    env_timer_set(run->env, &run->end_timer, 0);
}

static void tell_agent(const struct docker_run *run, char letter, const char *text)
{
    AUTO_FREE char *line = mem_printf("%c%.2000s", letter, text);
    if (run->wish.order->pull_file != NULL)
        (void)file_write(run->wish.order->pull_file, line, strlen(line), NULL);
}

static void fail(struct docker_run *run, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
static void fail(struct docker_run *run, const char *format, ...)
{
    AUTO_BUF struct buf text = BUF_INIT;
    va_list args;
    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    run->end.why = arena_strdup(run->arena, text.data);
    if (run->wish.task == NULL) // then no status update carries the reason
        tell_agent(run, DOCKER_PULL_FAILED, text.data);
    finish(run, false);
}

// ---- inspecting the container ----

static void look(struct docker_run *run);

static void run_look(struct timer *timer, struct instant)
{
    look(CONTAINER_OF(timer, struct docker_run, look_timer));
}

static void look_again(struct docker_run *run, int64_t delay_ns)
{
    env_timer_set(run->env, &run->look_timer, delay_ns);
}

static void attach(struct docker_run *run);

// Whether the container's first process is alive. Asks the kernel, not the engine.
static bool is_alive(const struct docker_run *run)
{
    struct pollfd ended = {.fd = run->pidfd, .events = POLLIN};
    return run->pidfd >= 0 && poll(&ended, 1, 0) == 0;
}

static void note_pid(struct docker_run *run, const Meseta__DockerContainer *container)
{
    run->pid = (pid_t)container->state->pid;
    fd_close_at(&run->pidfd);
    run->pidfd = (int)syscall(SYS_pidfd_open, run->pid, 0);
    AUTO_BUF struct buf text = BUF_INIT;
    buf_printf(&text, "%d\n", (int)run->pid);
    docker_put_places(container, &text);
    struct error err;
    if (file_write(run->wish.order->run_file, text.data, text.size, &err) != 0)
        log_warning("The agent will not know what the container uses: %s", err.text);
}

static void note_up(struct docker_run *run, const Meseta__DockerContainer *container,
                    const char *text)
{
    if (container->state->pid > 0)
        note_pid(run, container);
    if (!run->was_up) {
        run->was_up = true;
        run->callbacks.on_up(run->ctx, container, text);
    }
}

// Opens the file that has our standard error. With log rotation, a pipe leads there.
static int open_error_log(const struct docker_run *run)
{
    const int flags = O_RDONLY | O_NONBLOCK | O_CLOEXEC;
    struct stat there;
    if (fstat(STDERR_FILENO, &there) < 0 || !S_ISFIFO(there.st_mode))
        return open("/proc/self/fd/2", flags);
    (void)output_pipes_flush(COMPLAINT_FLUSH_MS);
    AUTO_FREE char *path = mem_printf("%s/stderr", run->wish.order->sandbox);
    return open(path, flags | O_NOFOLLOW);
}

// Returns the last errors of `docker run`. If no container was made, they are the only explanation.
static const char *read_complaint(const struct docker_run *run)
{
    AUTO_CLOSE int fd = open_error_log(run);
    struct stat there;
    if (fd < 0 || fstat(fd, &there) < 0 || !S_ISREG(there.st_mode))
        return "the engine refused it";
    char text[COMPLAINT_SIZE_MAX + 1];
    off_t start = there.st_size - run->complaint_start > COMPLAINT_SIZE_MAX
                      ? there.st_size - COMPLAINT_SIZE_MAX
                      : run->complaint_start;
    ssize_t n = pread(fd, text, COMPLAINT_SIZE_MAX, start);
    text[n > 0 ? n : 0] = '\0';
    char *hint = strstr(text, "\nSee 'docker run --help'");
    if (hint != NULL)
        *hint = '\0';
    const char *shown = docker_join_lines(text);
    return arena_strdup(run->arena, *shown != '\0' ? shown : "the engine refused it");
}

// Handles the inspect result after `docker run` has ended. A container that started and exited at
// once is still reported as up first.
static void take_end(struct docker_run *run, const Meseta__DockerContainer *container,
                     const char *text)
{
    const Meseta__DockerState *state = container->state;
    if (docker_inspect_has_started(container))
        note_up(run, container, text);
    if (state->running && state->pid > 0) {
        log_warning("'docker run' has ended, but the container goes on");
        attach(run);
        return;
    }
    // Prefer the engine's exit code: a client that lost the engine exits with its own.
    run->end.has_status = run->was_up;
    run->end.status = state->has_exitcode ? (int)state->exitcode : run->client_status;
    run->end.is_out_of_memory = state->oomkilled && run->end.status != 0;
    if (!run->was_up)
        run->end.why = state->error != NULL && state->error[0] != '\0'
                           ? arena_strdup(run->arena, state->error)
                           : read_complaint(run);
    finish(run, false);
}

// The engine does not know the container, or does not respond. The container may have started even
// if no `docker inspect` has seen it yet.
static void take_end_without_engine(struct docker_run *run, bool is_unknown)
{
    int64_t now = env_now(run->env).mono;
    bool lives = is_alive(run);
    if (run->away_since == 0 || lives)
        run->away_since = now;
    if (lives || (!is_unknown && now - run->away_since < AWAY_PATIENCE_NS)) {
        look_again(run, AWAY_INTERVAL_NS);
        return;
    }
    run->end.has_status = !run->has_lost_engine && run->client_status != STATUS_ENGINE_FAILED;
    run->end.status = run->client_status;
    if (!run->end.has_status)
        run->end.why = run->was_up ? "the engine does not tell how it ended" : read_complaint(run);
    finish(run, !is_unknown);
}

static void on_found(void *ctx, const struct docker_answer *answer)
{
    struct docker_run *run = run_cast(ctx);
    run->call = NULL;
    take_end_without_engine(run, docker_answer_lacks(answer, run->wish.order->name));
}

static void on_look(void *ctx, const struct docker_answer *answer)
{
    struct docker_run *run = run_cast(ctx);
    run->call = NULL;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const Meseta__DockerContainer *container = NULL;
    struct error err;
    if (answer->is_done &&
        docker_inspect_read(answer->output, answer->size, arena, &container, &err) != 0)
        log_error("%s", err.text);
    if (container != NULL)
        run->away_since = 0;
    if (run->state == RUN_ASKING && container != NULL) {
        take_end(run, container, answer->output);
    } else if (run->state == RUN_ASKING) {
        if (docker_call_find(run->env, &run->place, run->wish.order->name, on_found, run,
                             &run->call, NULL) != 0)
            take_end_without_engine(run, false);
    } else if (container != NULL && docker_inspect_has_started(container)) {
        run->state = RUN_UP;
        note_up(run, container, answer->output);
    } else {
        look_again(run, LOOK_INTERVAL_NS);
    }
}

static void look(struct docker_run *run)
{
    const char *const words[] = {"inspect", "--type=container", run->wish.order->name, NULL};
    struct error err;
    if (docker_call_start(run->env, &run->place, words, ANSWER_PATIENCE_NS, on_look, run,
                          &run->call, &err) != 0) {
        log_error("%s", err.text);
        look_again(run, AWAY_INTERVAL_NS);
    }
}

// ---- `docker run` ----

static void on_client_exit(void *ctx, pid_t pid, int status)
{
    (void)pid;
    struct docker_run *run = run_cast(ctx);
    run->client = NULL;
    if (run->state == RUN_OVER)
        return;
    run->client_status = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
    run->has_lost_engine = is_alive(run);
    run->state = RUN_ASKING;
    run->call = docker_call_cancel(run->call);
    env_timer_cancel(run->env, &run->look_timer);
    if (run->callbacks.on_away != NULL)
        run->callbacks.on_away(run->ctx);
    if (run->is_attached)
        look_again(run, AWAY_INTERVAL_NS); // the engine may be away; do not spin
    else
        look(run);
}

static int start_client(struct docker_run *run, const char *const *words, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    // The terminal, if any, is our standard input; our own output still goes to the sandbox.
    bool has_terminal = run->wish.container->tty_info != NULL;
    const int fds[] = {has_terminal ? STDIN_FILENO : -1,
                       has_terminal ? STDIN_FILENO : STDOUT_FILENO,
                       has_terminal ? STDIN_FILENO : STDERR_FILENO};
    struct env_spawn order = {
        .fds = fds,
        .fd_count = ARRAY_COUNT(fds),
        .new_session = true,
        .takes_terminal = has_terminal,
    };
    int r = docker_call_prepare(&run->place, words, arena, &order, err);
    return r != 0 ? r : env_spawn(run->env, &order, on_client_exit, run, NULL, &run->client, err);
}

// Resumes passing on the container's output. The output in between is only in the engine's log.
static void attach(struct docker_run *run)
{
    const char *words[] = {"attach", "--no-stdin", "--sig-proxy=false", run->wish.order->name,
                           NULL};
    struct error err;
    run->state = RUN_UP;
    run->is_attached = true;
    if (start_client(run, words, &err) != 0) {
        log_error("%s", err.text);
        run->state = RUN_ASKING;
        look_again(run, AWAY_INTERVAL_NS);
    }
}

static int start(struct docker_run *run, struct error *err)
{
    const struct docker_wish *wish = &run->wish;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    char **environment = docker_options_environment(wish->order, wish->command,
                                                    wish->task == NULL ? environ : NULL, arena);
    AUTO_BUF struct buf text = BUF_INIT;
    docker_options_put_file(environment, &text);
    int r = program_open_memory(text.data, text.size, &run->environment_fd, err);
    if (r != 0)
        return r;
    const struct docker_options options = {
        .order = wish->order,
        .container = wish->container,
        .command = wish->command,
        .limits = wish->limits,
        .machine_mem_bytes = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE),
        .task = wish->task,
        .environment = environment,
        .environment_file =
            arena_printf(arena, "/proc/%d/fd/%d", (int)getpid(), run->environment_fd),
    };
    char **words;
    r = docker_options_make(&options, arena, &words, err);
    // From here on a container may exist, so write the run file first.
    if (r == 0)
        r = file_write(wish->order->run_file, "0\n", 2, err);
    struct stat there;
    AUTO_CLOSE int error_log = open_error_log(run);
    run->complaint_start = error_log >= 0 && fstat(error_log, &there) == 0 ? there.st_size : 0;
    return r != 0 ? r : start_client(run, (const char *const *)words, err);
}

static void start_or_fail(struct docker_run *run)
{
    struct error err;
    if (start(run, &err) != 0) {
        fail(run, "%s", err.text);
        return;
    }
    run->state = RUN_STARTING;
    look_again(run, FIRST_LOOK_NS);
}

// ---- the image ----

static const char *image_of(const struct docker_run *run)
{
    return run->wish.container->docker->image;
}

static void on_pulled(void *ctx, const struct docker_answer *answer)
{
    struct docker_run *run = run_cast(ctx);
    run->call = NULL;
    AUTO_BUF struct buf time = BUF_INIT;
    text_put_duration(&time, run->wish.order->pull_timeout_ns);
    if (answer->is_done)
        start_or_fail(run);
    else if (answer->is_late)
        fail(run, "Failed to pull the image '%s' within %s (--image_pull_timeout)", image_of(run),
             time.data);
    else
        fail(run, "Failed to pull the image '%s': %s", image_of(run), answer->why.text);
}

static void pull(struct docker_run *run)
{
    const char *const words[] = {"pull", image_of(run), NULL};
    struct error err;
    run->state = RUN_PULLING;
    log_info("Pulling the image '%s'", image_of(run));
    tell_agent(run, DOCKER_PULL_RUNS, image_of(run));
    if (docker_call_start(run->env, &run->place, words, run->wish.order->pull_timeout_ns, on_pulled,
                          run, &run->call, &err) != 0)
        fail(run, "Failed to pull the image '%s': %s", image_of(run), err.text);
}

static void on_image(void *ctx, const struct docker_answer *answer)
{
    struct docker_run *run = run_cast(ctx);
    run->call = NULL;
    if (answer->is_late)
        fail(run, "Failed to look for the image '%s': %s", image_of(run), answer->why.text);
    else if (answer->is_done)
        start_or_fail(run);
    else
        pull(run);
}

static void run_begin(struct timer *timer, struct instant)
{
    struct docker_run *run = CONTAINER_OF(timer, struct docker_run, look_timer);
    const char *const words[] = {"inspect", "--type=image", image_of(run), NULL};
    struct error err;
    run->look_timer.run = run_look;
    if (image_of(run)[0] == '-' || image_of(run)[0] == '\0')
        fail(run, "'%s' is no name of an image", image_of(run));
    else if (run->wish.container->docker->force_pull_image)
        pull(run);
    else if (docker_call_start(run->env, &run->place, words, ANSWER_PATIENCE_NS, on_image, run,
                               &run->call, &err) != 0)
        fail(run, "Failed to look for the image '%s': %s", image_of(run), err.text);
}

// ---- stopping ----

static void try_stop(struct docker_run *run);

static void run_stop(struct timer *timer, struct instant)
{
    try_stop(CONTAINER_OF(timer, struct docker_run, stop_timer));
}

// Kills the container directly, because the engine has not stopped it in time.
static void stop_without_engine(struct docker_run *run)
{
    if (is_alive(run)) {
        log_warning("The engine does not stop the container: sending SIGKILL to its process %d",
                    (int)run->pid);
        (void)syscall(SYS_pidfd_send_signal, run->pidfd, SIGKILL, NULL, 0);
    } else if (run->pidfd < 0) {
        log_warning("The engine does not answer: the container is left to the agent");
        run->end.why = "it was killed before the engine had started it";
        finish(run, true);
        return;
    }
    env_timer_set(run->env, &run->stop_timer, LOOK_INTERVAL_NS);
}

static void on_stopped(void *ctx, const struct docker_answer *answer)
{
    struct docker_run *run = run_cast(ctx);
    run->stop_call = NULL;
    if (!answer->is_done)
        log_info("The container is not stopped yet: %s", answer->why.text);
    int64_t over = env_now(run->env).mono - run->stop_deadline;
    if (!answer->is_done && over > STOP_RESERVE_NS / 2)
        stop_without_engine(run);
    else // retry, in case `docker run` had not started the container yet
        env_timer_set(run->env, &run->stop_timer, answer->is_done ? NS_PER_S : LOOK_INTERVAL_NS);
}

static void try_stop(struct docker_run *run)
{
    int64_t now = env_now(run->env).mono;
    int64_t remaining = run->stop_deadline > now ? run->stop_deadline - now : 0;
    char seconds[32];
    // `docker stop` takes whole seconds. Round down, but give at least one if any time is left.
    long long whole = remaining < NS_PER_S ? remaining > 0 : remaining / NS_PER_S;
    snprintf(seconds, sizeof(seconds), "%lld", whole);
    const char *const words[] = {"stop", "-t", seconds, run->wish.order->name, NULL};
    struct error err;
    run->stop_call = docker_call_cancel(run->stop_call);
    if (docker_call_start(run->env, &run->place, words, time_add(remaining, STOP_RESERVE_NS),
                          on_stopped, run, &run->stop_call, &err) != 0) {
        log_error("%s", err.text);
        env_timer_set(run->env, &run->stop_timer, LOOK_INTERVAL_NS);
    }
}

void docker_run_stop(struct docker_run *run, int64_t grace_ns)
{
    int64_t deadline = time_add(env_now(run->env).mono, grace_ns > 0 ? grace_ns : 0);
    if (run->state == RUN_OVER || (run->is_stopping && deadline >= run->stop_deadline))
        return;
    run->is_stopping = true;
    run->stop_deadline = deadline;
    if (run->state <= RUN_PULLING) {
        run->end.why = "it was killed before it had started";
        finish(run, false);
    } else {
        try_stop(run);
    }
}

// ---- set-up and clean-up ----

bool docker_run_is_away(const struct docker_run *run)
{
    return run->state == RUN_ASKING;
}

pid_t docker_run_pid(const struct docker_run *run)
{
    return run->pid;
}

// Logins that were fetched into the sandbox win over the agent's.
static const char *find_home(const Meseta__DockerOrder *order, struct arena *arena)
{
    static const char *const files[] = {".docker/config.json", ".dockercfg"};
    for (size_t i = 0; i < ARRAY_COUNT(files); i++) {
        AUTO_FREE char *path = mem_printf("%s/%s", order->sandbox, files[i]);
        if (access(path, F_OK) == 0)
            return arena_strdup(arena, order->sandbox);
    }
    return order->home;
}

struct docker_run *docker_run_new(struct env *env, const struct docker_wish *wish,
                                  const struct docker_run_callbacks *callbacks, void *ctx)
{
    struct docker_run *run = mem_zalloc(sizeof(*run));
    run->magic = RUN_MAGIC;
    run->env = env;
    run->wish = *wish;
    run->callbacks = *callbacks;
    run->ctx = ctx;
    run->arena = arena_new(0, 0);
    run->place = (struct docker_place){
        .docker = wish->order->docker,
        .socket = wish->order->socket,
        .home = find_home(wish->order, run->arena),
    };
    run->environment_fd = run->pidfd = -1;
    run->stop_timer.run = run_stop;
    run->end_timer.run = run_end;
    run->look_timer.run = run_begin;
    env_timer_set(env, &run->look_timer, 0);
    return run;
}

struct docker_run *docker_run_free(struct docker_run *run)
{
    if (run == NULL)
        return NULL;
    docker_call_cancel(run->call);
    docker_call_cancel(run->stop_call);
    env_timer_cancel(run->env, &run->look_timer);
    env_timer_cancel(run->env, &run->stop_timer);
    env_timer_cancel(run->env, &run->end_timer);
    if (run->client != NULL)
        env_child_detach(run->client);
    fd_close_at(&run->environment_fd);
    fd_close_at(&run->pidfd);
    arena_free(run->arena);
    run->magic = 0;
    mem_free(run);
    return NULL;
}
