// SPDX-License-Identifier: Apache-2.0
//
// Recovery after a restart. First the records become frameworks, executors, tasks and streams
// again, and invalid records are removed. Then the agent waits until each executor has subscribed
// again or is found to have ended, or until the timeout. Only then does it register, so that the
// master gets the complete state.

#include <errno.h>
#include <string.h>

#include "agent/internal.h"
#include "agent/shortage.h"
#include "base/buf.h"
#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "model/task_state.h"
#include "proto/checkpoint.pb-c.h"
#include "wire/wire.h"

#define UNKNOWN_REFERENCE "it belongs to nothing that is known"
#define CLEANUP_MARK " cleanup" // follows the stored boot id

struct loading {
    struct agent *agent;
    const struct agent_recovery *recovery;
    struct arena *arena; // for the messages
    const char **bad;    // keys of records that are left out
    size_t bad_count;
};

typedef int load_fn(struct loading *l, const ProtobufCMessage *message, struct error *err);

// ---- one record each ----

static int load_framework(struct loading *l, const ProtobufCMessage *message, struct error *err)
{
    const Meseta__Checkpoint__Framework *m = (const void *)message;
    if (m->info->id == NULL || map_has(&l->agent->frameworks, m->info->id->value))
        return error_set(err, -EBADMSG, "it has no id of its own");
    agent_framework_new(l->agent, m->info)->was_ending = m->has_is_ending && m->is_ending;
    return 0;
}

static int load_executor(struct loading *l, const ProtobufCMessage *message, struct error *err)
{
    const Meseta__Checkpoint__Executor *m = (const void *)message;
    struct agent *agent = l->agent;
    struct agent_framework *framework = map_get(&agent->frameworks, m->framework_id);
    if (framework == NULL)
        return error_set(err, -EBADMSG, UNKNOWN_REFERENCE);
    if (strlen(m->container_id) >= sizeof(((struct agent_executor *)NULL)->container_id) ||
        map_has(&agent->containers, m->container_id) ||
        map_has(&framework->executors, m->info->executor_id->value)) {
        return error_set(err, -EBADMSG, "it has no ids of its own");
    }
    struct resources *own;
    int r = resources_from_proto(m->info->resources, m->info->n_resources, &own, err);
    if (r < 0)
        return r;
    struct agent_executor *executor = agent_executor_new(framework, m->info, m->is_generated);
    agent_executor_allocate_own(executor, own);
    map_remove(&agent->containers, executor->container_id);
    strcpy(executor->container_id, m->container_id);
    map_put(&agent->containers, executor->container_id, executor);
    mem_free(executor->directory);
    executor->directory = mem_strdup(m->directory);
    mem_free(executor->user);
    executor->user = m->user != NULL ? mem_strdup(m->user) : NULL;
    executor->instance = m->instance;
    executor->has_mem_extra = m->has_mem_extra_bytes;
    executor->mem_extra_bytes = m->mem_extra_bytes;
    executor->is_recovering = true;
    agent->recovering_executors++;
    return 0;
}

// Applies a stored status to the task. Call with the oldest first.
static void replay(struct agent_task *task, struct agent_status *status)
{
    Mesos__V1__TaskState state = status->message->state;
    agent_task_add_status(task, status);
    agent_task_set_state(task, state);
    // Only an update from the executor proves that it got a task. The agent may have killed one in
    // the queue.
    if (status->message->source == MESOS__V1__TASK_STATUS__SOURCE__SOURCE_EXECUTOR)
        task->executor->was_sent_task = true;
    if (task_state_is_terminal(state))
        agent_task_set_stage(task, TASK_TERMINATED);
    else if (task->stage == TASK_QUEUED)
        agent_task_set_stage(task, TASK_LAUNCHED);
}

