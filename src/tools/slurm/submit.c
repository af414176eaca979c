// SPDX-License-Identifier: Apache-2.0
//
// Turns the options of sbatch or srun into a run of the service, whose task is mesos-slurm-node.

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/base64.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/cli_membership.h"
#include "cli/cli_parts.h"
#include "slurm/slurm.h"

#define NO_SUCH_NODES "Requested node configuration is not available"
enum { SPEC_SIZE_MAX = 560 * 1000, NODES_MAX = 1000 }; // the service's limits, before base64

struct job {
    struct slurm *s;
    const struct slurm_needs *needs;
    struct json_tree *definition, *run, *labels;
    struct words variables;
    const char *partition;
    int64_t tasks, nodes;
    int64_t cpus, memory, gpus; // of each node
};

static void set_text(struct job *job, struct json_tree *object, const char *key, const char *text)
{
    if (text != NULL)
        json_tree_set(object, key, json_tree_new(job->s->arena, JSON_TREE_TEXT, text));
}

static void set_number(struct job *job, struct json_tree *object, const char *key, int64_t number)
{
    if (number != 0)
        json_tree_set(object, key, json_tree_new_integer(job->s->arena, number));
}

static struct json_tree *add_member(struct job *job, struct json_tree *object, const char *key,
                                    enum json_tree_type type)
{
    struct json_tree *member = json_tree_new(job->s->arena, type, NULL);
    json_tree_set(object, key, member);
    return member;
}

static void set_label(struct job *job, const char *name, const char *text)
{
    if (text != NULL)
        set_text(job, job->labels, arena_printf(job->s->arena, "slurm.%s", name),
                 cli_clean(job->s->arena, text));
}

// ---- where it runs ----

// Each of these lists has the choices for one attribute.
static struct words split_features(const struct job *job)
{
    AUTO_FREE char *text = mem_strdup(slurm_option(&job->s->options, "constraint"));
    for (char *at = text; at != NULL && (at = strchr(at, ',')) != NULL;)
        *at = '&';
    return words_split(job->s->arena, text, '&');
}

static bool has_any(const struct words *list, const struct words *choices)
{
    WORDS_FOREACH (choices, one)
        if (words_has(list, one))
            return true;
    return false;
}

static bool is_eligible(const struct job *job, const struct slurm_node *node)
{
    struct words partitions = words_split(job->s->arena, job->partition, ',');
    struct words features = split_features(job);
    WORDS_FOREACH (&features, feature) {
        struct words choices = words_split(job->s->arena, feature, '|');
        if (!has_any(&node->features, &choices))
            return false;
    }
    return has_any(&node->partitions, &partitions) &&
           !words_has(&job->needs->excluded, node->name) &&
           (job->needs->hosts.count == 0 || words_has(&job->needs->hosts, node->name));
}

static void add_constraint(struct job *job, struct json_tree *list, const char *attribute,
                           const char *operator, const struct words * choices)
{
    AUTO_BUF struct buf pattern = BUF_INIT;
    WORDS_FOREACH (choices, choice) {
        buf_puts(&pattern, pattern.size > 0 ? "|" : "");
        for (const char *at = choice; *at != '\0'; at++)
            buf_printf(&pattern, "%s%c", ispunct((unsigned char)*at) ? "\\" : "", *at);
    }
    if (pattern.size == 0)
        return;
    struct json_tree *one = json_tree_new(job->s->arena, JSON_TREE_OBJECT, NULL);
    set_text(job, one, "attribute", attribute);
    set_text(job, one, "operator", operator);
    set_text(job, one, "value", arena_printf(job->s->arena, "(.*,)?(%s)(,.*)?", pattern.data));
    json_tree_add(list, one);
}

static void put_placement(struct job *job)
{
    struct json_tree *list =
        add_member(job, add_member(job, job->run, "placement", JSON_TREE_OBJECT), "constraints",
                   JSON_TREE_ARRAY);
    struct words partitions = words_split(job->s->arena, job->partition, ',');
    struct words features = split_features(job);
    if (!words_has(&partitions, SLURM_PARTITION))
        add_constraint(job, list, "partition", "LIKE", &partitions);
    WORDS_FOREACH (&features, feature) {
        struct words choices = words_split(job->s->arena, feature, '|');
        add_constraint(job, list, "features", "LIKE", &choices);
    }
    add_constraint(job, list, "hostname", "LIKE", &job->needs->hosts);
    add_constraint(job, list, "hostname", "UNLIKE", &job->needs->excluded);
}

