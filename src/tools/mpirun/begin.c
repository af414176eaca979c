// SPDX-License-Identifier: Apache-2.0
//
// Starts a job: launches a task on each chosen agent, starts mpiexec, and writes the tasks'
// scripts.

#include <arpa/inet.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "execute/execute.h"
#include "membership/membership_client.h"
#include "model/resources.h"
#include "mpirun/job.h"
#include "wire/wire.h"

#define SCRIPT_NAME "mesos-mpirun.sh" // in the sandbox

// ---- addresses ----

static bool parse_ip(const char *ip, uint16_t port, struct sockaddr_storage *ret_address,
                     socklen_t *ret_size)
{
    *ret_address = (struct sockaddr_storage){0};
    if (uv_ip4_addr(ip, port, (struct sockaddr_in *)ret_address) == 0) {
        *ret_size = sizeof(struct sockaddr_in);
        return true;
    }
    *ret_size = sizeof(struct sockaddr_in6);
    return uv_ip6_addr(ip, port, (struct sockaddr_in6 *)ret_address) == 0;
}

static bool is_of_this_machine(const char *ip)
{
    struct sockaddr_storage address;
    socklen_t size;
    if (!parse_ip(ip, 0, &address, &size))
        return false;
    AUTO_CLOSE int fd = socket(address.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    return fd >= 0 && bind(fd, (struct sockaddr *)&address, size) == 0;
}

// Finds the local address that the kernel would use to reach `ip`. No packet is sent.
static bool find_source(const char *ip, struct arena *arena, const char **ret_source)
{
    struct sockaddr_storage address;
    socklen_t size;
    char source[INET6_ADDRSTRLEN];
    if (!parse_ip(ip, 9, &address, &size))
        return false;
    AUTO_CLOSE int fd = socket(address.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || connect(fd, (struct sockaddr *)&address, size) < 0 ||
        getsockname(fd, (struct sockaddr *)&address, &size) < 0 ||
        uv_ip_name((struct sockaddr *)&address, source, sizeof(source)) != 0)
        return false;
    *ret_source = arena_strdup(arena, source);
    return true;
}

// Chooses our address for the agents. It is a loopback address only if all agents are local.
static void find_ip(struct job *job)
{
    job->ip = job->options->ip;
    if (job->ip != NULL)
        return;
    for (size_t i = 0; i < job->seat_count; i++) {
        const char *source;
        bool is_better = job->ip == NULL || text_starts_with(job->ip, "127.");
        if (is_better && find_source(job->seats[i].ip, job->arena, &source))
            job->ip = source;
    }
    if (job->ip == NULL)
        job->ip = "127.0.0.1";
}

// Gives each place a distinct label, because mpiexec merges places with equal ones. The agent's
// address is best, since ranks may use it to find each other. A made-up loopback address is used if
// that is shared, or is local under Open MPI, which would then bypass our launcher.
static void set_labels(struct job *job)
{
    for (size_t i = 0; i < job->seat_count; i++) {
        struct seat *seat = &job->seats[i];
        bool is_good = strchr(seat->ip, ':') == NULL && seat->ip[0] != '\0' &&
                       !(job->mpi->kind == MPIRUN_OPENMPI && is_of_this_machine(seat->ip));
        for (size_t k = 0; k < job->seat_count && is_good; k++)
            is_good = k == i || strcmp(job->seats[k].ip, seat->ip) != 0;
        seat->label = seat->ip;
        if (!is_good) {
            seat->label = arena_printf(job->arena, "127.%zu.%zu.%zu", 100 + i / 62500,
                                       1 + i / 250 % 250, 1 + i % 250);
            job->has_false_labels = true;
        }
    }
}

// Returns true if two places seem to share a machine, judging by addresses and hostnames.
static bool has_neighbours(const struct job *job)
{
    for (size_t i = 0; i < job->seat_count; i++)
        for (size_t k = 0; k < i; k++) {
            const struct seat *a = &job->seats[i], *b = &job->seats[k];
            if ((a->ip[0] != '\0' && strcmp(a->ip, b->ip) == 0) ||
                strcmp(a->hostname, b->hostname) == 0 ||
                (is_of_this_machine(a->ip) && is_of_this_machine(b->ip)))
                return true;
        }
    return false;
}

// ---- tasks ----

static void add_uri(Mesos__V1__CommandInfo *command, struct arena *arena, const struct buf *value,
                    const char *name, bool is_program)
{
    Mesos__V1__CommandInfo__URI *uri =
        WIRE_NEW(arena, Mesos__V1__CommandInfo__URI, mesos__v1__command_info__uri);
    uri->value = arena_strdup(arena, value->data);
    uri->output_file = arena_strdup(arena, name);
    uri->has_executable = true;
    uri->executable = is_program;
    uri->has_extract = true;
    uri->extract = false;
    command->uris[command->n_uris++] = uri;
}

static Mesos__V1__CommandInfo *make_command(const struct job *job, size_t i, struct arena *arena)
{
    Mesos__V1__CommandInfo *command =
        WIRE_NEW(arena, Mesos__V1__CommandInfo, mesos__v1__command_info);
    command->value = arena_strdup(arena, "exec /bin/sh ./" SCRIPT_NAME);
    command->has_shell = true;
    command->shell = true;
    command->uris = arena_calloc(arena, job->files->count + 1, sizeof(*command->uris));
    AUTO_BUF struct buf uri = BUF_INIT;
    for (size_t k = 0; k < job->files->count; k++) {
        buf_clear(&uri);
        serve_put_file_uri(job->serve, i, k, &uri);
        add_uri(command, arena, &uri, job->files->items[k].name, job->files->items[k].is_program);
    }
    buf_clear(&uri);
    serve_put_script_uri(job->serve, i,
                         &uri); // last, so asking for it means the files have arrived
    add_uri(command, arena, &uri, SCRIPT_NAME, false);
    return command;
}

static Mesos__V1__TaskInfo *make_task(const struct job *job, size_t i, const struct place *place,
                                      struct arena *arena)
{
    const struct seat *seat = &job->seats[i];
    char amounts[96];
    snprintf(amounts, sizeof(amounts), "cpus:%.3f;mem:%.3f",
             job->options->cpus * (double)seat->ranks,
             (double)job->options->mem / (1024.0 * 1024.0) * (double)seat->ranks);
    AUTO_RESOURCES struct resources *wanted = NULL;
    int r = resources_parse(amounts, "*", &wanted, NULL);
    CHECK(r == 0);
    Mesos__V1__TaskInfo *task = WIRE_NEW(arena, Mesos__V1__TaskInfo, mesos__v1__task_info);
    task->n_resources =
        resources_to_proto(wanted, arena, RESOURCES_NEW_FORM, false, &task->resources);
    AUTO_RESOURCES struct resources *left = place_resources(place);
    if (!execute_take(job->role, left, arena, &task->resources, &task->n_resources))
        return NULL;
    task->name = arena_strdup(arena, seat->task_id);
    task->task_id = WIRE_NEW(arena, Mesos__V1__TaskID, mesos__v1__task_id);
    task->task_id->value = task->name;
    task->agent_id = WIRE_NEW(arena, Mesos__V1__AgentID, mesos__v1__agent_id);
    task->agent_id->value = arena_strdup(arena, seat->agent_id);
    task->command = make_command(job, i, arena);
    return task;
}

static bool launch_seat(struct job *job, size_t i, const struct place *place)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Mesos__V1__TaskInfo *task = make_task(job, i, place, arena);
    if (task == NULL)
        return false;
    Mesos__V1__Offer__Operation__Launch launch = MESOS__V1__OFFER__OPERATION__LAUNCH__INIT;
    launch.task_infos = &task;
    launch.n_task_infos = 1;
    Mesos__V1__Offer__Operation operation = MESOS__V1__OFFER__OPERATION__INIT;
    operation.has_type = true;
    operation.type = MESOS__V1__OFFER__OPERATION__TYPE__LAUNCH;
    operation.launch = &launch;
    Mesos__V1__OfferID **ids;
    size_t count = place_offer_ids(place, arena, &ids);
    return scheduler_accept(job->scheduler, ids, count, &operation) == 0;
}

