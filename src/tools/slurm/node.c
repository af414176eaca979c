// SPDX-License-Identifier: Apache-2.0
//
// A job on one node: its script, its signals and its end.

#include "slurm/node.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/base64.h"
#include "base/check.h"
#include "base/fd.h"
#include "base/mem.h"
#include "container/output_handover.h"
#include "env/clock.h"
#include "env/task_process.h"
#include "model/preemption.h"
#include "model/task_message.h"
#include "model/task_start.h"
#include "slurm/container.h"

enum { TICK_MS = 1000 };
enum { WATCH_AFTER_MS = 20 }; // a shorter job is not worth a watch on its memory

// If the agent does not name the GPUs, they count from 0, as they do with cgroups/devices.
static void find_devices(struct node *node)
{
    struct words given = words_select(&node->spec, "env");
    int64_t count = words_get_number(&given, "SLURM_GPUS_ON_NODE");
    node->devices = words_split(node->arena, getenv("CUDA_VISIBLE_DEVICES"), ',');
    node->knows_devices = (int64_t)node->devices.count == count;
    if (!node->knows_devices)
        node->devices = (struct words){.arena = node->arena};
    for (int i = 0; i < count && i < SLURM_GPUS_MAX && !node->knows_devices; i++)
        words_addf(&node->devices, "%d", i);
    node->numbers = words_split(node->arena, getenv("MESOS_GPUS"), ',');
    if (node->numbers.count != node->devices.count)
        node->numbers = node->devices;
}

static int read_spec(struct node *node, struct error *err)
{
    AUTO_BUF struct buf text = BUF_INIT;
    const char *part;
    for (int i = 0; (part = getenv(arena_printf(node->arena, SLURM_SPEC "%d", i))) != NULL; i++)
        buf_puts(&text, part);
    AUTO_FREE char *data = mem_alloc(text.size + 3);
    ssize_t size = text.size > 0 ? base64_decode(text.data, text.size, data) : 0;
    node->spec = words_unpack(node->arena, data, size > 0 ? (size_t)size : 0);
    struct words hosts = words_split(node->arena, getenv("MESOS_JOB_HOSTS"), ',');
    node->key = words_get(&node->spec, "key");
    node->job = node_getenv("MESOS_JOB_ELEMENT_ID");
    node->rank = strtoul(node_getenv("MESOS_JOB_RANK"), NULL, 10);
    node->count = hosts.count;
    if (node->key == NULL || node->rank >= node->count)
        return error_set(err, -EINVAL, "This program is a part of the jobs of sbatch and srun");
    struct words names = words_split(node->arena, getenv("MESOS_JOB_NODE_NAMES"), ',');
    node->hosts = node_choose_hosts(node);
    node->host = node->hosts.items[node->rank];
    node->name = names.count == hosts.count ? names.items[node->rank] : node->host;
    node->context = arena_printf(node->arena, "%s %zu", node->job, node->rank);
    node->cpus = words_get_number(&node->spec, "cpus");
    // The processes of a job with one node may still connect to an mpiexec under salloc.
    const char *ports = words_get(&node->spec, "ports");
    if (ports != NULL && (node->count > 1 || words_get(&node->spec, "srun") != NULL))
        (void)launch_ports_parse(ports, &node->firewall.ports, NULL);
    find_devices(node);
    node->free = arena_calloc(node->arena, node->count, sizeof(*node->free));
    for (size_t i = 0; i < node->count; i++)
        node->free[i] = node_whole_room(node);
    return 0;
}

static int write_key_file(struct node *node, struct error *err)
{
    AUTO_FREE char *sandbox = getcwd(NULL, 0);
    node->key_file = arena_printf(node->arena, "%s/slurm_key", sandbox);
    words_addf(&node->own, SLURM_KEY_FILE "%zu=%s", node->rank, node->key_file);
    umask(077);
    return file_write(node->key_file, node->key, strlen(node->key), err);
}

