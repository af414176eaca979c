// SPDX-License-Identifier: Apache-2.0
//
// The agent's side of the link protocol: REGISTER or REREGISTER with back-off and jitter until it
// is admitted, a PONG for each PING, and the dispatch of the master's other messages.

#include <string.h>

#include "agent/internal.h"
#include "agent/shortage.h"
#include "base/check.h"
#include "base/codes.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "model/causes.h"
#include "model/operation.h"
#include "model/secrets.h"
#include "model/task_details.h"
#include "wire/wire.h"

// The agent speaks the protocol of this version.
#define SPOKEN_VERSION "1.11.0"
#define RETRY_MAX_NS (60 * NS_PER_S)
#define REBOOTED_NS (10 * NS_PER_S) // after its admission; the master asks for its tasks at once
#define SENDING_NS_PER_BYTE 100     // 10 MB/s; a retry must not queue up behind a large report
#define TYPE(name) MESETA__LINK__TO_AGENT__TYPE__##name

static const Mesos__V1__AgentInfo__Capability__Type capability_types[] = {
    MESOS__V1__AGENT_INFO__CAPABILITY__TYPE__MULTI_ROLE,
    MESOS__V1__AGENT_INFO__CAPABILITY__TYPE__HIERARCHICAL_ROLE,
    MESOS__V1__AGENT_INFO__CAPABILITY__TYPE__RESERVATION_REFINEMENT,
    MESOS__V1__AGENT_INFO__CAPABILITY__TYPE__RESOURCE_PROVIDER,
    MESOS__V1__AGENT_INFO__CAPABILITY__TYPE__RESIZE_VOLUME,
    MESOS__V1__AGENT_INFO__CAPABILITY__TYPE__AGENT_OPERATION_FEEDBACK,
    MESOS__V1__AGENT_INFO__CAPABILITY__TYPE__AGENT_DRAINING,
    MESOS__V1__AGENT_INFO__CAPABILITY__TYPE__TASK_RESOURCE_LIMITS,
};

size_t agent_capabilities(const Mesos__V1__AgentInfo__Capability__Type **ret_types)
{
    *ret_types = capability_types;
    return ARRAY_COUNT(capability_types);
}

void agent_send(struct agent *agent, const Meseta__Link__ToMaster *message)
{
    agent->ops.send_to_master(agent->ctx, message);
}

// A drain is reported as an obstacle too. A master that lost its registry would otherwise offer the
// agent.
static const char *find_obstacle(const struct agent *agent)
{
    if (agent->closing.why != NULL)
        return agent->closing.why;
    if (agent->obstacle != NULL)
        return agent->obstacle;
    return agent->drain != NULL ? "The agent is draining" : agent_shortage_obstacle(agent);
}

// The cause of what find_obstacle() returns.
static enum code find_obstacle_cause(const struct agent *agent)
{
    if (agent->closing.why != NULL)
        return CODE_OTHER;
    if (agent->obstacle != NULL)
        return code_of_number(agent->obstacle_cause);
    return agent->drain != NULL ? CODE_OTHER : CODE_NO_CONTAINERS;
}

void agent_send_obstacle(struct agent *agent)
{
    if (agent->state != AGENT_REGISTERED)
        return;
    Meseta__Link__ToMaster__Obstacle obstacle = MESETA__LINK__TO_MASTER__OBSTACLE__INIT;
    obstacle.text = (char *)(uintptr_t)find_obstacle(agent);
    obstacle.has_cause = obstacle.text != NULL;
    obstacle.cause = find_obstacle_cause(agent);
    agent_send(agent, TO_MASTER(OBSTACLE, .obstacle = &obstacle));
    agent->has_named_obstacle = false;
}

static void send_broken_parts(struct agent *agent)
{
    agent_send(agent, TO_MASTER(BROKEN_PARTS, .broken_parts = agent->broken_parts));
    agent->are_parts_unsent = false;
}

void agent_set_broken_parts(struct agent *agent, const char *list)
{
    if (text_is_equal(agent->broken_parts, list))
        return;
    mem_free(agent->broken_parts);
    agent->broken_parts = mem_strdup(list);
    if (agent->state == AGENT_REGISTERED)
        send_broken_parts(agent);
    else
        agent->are_parts_unsent = agent->was_asked;
}

