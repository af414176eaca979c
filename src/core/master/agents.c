// SPDX-License-Identifier: Apache-2.0
//
// Admitted agents: their resource accounting, pings, messages and removal.
//
//   connected ──link broken──> disconnected (no offers) ──comes back──> connected
//       │                            │
//       └── pings unanswered ────────┴──> being marked ──registry written──> unreachable

#include <string.h>

#include "allocator/withheld.h"
#include "base/codes.h"
#include "base/text.h"
#include "master/gpu_shares.h"
#include "master/gpus.h"
#include "master/id_ranges.h"
#include "master/internal.h"
#include "master/labels.h"
#include "master/overlay.h"
#include "master/probes.h"
#include "master/silence.h"
#include "model/broken_parts.h"
#include "model/lease.h"

// ---- accounting ----

struct agent_use *master_agent_hold(struct agent *a, struct framework *f)
{
    struct agent_use *use = a->recent_use;
    if (use == NULL || use->framework != f)
        use = map_get(&a->uses, f->id);
    if (use == NULL) {
        use = mem_zalloc(sizeof(*use));
        use->framework = f;
        use->agent = a;
        list_append(&f->uses, &use->by_framework);
        use->used = resources_new();
        map_put(&a->uses, f->id, use);
    }
    a->report_size += f->packed_info->size - use->info_size; // the info may have been updated
    use->info_size = f->packed_info->size;
    a->recent_use = use;
    use->holders++;
    return use;
}

static void use_free(struct agent_use *use)
{
    list_remove(&use->by_framework);
    master_gpu_free_all(use);
    map_free(&use->executors);
    resources_free(use->used);
    mem_free(use);
}

// Whether the used resources fit into the agent's total.
static bool fits(const struct agent *a)
{
    AUTO_RESOURCES struct resources *used = resources_unallocated(a->used);
    return resources_covers(a->total, used);
}

int master_agent_read_total(const Meseta__Link__AgentDescription *description,
                            Mesos__V1__Resource *const *checkpointed, size_t count,
                            struct resources **ret_total, struct error *err)
{
    AUTO_RESOURCES struct resources *flags = NULL;
    AUTO_RESOURCES struct resources *made = NULL;
    const Mesos__V1__AgentInfo *info = description->info;
    int r = resources_from_proto(info->resources, info->n_resources, &flags, err);
    if (r == 0)
        r = resources_from_proto(checkpointed, count, &made, err);
    if (r < 0)
        return r;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *why;
    r = resources_apply_checkpointed(flags, made, arena, ret_total, &why);
    return r < 0 ? error_set(err, r, "%s", why) : 0;
}

void master_agent_set_total(struct agent *a, struct resources *total)
{
    master_before_agent(a);
    resources_unshare(a->total);
    a->total = resources_share(total);
    a->unsettled = !fits(a);
}

void master_agent_use_add(struct agent_use *use, const struct resources *amount)
{
    master_before_agent(use->agent);
    master_before_framework(use->framework);
    resources_add(use->used, amount);
    resources_add(use->agent->used, amount);
    use->framework->used_others += resources_add_scalars(use->framework->used, amount);
}

void master_agent_use_remove(struct agent_use *use, const struct resources *amount)
{
    struct agent *a = use->agent;
    master_before_agent(a);
    master_before_framework(use->framework);
    resources_subtract(use->used, amount);
    resources_subtract(a->used, amount);
    if (a->unsettled)
        a->unsettled = !fits(a);
    use->framework->used_others -= resources_subtract_scalars(use->framework->used, amount);
}

void master_agent_unhold(struct agent_use *use)
{
    CHECK(use->holders > 0);
    if (--use->holders > 0)
        return;
    CHECK(resources_is_empty(use->used));
    map_remove(&use->agent->uses, use->framework->id);
    use->agent->recent_use = NULL;
    use->agent->report_size -= use->info_size;
    use_free(use);
}

// ---- executors ----

struct executor *master_agent_find_executor(const struct agent *a, const struct framework *f,
                                            const char *executor_id)
{
    const struct agent_use *use = map_get(&a->uses, f->id);
    return use != NULL ? map_get(&use->executors, executor_id) : NULL;
}

