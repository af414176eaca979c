// SPDX-License-Identifier: Apache-2.0
//
// An upload is one file. Its modification time is when it expires. A *spare* upload, which only a
// requeue would need, is read-only, and goes early if its owner needs the room.

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/directory.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/archive/job_files.h"
#include "model/upload.h"

enum { NEW_S = 3600, SPARE_S = 24 * 3600, ACTIVE_S = 30 * 24 * 3600 };
enum { OWNER_GB_MAX = 10, OWNER_COUNT_MAX = 1000, FREE_PERCENT_MIN = 5, FREE_GB_ENOUGH = 10 };
enum { BLOCK_SIZE = 256 * 1024 };

static int set_life(int fd, time_t seconds)
{
    return futimens(fd,
                    (struct timespec[]){{.tv_nsec = UTIME_OMIT}, {.tv_sec = time(NULL) + seconds}});
}

static int copy_bytes(int in_fd, int out_fd, uint64_t size, struct error *err)
{
    AUTO_FREE char *block = mem_alloc(BLOCK_SIZE);
    while (size > 0) {
        ssize_t got = read(in_fd, block, size < BLOCK_SIZE ? (size_t)size : BLOCK_SIZE);
        if (got <= 0)
            return error_set(err, -EBADMSG, "The upload is cut off");
        for (ssize_t at = 0, put; at < got; at += put)
            if ((put = write(out_fd, block + at, (size_t)(got - at))) < 0)
                return error_errno(err, -errno, "Failed to write the upload");
        size -= (uint64_t)got;
    }
    return 0;
}

// `freed` bytes are about to be deleted.
static int check_disk(int fd, uint64_t size, uint64_t freed, struct error *err)
{
    struct statvfs fs;
    if (fstatvfs(fd, &fs) < 0)
        return error_errno(err, -errno, "Failed to measure the disk");
    uint64_t reserve = (uint64_t)fs.f_blocks * fs.f_frsize / 100 * FREE_PERCENT_MIN;
    if (reserve > (uint64_t)FREE_GB_ENOUGH << 30)
        reserve = (uint64_t)FREE_GB_ENOUGH << 30;
    if ((uint64_t)fs.f_bavail * fs.f_frsize + freed < size + reserve)
        return error_set(err, -ENOSPC, "This node's disk is too full for the upload");
    return 0;
}

struct spare {
    char name[NAME_MAX + 1];
    time_t until;
    uint64_t size, disk_size;
};

static int compare_spares(const void *a, const void *b)
{
    time_t x = ((const struct spare *)a)->until, y = ((const struct spare *)b)->until;
    return (x > y) - (x < y);
}

// Counts the owner's uploads, and appends a struct spare for each spare one, oldest first.
static void list_uploads(DIR *dir, uint64_t *ret_count, uint64_t *ret_used, struct buf *spares)
{
    struct stat there;
    *ret_count = *ret_used = 0;
    for (const struct dirent *entry; (entry = readdir(dir)) != NULL;) {
        if (!upload_is_id(entry->d_name) || fstatat(dirfd(dir), entry->d_name, &there, 0) < 0)
            continue;
        struct spare spare = {.until = there.st_mtime,
                              .size = (uint64_t)there.st_size,
                              .disk_size = (uint64_t)there.st_blocks * S_BLKSIZE};
        text_format(spare.name, sizeof(spare.name), "%s", entry->d_name);
        if ((there.st_mode & S_IWUSR) == 0)
            buf_append(spares, &spare, sizeof(spare));
        *ret_used += spare.size;
        ++*ret_count;
    }
    if (spares->size > 0)
        qsort(spares->data, spares->size / sizeof(struct spare), sizeof(struct spare),
              compare_spares);
}

