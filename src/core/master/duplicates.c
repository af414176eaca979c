// SPDX-License-Identifier: Apache-2.0
//
// Refuses the copy of a node. An agent claims three things that only one node may hold: its id, its
// persistent volumes, and in a secure cluster its node's key. If a connected agent holds one of
// them already, the new agent is either a copy, or the same node after a power cut that has left
// the old link open. The master tells these apart by a challenge, which only a live holder answers:
//
//   registration ──> contest ──the holder answers──> refused as a duplicate
//                       └──the holder's link ends, or stays silent──> the agent registers again
//
// A holder that is away cannot answer. For persistent volumes two recorded facts decide then. A
// copy has a lower generation than the original has told (generations.c). And a disk that was in
// use on other hardware may be a copy whatever its generation, so a person has to admit it.
//
// The duplicate stores the refusal on its own disk, and repeats it in each registration. So it
// stays out while the original reboots, and a new leader needs no record of it.

#include <inttypes.h>
#include <string.h>

#include "master/internal.h"
#include "master/labels.h"
#include "model/node_name.h"
#include "model/trouble.h"

#define POLL_NS (100 * NS_PER_MS)
// How long a holder may take to answer. Two live nodes seldom share an address or a boot id.
#define ALIKE_PATIENCE_NS (5 * NS_PER_S)
#define OTHER_PATIENCE_NS (15 * NS_PER_S)

// A registration that waits for a holder's answer, or that was refused as a duplicate.
struct contest {
    struct master *master;
    struct master_channel *channel; // of the new agent
    uint64_t challenge;             // as text, it is the key in master->contests
    char *name;                     // the new agent's host name and address
    char *holder_id;                // NULL: the agent was refused without a challenge
    bool is_holder_itself;          // the new agent has the holder's id and boot id
    uint64_t holder_link;           // the number of the link that carries the challenge
    char *original;                 // the holder's host name and address, once it has answered
    int64_t deadline;               // on the listening clock
    struct timer poll;
};

static const char *number_key(struct master *m, uint64_t number)
{
    return arena_printf(m->scratch, "%" PRIx64, number);
}

static const char *name_node(struct master *m, const char *hostname, const char *pid)
{
    const char *at = strchr(pid, '@');
    return arena_printf(m->scratch, "%.100s (%.60s)", hostname, at != NULL ? at + 1 : pid);
}

const char *master_name_agent(struct master *m, const char *id)
{
    const struct agent *a = master_agent(m, id);
    const struct recovered_agent *r = map_get(&m->recovered, id);
    const struct unreachable_agent *u = map_get(&m->unreachable, id);
    if (a != NULL)
        return name_node(m, master_node_name(a), a->pid);
    if (u != NULL && u->hostname != NULL && u->pid != NULL)
        return name_node(m, master_unreachable_name(m, u), u->pid);
    const char *name = r != NULL   ? node_name_of_agent(r->info)
                       : u != NULL ? master_unreachable_name(m, u)
                                   : NULL;
    return arena_printf(m->scratch, "%.100s", name != NULL ? name : id);
}

// ---- who holds what ----

static void drop_holder(struct map *holders, const char *key, const struct agent *a)
{
    if (map_get(holders, key) == a)
        map_remove(holders, key);
}

void master_claims_drop(struct agent *a)
{
    struct master *m = a->master;
    if (a->volumes_id != 0)
        drop_holder(&m->volume_holders, number_key(m, a->volumes_id), a);
    if (a->key_name != NULL)
        drop_holder(&m->key_holders, a->key_name, a);
}

void master_claims_take(struct agent *a, const Meseta__Link__AgentDescription *description)
{
    struct master *m = a->master;
    master_claims_drop(a);
    a->boot = description->boot;
    a->volumes_id = description->volumes_id;
    a->key_name = a->channel->machine;
    if (a->volumes_id != 0)
        map_put(&m->volume_holders, number_key(m, a->volumes_id), a);
    if (a->key_name != NULL)
        map_put(&m->key_holders, a->key_name, a);
}

