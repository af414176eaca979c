// SPDX-License-Identifier: Apache-2.0
//
// Task records, status updates and acknowledgements.
//
//   TASK_ON_AGENT ──terminal and acknowledged──> TASK_COMPLETED (a ring, oldest out)
//        │  ^
//        │  └──agent comes back── TASK_UNREACHABLE <──agent is marked unreachable── TASK_ON_AGENT
//
// A terminal task holds no resources. It stays on its agent until the framework acknowledges the
// terminal update, which the agent resends until then.

#include <string.h>

#include "base/text.h"
#include "master/gpu_shares.h"
#include "master/internal.h"
#include "master/labels.h"
#include "model/causes.h"
#include "model/image_report.h"

enum { STATUS_COUNT_MAX = 32 };

static struct packed *pack_bytes(const void *data, size_t size)
{
    struct packed *packed = mem_alloc(sizeof(*packed) + size);
    packed->size = (uint32_t)size;
    memcpy(packed->data, data, size);
    return packed;
}

struct packed *master_pack(const ProtobufCMessage *message)
{
    const void *data;
    size_t size = wire_pack(message, &data);
    return pack_bytes(data, size);
}

ProtobufCMessage *master_unpack(const ProtobufCMessageDescriptor *descriptor,
                                const struct packed *packed, struct arena *arena)
{
    ProtobufCMessage *message;
    int r = wire_decode_own(descriptor, arena, packed->data, packed->size, NULL, &message, NULL);
    CHECK(r == 0);
    return message;
}

bool master_task_state_counts(Mesos__V1__TaskState state)
{
    return !task_state_is_terminal(state) && state != STATE(UNREACHABLE);
}

// Encodes a status without its data and ids. The task record has the ids.
static struct packed *pack_status(const Mesos__V1__TaskStatus *status, struct arena *arena)
{
    if (wire_is_pinned(&status->base)) {
        enum { TASK_ID = 1, DATA = 3, AGENT_ID = 5, EXECUTOR_ID = 7 };
        static const uint8_t no_task_id[] = {TASK_ID << 3 | 2, 2, 1 << 3 | 2, 0};
        size_t size;
        const void *came = wire_pinned_bytes(&status->base, &size);
        uint8_t *kept = arena_alloc(arena, sizeof(no_task_id) + size);
        memcpy(kept, no_task_id, sizeof(no_task_id));
        size = sizeof(no_task_id) +
               wire_filter_fields(came, size,
                                  1 << TASK_ID | 1 << DATA | 1 << AGENT_ID | 1 << EXECUTOR_ID,
                                  kept + sizeof(no_task_id));
        return pack_bytes(kept, size);
    }
    static char none[1] = "";
    Mesos__V1__TaskID task_id = MESOS__V1__TASK_ID__INIT;
    task_id.value = none;
    Mesos__V1__TaskStatus kept = *status;
    kept.task_id = &task_id;
    kept.agent_id = NULL;
    kept.executor_id = NULL;
    kept.has_data = false;
    kept.data = (ProtobufCBinaryData){0};
    return master_pack(&kept.base);
}

static void keep_status(struct task *t, const Mesos__V1__TaskStatus *status)
{
    if (t->started == 0)
        t->started = status->timestamp;
    if (t->status_count == STATUS_COUNT_MAX) {
        // Keep the first status, which has the start time, and drop the second.
        mem_free(t->statuses[1]);
        memmove(&t->statuses[1], &t->statuses[2], (t->status_count - 2) * sizeof(*t->statuses));
        t->status_count--;
    }
    if (t->statuses != t->few_statuses) {
        t->statuses = mem_realloc_array(t->statuses, t->status_count + 1, sizeof(*t->statuses));
    } else if (t->status_count == TASK_STATUSES_INLINE) {
        t->statuses = mem_alloc((TASK_STATUSES_INLINE + 1) * sizeof(*t->statuses));
        memcpy(t->statuses, t->few_statuses, sizeof(t->few_statuses));
    }
    t->statuses[t->status_count++] = pack_status(status, t->framework->master->scratch);
    t->last_state = status->state;
}

