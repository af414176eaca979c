// SPDX-License-Identifier: Apache-2.0

#include "marathon/spec.h"

#include <string.h>

#include "base/check.h"
#include "marathon/pod.h"
#include "marathon/rollout.h"
#include "marathon/volume.h"

static void read_ports(struct arena *arena, struct json_tree *definition, struct spec *spec)
{
    const char *member;
    const struct json_tree *ports = definition_ports(definition, &member);
    if (ports == NULL)
        return;
    bool is_host = spec->mode == NETWORK_HOST;
    spec->ports = arena_calloc(arena, ports->count + 1, sizeof(*spec->ports));
    JSON_TREE_FOREACH (ports, one) {
        bool is_mapped = json_tree_has(one, "hostPort");
        int32_t service = (int32_t)json_tree_integer(one, member);
        spec->ports[spec->port_count++] = (struct spec_port){
            .host_port = is_host     ? (spec->requires_ports ? service : 0)
                         : is_mapped ? (int32_t)json_tree_integer(one, "hostPort")
                                     : -1,
            .container_port = (int32_t)json_tree_integer(one, "containerPort"),
            .service_port = service,
            .name = doc_optional(one, "name"),
            .protocol = json_tree_text(one, "protocol"),
            .labels = json_tree_get(one, "labels"),
            .networks = json_tree_get(one, "networkNames"),
        };
    }
}

static struct constraint *read_constraints(struct arena *arena, const struct json_tree *list,
                                           size_t *ret_count)
{
    struct constraint *constraints = arena_calloc(arena, list->count + 1, sizeof(*constraints));
    JSON_TREE_FOREACH (list, one) {
        struct constraint *c = &constraints[(*ret_count)++];
        int r = constraint_read(one, c, NULL);
        CHECK(r == 0);
        constraint_compile(c);
    }
    return constraints;
}

void spec_read_volumes(struct arena *arena, const struct json_tree *list, struct spec *spec)
{
    spec->volumes = arena_calloc(arena, list->count + 1, sizeof(*spec->volumes));
    JSON_TREE_FOREACH (list, one) {
        const struct json_tree *persistent = json_tree_get(one, "persistent");
        const char *type = json_tree_text(persistent, "type");
        if (persistent->type == JSON_TREE_NULL)
            continue;
        struct spec_volume *volume = &spec->volumes[spec->volume_count++];
        volume->path = json_tree_text(one, "containerPath");
        volume->disk = strcmp(type, "mount") == 0  ? DISK_MOUNT
                       : strcmp(type, "path") == 0 ? DISK_PATH
                                                   : DISK_ROOT;
        volume->size = json_tree_number(persistent, "size");
        spec->volume_disk += volume->disk == DISK_ROOT ? volume->size : 0;
        volume->most = json_tree_number(persistent, "maxSize");
        volume->constraints = read_constraints(arena, json_tree_get(persistent, "constraints"),
                                               &volume->constraint_count);
    }
    // An app with persistent volumes makes its own reservations, so it needs unreserved resources.
    if (spec->volume_count > 0) {
        spec->takes_unreserved = true;
        spec->takes_reserved = false;
    }
}

static void read_roles(const struct json_tree *definition, struct spec *spec)
{
    const struct json_tree *accepted = json_tree_get(definition, "acceptedResourceRoles");
    spec->takes_unreserved = spec->takes_reserved = accepted->count == 0;
    JSON_TREE_FOREACH (accepted, one) {
        spec->takes_unreserved = spec->takes_unreserved || strcmp(one->text, "*") == 0;
        spec->takes_reserved = spec->takes_reserved || strcmp(one->text, "*") != 0;
    }
}

void spec_read(struct arena *arena, struct json_tree *definition, struct spec *ret_spec)
{
    const struct json_tree *upgrade = json_tree_get(definition, "upgradeStrategy");
    const struct json_tree *unreachable = json_tree_get(definition, "unreachableStrategy");
    *ret_spec = (struct spec){
        .role = json_tree_text(definition, "role"),
        .cpus = json_tree_number(definition, "cpus"),
        .mem = json_tree_number(definition, "mem"),
        .disk = json_tree_number(definition, "disk"),
        .gpus = json_tree_number(definition, "gpus"),
        .instances = (uint32_t)json_tree_integer(definition, "instances"),
        .is_daemon = rollout_is_daemon(definition),
        .backoff_ns = doc_duration_ns(definition, "backoffSeconds"),
        .backoff_max_ns = doc_duration_ns(definition, "maxLaunchDelaySeconds"),
        .backoff_factor = json_tree_number(definition, "backoffFactor"),
        .minimum_health = json_tree_number(upgrade, "minimumHealthCapacity"),
        .maximum_over = json_tree_number(upgrade, "maximumOverCapacity"),
        .inactive_ns = doc_duration_ns(unreachable, "inactiveAfterSeconds"),
        .expunge_ns = doc_duration_ns(unreachable, "expungeAfterSeconds"),
        .keeps_unreachable = unreachable->type == JSON_TREE_TEXT,
        .kills_oldest = doc_is(definition, "killSelection", "OLDEST_FIRST"),
        .requires_ports = json_tree_is_true(definition, "requirePorts"),
        .ends_first =
            volumes_have(definition, "persistent") || volumes_have(definition, "external"),
        .mode = definition_mode(definition),
    };
    read_roles(definition, ret_spec);
    read_ports(arena, definition, ret_spec);
    ret_spec->readiness = json_tree_get(definition, "readinessChecks")->first;
    for (size_t i = 0; ret_spec->readiness != NULL && i < ret_spec->port_count; i++)
        if (ret_spec->ports[i].name != NULL &&
            doc_is(ret_spec->readiness, "portName", ret_spec->ports[i].name))
            ret_spec->readiness_port = i;
    ret_spec->constraints = read_constraints(arena, json_tree_get(definition, "constraints"),
                                             &ret_spec->constraint_count);
    spec_read_volumes(arena, json_tree_get(json_tree_get(definition, "container"), "volumes"),
                      ret_spec);
    if (json_tree_get(definition, "containers")->type == JSON_TREE_ARRAY)
        pod_read_spec(arena, definition, ret_spec);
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
