// SPDX-License-Identifier: Apache-2.0
//
// RUN_TASK and RUN_TASK_GROUP: finds or makes the executor, queues the tasks, and sends them when
// the executor is there. A group is queued, sent, killed or dropped as a whole.

#include <errno.h>
#include <string.h>

#include "agent/internal.h"
#include "auth/acls.h"
#include "base/log.h"
#include "base/text.h"
#include "model/framework.h"
#include "model/gpu_share.h"
#include "model/project.h"
#include "model/resources.h"
#include "model/stored_secret.h"
#include "model/task_start.h"
#include "wire/shape.h"
#include "wire/wire.h"

struct run {
    struct agent *agent;
    struct instant now;
    struct arena *arena; // scratch, for this call
    Mesos__V1__TaskInfo **tasks;
    size_t task_count; // not 0
    bool is_group;
    const Mesos__V1__ExecutorInfo *executor_info;
    bool is_generated;
    bool books_executor;                  // the master has booked a new executor
    uint64_t instance;                    // the master's number for that executor
    bool expects_executor;                // the master expects an executor that already runs
    Meseta__Link__IdRange *const *ranges; // that the master wrote into the launch
    size_t range_count;
    Meseta__Link__Secret *const *secrets; // go into no checkpoint
    size_t secret_count;
    bool has_may_order_upload, may_order_upload; // as in the master's message
};

static void drop_tasks(const struct run *run, struct agent_framework *framework,
                       Mesos__V1__TaskStatus__Reason reason, const char *message)
{
    const char *executor_id = run->executor_info->executor_id->value;
    for (size_t i = 0; i < run->task_count; i++) {
        const char *task_id = run->tasks[i]->task_id->value;
        log_warning("Dropping task '%s' of framework %s: %s", task_id, framework->id, message);
        if (framework->is_terminating) {
            agent_status_refuse_task(run->agent, framework, task_id, executor_id, reason, message,
                                     run->now);
        } else if (!map_has(&framework->tasks, task_id)) {
            agent_status_drop_task(run->agent, framework, task_id, executor_id, reason, message,
                                   run->now);
        }
    }
    // The executor that the master booked will never start, so tell the master to free it. Without
    // an instance number, the master could mistake that for a live executor with the same id.
    const struct agent_executor *executor = map_get(&framework->executors, executor_id);
    if (run->books_executor &&
        (run->instance != 0 || executor == NULL || executor->state == EXECUTOR_TERMINATED)) {
        agent_send_exited(run->agent, framework->info->id, run->executor_info->executor_id,
                          run->instance, -1);
    }
}

static struct agent_executor *start_executor(const struct run *run,
                                             struct agent_framework *framework)
{
    struct agent *agent = run->agent;
    struct error err;
    struct resources *own = NULL;
    if (resources_from_proto(run->executor_info->resources, run->executor_info->n_resources, &own,
                             &err) < 0) {
        drop_tasks(run, framework, MESOS__V1__TASK_STATUS__REASON__REASON_TASK_INVALID, err.text);
        return NULL;
    }
    const char *id = run->executor_info->executor_id->value;
    agent_gc_unschedule(agent, agent_path_executor(agent, framework->id, id, run->arena));
    struct agent_executor *executor =
        agent_executor_new(framework, run->executor_info, run->is_generated);
    agent_executor_allocate_own(executor, own);
    executor->instance = run->instance;
    agent_checkpoint_executor(executor);
    log_info("Launching executor '%s' of framework %s in container %s", id, framework->id,
             executor->container_id);
    return executor;
}

enum member_use { USE_NONE, USE_BY_PERSON, USE_BY_LOGIN };

static void forget_member(struct agent *agent, const Mesos__V1__CommandInfo *command)
{
    if (command != NULL && command->user != NULL)
        map_remove(&agent->members, command->user);
}

