// SPDX-License-Identifier: Apache-2.0
//
// The life of a run. Its instance is like any other, except that an ended task is not restarted. A
// retry happens only if the job's `restart` allows it, or if the task never ran.

#include <string.h>
#include <time.h>

#include "base/check.h"
#include "marathon/agents/quarantine.h"
#include "marathon/cron/job.h"
#include "marathon/cron/jobs.h"
#include "marathon/instances/holding.h"
#include "marathon/instances/instances.h"
#include "marathon/instances/queue.h"
#include "marathon/placement/placing.h"
#include "marathon/scheduler/launch.h"
#include "marathon/scheduler/status.h"
#include "model/task_state.h"

enum {
    HISTORY_MAX = 50,       // ended runs that are kept: this many successes, and as many failures
    TASKS_MAX = 20,         // of a run
    LAST_CHANCE_MS = 15000, // so shortly before its deadline, a run takes any agent
};

static void on_limit(struct timer *timer, struct instant now);

// Returns NULL once the run has ended.
static struct job_run *job_run_of(const struct app *app)
{
    CHECK(app->owner == &jobs_owner);
    return app->of;
}

// ---- life cycle ----

static struct job_run *job_run_new(struct job *job, const char *id)
{
    struct job_run *run = mem_zalloc(sizeof(*run));
    run->id = mem_strdup(id);
    run->job = job;
    run->timer.run = on_limit;
    list_init(&run->in_job);
    map_put(&job->runs, id, run);
    return run;
}

void job_run_keep(const struct job_run *run)
{
    AUTO_FREE char *key = mem_printf("%s/%s", run->job->id, run->id);
    marathon_keep(run->job->marathon, &stored_job_run, key);
}

// Detaches the run's app. It is freed in the next step, because the caller may still use it.
static void let_app_go(struct job_run *run)
{
    struct marathon *m = run->job->marathon;
    struct app *app = run->app;
    if (app == NULL)
        return;
    map_remove(&m->jobs->apps, app->id);
    run->app = NULL;
    app->of = NULL;
    app->is_removed = true;
    app_touch(app);
}

void job_run_free(struct job_run *run)
{
    struct marathon *m = run->job->marathon;
    if (run->app != NULL) { // only when the core is freed
        struct app *app = run->app;
        LIST_FOREACH (&app->instances, struct instance, in_app, i)
            instance_remove(m, i);
        let_app_go(run);
        app_free(app);
    }
    job_run_keep(run);
    timer_cancel(&m->timers, &run->timer);
    list_remove(&run->in_job);
    map_remove(&run->job->runs, run->id);
    for (size_t i = 0; i < run->task_count; i++) {
        mem_free(run->tasks[i].id);
        mem_free(run->tasks[i].state);
        mem_free(run->tasks[i].agent_id);
    }
    mem_free(run->tasks);
    mem_free(run->fit.misfit);
    mem_free(run->message);
    mem_free(run->id);
    mem_free(run);
}

// Draws an id such as "20260131103000Ab3dE". It has a capital letter, so no app's id can equal it.
static const char *draw_id(struct marathon *m, struct arena *arena)
{
    static const char letters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
    time_t seconds = (time_t)(marathon_now_ms(m) / 1000);
    struct tm tm = {0};
    char random[6] = "";
    gmtime_r(&seconds, &tm);
    for (size_t i = 0; i < 5; i++)
        random[i] = letters[prng_below(&m->prng, i == 0 ? 26 : sizeof(letters) - 1)];
    return arena_printf(arena, "%04d%02d%02d%02d%02d%02d%s", tm.tm_year + 1900, tm.tm_mon + 1,
                        tm.tm_mday, tm.tm_hour, tm.tm_min, tm.tm_sec, random);
}

// "/prod/email/20260131103000Ab3dE" for a run of "prod.email".
const char *job_run_app_id(const struct job *job, const char *run_id, struct arena *arena)
{
    char *name = arena_printf(arena, "/%s/%s", job->id, run_id);
    for (char *at = name; *at != '\0'; at++) {
        bool is_plain = (*at >= 'a' && *at <= 'z') || (*at >= 'A' && *at <= 'Z') ||
                        (*at >= '0' && *at <= '9') || *at == '-' || *at == '_' || *at == '/';
        *at = *at == '.' ? '/' : is_plain ? *at : '-';
    }
    return name;
}

