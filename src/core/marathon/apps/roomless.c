// SPDX-License-Identifier: Apache-2.0

#include "marathon/apps/roomless.h"

#include <math.h>

#include "marathon/apps/settle.h"
#include "marathon/apps/steps.h"
#include "marathon/instances/inherit.h"
#include "marathon/instances/member.h"
#include "marathon/instances/sticky.h"
#include "marathon/instances/vacancy.h"

#define PATIENCE_NS (5 * NS_PER_S) // for an offer

static size_t above(size_t a, size_t b)
{
    return a > b ? a - b : 0;
}

// ---- the wait ----

static size_t least_of(const struct app *app)
{
    return (size_t)app->current.definition->autoscale->min_instances;
}

// Returns whether a deployment is at work on the app, and autoscaling has chosen the number.
static bool applies(const struct app *app)
{
    const struct deployed *own = deployed(app);
    if (own->autoscale == NULL || own->change == NULL || own->change->action == NULL)
        return false;
    if (own->change->action->is_done || own->scaling != NULL)
        return false;
    if (own->plan == PLAN_RESTART)
        return true;
    return own->plan == PLAN_SCALE && !own->change->sets_number;
}

// Returns whether instances wait, and only room would let the app go on.
static bool is_at_a_standstill(const struct app *app)
{
    if (app->scheduled_count == 0 || app->stopping_count > 0)
        return false;
    if (app_is_delayed(app) || app_is_barred(app) || sticky_count_waiting(app) > 0)
        return false;
    struct census c = app_census(app);
    return c.fresh_ready == c.fresh - c.waiting;
}

static bool has_waited(const struct app *app)
{
    int64_t since = deployed(app)->roomless_since;
    return since != 0 && app->marathon->now.mono >= since + PATIENCE_NS;
}

size_t roomless_count(const struct app *app)
{
    if (!has_waited(app) || !applies(app) || !is_at_a_standstill(app))
        return 0;
    size_t launched = app_count_alive(app) - app->scheduled_count;
    return above(app->current.spec.instances, launched > least_of(app) ? launched : least_of(app));
}

// ---- old instances ----

// Returns how many of `count` instances must stay ready. `may_end_first`: never all of them.
static size_t count_kept(const struct app *app, size_t count, bool may_end_first)
{
    size_t kept = (size_t)ceil((double)count * app->current.spec.minimum_health);
    return may_end_first && kept >= count ? above(count, 1) : kept;
}

static bool is_old(const struct instance *i)
{
    return instance_is_alive(i) && instance_is_outdated(i);
}

static bool has_sure_vacancy(const struct instance *i)
{
    return is_old(i) && vacancy_after(i) == VACANCY_SURE;
}

static bool has_vacancy(const struct instance *i)
{
    return is_old(i) && vacancy_after(i) != VACANCY_NONE;
}

// Each end lowers the number that runs, and so allows the next. A definition that fits nowhere
// would thus end all instances, unless each had to leave room for its successor.
static void end_old(struct app *app, size_t wanted)
{
    const struct spec *spec = &app->current.spec;
    struct census c = app_census(app);
    bool allows_gap = spec->maximum_over == 0 && spec->minimum_health < 1;
    bool is_proven = c.fresh_ready > 0; // it stands in for the one that ends
    size_t kept = count_kept(app, wanted, allows_gap || is_proven);
    size_t promised = count_kept(app, least_of(app), allows_gap);
    size_t spare = above(c.ready, kept > promised ? kept : promised);
    size_t due = above(steps_target(app, wanted), c.fresh_ready) + c.abandoned;
    if (c.old == 0 || spare == 0 || due == 0 || !vacancy_is_known(app))
        return;
    spare = above(spare, app_count_unconfirmed(app));
    app_end_some(app->marathon, app, spare < due ? spare : due,
                 is_proven ? has_vacancy : has_sure_vacancy, true);
}

void roomless_settle(struct app *app)
{
    struct deployed *own = deployed(app);
    struct marathon *m = app->marathon;
    if (!applies(app) || !is_at_a_standstill(app)) {
        own->roomless_since = 0;
        return;
    }
    bool may_launch = m->is_subscribed && inherit_room(app) > 0;
    if (own->roomless_since == 0 || !may_launch)
        own->roomless_since = m->now.mono;
    // Also later, because only the master can tell that an agent has got room or has returned.
    app_wake(app, (has_waited(app) ? m->now.mono : own->roomless_since) + PATIENCE_NS);
    size_t roomless = roomless_count(app);
    if (roomless > 0 && own->plan == PLAN_RESTART)
        end_old(app, app->current.spec.instances - roomless);
}
