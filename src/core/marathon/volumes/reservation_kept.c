// SPDX-License-Identifier: Apache-2.0
//
// Volumes that are kept although no app has them. An order to destroy that stands in an older state
// is void, because nobody knows whether it was taken back later. Its volumes become strays, as are
// those that the state has never known. A stray returns to an app that is defined with it.

#include <string.h>

#include "base/log.h"
#include "base/text.h"
#include "marathon/definition/id.h"
#include "marathon/instances/fleet.h"
#include "marathon/instances/instances.h"
#include "marathon/recovery/age.h"
#include "marathon/recovery/freed.h"
#include "marathon/volumes/reservation_parts.h"

#define LOOK_AGAIN_NS (60 * NS_PER_S) // the least time between two questions about strays

enum { NAMED_MAX = 5 }; // strays in one warning

// ---- orders of an older state ----

static bool is_doomed(const struct reservation *r)
{
    return r->app == NULL || r->app->is_removed;
}

// One that is not used yet is given up when its time is over.
static bool may_be_doomed(const struct reservation *r)
{
    return is_doomed(r) || !r->is_used;
}

static void note_order(struct marathon *m, const char *label)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *app_id = id_of_label(arena, label);
    const struct app *app = app_id != NULL ? fleet_find_app(m, app_id) : NULL;
    map_put(&m->reservations->loaded_orders, label, m);
    if (app_id != NULL && (app == NULL || app->current.spec.volume_count > 0))
        map_put(&m->reservations->doomed_apps, app_id, m);
}

void reservations_resume(struct marathon *m)
{
    struct reservations *all = m->reservations;
    MAP_FOREACH (&m->fleet->instances, entry)
        ((struct instance *)entry->value)->is_loaded = true;
    MAP_FOREACH (&all->freed, entry)
        note_order(m, entry->key);
    MAP_FOREACH (&all->by_id, entry)
        if (may_be_doomed(entry->value))
            note_order(m, entry->key);
    all->has_loaded_orders = all->loaded_orders.count > 0;
    if (!all->has_loaded_orders)
        return;
    all->loaded_version = m->last_version;
    MAP_FOREACH (&m->fleet->instances, entry) {
        const struct instance *i = entry->value;
        map_put(&all->loaded_instances, i->id, (void *)((uintptr_t)i->incarnation + 1));
    }
}

static void *version_of(const struct app *app)
{
    return (void *)(uintptr_t)app->current.time;
}

static void note_void_wipe(struct marathon *m, const char *label)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *app_id = id_of_label(arena, label);
    const struct app *app = app_id != NULL ? fleet_find_app(m, app_id) : NULL;
    if (app != NULL && !app->is_removed)
        map_put(&m->reservations->unwiped, label, version_of(app));
}

bool reservation_is_unwiped(const struct app *app)
{
    LIST_FOREACH ((struct list *)&app->reservations, struct reservation, in_app, r)
        if (map_get(&app->marathon->reservations->unwiped, r->id) == version_of(app))
            return true;
    return false;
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
        note_void_wipe(m, r->id);
        reservation_free(r);
    }
    freed_forget_all(m);
    all->has_loaded_orders = false;
    map_clear(&all->loaded_instances);
    map_clear(&all->loaded_orders);
    map_clear(&all->doomed_apps);
    age_want_list(m, true); // it tells which of them still exist
}

// Whether the loaded state has launched the task, or this process has made its instance.
static bool is_known_to_state(const struct marathon *m, const char *task_id,
                              const char *instance_id)
{
    uintptr_t next = (uintptr_t)map_get(&m->reservations->loaded_instances, instance_id);
    const char *dot = strrchr(task_id, '.');
    uint64_t number;
    if (next == 0)
        return map_has(instances_all(m), instance_id);
    return dot == NULL || text_parse_u64(dot + 1, &number, NULL) < 0 || number < next;
}

