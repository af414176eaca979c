// SPDX-License-Identifier: Apache-2.0
//
// Incoming status updates, from an executor or from the agent itself. Each is completed (source,
// container, time), recorded in its task, queued in the task's stream, and acknowledged to the
// executor.

#include <string.h>

#include "agent/internal.h"
#include "auth/acls.h"
#include "base/log.h"
#include "base/mem.h"
#include "model/causes.h"
#include "model/image_report.h"
#include "model/task_state.h"
#include "wire/shape.h"
#include "wire/wire.h"

static struct agent_status *status_new(size_t size)
{
    struct agent_status *status = mem_zalloc(sizeof(*status));
    status->references = 1;
    status->arena = arena_new(size, 0);
    return status;
}

struct agent_status *agent_status_new(const Mesos__V1__TaskStatus *message)
{
    struct agent_status *status = status_new(512);
    status->message = WIRE_COPY(status->arena, Mesos__V1__TaskStatus, message);
    return status;
}

// Of consecutive statuses with the same state, a task keeps only the newest.
void agent_task_add_status(struct agent_task *task, struct agent_status *status)
{
    if (task->status_count > 0 &&
        task->statuses[task->status_count - 1]->message->state == status->message->state) {
        agent_status_unref(task->statuses[--task->status_count]);
    } else if (task->status_count == AGENT_STATUSES_MAX) {
        agent_status_unref(task->statuses[0]);
        task->status_count--;
        memmove(task->statuses, task->statuses + 1, task->status_count * sizeof(task->statuses[0]));
    }
    task->statuses =
        mem_realloc_array(task->statuses, task->status_count + 1, sizeof(struct agent_status *));
    task->statuses[task->status_count++] = agent_status_ref(status);
}

static void task_end(struct agent_task *task, struct instant now)
{
    struct agent_executor *executor = task->executor;
    executor->framework->agent->metrics.tasks_ended[task->state]++;
    agent_task_set_stage(task, TASK_TERMINATED);
    agent_deadline_note_end(task, now);
    // A generated executor has only this task and is about to exit, so its limits need no update.
    if (executor->is_generated ||
        (executor->state != EXECUTOR_RUNNING && executor->state != EXECUTOR_TERMINATING)) {
        return;
    }
    (void)agent_executor_refresh(executor);
}

// Records the status in its task. False if the task may not change to that state; the caller then
// drops the update.
static bool task_apply(struct agent_task *task, struct agent_status *status, struct instant now)
{
    Mesos__V1__TaskState state = status->message->state;
    const char *task_id = status->message->task_id->value;
    if (task->stage == TASK_QUEUED && !task_state_is_terminal(state)) {
        log_error("Failed to update state of task '%s' to %s: Cannot send non-terminal update for "
                  "queued task",
                  task_id, task_state_name(state));
        return false;
    }
    if (task->stage == TASK_TERMINATED) {
        log_error("Failed to update state of task '%s' to %s: Task is already terminated with "
                  "state %s",
                  task_id, task_state_name(state), task_state_name(task->state));
        return false;
    }
    agent_task_add_status(task, status);
    agent_task_set_state(task, state);
    if (state == MESOS__V1__TASK_STATE__TASK_RUNNING)
        agent_deadline_note_start(task, now);
    if (task_state_is_terminal(state))
        task_end(task, now);
    return true;
}

// ---- the agent's own updates ----