static void set_refusal(struct agent *agent, const char *text)
{
    mem_free(agent->refusal);
    agent->refusal = mem_strdup(text);
}

struct ended_executor {
    struct list link;
    char *framework_id;
    char *executor_id;
    uint64_t instance;
    int status;
};

void agent_forget_exits(struct agent *agent)
{
    LIST_FOREACH (&agent->exits, struct ended_executor, link, ended) {
        list_remove(&ended->link);
        mem_free(ended->framework_id);
        mem_free(ended->executor_id);
        mem_free(ended);
    }
}

void agent_send_exited(struct agent *agent, Mesos__V1__FrameworkID *framework_id,
                       Mesos__V1__ExecutorID *executor_id, uint64_t instance, int status)
{
    if (agent->state == AGENT_CONNECTED && agent->was_asked && !agent->is_resetting) {
        struct ended_executor *ended = mem_zalloc(sizeof(*ended));
        ended->framework_id = mem_strdup(framework_id->value);
        ended->executor_id = mem_strdup(executor_id->value);
        ended->instance = instance;
        ended->status = status;
        list_append(&agent->exits, &ended->link);
    }
    if (agent->state != AGENT_REGISTERED)
        return;
    Meseta__Link__ToMaster__ExecutorExited exited = MESETA__LINK__TO_MASTER__EXECUTOR_EXITED__INIT;
    exited.framework_id = framework_id;
    exited.executor_id = executor_id;
    exited.status = status;
    exited.has_instance = instance != 0;
    exited.instance = instance;
    agent_send(agent, TO_MASTER(EXECUTOR_EXITED, .executor_exited = &exited));
}

static void send_exits(struct agent *agent)
{
    LIST_FOREACH (&agent->exits, struct ended_executor, link, ended) {
        Mesos__V1__FrameworkID framework_id = MESOS__V1__FRAMEWORK_ID__INIT;
        Mesos__V1__ExecutorID executor_id = MESOS__V1__EXECUTOR_ID__INIT;
        framework_id.value = ended->framework_id;
        executor_id.value = ended->executor_id;
        agent_send_exited(agent, &framework_id, &executor_id, ended->instance, ended->status);
    }
    agent_forget_exits(agent);
}

// This is FNV-1a, so that all processes and releases agree on the hash. It is never 0.
static uint64_t hash_boot_id(const char *boot_id)
{
    uint64_t hash = UINT64_C(0xcbf29ce484222325);
    for (const char *at = boot_id; *at != '\0'; at++)
        hash = (hash ^ (unsigned char)*at) * UINT64_C(0x100000001b3);
    return hash | 1;
}

static Meseta__Link__AgentDescription *describe(struct agent *agent, struct arena *arena)
{
    Meseta__Link__AgentDescription *d =
        WIRE_NEW(arena, Meseta__Link__AgentDescription, meseta__link__agent_description);
    d->info = agent->info;
    d->version = arena_strdup(arena, SPOKEN_VERSION);
    d->pid = agent->pid;
    d->has_gives_receipts = d->gives_receipts = true;
    d->has_reports_troubles = d->reports_troubles = true;
    d->has_runs_oci = d->runs_oci = agent->options.runs_oci;
    // From the bridge, no executor reaches an agent on loopback.
    d->has_has_bridge = d->has_bridge =
        agent->options.has_bridge && strstr(agent->pid, "@127.") == NULL;
    d->has_has_overlay = d->has_overlay = d->has_bridge && agent->options.has_overlay;
    for (size_t i = 0; i < d->info->n_resources; i++)
        if (strcmp(d->info->resources[i]->name, "gpus") == 0)
            d->has_shares_gpus = d->shares_gpus = true;
    d->n_id_ranges = agent_ids_list(agent, arena, &d->id_ranges);
    d->has_boot = d->has_volumes_id = true;
    d->boot = hash_boot_id(agent->options.boot_id);
    d->volumes_id = agent->volumes_id;
    d->has_generation = agent->generation != 0;
    d->generation = agent->generation;
    d->has_has_moved = d->has_moved = agent->has_moved && agent->has_volumes;
    d->duplicate_of = agent->duplicate_of;
    d->broken_parts = agent->broken_parts;
    d->obstacle = (char *)(uintptr_t)find_obstacle(agent);
    d->has_obstacle_cause = d->obstacle != NULL;
    d->obstacle_cause = find_obstacle_cause(agent);
    d->n_capabilities = ARRAY_COUNT(capability_types);
    d->capabilities = arena_calloc(arena, d->n_capabilities, sizeof(d->capabilities[0]));
    for (size_t i = 0; i < d->n_capabilities; i++) {
        d->capabilities[i] =
            WIRE_NEW(arena, Mesos__V1__AgentInfo__Capability, mesos__v1__agent_info__capability);
        d->capabilities[i]->has_type = true;
        d->capabilities[i]->type = capability_types[i];
    }
    return d;
}