static char *put_text(char **at, const char *text)
{
    char *start = *at;
    size_t size = strlen(text) + 1;
    memcpy(start, text, size);
    *at += size;
    return start;
}

struct task *master_task_add(struct agent *a, struct framework *f, const Mesos__V1__Task *task,
                             ProtobufCBinaryData details, struct resources *resources)
{
    const char *executor_id = task->executor_id != NULL ? task->executor_id->value : NULL;
    size_t size = strlen(task->task_id->value) + strlen(task->name) + strlen(a->id) + 3 +
                  (executor_id != NULL ? strlen(executor_id) + 1 : 0);
    struct task *t = mem_alloc(sizeof(*t) + size + details.len);
    memset(t, 0, sizeof(*t));
    char *at = (char *)(t + 1);
    t->magic = TASK_MAGIC;
    t->id = put_text(&at, task->task_id->value);
    t->name = put_text(&at, task->name);
    t->agent_id = put_text(&at, a->id);
    t->executor_id = executor_id != NULL ? put_text(&at, executor_id) : NULL;
    t->place = TASK_ON_AGENT;
    t->seen = f->master->snapshot;
    t->state = task->state;
    t->framework = f;
    t->agent = a;
    t->resources = resources_share(resources);
    t->details = details.len > 0 ? memcpy(at, details.data, details.len) : NULL;
    t->details_size = (uint32_t)details.len;
    t->statuses = t->few_statuses;
    for (size_t i = 0; i < task->n_statuses; i++)
        keep_status(t, task->statuses[i]);
    if (task->has_status_update_state && task->has_status_update_uuid &&
        task->status_update_uuid.len == UUID_SIZE) {
        t->has_update = true;
        t->update_state = task->status_update_state;
        memcpy(t->update_uuid, task->status_update_uuid.data, UUID_SIZE);
    }
    list_init(&t->by_place);
    list_init(&t->by_executor);
    list_append(&a->tasks, &t->by_agent);
    map_add_borrowed(&f->tasks, t->id, t);
    f->states[t->state]++;
    t->use = master_agent_hold(a, f);
    a->report_size += master_task_report_size(t->name, t->details_size);
    struct executor *e = executor_id != NULL ? map_get(&t->use->executors, executor_id) : NULL;
    if (e != NULL)
        list_append(&e->tasks, &t->by_executor);
    t->holds = master_task_state_counts(t->state);
    if (t->holds) {
        master_agent_use_add(t->use, t->resources);
        master_gpu_add_task(t);
    }
    master_notice_task(t, NULL);
    return t;
}

// ---- completed tasks; several may have the same id ----

static void add_completed(struct framework *f, struct task *t)
{
    list_append(&f->completed_tasks, &t->by_place);
    f->completed_count++;
    struct task *other = map_get(&f->completed_by_id, t->id);
    if (other != NULL)
        list_append(&other->by_agent, &t->by_agent);
    else
        map_add_borrowed(&f->completed_by_id, t->id, t);
}

// The map borrows its key from the task. If another task has the same id, it replaces the entry.
static void remove_completed(struct framework *f, struct task *t)
{
    f->completed_count--;
    if (map_get(&f->completed_by_id, t->id) != t)
        return;
    map_remove(&f->completed_by_id, t->id);
    if (list_is_empty(&t->by_agent))
        return;
    struct task *other = LIST_ENTRY(t->by_agent.next, struct task, by_agent);
    map_add_borrowed(&f->completed_by_id, other->id, other);
}

void master_task_free(struct task *t)
{
    CHECK(t->magic == TASK_MAGIC);
    master_before_task(t);
    if (t->place != TASK_COMPLETED)
        t->framework->states[t->state]--;
    else
        remove_completed(t->framework, t);
    list_remove(&t->by_executor);
    list_remove(&t->by_agent);
    list_remove(&t->by_place);
    for (uint32_t i = 0; i < t->status_count; i++)
        mem_free(t->statuses[i]);
    if (t->statuses != t->few_statuses)
        mem_free(t->statuses);
    resources_unshare(t->resources);
    t->magic = 0;
    mem_free(t);
}