struct executor *master_agent_find_instance(const struct agent *a, const struct framework *f,
                                            const char *executor_id, uint64_t instance)
{
    struct executor *e = master_agent_find_executor(a, f, executor_id);
    bool is_other = e != NULL && e->instance != 0 && instance != 0 && e->instance != instance;
    return is_other ? NULL : e;
}

uint64_t master_make_instance(struct master *m)
{
    uint64_t instance;
    do
        instance = prng_u64(&m->prng);
    while (instance == 0);
    return instance;
}

struct executor *master_executor_add(struct agent *a, struct framework *f,
                                     const Mesos__V1__ExecutorInfo *info, uint64_t instance,
                                     struct resources *resources)
{
    struct executor *e = mem_zalloc(sizeof(*e));
    e->framework = f;
    e->agent = a;
    e->id = mem_strdup(info->executor_id->value);
    e->info = master_pack(secrets_hide(&info->base, a->master->scratch));
    a->report_size += e->info->size;
    e->instance = instance;
    e->resources = resources;
    e->seen = a->master->snapshot;
    list_append(&a->executors, &e->by_agent);
    list_append(&f->executors, &e->by_framework);
    list_init(&e->tasks);
    e->use = master_agent_hold(a, f);
    map_add_borrowed(&e->use->executors, e->id, e);
    master_agent_use_add(e->use, resources);
    return e;
}

void master_executor_remove(struct executor *e, bool recover)
{
    struct agent *a = e->agent;
    struct framework *f = e->framework;
    master_before_change(a->master, RECORD_EXECUTOR, e, &e->seen);
    while (!list_is_empty(&e->tasks))
        list_remove(e->tasks.next);
    map_remove(&e->use->executors, e->id);
    master_agent_use_remove(e->use, e->resources);
    master_agent_unhold(e->use);
    a->report_size -= e->info->size;
    if (recover && !resources_is_empty(e->resources))
        allocator_recover(a->master->allocator, f->id, a->id, e->resources, -1, a->master->now);
    list_remove(&e->by_agent);
    list_remove(&e->by_framework);
    resources_free(e->resources);
    mem_free(e->info);
    mem_free(e->id);
    mem_free(e);
}

// ---- heartbeats ----

// Pings go out in real time, since the agent waits for them. Silence counts on the listening clock.

static int64_t silence_max_ns(const struct master *m)
{
    return time_from_ns((double)m->options.agent_ping_timeout_ns *
                        (double)m->options.max_agent_ping_timeouts);
}

// The time that a disconnected agent has left to reregister.
static int64_t time_to_return_ns(const struct agent *a)
{
    const struct master *m = a->master;
    return m->options.agent_reregister_timeout_ns - (time_listened(m->now) - a->disconnected);
}

// Sets the timer for the next ping, or for a disconnected agent's deadline if that is earlier.
static void arm_ping(struct agent *a)
{
    struct master *m = a->master;
    int64_t delay = master_ping_interval_ns(m);
    if (a->channel == NULL && time_to_return_ns(a) > 0 && time_to_return_ns(a) < delay)
        delay = time_to_return_ns(a);
    a->ping_armed = time_listened(m->now);
    timer_set(&m->timers, &a->ping, time_add(m->now.mono, delay));
}

static void await_answer(struct agent *a)
{
    if (!a->ping_open)
        a->ping_opened = time_listened(a->master->now);
    a->ping_open = true;
}

// Any message counts as an answer. The PONG may be queued behind many others.
static void note_heard(struct agent *a)
{
    a->ping_open = false;
    if (a->silence_ns > 0)
        master_removal_cancel(a->master, a->id, "a pong was received!");
    a->silence_ns = 0;
    bool was_presumed_dead = a->silence == SILENCE_PRESUMED_DEAD;
    a->silence = SILENCE_NONE;
    if (was_presumed_dead)
        master_agent_activate(a);
}

static void tell_time(const struct agent *a, Meseta__Link__ToAgent *message)
{
    message->has_wall_ns = a->reports_troubles;
    message->wall_ns = a->master->now.wall;
}