// The master does not keep the `data` of statuses, which may be large. Unacknowledged updates reach
// the framework separately.
static void leave_out_data(Mesos__V1__Task *task, struct arena *arena)
{
    for (size_t i = 0; i < task->n_statuses; i++) {
        if (task->statuses[i]->has_data) {
            Mesos__V1__TaskStatus *status =
                arena_dup(arena, task->statuses[i], sizeof(*task->statuses[i]));
            wire_unpin(&status->base);
            status->has_data = false;
            task->statuses[i] = status;
        }
    }
}

static void put_tasks(Meseta__Link__FrameworkOnAgent *f, const struct list *tasks,
                      struct arena *arena)
{
    LIST_FOREACH (tasks, struct agent_task, link, task) {
        Mesos__V1__Task *message = agent_task_message(task, arena);
        leave_out_data(message, arena);
        f->tasks[f->n_tasks++] = message;
        f->task_details[f->n_task_details++] = task_details_take(message, arena);
    }
}

// An ended executor is listed until its end is reported, but without resources: others may have
// them already.
static Mesos__V1__ExecutorInfo *describe_executor(const struct agent_executor *executor,
                                                  struct arena *arena)
{
    Mesos__V1__ExecutorInfo *shown = SECRETS_HIDE(executor->info, arena);
    if (executor->state != EXECUTOR_TERMINATED)
        return shown;
    Mesos__V1__ExecutorInfo *info = arena_dup(arena, shown, sizeof(*shown));
    info->n_resources = 0;
    info->resources = NULL;
    return info;
}

static Meseta__Link__FrameworkOnAgent *describe_framework(const struct agent_framework *framework,
                                                          struct arena *arena)
{
    Meseta__Link__FrameworkOnAgent *f =
        WIRE_NEW(arena, Meseta__Link__FrameworkOnAgent, meseta__link__framework_on_agent);
    f->info = framework->info;
    f->tasks = arena_calloc(arena, framework->tasks.count + 1, sizeof(f->tasks[0]));
    f->task_details = arena_calloc(arena, framework->tasks.count + 1, sizeof(f->task_details[0]));
    f->executors = arena_calloc(arena, framework->executors.count + 1, sizeof(f->executors[0]));
    f->executor_instances =
        arena_calloc(arena, framework->executors.count + 1, sizeof(f->executor_instances[0]));
    MAP_FOREACH (&framework->executors, entry) {
        struct agent_executor *executor = CHECK_CAST(agent_executor, EXECUTOR_MAGIC, entry->value);
        if (!executor->is_generated &&
            (executor->state != EXECUTOR_TERMINATED || executor->has_unsent_exit)) {
            f->executors[f->n_executors++] = describe_executor(executor, arena);
            f->executor_instances[f->n_executor_instances++] = executor->instance;
        }
        put_tasks(f, &executor->queued, arena);
        put_tasks(f, &executor->launched, arena);
        put_tasks(f, &executor->terminated, arena);
    }
    return f;
}

