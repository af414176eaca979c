// SPDX-License-Identifier: Apache-2.0
//
// srun. Within a job it gets room for a step from the first node, and starts the tasks on the
// nodes. Outside, it submits a job that calls it back, and runs the same srun in there.

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <netdb.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/host.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/cli_parts.h"
#include "env/own_address.h"
#include "mpirun/mpirun.h"
#include "net/membership_client.h"
#include "slurm/slurm.h"

enum { CONNECT_S = 60, RETRY_US = 50000, LOOK_MS = 2000, GREETING_S = 20, KEY_SIZE_MAX = 256 };

struct step {
    struct slurm *s;
    struct slurm_needs needs;
    const char *job, *key;
    struct words hosts, addresses; // of the job
    bool has_own_job;
    struct slurm_link room; // holds the step's CPUs
    const char *number;
    struct slurm_part *parts;
    int64_t *counts; // the tasks of each part
    size_t count;
    int64_t tasks;
};

static struct words make_spec(const struct slurm *s, const char *const *args)
{
    struct words spec = {.arena = s->arena};
    AUTO_FREE char *here = getcwd(NULL, 0);
    mode_t mask = umask(0);
    umask(mask);
    words_addf(&spec, "umask=%u", (unsigned)mask);
    words_addf(&spec, "cwd=%s", here != NULL ? here : "/");
    for (; *args != NULL; args++)
        words_addf(&spec, "arg=%s", *args);
    return spec;
}

// The other nodes of a job may start a moment after the first.
static int open_link(const struct step *step, size_t node, struct slurm_link *link,
                     struct error *err)
{
    int fd;
    double deadline = cli_now() + (node > 0 ? CONNECT_S : 0);
    while ((fd = slurm_connect(step->addresses.items[node], err)) == -ECONNREFUSED &&
           cli_now() < deadline)
        usleep(RETRY_US);
    if (fd < 0)
        return error_wrap(err, -ENOTCONN, "Job %s does not run on %s", step->job,
                          step->hosts.items[node]);
    const struct slurm_terms terms = {
        .needs_tls = words_get(&step->s->environment, SLURM_SECURE) != NULL,
        .key = step->key,
        .context = arena_printf(step->s->arena, "%s %zu", step->job, node)};
    slurm_link_open(link, fd, &terms);
    return 0;
}

// ---- room ----

// Open MPI drops the domain of a name.
static bool is_named(const struct words *names, const char *host)
{
    return words_has(names, host) ||
           words_has(names, arena_strndup(names->arena, host, strcspn(host, ".")));
}

static int make_wish(const struct step *step, struct words *wish, struct error *err)
{
    const struct slurm *s = step->s;
    const struct slurm_needs *n = &step->needs;
    struct words usable;
    // It is shorter than the job's list for the daemons of an MPI program that srun has started.
    int r = slurm_hosts_parse(s->arena, words_get(&s->environment, "SLURM_NODELIST"), &usable, err);
    if (r != 0)
        return r;
    size_t count = step->hosts.count;
    char *uses = arena_zalloc(s->arena, count + 1);
    int64_t named = 0, allowed = 0, usual = 0,
            job_tasks = words_get_number(&s->environment, SLURM_TASKS);
    int64_t nodes = n->nodes > 0 ? n->nodes : (int64_t)n->hosts.count;
    nodes = n->tasks > 0 && n->tasks < nodes ? n->tasks : nodes;
    for (size_t i = 0; i < count; i++) {
        const char *host = step->hosts.items[i];
        bool is_listed = is_named(&n->hosts, host);
        bool is_allowed = !is_named(&n->excluded, host) &&
                          (usable.count == 0 || words_has(&usable, host)) &&
                          (is_listed || n->hosts.count == 0 || nodes > (int64_t)n->hosts.count);
        uses[i] = (char)(!is_allowed                                                      ? '-'
                         : is_listed && nodes >= (int64_t)n->hosts.count && named < nodes ? 'r'
                                                                                          : 'a');
        named += is_listed;
        if (is_allowed && (allowed++ < nodes || nodes == 0))
            usual += n->per_node > 0 ? n->per_node : slurm_tasks_of_node(job_tasks, count, i);
    }
    if (named < (int64_t)n->hosts.count || allowed == 0)
        return error_set(err, -EINVAL,
                         "Unable to create step for job %s: Requested node "
                         "configuration is not available",
                         step->job);
    if (nodes > allowed)
        return error_set(err, -EINVAL, "Only allocated %" PRId64 " nodes asked for %" PRId64,
                         allowed, nodes);
    int64_t cpus = n->cpus_per_task > 0 ? n->cpus_per_task
                                        : words_get_number(&s->environment, "SLURM_CPUS_PER_TASK");
    words_addf(wish, "tasks=%" PRId64, n->tasks > 0 ? n->tasks : usual);
    words_addf(wish, "cpus=%" PRId64,
               slurm_has(&s->options, "overcommit") ? 0
               : cpus > 0                           ? cpus
                                                    : 1);
    words_addf(wish, "nodes=%" PRId64, nodes);
    words_addf(wish, "per_node=%" PRId64, n->per_node);
    words_addf(wish, "uses=%s", uses);
    // A step that starts steps would wait for itself.
    if (slurm_has(&s->options, "overlap") || words_get(&s->environment, "SLURM_OVERLAP") != NULL ||
        words_get(&s->environment, "SLURM_STEP_ID") != NULL)
        words_add(wish, "overlaps=1");
    return 0;
}

