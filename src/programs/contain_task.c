// SPDX-License-Identifier: Apache-2.0
//
// The early start of a command task (model/task_start.h). This is the helper's last step, so it has
// the task's user and limits. It starts the task as its child, and waits a moment:
//
//   the task cannot be executed             the executor tries that again, and reports why it fails
//   it succeeds, and leaves no process      the supervisor notes it, and no executor is needed
//   it fails, leaves one, or is still there the executor adopts it
//
// The executor replaces this process, so the task stays its child. Kills, limits and the texts of
// failures thus have one implementation. This process touches no path of the task and waits for
// nothing without a deadline, so a file system that hangs stops only the task.

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "contain.h"
#include "container/output_handover.h"
#include "env/clock.h"
#include "output_copy.h"
#include "supervise.h"

#define NS_PER_S INT64_C(1000000000)
#define PATIENCE_NS (NS_PER_S / 5) // then the executor adopts the task
// The agent hears of the start only after this. A task that is quicker costs it one write, not two.
#define SILENCE_NS (NS_PER_S / 100)

enum { STACK_SIZE = 64 * 1024, NOT_EXECUTED = 127 };

// The first to leave UNDECIDED decides who reports a program that cannot be executed.
enum verdict {
    UNDECIDED,
    GIVEN_UP, // by the child: the executor tries again
    ADOPTED,  // by the parent, which waits no longer: the child has to say why it fails
};

struct task {
    const char *file;
    char **arguments, **environment;
    size_t shell_words; // arguments that belong to a shell which only prepares; 0: there is none
    const char *directory, *out, *err; // what that shell would do; each may be NULL
    bool appends;
    struct order_record info; // for the executor
    bool is_unknown;          // a later agent asks for more than this can do
    const struct contain_user *user;
    _Atomic enum verdict verdict;
};

// ---- the order ----

static void take_record(struct task *task, const struct order_record *record,
                        size_t *argument_count, size_t *variable_count)
{
    int64_t words, appends;
    switch (record->tag) {
    case ORDER_FILE:
        task->file = record->data;
        break;
    case ORDER_ARGUMENT:
        task->arguments[(*argument_count)++] = (char *)record->data;
        break;
    case ORDER_ENVIRONMENT:
        task->environment[(*variable_count)++] = (char *)record->data;
        break;
    case ORDER_TASK_PREPARE:
        if (order_number(record, 0, &words) == 0 && order_number(record, 1, &appends) == 0) {
            task->shell_words = (size_t)words;
            task->appends = appends != 0;
        }
        break;
    case ORDER_DIRECTORY:
        task->directory = record->data;
        break;
    case ORDER_TASK_STDOUT:
        task->out = record->data;
        break;
    case ORDER_TASK_STDERR:
        task->err = record->data;
        break;
    case ORDER_TASK_INFO:
        task->info = *record;
        break;
    default:
        task->is_unknown = true;
    }
}

static bool read_task(struct order_reader reader, struct task *task)
{
    size_t count = 0, argument_count = 0, variable_count = 0;
    struct order_record record;
    struct order_reader counter = reader;
    while (order_next(&counter, &record) > 0)
        count++;
    task->arguments = contain_allocate(2 * (count + 1), sizeof(*task->arguments));
    if (task->arguments == NULL)
        return false;
    task->environment = task->arguments + count + 1;
    int more;
    while ((more = order_next(&reader, &record)) > 0)
        take_record(task, &record, &argument_count, &variable_count);
    if (more < 0 || task->is_unknown)
        return false;
    return task->file != NULL && task->info.data != NULL && task->shell_words < argument_count;
}

static bool decide(struct task *task, enum verdict verdict)
{
    enum verdict expected = UNDECIDED;
    return atomic_compare_exchange_strong(&task->verdict, &expected, verdict);
}

// ---- the child, which shares the memory of its parent until it executes ----

