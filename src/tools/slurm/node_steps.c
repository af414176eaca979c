// SPDX-License-Identifier: Apache-2.0
//
// A node's connections from srun. Each holds room for a step, or runs the step's tasks on this node
// and carries their input and output. When the connection closes, the room is free and the tasks
// are killed. They get their grace period first if it was lost, or if they are ending anyway.

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <pty.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "env/clock.h"
#include "slurm/node.h"
#include "slurm/pmi.h"

enum {
    READ_SIZE = 65536,
    BACKLOG_SIZE = 4 * READ_SIZE, // above that, tasks have to wait with their output
    LAST_READS = 32,              // enough for the largest pipe
    STRANGERS_MAX = 256,          // connections that have yet to prove themselves
    STRANGER_S = 60,
    TASKS_MAX = 65536, // of one step on one node
};

struct task {
    pid_t pid;      // 0 once it has ended
    int fds[3];     // our ends of its standard streams; -1 when closed
    size_t written; // of the step's input
};

struct node_step {
    struct node_step *next;
    struct arena *arena;
    struct slurm_link link;
    time_t opened;
    enum node_role role;

    struct slurm_wish wish;  // after ASK
    bool overlaps;           // it holds nothing
    struct slurm_room *held; // on each node, once it has its room

    struct words spec; // after START
    struct task *tasks;
    size_t task_count, running;
    uint32_t first; // the number of the first task
    struct buf input;
    bool is_terminal;
    struct buf warned; // the process groups that have had SIGTERM for the step's end
    int64_t kill_ms;   // when their grace period is over; 0: the step is not ending

    struct pmi_relay *pmi; // It is NULL if the step has no PMI server.
};

static void close_stream(struct task *task, int stream)
{
    fd_close_at(&task->fds[stream]);
    task->fds[stream] = -1;
}

static void list_tasks(const struct node_step *step, struct buf *groups)
{
    for (size_t i = 0; i < step->task_count; i++)
        if (step->tasks[i].pid > 0)
            buf_append(groups, &step->tasks[i].pid, sizeof(pid_t));
}

// This reaches MPI's daemons, too: their mpiexec may signal them through its srun.
static void signal_tasks(const struct node_step *step, int signal)
{
    if (signal == SIGKILL && step->running > 0) { // a killed daemon would leave its ranks behind
        AUTO_BUF struct buf groups = BUF_INIT;
        list_tasks(step, &groups);
        node_signal_groups(&groups, false, signal);
    }
    for (size_t i = 0; i < step->task_count; i++)
        if (step->tasks[i].pid > 0 && kill(-step->tasks[i].pid, signal) < 0)
            kill(step->tasks[i].pid, signal); // it has yet to make its session
}

// The tasks get one SIGTERM, however many ends come together.
static void warn_tasks(const struct node *node, struct node_step *step)
{
    if (step->kill_ms > 0)
        return;
    step->kill_ms = env_read_ms() + 1000 * (int64_t)SLURM_KILL_WAIT_S;
    if (node_is_in_grace(node))
        return;
    list_tasks(step, &step->warned);
    node_terminate_groups(&step->warned);
}

// A new step may have the room of the tasks that have outlived their connection.
static void kill_unlinked(const struct node *node)
{
    for (const struct node_step *step = node->steps; step != NULL; step = step->next)
        if (step->link.fd < 0)
            signal_tasks(step, SIGKILL);
}

// ---- room ----

struct slurm_room node_whole_room(const struct node *node)
{
    size_t gpus = node->devices.count;
    return (struct slurm_room){node->cpus,
                               gpus < SLURM_GPUS_MAX ? (UINT64_C(1) << gpus) - 1 : UINT64_MAX};
}

static void change_room(struct node *node, const struct node_step *step, int64_t sign)
{
    for (size_t i = 0; i < node->count && step->held != NULL && !step->overlaps; i++) {
        node->free[i].cpus += sign * step->held[i].cpus;
        node->free[i].gpus ^= step->held[i].gpus;
    }
}

