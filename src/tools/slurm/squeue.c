// SPDX-License-Identifier: Apache-2.0
//
// squeue: the jobs that wait or run, and those that have just ended.

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "slurm/views.h"

#define FORMAT "%.18i %.9P %.8j %.8u %.2t %.10M %.6D %R"
#define FORMAT_LONG "%.18i %.9P %.8j %.8u %.8T %.10M %.9l %.6D %R"
#define FORMAT_START "%.18i %.9P %.8j %.8u %.2t %.19S %.6D %20Y %R"
#define FORMAT_STATE "%.18i %.2t"
#define ORDER "P,t,-p"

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
    {"StartTime", 'S', "START_TIME", .what = JOB_START_EXPECTED},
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
    {"Gres", 0, "TRES_PER_NODE", .what = JOB_GRES},
    {"Tres", 0, "TRES_ALLOC", .what = JOB_TRES},
    {"GroupName", 'g', "GROUP", .what = JOB_GROUP},
    {"GroupID", 'G', "GROUP", .what = JOB_GID},
    {"Priority", 'p', "PRIORITY", .what = JOB_PRIORITY_FRACTION},
    {"PriorityLong", 'Q', "PRIORITY", .what = JOB_PRIORITY},
    {"Place", 0, "PLACE", .what = JOB_PLACE},
    {"Nice", 'y', "NICE", .what = JOB_NICE},
    {"Requeue", 0, "REQUEUE", .what = JOB_REQUEUE},
    {"Reservation", 'v', "RESERVATION", .what = JOB_RESERVATION},
    {"MinTmpDisk", 'd', "MIN_TMP_DISK", .what = JOB_DISK},
    {"MaxCPUs", 0, "MAX_CPUS", .what = JOB_CPUS},
    {"MaxNodes", 0, "MAX_NODES", .what = JOB_NODES},
    {"EligibleTime", 0, "ELIGIBLE_TIME", .what = JOB_ELIGIBLE},
    {"AccrueTime", 0, "ACCRUE_TIME", .what = JOB_ELIGIBLE},
    {"PendingTime", 0, "PENDING_TIME", .what = JOB_PENDING_SECONDS},
    {"ReqNodes", 'n', "REQ_NODES", .what = JOB_WANTED_HOSTS},
    {"ExcNodes", 'x', "EXC_NODES", .what = JOB_EXCLUDED_HOSTS},
    // Meseta has none of these, or does not keep them.
    {"SelectJobInfo", 's', "", .what = JOB_NOT_KEPT, .fixed = ""},
    {"Admin_Comment", 0, "ADMIN_COMMENT", .what = JOB_NOT_KEPT, .fixed = "(null)"},
    {"AllocNodes", 0, "ALLOC_NODES", .what = JOB_NOT_KEPT, .fixed = "(null)"},
    {"AllocSID", 0, "ALLOC_SID", .what = JOB_NOT_KEPT, .fixed = "N/A"},
    {"AssocID", 0, "ASSOC_ID", .what = JOB_NOT_KEPT, .fixed = "N/A"},
    {"BoardsPerNode", 0, "BOARDS_PER_NODE", .what = JOB_NOT_KEPT, .fixed = "0"},
    {"BurstBuffer", 0, "BURST_BUFFER", .what = JOB_NOT_KEPT, .fixed = "(null)"},
    {"BurstBufferState", 0, "BURST_BUFFER_STATE", .what = JOB_NOT_KEPT, .fixed = "(null)"},
    {"ClusterFeature", 0, "CLUSTER_FEATURES", .what = JOB_NOT_KEPT, .fixed = "(null)"},
    {"Container", 0, "CONTAINER", .what = JOB_NOT_KEPT, .fixed = "(null)"},
    {"Contiguous", 'O', "CONTIGUOUS", .what = JOB_NOT_KEPT, .fixed = "0"},
    {"Cores", 'I', "CORES_PER_SOCKET", .what = JOB_NOT_KEPT, .fixed = "*"},
    {"CoreSpec", 'X', "CORE_SPEC", .what = JOB_NOT_KEPT, .fixed = "N/A"},
    {"Cpus-Per-Tres", 0, "CPUS_PER_TRES", .what = JOB_NOT_KEPT, .fixed = "N/A"},
    {"Deadline", 0, "DEADLINE", .what = JOB_NOT_KEPT, .fixed = "N/A"},
    {"DelayBoot", 0, "DELAY_BOOT", .what = JOB_NOT_KEPT, .fixed = "0:00"},
    {"DerivedEC", 0, "DERIVED_EC", .what = JOB_NOT_KEPT, .fixed = "N/A"},
    {"HetJobID", 0, "HET_JOB_ID", .what = JOB_NOT_KEPT, .fixed = "N/A"},
    {"HetJobIDSet", 0, "HET_JOB_ID_SET", .what = JOB_NOT_KEPT, .fixed = "N/A"},
    {"HetJobOffset", 0, "HET_JOB_OFFSET", .what = JOB_NOT_KEPT, .fixed = "N/A"},
    {"LastSchedEval", 0, "LAST_SCHED_EVAL", .what = JOB_NOT_KEPT, .fixed = "N/A"},
    {"Licenses", 'W', "LICENSES", .what = JOB_NOT_KEPT, .fixed = "(null)"},
    {"MCSLabel", 0, "MCSLABEL", .what = JOB_NOT_KEPT, .fixed = "(null)"},
    {"Mem-Per-Tres", 0, "MEM_PER_TRES", .what = JOB_NOT_KEPT, .fixed = "N/A"},
    {"MinTime", 0, "TIME_MIN", .what = JOB_NOT_KEPT, .fixed = "0:00"},
    {"Network", 0, "NETWORK", .what = JOB_NOT_KEPT, .fixed = "(null)"},
    {"NTPerBoard", 0, "NTASKS_PER_BOARD", .what = JOB_NOT_KEPT, .fixed = "N/A"},
    {"NTPerCore", 0, "NTASKS_PER_CORE", .what = JOB_NOT_KEPT, .fixed = "N/A"},
    {"NTPerNode", 0, "NTASKS_PER_NODE", .what = JOB_NOT_KEPT, .fixed = "N/A"},
    {"NTPerSocket", 0, "NTASKS_PER_SOCKET", .what = JOB_NOT_KEPT, .fixed = "N/A"},
    {"OverSubscribe", 'h', "OVER_SUBSCRIBE", .what = JOB_NOT_KEPT, .fixed = "OK"},
    {"PreemptTime", 0, "PREEMPT_TIME", .what = JOB_PREEMPTED_AT},
    {"Prefer", 0, "PREFER", .what = JOB_NOT_KEPT, .fixed = "(null)"},
    {"Profile", 0, "PROFILE", .what = JOB_NOT_KEPT, .fixed = "NotSet"},
    {"Reboot", 0, "REBOOT", .what = JOB_NOT_KEPT, .fixed = "0"},
    {"ResizeTime", 0, "RESIZE_TIME", .what = JOB_NOT_KEPT, .fixed = "N/A"},
    {"SchedNodes", 'Y', "SCHEDNODES", .what = JOB_NOT_KEPT, .fixed = "(null)"},
    {"SCT", 'z', "S:C:T", .what = JOB_NOT_KEPT, .fixed = "*:*:*"},
    {"Sockets", 'H', "SOCKETS_PER_NODE", .what = JOB_NOT_KEPT, .fixed = "*"},
    {"StdIn", 0, "STDIN", .what = JOB_NOT_KEPT, .fixed = "(null)"},
    {"System_Comment", 0, "SYSTEM_COMMENT", .what = JOB_PREEMPTED_FOR},
    {"Threads", 'J', "THREADS_PER_CORE", .what = JOB_NOT_KEPT, .fixed = "*"},
    {"Tres-Bind", 0, "TRES_BIND", .what = JOB_NOT_KEPT, .fixed = "N/A"},
    {"Tres-Freq", 0, "TRES_FREQ", .what = JOB_NOT_KEPT, .fixed = "N/A"},
    {"Tres-Per-Job", 0, "TRES_PER_JOB", .what = JOB_NOT_KEPT, .fixed = "N/A"},
    {"Tres-Per-Socket", 0, "TRES_PER_SOCKET", .what = JOB_NOT_KEPT, .fixed = "N/A"},
    {"Tres-Per-Task", 0, "TRES_PER_TASK", .what = JOB_NOT_KEPT, .fixed = "N/A"},
    {0},
};

