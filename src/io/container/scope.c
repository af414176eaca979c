// SPDX-License-Identifier: Apache-2.0
//
// systemd-run makes the scope, so the agent needs neither libsystemd nor a bus. That process then
// becomes the *anchor*: a `cat` that reads from the agent, and so ends with the agent.

#include "container/scope.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/cgroup_mounts.h"
#include "container/isolators/isolator.h"

#define PREFIX "mesos-tasks-"
#define SYSTEMD_RUN "/usr/bin/systemd-run"
#define LOOK_INTERVAL_NS (100 * NS_PER_MS) // while systemd-run is at work
#define RETRY_MIN_NS NS_PER_S
#define RETRY_MAX_NS (600 * NS_PER_S)

enum { START_PAUSE_MS = 5, START_PATIENCE_MS = 30 * 1000, PASSES_MAX = 10 };

// The hierarchies in which systemd finds the processes of a unit. A machine has one or both.
enum { TREE_NAMED, TREE_V2, TREE_COUNT };
static const struct {
    const char *line;       // how its line in /proc/PID/cgroup goes on after the number
    const char *enter_file; // as in struct cgroup_ops
} trees[TREE_COUNT] = {{":name=systemd:", "tasks"}, {"::", "cgroup.procs"}};

struct scope {
    struct containerizer *owner;
    char name[64];
    struct program *anchor; // NULL: it has ended
    int anchor_fd;          // the anchor's input
    struct timer timer;     // looks at a new anchor, or starts one
    int64_t retry_ns;
    char *mounts[TREE_COUNT];      // NULL: not mounted
    char *directories[TREE_COUNT]; // the scope's; NULL: none in that tree, or not yet
    char *enter_files[TREE_COUNT];
};

// Returns the cgroup of a process in that tree, or NULL.
static char *find_cgroup(pid_t pid, int tree)
{
    return cgroup_of_process(pid, trees[tree].line);
}

static bool has_name(pid_t pid, const char *start)
{
    AUTO_FREE char *path = mem_printf("/proc/%d/comm", (int)pid);
    AUTO_FREE char *name = NULL;
    return file_read(path, 64, &name, NULL, NULL) == 0 && text_starts_with(name, start);
}

// ---- making the scope ----

// Returns the name of the agent's unit, or NULL.
static char *find_own_unit(void)
{
    for (int tree = 0; tree < TREE_COUNT; tree++) {
        AUTO_FREE char *path = find_cgroup(getpid(), tree);
        for (char *rest = path, *name; (name = strsep(&rest, "/")) != NULL;)
            if (text_ends_with(name, ".service") || text_ends_with(name, ".scope"))
                return mem_strdup(name);
    }
    return NULL;
}

static void forget_directories(struct scope *scope)
{
    for (int tree = 0; tree < TREE_COUNT; tree++) {
        mem_free(TAKE_PTR(scope->directories[tree]));
        mem_free(TAKE_PTR(scope->enter_files[tree]));
    }
}

static void retry(struct scope *scope, const char *why)
{
    log_warning("New tasks stay in the agent's systemd unit for now, where a restart of the unit "
                "may end them: %.*s",
                (int)strcspn(why, "\n"), why);
    env_timer_set(scope->owner->env, &scope->timer, scope->retry_ns);
    scope->retry_ns = 2 * scope->retry_ns < RETRY_MAX_NS ? 2 * scope->retry_ns : RETRY_MAX_NS;
}

static void start_anchor(struct scope *scope);

static void on_anchor_ended(void *ctx, struct program_result *result)
{
    struct scope *scope = ctx;
    bool was_made = scope->directories[TREE_NAMED] != NULL || scope->directories[TREE_V2] != NULL;
    scope->anchor = NULL;
    close(TAKE_FD(scope->anchor_fd));
    forget_directories(scope);
    if (was_made) {
        log_warning("The systemd unit %s was stopped, or its idle process killed. Making another",
                    scope->name);
        start_anchor(scope);
    } else {
        retry(scope, result->errors[0] != '\0' ? result->errors : SYSTEMD_RUN " has ended");
    }
}

