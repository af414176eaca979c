// SPDX-License-Identifier: Apache-2.0
//
// Walks /proc. The process tree may grow during the walk, so callers repeat a kill until nothing is
// left.

#include "env/task_process.h"

#include <dirent.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"

enum { STAT_SIZE_MAX = 4096, STOP_ROUNDS_MAX = 8, STOP_WAIT_MS = 1000, WRAPPER_WAIT_MS = 250 };
enum { LOOKS_MAX = 50, STATUS_SIZE_MAX = 1 << 20 };
#define TERM_BIT (1UL << (SIGTERM - 1))

struct process {
    pid_t pid;
    pid_t parent;
    pid_t group;
    pid_t session;
    int64_t cpu_ticks; // with those of the children that it has reaped
    char state;
    bool has_threads;  // more than one
    bool handles_term; // SIGTERM has a handler
    bool ignores_term;
    bool main_takes_term; // the main thread lives, and does not block SIGTERM
    bool is_timeout;      // the program of that name
    bool is_descendant;
    bool is_spared;
    bool is_continued;
};

struct processes {
    struct process *items;
    size_t count;
    size_t capacity;
    struct process *living; // the descendants that are no zombies, each after its parent
    size_t living_count;
    pid_t held;                  // it gets no more signals; 0: none
    task_process_filter *spares; // those that it chooses do not count as living; may be NULL
    const void *context;
};

int task_process_adopt_orphans(struct error *err)
{
    if (prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) < 0)
        return error_errno(err, -errno, "Cannot adopt the orphans of the task");
    return 0;
}

// False if the process is gone or has no parent. The name in the second field may hold anything, so
// the fields are counted from its closing parenthesis.
static bool read_process(pid_t pid, struct process *ret)
{
    char path[64];
    snprintf(path, sizeof(path), "/proc/%d/stat", (int)pid);
    AUTO_FREE char *data = NULL;
    size_t size;
    if (file_read(path, STAT_SIZE_MAX, &data, &size, NULL) < 0)
        return false;
    const char *end = strrchr(data, ')');
    char state;
    int parent, group, session, threads;
    unsigned long blocked, ignored, caught;
    long long ticks[4];
    // Fields 3 to 6, 14 to 17, 20, and 32 to 34 of proc_pid_stat(5).
    if (end == NULL ||
        sscanf(end + 1,
               " %c %d %d %d %*s %*s %*s %*s %*s %*s %*s %lld %lld %lld %lld %*s %*s %d"
               " %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %lu %lu %lu",
               &state, &parent, &group, &session, &ticks[0], &ticks[1], &ticks[2], &ticks[3],
               &threads, &blocked, &ignored, &caught) != 12)
        return false;
    *ret = (struct process){
        .pid = pid,
        .parent = parent,
        .group = group,
        .session = session,
        .cpu_ticks = ticks[0] + ticks[1] + ticks[2] + ticks[3],
        .is_timeout = strstr(data, " (timeout) ") != NULL,
        .state = state,
        .has_threads = threads > 1,
        .handles_term = (caught & TERM_BIT) != 0,
        .ignores_term = (ignored & TERM_BIT) != 0,
        .main_takes_term = state != 'Z' && (blocked & TERM_BIT) == 0,
    };
    return parent != 0;
}

// A zombie with threads still lives: the state is that of the main thread, which may end first.
static bool is_living(const struct process *one)
{
    return one->state != 'Z' || one->has_threads;
}

static int compare_pids(const void *a, const void *b)
{
    pid_t left = ((const struct process *)a)->pid;
    pid_t right = ((const struct process *)b)->pid;
    return left < right ? -1 : left > right;
}

static struct process *find_parent(const struct processes *all, const struct process *child)
{
    struct process key = {.pid = child->parent};
    return bsearch(&key, all->items, all->count, sizeof(key), compare_pids);
}

static struct task_process_member as_member(const struct process *one)
{
    return (struct task_process_member){one->pid, one->parent, one->group, one->is_timeout};
}

