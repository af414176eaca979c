// SPDX-License-Identifier: Apache-2.0

#include "world_master.h"

#include <stdio.h>
#include <string.h>

#include "../model/allocation.h"
#include "base/check.h"
#include "base/text.h"
#include "model/attributes.h"
#include "model/image_report.h"
#include "model/lease.h"
#include "model/operation.h"
#include "model/task_state.h"
#include "model/validate.h"
#include "wire/shape.h"
#include "wire/wire.h"

#define TASK(NAME) MESOS__V1__TASK_STATE__TASK_##NAME
#define CALL(NAME) MESOS__V1__SCHEDULER__CALL__TYPE__##NAME
#define EVENT(NAME) MESOS__V1__SCHEDULER__EVENT__TYPE__##NAME

// ---- events and calls ----

static void send(struct world *w, Mesos__V1__Scheduler__Event *event,
                 Mesos__V1__Scheduler__Event__Type type)
{
    event->has_type = true;
    event->type = type;
    marathon_take_event(w->core, event, w->now);
}

static Mesos__V1__Unavailability *make_window(const struct world_agent *agent, struct arena *arena)
{
    if (agent->window_length == 0)
        return NULL;
    Mesos__V1__Unavailability *window =
        WIRE_NEW(arena, Mesos__V1__Unavailability, mesos__v1__unavailability);
    window->start = WIRE_NEW(arena, Mesos__V1__TimeInfo, mesos__v1__time_info);
    window->start->nanoseconds = agent->window_start;
    window->duration = WIRE_NEW(arena, Mesos__V1__DurationInfo, mesos__v1__duration_info);
    window->duration->nanoseconds = agent->window_length;
    return window;
}

// Sends the agent's inverse offer, or rescinds it.
static void tell_window(struct world *w, struct world_agent *agent, bool is_rescinded)
{
    Mesos__V1__Scheduler__Event event = MESOS__V1__SCHEDULER__EVENT__INIT;
    Mesos__V1__Scheduler__Event__InverseOffers all =
        MESOS__V1__SCHEDULER__EVENT__INVERSE_OFFERS__INIT;
    Mesos__V1__Scheduler__Event__RescindInverseOffer rescind =
        MESOS__V1__SCHEDULER__EVENT__RESCIND_INVERSE_OFFER__INIT;
    Mesos__V1__InverseOffer one = MESOS__V1__INVERSE_OFFER__INIT, *list = &one;
    Mesos__V1__OfferID id = MESOS__V1__OFFER_ID__INIT;
    Mesos__V1__AgentID agent_id = MESOS__V1__AGENT_ID__INIT;
    if (agent->window_length == 0)
        return;
    id.value = agent_id.value = agent->name;
    one.id = rescind.inverse_offer_id = &id;
    one.agent_id = &agent_id;
    one.unavailability = make_window(agent, w->arena);
    all.inverse_offers = &list;
    all.n_inverse_offers = 1;
    event.inverse_offers = &all;
    event.rescind_inverse_offer = &rescind;
    send(w, &event, is_rescinded ? EVENT(RESCIND_INVERSE_OFFER) : EVENT(INVERSE_OFFERS));
}

void world_set_window(struct world *w, unsigned agent, int64_t in_s, int64_t length_s)
{
    tell_window(w, &w->agents[agent], true);
    w->agents[agent].window_start = w->now.wall + in_s * NS_PER_S;
    w->agents[agent].window_length = length_s * NS_PER_S;
    tell_window(w, &w->agents[agent], false);
}

