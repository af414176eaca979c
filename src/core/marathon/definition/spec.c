// SPDX-License-Identifier: Apache-2.0

#include "marathon/definition/spec.h"

#include "model/broken_parts.h"
#include <string.h>

#include "base/check.h"
#include "base/timer.h"
#include "marathon/definition/maker.h"
#include "marathon/definition/pod.h"
#include "marathon/definition/private_networks.h"
#include "marathon/definition/rollout.h"
#include "marathon/definition/runtime.h"
#include "marathon/definition/volume.h"
#include "model/value.h"

// ---- ports ----

static struct spec_port *add_port(struct spec *spec, struct spec_port port)
{
    spec->ports[spec->port_count] = port;
    return &spec->ports[spec->port_count++];
}

static void read_ports(struct arena *arena, const Marathon__App *app, struct spec *spec)
{
    spec->ports =
        arena_calloc(arena, app->n_port_definitions + WIRE_GET(app->container, n_port_mappings) + 1,
                     sizeof(*spec->ports));
    WIRE_FOREACH (app, port_definitions, one) {
        struct spec_port *port =
            add_port(spec, (struct spec_port){.host_port = app->require_ports ? one->port : 0,
                                              .service_port = one->port,
                                              .name = one->name,
                                              .protocol = one->protocol});
        WIRE_SHARE(port, labels, one, labels);
    }
    WIRE_FOREACH (app->container, port_mappings, one) {
        struct spec_port *port =
            add_port(spec, (struct spec_port){.host_port = one->has_host_port ? one->host_port : -1,
                                              .container_port = one->container_port,
                                              .service_port = one->service_port,
                                              .alias = one->published_port,
                                              .is_local = one->host_ip != NULL,
                                              .name = one->name,
                                              .protocol = one->protocol});
        WIRE_SHARE(port, labels, one, labels);
        WIRE_SHARE(port, network_names, one, network_names);
    }
    for (size_t i = 0; spec->readiness != NULL && i < spec->port_count; i++)
        if (text_is_equal(spec->ports[i].name, spec->readiness->port_name))
            spec->readiness_port = i;
}

// Every protocol but UDP runs over TCP. "udp,tcp" stands for both.
static const char *join_protocols(const Marathon__Endpoint *endpoint)
{
    size_t udp = 0;
    WIRE_FOREACH (endpoint, protocol, one)
        udp += strcmp(one, "udp") == 0;
    return udp == 0 ? "tcp" : udp == endpoint->n_protocol ? "udp" : "udp,tcp";
}

// ---- constraints and volumes ----

static struct constraint *read_constraints(struct arena *arena, Marathon__Constraint *const *list,
                                           size_t count)
{
    struct constraint *constraints = arena_calloc(arena, count + 1, sizeof(*constraints));
    for (size_t i = 0; i < count; i++) {
        int r = constraint_read(list[i], &constraints[i], NULL);
        CHECK(r == 0);
        constraint_compile(&constraints[i]);
    }
    return constraints;
}

// An app with persistent volumes makes its own reservations, so it needs unreserved resources.
static void add_volume(struct arena *arena, const char *path, const Marathon__Persistent *from,
                       struct spec *spec)
{
    enum spec_disk disk = strcmp(from->type, "mount") == 0  ? DISK_MOUNT
                          : strcmp(from->type, "path") == 0 ? DISK_PATH
                                                            : DISK_ROOT;
    spec->volumes[spec->volume_count++] = (struct spec_volume){
        .path = path,
        .disk = disk,
        .size = (double)from->size,
        .most = (double)from->max_size,
        .constraint_count = from->n_constraints,
        .constraints = read_constraints(arena, from->constraints, from->n_constraints),
    };
    spec->volume_disk += disk == DISK_ROOT ? (double)from->size : 0;
    spec->takes_unreserved = true;
    spec->takes_reserved = false;
}