static void mark_descendants(struct processes *all)
{
    pid_t self = getpid();
    all->living = mem_calloc(all->count, sizeof(*all->living));
    bool changed = true;
    while (changed) {
        changed = false;
        for (size_t i = 0; i < all->count; i++) {
            struct process *one = &all->items[i];
            if (one->is_descendant)
                continue;
            const struct process *parent = find_parent(all, one);
            if (one->parent == self || (parent != NULL && parent->is_descendant)) {
                one->is_descendant = true;
                changed = true;
                struct task_process_member member = as_member(one);
                one->is_spared = all->spares != NULL && all->spares(all->context, &member);
                if (is_living(one) && !one->is_spared)
                    all->living[all->living_count++] = *one;
            }
        }
    }
}

static void scan(struct processes *all)
{
    DIR *dir = opendir("/proc");
    if (dir == NULL)
        return;
    for (struct dirent *entry; (entry = readdir(dir)) != NULL;) {
        if (entry->d_name[0] < '1' || entry->d_name[0] > '9')
            continue;
        struct process process;
        if (!read_process((pid_t)atoi(entry->d_name), &process))
            continue;
        if (all->count == all->capacity) {
            all->capacity = all->capacity > 0 ? all->capacity * 2 : 256;
            all->items = mem_realloc_array(all->items, all->capacity, sizeof(*all->items));
        }
        all->items[all->count++] = process;
    }
    closedir(dir);
    if (all->count > 0) {
        qsort(all->items, all->count, sizeof(*all->items), compare_pids);
        mark_descendants(all);
    }
}

static void processes_free(struct processes *all)
{
    mem_free(all->items);
    mem_free(all->living);
    *all = (struct processes){.spares = all->spares, .context = all->context};
}

// `key` begins with a newline, which the kernel escapes in a process's name.
static int64_t find_kib(const char *status, const char *key)
{
    const char *at = strstr(status, key);
    return at != NULL ? strtoll(at + strlen(key), NULL, 10) : 0;
}

static void add_memory(pid_t pid, struct task_process_use *use)
{
    char path[64];
    snprintf(path, sizeof(path), "/proc/%d/status", (int)pid);
    AUTO_FREE char *status = NULL;
    size_t size;
    if (file_read(path, STATUS_SIZE_MAX, &status, &size, NULL) < 0)
        return;
    int64_t peak_kib = find_kib(status, "\nVmHWM:");
    use->mem_kib += find_kib(status, "\nVmRSS:");
    use->max_mem_kib = peak_kib > use->max_mem_kib ? peak_kib : use->max_mem_kib;
}

struct task_process_use task_process_measure(void)
{
    struct task_process_use use = {0};
    struct processes all = {0};
    int64_t ticks = 0;
    scan(&all);
    for (size_t i = 0; i < all.count; i++)
        ticks += all.items[i].is_descendant ? all.items[i].cpu_ticks : 0;
    for (size_t i = 0; i < all.living_count; i++)
        add_memory(all.living[i].pid, &use);
    processes_free(&all);
    use.cpu_ms = ticks * 1000 / sysconf(_SC_CLK_TCK);
    return use;
}

static bool is_among(pid_t pid, const pid_t *pids, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (pids[i] == pid)
            return true;
    return false;
}

// Reaps the children that the kernel lists for this thread. False when the kernel keeps no list.
static bool reap_listed(const pid_t *keep, size_t count)
{
    char path[64];
    snprintf(path, sizeof(path), "/proc/self/task/%d/children", (int)getpid());
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return false;
    for (int pid; fscanf(file, "%d", &pid) == 1;)
        if (!is_among(pid, keep, count))
            waitpid(pid, NULL, WNOHANG);
    fclose(file);
    return true;
}

void task_process_reap_orphans(const pid_t *keep, size_t count)
{
    if (count == 0) {
        while (waitpid(-1, NULL, WNOHANG) > 0) {
        }
        return;
    }
    if (reap_listed(keep, count))
        return;
    struct processes all = {0};
    scan(&all);
    for (size_t i = 0; i < all.count; i++)
        if (all.items[i].parent == getpid() && !is_among(all.items[i].pid, keep, count))
            waitpid(all.items[i].pid, NULL, WNOHANG);
    processes_free(&all);
}

