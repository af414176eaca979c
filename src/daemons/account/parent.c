// SPDX-License-Identifier: Apache-2.0

#include "parent.h"

#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/mem.h"
#include "replica/replica.h"

#define PARENT_NAME "mesos-files"

static sigset_t awaited, before;

pid_t parent_fork(void)
{
    static const int numbers[] = {SIGCHLD, SIGTERM, SIGINT, SIGHUP, SIGQUIT, SIGABRT};
    sigemptyset(&awaited);
    for (size_t i = 0; i < ARRAY_COUNT(numbers); i++)
        sigaddset(&awaited, numbers[i]);
    signal(SIGCHLD, SIG_DFL);
    (void)sigprocmask(SIG_BLOCK, &awaited, &before);
    pid_t pid = fork();
    if (pid <= 0)
        (void)sigprocmask(SIG_SETMASK, &before, NULL);
    return pid;
}

// Overwrites argv, so that pidof finds only the daemon. The kernel's name stays for init scripts.
static void hide_command(char **argv)
{
    size_t room = strlen(argv[0]) + 1;
    for (char **word = argv; *word != NULL; word++)
        memset(*word, 0, strlen(*word));
    snprintf(argv[0], room, "%s", PARENT_NAME);
}

static _Noreturn void end_by_signal(int number)
{
    sigset_t one;
    sigemptyset(&one);
    sigaddset(&one, number);
    (void)prctl(PR_SET_DUMPABLE, 0); // the crash is the daemon's
    signal(number, SIG_DFL);
    (void)pthread_sigmask(SIG_UNBLOCK, &one, NULL);
    (void)raise(number);
    _exit(128 + number);
}

void parent_stay(pid_t daemon, char **argv)
{
    bool is_ending = false;
    int status = 0;
    hide_command(argv);
    while (waitpid(daemon, &status, WNOHANG) == 0) {
        int number = sigwaitinfo(&awaited, NULL);
        if (number == SIGTERM || number == SIGINT)
            is_ending = true;
        if (number > 0 && number != SIGCHLD)
            (void)kill(daemon, number);
    }
    if (WIFSIGNALED(status))
        end_by_signal(WTERMSIG(status));
    if (WEXITSTATUS(status) != REPLICA_RESTART)
        _exit(WEXITSTATUS(status));
    if (is_ending)
        _exit(0);
    // A signal that has come since still ends the next program. SIGHUP must not.
    signal(SIGHUP, SIG_IGN);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
}
