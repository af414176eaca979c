// SPDX-License-Identifier: Apache-2.0
//
// `mesos job ssh`: the user's key, the settings of ssh, and its ProxyCommand.

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/shell_word.h"
#include "base/text.h"
#include "cli/frame/shared/cli_parts.h"
#include "cli/job/ssh/cli_ssh.h"
#include "env/program.h"

#define HOST_PREFIX "mesos-job-"

enum { KEY_SIZE_MAX = 4096, STATUS_NOT_FOUND = 127 };

// ccache overlooks a change of an embedded file, unless the source has the word __TIME__.
static const char serve_script[] = {
#embed "serve.sh" suffix(, )
    0};

// The connection to the agent identifies the node, so a host key is new each time and unchecked.
static const char *const fixed_settings[][2] = {
    {"IdentitiesOnly", "yes"},
    {"BatchMode", "yes"},
    {"StrictHostKeyChecking", "no"},
    {"UserKnownHostsFile", "/dev/null"},
    {"GlobalKnownHostsFile", "/dev/null"},
    {"ForwardAgent", "no"},
    {"ForwardX11", "no"},
    {"ServerAliveInterval", "60"},
    {"LogLevel", "ERROR"},
};

int ssh_refuse_start(int code, struct error *err)
{
    return error_set(err, CLI_ERROR_FAILED,
                     "Cannot run OpenSSH: %s. Install openssh-client on this machine",
                     strerror(code));
}

// Returns the path of the private key, which the first call makes.
static int provide_key(struct cli *cli, const char **ret_path, struct error *err)
{
    const char *home = getenv("HOME");
    if (home == NULL || home[0] != '/')
        return error_set(err, CLI_ERROR_USAGE, "$HOME must name a directory for the ssh key");
    const char *directory = arena_printf(cli->arena, "%s/.mesos/ssh", home);
    const char *path = arena_printf(cli->arena, "%s/id_ed25519", directory);
    if (path_make_directories(directory, 0700, err) < 0)
        return cli_wrap(err, CLI_ERROR_FAILED, "Cannot store the ssh key");
    AUTO_CLOSE int lock = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (lock >= 0)
        (void)flock(lock, LOCK_EX);
    if (access(path, F_OK) < 0) {
        const char *const words[] = {"/usr/bin/env", "ssh-keygen", "-q", "-t", "ed25519", "-N", "",
                                     "-C",           "mesos",      "-f", path, NULL};
        AUTO_PROGRAM_RESULT struct program_result result = {0};
        int r = program_run(&(struct program_order){.arguments = words}, &result, err);
        if (r < 0)
            return ssh_refuse_start(-r, err);
        if (WIFEXITED(result.status) && WEXITSTATUS(result.status) == STATUS_NOT_FOUND)
            return ssh_refuse_start(ENOENT, err);
        if (result.end != PROGRAM_SUCCEEDED)
            return error_set(err, CLI_ERROR_FAILED, "ssh-keygen has failed: %s", result.errors);
    }
    *ret_path = path;
    return 0;
}

// ---- settings ----

static void put_pair(struct buf *out, const char *name, const char *value)
{
    if (value == NULL || value[0] == '\0')
        return;
    buf_printf(out, " %s=", name);
    shell_word_put(out, value);
}

// An editor lacks this shell's variables, so --config names those that choose the cluster.
static const char *make_proxy_command(struct cli *cli, const struct ssh_job *job, bool is_for_file)
{
    static const char *const variables[] = {"MESOS_MASTER", "MESOS_MEMBERSHIP", "MESOS_CLI_CONFIG"};
    AUTO_BUF struct buf out = BUF_INIT, pairs = BUF_INIT;
    AUTO_FREE char *program = realpath("/proc/self/exe", NULL);
    if (text_is_equal(cli->master_source, "--master"))
        setenv("MESOS_MASTER", cli->master, 1);
    for (size_t i = 0; is_for_file && i < ARRAY_COUNT(variables); i++)
        put_pair(&pairs, variables[i], getenv(variables[i]));
    if (pairs.size > 0)
        buf_printf(&out, "env%s ", pairs.data);
    shell_word_put(&out, program != NULL ? program : "mesos");
    buf_puts(&out, " job ssh --proxy");
    put_pair(&out, "--service", cli_flag_value(cli, "service"));
    buf_printf(&out, " %s", job->id);
    return arena_strdup(cli->arena, out.data);
}

