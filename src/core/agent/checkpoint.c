// SPDX-License-Identifier: Apache-2.0
//
// The agent's checkpoints, as keys and messages (proto/checkpoint.proto). The core stores each
// change in the turn that makes it. The shell makes these durable before any other effect of that
// turn is visible.

#include <inttypes.h>
#include <stdarg.h>

#include "agent/internal.h"
#include "model/operation.h"
#include "proto/checkpoint.pb-c.h"
#include "wire/wire.h"

// A command task and its generated executor have the same labels. Labels above this size are stored
// only once, in the record of the task until that is completed.
enum { LARGE_LABELS_SIZE = 4096 };

static bool has_large_labels(const struct agent_executor *executor)
{
    const Mesos__V1__Labels *labels = executor->info->labels;
    return executor->is_generated && labels != NULL &&
           protobuf_c_message_get_packed_size(&labels->base) > LARGE_LABELS_SIZE;
}

// An update that will not be sent again needs no large data. Returns `status` or `copy`.
static Mesos__V1__TaskStatus *without_large_data(const Mesos__V1__TaskStatus *status,
                                                 Mesos__V1__TaskStatus *copy)
{
    enum { LARGE_DATA_SIZE = 4096 };
    if (status == NULL || status->data.len <= LARGE_DATA_SIZE)
        return (Mesos__V1__TaskStatus *)status;
    *copy = *status;
    wire_unpin(&copy->base);
    copy->has_data = false;
    return copy;
}

bool agent_framework_is_durable(const struct agent_framework *framework)
{
    return framework->agent->ops.checkpoint != NULL && framework->info->has_checkpoint &&
           framework->info->checkpoint;
}

// Stores the message under the key that `format` gives. NULL removes the key.
__attribute__((format(printf, 3, 4))) static void put(struct agent *agent,
                                                      const ProtobufCMessage *message,
                                                      const char *format, ...)
{
    if (agent->ops.checkpoint == NULL)
        return;
    AUTO_BUF struct buf key = BUF_INIT;
    va_list args;
    va_start(args, format);
    buf_vprintf(&key, format, args);
    va_end(args);
    agent->ops.checkpoint(agent->ctx, key.data, message);
}

void agent_checkpoint_forget(struct agent *agent, const char *key)
{
    put(agent, NULL, "%s", key);
}

void agent_checkpoint_self(struct agent *agent)
{
    Meseta__Checkpoint__Agent message = MESETA__CHECKPOINT__AGENT__INIT;
    message.info = agent->info;
    message.boot_id = (char *)agent->options.boot_id;
    message.drain = agent->drain;
    message.ip = agent->kept_ip;
    message.first_info = agent->first_info;
    put(agent, agent->info->id != NULL ? &message.base : NULL, "agent");
}

void agent_checkpoint_framework(const struct agent_framework *framework)
{
    if (!agent_framework_is_durable(framework))
        return;
    Meseta__Checkpoint__Framework message = MESETA__CHECKPOINT__FRAMEWORK__INIT;
    message.info = framework->info;
    message.has_is_ending = message.is_ending = framework->is_terminating;
    put(framework->agent, &message.base, "framework/%s", framework->id);
}

void agent_checkpoint_drop_framework(const struct agent_framework *framework)
{
    if (agent_framework_is_durable(framework))
        put(framework->agent, NULL, "framework/%s", framework->id);
}

void agent_checkpoint_executor(const struct agent_executor *executor)
{
    const struct agent_framework *framework = executor->framework;
    if (!agent_framework_is_durable(framework))
        return;
    Meseta__Checkpoint__Executor message = MESETA__CHECKPOINT__EXECUTOR__INIT;
    message.framework_id = (char *)framework->id;
    Mesos__V1__ExecutorInfo info = *executor->info;
    wire_unpin(&info.base);
    if (has_large_labels(executor))
        info.labels = NULL;
    message.info = &info;
    message.is_generated = executor->is_generated;
    message.container_id = (char *)executor->container_id;
    message.directory = executor->directory;
    message.user = executor->user;
    message.has_instance = executor->instance != 0;
    message.instance = executor->instance;
    message.has_mem_extra_bytes = executor->has_mem_extra;
    message.mem_extra_bytes = executor->mem_extra_bytes;
    put(framework->agent, &message.base, "executor/%s/%s", framework->id, executor->id);
}

static void put_deadline(Meseta__Checkpoint__Task *message, const struct task_deadline *d)
{
    message->has_limit_ns = d->limit_ns != 0;
    message->limit_ns = d->limit_ns;
    message->has_started_at = d->has_run;
    message->started_at = d->started_at;
    message->has_limit_changed_at = d->changed_at != 0;
    message->limit_changed_at = d->changed_at;
}

void agent_checkpoint_task(const struct agent_task *task)
{
    const struct agent_framework *framework = task->executor->framework;
    if (!agent_framework_is_durable(framework))
        return;
    Meseta__Checkpoint__Task message = MESETA__CHECKPOINT__TASK__INIT;
    message.framework_id = (char *)framework->id;
    message.executor_id = (char *)task->executor->id;
    Mesos__V1__TaskInfo info = *task->info;
    message.info = task->info;
    if (task->stage == TASK_COMPLETED && has_large_labels(task->executor)) {
        wire_unpin(&info.base);
        info.labels = NULL;
        message.info = &info;
    }
    message.has_group = task->group != 0;
    message.group = task->group;
    put_deadline(&message, &task->deadline);
    Mesos__V1__TaskStatus copy;
    if (task->stage == TASK_COMPLETED && task->status_count > 0)
        message.ended = without_large_data(task->statuses[task->status_count - 1]->message, &copy);
    put(framework->agent, &message.base, "task/%s/%s", framework->id, task->info->task_id->value);
}