// Returns 1 for a frame, 0 after `timeout_ms`, or an error. It also returns 0 once the peer has
// proved itself.
static int await_frame(struct slurm_link *link, int timeout_ms, struct slurm_frame *ret_frame)
{
    bool was_trusted = link->is_trusted;
    int r;
    while ((r = slurm_link_next(link, ret_frame)) == 0 && link->is_trusted == was_trusted) {
        if (poll(&(struct pollfd){.fd = link->fd, .events = slurm_link_events(link)}, 1,
                 timeout_ms) == 0)
            return 0;
        if (!slurm_link_pump(link))
            return -ECONNRESET;
    }
    return r;
}

static int get_room(struct step *step, struct error *err)
{
    struct slurm *s = step->s;
    struct words wish = {.arena = s->arena};
    int r = make_wish(step, &wish, err);
    if (r == 0)
        r = open_link(step, 0, &step->room, err);
    if (r != 0)
        return r;
    slurm_link_send_words(&step->room, SLURM_ASK, 0, &wish);
    struct slurm_frame frame = {0};
    while ((r = await_frame(&step->room, -1, &frame)) == 0 || (r > 0 && frame.type == SLURM_WAIT))
        if (r > 0 && !slurm_has(&s->options, "quiet"))
            slurm_say(
                s, "Job %s step creation temporarily disabled, retrying (Requested nodes are busy)",
                step->job);
    if (r < 0 || frame.type != SLURM_GRANT)
        return error_set(err, -EINVAL, "Unable to create step for job %s: %s", step->job,
                         r > 0 ? arena_strndup(s->arena, frame.data, frame.size)
                               : slurm_link_explain(&step->room, s->arena));
    struct words counts = words_unpack(s->arena, frame.data, frame.size);
    step->number = arena_printf(s->arena, "%" PRIu32, frame.task);
    step->parts = arena_calloc(s->arena, step->hosts.count, sizeof(*step->parts));
    step->counts = arena_calloc(s->arena, step->hosts.count, sizeof(*step->counts));
    for (size_t i = 0; i < counts.count && i < step->hosts.count; i++) {
        int64_t tasks;
        if (!slurm_parse_number(counts.items[i], &tasks) || tasks == 0)
            continue;
        step->counts[step->count] = tasks;
        step->parts[step->count++] = (struct slurm_part){
            .name = step->hosts.items[i], .node = i, .tasks = tasks, .link.fd = -1};
        step->tasks += tasks;
    }
    return 0;
}

