// SPDX-License-Identifier: Apache-2.0

#include "daemon_main.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "api/api.h"
#include "auth/acls.h"
#include "base/fd.h"
#include "base/log.h"
#include "env/machine.h"
#include "env/program.h"
#include "env/repeated_keys.h"
#include "env/service.h"
#include "first_process.h"
#include "membership/locking.h"
#include "net/tls.h"
#include "replica/replica.h"
#include "settings/follow.h"
#include "settings/own.h"

// Kept bytes pass the exec in a memory file. This variable has its descriptor.
#define KEPT_VARIABLE "MESETA_KEPT_FD"
enum { KEPT_SIZE_MAX = 256 << 20 };
static struct buf kept;
static int kept_fd = -1; // for the next start; a daemon without root shares it with its parent

struct buf *daemon_kept_bytes(void)
{
    return &kept;
}

static void put_kept_bytes(void)
{
    if (kept.size == 0 || pwrite(kept_fd, kept.data, kept.size, 0) == (ssize_t)kept.size)
        return;
    if (ftruncate(kept_fd, 0) < 0)
        fd_close_at(&kept_fd);
}

static void pass_kept_bytes(void)
{
    char number[16];
    snprintf(number, sizeof(number), "%d", kept_fd);
    if (fcntl(kept_fd, F_SETFD, 0) == 0)
        setenv(KEPT_VARIABLE, number, 1);
}

static void take_kept_bytes(void)
{
    const char *number = getenv(KEPT_VARIABLE);
    long fd = number != NULL ? strtol(number, NULL, 10) : 0;
    unsetenv(KEPT_VARIABLE);
    if (fd <= STDERR_FILENO || fd > INT_MAX || fcntl((int)fd, F_GET_SEALS) < 0)
        return;
    char piece[16384];
    ssize_t size;
    while (kept.size < KEPT_SIZE_MAX && (size = read((int)fd, piece, sizeof(piece))) > 0)
        buf_append(&kept, piece, (size_t)size);
    close((int)fd);
}

// On SIGHUP, reopen the log files and reload the files that were read at start.
static void on_hangup(void *ctx, int number)
{
    (void)number;
    env_log_reopen();
    log_info("Opened the log files anew");
    service_reload_begin();
    env_reload_all(ctx);
    tls_reload(ctx);
    service_reload_end_part();
}

// Removed masters and services would form a cluster of their own, so they end. An agent stays, for
// its tasks.
struct removal_watch {
    struct membership_follower follower;
    struct timer end;
    struct env *env;
    int64_t delay_ns;
};

static void end_daemon(struct timer *timer, struct instant now)
{
    (void)timer;
    (void)now;
    kill(getpid(), SIGTERM);
}

static void on_membership(struct membership_follower *follower)
{
    struct removal_watch *watch = CONTAINER_OF(follower, struct removal_watch, follower);
    if (membership_is_removed() && !timer_is_set(&watch->end))
        env_timer_set(watch->env, &watch->end, watch->delay_ns);
}

static int run_until_removal(const struct daemon_program *program, struct env *env,
                             struct daemon_flags *flags, struct error *err)
{
    if (strcmp(program->kind, TLS_KIND_MASTER) != 0)
        return program->run(env, flags, err);
    if (membership_is_removed())
        return error_set(err, -EACCES, MEMBERSHIP_REMOVED_TEXT);
    struct removal_watch watch = {.follower.run = on_membership,
                                  .end.run = end_daemon,
                                  .env = env,
                                  .delay_ns = program->removal_delay_ns};
    membership_follow(&watch.follower);
    int r = program->run(env, flags, err);
    membership_unfollow(&watch.follower);
    env_timer_cancel(env, &watch.end);
    return r == REPLICA_RESTART && membership_is_removed() ? 0 : r;
}

// Root writes this file, so only a local flag may choose its directory.
static void name_audit_log(const struct daemon_program *program, struct daemon_flags *flags)
{
    const char *name = program->name + strlen("mesos-");
    flags->audit_rotates = flags->audit && flags->audit_log == NULL && flags->log_dir != NULL;
    if (flags->audit_rotates)
        flags->audit_log = mem_printf("%s/%s.audit", flags->log_dir, name);
}

static int run(const struct daemon_program *program, struct daemon_flags *flags, char *argv[],
               struct error *err)
{
    struct env *env = NULL;
    name_audit_log(program, flags);
    int r = first_process_leave(err);
    if (r == 0 && program->enter_account != NULL)
        r = program->enter_account(program, flags, argv, err);
    if (r == 0)
        r = env_new(&env, err);
    if (r != 0)
        return r;
    env_log_use_threads();
    env_log_flush_at_crash();
    r = env_log_set_format(flags->log_format, err);
    if (r == 0)
        r = env_log_open(program->log_name, flags->log_dir, flags->quiet, flags->logging_level,
                         err);
    if (r == 0)
        settings_own_log();
    if (r == 0)
        repeated_keys_check_flags(program->tables, program->table_count, flags);
    if (r == 0 && flags->audit && flags->audit_log == NULL)
        r = error_set(err, -EINVAL, "Flag 'audit' needs the local flag --log_dir");
    if (r == 0 && !machine_has_left_root())
        r = env_discover_ip(flags->ip_discovery_command, &flags->ip, err);
    if (r == 0 && flags->membership != NULL)
        r = membership_start(env, flags->membership, program->kind, &flags->tls, err);
    else if (r == 0)
        r = tls_start(&flags->tls, true, err);
    if (r == 0)
        r = locking_start(env, err);
    if (r == 0) {
        env_on_signal(env, SIGHUP, on_hangup, env);
        r = run_until_removal(program, env, flags, err);
    }
    if (r == REPLICA_RESTART)
        log_info("Starting again, as a standby");
    if (r == 0 && (locking_has_left() || settings_follow_has_left()))
        r = REPLICA_RESTART;
    if (r == REPLICA_RESTART)
        put_kept_bytes();
    const char *failure = settings_follow_fault();
    if (r != 0 && r != REPLICA_RESTART)
        failure = r < 0 ? err->text : "It has ended right after its start. See its log";
    if (settings_own_end(failure)) {
        log_error("The cluster's new settings are taken back here: %s", failure);
        r = REPLICA_RESTART;
    }
    locking_stop();
    membership_stop();
    env_free(env);
    env_log_close();
    return r;
}

