// SPDX-License-Identifier: Apache-2.0
//
// srun with an MPI program: its own mpiexec starts it, and that starts its daemons by srun.
// srun stays the parent of mpiexec, because that may exit with 0 after a step that was cut short.

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/text.h"
#include "env/env.h"
#include "mpirun/mpirun.h"
#include "net/launch_ports.h"
#include "slurm/submit.h"

enum { RESPONSE_MS = 60000 };

static const char *find_type(const struct slurm *s)
{
    const char *type = slurm_option(&s->options, "mpi");
    return type != NULL ? type : words_get(&s->environment, "SLURM_MPI_TYPE");
}

bool slurm_step_has_pmi(const struct slurm_step *step)
{
    const char *type = find_type(step->s);
    bool is_in_image = step->needs.container.count > 0;
    return step->tasks > 1 && (type == NULL || (is_in_image && strcmp(type, "pmi2") == 0)) &&
           !slurm_is_mpi_daemon(step->s->options.words.items[0]);
}

static bool differs_by_task(const struct slurm *s, const char *option)
{
    const char *pattern = slurm_option(&s->options, option);
    struct words none = {.arena = s->arena}, of_task = words_split(s->arena, "t=x n=x N=x", ' ');
    return pattern != NULL &&
           strcmp(slurm_expand(&none, pattern), slurm_expand(&of_task, pattern)) != 0;
}

static bool has_options_that_mpiexec_lacks(const struct slurm *s)
{
    return slurm_has(&s->options, "epilog") || slurm_has(&s->options, "pty") ||
           differs_by_task(s, "input") || differs_by_task(s, "output") ||
           differs_by_task(s, "error");
}

static int find_mpiexec(const struct slurm *s, enum mpirun_kind kind, struct mpirun_mpi *ret_mpi,
                        struct error *err)
{
    const struct mpirun_options options = {
        .mpi = arena_strdup(s->arena, kind == MPIRUN_MPICH ? "mpich" : "openmpi")};
    int r = mpirun_mpi_find(&options, ret_mpi, err);
    return r < 0 ? r : 1;
}

int slurm_find_mpi(const struct slurm_step *step, const char *program, struct mpirun_mpi *ret_mpi,
                   struct error *err)
{
    const struct slurm *s = step->s;
    const char *type = find_type(s);
    if (text_is_equal(type, "none"))
        return 0;
    if (type != NULL && !text_starts_with(type, "pmix") && strcmp(type, "pmi2") != 0)
        return error_set(err, -EINVAL, "Invalid MPI type '%s': none, pmi2 or pmix", type);
    // The daemons of both MPIs are not MPI programs, whatever the user has set.
    if (slurm_is_mpi_daemon(program))
        return 0;
    // The program is in the image, so only the option can tell its MPI.
    if (step->needs.container.count > 0)
        return type != NULL && strcmp(type, "pmi2") != 0
                   ? find_mpiexec(s, MPIRUN_OPENMPI, ret_mpi, err)
                   : 0;
    enum mpirun_kind kind = text_is_equal(type, "pmi2") ? MPIRUN_MPICH : MPIRUN_OPENMPI;
    bool is_named = mpirun_find_kind(program, &kind);
    bool is_loaded = !is_named && mpirun_find_loaded_kind(program, &kind);
    if (is_named || type != NULL)
        return find_mpiexec(s, kind, ret_mpi, err);
    if (!is_loaded || kind == MPIRUN_MPICH) // The step's PMI server is enough for MPICH.
        return 0;
    // A program may get Open MPI through another library and never use it, so it is not refused.
    if (!has_options_that_mpiexec_lacks(s) && find_mpiexec(s, kind, ret_mpi, NULL) > 0)
        return 1;
    slurm_say(s,
              "warning: %s loads Open MPI, but starts without mpiexec; choose by --mpi=pmix or "
              "--mpi=none",
              program);
    return 0;
}

static int redirect(const struct slurm_step *step, const char *option, int to, struct error *err)
{
    const char *pattern = slurm_option(&step->s->options, option);
    if (pattern == NULL || strcmp(pattern, "all") == 0)
        return 0;
    struct words values = slurm_pattern_values(&step->s->environment, step->number);
    const char *path = strcmp(pattern, "none") == 0 ? "/dev/null" : slurm_expand(&values, pattern);
    if (differs_by_task(step->s, option))
        return error_set(err, -EINVAL,
                         "--%s: the ranks of an MPI program share one file, so "
                         "%%t, %%n and %%N are not possible",
                         option);
    AUTO_CLOSE int fd =
        slurm_open(path, to == STDIN_FILENO ? O_RDONLY : slurm_output_flags(step->s, &step->needs));
    if (fd < 0 || dup2(fd, to) < 0)
        return error_errno(err, fd < 0 ? fd : -errno, "Could not open %s", path);
    if (to == STDOUT_FILENO && !slurm_has(&step->s->options, "error"))
        dup2(fd, STDERR_FILENO);
    return 0;
}

