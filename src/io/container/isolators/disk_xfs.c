// SPDX-License-Identifier: Apache-2.0
//
// Disk quotas by XFS projects. The sandbox and each persistent volume is a project, whose usage XFS
// tracks. With --enforce_container_disk_quota, writes beyond the request fail. With
// --xfs_kill_containers a little more is allowed, and then the container is destroyed.
//
// A project id is free when no inode belongs to it. Each directory stores its own id, so the agent
// keeps no list.
//
// The loop opens a directory only for a launch or a new volume, right after a thread has used that
// disk. Threads read the usage at each --container_disk_watch_interval, and change limits.

#include <errno.h>
#include <fcntl.h>
#include <linux/dqblk_xfs.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <linux/quota.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "container/isolators/disk.h"
#include "container/isolators/isolator.h"

enum { QUOTA_BLOCK = 512 }; // the unit of quotas, in bytes

// A sandbox, a volume, or the work directory.
struct xfs_place {
    char *path;
    struct container *container; // NULL: the work directory
    struct xfs_quotas *xfs;
    bool is_sandbox;
    uint64_t limit_bytes;
    bool is_limited; // the disk has been given that limit
    bool has_used;
    uint64_t used_bytes;
    struct xfs_look *look; // NULL: none is under way
};

struct xfs_quotas {
    struct containerizer *owner;
    struct timer timer;
    uint32_t first, last;
    uint32_t next;         // the project id to try first
    uint64_t free_count;   // as of the last look
    struct xfs_place work; // for counting them
};

// A visit to a place. It holds copies, so that a thread can make it.
struct xfs_look {
    struct env_work work;
    struct xfs_place *place; // not for the thread
    uint32_t first, last;
    bool counts, sets_limit;
    uint64_t limit_bytes;            // as the container asked
    uint64_t soft_bytes, hard_bytes; // for XFS; 0: none
    // The results.
    bool lacks_project, has_used;
    uint64_t used_bytes, free_count;
    struct error err;
    char path[];
};

static int ask(int fd, int command, uint32_t project, void *data)
{
    return syscall(SYS_quotactl_fd, fd, QCMD(command, PRJQUOTA), project, data) < 0 ? -errno : 0;
}

// ---- projects ----

static bool is_free(int fd, uint32_t project)
{
    struct fs_disk_quota quota;
    int code = ask(fd, Q_XGETQUOTA, project, &quota);
    return code == -ENOENT || (code == 0 && quota.d_icount == 0);
}

// Gives the directory a free project id.
static int assign_project(struct xfs_quotas *xfs, const char *path, struct error *err)
{
    struct fsxattr attributes;
    AUTO_CLOSE int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 || ioctl(fd, FS_IOC_FSGETXATTR, &attributes) < 0)
        return error_errno(err, -errno, "Failed to find the project of '%s'", path);
    uint32_t count = xfs->last - xfs->first + 1;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t project = xfs->first + (xfs->next - xfs->first + i) % count;
        if (!is_free(fd, project))
            continue;
        attributes.fsx_projid = project;
        attributes.fsx_xflags |= FS_XFLAG_PROJINHERIT;
        if (ioctl(fd, FS_IOC_FSSETXATTR, &attributes) < 0)
            return error_errno(err, -errno, "Failed to assign the project %u", project);
        xfs->next = project < xfs->last ? project + 1 : xfs->first;
        xfs->free_count -= xfs->free_count > 0;
        return 0;
    }
    return error_set(err, -ENOSPC, "Failed to assign a project, range exhausted");
}

// ---- a look, on any thread ----

static uint64_t count_free(int fd, uint32_t first, uint32_t last)
{
    uint64_t count = (uint64_t)last - first + 1;
    struct fs_disk_quota quota;
    for (uint32_t next = first; ask(fd, Q_XGETNEXTQUOTA, next, &quota) == 0 && quota.d_id <= last;
         next = quota.d_id + 1)
        count -= quota.d_icount > 0 ? 1 : 0;
    return count;
}

static int look_at_project(struct xfs_look *look, int fd, uint32_t project)
{
    struct fs_disk_quota quota = {
        .d_version = FS_DQUOT_VERSION,
        .d_flags = FS_PROJ_QUOTA,
        .d_fieldmask = FS_DQ_BSOFT | FS_DQ_BHARD,
        .d_id = project,
        .d_blk_softlimit = look->soft_bytes / QUOTA_BLOCK,
        .d_blk_hardlimit = look->hard_bytes / QUOTA_BLOCK,
    };
    int code = look->sets_limit ? ask(fd, Q_XSETQLIM, project, &quota) : 0;
    if (code < 0)
        return error_errno(&look->err, code, "Failed to set the quota of project %u", project);
    look->has_used = ask(fd, Q_XGETQUOTA, project, &quota) == 0;
    look->used_bytes = quota.d_bcount * QUOTA_BLOCK;
    return 0;
}

