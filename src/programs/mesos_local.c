// SPDX-License-Identifier: Apache-2.0
//
// mesos-local runs a master and its agents with one command, for development; --marathon adds
// mesos-marathon. It starts the programs next to it, each with its own log, and waits until the
// agents have registered. The agents start last, so whoever has run a task finds everything ready.
// The programs get a signal when it dies, and it adopts their orphans.

#include <ctype.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "api/api.h"
#include "base/buf.h"
#include "base/check.h"
#include "base/fd.h"
#include "base/flags.h"
#include "base/mem.h"
#include "base/text.h"
#include "env/env.h"
#include "env/machine.h"
#include "env/task_process.h"
#include "local_flags.h"
#include "local_process.h"
#include "membership/membership.h"
#include "net/http_ask.h"
#include "net/tls.h"

#define POLL_INTERVAL_NS (50 * NS_PER_MS)
#define START_TIMEOUT_NS (60 * NS_PER_S)
#define SUBSCRIBE_POLLS_MAX 100        // a master that wants a login may never admit the service
#define END_TIMEOUT_NS (10 * NS_PER_S) // before SIGKILL
#define END_POLL_INTERVAL_NS (20 * NS_PER_MS)

enum { LOCAL_MAGIC = 0x4c6f6361, SNAPSHOT_SIZE_MAX = 4 * 1024 * 1024 };

enum local_phase {
    LOCAL_STARTS, // until all agents are registered
    LOCAL_SERVES,
    LOCAL_ENDS, // until no child is left
};

// What LOCAL_STARTS waits for, in this order. The first three are only for --marathon.
enum local_step { STEP_MASTER, STEP_MARATHON, STEP_SUBSCRIBED, STEP_AGENTS };

struct local {
    uint32_t magic;
    enum local_phase phase;
    enum local_step step;
    unsigned subscribe_polls;
    struct env *env;
    const struct local_options *options;
    struct local_flags flags;
    char *directory;                 // holds the programs
    struct local_process *processes; // the master, the agents, and the service if it is wanted
    size_t process_count;
    char *work_dir;
    bool has_own_work_dir;        // made by us, so removed by us
    struct http_client *http;     // to the master
    struct http_client *marathon; // NULL until it has been started
    struct http_answer snapshot;  // the response being read
    struct timer poll_timer;
    struct timer deadline_timer; // LOCAL_STARTS: give up; LOCAL_ENDS: kill
    int status;
};

// ---- ending ----

// Reaps ended children, including adopted orphans. Returns one of our programs that has ended, or
// NULL. Call it until it returns NULL.
static struct local_process *reap_next(struct local *l)
{
    int status;
    for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;) {
        for (size_t i = 0; i < l->process_count; i++) {
            if (l->processes[i].pid == pid) {
                l->processes[i].pid = 0;
                l->processes[i].status = status;
                return &l->processes[i];
            }
        }
    }
    return NULL;
}

static void end_now(struct local *l)
{
    while (reap_next(l) != NULL) {
    }
    if (!task_process_has_children()) {
        env_stop(l->env, l->status);
        return;
    }
    env_timer_set(l->env, &l->poll_timer, END_POLL_INTERVAL_NS);
}

static void begin_end(struct local *l, int status)
{
    if (l->phase == LOCAL_ENDS)
        return;
    l->phase = LOCAL_ENDS;
    l->status = status;
    // Signal the agents before the master, so that they can stop their executors and unregister.
    for (size_t i = l->process_count; i-- > 0;)
        local_process_end(&l->processes[i]);
    env_timer_set(l->env, &l->deadline_timer, END_TIMEOUT_NS);
    env_timer_set(l->env, &l->poll_timer, 0);
}

static void run_deadline(struct timer *timer, struct instant)
{
    struct local *l = CONTAINER_OF(timer, struct local, deadline_timer);
    if (l->phase == LOCAL_STARTS) {
        fprintf(stderr, "Not all was ready within %d seconds; see %s/*/log\n",
                (int)(START_TIMEOUT_NS / NS_PER_S), l->work_dir);
        begin_end(l, EXIT_FAILURE);
    } else if (l->phase == LOCAL_ENDS) {
        unsigned refused;
        if (task_process_signal_all(SIGKILL, &refused) == 0 && refused > 0) {
            fprintf(stderr, "%u processes of other users go on: only root can end them\n", refused);
            env_stop(l->env, l->status);
            return;
        }
        env_timer_set(l->env, &l->deadline_timer, NS_PER_S);
    }
}

static void on_signal(void *ctx, int signal)
{
    (void)signal;
    struct local *l = CHECK_CAST(local, LOCAL_MAGIC, ctx);
    begin_end(l, EXIT_SUCCESS);
}

