// SPDX-License-Identifier: Apache-2.0
//
// mesos-agent (also installed as mesos-slave). On SIGUSR1 the agent unregisters, shuts its
// executors down within their grace period, and exits; a second SIGUSR1 kills them at once. On
// SIGTERM and SIGINT it exits at once, as for an upgrade: executors of checkpointing frameworks
// keep running, and the next agent recovers them. SIGHUP reopens the logs, and rereads the TLS
// files, credentials and ACLs. On SIGUSR2, and on SIGTERM at the machine's shutdown, it ends its
// tasks, tells the master, and exits with its id kept.

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

#include "agentd/daemon.h"
#include "agentd/locking.h"
#include "base/text.h"
#include "container/isolation.h"
#include "daemon_main.h"
#include "flag_check.h"
#include "membership/locking.h"
#include "model/attributes.h"
#include "model/resources.h"
#include "settings/check.h"
#include "settings/follow.h"
#include "wire/json_tree.h"

// It was started to end its tasks, and was stopped before that. mesos-init-wrapper must know.
static bool is_interrupted;
// The last SIGUSR1 or SIGUSR2, or 0. It is raised again after the loop, in case a restart follows.
static int stop_signal;

// Blocks or unblocks SIGUSR1 and SIGUSR2. A blocked signal stays pending while the agent executes
// itself anew, so the restarted agent obeys it.
static void mask_stop_signals(int how)
{
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGUSR1);
    sigaddset(&signals, SIGUSR2);
    (void)pthread_sigmask(how, &signals, NULL);
}

static void on_signal(void *ctx, int signal)
{
    if (signal == SIGUSR1 || signal == SIGUSR2) {
        stop_signal = signal;
        if (settings_follow_has_left() || locking_has_left())
            return;
    }
    if (signal == SIGUSR1)
        agent_daemon_shutdown(ctx, "Received SIGUSR1 signal");
    else if (signal == SIGUSR2)
        agent_daemon_close(ctx, "The agent is being switched off (SIGUSR2)");
    else if (signal == SIGTERM)
        agent_daemon_terminate(ctx);
    else
        agent_daemon_leave(ctx, "Received SIGINT signal");
}

static int run(struct env *env, struct daemon_flags *flags, struct error *err)
{
    struct agent_flags *all = CONTAINER_OF(flags, struct agent_flags, daemon);
    daemon_flags_take_masters(&all->master);
    if (all->give_back || all->dry_run)
        return agent_daemon_hand_over(env, all, err);
    struct agent_daemon *daemon = NULL;
    if (settings_own_is_trying() ||
        (flags->membership != NULL && locking_is_in_place(flags->membership)))
        agent_locking_find_children();
    int r = agent_daemon_new(env, all, &daemon, err);
    if (r == 0) {
        agent_locking_start(daemon);
        env_watch_turns(env);
        env_on_end_signal(env, SIGTERM, on_signal, daemon);
        env_on_end_signal(env, SIGINT, on_signal, daemon);
        env_on_signal(env, SIGUSR1, on_signal, daemon);
        env_on_signal(env, SIGUSR2, on_signal, daemon);
        mask_stop_signals(SIG_UNBLOCK);
        if (strcmp(all->recover, "end_tasks") == 0)
            agent_daemon_close(daemon, "The agent is being switched off (--recover=end_tasks)");
        agent_settings_follow(daemon);
        r = service_run(env, agent_daemon_describe, daemon);
        mask_stop_signals(SIG_BLOCK);
        if (stop_signal != 0)
            (void)raise(stop_signal);
        settings_follow_stop();
        is_interrupted = r == 0 && agent_is_last(daemon) && !daemon->agent->has_ended;
        if (r == 0)
            agent_recovery_note_stop(daemon);
    }
    agent_locking_stop();
    agent_daemon_free(daemon);
    return r;
}

// The flags that only the parts of a starting agent would judge.
static int check_parts(const struct agent_flags *flags, struct error *err)
{
    struct isolation isolation;
    int r = isolation_parse(flags->container.isolation, &isolation, err);
    if (r == 0)
        r = isolation_check_promises(&flags->container, &isolation, err);
    return r < 0 ? r : agent_modules_check(flags, err);
}

static int check_flags(int argc, char *const argv[], char *const environment[], struct error *err)
{
    struct agent_flags flags = {0};
    int r = agent_flags_parse(&flags, argc, argv, environment, err);
    if (r != 0)
        return r;
    r = check_parts(&flags, err);
    agent_flags_free(&flags);
    return r;
}

