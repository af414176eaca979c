// SPDX-License-Identifier: Apache-2.0

#include "marathon/instances/inherit.h"

#include "base/log.h"
#include "marathon/definition/id.h"
#include "marathon/instances/fleet.h"
#include "marathon/instances/instances.h"
#include "marathon/instances/queue.h"

#define RETURN_NS (900 * NS_PER_S) // agents may return with more tasks for this long
#define ANSWER_NS (2 * NS_PER_S)   // launches wait this long for the first reconciliation
#define VOLUME_NS (30 * NS_PER_S)  // an app waits this long for offers of its former volumes

enum { MISSED_MAX = 6 }; // a task is gone after this many reconciliations without it

struct inherited_task {
    char *agent_id;
    unsigned missed;
    bool is_killed;
};

struct inheritance {
    struct marathon *marathon;
    bool has_tasks;        // unknown tasks count as inherited
    int64_t subscribed_at; // monotonic
    struct map apps;       // see find_key -> a map: task id -> struct inherited_task
    struct timer timer;    // asks for offers when a wait is over
};

// ---- life cycle ----

static void on_timer(struct timer *timer, struct instant now)
{
    (void)now;
    queue_want_offers(CONTAINER_OF(timer, struct inheritance, timer)->marathon);
}

static void revive_at(struct inheritance *in, int64_t deadline)
{
    if (!timer_is_set(&in->timer) || deadline < in->timer.deadline)
        timer_set(&in->marathon->timers, &in->timer, deadline);
}

static void begin(struct marathon *m, bool has_tasks)
{
    inherit_free(m);
    m->inheritance = mem_zalloc(sizeof(*m->inheritance));
    m->inheritance->marathon = m;
    m->inheritance->has_tasks = has_tasks;
    m->inheritance->timer.run = on_timer;
}

void inherit_begin(struct marathon *m)
{
    begin(m, true);
    marathon_keep(m, &stored_inheritance, "");
}

static char *write_inheritance(const struct marathon *m, const char *id)
{
    (void)id;
    if (m->inheritance == NULL)
        return NULL;
    return mem_printf("{\"tasks\":%s}", m->inheritance->has_tasks ? "true" : "false");
}

static int read_inheritance(struct marathon *m, const struct stored_record *record,
                            struct error *err)
{
    (void)err;
    begin(m, json_tree_is_true(record->json, "tasks"));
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
    mem_free(task);
}

void inherit_free(struct marathon *m)
{
    struct inheritance *in = TAKE_PTR(m->inheritance);
    if (in == NULL)
        return;
    MAP_FOREACH (&in->apps, app) {
        MAP_FOREACH ((struct map *)app->value, task)
            free_task(task->value);
        map_free(app->value);
        mem_free(app->value);
    }
    map_free(&in->apps);
    timer_cancel(&m->timers, &in->timer);
    mem_free(in);
}

void inherit_forget_tasks(struct marathon *m)
{
    if (m->inheritance == NULL)
        return;
    begin(m, false);
    marathon_keep(m, &stored_inheritance, "");
}

void inherit_subscribed(struct marathon *m)
{
    if (m->inheritance != NULL)
        m->inheritance->subscribed_at = m->now.mono;
}

// ---- the inherited tasks ----

// Returns NULL if the app has none.
static struct map *tasks_of(const struct marathon *m, const char *app_id)
{
    struct map *tasks =
        m->inheritance != NULL && app_id != NULL ? map_get(&m->inheritance->apps, app_id) : NULL;
    return tasks != NULL && tasks->count > 0 ? tasks : NULL;
}

bool inherit_has_tasks(const struct marathon *m, const char *app_id)
{
    return tasks_of(m, app_id) != NULL;
}

