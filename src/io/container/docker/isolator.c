// SPDX-License-Identifier: Apache-2.0
//
// The isolator steps for a container of type DOCKER, and for a session in one. The engine enforces
// the container's limits; the executor on the host has none.

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "container/docker/engine_internal.h"
#include "container/isolators/isolator.h"
#include "wire/wire.h"

enum { ORDER_SIZE_MAX = 120 * 1024 }; // the kernel takes 128 KiB in a variable

#define CHANGE_PAUSE_MAX_NS (60 * NS_PER_S)
#define SESSION_VARIABLE "MESETA_SESSION"

// ---- the executor ----

static void put_volumes(const struct container_spec *spec, Meseta__DockerOrder *order)
{
    order->volumes = arena_calloc(spec->arena, spec->volume_count + 1, sizeof(order->volumes[0]));
    for (size_t i = 0; i < spec->volume_count; i++) {
        Meseta__DockerVolume *volume =
            WIRE_NEW(spec->arena, Meseta__DockerVolume, meseta__docker_volume);
        volume->source = arena_strdup(spec->arena, spec->volumes[i].source);
        volume->target = arena_strdup(spec->arena, spec->volumes[i].target);
        volume->has_is_read_only = true;
        volume->is_read_only = spec->volumes[i].is_read_only;
        order->volumes[order->n_volumes++] = volume;
    }
    order->named_volumes =
        arena_calloc(spec->arena, spec->named_count + 1, sizeof(order->named_volumes[0]));
    for (size_t i = 0; i < spec->named_count; i++) {
        Meseta__DockerVolume *volume =
            WIRE_NEW(spec->arena, Meseta__DockerVolume, meseta__docker_volume);
        volume->source = arena_strdup(spec->arena, spec->named[i].source);
        volume->target = arena_strdup(spec->arena, spec->named[i].target);
        order->named_volumes[order->n_named_volumes++] = volume;
    }
}

static Meseta__DockerOrder *make_order(const struct container *container)
{
    const struct docker_engine *engine = container->owner->docker;
    const struct containerizer_options *o = &container->owner->options;
    const struct container_spec *spec = container->spec;
    struct arena *arena = spec->arena;
    Meseta__DockerOrder *order = WIRE_NEW(arena, Meseta__DockerOrder, meseta__docker_order);
    AUTO_FREE char *run_file = docker_run_path(engine, spec->id);
    order->name = arena_printf(arena, DOCKER_NAME_PREFIX "%s", spec->id);
    order->docker = arena_strdup(arena, o->docker);
    order->socket = arena_strdup(arena, engine->place.socket);
    order->sandbox = arena_strdup(arena, spec->sandbox);
    order->sandbox_directory = arena_strdup(arena, o->sandbox_directory);
    order->run_file = arena_strdup(arena, run_file);
    order->agent = arena_strdup(arena, o->own_id != NULL ? o->own_id : o->work_dir);
    order->home = arena_strdup(arena, engine->home);
    order->has_stop_timeout_ns = true;
    order->stop_timeout_ns = o->docker_stop_timeout_ns;
    AUTO_FREE char *pull_file = docker_pull_path(engine, spec->id);
    order->pull_file = arena_strdup(arena, pull_file);
    order->has_pull_timeout_ns = true;
    order->pull_timeout_ns = o->image_pull_timeout_ns;
    order->has_enables_cfs = true;
    order->enables_cfs = o->cgroups_enable_cfs;
    order->default_dns = arena_strdup(arena, o->default_container_dns);
    put_volumes(spec, order);
    return order;
}

// Passes on the container and command of a custom executor. The agent fetches its URIs itself.
static void put_executor(const struct container_spec *spec, Meseta__DockerOrder *order)
{
    order->container = WIRE_COPY(spec->arena, Mesos__V1__ContainerInfo, spec->info);
    order->command = WIRE_COPY(spec->arena, Mesos__V1__CommandInfo, spec->command);
    order->command->n_uris = 0;
    order->has_cpus = order->has_mem_bytes = true;
    order->cpus = spec->limits.cpus;
    order->mem_bytes = spec->limits.mem_bytes;
}

