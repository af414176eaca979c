// SPDX-License-Identifier: Apache-2.0

#include "marathon/recovery/inherit.h"

#include "base/log.h"
#include "marathon/agents/nodes.h"
#include "marathon/definition/id.h"
#include "marathon/instances/fleet.h"
#include "marathon/instances/freed.h"
#include "marathon/instances/instances.h"
#include "marathon/instances/queue.h"
#include "marathon/recovery/inherit_parts.h"
#include "marathon/recovery/stamp.h"
#include "marathon/state/listing.h"
#include "marathon/volumes/reservation_parts.h"
#include "model/task_state.h"

#define RETURN_NS (900 * NS_PER_S) // agents may return with more tasks for this long
#define ANSWER_NS (2 * NS_PER_S)   // launches wait this long for the first reconciliation
#define LOOK_NS (NS_PER_S / 2)     // between looks at the lists while a node is awaited
#define VOLUME_NS (30 * NS_PER_S)  // an app waits this long for offers of its former volumes

enum { MISSED_MAX = 6 }; // a task is gone after this many reconciliations without it

// ---- life cycle ----

static void on_timer(struct timer *timer, struct instant now)
{
    (void)now;
    queue_want_offers(CONTAINER_OF(timer, struct unlisted, timer)->marathon);
}

static void on_look(struct timer *timer, struct instant now)
{
    struct marathon *m = CONTAINER_OF(timer, struct unlisted, look)->marathon;
    if (!inherit_awaits_nodes(m))
        return;
    nodes_renew(m);
    timer_set(&m->timers, timer, now.mono + LOOK_NS);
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
    m->unlisted->look.run = on_look;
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
    epochs_keep_current(m);
    m->epochs->has_taken_over = true;
    m->epochs->has_listed_loss = false;
    m->epochs->awaits_nodes = true;
    marathon_keep(m, &stored_inheritance, "");
    listing_want(m, true); // for the lost epochs, and the numbers of runs that have ended
}

bool inherit_is_taking_over(const struct marathon *m)
{
    return m->inheritance != NULL && m->inheritance->has_tasks;
}