void agent_checkpoint_drop_task(const struct agent_task *task)
{
    const struct agent_framework *framework = task->executor->framework;
    if (agent_framework_is_durable(framework))
        put(framework->agent, NULL, "task/%s/%s", framework->id, task->info->task_id->value);
}

static void drop_tasks(const struct list *tasks)
{
    LIST_FOREACH (tasks, struct agent_task, link, task) {
        agent_checkpoint_drop_task(task);
    }
}

void agent_checkpoint_drop_executor(const struct agent_executor *executor)
{
    const struct agent_framework *framework = executor->framework;
    if (!agent_framework_is_durable(framework))
        return;
    drop_tasks(&executor->queued);
    drop_tasks(&executor->launched);
    drop_tasks(&executor->terminated);
    drop_tasks(&executor->completed);
    put(framework->agent, NULL, "executor/%s/%s", framework->id, executor->id);
}

void agent_checkpoint_update(struct agent *agent, const struct agent_update_place *place,
                             const Mesos__V1__TaskStatus *status)
{
    Meseta__Checkpoint__Update message = MESETA__CHECKPOINT__UPDATE__INIT;
    message.framework_id = (char *)place->framework_id;
    message.number = place->number;
    message.status = (Mesos__V1__TaskStatus *)status;
    // The number has a fixed width, so that the keys sort in its order.
    put(agent, status != NULL ? &message.base : NULL, "update/%s/%s/%020" PRIu64,
        place->framework_id, place->task_id, place->number);
}

void agent_checkpoint_stream(struct agent *agent, const struct agent_update_place *next,
                             const Mesos__V1__TaskStatus *last, const void *seen, size_t seen_size)
{
    Meseta__Checkpoint__Stream message = MESETA__CHECKPOINT__STREAM__INIT;
    message.framework_id = (char *)next->framework_id;
    message.task_id = (char *)next->task_id;
    message.next = next->number;
    Mesos__V1__TaskStatus copy;
    message.last = without_large_data(last, &copy);
    message.seen.data = (uint8_t *)seen;
    message.seen.len = seen_size;
    put(agent, last != NULL ? &message.base : NULL, "stream/%s/%s", next->framework_id,
        next->task_id);
}

// ---- resources, operations and volumes ----

static bool has_volumes(const Meseta__Checkpoint__Resources *record)
{
    for (size_t i = 0; i < record->n_resources; i++)
        if (record->resources[i]->disk != NULL && record->resources[i]->disk->persistence != NULL)
            return true;
    return false;
}

void agent_checkpoint_load_volumes_id(struct agent *agent, const ProtobufCMessage *message)
{
    const Meseta__Checkpoint__Resources *record = (const void *)message;
    agent->has_volumes = has_volumes(record);
    if (!agent->has_volumes)
        return;
    if (record->has_volumes_id)
        agent->volumes_id = record->volumes_id;
    else
        agent_checkpoint_resources(agent); // as after a takeover from Mesos
}

void agent_checkpoint_resources(struct agent *agent)
{
    struct arena *arena AUTO_ARENA = arena_new(512, 0);
    struct resources *made AUTO_RESOURCES = resources_checkpointed(agent->total);
    Meseta__Checkpoint__Resources message = MESETA__CHECKPOINT__RESOURCES__INIT;
    message.n_resources =
        resources_to_proto(made, arena, RESOURCES_NEW_FORM, false, &message.resources);
    message.cluster_id = agent->cluster.stored[0] != '\0' ? agent->cluster.stored : NULL;
    message.joined_by = (char *)agent->cluster.joined_by;
    message.has_volumes_id = agent->has_volumes = has_volumes(&message);
    message.volumes_id = agent->volumes_id;
    message.n_id_ranges = agent_ids_list(agent, arena, &message.id_ranges);
    bool is_needed =
        message.n_resources > 0 || message.n_id_ranges > 0 || message.cluster_id != NULL;
    put(agent, is_needed ? &message.base : NULL, "resources");
}

void agent_checkpoint_operation(const struct agent_operation *o, bool is_there)
{
    Meseta__Checkpoint__Operation message = MESETA__CHECKPOINT__OPERATION__INIT;
    message.uuid.data = (uint8_t *)o->uuid;
    message.uuid.len = UUID_SIZE;
    message.framework_id = (char *)o->framework_id;
    message.info = o->info;
    message.status = o->status;
    put(o->agent, is_there ? &message.base : NULL, "operation/%s", o->key);
}

void agent_checkpoint_doomed(struct agent *agent, const char *path, bool is_mount, bool is_there)
{
    Meseta__Checkpoint__Doomed message = MESETA__CHECKPOINT__DOOMED__INIT;
    message.path = (char *)path;
    message.is_mount = is_mount;
    put(agent, is_there ? &message.base : NULL, "doomed/%s", path);
}