static Mesos__V1__TaskStatus *make_message(struct agent *agent, const struct own_update *update,
                                           struct arena *arena, struct instant now)
{
    Mesos__V1__TaskStatus *s = WIRE_NEW(arena, Mesos__V1__TaskStatus, mesos__v1__task_status);
    s->task_id = WIRE_NEW(arena, Mesos__V1__TaskID, mesos__v1__task_id);
    s->task_id->value = arena_strdup(arena, update->task_id);
    s->state = update->state;
    s->message = arena_strdup(arena, update->message);
    s->has_source = true;
    s->source = MESOS__V1__TASK_STATUS__SOURCE__SOURCE_AGENT;
    s->has_reason = true;
    s->reason = update->reason;
    STATUS_SET_CAUSE(s, update->cause);
    s->agent_id = WIRE_COPY(arena, Mesos__V1__AgentID, agent->info->id);
    s->has_timestamp = true;
    s->timestamp = (double)now.wall / NS_PER_S;
    struct uuid uuid = uuid_random(&agent->prng);
    s->has_uuid = true;
    s->uuid.len = UUID_SIZE;
    s->uuid.data = arena_dup(arena, uuid.bytes, UUID_SIZE);
    if (update->executor_id != NULL) {
        s->executor_id = WIRE_NEW(arena, Mesos__V1__ExecutorID, mesos__v1__executor_id);
        s->executor_id->value = arena_strdup(arena, update->executor_id);
    }
    if (update->limited != NULL && !resources_is_empty(update->limited)) {
        s->limitation =
            WIRE_NEW(arena, Mesos__V1__TaskResourceLimitation, mesos__v1__task_resource_limitation);
        s->limitation->n_resources = resources_to_proto(update->limited, arena, RESOURCES_NEW_FORM,
                                                        true, &s->limitation->resources);
    }
    return s;
}

static void add_label(Mesos__V1__TaskStatus *s, const char *key, const char *value,
                      struct arena *arena)
{
    if (s->labels == NULL)
        s->labels = WIRE_NEW(arena, Mesos__V1__Labels, mesos__v1__labels);
    Mesos__V1__Label **all = arena_calloc(arena, s->labels->n_labels + 1, sizeof(*all));
    for (size_t i = 0; i < s->labels->n_labels; i++)
        all[i] = s->labels->labels[i];
    Mesos__V1__Label *label = all[s->labels->n_labels++] =
        WIRE_NEW(arena, Mesos__V1__Label, mesos__v1__label);
    label->key = arena_strdup(arena, key);
    label->value = arena_strdup(arena, value);
    s->labels->labels = all;
}

static void add_image_labels(const struct agent_executor *executor, Mesos__V1__TaskStatus *s,
                             struct arena *arena)
{
    if (executor->image_digest != NULL)
        add_label(s, IMAGE_DIGEST_LABEL, executor->image_digest, arena);
    if (executor->image_volumes != NULL)
        add_label(s, IMAGE_VOLUMES_LABEL, executor->image_volumes, arena);
    if (executor->has_image_check)
        add_label(s, IMAGE_CHECK_LABEL, "true", arena);
}

void agent_status_make_own(struct agent *agent, const struct own_update *update, struct instant now)
{
    struct agent_status *status = status_new(512);
    status->message = make_message(agent, update, status->arena, now);
    log_info("Status update %s for task '%s' of framework %s: %s", task_state_name(update->state),
             update->task_id, update->framework_id, update->message);
    struct agent_framework *framework = update->framework;
    if (framework != NULL)
        agent_drain_mark_status(framework, status->message);
    struct agent_task *task =
        framework != NULL ? map_get(&framework->tasks, update->task_id) : NULL;
    // A pull that has failed may know its digest, but that would pass for a success.
    const struct agent_executor *executor = WIRE_GET(task, executor);
    if (executor != NULL &&
        (executor->image_volumes != NULL || update->state == MESOS__V1__TASK_STATE__TASK_FINISHED))
        add_image_labels(executor, status->message, status->arena);
    // The master believes in a task that it asks about, so it needs an answer in any case.
    bool is_asked = update->reason == MESOS__V1__TASK_STATUS__REASON__REASON_RECONCILIATION;
    bool is_ending = framework != NULL && framework->is_terminating;
    if (is_ending && !is_asked) {
        agent->metrics.invalid_status_updates++;
    } else if (is_ending || task == NULL || task_apply(task, status, now)) {
        agent->metrics.valid_status_updates++;
        agent_stream_update(agent, update->framework_id, status, now);
    }
    agent_status_unref(status);
}