bool inherit_is_early(const struct marathon *m)
{
    int64_t since = m->unlisted->awaited_at;
    return (inherit_is_taking_over(m) || m->epochs->awaits_agents) &&
           (since == 0 || m->now.mono - since < RETURN_NS || inherit_awaits_nodes(m));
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
    JSON_KEY_BOOL(&w, "listed", m->epochs->has_listed_loss);
    JSON_KEY_BOOL(&w, "awaitsNodes", m->epochs->awaits_nodes);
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
    m->epochs->has_listed_loss = json_tree_is_true(record->json, "listed");
    m->epochs->has_taken_over = m->inheritance->has_tasks && !m->epochs->has_listed_loss;
    m->epochs->awaits_nodes |= json_tree_is_true(record->json, "awaitsNodes");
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
    mem_free(task->reservation);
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
    timer_cancel(&m->timers, &m->unlisted->look);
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

void inherit_await_agents(struct marathon *m)
{
    m->unlisted->awaited_at = m->now.mono;
    m->unlisted->list_count = nodes_count_lists(m);
    m->unlisted->has_all_nodes = false;
}

bool inherit_awaits_nodes(const struct marathon *m)
{
    return m->epochs->awaits_nodes && m->effects.list_nodes != NULL;
}

// Whether a new list has all nodes. A master that refuses to list them is only outwaited.
static bool find_all_nodes(struct marathon *m)
{
    struct unlisted *all = m->unlisted;
    nodes_renew(m);
    if (!m->is_subscribed || all->list_count == nodes_count_lists(m))
        return false;
    all->list_count = nodes_count_lists(m);
    return nodes_find_away(m) == NULL &&
           (nodes_are_known(m) || m->now.mono - all->awaited_at >= RETURN_NS);
}

bool inherit_follow_nodes(struct marathon *m)
{
    struct unlisted *all = m->unlisted;
    if (!inherit_awaits_nodes(m))
        return false;
    if (!timer_is_set(&all->look))
        timer_set(&m->timers, &all->look, m->now.mono + LOOK_NS);
    if (!all->has_all_nodes && find_all_nodes(m)) {
        all->has_all_nodes = true;
        all->awaited_at = m->now.mono;
        listing_want(m, true);
    }
    if (!all->has_all_nodes || m->listing->is_asking || m->listing->wants_list || listing_retry(m))
        return false;
    m->epochs->awaits_nodes = false;
    if (m->epochs->restored_at != 0)
        marathon_keep(m, &stored_restored, "");
    if (m->inheritance != NULL)
        marathon_keep(m, &stored_inheritance, "");
    queue_want_offers(m);
    return true;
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
    struct app *app = app_find_any(m, app_id);
    if (app == NULL)
        return;
    if (inherit_is_taking_over(m) && app->owner->note_inherited != NULL)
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

bool inherit_has_launched(const struct marathon *m, const char *task_id)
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
    const struct app *app = app_find_any(m, key);
    if (owner != NULL)
        log_warning("%s have tasks from before the state was lost; they keep running until they "
                    "end, but are not listed",
                    owner->name);
    else if (app == NULL || app->is_removed)
        log_warning("'%s' is not defined, but has tasks from before the state was lost; they "
                    "keep running until it is defined again",
                    key);
}

static struct reservation *find_reservation(const struct marathon *m,
                                            const struct inherited_task *task)
{
    return task->reservation != NULL ? reservation_lookup(m, task->reservation) : NULL;
}

static void forget(struct marathon *m, const char *app_id, const char *task_id)
{
    struct map *tasks = tasks_of(m, app_id);
    struct inherited_task *task = tasks != NULL ? map_remove(tasks, task_id) : NULL;
    if (task == NULL)
        return;
    struct reservation *r = find_reservation(m, task);
    orphans_note_gone(m, app_id, task);
    if (r != NULL) {
        r->is_live = false;
        if (r->is_doubted && r->was_live && task->is_killed && !r->is_stray)
            reservation_keep(r);
        r->was_live &= !task->is_killed;
    }
    free_task(task);
    struct app *app = app_find_any(m, app_id);
    if (app == NULL)
        return;
    if (r == NULL) // Only an offer shows the volumes that it had.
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
    if (inherit_is_taking_over(m) && !inherit_is_early(m) && count == 0) {
        m->inheritance->has_tasks = false;
        marathon_keep(m, &stored_inheritance, "");
    }
    if (m->epochs->awaits_agents && !inherit_is_early(m)) {
        m->epochs->awaits_agents = false;
        marathon_keep(m, &stored_restored, "");
    }
    if (inherit_is_early(m))
        reservations_look_again(m); // an agent may have returned with idle volumes
    return inherit_is_early(m) || misses_one;
}

// Returns the stored instance that has launched this task since the state was saved, or NULL.
static struct instance *find_own(const struct marathon *m, const char *task_id)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *instance_id;
    if (id_of_task(arena, task_id, &instance_id) == NULL)
        return NULL;
    return map_get(instances_all(m), instance_id);
}

static int64_t version_of(const struct app *app)
{
    return app == NULL || app->is_removed ? -1 : app->current.time;
}

static struct inherited_task *add_task(struct marathon *m, const char *key, const char *task_id,
                                       const char *agent_id, bool may_be_stale)
{
    struct map *tasks = map_get(&m->unlisted->apps, key);
    if (tasks == NULL) {
        tasks = mem_zalloc(sizeof(*tasks));
        map_put(&m->unlisted->apps, key, tasks);
        if (inherit_is_taking_over(m))
            warn_of_first_task(m, key);
    }
    struct inherited_task *task = mem_zalloc(sizeof(*task));
    task->agent_id = mem_strdup(agent_id);
    task->found_at = m->now.mono;
    task->version = version_of(app_find_any(m, key));
    task->awaits_list = m->effects.list_tasks != NULL;
    map_put(tasks, task_id, task);
    touch(m, key);
    const struct instance *own = find_own(m, task_id);
    if (own != NULL && own->reservation != NULL && !own->reservation->is_used)
        reservation_use(own->reservation); // the state may be from before its first task
    if (may_be_stale && !inherit_is_taking_over(m))
        status_ask_about_stray(m, task_id, task->agent_id);
    return task;
}

