// SPDX-License-Identifier: Apache-2.0
//
// Builds the TaskInfo for an app's instance.

#include <math.h>
#include <string.h>

#include "marathon/check.h"
#include "marathon/id.h"
#include "marathon/job.h"
#include "marathon/secret.h"
#include "marathon/volume.h"

#define CONTAINER(NAME) MESOS__V1__CONTAINER_INFO__##NAME

void task_add_label(Mesos__V1__Labels *labels, const char *key, const char *value,
                    struct arena *arena)
{
    Mesos__V1__Label *label = WIRE_NEW(arena, Mesos__V1__Label, mesos__v1__label);
    label->key = TEXT(key);
    label->value = TEXT(value);
    labels->labels[labels->n_labels++] = label;
}

Mesos__V1__Labels *task_labels(const struct json_tree *from, size_t room, struct arena *arena)
{
    Mesos__V1__Labels *labels = WIRE_NEW(arena, Mesos__V1__Labels, mesos__v1__labels);
    labels->labels = arena_calloc(arena, from->count + room + 1, sizeof(*labels->labels));
    JSON_TREE_FOREACH (from, one)
        task_add_label(labels, one->key, one->text, arena);
    return labels;
}

// ---- ports ----

int32_t task_inner_port(const struct instance *i, size_t at)
{
    const struct spec_port *port = &i->app->spec.ports[at];
    return i->app->spec.mode != NETWORK_HOST && port->container_port > 0 ? port->container_port
                                                                         : i->ports[at];
}

// Splits "udp,tcp" into two protocols.
static size_t protocols_of(const struct spec_port *port, const char *ret_protocols[2])
{
    bool has_tcp = strstr(port->protocol, "tcp") != NULL;
    bool has_udp = strstr(port->protocol, "udp") != NULL;
    size_t count = 0;
    if (has_tcp)
        ret_protocols[count++] = "tcp";
    if (has_udp)
        ret_protocols[count++] = "udp";
    return count;
}

Mesos__V1__DiscoveryInfo *task_discovery(const struct instance *i, size_t first, size_t count,
                                         struct arena *arena)
{
    const struct spec *spec = &i->app->spec;
    Mesos__V1__DiscoveryInfo *discovery =
        WIRE_NEW(arena, Mesos__V1__DiscoveryInfo, mesos__v1__discovery_info);
    discovery->visibility = MESOS__V1__DISCOVERY_INFO__VISIBILITY__FRAMEWORK;
    discovery->name = id_reverse(arena, i->app->id);
    discovery->ports = WIRE_NEW(arena, Mesos__V1__Ports, mesos__v1__ports);
    discovery->ports->ports = arena_calloc(arena, 2 * count + 1, sizeof(*discovery->ports->ports));
    for (size_t at = first; at < first + count; at++) {
        const char *protocols[2];
        size_t protocol_count = protocols_of(&spec->ports[at], protocols);
        bool is_host = i->ports[at] > 0;
        for (size_t p = 0; p < protocol_count; p++) {
            Mesos__V1__Port *port = WIRE_NEW(arena, Mesos__V1__Port, mesos__v1__port);
            port->number = (uint32_t)(is_host ? i->ports[at] : spec->ports[at].container_port);
            port->name = TEXT(spec->ports[at].name);
            port->protocol = TEXT(protocols[p]);
            port->labels = task_labels(spec->ports[at].labels, 2, arena);
            task_add_label(port->labels, "network-scope", is_host ? "host" : "container", arena);
            if (!is_host && spec->ports[at].networks->count > 0)
                task_add_label(port->labels, "network-name", spec->ports[at].networks->first->text,
                               arena);
            discovery->ports->ports[discovery->ports->n_ports++] = port;
        }
    }
    return discovery;
}

// ---- the command ----

Mesos__V1__CommandInfo__URI **task_uris(const struct json_tree *fetch, size_t *ret_count,
                                        struct arena *arena)
{
    Mesos__V1__CommandInfo__URI **uris = arena_calloc(arena, fetch->count + 1, sizeof(*uris));
    JSON_TREE_FOREACH (fetch, one) {
        Mesos__V1__CommandInfo__URI *uri =
            WIRE_NEW(arena, Mesos__V1__CommandInfo__URI, mesos__v1__command_info__uri);
        uri->value = TEXT(json_tree_text(one, "uri"));
        uri->has_extract = uri->has_executable = uri->has_cache = true;
        uri->extract = json_tree_is_true(one, "extract");
        uri->executable = json_tree_is_true(one, "executable");
        uri->cache = json_tree_is_true(one, "cache");
        uri->output_file = doc_optional(one, "destPath");
        uris[(*ret_count)++] = uri;
    }
    return uris;
}

