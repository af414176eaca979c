// SPDX-License-Identifier: Apache-2.0

#include "container/session.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "container/process.h"
#include "env/env.h"

enum {
    STOP_ROUNDS_MAX = 16,
    EMPTY_LOOKS_MAX = 2,
    NAME_ROOM = 40, // room for one process's directory entry, but not for two
    NAMES_ROOM = 1024,
};

#define SANDBOX_NAME "MESOS_SANDBOX="

struct process {
    pid_t pid;
    pid_t parent;
    pid_t group;
    pid_t sid;
    char state;
    uint64_t user_ticks;
    uint64_t system_ticks;
    uint64_t rss_pages;
    uint64_t start_ticks; // since boot
    bool named;           // its environment names the container
    bool member;
    struct session_usage *counted_in; // for session_measure_all
};

struct known_session {
    pid_t sid;
    unsigned empty_looks; // consecutive scans that found no member
};

struct session {
    char *mark;       // the container's MESOS_SANDBOX variable; NULL: not known
    char *inner_mark; // the start of that variable in its nested containers
    pid_t leader;
    bool leader_gone;
    uint64_t start_ticks;        // the leader's, or 0; an older process cannot be a member
    struct known_session *known; // the leader's session, and those of its descendants
    size_t known_count;
    struct process *processes; // the last scan
    size_t process_count;
    struct session_usage usage; // the last measurement
    struct search *search;      // the one that is under way, or NULL
    struct search *searched;    // the last one that has ended, or NULL
};

// Finds the processes whose environments name the container. It runs on a thread, because reading
// an environment waits for as long as that process is stuck in the kernel with its memory locked.
struct search {
    struct env_work work;
    struct session *owner;
    struct session *copy; // the thread's own; its processes are the result
    bool is_last;         // no member was alive when it began
    bool has_found;
    atomic_bool is_over; // the owner is gone, and a new container may have its sandbox
    struct error err;    // the code is 0 if it has seen all processes
};

static void search_free(struct env_work *work)
{
    struct search *search = CONTAINER_OF(work, struct search, work);
    session_free(search->copy);
    mem_free(search);
}

struct session *session_free(struct session *session)
{
    if (session != NULL) {
        if (session->search != NULL) {
            session->search->is_over = true;
            env_work_forget(&session->search->work);
        }
        if (session->searched != NULL)
            search_free(&session->searched->work);
        mem_free(session->mark);
        mem_free(session->inner_mark);
        mem_free(session->known);
        mem_free(session->processes);
        mem_free(session);
    }
    return NULL;
}

void session_leader_gone(struct session *session)
{
    session->leader_gone = true;
}

static bool knows_sid(const struct session *session, pid_t sid)
{
    for (size_t i = 0; i < session->known_count; i++)
        if (session->known[i].sid == sid)
            return true;
    return false;
}

// "pid (name) state ppid pgrp session ...": the name may hold anything, so look for its end from
// the right.
static bool parse_stat(char *text, struct process *process)
{
    char *after = strrchr(text, ')');
    if (after == NULL)
        return false;
    long long parent, group, sid, rss;
    unsigned long long user, system, start;
    char state;
    int n = sscanf(after + 1,
                   " %c %lld %lld %lld %*d %*d %*u %*u %*u %*u %*u %llu %llu %*d %*d %*d %*d %*d "
                   "%*d %llu %*u %lld",
                   &state, &parent, &group, &sid, &user, &system, &start, &rss);
    if (n != 8)
        return false;
    process->start_ticks = start;
    process->state = state;
    process->parent = (pid_t)parent;
    process->group = (pid_t)group;
    process->sid = (pid_t)sid;
    process->user_ticks = user;
    process->system_ticks = system;
    process->rss_pages = rss < 0 ? 0 : (uint64_t)rss;
    return true;
}