// A single master does this too, for the tasks from the time when it had standbys.
static void renew_lease(const struct agent *a, Meseta__Link__ToAgent *message)
{
    if (a->channel == NULL || a->channel->lease_from_ns == 0)
        return;
    int64_t ns = LEASE_PINGS * a->master->options.agent_ping_timeout_ns;
    message->has_lease_from_ns = message->has_lease_ns = true;
    message->lease_from_ns = a->channel->lease_from_ns;
    message->lease_ns = ns < LEASE_MAX_S * NS_PER_S ? ns : LEASE_MAX_S * NS_PER_S;
}

static void on_ping_due(struct timer *timer, struct instant now)
{
    struct agent *a = CONTAINER_OF(timer, struct agent, ping);
    CHECK(a->magic == AGENT_MAGIC);
    struct master *m = a->master;
    if (a->marking)
        return;
    int64_t waited = time_listened(now) - a->ping_armed, most = m->options.agent_ping_timeout_ns;
    if (a->ping_open)
        a->silence_ns = time_add(a->silence_ns, waited < most ? waited : most);
    if (a->silence_ns >= silence_max_ns(m))
        master_removal_schedule(m, a->id, "health check timed out");
    else if (a->channel == NULL && time_to_return_ns(a) <= 0)
        master_removal_schedule(m, a->id, "agent did not reregister in time after disconnecting");
    Meseta__Link__ToAgent *ping = master_make_to_agent(m->scratch, TO_AGENT(PING));
    tell_time(a, ping);
    renew_lease(a, ping);
    master_agent_send(a, ping);
    await_answer(a);
    arm_ping(a);
}

// ---- life ----

void master_agent_describe(struct agent *a, const Meseta__Link__AgentDescription *description)
{
    struct master *m = a->master;
    master_before_agent(a);
    if (a->pid != NULL && map_get(&m->agents_by_pid, a->pid) == a)
        map_remove(&m->agents_by_pid, a->pid);
    struct arena *old = a->arena;
    struct shared_description *old_shared = a->shared;
    a->shared = master_description_hold(m, description);
    const Meseta__Link__AgentDescription *shared = master_description_parts(a->shared);
    Mesos__V1__AgentInfo info = *description->info;
    info.n_resources = 0;
    info.resources = NULL;
    // A trial copy gives the exact arena size. That saves memory with many agents.
    size_t before = arena_size(m->scratch);
    WIRE_COPY(m->scratch, Mesos__V1__AgentInfo, &info);
    size_t size = arena_size(m->scratch) - before + sizeof(Mesos__V1__AgentID) + strlen(a->id) +
                  strlen(description->pid) + 4 * (size_t)ARENA_ALIGNMENT;
    struct arena *arena = arena_new(size, 0);
    a->arena = arena;
    a->info = WIRE_COPY(arena, Mesos__V1__AgentInfo, &info);
    a->info->id = master_make_agent_id(arena, a->id);
    a->info->n_resources = shared->info->n_resources;
    a->info->resources = shared->info->resources;
    mem_free(a->labeled);
    a->labeled = master_labels_apply(m, a->info);
    a->version = shared->version;
    a->runs_oci = description->runs_oci;
    a->has_bridge = description->has_bridge;
    a->has_overlay = description->has_overlay;
    a->shares_gpus = description->shares_gpus;
    master_ids_learn(a, description);
    a->gives_receipts = description->gives_receipts;
    if (description->has_rebooted) {
        a->rebooted_at = m->now.wall;
        a->was_cleaned_up = description->was_cleaned_up;
    }
    a->reports_troubles = description->reports_troubles;
    a->pid = arena_strdup(arena, description->pid);
    a->capability_count = shared->n_capabilities;
    a->capabilities = shared->capabilities;
    map_put(&m->agents_by_pid, a->pid, a);
    arena_free(old);
    master_description_drop(m, old_shared);
}