Mesos__V1__CommandInfo *task_command(const struct json_tree *from, struct arena *arena)
{
    const struct json_tree *argv = json_tree_get(from, "argv");
    Mesos__V1__CommandInfo *command =
        WIRE_NEW(arena, Mesos__V1__CommandInfo, mesos__v1__command_info);
    command->has_shell = true;
    command->shell = argv->count == 0 && json_tree_has(from, "shell");
    command->arguments = arena_calloc(arena, argv->count + 1, sizeof(*command->arguments));
    JSON_TREE_FOREACH (argv, one)
        command->arguments[command->n_arguments++] = TEXT(one->text);
    command->value = command->shell ? TEXT(json_tree_text(from, "shell")) : command->arguments[0];
    return command;
}

static Mesos__V1__CommandInfo *make_command(const struct json_tree *definition, struct arena *arena)
{
    const struct json_tree *args = json_tree_get(definition, "args");
    const char *cmd = json_tree_text(definition, "cmd");
    Mesos__V1__CommandInfo *command =
        WIRE_NEW(arena, Mesos__V1__CommandInfo, mesos__v1__command_info);
    command->has_shell = true;
    command->shell = cmd[0] != '\0';
    if (command->shell)
        command->value = TEXT(cmd);
    command->arguments = arena_calloc(arena, args->count + 1, sizeof(*command->arguments));
    JSON_TREE_FOREACH (args, one)
        command->arguments[command->n_arguments++] = TEXT(one->text);
    const struct json_tree *docker =
        json_tree_get(json_tree_get(definition, "container"), "docker");
    if (args->count > 0 && docker->type == JSON_TREE_NULL)
        command->value = command->arguments[0]; // otherwise the image's entrypoint runs
    command->user = doc_optional(definition, "user");
    command->uris = task_uris(json_tree_get(definition, "fetch"), &command->n_uris, arena);
    return command;
}

// ---- the container ----

void task_add_limits(Mesos__V1__TaskInfo *task, const struct json_tree *limits, struct arena *arena)
{
    task->limits = arena_calloc(arena, limits->count + 1, sizeof(*task->limits));
    JSON_TREE_FOREACH (limits, one) {
        Mesos__V1__TaskInfo__LimitsEntry *entry =
            WIRE_NEW(arena, Mesos__V1__TaskInfo__LimitsEntry, mesos__v1__task_info__limits_entry);
        entry->key = TEXT(one->key);
        entry->value = WIRE_NEW(arena, Mesos__V1__Value__Scalar, mesos__v1__value__scalar);
        entry->value->value =
            one->type == JSON_TREE_TEXT ? (double)INFINITY : json_tree_number(limits, one->key);
        task->limits[task->n_limits++] = entry;
    }
}

Mesos__V1__LinuxInfo *task_linux_info(const struct json_tree *given, struct arena *arena)
{
    const struct json_tree *ipc = json_tree_get(given, "ipcInfo");
    const struct json_tree *seccomp = json_tree_get(given, "seccomp");
    if (given->type == JSON_TREE_NULL)
        return NULL;
    Mesos__V1__LinuxInfo *info = WIRE_NEW(arena, Mesos__V1__LinuxInfo, mesos__v1__linux_info);
    if (ipc->type != JSON_TREE_NULL) {
        info->has_ipc_mode = true;
        info->ipc_mode = strcmp(json_tree_text(ipc, "mode"), "PRIVATE") == 0
                             ? MESOS__V1__LINUX_INFO__IPC_MODE__PRIVATE
                             : MESOS__V1__LINUX_INFO__IPC_MODE__SHARE_PARENT;
        info->has_shm_size = json_tree_has(ipc, "shmSize");
        info->shm_size = (uint32_t)json_tree_integer(ipc, "shmSize");
    }
    if (seccomp->type != JSON_TREE_NULL) {
        info->seccomp = WIRE_NEW(arena, Mesos__V1__SeccompInfo, mesos__v1__seccomp_info);
        info->seccomp->profile_name = doc_optional(seccomp, "profileName");
        info->seccomp->has_unconfined = json_tree_is_true(seccomp, "unconfined");
        info->seccomp->unconfined = info->seccomp->has_unconfined;
    }
    return info;
}

// A port without `networkNames` belongs to all networks.
static bool is_in_network(const struct spec_port *port, const struct json_tree *network)
{
    bool is_in = port->networks->count == 0;
    JSON_TREE_FOREACH (port->networks, name)
        is_in = is_in || strcmp(name->text, json_tree_text(network, "name")) == 0;
    return is_in;
}

