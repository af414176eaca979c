// SPDX-License-Identifier: Apache-2.0

#include "supervise.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <unistd.h>

#include "contain.h"
#include "container/order.h"
#include "output_copy.h"
#include "supervise_lease.h"

static pid_t inner_pid; // of the supervised process, as the agent sees it

// In memory that the supervisor shares with its child, which may not keep the run file.
static struct task_note {
    bool is_announced;
    enum order_task_state state;
    int64_t cpu_us, memory_kib;
} *task_note; // NULL: there is no early task

struct inner_end {
    bool is_known;
    int status;
};

// Kills the children that the kernel lists. False: there are none, or the kernel keeps no list.
static bool kill_children(void)
{
    FILE *list = fopen("/proc/thread-self/children", "re");
    if (list == NULL)
        return false;
    bool has_found = false;
    int pid;
    while (fscanf(list, "%d", &pid) == 1) {
        // A volume may have replaced /proc, so only the kernel's word counts.
        siginfo_t info;
        if (waitid(P_PID, (id_t)pid, &info, WEXITED | WNOHANG | WNOWAIT | __WALL) < 0)
            continue;
        has_found = true;
        kill(pid, SIGKILL);
    }
    fclose(list);
    return has_found;
}

static _Noreturn void end_like(int status)
{
    if (WIFEXITED(status))
        _exit(WEXITSTATUS(status));
    setrlimit(RLIMIT_CORE, &(struct rlimit){.rlim_cur = 0});
    sigset_t fatal;
    sigemptyset(&fatal);
    sigaddset(&fatal, WTERMSIG(status));
    sigprocmask(SIG_UNBLOCK, &fatal, NULL); // it may be a watched signal
    raise(WTERMSIG(status));
    _exit(128 + WTERMSIG(status));
}

// Returns a signalfd for the children's ends (SIGCHLD) and the agent's (SIGTERM), or -1. The
// signals are blocked, so none is missed. So is SIGXFSZ, which a log at its size limit would send.
static int watch(bool watches_agent)
{
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGCHLD);
    sigaddset(&signals, SIGXFSZ);
    if (watches_agent)
        sigaddset(&signals, SIGTERM);
    if (sigprocmask(SIG_BLOCK, &signals, NULL) < 0 ||
        (watches_agent && prctl(PR_SET_PDEATHSIG, SIGTERM + 0UL) < 0))
        return -1;
    return signalfd(-1, &signals, SFD_CLOEXEC);
}

// Both lines go in one write, so no reader takes the pid 0 for that of a live container.
static void write_end(int status)
{
    char text[128];
    int size = 0;
    struct task_note note = task_note != NULL ? *task_note : (struct task_note){0};
    if (note.is_announced && note.state != ORDER_TASK_BEGUN) {
        size = snprintf(text, sizeof(text), "%c0 %d %lld %lld\n", ORDER_RUN_INNER, (int)note.state,
                        (long long)note.cpu_us, (long long)note.memory_kib);
    }
    size += snprintf(text + size, sizeof(text) - (size_t)size, "%d\n", status);
    (void)write(ORDER_RUN_FD, text, (size_t)size);
}

struct stay {
    pid_t child;
    pid_t agent; // the parent that this process must not outlive, or 0
    // The init process of a new pid namespace writes the container's status here; else NULL.
    const struct inner_end *end;
};

// On a full disk a line lacks its newline, so readers ignore it. Later lines fit into the block of
// the first, so a disk that fills up later does no harm.
static _Noreturn void stay(const struct stay *how)
{
    pid_t child = how->child, agent = how->agent;
    close(STDIN_FILENO);
    close(ORDER_FD);
    close(ORDER_REPLY_FD);
    output_copy_begin();
    (void)chdir("/");
    int watch_fd = watch(agent > 0);
    if (watch_fd < 0)
        kill(child, SIGKILL); // or it would wait for ever at a full pipe
    int status = 0, child_status = 0;
    bool has_ended = false, is_gone = false;
    for (;;) {
        bool is_watching = watch_fd >= 0 && (agent == 0 || getppid() == agent);
        if (watch_fd >= 0 && !is_watching)
            (void)kill_children();
        pid_t pid = waitpid(-1, &status, is_watching ? WNOHANG : 0);
        if (pid == 0) {
            // Wait until a child or the agent has ended.
            struct signalfd_siginfo news;
            output_copy_until(watch_fd);
            (void)read(watch_fd, &news, sizeof(news));
            continue;
        }
        if (pid < 0 && errno == EINTR)
            continue;
        if (pid < 0) {
            is_gone = errno == ECHILD;
            break;
        }
        if (pid == child) {
            has_ended = true;
            child_status = how->end != NULL && how->end->is_known ? how->end->status : status;
            // The process could not see that its writes failed.
            if (!output_copy_flush() && child_status == 0)
                child_status = EX_IOERR << 8;
            write_end(child_status);
        }
        if (has_ended && waitpid(-1, NULL, WNOHANG | __WALL) < 0 && errno == ECHILD) {
            is_gone = true; // the usual case, which needs no look at /proc
            break;
        }
        if (has_ended && !kill_children()) {
            // If the kernel does not list children, some may remain; the agent kills those.
            is_gone = waitpid(-1, NULL, WNOHANG) < 0 && errno == ECHILD;
            break;
        }
    }
    if (is_gone)
        dprintf(ORDER_RUN_FD, "%c0\n", ORDER_RUN_GONE);
    end_like(child_status);
}