static struct words make_variables(const struct step *step)
{
    const struct slurm *s = step->s;
    struct words v = slurm_export(slurm_option(&s->options, "export"), &s->environment);
    struct words hosts = {.arena = s->arena};
    for (size_t i = 0; i < step->count; i++)
        words_add(&hosts, step->parts[i].name);
    const char *counts = slurm_text_counts(s->arena, step->counts, step->count);
    words_remove(&v, SLURM_OWN_JOB);
    words_putf(&v, "SLURM_STEP_NODELIST=%s", slurm_hosts_fold(&hosts));
    words_putf(&v, "SLURM_STEP_TASKS_PER_NODE=%s", counts);
    words_putf(&v, "SLURM_TASKS_PER_NODE=%s", counts);
    words_putf(&v, "SLURM_STEP_NUM_NODES=%zu", step->count);
    words_putf(&v, "SLURM_NNODES=%zu", step->count);
    words_putf(&v, "SLURM_STEP_NUM_TASKS=%" PRId64, step->tasks);
    words_putf(&v, "SLURM_NTASKS=%" PRId64, step->tasks);
    words_putf(&v, "SLURM_NPROCS=%" PRId64, step->tasks);
    if (step->needs.cpus_per_task > 0)
        words_putf(&v, "SLURM_CPUS_PER_TASK=%" PRId64, step->needs.cpus_per_task);
    if (slurm_has(&s->options, "job-name"))
        words_putf(&v, "SLURM_JOB_NAME=%s", slurm_option(&s->options, "job-name"));
    return v;
}

// ---- MPI programs: their own mpiexec starts them, and it starts its daemons by srun ----

// Returns 1 if the command is an MPI program.
static int find_mpi(const struct slurm *s, struct mpirun_mpi *ret_mpi, struct error *err)
{
    const char *type = slurm_option(&s->options, "mpi");
    type = type != NULL ? type : words_get(&s->environment, "SLURM_MPI_TYPE");
    if (text_is_equal(type, "none"))
        return 0;
    if (type != NULL && !text_starts_with(type, "pmix") && strcmp(type, "pmi2") != 0)
        return error_set(err, -EINVAL, "Invalid MPI type '%s': none, pmi2 or pmix", type);
    const char *program = s->options.words.items[0];
    enum mpirun_kind kind = text_is_equal(type, "pmi2") ? MPIRUN_MPICH : MPIRUN_OPENMPI;
    // The daemons of both MPIs are no MPI programs, whatever the user has set.
    if (strcmp(basename(program), "hydra_pmi_proxy") == 0 ||
        (!mpirun_find_kind(program, &kind) && type == NULL))
        return 0;
    const struct mpirun_options options = {
        .mpi = arena_strdup(s->arena, kind == MPIRUN_MPICH ? "mpich" : "openmpi")};
    int r = mpirun_mpi_find(&options, ret_mpi, err);
    return r < 0 ? r : 1;
}

static int redirect(const struct step *step, const char *option, int to, struct error *err)
{
    const char *pattern = slurm_option(&step->s->options, option);
    if (pattern == NULL || strcmp(pattern, "all") == 0)
        return 0;
    struct words values = slurm_pattern_values(&step->s->environment, step->number);
    const char *path = strcmp(pattern, "none") == 0 ? "/dev/null" : slurm_expand(&values, pattern);
    words_add(&values, "t=");
    words_add(&values, "n=");
    words_add(&values, "N=");
    if (strcmp(pattern, "none") != 0 && strcmp(path, slurm_expand(&values, pattern)) != 0)
        return error_set(err, -EINVAL,
                         "--%s: the ranks of an MPI program share one file, so "
                         "%%t, %%n and %%N are not possible",
                         option);
    AUTO_CLOSE int fd =
        open(path, to == STDIN_FILENO ? O_RDONLY : slurm_output_flags(step->s, &step->needs), 0666);
    if (fd < 0 || dup2(fd, to) < 0)
        return error_errno(err, -errno, "Could not open %s", path);
    if (to == STDOUT_FILENO && !slurm_has(&step->s->options, "error"))
        dup2(fd, STDERR_FILENO);
    return 0;
}