void inherit_add_listed(struct marathon *m, const char *task_id, const char *agent_id)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *key = find_key(m, task_id, arena);
    if (key == NULL || find_task(m, task_id) != NULL || inherit_has_launched(m, task_id))
        return;
    add_task(m, key, task_id, agent_id, m->is_subscribed);
    listing_want(m, true);
}

// Whether an agent tells of a task that has ended before the takeover.
static bool is_missed_end(const struct marathon *m, const char *key,
                          const Mesos__V1__TaskStatus *status)
{
    if (!inherit_is_taking_over(m) || !inherit_is_early(m) || map_has(&m->unlisted->apps, key))
        return false;
    return status->has_uuid && task_state_is_terminal(status->state);
}

bool inherit_take_status(struct marathon *m, const Mesos__V1__TaskStatus *status)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *task_id = status->task_id->value, *app_id = find_key(m, task_id, arena);
    if (app_id == NULL)
        return false;
    if (inherit_has_launched(m, task_id)) {
        forget(m, app_id, task_id);
        return false;
    }
    const struct owner *owner = find_by_prefix(m, task_id);
    if (owner != NULL && inherit_is_taking_over(m))
        owner->note_inherited_task(m, task_id);
    if (task_state_is_terminal(status->state) && owner != NULL && find_task(m, task_id) != NULL &&
        !inherit_is_taking_over(m))
        listing_want(m, true); // a held element learns of that end from the list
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
    bool is_looked_up = task != NULL && m->listing->is_asking && m->listing->asks_whole;
    // An agent may repeat an old update of a task whose end the master has told already.
    if (task == NULL)
        task = add_task(m, app_id, task_id, status->agent_id->value, status->has_uuid);
    if (!task->has_entry && !task->is_killed && !is_looked_up)
        listing_want(m, true);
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
    if (task->awaits_list)
        queue_want_offers(m); // it may have held its app's launches
}

bool inherit_is_unlisted(const struct marathon *m, const char *task_id)
{
    return find_task(m, task_id) != NULL;
}

// ---- the facts ----

bool inherit_note_listed(struct marathon *m, const struct newer_task *listed)
{
    struct inherited_task *task = find_task(m, listed->id);
    if (task == NULL)
        return false;
    mem_free(task->user);
    mem_free(task->reservation);
    task->user = mem_strdup(listed->user);
    task->reservation = mem_strdup(listed->reservation);
    task->origin = listed->origin;
    task->has_entry = true;
    return !task->is_killed;
}

void inherit_note_answered(struct marathon *m)
{
    MAP_FOREACH (&m->unlisted->apps, app) {
        struct map *tasks = app->value;
        MAP_FOREACH (tasks, entry) {
            struct inherited_task *task = entry->value;
            if (!task->awaits_list)
                continue;
            task->awaits_list = false;
            queue_want_offers(m); // its app's launches have waited for the list
            if (!task->is_killed && !inherit_is_taking_over(m))
                log_warning(
                    "Task %s is newer than the stored state, or has no stamp. It keeps running as "
                    "an orphaned task until its app is changed, or `mesos task kill` ends it",
                    entry->key);
        }
        if (tasks->count > 0)
            touch(m, app->key);
    }
}

// Whether the task's user differs from the app's. Pods are exempt, since only admins have them. So
// are runs, whose tasks have the submission time in their ids.
bool inherit_is_foreign(const struct app *app, const char *user)
{
    const struct marathon_options *options = &app->marathon->options;
    if (options->roster == NULL || app->current.spec.is_pod || app->owner->task_prefix != NULL)
        return false;
    return !text_is_equal(app_user(app) != NULL ? app_user(app) : options->user,
                          user != NULL ? user : options->user);
}

