// SPDX-License-Identifier: Apache-2.0
//
// sacct: the jobs of a period, whether they have ended or not.

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "slurm/slurm.h"

#define FORMAT "JobID,JobName,Partition,Account,AllocCPUS,State,ExitCode"
#define FORMAT_BRIEF "JobID,State,ExitCode"

#define FIELD(name_, width_, what_) {.name = (name_), .width = (width_), .what = (what_)}
static const struct slurm_field fields[] = {
    FIELD("Account", 10, JOB_ACCOUNT),
    FIELD("AllocCPUS", 10, JOB_CPUS),
    FIELD("AllocNodes", 10, JOB_NODES),
    FIELD("AllocTRES", 10, JOB_TRES),
    FIELD("Cluster", 10, JOB_CLUSTER),
    FIELD("Comment", 14, JOB_COMMENT),
    FIELD("Constraints", 19, JOB_FEATURES),
    FIELD("CPUTime", 10, JOB_CPU_TIME),
    FIELD("CPUTimeRAW", 10, JOB_CPU_TIME_RAW),
    FIELD("Elapsed", 10, JOB_USED_FULL),
    FIELD("ElapsedRaw", 10, JOB_USED_RAW),
    FIELD("End", 19, JOB_ENDED),
    FIELD("ExitCode", 8, JOB_EXIT),
    FIELD("JobID", -12, JOB_ID),
    FIELD("JobIDRaw", -12, JOB_NUMBER),
    FIELD("JobName", 10, JOB_NAME),
    FIELD("MaxRSS", 10, JOB_NOT_KEPT),
    FIELD("MaxVMSize", 10, JOB_NOT_KEPT),
    FIELD("NCPUS", 10, JOB_CPUS),
    FIELD("NNodes", 8, JOB_NODES),
    FIELD("NodeList", 15, JOB_HOSTS_ASSIGNED),
    FIELD("NTasks", 8, JOB_TASKS),
    FIELD("Partition", 10, JOB_PARTITION),
    FIELD("QOS", 10, JOB_QOS),
    FIELD("Reason", 22, JOB_REASON),
    FIELD("ReqCPUS", 8, JOB_CPUS),
    FIELD("ReqMem", 10, JOB_MEMORY),
    FIELD("ReqNodes", 8, JOB_NODES),
    FIELD("ReqTRES", 10, JOB_TRES),
    FIELD("Start", 19, JOB_STARTED),
    FIELD("State", 10, JOB_STATE_BY),
    FIELD("Submit", 19, JOB_SUBMITTED),
    FIELD("Timelimit", 10, JOB_LIMIT_FULL),
    FIELD("TotalCPU", 10, JOB_NOT_KEPT),
    FIELD("UID", 6, JOB_UID),
    FIELD("User", 9, JOB_USER),
    FIELD("WCKey", 10, JOB_WCKEY),
    FIELD("WorkDir", 20, JOB_WORK_DIR),
    {0},
};

struct listing {
    struct slurm_columns columns;
    bool needs_header, has_dashes, has_steps;
};

static void print_header(struct listing *l)
{
    AUTO_BUF struct buf text = BUF_INIT;
    if (!l->needs_header)
        return;
    l->needs_header = false;
    slurm_columns_put(&l->columns, NULL, NULL, &text);
    if (l->has_dashes)
        slurm_columns_put_dashes(&l->columns, &text);
    cli_write(text.data, text.size);
}

static bool has_column(const struct listing *l, enum slurm_what what)
{
    for (size_t i = 0; i < l->columns.count; i++)
        if (l->columns.items[i].field->what == (int)what)
            return true;
    return false;
}

static int on_job(void *ctx, const struct slurm_job *job, struct error *err)
{
    (void)err;
    struct listing *l = ctx;
    struct slurm_job own = *job, step = *job;
    step.is_step = true;
    print_header(l);
    // With only raw numbers, the line with an array's number reads as the whole array. Snakemake
    // takes its end for that of all elements.
    if (job->number == json_tree_integer(job->element, "number") && !slurm_is_active(job->state) &&
        slurm_is_active(json_tree_text(job->run, "state")) && has_column(l, JOB_NUMBER) &&
        !has_column(l, JOB_ID))
        own.state = "RUNNING";
    slurm_print_line(&l->columns, slurm_job_value, &own);
    if (l->has_steps && job->started != 0)
        slurm_print_line(&l->columns, slurm_job_value, &step);
    return 0;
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
    if (query->ids.count == 0 && query->users.count == 0 && !slurm_has(o, "allusers") &&
        geteuid() != 0)
        words_add(&query->users, s->user);
    if (query->ids.count == 0)
        slurm_parse_time(slurm_has(o, "state") ? "now" : "midnight", s->now, &query->since);
    if (r == 0)
        r = read_time(s, "starttime", &query->since, err);
    return r == 0 ? read_time(s, "endtime", &query->until, err) : r;
}