// Whether the holder is connected, can answer a challenge, and is not this agent on an older link.
static bool is_rival(const struct agent *holder, const struct master_channel *channel,
                     const Meseta__Link__AgentDescription *description)
{
    if (holder == NULL || holder->channel == NULL || holder->channel == channel ||
        holder->boot == 0)
        return false;
    return holder->boot != description->boot || strcmp(holder->pid, description->pid) != 0;
}

static struct agent *find_rival(struct master *m, const struct master_channel *channel,
                                const Meseta__Link__AgentDescription *description)
{
    struct agent *holder = map_get(&m->volume_holders, number_key(m, description->volumes_id));
    if (is_rival(holder, channel, description))
        return holder;
    // One node may run several agents with its key.
    holder = channel->machine != NULL ? map_get(&m->key_holders, channel->machine) : NULL;
    if (is_rival(holder, channel, description) && holder->boot != description->boot)
        return holder;
    // In an open cluster, a copy at another address that shares only the id gets a new id.
    const Mesos__V1__AgentID *id = description->info->id;
    holder = id != NULL ? master_agent(m, id->value) : NULL;
    if (is_rival(holder, channel, description) && !master_agent_is_elsewhere(holder, description))
        return holder;
    return NULL;
}

// ---- contests ----

static void contest_free(struct contest *contest)
{
    contest->channel->contest = NULL;
    mem_free(contest->name);
    mem_free(contest->holder_id);
    mem_free(contest->original);
    mem_free(contest);
}

void master_contest_drop(struct master_channel *channel)
{
    struct contest *contest = channel->contest;
    if (contest == NULL)
        return;
    struct master *m = contest->master;
    timer_cancel(&m->timers, &contest->poll);
    map_remove(&m->contests, number_key(m, contest->challenge));
    contest_free(contest);
}

void master_duplicates_free(struct master *m)
{
    MAP_FOREACH (&m->contests, entry)
        contest_free(entry->value);
    map_free(&m->contests);
    map_free(&m->volume_holders);
    map_free(&m->key_holders);
}

static void close_channel(struct master *m, struct master_channel *channel)
{
    master_channel_closed(m, channel, m->now);
    m->ops->close_agent(m->ctx, channel);
}

// Once the holder is gone or late, closes the waiting agent's channel, so that it registers anew.
static void on_poll(struct timer *timer, struct instant now)
{
    struct contest *contest = CONTAINER_OF(timer, struct contest, poll);
    struct master *m = contest->master;
    struct agent *holder = master_agent(m, contest->holder_id);
    bool is_held =
        holder != NULL && holder->channel != NULL && holder->channel_number == contest->holder_link;
    if (is_held && time_listened(now) < contest->deadline) {
        timer_set(&m->timers, timer, now.mono + POLL_NS);
        return;
    }
    if (is_held) {
        log_warning("Agent %s does not answer, so %s takes its place", holder->id, contest->name);
        struct master_channel *silent = holder->channel;
        if (contest->is_holder_itself)
            master_agent_detach(holder);
        close_channel(m, silent);
    }
    close_channel(m, contest->channel);
}

static struct contest *contest_new(struct master *m, struct master_channel *channel,
                                   const Meseta__Link__AgentDescription *description)
{
    struct contest *contest = channel->contest = mem_zalloc(sizeof(*contest));
    contest->master = m;
    contest->channel = channel;
    contest->challenge = ++m->contest_count;
    contest->name = mem_strdup(name_node(m, description->info->hostname, description->pid));
    contest->poll.run = on_poll;
    map_put(&m->contests, number_key(m, contest->challenge), contest);
    return contest;
}

static void wait_at_most(struct contest *contest, int64_t patience_ns)
{
    struct master *m = contest->master;
    contest->deadline = time_listened(m->now) + patience_ns;
    timer_set(&m->timers, &contest->poll, m->now.mono + POLL_NS);
}

