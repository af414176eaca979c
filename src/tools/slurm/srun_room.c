// SPDX-License-Identifier: Apache-2.0
//
// srun within a job: gets room for a step from the job's first node.

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "slurm/submit.h"

enum { CONNECT_S = 60, NOTICE_S = 10, RETRY_US = 50000 };

// Returns "n1 cannot connect to n2 at 10.0.0.2 port 31005: Connection timed out".
static const char *tell_failure(const struct slurm_step *step, size_t node, int code)
{
    struct arena *arena = step->s->arena;
    const char *own = words_get(&step->s->environment, "SLURMD_NODENAME");
    return arena_printf(arena, "%s cannot connect to %s at %s: %s", own != NULL ? own : "srun",
                        step->hosts.items[node],
                        slurm_text_address(arena, step->addresses.items[node]), strerror(-code));
}

// The other nodes of a job may start a moment after the first. A firewall that rejects a
// connection looks the same, so the user hears of it long before srun gives up.
int slurm_step_connect(const struct slurm_step *step, size_t node, struct slurm_link *link,
                       struct error *err)
{
    int fd;
    double start = cli_now();
    bool has_told = false;
    while ((fd = slurm_connect(step->addresses.items[node], NULL)) == -ECONNREFUSED && node > 0 &&
           cli_now() < start + CONNECT_S) {
        if (!has_told && cli_now() >= start + NOTICE_S) {
            slurm_say(step->s, "%s. A firewall may block that port; still trying",
                      tell_failure(step, node, fd));
            has_told = true;
        }
        usleep(RETRY_US);
    }
    // The cause's own code could pass for CLI_ERROR_UNREACHABLE.
    if (fd < 0 && step->hosts.count == 1)
        return error_set(err, -ENOTCONN, "Job %s does not run on %s: %s", step->job,
                         step->hosts.items[node], strerror(-fd));
    if (fd < 0)
        return error_set(err, -ENOTCONN,
                         "%s. A firewall blocks that port, or job %s does not run there",
                         tell_failure(step, node, fd), step->job);
    const struct slurm_terms terms = {
        .key = step->key, .context = arena_printf(step->s->arena, "%s %zu", step->job, node)};
    slurm_link_open(link, fd, &terms);
    return 0;
}

// Marks the job's nodes that the words mean, in an array. Returns how many words mean none in
// *ret_unknown_count.
static int mark_named(const struct slurm_step *step, const struct words *list, bool **ret_marks,
                      size_t *ret_unknown_count, struct error *err)
{
    struct arena *arena = step->s->arena;
    size_t count = step->hosts.count, unknown_count = 0;
    const struct words names =
        words_split(arena, words_get(&step->s->environment, SLURM_NODE_NAMES), ',');
    struct node_names *nodes = arena_calloc(arena, count, sizeof(*nodes));
    bool *marks = arena_calloc(arena, count, sizeof(*marks));
    for (size_t i = 0; i < count; i++)
        nodes[i] = (struct node_names){names.count == count ? names.items[i] : NULL,
                                       step->hosts.items[i], step->addresses.items[i], NULL};
    WORDS_FOREACH (list, word) {
        struct node_search search = {.word = word};
        for (size_t i = 0; i < count; i++)
            node_search_offer(&search, &nodes[i], NULL);
        if (search.count > 1 && search.fit < NODE_FIT_HOSTNAME) {
            node_search_end(&search, err);
            return error_wrap(err, -EINVAL, "Invalid node name specified");
        }
        unknown_count += search.count == 0;
        for (size_t i = 0; i < count; i++)
            marks[i] |= node_search_has(&search, &nodes[i]);
    }
    *ret_marks = marks;
    *ret_unknown_count = unknown_count;
    return 0;
}

// The nodes that a step may use, and how many tasks it has by default.
struct choice {
    char *uses; // as in struct slurm_wish
    int64_t nodes, allowed, usual_tasks;
};

// --relative and --interactive choose nodes by their places in the job.
static int name_by_place(struct slurm_step *step, struct error *err)
{
    const struct slurm_options *o = &step->s->options;
    struct slurm_needs *n = &step->needs;
    int64_t first = 0;
    if (slurm_has(o, "interactive"))
        n->nodes = n->tasks = 1;
    else if (!slurm_has(o, "relative"))
        return 0;
    if (n->hosts.count + n->excluded.count > 0)
        return error_set(err, -EINVAL,
                         "--relative and --interactive do not go with --nodelist or --exclude");
    if (slurm_has(o, "relative"))
        slurm_parse_number(slurm_option(o, "relative"), &first);
    int64_t left = (int64_t)step->hosts.count - first;
    if (left < 1 || left < n->nodes)
        return error_set(err, -EINVAL,
                         "--relative=%" PRId64 " leaves too few of the job's %zu nodes", first,
                         step->hosts.count);
    int64_t count = n->nodes > 0 ? n->nodes : left;
    count = n->tasks > 0 && n->tasks < count ? n->tasks : count;
    for (int64_t i = first; i < first + count; i++)
        words_add(&n->hosts, step->hosts.items[i]);
    return 0;
}

