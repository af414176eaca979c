// SPDX-License-Identifier: Apache-2.0
//
// Persistent volumes appear in the sandbox as symbolic links, as with Mesos' posix file system
// isolator. This file never touches a link's target, whose disk may hang (container_volumes.c).
//
// The user owns the sandbox, so paths in it are opened without following links.

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "container/isolators/isolator.h"
#include "container/order_write.h"

static int check(const struct container_volume *volume, struct error *err)
{
    if (!container_is_inner_path(volume->target)) {
        return error_set(err, -EINVAL,
                         "The container path '%s' of a persistent volume must be relative, and "
                         "within the sandbox",
                         volume->target);
    }
    return 0;
}

// Whether `name` is a symbolic link to `target`.
static bool is_link_to(int fd, const char *name, const char *target)
{
    char text[PATH_MAX];
    ssize_t size = readlinkat(fd, name, text, sizeof(text));
    return size > 0 && (size_t)size < sizeof(text) && (size_t)size == strlen(target) &&
           memcmp(text, target, (size_t)size) == 0;
}

// Apache Mesos mounts volumes in the sandbox, also in the agent's own mount namespace.
static bool is_mounted(int fd, const char *name)
{
    struct statx there;
    return statx(fd, name, AT_SYMLINK_NOFOLLOW | AT_STATX_DONT_SYNC, 0, &there) == 0 &&
           (there.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
}

bool container_mounts_volume(const struct container *container,
                             const struct container_volume *volume)
{
    for (size_t i = 0; i < container->mount_count; i++)
        if (strcmp(container->mounts[i].target, volume->target) == 0)
            return true;
    return false;
}

int container_link_volume(int sandbox_fd, const struct container_volume *volume, struct error *err)
{
    AUTO_CLOSE int fd = -1;
    const char *name;
    int code = check(volume, err);
    if (code < 0)
        return code;
    code = container_make_way(sandbox_fd, volume->target, false, &fd, &name, err);
    if (code < 0)
        return error_wrap(err, code, "Failed to prepare the mount point '%s'", volume->target);
    if (symlinkat(volume->source, fd, name) < 0 && !is_link_to(fd, name, volume->source) &&
        !is_mounted(fd, name)) {
        return error_errno(err, -errno, "Failed to symlink persistent volume from '%s' to '%s'",
                           volume->source, volume->target);
    }
    return 0;
}

// If the user has replaced the link with something else, that stays.
void container_unlink_volume(int sandbox_fd, const struct container_volume *volume)
{
    AUTO_CLOSE int fd = -1;
    const char *name;
    if (container_make_way(sandbox_fd, volume->target, false, &fd, &name, NULL) < 0)
        return;
    AUTO_FREE char *path = mem_printf("/proc/self/fd/%d/%s", fd, name);
    if (is_link_to(fd, name, volume->source))
        unlinkat(fd, name, 0);
    else if (is_mounted(fd, name) && umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW) == 0)
        unlinkat(fd, name, AT_REMOVEDIR);
}

static int prepare(struct container *container, int sandbox_fd, struct error *err)
{
    int code = 0;
    for (size_t i = 0; i < container->spec->volume_count && code == 0; i++) {
        const struct container_volume *volume = &container->spec->volumes[i];
        code = container_mounts_volume(container, volume)
                   ? check(volume, err)
                   : container_link_volume(sandbox_fd, volume, err);
    }
    return code;
}

// Gives a job, and work with a linked volume, a mount namespace, by which the agent knows its files
// (src/daemons/agentd/floor/closed.h).
static int enter(struct container *container, struct buf *order, struct error *)
{
    const struct container *root = container_find_root(container->owner, container->spec->id);
    if (!container->has_mounts && root != NULL &&
        (root->spec->is_job || root->spec->volume_count > 0))
        order_put_number(order, ORDER_SAME_MOUNTS, 0);
    return 0;
}

const struct isolator isolator_filesystem_posix = {
    .name = "filesystem/posix",
    .is_given = true,
    .prepare = prepare,
    .enter = enter,
};