static void confirm_operation(struct world *w, const struct world_agent *agent)
{
    Mesos__V1__Scheduler__Event event = MESOS__V1__SCHEDULER__EVENT__INIT;
    Mesos__V1__Scheduler__Event__UpdateOperationStatus update =
        MESOS__V1__SCHEDULER__EVENT__UPDATE_OPERATION_STATUS__INIT;
    Mesos__V1__OperationStatus status = MESOS__V1__OPERATION_STATUS__INIT;
    Mesos__V1__OperationID id = MESOS__V1__OPERATION_ID__INIT;
    id.value = agent->operation_id;
    status.operation_id = &id;
    status.state = MESOS__V1__OPERATION_STATE__OPERATION_FINISHED;
    update.status = &status;
    event.update_operation_status = &update;
    send(w, &event, EVENT(UPDATE_OPERATION_STATUS));
}

void world_connect(struct world *w)
{
    Mesos__V1__Scheduler__Event event = MESOS__V1__SCHEDULER__EVENT__INIT;
    Mesos__V1__Scheduler__Event__Subscribed subscribed =
        MESOS__V1__SCHEDULER__EVENT__SUBSCRIBED__INIT;
    Mesos__V1__FrameworkID id = MESOS__V1__FRAMEWORK_ID__INIT;
    id.value = (char *)(uintptr_t)"F";
    subscribed.framework_id = &id;
    event.subscribed = &subscribed;
    send(w, &event, EVENT(SUBSCRIBED));
    for (size_t i = 0; i < w->agent_count; i++)
        tell_window(w, &w->agents[i], false);
    for (size_t i = 0; i < w->agent_count; i++)
        if (w->agents[i].operation_id != NULL)
            confirm_operation(w, &w->agents[i]);
    map_clear(&w->refused);
    w->is_connected = w->wants_offers = true;
    w->takes_gpus = marathon_takes_gpus(w->core);
    w->role_count = marathon_roles(w->core, w->arena, &w->roles);
}

static void send_status(struct world *w, const struct world_task *task, const char *id,
                        Mesos__V1__TaskState state, const bool *healthy)
{
    Mesos__V1__Scheduler__Event event = MESOS__V1__SCHEDULER__EVENT__INIT;
    Mesos__V1__Scheduler__Event__Update update = MESOS__V1__SCHEDULER__EVENT__UPDATE__INIT;
    Mesos__V1__TaskStatus status = MESOS__V1__TASK_STATUS__INIT;
    Mesos__V1__TaskID task_id = MESOS__V1__TASK_ID__INIT;
    Mesos__V1__AgentID agent_id = MESOS__V1__AGENT_ID__INIT;
    if (!w->is_connected)
        return;
    task_id.value = (char *)(uintptr_t)id;
    status.task_id = &task_id;
    status.state = state;
    status.has_timestamp = w->status_time_s != 0 && state != TASK(UNREACHABLE);
    status.timestamp = w->status_time_s;
    if (task != NULL) {
        agent_id.value = w->agents[task->agent].name;
        status.agent_id = &agent_id;
        status.has_uuid = true;
        status.uuid = (ProtobufCBinaryData){16, (uint8_t *)(uintptr_t)"0123456789abcdef"};
    }
    if (w->is_exact && w->is_answering) {
        status.has_uuid = false;
        status.has_reason = true;
        status.reason = MESOS__V1__TASK_STATUS__REASON__REASON_RECONCILIATION;
    } else if (task != NULL) {
        status.has_uuid = !w->is_exact || task->is_over; // only ends are repeated
        status.message = (char *)(uintptr_t)task->message;
        status.has_meseta_cause = task->cause != 0;
        status.meseta_cause = task->cause;
        status.has_reason = task->reason != 0;
        status.reason = (Mesos__V1__TaskStatus__Reason)task->reason;
        status.has_source =
            status.reason == MESOS__V1__TASK_STATUS__REASON__REASON_AGENT_REREGISTERED ||
            status.reason == MESOS__V1__TASK_STATUS__REASON__REASON_RECONCILIATION;
        status.source = MESOS__V1__TASK_STATUS__SOURCE__SOURCE_MASTER;
    }
    if (healthy != NULL) {
        status.has_healthy = true;
        status.healthy = *healthy;
    }
    if (task != NULL && task->is_over) {
        update.has_used_cpu_seconds = update.has_used_mem_mb = task->cpu_seconds > 0;
        update.used_cpu_seconds = task->cpu_seconds;
        update.used_mem_mb = task->mem_mb;
    }
    Mesos__V1__Label digest = MESOS__V1__LABEL__INIT, check = MESOS__V1__LABEL__INIT;
    Mesos__V1__Label volumes = MESOS__V1__LABEL__INIT;
    Mesos__V1__Label *all[3] = {&digest};
    Mesos__V1__Labels labels = MESOS__V1__LABELS__INIT;
    if (task != NULL && task->digest != NULL) {
        digest.key = (char *)(uintptr_t)IMAGE_DIGEST_LABEL;
        digest.value = (char *)(uintptr_t)task->digest;
        check.key = check.value = (char *)(uintptr_t)IMAGE_CHECK_LABEL;
        volumes.key = (char *)(uintptr_t)IMAGE_VOLUMES_LABEL;
        volumes.value = (char *)(uintptr_t)task->image_volumes;
        labels.labels = all;
        labels.n_labels = 1;
        if (task->has_image_check)
            all[labels.n_labels++] = &check;
        if (task->image_volumes != NULL)
            all[labels.n_labels++] = &volumes;
        status.labels = &labels;
    }
    if (task != NULL && task->message != NULL && state == TASK(STAGING) && !w->is_answering)
        status.source = MESOS__V1__TASK_STATUS__SOURCE__SOURCE_AGENT;
    update.status = &status;
    event.update = &update;
    send(w, &event, EVENT(UPDATE));
}

