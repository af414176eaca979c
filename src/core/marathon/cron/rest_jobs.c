// SPDX-License-Identifier: Apache-2.0
//
// The API of Metronome: /v1/jobs with their schedules and runs, /v0/scheduled-jobs, /v1/queue.

#include <string.h>

#include "auth/guest.h"
#include "marathon/cron/job.h"
#include "marathon/cron/jobs.h"
#include "marathon/definition/job_app.h"
#include "marathon/definition/maker.h"
#include "marathon/definition/runtime.h"
#include "marathon/recovery/loss.h"
#include "marathon/scheduler/member.h"
#include "marathon/scheduler/secret_use.h"
#include "marathon/scheduler/task_size.h"
#include "marathon/state/asker.h"
#include "marathon/state/rest.h"
#include "marathon/volumes/volume.h"
#include "model/project.h"

enum { PARTS_MAX = 6 }; // of a path: "prod.email/runs/20260131103000Ab3dE/actions/stop"

struct jobs_call {
    struct rest_call *rest;
    const char *parts[PARTS_MAX + 1]; // ends with NULL
    bool has_schedules;               // the body's schedules replace the job's
};

static void not_found(const struct jobs_call *c, const char *what)
{
    marathon_answer_error(c->rest->answer, 404, "%s not found", what);
}

static void answer_job(const struct jobs_call *c, const struct job *job, int status)
{
    struct json_writer w;
    rest_open(c->rest, &w);
    show_job(job, 0, &(size_t){0}, &w);
    c->rest->answer->status = status;
}

static void answer_run(const struct jobs_call *c, struct job_run *run, int status)
{
    struct json_writer w;
    rest_open(c->rest, &w);
    ASKER_SHOW(c->rest, job_user(run->job), show_job_run(run, &(size_t){0}, &w));
    c->rest->answer->status = status;
}

static void answer_schedule(const struct jobs_call *c, const struct job *job, int status)
{
    struct json_writer w;
    rest_open(c->rest, &w);
    show_schedule(job, &w);
    c->rest->answer->status = status;
}

// ---- dependencies ----

// Returns whether job `id` depends on `ancestor`, directly or not. `seen` keeps a job from being
// visited twice.
static bool comes_after(const struct marathon *m, const char *id, const char *ancestor,
                        struct map *seen)
{
    const struct job *job = job_find(m, id);
    if (strcmp(id, ancestor) == 0)
        return true;
    if (job == NULL || map_put(seen, id, seen) != NULL)
        return false;
    WIRE_FOREACH (job->definition, dependencies, one)
        if (comes_after(m, one->id, ancestor, seen))
            return true;
    return false;
}

bool job_check_parents(struct marathon *m, const Marathon__Job *definition, struct problems *p)
{
    struct map seen = MAP_INIT;
    WIRE_FOREACH (definition, dependencies, one) {
        const struct place *item = PLACE_ITEM(NULL, "dependencies", one_index);
        for (size_t i = 0; i < one_index; i++)
            if (strcmp(definition->dependencies[i]->id, one->id) == 0)
                problem_add(p, item, "job '%s' stands there twice", one->id);
        if (comes_after(m, one->id, definition->id, &seen))
            problem_add(p, item, "job '%s' follows this one", one->id);
        else if (job_find(m, one->id) == NULL)
            problem_add(p, item, "there is no job '%s'", one->id);
    }
    map_free(&seen);
    return p->details == NULL;
}

// ---- members ----

static bool check_member(struct rest_call *c, const Marathon__Job *definition)
{
    struct problems p = {.arena = c->arena};
    if (!asker_is_member(c) && !owner_is_project(definition->run->user))
        return true;
    const Marathon__App *app = job_app_read(c->marathon, &p, definition, "/job", NULL);
    return !rest_refuse(c, &p) && member_may_pass_queue(c) && member_check(c, app);
}

// Her file usually has no `user`, and the admin may take the id for unused.
static bool check_same_user(struct rest_call *c, const struct job *former,
                            const Marathon__Job *definition)
{
    const char *user = job_user(former), *next = doc_filled(definition->run->user);
    if (asker_is_member(c) && !text_is_equal(user, asker_choose_owner(c, next))) {
        marathon_answer_error(
            c->answer, 409,
            "The job '%s' belongs to '%s'. Check --project and `user`, or choose another id",
            former->id, owner_display_name(user));
        return false;
    }
    if (!member_would_lose(c, job_maker(former), user, next))
        return true;
    marathon_answer_error(
        c->answer, 409,
        "The job '%s' belongs to the member '%s'. This definition would replace "
        "it, and run as '%s'. To change it, put `user: %s` into `run` "
        "(Chronos: `runAsUser`). Otherwise choose another id, or remove the job first",
        former->id, user, next != NULL ? next : c->marathon->options.user, user);
    return false;
}