// ---- its size: every node of a job gets the same resources ----

static int64_t divide_up(int64_t a, int64_t b)
{
    return (a + b - 1) / b;
}

static void size_nodes(struct job *job, int64_t all_cpus)
{
    const struct slurm_needs *n = job->needs;
    int64_t tasks = divide_up(job->tasks, job->nodes);
    job->cpus = tasks * (n->cpus_per_task > 0 ? n->cpus_per_task : 1);
    job->cpus = all_cpus > job->cpus ? all_cpus : job->cpus;
    job->cpus = job->cpus < SLURM_NUMBER_MAX ? job->cpus : SLURM_NUMBER_MAX;
    job->memory =
        n->memory > 0 || n->takes_all_memory
            ? n->memory
            : job->cpus * (n->memory_per_cpu > 0 ? n->memory_per_cpu : SLURM_MEM_PER_CPU_MB);
    job->gpus = n->gpus_per_node > 0   ? n->gpus_per_node
                : n->gpus_per_task > 0 ? n->gpus_per_task * tasks
                                       : divide_up(n->gpus, job->nodes);
}

static bool fits(const struct job *job, const struct slurm_node *node)
{
    bool has_default = job->needs->memory + job->needs->memory_per_cpu == 0;
    return node->cpus >= job->cpus && node->gpus >= job->gpus &&
           (has_default || node->memory >= job->memory);
}

// Returns how many nodes are large enough, and the most CPUs and the least memory among them.
static int64_t count_fitting(const struct job *job, const struct slurm_node *nodes, size_t count,
                             int64_t *ret_cpus, int64_t *ret_memory)
{
    int64_t fitting = 0;
    *ret_cpus = *ret_memory = 0;
    for (const struct slurm_node *node = nodes; node < nodes + count; node++) {
        if (!fits(job, node))
            continue;
        *ret_cpus = node->cpus > *ret_cpus ? node->cpus : *ret_cpus;
        *ret_memory = fitting++ == 0 || node->memory < *ret_memory ? node->memory : *ret_memory;
    }
    return fitting;
}

static int check_names(const struct job *job, const struct slurm_node *nodes, size_t count,
                       struct error *err)
{
    struct words partitions = words_split(job->s->arena, job->partition, ',');
    WORDS_FOREACH (&partitions, name) {
        bool is_known = strcmp(name, SLURM_PARTITION) == 0;
        for (size_t i = 0; i < count; i++)
            is_known = is_known || words_has(&nodes[i].partitions, name);
        if (!is_known) {
            slurm_say(job->s, "error: invalid partition specified: %s", name);
            return error_set(err, -EINVAL, "Invalid partition name specified");
        }
    }
    WORDS_FOREACH (&job->needs->hosts, name) {
        size_t i = 0;
        while (i < count && strcmp(nodes[i].name, name) != 0)
            i++;
        if (i == count)
            return error_set(err, -EINVAL, "Invalid node name specified: %s", name);
    }
    return 0;
}

// Looks at the agents, for the sizes that depend on them and for jobs that no agent could run.
static int fit_to_agents(struct job *job, bool may_spread, struct error *err)
{
    const struct slurm_needs *n = job->needs;
    struct slurm_node *nodes;
    size_t all, count = 0;
    int r = slurm_ask(job->s, "/v1/runs?id=0", NULL, NULL, err); // waits out a failover
    if (r == 0)
        r = slurm_get_nodes(job->s, &nodes, &all, err);
    if (r == 0)
        r = check_names(job, nodes, all, err);
    if (r != 0)
        return r;
    bool has_memory = false;
    for (size_t i = 0; i < all; i++)
        if (is_eligible(job, &nodes[i]))
            nodes[count++] = nodes[i];
    int64_t cpus, memory, first = job->nodes;
    while (count_fitting(job, nodes, count, &cpus, &memory) < job->nodes && may_spread &&
           job->nodes < job->tasks && job->nodes < (int64_t)count) {
        job->nodes++;
        size_nodes(job, 0);
    }
    if (slurm_has(&job->s->options, "exclusive") && cpus > 0)
        size_nodes(job, cpus);
    if (count_fitting(job, nodes, count, &cpus, &memory) >= job->nodes) {
        // The default is never more than the nodes have.
        if (n->takes_all_memory || (n->memory + n->memory_per_cpu == 0 && memory < job->memory))
            job->memory = memory;
        return 0;
    }
    for (size_t i = 0; i < count; i++)
        has_memory =
            has_memory || nodes[i].memory >= (n->memory > 0 ? n->memory : n->memory_per_cpu);
    if (count > 0 && !has_memory)
        slurm_say(job->s, "error: Memory specification can not be satisfied");
    if ((all > 0 && !has_memory) || n->takes_all_memory)
        return error_set(err, -EINVAL, NO_SUCH_NODES);
    job->nodes = count > 0 ? job->nodes : first;
    slurm_say(job->s, "warning: the job waits until the cluster has enough agents of that size");
    return 0;
}