struct instance *inherit_find_place(struct app *app, const char *task_id, struct reservation *r)
{
    // An instance has one task at a time, and so has a reservation. So an earlier one has ended.
    struct instance *found = find_own(app->marathon, task_id);
    if (found != NULL || (r != NULL && r->holder != NULL))
        return found != NULL ? found : r->holder;
    size_t alive = app->instance_count - app->stopping_count - app->inactive_count;
    if (app->current.spec.is_daemon || alive < app->current.spec.instances)
        return NULL;
    LIST_FOREACH (&app->instances, struct instance, in_app, i) {
        if (i->state == INSTANCE_SCHEDULED && (r == NULL || i->reservation == NULL))
            return i;
        if (r == NULL && instance_is_alive(i) && !i->is_doubted)
            found = i; // it was started since the restore, for want of this task
    }
    return found;
}

static bool has_place(struct app *app, const char *task_id, struct reservation *r)
{
    size_t alive = app->instance_count - app->stopping_count - app->inactive_count;
    return !app->owner->has_replicas || app->current.spec.is_daemon ||
           alive < app->current.spec.instances || inherit_find_place(app, task_id, r) != NULL;
}

// Whether a person has changed the app since the task was lost: its version is then after the
// restore's. A task without a stamp may be newer still, unless the state is known to lack tasks.
static bool is_ordered(const struct app *app, const struct inherited_task *task)
{
    const struct marathon *m = app->marathon;
    if (!app->owner->has_replicas)
        return false;
    if (task->is_ordered || task->version != version_of(app))
        return true;
    if (m->inheritance == NULL && m->epochs->restored_at == 0)
        return false;
    if (task->origin != ORIGIN_LOST && !inherit_is_taking_over(m) && !m->epochs->has_restored)
        return false;
    return version_of(app) > m->epochs->restored_version;
}

enum task_verdict inherit_get_verdict(struct app *app, const char *task_id,
                                      const struct inherited_task *task)
{
    if (app == NULL)
        return verdict_of(&(struct task_facts){.origin = task->origin});
    const struct marathon *m = app->marathon;
    struct reservation *r = find_reservation(m, task);
    bool is_sure = r != NULL && r->app == app && !r->is_doubted;
    bool is_in_service = !app->is_removed && app->current.spec.instances > 0;
    struct task_facts facts = {
        .origin = task->origin,
        .is_given_up = freed_has_task(m, task_id),
        .has_work = true,
        .is_foreign =
            task->has_entry ? inherit_is_foreign(app, task->user) : m->options.roster != NULL,
        .risks_data = task->reservation != NULL && !is_sure && is_in_service,
        .is_ordered = is_ordered(app, task),
        .fits = task->may_fit && !app->is_removed &&
                (app->current.spec.volume_count > 0 ? is_sure && !r->is_spare
                                                    : task->reservation == NULL),
    };
    facts.has_place = facts.fits && !facts.is_ordered && has_place(app, task_id, r);
    return verdict_of(&facts);
}

enum task_verdict inherit_judge(const struct marathon *m, struct app *app,
                                const struct newer_task *listed)
{
    struct inherited_task *task = find_task(m, listed->id);
    uint32_t incarnation;
    const struct instance *i = instance_of_task(m, listed->id, &incarnation);
    if (task == NULL || (i != NULL && i->incarnation == incarnation))
        return verdict_of(&(struct task_facts){.is_known = true});
    if (i != NULL && i->incarnation > incarnation) // its successor has just been adopted
        return verdict_of(&(struct task_facts){.is_given_up = true});
    task->may_fit = listed->record != NULL;
    return inherit_get_verdict(app, listed->id, task);
}

// ---- acting on verdicts ----

// A later attempt proves that the lost service has given up the earlier ones. The ids of attempts
// differ only in their last part, which counts them.
bool inherit_take_paused(struct marathon *m, const char *task_id, const char *agent_id)
{
    const struct inherited_task *task = find_task(m, task_id);
    if (task == NULL || task->is_killed || task->awaits_list ||
        !text_is_equal(task->agent_id, agent_id) || inherit_has_launched(m, task_id))
        return false;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *dot = strrchr(task_id, '.');
    uint64_t own, other;
    if (dot == NULL || text_parse_u64(dot + 1, &own, NULL) < 0)
        return false;
    size_t size = (size_t)(dot + 1 - task_id);
    MAP_FOREACH (tasks_of(m, find_key(m, task_id, arena)), entry)
        if (strncmp(entry->key, task_id, size) == 0 &&
            text_parse_u64(entry->key + size, &other, NULL) == 0 && other != own)
            inherit_kill(m, other < own ? entry->key : task_id);
    return !task->is_killed;
}