// A directory that is not on XFS has no limit and no known usage.
static void run_look(struct env_work *work)
{
    struct xfs_look *look = CONTAINER_OF(work, struct xfs_look, work);
    struct fsxattr attributes;
    struct statfs there;
    AUTO_CLOSE int fd = open(look->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        error_errno(&look->err, -errno, "Failed to open '%s'", look->path);
    else if (look->counts)
        look->free_count = count_free(fd, look->first, look->last);
    else if (fstatfs(fd, &there) < 0 || there.f_type != XFS_SUPER_MAGIC)
        return;
    else if (ioctl(fd, FS_IOC_FSGETXATTR, &attributes) < 0)
        error_errno(&look->err, -errno, "Failed to find the project of '%s'", look->path);
    else if (attributes.fsx_projid < look->first || attributes.fsx_projid > look->last)
        look->lacks_project = true;
    else
        (void)look_at_project(look, fd, attributes.fsx_projid);
}

static void look_free(struct env_work *work)
{
    mem_free(CONTAINER_OF(work, struct xfs_look, work));
}

// ---- places ----

static void on_looked(struct env_work *work);

static struct xfs_look *look_new(struct xfs_place *place)
{
    const struct containerizer_options *options = &place->xfs->owner->options;
    struct xfs_look *look = mem_zalloc(sizeof(*look) + strlen(place->path) + 1);
    look->work = (struct env_work){.run = run_look, .done = on_looked, .drop = look_free};
    look->place = place;
    look->first = place->xfs->first;
    look->last = place->xfs->last;
    look->counts = place->container == NULL;
    look->sets_limit = !place->is_limited;
    look->limit_bytes = place->limit_bytes;
    if (options->enforce_container_disk_quota && place->limit_bytes > 0) {
        look->soft_bytes = look->hard_bytes = place->limit_bytes;
        look->hard_bytes += options->xfs_kill_containers ? options->xfs_quota_headroom : 0;
    }
    strcpy(look->path, place->path);
    return look;
}

// The sandboxes are on one disk, and share one thread.
static void begin_look(struct xfs_place *place)
{
    if (place->look != NULL)
        return;
    place->look = look_new(place);
    bool is_volume = place->container != NULL && !place->is_sandbox;
    env_work_start(place->xfs->owner->env, is_volume ? ENV_POOL_PLACES : ENV_POOL_DISKS,
                   &place->look->work);
}

// Gives the place its project and limit, on the loop. Its disk must just have answered.
static int set_up(struct xfs_place *place, struct error *err)
{
    place->is_limited = false;
    AUTO_FREE struct xfs_look *look = look_new(place);
    run_look(&look->work);
    int code = look->lacks_project ? assign_project(place->xfs, place->path, err) : 0;
    if (code < 0)
        return code;
    if (look->lacks_project)
        run_look(&look->work);
    if (look->err.code < 0)
        return error_set(err, look->err.code, "%s", look->err.text);
    place->is_limited = true;
    place->has_used = look->has_used;
    place->used_bytes = look->used_bytes;
    return 0;
}

static bool find_used(const struct container *container, const char *path, uint64_t *ret_bytes)
{
    const struct xfs_place *place = map_get(&container->xfs_places, path);
    if (place == NULL || !place->has_used)
        return false;
    *ret_bytes = place->used_bytes;
    return true;
}

static void on_looked(struct env_work *work)
{
    AUTO_FREE struct xfs_look *look = CONTAINER_OF(work, struct xfs_look, work);
    struct xfs_place *place = look->place;
    struct container *container = place->container;
    place->look = NULL;
    if (container == NULL) {
        if (look->err.code == 0)
            place->xfs->free_count = look->free_count;
        return;
    }
    place->has_used = look->has_used;
    place->used_bytes = look->used_bytes;
    if (look->lacks_project && look->sets_limit)
        (void)set_up(place, &look->err);
    if (look->sets_limit && look->err.code < 0)
        log_warning("Container %s has no disk quota yet: %s", container->id, look->err.text);
    if (look->limit_bytes != place->limit_bytes)
        begin_look(place);
    else if (look->sets_limit)
        place->is_limited = look->err.code == 0;
    const struct containerizer_options *options = &container->owner->options;
    if (options->xfs_kill_containers && options->enforce_container_disk_quota &&
        container->state == CONTAINER_RUNNING)
        disk_enforce(container, find_used);
}

static void places_free(struct map *places)
{
    MAP_FOREACH (places, entry) {
        struct xfs_place *place = entry->value;
        if (place->look != NULL)
            env_work_forget(&place->look->work);
        mem_free(place->path);
        mem_free(place);
    }
    map_free(places);
    *places = MAP_INIT;
}

// Makes the container's places match its spec. `is_answering`: the disks of new places have just
// answered, so these are set up at once.
static int follow_spec(struct container *container, bool is_answering, struct error *err)
{
    if (container->parent != NULL || container->spec->sandbox == NULL)
        return 0;
    struct map former = container->xfs_places;
    container->xfs_places = MAP_INIT;
    int code = 0;
    for (size_t i = 0; i <= container->spec->volume_count && code == 0; i++) {
        struct disk_place wanted = disk_find_place(container, i);
        if (map_has(&container->xfs_places, wanted.path))
            continue;
        struct xfs_place *place = map_remove(&former, wanted.path);
        bool is_new = place == NULL;
        if (is_new) {
            place = mem_alloc(sizeof(*place));
            *place = (struct xfs_place){.path = mem_strdup(wanted.path),
                                        .container = container,
                                        .xfs = container->owner->xfs,
                                        .is_sandbox = i == 0};
        }
        map_put(&container->xfs_places, place->path, place);
        place->is_limited &= place->limit_bytes == wanted.limit_bytes;
        place->limit_bytes = wanted.limit_bytes;
        if (is_new && is_answering)
            code = set_up(place, err);
        else if (!place->is_limited)
            begin_look(place);
    }
    places_free(&former);
    return code;
}

void disk_xfs_count(const struct containerizer *c, uint64_t *ret_total, uint64_t *ret_free)
{
    const struct xfs_quotas *xfs = c->xfs;
    *ret_total = xfs != NULL ? (uint64_t)xfs->last - xfs->first + 1 : 0;
    *ret_free = xfs != NULL ? xfs->free_count : 0;
}

// ---- the isolator ----

static void on_due(struct timer *timer, struct instant)
{
    struct xfs_quotas *xfs = CONTAINER_OF(timer, struct xfs_quotas, timer);
    struct containerizer *c = xfs->owner;
    MAP_FOREACH (&c->containers, entry) {
        const struct container *container = entry->value;
        MAP_FOREACH (&container->xfs_places, place) {
            begin_look(place->value);
        }
    }
    begin_look(&xfs->work);
    env_timer_set(c->env, timer, c->options.container_disk_watch_interval_ns);
}

static int start(struct containerizer *c, struct error *err)
{
    const char *range = c->options.xfs_project_range;
    struct xfs_quotas *xfs = c->xfs = mem_zalloc(sizeof(*xfs));
    xfs->owner = c;
    xfs->timer.run = on_due;
    if (containerizer_isolates(c, "disk/du"))
        return error_set(err, -EINVAL, "Of 'disk/du' and 'disk/xfs' only one can be");
    if (range == NULL || sscanf(range, "[%u-%u]", &xfs->first, &xfs->last) != 2 ||
        xfs->first == 0 || xfs->first > xfs->last || xfs->last == UINT32_MAX) {
        return error_set(err, -EINVAL,
                         "Flag 'xfs_project_range' must be a range like [5000-10000], not '%s'",
                         range != NULL ? range : "");
    }
    xfs->next = xfs->first;
    AUTO_CLOSE int fd = open(c->options.work_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct statfs there;
    struct fs_quota_stat state = {.qs_version = FS_QSTAT_VERSION};
    if (fd < 0 || fstatfs(fd, &there) < 0)
        return error_errno(err, -errno, "Failed to look at '%s'", c->options.work_dir);
    if (there.f_type != XFS_SUPER_MAGIC) {
        return error_set(err, -EINVAL,
                         "The 'disk/xfs' isolator needs XFS, and '%s' is on another "
                         "file system",
                         c->options.work_dir);
    }
    int code = ask(fd, Q_XGETQSTAT, 0, &state);
    if (code < 0 || (state.qs_flags & FS_QUOTA_PDQ_ACCT) == 0) {
        return error_set(err, -ENODEV,
                         "XFS project quotas are not enabled on the disk of '%s' (mount option "
                         "prjquota)",
                         c->options.work_dir);
    }
    xfs->free_count = count_free(fd, xfs->first, xfs->last);
    xfs->work = (struct xfs_place){.path = mem_strdup(c->options.work_dir), .xfs = xfs};
    env_timer_set(c->env, &xfs->timer, c->options.container_disk_watch_interval_ns);
    return 0;
}

static void stop(struct containerizer *c)
{
    struct xfs_quotas *xfs = TAKE_PTR(c->xfs);
    if (xfs == NULL)
        return;
    env_timer_cancel(c->env, &xfs->timer);
    if (xfs->work.look != NULL)
        env_work_forget(&xfs->work.look->work);
    mem_free(xfs->work.path);
    mem_free(xfs);
}

// Assigns the project while the sandbox is empty, so that all new files inherit it.
static int prepare(struct container *container, int sandbox_fd, struct error *err)
{
    (void)sandbox_fd;
    return follow_spec(container, true, err);
}

// A container without places has not been prepared yet.
static int update(struct container *container, struct error *err)
{
    return container->xfs_places.count > 0 ? follow_spec(container, true, err) : 0;
}

static int recover(struct container *container, struct error *err)
{
    return follow_spec(container, false, err);
}

static void forget(struct container *container)
{
    places_free(&container->xfs_places);
}

static int usage(struct container *container, struct arena *arena,
                 Mesos__V1__ResourceStatistics *statistics, struct error *)
{
    if (container->parent == NULL && container->spec->sandbox != NULL)
        disk_put_statistics(container, find_used, arena, statistics);
    return 0;
}

const struct isolator isolator_disk_xfs = {
    .name = "disk/xfs",
    .needs = ISOLATOR_NEEDS_ROOT,
    .start = start,
    .stop = stop,
    .prepare = prepare,
    .update = update,
    .usage = usage,
    .recover = recover,
    .forget = forget,
};
