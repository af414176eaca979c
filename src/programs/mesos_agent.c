// SPDX-License-Identifier: Apache-2.0
//
// mesos-agent (also installed as mesos-slave). On SIGUSR1 the agent unregisters, shuts its
// executors down within their grace period, and exits; a second SIGUSR1 kills them at once. On
// SIGTERM and SIGINT it exits at once, as for an upgrade: executors of checkpointing frameworks
// keep running, and the next agent recovers them. SIGHUP reopens the logs, and rereads the TLS
// files, credentials and ACLs.

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "agentd/daemon.h"
#include "base/buf.h"
#include "base/log.h"
#include "daemon_main.h"

static void on_signal(void *ctx, int signal)
{
    if (signal == SIGUSR1) {
        agent_daemon_shutdown(ctx, "Received SIGUSR1 signal");
    } else {
        agent_daemon_leave(ctx, signal == SIGTERM ? "Received SIGTERM signal"
                                                  : "Received SIGINT signal");
    }
}

static int run(struct env *env, struct daemon_flags *flags, struct error *err)
{
    const struct agent_flags *all = CONTAINER_OF(flags, struct agent_flags, daemon);
    if (all->give_back || all->dry_run)
        return agent_daemon_hand_over(env, all, err);
    struct agent_daemon *daemon = NULL;
    int r = agent_daemon_new(env, all, &daemon, err);
    if (r == 0) {
        env_watch_turns(env);
        env_on_end_signal(env, SIGTERM, on_signal, daemon);
        env_on_end_signal(env, SIGINT, on_signal, daemon);
        env_on_signal(env, SIGUSR1, on_signal, daemon);
        r = env_run(env);
    }
    agent_daemon_free(daemon);
    return r;
}

int main(int argc, char *argv[])
{
    struct agent_flags flags = {0};
    struct error err = {0};
    int r = agent_flags_parse(&flags, argc, argv, environ, &err);
    struct daemon_program program = {"mesos-agent", agent_program_name(), .run = run};
    program.table_count = agent_flags_tables(&program.tables);
    return daemon_main(&program, r, &err, &flags.daemon, argc, argv);
}