// A job with one node needs no port.
static int listen_for_srun(struct node *node, struct words *addresses, struct error *err)
{
    if (node->count == 1) {
        words_addf(addresses, "@mesos-slurm-%s", slurm_random_text(node->arena));
        return slurm_listen(words_join(addresses, ""), err);
    }
    struct words ips = words_split(node->arena, getenv("MESOS_JOB_IPS"), ',');
    struct words ports = words_split(node->arena, getenv("MESOS_JOB_PORTS"), ',');
    if (ips.count != node->count || ports.count != node->count)
        return error_set(err, -EINVAL, "The addresses of the job's nodes are missing");
    for (size_t i = 0; i < node->count; i++)
        words_addf(addresses, "%s %s", ips.items[i], ports.items[i]);
    const char *port = ports.items[node->rank];
    int fd = slurm_listen(arena_printf(node->arena, "%s %s", ips.items[node->rank], port), err);
    if (fd == -EADDRNOTAVAIL) // the agent advertises an address that is translated
        fd = slurm_listen(arena_printf(node->arena, "0.0.0.0 %s", port), err);
    return fd;
}

// ---- children ----

void node_enter_child(const struct node *node, const struct words *spec, const int fds[3])
{
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    setsid();
    for (int i = 0; i < 3; i++)
        dup2(fds[i], i);
    slurm_allow_many_files(false);
    slurm_set_limits(spec);
    umask((mode_t)words_get_number(spec, "umask"));
    const char *folder = words_get(spec, "cwd");
    if (folder != NULL && chdir(folder) < 0) {
        fprintf(stderr, "slurmstepd-%s: error: couldn't chdir to `%s': %s: going to /tmp instead\n",
                node->name, folder, strerror(errno));
        if (chdir("/tmp") < 0)
            _exit(1);
    }
}

void node_execute(const struct node *node, const char *program, const struct words *spec,
                  const struct words *environment)
{
    struct words args = {.arena = node->arena}, given = words_select(spec, "arg");
    if (program != NULL || given.count == 0)
        words_add(&args, program != NULL ? program : "");
    WORDS_FOREACH (&given, arg)
        words_add(&args, arg);
    CHECK(args.items != NULL);
    environ = (char **)(uintptr_t)environment->items;
    execvp(args.items[0], (char *const *)args.items);
    int code = errno;
    fprintf(stderr, "slurmstepd-%s: error: execve(): %s: %s\n", node->name, args.items[0],
            strerror(code));
    _exit(code);
}

// Opens the file that the spec names under `name`. Returns the descriptor, or -errno.
static int open_stream(struct node *node, const char *name, int flags, struct error *err)
{
    struct words values = slurm_pattern_values(&node->environment, "batch");
    words_addf(&values, "N=%s", node->host);
    words_add(&values, "n=0");
    words_add(&values, "t=0");
    const char *pattern = strcmp(name, "in") == 0 ? words_get(&node->spec, "container_in") : NULL;
    const char *path =
        slurm_expand(&values, pattern != NULL ? pattern : words_get(&node->spec, name));
    const char *folder = words_get(&node->spec, "cwd");
    // A missing work directory is no folder to make: a file system may be away.
    bool is_lost = path[0] != '/' && access(folder, F_OK) < 0;
    if (path[0] != '/')
        path = arena_printf(node->arena, "%s/%s", folder, path);
    int fd = is_lost ? -errno : slurm_open(path, flags | O_CLOEXEC | O_NOCTTY);
    if (is_lost)
        fprintf(stderr,
                "mesos-slurm-node: This node cannot enter the work directory %s. Name a shared "
                "directory with --chdir, or upload yours with `mesos job submit --copy=DIR`\n",
                folder);
    return fd >= 0 ? fd : error_errno(err, fd, "Could not open std%s file %s", name, path);
}

