// SPDX-License-Identifier: Apache-2.0

#include "marathon/placement/vacancy.h"

#include "marathon/agents/closing.h"
#include "marathon/agents/nodes.h"
#include "marathon/agents/presence.h"
#include "marathon/instances/fleet.h"
#include "marathon/instances/shared_gpus.h"
#include "marathon/placement/eligible.h"
#include "marathon/placement/holds.h"

#define LOOK_AGAIN_NS (250 * NS_PER_MS) // the list of nodes touches no app when it comes

bool vacancy_is_known(struct app *app)
{
    struct marathon *m = app->marathon;
    nodes_renew(m);
    bool has_presence = presence_is_fresh(app);
    if (nodes_are_answered(m))
        return has_presence;
    app_wake(app, m->now.mono + LOOK_AGAIN_NS);
    return false;
}

static struct amounts find_accepted(const struct node *node, const struct spec *spec)
{
    struct amounts unreserved = node_most(node, "*");
    if (!spec->takes_reserved)
        return unreserved;
    struct amounts all = node_most(node, spec->role);
    return spec->takes_unreserved ? all : amounts_rest(all, unreserved);
}

struct amounts vacancy_find_room(const struct node *node, const struct spec *spec)
{
    return amounts_least(find_accepted(node, spec), node_room(node, spec->role));
}

size_t vacancy_count(const struct node *node, const struct spec *spec, size_t most)
{
    struct amounts size = amounts_of_spec(spec);
    struct amounts usable = amounts_least(node_unused(node, spec->role), find_accepted(node, spec));
    for (size_t kind = 0; kind < ROOM_KINDS; kind++)
        if (size.of[kind] > 0 && (size_t)(usable.of[kind] / size.of[kind]) < most)
            most = (size_t)(usable.of[kind] / size.of[kind]);
    return most;
}

static bool has_room(const struct node *node, const struct instance *i)
{
    const struct marathon *m = i->marathon;
    const struct spec *spec = &i->app->current.spec;
    struct amounts size = amounts_of_spec(spec);
    // The successor preempts. A share may be on a GPU that other work keeps in use.
    struct amounts lent = node->entry->lent;
    if (tenancy_shared_gpus(m, node->id) != NULL)
        lent.of[ROOM_GPUS] = 0;
    struct amounts unused = amounts_sum(node_unused(node, spec->role), lent);
    return amounts_are_zero(amounts_rest(size, find_accepted(node, spec))) &&
           amounts_are_zero(amounts_rest(amounts_rest(size, i->held), unused));
}

bool vacancy_follows(const struct instance *i)
{
    const struct marathon *m = i->marathon;
    if (i->state == INSTANCE_SCHEDULED || i->state >= INSTANCE_UNREACHABLE)
        return false;
    if (!presence_has(m, i->agent_id) || closing_since(m, i->agent_id) != 0)
        return false;
    const struct node *node = nodes_find(m, i->agent_id);
    if (node == NULL)
        return true;
    const struct applicant applicant = applicant_of(i->app);
    if (node_eligible(&applicant, node) != WHY_NOT)
        return false;
    return !nodes_are_known(m) || has_room(node, i);
}
