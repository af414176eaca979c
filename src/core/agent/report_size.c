// SPDX-License-Identifier: Apache-2.0
//
// Keeps a REREGISTER within the size of one message. The master refuses tasks that would make it
// too large, but statuses and FrameworkInfos can grow later. The agent then leaves out the largest
// descriptive fields. Every task is still reported.

#include <string.h>

#include "agent/internal.h"
#include "base/log.h"
#include "model/task_details.h"
#include "wire/wire.h"

enum { FIELD_SIZE_FIRST = 2 * 1024 * 1024, FIELD_SIZE_LAST = 128 };

static size_t size_of(const ProtobufCMessage *message)
{
    const void *unused;
    return wire_pack(message, &unused);
}

#define DROP_IF_ABOVE(field, most)                                                                 \
    ((field) = (field) != NULL && size_of(&(field)->base) > (most) ? NULL : (field))

// The report points into the agent's records, so only copies may be changed.
static void *copy_of(const ProtobufCMessage *message, struct arena *arena)
{
    ProtobufCMessage *copy = arena_dup(arena, message, message->descriptor->sizeof_message);
    wire_unpin(copy);
    return copy;
}

static void trim_task(Mesos__V1__Task *task, ProtobufCBinaryData *details, size_t most,
                      struct arena *arena)
{
    struct arena *decoded AUTO_ARENA = details->len > most ? arena_new(0, 0) : NULL;
    if (decoded != NULL &&
        task_details_put(task, decoded, details->data, details->len, NULL) == 0) {
        DROP_IF_ABOVE(task->labels, most);
        DROP_IF_ABOVE(task->discovery, most);
        DROP_IF_ABOVE(task->container, most);
        DROP_IF_ABOVE(task->health_check, most);
        *details = task_details_take(task, arena);
    }
    if (strlen(task->name) > most)
        task->name = task->task_id->value;
    for (size_t i = 0; i < task->n_statuses; i++) {
        if (size_of(&task->statuses[i]->base) <= most)
            continue;
        Mesos__V1__TaskStatus *status = copy_of(&task->statuses[i]->base, arena);
        if (status->message != NULL && strlen(status->message) > most)
            status->message = NULL;
        DROP_IF_ABOVE(status->labels, most);
        DROP_IF_ABOVE(status->container_status, most);
        task->statuses[i] = status;
    }
}

static void trim_framework(Meseta__Link__FrameworkOnAgent *f, size_t most, struct arena *arena)
{
    f->info = copy_of(&f->info->base, arena);
    DROP_IF_ABOVE(f->info->labels, most);
    for (size_t i = 0; i < f->n_executors; i++) {
        Mesos__V1__ExecutorInfo *executor = copy_of(&f->executors[i]->base, arena);
        executor->has_data = executor->has_data && executor->data.len <= most;
        DROP_IF_ABOVE(executor->labels, most);
        DROP_IF_ABOVE(executor->discovery, most);
        f->executors[i] = executor;
    }
    for (size_t i = 0; i < f->n_tasks; i++)
        trim_task(f->tasks[i], &f->task_details[i], most, arena);
}

size_t agent_report_fit(const Meseta__Link__ToMaster *message, size_t size_max, struct arena *arena)
{
    size_t whole = size_of(&message->base), size = whole;
    for (size_t most = FIELD_SIZE_FIRST; size > size_max && most >= FIELD_SIZE_LAST; most /= 2) {
        for (size_t i = 0; i < message->reregister->n_frameworks; i++)
            trim_framework(message->reregister->frameworks[i], most, arena);
        size = size_of(&message->base);
        if (size <= size_max)
            log_warning("The report to the master has %zu bytes, more than the %zu of one message. "
                        "Leaving out labels and other descriptions above %zu bytes; a new master "
                        "will not show them",
                        whole, size_max, most);
    }
    return size;
}
