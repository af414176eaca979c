// SPDX-License-Identifier: Apache-2.0
//
// Opens a pod's volume to the user of one of its containers, by an entry in the directory's ACL.
// The directory keeps its owner, and stays closed to all other users.

#include <errno.h>
#include <fcntl.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "contain.h"

#define ATTRIBUTE "system.posix_acl_access"

enum { ALL_RIGHTS = ACL_READ | ACL_WRITE | ACL_EXECUTE, ENTRIES_MAX = 256 };
enum { LOCK_TRIES = 200, LOCK_PAUSE_US = 10000 };

struct acl {
    struct posix_acl_xattr_header head;
    struct posix_acl_xattr_entry entries[ENTRIES_MAX + 2]; // with room for a user and the mask
    size_t count;
};

// Replaces or inserts an entry. The entries are sorted by tag and id.
static void put_entry(struct acl *acl, unsigned short tag, unsigned short rights, unsigned id)
{
    struct posix_acl_xattr_entry *at = acl->entries, *end = at + acl->count;
    while (at < end && (at->e_tag < tag || (at->e_tag == tag && at->e_id < id)))
        at++;
    if (at == end || at->e_tag != tag || at->e_id != id) {
        memmove(at + 1, at, (size_t)(end - at) * sizeof(*at));
        acl->count++;
    }
    *at = (struct posix_acl_xattr_entry){tag, rights, id};
}

static int add_user(int fd, mode_t mode, uid_t uid)
{
    const unsigned none = (unsigned)ACL_UNDEFINED_ID;
    struct acl acl = {.head.a_version = POSIX_ACL_XATTR_VERSION};
    const size_t head = sizeof(acl.head), entry = sizeof(acl.entries[0]);
    ssize_t size = fgetxattr(fd, ATTRIBUTE, &acl, head + ENTRIES_MAX * entry);
    if (size < 0 && errno != ENODATA)
        return -1;
    if (size > 0) {
        acl.count = ((size_t)size - head) / entry;
    } else {
        put_entry(&acl, ACL_USER_OBJ, mode >> 6 & ALL_RIGHTS, none);
        put_entry(&acl, ACL_GROUP_OBJ, mode >> 3 & ALL_RIGHTS, none);
        put_entry(&acl, ACL_OTHER, mode & ALL_RIGHTS, none);
    }
    put_entry(&acl, ACL_USER, ALL_RIGHTS, uid);
    put_entry(&acl, ACL_MASK, ALL_RIGHTS, none);
    return fsetxattr(fd, ATTRIBUTE, &acl, head + acl.count * entry, 0);
}

void contain_add_writer(const struct contain_mount *mount, uid_t uid)
{
    int source = contain_open_source(mount);
    int fd = openat(source, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct stat there;
    close(source);
    if (fd < 0)
        return;
    // A pod's containers start together. The wait is bounded, since a task can hold the lock too.
    for (int i = 0; i < LOCK_TRIES && flock(fd, LOCK_EX | LOCK_NB) < 0 && errno == EWOULDBLOCK; i++)
        usleep(LOCK_PAUSE_US);
    if (fstat(fd, &there) == 0 && there.st_uid != uid && add_user(fd, there.st_mode, uid) < 0)
        dprintf(STDERR_FILENO, "The container's user may be denied access to '%s': %s\n",
                mount->target, strerror(errno));
    close(fd);
}
