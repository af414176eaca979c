// SPDX-License-Identifier: Apache-2.0
//
// Holds members' jobs and their active runs to the limits of their owners (state/owner_limits.h).

#include "auth/roster.h"
#include "marathon/cron/job.h"
#include "marathon/state/asker.h"
#include "marathon/state/owner_limits.h"

static void count_job(struct owner_tally *tally, const Marathon__Job *job)
{
    tally->of[LIMIT_CRON_JOBS]++;
    tally->of[LIMIT_CRON_DEFINITIONS] += (int64_t)protobuf_c_message_get_packed_size(&job->base);
    owner_tally_names(tally, job->run->container, job->run->volumes, job->run->n_volumes);
}

bool job_check_limits(struct rest_call *c, const Marathon__Job *definition)
{
    const char *owner = definition->run->user;
    if (!asker_is_member(c))
        return true;
    struct owner_tally before = {0}, after = {0};
    count_job(&after, definition);
    MAP_FOREACH (&c->marathon->jobs->by_id, entry) {
        const struct job *job = entry->value;
        if (job->is_removed || !text_is_equal(job_user(job), owner))
            continue;
        count_job(&before, job->definition);
        if (strcmp(job->id, definition->id) != 0)
            count_job(&after, job->definition);
    }
    bool is_good = owner_tally_check(c->marathon, owner, &before, &after, c->answer);
    owner_tally_free(&before);
    owner_tally_free(&after);
    return is_good;
}

// A job's only run is exempt from the count, so that a job whose runs pile up blocks no other job.
const char *job_judge_run(const struct job *job, const Marathon__App *definition,
                          struct arena *arena)
{
    const struct marathon *m = job->marathon;
    const char *owner = job_user(job), *why = NULL;
    int64_t count = 0, size = 0;
    if (m->limits->most[LIMIT_CRON_RUNS] == LIMIT_NONE &&
        m->limits->most[LIMIT_CRON_RUN_DEFINITIONS] == LIMIT_NONE)
        return NULL;
    if (owner == NULL || m->options.roster == NULL ||
        !roster_is_members_owner(m->options.roster, owner))
        return NULL;
    MAP_FOREACH (&m->jobs->apps, entry) {
        const struct app *app = entry->value;
        if (!text_is_equal(app_user(app), owner))
            continue;
        count++;
        size += (int64_t)app->current.stored_size;
    }
    if (job->active_count > 0)
        why = owner_limit_judge(m, LIMIT_CRON_RUNS, owner, count, count + 1, arena);
    int64_t more = (int64_t)strlen(definition_store(arena, definition));
    return why != NULL
               ? why
               : owner_limit_judge(m, LIMIT_CRON_RUN_DEFINITIONS, owner, size, size + more, arena);
}