static void add_setting(struct cli *cli, struct json_tree *settings, const char *name,
                        const char *value)
{
    AUTO_BUF struct buf text = BUF_INIT;
    for (; *value != '\0'; value++) {
        if (*value == '%')
            buf_putc(&text, '%');
        buf_putc(&text, *value);
    }
    json_tree_set(settings, name,
                  json_tree_new(cli->arena, JSON_TREE_TEXT, arena_strdup(cli->arena, text.data)));
}

static int make_settings(struct cli *cli, const struct ssh_job *job, bool is_for_file,
                         struct json_tree *settings, struct error *err)
{
    const char *key = "", *proxy = make_proxy_command(cli, job, is_for_file);
    int r = provide_key(cli, &key, err);
    if (r != 0)
        return r;
    if (strpbrk(key, "\"\\$\r\n") != NULL)
        return error_set(err, CLI_ERROR_USAGE, "For ssh, $HOME must have no \", \\, $ or newline");
    if (strpbrk(proxy, "\r\n") != NULL)
        return error_set(err, CLI_ERROR_USAGE, "ssh cannot take the newline in: %s", proxy);
    add_setting(cli, settings, "User", job->user);
    add_setting(cli, settings, "ProxyCommand", proxy);
    add_setting(cli, settings, "IdentityFile", arena_printf(cli->arena, "\"%s\"", key));
    for (size_t i = 0; i < ARRAY_COUNT(fixed_settings); i++)
        add_setting(cli, settings, fixed_settings[i][0], fixed_settings[i][1]);
    return 0;
}

static void add_word(struct buf *words, const char *word)
{
    buf_append(words, &word, sizeof(word));
}

int ssh_make_command(struct cli *cli, const struct ssh_job *job, const char *const *options,
                     const char *const *command, char ***ret_words, struct error *err)
{
    struct json_tree *settings = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
    int r = make_settings(cli, job, false, settings, err);
    if (r != 0)
        return r;
    AUTO_BUF struct buf words = BUF_INIT;
    add_word(&words, "ssh");
    add_word(&words, "-F/dev/null");
    add_word(&words, "-oExitOnForwardFailure=yes");
    JSON_TREE_FOREACH (settings, one)
        add_word(&words, arena_printf(cli->arena, "-o%s=%s", one->key, one->text));
    for (; *options != NULL; options++)
        add_word(&words, *options);
    add_word(&words, "--");
    add_word(&words, arena_printf(cli->arena, HOST_PREFIX "%s", job->id));
    for (; *command != NULL; command++)
        add_word(&words, *command);
    add_word(&words, NULL);
    *ret_words = arena_dup(cli->arena, words.data, words.size);
    return 0;
}

// ---- the command's three forms ----

static int print_config(struct cli *cli, const struct ssh_job *job, struct error *err)
{
    struct json_tree *settings = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
    add_setting(cli, settings, "Host", arena_printf(cli->arena, HOST_PREFIX "%s", job->id));
    int r = make_settings(cli, job, true, settings, err);
    if (r != 0)
        return r;
    if (cli->output == CLI_JSON) {
        cli_app_put_json(cli, settings);
        return 0;
    }
    JSON_TREE_FOREACH (settings, one)
        cli_print("%s%s %s\n", one == settings->first ? "" : "    ", one->key, one->text);
    return 0;
}

