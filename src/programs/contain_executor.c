// SPDX-License-Identifier: Apache-2.0
//
// An OCI container of a command task. The executor stays on the host, as the task's owner, and gets
// two children (container/oci/request.h):
//
//   supervisor --- executor -+- first process   process 1 of the container; becomes the program
//                            +- spawner         in all namespaces but that of pids; starts checks
//
// Process 1 gets no signal for which it has no handler. So in a job, a third child is process 1,
// the *init*. The first process is then process 2, and the executor still sees how it ends.
//
// The executor cannot join the container itself, since the host's root owns its namespaces.

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "contain_oci.h"
#include "container/oci/request.h"

enum { NOT_EXECUTED = 127 };

// ---- requests ----

// Returns only on failure, with the program's name and errno.
static const char *execute_request(int fd)
{
    struct order_reader order;
    struct order_record record;
    const char *file = "";
    size_t count = 0;
    errno = -order_map(fd, &order);
    close(fd);
    if (errno != 0)
        return file;
    for (struct order_reader counter = order; order_next(&counter, &record) > 0;)
        count++;
    char **arguments = contain_allocate(count + 2, sizeof(*arguments));
    for (count = 1; arguments != NULL && order_next(&order, &record) > 0;)
        if (record.tag == ORDER_FILE)
            file = record.data;
        else if (record.tag == ORDER_ARGUMENT)
            arguments[count++] = (char *)record.data;
        else if (record.tag == ORDER_ENVIRONMENT)
            contain_oci_set_variable(record.data);
    if (arguments != NULL)
        contain_execute(file, arguments + 1, contain_oci.variables);
    return file;
}

// Failures go to the process at the other end of the socket from now on.
static void report_to(int ends[2])
{
    if (dup3(ends[1], ORDER_REPLY_FD, O_CLOEXEC) < 0)
        contain_fail("Failed to create a socket for the executor", NULL);
    close(ends[0]);
    close(ends[1]);
}

// ---- the first process ----

void contain_await_request(void)
{
    if (setsid() < 0 || prctl(PR_SET_PDEATHSIG, SIGKILL + 0UL) < 0)
        contain_fail("Failed to start a session", NULL);
    if (contain_oci.has_terminal &&
        (ioctl(STDIN_FILENO, TIOCSCTTY, 0) < 0 || dup2(STDIN_FILENO, STDOUT_FILENO) < 0 ||
         dup2(STDIN_FILENO, STDERR_FILENO) < 0))
        contain_fail("Failed to take the terminal", NULL);
    int fd =
        write(ORDER_REPLY_FD, "", 1) == 1 ? oci_request_receive(ORDER_REPLY_FD, &(int){-1}) : -1;
    if (fd < 0)
        _exit(NOT_EXECUTED); // the executor has ended
    contain_fail("Failed to execute", execute_request(fd));
}

// Passes a failure of the child on to the agent.
static void await_child(int socket_fd)
{
    struct order_reply reply;
    ssize_t size = read(socket_fd, &reply, sizeof(reply));
    errno = 0;
    if (size <= 0)
        contain_fail("The container's first process was killed before it could start", NULL);
    if (size > 1)
        _exit(write(ORDER_REPLY_FD, &reply, (size_t)size) < 0 ? 2 : 1);
}

// ---- the spawner ----

static _Noreturn void be_check(int fd, int output)
{
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    close(ORDER_REPLY_FD);
    (void)setsid();
    if (dup2(output, STDOUT_FILENO) < 0 || dup2(output, STDERR_FILENO) < 0)
        _exit(NOT_EXECUTED);
    const char *file = execute_request(fd);
    dprintf(STDERR_FILENO, "Failed to execute '%s': %s\n", file, strerror(errno));
    _exit(NOT_EXECUTED);
}

static _Noreturn void be_spawner(pid_t first)
{
    sigset_t all; // the executor sends some signals to all of its descendants
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, NULL);
    int null = open("/dev/null", O_RDONLY | O_CLOEXEC);
    if (dup2(null, STDIN_FILENO) < 0 || dup2(STDERR_FILENO, STDOUT_FILENO) < 0)
        contain_fail("Failed to open", "/dev/null");
    contain_oci_join((int)syscall(SYS_pidfd_open, first, 0),
                     CLONE_NEWNS | CLONE_NEWPID | CLONE_NEWUTS | CLONE_NEWCGROUP);
    contain_oci.has_terminal = false;
    contain_oci_become_user();
    if (write(ORDER_REPLY_FD, "", 1) < 0)
        _exit(0);
    for (int fd, output; (fd = oci_request_receive(ORDER_REPLY_FD, &output)) >= 0; close(fd)) {
        int32_t pid = (int32_t)syscall(SYS_clone, CLONE_PARENT | SIGCHLD, 0L, 0L, 0L, 0L);
        if (pid == 0)
            be_check(fd, output);
        pid = pid < 0 ? -errno : pid;
        close(output);
        (void)send(ORDER_REPLY_FD, &pid, sizeof(pid), MSG_NOSIGNAL);
    }
    _exit(0);
}