static bool grant(struct node *node, struct node_step *step, const struct slurm_room *free)
{
    AUTO_FREE int64_t *tasks = mem_calloc(node->count, sizeof(*tasks));
    if (!slurm_place(&step->wish, free, node->count, tasks))
        return false;
    if (tasks[0] > 0) // Open MPI starts this node's ranks by itself
        kill_unlinked(node);
    struct words answer = {.arena = step->arena};
    step->held = arena_calloc(step->arena, node->count, sizeof(*step->held));
    for (size_t i = 0; i < node->count; i++) {
        step->held[i].cpus = tasks[i] * step->wish.cpus;
        step->held[i].gpus = slurm_place_gpus(&step->wish, tasks[i], free[i].gpus);
        words_addf(&answer, "%" PRId64, tasks[i]);
    }
    // A step that holds no GPUs shares all of the job's.
    for (size_t i = 0; i < node->count && node->devices.count > 0; i++)
        words_addf(&answer, "%" PRIx64,
                   step->held[i].gpus != 0 ? step->held[i].gpus : node_whole_room(node).gpus);
    slurm_link_send_words(&step->link, SLURM_GRANT, node->next_step++, &answer);
    change_room(node, step, -1);
    return true;
}

// This node is ending, so the step does not start.
static void refuse(struct node *node, struct node_step *step)
{
    const char *text = "The job is ending";
    step->wish.uses = NULL;
    node->has_broken_step = true;
    if (node->rank > 0)
        slurm_link_send(&step->link, SLURM_BROKEN, SLURM_BREAK_ENDING, NULL, 0);
    slurm_link_send(&step->link, SLURM_REFUSAL, 0, text, strlen(text));
    slurm_link_flush(&step->link);
}

void node_steps_refuse_waiting(struct node *node)
{
    for (struct node_step *step = node->steps; step != NULL; step = step->next)
        if (step->wish.uses != NULL && step->held == NULL)
            refuse(node, step);
}

static void grant_waiting(struct node *node)
{
    for (struct node_step *step = node->steps; step != NULL; step = step->next)
        if (step->wish.uses != NULL && step->held == NULL)
            grant(node, step, node->free);
}

// Returns why the job can never have room for the step, or NULL.
static const char *find_refusal(const struct node *node, const struct node_step *step,
                                const struct slurm_room *all)
{
    AUTO_FREE int64_t *tasks = mem_calloc(node->count, sizeof(*tasks));
    if (slurm_place(&step->wish, all, node->count, tasks))
        return NULL;
    struct slurm_wish plain = step->wish;
    plain.gpus = plain.gpus_per_task = plain.tasks_per_gpu = 0;
    if (!slurm_place(&plain, all, node->count, tasks))
        return "More processors requested than permitted";
    return arena_printf(step->arena,
                        "Invalid generic resource (gres) specification: the job has %zu GPU(s) on "
                        "each node",
                        node->devices.count);
}

static void take_wish(struct node *node, struct node_step *step, const struct words *asked)
{
    const char *uses = words_get(asked, "uses");
    step->wish = (struct slurm_wish){.tasks = words_get_number(asked, "tasks"),
                                     .cpus = words_get_number(asked, "cpus"),
                                     .nodes = words_get_number(asked, "nodes"),
                                     .per_node = words_get_number(asked, "per_node"),
                                     .uses = uses != NULL ? uses : "",
                                     .gpus = words_get_number(asked, "gpus"),
                                     .gpus_per_task = words_get_number(asked, "gpus_per_task"),
                                     .tasks_per_gpu = words_get_number(asked, "tasks_per_gpu")};
    step->overlaps = words_get(asked, "overlaps") != NULL;
    struct slurm_room *all = arena_calloc(step->arena, node->count, sizeof(*all));
    for (size_t i = 0; i < node->count; i++)
        all[i] = node_whole_room(node);
    const char *refusal = find_refusal(node, step, all);
    if (refusal != NULL) {
        step->wish.uses = NULL;
        slurm_link_send(&step->link, SLURM_REFUSAL, 0, refusal, strlen(refusal));
    } else if (!grant(node, step, step->overlaps ? all : node->free)) {
        slurm_link_send(&step->link, SLURM_WAIT, 0, NULL, 0);
    }
}

