// SPDX-License-Identifier: Apache-2.0
//
// Admits agents and marks them unreachable. Each change is written to the registry first, and takes
// effect here once it is durable.
//
// Keys: "agents/<id>" and "unreachable/<id>" (proto/registry.proto).

#include <inttypes.h>
#include <string.h>

#include "base/codes.h"
#include "master/internal.h"
#include "master/labels.h"
#include "model/trouble_machine.h"

enum admission_kind { ADMIT_NEW, ADMIT_AGAIN, UPDATE_KNOWN, MARK_UNREACHABLE };

// A pending registry write about one agent.
struct admission {
    struct write write;
    struct master *master;
    enum admission_kind kind;
    struct master_channel *channel; // NULL if the link broke, or for MARK_UNREACHABLE
    struct arena *arena;            // of the message
    Meseta__Link__ToMaster *message;
    struct resources *total; // the agent's resources; NULL for MARK_UNREACHABLE
    char *agent_id;
    const char *reason; // for marking; a string constant
    int64_t since_ns;
};

// Updates the number of pending writes about the agent.
static void count_writes(struct master *m, const char *agent_id, int change)
{
    uintptr_t count = (uintptr_t)map_get(&m->writing, agent_id) + (uintptr_t)change;
    if (count == 0)
        map_remove(&m->writing, agent_id);
    else
        map_put(&m->writing, agent_id, (void *)count);
}

static void free_admission(struct write *write)
{
    struct admission *admission = CONTAINER_OF(write, struct admission, write);
    count_writes(admission->master, admission->agent_id, -1);
    if (admission->channel != NULL)
        admission->channel->admission = NULL;
    arena_free(admission->arena);
    resources_free(admission->total);
    mem_free(admission->agent_id);
    mem_free(admission);
}

void master_admission_forget_channel(struct master_channel *channel)
{
    master_contest_drop(channel);
    if (channel->admission == NULL)
        return;
    channel->admission->channel = NULL;
    channel->admission = NULL;
}

// ---- the registry ----

static const char *agent_key(struct master *m, const char *id)
{
    return arena_printf(m->scratch, "agents/%s", id);
}

static const char *unreachable_key(struct master *m, const char *id)
{
    return arena_printf(m->scratch, "unreachable/%s", id);
}

void master_registry_forget_agent(struct master *m, const char *id)
{
    struct master_item items[3] = {{.key = NULL}};
    size_t count = 0;
    // A pending write may be creating that entry.
    if (map_has(&m->unreachable, id) || map_has(&m->writing, id))
        items[count++].key = unreachable_key(m, id);
    if (map_has(&m->deactivations, id))
        items[count++].key = master_deactivation_key(m, id);
    master_deactivation_drop(m, id);
    master_owner_forget(m, id);
    master_generation_forget(m, id);
    items[count++].key = agent_key(m, id);
    m->ops->apply(m->ctx, items, count, 0);
}

size_t master_registry_gone_items(struct master *m, const char *id, int64_t since_ns,
                                  struct master_item ret_items[4])
{
    Mesos__V1__TimeInfo time = MESOS__V1__TIME_INFO__INIT;
    time.nanoseconds = since_ns;
    ret_items[0] = (struct master_item){.key = agent_key(m, id)};
    ret_items[1] = (struct master_item){.key = unreachable_key(m, id)};
    ret_items[2] = master_item_put(m, arena_printf(m->scratch, "gone/%s", id), &time.base);
    ret_items[3] = (struct master_item){.key = master_deactivation_key(m, id)};
    return map_has(&m->deactivations, id) ? 4 : 3;
}

static void on_durable(struct write *write);

static struct admission *begin(struct master *m, enum admission_kind kind, const char *agent_id,
                               struct master_channel *channel,
                               const Meseta__Link__ToMaster *message)
{
    struct admission *admission = mem_zalloc(sizeof(*admission));
    admission->master = m;
    admission->write.on_durable = on_durable;
    admission->write.release = free_admission;
    admission->kind = kind;
    admission->agent_id = mem_strdup(agent_id);
    count_writes(m, agent_id, 1);
    admission->channel = channel;
    if (channel != NULL) {
        channel->admission = admission;
        master_owner_set(m, agent_id, channel->machine);
    }
    if (message != NULL && m->lent != NULL) {
        admission->arena = TAKE_PTR(m->lent);
        admission->message = arena_dup(admission->arena, message, sizeof(*message));
    } else if (message != NULL) {
        admission->arena = arena_new(1024, 0);
        admission->message = WIRE_COPY(admission->arena, Meseta__Link__ToMaster, message);
    }
    return admission;
}

