// SPDX-License-Identifier: Apache-2.0
//
// What a container has in its sandbox and its persistent volumes, as du(1) sums it up every
// --container_disk_watch_interval. With --enforce_container_disk_quota one that has more than it
// asked for ends. What is nested in it lies in its sandbox.
//
// A large directory takes long to sum up. So that is a process of its own, one for a container at a
// time and a few for all; the next look waits for the end of the last one. One on a disk that hangs
// takes for ever: after a while others get its turn.

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "container/isolators/disk.h"
#include "container/isolators/isolator.h"

enum { WORKERS_MAX = 4, REPORT_SIZE_MAX = 16 << 20 };

#define TURN_NS (20 * NS_PER_S)

static const char program[] = "/usr/bin/du";

struct disk_watches {
    unsigned workers;    // but for those that take long
    struct list waiting; // struct disk_watch
};

struct disk_watch {
    struct container *container;
    struct timer timer;
    struct list link;        // while it waits for a worker
    struct env_child *child; // NULL: none works for it
    pid_t pid;
    bool is_slow; // that one takes long
    int report_fd;
    // What the last one said, "BYTES\tPATH" with a NUL behind each; NULL: nothing yet.
    char *report;
    size_t report_size;
};

// ---- what is known ----

static bool find_used(const struct container *container, const char *path, uint64_t *ret_bytes)
{
    const struct disk_watch *watch = container->disk;
    if (watch == NULL || watch->report == NULL)
        return false;
    const char *end = watch->report + watch->report_size;
    for (const char *at = watch->report; at < end; at += strlen(at) + 1) {
        char *name;
        uint64_t bytes = strtoull(at, &name, 10);
        if (*name == '\t' && strcmp(name + 1, path) == 0) {
            *ret_bytes = bytes;
            return true;
        }
    }
    return false;
}

// ---- looking ----

static void start_waiting(struct disk_watches *all);

static void go_on_later(struct disk_watch *watch)
{
    const struct containerizer *owner = watch->container->owner;
    env_timer_set(owner->env, &watch->timer, owner->options.container_disk_watch_interval_ns);
}

// A file that went meanwhile is complained of in the status, and the sums are there all the same.
static void take_report(struct disk_watch *watch)
{
    struct stat file;
    size_t size = fstat(watch->report_fd, &file) == 0 && file.st_size <= REPORT_SIZE_MAX
                      ? (size_t)file.st_size
                      : 0;
    AUTO_FREE char *text = mem_alloc(size + 1);
    if (size == 0 || pread(watch->report_fd, text, size, 0) != (ssize_t)size)
        return;
    text[size] = '\0';
    mem_free(watch->report);
    watch->report = TAKE_PTR(text);
    watch->report_size = size;
}

static void on_summed_up(void *ctx, pid_t pid, int status)
{
    struct disk_watch *watch = ctx;
    struct container *container = watch->container;
    struct containerizer *owner = container->owner;
    (void)pid;
    (void)status;
    watch->child = NULL;
    owner->disks->workers -= !watch->is_slow;
    take_report(watch);
    fd_close_at(&watch->report_fd);
    watch->report_fd = -1;
    go_on_later(watch);
    start_waiting(owner->disks);
    if (owner->options.enforce_container_disk_quota)
        disk_enforce(container, find_used);
}

static int start_summing_up(struct disk_watch *watch, struct error *err)
{
    const struct container_spec *spec = watch->container->spec;
    AUTO_ARENA struct arena *arena = arena_new(512, 0);
    // Bytes, file systems that are mounted there left out, but volumes may be links to theirs.
    const char *const options[] = {program, "-s", "-0", "-x", "-D", "-B1", "--"};
    char **arguments =
        arena_calloc(arena, ARRAY_COUNT(options) + spec->volume_count + 2, sizeof(arguments[0]));
    size_t count = 0;
    for (; count < ARRAY_COUNT(options); count++)
        arguments[count] = arena_strdup(arena, options[count]);
    arguments[count++] = arena_strdup(arena, spec->sandbox);
    for (size_t i = 0; i < spec->volume_count; i++)
        arguments[count++] = arena_strdup(arena, spec->volumes[i].source);
    watch->report_fd = memfd_create("disk-usage", MFD_CLOEXEC);
    if (watch->report_fd < 0)
        return error_errno(err, -errno, "Failed to create a memory file");
    char *environment[] = {NULL};
    const int fds[] = {-1, watch->report_fd, -1};
    const struct env_spawn spawn = {
        .file = program,
        .arguments = arguments,
        .environment = environment,
        .fds = fds,
        .fd_count = ARRAY_COUNT(fds),
    };
    int code = env_spawn(watch->container->owner->env, &spawn, on_summed_up, watch, &watch->pid,
                         &watch->child, err);
    if (code < 0) {
        fd_close_at(&watch->report_fd);
        watch->report_fd = -1;
    }
    return code;
}

