// SPDX-License-Identifier: Apache-2.0
//
// See v0_json.h.

#include "api/v0_json.h"

#include <string.h>

#include "api/api.h"
#include "base/arena.h"
#include "base/mem.h"
#include "base/text.h"
#include "model/attributes.h"
#include "model/value.h"
#include "wire/wire.h"

// ---- resources ----

enum { THOUSANDTHS_SIZE_MAX = 24 };

// A scalar as Mesos writes doubles: "0.0", "128.0", "0.125". Returns the end.
static char *write_thousandths(char *at, int64_t thousandths)
{
    if (thousandths < 0)
        *at++ = '-';
    uint64_t value = thousandths < 0 ? 0 - (uint64_t)thousandths : (uint64_t)thousandths;
    uint64_t whole = value / 1000;
    unsigned fraction = (unsigned)(value % 1000);
    char digits[20];
    size_t count = 0;
    do {
        digits[count++] = (char)('0' + whole % 10);
        whole /= 10;
    } while (whole > 0);
    while (count > 0)
        *at++ = digits[--count];
    *at++ = '.';
    *at++ = (char)('0' + fraction / 100);
    if (fraction % 100 != 0)
        *at++ = (char)('0' + fraction / 10 % 10);
    if (fraction % 10 != 0)
        *at++ = (char)('0' + fraction % 10);
    return at;
}

static const char *const always[] = {"cpus", "disk", "gpus", "mem"};

static size_t always_index(const char *name)
{
    size_t i = 0;
    while (i < ARRAY_COUNT(always) && strcmp(name, always[i]) != 0)
        i++;
    return i;
}

// A literal, as it is.
#define WRITE(at, text) (memcpy((at), (text), sizeof(text) - 1), (at) + sizeof(text) - 1)

// Opens the object, and writes the four amounts that it always has.
static void put_always(struct json_writer *w, const int64_t amounts[ARRAY_COUNT(always)])
{
    char text[40 + 4 * THOUSANDTHS_SIZE_MAX];
    char *at = text;
    at = write_thousandths(WRITE(at, "{\"cpus\":"), amounts[0]);
    at = write_thousandths(WRITE(at, ",\"disk\":"), amounts[1]);
    at = write_thousandths(WRITE(at, ",\"gpus\":"), amounts[2]);
    at = write_thousandths(WRITE(at, ",\"mem\":"), amounts[3]);
    json_raw(w, text, (size_t)(at - text));
}

void v0_put_resources(struct json_writer *w, const struct resources *resources)
{
    int64_t amounts[ARRAY_COUNT(always)] = {0};
    if (resources == NULL ||
        resources_sum_scalars(resources, always, ARRAY_COUNT(always), amounts)) {
        put_always(w, amounts);
        json_object_close(w);
        return;
    }
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct resource_summary *summaries = NULL;
    size_t count = resources_summarize(resources, arena, &summaries);
    memset(amounts, 0, sizeof(amounts));
    for (size_t i = 0; i < count; i++) {
        size_t index = always_index(summaries[i].name);
        if (index < ARRAY_COUNT(always) && !summaries[i].revocable &&
            summaries[i].type == MESOS__V1__VALUE__TYPE__SCALAR) {
            amounts[index] = summaries[i].scalar;
            summaries[i].name = NULL;
        }
    }
    put_always(w, amounts);
    for (size_t i = 0; i < count; i++) {
        if (summaries[i].name == NULL)
            continue;
        const char *name = summaries[i].name;
        char text[THOUSANDTHS_SIZE_MAX];
        json_key(w, summaries[i].revocable ? arena_printf(arena, "%s_revocable", name) : name);
        if (summaries[i].type == MESOS__V1__VALUE__TYPE__SCALAR)
            json_raw(w, text, (size_t)(write_thousandths(text, summaries[i].scalar) - text));
        else
            json_string(w, summaries[i].text);
    }
    json_object_close(w);
}

