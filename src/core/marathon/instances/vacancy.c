// SPDX-License-Identifier: Apache-2.0

#include "marathon/instances/vacancy.h"

#include "marathon/instances/closing.h"
#include "marathon/instances/nodes.h"
#include "marathon/instances/presence.h"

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

static bool has_port(const struct instance *i, int32_t port)
{
    for (size_t at = 0; at < i->port_count; at++)
        if (i->ports[at] == port)
            return true;
    return false;
}

static bool needs_other_ports(const struct instance *i, const struct spec *spec)
{
    for (size_t at = 0; at < spec->port_count; at++)
        if (spec->ports[at].host_port > 0 && !has_port(i, spec->ports[at].host_port))
            return true;
    return false;
}

enum vacancy vacancy_after(const struct instance *i)
{
    const struct marathon *m = i->marathon;
    const struct spec *spec = &i->app->current.spec;
    if (i->state == INSTANCE_SCHEDULED || i->state >= INSTANCE_UNREACHABLE)
        return VACANCY_NONE;
    if (!presence_has(m, i->agent_id) || closing_since(m, i->agent_id) != 0)
        return VACANCY_NONE;
    const struct node *node = nodes_find(m, i->agent_id);
    if (node == NULL)
        return VACANCY_LIKELY;
    if (!node_suits(m, node, spec))
        return VACANCY_NONE;
    struct amounts growth = amounts_rest(amounts_of_spec(spec), i->held);
    struct amounts unused =
        amounts_rest(node_most(node, spec->role), node_others(m, node, spec->role));
    if (!amounts_are_zero(amounts_rest(growth, unused)))
        return nodes_are_known(m) ? VACANCY_NONE : VACANCY_LIKELY;
    return needs_other_ports(i, spec) ? VACANCY_LIKELY : VACANCY_SURE;
}