// ---- tasks ----

// Fills `own` with our ends and `theirs` with the task's.
static bool make_streams(const struct node_step *step, bool is_terminal, int own[3], int theirs[3])
{
    if (is_terminal) {
        struct winsize size = {.ws_row = (unsigned short)words_get_number(&step->spec, "rows"),
                               .ws_col = (unsigned short)words_get_number(&step->spec, "columns")};
        if (openpty(&own[1], &theirs[0], NULL, NULL, &size) < 0)
            return false;
        own[0] = dup(own[1]);
        theirs[1] = dup(theirs[0]);
        theirs[2] = dup(theirs[0]);
    }
    for (int i = 0; i < 3; i++) {
        int ends[2];
        if (!is_terminal) {
            if (pipe(ends) < 0)
                return false;
            own[i] = ends[i == 0];
            theirs[i] = ends[i != 0];
        }
        fcntl(own[i], F_SETFL, O_NONBLOCK);
        fcntl(own[i], F_SETFD, FD_CLOEXEC);
        fcntl(theirs[i], F_SETFD, FD_CLOEXEC);
    }
    return true;
}

static const char *name_gpus(const struct words *names, uint64_t set)
{
    struct words chosen = {.arena = names->arena};
    for (size_t i = 0; i < names->count && i < SLURM_GPUS_MAX; i++)
        if ((set >> i & 1) != 0)
            words_add(&chosen, names->items[i]);
    return words_join(&chosen, ",");
}

// The spec has the set of the step's GPUs, and then that of each task.
static void put_gpus(const struct node *node, const struct words *spec, size_t index,
                     struct words *environment)
{
    struct words sets = words_select(spec, "gpus");
    if (sets.count < index + 2)
        return;
    uint64_t own = strtoull(sets.items[index + 1], NULL, 16);
    if (node->knows_devices || own != node_whole_room(node).gpus)
        slurm_put_devices(&node->own, name_gpus(&node->devices, own), environment);
    words_putf(environment, "SLURM_STEP_GPUS=%s", name_gpus(&node->numbers, own));
    words_putf(environment, "SLURM_GPUS_ON_NODE=%d",
               __builtin_popcountll(strtoull(sets.items[0], NULL, 16)));
}

static void become_task(const struct node *node, const struct node_step *step, size_t index,
                        const int fds[3])
{
    node_enter_child(node, &step->spec, fds);
    if (step->is_terminal && index == 0)
        ioctl(STDIN_FILENO, TIOCSCTTY, 0);
    struct words environment =
        step->role == NODE_SCRIPT ? node->environment : words_select(&step->spec, "env");
    if (step->role != NODE_STEP)
        node_put_caller(step->link.fd, &environment);
    if (step->role == NODE_SCRIPT)
        node_execute(node, NULL, &step->spec, &environment);
    node_drop_missing_directory(&environment);
    WORDS_FOREACH (&node->own, pair)
        words_put(&environment, pair);
    // The first node has chosen between names and addresses.
    struct words hosts = words_split(node->arena, words_get(&environment, SLURM_HOSTS), ',');
    if (step->role != NODE_GUEST && hosts.count == node->count)
        node_put_name(hosts.items[node->rank], &environment);
    slurm_put_mpi_ports(words_get(&node->own, LAUNCH_PORTS_VARIABLE), &environment);
    if (step->role == NODE_GUEST) {
        WORDS_FOREACH (&node->facts, pair)
            words_put(&environment, pair);
        node_execute(node, NULL, &step->spec, &environment);
    }
    words_putf(&environment, "SLURM_PROCID=%zu", step->first + index);
    words_putf(&environment, "SLURM_LOCALID=%zu", index);
    words_putf(&environment, "SLURM_TASK_PID=%d", (int)getpid());
    int64_t cpus =
        words_get_number(&step->spec, "task_cpus") * words_get_number(&step->spec, "tasks");
    if (cpus > 0 && cpus < node->cpus)
        words_putf(&environment, "SLURM_CPUS_ON_NODE=%" PRId64, cpus);
    if (step->pmi != NULL)
        pmi_relay_put_variables(step->pmi, index, &environment);
    put_gpus(node, &step->spec, index, &environment);
    if (words_get(&step->spec, "devices") != NULL)
        slurm_put_devices(&node->own, words_get(&step->spec, "devices"), &environment);
    node_execute(node, NULL, &step->spec, &environment);
}