// What the options say.
struct view {
    struct slurm_query query;
    struct slurm_columns columns;
    struct slurm_order order;
    bool folds;
};

struct listing {
    const struct slurm *s;
    struct arena *arena;
    struct slurm_rows rows;
    bool folds;
    bool streams;   // the lines come in their order, so none is kept
    bool has_begun; // to print
    // The pending elements of one array that wait for the same reason. They make one line.
    struct slurm_job first;
    struct words ranges;
    int64_t start, last; // of the current range
};

static const char *value_of(const void *job, int what)
{
    const char *value = slurm_job_value(job, what);
    bool is_list = what == JOB_HOSTS || what == JOB_HOSTS_OR_REASON || what == JOB_WANTED_HOSTS ||
                   what == JOB_EXCLUDED_HOSTS;
    return value[0] != '\0' || is_list ? value : "(null)";
}

static void begin_output(struct listing *l)
{
    const struct slurm_options *o = &l->s->options;
    bool needs_header = !l->has_begun && !slurm_has(o, "noheader");
    l->has_begun = true;
    if (needs_header && (slurm_has(o, "long") || slurm_has(o, "iterate")))
        slurm_print_date();
    if (needs_header)
        slurm_print_line(l->rows.columns, NULL, NULL);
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
        slurm_rows_add(&l->rows, &l->first, value_of, &l->first);
    }
    l->first.run = NULL;
    l->ranges = (struct words){.arena = l->arena};
}

