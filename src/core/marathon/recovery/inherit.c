// SPDX-License-Identifier: Apache-2.0

#include "marathon/recovery/inherit.h"

#include "base/log.h"
#include "marathon/definition/id.h"
#include "marathon/instances/fleet.h"
#include "marathon/instances/instances.h"
#include "marathon/instances/queue.h"
#include "marathon/recovery/age.h"
#include "marathon/recovery/freed.h"
#include "marathon/recovery/inherit_parts.h"
#include "marathon/volumes/reservation_parts.h"
#include "model/task_state.h"

#define RETURN_NS (900 * NS_PER_S) // agents may return with more tasks for this long
#define ANSWER_NS (2 * NS_PER_S)   // launches wait this long for the first reconciliation
#define VOLUME_NS (30 * NS_PER_S)  // an app waits this long for offers of its former volumes

enum { MISSED_MAX = 6 }; // a task is gone after this many reconciliations without it

// ---- life cycle ----

static void on_timer(struct timer *timer, struct instant now)
{
    (void)now;
    queue_want_offers(CONTAINER_OF(timer, struct unlisted, timer)->marathon);
}

static void revive_at(struct unlisted *all, int64_t deadline)
{
    if (!timer_is_set(&all->timer) || deadline < all->timer.deadline)
        timer_set(&all->marathon->timers, &all->timer, deadline);
}

void inherit_init(struct marathon *m)
{
    m->unlisted = arena_zalloc(m->arena, sizeof(*m->unlisted));
    m->unlisted->marathon = m;
    m->unlisted->timer.run = on_timer;
}

static void begin(struct marathon *m, bool has_tasks)
{
    if (m->inheritance == NULL)
        m->inheritance = arena_zalloc(m->arena, sizeof(*m->inheritance));
    m->inheritance->has_tasks = has_tasks;
}

void inherit_begin(struct marathon *m)
{
    begin(m, true);
    marathon_keep(m, &stored_inheritance, "");
    age_want_list(m, false); // for the numbers of runs that have ended
}

static bool is_taking_over(const struct marathon *m)
{
    return m->inheritance != NULL && m->inheritance->has_tasks;
}

bool inherit_is_early(const struct marathon *m)
{
    if (is_taking_over(m))
        return m->now.mono - m->unlisted->subscribed_at < RETURN_NS;
    return age_is_doubted(m, marathon_now_ms(m) - RETURN_NS / NS_PER_MS) &&
           m->age->restored_at <= marathon_now_ms(m);
}

static char *write_inheritance(const struct marathon *m, const char *id)
{
    (void)id;
    if (m->inheritance == NULL)
        return NULL;
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    doc_begin(&w, &text);
    JSON_KEY_BOOL(&w, "tasks", m->inheritance->has_tasks);
    JSON_KEY_I64(&w, "lostAt", m->inheritance->lost_at);
    DOC_OPEN_OBJECT(&w, "users");
    MAP_FOREACH (&m->unlisted->accepted, app)
        json_key_string(&w, app->key, app->value);
    json_object_close(&w);
    json_object_close(&w);
    return buf_take(&text);
}

static int read_inheritance(struct marathon *m, const struct stored_record *record,
                            struct error *err)
{
    (void)err;
    begin(m, json_tree_is_true(record->json, "tasks"));
    m->inheritance->lost_at = json_tree_integer(record->json, "lostAt");
    JSON_TREE_FOREACH (json_tree_get(record->json, "users"), app)
        if (app->key != NULL && app->text != NULL)
            mem_free(map_put(&m->unlisted->accepted, app->key, mem_strdup(app->text)));
    return 0;
}

const struct stored_kind stored_inheritance = {
    .prefix = "inheritance",
    .id = STORED_ALONE,
    .write = write_inheritance,
    .read = read_inheritance,
};

static void free_task(struct inherited_task *task)
{
    mem_free(task->agent_id);
    mem_free(task->user);
    mem_free(task);
}

