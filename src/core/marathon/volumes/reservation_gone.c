// SPDX-License-Identifier: Apache-2.0
//
// Finds out whether an operator has marked the agent of a waiting instance's volumes as gone. A
// master tells that only in a task's status, and the instance has no task. So the service
// reconciles a task id that it derives from the reservation.
//
// The instance then gets new volumes. But a restore marks the agents of the former masters as gone,
// and nobody has decided about their data. So an instance keeps a doubted reservation whose agent
// was gone from the start, until a person removes the volumes.

#include <string.h>

#include "marathon/agents/nodes.h"
#include "marathon/instances/fleet.h"
#include "marathon/instances/owner.h"
#include "marathon/instances/queue.h"
#include "marathon/volumes/reservation_parts.h"

#define PROBE_PREFIX "reservation:" // no app's id has a colon
#define PROBE_INTERVAL_NS (5 * NS_PER_S)

static bool is_awaited(const struct reservation *r)
{
    return r->is_used && r->holder != NULL && r->holder->state == INSTANCE_SCHEDULED;
}

static void on_probe_due(struct timer *timer, struct instant now)
{
    struct reservations *all = CONTAINER_OF(timer, struct reservations, probe);
    struct marathon *m = all->marathon;
    m->now = now;
    MAP_FOREACH (&all->by_id, entry) {
        struct reservation *r = entry->value;
        if (r->is_doubted && !r->was_listed && !r->is_gone) {
            nodes_renew(m);
            r->was_listed = nodes_find(m, r->agent_id) != NULL;
        }
        if (!m->is_subscribed || !is_awaited(r))
            continue;
        AUTO_FREE char *task_id = mem_printf(PROBE_PREFIX "%s", r->id);
        status_ask_about_stray(m, task_id, r->agent_id);
    }
    if (all->by_id.count > 0)
        reservations_watch_agents(m);
}

void reservations_watch_agents(struct marathon *m)
{
    struct reservations *all = m->reservations;
    all->marathon = m;
    all->probe.run = on_probe_due;
    if (!timer_is_set(&all->probe))
        timer_set(&m->timers, &all->probe, m->now.mono + PROBE_INTERVAL_NS);
}

bool reservations_take_probe(struct marathon *m, const Mesos__V1__TaskStatus *status)
{
    const char *task_id = status->task_id->value;
    if (!text_starts_with(task_id, PROBE_PREFIX))
        return false;
    const struct reservation *r = map_get(&m->reservations->by_id, task_id + strlen(PROBE_PREFIX));
    if (r == NULL || !is_awaited(r) || status->state != TASK(GONE_BY_OPERATOR))
        return true;
    if (status->agent_id == NULL || strcmp(status->agent_id->value, r->agent_id) != 0)
        return true; // the volumes have returned under a new agent id
    if (r->is_gone)
        return true;
    struct instance *i = r->holder;
    i->app->owner->leave_volumes(i);
    app_touch(i->app);
    queue_want_offers(m);
    return true;
}

bool reservation_abandon(struct instance *i)
{
    struct reservation *r = i->reservation;
    if (r == NULL)
        return true;
    if (r->is_used && r->is_doubted && !r->was_listed) {
        r->is_gone = r->is_missing = true;
        for (size_t at = 0; at < r->volume_count; at++)
            r->volumes[at].is_missing = true;
        return false;
    }
    if (r->is_used)
        reservation_free(r);
    else
        reservation_give_up(r);
    return true;
}

const char *reservation_gone_volume(const struct instance *i)
{
    const struct reservation *r = i->reservation;
    return r != NULL && r->is_gone && is_awaited(r) ? r->volumes[0].id : NULL;
}
