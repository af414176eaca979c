// SPDX-License-Identifier: Apache-2.0
//
// Turns the options of sbatch, salloc or srun into a run of the service, whose task is
// mesos-slurm-node.

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/base64.h"
#include "base/codes.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/utf8.h"
#include "model/gpu_variables.h"
#include "model/preemption.h"
#include "model/task_wishes.h"
#include "net/launch_ports.h"
#include "remote/cli_definition.h"
#include "remote/cli_membership.h"
#include "remote/cli_service.h"
#include "slurm/container.h"
#include "slurm/pmi.h"
#include "slurm/submit.h"

#define NO_SUCH_NODES "Requested node configuration is not available"
enum { SPEC_SIZE_MAX = 560 * 1000 }; // the service's limit, before base64

struct job {
    struct slurm *s;
    const struct slurm_needs *needs;
    struct json_tree *definition, *run, *labels;
    struct words variables;
    const char *partition;
    struct slurm_size size;
    struct slurm_node *nodes; // those that it may use; a small job goes without the list
    size_t node_count;
    size_t all_count; // of `nodes`, before the job has chosen
    bool has_nodes;   // they were fetched
    bool has_warned;  // that it has to wait for nodes
};

// An empty value is none, as where a script has `--account=$ACCOUNT`.
static const char *filled(const struct job *job, const char *option)
{
    const char *value = slurm_option(&job->s->options, option);
    return value != NULL && value[0] != '\0' ? value : NULL;
}

// ---- the definition ----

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
    if (job->needs->gpu_type != NULL && job->size.gpus > 0 &&
        !text_is_equal(node->gpu_type, job->needs->gpu_type))
        return false;
    return has_any(&node->partitions, &partitions) &&
           !words_has(&job->needs->excluded, node->name) &&
           (job->needs->hosts.count == 0 || words_has(&job->needs->hosts, node->name));
}

static void add_constraint(struct job *job, struct json_tree *list, const char *attribute,
                           const char *operator, const struct words *choices)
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
    if (job->s->partitions == NULL && !words_has(&partitions, SLURM_PARTITION))
        add_constraint(job, list, "partition", "LIKE", &partitions);
    WORDS_FOREACH (&features, feature) {
        struct words choices = words_split(job->s->arena, feature, '|');
        add_constraint(job, list, "features", "LIKE", &choices);
    }
    add_constraint(job, list, "hostname", "LIKE", &job->needs->hosts);
    add_constraint(job, list, "hostname", "UNLIKE", &job->needs->excluded);
    add_constraint(job, list, "hostname", "UNLIKE", &job->size.too_large);
}

// ---- its size ----

// A cluster without any GPUs may still get them.
static int check_gpu_type(const struct job *job, const struct slurm_node *nodes, size_t count,
                          struct error *err)
{
    struct words types = {.arena = job->s->arena};
    bool has_gpus = false;
    for (size_t i = 0; i < count; i++) {
        has_gpus = has_gpus || nodes[i].gpus > 0;
        if (nodes[i].gpu_type != NULL && !words_has(&types, nodes[i].gpu_type))
            words_add(&types, nodes[i].gpu_type);
    }
    const char *wanted = job->size.gpus > 0 ? job->needs->gpu_type : NULL;
    if (wanted == NULL || !has_gpus || words_has(&types, wanted))
        return 0;
    return error_set(err, -EINVAL, NO_SUCH_NODES ": no agent has GPUs of the type '%s'. %s%s",
                     wanted,
                     types.count > 0 ? "There are: " : "Its attribute gpu_type would name it",
                     words_join(&types, ", "));
}

static int check_names(const struct job *job, const struct slurm_node *nodes, size_t count,
                       struct error *err)
{
    struct words partitions = words_split(job->s->arena, job->partition, ',');
    struct words known = slurm_list_partitions(job->s, nodes, count);
    WORDS_FOREACH (&partitions, name) {
        if (!words_has(&known, name)) {
            slurm_say(job->s, "error: invalid partition specified: %s", name);
            return error_set(err, -EINVAL, "Invalid partition name specified");
        }
    }
    return check_gpu_type(job, nodes, count, err);
}