void v0_put_resource_messages(struct json_writer *w, Mesos__V1__Resource *const *messages,
                              size_t count)
{
    // Fast path: most tasks have only cpus, mem and disk, which are added up here.
    int64_t amounts[ARRAY_COUNT(always)] = {0};
    for (size_t i = 0; i < count; i++) {
        const Mesos__V1__Resource *m = messages[i];
        size_t index = always_index(m->name);
        if (index == ARRAY_COUNT(always) || m->type != MESOS__V1__VALUE__TYPE__SCALAR ||
            m->scalar == NULL || m->revocable != NULL) {
            struct resources *resources;
            if (resources_from_proto(messages, count, &resources, NULL) == 0) {
                v0_put_resources(w, resources);
                resources_free(resources);
            } else {
                v0_put_resources(w, NULL);
            }
            return;
        }
        amounts[index] += scalar_from_double(m->scalar->value);
    }
    put_always(w, amounts);
    json_object_close(w);
}

void v0_put_resources_full(struct json_writer *w, const struct resources *resources)
{
    if (resources_put_simple_json(resources, w))
        return;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Mesos__V1__Resource **messages = NULL;
    size_t count = resources_to_proto(resources, arena, RESOURCES_ENDPOINT_FORM, true, &messages);
    json_array_open(w);
    for (size_t i = 0; i < count; i++)
        wire_json_put(w, &messages[i]->base);
    json_array_close(w);
}

// ---- small pieces ----

// Writes a member only if its message is not NULL.
static void put_optional(struct json_writer *w, const char *key, const void *message)
{
    if (message != NULL) {
        json_key(w, key);
        wire_json_put(w, message);
    }
}

void v0_put_attributes(struct json_writer *w, Mesos__V1__Attribute *const *attributes, size_t count)
{
    AUTO_BUF struct buf text = BUF_INIT;
    json_object_open(w);
    for (size_t i = 0; i < count; i++) {
        const Mesos__V1__Attribute *a = attributes[i];
        json_key(w, a->name);
        if (a->type == MESOS__V1__VALUE__TYPE__SCALAR) {
            json_double(w, a->scalar == NULL ? 0 : a->scalar->value);
        } else {
            buf_clear(&text);
            attribute_put_text(a, &text);
            json_string_n(w, text.data == NULL ? "" : text.data, text.size);
        }
    }
    json_object_close(w);
}

void v0_put_labels(struct json_writer *w, const Mesos__V1__Labels *labels)
{
    json_array_open(w);
    for (size_t i = 0; labels != NULL && i < labels->n_labels; i++)
        wire_json_put(w, &labels->labels[i]->base);
    json_array_close(w);
}

void v0_put_labels_member(struct json_writer *w, const Mesos__V1__Labels *labels)
{
    if (labels != NULL) {
        JSON_KEY(w, "labels");
        v0_put_labels(w, labels);
    }
}

static void put_name_object(struct json_writer *w, const char *key, const char *name)
{
    json_key(w, key);
    json_object_open(w);
    JSON_KEY_STRING(w, "name", name);
    json_object_close(w);
}

void v0_put_domain(struct json_writer *w, const Mesos__V1__DomainInfo *domain)
{
    json_object_open(w);
    if (domain->fault_domain != NULL) {
        JSON_KEY(w, "fault_domain");
        json_object_open(w);
        put_name_object(w, "region", domain->fault_domain->region->name);
        put_name_object(w, "zone", domain->fault_domain->zone->name);
        json_object_close(w);
    }
    json_object_close(w);
}

static void put_texts(struct json_writer *w, char *const *texts, size_t count)
{
    json_array_open(w);
    for (size_t i = 0; i < count; i++)
        json_string(w, texts[i]);
    json_array_close(w);
}

void v0_put_command(struct json_writer *w, const Mesos__V1__CommandInfo *command)
{
    json_object_open(w);
    if (command != NULL) {
        if (command->has_shell)
            JSON_KEY_BOOL(w, "shell", command->shell);
        if (command->value != NULL)
            JSON_KEY_STRING(w, "value", command->value);
        JSON_KEY(w, "argv");
        put_texts(w, command->arguments, command->n_arguments);
        put_optional(w, "environment", command->environment);
        JSON_KEY(w, "uris");
        json_array_open(w);
        for (size_t i = 0; i < command->n_uris; i++) {
            json_object_open(w);
            JSON_KEY_STRING(w, "value", command->uris[i]->value);
            JSON_KEY_BOOL(w, "executable", command->uris[i]->executable);
            json_object_close(w);
        }
        json_array_close(w);
    }
    json_object_close(w);
}