// The roster lags while the door is down. So the master names the members of each launch.
static void note_members(const struct run *run, const Mesos__V1__FrameworkInfo *info,
                         Meseta__Link__ToAgent__Member *const *members, size_t count)
{
    struct agent *agent = run->agent;
    map_remove(&agent->members, info->user);
    forget_member(agent, run->executor_info->command);
    for (size_t i = 0; i < run->task_count; i++)
        forget_member(agent, run->tasks[i]->command);
    for (size_t i = 0; i < count; i++) {
        uintptr_t use = members[i]->is_login ? USE_BY_LOGIN : USE_BY_PERSON;
        map_put(&agent->members, members[i]->user, (void *)use);
    }
}

bool agent_is_members_user(const struct agent *agent, const char *user)
{
    const Meseta__Roster__Roster__Account *account =
        roster_find_member_by_user(acls_roster(agent->options.acls), user);
    uintptr_t use = user != NULL ? (uintptr_t)map_get(&agent->members, user) : USE_NONE;
    if (account == NULL && use == USE_NONE)
        return owner_is_project(user);
    if (use == USE_BY_LOGIN || (account != NULL && account->secret_hash != NULL))
        return true;
    return !text_is_equal(user, agent->options.own_user);
}

struct container_spec *agent_executor_describe(const struct agent_executor *executor)
{
    struct container_spec *spec = container_spec_new(executor->container_id);
    struct container_volume *volumes;
    spec->volume_count = agent_executor_volumes(executor, spec->arena, &volumes);
    spec->volumes = volumes;
    spec->sandbox = arena_strdup(spec->arena, executor->directory);
    spec->user = arena_strdup(spec->arena, executor->user);
    spec->first_id = agent_find_first_id(executor->framework->agent, executor->user);
    spec->limits = agent_executor_limits(executor);
    spec->outlives_agent = agent_framework_is_durable(executor->framework);
    spec->is_command_task = executor->is_generated;
    spec->is_job = agent_job_name_size(executor->id) > 0;
    spec->is_pod = executor->info->type == MESOS__V1__EXECUTOR_INFO__TYPE__DEFAULT;
    spec->has_grace_at_oom =
        executor->is_generated && task_has_grace_at_oom(executor->info->command);
    spec->has_own_output = executor->is_generated && task_has_own_output(executor->info->command);
    spec->has_lease = executor->is_generated && task_has_lease(executor->info->command);
    spec->is_among_strangers = acls_has_roster(executor->framework->agent->options.acls);
    spec->is_of_member = agent_is_members_user(executor->framework->agent, executor->user);
    spec->lacks_node_access = !roster_allows_node_access(
        acls_roster(executor->framework->agent->options.acls), executor->user);
    spec->is_docker = agent_executor_is_docker(executor);
    return spec;
}

static const char *user_of(const Mesos__V1__ExecutorInfo *executor,
                           const Mesos__V1__FrameworkInfo *framework)
{
    const Mesos__V1__CommandInfo *command = executor->command;
    return command != NULL && command->user != NULL ? command->user : framework->user;
}

static void copy_secrets(const struct run *run, struct container_spec *spec)
{
    if (run->secret_count == 0)
        return;
    struct stored_secret *copies = arena_calloc(spec->arena, run->secret_count, sizeof(*copies));
    for (size_t i = 0; i < run->secret_count; i++) {
        const Meseta__Link__Secret *one = run->secrets[i];
        char *data = arena_zalloc(spec->arena, one->value.len + 1);
        if (one->value.len > 0)
            memcpy(data, one->value.data, one->value.len);
        copies[i] = (struct stored_secret){.owner = arena_strdup(spec->arena, one->owner),
                                           .name = arena_strdup(spec->arena, one->name),
                                           .data = data,
                                           .size = one->value.len};
    }
    spec->secrets = copies;
    spec->secret_count = run->secret_count;
}

