// SPDX-License-Identifier: Apache-2.0

#include "marathon/apps/schedule.h"

#include "marathon/apps/prepull.h"
#include "marathon/definition/cron.h"
#include "marathon/instances/digests.h"
#include "marathon/instances/outcome.h"
#include "marathon/recovery/inherit.h"

enum {
    MS_PER_S = 1000,
    HOUR_MS = 3600 * MS_PER_S,
    CLOCK_BACK_MS = 3 * HOUR_MS,    // a smaller step back of the clock repeats no time
    LOOK_AGAIN_MS = 300 * MS_PER_S, // the longest wait: the clock may be set meanwhile
    HELD_LOOK_MS = 2 * MS_PER_S,
    FAILURES_MIN = 3, // in a row make a trouble; so do two that are an hour apart
};

#define NEVER INT64_MAX

// ---- times ----

static int64_t find_next(const struct app *app, int64_t after_ms)
{
    const Marathon__AppSchedule *schedule = app->current.definition->schedule;
    const struct zone *zone;
    struct cron cron;
    if (cron_read(schedule->cron, &cron, NULL) < 0 ||
        !zone_find(&app->marathon->zones, schedule->timezone, &zone))
        return NEVER;
    int64_t time = cron_next(&cron, zone, after_ms / MS_PER_S);
    return time != NEVER ? time * MS_PER_S : NEVER;
}

static void set_due(struct app *app, int64_t due_at)
{
    if (deployed(app)->timetable.due_at != due_at)
        marathon_keep(app->marathon, &stored_app, app->id);
    deployed(app)->timetable.due_at = due_at;
}

// Returns the first time for which no task has been launched.
static int64_t find_unserved(const struct app *app, const struct instance *run)
{
    int64_t due_at = deployed(app)->timetable.due_at;
    return run != NULL && run->staged_at >= due_at ? find_next(app, run->staged_at) : due_at;
}

// ---- runs ----

// A restored state lacks the id of a newer run.
static bool is_run(const struct instance *i)
{
    return text_is_equal(i->id, deployed(i->app)->timetable.instance_id) ||
           (i->state != INSTANCE_SCHEDULED && !i->only_pulls && !instance_is_outdated(i));
}

static struct instance *find_launched(const struct app *app)
{
    LIST_FOREACH (&app->instances, struct instance, in_app, i)
        if (i->state != INSTANCE_SCHEDULED && is_run(i))
            return i;
    return NULL;
}

// Returns why no run may start now, or NULL.
static const char *tell_hold(const struct app *app)
{
    const struct deployed *own = deployed(app);
    if (once_holds_back(app))
        return "a one-time step has yet to succeed";
    if (own->change != NULL && own->plan == PLAN_NONE)
        return "its deployment has not come to it yet";
    if (inherit_awaits_nodes(app->marathon) || inherit_has_tasks(app->marathon, app->id))
        return "a run from before the state was restored may not have ended";
    return NULL;
}

// Resolves a tag that its deployment has left open, so that no later push gets into a run.
static void pin_image(struct app *app)
{
    struct deployed *own = deployed(app);
    if (own->change != NULL || !app_lacks_digest(app, &app->current))
        return;
    if (own->lookup.configured_at <= app->current.configured_at) {
        prepull_look_up(app, NULL);
        own->timetable.lookup_at = own->lookup.configured_at;
    }
    const char *found = app_digest(app, own->timetable.lookup_at);
    AUTO_FREE char *digest = mem_strdup(found); // the app's list of digests moves
    if (digest != NULL && own->timetable.lookup_at > app->current.configured_at)
        app_set_digest(app, app->current.configured_at, digest);
}

void schedule_settle(struct app *app, bool is_its_turn)
{
    struct marathon *m = app->marathon;
    struct timetable *t = &deployed(app)->timetable;
    int64_t now = marathon_now_ms(m);
    bool is_on = app->current.spec.instances > 0;
    if (is_on && (t->due_at == 0 || t->due_at > find_next(app, now + CLOCK_BACK_MS)))
        set_due(app, find_next(app, now));
    bool is_due = is_on && now >= t->due_at;
    bool may_start = is_due && is_its_turn && tell_hold(app) == NULL;
    LIST_FOREACH (&app->instances, struct instance, in_app, i) {
        bool is_unwanted =
            i->state == INSTANCE_SCHEDULED ? !may_start : is_its_turn && !(is_on && is_run(i));
        if (is_unwanted && !i->is_stopping)
            instance_kill(m, i, true);
    }
    if (!is_on)
        return;
    pin_image(app);
    if (may_start && app->instance_count == 0) {
        mem_free(t->instance_id);
        t->instance_id = mem_strdup(instance_add(app)->id);
        marathon_keep(m, &stored_app, app->id);
    }
    if (is_due && find_launched(app) != NULL)
        return; // its end touches the app
    int64_t wait_ms = is_due ? HELD_LOOK_MS : t->due_at - now;
    app_wake(app, m->now.mono + (wait_ms < LOOK_AGAIN_MS ? wait_ms : LOOK_AGAIN_MS) * NS_PER_MS);
}

const char *schedule_run_now(struct app *app)
{
    const char *why = !app_is_scheduled(app)             ? "it has no schedule"
                      : app->current.spec.instances == 0 ? "it is stopped"
                      : find_launched(app) != NULL       ? "its last run has not ended"
                                                         : tell_hold(app);
    if (why == NULL) {
        set_due(app, marathon_now_ms(app->marathon));
        app_touch(app);
    }
    return why;
}