struct agent *master_agent_add(struct master *m, const Meseta__Link__AgentDescription *description,
                               const char *id, struct resources *total)
{
    struct agent *a = mem_zalloc(sizeof(*a));
    a->magic = AGENT_MAGIC;
    a->master = m;
    a->id = mem_strdup(id);
    list_init(&a->tasks);
    list_init(&a->executors);
    list_init(&a->offers);
    list_init(&a->unavailable);
    list_init(&a->operations);
    a->used = resources_new();
    a->offered = resources_new();
    a->ping.run = on_ping_due;
    a->registered = m->now.wall;
    a->seen = m->snapshot;
    master_agent_describe(a, description);
    a->total = resources_share(total);
    CHECK(map_put(&m->agents, a->id, a) == NULL);
    map_remove(&m->removed, a->id);
    return a;
}

void master_agent_free(struct agent *a)
{
    CHECK(a->magic == AGENT_MAGIC);
    master_inverse_free(a);
    MAP_FOREACH (&a->uses, entry)
        use_free(entry->value);
    map_free(&a->uses);
    resources_unshare(a->total);
    resources_free(a->used);
    resources_free(a->offered);
    arena_free(a->arena);
    mem_free(a->labeled);
    master_description_drop(a->master, a->shared);
    mem_free(a->obstacle);
    mem_free(a->gpus);
    mem_free(a->probed);
    mem_free(a->id);
    a->magic = 0;
    mem_free(a);
}

void master_agent_set_obstacle(struct agent *a, unsigned cause, const char *text)
{
    mem_free(a->obstacle);
    a->obstacle = mem_strdup(text);
    a->obstacle_cause = text != NULL ? code_of_number(cause) : CODE_NONE;
}

void master_agent_connect(struct agent *a, struct master_channel *channel,
                          const Meseta__Link__AgentDescription *description)
{
    struct master *m = a->master;
    if (a->channel != NULL && a->channel != channel) {
        struct master_channel *old = a->channel;
        old->agent = NULL;
        a->channel = NULL;
        master_ids_drop_messages(a);
        master_admission_forget_channel(old);
        m->ops->close_agent(m->ctx, old);
        master_troubles_lose_link(a);
    }
    a->channel = channel;
    a->channel_number = channel->number;
    channel->agent = a;
    a->silence_ns = 0;
    master_removal_cancel(m, a->id, "it reregistered");
    master_before_agent(a);
    master_agent_set_obstacle(a, description->obstacle_cause, description->obstacle);
    if (a->obstacle != NULL)
        master_agent_deactivate(a);
    else
        master_agent_activate(a);
}

void master_agent_rescind_offers(struct agent *a)
{
    LIST_FOREACH (&a->offers, struct offer, by_agent, o)
        master_offer_rescind(o);
}

void master_agent_withhold(struct agent *a, const char *parts)
{
    struct allocator *allocator = a->master->allocator;
    if (text_is_equal(allocator_withheld(allocator, a->id), parts))
        return;
    master_before_agent(a);
    a->broken_parts = (uint16_t)((a->broken_parts & AGENT_PARTS_PROBED) |
                                 (broken_parts_read(parts) & ~(unsigned)AGENT_PARTS_PROBED));
    master_agent_rescind_offers(a);
    allocator_withhold(allocator, a->id, parts);
    // A framework may have declined the agent because of a part that works again.
    allocator_forget_filters(allocator, a->id);
}

void master_agent_activate(struct agent *a)
{
    if (a->active || a->channel == NULL || a->obstacle != NULL || master_agent_is_deactivated(a))
        return;
    if (a->silence == SILENCE_PRESUMED_DEAD)
        return;
    master_before_agent(a);
    a->active = true;
    allocator_activate_agent(a->master->allocator, a->id);
}

void master_agent_deactivate(struct agent *a)
{
    master_before_agent(a);
    if (a->active) {
        a->active = false;
        allocator_deactivate_agent(a->master->allocator, a->id);
    }
    master_inverse_rescind(a);
    master_agent_rescind_offers(a);
}

static bool has_checkpoint(const struct framework *f)
{
    return f->info->has_checkpoint && f->info->checkpoint;
}

