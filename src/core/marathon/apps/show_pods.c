// SPDX-License-Identifier: Apache-2.0
//
// Pods as the API shows them: the status of their instances and containers.

#include <string.h>

#include "marathon/agents/nodes.h"
#include "marathon/apps/show.h"
#include "marathon/definition/check.h"
#include "marathon/instances/pod_tasks.h"
#include "marathon/volumes/reservation.h"
#include "model/task_state.h"

// Writes the three timestamps of a status. All are the time of its last change.
static void put_changes(struct json_writer *w, int64_t since)
{
    DOC_KEY_TIME(w, "statusSince", since);
    DOC_KEY_TIME(w, "lastUpdated", since);
    DOC_KEY_TIME(w, "lastChanged", since);
}

// ---- a container ----

static void put_health(const struct instance *i, const struct pod_task *task, struct json_writer *w)
{
    enum health health = instance_shown_health(i, task->health);
    DOC_OPEN_ARRAY(w, "conditions");
    if (task->has_check && task->state != TASK(STAGING) && task->state != TASK(STARTING)) {
        json_object_open(w);
        JSON_KEY_STRING(w, "name", "healthy");
        JSON_KEY_STRING(w, "value", health == HEALTH_GOOD ? "true" : "false");
        JSON_KEY_STRING(w, "reason",
                        health == HEALTH_UNKNOWN ? "health-unreported-by-mesos"
                                                 : "health-reported-by-mesos");
        DOC_KEY_TIME(w, "lastUpdated", task->since);
        DOC_KEY_TIME(w, "lastChanged", task->since);
        json_object_close(w);
    }
    json_array_close(w);
}

static void put_endpoints(const struct instance *i, const struct pod_task *task,
                          const Marathon__PodContainer *container, struct json_writer *w)
{
    const struct spec *spec = &i->app->current.spec;
    DOC_OPEN_ARRAY(w, "endpoints");
    WIRE_FOREACH (container, endpoints, endpoint) {
        const char *name = endpoint->name;
        if (pod_task_is_over(task))
            break;
        json_object_open(w);
        JSON_KEY_STRING(w, "name", name);
        for (size_t at = 0; at < spec->port_count && at < i->port_count; at++)
            if (i->ports[at] > 0 && strcmp(spec->ports[at].name, name) == 0)
                JSON_KEY_I64(w, "allocatedHostPort", i->ports[at]);
        if (instance_shown_health(i, task->health) != HEALTH_UNKNOWN &&
            strcmp(pod_health_endpoint(container), name) == 0)
            JSON_KEY_BOOL(w, "healthy", task->health == HEALTH_GOOD);
        json_object_close(w);
    }
    json_array_close(w);
}

static void put_container(const struct instance *i, const struct pod_task *task,
                          struct json_writer *w)
{
    // The current definition may lack a container of an outdated instance.
    const Marathon__PodContainer *container =
        DOC_FIND_NAMED(i->app->current.definition, containers, task->name);
    AUTO_BUF struct buf id = BUF_INIT;
    pod_put_task_id(i, task, &id);
    json_object_open(w);
    JSON_KEY_STRING(w, "name", task->name);
    JSON_KEY_STRING(w, "status", task_state_name(task->state));
    JSON_KEY_STRING(w, "containerId", id.data);
    put_health(i, task, w);
    put_endpoints(i, task, container, w);
    if (!pod_task_is_over(task) && container != NULL)
        DOC_KEY_MESSAGE(w, "resources", &shape_resources, container->resources);
    if (task->message != NULL) {
        JSON_KEY_STRING(w, "message", task->message);
        DOC_OPEN_OBJECT(w, "termination");
        JSON_KEY_STRING(w, "message", task->message);
        json_object_close(w);
    }
    put_changes(w, task->since);
    json_object_close(w);
}

// ---- an instance ----

static int64_t last_change(const struct instance *i)
{
    int64_t since = i->state == INSTANCE_SCHEDULED ? i->app->waiting_since : i->staged_at;
    for (size_t at = 0; at < i->task_count; at++)
        if (i->tasks[at].since > since)
            since = i->tasks[at].since;
    return since;
}

static const char *state_of(const struct instance *i, const char **ret_message)
{
    *ret_message = NULL;
    if (i->state >= INSTANCE_UNREACHABLE || i->is_silent) {
        *ret_message = "pod instance has become unreachable";
        return "DEGRADED";
    }
    if (i->state == INSTANCE_SCHEDULED)
        return "PENDING";
    if (i->is_killing || i->is_stopping)
        return "TERMINAL";
    if (i->state < INSTANCE_RUNNING)
        return "STAGING";
    if (instance_seems_ready(i))
        return "STABLE";
    *ret_message = "at least one container is not healthy";
    return "DEGRADED";
}

static void put_network(const char *name, char *const *addresses, size_t count,
                        struct json_writer *w)
{
    json_object_open(w);
    DOC_KEY_OPTIONAL(w, "name", doc_filled(name));
    doc_put_texts(w, "addresses", addresses, count);
    json_object_close(w);
}