static void give_app(struct job_run *run, const Marathon__App *definition, int64_t version)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct marathon *m = run->job->marathon;
    run->app = app_new(m, job_run_app_id(run->job, run->id, arena), &jobs_owner, run);
    run->app->current.time = run->app->current.configured_at = version;
    app_define(run->app, definition);
    map_put(&m->jobs->apps, run->app->id, run->app);
}

struct job_run *job_run_start(struct job *job, const char *arguments, int64_t start_by,
                              struct problems *problems)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct marathon *m = job->marathon;
    struct problems own = {.arena = arena};
    const char *id = draw_id(m, arena);
    while (job_run_find(job, id) != NULL)
        id = draw_id(m, arena);
    Marathon__App *definition = job_app_read(m, problems != NULL ? problems : &own, job->definition,
                                             job_run_app_id(job, id, arena), arguments);
    if (arguments == NULL)
        job->validity = definition != NULL ? JOB_VALID : JOB_INVALID;
    if (definition == NULL)
        return NULL;
    const char *excess = job_judge_run(job, definition, arena);
    if (excess != NULL && problems != NULL)
        problem_add(problems, NULL, "%s", excess);
    else if (excess != NULL)
        job_note_miss(job, marathon_now_ms(m), JOB_MISS_LIMIT);
    if (excess != NULL)
        return NULL;
    int64_t launch_ms = job->definition->run->max_launch_delay * 1000;
    struct job_run *run = job_run_new(job, id);
    run->created_at = marathon_now_ms(m);
    run->start_by = run->created_at + launch_ms;
    if (start_by != 0 && start_by < run->start_by)
        run->start_by = start_by;
    list_append(&job->active, &run->in_job);
    job->active_count++;
    give_app(run, definition, marathon_next_version(m));
    instance_add(run->app);
    if (job->definition->high_priority)
        queue_put_first(run->app);
    job_run_keep(run);
    job_run_set_timer(run);
    return run;
}

struct job_run *job_run_restore(struct job *job, const char *id,
                                const Marathon__App *app_definition, int64_t version)
{
    struct job_run *run = job_run_new(job, id);
    if (app_definition != NULL) {
        list_append(&job->active, &run->in_job);
        job->active_count++;
        give_app(run, app_definition, version);
    } else {
        list_prepend(&job->ended,
                     &run->in_job); // the store yields the oldest first
    }
    return run;
}

// ---- lookup ----

struct job_run *job_run_find(const struct job *job, const char *id)
{
    return map_get(&job->runs, id);
}

const struct instance *job_run_instance(const struct job_run *run)
{
    return run->app != NULL && !list_is_empty(&run->app->instances)
               ? LIST_ENTRY(run->app->instances.next, struct instance, in_app)
               : NULL;
}

enum job_run_state job_run_state(const struct job_run *run)
{
    const struct instance *i = job_run_instance(run);
    if (run->app == NULL)
        return run->is_success ? JOB_RUN_SUCCESS : JOB_RUN_FAILED;
    return run->failures > 0 || (i != NULL && i->state >= INSTANCE_STAGING) ? JOB_RUN_ACTIVE
                                                                            : JOB_RUN_STARTING;
}

// ---- the end ----

// Call this last: it may free the run and its job.
static void finish(struct job_run *run, bool is_success)
{
    struct job *job = run->job;
    if (is_success) {
        mem_free(run->message);
        run->message = NULL;
    }
    run->is_success = is_success;
    run->completed_at = marathon_now_ms(job->marathon);
    timer_cancel(&job->marathon->timers, &run->timer);
    let_app_go(run);
    list_remove(&run->in_job);
    list_prepend(&job->ended, &run->in_job);
    job->active_count--;
    job_run_keep(run);
    size_t count = 0;
    LIST_FOREACH (&job->ended, struct job_run, in_job, old)
        if (old->is_success == is_success && ++count > HISTORY_MAX)
            job_run_free(old);
    job_note_end(job, run);
    if (job->is_removed && job->active_count == 0)
        job_free(job);
}

