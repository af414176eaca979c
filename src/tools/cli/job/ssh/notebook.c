// SPDX-License-Identifier: Apache-2.0
//
// `mesos job notebook`. Only the URL goes to standard output.
//
//   browser -> loopback port, for this user -> private socket -> ssh -> private socket in the job

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/shared/browser_users.h"
#include "cli/job/ssh/cli_ssh.h"
#include "net/pki.h"

// JupyterLab with one idle kernel needs nearly this much. Over its limit, the whole job is killed.
enum { MEM_MB_MIN = 256 };
enum { STOP_MS = 15000, OUTPUT_SIZE_MAX = 1 << 20 };

// ccache overlooks a change of an embedded file, unless the source has the word __TIME__.
static const char notebook_script[] = {
#embed "notebook.sh" suffix(, )
    0};

struct notebook {
    struct cli *cli;
    struct ssh_job job;
    char token[JOIN_SECRET_SIZE];
    const char *local_socket, *job_directory;
    uint16_t port;
    int listener, signals;
    int link; // standard input and output of ssh
    pid_t ssh;
    bool is_ready, is_stopping;
};

static int open_port(struct notebook *n, struct error *err)
{
    const char *text = cli_flag_value(n->cli, "port");
    uint64_t port = 0;
    if (text != NULL && (text_parse_u64(text, &port, NULL) < 0 || port == 0 || port > UINT16_MAX))
        return error_set(err, CLI_ERROR_USAGE, "--port must be from 1 to 65535, not '%s'", text);
    n->port = (uint16_t)port;
    int fd = browser_users_listen(&n->port);
    if (fd < 0)
        return error_set(err, CLI_ERROR_FAILED,
                         "Cannot listen on 127.0.0.1:%u: %s. Choose another --port", (unsigned)port,
                         strerror(-fd));
    n->listener = fd;
    return 0;
}

// ssh gets a session of its own, so that it outlasts Ctrl-C while JupyterLab shuts down.
static int spawn_ssh(char **words, int link, pid_t *ret_pid)
{
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    sigset_t none;
    sigemptyset(&none);
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, link, STDIN_FILENO);
    posix_spawn_file_actions_adddup2(&actions, link, STDOUT_FILENO);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigmask(&attributes, &none);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGMASK);
    int code = posix_spawnp(ret_pid, "ssh", &actions, &attributes, words, environ);
    posix_spawnattr_destroy(&attributes);
    posix_spawn_file_actions_destroy(&actions);
    return code;
}

static void send_script(const struct notebook *n)
{
    const char *program = cli_flag_value(n->cli, "program");
    AUTO_BUF struct buf script = BUF_INIT;
    buf_printf(&script, "%snotebook %s %s ", notebook_script, n->job_directory, n->token);
    text_put_word(&script, program != NULL ? program : "");
    buf_putc(&script, '\n');
    (void)send(n->link, script.data, script.size, MSG_NOSIGNAL); // ssh tells why it has ended
}

static int start(struct notebook *n, struct error *err)
{
    struct arena *arena = n->cli->arena;
    char name[JOIN_SECRET_SIZE], **words;
    pki_make_secret(name);
    pki_make_secret(n->token);
    // The job's /dev/shm ends with the job, and its sandbox's path is too long for a socket.
    n->job_directory = arena_printf(arena, "/dev/shm/mesos-jupyter.%.16s", name);
    const char *const options[] = {
        "-T", arena_printf(arena, "-L%s:%s/socket", n->local_socket, n->job_directory), NULL};
    int r = ssh_make_command(n->cli, &n->job, options, (const char *[]){"exec /bin/sh", NULL},
                             &words, err);
    if (r != 0)
        return r;
    sigset_t ends;
    sigemptyset(&ends);
    sigaddset(&ends, SIGINT);
    sigaddset(&ends, SIGTERM);
    struct sigaction hangup;
    if (sigaction(SIGHUP, NULL, &hangup) == 0 && hangup.sa_handler != SIG_IGN) // not under nohup
        sigaddset(&ends, SIGHUP);
    sigprocmask(SIG_BLOCK, &ends, NULL);
    n->signals = signalfd(-1, &ends, SFD_CLOEXEC);
    int pair[2];
    if (n->signals < 0 || socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0)
        return error_set(err, CLI_ERROR_FAILED, "Cannot start ssh: %s", strerror(errno));
    n->link = pair[0];
    r = spawn_ssh(words, pair[1], &n->ssh);
    close(pair[1]);
    if (r != 0)
        return ssh_refuse_start(r, err);
    send_script(n);
    return 0;
}