// Too little memory is an error, as in Slurm. So is a size that must be taken from an unknown node.
// For anything else the job waits.
static int judge_misfit(struct job *job, bool has_agents, struct error *err)
{
    const struct slurm_needs *n = job->needs;
    bool has_memory =
        job->s->has_partial_nodes || slurm_may_have_memory(n, job->nodes, job->node_count);
    if (job->node_count > 0 && !has_memory)
        slurm_say(job->s, "error: Memory specification can not be satisfied");
    bool lacks_size =
        n->is_exclusive && slurm_needs_unknown_node(&job->size, job->nodes, job->node_count);
    if (lacks_size)
        slurm_say(job->s, "error: --exclusive needs the size of a node, so submit the job when a "
                          "node for it is up");
    const char *reservation = filled(job, "reservation");
    bool is_refused = (has_agents && !has_memory) || n->takes_all_memory || lacks_size ||
                      slurm_has(&job->s->options, "test-only");
    if (is_refused && reservation != NULL)
        return error_set(err, -EINVAL, NO_SUCH_NODES " in the reservation %s", reservation);
    if (is_refused)
        return error_set(err, -EINVAL, NO_SUCH_NODES);
    if (reservation != NULL)
        slurm_say(job->s,
                  "warning: the job waits until the reservation %s has enough nodes of that size",
                  reservation);
    else
        slurm_say(job->s,
                  "warning: the job waits until the cluster has enough agents of that size");
    job->has_warned = true;
    return 0;
}

// Leaves the list empty without a reservation. The service refuses one that does not exist.
static int find_reserved(struct job *job, struct words *hosts, struct error *err)
{
    if (filled(job, "reservation") == NULL)
        return 0;
    struct json_tree *answer;
    int r = slurm_ask(job->s, "/v1/queue/reservations", NULL, &answer, err);
    if (r != 0)
        return r;
    JSON_TREE_FOREACH (json_tree_get(answer, "reservations"), one)
        if (strcmp(json_tree_text(one, "name"), filled(job, "reservation")) == 0)
            JSON_TREE_FOREACH (json_tree_get(one, "hosts"), host)
                words_add(hosts, host->text);
    return 0;
}

static int get_nodes(struct job *job, struct error *err)
{
    int r = job->has_nodes ? 0 : slurm_get_nodes(job->s, &job->nodes, &job->all_count, err);
    job->has_nodes = r == 0;
    if (filled(job, "partition") == NULL)
        job->partition = slurm_default_partition(job->s);
    return r;
}

// Replaces the words of --nodelist and --exclude by the nodes' names.
static int resolve_names(struct job *job, struct error *err)
{
    struct slurm *s = job->s;
    if (job->needs->hosts.count + job->needs->excluded.count == 0)
        return 0;
    struct slurm_needs *n = arena_dup(s->arena, job->needs, sizeof(*n));
    const char *unknown = NULL, *unknown_excluded = NULL;
    job->needs = n;
    int r = get_nodes(job, err);
    if (r == 0)
        r = slurm_resolve_nodes(job->nodes, job->all_count, &n->hosts, &unknown, err);
    if (r == 0)
        r = slurm_resolve_nodes(job->nodes, job->all_count, &n->excluded, &unknown_excluded, err);
    if (r != 0 || s->has_partial_nodes)
        return r;
    if (unknown != NULL)
        return error_set(err, -EINVAL, "Invalid node name specified: %s", unknown);
    // Scripts go on avoiding a node after it was removed.
    if (unknown_excluded != NULL)
        slurm_say(s, "warning: --exclude names %s, which sinfo does not list now",
                  unknown_excluded);
    return 0;
}