static void start_waiting(struct disk_watches *all)
{
    while (all->workers < WORKERS_MAX && !list_is_empty(&all->waiting)) {
        struct disk_watch *watch = LIST_ENTRY(all->waiting.next, struct disk_watch, link);
        list_remove(&watch->link);
        struct error err;
        if (start_summing_up(watch, &err) == 0) {
            all->workers++;
            watch->is_slow = false;
            env_timer_set(watch->container->owner->env, &watch->timer, TURN_NS);
        } else {
            log_warning("It is not known what container %s has on disk: %s", watch->container->id,
                        err.text);
            go_on_later(watch);
        }
    }
}

static void on_due(struct timer *timer, struct instant now)
{
    (void)now;
    struct disk_watch *watch = CONTAINER_OF(timer, struct disk_watch, timer);
    struct disk_watches *all = watch->container->owner->disks;
    if (watch->child != NULL) {
        watch->is_slow = true;
        all->workers--;
    } else {
        list_append(&all->waiting, &watch->link);
    }
    start_waiting(all);
}

// ---- the isolator ----

static int start(struct containerizer *c, struct error *err)
{
    if (access(program, X_OK) < 0)
        return error_errno(err, -errno, "The 'disk/du' isolator needs '%s'", program);
    c->disks = mem_zalloc(sizeof(*c->disks));
    list_init(&c->disks->waiting);
    return 0;
}

static void stop(struct containerizer *c)
{
    mem_free(c->disks);
    c->disks = NULL;
}

static void begin(struct container *container)
{
    if (container->parent != NULL || container->disk != NULL || container->spec->sandbox == NULL)
        return;
    struct disk_watch *watch = mem_zalloc(sizeof(*watch));
    watch->container = container;
    watch->report_fd = -1;
    watch->timer.run = on_due;
    list_init(&watch->link);
    container->disk = watch;
    go_on_later(watch);
}

static int enter(struct container *container, struct buf *order, struct error *err)
{
    (void)order;
    (void)err;
    begin(container);
    return 0;
}

static int recover(struct container *container, struct error *err)
{
    (void)err;
    if (container->state == CONTAINER_RUNNING)
        begin(container);
    return 0;
}

static int usage(struct container *container, struct arena *arena,
                 Mesos__V1__ResourceStatistics *statistics, struct error *err)
{
    (void)err;
    if (container->parent == NULL)
        disk_put_statistics(container, find_used, arena, statistics);
    return 0;
}

static void forget(struct container *container)
{
    struct disk_watch *watch = container->disk;
    if (watch == NULL)
        return;
    struct disk_watches *all = container->owner->disks;
    env_timer_cancel(container->owner->env, &watch->timer);
    list_remove(&watch->link);
    if (watch->child != NULL) {
        (void)kill(watch->pid, SIGKILL);
        env_child_detach(watch->child);
        all->workers -= !watch->is_slow;
    }
    fd_close_at(&watch->report_fd);
    mem_free(watch->report);
    mem_free(watch);
    container->disk = NULL;
    start_waiting(all);
}

static int clean(struct container *container, struct error *err)
{
    (void)err;
    forget(container);
    return 0;
}

const struct isolator isolator_disk_du = {
    .name = "disk/du",
    .start = start,
    .stop = stop,
    .enter = enter,
    .usage = usage,
    .recover = recover,
    .clean = clean,
    .forget = forget,
};