enum { AGENT_ITEMS = 2 };

// Builds the batch that admits an agent. Returns -E2BIG if its AgentInfo is too large to store.
static int make_agent_items(struct master *m, const char *id, const Mesos__V1__AgentInfo *info,
                            struct master_item ret_items[AGENT_ITEMS], struct error *err)
{
    Mesos__V1__AgentInfo named = *info;
    named.id = master_make_agent_id(m->scratch, id);
    ret_items[0] = master_generation_add(m, master_item_put(m, agent_key(m, id), &named.base), id);
    ret_items[1] = (struct master_item){.key = unreachable_key(m, id)};
    if (master_check_batch(ret_items, AGENT_ITEMS, NULL) == 0)
        return 0;
    return error_set(err, -E2BIG,
                     "its attributes and resources take %zu bytes, more than the registry has room "
                     "for (%d KiB)",
                     ret_items[0].size, MASTER_BATCH_SIZE_MAX / 1024);
}

bool master_registry_renew_agent(const struct agent *a)
{
    struct master *m = a->master;
    struct master_item items[AGENT_ITEMS];
    const Mesos__V1__AgentInfo own = master_labels_strip(a->info, a->labeled);
    if (map_has(&m->writing, a->id) || make_agent_items(m, a->id, &own, items, NULL) < 0)
        return false;
    items[0] = master_owner_add(m, items[0], master_agent_owner(m, a->id));
    m->ops->apply(m->ctx, items, 1, 0);
    return true;
}

static void refuse_for(struct master *m, struct master_channel *channel,
                       const Meseta__Link__AgentDescription *description, enum code cause,
                       const char *text)
{
    log_warning("Refusing agent at %s (%s): %s", description->pid, description->info->hostname,
                text);
    Meseta__Link__ToAgent *message = master_make_to_agent(m->scratch, TO_AGENT(REFUSED));
    message->refused =
        WIRE_NEW(m->scratch, Meseta__Link__ToAgent__Refused, meseta__link__to_agent__refused);
    message->refused->message = arena_strdup(m->scratch, text);
    message->refused->has_cause = true;
    message->refused->cause = cause;
    m->ops->send_agent(m->ctx, channel, message);
}

static void refuse(struct master *m, struct master_channel *channel,
                   const Meseta__Link__AgentDescription *description, const char *text)
{
    refuse_for(m, channel, description, CODE_OTHER, text);
}

// ---- registration ----

// Removes the agent that had this address before. It must have lost its state, or it would have
// come back under its own id. Another machine's agent stays, since an address is only a claim.
static void replace_at(struct master *m, const char *pid, const char *id)
{
    struct agent *old = map_get(&m->agents_by_pid, pid);
    if (old == NULL || strcmp(old->id, id) == 0)
        return;
    if (master_owner_is_other(m, old->id, master_agent_owner(m, id)))
        return;
    master_count(m, COUNT_SLAVE_REMOVALS_REGISTERED);
    master_registry_forget_agent(m, old->id);
    master_agent_remove(old, AGENT_LEFT, AGENT_REPLACED_TEXT, 0);
}

// Returns an unused id. Agents may bring ids from an earlier master with the same master id.
static const char *make_id(struct master *m)
{
    const char *id;
    do
        id = arena_printf(m->scratch, "%s-S%" PRIu64, m->id, m->next_agent++);
    while (map_has(&m->agents, id) || map_has(&m->recovered, id) || map_has(&m->unreachable, id) ||
           map_has(&m->gone, id) || map_has(&m->writing, id));
    return id;
}