// Looks at the agents, for the sizes that depend on them and for jobs that no agent could run.
static int fit_to_agents(struct job *job, struct error *err)
{
    struct words reserved = {.arena = job->s->arena};
    int r = get_nodes(job, err);
    size_t all = job->all_count;
    if (r == 0 && !job->s->has_partial_nodes)
        r = check_names(job, job->nodes, all, err);
    if (r == 0)
        r = find_reserved(job, &reserved, err);

    if (r != 0)
        return r;
    bool has_agents = false; // of the kind that the job needs
    for (size_t i = 0; i < all; i++) {
        has_agents = has_agents || job->needs->gpu_type == NULL || job->nodes[i].gpus > 0;
        if (reserved.count > 0 && !slurm_lists_node(&reserved, &job->nodes[i]))
            continue;
        if (is_eligible(job, &job->nodes[i]))
            job->nodes[job->node_count++] = job->nodes[i];
    }
    enum slurm_fit fit = slurm_size_fit(job->needs, job->nodes, job->node_count, &job->size);
    if (fit == SLURM_MISFITS)
        return judge_misfit(job, has_agents, err);
    if (fit == SLURM_FITS_BESIDE_APPS && job->needs->is_exclusive)
        slurm_say(job->s,
                  "warning: apps hold a part of the cluster, so the job takes %" PRId64
                  " CPUs on each node",
                  job->size.cpus);
    if (fit == SLURM_FITS_UNLIKE_NODES)
        slurm_say(job->s, "warning: the nodes differ, so the job takes %" PRId64 " CPUs on each",
                  job->size.cpus);
    if (fit == SLURM_FITS_WITHOUT_APPS) {
        slurm_say(job->s, "warning: the job waits, since apps leave it too few nodes of that size. "
                          "`mesos node list` shows what is in use");
        job->has_warned = true;
    }
    if (fit == SLURM_FITS_LATER) {
        slurm_say(job->s, "warning: the job waits for nodes that are down or drained");
        job->has_warned = true;
    }
    return 0;
}

// The list of a large cluster's agents is long, so small jobs go without it.
static bool is_small(const struct job *job)
{
    const struct slurm_size *size = &job->size;
    const struct slurm_needs *n = job->needs;
    if (size->nodes * size->cpus > 1 || size->gpus > 0 || n->is_exclusive)
        return false;
    if (size->memory == 0 || size->memory > SLURM_MEM_PER_CPU_MB)
        return false;
    if (n->hosts.count + n->excluded.count > 0 || slurm_has(&job->s->options, "constraint"))
        return false;
    return filled(job, "partition") == NULL && !slurm_has(&job->s->options, "test-only");
}

static int choose_size(struct job *job, struct error *err)
{
    const struct slurm_needs *n = job->needs;
    int r = slurm_size_make(job->s->arena, n, &job->size, err);
    if (r != 0)
        return r;
    int64_t nodes = n->nodes > 0 ? n->nodes : (int64_t)n->hosts.count;
    if (job->size.nodes < nodes)
        slurm_say(job->s,
                  "warning: can't run %" PRId64 " processes on %" PRId64
                  " nodes, setting nnodes to %" PRId64,
                  job->size.tasks, nodes, job->size.nodes);
    if (n->cpus_per_gpu > 0 && job->size.gpus == 0)
        slurm_say(job->s, "warning: --cpus-per-gpu has no effect on a job without GPUs");
    return is_small(job) ? 0 : fit_to_agents(job, err);
}

// ---- when it runs ----

static int put_array(struct job *job, struct words *spec, struct error *err)
{
    const char *given = slurm_option(&job->s->options, "array");
    if (given == NULL)
        return 0;
    // People copy "[0-4%2]" from squeue.
    char *text = arena_strdup(job->s->arena, given + (given[0] == '['));
    char *closing = given[0] == '[' ? strchr(text, ']') : NULL;
    if (closing != NULL)
        memmove(closing, closing + 1, strlen(closing));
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
    return r != 0 ? r : slurm_resolve_conditions(s, job->definition, err);
}

// ---- what it finds ----

