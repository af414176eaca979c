// SPDX-License-Identifier: Apache-2.0
//
// Tells the master whether the service wants offers. REVIVE asks for them, including declined ones.
// SUPPRESS stops them while no instance waits.

#include "marathon/runs/run.h"

#define REVIVE_MIN_NS (20 * NS_PER_MS) // the least time between two REVIVEs

void marathon_ask_for_offers(struct marathon *m)
{
    bool is_needed = m->freeing_count > 0 || runs_wait(m);
    Mesos__V1__Scheduler__Call call = MESOS__V1__SCHEDULER__CALL__INIT;
    if (!m->is_subscribed || m->is_placing) // REVIVE must follow the round's DECLINE
        return;
    for (struct list *at = m->waiting.next; at != &m->waiting && !is_needed; at = at->next)
        is_needed = !app_is_delayed(LIST_ENTRY(at, struct app, waiting));
    if (!is_needed) {
        m->wants_revival = false;
        if (!m->is_suppressed)
            marathon_call(m, &call, MESOS__V1__SCHEDULER__CALL__TYPE__SUPPRESS);
        m->is_suppressed = true;
        return;
    }
    if (!m->is_suppressed && !m->wants_revival)
        return;
    if (m->revived_at != 0 && m->now.mono < m->revived_at + REVIVE_MIN_NS) {
        timer_set(&m->timers, &m->revive_timer, m->revived_at + REVIVE_MIN_NS);
        return;
    }
    m->revived_at = m->now.mono;
    m->is_suppressed = m->wants_revival = false;
    marathon_call(m, &call, MESOS__V1__SCHEDULER__CALL__TYPE__REVIVE);
}