// Executes the script at `path`, in its container if it has one.
static _Noreturn void execute_script(const struct node *node, const char *path)
{
    struct words request = words_select(&node->spec, "container"), spec = {.arena = node->arena};
    if (request.count == 0)
        node_execute(node, path, &node->spec, &node->environment);
    AUTO_FREE char *directory = path_own_directory();
    words_add(&request, "step=batch");
    words_add(&request, "--");
    words_add(&request, path);
    WORDS_FOREACH (&request, word)
        words_addf(&spec, "arg=%s", word);
    WORDS_FOREACH (&node->spec, pair)
        words_add(&spec, pair);
    node_execute(node, arena_printf(node->arena, "%s/" SLURM_CONTAINER_PROGRAM, directory), &spec,
                 &node->environment);
}

static int start_script(struct node *node, struct error *err)
{
    const char *text = words_get(&node->spec, "script");
    AUTO_FREE char *sandbox = getcwd(NULL, 0);
    const char *path = arena_printf(node->arena, "%s/slurm_script", sandbox);
    umask(077);
    int r = file_write(path, text, strlen(text), err);
    if (r < 0 || chmod(path, 0700) < 0)
        return r < 0 ? r : error_errno(err, -errno, "%s", path);
    umask((mode_t)words_get_number(&node->spec, "umask"));
    bool appends = words_get(&node->spec, "append") != NULL ||
                   words_get(&node->environment, "SLURM_RESTART_COUNT") != NULL;
    int flags = O_WRONLY | O_CREAT | O_APPEND | (appends ? 0 : O_TRUNC);
    AUTO_CLOSE int in = open_stream(node, "in", O_RDONLY, err);
    AUTO_CLOSE int out = in >= 0 ? open_stream(node, "out", flags, err) : in;
    int notes = out >= 0 ? open_stream(node, "err", flags, err) : out;
    if (notes < 0)
        return notes;
    if (node->output_socket >= 0)
        output_hand_over(node->output_socket, out, notes);
    node->notes = notes;
    node->script = fork();
    if (node->script == 0) {
        node_enter_child(node, &node->spec, (int[]){in, out, notes});
        words_putf(&node->environment, "SLURM_TASK_PID=%d", (int)getpid());
        execute_script(node, path);
    }
    return node->script > 0 ? 0 : error_errno(err, -errno, "Cannot start the script");
}

// ---- a job that cannot begin here ----

static const char *failure_path(const struct node *node)
{
    return arena_printf(node->arena, "%s/" TASK_FAILURE_FILE, node_getenv("MESOS_SANDBOX"));
}

static void write_failure(const struct node *node, const char *mark, const struct error *err)
{
    const char *line = arena_printf(node->arena, "%s%s\n", mark, err->text);
    umask(022);
    if (file_write(failure_path(node), line, strlen(line), NULL) == 0)
        return;
    (void)unlink(failure_path(node));
    if (symlink(arena_printf(node->arena, "%s" TASK_FAILURE_SHORT_TEXT, mark), failure_path(node)) <
        0)
        perror(failure_path(node));
}

// Tells the service that another node may try. Returns `code`.
static int refuse(const struct node *node, int code, const struct error *err)
{
    write_failure(node, node_getenv(TASK_MARK_VARIABLE), err);
    return code;
}

