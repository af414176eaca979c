// SPDX-License-Identifier: Apache-2.0
//
// mesos-executor runs one command task: it subscribes with the agent, starts the command in a
// session of its own, reports its states, kills it with all that it left behind, and ends when the
// agent has acknowledged the terminal state. It is started for every command task, so its start
// must cost next to nothing: no threads, no name lookups, few libraries. It may also be handed a
// task that has begun already (early_task.h).

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "check/command.h"
#include "container/output_handover.h"
#include "early_task.h"
#include "env/log_redirect.h"
#include "env/task_process.h"
#include "executor_flags.h"
#include "model/find.h"
#include "model/framework.h"
#include "model/image_runtime.h"
#include "model/task_message.h"
#include "model/task_start.h"
#include "oci_task.h"
#include "one_task.h"
#include "port_watch.h"
#include "wire/wire.h"

#define SWEEP_INTERVAL_NS (20 * NS_PER_MS)
#define FILE_SERVER_PATIENCE_NS (600 * NS_PER_S) // for the last output of a task that has ended
// This program runs with that first argument to open a task's files, and then executes the task.
#define OPEN_OUTPUT_ARGUMENT "--open-output"

enum { FLUSH_TIMEOUT_MS = 2000 };

struct command_executor {
    struct one_task one;
    pid_t pid;
    int status;      // of the process, once it has ended
    bool is_adopted; // the process was not started by `env`, so only SIGCHLD tells of its end
    char *launcher_dir;
    int64_t kill_start;    // monotonic
    int64_t kill_deadline; // monotonic: the time of the SIGKILL
    struct timer kill_timer;
    struct timer sweep_timer;
    struct timer release_timer;
    struct task_hold hold;
    struct oci_task oci;
    struct port_watch ports;
    // For files that the task has handed over (container/output_handover.h).
    bool has_output_socket;
    int64_t flush_deadline;          // monotonic; 0: no flush was asked for
    enum output_message flush_state; // the response
};

// The task can lock the supervisor's pipe. A log line would then block the kill of that task.
static void log_to_sandbox(void)
{
    const char *sandbox = getenv("MESOS_SANDBOX");
    struct stat about;
    if (sandbox == NULL || fstat(STDERR_FILENO, &about) < 0 || !S_ISFIFO(about.st_mode) ||
        (about.st_mode & ACCESSPERMS) != OUTPUT_PIPE_MODE)
        return;
    AUTO_FREE char *path = mem_printf("%s/stderr", sandbox);
    AUTO_CLOSE int fd = open(path, O_WRONLY | O_APPEND | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd >= 0 && fstat(fd, &about) == 0 && S_ISREG(about.st_mode) && about.st_nlink == 1)
        env_log_redirect(TAKE_FD(fd));
}

// ---- the last update ----

// The processor time of all processes that were reaped, and the memory of the largest.
static struct task_use measure(void)
{
    struct rusage u = {0};
    (void)getrusage(RUSAGE_CHILDREN, &u);
    int64_t us = (u.ru_utime.tv_sec + u.ru_stime.tv_sec) * INT64_C(1000000) + u.ru_utime.tv_usec +
                 u.ru_stime.tv_usec;
    return task_use_make((double)(us > 0 ? us : 1) / 1e6, (double)u.ru_maxrss / 1024);
}

