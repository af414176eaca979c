// SPDX-License-Identifier: Apache-2.0
//
// The owners of an OCI container's files. Layers keep their images' ids on disk, since all owners
// share them. Everything writable holds the host's ids, and is never idmapped: through such a
// mount, the container could make a setuid program of the host's root.

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <limits.h>
#include <linux/openat2.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <linux/mount.h>

#include "base/directory.h"
#include "contain_oci.h"
#include "container/sandbox_open.h"

// ---- layers ----

int contain_map_store(const char *store, int place)
{
    struct mount_attr map = {.attr_set = MOUNT_ATTR_IDMAP | MOUNT_ATTR_RDONLY,
                             .userns_fd = (uint64_t)contain_oci.users};
    int tree = (int)syscall(SYS_open_tree, AT_FDCWD, store, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
    if (tree < 0)
        contain_fail("Failed to copy the mounts of", store);
    // Overlayfs takes only attached mounts.
    if (syscall(SYS_mount_setattr, tree, "", AT_EMPTY_PATH, &map, sizeof(map)) == 0 &&
        mkdirat(place, "layers", 0700) == 0 &&
        syscall(SYS_move_mount, tree, "", place, "layers", MOVE_MOUNT_F_EMPTY_PATH) == 0)
        return tree;
    close(tree);
    return -1;
}

// Shifts a file's owner. That clears setuid bits and capabilities, so they are set again.
static int shift_owner(const char *path, const struct stat *file, int kind, struct FTW *where)
{
    static const char attribute[] = "security.capability";
    char value[64];
    (void)kind;
    if (where->level == 0)
        return 0; // it is the upper directory, which has its owner
    ssize_t size = S_ISREG(file->st_mode) ? lgetxattr(path, attribute, value, sizeof(value)) : 0;
    if (lchown(path, contain_host_uid(file->st_uid), contain_host_gid(file->st_gid)) < 0 ||
        ((file->st_mode & (S_ISUID | S_ISGID)) != 0 && chmod(path, file->st_mode & 07777) < 0) ||
        (size > 0 && lsetxattr(path, attribute, value, (size_t)size, 0) < 0))
        contain_fail("Failed to change the owner of", path);
    return 0;
}

void contain_shift_owners(const char *path, const char *image)
{
    enum { DEPTH_MAX = PATH_MAX / 2 }; // musl goes no deeper than its limit of descriptors
    if (nftw(path, shift_owner, DEPTH_MAX, FTW_PHYS) != 0)
        contain_fail("Failed to change the owners in the image", image);
}

// ---- the sandbox ----

enum { ALL_RIGHTS = ACL_READ | ACL_WRITE | ACL_EXECUTE, ACL_USERS_MAX = 2 };

// Writes errno to the task's stderr. The task starts anyway, since it may not need the access.
static void warn(const char *path)
{
    dprintf(STDERR_FILENO, "The container's user may be denied access to '%s': %s\n", path,
            strerror(errno));
}

// Gives `rights` to these users, and none to others. The owner and the group keep those of `mode`.
static int set_acl(int fd, mode_t mode, const uid_t *users, size_t count, unsigned rights)
{
    struct {
        struct posix_acl_xattr_header head;
        struct posix_acl_xattr_entry entries[ACL_USERS_MAX + 4];
    } acl = {.head.a_version = POSIX_ACL_XATTR_VERSION};
    struct posix_acl_xattr_entry *at = acl.entries;
    unsigned of_group = mode >> 3 & ALL_RIGHTS;
    *at++ = (struct posix_acl_xattr_entry){ACL_USER_OBJ, mode >> 6 & ALL_RIGHTS, 0};
    for (size_t i = 0; i < count; i++)
        *at++ = (struct posix_acl_xattr_entry){ACL_USER, rights, users[i]};
    *at++ = (struct posix_acl_xattr_entry){ACL_GROUP_OBJ, of_group, 0};
    *at++ = (struct posix_acl_xattr_entry){ACL_MASK, rights | of_group, 0};
    *at++ = (struct posix_acl_xattr_entry){ACL_OTHER, 0, 0};
    size_t size = sizeof(acl.head) + (size_t)(at - acl.entries) * sizeof(*at);
    return fsetxattr(fd, "system.posix_acl_access", &acl, size, 0);
}

// An ACL leaves the sandbox to its owner and closed to others. Without ACLs, only the owner's
// container root can use it.
void contain_share_sandbox(const char *sandbox)
{
    uid_t root = contain_oci.root_uid, user = contain_host_uid(contain_oci.ids.uid);
    uid_t users[ACL_USERS_MAX];
    size_t count = 0;
    struct stat now;
    int fd = sandbox_open(sandbox, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &now) < 0)
        contain_fail("Failed to open", sandbox);
    if (root != contain_oci.owner)
        users[count++] = root;
    if (user != root)
        users[count++] = user;
    // The sticky bit keeps the container from replacing root's files, such as the logs.
    if (count > 0 && now.st_uid == contain_oci.owner &&
        (fchmod(fd, (now.st_mode & 0777) | S_ISVTX) < 0 ||
         set_acl(fd, now.st_mode | S_IRWXU, users, count, ALL_RIGHTS) < 0))
        warn(sandbox);
    close(fd);
}

// ---- children with the rights of the container's root ----

void contain_await_child(pid_t pid, const char *failure, const char *path)
{
    int status;
    errno = pid < 0 ? errno : 0;
    if (pid < 0 || waitpid(pid, &status, 0) < 0 || !WIFEXITED(status))
        contain_fail(failure, path);
    if (status != 0)
        _exit(1); // the child has told the agent
}