// `prefix` is "NAME=". The agent sets PATH and MESOS_SANDBOX for every container.
static const char *find_variable(const struct task *task, const char *prefix)
{
    for (char *const *at = task->environment; *at != NULL; at++)
        if (strncmp(*at, prefix, strlen(prefix)) == 0)
            return *at + strlen(prefix);
    return "";
}

// Returns 0 for a regular, executable file, or else an errno.
static int check_program(const char *path)
{
    struct stat file;
    if (stat(path, &file) < 0)
        return errno;
    return S_ISREG(file.st_mode) && access(path, X_OK) == 0 ? 0 : EACCES;
}

// Searches by the executor's rules (command_find_program). Returns 0 or an errno.
static int find_program(const struct task *task, const char *name, char ret_path[PATH_MAX])
{
    if (strchr(name, '/') != NULL)
        return snprintf(ret_path, PATH_MAX, "%s", name) < PATH_MAX ? 0 : ENAMETOOLONG;
    int result = ENOENT;
    for (const char *at = find_variable(task, "PATH="); at != NULL && name[0] != '\0';) {
        int size = (int)strcspn(at, ":");
        int length = snprintf(ret_path, PATH_MAX, "%.*s%s/%s", size, at, size > 0 ? "" : ".", name);
        int code = length < PATH_MAX ? check_program(ret_path) : ENAMETOOLONG;
        if (code == 0)
            return 0;
        if (code == EACCES)
            result = code;
        at = at[size] == ':' ? at + size + 1 : NULL;
    }
    return result;
}

// Does what the shell's `exec` would. It returns after a failure.
static void execute_program(const struct task *task)
{
    char **program = task->arguments + task->shell_words;
    char path[PATH_MAX];
    if (find_program(task, program[0], path) == 0)
        execve(path, program, task->environment);
}

// Does what the executor would, so a script finds its absolute path in $0. Returns an errno.
static int execute_command(const struct task *task)
{
    char found[PATH_MAX], path[2 * PATH_MAX];
    int code = find_program(task, task->file, found);
    if (code != 0)
        return code;
    size_t size = found[0] != '/' && getcwd(path, PATH_MAX) != NULL ? strlen(path) : 0;
    snprintf(path + size, sizeof(path) - size, "%s%s", size > 0 ? "/" : "", found);
    execve(path, task->arguments, task->environment);
    return errno;
}

// Writes the failure file, whose line the executor adds to the task's message.
static void write_failure(const struct task *task, int code)
{
    char path[PATH_MAX];
    snprintf(path, sizeof(path), "%s/mesos-failure.txt", find_variable(task, "MESOS_SANDBOX="));
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW, 0666);
    dprintf(fd >= 0 ? fd : STDERR_FILENO, "Failed to execute '%s': %s\n", task->file,
            strerror(code));
}

static bool prepare(const struct task *task)
{
    if (task->directory != NULL && chdir(task->directory) < 0)
        return false;
    return output_redirect(output_copy_task_socket(), task->out, task->err, task->appends);
}

static int be_task(void *argument)
{
    struct task *task = argument;
    // A path that hangs must not keep these open, and no path may lead to them through /proc.
    close(ORDER_FD);
    close(ORDER_REPLY_FD);
    // The shell would open the paths after an exec, which takes capabilities away.
    bool is_ready = contain_lower_capabilities(task->user) && setsid() >= 0;
    bool is_prepared = is_ready && task->shell_words > 0 && prepare(task);
    if (is_ready && output_copy_task_socket() >= 0)
        output_follow_variables(output_copy_task_socket(), task->environment);
    if (is_prepared)
        execute_program(task);
    // After a failure the shell does it all again, and tells the user what was wrong.
    int code = is_ready ? execute_command(task) : errno;
    if (!decide(task, GIVEN_UP))
        write_failure(task, code);
    _exit(NOT_EXECUTED);
}

// ---- the parent ----