static void report_end(struct command_executor *e)
{
    e->one.used = measure();
    e->one.has_wait_status = e->one.phase != TASK_RUNS;
    e->one.wait_status = e->status;
    AUTO_BUF struct buf message = BUF_INIT;
    buf_puts(&message, "Command ");
    if (e->one.phase == TASK_RUNS)
        buf_puts(&message, "runs as another user and is killed by the agent");
    else if (WIFEXITED(e->status))
        buf_printf(&message, "exited with status %d", WEXITSTATUS(e->status));
    else
        buf_printf(&message, "terminated with signal %s%s", strsignal(WTERMSIG(e->status)),
                   WCOREDUMP(e->status) ? " (core dumped)" : "");
    bool is_done = WIFEXITED(e->status) && WEXITSTATUS(e->status) == 0;
    if (!is_done && !e->one.is_killed)
        one_task_put_cause(&message);
    if (e->oci.pid > 0)
        oci_task_put_failure(&e->oci, &message);
    // Whoever hears of the end finds the whole output. The task could not see that a write failed.
    if (!task_process_has_children())
        (void)output_pipes_flush(FLUSH_TIMEOUT_MS);
    log_info("%s (pid: %d)", message.data, (int)e->pid);
    bool is_unsaved = e->flush_deadline != 0 && e->flush_state != OUTPUT_SAVED;
    if (is_done && (is_unsaved || output_pipe_has_lost(STDOUT_FILENO))) {
        is_done = false;
        buf_puts(&message, ": a part of its output was lost, as on a full disk");
    }
    Mesos__V1__TaskState state = e->one.is_out_of_time ? MESOS__V1__TASK_STATE__TASK_FAILED
                                 : e->one.is_killed    ? MESOS__V1__TASK_STATE__TASK_KILLED
                                 : is_done             ? MESOS__V1__TASK_STATE__TASK_FINISHED
                                                       : MESOS__V1__TASK_STATE__TASK_FAILED;
    one_task_report_end(&e->one, state, message.data,
                        e->one.is_out_of_time
                            ? MESOS__V1__TASK_STATUS__REASON__REASON_MAX_COMPLETION_TIME_REACHED
                            : 0);
}

// ---- the process and its end ----

// Kills all of the task's processes. False: the survivors belong to other users, as with sudo. The
// agent kills those with the container after this process has ended.
static bool kill_all(void)
{
    unsigned refused;
    unsigned killed = task_process_signal_all(SIGKILL, &refused);
    if (killed > 0 || refused == 0)
        return true;
    log_warning("Left to the agent: %u processes of other users", refused);
    return false;
}

// Returns whether the supervisor is still writing the task's own files, as to a slow file server.
static bool awaits_output(struct command_executor *e)
{
    int64_t now = env_now(e->one.env).mono;
    if (!e->has_output_socket || e->flush_state != OUTPUT_PENDING)
        return false;
    bool is_first = e->flush_deadline == 0;
    if (is_first) {
        bool is_ended = e->one.is_killed || e->one.is_out_of_time;
        e->flush_deadline =
            now + (is_ended ? FLUSH_TIMEOUT_MS * NS_PER_MS : FILE_SERVER_PATIENCE_NS);
        output_ask_flush(OUTPUT_SOCKET_FD);
    }
    e->flush_state =
        output_await_flush(OUTPUT_SOCKET_FD, is_first ? SWEEP_INTERVAL_NS / NS_PER_MS : 0);
    return e->flush_state == OUTPUT_PENDING && now < e->flush_deadline;
}

// Kills what the task left behind, repeatedly, because a process may fork during the walk. After a
// kill request, the processes get their whole grace period even if their shell exits at once.
static void sweep(struct command_executor *e)
{
    task_process_reap_orphans(NULL, 0);
    int64_t grace_ns =
        e->one.is_killed || e->one.is_out_of_time ? e->kill_deadline - env_now(e->one.env).mono : 0;
    if (grace_ns > 0 && task_process_has_children()) {
        env_timer_set(e->one.env, &e->sweep_timer, grace_ns);
        return;
    }
    if ((!task_process_has_children() || !kill_all()) && !awaits_output(e)) {
        env_timer_cancel(e->one.env, &e->sweep_timer);
        report_end(e);
        return;
    }
    env_timer_set(e->one.env, &e->sweep_timer, SWEEP_INTERVAL_NS);
}

static void run_sweep(struct timer *timer, struct instant)
{
    sweep(CONTAINER_OF(timer, struct command_executor, sweep_timer));
}

static void on_task_exit(void *ctx, pid_t pid, int status)
{
    (void)pid;
    struct command_executor *e = ctx;
    if (e->one.phase != TASK_RUNS)
        return; // it was left to the agent
    e->status = status;
    e->one.phase = TASK_SWEEPS;
    task_checks_stop(e->one.checks);
    oci_task_end_checks(&e->oci);
    if (e->oci.pid > 0 && !e->one.task->container->oci->as_owner)
        e->kill_deadline = 0; // Only the program got the stop signal, so nothing else is ending.
    env_timer_cancel(e->one.env, &e->kill_timer);
    env_timer_cancel(e->one.env, &e->release_timer);
    env_timer_cancel(e->one.env, &e->one.completion_timer);
    sweep(e);
}