void master_agent_register(struct master *m, struct master_channel *channel,
                           Meseta__Link__ToMaster__Register *message)
{
    master_count(m, COUNT_MESSAGES_REGISTER_SLAVE);
    Meseta__Link__AgentDescription *description = message->agent;
    if (channel->admission != NULL)
        return; // a retry; the first attempt is still being written
    if (channel->agent != NULL) {
        log_info("Agent %s already registered, resending acknowledgement", channel->agent->id);
        master_send_registered(channel->agent, false);
        return;
    }
    struct error err;
    AUTO_RESOURCES struct resources *total = NULL;
    if (master_check_description(m, channel->principal, description,
                                 message->checkpointed_resources, message->n_checkpointed_resources,
                                 &total, &err) < 0) {
        refuse(m, channel, description, err.text);
        return;
    }
    if (master_machine_is_down(m, description)) {
        refuse_for(m, channel, description, CODE_MACHINE_DOWN, REFUSAL_OF_MAINTENANCE);
        return;
    }
    if (master_contest_begin(m, channel, description))
        return;
    const char *id = make_id(m);
    struct master_item items[AGENT_ITEMS];
    if (make_agent_items(m, id, description->info, items, &err) < 0) {
        refuse(m, channel, description, err.text);
        return;
    }
    master_owner_set(m, id, channel->machine);
    replace_at(m, description->pid, id);
    log_info("Registering agent at %s (%s) with id %s", description->pid,
             description->info->hostname, id);
    Meseta__Link__ToMaster whole = MESETA__LINK__TO_MASTER__INIT;
    whole.type = TO_MASTER(REGISTER);
    whole.register_ = message;
    struct admission *admission = begin(m, ADMIT_NEW, id, channel, &whole);
    admission->total = TAKE_PTR(total);
    items[0] = master_owner_add(m, items[0], channel->machine);
    master_write(m, &admission->write, items, AGENT_ITEMS);
}

static void admit_new(struct admission *admission)
{
    struct master *m = admission->master;
    if (admission->channel == NULL) {
        // The agent never learned its id and will register again.
        master_registry_forget_agent(m, admission->agent_id);
        return;
    }
    struct master_channel *channel = admission->channel;
    const Meseta__Link__AgentDescription *description = admission->message->register_->agent;
    if (master_machine_is_down(m, description)) {
        master_registry_forget_agent(m, admission->agent_id);
        refuse_for(m, channel, description, CODE_MACHINE_DOWN, REFUSAL_OF_MAINTENANCE);
        return;
    }
    if (master_contest_begin(m, channel, description)) {
        master_registry_forget_agent(m, admission->agent_id);
        return;
    }
    // Another attempt of the same agent may have been admitted meanwhile, over a stalled link.
    replace_at(m, description->pid, admission->agent_id);
    struct agent *a =
        master_agent_add(m, description, admission->agent_id, TAKE_PTR(admission->total));
    allocator_add_agent(m->allocator, a->id, a->total, NULL, 0);
    allocator_set_agent_info(m->allocator, a->id, a->info);
    a->active = true; // a new id is not deactivated
    master_agent_connect(a, channel, description);
    master_claims_take(a, description);
    master_agent_withhold(a, description->broken_parts);
    master_absent_replace(a);
    master_agent_enter_maintenance(a);
    master_notice_agent(a, NOTICE_AGENT_ADDED);
    master_count(m, COUNT_SLAVE_REGISTRATIONS);
    log_info("Registered agent %s at %s (%s)", a->id, a->pid, a->info->hostname);
    master_send_registered(a, false);
}

// ---- reregistration ----

// Closes the channel if the agent has since been admitted over a newer link. The old message is
// stale: a task in it may have ended and been acknowledged. Returns whether it closed the channel.
static bool close_if_old(struct master *m, const struct agent *known,
                         struct master_channel *channel)
{
    if (known == NULL || channel->number >= known->channel_number)
        return false;
    log_info("Ignoring an older reregistration of agent %s", known->id);
    m->ops->close_agent(m->ctx, channel);
    return true;
}

// Adds an agent that is in the registry but not in m->agents. Takes ownership of `total`.
static void take_over(struct master *m, struct master_channel *channel,
                      Meseta__Link__ToMaster__Reregister *message, struct resources *total)
{
    const char *id = message->agent->info->id->value;
    replace_at(m, message->agent->pid, id);
    bool was_recovered = map_has(&m->recovered, id);
    bool was_unreachable = map_has(&m->unreachable, id);
    master_recovered_remove(m, id);
    master_unreachable_report_missing(m, message);
    master_unreachable_remove(m, id);
    struct agent *a = master_agent_add(m, message->agent, id, total);
    a->reregistered = m->now.wall;
    a->returned = m->now.mono;
    a->active = true;
    master_agent_set_obstacle(a, message->agent->obstacle_cause, message->agent->obstacle);
    a->channel = channel;
    a->channel_number = channel->number;
    channel->agent = a;
    master_claims_take(a, message->agent);
    master_count(m, COUNT_SLAVE_REREGISTRATIONS);
    master_agent_take_over(a, message, was_unreachable, was_recovered);
    master_agent_withhold(a, message->agent->broken_parts);
}

