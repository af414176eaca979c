// SPDX-License-Identifier: Apache-2.0

#include "marathon/placement/eligible.h"

#include "marathon/agents/closing.h"
#include "marathon/agents/nodes.h"
#include "marathon/instances/owner.h"
#include "marathon/scheduler/silent.h"
#include "marathon/volumes/volume.h"
#include "model/broken_parts.h"

struct applicant applicant_of(const struct app *app)
{
    return (struct applicant){.marathon = app->marathon,
                              .spec = &app->current.spec,
                              .version = &app->current,
                              .is_job = app->owner->is_planned};
}

bool node_is_avoided(const struct marathon *m, const struct node *node, const struct spec *spec)
{
    if ((node->broken_parts & spec->parts & AGENT_PARTS_TRAFFIC) == 0)
        return false;
    for (size_t i = 0; i < spec->constraint_count; i++) {
        const struct constraint *c = &spec->constraints[i];
        bool is_literal = c->op == CONSTRAINT_LIKE && strpbrk(c->value, "|*+?[") == NULL;
        if (constraint_names_node(c) || (is_literal && strcmp(c->field, "@hostname") == 0))
            return false;
    }
    return !spec->is_daemon && volumes_allow_agent(m, spec, ""); // "" stands for any other agent
}

enum why node_eligible(const struct applicant *a, const struct node *node)
{
    const struct marathon *m = a->marathon;
    const struct spec *spec = a->spec;
    if (!a->is_job && node_is_only_for_runs(m, node))
        return WHY_SCARCE;
    if (!node_suits(m, node, spec, a->tallies) || node_is_avoided(m, node, spec))
        return WHY_CONSTRAINT;
    if (!volumes_allow_agent(m, spec, node->id))
        return WHY_RESERVATION;
    bool creates_volumes = volumes_lacking_disk(m, spec) > 0;
    if (creates_volumes && a->version != NULL && !volumes_may_create(m, a->version, node->id))
        return WHY_DISK;
    // As with an app's own volumes, a maintenance window does not keep a task from its data.
    bool is_at_home = spec->mount_count > 0 && !creates_volumes && !a->is_job;
    if (a->ignores_closing || spec->is_daemon || is_at_home)
        return WHY_NOT;
    return closing_forbids(m, node) ? WHY_MAINTENANCE : WHY_NOT;
}

bool node_takes_tasks(const struct marathon *m, const struct node *node)
{
    if (node_state_of(m, node) != NODE_ACTIVE)
        return false;
    // The offer of a node that is back may come before the next list of silent agents.
    return !list_is_empty(&node->entry->offers) || !silent_has_agent(m, node->id);
}
