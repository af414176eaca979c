// SPDX-License-Identifier: Apache-2.0
//
// The executor API, and what happens when an executor's container starts and ends.

#include <errno.h>
#include <string.h>

#include "agent/internal.h"
#include "base/buf.h"
#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "model/task_state.h"
#include "model/validate.h"
#include "wire/shape.h"
#include "wire/wire.h"

#define HEARTBEAT_INTERVAL_NS (30 * 60 * NS_PER_S)

void agent_executor_send(struct agent_executor *executor, const Mesos__V1__Executor__Event *event)
{
    struct agent *agent = executor->framework->agent;
    if (executor->stream == NULL) {
        log_warning("Unable to send event to executor '%s' of framework %s: it is not connected",
                    executor->id, executor->framework->id);
        return;
    }
    agent->ops.send_event(agent->ctx, executor->stream, event);
}

struct agent_executor *agent_find_executor(const struct agent *agent, const char *framework_id,
                                           const char *executor_id)
{
    struct agent_framework *framework = map_get(&agent->frameworks, framework_id);
    return framework == NULL ? NULL : map_get(&framework->executors, executor_id);
}

// ---- timers ----

static void on_registration_timeout(struct timer *timer, struct instant)
{
    struct agent_executor *executor = CONTAINER_OF(timer, struct agent_executor, timer);
    if (executor->state != EXECUTOR_REGISTERING)
        return;
    struct buf text AUTO_BUF = BUF_INIT;
    buf_puts(&text, "Executor did not register within ");
    text_put_duration(&text, executor->framework->agent->options.executor_registration_timeout_ns);
    agent_executor_set_state(executor, EXECUTOR_TERMINATING);
    agent_executor_fail(executor, MESOS__V1__TASK_STATE__TASK_FAILED,
                        MESOS__V1__TASK_STATUS__REASON__REASON_EXECUTOR_REGISTRATION_TIMEOUT,
                        text.data);
}

static void on_shutdown_timeout(struct timer *timer, struct instant)
{
    struct agent_executor *executor = CONTAINER_OF(timer, struct agent_executor, timer);
    struct agent *agent = executor->framework->agent;
    if (executor->state == EXECUTOR_TERMINATING) {
        log_info("Killing executor '%s' of framework %s", executor->id, executor->framework->id);
        agent->ops.container_destroy(agent->ctx, executor->container_id);
    }
}

static void on_heartbeat_due(struct timer *timer, struct instant now)
{
    struct agent_executor *executor = CONTAINER_OF(timer, struct agent_executor, heartbeat);
    if (executor->stream == NULL)
        return;
    agent_executor_send(executor, EXECUTOR_EVENT(HEARTBEAT));
    timer_set(&executor->framework->agent->timers, timer, now.mono + HEARTBEAT_INTERVAL_NS);
}

void agent_executor_arm_registration(struct agent_executor *executor, struct instant now)
{
    struct agent *agent = executor->framework->agent;
    executor->timer.run = on_registration_timeout;
    timer_set_timeout(&agent->timers, &executor->timer, now,
                      agent->options.executor_registration_timeout_ns);
}

void agent_executor_arm_shutdown(struct agent_executor *executor, struct instant now)
{
    struct agent *agent = executor->framework->agent;
    int64_t grace = agent->options.executor_shutdown_grace_period_ns;
    if (executor->info->shutdown_grace_period != NULL)
        grace = executor->info->shutdown_grace_period->nanoseconds;
    executor->was_told_to_end |= executor->stream != NULL;
    // An executor that never got the SHUTDOWN gets at most the registration timeout.
    if (!executor->was_told_to_end && grace > agent->options.executor_registration_timeout_ns)
        grace = agent->options.executor_registration_timeout_ns;
    executor->timer.run = on_shutdown_timeout;
    timer_set(&agent->timers, &executor->timer, time_add(now.mono, grace));
}

// ---- calls ----

