// SPDX-License-Identifier: Apache-2.0
//
// Builds the launch of a pod's instance: a task group for Mesos' default executor. The containers
// are nested in the executor's, and share its network and sandbox. Volumes without a host path lie
// in that sandbox.

#include "base/check.h"
#include "marathon/definition/pod.h"
#include "marathon/definition/secret.h"
#include "marathon/instances/fleet.h"
#include "marathon/instances/pod_tasks.h"
#include "marathon/scheduler/task.h"
#include "model/resources.h"
#include "model/value.h"

#define CONTAINER(NAME) MESOS__V1__CONTAINER_INFO__##NAME

// ---- resources ----

// The instance's resources that no container has taken yet.
struct pool {
    const struct marathon *marathon;
    const struct spec *spec;
    struct resources *left;
    struct arena *arena;
};

static void put_amount(struct buf *out, const char *name, int64_t amount)
{
    if (amount == 0)
        return;
    buf_printf(out, "%s%s:", out->size > 0 ? ";" : "", name);
    scalar_put_text(amount, out);
}

// Takes a container's share. That cannot fail, because the pool was sized as the sum of all shares.
static Mesos__V1__Resource **take(struct pool *pool, struct pod_amounts amounts, size_t *ret_count)
{
    AUTO_BUF struct buf text = BUF_INIT;
    AUTO_RESOURCES struct resources *wanted = NULL, *found = NULL;
    Mesos__V1__Resource **messages;
    put_amount(&text, "cpus", amounts.cpus);
    put_amount(&text, "mem", amounts.mem);
    put_amount(&text, "disk", amounts.disk);
    put_amount(&text, "gpus", amounts.gpus);
    const char *role = pool->spec->takes_reserved ? pool->spec->role : "*";
    int r = resources_parse(text.data, role, &wanted, NULL);
    CHECK(r == 0);
    r = resources_find(pool->left, wanted, &found);
    CHECK(r == 0);
    resources_subtract(pool->left, found);
    *ret_count = resources_to_proto(found, pool->arena, RESOURCES_OLD_FORM, false, &messages);
    return messages;
}

// ---- a container ----

static Mesos__V1__CommandInfo *make_command(const Marathon__App *pod,
                                            const Marathon__PodContainer *container,
                                            struct arena *arena)
{
    Mesos__V1__CommandInfo *command = task_command(WIRE_GET(container->exec, command), arena);
    // The image's entrypoint runs, with these arguments.
    if (!command->shell && container->image != NULL &&
        !WIRE_GET(container->exec, override_entrypoint))
        command->value = NULL;
    command->user = doc_filled(doc_filled(container->user) != NULL ? container->user : pod->user);
    task_add_uris(command, container->artifacts, container->n_artifacts, arena);
    return command;
}

static Mesos__V1__Volume *make_volume(const Marathon__App *pod, const Marathon__Mount *mount,
                                      struct arena *arena)
{
    const Marathon__PodVolume *from = DOC_FIND_NAMED(pod, volumes, mount->name);
    char *host = WIRE_GET(from, host), *secret = doc_filled(WIRE_GET(from, secret));
    Mesos__V1__Volume *volume = WIRE_NEW(arena, Mesos__V1__Volume, mesos__v1__volume);
    volume->container_path = mount->mount_path;
    volume->mode = mount->read_only ? MESOS__V1__VOLUME__MODE__RO : MESOS__V1__VOLUME__MODE__RW;
    if (host != NULL) {
        volume->host_path = host;
        return volume;
    }
    Mesos__V1__Volume__Source *source = volume->source =
        WIRE_NEW(arena, Mesos__V1__Volume__Source, mesos__v1__volume__source);
    source->has_type = true;
    if (secret != NULL) {
        source->type = MESOS__V1__VOLUME__SOURCE__TYPE__SECRET;
        source->secret = secret_make(pod, secret, arena);
        return volume;
    }
    source->type = MESOS__V1__VOLUME__SOURCE__TYPE__SANDBOX_PATH;
    source->sandbox_path = WIRE_NEW(arena, Mesos__V1__Volume__Source__SandboxPath,
                                    mesos__v1__volume__source__sandbox_path);
    source->sandbox_path->has_type = true;
    source->sandbox_path->type = MESOS__V1__VOLUME__SOURCE__SANDBOX_PATH__TYPE__PARENT;
    source->sandbox_path->path = TEXT(pod_volume_path(arena, mount->name));
    return volume;
}

static Mesos__V1__ContainerInfo *make_container(const Marathon__App *pod,
                                                const Marathon__PodContainer *container,
                                                struct arena *arena)
{
    const Marathon__Image *image = container->image;
    Mesos__V1__ContainerInfo *info =
        WIRE_NEW(arena, Mesos__V1__ContainerInfo, mesos__v1__container_info);
    info->type = CONTAINER(TYPE__MESOS);
    WIRE_RESERVE(arena, info, volumes, container->n_volume_mounts);
    WIRE_FOREACH (container, volume_mounts, one)
        WIRE_PUSH(info, volumes, make_volume(pod, one, arena));
    if (image != NULL) {
        info->mesos = WIRE_NEW(arena, Mesos__V1__ContainerInfo__MesosInfo,
                               mesos__v1__container_info__mesos_info);
        info->mesos->image =
            task_image(pod, image->id, image->pull_config, image->force_pull, arena);
    }
    if (container->tty)
        info->tty_info = WIRE_NEW(arena, Mesos__V1__TTYInfo, mesos__v1__ttyinfo);
    // Each container has its own limits, unless the pod asks for shared control groups.
    info->linux_info = task_linux_info(container->linux_info, arena);
    if (info->linux_info == NULL)
        info->linux_info = WIRE_NEW(arena, Mesos__V1__LinuxInfo, mesos__v1__linux_info);
    WIRE_SET(info->linux_info, share_cgroups, pod->legacy_shared_cgroups);
    return info;
}