static struct own_update make_drop(struct agent_framework *framework, const char *task_id,
                                   const char *executor_id, Mesos__V1__TaskStatus__Reason reason,
                                   const char *message)
{
    bool is_unauthorized = reason == MESOS__V1__TASK_STATUS__REASON__REASON_TASK_UNAUTHORIZED ||
                           reason == MESOS__V1__TASK_STATUS__REASON__REASON_TASK_GROUP_UNAUTHORIZED;
    return (struct own_update){
        .framework_id = framework->id,
        .framework = framework,
        .task_id = task_id,
        .executor_id = executor_id,
        .state =
            is_unauthorized ? MESOS__V1__TASK_STATE__TASK_ERROR : STATE_OR_LOST(framework, DROPPED),
        .reason = reason,
        .message = message,
    };
}

void agent_status_drop_task(struct agent *agent, struct agent_framework *framework,
                            const char *task_id, const char *executor_id,
                            Mesos__V1__TaskStatus__Reason reason, const char *message,
                            struct instant now)
{
    struct own_update update = make_drop(framework, task_id, executor_id, reason, message);
    agent_status_make_own(agent, &update, now);
}

void agent_status_refuse_task(struct agent *agent, struct agent_framework *framework,
                              const char *task_id, const char *executor_id,
                              Mesos__V1__TaskStatus__Reason reason, const char *message,
                              struct instant now)
{
    struct arena *arena AUTO_ARENA = arena_new(512, 0);
    struct own_update update = make_drop(framework, task_id, executor_id, reason, message);
    Meseta__Link__ToMaster__StatusUpdate body = MESETA__LINK__TO_MASTER__STATUS_UPDATE__INIT;
    body.framework_id = framework->info->id;
    body.status = make_message(agent, &update, arena, now);
    body.status->has_uuid = false;
    body.status->uuid = (ProtobufCBinaryData){0};
    agent_send(agent, TO_MASTER(STATUS_UPDATE, .status_update = &body));
}

// ---- a command task's image ----

void agent_container_image(struct agent *agent, const char *container_id,
                           const struct image_report *report, struct instant now)
{
    struct agent_executor *executor = map_get(&agent->containers, container_id);
    if (executor == NULL || !executor->is_generated || list_is_empty(&executor->queued))
        return;
    const struct agent_task *task = LIST_ENTRY(executor->queued.next, struct agent_task, link);
    mem_free(executor->image_digest);
    executor->image_digest = mem_strdup(report->digest);
    if (executor->image_volumes == NULL)
        executor->image_volumes = mem_strdup(report->volumes);
    executor->has_image_check = report->has_health_check && image_check_is_wanted(task->info);
    if (report->progress == NULL || agent->state != AGENT_REGISTERED)
        return;
    struct arena *arena AUTO_ARENA = arena_new(512, 0);
    const struct own_update update = {.task_id = task->info->task_id->value,
                                      .executor_id = executor->id,
                                      .state = MESOS__V1__TASK_STATE__TASK_STAGING,
                                      .message = report->progress};
    Meseta__Link__ToMaster__StatusUpdate body = MESETA__LINK__TO_MASTER__STATUS_UPDATE__INIT;
    body.framework_id = executor->framework->info->id;
    body.status = make_message(agent, &update, arena, now);
    body.status->has_reason = body.status->has_uuid = false;
    body.status->uuid = (ProtobufCBinaryData){0};
    add_image_labels(executor, body.status, arena);
    agent_send(agent, TO_MASTER(STATUS_UPDATE, .status_update = &body));
}

// ---- updates from executors ----

const char *agent_container_id_text(const Mesos__V1__ContainerID *id, struct arena *arena)
{
    return id->parent == NULL ? id->value
                              : arena_printf(arena, "%s.%s",
                                             agent_container_id_text(id->parent, arena), id->value);
}

