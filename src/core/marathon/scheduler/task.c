// SPDX-License-Identifier: Apache-2.0
//
// Builds the TaskInfo for an app's instance.

#include "marathon/scheduler/task.h"

#include <math.h>
#include <string.h>

#include "marathon/definition/id.h"
#include "marathon/definition/ingress_routes.h"
#include "marathon/definition/oci_options.h"
#include "marathon/definition/private_networks.h"
#include "marathon/definition/runtime.h"
#include "marathon/definition/secret.h"
#include "marathon/definition/volume.h"
#include "marathon/instances/digests.h"
#include "marathon/instances/fleet.h"
#include "marathon/instances/health.h"
#include "marathon/instances/owner.h"
#include "marathon/scheduler/lease.h"
#include "model/bridge.h"
#include "model/image_report.h"
#include "model/published_port.h"
#include "model/ready_ports.h"

#define CONTAINER(NAME) MESOS__V1__CONTAINER_INFO__##NAME

Mesos__V1__Labels *task_labels(Marathon__TextEntry *const *from, size_t count, size_t room,
                               struct arena *arena)
{
    Mesos__V1__Labels *labels = WIRE_NEW(arena, Mesos__V1__Labels, mesos__v1__labels);
    WIRE_RESERVE(arena, labels, labels, count + room);
    for (size_t i = 0; i < count; i++)
        task_add_label(labels, from[i]->key, from[i]->value, arena);
    return labels;
}

// ---- ports ----

