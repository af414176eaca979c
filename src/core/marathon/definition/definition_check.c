// SPDX-License-Identifier: Apache-2.0
//
// The rules of an app that proto/marathon.proto cannot express.

#include <string.h>

#include "marathon/definition/check.h"
#include "marathon/definition/id.h"
#include "marathon/definition/ingress_routes.h"
#include "marathon/definition/oci_options.h"
#include "marathon/definition/rollout.h"
#include "marathon/definition/runtime.h"
#include "marathon/definition/secret.h"
#include "marathon/definition/volume.h"

enum { INSTANCES_MAX = 200000, NETWORK_COUNT_MAX = 100, PORT_COUNT_MAX = 1000 };

// ---- single values, which the shapes check ----

void definition_check_port_name(struct problems *p, void *slot, const struct place *at)
{
    const char *name = *(char **)slot;
    if (name[0] == '\0' || name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-")] != '\0')
        problem_add(p, at, "must be made of small letters, digits and hyphens");
}

void definition_check_status(struct problems *p, void *slot, const struct place *at)
{
    if (*(int32_t *)slot < 100 || *(int32_t *)slot > 999)
        problem_add(p, at, "is no status of HTTP");
}

void definition_check_unreachable(struct problems *p, void *slot, const struct place *at)
{
    const Marathon__Unreachable *times = *(Marathon__Unreachable **)slot;
    if (times->inactive_after_seconds > times->expunge_after_seconds)
        problem_add(p, at, "inactiveAfterSeconds must not be greater than expungeAfterSeconds");
}

// ---- the command and the container ----

static void check_command(struct problems *p, const Marathon__App *app, const struct place *at)
{
    const Marathon__Docker *docker = WIRE_GET(app->container, docker);
    bool has_image = doc_filled(WIRE_GET(docker, image)) != NULL;
    bool has_cmd = doc_filled(app->cmd) != NULL;
    if (has_cmd && app->n_args > 0)
        problem_add(p, at, "AppDefinition must not contain both 'cmd' and 'args'");
    if (!has_cmd && app->n_args == 0 && !has_image)
        problem_add(p, at,
                    "AppDefinition must either contain one of 'cmd' or 'args', and/or a "
                    "'container' with an image");
    if (definition_is_docker(app) && !has_image)
        problem_add_member(p, at, "container", "a container of type DOCKER needs 'docker'");
}

static void check_container(struct problems *p, const struct definition_rules *rules,
                            const Marathon__App *app, const struct place *at)
{
    const Marathon__Docker *docker = WIRE_GET(app->container, docker);
    const Marathon__SecretReference *login = WIRE_GET(docker, pull_config);
    const struct place *login_at = PLACE(at, "container/docker/pullConfig");
    bool is_docker = definition_is_docker(app);
    if (app->gpus > 0 && !rules->has_gpus)
        problem_add_member(p, at, "gpus", "needs --enable_features=gpu_resources");
    if (app->gpus > 0 && is_docker)
        problem_add_member(p, at, "gpus", "are not for containers of type DOCKER");
    if (!is_docker && docker != NULL && (docker->privileged || docker->n_parameters > 0))
        problem_add_member(p, at, "container/docker",
                           "'privileged' and 'parameters' are for containers of type DOCKER");
    if (is_docker && login != NULL)
        problem_add(
            p, login_at,
            "is for containers of type MESOS; Docker logs in by the agent's --docker_config");
    if (is_docker && app->container->linux_info != NULL)
        problem_add_member(p, at, "container/linuxInfo",
                           "is for containers of type MESOS; Docker takes 'parameters'");
}

void definition_check_linux(struct problems *p, const Marathon__LinuxInfo *info,
                            const struct place *at)
{
    const Marathon__Seccomp *seccomp = WIRE_GET(info, seccomp);
    const Marathon__Ipc *ipc = WIRE_GET(info, ipc_info);
    if (WIRE_GET(seccomp, unconfined) && doc_filled(seccomp->profile_name) != NULL)
        problem_add_member(p, at, "linuxInfo/seccomp",
                           "cannot be 'unconfined' and have a 'profileName'");
    if (WIRE_GET(ipc, has_shm_size) && strcmp(ipc->mode, "SHARE_PARENT") == 0)
        problem_add_member(p, at, "linuxInfo/ipcInfo",
                           "can have a 'shmSize' only in the mode PRIVATE");
}

static void check_limits(struct problems *p, const Marathon__App *app, const struct place *at)
{
    const Marathon__Limits *limits = app->resource_limits;
    if (WIRE_GET(limits, has_cpus) && limits->cpus < app->cpus)
        problem_add_member(p, at, "resourceLimits/cpus", "must not be less than 'cpus' itself, %s",
                           doc_format(p->arena, app->cpus));
    if (WIRE_GET(limits, has_mem) && limits->mem < app->mem)
        problem_add_member(p, at, "resourceLimits/mem", "must not be less than 'mem' itself, %s",
                           doc_format(p->arena, app->mem));
}

// ---- networks and ports ----

void definition_check_port(struct problems *p, const Marathon__App *app, char *const *names,
                           size_t count, bool has_host_port, const struct place *at)
{
    for (size_t i = 0; i < count; i++)
        if (DOC_FIND_NAMED(app, networks, names[i]) == NULL)
            problem_add(p, PLACE_ITEM(at, "networkNames", i), "'networks' does not have '%s'",
                        names[i]);
    if (has_host_port && (count > 1 || (count == 0 && app->n_networks > 1)))
        problem_add_member(p, at, "networkNames",
                           "must have one name where there is a hostPort and several networks");
}

void definition_check_networks(struct problems *p, const Marathon__App *app, const struct place *at)
{
    if (app->n_networks > NETWORK_COUNT_MAX) {
        problem_add_member(p, at, "networks", "must not have more than %d networks",
                           NETWORK_COUNT_MAX);
        return;
    }
    WIRE_FOREACH (app, networks, one) {
        const struct place *item = PLACE_ITEM(at, "networks", one_index);
        bool is_container = strcmp(one->mode, "container") == 0;
        if (!is_container && app->n_networks > 1)
            problem_add_member(p, item, "mode", "must be container when there are several");
        if (is_container && one->name == NULL)
            problem_add_member(p, item, "name",
                               "a container network needs a name, or --default_network_name");
        if (!is_container && one->name != NULL)
            problem_add_member(p, item, "name", "is for networks of mode container only");
        if (one->name != NULL && DOC_FIND_NAMED(app, networks, one->name) != one)
            problem_add_member(p, item, "name", "'%s' is there twice", one->name);
    }
}

static void check_ports(struct problems *p, const Marathon__App *app, const struct place *at)
{
    bool is_host = definition_mode(app) == NETWORK_HOST;
    const char *list = is_host ? "portDefinitions" : "container/portMappings";
    size_t count = definition_port_count(app);
    if (app->n_networks > 1 && definition_is_docker(app))
        problem_add_member(p, at, "networks", "a container of type DOCKER can have one only");
    WIRE_FOREACH (app->container, port_mappings, one)
        definition_check_port(p, app, WIRE_LIST(one, network_names), one->has_host_port,
                              PLACE_ITEM(at, list, one_index));
    if (count > PORT_COUNT_MAX) {
        problem_add_member(p, at, list, "must not have more than %d ports", PORT_COUNT_MAX);
        return;
    }
    for (size_t i = 0; i < count; i++) {
        const char *name = definition_port_name(app, i);
        int32_t number = is_host ? app->port_definitions[i]->port : 0;
        for (size_t other = 0; other < i; other++) {
            if (name != NULL && text_is_equal(definition_port_name(app, other), name))
                problem_add(p, PLACE_ITEM(at, list, i), "Port names must be unique.");
            if (number != 0 && app->port_definitions[other]->port == number)
                problem_add(p, PLACE_ITEM(at, list, i), "Ports must be unique.");
        }
    }
}

static void check_readiness(struct problems *p, const Marathon__App *app, const struct place *at)
{
    if (app->n_readiness_checks > 1)
        problem_add_member(p, at, "readinessChecks", "there may be one only");
    WIRE_FOREACH (app, readiness_checks, check) {
        const struct place *item = PLACE_ITEM(at, "readinessChecks", check_index);
        bool is_found = false;
        for (size_t i = 0; i < definition_port_count(app) && !is_found; i++)
            is_found = text_is_equal(definition_port_name(app, i), check->port_name);
        if (!is_found)
            problem_add_member(p, item, "portName", "no port is called '%s'", check->port_name);
        if (check->timeout_seconds >= check->interval_seconds)
            problem_add_member(p, item, "timeoutSeconds", "must be less than intervalSeconds");
    }
}

// ---- roles ----

// An app may have the service's role, or the name of its top-level group. It may also keep the role
// that it has, because --mesos_role and `enforceRole` can change after it was deployed.
void definition_check_role(struct problems *p, const struct definition_rules *rules,
                           Marathon__App *app, const struct place *at)
{
    const char *id = app->id, *role = app->role;
    size_t size = strcspn(id + 1, "/");
    const char *group = id[size + 1] == '/' ? arena_strndup(p->arena, id + 1, size) : rules->role;
    bool is_enforced = group != rules->role && rules->enforcing != NULL &&
                       map_has(rules->enforcing, arena_printf(p->arena, "/%s", group));
    if (role[0] == '\0') {
        app->role = TEXT(rules->has_volumes ? arena_strdup(p->arena, rules->kept_role)
                         : is_enforced      ? group
                                            : rules->role);
        return;
    }
    if (text_is_equal(role, rules->kept_role) || strcmp(role, group) == 0)
        return;
    if (is_enforced) {
        problem_add_member(p, at, "role",
                           "must be '%s': the top group has enforceRole. Leave 'role' out", group);
        return;
    }
    if (strcmp(role, rules->role) == 0)
        return;
    const char *other = group != rules->role
                            ? arena_printf(p->arena, ", or '%s', as its top group is called", group)
                            : "";
    problem_add_member(p, at, "role",
                       "must be '%s', as --mesos_role says%s. Leave 'role' out, or start "
                       "mesos-marathon with --mesos_role='%.200s'",
                       rules->role, other, role);
}

void definition_check_accepted(struct problems *p, const Marathon__App *app, const struct place *at)
{
    WIRE_FOREACH (app, accepted_resource_roles, one)
        if (strcmp(one, "*") != 0 && strcmp(one, app->role) != 0)
            problem_add(p, PLACE_ITEM(at, "acceptedResourceRoles", one_index),
                        "must be '*' or the role, '%s'", app->role);
}

// ---- the whole app ----

static void check_dependencies(struct problems *p, Marathon__App *app, const struct place *at)
{
    WIRE_FOREACH (app, dependencies, one) {
        const char *id;
        struct error err;
        if (id_resolve(p->arena, id_parent(p->arena, app->id), one, &id, &err) < 0)
            problem_add(p, PLACE_ITEM(at, "dependencies", one_index), "%s", err.text);
        else
            app->dependencies[one_index] = TEXT(id);
    }
}

static void check_single(struct problems *p, const Marathon__App *app, const struct place *at)
{
    const Marathon__Upgrade *strategy = app->upgrade_strategy;
    if (!definition_is_single(app))
        return;
    if (app->instances > 1)
        problem_add_member(p, at, "instances", "must be at most 1 for a single instance app");
    if (strategy->maximum_over_capacity != 0 || strategy->minimum_health_capacity != 0)
        problem_add_member(p, at, "upgradeStrategy",
                           "must have both values 0 for a single instance app");
}

void definition_check_number(struct problems *p, const Marathon__App *app, const struct place *at)
{
    if (app->instances > INSTANCES_MAX)
        problem_add_member(p, at, "instances", "must be at most %d", INSTANCES_MAX);
    if (definition_is_pod(app))
        return;
    check_single(p, app, at);
    volumes_check(p, app, at);
}

void definition_check(struct problems *p, const struct definition_rules *rules, Marathon__App *app,
                      const struct place *at)
{
    check_command(p, app, at);
    check_container(p, rules, app, at);
    runtime_check(p, app, at);
    oci_options_check(p, app, at);
    secret_check(p, rules, app, at);
    check_limits(p, app, at);
    definition_check_networks(p, app, at);
    check_ports(p, app, at);
    ingress_routes_check(p, app, at);
    app_health_verify(p, app, at);
    check_readiness(p, app, at);
    task_check_verify(p, app, at);
    definition_check_role(p, rules, app, at);
    definition_check_accepted(p, app, at);
    volumes_check(p, app, at);
    check_dependencies(p, app, at);
    check_single(p, app, at);
    rollout_check(p, rules, app, at);
}
