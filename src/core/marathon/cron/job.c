// SPDX-License-Identifier: Apache-2.0

#include "marathon/cron/job.h"

#include <string.h>

#include "base/check.h"
#include "marathon/cron/jobs.h"
#include "marathon/definition/maker.h"
#include "marathon/placement/headroom.h"
#include "marathon/state/asker.h"

enum {
    MS_PER_S = 1000,
    LOOK_AGAIN_MS = 300 * MS_PER_S,      // the longest wait: the clock may be set meanwhile
    CLOCK_BACK_MS = 3 * 3600 * MS_PER_S, // a smaller step back repeats no time of day
    DUE_MAX = 200,                       // the most jobs that start in one step
};

static void on_due(struct timer *timer, struct instant now);

// ---- life cycle ----

struct job *job_find(const struct marathon *m, const char *id)
{
    struct job *job = map_get(&m->jobs->by_id, id);
    return job != NULL && !job->is_removed ? job : NULL;
}

static struct job *job_new(struct marathon *m, const char *id)
{
    struct job *job = mem_zalloc(sizeof(*job));
    job->id = mem_strdup(id);
    job->marathon = m;
    job->timer.run = on_due;
    job->due = INT64_MAX;
    job->left = -1;
    list_init(&job->active);
    list_init(&job->ended);
    CHECK(map_put(&m->jobs->by_id, id, job) == NULL);
    return job;
}

void job_free(struct job *job)
{
    struct marathon *m = job->marathon;
    LIST_FOREACH (&job->active, struct job_run, in_job, run)
        job_run_free(run);
    LIST_FOREACH (&job->ended, struct job_run, in_job, ended)
        job_run_free(ended);
    timer_cancel(&m->timers, &job->timer);
    if (m->options.headroom > 0)
        headroom_set_cron_job(m, job->id, NULL);
    map_remove(&m->jobs->by_id, job->id);
    marathon_keep(m, &stored_job, job->id);
    map_free(&job->done);
    map_free(&job->runs);
    arena_free(job->arena);
    mem_free(job->id);
    mem_free(job);
}

void jobs_begin(struct marathon *m)
{
    m->jobs = arena_zalloc(m->arena, sizeof(*m->jobs));
}

bool jobs_exist(const struct marathon *m)
{
    return m->jobs->by_id.count > 0;
}

void jobs_free(struct marathon *m)
{
    MAP_FOREACH (&m->jobs->by_id, entry)
        job_free(entry->value);
    map_free(&m->jobs->by_id);
    map_free(&m->jobs->apps);
}

void job_remove(struct job *job)
{
    job->is_removed = true;
    timer_cancel(&job->marathon->timers, &job->timer);
    marathon_keep(job->marathon, &stored_job, job->id);
    if (job->active_count == 0) {
        job_free(job);
        return;
    }
    // The last run that stops may free the job.
    size_t count = job->active_count;
    for (struct list *at = job->active.next, *next; count > 0; at = next, count--) {
        next = at->next;
        job_run_stop(LIST_ENTRY(at, struct job_run, in_job), "the job was removed");
    }
}

// ---- whose it is ----

const char *job_user(const struct job *job)
{
    return doc_filled(job->definition->run->user);
}

const char *job_maker(const struct job *job)
{
    return definition_find_text(job->definition->labels, job->definition->n_labels, MAKER_LABEL);
}

bool job_is_barred(const struct job *job)
{
    return account_is_barred(job->marathon, job_maker(job), job_user(job));
}

// ---- schedules ----

bool job_is_alone(const struct job *job)
{
    return job->schedule.is_there ? job->schedule.is_alone : !job->definition->concurrent;
}

int64_t job_next(const struct job *job, int64_t after_ms)
{
    const struct schedule *s = &job->schedule;
    if (!s->is_there || job->left == 0)
        return INT64_MAX;
    int64_t after = after_ms / MS_PER_S;
    int64_t time = s->is_repetition ? repetition_next(&s->repetition, s->zone, after)
                                    : cron_next(&s->cron, s->zone, after);
    return time != INT64_MAX ? time * MS_PER_S : INT64_MAX;
}