// Waits until the descriptor is readable. False: the deadline has passed.
static bool await(int fd, int64_t deadline)
{
    int64_t left = deadline - env_read_clock(CLOCK_MONOTONIC);
    struct timespec timeout = {.tv_nsec = left > 0 ? (long)left : 0};
    return ppoll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, &timeout, NULL) > 0;
}

// Returns the task's pid once it has executed or hangs, or -1 if nothing has run.
static pid_t start(struct task *task, int64_t began, int *ret_pidfd)
{
    static char stack[STACK_SIZE] __attribute__((aligned(16)));
    int executed[2]; // closes with the child's exec
    if (pipe2(executed, O_CLOEXEC) < 0)
        return -1;
    pid_t pid = clone(be_task, stack + sizeof(stack), CLONE_VM | CLONE_PIDFD | SIGCHLD, task,
                      ret_pidfd, NULL, NULL);
    close(executed[1]);
    if (pid < 0)
        return -1;
    if (!await(*ret_pidfd, began + SILENCE_NS))
        (void)await(executed[0], began + PATIENCE_NS);
    if (decide(task, ADOPTED))
        return pid;
    (void)waitpid(pid, NULL, 0);
    return -1;
}

// Reaps the orphans that have ended. False: one is alive.
static bool is_alone(void)
{
    pid_t pid;
    while ((pid = waitpid(-1, NULL, WNOHANG | __WALL)) > 0) {
    }
    return pid < 0 && errno == ECHILD;
}

static bool is_output_saved(void)
{
    int socket_fd = output_copy_task_socket();
    if (socket_fd >= 0) {
        output_ask_flush(socket_fd);
        if (output_await_flush(socket_fd, PATIENCE_NS / 1000000) != OUTPUT_SAVED)
            return false;
    }
    return output_pipes_flush(PATIENCE_NS / 1000000) && !output_pipe_has_lost(STDOUT_FILENO);
}

// Notes the processor time of all its processes, and the memory of the largest.
static bool note_success(void)
{
    struct rusage u;
    if (getrusage(RUSAGE_CHILDREN, &u) < 0)
        return false;
    int64_t us = (u.ru_utime.tv_sec + u.ru_stime.tv_sec) * INT64_C(1000000) + u.ru_utime.tv_usec +
                 u.ru_stime.tv_usec;
    supervise_note_task(ORDER_TASK_FINISHED, us, u.ru_maxrss);
    return true;
}

char *contain_start_task(struct order_reader reader, const char *order_start,
                         const struct contain_user *user)
{
    static struct task task; // the child may use it after this has returned
    static char argument[160];
    if (!read_task(reader, &task) || prctl(PR_SET_CHILD_SUBREAPER, 1UL) < 0)
        return NULL;
    task.user = user;
    supervise_note_task(ORDER_TASK_BEGUN, 0, 0);
    int64_t began = env_read_clock(CLOCK_MONOTONIC);
    int pidfd, status = -1;
    pid_t pid = start(&task, began, &pidfd);
    if (pid < 0) {
        supervise_note_task(ORDER_TASK_NOT_BEGUN, 0, 0);
        return NULL;
    }
    bool is_quick = waitpid(pid, &status, WNOHANG) == pid;
    if (!is_quick) {
        close(ORDER_REPLY_FD); // the container has launched
        (void)await(pidfd, began + PATIENCE_NS);
        (void)waitpid(pid, &status, WNOHANG);
    }
    if (status == 0 && is_alone() && is_output_saved() && note_success()) {
        if (is_quick)
            contain_tell_agent(ORDER_REPLY_FINISHED);
        _exit(0);
    }
    (void)fcntl(ORDER_FD, F_SETFD, 0);
    snprintf(argument, sizeof(argument), ORDER_EARLY_TASK_FORMAT, (int)pid, status,
             (long long)began, (size_t)(task.info.data - order_start), task.info.size);
    return argument;
}
