// SPDX-License-Identifier: Apache-2.0
//
// salloc: gets a job, and runs a command on this machine while the job lasts. The job's script is a
// small shell that tells the job's variables, and then waits for the command's exit status. So the
// job ends as the command did, and also when salloc is killed.

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <termios.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "slurm/container.h"
#include "slurm/submit.h"

#define NAME "interactive"
#define HOLDER "trap '' HUP INT QUIT USR1 USR2; env -0; printf '\\0'; read status; exit $status"

enum { RELEASE_MS = 10000 };

struct allocation {
    struct slurm *s;
    int64_t number;
    struct slurm_link link; // closed once the job has ended
    int kill_signal;        // for the command, if the job ends first; 0: none
    pid_t command;
};

static void tell(const struct slurm *s, const char *what, int64_t number)
{
    if (!slurm_has(&s->options, "quiet"))
        slurm_say(s, "%s job allocation %" PRId64, what, number);
}

// Adds the variables that describe the job. Those of a task would mislead programs here. With the
// nodes' addresses srun would take itself for a process of the job.
static void put_job(struct words *environment, const struct words *of_script)
{
    struct words of_tasks =
        words_split(environment->arena,
                    "SLURM_PROCID SLURM_LOCALID SLURM_NODEID SLURM_GTIDS "
                    "SLURM_CPUS_ON_NODE SLURM_JOB_GPUS SLURM_TOPOLOGY_ADDR "
                    "SLURM_TOPOLOGY_ADDR_PATTERN SLURM_LAUNCH_NODE_IPADDR SLURM_PRIO_PROCESS",
                    ' ');
    WORDS_FOREACH (of_script, pair)
        if (text_starts_with(pair, "SLURM_") || text_starts_with(pair, SLURM_TASKS "="))
            words_put(environment, pair);
    WORDS_FOREACH (&of_tasks, name)
        words_remove(environment, name);
}

static int start_holder(struct allocation *a, struct words *environment, struct error *err)
{
    struct arena *arena = a->s->arena;
    struct words spec = slurm_task_spec(a->s, (const char *[]){"/bin/sh", "-c", HOLDER, NULL});
    words_put(&spec, "cwd=/");
    words_add(&spec, "tasks=1");
    words_add(&spec, "holder=1"); // the node then limits the silence, too
    slurm_link_limit_silence(&a->link);
    slurm_link_send_words(&a->link, SLURM_START, 0, &spec);
    AUTO_BUF struct buf told = BUF_INIT;
    while (told.size < 2 || memcmp(told.data + told.size - 2, "\0\0", 2) != 0) {
        struct slurm_frame frame;
        int r = slurm_await_frame(&a->link, -1, &frame);
        if (r < 0 || (r > 0 && (frame.type == SLURM_EXIT || frame.type == SLURM_REFUSAL)))
            return error_set(err, -EIO, "Job allocation %" PRId64 " has been revoked", a->number);
        if (r > 0 && frame.type == SLURM_OUTPUT)
            buf_append(&told, frame.data, frame.size);
    }
    struct words of_script = words_unpack(arena, told.data, told.size);
    if (words_get(&of_script, "SLURM_JOB_ID") == NULL)
        return error_set(err, -EIO, "Job %" PRId64 " needs `env -0` on its first node", a->number);
    put_job(environment, &of_script);
    return 0;
}

static int start_command(struct allocation *a, const struct words *environment, struct error *err)
{
    struct slurm *s = a->s;
    struct words args = s->options.words;
    if (args.count == 0) {
        const char *shell = words_get(environment, "SHELL");
        const struct passwd *user = shell == NULL ? getpwuid(getuid()) : NULL;
        words_add(&args, shell != NULL ? shell : user != NULL ? user->pw_shell : "/bin/sh");
    }
    int r = slurm_spawn(&args, environment, &a->command);
    if (r == -ENOENT && strchr(args.items[0], '/') == NULL && access(args.items[0], X_OK) == 0) {
        args.items[0] = arena_printf(s->arena, "./%s", args.items[0]);
        r = slurm_spawn(&args, environment, &a->command);
    }
    return r == 0 ? 0 : error_errno(err, r, "Unable to exec command \"%s\"", args.items[0]);
}

// Returns false once the job has ended.
static bool take_frames(struct allocation *a)
{
    bool is_running = slurm_link_pump(&a->link);
    struct slurm_frame frame;
    int r;
    while ((r = slurm_link_next(&a->link, &frame)) > 0) {
        if (frame.type == SLURM_NOTICE)
            fwrite(frame.data, 1, frame.size, stderr);
        is_running = is_running && frame.type != SLURM_EXIT;
    }
    if (!is_running || r < 0)
        slurm_link_close(&a->link);
    return a->link.fd >= 0;
}