// Returns the size of a REREGISTER, or 0.
static size_t send_registration(struct agent *agent)
{
    struct arena *arena AUTO_ARENA = arena_new(0, 0);
    struct resources *made AUTO_RESOURCES = resources_checkpointed(agent->total);
    Mesos__V1__Resource **checkpointed;
    size_t checkpointed_count =
        resources_to_proto(made, arena, RESOURCES_NEW_FORM, false, &checkpointed);
    agent->was_asked = true;
    agent->has_named_obstacle |= find_obstacle(agent) != NULL;
    if (agent->info->id == NULL) {
        Meseta__Link__ToMaster__Register first = MESETA__LINK__TO_MASTER__REGISTER__INIT;
        first.agent = describe(agent, arena);
        first.checkpointed_resources = checkpointed;
        first.n_checkpointed_resources = checkpointed_count;
        agent_send(agent, TO_MASTER(REGISTER, .register_ = &first));
        return 0;
    }
    Meseta__Link__ToMaster__Reregister again = MESETA__LINK__TO_MASTER__REREGISTER__INIT;
    again.agent = describe(agent, arena);
    again.agent->has_has_rebooted = again.agent->has_rebooted = agent->rebooted_until == INT64_MAX;
    again.agent->has_was_cleaned_up = again.agent->was_cleaned_up =
        again.agent->has_rebooted && agent->was_cleaned_up;
    again.checkpointed_resources = checkpointed;
    again.n_checkpointed_resources = checkpointed_count;
    again.operations =
        arena_calloc(arena, agent->operations.count + 1, sizeof(again.operations[0]));
    MAP_FOREACH (&agent->operations, entry) {
        again.operations[again.n_operations++] = agent_operation_message(entry->value, arena);
    }
    again.frameworks =
        arena_calloc(arena, agent->frameworks.count + 1, sizeof(again.frameworks[0]));
    MAP_FOREACH (&agent->frameworks, entry) {
        const struct agent_framework *framework =
            CHECK_CAST(agent_framework, FRAMEWORK_MAGIC, entry->value);
        // Leave out a framework that is being shut down. The master freed its resources when it
        // removed it, and will not be told of its end.
        if (!framework->is_terminating)
            again.frameworks[again.n_frameworks++] = describe_framework(framework, arena);
    }
    const Meseta__Link__ToMaster *message = TO_MASTER(REREGISTER, .reregister = &again);
    size_t size = agent_report_fit(message, WIRE_SIZE_MAX, arena);
    agent_send(agent, message);
    return size;
}

// ---- retries and timeouts ----

// Registers, and retries after a random time between half of the back-off and all of it. The jitter
// spreads out agents that lost their master at the same moment.
static void on_registration_due(struct timer *timer, struct instant now)
{
    struct agent *agent = CONTAINER_OF(timer, struct agent, registration);
    if (agent->state != AGENT_CONNECTED || agent->is_resetting || agent->is_recovering)
        return;
    if (agent->closing.why != NULL && agent->frameworks.count == 0)
        return; // it exits now, and has no end of a task to report
    int64_t sending_ns = (int64_t)send_registration(agent) * SENDING_NS_PER_BYTE;
    int64_t backoff = agent->registration_backoff_ns;
    int64_t delay = backoff / 2 + (int64_t)(prng_unit(&agent->prng) * (double)(backoff / 2));
    agent->registration_backoff_ns = backoff * 2 < RETRY_MAX_NS ? backoff * 2 : RETRY_MAX_NS;
    timer_set_timeout(&agent->timers, timer, now, delay + sending_ns);
}

static void on_ping_due(struct timer *timer, struct instant)
{
    struct agent *agent = CONTAINER_OF(timer, struct agent, ping);
    log_warning("No pings from master received within %.3g secs",
                (double)agent->ping_timeout_ns / NS_PER_S);
    agent->ops.reconnect(agent->ctx);
}

void agent_registration_init(struct agent *agent)
{
    list_init(&agent->exits);
    agent->registration.run = on_registration_due;
    agent->ping.run = on_ping_due;
}

void agent_registration_start(struct agent *agent, struct instant now)
{
    int64_t factor = agent->options.registration_backoff_factor_ns;
    int64_t delay =
        agent->connection_count <= 1 ? 0 : (int64_t)(prng_unit(&agent->prng) * (double)factor / 2);
    agent->registration_backoff_ns = factor < RETRY_MAX_NS / 2 ? factor * 2 : RETRY_MAX_NS;
    timer_set(&agent->timers, &agent->registration, time_add(now.mono, delay));
}

void agent_link_opened(struct agent *agent, struct instant now)
{
    if (agent->state != AGENT_DISCONNECTED)
        return;
    agent->state = AGENT_CONNECTED;
    agent->was_asked = false;
    agent->connection_count++;
    agent_registration_start(agent, now);
}