// Filters hold no more: the agent has something new.
static void note_change(struct world *w, unsigned agent)
{
    MAP_FOREACH (&w->refused, entry)
        if (text_starts_with(entry->key, w->agents[agent].name))
            map_remove(&w->refused, entry->key);
}

static void finish(struct world *w, struct world_task *task, Mesos__V1__TaskState state)
{
    AUTO_RESOURCES struct resources *used = NULL;
    assert_int_equal(
        resources_from_proto(task->info->resources, task->info->n_resources, &used, NULL), 0);
    resources_add(w->agents[task->agent].left, used);
    note_change(w, task->agent);
    task->is_over = true;
    task->state = state;
    // With one that did not finish go the others.
    for (size_t i = 0; i < w->task_count && task->group != 0 && state != TASK(FINISHED); i++)
        if (w->tasks[i].group == task->group)
            w->tasks[i].is_killed = true;
    send_status(w, task, task->id, state, NULL);
}

static void launch(struct world *w, unsigned agent, const Mesos__V1__TaskInfo *info)
{
    AUTO_RESOURCES struct resources *used = NULL;
    const struct world_task *twin = text_starts_with(info->task_id->value, "Run.")
                                        ? master_find_task(w, info->task_id->value)
                                        : NULL;
    if (twin != NULL && !twin->is_over && !w->agents[twin->agent].is_away) {
        const struct world_task refused = {.agent = agent,
                                           .message = "Task has duplicate ID",
                                           .reason =
                                               MESOS__V1__TASK_STATUS__REASON__REASON_TASK_INVALID};
        w->refused_ids++;
        send_status(w, &refused, twin->id, TASK(ERROR), NULL);
        return;
    }
    assert_true(w->task_count < WORLD_TASKS_MAX);
    struct world_task *task = &w->tasks[w->task_count++];
    *task = (struct world_task){
        .id = arena_strdup(w->arena, info->task_id->value),
        .app = arena_strdup(w->arena, info->name),
        .agent = agent,
        .info = WIRE_COPY(w->arena, Mesos__V1__TaskInfo, info),
        .state = TASK(STAGING),
    };
    assert_int_equal(resources_from_proto(info->resources, info->n_resources, &used, NULL), 0);
    assert_true(resources_contains(w->agents[agent].left, used));
    resources_subtract(w->agents[agent].left, used);
}