// Removes the oldest spare uploads until an upload of `size` bytes fits the owner's limits. It
// removes nothing if the limits or the disk would refuse that upload all the same.
static int make_room(DIR *dir, uint64_t size, struct error *err)
{
    AUTO_BUF struct buf list = BUF_INIT;
    uint64_t count, used, freed = 0, freed_on_disk = 0;
    list_uploads(dir, &count, &used, &list);
    const struct spare *spares = (const void *)list.data;
    size_t taken = 0;
    while (count - taken >= OWNER_COUNT_MAX || used - freed + size > (uint64_t)OWNER_GB_MAX << 30) {
        if (taken == list.size / sizeof(*spares))
            return error_set(err, -EDQUOT,
                             "You have %" PRIu64 " uploads with %" PRIu64 " MB on this node. The "
                             "limits are %d and %d GB. Wait for some jobs or cancel them. A job "
                             "array needs only one upload",
                             count - taken, (used - freed) >> 20, OWNER_COUNT_MAX, OWNER_GB_MAX);
        freed += spares[taken].size;
        freed_on_disk += spares[taken++].disk_size;
    }
    int r = check_disk(dirfd(dir), size, freed_on_disk, err);
    for (size_t i = 0; r == 0 && i < taken; i++)
        if (unlinkat(dirfd(dir), spares[i].name, 0) < 0 && errno != ENOENT)
            r = error_errno(err, -errno, "Failed to remove a spare upload");
    return r;
}

// The file has its full size from the start, so that uploads which are under way count.
static int put_into(DIR *dir, const char *path, int in_fd, uint64_t size, struct error *err)
{
    (void)flock(dirfd(dir), LOCK_EX);
    int r = make_room(dir, size, err);
    if (r < 0)
        return r;
    AUTO_CLOSE int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0)
        return error_errno(err, -errno, "Failed to create the upload");
    if (fallocate(fd, 0, 0, (off_t)size) < 0 && ftruncate(fd, (off_t)size) < 0)
        r = error_errno(err, -errno, "Failed to create the upload");
    (void)flock(dirfd(dir), LOCK_UN);
    if (r == 0)
        r = copy_bytes(in_fd, fd, size, err);
    if (r == 0 && (set_life(fd, NEW_S) < 0 || fsync(fd) < 0 || fsync(dirfd(dir)) < 0))
        r = error_errno(err, -errno, "Failed to write the upload");
    if (r < 0)
        (void)unlink(path);
    return r;
}

int job_store_put(const char *path, int in_fd, uint64_t size, struct error *err)
{
    AUTO_FREE char *parent = mem_strndup(path, (size_t)(strrchr(path, '/') - path));
    int r = path_make_directories(parent, 0700, err);
    if (r < 0)
        return r;
    AUTO_DIR DIR *dir = opendir(parent);
    if (dir == NULL)
        return error_errno(err, -errno, "Failed to open '%s'", parent);
    return put_into(dir, path, in_fd, size, err);
}

static int fail_to_open(struct error *err)
{
    if (errno == ENOENT)
        return error_set(err, -ENOENT, "This node does not have the upload. Submit the job again");
    return error_errno(err, -errno, "Failed to open the upload");
}

int job_store_get(const char *path, int out_fd, struct error *err)
{
    AUTO_CLOSE int fd = open(path, O_RDONLY | O_CLOEXEC);
    struct stat there;
    if (fd < 0 || fstat(fd, &there) < 0)
        return fail_to_open(err);
    return copy_bytes(fd, out_fd, (uint64_t)there.st_size, err);
}

int job_store_keep(const char *path, const char *need, struct error *err)
{
    if (strcmp(need, "none") == 0)
        return unlink(path) < 0 && errno != ENOENT ? fail_to_open(err) : 0;
    AUTO_CLOSE int fd = open(path, O_RDONLY | O_CLOEXEC);
    bool is_spare = strcmp(need, "spare") == 0;
    if (fd < 0)
        return fail_to_open(err);
    if (set_life(fd, is_spare ? SPARE_S : ACTIVE_S) < 0 || fchmod(fd, is_spare ? 0400 : 0600) < 0 ||
        fsync(fd) < 0)
        return error_errno(err, -errno, "Failed to keep the upload");
    return 0;
}

// A file that is being written has the present time, so its last change counts too.
static bool is_garbage(const char *path)
{
    struct stat there;
    if (stat(path, &there) < 0)
        return errno == ENOENT;
    time_t now = time(NULL);
    bool is_unfinished = there.st_mtime == there.st_ctime;
    return S_ISREG(there.st_mode) && there.st_mtime + (is_unfinished ? NEW_S : 0) < now;
}

void job_store_sweep(const char *root)
{
    glob_t found;
    if (chdir(root) < 0 || glob("*/*", GLOB_NOSORT, NULL, &found) != 0)
        return;
    for (size_t i = 0; i < found.gl_pathc; i++)
        if (is_garbage(found.gl_pathv[i]))
            (void)unlink(found.gl_pathv[i]);
    globfree(&found);
}