// An array's first element may wait for resources, and the others behind it.
static const char *reason_to_fold(const struct slurm_job *job)
{
    const char *reason = json_tree_text(job->element, "reason");
    return strcmp(reason, "Priority") == 0 ? "Resources" : reason;
}

static int on_job(void *ctx, const struct slurm_job *job, struct error *)
{
    struct listing *l = ctx;
    if (l->streams) {
        begin_output(l);
        slurm_print_line(l->rows.columns, value_of, job);
        return 0;
    }
    if (!l->folds || job->index < 0 || strcmp(job->state, "PENDING") != 0) {
        slurm_rows_add(&l->rows, job, value_of, job);
        return 0;
    }
    if (l->first.run != NULL && l->first.number == job->number &&
        strcmp(reason_to_fold(&l->first), reason_to_fold(job)) == 0) {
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

static int on_any(void *, const struct slurm_job *, struct error *)
{
    return 1;
}

static int read_columns(struct slurm *s, struct view *v, struct error *err)
{
    const struct slurm_options *o = &s->options;
    const char *names = slurm_option(o, "Format"), *format = slurm_option(o, "format");
    v->folds = names == NULL && format == NULL && !slurm_has(o, "array");
    if (format == NULL && slurm_has(o, "only-job-state"))
        format = FORMAT_STATE;
    if (format == NULL && slurm_has(o, "start"))
        format = FORMAT_START;
    if (format == NULL && slurm_has(o, "long"))
        format = FORMAT_LONG;
    if (format == NULL)
        format = words_get(&s->environment, "SQUEUE_FORMAT");
    if (names == NULL && format == NULL)
        names = words_get(&s->environment, "SQUEUE_FORMAT2");
    if (names != NULL)
        return slurm_columns_parse(s->arena, names, SLURM_NAMES, fields, &v->columns, err);
    return slurm_columns_parse(s->arena, format != NULL ? format : FORMAT, SLURM_LETTERS, fields,
                               &v->columns, err);
}

static int read_view(struct slurm *s, struct view *v, struct error *err)
{
    const struct slurm_options *o = &s->options;
    const char *order = slurm_option(o, "sort"), *jobs = slurm_option(o, "jobs");
    // Slurm would show all jobs for `-j $EMPTY -o ...`.
    if (jobs != NULL && jobs[0] == '-')
        return error_set(err, -EINVAL, "--jobs needs job ids, not '%s'. Leave it out for all jobs",
                         jobs);
    if (o->words.count > 0)
        return error_set(err, -EINVAL, "Unrecognized option: %s", o->words.items[0]);
    if (order == NULL)
        order = slurm_has(o, "start") ? "S,-p" : ORDER;
    int r = read_columns(s, v, err);
    if (r == 0)
        r = slurm_order_parse(order, fields, &v->order, err);
    if (r == 0)
        r = slurm_query_make(s, "states", &v->query, err);
    if (r == 0 && !slurm_has(o, "states"))
        words_add(&v->query.states, slurm_has(o, "start") ? "PENDING" : "active");
    return r;
}

// Whether the service sends the jobs in the order that is wanted.
static bool is_in_order(const struct view *v)
{
    if (v->folds || v->query.ids.count > 1 || v->order.count == 0)
        return false;
    int what = v->order.keys[0].what;
    return (what == JOB_ID || what == JOB_NUMBER) && !v->order.keys[0].is_falling;
}

// Prints nothing before the service has answered, so that an error never looks like an empty queue.
static int list(struct slurm *s, void *view, struct error *err)
{
    const struct view *v = view;
    struct listing l = {.s = s,
                        .arena = s->arena,
                        .rows = {.arena = s->arena, .columns = &v->columns, .order = &v->order},
                        .folds = v->folds,
                        .streams = is_in_order(v)};
    struct slurm_query query = v->query;
    query.since = (int64_t)cli_now() - SLURM_MIN_JOB_AGE_S;
    query.states.arena = s->arena;
    int r = slurm_walk(s, &query, on_job, &l, err);
    print_folded(&l);
    // Only a single id has to be known. Clients name an id twice to avoid this error.
    bool needs_job = query.ids.count == 1 && !slurm_has(&s->options, "only-job-state");
    if (r == 0 && l.rows.count == 0 && !l.has_begun && needs_job) {
        r = slurm_walk(s, &(struct slurm_query){.ids = query.ids, .since = query.since}, on_any,
                       NULL, err);
        if (r == 0) {
            fputs("slurm_load_jobs error: Invalid job id specified\n", stderr);
            return 1;
        }
    }
    if (r < 0)
        return r;
    begin_output(&l);
    slurm_rows_print(&l.rows);
    return 0;
}

static int run(struct slurm *s, struct error *err)
{
    struct view v;
    int r = read_view(s, &v, err);
    return r == 0 ? slurm_iterate(s, list, &v, err) : r;
}

static const struct slurm_option options[] = {
    {"account", 'A', SLURM_LIST, .help = "only jobs of these accounts",
     .variable = "SQUEUE_ACCOUNT"},
    {"all", 'a', SLURM_SWITCH, .help = "all partitions, as always"},
    {"array", 'r', SLURM_SWITCH, .help = "a line for each pending array task"},
    {"clusters", 'M', SLURM_LIST, .help = "all, or " SLURM_CLUSTER, .variable = "SLURM_CLUSTERS"},
    {"format", 'o', SLURM_VALUE, .help = "the columns, as in \"%.18i %t\""},
    {"Format", 'O', SLURM_LIST, .help = "the columns, as in JobID:.18,State"},
    {"hide", 0, SLURM_SWITCH, .help = "no hidden partitions; there are none"},
    {"iterate", 'i', SLURM_VALUE, .help = "show it again after so many seconds, for ever"},
    {"jobs", 'j', SLURM_LIST, .help = "only these jobs"},
    {"local", 0, SLURM_SWITCH, .help = "only this cluster, as always"},
    {"long", 'l', SLURM_SWITCH, .help = "more columns"},
    {"me", 0, SLURM_SWITCH, .help = "only your own jobs"},
    {"name", 'n', SLURM_LIST, .help = "only jobs with these names", .variable = "SQUEUE_NAMES"},
    {"noconvert", 0, SLURM_SWITCH, .help = "memory in megabytes"},
    {"nodelist", 'w', SLURM_LIST, .help = "only jobs on these nodes"},
    {"noheader", 'h', SLURM_SWITCH, .help = "no header"},
    {"only-job-state", 0, SLURM_SWITCH, .help = "only ids and states; an unknown id is no error"},
    {"partition", 'p', SLURM_LIST, .help = "only jobs in these partitions",
     .variable = "SQUEUE_PARTITION"},
    {"priority", 'P', SLURM_SWITCH, .help = "the priority counts across partitions, as always"},
    {"qos", 'q', SLURM_LIST, .help = "only jobs with these qualities of service",
     .variable = "SQUEUE_QOS"},
    {"reservation", 'R', SLURM_LIST, .help = "only jobs of these reservations"},
    {"sort", 'S', SLURM_VALUE, .help = "the order, by letters of --format; default: " ORDER,
     .variable = "SQUEUE_SORT"},
    {"start", 0, SLURM_SWITCH, .help = "pending jobs, and when they will probably start"},
    {"states", 't', SLURM_LIST, .help = "only jobs in these states, or all",
     .variable = "SQUEUE_STATES"},
    {"user", 'u', SLURM_LIST, .help = "only jobs of these users", .variable = "SQUEUE_USERS"},
    {0},
};
const struct slurm_command slurm_squeue = {"squeue", "", options,
                                           .if_away = "slurm_load_jobs error", .run = run};