bool task_process_has_children(void)
{
    siginfo_t info;
    return waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) == 0;
}

// Sends SIGTERM to the main thread if that handles it. In a stopped process any thread might take
// the signal, and a handler in Python would then never run.
static int signal_one(const struct process *one, int signal)
{
    if (signal == SIGTERM && one->has_threads && one->handles_term && one->main_takes_term)
        return (int)syscall(SYS_tgkill, one->pid, one->pid, signal);
    return kill(one->pid, signal);
}

// Returns how many got it. Children go on before their parents: su passes a child's stop on to
// itself, and a stopped process group gets SIGHUP when its parent ends.
static unsigned signal_living(const struct processes *all, int signal, unsigned *ret_refused)
{
    unsigned count = 0;
    unsigned refused = 0;
    for (size_t i = 0; i < all->living_count; i++) {
        size_t at = signal == SIGCONT ? all->living_count - 1 - i : i;
        if (all->living[at].pid == all->held)
            continue;
        if (signal_one(&all->living[at], signal) == 0)
            count++;
        else if (errno == EPERM)
            refused++;
    }
    if (ret_refused != NULL)
        *ret_refused = refused;
    return count;
}

// Waits until the main thread has stopped or sleeps. A process of another user takes no signal, and
// is not waited for.
static void wait_for_rest(pid_t pid, int *left_ms)
{
    struct process now;
    while (*left_ms > 0 && read_process(pid, &now) && now.state == 'R' && kill(pid, 0) == 0) {
        usleep(1000);
        --*left_ms;
    }
}

// Stops the scanned processes, and those that they started meanwhile. Stopped ones start no more.
static void stop_all(struct processes *all)
{
    unsigned before = 0;
    int left_ms = STOP_WAIT_MS;
    for (int round = 1;; round++) {
        unsigned stopped = signal_living(all, SIGSTOP, NULL);
        if (stopped == before || round == STOP_ROUNDS_MAX)
            return;
        before = stopped;
        for (size_t i = 0; i < all->living_count; i++)
            wait_for_rest(all->living[i].pid, &left_ms); // it may be in the middle of a fork
        processes_free(all);
        scan(all);
    }
}

// Whether `other` may run once `one` goes on. A wrapper such as sudo passes SIGCONT on to its
// children. timeout also wakes its group, and its child in any group. That may be a wrapper again,
// so all descendants count: a second SIGTERM does less harm than a hangup.
static bool may_wake(const struct processes *all, const struct process *one,
                     const struct process *other)
{
    if (!one->is_timeout && other->group != one->group)
        return false;
    // The count ends the walk if reused pids make a circle.
    for (size_t i = 0; other != NULL && i < all->living_count; i++) {
        if (one->is_timeout ? other->group == one->group : other->pid == one->pid)
            return true;
        other = find_parent(all, other);
    }
    return false;
}

static bool holds_group(const struct process *parent, const struct process *child)
{
    return parent != NULL && parent->session == child->session && parent->group != child->group;
}

// The kernel sends SIGHUP to a stopped process group when it loses its last parent in another group
// of its session. timeout makes such a group, but outlives its child.
static bool may_hang_up_a_group(const struct processes *all, const struct process *one)
{
    if (!one->is_timeout && holds_group(find_parent(all, one), one))
        return true;
    for (size_t i = 0; i < all->living_count; i++) {
        const struct process *parent = find_parent(all, &all->living[i]);
        if (holds_group(parent, &all->living[i]) && may_wake(all, one, parent))
            return true;
    }
    return false;
}

// Continues wrappers such as timeout first. They pass SIGTERM on, and it merges with ours while the
// child is stopped. A second signal would end many programs as they save their work.
static void let_wrappers_go_on(const struct processes *all)
{
    int left_ms = WRAPPER_WAIT_MS;
    for (size_t i = 0; i < all->living_count; i++) {
        const struct process *child = &all->living[i];
        struct process *parent = find_parent(all, child);
        if (parent == NULL || !parent->is_descendant || parent->is_spared || parent->is_continued)
            continue;
        if (!parent->handles_term || !child->handles_term)
            continue;
        if (may_hang_up_a_group(all, parent))
            continue;
        parent->is_continued = true;
        kill(parent->pid, SIGCONT);
        wait_for_rest(parent->pid, &left_ms);
    }
}