bool schedule_is_settled(const struct app *app)
{
    LIST_FOREACH (&app->instances, struct instance, in_app, i)
        if (!i->only_pulls && (app->current.spec.instances == 0 || !is_run(i)))
            return false;
    return true;
}

static void put_run(const struct instance *i, struct json_writer *w)
{
    AUTO_BUF struct buf task_id = BUF_INIT;
    instance_put_task_id(i, &task_id);
    JSON_KEY_STRING(w, "taskId", task_id.data);
    JSON_KEY_STRING(w, "slaveId", i->agent_id);
    DOC_KEY_TIME(w, "startedAt", i->staged_at);
}

static void note_end(const struct instance *i, const struct outcome *outcome)
{
    struct app *app = i->app;
    struct timetable *t = &deployed(app)->timetable;
    bool has_succeeded = outcome->kind == OUTCOME_FINISHED;
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    doc_begin(&w, &text);
    put_run(i, &w);
    DOC_KEY_TIME(&w, "endedAt", marathon_now_ms(app->marathon));
    JSON_KEY_STRING(&w, "state",
                    has_succeeded    ? "succeeded"
                    : i->is_stopping ? "stopped"
                                     : "failed");
    if (outcome->exit == EXIT_WITH_CODE)
        JSON_KEY_I64(&w, "exitCode", outcome->number);
    json_object_close(&w);
    mem_free(t->last_run);
    t->last_run = buf_take(&text);
    if (has_succeeded) {
        t->failure_count = 0;
    } else if (!i->is_stopping) {
        t->failed_at = marathon_now_ms(app->marathon);
        t->failing_since = t->failure_count++ == 0 ? t->failed_at : t->failing_since;
    }
    if (t->due_at != 0)
        t->due_at = find_unserved(app, i);
    marathon_keep(app->marathon, &stored_app, app->id);
}

void schedule_take_end(struct instance *i, const Mesos__V1__TaskStatus *status)
{
    const Marathon__App *d = i->app->current.definition;
    const struct outcome outcome =
        status != NULL ? outcome_of(i, status) : (struct outcome){.kind = OUTCOME_FAILED};
    bool never_began = outcome.kind == OUTCOME_LATE || outcome.kind == OUTCOME_NEVER_RAN ||
                       outcome.kind == OUTCOME_NOT_HANDED;
    if (never_began && !outcome.is_unstartable && !i->is_killing)
        app_delay(i->app); // the time is still due
    else if (is_run(i))
        note_end(i, &outcome);
    if (outcome.may_linger)
        app_extend_delay(i->app, outcome_linger_ms(d->has_task_kill_grace_period_seconds,
                                                   d->task_kill_grace_period_seconds));
    instance_remove(i->marathon, i);
}

// ---- what users see ----

// Returns why the next run has not started although it is due, or NULL.
static const char *tell_wait(const struct app *app)
{
    const struct instance *run = find_launched(app);
    int64_t due_at = find_unserved(app, run);
    if (due_at == NEVER)
        return "mesos-marathon lacks its time zone, or its time never comes";
    if (due_at == 0 || due_at > marathon_now_ms(app->marathon))
        return NULL;
    if (run != NULL)
        return "the run before it has not ended";
    return tell_hold(app) ?: watch_tell_wait(app) ?: "no node has taken it";
}

void schedule_find_troubles(struct findings *f, const struct app *app)
{
    const struct timetable *t = &deployed(app)->timetable;
    if (app->is_removed || t->due_at == 0)
        return;
    struct trouble trouble = {.subject = app->id, .user = findings_user(f, app_user(app))};
    int64_t due_at = find_unserved(app, find_launched(app));
    char count[24];
    text_format(count, sizeof(count), "%lld", (long long)t->failure_count);
    if (due_at == NEVER || marathon_now_ms(f->marathon) - due_at >= HOUR_MS) {
        trouble.kind = TROUBLE_CRON_LATE;
        trouble.values[0] = tell_wait(app);
    } else if (t->failure_count >= FAILURES_MIN ||
               (t->failure_count > 1 && t->failed_at - t->failing_since >= HOUR_MS)) {
        trouble.kind = TROUBLE_CRON_FAILING;
        trouble.values[0] = count;
        trouble.since_ns = t->failing_since * NS_PER_MS;
    } else {
        return;
    }
    findings_raise(f, &trouble);
}

void schedule_show(const struct app *app, struct json_writer *w)
{
    const struct timetable *t = &deployed(app)->timetable;
    if (!app_is_scheduled(app))
        return;
    const struct instance *run = find_launched(app);
    int64_t due_at = t->due_at != 0 ? find_unserved(app, run) : 0;
    const char *wait = due_at != 0 ? tell_wait(app) : NULL;
    DOC_OPEN_OBJECT(w, "scheduleState");
    show_time(w, "nextRunAt", due_at != NEVER ? due_at : 0);
    DOC_KEY_OPTIONAL(w, "whyLate", wait);
    if (run != NULL) {
        DOC_OPEN_OBJECT(w, "activeRun");
        put_run(run, w);
        json_object_close(w);
    }
    if (t->last_run != NULL)
        DOC_KEY_RAW(w, "lastRun", t->last_run);
    json_object_close(w);
}