void agent_link_closed(struct agent *agent, struct instant)
{
    timer_cancel(&agent->timers, &agent->registration);
    timer_cancel(&agent->timers, &agent->ping);
    agent_forget_exits(agent);
    agent->was_asked = false;
    set_refusal(agent, NULL);
    if (agent->state == AGENT_TERMINATING)
        return;
    if (agent->state == AGENT_REGISTERED)
        log_warning("Master disconnected! Waiting for a new master to be elected");
    agent->state = AGENT_DISCONNECTED;
    agent_streams_pause(agent);
    agent_operations_pause(agent);
}

// ---- messages of the master ----

// Reports the executors that ended while the agent had no master.
static void send_earlier_exits(struct agent *agent)
{
    MAP_FOREACH (&agent->frameworks, entry) {
        struct agent_framework *framework =
            CHECK_CAST(agent_framework, FRAMEWORK_MAGIC, entry->value);
        MAP_FOREACH (&framework->executors, inner) {
            struct agent_executor *executor =
                CHECK_CAST(agent_executor, EXECUTOR_MAGIC, inner->value);
            if (executor->has_unsent_exit) {
                executor->has_unsent_exit = false;
                agent_send_exited(agent, framework->info->id, executor->info->executor_id,
                                  executor->instance, executor->exit_status);
            }
        }
    }
}

static void handle_registered(struct agent *agent,
                              const Meseta__Link__ToAgent__Registered *registered, bool again,
                              struct instant now)
{
    if (agent->state != AGENT_CONNECTED)
        return;
    const char *id = registered->agent_id->value;
    if (agent->info->id == NULL) {
        agent_set_id(agent, id);
    } else if (strcmp(agent->info->id->value, id) != 0) {
        log_error("The master calls this agent %s, but it is %s", id, agent->info->id->value);
        return;
    }
    log_info("%s with master, agent ID %s", again ? "Reregistered" : "Registered", id);
    agent_cluster_join(agent);
    timer_cancel(&agent->timers, &agent->registration);
    arena_free(agent->master_arena);
    agent->master_arena = arena_new(512, 0);
    agent->master = WIRE_COPY(agent->master_arena, Mesos__V1__MasterInfo, registered->master_info);
    // Wait a quarter longer than the master does. With --max_agent_ping_timeouts=1 the next ping
    // would otherwise race with this timer.
    agent->ping_timeout_ns =
        time_add(registered->ping_timeout_total_ns, registered->ping_timeout_total_ns / 4);
    timer_set_timeout(&agent->timers, &agent->ping, now, agent->ping_timeout_ns);
    agent->state = AGENT_REGISTERED;
    agent->has_moved = false;
    if (agent->rebooted_until == INT64_MAX)
        agent->rebooted_until = now.mono + REBOOTED_NS;
    set_refusal(agent, NULL);
    send_earlier_exits(agent);
    send_exits(agent);
    agent_send_oversubscribed(agent);
    // The obstacle that the registration named may have gone since.
    if (find_obstacle(agent) != NULL || agent->has_named_obstacle)
        agent_send_obstacle(agent);
    if (agent->are_parts_unsent)
        send_broken_parts(agent);
    agent_streams_resume(agent, now);
    agent_operations_resume(agent, now);
    agent_paused_report(agent);
}

static void shut_down_frameworks(struct agent *agent, struct instant now)
{
    MAP_FOREACH (&agent->frameworks, entry) {
        agent_shutdown_framework(agent, CHECK_CAST(agent_framework, FRAMEWORK_MAGIC, entry->value),
                                 now);
    }
    agent_finish_if_idle(agent, now);
}

static void handle_shutdown(struct agent *agent, const Meseta__Link__ToAgent__Shutdown *shutdown,
                            struct instant now)
{
    bool ends = shutdown->has_ends && shutdown->ends;
    log_warning("The master removed this agent%s%s: ending its tasks%s",
                shutdown->message != NULL ? ": " : "",
                shutdown->message != NULL ? shutdown->message : "",
                ends ? ", and then itself" : "");
    timer_cancel(&agent->timers, &agent->ping);
    timer_cancel(&agent->timers, &agent->registration);
    if (ends) {
        // Keep the id, so that the master also refuses this agent after a restart.
        agent->keeps_id = true;
        agent->state = AGENT_TERMINATING;
        agent_streams_pause(agent);
        agent_operations_pause(agent);
    } else {
        agent->state = AGENT_CONNECTED;
        agent->is_resetting = true;
    }
    shut_down_frameworks(agent, now);
}