static void free_tasks(struct marathon *m)
{
    MAP_FOREACH (&m->unlisted->apps, app) {
        MAP_FOREACH ((struct map *)app->value, task)
            free_task(task->value);
        map_free(app->value);
        mem_free(app->value);
    }
    map_free(&m->unlisted->apps);
    timer_cancel(&m->timers, &m->unlisted->timer);
}

void inherit_free(struct marathon *m)
{
    free_tasks(m);
    MAP_FOREACH (&m->unlisted->down, app)
        mem_free(app->value);
    map_free(&m->unlisted->down);
    MAP_FOREACH (&m->unlisted->accepted, app)
        mem_free(app->value);
    map_free(&m->unlisted->accepted);
}

// ---- the framework ----

void inherit_forget_tasks(struct marathon *m)
{
    MAP_FOREACH (&m->unlisted->apps, app)
        MAP_FOREACH ((struct map *)app->value, task)
            orphans_note_gone(m, app->key, task->value);
    free_tasks(m);
    if (m->inheritance == NULL)
        return;
    begin(m, false);
    marathon_keep(m, &stored_inheritance, "");
}

void inherit_subscribed(struct marathon *m)
{
    m->unlisted->subscribed_at = m->now.mono;
}

// ---- the inherited tasks ----

// Returns NULL if the app has none.
static struct map *tasks_of(const struct marathon *m, const char *app_id)
{
    struct map *tasks = app_id != NULL ? map_get(&m->unlisted->apps, app_id) : NULL;
    return tasks != NULL && tasks->count > 0 ? tasks : NULL;
}

bool inherit_has_tasks(const struct marathon *m, const char *app_id)
{
    return tasks_of(m, app_id) != NULL;
}

const struct map *inherit_get_tasks(const struct marathon *m, const char *key)
{
    return tasks_of(m, key);
}

static void touch(struct marathon *m, const char *app_id)
{
    struct app *app = fleet_find_app(m, app_id);
    if (app == NULL)
        return;
    if (is_taking_over(m) && app->owner->note_inherited != NULL)
        app->owner->note_inherited(app);
    app_touch(app);
}

// Returns the owner whose `task_prefix` the id has, or NULL.
static const struct owner *find_by_prefix(const struct marathon *m, const char *task_id)
{
    OWNERS_FOREACH (m, owner)
        if (owner->task_prefix != NULL && text_starts_with(task_id, owner->task_prefix))
            return owner;
    return NULL;
}

// Returns the key that an inherited task is filed under: its app's id, or its owner's
// `task_prefix`. Returns NULL if no service gives such an id.
static const char *find_key(const struct marathon *m, const char *task_id, struct arena *arena)
{
    const struct owner *owner = find_by_prefix(m, task_id);
    const char *instance_id;
    return owner != NULL ? owner->task_prefix : id_of_task(arena, task_id, &instance_id);
}

static bool has_launched(const struct marathon *m, const char *task_id)
{
    const struct owner *owner = find_by_prefix(m, task_id);
    uint32_t incarnation;
    if (freed_has_task(m, task_id))
        return true;
    if (owner != NULL)
        return owner->has_launched(m, task_id);
    const struct instance *i = instance_of_task(m, task_id, &incarnation);
    return i != NULL && incarnation <= i->incarnation;
}

static struct inherited_task *find_task(const struct marathon *m, const char *task_id)
{
    if (m->unlisted->apps.count == 0)
        return NULL;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const struct map *tasks = tasks_of(m, find_key(m, task_id, arena));
    return tasks != NULL ? map_get(tasks, task_id) : NULL;
}

static void warn_of_first_task(const struct marathon *m, const char *key)
{
    const struct owner *owner = find_by_prefix(m, key);
    const struct app *app = fleet_find_app(m, key);
    if (owner != NULL)
        log_warning("%s have tasks from before the state was lost; they keep running until they "
                    "end, but are not listed",
                    owner->name);
    else if (app == NULL || app->is_removed)
        log_warning("'%s' is not defined, but has tasks from before the state was lost; they "
                    "keep running until it is defined again",
                    key);
}

