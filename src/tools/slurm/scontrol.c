// SPDX-License-Identifier: Apache-2.0
//
// scontrol: shows jobs, nodes, partitions and settings as Key=value; holds, releases and requeues
// jobs. Its other verbs are in the files scontrol_*.c.

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "slurm/views.h"

enum { ARRAY_SIZE_MAX = 1000001 };

// ---- jobs ----

struct listing {
    struct slurm *s;
    size_t count;
};

static const char *job_value(const struct slurm_job *job, enum slurm_what what)
{
    const char *value = slurm_job_value(job, what);
    bool is_expected = what == JOB_START_EXPECTED || what == JOB_END_EXPECTED;
    if (what == JOB_UID || what == JOB_GID)
        return arena_printf(job->arena, "%s(%s)",
                            slurm_job_value(job, what == JOB_UID ? JOB_USER : JOB_GROUP), value);
    if (is_expected && (strcmp(value, "N/A") == 0 || strcmp(value, "NONE") == 0))
        return "Unknown";
    return value;
}

// These are left out if they have no value.
static bool is_optional(enum slurm_what what)
{
    return what == JOB_THROTTLE || what == JOB_WCKEY || what == JOB_RESERVATION;
}

static int on_job(void *ctx, const struct slurm_job *job, struct error *)
{
    static const struct {
        const char *key;
        enum slurm_what what;
    } rows[] = {
        {"JobId", JOB_NUMBER},
        {"ArrayJobId", JOB_ARRAY},
        {"ArrayTaskId", JOB_INDEX},
        {"ArrayTaskThrottle", JOB_THROTTLE},
        {"JobName", JOB_NAME},
        {"\nUserId", JOB_UID},
        {"GroupId", JOB_GID},
        {"\nPriority", JOB_PRIORITY},
        {"Nice", JOB_NICE},
        {"Account", JOB_ACCOUNT},
        {"QOS", JOB_QOS},
        {"WCKey", JOB_WCKEY},
        {"\nJobState", JOB_STATE},
        {"Reason", JOB_REASON},
        {"Dependency", JOB_DEPENDENCY},
        {"\nRequeue", JOB_REQUEUE},
        {"Restarts", JOB_RESTARTS},
        {"ExitCode", JOB_EXIT},
        {"\nRunTime", JOB_USED_FULL},
        {"TimeLimit", JOB_LIMIT_FULL},
        {"\nSubmitTime", JOB_SUBMITTED},
        {"EligibleTime", JOB_ELIGIBLE},
        {"\nStartTime", JOB_START_EXPECTED},
        {"EndTime", JOB_END_EXPECTED},
        {"\nPartition", JOB_PARTITION},
        {"\nReqNodeList", JOB_WANTED_HOSTS},
        {"ExcNodeList", JOB_EXCLUDED_HOSTS},
        {"\nNodeList", JOB_HOSTS},
        {"\nBatchHost", JOB_FIRST_HOST},
        {"\nNumNodes", JOB_NODES},
        {"NumCPUs", JOB_CPUS},
        {"NumTasks", JOB_TASKS},
        {"CPUs/Task", JOB_CPUS_PER_TASK},
        {"\nTRES", JOB_TRES},
        {"\nMinCPUsNode", JOB_NODE_CPUS},
        {"MinMemoryNode", JOB_NODE_MEMORY},
        {"MinTmpDiskNode", JOB_DISK},
        {"\nFeatures", JOB_FEATURES},
        {"\nReservation", JOB_RESERVATION},
        {"\nCommand", JOB_COMMAND},
        {"\nWorkDir", JOB_WORK_DIR},
        {"\nComment", JOB_COMMENT},
        {"\nStdErr", JOB_STDERR},
        {"\nStdOut", JOB_STDOUT},
    };
    struct listing *l = ctx;
    struct words pairs = {.arena = job->arena};
    l->count++;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        const char *value = job_value(job, rows[i].what);
        if (job->index < 0 && (rows[i].what == JOB_ARRAY || rows[i].what == JOB_INDEX))
            continue;
        if (!is_optional(rows[i].what) || value[0] != '\0')
            words_addf(&pairs, "%s=%s", rows[i].key, value);
    }
    if (json_tree_integer(job->run, "gpus") > 0)
        words_addf(&pairs, "\nTresPerNode=%s", slurm_job_value(job, JOB_GRES));
    if (json_tree_has(job->element, "preemption")) {
        words_addf(&pairs, "\nPreemptTime=%s", slurm_job_value(job, JOB_PREEMPTED_AT));
        words_addf(&pairs, "\nSystemComment=%s", slurm_job_value(job, JOB_PREEMPTED_FOR));
    } else if (strcmp(job->state, "PENDING") == 0 && json_tree_has(job->element, "message")) {
        words_addf(&pairs, "\nSystemComment=%s",
                   cli_clean(job->arena, json_tree_text(job->element, "message")));
    }
    slurm_print_record(l->s, &pairs);
    return 0;
}