// Tasks of frameworks without checkpointing are lost when the link breaks: usually the agent has
// exited, and they with it. If the agent returns with such a task, it is added again.
static void lose_volatile_tasks(struct agent *a)
{
    struct master *m = a->master;
    const char *text = arena_printf(m->scratch, "Agent %s disconnected", a->info->hostname);
    LIST_FOREACH (&a->tasks, struct task, by_agent, t) {
        struct framework *f = t->framework;
        if (has_checkpoint(f) || !master_task_state_counts(t->state))
            continue;
        Mesos__V1__TaskStatus *status =
            master_make_task_status(t, STATE(LOST), REASON(AGENT_DISCONNECTED), text);
        master_task_update(t, status, STATE(LOST));
        master_task_finish(t);
        master_framework_send_update(f, status);
    }
    LIST_FOREACH (&a->executors, struct executor, by_agent, e) {
        if (!has_checkpoint(e->framework))
            master_executor_remove(e, true);
    }
}

void master_agent_detach(struct agent *a)
{
    log_info("Agent %s at %s (%s) disconnected", a->id, a->pid, a->info->hostname);
    if (a->channel != NULL)
        a->channel->agent = NULL;
    a->channel = NULL;
    master_ids_drop_messages(a);
    a->disconnected = time_listened(a->master->now);
    // A disconnected agent counts as not answering pings.
    await_answer(a);
    if (a->master->options.agent_reregister_timeout_ns < a->master->options.agent_ping_timeout_ns)
        arm_ping(a);
    master_agent_deactivate(a);
    master_orders_lose_agent(a);
    master_troubles_lose_link(a);
}

static void disconnect(struct agent *a)
{
    master_agent_detach(a);
    lose_volatile_tasks(a);
}

void master_send_registered(struct agent *a, bool again)
{
    struct master *m = a->master;
    Meseta__Link__ToAgent *message =
        master_make_to_agent(m->scratch, again ? TO_AGENT(REREGISTERED) : TO_AGENT(REGISTERED));
    Meseta__Link__ToAgent__Registered *registered =
        WIRE_NEW(m->scratch, Meseta__Link__ToAgent__Registered, meseta__link__to_agent__registered);
    if (a->is_mesos != a->channel->is_mesos)
        master_before_agent(a);
    a->is_mesos = a->channel->is_mesos;
    registered->agent_id = master_make_agent_id(m->scratch, a->id);
    registered->master_info = m->info;
    registered->ping_timeout_total_ns = silence_max_ns(m);
    registered->has_takes_troubles = registered->takes_troubles = a->reports_troubles;
    registered->has_takes_gpus = registered->takes_gpus = a->reports_troubles;
    registered->has_takes_overlay = registered->takes_overlay = a->has_overlay;
    registered->has_takes_probes = registered->takes_probes = a->has_bridge;
    master_gpus_take(a, NULL);
    message->registered = registered;
    tell_time(a, message);
    renew_lease(a, message);
    master_agent_send(a, message);
    // The agent has just been heard from, so the first ping can wait a full interval.
    note_heard(a);
    arm_ping(a);
}

static Mesos__V1__TaskState removed_state(enum agent_removal how, bool is_aware)
{
    if (!is_aware || how == AGENT_LEFT || how == AGENT_DOWN)
        return STATE(LOST);
    return how == AGENT_GONE ? STATE(GONE_BY_OPERATOR) : STATE(UNREACHABLE);
}

// Ends each task of the agent, or makes it unreachable, and tells its framework.
static void remove_tasks(struct agent *a, enum agent_removal how, const char *message,
                         int64_t since_ns)
{
    struct master *m = a->master;
    LIST_FOREACH (&a->tasks, struct task, by_agent, t) {
        struct framework *f = t->framework;
        Mesos__V1__TaskState state =
            removed_state(how, FRAMEWORK_HAS(f->capabilities, PARTITION_AWARE));
        int reason = state == STATE(GONE_BY_OPERATOR) ? REASON(AGENT_REMOVED_BY_OPERATOR)
                                                      : REASON(AGENT_REMOVED);
        Mesos__V1__TaskStatus *status = master_make_task_status(t, state, reason, message);
        if (how == AGENT_UNREACHABLE) {
            status->unreachable_time =
                WIRE_NEW(m->scratch, Mesos__V1__TimeInfo, mesos__v1__time_info);
            status->unreachable_time->nanoseconds = since_ns;
        }
        master_task_update(t, status, state);
        if (how == AGENT_UNREACHABLE)
            master_task_make_unreachable(t);
        else
            master_task_finish(t);
        master_framework_send_update(f, status);
    }
}

