// SPDX-License-Identifier: Apache-2.0
//
// The rules of a pod that proto/marathon.proto cannot express.

#include <string.h>

#include "marathon/definition/check.h"
#include "marathon/definition/pod.h"
#include "marathon/definition/secret.h"
#include "marathon/definition/volume.h"

enum {
    CONTAINERS_MAX = 100,
    ENDPOINTS_MAX = 1000,
    NAME_SIZE_MAX = 63,
    // A task's id has 255 bytes at most: the pod's id, ".instance-", a UUID, the container's name
    // and a number, with dots between them.
    NAMES_SIZE_MAX = 196,
};

// ---- single values, which the shapes check ----

// Checks the name of a container, an endpoint or a volume.
void pod_check_name(struct problems *p, void *slot, const struct place *at)
{
    const char *name = *(char **)slot;
    size_t size = strlen(name);
    if (size == 0 || size > NAME_SIZE_MAX || name[0] == '-' || name[size - 1] == '-' ||
        strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-") != size)
        problem_add(p, at,
                    "must be made of at most %d small letters, digits and hyphens, and neither "
                    "begin nor end with a hyphen",
                    NAME_SIZE_MAX);
}

void pod_check_command(struct problems *p, void *slot, const struct place *at)
{
    const Marathon__Command *command = *(Marathon__Command **)slot;
    if ((doc_filled(command->shell) != NULL) == (command->n_argv > 0))
        problem_add(p, at, "needs one of 'shell' and 'argv', which is not empty");
}

// ---- networks ----

static void check_endpoint(struct problems *p, const Marathon__App *pod,
                           Marathon__Endpoint *endpoint, const struct place *at)
{
    bool is_host = definition_mode(pod) == NETWORK_HOST;
    if (is_host && !endpoint->has_host_port)
        problem_add_member(p, at, "hostPort", "is required when using host-mode networking");
    if (is_host && endpoint->has_container_port)
        problem_add_member(p, at, "containerPort",
                           "is not allowed when using host-mode networking");
    if (!is_host && !endpoint->has_container_port)
        problem_add_member(p, at, "containerPort",
                           "is required when using container-mode networking");
    struct map seen = MAP_INIT;
    for (size_t i = 0; i < endpoint->n_protocol; i++)
        if (shape_match_word(p, "tcp|udp|http|https", &endpoint->protocol[i],
                             PLACE(at, "protocol")) &&
            map_put(&seen, endpoint->protocol[i], endpoint) != NULL)
            problem_add_member(p, at, "protocol",
                               "Duplicate protocols within the same endpoint are not allowed");
    map_free(&seen);
    definition_check_port(p, pod, endpoint->network_names, endpoint->n_network_names,
                          endpoint->has_host_port, at);
}

// Endpoint names and host ports must be unique in the whole pod.
static void check_endpoints(struct problems *p, const Marathon__App *pod, const struct place *at)
{
    struct map names = MAP_INIT, ports = MAP_INIT;
    size_t count = 0;
    WIRE_FOREACH (pod, containers, container) {
        WIRE_FOREACH (container, endpoints, one) {
            const struct place *item =
                PLACE_ITEM(PLACE_ITEM(at, "containers", container_index), "endpoints", one_index);
            if (map_put(&names, one->name, one) != NULL)
                problem_add_member(p, item, "name", "Endpoint names are unique in a pod");
            if (one->host_port != 0 &&
                map_put(&ports, arena_printf(p->arena, "%d", one->host_port), one) != NULL)
                problem_add_member(p, item, "hostPort", "Ports must be unique.");
            check_endpoint(p, pod, one, item);
            count++;
        }
    }
    if (count > ENDPOINTS_MAX)
        problem_add_member(p, at, "containers", "must not have more than %d endpoints",
                           ENDPOINTS_MAX);
    map_free(&names);
    map_free(&ports);
}

// ---- containers ----

static void check_resources(struct problems *p, const struct definition_rules *rules,
                            const Marathon__App *pod, const Marathon__PodContainer *container,
                            const struct place *at)
{
    struct pod_amounts amounts = pod_amounts_of(container);
    const Marathon__Limits *limits = container->resource_limits;
    if (amounts.cpus + amounts.mem + amounts.disk + amounts.gpus == 0)
        problem_add_member(p, at, "resources", "must not all be 0");
    if (amounts.gpus > 0 && !rules->has_gpus)
        problem_add_member(p, at, "resources/gpus", "needs --enable_features=gpu_resources");
    if (limits != NULL && pod->legacy_shared_cgroups)
        problem_add_member(p, at, "resourceLimits",
                           "cannot be defined if legacySharedCgroups is enabled");
    if (WIRE_GET(limits, has_cpus) && limits->cpus < container->resources->cpus)
        problem_add_member(p, at, "resourceLimits/cpus", "must not be less than in 'resources'");
    if (WIRE_GET(limits, has_mem) && limits->mem < container->resources->mem)
        problem_add_member(p, at, "resourceLimits/mem", "must not be less than in 'resources'");
}

static void check_container(struct problems *p, const struct definition_rules *rules,
                            const Marathon__App *pod, const Marathon__PodContainer *container,
                            const struct place *at)
{
    const Marathon__PodExec *exec = container->exec;
    if (DOC_FIND_NAMED(pod, containers, container->name) != container)
        problem_add_member(p, at, "name", "container names are unique in a pod");
    if (strlen(pod->id) + strlen(container->name) > NAMES_SIZE_MAX)
        problem_add_member(p, at, "name",
                           "must not have more than %d characters together with the pod's id",
                           NAMES_SIZE_MAX);
    if (exec == NULL && container->image == NULL)
        problem_add_member(p, at, "exec", "is needed where there is no 'image'");
    if (exec != NULL && exec->command->shell != NULL && exec->has_override_entrypoint &&
        !exec->override_entrypoint)
        problem_add_member(p, at, "exec", "'overrideEntrypoint' cannot be false with 'shell'");
    pod_health_verify(p, container, at);
    check_resources(p, rules, pod, container, at);
    definition_check_linux(p, container->linux_info, at);
    WIRE_FOREACH (container, volume_mounts, one) {
        const struct place *item = PLACE_ITEM(at, "volumeMounts", one_index);
        if (DOC_FIND_NAMED(pod, volumes, one->name) == NULL)
            problem_add_member(p, item, "name", "is none of the pod's volumes");
        if (one->mount_path[0] == '\0')
            problem_add_member(p, item, "mountPath", "must not be empty");
    }
}

// ---- volumes, and the whole pod ----

static void check_volumes(struct problems *p, const Marathon__App *pod, const struct place *at)
{
    WIRE_FOREACH (pod, volumes, one) {
        const struct place *item = PLACE_ITEM(at, "volumes", one_index);
        if (DOC_FIND_NAMED(pod, volumes, one->name) != one)
            problem_add_member(p, item, "name", "volume names are unique in a pod");
        if (one->host != NULL && one->host[0] == '\0')
            problem_add_member(p, item, "host", "must not be empty");
        if ((one->host != NULL) + (one->persistent != NULL) + (one->secret != NULL) > 1)
            problem_add(p, item, "must have at most one of 'host', 'persistent' and 'secret'");
        if (one->persistent != NULL)
            volume_check_persistent(p, one->persistent, item);
    }
    if (volumes_have_persistent(pod))
        volumes_check_residence(p, pod, at);
}

void pod_check(struct problems *p, const struct definition_rules *rules, Marathon__App *pod,
               const struct place *at)
{
    definition_check_role(p, rules, pod, at);
    definition_check_networks(p, pod, at);
    check_endpoints(p, pod, at);
    if (pod->n_containers == 0 || pod->n_containers > CONTAINERS_MAX)
        problem_add_member(p, at, "containers", "must have between 1 and %d containers",
                           CONTAINERS_MAX);
    else
        WIRE_FOREACH (pod, containers, one)
            check_container(p, rules, pod, one, PLACE_ITEM(at, "containers", one_index));
    check_volumes(p, pod, at);
    definition_check_linux(p, pod->linux_info, at);
    definition_check_accepted(p, pod, PLACE(at, "scheduling/placement"));
    secret_check(p, rules, pod, at);
}
