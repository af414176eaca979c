// SPDX-License-Identifier: Apache-2.0
//
// Finds out whether an operator has marked the agent of a waiting instance's volumes as gone. A
// master tells that only in a task's status, and the instance has no task. So the service
// reconciles a task id that it derives from the reservation.

#include <string.h>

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
        const struct reservation *r = entry->value;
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
    struct instance *i = r->holder;
    i->app->owner->leave_volumes(i);
    app_touch(i->app);
    queue_want_offers(m);
    return true;
}
