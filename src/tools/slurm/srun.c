// SPDX-License-Identifier: Apache-2.0
//
// srun. Within a job it gets room for a step from the first node, and starts the tasks on the
// nodes. Outside, a job's first node calls it back, and runs the same srun in there. That job is a
// new one, or that of --jobid or salloc.

#include <errno.h>
#include <grp.h>
#include <inttypes.h>
#include <poll.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "mpirun/mpirun.h"
#include "remote/cli_service.h"
#include "slurm/container.h"
#include "slurm/pmi.h"
#include "slurm/submit.h"

#define GUEST "MESOS_SLURM_GUEST" // is set for the srun that stands in for one outside the job

enum { KEY_SIZE_MAX = 256 };

// ---- within a job ----

// The variables that describe this srun. Slurm's ports are missing, since nothing listens there.
static void put_launcher(const struct slurm_step *step, struct words *v)
{
    const struct words *own = &step->s->environment;
    struct words ips = words_split(v->arena, words_get(own, "MESOS_JOB_IPS"), ',');
    size_t here = (size_t)words_get_number(own, "MESOS_JOB_RANK");
    const char *ip = step->is_relayed ? words_get(own, "SLURM_LAUNCH_NODE_IPADDR") : NULL;
    ip = ip == NULL && here < ips.count ? ips.items[here] : ip;
    if (ip != NULL) {
        words_putf(v, "SLURM_LAUNCH_NODE_IPADDR=%s", ip);
        words_putf(v, "SLURM_SRUN_COMM_HOST=%s", ip);
    }
    mode_t mask = umask(0);
    umask(mask);
    words_putf(v, "SLURM_UMASK=%04o", (unsigned)mask);
    const struct group *group = step->has_own_job ? getgrgid(getgid()) : NULL;
    if (group != NULL)
        words_putf(v, "SLURM_JOB_GROUP=%s", group->gr_name);
    // Shells keep this name of the first node. Slurm passes it on only from a batch script.
    if (step->is_relayed && (step->count > 1 || step->parts[0].node > 0))
        words_remove(v, "HOSTNAME");
}

struct words slurm_step_variables(const struct slurm_step *step)
{
    const struct slurm *s = step->s;
    struct words v = slurm_export(slurm_option(&s->options, "export"), &s->environment);
    struct words hosts = {.arena = s->arena};
    for (size_t i = 0; i < step->count; i++)
        words_add(&hosts, step->parts[i].name);
    const char *counts = slurm_text_counts(s->arena, step->counts, step->count);
    words_remove(&v, SLURM_OWN_JOB);
    words_remove(&v, GUEST);
    pmi_relay_remove_variables(&v); // This srun may be a task of another step.
    // MPICH's ranks may inherit these variables, so they keep describing the step of mpiexec.
    if (strcmp(basename(s->options.words.items[0]), "hydra_pmi_proxy") == 0)
        return v;
    words_putf(&v, "SLURM_STEP_NODELIST=%s", slurm_hosts_fold(&hosts));
    words_putf(&v, "SLURM_STEP_TASKS_PER_NODE=%s", counts);
    words_putf(&v, "SLURM_STEP_NUM_NODES=%zu", step->count);
    words_putf(&v, "SLURM_STEP_NUM_TASKS=%" PRId64, step->tasks);
    if (!slurm_has(&s->options, "preserve-env") && !slurm_has(&s->options, "interactive")) {
        words_putf(&v, "SLURM_TASKS_PER_NODE=%s", counts);
        words_putf(&v, "SLURM_NNODES=%zu", step->count);
        words_putf(&v, "SLURM_NTASKS=%" PRId64, step->tasks);
        words_putf(&v, "SLURM_NPROCS=%" PRId64, step->tasks);
    }
    if (step->needs.cpus_per_task > 0)
        words_putf(&v, "SLURM_CPUS_PER_TASK=%" PRId64, step->needs.cpus_per_task);
    if (slurm_has(&s->options, "job-name"))
        words_putf(&v, "SLURM_JOB_NAME=%s", slurm_option(&s->options, "job-name"));
    if (words_get(&v, "TMPDIR") == NULL)
        words_add(&v, "TMPDIR=/tmp");
    if (slurm_is_mpi_daemon(s->options.words.items[0])) // its ranks belong to the step of mpiexec
        return v;
    // Tasks are always numbered node by node. With one on each node, Slurm calls that cyclic.
    words_putf(&v, "SLURM_DISTRIBUTION=%s",
               step->tasks > (int64_t)step->count ? "block" : "cyclic");
    slurm_put_task_variables(s, &step->needs, &v);
    put_launcher(step, &v);
    return v;
}

