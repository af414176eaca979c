// SPDX-License-Identifier: Apache-2.0

#include "marathon/pod.h"
#include "model/value.h"

struct pod_amounts pod_amounts_of(const struct json_tree *resources)
{
    return (struct pod_amounts){
        .cpus = scalar_from_double(json_tree_number(resources, "cpus")),
        .mem = scalar_from_double(json_tree_number(resources, "mem")),
        .disk = scalar_from_double(json_tree_number(resources, "disk")),
        .gpus = scalar_from_double(json_tree_number(resources, "gpus")),
    };
}

// "udp,tcp" stands for both.
static const char *read_protocols(struct arena *arena, const struct json_tree *list)
{
    const char *text = "tcp";
    JSON_TREE_FOREACH (list, one)
        text = one == list->first ? one->text : arena_printf(arena, "%s,%s", text, one->text);
    return text;
}

// Appends one container's endpoints to the pod's ports.
static void add_ports(struct arena *arena, const struct json_tree *endpoints, struct spec *spec)
{
    JSON_TREE_FOREACH (endpoints, one) {
        bool is_mapped = json_tree_has(one, "hostPort");
        spec->ports[spec->port_count++] = (struct spec_port){
            .host_port = is_mapped ? (int32_t)json_tree_integer(one, "hostPort") : -1,
            .container_port = (int32_t)json_tree_integer(one, "containerPort"),
            .name = json_tree_text(one, "name"),
            .protocol = read_protocols(arena, json_tree_get(one, "protocol")),
            .labels = json_tree_get(one, "labels"),
            .networks = json_tree_get(one, "networkNames"),
        };
    }
}

struct json_tree *pod_volume(struct arena *arena, const struct json_tree *volume)
{
    struct json_tree *made = doc_object(arena);
    doc_set_text(arena, made, "containerPath", json_tree_text(volume, "name"));
    doc_set_text(arena, made, "mode", "RW");
    json_tree_set(made, "persistent", json_tree_copy(arena, json_tree_get(volume, "persistent")));
    return made;
}

static void read_volumes(struct arena *arena, const struct json_tree *volumes, struct spec *spec)
{
    struct json_tree *list = doc_list(arena);
    JSON_TREE_FOREACH (volumes, one)
        if (json_tree_has(one, "persistent"))
            json_tree_add(list, pod_volume(arena, one));
    spec_read_volumes(arena, list, spec);
    for (size_t i = 0; i < spec->volume_count; i++)
        spec->volumes[i].path = pod_volume_path(arena, spec->volumes[i].path);
    spec->ends_first = spec->volume_count > 0;
}

const char *pod_volume_path(struct arena *arena, const char *name)
{
    return arena_printf(arena, "volumes/%s", name);
}

void pod_read_spec(struct arena *arena, const struct json_tree *definition, struct spec *spec)
{
    const struct json_tree *containers = json_tree_get(definition, "containers");
    struct pod_amounts sum = pod_amounts_of(json_tree_get(definition, "executorResources"));
    size_t count = 0;
    JSON_TREE_FOREACH (containers, one) {
        struct pod_amounts more = pod_amounts_of(json_tree_get(one, "resources"));
        sum.cpus += more.cpus;
        sum.mem += more.mem;
        sum.disk += more.disk;
        sum.gpus += more.gpus;
        count += json_tree_get(one, "endpoints")->count;
    }
    spec->is_pod = true;
    spec->cpus = scalar_to_double(sum.cpus);
    spec->mem = scalar_to_double(sum.mem);
    spec->disk = scalar_to_double(sum.disk);
    spec->gpus = scalar_to_double(sum.gpus);
    read_volumes(arena, json_tree_get(definition, "volumes"), spec);
    // A pod's back-off may have fractions of a second.
    spec->backoff_ns =
        time_from_ns(json_tree_number(definition, "backoffSeconds") * (double)NS_PER_S);
    spec->backoff_max_ns =
        time_from_ns(json_tree_number(definition, "maxLaunchDelaySeconds") * (double)NS_PER_S);
    spec->ports = arena_calloc(arena, count + 1, sizeof(*spec->ports));
    spec->port_count = 0;
    JSON_TREE_FOREACH (containers, one)
        add_ports(arena, json_tree_get(one, "endpoints"), spec);
}
