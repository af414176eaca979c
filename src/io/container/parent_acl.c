// SPDX-License-Identifier: Apache-2.0

#include "container/parent_acl.h"

#include <dirent.h>
#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <pthread.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/timer.h"
#include "env/users.h"

#define ATTRIBUTE "system.posix_acl_access"

enum { ENTRIES_MAX = 500, BASE_ENTRIES = 4 }; // ext4 keeps an ACL in one block
enum { LOCK_COUNT = 61, LOGIN_DEFS_SIZE_MAX = 1 << 20 };

struct acl {
    struct posix_acl_xattr_header head;
    struct posix_acl_xattr_entry entries[ENTRIES_MAX];
    size_t count;
};

void parent_acl_add_system_users(struct buf *users)
{
    AUTO_FREE char *login_defs = NULL;
    (void)file_read("/etc/login.defs", LOGIN_DEFS_SIZE_MAX, &login_defs, NULL, NULL);
    uid_t first_person = users_parse_first_uid(login_defs != NULL ? login_defs : "");
    FILE *file = fopen("/etc/passwd", "re");
    if (file == NULL)
        return;
    char text[4096];
    for (struct passwd entry, *found; fgetpwent_r(file, &entry, text, sizeof(text), &found) == 0;)
        if (users_check_uid(entry.pw_uid, first_person, NULL) < 0 &&
            !text_starts_with(entry.pw_name, "mesos"))
            parent_acl_add_user(users, entry.pw_uid);
    (void)fclose(file);
}

// With an ACL, the group's bits show its mask.
static bool is_closed(const struct stat *there)
{
    return (there->st_mode & (S_IRGRP | S_IWGRP | S_IRWXO)) == 0;
}

bool parent_acl_is_closed(const char *parent)
{
    struct stat there;
    return stat(parent, &there) == 0 && is_closed(&there);
}

char *parent_acl_find_of_mount(const char *disk)
{
    char path[PATH_MAX];
    struct stat there;
    const char *parent = realpath(disk, path) != NULL ? dirname(path) : NULL;
    if (parent == NULL || stat(parent, &there) < 0 || !is_closed(&there) ||
        there.st_uid != geteuid() || (getxattr(parent, ATTRIBUTE, NULL, 0) < 0 && errno != ENODATA))
        return NULL;
    return mem_strdup(parent);
}

int parent_acl_check_mount(const char *disk, struct error *err)
{
    AUTO_FREE char *parent = parent_acl_find_of_mount(disk);
    DIR *stream = parent != NULL ? opendir(parent) : NULL;
    int count = 0;
    while (stream != NULL && readdir(stream) != NULL)
        count++;
    if (stream != NULL)
        closedir(stream);
    if (count == 3) // with "." and ".."
        return 0;
    return error_set(err, -EPERM,
                     "Other users could reach a volume there. Mount the disk alone in a directory "
                     "of mode 700: see docs/troubleshooting/disks.md");
}

static bool admits(const struct acl *acl, uid_t uid)
{
    for (size_t i = 0; i < acl->count; i++)
        if (acl->entries[i].e_tag == ACL_USER && acl->entries[i].e_id == uid)
            return true;
    return false;
}

static void append(struct acl *acl, unsigned short tag, unsigned short rights, unsigned id)
{
    acl->entries[acl->count++] = (struct posix_acl_xattr_entry){tag, rights, id};
}

static int compare_entries(const void *one, const void *other)
{
    const struct posix_acl_xattr_entry *a = one, *b = other;
    return a->e_tag != b->e_tag ? a->e_tag - b->e_tag : (a->e_id > b->e_id) - (a->e_id < b->e_id);
}

// Returns 0 or a negative errno. `listed_at` is 0 if `users` are to be added.
static int update(const char *parent, const struct buf *users, int64_t listed_at)
{
    struct acl old, new = {.head.a_version = POSIX_ACL_XATTR_VERSION};
    const size_t head = sizeof(old.head), entry = sizeof(old.entries[0]);
    struct stat there;
    ssize_t size = getxattr(parent, ATTRIBUTE, &old, head + sizeof(old.entries));
    if ((size < 0 && errno != ENODATA) || stat(parent, &there) < 0)
        return -errno;
    old.count = size > 0 && is_closed(&there) ? ((size_t)size - head) / entry : 0;
    int64_t changed_at = there.st_ctim.tv_sec * NS_PER_S + there.st_ctim.tv_nsec;
    bool adds = listed_at == 0 || !is_closed(&there);
    bool removes = !adds && changed_at < listed_at;

    for (size_t i = 0; !removes && i < old.count; i++)
        if (old.entries[i].e_tag == ACL_USER)
            append(&new, ACL_USER, ACL_EXECUTE, old.entries[i].e_id);
    for (size_t at = 0; at < users->size; at += sizeof(uid_t)) {
        uid_t uid;
        memcpy(&uid, users->data + at, sizeof(uid));
        if (uid == geteuid() || admits(&new, uid) || (!adds && !admits(&old, uid)))
            continue;
        if (new.count + BASE_ENTRIES == ENTRIES_MAX)
            return -E2BIG;
        append(&new, ACL_USER, ACL_EXECUTE, uid);
    }
    const unsigned none = (unsigned)ACL_UNDEFINED_ID;
    append(&new, ACL_USER_OBJ, ACL_READ | ACL_WRITE | ACL_EXECUTE, none);
    append(&new, ACL_GROUP_OBJ, 0, none);
    append(&new, ACL_MASK, ACL_EXECUTE, none);
    append(&new, ACL_OTHER, 0, none);
    qsort(new.entries, new.count, entry, compare_entries);

    if (new.count == old.count && memcmp(new.entries, old.entries, new.count * entry) == 0)
        return 0;
    return setxattr(parent, ATTRIBUTE, &new, head + new.count * entry, 0) < 0 ? -errno : 0;
}

int parent_acl_keep_only(const char *parent, const struct buf *users, int64_t listed_at,
                         struct error *err)
{
    // Each disk has its own lock, so one that hangs holds up no other.
    static pthread_mutex_t locks[LOCK_COUNT] = {[0 ... LOCK_COUNT - 1] = PTHREAD_MUTEX_INITIALIZER};
    struct stat there;
    int code = stat(parent, &there) < 0 ? -errno : 0;
    if (code == 0) {
        pthread_mutex_lock(&locks[there.st_dev % LOCK_COUNT]);
        code = update(parent, users, listed_at);
        pthread_mutex_unlock(&locks[there.st_dev % LOCK_COUNT]);
    }
    if (code == -EOPNOTSUPP)
        code = chmod(parent, 0711) < 0 ? -errno : 0;
    return code < 0 ? error_errno(err, code, "Failed to close '%s' to other users", parent) : 0;
}

int parent_acl_admit(const char *parent, const struct buf *users, struct error *err)
{
    return parent_acl_keep_only(parent, users, 0, err);
}