// ---- the attempt ----

static int make_directory(struct job *job, struct error *err)
{
    if (job->directory[0] != '\0')
        return 0;
    char directory[sizeof(job->directory)];
    snprintf(directory, sizeof(directory), "/tmp/mesos-mpirun-%d-XXXXXX", (int)getpid());
    if (mkdtemp(directory) == NULL)
        return error_errno(err, -errno, "Cannot make a directory below /tmp");
    snprintf(job->directory, sizeof(job->directory), "%s", directory);
    AUTO_FREE char *launcher = mem_printf("%s/" MPIRUN_LAUNCHER_NAME, directory);
    // An upgrade may have replaced our executable while the job waited. Use the new one.
    static const char gone[] = " (deleted)";
    char own[4096] = "";
    if (readlink("/proc/self/exe", own, sizeof(own) - 1) < 0)
        return error_errno(err, -errno, "/proc/self/exe");
    if (text_ends_with(own, gone))
        own[strlen(own) - strlen(gone)] = '\0';
    if (symlink(own, launcher) < 0)
        return error_errno(err, -errno, "Cannot make %s", launcher);
    return 0;
}

int job_take_places(struct job *job, struct place *const *chosen, size_t count,
                    const struct serve_callbacks *callbacks, struct error *err)
{
    int r = make_directory(job, err);
    if (r < 0)
        return r;
    job->arena = arena_new(0, 0);
    job->seats = arena_calloc(job->arena, count, sizeof(*job->seats));
    job->seat_count = count;
    job->attempt++;
    for (size_t i = 0; i < count; i++) {
        job->seats[i] = (struct seat){
            .agent_id = arena_strdup(job->arena, chosen[i]->agent_id),
            .node = arena_strdup(job->arena, chosen[i]->name),
            .hostname = arena_strdup(job->arena, chosen[i]->hostname),
            .ip = arena_strdup(job->arena, chosen[i]->ip != NULL ? chosen[i]->ip : ""),
            .task_id = arena_printf(job->arena, "mpi-%u-%zu", job->attempt, i),
            .ranks = chosen[i]->ranks,
        };
    }
    job->ports = job->options->ports;
    if (job->ports.is_default)
        (void)launch_ports_parse(scheduler_launch_ports(job->scheduler), &job->ports, NULL);
    find_ip(job);
    set_labels(job);
    AUTO_FREE char *socket_path = mem_printf("%s/" MPIRUN_SOCKET_NAME, job->directory);
    unlink(socket_path); // of an earlier attempt
    struct serve_options options = {
        .has_tls = membership_is_used(),
        .ip = job->ip,
        .ports = job->ports,
        .socket_path = socket_path,
        .place_count = count,
        .files = job->files,
    };
    r = serve_new(job->env, &options, callbacks, job, &job->serve, err);
    if (r < 0)
        return r;
    for (size_t i = 0; i < count; i++)
        job->seats[i].has_ended = !launch_seat(job, i, chosen[i]);
    return 0;
}