// The script could read the mark in /proc, but it has begun.
static void revoke_mark(const struct node *node)
{
    const char *mark = node_getenv(TASK_MARK_VARIABLE);
    AUTO_CLOSE int fd = open(failure_path(node), O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
    char *text = arena_zalloc(node->arena, strlen(mark) + 1);
    if ((readlink(failure_path(node), text, strlen(mark)) > 0 ||
         read(fd, text, strlen(mark)) > 0) &&
        strcmp(text, mark) == 0)
        unlink(failure_path(node));
}

// A folder that is closed to the user is so on all nodes.
static int check_directory(const struct node *node, struct error *err)
{
    const char *folder = words_get(&node->spec, "cwd");
    if (getenv(TASK_STRICT_VARIABLE) == NULL || folder == NULL)
        return 0;
    if (access(folder, F_OK) == 0 || errno == EACCES)
        return 0;
    return error_errno(err, -errno, "cannot enter %s", folder);
}

// srun outside a job has asked for this job, and waits for it to call.
static int call_srun(struct node *node, struct error *err)
{
    const char *address = words_get(&node->spec, "srun");
    int fd = slurm_connect(address, NULL);
    if (fd < 0) {
        struct words names = words_split(node->arena, node_getenv("MESOS_JOB_NODE_NAMES"), ',');
        error_set(err, fd,
                  "%s cannot connect to %s: %s. A firewall blocks that port, or the job's srun or "
                  "salloc is gone. From a machine that accepts no connections, use `mesos job "
                  "submit --copy=DIR` and `mesos job ssh`, or run srun on a login node",
                  node->rank < names.count ? names.items[node->rank] : node->name,
                  slurm_text_address(node->arena, address), strerror(-fd));
        write_failure(node, "", err); // without the mark, since the node is not to blame
        return fd;
    }
    node_steps_add(node, fd, NODE_SCRIPT);
    return 0;
}

static int begin_job(struct node *node, struct error *err)
{
    bool has_script = words_get(&node->spec, "script") != NULL;
    int r = check_directory(node, err);
    if (r == 0 && has_script)
        r = start_script(node, err);
    if (r < 0)
        return refuse(node, r, err);
    return has_script ? 0 : call_srun(node, err);
}

// An srun outside the job wants to start a step. It asks again if no call comes.
static void call_guest(struct node *node)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *address = node->rank == 0 ? slurm_call_unpack(arena, node->call) : NULL;
    int fd = address != NULL ? slurm_begin_connect(address, NULL) : -1;
    if (fd >= 0)
        node_steps_add(node, fd, NODE_GUEST);
}

// ---- signals and the end ----

static void send_signal(struct node *node, enum slurm_target target, int signal)
{
    if (target == SLURM_TO_ALL && signal == SIGKILL) {
        task_process_signal_all(SIGKILL, NULL);
        return;
    }
    if (target == SLURM_TO_SCRIPT) {
        // The script may have become srun, which passes on only what its node has queued.
        if (node->script > 0)
            sigqueue(node->script, signal, (union sigval){0});
        return;
    }
    AUTO_BUF struct buf groups = BUF_INIT;
    node_steps_list_tasks(node, &groups);
    if (target != SLURM_TO_STEPS && node->script > 0)
        buf_append(&groups, &node->script, sizeof(node->script));
    node_signal_groups(&groups, true, signal);
}

bool node_is_in_grace(const struct node *node)
{
    return env_read_ms() < node->grace_ends_ms;
}

static void terminate(struct node *node, bool is_out_of_time)
{
    const char *what = arena_printf(node->arena, "ON %s CANCELLED AT %s%s", node->name,
                                    slurm_text_time(node->arena, time(NULL), ""),
                                    is_out_of_time       ? " DUE TO TIME LIMIT"
                                    : node->is_preempted ? " DUE TO PREEMPTION"
                                                         : "");
    if (node->script > 0)
        dprintf(node->notes, "slurmstepd-%s: error: *** JOB %s %s ***\n", node->name, node->job,
                what);
    node_steps_tell(node, what);
    node->terminate_ms = 0;
    node->is_ending = true;
    node->grace_ends_ms = env_read_ms() + 1000 * (int64_t)SLURM_KILL_WAIT_S;
    node_steps_refuse_waiting(node);
    if (!is_out_of_time)
        node_steps_break(node);
    // Open MPI starts this node's ranks without a step, but they count as one.
    node->waits_for_mpi |= node->rank == 0 && node_has_ranks();
    node->has_broken_step |= node->waits_for_mpi && !is_out_of_time;
    AUTO_BUF struct buf warned = BUF_INIT;
    node_steps_list_warned(node, &warned);
    node_terminate_all(&warned);
    node_steps_spread_end(node); // only now, or the script could go on after its step
}

