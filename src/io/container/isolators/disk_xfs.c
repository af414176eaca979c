// SPDX-License-Identifier: Apache-2.0
//
// Disk quotas by XFS projects. The sandbox and each persistent volume is a project, whose usage XFS
// tracks. With --enforce_container_disk_quota, writes beyond the request fail. With
// --xfs_kill_containers a little more is allowed, and then the container is destroyed.
//
// A project id is free when no inode belongs to it. Each directory stores its own id, so the agent
// keeps no list.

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
#include "base/mem.h"
#include "container/isolators/disk.h"
#include "container/isolators/isolator.h"

enum { QUOTA_BLOCK = 512 }; // the unit of quotas, in bytes

struct xfs_quotas {
    struct containerizer *owner;
    struct timer timer; // with --xfs_kill_containers
    uint32_t first, last;
    uint32_t next; // the project id to try first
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

// Returns a directory's project id, and assigns one if it has none. 0: the directory is not on XFS.
static int find_project(struct xfs_quotas *xfs, int fd, uint32_t *ret_project, struct error *err)
{
    struct fsxattr attributes;
    struct statfs there;
    *ret_project = 0;
    if (fstatfs(fd, &there) < 0 || there.f_type != XFS_SUPER_MAGIC)
        return 0;
    if (ioctl(fd, FS_IOC_FSGETXATTR, &attributes) < 0)
        return error_errno(err, -errno, "Failed to find the project of a directory");
    if (attributes.fsx_projid >= xfs->first && attributes.fsx_projid <= xfs->last) {
        *ret_project = attributes.fsx_projid;
        return 0;
    }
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
        *ret_project = project;
        return 0;
    }
    return error_set(err, -ENOSPC, "Failed to assign a project, range exhausted");
}

static bool find_used(const struct container *container, const char *path, uint64_t *ret_bytes)
{
    struct xfs_quotas *xfs = container->owner->xfs;
    struct fsxattr attributes;
    struct fs_disk_quota quota;
    AUTO_CLOSE int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 || ioctl(fd, FS_IOC_FSGETXATTR, &attributes) < 0 ||
        attributes.fsx_projid < xfs->first || attributes.fsx_projid > xfs->last ||
        ask(fd, Q_XGETQUOTA, attributes.fsx_projid, &quota) < 0)
        return false;
    *ret_bytes = quota.d_bcount * QUOTA_BLOCK;
    return true;
}

void disk_xfs_count(const struct containerizer *c, uint64_t *ret_total, uint64_t *ret_free)
{
    const struct xfs_quotas *xfs = c->xfs;
    *ret_total = *ret_free = 0;
    AUTO_CLOSE int fd =
        xfs != NULL ? open(c->options.work_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    if (fd < 0)
        return;
    *ret_total = *ret_free = (uint64_t)xfs->last - xfs->first + 1;
    struct fs_disk_quota quota;
    for (uint32_t next = xfs->first;
         ask(fd, Q_XGETNEXTQUOTA, next, &quota) == 0 && quota.d_id <= xfs->last;
         next = quota.d_id + 1)
        *ret_free -= quota.d_icount > 0 ? 1 : 0;
}

static int set_limit(const struct containerizer *c, int fd, uint32_t project, uint64_t bytes,
                     struct error *err)
{
    const struct containerizer_options *options = &c->options;
    uint64_t most = bytes + (options->xfs_kill_containers ? options->xfs_quota_headroom : 0);
    if (!options->enforce_container_disk_quota || bytes == 0)
        bytes = most = 0; // no limit
    struct fs_disk_quota quota = {
        .d_version = FS_DQUOT_VERSION,
        .d_flags = FS_PROJ_QUOTA,
        .d_fieldmask = FS_DQ_BSOFT | FS_DQ_BHARD,
        .d_id = project,
        .d_blk_softlimit = bytes / QUOTA_BLOCK,
        .d_blk_hardlimit = most / QUOTA_BLOCK,
    };
    int code = ask(fd, Q_XSETQLIM, project, &quota);
    return code < 0 ? error_errno(err, code, "Failed to set the quota of project %u", project) : 0;
}

// ---- the isolator ----

static void on_due(struct timer *timer, struct instant now)
{
    struct xfs_quotas *xfs = CONTAINER_OF(timer, struct xfs_quotas, timer);
    struct containerizer *c = xfs->owner;
    (void)now;
    MAP_FOREACH (&c->containers, entry) {
        struct container *container = entry->value;
        if (container->parent == NULL && container->state == CONTAINER_RUNNING)
            disk_enforce(container, find_used);
    }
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
        return error_set(err, -EINVAL,
                         "XFS project quotas are not enabled on the disk of '%s' (mount option "
                         "prjquota)",
                         c->options.work_dir);
    }
    if (c->options.xfs_kill_containers && c->options.enforce_container_disk_quota)
        env_timer_set(c->env, &xfs->timer, c->options.container_disk_watch_interval_ns);
    return 0;
}

static void stop(struct containerizer *c)
{
    if (c->xfs != NULL)
        env_timer_cancel(c->env, &c->xfs->timer);
    mem_free(c->xfs);
    c->xfs = NULL;
}

// Assigns the project while the sandbox is empty, so that all new files inherit it.
static int prepare(struct container *container, int sandbox_fd, struct error *err)
{
    uint32_t project;
    return container->parent != NULL
               ? 0
               : find_project(container->owner->xfs, sandbox_fd, &project, err);
}

static int update(struct container *container, struct error *err)
{
    struct containerizer *c = container->owner;
    if (container->parent != NULL || container->spec->sandbox == NULL)
        return 0;
    for (size_t i = 0; i <= container->spec->volume_count; i++) {
        struct disk_place place = disk_find_place(container, i);
        AUTO_CLOSE int fd = open(place.path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        uint32_t project = 0;
        if (fd < 0)
            return error_errno(err, -errno, "Failed to open '%s'", place.path);
        int code = find_project(c->xfs, fd, &project, err);
        if (code == 0 && project != 0)
            code = set_limit(c, fd, project, place.limit_bytes, err);
        if (code < 0)
            return code;
    }
    return 0;
}

static int usage(struct container *container, struct arena *arena,
                 Mesos__V1__ResourceStatistics *statistics, struct error *err)
{
    (void)err;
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
};
