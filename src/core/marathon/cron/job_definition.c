// SPDX-License-Identifier: Apache-2.0
//
// Job definitions in Metronome's format, with a few more fields for Chronos' features. The `run`
// part is converted to an app and validated as one.

#include <string.h>

#include "marathon/cron/job.h"
#include "marathon/definition/job_app.h"
#include "marathon/definition/runtime.h"
#include "marathon/scheduler/member.h"

// ---- the app of a run ----

// Appends the arguments to `cmd`, or else splits them at spaces and adds them to `args`.
static void add_arguments(struct arena *arena, Marathon__App *app, const char *arguments)
{
    if (doc_filled(app->cmd) != NULL) {
        app->cmd = arena_printf(arena, "%s %s", app->cmd, arguments);
        return;
    }
    WIRE_RESERVE(arena, app, args, strlen(arguments) / 2 + 1);
    for (const char *at = arguments + strspn(arguments, " "); *at != '\0'; at += strspn(at, " ")) {
        size_t size = strcspn(at, " ");
        WIRE_PUSH(app, args, arena_strndup(arena, at, size));
        at += size;
    }
}

Marathon__App *job_app_read(struct marathon *m, struct problems *p, const Marathon__Job *definition,
                            const char *app_id, const char *arguments)
{
    Marathon__App *app = job_app_make(p, definition->run, app_id);
    member_confine_job(m, app, p->arena);
    WIRE_SHARE(app, labels, definition, labels);
    if (arguments != NULL && arguments[0] != '\0')
        add_arguments(p->arena, app, arguments);
    struct definition_rules rules = m->rules;
    rules.enforcing = NULL; // runs have the service's own role
    return definition_normalize(p, &rules, app, PLACE(NULL, "run")) ? app : NULL;
}

// ---- reading a job ----

// Accepts Metronome's ids and Chronos' names: words of letters, digits, '-', '_' and '#', joined by
// dots or spaces.
static bool is_id(const char *id)
{
    char before = '.';
    for (const char *at = id; *at != '\0'; at++) {
        bool is_letter =
            (*at >= 'a' && *at <= 'z') || (*at >= 'A' && *at <= 'Z') || (*at >= '0' && *at <= '9');
        bool is_sign = *at == '-' || *at == '_' || *at == '#';
        bool is_joint = *at == '.' || *at == ' ';
        if ((!is_letter && !is_sign && !is_joint) || (is_joint && (before == '.' || before == ' ')))
            return false;
        before = *at;
    }
    return before != '.' && before != ' ' && strlen(id) <= JOB_ID_SIZE_MAX;
}

void job_check_cron(struct problems *p, void *slot, const struct place *at)
{
    const char *text = *(char **)slot;
    struct cron cron;
    struct repetition repetition;
    struct error err;
    if ((text[0] == 'R' ? repetition_read(text, &repetition, &err) : cron_read(text, &cron, &err)) <
        0)
        problem_add(p, at, "%s", err.text);
}

const Marathon__Schedule *job_schedule(const Marathon__Job *definition)
{
    return definition->n_schedules > 0 ? definition->schedules[0] : NULL;
}

static void check_schedules(struct marathon *m, struct problems *p, Marathon__Job *job)
{
    if (job->n_schedules > 1)
        problem_add_member(p, NULL, "schedules", "a job can have one schedule");
    if (job->n_schedules > 0 && job->n_dependencies > 0)
        problem_add_member(p, NULL, "schedules",
                           "a job that follows others has no schedule of its own");
    WIRE_FOREACH (job, schedules, one) {
        const char *zone = one->timezone, *text = one->cron;
        const struct zone *found;
        if (!zone_find(&m->zones, zone, &found))
            problem_add_member(p, PLACE_ITEM(NULL, "schedules", one_index), "timezone",
                               "no time zone is called '%s'; names are like Europe/London", zone);
        if (text_starts_with(text, "R") && strstr(text, "//") != NULL) { // an empty start means now
            char time[TIME_TEXT_SIZE];
            int digits = (int)(strstr(text, "//") - text);
            one->cron = arena_printf(p->arena, "%.*s/%s/%s", digits, text,
                                     marathon_time(marathon_now_ms(m), time), text + digits + 2);
        }
    }
}

Marathon__Job *job_definition_read(struct problems *p, const struct json_tree *given,
                                   const char *id)
{
    Marathon__Job *job = shape_read(p, &shape_job, doc_with_text(p->arena, given, "id", id), NULL);
    return p->details == NULL ? job : NULL;
}

bool job_definition_normalize(struct marathon *m, struct problems *p, Marathon__Job *job)
{
    runtime_fit_run(p, job->run);
    shape_complete(p->arena, &shape_job, job);
    if (!is_id(job->id))
        problem_add_member(
            p, NULL, "id",
            "must be words of letters, digits and hyphens, joined by dots, with at most %d "
            "characters",
            JOB_ID_SIZE_MAX);
    check_schedules(m, p, job);
    job_check_container(p, job->run);
    return job_app_read(m, p, job, "/job", NULL) != NULL;
}

void schedule_read(const struct marathon *m, const Marathon__Job *definition,
                   struct schedule *ret_schedule)
{
    const Marathon__Schedule *from = job_schedule(definition);
    struct schedule s = {0};
    *ret_schedule = s;
    if (from == NULL)
        return;
    const char *text = from->cron;
    s.is_repetition = text[0] == 'R';
    s.is_there = (s.is_repetition ? repetition_read(text, &s.repetition, NULL)
                                  : cron_read(text, &s.cron, NULL)) == 0;
    s.is_enabled = from->enabled;
    s.is_alone = strcmp(from->concurrency_policy, "FORBID") == 0;
    // With an unknown time zone the job does not run, rather than run at the wrong time.
    s.is_there = s.is_there && zone_find(&m->zones, from->timezone, &s.zone);
    s.deadline_ms = from->starting_deadline_seconds * 1000;
    *ret_schedule = s;
}
