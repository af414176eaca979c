// SPDX-License-Identifier: Apache-2.0
//
// An agent that reregisters reports all its frameworks, executors and tasks in one message. So the
// master adds up their sizes (agent->report_size), and refuses a launch that would not fit.

#include <string.h>

#include "master/internal.h"

enum {
    MIB = 1024 * 1024,
    REPORT_SIZE_MAX = WIRE_SIZE_MAX - 16 * MIB, // the rest is for statuses and operations
    TASK_SIZE_MIN = 256,                        // an estimate for ids and resources
    LAUNCH_SIZE_MAX = 128 * MIB,                // twice the largest call
};

size_t master_task_report_size(const char *name, size_t details_size)
{
    return TASK_SIZE_MIN + strlen(name) + details_size;
}

int master_check_report_room(struct framework *f, const struct agent *a,
                             Mesos__V1__TaskInfo *const *tasks, size_t count,
                             const Mesos__V1__ExecutorInfo *executor, const char **ret_text)
{
    if (a->report_size < REPORT_SIZE_MAX - LAUNCH_SIZE_MAX)
        return 0;
    struct arena *arena = f->master->scratch;
    const void *unused;
    size_t size = map_has(&a->uses, f->id) ? 0 : f->packed_info->size;
    if (executor != NULL && master_agent_find_executor(a, f, executor->executor_id->value) == NULL)
        size += wire_pack(&executor->base, &unused);
    for (size_t i = 0; i < count; i++) {
        Mesos__V1__Task *task = master_make_task(arena, f, tasks[i]);
        size += master_task_report_size(task->name, task_details_take(task, arena).len);
    }
    if (a->report_size + size <= REPORT_SIZE_MAX)
        return 0;
    *ret_text = arena_printf(arena,
                             "The descriptions of the tasks, executors and frameworks on agent %s "
                             "take %zu bytes. This launch adds %zu, and the limit is %d MiB",
                             a->id, a->report_size, size, REPORT_SIZE_MAX / MIB);
    return -E2BIG;
}
