// SPDX-License-Identifier: Apache-2.0
//
// mesos-docker-executor runs one Docker container. For a command task it reports the states, like
// mesos-executor. For a custom executor it only waits. The agent configures it through a variable
// (container/docker/docker.h). It runs on the host as the agent's user, and needs only the engine's
// socket.

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/directory.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "check/command.h"
#include "container/docker/call.h"
#include "container/docker/inspect.h"
#include "container/docker/run.h"
#include "container/output_pipe.h"
#include "container/process.h"
#include "env/program.h"
#include "model/framework.h"
#include "one_task.h"
#include "wire/wire.h"

enum { EXECUTOR_MAGIC = 0x44457865 };

// One run of a COMMAND check, inside the container. It does not count if the engine is away.
struct look {
    struct docker_executor *owner;
    struct checker *checker;  // NULL: none is running
    struct program *exec;     // `docker exec`
    int status;               // of `exec`
    struct docker_call *call; // after `exec` has failed: asks whether the engine is there
    struct timer skip_timer;
};

struct docker_executor {
    uint32_t magic;
    struct one_task one;
    const Meseta__DockerOrder *order;
    struct docker_run *run; // NULL: no task yet
    struct container_limits limits;
    struct look looks[TASK_CHECKS_PIDS_MAX];
    char *launcher_dir;
};

// ---- the container runs ----

static Mesos__V1__NetworkInfo__IPAddress *make_address(const char *text, bool is_ip6,
                                                       struct arena *arena)
{
    Mesos__V1__NetworkInfo__IPAddress *address =
        WIRE_NEW(arena, Mesos__V1__NetworkInfo__IPAddress, mesos__v1__network_info__ipaddress);
    address->ip_address = arena_strdup(arena, text);
    address->has_protocol = true;
    address->protocol =
        is_ip6 ? MESOS__V1__NETWORK_INFO__PROTOCOL__IPv6 : MESOS__V1__NETWORK_INFO__PROTOCOL__IPv4;
    return address;
}

// Adds the container's addresses to the task's NetworkInfo, and as the label of Mesos 0.25 that
// mesos-dns still reads. In the host's network it has none; the agent then adds its own.
static void add_addresses(const struct docker_executor *e, const Meseta__DockerContainer *container,
                          Mesos__V1__TaskStatus *status, struct arena *arena)
{
    const Mesos__V1__ContainerInfo *info = e->one.task->container;
    const char *network = info->n_network_infos > 0 ? info->network_infos[0]->name : NULL;
    const char *texts[] = {docker_inspect_address(container, network, false),
                           docker_inspect_address(container, network, true)};
    if (texts[0] == NULL && texts[1] == NULL)
        return;
    Mesos__V1__NetworkInfo *found =
        info->n_network_infos > 0
            ? WIRE_COPY(arena, Mesos__V1__NetworkInfo, info->network_infos[0])
            : WIRE_NEW(arena, Mesos__V1__NetworkInfo, mesos__v1__network_info);
    found->ip_addresses = arena_calloc(arena, 2, sizeof(found->ip_addresses[0]));
    found->n_ip_addresses = 0;
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++)
        if (texts[i] != NULL)
            found->ip_addresses[found->n_ip_addresses++] = make_address(texts[i], i == 1, arena);
    status->container_status =
        WIRE_NEW(arena, Mesos__V1__ContainerStatus, mesos__v1__container_status);
    status->container_status->network_infos = arena_dup(arena, &found, sizeof(found));
    status->container_status->n_network_infos = 1;
    Mesos__V1__Label *label = WIRE_NEW(arena, Mesos__V1__Label, mesos__v1__label);
    label->key = arena_strdup(arena, "Docker.NetworkSettings.IPAddress");
    label->value = arena_strdup(arena, texts[0] != NULL ? texts[0] : texts[1]);
    status->labels = WIRE_NEW(arena, Mesos__V1__Labels, mesos__v1__labels);
    status->labels->labels = arena_dup(arena, &label, sizeof(label));
    status->labels->n_labels = 1;
}

