// SPDX-License-Identifier: Apache-2.0
//
// ACCEPT. The offers are checked first. Then the operations run in order, each on the resources
// that are left. The rest goes back to the allocator with the call's filter.
//
// LAUNCH is here, LAUNCH_GROUP in launch_group.c, and operations on resources in operate.c. A task
// may use a reservation or volume that the same ACCEPT has just created.
//
// A bad task or operation fails alone. There are two exceptions, as in Mesos: a task group fails as
// a whole, and so does a LAUNCH with a malformed resource.

#include "master/gpu_shares.h"
#include "master/id_ranges.h"
#include "master/internal.h"
#include "master/launch_secrets.h"
#include "master/member_limits.h"
#include "master/overlay.h"
#include "master/services.h"
#include "model/causes.h"
#include "model/check_kind.h"
#include "model/gpu_share.h"

enum { INFOS_SIZE_MAX = 256 << 20 }; // bytes of FrameworkInfos that one ACCEPT sends to its agent

static size_t operation_tasks(const Mesos__V1__Offer__Operation *operation,
                              Mesos__V1__TaskInfo ***ret_tasks)
{
    if (operation->has_type && operation->type == OPERATION(LAUNCH) && operation->launch != NULL) {
        *ret_tasks = operation->launch->task_infos;
        return operation->launch->n_task_infos;
    }
    if (operation->has_type && operation->type == OPERATION(LAUNCH_GROUP) &&
        operation->launch_group != NULL) {
        *ret_tasks = operation->launch_group->task_group->tasks;
        return operation->launch_group->task_group->n_tasks;
    }
    return 0;
}

static bool is_launch(const Mesos__V1__Offer__Operation *operation)
{
    return operation->has_type &&
           (operation->type == OPERATION(LAUNCH) || operation->type == OPERATION(LAUNCH_GROUP));
}

static enum code find_cause(const struct framework *f, const char *task_id, int reason)
{
    if (reason == REASON(INVALID_OFFERS))
        return CODE_INVALID_OFFERS;
    if (reason != REASON(TASK_INVALID) && reason != REASON(TASK_GROUP_INVALID))
        return CODE_OTHER;
    if (map_has(&f->tasks, task_id))
        return CODE_DUPLICATE_TASK_ID;
    return map_has(&f->unreachable, task_id) ? CODE_UNREACHABLE_TASK_ID : CODE_OTHER;
}

void master_refuse_task(struct framework *f, const Mesos__V1__TaskInfo *task,
                        Mesos__V1__TaskState state, int reason, const char *text)
{
    struct master *m = f->master;
    Mesos__V1__TaskStatus *status =
        master_make_status(m, task->task_id->value, task->agent_id->value, state, reason, text);
    enum code cause = find_cause(f, task->task_id->value, reason);
    STATUS_SET_CAUSE(status, cause);
    log_info("Task %s of framework %s: %s (%s)", task->task_id->value, f->id,
             task_state_name(state), text);
    master_count_task_end(m, status, state);
    f->terminal[state]++;
    master_framework_send_update(f, status);
}

static void refuse_tasks(struct framework *f, const Mesos__V1__Offer__Operation *operation,
                         Mesos__V1__TaskState state, int reason, const char *text)
{
    Mesos__V1__TaskInfo **tasks = NULL;
    size_t count = operation_tasks(operation, &tasks);
    for (size_t i = 0; i < count; i++)
        master_refuse_task(f, tasks[i], state, reason, text);
}

static void discard_offers(struct framework *f, const Mesos__V1__Scheduler__Call__Accept *call,
                           int64_t refuse_ns)
{
    for (size_t i = 0; i < call->n_offer_ids; i++) {
        struct offer *o = master_offer(f->master, call->offer_ids[i]->value);
        // A framework must not end another framework's offer.
        if (o != NULL && o->framework == f)
            master_offer_discard(o, refuse_ns);
    }
}

