// SPDX-License-Identifier: Apache-2.0
//
// Volumes that are kept although no app has them. An order to destroy that stands in an older state
// is void, because nobody knows whether it was taken back later. Its volumes become strays, as are
// those that the state has never known. A stray returns to an app that is defined with it.

#include "base/log.h"
#include "marathon/definition/id.h"
#include "marathon/instances/age.h"
#include "marathon/instances/fleet.h"
#include "marathon/instances/freed.h"
#include "marathon/instances/instances.h"
#include "marathon/instances/reservation_parts.h"

#define LOOK_AGAIN_NS (60 * NS_PER_S) // the least time between two questions about strays

enum { NAMED_MAX = 5 }; // strays in one warning

// ---- orders of an older state ----

static bool is_doomed(const struct reservation *r)
{
    return r->app == NULL || r->app->is_removed;
}

void reservations_resume(struct marathon *m)
{
    struct reservations *all = m->reservations;
    all->has_loaded_orders = all->freed.count > 0;
    MAP_FOREACH (&all->by_id, entry)
        all->has_loaded_orders |= is_doomed(entry->value);
    if (!all->has_loaded_orders)
        return;
    all->loaded_version = m->last_version;
    MAP_FOREACH (&m->fleet->instances, entry)
        map_put(&all->loaded_instances, entry->key, m);
}

void reservations_void_orders(struct marathon *m)
{
    struct reservations *all = m->reservations;
    MAP_FOREACH (&all->by_id, entry) {
        struct reservation *r = entry->value;
        if (!is_doomed(r))
            continue;
        log_warning("The reservation %s on the agent %s is not destroyed, because the order stands "
                    "in an older state, and may have been taken back",
                    r->id, r->agent_id);
        reservation_free(r);
    }
    freed_forget_all(m);
    all->has_loaded_orders = false;
    map_clear(&all->loaded_instances);
    age_want_list(m, true); // it tells which of them still exist
}

// Only a later state can have launched such a task.
void reservations_take_live_task(struct marathon *m, const char *task_id, int64_t started_at)
{
    const struct reservations *all = m->reservations;
    if (!all->has_loaded_orders)
        return;
    if (started_at <= all->loaded_version || started_at >= m->age->loaded_at)
        return;
    if (freed_has_task(m, task_id) || age_has_known(m, started_at))
        return;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *instance_id;
    if (id_of_task(arena, task_id, &instance_id) == NULL)
        return;
    if (!map_has(&all->loaded_instances, instance_id) && !map_has(instances_all(m), instance_id))
        reservations_void_orders(m);
}

// ---- strays ----

// Tells one definition of the app from another, and from none. It is never NULL.
static void *mark_of(const struct app *app)
{
    return (void *)(uintptr_t)(app != NULL && !app->is_removed ? app->current.configured_at + 2
                                                               : 1);
}

void reservation_note_stray(struct marathon *m, const char *label, const char *host)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *app_id = id_of_label(arena, label);
    const struct app *app = app_id != NULL ? fleet_find_app(m, app_id) : NULL;
    if (map_put(&m->reservations->strays, label, mark_of(app)) == NULL)
        log_warning("The reservation %s on %s may hold data, and no app claims it. It is kept "
                    "until its app is defined again, or until you destroy it at the master",
                    label, host);
}

size_t reservations_put_strays(const struct marathon *m, const struct app *app, struct buf *out)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    size_t count = 0;
    MAP_FOREACH (&m->reservations->strays, entry) {
        if (map_has(&m->reservations->by_id, entry->key) || freed_has(m, entry->key))
            continue;
        const char *app_id = id_of_label(arena, entry->key);
        const struct app *own = app_id != NULL ? fleet_find_app(m, app_id) : NULL;
        if (own == app && ++count <= NAMED_MAX)
            buf_printf(out, "%s%s", count > 1 ? ", " : "", entry->key);
    }
    return count;
}

bool reservation_has_untried_stray(const struct app *app)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const struct marathon *m = app->marathon;
    MAP_FOREACH (&m->reservations->strays, entry) {
        if (map_has(&m->reservations->by_id, entry->key) || freed_has(m, entry->key))
            continue;
        if (entry->value != mark_of(app) && text_is_equal(id_of_label(arena, entry->key), app->id))
            return true;
    }
    return false;
}

void reservations_look_again(struct marathon *m)
{
    struct reservations *all = m->reservations;
    if (all->looked_at != 0 && m->now.mono - all->looked_at < LOOK_AGAIN_NS)
        return;
    all->looked_at = m->now.mono;
    age_want_list(m, true);
}