void job_set_timer(struct job *job)
{
    struct marathon *m = job->marathon;
    if (job->is_removed || !job->schedule.is_there || !job->schedule.is_enabled ||
        job->due == INT64_MAX) {
        timer_cancel(&m->timers, &job->timer);
        return;
    }
    int64_t wait = job->due - marathon_now_ms(m);
    wait = wait < 0 ? 0 : wait > LOOK_AGAIN_MS ? LOOK_AGAIN_MS : wait;
    timer_set(&m->timers, &job->timer, time_add(m->now.mono, wait * NS_PER_MS));
}

// Returns whether any missed start is still within its deadline. One run makes up for all of them.
static bool is_in_time(const struct job *job, int64_t now)
{
    int64_t from = now - job->schedule.deadline_ms;
    return job->due >= from || job_next(job, from - 1) <= now;
}

static void set_due(struct job *job, int64_t due)
{
    job->due = due;
    job->due_since = marathon_now_ms(job->marathon);
    marathon_keep(job->marathon, &stored_job, job->id);
}

// Returns how far the clock must go back before the job follows it. A job that runs at least hourly
// is about elapsed time, so it follows at once.
static int64_t clock_back_ms(const struct schedule *s)
{
    const struct repetition *r = &s->repetition;
    bool is_frequent = s->is_repetition ? r->months == 0 && r->days == 0 && r->seconds <= 3600
                                        : cron_is_hourly(&s->cron);
    return is_frequent ? 0 : CLOCK_BACK_MS;
}

void job_note_miss(struct job *job, int64_t due, enum job_miss cause)
{
    if (job->missed_at == 0)
        job->missed_at = due;
    job->miss = cause;
    marathon_keep(job->marathon, &stored_job, job->id);
}

void job_forget_misses(struct job *job)
{
    if (job->missed_at == 0)
        return;
    job->missed_at = 0;
    marathon_keep(job->marathon, &stored_job, job->id);
}

// Whether its starts wait after a restore: for an admin, or for a node that may have a run.
static bool is_held(const struct job *job)
{
    return account_is_held(job->marathon, job_maker(job), job_user(job)) ||
           (job_is_alone(job) && inherit_awaits_nodes(job->marathon));
}

static void on_due(struct timer *timer, struct instant instant)
{
    struct job *job = CONTAINER_OF(timer, struct job, timer);
    struct marathon *m = job->marathon;
    m->now = instant;
    if (is_held(job))
        return;
    // Thousands of jobs may be due at midnight. Those beyond DUE_MAX start a moment later.
    m->jobs->due_count = m->jobs->due_at == instant.mono ? m->jobs->due_count + 1 : 1;
    m->jobs->due_at = instant.mono;
    if (m->jobs->due_count > DUE_MAX) {
        timer_set(&m->timers, &job->timer, instant.mono + NS_PER_MS);
        return;
    }
    int64_t now = marathon_now_ms(m);
    if (now >= job->due) {
        bool is_free = (!job->schedule.is_alone || job->active_count == 0) && !job_is_barred(job);
        struct job_run *waiting = is_free ? job_find_run_at_limit(job) : NULL;
        if (waiting != NULL) {
            // The waiting run makes up for this start too, or they would all start together.
            job_run_extend(waiting, now + job->schedule.deadline_ms);
        } else if (is_free && is_in_time(job, now)) {
            bool has_started =
                job_run_start(job, NULL, now + job->schedule.deadline_ms, NULL) != NULL;
            job->left -= has_started && job->left > 0;
        } else if (is_free) {
            job_note_miss(job, job->due, JOB_MISS_NO_LEADER);
        }
        set_due(job, job_next(job, now));
    } else if (now < job->due_since - clock_back_ms(&job->schedule)) {
        set_due(job, job_next(job, now)); // the clock was set back
    }
    job_set_timer(job);
}

// ---- definitions ----

static bool is_same_schedule(const Marathon__Job *former, const Marathon__Job *definition)
{
    const Marathon__Schedule *a = job_schedule(former), *b = job_schedule(definition);
    return a != NULL && b != NULL && strcmp(a->cron, b->cron) == 0 &&
           strcmp(a->timezone, b->timezone) == 0;
}