static void forget(struct marathon *m, const char *app_id, const char *task_id)
{
    struct map *tasks = tasks_of(m, app_id);
    struct inherited_task *task = tasks != NULL ? map_remove(tasks, task_id) : NULL;
    if (task == NULL)
        return;
    orphans_note_gone(m, app_id, task);
    free_task(task);
    struct app *app = fleet_find_app(m, app_id);
    if (app == NULL)
        return;
    app->volumes_due_at = m->now.mono + VOLUME_NS;
    queue_want_offers(m);
    app_touch(app);
}

static void end_task(struct marathon *m, const char *task_id, struct inherited_task *task)
{
    task->is_killed = true;
    status_kill_stray(m, task_id, task->agent_id);
}

bool inherit_reconcile(struct marathon *m)
{
    size_t count = 0;
    bool misses_one = false;
    MAP_FOREACH (&m->unlisted->apps, app) {
        MAP_FOREACH ((struct map *)app->value, entry) {
            struct inherited_task *task = entry->value;
            misses_one |= task->missed > 0;
            if (++task->missed > MISSED_MAX)
                forget(m, app->key, entry->key);
        }
        count += ((struct map *)app->value)->count;
    }
    if (is_taking_over(m) && !inherit_is_early(m) && count == 0) {
        m->inheritance->has_tasks = false;
        marathon_keep(m, &stored_inheritance, "");
    }
    if (inherit_is_early(m) && m->reservations->by_id.count > 0)
        reservations_look_again(m); // an agent may have returned with idle volumes
    return inherit_is_early(m) || misses_one;
}

// The stored instance that has launched this task since the state was saved, or NULL.
static struct instance *find_own(const struct marathon *m, const char *task_id)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *instance_id;
    if (id_of_task(arena, task_id, &instance_id) == NULL)
        return NULL;
    return map_get(instances_all(m), instance_id);
}

static struct inherited_task *add_task(struct marathon *m, const char *key, const char *task_id,
                                       const char *agent_id, bool may_be_stale)
{
    struct map *tasks = map_get(&m->unlisted->apps, key);
    if (tasks == NULL) {
        tasks = mem_zalloc(sizeof(*tasks));
        map_put(&m->unlisted->apps, key, tasks);
        if (is_taking_over(m))
            warn_of_first_task(m, key);
    }
    struct inherited_task *task = mem_zalloc(sizeof(*task));
    task->agent_id = mem_strdup(agent_id);
    task->found_at = m->now.mono;
    task->kind = is_taking_over(m) ? INHERITED_OUTDATED : INHERITED_NEW;
    map_put(tasks, task_id, task);
    touch(m, key);
    const struct instance *own = find_own(m, task_id);
    if (own != NULL && own->reservation != NULL)
        reservation_use(own->reservation); // the state may be from before its first task
    if (task->kind == INHERITED_NEW && may_be_stale)
        status_ask_about_stray(m, task_id, task->agent_id);
    return task;
}

void inherit_add_listed(struct marathon *m, const char *task_id, const char *agent_id)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    if (find_task(m, task_id) != NULL || has_launched(m, task_id))
        return;
    add_task(m, find_key(m, task_id, arena), task_id, agent_id, m->is_subscribed);
    age_want_list(m, true);
}

static bool needs_lookup(const struct inherited_task *task)
{
    return !task->is_killed && (task->kind == INHERITED_NEW || task->kind == INHERITED_UNSEEN);
}

// In a secure cluster, only the list tells whether an app may replace the task.
static bool lacks_user(const struct marathon *m, const struct inherited_task *task)
{
    if (m->options.roster == NULL || m->effects.list_tasks == NULL)
        return false;
    return task->kind == INHERITED_OUTDATED && !task->has_user;
}

// Whether an agent tells of a task that has ended before the takeover.
static bool is_missed_end(const struct marathon *m, const char *key,
                          const Mesos__V1__TaskStatus *status)
{
    if (!is_taking_over(m) || !inherit_is_early(m) || map_has(&m->unlisted->apps, key))
        return false;
    return status->has_uuid && task_state_is_terminal(status->state);
}