// ---- a pid namespace ----

// Acts as pid 1 of the namespace and reaps orphans. When it exits, the kernel kills all others.
static _Noreturn void be_first(pid_t child, struct inner_end *end)
{
    for (int fd = 0; fd <= ORDER_TTY_FD; fd++)
        close(fd);
    for (;;) {
        int status;
        pid_t pid = waitpid(-1, &status, 0);
        if (pid == child)
            *end = (struct inner_end){.is_known = true, .status = status};
        if (pid == child || (pid < 0 && errno != EINTR))
            _exit(0);
    }
}

// Returns this process's pid in the agent's namespace, whose /proc is still mounted.
static pid_t outer_pid(void)
{
    char text[32];
    ssize_t size = readlink("/proc/self", text, sizeof(text) - 1);
    text[size > 0 ? size : 0] = '\0';
    return (pid_t)strtol(text, NULL, 10);
}

static struct inner_end *begin_namespace(const char *file)
{
    if (file[0] != '\0') {
        contain_join(file);
        return NULL;
    }
    struct inner_end *end =
        mmap(NULL, sizeof(*end), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (end == MAP_FAILED || unshare(CLONE_NEWPID) < 0)
        contain_fail("Failed to make a namespace of process numbers", NULL);
    return end;
}

pid_t supervise_fork(const struct supervision *how)
{
    static const char failure[] = "Failed to start under supervision";
    pid_t agent = how->ends_with_agent ? getppid() : 0;
    pid_t parent = getpid();
    (void)fcntl(ORDER_TTY_FD, F_SETFD, FD_CLOEXEC); // if there is a terminal
    // A later agent finds the supervisor only by this line with its pid.
    if (fcntl(ORDER_RUN_FD, F_SETFD, FD_CLOEXEC) < 0 || dprintf(ORDER_RUN_FD, "%d\n", parent) < 0 ||
        prctl(PR_SET_CHILD_SUBREAPER, 1UL) < 0)
        contain_fail(failure, NULL);
    if (how->has_task) {
        void *page = mmap(NULL, sizeof(*task_note), PROT_READ | PROT_WRITE,
                          MAP_SHARED | MAP_ANONYMOUS, -1, 0);
        task_note = page != MAP_FAILED ? page : NULL;
    }
    supervise_lease_watch();
    struct inner_end *end = how->processes != NULL ? begin_namespace(how->processes) : NULL;
    pid_t child = fork();
    if (child > 0)
        stay(&(struct stay){.child = child, .agent = agent, .end = end});
    supervise_lease_close();
    output_copy_redirect();
    if (how->processes != NULL)
        parent = 0; // getppid() gives 0 for a parent outside the namespace
    if (child == 0 && end != NULL && !how->is_first) {
        parent = getpid();
        if (prctl(PR_SET_PDEATHSIG, SIGKILL + 0UL) < 0)
            contain_fail(failure, NULL);
        child = fork();
        if (child > 0)
            be_first(child, end);
    }
    inner_pid = how->processes != NULL ? outer_pid() : getpid();
    if (child < 0 || inner_pid <= 0 ||
        dprintf(ORDER_RUN_FD, "%c%d\n", ORDER_RUN_INNER, inner_pid) < 0)
        contain_fail(failure, NULL);
    return parent;
}

bool supervise_announce_task(void)
{
    if (task_note == NULL)
        return false;
    *task_note = (struct task_note){.is_announced = true, .state = ORDER_TASK_NOT_BEGUN};
    return dprintf(ORDER_RUN_FD, "%c%d %d 0 0\n", ORDER_RUN_INNER, inner_pid, ORDER_TASK_BEGUN) > 0;
}

void supervise_note_task(enum order_task_state state, int64_t cpu_us, int64_t memory_kib)
{
    *task_note = (struct task_note){
        .is_announced = true, .state = state, .cpu_us = cpu_us, .memory_kib = memory_kib};
}

void supervise_bind(pid_t supervisor)
{
    if (prctl(PR_SET_PDEATHSIG, SIGKILL + 0UL) < 0)
        contain_fail("Failed to die with the supervisor", NULL);
    if (getppid() != supervisor) {
        errno = ESRCH;
        contain_fail("Failed to start under supervision", NULL);
    }
}