static void on_child_signal(void *ctx, int signal)
{
    (void)signal;
    struct command_executor *e = ctx;
    int status;
    if (e->one.phase == TASK_RUNS && e->is_adopted && waitpid(e->pid, &status, WNOHANG) == e->pid) {
        on_task_exit(e, e->pid, status);
    } else if (e->one.phase == TASK_RUNS) {
        pid_t awaited[1 + 2 * TASK_CHECKS_PIDS_MAX] = {e->pid};
        size_t count = 1 + oci_task_reap_checks(&e->oci, awaited + 1);
        task_process_reap_orphans(awaited,
                                  count + task_checks_pids(e->one.checks, awaited + count));
    } else if (e->one.phase == TASK_SWEEPS) {
        sweep(e);
    }
}

static void run_kill(struct timer *timer, struct instant now)
{
    struct command_executor *e = CONTAINER_OF(timer, struct command_executor, kill_timer);
    AUTO_BUF struct buf waited = BUF_INIT;
    text_put_duration(&waited, now.mono - e->kill_start);
    log_info("Process %d did not terminate after %s, sending SIGKILL to process tree at %d",
             (int)e->pid, waited.data, (int)e->pid);
    if (kill_all())
        env_timer_set(e->one.env, &e->kill_timer, SWEEP_INTERVAL_NS); // in case it forked meanwhile
    else
        report_end(e);
}

// The ends of a stopped process's children bring us no signal, so this looks again and again.
static void run_release(struct timer *timer, struct instant)
{
    struct command_executor *e = CONTAINER_OF(timer, struct command_executor, release_timer);
    if (e->one.phase == TASK_RUNS && !task_process_release(&e->hold))
        env_timer_set(e->one.env, timer, SWEEP_INTERVAL_NS);
}

static bool has_terminal(const Mesos__V1__TaskInfo *task)
{
    return task->container != NULL && task->container->tty_info != NULL;
}

static void terminate_all(struct command_executor *e)
{
    if (!has_terminal(e->one.task))
        task_process_signal_all(SIGTERM, NULL);
    else if (task_process_terminate_holding(e->pid, &e->hold))
        env_timer_set(e->one.env, &e->release_timer, SWEEP_INTERVAL_NS);
}

static bool has_variable(const Mesos__V1__CommandInfo *command, const char *name, const char *value)
{
    return text_is_equal(command_find_value(command, name), value);
}

// A second kill can only shorten the grace period.
static void shorten_kill(struct command_executor *e, int64_t grace_ns)
{
    int64_t deadline = time_add(e->kill_start, grace_ns);
    if (deadline >= e->kill_deadline)
        return;
    int64_t now = env_now(e->one.env).mono;
    int64_t remaining = deadline > now ? deadline - now : 0;
    AUTO_BUF struct buf text = BUF_INIT;
    text_put_duration(&text, remaining);
    log_info("Rescheduling escalation to SIGKILL in %s from now", text.data);
    e->kill_deadline = deadline;
    env_timer_set(e->one.env, e->one.phase == TASK_SWEEPS ? &e->sweep_timer : &e->kill_timer,
                  remaining);
}

static void kill_task(struct one_task *t, int64_t grace_ns)
{
    struct command_executor *e = CONTAINER_OF(t, struct command_executor, one);
    if (t->phase == TASK_WAITS)
        one_task_report_end(t, MESOS__V1__TASK_STATE__TASK_KILLED, "Killed before it started", 0);
    if (e->flush_deadline != 0)
        e->flush_deadline = 1; // a kill waits for no file server
    if (e->one.phase != TASK_RUNS && (e->one.phase != TASK_SWEEPS || !e->one.is_killed))
        return;
    if (e->one.is_killed || e->one.is_out_of_time) {
        shorten_kill(e, grace_ns);
        return;
    }
    task_checks_stop(e->one.checks);
    if (FRAMEWORK_HAS(e->one.capabilities, TASK_KILLING_STATE))
        one_task_report_state(t, MESOS__V1__TASK_STATE__TASK_KILLING);
    // A job in an image ends as any other job. A terminal's leader would be held for the init.
    bool is_job = e->oci.pid > 0 && t->task->container->oci->as_owner && !has_terminal(t->task);
    if (e->oci.pid > 0 && !is_job) {
        log_info("Sending signal %d to pid %d", e->oci.stop_signal, (int)e->pid);
        kill(e->pid, e->oci.stop_signal);
    } else if (has_variable(t->task->command, "MESOS_SIGTERM_TO", "first")) {
        // This is for tasks that stop their own children in order, such as a Kubernetes node.
        log_info("Sending SIGTERM to pid %d", (int)e->pid);
        kill(e->pid, SIGTERM);
    } else {
        log_info("Sending SIGTERM to process tree at pid %d", (int)e->pid);
        terminate_all(e);
    }
    AUTO_BUF struct buf text = BUF_INIT;
    text_put_duration(&text, grace_ns);
    log_info("Scheduling escalation to SIGKILL in %s from now", text.data);
    e->one.is_killed = true;
    e->kill_start = env_refresh_now(e->one.env).mono;
    e->kill_deadline = time_add(e->kill_start, grace_ns);
    env_timer_set(e->one.env, &e->kill_timer, grace_ns);
}