// Finishes all handshakes. A node waits only so long for that, and the output of the first task may
// block srun for longer.
static int greet_nodes(struct slurm_step *step, struct error *err)
{
    struct pollfd *polls = arena_calloc(step->s->arena, step->count, sizeof(*polls));
    for (;;) {
        bool is_done = true;
        for (size_t i = 0; i < step->count; i++) {
            struct slurm_link *link = &step->parts[i].link;
            if (polls[i].revents != 0) {
                bool is_open = slurm_link_pump(link);
                if (slurm_link_next(link, &(struct slurm_frame){0}) < 0 || !is_open)
                    return error_set(err, -EIO, "%s: %s", step->parts[i].name,
                                     slurm_link_explain(link, step->s->arena));
            }
            bool is_ready = link->is_trusted && link->out.size == 0;
            polls[i] =
                (struct pollfd){.fd = is_ready ? -1 : link->fd, .events = slurm_link_events(link)};
            is_done = is_done && is_ready;
        }
        if (is_done)
            return 0;
        poll(polls, step->count, -1);
    }
}

// The script may have chosen GPUs by hand. On another node, their numbers may be those of another
// job's GPUs.
static void take_chosen_devices(struct slurm_step *step, const char *program)
{
    const struct slurm *s = step->s;
    size_t here = (size_t)words_get_number(&s->environment, "MESOS_JOB_RANK");
    const char *chosen = words_get(&s->environment, "CUDA_VISIBLE_DEVICES");
    const char *all = words_get(&s->environment, arena_printf(s->arena, SLURM_DEVICES "%zu", here));
    if (step->needs.names_gpus || slurm_has(&s->options, "gpu-bind"))
        return;
    if (chosen == NULL || all == NULL || strcmp(chosen, all) == 0)
        return;
    if (step->count == 1 && step->parts[0].node == here)
        step->devices = chosen;
    else if (!slurm_is_mpi_daemon(program))
        slurm_say(s, "warning: CUDA_VISIBLE_DEVICES has no effect on a step with other nodes than "
                     "this one; use --gpus-per-node or --gpu-bind");
}

// Returns the CPUs of each task if the step has asked for just those, and otherwise 0.
static int64_t count_exact_cpus(const struct slurm_step *step, const struct words *variables)
{
    const struct slurm_options *o = &step->s->options;
    int64_t cpus = words_get_number(variables, "SLURM_CPUS_PER_TASK");
    bool is_exact = cpus > 0 || slurm_has(o, "exact") || slurm_has(o, "exclusive");
    if (!is_exact || step->has_own_job || slurm_is_mpi_daemon(o->words.items[0]))
        return 0;
    return cpus > 0 ? cpus : 1;
}

static int start_tasks(struct slurm_step *step, struct error *err)
{
    struct slurm *s = step->s;
    struct words spec = slurm_task_spec(s, step->command.items), v = slurm_step_variables(step);
    const char *folder = slurm_option(&s->options, "chdir");
    if (folder != NULL)
        words_putf(&spec, "cwd=%s%s%s", folder[0] != '/' ? words_get(&spec, "cwd") : "",
                   folder[0] != '/' ? "/" : "", folder);
    words_addf(&spec, "step=%s", step->number);
    words_addf(&spec, "task_cpus=%" PRId64, count_exact_cpus(step, &v));
    if (slurm_step_has_pmi(step))
        words_add(&spec, "pmi=1");
    if (step->has_gpus)
        words_add(&spec, "has_gpus=1");
    if (step->devices != NULL)
        words_addf(&spec, "devices=%s", step->devices);
    words_putf(&v, "SLURM_STEP_ID=%s", step->number);
    words_putf(&v, "SLURM_STEPID=%s", step->number);
    WORDS_FOREACH (&v, pair)
        words_addf(&spec, "env=%s", pair);
    int r = 0;
    for (size_t i = 0; i < step->count && r == 0; i++)
        r = slurm_step_connect(step, step->parts[i].node, &step->parts[i].link, err);
    if (r == 0)
        r = greet_nodes(step, err);
    if (r != 0)
        slurm_report_break(&step->room, SLURM_BREAK_LOST_NODE);
    else
        r = slurm_run_tasks(s, &step->needs, step->number, &step->room, step->parts, step->count,
                            &spec, err);
    for (size_t i = 0; i < step->count; i++)
        slurm_link_close(&step->parts[i].link);
    return r;
}