// RESERVE, CREATE and what undoes them.
static void operate(struct world *w, unsigned agent, Mesos__V1__Offer__Operation *operation)
{
    AUTO_CONVERSIONS struct conversions conversions = CONVERSIONS_INIT;
    const char *why = NULL;
    assert_int_equal(operation_upgrade(operation, w->arena, NULL), 0);
    conversions_get(operation, &conversions);
    if (conversions_apply(&conversions, w->agents[agent].left, w->arena, &why) < 0)
        fail_msg("%s", why);
    note_change(w, agent);
    if (operation->id == NULL || w->agents[agent].is_frozen)
        return;
    w->agents[agent].operation_id = arena_strdup(w->arena, operation->id->value);
    confirm_operation(w, &w->agents[agent]);
}

// The executor's resources are kept with the first task.
static void launch_group(struct world *w, unsigned agent,
                         const Mesos__V1__Offer__Operation__LaunchGroup *operation)
{
    const Mesos__V1__ExecutorInfo *executor = operation->executor;
    w->group_count++;
    for (size_t t = 0; t < operation->task_group->n_tasks; t++) {
        Mesos__V1__TaskInfo *info =
            WIRE_COPY(w->arena, Mesos__V1__TaskInfo, operation->task_group->tasks[t]);
        size_t own = info->n_resources, more = t == 0 ? executor->n_resources : 0;
        Mesos__V1__Resource **all = arena_calloc(w->arena, own + more, sizeof(all[0]));
        memcpy(all, info->resources, own * sizeof(all[0]));
        if (more > 0)
            memcpy(all + own, executor->resources, more * sizeof(all[0]));
        info->resources = all;
        info->n_resources = own + more;
        info->executor = WIRE_COPY(w->arena, Mesos__V1__ExecutorInfo, executor);
        launch(w, agent, info);
        w->tasks[w->task_count - 1].group = w->group_count;
    }
}

static void take_accept(struct world *w, const Mesos__V1__Scheduler__Call__Accept *accept)
{
    unsigned agent = (unsigned)(accept->offer_ids[0]->value[0] - '0');
    bool is_valid = w->agents[agent].is_offered;
    size_t before = w->task_count;
    w->agents[agent].is_offered = false;
    for (size_t i = 0; i < accept->n_operations; i++) {
        const Mesos__V1__Offer__Operation__Launch *operation = accept->operations[i]->launch;
        const Mesos__V1__Offer__Operation__LaunchGroup *group = accept->operations[i]->launch_group;
        for (size_t t = 0; group != NULL && t < group->task_group->n_tasks; t++)
            assert_int_equal(validate_task_bounds(group->task_group->tasks[t], NULL, NULL), 0);
        if (group != NULL && is_valid)
            launch_group(w, agent, group);
        for (size_t t = 0; group != NULL && !is_valid && t < group->task_group->n_tasks; t++)
            send_status(w, NULL, group->task_group->tasks[t]->task_id->value, TASK(DROPPED), NULL);
        if (operation == NULL && group == NULL && is_valid)
            operate(w, agent, accept->operations[i]);
        for (size_t t = 0; operation != NULL && t < operation->n_task_infos; t++) {
            const Mesos__V1__TaskInfo *info = operation->task_infos[t];
            assert_int_equal(validate_task_bounds(info, NULL, NULL), 0);
            if (is_valid)
                launch(w, agent, info);
            else
                send_status(w, NULL, info->task_id->value, TASK(DROPPED), NULL);
        }
    }
    assert_true(w->task_count - before <= VALIDATE_TASKS_PER_CALL_MAX);
}

struct world_task *master_find_task(struct world *w, const char *id)
{
    for (size_t i = w->task_count; i > 0; i--)
        if (strcmp(w->tasks[i - 1].id, id) == 0)
            return &w->tasks[i - 1];
    return NULL;
}

