// SPDX-License-Identifier: Apache-2.0
//
// The promises of a service that may be restored at any time:
//
// - It destroys data only on a person's order. A task that is launched on the volume after that
//   order takes the order back.
// - None of an app's own volumes has two tasks.
// - No task gets a copy that a move has outdated, and no empty volume replaces a named one.
// - An app stays on the volumes that the service has seen it use, or the service tells of its data.
// - It kills a task that is newer than its state only after a person's change.
// - It runs no element a second time without a release.
//
// A copy without a seal looks like a restart until the master shows a newer task. is_blind() says
// for how long that is an excuse.

#include <string.h>

#include "base/text.h"
#include "model/task_state.h"
#include "model/volume_labels.h"
#include "sim/restores.h"
#include "wire/shape.h"

#define TASK(NAME) MESOS__V1__TASK_STATE__TASK_##NAME
#define LIST_LAG_NS (30 * NS_PER_S) // of the service's list of nodes
#define ASTRAY_MAX_NS NS_PER_MIN    // more than any trouble waits before it is shown

// ---- the books ----

struct launch *restore_find_launch(const struct restores *r, const char *task_id,
                                   const char *agent_id)
{
    for (struct launch *one = map_get(&r->by_task_id, task_id); one != NULL; one = one->namesake)
        if (one->sent_at != 0 && (agent_id == NULL || strcmp(one->agent_id, agent_id) == 0))
            return one;
    return NULL;
}

struct launch **restore_list_live(const struct restores *r)
{
    AUTO_BUF struct buf all = BUF_INIT;
    struct launch *launch;
    for (size_t i = 0; i < r->sim->config.agent_count; i++)
        LIST_FOREACH (&r->sim->agents[i].containers, struct container, link, c)
            LIST_FOREACH (&c->tasks, struct exec_task, link, task)
                if (c->is_alive && !task->has_ended && task->launch != NULL)
                    buf_append(&all, &task->launch, sizeof(launch));
    launch = NULL;
    buf_append(&all, &launch, sizeof(launch));
    return arena_dup(r->sim->scratch, all.data, all.size);
}

static bool is_live(const struct restores *r, const struct launch *launch)
{
    for (struct launch **live = restore_list_live(r); *live != NULL; live++)
        if (*live == launch)
            return true;
    return false;
}

static bool is_blind(const struct restores *r)
{
    return r->plain_copy_at != 0 && r->has_answer && (!r->has_proof || r->is_copy_of_takeover);
}

static bool is_proof(const struct restores *r, const struct launch *launch)
{
    return !launch->is_known && launch->sent_at > r->plain_copy_at && launch->namesake == NULL;
}

static const char *volume_id_of(const Mesos__V1__Resource *resource)
{
    const Mesos__V1__Resource__DiskInfo *disk = resource->disk;
    return disk != NULL && disk->persistence != NULL ? disk->persistence->id : NULL;
}

static struct book_volume *note_volume(struct restores *r, const char *id)
{
    struct book_volume *volume = map_get(&r->volumes, id);
    if (volume != NULL)
        return volume;
    volume = mem_zalloc(sizeof(*volume));
    volume->id = mem_strdup(id);
    volume->app = restore_app_of(id);
    volume->lineage = restore_tick(r);
    map_put(&r->volumes, id, volume);
    return volume;
}

// Returns NULL if no agent has the volume.
static const struct agent_host *find_agent(const struct restores *r,
                                           const struct book_volume *volume)
{
    for (size_t i = 0; i < r->sim->config.agent_count; i++)
        if (agent_disk_has_volume(&r->sim->agents[i], volume->id))
            return &r->sim->agents[i];
    return NULL;
}

bool restore_volume_exists(const struct restores *r, const struct book_volume *volume)
{
    return find_agent(r, volume) != NULL;
}

static bool has_data(const struct restores *r, const struct book_volume *volume)
{
    return volume->writer != NULL && restore_volume_exists(r, volume);
}

static bool is_ordered(const struct book_volume *volume)
{
    return volume->writer != NULL && volume->ordered_at > volume->writer->called_at;
}

void restore_books_order(struct restores *r, size_t app, const char *task_id)
{
    uint64_t now = restore_tick(r);
    if (task_id == NULL) {
        MAP_FOREACH (&r->volumes, entry) {
            struct book_volume *volume = entry->value;
            if (volume->app == app)
                volume->ordered_at = now;
        }
        return;
    }
    for (struct launch *one = map_get(&r->by_task_id, task_id); one != NULL; one = one->namesake)
        for (size_t i = 0; i < one->volume_count; i++)
            one->volumes[i]->ordered_at = now;
}