// Replaces this process. The connection that holds the step's room stays open.
static int become_mpiexec(struct step *step, const struct mpirun_mpi *mpi, struct error *err)
{
    static const char shim[] = "export SLURM_PROCID=${PMI_RANK:-$OMPI_COMM_WORLD_RANK} "
                               "SLURM_LOCALID=${MPI_LOCALRANKID:-$OMPI_COMM_WORLD_LOCAL_RANK} "
                               "SLURM_NTASKS=$0; exec \"$@\"";
    struct slurm *s = step->s;
    bool is_mpich = mpi->kind == MPIRUN_MPICH;
    struct words v = make_variables(step), args = {.arena = s->arena};
    words_putf(&v, "SLURM_NODELIST=%s", words_get(&v, "SLURM_STEP_NODELIST"));
    words_put(&v, "SLURM_OVERLAP=1");
    words_put(&v, "OMPI_MCA_hwloc_base_binding_policy=none");
    words_put(&v, "PRTE_MCA_hwloc_default_binding_policy=none");
    words_put(&v, "OMPI_ALLOW_RUN_AS_ROOT=1"); // the cluster's ACLs decide that
    words_put(&v, "OMPI_ALLOW_RUN_AS_ROOT_CONFIRM=1");
    if (words_get(&v, "PATH") == NULL)
        words_putf(&v, "PATH=%s", words_get(&s->environment, "PATH"));
    if (step->needs.limit > 0)
        words_putf(&v, "MPIEXEC_TIMEOUT=%" PRId64, step->needs.limit);
    if (slurm_has(&s->options, "pty"))
        slurm_say(s, "warning: --pty has no effect on an MPI program");
    words_addf(&args, "%s", mpi->mpiexec);
    if (slurm_has(&s->options, "label"))
        words_add(&args, is_mpich ? "-prepend-pattern" : "--tag-output");
    if (slurm_has(&s->options, "label") && is_mpich)
        words_add(&args, "%r: ");
    if (slurm_has(&s->options, "chdir")) {
        words_add(&args, "-wdir");
        words_add(&args, slurm_option(&s->options, "chdir"));
    }
    const char *tasks = words_get(&v, "SLURM_NTASKS");
    const char *const fixed[] = {"-n", tasks, "/bin/sh", "-c", shim, tasks};
    for (size_t i = 0; i < ARRAY_COUNT(fixed); i++)
        words_add(&args, fixed[i]);
    WORDS_FOREACH (&s->options.words, word)
        words_add(&args, word);
    int r = redirect(step, "input", STDIN_FILENO, err);
    r = r == 0 ? redirect(step, "output", STDOUT_FILENO, err) : r;
    r = r == 0 ? redirect(step, "error", STDERR_FILENO, err) : r;
    if (r != 0)
        return r;
    fcntl(step->room.fd, F_SETFD, 0);
    slurm_allow_many_files(false);
    execve(args.items[0], (char *const *)args.items, (char *const *)v.items);
    return error_errno(err, -errno, "%s", args.items[0]);
}

// ---- within a job ----

// Finishes all handshakes. A node waits only so long for that, and the output of the first task may
// block srun for longer.
static int greet_nodes(struct step *step, struct error *err)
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

static int start_tasks(struct step *step, struct error *err)
{
    struct slurm *s = step->s;
    struct words spec = make_spec(s, s->options.words.items), v = make_variables(step);
    const char *folder = slurm_option(&s->options, "chdir");
    if (folder != NULL)
        words_putf(&spec, "cwd=%s%s%s", folder[0] != '/' ? words_get(&spec, "cwd") : "",
                   folder[0] != '/' ? "/" : "", folder);
    words_addf(&spec, "step=%s", step->number);
    words_putf(&v, "SLURM_STEP_ID=%s", step->number);
    words_putf(&v, "SLURM_STEPID=%s", step->number);
    WORDS_FOREACH (&v, pair)
        words_addf(&spec, "env=%s", pair);
    int r = 0;
    for (size_t i = 0; i < step->count && r == 0; i++)
        r = open_link(step, step->parts[i].node, &step->parts[i].link, err);
    if (r == 0)
        r = greet_nodes(step, err);
    if (r == 0)
        r = slurm_run_tasks(s, &step->needs, step->number, step->parts, step->count, &spec, err);
    for (size_t i = 0; i < step->count; i++)
        slurm_link_close(&step->parts[i].link);
    return r;
}

// Of the files that the variables name, those of other nodes may be out of reach.
static int find_key(struct step *step, struct error *err)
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