void job_drop_places(struct job *job)
{
    job->serve = serve_free(job->serve);
    job->arena = arena_free(job->arena);
    job->seats = NULL;
    job->seat_count = 0;
    job->has_false_labels = false;
    job->ip = NULL;
}

// ---- mpiexec ----

// Lowers the descriptor limit, and returns the old one. Open MPI closes every possible descriptor
// before it starts a launcher. With a container's limit of a million, that takes up to minutes.
static struct rlimit limit_files(size_t place_count)
{
    enum { FILES_OF_PLACE = 16, FILES_OF_ITSELF = 1024 };
    struct rlimit old;
    CHECK(getrlimit(RLIMIT_NOFILE, &old) == 0);
    struct rlimit enough = old;
    rlim_t wanted = FILES_OF_ITSELF + FILES_OF_PLACE * place_count;
    if (wanted < enough.rlim_cur)
        enough.rlim_cur = wanted;
    setrlimit(RLIMIT_NOFILE, &enough);
    return old;
}

int job_start_mpiexec(struct job *job, void (*on_exit)(void *ctx, pid_t pid, int status),
                      struct error *err)
{
    AUTO_FREE char *launcher = mem_printf("%s/" MPIRUN_LAUNCHER_NAME, job->directory);
    struct mpirun_slot *slots = arena_calloc(job->arena, job->seat_count, sizeof(*slots));
    for (size_t i = 0; i < job->seat_count; i++)
        slots[i] = (struct mpirun_slot){job->seats[i].label, job->seats[i].ranks};
    struct mpirun_job_spec spec = {
        .mpi = job->mpi,
        .options = job->options,
        .directory = job->directory,
        .launcher = launcher,
        .ip = job->ip,
        .has_false_labels = job->has_false_labels,
        .program = job->files->program,
        .slots = slots,
        .slot_count = job->seat_count,
        .ranks = job->ranks,
        .ports = job->ports,
    };
    char **arguments, **environment;
    int r = mpirun_mpi_command(&spec, job->arena, environ, &arguments, &environment, err);
    if (r < 0)
        return r;
    static const int fds[] = {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO};
    struct env_spawn spawn = {
        .file = job->mpi->mpiexec,
        .arguments = arguments,
        .environment = environment,
        .fds = fds,
        .fd_count = ARRAY_COUNT(fds),
        .end_signal = SIGTERM,
    };
    struct rlimit old = limit_files(job->seat_count);
    r = env_spawn(job->env, &spawn, on_exit, job, &job->mpiexec, NULL, err);
    setrlimit(RLIMIT_NOFILE, &old);
    return r;
}