static void fail(struct job_run *run, const char *why)
{
    if (run->message == NULL)
        run->message = mem_strdup(why);
    finish(run, false);
}

static bool may_try_again(const struct job_run *run)
{
    const Marathon__Restart *restart = run->job->definition->run->restart;
    int64_t seconds = restart->active_deadline_seconds;
    if (run->is_stopping || strcmp(restart->policy, "ON_FAILURE") != 0)
        return false;
    if (run->is_doubted)
        return false;
    if (seconds > 0 && marathon_now_ms(run->job->marathon) >= run->created_at + seconds * 1000)
        return false;
    if (restart->has_retries)
        return run->failures <= restart->retries;
    return seconds > 0 || run->failed_starts < QUARANTINE_ENDLESS_STARTS_MAX;
}

static void note_task(struct job_run *run, const struct instance *i, const char *task_id,
                      Mesos__V1__TaskState state)
{
    if (run->task_count == TASKS_MAX) {
        mem_free(run->tasks[0].id);
        mem_free(run->tasks[0].state);
        mem_free(run->tasks[0].agent_id);
        memmove(run->tasks, run->tasks + 1, --run->task_count * sizeof(*run->tasks));
    }
    run->tasks = mem_realloc_array(run->tasks, run->task_count + 1, sizeof(*run->tasks));
    run->tasks[run->task_count++] = (struct job_task){
        .id = mem_strdup(task_id),
        .state = mem_strdup(task_state_name(state)),
        .agent_id = mem_strdup(i->agent_id),
        .started_at = i->started_at != 0 ? i->started_at : i->staged_at,
        .completed_at = marathon_now_ms(run->job->marathon),
    };
}

static void try_again(struct job_run *run, struct instance *i, bool avoids_agent)
{
    if (avoids_agent)
        quarantine_start_elsewhere(i);
    else
        instance_start_again(i);
    job_run_keep(run);
    job_run_set_timer(run);
}

// Returns whether the task's end is no failed attempt, because its command has not run.
static bool is_free(struct job_run *run, const struct instance *i, const struct outcome *outcome)
{
    if (outcome->is_unstartable)
        return !quarantine_is_hopeless(i, ++run->failed_starts);
    if (outcome->kind == OUTCOME_LATE || outcome->kind == OUTCOME_NEVER_RAN)
        return true;
    run->failed_starts = 0;
    return false;
}

// Ends a run from before a restore, and starts nothing: its retries and followers may have run.
static void take_doubted_end(struct job_run *run, struct instance *i,
                             const Mesos__V1__TaskStatus *status, const struct outcome *outcome)
{
    note_task(run, i, status->task_id->value, status->state);
    instance_remove(run->job->marathon, i);
    run->is_stopping = true;
    run->lacks_outcome = outcome->kind != OUTCOME_FINISHED;
    if (!run->lacks_outcome)
        finish(run, true);
    else
        fail(run, "the state was restored, and it is not known how the run has ended");
}

static void await_former_task(struct app *app)
{
    const Marathon__App *definition = app->current.definition;
    app_extend_delay(app, outcome_linger_ms(definition->has_task_kill_grace_period_seconds,
                                            definition->task_kill_grace_period_seconds));
}

static char *tell_failure(const struct instance *i, const Mesos__V1__TaskStatus *status,
                          const struct outcome *outcome)
{
    char *memory =
        outcome->has_memory_report ? outcome_tell_memory(i->app->current.definition->mem) : NULL;
    if (memory != NULL)
        return memory;
    return mem_strdup(outcome->message[0] != '\0' ? outcome->message
                                                  : task_state_name(status->state));
}