static int run_in_job(struct step *step, struct error *err)
{
    static const char *const of_jobs[] = {"account", "comment",       "constraint",    "dependency",
                                          "gpus",    "gpus-per-node", "gpus-per-task", "gres",
                                          "hold",    "mem",           "mem-per-cpu",   "partition",
                                          "signal",  "tmp",           "wckey"};
    struct slurm *s = step->s;
    const char *binding = slurm_option(&s->options, "cpu-bind");
    struct words unbound = words_split(s->arena, "none,no,q,quiet", ',');
    if (binding != NULL && !words_has(&unbound, binding))
        slurm_say(s, "warning: --cpu-bind has no effect in Meseta");
    for (size_t i = 0; i < ARRAY_COUNT(of_jobs) && !step->has_own_job; i++)
        if (slurm_has(&s->options, of_jobs[i]))
            slurm_say(s, "warning: --%s has no effect on a step, which shares all of its job",
                      of_jobs[i]);
    if (step->has_own_job)
        step->needs.limit = 0;
    step->addresses = words_split(s->arena, words_get(&s->environment, SLURM_NODES), ',');
    step->hosts = words_split(s->arena, words_get(&s->environment, SLURM_HOSTS), ',');
    int r = find_key(step, err);
    if (r < 0)
        return r;
    if (step->key == NULL || step->hosts.count != step->addresses.count || step->hosts.count == 0)
        return error_set(err, -EINVAL, "The variables MESOS_SLURM_* of job %s are damaged",
                         step->job);
    struct mpirun_mpi mpi = {0};
    r = find_mpi(s, &mpi, err);
    AUTO_FREE char *mpiexec = mpi.mpiexec;
    if (r >= 0)
        r = get_room(step, err);
    if (r == 0)
        r = mpiexec != NULL ? become_mpiexec(step, &mpi, err) : start_tasks(step, err);
    slurm_link_close(&step->room);
    return r;
}

// ---- outside a job ----