// Most steps have no MPI, so a failure is only a warning.
static void start_pmi(const struct node *node, struct node_step *step, size_t count)
{
    step->pmi = pmi_relay_new(&step->link, step->first, count);
    if (step->pmi != NULL)
        return;
    const char *line = arena_printf(
        step->arena, "srun: warning: %s cannot listen on 127.0.0.1, so MPICH needs --mpi=pmi2\n",
        node->name);
    slurm_link_send(&step->link, SLURM_NOTICE, 0, line, strlen(line));
}

static void start_tasks(struct node *node, struct node_step *step, uint32_t first)
{
    int64_t count = words_get_number(&step->spec, "tasks");
    if (step->role == NODE_STEP)
        kill_unlinked(node);
    step->first = first;
    step->is_terminal = words_get(&step->spec, "rows") != NULL;
    errno = E2BIG;
    bool is_good = count > 0 && count <= TASKS_MAX;
    step->tasks = arena_calloc(step->arena, is_good ? (size_t)count : 1, sizeof(*step->tasks));
    if (is_good && words_get(&step->spec, "pmi") != NULL)
        start_pmi(node, step, (size_t)count);
    while (is_good && step->task_count < (size_t)count) {
        size_t index = step->task_count++;
        struct task *task = &step->tasks[index];
        int theirs[3] = {-1, -1, -1};
        *task = (struct task){.fds = {-1, -1, -1}};
        pid_t pid =
            make_streams(step, step->is_terminal && index == 0, task->fds, theirs) ? fork() : -1;
        if (pid == 0)
            become_task(node, step, index, theirs);
        is_good = pid > 0;
        task->pid = is_good ? pid : 0;
        step->running += is_good;
        for (int i = 0; i < 3; i++)
            fd_close_at(&theirs[i]);
        if (step->is_terminal && index > 0)
            close_stream(task, 0); // what is typed is for the first task alone
    }
    if (!is_good) {
        const char *text = arena_printf(step->arena, "Cannot start the tasks on %s: %s", node->name,
                                        strerror(errno));
        slurm_link_send(&step->link, SLURM_REFUSAL, 0, text, strlen(text));
    } else if (step->role == NODE_SCRIPT) {
        node->script = step->tasks[0].pid;
    }
}

static bool read_output(struct node_step *step, size_t index, int stream)
{
    struct task *task = &step->tasks[index];
    char data[READ_SIZE];
    if (task->fds[stream] < 0)
        return false;
    ssize_t size = read(task->fds[stream], data, sizeof(data));
    if (size > 0)
        slurm_link_send(&step->link, stream == STDOUT_FILENO ? SLURM_OUTPUT : SLURM_ERROR,
                        step->first + (uint32_t)index, data, (size_t)size);
    else if (size == 0 || errno != EAGAIN)
        close_stream(task, stream);
    return size > 0;
}