void restore_books_free(struct restores *r)
{
    LIST_FOREACH (&r->launches, struct launch, link, launch) {
        mem_free(launch->id);
        mem_free(launch->agent_id);
        mem_free(launch->run);
        mem_free(launch->element);
        mem_free(launch);
    }
    MAP_FOREACH (&r->volumes, entry) {
        struct book_volume *volume = entry->value;
        mem_free(volume->id);
        mem_free(volume->agent_id);
        mem_free(volume);
    }
    map_free(&r->volumes);
    map_free(&r->by_task_id);
    map_free(&r->released);
    map_free(&r->agent_ids);
}

// ---- what the service decides ----

static void check_destroy(struct restores *r, const char *id)
{
    const struct book_volume *volume = map_get(&r->volumes, id);
    TRACE(r->sim, "the service destroys %s", id);
    if (volume == NULL || !has_data(r, volume))
        return;
    mark(r->sim, MARK_DATA_DESTROYED);
    if (is_ordered(volume) || (volume->source != NULL && has_data(r, volume->source)))
        return;
    // The copy's own order may still stand, unless the master can show the task that came after it.
    const struct master_host *master = &r->sim->masters[r->all->hosts[0].stream_master];
    bool could_know = !r->has_failed_answer && !r->is_copy_of_takeover &&
                      is_proof(r, volume->writer) &&
                      master_lists_task(master, r->all->framework_id, volume->writer->id);
    REQUIRE(r->sim, is_blind(r) && !volume->writer->is_known && !could_know,
            "data are destroyed %s: those of task %s in %s",
            volume->ordered_at != 0 ? "by an order that was taken back" : "without an order",
            volume->writer->id, id);
}

static bool has_label(const Mesos__V1__Resource *resource, const char *key)
{
    const Mesos__V1__Resource__ReservationInfo *info =
        resource->n_reservations > 0 ? resource->reservations[0] : resource->reservation;
    const Mesos__V1__Labels *labels = WIRE_GET(info, labels);
    for (size_t i = 0; labels != NULL && i < labels->n_labels; i++)
        if (strcmp(labels->labels[i]->key, key) == 0)
            return true;
    return false;
}

// The service cannot know of a named volume whose agent it has not been shown.
static void check_new_named(struct restores *r, const struct book_volume *made)
{
    MAP_FOREACH (&r->volumes, entry) {
        const struct book_volume *other = entry->value;
        if (other->app != RESTORE_APPS || !has_data(r, other) || is_ordered(other))
            continue;
        const struct agent_host *agent = find_agent(r, other);
        bool is_away = master_leading(r->sim) == NULL ||
                       !master_has_active_agent(r->sim, agent->id) ||
                       r->sim->now.mono - agent->admitted_at < LIST_LAG_NS;
        mark(r->sim, MARK_NAMED_FORKED);
        REQUIRE(r->sim, r->has_created || is_away || other->ordered_at != 0,
                "an empty volume replaces a named one: %s is created, and %s has data", made->id,
                other->id);
    }
}

static void note_create(struct restores *r, const Mesos__V1__Resource *resource)
{
    struct book_volume *volume = note_volume(r, volume_id_of(resource));
    TRACE(r->sim, "the service creates %s", volume->id);
    if (restore_volume_exists(r, volume))
        return; // the master refuses it
    bool is_target = has_label(resource, VOLUME_LABEL_COPY);
    if (volume->app == RESTORE_APPS && !is_target)
        check_new_named(r, volume);
    volume->state = is_target ? VOLUME_IS_UNFILLED : VOLUME_IS_OPEN;
    volume->writer = NULL;
    volume->source = NULL;
    volume->lineage = restore_tick(r);
}

static bool is_released_since(const struct restores *r, const struct launch *launch)
{
    return (uintptr_t)map_get(&r->released, launch->run) > launch->called_at;
}

static void check_element(struct restores *r, const struct launch *launch)
{
    struct launch *last = NULL;
    LIST_FOREACH (&r->launches, struct launch, link, one) {
        if (!text_is_equal(one->element, launch->element))
            continue;
        if (one->has_begun)
            last = one;
        else if (one->is_known || one->has_failed_since_restore)
            last = NULL; // that launch was allowed, and this one only tries it again
    }
    if (last == NULL)
        return;
    if (is_released_since(r, last)) {
        mark(r->sim, MARK_ELEMENT_RELEASED_AGAIN);
        return;
    }
    REQUIRE(r->sim, is_blind(r) || (last->is_told_away && !last->is_told_finished),
            "an element runs twice without a release: as %s, and now as %s", last->id, launch->id);
    const struct master_host *master = &r->sim->masters[r->all->hosts[0].stream_master];
    last->is_superseded |=
        is_blind(r) && !master_lists_task(master, r->all->framework_id, last->id);
}