// Replaces the requested command with mesos-docker-executor.
static int check(struct container *container, struct error *err)
{
    struct container_spec *spec = container->spec;
    if (spec->info == NULL || spec->info->docker == NULL)
        return error_set(err, -EINVAL, "A container of type DOCKER needs a DockerInfo");
    Meseta__DockerOrder *order = make_order(container);
    if (!spec->is_command_task)
        put_executor(spec, order);
    AUTO_BUF struct buf text = BUF_INIT;
    wire_json_encode(&order->base, &text);
    if (text.size > ORDER_SIZE_MAX) {
        return error_set(err, -E2BIG,
                         "The description of the executor's container is longer than %d KiB",
                         ORDER_SIZE_MAX / 1024);
    }
    container_set_variable(container, DOCKER_ORDER_VARIABLE "=%s", text.data);
    Mesos__V1__CommandInfo *command = WIRE_COPY(spec->arena, Mesos__V1__CommandInfo, spec->command);
    command->has_shell = true;
    command->shell = false;
    command->value = arena_printf(spec->arena, "%s/mesos-docker-executor",
                                  container->owner->options.launcher_dir);
    command->n_arguments = 0;
    spec->command = command;
    container->docker_limits = spec->limits;
    return 0;
}

// ---- while it runs ----

// New limits on their way to the engine. They are repeated until the engine takes them: it may be
// restarting, or may not have started the container yet.
struct docker_change {
    struct container *container;
    struct docker_call *call;
    struct timer timer;
    int64_t pause_ns; // before the latest try
};

static void forget(struct container *container)
{
    struct docker_change *change = TAKE_PTR(container->docker_change);
    if (change == NULL)
        return;
    docker_call_cancel(change->call);
    env_timer_cancel(container->owner->env, &change->timer);
    mem_free(change);
}

static void change_later(struct docker_change *change, const char *why)
{
    if (change->pause_ns == 0)
        log_warning("Failed to change the limits of the Docker container " DOCKER_NAME_PREFIX
                    "%s, and keep trying: %s",
                    change->container->id, why);
    if (change->pause_ns < CHANGE_PAUSE_MAX_NS)
        change->pause_ns += NS_PER_S;
    env_timer_set(change->container->owner->env, &change->timer, change->pause_ns);
}

static void on_changed(void *ctx, const struct docker_answer *answer)
{
    struct docker_change *change = ctx;
    change->call = NULL;
    if (answer->is_done)
        forget(change->container);
    else
        change_later(change, answer->why.text);
}

static void run_change(struct timer *timer, struct instant)
{
    struct docker_change *change = CONTAINER_OF(timer, struct docker_change, timer);
    const struct container *container = change->container;
    const struct container_limits *told = &container->docker_limits;
    AUTO_FREE char *name = mem_printf(DOCKER_NAME_PREFIX "%s", container->id);
    int64_t shares = told->cpus * 1024 / 1000;
    AUTO_FREE char *cpus = mem_printf("--cpu-shares=%lld", (long long)(shares < 2 ? 2 : shares));
    AUTO_FREE char *memory = mem_printf("--memory=%llu", (unsigned long long)told->mem_bytes);
    AUTO_FREE char *swap =
        mem_printf("--memory-swap=%llu", (unsigned long long)told->mem_bytes * 2);
    const char *const words[] = {"update", cpus, memory, swap, name, NULL};
    struct error err;
    if (docker_call_start(container->owner->env, &container->owner->docker->place, words,
                          60 * NS_PER_S, on_changed, change, &change->call, &err) != 0)
        change_later(change, err.text);
}

// Changes the limits when a custom executor gets a task or one ends. Only an operator lowers
// the memory.
static int update(struct container *container, struct error *)
{
    const struct container_limits *limits = &container->spec->limits;
    struct container_limits *told = &container->docker_limits;
    bool sets_memory = limits->mem_bytes > told->mem_bytes || limits->is_mem_exact;
    if (container->state != CONTAINER_RUNNING ||
        (container->spec->is_command_task && !limits->is_mem_exact) ||
        (limits->cpus == told->cpus && !sets_memory))
        return 0;
    told->cpus = limits->cpus;
    told->mem_bytes = sets_memory ? limits->mem_bytes : told->mem_bytes;
    forget(container);
    struct docker_change *change = container->docker_change = mem_zalloc(sizeof(*change));
    change->container = container;
    change->timer.run = run_change;
    run_change(&change->timer, env_now(container->owner->env));
    return 0;
}

