// SPDX-License-Identifier: Apache-2.0

#include "marathon/apps/apps.h"

#include "marathon/apps/group.h"
#include "marathon/apps/move.h"
#include "marathon/apps/steps.h"
#include "marathon/instances/queue.h"

// ---- life cycle ----

void apps_begin(struct marathon *m)
{
    m->apps = arena_zalloc(m->arena, sizeof(*m->apps));
    list_init(&m->apps->moved);
    m->rules.enforcing = &m->apps->enforcing;
    history_begin(m);
    moves_begin(m);
}

void apps_resume(struct marathon *m)
{
    deployments_keep_converted(m);
    MAP_FOREACH (&m->apps->by_id, entry)
        steps_recover(entry->value);
}

void apps_free(struct marathon *m)
{
    MAP_FOREACH (&m->apps->by_id, entry) {
        struct app *app = entry->value;
        LIST_FOREACH (&app->instances, struct instance, in_app, i)
            instance_remove(m, i);
        app_free(app);
    }
    MAP_FOREACH (&m->apps->deployments, entry)
        deployment_free(entry->value);
    group_remove(m, "/");
    history_free(m);
    moves_free(m);
    map_free(&m->apps->by_id);
    map_free(&m->apps->groups);
    map_free(&m->apps->enforcing);
    map_free(&m->apps->deployments);
    MAP_FOREACH (&m->apps->subscribers, entry)
        mem_free(entry->value);
    map_free(&m->apps->subscribers);
}

// ---- questions ----

const struct map *apps_all(const struct marathon *m)
{
    return &m->apps->by_id;
}

void apps_add_roles(const struct marathon *m, struct map *roles)
{
    MAP_FOREACH (&m->apps->by_id, entry) {
        const struct app *app = entry->value;
        map_put(roles, app->current.spec.role, entry->value);
        if (deployed(app)->former != NULL)
            map_put(roles, deployed(app)->former->role, entry->value);
    }
}

void apps_count(const struct marathon *m, struct marathon_counts *counts)
{
    counts->groups += m->apps->groups.count;
    counts->deployments += m->apps->deployments.count;
    MAP_FOREACH (&m->apps->by_id, entry) {
        const struct app *app = entry->value;
        counts->apps += !app->is_removed;
        if (queue_has_only_spare(app))
            counts->instances -= app->scheduled_count; // the spare instance does not count
        else
            counts->waiting += app->scheduled_count;
        counts->running += app_count(app).running;
    }
}