static int load_task(struct loading *l, const ProtobufCMessage *message, struct error *err)
{
    const Meseta__Checkpoint__Task *m = (const void *)message;
    struct agent_executor *executor =
        agent_find_executor(l->agent, m->framework_id, m->executor_id);
    if (executor == NULL)
        return error_set(err, -EBADMSG, UNKNOWN_REFERENCE);
    if (map_has(&executor->framework->tasks, m->info->task_id->value))
        return error_set(err, -EBADMSG, "it has no id of its own");
    struct resources *resources;
    int r = resources_from_proto(m->info->resources, m->info->n_resources, &resources, err);
    if (r < 0)
        return r;
    struct agent_task *task = agent_task_new(executor, m->info, resources);
    if (executor->is_generated && executor->info->labels == NULL && m->info->labels != NULL) {
        wire_unpin(&executor->info->base);
        executor->info->labels = WIRE_COPY(executor->arena, Mesos__V1__Labels, m->info->labels);
    }
    task->deadline = (struct task_deadline){
        .limit_ns = m->limit_ns,
        .started_at = m->started_at,
        .changed_at = m->limit_changed_at,
        .has_run = m->started_at != 0,
    };
    task->group = m->group;
    if (l->agent->group_count < m->group)
        l->agent->group_count = m->group;
    if (m->ended != NULL) {
        struct agent_status *status = agent_status_new(m->ended);
        replay(task, status);
        agent_status_unref(status);
        agent_task_complete(task);
    } else if (!executor->is_generated) {
        // It is not known whether the task was sent. A generated executor's task stays queued, and
        // is sent again if needed. Other tasks count as sent, as in Mesos, and are dropped if their
        // executor does not name them.
        agent_task_set_stage(task, TASK_LAUNCHED);
    }
    return 0;
}

static int load_stream(struct loading *l, const ProtobufCMessage *message, struct error *err)
{
    const Meseta__Checkpoint__Stream *m = (const void *)message;
    struct agent_task *task = agent_find_task(l->agent, m->framework_id, m->task_id);
    if (task == NULL)
        return error_set(err, -EBADMSG, UNKNOWN_REFERENCE);
    if (m->seen.len % UUID_SIZE != 0 || !m->last->has_uuid || m->last->uuid.len != UUID_SIZE ||
        task_state_is_terminal(m->last->state)) {
        return error_set(err, -EBADMSG, "its last update is unsound");
    }
    struct agent_status *status = agent_status_new(m->last);
    replay(task, status);
    agent_status_unref(status);
    agent_task_note_forwarded(task, m->last);
    agent_stream_recover(l->agent, m->framework_id, m->task_id, m->next, m->seen.data,
                         m->seen.len / UUID_SIZE);
    return 0;
}

static int load_update(struct loading *l, const ProtobufCMessage *message, struct error *err)
{
    const Meseta__Checkpoint__Update *m = (const void *)message;
    struct agent_task *task = agent_find_task(l->agent, m->framework_id, m->status->task_id->value);
    if (task == NULL)
        return error_set(err, -EBADMSG, UNKNOWN_REFERENCE);
    if (!m->status->has_uuid || m->status->uuid.len != UUID_SIZE || task->stage == TASK_TERMINATED)
        return error_set(err, -EBADMSG, "the update is unsound");
    struct agent_status *status = agent_status_new(m->status);
    bool is_first;
    bool is_next =
        agent_stream_recover_update(l->agent, m->framework_id, m->number, status, &is_first);
    if (is_next) {
        replay(task, status);
        // The previous process may have sent this update. The framework may know of it, so the
        // master must too.
        if (is_first)
            agent_task_note_forwarded(task, m->status);
    }
    agent_status_unref(status);
    return is_next ? 0 : error_set(err, -EBADMSG, "an update before it is missing");
}

static int load_operation(struct loading *l, const ProtobufCMessage *message, struct error *err)
{
    return agent_operation_recover(l->agent, message, err);
}

// ---- all records ----

// A record of the task's updates is lost. Count the task as sent, so that it cannot be launched
// twice.
static void doubt_task(const struct loading *l, const char *key)
{
    struct arena *arena AUTO_ARENA = arena_new(512, 0);
    char *at = arena_strdup(arena, strchr(key, '/') + 1);
    const char *framework_id = strsep(&at, "/");
    const char *task_id = strsep(&at, "/");
    struct agent_task *task =
        task_id == NULL ? NULL : agent_find_task(l->agent, framework_id, task_id);
    if (task != NULL && task->stage == TASK_QUEUED)
        agent_task_set_stage(task, TASK_LAUNCHED);
}