static void start_anchor(struct scope *scope)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_FREE char *own_unit = find_own_unit();
    snprintf(scope->name, sizeof(scope->name), PREFIX "%08x.scope", (unsigned)env_random_u64());
    // Units stop in the reverse order. So at a shutdown the agent ends its tasks before systemd
    // does. The package's mesos-shutdown.service does that for an agent that is down.
    const char *before = own_unit != NULL ? own_unit : "shutdown.target";
    const char *arguments[] = {
        "systemd-run",
        "--scope",
        "--quiet",
        arena_printf(arena, "--unit=%s", scope->name),
        "--description=Tasks of a Mesos agent",
        "--property=Delegate=yes",
        "--property=TasksMax=infinity",
        arena_printf(arena, "--property=Before=%s mesos-shutdown.service", before),
        "cat",
        NULL,
    };
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) < 0) {
        retry(scope, strerror(errno));
        return;
    }
    AUTO_CLOSE int read_end = ends[0];
    AUTO_CLOSE int write_end = ends[1];
    static char path[] = "PATH=" ORDER_PATH_DEFAULT;
    const struct program_order order = {
        .file = SYSTEMD_RUN,
        .arguments = arguments,
        .environment = (char *[]){path, NULL},
        PROGRAM_FDS(read_end, -1, PROGRAM_ERRORS),
    };
    struct error err;
    if (program_start(scope->owner->env, &order, on_anchor_ended, scope, &scope->anchor, &err) <
        0) {
        retry(scope, err.text);
        return;
    }
    scope->anchor_fd = TAKE_FD(write_end);
    env_timer_set(scope->owner->env, &scope->timer, LOOK_INTERVAL_NS);
}

// Finds the scope's cgroups. Returns false while systemd-run is still at work.
static bool find_directories(struct scope *scope)
{
    pid_t pid = program_pid(scope->anchor);
    if (!has_name(pid, "cat\n"))
        return false;
    bool is_found = false;
    for (int tree = 0; tree < TREE_COUNT; tree++) {
        AUTO_FREE char *path = find_cgroup(pid, tree);
        if (scope->mounts[tree] == NULL || path == NULL || !text_ends_with(path, scope->name))
            continue;
        AUTO_FREE char *directory = mem_printf("%s%s", scope->mounts[tree], path);
        if (access(directory, W_OK) < 0)
            continue;
        scope->enter_files[tree] = mem_printf("%s/%s", directory, trees[tree].enter_file);
        scope->directories[tree] = TAKE_PTR(directory);
        is_found = true;
    }
    if (is_found)
        log_info("Tasks run apart from the agent's systemd unit, under %s", scope->name);
    else
        log_warning("Tasks stay in the agent's systemd unit: the cgroup of %s cannot be written",
                    scope->name);
    scope->retry_ns = RETRY_MIN_NS;
    env_timer_cancel(scope->owner->env, &scope->timer);
    return true;
}

// Moves in the containers that have started while there was no scope.
static void catch_up(const struct scope *scope)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *const *ids;
    size_t count = containerizer_list(scope->owner, arena, &ids);
    for (size_t i = 0; i < count; i++) {
        struct container *container = map_get(&scope->owner->containers, ids[i]);
        if (container->state != CONTAINER_STARTING && container->state != CONTAINER_RUNNING)
            continue;
        (void)scope_take_in(scope, container);
        if (container->cgroup != NULL &&
            cgroup_rejoin(container->cgroup, container->spec->sandbox, true))
            (void)ISOLATE(container, update, NULL);
    }
    scope_take_in_helpers(scope);
}

static void on_timer(struct timer *timer, struct instant)
{
    struct scope *scope = CONTAINER_OF(timer, struct scope, timer);
    if (scope->anchor == NULL)
        start_anchor(scope);
    else if (find_directories(scope))
        catch_up(scope);
    else
        env_timer_set(scope->owner->env, timer, LOOK_INTERVAL_NS);
}

static bool has_ended(pid_t child)
{
    siginfo_t info = {0};
    return waitid(P_PID, (id_t)child, &info, WEXITED | WNOHANG | WNOWAIT) < 0 || info.si_pid != 0;
}

bool scope_is_wanted(const struct containerizer_options *o)
{
    return o->systemd_enable_support && geteuid() == 0 &&
           access(o->systemd_runtime_directory, F_OK) == 0;
}

struct scope *scope_new(struct containerizer *c)
{
    const struct containerizer_options *o = &c->options;
    if (!scope_is_wanted(o))
        return NULL;
    struct scope *scope = mem_zalloc(sizeof(*scope));
    scope->owner = c;
    scope->anchor_fd = -1;
    scope->timer.run = on_timer;
    scope->retry_ns = RETRY_MIN_NS;
    struct cgroup_mounts mounts = {0};
    (void)cgroup_mounts_find(&mounts, o->cgroups_hierarchy, NULL); // find_directories tells
    scope->mounts[TREE_NAMED] = TAKE_PTR(mounts.systemd);
    scope->mounts[TREE_V2] = TAKE_PTR(mounts.v2);
    cgroup_mounts_free(&mounts);
    start_anchor(scope);
    for (int waited_ms = 0; waited_ms < START_PATIENCE_MS; waited_ms += START_PAUSE_MS) {
        if (scope->anchor == NULL || has_ended(program_pid(scope->anchor)) ||
            find_directories(scope))
            return scope;
        usleep(START_PAUSE_MS * 1000);
    }
    log_warning("systemd does not answer. New tasks stay in the agent's unit until it does");
    return scope;
}

