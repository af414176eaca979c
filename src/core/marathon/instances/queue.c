// SPDX-License-Identifier: Apache-2.0

#include "marathon/instances/queue.h"

#include "marathon/instances/fleet.h"
#include "marathon/instances/instances.h"

#define REVIVE_MIN_NS (20 * NS_PER_MS) // the least time between two REVIVEs
#define SWEEP_NS (5 * NS_PER_S)        // for the offer of a port whose task has just ended

struct queue {
    struct list apps;   // with instances that wait for offers
    bool wants_revival; // something new is to be placed
    bool is_suppressed;
    int64_t revived_at; // monotonic; 0: never
    struct timer timer; // for the next REVIVE
    struct timer sweep; // is set while ports may wait to be unreserved
};

static void on_timer(struct timer *, struct instant now)
{
    (void)now; // the step that runs this timer asks for offers
}

void queue_begin(struct marathon *m)
{
    m->queue = arena_zalloc(m->arena, sizeof(*m->queue));
    m->queue->timer.run = m->queue->sweep.run = on_timer;
    list_init(&m->queue->apps);
}

// ---- the apps ----

struct list *queue_apps(const struct marathon *m)
{
    return &m->queue->apps;
}

void queue_enter(struct app *app)
{
    struct marathon *m = app->marathon;
    if (list_is_empty(&app->waiting)) {
        list_append(&m->queue->apps, &app->waiting);
        app->waiting_since = marathon_now_ms(m);
        memset(app->offers, 0, sizeof(app->offers));
        memset(app->last_offers, 0, sizeof(app->last_offers));
        unused_clear(app);
        app->last_unused_at = app->last_used_at = 0;
        app->spread_until = app->free_since = app->scanned_at = 0;
    }
    queue_want_offers(m);
}

void queue_leave(struct app *app)
{
    list_remove(&app->waiting);
    unused_clear(app);
}

void queue_put_first(struct app *app)
{
    list_remove(&app->waiting);
    list_prepend(&app->marathon->queue->apps, &app->waiting);
}

bool queue_has_only_spare(const struct app *app)
{
    if (!app->current.spec.is_daemon || app->scheduled_count > 1)
        return false;
    for (int why = WHY_CONSTRAINT + 1; why < WHY_SCARCE; why++)
        if (app->last_offers[why] > 0)
            return false;
    return true;
}

// ---- asking for offers ----

void queue_want_offers(struct marathon *m)
{
    m->queue->wants_revival = true;
}

void queue_wake(struct marathon *m)
{
    if (m->queue->wants_revival)
        timer_set(&m->timers, &m->queue->timer, m->now.mono);
}

void instances_want_offers(struct marathon *m)
{
    queue_want_offers(m);
    queue_wake(m);
}

void queue_note_unsuppressed(struct marathon *m)
{
    m->queue->is_suppressed = false;
}

void queue_repeat(struct marathon *m)
{
    queue_note_unsuppressed(m);
    queue_want_offers(m);
    queue_wake(m);
}

static bool may_use_freed_room(const struct marathon *m)
{
    OWNERS_FOREACH (m, owner)
        if (owner->needs_all_offers != NULL && owner->needs_all_offers(m))
            return true;
    LIST_FOREACH (&m->queue->apps, struct app, waiting, app)
        if (!queue_has_only_spare(app))
            return true;
    return false;
}

// Only sets a flag, so that one REVIVE serves any number of removals.
void queue_note_freed_room(struct marathon *m)
{
    m->queue->wants_revival = m->queue->wants_revival || may_use_freed_room(m);
}

void queue_sweep_ports(const struct app *app)
{
    struct marathon *m = app->marathon;
    if (!app->has_published)
        return;
    timer_set(&m->timers, &m->queue->sweep, m->now.mono + SWEEP_NS);
    queue_want_offers(m);
}

static bool needs_offers(const struct marathon *m)
{
    LIST_FOREACH (&m->queue->apps, struct app, waiting, app)
        if (!app_is_delayed(app) && !app_is_barred(app))
            return true;
    return false;
}

void queue_ask_for_offers(struct marathon *m, bool others_wait)
{
    struct queue *q = m->queue;
    Mesos__V1__Scheduler__Call call = MESOS__V1__SCHEDULER__CALL__INIT;
    if (!m->is_subscribed)
        return;
    if (!others_wait && !timer_is_set(&q->sweep) && !needs_offers(m)) {
        q->wants_revival = false;
        if (!q->is_suppressed)
            marathon_call(m, &call, MESOS__V1__SCHEDULER__CALL__TYPE__SUPPRESS);
        q->is_suppressed = true;
        return;
    }
    if (!q->is_suppressed && !q->wants_revival)
        return;
    if (q->revived_at != 0 && m->now.mono < q->revived_at + REVIVE_MIN_NS) {
        timer_set(&m->timers, &q->timer, q->revived_at + REVIVE_MIN_NS);
        return;
    }
    q->revived_at = m->now.mono;
    q->is_suppressed = q->wants_revival = false;
    marathon_call(m, &call, MESOS__V1__SCHEDULER__CALL__TYPE__REVIVE);
}
