// SPDX-License-Identifier: Apache-2.0
//
// What becomes of runs when the state was lost, or is an older copy. An element that had not ended
// in that copy may have run since. It is doubted: only a user lets it start again.

#include <stdlib.h>

#include "base/log.h"
#include "marathon/instances/age.h"
#include "marathon/runs/run.h"

// Nobody knows how many numbers were given after the backup. The next one lies beyond the largest
// array, and moves on with the time, so that two restores of one backup give different numbers.
enum { MS_PER_NUMBER = 10 };

// ---- ids of tasks ----

struct named_task {
    uint64_t number, index, rank, time, launch;
    struct run *run; // NULL: the state has no such element
    uint32_t position;
};

// Parses the id of a task, as run_instance_id begins it.
static bool parse_id(const struct marathon *m, const char *id, struct named_task *ret_task)
{
    uint64_t parts[4];
    if (!text_starts_with(id, RUN_TASK_PREFIX))
        return false;
    const char *at = id + strlen(RUN_TASK_PREFIX);
    for (size_t i = 0; i < ARRAY_COUNT(parts); i++) {
        char *end;
        parts[i] = strtoull(at, &end, i == 3 ? 16 : 10);
        if (end == at || *end != '.' || parts[i] > INT64_MAX / 2)
            return false;
        at = end + 1;
    }
    struct named_task task = {.number = parts[0],
                              .index = parts[1],
                              .rank = parts[2],
                              .time = parts[3],
                              .launch = (uint32_t)strtoull(strrchr(id, '.') + 1, NULL, 10)};
    struct run *run = run_find(m, task.number);
    if (run != NULL && run->number == task.number &&
        (uint64_t)(run->submitted_at & 0xffffff) == task.time &&
        indices_find(&run->indices, task.index, &task.position))
        task.run = run;
    *ret_task = task;
    return true;
}

static bool is_later_launch(const struct named_task *task)
{
    return task->run != NULL && task->launch > run_element(task->run, task->position)->launches;
}

bool run_has_launched(const struct marathon *m, const char *task_id)
{
    struct named_task task;
    return parse_id(m, task_id, &task) && task.run != NULL && !is_later_launch(&task);
}

bool runs_lack_task(const struct marathon *m, const char *task_id)
{
    struct named_task task;
    if (!parse_id(m, task_id, &task))
        return false;
    // After a takeover, higher numbers are those of the lost state.
    return is_later_launch(&task) || (task.number > m->runs->last_number && m->inheritance == NULL);
}

// ---- numbers ----

static void skip_to(struct marathon *m, uint64_t last)
{
    if (last <= m->runs->last_number)
        return;
    m->runs->last_number = last;
    marathon_keep(m, &stored_last_number, "");
}

void runs_skip_numbers(struct marathon *m, const char *task_id)
{
    struct named_task task;
    if (!parse_id(m, task_id, &task) || task.run != NULL)
        return;
    // An older run that has expired leaves the numbers as they are.
    if (task.number <= m->runs->last_number && m->inheritance == NULL)
        return;
    // An element's position in its array is at most its index.
    skip_to(m, task.number + (task.index < INDICES_COUNT_MAX ? task.index : INDICES_COUNT_MAX));
}

// ---- doubts ----

static size_t doubt(struct run *run)
{
    size_t held = 0;
    for (uint32_t position = 0; position < run->indices.count; position++) {
        const struct element *now = run_element(run, position);
        if (element_has_ended(now))
            continue;
        struct element *e = run_change(run, position);
        e->flags |= ELEMENT_IS_DOUBTED;
        if (e->state != ELEMENT_PENDING)
            continue;
        e->flags |= ELEMENT_IS_HELD;
        run_refresh(run, position);
        held++;
    }
    return held;
}

void runs_restore(struct marathon *m, int64_t backup_at)
{
    struct runs *all = m->runs;
    size_t held = 0;
    TREE_FOREACH (&all->active, node) {
        struct run *run = CONTAINER_OF(node, struct run, in_active);
        if (backup_at != 0 || run->submitted_at <= m->age->loaded_at)
            held += doubt(run);
    }
    if (backup_at == 0 && all->all.last != NULL)
        backup_at = CONTAINER_OF(all->all.last, struct run, in_all)->submitted_at;
    int64_t age_ms = backup_at != 0 ? marathon_age_ms(m, &backup_at) : 0;
    skip_to(m, all->last_number + INDICES_COUNT_MAX + (uint64_t)age_ms / MS_PER_NUMBER);
    if (held > 0)
        log_warning("%zu elements of runs are held, because they may have run after the backup. "
                    "`mesos job release NUMBER` starts those of a run",
                    held);
}

void runs_note_running(struct instance *i)
{
    if (i->app->owner != &runs_owner)
        return;
    struct run *run = run_of(i->app);
    const struct element *e = run_element(run, i->position);
    if (e->state == ELEMENT_RUNNING && (e->flags & ELEMENT_IS_DOUBTED))
        run_change(run, i->position)->flags &= (uint8_t)~ELEMENT_IS_DOUBTED;
}

// ---- newer tasks ----

static bool is_of_doubted(const struct marathon *m, const char *task_id,
                          struct named_task *ret_task)
{
    if (!parse_id(m, task_id, ret_task) || !is_later_launch(ret_task))
        return false;
    const struct element *e = run_element(ret_task->run, ret_task->position);
    return e->state == ELEMENT_PENDING && (e->flags & ELEMENT_IS_DOUBTED);
}

// The list does not tell whether all ranks of an element are there, so those stay held.
struct app *runs_find_newer(struct marathon *m, const char *task_id)
{
    struct named_task task;
    return is_of_doubted(m, task_id, &task) && task.run->nodes == 1 ? run_app(task.run) : NULL;
}

void runs_reclaim(struct marathon *m, const struct newer_task *newer)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct named_task task;
    CHECK(is_of_doubted(m, newer->id, &task));
    struct instance *i = instance_read(
        run_app(task.run), run_instance_id(task.run, task.position, 0, arena), newer->record);
    i->position = task.position;
    i->is_unanswered = true;
    instance_keep(i);
    run_note_launch(i);
    run_set_state(task.run, task.position, ELEMENT_RUNNING);
    run_change(task.run, task.position)->flags |= ELEMENT_IS_DOUBTED;
    run_note_state(i);
}

void runs_note_ended(struct marathon *m, const char *task_id)
{
    struct named_task task;
    if (is_of_doubted(m, task_id, &task) && task.run->nodes == 1) // its next task gets another id
        run_change(task.run, task.position)->launches = (uint32_t)task.launch;
}