struct words slurm_without_job(const struct slurm *s, bool gets_gpus)
{
    static const char *const kept[] = {"SLURM_CONF=", "SLURM_TIME_FORMAT=", "SLURM_MPI_TYPE="};
    static const char *const always[] = {
        "MESOS_JOB_",         "CUDA_VISIBLE_DEVICES=", SLURM_KEY,     SLURM_NODES "=",
        SLURM_HOSTS "=",      SLURM_PARENT "=",        SLURM_DEVICES, SLURM_OWN_JOB "=",
        SLURM_NODE_NAMES "=", CONTAINER_OUTSIDE "="};
    struct words own = {.arena = s->arena};
    bool is_in_job = words_get(&s->environment, SLURM_TASKS) != NULL;
    bool drops_gpus = gets_gpus || words_get(&s->environment, GPUS_VARIABLE) != NULL;
    WORDS_FOREACH (&s->environment, pair) {
        bool is_dropped = is_in_job && text_starts_with(pair, "SLURM_");
        is_dropped = is_dropped || (drops_gpus && variable_names_gpus(pair));
        for (size_t i = 0; i < ARRAY_COUNT(always); i++)
            is_dropped = is_dropped || text_starts_with(pair, always[i]);
        for (size_t i = 0; i < ARRAY_COUNT(kept); i++)
            is_dropped = is_dropped && !text_starts_with(pair, kept[i]);
        if (!is_dropped)
            words_add(&own, pair);
    }
    pmi_relay_remove_variables(&own);
    return own;
}

// --export-file: a path, or the number of an open file.
static int read_exported(struct job *job, const char *path, struct error *err)
{
    int64_t fd;
    AUTO_FREE char *data = NULL;
    size_t size;
    if (slurm_parse_number(path, &fd))
        path = arena_printf(job->s->arena, "/dev/fd/%" PRId64, fd);
    int r = file_read(path, SPEC_SIZE_MAX, &data, &size, err);
    if (r < 0)
        return error_wrap(err, r, "--export-file");
    struct words pairs = words_unpack(job->s->arena, data, size);
    WORDS_FOREACH (&pairs, pair)
        if (strchr(pair, '=') != NULL)
            words_put(&job->variables, pair);
    return 0;
}

// The job has its size. The variables that it has already stay.
static int export_variables(struct job *job, struct error *err)
{
    struct slurm *s = job->s;
    struct words all = slurm_without_job(s, job->size.gpus > 0), own = {.arena = s->arena};
    WORDS_FOREACH (&all, pair)
        if (!cli_app_withholds(&s->cli, pair))
            words_add(&own, pair);
    const char *path = slurm_option(&s->options, "export-file");
    const char *wanted = slurm_option(&s->options, "export");
    // Each srun under salloc brings its own variables.
    bool needs_none = path != NULL || strcmp(s->options.command, "salloc") == 0;
    const struct words former = job->variables;
    job->variables = slurm_export(wanted == NULL && needs_none ? "NONE" : wanted, &own);
    int r = path != NULL ? read_exported(job, path, err) : 0;
    WORDS_FOREACH (&former, pair)
        words_put(&job->variables, pair);
    return r;
}

// "localhost" means nothing on an agent, so ask the master what others call it.
static int put_master(struct job *job, struct error *err)
{
    struct cli *cli = &job->s->cli;
    Mesos__V1__Master__Response *answer;
    if (cli->service != NULL)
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
                   strcmp(cli->master_source, CLI_FROM_DEFAULT) == 0 ? SLURM_MASTER
                                                                     : "MESOS_MASTER",
                   info->address->ip, info->address->port);
    return r;
}