struct scope *scope_free(struct scope *scope)
{
    if (scope == NULL)
        return NULL;
    env_timer_cancel(scope->owner->env, &scope->timer);
    program_detach(scope->anchor);
    fd_close_at(&scope->anchor_fd);
    forget_directories(scope);
    for (int tree = 0; tree < TREE_COUNT; tree++)
        mem_free(scope->mounts[tree]);
    mem_free(scope);
    return NULL;
}

// ---- new processes ----

int scope_open_directory(const struct scope *scope)
{
    if (scope == NULL || scope->directories[TREE_V2] == NULL || !env_can_spawn_into_cgroup())
        return -1;
    return open(scope->directories[TREE_V2], O_PATH | O_DIRECTORY | O_CLOEXEC);
}

size_t scope_list_files(const struct scope *scope, bool with_v2,
                        const char *ret_files[SCOPE_FILES_MAX])
{
    size_t count = 0;
    for (int tree = 0; scope != NULL && tree < TREE_COUNT; tree++)
        if (scope->enter_files[tree] != NULL && (with_v2 || tree != TREE_V2))
            ret_files[count++] = scope->enter_files[tree];
    return count;
}

// ---- running processes ----

struct move {
    const struct scope *scope;
    int tree;
    const char *from; // only processes in this cgroup move; a task may have put others elsewhere
    pid_t spared;     // this one does not move yet; or 0
    size_t count;     // of those that have moved
};

static void move_process(void *ctx, pid_t pid)
{
    struct move *move = ctx;
    AUTO_FREE char *present = find_cgroup(pid, move->tree);
    if (pid == move->spared || !text_is_equal(present, move->from))
        return;
    AUTO_FREE char *file = mem_printf("%s/cgroup.procs", move->scope->directories[move->tree]);
    AUTO_FREE char *text = mem_printf("%d", (int)pid);
    move->count += file_write(file, text, strlen(text), NULL) == 0; // it may have ended
}

static void move_descendants(struct move *move, pid_t pid)
{
    AUTO_FREE char *threads = mem_printf("/proc/%d/task", (int)pid);
    AUTO_DIR DIR *dir = opendir(threads);
    DIRECTORY_FOREACH (dir, entry) {
        AUTO_FREE char *path = mem_printf("%s/%s/children", threads, entry->d_name);
        AUTO_FREE char *children = NULL;
        if (file_read(path, 1 << 20, &children, NULL, NULL) < 0)
            continue;
        uint64_t child;
        for (char *rest = children, *word; (word = strsep(&rest, " ")) != NULL;) {
            if (text_parse_u64(word, &child, NULL) < 0)
                continue;
            move_process(move, (pid_t)child);
            move_descendants(move, (pid_t)child);
        }
    }
}

// Moves a container. Its first process moves last, so the next agent resumes an interrupted move.
static void move_container(struct move *move, const struct container *container)
{
    move->spared = container->pid;
    move->count = 1;
    for (int i = 0; i < PASSES_MAX && move->count > 0; i++) { // processes fork meanwhile
        move->count = 0;
        if (container->cgroup != NULL)
            cgroup_visit_processes(container->cgroup, move_process, move);
        else
            move_descendants(move, container->pid);
    }
    move->spared = 0;
    move_process(move, container->pid);
}

bool scope_take_in(const struct scope *scope, const struct container *container)
{
    bool has_v2 = container->cgroup != NULL && container->cgroup->driver->ops->version == 2;
    bool was_outside = false;
    for (int tree = 0; scope != NULL && tree < TREE_COUNT; tree++) {
        if (scope->directories[tree] == NULL || (tree == TREE_V2 && has_v2))
            continue;
        AUTO_FREE char *from = find_cgroup(container->pid, tree);
        if (from == NULL || strstr(from, "/" PREFIX) != NULL)
            continue;
        move_container(&(struct move){.scope = scope, .tree = tree, .from = from}, container);
        was_outside = true;
    }
    if (was_outside)
        log_info("Moved container %s to %s", container->id, scope->name);
    return was_outside;
}

// Moves a process if it is our helper or Mesos'. Other programs may share the agent's unit.
static void move_helper(void *ctx, pid_t pid)
{
    const struct move *move = ctx;
    AUTO_FREE char *sandbox = mem_printf("MESOS_SANDBOX=%s/", move->scope->owner->options.work_dir);
    if (has_name(pid, "mesos-logrotate") || has_name(pid, "mesos-io-switch") ||
        process_has_variable(pid, sandbox, true))
        move_process(ctx, pid);
}

void scope_take_in_helpers(const struct scope *scope)
{
    for (int tree = 0; scope != NULL && tree < TREE_COUNT; tree++) {
        AUTO_FREE char *own = find_cgroup(getpid(), tree);
        if (scope->directories[tree] == NULL || own == NULL)
            continue;
        AUTO_FREE char *directory = mem_printf("%s%s", scope->mounts[tree], own);
        struct move move = {.scope = scope, .tree = tree, .from = own, .spared = getpid()};
        cgroup_visit_tree(AT_FDCWD, directory, move_helper, &move);
    }
}
