// SPDX-License-Identifier: Apache-2.0
//
// The options of sbatch, salloc and srun. One that is only a hint gives a warning. One that changes
// the result works, or is refused.

#include <string.h>

#include "base/mem.h"
#include "slurm/submit.h"

#define HINT .help = NULL
#define REFUSED(why) .help = (why), .is_refused = true

#define NO_BUFFERS "there are no burst buffers; --tmp gives space in $MESOS_SANDBOX"
#define AS_SUBMITTER "a job runs as the user who submits it"

const struct slurm_option slurm_job_options[] = {
    {"accel-bind", 0, SLURM_VALUE, HINT, .only = "srun"},
    {"account", 'A', SLURM_VALUE, .help = "the project that the job is counted for",
     .variable = "SBATCH_ACCOUNT"},
    {"acctg-freq", 0, SLURM_VALUE, HINT},
    {"array", 'a', SLURM_VALUE, .help = "run once for each index, as in 1,3,7-20:2%4",
     .only = "sbatch", .variable = "SBATCH_ARRAY_INX"},
    {"batch", 0, SLURM_VALUE, HINT, .only = "sbatch"},
    {"bb", 0, SLURM_VALUE, REFUSED(NO_BUFFERS)},
    {"bbf", 0, SLURM_VALUE, REFUSED(NO_BUFFERS)},
    {"bcast", 0, SLURM_OPTIONAL, REFUSED("programs run from the shared file system; leave it out"),
     .only = "srun"},
    {"bcast-exclude", 0, SLURM_VALUE, HINT, .only = "srun"},
    {"begin", 'b', SLURM_VALUE,
     .help = "start no earlier than 16:00, now+1hour or 2027-01-20T12:00"},
    {"bell", 0, SLURM_SWITCH, HINT, .only = "salloc"},
    {"chdir", 'D', SLURM_VALUE, .help = "the work directory"},
    {"cluster-constraint", 0, SLURM_VALUE, HINT},
    {"clusters", 'M', SLURM_VALUE, .help = "all, or " SLURM_CLUSTER, .variable = "SBATCH_CLUSTERS"},
    {"comment", 0, SLURM_VALUE, .help = "a note that squeue and sacct show"},
    {"compress", 0, SLURM_OPTIONAL, HINT, .only = "srun"},
    {"constraint", 'C', SLURM_VALUE, .help = "features of the agents, as in a&b or a|b",
     .variable = "SBATCH_CONSTRAINT"},
    {"container", 0, SLURM_VALUE, REFUSED("OCI bundles are not supported; use --container-image")},
    {"container-entrypoint", 0, SLURM_SWITCH,
     .help = "start each task through the image's entry point"},
    {"container-entrypoint-log", 0, SLURM_SWITCH,
     .help = "show the entry point's output, as always"},
    {"container-env", 0, SLURM_LIST, .help = "variables whose values win over the image's"},
    {"container-image", 0, SLURM_VALUE,
     .help = "run in this image: [USER@][REGISTRY#]IMAGE[:TAG], or a .sqsh file"},
    {"container-mount-home", 0, SLURM_SWITCH, .help = "mount your home directory; the default"},
    {"container-mounts", 0, SLURM_LIST, .help = "SRC[:DST[:FLAGS]], as in /data:/data:ro"},
    {"container-name", 0, SLURM_VALUE, .help = "keep the container for the job's other steps"},
    {"container-readonly", 0, SLURM_SWITCH, .help = "make the image read-only"},
    {"container-remap-root", 0, SLURM_SWITCH, .help = "appear as root in the container"},
    {"container-save", 0, SLURM_VALUE,
     REFUSED("images are not built here; --container-name keeps changes within a job")},
    {"container-unshare", 0, SLURM_VALUE,
     REFUSED("a container shares the network, IPC and host name of its job")},
    {"container-workdir", 0, SLURM_VALUE, .help = "the work directory in the container"},
    {"container-writable", 0, SLURM_SWITCH,
     .help = "allow changes to the image's files, which are not saved; the default"},
    {"contiguous", 0, SLURM_SWITCH, HINT},
    {"core-spec", 'S', SLURM_VALUE, HINT},
    {"cores-per-socket", 0, SLURM_VALUE,
     .help = "with --nodes and no number of tasks: a task for each"},
    {"cpu-bind", 0, SLURM_VALUE, .help = "none; a task may use all processors of its job",
     .only = "srun"},
    {"cpu-freq", 0, SLURM_VALUE, HINT},
    {"cpu_bind", 0, SLURM_VALUE, .help = "the same as --cpu-bind", .only = "srun"},
    {"cpus-per-gpu", 0, SLURM_VALUE, .help = "CPUs for each GPU",
     .variable = "SBATCH_CPUS_PER_GPU"},
    {"cpus-per-task", 'c', SLURM_VALUE, .help = "CPUs of each task"},
    {"deadline", 0, SLURM_VALUE, REFUSED("a job waits as long as it takes; `scancel` ends it")},
    {"delay-boot", 0, SLURM_VALUE, HINT},
    {"dependency", 'd', SLURM_VALUE,
     .help = "after, afterok, afternotok, afterany, aftercorr, singleton"},
    {"disable-status", 'X', SLURM_SWITCH, .help = "pass each Ctrl-C on to the tasks",
     .only = "srun"},
    {"distribution", 'm', SLURM_VALUE, HINT},
    {"epilog", 0, SLURM_VALUE, .help = "run this program after the step", .only = "srun"},
    {"error", 'e', SLURM_VALUE, .help = "the file for standard error", .only = "sbatch srun",
     .variable = "SBATCH_ERROR"},
    {"exact", 0, SLURM_SWITCH, .help = "the step takes only the CPUs of its tasks, as always",
     .only = "srun"},
    {"exclude", 'x', SLURM_VALUE, .help = "not on these nodes"},
    {"exclusive", 0, SLURM_OPTIONAL, .help = "the job takes all CPUs and GPUs of its nodes",
     .variable = "SBATCH_EXCLUSIVE"},
    {"export", 0, SLURM_VALUE, .help = "the variables to pass on: ALL, NONE, NAME, NAME=VALUE",
     .only = "sbatch srun", .variable = "SBATCH_EXPORT"},
    {"export-file", 0, SLURM_VALUE,
     .help = "pass on the variables in this file, each with a NUL at its end", .only = "sbatch"},
    {"extra-node-info", 'B', SLURM_VALUE,
     .help = "SOCKETS[:CORES[:THREADS]], as the options of these names"},
    {"get-user-env", 0, SLURM_OPTIONAL, .help = "start from the variables of a login",
     .only = "sbatch", .variable = "SBATCH_GET_USER_ENV"},
    {"gid", 0, SLURM_VALUE, REFUSED(AS_SUBMITTER)},
    {"gpu-bind", 0, SLURM_VALUE,
     .help = "none, per_task:N, single:N, map_gpu:LIST or mask_gpu:LIST",
     .variable = "SBATCH_GPU_BIND"},
    {"gpu-freq", 0, SLURM_VALUE, HINT},
    {"gpus", 'G', SLURM_VALUE, .help = "[TYPE:]N GPUs in all, or a share like 0.25",
     .variable = "SBATCH_GPUS"},
    {"gpus-per-node", 0, SLURM_VALUE, .help = "[TYPE:]N GPUs on each node",
     .variable = "SBATCH_GPUS_PER_NODE"},
    {"gpus-per-socket", 0, SLURM_VALUE, .help = "[TYPE:]N GPUs for each of --sockets-per-node"},
    {"gpus-per-task", 0, SLURM_VALUE, .help = "[TYPE:]N GPUs of its own for each task",
     .variable = "SBATCH_GPUS_PER_TASK"},
    {"gres", 0, SLURM_VALUE, .help = "gpu[:TYPE][:N] on each node, or shard[:TYPE][:N] of 8",
     .variable = "SBATCH_GRES"},
    {"gres-flags", 0, SLURM_VALUE, HINT},
    {"het-group", 0, SLURM_VALUE,
     REFUSED("all nodes of a job are alike; --relative chooses among them"), .only = "srun"},
    {"hint", 0, SLURM_VALUE, HINT},
    {"hold", 'H', SLURM_SWITCH, .help = "wait for `scontrol release`"},
    {"ignore-pbs", 0, SLURM_SWITCH, .help = "take #PBS and #BSUB lines for comments",
     .only = "sbatch", .variable = "SBATCH_IGNORE_PBS"},
    {"immediate", 'I', SLURM_OPTIONAL, .help = "give up if there is no room within so many seconds",
     .only = "salloc srun", .variable = "SBATCH_IMMEDIATE"},
    {"input", 'i', SLURM_VALUE, .help = "the file for standard input", .only = "sbatch srun",
     .variable = "SBATCH_INPUT"},
    {"interactive", 0, SLURM_SWITCH, .help = "one task on the first node, beside other steps",
     .only = "srun"},
    {"job-name", 'J', SLURM_VALUE, .help = "the job's name", .variable = "SBATCH_JOB_NAME"},
    {"jobid", 0, SLURM_VALUE, .help = "start a step in this running job of yours", .only = "srun"},
    {"kill-command", 'K', SLURM_OPTIONAL, .help = "the signal for the command if the job is ended",
     .only = "salloc", .variable = "SBATCH_KILL_CMD"},
    {"kill-on-bad-exit", 'K', SLURM_OPTIONAL, .help = "end the step when a task fails",
     .only = "srun"},
    {"kill-on-invalid-dep", 0, SLURM_VALUE, .help = "yes: cancel the job if its dependency fails",
     .only = "sbatch"},
    {"label", 'l', SLURM_SWITCH, .help = "put the task's number before each line", .only = "srun"},
    {"licenses", 'L', SLURM_VALUE,
     REFUSED("nobody counts licences; --dependency=singleton runs jobs in turn")},
    {"mail-type", 0, SLURM_LIST, .help = "send mail at these events, as in END,FAIL"},
    {"mail-user", 0, SLURM_VALUE, .help = "the address for that mail; default: your user name"},
    {"mcs-label", 0, SLURM_VALUE, HINT},
    {"mem", 0, SLURM_VALUE, .help = "memory on each node; 0 is all",
     .variable = "SBATCH_MEM_PER_NODE"},
    {"mem-bind", 0, SLURM_VALUE, HINT},
    {"mem-per-cpu", 0, SLURM_VALUE, .help = "memory for each CPU; default: 1G",
     .variable = "SBATCH_MEM_PER_CPU"},
    {"mem-per-gpu", 0, SLURM_VALUE, .help = "memory for each GPU",
     .variable = "SBATCH_MEM_PER_GPU"},
    {"mincpus", 0, SLURM_VALUE, .help = "at least so many CPUs on each node"},
    {"mpi", 0, SLURM_VALUE,
     .help = "pmi2 for MPICH, pmix for Open MPI, or none; default: by the program", .only = "srun"},
    {"msg-timeout", 0, SLURM_VALUE, HINT, .only = "srun"},
    {"multi-prog", 0, SLURM_SWITCH, .help = "the command is a file that names each task's program",
     .only = "srun"},
    {"network", 0, SLURM_VALUE, HINT},
    {"nice", 0, SLURM_OPTIONAL, .help = "lower the priority by this much; default: 100"},
    {"no-allocate", 'Z', SLURM_SWITCH, REFUSED("tasks run only within a job"), .only = "srun"},
    {"no-bell", 0, SLURM_SWITCH, .help = "do not ring the bell, as always", .only = "salloc"},
    {"no-container-entrypoint", 0, SLURM_SWITCH,
     .help = "skip the image's entry point; the default"},
    {"no-container-mount-home", 0, SLURM_SWITCH, .help = "do not mount your home directory"},
    {"no-container-remap-root", 0, SLURM_SWITCH,
     .help = "keep your name in the container; the default"},
    {"no-kill", 'k', SLURM_OPTIONAL, .help = "off; a job always ends when it loses a node"},
    {"no-requeue", 0, SLURM_SWITCH, .help = "never start again; refuse `scontrol requeue`",
     .only = "sbatch", .variable = "SBATCH_NO_REQUEUE"},
    {"no-shell", 0, SLURM_SWITCH,
     .help = "run no command; the job lasts until `scancel` or its limit", .only = "salloc"},
    {"nodefile", 'F', SLURM_VALUE, .help = "on the nodes in this file"},
    {"nodelist", 'w', SLURM_VALUE, .help = "on these nodes"},
    {"nodes", 'N', SLURM_VALUE, .help = "the number of nodes; of MIN-MAX it takes MIN"},
    {"ntasks", 'n', SLURM_VALUE, .help = "the number of tasks"},
    {"ntasks-per-core", 0, SLURM_VALUE, HINT},
    {"ntasks-per-gpu", 0, SLURM_VALUE, .help = "so many tasks share each GPU"},
    {"ntasks-per-node", 0, SLURM_VALUE, .help = "tasks on each node"},
    {"ntasks-per-socket", 0, SLURM_VALUE, HINT},
    {"open-mode", 0, SLURM_VALUE, .help = "append or truncate", .only = "sbatch srun",
     .variable = "SBATCH_OPEN_MODE"},
    {"output", 'o', SLURM_VALUE, .help = "the file for standard output", .only = "sbatch srun",
     .variable = "SBATCH_OUTPUT"},
    {"overcommit", 'O', SLURM_SWITCH, .help = "allow more tasks than CPUs",
     .variable = "SBATCH_OVERCOMMIT"},
    {"overlap", 0, SLURM_SWITCH, .help = "share CPUs and GPUs with other steps", .only = "srun"},
    {"oversubscribe", 's', SLURM_SWITCH, HINT},
    {"parsable", 0, SLURM_SWITCH, .help = "print only the job's number", .only = "sbatch"},
    {"partition", 'p', SLURM_VALUE, .help = "a partition that sinfo lists",
     .variable = "SBATCH_PARTITION"},
    {"power", 0, SLURM_VALUE, HINT},
    {"prefer", 0, SLURM_VALUE, HINT},
    {"preserve-env", 'E', SLURM_SWITCH,
     .help = "leave the job's SLURM_NTASKS and SLURM_NNODES to the tasks", .only = "srun"},
    {"priority", 0, SLURM_VALUE, .help = "a priority above 0, or TOP; for admins"},
    {"profile", 0, SLURM_VALUE, HINT},
    {"prolog", 0, SLURM_VALUE, .help = "run this program before the step", .only = "srun"},
    {"propagate", 0, SLURM_OPTIONAL,
     .help = "the limits of `ulimit` to pass on: ALL, NONE, STACK and so on",
     .only = "sbatch srun"},
    {"pty", 0, SLURM_SWITCH, .help = "give the first task a terminal", .only = "srun"},
    {"qos", 'q', SLURM_VALUE,
     .help = "scavenger: use idle room beyond your limits, and be preempted",
     .variable = "SBATCH_QOS"},
    {"quiet", 'Q', SLURM_SWITCH, .help = "print only warnings and errors"},
    {"quit-on-interrupt", 0, SLURM_SWITCH, .help = "end the step at the first Ctrl-C",
     .only = "srun"},
    {"reboot", 0, SLURM_SWITCH, REFUSED("a job cannot restart its nodes")},
    {"relative", 'r', SLURM_VALUE, .help = "begin at this node of the job, from 0", .only = "srun"},
    {"requeue", 0, SLURM_SWITCH, .help = "start again after the loss of a node", .only = "sbatch",
     .variable = "SBATCH_REQUEUE"},
    {"reservation", 0, SLURM_VALUE, .help = "run in this reservation",
     .variable = "SBATCH_RESERVATION"},
    {"resv-ports", 0, SLURM_OPTIONAL,
     REFUSED("a step gets no ports of its own; let the program choose"), .only = "srun"},
    {"send-libs", 0, SLURM_OPTIONAL, HINT, .only = "srun"},
    {"signal", 0, SLURM_VALUE, .help = "a signal before the time limit, as in USR1@90 or B:USR1@90",
     .variable = "SBATCH_SIGNAL"},
    {"slurmd-debug", 0, SLURM_VALUE, HINT, .only = "srun"},
    {"sockets-per-node", 0, SLURM_VALUE,
     .help = "with --nodes and no number of tasks: a task for each"},
    {"spread-job", 0, SLURM_SWITCH, HINT},
    {"switches", 0, SLURM_VALUE, HINT},
    {"task-epilog", 0, SLURM_VALUE, .help = "run this program after each task", .only = "srun"},
    {"task-prolog", 0, SLURM_VALUE,
     .help = "run this program before each task; it may print `export A=1`", .only = "srun"},
    {"tasks-per-node", 0, SLURM_VALUE, .help = "the same as --ntasks-per-node"},
    {"test-only", 0, SLURM_SWITCH, .help = "say when the job would start, and submit nothing",
     .only = "sbatch srun"},
    {"thread-spec", 0, SLURM_VALUE, HINT},
    {"threads", 'T', SLURM_VALUE, HINT, .only = "srun"},
    {"threads-per-core", 0, SLURM_VALUE, HINT},
    {"time", 't', SLURM_VALUE, .help = "the time limit: MINUTES, H:MM:SS or DAYS-H",
     .variable = "SBATCH_TIMELIMIT"},
    {"time-min", 0, SLURM_VALUE, HINT},
    {"tmp", 0, SLURM_VALUE, .help = "disk space in $MESOS_SANDBOX"},
    {"uid", 0, SLURM_VALUE, REFUSED(AS_SUBMITTER)},
    {"unbuffered", 'u', SLURM_SWITCH, .help = "pass output on before a line is complete",
     .only = "srun"},
    {"use-min-nodes", 0, SLURM_SWITCH, .help = "take the least of a range of nodes, as always"},
    {"verbose", 'v', SLURM_SWITCH, HINT},
    {"volume", 0, SLURM_LIST, .help = "NAME:PATH[:ro]: mount a volume at $MESOS_SANDBOX/PATH",
     .only = "sbatch"},
    {"wait", 'W', SLURM_SWITCH, .help = "wait for the job, and return its exit code",
     .only = "sbatch", .variable = "SBATCH_WAIT"},
    {"wait", 'W', SLURM_VALUE, .help = "end all tasks so many seconds after the first has ended",
     .only = "srun"},
    {"wait-all-nodes", 0, SLURM_VALUE, .help = "0 or 1; a job always waits for all its nodes",
     .only = "salloc sbatch"},
    {"wckey", 0, SLURM_VALUE, .help = "a note that squeue and sacct show",
     .variable = "SBATCH_WCKEY"},
    {"wrap", 0, SLURM_VALUE, .help = "run this text instead of a script", .only = "sbatch"},
    {"x11", 0, SLURM_OPTIONAL,
     REFUSED("displays are not forwarded; use `ssh -X` to the job's node"), .only = "salloc srun"},
    {0},
};