// Launches the executor's container. Call after its first tasks are queued, since it gets their
// resources too.
static void launch_container(const struct run *run, struct agent_executor *executor)
{
    struct agent *agent = run->agent;
    const Mesos__V1__ExecutorInfo *info = executor->info;
    struct container_spec *spec = agent_executor_describe(executor);
    spec->command = info->command != NULL
                        ? WIRE_COPY(spec->arena, Mesos__V1__CommandInfo, info->command)
                        : agent_default_executor_command(agent, spec->arena);
    if (info->container != NULL)
        spec->info = WIRE_COPY(spec->arena, Mesos__V1__ContainerInfo, info->container);
    spec->environment = agent_environment_make(executor, spec->arena);
    LIST_FOREACH (&executor->queued, struct agent_task, link, task) {
        spec->has_checks |= task->info->check != NULL || task->info->health_check != NULL;
        spec->has_oom_bias = executor->is_generated && task->info->has_meseta_oom_bias;
        spec->oom_bias_mb = task->info->meseta_oom_bias;
        if (gpu_is_share(resources_scalar(task->resources, "gpus")))
            spec->shared_gpu = arena_printf(spec->arena, "%lld %s",
                                            (long long)gpu_share_read_label(task->info->labels).id,
                                            executor->framework->id);
    }
    copy_secrets(run, spec);
    agent_early_ask(executor, spec);
    struct error err;
    agent_executor_arm_registration(executor, run->now);
    int r =
        agent_resolve_named(agent, executor, user_of(info, executor->framework->info), spec, &err);
    if (r < 0)
        container_spec_free(spec);
    if (r < 0 || agent->ops.container_launch(agent->ctx, spec, &err) < 0) {
        log_error("Failed to launch container %s: %s", executor->container_id, err.text);
        struct container_termination termination = {
            .has_reason = true,
            .reason = MESOS__V1__TASK_STATUS__REASON__REASON_CONTAINER_LAUNCH_FAILED,
            .message = arena_printf(run->arena, "Failed to launch container: %s", err.text),
        };
        agent_container_terminated(agent, executor->container_id, &termination, run->now);
    }
}

// Whether any task of the executor may have been sent or reported. Tasks of a group count as sent
// if an earlier release stored them without their group, because they cannot be sent again.
static bool has_begun(const struct agent_executor *executor)
{
    bool takes_groups =
        executor->info->has_type && executor->info->type == MESOS__V1__EXECUTOR_INFO__TYPE__DEFAULT;
    LIST_FOREACH (&executor->launched, struct agent_task, link, task) {
        if (task->status_count > 0 || (takes_groups && task->group == 0))
            return true;
    }
    return executor->was_sent_task || !list_is_empty(&executor->terminated) ||
           !list_is_empty(&executor->completed);
}

bool agent_executor_launch_again(struct agent_executor *executor, struct instant now)
{
    struct agent *agent = executor->framework->agent;
    if (!executor->is_recovering || executor->state != EXECUTOR_REGISTERING ||
        executor->framework->is_terminating || agent->drain != NULL || agent->is_cleanup ||
        agent->closing.why != NULL || agent->state == AGENT_TERMINATING || has_begun(executor)) {
        return false;
    }
    agent_gc_schedule(agent, executor->directory, now);
    agent_executor_name_container(executor);
    log_info("Launching executor '%s' of framework %s again, in container %s: the agent ended "
             "before it had started it",
             executor->id, executor->framework->id, executor->container_id);
    // The recovery assumed that these tasks were sent, but they were not. Queue them again, with
    // each group kept together.
    while (!list_is_empty(&executor->launched)) {
        uint64_t group = LIST_ENTRY(executor->launched.next, struct agent_task, link)->group;
        LIST_FOREACH (&executor->launched, struct agent_task, link, task) {
            if (task->group == group)
                agent_task_set_stage(task, TASK_QUEUED);
        }
    }
    agent_checkpoint_executor(executor);
    agent_recovery_executor_done(executor, now);
    struct arena *arena AUTO_ARENA = arena_new(8192, 0);
    const struct run run = {.agent = agent, .now = now, .arena = arena};
    launch_container(&run, executor);
    return true;
}