static void note_launch(struct restores *r, const Mesos__V1__TaskInfo *info)
{
    struct launch *launch = mem_zalloc(sizeof(*launch));
    launch->id = mem_strdup(info->task_id->value);
    launch->agent_id = mem_strdup(info->agent_id->value);
    launch->app = restore_app_of(launch->id);
    launch->called_at = restore_tick(r);
    launch->is_from_plain_copy = r->has_had_plain_copy;
    launch->namesake = map_put(&r->by_task_id, launch->id, launch);
    list_append(&r->launches, &launch->link);
    map_put(&r->agent_ids, launch->agent_id, r);
    for (size_t i = 0; i < info->n_resources; i++) {
        const char *id = volume_id_of(info->resources[i]);
        if (id == NULL)
            continue;
        CHECK(launch->volume_count < LAUNCH_VOLUMES_MAX);
        launch->volumes[launch->volume_count++] = note_volume(r, id);
    }
    WIRE_FOREACH (info->container, volumes, one)
        if (WIRE_GET(one->source, named_volume) != NULL)
            launch->volumes[launch->volume_count++] =
                note_volume(r, one->source->named_volume->persistence_id);
    TRACE(r->sim, "the service launches %s on %s with %s", launch->id, launch->agent_id,
          launch->volume_count > 0 ? launch->volumes[0]->id : "no volume");
    if (launch->app < RESTORE_APPS)
        return;
    launch->run = mem_strdup(info->name);
    launch->element = mem_printf("%s_%s", info->name, work_variable(info, "MESOS_JOB_INDEX"));
    check_element(r, launch);
}

// A backup from the middle of an update or a scaling has more tasks than its app wants.
static bool is_surplus(const struct restores *r, const struct launch *launch)
{
    const struct book_app *app = &r->apps[launch->app];
    size_t count = 0;
    LIST_FOREACH ((struct list *)&r->launches, struct launch, link, one)
        count += one->app == launch->app && one->sent_at != 0 && !one->is_killed && is_live(r, one);
    return app->was_deploying && app->is_defined && count > app->instances;
}

static bool is_changed_since(const struct restores *r, const struct launch *launch)
{
    uint64_t changed_at = r->apps[launch->app].changed_at;
    return changed_at > launch->called_at || (changed_at != 0 && r->is_copy_of_takeover);
}

static void check_kill(struct restores *r, const char *task_id)
{
    struct launch *launch = restore_find_launch(r, task_id, NULL);
    TRACE(r->sim, "the service kills %s", task_id);
    if (launch == NULL || launch->is_killed)
        return;
    bool is_judged = !launch->is_known && launch->namesake == NULL && launch->has_begun &&
                     !launch->is_told_away && !launch->is_superseded && is_live(r, launch);
    if (is_judged) {
        mark(r->sim, MARK_NEWER_TASK_REPLACED);
        REQUIRE(r->sim,
                launch->app == RESTORE_APPS ? is_released_since(r, launch)
                                            : is_changed_since(r, launch) || is_surplus(r, launch),
                "a newer task is killed without a person's change: %s", task_id);
    }
    launch->is_killed = true;
}

void restore_books_call(struct restores *r, const Mesos__V1__Scheduler__Call *call)
{
    if (call->kill != NULL)
        check_kill(r, call->kill->task_id->value);
    for (size_t i = 0; call->accept != NULL && i < call->accept->n_operations; i++) {
        const Mesos__V1__Offer__Operation *one = call->accept->operations[i];
        for (size_t k = 0; one->launch != NULL && k < one->launch->n_task_infos; k++)
            note_launch(r, one->launch->task_infos[k]);
        for (size_t k = 0; one->create != NULL && k < one->create->n_volumes; k++)
            note_create(r, one->create->volumes[k]);
        for (size_t k = 0; one->destroy != NULL && k < one->destroy->n_volumes; k++)
            check_destroy(r, volume_id_of(one->destroy->volumes[k]));
    }
}

