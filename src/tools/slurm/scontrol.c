// SPDX-License-Identifier: Apache-2.0
//
// scontrol: shows jobs, nodes and settings as Key=value; holds, releases and requeues jobs.

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/mem.h"
#include "slurm/slurm.h"

enum { ARRAY_SIZE_MAX = 1000001 };

struct listing {
    bool is_one_line;
    size_t count;
};

// Clients split such a line at its blanks, so values have none there.
static void print_pair(const struct listing *l, struct arena *arena, const char *before,
                       const char *key, const char *value)
{
    char *shown = arena_strdup(arena, cli_clean(arena, value[0] != '\0' ? value : "(null)"));
    for (char *at = shown; l->is_one_line && (at = strchr(at, ' ')) != NULL;)
        *at = '_';
    cli_print("%s%s=%s", before[0] != '\n' ? before : l->is_one_line ? " " : "\n   ", key, shown);
}

static int on_job(void *ctx, const struct slurm_job *job, struct error *err)
{
    static const struct {
        const char *before, *key;
        enum slurm_what what;
    } rows[] = {
        {"", "JobId", JOB_NUMBER},
        {" ", "ArrayJobId", JOB_ARRAY},
        {" ", "ArrayTaskId", JOB_INDEX},
        {" ", "JobName", JOB_NAME},
        {"\n", "UserId", JOB_UID},
        {"\n", "Account", JOB_ACCOUNT},
        {" ", "QOS", JOB_QOS},
        {"\n", "JobState", JOB_STATE},
        {" ", "Reason", JOB_REASON},
        {" ", "Dependency", JOB_DEPENDENCY},
        {"\n", "Restarts", JOB_RESTARTS},
        {" ", "ExitCode", JOB_EXIT},
        {"\n", "RunTime", JOB_USED_FULL},
        {" ", "TimeLimit", JOB_LIMIT_FULL},
        {"\n", "SubmitTime", JOB_SUBMITTED},
        {"\n", "StartTime", JOB_STARTED},
        {" ", "EndTime", JOB_ENDED},
        {"\n", "Partition", JOB_PARTITION},
        {"\n", "NodeList", JOB_HOSTS},
        {"\n", "BatchHost", JOB_FIRST_HOST},
        {"\n", "NumNodes", JOB_NODES},
        {" ", "NumCPUs", JOB_CPUS},
        {" ", "NumTasks", JOB_TASKS},
        {" ", "CPUs/Task", JOB_CPUS_PER_TASK},
        {"\n", "TRES", JOB_TRES},
        {"\n", "MinCPUsNode", JOB_NODE_CPUS},
        {" ", "MinMemoryNode", JOB_NODE_MEMORY},
        {"\n", "Features", JOB_FEATURES},
        {"\n", "Command", JOB_COMMAND},
        {"\n", "WorkDir", JOB_WORK_DIR},
        {"\n", "Comment", JOB_COMMENT},
        {"\n", "StdErr", JOB_STDERR},
        {"\n", "StdOut", JOB_STDOUT},
    };
    (void)err;
    struct listing *l = ctx;
    l->count++;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        enum slurm_what what = rows[i].what;
        const char *value = slurm_job_value(job, what);
        if (what == JOB_UID)
            value = arena_printf(job->arena, "%s(%s)", slurm_job_value(job, JOB_USER), value);
        if (job->index >= 0 || (what != JOB_ARRAY && what != JOB_INDEX))
            print_pair(l, job->arena, rows[i].before, rows[i].key, value);
    }
    cli_print(l->is_one_line ? "\n" : "\n\n");
    return 0;
}

static int show_jobs(struct slurm *s, const char *ids, struct error *err)
{
    struct listing l = {.is_one_line = slurm_has(&s->options, "oneliner")};
    struct slurm_query query = {.ids = words_split(s->arena, ids, ','),
                                .since = ids != NULL ? 0 : s->now - SLURM_MIN_JOB_AGE_S};
    int r = slurm_walk(s, &query, on_job, &l, err);
    if (r != 0 || l.count > 0)
        return r;
    if (ids != NULL)
        fputs("slurm_load_jobs error: Invalid job id specified\n", stderr);
    else
        cli_print("No jobs in the system\n");
    return ids != NULL;
}

static int show_nodes(struct slurm *s, const char *list, struct error *err)
{
    struct listing l = {.is_one_line = slurm_has(&s->options, "oneliner")};
    struct slurm_node *nodes;
    struct words names;
    size_t count;
    int r = slurm_hosts_parse(s->arena, list, &names, err);
    if (r == 0)
        r = slurm_get_nodes(s, &nodes, &count, err);
    if (r != 0)
        return r;
    const char *gap = l.is_one_line ? " " : "\n   ";
    for (const struct slurm_node *node = nodes; node < nodes + count; node++) {
        if (list != NULL && !words_has(&names, node->name))
            continue;
        l.count++;
        char *state = arena_strdup(s->arena, node->state);
        for (char *at = state; *at != '\0'; at++)
            *at += 'A' - 'a';
        print_pair(&l, s->arena, "", "NodeName", node->name);
        print_pair(&l, s->arena, " ", "NodeAddr", node->address);
        print_pair(&l, s->arena, " ", "State", state);
        cli_print("%sCPUAlloc=%" PRId64 " CPUTot=%" PRId64 "%sRealMemory=%" PRId64
                  " AllocMem=%" PRId64,
                  gap, node->used_cpus, node->cpus, gap, node->memory, node->used_memory);
        print_pair(&l, s->arena, "\n", "Gres",
                   node->gpus > 0 ? arena_printf(s->arena, "gpu:%" PRId64, node->gpus) : "");
        print_pair(&l, s->arena, "\n", "AvailableFeatures", words_join(&node->features, ","));
        print_pair(&l, s->arena, "\n", "Partitions", words_join(&node->partitions, ","));
        cli_print(l.is_one_line ? "\n" : "\n\n");
    }
    return list != NULL && l.count == 0 ? error_set(err, -ENOENT, "Node %s not found", list) : 0;
}