// A job does not outlive one of its nodes, and the service may say so too late for the tasks.
static void follow_other_node(struct node *node)
{
    if (!node->hears_of_end || node->is_ending)
        return;
    terminate(node, node->is_out_of_time);
    node->echo_ends_ms = node->grace_ends_ms;
}

// A preempted job with --signal gets that signal first, because SIGTERM would end a program that
// catches only its own. Returns false if nobody is there to get it.
static bool warn_of_preemption(struct node *node)
{
    int signal = (int)words_get_number(&node->spec, "signal");
    enum slurm_target target = words_get_number(&node->spec, "signal_to");
    if (node->terminate_ms != 0)
        return true;
    if (!node->is_preempted || signal == 0 || node->is_ending)
        return false;
    if (target == SLURM_TO_STEPS && !node_steps_are_busy(node, false) && !node_has_ranks())
        return false;
    send_signal(node, target, signal);
    node->terminate_ms =
        env_read_ms() + 1000 * (int64_t)(node->preemption_grace_s - SLURM_PREEMPTION_TERM_S);
    node->is_ending = node->rank > 0; // no further order comes when the script has ended
    return true;
}

// A second SIGTERM for the same end could interrupt a program that saves its work.
static void take_sigterm(struct node *node, bool is_out_of_time)
{
    bool is_echo = env_read_ms() < node->echo_ends_ms;
    node->echo_ends_ms = 0;
    node->is_out_of_time |= is_out_of_time;
    if (!is_echo && (is_out_of_time || !warn_of_preemption(node)))
        terminate(node, is_out_of_time);
}

static void reap(struct node *node)
{
    int status;
    for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;) {
        if (pid == node->script) {
            node->script = 0;
            node->status = status;
            node->is_over = true;
        }
        node_steps_note_exit(node, pid, status);
    }
}

// The executor queues SIGTERM at the time limit, and kills all after the grace period.
static void take_signals(struct node *node, int fd, bool may_call)
{
    bool is_killed = false, has_exits = false;
    for (struct signalfd_siginfo info; read(fd, &info, sizeof(info)) == sizeof(info);) {
        if (info.ssi_signo == SIGCHLD) {
            has_exits = true;
        } else if (info.ssi_signo == SIGTERM && info.ssi_code == SI_QUEUE) {
            take_sigterm(node, true);
        } else if (info.ssi_signo == SIGTERM) {
            is_killed = true; // signals are read by their numbers, so a notice may still follow
        } else if (info.ssi_signo == PREEMPTION_SIGNAL && info.ssi_code == SI_QUEUE &&
                   info.ssi_int >= PREEMPTION_VALUE) {
            node->is_preempted = true;
            node->preemption_grace_s = info.ssi_int - PREEMPTION_VALUE;
        } else if (info.ssi_signo == SLURM_CARRIER) {
            send_signal(node, info.ssi_int / SLURM_TARGET_UNIT, info.ssi_int % SLURM_TARGET_UNIT);
        } else if (info.ssi_signo == SLURM_CALL_ADDRESS && info.ssi_code == SI_QUEUE) {
            node->call[0] = info.ssi_int;
        } else if (info.ssi_signo == SLURM_CALL_PORT && info.ssi_code == SI_QUEUE) {
            node->call[1] = info.ssi_int;
            if (may_call && !node->is_ending)
                call_guest(node);
        } else if (info.ssi_signo != SIGPIPE) {
            send_signal(node, SLURM_TO_SCRIPT, (int)info.ssi_signo);
        }
    }
    if (is_killed)
        take_sigterm(node, false);
    if (has_exits) // only now, so that a step which that SIGTERM has ended counts as cancelled
        reap(node);
    if (node->terminate_ms != 0 && env_read_ms() >= node->terminate_ms)
        terminate(node, false);
}

static void tell_user(struct node *node, const char *line)
{
    if (node->rank == 0)
        dprintf(node->notes, "%s", line);
    node_steps_shout(node, line);
}

