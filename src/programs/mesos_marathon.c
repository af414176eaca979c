// SPDX-License-Identifier: Apache-2.0
//
// mesos-marathon runs services on a cluster, with Marathon's API. SIGTERM and SIGINT end it. Its
// tasks keep running, and the next start finds them.

#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/log.h"
#include "daemon_main.h"
#include "marathond/server.h"

static void on_signal(void *ctx, int number)
{
    log_info("Received signal %s, ending", number == SIGTERM ? "SIGTERM" : "SIGINT");
    replica_leave(ctx, false);
}

static int serve(struct env *env, const struct marathon_flags *flags, struct replica *replica,
                 struct error *err)
{
    struct marathon_server *server;
    int r = marathon_server_new(env, flags, replica, &server, err);
    if (r != 0)
        return r;
    log_info("mesos-marathon listens on %s:%u", flags->http_address,
             (unsigned)marathon_server_port(server));
    env_watch_turns(env);
    env_on_end_signal(env, SIGTERM, on_signal, replica);
    env_on_end_signal(env, SIGINT, on_signal, replica);
    r = replica_exit_status(replica, service_run(env, marathon_server_describe, server));
    marathon_server_free(server);
    return r;
}

static int run(struct env *env, struct daemon_flags *daemon, struct error *err)
{
    const struct marathon_flags *flags = CONTAINER_OF(daemon, struct marathon_flags, daemon);
    struct replica_options options = marathon_flags_place(flags);
    struct replica *replica = NULL;
    daemon_raise_file_limit();
    int r = replica_open(env, &options, &replica, err);
    if (r == 0)
        r = serve(env, flags, replica, err);
    replica_free(replica);
    return r;
}

int main(int argc, char *argv[])
{
    struct marathon_flags flags = {0};
    struct error err = {0};
    daemon_keep_command(argc, argv);
    int r = marathon_flags_parse(&flags, argc, argv, environ, &err);
    struct daemon_program program = {"mesos-marathon", "mesos-marathon", .run = run};
    program.table_count = marathon_flags_tables(&program.tables);
    return daemon_main(&program, r, &err, &flags.daemon, argc, argv);
}