bool inherit_take_status(struct marathon *m, const Mesos__V1__TaskStatus *status)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *task_id = status->task_id->value, *app_id = find_key(m, task_id, arena);
    if (app_id == NULL)
        return false;
    if (has_launched(m, task_id)) {
        forget(m, app_id, task_id);
        return false;
    }
    const struct owner *owner = find_by_prefix(m, task_id);
    if (owner != NULL && is_taking_over(m))
        owner->note_inherited_task(m, task_id);
    if (task_state_is_terminal(status->state) && owner != NULL && find_task(m, task_id) != NULL &&
        !is_taking_over(m))
        age_want_list(m, true); // a held element learns of that end from the list
    if (is_missed_end(m, app_id, status))
        orphans_note_down(m, app_id, NULL);
    if (status->agent_id == NULL || (status->state != MESOS__V1__TASK_STATE__TASK_STAGING &&
                                     status->state != MESOS__V1__TASK_STATE__TASK_STARTING &&
                                     status->state != MESOS__V1__TASK_STATE__TASK_RUNNING &&
                                     status->state != MESOS__V1__TASK_STATE__TASK_KILLING)) {
        forget(m, app_id, task_id);
        return false;
    }
    struct inherited_task *task = find_task(m, task_id);
    bool is_looked_up = task != NULL && m->age->is_asking && m->age->asks_whole;
    // An agent may repeat an old update of a task whose end the master has told already.
    if (task == NULL)
        task = add_task(m, app_id, task_id, status->agent_id->value, status->has_uuid);
    if ((needs_lookup(task) || lacks_user(m, task)) && !is_looked_up)
        age_want_list(m, true);
    task->missed = 0;
    if (task->is_killed && status->state != MESOS__V1__TASK_STATE__TASK_KILLING)
        end_task(m, task_id, task); // the kill may have been lost
    return true;
}

void inherit_kill(struct marathon *m, const char *task_id)
{
    struct inherited_task *task = find_task(m, task_id);
    if (task == NULL)
        return;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    mem_free(map_remove(&m->unlisted->down, find_key(m, task_id, arena)));
    end_task(m, task_id, task);
    if (find_own(m, task_id) != NULL)
        queue_want_offers(m); // it may have held its app's launches
}

// ---- tasks that are newer than the state ----

bool inherit_is_unlisted(const struct marathon *m, const char *task_id)
{
    return find_task(m, task_id) != NULL;
}

bool inherit_is_new(const struct marathon *m, const char *task_id)
{
    const struct inherited_task *task = find_task(m, task_id);
    return task != NULL && needs_lookup(task);
}

void inherit_note_start(struct marathon *m, const char *task_id, int64_t started_at,
                        const char *user)
{
    struct inherited_task *task = find_task(m, task_id);
    if (task == NULL || task->started_at != 0)
        return;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    if (lacks_user(m, task))
        touch(m, find_key(m, task_id, arena));
    task->started_at = started_at;
    mem_free(task->user);
    task->user = mem_strdup(user);
    task->has_user = true;
}

int64_t inherit_find_last_start(const struct app *app)
{
    const struct map *tasks = tasks_of(app->marathon, app->id);
    int64_t last = 0;
    if (tasks == NULL)
        return 0;
    MAP_FOREACH (tasks, entry) {
        const struct inherited_task *task = entry->value;
        last = task->started_at > last ? task->started_at : last;
    }
    return last;
}

static int64_t version_of(const struct app *app)
{
    return app == NULL || app->is_removed ? -1 : app->current.time;
}

