// SPDX-License-Identifier: Apache-2.0
//
// A pod's instance runs when every task runs or has finished. If one task fails or is killed, the
// others are killed too. The instance has ended when no task is left.

#include "marathon/instances/pod_tasks.h"

#include <string.h>

#include "base/utf8.h"
#include "marathon/instances/fleet.h"
#include "model/task_state.h"

enum { HISTORY_COUNT_MAX = 10, MESSAGE_SIZE_MAX = 1000 };

// ---- life cycle ----

void pod_start_tasks(struct instance *i, const Marathon__App *pod)
{
    i->tasks = mem_calloc(pod->n_containers, sizeof(*i->tasks));
    WIRE_FOREACH (pod, containers, one)
        i->tasks[i->task_count++] = (struct pod_task){
            .name = mem_strdup(one->name),
            .state = TASK(STAGING),
            .has_check = one->health_check != NULL,
            .since = i->staged_at,
        };
}

void pod_free_tasks(struct instance *i)
{
    for (size_t at = 0; at < i->task_count; at++) {
        mem_free(i->tasks[at].name);
        mem_free(i->tasks[at].message);
    }
    mem_free(i->tasks);
    i->tasks = NULL;
    i->task_count = 0;
}

bool pod_task_is_over(const struct pod_task *task)
{
    return task_state_is_terminal(task->state);
}

void pod_put_task_id(const struct instance *i, const struct pod_task *task, struct buf *out)
{
    if (instance_has_old_id(i))
        buf_printf(out, "%s.%s", i->id, task->name);
    else
        buf_printf(out, "%s.%s.%u", i->id, task->name, i->incarnation);
}

struct pod_task *pod_find_task(const struct instance *i, const char *task_id)
{
    AUTO_BUF struct buf id = BUF_INIT;
    for (size_t at = 0; at < i->task_count; at++) {
        buf_clear(&id);
        pod_put_task_id(i, &i->tasks[at], &id);
        if (strcmp(id.data, task_id) == 0)
            return &i->tasks[at];
    }
    return NULL;
}

// ---- the instance as one task ----

// Ranks how well a task's end explains the instance's end. 0 means that the task has not ended.
static int rank_end(const struct pod_task *task)
{
    return !pod_task_is_over(task)         ? 0
           : task->state == TASK(FINISHED) ? 1
           : task->state != TASK(KILLED)   ? 4
           : task->health == HEALTH_BAD    ? 3
                                           : 2;
}

// Ranks the progress of a live task. The instance has the state of its least advanced task.
static int rank_life(const struct pod_task *task)
{
    return task->state == TASK(UNREACHABLE) ? 0
           : task->state == TASK(STAGING)   ? 1
           : task->state == TASK(STARTING)  ? 2
                                            : 3;
}

static void set_whole_health(const struct instance *i, Mesos__V1__TaskStatus *whole)
{
    bool is_known = true, is_good = true, has_check = false;
    for (size_t at = 0; at < i->task_count; at++) {
        const struct pod_task *task = &i->tasks[at];
        if (!task->has_check || pod_task_is_over(task))
            continue;
        has_check = true;
        is_known = is_known && task->health != HEALTH_UNKNOWN;
        is_good = is_good && task->health != HEALTH_BAD;
    }
    // A container that has finished counts as healthy.
    whole->has_healthy = !is_good || (is_known && (has_check || i->has_check));
    whole->healthy = is_good;
}

static void set_whole(const struct instance *i, Mesos__V1__TaskStatus *whole)
{
    const struct pod_task *last = NULL, *culprit = &i->tasks[0];
    for (size_t at = 0; at < i->task_count; at++) {
        const struct pod_task *task = &i->tasks[at];
        if (rank_end(task) > rank_end(culprit))
            culprit = task;
        if (!pod_task_is_over(task) && (last == NULL || rank_life(task) < rank_life(last)))
            last = task;
    }
    if (last == NULL) {
        whole->state = culprit->state;
        whole->message = culprit->message;
        whole->has_healthy = culprit->health == HEALTH_BAD;
        whole->healthy = false;
        return;
    }
    set_whole_health(i, whole);
    whole->state = last->state;
    if (rank_end(culprit) > 1 && last->state != TASK(UNREACHABLE))
        whole->state = TASK(KILLING); // the other tasks are being killed
}

Mesos__V1__TaskStatus pod_take_status(struct marathon *m, struct instance *i, struct pod_task *task,
                                      const Mesos__V1__TaskStatus *status)
{
    Mesos__V1__TaskStatus whole = *status;
    task->is_unknown = status->state == TASK(UNKNOWN);
    // Pass TASK_UNKNOWN on unchanged. For a task that has ended, any other status is stale.
    if (status->state == TASK(UNKNOWN) || pod_task_is_over(task)) {
        if (status->state != TASK(UNKNOWN))
            set_whole(i, &whole);
        return whole;
    }
    enum health health = status->healthy ? HEALTH_GOOD : HEALTH_BAD;
    if (status->has_healthy && task->health != health) {
        task->health = health;
        instance_keep(i);
    }
    if (task->state != status->state) {
        task->state = status->state;
        task->since = marathon_now_ms(m);
        if (status->state == TASK(RUNNING) && task->started_at == 0)
            task->started_at = task->since;
        const char *text = pod_task_is_over(task) ? status->message : NULL;
        size_t size = text != NULL ? utf8_whole_size(text, strnlen(text, MESSAGE_SIZE_MAX)) : 0;
        mem_free(task->message);
        task->message = text != NULL ? mem_strndup(text, size) : NULL;
        instance_keep(i);
    }
    set_whole(i, &whole);
    return whole;
}