// `former` is NULL for a new job.
static bool check_unnamed(struct rest_call *c, const struct job *former,
                          const Marathon__Job *definition)
{
    const char *maker = definition_find_text(definition->labels, definition->n_labels, MAKER_LABEL);
    if (asker_is_member(c) || doc_filled(definition->run->user) != NULL)
        return true;
    if (former != NULL && !member_check_unnamed(c, definition->id, "runs as", job_user(former)))
        return false;
    if (former != NULL && job_maker(former) != NULL)
        return true;
    return member_check_unnamed(c, definition->id, "has the label of", maker);
}

// After a lost state, another member may have taken the id of a saved job's parent.
static bool check_lost_parent(struct rest_call *c, const Marathon__Job *definition,
                              const struct job *parent)
{
    if (asker_is_member(c) || job_find(c->marathon, definition->id) != NULL)
        return true;
    if (c->marathon->options.roster == NULL)
        return true;
    if (!loss_is_likely(c->marathon) || job_maker(parent) == NULL)
        return true;
    if (job_user(parent) == NULL || text_is_equal(job_user(parent), definition->run->user))
        return true;
    marathon_answer_error(c->answer, 409,
                          "'%s' would follow '%s', which is a job of '%s' now. Give its own parent "
                          "another id, or remove that job first. If that is its parent, define it "
                          "after `mesos group accept-loss`",
                          definition->id, parent->id, job_user(parent));
    return false;
}

// New ids like "ann.backup" are kept for ann, as the names of volumes are.
static bool check_namespace(struct rest_call *c, const Marathon__Job *definition)
{
    const char *id = definition->id;
    return job_find(c->marathon, id) != NULL ||
           asker_check_dotted_name(c, definition->run->user, id);
}

void job_choose_user(struct rest_call *c, Marathon__Job *definition)
{
    struct problems p = {.arena = c->arena};
    if (c->marathon->options.roster == NULL || doc_filled(definition->run->user) != NULL)
        return;
    const struct job *former = job_find(c->marathon, definition->id);
    if (former != NULL) {
        definition->run->user = TEXT(member_keep_user(c, job_user(former), job_maker(former)));
        return;
    }
    Marathon__App *app = job_app_read(c->marathon, &p, definition, "/job", NULL);
    if (p.details != NULL)
        return;
    WIRE_SHARE(app, labels, definition, labels);
    definition->run->user = TEXT(member_choose_user(c, app));
}

bool job_take_definition(struct rest_call *c, Marathon__Job *definition)
{
    const struct job *former = map_get(&c->marathon->jobs->by_id, definition->id);
    if (former != NULL && !asker_may_change(c, job_user(former), former->id))
        return false;
    if (former != NULL && !former->is_removed && !check_same_user(c, former, definition))
        return false;
    if (!check_unnamed(c, job_find(c->marathon, definition->id), definition) ||
        !check_namespace(c, definition))
        return false;
    // A job cannot be deleted while another follows it.
    WIRE_FOREACH (definition, dependencies, one) {
        const struct job *parent = job_find(c->marathon, one->id);
        if (parent != NULL && !asker_reads(c, job_user(parent)))
            return asker_refuse(c, "follow the job '%s', which is another user's", one->id);
        if (parent != NULL && !check_lost_parent(c, definition, parent))
            return false;
    }
    if (former != NULL && !former->is_removed)
        member_warn_of_takeover(
            c, former->id, job_maker(former),
            definition_find_text(definition->labels, definition->n_labels, MAKER_LABEL));
    member_sign(c, &definition->run->user, &definition->labels, &definition->n_labels);
    const Marathon__Run *run = definition->run;
    struct problems p = {.arena = c->arena};
    Marathon__App *app = job_app_make(&p, run, "/job");
    WIRE_SHARE(app, labels, definition, labels);
    return task_size_check(c, definition->id, app) && check_member(c, definition) &&
           job_check_limits(c, definition) && secrets_check_run(c, run) &&
           volumes_check_use(c, definition->id, run->user, run->volumes, run->n_volumes);
}

