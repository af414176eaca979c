// SPDX-License-Identifier: Apache-2.0

#include "masterd/views/v0.h"

#include <string.h>

#include "allocator/withheld.h"
#include "api/v0_json.h"
#include "base/check.h"
#include "base/codes.h"
#include "base/log.h"
#include "master/gpus.h"
#include "model/broken_parts.h"
#include "model/framework.h"
#include "model/node_name.h"
#include "model/task_details.h"
#include "wire/raw.h"
#include "wire/wire.h"

static void *decode(struct arena *arena, const ProtobufCMessageDescriptor *descriptor,
                    const struct packed *packed)
{
    ProtobufCMessage *message;
    int r = wire_decode_own(descriptor, arena, packed->data, packed->size, NULL, &message, NULL);
    CHECK(r == 0); // the core encoded it
    return message;
}

// The id messages point into the record: nothing writes to them.
static char *borrow(const char *text)
{
    return (char *)(uintptr_t)text;
}

// Field numbers of TaskStatus.
enum { STATE = 2, TIMESTAMP = 6, HEALTHY = 8, LABELS = 12, CONTAINER_STATUS = 13 };

double master_v0_status_time(const struct packed *status)
{
    const uint8_t *at = status->data, *end = at + status->size;
    double time = 0;
    while (at < end) {
        struct wire_field field;
        CHECK(wire_take_field(&at, end, &field) == NULL); // the core encoded it
        if (field.id == TIMESTAMP) {
            memcpy(&time, &field.number, sizeof(time));
            break;
        }
    }
    return time;
}

// Reads state, time and health straight from an encoded status. Returns false if it has more that
// v0 shows; then it must be decoded.
static bool pick_status(const struct packed *packed, struct v0_status *status)
{
    const uint8_t *at = packed->data, *end = at + packed->size;
    while (at < end) {
        struct wire_field field;
        CHECK(wire_take_field(&at, end, &field) == NULL); // the core encoded it
        switch (field.id) {
        case STATE:
            status->state = (Mesos__V1__TaskState)field.number;
            break;
        case TIMESTAMP:
            memcpy(&status->timestamp, &field.number, sizeof(status->timestamp));
            break;
        case HEALTHY:
            status->has_healthy = true;
            status->healthy = field.number != 0;
            break;
        case LABELS:
        case CONTAINER_STATUS:
            return false;
        default:
            break;
        }
    }
    return true;
}

// `executor_id` names the task's executor. For a command task that is the task's id.
static Mesos__V1__TaskStatus *decode_status(struct arena *arena, const Mesos__V1__Task *task,
                                            Mesos__V1__ExecutorID *executor_id,
                                            const struct packed *packed)
{
    Mesos__V1__TaskStatus *status = decode(arena, &mesos__v1__task_status__descriptor, packed);
    bool is_masters =
        status->has_source && status->source == MESOS__V1__TASK_STATUS__SOURCE__SOURCE_MASTER;
    status->task_id = task->task_id;
    status->agent_id = task->agent_id;
    status->executor_id = is_masters ? task->executor_id : executor_id;
    return status;
}

// A Task with only the fields that the record keeps encoded.
static Mesos__V1__Task *make_details(struct arena *arena, const struct task *t)
{
    Mesos__V1__Task *task = WIRE_NEW(arena, Mesos__V1__Task, mesos__v1__task);
    struct error err;
    if (task_details_put(task, arena, t->details, t->details_size, &err) < 0)
        log_debug("Task %s is shown without details, since those that agent %s gave are unsound: "
                  "%s",
                  t->id, t->agent_id, err.text);
    return task;
}