static void reject(struct framework *f, Mesos__V1__Scheduler__Call__Accept *call, const char *why)
{
    struct master *m = f->master;
    log_warning("ACCEPT call of framework %s used invalid offers: %s", f->id, why);
    discard_offers(f, call, -1);
    bool aware = FRAMEWORK_HAS(f->capabilities, PARTITION_AWARE);
    for (size_t i = 0; i < call->n_operations; i++) {
        const Mesos__V1__Offer__Operation *operation = call->operations[i];
        if (is_launch(operation))
            refuse_tasks(f, operation, aware ? STATE(DROPPED) : STATE(LOST), REASON(INVALID_OFFERS),
                         arena_printf(m->scratch, "Task launched with invalid offers: %s", why));
        else if (operation->has_type)
            master_operation_drop(
                f, operation, CODE_INVALID_OFFERS,
                arena_printf(m->scratch, "Operation attempted with invalid offers: %s", why));
    }
}

// ---- launching ----

// Fills in what Mesos does before validation: the role, the executor's framework id, and the type
// of an old health check.
static void complete_task(struct framework *f, Mesos__V1__TaskInfo *task, const char *role)
{
    struct arena *arena = f->master->scratch;
    resources_complete_messages(task->resources, task->n_resources, role, arena);
    if (task->executor != NULL) {
        resources_complete_messages(task->executor->resources, task->executor->n_resources, role,
                                    arena);
        if (task->executor->framework_id == NULL)
            task->executor->framework_id = master_make_framework_id(arena, f->id);
    }
    if (task->health_check != NULL)
        health_check_infer_type(task->health_check);
}

static void copy_limits(struct arena *arena, const Mesos__V1__TaskInfo *info, Mesos__V1__Task *task)
{
    if (info->n_limits == 0)
        return;
    task->limits = arena_calloc(arena, info->n_limits, sizeof(*task->limits));
    for (size_t i = 0; i < info->n_limits; i++) {
        Mesos__V1__Task__LimitsEntry *entry =
            WIRE_NEW(arena, Mesos__V1__Task__LimitsEntry, mesos__v1__task__limits_entry);
        entry->key = info->limits[i]->key;
        entry->value = info->limits[i]->value;
        task->limits[task->n_limits++] = entry;
    }
}

Mesos__V1__Task *master_make_task(struct arena *arena, struct framework *f,
                                  const Mesos__V1__TaskInfo *info)
{
    Mesos__V1__Task *task = WIRE_NEW(arena, Mesos__V1__Task, mesos__v1__task);
    task->name = info->name;
    task->task_id = info->task_id;
    task->framework_id = f->info->id;
    task->agent_id = info->agent_id;
    task->state = STATE(STAGING);
    if (info->executor != NULL)
        task->executor_id = info->executor->executor_id;
    task->labels = info->labels;
    task->discovery = info->discovery;
    task->container = SECRETS_HIDE(info->container, arena);
    task->health_check = info->health_check;
    task->kill_policy = info->kill_policy;
    if (info->command != NULL && info->command->user != NULL)
        task->user = info->command->user;
    else if (info->executor != NULL && info->executor->command != NULL)
        task->user = info->executor->command->user;
    copy_limits(arena, info, task);
    return task;
}

void master_take_consumed(struct accepting *c, const struct resources *consumed)
{
    struct framework *f = c->framework;
    if (resources_is_empty(c->shared)) {
        resources_subtract(c->remaining, consumed);
        return;
    }
    AUTO_RESOURCES struct resources *additional = resources_shared(consumed);
    if (!resources_is_empty(additional)) {
        AUTO_RESOURCES struct resources *left = resources_shared(c->remaining);
        resources_subtract_available(additional, left);
    }
    if (!resources_is_empty(additional)) {
        AUTO_RESOURCES struct resources *nothing = resources_new();
        allocator_transform(f->master->allocator, f->id, c->agent->id, nothing, additional);
        resources_add(c->remaining, additional);
    }
    resources_subtract(c->remaining, consumed);
}

// Too many bytes would overflow the link's queue and disconnect the agent.
const char *master_check_link_room(const struct accepting *c)
{
    size_t size;
    wire_pinned_bytes(&c->framework->info->base, &size);
    if ((c->launch_count + 1) * size <= INFOS_SIZE_MAX)
        return NULL;
    return arena_printf(c->framework->master->scratch,
                        "The FrameworkInfo has %zu bytes, which go with each task. One ACCEPT may "
                        "launch %zu such tasks: launch fewer at a time, or make it smaller",
                        size, c->launch_count);
}