// Returns an error text if a task has a limit that this agent cannot enforce.
static const char *find_loose_limit(const struct run *run)
{
    const struct agent_options *options = &run->agent->options;
    for (size_t i = 0; i < run->task_count; i++) {
        const Mesos__V1__ContainerInfo *container = run->tasks[i]->container;
        if (container != NULL && container->type == MESOS__V1__CONTAINER_INFO__TYPE__DOCKER)
            continue; // the Docker engine enforces them
        // A limit only raises the request, which such an agent does not enforce either.
        if (container != NULL && container->oci != NULL)
            continue;
        struct hard_limits limits = hard_limits_of_task(run->tasks[i]);
        if (limits.cpus != HARD_LIMIT_UNSET && limits.cpus != HARD_LIMIT_INFINITE &&
            !options->limits_cpus) {
            return "CPU limits can only be set on tasks launched in Mesos containers when the "
                   "agent has loaded the 'cgroups/cpu' isolator";
        }
        if (limits.mem != HARD_LIMIT_UNSET && !options->limits_mem) {
            return "Memory limits can only be set on tasks launched in Mesos containers when the "
                   "agent has loaded the 'cgroups/mem' isolator";
        }
    }
    return NULL;
}

// The master asks for a new executor, so it does not know the running one. That one is shut down.
static const char one_too_many[] = "Master wants to launch executor, but one already exists";

// No member has root or no user. Any other may be a member's, whatever the roster says just now.
bool agent_lends_own_user(const struct agent *agent, const char *user)
{
    if (agent->options.switch_user)
        return false;
    if (user[0] == '\0' || strcmp(user, "root") == 0)
        return false;
    return !text_is_equal(user, agent->options.own_user) || agent_is_members_user(agent, user);
}

const char *agent_task_user(const Mesos__V1__TaskInfo *task,
                            const Mesos__V1__ExecutorInfo *executor,
                            const Mesos__V1__FrameworkInfo *framework)
{
    if (task->command != NULL && task->command->user != NULL)
        return task->command->user;
    return user_of(executor, framework);
}

// Returns an error text if the agent's ACLs forbid the framework to run a task as its user.
static const char *find_stranger(const struct run *run, const struct agent_framework *framework,
                                 Mesos__V1__TaskStatus__Reason *ret_reason)
{
    const Mesos__V1__FrameworkInfo *info = framework->info;
    bool is_secure = acls_has_roster(run->agent->options.acls);
    for (size_t i = 0; i < run->task_count; i++) {
        const char *user = agent_task_user(run->tasks[i], run->executor_info, info);
        struct acls_decision decision = {.principal = info->principal,
                                         .action = ACTION_RUN_TASK,
                                         .object = user,
                                         .about = run->tasks[i]->task_id->value};
        decision.is_allowed = acls_allow(run->agent->options.acls, info->principal, ACTION_RUN_TASK,
                                         user, &decision.reason);
        if (run->agent->options.is_audited)
            run->agent->ops.decided(run->agent->ctx, &decision);
        if (decision.is_allowed && !(is_secure && agent_lends_own_user(run->agent, user)))
            continue;
        *ret_reason = run->is_group ? MESOS__V1__TASK_STATUS__REASON__REASON_TASK_GROUP_UNAUTHORIZED
                                    : MESOS__V1__TASK_STATUS__REASON__REASON_TASK_UNAUTHORIZED;
        return arena_printf(run->arena,
                            "Not authorized to launch task %s of framework %s under user '%s'%s",
                            run->tasks[i]->task_id->value, framework->id, user,
                            decision.is_allowed ? ": this agent has --no-switch_user" : "");
    }
    return NULL;
}

// Fails if the tasks or their executor cannot have one of their volumes.
static int check_volumes(const struct run *run, const Mesos__V1__FrameworkInfo *framework,
                         struct error *err)
{
    const struct agent *agent = run->agent;
    const Mesos__V1__ExecutorInfo *executor = run->executor_info;
    int r = agent_check_named(agent, executor->container, user_of(executor, framework), run->arena,
                              err);
    if (r == 0)
        r = agent_claim_volumes(agent, executor->resources, executor->n_resources, run->arena, err);
    for (size_t i = 0; r == 0 && i < run->task_count; i++) {
        const Mesos__V1__TaskInfo *task = run->tasks[i];
        r = agent_check_named(agent, task->container, agent_task_user(task, executor, framework),
                              run->arena, err);
        if (r == 0)
            r = agent_claim_volumes(agent, task->resources, task->n_resources, run->arena, err);
    }
    return r;
}

