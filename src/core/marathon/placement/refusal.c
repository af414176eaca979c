// SPDX-License-Identifier: Apache-2.0
//
// Measures launches before they are sent. The master refuses a whole ACCEPT if it is too large,
// which would stop the other apps' tasks in it. A task that the master would refuse is not sent. It
// fails here instead, with TASK_ERROR, and its app backs off as after any failure.

#include "base/log.h"
#include "marathon/instances/fleet.h"
#include "marathon/placement/offer_parts.h"
#include "marathon/scheduler/status.h"
#include "marathon/scheduler/task_size.h"
#include "model/validate.h"

enum {
    // With POD_SIZE_MAX, this stays below the master's limit for a request, 64 MiB.
    ROUND_SIZE_MAX = 16 * 1024 * 1024, // a round ends with the launch that reaches it
    // A container counts as at least this, so a round stays below the master's number of tasks too.
    CONTAINER_SIZE_MIN = 4096,
};

struct refusals {
    size_t round_size;  // bytes of this round's launches
    struct map reasons; // id of an instance -> why its launch is not sent
};

void refusals_begin(struct marathon *m)
{
    m->refusals = arena_zalloc(m->arena, sizeof(*m->refusals));
}

void refusals_begin_round(struct marathon *m)
{
    m->refusals->round_size = 0;
}

static bool fits(struct marathon *m, const struct instance *i, const char *what, size_t size,
                 size_t most)
{
    if (size <= most)
        return true;
    char *why = mem_printf("The %s has %zu bytes with its labels and environment, and the master "
                           "takes at most %zu",
                           what, size, most);
    log_warning("Cannot launch '%s': %s", i->app->id, why);
    mem_free(map_put(&m->refusals->reasons, i->id, why));
    return false;
}

bool refusal_check_task(struct marathon *m, const struct instance *i,
                        const Mesos__V1__TaskInfo *task)
{
    size_t size = protobuf_c_message_get_packed_size(&task->base);
    if (!fits(m, i, "task", size, VALIDATE_TASK_SIZE_MAX))
        return false;
    m->refusals->round_size += size;
    return true;
}

bool refusal_check_pod(struct marathon *m, const struct instance *i,
                       const Mesos__V1__Offer__Operation *operation)
{
    const Mesos__V1__TaskGroupInfo *group = operation->launch_group->task_group;
    size_t size = protobuf_c_message_get_packed_size(&operation->base);
    for (size_t at = 0; size > VALIDATE_TASK_SIZE_MAX && at < group->n_tasks; at++)
        if (!fits(m, i, "container", protobuf_c_message_get_packed_size(&group->tasks[at]->base),
                  VALIDATE_TASK_SIZE_MAX))
            return false;
    if (!fits(m, i, "pod", size, POD_SIZE_MAX))
        return false;
    size_t least = group->n_tasks * CONTAINER_SIZE_MIN;
    m->refusals->round_size += size > least ? size : least;
    return true;
}

bool refusal_is_round_full(const struct marathon *m)
{
    return m->refusals->round_size >= ROUND_SIZE_MAX;
}

void refusals_report(struct marathon *m)
{
    MAP_FOREACH (&m->refusals->reasons, entry) {
        AUTO_ARENA struct arena *arena = arena_new(0, 0);
        Mesos__V1__TaskID id = MESOS__V1__TASK_ID__INIT;
        Mesos__V1__TaskStatus status = MESOS__V1__TASK_STATUS__INIT;
        status.task_id = &id;
        status.state = MESOS__V1__TASK_STATE__TASK_ERROR;
        status.message = entry->value;
        // The last status may free the instance.
        const struct instance *i;
        size_t at = 0;
        while ((i = map_get(&m->fleet->instances, entry->key)) != NULL &&
               i->state != INSTANCE_SCHEDULED &&
               (id.value = instance_next_task_id(i, &at, arena)) != NULL)
            status_take(m, &status);
        mem_free(entry->value);
    }
    map_free(&m->refusals->reasons);
}