void inherit_set_kind(struct marathon *m, const char *task_id, enum inherited_kind kind)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *key = find_key(m, task_id, arena);
    struct inherited_task *task = find_task(m, task_id);
    if (kind == INHERITED_NONE) {
        free_task(map_remove(tasks_of(m, key), task_id));
        queue_want_offers(m);
        return;
    }
    if (task->version == 0 && kind == INHERITED_FOREIGN)
        log_warning("Task %s is of another user than its restored app. It keeps running, but is "
                    "not listed. `mesos task kill` ends it",
                    task_id);
    else if (task->version == 0 && kind != INHERITED_OUTDATED)
        log_warning("Task %s is newer than the stored state. It keeps running, but is not listed. "
                    "POST /v2/tasks/delete ends it",
                    task_id);
    if (kind == INHERITED_FOREIGN)
        queue_want_offers(m); // it has counted as an instance so far
    task->kind = kind;
    task->version = version_of(fleet_find_app(m, key));
    touch(m, key);
}

void inherit_note_unseen(struct marathon *m)
{
    MAP_FOREACH (&m->unlisted->apps, app) {
        MAP_FOREACH ((struct map *)app->value, entry) {
            const struct inherited_task *task = entry->value;
            if (needs_lookup(task) && find_own(m, entry->key) != NULL)
                queue_want_offers(m); // its app's launches have waited for the list
            if (task->kind == INHERITED_NEW && !task->is_killed)
                inherit_set_kind(m, entry->key, INHERITED_UNSEEN);
        }
    }
}

void inherit_note_answered(struct marathon *m)
{
    MAP_FOREACH (&m->unlisted->apps, app) {
        MAP_FOREACH ((struct map *)app->value, entry) {
            struct inherited_task *task = entry->value;
            if (task->awaits_list)
                touch(m, app->key);
            task->awaits_list = false;
        }
    }
}

bool inherit_is_spared(const struct inherited_task *task)
{
    if (task->is_killed || task->kind == INHERITED_FOREIGN)
        return false;
    return task->kind != INHERITED_NEW && task->kind != INHERITED_OUTDATED;
}

// Only admins have pods, and each container may have another user.
bool inherit_is_foreign(const struct app *app, const struct newer_task *task)
{
    if (app->marathon->options.roster == NULL || app->current.spec.is_pod)
        return false;
    const char *own = app_user(app), *usual = app->marathon->options.user;
    return !text_is_equal(own != NULL ? own : usual, task->user != NULL ? task->user : usual);
}

// Whether a list has shown that the app would replace a task of another user.
static bool has_turned_foreign(const struct app *app, const struct inherited_task *task)
{
    if (task->is_killed || !task->has_user)
        return false;
    if (task->kind == INHERITED_FOREIGN || task->kind == INHERITED_NEW)
        return false;
    return inherit_is_foreign(app, &(struct newer_task){.user = task->user});
}

// Its kind lags behind a change that has just given the app the task's user.
static bool stays_foreign(const struct app *app, const struct inherited_task *task)
{
    if (task->is_killed || task->kind != INHERITED_FOREIGN)
        return false;
    return !task->has_user || inherit_is_foreign(app, &(struct newer_task){.user = task->user});
}

void inherit_put_foreign(const struct app *app, struct buf *out)
{
    const struct map *tasks = tasks_of(app->marathon, app->id);
    if (tasks == NULL)
        return;
    MAP_FOREACH (tasks, entry) {
        const struct inherited_task *task = entry->value;
        if (stays_foreign(app, task) || has_turned_foreign(app, task))
            buf_printf(out, "%s%s", out->size > 0 ? ", " : "", entry->key);
    }
}

// Only the list tells whose a task is.
static bool is_of_unknown_user(const struct app *app, const struct inherited_task *task)
{
    return task->kind == INHERITED_UNSEEN && app->marathon->options.roster != NULL &&
           !task->has_user;
}

bool inherit_has_unknown_user(const struct app *app)
{
    const struct map *tasks = tasks_of(app->marathon, app->id);
    if (tasks == NULL)
        return false;
    MAP_FOREACH (tasks, entry)
        if (inherit_is_spared(entry->value) && is_of_unknown_user(app, entry->value))
            return true;
    return false;
}