// Finds the networks for a status. A container that is gone keeps those of its last status. One
// that does not exist yet gets its parent's.
static size_t find_networks(const struct agent_executor *executor, const Mesos__V1__TaskStatus *s,
                            struct arena *arena, Mesos__V1__NetworkInfo *const **ret_networks)
{
    const struct agent *agent = executor->framework->agent;
    const Mesos__V1__ContainerID *id = s->container_status->container_id;
    const struct agent_task *task = map_get(&executor->framework->tasks, s->task_id->value);
    size_t count = 0;
    if (agent->ops.find_networks == NULL)
        return 0;
    if (agent->ops.find_networks(agent->ctx, agent_container_id_text(id, arena), ret_networks,
                                 &count))
        return count;
    if (task != NULL && task->status_count > 0) {
        const Mesos__V1__ContainerStatus *last =
            task->statuses[task->status_count - 1]->message->container_status;
        if (last != NULL && last->n_network_infos > 0) {
            *ret_networks = last->network_infos;
            return last->n_network_infos;
        }
    }
    while ((id = id->parent) != NULL)
        if (agent->ops.find_networks(agent->ctx, agent_container_id_text(id, arena), ret_networks,
                                     &count))
            return count;
    return 0;
}

void agent_set_networks(const struct agent *agent, Mesos__V1__ContainerStatus *c,
                        Mesos__V1__NetworkInfo *const *networks, size_t count, struct arena *arena)
{
    c->network_infos = arena_calloc(arena, count + 1, sizeof(*c->network_infos));
    for (size_t i = 0; i < count; i++)
        c->network_infos[i] = WIRE_COPY(arena, Mesos__V1__NetworkInfo, networks[i]);
    c->n_network_infos = count;
    if (count > 0)
        return;
    Mesos__V1__NetworkInfo__IPAddress *address =
        WIRE_NEW(arena, Mesos__V1__NetworkInfo__IPAddress, mesos__v1__network_info__ipaddress);
    address->ip_address = arena_strdup(arena, agent->ip);
    Mesos__V1__NetworkInfo *network =
        WIRE_NEW(arena, Mesos__V1__NetworkInfo, mesos__v1__network_info);
    network->n_ip_addresses = 1;
    network->ip_addresses = arena_dup(arena, &address, sizeof(address));
    c->network_infos[c->n_network_infos++] = network;
}

// That executor reports no container. Its user can speak for it, and must not choose the address
// to which the ingress connects.
static bool is_command_in_container(const struct agent_executor *executor)
{
    const Mesos__V1__ContainerInfo *container = executor->info->container;
    return executor->is_generated && container != NULL &&
           container->type == MESOS__V1__CONTAINER_INFO__TYPE__MESOS;
}

// Fills in the container id, pid and addresses if the executor left them out, as Mesos does.
static void add_container_status(struct agent_executor *executor, Mesos__V1__TaskStatus *s,
                                 struct arena *arena)
{
    Mesos__V1__ContainerStatus *c = s->container_status;
    if (c == NULL || is_command_in_container(executor)) {
        c = s->container_status =
            WIRE_NEW(arena, Mesos__V1__ContainerStatus, mesos__v1__container_status);
    }
    if (c->container_id == NULL) {
        c->container_id = WIRE_NEW(arena, Mesos__V1__ContainerID, mesos__v1__container_id);
        c->container_id->value = arena_strdup(arena, executor->container_id);
    }
    if (!c->has_executor_pid && executor->pid > 0) {
        c->has_executor_pid = true;
        c->executor_pid = (uint32_t)executor->pid;
    }
    if (c->n_network_infos == 0) {
        Mesos__V1__NetworkInfo *const *networks = NULL;
        size_t count = find_networks(executor, s, arena, &networks);
        agent_set_networks(executor->framework->agent, c, networks, count, arena);
    }
}

