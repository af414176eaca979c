// SPDX-License-Identifier: Apache-2.0

#include "marathon/restore.h"

#include "base/log.h"
#include "marathon/adopt.h"
#include "marathon/agents/closing.h"
#include "marathon/apps/apps.h"
#include "marathon/definition/id.h"
#include "marathon/instances/instances.h"
#include "marathon/instances/queue.h"
#include "marathon/jobs/jobs.h"
#include "marathon/queue/order.h"
#include "marathon/recovery/age.h"
#include "marathon/recovery/loss.h"
#include "marathon/runs/runs.h"
#include "marathon/scheduler/status.h"
#include "marathon/volumes/reservation.h"
#include "marathon/volumes/volume.h"

struct listing {
    struct marathon *m;
    struct arena *arena;
    struct map agents; // by id
    bool is_whole;
    size_t reclaimed;
};

// `backup_at` is 0 if the time is not known.
static void restore(struct marathon *m, int64_t backup_at)
{
    age_note_restore(m);
    reservations_note_holders(m);
    reservations_forget_unused(m, false);
    reservations_void_orders(m);
    volumes_restore(m);
    closings_restore(m);
    apps_restore(m);
    jobs_restore(m);
    runs_restore(m, backup_at);
}

void restore_resume(struct marathon *m)
{
    char time[TIME_TEXT_SIZE];
    age_resume(m);
    reservations_resume(m);
    reservations_forget_unused(m, true);
    if (m->age->awaits_list && reservations_all(m)->count > 0)
        status_watch_for_late_agents(m);
    if (reservations_are_awaited(m))
        age_want_list(m, true); // they may have been destroyed
    if (m->age->backup_at == 0)
        return;
    int64_t backup_at = m->age->backup_at > 1 ? m->age->backup_at : 0;
    log_warning("The state comes from a backup of %s, and knows nothing of the time since",
                backup_at != 0 ? marathon_time(backup_at, time) : "an earlier release");
    restore(m, backup_at);
}

// ---- a task of the master's list ----

static int64_t find_start(const struct marathon *m, const struct json_tree *task)
{
    const struct json_tree *first = json_tree_get(task, "statuses")->first;
    double seconds = first != NULL ? json_tree_number(first, "timestamp") : 0;
    return seconds > 0 && seconds < 1e12 ? (int64_t)(seconds * 1000) : marathon_now_ms(m);
}

static const char *find_volume_id(const struct json_tree *task)
{
    const struct json_tree *first = json_tree_get(task, "volume_ids")->first;
    return first != NULL ? first->text : NULL;
}

static const char *find_user(const struct json_tree *task)
{
    return doc_filled(json_tree_text(task, "user"));
}

// Returns NULL for a task of a run or a job, or of an app that is not defined.
static struct app *find_app(struct listing *l, const struct json_tree *task)
{
    const char *instance_id;
    const char *app_id = id_of_task(l->arena, json_tree_text(task, "id"), &instance_id);
    return app_id != NULL ? map_get(apps_all(l->m), app_id) : NULL;
}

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