// Of the files that the variables name, those of other nodes may be out of reach.
static int find_key(struct slurm_step *step, struct error *err)
{
    struct slurm *s = step->s;
    step->key = words_get(&s->environment, SLURM_KEY);
    int r = 0;
    WORDS_FOREACH (&s->environment, pair) {
        const char *equals = strchr(pair, '=');
        if (step->key != NULL || equals == NULL || !text_starts_with(pair, SLURM_KEY_FILE))
            continue;
        AUTO_FREE char *key = NULL;
        size_t size;
        r = file_read(equals + 1, KEY_SIZE_MAX, &key, &size, err);
        if (r == 0)
            step->key = arena_strdup(s->arena, key);
    }
    if (r < 0)
        return error_wrap(err, -EINVAL, "Only the processes of job %s can start its steps",
                          step->job);
    return 0;
}

static void warn_of_job_options(const struct slurm_step *step)
{
    static const char *const of_jobs[] = {"account",      "begin",       "comment", "constraint",
                                          "cpus-per-gpu", "dependency",  "hold",    "mem",
                                          "mem-per-cpu",  "mem-per-gpu", "mincpus", "nice",
                                          "partition",    "priority",    "qos",     "reservation",
                                          "signal",       "tmp",         "wckey"};
    const struct slurm *s = step->s;
    const char *binding = slurm_option(&s->options, "cpu-bind");
    binding = binding != NULL ? binding : slurm_option(&s->options, "cpu_bind");
    struct words unbound = words_split(s->arena, "none,no,q,quiet", ',');
    if (binding != NULL && !words_has(&unbound, binding))
        slurm_say(s, "warning: --cpu-bind has no effect in Meseta");
    for (size_t i = 0; i < ARRAY_COUNT(of_jobs) && !step->has_own_job; i++)
        if (slurm_has(&s->options, of_jobs[i]))
            slurm_say(s, "warning: --%s has no effect on a step, which shares all of its job",
                      of_jobs[i]);
    const char *type = step->needs.gpu_type;
    if (type != NULL && !step->has_own_job &&
        !text_is_equal(type, words_get(&s->environment, SLURM_GPU_TYPE)))
        slurm_say(s, "warning: the type '%s' has no effect on a step, which gets GPUs of its job",
                  type);
}

static int run_step(struct slurm_step *step, struct error *err)
{
    struct mpirun_mpi mpi = {0};
    const char *program = NULL;
    int r = slurm_step_make_command(step, &program, err);
    if (r == 0)
        r = slurm_find_mpi(step, program, &mpi, err);
    AUTO_FREE char *mpiexec = mpi.mpiexec;
    if (r < 0)
        return r;
    take_chosen_devices(step, program);
    if (!step->is_relayed)
        slurm_run_hook(step->s, "prolog", step->job);
    if (mpiexec != NULL)
        return slurm_run_mpiexec(step, &mpi, err);
    r = start_tasks(step, err);
    if (!step->is_relayed)
        slurm_run_hook(step->s, "epilog", step->job);
    return r;
}

static int run_in_job(struct slurm_step *step, struct error *err)
{
    struct slurm *s = step->s;
    warn_of_job_options(step);
    if (step->has_own_job) { // the job has the limit, and only the nodes that were asked for
        step->needs.limit = 0;
        step->needs.hosts = step->needs.excluded = (struct words){.arena = s->arena};
    }
    step->addresses = words_split(s->arena, words_get(&s->environment, SLURM_NODES), ',');
    step->hosts = words_split(s->arena, words_get(&s->environment, SLURM_HOSTS), ',');
    int r = find_key(step, err);
    if (r < 0)
        return r;
    if (step->key == NULL || step->hosts.count != step->addresses.count || step->hosts.count == 0)
        return error_set(err, -EINVAL, "The variables MESOS_SLURM_* of job %s are damaged",
                         step->job);
    r = slurm_step_get_room(step, err);
    if (r == 0)
        r = run_step(step, err);
    slurm_link_close(&step->room);
    return r;
}

// ---- outside a job ----

// Runs this srun once more on the node that has called. `variables` may be NULL.
static int relay(struct slurm *s, const char *job, struct slurm_part *part,
                 const struct words *variables, struct error *err)
{
    AUTO_FREE char *folder = path_own_directory();
    struct words args = {.arena = s->arena};
    words_addf(&args, "%s/slurm/srun", folder);
    struct words defaults = slurm_container_defaults(&s->options); // --export may drop them
    WORDS_FOREACH (&defaults, option)
        words_add(&args, option);
    for (const char *const *at = s->args; *at != NULL; at++)
        words_add(&args, *at);
    struct words spec = slurm_task_spec(s, args.items);
    for (size_t i = 0; variables != NULL && i < variables->count; i++)
        words_addf(&spec, "env=%s", variables->items[i]);
    slurm_link_flush(&part->link); // the node waits only so long for the end of the handshake
    slurm_run_hook(s, "prolog", job);
    int r = slurm_run_tasks(s, &(struct slurm_needs){0}, NULL, NULL, part, 1, &spec, err);
    slurm_link_close(&part->link);
    if (r == -EIO)
        slurm_explain_loss(s, job);
    slurm_run_hook(s, "epilog", job);
    return r;
}