// An executor is its user's, so it may report a task's end and keep the task's container.
static void claim_ports(const struct agent *agent, const Mesos__V1__TaskInfo *task)
{
    WIRE_FOREACH (task, resources, one)
        if (agent->ops.claim_ports != NULL && one->ranges != NULL &&
            strcmp(one->name, "ports") == 0)
            agent->ops.claim_ports(agent->ctx, one->ranges);
}

// Why the owner cannot have this container, if it has OciInfo; or NULL.
static const char *check_oci(const struct run *run, const Mesos__V1__ContainerInfo *container,
                             const char *owner)
{
    if (container == NULL || container->oci == NULL)
        return NULL;
    if (!run->agent->options.runs_oci)
        return "This agent cannot run the runtime 'oci', which needs root, images and user "
               "namespaces";
    for (size_t i = 0; i < run->range_count; i++)
        if (run->ranges[i]->first_id == container->oci->first_id &&
            strcmp(run->ranges[i]->owner, owner) == 0)
            return NULL;
    return "The master gave the task no range of ids, which the runtime 'oci' needs";
}

static const char *find_oci_obstacle(const struct run *run,
                                     const Mesos__V1__FrameworkInfo *framework)
{
    const Mesos__V1__ExecutorInfo *executor = run->executor_info;
    const char *why = run->is_generated
                          ? NULL
                          : check_oci(run, executor->container, user_of(executor, framework));
    for (size_t i = 0; why == NULL && i < run->task_count; i++)
        why = check_oci(run, run->tasks[i]->container,
                        agent_task_user(run->tasks[i], executor, framework));
    return why;
}

// Why the tasks cannot go to the executor of that id, or NULL.
static const char *find_obstacle(const struct run *run, const struct agent_framework *framework,
                                 const struct agent_executor *executor,
                                 Mesos__V1__TaskStatus__Reason *ret_reason)
{
    *ret_reason = MESOS__V1__TASK_STATUS__REASON__REASON_EXECUTOR_TERMINATED;
    if (framework->is_terminating)
        return "Framework is terminating";
    const char *why = find_stranger(run, framework, ret_reason);
    if (why != NULL)
        return why;
    why = find_oci_obstacle(run, framework->info);
    if (why != NULL) {
        *ret_reason = MESOS__V1__TASK_STATUS__REASON__REASON_CONTAINER_LAUNCH_FAILED;
        return why;
    }
    const char *loose = find_loose_limit(run);
    if (loose != NULL) {
        *ret_reason = MESOS__V1__TASK_STATUS__REASON__REASON_GC_ERROR; // as Mesos has it
        return loose;
    }
    if (run->agent->obstacle != NULL && executor == NULL) {
        *ret_reason = MESOS__V1__TASK_STATUS__REASON__REASON_CONTAINER_LAUNCH_FAILED;
        return run->agent->obstacle;
    }
    if (run->agent->closing.why != NULL) {
        *ret_reason = MESOS__V1__TASK_STATUS__REASON__REASON_AGENT_DRAINING;
        return run->agent->closing.why;
    }
    if (run->agent->drain != NULL) {
        *ret_reason = MESOS__V1__TASK_STATUS__REASON__REASON_AGENT_DRAINING;
        return "Task was received while agent was already draining";
    }
    for (size_t i = 0; i < run->task_count; i++) {
        if (!agent_knows_resources(run->agent, run->tasks[i]->resources,
                                   run->tasks[i]->n_resources)) {
            *ret_reason = MESOS__V1__TASK_STATUS__REASON__REASON_RESOURCES_UNKNOWN;
            return "The checkpointed resources being used by the task or task group are unknown to "
                   "the agent";
        }
    }
    if (executor == NULL && !run->is_generated &&
        !agent_knows_resources(run->agent, run->executor_info->resources,
                               run->executor_info->n_resources)) {
        *ret_reason = MESOS__V1__TASK_STATUS__REASON__REASON_RESOURCES_UNKNOWN;
        return "The checkpointed resources being used by the executor are unknown to the agent";
    }
    struct error err;
    int r = check_volumes(run, framework->info, &err);
    if (r < 0) {
        *ret_reason = r == -EPERM ? MESOS__V1__TASK_STATUS__REASON__REASON_TASK_UNAUTHORIZED
                                  : MESOS__V1__TASK_STATUS__REASON__REASON_RESOURCES_UNKNOWN;
        return arena_strdup(run->arena, err.text);
    }
    if (executor == NULL) {
        // If the master expects an executor, that one has ended and the master does not know yet.
        // No resources are booked for a new one.
        return run->expects_executor ? "No executor is expected to launch and there is none running"
                                     : NULL;
    }
    if (run->is_generated) {
        *ret_reason = MESOS__V1__TASK_STATUS__REASON__REASON_TASK_INVALID;
        return "Cannot reuse an already existing executor for a command task";
    }
    if (run->books_executor)
        return one_too_many;
    if (executor->state >= EXECUTOR_TERMINATING) {
        return executor->state == EXECUTOR_TERMINATING ? "Executor terminating"
                                                       : "Executor terminated";
    }
    return NULL;
}