static int choose_nodes(const struct slurm_step *step, struct choice *c, struct error *err)
{
    const struct slurm *s = step->s;
    const struct slurm_needs *n = &step->needs;
    struct words usable;
    // It is shorter than the job's list for the daemons of an MPI program that srun has started.
    int r = slurm_hosts_parse(s->arena, words_get(&s->environment, "SLURM_NODELIST"), &usable, err);
    bool *are_listed, *are_excluded;
    size_t unknown_count, ignored;
    if (r == 0)
        r = mark_named(step, &n->hosts, &are_listed, &unknown_count, err);
    if (r == 0)
        r = mark_named(step, &n->excluded, &are_excluded, &ignored, err);
    if (r != 0)
        return r;
    size_t count = step->hosts.count;
    int64_t listed = (int64_t)n->hosts.count, named = 0;
    int64_t job_tasks = words_get_number(&s->environment, SLURM_TASKS);
    c->uses = arena_zalloc(s->arena, count + 1);
    c->nodes = n->nodes > 0 ? n->nodes : listed;
    c->nodes = n->tasks > 0 && n->tasks < c->nodes ? n->tasks : c->nodes;
    for (size_t i = 0; i < count; i++) {
        const char *host = step->hosts.items[i];
        bool is_listed = are_listed[i];
        bool is_allowed = !are_excluded[i] && (usable.count == 0 || words_has(&usable, host)) &&
                          (is_listed || listed == 0 || c->nodes > listed);
        bool is_required = is_listed && c->nodes >= listed && named < c->nodes;
        c->uses[i] = (char)(!is_allowed ? '-' : is_required ? 'r' : 'a');
        named += is_listed;
        if (is_allowed && (c->allowed++ < c->nodes || c->nodes == 0))
            c->usual_tasks +=
                n->per_node > 0 ? n->per_node : slurm_tasks_of_node(job_tasks, count, i);
    }
    if (unknown_count > 0 || named < listed || c->allowed == 0)
        return error_set(err, -EINVAL,
                         "Unable to create step for job %s: Requested node "
                         "configuration is not available",
                         step->job);
    if (c->nodes > c->allowed)
        return error_set(err, -EINVAL, "Only allocated %" PRId64 " nodes asked for %" PRId64,
                         c->allowed, c->nodes);
    return 0;
}

// Returns the GPUs per node. --gpus counts all nodes together, so it also fixes their number.
static int64_t share_out_gpus(const struct slurm_step *step, int64_t tasks, struct choice *c)
{
    const struct slurm_needs *n = &step->needs;
    if (n->gpus == 0 || step->has_own_job)
        return n->gpus_per_node;
    if (c->nodes == 0) {
        c->nodes = c->allowed < tasks ? c->allowed : tasks;
        c->nodes = c->nodes < n->gpus ? c->nodes : n->gpus;
    }
    return c->nodes > 0 ? (n->gpus + c->nodes - 1) / c->nodes : 0;
}

static int64_t count_tasks(const struct slurm_step *step, const struct choice *c)
{
    const struct slurm_needs *n = &step->needs;
    if (n->tasks > 0)
        return n->tasks;
    if (n->gpus > 0 && n->tasks_per_gpu > 0)
        return n->gpus * n->tasks_per_gpu;
    if (n->gpus_per_task > 0 && n->gpus >= n->gpus_per_task)
        return n->gpus / n->gpus_per_task;
    if (n->gpus_per_node > 0 && n->tasks_per_gpu > 0)
        return (c->nodes > 0 ? c->nodes : c->allowed) * n->gpus_per_node * n->tasks_per_gpu;
    return c->usual_tasks;
}

static int make_wish(struct slurm_step *step, struct words *wish, struct error *err)
{
    const struct slurm *s = step->s;
    const struct slurm_needs *n = &step->needs;
    struct choice c = {0};
    int r = name_by_place(step, err);
    if (r == 0)
        r = choose_nodes(step, &c, err);
    if (r != 0)
        return r;
    int64_t cpus = n->cpus_per_task > 0 ? n->cpus_per_task
                                        : words_get_number(&s->environment, "SLURM_CPUS_PER_TASK");
    cpus = cpus > 0 ? cpus : 1;
    int64_t tasks = count_tasks(step, &c);
    words_addf(wish, "gpus=%" PRId64, share_out_gpus(step, tasks, &c));
    words_addf(wish, "gpus_per_task=%" PRId64, n->gpus_per_task);
    words_addf(wish, "tasks_per_gpu=%" PRId64, n->tasks_per_gpu);
    words_addf(wish, "tasks=%" PRId64, tasks);
    words_addf(wish, "cpus=%" PRId64, n->overcommits ? 0 : cpus);
    words_addf(wish, "nodes=%" PRId64, c.nodes);
    words_addf(wish, "per_node=%" PRId64, n->per_node);
    words_addf(wish, "uses=%s", c.uses);
    // A step that starts steps would wait for itself.
    if (slurm_has(&s->options, "overlap") || slurm_has(&s->options, "interactive") ||
        words_get(&s->environment, "SLURM_OVERLAP") != NULL ||
        words_get(&s->environment, "SLURM_STEP_ID") != NULL)
        words_add(wish, "overlaps=1");
    return 0;
}

