// SPDX-License-Identifier: Apache-2.0
//
// mesos-door runs on each member machine of a secure cluster. SIGTERM and SIGINT end it.

#include <errno.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "api/api.h"
#include "base/flags.h"
#include "base/log.h"
#include "base/mem.h"
#include "door/door.h"
#include "env/become.h"
#include "membership/membership.h"
#include "net/tls.h"

enum { NO_GROUP = 65534 };

struct flags {
    struct door_options door;
    char *logging_level, *log_format;
};

static const struct flag rows[] = {
    FLAG_ROW(
        struct flags, door.membership, "membership", NULL, FLAG_TEXT, MEMBERSHIP_OF_PACKAGE,
        FLAG_NOT_EMPTY | FLAG_OWN_FILE,
        "The directory that `mesos cluster init` or `join` has made. Run this proxy as its owner, "
        "or as root, who then becomes the owner."),
    FLAG_ROW(
        struct flags, door.master_port, "master_port", NULL, FLAG_INT, "5049", 0,
        "The loopback port at which clients without TLS reach the leading master. 0 closes it."),
    FLAG_ROW(struct flags, door.service_port, "service_port", NULL, FLAG_INT, "8079", 0,
             "The loopback port at which clients without TLS reach mesos-marathon. 0 closes it."),
    FLAG_ROW(struct flags, door.admit_root, "admit_root", NULL, FLAG_BOOL, "true", 0,
             "On a master machine, root is an admin at these ports."),
    FLAG_ROW(struct flags, logging_level, "logging_level", NULL, FLAG_TEXT, "INFO", 0,
             "The lowest level that is logged: INFO, WARNING or ERROR."),
    FLAG_ROW(struct flags, log_format, "log_format", NULL, FLAG_TEXT, "text", 0,
             "The format of the log on standard error: text or json."),
};
static const struct flag_table table = {rows, ARRAY_COUNT(rows)};

static int check_ports(const struct door_options *o, struct error *err)
{
    if (o->master_port < 0 || o->master_port > UINT16_MAX)
        return error_set(err, -EINVAL, "Flag 'master_port' must be from 0 to 65535");
    if (o->service_port < 0 || o->service_port > UINT16_MAX)
        return error_set(err, -EINVAL, "Flag 'service_port' must be from 0 to 65535");
    if (o->master_port != 0 && o->master_port == o->service_port)
        return error_set(err, -EINVAL, "Flags 'master_port' and 'service_port' must differ");
    return 0;
}

static int become_owner(const char *folder, struct error *err)
{
    struct stat status;
    if (geteuid() != 0 || stat(folder, &status) < 0 || status.st_uid == 0)
        return 0;
    const struct passwd *owner = getpwuid(status.st_uid); // the folder's group may be root
    const struct become_user user = {.uid = status.st_uid,
                                     .gid = owner != NULL ? owner->pw_gid : NO_GROUP};
    int r = become_user(&user);
    return r < 0 ? error_errno(err, r, "Cannot become the owner of %s", folder) : 0;
}

static void on_end_signal(void *ctx, int number)
{
    log_info("Received signal %s, ending", number == SIGTERM ? "SIGTERM" : "SIGINT");
    env_stop(ctx, 0);
}

static int serve(struct env *env, const struct door_options *options, struct error *err)
{
    struct rlimit files;
    if (getrlimit(RLIMIT_NOFILE, &files) == 0)
        (void)setrlimit(RLIMIT_NOFILE, &(struct rlimit){files.rlim_max, files.rlim_max});
    signal(SIGHUP, SIG_IGN); // it has no files to read or open again
    env_on_end_signal(env, SIGTERM, on_end_signal, env);
    env_on_end_signal(env, SIGINT, on_end_signal, env);
    struct door *door;
    int r = door_new(env, options, &door, err);
    if (r < 0)
        return r;
    r = service_run(env, door_describe, door);
    door_free(door);
    return r;
}

static int run(const struct flags *flags, struct error *err)
{
    struct env *env = NULL;
    int r = check_ports(&flags->door, err);
    if (r == 0)
        r = become_owner(flags->door.membership, err);
    if (r == 0)
        r = env_new(&env, err);
    if (r < 0)
        return r;
    env_log_use_threads();
    env_log_flush_at_crash();
    r = env_log_set_format(flags->log_format, err);
    if (r == 0)
        r = env_log_open("mesos-door", NULL, false, flags->logging_level, err);
    if (r == 0)
        r = serve(env, &flags->door, err);
    env_free(env);
    env_log_close();
    return r;
}

int main(int argc, char *argv[])
{
    struct flags flags = {0};
    struct error err = {0};
    tls_skip_clean_up();
    service_take_variables();
    int r = flags_parse(&table, 1, &flags, argc, argv, environ, "MESOS_", NULL, &err);
    if (r == FLAGS_HELP || r == FLAGS_VERSION) {
        AUTO_BUF struct buf help = BUF_INIT;
        flags_put_help(&table, 1, "mesos-door", &help);
        fputs(r == FLAGS_HELP ? help.data : VERSION_LINE, stdout);
        return EXIT_SUCCESS;
    }
    if (r == 0) {
        r = run(&flags, &err);
        flags_free(&table, 1, &flags);
    }
    if (r < 0 && env_log_flush())
        fprintf(stderr, "%smesos-door: %s\n", service_wants_priorities() ? "<3>" : "", err.text);
    return r == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