// An admin may have given her job more than she could ask for.
bool job_may_start(struct rest_call *c, const struct job *job)
{
    if (!job_is_barred(job))
        return check_member(c, job->definition);
    marathon_answer_error(c->answer, 403, "'%s' cannot run: %s", job->id,
                          account_tell_bar(c, job_maker(job), job_user(job)));
    return false;
}

// ---- jobs ----

// Whether it has the fields that the service always shows. Then it also has its `user`, if any.
static bool is_saved(const struct json_tree *given)
{
    const struct json_tree *run = json_tree_get(given, "run");
    return json_tree_has(given, "dependencies") && json_tree_has(run, "maxLaunchDelay") &&
           json_tree_has(run, "artifacts") && json_tree_has(run, "networks");
}

bool job_check_unowned(struct rest_call *c, const Marathon__Job *definition, bool is_copy)
{
    if (asker_is_member(c) || doc_filled(definition->run->user) != NULL)
        return true;
    if (job_find(c->marathon, definition->id) != NULL)
        return true;
    if (!is_copy && !loss_check_unowned(c, definition->id))
        return false;
    member_warn_unnamed(c, definition->id);
    return true;
}

// Creates a job, or replaces `former`. Returns NULL after it has set an error response.
static struct job *take_job(const struct jobs_call *c, const struct job *former,
                            struct json_tree *given)
{
    struct marathon *m = c->rest->marathon;
    struct problems p = {.arena = c->rest->arena};
    if (given == NULL)
        return NULL;
    bool keeps_schedules = former != NULL && !c->has_schedules;
    if (keeps_schedules)
        json_tree_remove(given, "schedules");
    Marathon__Job *definition = job_definition_read(&p, given, WIRE_GET(former, id));
    warn_of_unknown(c->rest, definition != NULL ? definition->id : "job", p.unknown);
    if (definition != NULL && keeps_schedules)
        WIRE_SHARE(definition, schedules, former->definition, schedules);
    if (definition != NULL)
        runtime_choose_for_run(p.arena, definition->run,
                               former != NULL ? former->definition->run : NULL,
                               asker_prefers_oci(c->rest) && !is_saved(given));
    if (definition == NULL || !job_definition_normalize(m, &p, definition) ||
        !job_check_parents(m, definition, &p)) {
        rest_refuse(c->rest, &p);
        return NULL;
    }
    if (former == NULL && map_has(&m->jobs->by_id, definition->id)) {
        marathon_answer_error(c->rest->answer, 409, "Job with this id already exists");
        return NULL;
    }
    if (!is_saved(given))
        job_choose_user(c->rest, definition);
    if (!job_take_definition(c->rest, definition))
        return NULL;
    if (!job_check_unowned(c->rest, definition, is_saved(given)))
        return NULL;
    struct job *job = job_define(m, definition);
    job_warn_of_definition(c->rest, job);
    return job;
}

// Parses ?embed=. Returns false after it has set an error response.
static bool read_embedded(const struct jobs_call *c, unsigned *ret_what)
{
    static const struct {
        const char *name;
        unsigned what;
    } parts[] = {
        {"activeRuns", SHOW_RUNS},
        {"schedules", 0}, // always shown
        {"history", SHOW_HISTORY},
        {"historySummary", SHOW_SUMMARY},
    };
    size_t at = 0;
    *ret_what = 0;
    for (const char *text; (text = rest_query_next(c->rest, "embed", &at)) != NULL;) {
        for (size_t size; *text != '\0'; text += size + (text[size] == ',')) {
            size_t i = 0;
            size = strcspn(text, ",");
            while (i < ARRAY_COUNT(parts) &&
                   (strlen(parts[i].name) != size || strncmp(parts[i].name, text, size) != 0))
                i++;
            if (i == ARRAY_COUNT(parts)) {
                marathon_answer_error(c->rest->answer, 400,
                                      "Unknown embed options. Valid options are: activeRuns, "
                                      "schedules, history, historySummary");
                return false;
            }
            *ret_what |= parts[i].what;
        }
    }
    return true;
}

static void delete_job(const struct jobs_call *c, struct job *job)
{
    MAP_FOREACH (&c->rest->marathon->jobs->by_id, entry) {
        if (job_follows(entry->value, job->id)) {
            marathon_answer_error(c->rest->answer, 409, "Job '%s' follows this one", entry->key);
            return;
        }
    }
    if (job->active_count > 0 && !rest_is_set(c->rest, "stopCurrentJobRuns", false)) {
        marathon_answer_error(c->rest->answer, 409,
                              "There are active job runs. Override with stopCurrentJobRuns=true");
        return;
    }
    answer_job(c, job, 200);
    job_remove(job);
}