static void take_end(struct instance *i, const Mesos__V1__TaskStatus *status)
{
    struct job_run *run = job_run_of(i->app);
    struct outcome outcome = outcome_of(i, status);
    status_note_end(i, status);
    if (!run->is_stopping && outcome.kind != OUTCOME_LATE && outcome.kind != OUTCOME_NEVER_RAN)
        job_forget_misses(run->job);
    // Only the master's status is in doubt: an agent repeats an end until it is stored.
    if (run->is_doubted && status_has_reason(status, REASON(RECONCILIATION))) {
        take_doubted_end(run, i, status, &outcome);
        return;
    }
    if (outcome.kind == OUTCOME_FINISHED) {
        note_task(run, i, status->task_id->value, status->state);
        instance_remove(i->marathon, i);
        finish(run, true);
        return;
    }
    if (!run->is_stopping && is_free(run, i, &outcome)) {
        if (outcome.kind != OUTCOME_LATE)
            app_delay(i->app);
        try_again(run, i, quarantine_suspects(i, status));
        return;
    }
    note_task(run, i, status->task_id->value, status->state);
    run->failures++;
    if (may_try_again(run)) {
        app_delay(i->app);
        if (outcome.may_linger)
            await_former_task(i->app);
        try_again(run, i, !outcome.is_lost || outcome.is_unstartable);
        return;
    }
    AUTO_FREE char *why = tell_failure(i, status, &outcome);
    instance_remove(i->marathon, i);
    fail(run, why);
}

static void give_task_up(struct marathon *m, struct job_run *run, struct instance *i)
{
    AUTO_BUF struct buf id = BUF_INIT;
    instance_put_task_id(i, &id);
    note_task(run, i, id.data, TASK(LOST));
    run->failures++;
    if (may_try_again(run)) {
        try_again(run, i, false);
        return;
    }
    instance_remove(m, i);
    fail(run, "its agent was away for too long");
}

static void settle_run(struct job_run *run)
{
    struct instance *i = (struct instance *)job_run_instance(run);
    if (i == NULL)
        fail(run, "its task was given up");
    else if (i->state == INSTANCE_INACTIVE)
        give_task_up(i->marathon, run, i);
    else if (run->is_stopping && i->state != INSTANCE_UNREACHABLE)
        instance_kill(i->marathon, i, true); // it was unreachable when the run was stopped
}

void job_run_stop(struct job_run *run, const char *why)
{
    struct marathon *m = run->job->marathon;
    struct instance *i = (struct instance *)job_run_instance(run);
    if (run->app == NULL || run->is_stopping)
        return;
    run->is_stopping = true;
    run->message = mem_strdup(why);
    job_run_keep(run);
    timer_cancel(&m->timers, &run->timer);
    if (i != NULL && i->state == INSTANCE_UNREACHABLE)
        return; // the run stays active while its task may run
    bool has_task = i != NULL && i->state != INSTANCE_SCHEDULED && i->state < INSTANCE_UNREACHABLE;
    if (i != NULL)
        instance_kill(m, i, true); // frees an instance that has no task
    if (!has_task)
        finish(run, false);
}

void job_run_stop_for_user(struct job_run *run)
{
    if (run->app != NULL && !run->is_stopping)
        run->is_stopped_by_user = true;
    job_run_stop(run, "it was stopped by a user");
}

// ---- deadlines ----

// Returns the deadline for the first start, or for retries. 0 means none.
static int64_t find_limit(const struct job_run *run)
{
    const struct instance *i = job_run_instance(run);
    const Marathon__Restart *restart = run->job->definition->run->restart;
    int64_t seconds = restart->active_deadline_seconds;
    if (i == NULL || i->state > INSTANCE_PROVISIONED || run->is_stopping)
        return 0;
    if (run->failures == 0)
        return run->start_by;
    return seconds > 0 ? run->created_at + seconds * 1000 : 0;
}

void job_run_set_timer(struct job_run *run)
{
    struct marathon *m = run->job->marathon;
    int64_t limit = find_limit(run), now = marathon_now_ms(m);
    if (limit == 0)
        timer_cancel(&m->timers, &run->timer);
    else
        timer_set(&m->timers, &run->timer,
                  time_add(m->now.mono, (limit > now ? limit - now : 0) * NS_PER_MS));
}