// mpirun takes SLURM_TASKS_PER_NODE for its slots. Without a number of tasks, these fill the CPUs.
static void put_sizes(struct job *job)
{
    const struct slurm_needs *n = job->needs;
    const struct slurm_size *size = &job->size;
    struct words *v = &job->variables;
    bool names_tasks = n->tasks + n->per_node + n->tasks_per_gpu + n->gpus * n->gpus_per_task > 0;
    size_t count = (size_t)size->nodes;
    int64_t *tasks = arena_calloc(v->arena, 2 * count, sizeof(*tasks)), *cpus = tasks + count;
    for (size_t i = 0; i < count; i++) {
        tasks[i] = names_tasks ? slurm_tasks_of_node(size->tasks, count, i)
                               : size->cpus / (n->cpus_per_task > 0 ? n->cpus_per_task : 1);
        cpus[i] = size->cpus;
    }
    words_putf(v, "SLURM_TASKS_PER_NODE=%s", slurm_text_counts(v->arena, tasks, count));
    words_putf(v, "SLURM_JOB_CPUS_PER_NODE=%s", slurm_text_counts(v->arena, cpus, count));
    bool is_per_node = n->memory > 0 || n->takes_all_memory;
    const struct {
        const char *name;
        int64_t value;
    } numbers[] = {
        {SLURM_TASKS, size->tasks},
        {"SLURM_JOB_NUM_NODES", size->nodes},
        {"SLURM_NNODES", size->nodes},
        {"SLURM_NTASKS", names_tasks ? size->tasks : 0},
        {"SLURM_NPROCS", names_tasks ? size->tasks : 0},
        {"SLURM_NTASKS_PER_NODE", n->per_node},
        {"SLURM_NTASKS_PER_GPU", n->tasks_per_gpu},
        {"SLURM_CPUS_PER_TASK", n->cpus_per_task},
        {"SLURM_CPUS_PER_GPU", n->cpus_per_gpu},
        {"SLURM_MEM_PER_NODE", is_per_node ? size->memory : 0},
        {"SLURM_MEM_PER_CPU", is_per_node || n->memory_per_gpu > 0 ? 0 : size->memory / size->cpus},
        {"SLURM_MEM_PER_GPU", n->memory_per_gpu},
        {"SLURM_GPUS_ON_NODE", size->gpus},
        {"SLURM_OVERCOMMIT", n->overcommits},
    };
    words_remove(v, "SLURM_GPUS_ON_NODE"); // the nodes go by it
    for (size_t i = 0; i < ARRAY_COUNT(numbers); i++)
        if (numbers[i].value > 0)
            words_putf(v, "%s=%" PRId64, numbers[i].name, numbers[i].value);
}

void slurm_put_task_variables(const struct slurm *s, const struct slurm_needs *n, struct words *v)
{
    struct words resources = {.arena = s->arena};
    if (words_get_number(v, "SLURM_CPUS_PER_TASK") > 0)
        words_addf(&resources, "cpu=%s", words_get(v, "SLURM_CPUS_PER_TASK"));
    if (n->gpus_per_task > 0)
        words_addf(&resources, "gres/%s=%" PRId64,
                   n->gpu_type != NULL ? arena_printf(s->arena, "gpu:%s", n->gpu_type) : "gpu",
                   n->gpus_per_task);
    words_remove(v, "SLURM_TRES_PER_TASK");
    words_remove(v, "SLURM_TRES_BIND");
    if (resources.count > 0)
        words_addf(v, "SLURM_TRES_PER_TASK=%s", words_join(&resources, ","));
    if (n->gpus_per_task > 0 && !slurm_has(&s->options, "gpu-bind"))
        words_addf(v, "SLURM_TRES_BIND=gres/gpu:per_task:%" PRId64, n->gpus_per_task);
    words_putf(v, "SLURM_PRIO_PROCESS=%d", getpriority(PRIO_PROCESS, 0));
}