static int show_hosts(struct slurm *s, const char *list, bool folds, struct error *err)
{
    struct words hosts;
    list = list != NULL ? list : words_get(&s->environment, "SLURM_JOB_NODELIST");
    int r = list != NULL ? slurm_hosts_parse(s->arena, list, &hosts, err)
                         : error_set(err, -EINVAL, "host list is empty");
    if (r == 0)
        cli_print("%s\n", folds ? slurm_hosts_fold(&hosts) : words_join(&hosts, "\n"));
    return r;
}

// A word may be cut short.
static bool is(const char *word, const char *name)
{
    return strlen(word) >= 3 && strncasecmp(word, name, strlen(word)) == 0;
}

static int show(struct slurm *s, const char *entity, const char *which, struct error *err)
{
    const char *equals = strchr(entity, '=');
    if (equals != NULL) {
        which = equals + 1;
        entity = arena_strndup(s->arena, entity, (size_t)(equals - entity));
    }
    if (is(entity, "jobs") || is(entity, "jobid"))
        return show_jobs(s, which, err);
    if (is(entity, "nodes"))
        return show_nodes(s, which, err);
    if (is(entity, "hostnames") || is(entity, "hostlist"))
        return show_hosts(s, which, !is(entity, "hostnames"), err);
    if (!is(entity, "config"))
        return error_set(err, -EINVAL, "invalid entity:%s for keyword:show", entity);
    cli_print("Configuration data as of %s\n"
              "ClusterName             = " SLURM_CLUSTER "\n"
              "DefMemPerCPU            = %d\n"
              "KillWait                = %d sec\n"
              "MaxArraySize            = %d\n"
              "MinJobAge               = %d sec\n"
              "SchedulerType           = sched/meseta\n"
              "SLURM_VERSION           = " SLURM_VERSION "\n",
              slurm_text_time(s->arena, s->now, ""), SLURM_MEM_PER_CPU_MB, SLURM_KILL_WAIT_S,
              ARRAY_SIZE_MAX, SLURM_MIN_JOB_AGE_S);
    return 0;
}

static int change(struct slurm *s, const char *verb, const char *word, struct error *err)
{
    struct slurm_id id;
    struct json_tree *run, *body = json_tree_new(s->arena, JSON_TREE_OBJECT, NULL);
    if (!slurm_parse_id(s->arena, word, &id) || id.step != NULL)
        return error_set(err, -EINVAL, "Invalid job id specified: %s", word);
    bool requeues = strncmp(verb, "requeue", strlen("requeue")) == 0;
    int r = slurm_get_run(s, id.number, &run, err);
    if (r == 0 && requeues && slurm_label(run, "no-requeue")[0] != '\0')
        r = error_set(err, -EPERM, "Requested operation is presently disabled");
    if (strcmp(verb, "requeuehold") == 0)
        json_tree_set(body, "hold", json_tree_new_bool(s->arena, true));
    if (r == 0)
        r = slurm_act(s, &id, requeues ? "requeue" : verb[0] == 'u' ? "hold" : verb, body, err);
    if (r == 0 && !slurm_is_active(json_tree_text(run, "state")))
        r = error_set(err, -EALREADY, "Job has already finished");
    return r < 0 ? error_wrap(err, r, "%s of job %s", verb, word) : 0;
}

static int run(struct slurm *s, struct error *err)
{
    const struct words *words = &s->options.words;
    const char *verb = words->count > 0 ? words->items[0] : "";
    if (is(verb, "show") && words->count >= 2 && words->count <= 3)
        return show(s, words->items[1], words->items[2], err);
    if (strcmp(verb, "ping") == 0) {
        int r = slurm_ask(s, "/v1/runs?id=0", NULL, NULL, err);
        cli_print("Slurmctld(primary) at " SLURM_CLUSTER " is %s\n", r == 0 ? "UP" : "DOWN");
        return r;
    }
    struct words verbs = words_split(s->arena, "hold uhold release requeue requeuehold", ' ');
    if (!words_has(&verbs, verb) || words->count < 2)
        return error_set(err, -EINVAL,
                         "invalid keyword, or wrong number of arguments: '%s'. "
                         "scontrol --help lists what there is",
                         verb);
    int r = 0;
    for (size_t i = 1; i < words->count; i++) {
        struct words ids = words_split(s->arena, words->items[i], ',');
        WORDS_FOREACH (&ids, id)
            r = r == 0 ? change(s, verb, id, err) : r;
    }
    return r;
}

static const struct slurm_option options[] = {
    {"all", 'a', SLURM_SWITCH, .help = "all partitions, as always"},
    {"clusters", 'M', SLURM_LIST, .help = "all, or " SLURM_CLUSTER, .variable = "SLURM_CLUSTERS"},
    {"details", 'd', SLURM_SWITCH, .help = NULL},
    {"oneliner", 'o', SLURM_SWITCH, .help = "one line for each job or node"},
    {0},
};
const struct slurm_command slurm_scontrol = {
    "scontrol",
    "COMMAND\n\n  show job [JOB] | node [NODES] | hostnames [NODES] | hostlist NODES | config\n"
    "  hold | release | requeue | requeuehold JOB ...\n  ping",
    options, .if_away = "slurm_load_jobs error", .run = run};
