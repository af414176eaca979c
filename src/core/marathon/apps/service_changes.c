// SPDX-License-Identifier: Apache-2.0

#include "marathon/apps/service_changes.h"

#include "marathon/apps/image_volumes.h"
#include "marathon/definition/id.h"
#include "marathon/definition/runtime.h"
#include "marathon/instances/digests.h"

// A restart and a rollback copy the app's current number, which lacks the exited instances.
static void revive_exited(const struct app *app, struct change *change)
{
    Marathon__App *next = change->definition;
    if (change->is_written || change->is_copy || next->instances != app->current.spec.instances)
        return;
    if (change->is_restart || !plan_is_scaling_only(app->current.definition, next))
        next->instances += exits_of(app).count;
}

// An edit releases no newer push, which its author has not seen, and which no step has prepared.
static void keep_digest(struct arena *arena, const struct app *app, struct change *change)
{
    const Marathon__Container *now = app->current.definition->container;
    const Marathon__Container *next = change->definition->container;
    if (change->digest == NULL && !change->is_restart &&
        definition_is_of_stack(change->definition) && runtime_has_tag(now) &&
        runtime_has_tag(next) && strcmp(now->docker->image, next->docker->image) == 0)
        change->digest = arena_strdup(arena, app_digest(app, app->current.configured_at));
}

void service_changes_prepare(const struct marathon *m, struct change_set *set)
{
    for (size_t i = 0; i < set->count; i++) {
        struct change *change = &set->changes[i];
        const struct app *app = app_find(m, change->id);
        if (app == NULL || change->definition == NULL || change->is_scaling)
            continue;
        image_volumes_inherit(set->arena, app, change->definition);
        keep_digest(set->arena, app, change);
        if (exits_of(app).count > 0)
            revive_exited(app, change);
    }
}

bool service_change_keeps_tasks(const struct app *app, const struct change *change)
{
    const Marathon__App *now = app->current.definition;
    if (!definition_is_of_stack(now) || !plan_has_digest(app, change, app->current.configured_at))
        return false;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Marathon__App *next = definition_copy(arena, change->definition);
    next->upgrade_strategy = now->upgrade_strategy;
    next->unreachable_strategy = now->unreachable_strategy;
    next->restart_policy = now->restart_policy;
    next->has_auto_volume = now->has_auto_volume;
    next->auto_volume = now->auto_volume;
    WIRE_SHARE(next, dependencies, now, dependencies);
    WIRE_SHARE(next, restart_with, now, restart_with);
    // A shorter grace period is for later tasks.
    if (now->n_health_checks == 1 && next->n_health_checks == 1 &&
        next->health_checks[0]->grace_period_seconds < now->health_checks[0]->grace_period_seconds)
        next->health_checks[0]->grace_period_seconds = now->health_checks[0]->grace_period_seconds;
    return plan_is_scaling_only(now, next);
}

void service_changes_spread_restarts(const struct marathon *m, struct change_set *set)
{
    if (set->count == 0)
        return;
    struct change *const end = set->changes + set->count;
    struct map updated = MAP_INIT;
    for (struct change *change = set->changes; change < end; change++)
        if (change->type == PLAN_RESTART && change->configured_at == 0)
            map_put(&updated, change->id, change);
    for (struct change *change = set->changes; change < end; change++) {
        const struct app *app = app_find(m, change->id);
        if (app == NULL || (change->type != PLAN_NONE && change->type != PLAN_SCALE))
            continue;
        const char *group = id_parent(set->arena, change->id);
        WIRE_FOREACH (change->definition, restart_with, name) {
            const char *id;
            if (id_resolve(set->arena, group, name, &id, NULL) < 0 || !map_has(&updated, id))
                continue;
            change->type = PLAN_RESTART;
            change->is_restart = change->sets_definition = true;
            change->configured_at = 0;
            if (change->digest == NULL)
                change->digest =
                    arena_strdup(set->arena, app_digest(app, app->current.configured_at));
        }
    }
    map_free(&updated);
}