void job_run_extend(struct job_run *run, int64_t start_by)
{
    struct marathon *m = run->job->marathon;
    int64_t latest = marathon_now_ms(m) + run->job->definition->run->max_launch_delay * 1000;
    start_by = start_by < latest ? start_by : latest;
    if (run->start_by == 0 || run->start_by >= start_by)
        return;
    run->start_by = start_by;
    job_run_keep(run);
    job_run_set_timer(run);
}

static void on_limit(struct timer *timer, struct instant now)
{
    struct job_run *run = CONTAINER_OF(timer, struct job_run, timer);
    run->job->marathon->now = now;
    int64_t limit = find_limit(run);
    if (limit == 0)
        return; // it has been started
    if (limit > marathon_now_ms(run->job->marathon)) {
        job_run_set_timer(run);
    } else if (run->failures == 0) {
        job_note_miss(run->job, run->created_at,
                      app_is_held(run->app)              ? JOB_MISS_NO_LEADER
                      : app_tell_limit(run->app) != NULL ? JOB_MISS_LIMIT
                                                         : JOB_MISS_NO_ROOM);
        job_run_stop(run, "it could not be started in time");
    } else {
        job_run_stop(run, "it failed, and could not be started again in time");
    }
}

// ---- as an owner ----

static struct app *find_app(const struct marathon *m, const char *id)
{
    return map_get(&m->jobs->apps, id);
}

static void settle(struct app *app)
{
    struct job_run *run = job_run_of(app);
    if (run != NULL)
        settle_run(run);
    if (app->is_removed && app->instance_count == 0)
        app_free(app);
}

static void take_state(struct instance *i)
{
    const struct job_run *run = job_run_of(i->app);
    // Forget the misses only for a later run. After a restart, older runs report RUNNING again.
    if (run != NULL && i->state == INSTANCE_RUNNING && i->started_at >= run->job->missed_at)
        job_forget_misses(run->job);
}

static size_t place(struct app *app, size_t *room)
{
    struct placing p;
    const struct job_run *run = job_run_of(app);
    int64_t limit = run != NULL ? find_limit(run) : 0;
    placing_begin(&p, app, &app->current);
    p.may_wait = limit == 0 || limit > marathon_now_ms(app->marathon) + LAST_CHANCE_MS;
    placing_fill(&p, room);
    placing_end(&p);
    return p.looks;
}

static char *name_program(const struct app *app)
{
    return mem_strdup(job_run_of(app)->job->id);
}

// Sets the variables that Chronos gives to a job's task.
static void set_variables(const struct instance *i, struct variables *v)
{
    const struct job_run *run = job_run_of(i->app);
    const Marathon__Job *job = run->job->definition;
    variables_set(v, "CHRONOS_JOB_NAME", run->job->id);
    variables_set(v, "CHRONOS_JOB_OWNER", job->owner != NULL ? job->owner : "");
    variables_set_count(v, "CHRONOS_JOB_RUN_TIME", run->created_at);
    variables_set_count(v, "CHRONOS_JOB_RUN_ATTEMPT", run->failures);
    variables_set_amount(v, "CHRONOS_RESOURCE_CPU", job->run->cpus);
    variables_set_amount(v, "CHRONOS_RESOURCE_MEM", job->run->mem);
    variables_set_amount(v, "CHRONOS_RESOURCE_DISK", job->run->disk);
}

static void complete_task(const struct launch *launch, Mesos__V1__TaskInfo *task,
                          struct arena *arena)
{
    const struct job_run *run = job_run_of(launch->instance->app);
    task_add_shell_variables(launch, task, arena);
    task_limit_time(task, run->job->definition->run->max_completion_time, arena);
}

const struct owner jobs_owner = {
    .instance_kind = &stored_instance,
    .has_progress = true,
    .find = find_app,
    .settle = settle,
    .place = place,
    .set_variables = set_variables,
    .complete_task = complete_task,
    .take_state = take_state,
    .take_end = take_end,
    .name_program = name_program,
    .lose_task = instance_set_inactive, // settle_run handles the loss
};
