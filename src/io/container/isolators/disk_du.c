// SPDX-License-Identifier: Apache-2.0
//
// Measures a container's sandbox and persistent volumes with du(1) every
// --container_disk_watch_interval. With --enforce_container_disk_quota, a container that exceeds
// its request is destroyed. Nested containers count as part of the sandbox, and so does what
// they all write over their images.
//
// A large directory takes long to measure. So at most one du runs per container, and only a few in
// all. One on a hanging disk never ends, so after a while it stops counting against that limit.

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/isolators/disk.h"
#include "container/isolators/isolator.h"

enum { WORKERS_MAX = 4, TALLY_SIZE_MAX = 64 * 1024 };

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
    uint64_t written_bytes; // over images, as of that output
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
            *ret_bytes =
                bytes + (strcmp(path, container->spec->sandbox) == 0 ? watch->written_bytes : 0);
            return true;
        }
    }
    return false;
}

// Returns what a container has written in its place (images.h). A place without a tally may hold a
// copy of the image; it counts as empty.
static uint64_t count_written(const char *place, uint64_t bytes)
{
    AUTO_FREE char *path = mem_printf("%s/" ORDER_ROOT_COPIED, place);
    AUTO_FREE char *text = NULL;
    size_t size;
    if (file_read(path, TALLY_SIZE_MAX, &text, &size, NULL) < 0)
        return 0;
    for (char *at = text, *end = NULL; at != NULL; at = end != at ? end : NULL) {
        uint64_t copied = strtoull(at, &end, 10);
        bytes -= copied < bytes ? copied : bytes;
    }
    return bytes;
}

// This reads on the loop, right after du has read the same directories.
static void sum_written(struct disk_watch *watch)
{
    const struct container *container = watch->container;
    if (container->owner->images == NULL)
        return;
    AUTO_FREE char *prefix = images_place(container->owner->images, container->id);
    watch->written_bytes = 0;
    for (const char *at = watch->report; at < watch->report + watch->report_size;
         at += strlen(at) + 1) {
        char *name;
        uint64_t bytes = strtoull(at, &name, 10);
        if (*name == '\t' && text_starts_with(name + 1, prefix))
            watch->written_bytes += count_written(name + 1, bytes);
    }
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
        sum_written(watch);
    }
    go_on_later(watch);
    start_waiting(owner->disks);
    if (owner->options.enforce_container_disk_quota)
        disk_enforce(container, find_used);
}

static size_t count_containers(const struct container *container)
{
    size_t count = 1;
    LIST_FOREACH (&container->children, struct container, sibling, child)
        count += count_containers(child);
    return count;
}

// A container that does not run yet may be copying its image.
static void put_places(const struct container *container, struct arena *arena,
                       const char **arguments, size_t *count)
{
    if (container->state != CONTAINER_RUNNING || container->owner->images == NULL)
        return;
    AUTO_FREE char *place = images_place(container->owner->images, container->id);
    if (container->has_mounts)
        arguments[(*count)++] = arena_strdup(arena, place);
    LIST_FOREACH (&container->children, struct container, sibling, child)
        put_places(child, arena, arguments, count);
}

static int start_summing_up(struct disk_watch *watch, struct error *err)
{
    const struct container_spec *spec = watch->container->spec;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    // Count bytes and skip other mounted file systems, but follow a volume that is a link.
    const char *const options[] = {program, "-s", "-0", "-x", "-D", "-B1", "--"};
    size_t count = ARRAY_COUNT(options);
    const char **arguments =
        arena_calloc(arena, count + spec->volume_count + count_containers(watch->container) + 2,
                     sizeof(*arguments));
    memcpy(arguments, options, sizeof(options));
    arguments[count++] = spec->sandbox;
    for (size_t i = 0; i < spec->volume_count; i++)
        arguments[count++] = spec->volumes[i].source;
    put_places(watch->container, arena, arguments, &count);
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

static void on_due(struct timer *timer, struct instant)
{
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

static int enter(struct container *container, struct buf *, struct error *)
{
    begin(container);
    return 0;
}

static int recover(struct container *container, struct error *)
{
    if (container->state == CONTAINER_RUNNING)
        begin(container);
    return 0;
}

static int usage(struct container *container, struct arena *arena,
                 Mesos__V1__ResourceStatistics *statistics, struct error *)
{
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

static int clean(struct container *container, struct error *)
{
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
