// SPDX-License-Identifier: Apache-2.0

#include "container/lease.h"

#include <errno.h>
#include <fcntl.h>
#include <time.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "container/cgroup_driver.h"
#include "container/container.h"
#include "container/order_write.h"
#include "container/pause.h"
#include "env/clock.h"

int64_t lease_read_clock(const struct containerizer *c)
{
    return c->driver != NULL ? env_read_clock(CLOCK_BOOTTIME) : 0;
}

static bool is_paused(const struct container *container)
{
    return container != NULL && container->lease_end != 0 &&
           container->lease_end <= env_read_clock(CLOCK_BOOTTIME) &&
           container->state != CONTAINER_DESTROYING;
}

bool lease_is_paused(const struct containerizer *c, const char *container_id)
{
    return is_paused(map_get(&c->containers, container_id));
}

// ---- the file ----

// The dot keeps the recovery from taking it for a run file.
static char *make_path(const struct containerizer *c, const char *container_id)
{
    return mem_printf("%s/.%s.lease", c->containers_dir, container_id);
}

// Writes in place, because the supervisor keeps the file open.
static int set_end(struct container *container, int64_t end, struct error *err)
{
    AUTO_FREE char *path = make_path(container->owner, container->id);
    AUTO_CLOSE int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0 || pwrite(fd, &end, sizeof(end), 0) < 0)
        return error_errno(err, -errno, "Failed to write '%s'", path);
    container->lease_end = end;
    return 0;
}

void lease_remove_file(const struct containerizer *c, const char *container_id)
{
    AUTO_FREE char *path = make_path(c, container_id);
    (void)unlink(path);
}

// ---- pausing ----

static const struct freezer {
    const char *file, *word;
} freezers[] = {[1] = {"freezer.state", "FROZEN"}, [2] = {"cgroup.freeze", "1"}}; // by version

static void freeze(const struct container *container)
{
    const struct freezer *freezer = &freezers[container->cgroup->driver->ops->version];
    struct error err;
    if (cgroup_write_file(container->cgroup, CGROUP_FREEZER, freezer->file, freezer->word, &err) <
        0)
        log_error("A container runs beyond its lease: %s", err.text);
}

static void on_second(struct timer *timer, struct instant)
{
    struct containerizer *c = CONTAINER_OF(timer, struct containerizer, lease_timer);
    bool has_leases = false;
    MAP_FOREACH (&c->containers, entry) {
        const struct container *container = entry->value;
        has_leases |= container->lease_end != 0;
        if (is_paused(container) && container->cgroup != NULL)
            freeze(container);
    }
    if (has_leases)
        env_timer_set(c->env, timer, NS_PER_S);
}

static void watch(struct containerizer *c)
{
    c->lease_timer.run = on_second;
    if (!timer_is_set(&c->lease_timer))
        env_timer_set(c->env, &c->lease_timer, NS_PER_S);
}

// ---- the life of a lease ----

void lease_begin(struct container *container)
{
    struct containerizer *c = container->owner;
    if (c->driver == NULL || container->spec->is_docker)
        return;
    container->lease_end = c->lease_end != 0 ? c->lease_end : env_read_clock(CLOCK_BOOTTIME);
    watch(c);
}

int lease_put_order(struct container *container, struct buf *order, struct error *err)
{
    const struct cgroup_driver *driver = container->cgroup->driver;
    const struct freezer *freezer = &freezers[driver->ops->version];
    AUTO_FREE char *path = make_path(container->owner, container->id);
    AUTO_BUF struct buf texts = BUF_INIT;
    buf_printf(&texts, "%s%c%s/%s/%s%c%s", path, '\0',
               driver->bases[driver->base_of[CGROUP_FREEZER]].path, container->cgroup->id,
               freezer->file, '\0', freezer->word);
    order_put_data(order, ORDER_LEASE, texts.data, texts.size);
    return set_end(container, container->lease_end, err);
}

void lease_recover(struct container *container)
{
    AUTO_FREE char *path = make_path(container->owner, container->id);
    AUTO_CLOSE int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd >= 0 && read(fd, &container->lease_end, sizeof(container->lease_end)) > 0)
        watch(container->owner);
}

void lease_renew(struct containerizer *c, int64_t end)
{
    struct error err;
    c->lease_end = end;
    MAP_FOREACH (&c->containers, entry) {
        struct container *container = entry->value;
        if (container->lease_end != 0 && container->lease_end < end && !is_paused(container) &&
            set_end(container, end, &err) < 0)
            log_warning("The lease of container %s is not renewed: %s", container->id, err.text);
    }
}

int64_t lease_resume(struct containerizer *c, const char *container_id)
{
    struct container *container = map_get(&c->containers, container_id);
    int64_t now = env_read_clock(CLOCK_BOOTTIME);
    if (!is_paused(container) || c->lease_end <= now || pause_holds_back(container))
        return 0;
    int64_t paused_ns = now - container->lease_end;
    if (paused_ns <= 0 || set_end(container, c->lease_end, NULL) < 0)
        return 0;
    if (container->cgroup != NULL)
        cgroup_thaw(container->cgroup);
    return paused_ns;
}
