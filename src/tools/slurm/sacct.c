// SPDX-License-Identifier: Apache-2.0
//
// sacct: the jobs of a period, whether they have ended or not.

#include <errno.h>
#include <inttypes.h>
#include <unistd.h>

#include "slurm/views.h"

#define FORMAT "JobID,JobName,Partition,Account,AllocCPUS,State,ExitCode"
#define FORMAT_BRIEF "JobID,State,ExitCode"
#define FORMAT_LONG                                                                                \
    "JobID,JobIDRaw,JobName,Partition," SLURM_USE_OF_MEMORY_AND_CPU                                \
    ",AllocCPUS,Elapsed,State,ExitCode," SLURM_USE_OF_FREQUENCY ",ReqMem," SLURM_USE_OF_DISK       \
    ",ReqTRES,AllocTRES," SLURM_USE_OF_ALL                                                         \
    ",TRESUsageOutMax,TRESUsageOutMaxNode,TRESUsageOutMaxTask,TRESUsageOutAve,TRESUsageOutTot"

#define FIELD(name_, width_, what_) {.name = (name_), .width = (width_), .what = (what_)}
const struct slurm_field slurm_accounting_fields[] = {
    FIELD("Account", 10, JOB_ACCOUNT),
    FIELD("AdminComment", 15, JOB_NOT_KEPT),
    FIELD("AllocCPUS", 10, JOB_CPUS),
    FIELD("AllocNodes", 10, JOB_NODES),
    FIELD("AllocTRES", 10, JOB_TRES),
    FIELD("AssocID", 7, JOB_NOT_KEPT),
    FIELD("AveCPU", 10, JOB_AVERAGE_CPU),
    FIELD("AveCPUFreq", 10, JOB_NOT_KEPT),
    FIELD("AveDiskRead", 14, JOB_NOT_KEPT),
    FIELD("AveDiskWrite", 14, JOB_NOT_KEPT),
    FIELD("AvePages", 10, JOB_NOT_KEPT),
    FIELD("AveRSS", 10, JOB_AVERAGE_RSS),
    FIELD("AveVMSize", 10, JOB_NOT_KEPT),
    FIELD("BlockID", 16, JOB_NOT_KEPT),
    FIELD("Cluster", 10, JOB_CLUSTER),
    FIELD("Comment", 14, JOB_COMMENT),
    FIELD("Constraints", 19, JOB_FEATURES),
    FIELD("ConsumedEnergy", 14, JOB_NOT_KEPT),
    FIELD("ConsumedEnergyRaw", 17, JOB_NOT_KEPT),
    FIELD("Container", 19, JOB_NOT_KEPT),
    FIELD("CPUTime", 10, JOB_CPU_TIME),
    FIELD("CPUTimeRAW", 10, JOB_CPU_TIME_RAW),
    FIELD("DBIndex", -10, JOB_NOT_KEPT),
    FIELD("DerivedExitCode", 15, JOB_NOT_KEPT),
    FIELD("Elapsed", 10, JOB_USED_FULL),
    FIELD("ElapsedRaw", 10, JOB_USED_RAW),
    FIELD("Eligible", 19, JOB_ELIGIBLE),
    FIELD("End", 19, JOB_ENDED),
    FIELD("ExitCode", 8, JOB_EXIT),
    FIELD("Flags", 19, JOB_NOT_KEPT),
    FIELD("GID", 6, JOB_GID),
    FIELD("Group", 9, JOB_GROUP),
    FIELD("JobID", -12, JOB_ID),
    FIELD("JobIDRaw", -12, JOB_NUMBER),
    FIELD("JobName", 10, JOB_NAME),
    FIELD("Layout", 9, JOB_NOT_KEPT),
    FIELD("MaxDiskRead", 12, JOB_NOT_KEPT),
    FIELD("MaxDiskReadNode", 15, JOB_NOT_KEPT),
    FIELD("MaxDiskReadTask", 15, JOB_NOT_KEPT),
    FIELD("MaxDiskWrite", 12, JOB_NOT_KEPT),
    FIELD("MaxDiskWriteNode", 16, JOB_NOT_KEPT),
    FIELD("MaxDiskWriteTask", 16, JOB_NOT_KEPT),
    FIELD("MaxPages", 8, JOB_NOT_KEPT),
    FIELD("MaxPagesNode", 12, JOB_NOT_KEPT),
    FIELD("MaxPagesTask", 14, JOB_NOT_KEPT),
    FIELD("MaxRSS", 10, JOB_MOST_RSS),
    FIELD("MaxRSSNode", 10, JOB_MOST_RSS_HOST),
    FIELD("MaxRSSTask", 10, JOB_NOT_KEPT),
    FIELD("MaxVMSize", 10, JOB_NOT_KEPT),
    FIELD("MaxVMSizeNode", 14, JOB_NOT_KEPT),
    FIELD("MaxVMSizeTask", 14, JOB_NOT_KEPT),
    FIELD("McsLabel", 12, JOB_NOT_KEPT),
    FIELD("MinCPU", 10, JOB_LEAST_CPU),
    FIELD("MinCPUNode", 10, JOB_LEAST_CPU_HOST),
    FIELD("MinCPUTask", 10, JOB_NOT_KEPT),
    FIELD("NCPUS", 10, JOB_CPUS),
    FIELD("NNodes", 8, JOB_NODES),
    FIELD("NodeList", 15, JOB_HOSTS_ASSIGNED),
    FIELD("NTasks", 8, JOB_TASKS),
    FIELD("Partition", 10, JOB_PARTITION),
    FIELD("Priority", 10, JOB_PRIORITY),
    FIELD("QOS", 10, JOB_QOS),
    FIELD("QOSRAW", 6, JOB_NOT_KEPT),
    FIELD("Reason", 22, JOB_REASON),
    FIELD("ReqCPUFreq", 10, JOB_NOT_KEPT),
    FIELD("ReqCPUFreqGov", 13, JOB_NOT_KEPT),
    FIELD("ReqCPUFreqMax", 13, JOB_NOT_KEPT),
    FIELD("ReqCPUFreqMin", 13, JOB_NOT_KEPT),
    FIELD("ReqCPUS", 8, JOB_CPUS),
    FIELD("ReqMem", 10, JOB_MEMORY),
    FIELD("ReqNodes", 8, JOB_NODES),
    FIELD("ReqTRES", 10, JOB_TRES),
    FIELD("Reservation", 20, JOB_RESERVATION),
    FIELD("ReservationId", 8, JOB_NOT_KEPT),
    FIELD("Reserved", 10, JOB_WAITED),
    FIELD("ResvCPU", 10, JOB_NOT_KEPT),
    FIELD("ResvCPURAW", 10, JOB_NOT_KEPT),
    FIELD("Start", 19, JOB_STARTED),
    FIELD("State", 10, JOB_STATE_BY),
    FIELD("Submit", 19, JOB_SUBMITTED),
    FIELD("SubmitLine", 20, JOB_SUBMIT_LINE),
    FIELD("Suspended", 10, JOB_NOT_KEPT),
    FIELD("SystemComment", 15, JOB_PREEMPTED_FOR),
    FIELD("SystemCPU", 10, JOB_NOT_KEPT),
    FIELD("Timelimit", 10, JOB_LIMIT_FULL),
    FIELD("TimelimitRaw", 10, JOB_LIMIT_MINUTES),
    FIELD("TotalCPU", 10, JOB_TOTAL_CPU),
    FIELD("TRESUsageInAve", 14, JOB_AVERAGE_USE),
    FIELD("TRESUsageInMax", 14, JOB_MOST_USE),
    FIELD("TRESUsageInMaxNode", 18, JOB_NOT_KEPT),
    FIELD("TRESUsageInMaxTask", 18, JOB_NOT_KEPT),
    FIELD("TRESUsageInMin", 14, JOB_LEAST_USE),
    FIELD("TRESUsageInMinNode", 18, JOB_NOT_KEPT),
    FIELD("TRESUsageInMinTask", 18, JOB_NOT_KEPT),
    FIELD("TRESUsageInTot", 14, JOB_TOTAL_USE),
    FIELD("TRESUsageOutAve", 15, JOB_NOT_KEPT),
    FIELD("TRESUsageOutMax", 15, JOB_NOT_KEPT),
    FIELD("TRESUsageOutMaxNode", 19, JOB_NOT_KEPT),
    FIELD("TRESUsageOutMaxTask", 19, JOB_NOT_KEPT),
    FIELD("TRESUsageOutMin", 15, JOB_NOT_KEPT),
    FIELD("TRESUsageOutMinNode", 19, JOB_NOT_KEPT),
    FIELD("TRESUsageOutMinTask", 19, JOB_NOT_KEPT),
    FIELD("TRESUsageOutTot", 15, JOB_NOT_KEPT),
    FIELD("UID", 6, JOB_UID),
    FIELD("User", 9, JOB_USER),
    FIELD("UserCPU", 10, JOB_NOT_KEPT),
    FIELD("WCKey", 10, JOB_WCKEY),
    FIELD("WCKeyID", 10, JOB_NOT_KEPT),
    FIELD("WorkDir", 20, JOB_WORK_DIR),
    {0},
};

