// SPDX-License-Identifier: Apache-2.0
//
// What a running job may ask as its user (model/job_access.h). Root on the job's node can ask the
// same. So the job is at most a member, acts for no project, and reaches only the queue.

#include "marathon/batch/api/job_access.h"

#include <errno.h>

#include "auth/roster.h"
#include "base/path.h"
#include "marathon/agents/nodes.h"
#include "model/job_access.h"

#define NO_MEMBER_TEXT                                                                             \
    "The job's user is no member of the cluster, so the job may only read and requeue itself"
#define CONFINED_TEXT                                                                              \
    "On this node, a job may only read and requeue itself. An admin allows more with `mesos "      \
    "cluster set job_access=" JOB_ACCESS_QUEUE "`"

// A node may withhold the end of a task. So access ends this long after the task should have.
#define OVERDUE_MS INT64_C(120000)

static const char *tell_confinement(const struct marathon_request *request)
{
    return request->rights == MARATHON_MEMBER ? CONFINED_TEXT : NO_MEMBER_TEXT;
}

// ---- who asks ----

static bool is_overdue(const struct instance *i, int64_t now_ms)
{
    int64_t length_ms = run_length_ms(run_of(i->app));
    int64_t start = i->started_at != 0 ? i->started_at : i->staged_at;
    if (i->is_killing && now_ms - OVERDUE_MS > instance_kill_end(i))
        return true;
    return length_ms > 0 && now_ms - OVERDUE_MS > time_add(start, length_ms);
}

// Returns NULL unless the task is of a submitted run, and may still run.
static const struct instance *find_running(const struct marathon *m, const char *task_id,
                                           int64_t now_ms)
{
    uint32_t incarnation;
    const struct instance *i = instance_of_task(m, task_id, &incarnation);
    if (i == NULL || i->app->owner != &runs_owner || incarnation != i->incarnation)
        return NULL;
    if (i->has_ended || i->state == INSTANCE_SCHEDULED || i->state == INSTANCE_INACTIVE)
        return NULL;
    return is_overdue(i, now_ms) ? NULL : i;
}

// Whether a job may use this path. rest_runs.c and the functions below limit it within /v1/runs.
static bool opens(const struct marathon_request *request)
{
    bool is_reading = strcmp(request->method, "GET") == 0;
    if (path_is_within(request->path, "/v1/runs"))
        return true;
    return is_reading && !request->job.is_confined &&
           (path_is_within(request->path, "/v1/queue") || strcmp(request->path, "/v2/info") == 0);
}

// A job whose user is no member has only the rights of a login that has submitted it.
static void set_rights(const struct marathon *m, const struct instance *i,
                       struct marathon_request *request, struct arena *arena)
{
    const struct run *run = run_of(i->app);
    const char *user = arena_strdup(arena, run->user);
    const struct standing standing = roster_find_standing(m->options.roster, user);
    bool is_member = standing.rank >= RANK_MEMBER && text_is_equal(standing.user, user);
    request->job = (struct marathon_job){
        .number = run->number + i->position,
        .is_confined = !is_member || !m->options.lets_jobs_use_queue,
        .is_of_admin = standing.rank == RANK_ADMIN,
    };
    request->rights = is_member ? MARATHON_MEMBER : MARATHON_NO_WRITER;
    request->user = is_member ? user : NULL;
    request->login = user;
}

int marathon_admit_job(const struct marathon *m, const char *node, const char *header,
                       struct marathon_request *request, struct arena *arena, struct instant now,
                       struct error *err)
{
    char *user = arena_strdup(arena, header);
    const char *task_id = strsep(&user, " ");
    const struct instance *i = find_running(m, task_id, now.wall / NS_PER_MS);
    if (i == NULL || !text_is_equal(run_of(i->app)->user, user) ||
        strcmp(instance_node_name(i), node) != 0)
        return error_set(err, -EACCES,
                         "'%.60s' has no running job with the task '%.60s' on the node '%s'. "
                         "Outside a job, work on a master",
                         user != NULL ? user : "", task_id, node);
    set_rights(m, i, request, arena);
    if (opens(request))
        return 0;
    if (path_is_within(request->path, "/v1/queue") && request->job.is_confined)
        return error_set(err, -EACCES, "%s", tell_confinement(request));
    return error_set(err, -EACCES,
                     "On the node '%s', a job may use only the queue, and not %s %.100s. Work on "
                     "a master",
                     node, request->method, request->path);
}

// ---- what it does with runs ----

bool job_is_in(const struct rest_call *c, const struct run *run)
{
    uint64_t number = c->request->job.number;
    return number >= run->number && number < run->number + run->indices.count;
}

bool job_sees(struct rest_call *c, const struct run *run)
{
    if (!c->request->job.is_confined || job_is_in(c, run))
        return true;
    if (c->warnings == NULL)
        rest_warn(c, "%s", tell_confinement(c->request));
    return false;
}

bool job_confine(struct rest_call *c, struct span *span, bool is_requeue)
{
    const struct marathon_job *job = &c->request->job;
    if (!job->is_confined || (rest_is_get(c) && span->run == NULL))
        return true;
    if (span->run != NULL && job_is_in(c, span->run)) {
        uint32_t own = (uint32_t)(job->number - span->run->number);
        if (rest_is_get(c))
            return true;
        if (is_requeue && own >= span->begin && own < span->end) {
            *span = (struct span){span->run, own, own + 1};
            return true;
        }
    }
    marathon_answer_error(c->answer, 403, "%s", tell_confinement(c->request));
    return false;
}

// Keeps the new job off the masters. There it could edit the admin's crontab or login scripts,
// which get her full role.
static void keep_off_masters(struct rest_call *c, Marathon__JobPlacement *placement)
{
    const Meseta__Roster__Roster *roster = roster_message(c->marathon->options.roster);
    AUTO_BUF struct buf names = BUF_INIT;
    WIRE_FOREACH (roster, masters, master)
        buf_printf(&names, "%s%s", names.size > 0 ? "|" : "", master->name);
    Marathon__JobConstraint *off =
        WIRE_NEW(c->arena, Marathon__JobConstraint, marathon__job_constraint);
    off->attribute = TEXT("hostname");
    off->op = TEXT("UNLIKE");
    off->value = arena_strdup(c->arena, names.data);
    WIRE_RESERVE(c->arena, placement, constraints, 1);
    WIRE_PUSH(placement, constraints, off);
    rest_warn(c, "The job stays off the masters, since an admin's job has submitted it from "
                 "another node. A member's job may use all nodes");
}

// Refuses secrets, volumes, networks, images and uploads, which the asking node could then get.
static bool require_plain(struct rest_call *c, const Marathon__Submission *given)
{
    const Marathon__Run *work = given->run;
    if (work->n_secrets + work->n_volumes + work->n_networks == 0 && work->container == NULL &&
        work->ucr == NULL && work->docker == NULL && given->upload == NULL)
        return true;
    marathon_answer_error(c->answer, 403,
                          "On this node, a job may not submit or start a job with secrets, "
                          "volumes, networks, uploads or a container. Do that on a master");
    return false;
}

bool job_check_submission(struct rest_call *c, Marathon__Submission *given)
{
    if (c->request->job.number == 0)
        return true;
    if (!require_plain(c, given))
        return false;
    if (c->request->job.is_of_admin)
        keep_off_masters(c, given->run->placement);
    return true;
}

bool job_check_start(struct rest_call *c, const struct run *run)
{
    return c->request->job.number == 0 || job_is_in(c, run) ||
           require_plain(c, run_load_given(run, c->arena));
}