static int choose_size(struct job *job, struct error *err)
{
    const struct slurm_needs *n = job->needs;
    const struct slurm_options *o = &job->s->options;
    int64_t hosts = (int64_t)n->hosts.count;
    job->nodes = n->nodes > 0                      ? n->nodes
                 : hosts > 0                       ? hosts
                 : n->tasks > 0 && n->per_node > 0 ? divide_up(n->tasks, n->per_node)
                                                   : 1;
    if (hosts > 0 && job->nodes > hosts)
        return error_set(err, -EINVAL, "--nodelist has to name all of the job's nodes");
    if (n->tasks > 0 && job->nodes > n->tasks) {
        slurm_say(job->s,
                  "warning: can't run %" PRId64 " processes on %" PRId64
                  " nodes, setting nnodes to %" PRId64,
                  n->tasks, job->nodes, n->tasks);
        job->nodes = n->tasks;
    }
    job->tasks = n->tasks > 0 ? n->tasks : job->nodes * (n->per_node > 0 ? n->per_node : 1);
    if (job->nodes > NODES_MAX || job->tasks > SLURM_TASKS_MAX)
        return error_set(err, -EINVAL, "A job has at most %d nodes and %d tasks", NODES_MAX,
                         SLURM_TASKS_MAX);
    if (n->per_node > 0 && job->tasks > job->nodes * n->per_node)
        return error_set(err, -EINVAL, "More tasks than --nodes and --ntasks-per-node allow");
    size_nodes(job, 0);
    // The list of a large cluster's agents is long, so small jobs go without it.
    bool is_small = job->nodes * job->cpus == 1 && job->gpus + hosts == 0 && job->memory > 0 &&
                    job->memory <= SLURM_MEM_PER_CPU_MB && !slurm_has(o, "exclusive") &&
                    !slurm_has(o, "constraint") && strcmp(job->partition, SLURM_PARTITION) == 0;
    return is_small ? 0 : fit_to_agents(job, n->nodes + n->per_node + hosts == 0, err);
}

// ---- when it runs ----

static int put_array(struct job *job, struct words *spec, struct error *err)
{
    const char *text = slurm_option(&job->s->options, "array");
    if (text == NULL)
        return 0;
    size_t size = strcspn(text, "%");
    const char *list = arena_strndup(job->s->arena, text, size);
    struct slurm_indices indices;
    int64_t limit = 0;
    if (!slurm_parse_indices(list, 0, &indices) ||
        (text[size] == '%' && !slurm_parse_number(text + size + 1, &limit)))
        return error_set(err, -EINVAL, "Invalid job array specification");
    set_text(job, job->definition, "array", list);
    set_number(job, job->definition, "maxRunning", limit);
    words_add(spec, "array=1");
    words_putf(&job->variables, "SLURM_ARRAY_TASK_MIN=%" PRId64, indices.min);
    words_putf(&job->variables, "SLURM_ARRAY_TASK_MAX=%" PRId64, indices.max);
    words_putf(&job->variables, "SLURM_ARRAY_TASK_STEP=%" PRId64, indices.step);
    return 0;
}