static void release_resources(struct task *t)
{
    if (!t->holds)
        return;
    t->holds = false;
    struct master *m = t->framework->master;
    AUTO_RESOURCES struct resources *by_share =
        t->shared_gpu != NULL ? master_gpu_remove_task(t) : NULL;
    const struct resources *freed = by_share != NULL ? by_share : t->resources;
    master_agent_use_remove(t->use, freed);
    allocator_recover(m->allocator, t->framework->id, t->agent->id, freed, -1, m->now);
}

void master_count_task_end(struct master *m, const Mesos__V1__TaskStatus *status,
                           Mesos__V1__TaskState state)
{
    static const struct {
        Mesos__V1__TaskState state;
        enum counter counter;
    } counters[] = {
        {STATE(FINISHED), COUNT_TASKS_FINISHED},
        {STATE(FAILED), COUNT_TASKS_FAILED},
        {STATE(KILLED), COUNT_TASKS_KILLED},
        {STATE(LOST), COUNT_TASKS_LOST},
        {STATE(ERROR), COUNT_TASKS_ERROR},
        {STATE(DROPPED), COUNT_TASKS_DROPPED},
        {STATE(GONE), COUNT_TASKS_GONE},
        {STATE(GONE_BY_OPERATOR), COUNT_TASKS_GONE_BY_OPERATOR},
    };
    for (size_t i = 0; i < ARRAY_COUNT(counters); i++)
        if (counters[i].state == state)
            master_count(m, counters[i].counter);
    // An earlier update's reason does not explain why the task ended.
    if (!status->has_reason || !status->has_source || status->state != state)
        return;
    // "master/task_lost/source_slave/reason_executor_terminated": v0 names, lower case.
    const char *reason =
        wire_enum_name(&mesos__v1__task_status__reason__descriptor, (int)status->reason);
    static const char *const sources[] = {"source_master", "source_slave", "source_executor"};
    if (reason == NULL || (size_t)status->source >= ARRAY_COUNT(sources))
        return;
    char *name = text_lower(arena_printf(m->scratch, "master/%s/%s/%s", task_state_name(state),
                                         sources[status->source], reason));
    char *agent = strstr(name, "reason_agent_");
    if (agent != NULL)
        name = arena_printf(m->scratch, "%.*sreason_slave_%s", (int)(agent - name), name,
                            agent + strlen("reason_agent_"));
    uint64_t *count = map_get(&m->task_losses, name);
    if (count == NULL) {
        count = mem_zalloc(sizeof(*count));
        map_put(&m->task_losses, name, count);
    }
    (*count)++;
}

void master_task_update(struct task *t, const Mesos__V1__TaskStatus *status,
                        Mesos__V1__TaskState latest)
{
    struct framework *f = t->framework;
    struct master *m = f->master;
    bool ends = master_task_state_counts(t->state) && !master_task_state_counts(latest);
    master_before_task(t);
    if (!task_state_is_terminal(t->state)) {
        f->states[t->state]--;
        f->states[latest]++;
        t->state = latest;
    }
    // A status replaces the previous one if the state is the same. Then only a changed check or
    // health result causes a notice.
    bool is_news =
        status->has_reason && (status->reason == REASON(TASK_CHECK_STATUS_UPDATED) ||
                               status->reason == REASON(TASK_HEALTH_CHECK_STATUS_UPDATED));
    if (t->status_count > 0 && t->last_state == status->state)
        mem_free(t->statuses[--t->status_count]);
    else
        is_news = true;
    keep_status(t, status);
    if (is_news)
        master_notice_task(t, status);
    log_debug("Task %s of framework %s is now %s (update: %s)", t->id, f->id,
              task_state_name(t->state), task_state_name(status->state));
    if (!ends)
        return;
    release_resources(t);
    master_count_task_end(m, status, t->state);
    f->terminal[t->state]++;
}