void v0_put_master_info(struct json_writer *w, const Mesos__V1__MasterInfo *info)
{
    json_object_open(w);
    JSON_KEY_STRING(w, "id", info->id);
    JSON_KEY_STRING(w, "pid", info->pid);
    JSON_KEY_U64(w, "port", info->port);
    JSON_KEY_STRING(w, "hostname", info->hostname);
    if (info->domain != NULL) {
        JSON_KEY(w, "domain");
        v0_put_domain(w, info->domain);
    }
    json_object_close(w);
}

void v0_put_framework_capabilities(struct json_writer *w, const Mesos__V1__FrameworkInfo *info)
{
    json_array_open(w);
    for (size_t i = 0; i < info->n_capabilities; i++) {
        const Mesos__V1__FrameworkInfo__Capability *c = info->capabilities[i];
        const char *name =
            c->has_type
                ? wire_enum_name(&mesos__v1__framework_info__capability__type__descriptor, c->type)
                : NULL;
        if (name != NULL)
            json_string(w, name);
    }
    json_array_close(w);
}

// ---- tasks ----

// Writes a member only if its array of messages is not empty.
static void put_optional_list(struct json_writer *w, const char *key, const void *messages,
                              size_t count)
{
    if (count == 0)
        return;
    json_key(w, key);
    json_array_open(w);
    for (size_t i = 0; i < count; i++)
        wire_json_put(w, ((const ProtobufCMessage *const *)messages)[i]);
    json_array_close(w);
}

static void put_network_info(struct json_writer *w, const Mesos__V1__NetworkInfo *info)
{
    json_object_open(w);
    if (info->n_groups > 0) {
        JSON_KEY(w, "groups");
        put_texts(w, info->groups, info->n_groups);
    }
    v0_put_labels_member(w, info->labels);
    put_optional_list(w, "ip_addresses", info->ip_addresses, info->n_ip_addresses);
    if (info->name != NULL)
        JSON_KEY_STRING(w, "name", info->name);
    put_optional_list(w, "port_mappings", info->port_mappings, info->n_port_mappings);
    json_object_close(w);
}

void v0_put_container_status(struct json_writer *w, const Mesos__V1__ContainerStatus *status)
{
    json_object_open(w);
    put_optional(w, "container_id", status->container_id);
    if (status->n_network_infos > 0) {
        JSON_KEY(w, "network_infos");
        json_array_open(w);
        for (size_t i = 0; i < status->n_network_infos; i++)
            put_network_info(w, status->network_infos[i]);
        json_array_close(w);
    }
    put_optional(w, "cgroup_info", status->cgroup_info);
    json_object_close(w);
}

static const char *name_state(Mesos__V1__TaskState state)
{
    return wire_enum_name(&mesos__v1__task_state__descriptor, (int)state);
}

// Caches the names of states, since each task shows several.
static void put_state(struct json_writer *w, Mesos__V1__TaskState state)
{
    static _Thread_local struct {
        char text[32]; // with its quotes
        size_t size;
    } known[32];
    JSON_KEY(w, "state");
    if ((unsigned)state >= ARRAY_COUNT(known)) {
        json_string(w, name_state(state));
        return;
    }
    if (known[state].size == 0) {
        const char *name = name_state(state);
        known[state].size = (size_t)text_format(known[state].text, sizeof(known[state].text),
                                                "\"%s\"", name != NULL ? name : "");
    }
    json_raw(w, known[state].text, known[state].size);
}

void v0_put_status(struct json_writer *w, const struct v0_status *status)
{
    const Mesos__V1__TaskStatus *more = status->more;
    json_object_open(w);
    put_state(w, status->state);
    JSON_KEY_DOUBLE(w, "timestamp", status->timestamp);
    if (more != NULL)
        v0_put_labels_member(w, more->labels);
    if (more != NULL && more->container_status != NULL) {
        JSON_KEY(w, "container_status");
        v0_put_container_status(w, more->container_status);
    }
    if (status->has_healthy)
        JSON_KEY_BOOL(w, "healthy", status->healthy);
    json_object_close(w);
}

struct v0_status v0_status_of(const Mesos__V1__TaskStatus *status)
{
    return (struct v0_status){
        .state = status->state,
        .timestamp = status->has_timestamp ? status->timestamp : 0,
        .has_healthy = status->has_healthy,
        .healthy = status->healthy,
        .more = status,
    };
}