static int decode(const ProtobufCMessageDescriptor *descriptor, struct arena *arena,
                  const struct agent_record *record, ProtobufCMessage **ret_message,
                  struct error *err)
{
    if (record->value == NULL) {
        error_set(err, -EBADMSG, "it does not match its checksum");
        return -EBADMSG;
    }
    return wire_decode_own(descriptor, arena, record->value, record->size, NULL, ret_message, err);
}

static int load_record(struct loading *l, const struct agent_record *record,
                       const ProtobufCMessageDescriptor *descriptor, load_fn *load,
                       struct error *err)
{
    ProtobufCMessage *message;
    struct error why = {0};
    int r = decode(descriptor, l->arena, record, &message, &why);
    if (r == 0)
        r = load(l, message, &why);
    if (r < 0 && l->recovery->is_strict)
        return error_set(err, r, "Failed to recover '%.100s': %.120s", record->key, why.text);
    if (r < 0) {
        log_warning("Leaving out the record '%s': %s", record->key, why.text);
        l->agent->metrics.recovery_errors++;
        l->bad[l->bad_count++] = record->key;
        if (load == load_stream || load == load_update)
            doubt_task(l, record->key);
    }
    return 0;
}

static const struct {
    const char *prefix;
    const ProtobufCMessageDescriptor *descriptor;
    load_fn *load;
} kinds[] = {
    {"framework/", &meseta__checkpoint__framework__descriptor, load_framework},
    {"executor/", &meseta__checkpoint__executor__descriptor, load_executor},
    {"task/", &meseta__checkpoint__task__descriptor, load_task},
    {"stream/", &meseta__checkpoint__stream__descriptor, load_stream},
    {"update/", &meseta__checkpoint__update__descriptor, load_update},
    {"operation/", &meseta__checkpoint__operation__descriptor, load_operation},
};

// Reservations, volumes and the cluster belong to the machine, and survive a change of the agent's
// id.
static bool is_machines(const char *key)
{
    return strcmp(key, "resources") == 0 || text_starts_with(key, "doomed/");
}

static bool is_known(const char *key)
{
    for (size_t k = 0; k < ARRAY_COUNT(kinds); k++)
        if (text_starts_with(key, kinds[k].prefix))
            return true;
    return strcmp(key, "agent") == 0 || is_machines(key);
}

// A record of an unknown kind comes from a newer agent, and may be too important to ignore.
static int check_known(const struct loading *l, struct error *err)
{
    for (size_t i = 0; i < l->recovery->count; i++) {
        const char *key = l->recovery->records[i].key;
        if (is_known(key))
            continue;
        if (l->recovery->is_strict && l->recovery->records[i].value == NULL)
            return error_set(err, -EBADMSG, "The record '%.100s' does not match its checksum", key);
        if (l->recovery->is_strict) {
            return error_set(
                err, -ENOTSUP,
                "A newer agent wrote the record '%.100s', which this one does not know", key);
        }
        log_warning("Leaving out the record '%s', which a newer agent wrote", key);
        l->agent->metrics.recovery_errors++;
    }
    return 0;
}

static int load_all(struct loading *l, struct error *err)
{
    int known = check_known(l, err);
    if (known < 0)
        return known;
    for (size_t k = 0; k < ARRAY_COUNT(kinds); k++) {
        for (size_t i = 0; i < l->recovery->count; i++) {
            const struct agent_record *record = &l->recovery->records[i];
            if (!text_starts_with(record->key, kinds[k].prefix))
                continue;
            int r = load_record(l, record, kinds[k].descriptor, kinds[k].load, err);
            if (r < 0)
                return r;
        }
    }
    return 0;
}

// Loads the "agent" record. Without it *ret_self is NULL, and only the machine's records count.
static int load_self(struct loading *l, Meseta__Checkpoint__Agent **ret_self, struct error *err)
{
    *ret_self = NULL;
    for (size_t i = 0; i < l->recovery->count; i++) {
        const struct agent_record *record = &l->recovery->records[i];
        if (strcmp(record->key, "agent") != 0)
            continue;
        ProtobufCMessage *message = NULL;
        struct error why = {0};
        int r = decode(&meseta__checkpoint__agent__descriptor, l->arena, record, &message, &why);
        Meseta__Checkpoint__Agent *self = (void *)message;
        if (r == 0 && self->info->id == NULL)
            r = error_set(&why, -EBADMSG, "it has no id");
        if (r < 0 && l->recovery->is_strict)
            return error_set(err, r, "Failed to recover 'agent': %s", why.text);
        if (r < 0) {
            log_warning("Starting as a new agent: the record 'agent' is unsound: %s", why.text);
            l->agent->metrics.recovery_errors++;
            return 0;
        }
        *ret_self = self;
    }
    return 0;
}

