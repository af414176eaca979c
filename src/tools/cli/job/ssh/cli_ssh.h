// SPDX-License-Identifier: Apache-2.0
//
// `mesos job ssh` and `mesos job notebook`: their rows, and what they share.

#pragma once

#include "cli/frame/cli_commands.h"
#include "cli/frame/shared/cli_parts.h"

// A running job of the caller. `id` and `user` are checked, so they may reach ssh and a shell.
struct ssh_job {
    const char *id; // "17" or "17_3"
    const char *user;
    const char *directory; // absolute, or below the sandbox; "": where a session starts
    double mem_mb;
    struct address agent;
    const Mesos__V1__ContainerID *container; // on its first node
};

// ---- ssh_job.c ----
// Finds the job that the first word names. With --wait, a pending job is waited for.
int ssh_find_job(struct cli *cli, struct ssh_job *ret_job, struct error *err);
// Returns the exit status of the program, which runs in the job.
int ssh_run_session(struct cli *cli, const struct ssh_job *job, const struct cli_exec *exec,
                    struct error *err);

// ---- ssh_client.c ----
// Returns the command line of ssh in the arena. Both lists end with NULL.
int ssh_make_command(struct cli *cli, const struct ssh_job *job, const char *const *options,
                     const char *const *command, char ***ret_words, struct error *err);
int ssh_refuse_start(int code, struct error *err); // for an errno code of starting ssh
int cli_job_ssh(struct cli *cli, struct error *err);

// ---- notebook.c, notebook_relay.c ----
int cli_job_notebook(struct cli *cli, struct error *err);
// Takes `fd`, and copies between it and the Unix socket on a thread until either side ends.
void notebook_relay_start(int fd, const char *socket_path);

#define SSH_WAIT {'w', "wait", NULL, "If the job is pending, wait for its start.", NULL, 0}

#define CLI_JOB_SSH                                                                                \
    {.name = "job ssh",                                                                            \
     .summary = "Open a shell in your running batch job.",                                         \
     .help =                                                                                       \
         "The shell or COMMAND runs on the job's first node, with the job's limits, directory "    \
         "and variables. As with ssh, a shell there reads COMMAND. The node, or the job's "        \
         "image, needs sshd. Only the job's own user can do this.",                                \
     .words = {ONE("JOB", CLI_TEXT), MANY("COMMAND", CLI_TEXT, true)},                             \
     .flags = {AT_SERVICE,                                                                         \
               SSH_WAIT,                                                                           \
               {'t', "tty", NULL, "Give COMMAND a terminal.", NULL, 0},                            \
               {'L', "forward", "PORT:HOST:PORT", "Forward a local port, as `ssh -L` does.", NULL, \
                CLI_TEXTS},                                                                        \
               {0, "config", NULL, "Print an entry for ~/.ssh/config instead.", NULL, 0},          \
               {0, "proxy", NULL, "Act as the ProxyCommand of that entry.", NULL, 0}},             \
     .examples = {{"job ssh 17", "a shell"},                                                       \
                  {"job ssh 17_3 -- nvidia-smi", "one command in an array task"},                  \
                  {"job ssh --config 17", "for editors and rsync"}},                               \
     .has_output = true,                                                                           \
     .runs_program = true,                                                                         \
     .run = cli_job_ssh}

#define CLI_JOB_NOTEBOOK                                                                           \
    {.name = "job notebook",                                                                       \
     .summary = "Open JupyterLab in your running batch job.",                                      \
     .help = "The command prints a local URL that works only for you. JupyterLab uses the job's "  \
             "memory, and ends with this command. The job needs sshd, as for `job ssh`.",          \
     .words = {ONE("JOB", CLI_TEXT)},                                                              \
     .flags = {AT_SERVICE,                                                                         \
               SSH_WAIT,                                                                           \
               {0, "port", "PORT", "The local port. Default: any free port.", NULL, 0},            \
               {0, "program", "PATH",                                                              \
                "The job's jupyter-lab. Default: from .venv/bin, the job's PATH or ~/.local/bin.", \
                NULL, 0}},                                                                         \
     .examples = {{"job notebook 17", "print the URL, and run until Ctrl-C"}},                     \
     .has_output = true,                                                                           \
     .run = cli_job_notebook}
