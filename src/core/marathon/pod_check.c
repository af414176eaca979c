// SPDX-License-Identifier: Apache-2.0
//
// Checks the rules that span several fields of a pod.

#include <string.h>

#include "marathon/check.h"
#include "marathon/pod.h"
#include "marathon/secret.h"
#include "marathon/volume.h"

enum {
    CONTAINERS_MAX = 100,
    ENDPOINTS_MAX = 1000,
    // A task's id has 255 bytes at most: the pod's id, ".instance-", a UUID, the container's name
    // and a number, with dots between them.
    NAMES_SIZE_MAX = 196,
};

// ---- networks ----

static void check_protocols(struct problems *p, const struct json_tree *endpoint,
                            const struct place *at)
{
    const struct json_tree *protocols = json_tree_get(endpoint, "protocol");
    bool has_tcp = false, has_udp = false;
    JSON_TREE_FOREACH (protocols, one) {
        bool is_tcp = strcmp(one->text, "tcp") == 0;
        if (!is_tcp && strcmp(one->text, "udp") != 0)
            problem_add_member(p, at, "protocol", "'%.100s' is none of: tcp, udp", one->text);
        else if (is_tcp ? has_tcp : has_udp)
            problem_add_member(p, at, "protocol",
                               "Duplicate protocols within the same endpoint are not allowed");
        has_tcp = has_tcp || is_tcp;
        has_udp = has_udp || !is_tcp;
    }
}

static void check_endpoint(struct problems *p, const struct json_tree *pod,
                           const struct json_tree *endpoint, const struct place *at)
{
    bool is_host = definition_mode(pod) == NETWORK_HOST;
    if (is_host && !json_tree_has(endpoint, "hostPort"))
        problem_add_member(p, at, "hostPort", "is required when using host-mode networking");
    if (is_host && json_tree_has(endpoint, "containerPort"))
        problem_add_member(p, at, "containerPort",
                           "is not allowed when using host-mode networking");
    if (!is_host && !json_tree_has(endpoint, "containerPort"))
        problem_add_member(p, at, "containerPort",
                           "is required when using container-mode networking");
    check_protocols(p, endpoint, at);
    definition_check_port(p, json_tree_get(pod, "networks"), endpoint, at);
}

// Endpoint names and host ports must be unique in the whole pod.
static void check_endpoints(struct problems *p, const struct json_tree *pod, const struct place *at)
{
    struct place containers = {.parent = at, .name = "containers"}, item = {.parent = &containers};
    struct map names = MAP_INIT, ports = MAP_INIT;
    size_t count = 0;
    JSON_TREE_FOREACH (json_tree_get(pod, "containers"), container) {
        struct place list = {.parent = &item, .name = "endpoints"}, one = {.parent = &list};
        JSON_TREE_FOREACH (json_tree_get(container, "endpoints"), endpoint) {
            const char *port = json_tree_get(endpoint, "hostPort")->text;
            if (map_put(&names, json_tree_text(endpoint, "name"), endpoint) != NULL)
                problem_add_member(p, &one, "name", "Endpoint names are unique in a pod");
            if (port != NULL && strcmp(port, "0") != 0 && map_put(&ports, port, endpoint) != NULL)
                problem_add_member(p, &one, "hostPort", "Ports must be unique.");
            check_endpoint(p, pod, endpoint, &one);
            one.index++;
            count++;
        }
        item.index++;
    }
    if (count > ENDPOINTS_MAX)
        problem_add(p, &containers, "must not have more than %d endpoints", ENDPOINTS_MAX);
    map_free(&names);
    map_free(&ports);
}

// ---- containers ----

static void check_command(struct problems *p, const struct json_tree *container,
                          const struct place *at)
{
    const struct json_tree *exec = json_tree_get(container, "exec");
    const struct json_tree *override = json_tree_get(exec, "overrideEntrypoint");
    if (exec->type == JSON_TREE_NULL && !json_tree_has(container, "image"))
        problem_add_member(p, at, "exec", "is needed where there is no 'image'");
    if (json_tree_has(json_tree_get(exec, "command"), "shell") &&
        override->type != JSON_TREE_NULL && !json_tree_is_true(exec, "overrideEntrypoint"))
        problem_add_member(p, at, "exec", "'overrideEntrypoint' cannot be false with 'shell'");
}

static void check_limits(struct problems *p, const struct json_tree *pod,
                         const struct json_tree *container, const struct place *at)
{
    const struct json_tree *limits = json_tree_get(container, "resourceLimits");
    struct place place = {.parent = at, .name = "resourceLimits"};
    if (limits->count > 0 && json_tree_is_true(pod, "legacySharedCgroups"))
        problem_add(p, &place, "cannot be defined if legacySharedCgroups is enabled");
    JSON_TREE_FOREACH (limits, one)
        if (one->type == JSON_TREE_NUMBER &&
            json_tree_number(limits, one->key) <
                json_tree_number(json_tree_get(container, "resources"), one->key))
            problem_add_member(p, &place, one->key, "must not be less than in 'resources'");
}