static void handle_acknowledge(struct agent *agent,
                               const Meseta__Link__ToAgent__Acknowledge *acknowledge,
                               struct instant now)
{
    bool is_last;
    const char *framework_id = acknowledge->framework_id->value;
    const char *task_id = acknowledge->task_id->value;
    if (!agent_stream_acknowledge(agent, framework_id, task_id, acknowledge->uuid.data,
                                  acknowledge->uuid.len, &is_last, now) ||
        !is_last) {
        return;
    }
    struct agent_task *task = agent_find_task(agent, framework_id, task_id);
    if (task != NULL && task->stage == TASK_TERMINATED) {
        struct agent_executor *executor = task->executor;
        agent_task_complete(task);
        agent_executor_remove_if_done(executor, now);
        agent_drain_check(agent);
    }
}

static void handle_shutdown_framework(struct agent *agent,
                                      const Meseta__Link__ToAgent__ShutdownFramework *message,
                                      struct instant now)
{
    struct agent_framework *framework = map_get(&agent->frameworks, message->framework_id->value);
    if (framework != NULL) {
        agent_shutdown_framework(agent, framework, now);
    } else {
        // Drop the updates of tasks that never had an executor: nobody will acknowledge them.
        agent_streams_drop_framework(agent, message->framework_id->value);
    }
    Meseta__Link__ToMaster__Receipt receipt = MESETA__LINK__TO_MASTER__RECEIPT__INIT;
    receipt.framework_id = message->framework_id;
    if (message->wants_receipt)
        agent_send(agent, TO_MASTER(RECEIPT, .receipt = &receipt));
}

static void handle_shutdown_executor(struct agent *agent,
                                     const Meseta__Link__ToAgent__ShutdownExecutor *message,
                                     struct instant now)
{
    const char *executor_id = message->executor_id->value;
    struct agent_executor *executor =
        agent_find_executor(agent, message->framework_id->value, executor_id);
    if (executor == NULL || executor->framework->is_terminating ||
        executor->state >= EXECUTOR_TERMINATING) {
        log_warning("Ignoring shutdown of executor '%s' of framework %s: it is not running",
                    executor_id, message->framework_id->value);
        return;
    }
    agent_executor_shutdown(executor, now);
}

static void handle_framework_message(struct agent *agent,
                                     const Meseta__Link__ToAgent__FrameworkMessage *message,
                                     struct instant now)
{
    struct agent_executor *executor =
        agent_find_executor(agent, message->framework_id->value, message->executor_id->value);
    if (executor != NULL && agent_paused_take(executor, &message->data, now))
        return;
    if (executor != NULL && agent_early_hold(executor, &message->data)) {
        agent_deadline_note_message(executor, &message->data, now);
        agent->metrics.valid_framework_messages++;
        return;
    }
    if (executor == NULL || executor->framework->is_terminating ||
        executor->state != EXECUTOR_RUNNING) {
        log_warning("Dropping message from framework %s for executor '%s', which is not running",
                    message->framework_id->value, message->executor_id->value);
        agent->metrics.invalid_framework_messages++;
        return;
    }
    Mesos__V1__Executor__Event__Message body = MESOS__V1__EXECUTOR__EVENT__MESSAGE__INIT;
    body.data = message->data;
    agent_deadline_note_message(executor, &message->data, now);
    agent_executor_send(executor, EXECUTOR_EVENT(MESSAGE, .message = &body));
    agent->metrics.valid_framework_messages++;
}

// A power cut loses the newest checkpoints, and a cleanup drops them all. A task that the agent
// does not know may then have run.
static enum code find_cause_of_unknown(const struct agent *agent, struct instant now)
{
    if (now.mono >= agent->rebooted_until)
        return CODE_OTHER;
    return agent->was_cleaned_up ? CODE_UNKNOWN_AFTER_CLEANUP : CODE_UNKNOWN_AFTER_REBOOT;
}