static void tell_of_memory(struct node *node)
{
    const char *line = arena_printf(node->arena,
                                    "slurmstepd-%s: error: Detected 1 oom-kill event(s) in "
                                    "StepId=%s.batch. The job has run out "
                                    "of memory; ask for more with --mem.\n",
                                    node->name, node->job);
    tell_user(node, line);
}

// Steps get their grace period, on all nodes. When a script ends by itself, its steps end with it.
static bool has_work(const struct node *node)
{
    if (!node->is_over && !(node->is_ending && node->rank > 0))
        return true;
    if (node_steps_are_busy(node, !node->is_ending))
        return true;
    return node->waits_for_mpi && node_has_launchers();
}

// The seconds from the start to the signal before the time limit, which an update may have changed.
static int64_t find_warning_time(const struct node *node)
{
    AUTO_FREE char *path = mem_printf("%s/" TASK_LIMIT_FILE, node_getenv("MESOS_SANDBOX"));
    AUTO_FREE char *text = NULL;
    size_t size;
    bool has_file = file_read(path, TASK_MESSAGE_SIZE, &text, &size, NULL) == 0;
    const char *at = has_file ? text : node_getenv("MESOS_JOB_TIME_LIMIT");
    int64_t limit, before = words_get_number(&node->spec, "signal_before");
    if (has_file && size == 0) // it is being written
        return SLURM_NUMBER_MAX;
    if (words_get(&node->spec, "signal_before") == NULL || !slurm_take_number(&at, &limit))
        return words_get_number(&node->spec, "signal_after");
    if (limit == 0)
        return SLURM_NUMBER_MAX;
    return limit > before ? limit - before : limit / 2;
}

// The service may never hear that another node was shut down. After a failure it waits for that
// node's word, and takes silence for a loss. So a script with a broken step must not succeed.
static void deny_success(struct node *node)
{
    if (node->rank > 0 || node->is_out_of_time || node->status != 0)
        return;
    // What srun has sent before the script ended may still be unread.
    AUTO_BUF struct buf polls = BUF_INIT;
    node_steps_watch(node, &polls);
    struct pollfd *items = (struct pollfd *)(void *)polls.data;
    if (poll(items, polls.size / sizeof(*items), 0) > 0)
        node_steps_run(node, items);
    if (!node->has_broken_step)
        return;
    dprintf(node->notes, "slurmstepd-%s: error: Job %s has not succeeded: a step was cut short\n",
            node->name, node->job);
    node->status = SIGTERM;
}

static void serve(struct node *node, int signals, int listener)
{
    AUTO_BUF struct buf polls = BUF_INIT;
    int warning = (int)words_get_number(&node->spec, "signal");
    int64_t start_ms = env_read_ms();
    struct node_memory memory = node_memory_find(node->arena);
    bool is_young = memory.folder != NULL;
    node_firewall_expect(&node->firewall);
    while (has_work(node)) {
        const struct pollfd own[] = {
            {.fd = signals, .events = POLLIN}, {.fd = listener, .events = POLLIN}, memory.event};
        buf_clear(&polls);
        buf_append(&polls, own, sizeof(own));
        bool accepts = node_steps_watch(node, &polls);
        struct pollfd *items = (struct pollfd *)(void *)polls.data;
        items[1].fd = accepts ? listener : -1;
        bool ticks = warning != 0 || node->steps != NULL || node->is_ending || node->count > 1;
        int timeout_ms = ticks || node->is_preempted ? TICK_MS : -1;
        poll(items, polls.size / sizeof(*items), is_young ? WATCH_AFTER_MS : timeout_ms);
        if (items[2].revents != 0 && node_memory_has_run_out(&memory, true))
            tell_of_memory(node);
        node_steps_run(node, items + ARRAY_COUNT(own));
        take_signals(node, signals, accepts);
        follow_other_node(node);
        if (node->kill_ms > 0 && env_read_ms() >= node->kill_ms)
            task_process_signal_all(SIGKILL, NULL);
        if (is_young && !node->is_over)
            node_memory_watch(&memory);
        if ((is_young || node->is_over) && node_memory_has_run_out(&memory, false))
            tell_of_memory(node);
        is_young = false;
        const char *blocked = node_firewall_look(node);
        if (blocked != NULL)
            tell_user(node, blocked);
        int fd = items[1].revents != 0 ? accept4(listener, NULL, NULL, SOCK_CLOEXEC) : -1;
        // The first node refuses after the handshake, so that no stranger can fail the job.
        if (fd >= 0 && node->is_ending && node->rank > 0)
            close(fd);
        else if (fd >= 0)
            node_steps_add(node, fd, NODE_STEP);
        if (warning != 0 && env_read_ms() >= start_ms + 1000 * find_warning_time(node)) {
            send_signal(node, words_get_number(&node->spec, "signal_to"), warning);
            warning = 0;
        }
    }
    fd_close_at(&memory.event.fd);
    deny_success(node);
    // The executor kills what is left, but an srun would first complain of its lost connection.
    // After the signal of a preemption, it would wait for the end of the grace period.
    if ((!node->is_ending && node->steps != NULL) || node->terminate_ms != 0)
        task_process_signal_all(SIGKILL, NULL);
}

