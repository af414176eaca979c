// SPDX-License-Identifier: Apache-2.0

#include "marathon/restore.h"

#include "base/log.h"
#include "marathon/adopt.h"
#include "marathon/agents/closing.h"
#include "marathon/apps/apps.h"
#include "marathon/batch/jobs/runs.h"
#include "marathon/batch/queue/order.h"
#include "marathon/cron/jobs.h"
#include "marathon/definition/id.h"
#include "marathon/instances/instances.h"
#include "marathon/instances/queue.h"
#include "marathon/recovery/loss.h"
#include "marathon/recovery/stamp.h"
#include "marathon/scheduler/status.h"
#include "marathon/state/listing.h"
#include "marathon/volumes/reservation_parts.h"
#include "marathon/volumes/volume.h"

// A task of the master's list.
struct entry {
    const struct json_tree *json;
    struct newer_task task;
    struct stamp stamp; // unless its origin is unknown
    bool is_live;
    bool is_suspect; // its stamp is ignored
};

struct reading {
    struct marathon *m;
    struct arena *arena;
    struct map agents; // by id
    struct entry *entries;
    size_t count, adopted;
};

// `backup_at` is 0 if the time is not known.
static void restore(struct marathon *m, int64_t backup_at)
{
    epochs_note_restore(m);
    listing_want(m, true);
    if (m->is_subscribed)
        inherit_await_agents(m);
    MAP_FOREACH (instances_all(m), entry) {
        struct instance *i = entry->value;
        i->is_doubted = i->state != INSTANCE_SCHEDULED;
        instance_keep(i);
    }
    reservations_restore(m);
    volumes_restore(m);
    closings_restore(m);
    apps_restore(m);
    jobs_restore(m);
    runs_restore(m, backup_at);
}

// Asks for the master's task list. After an upgrade, only the whole list shows all forged stamps.
void restore_ask_first(struct marathon *m)
{
    m->listing->awaits_first = m->effects.list_tasks != NULL && m->framework_id[0] != '\0';
    if (m->listing->awaits_first)
        listing_want(m, inherit_is_early(m) || loss_is_open(m) || m->epochs->backup_at != 0 ||
                            epochs_are_new(m) || reservations_are_doubted(m));
}

void restore_resume(struct marathon *m)
{
    char time[TIME_TEXT_SIZE];
    m->epochs->loaded_number = runs_last_number(m);
    MAP_FOREACH (instances_all(m), entry)
        ((struct instance *)entry->value)->is_loaded = true;
    restore_ask_first(m);
    if (m->listing->awaits_first && reservations_all(m)->count > 0)
        status_watch_for_late_agents(m);
    if (m->epochs->backup_at == 0)
        return;
    int64_t backup_at = m->epochs->backup_at > 1 ? m->epochs->backup_at : 0;
    log_warning("The state comes from a backup of %s, and knows nothing of the time since",
                backup_at != 0 ? marathon_time(backup_at, time) : "an unknown time");
    restore(m, backup_at);
}

// ---- a task of the master's list ----

static bool is_live(const struct json_tree *task)
{
    return doc_is(task, "state", "TASK_STAGING") || doc_is(task, "state", "TASK_STARTING") ||
           doc_is(task, "state", "TASK_RUNNING") || doc_is(task, "state", "TASK_KILLING");
}

static bool has_ended(const struct json_tree *task)
{
    return doc_is(task, "state", "TASK_FINISHED") || doc_is(task, "state", "TASK_FAILED") ||
           doc_is(task, "state", "TASK_KILLED");
}

// Reads a task of the list. Under an earlier release, a user may have forged its stamp. So a stamp
// counts only with the user that the master names, and with a reservation of the task's own app.
static struct entry read_entry(struct reading *l, const struct json_tree *json)
{
    struct entry e = {.json = json,
                      .is_live = is_live(json),
                      .task = {.id = json_tree_text(json, "id"),
                               .agent_id = json_tree_text(json, "slave_id"),
                               .user = doc_filled(json_tree_text(json, "user"))}};
    const char *app_id = id_of_task(l->arena, e.task.id, &e.task.instance_id);
    JSON_TREE_FOREACH (json_tree_get(json, "labels"), label) {
        if (!doc_is(label, "key", STAMP_LABEL) ||
            !stamp_parse(json_tree_text(label, "value"), l->arena, &e.stamp))
            continue;
        if (e.stamp.user != NULL && !text_is_equal(e.stamp.user, e.task.user))
            continue;
        if (e.stamp.reservation != NULL &&
            !text_is_equal(id_of_label(l->arena, e.stamp.reservation), app_id))
            continue;
        e.is_suspect = stamp_is_suspect(l->m, &e.stamp, e.task.id, e.is_live);
        if (e.is_suspect)
            continue;
        e.task.origin = stamp_origin(l->m, &e.stamp);
        e.task.hash = e.stamp.hash;
        e.task.reservation = e.stamp.reservation;
    }
    return e;
}