static void handle_job(const struct jobs_call *c, struct job *job)
{
    unsigned what;
    struct json_writer w;
    if (rest_is_get(c->rest)) {
        if (!read_embedded(c, &what))
            return;
        rest_open(c->rest, &w);
        ASKER_SHOW(c->rest, job_user(job), show_job(job, what, &(size_t){0}, &w));
    } else if (rest_is(c->rest, "PUT")) {
        if (take_job(c, job, rest_body(c->rest)) != NULL)
            answer_job(c, job, 200);
    } else if (rest_is(c->rest, "DELETE")) {
        delete_job(c, job);
    } else {
        rest_refuse_method(c->rest, "GET, PUT, DELETE");
    }
}

static void handle_jobs(const struct jobs_call *c)
{
    unsigned what;
    if (rest_is_get(c->rest)) {
        struct json_writer w;
        if (!read_embedded(c, &what))
            return;
        rest_open(c->rest, &w);
        json_array_open(&w);
        size_t looks = 0;
        MAP_FOREACH (&c->rest->marathon->jobs->by_id, entry)
            if (!((struct job *)entry->value)->is_removed)
                ASKER_SHOW(c->rest, job_user(entry->value),
                           show_job(entry->value, what, &looks, &w));
        json_array_close(&w);
    } else if (rest_is(c->rest, "POST")) {
        const struct job *job = take_job(c, NULL, rest_body(c->rest));
        if (job != NULL)
            answer_job(c, job, 201);
    } else {
        rest_refuse_method(c->rest, "GET, POST");
    }
}

// ---- runs ----

static void handle_runs(const struct jobs_call *c, struct job *job)
{
    struct json_writer w;
    if (rest_is(c->rest, "POST")) {
        struct problems p = {.arena = c->rest->arena};
        if (!job_may_start(c->rest, job))
            return;
        struct job_run *run = job_run_start(job, NULL, 0, &p);
        if (rest_refuse(c->rest, &p))
            return;
        job_warn_of_run(c->rest, run);
        answer_run(c, run, 201);
    } else if (rest_is_get(c->rest)) {
        rest_open(c->rest, &w);
        json_array_open(&w);
        size_t looks = 0;
        LIST_FOREACH (&job->active, struct job_run, in_job, run)
            ASKER_SHOW(c->rest, job_user(job), show_job_run(run, &looks, &w));
        json_array_close(&w);
    } else {
        rest_refuse_method(c->rest, "GET, POST");
    }
}

static void handle_run(const struct jobs_call *c, struct job *job)
{
    struct job_run *run = job_run_find(job, c->parts[2]);
    bool is_stop = c->parts[3] != NULL && c->parts[4] != NULL && c->parts[5] == NULL &&
                   strcmp(c->parts[3], "actions") == 0 && strcmp(c->parts[4], "stop") == 0;
    if (run == NULL || (is_stop && run->app == NULL))
        not_found(c, "Job Run");
    else if (c->parts[3] != NULL && !is_stop)
        not_found(c, "This address was");
    else if (is_stop ? !rest_is(c->rest, "POST") : !rest_is_get(c->rest))
        rest_refuse_method(c->rest, is_stop ? "POST" : "GET");
    else {
        AUTO_FREE char *id = mem_strdup(run->id);
        if (is_stop)
            job_run_stop_for_user(run);
        run = job_run_find(job, id);
        if (run != NULL)
            answer_run(c, run, 200);
    }
}

// ---- schedules ----

// Replaces the job's schedule. NULL removes it.
static void set_schedule(const struct jobs_call *c, struct job *job, struct json_tree *schedule,
                         const char *id, int status)
{
    struct problems p = {.arena = c->rest->arena};
    Marathon__Job *definition = WIRE_COPY(p.arena, Marathon__Job, job->definition);
    WIRE_CLEAR(definition, schedules);
    WIRE_RESERVE(p.arena, definition, schedules, 1);
    if (schedule != NULL)
        WIRE_PUSH(definition, schedules,
                  shape_read(&p, &shape_schedule, doc_with_text(p.arena, schedule, "id", id),
                             PLACE_ITEM(NULL, "schedules", 0)));
    warn_of_unknown(c->rest, job->id, p.unknown);
    if (p.details == NULL)
        job_definition_normalize(c->rest->marathon, &p, definition);
    if (rest_refuse(c->rest, &p))
        return;
    if (schedule != NULL && !job_take_definition(c->rest, definition))
        return;
    job_define(c->rest->marathon, definition);
    if (schedule != NULL)
        answer_schedule(c, job, status);
    else
        c->rest->answer->status = status;
}

