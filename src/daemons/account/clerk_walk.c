// SPDX-License-Identifier: Apache-2.0
//
// Follows a path that root has named, one part at a time. Each directory is checked by its
// descriptor before a lookup in it. So the user cannot redirect root by a link or a race.

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/vfs.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "clerk.h"

enum { LINKS_MAX = 40, FOLDER_MODE = 0755 };

bool clerk_is_in_proc(int folder)
{
    struct statfs disk;
    return fstatfs(folder, &disk) == 0 && disk.f_type == PROC_SUPER_MAGIC;
}

static bool may_have_acl(int folder)
{
    AUTO_CLOSE int fd = openat(folder, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return fgetxattr(fd, "system.posix_acl_access", NULL, 0) >= 0 ||
           (errno != ENODATA && errno != EOPNOTSUPP);
}

// Whether the user may write the directory. With an ACL, the group's bits bound all named entries.
static bool may_user_write(const struct clerk_rules *rules, int folder, const struct stat *status)
{
    if ((status->st_mode & S_IWOTH) != 0)
        return true;
    if ((status->st_mode & S_IWGRP) == 0)
        return false;
    for (int i = 0; i < rules->group_count; i++)
        if (status->st_gid == rules->groups[i])
            return true;
    return may_have_acl(folder);
}

// Whether the user may have chosen what a name in the folder stands for. `entry` is NULL if the
// name is free.
static bool may_user_choose(const struct clerk_rules *rules, int folder, const struct stat *entry)
{
    struct stat status;
    if (fstat(folder, &status) < 0 || status.st_uid == rules->uid)
        return true;
    if (!may_user_write(rules, folder, &status))
        return false;
    if ((status.st_mode & S_ISVTX) == 0)
        return true;
    if (entry == NULL)
        return false;
    // As in /tmp. Anybody may have made a link there for the user.
    if (entry->st_dev == status.st_dev && entry->st_ino == status.st_ino)
        return true; // the folder itself is wanted, for names that nobody judges
    if (S_ISDIR(entry->st_mode))
        return entry->st_uid == rules->uid;
    return entry->st_uid != geteuid() || entry->st_nlink > 1;
}

struct walk {
    int folder;
    char *path;       // owns `rest`
    const char *rest; // from `folder` on
};

static void walk_end(struct walk *w)
{
    fd_close_at(&w->folder);
    mem_free(w->path);
}

static void enter(struct walk *w, int folder)
{
    fd_close_at(&w->folder);
    w->folder = folder;
}

// Takes the next part off the path. What follows a last slash is ".".
static int take_name(struct walk *w, char ret_name[NAME_MAX + 1])
{
    w->rest += strspn(w->rest, "/");
    size_t size = strcspn(w->rest, "/");
    if (size > NAME_MAX)
        return -ENAMETOOLONG;
    snprintf(ret_name, NAME_MAX + 1, "%.*s", size > 0 ? (int)size : 1, size > 0 ? w->rest : ".");
    w->rest += size;
    return 0;
}

static int follow(struct walk *w, int link)
{
    char target[PATH_MAX];
    ssize_t size = readlinkat(link, "", target, sizeof(target) - 1);
    if (size < 0)
        return -errno;
    target[size] = '\0';
    char *path = mem_printf("%s%s", target, w->rest);
    mem_free(w->path);
    w->rest = w->path = path;
    if (path[0] == '/')
        enter(w, open("/", O_PATH | O_CLOEXEC));
    return 0;
}

int clerk_walk(const struct clerk_rules *rules, const char *path, bool makes,
               char ret_name[NAME_MAX + 1])
{
    __attribute__((cleanup(walk_end))) struct walk w = {
        .folder = open(path[0] == '/' ? "/" : ".", O_PATH | O_CLOEXEC), .rest = path};
    for (int links = 0; links <= LINKS_MAX;) {
        int r = take_name(&w, ret_name);
        if (r < 0)
            return r;
        bool is_last = w.rest[0] == '\0';
        if (makes && !is_last && !may_user_choose(rules, w.folder, NULL))
            r = mkdirat(w.folder, ret_name, FOLDER_MODE) < 0 ? errno : 0;
        AUTO_CLOSE int fd = openat(w.folder, ret_name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
        struct stat entry;
        int code = fd < 0 || fstat(fd, &entry) < 0 ? errno : 0;
        if (may_user_choose(rules, w.folder, code == 0 ? &entry : NULL))
            return -CLERK_REFUSED;
        if (code != 0 && !(is_last && code == ENOENT))
            return r != 0 && code == ENOENT ? -r : -code;
        if (is_last && (code != 0 || !S_ISLNK(entry.st_mode) || clerk_is_in_proc(w.folder)))
            return TAKE_FD(w.folder);
        if (!S_ISLNK(entry.st_mode)) {
            enter(&w, TAKE_FD(fd));
            continue;
        }
        links++;
        if ((r = follow(&w, fd)) < 0)
            return r;
    }
    return -ELOOP;
}