static void take_reconcile(struct world *w, const Mesos__V1__Scheduler__Call__Reconcile *reconcile)
{
    if (reconcile->n_tasks == 0) {
        for (size_t i = 0; i < w->task_count; i++)
            if (!w->tasks[i].is_over && !w->agents[w->tasks[i].agent].is_away &&
                !w->agents[w->tasks[i].agent].is_forgotten)
                send_status(w, &w->tasks[i], w->tasks[i].id, w->tasks[i].state, NULL);
        return;
    }
    for (size_t i = 0; i < reconcile->n_tasks; i++) {
        const char *id = reconcile->tasks[i]->task_id->value;
        const struct world_task *task = master_find_task(w, id);
        const Mesos__V1__AgentID *named = reconcile->tasks[i]->agent_id;
        const char *agent_id = named != NULL ? named->value : NULL;
        unsigned agent = agent_id != NULL && agent_id[0] == 'a' ? (unsigned)(agent_id[1] - '0') : 0;
        if (agent < w->agent_count && w->agents[agent].is_gone) {
            send_status(w, &(struct world_task){.agent = agent}, id, TASK(GONE_BY_OPERATOR), NULL);
            continue;
        }
        Mesos__V1__TaskState state = task == NULL || (task->is_over && !w->is_exact) ? TASK(GONE)
                                     : w->agents[task->agent].is_forgotten           ? TASK(UNKNOWN)
                                     : w->agents[task->agent].is_away ? TASK(UNREACHABLE)
                                                                      : task->state;
        const bool is_healthy = true;
        send_status(w, task, id, state, w->tells_health ? &is_healthy : NULL);
    }
}

void master_take_call(struct world *w, const Mesos__V1__Scheduler__Call *call)
{
    switch (call->type) {
    case CALL(ACCEPT):
        assert_true(protobuf_c_message_get_packed_size(&call->base) <= 64 * 1024 * 1024);
        take_accept(w, call->accept);
        break;
    case CALL(DECLINE):
        for (size_t i = 0; i < call->decline->n_offer_ids; i++) {
            struct world_agent *agent = &w->agents[call->decline->offer_ids[i]->value[0] - '0'];
            agent->is_offered = false;
            map_put(&w->refused, arena_printf(w->arena, "%s/%s", agent->name, agent->role), w);
        }
        break;
    case CALL(KILL): {
        struct world_task *task = master_find_task(w, call->kill->task_id->value);
        if (task != NULL) {
            task->is_killed = true;
            if (call->kill->kill_policy != NULL)
                task->grace_ns = call->kill->kill_policy->grace_period->nanoseconds;
        }
        break;
    }
    case CALL(RECONCILE):
        w->is_answering = true;
        take_reconcile(w, call->reconcile);
        w->is_answering = false;
        for (size_t i = 0; w->is_exact && call->reconcile->n_tasks > 0 && i < w->task_count; i++)
            if (w->tasks[i].is_over && !w->tasks[i].is_end_known)
                send_status(w, &w->tasks[i], w->tasks[i].id, w->tasks[i].state, NULL);
        break;
    case CALL(MESSAGE): {
        struct world_task *task = master_find_task(w, call->message->executor_id->value);
        if (task != NULL &&
            text_is_equal(call->message->agent_id->value, w->agents[task->agent].name))
            task->order =
                arena_strndup(w->arena, (char *)call->message->data.data, call->message->data.len);
        break;
    }
    case CALL(REVIVE):
        map_clear(&w->refused);
        w->wants_offers = true;
        break;
    case CALL(SUPPRESS):
        w->wants_offers = false;
        break;
    case CALL(REQUEST): // the limits of members
        break;
    default:
        assert_int_equal(call->type, CALL(ACKNOWLEDGE));
        if (w->is_exact)
            master_find_task(w, call->acknowledge->task_id->value)->is_end_known = true;
    }
}