static void on_up(void *ctx, const Meseta__DockerContainer *container, const char *text)
{
    struct docker_executor *e = CHECK_CAST(docker_executor, EXECUTOR_MAGIC, ctx);
    if (e->one.is_killed || e->one.is_out_of_time)
        return;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Mesos__V1__TaskStatus status = MESOS__V1__TASK_STATUS__INIT;
    status.state = MESOS__V1__TASK_STATE__TASK_RUNNING;
    status.has_data = true;
    status.data.data = (uint8_t *)(uintptr_t)text;
    status.data.len = strlen(text);
    add_addresses(e, container, &status, arena);
    one_task_report(&e->one, &status);
    task_checks_look_from(e->one.checks, docker_run_pid(e->run));
    task_checks_start(e->one.checks);
}

static void on_end(void *ctx, const struct docker_end *end)
{
    enum { FLUSH_TIMEOUT_MS = 2000 };
    struct docker_executor *e = CHECK_CAST(docker_executor, EXECUTOR_MAGIC, ctx);
    env_timer_cancel(e->one.env, &e->one.completion_timer);
    AUTO_BUF struct buf text = BUF_INIT;
    e->one.has_wait_status = end->has_status;
    e->one.wait_status = (end->status & 0xff) << 8; // Docker gives only an exit code
    if (end->has_status)
        buf_printf(&text, "Container exited with status %d", end->status);
    else
        buf_printf(&text, "Failed to run docker container: %s", end->why);
    Mesos__V1__TaskState state = MESOS__V1__TASK_STATE__TASK_FAILED;
    Mesos__V1__TaskStatus__Reason reason = 0;
    if (e->one.is_out_of_time) {
        reason = MESOS__V1__TASK_STATUS__REASON__REASON_MAX_COMPLETION_TIME_REACHED;
    } else if (e->one.is_killed) {
        state = MESOS__V1__TASK_STATE__TASK_KILLED;
    } else if (end->is_out_of_memory) {
        buf_puts(&text, ": Memory limit exceeded");
        reason = MESOS__V1__TASK_STATUS__REASON__REASON_CONTAINER_LIMITATION_MEMORY;
    } else if (!end->has_status) {
        reason = MESOS__V1__TASK_STATUS__REASON__REASON_CONTAINER_LAUNCH_FAILED;
    } else if (end->status == 0) {
        state = MESOS__V1__TASK_STATE__TASK_FINISHED;
    } else {
        one_task_put_cause(&text);
    }
    (void)output_pipes_flush(FLUSH_TIMEOUT_MS); // whoever hears of the end finds the whole output
    log_info("%s", text.data);
    one_task_report_end(&e->one, state, text.data, reason);
}

// ---- killing ----

static void stop(struct one_task *t, int64_t grace_ns)
{
    struct docker_executor *e = CONTAINER_OF(t, struct docker_executor, one);
    if (e->one.phase != TASK_RUNS)
        return;
    AUTO_BUF struct buf text = BUF_INIT;
    text_put_duration(&text, grace_ns);
    log_info("Stopping the container, with a grace period of %s", text.data);
    task_checks_stop(e->one.checks);
    env_timer_cancel(e->one.env, &e->one.completion_timer);
    if (!e->one.is_killed && FRAMEWORK_HAS(e->one.capabilities, TASK_KILLING_STATE))
        one_task_report_state(t, MESOS__V1__TASK_STATE__TASK_KILLING);
    e->one.is_killed = true;
    docker_run_stop(e->run, grace_ns);
}

static void end_at_once(struct one_task *t)
{
    docker_run_stop(CONTAINER_OF(t, struct docker_executor, one)->run, 0);
}

// ---- command checks ----

static struct docker_place place_of(const struct docker_executor *e)
{
    return (struct docker_place){.docker = e->order->docker, .socket = e->order->socket};
}

static void end_look(struct look *look, bool counts)
{
    checker_command_ended(TAKE_PTR(look->checker), counts ? 0 : -EAGAIN, look->status,
                          "The engine is away");
}

static void skip_look(struct timer *timer, struct instant)
{
    end_look(CONTAINER_OF(timer, struct look, skip_timer), false);
}

static void on_look_found(void *ctx, const struct docker_answer *answer)
{
    struct look *look = ctx;
    look->call = NULL;
    end_look(look, answer->is_done);
}

