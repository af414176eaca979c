// SPDX-License-Identifier: Apache-2.0
//
// How many nodes a job takes, and how much of each. All its nodes get the same resources.

#include <errno.h>

#include "base/mem.h"
#include "slurm/submit.h"

enum {
    NODES_MAX = 1000,    // the service's limit
    TOO_LARGE_MAX = 200, // more names do not fit into a constraint
};

static int64_t divide_up(int64_t a, int64_t b)
{
    return (a + b - 1) / b;
}

static int64_t larger(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static int64_t bounded(int64_t a)
{
    return a < SLURM_NUMBER_MAX ? a : SLURM_NUMBER_MAX;
}

// The number of tasks that the options fix, whatever the nodes. 0: it grows with the nodes.
static int64_t fixed_tasks(const struct slurm_needs *n)
{
    if (n->tasks > 0 || n->per_node > 0)
        return n->tasks;
    if (n->gpus_per_task > 0)
        return n->gpus / n->gpus_per_task;
    return n->gpus * n->tasks_per_gpu;
}

static void size_memory(const struct slurm_needs *n, struct slurm_size *size)
{
    if (n->memory > 0 || n->takes_all_memory)
        size->memory = n->memory;
    else if (n->memory_per_gpu > 0)
        size->memory = size->gpus * n->memory_per_gpu;
    else
        size->memory =
            size->cpus * (n->memory_per_cpu > 0 ? n->memory_per_cpu : SLURM_MEM_PER_CPU_MB);
}

// Sets all that follows from the number of nodes.
static void size_nodes(const struct slurm_needs *n, struct slurm_size *size)
{
    int64_t usual = n->per_node > 0 ? n->per_node : larger(n->gpus_per_node * n->tasks_per_gpu, 1);
    size->tasks = fixed_tasks(n) > 0 ? fixed_tasks(n) : size->nodes * usual;
    int64_t tasks = bounded(divide_up(size->tasks, size->nodes));
    size->gpus = larger(n->gpus_per_node, divide_up(n->gpus, size->nodes));
    size->gpus = bounded(larger(size->gpus, n->gpus_per_task * tasks));
    if (n->tasks_per_gpu > 0)
        size->gpus = larger(size->gpus, divide_up(tasks, n->tasks_per_gpu));
    size->cpus = (n->overcommits ? 1 : tasks) * larger(n->cpus_per_task, 1);
    size->cpus = larger(size->cpus, n->least_cpus);
    size->cpus = bounded(larger(size->cpus, size->gpus * n->cpus_per_gpu));
    size_memory(n, size);
}

int slurm_size_make(struct arena *arena, const struct slurm_needs *needs,
                    struct slurm_size *ret_size, struct error *err)
{
    const struct slurm_needs *n = needs;
    int64_t hosts = (int64_t)n->hosts.count, tasks = fixed_tasks(n);
    struct slurm_size size = {.nodes = 1, .too_large = {.arena = arena}};
    if (n->nodes > 0)
        size.nodes = n->nodes;
    else if (hosts > 0)
        size.nodes = hosts;
    else if (tasks > 0 && n->per_node > 0)
        size.nodes = divide_up(tasks, n->per_node);
    else if (n->gpus > 0 && n->gpus_per_node > 0)
        size.nodes = divide_up(n->gpus, n->gpus_per_node);
    if (hosts > 0 && size.nodes > hosts)
        return error_set(err, -EINVAL, "--nodelist has to name all of the job's nodes");
    if (tasks > 0 && size.nodes > tasks)
        size.nodes = tasks;
    if (size.nodes <= NODES_MAX)
        size_nodes(n, &size);
    if (size.nodes > NODES_MAX || size.tasks > SLURM_TASKS_MAX)
        return error_set(err, -EINVAL, "A job has at most %d nodes and %d tasks", NODES_MAX,
                         SLURM_TASKS_MAX);
    if (n->per_node > 0 && size.tasks > size.nodes * n->per_node)
        return error_set(err, -EINVAL, "More tasks than --nodes and --ntasks-per-node allow");
    if (n->gpu_share > 0 && (size.gpus > 1 || n->is_exclusive))
        return error_set(err, -EINVAL,
                         "A job can have a share of only one GPU on each node, and not with "
                         "--exclusive. Give the share of all its tasks there with --gpus-per-node");
    if (n->memory_per_gpu > 0 && size.gpus == 0)
        return error_set(err, -EINVAL, "--mem-per-gpu needs GPUs, as by --gpus=1");
    *ret_size = size;
    return 0;
}

// ---- with a look at the agents ----

bool slurm_size_fits(const struct slurm_size *size, const struct slurm_node *node)
{
    return node->cpus >= size->cpus && node->gpus >= size->gpus && node->memory >= size->memory &&
           !words_has(&size->too_large, node->name);
}

struct fitting {
    const struct slurm_needs *needs;
    const struct slurm_node *nodes, *end;
    struct slurm_size *size;
    bool takes_absent; // nodes that are down or closed count too
};

static bool counts(const struct fitting *f, const struct slurm_node *node)
{
    return f->takes_absent || (!node->is_down && !node->is_closed);
}

static bool names_memory(const struct slurm_needs *n)
{
    return n->memory + n->memory_per_cpu + n->memory_per_gpu > 0;
}

// Whether the job fits the node. Default memory is ignored, since it shrinks to what nodes have.
static bool fits(const struct fitting *f, const struct slurm_node *node)
{
    struct slurm_size size = *f->size;
    size.memory = names_memory(f->needs) ? size.memory : 0;
    return counts(f, node) && slurm_size_fits(&size, node);
}

static int64_t count_fitting(const struct fitting *f)
{
    int64_t count = 0;
    for (const struct slurm_node *node = f->nodes; node < f->end; node++)
        count += fits(f, node);
    return count;
}

// Takes further nodes while the job's tasks or GPUs are too many for each. If no number of nodes
// helps, the size stays as it was asked for.
static void spread(const struct fitting *f)
{
    const struct slurm_needs *n = f->needs;
    if (n->nodes + n->per_node > 0 || n->hosts.count > 0)
        return;
    const struct slurm_size asked = *f->size;
    int64_t most = fixed_tasks(n) > 0 ? fixed_tasks(n) : n->gpus;
    most = most < NODES_MAX ? most : NODES_MAX;
    while (count_fitting(f) < f->size->nodes && f->size->nodes < most &&
           f->size->nodes < f->end - f->nodes) {
        f->size->nodes++;
        size_nodes(n, f->size);
    }
    if (count_fitting(f) < f->size->nodes)
        *f->size = asked;
}

static bool is_alike(const struct slurm_node *a, const struct slurm_node *b)
{
    return a->cpus == b->cpus && a->gpus == b->gpus;
}

static bool is_larger(const struct slurm_node *a, const struct slurm_node *b)
{
    return a->cpus >= b->cpus && a->gpus >= b->gpus && !is_alike(a, b);
}

// An exclusive job takes the kind of node with the fewest GPUs, and then with the most CPUs.
static bool is_better_kind(const struct slurm_node *node, const struct slurm_node *best)
{
    if (best == NULL)
        return true;
    return node->gpus != best->gpus ? node->gpus < best->gpus : node->cpus > best->cpus;
}

// Whether the job can have enough nodes of this kind, and keep off the larger ones.
static bool is_usable_kind(const struct fitting *f, const struct slurm_node *kind, int64_t wanted)
{
    int64_t alike = 0, above = 0;
    for (const struct slurm_node *node = f->nodes; node < f->end; node++) {
        alike += is_alike(node, kind) && fits(f, node);
        above += counts(f, node) && is_larger(node, kind);
    }
    return alike >= wanted && above <= TOO_LARGE_MAX;
}

static const struct slurm_node *find_kind(const struct fitting *f, int64_t wanted)
{
    const struct slurm_node *best = NULL, *refused = NULL;
    for (const struct slurm_node *node = f->nodes; node < f->end; node++) {
        if (!fits(f, node) || !is_better_kind(node, best))
            continue;
        if (refused != NULL && is_alike(node, refused))
            continue;
        if (is_usable_kind(f, node, wanted))
            best = node;
        else
            refused = node;
    }
    return best;
}

static void fill_nodes(const struct fitting *f)
{
    const struct slurm_node *kind = find_kind(f, f->size->nodes);
    kind = kind != NULL ? kind : find_kind(f, 1); // it waits for more of them
    if (kind == NULL)
        return;
    f->size->cpus = kind->cpus;
    f->size->gpus = kind->gpus;
    size_memory(f->needs, f->size);
    for (const struct slurm_node *node = f->nodes; node < f->end; node++)
        if (counts(f, node) && is_larger(node, kind))
            words_add(&f->size->too_large, node->name);
    // The others may return while the job waits.
    for (const struct slurm_node *node = f->nodes; node < f->end; node++)
        if (!counts(f, node) && is_larger(node, kind) && f->size->too_large.count < TOO_LARGE_MAX)
            words_add(&f->size->too_large, node->name);
}

static bool fit(const struct fitting *f)
{
    const struct slurm_needs *needs = f->needs;
    struct slurm_size *size = f->size;
    spread(f);
    if (needs->is_exclusive)
        fill_nodes(f);
    if (count_fitting(f) < size->nodes)
        return false;
    if (names_memory(needs))
        return true;
    int64_t least = needs->takes_all_memory ? INT64_MAX : size->memory;
    for (const struct slurm_node *node = f->nodes; node < f->end; node++)
        if (fits(f, node) && node->memory < least)
            least = node->memory;
    size->memory = least;
    return true;
}

// ---- beside apps, which never finish ----

// Returns what apps leave of a node. A job that names no memory waits rather than take a scrap.
static struct slurm_node without_apps(const struct slurm_needs *n, const struct slurm_node *node,
                                      bool leaves_headroom)
{
    struct slurm_node rest = *node;
    rest.cpus -= leaves_headroom ? node->kept_cpus : node->app_cpus;
    rest.memory -= leaves_headroom ? node->kept_memory : node->app_memory;
    rest.gpus -= node->app_gpus;
    if (!names_memory(n) && rest.memory < SLURM_MEM_PER_CPU_MB && rest.memory < node->memory / 2)
        rest.cpus = 0;
    return rest;
}

// Returns the most CPUs that each of the job's nodes could give.
static int64_t find_common_cpus(const struct fitting *f)
{
    struct slurm_size size = *f->size;
    struct fitting trial = *f;
    trial.size = &size;
    while (count_fitting(&trial) >= size.nodes)
        size.cpus++;
    return size.cpus - 1;
}

// Fits an exclusive job to nodes that differ in CPUs, by limiting all nodes to ever fewer CPUs.
// `nodes` is the array that `f` refers to.
static bool fit_common_cpus(const struct fitting *f, struct slurm_node *nodes)
{
    const struct slurm_size asked = *f->size;
    for (int64_t most = find_common_cpus(f); most >= asked.cpus; most--) {
        for (struct slurm_node *node = nodes; node < f->end; node++)
            node->cpus = node->cpus < most ? node->cpus : most;
        if (fit(f))
            return true;
        *f->size = asked;
    }
    return false;
}

// Fits the job again if apps keep it off too many nodes. `asked` is its size by the options alone.
static enum slurm_fit fit_beside_apps(const struct fitting *f, struct slurm_size asked,
                                      bool leaves_headroom)
{
    size_t count = (size_t)(f->end - f->nodes);
    AUTO_FREE struct slurm_node *rests = mem_calloc(count + 1, sizeof(*rests));
    const struct fitting beside = {f->needs, rests, rests + count, &asked, .takes_absent = false};
    int64_t whole = 0;
    for (size_t i = 0; i < count; i++) {
        rests[i] = without_apps(f->needs, &f->nodes[i], leaves_headroom);
        whole += counts(f, &rests[i]) && slurm_size_fits(f->size, &rests[i]);
    }
    if (whole >= f->size->nodes)
        return SLURM_FITS;
    spread(&beside);
    // An exclusive job needs nodes of one size, and apps leave each node another.
    bool needs_one_size = f->needs->is_exclusive && asked.nodes > 1;
    if (!(needs_one_size ? fit_common_cpus(&beside, rests) : fit(&beside)))
        return SLURM_FITS_WITHOUT_APPS;
    *f->size = asked;
    return SLURM_FITS_BESIDE_APPS;
}

// Nobody knows the size of a node that is down for maintenance. It counts only if the job may use
// no node of a known size. --mem=0 and --exclusive need the size.
static bool may_fit_after_maintenance(const struct fitting *f)
{
    bool has_such = false;
    for (const struct slurm_node *node = f->nodes; node < f->end; node++) {
        if (node->memory > 0)
            return false;
        has_such = has_such || node->lacks_agent;
    }
    return has_such && f->end - f->nodes >= f->size->nodes && !f->needs->takes_all_memory &&
           !f->needs->is_exclusive;
}

enum slurm_fit slurm_size_fit(const struct slurm_needs *needs, const struct slurm_node *nodes,
                              size_t count, struct slurm_size *size)
{
    const struct slurm_size asked = *size;
    struct slurm_size later = *size;
    const struct fitting present = {needs, nodes, nodes + count, size, .takes_absent = false};
    const struct fitting all = {needs, nodes, nodes + count, &later, .takes_absent = true};
    if (fit(&present)) {
        // A job that could never start beside the headroom may take it.
        enum slurm_fit found = fit_beside_apps(&present, asked, true);
        return found != SLURM_FITS_WITHOUT_APPS ? found : fit_beside_apps(&present, asked, false);
    }
    if (fit(&all)) {
        *size = later;
        return SLURM_FITS_LATER;
    }
    // Too few nodes have one size, so give them one size as if apps held the rest.
    if (needs->is_exclusive && size->nodes > 1 &&
        (fit_beside_apps(&present, asked, true) == SLURM_FITS_BESIDE_APPS ||
         fit_beside_apps(&present, asked, false) == SLURM_FITS_BESIDE_APPS))
        return SLURM_FITS_UNLIKE_NODES;
    if (count_fitting(&present) == 0)
        *size = later;
    return may_fit_after_maintenance(&present) ? SLURM_FITS_LATER : SLURM_MISFITS;
}

// The size of a node that is down may be unknown. It may be large enough if a new master still
// expects it. A node that is lost or in maintenance counts only if the job may use no other.
bool slurm_may_have_memory(const struct slurm_needs *n, const struct slurm_node *nodes,
                           size_t count)
{
    bool knows_a_size = false;
    for (const struct slurm_node *node = nodes; node < nodes + count; node++) {
        if (node->memory >= n->memory + n->memory_per_cpu + n->memory_per_gpu)
            return true;
        bool is_expected = node->is_down && node->since == 0; // a loss has a time
        if (node->memory == 0 && is_expected && !node->lacks_agent)
            return true;
        knows_a_size = knows_a_size || node->memory > 0;
    }
    return count > 0 && !knows_a_size;
}

bool slurm_needs_unknown_node(const struct slurm_size *size, const struct slurm_node *nodes,
                              size_t count)
{
    bool has_unknown = count == 0;
    for (const struct slurm_node *node = nodes; node < nodes + count; node++) {
        if (node->cpus >= size->cpus && node->gpus >= size->gpus)
            return false;
        has_unknown = has_unknown || node->cpus == 0;
    }
    return has_unknown;
}