void inherit_note_adopted(struct marathon *m, const char *task_id)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    free_task(map_remove(tasks_of(m, find_key(m, task_id, arena)), task_id));
    queue_want_offers(m);
}

void inherit_review(struct app *app)
{
    struct map *tasks = tasks_of(app->marathon, app->id);
    if (tasks == NULL)
        return;
    MAP_FOREACH (tasks, entry) {
        struct inherited_task *task = entry->value;
        task->is_ordered |= task->version != version_of(app);
        if (task->is_killed || inherit_get_verdict(app, entry->key, task) != VERDICT_ADOPT)
            continue;
        task->may_fit = false; // until the list says so again, and brings the task's ports
        listing_want(app->marathon, true);
    }
}

void inherit_keep_only(struct app *app, size_t needed)
{
    struct map *tasks = tasks_of(app->marathon, app->id);
    size_t kept = 0;
    if (tasks == NULL)
        return;
    MAP_FOREACH (tasks, entry) {
        struct inherited_task *task = entry->value;
        if (!task->is_killed && !task->awaits_list &&
            inherit_get_verdict(app, entry->key, task) == VERDICT_REPLACE && ++kept > needed)
            end_task(app->marathon, entry->key, task);
    }
}

// ---- launches ----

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

// Counts the instances that run unlisted, or returns SIZE_MAX while the master is asked about one.
// It leaves out other users' tasks, and those whose reservation keeps a second task off anyway.
static size_t count_unlisted(const struct app *app)
{
    const struct map *tasks = tasks_of(app->marathon, app->id);
    if (tasks == NULL)
        return 0;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct map instances = MAP_INIT;
    bool is_asking = false;
    MAP_FOREACH (tasks, entry) {
        const struct inherited_task *task = entry->value;
        const struct reservation *r = find_reservation(app->marathon, task);
        const char *instance_id;
        is_asking |= task->awaits_list && !task->is_killed;
        if ((task->has_entry && inherit_is_foreign(app, task->user)) ||
            (r != NULL && r->app == app))
            continue;
        id_of_task(arena, entry->key, &instance_id);
        map_put(&instances, instance_id, entry->value);
    }
    size_t count = instances.count;
    map_free(&instances);
    return is_asking ? SIZE_MAX : count;
}

size_t inherit_room(const struct app *app)
{
    struct marathon *m = app->marathon;
    if (m->fleet->holds_launches || m->listing->awaits_first)
        return 0;
    if (inherit_is_taking_over(m) && m->now.mono < m->unlisted->awaited_at + ANSWER_NS) {
        revive_at(m->unlisted, m->unlisted->awaited_at + ANSWER_NS);
        return 0;
    }
    size_t running = count_unlisted(app);
    if (running == 0)
        return SIZE_MAX;
    return app->scheduled_count > running ? app->scheduled_count - running : 0;
}

bool inherit_allows_volumes(struct app *app, const struct reservation *r)
{
    struct marathon *m = app->marathon;
    if (r != NULL && !r->is_doubted)
        return true;
    if (count_unlisted(app) > 0 || reservations_await_choice(app))
        return false;
    if (r == NULL && !reservation_holds_data(app) &&
        reservations_put_strays(m, app, false, NULL) > 0)
        return false; // its data may be under other paths
    if (r != NULL && (m->listing->has_whole || !inherit_is_early(m)))
        return true;
    if (r == NULL && inherit_awaits_nodes(m)) {
        app->volumes_due_at = 0;
        return false;
    }
    if (app->volumes_due_at == 0 && inherit_is_early(m))
        app->volumes_due_at = m->now.mono + VOLUME_NS;
    if (m->now.mono < app->volumes_due_at)
        revive_at(m->unlisted, app->volumes_due_at);
    return m->now.mono >= app->volumes_due_at;
}