// Gives the input to each task that takes it. srun sends more once all have.
static void write_input(struct node_step *step)
{
    bool is_taken = step->input.size > 0;
    for (size_t i = 0; i < step->task_count; i++) {
        struct task *task = &step->tasks[i];
        if (task->fds[0] < 0 || task->written >= step->input.size)
            continue;
        ssize_t size =
            write(task->fds[0], step->input.data + task->written, step->input.size - task->written);
        task->written += size > 0 ? (size_t)size : 0;
        if (size < 0 && errno != EAGAIN)
            close_stream(task, 0);
        is_taken = is_taken && (task->fds[0] < 0 || task->written == step->input.size);
    }
    if (!is_taken)
        return;
    buf_clear(&step->input);
    for (size_t i = 0; i < step->task_count; i++)
        step->tasks[i].written = 0;
    slurm_link_send(&step->link, SLURM_TAKEN, 0, NULL, 0);
}

static void take_signal(const struct node *node, struct node_step *step,
                        const struct slurm_frame *frame)
{
    int signal = (int)frame->task;
    if (signal == SIGTERM && frame->size > 0)
        warn_tasks(node, step);
    else if (signal == SIGTERM && node_is_in_grace(node)) // the tasks have had theirs
        return;
    else if (step->role != NODE_STEP && step->running > 0)
        sigqueue(step->tasks[0].pid, signal, (union sigval){0});
    else
        signal_tasks(step, signal);
}

static void take_frame(struct node *node, struct node_step *step, const struct slurm_frame *frame)
{
    bool is_new = step->spec.arena == NULL;
    if ((frame->type == SLURM_ASK || frame->type == SLURM_START) && is_new) {
        step->spec = words_unpack(step->arena, frame->data, frame->size);
        if (step->role == NODE_GUEST || words_get(&step->spec, "holder") != NULL)
            slurm_link_limit_silence(&step->link);
        if (node->is_ending && step->role == NODE_STEP)
            refuse(node, step);
        else if (frame->type == SLURM_ASK)
            take_wish(node, step, &step->spec);
        else
            start_tasks(node, step, frame->task);
    } else if (frame->type == SLURM_INPUT && frame->size > 0) {
        buf_append(&step->input, frame->data, frame->size);
    } else if (frame->type == SLURM_INPUT) {
        for (size_t i = 0; i < step->task_count; i++) {
            // A terminal has a character for the end of the input.
            if (step->is_terminal && i == 0 && write(step->tasks[0].fds[0], "\4", 1) == 1)
                continue;
            close_stream(&step->tasks[i], 0);
        }
    } else if (frame->type == SLURM_SIGNAL) {
        take_signal(node, step, frame);
    } else if (frame->type == SLURM_PMI && step->pmi != NULL) {
        pmi_relay_respond(step->pmi, frame);
    } else if (frame->type == SLURM_BROKEN) {
        node->has_broken_step = true;
        node->hears_of_end |= frame->task != SLURM_BREAK_LOST_NODE;
        // The executor knows nothing of this end.
        if (frame->task == SLURM_BREAK_LOST_DAEMON && node->kill_ms == 0)
            node->kill_ms = env_read_ms() + 1000 * (int64_t)SLURM_KILL_WAIT_S;
    } else if (frame->type == SLURM_END) {
        node->hears_of_end = true;
        node->is_out_of_time |= frame->task == 1;
    } else if (frame->type == SLURM_RESIZE && frame->size == sizeof(struct winsize) &&
               step->task_count > 0) {
        ioctl(step->tasks[0].fds[1], TIOCSWINSZ, frame->data);
    }
}

static bool is_cut_short(const struct node *node, const struct node_step *step)
{
    return node->is_ending || node->hears_of_end || node->terminate_ms != 0 || step->kill_ms > 0;
}