static void handle_reconcile(struct agent *agent, const Meseta__Link__ToAgent__Reconcile *message,
                             struct instant now)
{
    const char *framework_id = message->framework_id->value;
    struct agent_framework *framework = map_get(&agent->frameworks, framework_id);
    bool aware = message->has_partition_aware
                     ? message->partition_aware
                     : framework != NULL && agent_framework_is_partition_aware(framework);
    for (size_t i = 0; i < message->n_task_ids; i++) {
        const char *task_id = message->task_ids[i]->value;
        if (framework != NULL && map_has(&framework->tasks, task_id)) {
            // A framework that is being shut down gets no terminal updates, so answer the master
            // here.
            if (framework->is_terminating) {
                agent_status_refuse_task(agent, framework, task_id, NULL,
                                         MESOS__V1__TASK_STATUS__REASON__REASON_RECONCILIATION,
                                         "Reconciliation: its framework is being shut down", now);
            }
            continue;
        }
        enum code cause = find_cause_of_unknown(agent, now);
        AUTO_FREE char *text =
            mem_printf("Reconciliation: task unknown to the agent%s", cause_tell_forgetting(cause));
        struct own_update update = {
            .framework_id = framework_id,
            .framework = framework,
            .task_id = task_id,
            .state = aware ? MESOS__V1__TASK_STATE__TASK_DROPPED : MESOS__V1__TASK_STATE__TASK_LOST,
            .reason = MESOS__V1__TASK_STATUS__REASON__REASON_RECONCILIATION,
            .cause = cause,
            .message = text,
        };
        agent_status_make_own(agent, &update, now);
    }
}

// Sent when a framework changes or fails over: updates that wait are sent again at once, because
// the instance that would have acknowledged them may be gone.
static void handle_update_framework(struct agent *agent,
                                    const Meseta__Link__ToAgent__UpdateFramework *message,
                                    struct instant now)
{
    const Mesos__V1__FrameworkInfo *info = message->framework_info;
    if (info->id == NULL)
        return;
    struct agent_framework *framework = map_get(&agent->frameworks, info->id->value);
    if (framework != NULL && !wire_is_equal(&framework->info->base, &info->base))
        agent_framework_update(framework, info);
    agent_streams_resume_framework(agent, info->id->value, now);
}

// Handles the messages that are accepted only once the agent is registered.
static void receive_registered(struct agent *agent, const Meseta__Link__ToAgent *message,
                               struct instant now)
{
    switch (message->type) {
    case TYPE(RUN_TASK):
        agent_cluster_note_work(agent);
        agent_run_task(agent, message->run_task, now);
        break;
    case TYPE(RUN_TASK_GROUP):
        agent_cluster_note_work(agent);
        agent_run_task_group(agent, message->run_task_group, now);
        break;
    case TYPE(KILL_TASK):
        agent_take_kill(agent, message->kill_task, now);
        break;
    case TYPE(ACKNOWLEDGE):
        handle_acknowledge(agent, message->acknowledge, now);
        break;
    case TYPE(SHUTDOWN_FRAMEWORK):
        handle_shutdown_framework(agent, message->shutdown_framework, now);
        break;
    case TYPE(SHUTDOWN_EXECUTOR):
        handle_shutdown_executor(agent, message->shutdown_executor, now);
        break;
    case TYPE(FRAMEWORK_MESSAGE):
        handle_framework_message(agent, message->framework_message, now);
        break;
    case TYPE(UPDATE_FRAMEWORK):
        handle_update_framework(agent, message->update_framework, now);
        break;
    case TYPE(RECONCILE):
        handle_reconcile(agent, message->reconcile, now);
        break;
    case TYPE(APPLY_OPERATION):
        agent_cluster_note_work(agent);
        agent_apply_operation(agent, message->apply_operation, now);
        break;
    case TYPE(ACKNOWLEDGE_OPERATION):
        agent_acknowledge_operation(agent, message->acknowledge_operation);
        break;
    case TYPE(RECONCILE_OPERATIONS):
        agent_reconcile_operations(agent, message->reconcile_operations);
        break;
    case TYPE(DRAIN_AGENT):
        agent_drain(agent, message->drain_agent->config, now);
        break;
    default:
        break;
    }
}