static int await_grant(struct slurm_step *step, struct slurm_frame *frame, struct error *err)
{
    struct slurm *s = step->s;
    int64_t patience = step->has_own_job ? 0 : step->needs.patience;
    int timeout_ms = -1, r;
    while ((r = slurm_await_frame(&step->room, timeout_ms, frame)) >= 0) {
        if (r == 0 && timeout_ms >= 0)
            return error_set(err, -EBUSY, "Requested nodes are busy");
        if (r > 0 && frame->type == SLURM_GRANT)
            return 0;
        if (r > 0 && frame->type != SLURM_WAIT)
            return error_set(err, -EINVAL, "%.*s", (int)frame->size, frame->data);
        if (r > 0 && patience > 0)
            timeout_ms = patience < INT32_MAX / 1000 ? (int)patience * 1000 : INT32_MAX;
        else if (r > 0 && !slurm_has(&s->options, "quiet"))
            slurm_say(
                s, "Job %s step creation temporarily disabled, retrying (Requested nodes are busy)",
                step->job);
    }
    return error_set(err, -EINVAL, "%s", slurm_link_explain(&step->room, s->arena));
}

static void take_grant(struct slurm_step *step, const struct slurm_frame *frame)
{
    struct arena *arena = step->s->arena;
    struct words answer = words_unpack(arena, frame->data, frame->size);
    const struct slurm_needs *n = &step->needs;
    size_t nodes = step->hosts.count;
    bool wants_none = n->names_gpus && !step->has_own_job &&
                      n->gpus + n->gpus_per_node + n->gpus_per_task + n->tasks_per_gpu == 0;
    step->has_gpus = answer.count >= 2 * nodes;
    step->number = arena_printf(arena, "%" PRIu32, frame->task);
    step->parts = arena_calloc(arena, nodes, sizeof(*step->parts));
    step->counts = arena_calloc(arena, nodes, sizeof(*step->counts));
    for (size_t i = 0; i < answer.count && i < nodes; i++) {
        int64_t tasks;
        if (!slurm_parse_number(answer.items[i], &tasks) || tasks == 0)
            continue;
        step->counts[step->count] = tasks;
        step->parts[step->count++] = (struct slurm_part){
            .name = step->hosts.items[i],
            .node = i,
            .tasks = tasks,
            .link.fd = -1,
            .gpus =
                step->has_gpus && !wants_none ? strtoull(answer.items[nodes + i], NULL, 16) : 0};
        step->tasks += tasks;
    }
}

static int check_gpus(const struct slurm_step *step, struct error *err)
{
    const struct slurm_needs *n = &step->needs;
    bool has_some = words_get(&step->s->environment, "SLURM_GPUS_ON_NODE") != NULL;
    if (!step->has_gpus && has_some && n->names_gpus)
        slurm_say(step->s, "warning: the tasks share all GPUs of their job, because an earlier "
                           "release has started it");
    for (const struct slurm_part *part = step->parts; part < step->parts + step->count; part++)
        for (size_t i = 0; i < (size_t)part->tasks && part->gpus != 0; i++)
            if (slurm_bind(&n->binding, part->gpus, i) == 0)
                return error_set(err, -EINVAL,
                                 "--gpu-bind names a GPU that the step lacks: it has %d on %s, "
                                 "counted from 0",
                                 __builtin_popcountll(part->gpus), part->name);
    return 0;
}

int slurm_step_get_room(struct slurm_step *step, struct error *err)
{
    struct words wish = {.arena = step->s->arena};
    int r = make_wish(step, &wish, err);
    if (r == 0)
        r = slurm_step_connect(step, 0, &step->room, err);
    if (r != 0)
        return r;
    slurm_link_send_words(&step->room, SLURM_ASK, 0, &wish);
    struct slurm_frame frame = {0};
    r = await_grant(step, &frame, err);
    if (r != 0)
        return error_wrap(err, r, "Unable to create step for job %s", step->job);
    take_grant(step, &frame);
    return check_gpus(step, err);
}