// Drops the tasks that were sent while the connection broke, which the executor therefore does not
// name. Returns false if the executor has no work left and can get no more.
static bool drop_unheard_tasks(struct agent_executor *executor,
                               const Mesos__V1__Executor__Call__Subscribe *subscribe,
                               struct instant now)
{
    struct map heard = MAP_INIT;
    bool is_dropped = false;
    for (size_t i = 0; i < subscribe->n_unacknowledged_tasks; i++)
        map_put(&heard, subscribe->unacknowledged_tasks[i]->task_id->value, executor);
    LIST_FOREACH (&executor->launched, struct agent_task, link, task) {
        const char *task_id = task->info->task_id->value;
        if (task->state == MESOS__V1__TASK_STATE__TASK_STAGING && !map_has(&heard, task_id)) {
            agent_status_drop_task(executor->framework->agent, executor->framework, task_id,
                                   executor->id,
                                   MESOS__V1__TASK_STATUS__REASON__REASON_AGENT_RESTARTED,
                                   "Task launched during agent restart", now);
            is_dropped = true;
        }
    }
    map_free(&heard);
    bool takes_more = !agent_executor_is_built_in(executor);
    return !is_dropped || takes_more || !list_is_empty(&executor->launched) ||
           !list_is_empty(&executor->queued);
}

static void send_subscribed(struct agent_executor *executor)
{
    Mesos__V1__ContainerID container_id = MESOS__V1__CONTAINER_ID__INIT;
    container_id.value = executor->container_id;
    Mesos__V1__Executor__Event__Subscribed subscribed =
        MESOS__V1__EXECUTOR__EVENT__SUBSCRIBED__INIT;
    subscribed.executor_info = executor->info;
    subscribed.framework_info = executor->framework->info;
    subscribed.agent_info = executor->framework->agent->info;
    subscribed.container_id = &container_id;
    agent_executor_send(executor, EXECUTOR_EVENT(SUBSCRIBED, .subscribed = &subscribed));
}

void agent_subscribe(struct agent *agent, const Mesos__V1__Executor__Call *call, void *stream,
                     struct instant now)
{
    struct agent_executor *executor =
        agent_find_executor(agent, call->framework_id->value, call->executor_id->value);
    CHECK(executor != NULL);
    if (agent->state == AGENT_TERMINATING || executor->framework->is_terminating ||
        executor->state >= EXECUTOR_TERMINATING) {
        log_warning("Shutting down executor '%s' of framework %s, which subscribes while it is to "
                    "end",
                    executor->id, executor->framework->id);
        agent->ops.send_event(agent->ctx, stream, EXECUTOR_EVENT(SHUTDOWN));
        agent->ops.close_stream(agent->ctx, stream);
        // The grace period starts when the executor gets the SHUTDOWN.
        if (!executor->was_told_to_end && timer_is_set(&executor->timer)) {
            executor->was_told_to_end = true;
            agent_executor_arm_shutdown(executor, now);
        }
        return;
    }
    if (executor->is_recovering)
        agent_recovery_note_heard(executor, call->subscribe);
    if (executor->stream != NULL) {
        log_warning("Closing already existing connection from executor '%s' of framework %s",
                    executor->id, executor->framework->id);
        agent->ops.close_stream(agent->ctx, executor->stream);
    }
    executor->stream = stream;
    timer_cancel(&agent->timers, &executor->timer);
    agent_executor_set_state(executor, EXECUTOR_RUNNING);
    executor->heartbeat.run = on_heartbeat_due;
    timer_set(&agent->timers, &executor->heartbeat, now.mono + HEARTBEAT_INTERVAL_NS);

    agent_early_subscribed(executor, call->subscribe, now);
    // SUBSCRIBED must be the first event, before the acknowledgements of the updates below.
    bool has_work = executor->was_sent_task || !list_is_empty(&executor->queued);
    if (has_work)
        send_subscribed(executor);
    for (size_t i = 0; i < call->subscribe->n_unacknowledged_updates; i++) {
        const Mesos__V1__Executor__Call__Update *u = call->subscribe->unacknowledged_updates[i];
        Mesos__V1__TaskStatus status = *u->status;
        status.has_source = true; // only the executor can have sent it
        status.source = MESOS__V1__TASK_STATUS__SOURCE__SOURCE_EXECUTOR;
        struct error err;
        if (validate_executor_status(executor->framework->id, executor->id, &status, &err) < 0) {
            log_warning("Ignoring unacknowledged update of task '%s': %s", status.task_id->value,
                        err.text);
            agent->metrics.invalid_status_updates++;
            continue;
        }
        agent_status_from_executor(executor, &status,
                                   task_use_make(u->used_cpu_seconds, u->used_mem_mb), now);
    }
    has_work = drop_unheard_tasks(executor, call->subscribe, now) && has_work;
    agent_recovery_executor_done(executor, now);
    if (!has_work) {
        log_warning("Executor '%s' of framework %s has no task: all were killed or dropped before "
                    "they reached it",
                    executor->id, executor->framework->id);
        agent_executor_shutdown(executor, now);
        return;
    }
    agent_early_release(executor);
    agent_executor_resend_kills(executor, now);
    agent_drain_executor(executor, now);
    agent_executor_send_queued(executor);
    agent_deadline_subscribed(executor, now);
}

