// SPDX-License-Identifier: Apache-2.0
//
// sstat: what running jobs use now. The service asks their executors.

#include <errno.h>
#include <inttypes.h>
#include <math.h>
#include <string.h>

#include "remote/cli_definition.h"
#include "slurm/views.h"

#define FORMAT                                                                                     \
    "JobID," SLURM_USE_OF_MEMORY_AND_CPU "," SLURM_USE_OF_FREQUENCY "," SLURM_USE_OF_DISK          \
    "," SLURM_USE_OF_ALL                                                                           \
    ",TRESUsageOutAve,TRESUsageOutMax,TRESUsageOutMaxNode,TRESUsageOutMaxTask,"                    \
    "TRESUsageOutMin,TRESUsageOutMinNode,TRESUsageOutMinTask,TRESUsageOutTot"

enum { MEASURED_MAX = 1000 }; // tasks in one request; the service's limit

// ---- measuring ----

static void add(struct slurm_measure *m, double amount, double peak, const char *host)
{
    if (m->most_host == NULL || peak > m->most) {
        m->most = peak;
        m->most_host = host;
    }
    if (m->least_host == NULL || amount < m->least) {
        m->least = amount;
        m->least_host = host;
    }
    m->sum += amount;
}

// Takes the ranks' usage. The service measures nodes, which equal tasks only with one task each.
static void take_ranks(struct slurm_job *job, const struct json_tree *ranks)
{
    struct slurm_measure cpu = {0}, memory = {0};
    bool has_one_each = slurm_job_tasks(job) == slurm_job_nodes(job);
    JSON_TREE_FOREACH (ranks, rank) {
        if (!json_tree_has(rank, "cpuSeconds"))
            return;
        const char *host = cli_app_node_name(rank, "host");
        double seconds = json_tree_number(rank, "cpuSeconds"), now = json_tree_number(rank, "mem");
        double peak = json_tree_number(rank, "maxMem");
        add(&cpu, seconds, seconds, host);
        // A task's processes may have more now than the largest one ever had.
        add(&memory, now, has_one_each ? fmax(now, peak) : peak, host);
    }
    if (ranks->count == 0)
        return;
    job->cpu = cpu;
    job->memory = memory;
    if (!has_one_each) {
        job->cpu = (struct slurm_measure){.sum = cpu.sum, .most = -1, .least = -1};
        job->memory.least = -1;
        job->memory.least_host = NULL;
    }
}

// The service's answer for some elements of one run.
struct batch {
    const struct json_tree *elements;
    int64_t last; // the number of the last element that was asked for
};

// Asks for the job and those that follow it in its page, up to `most`. The service may walk the
// whole array for each request, unless the path names one element.
static int measure_batch(struct slurm *s, const struct slurm_job *job, size_t most,
                         struct batch *ret_batch, struct error *err)
{
    struct json_tree *answer, *body = json_tree_new(job->arena, JSON_TREE_OBJECT, NULL);
    struct words indices = {.arena = job->arena};
    int64_t last = 0;
    for (const struct json_tree *one = job->element; one != NULL && indices.count < most;
         one = one->next) {
        words_add(&indices, json_tree_text(one, "index"));
        last = json_tree_integer(one, "number");
    }
    const char *id = arena_printf(job->arena, "%" PRId64, job->number);
    if (indices.count > 1)
        json_tree_set(body, "indices",
                      json_tree_new(job->arena, JSON_TREE_TEXT, words_join(&indices, ",")));
    else if (job->index >= 0)
        id = arena_printf(job->arena, "%s_%" PRId64, id, job->index);
    int r = slurm_ask(s, arena_printf(job->arena, "/v1/runs/%s/actions/measure", id), body, &answer,
                      err);
    if (r == 0)
        *ret_batch =
            (struct batch){json_tree_copy(s->arena, json_tree_get(answer, "elements")), last};
    return r;
}

static void take_from_batch(struct slurm_job *job, const struct batch *batch)
{
    int64_t number = json_tree_integer(job->element, "number");
    JSON_TREE_FOREACH (batch->elements, element)
        if (json_tree_integer(element, "number") == number)
            take_ranks(job, json_tree_get(element, "ranks"));
}