void task_add_network(const struct instance *i, const struct json_tree *network,
                      Mesos__V1__ContainerInfo *container, struct arena *arena)
{
    const struct spec *spec = &i->app->spec;
    Mesos__V1__NetworkInfo *info = WIRE_NEW(arena, Mesos__V1__NetworkInfo, mesos__v1__network_info);
    bool is_docker = container->type == CONTAINER(TYPE__DOCKER);
    info->name =
        spec->mode == NETWORK_BRIDGE ? TEXT("mesos-bridge") : TEXT(json_tree_text(network, "name"));
    info->labels = task_labels(json_tree_get(network, "labels"), 0, arena);
    info->port_mappings =
        arena_calloc(arena, 2 * spec->port_count + 1, sizeof(*info->port_mappings));
    for (size_t at = 0; !is_docker && at < spec->port_count; at++) {
        const char *protocols[2];
        bool is_here = i->ports[at] > 0 && is_in_network(&spec->ports[at], network);
        size_t count = is_here ? protocols_of(&spec->ports[at], protocols) : 0;
        for (size_t p = 0; p < count; p++) {
            Mesos__V1__NetworkInfo__PortMapping *mapping = WIRE_NEW(
                arena, Mesos__V1__NetworkInfo__PortMapping, mesos__v1__network_info__port_mapping);
            mapping->host_port = (uint32_t)i->ports[at];
            mapping->container_port = (uint32_t)task_inner_port(i, at);
            mapping->protocol = TEXT(protocols[p]);
            info->port_mappings[info->n_port_mappings++] = mapping;
        }
    }
    container->network_infos[container->n_network_infos++] = info;
}

static void add_parameter(Mesos__V1__ContainerInfo__DockerInfo *docker, const char *key,
                          const char *value, struct arena *arena)
{
    Mesos__V1__Parameter *parameter = WIRE_NEW(arena, Mesos__V1__Parameter, mesos__v1__parameter);
    parameter->key = TEXT(key);
    parameter->value = TEXT(value);
    docker->parameters[docker->n_parameters++] = parameter;
}

static Mesos__V1__ContainerInfo__DockerInfo *make_docker(const struct instance *i,
                                                         const struct json_tree *from,
                                                         const char *task_id, struct arena *arena)
{
    const struct spec *spec = &i->app->spec;
    const struct json_tree *parameters = json_tree_get(from, "parameters");
    Mesos__V1__ContainerInfo__DockerInfo *docker = WIRE_NEW(
        arena, Mesos__V1__ContainerInfo__DockerInfo, mesos__v1__container_info__docker_info);
    docker->image = TEXT(json_tree_text(from, "image"));
    docker->has_network = docker->has_privileged = docker->has_force_pull_image = true;
    docker->network = spec->mode == NETWORK_HOST     ? CONTAINER(DOCKER_INFO__NETWORK__HOST)
                      : spec->mode == NETWORK_BRIDGE ? CONTAINER(DOCKER_INFO__NETWORK__BRIDGE)
                                                     : CONTAINER(DOCKER_INFO__NETWORK__USER);
    docker->privileged = json_tree_is_true(from, "privileged");
    docker->force_pull_image = json_tree_is_true(from, "forcePullImage");
    docker->parameters = arena_calloc(arena, parameters->count + 1, sizeof(*docker->parameters));
    JSON_TREE_FOREACH (parameters, one)
        add_parameter(docker, json_tree_text(one, "key"), json_tree_text(one, "value"), arena);
    add_parameter(docker, "label", arena_printf(arena, "MESOS_TASK_ID=%s", task_id), arena);
    docker->port_mappings =
        arena_calloc(arena, 2 * spec->port_count + 1, sizeof(*docker->port_mappings));
    for (size_t at = 0; spec->mode != NETWORK_HOST && at < spec->port_count; at++) {
        const char *protocols[2];
        size_t count = i->ports[at] > 0 ? protocols_of(&spec->ports[at], protocols) : 0;
        for (size_t p = 0; p < count; p++) {
            Mesos__V1__ContainerInfo__DockerInfo__PortMapping *mapping =
                WIRE_NEW(arena, Mesos__V1__ContainerInfo__DockerInfo__PortMapping,
                         mesos__v1__container_info__docker_info__port_mapping);
            mapping->host_port = (uint32_t)i->ports[at];
            mapping->container_port = (uint32_t)task_inner_port(i, at);
            mapping->protocol = TEXT(protocols[p]);
            docker->port_mappings[docker->n_port_mappings++] = mapping;
        }
    }
    return docker;
}

Mesos__V1__Image *task_image(const struct json_tree *definition, const char *name,
                             const struct json_tree *config, bool is_pulled, struct arena *arena)
{
    Mesos__V1__Image *image = WIRE_NEW(arena, Mesos__V1__Image, mesos__v1__image);
    image->type = MESOS__V1__IMAGE__TYPE__DOCKER;
    image->docker = WIRE_NEW(arena, Mesos__V1__Image__Docker, mesos__v1__image__docker);
    image->docker->name = TEXT(name);
    image->docker->config = secret_make(definition, json_tree_text(config, "secret"), arena);
    image->has_cached = true;
    image->cached = !is_pulled;
    return image;
}

