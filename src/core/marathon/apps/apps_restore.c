// SPDX-License-Identifier: Apache-2.0
//
// What becomes of apps when the state is an older copy. Their newer tasks become instances again,
// as far as the apps have room for them.

#include <string.h>

#include "marathon/apps/deployment.h"
#include "marathon/apps/settle.h"
#include "marathon/recovery/age.h"
#include "marathon/volumes/reservation.h"

#define STOPPED "was stopped, because the state is from a backup"

// The deployment may have been rolled back before it ended the instances that it left no place for.
static void keep_number(struct app *app, const char *before)
{
    if (app->current.spec.is_daemon || deployed(app)->autoscale != NULL)
        return;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const Marathon__App *former =
        definition_load(arena, json_tree_get(doc_parse(arena, before), "definition"));
    size_t count = app_count_alive(app), wanted = app->current.spec.instances;
    if (former != NULL && (size_t)former->instances < count)
        count = (size_t)former->instances; // the others are successors
    if (count <= wanted)
        return;
    app_set_instances(app, count);
    app_note_undone(app, "it keeps its %zu instances, and is not scaled down to %zu", count,
                    wanted);
}

static void stop_change(struct marathon *m, const struct changed_app *changed)
{
    struct app *app = app_find(m, changed->id);
    if (app == NULL || !changed_is_held(changed))
        return;
    app_note_undone(app, "deployment %s " STOPPED "%s", changed->deployment->id,
                    changed->sets_definition && changed->before != NULL
                        ? ". Its instances may have another definition until you restart it"
                        : "");
    if (changed->sets_number && changed->before != NULL)
        keep_number(app, changed->before);
}

void apps_restore(struct marathon *m)
{
    // They have long ended. Going on would replace or roll back tasks that are newer.
    MAP_FOREACH (&m->apps->deployments, entry) {
        struct deployment *d = entry->value;
        if (d->version > m->age->loaded_at)
            continue;
        for (size_t i = 0; i < d->changed_count; i++)
            stop_change(m, &d->changed[i]);
        deployment_cancel(m, d);
    }
    // New instances take the places, so that no id of a task is given twice.
    MAP_FOREACH (&m->apps->by_id, entry) {
        struct app *app = entry->value;
        LIST_FOREACH (&app->instances, struct instance, in_app, i)
            if (i->state == INSTANCE_SCHEDULED)
                instance_remove(m, i);
    }
}

bool app_awaits_answers(const struct app *app)
{
    const struct marathon *m = app->marathon;
    if (m->age->restored_at == 0)
        return false;
    bool is_fresh = m->age->restored_at >= m->age->loaded_at;
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i) {
        if (i->state == INSTANCE_SCHEDULED)
            continue;
        if (!is_fresh && !age_is_doubted(m, i->staged_at))
            continue; // it was started after the restore
        if (i->is_unanswered || !m->is_subscribed)
            return true;
        if (i->unknown_since != 0)
            return true; // it has probably ended, but still counts as alive
    }
    return false;
}

void app_note_surplus(struct app *app)
{
    const struct deployed *own = deployed(app);
    if (own->undone == NULL || strstr(own->undone, STOPPED) == NULL)
        return; // no restore has stopped its last change
    if (own->change != NULL || own->scaling != NULL || own->autoscale != NULL)
        return;
    struct census c = app_census(app);
    size_t launched = c.alive - c.waiting, wanted = app->current.spec.instances;
    if (launched > wanted)
        app_note_undone(app, "%zu of its %zu instances were ended, because it is to have %zu",
                        launched - wanted, launched, wanted);
}

// Returns the instance whose place a task that has started at that time may take, or NULL. That is
// one that waits, or one that this process has started for want of that task.
static struct instance *find_stand_in(struct app *app, int64_t started_at)
{
    struct instance *found = NULL;
    LIST_FOREACH (&app->instances, struct instance, in_app, i) {
        if (!instance_is_alive(i))
            continue;
        if (i->state == INSTANCE_SCHEDULED)
            return i;
        if (i->staged_at > started_at && started_at < app->marathon->age->loaded_at &&
            i->staged_at >= app->marathon->age->loaded_at)
            found = i;
    }
    return found;
}

static enum inherited_kind reclaim(struct app *app, const struct newer_task *task)
{
    struct marathon *m = app->marathon;
    const struct changed_app *change = deployed(app)->change;
    int64_t changed_at =
        app->is_removed && change != NULL ? change->deployment->version : app->current.time;
    if (inherit_is_foreign(app, task))
        return INHERITED_FOREIGN;
    if (changed_at > task->started_at)
        return INHERITED_OUTDATED;
    if (app->is_removed || task->record == NULL)
        return INHERITED_UNFIT;
    // An earlier task of the same instance has ended, or this one would not have been launched.
    struct instance *own = map_get(instances_all(m), task->instance_id);
    struct reservation *r = reservation_find_vacant(app, json_tree_text(task->record, "agent"),
                                                    task->instance_id, task->volume_id);
    if (app->current.spec.volume_count > 0 && r == NULL)
        return INHERITED_UNFIT;
    bool is_full = !app->current.spec.is_daemon &&
                   app_count_alive(app) - (own != NULL && instance_is_alive(own)) >=
                       app->current.spec.instances;
    struct instance *stand_in =
        is_full && own == NULL ? find_stand_in(app, task->started_at) : NULL;
    if (is_full && own == NULL && stand_in == NULL)
        return INHERITED_SURPLUS;
    if (own != NULL)
        instance_remove(m, own);
    bool leaves_data = stand_in != NULL && stand_in->state != INSTANCE_SCHEDULED && r != NULL;
    if (stand_in != NULL)
        instance_kill(m, stand_in, true);
    struct instance *i = instance_read(app, task->instance_id, task->record);
    if (r != NULL)
        reservation_give(r, i);
    i->is_unanswered = i->is_reclaimed = true;
    instance_keep(i);
    app_touch(app);
    app_note_once(app, "it got tasks back that are newer than the restored state. If it was "
                       "changed after the backup, they have that later definition. A health "
                       "check ends them only after they have passed it once");
    if (leaves_data)
        app_note_undone(app, "a stand-in was ended, because a task has returned with older data. "
                             "The stand-in's volumes are kept, and a further instance gets them");
    return INHERITED_NONE;
}

enum inherited_kind apps_reclaim(struct app *app, const struct newer_task *task)
{
    struct marathon *m = app->marathon;
    enum inherited_kind kind = reclaim(app, task);
    struct instance *own = map_get(instances_all(m), task->instance_id);
    // Its next task would get the id of the one that runs unlisted. A new instance takes its place.
    if (kind != INHERITED_NONE && own != NULL && own->staged_at < m->age->loaded_at)
        instance_remove(m, own);
    return kind;
}