void inherit_put_spared(const struct app *app, struct buf *out)
{
    const struct map *tasks = tasks_of(app->marathon, app->id);
    if (tasks == NULL)
        return;
    MAP_FOREACH (tasks, entry)
        if (inherit_is_spared(entry->value) && !has_turned_foreign(app, entry->value))
            buf_printf(out, "%s%s", out->size > 0 ? ", " : "", entry->key);
}

void inherit_count_on(const struct marathon *m, const char *agent_id, struct map *counts)
{
    MAP_FOREACH (&m->unlisted->apps, app) {
        uintptr_t count = 0;
        MAP_FOREACH ((struct map *)app->value, entry) {
            const struct inherited_task *task = entry->value;
            count += !task->is_killed && text_is_equal(task->agent_id, agent_id);
        }
        if (count > 0 && find_by_prefix(m, app->key) == NULL)
            map_put(counts, app->key, (void *)count);
    }
}

void inherit_review(struct app *app, bool is_changing)
{
    struct map *tasks = tasks_of(app->marathon, app->id);
    if (tasks == NULL)
        return;
    MAP_FOREACH (tasks, entry) {
        struct inherited_task *task = entry->value;
        if (task->kind == INHERITED_FOREIGN && task->version != version_of(app)) {
            task->kind = INHERITED_NEW; // the app may have its user by now
            age_want_list(app->marathon, true);
        }
        if (has_turned_foreign(app, task)) {
            task->kind = INHERITED_FOREIGN;
            task->version = version_of(app);
            queue_want_offers(app->marathon);
        }
        if (!inherit_is_spared(task))
            continue;
        if (is_of_unknown_user(app, task))
            continue;
        if (is_changing && task->version != version_of(app)) {
            task->kind = INHERITED_OUTDATED;
            task->is_released = true;
        } else if (task->kind == INHERITED_SURPLUS &&
                   app->scheduled_count > reservation_count_resumable(app)) {
            task->kind = INHERITED_NEW;
            age_want_list(app->marathon, true);
        }
    }
}

// ---- replacing them ----

bool inherit_has_outdated(const struct app *app)
{
    const struct map *tasks = tasks_of(app->marathon, app->id);
    if (tasks == NULL)
        return false;
    MAP_FOREACH (tasks, entry) {
        const struct inherited_task *task = entry->value;
        if (task->kind == INHERITED_OUTDATED && !task->is_killed && !has_turned_foreign(app, task))
            return true;
    }
    return false;
}

// The master tells which volumes a task uses only while that task lives.
static bool must_stay_for_volumes(struct app *app, struct inherited_task *task)
{
    struct marathon *m = app->marathon;
    if (app->is_removed || app->current.spec.volume_count == 0 || m->effects.list_tasks == NULL)
        return false;
    if (task->asked_for != app->current.time) {
        task->asked_for = app->current.time;
        task->awaits_list = true;
        age_want_list(m, true);
    }
    if (task->awaits_list)
        return true;
    return app->current.spec.instances > 0 && reservation_is_live_and_short(app);
}

static bool is_in_service(const struct app *app)
{
    return !app->is_removed && app->current.spec.instances > 0;
}

// Both may hold data by now, so a user decides.
static void spare_beside_stand_in(struct app *app, const char *task_id, struct inherited_task *task)
{
    log_warning("Task %s has returned, and '%s' has a stand-in on other volumes. Both keep running",
                task_id, app->id);
    task->kind = INHERITED_UNFIT;
    task->version = version_of(app);
}

bool inherit_keep_only(struct app *app, size_t needed)
{
    struct map *tasks = tasks_of(app->marathon, app->id);
    size_t kept = 0;
    bool has_spared = false;
    if (tasks == NULL)
        return false;
    MAP_FOREACH (tasks, entry) {
        struct inherited_task *task = entry->value;
        if (task->kind != INHERITED_OUTDATED || task->is_killed)
            continue;
        if (lacks_user(app->marathon, task))
            continue;
        if (must_stay_for_volumes(app, task))
            continue;
        if (!task->is_released && is_in_service(app) && reservation_is_displaced(app)) {
            spare_beside_stand_in(app, entry->key, task);
            has_spared = true;
        } else if (++kept > needed) {
            end_task(app->marathon, entry->key, task);
        }
    }
    return has_spared;
}