static int check_object(struct arena *arena, const char *name, const char *text, struct error *err)
{
    struct json_tree *json;
    // The parser's own text could quote a secret.
    if (text != NULL && (json_tree_read(arena, text, strlen(text), &json, NULL) < 0 ||
                         json->type != JSON_TREE_OBJECT))
        return error_set(err, -EINVAL, "Flag '%s' must be a JSON object", name);
    return 0;
}

// Each change of the settings restarts the agents, and executors must outlast that.
static int check_restart_times(const struct agent_flags *flags, struct error *err)
{
    if (flags->core.executor_reregistration_timeout_ns < 5 * NS_PER_S)
        return error_set(err, -EINVAL,
                         "'executor_reregistration_timeout' must be at least 5secs, or a restart "
                         "of the agent could kill its tasks");
    if (flags->core.recovery_timeout_ns < 60 * NS_PER_S)
        return error_set(err, -EINVAL,
                         "'recovery_timeout' must be at least 1mins, or a restart of the agent "
                         "could kill its tasks");
    return 0;
}

static int check_settings(int argc, char *const argv[], char *const environment[],
                          struct error *err)
{
    struct agent_flags flags = {0};
    int r = agent_flags_parse(&flags, argc, argv, environment, err);
    if (r != 0)
        return r;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_RESOURCES struct resources *resources = NULL;
    Mesos__V1__Attribute **attributes;
    size_t count;
    r = check_parts(&flags, err);
    if (r == 0)
        r = check_restart_times(&flags, err);
    if (r == 0 && flags.resources != NULL)
        r = resources_parse(flags.resources, flags.default_role, &resources, err);
    if (r == 0 && flags.attributes != NULL)
        r = attributes_parse(flags.attributes, arena, &attributes, &count, err);
    if (r == 0)
        r = check_object(arena, "docker_config", flags.container.docker_config, err);
    if (r == 0)
        r = check_object(arena, "executor_environment_variables",
                         flags.executor_environment_variables, err);
    if (r == 0)
        r = daemon_check_shared_flags(&flags.daemon, err);
    agent_flags_free(&flags);
    return r;
}

// Whether the agent is started to end tasks, to hand them over, or for a report.
static bool is_passive(const struct settings_program *settings, int argc, char *const argv[])
{
    static const char *const names[] = {"recover", "give_back", "dry_run"};
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        const struct flag *row = flags_find(settings->tables, settings->table_count, names[i]);
        AUTO_FREE char *text = flags_find_given(row, argc, argv, environ, settings->prefix, NULL);
        if (text != NULL && !text_is_equal(text, row->default_value))
            return true;
    }
    return false;
}

int main(int argc, char *argv[])
{
    static const char *const required[] = {"MESOS_WORK_DIR=/", "MESOS_MASTER=localhost:5050", NULL};
    if (argc == 2 && strcmp(argv[1], FLAG_CHECK_ARGUMENT) == 0)
        return flag_check_main(check_flags, required);
    struct agent_flags flags = {0};
    struct error err = {0};
    struct settings_program settings = {SETTINGS_AGENT, .prefix = "MESOS_"};
    settings.table_count = agent_flags_tables(&settings.tables);
    if (argc == 2 && strcmp(argv[1], SETTINGS_CHECK_ARGUMENT) == 0)
        return settings_check_main(&settings, check_settings, required);
    int r = settings_own_load(&settings, argc, argv, is_passive(&settings, argc, argv), &err);
    const struct settings_command all = settings_own_apply(argc, argv);
    if (r == 0)
        r = agent_flags_parse(&flags, all.argc, all.argv, all.environment, &err);
    int verdict = r == 0 && !flags.give_back ? check_parts(&flags, &err) : r;
    if (verdict < 0)
        flag_check_tell_all(check_flags, required, all.argc, all.argv, all.environment);
    if (r == 0 && verdict < 0 && flags.dry_run) {
        agent_flags_free(&flags);
        r = verdict;
    }
    struct daemon_program program = {"mesos-agent", agent_program_name(), .kind = TLS_KIND_AGENT,
                                     .run = run};
    program.table_count = agent_flags_tables(&program.tables);
    if (locking_folder() != NULL || settings_own_folder() != NULL)
        daemon_keep_command(argc, argv);
    int status = daemon_main(&program, r, &err, &flags.daemon, argc, argv);
    return is_interrupted ? EX_TEMPFAIL : status;
}