void agent_stream_closed(struct agent *agent, const char *framework_id, const char *executor_id,
                         void *stream)
{
    struct agent_executor *executor = agent_find_executor(agent, framework_id, executor_id);
    if (executor != NULL && executor->stream == stream) {
        executor->stream = NULL;
        timer_cancel(&agent->timers, &executor->heartbeat);
    }
}

void agent_executor_forward(struct agent_executor *executor, const ProtobufCBinaryData *data)
{
    struct agent *agent = executor->framework->agent;
    if (agent->state != AGENT_REGISTERED || executor->framework->is_terminating) {
        log_warning("Dropping message from executor '%s' of framework %s", executor->id,
                    executor->framework->id);
        agent->metrics.invalid_framework_messages++;
        return;
    }
    Meseta__Link__ToMaster__ExecutorMessage forward =
        MESETA__LINK__TO_MASTER__EXECUTOR_MESSAGE__INIT;
    forward.framework_id = executor->framework->info->id;
    forward.executor_id = executor->info->executor_id;
    forward.data = *data;
    agent_send(agent, TO_MASTER(EXECUTOR_MESSAGE, .executor_message = &forward));
    agent->metrics.valid_framework_messages++;
}

void agent_call(struct agent *agent, const Mesos__V1__Executor__Call *call, struct instant now)
{
    if (call->type == MESOS__V1__EXECUTOR__CALL__TYPE__HEARTBEAT)
        return;
    struct agent_executor *executor =
        agent_find_executor(agent, call->framework_id->value, call->executor_id->value);
    CHECK(executor != NULL);
    if (call->type == MESOS__V1__EXECUTOR__CALL__TYPE__UPDATE) {
        const Mesos__V1__Executor__Call__Update *u = call->update;
        agent_status_from_executor(executor, u->status,
                                   task_use_make(u->used_cpu_seconds, u->used_mem_mb), now);
        agent_executor_remove_if_done(executor, now);
    } else if (call->type == MESOS__V1__EXECUTOR__CALL__TYPE__MESSAGE) {
        agent_executor_forward(executor, &call->message->data);
    }
}

// ---- its container ----

static bool maps_port(const Mesos__V1__ContainerInfo *container, uint32_t port)
{
    WIRE_FOREACH (container, network_infos, network)
        WIRE_FOREACH (network, port_mappings, mapping)
            if (mapping->host_port == port)
                return true;
    return false;
}

bool agent_has_mapping(const struct agent *agent, const char *container_id, uint32_t port)
{
    struct agent_executor *executor =
        map_get_n(&agent->containers, container_id, strcspn(container_id, "."));
    if (executor == NULL)
        return false;
    struct list *lists[] = {&executor->launched, &executor->queued};
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++)
        LIST_FOREACH (lists[i], struct agent_task, link, task)
            if (maps_port(task->info->container, port))
                return true;
    return false;
}

bool agent_executor_refresh(struct agent_executor *executor)
{
    struct error err;
    struct agent *agent = executor->framework->agent;
    struct container_limits limits = agent_executor_limits(executor);
    int r = agent->ops.container_update(agent->ctx, executor->container_id, &limits, &err);
    if (r >= 0)
        r = agent_executor_update_volumes(executor, &err);
    if (r < 0) {
        struct arena *scratch AUTO_ARENA = arena_new(512, 0);
        agent_executor_fail(
            executor, STATE_OR_LOST(executor->framework, GONE),
            MESOS__V1__TASK_STATUS__REASON__REASON_CONTAINER_UPDATE_FAILED,
            arena_printf(scratch, "Failed to update resources for container: %s", err.text));
    }
    return r == 0;
}

void agent_volumes_updated(struct agent *agent, const char *container_id)
{
    struct agent_executor *executor = map_get(&agent->containers, container_id);
    if (executor == NULL)
        return;
    if (executor->state == EXECUTOR_RUNNING && !list_is_empty(&executor->queued))
        agent_executor_send_queued(executor);
    else if (executor->state == EXECUTOR_RUNNING || executor->state == EXECUTOR_TERMINATING)
        (void)agent_executor_refresh(executor);
}