// Detaches the channel. It stays open after a SHUTDOWN, so that the agent can read the message.
static void leave_channel(struct agent *a, enum agent_removal how, const char *message)
{
    struct master *m = a->master;
    struct master_channel *channel = a->channel;
    if (channel == NULL)
        return;
    a->channel = NULL;
    master_ids_drop_messages(a);
    channel->agent = NULL;
    if (how == AGENT_GONE || how == AGENT_DOWN) {
        master_channel_send_shutdown(m, channel, message, how == AGENT_GONE);
        return;
    }
    master_admission_forget_channel(channel);
    m->ops->close_agent(m->ctx, channel);
}

void master_agent_remove(struct agent *a, enum agent_removal how, const char *message,
                         int64_t since_ns)
{
    struct master *m = a->master;
    log_info("Removing agent %s at %s (%s): %s", a->id, a->pid, a->info->hostname, message);
    master_count(m, COUNT_SLAVE_REMOVALS);
    master_before_agent(a);
    a->leaving = true;
    master_troubles_forget_agent(a);
    master_orders_lose_agent(a);
    master_agent_deactivate(a);
    if (how == AGENT_UNREACHABLE)
        master_operations_tell(a, OPERATION_STATE(UNREACHABLE), "Agent was marked unreachable");
    else if (how == AGENT_GONE)
        master_operations_tell(a, OPERATION_STATE(GONE_BY_OPERATOR), "Agent has been marked gone");
    master_operations_give_up(a);
    const char *text =
        how == AGENT_LEFT || how == AGENT_DOWN
            ? arena_printf(m->scratch, "Agent %s removed: %s", a->info->hostname, message)
            : message;
    remove_tasks(a, how, text, since_ns);
    // An agent that cannot be told to shut down keeps its tasks running.
    bool is_listening = a->channel != NULL && a->silence_ns == 0;
    if (how == AGENT_LEFT || (how == AGENT_DOWN && is_listening))
        master_note_removed(m, a->id);
    while (!list_is_empty(&a->executors))
        master_executor_remove(LIST_ENTRY(a->executors.next, struct executor, by_agent), true);
    CHECK(a->uses.count == 0);
    allocator_remove_agent(m->allocator, a->id);
    timer_cancel(&m->timers, &a->ping);
    master_removal_cancel(m, a->id, "it is removed");
    map_remove(&m->agents, a->id);
    master_claims_drop(a);
    m->recent_agent = NULL;
    if (map_get(&m->agents_by_pid, a->pid) == a)
        map_remove(&m->agents_by_pid, a->pid);
    leave_channel(a, how, message);
    master_notice_agent(a, NOTICE_AGENT_REMOVED);
    MAP_FOREACH (&m->frameworks, entry)
        master_framework_send_failure(entry->value, a->id, NULL, NULL);
    master_agent_free(a);
}

// ---- inputs ----

static void executor_message(struct agent *a, Meseta__Link__ToMaster__ExecutorMessage *message)
{
    struct master *m = a->master;
    master_count(m, COUNT_MESSAGES_EXECUTOR_TO_FRAMEWORK);
    struct framework *f = master_framework(m, message->framework_id->value);
    if (f == NULL || f->subscriber == NULL) {
        log_warning("Not forwarding a message of executor '%s' of framework %s on agent %s: the "
                    "framework is %s",
                    message->executor_id->value, message->framework_id->value, a->id,
                    f == NULL ? "unknown" : "disconnected");
        master_count(m, COUNT_INVALID_EXECUTOR_TO_FRAMEWORK);
        return;
    }
    Mesos__V1__Scheduler__Event *event = master_make_event(m->scratch, EVENT(MESSAGE));
    event->message = WIRE_NEW(m->scratch, Mesos__V1__Scheduler__Event__Message,
                              mesos__v1__scheduler__event__message);
    event->message->agent_id = master_make_agent_id(m->scratch, a->id);
    event->message->executor_id = message->executor_id;
    event->message->data = message->data;
    master_framework_send(f, event);
    master_count(m, COUNT_VALID_EXECUTOR_TO_FRAMEWORK);
}