static void print_url(const struct notebook *n)
{
    const char *url = arena_printf(n->cli->arena, "http://127.0.0.1:%u/lab?token=%s",
                                   (unsigned)n->port, n->token);
    fprintf(stderr, "JupyterLab runs in job %s until you press Ctrl-C:\n", n->job.id);
    if (n->cli->output == CLI_JSON)
        cli_print("{\"url\":\"%s\"}\n", url);
    else
        cli_print("%s\n", url);
    cli_flush();
}

// The script prints its socket's path once that exists. A shell's start-up files may print too.
// Returns false when ssh has ended.
static bool read_link(struct notebook *n, struct buf *output)
{
    char data[4096];
    ssize_t size = read(n->link, data, sizeof(data));
    if (size <= 0 || n->is_ready || output->size > OUTPUT_SIZE_MAX)
        return size > 0;
    buf_append(output, data, (size_t)size);
    n->is_ready =
        memmem(output->data, output->size, n->job_directory, strlen(n->job_directory)) != NULL;
    if (n->is_ready)
        print_url(n);
    return true;
}

static void serve(struct notebook *n)
{
    AUTO_BUF struct buf output = BUF_INIT;
    struct browser_users users = browser_users_find();
    for (;;) {
        struct pollfd polls[] = {
            {.fd = n->link, .events = POLLIN},
            {.fd = n->signals, .events = POLLIN},
            {.fd = n->is_ready && !n->is_stopping ? n->listener : -1, .events = POLLIN}};
        int count = poll(polls, ARRAY_COUNT(polls), n->is_stopping ? STOP_MS : -1);
        if (count == 0 || (n->is_stopping && polls[1].revents != 0)) {
            kill(-n->ssh, SIGTERM); // the agent then kills what the session has started
            return;
        }
        if (polls[0].revents != 0 && !read_link(n, &output))
            return;
        struct signalfd_siginfo info;
        if (polls[1].revents != 0 && read(n->signals, &info, sizeof(info)) > 0) {
            n->is_stopping = true;
            shutdown(n->link, SHUT_WR);
        }
        AUTO_CLOSE int fd =
            polls[2].revents != 0 ? accept4(n->listener, NULL, NULL, SOCK_CLOEXEC) : -1;
        if (fd >= 0 && browser_users_admit(&users, fd))
            notebook_relay_start(TAKE_FD(fd), n->local_socket);
    }
}

static int run(struct notebook *n, struct error *err)
{
    if (n->job.mem_mb < MEM_MB_MIN)
        return error_set(
            err, CLI_ERROR_FAILED,
            "JupyterLab needs %dMB, and job %s has only %.0fMB. Submit the job with a larger --mem",
            MEM_MB_MIN, n->job.id, n->job.mem_mb);
    char directory[] = "/tmp/mesos-notebook.XXXXXX";
    if (mkdtemp(directory) == NULL)
        return error_set(err, CLI_ERROR_FAILED, "Cannot write to /tmp: %s", strerror(errno));
    n->local_socket = arena_printf(n->cli->arena, "%s/socket", directory);
    int status = 0, r = start(n, err);
    if (r == 0) {
        serve(n);
        (void)waitpid(n->ssh, &status, 0);
    }
    (void)path_remove_tree(directory, NULL);
    if (r != 0 || n->is_stopping || (n->is_ready && status == 0))
        return r;
    if (!n->is_ready)
        return error_set(err, CLI_ERROR_FAILED, "JupyterLab has not started in job %s", n->job.id);
    return error_set(err, CLI_ERROR_FAILED,
                     "JupyterLab has ended. `mesos job info %s` shows whether the job still runs",
                     n->job.id);
}

int cli_job_notebook(struct cli *cli, struct error *err)
{
    struct notebook n = {.cli = cli, .listener = -1, .signals = -1, .link = -1};
    int r = open_port(&n, err);
    if (r == 0)
        r = ssh_find_job(cli, &n.job, err);
    if (r == 0)
        r = run(&n, err);
    fd_close_at(&n.listener);
    fd_close_at(&n.signals);
    fd_close_at(&n.link);
    return r;
}