static int put_dependency(struct job *job, struct error *err)
{
    struct slurm *s = job->s;
    const char *text = slurm_option(&s->options, "dependency");
    const char *kills = slurm_option(&s->options, "kill-on-invalid-dep");
    if (kills != NULL && strcasecmp(kills, "yes") != 0 && strcasecmp(kills, "no") != 0)
        return slurm_option_refuse(&s->options, "kill-on-invalid-dep", err);
    set_text(job, job->definition, "ifImpossible",
             text_is_equal_nocase(kills, "yes") ? "cancel" : "wait");
    int r = text != NULL ? slurm_parse_dependency(s->arena, text, job->definition, err) : 0;
    // A number may be that of an element.
    JSON_TREE_FOREACH (json_tree_get(job->definition, "after"), one) {
        struct json_tree *run;
        int64_t number = json_tree_integer(one, "run");
        r = r == 0 ? slurm_get_run(s, number, &run, err) : r;
        if (r != 0)
            return r != CLI_ERROR_NOT_FOUND
                       ? r
                       : error_set(err, r, "Job dependency problem: no job %" PRId64, number);
        const struct json_tree *element = json_tree_get(run, "elements")->first;
        if (json_tree_integer(run, "number") != number && element != NULL) {
            set_number(job, one, "run", json_tree_integer(run, "number"));
            json_tree_set(one, "index",
                          json_tree_new_integer(s->arena, json_tree_integer(element, "index")));
        }
    }
    return r;
}

// ---- what it finds ----

// A job that submits a job must not pass on the description of itself.
static struct words export_variables(struct slurm *s)
{
    static const char *const kept[] = {"SLURM_CONF=", "SLURM_TIME_FORMAT=", "SLURM_MPI_TYPE="};
    struct words own = {.arena = s->arena};
    bool is_in_job = words_get(&s->environment, SLURM_NODES) != NULL;
    WORDS_FOREACH (&s->environment, pair) {
        bool is_dropped = (is_in_job && text_starts_with(pair, "SLURM_")) ||
                          text_starts_with(pair, "MESOS_JOB_") ||
                          text_starts_with(pair, "CUDA_VISIBLE_DEVICES=");
        for (size_t i = 0; i < ARRAY_COUNT(kept); i++)
            is_dropped = is_dropped && !text_starts_with(pair, kept[i]);
        if (!is_dropped && !cli_app_withholds(&s->cli, pair))
            words_add(&own, pair);
    }
    return slurm_export(slurm_option(&s->options, "export"), &own);
}

// "localhost" means nothing on an agent, so ask the master what others call it.
static int put_master(struct job *job, struct error *err)
{
    struct cli *cli = &job->s->cli;
    Mesos__V1__Master__Response *answer;
    if (cli->flags[0] != NULL)
        return 0;
    bool is_local =
        text_starts_with(cli->master, "localhost") || text_starts_with(cli->master, "127.");
    if (!is_local || strcmp(cli->master_source, CLI_FROM_ROSTER) == 0) {
        words_putf(&job->variables, SLURM_MASTER "=%s", cli->master);
        return 0;
    }
    int r = slurm_ask(job->s, "/v1/runs?id=0", NULL, NULL, err);
    if (r == 0)
        r = cli_master_call(cli, MASTER_CALL(GET_MASTER), &answer, err);
    const Mesos__V1__MasterInfo *info =
        r == 0 && answer->get_master != NULL ? answer->get_master->master_info : NULL;
    // An agent's own setting is better than the default, because it knows all masters.
    if (info != NULL && info->address != NULL && info->address->ip != NULL)
        words_putf(&job->variables, "%s=%s:%d",
                   strcmp(cli->master_source, "the default") == 0 ? SLURM_MASTER : "MESOS_MASTER",
                   info->address->ip, info->address->port);
    return r;
}