static bool was_sent_before(const Mesos__V1__AgentInfo *info, const Mesos__V1__AgentInfo *known,
                            const struct labeled *labeled)
{
    const Mesos__V1__AgentInfo before = master_labels_strip(known, labeled);
    return wire_is_equal(&before.base, &info->base);
}

// Whether the registry has exactly this AgentInfo and no write about it is pending. Such an agent
// is admitted without a write.
static bool is_registered_as(const struct master *m, const Mesos__V1__AgentInfo *info)
{
    const char *id = info->id->value;
    const struct recovered_agent *r = map_get(&m->recovered, id);
    return r != NULL && !r->marking && !map_has(&m->writing, id) && !map_has(&m->unreachable, id) &&
           was_sent_before(info, r->info, r->labeled);
}

// If the agent may not return under `id`, tells it to exit or to register anew, and returns true.
// `id` is "" for an invalid message, which the caller refuses.
static bool turn_away(struct master *m, struct master_channel *channel,
                      const Meseta__Link__AgentDescription *description, const char *id)
{
    const struct agent *known = master_agent(m, id);
    if (map_has(&m->gone, id)) {
        log_warning("Refusing agent %s at %s (%s): it is gone", id, description->pid,
                    description->info->hostname);
        master_channel_send_shutdown(m, channel, "Agent has been marked gone", true);
    } else if (*id != '\0' && master_machine_is_down(m, description)) {
        log_warning("Refusing agent %s at %s (%s): its machine is DOWN for maintenance", id,
                    description->pid, description->info->hostname);
        master_channel_send_shutdown(m, channel, "Machine is `DOWN`", false);
    } else if (known != NULL && channel->is_mesos &&
               master_agent_is_elsewhere(known, description)) {
        // It may be back from an agent of Meseta that chose another address. Its tasks must live.
        refuse(m, channel, description,
               arena_printf(m->scratch, "agent %s is registered at %s (%s)", id, known->pid,
                            known->info->hostname));
    } else if (known != NULL && master_agent_is_elsewhere(known, description)) {
        // Its work_dir was copied to another machine. The copy must get an id of its own.
        log_warning("Agent %s at %s (%s) attempted to reregister with different IP / hostname; "
                    "expected %s (%s); shutting it down",
                    id, description->pid, description->info->hostname, known->pid,
                    known->info->hostname);
        master_channel_send_shutdown(
            m, channel, "Agent attempted to reregister with different IP / hostname", false);
    } else {
        return false;
    }
    return true;
}