static void end_at_once(struct one_task *t)
{
    struct command_executor *e = CONTAINER_OF(t, struct command_executor, one);
    // A job of sbatch gets its grace period. A queued signal tells it why it has to end.
    int64_t grace_ns = 0;
    if (t->phase == TASK_RUNS && task_has_grace_at_limit(t->task->command)) {
        grace_ns = one_task_grace_ns(t, NULL);
        sigqueue(e->pid, SIGTERM, (union sigval){0});
    } else {
        task_process_signal_all(SIGTERM, NULL);
    }
    e->kill_start = env_refresh_now(e->one.env).mono;
    e->kill_deadline = time_add(e->kill_start, grace_ns);
    env_timer_set(e->one.env, &e->kill_timer, grace_ns);
}

// ---- launching ----

// For a task with an image, fills in what the command leaves out from the image's configuration.
static int complete_command(const struct command_executor *e, struct arena *arena,
                            const Mesos__V1__CommandInfo **ret_command, struct error *err)
{
    const char *text = getenv(IMAGE_RUNTIME_VARIABLE);
    ProtobufCMessage *runtime = NULL;
    *ret_command = e->one.task->command;
    if (text == NULL)
        return 0;
    int r = wire_json_decode(&meseta__image_runtime__descriptor, arena, text, strlen(text),
                             &runtime, err);
    return r < 0 ? r
                 : image_runtime_complete((Meseta__ImageRuntime *)(void *)runtime,
                                          e->one.task->command, arena, ret_command, err);
}

// A path may hang, so the task's own process opens the files: it begins as this program.
static int spawn_with_own_output(struct command_executor *e, struct env_spawn order,
                                 struct arena *arena)
{
    static const int fds[] = {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO, OUTPUT_SOCKET_FD};
    size_t count = 0;
    while (order.arguments[count] != NULL)
        count++;
    char **arguments = arena_calloc(arena, count + 4, sizeof(*arguments));
    arguments[0] = arena_strdup(arena, "mesos-executor");
    arguments[1] = arena_strdup(arena, OPEN_OUTPUT_ARGUMENT);
    arguments[2] = arena_strdup(arena, order.file);
    for (size_t i = 0; i < count; i++)
        arguments[3 + i] = order.arguments[i];
    order.file = "/proc/self/exe";
    order.arguments = arguments;
    order.fds = fds;
    order.fd_count = ARRAY_COUNT(fds);
    struct error err;
    return env_spawn(e->one.env, &order, on_task_exit, e, &e->pid, NULL, &err);
}

static int open_output_and_execute(const char *file, char **arguments)
{
    output_follow_variables(OUTPUT_TASK_SOCKET_FD, environ);
    execv(file, arguments);
    fprintf(stderr, "Failed to execute '%s': %s\n", file, strerror(errno));
    return 127;
}