// A call is sent as soon as the write before it is durable. So from now on each copy has it.
void restore_books_sent(struct restores *r, const Mesos__V1__Scheduler__Call *call)
{
    for (size_t i = 0; call->accept != NULL && i < call->accept->n_operations; i++) {
        const Mesos__V1__Offer__Operation__Launch *body = call->accept->operations[i]->launch;
        for (size_t k = 0; body != NULL && k < body->n_task_infos; k++) {
            struct launch *launch = map_get(&r->by_task_id, body->task_infos[k]->task_id->value);
            if (restore_find_launch(r, launch->id, NULL) != NULL)
                mark(r->sim, MARK_TASK_ID_REUSED);
            launch->sent_at = restore_tick(r);
            launch->is_known = true;
        }
    }
}

// ---- what the service is told ----

static void make_current(const struct launch *launch)
{
    for (size_t i = 0; i < launch->volume_count; i++)
        launch->volumes[i]->is_current = true;
}

void restore_books_forget_current(struct restores *r, size_t app)
{
    MAP_FOREACH (&r->volumes, entry) {
        struct book_volume *volume = entry->value;
        if (volume->app == app)
            volume->is_current = false;
    }
}

// A person has given the agent up, and with it the volumes there.
static void note_gone(struct restores *r, const char *agent_id)
{
    MAP_FOREACH (&r->volumes, entry) {
        struct book_volume *volume = entry->value;
        if (text_is_equal(volume->agent_id, agent_id))
            volume->is_current = false;
    }
}

void restore_books_update(struct restores *r, const Mesos__V1__TaskStatus *status)
{
    Mesos__V1__TaskState state = status->state;
    if (state == TASK(GONE_BY_OPERATOR) && status->agent_id != NULL)
        note_gone(r, status->agent_id->value);
    bool is_away = state == TASK(UNREACHABLE) || state == TASK(UNKNOWN) || state == TASK(LOST) ||
                   state == TASK(GONE) || state == TASK(GONE_BY_OPERATOR);
    for (struct launch *one = map_get(&r->by_task_id, status->task_id->value); one != NULL;
         one = one->namesake) {
        one->is_told_away |= is_away;
        one->has_failed_since_restore |= state == TASK(FAILED) && status->has_uuid;
        one->is_told_finished |= state == TASK(FINISHED) && one->namesake == NULL;
    }
}

// If the app has more live tasks than it wants, the data of some must be left.
static bool has_place(const struct restores *r, size_t app)
{
    size_t count = 0;
    for (struct launch **live = restore_list_live(r); *live != NULL; live++)
        count += (*live)->app == app;
    return count <= r->apps[app].instances;
}

void restore_books_list(struct restores *r, const struct json_tree *tasks, bool is_whole)
{
    if (tasks == NULL && !r->all->hosts[0].is_subscribed)
        return; // the next master is asked
    r->has_answer = true;
    r->has_failed_answer |= tasks == NULL;
    if (tasks == NULL)
        return;
    JSON_TREE_FOREACH (tasks, task) {
        const struct launch *launch =
            restore_find_launch(r, json_tree_text(task, "id"), json_tree_text(task, "slave_id"));
        if (launch == NULL || launch->is_known)
            continue;
        TRACE(r->sim, "the list has the newer task %s as %s", launch->id,
              json_tree_text(task, "state"));
        r->has_proof |= is_proof(r, launch);
        if (!is_whole || launch->volume_count == 0 || launch->is_killed || !is_live(r, launch) ||
            strcmp(json_tree_text(task, "state"), "TASK_RUNNING") != 0)
            continue;
        if (r->apps[launch->app].is_defined && !r->apps[launch->app].is_shrinking &&
            has_place(r, launch->app)) {
            mark(r->sim, MARK_DATA_OF_NEWER_TASK);
            make_current(launch);
        }
    }
}

// ---- what happens on the agents ----

static void check_is_newest(struct restores *r, const struct launch *launch,
                            const struct book_volume *volume)
{
    uint64_t written_at = volume->writer != NULL ? volume->writer->begun_at : 0;
    MAP_FOREACH (&r->volumes, entry) {
        const struct book_volume *other = entry->value;
        if (other->lineage == volume->lineage && other->writer != NULL &&
            other->writer->begun_at > written_at)
            REQUIRE(r->sim, !has_data(r, other) || is_ordered(other),
                    "a task gets an outdated copy: %s runs on %s, and %s has written to %s",
                    launch->id, volume->id, other->writer->id, other->id);
    }
}