// Parses the resources of each task into an array in the run's arena, and rewrites the tasks'
// resources in the new form. False: they were invalid, and the tasks were dropped.
static bool read_resources(const struct run *run, struct agent_framework *framework,
                           struct resources ***ret_resources)
{
    struct resources **resources = arena_calloc(run->arena, run->task_count, sizeof(resources[0]));
    for (size_t i = 0; i < run->task_count; i++) {
        struct error err;
        Mesos__V1__TaskInfo *task = run->tasks[i];
        if (resources_from_proto(task->resources, task->n_resources, &resources[i], &err) < 0) {
            while (i-- > 0)
                resources_free(resources[i]);
            drop_tasks(run, framework, MESOS__V1__TASK_STATUS__REASON__REASON_TASK_INVALID,
                       err.text);
            return false;
        }
        task->n_resources = resources_to_proto(resources[i], run->arena, RESOURCES_NEW_FORM, true,
                                               &task->resources);
    }
    *ret_resources = resources;
    return true;
}

static void queue_tasks(const struct run *run, struct agent_framework *framework)
{
    const char *executor_id = run->executor_info->executor_id->value;
    struct agent_executor *executor = map_get(&framework->executors, executor_id);
    Mesos__V1__TaskStatus__Reason reason;
    const char *obstacle = find_obstacle(run, framework, executor, &reason);
    if (obstacle != NULL) {
        drop_tasks(run, framework, reason, obstacle);
        if (obstacle == one_too_many && !executor->is_generated &&
            executor->state < EXECUTOR_TERMINATING) {
            agent_executor_shutdown(executor, run->now);
        }
        return;
    }
    struct resources **resources;
    if (!read_resources(run, framework, &resources))
        return;
    agent_ids_note(run->agent, run->ranges, run->range_count);
    bool is_new = executor == NULL;
    if (is_new) {
        executor = start_executor(run, framework);
        if (executor == NULL) {
            for (size_t i = 0; i < run->task_count; i++)
                resources_free(resources[i]);
            return;
        }
    }
    uint64_t group = run->is_group ? ++run->agent->group_count : 0;
    for (size_t i = 0; i < run->task_count; i++) {
        claim_ports(run->agent, run->tasks[i]);
        struct agent_task *task = agent_task_new(executor, run->tasks[i], resources[i]);
        task->group = group;
        task->has_may_order_upload = run->has_may_order_upload;
        task->may_order_upload = run->may_order_upload;
        agent_checkpoint_task(task);
    }
    if (is_new)
        launch_container(run, executor);
    else if (executor->state == EXECUTOR_RUNNING)
        agent_executor_send_queued(executor);
}

static struct agent_framework *find_framework(struct agent *agent,
                                              const Mesos__V1__FrameworkInfo *info,
                                              struct arena *arena)
{
    struct agent_framework *framework = map_get(&agent->frameworks, info->id->value);
    if (framework == NULL) {
        agent_gc_unschedule(agent, agent_path_framework(agent, info->id->value, arena));
        framework = agent_framework_new(agent, info);
        agent_checkpoint_framework(framework);
    } else if (!text_is_equal(framework->info->user, info->user)) {
        agent_framework_update(framework, info); // the master may have taken us for idle
    }
    return framework;
}