struct listing {
    struct slurm *s;
    struct slurm_table table;
    bool has_steps;
    int64_t fetched_run; // whose spec was read last
    const char *submit_line;
};

static bool has_column(const struct listing *l, enum slurm_what what)
{
    for (size_t i = 0; i < l->table.columns.count; i++)
        if (l->table.columns.items[i].field->what == (int)what)
            return true;
    return false;
}

static int on_job(void *ctx, const struct slurm_job *job, struct error *err)
{
    struct listing *l = ctx;
    if (has_column(l, JOB_SUBMIT_LINE) && l->fetched_run != job->number) {
        int r = slurm_get_from_spec(l->s, job->number, "line", &l->submit_line, err);
        if (r != 0 && r != -ESRCH) // the job may have been purged since it was listed
            return r;
        l->fetched_run = job->number;
    }
    struct slurm_job own = *job, step = *job;
    own.submit_line = l->submit_line;
    step.is_step = true;
    // With only raw numbers, the line with an array's number reads as the whole array. Snakemake
    // takes its end for that of all elements.
    if (job->number == json_tree_integer(job->element, "number") && !slurm_is_active(job->state) &&
        slurm_is_active(json_tree_text(job->run, "state")) && has_column(l, JOB_NUMBER) &&
        !has_column(l, JOB_ID))
        own.state = "RUNNING";
    slurm_table_print(&l->table, slurm_job_value, &own);
    if (l->has_steps && job->started != 0)
        slurm_table_print(&l->table, slurm_job_value, &step);
    return 0;
}

