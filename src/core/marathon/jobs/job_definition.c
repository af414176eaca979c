// SPDX-License-Identifier: Apache-2.0
//
// Job definitions in Metronome's format, with a few more fields for Chronos' features. The `run`
// part is converted to an app and validated as one.

#include <string.h>

#include "marathon/jobs/job.h"

enum { AWAY_SECONDS = 300 };

// ---- the app of a run ----

// EQ is the former name of IS. Metronome ignores a constraint without a value.
static void add_constraints(struct problems *p, Marathon__App *app, const Marathon__Run *run)
{
    WIRE_RESERVE(p->arena, app, constraints, run->placement->n_constraints);
    WIRE_FOREACH (run->placement, constraints, one) {
        if (doc_filled(one->value) == NULL)
            continue;
        Marathon__Constraint *made = WIRE_NEW(p->arena, Marathon__Constraint, marathon__constraint);
        char *words[] = {one->attribute, strcmp(one->op, "EQ") == 0 ? TEXT("IS") : one->op,
                         one->value};
        made->words = arena_dup(p->arena, words, sizeof(words));
        made->n_words = 3;
        constraint_check(p, &made, PLACE_ITEM(NULL, "run/constraints", app->n_constraints));
        WIRE_PUSH(app, constraints, made);
    }
}

static Marathon__Container *make_container(struct arena *arena, const Marathon__Run *run)
{
    bool is_plain = run->docker == NULL && run->ucr == NULL;
    bool is_on_host = run->n_networks == 0 || strcmp(run->networks[0]->mode, "host") == 0;
    if (is_plain && run->n_volumes == 0 && is_on_host)
        return NULL;
    Marathon__Container *container = WIRE_NEW(arena, Marathon__Container, marathon__container);
    container->type = TEXT(run->docker != NULL ? "DOCKER" : "MESOS");
    container->port_mappings = (void *)shape_empty_list;
    WIRE_SHARE(container, volumes, run, volumes);
    if (is_plain)
        return container;
    Marathon__Docker *docker = container->docker =
        WIRE_NEW(arena, Marathon__Docker, marathon__docker);
    if (run->docker != NULL) {
        docker->image = run->docker->image;
        docker->force_pull_image = run->docker->force_pull_image;
        docker->privileged = run->docker->privileged;
        WIRE_SHARE(docker, parameters, run->docker, parameters);
    } else {
        docker->image = run->ucr->image->id;
        docker->force_pull_image = run->ucr->image->force_pull;
        docker->privileged = run->ucr->privileged;
    }
    return container;
}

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

Marathon__App *job_app_make(struct problems *p, const Marathon__Run *given, const char *app_id)
{
    const Marathon__Run *run = WIRE_COPY(p->arena, Marathon__Run, given);
    Marathon__App *app = WIRE_NEW(p->arena, Marathon__App, marathon__app);
    app->id = TEXT(app_id);
    app->cpus = run->cpus;
    app->mem = run->mem;
    app->disk = run->disk;
    app->gpus = run->gpus;
    app->cmd = run->cmd;
    app->user = run->user;
    app->has_task_kill_grace_period_seconds = run->has_task_kill_grace_period_seconds;
    app->task_kill_grace_period_seconds = run->task_kill_grace_period_seconds;
    WIRE_SHARE(app, args, run, args);
    WIRE_SHARE(app, env, run, env);
    WIRE_SHARE(app, fetch, run, artifacts);
    WIRE_SHARE(app, secrets, run, secrets);
    WIRE_SHARE(app, networks, run, networks);
    add_constraints(p, app, run);
    app->container = make_container(p->arena, run);
    app->port_definitions = (void *)shape_empty_list;
    if (run->restart->has_delay_seconds) {
        app->backoff_seconds = app->max_launch_delay_seconds = (double)run->restart->delay_seconds;
        app->backoff_factor = 1;
    }
    app->unreachable_strategy = WIRE_NEW(p->arena, Marathon__Unreachable, marathon__unreachable);
    app->unreachable_strategy->inactive_after_seconds = AWAY_SECONDS;
    app->unreachable_strategy->expunge_after_seconds = 2L * AWAY_SECONDS;
    return app;
}

Marathon__App *job_app_read(struct marathon *m, struct problems *p, const Marathon__Job *definition,
                            const char *app_id, const char *arguments)
{
    Marathon__App *app = job_app_make(p, definition->run, app_id);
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

void job_check_container(struct problems *p, const Marathon__Run *run)
{
    // The data of other volumes would have no owner after the run.
    WIRE_FOREACH (run, volumes, one)
        if (one->persistent != NULL || one->external != NULL)
            problem_add_member(p, PLACE_ITEM(NULL, "run/volumes", one_index),
                               one->persistent != NULL ? "persistent" : "external",
                               "is for apps: jobs have volumes of the host");
    const Marathon__JobDocker *docker = WIRE_GET(run, docker);
    WIRE_FOREACH (docker, parameters, one)
        if (strcmp(one->key, "name") == 0)
            problem_add_member(p, NULL, "run/docker/parameters",
                               "cannot have 'name': Mesos names containers itself");
}

bool job_definition_normalize(struct marathon *m, struct problems *p, Marathon__Job *job)
{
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