static void read_mounts(struct arena *arena, const Marathon__App *app, struct spec *spec)
{
    WIRE_FOREACH (app->container, volumes, one) {
        bool is_new = one->volume != NULL;
        for (size_t at = 0; is_new && at < spec->mount_count; at++)
            is_new = strcmp(spec->mounts[at].name, one->volume) != 0;
        if (!is_new)
            continue;
        if (spec->mounts == NULL)
            spec->mounts = arena_calloc(arena, app->container->n_volumes, sizeof(*spec->mounts));
        spec->mounts[spec->mount_count++] = (struct spec_mount){
            one->volume, one->has_size ? one->size : 0, one->n_beside, one->beside};
    }
}

// ---- the spec ----

// A pod has the resources of its executor and its containers, and the ports of the containers.
static void read_pod(struct arena *arena, const Marathon__App *pod, struct spec *spec)
{
    const Marathon__ExecutorResources *own = pod->executor_resources;
    struct pod_amounts sum = {.cpus = scalar_from_double(own->cpus),
                              .mem = scalar_from_double(own->mem),
                              .disk = scalar_from_double(own->disk)};
    size_t count = 0;
    WIRE_FOREACH (pod, containers, container) {
        struct pod_amounts more = pod_amounts_of(container);
        sum.cpus += more.cpus;
        sum.mem += more.mem;
        sum.disk += more.disk;
        sum.gpus += more.gpus;
        count += container->n_endpoints;
    }
    spec->cpus = scalar_to_double(sum.cpus);
    spec->mem = scalar_to_double(sum.mem);
    spec->disk = scalar_to_double(sum.disk);
    spec->gpus = scalar_to_double(sum.gpus);
    spec->ports = arena_calloc(arena, count + 1, sizeof(*spec->ports));
    WIRE_FOREACH (pod, containers, container) {
        WIRE_FOREACH (container, endpoints, one) {
            struct spec_port *port = add_port(
                spec, (struct spec_port){.host_port = one->has_host_port ? one->host_port : -1,
                                         .container_port = one->container_port,
                                         .name = one->name,
                                         .protocol = join_protocols(one)});
            WIRE_SHARE(port, labels, one, labels);
            WIRE_SHARE(port, network_names, one, network_names);
        }
    }
}

// Docker has networks and volume drivers of its own. Offers lack broken GPUs and disks anyway.
static unsigned find_parts(const Marathon__App *app, const struct spec *spec)
{
    unsigned parts = app->n_secrets > 0 ? AGENT_PART_SECRETS : 0;
    if (spec->volume_disk > 0 || spec->mount_count > 0)
        parts |= AGENT_PART_VOLUMES;
    if (definition_is_docker(app))
        return parts;
    if (spec->mode != NETWORK_HOST)
        parts |= AGENT_PART_CNI;
    if (spec->mode == NETWORK_BRIDGE)
        parts |= AGENT_PART_BRIDGE_TRAFFIC | AGENT_PART_BRIDGE_LAUNCH;
    if (WIRE_GET(app->container, docker) != NULL)
        parts |= AGENT_PART_IMAGES;
    if (runtime_is_oci(app->container))
        parts |= AGENT_PART_OCI | (spec->mode == NETWORK_BRIDGE ? AGENT_PART_BRIDGE : 0);
    if (private_networks_are_needed(app))
        parts |= AGENT_PART_OVERLAY | AGENT_PART_OVERLAY_TRAFFIC;
    WIRE_FOREACH (app, containers, one)
        if (one->image != NULL)
            parts |= AGENT_PART_IMAGES;
    WIRE_FOREACH (app->container, volumes, one)
        if (one->external != NULL)
            parts |= AGENT_PART_VOLUME_DRIVERS;
    return parts;
}

// The clients of a published port know its node, so such an app is sticky by default.
static int64_t find_sticky_ns(const Marathon__App *app)
{
    static const Marathon__Sticky usual = MARATHON__STICKY__INIT;
    if (app->sticky != NULL)
        return time_from_s(app->sticky->wait_seconds);
    bool stays_anyway = rollout_is_daemon(app) || volumes_bind_to_node(app);
    bool ends_first = app->upgrade_strategy->maximum_over_capacity == 0;
    return runtime_publishes(app->container) && ends_first && !stays_anyway
               ? time_from_s(usual.wait_seconds)
               : 0;
}