// Whether the task is meant for this agent under its current registration. Logs the reason if not.
static bool is_addressed(const struct agent *agent, const Mesos__V1__FrameworkInfo *info,
                         const Mesos__V1__TaskInfo *task)
{
    const char *task_id = task->task_id->value;
    if (agent->state != AGENT_REGISTERED || agent->is_resetting || info->id == NULL) {
        log_warning("Ignoring running task '%s': the agent is not registered", task_id);
        return false;
    }
    if (strcmp(task->agent_id->value, agent->info->id->value) != 0) {
        log_warning("Ignoring running task '%s' because it was intended for old agent %s", task_id,
                    task->agent_id->value);
        return false;
    }
    log_debug("Got assigned task '%s' for framework %s", task_id, info->id->value);
    return true;
}

// Fills in what a task and its executor lack. `role` NULL: the framework's one role, as in Mesos.
static void complete_task(const struct agent_framework *framework, Mesos__V1__TaskInfo *task,
                          const char *role, struct arena *arena)
{
    const char **roles;
    if (role == NULL)
        role = framework_roles(framework->info, arena, &roles) > 0 ? roles[0] : "*";
    resources_complete_messages(task->resources, task->n_resources, role, arena);
    if (task->executor != NULL) {
        resources_complete_messages(task->executor->resources, task->executor->n_resources, role,
                                    arena);
        if (task->executor->framework_id == NULL)
            task->executor->framework_id = framework->info->id;
    }
}

void agent_run_task(struct agent *agent, const Meseta__Link__ToAgent__RunTask *message,
                    struct instant now)
{
    const Mesos__V1__FrameworkInfo *info = message->framework_info;
    const char *task_id = message->task->task_id->value;
    if (!is_addressed(agent, info, message->task))
        return;
    struct arena *arena AUTO_ARENA = arena_new(8192, 0);
    struct agent_framework *framework = find_framework(agent, info, arena);
    if (map_has(&framework->tasks, task_id)) {
        log_warning("Ignoring running task '%s' of framework %s: it is here already", task_id,
                    framework->id);
        return;
    }
    struct run run = {.agent = agent, .now = now, .arena = arena, .task_count = 1};
    run.ranges = message->id_ranges;
    run.range_count = message->n_id_ranges;
    run.secrets = message->secrets;
    run.secret_count = message->n_secrets;
    run.has_may_order_upload = message->has_may_order_upload;
    run.may_order_upload = message->may_order_upload;
    if (message->has_launch_executor) {
        run.books_executor = message->launch_executor;
        run.expects_executor = !message->launch_executor;
        run.instance = message->executor_instance;
    }
    Mesos__V1__TaskInfo *task = WIRE_COPY(arena, Mesos__V1__TaskInfo, message->task);
    run.tasks = &task;
    complete_task(framework, task, message->role, arena);
    if (task->executor != NULL) {
        run.executor_info = task->executor;
    } else if (task->command != NULL) {
        run.is_generated = true;
        run.executor_info = agent_executor_info_generate(agent, framework->info, task, arena);
    }
    if (run.executor_info != NULL) {
        note_members(&run, info, message->members, message->n_members);
        queue_tasks(&run, framework);
    } else {
        agent_status_drop_task(agent, framework, task_id, NULL,
                               MESOS__V1__TASK_STATUS__REASON__REASON_TASK_INVALID,
                               "The task has neither a command nor an executor", now);
    }
    agent_framework_remove_if_idle(framework, now);
}

// Whether a task id of the group is already in use here, or occurs twice in the group.
static bool has_known_task(const struct agent_framework *framework, const struct run *run)
{
    struct map seen = MAP_INIT;
    bool found = false;
    for (size_t i = 0; i < run->task_count && !found; i++) {
        const char *task_id = run->tasks[i]->task_id->value;
        found = map_has(&framework->tasks, task_id) || map_has(&seen, task_id);
        map_put(&seen, task_id, run->tasks[i]);
    }
    map_free(&seen);
    return found;
}

