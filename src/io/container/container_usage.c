// SPDX-License-Identifier: Apache-2.0
//
// The resource usage of containers. One measurement serves everybody who asked before it began:
//
//   IDLE ──> WALKING (a thread reads /proc once) ──> READING (the isolators) ──> TELLING ──> IDLE
//
// READING and TELLING run in slices, so no turn is long however many containers there are.

#include <errno.h>
#include <unistd.h>

#include "base/mem.h"
#include "container/cgroup_driver.h"
#include "container/isolators/isolator.h"
#include "wire/wire.h"

// The thread's input and result.
struct walk {
    struct env_work work;
    struct container_measuring *measuring;
    struct map ids; // container id -> its entry of `usages`
    struct session_usage usages[];
};

struct container_measuring {
    struct containerizer *owner;
    enum { MEASURING_IDLE, MEASURING_WALKING, MEASURING_READING, MEASURING_TELLING } state;
    struct list waiters, next_waiters; // usage_wait.link
    struct env_hook hook;
    struct walk *walk;   // while WALKING
    struct map unread;   // container ids
    struct map results;  // container id -> Mesos__V1__ResourceStatistics
    struct arena *arena; // of the results
};

// ---- one container ----

// An infinite limit is reported as the size of the machine, as in Mesos.
static void put_limits(const struct containerizer *c, const struct container_limits *limits,
                       Mesos__V1__ResourceStatistics *statistics)
{
    if (limits->cpus > 0) {
        statistics->has_cpus_soft_limit = true;
        statistics->cpus_soft_limit = (double)limits->cpus / 1000;
    }
    if (limits->cpus_max != 0 || (c->options.cgroups_enable_cfs && limits->cpus > 0)) {
        statistics->has_cpus_limit = true;
        statistics->cpus_limit = limits->cpus_max == 0 ? statistics->cpus_soft_limit
                                 : limits->cpus_max == INT64_MAX
                                     ? (double)sysconf(_SC_NPROCESSORS_ONLN)
                                     : (double)limits->cpus_max / 1000;
    }
    if (limits->mem_bytes > 0) {
        statistics->has_mem_soft_limit_bytes = true;
        statistics->mem_soft_limit_bytes = limits->mem_bytes;
    }
    if (limits->mem_max_bytes != 0 || limits->mem_bytes > 0) {
        statistics->has_mem_limit_bytes = true;
        statistics->mem_limit_bytes = limits->mem_max_bytes == 0            ? limits->mem_bytes
                                      : limits->mem_max_bytes == UINT64_MAX ? machine_memory_bytes()
                                                                            : limits->mem_max_bytes;
    }
}

int containerizer_usage(struct containerizer *c, const char *container_id, struct arena *arena,
                        Mesos__V1__ResourceStatistics **ret_statistics, struct error *err)
{
    struct container *container = map_get(&c->containers, container_id);
    if (container == NULL || container->is_orphan)
        return error_set(err, -ENOENT, "Unknown container %s", container_id);
    Mesos__V1__ResourceStatistics *statistics =
        c->measuring != NULL ? map_get(&c->measuring->results, container_id) : NULL;
    if (statistics == NULL) {
        statistics = WIRE_NEW(arena, Mesos__V1__ResourceStatistics, mesos__v1__resource_statistics);
        statistics->timestamp = (double)env_now(c->env).wall / 1e9;
        put_limits(c, &container->spec->limits, statistics);
        int code = ISOLATE(container, usage, arena, statistics, err);
        if (code < 0)
            return code;
    }
    *ret_statistics = statistics;
    return 0;
}

struct task_use container_use(const struct container *container)
{
    const struct cgroup *cgroup = container_own_cgroup(container);
    if (cgroup == NULL || container->spec->is_docker)
        return (struct task_use){0};
    const struct cgroup_driver *driver = cgroup->driver;
    Mesos__V1__ResourceStatistics s = MESOS__V1__RESOURCE_STATISTICS__INIT;
    if (driver->wanted & CGROUP_BIT(CPU))
        driver->ops->cpu_usage(cgroup, &s);
    uint64_t peak = driver->wanted & CGROUP_BIT(MEMORY) ? driver->ops->memory_peak(cgroup) : 0;
    double seconds = s.cpus_user_time_secs + s.cpus_system_time_secs;
    return task_use_make(s.has_cpus_user_time_secs && seconds == 0 ? 1e-6 : seconds,
                         (double)peak / (1024 * 1024));
}

float containerizer_peak_mem_mb(const struct containerizer *c, const char *container_id)
{
    const struct container *container = map_get(&c->containers, container_id);
    const struct cgroup *cgroup = container != NULL ? container_own_cgroup(container) : NULL;
    if (cgroup == NULL || container->spec->is_docker ||
        (cgroup->driver->wanted & CGROUP_BIT(MEMORY)) == 0)
        return 0;
    // Not memory_peak(), which tells the limit if the kernel keeps no peak.
    const char *file =
        cgroup->driver->ops->version == 2 ? "memory.peak" : "memory.max_usage_in_bytes";
    return (float)cgroup_read_number(cgroup, CGROUP_MEMORY, file, 0) / (1024 * 1024);
}