static void add_words(struct words *args, const char *const *words, size_t count)
{
    for (size_t i = 0; i < count; i++)
        words_add(args, words[i]);
}

// mpiexec knows nothing of a step's GPUs, so a rank has to choose its own.
// The table has a word for each rank: its node, the step's GPUs there, and the places of its own.
static void add_choice_of_gpus(const struct slurm_step *step, struct words *args)
{
    static const char script[] =
        "set -- \"$(echo \"$0\" | cut -d' ' -f$((SLURM_PROCID + 1)) | tr : ' ')\" \"$@\"\n"
        "export CUDA_VISIBLE_DEVICES=\"$(set -- $1; [ -z \"$3\" ] || printenv " SLURM_DEVICES
        "$1 | cut -d, -f$3)\"\n"
        "export SLURM_STEP_GPUS=\"$CUDA_VISIBLE_DEVICES\" SLURM_GPUS_ON_NODE=\"$(set -- $1; echo "
        "$2)\"\n"
        "[ -z \"$GPU_DEVICE_ORDINAL\" ] || GPU_DEVICE_ORDINAL=$CUDA_VISIBLE_DEVICES\n"
        "[ -z \"$ZE_AFFINITY_MASK\" ] || ZE_AFFINITY_MASK=$CUDA_VISIBLE_DEVICES\n"
        "shift; exec \"$@\"";
    AUTO_BUF struct buf table = BUF_INIT;
    for (const struct slurm_part *part = step->parts; part < step->parts + step->count; part++) {
        for (size_t i = 0; i < (size_t)part->tasks; i++) {
            buf_printf(&table, "%s%zu:%d", table.size > 0 ? " " : "", part->node,
                       __builtin_popcountll(part->gpus));
            char separator = ':';
            for (uint64_t own = slurm_bind(&step->needs.binding, part->gpus, i); own != 0;
                 own &= own - 1) {
                buf_printf(&table, "%c%d", separator, __builtin_ctzll(own) + 1);
                separator = ',';
            }
        }
    }
    add_words(args,
              (const char *[]){"/bin/sh", "-c", script, arena_strdup(args->arena, table.data)}, 4);
}

static void put_ports(const char *range, struct words *v)
{
    struct launch_ports ports;
    if (range == NULL || launch_ports_parse(range, &ports, NULL) < 0)
        return;
    slurm_put_mpi_ports(range, v);
    const char **pairs =
        launch_ports_daemon_variables(v->arena, ports, (unsigned)env_random_u64(), v->items);
    for (; *pairs != NULL; pairs++)
        words_put(v, *pairs);
}

static struct words make_variables(const struct slurm_step *step)
{
    const struct slurm *s = step->s;
    struct words v = slurm_step_variables(step);
    words_putf(&v, "SLURM_NODELIST=%s", words_get(&v, "SLURM_STEP_NODELIST"));
    words_putf(&v, "SLURM_TASKS_PER_NODE=%s", words_get(&v, "SLURM_STEP_TASKS_PER_NODE"));
    words_put(&v, "SLURM_OVERLAP=1");
    words_put(&v, "OMPI_MCA_hwloc_base_binding_policy=none");
    words_put(&v, "PRTE_MCA_hwloc_default_binding_policy=none");
    words_put(&v, "OMPI_ALLOW_RUN_AS_ROOT=1"); // the cluster's ACLs decide that
    words_put(&v, "OMPI_ALLOW_RUN_AS_ROOT_CONFIRM=1");
    if (words_get(&v, "PATH") == NULL)
        words_putf(&v, "PATH=%s", words_get(&s->environment, "PATH"));
    put_ports(words_get(&s->environment, LAUNCH_PORTS_VARIABLE), &v);
    if (step->needs.limit > 0)
        words_putf(&v, "MPIEXEC_TIMEOUT=%" PRId64, step->needs.limit);
    if (step->devices != NULL)
        slurm_put_devices(&s->environment, step->devices, &v);
    return v;
}

static void warn_of_options(const struct slurm_step *step)
{
    const struct slurm *s = step->s;
    const char *limits = slurm_option(&s->options, "propagate");
    if (slurm_has(&s->options, "pty"))
        slurm_say(s, "warning: --pty has no effect on an MPI program");
    if (step->needs.wait > 0)
        slurm_say(s, "warning: --wait has no effect on an MPI program");
    // The ranks get all limits of this srun. One outside the job has passed on only the named ones.
    if (limits != NULL && limits[0] != '\0' && !text_is_equal_nocase(limits, "ALL") &&
        !step->is_relayed)
        slurm_say(s, "warning: --propagate has no effect on an MPI program");
}

