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
// The duplicate stores the refusal on its own disk, and repeats it in each registration. So it
// stays out while the original reboots, and a new leader needs no record of it.

#include <inttypes.h>
#include <string.h>

#include "master/internal.h"
#include "model/trouble.h"

#define POLL_NS (100 * NS_PER_MS)
// How long a holder may take to answer. Two live nodes seldom share an address.
#define SAME_ADDRESS_PATIENCE_NS (5 * NS_PER_S)
#define OTHER_ADDRESS_PATIENCE_NS (15 * NS_PER_S)
// A new leader lets running nodes return before it admits an agent that may be a copy.
#define HEAD_START_NS (5 * NS_PER_S)

// A registration that waits for a holder's answer, or that was refused as a duplicate.
struct contest {
    struct master *master;
    struct master_channel *channel; // of the new agent
    uint64_t challenge;             // as text, it is the key in master->contests
    char *name;                     // the new agent's host name and address
    char *holder_id;                // NULL: the agent waits for the end of the head start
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
    // A copy at another address that shares only the id gets a new id (admission.c).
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

// The waiting agent registers again as soon as its channel is closed.
static void on_poll(struct timer *timer, struct instant now)
{
    struct contest *contest = CONTAINER_OF(timer, struct contest, poll);
    struct master *m = contest->master;
    struct agent *holder = contest->holder_id != NULL ? master_agent(m, contest->holder_id) : NULL;
    bool is_held =
        holder != NULL && holder->channel != NULL && holder->channel_number == contest->holder_link;
    if ((is_held || contest->holder_id == NULL) && time_listened(now) < contest->deadline) {
        timer_set(&m->timers, timer, now.mono + POLL_NS);
        return;
    }
    if (is_held) {
        log_warning("Agent %s does not answer, so %s takes its place", holder->id, contest->name);
        close_channel(m, holder->channel);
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

static void challenge(struct contest *contest, struct agent *holder, bool is_same_address)
{
    Meseta__Link__ToAgent *ping = master_make_to_agent(contest->master->scratch, TO_AGENT(PING));
    ping->has_challenge = true;
    ping->challenge = contest->challenge;
    contest->holder_id = mem_strdup(holder->id);
    contest->holder_link = holder->channel_number;
    wait_at_most(contest, is_same_address ? SAME_ADDRESS_PATIENCE_NS : OTHER_ADDRESS_PATIENCE_NS);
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
        "it has the id, key or volumes of %s. If this node is the original, switch the copy off, "
        "delete meta/duplicate in --work_dir, and restart the agent",
        contest->original);
    log_warning("Refusing agent %s: it is a duplicate of %s", contest->name, contest->original);
    m->ops->send_agent(m->ctx, contest->channel, message);
}

bool master_contest_begin(struct master *m, struct master_channel *channel,
                          const Meseta__Link__AgentDescription *description)
{
    if (channel->contest != NULL)
        return true;
    if (description->boot == 0 || channel->agent != NULL)
        return false;
    if (description->duplicate_of != NULL) {
        refuse_duplicate(contest_new(m, channel, description), description->duplicate_of);
        return true;
    }
    struct agent *rival = find_rival(m, channel, description);
    if (rival != NULL) {
        challenge(contest_new(m, channel, description), rival,
                  strcmp(rival->pid, description->pid) == 0);
        return true;
    }
    const Mesos__V1__AgentID *id = description->info->id;
    bool is_awaited = id != NULL ? map_has(&m->recovered, id->value) : m->recovered.count > 0;
    int64_t left_ns = m->recovered_at + HEAD_START_NS - m->now.mono;
    if (!description->may_be_copy || !is_awaited || left_ns <= 0)
        return false;
    wait_at_most(contest_new(m, channel, description), left_ns);
    return true;
}

void master_contest_take_answer(const struct agent *a, uint64_t number)
{
    struct master *m = a->master;
    struct contest *contest = map_get(&m->contests, number_key(m, number));
    if (contest != NULL && contest->original == NULL && text_is_equal(contest->holder_id, a->id))
        refuse_duplicate(contest, name_node(m, a->info->hostname, a->pid));
}

void master_contest_raise(const struct contest *contest)
{
    const struct trouble trouble = {TROUBLE_AGENT_DUPLICATE, contest->name,
                                    .values = {contest->original}};
    if (contest->original != NULL)
        troubles_raise(contest->master->troubles, &trouble, contest->master->now);
}