static void put_variables(struct job *job, const char *name, const char *here)
{
    const struct slurm_needs *n = job->needs;
    struct words *v = &job->variables;
    size_t count = (size_t)job->nodes;
    int64_t *tasks = arena_calloc(v->arena, 2 * count, sizeof(*tasks)), *cpus = tasks + count;
    for (size_t i = 0; i < count; i++) {
        tasks[i] = slurm_tasks_of_node(job->tasks, count, i);
        cpus[i] = job->cpus;
    }
    char host[HOST_NAME_MAX + 1] = "";
    gethostname(host, sizeof(host) - 1);
    const char *const texts[][2] = {
        {"SLURM_JOB_NAME", name},
        {"SLURM_JOB_USER", job->s->user},
        {"SLURM_JOB_PARTITION", job->partition},
        {"SLURM_JOB_ACCOUNT", slurm_option(&job->s->options, "account")},
        {"SLURM_JOB_DEPENDENCY", slurm_option(&job->s->options, "dependency")},
        {"SLURM_OPEN_MODE", n->appends ? "a" : NULL},
        {"SLURM_CLUSTER_NAME", SLURM_CLUSTER},
        {"SLURM_SUBMIT_DIR", here},
        {"SLURM_SUBMIT_HOST", host},
        {"SLURM_TASKS_PER_NODE", slurm_text_counts(v->arena, tasks, count)},
        {"SLURM_JOB_CPUS_PER_NODE", slurm_text_counts(v->arena, cpus, count)},
        {"SLURM_NODEID", "0"},
        {"SLURM_PROCID", "0"},
        {"SLURM_LOCALID", "0"},
        {"SLURM_GTIDS", "0"},
        {"ENVIRONMENT", "BATCH"},
        {"TMPDIR", words_get(v, "TMPDIR") == NULL ? "/tmp" : NULL},
    };
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++)
        if (texts[i][1] != NULL)
            words_putf(v, "%s=%s", texts[i][0], texts[i][1]);
    bool is_per_node = n->memory > 0 || n->takes_all_memory;
    int64_t named_tasks = n->tasks + n->per_node > 0 ? job->tasks : 0;
    const struct {
        const char *name;
        int64_t value;
    } numbers[] = {
        {SLURM_TASKS, job->tasks},
        {"SLURM_JOB_NUM_NODES", job->nodes},
        {"SLURM_NNODES", job->nodes},
        {"SLURM_NTASKS", named_tasks},
        {"SLURM_NPROCS", named_tasks},
        {"SLURM_NTASKS_PER_NODE", n->per_node},
        {"SLURM_CPUS_PER_TASK", n->cpus_per_task},
        {"SLURM_MEM_PER_NODE", is_per_node ? job->memory : 0},
        {"SLURM_MEM_PER_CPU", is_per_node ? 0 : job->memory / job->cpus},
        {"SLURM_GPUS_ON_NODE", job->gpus},
    };
    for (size_t i = 0; i < ARRAY_COUNT(numbers); i++)
        if (numbers[i].value > 0)
            words_putf(v, "%s=%" PRId64, numbers[i].name, numbers[i].value);
}

static int put_spec(struct job *job, struct words *spec, struct error *err)
{
    struct arena *arena = job->s->arena;
    const struct slurm_needs *n = job->needs;
    mode_t mask = umask(0);
    umask(mask);
    words_addf(spec, "umask=%u", (unsigned)mask);
    words_addf(spec, "cpus=%" PRId64, job->cpus);
    if (n->signal != 0 && n->limit > 0) {
        words_addf(spec, "signal=%d", n->signal);
        words_addf(spec, "signal_to=%d", n->signal_to);
        // At once it would meet a job that cannot yet catch it.
        words_addf(spec, "signal_after=%" PRId64,
                   n->limit > n->signal_before ? n->limit - n->signal_before : n->limit / 2);
    }
    WORDS_FOREACH (&job->variables, pair)
        words_addf(spec, "env=%s", pair);
    AUTO_BUF struct buf packed = BUF_INIT;
    AUTO_BUF struct buf text = BUF_INIT;
    words_pack(spec, &packed);
    if (packed.size > SPEC_SIZE_MAX)
        return error_set(err, -E2BIG,
                         "The script and the variables have %zu bytes; the limit is %d",
                         packed.size, SPEC_SIZE_MAX);
    base64_encode(packed.data, packed.size, &text);
    struct json_tree *env = add_member(job, job->run, "env", JSON_TREE_OBJECT);
    for (size_t at = 0; at < text.size; at += SLURM_SPEC_PART_SIZE)
        set_text(
            job, env, arena_printf(arena, SLURM_SPEC "%zu", at / SLURM_SPEC_PART_SIZE),
            arena_strndup(arena, text.data + at, strnlen(text.data + at, SLURM_SPEC_PART_SIZE)));
    set_text(job, env, "MESOS_SIGTERM_TO", "first");
    set_text(job, env, "MESOS_GRACE_AT_LIMIT", "1");
    set_text(job, env, "TZ", words_get(&job->s->environment, "TZ"));
    return 0;
}

