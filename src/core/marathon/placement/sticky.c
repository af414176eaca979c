// SPDX-License-Identifier: Apache-2.0

#include "marathon/placement/sticky.h"

#include <string.h>

#include "base/log.h"
#include "marathon/agents/closing.h"
#include "marathon/agents/nodes.h"
#include "marathon/agents/presence.h"
#include "marathon/instances/fleet.h"
#include "marathon/instances/queue.h"
#include "marathon/placement/eligible.h"
#include "marathon/placement/quarantine_place.h"

// ---- the end of a task ----

static bool has_been_ready(const struct instance *i)
{
    const struct marathon *m = i->marathon;
    if (!i->has_check)
        return marathon_now_ms(m) - i->started_at >= m->options.trial_ns / NS_PER_MS;
    for (size_t at = 0; at < health_count_checks(i); at++)
        if (health_get_result(i, at).first_success == 0)
            return false;
    return true;
}

bool sticky_binds(const struct instance *i)
{
    if (i->app->current.spec.sticky_ns == 0 || i->state == INSTANCE_SCHEDULED)
        return false;
    if (i->wish != NULL || i->keeps_data)
        return true; // a predecessor has run there, so a bad release does not move it
    if (i->started_at == 0)
        return false;
    return i->is_stopping || has_been_ready(i); // otherwise the agent may be unfit for the app
}

void sticky_pass_on(struct instance *next, const struct instance *ended)
{
    next->keeps_data = ended->keeps_data;
    wish_free(next->wish);
    next->wish = mem_zalloc(sizeof(*next->wish));
    next->wish->agent_id = mem_strdup(ended->agent_id);
    next->wish->host = mem_strdup(instance_node_name(ended));
}

// ---- waiting ----

static bool has_wish(const struct instance *i)
{
    return i->wish != NULL && i->state == INSTANCE_SCHEDULED && i->app->current.spec.sticky_ns > 0;
}

bool sticky_waits(const struct instance *i)
{
    return has_wish(i) && !i->wish->is_over;
}

size_t sticky_count_waiting(const struct app *app)
{
    size_t count = 0;
    if (app->current.spec.sticky_ns == 0)
        return 0;
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i) {
        if (i->state != INSTANCE_SCHEDULED)
            break; // those are first in the list
        count += sticky_waits(i);
    }
    return count;
}

int64_t sticky_left_ns(const struct instance *i)
{
    int64_t waited_ns = i->wish->since != 0 ? i->marathon->now.mono - i->wish->since : 0;
    int64_t limit_ns = i->app->current.spec.sticky_ns;
    return waited_ns < limit_ns ? limit_ns - waited_ns : 0;
}

static void end_wait(struct instance *i, const char *why)
{
    if (i->wish->is_over)
        return;
    i->wish->is_over = true;
    log_info("Instance %s may start on another agent than %s, since %s", i->id, i->wish->host, why);
    queue_want_offers(i->marathon); // those of the others were declined
    app_touch(i->app);
}

// Returns why the instance should wait no longer, or NULL.
static const char *find_obstacle(const struct instance *i)
{
    const struct marathon *m = i->marathon;
    const struct spec *spec = &i->app->current.spec;
    const char *agent_id = i->wish->agent_id;
    const struct node *node = nodes_are_current(m) ? nodes_find(m, agent_id) : NULL;
    if (node != NULL && !node_suits(m, node, spec, NULL))
        return "that one does not meet its constraints";
    if (i->keeps_data)
        return NULL;
    if (sticky_left_ns(i) == 0)
        return "it has found no room there within sticky.waitSeconds";
    if (closing_since(m, agent_id) != 0)
        return "that one has a drain or a maintenance window";
    if (presence_is_fresh(i->app) && !presence_has(m, agent_id))
        return "that one is not connected, or takes no tasks";
    if (node == NULL)
        return NULL;
    if (node_is_avoided(m, node, spec))
        return "that one does not meet its constraints";
    if (!amounts_are_zero(amounts_rest(amounts_of_spec(spec), node_most(node, spec->role))))
        return "that one is too small";
    return NULL;
}

void sticky_settle(struct app *app)
{
    struct marathon *m = app->marathon;
    if (sticky_count_waiting(app) == 0)
        return;
    queue_put_first(app); // other apps that wait would take the room that has become free
    if (app_is_delayed(app))
        return; // the end of the delay touches it
    app_wake(app, m->now.mono + PRESENCE_FRESH_NS);
    if (!m->is_subscribed)
        return;
    nodes_renew(m);
    LIST_FOREACH (&app->instances, struct instance, in_app, i) {
        if (!sticky_waits(i))
            continue;
        if (i->wish->since == 0)
            i->wish->since = m->now.mono;
        const char *why = find_obstacle(i);
        if (why != NULL)
            end_wait(i, why);
        else if (!i->keeps_data)
            app_wake(app, time_add(m->now.mono, sticky_left_ns(i)));
    }
}

// ---- placing ----

struct offer *sticky_choose(struct placing *p, struct instance *i)
{
    if (!has_wish(i))
        return NULL;
    if (!i->keeps_data && quarantine_applies(p, i->wish->agent_id)) {
        end_wait(i, "that agent is quarantined");
        return NULL;
    }
    LIST_FOREACH (offers_of_round(p->marathon), struct offer, link, o) {
        p->looks++;
        if (o->is_claimed || strcmp(o->offer->agent_id->value, i->wish->agent_id) != 0)
            continue;
        enum why why = placing_look(p, o);
        if (why == WHY_NOT)
            return o;
        if (why == WHY_CONSTRAINT)
            end_wait(i, "that one does not meet its constraints");
        if (why == WHY_MAINTENANCE && !i->keeps_data)
            end_wait(i, "that one has a drain or a maintenance window");
    }
    return NULL;
}

void sticky_note_launch(struct instance *i)
{
    if (i->wish == NULL || strcmp(i->wish->agent_id, i->agent_id) == 0)
        return;
    i->wish = wish_free(i->wish);
    i->keeps_data = false;
}