// A Task without its resources.
static Mesos__V1__Task *make_task(struct arena *arena, const struct task *t)
{
    Mesos__V1__Task *task = make_details(arena, t);
    task->name = borrow(t->name);
    task->task_id = WIRE_NEW(arena, Mesos__V1__TaskID, mesos__v1__task_id);
    task->task_id->value = borrow(t->id);
    task->framework_id = WIRE_NEW(arena, Mesos__V1__FrameworkID, mesos__v1__framework_id);
    task->framework_id->value = t->framework->id;
    task->agent_id = WIRE_NEW(arena, Mesos__V1__AgentID, mesos__v1__agent_id);
    task->agent_id->value = borrow(t->agent_id);
    Mesos__V1__ExecutorID *executor_id =
        WIRE_NEW(arena, Mesos__V1__ExecutorID, mesos__v1__executor_id);
    executor_id->value = borrow(t->executor_id != NULL ? t->executor_id : t->id);
    if (t->executor_id != NULL)
        task->executor_id = executor_id;
    task->state = t->state;
    task->statuses = arena_calloc(arena, t->status_count + 1, sizeof(*task->statuses));
    for (uint32_t i = 0; i < t->status_count; i++)
        task->statuses[task->n_statuses++] =
            decode_status(arena, task, executor_id, t->statuses[i]);
    if (t->has_update) {
        task->has_status_update_state = true;
        task->status_update_state = t->update_state;
        task->has_status_update_uuid = true;
        task->status_update_uuid.len = UUID_SIZE;
        task->status_update_uuid.data = arena_dup(arena, t->update_uuid, UUID_SIZE);
    }
    return task;
}

Mesos__V1__Task *master_v0_task(struct arena *arena, const struct task *t)
{
    Mesos__V1__Task *task = make_task(arena, t);
    task->n_resources =
        resources_to_proto(t->resources, arena, RESOURCES_NEW_FORM, true, &task->resources);
    return task;
}

Mesos__V1__ExecutorInfo *master_v0_executor(struct arena *arena, const struct executor *e)
{
    return decode(arena, &mesos__v1__executor_info__descriptor, e->info);
}

// ---- agents ----

static void put_agent_info_members(struct json_writer *w, const Mesos__V1__AgentInfo *info)
{
    JSON_KEY_STRING(w, "id", info->id->value);
    JSON_KEY_STRING(w, "hostname", info->hostname);
    JSON_KEY_I64(w, "port", info->has_port ? info->port : 5051);
    JSON_KEY(w, "attributes");
    v0_put_attributes(w, info->attributes, info->n_attributes);
    if (info->domain != NULL) {
        JSON_KEY(w, "domain");
        v0_put_domain(w, info->domain);
    }
}

static void put_resources(struct json_writer *w, const char *key, const struct resources *r)
{
    json_key(w, key);
    v0_put_resources(w, r);
}

static void put_reserved(struct json_writer *w, const struct resources *total, struct arena *arena,
                         bool full)
{
    const char **roles;
    size_t count = resources_reserved_roles(total, arena, &roles);
    json_object_open(w);
    for (size_t i = 0; i < count; i++) {
        AUTO_RESOURCES struct resources *reserved = resources_reserved(total, roles[i]);
        json_key(w, roles[i]);
        if (full)
            v0_put_resources_full(w, reserved);
        else
            v0_put_resources(w, reserved);
    }
    json_object_close(w);
}

static void put_text(struct json_writer *w, const struct buf *text)
{
    json_raw(w, text->data, text->size);
}

static void put_full(struct json_writer *w, struct v0_texts *texts, const struct agent *a,
                     const struct resources *unreserved, struct arena *arena)
{
    JSON_KEY(w, "reserved_resources_full");
    put_reserved(w, a->total, arena, true);
    JSON_KEY(w, "unreserved_resources_full");
    put_text(w, v0_texts_resources_full(texts, unreserved));
    JSON_KEY(w, "used_resources_full");
    put_text(w, v0_texts_resources_full(texts, a->used));
    JSON_KEY(w, "offered_resources_full");
    put_text(w, v0_texts_resources_full(texts, a->offered));
}

// Unlike Mesos, this also shows when the agent becomes unavailable.
static void put_drain(struct json_writer *w, const struct agent *a, struct arena *arena)
{
    const struct deactivation *d = map_get(&a->master->deactivations, a->id);
    const Mesos__V1__DrainInfo *info = d != NULL ? master_deactivation_drain_info(d, arena) : NULL;
    const struct machine *machine = master_agent_machine(a);
    if (machine != NULL) {
        JSON_KEY(w, "unavailability");
        wire_json_put(w, &machine->unavailability->base);
    }
    if (info == NULL)
        return;
    JSON_KEY(w, "drain_info");
    wire_json_put(w, &info->base);
    if (d->drain_started != 0)
        JSON_KEY_DOUBLE(w, "estimated_drain_start_time_seconds",
                        master_v0_seconds(d->drain_started));
}

