// SPDX-License-Identifier: Apache-2.0

#include "master/silence.h"

#include "master/internal.h"
#include "master/services.h"
#include "model/framework.h"

#define CHECK_INTERVAL_NS NS_PER_S
#define DEFAULT_TIMEOUT_NS (10 * NS_PER_S) // without --agent_silence_timeout
#define PING_NS_PER_AGENT NS_PER_MS        // a timeout asks for at most 1,000 pings a second

// An answer is late after this part of the timeout. Agents are pinged at different times, so of
// those that fail together, most are only late when the first one times out.
enum { LATE_DIVISOR = 5 };

static bool may_presume_dead(const struct master *m)
{
    return m->options.agent_silence_timeout_ns > 0 || m->silence.has_service;
}

static int64_t wanted_timeout_ns(const struct master *m)
{
    int64_t given = m->options.agent_silence_timeout_ns;
    return given > 0 ? given : DEFAULT_TIMEOUT_NS;
}

int64_t master_ping_interval_ns(const struct master *m)
{
    int64_t usual = m->options.agent_ping_timeout_ns;
    int64_t wanted = wanted_timeout_ns(m) / 2;
    int64_t affordable = (int64_t)(m->agents.count + m->recovered.count) * PING_NS_PER_AGENT;
    int64_t interval = wanted > affordable ? wanted : affordable;
    return may_presume_dead(m) && interval < usual ? interval : usual;
}

static int64_t timeout_ns(const struct master *m)
{
    int64_t wanted = wanted_timeout_ns(m), interval = master_ping_interval_ns(m);
    return wanted > interval ? wanted : interval;
}

// ---- telling the services ----

static bool is_listener(const struct framework *f)
{
    return f->subscriber != NULL && f->subscriber->takes_use && master_is_service(f);
}

static void add_id(Mesos__V1__Scheduler__Event__SilentAgents *list, char *id, enum silence silence)
{
    if (silence == SILENCE_AWAITED)
        list->awaited[list->n_awaited++] = id;
    else if (silence == SILENCE_PRESUMED_DEAD)
        list->presumed_dead[list->n_presumed_dead++] = id;
}

// Only a check makes an agent silent, so `listed_count` is an upper bound.
static Mesos__V1__Scheduler__Event *make_list(struct master *m)
{
    Mesos__V1__Scheduler__Event *event = master_make_event(m->scratch, EVENT(HEARTBEAT));
    Mesos__V1__Scheduler__Event__SilentAgents *list = event->silent_agents =
        WIRE_NEW(m->scratch, Mesos__V1__Scheduler__Event__SilentAgents,
                 mesos__v1__scheduler__event__silent_agents);
    list->awaited = arena_calloc(m->scratch, m->silence.listed_count + 1, sizeof(char *));
    list->presumed_dead = arena_calloc(m->scratch, m->silence.listed_count + 1, sizeof(char *));
    MAP_FOREACH (&m->agents, entry) {
        const struct agent *a = entry->value;
        add_id(list, a->id, a->silence);
    }
    MAP_FOREACH (&m->recovered, entry) {
        const struct recovered_agent *r = entry->value;
        add_id(list, r->id, r->silence);
    }
    return event;
}

static void tell_listeners(struct master *m)
{
    Mesos__V1__Scheduler__Event *event = make_list(m);
    MAP_FOREACH (&m->frameworks, entry)
        if (is_listener(entry->value))
            master_framework_send(entry->value, event);
}

// ---- a check ----

static int64_t unanswered_ns(const struct agent *a)
{
    return a->ping_open ? time_listened(a->master->now) - a->ping_opened : 0;
}

static int64_t awaited_ns(const struct recovered_agent *r)
{
    return time_listened(r->master->now) - r->awaited_since;
}

static size_t count_late(const struct master *m)
{
    int64_t late_ns = timeout_ns(m) / LATE_DIVISOR;
    size_t count = m->recovered.count;
    MAP_FOREACH (&m->agents, entry)
        count += unanswered_ns(entry->value) >= late_ns;
    return count;
}

static bool is_held(const struct master *m)
{
    return time_listened(m->now) < m->silence.held_until;
}

static void review_hold(struct master *m)
{
    struct silence_watch *w = &m->silence;
    w->late_count = count_late(m);
    w->is_majority_late = 2 * w->late_count > m->agents.count + m->recovered.count;
    bool are_returning = is_held(m) && w->late_count < w->late_count_min;
    if (!w->is_majority_late && !are_returning)
        return;
    w->late_count_min = w->late_count;
    w->held_until = time_listened(m->now) + timeout_ns(m);
}

// Raises `*silence` as far as the wait justifies. Returns whether it has changed.
static bool judge(const struct master *m, const Mesos__V1__AgentInfo *info, int64_t waited_ns,
                  enum silence *silence)
{
    enum silence verdict = is_held(m) ? SILENCE_AWAITED : SILENCE_PRESUMED_DEAD;
    if (verdict <= *silence || waited_ns < timeout_ns(m))
        return false;
    *silence = verdict;
    if (verdict == SILENCE_PRESUMED_DEAD)
        log_info("Agent %s (%s) has not answered for %.0f seconds, and is presumed dead",
                 info->id->value, info->hostname, (double)waited_ns / (double)NS_PER_S);
    return true;
}

static void on_check_due(struct timer *timer, struct instant now)
{
    struct master *m = CONTAINER_OF(timer, struct master, silence.timer);
    size_t count = 0;
    bool has_changed = false;
    timer_set(&m->timers, timer, now.mono + CHECK_INTERVAL_NS);
    review_hold(m);
    if (m->silence.late_count == 0 && m->silence.listed_count == 0)
        return;
    MAP_FOREACH (&m->agents, entry) {
        struct agent *a = entry->value;
        has_changed |= judge(m, a->info, unanswered_ns(a), &a->silence);
        count += a->silence != SILENCE_NONE;
        if (a->silence == SILENCE_PRESUMED_DEAD && a->active)
            master_agent_deactivate(a);
    }
    MAP_FOREACH (&m->recovered, entry) {
        struct recovered_agent *r = entry->value;
        has_changed |= judge(m, r->info, awaited_ns(r), &r->silence);
        count += r->silence != SILENCE_NONE;
    }
    has_changed |= count != m->silence.listed_count;
    m->silence.listed_count = count;
    if (has_changed)
        tell_listeners(m);
}

static void start_checks(struct master *m)
{
    m->silence.timer.run = on_check_due;
    if (!timer_is_set(&m->silence.timer))
        timer_set(&m->timers, &m->silence.timer, m->now.mono + CHECK_INTERVAL_NS);
}

void master_silence_watch(struct master *m)
{
    if (may_presume_dead(m))
        start_checks(m);
}

void master_silence_note_recovery(struct master *m)
{
    review_hold(m);
}

void master_silence_note_subscriber(struct framework *f)
{
    if (!is_listener(f))
        return;
    f->master->silence.has_service = true;
    start_checks(f->master);
    if (f->master->silence.listed_count > 0)
        master_framework_send(f, make_list(f->master));
}

bool master_doubts_itself(const struct master *m)
{
    return m->silence.is_majority_late && m->silence.listed_count > 1;
}
