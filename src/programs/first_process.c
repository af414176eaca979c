// SPDX-License-Identifier: Apache-2.0

#include "first_process.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

// Reaps all ended children. If `daemon` is among them, this process exits too.
static void reap(pid_t daemon)
{
    int status;
    for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;) {
        if (pid == daemon) {
            // Pid 1 cannot kill itself with a signal, so exit with 128 plus the number.
            _exit(WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status));
        }
    }
}

static _Noreturn void stay(pid_t daemon, const sigset_t *signals)
{
    for (;;) {
        siginfo_t info;
        int number = sigwaitinfo(signals, &info);
        if (number == SIGCHLD)
            reap(daemon);
        else if (number > 0 && info.si_code != SI_KERNEL) // a terminal signals the child itself
            (void)kill(daemon, number);
    }
}

int first_process_leave(struct error *err)
{
    if (getpid() != 1)
        return 0;
    sigset_t signals, before;
    sigfillset(&signals);
    (void)sigprocmask(SIG_BLOCK, &signals, &before);
    pid_t pid = fork();
    if (pid > 0)
        stay(pid, &signals);
    int code = errno;
    (void)sigprocmask(SIG_SETMASK, &before, NULL);
    return pid < 0 ? error_errno(err, -code, "Cannot start a process") : 0;
}