void master_agent_reregister(struct master *m, struct master_channel *channel,
                             Meseta__Link__ToMaster *message)
{
    master_count(m, COUNT_MESSAGES_REREGISTER_SLAVE);
    Meseta__Link__AgentDescription *description = message->reregister->agent;
    if (channel->admission != NULL)
        return;
    struct error err;
    AUTO_RESOURCES struct resources *total = NULL;
    int r = 0;
    if (description->info->id == NULL)
        r = error_set(&err, -EINVAL, "its id is missing");
    if (r == 0)
        r = validate_id(description->info->id->value, &err);
    if (r == 0 && channel->agent != NULL &&
        strcmp(channel->agent->id, description->info->id->value) != 0)
        r = error_set(&err, -EINVAL, "it was registered as %s before", channel->agent->id);
    if (r == 0 && master_owner_is_other(m, description->info->id->value, channel->machine))
        r = error_set(
            &err, -EACCES,
            "its id belongs to another machine of the cluster. Make the file meta/new_agent "
            "in this agent's --work_dir, or let its machine join under its former name");
    if (r == 0) {
        map_fetch_ahead(&m->recovered, description->info->id->value);
        map_fetch_ahead(&m->agents, description->info->id->value);
        map_fetch_ahead(&m->agents_by_pid, description->pid);
        r = master_check_description(m, channel->principal, description,
                                     message->reregister->checkpointed_resources,
                                     message->reregister->n_checkpointed_resources, &total, &err);
    }
    if (r == 0)
        master_agent_add_revocable(m, message->reregister, total);
    const char *id = r == 0 ? description->info->id->value : "";
    if (r == 0 && !map_has(&m->gone, id) && master_contest_begin(m, channel, description))
        return;
    if (r == 0 && !map_has(&m->gone, id) && master_machine_outlive_down(m, message->reregister)) {
        refuse(m, channel, description, "its machine is leaving the mode DOWN; try again");
        return;
    }
    if (turn_away(m, channel, description, id))
        return;
    struct agent *known = master_agent(m, id);
    if (r == 0 && close_if_old(m, known, channel))
        return;
    if (known != NULL && known->channel == channel && !known->marking && !channel->is_mesos) {
        // This is a retry. Its task list is older than the messages sent to the agent since, so
        // only the answer is repeated.
        log_info("Agent %s already reregistered, resending acknowledgement", known->id);
        master_send_registered(known, true);
        return;
    }
    if (r == 0)
        r = master_check_tasks(m, message->reregister, total, &err);
    if (r < 0) {
        refuse(m, channel, description, err.text);
        return;
    }
    if (map_has(&m->marking_gone, id) || (known != NULL && known->marking)) {
        refuse(m, channel, description, "it is being marked unreachable or gone; try again");
        return;
    }
    bool is_owned = channel->machine == NULL || master_agent_owner(m, id) != NULL; // else: write it
    if (known != NULL && is_owned &&
        was_sent_before(description->info, known->info, known->labeled)) {
        replace_at(m, description->pid, id);
        master_agent_connect(known, channel, description);
        master_agent_return(known, message->reregister);
        return;
    }
    if (known == NULL && is_owned && is_registered_as(m, description->info)) {
        take_over(m, channel, message->reregister, TAKE_PTR(total));
        return;
    }
    struct master_item items[AGENT_ITEMS];
    if (make_agent_items(m, id, description->info, items, &err) < 0) {
        refuse(m, channel, description, err.text);
        return;
    }
    if (!is_owned)
        master_labels_hand_over(m, id, channel->machine);
    struct admission *admission =
        begin(m, known != NULL ? UPDATE_KNOWN : ADMIT_AGAIN, id, channel, message);
    admission->total = TAKE_PTR(total);
    items[0] = master_owner_add(m, items[0], master_agent_owner(m, id));
    master_write(m, &admission->write, items, AGENT_ITEMS);
}

// The agent was written to the registry but not admitted. Wait for it as for a recovered agent. An
// unreachable agent stays unreachable until it returns.
static void await_return(struct master *m, const Mesos__V1__AgentInfo *info)
{
    const char *id = info->id->value;
    if (master_agent(m, id) == NULL && !map_has(&m->unreachable, id))
        master_recovered_add(m, info, m->options.agent_reregister_timeout_ns);
}

static void admit_again(struct admission *admission)
{
    struct master *m = admission->master;
    const char *id = admission->agent_id;
    Meseta__Link__ToMaster__Reregister *message = admission->message->reregister;
    struct agent *known = master_agent(m, id);
    if (admission->channel == NULL) {
        await_return(m, message->agent->info);
        return;
    }
    struct master_channel *channel = admission->channel;
    if (master_contest_begin(m, channel, message->agent)) {
        await_return(m, message->agent->info);
        return;
    }
    if (close_if_old(m, known, channel))
        return;
    if (master_machine_is_down(m, message->agent)) {
        master_channel_send_shutdown(m, channel, "Machine is `DOWN`", false);
        await_return(m, message->agent->info);
        return;
    }
    struct error err;
    // A known agent may have gained or lost tasks during the write, so its tasks are checked again.
    // For an unknown agent the first check still holds.
    bool may_differ = known != NULL || admission->kind != ADMIT_AGAIN;
    if ((may_differ && master_check_tasks(m, message, admission->total, &err) < 0) ||
        map_has(&m->marking_gone, id) || (known != NULL && known->marking)) {
        refuse(m, channel, message->agent, "its state changed meanwhile; try again");
        await_return(m, message->agent->info);
        return;
    }
    if (known != NULL) {
        replace_at(m, message->agent->pid, id);
        master_agent_connect(known, channel, message->agent);
        master_agent_return(known, message);
        return;
    }
    take_over(m, channel, message, TAKE_PTR(admission->total));
}

// ---- unreachable ----