static void add_rack(Mesos__V1__Offer *offer, char *name, struct arena *arena)
{
    Mesos__V1__Attribute *rack = WIRE_NEW(arena, Mesos__V1__Attribute, mesos__v1__attribute);
    rack->name = arena_strdup(arena, "rack");
    rack->type = MESOS__V1__VALUE__TYPE__TEXT;
    rack->text = WIRE_NEW(arena, Mesos__V1__Value__Text, mesos__v1__value__text);
    rack->text->value = name;
    offer->attributes = arena_calloc(arena, 1, sizeof(*offer->attributes));
    offer->attributes[offer->n_attributes++] = rack;
}

static void add_leases(Mesos__V1__Offer *offer, struct arena *arena)
{
    Mesos__V1__Attribute **leases;
    size_t count;
    assert_int_equal(attributes_parse(LEASE_ATTRIBUTE ":true", arena, &leases, &count, NULL), 0);
    WIRE_RESERVE(arena, offer, attributes, 1);
    WIRE_PUSH(offer, attributes, leases[0]);
}

static void add_host(Mesos__V1__Offer *offer, char *host, size_t agent, struct arena *arena)
{
    offer->hostname = host;
    offer->url = WIRE_NEW(arena, Mesos__V1__URL, mesos__v1__url);
    offer->url->address = WIRE_NEW(arena, Mesos__V1__Address, mesos__v1__address);
    offer->url->address->ip = arena_printf(arena, "192.0.2.%zu", agent + 1);
}

void master_offer(struct world *w)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Mesos__V1__Scheduler__Event event = MESOS__V1__SCHEDULER__EVENT__INIT;
    Mesos__V1__Scheduler__Event__Offers offers = MESOS__V1__SCHEDULER__EVENT__OFFERS__INIT;
    const char *role = w->roles[w->next_role++ % w->role_count];
    CHECK(role != NULL);
    offers.offers = arena_calloc(arena, w->agent_count, sizeof(*offers.offers));
    for (size_t i = 0; i < w->agent_count; i++) {
        struct world_agent *agent = &w->agents[i];
        AUTO_RESOURCES struct resources *offered = resources_allocatable_to(agent->left, role);
        if (agent->is_offered || agent->is_away || agent->is_inactive || agent->is_deactivated ||
            resources_is_empty(offered) ||
            map_has(&w->refused, arena_printf(arena, "%s/%s", agent->name, role)))
            continue;
        if (agent->has_gpus && !w->takes_gpus && !w->shares_gpus)
            continue;
        agent->role = arena_strdup(w->arena, role);
        resources_allocate(offered, role);
        Mesos__V1__Offer *one = WIRE_NEW(arena, Mesos__V1__Offer, mesos__v1__offer);
        one->id = WIRE_NEW(arena, Mesos__V1__OfferID, mesos__v1__offer_id);
        one->id->value = arena_printf(arena, "%zu", i);
        one->framework_id = WIRE_NEW(arena, Mesos__V1__FrameworkID, mesos__v1__framework_id);
        one->framework_id->value = arena_strdup(arena, "F");
        one->agent_id = WIRE_NEW(arena, Mesos__V1__AgentID, mesos__v1__agent_id);
        one->agent_id->value = agent->name;
        one->hostname = agent->name;
        one->unavailability = make_window(agent, arena);
        if (strchr(agent->name, '@') != NULL)
            add_host(one, strchr(agent->name, '@') + 1, i, arena);
        if (w->has_racks)
            add_rack(one, agent->name, arena);
        else if (agent->attributes != NULL)
            attributes_parse(agent->attributes, arena, &one->attributes, &one->n_attributes, NULL);
        if (!w->lacks_leases)
            add_leases(one, arena);
        one->allocation_info = WIRE_NEW(arena, Mesos__V1__Resource__AllocationInfo,
                                        mesos__v1__resource__allocation_info);
        one->allocation_info->role = arena_strdup(arena, role);
        one->n_resources =
            resources_to_proto(offered, arena, RESOURCES_OLD_FORM, true, &one->resources);
        agent->is_offered = true;
        offers.offers[offers.n_offers++] = one;
    }
    event.offers = &offers;
    if (offers.n_offers > 0)
        send(w, &event, EVENT(OFFERS));
}