// Works in a child that shares our descriptors. The host's root would get past closed directories.
int contain_oci_place(int root, const char *path, bool is_directory)
{
    static const char failure[] = "Failed to create the mount point";
    int fd = fcntl(root, F_DUPFD_CLOEXEC, 0);
    pid_t pid = fd >= 0 ? (pid_t)syscall(SYS_clone, CLONE_FILES | SIGCHLD, 0L, 0L, 0L, 0L) : -1;
    if (pid == 0) {
        contain_oci_enter_users();
        int found = contain_place(root, path, is_directory);
        if (dup3(found, fd, O_CLOEXEC) < 0)
            contain_fail(failure, path);
        close(found);
        _exit(0);
    }
    contain_await_child(pid, failure, path);
    return fd;
}

// ---- volumes ----

// Nothing can mount a VOLUME again after its container, so it stays in the writable layer. It then
// needs no copy, and counts for the container's disk.
void contain_add_image_volumes(void)
{
    struct order_record record;
    int root = open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);
    for (struct order_reader order = contain_oci.order; order_next(&order, &record) > 0;) {
        if (record.tag != ORDER_OCI_VOLUME)
            continue;
        int fd = contain_oci_place(root, record.data, true);
        contain_bind_place(fd, fd, false, record.data);
        close(fd);
    }
    if (contain_oci.is_read_only) {
        close(contain_oci_place(root, contain_oci.directory, true));
        contain_protect_mount("/");
    }
    close(root);
}

void contain_claim_volume(int tree)
{
    struct stat top;
    if (fstat(tree, &top) < 0 || !S_ISDIR(top.st_mode) || top.st_uid != contain_oci.owner ||
        (top.st_uid != 0 && top.st_gid != 0))
        return;
    // A shared volume keeps its group. Some network file systems refuse the change.
    gid_t gid = top.st_gid == 0 ? contain_oci.root_gid : top.st_gid;
    (void)!fchownat(tree, "", contain_oci.root_uid, gid, AT_EMPTY_PATH);
}

// A volume is filled in steps, so that the next start can go on after a crash:
//
//   empty --copy--> only COPYING --rename--> only COPIED --move its entries up--> filled
#define COPYING ".meseta-copying"
#define COPIED ".meseta-copied"

static bool needs_filling(int volume)
{
    if (faccessat(volume, COPIED, F_OK, AT_SYMLINK_NOFOLLOW) == 0)
        return true;
    AUTO_DIR DIR *dir = contain_open_list(volume);
    struct dirent *entry;
    do
        entry = contain_read_list(dir);
    while (entry != NULL &&
           (strcmp(entry->d_name, "lost+found") == 0 || strcmp(entry->d_name, COPYING) == 0));
    return entry == NULL;
}

static int open_inner(int volume, const char *name, const char *path)
{
    int fd = openat(volume, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        contain_fail("Failed to fill the volume", path);
    return fd;
}

// Gives the volume the owner and the mode of the image's directory, unless others share it. The
// node's users may reach a closed volume's directory, so it stays closed to all but USER.
static void copy_top(int source, int volume, const char *path)
{
    const struct contain_user *user = &contain_oci.ids;
    struct stat top, now;
    if (fstat(source, &top) < 0 || fstat(volume, &now) < 0 ||
        fchown(volume, top.st_uid, top.st_gid) < 0)
        return;
    bool is_closed = (now.st_mode & (S_IRWXG | S_IRWXO)) == 0, is_in_group = false;
    mode_t mode = top.st_mode & (is_closed ? 07700 : 07777);
    (void)fchmod(volume, mode);
    for (size_t i = 0; i < user->group_count; i++)
        is_in_group |= user->groups[i] == top.st_gid;
    unsigned rights = top.st_mode >> (is_in_group ? 3 : 0) & ALL_RIGHTS;
    if (is_closed && rights != 0 && user->uid != 0 && user->uid != top.st_uid &&
        set_acl(volume, mode, &user->uid, 1, rights) < 0)
        warn(path);
}

static void fill(int source, int volume, const char *path)
{
    if (flock(volume, LOCK_EX) < 0)
        contain_fail("Failed to lock the volume", path);
    if (!needs_filling(volume))
        return; // another container has done it
    if (faccessat(volume, COPIED, F_OK, 0) < 0) {
        contain_remove_tree(volume, COPYING);
        if (mkdirat(volume, COPYING, 0700) < 0 && errno == EACCES)
            return; // it belongs to another user, who shares it
        int copy = open_inner(volume, COPYING, path);
        contain_copy_tree(source, copy);
        if (renameat(volume, COPYING, volume, COPIED) < 0)
            contain_fail("Failed to fill the volume", path);
    }
    int copied = open_inner(volume, COPIED, path);
    DIR *dir = contain_open_list(copied);
    for (struct dirent *entry; (entry = contain_read_list(dir)) != NULL;)
        if (renameat(copied, entry->d_name, volume, entry->d_name) < 0)
            contain_fail("Failed to fill the volume", path);
    copy_top(source, volume, path);
    if (unlinkat(volume, COPIED, AT_REMOVEDIR) < 0)
        contain_fail("Failed to fill the volume", path);
}

// A child with only the owner's rights does the work, since she may change the volume meanwhile.
void contain_fill_volume(int root, const char *path, int tree)
{
    struct open_how how = {
        .flags = O_RDONLY | O_DIRECTORY | O_CLOEXEC,
        .resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS | RESOLVE_NO_XDEV,
    };
    int source = (int)syscall(SYS_openat2, root, path, &how, sizeof(how));
    int volume = openat(tree, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (source >= 0 && volume >= 0 && needs_filling(volume)) {
        pid_t pid = fork();
        if (pid == 0) {
            contain_oci_enter_users();
            fill(source, volume, path);
            _exit(0);
        }
        contain_await_child(pid, "Failed to fill the volume", path);
    }
    close(source);
    close(volume);
}