static int run(struct slurm *s, struct error *err)
{
    const struct slurm_options *o = &s->options;
    if (o->words.count > 0)
        return error_set(err, -EINVAL, "Unknown argument: %s", o->words.items[0]);
    if (slurm_has(o, "helpformat")) {
        for (size_t i = 0; fields[i].name != NULL; i++)
            cli_print("%-20s%s", fields[i].name,
                      i % 4 == 3 || fields[i + 1].name == NULL ? "\n" : "");
        return 0;
    }
    const char *format = slurm_option(o, "format"), *delimiter = slurm_option(o, "delimiter");
    if (format == NULL)
        format = slurm_has(o, "brief") ? FORMAT_BRIEF : words_get(&s->environment, "SACCT_FORMAT");
    struct listing l = {.needs_header = !slurm_has(o, "noheader"),
                        .has_dashes = !slurm_has(o, "parsable") && !slurm_has(o, "parsable2"),
                        .has_steps = !slurm_has(o, "allocations")};
    struct slurm_query query;
    int r = slurm_columns_parse(s->arena, format != NULL ? format : FORMAT, SLURM_SACCT, fields,
                                &l.columns, err);
    if (r == 0)
        r = make_query(s, &query, err);
    if (r != 0)
        return r;
    if (!l.has_dashes)
        slurm_columns_separate(&l.columns, delimiter != NULL ? delimiter : "|",
                               slurm_has(o, "parsable"));
    r = slurm_walk(s, &query, on_job, &l, err);
    if (r == 0)
        print_header(&l);
    return r;
}

static const struct slurm_option options[] = {
    {"account", 'A', SLURM_LIST, .help = "only jobs of these accounts"},
    {"allocations", 'X', SLURM_SWITCH, .help = "no lines for the step \"batch\""},
    {"allusers", 'a', SLURM_SWITCH, .help = "the jobs of all users"},
    {"brief", 'b', SLURM_SWITCH, .help = "the columns " FORMAT_BRIEF},
    {"clusters", 'M', SLURM_LIST, .help = "all, or " SLURM_CLUSTER, .variable = "SLURM_CLUSTERS"},
    {"delimiter", 0, SLURM_VALUE, .help = "what --parsable puts between columns"},
    {"duplicates", 'D', SLURM_SWITCH, .help = NULL},
    {"endtime", 'E', SLURM_VALUE, .help = "only jobs that were submitted by then"},
    {"format", 'o', SLURM_LIST, .help = "the columns, as in JobID,State%20"},
    {"helpformat", 'e', SLURM_SWITCH, .help = "list the names for --format"},
    {"jobs", 'j', SLURM_LIST, .help = "only these jobs, of any age"},
    {"name", 0, SLURM_LIST, .help = "only jobs with these names"},
    {"nodelist", 'N', SLURM_LIST, .help = "only jobs on these nodes"},
    {"noheader", 'n', SLURM_SWITCH, .help = "no header"},
    {"parsable", 'p', SLURM_SWITCH, .help = "put | after each column"},
    {"parsable2", 'P', SLURM_SWITCH, .help = "put | between columns"},
    {"partition", 'r', SLURM_LIST, .help = "only jobs in these partitions"},
    {"starttime", 'S', SLURM_VALUE,
     .help = "only jobs that had not ended by then; default: midnight"},
    {"state", 's', SLURM_LIST, .help = "only jobs in these states"},
    {"uid", 0, SLURM_LIST, .help = "the same as --user"},
    {"user", 'u', SLURM_LIST, .help = "only jobs of these users"},
    {0},
};
const struct slurm_command slurm_sacct = {"sacct", "", options, .if_away = "sacct: error",
                                          .run = run};