// Listens on the address by which this machine reaches the service.
static int listen_for_job(struct slurm *s, const char **ret_address, struct error *err)
{
    const struct address *service;
    int r = slurm_ask(s, "/v1/runs?id=0", NULL, NULL, err);
    if (r != 0 || (r = cli_app_service(&s->cli, &service, err)) != 0)
        return r;
    struct addrinfo *found, hints = {.ai_socktype = SOCK_DGRAM};
    if (getaddrinfo(service->host, "1", &hints, &found) != 0)
        return error_set(err, -ENOENT, "Cannot resolve %s", service->host);
    struct sockaddr_storage own;
    struct sockaddr *at = (struct sockaddr *)&own;
    socklen_t size = sizeof(own);
    char ip[NI_MAXHOST] = "", port[NI_MAXSERV] = "";
    AUTO_CLOSE int probe = socket(found->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (connect(probe, found->ai_addr, found->ai_addrlen) == 0 &&
        getsockname(probe, at, &size) == 0)
        getnameinfo(at, size, ip, sizeof(ip), NULL, 0, NI_NUMERICHOST);
    freeaddrinfo(found);
    // Beside the service, its name may lead to loopback. The job may run on another machine.
    char real[INET_ADDRSTRLEN];
    if (host_is_loopback(ip) && own_address_guess(real) &&
        own_address_is_served(real, service->port))
        text_format(ip, sizeof(ip), "%s", real);
    int fd = slurm_listen(arena_printf(s->arena, "%s 0", ip), err);
    if (fd >= 0 && getsockname(fd, at, &size) == 0)
        getnameinfo(at, size, NULL, 0, port, sizeof(port), NI_NUMERICSERV);
    *ret_address = arena_printf(s->arena, "%s %s", ip, port);
    return fd;
}

// Waits until the job calls. A signal cancels it.
static int await_job(struct step *step, int listener, int signals, int64_t number,
                     struct slurm_link *link, struct error *err)
{
    struct slurm *s = step->s;
    const struct slurm_terms terms = {
        .needs_tls = membership_is_used(), .key = step->key, .context = "script"};
    for (bool has_waited = false;;) {
        struct pollfd polls[] = {{.fd = listener, .events = POLLIN},
                                 {.fd = signals, .events = POLLIN}};
        poll(polls, ARRAY_COUNT(polls), LOOK_MS);
        if (polls[1].revents != 0) {
            int r = slurm_act(s, &(struct slurm_id){.number = number}, "cancel", NULL, err);
            return r < 0 ? r
                         : error_set(err, -ECANCELED, "Job allocation %" PRId64 " has been revoked",
                                     number);
        }
        int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
        if (fd >= 0) {
            slurm_link_open(link, fd, &terms);
            await_frame(link, GREETING_S * 1000, &(struct slurm_frame){0});
            if (link->is_trusted && has_waited && !slurm_has(&s->options, "quiet"))
                slurm_say(s, "job %" PRId64 " has been allocated resources", number);
            if (link->is_trusted)
                return 0;
            slurm_link_close(link);
            continue;
        }
        AUTO_ARENA struct arena *page = arena_new(0, 0);
        struct json_tree *run;
        s->cli.arena = page;
        int r = slurm_get_run(s, number, &run, err);
        s->cli.arena = s->arena;
        if (r == 0 && !slurm_is_active(json_tree_text(run, "state")))
            return error_set(err, -ECANCELED,
                             "Job %" PRId64 " is %s, and has not started its tasks", number,
                             json_tree_text(run, "state"));
        if (r == 0 && !has_waited && strcmp(json_tree_text(run, "state"), "PENDING") == 0) {
            has_waited = true;
            if (!slurm_has(&s->options, "quiet"))
                slurm_say(s, "job %" PRId64 " queued and waiting for resources", number);
        }
    }
}

static int run_as_job(struct step *step, struct error *err)
{
    struct slurm *s = step->s;
    const char *address = NULL, *program = s->options.words.items[0];
    AUTO_CLOSE int listener = listen_for_job(s, &address, err);
    if (listener < 0)
        return listener;
    sigset_t ending;
    sigemptyset(&ending);
    sigaddset(&ending, SIGINT);
    sigaddset(&ending, SIGTERM);
    sigaddset(&ending, SIGHUP);
    sigprocmask(SIG_BLOCK, &ending, NULL);
    AUTO_CLOSE int signals = signalfd(-1, &ending, SFD_CLOEXEC);
    struct words spec = {.arena = s->arena}, args = {.arena = s->arena};
    step->key = slurm_random_text(s->arena);
    words_addf(&spec, "key=%s", step->key);
    words_addf(&spec, "srun=%s", address);
    words_add(&spec, "env=" SLURM_OWN_JOB "=1");
    int64_t number;
    struct slurm_part part = {.name = "the job's first node", .tasks = 1, .link.fd = -1};
    int r = slurm_submit(s, &step->needs, basename(program), program, &spec, &number, err);
    if (r != 0)
        return r == CLI_ERROR_UNREACHABLE ? r : error_wrap(err, r, "Unable to allocate resources");
    AUTO_FREE char *folder = path_own_directory();
    words_addf(&args, "%s/slurm/srun", folder);
    for (const char *const *at = s->args; *at != NULL; at++)
        words_add(&args, *at);
    spec = make_spec(s, args.items);
    r = await_job(step, listener, signals, number, &part.link, err);
    if (r == 0)
        r = slurm_run_tasks(s, &(struct slurm_needs){0}, NULL, &part, 1, &spec, err);
    slurm_link_close(&part.link);
    return r;
}

static int run(struct slurm *s, struct error *err)
{
    struct step step = {.s = s,
                        .job = words_get(&s->environment, "SLURM_JOB_ID"),
                        .has_own_job = words_get(&s->environment, SLURM_OWN_JOB) != NULL,
                        .room.fd = -1};
    if (s->options.words.count == 0)
        return error_set(err, -EINVAL, "No command given to execute.");
    if (slurm_read_needs(&s->options, &step.needs, err) < 0 ||
        (!step.has_own_job && slurm_check_options(s, err) < 0)) {
        slurm_say(s, "error: %s", err->text);
        return SLURM_BAD_OPTION;
    }
    slurm_allow_many_files(true);
    return step.job != NULL ? run_in_job(&step, err) : run_as_job(&step, err);
}

const struct slurm_command slurm_srun = {"srun",
                                         "COMMAND [ARGUMENT ...]",
                                         slurm_job_options,
                                         true,
                                         "srun: error: Unable to allocate resources",
                                         run};