// ---- taking over ----

static void forget_all(struct agent *agent, const struct agent_recovery *recovery)
{
    for (size_t i = 0; i < recovery->count; i++)
        if (!is_machines(recovery->records[i].key))
            agent_checkpoint_forget(agent, recovery->records[i].key);
}

// Sums the resources after loading, when it is known which tasks live. An ended task may have had
// the same port as a live one. Adding both and subtracting one would lose that port.
static void sum_allocated(struct agent *agent)
{
    MAP_FOREACH (&agent->containers, entry) {
        struct agent_executor *executor = CHECK_CAST(agent_executor, EXECUTOR_MAGIC, entry->value);
        LIST_FOREACH (&executor->queued, struct agent_task, link, queued) {
            agent_task_allocate(queued);
        }
        LIST_FOREACH (&executor->launched, struct agent_task, link, launched) {
            agent_task_allocate(launched);
        }
    }
}

static int take_over(struct loading *l, const Meseta__Checkpoint__Agent *self, struct instant now,
                     struct error *err)
{
    struct agent *agent = l->agent;
    // Do not write back what is being loaded.
    void (*checkpoint)(void *, const char *, const ProtobufCMessage *) = agent->ops.checkpoint;
    agent->ops.checkpoint = NULL;
    agent_set_id(agent, self->info->id->value);
    const Mesos__V1__AgentInfo *first = self->first_info != NULL ? self->first_info : self->info;
    if (!wire_is_equal(&first->base, &agent->info->base))
        agent->first_info = WIRE_COPY(agent->arena, Mesos__V1__AgentInfo, first);
    agent->kept_ip = mem_strdup(self->ip);
    if (self->drain != NULL)
        agent_drain_recover(agent, self->drain, now);
    agent->is_loading = true;
    int r = load_all(l, err);
    agent->is_loading = false;
    agent->ops.checkpoint = checkpoint;
    if (r < 0)
        return r;
    sum_allocated(agent);
    for (size_t i = 0; i < l->bad_count; i++)
        agent_checkpoint_forget(agent, l->bad[i]);
    MAP_FOREACH (&agent->frameworks, entry) {
        agent_framework_remove_if_idle(entry->value, now);
    }
    agent_drain_check(agent);
    agent_checkpoint_self(agent);
    log_info("Recovered agent %s with %zu executors to wait for", agent->info->id->value,
             agent->recovering_executors);
    return 0;
}

// Loads reservations and volumes. Without --strict an unreadable record is skipped. A record that
// does not fit --resources is always an error, because data would be lost.
static int recover_machine(struct agent *agent, const struct agent_recovery *recovery,
                           struct instant now, struct error *err)
{
    struct arena *arena AUTO_ARENA = arena_new(0, 0);
    for (size_t i = 0; i < recovery->count; i++) {
        const struct agent_record *record = &recovery->records[i];
        bool is_resources = strcmp(record->key, "resources") == 0;
        if (!is_machines(record->key))
            continue;
        ProtobufCMessage *message;
        struct error why = {0};
        int r = decode(is_resources ? &meseta__checkpoint__resources__descriptor
                                    : &meseta__checkpoint__doomed__descriptor,
                       arena, record, &message, &why);
        if (r == 0 && is_resources) {
            agent_cluster_load(agent, message);
            agent_ids_load(agent, message);
        }
        if (r == 0 && is_resources)
            r = agent_resources_recover(agent, message, &why);
        else if (r == 0)
            agent_doomed_recover(agent, message, now);
        if (r == 0 && is_resources)
            agent_checkpoint_load_volumes_id(agent, message);
        if (r == -EINVAL)
            return error_set(err, r, "%s", why.text);
        if (r < 0 && recovery->is_strict)
            return error_set(err, r, "Failed to recover '%.100s': %.120s", record->key, why.text);
        if (r < 0) {
            log_warning("Leaving out the record '%s': %s", record->key, why.text);
            agent->metrics.recovery_errors++;
            agent_checkpoint_forget(agent, record->key);
        }
        // The master admits no agent whose tasks use what it does not have.
        if (r < 0 && is_resources)
            agent_resources_rebuild(agent);
    }
    return 0;
}