static size_t count_foreign(const struct map *tasks)
{
    size_t count = 0;
    MAP_FOREACH (tasks, entry)
        count += ((const struct inherited_task *)entry->value)->kind == INHERITED_FOREIGN;
    return count;
}

static size_t count_instances(const struct app *app, const struct map *tasks)
{
    if (!app->current.spec.is_pod)
        return tasks->count - count_foreign(tasks);
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct map instances = MAP_INIT;
    MAP_FOREACH (tasks, entry) {
        const char *instance_id;
        id_of_task(arena, entry->key, &instance_id);
        map_put(&instances, instance_id, entry->value);
    }
    size_t count = instances.count;
    map_free(&instances);
    return count;
}

// Whether the master's list is about to tell of a later task of a stored instance. That instance
// would give its next task the same id.
static bool awaits_later_task(const struct marathon *m, const struct map *tasks)
{
    if (!m->age->wants_whole && !(m->age->is_asking && m->age->asks_whole))
        return false;
    MAP_FOREACH (tasks, entry)
        if (needs_lookup(entry->value) && find_own(m, entry->key) != NULL)
            return true;
    return false;
}

struct map inherit_find_busy(const struct app *app)
{
    struct map busy = MAP_INIT;
    const struct map *tasks = tasks_of(app->marathon, app->id);
    if (tasks == NULL)
        return busy;
    MAP_FOREACH (tasks, entry) {
        struct instance *own = find_own(app->marathon, entry->key);
        if (own != NULL)
            map_put(&busy, own->id, own);
    }
    return busy;
}

size_t inherit_room(const struct app *app)
{
    struct marathon *m = app->marathon;
    if (m->fleet->holds_launches || m->age->awaits_list)
        return 0;
    if (is_taking_over(m) && m->now.mono < m->unlisted->subscribed_at + ANSWER_NS) {
        revive_at(m->unlisted, m->unlisted->subscribed_at + ANSWER_NS);
        return 0;
    }
    const struct map *tasks = tasks_of(m, app->id);
    if (tasks == NULL)
        return SIZE_MAX;
    if (awaits_later_task(m, tasks))
        return 0;
    size_t running = count_instances(app, tasks);
    size_t room = app->scheduled_count > running ? app->scheduled_count - running : 0;
    size_t resumable = reservation_count_resumable(app); // no unlisted task has their volumes
    return room > resumable ? room : resumable;
}

// Whether an offer has had a reservation for an app of this id, which no app has claimed.
static bool has_strays(const struct app *app)
{
    AUTO_BUF struct buf ids = BUF_INIT;
    return reservations_put_strays(app->marathon, app, &ids) > 0 ||
           reservations_put_withheld(app, &ids) > 0;
}

// Whether a user wants more instances than the app has volumes, with those of its unlisted tasks.
// These may have to stay until the further instances run.
static bool is_growing(const struct app *app, const struct map *tasks)
{
    if (is_taking_over(app->marathon))
        return false; // nothing tells how many volumes it had, and their agents may be late
    MAP_FOREACH (tasks, entry) {
        const struct inherited_task *task = entry->value;
        if (task->kind != INHERITED_OUTDATED)
            return false;
    }
    return reservations_are_too_few(app, count_instances(app, tasks));
}

bool inherit_may_reserve(struct app *app)
{
    struct marathon *m = app->marathon;
    const struct map *tasks = tasks_of(m, app->id);
    if (tasks != NULL && !is_growing(app, tasks))
        return false;
    if (app->volumes_due_at == 0 && (inherit_is_early(m) || has_strays(app)))
        app->volumes_due_at = m->now.mono + VOLUME_NS;
    if (m->now.mono < app->volumes_due_at)
        revive_at(m->unlisted, app->volumes_due_at);
    return m->now.mono >= app->volumes_due_at;
}