// Rounding would keep the only instance of a stack's service until its successor is ready, although
// the service allows no extra one. Volumes and published ports have their own ways to end it first.
static double find_minimum_health(const Marathon__App *app)
{
    const Marathon__Upgrade *rules = app->upgrade_strategy;
    if (volumes_stay(app) || runtime_publishes(app->container) || !definition_is_of_stack(app))
        return rules->minimum_health_capacity;
    bool ends_first = rules->maximum_over_capacity == 0 && rules->minimum_health_capacity < 1;
    return ends_first && app->instances == 1 ? 0 : rules->minimum_health_capacity;
}

void spec_read(struct arena *arena, const Marathon__App *definition, struct spec *ret_spec)
{
    const Marathon__App *app = definition;
    const Marathon__Unreachable *unreachable = app->unreachable_strategy;
    struct spec spec = {
        .role = app->role,
        .user = definition_user(app),
        .is_pod = definition_is_pod(app),
        .cpus = app->cpus,
        .mem = app->mem,
        .disk = app->disk,
        .gpus = (double)app->gpus,
        .instances = (uint32_t)app->instances,
        .is_daemon = rollout_is_daemon(app),
        .backoff_ns = time_from_ns(app->backoff_seconds * (double)NS_PER_S),
        .backoff_max_ns = time_from_ns(app->max_launch_delay_seconds * (double)NS_PER_S),
        .backoff_factor = app->backoff_factor,
        .minimum_health = find_minimum_health(app),
        .maximum_over = app->upgrade_strategy->maximum_over_capacity,
        .inactive_ns = time_from_s(unreachable->inactive_after_seconds),
        .expunge_ns = time_from_s(unreachable->expunge_after_seconds),
        .keeps_unreachable = unreachable->disabled != NULL,
        .kills_oldest = strcmp(app->kill_selection, "OLDEST_FIRST") == 0,
        .ends_first = volumes_stay(app),
        .sticky_ns = find_sticky_ns(app),
        .publishes = runtime_publishes(app->container),
        .requires_ports = app->require_ports,
        .readiness = app->n_readiness_checks > 0 ? app->readiness_checks[0] : NULL,
        .takes_unreserved = app->n_accepted_resource_roles == 0,
        .takes_reserved = app->n_accepted_resource_roles == 0,
        .mode = definition_mode(app),
        .constraint_count = app->n_constraints,
        .constraints = read_constraints(arena, app->constraints, app->n_constraints),
        .volumes = arena_calloc(arena, WIRE_GET(app->container, n_volumes) + app->n_volumes + 1,
                                sizeof(*spec.volumes)),
    };
    WIRE_FOREACH (app, accepted_resource_roles, one)
        *(strcmp(one, "*") == 0 ? &spec.takes_unreserved : &spec.takes_reserved) = true;
    WIRE_FOREACH (app->container, volumes, one)
        if (one->persistent != NULL)
            add_volume(arena, one->container_path, one->persistent, &spec);
    WIRE_FOREACH (app, volumes, one)
        if (one->persistent != NULL)
            add_volume(arena, pod_volume_path(arena, one->name), one->persistent, &spec);
    read_mounts(arena, app, &spec);
    (spec.is_pod ? read_pod : read_ports)(arena, app, &spec);
    spec.parts = find_parts(app, &spec);
    *ret_spec = spec;
}

void spec_free(struct spec *spec)
{
    for (size_t i = 0; i < spec->constraint_count; i++)
        constraint_free(&spec->constraints[i]);
    for (size_t i = 0; i < spec->volume_count; i++)
        for (size_t at = 0; at < spec->volumes[i].constraint_count; at++)
            constraint_free(&spec->volumes[i].constraints[at]);
    *spec = (struct spec){0};
}