// A cleanup drops the records of tasks that may have run, and tells no master. So it leaves a mark
// for the next start. Removes that mark from `self`, and returns whether it was there.
static bool take_cleanup_mark(Meseta__Checkpoint__Agent *self, struct arena *arena)
{
    if (!text_ends_with(self->boot_id, CLEANUP_MARK))
        return false;
    self->boot_id =
        arena_strndup(arena, self->boot_id, strlen(self->boot_id) - strlen(CLEANUP_MARK));
    return true;
}

static int recover_self(struct agent *agent, const struct agent_recovery *recovery,
                        bool *ret_is_rebooted, struct instant now, struct error *err)
{
    CHECK(agent->frameworks.count == 0 && agent->state == AGENT_DISCONNECTED);
    agent->is_recovering = true;
    agent->is_cleanup = recovery->is_cleanup;
    *ret_is_rebooted = false;
    struct arena *arena AUTO_ARENA = arena_new(0, 0);
    struct loading l = {.agent = agent, .recovery = recovery, .arena = arena};
    l.bad = arena_calloc(arena, recovery->count + 1, sizeof(l.bad[0]));
    Meseta__Checkpoint__Agent *self;
    int r = load_self(&l, &self, err);
    if (r < 0)
        return r;
    if (self != NULL && recovery->is_new_agent) {
        log_warning("Starting as a new agent, as asked: the tasks of agent %s are ended",
                    self->info->id->value);
        self = NULL;
    }
    if (self == NULL) {
        forget_all(agent, recovery);
        return 0;
    }
    bool has_cleaned_up = take_cleanup_mark(self, arena);
    const char *boot_id = agent->options.boot_id;
    *ret_is_rebooted =
        *boot_id != '\0' && *self->boot_id != '\0' && strcmp(boot_id, self->boot_id) != 0;
    if (*ret_is_rebooted)
        log_info("Agent host rebooted");
    if (recovery->detected_resource != NULL &&
        (recovery->has_detection_failed || !*ret_is_rebooted))
        agent_keep_resource(agent, self->info, recovery->detected_resource);
    if (!recovery->is_any)
        agent_keep_unlimited(agent, self->info, &recovery->unlimited);
    if (recovery->takes_hostname)
        agent->info->hostname = arena_strdup(agent->info_arena, self->info->hostname);
    struct error why = {0};
    r = agent_check_compatible(agent, self->info, self->first_info, recovery, &why);
    if (r == 0 && !recovery->is_any)
        r = agent_check_room(agent, self->info, recovery, &why);
    if (r < 0 && *ret_is_rebooted) {
        log_warning("Falling back to recover as a new agent due to error: %s", why.text);
        forget_all(agent, recovery);
        return 0;
    }
    if (r < 0)
        return error_set(err, r, "%s", why.text);
    bool has_stopped_in_order = text_is_equal(recovery->stopped_boot_id, self->boot_id);
    bool may_lack_records = has_cleaned_up || (*ret_is_rebooted && !has_stopped_in_order);
    if (agent->is_cleanup)
        agent->options.boot_id = arena_printf(agent->arena, "%s" CLEANUP_MARK, boot_id);
    agent->was_cleaned_up = has_cleaned_up && !*ret_is_rebooted;
    agent->rebooted_until = may_lack_records ? INT64_MAX : 0;
    return take_over(&l, self, now, err);
}

int agent_recover(struct agent *agent, const struct agent_recovery *recovery, bool *ret_is_rebooted,
                  struct instant now, struct error *err)
{
    int r = recover_self(agent, recovery, ret_is_rebooted, now, err);
    if (r == 0 && recovery->is_any)
        r = agent_shortage_cover(agent, recovery, now, err);
    if (r == 0)
        r = recover_machine(agent, recovery, now, err);
    if (r == 0)
        agent_cluster_choose(agent);
    return r;
}