bool pod_has_unanswered(const struct instance *i)
{
    for (size_t at = 0; at < i->task_count; at++)
        if (i->tasks[at].is_unanswered && !pod_task_is_over(&i->tasks[at]))
            return true;
    return false;
}

bool pod_has_unknown(const struct instance *i)
{
    for (size_t at = 0; at < i->task_count; at++)
        if (i->tasks[at].is_unknown && !pod_task_is_over(&i->tasks[at]))
            return true;
    return false;
}

// ---- storage ----

void pod_store_tasks(const struct instance *i, struct json_writer *w)
{
    if (i->task_count == 0)
        return;
    DOC_OPEN_ARRAY(w, "tasks");
    for (size_t at = 0; at < i->task_count; at++) {
        const struct pod_task *task = &i->tasks[at];
        json_object_open(w);
        JSON_KEY_STRING(w, "name", task->name);
        JSON_KEY_STRING(w, "state", task_state_name(task->state));
        JSON_KEY_BOOL(w, "check", task->has_check);
        health_put(w, task->health);
        JSON_KEY_I64(w, "since", task->since);
        JSON_KEY_I64(w, "started", task->started_at);
        DOC_KEY_OPTIONAL(w, "message", task->message);
        json_object_close(w);
    }
    json_array_close(w);
}

void pod_restore_tasks(struct instance *i, const struct json_tree *stored)
{
    const struct json_tree *list = json_tree_get(stored, "tasks");
    if (list->count == 0)
        return;
    i->tasks = mem_calloc(list->count, sizeof(*i->tasks));
    JSON_TREE_FOREACH (list, one) {
        const struct json_tree *message = json_tree_get(one, "message");
        int state =
            wire_enum_value(&mesos__v1__task_state__descriptor, json_tree_text(one, "state"));
        i->tasks[i->task_count++] = (struct pod_task){
            .name = mem_strdup(json_tree_text(one, "name")),
            .state = state >= 0 ? (Mesos__V1__TaskState)state : TASK(STAGING),
            .has_check = json_tree_is_true(one, "check"),
            .health = health_read(one),
            .since = json_tree_integer(one, "since"),
            .started_at = json_tree_integer(one, "started"),
            .message = message->type == JSON_TREE_TEXT ? mem_strdup(message->text) : NULL,
        };
    }
}

// ---- how instances ended ----

static void put_end(struct marathon *m, const struct instance *i, struct json_writer *w)
{
    const char *message = NULL;
    int64_t started = i->started_at != 0 ? i->started_at : i->staged_at;
    int rank = 0;
    json_object_open(w);
    JSON_KEY_STRING(w, "instanceID", i->id);
    DOC_KEY_TIME(w, "startedAt", started);
    DOC_KEY_TIME(w, "terminatedAt", marathon_now_ms(m));
    DOC_OPEN_ARRAY(w, "containers");
    for (size_t at = 0; at < i->task_count; at++) {
        const struct pod_task *task = &i->tasks[at];
        AUTO_BUF struct buf id = BUF_INIT;
        pod_put_task_id(i, task, &id);
        if (rank_end(task) > rank && task->message != NULL) {
            rank = rank_end(task);
            message = task->message;
        }
        json_object_open(w);
        JSON_KEY_STRING(w, "containerId", id.data);
        JSON_KEY_STRING(w, "lastKnownState", task_state_name(task->state));
        if (task->message != NULL) {
            DOC_OPEN_OBJECT(w, "termination");
            JSON_KEY_STRING(w, "message", task->message);
            json_object_close(w);
        }
        json_object_close(w);
    }
    json_array_close(w);
    DOC_KEY_OPTIONAL(w, "message", message);
    json_object_close(w);
}

void pod_note_end(struct marathon *m, const struct instance *i)
{
    struct app *pod = i->app;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_BUF struct buf text = BUF_INIT;
    const struct json_tree *before = pod->failure != NULL ? doc_parse(arena, pod->failure) : NULL;
    struct json_writer w;
    size_t count = 1;
    json_begin(&w, &text);
    json_array_open(&w);
    put_end(m, i, &w);
    if (before != NULL && before->type == JSON_TREE_ARRAY)
        JSON_TREE_FOREACH (before, one)
            if (count++ < HISTORY_COUNT_MAX)
                json_tree_put(&w, one);
    json_array_close(&w);
    mem_free(pod->failure);
    pod->failure = buf_take(&text);
    marathon_keep(m, &stored_failure, pod->id);
}