// Detaches the task from its agent and releases its resources.
static void leave_agent(struct task *t)
{
    release_resources(t);
    list_remove(&t->by_agent);
    list_remove(&t->by_executor);
    map_remove(&t->framework->tasks, t->id);
    master_agent_unhold(TAKE_PTR(t->use));
    t->agent->report_size -= master_task_report_size(t->name, t->details_size);
    t->agent = NULL;
}

void master_task_report_end(const struct task *t, const char *hostname)
{
    const struct master *m = t->framework->master;
    if (m->ops->task_ended == NULL || t->is_reported)
        return;
    if (hostname == NULL) {
        const struct unreachable_agent *u = map_get(&m->unreachable, t->agent_id);
        hostname = u != NULL ? master_unreachable_name(m, u) : NULL;
    }
    m->ops->task_ended(m->ctx, t, hostname != NULL ? hostname : "");
}

void master_task_finish(struct task *t)
{
    struct framework *f = t->framework;
    struct agent *a = t->agent;
    master_task_report_end(t, a != NULL ? master_node_name(a) : NULL);
    master_before_task(t);
    if (t->place == TASK_ON_AGENT) {
        leave_agent(t);
    } else {
        CHECK(t->place == TASK_UNREACHABLE);
        list_remove(&t->by_agent);
        list_remove(&t->by_place);
        map_remove(&f->unreachable, t->id);
    }
    f->states[t->state]--;
    t->place = TASK_COMPLETED;
    add_completed(f, t);
    while (f->completed_count > f->master->options.max_completed_tasks_per_framework)
        master_task_free(LIST_ENTRY(f->completed_tasks.next, struct task, by_place));
    if (a != NULL)
        master_agent_check_drained(a);
}

void master_task_make_unreachable(struct task *t)
{
    struct framework *f = t->framework;
    CHECK(t->place == TASK_ON_AGENT);
    master_before_task(t);
    leave_agent(t);
    t->place = TASK_UNREACHABLE;
    struct unreachable_agent *agent = map_get(&f->master->unreachable, t->agent_id);
    CHECK(agent != NULL);
    list_append(&agent->tasks, &t->by_agent);
    list_append(&f->unreachable_order, &t->by_place);
    struct task *other = map_put(&f->unreachable, t->id, t);
    if (other != NULL)
        master_task_free(other);
    while (f->unreachable.count > f->master->options.max_unreachable_tasks_per_framework) {
        struct task *oldest = LIST_ENTRY(f->unreachable_order.next, struct task, by_place);
        map_remove(&f->unreachable, oldest->id);
        master_task_report_end(oldest, NULL);
        master_task_free(oldest);
    }
}

// Without this word of its agent, a framework would take the task for one that has never begun.
static bool is_forgotten_by_agent(const Mesos__V1__TaskStatus *status)
{
    if (status->state != STATE(DROPPED) && status->state != STATE(LOST))
        return false;
    return cause_tell_forgetting(status_cause(status))[0] != '\0';
}

void master_task_copy_condition(const struct task *t, struct arena *arena,
                                Mesos__V1__TaskStatus *status)
{
    if (t->status_count == 0)
        return;
    const struct packed *packed = t->statuses[t->status_count - 1];
    ProtobufCMessage *message;
    if (wire_decode_own(&mesos__v1__task_status__descriptor, arena, packed->data, packed->size,
                        NULL, &message, NULL) < 0)
        return;
    const Mesos__V1__TaskStatus *last = (Mesos__V1__TaskStatus *)message;
    // An answer may overtake the update of an end, and is then all that a framework reads of it.
    if (last->state == status->state && task_state_is_terminal(last->state) && last->has_timestamp)
        status->timestamp = last->timestamp;
    if (last->state == status->state && is_forgotten_by_agent(last)) {
        enum code cause = status_cause(last);
        status->message =
            arena_printf(arena, "%s%s", status->message, cause_tell_forgetting(cause));
        STATUS_SET_CAUSE(status, cause == CODE_REBOOTED ? CODE_UNKNOWN_AFTER_REBOOT : cause);
    }
    status->has_healthy = last->has_healthy;
    status->healthy = last->healthy;
    status->check_status = last->check_status;
    status->container_status = last->container_status;
    if (image_report_label(last, IMAGE_DIGEST_LABEL) != NULL ||
        image_report_label(last, IMAGE_CHECK_LABEL) != NULL)
        status->labels = last->labels;
}