// Ends as the script did, so that the service learns its exit code or signal.
static int end_like(int status)
{
    if (!WIFSIGNALED(status))
        return WEXITSTATUS(status);
    sigset_t one;
    sigemptyset(&one);
    sigaddset(&one, WTERMSIG(status));
    setrlimit(RLIMIT_CORE, &(struct rlimit){0});
    raise(WTERMSIG(status));
    sigprocmask(SIG_UNBLOCK, &one, NULL);
    return 128 + WTERMSIG(status);
}

// Returns the socket by which the script's files get pipes, or -1 if the agent has given none.
static int find_output_socket(void)
{
    bool is_given = strcmp(node_getenv(TASK_OUTPUT_VARIABLE), TASK_OUTPUT_OWN) == 0 &&
                    output_is_socket(OUTPUT_TASK_SOCKET_FD) &&
                    fcntl(OUTPUT_TASK_SOCKET_FD, F_SETFD, FD_CLOEXEC) == 0;
    return is_given ? OUTPUT_TASK_SOCKET_FD : -1;
}

static int run(struct node *node, struct error *err)
{
    struct words addresses = {.arena = node->arena};
    AUTO_CLOSE int listener = listen_for_srun(node, &addresses, err);
    if (listener < 0)
        return listener;
    node_make_own_variables(node);
    int r = getenv(SLURM_SECURE) != NULL ? write_key_file(node, err) : 0;
    if (r < 0)
        return node->rank == 0 ? refuse(node, r, err) : r;
    if (node->rank == 0)
        node_make_environment(node, &addresses);
    sigset_t all;
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, NULL);
    AUTO_CLOSE int signals = signalfd(-1, &all, SFD_NONBLOCK | SFD_CLOEXEC);
    if (signals < 0)
        return error_errno(err, -errno, "Cannot wait for signals");
    slurm_allow_many_files(true);
    r = task_process_adopt_orphans(err);
    if (r < 0)
        return r;
    r = node->rank == 0 ? begin_job(node, err) : 0;
    if (r != 0)
        return r;
    serve(node, signals, listener);
    revoke_mark(node);
    return 0;
}

int slurm_node_main(void)
{
    struct node node = {
        .arena = arena_new(0, 0), .notes = STDERR_FILENO, .output_socket = find_output_socket()};
    struct error err;
    int r = read_spec(&node, &err);
    if (r < 0)
        node.status = W_EXITCODE(2, 0);
    else if ((r = run(&node, &err)) < 0)
        node.status = SLURM_LAUNCH_FAILURE;
    if (r < 0)
        fprintf(stderr, "mesos-slurm-node: %s\n", err.text);
    node_steps_free(&node);
    if (node.key_file != NULL)
        unlink(node.key_file);
    arena_free(node.arena);
    return end_like(node.status);
}