static int validate_launch(struct accepting *c, Mesos__V1__TaskInfo *info, struct resources *wanted,
                           struct resources **ret_executor, const char **ret_text)
{
    if (resources_is_empty(c->shared))
        return master_validate_launch(c->framework, c->agent, info, wanted, c->remaining,
                                      ret_executor, ret_text);
    AUTO_RESOURCES struct resources *available = resources_non_shared(c->remaining);
    resources_add(available, c->shared);
    return master_validate_launch(c->framework, c->agent, info, wanted, available, ret_executor,
                                  ret_text);
}

static void launch_task(struct accepting *c, Mesos__V1__TaskInfo *info, struct resources *its)
{
    struct framework *f = c->framework;
    struct agent *a = c->agent;
    struct master *m = f->master;
    AUTO_RESOURCES struct resources *wanted = its;
    struct resources *executor;
    const char *why = master_authorize_task(f, info, info->executor);
    if (why == NULL)
        why = master_check_member_limits(f, a, &info, 1, info->executor);
    if (why != NULL) {
        master_refuse_task(f, info, STATE(ERROR), REASON(TASK_UNAUTHORIZED), why);
        return;
    }
    struct launch_ranges ranges;
    struct launch_secrets secrets = {0};
    why = master_ids_assign(f, a, &info, 1, info->executor, &ranges);
    if (why == NULL)
        why = master_check_link_room(c);
    if (why == NULL)
        why = master_find_secrets(c, &info, 1, info->executor, &secrets);
    if (why != NULL || validate_launch(c, info, wanted, &executor, &why) < 0) {
        master_refuse_task(f, info, STATE(ERROR), REASON(TASK_INVALID), why);
        return;
    }
    uint64_t instance = executor != NULL ? master_make_instance(m) : 0;
    if (executor != NULL) {
        master_take_consumed(c, executor);
        master_executor_add(a, f, info->executor, instance, executor);
    }
    master_take_consumed(c, wanted);
    master_framework_note_task(f, info);
    master_overlay_add_permit(f, a, info);
    Mesos__V1__Task *task = master_make_task(m->scratch, f, info);
    struct task *t =
        master_task_add(a, f, task, task_details_take(task, m->scratch), TAKE_PTR(wanted));
    master_orders_task_launched(t);
    f->operation_counts[OPERATION(LAUNCH)]++;
    c->launch_count++;
    // The task is forwarded as received, unless the master filled in more than its resources.
    if (info->executor != NULL || info->health_check != NULL || ranges.count > 0)
        wire_unpin(&info->base);
    Meseta__Link__ToAgent *message = master_make_to_agent(m->scratch, TO_AGENT(RUN_TASK));
    message->run_task =
        WIRE_NEW(m->scratch, Meseta__Link__ToAgent__RunTask, meseta__link__to_agent__run_task);
    message->run_task->framework_info = f->info;
    message->run_task->task = info;
    message->run_task->role = (char *)(uintptr_t)c->role;
    message->run_task->has_launch_executor = info->executor != NULL;
    message->run_task->launch_executor = executor != NULL;
    message->run_task->has_executor_instance = executor != NULL;
    message->run_task->executor_instance = instance;
    message->run_task->n_members =
        master_list_members(f, &info, 1, info->executor, &message->run_task->members);
    if (info->has_data && acls_has_roster(m->options.acls)) {
        message->run_task->has_may_order_upload = true;
        message->run_task->may_order_upload = master_may_order_upload(f, info);
    }
    message->run_task->id_ranges = ranges.all;
    message->run_task->n_id_ranges = ranges.count;
    message->run_task->secrets = secrets.all;
    message->run_task->n_secrets = secrets.count;
    log_info("Launching task %s of framework %s on agent %s", t->id, f->id, a->id);
    master_ids_send_launch(a, &ranges, message);
}

