// SPDX-License-Identifier: Apache-2.0
//
// squeue: the jobs that wait or run, and those that have just ended.

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "slurm/slurm.h"

#define FORMAT "%.18i %.9P %.8j %.8u %.2t %.10M %.6D %R"
#define FORMAT_LONG "%.18i %.9P %.8j %.8u %.8T %.10M %.9l %.6D %R"

static const struct slurm_field fields[] = {
    {"JobArrayID", 'i', "JOBID", .what = JOB_ID},
    {"JobID", 'A', "JOBID", .what = JOB_NUMBER},
    {"ArrayJobID", 'F', "ARRAY_JOB_ID", .what = JOB_ARRAY},
    {"ArrayTaskID", 'K', "ARRAY_TASK_ID", .what = JOB_INDEX},
    {"Name", 'j', "NAME", .what = JOB_NAME},
    {"UserName", 'u', "USER", .what = JOB_USER},
    {"UserID", 'U', "UID", .what = JOB_UID},
    {"Cluster", 0, "CLUSTER", .what = JOB_CLUSTER},
    {"State", 'T', "STATE", .what = JOB_STATE},
    {"StateCompact", 't', "ST", .what = JOB_STATE_SHORT},
    {"Reason", 'r', "REASON", .what = JOB_REASON},
    {"ReasonList", 'R', "NODELIST(REASON)", .what = JOB_HOSTS_OR_REASON},
    {"Exit_Code", 0, "EXIT_CODE", .what = JOB_EXIT},
    {"NodeList", 'N', "NODELIST", .what = JOB_HOSTS},
    {"BatchHost", 'B', "EXEC_HOST", .what = JOB_FIRST_HOST},
    {"NumNodes", 'D', "NODES", .what = JOB_NODES},
    {"NumCPUs", 'C', "CPUS", .what = JOB_CPUS},
    {"NumTasks", 0, "TASKS", .what = JOB_TASKS},
    {"Cpus-Per-Task", 0, "CPUS_PER_TASK", .what = JOB_CPUS_PER_TASK},
    {"MinCpus", 'c', "MIN_CPUS", .what = JOB_NODE_CPUS},
    {"MinMemory", 'm', "MIN_MEMORY", .what = JOB_NODE_MEMORY},
    {"Tres-Per-Node", 'b', "TRES_PER_NODE", .what = JOB_GRES},
    {"Tres-Alloc", 0, "TRES_ALLOC", .what = JOB_TRES},
    {"RestartCnt", 0, "RESTART_COUNT", .what = JOB_RESTARTS},
    {"TimeLimit", 'l', "TIME_LIMIT", .what = JOB_LIMIT},
    {"TimeLeft", 'L', "TIME_LEFT", .what = JOB_LEFT},
    {"TimeUsed", 'M', "TIME", .what = JOB_USED},
    {"SubmitTime", 'V', "SUBMIT_TIME", .what = JOB_SUBMITTED},
    {"StartTime", 'S', "START_TIME", .what = JOB_STARTED_OR_NA},
    {"EndTime", 'e', "END_TIME", .what = JOB_END_EXPECTED},
    {"WorkDir", 'Z', "WORK_DIR", .what = JOB_WORK_DIR},
    {"StdOut", 0, "STDOUT", .what = JOB_STDOUT},
    {"StdErr", 0, "STDERR", .what = JOB_STDERR},
    {"Partition", 'P', "PARTITION", .what = JOB_PARTITION},
    {"Account", 'a', "ACCOUNT", .what = JOB_ACCOUNT},
    {"Command", 'o', "COMMAND", .what = JOB_COMMAND},
    {"Comment", 'k', "COMMENT", .what = JOB_COMMENT},
    {"QOS", 'q', "QOS", .what = JOB_QOS},
    {"WCKey", 'w', "WCKEY", .what = JOB_WCKEY},
    {"Dependency", 'E', "DEPENDENCY", .what = JOB_DEPENDENCY},
    {"Feature", 'f', "FEATURES", .what = JOB_FEATURES},
    {0},
};

struct listing {
    struct arena *arena;
    struct slurm_columns columns;
    bool needs_header, folds;
    size_t count;
    // The pending elements of one array that wait for the same reason. They make one line.
    struct slurm_job first;
    struct words ranges;
    int64_t start, last; // of the current range
};

static const char *value_of(const void *job, int what)
{
    const char *value = slurm_job_value(job, what);
    return value[0] != '\0' || what == JOB_HOSTS || what == JOB_HOSTS_OR_REASON ? value : "(null)";
}

// The header waits for the service's answer, so that an error never looks like an empty queue.
static void print(struct listing *l, const struct slurm_job *job)
{
    if (l->needs_header)
        slurm_print_line(&l->columns, NULL, NULL);
    l->needs_header = false;
    if (job != NULL)
        slurm_print_line(&l->columns, value_of, job);
}

static void end_range(struct listing *l)
{
    if (l->start == l->last)
        words_addf(&l->ranges, "%" PRId64, l->start);
    else
        words_addf(&l->ranges, "%" PRId64 "-%" PRId64, l->start, l->last);
}

static void print_folded(struct listing *l)
{
    if (l->first.run != NULL) {
        int64_t limit = json_tree_integer(l->first.run, "maxRunning");
        end_range(l);
        l->first.indices = words_join(&l->ranges, ",");
        if (limit > 0)
            l->first.indices = arena_printf(l->arena, "%s%%%" PRId64, l->first.indices, limit);
        print(l, &l->first);
    }
    l->first.run = NULL;
    l->ranges = (struct words){.arena = l->arena};
}