// A repetition whose start has passed begins at once.
static void begin_schedule(struct job *job)
{
    const struct schedule *s = &job->schedule;
    int64_t now = marathon_now_ms(job->marathon);
    job->left = s->is_there && s->is_repetition ? s->repetition.count : -1;
    bool has_begun = s->is_there && s->is_repetition && job->left != 0 && job_next(job, -1) <= now;
    set_due(job, has_begun ? now : job_next(job, now));
}

void job_ask_for_headroom(const struct job *job)
{
    struct marathon *m = job->marathon;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct problems problems = {.arena = arena};
    if (m->options.headroom > 0)
        headroom_set_cron_job(m, job->id,
                              job->schedule.is_enabled
                                  ? job_app_read(m, &problems, job->definition, "/job", NULL)
                                  : NULL);
}

struct job *job_define(struct marathon *m, const Marathon__Job *definition)
{
    const char *id = definition->id;
    struct job *job = map_get(&m->jobs->by_id, id);
    bool is_new = job == NULL;
    if (is_new)
        job = job_new(m, id);
    struct arena *arena = arena_new(1024, 0), *former = job->arena;
    Marathon__Job *copy = WIRE_COPY(arena, Marathon__Job, definition);
    bool is_same = !is_new && is_same_schedule(job->definition, copy);
    bool was_enabled = job->schedule.is_enabled;
    job->definition = copy;
    job->arena = arena;
    job->validity = JOB_UNJUDGED;
    arena_free(former);
    job->parent_count = copy->n_dependencies;
    schedule_read(m, copy, &job->schedule);
    job_ask_for_headroom(job);
    if (!job->schedule.is_enabled && job->parent_count == 0)
        job_forget_misses(job);
    if (!is_same)
        begin_schedule(job);
    else if (!was_enabled)
        set_due(job, job_next(job, marathon_now_ms(m)));
    MAP_FOREACH (&job->done, entry)
        if (!job_follows(job, entry->key))
            map_remove(&job->done, entry->key);
    marathon_keep(m, &stored_job, job->id);
    job_set_timer(job);
    return job;
}

void job_continue_schedule(struct job *job, const struct job *former)
{
    job->left = former->left;
    set_due(job, former->due);
    job_set_timer(job);
}

// ---- jobs that depend on others ----

bool job_follows(const struct job *job, const char *id)
{
    WIRE_FOREACH (job->definition, dependencies, one)
        if (strcmp(one->id, id) == 0)
            return true;
    return false;
}

static void start_if_ready(struct job *job)
{
    if (job->is_removed || job->parent_count == 0 || job->done.count < job->parent_count ||
        job->definition->disabled || (job->active_count > 0 && job_is_alone(job)) || is_held(job))
        return;
    map_clear(&job->done);
    marathon_keep(job->marathon, &stored_job, job->id);
    job_run_start(job, NULL, 0, NULL);
}

void jobs_start_held(struct marathon *m)
{
    MAP_FOREACH (&m->jobs->by_id, entry) {
        job_set_timer(entry->value);
        start_if_ready(entry->value);
    }
}

static void tell_followers(const struct job *job)
{
    struct marathon *m = job->marathon;
    MAP_FOREACH (&m->jobs->by_id, entry) {
        struct job *child = entry->value;
        if (!job_follows(child, job->id))
            continue;
        map_put(&child->done, job->id, child);
        marathon_keep(m, &stored_job, child->id);
        start_if_ready(child);
    }
}

static void count_success(struct job *job)
{
    job->successes++;
    job->failures_in_row = 0;
    job->last_success = marathon_now_ms(job->marathon);
    marathon_keep(job->marathon, &stored_job, job->id);
}

void job_note_success(struct job *job)
{
    count_success(job);
    if (!job->is_removed)
        tell_followers(job);
}

void job_note_end(struct job *job, const struct job_run *run)
{
    if (run->is_success && run->is_stopping && run->is_doubted) {
        count_success(job); // its followers may have run after the backup
    } else if (run->is_success) {
        job_note_success(job);
    } else {
        job->failures++;
        job->failures_in_row++;
        job->last_failure = marathon_now_ms(job->marathon);
        marathon_keep(job->marathon, &stored_job, job->id);
        if (!job->is_removed && !run->is_stopping && job->definition->soft_error)
            tell_followers(job);
    }
    start_if_ready(job);
}