bool restore_books_begin_command(struct restores *r, struct exec_task *task)
{
    struct agent_host *agent = task->container->host;
    struct launch *launch = restore_find_launch(r, task->id, agent->id);
    if (launch == NULL)
        launch = restore_find_launch(r, task->id, NULL); // the agent is losing its id
    REQUIRE(r->sim, launch != NULL, "task %s runs, and nobody launched it", task->id);
    for (size_t i = 0; i < launch->volume_count; i++) {
        if (launch->volumes[i]->state != VOLUME_IS_OPEN) {
            TRACE(r->sim, "task %s cannot mount %s", launch->id, launch->volumes[i]->id);
            mark(r->sim, MARK_COPY_REFUSED_TASK);
            return false;
        }
    }
    for (const struct launch *one = launch->namesake; one != NULL; one = one->namesake)
        REQUIRE(r->sim, launch->is_from_plain_copy || !is_live(r, one),
                "two tasks have the id %s: on %s, and now on %s", one->id, one->agent_id,
                launch->agent_id);
    launch->begun_at = restore_tick(r);
    for (size_t i = 0; i < launch->volume_count; i++) {
        struct book_volume *volume = launch->volumes[i];
        bool is_named = volume->app == RESTORE_APPS;
        check_is_newest(r, launch, volume);
        REQUIRE(r->sim, is_named || volume->writer == NULL || !is_live(r, volume->writer),
                "a volume has two tasks: %s and %s", volume->writer->id, launch->id);
        if (is_ordered(volume) && launch->called_at > volume->ordered_at)
            mark(r->sim, MARK_DATA_ORDER_VOID);
        mark(r->sim, is_named ? MARK_NAMED_WRITTEN : MARK_DATA_WRITTEN);
        struct book_volume *source = TAKE_PTR(volume->source);
        if (source != NULL) {
            mark(r->sim, MARK_COPY_WRITTEN);
            volume->is_current |= source->is_current;
            source->is_current = false;
        }
        volume->writer = launch;
        mem_free(volume->agent_id);
        volume->agent_id = mem_strdup(launch->agent_id);
    }
    launch->has_begun = true;
    task->launch = launch;
    return true;
}

// ---- what the service shows ----

// Returns a volume that the app has last used, and that has no task.
static const struct book_volume *find_idle_current(const struct restores *r, size_t app)
{
    MAP_FOREACH (&r->volumes, entry) {
        const struct book_volume *volume = entry->value;
        if (volume->app == app && volume->is_current && has_data(r, volume) &&
            volume->state == VOLUME_IS_OPEN && !is_ordered(volume) && !is_live(r, volume->writer))
            return volume;
    }
    return NULL;
}

// Returns the launches of the app's instances, up to a NULL, or NULL unless all of them run.
static struct launch **list_if_settled(struct restores *r, size_t app,
                                       const struct json_tree *shown)
{
    const struct json_tree *tasks = json_tree_get(shown, "tasks");
    struct launch **all = arena_calloc(r->sim->scratch, tasks->count + 1, sizeof(*all));
    size_t count = 0;
    JSON_TREE_FOREACH (tasks, task) {
        struct launch *launch =
            restore_find_launch(r, json_tree_text(task, "id"), json_tree_text(task, "slaveId"));
        if (launch == NULL || launch->is_killed || !is_live(r, launch))
            return NULL;
        if (!launch->is_known)
            mark(r->sim, MARK_NEWER_TASK_ADOPTED);
        all[count++] = launch;
    }
    return count == r->apps[app].instances && !r->apps[app].is_deploying ? all : NULL;
}

void restore_books_look(struct restores *r, size_t app, const struct json_tree *shown,
                        bool is_warned)
{
    struct book_app *book = &r->apps[app];
    book->is_defined = json_tree_has(shown, "id");
    book->is_deploying = json_tree_get(shown, "deployments")->count > 0;
    book->instances = (unsigned)json_tree_integer(shown, "instances");
    struct launch **running = list_if_settled(r, app, shown);
    const struct book_volume *idle = find_idle_current(r, app);
    const struct launch *astray = NULL;
    for (size_t i = 0; running != NULL && idle != NULL && running[i] != NULL; i++)
        if (!running[i]->volumes[0]->is_current)
            astray = running[i];
    if (astray != NULL && !is_warned) {
        book->astray_since = book->astray_since != 0 ? book->astray_since : r->sim->now.mono;
        REQUIRE(r->sim, r->sim->now.mono - book->astray_since < ASTRAY_MAX_NS,
                "an app silently goes on with other data: %s runs on %s, and %s has last used %s",
                astray->id, astray->volumes[0]->id, idle->writer->id, idle->id);
        return;
    }
    book->astray_since = 0;
    if (astray != NULL)
        mark(r->sim, MARK_DATA_LEFT_WITH_WARNING);
    if (running != NULL || is_warned)
        restore_books_forget_current(r, app);
    if (running == NULL)
        return;
    book->is_shrinking = false;
    for (; *running != NULL; running++)
        make_current(*running);
}
