// SPDX-License-Identifier: Apache-2.0

#include "marathon/instances/app.h"

#include "base/check.h"
#include "marathon/definition/maker.h"
#include "marathon/instances/digests.h"
#include "marathon/instances/fleet.h"
#include "marathon/instances/holding.h"
#include "marathon/instances/queue.h"
#include "marathon/state/asker.h"

static void on_delay_over(struct timer *timer, struct instant now)
{
    struct app *app = CONTAINER_OF(timer, struct app, timer);
    app->marathon->now = now;
    queue_want_offers(app->marathon);
    app_touch(app);
    if (app_is_delayed(app)) // app_wake has set an earlier time
        app_wake(app, app->delayed_until);
}

static void keep_delay(const struct app *app)
{
    if (app->delay_ns > 0)
        marathon_keep(app->marathon, &stored_delay, app->id);
}

struct app *app_new(struct marathon *m, const char *id, const struct owner *owner, void *of)
{
    struct app *app = mem_zalloc(sizeof(*app));
    app->id = mem_strdup(id);
    app->marathon = m;
    app->owner = owner;
    app->of = of;
    app->timer.run = on_delay_over;
    list_init(&app->instances);
    list_init(&app->reservations);
    list_init(&app->waiting);
    list_init(&app->touched);
    list_init(&app->holds);
    return app;
}

void app_free(struct app *app)
{
    CHECK(app->instance_count == 0);
    app->marathon->fleet->listener->on_app_freed(app);
    queue_sweep_ports(app);
    if (app->owner->free != NULL)
        app->owner->free(app);
    holding_free(app);
    versions_free(app);
    failures_free(app);
    digests_free(app);
    keep_delay(app); // deletes its key
    list_remove(&app->waiting);
    list_remove(&app->touched);
    timer_cancel(&app->marathon->timers, &app->timer);
    unused_clear(app);
    health_plan_drop(app->old_health);
    version_clear(&app->current);
    mem_free(app->id);
    mem_free(app);
}

void app_define(struct app *app, const Marathon__App *definition)
{
    marathon_note_role(app->marathon, app->current.spec.role); // the former role
    queue_sweep_ports(app);
    version_define(&app->current, definition);
    app->has_published |= app->current.spec.publishes;
    marathon_note_role(app->marathon, app->current.spec.role);
    holding_follow(app);
    app->is_removed = false;
    app_touch(app);
}

struct app *app_find_any(const struct marathon *m, const char *id)
{
    OWNERS_FOREACH (m, owner) {
        struct app *app = owner->find != NULL ? owner->find(m, id) : NULL;
        if (app != NULL)
            return app;
    }
    return NULL;
}

const char *app_user(const struct app *app)
{
    return definition_user(app->current.definition);
}

bool app_is_barred(const struct app *app)
{
    const struct marathon *m = app->marathon;
    return m->options.roster != NULL &&
           account_is_barred(m, definition_maker(app->current.definition), app_user(app));
}

bool app_is_held(const struct app *app)
{
    return account_is_held(app->marathon, definition_maker(app->current.definition), app_user(app));
}

// ---- settling ----

void app_touch(struct app *app)
{
    if (list_is_empty(&app->touched))
        list_append(&app->marathon->fleet->touched, &app->touched);
}

void app_wake(struct app *app, int64_t deadline)
{
    if (!timer_is_set(&app->timer) || deadline < app->timer.deadline)
        timer_set(&app->marathon->timers, &app->timer, deadline);
}

void app_add_instances(struct app *app, size_t count)
{
    struct fleet *fleet = app->marathon->fleet;
    for (; count > 0 && fleet->add_room > 0; count--, fleet->add_room--)
        instance_add(app);
    if (count == 0)
        return;
    list_remove(&app->touched);
    list_append(&fleet->later, &app->touched);
}

struct app_tally app_count(const struct app *app)
{
    struct app_tally tally = {0};
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i) {
        if (i->is_silent)
            continue;
        tally.staged += i->state >= INSTANCE_PROVISIONED && i->state <= INSTANCE_STARTING;
        tally.running += i->state == INSTANCE_RUNNING;
        tally.healthy += i->state == INSTANCE_RUNNING && i->health == HEALTH_GOOD;
        tally.unhealthy += i->state == INSTANCE_RUNNING && i->health == HEALTH_BAD;
    }
    return tally;
}

// ---- back-off ----

bool app_is_delayed(const struct app *app)
{
    return app->delay_ns > 0 && app->delayed_until > app->marathon->now.mono;
}

void app_reset_delay(struct app *app)
{
    keep_delay(app);
    app->delay_ns = 0;
    timer_cancel(&app->marathon->timers, &app->timer);
    queue_want_offers(app->marathon);
    app_touch(app);
}

void app_extend_delay(struct app *app, int64_t ms)
{
    struct marathon *m = app->marathon;
    int64_t ns = time_from_ns((double)ms * NS_PER_MS), until = time_add(m->now.mono, ns);
    if (app_is_delayed(app) && app->delayed_until >= until)
        return;
    if (app->delay_ns < NS_PER_MS) // 0 means no delay; the next back-off grows from this
        app->delay_ns = NS_PER_MS;
    app->delayed_until = until;
    timer_set(&m->timers, &app->timer, until);
    keep_delay(app);
}

void app_delay(struct app *app)
{
    struct marathon *m = app->marathon;
    const struct spec *spec = &app->current.spec;
    // Reset the back-off if no task ended for the maximum delay, not counting the delay itself.
    int64_t since = app->delayed_until > app->last_end ? app->delayed_until : app->last_end;
    if (m->now.mono - since > spec->backoff_max_ns)
        app->delay_ns = 0;
    app->last_end = m->now.mono;
    // Tasks that end during the delay count as one failure.
    if (app_is_delayed(app))
        return;
    app->delay_ns = app->delay_ns == 0 ? spec->backoff_ns
                                       : time_from_ns((double)app->delay_ns * spec->backoff_factor);
    if (app->delay_ns > spec->backoff_max_ns)
        app->delay_ns = spec->backoff_max_ns;
    app->delayed_until = time_add(m->now.mono, app->delay_ns);
    if (app->delay_ns > 0)
        timer_set(&m->timers, &app->timer, app->delayed_until);
    keep_delay(app);
}