// `first` is the index of the container's first port among the pod's ports.
static Mesos__V1__TaskInfo *make_task(struct pool *pool, const struct launch *l,
                                      const struct pod_task *task,
                                      const Marathon__PodContainer *container, size_t first,
                                      const char *executor_id)
{
    const Marathon__App *pod = l->version->definition;
    struct arena *arena = pool->arena;
    AUTO_BUF struct buf id = BUF_INIT;
    pod_put_task_id(l->instance, task, &id);
    Mesos__V1__TaskInfo *info = WIRE_NEW(arena, Mesos__V1__TaskInfo, mesos__v1__task_info);
    info->name = arena_strdup(arena, task->name);
    info->task_id = WIRE_NEW(arena, Mesos__V1__TaskID, mesos__v1__task_id);
    info->task_id->value = arena_strdup(arena, id.data);
    info->resources = take(pool, pod_amounts_of(container), &info->n_resources);
    task_add_limits(info, container->resource_limits, arena);
    info->command = make_command(pod, container, arena);
    info->command->environment =
        task_pod_environment(l, container, info->task_id->value, executor_id, arena);
    info->container = make_container(pod, container, arena);
    info->health_check = pod_health_make(l, container, arena);
    info->labels = task_labels(container->labels, container->n_labels, 0, arena);
    info->discovery = task_discovery(l, first, container->n_endpoints, arena);
    if (WIRE_GET(container->lifecycle, has_kill_grace_period_seconds))
        info->kill_policy = task_kill_policy(
            time_from_ns(container->lifecycle->kill_grace_period_seconds * (double)NS_PER_S),
            arena);
    return info;
}

// ---- the executor ----

static Mesos__V1__ExecutorInfo *make_executor(struct pool *pool, const struct launch *l,
                                              const char *id)
{
    const Marathon__App *pod = l->version->definition;
    struct arena *arena = pool->arena;
    Mesos__V1__ExecutorInfo *executor =
        WIRE_NEW(arena, Mesos__V1__ExecutorInfo, mesos__v1__executor_info);
    executor->has_type = true;
    executor->type = MESOS__V1__EXECUTOR_INFO__TYPE__DEFAULT;
    executor->executor_id = WIRE_NEW(arena, Mesos__V1__ExecutorID, mesos__v1__executor_id);
    executor->executor_id->value = TEXT(id);
    executor->framework_id = WIRE_NEW(arena, Mesos__V1__FrameworkID, mesos__v1__framework_id);
    executor->framework_id->value = pool->marathon->framework_id;
    // The executor gets the rest: its own amounts, the ports and the persistent volumes.
    executor->n_resources =
        resources_to_proto(pool->left, arena, RESOURCES_OLD_FORM, false, &executor->resources);
    executor->labels = task_labels(pod->labels, pod->n_labels, 0, arena);
    if (l->version->spec.mode != NETWORK_HOST || pod->linux_info != NULL) {
        executor->container = WIRE_NEW(arena, Mesos__V1__ContainerInfo, mesos__v1__container_info);
        executor->container->type = CONTAINER(TYPE__MESOS);
        executor->container->linux_info = task_linux_info(pod->linux_info, arena);
    }
    if (l->version->spec.mode != NETWORK_HOST)
        task_add_networks(l, executor->container, arena);
    return executor;
}

Mesos__V1__Offer__Operation *pod_make_launch(const struct launch *l,
                                             const Mesos__V1__AgentID *agent_id,
                                             const struct resources *found, struct arena *arena)
{
    AUTO_RESOURCES struct resources *left = resources_copy(found);
    struct pool pool = {
        .marathon = l->instance->marathon, .spec = &l->version->spec, .left = left, .arena = arena};
    // The id has the incarnation, because the next launch may reach the agent before this executor
    // has gone.
    const char *executor_id =
        arena_printf(arena, "%s.%u", l->instance->id, l->instance->incarnation);
    Mesos__V1__Offer__Operation *operation =
        WIRE_NEW(arena, Mesos__V1__Offer__Operation, mesos__v1__offer__operation);
    Mesos__V1__Offer__Operation__LaunchGroup *launch = operation->launch_group = WIRE_NEW(
        arena, Mesos__V1__Offer__Operation__LaunchGroup, mesos__v1__offer__operation__launch_group);
    operation->has_type = true;
    operation->type = MESOS__V1__OFFER__OPERATION__TYPE__LAUNCH_GROUP;
    launch->task_group = WIRE_NEW(arena, Mesos__V1__TaskGroupInfo, mesos__v1__task_group_info);
    launch->task_group->tasks =
        arena_calloc(arena, l->instance->task_count, sizeof(*launch->task_group->tasks));
    size_t port = 0;
    WIRE_FOREACH (l->version->definition, containers, one) {
        size_t at = launch->task_group->n_tasks++;
        Mesos__V1__TaskInfo *task =
            make_task(&pool, l, &l->instance->tasks[at], one, port, executor_id);
        task->agent_id = (Mesos__V1__AgentID *)(uintptr_t)agent_id;
        launch->task_group->tasks[at] = task;
        port += one->n_endpoints;
    }
    launch->executor = make_executor(&pool, l, executor_id); // it takes what is left
    return operation;
}