// Stops a process, and tells whether SIGTERM would end it. One that blocks the signal may take it
// by sigwait(), which shows only while it is stopped. But a shell also blocks it, for the moment of
// a fork. So such a process goes on for a little, and is looked at again.
static bool stop_and_judge(pid_t pid)
{
    for (int left_ms = STOP_WAIT_MS, look = 0; left_ms > 0 && look < LOOKS_MAX; look++) {
        struct process one;
        if (kill(pid, SIGSTOP) < 0)
            return false;
        wait_for_rest(pid, &left_ms);
        if (!read_process(pid, &one) || one.handles_term || one.ignores_term)
            return false;
        if (one.main_takes_term)
            return true;
        kill(pid, SIGCONT);
        usleep(2000);
        wait_for_rest(pid, &left_ms);
    }
    return false;
}

// Lists the processes to wait for. A process that ignores SIGTERM may be waiting for the leader.
static void note_awaited(const struct processes *all, struct task_hold *hold)
{
    hold->awaited = mem_calloc(all->living_count, sizeof(*hold->awaited));
    for (size_t i = 0; i < all->living_count; i++)
        if (all->living[i].pid != hold->leader && !all->living[i].ignores_term)
            hold->awaited[hold->count++] = all->living[i].pid;
}

static unsigned signal_all(struct processes all, int signal, struct task_hold *hold,
                           unsigned *ret_refused)
{
    scan(&all);
    // Stop all first, or a script could see its child end before its own signal comes, and go on to
    // its next command.
    if (signal == SIGTERM || signal == SIGKILL)
        stop_all(&all);
    unsigned count = signal_living(&all, signal, ret_refused);
    if (hold != NULL) {
        all.held = hold->leader;
        note_awaited(&all, hold);
    }
    if (signal == SIGTERM) {
        let_wrappers_go_on(&all);
        signal_living(&all, SIGCONT, NULL);
    }
    processes_free(&all);
    return count;
}

unsigned task_process_signal_all(int signal, unsigned *ret_refused)
{
    return signal_all((struct processes){0}, signal, NULL, ret_refused);
}

void task_process_terminate_except(task_process_filter *spares, const void *context)
{
    signal_all((struct processes){.spares = spares, .context = context}, SIGTERM, NULL, NULL);
}

size_t task_process_list(struct task_process_member **ret_members)
{
    struct processes all = {0};
    scan(&all);
    size_t count = all.living_count;
    *ret_members = mem_calloc(count + 1, sizeof(**ret_members));
    for (size_t i = 0; i < count; i++)
        (*ret_members)[i] = as_member(&all.living[i]);
    processes_free(&all);
    return count;
}

static bool comes_from_session(const struct processes *all, const struct process *one, pid_t leader)
{
    // The count ends the walk if reused pids make a circle.
    for (size_t i = 0; one != NULL && i < all->count; i++, one = find_parent(all, one))
        if (one->session == leader)
            return true;
    return false;
}

void task_process_kill_session(pid_t leader)
{
    unsigned killed = 1;
    for (int round = 0; killed > 0 && round < STOP_ROUNDS_MAX; round++) {
        struct processes all = {0};
        scan(&all);
        killed = 0;
        for (size_t i = 0; i < all.count; i++)
            if (is_living(&all.items[i]) && comes_from_session(&all, &all.items[i], leader))
                killed += kill(all.items[i].pid, SIGKILL) == 0;
        processes_free(&all);
    }
}

bool task_process_terminate_holding(pid_t leader, struct task_hold *ret)
{
    *ret = (struct task_hold){.leader = leader};
    bool holds = stop_and_judge(leader);
    signal_all((struct processes){0}, SIGTERM, holds ? ret : NULL, NULL);
    return holds;
}

bool task_process_release(struct task_hold *hold)
{
    for (struct process one; hold->count > 0; hold->count--)
        if (read_process(hold->awaited[hold->count - 1], &one) && is_living(&one))
            return false;
    kill(hold->leader, SIGCONT);
    return true;
}
