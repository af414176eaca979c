// SPDX-License-Identifier: Apache-2.0
//
// Users own their sandboxes and may put links there. So paths in a sandbox are opened one part at a
// time, without following links, and mounted by descriptor. No path is resolved twice.

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/nsfs.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <linux/mount.h>

#include "contain_oci.h"
#include "container/sandbox_open.h"
#include "container/user_namespace.h"

// The namespace that this process was in before it got its own.
static int outer_mounts = -1;

static bool has_user_namespace;

// Joins the user namespace that owns the namespace `fd`.
static void join_owner(int fd, const char *file)
{
    int owner = ioctl(fd, NS_GET_USERNS);
    if (owner < 0 || setns(owner, CLONE_NEWUSER) < 0)
        contain_fail("Failed to join the user namespace of", file);
    close(owner);
    has_user_namespace = true;
}

void contain_join_mounts(const char *file)
{
    int fd = contain_open_namespace(file);
    bool has_other_cgroups = contain_has_other_cgroups(file);
    if (user_namespace_is_needed())
        join_owner(fd, file);
    if (has_other_cgroups)
        contain_separate_cgroups();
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
    if (user_namespace_is_needed() && !has_user_namespace) {
        if (user_namespace_enter() < 0)
            contain_fail(USER_NAMESPACE_REFUSED, NULL);
        has_user_namespace = true;
    }
    if (unshare(CLONE_NEWNS) < 0)
        contain_fail("Failed to make a namespace of mounts", NULL);
    if (mount(NULL, "/", NULL, MS_SLAVE | MS_REC, NULL) < 0)
        contain_fail("Failed to keep mounts to the container", NULL);
}

// ---- paths in sandboxes and volumes ----

// The new entry gets the owner of its directory, and that directory's group keeps its rights.
static void make_entry(int parent, const char *name, bool is_directory)
{
    struct stat outer;
    if (fstat(parent, &outer) < 0 || (is_directory && mkdirat(parent, name, 0700) < 0))
        return;
    int fd = is_directory ? openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
                          : openat(parent, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
    if (fd < 0)
        return;
    // Some network file systems allow neither; the entry is usable all the same.
    (void)!fchown(fd, outer.st_uid, outer.st_gid);
    if (is_directory)
        (void)fchmod(fd, 0755 | (outer.st_mode & (S_ISGID | S_IWGRP)));
    close(fd);
    errno = EEXIST;
}

static int open_entry(int parent, const char *name, bool is_directory)
{
    struct stat there;
    int fd = openat(parent, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT) {
        make_entry(parent, name, is_directory);
        fd = errno == EEXIST ? openat(parent, name, O_PATH | O_NOFOLLOW | O_CLOEXEC) : -1;
    }
    if (fd < 0 || (fstat(fd, &there) == 0 && !S_ISLNK(there.st_mode)))
        return fd;
    close(fd);
    errno = ELOOP;
    return -1;
}

int contain_place_beneath(const char *base, const char *path, bool is_directory)
{
    int fd = sandbox_open(base, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    for (const char *at = path; fd >= 0 && *at != '\0'; at += *at == '/') {
        char name[NAME_MAX + 2]; // the kernel refuses one that was cut to this
        size_t size = strcspn(at, "/");
        snprintf(name, sizeof(name), "%.*s", (int)size, at);
        at += size;
        errno = EXDEV;
        int inner =
            strcmp(name, "..") != 0 ? open_entry(fd, name, is_directory || *at != '\0') : -1;
        int code = errno;
        close(fd);
        errno = code;
        fd = inner;
    }
    return fd;
}

int contain_open_source(const struct contain_mount *mount)
{
    int fd = mount->base[0] == '\0' ? open(mount->source, O_PATH | O_CLOEXEC)
                                    : contain_place_beneath(mount->base, mount->source, true);
    if (fd < 0)
        contain_fail("Failed to open the volume", mount->source);
    return fd;
}

// ---- trees ----

// The file is in its own ramfs. The kernel clones only attached mounts, so the ramfs is mounted
// over the sandbox for a moment, in our own namespace.
int contain_make_secret(const struct contain_mount *mount, uid_t uid, gid_t gid, const void *data,
                        size_t size)
{
    if (S_ISDIR(mount->mode))
        return contain_unpack_bundle(data, size, mount->target);
    int context = (int)syscall(SYS_fsopen, "ramfs", FSOPEN_CLOEXEC);
    int place = sandbox_open(mount->sandbox, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (context < 0 || place < 0 ||
        syscall(SYS_fsconfig, context, FSCONFIG_CMD_CREATE, NULL, NULL, 0) < 0)
        contain_fail("Failed to make a file system for secrets", NULL);
    int root = (int)syscall(SYS_fsmount, context, FSMOUNT_CLOEXEC,
                            MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV |
                                ((mount->mode & 0111) == 0 ? MOUNT_ATTR_NOEXEC : 0));
    if (root < 0 || syscall(SYS_move_mount, root, "", place, "",
                            MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_EMPTY_PATH) < 0)
        contain_fail("Failed to mount a file system for secrets", NULL);
    int file = openat(root, "secret", O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
                      mount->is_read_only ? 0400 : 0600);
    // An image's programs change their user, so all may read the secret, as under Docker.
    if (contain_oci.is_on) {
        uid = contain_host_uid(contain_oci.ids.uid);
        gid = contain_host_gid(contain_oci.ids.gid);
        mode_t usual = mount->is_read_only ? 0444 : 0644;
        (void)fchmod(file, mount->mode != 0 ? mount->mode & 0777 : usual);
    }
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

int contain_copy_mounts(int source, const char *name)
{
    int tree = (int)syscall(SYS_open_tree, source, "",
                            OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_EMPTY_PATH | AT_RECURSIVE);
    if (tree < 0)
        contain_fail("Failed to copy the mounts of", name);
    return tree;
}

void contain_make_read_only(int tree, const char *name)
{
    struct mount_attr read_only = {.attr_set = MOUNT_ATTR_RDONLY};
    if (syscall(SYS_mount_setattr, tree, "", AT_EMPTY_PATH | AT_RECURSIVE, &read_only,
                sizeof(read_only)) < 0)
        contain_fail("Failed to make read-only", name);
}

void contain_put_mounts(int tree, int target, const char *name)
{
    if (syscall(SYS_move_mount, tree, "", target, "",
                MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_EMPTY_PATH) < 0)
        contain_fail("Failed to mount", name);
    close(tree);
}

void contain_bind_place(int source, int target, bool is_read_only, const char *name)
{
    int tree = contain_copy_mounts(source, name);
    if (is_read_only)
        contain_make_read_only(tree, name);
    contain_put_mounts(tree, target, name);
}

// Clones the mounts in the outer namespace. That clone is a peer of the original, so mounts
// propagate both ways; in our namespace they only propagate inward.
int contain_copy_outer_mounts(const char *source)
{
    int own = open("/proc/self/ns/mnt", O_RDONLY | O_CLOEXEC);
    if (own < 0 || setns(outer_mounts, CLONE_NEWNS) < 0)
        contain_fail("Failed to return to the mounts of the machine", NULL);
    int place = open(source, O_PATH | O_CLOEXEC);
    if (place < 0)
        contain_fail("Failed to open the volume", source);
    int tree = contain_copy_mounts(place, source);
    close(place);
    if (setns(own, CLONE_NEWNS) < 0)
        contain_fail("Failed to return to the container's mounts", NULL);
    close(own);
    return tree;
}