static int on_job(void *ctx, const struct slurm_job *job, struct error *err)
{
    (void)err;
    struct listing *l = ctx;
    l->count++;
    if (!l->folds || job->index < 0 || strcmp(job->state, "PENDING") != 0) {
        print(l, job);
        return 0;
    }
    if (l->first.run != NULL && l->first.number == job->number &&
        strcmp(slurm_job_value(&l->first, JOB_REASON), slurm_job_value(job, JOB_REASON)) == 0) {
        if (job->index != l->last + 1) {
            end_range(l);
            l->start = job->index;
        }
        l->last = job->index;
        return 0;
    }
    print_folded(l);
    struct json_tree *run = json_tree_new(l->arena, JSON_TREE_OBJECT, NULL);
    JSON_TREE_FOREACH (job->run, member)
        if (strcmp(member->key, "elements") != 0)
            json_tree_set(run, arena_strdup(l->arena, member->key),
                          json_tree_copy(l->arena, member));
    l->first = *job;
    l->first.arena = l->arena;
    l->first.state = "PENDING";
    l->first.run = run;
    l->first.element = json_tree_copy(l->arena, job->element);
    l->start = l->last = job->index;
    return 0;
}

static int on_any(void *ctx, const struct slurm_job *job, struct error *err)
{
    (void)ctx;
    (void)job;
    (void)err;
    return 1;
}

static int run(struct slurm *s, struct error *err)
{
    const struct slurm_options *o = &s->options;
    const char *names = slurm_option(o, "Format"), *format = slurm_option(o, "format");
    if (o->words.count > 0)
        return error_set(err, -EINVAL, "Unrecognized option: %s", o->words.items[0]);
    struct listing l = {.arena = s->arena,
                        .needs_header = !slurm_has(o, "noheader"),
                        .folds = names == NULL && format == NULL && !slurm_has(o, "array")};
    if (format == NULL)
        format = slurm_has(o, "long") ? FORMAT_LONG : words_get(&s->environment, "SQUEUE_FORMAT");
    struct slurm_query query;
    int r =
        slurm_columns_parse(s->arena,
                            names != NULL    ? names
                            : format != NULL ? format
                                             : FORMAT,
                            names != NULL ? SLURM_NAMES : SLURM_LETTERS, fields, &l.columns, err);
    if (r == 0)
        r = slurm_query_make(s, "states", &query, err);
    if (r != 0)
        return r;
    if (!slurm_has(o, "states"))
        words_add(&query.states, "active");
    query.since = s->now - SLURM_MIN_JOB_AGE_S;
    r = slurm_walk(s, &query, on_job, &l, err);
    // Only a single id has to be known. Clients name an id twice to avoid this error.
    if (r == 0 && l.count == 0 && query.ids.count == 1) {
        r = slurm_walk(s, &(struct slurm_query){.ids = query.ids, .since = query.since}, on_any,
                       NULL, err);
        if (r == 0) {
            fputs("slurm_load_jobs error: Invalid job id specified\n", stderr);
            return 1;
        }
    }
    if (r < 0)
        return r;
    print_folded(&l);
    print(&l, NULL);
    return 0;
}

static const struct slurm_option options[] = {
    {"account", 'A', SLURM_LIST, .help = "only jobs of these accounts",
     .variable = "SQUEUE_ACCOUNT"},
    {"all", 'a', SLURM_SWITCH, .help = "all partitions, as always"},
    {"array", 'r', SLURM_SWITCH, .help = "a line for each pending element of an array"},
    {"clusters", 'M', SLURM_LIST, .help = "all, or " SLURM_CLUSTER, .variable = "SLURM_CLUSTERS"},
    {"format", 'o', SLURM_VALUE, .help = "the columns, as in \"%.18i %t\""},
    {"Format", 'O', SLURM_LIST, .help = "the columns, as in JobID:.18,State"},
    {"jobs", 'j', SLURM_LIST, .help = "only these jobs"},
    {"long", 'l', SLURM_SWITCH, .help = "more columns"},
    {"me", 0, SLURM_SWITCH, .help = "only your own jobs"},
    {"name", 'n', SLURM_LIST, .help = "only jobs with these names", .variable = "SQUEUE_NAMES"},
    {"nodelist", 'w', SLURM_LIST, .help = "only jobs on these nodes"},
    {"noheader", 'h', SLURM_SWITCH, .help = "no header"},
    {"partition", 'p', SLURM_LIST, .help = "only jobs in these partitions",
     .variable = "SQUEUE_PARTITION"},
    {"qos", 'q', SLURM_LIST, .help = "only jobs with these qualities of service",
     .variable = "SQUEUE_QOS"},
    {"sort", 'S', SLURM_VALUE, .help = NULL},
    {"states", 't', SLURM_LIST, .help = "only jobs in these states, or all",
     .variable = "SQUEUE_STATES"},
    {"user", 'u', SLURM_LIST, .help = "only jobs of these users", .variable = "SQUEUE_USERS"},
    {0},
};
const struct slurm_command slurm_squeue = {"squeue", "", options,
                                           .if_away = "slurm_load_jobs error", .run = run};