// ---- updates from agents ----

static void forward_update(struct framework *f, struct task *t, Mesos__V1__TaskStatus *status)
{
    if (t != NULL && status->has_uuid && status->uuid.len == UUID_SIZE) {
        master_before_task(t);
        t->has_update = true;
        t->update_state = status->state;
        memcpy(t->update_uuid, status->uuid.data, UUID_SIZE);
    }
    master_framework_send_update(f, status);
}

// An end is normally reported when it is acknowledged. Until then the agent keeps it, and tells a
// new master. But without checkpoints an agent forgets it at a restart, so the master that passes
// it on must report it.
static void report_volatile_end(struct task *t, const Mesos__V1__TaskStatus *status)
{
    const Mesos__V1__FrameworkInfo *info = t->framework->info;
    if (!task_state_is_terminal(status->state) || !task_state_is_terminal(t->state))
        return;
    if (info->has_checkpoint && info->checkpoint)
        return;
    master_task_report_end(t, master_node_name(t->agent));
    t->is_reported = true;
}

// Whether the agent reports that it never started the task.
static bool is_refusal(const struct task *t, const Mesos__V1__TaskStatus *status)
{
    return t->state == STATE(STAGING) && status->has_source &&
           status->source == MESOS__V1__TASK_STATUS__SOURCE__SOURCE_AGENT &&
           (status->state == STATE(LOST) || status->state == STATE(DROPPED));
}

static void send_acknowledgement(struct agent *a, const struct framework *f,
                                 Mesos__V1__TaskID *task_id, ProtobufCBinaryData uuid)
{
    struct master *m = a->master;
    Meseta__Link__ToAgent *message = master_make_to_agent(m->scratch, TO_AGENT(ACKNOWLEDGE));
    Meseta__Link__ToAgent__Acknowledge *acknowledge = WIRE_NEW(
        m->scratch, Meseta__Link__ToAgent__Acknowledge, meseta__link__to_agent__acknowledge);
    acknowledge->framework_id = f->info->id;
    acknowledge->task_id = task_id;
    acknowledge->uuid = uuid;
    message->acknowledge = acknowledge;
    master_agent_send(a, message);
}

bool master_task_is_foreign(const struct agent *a, const struct framework *f, const char *task_id)
{
    if (!acls_has_roster(a->master->options.acls))
        return false;
    const struct task *t = map_get(&f->tasks, task_id);
    if (t == NULL)
        t = map_get(&f->unreachable, task_id);
    return t != NULL && strcmp(t->agent_id, a->id) != 0;
}