static void executor_exited(struct agent *a, Meseta__Link__ToMaster__ExecutorExited *message)
{
    struct master *m = a->master;
    master_count(m, COUNT_MESSAGES_EXITED_EXECUTOR);
    const char *executor_id = message->executor_id->value;
    struct framework *f = master_framework(m, message->framework_id->value);
    struct executor *e =
        f != NULL ? master_agent_find_instance(a, f, executor_id, message->instance) : NULL;
    if (e == NULL) {
        log_info("Ignoring unknown exited executor '%s' of framework %s on agent %s", executor_id,
                 message->framework_id->value, a->id);
        return;
    }
    master_orders_executor_ended(e);
    master_executor_remove(e, true);
    master_framework_send_failure(f, a->id, executor_id, &message->status);
}

// Returns the agent's total with the new estimate of revocable resources, raised to what tasks
// already use. Returns NULL if the estimate is invalid.
static struct resources *oversubscribed_total(const struct agent *a,
                                              const Meseta__Link__ToMaster__UpdateAgent *message)
{
    struct error err;
    AUTO_RESOURCES struct resources *estimate = NULL;
    if (resources_from_proto(message->oversubscribed, message->n_oversubscribed, &estimate, &err) <
        0) {
        log_warning("Ignoring oversubscribed resources of agent %s: %s", a->id, err.text);
        return NULL;
    }
    AUTO_RESOURCES struct resources *firm = resources_non_revocable(estimate);
    if (!resources_is_empty(firm)) {
        log_warning("Ignoring oversubscribed resources of agent %s: some are not revocable", a->id);
        return NULL;
    }
    AUTO_RESOURCES struct resources *used = resources_revocable(a->used);
    resources_unallocate(used);
    resources_subtract_available(used, estimate);
    struct resources *total = resources_non_revocable(a->total);
    resources_add(total, estimate);
    resources_add(total, used);
    return total;
}

static void update_oversubscribed(struct agent *a, Meseta__Link__ToMaster__UpdateAgent *message)
{
    struct resources *total = oversubscribed_total(a, message);
    if (total == NULL)
        return;
    log_info("Agent %s oversubscribes anew", a->id);
    LIST_FOREACH (&a->offers, struct offer, by_agent, o) {
        AUTO_RESOURCES struct resources *revocable = resources_revocable(o->resources);
        if (!resources_is_empty(revocable))
            master_offer_rescind(o);
    }
    master_agent_set_total(a, total);
    allocator_update_agent(a->master->allocator, a->id, a->total);
}

static void update_agent(struct agent *a, Meseta__Link__ToMaster__UpdateAgent *message)
{
    struct master *m = a->master;
    master_count(m, COUNT_MESSAGES_UPDATE_SLAVE);
    if (message->has_is_oversubscribed && message->is_oversubscribed) {
        update_oversubscribed(a, message);
        return;
    }
    struct error err;
    struct resources *total;
    if (resources_from_proto(message->resources, message->n_resources, &total, &err) < 0) {
        log_warning("Ignoring new resources of agent %s: %s", a->id, err.text);
        return;
    }
    AUTO_RESOURCES struct resources *used = resources_unallocated(a->used);
    if (!resources_covers(total, used)) {
        log_warning("Ignoring new resources of agent %s: they are less than what is in use", a->id);
        resources_free(total);
        return;
    }
    master_agent_rescind_offers(a);
    master_agent_set_total(a, total);
    allocator_update_agent(m->allocator, a->id, a->total);
}

static void obstacle(struct agent *a, const Meseta__Link__ToMaster__Obstacle *message)
{
    master_before_agent(a);
    master_agent_set_obstacle(a, message->cause, message->text);
    if (a->obstacle != NULL) {
        log_warning("Agent %s (%s) is offered to nobody, since it can start no task: %s", a->id,
                    a->info->hostname, a->obstacle);
        master_agent_deactivate(a);
    } else {
        log_info("Agent %s (%s) can start tasks again", a->id, a->info->hostname);
        master_agent_activate(a);
    }
}

