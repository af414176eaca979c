// SPDX-License-Identifier: Apache-2.0

#include "marathon/instances/instances.h"

#include "marathon/instances/fleet.h"
#include "marathon/instances/lingering.h"
#include "marathon/instances/queue.h"

enum { ADDS_MAX = 2000 }; // the most new instances in one step

void instances_begin(struct marathon *m, const struct owner *const *owners,
                     const struct instance_listener *listener)
{
    m->fleet = arena_zalloc(m->arena, sizeof(*m->fleet));
    m->fleet->owners = owners;
    m->fleet->listener = listener;
    list_init(&m->fleet->touched);
    list_init(&m->fleet->later);
    queue_begin(m);
    tenancies_begin(m);
}

void instances_free(struct marathon *m)
{
    LIST_FOREACH (&m->fleet->touched, struct app, touched, app)
        app_free(app); // its owner has let it go since the last step
    tenancies_free(m);
    map_free(&m->fleet->instances);
    map_free(&m->fleet->given_up);
    map_free(&m->fleet->freed);
    map_free(&m->fleet->silent_agents);
    lingering_free(m);
}

// ---- a step ----

void instances_begin_step(struct marathon *m)
{
    m->fleet->add_room = ADDS_MAX;
}

bool instances_are_touched(const struct marathon *m)
{
    return !list_is_empty(&m->fleet->touched);
}

void instances_settle(struct marathon *m)
{
    while (instances_are_touched(m)) {
        struct app *app = LIST_ENTRY(m->fleet->touched.next, struct app, touched);
        list_remove(&app->touched);
        if (app->owner->settle != NULL)
            app->owner->settle(app);
    }
}

static void move_first(struct list *from, struct list *to)
{
    struct list *first = from->next;
    list_remove(first);
    list_append(to, first);
}

void instances_end_step(struct marathon *m)
{
    struct fleet *fleet = m->fleet;
    // The first app used up this step's room for new instances, so it goes to the back.
    if (!list_is_empty(&fleet->later))
        move_first(&fleet->later, &fleet->later);
    while (!list_is_empty(&fleet->later))
        move_first(&fleet->later, &fleet->touched);
}

// ---- other inputs ----

void instances_hold_launches(struct marathon *m, bool is_held, bool others_wait)
{
    if (m->fleet->holds_launches && !is_held && (others_wait || !list_is_empty(queue_apps(m))))
        instances_want_offers(m);
    m->fleet->holds_launches = is_held;
}

void instances_forget_tasks(struct marathon *m)
{
    MAP_FOREACH (&m->fleet->instances, entry) {
        struct instance *i = entry->value;
        if (!i->app->owner->has_progress || i->state == INSTANCE_SCHEDULED ||
            i->state == INSTANCE_INACTIVE) {
            instance_forget_task(m, i);
            continue;
        }
        i->is_torn_down = true;
        i->has_lease = false; // the masters of a former cluster may still renew it
        instance_keep(i);
    }
}

void instances_take_probe(struct marathon *m, const char *id, int status, const char *type,
                          const char *body)
{
    if (!health_take_answer(m, id, status, body))
        readiness_take_answer(m, id, status, type, body);
}

void instances_count(const struct marathon *m, struct marathon_counts *counts)
{
    counts->instances += m->fleet->instances.count;
    counts->launched += m->fleet->launched;
    counts->ended += m->fleet->ended;
}
