// SPDX-License-Identifier: Apache-2.0
//
// sstat: what running jobs use now. The service asks their agents.

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "base/text.h"
#include "slurm/views.h"

#define FORMAT                                                                                     \
    "JobID," SLURM_USE_OF_MEMORY_AND_CPU "," SLURM_USE_OF_FREQUENCY "," SLURM_USE_OF_DISK          \
    "," SLURM_USE_OF_ALL                                                                           \
    ",TRESUsageOutAve,TRESUsageOutMax,TRESUsageOutMaxNode,TRESUsageOutMaxTask,"                    \
    "TRESUsageOutMin,TRESUsageOutMinNode,TRESUsageOutMinTask,TRESUsageOutTot"

// ---- measuring ----

struct measuring {
    struct slurm *s;
    const char *prefix; // of the ids of the element's tasks
    struct slurm_measure cpu, memory;
    int64_t cpu_count, memory_count; // nodes that have the amount
};

static void add(struct slurm_measure *m, int64_t *count, double amount, const char *host)
{
    if (*count == 0 || amount > m->most) {
        m->most = amount;
        m->most_host = host;
    }
    if (*count == 0 || amount < m->least) {
        m->least = amount;
        m->least_host = host;
    }
    m->sum += amount;
    ++*count;
}

static int ask_agent(struct measuring *m, const char *agent_id, const char *host, struct error *err)
{
    AUTO_BUF struct buf target = BUF_INIT;
    struct json_tree *answer;
    buf_puts(&target, "/agent/");
    text_percent_encode(&target, agent_id);
    buf_puts(&target, "/use");
    int r = slurm_ask(m->s, target.data, NULL, &answer, err);
    if (r != 0)
        return error_wrap(err, r, "Cannot measure on %s", host);
    JSON_TREE_FOREACH (json_tree_get(answer, "tasks"), task) {
        if (!text_starts_with(json_tree_text(task, "id"), m->prefix))
            continue;
        if (json_tree_has(task, "cpuSeconds"))
            add(&m->cpu, &m->cpu_count, json_tree_number(task, "cpuSeconds"), host);
        if (json_tree_has(task, "mem"))
            add(&m->memory, &m->memory_count, json_tree_number(task, "mem"), host);
    }
    return 0;
}

// An element names only the agent of its first task.
static int ask_agents_by_host(struct measuring *m, const struct slurm_job *job, struct error *err)
{
    struct words hosts = {.arena = job->arena};
    struct json_tree *answer;
    JSON_TREE_FOREACH (json_tree_get(job->element, "hosts"), host)
        words_add(&hosts, host->text);
    int r = slurm_ask(m->s, "/v1/queue/nodes", NULL, &answer, err);
    if (r != 0)
        return r;
    JSON_TREE_FOREACH (json_tree_get(answer, "nodes"), node) {
        const char *host = json_tree_text(node, "host");
        bool is_there = strcmp(json_tree_text(node, "state"), "unreachable") != 0;
        if (r == 0 && is_there && words_has(&hosts, host))
            r = ask_agent(m, json_tree_text(node, "id"), host, err);
    }
    return r;
}

int slurm_measure(struct slurm *s, struct slurm_job *job, struct error *err)
{
    struct measuring m = {.s = s,
                          .prefix =
                              arena_printf(job->arena, "Run.%" PRId64 ".%" PRId64 ".", job->number,
                                           json_tree_integer(job->element, "index"))};
    int64_t nodes = slurm_job_nodes(job);
    if (job->started == 0)
        return 0;
    int r = nodes > 1 ? ask_agents_by_host(&m, job, err)
                      : ask_agent(&m, json_tree_text(job->element, "agentId"),
                                  slurm_job_value(job, JOB_FIRST_HOST), err);
    if (r == 0 && m.cpu_count == nodes)
        job->cpu = m.cpu;
    if (r == 0 && m.memory_count == nodes)
        job->memory = m.memory;
    return r;
}

// ---- the command ----

struct listing {
    struct slurm *s;
    struct slurm_table table;
    size_t count;
};

static int on_job(void *ctx, const struct slurm_job *job, struct error *err)
{
    struct listing *l = ctx;
    struct slurm_job step = *job;
    if (job->started == 0)
        return 0;
    int r = slurm_measure(l->s, &step, err);
    if (r != 0)
        return r;
    l->count++;
    step.is_step = true;
    slurm_table_print(&l->table, slurm_job_value, &step);
    if (step.cpu.sum < 0 && step.memory.sum < 0)
        slurm_say(l->s, "warning: job %s is not measured, or only its owner may see that",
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
    r = check_ids(s, &ids, err);
    if (r == 0)
        r = slurm_table_open(s, FORMAT, slurm_accounting_fields, &l.table, err);
    query.states = words_split(s->arena, "RUNNING,COMPLETING", ',');
    for (size_t i = 0; i < ids.count && r == 0; i++) {
        query.ids = words_split(s->arena, ids.items[i], ',');
        l.count = 0;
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