static void put_agent_resources(struct json_writer *w, struct v0_texts *texts,
                                const struct agent *a, const struct resources *unreserved,
                                struct arena *arena)
{
    JSON_KEY(w, "resources");
    put_text(w, v0_texts_resources(texts, a->total));
    JSON_KEY(w, "used_resources");
    put_text(w, v0_texts_resources(texts, a->used));
    JSON_KEY(w, "offered_resources");
    put_text(w, v0_texts_resources(texts, a->offered));
    JSON_KEY(w, "reserved_resources");
    put_reserved(w, a->total, arena, false);
    JSON_KEY(w, "unreserved_resources");
    put_text(w, v0_texts_resources(texts, unreserved));
}

static void put_obstacle(struct json_writer *w, const struct agent *a)
{
    JSON_KEY_STRING(w, "obstacle", a->obstacle);
    JSON_KEY_STRING(w, "obstacle_code", code_name(a->obstacle_cause));
}

static void put_gpus(struct json_writer *w, const struct agent *a)
{
    if (a->gpus == NULL)
        return;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const Meseta__Link__Gpus *report = master_gpus_of(a, arena);
    JSON_KEY(w, "gpu_devices");
    json_array_open(w);
    for (size_t i = 0; report != NULL && i < report->n_gpus; i++)
        wire_json_put(w, &report->gpus[i]->base);
    json_array_close(w);
}

// A failed GPU is withheld once no task holds it.
static void put_failed_gpus(struct json_writer *w, const struct agent *a, struct arena *arena)
{
    const Meseta__Link__Gpus *report = master_gpus_of(a, arena);
    size_t failed = 0;
    for (size_t i = 0; report != NULL && i < report->n_gpus; i++)
        failed += report->gpus[i]->failure != NULL;
    if (failed == 0)
        return;
    JSON_KEY_U64(w, "failed_gpus", failed);
    JSON_KEY_I64(w, "withheld_gpus",
                 broken_parts_gpu_count(allocator_withheld(a->master->allocator, a->id)));
}

void master_v0_put_agent_members(struct json_writer *w, struct v0_texts *texts,
                                 const struct agent *a, bool full)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    put_agent_info_members(w, a->info);
    JSON_KEY_STRING(w, "pid", a->pid);
    JSON_KEY_DOUBLE(w, "registered_time", master_v0_seconds(a->registered));
    if (a->reregistered != 0)
        JSON_KEY_DOUBLE(w, "reregistered_time", master_v0_seconds(a->reregistered));
    AUTO_RESOURCES struct resources *rest =
        resources_are_simple(a->total) ? NULL : resources_unreserved(a->total);
    const struct resources *unreserved = rest != NULL ? rest : a->total;
    put_agent_resources(w, texts, a, unreserved, arena);
    JSON_KEY_BOOL(w, "active", a->active);
    JSON_KEY_BOOL(w, "deactivated", master_agent_is_deactivated(a));
    if (a->obstacle != NULL && !master_agent_is_deactivated(a)) // else "deactivated" says why
        put_obstacle(w, a);
    JSON_KEY_STRING(w, "version", a->version);
    if (a->is_mesos)
        JSON_KEY_STRING(w, "kind", "mesos");
    if (a->runs_oci)
        JSON_KEY_BOOL(w, "runs_oci", true);
    JSON_KEY(w, "capabilities");
    json_array_open(w);
    for (size_t i = 0; i < a->capability_count; i++) {
        const char *name = wire_enum_name(&mesos__v1__agent_info__capability__type__descriptor,
                                          (int)a->capabilities[i]->type);
        if (a->capabilities[i]->has_type && name != NULL)
            json_string(w, name);
    }
    json_array_close(w);
    put_drain(w, a, arena);
    if (full) {
        put_full(w, texts, a, unreserved, arena);
        put_gpus(w, a);
    }
}