// Whether it pulls in place of its program. The small tasks of updates and lookups wait for the
// test.
static bool is_first_pull(const struct world_task *task)
{
    return WIRE_GET(WIRE_GET(task->info->container, oci), only_pulls) &&
           !text_is_equal(world_variable(task, "MARATHON_APP_RESOURCE_CPUS"), "0.01");
}

void master_move_tasks(struct world *w)
{
    for (size_t i = 0; i < w->task_count; i++) {
        struct world_task *task = &w->tasks[i];
        if (task->is_over || w->agents[task->agent].is_away)
            continue;
        if (task->is_killed && !w->ignores_kills && (!w->ends_slowly || task->grace_ns > 0)) {
            finish(w, task, TASK(KILLED));
        } else if (task->order == NULL && world_variable(task, "MESOS_START_ON") != NULL) {
            if (task->state == TASK(STAGING) && !w->holds_tasks && !task->is_sick)
                send_status(w, task, task->id, task->state = TASK(STARTING), NULL);
        } else if (is_first_pull(task) && !w->holds_tasks) {
            const char *pin = strchr(task->info->container->mesos->image->docker->name, '@');
            if (task->digest == NULL)
                task->digest = pin != NULL ? pin + 1 : arena_printf(w->arena, "sha256:%064d", 0);
            finish(w, task, TASK(FINISHED));
        } else if (task->state != TASK(RUNNING) && !w->holds_tasks) {
            bool is_healthy = !task->is_sick;
            task->state = TASK(RUNNING);
            send_status(w, task, task->id, TASK(RUNNING),
                        task->info->health_check != NULL && is_healthy ? &is_healthy : NULL);
        }
    }
}

// ---- what the master owes ----

static struct amounts amounts_of(const struct resources *r)
{
    static const char *const names[ROOM_KINDS] = {"cpus", "mem", "disk", "gpus"};
    AUTO_RESOURCES struct resources *plain = resources_unreserved(r);
    struct amounts amounts;
    for (size_t i = 0; i < ROOM_KINDS; i++)
        amounts.of[i] = resources_scalar(plain, names[i]);
    return amounts;
}

void master_tell_room(struct world *w)
{
    struct room *room = room_new();
    room->role_count = w->role_claims;
    room->roles = arena_calloc(room->arena, ARRAY_COUNT(w->claims), sizeof(*room->roles));
    memcpy(room->roles, w->claims, sizeof(w->claims));
    room->agents = arena_calloc(room->arena, w->agent_count, sizeof(*room->agents));
    for (size_t i = 0; i < w->agent_count; i++) {
        struct room_agent *agent = &room->agents[room->agent_count];
        if (w->agents[i].is_away)
            continue;
        room->agent_count++;
        *agent =
            (struct room_agent){.id = w->agents[i].name, .free = amounts_of(w->agents[i].left)};
        agent->share_count = 1;
        agent->shares = arena_calloc(room->arena, 1, sizeof(*agent->shares));
        agent->shares[0].role = w->options.role;
        for (size_t t = 0; t < w->task_count; t++) {
            AUTO_RESOURCES struct resources *used = NULL;
            const Mesos__V1__TaskInfo *info = w->tasks[t].info;
            if (w->tasks[t].is_over || w->tasks[t].agent != i)
                continue;
            assert_int_equal(resources_from_proto(info->resources, info->n_resources, &used, NULL),
                             0);
            struct amounts amounts = amounts_of(used);
            for (size_t kind = 0; kind < ROOM_KINDS; kind++)
                agent->shares[0].amounts.of[kind] += amounts.of[kind];
        }
    }
    w->is_asked = false;
    marathon_ask_too(w->core, room);
    marathon_take_room(w->core, room, w->now);
    room_free(room);
}

