// SPDX-License-Identifier: Apache-2.0
//
// Measures a container's sandbox and persistent volumes with du(1) every
// --container_disk_watch_interval. With --enforce_container_disk_quota, a container that exceeds
// its request is destroyed. Nested containers count as part of the sandbox.
//
// A large directory takes long to measure. So at most one du runs per container, and only a few in
// all. One on a hanging disk never ends, so after a while it stops counting against that limit.

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "container/isolators/disk.h"
#include "container/isolators/isolator.h"

enum { WORKERS_MAX = 4 };

#define TURN_NS (20 * NS_PER_S)

static const char program[] = "/usr/bin/du";

struct disk_watches {
    unsigned workers;    // running du processes, not counting slow ones
    struct list waiting; // struct disk_watch
};

struct disk_watch {
    struct container *container;
    struct timer timer;
    struct list link;   // while it waits for a worker
    struct program *du; // NULL: none is running
    bool is_slow;       // that du is taking long
    // The latest output: a NUL-terminated "BYTES\tPATH" per place. NULL: none yet.
    char *report;
    size_t report_size;
};

// ---- the latest result ----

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

// ---- running du ----

static void start_waiting(struct disk_watches *all);

static void go_on_later(struct disk_watch *watch)
{
    const struct containerizer *owner = watch->container->owner;
    env_timer_set(owner->env, &watch->timer, owner->options.container_disk_watch_interval_ns);
}

// du fails if a file vanishes meanwhile, but still prints the sums; so its status is ignored.
static void on_summed_up(void *ctx, struct program_result *result)
{
    struct disk_watch *watch = ctx;
    struct container *container = watch->container;
    struct containerizer *owner = container->owner;
    watch->du = NULL;
    owner->disks->workers -= !watch->is_slow;
    if (result->output_size > 0) {
        mem_free(watch->report);
        watch->report = mem_dup(result->output, result->output_size + 1);
        watch->report_size = result->output_size;
    }
    go_on_later(watch);
    start_waiting(owner->disks);
    if (owner->options.enforce_container_disk_quota)
        disk_enforce(container, find_used);
}

static int start_summing_up(struct disk_watch *watch, struct error *err)
{
    const struct container_spec *spec = watch->container->spec;
    // Count bytes and skip other mounted file systems, but follow a volume that is a link.
    const char *const options[] = {program, "-s", "-0", "-x", "-D", "-B1", "--"};
    size_t count = ARRAY_COUNT(options);
    AUTO_FREE const char **arguments =
        mem_calloc(count + spec->volume_count + 2, sizeof(*arguments));
    memcpy(arguments, options, sizeof(options));
    arguments[count++] = spec->sandbox;
    for (size_t i = 0; i < spec->volume_count; i++)
        arguments[count++] = spec->volumes[i].source;
    const struct program_order order = {
        .arguments = arguments,
        .environment = (char *[]){NULL},
        PROGRAM_FDS(-1, PROGRAM_OUTPUT, -1),
    };
    return program_start(watch->container->owner->env, &order, on_summed_up, watch, &watch->du,
                         err);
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
    if (watch->du != NULL) {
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
    all->workers -= watch->du != NULL && !watch->is_slow;
    program_cancel(watch->du);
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