static void put_variables(struct job *job, const char *name, const char *here)
{
    const struct slurm_needs *n = job->needs;
    struct words *v = &job->variables;
    char host[HOST_NAME_MAX + 1] = "";
    gethostname(host, sizeof(host) - 1);
    const char *const texts[][2] = {
        {"SLURM_JOB_NAME", name},
        {"SLURM_JOB_USER", job->s->user},
        {"SLURM_JOB_PARTITION", job->partition},
        {"SLURM_JOB_ACCOUNT", filled(job, "account")},
        {"SLURM_JOB_QOS", filled(job, "qos") != NULL ? filled(job, "qos") : "normal"},
        {"SLURM_JOB_RESERVATION", filled(job, "reservation")},
        {"SLURM_JOB_DEPENDENCY", filled(job, "dependency")},
        {"SLURM_GPUS", filled(job, "gpus")},
        {"SLURM_GPUS_PER_NODE", filled(job, "gpus-per-node")},
        {"SLURM_GPUS_PER_SOCKET", filled(job, "gpus-per-socket")},
        {"SLURM_GPUS_PER_TASK", n->gpus_per_task > 0 ? filled(job, "gpus-per-task") : NULL},
        {SLURM_GPU_TYPE, job->size.gpus > 0 ? n->gpu_type : NULL},
        {"SLURM_GPU_BIND",
         words_has(&n->hints, "gpu-bind=closest") ? "none" : filled(job, "gpu-bind")},
        {"SLURM_OPEN_MODE", n->appends ? "a" : NULL},
        {"SLURM_CLUSTER_NAME", SLURM_CLUSTER},
        {"SLURM_SUBMIT_DIR", here},
        {"SLURM_SUBMIT_HOST", host},
        {"SLURM_NODEID", "0"},
        {"SLURM_PROCID", "0"},
        {"SLURM_LOCALID", "0"},
        {"SLURM_GTIDS", "0"},
        {"ENVIRONMENT", strcmp(job->s->options.command, "sbatch") == 0 ? "BATCH" : NULL},
        {"TMPDIR", words_get(v, "TMPDIR") == NULL ? "/tmp" : NULL},
    };
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++)
        if (texts[i][1] != NULL)
            words_putf(v, "%s=%s", texts[i][0], texts[i][1]);
    put_sizes(job);
    slurm_put_task_variables(job->s, n, v);
}

// Appends the command line to the packed spec, if there is room. The line may hold secrets, so it
// is in the spec and not in a label, which others can read.
static void pack_command_line(const struct slurm *s, struct buf *packed)
{
    enum { LINE_SIZE_MAX = 4096 };
    AUTO_BUF struct buf line = BUF_INIT;
    buf_puts(&line, s->options.command);
    for (const char *const *arg = s->args; *arg != NULL; arg++)
        buf_printf(&line, " %s", *arg);
    size_t size = line.size > LINE_SIZE_MAX ? utf8_whole_size(line.data, LINE_SIZE_MAX) : line.size;
    const char *word =
        arena_printf(s->arena, "line=%.*s%s", (int)size, line.data, size < line.size ? "..." : "");
    if (packed->size + strlen(word) < SPEC_SIZE_MAX)
        buf_append(packed, word, strlen(word) + 1);
}