static int print_script(void *ctx, const struct slurm_job *job, struct error *err)
{
    struct listing *l = ctx;
    if (l->fetched_run == job->number) // an array's tasks have one script
        return 0;
    l->fetched_run = job->number;
    const char *script;
    int r = slurm_get_from_spec(l->s, job->number, "script", &script, err);
    if (r == 0)
        cli_print(
            "Batch Script for %" PRId64 "\n"
            "--------------------------------------------------------------------------------\n"
            "%s\n",
            job->number, script != NULL ? script : "NONE\n");
    return r;
}

static int read_time(const struct slurm *s, const char *name, int64_t *time, struct error *err)
{
    const char *text = slurm_option(&s->options, name);
    return text == NULL || slurm_parse_time(text, s->now, time)
               ? 0
               : error_set(err, -EINVAL, "Invalid time specification: %s", text);
}

static int make_query(struct slurm *s, struct slurm_query *query, struct error *err)
{
    const struct slurm_options *o = &s->options;
    int r = slurm_query_make(s, "state", query, err);
    struct words uids = slurm_option_users(s, "uid");
    WORDS_FOREACH (&uids, user)
        words_add(&query->users, user);
    query->accounts = slurm_option_list(o, "accounts");
    query->wckeys = slurm_option_list(o, "wckeys");
    if (query->ids.count == 0 && query->users.count == 0 && !slurm_has(o, "allusers") &&
        geteuid() != 0)
        words_add(&query->users, s->user);
    if (query->ids.count == 0)
        slurm_parse_time(slurm_has(o, "state") ? "now" : "midnight", s->now, &query->since);
    if (r == 0)
        r = read_time(s, "starttime", &query->since, err);
    return r == 0 ? read_time(s, "endtime", &query->until, err) : r;
}

static const char *choose_format(const struct slurm *s)
{
    const struct slurm_options *o = &s->options;
    const char *variable = words_get(&s->environment, "SACCT_FORMAT");
    if (slurm_has(o, "fields"))
        return slurm_option(o, "fields");
    if (slurm_has(o, "long"))
        return FORMAT_LONG;
    if (slurm_has(o, "brief"))
        return FORMAT_BRIEF;
    return variable != NULL ? variable : FORMAT;
}