int32_t task_inner_port(const struct launch *l, size_t at)
{
    const struct spec_port *port = &l->version->spec.ports[at];
    return l->version->spec.mode != NETWORK_HOST && port->container_port > 0
               ? port->container_port
               : l->instance->ports[at];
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

Mesos__V1__DiscoveryInfo *task_discovery(const struct launch *l, size_t first, size_t count,
                                         struct arena *arena)
{
    const struct spec *spec = &l->version->spec;
    Mesos__V1__DiscoveryInfo *discovery =
        WIRE_NEW(arena, Mesos__V1__DiscoveryInfo, mesos__v1__discovery_info);
    discovery->visibility = MESOS__V1__DISCOVERY_INFO__VISIBILITY__FRAMEWORK;
    discovery->name = id_reverse(arena, l->instance->app->id);
    discovery->ports = WIRE_NEW(arena, Mesos__V1__Ports, mesos__v1__ports);
    discovery->ports->ports = arena_calloc(arena, 2 * count + 1, sizeof(*discovery->ports->ports));
    for (size_t at = first; at < first + count; at++) {
        const char *protocols[2];
        size_t protocol_count = protocols_of(&spec->ports[at], protocols);
        bool is_host = l->instance->ports[at] > 0;
        for (size_t p = 0; p < protocol_count; p++) {
            Mesos__V1__Port *port = WIRE_NEW(arena, Mesos__V1__Port, mesos__v1__port);
            port->number =
                (uint32_t)(is_host ? l->instance->ports[at] : spec->ports[at].container_port);
            port->name = TEXT(spec->ports[at].name);
            port->protocol = TEXT(protocols[p]);
            port->labels = task_labels(spec->ports[at].labels, spec->ports[at].n_labels, 2, arena);
            task_add_label(port->labels, "network-scope", is_host ? "host" : "container", arena);
            if (!is_host && spec->ports[at].n_network_names > 0)
                task_add_label(port->labels, "network-name", spec->ports[at].network_names[0],
                               arena);
            discovery->ports->ports[discovery->ports->n_ports++] = port;
        }
    }
    return discovery;
}

// ---- the command ----

void task_add_uris(Mesos__V1__CommandInfo *command, Marathon__Artifact *const *from, size_t count,
                   struct arena *arena)
{
    WIRE_RESERVE(arena, command, uris, count);
    for (size_t i = 0; i < count; i++) {
        Mesos__V1__CommandInfo__URI *uri =
            WIRE_NEW(arena, Mesos__V1__CommandInfo__URI, mesos__v1__command_info__uri);
        uri->value = from[i]->uri;
        WIRE_SET(uri, extract, from[i]->extract);
        WIRE_SET(uri, executable, from[i]->executable);
        WIRE_SET(uri, cache, from[i]->cache);
        uri->output_file = doc_filled(from[i]->dest_path);
        WIRE_PUSH(command, uris, uri);
    }
}

Mesos__V1__CommandInfo *task_command(const Marathon__Command *from, struct arena *arena)
{
    Mesos__V1__CommandInfo *command =
        WIRE_NEW(arena, Mesos__V1__CommandInfo, mesos__v1__command_info);
    if (from != NULL) {
        WIRE_SHARE(command, arguments, from, argv);
        command->value = from->n_argv > 0 ? from->argv[0] : from->shell;
    }
    WIRE_SET(command, shell, command->n_arguments == 0 && command->value != NULL);
    return command;
}

// By Docker's rules, `value` replaces the image's entry point, and `arguments` follow it. As in a
// Dockerfile, a shell command becomes the arguments "/bin/sh -c COMMAND".
static void use_entrypoint(Mesos__V1__CommandInfo *command, const Marathon__Container *container,
                           struct arena *arena)
{
    char *shell[] = {TEXT("/bin/sh"), TEXT("-c"), command->value};
    char **rest = command->shell ? shell : command->arguments;
    size_t rest_count = command->shell ? ARRAY_COUNT(shell) : command->n_arguments;
    WIRE_CLEAR(command, arguments);
    WIRE_RESERVE(arena, command, arguments, container->n_entrypoint + rest_count);
    WIRE_FOREACH (container, entrypoint, word)
        if (word_index > 0 || word[0] != '\0')
            WIRE_PUSH(command, arguments, word);
    for (size_t i = 0; i < rest_count; i++)
        WIRE_PUSH(command, arguments, rest[i]);
    command->shell = false;
    command->value = *command->arguments++;
    command->n_arguments--;
}

static Mesos__V1__CommandInfo *make_command(const Marathon__App *app, struct arena *arena)
{
    Marathon__Command from = {
        .shell = doc_filled(app->cmd), .argv = app->args, .n_argv = app->n_args};
    Mesos__V1__CommandInfo *command = task_command(&from, arena);
    if (WIRE_GET(app->container, n_entrypoint) > 0)
        use_entrypoint(command, app->container, arena);
    else if (!command->shell && WIRE_GET(app->container, docker) != NULL)
        command->value = NULL; // the image's entrypoint runs
    command->user = doc_filled(app->user);
    task_add_uris(command, app->fetch, app->n_fetch, arena);
    return command;
}

// ---- the container ----

static void add_limit(Mesos__V1__TaskInfo *task, const char *name, double value,
                      struct arena *arena)
{
    Mesos__V1__TaskInfo__LimitsEntry *entry =
        WIRE_NEW(arena, Mesos__V1__TaskInfo__LimitsEntry, mesos__v1__task_info__limits_entry);
    entry->key = TEXT(name);
    entry->value = WIRE_NEW(arena, Mesos__V1__Value__Scalar, mesos__v1__value__scalar);
    entry->value->value = value;
    WIRE_RESERVE(arena, task, limits, 1);
    WIRE_PUSH(task, limits, entry);
}

void task_add_limits(Mesos__V1__TaskInfo *task, const Marathon__Limits *limits, struct arena *arena)
{
    if (WIRE_GET(limits, has_cpus))
        add_limit(task, "cpus", limits->cpus, arena);
    if (WIRE_GET(limits, has_mem))
        add_limit(task, "mem", limits->mem, arena);
}

Mesos__V1__LinuxInfo *task_linux_info(const Marathon__LinuxInfo *given, struct arena *arena)
{
    if (given == NULL)
        return NULL;
    Mesos__V1__LinuxInfo *info = WIRE_NEW(arena, Mesos__V1__LinuxInfo, mesos__v1__linux_info);
    if (given->ipc_info != NULL) {
        WIRE_SET(info, ipc_mode,
                 strcmp(given->ipc_info->mode, "PRIVATE") == 0
                     ? MESOS__V1__LINUX_INFO__IPC_MODE__PRIVATE
                     : MESOS__V1__LINUX_INFO__IPC_MODE__SHARE_PARENT);
        info->has_shm_size = given->ipc_info->has_shm_size;
        info->shm_size = (uint32_t)given->ipc_info->shm_size;
    }
    if (given->seccomp != NULL) {
        info->seccomp = WIRE_NEW(arena, Mesos__V1__SeccompInfo, mesos__v1__seccomp_info);
        info->seccomp->profile_name = doc_filled(given->seccomp->profile_name);
        info->seccomp->has_unconfined = info->seccomp->unconfined = given->seccomp->unconfined;
    }
    return info;
}

// A port without `networkNames` belongs to all networks.
static bool is_in_network(const struct spec_port *port, const Marathon__Network *network)
{
    bool is_in = port->n_network_names == 0;
    WIRE_FOREACH (port, network_names, name)
        is_in = is_in || text_is_equal(name, network->name);
    return is_in;
}

static Mesos__V1__NetworkInfo *make_network(const struct launch *l,
                                            const Marathon__Network *network, bool is_docker,
                                            struct arena *arena)
{
    const struct spec *spec = &l->version->spec;
    Mesos__V1__NetworkInfo *info = WIRE_NEW(arena, Mesos__V1__NetworkInfo, mesos__v1__network_info);
    info->name = spec->mode == NETWORK_BRIDGE ? TEXT(BRIDGE_NETWORK) : network->name;
    info->labels = task_labels(network->labels, network->n_labels, 0, arena);
    private_networks_put(arena, l->version->definition, l->instance->app->owner->is_lasting, info);
    WIRE_RESERVE(arena, info, port_mappings, 2 * spec->port_count);
    for (size_t at = 0; !is_docker && at < spec->port_count; at++) {
        const char *protocols[2];
        bool is_here = l->instance->ports[at] > 0 && is_in_network(&spec->ports[at], network);
        size_t count = is_here ? protocols_of(&spec->ports[at], protocols) : 0;
        if (is_here && spec->ports[at].is_local)
            published_mark_local(info, (uint32_t)l->instance->ports[at], arena);
        for (size_t p = 0; p < count; p++) {
            Mesos__V1__NetworkInfo__PortMapping *mapping = WIRE_NEW(
                arena, Mesos__V1__NetworkInfo__PortMapping, mesos__v1__network_info__port_mapping);
            mapping->host_port = (uint32_t)l->instance->ports[at];
            mapping->container_port = (uint32_t)task_inner_port(l, at);
            mapping->protocol = TEXT(protocols[p]);
            info->port_mappings[info->n_port_mappings++] = mapping;
        }
    }
    return info;
}

void task_add_networks(const struct launch *l, Mesos__V1__ContainerInfo *container,
                       struct arena *arena)
{
    bool is_docker = container->type == CONTAINER(TYPE__DOCKER);
    WIRE_RESERVE(arena, container, network_infos, l->version->definition->n_networks);
    WIRE_FOREACH (l->version->definition, networks, one)
        WIRE_PUSH(container, network_infos, make_network(l, one, is_docker, arena));
}

static void add_parameter(Mesos__V1__ContainerInfo__DockerInfo *docker, const char *key,
                          const char *value, struct arena *arena)
{
    Mesos__V1__Parameter *parameter = WIRE_NEW(arena, Mesos__V1__Parameter, mesos__v1__parameter);
    parameter->key = TEXT(key);
    parameter->value = TEXT(value);
    docker->parameters[docker->n_parameters++] = parameter;
}

static Mesos__V1__ContainerInfo__DockerInfo *make_docker(const struct launch *l,
                                                         const Marathon__Docker *from,
                                                         const char *task_id, struct arena *arena)
{
    const struct spec *spec = &l->version->spec;
    Mesos__V1__ContainerInfo__DockerInfo *docker = WIRE_NEW(
        arena, Mesos__V1__ContainerInfo__DockerInfo, mesos__v1__container_info__docker_info);
    docker->image = from->image;
    docker->has_network = docker->has_privileged = docker->has_force_pull_image = true;
    docker->network = spec->mode == NETWORK_HOST     ? CONTAINER(DOCKER_INFO__NETWORK__HOST)
                      : spec->mode == NETWORK_BRIDGE ? CONTAINER(DOCKER_INFO__NETWORK__BRIDGE)
                                                     : CONTAINER(DOCKER_INFO__NETWORK__USER);
    docker->privileged = from->privileged;
    docker->force_pull_image = from->force_pull_image;
    WIRE_RESERVE(arena, docker, parameters, from->n_parameters + 1);
    WIRE_FOREACH (from, parameters, one)
        add_parameter(docker, one->key, one->value, arena);
    add_parameter(docker, "label", arena_printf(arena, "MESOS_TASK_ID=%s", task_id), arena);
    WIRE_RESERVE(arena, docker, port_mappings, 2 * spec->port_count);
    for (size_t at = 0; spec->mode != NETWORK_HOST && at < spec->port_count; at++) {
        const char *protocols[2];
        size_t count = l->instance->ports[at] > 0 ? protocols_of(&spec->ports[at], protocols) : 0;
        for (size_t p = 0; p < count; p++) {
            Mesos__V1__ContainerInfo__DockerInfo__PortMapping *mapping =
                WIRE_NEW(arena, Mesos__V1__ContainerInfo__DockerInfo__PortMapping,
                         mesos__v1__container_info__docker_info__port_mapping);
            mapping->host_port = (uint32_t)l->instance->ports[at];
            mapping->container_port = (uint32_t)task_inner_port(l, at);
            mapping->protocol = TEXT(protocols[p]);
            docker->port_mappings[docker->n_port_mappings++] = mapping;
        }
    }
    return docker;
}

Mesos__V1__Image *task_image(const Marathon__App *app, const char *name,
                             const Marathon__SecretReference *config, bool is_pulled,
                             struct arena *arena)
{
    Mesos__V1__Image *image = WIRE_NEW(arena, Mesos__V1__Image, mesos__v1__image);
    image->type = MESOS__V1__IMAGE__TYPE__DOCKER;
    image->docker = WIRE_NEW(arena, Mesos__V1__Image__Docker, mesos__v1__image__docker);
    image->docker->name = TEXT(name);
    image->docker->config = secret_make(app, WIRE_GET(config, secret), arena);
    WIRE_SET(image, cached, !is_pulled);
    return image;
}

static bool is_latest(const char *name)
{
    const char *slash = strrchr(name, '/');
    const char *tag = strchr(slash != NULL ? slash : name, ':');
    return tag == NULL || strcmp(tag, ":latest") == 0;
}

// Each deploy asks the registry. Short jobs would soon exceed a registry's limit on requests, so
// they take a node's copy of any tag but `latest`.
static Mesos__V1__Image *make_image(const struct launch *l, struct arena *arena)
{
    const struct app *app = l->instance->app;
    const Marathon__Container *container = l->version->definition->container;
    const char *name = container->docker->image;
    bool is_pulled = container->docker->force_pull_image;
    if (app_lacks_digest(app, l->version))
        is_pulled |= app->owner->is_lasting || is_latest(name);
    else if (runtime_has_tag(container))
        name = arena_printf(arena, "%s@%s", name, app_digest(app, l->version->configured_at));
    return task_image(l->version->definition, name, container->docker->pull_config, is_pulled,
                      arena);
}

// Returns NULL if the app needs no ContainerInfo.
static Mesos__V1__ContainerInfo *make_container(const struct launch *l, const char *task_id,
                                                struct arena *arena)
{
    const Marathon__App *app = l->version->definition;
    const Marathon__Docker *docker = WIRE_GET(app->container, docker);
    if (app->container == NULL && !app->tty)
        return NULL;
    Mesos__V1__ContainerInfo *container =
        WIRE_NEW(arena, Mesos__V1__ContainerInfo, mesos__v1__container_info);
    bool is_docker = docker != NULL && definition_is_docker(app);
    container->type = is_docker ? CONTAINER(TYPE__DOCKER) : CONTAINER(TYPE__MESOS);
    volumes_add(container, app, arena);
    container->linux_info = task_linux_info(WIRE_GET(app->container, linux_info), arena);
    if (is_docker) {
        container->docker = make_docker(l, docker, task_id, arena);
    } else if (docker != NULL) {
        container->mesos = WIRE_NEW(arena, Mesos__V1__ContainerInfo__MesosInfo,
                                    mesos__v1__container_info__mesos_info);
        container->mesos->image = make_image(l, arena);
    }
    if (runtime_is_oci(app->container)) {
        container->oci = WIRE_NEW(arena, Mesos__V1__OciInfo, mesos__v1__oci_info);
        container->oci->user = app->container->user;
        container->oci->working_dir = app->container->working_dir;
        container->oci->has_keeps_unhealthy = container->oci->keeps_unhealthy =
            health_is_only_marked(app);
        oci_options_add(container, app->container, arena);
    }
    // Docker's own bridge has no name.
    if ((l->version->spec.mode != NETWORK_HOST || WIRE_GET(app->container, is_ingress)) &&
        !(is_docker && l->version->spec.mode == NETWORK_BRIDGE))
        task_add_networks(l, container, arena);
    if (app->tty)
        container->tty_info = WIRE_NEW(arena, Mesos__V1__TTYInfo, mesos__v1__ttyinfo);
    return container;
}

// ---- the task ----

void task_add_shell_variables(const struct launch *launch, Mesos__V1__TaskInfo *task,
                              struct arena *arena)
{
    const struct marathon *m = launch->instance->marathon;
    if (m->effects.add_variables != NULL)
        m->effects.add_variables(m->ctx, task->command->environment, arena);
}

void task_set_entrypoint(Mesos__V1__TaskInfo *task, const char *program, struct arena *arena)
{
    WIRE_RESERVE(arena, task->container->docker, parameters, 1);
    add_parameter(task->container->docker, "entrypoint", program, arena);
    task->command->value = NULL;
}

void task_limit_time(Mesos__V1__TaskInfo *task, int64_t seconds, struct arena *arena)
{
    if (seconds <= 0)
        return;
    task->max_completion_time = WIRE_NEW(arena, Mesos__V1__DurationInfo, mesos__v1__duration_info);
    task->max_completion_time->nanoseconds = time_from_s(seconds);
}

static void add_variable(Mesos__V1__Environment *environment, const char *name, const char *value,
                         struct arena *arena)
{
    Mesos__V1__Environment__Variable *variable =
        WIRE_NEW(arena, Mesos__V1__Environment__Variable, mesos__v1__environment__variable);
    variable->name = arena_strdup(arena, name);
    variable->value = arena_strdup(arena, value);
    WIRE_RESERVE(arena, environment, variables, 1);
    WIRE_PUSH(environment, variables, variable);
}

static void add_image_variables(const struct launch *l, Mesos__V1__Environment *environment,
                                struct arena *arena)
{
    const struct app *app = l->instance->app;
    const Marathon__App *definition = l->version->definition;
    if (!runtime_is_oci(definition->container))
        return;
    // An app's own checks replace the image's. A job would be killed for not being the image's
    // server.
    if (!app->owner->is_lasting || definition->n_health_checks > 0 ||
        definition->run_once != NULL || definition->schedule != NULL)
        add_variable(environment, IMAGE_CHECK_VARIABLE, IMAGE_CHECK_NONE, arena);
    if (!app_lacks_digest(app, l->version) || definition->container->docker->force_pull_image)
        return;
    // A node's copy of the tag may be older than the image that the app runs.
    const char *former = app_find_former_digest(app, l->version);
    add_variable(environment, IMAGE_FALLBACK_VARIABLE, former != NULL ? former : "tag", arena);
}

// Names the page that stands in for a health check. A wildcard's page is that of "www".
static void add_ready_page(const Marathon__IngressRoute *route, int port, Mesos__V1__Labels *labels,
                           struct arena *arena)
{
    bool is_wildcard = route->host[0] == '*';
    task_add_label(labels, READY_PAGE_LABEL,
                   arena_printf(arena, "%d %s %s%s %s", port, route->tls ? "https" : "http",
                                is_wildcard ? "www" : "", route->host + is_wildcard, route->path),
                   arena);
}

// Names the ports at which the task itself must listen for the ingress.
static void add_ready_ports(const struct launch *l, Mesos__V1__Labels *labels, struct arena *arena)
{
    const Marathon__App *app = l->version->definition;
    bool needs_page = app->n_health_checks == 0 && app->n_readiness_checks == 0;
    AUTO_BUF struct buf ports = BUF_INIT;
    WIRE_FOREACH (app, ingress, route) {
        int at = ingress_route_port_index(app, route);
        bool is_mapped = at >= 0 && (size_t)at < l->instance->port_count;
        int32_t port = is_mapped ? task_inner_port(l, (size_t)at) : route->port;
        if (port > 0)
            buf_printf(&ports, "%s%d", ports.size > 0 ? " " : "", (int)port);
        if (port > 0 && needs_page && route->redirect == NULL) {
            add_ready_page(route, (int)port, labels, arena);
            needs_page = false;
        }
    }
    if (ports.size > 0)
        task_add_label(labels, READY_PORTS_LABEL, arena_strdup(arena, ports.data), arena);
}

// Makes a node that runs out of memory kill jobs before apps. An app counts only with what it uses
// beyond its `mem`. A job counts as larger by the most that `autoMem` allows, and no more, so that
// a runaway process outside the cluster still goes first. A limit that the user has set above `mem`
// keeps Mesos' rule.
static void set_oom_bias(const struct launch *l, Mesos__V1__TaskInfo *task)
{
    const struct app *app = l->instance->app;
    const Marathon__App *d = l->version->definition;
    bool has_auto_mem = app->owner->is_lasting && d->auto_mem;
    if (WIRE_GET(d->resource_limits, has_mem) && d->resource_limits->mem > d->mem && !has_auto_mem)
        return;
    double mb =
        app->owner->is_lasting ? -d->mem : (double)(app->marathon->options.auto_mem_limit >> 20);
    if (mb != 0)
        WIRE_SET(task, meseta_oom_bias, (int32_t)fmax(INT32_MIN, fmin(mb, INT32_MAX)));
}

Mesos__V1__TaskInfo *task_make(const struct launch *l, const Mesos__V1__AgentID *agent_id,
                               struct arena *arena)
{
    const Marathon__App *app = l->version->definition;
    AUTO_BUF struct buf id = BUF_INIT;
    instance_put_task_id(l->instance, &id);
    Mesos__V1__TaskInfo *task = WIRE_NEW(arena, Mesos__V1__TaskInfo, mesos__v1__task_info);
    task->name = id_reverse(arena, l->instance->app->id);
    task->task_id = WIRE_NEW(arena, Mesos__V1__TaskID, mesos__v1__task_id);
    task->task_id->value = arena_strdup(arena, id.data);
    task->agent_id = (Mesos__V1__AgentID *)(uintptr_t)agent_id;
    task->command = make_command(app, arena);
    task->command->environment = task_environment(l, task->task_id->value, arena);
    add_image_variables(l, task->command->environment, arena);
    task->container = make_container(l, task->task_id->value, arena);
    task->health_check = app_health_make(l, arena);
    task->check = task_check_make(l, arena);
    task_add_limits(task, app->resource_limits, arena);
    set_oom_bias(l, task);
    task->labels = task_labels(app->labels, app->n_labels, 2, arena);
    add_ready_ports(l, task->labels, arena);
    task->discovery = task_discovery(l, 0, l->version->spec.port_count, arena);
    if (app->has_task_kill_grace_period_seconds)
        task->kill_policy =
            task_kill_policy(time_from_s(app->task_kill_grace_period_seconds), arena);
    l->instance->app->owner->complete_task(l, task, arena);
    if (l->instance->has_lease)
        lease_add_to_task(task, arena);
    return task;
}