static int put_spec(struct job *job, struct words *spec, struct error *err)
{
    struct arena *arena = job->s->arena;
    const struct slurm_needs *n = job->needs;
    mode_t mask = umask(0);
    umask(mask);
    words_addf(spec, "umask=%u", (unsigned)mask);
    words_addf(spec, "cpus=%" PRId64, job->size.cpus);
    if (n->signal != 0) {
        words_addf(spec, "signal=%d", n->signal);
        words_addf(spec, "signal_to=%d", n->signal_to);
        words_addf(spec, "signal_before=%" PRId64, n->signal_before);
        // At once it would meet a job that cannot yet catch it.
        int64_t after = n->limit > n->signal_before ? n->limit - n->signal_before : n->limit / 2;
        words_addf(spec, "signal_after=%" PRId64, n->limit > 0 ? after : INT32_MAX);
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
    pack_command_line(job->s, &packed);
    base64_encode(packed.data, packed.size, &text);
    struct json_tree *env = add_member(job, job->run, "env", JSON_TREE_OBJECT);
    for (size_t at = 0; at < text.size; at += SLURM_SPEC_PART_SIZE)
        set_text(
            job, env, arena_printf(arena, SLURM_SPEC "%zu", at / SLURM_SPEC_PART_SIZE),
            arena_strndup(arena, text.data + at, strnlen(text.data + at, SLURM_SPEC_PART_SIZE)));
    set_text(job, env, "MESOS_SIGTERM_TO", "first");
    set_text(job, env, "MESOS_GRACE_AT_LIMIT", "1");
    static const char *const wishes[] = {TASK_DNS_VARIABLE, TASK_SHM_VARIABLE};
    for (size_t i = 0; i < ARRAY_COUNT(wishes); i++) {
        const char *own = words_get(&job->variables, wishes[i]); // salloc exports none
        set_text(job, env, wishes[i], own ? own : words_get(&job->s->environment, wishes[i]));
    }
    set_text(job, env, "TZ", words_get(&job->s->environment, "TZ"));
    return 0;
}

static bool may_have_name(const char *pattern)
{
    const char *percent = pattern != NULL ? strchr(pattern, '%') : NULL;
    return percent != NULL && strchr(percent, 'x') != NULL;
}

static void put_run(struct job *job, const char *name, const struct words *spec)
{
    static const char *const notes[] = {"account",    "comment",    "qos",       "wckey",
                                        "dependency", "constraint", "partition", "cpus-per-task",
                                        "nodelist",   "exclude",    "mail-type", "mail-user"};
    struct slurm *s = job->s;
    AUTO_FREE char *own = path_own_directory();
    const char *folder = getenv(CONTAINER_OUTSIDE) != NULL ? getenv(CONTAINER_OUTSIDE) : own;
    json_tree_add(add_member(job, job->run, "args", JSON_TREE_ARRAY),
                  json_tree_new(s->arena, JSON_TREE_TEXT,
                                arena_printf(s->arena, "%s/mesos-slurm-node", folder)));
    set_text(job, job->run, "user", s->user);
    set_number(job, job->run, "cpus", job->size.cpus);
    set_number(job, job->run, "mem", job->size.memory);
    set_number(job, job->run, "gpus", job->size.gpus);
    if (job->needs->gpu_share > 0 && job->size.gpus > 0)
        json_tree_set(
            job->definition, "gpuShare",
            json_tree_new(job->s->arena, JSON_TREE_NUMBER,
                          arena_printf(job->s->arena, "0.%03d", (int)job->needs->gpu_share)));
    set_number(job, job->run, "disk", job->needs->disk);
    set_number(job, job->run, "maxCompletionTime", job->needs->limit);
    set_number(job, job->run, "taskKillGracePeriodSeconds", SLURM_KILL_WAIT_S);
    put_placement(job);
    set_text(job, job->definition, "name", cli_clean(s->arena, name));
    set_number(job, job->definition, "nodes", job->size.nodes);
    set_number(job, job->definition, "ports", job->size.nodes > 1);
    set_text(job, job->definition, "endsWith", "first");
    json_tree_set(job->definition, "hold",
                  json_tree_new_bool(s->arena, slurm_has(&s->options, "hold")));
    for (size_t i = 0; i < ARRAY_COUNT(notes); i++)
        set_label(job, notes[i], slurm_option(&s->options, notes[i]));
    set_label(job, "tasks", arena_printf(s->arena, "%" PRId64, job->size.tasks));
    set_label(job, "chdir", words_get(spec, "cwd"));
    set_label(job, "stdout", words_get(spec, "out"));
    set_label(job, "stderr", words_get(spec, "err"));
    if (may_have_name(words_get(spec, "out")) || may_have_name(words_get(spec, "err")))
        set_label(job, "first-name", name); // its files keep that after an update
    if (job->needs->never_requeues || strcmp(s->options.command, "sbatch") != 0)
        set_label(job, "no-requeue", "1");
    if (job->needs->is_exclusive)
        set_label(job, "exclusive", "1");
}

static void put_place_in_queue(struct job *job)
{
    const struct slurm_needs *n = job->needs;
    set_text(job, job->definition, "account", filled(job, "account"));
    if (job->s->partitions != NULL)
        set_text(job, job->definition, "partition", filled(job, "partition"));
    set_text(job, job->definition, "reservation", filled(job, "reservation"));
    set_text(job, job->definition, "gpuType", job->size.gpus > 0 ? n->gpu_type : NULL);
    set_number(job, job->definition, "priority", n->priority);
    set_number(job, job->definition, "begin", n->begin > job->s->now ? n->begin * 1000 : 0);
    if (filled(job, "qos") != NULL && strcasecmp(filled(job, "qos"), QOS_SCAVENGER) == 0)
        set_text(job, job->definition, "qos", QOS_SCAVENGER);
    int64_t grace = n->signal_before + SLURM_PREEMPTION_TERM_S; // its partition may be preemptible
    if (n->signal != 0 && grace > SLURM_KILL_WAIT_S)
        set_number(job, job->definition, "yieldSeconds",
                   grace < PREEMPTION_GRACE_MAX_S ? grace : PREEMPTION_GRACE_MAX_S);
    if (n->requeues)
        json_tree_set(job->definition, "requeue", json_tree_new_bool(job->s->arena, true));
}

static int send_job(struct job *job, int64_t *ret_number, struct error *err)
{
    struct json_tree *answer = NULL;
    slurm_check_mail(job->s);
    int r = slurm_ask(job->s, "/v1/runs", job->definition, &answer, err);
    if (r != 0)
        return r;
    if (json_tree_has(answer, "warning") && !job->has_warned)
        slurm_say(job->s, "warning: %s", json_tree_text(answer, "warning"));
    *ret_number = json_tree_integer(answer, "number");
    return 0;
}

int slurm_submit(struct slurm *s, const struct slurm_needs *needs, const char *name,
                 const char *command, struct words *spec, int64_t *ret_number, struct error *err)
{
    // The service decides whether the job gets the password. This waits for it, and starts TLS.
    bool has_login = words_get(&s->environment, CLI_SERVICE_VARIABLE) != NULL;
    int r = has_login ? slurm_ask(s, "/v1/runs?id=0", NULL, NULL, err) : 0;
    if (r != 0)
        return r;
    struct job job = {
        .s = s, .needs = needs, .definition = json_tree_new(s->arena, JSON_TREE_OBJECT, NULL)};
    job.partition = filled(&job, "partition") != NULL ? filled(&job, "partition") : SLURM_PARTITION;
    job.run = add_member(&job, job.definition, "run", JSON_TREE_OBJECT);
    job.labels = add_member(&job, job.definition, "labels", JSON_TREE_OBJECT);
    name = filled(&job, "job-name") != NULL ? filled(&job, "job-name") : name;
    AUTO_FREE char *here = getcwd(NULL, 0);
    if (here == NULL)
        return error_errno(err, -errno, "getcwd failed");
    if (words_get(spec, "cwd") == NULL)
        words_addf(spec, "cwd=%s", here);
    job.variables.arena = s->arena;
    r = launch_ports_parse(slurm_launch_ports(s), &(struct launch_ports){0}, err);
    if (r == 0)
        r = put_array(&job, spec, err);
    if (r == 0)
        r = put_dependency(&job, err);
    struct words volumes = slurm_option_list(&s->options, "volume");
    for (size_t i = 0; i < volumes.count && r == 0; i++)
        r = cli_run_add_volume(s->arena, job.run, volumes.items[i], false, err);
    if (r == 0)
        r = resolve_names(&job, err);
    if (r == 0)
        r = choose_size(&job, err);
    if (r == 0 && job.size.nodes > 1)
        r = slurm_find_launch_ports(s, err);
    if (r == 0)
        r = export_variables(&job, err);
    if (r == 0)
        r = put_master(&job, err);
    if (r != 0)
        return r;
    words_addf(spec, "ports=%s", slurm_launch_ports(s));
    put_variables(&job, name, here);
    put_run(&job, name, spec);
    put_place_in_queue(&job);
    set_label(&job, "command", command);
    r = put_spec(&job, spec, err);
    if (r != 0)
        return r;
    *ret_number = 0;
    if (slurm_has(&s->options, "test-only"))
        return slurm_try(s, job.needs, &job.size, job.nodes, job.node_count, err);
    return send_job(&job, ret_number, err);
}