// ---- waiting for the executors ----

static void finish(struct agent *agent, struct instant now)
{
    timer_cancel(&agent->timers, &agent->recovery);
    if (!agent->is_recovering)
        return; // it has only waited for executors that were paused
    agent->is_recovering = false;
    agent->recovery_time_s = (double)now.wall / NS_PER_S - agent->start_time;
    log_info("Finished recovery");
    if (agent->state == AGENT_CONNECTED)
        agent_registration_start(agent, now);
}

static void fail_silent(struct agent_executor *executor)
{
    struct buf text AUTO_BUF = BUF_INIT;
    buf_puts(&text, "Executor did not reregister within ");
    text_put_duration(&text,
                      executor->framework->agent->options.executor_reregistration_timeout_ns);
    agent_executor_set_state(executor, EXECUTOR_TERMINATING);
    agent_executor_fail(executor, STATE_OR_LOST(executor->framework, GONE),
                        MESOS__V1__TASK_STATUS__REASON__REASON_EXECUTOR_REREGISTRATION_TIMEOUT,
                        text.data);
}

void agent_recovery_await_executors(struct agent *agent, struct instant now)
{
    timer_set_timeout(&agent->timers, &agent->recovery, now,
                      agent->options.executor_reregistration_timeout_ns);
}

static void on_recovery_due(struct timer *timer, struct instant now)
{
    struct agent *agent = CONTAINER_OF(timer, struct agent, recovery);
    log_info("Cleaning up un-reregistered executors");
    agent->recovering_executors = 0;
    MAP_FOREACH (&agent->containers, entry) {
        struct agent_executor *executor = CHECK_CAST(agent_executor, EXECUTOR_MAGIC, entry->value);
        if (executor->is_recovering && agent_is_paused(executor)) {
            agent->recovering_executors++;
            continue;
        }
        if (executor->is_recovering && executor->state == EXECUTOR_REGISTERING)
            fail_silent(executor);
        executor->is_recovering = false;
    }
    finish(agent, now);
}

void agent_recovery_init(struct agent *agent)
{
    agent->recovery.run = on_recovery_due;
    agent->recovery_time_s = -1;
}

void agent_recovery_start(struct agent *agent, struct instant now)
{
    CHECK(agent->is_recovering);
    // Go on with each shutdown of a framework. Its executors' last updates were acknowledged
    // without a checkpoint, so their tasks would otherwise be sent to them again.
    MAP_FOREACH (&agent->frameworks, entry) {
        struct agent_framework *framework =
            CHECK_CAST(agent_framework, FRAMEWORK_MAGIC, entry->value);
        if (framework->was_ending)
            agent_shutdown_framework(agent, framework, now);
    }
    if (agent->is_cleanup) {
        finish(agent, now);
        agent->keeps_id = true;
        agent_shutdown(agent, "Started to clean up (--recover=cleanup)", now);
    } else if (agent->recovering_executors == 0) {
        finish(agent, now);
    } else {
        agent_recovery_await_executors(agent, now);
    }
}

void agent_recovery_executor_done(struct agent_executor *executor, struct instant now)
{
    struct agent *agent = executor->framework->agent;
    if (!executor->is_recovering)
        return;
    executor->is_recovering = false;
    if (--agent->recovering_executors == 0 && timer_is_set(&agent->recovery))
        finish(agent, now);
}

void agent_recovery_note_heard(struct agent_executor *executor,
                               const Mesos__V1__Executor__Call__Subscribe *subscribe)
{
    struct map heard = MAP_INIT;
    for (size_t i = 0; i < subscribe->n_unacknowledged_tasks; i++)
        map_put(&heard, subscribe->unacknowledged_tasks[i]->task_id->value, executor);
    for (size_t i = 0; i < subscribe->n_unacknowledged_updates; i++)
        map_put(&heard, subscribe->unacknowledged_updates[i]->status->task_id->value, executor);
    executor->was_sent_task |= heard.count > 0;
    LIST_FOREACH (&executor->queued, struct agent_task, link, task) {
        if (map_has(&heard, task->info->task_id->value))
            agent_task_set_stage(task, TASK_LAUNCHED);
    }
    map_free(&heard);
}