// The registry entry of a registered or recovered agent. It points into the agent's record.
static Meseta__Registry__Unreachable describe_unreachable(const struct admission *admission)
{
    const struct agent *a = master_agent(admission->master, admission->agent_id);
    const struct recovered_agent *r = map_get(&admission->master->recovered, admission->agent_id);
    const Mesos__V1__AgentInfo *info = a != NULL ? a->info : r->info;
    Meseta__Registry__Unreachable entry = MESETA__REGISTRY__UNREACHABLE__INIT;
    entry.nanoseconds = admission->since_ns;
    entry.hostname = info->hostname;
    entry.has_port = true;
    entry.port = info->port;
    entry.pid = a != NULL ? (char *)(uintptr_t)a->pid : NULL;
    return entry;
}

static void write_unreachable(struct master *m, const char *id, const char *reason)
{
    struct admission *admission = begin(m, MARK_UNREACHABLE, id, NULL, NULL);
    admission->reason = reason;
    admission->since_ns = m->now.wall;
    Meseta__Registry__Unreachable entry = describe_unreachable(admission);
    const struct master_item item = master_item_put(m, unreachable_key(m, id), &entry.base);
    struct master_item items[] = {
        {.key = agent_key(m, id)},
        master_owner_add(m, master_generation_add(m, item, id), master_agent_owner(m, id)),
    };
    master_write(m, &admission->write, items, ARRAY_COUNT(items));
}

void master_agent_mark_unreachable(struct agent *a, const char *message)
{
    struct master *m = a->master;
    if (a->marking || map_has(&m->marking_gone, a->id))
        return;
    log_info("Marking agent %s (%s) unreachable: %s", a->id, a->info->hostname, message);
    a->marking = true;
    write_unreachable(m, a->id, message);
}

void master_recovered_mark_unreachable(struct recovered_agent *r, const char *reason)
{
    struct master *m = r->master;
    if (r->marking || map_has(&m->marking_gone, r->id))
        return;
    if (map_has(&m->writing, r->id)) {
        // The agent is reregistering right now.
        master_count(m, COUNT_SLAVE_UNREACHABLE_CANCELED);
        timer_set(&m->timers, &r->timeout, m->now.mono + NS_PER_S);
        return;
    }
    log_info("Marking agent %s (%s) unreachable: %s", r->id, r->info->hostname, reason);
    r->marking = true;
    write_unreachable(m, r->id, reason);
}

static void marked(struct admission *admission)
{
    struct master *m = admission->master;
    const char *id = admission->agent_id;
    struct agent *a = master_agent(m, id);
    if (a != NULL && a->marking) {
        master_count(m, COUNT_SLAVE_UNREACHABLE_COMPLETED);
        master_count(m, COUNT_SLAVE_REMOVALS_UNHEALTHY);
        Meseta__Registry__Unreachable entry = describe_unreachable(admission);
        master_unreachable_add(m, id, &entry);
        master_agent_remove(a, AGENT_UNREACHABLE, admission->reason, admission->since_ns);
        return;
    }
    if (a == NULL && map_has(&m->recovered, id)) {
        master_count(m, COUNT_SLAVE_UNREACHABLE_COMPLETED);
        master_count(m, COUNT_RECOVERY_SLAVE_REMOVALS);
        master_count(m, COUNT_SLAVE_REMOVALS_UNHEALTHY);
        master_count(m, COUNT_SLAVE_REMOVALS);
        Meseta__Registry__Unreachable described = describe_unreachable(admission);
        master_unreachable_add(m, id, &described);
        bool is_replaced = master_recovered_is_replaced(map_get(&m->recovered, id));
        master_recovered_remove(m, id);
        MAP_FOREACH (&m->frameworks, entry)
            master_framework_send_failure(entry->value, id, NULL, NULL);
        struct unreachable_agent *u = map_get(&m->unreachable, id);
        bool is_returning = (uintptr_t)map_get(&m->writing, id) > 1;
        if (!is_returning && (is_replaced || master_unreachable_is_down(m, u)))
            master_unreachable_give_up(m, u, is_replaced);
    }
}

static void on_durable(struct write *write)
{
    struct admission *admission = CONTAINER_OF(write, struct admission, write);
    if (admission->channel != NULL)
        admission->channel->admission = NULL;
    switch (admission->kind) {
    case ADMIT_NEW:
        admit_new(admission);
        break;
    case ADMIT_AGAIN:
    case UPDATE_KNOWN:
        admit_again(admission);
        break;
    case MARK_UNREACHABLE:
        marked(admission);
        break;
    }
    admission->channel = NULL;
}