uint64_t master_number_link(struct master *m)
{
    return ++m->channel_count;
}

void master_agent_message(struct master *m, struct master_channel *channel,
                          Meseta__Link__ToMaster *message, struct instant now)
{
    master_enter(m, now);
    if (channel->number == 0)
        channel->number = master_number_link(m);
    if (message->has_lease_from_ns)
        channel->lease_from_ns = message->lease_from_ns;
    struct agent *a = channel->agent;
    if (message->type == TO_MASTER(REGISTER) && message->register_ != NULL) {
        master_agent_register(m, channel, message->register_);
        return;
    }
    if (message->type == TO_MASTER(REREGISTER) && message->reregister != NULL) {
        master_agent_reregister(m, channel, message);
        return;
    }
    if (a == NULL) {
        log_warning("Ignoring a message of type %d from an agent that is not registered",
                    (int)message->type);
        master_count(m, COUNT_DROPPED_MESSAGES);
        return;
    }
    CHECK(a->magic == AGENT_MAGIC && a->channel == channel);
    note_heard(a);
    if (message->has_challenge)
        master_contest_take_answer(a, message->challenge);
    if (message->has_generation)
        master_generation_take(a, message->generation);
    if (message->type == TO_MASTER(PONG))
        return;
    if (message->type == TO_MASTER(STATUS_UPDATE) && message->status_update != NULL) {
        master_agent_status_update(a, message->status_update);
    } else if (message->type == TO_MASTER(EXECUTOR_MESSAGE) && message->executor_message != NULL) {
        executor_message(a, message->executor_message);
    } else if (message->type == TO_MASTER(EXECUTOR_EXITED) && message->executor_exited != NULL) {
        executor_exited(a, message->executor_exited);
    } else if (message->type == TO_MASTER(UPDATE_AGENT) && message->update_agent != NULL) {
        update_agent(a, message->update_agent);
    } else if (message->type == TO_MASTER(OPERATION_STATUS) && message->operation_status != NULL) {
        master_agent_operation_status(a, message->operation_status);
    } else if (message->type == TO_MASTER(OBSTACLE) && message->obstacle != NULL) {
        obstacle(a, message->obstacle);
    } else if (message->type == TO_MASTER(BROKEN_PARTS)) {
        master_agent_withhold(a, message->broken_parts);
    } else if (message->type == TO_MASTER(GPUS)) {
        master_gpus_take(a, message->gpus);
    } else if (message->type == TO_MASTER(OVERLAY) && message->overlay != NULL) {
        master_overlay_take(a, message->overlay);
    } else if (message->type == TO_MASTER(PROBE) && message->probe != NULL) {
        master_probes_take(a, message->probe);
    } else if (message->type == TO_MASTER(RECEIPT) && message->receipt != NULL) {
        master_orders_take_receipt(a, message->receipt->framework_id->value);
    } else if (message->type == TO_MASTER(TROUBLES) && message->has_troubles) {
        master_troubles_take_agents(a, &message->troubles);
    } else if (message->type == TO_MASTER(UNREGISTER)) {
        master_count(m, COUNT_MESSAGES_UNREGISTER_SLAVE);
        master_count(m, COUNT_SLAVE_REMOVALS_UNREGISTERED);
        master_registry_forget_agent(m, a->id);
        master_agent_remove(a, AGENT_LEFT, "the agent unregistered", 0);
    } else {
        log_warning("Dropping a message of type %d from agent %s", (int)message->type, a->id);
        master_count(m, COUNT_DROPPED_MESSAGES);
    }
}

struct arena *master_agent_message_in(struct master *m, struct master_channel *channel,
                                      Meseta__Link__ToMaster *message, struct arena *arena,
                                      struct instant now)
{
    m->lent = arena;
    master_agent_message(m, channel, message, now);
    return TAKE_PTR(m->lent);
}

void master_channel_closed(struct master *m, struct master_channel *channel, struct instant now)
{
    master_enter(m, now);
    master_admission_forget_channel(channel);
    if (channel->agent != NULL)
        disconnect(channel->agent);
}