static void launch_or_share(struct accepting *c, Mesos__V1__TaskInfo *info, struct resources *its)
{
    if (info->labels == NULL || !gpu_is_share(resources_scalar(its, "gpus"))) {
        launch_task(c, info, its);
    } else if (master_gpu_lend_rest(c, info, its)) {
        launch_task(c, info, its);
        master_gpu_keep_rest(c, info);
    } else {
        resources_free(its);
    }
}

static int check_each(Mesos__V1__Resource *const *resources, size_t count, struct error *err)
{
    int r = 0;
    for (size_t i = 0; r == 0 && i < count; i++)
        r = resources_validate(resources[i], err);
    return r;
}

static int check_executor_resources(const Mesos__V1__ExecutorInfo *executor, struct error *err)
{
    return executor != NULL ? check_each(executor->resources, executor->n_resources, err) : 0;
}

// Mesos validates all resources of a launch before it checks any task.
static int check_resources(const Mesos__V1__Offer__Operation *operation, struct error *err)
{
    Mesos__V1__TaskInfo **tasks = NULL;
    size_t count = operation_tasks(operation, &tasks);
    int r = 0;
    for (size_t i = 0; r == 0 && i < count; i++) {
        r = check_each(tasks[i]->resources, tasks[i]->n_resources, err);
        if (r == 0)
            r = check_executor_resources(tasks[i]->executor, err);
    }
    if (r == 0 && operation->launch_group != NULL)
        r = check_executor_resources(operation->launch_group->executor, err);
    return r;
}

// Completes the tasks and parses the resources of each into `wanted`. Returns false if any are
// invalid.
static bool read_wanted(struct accepting *c, Mesos__V1__TaskInfo **tasks, size_t count,
                        struct resources **wanted)
{
    for (size_t i = 0; i < count; i++) {
        complete_task(c->framework, tasks[i], c->role);
        if (resources_from_proto(tasks[i]->resources, tasks[i]->n_resources, &wanted[i], NULL) < 0)
            return false;
        if (check_executor_resources(tasks[i]->executor, NULL) < 0)
            return false;
    }
    return true;
}

// Refuses the tasks that are beyond a limit, and removes them from the operation.
static void drop_large_tasks(struct framework *f, Mesos__V1__Offer__Operation__Launch *launch)
{
    size_t kept = 0;
    for (size_t i = 0; i < launch->n_task_infos; i++) {
        Mesos__V1__TaskInfo *task = launch->task_infos[i];
        struct error err;
        if (validate_task_bounds(task, NULL, &err) < 0)
            master_refuse_task(f, task, STATE(ERROR), REASON(TASK_INVALID), err.text);
        else
            launch->task_infos[kept++] = task;
    }
    launch->n_task_infos = kept;
}

static int check_group_bounds(const Mesos__V1__Offer__Operation__LaunchGroup *group,
                              struct error *err)
{
    for (size_t i = 0; i < group->task_group->n_tasks; i++) {
        const Mesos__V1__TaskInfo *task = group->task_group->tasks[i];
        if (validate_task_bounds(task, group->executor, err) < 0)
            return error_wrap(err, -EINVAL, "Task '%.255s' is invalid", task->task_id->value);
    }
    return 0;
}

static void launch_tasks(struct accepting *c, const Mesos__V1__Offer__Operation *operation)
{
    drop_large_tasks(c->framework, operation->launch);
    Mesos__V1__TaskInfo **tasks = NULL;
    size_t count = operation_tasks(operation, &tasks);
    struct resources **wanted =
        arena_calloc(c->framework->master->scratch, count + 1, sizeof(*wanted));
    if (read_wanted(c, tasks, count, wanted)) {
        for (size_t i = 0; i < count; i++)
            launch_or_share(c, tasks[i], wanted[i]);
        return;
    }
    for (size_t i = 0; i < count; i++)
        resources_free(wanted[i]);
    struct error err;
    CHECK(check_resources(operation, &err) < 0);
    refuse_tasks(c->framework, operation, STATE(ERROR), REASON(TASK_INVALID), err.text);
}