void master_agent_status_update(struct agent *a, Meseta__Link__ToMaster__StatusUpdate *message)
{
    struct master *m = a->master;
    Mesos__V1__TaskStatus *status = message->status;
    const char *framework_id = message->framework_id->value;
    master_count(m, COUNT_MESSAGES_STATUS_UPDATE);
    if (status->has_uuid && status->uuid.len != UUID_SIZE) {
        log_warning("Ignoring a status update from agent %s: its uuid has %zu bytes", a->id,
                    status->uuid.len);
        master_count(m, COUNT_INVALID_STATUS_UPDATES);
        return;
    }
    if (status->agent_id == NULL || strcmp(status->agent_id->value, a->id) != 0) {
        status->agent_id = master_make_agent_id(m->scratch, a->id);
        wire_unpin(&status->base);
    }
    struct framework *f = master_framework(m, framework_id);
    if (f == NULL) {
        log_warning("Status update %s for task %s of unknown framework %s from agent %s",
                    task_state_name(status->state), status->task_id->value, framework_id, a->id);
        master_count(m, COUNT_INVALID_STATUS_UPDATES);
        if (master_framework_is_removed(m, framework_id))
            master_agent_send_shutdown_framework(a, framework_id);
        return;
    }
    if (master_task_is_foreign(a, f, status->task_id->value)) {
        log_warning("Ignoring a status update from agent %s: task %s of framework %s is on another "
                    "agent",
                    a->id, status->task_id->value, f->id);
        master_count(m, COUNT_INVALID_STATUS_UPDATES);
        if (status->has_uuid)
            send_acknowledgement(a, f, status->task_id, status->uuid); // or it would be sent again
        return;
    }
    struct task *t = map_get(&f->tasks, status->task_id->value);
    if (t != NULL && t->agent != a)
        t = NULL;
    if (t != NULL && TASK_USE_IS_IN(message))
        TASK_USE_READ(&t->used, message);
    bool forwarded = f->subscriber != NULL;
    if (forwarded)
        forward_update(f, t, status);
    if (t == NULL || !forwarded)
        master_count(m, COUNT_INVALID_STATUS_UPDATES);
    else
        master_count(m, COUNT_VALID_STATUS_UPDATES);
    if (t == NULL) {
        log_warning("Could not look up task %s for a status update from agent %s",
                    status->task_id->value, a->id);
        return;
    }
    Mesos__V1__TaskState latest = message->has_latest_state ? message->latest_state : status->state;
    // Only the master may set these two states, so an agent's claim is ignored.
    if (latest == STATE(UNREACHABLE) || latest == STATE(UNKNOWN))
        latest = t->state;
    bool is_refused = is_refusal(t, status);
    master_task_update(t, status, latest);
    if (task_state_is_terminal(t->state))
        master_orders_task_ended(t);
    if (forwarded)
        report_volatile_end(t, status);
    if (is_refused)
        allocator_avoid(m->allocator, f->id, a->id, t->resources, m->now);
    // An update without a uuid is never acknowledged.
    if (!status->has_uuid && task_state_is_terminal(t->state))
        master_task_finish(t);
}

void master_call_acknowledge(struct framework *f, Mesos__V1__Scheduler__Call__Acknowledge *call)
{
    struct master *m = f->master;
    master_count(m, COUNT_MESSAGES_STATUS_UPDATE_ACK);
    // The task usually points to its agent, which saves a lookup in a large map.
    struct task *t = map_get(&f->tasks, call->task_id->value);
    struct agent *a = t != NULL && strcmp(t->agent_id, call->agent_id->value) == 0
                          ? t->agent
                          : master_agent(m, call->agent_id->value);
    if (a == NULL || a->channel == NULL) {
        log_warning("Cannot acknowledge an update of task %s of framework %s to agent %s: it is "
                    "not %s",
                    call->task_id->value, f->id, call->agent_id->value,
                    a == NULL ? "registered" : "connected");
        master_count(m, COUNT_INVALID_STATUS_UPDATE_ACKS);
        return;
    }
    if (t != NULL && t->agent == a) {
        if (!t->has_update) {
            log_warning("Ignoring an acknowledgement for task %s of framework %s: the update was "
                        "not sent by this master",
                        t->id, f->id);
            master_count(m, COUNT_INVALID_STATUS_UPDATE_ACKS);
            return;
        }
        if (task_state_is_terminal(t->update_state) && call->uuid.len == UUID_SIZE &&
            memcmp(t->update_uuid, call->uuid.data, UUID_SIZE) == 0)
            master_task_finish(t);
    }
    send_acknowledgement(a, f, call->task_id, call->uuid);
    master_count(m, COUNT_VALID_STATUS_UPDATE_ACKS);
}