// Whether the task proves that our state is an older copy: a launch is stored before it is sent.
// Without a stamp, only the counters in the task's id tell, and they cannot detect a second
// restore.
static bool is_proof(struct marathon *m, const struct entry *e)
{
    uint32_t incarnation;
    if (e->task.origin != ORIGIN_UNKNOWN)
        return stamp_is_proof(m, &e->stamp);
    if (m->epochs->restored_at != 0)
        return false;
    const struct instance *i = instance_of_task(m, e->task.id, &incarnation);
    return i != NULL ? incarnation > i->incarnation : runs_lack_task(m, e->task.id);
}

// Returns seconds since 1970, or 0 if the list does not have the status of its success.
static double find_finish(const struct json_tree *task)
{
    JSON_TREE_FOREACH (json_tree_get(task, "statuses"), status)
        if (doc_is(status, "state", "TASK_FINISHED"))
            return json_tree_number(status, "timestamp");
    return 0;
}

static void end_instance(struct instance *i, const char *task_id, Mesos__V1__TaskState state,
                         double timestamp)
{
    Mesos__V1__TaskStatus status = MESOS__V1__TASK_STATUS__INIT;
    Mesos__V1__TaskID id = MESOS__V1__TASK_ID__INIT;
    Mesos__V1__AgentID agent = MESOS__V1__AGENT_ID__INIT;
    AUTO_FREE char *agent_id = mem_strdup(i->agent_id);
    id.value = TEXT(task_id);
    agent.value = agent_id;
    status.task_id = &id;
    status.agent_id = &agent;
    status.state = state;
    status.has_timestamp = timestamp != 0;
    status.timestamp = timestamp;
    status.has_reason = true;
    status.reason = REASON(RECONCILIATION);
    status_take(i->marathon, &status);
}

// Applies the list to a known task. A reconciliation reports an acknowledged end only as TASK_GONE.
static void take_known(struct marathon *m, const struct json_tree *task)
{
    const char *id = json_tree_text(task, "id");
    uint32_t incarnation;
    struct instance *i = instance_of_task(m, id, &incarnation);
    if (i == NULL || i->incarnation != incarnation || i->state == INSTANCE_SCHEDULED)
        return;
    if (i->task_count > 0)
        return; // a pod may well outlive one of its containers
    if (is_live(task))
        runs_note_running(i);
    else if (i->app->owner != &apps_owner && doc_is(task, "state", "TASK_FINISHED"))
        end_instance(i, id, TASK(FINISHED), find_finish(task));
    else if (i->app->owner == &apps_owner && has_ended(task) && inherit_has_tasks(m, i->app->id))
        end_instance(i, id, TASK(GONE), 0); // so that its successor gets the place in this step
}

// Marks the reservation of a live task. Without a stamp, its instance or the master may name that.
static void note_reservation(struct reading *l, struct entry *e)
{
    struct marathon *m = l->m;
    uint32_t incarnation;
    const struct instance *i = instance_of_task(m, e->task.id, &incarnation);
    const struct json_tree *volume = json_tree_get(e->json, "volume_ids")->first;
    bool is_known = i != NULL && i->incarnation == incarnation && i->state != INSTANCE_SCHEDULED;
    struct reservation *r = e->task.reservation != NULL ? reservation_lookup(m, e->task.reservation)
                            : is_known && i->reservation != NULL ? i->reservation
                            : volume != NULL && volume->text != NULL
                                ? reservation_lookup_volume(m, volume->text)
                                : NULL;
    if (r == NULL)
        return;
    reservation_note_task(r, e->task.user);
    if (e->task.reservation == NULL && !is_known)
        e->task.reservation = arena_strdup(l->arena, r->id);
    if (r->app == NULL)
        return;
    if (!r->is_used)
        reservation_use(r);
    if (e->task.origin == ORIGIN_LOST && inherit_is_unlisted(m, e->task.id))
        reservation_follow(r, e->task.agent_id);
}

// ---- tasks that the state lacks ----

// Makes an instance of the task, if that is its verdict. A finished task of a job or a run is
// adopted too, so that its end counts.
static bool adopt(struct reading *l, struct entry *e)
{
    struct marathon *m = l->m;
    const char *instance_id, *app_id = id_of_task(l->arena, e->task.id, &instance_id);
    struct app *deployed = app_id != NULL ? map_get(apps_all(m), app_id) : NULL;
    struct app *run = runs_find_newer(m, e->task.id);
    struct app *draft =
        jobs_draft_newer(m, e->task.id, doc_filled(json_tree_text(e->json, "role")), e->is_live);
    struct app *app = run != NULL ? run : draft != NULL ? draft : e->is_live ? deployed : NULL;
    if (app != NULL)
        e->task.record =
            adopt_describe(app, e->json, map_get(&l->agents, e->task.agent_id), l->arena);
    enum task_verdict verdict = e->is_live ? inherit_judge(m, app, &e->task) : VERDICT_LEAVE;
    if (!e->is_live && e->task.record != NULL && !inherit_is_foreign(app, e->task.user))
        verdict = VERDICT_ADOPT;
    if (verdict == VERDICT_GIVEN_UP) {
        log_info("Killing task %s: it was given up", e->task.id);
        inherit_kill(m, e->task.id);
    } else if (verdict == VERDICT_ADOPT && run != NULL) {
        runs_reclaim(m, &e->task);
    } else if (verdict == VERDICT_ADOPT && draft != NULL) {
        jobs_reclaim(draft, &e->task);
    } else if (verdict == VERDICT_ADOPT) {
        apps_adopt(app, &e->task);
    }
    if (draft != NULL)
        app_free(draft);
    return verdict == VERDICT_ADOPT;
}