static int run_as_job(const struct slurm_step *step, struct error *err)
{
    struct slurm *s = step->s;
    const char *program = s->options.words.count > 0 ? s->options.words.items[0] : "srun";
    if (slurm_has(&s->options, "relative"))
        return error_set(err, -EINVAL, "--relative is only for a step within a job");
    struct slurm_part part = {.name = "the job's first node", .tasks = 1, .link.fd = -1};
    int64_t number = 0;
    int r = slurm_allocate(s, &step->needs, basename(program), program, &part.link, &number, err);
    if (r != 0 || number == 0)
        return r;
    return relay(s, arena_printf(s->arena, "%" PRId64, number), &part, NULL, err);
}

// A visitor learns about the job. By default it starts one small task on each node, which sees all
// GPUs.
static struct words make_visitor(const struct slurm *s, const struct words *of_job)
{
    struct words sizes = words_split(s->arena,
                                     "SLURM_NTASKS SLURM_NPROCS SLURM_NTASKS_PER_NODE "
                                     "SLURM_CPUS_PER_TASK SLURM_GPUS_PER_TASK SLURM_NTASKS_PER_GPU "
                                     "SLURM_GPU_BIND",
                                     ' ');
    struct words v = slurm_without_job(s, true);
    WORDS_FOREACH (of_job, pair)
        if (text_starts_with(pair, "SLURM_") &&
            !words_has(&sizes, arena_strndup(s->arena, pair, strcspn(pair, "="))))
            words_put(&v, pair);
    words_putf(&v, SLURM_TASKS "=%" PRId64, words_get_number(of_job, "SLURM_JOB_NUM_NODES"));
    return v;
}

static int run_as_guest(const struct slurm_step *step, struct error *err)
{
    struct slurm *s = step->s;
    struct slurm_part part = {.name = "the job's first node", .tasks = 1, .link.fd = -1};
    struct words of_job;
    int r = slurm_join(s, step->job, &part.link, &of_job, err);
    if (r != 0)
        return r;
    bool is_in_salloc = text_is_equal(words_get(&s->environment, "SLURM_JOB_ID"), step->job) &&
                        words_get(&s->environment, SLURM_TASKS) != NULL;
    const struct words all = is_in_salloc ? s->environment : make_visitor(s, &of_job);
    struct words v = {.arena = s->arena};
    WORDS_FOREACH (&all, pair)
        if (!cli_app_withholds(&s->cli, pair))
            words_add(&v, pair);
    words_put(&v, GUEST "=1");
    slurm_read_srun_variables(&s->options, &v, true); // such as SLURM_PROLOG
    return relay(s, step->job, &part, &v, err);
}

static int run(struct slurm *s, struct error *err)
{
    struct slurm_options *o = &s->options;
    const struct words *v = &s->environment;
    const char *around = words_get(v, "SLURM_JOB_ID");
    bool is_guest = words_get(v, GUEST) != NULL;
    struct slurm_step step = {.s = s,
                              .job = slurm_has(o, "jobid") && !is_guest ? slurm_option(o, "jobid")
                                                                        : around,
                              .has_own_job = words_get(v, SLURM_OWN_JOB) != NULL,
                              .room.fd = -1};
    step.is_relayed = step.has_own_job || is_guest;
    bool is_within =
        around != NULL && strcmp(around, step.job) == 0 && words_get(v, SLURM_NODES) != NULL;
    if (o->words.count == 0 && !slurm_has(o, "test-only"))
        return error_set(err, -EINVAL, "No command given to execute.");
    if (step.job != NULL && slurm_has(o, "test-only"))
        return error_set(err, -EINVAL, "--test-only is for a new job, not for a step of job %s",
                         step.job);
    bool reads_variables = is_within ? !slurm_is_mpi_daemon(o->words.items[0]) : step.job == NULL;
    if (reads_variables)
        slurm_read_srun_variables(o, v, is_within);
    int r = slurm_take_options(s, step.is_relayed, &step.needs);
    if (r != 0)
        return r;
    slurm_allow_many_files(true);
    if (is_within)
        return run_in_job(&step, err);
    return step.job != NULL ? run_as_guest(&step, err) : run_as_job(&step, err);
}

const struct slurm_command slurm_srun = {"srun",
                                         "COMMAND [ARGUMENT ...]",
                                         slurm_job_options,
                                         true,
                                         "srun: error: Unable to allocate resources",
                                         run};