// Returns NULL if the app needs no ContainerInfo.
static Mesos__V1__ContainerInfo *make_container(const struct instance *i, const char *task_id,
                                                struct arena *arena)
{
    const struct json_tree *definition = i->app->definition;
    const struct json_tree *from = json_tree_get(definition, "container");
    const struct json_tree *docker = json_tree_get(from, "docker");
    const struct json_tree *networks = json_tree_get(definition, "networks");
    bool has_tty = json_tree_is_true(definition, "tty");
    if (from->type == JSON_TREE_NULL && !has_tty)
        return NULL;
    Mesos__V1__ContainerInfo *container =
        WIRE_NEW(arena, Mesos__V1__ContainerInfo, mesos__v1__container_info);
    bool is_docker = doc_is(from, "type", "DOCKER");
    container->type = is_docker ? CONTAINER(TYPE__DOCKER) : CONTAINER(TYPE__MESOS);
    volumes_add(container, definition, json_tree_get(from, "volumes"), arena);
    container->linux_info = task_linux_info(json_tree_get(from, "linuxInfo"), arena);
    container->network_infos =
        arena_calloc(arena, networks->count + 1, sizeof(*container->network_infos));
    if (is_docker) {
        container->docker = make_docker(i, docker, task_id, arena);
    } else if (docker->type != JSON_TREE_NULL) {
        container->mesos = WIRE_NEW(arena, Mesos__V1__ContainerInfo__MesosInfo,
                                    mesos__v1__container_info__mesos_info);
        container->mesos->image = task_image(definition, json_tree_text(docker, "image"),
                                             json_tree_get(docker, "pullConfig"),
                                             json_tree_is_true(docker, "forcePullImage"), arena);
    }
    // Docker's own bridge has no name.
    if (i->app->spec.mode != NETWORK_HOST && !(is_docker && i->app->spec.mode == NETWORK_BRIDGE))
        JSON_TREE_FOREACH (networks, network)
            task_add_network(i, network, container, arena);
    if (has_tty)
        container->tty_info = WIRE_NEW(arena, Mesos__V1__TTYInfo, mesos__v1__ttyinfo);
    return container;
}

// ---- the task ----

Mesos__V1__KillPolicy *task_kill_policy(int64_t grace_ns, struct arena *arena)
{
    Mesos__V1__KillPolicy *policy = WIRE_NEW(arena, Mesos__V1__KillPolicy, mesos__v1__kill_policy);
    policy->grace_period = WIRE_NEW(arena, Mesos__V1__DurationInfo, mesos__v1__duration_info);
    policy->grace_period->nanoseconds = grace_ns;
    return policy;
}

Mesos__V1__TaskInfo *task_make(const struct marathon *m, const struct instance *i,
                               const Mesos__V1__AgentID *agent_id, struct arena *arena)
{
    const struct json_tree *definition = i->app->definition;
    AUTO_BUF struct buf id = BUF_INIT;
    instance_put_task_id(i, &id);
    Mesos__V1__TaskInfo *task = WIRE_NEW(arena, Mesos__V1__TaskInfo, mesos__v1__task_info);
    task->name = id_reverse(arena, i->app->id);
    task->task_id = WIRE_NEW(arena, Mesos__V1__TaskID, mesos__v1__task_id);
    task->task_id->value = arena_strdup(arena, id.data);
    task->agent_id = (Mesos__V1__AgentID *)(uintptr_t)agent_id;
    task->command = make_command(definition, arena);
    task->command->environment = task_environment(m, i, task->task_id->value, arena);
    if (m->effects.add_variables != NULL)
        m->effects.add_variables(m->ctx, task->command->environment, arena);
    task->container = make_container(i, task->task_id->value, arena);
    task->health_check = app_health_make(i, arena);
    task->check = task_check_make(i, arena);
    task_add_limits(task, json_tree_get(definition, "resourceLimits"), arena);
    task->labels = task_labels(json_tree_get(definition, "labels"), 0, arena);
    task->discovery = task_discovery(i, 0, i->app->spec.port_count, arena);
    if (json_tree_has(definition, "taskKillGracePeriodSeconds"))
        task->kill_policy =
            task_kill_policy(doc_duration_ns(definition, "taskKillGracePeriodSeconds"), arena);
    const struct run *run = i->app->run;
    int64_t most = run != NULL ? json_tree_integer(json_tree_get(run->job->definition, "run"),
                                                   "maxCompletionTime")
                               : 0;
    if (most > 0) {
        task->max_completion_time =
            WIRE_NEW(arena, Mesos__V1__DurationInfo, mesos__v1__duration_info);
        task->max_completion_time->nanoseconds = time_from_s(most);
    }
    return task;
}