// How this process was started. It is kept until the end.
static struct {
    char path[PATH_MAX]; // an upgrade may replace the file
    char **arguments;
} command;

// The kernel names a process after the executed path, and init scripts look for that name. So a
// program that was started by a link beside it, as mesos-slave is, starts again by that link.
static void keep_alias(const char *started_as)
{
    const char *slash = strrchr(command.path, '/'), *name = strrchr(started_as, '/');
    if (slash == NULL)
        return;
    AUTO_FREE char *alias = mem_printf("%.*s/%s", (int)(slash - command.path), command.path,
                                       name != NULL ? name + 1 : started_as);
    char target[PATH_MAX];
    if (realpath(alias, target) != NULL && strcmp(target, command.path) == 0)
        snprintf(command.path, sizeof(command.path), "%s", alias);
}

void daemon_keep_command(int argc, char *const argv[])
{
    if (readlink("/proc/self/exe", command.path, sizeof(command.path) - 1) <= 0)
        snprintf(command.path, sizeof(command.path), "%s", argv[0]);
    keep_alias(argv[0]);
    command.arguments = mem_calloc((size_t)argc + 1, sizeof(char *));
    for (int i = 0; i < argc; i++)
        command.arguments[i] = mem_strdup(argv[i]);
}

// Executes the program anew, unless a signal has asked for the end meanwhile. The signals that the
// daemon handles stay blocked or ignored, so they do no harm while it starts.
static int restart(struct error *err)
{
    env_log_flush();
    if (env_is_ending())
        return 0;
    if (machine_has_left_root())
        return REPLICA_RESTART; // as the exit status, for the parent
    service_restore_variables();
    pass_kept_bytes();
    execvp(command.path, command.arguments);
    return error_errno(err, -errno, "Failed to start %s again", command.path);
}

void daemon_raise_file_limit(void)
{
    struct rlimit files;
    if (getrlimit(RLIMIT_NOFILE, &files) == 0)
        (void)setrlimit(RLIMIT_NOFILE, &(struct rlimit){files.rlim_max, files.rlim_max});
}

int daemon_check_shared_flags(const struct daemon_flags *flags, struct error *err)
{
    struct api_router *router = api_router_new("check");
    struct acls *acls = NULL;
    int r = env_log_set_format(flags->log_format, err);
    if (r == 0)
        r = env_log_open("check", NULL, true, flags->logging_level, err);
    if (r == 0)
        r = api_router_set_firewall(router, flags->firewall_rules, err);
    if (r == 0)
        r = api_router_allow_origins(router, flags->allowed_origins, err);
    if (r == 0 && flags->acls != NULL &&
        (r = acls_parse(flags->acls, strlen(flags->acls), &acls, err)) < 0)
        r = error_wrap(err, r, "Flag 'acls'");
    acls_free(acls);
    api_router_free(router);
    env_log_close();
    return r;
}

static const char *error_priority(void)
{
    return service_wants_priorities() ? "<3>" : "";
}

static const char *unit_of(const struct daemon_program *program)
{
    return strcmp(program->name, "mesos-agent") == 0 ? "mesos-slave" : program->name;
}

int daemon_main(const struct daemon_program *program, int parsed, struct error *err,
                struct daemon_flags *flags, int argc, char *argv[])
{
    if (parsed > 0)
        (void)settings_own_end(NULL);
    if (parsed < 0 && settings_own_end(err->text)) {
        fprintf(stderr, "The cluster's new settings are taken back here: %s\n", err->text);
        execvp(command.path, command.arguments);
    }
    if (parsed == FLAGS_HELP) {
        AUTO_BUF struct buf help = BUF_INIT;
        flags_put_help(program->tables, program->table_count, program->name, &help);
        fputs(help.data, stdout);
        return EXIT_SUCCESS;
    }
    if (parsed == FLAGS_VERSION) {
        fputs(VERSION_LINE, stdout);
        return EXIT_SUCCESS;
    }
    service_take_variables();
    if (parsed < 0) {
        fprintf(stderr, "%s%s\n\nSee '%s --help'\n", error_priority(), err->text, program->name);
        service_tell_failure(err, unit_of(program));
        return EXIT_FAILURE;
    }
    tls_skip_clean_up();
    flags_hide_secrets(program->tables, program->table_count, argc, argv);
    take_kept_bytes();
    fd_fill_standard(O_RDWR);
    if (command.arguments != NULL)
        (void)program_open_memory(NULL, 0, &kept_fd, NULL);
    int r = run(program, flags, argv, err);
    if (r == REPLICA_RESTART)
        r = restart(err);
    buf_free(&kept);
    if (r < 0 && env_log_flush())
        fprintf(stderr, "%s%s: %s\n", error_priority(), program->name, err->text);
    if (r < 0)
        service_tell_failure(err, unit_of(program));
    flags_free(program->tables, program->table_count, flags);
    if (r == REPLICA_RESTART)
        return r;
    return r == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
