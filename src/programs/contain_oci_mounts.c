// SPDX-License-Identifier: Apache-2.0
//
// Mounts that only OCI containers have: tmpfs, uploaded directories, and parts of volumes.

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <linux/mount.h>

#include "contain_oci.h"
#include "model/file_bundle.h"

// Returns a tree that belongs to the container's root. Its pages count for the container's cgroup.
static int make_tmpfs(int64_t size, mode_t mode, const char *name)
{
    char text[32];
    snprintf(text, sizeof(text), "%lld", (long long)size);
    int context = (int)syscall(SYS_fsopen, "tmpfs", FSOPEN_CLOEXEC);
    if (context < 0 ||
        (size > 0 && syscall(SYS_fsconfig, context, FSCONFIG_SET_STRING, "size", text, 0) < 0) ||
        syscall(SYS_fsconfig, context, FSCONFIG_CMD_CREATE, NULL, NULL, 0) < 0)
        contain_fail("Failed to make a tmpfs for", name);
    int tree =
        (int)syscall(SYS_fsmount, context, FSMOUNT_CLOEXEC, MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV);
    if (tree < 0 || fchmodat(tree, ".", mode, 0) < 0)
        contain_fail("Failed to make a tmpfs for", name);
    contain_give_to_root(tree, ".");
    close(context);
    return tree;
}

bool contain_oci_take_mount(struct contain_mount *next, const struct order_record *record)
{
    int64_t size, mode;
    if (record->tag == ORDER_MOUNT_SUB_PATH) {
        next->sub_path = record->data;
    } else if (record->tag == ORDER_UPLOAD) {
        contain_add_upload(next->target, record);
    } else if (record->tag == ORDER_SECRET_MODE && order_number(record, 0, &mode) == 0) {
        next->mode = (mode_t)mode;
    } else if (record->tag == ORDER_TMPFS && order_number(record, 0, &size) == 0 &&
               order_number(record, 1, &mode) == 0) {
        contain_add_volume(&(struct contain_mount){.target = next->target},
                           make_tmpfs(size, (mode_t)mode, next->target));
    } else {
        return false;
    }
    return true;
}

// No other process can reach the tree yet, and it has no links. So each path stays inside.
static void unpack_entry(int tree, const struct bundle_entry *entry)
{
    if (entry->kind == BUNDLE_DIRECTORY) {
        if (mkdirat(tree, entry->path, 0755) < 0)
            contain_fail("Failed to unpack", entry->path);
    } else {
        int fd = openat(tree, entry->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
                        entry->kind == BUNDLE_PROGRAM ? 0755 : 0644);
        if (fd < 0 || write(fd, entry->data, entry->size) != (ssize_t)entry->size)
            contain_fail("Failed to unpack", entry->path);
        close(fd);
    }
    contain_give_to_root(tree, entry->path);
}

int contain_unpack_bundle(const char *data, size_t size, const char *name)
{
    int tree = make_tmpfs(0, 0755, name);
    mode_t mask = umask(0);
    const char *end = data + size;
    for (struct bundle_entry entry; bundle_next(&data, end, &entry);)
        unpack_entry(tree, &entry);
    umask(mask);
    errno = 0;
    if (data != end)
        contain_refuse("The secret at", name, " holds no directory. Leave out 'directory'");
    return tree;
}

// The kernel clones only attached mounts, so the tree is mounted over /sys for a moment. The path
// is resolved within the tree, with the rights of the container's root.
int contain_narrow_tree(int tree, const char *sub_path)
{
    if (syscall(SYS_move_mount, tree, "", AT_FDCWD, "/sys", MOVE_MOUNT_F_EMPTY_PATH) < 0)
        contain_fail("Failed to mount the volume of", sub_path);
    int inner = contain_oci_place(tree, sub_path, true);
    int part = contain_copy_mounts(inner, sub_path);
    if (umount2("/sys", MNT_DETACH) < 0)
        contain_fail("Failed to unmount the volume of", sub_path);
    close(inner);
    close(tree);
    return part;
}

void contain_protect_mount(const char *path)
{
    struct mount_attr read_only = {.attr_set = MOUNT_ATTR_RDONLY};
    if (syscall(SYS_mount_setattr, AT_FDCWD, path, 0, &read_only, sizeof(read_only)) < 0)
        contain_fail("Failed to make read-only", path);
}