// Only a later state can have launched such a task.
void reservations_take_live_task(struct marathon *m, const char *task_id, int64_t started_at)
{
    const struct reservations *all = m->reservations;
    uint32_t incarnation;
    const struct instance *i = instance_of_task(m, task_id, &incarnation);
    if (i != NULL && i->reservation != NULL && i->incarnation == incarnation)
        i->reservation->is_confirmed |= i->staged_at < m->age->loaded_at;
    if (!all->has_loaded_orders)
        return;
    if (started_at <= all->loaded_version || started_at >= m->age->loaded_at)
        return;
    if (freed_has_task(m, task_id) || age_has_known(m, started_at))
        return;
    if (age_is_doubted(m, started_at))
        return; // the last restore has explained it
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *instance_id;
    if (id_of_task(arena, task_id, &instance_id) == NULL)
        return;
    if (!is_known_to_state(m, task_id, instance_id))
        reservations_void_orders(m);
}

// The state has a record of each instance with volumes that it has launched since that time.
static int64_t find_begin_of_records(const struct marathon *m)
{
    int64_t at = m->inheritance != NULL ? m->reservations->loaded_version : m->age->known_until;
    return at > m->age->restored_at ? at : m->age->restored_at;
}

static bool lacks_task(const struct marathon *m, const char *task_id, const char *instance_id,
                       int64_t started_at)
{
    uint32_t incarnation;
    const struct instance *i = instance_of_task(m, task_id, &incarnation);
    if (i != NULL)
        return incarnation > i->incarnation;
    if (freed_has_task(m, task_id) || map_has(instances_all(m), instance_id))
        return false;
    if (freed_has_instance(m, instance_id))
        return freed_is_later_task(m, instance_id, task_id);
    return started_at > find_begin_of_records(m) && started_at < m->age->loaded_at;
}

void reservations_take_task(struct marathon *m, const char *task_id, int64_t started_at)
{
    if (m->reservations->doomed_apps.count == 0)
        return;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *instance_id, *app_id = id_of_task(arena, task_id, &instance_id);
    if (app_id == NULL || !map_has(&m->reservations->doomed_apps, app_id))
        return;
    if (age_is_doubted(m, started_at))
        return; // the last restore may have explained it; if the time is 0, the list will tell
    if (lacks_task(m, task_id, instance_id, started_at))
        reservations_void_orders(m);
}

// An offer shows that the master has the agent. So a list that is asked for afterwards has the
// agent's tasks, also one that has just left these volumes.
bool reservation_hold_order(struct marathon *m, const char *label, const char *agent_id)
{
    struct reservations *all = m->reservations;
    if (m->effects.list_tasks == NULL || !map_has(&all->loaded_orders, label))
        return m->age->awaits_list;
    if (!map_has(&all->checks, agent_id)) {
        map_put(&all->checks, agent_id, (void *)(uintptr_t)(m->age->question_count + 1));
        age_want_list(m, true);
    }
    bool is_held = m->age->answered_count < (uintptr_t)map_get(&all->checks, agent_id);
    all->holds_orders |= is_held;
    return is_held;
}

void reservations_note_answer(struct marathon *m)
{
    if (!m->reservations->holds_orders)
        return;
    m->reservations->holds_orders = m->age->wants_list;
    instances_want_offers(m);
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
    bool is_new = map_put(&m->reservations->strays, label, mark_of(app)) == NULL;
    if (is_new && !map_has(&m->reservations->withheld, label))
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
        if (own != NULL && map_has(&m->reservations->withheld, entry->key))
            continue;
        if (own == app && ++count <= NAMED_MAX)
            buf_printf(out, "%s%s", count > 1 ? ", " : "", entry->key);
    }
    return count;
}

size_t reservations_put_withheld(const struct app *app, struct buf *out)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    size_t count = 0;
    MAP_FOREACH (&app->marathon->reservations->withheld, entry) {
        const char *user = entry->value;
        if (!text_is_equal(id_of_label(arena, entry->key), app->id) || ++count > NAMED_MAX)
            continue;
        buf_printf(out, "%s%s (%s)", count > 1 ? ", " : "", entry->key,
                   reservation_tell_user(user, arena));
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