static int run(struct slurm *s, struct error *err)
{
    const struct slurm_options *o = &s->options;
    if (o->words.count > 0)
        return error_set(err, -EINVAL, "Unknown argument: %s", o->words.items[0]);
    if (slurm_has(o, "helpformat"))
        return slurm_print_fields(slurm_accounting_fields);
    if (slurm_has(o, "batch-script") && !slurm_has(o, "jobs"))
        return error_set(err, -EINVAL, "--batch-script needs --jobs");
    struct listing l = {.s = s, .has_steps = !slurm_has(o, "allocations")};
    struct slurm_query query;
    int r = slurm_table_open(s, choose_format(s), slurm_accounting_fields, &l.table, err);
    if (r == 0)
        r = make_query(s, &query, err);
    if (r == 0 && slurm_has(o, "batch-script"))
        return slurm_walk(s, &query, print_script, &l, err);
    if (r == 0 && slurm_has(o, "json"))
        return slurm_print_accounting_json(s, &query, err);
    if (r == 0)
        r = slurm_walk(s, &query, on_job, &l, err);
    if (r == 0)
        slurm_table_print_header(&l.table);
    return r;
}

static const struct slurm_option options[] = {
    {"accounts", 'A', SLURM_LIST, .help = "only jobs of these accounts"},
    {"allclusters", 'L', SLURM_SWITCH, .help = "all clusters; there is one"},
    {"allocations", 'X', SLURM_SWITCH, .help = "no lines for the step \"batch\""},
    {"allusers", 'a', SLURM_SWITCH, .help = "the jobs of all users"},
    {"batch-script", 'B', SLURM_SWITCH, .help = "print the scripts of your jobs in --jobs"},
    {"brief", 'b', SLURM_SWITCH, .help = "the columns " FORMAT_BRIEF},
    {"clusters", 'M', SLURM_LIST, .help = "all, or " SLURM_CLUSTER, .variable = "SLURM_CLUSTERS"},
    {"delimiter", 0, SLURM_VALUE, .help = "what --parsable puts between columns"},
    {"duplicates", 'D', SLURM_SWITCH, .help = NULL},
    {"endtime", 'E', SLURM_VALUE, .help = "only jobs that were submitted by then"},
    {"fields", 0, SLURM_LIST, .help = "the same as --format"},
    {"format", 'o', SLURM_LIST, .help = "the columns, as in JobID,State%20"},
    {"help", 'h', SLURM_SWITCH, .help = "show this help"},
    {"helpformat", 'e', SLURM_SWITCH, .help = "list the names for --format"},
    {"jobs", 'j', SLURM_LIST, .help = "only these jobs, of any age"},
    {"json", 0, SLURM_SWITCH, .help = "print JSON instead of columns"},
    {"local", 0, SLURM_SWITCH, .help = "only this cluster, as always"},
    {"long", 'l', SLURM_SWITCH, .help = "many more columns"},
    {"name", 0, SLURM_LIST, .help = "only jobs with these names"},
    {"noconvert", 0, SLURM_SWITCH,
     .help = "requested memory in megabytes, and used memory in bytes"},
    {"nodelist", 'N', SLURM_LIST, .help = "only jobs on these nodes"},
    {"noheader", 'n', SLURM_SWITCH, .help = "no header"},
    {"parsable", 'p', SLURM_SWITCH, .help = "put | after each column"},
    {"parsable2", 'P', SLURM_SWITCH, .help = "put | between columns"},
    {"partition", 'r', SLURM_LIST, .help = "only jobs in these partitions"},
    {"qos", 'q', SLURM_LIST, .help = "only jobs with these qualities of service"},
    {"starttime", 'S', SLURM_VALUE,
     .help = "only jobs that had not ended by then; default: midnight"},
    {"state", 's', SLURM_LIST, .help = "only jobs in these states"},
    {"uid", 0, SLURM_LIST, .help = "the same as --user"},
    {"units", 0, SLURM_VALUE, .help = "show memory in K, M, G, T or P"},
    {"user", 'u', SLURM_LIST, .help = "only jobs of these users"},
    {"wckeys", 'W', SLURM_LIST, .help = "only jobs with these keys"},
    {0},
};
const struct slurm_command slurm_sacct = {"sacct", "", options, .if_away = "sacct: error",
                                          .run = run};