static void run_operation(struct accepting *c, Mesos__V1__Offer__Operation *operation)
{
    struct framework *f = c->framework;
    if (!operation->has_type || operation->type == OPERATION(UNKNOWN)) {
        log_warning("Ignoring unknown operation of framework %s", f->id);
        return;
    }
    if (!is_launch(operation)) {
        master_operate_accepted(c, operation);
        return;
    }
    bool is_group = operation->type == OPERATION(LAUNCH_GROUP);
    if (is_group ? operation->launch_group == NULL : operation->launch == NULL) {
        log_warning("Ignoring a %s operation of framework %s without a body",
                    operation_type_name(operation->type), f->id);
        return;
    }
    if (!is_group && operation->id == NULL) {
        launch_tasks(c, operation);
        return;
    }
    struct error err;
    int reason = is_group ? REASON(TASK_GROUP_INVALID) : REASON(TASK_INVALID);
    if ((is_group && check_group_bounds(operation->launch_group, &err) < 0) ||
        check_resources(operation, &err) < 0) {
        refuse_tasks(f, operation, STATE(ERROR), reason, err.text);
        return;
    }
    if (operation->id != NULL) {
        refuse_tasks(f, operation, STATE(ERROR), reason,
                     is_group ? "The `id` field cannot be set on LAUNCH_GROUP operations"
                              : "The `id` field cannot be set on LAUNCH operations");
        return;
    }
    master_launch_group(c, operation->launch_group);
}

// Returns the unused resources. The filter applies to those that were offered, not to those that
// operations created.
static void give_back(struct accepting *c, const struct resources *offered, int64_t refuse_ns)
{
    struct master *m = c->framework->master;
    if (c->has_converted) {
        resources_add(c->remaining, c->resized);
        AUTO_RESOURCES struct resources *made = resources_copy(c->remaining);
        resources_subtract_available(made, offered);
        resources_subtract(c->remaining, made);
        if (!resources_is_empty(made))
            allocator_recover(m->allocator, c->framework->id, c->agent->id, made, -1, m->now);
    }
    if (!resources_is_empty(c->remaining))
        allocator_recover(m->allocator, c->framework->id, c->agent->id, c->remaining, refuse_ns,
                          m->now);
}

int master_call_accept(struct framework *f, Mesos__V1__Scheduler__Call__Accept *call,
                       struct error *err)
{
    struct master *m = f->master;
    size_t task_count = 0;
    for (size_t i = 0; i < call->n_operations; i++) {
        Mesos__V1__TaskInfo **tasks;
        size_t count = operation_tasks(call->operations[i], &tasks);
        task_count += count;
        if (call->operations[i]->has_type && call->operations[i]->type == OPERATION(LAUNCH))
            master_count(m,
                         count > 0 ? COUNT_MESSAGES_LAUNCH_TASKS : COUNT_MESSAGES_DECLINE_OFFERS);
    }
    // Even an update for each of these tasks would hold up the master.
    if (task_count > VALIDATE_TASKS_PER_CALL_MAX) {
        discard_offers(f, call, master_filters_refuse_ns(call->filters));
        return REFUSE(400, err, "An ACCEPT may launch %d tasks, not %zu. Its offers are declined",
                      VALIDATE_TASKS_PER_CALL_MAX, task_count);
    }
    struct error why;
    struct offer **offers;
    if (master_validate_offers(f, call->offer_ids, call->n_offer_ids, &offers, &why) < 0) {
        reject(f, call, why.text);
        return 202;
    }
    struct accepting c = {
        .framework = f,
        .agent = offers[0]->agent,
        .role = arena_strdup(m->scratch, offers[0]->role),
        .remaining = resources_new(),
        .resized = resources_new(),
    };
    CHECK(c.agent->channel != NULL); // offers do not outlive the link
    for (size_t i = 0; i < call->n_offer_ids; i++) {
        resources_add(c.remaining, offers[i]->resources);
        master_offer_remove(offers[i]);
        f->offers_accepted++;
    }
    c.shared = resources_shared(c.remaining);
    AUTO_RESOURCES struct resources *offered = resources_copy(c.remaining);
    for (size_t i = 0; i < call->n_operations; i++)
        run_operation(&c, call->operations[i]);
    give_back(&c, offered, master_filters_refuse_ns(call->filters));
    resources_free(c.remaining);
    resources_free(c.resized);
    resources_free(c.shared);
    return 202;
}