// The role to which the resources are allocated. Those of one task or executor all have the same.
static const char *role_of(Mesos__V1__Resource *const *resources, size_t count)
{
    bool has_role = count > 0 && resources[0]->allocation_info != NULL &&
                    resources[0]->allocation_info->role != NULL;
    return has_role ? resources[0]->allocation_info->role : "";
}

static void put_limits(struct json_writer *w, const Mesos__V1__Task *task)
{
    JSON_KEY(w, "limits");
    json_object_open(w);
    for (size_t i = 0; i < task->n_limits; i++)
        json_key_double(w, task->limits[i]->key, task->limits[i]->value->value);
    json_object_close(w);
}

void v0_put_task(struct json_writer *w, const struct v0_task *t)
{
    json_object_open(w);
    JSON_KEY_STRING(w, "id", t->id);
    JSON_KEY_STRING(w, "name", t->name);
    JSON_KEY_STRING(w, "framework_id", t->framework_id);
    JSON_KEY_STRING(w, "executor_id", t->executor_id);
    JSON_KEY_STRING(w, "slave_id", t->agent_id);
    put_state(w, t->state);
    JSON_KEY(w, "resources");
    if (t->resources != NULL)
        json_raw(w, t->resources->data, t->resources->size);
    else
        v0_put_resource_messages(w, t->more->resources, t->more->n_resources);
    if (t->more != NULL && t->more->n_limits > 0)
        put_limits(w, t->more);
    JSON_KEY_STRING(w, "role", t->role);
    JSON_KEY(w, "statuses");
    json_array_open(w);
    for (size_t i = 0; i < t->status_count; i++)
        v0_put_status(w, &t->statuses[i]);
    json_array_close(w);
    if (t->more != NULL) {
        if (t->more->user != NULL)
            JSON_KEY_STRING(w, "user", t->more->user);
        v0_put_labels_member(w, t->more->labels);
        put_optional(w, "discovery", t->more->discovery);
        put_optional(w, "container", t->more->container);
        put_optional(w, "health_check", t->more->health_check);
    }
    json_object_close(w);
}

struct v0_task v0_task_of(const Mesos__V1__Task *task, struct arena *arena)
{
    struct v0_status *statuses = arena_calloc(arena, task->n_statuses + 1, sizeof(*statuses));
    for (size_t i = 0; i < task->n_statuses; i++)
        statuses[i] = v0_status_of(task->statuses[i]);
    return (struct v0_task){
        .id = task->task_id->value,
        .name = task->name,
        .framework_id = task->framework_id->value,
        .executor_id = task->executor_id != NULL ? task->executor_id->value : NULL,
        .agent_id = task->agent_id->value,
        .role = role_of(task->resources, task->n_resources),
        .state = task->state,
        .statuses = statuses,
        .status_count = task->n_statuses,
        .more = task,
    };
}

void v0_put_executor_members(struct json_writer *w, const Mesos__V1__ExecutorInfo *info)
{
    JSON_KEY_STRING(w, "executor_id", info->executor_id->value);
    JSON_KEY_STRING(w, "name", info->name);
    JSON_KEY_STRING(w, "framework_id", info->framework_id == NULL ? "" : info->framework_id->value);
    JSON_KEY(w, "command");
    v0_put_command(w, info->command);
    JSON_KEY(w, "resources");
    v0_put_resource_messages(w, info->resources, info->n_resources);
    if (info->n_resources > 0)
        JSON_KEY_STRING(w, "role", role_of(info->resources, info->n_resources));
    v0_put_labels_member(w, info->labels);
    if (info->has_type) {
        json_key_string(
            w, "type",
            wire_enum_name(&mesos__v1__executor_info__type__descriptor, (int)info->type));
    }
}

void v0_put_offer(struct json_writer *w, const Mesos__V1__Offer *offer)
{
    json_object_open(w);
    JSON_KEY_STRING(w, "id", offer->id->value);
    JSON_KEY_STRING(w, "framework_id", offer->framework_id->value);
    JSON_KEY(w, "allocation_info");
    if (offer->allocation_info != NULL) {
        wire_json_put(w, &offer->allocation_info->base);
    } else {
        json_object_open(w);
        json_object_close(w);
    }
    JSON_KEY_STRING(w, "slave_id", offer->agent_id->value);
    JSON_KEY(w, "resources");
    v0_put_resource_messages(w, offer->resources, offer->n_resources);
    json_object_close(w);
}