void agent_run_task_group(struct agent *agent, const Meseta__Link__ToAgent__RunTaskGroup *message,
                          struct instant now)
{
    const Mesos__V1__FrameworkInfo *info = message->framework_info;
    for (size_t i = 0; i < message->task_group->n_tasks; i++)
        if (!is_addressed(agent, info, message->task_group->tasks[i]))
            return;
    struct arena *arena AUTO_ARENA = arena_new(8192, 0);
    struct agent_framework *framework = find_framework(agent, info, arena);
    Mesos__V1__TaskGroupInfo *group =
        WIRE_COPY(arena, Mesos__V1__TaskGroupInfo, message->task_group);
    struct run run = {
        .agent = agent,
        .now = now,
        .arena = arena,
        .tasks = group->tasks,
        .task_count = group->n_tasks,
        .is_group = true,
        .books_executor = message->launch_executor,
        .instance = message->executor_instance,
        .expects_executor = !message->launch_executor,
        .ranges = message->id_ranges,
        .range_count = message->n_id_ranges,
        .secrets = message->secrets,
        .secret_count = message->n_secrets,
    };
    Mesos__V1__ExecutorInfo *executor =
        WIRE_COPY(arena, Mesos__V1__ExecutorInfo, message->executor_info);
    run.executor_info = executor;
    for (size_t i = 0; i < run.task_count; i++) {
        run.tasks[i]->executor = executor;
        complete_task(framework, run.tasks[i], NULL, arena);
    }
    if (has_known_task(framework, &run)) {
        drop_tasks(&run, framework, MESOS__V1__TASK_STATUS__REASON__REASON_TASK_INVALID,
                   "A task of the task group is here already");
    } else {
        note_members(&run, info, message->members, message->n_members);
        queue_tasks(&run, framework);
    }
    agent_framework_remove_if_idle(framework, now);
}

static void send_launch(struct agent_executor *executor, struct agent_task *task)
{
    agent_task_set_stage(task, TASK_LAUNCHED);
    executor->was_sent_task = true;
    log_debug("Sending queued task '%s' to executor '%s' of framework %s",
              task->info->task_id->value, executor->id, executor->framework->id);
    Mesos__V1__Executor__Event__Launch launch = MESOS__V1__EXECUTOR__EVENT__LAUNCH__INIT;
    launch.task = task->info;
    agent_executor_send(executor, EXECUTOR_EVENT(LAUNCH, .launch = &launch));
}

// Sends the group at the head of the queue. Its tasks are next to each other there.
static void send_launch_group(struct agent_executor *executor, uint64_t number)
{
    struct arena *arena AUTO_ARENA = arena_new(512, 0);
    size_t capacity = 0;
    LIST_FOREACH (&executor->queued, struct agent_task, link, counted) {
        if (counted->group != number)
            break;
        capacity++;
    }
    Mesos__V1__TaskGroupInfo group = MESOS__V1__TASK_GROUP_INFO__INIT;
    group.tasks = arena_calloc(arena, capacity, sizeof(group.tasks[0]));
    LIST_FOREACH (&executor->queued, struct agent_task, link, task) {
        if (group.n_tasks == capacity)
            break;
        group.tasks[group.n_tasks++] = task->info;
        agent_task_set_stage(task, TASK_LAUNCHED);
    }
    executor->was_sent_task = true;
    log_debug("Sending queued task group of %zu tasks to executor '%s' of framework %s",
              group.n_tasks, executor->id, executor->framework->id);
    Mesos__V1__Executor__Event__LaunchGroup launch_group =
        MESOS__V1__EXECUTOR__EVENT__LAUNCH_GROUP__INIT;
    launch_group.task_group = &group;
    agent_executor_send(executor, EXECUTOR_EVENT(LAUNCH_GROUP, .launch_group = &launch_group));
}

void agent_executor_send_queued(struct agent_executor *executor)
{
    if (list_is_empty(&executor->queued))
        return;
    // A generated executor's container has had its one task's resources from the start.
    if (!executor->is_generated && !agent_executor_refresh(executor))
        return;
    while (!list_is_empty(&executor->queued)) {
        struct agent_task *task = LIST_ENTRY(executor->queued.next, struct agent_task, link);
        if (task->group == 0)
            send_launch(executor, task);
        else
            send_launch_group(executor, task->group);
    }
}