static int start_command(struct command_executor *e, struct error *err)
{
    if (e->oci.pid > 0) {
        e->pid = e->oci.pid;
        e->is_adopted = true;
        return oci_task_start(&e->oci, e->one.task, err);
    }
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const Mesos__V1__CommandInfo *command;
    int r = complete_command(e, arena, &command, err);
    if (r < 0)
        return r;
    // The terminal, if any, is our standard input; our own output still goes to the sandbox.
    static const int files[] = {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO};
    static const int terminal[] = {STDIN_FILENO, STDIN_FILENO, STDIN_FILENO};
    if (has_terminal(e->one.task) && !isatty(STDIN_FILENO))
        return error_set(err, -ENOTTY, "The agent gave the task no terminal");
    struct env_spawn order = {
        .fds = has_terminal(e->one.task) ? terminal : files,
        .fd_count = ARRAY_COUNT(files),
        .new_session = true,
        .takes_terminal = has_terminal(e->one.task),
    };
    char **variables = command_task_environment(environ, e->one.task, arena);
    r = command_prepare(command, variables, arena, &order, err);
    if (r == 0 && e->has_output_socket && !has_terminal(e->one.task) &&
        spawn_with_own_output(e, order, arena) >= 0)
        return 0;
    return r < 0 ? r : env_spawn(e->one.env, &order, on_task_exit, e, &e->pid, NULL, err);
}

static bool has_image(void)
{
    return getenv(IMAGE_RUNTIME_VARIABLE) != NULL;
}

static int check_task(struct one_task *t, struct error *err)
{
    const Mesos__V1__CommandInfo *command = t->task->command;
    bool is_given = command != NULL && (command->value != NULL || has_image());
    return is_given ? 0 : error_set(err, -EINVAL, "it has no command");
}

static void start(struct one_task *t)
{
    struct command_executor *e = CONTAINER_OF(t, struct command_executor, one);
    log_info("Starting task %s", e->one.task->task_id->value);
    struct error err;
    int r = start_command(e, &err);
    if (r < 0) {
        log_error("%s", err.text);
        one_task_report_end(t, MESOS__V1__TASK_STATE__TASK_FAILED, err.text, 0);
        return;
    }
    log_info("Forked command at %d", (int)e->pid);
    e->one.phase = TASK_RUNS;
    one_task_note_start(t);
    port_watch_report_running(&e->ports, t);
    task_checks_start(e->one.checks);
}

static void on_check_exit(void *ctx, pid_t pid, int status)
{
    (void)pid;
    struct command_executor *e = ctx;
    if (e->one.phase != TASK_WAITS)
        return; // it was killed meanwhile
    e->status = status;
    if (status == 0)
        one_task_report_state(&e->one, MESOS__V1__TASK_STATE__TASK_STARTING);
    else
        report_end(e);
}

// Returns false if the task has no check, or if that cannot run. Its command then has to find out.
static bool start_check(struct command_executor *e)
{
    static const int files[] = {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO};
    const char *text = task_start_check(e->one.task->command);
    if (text == NULL || e->oci.pid > 0) // it would run on the host
        return false;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Mesos__V1__CommandInfo check = MESOS__V1__COMMAND_INFO__INIT;
    check.value = arena_strdup(arena, text);
    struct env_spawn order = {.fds = files, .fd_count = ARRAY_COUNT(files), .new_session = true};
    char **variables = command_task_environment(environ, e->one.task, arena);
    struct error err;
    if (command_prepare(&check, variables, arena, &order, &err) < 0)
        return false;
    return env_spawn(e->one.env, &order, on_check_exit, e, &e->pid, NULL, &err) >= 0;
}

static void launch(struct one_task *t)
{
    struct command_executor *e = CONTAINER_OF(t, struct command_executor, one);
    if (e->oci.pid > 0) {
        oci_task_add_health_check(&e->oci, t->task, t->arena);
        one_task_add_checks(t, e->launcher_dir, &oci_task_command_ops);
    } else {
        one_task_add_checks(t, has_image() ? NULL : e->launcher_dir, NULL);
    }
    if (!start_check(e))
        one_task_report_state(t, MESOS__V1__TASK_STATE__TASK_STARTING);
    if (task_waits_for_start(t->task->command))
        t->phase = TASK_WAITS;
    else
        start(t);
}

// Measures as for the last update, but adds the processes that still live.
static void report_use(struct one_task *t)
{
    struct task_use reaped = measure();
    struct task_process_use living = task_process_measure();
    AUTO_FREE char *answer = mem_printf(
        TASK_MESSAGE_USE " %.0f %" PRId64 " %" PRId64,
        (double)reaped.cpu_seconds * 1000 + (double)living.cpu_ms, living.mem_kib,
        reaped.mem_mb * 1024 > (float)living.max_mem_kib ? (int64_t)(reaped.mem_mb * 1024)
                                                         : living.max_mem_kib);
    (void)executor_message(t->client, answer, strlen(answer), NULL); // the framework asks again
}