void node_steps_note_exit(struct node *node, pid_t pid, int status)
{
    for (struct node_step *step = node->steps; step != NULL; step = step->next) {
        for (size_t i = 0; i < step->task_count; i++) {
            if (step->tasks[i].pid != pid)
                continue;
            kill(-pid, SIGKILL); // what it has left behind
            step->tasks[i].pid = 0;
            step->running--;
            for (int stream = 0; stream < 3; stream++) {
                for (int n = 0; stream > 0 && n < LAST_READS && read_output(step, i, stream);)
                    n++;
                close_stream(&step->tasks[i], stream);
            }
            if (is_cut_short(node, step) && step->role == NODE_STEP)
                slurm_link_send(&step->link, SLURM_CUT_SHORT, 0, NULL, 0);
            const char *text = arena_printf(step->arena, "%d", status);
            slurm_link_send(&step->link, SLURM_EXIT, step->first + (uint32_t)i, text, strlen(text));
        }
    }
}

// ---- connections ----

static void remove_step(struct node *node, struct node_step **at)
{
    struct node_step *step = *at;
    *at = step->next;
    signal_tasks(step, SIGKILL);
    for (size_t i = 0; i < 3 * step->task_count; i++)
        close_stream(&step->tasks[i / 3], (int)(i % 3));
    if (step->role == NODE_SCRIPT && !node->is_over) {
        node->is_over = true;
        node->status = SIGKILL;
    }
    if (step->held != NULL && is_cut_short(node, step)) {
        slurm_link_send(&step->link, SLURM_CUT_SHORT, 0, NULL, 0);
        slurm_link_flush(&step->link);
    }
    change_room(node, step, 1);
    pmi_relay_free(step->pmi);
    slurm_link_close(&step->link);
    buf_free(&step->input);
    buf_free(&step->warned);
    arena_free(step->arena);
}

// The step's connection is gone. Returns true while its tasks have time to save their work.
static bool outlives_link(const struct node *node, struct node_step *step)
{
    if (step->role != NODE_STEP || step->running == 0)
        return false;
    // A killed srun takes its tasks along, unless its end looks like a loss.
    if (!step->link.is_lost && !node->is_ending && step->kill_ms == 0)
        return false;
    slurm_link_close(&step->link);
    warn_tasks(node, step);
    return env_read_ms() < step->kill_ms;
}

void node_steps_add(struct node *node, int fd, enum node_role role)
{
    node_firewall_expect(&node->firewall);
    struct node_step **end = &node->steps;
    while (*end != NULL)
        end = &(*end)->next;
    struct arena *arena = arena_new(0, 0);
    *end = arena_alloc(arena, sizeof(**end));
    **end = (struct node_step){.arena = arena, .opened = time(NULL), .role = role};
    const char *const contexts[] = {[NODE_STEP] = node->context,
                                    [NODE_SCRIPT] = "script",
                                    [NODE_GUEST] = arena_printf(arena, "guest %s", node->job)};
    const struct slurm_terms terms = {.is_node = true, .key = node->key, .context = contexts[role]};
    slurm_link_open(&(*end)->link, fd, &terms);
}

bool node_steps_watch(struct node *node, struct buf *polls)
{
    size_t strangers = 0;
    for (struct node_step *step = node->steps; step != NULL; step = step->next) {
        strangers += !step->link.is_trusted;
        write_input(step);
        struct pollfd item = {.fd = step->link.fd, .events = slurm_link_events(&step->link)};
        buf_append(polls, &item, sizeof(item));
        bool has_pmi = step->pmi != NULL && step->link.out.size < BACKLOG_SIZE;
        item = (struct pollfd){.fd = has_pmi ? pmi_relay_fd(step->pmi) : -1, .events = POLLIN};
        buf_append(polls, &item, sizeof(item));
        for (size_t i = 0; i < 3 * step->task_count; i++) {
            const struct task *task = &step->tasks[i / 3];
            bool is_wanted =
                i % 3 == 0 ? task->written < step->input.size : step->link.out.size < BACKLOG_SIZE;
            item = (struct pollfd){.fd = is_wanted ? task->fds[i % 3] : -1,
                                   .events = i % 3 == 0 ? POLLOUT : POLLIN};
            buf_append(polls, &item, sizeof(item));
        }
    }
    return strangers < STRANGERS_MAX;
}