void agent_container_pulling(struct agent *agent, const char *container_id, bool is_pulling,
                             struct instant now)
{
    struct agent_executor *executor = map_get(&agent->containers, container_id);
    if (executor == NULL || executor->state != EXECUTOR_REGISTERING || executor->is_recovering)
        return;
    executor->is_pulling = is_pulling;
    if (!is_pulling)
        agent_executor_arm_registration(executor, now);
    else if (list_is_empty(&executor->queued))
        agent_executor_shutdown(executor, now); // its tasks were killed
    else
        timer_cancel(&agent->timers, &executor->timer);
}

void agent_container_launched(struct agent *agent, const char *container_id, pid_t pid,
                              struct instant now)
{
    struct agent_executor *executor = map_get(&agent->containers, container_id);
    if (executor == NULL)
        return;
    executor->pid = pid;
    if (agent_early_launched(executor, now) || agent->is_cleanup)
        return; // its tasks run already, so it gets its SHUTDOWN and its grace period
    if (executor->state == EXECUTOR_TERMINATING) {
        log_warning("Killing executor '%s' of framework %s because it is terminating", executor->id,
                    executor->framework->id);
        agent->ops.container_destroy(agent->ctx, container_id);
    }
}

int agent_set_memory_limit(struct agent *agent, const char *container_id, uint64_t bytes,
                           struct error *err)
{
    struct agent_executor *executor = map_get(&agent->containers, container_id);
    if (executor == NULL)
        return error_set(err, -ENOENT, "Running container '%s' cannot be found", container_id);
    struct container_limits limits = agent_executor_limits(executor);
    limits.mem_bytes = limits.mem_max_bytes = bytes;
    limits.is_mem_exact = true;
    int r = agent->ops.container_update(agent->ctx, container_id, &limits, err);
    if (r < 0)
        return r;
    executor->has_mem_extra = false;
    executor->mem_extra_bytes = (int64_t)bytes - (int64_t)agent_executor_limits(executor).mem_bytes;
    executor->has_mem_extra = true;
    agent_checkpoint_executor(executor);
    return 0;
}

// Ends a live task whose container is gone. The container's reason overrides the agent's.
static void fail_task(struct agent_task *task, const struct container_termination *termination,
                      struct instant now)
{
    struct agent_executor *executor = task->executor;
    struct agent_framework *framework = executor->framework;
    struct own_update update = {
        .framework_id = framework->id,
        .framework = framework,
        .task_id = task->info->task_id->value,
        .executor_id = executor->id,
        .state = MESOS__V1__TASK_STATE__TASK_FAILED,
        .reason = MESOS__V1__TASK_STATUS__REASON__REASON_EXECUTOR_TERMINATED,
        .cause = termination->cause,
        .limited = termination->limited,
    };
    if (executor->is_generated && termination->used.mem_mb > 0)
        task->used = termination->used;
    agent_task_note_end(task, true);
    struct buf text AUTO_BUF = BUF_INIT;
    if (termination->has_only_pulled) {
        update.state = MESOS__V1__TASK_STATE__TASK_FINISHED;
        buf_puts(&text, "The image is on this node");
    } else if (executor->has_pending_termination) {
        update.state = executor->pending_state;
        update.reason = executor->pending_reason;
        buf_puts(&text, executor->pending_message);
    }
    agent_deadline_explain(task, &update);
    if (termination->has_no_user)
        update.state = STATE_OR_LOST(framework, DROPPED);
    else if (termination->has_reason)
        update.reason = termination->reason;
    if (termination->message != NULL)
        buf_printf(&text, "%s%s", text.size > 0 ? "; " : "", termination->message);
    update.message = text.size > 0 ? text.data : "Executor terminated";
    agent_status_make_own(framework->agent, &update, now);
}

static void end_tasks(struct agent_executor *executor,
                      const struct container_termination *termination, struct instant now)
{
    struct list *lists[] = {&executor->launched, &executor->queued};
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) {
        LIST_FOREACH (lists[i], struct agent_task, link, task) {
            if (executor->framework->is_terminating)
                agent_task_set_stage(task, TASK_TERMINATED);
            else
                fail_task(task, termination, now);
        }
    }
}

