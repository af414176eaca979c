// SPDX-License-Identifier: Apache-2.0
//
// What becomes of runs when the state was lost, or is an older copy. An element that had not ended
// in that copy may have run since. It is doubted: only a user lets it start again.

#include <stdlib.h>

#include "base/log.h"
#include "marathon/agents/nodes.h"
#include "marathon/batch/jobs/run.h"
#include "marathon/recovery/loss.h"
#include "marathon/recovery/stamp.h"
#include "marathon/state/listing.h"
#include "model/causes.h"

// After a restore, nobody knows how many job numbers were given since the backup. The next number
// skips the largest job array, and grows with time, so two restores of one backup differ.
enum { MS_PER_NUMBER = 10 };

// After a loss, a backup may still bring the former numbers back. The next number has nine digits.
// Each second moves it by the golden ratio of that range, so two losses give distant numbers.
enum { LOST_NUMBER_MIN = 100000000, LOST_NUMBER_RANGE = 900000000, LOST_NUMBER_STEP = 556230589 };
enum { LOST_NUMBER_GAP = 10000000 }; // at least, behind a lost task, for the runs that waited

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

bool marathon_find_submitter(const struct marathon *m, const char *task_id, const char **ret_user,
                             const char **ret_login)
{
    struct named_task task;
    if (!parse_id(m, task_id, &task))
        return false;
    *ret_user = task.run != NULL ? task.run->user : NULL;
    *ret_login = task.run != NULL ? task.run->owner : NULL;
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

uint64_t runs_last_number(const struct marathon *m)
{
    return m->runs->last_number;
}

static void skip_to(struct marathon *m, uint64_t last)
{
    if (last <= m->runs->last_number)
        return;
    m->runs->last_number = last;
    marathon_keep(m, &stored_last_number, "");
}

static uint64_t spread_by_time(const struct marathon *m)
{
    return (uint64_t)marathon_now_ms(m) / 1000 * LOST_NUMBER_STEP % LOST_NUMBER_RANGE;
}

void runs_skip_lost_numbers(struct marathon *m)
{
    if (m->runs->last_number < LOST_NUMBER_MIN)
        skip_to(m, LOST_NUMBER_MIN + spread_by_time(m));
}

void runs_skip_numbers(struct marathon *m, const char *task_id)
{
    struct named_task task;
    if (!parse_id(m, task_id, &task) || task.run != NULL)
        return;
    // An older run that has expired leaves the numbers as they are.
    if (task.number <= m->runs->last_number && m->inheritance == NULL)
        return;
    if (loss_is_open(m) && task.number > m->runs->last_number)
        skip_to(m, task.number + LOST_NUMBER_GAP + spread_by_time(m) / 20);
    // An element's position in its array is at most its index.
    skip_to(m, task.number + (task.index < INDICES_COUNT_MAX ? task.index : INDICES_COUNT_MAX));
}

// ---- doubts ----

bool element_is_held_by_restore(const struct element *e)
{
    return e->state == ELEMENT_PENDING && (e->flags & ELEMENT_IS_DOUBTED) &&
           (e->flags & ELEMENT_IS_HELD);
}

static bool has_newer_end(const struct element *e)
{
    return e->has_newer_end && e->message != NULL && (e->flags & ELEMENT_IS_DOUBTED);
}

const char *element_tell_doubt(const struct element *e, unsigned *ret_code)
{
    *ret_code = has_newer_end(e) ? CODE_HAS_RUN : CODE_MAY_HAVE_RUN;
    return has_newer_end(e) ? e->message->text
                            : "The state was restored, and it may have run after the backup";
}

static size_t doubt(struct run *run)
{
    size_t held = 0;
    for (uint32_t position = 0; position < run->indices.count; position++) {
        const struct element *now = run_element(run, position);
        if (element_has_ended(now) && now->was_doubted)
            run_change(run, position)->was_doubted = false;
        if (element_has_ended(run_element(run, position)))
            continue;
        struct element *e = run_change(run, position);
        if ((e->flags & ELEMENT_IS_HELD) && !(e->flags & ELEMENT_IS_DOUBTED))
            e->flags |= ELEMENT_WAS_HELD;
        if (has_newer_end(e)) // that was after an earlier backup
            run_set_note(run, &e->message, NULL);
        e->flags |= ELEMENT_IS_DOUBTED;
        e->has_newer_end = false;
        e->was_doubted = run->has_doubts = true;
        if (e->state != ELEMENT_PENDING)
            continue;
        e->flags |= ELEMENT_IS_HELD;
        run_refresh(run, position);
        run_fold_page(run, position);
        held++;
    }
    if (run->has_doubts)
        run_keep_doubt(run, true);
    run_spread_limit(run);
    return held;
}

void runs_restore(struct marathon *m, int64_t backup_at)
{
    struct runs *all = m->runs;
    size_t held = 0;
    TREE_FOREACH (&all->all, node) {
        struct run *run = CONTAINER_OF(node, struct run, in_all);
        if (run->number <= m->epochs->loaded_number)
            held += doubt(run);
    }
    if (backup_at == 0 && all->all.last != NULL)
        backup_at = CONTAINER_OF(all->all.last, struct run, in_all)->submitted_at;
    int64_t age_ms = backup_at != 0 ? marathon_age_ms(m, &backup_at) : 0;
    skip_to(m, all->last_number + INDICES_COUNT_MAX + (uint64_t)age_ms / MS_PER_NUMBER);
    if (held > 0)
        log_warning("%zu batch jobs or array tasks are held, because they may have run after the "
                    "backup. Once all agents are back, `mesos job release NUMBER` starts a job",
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

// Whether the task outdates what the state has of its element, even an end. A launch since the
// restore is not outdated.
static bool is_newer(const struct marathon *m, const char *task_id, struct named_task *ret_task)
{
    if (!parse_id(m, task_id, ret_task) || !is_later_launch(ret_task))
        return false;
    const struct element *e = run_element(ret_task->run, ret_task->position);
    if (e->state == ELEMENT_PENDING || e->state == ELEMENT_CANCELLED ||
        (e->flags & ELEMENT_IS_DOUBTED))
        return true;
    const struct instance *i = run_instance(ret_task->run, ret_task->position);
    return i != NULL ? i->is_doubted : !e->was_doubted;
}

bool runs_is_newer(const struct marathon *m, const char *task_id)
{
    struct named_task task;
    return is_newer(m, task_id, &task);
}

bool run_has_task(const struct run *run, const char *task_id, uint32_t *ret_position)
{
    struct named_task task;
    if (!parse_id(run->marathon, task_id, &task) || task.run != run)
        return false;
    *ret_position = task.position;
    return true;
}

// Whether a user has cancelled the element since the restore.
static bool is_cancelled(const struct named_task *task)
{
    const struct element *e = run_element(task->run, task->position);
    if (e->flags & (ELEMENT_IS_DOUBTED | ELEMENT_WAS_KILLED | ELEMENT_IS_IMPOSSIBLE))
        return false;
    if (e->state == ELEMENT_COMPLETING)
        return e->fate == ELEMENT_CANCELLED;
    return e->state == ELEMENT_CANCELLED && e->was_doubted;
}

// Whether any rank of the task's launch runs unlisted.
static bool has_unlisted_rank(const struct named_task *task)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const struct map *tasks = inherit_get_tasks(task->run->marathon, RUN_TASK_PREFIX);
    for (uint32_t rank = 0; tasks != NULL && rank < task->run->nodes; rank++) {
        const char *id = run_instance_id(task->run, task->position, rank, arena);
        if (map_has(tasks, arena_printf(arena, "%s._app.%u", id, (unsigned)task->launch)))
            return true;
    }
    return false;
}

// Drops the element's earlier launch, and holds the element.
static void reopen(struct run *run, uint32_t position)
{
    for (struct instance *i; (i = run_instance(run, position)) != NULL;)
        instance_remove(run->marathon, i);
    struct element *e = run_change(run, position);
    e->attempt += e->state != ELEMENT_PENDING && e->launches > 0;
    e->flags = (e->flags & ELEMENT_HAS_BEGUN) | ELEMENT_IS_DOUBTED;
    e->has_newer_end = false;
    e->was_doubted = run->has_doubts = true;
    run_set_note(run, &e->message, NULL);
    run_set_state(run, position, ELEMENT_PENDING);
}

void runs_note_subscribed(struct marathon *m)
{
    map_clear(&m->runs->twins);
}

// The master refuses the id of a task that it knows, and so keeps the element from running twice.
// But a new master does not know the tasks of an agent that is away.
uint32_t run_pass_lost_launches(const struct run *run, uint32_t position)
{
    struct marathon *m = run->marathon;
    uint32_t launches = run_element(run, position)->launches;
    if (run->number > m->epochs->restored_number || nodes_find_away(m) == NULL)
        return launches;
    if (!m->epochs->has_restored && m->listing->answered_count == 0)
        return launches; // the state may be a plain copy, and only the refusal would tell
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    for (uint32_t rank = 0; rank < run->nodes; rank++) {
        const char *id = run_instance_id(run, position, rank, arena);
        id = arena_printf(arena, "%s._app.%u", id, launches + 1);
        if (map_has(&m->runs->twins, id) || inherit_is_unlisted(m, id))
            return launches;
    }
    return stamp_skip_ids(m, launches) - 1;
}

static bool is_refused_as_twin(const Mesos__V1__TaskStatus *status)
{
    enum code cause = status->state == TASK(ERROR) ? status_cause(status) : CODE_OTHER;
    return cause == CODE_DUPLICATE_TASK_ID || cause == CODE_UNREACHABLE_TASK_ID;
}

// Undoes the launch: the master's task is newer than our state, and would otherwise be given up.
bool run_undo_twin(struct instance *i, const Mesos__V1__TaskStatus *status)
{
    if (!is_refused_as_twin(status))
        return false;
    struct run *run = run_of(i->app);
    uint32_t position = i->position;
    if (run_element(run, position)->state != ELEMENT_RUNNING)
        return false; // a user has ended the element meanwhile
    log_warning("Task %s is newer than the stored state, so its job is held",
                status->task_id->value);
    uint32_t launches = i->incarnation - 1, attempt = run_element(run, position)->attempt;
    reopen(run, position);
    struct element *e = run_change(run, position);
    e->launches = launches;
    e->attempt = attempt;
    e->started_at = 0;
    run_set_note(run, &e->place, NULL);
    listing_want(run->marathon, true);
    return true;
}

// Skips runs on several nodes, which stay held: the list does not say whether all ranks are there.
struct app *runs_find_newer(struct marathon *m, const char *task_id)
{
    struct named_task task;
    if (!is_newer(m, task_id, &task) || task.run->nodes > 1 || is_cancelled(&task))
        return NULL;
    return run_app(task.run);
}

void runs_reclaim(struct marathon *m, const struct newer_task *newer)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct named_task task;
    CHECK(is_newer(m, newer->id, &task));
    if (!task.run->has_doubts) // it had ended in the backup
        run_keep_doubt(task.run, true);
    reopen(task.run, task.position);
    struct instance *i = instance_read(
        run_app(task.run), run_instance_id(task.run, task.position, 0, arena), newer->record);
    i->position = task.position;
    i->is_unanswered = i->is_doubted = true;
    instance_keep(i);
    run_note_launch(i);
    run_set_state(task.run, task.position, ELEMENT_RUNNING);
    run_change(task.run, task.position)->flags |= ELEMENT_IS_DOUBTED;
    run_note_state(i);
    if (task.run->reports == NULL)
        run_spread_limit(task.run);
}

// Records a task that ended after the backup. Its place, rank 0's agent, leads to its output.
static void note_newer_end(const struct named_task *task, const struct newer_end *end)
{
    AUTO_FREE char *place = mem_printf("%s %s", end->agent_id, end->host);
    AUTO_FREE char *message =
        end->has_failed ? mem_printf("A task of it has failed on %s after the backup", end->host)
                        : mem_printf("A task of it has ended on %s after the backup", end->host);
    struct element *e = run_change(task->run, task->position);
    bool is_only_task = task->run->nodes == 1 && task->launch == e->launches + 1;
    e->launches = (uint32_t)task->launch;
    e->has_newer_end |= !end->has_never_run || !is_only_task;
    run_set_note(task->run, &e->place, task->rank == 0 && !end->has_never_run ? place : NULL);
    if (!end->has_never_run)
        run_set_note(task->run, &e->message, message);
    else if (!is_only_task) // another rank or an earlier launch is no longer looked at
        run_set_note(task->run, &e->message, "A task of it has been launched after the backup");
    if (!end->has_never_run || !is_only_task)
        element_set_code(e, CODE_HAS_RUN);
}

// A launch that is counted gives the next task another id. Its own tasks count as given up.
void runs_note_newer(struct marathon *m, const char *task_id, const struct newer_end *end)
{
    struct named_task task;
    if (!is_newer(m, task_id, &task))
        return;
    if (is_cancelled(&task)) {
        run_change(task.run, task.position)->launches = (uint32_t)task.launch;
        inherit_kill(m, task_id);
        return;
    }
    if (end == NULL)
        map_put(&m->runs->twins, task_id, m);
    bool is_unlisted = has_unlisted_rank(&task);
    if (is_unlisted || run_element(task.run, task.position)->state != ELEMENT_PENDING)
        reopen(task.run, task.position);
    if (end != NULL && !is_unlisted)
        note_newer_end(&task, end);
}