void node_steps_run(struct node *node, const struct pollfd *polls)
{
    bool has_room = false;
    for (struct node_step **at = &node->steps, *step; (step = *at) != NULL;) {
        bool is_ready = (polls++)->revents != 0;
        if ((polls++)->revents != 0)
            pmi_relay_run(step->pmi);
        for (size_t i = 0; i < 3 * step->task_count; i++, polls++)
            if (i % 3 > 0 && polls->revents != 0)
                read_output(step, i / 3, (int)(i % 3));
        bool is_open = step->link.fd >= 0 && (!is_ready || slurm_link_pump(&step->link));
        struct slurm_frame frame;
        int r;
        while ((r = slurm_link_next(&step->link, &frame)) > 0)
            take_frame(node, step, &frame);
        bool is_welcome = step->link.is_trusted || time(NULL) < step->opened + STRANGER_S;
        if ((is_open && r == 0 && is_welcome) || outlives_link(node, step)) {
            at = &step->next;
            continue;
        }
        has_room = has_room || step->held != NULL;
        remove_step(node, at);
    }
    if (has_room)
        grant_waiting(node);
}

void node_steps_list_tasks(const struct node *node, struct buf *groups)
{
    for (const struct node_step *step = node->steps; step != NULL; step = step->next)
        if (step->role == NODE_STEP)
            list_tasks(step, groups);
}

void node_steps_list_warned(const struct node *node, struct buf *groups)
{
    for (const struct node_step *step = node->steps; step != NULL; step = step->next)
        if (step->warned.size > 0)
            buf_append(groups, step->warned.data, step->warned.size);
}

void node_steps_tell(struct node *node, const char *what)
{
    for (struct node_step *step = node->steps; step != NULL; step = step->next) {
        if (step->running == 0 || step->first > 0 || step->role != NODE_STEP)
            continue;
        const char *text =
            arena_printf(step->arena, "slurmstepd-%s: error: *** STEP %s.%" PRId64 " %s ***\n",
                         node->name, node->job, words_get_number(&step->spec, "step"), what);
        slurm_link_send(&step->link, SLURM_ERROR, 0, text, strlen(text));
    }
}

void node_steps_break(struct node *node)
{
    for (struct node_step *step = node->steps; step != NULL; step = step->next) {
        if (step->running == 0 || step->role != NODE_STEP)
            continue;
        node->has_broken_step = true;
        if (node->rank == 0)
            continue;
        slurm_link_send(&step->link, SLURM_BROKEN, SLURM_BREAK_ENDING, NULL, 0);
        slurm_link_flush(&step->link);
    }
}

void node_steps_spread_end(struct node *node)
{
    for (struct node_step *step = node->steps; step != NULL; step = step->next)
        if (step->held != NULL)
            slurm_link_send(&step->link, SLURM_END, node->is_out_of_time, NULL, 0);
}

void node_steps_shout(struct node *node, const char *line)
{
    for (struct node_step *step = node->steps; step != NULL; step = step->next) {
        if (step->task_count == 0 || (node->rank == 0 && step->role == NODE_STEP))
            continue;
        slurm_link_send(&step->link, SLURM_NOTICE, 0, line, strlen(line));
        slurm_link_flush(&step->link);
    }
}

bool node_steps_are_busy(const struct node *node, bool only_script)
{
    // srun closes the connection when it has read everything.
    for (const struct node_step *step = node->steps; step != NULL; step = step->next) {
        if (only_script && step->role != NODE_SCRIPT)
            continue;
        if (step->task_count > 0 || step->held != NULL)
            return true;
    }
    return false;
}

void node_steps_free(struct node *node)
{
    while (node->steps != NULL)
        remove_step(node, &node->steps);
}