static void challenge(struct contest *contest, struct agent *holder,
                      const Meseta__Link__AgentDescription *description)
{
    const Mesos__V1__AgentID *id = description->info->id;
    bool has_same_boot = holder->boot == description->boot;
    bool is_alike = has_same_boot || strcmp(holder->pid, description->pid) == 0;
    Meseta__Link__ToAgent *ping = master_make_to_agent(contest->master->scratch, TO_AGENT(PING));
    ping->has_challenge = true;
    ping->challenge = contest->challenge;
    contest->holder_id = mem_strdup(holder->id);
    contest->is_holder_itself = has_same_boot && id != NULL && strcmp(id->value, holder->id) == 0;
    contest->holder_link = holder->channel_number;
    wait_at_most(contest, is_alike ? ALIKE_PATIENCE_NS : OTHER_PATIENCE_NS);
    master_agent_send(holder, ping);
}

static void refuse_duplicate(struct contest *contest, const char *original)
{
    struct master *m = contest->master;
    timer_cancel(&m->timers, &contest->poll);
    contest->original = mem_printf("%.200s", original);
    Meseta__Link__ToAgent *message = master_make_to_agent(m->scratch, TO_AGENT(REFUSED));
    message->refused =
        WIRE_NEW(m->scratch, Meseta__Link__ToAgent__Refused, meseta__link__to_agent__refused);
    message->refused->duplicate_of = contest->original;
    message->refused->message = arena_printf(
        m->scratch,
        "it has the id, key or volumes of %s. If this node's data shall count, switch the other "
        "node off, delete meta/duplicate in --work_dir, and restart the agent",
        contest->original);
    log_warning("Refusing agent %s: it is a duplicate of %s", contest->name, contest->original);
    m->ops->send_agent(m->ctx, contest->channel, message);
}

// Names the node of which this agent is a copy by recorded facts, or returns NULL.
static const char *find_original(struct master *m,
                                 const Meseta__Link__AgentDescription *description)
{
    if (description->duplicate_of != NULL)
        return description->duplicate_of;
    const char *id = master_generation_find_newer(m, description);
    if (id != NULL)
        return arena_printf(m->scratch, "%s, which has newer data", master_name_agent(m, id));
    if (!description->has_moved)
        return NULL;
    id = master_generation_find_holder(m, description->volumes_id);
    if (id == NULL && description->info->id != NULL)
        id = description->info->id->value;
    return arena_printf(m->scratch, "%s, which ran on other hardware",
                        id != NULL ? master_name_agent(m, id) : "a former agent");
}

bool master_contest_begin(struct master *m, struct master_channel *channel,
                          const Meseta__Link__AgentDescription *description)
{
    if (channel->contest != NULL)
        return true;
    if (description->boot == 0 || channel->agent != NULL)
        return false;
    const char *original = find_original(m, description);
    struct agent *rival = original == NULL ? find_rival(m, channel, description) : NULL;
    if (original != NULL)
        refuse_duplicate(contest_new(m, channel, description), original);
    else if (rival != NULL)
        challenge(contest_new(m, channel, description), rival, description);
    return channel->contest != NULL;
}

void master_contest_take_answer(const struct agent *a, uint64_t number)
{
    struct master *m = a->master;
    struct contest *contest = map_get(&m->contests, number_key(m, number));
    if (contest != NULL && contest->original == NULL && text_is_equal(contest->holder_id, a->id))
        refuse_duplicate(contest, master_name_agent(m, a->id));
}

void master_contest_raise(const struct contest *contest)
{
    const struct trouble trouble = {TROUBLE_AGENT_DUPLICATE, contest->name,
                                    .values = {contest->original}};
    if (contest->original != NULL)
        troubles_raise(contest->master->troubles, &trouble, contest->master->now);
}