// This needs no agent, so the time limit also holds while the agent is away.
static void adopt(struct command_executor *e, const struct early_task *early)
{
    struct one_task *t = &e->one;
    e->pid = early->pid;
    e->is_adopted = true;
    one_task_adopt(t, early->task, early->began);
    log_info("Adopted task %s at %d", t->task->task_id->value, (int)e->pid);
    // The agent has usually said so, but may have ended before it could.
    one_task_report_state(t, MESOS__V1__TASK_STATE__TASK_RUNNING);
    if (early->status >= 0)
        on_task_exit(e, e->pid, early->status);
    else
        on_child_signal(e, SIGCHLD); // it may have ended before the handler was there
}

// model/task_message.h lists the messages. Others are ignored, as by Mesos' executor.
static void take_message(struct one_task *t, const ProtobufCBinaryData *data)
{
    struct command_executor *e = CONTAINER_OF(t, struct command_executor, one);
    struct task_signal signal;
    if (t->phase == TASK_WAITS && data->len == strlen(TASK_MESSAGE_START) &&
        memcmp(data->data, TASK_MESSAGE_START, data->len) == 0)
        start(t);
    if (task_message_read(data->data, data->len, TASK_MESSAGE_USE, NULL, 0))
        report_use(t);
    if (!task_signal_read(data->data, data->len, &signal))
        return;
    // Other processes may outlive the first for the grace period.
    if (t->phase != TASK_RUNS && !(t->phase == TASK_SWEEPS && signal.is_for_all))
        return;
    log_info("Sending signal %d to %s %d", signal.number,
             signal.is_for_all ? "process tree at pid" : "pid", (int)e->pid);
    if (signal.is_for_all)
        task_process_signal_all(signal.number, NULL);
    else if (signal.has_value)
        sigqueue(e->pid, signal.number, (union sigval){.sival_int = signal.value});
    else
        kill(e->pid, signal.number);
}

// ---- the program ----

static void begin(struct command_executor *e, const struct early_task *early)
{
    static const struct one_task_ops ops = {
        .name = "command",
        .check = check_task,
        .launch = launch,
        .kill = kill_task,
        .end_at_once = end_at_once,
        .take_message = take_message,
    };
    e->one.environment.task = early->task;
    e->one.kill_grace_ns = TASK_DEFAULT_GRACE_NS;
    e->kill_timer.run = run_kill;
    e->sweep_timer.run = run_sweep;
    e->release_timer.run = run_release;
    env_on_signal(e->one.env, SIGCHLD, on_child_signal, e);
    one_task_begin(&e->one, &ops);
    if (early->task != NULL)
        adopt(e, early);
}

int main(int argc, char **argv)
{
    if (argc > 3 && strcmp(argv[1], OPEN_OUTPUT_ARGUMENT) == 0)
        return open_output_and_execute(argv[2], argv + 3);
    int status = EXIT_FAILURE;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct command_executor e = {.one.arena = arena,
                                 .has_output_socket = output_is_socket(OUTPUT_SOCKET_FD)};
    struct error err = {0};
    struct early_task early;
    if (early_task_read(&argc, argv, arena, &early, &err) < 0 ||
        oci_task_read(&argc, argv, arena, &e.oci, &err) < 0) {
        fprintf(stderr, "%s\n", err.text);
        return EXIT_FAILURE;
    }
    if (argc > 1 &&
        executor_flags_read("mesos-executor", argc, argv, &e.launcher_dir, &status) != FLAGS_DONE) {
        return status;
    }
    if (e.launcher_dir == NULL)
        e.launcher_dir = path_own_directory();
    log_to_sandbox();
    int r = executor_environment_read(environ, &e.one.environment, &err);
    if (r == 0)
        r = task_process_adopt_orphans(&err);
    if (r == 0)
        r = env_log_open("mesos-executor", NULL, false, "INFO", &err);
    if (r == 0)
        r = env_new(&e.one.env, &err);
    if (r < 0) {
        fprintf(stderr, "%s\n", err.text);
        return EXIT_FAILURE;
    }
    begin(&e, &early);
    status = env_run(e.one.env);
    port_watch_free(&e.ports);
    one_task_end(&e.one);
    mem_free(e.launcher_dir);
    mem_free(e.hold.awaited);
    env_free(e.one.env);
    return status;
}
