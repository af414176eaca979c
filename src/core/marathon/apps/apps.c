// SPDX-License-Identifier: Apache-2.0

#include "marathon/apps/apps.h"

#include "marathon/apps/autoscale.h"
#include "marathon/apps/group.h"
#include "marathon/apps/move.h"
#include "marathon/apps/settle.h"
#include "marathon/apps/steps.h"
#include "marathon/instances/instances.h"
#include "marathon/instances/queue.h"
#include "marathon/names/names.h"
#include "marathon/scheduler/launch.h"

// ---- as an owner ----

static void free_deployed(struct app *app)
{
    struct deployed *own = deployed(app);
    struct marathon *m = app->marathon;
    m->apps->listener->on_freed(app);
    map_remove(&m->apps->by_id, app->id);
    names_remove(app);
    marathon_note_role(m, app->current.spec.role);
    marathon_keep(m, &stored_app, app->id);
    steps_set_former(app, NULL, 0);
    autoscale_end(app);
    move_free(app);
    once_clear(&own->once);
    mem_free(own->timetable.instance_id);
    mem_free(own->timetable.last_run);
    mem_free(own->lookup.image);
    mem_free(own->lookup.failure);
    mem_free(own->pulled_on);
    mem_free(own->unknown);
    mem_free(own->undone);
    mem_free(own);
}

static void settle(struct app *app)
{
    struct deployed *own = deployed(app);
    own->watch.is_well = false;
    app_settle(app->marathon, app);
    former_settle(app);
    app->marathon->apps->listener->on_app(app);
    if (own->change != NULL)
        deployment_touch(app->marathon, own->change);
    if (own->scaling != NULL)
        deployment_touch(app->marathon, own->scaling);
    if (own->change == NULL && own->scaling == NULL && app->is_removed && app->instance_count == 0)
        app_free(app);
}

const struct owner apps_owner = {
    .instance_kind = &stored_instance,
    .shows_unused_offers = true,
    .has_replicas = true,
    .is_lasting = true,
    .find = deployed_find,
    .settle = settle,
    .place = deployed_place,
    .free = free_deployed,
    .set_variables = deployed_set_variables,
    .complete_task = deployed_complete_task,
    .take_state = deployed_take_state,
    .note_digest = deployed_note_digest,
    .take_end = deployed_take_end,
    .leave_volumes = deployed_leave_volumes,
    .lose_task = deployed_lose_task,
    .note_replaced_volume = once_note_replaced_volume,
    .yielder = &autoscale_yielder,
    .note_inherited = deployment_note_inherited,
};

// ---- life cycle ----

void apps_begin(struct marathon *m)
{
    m->apps = arena_zalloc(m->arena, sizeof(*m->apps));
    m->apps->owner = &apps_owner;
    list_init(&m->apps->moved);
    m->rules.enforcing = &m->apps->enforcing;
    history_begin(m);
    moves_begin(m);
}

void apps_resume(struct marathon *m)
{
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

int64_t apps_find_version(const struct marathon *m, const char *id)
{
    const struct app *app = app_find(m, id);
    const struct app_group *group = map_get(&m->apps->groups, id);
    return app != NULL ? app->current.time : group != NULL ? group->version : 0;
}