// Whether the message has the field that its type names.
static bool has_body(const Meseta__Link__ToAgent *m)
{
    const bool has[] = {
        [TYPE(REGISTERED)] = m->registered != NULL,
        [TYPE(REREGISTERED)] = m->registered != NULL,
        [TYPE(REFUSED)] = m->refused != NULL,
        [TYPE(SHUTDOWN)] = m->shutdown != NULL,
        [TYPE(PING)] = true,
        [TYPE(RUN_TASK)] = m->run_task != NULL,
        [TYPE(RUN_TASK_GROUP)] =
            m->run_task_group != NULL && m->run_task_group->task_group->n_tasks > 0,
        [TYPE(KILL_TASK)] = m->kill_task != NULL,
        [TYPE(ACKNOWLEDGE)] = m->acknowledge != NULL,
        [TYPE(SHUTDOWN_FRAMEWORK)] = m->shutdown_framework != NULL,
        [TYPE(SHUTDOWN_EXECUTOR)] = m->shutdown_executor != NULL,
        [TYPE(FRAMEWORK_MESSAGE)] = m->framework_message != NULL,
        [TYPE(UPDATE_FRAMEWORK)] = m->update_framework != NULL,
        [TYPE(RECONCILE)] = m->reconcile != NULL,
        [TYPE(APPLY_OPERATION)] = m->apply_operation != NULL,
        [TYPE(ACKNOWLEDGE_OPERATION)] = m->acknowledge_operation != NULL,
        [TYPE(RECONCILE_OPERATIONS)] = m->reconcile_operations != NULL,
        [TYPE(DRAIN_AGENT)] = m->drain_agent != NULL,
    };
    return (size_t)m->type < ARRAY_COUNT(has) && has[m->type];
}

void agent_receive(struct agent *agent, const Meseta__Link__ToAgent *message, struct instant now)
{
    if (!has_body(message)) {
        log_warning("Dropping a message of type %d from the master", (int)message->type);
        return;
    }
    if (agent->state == AGENT_TERMINATING || agent->state == AGENT_DISCONNECTED)
        return;
    // Any message shows that the master lives. Its ping may be queued behind many others.
    if (agent->state == AGENT_REGISTERED)
        timer_set_timeout(&agent->timers, &agent->ping, now, agent->ping_timeout_ns);
    switch (message->type) {
    case TYPE(REGISTERED):
        handle_registered(agent, message->registered, false, now);
        break;
    case TYPE(REREGISTERED):
        handle_registered(agent, message->registered, true, now);
        break;
    case TYPE(REFUSED):
        log_error("Master refused this agent: %s", message->refused->message);
        if (agent->state == AGENT_CONNECTED) {
            set_refusal(agent, message->refused->message);
            agent->refusal_cause = code_of_number(message->refused->cause);
        }
        break;
    case TYPE(SHUTDOWN):
        handle_shutdown(agent, message->shutdown, now);
        break;
    case TYPE(PING):
        agent_send(agent,
                   TO_MASTER(PONG, .has_challenge = message->has_challenge,
                             .challenge = message->challenge, .has_generation = agent->has_volumes,
                             .generation = agent->generation));
        agent_paused_report(agent);
        break;
    default:
        if (agent->state == AGENT_REGISTERED)
            receive_registered(agent, message, now);
        break;
    }
}

// ---- the end ----

void agent_shutdown(struct agent *agent, const char *message, struct instant now)
{
    if (agent->state == AGENT_TERMINATING)
        return;
    log_info("%s; unregistering and shutting down", message);
    if (agent->state == AGENT_REGISTERED)
        agent_send(agent, TO_MASTER(UNREGISTER));
    timer_cancel(&agent->timers, &agent->registration);
    timer_cancel(&agent->timers, &agent->ping);
    agent->state = AGENT_TERMINATING;
    agent_streams_pause(agent);
    agent_operations_pause(agent);
    shut_down_frameworks(agent, now);
}

void agent_finish_if_idle(struct agent *agent, struct instant now)
{
    if (agent->frameworks.count > 0)
        return;
    if (agent->state == AGENT_TERMINATING) {
        if (!agent->has_ended) {
            // The next process starts as a new agent.
            if (!agent->keeps_id)
                agent_set_id(agent, NULL);
            agent->has_ended = true;
            agent->ops.on_shut_down(agent->ctx);
        }
    } else if (agent->is_resetting) {
        agent->is_resetting = false;
        agent_set_id(agent, NULL);
        if (agent->state == AGENT_CONNECTED)
            agent_registration_start(agent, now);
    }
}
