// SPDX-License-Identifier: Apache-2.0
//
// LAUNCH_GROUP: tasks that one executor runs together. They are validated, recorded and sent as a
// unit.

#include "master/id_ranges.h"
#include "master/internal.h"
#include "master/launch_secrets.h"
#include "master/member_limits.h"

enum { GROUP_SIZE_MAX = 64 * 1024 * 1024 };

static void refuse_group(struct framework *f, const Mesos__V1__TaskGroupInfo *group, int reason,
                         const char *text)
{
    for (size_t i = 0; i < group->n_tasks; i++)
        master_refuse_task(f, group->tasks[i], STATE(ERROR), reason, text);
}

// The agent keeps a copy of the ExecutorInfo with each task. Without a limit, a small call could
// use a great deal of memory.
static int check_copies(struct master *m, size_t count, const Mesos__V1__ExecutorInfo *executor,
                        const char **ret_text)
{
    const void *unused;
    size_t size = wire_pack(&executor->base, &unused);
    if ((uint64_t)size * count <= GROUP_SIZE_MAX)
        return 0;
    *ret_text = arena_printf(m->scratch,
                             "The executor of the task group takes %zu bytes for each of its %zu "
                             "tasks, more than %d MiB together",
                             size, count, GROUP_SIZE_MAX / 1024 / 1024);
    return -E2BIG;
}

// Fills in missing roles and executors. Unlike LAUNCH, it does not fill in the executor's framework
// id, because Mesos requires that here.
static void complete_group(struct framework *f, Mesos__V1__TaskGroupInfo *group,
                           Mesos__V1__ExecutorInfo *executor, const char *role)
{
    struct arena *arena = f->master->scratch;
    resources_complete_messages(executor->resources, executor->n_resources, role, arena);
    for (size_t i = 0; i < group->n_tasks; i++) {
        Mesos__V1__TaskInfo *task = group->tasks[i];
        wire_unpin(&task->base); // it is modified, so it must be encoded again
        resources_complete_messages(task->resources, task->n_resources, role, arena);
        if (task->executor != NULL)
            resources_complete_messages(task->executor->resources, task->executor->n_resources,
                                        role, arena);
        if (task->executor == NULL || wire_is_equal(&task->executor->base, &executor->base))
            task->executor = executor;
    }
}

static void add_tasks(struct accepting *c, Mesos__V1__TaskGroupInfo *group,
                      struct resources **amounts)
{
    struct framework *f = c->framework;
    struct master *m = f->master;
    for (size_t i = 0; i < group->n_tasks; i++) {
        Mesos__V1__TaskInfo *info = group->tasks[i];
        master_take_consumed(c, amounts[i]);
        master_framework_note_task(f, info); // which names the executor
        info->n_resources =
            resources_to_proto(amounts[i], m->scratch, RESOURCES_NEW_FORM, true, &info->resources);
        Mesos__V1__Task *task = master_make_task(m->scratch, f, info);
        master_orders_task_launched(
            master_task_add(c->agent, f, task, task_details_take(task, m->scratch), amounts[i]));
    }
}

void master_launch_group(struct accepting *c, Mesos__V1__Offer__Operation__LaunchGroup *operation)
{
    struct framework *f = c->framework;
    struct agent *a = c->agent;
    struct master *m = f->master;
    Mesos__V1__TaskGroupInfo *group = operation->task_group;
    Mesos__V1__ExecutorInfo *executor = operation->executor;
    if (group->n_tasks == 0) {
        log_warning("Ignoring a task group without tasks of framework %s", f->id);
        return;
    }
    complete_group(f, group, executor, c->role);
    AUTO_RESOURCES struct resources *available = resources_non_shared(c->remaining);
    resources_add(available, c->shared);
    struct resources **amounts, *own;
    const char *why = NULL;
    for (size_t i = 0; why == NULL && i < group->n_tasks; i++)
        why = master_authorize_task(f, group->tasks[i], executor);
    if (why == NULL)
        why = master_check_member_limits(f, a, group->tasks, group->n_tasks, executor);
    if (why != NULL) {
        refuse_group(f, group, REASON(TASK_GROUP_UNAUTHORIZED), why);
        return;
    }
    struct launch_ranges ranges;
    struct launch_secrets secrets = {0};
    why = master_ids_assign(f, a, group->tasks, group->n_tasks, executor, &ranges);
    if (why == NULL)
        why = master_check_link_room(c);
    if (why == NULL)
        why = master_find_secrets(c, group->tasks, group->n_tasks, executor, &secrets);
    if (why != NULL || check_copies(m, group->n_tasks, executor, &why) < 0 ||
        master_validate_group(f, a, group, executor, available, &amounts, &own, &why) < 0) {
        refuse_group(f, group, REASON(TASK_GROUP_INVALID), why);
        return;
    }
    f->operation_counts[OPERATION(LAUNCH_GROUP)]++;
    c->launch_count++;
    uint64_t instance = own != NULL ? master_make_instance(m) : 0;
    if (own != NULL) {
        master_take_consumed(c, own);
        master_executor_add(a, f, executor, instance, own);
    }
    add_tasks(c, group, amounts);
    Meseta__Link__ToAgent *message = master_make_to_agent(m->scratch, TO_AGENT(RUN_TASK_GROUP));
    message->run_task_group = WIRE_NEW(m->scratch, Meseta__Link__ToAgent__RunTaskGroup,
                                       meseta__link__to_agent__run_task_group);
    for (size_t i = 0; i < group->n_tasks; i++)
        group->tasks[i]->executor = NULL; // saves space; the agent fills it in again
    message->run_task_group->framework_info = f->info;
    message->run_task_group->executor_info = executor;
    message->run_task_group->task_group = group;
    message->run_task_group->launch_executor = own != NULL;
    message->run_task_group->has_executor_instance = own != NULL;
    message->run_task_group->executor_instance = instance;
    message->run_task_group->n_members = master_list_members(
        f, group->tasks, group->n_tasks, executor, &message->run_task_group->members);
    message->run_task_group->id_ranges = ranges.all;
    message->run_task_group->n_id_ranges = ranges.count;
    message->run_task_group->secrets = secrets.all;
    message->run_task_group->n_secrets = secrets.count;
    log_info("Launching a task group of %zu tasks of framework %s on agent %s, executor %s",
             group->n_tasks, f->id, a->id, executor->executor_id->value);
    master_ids_send_launch(a, &ranges, message);
}