static void put_run(struct job *job, const char *name, const struct words *spec)
{
    static const char *const notes[] = {"account",    "comment",    "qos",       "wckey",
                                        "dependency", "constraint", "partition", "cpus-per-task"};
    struct slurm *s = job->s;
    AUTO_FREE char *folder = path_own_directory();
    json_tree_add(add_member(job, job->run, "args", JSON_TREE_ARRAY),
                  json_tree_new(s->arena, JSON_TREE_TEXT,
                                arena_printf(s->arena, "%s/mesos-slurm-node", folder)));
    set_text(job, job->run, "user", s->user);
    set_number(job, job->run, "cpus", job->cpus);
    set_number(job, job->run, "mem", job->memory);
    set_number(job, job->run, "gpus", job->gpus);
    set_number(job, job->run, "disk", job->needs->disk);
    set_number(job, job->run, "maxCompletionTime", job->needs->limit);
    set_number(job, job->run, "taskKillGracePeriodSeconds", SLURM_KILL_WAIT_S);
    put_placement(job);
    set_text(job, job->definition, "name", cli_clean(s->arena, name));
    set_number(job, job->definition, "nodes", job->nodes);
    set_number(job, job->definition, "ports", job->nodes > 1);
    set_text(job, job->definition, "endsWith", "first");
    json_tree_set(job->definition, "hold",
                  json_tree_new_bool(s->arena, slurm_has(&s->options, "hold")));
    for (size_t i = 0; i < ARRAY_COUNT(notes); i++)
        set_label(job, notes[i], slurm_option(&s->options, notes[i]));
    set_label(job, "tasks", arena_printf(s->arena, "%" PRId64, job->tasks));
    set_label(job, "chdir", words_get(spec, "cwd"));
    set_label(job, "stdout", words_get(spec, "out"));
    set_label(job, "stderr", words_get(spec, "err"));
    if (slurm_has(&s->options, "no-requeue") || words_get(spec, "srun") != NULL)
        set_label(job, "no-requeue", "1");
}

int slurm_submit(struct slurm *s, const struct slurm_needs *needs, const char *name,
                 const char *command, struct words *spec, int64_t *ret_number, struct error *err)
{
    // The service decides whether the job gets the password. This waits for it, and starts TLS.
    bool has_login = words_get(&s->environment, CLI_SERVICE_VARIABLE) != NULL;
    int r = has_login ? slurm_ask(s, "/v1/runs?id=0", NULL, NULL, err) : 0;
    if (r != 0)
        return r;
    const struct slurm_options *o = &s->options;
    const char *partition = slurm_option(o, "partition");
    struct job job = {.s = s,
                      .needs = needs,
                      .definition = json_tree_new(s->arena, JSON_TREE_OBJECT, NULL),
                      .variables = export_variables(s),
                      .partition =
                          partition != NULL && partition[0] != '\0' ? partition : SLURM_PARTITION};
    job.run = add_member(&job, job.definition, "run", JSON_TREE_OBJECT);
    job.labels = add_member(&job, job.definition, "labels", JSON_TREE_OBJECT);
    name = slurm_has(o, "job-name") ? slurm_option(o, "job-name") : name;
    AUTO_FREE char *here = getcwd(NULL, 0);
    if (here == NULL)
        return error_errno(err, -errno, "getcwd failed");
    if (words_get(spec, "cwd") == NULL)
        words_addf(spec, "cwd=%s", here);
    r = put_array(&job, spec, err);
    if (r == 0)
        r = put_dependency(&job, err);
    if (r == 0)
        r = choose_size(&job, err);
    if (r == 0)
        r = put_master(&job, err);
    if (r != 0)
        return r;
    put_variables(&job, name, here);
    put_run(&job, name, spec);
    set_label(&job, "command", command);
    struct json_tree *answer;
    r = put_spec(&job, spec, err);
    if (r == 0)
        r = slurm_ask(s, "/v1/runs", job.definition, &answer, err);
    if (r == 0)
        *ret_number = json_tree_integer(answer, "number");
    return r;
}