// The session names no user and no variable, so the agent gives it those of the job.
static int serve(struct cli *cli, const struct ssh_job *job, struct error *err)
{
    const char *path = "";
    AUTO_FREE char *key = NULL;
    size_t size;
    int r = provide_key(cli, &path, err);
    if (r != 0)
        return r;
    if (file_read(arena_printf(cli->arena, "%s.pub", path), KEY_SIZE_MAX, &key, &size, err) < 0)
        return cli_wrap(err, CLI_ERROR_FAILED, "Delete %s to get a new key", path);
    const char *words[] = {"/bin/sh", "-c", serve_script,   "mesos",
                           job->user, key,  job->directory, NULL};
    const struct cli_exec exec = {.words = (char **)(uintptr_t)words, .is_interactive = true};
    return ssh_run_session(cli, job, &exec, err);
}

// sshd must give a terminal to the group tty. Without root, that works only if devpts does it.
static bool needs_agents_terminal(struct cli *cli, const struct ssh_job *job)
{
    bool wants_terminal =
        cli_has_flag(cli, "tty") || (cli->word_count == 1 && isatty(STDIN_FILENO));
    if (!wants_terminal || cli->many_count > 0)
        return false;
    const char *words[] = {
        "/bin/sh", "-c", "PATH=/usr/bin:/bin; grep -q ' /dev/pts .*gid=' /proc/mounts 2>/dev/null",
        NULL};
    const struct cli_exec exec = {.words = (char **)(uintptr_t)words};
    struct error ignored; // ssh reports it
    return cli_task_exec_in(cli, &job->agent, job->container, &exec, &ignored) == 1;
}

static int use_agents_terminal(struct cli *cli, const struct ssh_job *job, struct error *err)
{
    AUTO_BUF struct buf command = BUF_INIT;
    buf_puts(&command, "");
    for (size_t i = 1; i < cli->word_count; i++)
        buf_printf(&command, "%s ", cli->words[i]);
    const char *words[] = {"/bin/sh", "-c",           serve_script, "mesos",        job->user,
                           "",        job->directory, command.data, getenv("TERM"), NULL};
    const struct cli_exec exec = {
        .words = (char **)(uintptr_t)words, .is_interactive = true, .is_terminal = true};
    return ssh_run_session(cli, job, &exec, err);
}

static int become_ssh(struct cli *cli, const struct ssh_job *job, struct error *err)
{
    const char **options = arena_calloc(cli->arena, 2 * cli->many_count + 2, sizeof(*options));
    for (size_t i = 0; i < cli->many_count; i++) {
        options[2 * i] = "-L";
        options[2 * i + 1] = cli->many[i];
    }
    options[2 * cli->many_count] = cli_has_flag(cli, "tty") ? "-tt" : NULL;
    char **words;
    int r = ssh_make_command(cli, job, options, (const char *const *)cli->words + 1, &words, err);
    if (r != 0)
        return r;
    execvp("ssh", words);
    return ssh_refuse_start(errno, err);
}

int cli_job_ssh(struct cli *cli, struct error *err)
{
    bool is_config = cli_has_flag(cli, "config"), is_proxy = cli_has_flag(cli, "proxy");
    bool is_session = cli->word_count > 1 || cli->many_count > 0 || cli_has_flag(cli, "tty");
    if (is_config + is_proxy + is_session > 1)
        return error_set(err, CLI_ERROR_USAGE,
                         "--config and --proxy exclude each other, COMMAND, --tty and --forward");
    if (cli->output == CLI_JSON && !is_config)
        return error_set(
            err, CLI_ERROR_USAGE,
            "-o json needs --config. `mesos task exec` gives a program's output as JSON");
    struct ssh_job job;
    int r = ssh_find_job(cli, &job, err);
    if (r != 0)
        return r;
    if (is_config)
        return print_config(cli, &job, err);
    if (is_proxy)
        return serve(cli, &job, err);
    return needs_agents_terminal(cli, &job) ? use_agents_terminal(cli, &job, err)
                                            : become_ssh(cli, &job, err);
}
