// SPDX-License-Identifier: Apache-2.0
//
// Why a job's run waits, and the warnings about runs that fit no agent.

#include "marathon/agents/nodes.h"
#include "marathon/cron/job.h"
#include "marathon/instances/digests.h"
#include "marathon/instances/holding.h"
#include "marathon/placement/eligible.h"
#include "marathon/placement/holds.h"
#include "marathon/state/rest.h"
#include "marathon/volumes/volume.h"

enum { ANSWER_LOOKS_MAX = 20000 };

// Returns NULL if some agent could take the task once it is empty.
static const char *tell_misfit(struct marathon *m, const struct spec *spec, struct arena *arena)
{
    const struct amounts size = amounts_of_spec(spec);
    struct amounts most = {0};
    const struct applicant applicant = {.marathon = m, .spec = spec, .ignores_closing = true};
    size_t suiting = 0;
    MAP_FOREACH (nodes_all(m), entry) {
        const struct node *node = entry->value;
        if (node_eligible(&applicant, node) != WHY_NOT)
            continue;
        if (amounts_are_zero(node->total) && node->is_lost)
            continue;
        if (amounts_are_zero(node->total))
            return NULL; // its size is not known, as after a failover
        const struct amounts room = node_most(node, spec->role);
        if (amounts_are_zero(amounts_rest(size, room)))
            return NULL;
        most = amounts_sum(most, amounts_rest(room, most));
        suiting++;
    }
    if (nodes_all(m)->count == 0)
        return "the cluster has no agents";
    if (suiting == 0)
        return nodes_tell_unsuited(m, spec);
    const char *excess = amounts_tell_excess(size, most, arena);
    return excess != NULL ? excess : "no agent has all that it needs together";
}

static bool is_fit_known(const struct job_run *run)
{
    return run->fit.is_judged && run->fit.nodes_version == nodes_version(run->job->marathon);
}

const char *job_run_misfit(struct job_run *run)
{
    struct marathon *m = run->job->marathon;
    if (run->app == NULL || run->app->scheduled_count == 0)
        return NULL;
    nodes_renew(m);
    if (!nodes_are_known(m))
        return NULL;
    if (!is_fit_known(run)) {
        AUTO_ARENA struct arena *arena = arena_new(0, 0);
        mem_free(run->fit.misfit);
        run->fit.misfit = mem_strdup(tell_misfit(m, &run->app->current.spec, arena));
        run->fit.nodes_version = nodes_version(m);
        run->fit.is_judged = true;
    }
    return run->fit.misfit;
}

bool job_run_lacks_room(const struct job_run *run)
{
    const int64_t offers_seen_ms = 5000;
    if (run->app == NULL || run->app->scheduled_count == 0)
        return false;
    return marathon_now_ms(run->job->marathon) - run->app->waiting_since >= offers_seen_ms;
}

struct job_run *job_find_run_at_limit(const struct job *job)
{
    LIST_FOREACH ((struct list *)&job->active, struct job_run, in_job, run)
        if (run->app != NULL && !run->is_stopping && app_tell_limit(run->app) != NULL)
            return run;
    return NULL;
}

const char *job_run_tell(struct job_run *run, size_t *looks)
{
    const struct instance *pulling = run->app != NULL ? app_find_pulling(run->app) : NULL;
    if (run->message == NULL && pulling != NULL)
        return pulling->pull;
    if (run->message != NULL || run->app == NULL || run->app->scheduled_count == 0)
        return run->message;
    if (volumes_hinder(run->job->marathon, &run->app->current))
        return "it waits for its volume";
    if (app_tell_limit(run->app) != NULL)
        return "it waits for its user's limit";
    bool is_known = is_fit_known(run);
    const char *misfit = is_known || *looks < ANSWER_LOOKS_MAX ? job_run_misfit(run) : NULL;
    if (!is_known)
        *looks += nodes_all(run->job->marathon)->count;
    if (misfit != NULL)
        return misfit;
    if (app_is_delayed(run->app))
        return "it waits to be tried again";
    if (holds_find_next(run->app) != NULL)
        return holds_tell_wait(run->app);
    return job_run_lacks_room(run) ? "no agent has offered room for it yet" : NULL;
}

// ---- warnings ----

void job_warn_of_run(struct rest_call *c, struct job_run *run)
{
    const char *misfit = nodes_are_current(c->marathon) ? job_run_misfit(run) : NULL;
    if (misfit != NULL)
        rest_warn(c, "The job cannot start: %s. It waits until such nodes join, for at most %lld s",
                  misfit, (long long)run->job->definition->run->max_launch_delay);
}

static const char *tell_definitions_misfit(const struct job *job, struct arena *arena)
{
    struct problems problems = {.arena = arena};
    struct spec spec;
    const Marathon__App *app =
        job_app_read(job->marathon, &problems, job->definition, "/job", NULL);
    if (app == NULL)
        return NULL;
    spec_read(arena, app, &spec);
    const char *misfit = tell_misfit(job->marathon, &spec, arena);
    spec_free(&spec);
    return misfit;
}

void job_warn_of_definition(struct rest_call *c, struct job *job)
{
    if (!nodes_are_current(c->marathon))
        return;
    const char *misfit = tell_definitions_misfit(job, c->arena);
    if (misfit != NULL) {
        rest_warn(c,
                  "The job's runs cannot start: %s. They wait until such nodes join, each for at "
                  "most %lld s",
                  misfit, (long long)job->definition->run->max_launch_delay);
        return;
    }
    LIST_FOREACH (&job->active, struct job_run, in_job, run) {
        misfit = job_run_misfit(run);
        if (misfit == NULL)
            continue;
        rest_warn(
            c,
            "Waiting runs keep their former definition, and %s cannot start: %s. Give them "
            "up with `mesos job stop`, which also ends the running ones unless you name a run",
            run->id, misfit);
        return;
    }
}