static void check_resources(struct problems *p, const struct definition_rules *rules,
                            const struct json_tree *container, const struct place *at)
{
    struct pod_amounts amounts = pod_amounts_of(json_tree_get(container, "resources"));
    struct place place = {.parent = at, .name = "resources"};
    if (amounts.cpus + amounts.mem + amounts.disk + amounts.gpus == 0)
        problem_add(p, &place, "must not all be 0");
    if (amounts.gpus > 0 && !rules->has_gpus)
        problem_add_member(p, &place, "gpus", "needs --enable_features=gpu_resources");
}

static void check_containers(struct problems *p, const struct definition_rules *rules,
                             const struct json_tree *pod, const struct place *at)
{
    const struct json_tree *containers = json_tree_get(pod, "containers");
    const struct json_tree *volumes = json_tree_get(pod, "volumes");
    struct place list = {.parent = at, .name = "containers"}, item = {.parent = &list};
    size_t id_size = strlen(json_tree_text(pod, "id"));
    if (containers->count == 0 || containers->count > CONTAINERS_MAX) {
        problem_add(p, &list, "must have between 1 and %d containers", CONTAINERS_MAX);
        return;
    }
    JSON_TREE_FOREACH (containers, one) {
        const char *name = json_tree_text(one, "name");
        struct place mounts = {.parent = &item, .name = "volumeMounts"},
                     mount = {.parent = &mounts};
        if (doc_find_named(containers, name) != one)
            problem_add_member(p, &item, "name", "container names are unique in a pod");
        if (id_size + strlen(name) > NAMES_SIZE_MAX)
            problem_add_member(p, &item, "name",
                               "must not have more than %d characters together with the pod's id",
                               NAMES_SIZE_MAX);
        struct place variables = {.parent = &item, .name = "environment"};
        struct place image = {.parent = &item, .name = "image"};
        struct place config = {.parent = &image, .name = "pullConfig"};
        secret_check_environment(p, pod, json_tree_get(one, "environment"), &variables);
        secret_check(p, pod, json_tree_get(json_tree_get(one, "image"), "pullConfig"), &config);
        check_command(p, one, &item);
        pod_health_verify(p, one, &item);
        check_resources(p, rules, one, &item);
        check_limits(p, pod, one, &item);
        definition_check_linux(p, one, &item);
        JSON_TREE_FOREACH (json_tree_get(one, "volumeMounts"), volume) {
            if (doc_find_named(volumes, json_tree_text(volume, "name"))->type == JSON_TREE_NULL)
                problem_add_member(p, &mount, "name", "is none of the pod's volumes");
            if (json_tree_text(volume, "mountPath")[0] == '\0')
                problem_add_member(p, &mount, "mountPath", "must not be empty");
            mount.index++;
        }
        item.index++;
    }
}

// ---- volumes, and the whole pod ----

static void check_residence(struct problems *p, const struct json_tree *pod, const struct place *at)
{
    const struct json_tree *scheduling = json_tree_get(pod, "scheduling");
    struct place scheduling_at = {.parent = at, .name = "scheduling"};
    struct place placement_at = {.parent = &scheduling_at, .name = "placement"};
    struct residence residence = {
        .role = json_tree_text(pod, "role"),
        .placement = json_tree_get(scheduling, "placement"),
        .scheduling = scheduling,
        .at = at,
        .placement_at = &placement_at,
        .scheduling_at = &scheduling_at,
        .upgrade = "upgrade",
    };
    volumes_check_residence(p, &residence);
}

static void check_volumes(struct problems *p, const struct json_tree *pod, const struct place *at)
{
    const struct json_tree *volumes = json_tree_get(pod, "volumes");
    struct place list = {.parent = at, .name = "volumes"}, item = {.parent = &list};
    bool is_persistent = false;
    JSON_TREE_FOREACH (volumes, one) {
        if (doc_find_named(volumes, json_tree_text(one, "name")) != one)
            problem_add_member(p, &item, "name", "volume names are unique in a pod");
        if (json_tree_has(one, "host") && json_tree_text(one, "host")[0] == '\0')
            problem_add_member(p, &item, "host", "must not be empty");
        if (json_tree_has(one, "host") + json_tree_has(one, "persistent") +
                json_tree_has(one, "secret") >
            1)
            problem_add(p, &item, "must have at most one of 'host', 'persistent' and 'secret'");
        secret_check(p, pod, one, &item);
        if (json_tree_has(one, "persistent"))
            volume_check_persistent(p, pod_volume(p->arena, one), &item);
        is_persistent = is_persistent || json_tree_has(one, "persistent");
        item.index++;
    }
    if (is_persistent)
        check_residence(p, pod, at);
}

void pod_check(struct problems *p, const struct definition_rules *rules,
               const struct json_tree *pod, const struct place *at)
{
    definition_check_networks(p, json_tree_get(pod, "networks"), at);
    check_endpoints(p, pod, at);
    check_containers(p, rules, pod, at);
    check_volumes(p, pod, at);
    definition_check_linux(p, pod, at);
    struct place scheduling = {.parent = at, .name = "scheduling"};
    const struct json_tree *placement =
        json_tree_get(json_tree_get(pod, "scheduling"), "placement");
    definition_check_accepted(p, json_tree_get(placement, "acceptedResourceRoles"),
                              json_tree_text(pod, "role"),
                              &(struct place){.parent = &scheduling, .name = "placement"});
    struct place variables = {.parent = at, .name = "environment"};
    secret_check_environment(p, pod, json_tree_get(pod, "environment"), &variables);
}