// ---- a job's init ----

static void on_child(int signal)
{
    (void)signal;
}

// The init reaps orphans, and ends after the program and the last orphan. `start` closes when the
// first process exists. The container cannot trace the init, and the executor can kill it.
static _Noreturn void be_init(int start)
{
    const struct contain_oci *c = &contain_oci;
    sigset_t all, none;
    sigfillset(&all);
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &all, NULL);
    signal(SIGCHLD, on_child);
    if (setgroups(0, NULL) < 0 || setresgid(c->root_gid, c->root_gid, c->root_gid) < 0 ||
        setresuid(c->root_uid, c->root_uid, c->root_uid) < 0 || prctl(PR_SET_DUMPABLE, 0UL) < 0 ||
        prctl(PR_SET_PDEATHSIG, SIGKILL + 0UL) < 0 || dup2(start, STDIN_FILENO) < 0 ||
        syscall(SYS_close_range, STDOUT_FILENO, ~0U, 0) < 0)
        contain_fail("Failed to start the container's process 1", NULL);
    (void)!read(STDIN_FILENO, &(char){0}, 1);
    struct pollfd program = {.fd = (int)syscall(SYS_pidfd_open, 2, 0), .events = POLLIN};
    while (program.fd >= 0 && ppoll(&program, 1, NULL, &none) < 0 && errno == EINTR)
        while (waitpid(-1, NULL, WNOHANG) > 0)
            continue;
    while (wait(NULL) > 0)
        continue;
    _exit(0);
}

// Returns a descriptor to close in both processes after the next fork.
static int start_init(void)
{
    int ends[2];
    pid_t pid = pipe2(ends, O_CLOEXEC) == 0 ? fork() : -1;
    if (pid < 0)
        contain_fail("Failed to start the container's process 1", NULL);
    if (pid == 0)
        be_init(ends[0]);
    close(ends[0]);
    return ends[1];
}

// ---- the executor ----

// Returns the child's pid in the parent, which keeps `ends[0]` across its exec.
static pid_t fork_with_socket(int ends[2])
{
    pid_t pid = socketpair(AF_UNIX, SOCK_SEQPACKET, 0, ends) == 0 ? fork() : -1;
    if (pid < 0)
        contain_fail("Failed to start a process of the container", NULL);
    if (pid == 0)
        report_to(ends);
    else
        close(ends[1]);
    return pid;
}

static pid_t first_pid;
static int first_ends[2];

bool contain_split_executor(void)
{
    int own = open("/proc/self/ns/pid", O_RDONLY | O_CLOEXEC);
    if (own < 0 || unshare(CLONE_NEWPID) < 0)
        contain_fail("Failed to make a namespace of process numbers", NULL);
    int init = contain_oci.has_init ? start_init() : -1;
    first_pid = fork_with_socket(first_ends);
    if (init >= 0)
        close(init);
    if (first_pid == 0)
        return false;
    if (setns(own, CLONE_NEWPID) < 0)
        contain_fail("Failed to return to the host's process numbers", NULL);
    await_child(first_ends[0]);
    return true;
}

char *contain_prepare_executor(void)
{
    static char argument[64];
    int spawner_ends[2] = {-1, -1};
    if (contain_oci.has_checks) {
        if (fork_with_socket(spawner_ends) == 0)
            be_spawner(first_pid);
        await_child(spawner_ends[0]);
    }
    if (dprintf(ORDER_RUN_FD, "%c%d\n", ORDER_RUN_FIRST, (int)first_pid) < 0)
        contain_fail("Failed to start under supervision", NULL);
    // The owner can trace her executor, and the container's host name could mislead sudo.
    if (prctl(PR_SET_NO_NEW_PRIVS, 1UL, 0UL, 0UL, 0UL) < 0)
        contain_fail("Failed to give up new privileges", NULL);
    snprintf(argument, sizeof(argument), OCI_EXECUTOR_FORMAT, (int)first_pid, first_ends[0],
             spawner_ends[0]);
    return argument;
}
