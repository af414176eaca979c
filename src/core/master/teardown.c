// SPDX-License-Identifier: Apache-2.0
//
// Removes a framework. It counts as completed at once. Its tasks may number hundreds of thousands,
// so they are ended a few per turn. The records of old frameworks are freed in the same way.
//
//   removed ──> completed, with tasks ──all ended──> completed ──too many completed──> freed

#include "master/internal.h"

// About 3 ms of work.
enum { RECORDS_AT_ONCE = 2000 };

// An id takes about 100 bytes.
enum { REMOVED_IDS_MAX = 100 * 1000 };

bool master_framework_is_removed(const struct master *m, const char *id)
{
    return map_has(&m->completed_ids, id) || map_has(&m->removed_ids, id);
}

static size_t kill_tasks(struct framework *f, const struct map *tasks, size_t most)
{
    struct master *m = f->master;
    if (tasks->count == 0 || most == 0)
        return 0;
    // One status serves all tasks; the loop only changes its ids.
    Mesos__V1__TaskStatus *status =
        master_make_status(m, "", "", STATE(KILLED), REASON(FRAMEWORK_REMOVED),
                           arena_printf(m->scratch, "Framework %s removed", f->id));
    Mesos__V1__ExecutorID *executor_id = master_make_executor_id(m->scratch, "");
    size_t count = 0;
    MAP_FOREACH (tasks, entry) {
        struct task *t = entry->value;
        status->task_id->value = (char *)(uintptr_t)t->id;
        status->agent_id->value = (char *)(uintptr_t)t->agent_id;
        executor_id->value = (char *)(uintptr_t)t->executor_id;
        status->executor_id = t->executor_id != NULL ? executor_id : NULL;
        master_task_update(t, status, STATE(KILLED));
        master_task_finish(t);
        if (++count == most)
            break;
    }
    return count;
}

// Removes up to *left tasks and executors. Returns true if none remain.
static bool clear(struct framework *f, size_t *left)
{
    *left -= kill_tasks(f, &f->tasks, *left);
    *left -= kill_tasks(f, &f->unreachable, *left);
    if (f->tasks.count + f->unreachable.count > 0)
        return false;
    for (; !list_is_empty(&f->executors) && *left > 0; (*left)--)
        master_executor_remove(LIST_ENTRY(f->executors.next, struct executor, by_framework), true);
    return list_is_empty(&f->executors);
}

static void end_removal(struct framework *f)
{
    struct master *m = f->master;
    CHECK(list_is_empty(&f->uses));
    list_remove(&f->clearing);
    allocator_remove_framework(m->allocator, f->id);
    master_operations_orphan(f);
    master_notice_framework(f, NOTICE_FRAMEWORK_REMOVED);
}

// Frees up to *left tasks of the oldest completed framework. Returns true once the framework itself
// is freed.
static bool forget(struct framework *f, size_t *left)
{
    struct master *m = f->master;
    if (!list_is_empty(&f->clearing))
        return false;
    for (; !list_is_empty(&f->completed_tasks) && *left > 0; (*left)--)
        master_task_free(LIST_ENTRY(f->completed_tasks.next, struct task, by_place));
    if (!list_is_empty(&f->completed_tasks))
        return false;
    list_remove(&f->in_completed);
    map_remove(&m->completed_ids, f->id);
    map_put(&m->removed_ids, f->id, m);
    size_t first = 0;
    if (m->removed_ids.count > REMOVED_IDS_MAX)
        map_remove(&m->removed_ids, map_next(&m->removed_ids, &first)->key);
    m->completed_count--;
    master_framework_free(f);
    return true;
}

static void go_on(struct master *m)
{
    size_t left = RECORDS_AT_ONCE;
    bool is_done = true;
    while (is_done && !list_is_empty(&m->clearing)) {
        struct framework *f = LIST_ENTRY(m->clearing.next, struct framework, clearing);
        is_done = clear(f, &left);
        if (is_done)
            end_removal(f);
    }
    while (is_done && m->completed_count > m->options.max_completed_frameworks)
        is_done = forget(LIST_ENTRY(m->completed.next, struct framework, in_completed), &left);
    if (!is_done)
        timer_set(&m->timers, &m->clearing_turn, m->now.mono + 1);
}

void master_clearing_turn(struct timer *timer, struct instant)
{
    go_on(CONTAINER_OF(timer, struct master, clearing_turn));
}

int master_framework_remove(struct framework *f, void *waiter, int status)
{
    struct master *m = f->master;
    log_info("Removing framework %s (%s)", f->id, f->info->name);
    master_framework_deactivate(f);
    status = master_order_teardown(f, waiter, status);
    timer_cancel(&m->timers, &f->heartbeat);
    timer_cancel(&m->timers, &f->failover);
    master_troubles_forget_framework(f);
    f->unregistered = m->now.wall;
    master_framework_close_stream(f);
    f->stream_id[0] = '\0';
    list_remove(&f->sending);
    master_inverse_forget_framework(f, true);
    map_remove(&m->frameworks, f->id);
    m->recent_framework = NULL;
    master_principal_remove(f);
    f->completed = true;
    list_append(&m->completed, &f->in_completed);
    map_put(&m->completed_ids, f->id, f);
    m->completed_count++;
    list_append(&m->clearing, &f->clearing);
    go_on(m);
    return status;
}