void master_v0_put_brief_agent(struct json_writer *w, struct v0_texts *texts, const struct agent *a,
                               const struct resources *used, bool has_tasks)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    json_object_open(w);
    put_agent_info_members(w, a->info);
    JSON_KEY_STRING(w, "pid", a->pid);
    JSON_KEY_BOOL(w, "active", a->active);
    if (master_agent_is_deactivated(a))
        JSON_KEY_BOOL(w, "deactivated", true);
    else if (a->obstacle != NULL)
        put_obstacle(w, a);
    if (a->channel == NULL) // its obstacle may be outdated
        JSON_KEY_BOOL(w, "disconnected", true);
    // Whoever waits for a closed agent to be empty must not be misled, as by a drain's state.
    if (has_tasks && (master_agent_is_deactivated(a) || a->obstacle != NULL))
        JSON_KEY_BOOL(w, "has_tasks", true);
    if (a->runs_oci)
        JSON_KEY_BOOL(w, "runs_oci", true);
    if (a->runs_oci && a->has_bridge)
        JSON_KEY_BOOL(w, "has_bridge", true);
    if (a->has_overlay)
        JSON_KEY_BOOL(w, "has_private_networks", true);
    if (a->shares_gpus)
        JSON_KEY_BOOL(w, "shares_gpus", true);
    if (a->broken_parts != 0)
        JSON_KEY_STRING(w, "broken_parts", broken_parts_text(arena, a->broken_parts));
    put_failed_gpus(w, a, arena);
    put_drain(w, a, arena);
    JSON_KEY(w, "resources");
    put_text(w, v0_texts_resources(texts, a->total));
    JSON_KEY(w, "used_resources");
    put_text(w, v0_texts_resources(texts, used));
    if (!resources_are_simple(a->total)) {
        AUTO_RESOURCES struct resources *unreserved = resources_unreserved(a->total);
        JSON_KEY(w, "reserved_resources_full");
        put_reserved(w, a->total, arena, true);
        JSON_KEY(w, "unreserved_resources_full");
        put_text(w, v0_texts_resources_full(texts, unreserved));
        JSON_KEY(w, "used_resources_full");
        put_text(w, v0_texts_resources_full(texts, used));
    }
    json_object_close(w);
}

void master_v0_put_unreachable_agent(struct json_writer *w, const struct master *m,
                                     const struct unreachable_agent *u)
{
    json_object_open(w);
    JSON_KEY_STRING(w, "id", u->id);
    if (u->hostname != NULL)
        JSON_KEY_STRING(w, "hostname", u->hostname);
    if (u->pid != NULL)
        JSON_KEY_STRING(w, "pid", u->pid);
    if (master_agent_owner(m, u->id) != NULL) {
        JSON_KEY(w, "attributes");
        json_object_open(w);
        JSON_KEY_STRING(w, NODE_NAME_ATTRIBUTE, master_agent_owner(m, u->id));
        json_object_close(w);
    }
    JSON_KEY_DOUBLE(w, "unreachable_time", master_v0_seconds(u->since_ns));
    json_object_close(w);
}

void master_v0_put_recovered_agent(struct json_writer *w, const struct recovered_agent *r)
{
    json_object_open(w);
    put_agent_info_members(w, r->info);
    json_object_close(w);
}

// ---- frameworks ----

void master_v0_put_framework_summary_members(struct json_writer *w, const struct framework *f)
{
    JSON_KEY_STRING(w, "id", f->id);
    JSON_KEY_STRING(w, "name", f->info->name);
    const char *driver = master_driver_address(f);
    if (driver != NULL)
        JSON_KEY_STRING(w, "pid", driver);
    AUTO_RESOURCES struct resources *used = master_framework_used(f);
    AUTO_RESOURCES struct resources *offered = master_framework_offered(f);
    put_resources(w, "used_resources", used);
    put_resources(w, "offered_resources", offered);
    JSON_KEY(w, "capabilities");
    v0_put_framework_capabilities(w, f->info);
    JSON_KEY_STRING(w, "hostname", f->info->hostname);
    JSON_KEY_STRING(w, "webui_url", f->info->webui_url);
    JSON_KEY_BOOL(w, "active", f->active);
    JSON_KEY_BOOL(w, "connected", f->subscriber != NULL);
    JSON_KEY_BOOL(w, "recovered", f->recovered);
}

