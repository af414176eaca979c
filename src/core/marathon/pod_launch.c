// SPDX-License-Identifier: Apache-2.0
//
// Builds the launch of a pod's instance: a task group for Mesos' default executor. The containers
// are nested in the executor's, and share its network and sandbox. Volumes without a host path lie
// in that sandbox.

#include "base/check.h"
#include "marathon/check.h"
#include "marathon/pod.h"
#include "marathon/secret.h"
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

static Mesos__V1__CommandInfo *make_command(const struct json_tree *pod,
                                            const struct json_tree *container, struct arena *arena)
{
    const struct json_tree *exec = json_tree_get(container, "exec");
    bool has_image = json_tree_has(container, "image");
    Mesos__V1__CommandInfo *command = task_command(json_tree_get(exec, "command"), arena);
    // The image's entrypoint runs, with these arguments.
    if (!command->shell && has_image && !json_tree_is_true(exec, "overrideEntrypoint"))
        command->value = NULL;
    command->user = doc_optional(doc_optional(container, "user") != NULL ? container : pod, "user");
    command->uris = task_uris(json_tree_get(container, "artifacts"), &command->n_uris, arena);
    return command;
}

static Mesos__V1__Volume *make_volume(const struct json_tree *pod, const struct json_tree *mount,
                                      struct arena *arena)
{
    const char *name = json_tree_text(mount, "name");
    const struct json_tree *from = doc_find_named(json_tree_get(pod, "volumes"), name);
    const char *host = json_tree_text(from, "host"), *secret = json_tree_text(from, "secret");
    Mesos__V1__Volume *volume = WIRE_NEW(arena, Mesos__V1__Volume, mesos__v1__volume);
    volume->container_path = TEXT(json_tree_text(mount, "mountPath"));
    volume->mode = json_tree_is_true(mount, "readOnly") ? MESOS__V1__VOLUME__MODE__RO
                                                        : MESOS__V1__VOLUME__MODE__RW;
    if (host[0] != '\0') {
        volume->host_path = TEXT(host);
        return volume;
    }
    Mesos__V1__Volume__Source *source = volume->source =
        WIRE_NEW(arena, Mesos__V1__Volume__Source, mesos__v1__volume__source);
    source->has_type = true;
    if (secret[0] != '\0') {
        source->type = MESOS__V1__VOLUME__SOURCE__TYPE__SECRET;
        source->secret = secret_make(pod, secret, arena);
        return volume;
    }
    source->type = MESOS__V1__VOLUME__SOURCE__TYPE__SANDBOX_PATH;
    source->sandbox_path = WIRE_NEW(arena, Mesos__V1__Volume__Source__SandboxPath,
                                    mesos__v1__volume__source__sandbox_path);
    source->sandbox_path->has_type = true;
    source->sandbox_path->type = MESOS__V1__VOLUME__SOURCE__SANDBOX_PATH__TYPE__PARENT;
    source->sandbox_path->path = TEXT(pod_volume_path(arena, name));
    return volume;
}

static Mesos__V1__ContainerInfo *make_container(const struct json_tree *pod,
                                                const struct json_tree *container,
                                                struct arena *arena)
{
    const struct json_tree *mounts = json_tree_get(container, "volumeMounts");
    const struct json_tree *image = json_tree_get(container, "image");
    Mesos__V1__ContainerInfo *info =
        WIRE_NEW(arena, Mesos__V1__ContainerInfo, mesos__v1__container_info);
    info->type = CONTAINER(TYPE__MESOS);
    info->volumes = arena_calloc(arena, mounts->count + 1, sizeof(*info->volumes));
    JSON_TREE_FOREACH (mounts, one)
        info->volumes[info->n_volumes++] = make_volume(pod, one, arena);
    if (image->type != JSON_TREE_NULL) {
        info->mesos = WIRE_NEW(arena, Mesos__V1__ContainerInfo__MesosInfo,
                               mesos__v1__container_info__mesos_info);
        info->mesos->image =
            task_image(pod, json_tree_text(image, "id"), json_tree_get(image, "pullConfig"),
                       json_tree_is_true(image, "forcePull"), arena);
    }
    if (json_tree_is_true(container, "tty"))
        info->tty_info = WIRE_NEW(arena, Mesos__V1__TTYInfo, mesos__v1__ttyinfo);
    // Each container has its own limits, unless the pod asks for shared control groups.
    info->linux_info = task_linux_info(json_tree_get(container, "linuxInfo"), arena);
    if (info->linux_info == NULL)
        info->linux_info = WIRE_NEW(arena, Mesos__V1__LinuxInfo, mesos__v1__linux_info);
    info->linux_info->has_share_cgroups = true;
    info->linux_info->share_cgroups = json_tree_is_true(pod, "legacySharedCgroups");
    return info;
}