void agent_container_terminated(struct agent *agent, const char *container_id,
                                const struct container_termination *termination, struct instant now)
{
    struct agent_executor *executor = map_get(&agent->containers, container_id);
    if (executor == NULL ||
        (termination->never_began && agent_executor_launch_again(executor, now))) {
        return;
    }
    agent_early_terminated(executor, termination, now);
    map_remove(&agent->containers, container_id);
    log_info("Executor '%s' of framework %s has terminated, status %d", executor->id,
             executor->framework->id, termination->has_status ? termination->status : -1);
    if (termination->has_reason &&
        termination->reason == MESOS__V1__TASK_STATUS__REASON__REASON_CONTAINER_LAUNCH_FAILED) {
        agent->metrics.container_launch_errors++;
    }
    agent->metrics.executors_terminated++;
    agent_executor_set_state(executor, EXECUTOR_TERMINATED);
    timer_cancel(&agent->timers, &executor->timer);
    timer_cancel(&agent->timers, &executor->heartbeat);
    timer_cancel(&agent->timers, &executor->idle.timer);
    if (executor->stream != NULL)
        agent->ops.close_stream(agent->ctx, TAKE_PTR(executor->stream));
    if (!executor->is_generated) {
        executor->exit_status = termination->has_status ? termination->status : -1;
        // If no registration was sent yet, the next one names this executor (if updates keep it
        // that long), and its end is reported after that. Never report the end of an executor that
        // no registration named: the master may know another one with that id.
        executor->has_unsent_exit = !agent->was_asked;
        if (!executor->has_unsent_exit) {
            agent_send_exited(agent, executor->framework->info->id, executor->info->executor_id,
                              executor->instance, executor->exit_status);
        }
    }
    // Frameworks hear of the executor's end before that of its tasks, as in Mesos.
    end_tasks(executor, termination, now);
    agent_recovery_executor_done(executor, now);
    agent_executor_remove_if_done(executor, now);
}

// ---- removal ----

void agent_executor_remove_if_done(struct agent_executor *executor, struct instant now)
{
    struct agent_framework *framework = executor->framework;
    if (executor->state != EXECUTOR_TERMINATED)
        return;
    if (framework->is_terminating || !agent_executor_has_incomplete_tasks(executor)) {
        agent_executor_remove(executor, now);
        agent_framework_remove_if_idle(framework, now);
    }
}

void agent_executor_remove(struct agent_executor *executor, struct instant now)
{
    struct agent_framework *framework = executor->framework;
    struct agent *agent = framework->agent;
    CHECK(executor->state == EXECUTOR_TERMINATED);
    log_info("Cleaning up executor '%s' of framework %s", executor->id, framework->id);
    LIST_FOREACH (&executor->terminated, struct agent_task, link, task) {
        // The task's record goes with the executor's, so the records of its updates must go too.
        agent_stream_drop(agent, framework->id, task->info->task_id->value);
        agent_task_complete(task);
    }
    agent_checkpoint_drop_executor(executor);
    agent_gc_schedule(agent, executor->directory, now);
    struct arena *scratch AUTO_ARENA = arena_new(1024, 0);
    agent_gc_schedule(agent, agent_path_executor(agent, framework->id, executor->id, scratch), now);

    map_remove(&framework->executors, executor->id);
    list_append(&framework->completed_executors, &executor->link);
    framework->completed_executor_count++;
    while (framework->completed_executor_count > agent->options.max_completed_executors) {
        agent_executor_free(
            LIST_ENTRY(framework->completed_executors.next, struct agent_executor, link));
        framework->completed_executor_count--;
    }
    agent_drain_check(agent);
}

void agent_framework_remove_if_idle(struct agent_framework *framework, struct instant now)
{
    struct agent *agent = framework->agent;
    if (framework->executors.count > 0)
        return;
    log_info("Cleaning up framework %s", framework->id);
    struct arena *scratch AUTO_ARENA = arena_new(512, 0);
    agent_gc_schedule(agent, agent_path_framework(agent, framework->id, scratch), now);
    agent_checkpoint_drop_framework(framework);
    map_remove(&agent->frameworks, framework->id);
    agent_drain_check(agent);
    list_append(&agent->completed_frameworks, &framework->link);
    if (++agent->completed_framework_count > AGENT_COMPLETED_FRAMEWORKS_MAX) {
        agent_framework_free(
            LIST_ENTRY(agent->completed_frameworks.next, struct agent_framework, link));
        agent->completed_framework_count--;
    }
    agent_finish_if_idle(agent, now);
}