// `docker exec` exits with 1 if the command does, and also if it finds no engine.
static void on_look_exit(void *ctx, struct program_result *result)
{
    struct look *look = ctx;
    const struct docker_executor *e = look->owner;
    const struct docker_place place = place_of(e);
    look->exec = NULL;
    look->status = result->status;
    if (look->status == 0 || docker_call_find(e->one.env, &place, e->order->name, on_look_found,
                                              look, &look->call, NULL) != 0)
        end_look(look, true);
}

// Returns the variable that marks the check's processes in the container.
static char *look_variable(const struct docker_executor *e, const struct look *look)
{
    return mem_printf("MESETA_LOOK=%s-%d", e->order->name, (int)(look - e->looks));
}

static struct docker_executor *owner_of(void *ctx)
{
    return CONTAINER_OF((struct one_task *)ctx, struct docker_executor, one);
}

static int start_look(void *ctx, struct checker *checker, const Mesos__V1__CommandInfo *command,
                      struct error *err)
{
    struct docker_executor *e = owner_of(ctx);
    struct look *look = e->looks[0].checker == NULL ? &e->looks[0] : &e->looks[1];
    CHECK(look->checker == NULL);
    look->owner = e;
    look->skip_timer.run = skip_look;
    if (docker_run_is_away(e->run)) {
        look->checker = checker;
        env_timer_set(e->one.env, &look->skip_timer, 0);
        return 0;
    }
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_FREE char **environment = command_inherited();
    AUTO_FREE char *variable = look_variable(e, look);
    const char *const options[] = {"-e", variable, NULL};
    const struct docker_place place = place_of(e);
    command = docker_exec_command(&place, e->order->name, options, command, arena);
    struct env_spawn spawn = {0};
    int r = command_prepare(command, environment, arena, &spawn, err);
    const struct program_order order = {
        .file = spawn.file,
        .arguments = (const char *const *)spawn.arguments,
        .environment = environment,
        PROGRAM_FDS(-1, STDERR_FILENO, STDERR_FILENO),
    };
    if (r == 0)
        r = program_start(e->one.env, &order, on_look_exit, look, &look->exec, err);
    if (r == 0)
        look->checker = checker;
    return r;
}

// Kills a check's processes. The engine leaves them running after `docker exec` has ended, so
// hanging checks would fill the container.
static void end_in_container(const char *variable)
{
    AUTO_DIR DIR *dir = opendir("/proc");
    DIRECTORY_FOREACH (dir, entry) {
        pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);
        if (pid > 0 && process_has_variable(pid, variable, false))
            (void)kill(pid, SIGKILL);
    }
}

static void cancel_look(struct look *look)
{
    env_timer_cancel(look->owner->one.env, &look->skip_timer);
    look->call = docker_call_cancel(look->call);
    if (look->exec == NULL)
        return;
    look->exec = program_cancel(look->exec);
    AUTO_FREE char *variable = look_variable(look->owner, look);
    end_in_container(variable);
}

static void stop_look(void *ctx, struct checker *checker)
{
    struct docker_executor *e = owner_of(ctx);
    for (size_t i = 0; i < ARRAY_COUNT(e->looks); i++) {
        if (e->looks[i].checker == checker) {
            cancel_look(&e->looks[i]);
            e->looks[i].checker = NULL;
        }
    }
}

// A call can hang while the engine restarts, because systemd keeps the socket open. The check would
// then time out.
static void on_away(void *ctx)
{
    struct docker_executor *e = CHECK_CAST(docker_executor, EXECUTOR_MAGIC, ctx);
    for (size_t i = 0; i < ARRAY_COUNT(e->looks); i++) {
        if (e->looks[i].checker != NULL) {
            cancel_look(&e->looks[i]);
            end_look(&e->looks[i], false);
        }
    }
}

// ---- launching ----

static int check_task(struct one_task *t, struct error *err)
{
    struct docker_executor *e = CONTAINER_OF(t, struct docker_executor, one);
    const Mesos__V1__TaskInfo *task = t->task;
    if (task->command == NULL || task->container == NULL || task->container->docker == NULL)
        return error_set(err, -EINVAL, "it has no command, or no container of type DOCKER");
    AUTO_RESOURCES struct resources *resources = NULL;
    struct hard_limits hard = hard_limits_of_task(task);
    int r = resources_from_proto(task->resources, task->n_resources, &resources, err);
    if (r == 0)
        e->limits = container_limits_make(resources, &hard);
    return r;
}