// Returns 0 on success, 1 if the process has ended or is hidden, or a negative errno if it cannot
// be read right now.
static int read_process(int proc_fd, const char *name, struct process *process)
{
    char path[64], text[1024];
    snprintf(path, sizeof(path), "%.32s/stat", name);
    AUTO_CLOSE int fd = openat(proc_fd, path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return errno == EMFILE || errno == ENFILE || errno == ENOMEM ? -errno : 1;
    ssize_t n = read(fd, text, sizeof(text) - 1);
    if (n <= 0)
        return 1;
    text[n] = '\0';
    *process = (struct process){.pid = (pid_t)atol(name)};
    return parse_stat(text, process) ? 0 : 1;
}

static void learn_session(struct session *session, pid_t sid)
{
    session->known =
        mem_realloc_array(session->known, session->known_count + 1, sizeof(session->known[0]));
    session->known[session->known_count++] = (struct known_session){.sid = sid};
}

struct session *session_new(pid_t leader, const char *sandbox)
{
    struct session *session = mem_zalloc(sizeof(*session));
    session->mark = sandbox == NULL ? NULL : mem_printf(SANDBOX_NAME "%s", sandbox);
    session->inner_mark = sandbox == NULL ? NULL : mem_printf("%s/containers/", session->mark);
    session->leader_gone = leader <= 0;
    if (leader <= 0)
        return session;
    session->leader = leader;
    learn_session(session, leader);
    char name[32];
    snprintf(name, sizeof(name), "/proc/%d", (int)leader);
    struct process process;
    if (read_process(AT_FDCWD, name, &process) == 0)
        session->start_ticks = process.start_ticks;
    return session;
}

// While the leader lives, all members descend from it. A zombie does not count as alive.
static bool does_leader_live(const struct session *session)
{
    for (size_t i = 0; i < session->process_count && !session->leader_gone; i++) {
        const struct process *process = &session->processes[i];
        if (process->pid == session->leader)
            return process->state != 'Z' && process->state != 'X';
    }
    return false;
}

static bool is_named(const struct session *session, const struct process *process)
{
    if (process->start_ticks < session->start_ticks || process->state == 'Z')
        return false;
    // Nested containers count too: without their run files nothing else finds them.
    return process_has_variable(process->pid, session->mark, false) ||
           process_has_variable(process->pid, session->inner_mark, true);
}

static void find_named(struct session *session)
{
    if (session->mark == NULL || does_leader_live(session))
        return;
    for (size_t i = 0; i < session->process_count; i++)
        session->processes[i].named = is_named(session, &session->processes[i]);
}

static int compare_pids(const void *a, const void *b)
{
    return ((const struct process *)a)->pid - ((const struct process *)b)->pid;
}

// Like find_named, but by the result of the last search.
static void recall_named(struct session *session)
{
    if (session->searched == NULL || !session->searched->has_found)
        return;
    const struct session *seen = session->searched->copy;
    for (size_t i = 0; i < session->process_count; i++) {
        struct process *process = &session->processes[i];
        const struct process *same =
            bsearch(process, seen->processes, seen->process_count, sizeof(*same), compare_pids);
        process->named = same != NULL && same->named && same->start_ticks == process->start_ticks;
    }
}

static void keep_process(struct session *session, size_t *capacity, const struct process *process)
{
    if (session->process_count >= *capacity) {
        *capacity = *capacity < 64 ? 128 : *capacity * 2;
        session->processes =
            mem_realloc_array(session->processes, *capacity, sizeof(session->processes[0]));
    }
    session->processes[session->process_count++] = *process;
}

// Reads the next entries of /proc, but only one process at a time. Returns the bytes used in
// `room`; 0 at the end.
static long list_names(int fd, char *room, size_t size)
{
    long n = syscall(SYS_getdents64, fd, room, (size_t)NAME_ROOM);
    // An entry that needs more room is not a process.
    return n < 0 && errno == EINVAL ? syscall(SYS_getdents64, fd, room, size) : n;
}

// Reads each process before asking for the next; the kernel lists them by rising pid. So if a
// process forks and exits, either it is seen alive or its child is still to come. readdir(3) lists
// a thousand at once, and could miss both.
static int scan(struct session *session, struct error *err)
{
    AUTO_CLOSE int fd = open("/proc", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return error_errno(err, -errno, "Failed to open /proc");
    size_t capacity = session->process_count;
    session->process_count = 0;
    _Alignas(struct dirent64) char room[NAMES_ROOM];
    long size;
    while ((size = list_names(fd, room, sizeof(room))) > 0) {
        for (long at = 0; at < size;) {
            const struct dirent64 *entry = (const struct dirent64 *)(room + at);
            at += entry->d_reclen;
            struct process process;
            int code = entry->d_name[0] >= '0' && entry->d_name[0] <= '9'
                           ? read_process(fd, entry->d_name, &process)
                           : 1;
            if (code < 0)
                return error_errno(err, code, "Failed to look at process %s", entry->d_name);
            if (code == 0)
                keep_process(session, &capacity, &process);
        }
    }
    return size < 0 ? error_errno(err, -errno, "Failed to read /proc") : 0;
}

static bool is_member_pid(const struct session *session, pid_t pid)
{
    for (size_t i = 0; i < session->process_count; i++)
        if (session->processes[i].member && session->processes[i].pid == pid)
            return true;
    return false;
}

static bool belongs(const struct session *session, const struct process *process)
{
    if (process->named)
        return true;
    if (process->start_ticks < session->start_ticks)
        return false;
    if (process->pid == session->leader)
        return !session->leader_gone;
    return knows_sid(session, process->sid) || is_member_pid(session, process->parent);
}

// Forgets sessions without members, because their ids may be reused. One scan can miss a member
// when pids wrap around, so it takes two.
static void forget_empty_sessions(struct session *session)
{
    size_t kept = 0;
    for (size_t i = 0; i < session->known_count; i++) {
        struct known_session *known = &session->known[i];
        known->empty_looks++;
        for (size_t j = 0; j < session->process_count; j++) {
            if (session->processes[j].sid == known->sid)
                known->empty_looks = 0;
            // The kernel does not reuse a session's id as a pid while the session has members.
            if (session->leader_gone && known->sid == session->leader &&
                session->processes[j].pid == known->sid) {
                known->empty_looks = EMPTY_LOOKS_MAX;
                break;
            }
        }
        if (known->empty_looks < EMPTY_LOOKS_MAX)
            session->known[kept++] = *known;
    }
    session->known_count = kept;
}

// Marks members until no more are found, and learns their sessions. Returns how many are alive.
static size_t mark_members(struct session *session)
{
    forget_empty_sessions(session);
    size_t alive = 0;
    bool found = true;
    while (found) {
        found = false;
        for (size_t i = 0; i < session->process_count; i++) {
            struct process *process = &session->processes[i];
            if (process->member || !belongs(session, process))
                continue;
            process->member = true;
            found = true;
            alive += process->state != 'Z' && process->state != 'X';
            // A session is ours only if its leader is one of our members.
            if (process->pid == process->sid && !knows_sid(session, process->sid))
                learn_session(session, process->sid);
        }
    }
    return alive;
}

// Signals whole process groups where they are ours. The kernel makes that atomic, so a member
// cannot fork a child that misses the signal.
static void signal_members(const struct session *session, int signal)
{
    for (size_t i = 0; i < session->process_count; i++) {
        const struct process *process = &session->processes[i];
        if (process->member && process->state != 'Z' && process->state != 'X') {
            bool has_group = process->group > 1 && knows_sid(session, process->sid);
            (void)kill(has_group ? -process->group : process->pid, signal);
        }
    }
}

// Counts the living members. A result of 0 is checked twice, because pids may have wrapped around.
static int count_living(struct session *session, bool may_wait, size_t *ret_alive,
                        struct error *err)
{
    *ret_alive = 0;
    for (int look = 0; look < 2 && *ret_alive == 0; look++) {
        int code = scan(session, err);
        if (code < 0)
            return code;
        if (may_wait)
            find_named(session);
        else
            recall_named(session);
        *ret_alive = mark_members(session);
    }
    return 0;
}

static int take_down(struct session *session, bool may_wait, struct error *err)
{
    size_t before = 0;
    for (int round = 0; round < STOP_ROUNDS_MAX; round++) {
        size_t alive;
        int code = count_living(session, may_wait, &alive, err);
        if (code < 0)
            return code;
        if (alive == 0)
            return 0;
        if (alive == before)
            break;
        // Stopped processes cannot fork. When a round finds no new ones, all are stopped.
        signal_members(session, SIGSTOP);
        before = alive;
    }
    signal_members(session, SIGKILL);
    return 1;
}

int session_take_down(struct session *session, struct error *err)
{
    return take_down(session, true, err);
}

// ---- the take-down on a loop ----

// Another process may have got the pid while the search waited.
static bool is_still_there(const struct process *process)
{
    char name[32];
    snprintf(name, sizeof(name), "/proc/%d", (int)process->pid);
    struct process now;
    return read_process(AT_FDCWD, name, &now) == 0 && now.start_ticks == process->start_ticks;
}

// Stops what it finds at once, so that it is still there when the loop looks.
static void search_on_thread(struct env_work *work)
{
    struct search *search = CONTAINER_OF(work, struct search, work);
    struct session *copy = search->copy;
    for (int look = 0; look < 2 && !search->has_found && scan(copy, &search->err) == 0; look++) {
        for (size_t i = 0; i < copy->process_count; i++) {
            struct process *process = &copy->processes[i];
            process->named = is_named(copy, process);
            if (search->is_over)
                return;
            search->has_found |= process->named;
            if (process->named && is_still_there(process))
                (void)kill(process->pid, SIGSTOP);
        }
    }
}

static void on_searched(struct env_work *work)
{
    struct session *session = CONTAINER_OF(work, struct search, work)->owner;
    if (session->searched != NULL)
        search_free(&session->searched->work);
    session->searched = TAKE_PTR(session->search);
}

static void begin_search(struct session *session, struct env *env, bool is_last)
{
    struct search *search = session->search = mem_alloc(sizeof(*search));
    *search = (struct search){
        .work = {.run = search_on_thread, .done = on_searched, .drop = search_free},
        .owner = session,
        .copy = session_new(0, session->mark + strlen(SANDBOX_NAME)),
        .is_last = is_last,
    };
    search->copy->start_ticks = session->start_ticks;
    env_work_start(env, ENV_POOL_STRAYS, &search->work);
}

int session_take_down_step(struct session *session, struct env *env, struct error *err)
{
    const struct search *ended = session->searched;
    if (session->search != NULL && session->search->is_last)
        return 1;
    if (ended != NULL && ended->is_last && !ended->has_found && ended->err.code == 0)
        return 0;
    int code = take_down(session, false, err);
    if (code < 0 || session->mark == NULL)
        return code;
    if (session->search == NULL && !does_leader_live(session))
        begin_search(session, env, code == 0);
    return 1;
}

// ---- usage ----

static void add_usage(const struct process *process, bool cpu, bool memory,
                      Mesos__V1__ResourceStatistics *statistics)
{
    if (cpu) {
        double hertz = (double)sysconf(_SC_CLK_TCK);
        statistics->has_cpus_user_time_secs = statistics->has_cpus_system_time_secs = true;
        statistics->cpus_user_time_secs += (double)process->user_ticks / hertz;
        statistics->cpus_system_time_secs += (double)process->system_ticks / hertz;
    }
    if (memory) {
        statistics->has_mem_rss_bytes = true;
        statistics->mem_rss_bytes += process->rss_pages * (uint64_t)sysconf(_SC_PAGESIZE);
    }
}

void session_add_usage(pid_t pid, bool cpu, bool memory, Mesos__V1__ResourceStatistics *statistics)
{
    char name[32];
    snprintf(name, sizeof(name), "/proc/%d", (int)pid);
    struct process process;
    if (read_process(AT_FDCWD, name, &process) == 0)
        add_usage(&process, cpu, memory, statistics);
}

struct session_usage session_ask_usage(const struct session *session)
{
    return (struct session_usage){.leader = session->leader,
                                  .leader_gone = session->leader_gone,
                                  .start_ticks = session->start_ticks};
}

static int compare_leaders(const void *a, const void *b)
{
    return (*(struct session_usage *const *)a)->leader -
           (*(struct session_usage *const *)b)->leader;
}

// Finds the session by the process's own session id, or else by its parent's result. `leaders` is
// sorted.
static struct session_usage *find_usage(const struct session *all, const struct process *process,
                                        struct session_usage **leaders, size_t count)
{
    const struct session_usage *key = &(struct session_usage){.leader = process->sid};
    struct session_usage **own = bsearch(&key, leaders, count, sizeof(*leaders), compare_leaders);
    if (own != NULL && process->sid > 0 && process->start_ticks >= (*own)->start_ticks &&
        !(process->pid == process->sid && (*own)->leader_gone))
        return *own;
    const struct process *parent =
        bsearch(&(struct process){.pid = process->parent}, all->processes, all->process_count,
                sizeof(*parent), compare_pids);
    return parent != NULL ? parent->counted_in : NULL;
}

void session_measure_all(struct session_usage *usages, size_t count)
{
    struct session all = {0};
    AUTO_FREE struct session_usage **leaders = mem_calloc(count + 1, sizeof(*leaders));
    for (size_t i = 0; i < count; i++)
        leaders[i] = &usages[i];
    qsort(leaders, count, sizeof(*leaders), compare_leaders);
    // The scan is sorted by pid. A parent can come after its child once the pids have wrapped.
    for (bool is_found = scan(&all, NULL) == 0; is_found;) {
        is_found = false;
        for (size_t i = 0; i < all.process_count; i++) {
            struct process *process = &all.processes[i];
            struct session_usage *usage =
                process->counted_in == NULL ? find_usage(&all, process, leaders, count) : NULL;
            if (usage == NULL)
                continue;
            is_found = true;
            process->counted_in = usage;
            usage->process_count++;
            usage->user_ticks += process->user_ticks;
            usage->system_ticks += process->system_ticks;
            usage->rss_pages += process->rss_pages;
        }
    }
    mem_free(all.processes);
}

void session_keep_usage(struct session *session, const struct session_usage *usage)
{
    if (usage->leader == session->leader) // another container may have taken the id meanwhile
        session->usage = *usage;
}

void session_add_kept_usage(const struct session *session, bool cpu, bool memory,
                            Mesos__V1__ResourceStatistics *statistics)
{
    const struct session_usage *usage = &session->usage;
    const struct process sum = {.user_ticks = usage->user_ticks,
                                .system_ticks = usage->system_ticks,
                                .rss_pages = usage->rss_pages};
    if (usage->process_count > 0)
        add_usage(&sum, cpu, memory, statistics);
}