int slurm_measure(struct slurm *s, struct slurm_job *job, struct error *err)
{
    struct batch batch = {0};
    int r = job->started != 0 ? measure_batch(s, job, 1, &batch, err) : 0;
    if (batch.elements != NULL)
        take_from_batch(job, &batch);
    return r;
}

// ---- the command ----

struct listing {
    struct slurm *s;
    struct slurm_table table;
    size_t count;
    struct batch batch;
};

static int on_job(void *ctx, const struct slurm_job *job, struct error *err)
{
    struct listing *l = ctx;
    struct slurm_job step = *job;
    if (job->started == 0)
        return 0;
    if (json_tree_integer(job->element, "number") > l->batch.last) {
        int r =
            measure_batch(l->s, job, (size_t)(MEASURED_MAX / slurm_job_nodes(job)), &l->batch, err);
        if (r != 0)
            return r;
    }
    take_from_batch(&step, &l->batch);
    l->count++;
    step.is_step = true;
    slurm_table_print(&l->table, slurm_job_value, &step);
    if (step.cpu.sum < 0 && step.memory.sum < 0)
        slurm_say(l->s, "warning: job %s was not measured: a node did not answer",
                  slurm_job_value(job, JOB_ID));
    return 0;
}

static int check_ids(struct slurm *s, const struct words *ids, struct error *err)
{
    if (ids->count == 0)
        return error_set(err, -EINVAL, "You didn't give me any jobs to stat.");
    WORDS_FOREACH (ids, word) {
        struct slurm_id id;
        if (!slurm_parse_id(s->arena, word, &id))
            return error_set(err, -EINVAL, "Invalid job id: %s", word);
        if (id.step != NULL && strcmp(id.step, "batch") != 0)
            return error_set(err, -EINVAL, "%s: only whole jobs are measured. Leave out .%s", word,
                             id.step);
    }
    return 0;
}

static int run(struct slurm *s, struct error *err)
{
    if (slurm_has(&s->options, "helpformat"))
        return slurm_print_fields(slurm_accounting_fields);
    struct listing l = {.s = s};
    struct slurm_query query;
    int r = slurm_query_make(s, "state", &query, err);
    if (r != 0)
        return r;
    struct words ids = words_split(s->arena, words_join(&s->options.words, ","), ',');
    WORDS_FOREACH (&query.ids, id)
        words_add(&ids, id);
    const char *format =
        slurm_has(&s->options, "fields") ? slurm_option(&s->options, "fields") : FORMAT;
    r = check_ids(s, &ids, err);
    if (r == 0)
        r = slurm_table_open(s, format, slurm_accounting_fields, &l.table, err);
    query.states = words_split(s->arena, "RUNNING,COMPLETING", ',');
    for (size_t i = 0; i < ids.count && r == 0; i++) {
        query.ids = words_split(s->arena, ids.items[i], ',');
        l.count = 0;
        l.batch = (struct batch){0};
        r = slurm_walk(s, &query, on_job, &l, err);
        if (r == 0 && l.count == 0) {
            slurm_table_print_header(&l.table);
            slurm_say(s, "error: No steps running for job %s", ids.items[i]);
        }
    }
    return r;
}

static const struct slurm_option options[] = {
    {"allsteps", 'a', SLURM_SWITCH, .help = "all steps; \"batch\" stands for them, as always"},
    {"fields", 0, SLURM_LIST, .help = "the same as --format"},
    {"format", 'o', SLURM_LIST, .help = "the columns, as in JobID,MaxRSS,AveCPU"},
    {"help", 'h', SLURM_SWITCH, .help = "show this help"},
    {"helpformat", 'e', SLURM_SWITCH, .help = "list the names for --format"},
    {"jobs", 'j', SLURM_LIST, .help = "the jobs"},
    {"noconvert", 0, SLURM_SWITCH, .help = "memory in bytes"},
    {"noheader", 'n', SLURM_SWITCH, .help = "no header"},
    {"parsable", 'p', SLURM_SWITCH, .help = "put | after each column"},
    {"parsable2", 'P', SLURM_SWITCH, .help = "put | between columns"},
    {0},
};
const struct slurm_command slurm_sstat = {"sstat", "-j JOB", options, .if_away = "sstat: error",
                                          .run = run};
