// SPDX-License-Identifier: Apache-2.0
//
// The callbacks of runs as the owner of their instances, and queries for the core's top level.

#include "marathon/agents/nodes.h"
#include "marathon/batch/jobs/run.h"
#include "marathon/batch/jobs/run_preempt.h"
#include "marathon/batch/jobs/run_upload.h"
#include "marathon/placement/holds.h"
#include "marathon/placement/yield.h"
#include "marathon/scheduler/status.h"

// ---- making room for other roles: runs with `yields` ----

static bool has_elastic(const struct marathon *m)
{
    return m->runs->yield_count > 0;
}

static void list_elastic(struct marathon *m, struct look *look)
{
    TREE_FOREACH (&m->runs->active, node) {
        struct run *run = CONTAINER_OF(node, struct run, in_active);
        if (run->yields && (run->app != NULL || run->in_heads.is_in))
            yield_consider(look, run_app(run), 0);
    }
}

static bool is_leaving(const struct instance *i)
{
    return i->is_killing;
}

static bool may_give(const struct instance *i)
{
    return !i->is_killing; // it may have gone with another rank
}

static bool is_scavenger(const struct instance *i)
{
    return run_of(i->app)->is_scavenger;
}

static void wait_for(struct app *app, const char *role)
{
    (void)role;
    map_put(&app->marathon->runs->yielding, run_of(app)->kind, app->marathon);
}

static bool stop_waiting(struct marathon *m)
{
    bool had_some = m->runs->yielding.count > 0;
    map_clear(&m->runs->yielding);
    return had_some;
}

static const struct yielder yielder = {
    .has_elastic = has_elastic,
    .list_elastic = list_elastic,
    .is_leaving = is_leaving,
    .may_give = may_give,
    .give = run_yield,
    .preempt = run_preempt,
    .wait_for = wait_for,
    .stop_waiting = stop_waiting,
};

// ---- the table ----

static char *name_program(const struct app *app)
{
    return mem_printf("%s %s", run_of(app)->user, run_of(app)->name);
}

// Pins whole CPUs, and hides the GPUs from a job without any (docs/admin/isolation.md).
static void set_variables(const struct instance *i, struct variables *v)
{
    const struct run *run = run_of(i->app);
    if (run->cpus % 1000 == 0)
        variables_set(v, "MESOS_PIN_CPUS", "1");
    if (run->gpus == 0 && nodes_has_gpus(i->marathon, i->agent_id))
        variables_set(v, "CUDA_VISIBLE_DEVICES", "");
}

// Returns when a killed task must be gone. Plans rely on its limit, which a kill lifts.
static int64_t find_deadline(const struct instance *i)
{
    const struct run *run = run_of(i->app);
    int64_t start = i->started_at != 0 ? i->started_at : i->killed_at;
    int64_t length_ms = run_length_ms(run);
    if (length_ms == 0)
        return INT64_MAX;
    if (run->overtime_s > 0 && (i->killed_at - start) / 1000 >= run->time_limit_s)
        return INT64_MAX; // it is in the grace period of its limit, which no kill extends
    return start + length_ms;
}

static int64_t find_end(const struct instance *i)
{
    const struct run *run = run_of(i->app);
    int64_t now = marathon_now_ms(i->marathon), length_ms = run_length_ms(run);
    if (i->is_killing)
        return instance_kill_end(i);
    if (run->is_scavenger)
        return now + run->given->yield_seconds * 1000;
    return length_ms > 0 ? (i->started_at != 0 ? i->started_at : now) + length_ms : INT64_MAX;
}

static uint64_t find_number(const struct instance *i)
{
    return run_of(i->app)->number + i->position;
}

static void take_state(struct instance *i)
{
    if (i->state == INSTANCE_RUNNING)
        upload_note_start(i);
    run_note_state(i);
}

static void take_end(struct instance *i, const Mesos__V1__TaskStatus *status)
{
    upload_note_end(i, status);
    if (i->start_marks != 0 && outcome_of(i, status).is_unstartable)
        i->started_at = i->told_start = 0; // only what prepares its program has run
    run_take_end(i, status);
}

static void repeat_launch(struct instance *i)
{
    run_requeue(run_of(i->app), i->position, HOLD_NONE);
}

// The master offers what a task has freed, and that is enough for most runs. Returns whether a
// waiting run needs to see the other agents, too.
static bool needs_all_offers(const struct marathon *m)
{
    return m->runs->picky_count > 0 || m->runs->has_claim || holds_count_firm(m) > 0;
}

// `settle` and `place` are unset, since runs have their own lists: see runs_settle and runs_place.
const struct owner runs_owner = {
    .instance_kind = &stored_run_task,
    .find_deadline = find_deadline,
    .extends_grace = true,
    .has_progress = true,
    .is_planned = true,
    .set_variables = set_variables,
    .complete_task = run_complete_task,
    .take_state = take_state,
    .take_end = take_end,
    .keep_digest = run_keep_digest,
    .repeat_launch = repeat_launch,
    .name_program = name_program,
    .lose_task = instance_set_inactive, // run_examine handles the loss
    .needs_all_offers = needs_all_offers,
    .yielder = &yielder,
    .find_end = find_end,
    .find_number = find_number,
    .is_scavenger = is_scavenger,
    .task_prefix = RUN_TASK_PREFIX,
    .name = "Submitted runs",
    .has_launched = run_has_launched,
    .note_inherited_task = runs_skip_numbers,
};

// ---- questions ----

void runs_add_roles(const struct marathon *m, struct map *roles)
{
    MAP_FOREACH (&m->runs->roles, entry)
        map_put(roles, entry->key, entry->value);
}

void runs_note_asking(const struct marathon *m, struct room *room)
{
    TREE_FOREACH (&m->runs->heads, node)
        if (!CONTAINER_OF(node, struct run, in_heads)->is_scavenger)
            room_note_asking(room, CONTAINER_OF(node, struct run, in_heads)->role);
}

void runs_count(const struct marathon *m, struct marathon_counts *counts)
{
    TREE_FOREACH (&m->runs->active, node) {
        const struct run *run = CONTAINER_OF(node, struct run, in_active);
        counts->running += run->app != NULL ? app_count(run->app).running : 0;
    }
}