static void note_end(struct reading *l, const struct entry *e)
{
    const struct json_tree *agent = map_get(&l->agents, e->task.agent_id);
    const struct newer_end end = {.agent_id = e->task.agent_id,
                                  .host = agent != NULL ? json_tree_text(agent, "hostname")
                                                        : e->task.agent_id,
                                  .has_failed = doc_is(e->json, "state", "TASK_FAILED"),
                                  .has_never_run = doc_is(e->json, "state", "TASK_ERROR") ||
                                                   doc_is(e->json, "state", "TASK_DROPPED")};
    runs_note_newer(l->m, e->task.id, &end);
}

static void take_newer(struct reading *l, struct entry *e)
{
    struct marathon *m = l->m;
    if (e->is_live) {
        if (inherit_note_listed(m, &e->task) && adopt(l, e)) {
            inherit_note_adopted(m, e->task.id);
            l->adopted++;
        }
    } else if (doc_is(e->json, "state", "TASK_FINISHED") && adopt(l, e)) {
        take_known(m, e->json);
    } else if (doc_is(e->json, "state", "TASK_UNREACHABLE")) {
        runs_note_newer(m, e->task.id, NULL);
    } else {
        note_end(l, e);
    }
}

// ---- the list ----

static void take_list(struct reading *l, bool is_whole)
{
    struct marathon *m = l->m;
    const struct entry *end = l->entries + l->count;
    for (struct entry *e = l->entries; e < end; e++) {
        if (!is_proof(m, e) || m->epochs->has_restored)
            continue;
        log_warning("The state is an older copy: it lacks the task %s, which the master has",
                    e->task.id);
        restore(m, 0);
        (void)is_proof(m, e); // now it closes the epoch
    }
    for (struct entry *e = l->entries; e < end; e++) {
        if (e->is_suspect)
            stamp_dismiss(m, &e->stamp);
        // The list may precede the reconciliation. No element may start or end meanwhile.
        if (e->is_live && runs_is_newer(m, e->task.id)) {
            inherit_add_listed(m, e->task.id, e->task.agent_id);
            runs_note_newer(m, e->task.id, NULL);
        } else if (e->is_live && inherit_awaits_nodes(m)) {
            inherit_add_listed(m, e->task.id, e->task.agent_id); // that wait ends with a list
        }
        if (doc_is(e->json, "state", "TASK_UNREACHABLE"))
            loss_note_unreachable(m, e->task.id, e->task.user);
    }
    for (struct entry *e = l->entries; e < end; e++) {
        take_known(m, e->json);
        runs_skip_numbers(m, e->task.id);
    }
    runs_settle(m);
    if (!is_whole)
        return;
    if (m->epochs->has_taken_over && !m->epochs->has_listed_loss) {
        m->epochs->has_listed_loss = true;
        marathon_keep(m, &stored_inheritance, "");
    }
    reservations_take_agents(m, &l->agents);
    for (struct entry *e = l->entries; e < end; e++)
        if (e->is_live)
            note_reservation(l, e);
    MAP_FOREACH (apps_all(m), entry) {
        struct app *app = entry->value;
        if (app->current.spec.volume_count > 0 && !app->is_removed)
            reservations_settle(app);
    }
    for (struct entry *e = l->entries; e < end; e++)
        take_newer(l, e);
    if (l->adopted > 0)
        log_info("%zu tasks that are newer than the stored state have become instances",
                 l->adopted);
}

void marathon_take_tasks(struct marathon *m, const struct json_tree *tasks,
                         const struct json_tree *agents, struct instant now)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct reading l = {.m = m, .arena = arena};
    bool is_first = m->listing->awaits_first;
    m->now = now;
    if (tasks == NULL && !m->is_subscribed) {
        listing_repeat(m); // the master was lost, and the next one may know
        return;
    }
    listing_note_answer(m, tasks == NULL);
    if (agents != NULL)
        JSON_TREE_FOREACH (agents, agent)
            map_put(&l.agents, json_tree_text(agent, "id"), agent);
    if (tasks != NULL) {
        l.entries = arena_calloc(arena, tasks->count + 1, sizeof(*l.entries));
        JSON_TREE_FOREACH (tasks, task)
            l.entries[l.count++] = read_entry(&l, task);
        take_list(&l, agents != NULL);
    }
    map_free(&l.agents);
    reservations_note_answer(m);
    if (!m->listing->wants_whole)
        inherit_note_answered(m);
    if (is_first || l.adopted > 0)
        status_ask_unanswered(m);
    if (is_first && (runs_wait(m) || reservations_wait(m) || !list_is_empty(queue_apps(m))))
        instances_want_offers(m);
}