static void take_variables(struct slurm_options *o, const struct words *environment,
                           const char *const rows[][2], size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const char *value = words_get(environment, rows[i][1]);
        if (value != NULL && value[0] != '\0' && strcmp(value, "0") != 0)
            slurm_option_set(o, rows[i][0], value);
    }
}

// A job sets these variables for itself. They count for a step only if they say something else,
// because a step on some of the nodes gets just the tasks of those.
static void take_changed_sizes(struct slurm_options *o, const struct words *environment)
{
    int64_t tasks = words_get_number(environment, "SLURM_NTASKS");
    int64_t nodes = words_get_number(environment, "SLURM_JOB_NUM_NODES");
    int64_t per_node = words_get_number(environment, "SLURM_NTASKS_PER_NODE");
    struct words hosts = words_split(o->values.arena, words_get(environment, SLURM_HOSTS), ',');
    if (nodes == (int64_t)hosts.count && words_get(environment, "SLURM_STEP_ID") == NULL)
        nodes = words_get_number(environment, "SLURM_NNODES");
    if (nodes > 0 && nodes != (int64_t)hosts.count && !slurm_has(o, "nodelist"))
        slurm_option_set(o, "nodes", arena_printf(o->values.arena, "%lld", (long long)nodes));
    if (slurm_has(o, "ntasks-per-node") || slurm_has(o, "tasks-per-node"))
        return;
    if (tasks > 0 && tasks != words_get_number(environment, SLURM_TASKS))
        slurm_option_set(o, "ntasks", words_get(environment, "SLURM_NTASKS"));
    if (tasks == 0 && per_node > 0 && !slurm_has(o, "ntasks"))
        slurm_option_set(o, "ntasks-per-node", words_get(environment, "SLURM_NTASKS_PER_NODE"));
}