void master_tell_agents(struct world *w)
{
    struct room *room = room_new();
    room->agents = arena_calloc(room->arena, w->agent_count + 1, sizeof(*room->agents));
    room->closed = arena_calloc(room->arena, w->agent_count + 1, sizeof(*room->closed));
    for (size_t i = 0; i < w->agent_count; i++) {
        if (w->agents[i].is_away)
            continue;
        if (w->agents[i].is_deactivated)
            room->closed[room->closed_count++] = w->agents[i].name;
        else if (!w->agents[i].is_inactive)
            room->agents[room->agent_count++].id = w->agents[i].name;
    }
    w->owes_agents = false;
    marathon_take_agents(w->core, room, w->now);
    room_free(room);
}

void world_use(struct world *w, unsigned agent, const char *resources, bool is_given_back)
{
    AUTO_RESOURCES struct resources *used = NULL;
    assert_int_equal(resources_parse(resources, "*", &used, NULL), 0);
    resources_add(is_given_back ? w->agents[agent].left : w->agents[agent].foreign, used);
    resources_subtract(is_given_back ? w->agents[agent].foreign : w->agents[agent].left, used);
    note_change(w, agent);
}

// ---- what a test makes happen ----

void world_end_task(struct world *w, struct world_task *task, Mesos__V1__TaskState state)
{
    finish(w, task, state);
}

void world_lose_agent(struct world *w, unsigned agent)
{
    w->agents[agent].is_away = true;
    w->agents[agent].is_offered = false;
    for (size_t i = 0; i < w->task_count; i++)
        if (w->tasks[i].agent == agent && !w->tasks[i].is_over)
            send_status(w, &w->tasks[i], w->tasks[i].id, TASK(UNREACHABLE), NULL);
}

void world_tear_down(struct world *w)
{
    w->is_connected = false;
    for (size_t i = 0; i < w->task_count; i++) {
        if (!w->tasks[i].is_over && !w->agents[w->tasks[i].agent].is_away)
            finish(w, &w->tasks[i], TASK(GONE));
        w->tasks[i].is_end_known = true;
    }
    for (size_t i = 0; i < w->agent_count; i++)
        w->agents[i].is_offered = false;
    marathon_disconnected(w->core, w->now);
    marathon_forget_framework(w->core, w->now);
    world_store(w);
    world_connect(w);
}

void world_send_state(struct world *w, const struct world_task *task, Mesos__V1__TaskState state)
{
    send_status(w, task, task->id, state, NULL);
}

void world_return_agent(struct world *w, unsigned agent)
{
    w->agents[agent].is_away = false;
    w->wants_offers = true;
    for (size_t i = 0; i < w->task_count; i++)
        if (w->tasks[i].agent == agent && !w->tasks[i].is_over)
            send_status(w, &w->tasks[i], w->tasks[i].id, w->tasks[i].state, NULL);
}

void world_rename_agent(struct world *w, unsigned agent)
{
    for (size_t i = 0; i < w->task_count; i++) {
        struct world_task *task = &w->tasks[i];
        AUTO_RESOURCES struct resources *used = NULL;
        if (task->agent != agent || task->is_over)
            continue;
        assert_int_equal(
            resources_from_proto(task->info->resources, task->info->n_resources, &used, NULL), 0);
        resources_add(w->agents[agent].left, used);
        task->is_over = true;
    }
    note_change(w, agent);
    snprintf(w->agents[agent].name, sizeof(w->agents[agent].name), "new%u", agent);
    w->agents[agent].is_away = false;
    w->wants_offers = true;
}

void world_set_health(struct world *w, struct world_task *task, bool is_healthy)
{
    send_status(w, task, task->id, TASK(RUNNING), &is_healthy);
}