struct task_use containerizer_find_use(const struct containerizer *c, const char *container_id)
{
    const struct container_termination *end = NULL;
    int r = containerizer_nested_end(c, container_id, &end);
    if (r > 0)
        return container_use(map_get(&c->containers, container_id));
    return r == 0 ? end->used : (struct task_use){0};
}

// ---- walking /proc ----

static void walk_on_thread(struct env_work *work)
{
    struct walk *walk = CONTAINER_OF(work, struct walk, work);
    session_measure_all(walk->usages, walk->ids.count);
}

static void walk_free(struct env_work *work)
{
    struct walk *walk = CONTAINER_OF(work, struct walk, work);
    map_free(&walk->ids);
    mem_free(walk);
}

static void begin_reading(struct container_measuring *m)
{
    bool wants_all = false;
    LIST_FOREACH (&m->waiters, struct usage_wait, link, wait)
        wants_all |= wait->wants_all;
    MAP_FOREACH (&m->owner->containers, entry) {
        if (wants_all)
            map_put(&m->unread, entry->key, NULL);
    }
    m->state = MEASURING_READING;
    env_in_background(m->owner->env, &m->hook);
}

static void on_walked(struct env_work *work)
{
    struct walk *walk = CONTAINER_OF(work, struct walk, work);
    struct container_measuring *m = walk->measuring;
    MAP_FOREACH (&walk->ids, entry) {
        struct container *container = map_get(&m->owner->containers, entry->key);
        if (container != NULL && container->session != NULL)
            session_keep_usage(container->session, entry->value);
    }
    m->walk = NULL;
    walk_free(work);
    begin_reading(m);
}

static void begin(struct container_measuring *m)
{
    struct containerizer *c = m->owner;
    LIST_FOREACH (&m->next_waiters, struct usage_wait, link, wait) {
        list_remove(&wait->link);
        list_append(&m->waiters, &wait->link);
    }
    struct walk *walk = mem_zalloc(sizeof(*walk) + c->containers.count * sizeof(walk->usages[0]));
    walk->work = (struct env_work){.run = walk_on_thread, .done = on_walked, .drop = walk_free};
    walk->measuring = m;
    MAP_FOREACH (&c->containers, entry) {
        const struct container *container = entry->value;
        if (container->session == NULL)
            continue;
        struct session_usage *usage = &walk->usages[walk->ids.count];
        *usage = session_ask_usage(container->session);
        map_put(&walk->ids, entry->key, usage);
    }
    if (walk->ids.count == 0) {
        walk_free(&walk->work);
        begin_reading(m);
        return;
    }
    m->state = MEASURING_WALKING;
    m->walk = walk;
    env_work_start(c->env, ENV_POOL_USAGE, &walk->work);
}

// ---- slices ----

// Returns false if no container is left to read.
static bool read_next(struct container_measuring *m)
{
    size_t first = 0;
    const struct map_entry *entry = map_next(&m->unread, &first);
    Mesos__V1__ResourceStatistics *statistics;
    if (entry == NULL)
        return false;
    if (containerizer_usage(m->owner, entry->key, m->arena, &statistics, NULL) == 0)
        map_put(&m->results, entry->key, statistics);
    map_remove(&m->unread, entry->key);
    return true;
}

static void on_slice(struct env_hook *hook, struct instant)
{
    struct container_measuring *m = CONTAINER_OF(hook, struct container_measuring, hook);
    do {
        if (m->state == MEASURING_READING) {
            m->state = read_next(m) ? MEASURING_READING : MEASURING_TELLING;
        } else if (!list_is_empty(&m->waiters)) {
            struct usage_wait *wait = LIST_ENTRY(m->waiters.next, struct usage_wait, link);
            list_remove(&wait->link);
            wait->on_measured(wait);
        }
    } while (!list_is_empty(&m->waiters) && !env_piece_is_over());
    if (!list_is_empty(&m->waiters)) {
        env_in_background(m->owner->env, hook);
        return;
    }
    map_clear(&m->unread);
    map_clear(&m->results);
    arena_reset(m->arena);
    m->state = MEASURING_IDLE;
    if (!list_is_empty(&m->next_waiters))
        begin(m);
}

void containerizer_measure(struct containerizer *c, struct usage_wait *wait)
{
    struct container_measuring *m = c->measuring;
    if (m == NULL) {
        m = c->measuring = mem_zalloc(sizeof(*m));
        m->owner = c;
        m->hook.run = on_slice;
        m->arena = arena_new(0, 0);
        list_init(&m->hook.link);
        list_init(&m->waiters);
        list_init(&m->next_waiters);
    }
    list_append(&m->next_waiters, &wait->link);
    if (m->state == MEASURING_IDLE)
        begin(m);
}

void containerizer_end_measuring(struct containerizer *c)
{
    struct container_measuring *m = TAKE_PTR(c->measuring);
    if (m == NULL)
        return;
    if (m->walk != NULL)
        env_work_forget(&m->walk->work);
    env_hook_cancel(&m->hook);
    // The waiters stay linked to each other, so their owners can still unlink them.
    list_remove(&m->waiters);
    list_remove(&m->next_waiters);
    map_free(&m->unread);
    map_free(&m->results);
    arena_free(m->arena);
    mem_free(m);
}