static struct agent_status *complete_status(struct agent_executor *executor,
                                            const Mesos__V1__TaskStatus *from, struct instant now)
{
    const struct agent *agent = executor->framework->agent;
    struct agent_status *status = status_new(1024);
    Mesos__V1__TaskStatus *s = WIRE_COPY(status->arena, Mesos__V1__TaskStatus, from);
    status->message = s;
    s->has_source = true;
    s->source = MESOS__V1__TASK_STATUS__SOURCE__SOURCE_EXECUTOR;
    s->has_meseta_cause = false; // only an agent or a master gives a cause
    if (s->agent_id == NULL)
        s->agent_id = WIRE_COPY(status->arena, Mesos__V1__AgentID, agent->info->id);
    if (s->executor_id == NULL) {
        s->executor_id =
            WIRE_COPY(status->arena, Mesos__V1__ExecutorID, executor->info->executor_id);
    }
    if (!s->has_timestamp) {
        s->has_timestamp = true;
        s->timestamp = (double)now.wall / NS_PER_S;
    }
    add_container_status(executor, s, status->arena);
    add_image_labels(executor, s, status->arena);
    agent_drain_mark_status(executor->framework, s);
    return status;
}

static void acknowledge(struct agent_executor *executor, const Mesos__V1__TaskStatus *status)
{
    Mesos__V1__Executor__Event__Acknowledged acknowledged =
        MESOS__V1__EXECUTOR__EVENT__ACKNOWLEDGED__INIT;
    acknowledged.task_id = status->task_id;
    acknowledged.uuid = status->uuid;
    agent_executor_send(executor, EXECUTOR_EVENT(ACKNOWLEDGED, .acknowledged = &acknowledged));
}

static bool is_completed(const struct agent_executor *executor, const char *task_id)
{
    LIST_FOREACH (&executor->completed, struct agent_task, link, task) {
        if (strcmp(task->info->task_id->value, task_id) == 0)
            return true;
    }
    return false;
}

void agent_task_note_end(struct agent_task *task, bool has_failed)
{
    const struct agent *agent = task->executor->framework->agent;
    if (task->executor->is_generated && agent->ops.note_end != NULL)
        agent->ops.note_end(agent->ctx, task->executor->container_id, has_failed, &task->used);
}

// Unless the executor has measured the task, asks its container. That must be the task's alone.
static void note_use(struct agent_task *task, const struct agent_status *end, struct task_use told)
{
    const struct agent *agent = task->executor->framework->agent;
    const Mesos__V1__ContainerID *id = end->message->container_status->container_id;
    bool is_own = id->parent != NULL || task->executor->is_generated;
    task->used = told;
    if (told.mem_mb == 0 && is_own && agent->ops.find_use != NULL)
        task->used = agent->ops.find_use(agent->ctx, agent_container_id_text(id, end->arena));
    agent_task_note_end(task, end->message->state == MESOS__V1__TASK_STATE__TASK_FAILED);
}

// An executor sees only that its task has died, and may be quicker than the kernel's news of a
// limit. The end of the container is then reported instead, with its reason.
static bool is_overtaken(const struct agent_executor *executor, Mesos__V1__TaskState state)
{
    const struct agent *agent = executor->framework->agent;
    bool has_failed = state == MESOS__V1__TASK_STATE__TASK_FAILED;
    // A shell may exit with 0 after one of its children was killed. A framework may ask for a kill
    // during the grace period at the memory limit.
    bool is_doubtful = executor->is_generated && (state == MESOS__V1__TASK_STATE__TASK_FINISHED ||
                                                  state == MESOS__V1__TASK_STATE__TASK_KILLED);
    if (agent->ops.is_over_limit == NULL || !(has_failed || is_doubtful))
        return false;
    return agent->ops.is_over_limit(agent->ctx, executor->container_id);
}

// The kernel also kills processes that are within their limits, when the whole machine is short.
static void explain_failure(const struct agent_executor *executor, struct agent_status *status)
{
    const struct agent *agent = executor->framework->agent;
    Mesos__V1__TaskStatus *s = status->message;
    if (s->state != MESOS__V1__TASK_STATE__TASK_FAILED || !executor->is_generated)
        return;
    if (agent->ops.has_oom_kills == NULL ||
        !agent->ops.has_oom_kills(agent->ctx, executor->container_id))
        return;
    s->message = arena_printf(
        status->arena,
        "%s. The kernel has killed a process of the task, because the machine ran out of memory",
        s->message != NULL ? s->message : "The task has failed");
}