// Waits for mpiexec, and passes on each blocked signal that has reached neither it nor the ranks.
// Returns its exit code. MPICH's is 0 if the ranks die of a signal that it has passed on.
static int await_mpiexec(const struct slurm *s, pid_t pid, const sigset_t *blocked)
{
    int status = 0, ending = 0;
    for (siginfo_t info; waitpid(pid, &status, WNOHANG) == 0;) {
        int signal = sigwaitinfo(blocked, &info);
        if (signal < 0 || signal == SIGCHLD)
            continue;
        bool is_typed = info.si_code == SI_KERNEL && signal != SIGHUP;
        bool is_of_node = info.si_code == SI_USER &&
                          info.si_pid == words_get_number(&s->environment, SLURM_PARENT);
        if (!is_typed && !is_of_node)
            kill(pid, signal);
        if (signal == SIGTERM || signal == SIGINT)
            ending = signal;
    }
    if (WIFSIGNALED(status))
        return 128 + WTERMSIG(status);
    return status == 0 && ending != 0 ? 128 + ending : WEXITSTATUS(status);
}

// Gives the step's room back. Returns whether the first node says that the job is ending.
static bool was_cut_short(struct slurm_link *room)
{
    struct slurm_frame frame;
    shutdown(room->fd, SHUT_WR);
    while (slurm_await_frame(room, RESPONSE_MS, &frame) > 0)
        if (frame.type == SLURM_CUT_SHORT || frame.type == SLURM_END)
            return true;
    return false;
}

static int supervise_mpiexec(struct slurm_step *step, const struct words *args,
                             const struct words *variables, struct error *err)
{
    sigset_t blocked, usual;
    sigfillset(&blocked);
    sigdelset(&blocked, SIGTSTP); // a shell stops both processes
    sigdelset(&blocked, SIGTTIN);
    sigdelset(&blocked, SIGTTOU);
    sigprocmask(SIG_BLOCK, &blocked, &usual);
    signal(SIGCHLD, SIG_DFL);
    pid_t parent = getpid(), pid = fork();
    if (pid < 0)
        return error_errno(err, -errno, "Cannot start %s", args->items[0]);
    if (pid == 0) {
        sigprocmask(SIG_SETMASK, &usual, NULL);
        slurm_allow_many_files(false);
        if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent)
            execve(args->items[0], (char *const *)args->items, (char *const *)variables->items);
        slurm_say(step->s, "error: %s: %s", args->items[0], strerror(errno));
        _exit(1);
    }
    int code = await_mpiexec(step->s, pid, &blocked);
    return code == 0 && was_cut_short(&step->room) ? 128 + SIGTERM : code;
}

int slurm_run_mpiexec(struct slurm_step *step, const struct mpirun_mpi *mpi, struct error *err)
{
    static const char shim[] = "export SLURM_PROCID=${PMI_RANK:-$OMPI_COMM_WORLD_RANK} "
                               "SLURM_LOCALID=${MPI_LOCALRANKID:-$OMPI_COMM_WORLD_LOCAL_RANK} "
                               "SLURM_NTASKS=$0; exec \"$@\"";
    struct slurm *s = step->s;
    bool is_mpich = mpi->kind == MPIRUN_MPICH;
    struct words v = make_variables(step), args = {.arena = s->arena};
    if (slurm_has(&s->options, "epilog") && !step->is_relayed)
        return error_set(err, -EINVAL,
                         "--epilog does not go with an MPI program; run it after srun");
    warn_of_options(step);
    words_addf(&args, "%s", mpi->mpiexec);
    if (slurm_has(&s->options, "label"))
        words_add(&args, is_mpich ? "-prepend-pattern" : "--tag-output");
    if (slurm_has(&s->options, "label") && is_mpich)
        words_add(&args, "%r: ");
    if (slurm_has(&s->options, "chdir")) {
        words_add(&args, "-wdir");
        words_add(&args, slurm_option(&s->options, "chdir"));
    }
    const char *tasks = arena_printf(s->arena, "%" PRId64, step->tasks);
    add_words(&args, (const char *[]){"-n", tasks, "/bin/sh", "-c", shim, tasks}, 6);
    bool chooses = step->needs.names_gpus || slurm_has(&s->options, "gpu-bind");
    if (step->has_gpus && step->devices == NULL &&
        (chooses || words_get(&v, "CUDA_VISIBLE_DEVICES") != NULL))
        add_choice_of_gpus(step, &args);
    add_words(&args, step->command.items, step->command.count);
    int r = redirect(step, "input", STDIN_FILENO, err);
    r = r == 0 ? redirect(step, "output", STDOUT_FILENO, err) : r;
    r = r == 0 ? redirect(step, "error", STDERR_FILENO, err) : r;
    return r == 0 ? supervise_mpiexec(step, &args, &v, err) : r;
}