void slurm_read_srun_variables(struct slurm_options *o, const struct words *environment,
                               bool is_in_job)
{
    // Of two rows for one option, the later one wins.
    static const char *const always[][2] = {
        {"cpus-per-task", "SRUN_CPUS_PER_TASK"},
        {"disable-status", "SLURM_DISABLE_STATUS"},
        {"epilog", "SLURM_EPILOG"},
        {"export", "SLURM_EXPORT_ENV"},
        {"export", "SRUN_EXPORT_ENV"},
        {"gpu-bind", "SLURM_GPU_BIND"},
        {"immediate", "SLURM_IMMEDIATE"},
        {"kill-on-bad-exit", "SLURM_KILL_BAD_EXIT"},
        {"label", "SLURM_LABELIO"},
        {"overcommit", "SLURM_OVERCOMMIT"},
        {"prolog", "SLURM_PROLOG"},
        {"task-epilog", "SLURM_TASK_EPILOG"},
        {"task-prolog", "SLURM_TASK_PROLOG"},
        {"unbuffered", "SLURM_UNBUFFEREDIO"},
        {"wait", "SLURM_WAIT"},
    };
    static const char *const of_gpus[][2] = {{"gpus-per-task", "SLURM_GPUS_PER_TASK"},
                                             {"ntasks-per-gpu", "SLURM_NTASKS_PER_GPU"}};
    static const char *const outside[][2] = {
        {"account", "SLURM_ACCOUNT"},
        {"constraint", "SLURM_CONSTRAINT"},
        {"cpus-per-gpu", "SLURM_CPUS_PER_GPU"},
        {"dependency", "SLURM_DEPENDENCY"},
        {"exclusive", "SLURM_EXCLUSIVE"},
        {"gpus", "SLURM_GPUS"},
        {"gpus-per-node", "SLURM_GPUS_PER_NODE"},
        {"gres", "SLURM_GRES"},
        {"job-name", "SLURM_JOB_NAME"},
        {"mem", "SLURM_MEM_PER_NODE"},
        {"mem-per-cpu", "SLURM_MEM_PER_CPU"},
        {"mem-per-gpu", "SLURM_MEM_PER_GPU"},
        {"nodes", "SLURM_NNODES"},
        {"nodes", "SLURM_JOB_NUM_NODES"},
        {"ntasks", "SLURM_NPROCS"},
        {"ntasks", "SLURM_NTASKS"},
        {"ntasks-per-node", "SLURM_NTASKS_PER_NODE"},
        {"partition", "SLURM_PARTITION"},
        {"reservation", "SLURM_RESERVATION"},
        {"signal", "SLURM_SIGNAL"},
        {"time", "SLURM_TIMELIMIT"},
        {"wckey", "SLURM_WCKEY"},
    };
    bool names_gpus = slurm_has(o, "gres") || slurm_has(o, "gpus") ||
                      slurm_has(o, "gpus-per-node") || slurm_has(o, "gpus-per-task") ||
                      slurm_has(o, "ntasks-per-gpu");
    o->rank = 1;
    take_variables(o, environment, always, ARRAY_COUNT(always));
    if (!names_gpus)
        take_variables(o, environment, of_gpus, ARRAY_COUNT(of_gpus));
    if (is_in_job)
        take_changed_sizes(o, environment);
    else
        take_variables(o, environment, outside, ARRAY_COUNT(outside));
}