static void touch(struct marathon *m, const char *app_id)
{
    struct app *app = fleet_find_app(m, app_id);
    if (app == NULL)
        return;
    if (app->owner->note_inherited != NULL)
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
// `task_prefix`. Returns NULL for a task that this state has launched.
static const char *find_key(const struct marathon *m, const char *task_id, struct arena *arena)
{
    const struct owner *owner = find_by_prefix(m, task_id);
    if (owner != NULL)
        return owner->has_launched(m, task_id) ? NULL : owner->task_prefix;
    const char *instance_id, *app_id = id_of_task(arena, task_id, &instance_id);
    return app_id != NULL && !map_has(&m->fleet->instances, instance_id) ? app_id : NULL;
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
    free_task(task);
    struct app *app = fleet_find_app(m, app_id);
    if (app == NULL)
        return;
    app->volumes_due_at = 0;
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
    struct inheritance *in = m->inheritance;
    size_t count = 0;
    if (in == NULL || !in->has_tasks)
        return false;
    MAP_FOREACH (&in->apps, app) {
        MAP_FOREACH ((struct map *)app->value, task)
            if (++((struct inherited_task *)task->value)->missed > MISSED_MAX)
                forget(m, app->key, task->key);
        count += ((struct map *)app->value)->count;
    }
    bool is_early = m->now.mono - in->subscribed_at < RETURN_NS;
    if (!is_early && count == 0) {
        in->has_tasks = false;
        marathon_keep(m, &stored_inheritance, "");
    }
    return is_early;
}

bool inherit_take_status(struct marathon *m, const Mesos__V1__TaskStatus *status)
{
    struct inheritance *in = m->inheritance;
    if (in == NULL || !in->has_tasks)
        return false;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *task_id = status->task_id->value, *app_id = find_key(m, task_id, arena);
    if (app_id == NULL)
        return false;
    const struct owner *owner = find_by_prefix(m, task_id);
    if (owner != NULL)
        owner->note_inherited_task(m, task_id);
    if (status->agent_id == NULL || (status->state != MESOS__V1__TASK_STATE__TASK_STAGING &&
                                     status->state != MESOS__V1__TASK_STATE__TASK_STARTING &&
                                     status->state != MESOS__V1__TASK_STATE__TASK_RUNNING &&
                                     status->state != MESOS__V1__TASK_STATE__TASK_KILLING)) {
        forget(m, app_id, task_id);
        return false;
    }
    struct map *tasks = map_get(&in->apps, app_id);
    if (tasks == NULL) {
        tasks = mem_zalloc(sizeof(*tasks));
        map_put(&in->apps, app_id, tasks);
        warn_of_first_task(m, app_id);
    }
    struct inherited_task *task = map_get(tasks, task_id);
    if (task == NULL) {
        task = mem_zalloc(sizeof(*task));
        task->agent_id = mem_strdup(status->agent_id->value);
        map_put(tasks, task_id, task);
        touch(m, app_id);
    }
    task->missed = 0;
    if (task->is_killed && status->state != MESOS__V1__TASK_STATE__TASK_KILLING)
        end_task(m, task_id, task); // the kill may have been lost
    return true;
}

void inherit_kill(struct marathon *m, const char *task_id)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct map *tasks = tasks_of(m, find_key(m, task_id, arena));
    struct inherited_task *task = tasks != NULL ? map_get(tasks, task_id) : NULL;
    if (task != NULL)
        end_task(m, task_id, task);
}

// ---- replacing them ----

void inherit_keep_only(struct app *app, size_t needed)
{
    struct map *tasks = tasks_of(app->marathon, app->id);
    size_t kept = 0;
    if (tasks == NULL)
        return;
    MAP_FOREACH (tasks, entry) {
        struct inherited_task *task = entry->value;
        if (!task->is_killed && ++kept > needed)
            end_task(app->marathon, entry->key, task);
    }
}

size_t inherit_room(const struct app *app)
{
    struct marathon *m = app->marathon;
    struct inheritance *in = m->inheritance;
    if (m->fleet->holds_launches)
        return 0;
    if (in == NULL || !in->has_tasks)
        return SIZE_MAX;
    if (m->now.mono < in->subscribed_at + ANSWER_NS) {
        revive_at(in, in->subscribed_at + ANSWER_NS);
        return 0;
    }
    const struct map *tasks = tasks_of(m, app->id);
    if (tasks == NULL)
        return SIZE_MAX;
    return app->scheduled_count > tasks->count ? app->scheduled_count - tasks->count : 0;
}

bool inherit_may_reserve(struct app *app)
{
    struct marathon *m = app->marathon;
    if (m->inheritance == NULL)
        return true;
    if (tasks_of(m, app->id) != NULL)
        return false;
    if (app->volumes_due_at == 0)
        app->volumes_due_at = m->now.mono + VOLUME_NS;
    if (m->now.mono < app->volumes_due_at)
        revive_at(m->inheritance, app->volumes_due_at);
    return m->now.mono >= app->volumes_due_at;
}