// Returns the command's exit status. Signals from the terminal are for the command alone.
static int await_command(struct allocation *a, int signals)
{
    for (;;) {
        struct pollfd polls[] = {{.fd = signals, .events = POLLIN},
                                 {.fd = a->link.fd, .events = slurm_link_events(&a->link)}};
        poll(polls, ARRAY_COUNT(polls), -1);
        if (polls[1].revents != 0 && !take_frames(a)) {
            slurm_say(a->s, "Job allocation %" PRId64 " has been revoked.", a->number);
            if (a->kill_signal != 0)
                kill(a->command, a->kill_signal);
            slurm_explain_loss(a->s, arena_printf(a->s->arena, "%" PRId64, a->number));
        }
        struct signalfd_siginfo info = {0};
        if (read(signals, &info, sizeof(info)) > 0 &&
            (info.ssi_signo == SIGTERM || info.ssi_signo == SIGHUP))
            kill(a->command, (int)info.ssi_signo);
        if (info.ssi_signo == SIGHUP)
            return 128 + SIGHUP;
        int status;
        if (waitpid(a->command, &status, WNOHANG) == a->command)
            return WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
    }
}

static void release(struct allocation *a, int status)
{
    if (a->link.fd < 0)
        return;
    tell(a->s, "Relinquishing", a->number);
    const char *line = arena_printf(a->s->arena, "%d\n", status);
    slurm_link_send(&a->link, SLURM_INPUT, 0, line, strlen(line));
    for (bool is_running = true; is_running;) {
        struct pollfd one = {.fd = a->link.fd, .events = slurm_link_events(&a->link)};
        is_running = poll(&one, 1, RELEASE_MS) > 0 && take_frames(a);
    }
    slurm_link_close(&a->link);
}

static int use(struct allocation *a, struct error *err)
{
    static const int caught[] = {SIGCHLD, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGTTOU};
    struct words environment = slurm_without_job(a->s, true);
    int r = start_holder(a, &environment, err);
    if (r != 0)
        return r;
    slurm_put_script_ports(slurm_launch_ports(a->s), &environment); // mpiexec may run here
    struct words of_container = slurm_container_variables(&a->s->options);
    WORDS_FOREACH (&of_container, pair)
        words_put(&environment, pair);
    tell(a->s, "Granted", a->number);
    sigset_t set;
    sigemptyset(&set);
    for (size_t i = 0; i < ARRAY_COUNT(caught); i++)
        sigaddset(&set, caught[i]);
    slurm_add_hangup(&set);
    signal(SIGCHLD, SIG_DFL);
    sigprocmask(SIG_BLOCK, &set, NULL);
    AUTO_CLOSE int signals = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
    struct termios usual;
    bool has_terminal =
        tcgetpgrp(STDIN_FILENO) == getpgrp() && tcgetattr(STDIN_FILENO, &usual) == 0;
    r = start_command(a, &environment, err);
    if (r == 0)
        r = await_command(a, signals);
    if (has_terminal)
        tcsetattr(STDIN_FILENO, TCSADRAIN, &usual);
    release(a, r < 0 ? 1 : r);
    return r;
}

// --no-shell: nobody stays to hold the job, so it has a script that only sleeps.
static int leave_running(struct slurm *s, const struct slurm_needs *needs, struct error *err)
{
    struct words spec = words_split(s->arena, "in=/dev/null out=/dev/null err=/dev/null", ' ');
    words_addf(&spec, "key=%s", slurm_random_text(s->arena));
    words_add(&spec, "script=#!/bin/sh\ntrap '' HUP INT QUIT USR1 USR2\nexec sleep 2147483647\n");
    int64_t number = 0;
    int r = slurm_submit(s, needs, "no-shell", NULL, &spec, &number, err);
    if (r != 0)
        return r == CLI_ERROR_UNREACHABLE ? r : error_wrap(err, r, "Unable to allocate resources");
    r = slurm_await_start(s, needs, number, err);
    if (r == 0)
        tell(s, "Granted", number);
    return r;
}

static int run(struct slurm *s, struct error *err)
{
    struct slurm_options *o = &s->options;
    struct allocation a = {.s = s, .link.fd = -1};
    struct slurm_needs needs;
    o->rank = 1;
    slurm_options_read_variables(o, &s->environment);
    int r = slurm_take_options(s, false, &needs);
    if (r != 0)
        return r;
    const char *kills = slurm_option(o, "kill-command"), *folder = slurm_option(o, "chdir");
    if (kills != NULL && kills[0] == '\0')
        a.kill_signal = isatty(STDIN_FILENO) ? SIGHUP : SIGTERM;
    else if (kills != NULL && !slurm_parse_signal(kills, &a.kill_signal))
        return slurm_option_refuse(o, "kill-command", err);
    if (folder != NULL && chdir(folder) < 0)
        return error_errno(err, -errno, "chdir(%s)", folder);
    if (slurm_has(o, "no-shell") && o->words.count > 0)
        return error_set(err, -EINVAL, "--no-shell takes no command");
    if (slurm_has(o, "no-shell") && slurm_container_variables(o).count > 0)
        return error_set(err, -EINVAL, "With --no-shell, give the options --container-* to srun");
    if (slurm_has(o, "no-shell"))
        return leave_running(s, &needs, err);
    r = slurm_allocate(s, &needs, NAME, o->words.count > 0 ? o->words.items[0] : NULL, &a.link,
                       &a.number, err);
    if (r == 0)
        r = use(&a, err);
    slurm_link_close(&a.link);
    return r;
}

const struct slurm_command slurm_salloc = {"salloc",
                                           "[COMMAND [ARGUMENT ...]]",
                                           slurm_job_options,
                                           true,
                                           "salloc: error: Job submit/allocate failed",
                                           run};