void agent_status_for_executor(struct agent_task *task, Mesos__V1__TaskState state,
                               const char *message, struct instant now)
{
    struct agent_framework *framework = task->executor->framework;
    struct agent *agent = framework->agent;
    if (framework->is_terminating)
        return;
    struct uuid uuid = uuid_random(&agent->prng);
    Mesos__V1__TaskStatus made = MESOS__V1__TASK_STATUS__INIT;
    made.task_id = task->info->task_id;
    made.state = state;
    made.message = (char *)message;
    made.has_uuid = true;
    made.uuid = (ProtobufCBinaryData){UUID_SIZE, uuid.bytes};
    struct agent_status *status = complete_status(task->executor, &made, now);
    agent->metrics.valid_status_updates++;
    if (task_apply(task, status, now))
        agent_stream_update(agent, framework->id, status, now);
    agent_status_unref(status);
}

void agent_status_from_executor(struct agent_executor *executor, const Mesos__V1__TaskStatus *from,
                                struct task_use used, struct instant now)
{
    struct agent_framework *framework = executor->framework;
    struct agent *agent = framework->agent;
    const char *task_id = from->task_id->value;
    log_debug("Status update %s for task '%s' of framework %s", task_state_name(from->state),
              task_id, framework->id);

    if (from->agent_id != NULL && strcmp(from->agent_id->value, agent->info->id->value) != 0) {
        log_warning("Ignoring status update for task '%s' due to Agent ID mismatch; expected '%s', "
                    "received '%s'",
                    task_id, agent->info->id->value, from->agent_id->value);
        agent->metrics.invalid_status_updates++;
        return;
    }
    if (framework->is_terminating) {
        // Nobody needs the update, but the executor may wait for the acknowledgement before it
        // exits.
        log_debug("Ignoring status update for task '%s' of terminating framework %s", task_id,
                  framework->id);
        agent->metrics.invalid_status_updates++;
        acknowledge(executor, from);
        return;
    }
    struct agent_task *task = map_get(&framework->tasks, task_id);
    if (task != NULL && task->executor != executor) {
        // Mesos would accept this update. Acknowledge it, so that the executor does not repeat it.
        log_warning("Ignoring status update for task '%s' from executor '%s': the task is of "
                    "executor '%s'",
                    task_id, executor->id, task->executor->id);
        agent->metrics.invalid_status_updates++;
        acknowledge(executor, from);
        return;
    }
    if (task == NULL && acls_has_roster(agent->options.acls) && !is_completed(executor, task_id)) {
        // It may be another user's, and a new master would take the executor's word.
        log_warning("Ignoring status update for task '%s' from executor '%s': it has no such task",
                    task_id, executor->id);
        agent->metrics.invalid_status_updates++;
        acknowledge(executor, from);
        return;
    }
    if (task != NULL && agent_early_is_repetition(task, from)) {
        acknowledge(executor, from);
        return;
    }
    agent->metrics.valid_status_updates++;
    if (task != NULL && task->stage != TASK_TERMINATED && is_overtaken(executor, from->state))
        return;
    struct agent_status *status = complete_status(executor, from, now);
    explain_failure(executor, status);
    if (task != NULL && task->stage != TASK_TERMINATED && task_state_is_terminal(from->state))
        note_use(task, status, used);
    // Forward the update of an unknown task, since the master may know it. An update of a completed
    // task is a repetition, and is only acknowledged.
    if (task != NULL ? task_apply(task, status, now) : !is_completed(executor, task_id))
        agent_stream_update(agent, framework->id, status, now);
    acknowledge(executor, status->message);
    agent_status_unref(status);
}