static void launch(struct one_task *t)
{
    static const struct docker_run_callbacks callbacks = {
        .on_up = on_up, .on_away = on_away, .on_end = on_end};
    static const struct check_command_ops looks = {.start = start_look, .stop = stop_look};
    struct docker_executor *e = CONTAINER_OF(t, struct docker_executor, one);
    one_task_add_checks(t, e->launcher_dir, &looks);
    one_task_report_state(t, MESOS__V1__TASK_STATE__TASK_STARTING);
    log_info("Starting task %s", t->task->task_id->value);
    t->phase = TASK_RUNS;
    const struct docker_wish wish = {
        .order = e->order,
        .container = t->task->container,
        .command = t->task->command,
        .limits = e->limits,
        .task = t->task,
    };
    e->run = docker_run_new(t->env, &wish, &callbacks, e);
    one_task_note_start(t);
}

// ---- a framework's own executor ----

static void on_executor_up(void *, const Meseta__DockerContainer *, const char *text)
{
    (void)text;
    log_info("The executor's container runs");
}

static void on_executor_end(void *ctx, const struct docker_end *end)
{
    struct docker_executor *e = CHECK_CAST(docker_executor, EXECUTOR_MAGIC, ctx);
    if (!end->has_status)
        log_error("Failed to run docker container: %s", end->why);
    env_stop(e->one.env, end->has_status ? end->status : EXIT_FAILURE);
}

static void on_end_signal(void *ctx, int signal)
{
    (void)signal;
    struct docker_executor *e = CHECK_CAST(docker_executor, EXECUTOR_MAGIC, ctx);
    docker_run_stop(e->run, e->one.environment.shutdown_grace_period_ns);
}

static void run_executor(struct docker_executor *e)
{
    static const struct docker_run_callbacks callbacks = {.on_up = on_executor_up,
                                                          .on_end = on_executor_end};
    const struct docker_wish wish = {
        .order = e->order,
        .container = e->order->container,
        .command = e->order->command,
        .limits = {.cpus = e->order->cpus, .mem_bytes = e->order->mem_bytes},
    };
    env_on_signal(e->one.env, SIGTERM, on_end_signal, e);
    e->run = docker_run_new(e->one.env, &wish, &callbacks, e);
}

// ---- the program ----

static int read_order(struct docker_executor *e, struct error *err)
{
    const char *text = getenv(DOCKER_ORDER_VARIABLE);
    ProtobufCMessage *message;
    if (text == NULL) {
        return error_set(err, -EINVAL,
                         "This program is for an agent with --containerizers=docker, which tells "
                         "it what to do by the variable " DOCKER_ORDER_VARIABLE);
    }
    int r = wire_json_decode(&meseta__docker_order__descriptor, e->one.arena, text, strlen(text),
                             &message, err);
    if (r == 0)
        e->order = (const Meseta__DockerOrder *)(const void *)message;
    return r;
}

static void begin(struct docker_executor *e)
{
    static const struct one_task_ops ops = {
        .name = "docker",
        .check = check_task,
        .launch = launch,
        .kill = stop,
        .end_at_once = end_at_once,
    };
    int64_t grace_ns = e->one.environment.shutdown_grace_period_ns,
            own_ns = e->order->stop_timeout_ns;
    e->magic = EXECUTOR_MAGIC;
    e->one.kill_grace_ns = own_ns > grace_ns ? own_ns : grace_ns;
    if (e->order->command != NULL)
        run_executor(e);
    else
        one_task_begin(&e->one, &ops);
}

int main(void)
{
    struct docker_executor e = {.one.arena = arena_new(0, 0), .launcher_dir = path_own_directory()};
    struct error err = {0};
    int r = read_order(&e, &err);
    if (r == 0)
        r = executor_environment_read(environ, &e.one.environment, &err);
    if (r == 0)
        r = env_log_open("mesos-docker-executor", NULL, false, "INFO", &err);
    if (r == 0)
        r = env_new(&e.one.env, &err);
    int status = EXIT_FAILURE;
    if (r == 0) {
        begin(&e);
        status = env_run(e.one.env);
        one_task_end(&e.one);
        e.run = docker_run_free(e.run);
        env_free(e.one.env);
    } else {
        fprintf(stderr, "%s\n", err.text);
    }
    mem_free(e.launcher_dir);
    arena_free(e.one.arena);
    return status;
}