// An agent exits with 0 when an operator marks it gone or takes its machine down, and the cluster
// goes on. If a program fails, stop all the others, so that nobody overlooks it.
static void on_child_signal(void *ctx, int signal)
{
    (void)signal;
    struct local *l = CHECK_CAST(local, LOCAL_MAGIC, ctx);
    for (struct local_process *process; (process = reap_next(l)) != NULL;) {
        if (l->phase == LOCAL_SERVES && process != l->processes && process->status == 0) {
            printf("The %s has shut down; the rest goes on\n", process->name);
        } else if (l->phase != LOCAL_ENDS) {
            local_process_print_end(process, stderr);
            if (process->status == 0 && text_starts_with(process->name, "agent")) {
                fprintf(stderr, "If it was marked gone, remove %s/%s to start a new agent\n",
                        l->work_dir, process->name);
            }
            begin_end(l, EXIT_FAILURE);
        }
    }
}

// ---- starting ----

static void print_addresses(const struct local *l)
{
    const char *scheme = tls_client_settings()->enabled ? "https" : "http";
    printf("Master serves at %s://%s:%u (the dashboard is there)\n", scheme, l->options->ip,
           l->processes[0].port);
    for (size_t i = 1; i <= (size_t)l->options->num_slaves; i++)
        printf("Agent %zu serves at %s://%s:%u\n", i, scheme, l->options->ip, l->processes[i].port);
    if (l->options->marathon)
        printf("Marathon's API serves at %s://%s:%u (its page is there)\n", scheme, l->options->ip,
               l->processes[l->process_count - 1].port);
    printf("Logs and sandboxes are in %s%s\n", l->work_dir,
           l->has_own_work_dir ? " (removed at the end)" : "");
    if (l->options->num_slaves > 0)
        local_process_print_lacks(&l->processes[1], stdout);
    printf("Ready\n");
}

// How many agents the master counts as active, by its metrics.
static unsigned active_agents(const struct buf *snapshot)
{
    static const char key[] = "\"master/slaves_active\":";
    const char *at = snapshot->data != NULL ? strstr(snapshot->data, key) : NULL;
    return at != NULL ? (unsigned)strtod(at + strlen(key), NULL) : 0;
}

static int start_one(struct local *l, enum local_kind kind, size_t at, struct error *err)
{
    struct local_process_order order = {
        .options = l->options,
        .flags = &l->flags,
        .directory = l->directory,
        .work_dir = l->work_dir,
        .kind = kind,
        .index = kind == LOCAL_AGENT ? at : 0,
        .master_port = l->processes[0].port,
    };
    return local_process_start(&l->processes[at], &order, err);
}

// Starts the programs that the step waits for.
static int begin_step(struct local *l, enum local_step step, struct error *err)
{
    int r = 0;
    l->step = step;
    if (step == STEP_MARATHON && (r = start_one(l, LOCAL_MARATHON, l->process_count - 1, err)) == 0)
        l->marathon =
            http_client_new(l->env, l->options->ip, l->processes[l->process_count - 1].port);
    for (size_t i = 1; step == STEP_AGENTS && r == 0 && i <= (size_t)l->options->num_slaves; i++)
        r = start_one(l, LOCAL_AGENT, i, err);
    return r;
}

// Whether the response ends the step. `mesos app` finds the service by its framework's URL.
static bool is_step_done(struct local *l)
{
    if (l->step == STEP_SUBSCRIBED) {
        return ++l->subscribe_polls > SUBSCRIBE_POLLS_MAX ||
               (l->snapshot.body.data != NULL &&
                strstr(l->snapshot.body.data, "\"webui_url\":\"http") != NULL);
    }
    return l->step != STEP_AGENTS ||
           active_agents(&l->snapshot.body) >= (unsigned)l->options->num_slaves;
}

static void on_end(void *ctx, const struct error *err)
{
    struct local *l = CHECK_CAST(local, LOCAL_MAGIC, ctx);
    struct error why;
    if (l->phase != LOCAL_STARTS)
        return;
    if (err != NULL || l->snapshot.status != 200 || !is_step_done(l)) {
        env_timer_set(l->env, &l->poll_timer, POLL_INTERVAL_NS);
    } else if (l->step == STEP_AGENTS) {
        l->phase = LOCAL_SERVES;
        env_timer_cancel(l->env, &l->deadline_timer);
        print_addresses(l);
    } else if (begin_step(l, l->step + 1, &why) == 0) {
        env_timer_set(l->env, &l->poll_timer, 0);
    } else {
        fprintf(stderr, "%s\n", why.text);
        begin_end(l, EXIT_FAILURE);
    }
}

static void ask(struct local *l)
{
    static const char *const targets[] = {[STEP_MASTER] = "/metrics/snapshot",
                                          [STEP_MARATHON] = "/v2/deployments",
                                          [STEP_SUBSCRIBED] = "/frameworks",
                                          [STEP_AGENTS] = "/metrics/snapshot"};
    struct http_call_options options = {.method = "GET", .target = targets[l->step]};
    http_client_ask(l->step == STEP_MARATHON ? l->marathon : l->http, &options, &l->snapshot,
                    on_end, l);
}

static void run_poll(struct timer *timer, struct instant)
{
    struct local *l = CONTAINER_OF(timer, struct local, poll_timer);
    if (l->phase == LOCAL_ENDS)
        end_now(l);
    else
        ask(l);
}