// The earlier agent has already given these limits to the engine.
static int recover(struct container *container, struct error *)
{
    container->docker_limits = container->spec->limits;
    return 0;
}

static int usage(struct container *container, struct arena *,
                 Mesos__V1__ResourceStatistics *statistics, struct error *)
{
    const struct docker_engine *engine = container->owner->docker;
    struct docker_cgroup place;
    pid_t pid;
    if (!docker_read_pid(engine, container->id, &pid) || pid <= 0)
        return 0;
    if (docker_cgroup_open(&place, &engine->mounts, &container->owner->options, pid))
        docker_cgroup_usage(&place, statistics);
    docker_cgroup_close(&place);
    return 0;
}

// ---- the end ----

// An executor that exited cleanly has seen its container end. Otherwise have the engine kill the
// container, and wait while its first process lives.
static int release(struct container *container, struct error *err)
{
    struct docker_engine *engine = container->owner->docker;
    pid_t pid;
    if (!docker_read_pid(engine, container->id, &pid)) {
        if (container->pid > 0)
            docker_remove_in(engine, container->id,
                             container->owner->options.docker_remove_delay_ns);
        return 0;
    }
    docker_remove_in(engine, container->id, 0);
    error_set(err, -EAGAIN, "the Docker engine has not killed it yet");
    return pid > 0 && (kill(pid, 0) == 0 || errno == EPERM) ? 1 : 0;
}

static const struct isolator isolator_docker = {
    .name = "docker",
    .check = check,
    .update = update,
    .usage = usage,
    .recover = recover,
    .release = release,
    .forget = forget,
};

const struct isolator *const docker_isolators[] = {&isolator_environment_secret,
                                                   &isolator_docker_pull, &isolator_docker, NULL};

// ---- sessions ----

int docker_enter(struct container *container, struct error *err)
{
    struct container_spec *spec = container->spec;
    const struct container *parent = container->parent;
    if (!spec->is_session || parent->owner->docker == NULL) {
        return error_set(err, -ENOTSUP,
                         "A container of type DOCKER can have sessions, but no containers in it");
    }
    const char *const options[] = {"-i", "-e",
                                   arena_printf(spec->arena, SESSION_VARIABLE "=%s", spec->id),
                                   container->has_tty ? "-t" : NULL, NULL};
    AUTO_FREE char *name = mem_printf(DOCKER_NAME_PREFIX "%s", parent->id);
    Mesos__V1__CommandInfo inner = *spec->command;
    if (!inner.shell && inner.n_arguments > 0) { // argv[0] is the program's name
        inner.arguments++;
        inner.n_arguments--;
    }
    spec->command =
        docker_exec_command(&parent->owner->docker->place, name, options, &inner, spec->arena);
    spec->user = NULL;        // the agent's user, who may call the engine
    spec->environment = NULL; // the caller's variables go only into the container
    container->isolators = docker_session_isolators;
    return 0;
}

static void kill_member(void *ctx, pid_t pid)
{
    if (process_has_variable(pid, ctx, false))
        (void)kill(pid, SIGKILL);
}

// Kills the session's processes: the engine leaves them running after `docker exec` has ended.
static int release_session(struct container *container, struct error *)
{
    const struct docker_engine *engine = container->owner->docker;
    struct docker_cgroup place;
    pid_t pid;
    if (container->parent == NULL || !docker_read_pid(engine, container->parent->id, &pid) ||
        pid <= 0)
        return 0;
    AUTO_FREE char *variable = mem_printf(SESSION_VARIABLE "=%s", container->id);
    if (docker_cgroup_open(&place, &engine->mounts, &container->owner->options, pid))
        cgroup_visit_processes(&place.cgroup, kill_member, variable);
    docker_cgroup_close(&place);
    return 0;
}

static const struct isolator isolator_docker_session = {.name = "docker",
                                                        .release = release_session};

const struct isolator *const docker_session_isolators[] = {&isolator_docker_session, NULL};