void master_v0_put_task(struct json_writer *w, struct v0_texts *texts, struct arena *arena,
                        const struct task *t)
{
    arena_reset(arena);
    struct v0_status *statuses = arena_alloc(arena, (t->status_count + 1) * sizeof(*statuses));
    for (uint32_t i = 0; i < t->status_count; i++) {
        statuses[i] = (struct v0_status){0};
        if (!pick_status(t->statuses[i], &statuses[i]))
            statuses[i] =
                v0_status_of(decode(arena, &mesos__v1__task_status__descriptor, t->statuses[i]));
    }
    const struct v0_task shown = {
        .id = t->id,
        .name = t->name,
        .framework_id = t->framework->id,
        .executor_id = t->executor_id,
        .agent_id = t->agent_id,
        .role = resources_role(t->resources),
        .state = t->state,
        .resources = v0_texts_resources(texts, t->resources),
        .statuses = statuses,
        .status_count = t->status_count,
        .more = t->details != NULL ? make_details(arena, t) : NULL,
    };
    v0_put_task(w, &shown);
}

void master_v0_put_offer(struct json_writer *w, struct arena *arena, const struct offer *o)
{
    arena_reset(arena);
    Mesos__V1__OfferID id = MESOS__V1__OFFER_ID__INIT;
    id.value = borrow(o->id);
    Mesos__V1__FrameworkID framework_id = MESOS__V1__FRAMEWORK_ID__INIT;
    framework_id.value = o->framework->id;
    Mesos__V1__AgentID agent_id = MESOS__V1__AGENT_ID__INIT;
    agent_id.value = o->agent->id;
    Mesos__V1__Resource__AllocationInfo allocation = MESOS__V1__RESOURCE__ALLOCATION_INFO__INIT;
    allocation.role = o->role;
    Mesos__V1__Offer offer = MESOS__V1__OFFER__INIT;
    offer.id = &id;
    offer.framework_id = &framework_id;
    offer.agent_id = &agent_id;
    offer.hostname = o->agent->info->hostname;
    offer.allocation_info = &allocation;
    offer.n_resources =
        resources_to_proto(o->resources, arena, RESOURCES_NEW_FORM, true, &offer.resources);
    v0_put_offer(w, &offer);
}

void master_v0_put_executor(struct json_writer *w, struct arena *arena, const struct executor *e)
{
    arena_reset(arena);
    json_object_open(w);
    v0_put_executor_members(w, master_v0_executor(arena, e));
    JSON_KEY_STRING(w, "slave_id", e->agent->id);
    json_object_close(w);
}

static void put_roles(struct json_writer *w, const struct framework *f)
{
    if (!FRAMEWORK_HAS(f->capabilities, MULTI_ROLE)) {
        JSON_KEY_STRING(w, "role", f->role_count > 0 ? f->roles[0] : "*");
        return;
    }
    JSON_KEY(w, "roles");
    json_array_open(w);
    for (size_t i = 0; i < f->role_count; i++)
        json_string(w, f->roles[i]);
    json_array_close(w);
}

void master_v0_put_framework_members(struct json_writer *w, const struct framework *f)
{
    master_v0_put_framework_summary_members(w, f);
    JSON_KEY_STRING(w, "user", f->info->user);
    JSON_KEY_DOUBLE(w, "failover_timeout",
                    f->info->has_failover_timeout ? f->info->failover_timeout : 0);
    JSON_KEY_BOOL(w, "checkpoint", f->info->has_checkpoint && f->info->checkpoint);
    JSON_KEY_DOUBLE(w, "registered_time", master_v0_seconds(f->registered));
    JSON_KEY_DOUBLE(w, "unregistered_time", master_v0_seconds(f->unregistered));
    if (f->info->principal != NULL)
        JSON_KEY_STRING(w, "principal", f->info->principal);
    AUTO_RESOURCES struct resources *sum = master_framework_used(f);
    AUTO_RESOURCES struct resources *offered = master_framework_offered(f);
    resources_add(sum, offered);
    put_resources(w, "resources", sum);
    if (f->registered != f->reregistered)
        JSON_KEY_DOUBLE(w, "reregistered_time", master_v0_seconds(f->reregistered));
    put_roles(w, f);
}

void master_v0_put_framework_last_members(struct json_writer *w, const struct framework *f,
                                          bool with_labels)
{
    v0_put_labels_member(w, with_labels ? f->info->labels : NULL);
    JSON_KEY(w, "offer_constraints");
    if (f->offer_constraints != NULL) {
        wire_json_put(w, &f->offer_constraints->base);
    } else {
        json_object_open(w);
        json_object_close(w);
    }
}
