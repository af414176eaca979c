// SPDX-License-Identifier: Apache-2.0
//
// Containers that outlive their agent: making their run files (run_file.h), and finding the
// containers again by them.

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"
#include "base/codes.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/cgroup_driver.h"
#include "container/container_io.h"
#include "container/docker/engine.h"
#include "container/isolators/isolator.h"
#include "container/lease.h"
#include "container/pause.h"
#include "container/restart.h"
#include "model/end_texts.h"

enum { LOCK_TRIES_MAX = 1000 }; // 1 ms each; the previous agent may be about to exit

static char *run_path(const struct containerizer *c, const char *id)
{
    return mem_printf("%s/%s", c->containers_dir, id);
}

// Retries, because a child of the previous agent also holds the lock until it has exec'ed.
int container_lock_files(struct containerizer *c, struct error *err)
{
    int code = path_make_private_directory(c->containers_dir, err);
    if (code < 0)
        return error_wrap(err, code, "Failed to create the runtime directory (--runtime_dir)");
    c->files_fd = open(c->containers_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (c->files_fd < 0)
        return error_errno(err, -errno, "Failed to open '%s'", c->containers_dir);
    for (int i = 0; flock(c->files_fd, LOCK_EX | LOCK_NB) < 0; i++) {
        if (errno != EWOULDBLOCK)
            return error_errno(err, -errno, "Failed to lock '%s'", c->containers_dir);
        if (i == LOCK_TRIES_MAX) {
            return error_set(
                err, -EBUSY,
                "Another agent uses '%s': give each agent on a machine a --runtime_dir and "
                "a --work_dir of its own",
                c->containers_dir);
        }
        usleep(1000);
    }
    return 0;
}

int container_open_run_file(struct container *container, int *ret_fd, struct error *err)
{
    const struct containerizer *c = container->owner;
    const int flags = O_RDWR | O_CREAT | O_EXCL | O_APPEND | O_CLOEXEC;
    AUTO_FREE char *path = run_path(c, container->id);
    AUTO_CLOSE int fd = open(path, flags, 0600);
    if (fd < 0) {
        int code = path_make_directories(c->containers_dir, 0755, err);
        if (code < 0)
            return error_wrap(err, code, "Failed to create the runtime directory");
        fd = open(path, flags, 0600);
    }
    if (fd < 0 || flock(fd, LOCK_EX | LOCK_NB) < 0)
        return error_errno(err, -errno, "Failed to create '%s'", path);
    *ret_fd = TAKE_FD(fd);
    return 0;
}

int container_write_head(const struct container *container, int fd, struct error *err)
{
    const struct container_spec *spec = container->spec;
    struct run_file file = {.has_tty = container->has_tty, .has_mounts = container->has_mounts};
    // Only the run file remembers these of a standalone or nested container.
    if (container->parent != NULL || spec->is_standalone) {
        if (spec->user != NULL && strlen(spec->user) >= sizeof(file.user))
            return error_set(err, -ENAMETOOLONG, "The name of user '%s' is too long", spec->user);
        snprintf(file.user, sizeof(file.user), "%s", spec->user != NULL ? spec->user : "");
        file.is_standalone = spec->is_standalone;
        file.is_session = spec->is_session;
        file.owns_limits = !container->shares_limits;
        file.limits = spec->limits;
    } else {
        file.is_transient = !spec->outlives_agent || !spec->has_latest; // the probe is no executor
    }
    file.has_resolver = container->has_resolver;
    file.stop_signal = container->stop_signal;
    file.has_seccomp = container->seccomp_name != NULL && !spec->is_session;
    if (file.has_seccomp)
        snprintf(file.seccomp, sizeof(file.seccomp), "%s", container->seccomp_name);
    AUTO_BUF struct buf head = BUF_INIT;
    run_file_put_head(&file, &head);
    ssize_t written = head.size > 0 ? write(fd, head.data, head.size) : 0;
    if (written != (ssize_t)head.size) {
        return error_errno(err, written < 0 ? -errno : -ENOSPC,
                           "Failed to write the run file of container %s", container->id);
    }
    return 0;
}

static void read_run_file(const struct containerizer *c, const char *id, struct run_file *ret)
{
    run_file_read(c->containers_dir, id, ret);
}

// ---- taking over ----

static struct container *revive(struct containerizer *c, struct container_spec *spec)
{
    struct container *container = container_new(c, spec);
    spec->outlives_agent = container->is_supervised = true;
    container->may_begin_task = spec->is_command_task;
    return container;
}

// Revives a container that is known only from its run file.
static struct container *revive_from_file(struct containerizer *c, const char *id,
                                          const struct run_file *file, const char *sandbox)
{
    struct container_spec *spec = container_spec_new(id);
    spec->sandbox = arena_strdup(spec->arena, sandbox);
    spec->user = file->user[0] != '\0' ? arena_strdup(spec->arena, file->user) : NULL;
    spec->limits = file->limits;
    spec->is_session = file->is_session;
    spec->is_standalone = file->is_standalone;
    return revive(c, spec);
}

pid_t container_inner_pid(const struct container *container)
{
    if (!container->is_supervised)
        return container->pid;
    struct run_file file;
    read_run_file(container->owner, container->id, &file);
    // Once the process has ended, its pid may be reused.
    if (!file.is_alive || file.pid != container->pid || file.has_status)
        return 0;
    return file.is_foreign && container->spec->is_command_task ? inherited_find_task(file.inner)
                                                               : file.inner;
}

bool containerizer_is_foreign(const struct containerizer *c, const char *container_id)
{
    struct run_file file;
    read_run_file(c, container_id, &file);
    return file.is_foreign;
}

pid_t containerizer_find_survivor(const struct containerizer *c, const char *container_id)
{
    struct run_file file;
    read_run_file(c, container_id, &file);
    return !file.is_alive || file.has_status ? 0 : file.inner > 0 ? file.inner : file.pid;
}

static void note_status(struct container *container, const struct run_file *file)
{
    container->end.has_status = file->has_status;
    container->end.status = file->status;
    if (!file->has_status)
        container->end.message = END_UNKNOWN_TEXT;
}

void container_read_end(struct container *container)
{
    struct run_file file;
    read_run_file(container->owner, container->id, &file);
    container->is_swept = file.is_gone && file.pid == container->pid;
}

static void on_supervisor_ended(struct container *container)
{
    container_unwatch(container, &container->supervisor);
    struct run_file file;
    read_run_file(container->owner, container->id, &file);
    container->is_swept = file.is_gone;
    if (container->session != NULL)
        session_leader_gone(container->session);
    if (container->state == CONTAINER_DESTROYING)
        return;
    note_status(container, &file);
    container_begin_destroy(container);
}

static void on_adopted_due(struct timer *timer, struct instant now)
{
    (void)now;
    struct container *container = CONTAINER_OF(timer, struct container, step_timer);
    struct containerizer *owner = container->owner;
    owner->callbacks.on_launched(owner->ctx, container->id, container->pid);
}

static void take_over_limits(struct container *container)
{
    struct error err;
    int code = ISOLATE(container, recover, &err);
    if (code == 0)
        code = container_apply_limits(container, &err);
    if (code < 0) {
        log_warning("Container %s keeps its former limits: %s", container->id, err.text);
        container->keeps_limits = true;
    }
}

// Finds the container's cgroup, or else its session. `supervisor` is 0 if that has ended, because
// its pid and its session id may have been reused.
static void find_processes(struct container *container, pid_t supervisor)
{
    struct containerizer *c = container->owner;
    const struct container *parent = container->parent;
    struct cgroup_driver *driver = parent != NULL && parent->cgroup != NULL
                                       ? parent->cgroup->driver
                                       : cgroup_driver_find(&c->former_drivers, c->driver,
                                                            &c->options, container->id, supervisor);
    if (driver != NULL) {
        container->cgroup = container_adopt_cgroup(driver, container->id, container->shares_limits);
        if (!cgroup_exists(container->cgroup))
            container->cgroup = cgroup_free(container->cgroup);
    }
    if (container->cgroup == NULL)
        container->session = session_new(supervisor, container->spec->sandbox);
}

// The container is in the agent's unit, as after Apache Mesos. There systemd may
// have taken it out of its cgroups, so that find_processes has missed those.
static void leave_unit(struct container *container)
{
    struct containerizer *c = container->owner;
    if (c->scope == NULL || container->is_orphan)
        return;
    container->was_in_unit = scope_take_in(c->scope, container);
    container->was_in_unit |= container->parent != NULL && container->parent->was_in_unit;
    if (c->driver == NULL || container->cgroup == NULL)
        return;
    struct cgroup *whole =
        container_adopt_cgroup(c->driver, container->id, container->shares_limits);
    if (cgroup_rejoin(whole, container->spec->sandbox, container->was_in_unit)) {
        container->cgroup = cgroup_free(container->cgroup);
        find_processes(container, container->pid);
    }
    cgroup_free(whole);
}

// Takes the terminal from the supervisor, which has kept it open.
static void take_over_terminal(struct container *container, int pidfd)
{
    int terminal = (int)syscall(SYS_pidfd_getfd, pidfd, ORDER_TTY_FD, 0);
    if (terminal < 0) {
        log_warning("The terminal of container %s cannot be taken over: %s", container->id,
                    strerror(errno));
        return;
    }
    container_io_adopt(container, terminal, container_reopen_output(container));
}

// Finds out whether the container has an image, and the working directory that sessions start in.
static void find_root(struct container *container)
{
    struct containerizer *c = container->owner;
    AUTO_FREE char *place = c->images != NULL ? images_place(c->images, container->id) : NULL;
    char path[64], directory[PATH_MAX];
    container->has_root = place != NULL && image_use_has_root(place);
    if (container->is_foreign)
        container_look_at_foreign(container);
    pid_t pid = container->has_root ? container_inner_pid(container) : 0;
    if (pid <= 0)
        return;
    snprintf(path, sizeof(path), "/proc/%d/cwd", (int)pid);
    ssize_t size = readlink(path, directory, sizeof(directory) - 1);
    if (size > 0)
        container->directory = arena_printf(container->spec->arena, "%.*s", (int)size, directory);
}

// A machine that shuts down sends these signals to the processes that are left.
static bool is_end_by_shutdown(int status)
{
    return WIFSIGNALED(status) && (WTERMSIG(status) == SIGTERM || WTERMSIG(status) == SIGKILL);
}

static void go_on_or_end(struct container *container, bool is_rebooted)
{
    struct containerizer *c = container->owner;
    const char *id = container->id;
    struct run_file file;
    read_run_file(c, id, &file);
    container->pid = file.pid;
    container->has_mounts = file.has_mounts;
    container->has_resolver = file.has_resolver;
    container->stop_signal = file.stop_signal;
    container->is_oci = file.stop_signal != 0;
    if (file.has_seccomp)
        container->seccomp_name = arena_strdup(container->spec->arena, file.seccomp);
    container_inherit(container, file.is_foreign);
    lease_recover(container);
    int pidfd = run_file_open_process(c->containers_dir, id, &file);
    find_processes(container, pidfd >= 0 ? file.pid : 0);
    if (pidfd >= 0) {
        log_info("Container %s is still running (pid %d)", id, (int)file.pid);
        leave_unit(container);
        find_root(container);
        container->state = CONTAINER_RUNNING;
        container_watch(container, &container->supervisor, pidfd, EPOLLIN, on_supervisor_ended);
        if (container->cgroup != NULL && !lease_is_paused(c, id))
            cgroup_thaw(container->cgroup);
        take_over_limits(container);
        if (file.has_tty)
            take_over_terminal(container, pidfd);
        if (container->spec->is_docker)
            pause_thaw_docker(container);
        container->step_timer.run = on_adopted_due;
        env_timer_set(c->env, &container->step_timer, 0);
        return;
    }
    read_run_file(c, id, &file);
    log_info("Container %s is not running any more", id);
    note_status(container, &file);
    if (is_rebooted && (!file.has_status || is_end_by_shutdown(file.status))) {
        container->end.cause = CODE_REBOOTED;
        container->end.message = END_REBOOTED_TEXT;
    } else if (!file.has_status) { // a supervisor notes each end that it lives to see
        container->end.cause = CODE_VANISHED;
        container->end.message = END_VANISHED_TEXT;
    }
    // A supervisor writes its pid before it does anything else.
    container->end.never_began = !is_rebooted && !file.is_alive && file.pid == 0;
    container->is_swept = file.is_gone;
    (void)ISOLATE(container, recover, NULL); // did its memory run out?
    container_begin_destroy(container);
}

// ---- nested, standalone and orphaned containers ----

static void recover_nested_one(struct container *parent, const char *id,
                               const struct run_file *file, bool is_rebooted)
{
    struct containerizer *c = parent->owner;
    AUTO_FREE char *sandbox =
        parent->spec->sandbox == NULL
            ? NULL
            : mem_printf("%s/containers/%s", parent->spec->sandbox, strrchr(id, '.') + 1);
    struct container *container = revive_from_file(c, id, file, sandbox);
    container_adopt_child(parent, container);
    // The agent ended before the process started, so the caller may launch it again.
    container->is_orphan = !file->is_alive && file->pid == 0;
    container->shares_limits = !file->owns_limits;
    go_on_or_end(container, is_rebooted);
    if (container->is_orphan)
        containerizer_forget(c, id);
    // A session has lost its client.
    if (container->spec->is_session || parent->state == CONTAINER_DESTROYING)
        container_begin_destroy(container);
}

// A supervisor never execs, so its process name stays.
static bool is_supervisor(pid_t pid)
{
    char path[64];
    snprintf(path, sizeof(path), "/proc/%d/comm", (int)pid);
    AUTO_FREE char *name = NULL;
    size_t size;
    return file_read(path, 64, &name, &size, NULL) == 0 &&
           text_starts_with(name, "mesos-container");
}

bool containerizer_finds_running(const char *runtime_dir)
{
    AUTO_FREE char *folder = mem_printf("%s/containers", runtime_dir);
    struct run_file file = {0};
    DIR *dir = opendir(folder);
    for (struct dirent *entry; dir != NULL && !file.is_alive && (entry = readdir(dir)) != NULL;) {
        AUTO_CLOSE int fd = openat(dirfd(dir), entry->d_name, O_RDWR | O_NONBLOCK | O_CLOEXEC);
        if (fd < 0)
            continue;
        file = (struct run_file){0};
        run_file_parse(fd, &file);
        if (file.is_foreign)
            run_file_read(folder, entry->d_name, &file);
        else
            file.is_alive = flock(fd, LOCK_SH | LOCK_NB) < 0 && is_supervisor(file.pid);
    }
    if (dir != NULL)
        closedir(dir);
    return file.is_alive;
}

// Destroys an unclaimed container if it is alive, and removes its run file. Other files in that
// directory, such as a daemon's locked pid file, are left alone.
static void recover_orphan(struct containerizer *c, const char *id, const struct run_file *file)
{
    if (!file->is_sound || (file->is_alive && !file->is_foreign && !is_supervisor(file->pid))) {
        log_warning("'%s/%s' is no container's, and is left alone", c->containers_dir, id);
        return;
    }
    if (file->is_alive) {
        log_warning("Destroying the orphaned container %s, which still runs: the agent has no "
                    "record of it to go on with. See docs/troubleshooting/corruption.md",
                    id);
        struct container *container = revive(c, container_spec_new(id));
        container->is_orphan = true;
        container->shares_limits = strchr(id, '.') != NULL;
        go_on_or_end(container, false);
        container_begin_destroy(container);
    }
    lease_remove_file(c, id);
    containerizer_forget(c, id);
}

static void recover_other(struct containerizer *c, const char *id, bool is_rebooted)
{
    AUTO_FREE char *parent_id = container_parent_id(id);
    struct container *parent = parent_id == NULL ? NULL : map_get(&c->containers, parent_id);
    struct run_file file;
    read_run_file(c, id, &file);
    if (parent != NULL && !parent->is_orphan) {
        recover_nested_one(parent, id, &file, is_rebooted);
    } else if (parent_id == NULL && file.is_standalone) {
        AUTO_FREE char *sandbox = containerizer_standalone_sandbox(c, id);
        go_on_or_end(revive_from_file(c, id, &file, sandbox), is_rebooted);
    } else {
        recover_orphan(c, id, &file);
    }
}

void containerizer_recover(struct containerizer *c, struct container_spec *const *specs,
                           size_t count, bool is_rebooted)
{
    CHECK(c->containers.count == 0);
    for (size_t i = 0; i < count; i++)
        go_on_or_end(revive(c, specs[i]), is_rebooted);
    struct dirent **files = NULL;
    int file_count = scandir(c->containers_dir, &files, NULL, alphasort); // parents come first
    for (int i = 0; i < file_count; i++) {
        if (files[i]->d_name[0] != '.' && !map_has(&c->containers, files[i]->d_name))
            recover_other(c, files[i]->d_name, is_rebooted);
        free(files[i]);
    }
    free(files);
    scope_take_in_helpers(c->scope);
    containerizer_sweep(c);
    if (c->docker != NULL)
        docker_engine_recover(c->docker);
}

static void *remove_run_file(const char *path, uint64_t how, struct error *err)
{
    (void)how;
    (void)err;
    if (unlink(path) < 0 && errno != ENOENT)
        log_warning("Failed to remove '%s': %s", path, strerror(errno));
    return NULL;
}

// This runs on the thread that makes sandboxes, so it is done before a new container takes the id.
static const struct lookup_kind removing = {
    .pool = ENV_POOL_SANDBOXES,
    .find = remove_run_file,
    .what = "The run file",
    .complaint = "cannot be removed yet: a disk does not answer",
};

void containerizer_forget(struct containerizer *c, const char *container_id)
{
    AUTO_FREE char *path = run_path(c, container_id);
    lookup_begin(c->lookups, &removing, path, ++c->forget_count, NULL);
}

void containerizer_leave(struct containerizer *c)
{
    c->leaves = true;
}

bool container_is_left(const struct container *container)
{
    bool leaves = container->owner->leaves || container->spec->is_standalone ||
                  (container->parent != NULL && container_is_left(container->parent));
    return leaves && container->spec->outlives_agent && !container->spec->is_session &&
           (container->state == CONTAINER_RUNNING || container->state == CONTAINER_STARTING) &&
           (container->parent == NULL || container_is_left(container->parent));
}

struct restart_losses containerizer_count_losses(const struct containerizer *c)
{
    struct restart_losses losses = {0};
    MAP_FOREACH (&c->containers, entry) {
        const struct container *container = entry->value;
        const char *last_part = strrchr(container->id, '.');
        if (!container->spec->is_session)
            losses.starting +=
                container->state == CONTAINER_QUEUED || container->state == CONTAINER_FETCHING;
        else if (last_part == NULL || !text_starts_with(last_part, ".check-"))
            losses.sessions += container->state != CONTAINER_DESTROYING;
    }
    return losses;
}