static int make_work_dir(struct local *l, struct error *err)
{
    if (l->options->work_dir != NULL) {
        l->work_dir = mem_strdup(l->options->work_dir);
        return path_make_directories(l->work_dir, 0755, err);
    }
    const char *parent = getenv("TMPDIR");
    l->work_dir = mem_printf("%s/mesos-local-XXXXXX", parent != NULL ? parent : "/tmp");
    if (mkdtemp(l->work_dir) == NULL)
        return error_errno(err, -errno, "Cannot make a directory %s", l->work_dir);
    l->has_own_work_dir = true;
    return chmod(l->work_dir, 0755) < 0 ? -errno : 0; // other users' tasks run below it
}

static int start(struct local *l, struct error *err)
{
    l->directory = local_program_directory();
    int r = local_flags_sort(l->options, l->directory, &l->flags, err);
    if (r == 0)
        r = start_one(l, LOCAL_MASTER, 0, err);
    return r < 0 ? r : begin_step(l, l->options->marathon ? STEP_MASTER : STEP_AGENTS, err);
}

static void local_init(struct local *l)
{
    l->poll_timer.run = run_poll;
    l->deadline_timer.run = run_deadline;
    l->process_count = 1 + (size_t)l->options->num_slaves + l->options->marathon;
    l->processes = mem_calloc(l->process_count, sizeof(*l->processes));
    buf_init(&l->snapshot.body, SNAPSHOT_SIZE_MAX);
    env_on_signal(l->env, SIGINT, on_signal, l);
    env_on_signal(l->env, SIGTERM, on_signal, l);
    env_on_signal(l->env, SIGHUP, on_signal, l);
    env_on_signal(l->env, SIGCHLD, on_child_signal, l);
}

static void local_finish(struct local *l)
{
    l->http = http_client_free(l->http);
    l->marathon = http_client_free(l->marathon);
    buf_free(&l->snapshot.body);
    env_timer_cancel(l->env, &l->poll_timer);
    env_timer_cancel(l->env, &l->deadline_timer);
    struct error err = {0};
    if (l->has_own_work_dir && path_remove_tree(l->work_dir, &err) < 0)
        fprintf(stderr, "Cannot remove %s: %s\n", l->work_dir, err.text);
    local_flags_free(&l->flags);
    mem_free(l->directory);
    mem_free(l->work_dir);
    mem_free(l->processes);
    env_free(l->env);
}

// Copies the daemons' --ssl_ flags into LIBPROCESS_ variables, so that our own requests use them
// too.
static void share_tls_flags(const struct local_options *options)
{
    for (size_t i = 0; i < options->passed_count; i++) {
        const char *flag = options->passed[i], *value = strchrnul(flag, '=');
        if (!text_starts_with(flag, "--ssl_"))
            continue;
        AUTO_FREE char *name =
            mem_printf("LIBPROCESS_%.*s", (int)(value - flag) - 2, flag + strlen("--"));
        for (char *at = name; *at != '\0'; at++)
            *at = (char)toupper((unsigned char)*at);
        setenv(name, *value == '=' ? value + 1 : "true", true);
    }
}

static int local_run(const struct local_options *options)
{
    struct local l = {.magic = LOCAL_MAGIC, .options = options, .status = EXIT_SUCCESS};
    struct error err = {0};
    share_tls_flags(options);
    unsetenv(MEMBERSHIP_VARIABLE); // these daemons are a cluster of their own
    // Without an entry in the user database, mesos-marathon would ask for root.
    AUTO_FREE char *user = machine_user_name();
    setenv("MARATHON_MESOS_USER", user, false);
    int r = task_process_adopt_orphans(&err);
    if (r == 0)
        r = tls_start_client(environ, false, &err);
    if (r == 0)
        r = env_new(&l.env, &err);
    if (r < 0) {
        fprintf(stderr, "%s\n", err.text);
        return EXIT_FAILURE;
    }
    local_init(&l);
    r = make_work_dir(&l, &err);
    if (r == 0)
        r = start(&l, &err);
    if (r < 0) {
        fprintf(stderr, "%s\n", err.text);
        begin_end(&l, EXIT_FAILURE);
    } else {
        l.http = http_client_new(l.env, options->ip, l.processes[0].port);
        env_timer_set(l.env, &l.deadline_timer, START_TIMEOUT_NS);
        env_timer_set(l.env, &l.poll_timer, 0);
    }
    int status = env_run(l.env);
    local_finish(&l);
    return status;
}

int main(int argc, char **argv)
{
    setvbuf(stdout, NULL, _IOLBF, 0);
    struct local_options options = {0};
    struct error err = {0};
    int r = local_options_parse(&options, argc, argv, &err);
    if (r == FLAGS_HELP) {
        AUTO_BUF struct buf help = BUF_INIT;
        local_options_put_help(&help);
        fputs(help.data, stdout);
        return EXIT_SUCCESS;
    }
    if (r == FLAGS_VERSION) {
        fputs(VERSION_LINE, stdout);
        return EXIT_SUCCESS;
    }
    if (r < 0) {
        fprintf(stderr, "%s\nSee mesos-local --help\n", err.text);
        return EXIT_FAILURE;
    }
    int status = local_run(&options);
    local_options_free(&options);
    return status;
}