// A launch is stored before it is sent. So a state that lacks one is an older copy.
static bool is_proof(const struct marathon *m, const struct json_tree *task)
{
    const char *id = json_tree_text(task, "id");
    uint32_t incarnation;
    if (age_is_doubted(m, find_start(m, task)))
        return false; // the last restore has explained it
    if (m->age->restored_at >= m->age->loaded_at)
        return false; // this process has drawn the consequences
    const struct instance *i = instance_of_task(m, id, &incarnation);
    if (i != NULL)
        return incarnation > i->incarnation;
    return runs_lack_task(m, id) || jobs_lack_task(m, id);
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

// The master answers a reconciliation of an acknowledged end only with TASK_GONE.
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

// A new master lists no task that ended before its time. Where it lists a newer task of the app on
// an agent, the stored ones there that it lacks have ended. Their volumes are free for that task.
static void end_forgotten(struct listing *l, const struct json_tree *task, const struct map *listed)
{
    struct marathon *m = l->m;
    struct app *app = find_app(l, task);
    if (app == NULL || app->current.spec.volume_count == 0)
        return;
    LIST_FOREACH (&app->instances, struct instance, in_app, i) {
        if (i->state == INSTANCE_SCHEDULED || i->task_count > 0)
            continue;
        if (i->staged_at >= m->age->loaded_at || !age_is_doubted(m, i->staged_at))
            continue; // the list may be older than its launch
        if (!doc_is(task, "slave_id", i->agent_id))
            continue;
        if (map_has(listed, i->id))
            continue; // it tells which volumes its own newer task has
        AUTO_BUF struct buf id = BUF_INIT;
        instance_put_task_id(i, &id);
        if (!map_has(listed, id.data))
            end_instance(i, id.data, TASK(GONE), 0);
    }
}

static void end_all_forgotten(struct listing *l, const struct json_tree *tasks)
{
    struct marathon *m = l->m;
    struct map listed = MAP_INIT; // the ids of tasks, and of the live ones' instances
    JSON_TREE_FOREACH (tasks, task) {
        const char *id = json_tree_text(task, "id"), *instance_id;
        map_put(&listed, id, m);
        if (is_live(task) && id_of_task(l->arena, id, &instance_id) != NULL)
            map_put(&listed, instance_id, m);
    }
    JSON_TREE_FOREACH (tasks, task)
        if (is_live(task) && inherit_is_new(m, json_tree_text(task, "id")))
            end_forgotten(l, task, &listed);
    map_free(&listed);
}

static struct newer_task describe(struct listing *l, struct app *app, const struct json_tree *task)
{
    const struct json_tree *agent = map_get(&l->agents, json_tree_text(task, "slave_id"));
    struct newer_task newer = {.id = json_tree_text(task, "id"),
                               .volume_id = find_volume_id(task),
                               .user = find_user(task),
                               .started_at = find_start(l->m, task),
                               .record = adopt_describe(app, task, agent, l->arena)};
    id_of_task(l->arena, newer.id, &newer.instance_id);
    return newer;
}

// Returns false if the task cannot become its element's instance.
static bool reclaim_element(struct listing *l, const struct json_tree *task)
{
    struct app *app = runs_find_newer(l->m, json_tree_text(task, "id"));
    if (app == NULL)
        return false;
    const struct newer_task newer = describe(l, app, task);
    if (newer.record != NULL)
        runs_reclaim(l->m, &newer);
    return newer.record != NULL;
}

// Returns false if the task cannot become the instance of a job's run.
static bool reclaim_job_run(struct listing *l, const struct json_tree *task)
{
    struct app *draft = jobs_draft_newer(l->m, json_tree_text(task, "id"),
                                         doc_filled(json_tree_text(task, "role")), is_live(task));
    if (draft == NULL)
        return false;
    const struct newer_task newer = describe(l, draft, task);
    bool fits = newer.record != NULL && !inherit_is_foreign(draft, &newer);
    if (fits)
        jobs_reclaim(draft, &newer);
    app_free(draft);
    return fits;
}

static bool reclaim_work(struct listing *l, const struct json_tree *task)
{
    return reclaim_element(l, task) || reclaim_job_run(l, task);
}

static enum inherited_kind reclaim(struct listing *l, const struct json_tree *task)
{
    struct app *app = find_app(l, task);
    if (app == NULL)
        return reclaim_work(l, task) ? INHERITED_NONE : INHERITED_UNFIT;
    const struct newer_task newer = describe(l, app, task);
    return apps_reclaim(app, &newer);
}

static void note_end(struct listing *l, const struct json_tree *task)
{
    const char *agent_id = json_tree_text(task, "slave_id");
    const struct json_tree *agent = map_get(&l->agents, agent_id);
    const struct newer_end end = {.agent_id = agent_id,
                                  .host =
                                      agent != NULL ? json_tree_text(agent, "hostname") : agent_id,
                                  .has_failed = doc_is(task, "state", "TASK_FAILED"),
                                  .has_never_run = doc_is(task, "state", "TASK_ERROR") ||
                                                   doc_is(task, "state", "TASK_DROPPED")};
    runs_note_newer(l->m, json_tree_text(task, "id"), &end);
}

static void take_newer(struct listing *l, const struct json_tree *task)
{
    struct marathon *m = l->m;
    const char *id = json_tree_text(task, "id");
    runs_skip_numbers(m, id);
    if (!l->is_whole)
        return;
    bool is_new = is_live(task) && inherit_is_new(m, id);
    if (is_new && age_has_known(m, find_start(m, task))) {
        log_info("Killing task %s: it was given up", id);
        inherit_kill(m, id);
    } else if (is_new) {
        enum inherited_kind kind = reclaim(l, task);
        inherit_set_kind(m, id, kind);
        l->reclaimed += kind == INHERITED_NONE;
    } else if (doc_is(task, "state", "TASK_FINISHED") && reclaim_work(l, task)) {
        take_known(m, task);
    } else if (doc_is(task, "state", "TASK_UNREACHABLE")) {
        runs_note_newer(m, id, NULL);
    } else if (!is_live(task)) {
        note_end(l, task);
    }
}

// Such tasks get their apps' places before those on spare volumes, or on newer ones.
static bool has_held_volume(struct listing *l, const struct json_tree *task)
{
    const char *volume_id = find_volume_id(task);
    const struct app *app = volume_id != NULL ? find_app(l, task) : NULL;
    return app != NULL && reservation_was_held(app, volume_id);
}

// The list may come before the reconciliation, and an element must not start or end meanwhile.
static void hold_element(struct marathon *m, const struct json_tree *task)
{
    const char *id = json_tree_text(task, "id");
    if (!is_live(task) || !runs_is_newer(m, id))
        return;
    inherit_add_listed(m, id, json_tree_text(task, "slave_id"));
    runs_note_newer(m, id, NULL);
}

static void note_start(struct marathon *m, const struct json_tree *task)
{
    reservations_take_task(m, json_tree_text(task, "id"), find_start(m, task));
    if (doc_is(task, "state", "TASK_UNREACHABLE"))
        loss_note_unreachable(m, json_tree_text(task, "id"), find_user(task));
    if (!is_live(task))
        return;
    inherit_note_start(m, json_tree_text(task, "id"), find_start(m, task), find_user(task));
    reservations_note_task_user(m, find_volume_id(task), find_user(task));
    reservations_take_live_task(m, json_tree_text(task, "id"), find_start(m, task));
}

// ---- the list ----

static void take_list(struct listing *l, const struct json_tree *tasks,
                      const struct json_tree *agents)
{
    struct marathon *m = l->m;
    JSON_TREE_FOREACH (tasks, task) {
        if (!is_proof(m, task))
            continue;
        log_warning("The state is an older copy: it lacks the task %s, which the master has",
                    json_tree_text(task, "id"));
        restore(m, 0);
        break;
    }
    JSON_TREE_FOREACH (tasks, task)
        hold_element(m, task);
    JSON_TREE_FOREACH (tasks, task)
        note_start(m, task);
    JSON_TREE_FOREACH (tasks, task)
        take_known(m, task);
    if (l->is_whole)
        end_all_forgotten(l, tasks);
    runs_settle(m);
    if (l->is_whole)
        reservations_take_agents(m, agents);
    reservations_forget_task_users(m);
    JSON_TREE_FOREACH (tasks, task)
        if (has_held_volume(l, task))
            take_newer(l, task);
    JSON_TREE_FOREACH (tasks, task)
        if (!has_held_volume(l, task))
            take_newer(l, task);
    if (l->reclaimed > 0)
        log_info("%zu tasks that are newer than the stored state have become instances",
                 l->reclaimed);
}

void marathon_take_tasks(struct marathon *m, const struct json_tree *tasks,
                         const struct json_tree *agents, struct instant now)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct listing l = {.m = m, .arena = arena, .is_whole = agents != NULL};
    bool is_first = m->age->awaits_list;
    m->now = now;
    if (tasks == NULL && !m->is_subscribed) {
        age_repeat_question(m); // the master was lost, and the next one may know
        return;
    }
    age_note_answer(m);
    if (agents != NULL)
        JSON_TREE_FOREACH (agents, agent)
            map_put(&l.agents, json_tree_text(agent, "id"), agent);
    if (tasks != NULL)
        take_list(&l, tasks, agents);
    map_free(&l.agents);
    reservations_note_answer(m);
    if (!m->age->wants_whole) {
        inherit_note_unseen(m);
        inherit_note_answered(m);
    }
    if (is_first || l.reclaimed > 0)
        status_ask_unanswered(m);
    if (is_first && (runs_wait(m) || reservations_wait(m) || !list_is_empty(queue_apps(m))))
        instances_want_offers(m);
}
