// SPDX-License-Identifier: Apache-2.0
//
// Users own their sandboxes and may put links there. So paths in a sandbox are opened with openat2,
// without following links, and mounted by descriptor. No path is resolved twice.

#include <fcntl.h>
#include <linux/openat2.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <linux/mount.h>

#include "contain.h"

// The namespace that this process was in before it got its own.
static int outer_mounts = -1;

void contain_join_mounts(const char *file)
{
    int fd = open(file, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        contain_fail("Failed to open", file);
    if (setns(fd, CLONE_NEWNS) < 0)
        contain_fail("Failed to join the mounts of", file);
    outer_mounts = fd;
}

void contain_separate_mounts(void)
{
    if (outer_mounts < 0)
        outer_mounts = open("/proc/self/ns/mnt", O_RDONLY | O_CLOEXEC);
    if (outer_mounts < 0)
        contain_fail("Failed to open", "/proc/self/ns/mnt");
    if (unshare(CLONE_NEWNS) < 0)
        contain_fail("Failed to make a namespace of mounts", NULL);
    if (mount(NULL, "/", NULL, MS_SLAVE | MS_REC, NULL) < 0)
        contain_fail("Failed to keep mounts to the container", NULL);
}

// Opens `path` with O_PATH. If `base` is not "", it resolves below that, without following links.
static int open_place(const char *base, const char *path)
{
    if (base[0] == '\0')
        return open(path, O_PATH | O_CLOEXEC);
    int fd = open(base, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return fd;
    struct open_how how = {
        .flags = O_PATH | O_CLOEXEC,
        .resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS | RESOLVE_NO_MAGICLINKS,
    };
    int place = (int)syscall(SYS_openat2, fd, path, &how, sizeof(how));
    close(fd);
    return place;
}

// Opens the mount point. In an image, a missing one is created.
static int open_target(const struct contain_mount *mount, bool is_directory)
{
    bool is_absolute = mount->target[0] == '/';
    int target = is_absolute && mount->root >= 0
                     ? contain_place(mount->root, mount->target, is_directory)
                     : open_place(is_absolute ? "" : mount->sandbox, mount->target);
    if (target < 0 && is_absolute) {
        contain_refuse("Mount point", mount->target,
                       " is an absolute path. It must exist if the container shares the host "
                       "filesystem");
    }
    if (target < 0)
        contain_fail("Failed to open the mount point", mount->target);
    return target;
}

// Makes the file in its own ramfs, and returns a detached mount of just that file. The kernel
// clones only attached mounts, so the ramfs is mounted over the sandbox for a moment, in our own
// namespace.
static int make_secret(const struct contain_mount *mount, uid_t uid, gid_t gid, const void *data,
                       size_t size)
{
    int context = (int)syscall(SYS_fsopen, "ramfs", FSOPEN_CLOEXEC);
    int place = open(mount->sandbox, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (context < 0 || place < 0 ||
        syscall(SYS_fsconfig, context, FSCONFIG_CMD_CREATE, NULL, NULL, 0) < 0)
        contain_fail("Failed to make a file system for secrets", NULL);
    int root = (int)syscall(SYS_fsmount, context, FSMOUNT_CLOEXEC,
                            MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV | MOUNT_ATTR_NOEXEC);
    if (root < 0 || syscall(SYS_move_mount, root, "", place, "",
                            MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_EMPTY_PATH) < 0)
        contain_fail("Failed to mount a file system for secrets", NULL);
    int file = openat(root, "secret", O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
                      mount->is_read_only ? 0400 : 0600);
    if (file < 0 || write(file, data, size) != (ssize_t)size || fchown(file, uid, gid) < 0)
        contain_fail("Failed to write a secret", NULL);
    close(file);
    int tree = (int)syscall(SYS_open_tree, root, "secret", OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
    if (tree < 0 || fchdir(root) < 0 || umount2(".", MNT_DETACH) < 0 || chdir("/") < 0)
        contain_fail("Failed to take a secret's mount", NULL);
    close(root);
    close(place);
    close(context);
    return tree;
}

void contain_put_secret(const struct contain_mount *mount, uid_t uid, gid_t gid, const void *data,
                        size_t size)
{
    int target = open_target(mount, false);
    int tree = make_secret(mount, uid, gid, data, size);
    struct mount_attr read_only = {.attr_set = MOUNT_ATTR_RDONLY};
    if (mount->is_read_only &&
        syscall(SYS_mount_setattr, tree, "", AT_EMPTY_PATH, &read_only, sizeof(read_only)) < 0)
        contain_fail("Failed to make the volume read-only", mount->target);
    if (syscall(SYS_move_mount, tree, "", target, "",
                MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_EMPTY_PATH) < 0)
        contain_fail("Failed to mount the volume at", mount->target);
    close(tree);
    close(target);
}

static int copy_mounts(int source, const char *name)
{
    int tree = (int)syscall(SYS_open_tree, source, "",
                            OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_EMPTY_PATH | AT_RECURSIVE);
    if (tree < 0)
        contain_fail("Failed to copy the mounts of", name);
    return tree;
}

// Attaches a cloned mount tree at `target`, and closes it.
static void put_mounts(int tree, int target, bool is_read_only, const char *name)
{
    struct mount_attr read_only = {.attr_set = MOUNT_ATTR_RDONLY};
    if (is_read_only && syscall(SYS_mount_setattr, tree, "", AT_EMPTY_PATH | AT_RECURSIVE,
                                &read_only, sizeof(read_only)) < 0)
        contain_fail("Failed to make read-only", name);
    if (syscall(SYS_move_mount, tree, "", target, "",
                MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_EMPTY_PATH) < 0)
        contain_fail("Failed to mount", name);
    close(tree);
}

void contain_bind_place(int source, int target, bool is_read_only, const char *name)
{
    put_mounts(copy_mounts(source, name), target, is_read_only, name);
}

// Clones the mounts in the outer namespace. That clone is a peer of the original, so mounts
// propagate both ways; in our namespace they only propagate inward.
static int copy_outer_mounts(const char *source)
{
    int own = open("/proc/self/ns/mnt", O_RDONLY | O_CLOEXEC);
    if (own < 0 || setns(outer_mounts, CLONE_NEWNS) < 0)
        contain_fail("Failed to return to the mounts of the machine", NULL);
    int place = open(source, O_PATH | O_CLOEXEC);
    if (place < 0)
        contain_fail("Failed to open the volume", source);
    int tree = copy_mounts(place, source);
    close(place);
    if (setns(own, CLONE_NEWNS) < 0)
        contain_fail("Failed to return to the container's mounts", NULL);
    close(own);
    return tree;
}

static bool is_directory(int fd)
{
    struct stat there;
    return fstat(fd, &there) == 0 && S_ISDIR(there.st_mode);
}

void contain_bind(const struct contain_mount *mount)
{
    int source = open_place(mount->base, mount->source);
    if (source < 0)
        contain_fail("Failed to open the volume", mount->source);
    int target = open_target(mount, is_directory(source));
    int tree =
        mount->is_shared ? copy_outer_mounts(mount->source) : copy_mounts(source, mount->source);
    put_mounts(tree, target, mount->is_read_only, mount->target);
    close(target);
    close(source);
}