// Open MPI 5 identifies machines by hostname, and mixes up the ranks of two daemons with the same
// name. So each place on a shared machine gets its own hostname, in a UTS namespace.
static void put_own_name(struct buf *script, const char *name)
{
    buf_printf(
        script,
        "if [ $# = 0 ]; then\n"
        "  own=--uts\n"
        "  unshare $own true 2>/dev/null ||\n"
        "    own='--uts --user --map-current-user --keep-caps'\n"
        "  unshare $own hostname %s || exit 126\n"
        "  exec unshare $own sh -c 'hostname %s && exec setpriv --ambient-caps=-all sh \"$0\" "
        "named' \"$0\"\n"
        "fi\n",
        name, name);
}

int job_launch(void *ctx, const char *label, const char *command, const char **ret_why)
{
    struct job *job = CHECK_CAST(job, JOB_MAGIC, ctx);
    size_t i = 0;
    while (i < job->seat_count && strcmp(job->seats[i].label, label) != 0)
        i++;
    if (i == job->seat_count) {
        *ret_why = "mpiexec wants to start something on a host that is not of this job";
        return -1;
    }
    if (job->seats[i].has_command) {
        *ret_why = "mpiexec wants to start more daemons, as MPI_Comm_spawn of MPICH does; that is "
                   "not possible here";
        return -1;
    }
    if (!job->seats[i].is_here) {
        *ret_why = "an agent has gone before it began";
        return -1;
    }
    job->seats[i].has_command = true;
    // Keep Open MPI's temporary files in the sandbox. In /tmp and /dev/shm they would collide
    // between agents of one machine, and would stay behind after a kill.
    static const char apart[] = "export OMPI_MCA_orte_tmpdir_base=\"$PWD\" "
                                "OMPI_MCA_btl_vader_backing_directory=\"$PWD\" "
                                "PRTE_MCA_prte_tmpdir_base=\"$PWD\" "
                                "OMPI_MCA_btl_sm_backing_directory=\"$PWD\"\n";
    AUTO_BUF struct buf script = BUF_INIT;
    bool is_prrte = strstr(command, "--prtemca ") != NULL;
    job->seats[i].has_name = is_prrte && has_neighbours(job);
    if (job->seats[i].has_name)
        put_own_name(&script, label);
    buf_printf(&script, "%s%s\n", job->mpi->kind == MPIRUN_OPENMPI ? apart : "", command);
    serve_give_script(job->serve, i, script.data);
    return (int)i;
}
