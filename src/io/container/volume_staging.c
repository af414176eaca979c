// SPDX-License-Identifier: Apache-2.0
//
// The owner of a volume can rename whatever is at its top. So this file works by descriptors.

#include "container/volume_staging.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"

#define DIRECTORY (O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)

bool volume_is_mount_point(const struct volume_place *place)
{
    struct statx there;
    if (place->is_mount)
        return true;
    return statx(AT_FDCWD, place->path, AT_SYMLINK_NOFOLLOW, STATX_TYPE, &there) == 0 &&
           ((there.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0 || S_ISLNK(there.stx_mode));
}

static int parent_of(const struct volume_staging *s)
{
    return s->is_inside ? s->data_fd : s->record_fd;
}

static const char *name_of(const struct volume_staging *s)
{
    return s->is_inside ? VOLUME_STAGING_INSIDE : "staging";
}

// Returns -1 unless the directory exists and is the agent's.
static int open_staging(const struct volume_staging *s)
{
    AUTO_CLOSE int fd = openat(parent_of(s), name_of(s), DIRECTORY);
    struct stat there;
    if (fd < 0 || fstat(fd, &there) < 0)
        return -1;
    errno = EEXIST;
    return there.st_uid == geteuid() && (there.st_mode & 077) == 0 ? TAKE_FD(fd) : -1;
}

static void init(const struct volume_place *place, struct volume_staging *s)
{
    *s = (struct volume_staging){place, volume_is_mount_point(place), -1, -1, -1, -1, -1};
}

static int lock(struct volume_staging *s, int how, struct error *err)
{
    int r = volume_record_open(s->place, &s->record_fd, err);
    if (r < 0)
        return r;
    s->lock_fd = openat(s->record_fd, "lock", O_RDONLY | O_CREAT | O_CLOEXEC, 0600);
    if (s->lock_fd < 0)
        return error_errno(err, -errno, "Failed to lock the volume at '%s'", s->place->path);
    if (flock(s->lock_fd, how) < 0)
        return error_set(err, -EBUSY, "An earlier import or copy is still ending. Try again");
    s->data_fd = open(s->place->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (s->data_fd < 0)
        return error_errno(err, -errno, "Failed to open '%s'", s->place->path);
    s->staging_fd = open_staging(s);
    return 0;
}

static void unlock(struct volume_staging *s)
{
    int *fds[] = {&s->new_fd, &s->staging_fd, &s->data_fd, &s->record_fd, &s->lock_fd};
    for (size_t i = 0; i < ARRAY_COUNT(fds); i++) {
        fd_close_at(fds[i]);
        *fds[i] = -1;
    }
}

// ---- a volume that is a mount point ----

static bool has(const struct volume_staging *s, const char *name)
{
    return faccessat(s->staging_fd, name, F_OK, 0) == 0;
}

static int move_entries(int from_fd, int to_fd)
{
    int fd = openat(from_fd, ".", DIRECTORY);
    DIR *dir = fd < 0 ? NULL : fdopendir(fd);
    if (dir == NULL)
        return -errno;
    int r = 0;
    for (const struct dirent *entry; r == 0 && (entry = readdir(dir)) != NULL;)
        if (!volume_is_foreign_name(entry->d_name) &&
            renameat(from_fd, entry->d_name, to_fd, entry->d_name) < 0)
            r = -errno;
    closedir(dir);
    return r == 0 && (fsync(to_fd) < 0 || fsync(from_fd) < 0) ? -errno : r;
}

static int advance(const struct volume_staging *s, const char *from, const char *to)
{
    return renameat(s->staging_fd, from, s->staging_fd, to) < 0 || fsync(s->staging_fd) < 0 ? -errno
                                                                                            : 0;
}

static int move_old_out(const struct volume_staging *s)
{
    AUTO_CLOSE int fd = openat(s->staging_fd, "old", DIRECTORY);
    int r = fd < 0 ? -errno : move_entries(s->data_fd, fd);
    return r < 0 ? r : advance(s, "ready", "moving");
}

static int move_new_in(const struct volume_staging *s)
{
    AUTO_CLOSE int fd = openat(s->staging_fd, "moving", DIRECTORY);
    struct stat top;
    if (fd < 0 || fstat(fd, &top) < 0)
        return -errno;
    if (geteuid() == 0 && fchown(s->data_fd, top.st_uid, top.st_gid) < 0)
        return -errno;
    int r = fchmod(s->data_fd, top.st_mode & 07777) < 0 ? -errno : move_entries(fd, s->data_fd);
    return r < 0 ? r : advance(s, "moving", "new");
}

static int roll_forward(const struct volume_staging *s, struct error *err)
{
    int r = has(s, "ready") ? move_old_out(s) : 0;
    if (r == 0 && has(s, "moving"))
        r = move_new_in(s);
    return r < 0 ? error_errno(err, r, "Failed to move the new content into '%s'", s->place->path)
                 : 0;
}

// ---- any volume ----

static void discard(struct volume_staging *s)
{
    if (s->staging_fd < 0 || has(s, "ready") || has(s, "moving"))
        return;
    static const char *const names[] = {"new", "old"};
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        AUTO_FREE char *path = mem_printf("/proc/self/fd/%d/%s", s->staging_fd, names[i]);
        (void)path_remove_tree(path, NULL); // the next import or start tries again
    }
    (void)unlinkat(parent_of(s), name_of(s), AT_REMOVEDIR);
    close(TAKE_FD(s->staging_fd));
}

int volume_staging_begin(const struct volume_place *place, struct volume_staging *s,
                         struct error *err)
{
    init(place, s);
    int r = lock(s, LOCK_EX | LOCK_NB, err);
    if (r < 0 || (r = roll_forward(s, err)) < 0)
        return r;
    discard(s);
    struct stat top;
    if (mkdirat(parent_of(s), name_of(s), 0700) < 0 || (s->staging_fd = open_staging(s)) < 0)
        return error_errno(err, -errno, "Failed to create '%s' for '%s'", name_of(s), place->path);
    if (mkdirat(s->staging_fd, "old", 0700) < 0 || mkdirat(s->staging_fd, "new", 0700) < 0 ||
        (s->new_fd = openat(s->staging_fd, "new", DIRECTORY)) < 0)
        return error_errno(err, -errno, "Failed to create a directory in '%s' for '%s'", name_of(s),
                           place->path);
    if (fstat(s->data_fd, &top) < 0 ||
        (geteuid() == 0 && fchown(s->new_fd, top.st_uid, top.st_gid) < 0) ||
        fchmod(s->new_fd, (top.st_mode & 07777) | 0700) < 0)
        return error_errno(err, -errno, "Failed to copy the owner and mode of '%s'", place->path);
    return 0;
}

int volume_staging_commit(struct volume_staging *s, struct error *err)
{
    const char *path = s->place->path;
    if (syncfs(s->new_fd) < 0)
        return error_errno(err, -errno, "Failed to sync the new content of '%s'", path);
    if (s->is_inside) {
        int r = advance(s, "new", "ready");
        return r < 0 ? error_errno(err, r, "Failed to replace '%s'", path) : roll_forward(s, err);
    }
    // Some file systems cannot exchange. There only an empty directory can be replaced.
    if (renameat2(s->staging_fd, "new", AT_FDCWD, path, RENAME_EXCHANGE) < 0 &&
        (errno != EINVAL || renameat(s->staging_fd, "new", AT_FDCWD, path) < 0))
        return error_errno(err, -errno, "Failed to replace '%s'", path);
    AUTO_CLOSE int parent_fd = openat(s->new_fd, "..", DIRECTORY);
    if (parent_fd < 0 || fsync(parent_fd) < 0 || fsync(s->staging_fd) < 0)
        return error_errno(err, -errno, "Failed to sync '%s'", path);
    return 0;
}

void volume_staging_end(struct volume_staging *s)
{
    discard(s);
    unlock(s);
}

static bool exists_below(const char *directory, const char *name)
{
    AUTO_FREE char *path = mem_printf("%s/%s", directory, name);
    return access(path, F_OK) == 0;
}

int volume_staging_finish(const struct volume_place *place, struct error *err)
{
    struct volume_staging s;
    init(place, &s);
    if (!s.is_inside || (!exists_below(place->path, VOLUME_STAGING_INSIDE "/ready") &&
                         !exists_below(place->path, VOLUME_STAGING_INSIDE "/moving")))
        return 0;
    int r = lock(&s, LOCK_EX, err);
    if (r == 0)
        r = roll_forward(&s, err);
    volume_staging_end(&s);
    return r;
}

void volume_staging_sweep(const struct volume_place *place)
{
    struct volume_staging s;
    init(place, &s);
    AUTO_FREE char *record = volume_record_path(place);
    if (!exists_below(s.is_inside ? place->path : record, name_of(&s)))
        return;
    if (lock(&s, LOCK_EX | LOCK_NB, NULL) == 0)
        (void)roll_forward(&s, NULL); // a launch reports the failure
    volume_staging_end(&s);
}
