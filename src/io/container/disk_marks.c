// SPDX-License-Identifier: Apache-2.0

#include "container/disk_marks.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/path.h"
#include "base/text.h"
#include "env/env.h"

enum { RECORD_NAME_MAX = 200, RECORD_SIZE_MAX = 2 * PATH_MAX };

// An operator creates this file in a disk's root to say that the disk is the right one.
#define NEW_DISK "mesos_new_disk"

// The random part is in the attribute's name. So `cp -a` onto a volume cannot overwrite the mark.
// A volume's user cannot remove the first kind; an agent without root can only set the second.
static const char *const prefixes[] = {"trusted.mesos.disk.", "user.mesos.disk."};

// ---- mount points ----

static bool is_mount_point(const char *path)
{
    AUTO_FREE char *parent = mem_printf("%s/..", path);
    struct statx own, above;
    if (statx(AT_FDCWD, path, 0, 0, &own) < 0 || statx(AT_FDCWD, parent, 0, 0, &above) < 0)
        return false;
    return (own.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0 ||
           own.stx_dev_major != above.stx_dev_major || own.stx_dev_minor != above.stx_dev_minor;
}

// Cuts off the last name of an absolute path. False: only "/" is left.
static bool go_up(char *path)
{
    char *slash = strrchr(path, '/');
    CHECK(slash != NULL);
    slash[slash == path] = '\0';
    return slash != path;
}

char *disk_mount_point(const char *path)
{
    AUTO_FREE char *existing = mem_strdup(path);
    char real[PATH_MAX];
    while (realpath(existing, real) == NULL)
        if (!go_up(existing))
            return mem_strdup("/");
    while (!is_mount_point(real) && go_up(real)) {
    }
    return mem_strdup(real);
}

bool disk_was_unmounted(const char *before, const char *now)
{
    return path_is_in_directory(before, now) && strcmp(before, now) != 0;
}

bool disk_awaits_mount(const char *path)
{
    FILE *table = setmntent("/etc/fstab", "re");
    if (table == NULL)
        return false;
    struct mntent row;
    char line[PATH_MAX], real[PATH_MAX];
    if (realpath(path, real) != NULL)
        path = real;
    bool awaits = false;
    while (!awaits && getmntent_r(table, &row, line, sizeof(line)) != NULL) {
        awaits = strlen(row.mnt_dir) > 1 && path_is_in_directory(path, row.mnt_dir) &&
                 hasmntopt(&row, "noauto") == NULL && !is_mount_point(row.mnt_dir);
    }
    endmntent(table);
    return awaits;
}

// ---- marks ----

// Returns the name of a mark that the disk has, or NULL. The caller frees it.
static char *find_mark(const char *disk)
{
    AUTO_FREE char *names = mem_alloc(XATTR_LIST_MAX);
    ssize_t size = listxattr(disk, names, XATTR_LIST_MAX);
    for (ssize_t at = 0; at < size; at += (ssize_t)strlen(names + at) + 1)
        for (size_t i = 0; i < ARRAY_COUNT(prefixes); i++)
            if (text_starts_with(names + at, prefixes[i]) && strchr(names + at, '\n') == NULL)
                return mem_strdup(names + at);
    return NULL;
}

// Stands for the mark where no attribute can be set. NULL: the disk does not exist.
static char *describe(const char *disk, const char *mount_point)
{
    struct statfs fs;
    if (statfs(disk, &fs) < 0)
        return NULL;
    char *text = mem_printf("type %lx at %s", (unsigned long)fs.f_type, mount_point);
    text[strcspn(text, "\n")] = '\0';
    return text;
}

// Returns the disk's mark, and sets one if it has none. The mark is durable before its record.
static char *make_mark(int fd, const char *disk, const char *mount_point)
{
    char *mark = find_mark(disk);
    for (size_t i = 0; mark == NULL && i < ARRAY_COUNT(prefixes); i++) {
        AUTO_FREE char *name =
            mem_printf("%s%016llx", prefixes[i], (unsigned long long)env_random_u64());
        if (fsetxattr(fd, name, "1", 1, 0) == 0 && fsync(fd) == 0)
            mark = TAKE_PTR(name);
    }
    return mark != NULL ? mark : describe(disk, mount_point);
}

// ---- one check ----

struct look {
    const char *disk;
    unsigned flags;
    char *folder, *record; // the paths of all records, and of this disk's
    char *consent;         // the path of NEW_DISK
    char *mount_point;
    // The record's two lines, in one allocation. NULL: the disk is seen for the first time.
    char *known_mark;
    const char *known_mount_point;
};

static void look_end(struct look *look)
{
    mem_free(look->folder);
    mem_free(look->record);
    mem_free(look->consent);
    mem_free(look->mount_point);
    mem_free(look->known_mark);
}

static int read_record(struct look *look, struct error *err)
{
    mem_free(TAKE_PTR(look->known_mark));
    int r = file_read(look->record, RECORD_SIZE_MAX, &look->known_mark, NULL, err);
    if (r < 0)
        return r == -ENOENT ? 0 : r;
    char *rest = look->known_mark;
    strsep(&rest, "\n");
    look->known_mount_point = rest != NULL ? rest : "";
    return 0;
}

// A full work directory must not stop the volume's tasks. The next check tries again.
static void write_record(const struct look *look, const char *mark)
{
    AUTO_FREE char *text = mem_printf("%s\n%s", mark, look->mount_point);
    struct error err;
    if (file_replace(look->record, text, strlen(text), 0600, &err) < 0)
        log_warning("Failed to record the mark of the disk at '%s': %s", look->disk, err.text);
}

static bool has_known_mark(const struct look *look)
{
    if (look->known_mark == NULL)
        return false;
    AUTO_FREE char *description = describe(look->disk, look->mount_point);
    return text_is_equal(description, look->known_mark) ||
           getxattr(look->disk, look->known_mark, NULL, 0) >= 0;
}

static bool has_consent(const struct look *look)
{
    struct stat file;
    return lstat(look->consent, &file) == 0 && (file.st_uid == 0 || file.st_uid == geteuid());
}

// Also true for a directory that does not exist.
static bool is_empty(const char *disk)
{
    DIR *dir = opendir(disk);
    if (dir == NULL)
        return errno == ENOENT;
    unsigned count = 0;
    while (count <= 2 && readdir(dir) != NULL)
        count++;
    closedir(dir);
    return count <= 2; // "." and ".."
}

// Whether a directory without the known mark may become the disk.
static bool may_take(const struct look *look)
{
    bool has_volumes = (look->flags & DISK_HAS_VOLUMES) != 0;
    if (look->known_mark != NULL) {
        // A disk without volumes may be replaced or formatted. One with a mark has other data.
        AUTO_FREE char *other = find_mark(look->disk);
        return !has_volumes && other == NULL &&
               !disk_was_unmounted(look->known_mount_point, look->mount_point);
    }
    // A disk may have volumes and no mark.
    if (has_volumes && access(look->disk, F_OK) < 0)
        return false;
    return !is_empty(look->disk) || !disk_awaits_mount(look->disk);
}

static int take(const struct look *look, struct error *err)
{
    int r = (look->flags & DISK_IS_MOUNT) != 0 ? 0 : path_make_directories(look->disk, 0755, err);
    if (r < 0)
        return r;
    AUTO_CLOSE int fd = open(look->disk, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    AUTO_FREE char *mark = fd >= 0 ? make_mark(fd, look->disk, look->mount_point) : NULL;
    if (mark == NULL)
        return error_errno(err, -errno, "Failed to open the disk at '%s'", look->disk);
    write_record(look, mark);
    if (has_consent(look)) {
        log_warning("Taking the disk at '%s' as the right one, as asked", look->disk);
        (void)unlink(look->consent);
    }
    return 0;
}

// Handles everything but a disk that is as its record says. One thread does this at a time.
static int settle(struct look *look, struct error *err)
{
    AUTO_FREE char *lock = mem_printf("%s.lock", look->record);
    (void)path_make_private_directory(look->folder, NULL);
    AUTO_CLOSE int lock_fd = open(lock, O_RDONLY | O_CREAT | O_CLOEXEC, 0600);
    while (lock_fd >= 0 && flock(lock_fd, LOCK_EX) < 0 && errno == EINTR) {
    }
    int r = read_record(look, err);
    if (r < 0)
        return r;
    if (has_consent(look) || has_known_mark(look))
        return take(look, err);
    if (access(look->disk, F_OK) < 0 && errno != ENOENT)
        return error_errno(err, -errno, "Failed to look at the disk at '%s'", look->disk);
    if (!may_take(look)) {
        return error_set(err, -ENODEV,
                         "The disk at '%s' is not mounted, or is not the disk that was there "
                         "before. Mount the right one. If it was replaced for good: touch '%s'",
                         look->disk, look->consent);
    }
    // An empty directory may be a mount point that has not got its disk yet.
    bool may_come = look->known_mark == NULL && (look->flags & DISK_IS_UNUSED) != 0 &&
                    (look->flags & DISK_IS_MOUNT) != 0 && is_empty(look->disk) &&
                    !is_mount_point(look->disk);
    return may_come ? 0 : take(look, err);
}

int disk_mark_check(const char *work_dir, const char *disk, unsigned flags, struct error *err)
{
    AUTO_BUF struct buf name = BUF_INIT;
    text_percent_encode(&name, disk);
    size_t cut = name.size > RECORD_NAME_MAX ? name.size - RECORD_NAME_MAX : 0;
    AUTO_FREE char *root = mem_strdup(disk);
    if ((flags & DISK_IS_MOUNT) == 0)
        go_up(root);
    __attribute__((cleanup(look_end))) struct look look = {
        .disk = disk,
        .flags = flags,
        .folder = mem_printf("%s/meta/disks", work_dir),
        .record = mem_printf("%s/meta/disks/%s", work_dir, name.data + cut),
        .consent = mem_printf("%s/" NEW_DISK, root),
        .mount_point = disk_mount_point(disk),
    };
    int r = read_record(&look, err);
    if (r < 0 || (has_known_mark(&look) && !has_consent(&look) &&
                  strcmp(look.known_mount_point, look.mount_point) == 0))
        return r;
    return settle(&look, err);
}

char *disk_of_volume(const char *path, bool is_mount)
{
    char *disk = mem_strdup(path);
    for (int i = 0; !is_mount && i < 3; i++) // ROOT/volumes/roles/ROLE/ID
        go_up(disk);
    return disk;
}