static void put_networks(const struct instance *i, struct json_writer *w)
{
    const Marathon__App *pod = i->app->current.definition;
    DOC_OPEN_ARRAY(w, "networks");
    // Addresses come in the order of the networks. They can be matched only if each network has
    // one.
    if (pod->n_networks == i->address_count)
        WIRE_FOREACH (pod, networks, one)
            put_network(one->name, &i->addresses[one_index], 1, w);
    else if (i->address_count > 0)
        put_network(pod->n_networks == 1 ? pod->networks[0]->name : NULL, i->addresses,
                    i->address_count, w);
    json_array_close(w);
}

static void put_instance(const struct instance *i, struct json_writer *w)
{
    const struct spec *spec = &i->app->current.spec;
    const char *message, *state = state_of(i, &message);
    char time[TIME_TEXT_SIZE];
    AUTO_BUF struct buf reference = BUF_INIT;
    int64_t version = i->state != INSTANCE_SCHEDULED ? i->version : i->app->current.time;
    buf_printf(&reference, "/v2/pods%s::versions/%s", i->app->id, marathon_time(version, time));
    json_object_open(w);
    JSON_KEY_STRING(w, "id", i->id);
    JSON_KEY_STRING(w, "status", state);
    DOC_KEY_OPTIONAL(w, "message", message);
    DOC_KEY_OPTIONAL(w, "agentHostname", i->host);
    instance_put_node_name(i, w);
    DOC_KEY_OPTIONAL(w, "agentId", i->agent_id);
    DOC_KEY_OPTIONAL(w, "agentRegion", i->region);
    DOC_KEY_OPTIONAL(w, "agentZone", i->zone);
    DOC_OPEN_OBJECT(w, "resources");
    JSON_KEY_DOUBLE(w, "cpus", spec->cpus);
    JSON_KEY_DOUBLE(w, "mem", spec->mem);
    JSON_KEY_DOUBLE(w, "disk", spec->disk);
    JSON_KEY_I64(w, "gpus", (int64_t)spec->gpus);
    json_object_close(w);
    put_networks(i, w);
    DOC_OPEN_ARRAY(w, "containers");
    for (size_t at = 0; at < i->task_count; at++)
        put_container(i, &i->tasks[at], w);
    json_array_close(w);
    JSON_KEY(w, "localVolumes");
    reservation_show(i, w);
    JSON_KEY_STRING(w, "specReference", reference.data);
    put_changes(w, last_change(i));
    json_object_close(w);
}

void show_pod_instance(const struct instance *i, struct json_writer *w)
{
    json_object_open(w);
    JSON_KEY_STRING(w, "instanceId", i->id);
    DOC_OPEN_OBJECT(w, "state");
    JSON_KEY_STRING(w, "condition", instance_condition(i));
    DOC_KEY_TIME(w, "since", last_change(i));
    if (i->started_at != 0)
        DOC_KEY_TIME(w, "activeSince", i->started_at);
    if (instance_shown_health(i, i->health) != HEALTH_UNKNOWN)
        JSON_KEY_BOOL(w, "healthy", i->health == HEALTH_GOOD);
    json_object_close(w);
    DOC_OPEN_OBJECT(w, "agentInfo");
    JSON_KEY_STRING(w, "host", i->host != NULL ? i->host : ""); // a waiting one has none
    DOC_KEY_OPTIONAL(w, "agentId", i->agent_id);
    DOC_KEY_OPTIONAL(w, "region", i->region);
    DOC_KEY_OPTIONAL(w, "zone", i->zone);
    DOC_KEY_RAW(w, "attributes", "[]");
    json_object_close(w);
    DOC_OPEN_OBJECT(w, "taskMap");
    for (size_t at = 0; at < i->task_count; at++) {
        AUTO_BUF struct buf id = BUF_INIT;
        pod_put_task_id(i, &i->tasks[at], &id);
        json_key(w, id.data);
        json_object_open(w);
        JSON_KEY_STRING(w, "id", id.data);
        JSON_KEY_STRING(w, "state", task_state_name(i->tasks[at].state));
        json_object_close(w);
    }
    json_object_close(w);
    DOC_KEY_TIME(w, "runSpecVersion",
                 i->state != INSTANCE_SCHEDULED ? i->version : i->app->current.time);
    DOC_KEY_MESSAGE(w, "unreachableStrategy", &shape_unreachable,
                    i->app->current.definition->unreachable_strategy);
    json_object_close(w);
}

// ---- a pod ----

void show_pod_status(const struct app *pod, struct json_writer *w)
{
    int64_t since = pod->current.time;
    size_t stable = 0;
    LIST_FOREACH ((struct list *)&pod->instances, struct instance, in_app, i) {
        int64_t change = last_change(i);
        since = change > since ? change : since;
        stable += instance_seems_ready(i) && !i->is_silent;
    }
    json_object_open(w);
    JSON_KEY_STRING(w, "id", pod->id);
    JSON_KEY(w, "spec");
    show_definition(pod, w);
    JSON_KEY_STRING(w, "status",
                    pod->is_removed                        ? "TERMINAL"
                    : stable < pod->current.spec.instances ? "DEGRADED"
                                                           : "STABLE");
    DOC_OPEN_ARRAY(w, "instances");
    LIST_FOREACH ((struct list *)&pod->instances, struct instance, in_app, i)
        put_instance(i, w);
    json_array_close(w);
    const char *history = pod->failure != NULL && pod->failure[0] == '[' ? pod->failure : "[]";
    DOC_KEY_RAW(w, "terminationHistory", history);
    put_changes(w, since);
    json_object_close(w);
}
