// SPDX-License-Identifier: Apache-2.0
//
// The checks of worlds with scavengers, from the service's calls. Protected runs are never
// preempted, and no scavenger is preempted again and again while no other work starts. No job
// starts beside an exclusive job, nor an exclusive job beside another. service_books.c checks the
// kills of apps, and work_lack that every run ends.

#include <string.h>

#include "base/text.h"
#include "model/preemption.h"
#include "model/task_message.h"
#include "sim/process.h"
#include "sim/services.h"
#include "wire/shape.h"

// Faults and the other frameworks can take freed room away, so a few preemptions may be in vain.
enum { IN_VAIN_MAX = 5 };

struct run_task {
    bool is_scavenger, is_alone; // the latter: its element has one node
    bool runs;                   // by all that its process has heard
    bool has_excuse;             // a user or a fault has given the service a reason to kill it
    uint64_t process;            // that has launched it
    bool is_exclusive, is_killed;
    char agent_id[];
};

void work_preempt_free(struct services *s)
{
    MAP_FOREACH (&s->run_tasks, entry)
        mem_free(entry->value);
    map_free(&s->run_tasks);
    map_free(&s->preempted);
}

static void check_neighbours(struct services *s, const char *id, const struct run_task *task)
{
    MAP_FOREACH (&s->run_tasks, entry) {
        const struct run_task *other = entry->value;
        bool is_beside = other->runs && !other->has_excuse && !other->is_killed &&
                         other->process == task->process &&
                         strcmp(other->agent_id, task->agent_id) == 0;
        REQUIRE(s->sim, !is_beside || !(task->is_exclusive || other->is_exclusive),
                "task %s starts beside %s, and one of them is exclusive", id, entry->key);
    }
    if (task->is_exclusive)
        mark(s->sim, MARK_EXCLUSIVE_JOB_STARTED);
}

static void note_launch(struct service_host *host, const Mesos__V1__TaskInfo *info)
{
    struct services *s = host->all;
    bool is_run = text_starts_with(info->task_id->value, "Run.");
    bool is_scavenger = is_run && work_variable(info, WORK_SCAVENGER) != NULL;
    if (!is_scavenger && s->preempted.count > 0)
        mark(s->sim, MARK_START_AFTER_PREEMPTION);
    if (!is_scavenger)
        map_clear(&s->preempted);
    if (!is_run || info->name[0] == '/') // an app's command counts as the app
        return;
    struct run_task *task = mem_alloc(sizeof(*task) + strlen(info->agent_id->value) + 1);
    *task = (struct run_task){.is_scavenger = is_scavenger,
                              .is_alone = work_variable(info, TASK_MESSAGE_VARIABLE) == NULL,
                              .process = host->env->number,
                              .is_exclusive = work_variable(info, WORK_EXCLUSIVE) != NULL};
    memcpy(task->agent_id, info->agent_id->value, strlen(info->agent_id->value) + 1);
    check_neighbours(s, info->task_id->value, task);
    mem_free(map_put(&s->run_tasks, info->task_id->value, task));
}

void work_preempt_update(struct services *s, const Mesos__V1__TaskStatus *status)
{
    struct run_task *task = map_get(&s->run_tasks, status->task_id->value);
    if (task == NULL)
        return;
    if (status->state == MESOS__V1__TASK_STATE__TASK_RUNNING)
        task->runs = true;
    else if (status->state != MESOS__V1__TASK_STATE__TASK_STARTING)
        task->has_excuse |= status->state != MESOS__V1__TASK_STATE__TASK_STAGING;
}

void work_preempt_excuse(struct services *s, int64_t run)
{
    const char *prefix = run != 0 ? arena_printf(s->sim->scratch, "Run.%lld.", (long long)run) : "";
    MAP_FOREACH (&s->run_tasks, entry)
        ((struct run_task *)entry->value)->has_excuse |= text_starts_with(entry->key, prefix);
}

static void check_kill(struct service_host *host, const char *id)
{
    struct run_task *task = map_get(&host->all->run_tasks, id);
    if (task != NULL)
        task->is_killed = true;
    if (task == NULL || task->is_scavenger || !task->is_alone || task->process != host->env->number)
        return;
    task->has_excuse |= !task->runs; // its launch has taken too long
    REQUIRE(host->all->sim, task->has_excuse, "the protected task %s is killed", id);
}

static void check_notice(struct services *s, const char *id)
{
    const struct run_task *task = map_get(&s->run_tasks, id);
    const char *instance = arena_strndup(s->sim->scratch, id, (size_t)(strrchr(id, '.') - id));
    uintptr_t count = (uintptr_t)map_get(&s->preempted, instance) + 1;
    REQUIRE(s->sim, task != NULL && task->is_scavenger, "the protected task %s is preempted", id);
    REQUIRE(s->sim, count <= IN_VAIN_MAX, "task %s is preempted in a loop", id);
    map_put(&s->preempted, instance, (void *)count);
    mark(s->sim, MARK_TASK_PREEMPTED);
    if (!s->has_preempted)
        mark(s->sim, MARK_WORLD_WITH_PREEMPTION);
    s->has_preempted = true;
}

void work_preempt_call(struct service_host *host, const Mesos__V1__Scheduler__Call *call)
{
    struct task_signal signal;
    WIRE_FOREACH (call->accept, operations, operation) {
        WIRE_FOREACH (operation->launch, task_infos, info)
            note_launch(host, info);
        if (operation->launch_group != NULL)
            note_launch(host, operation->launch_group->task_group->tasks[0]);
    }
    if (call->kill != NULL)
        check_kill(host, call->kill->task_id->value);
    if (call->message != NULL &&
        task_signal_read(call->message->data.data, call->message->data.len, &signal) &&
        signal.number == PREEMPTION_SIGNAL)
        check_notice(host->all, call->message->executor_id->value);
}