static int show_jobs(struct slurm *s, const char *ids, struct error *err)
{
    struct listing l = {.s = s};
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

// ---- nodes and partitions ----

static const char *tres_text(struct arena *arena, int64_t cpus, int64_t memory, int64_t gpus)
{
    const char *text =
        arena_printf(arena, "cpu=%" PRId64 ",mem=%s", cpus, slurm_text_memory(arena, memory));
    return gpus > 0 ? arena_printf(arena, "%s,gres/gpu=%" PRId64, text, gpus) : text;
}

static void print_node(struct slurm *s, const struct slurm_node *node)
{
    struct arena *arena = s->arena;
    struct words pairs = {.arena = arena};
    char *state = arena_strdup(arena, node->state);
    for (char *at = state; *at != '\0'; at++)
        *at += 'A' - 'a';
    words_addf(&pairs, "NodeName=%s", node->name);
    words_addf(&pairs, "NodeAddr=%s", node->address);
    words_addf(&pairs, "State=%s", state);
    words_addf(&pairs, "\nCPUAlloc=%" PRId64, node->used_cpus);
    words_addf(&pairs, "CPUTot=%" PRId64, node->cpus);
    words_addf(&pairs, "\nRealMemory=%" PRId64, node->memory);
    words_addf(&pairs, "AllocMem=%" PRId64, node->used_memory);
    words_addf(&pairs, "TmpDisk=%" PRId64, node->disk);
    words_addf(&pairs, "\nGres=%s",
               node->gpus > 0 ? slurm_text_gres(arena, node->gpu_type, node->gpus) : "");
    words_addf(&pairs, "\nCfgTRES=%s", tres_text(arena, node->cpus, node->memory, node->gpus));
    words_addf(&pairs, "\nAllocTRES=%s",
               tres_text(arena, node->used_cpus, node->used_memory, node->used_gpus));
    if (node->reason != NULL)
        words_addf(&pairs, "\nReason=%s", node->reason);
    words_addf(&pairs, "\nAvailableFeatures=%s", words_join(&node->features, ","));
    words_addf(&pairs, "\nPartitions=%s", words_join(&node->partitions, ","));
    slurm_print_record(s, &pairs);
}

static int show_nodes(struct slurm *s, const char *list, struct error *err)
{
    struct slurm_node *nodes;
    struct words names;
    size_t count, shown = 0;
    int r = slurm_hosts_parse(s->arena, list, &names, err);
    if (r == 0)
        r = slurm_look_at_nodes(s, NULL, &nodes, &count, err);
    const char *unknown = NULL;
    if (r == 0)
        r = slurm_resolve_nodes(nodes, count, &names, &unknown, err);
    if (r != 0)
        return r;
    for (const struct slurm_node *node = nodes; node < nodes + count; node++) {
        if (list != NULL && !words_has(&names, node->name))
            continue;
        shown++;
        print_node(s, node);
    }
    if (shown > 0 && unknown != NULL)
        slurm_say(s, "warning: there is no node %s", unknown);
    return list != NULL && shown == 0 ? error_set(err, -ENOENT, "Node %s not found", list) : 0;
}

// Blanks separate the pairs of `text`.
static void add_pairs(struct words *pairs, const char *text)
{
    struct words more = words_split(pairs->arena, text, ' ');
    WORDS_FOREACH (&more, pair)
        words_add(pairs, pair);
}

static void print_partition(struct slurm *s, const char *name, const struct slurm_node *nodes,
                            size_t count)
{
    struct words pairs = {.arena = s->arena}, hosts = {.arena = s->arena};
    int64_t cpus = 0, memory = 0, gpus = 0;
    for (const struct slurm_node *node = nodes; node < nodes + count; node++) {
        if (!words_has(&node->partitions, name))
            continue;
        words_add(&hosts, node->name);
        cpus += node->cpus;
        memory += node->memory;
        gpus += node->gpus;
    }
    words_addf(&pairs, "PartitionName=%s", name);
    const struct json_tree *settings = slurm_find_partition(s, name);
    struct words users = {.arena = s->arena}, groups = {.arena = s->arena};
    JSON_TREE_FOREACH (json_tree_get(settings, "users"), one)
        if (one->text != NULL)
            words_add(one->text[0] == '@' ? &groups : &users, one->text + (one->text[0] == '@'));
    words_addf(&pairs, "\nAllowGroups=%s", groups.count > 0 ? words_join(&groups, ",") : "ALL");
    add_pairs(&pairs, "AllowAccounts=ALL AllowQos=ALL");
    if (users.count > 0)
        words_addf(&pairs, "AllowUsers=%s", words_join(&users, ","));
    words_add(&pairs, "\nAllocNodes=ALL");
    words_addf(&pairs, "Default=%s", strcmp(name, slurm_default_partition(s)) == 0 ? "YES" : "NO");
    words_add(&pairs, "QoS=N/A");
    words_addf(&pairs, "\nDefaultTime=%s",
               slurm_partition_time(s, name, "defaultTime", true, "NONE"));
    add_pairs(&pairs,
              "DisableRootJobs=NO ExclusiveUser=NO GraceTime=0 Hidden=NO \nMaxNodes=UNLIMITED");
    words_addf(&pairs, "MaxTime=%s", slurm_partition_time(s, name, "maxTime", true, "UNLIMITED"));
    add_pairs(&pairs, "MinNodes=0 LLN=NO MaxCPUsPerNode=UNLIMITED");
    words_addf(&pairs, "\nNodes=%s", slurm_hosts_fold(&hosts));
    add_pairs(&pairs,
              "\nPriorityJobFactor=1 PriorityTier=1 RootOnly=NO ReqResv=NO OverSubscribe=NO "
              "\nOverTimeLimit=NONE");
    words_addf(&pairs, "PreemptMode=%s",
               json_tree_is_true(settings, "preemptible") ? "REQUEUE" : "OFF");
    words_add(&pairs, "\nState=UP");
    words_addf(&pairs, "TotalCPUs=%" PRId64, cpus);
    words_addf(&pairs, "TotalNodes=%zu", hosts.count);
    add_pairs(&pairs, "SelectTypeParameters=NONE \nJobDefaults=");
    words_addf(&pairs, "\nDefMemPerCPU=%d", SLURM_MEM_PER_CPU_MB);
    words_add(&pairs, "MaxMemPerNode=UNLIMITED");
    words_addf(&pairs, "\nTRES=%s,node=%zu", tres_text(s->arena, cpus, memory, gpus), hosts.count);
    slurm_print_record(s, &pairs);
}

static int show_partitions(struct slurm *s, const char *name, struct error *err)
{
    struct slurm_node *nodes;
    size_t count;
    int r = slurm_look_at_nodes(s, NULL, &nodes, &count, err);
    if (r != 0)
        return r;
    struct words names = slurm_list_partitions(s, nodes, count);
    if (name != NULL && !words_has(&names, name)) {
        cli_print("Partition %s not found\n", cli_clean(s->arena, name));
        return 1;
    }
    WORDS_FOREACH (&names, one)
        if (name == NULL || strcmp(name, one) == 0)
            print_partition(s, one, nodes, count);
    return 0;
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

// ---- the verbs ----

static int show(struct slurm *s, const char *entity, const char *which, struct error *err)
{
    const char *equals = strchr(entity, '=');
    if (equals != NULL) {
        which = equals + 1;
        entity = arena_strndup(s->arena, entity, (size_t)(equals - entity));
    }
    if (slurm_is(entity, "jobs") || slurm_is(entity, "jobid"))
        return show_jobs(s, which, err);
    if (slurm_is(entity, "nodes") || slurm_is(entity, "nodename"))
        return show_nodes(s, which, err);
    if (slurm_is(entity, "partitions") || slurm_is(entity, "partitionname"))
        return show_partitions(s, which, err);
    if (slurm_is(entity, "reservations") || slurm_is(entity, "reservationname"))
        return slurm_show_reservations(s, which, err);
    if (slurm_is(entity, "licenses")) {
        cli_print("No licenses configured in Slurm.\n");
        return 0;
    }
    if (slurm_is(entity, "hostnames") || slurm_is(entity, "hostlist"))
        return show_hosts(s, which, !slurm_is(entity, "hostnames"), err);
    if (!slurm_is(entity, "config"))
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

static int hold_for_user(struct slurm *s, const struct slurm_id *id, struct error *err)
{
    struct json_tree *body = json_tree_new(s->arena, JSON_TREE_OBJECT, NULL);
    json_tree_set(body, "releasable", json_tree_new_bool(s->arena, true));
    return slurm_act(s, id, "hold", body, err);
}

// An array's first task has the array's own number. In that task, $SLURM_JOB_ID means the task.
static void narrow_to_own_task(struct slurm_id *id)
{
    const char *own = getenv("SLURM_JOB_ID");
    if (id->indices == NULL && own != NULL && strtoll(own, NULL, 10) == id->number &&
        text_is_equal(own, getenv("SLURM_ARRAY_JOB_ID")))
        id->indices = getenv("SLURM_ARRAY_TASK_ID");
}

static int change(struct slurm *s, const char *verb, const char *word, struct error *err)
{
    struct slurm_id id;
    struct json_tree *run, *body = json_tree_new(s->arena, JSON_TREE_OBJECT, NULL);
    if (!slurm_parse_id(s->arena, word, &id) || id.step != NULL)
        return error_set(err, -EINVAL, "Invalid job id specified: %s", word);
    bool requeues = strncmp(verb, "requeue", strlen("requeue")) == 0;
    if (requeues)
        narrow_to_own_task(&id);
    int r = slurm_get_run(s, id.number, &run, err);
    if (r == 0 && requeues && slurm_label(run, "no-requeue")[0] != '\0')
        r = error_set(err, -EPERM, "Requested operation is presently disabled");
    if (strcmp(verb, "requeuehold") == 0)
        json_tree_set(body, "hold", json_tree_new_bool(s->arena, true));
    if (r == 0 && strcmp(verb, "uhold") == 0)
        r = hold_for_user(s, &id, err);
    else if (r == 0)
        r = slurm_act(s, &id, requeues ? "requeue" : verb, body, err);
    if (r == 0 && !slurm_is_active(json_tree_text(run, "state")))
        r = error_set(err, -EALREADY, "Job has already finished");
    return r < 0 ? error_wrap(err, r, "%s of job %s", verb, word) : 0;
}

// A job that cannot be changed does not keep the later ones from it.
static int change_all(struct slurm *s, const char *verb, struct error *err)
{
    const struct words *words = &s->options.words;
    int status = 0;
    for (size_t i = 1; i < words->count; i++) {
        struct words ids = words_split(s->arena, words->items[i], ',');
        WORDS_FOREACH (&ids, id) {
            int r = change(s, verb, id, err);
            if (r == CLI_ERROR_UNREACHABLE)
                return r;
            if (r < 0) {
                slurm_say(s, "error: %s", err->text);
                status = 1;
            }
        }
    }
    return status;
}

// Whether a word, such as "job" or "JobId=17", names that kind of thing.
static bool names(const struct words *words, const char *key)
{
    WORDS_FOREACH (words, word)
        if (slurm_is(arena_strndup(words->arena, word, strcspn(word, "=")), key))
            return true;
    return false;
}

// Whether the word only says what is created, as in `create partition PartitionName=gpu`.
static bool is_kind(const struct words *words, size_t at)
{
    if (slurm_is(words->items[at], "reservation"))
        return true;
    return slurm_is(words->items[at], "partition") && at + 1 < words->count &&
           strchr(words->items[at + 1], '=') != NULL;
}

// `verb` is "update", "create" or "delete".
static int edit(struct slurm *s, const char *verb, struct error *err)
{
    const struct words *words = &s->options.words;
    struct words given = {.arena = s->arena};
    bool creates = slurm_is(verb, "create");
    for (size_t i = 1; i < words->count; i++)
        if (!creates || !is_kind(words, i))
            words_add(&given, words->items[i]);
    if (slurm_is(verb, "update") && (names(words, "JobId") || names(words, "JobName")))
        return slurm_update_jobs(s, &given, err);
    if (names(words, "ReservationName") && slurm_is(verb, "delete"))
        return slurm_delete_reservation(s, &given, err);
    if (names(words, "ReservationName"))
        return slurm_put_reservation(s, &given, creates, err);
    if (names(words, "PartitionName"))
        return slurm_edit_partition(s, verb, &given, err);
    if (names(words, "JobId") || names(words, "JobName"))
        return error_set(err, -EINVAL, "%s is not for jobs: use %s", verb,
                         creates ? "sbatch" : "scancel");
    return error_set(
        err, -EINVAL,
        "%s needs %sReservationName=NAME. For a node, `mesos node drain --keep-tasks` lets its "
        "jobs "
        "finish, as State=DRAIN does. `mesos node drain` ends them, and `mesos node resume` "
        "is State=RESUME. A partition needs PartitionName=NAME",
        verb, slurm_is(verb, "update") ? "JobId=JOB or " : "");
}

static int run(struct slurm *s, struct error *err)
{
    const struct words *words = &s->options.words;
    const char *verb = words->count > 0 ? words->items[0] : "";
    if (slurm_is(verb, "show") && words->count >= 2 && words->count <= 3)
        return show(s, words->items[1], words->items[2], err);
    if (slurm_is(verb, "update") || slurm_is(verb, "create") || slurm_is(verb, "delete"))
        return edit(s, verb, err);
    if (strcmp(verb, "suspend") == 0 || strcmp(verb, "resume") == 0)
        return error_set(err, -EINVAL,
                         "A job cannot be suspended. `scancel --full -s STOP` pauses it until "
                         "`scancel --full -s CONT`, "
                         "but it keeps its resources, and its time runs on");
    if (strcmp(verb, "write") == 0 && words->count >= 3 && words->count <= 4 &&
        slurm_is(words->items[1], "batch_script"))
        return slurm_write_script(s, words->items[2], words->items[3], err);
    if (strcmp(verb, "top") == 0)
        return error_set(
            err, -EINVAL,
            "top is not supported. An admin puts a job first with `scontrol update "
            "JobId=JOB Nice=-100`. To reorder your own jobs, give the others Nice=100");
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
    return change_all(s, verb, err);
}

static const struct slurm_option options[] = {
    {"all", 'a', SLURM_SWITCH, .help = "all partitions, as always"},
    {"clusters", 'M', SLURM_LIST, .help = "all, or " SLURM_CLUSTER, .variable = "SLURM_CLUSTERS"},
    {"details", 'd', SLURM_SWITCH, .help = NULL},
    {"oneliner", 'o', SLURM_SWITCH, .help = "one line for each record"},
    {0},
};
const struct slurm_command slurm_scontrol = {
    "scontrol",
    "COMMAND\n\n  show job [JOB] | node [NODES] | partition [NAME] | reservation [NAME] | "
    "licenses\n"
    "  show hostnames [NODES] | hostlist NODES | config\n"
    "  hold | uhold | release | requeue | requeuehold JOB ...\n"
    "  update JobId=JOB KEY=VALUE ...; a wrong key gets the list of keys\n"
    "  create | update ReservationName=NAME StartTime=TIME Duration=SPAN Nodes=NODES Users=LIST\n"
    "  create | update PartitionName=NAME Nodes=NODES MaxTime=SPAN ...\n"
    "  delete ReservationName=NAME | PartitionName=NAME\n"
    "  write batch_script JOB [FILE | -]\n  ping",
    options, .if_away = "slurm_load_jobs error", .run = run};