static void handle_schedules(const struct jobs_call *c, struct job *job)
{
    const Marathon__Schedule *schedule = job_schedule(job->definition);
    struct json_writer w;
    if (rest_is_get(c->rest)) {
        rest_open(c->rest, &w);
        json_array_open(&w);
        if (schedule != NULL)
            show_schedule(job, &w);
        json_array_close(&w);
    } else if (rest_is(c->rest, "POST")) {
        struct json_tree *given = rest_body(c->rest);
        if (given == NULL)
            return;
        if (schedule != NULL)
            marathon_answer_error(c->rest->answer, 409, "The job has a schedule, and can have one");
        else
            set_schedule(c, job, given, NULL, 201);
    } else {
        rest_refuse_method(c->rest, "GET, POST");
    }
}

static void handle_schedule(const struct jobs_call *c, struct job *job)
{
    const Marathon__Schedule *schedule = job_schedule(job->definition);
    if (schedule == NULL || strcmp(schedule->id, c->parts[2]) != 0 || c->parts[3] != NULL) {
        not_found(c, "Schedule");
    } else if (rest_is_get(c->rest)) {
        answer_schedule(c, job, 200);
    } else if (rest_is(c->rest, "PUT")) {
        struct json_tree *given = rest_body(c->rest);
        if (given != NULL)
            set_schedule(c, job, given, c->parts[2], 200);
    } else if (rest_is(c->rest, "DELETE")) {
        set_schedule(c, job, NULL, NULL, 200);
    } else {
        rest_refuse_method(c->rest, "GET, PUT, DELETE");
    }
}

// ---- routes ----

static void split(struct jobs_call *c, const char *path)
{
    size_t count = 0;
    for (const char *at = path; *at != '\0' && count < PARTS_MAX;) {
        size_t size = strcspn(at, "/");
        if (size > 0)
            c->parts[count++] = arena_strndup(c->rest->arena, at, size);
        at += size + (at[size] == '/');
    }
}

void rest_jobs(struct rest_call *rest)
{
    // /v0/scheduled-jobs and /v1/scheduled-jobs take a job and its schedule in one body.
    struct jobs_call c = {.rest = rest,
                          .has_schedules = !text_starts_with(rest->request->path, "/v1/jobs")};
    split(&c, rest->request->path + strlen(c.has_schedules ? "/v1/scheduled-jobs" : "/v1/jobs"));
    if (c.parts[0] == NULL) {
        handle_jobs(&c);
        return;
    }
    struct job *job = job_find(rest->marathon, c.parts[0]);
    if (job != NULL && !rest_is_get(rest) && !asker_may_change(rest, job_user(job), job->id))
        return;
    if (job == NULL || (c.has_schedules && c.parts[1] != NULL))
        not_found(&c, "Job");
    else if (c.parts[1] == NULL)
        handle_job(&c, job);
    else if (strcmp(c.parts[1], "runs") == 0)
        (c.parts[2] != NULL ? handle_run : handle_runs)(&c, job);
    else if (strcmp(c.parts[1], "schedules") == 0)
        (c.parts[2] != NULL ? handle_schedule : handle_schedules)(&c, job);
    else
        not_found(&c, "This address was");
}

// Lists the runs that wait for resources.
void rest_job_queue(struct rest_call *c)
{
    struct json_writer w;
    if (!rest_is_get(c)) {
        rest_refuse_method(c, "GET");
        return;
    }
    rest_open(c, &w);
    json_array_open(&w);
    MAP_FOREACH (&c->marathon->jobs->by_id, entry) {
        const struct job *job = entry->value;
        bool is_open = false;
        LIST_FOREACH ((struct list *)&job->active, struct job_run, in_job, run) {
            if (run->app->scheduled_count == 0)
                continue;
            if (!is_open) {
                json_object_open(&w);
                JSON_KEY_STRING(&w, "jobId", job->id);
                DOC_OPEN_ARRAY(&w, "runs");
            }
            is_open = true;
            json_object_open(&w);
            JSON_KEY_STRING(&w, "runId", run->id);
            json_object_close(&w);
        }
        if (is_open) {
            json_array_close(&w);
            json_object_close(&w);
        }
    }
    json_array_close(&w);
}
