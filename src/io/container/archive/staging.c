// SPDX-License-Identifier: Apache-2.0

#include "container/archive/staging.h"

#include <archive.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <poll.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/check.h"
#include "base/fd.h"
#include "base/mem.h"

// A reflink needs whole blocks of the file system, and none has larger ones than STEP.
enum { STEP = 64 * 1024, WATCH_INTERVAL_MS = 200 };
#define RESERVE_MAX (INT64_C(20) << 30)

// ---- room ----

static int64_t find_free(const struct staging *s)
{
    struct statvfs fs;
    return fstatvfs(s->fd, &fs) < 0 ? 0 : (int64_t)(fs.f_bavail * fs.f_frsize);
}

bool staging_has_room(const struct staging *s, int64_t bytes)
{
    return !s->is_dropped && find_free(s) - bytes > s->limit;
}

static void drop(struct staging *s)
{
    s->is_dropped = true;
    if (ftruncate(s->fd, 0) < 0)
        errno = 0; // there is no such file
}

static void *watch(void *ctx)
{
    struct staging *s = ctx;
    struct stat there;
    while (poll(&(struct pollfd){.fd = s->stop_fd, .events = POLLIN}, 1, WATCH_INTERVAL_MS) <= 0)
        if (find_free(s) < s->floor && fstat(s->fd, &there) == 0 && there.st_blocks > 0)
            drop(s);
    return NULL;
}

void staging_begin(struct staging *s, int fd)
{
    *s = (struct staging){.fd = fd, .blocks = mem_alloc((size_t)2 * STEP)};
    struct statvfs fs;
    int64_t size = fstatvfs(fd, &fs) < 0 ? 0 : (int64_t)(fs.f_blocks * fs.f_frsize);
    int64_t floor = MIN(size / 20, RESERVE_MAX); // the agent's reserve
    // Tasks go on writing. Above that, they get a tenth of the disk, or half of the room if that is
    // less.
    int64_t margin = MIN(size / 10, MAX(find_free(s) - floor, 0) / 2);
    s->limit = floor + margin;
    s->floor = floor + margin / 2;
    s->stop_fd = eventfd(0, EFD_CLOEXEC);
    CHECK(s->stop_fd >= 0 && pthread_create(&s->thread, NULL, watch, s) == 0);
}

void staging_end(struct staging *s)
{
    CHECK(eventfd_write(s->stop_fd, 1) == 0 && pthread_join(s->thread, NULL) == 0);
    close(s->stop_fd);
    fd_close_at(&s->fd);
    mem_free(s->blocks);
}

// ---- ranges ----

void staging_release(struct staging *s, struct staged *range)
{
    if (range->capacity > 0 && !range->is_blank)
        (void)fallocate(s->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, range->offset,
                        range->capacity);
    *range = (struct staged){0};
}

// Gives a file that has outgrown its range a new one. False if the staging file cannot be so long.
static bool reserve(struct staging *s, struct staged *range, off_t size)
{
    if (size <= range->capacity)
        return true;
    staging_release(s, range);
    off_t offset = size < STEP ? s->end : roundup(s->end, STEP);
    if (size > INT64_MAX / 4 - offset || ftruncate(s->fd, offset + size + size / 8) < 0)
        return false;
    *range = (struct staged){offset, size + size / 8, .is_blank = true};
    s->end = offset + range->capacity;
    return true;
}

// ---- copies ----

static int copy_extent(struct staging *s, const struct staged *range, int fd, off_t at, off_t end)
{
    char *now = s->blocks, *former = s->blocks + STEP;
    for (ssize_t size; at < end && !s->is_dropped; at += size) {
        if ((size = pread(fd, now, (size_t)MIN(end - at, STEP), at)) <= 0)
            return size < 0 ? -errno : 0; // a task has truncated it, and the next pass sees that
        off_t place = range->offset + at;
        if (!range->is_blank && pread(s->fd, former, (size_t)size, place) == size &&
            memcmp(now, former, (size_t)size) == 0)
            continue;
        s->writes += !range->is_blank;
        if (!staging_has_room(s, size) || pwrite(s->fd, now, (size_t)size, place) != size)
            drop(s);
    }
    return 0;
}

bool staging_clone(struct staging *s, struct staged *range, int fd, struct archive_entry *entry)
{
    off_t size = archive_entry_size(entry), whole = size - size % STEP;
    if (whole == 0 || !staging_has_room(s, 0) || !reserve(s, range, size))
        return false;
    const struct file_clone_range clone = {
        .src_fd = fd, .src_length = (uint64_t)whole, .dest_offset = (uint64_t)range->offset};
    if (ioctl(s->fd, FICLONERANGE, &clone) < 0)
        return false;
    range->is_blank = false;
    return copy_extent(s, range, fd, whole, size) == 0;
}

int staging_copy(struct staging *s, struct staged *range, int fd, struct archive_entry *entry)
{
    la_int64_t start, length, size = archive_entry_size(entry);
    bool is_sparse = archive_entry_sparse_reset(entry) > 0;
    if (size == 0 || s->is_dropped)
        return 0;
    if (!reserve(s, range, size) || (range->is_blank && !is_sparse && !staging_has_room(s, size))) {
        drop(s);
        return 0;
    }
    int r = is_sparse ? 0 : copy_extent(s, range, fd, 0, size);
    while (r == 0 && archive_entry_sparse_next(entry, &start, &length) == ARCHIVE_OK)
        r = copy_extent(s, range, fd, start, start + length);
    range->is_blank = false;
    return r;
}