// `first` is the index of the container's first port among the pod's ports.
static Mesos__V1__TaskInfo *make_task(struct pool *pool, const struct instance *i,
                                      const struct pod_task *task,
                                      const struct json_tree *container, size_t first,
                                      const char *executor_id)
{
    const struct json_tree *pod = i->app->definition;
    const struct json_tree *lifecycle = json_tree_get(container, "lifecycle");
    struct arena *arena = pool->arena;
    AUTO_BUF struct buf id = BUF_INIT;
    pod_put_task_id(i, task, &id);
    Mesos__V1__TaskInfo *info = WIRE_NEW(arena, Mesos__V1__TaskInfo, mesos__v1__task_info);
    info->name = arena_strdup(arena, task->name);
    info->task_id = WIRE_NEW(arena, Mesos__V1__TaskID, mesos__v1__task_id);
    info->task_id->value = arena_strdup(arena, id.data);
    info->resources =
        take(pool, pod_amounts_of(json_tree_get(container, "resources")), &info->n_resources);
    task_add_limits(info, json_tree_get(container, "resourceLimits"), arena);
    info->command = make_command(pod, container, arena);
    info->command->environment = task_pod_environment(pool->marathon, i, container,
                                                      info->task_id->value, executor_id, arena);
    info->container = make_container(pod, container, arena);
    info->health_check = pod_health_make(i, container, arena);
    info->labels = task_labels(json_tree_get(container, "labels"), 0, arena);
    info->discovery = task_discovery(i, first, json_tree_get(container, "endpoints")->count, arena);
    if (lifecycle->count > 0)
        info->kill_policy = task_kill_policy(
            time_from_ns(json_tree_number(lifecycle, "killGracePeriodSeconds") * (double)NS_PER_S),
            arena);
    return info;
}

// ---- the executor ----

static Mesos__V1__ExecutorInfo *make_executor(struct pool *pool, const struct instance *i,
                                              const char *id)
{
    const struct json_tree *pod = i->app->definition;
    const struct json_tree *networks = json_tree_get(pod, "networks");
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
    executor->labels = task_labels(json_tree_get(pod, "labels"), 0, arena);
    const struct json_tree *linux_info = json_tree_get(pod, "linuxInfo");
    if (i->app->spec.mode != NETWORK_HOST || linux_info->type != JSON_TREE_NULL) {
        executor->container = WIRE_NEW(arena, Mesos__V1__ContainerInfo, mesos__v1__container_info);
        executor->container->type = CONTAINER(TYPE__MESOS);
        executor->container->linux_info = task_linux_info(linux_info, arena);
    }
    if (i->app->spec.mode != NETWORK_HOST) {
        executor->container->network_infos =
            arena_calloc(arena, networks->count + 1, sizeof(*executor->container->network_infos));
        JSON_TREE_FOREACH (networks, network)
            task_add_network(i, network, executor->container, arena);
    }
    return executor;
}

Mesos__V1__Offer__Operation *pod_make_launch(const struct marathon *m, const struct instance *i,
                                             const Mesos__V1__AgentID *agent_id,
                                             const struct resources *found, struct arena *arena)
{
    AUTO_RESOURCES struct resources *left = resources_copy(found);
    struct pool pool = {.marathon = m, .spec = &i->app->spec, .left = left, .arena = arena};
    // The id has the incarnation, because the next launch may reach the agent before this executor
    // has gone.
    const char *executor_id = arena_printf(arena, "%s.%u", i->id, i->incarnation);
    Mesos__V1__Offer__Operation *operation =
        WIRE_NEW(arena, Mesos__V1__Offer__Operation, mesos__v1__offer__operation);
    Mesos__V1__Offer__Operation__LaunchGroup *launch = operation->launch_group = WIRE_NEW(
        arena, Mesos__V1__Offer__Operation__LaunchGroup, mesos__v1__offer__operation__launch_group);
    operation->has_type = true;
    operation->type = MESOS__V1__OFFER__OPERATION__TYPE__LAUNCH_GROUP;
    launch->task_group = WIRE_NEW(arena, Mesos__V1__TaskGroupInfo, mesos__v1__task_group_info);
    launch->task_group->tasks =
        arena_calloc(arena, i->task_count, sizeof(*launch->task_group->tasks));
    size_t port = 0;
    JSON_TREE_FOREACH (json_tree_get(i->app->definition, "containers"), one) {
        size_t at = launch->task_group->n_tasks++;
        Mesos__V1__TaskInfo *task = make_task(&pool, i, &i->tasks[at], one, port, executor_id);
        task->agent_id = (Mesos__V1__AgentID *)(uintptr_t)agent_id;
        launch->task_group->tasks[at] = task;
        port += json_tree_get(one, "endpoints")->count;
    }
    launch->executor = make_executor(&pool, i, executor_id); // it takes what is left
    return operation;
}
