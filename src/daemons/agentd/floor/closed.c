// SPDX-License-Identifier: Apache-2.0

#include "agentd/floor/closed.h"

#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <signal.h>
#include <string.h>
#include <sys/fanotify.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/timer.h"

enum {
    BLOCK_SIZE = 512,
    KEY_SIZE = 32,
    BUFFER_SIZE = 64 << 10,
    READS_MAX = 64, // enough for the kernel's whole queue, though writers go on filling it
};

struct collecting {
    const char *work_dir;
    int disk_fd;
    int64_t since;
    struct arena *arena;
    struct map sums;
    struct map seen; // inodes, as keys
    int64_t total;
    bool has_overflowed;
};

// Events have handles and not descriptors, which would keep the room of deleted files.
int closed_watch(const char *work_dir)
{
    int fd = fanotify_init(FAN_CLASS_NOTIF | FAN_REPORT_FID | FAN_CLOEXEC | FAN_NONBLOCK, O_RDONLY);
    if (fanotify_mark(fd, FAN_MARK_ADD | FAN_MARK_FILESYSTEM, FAN_CLOSE_WRITE, AT_FDCWD, work_dir) <
        0)
        fd_close_at(&fd);
    return fd;
}

static void add(struct map *sums, struct arena *arena, const char *key, struct closed_files more)
{
    struct closed_files *sum = map_get(sums, key);
    if (sum == NULL) {
        sum = arena_zalloc(arena, sizeof(*sum));
        map_put(sums, key, sum);
    }
    sum->bytes += more.bytes;
    if (!text_is_equal(sum->folder, more.folder))
        sum->folder = arena_strdup(arena, more.folder);
}

static const char *write_key(enum closed_by by, long id, char key[KEY_SIZE])
{
    text_format(key, KEY_SIZE, "%s %ld", by == CLOSED_BY_PID ? "pid" : "uid", id);
    return key;
}

static void take_event(struct collecting *c, struct fanotify_event_metadata *event)
{
    if ((event->mask & FAN_Q_OVERFLOW) != 0) {
        c->has_overflowed = true;
        return;
    }
    struct fanotify_event_info_fid *info = (void *)(event + 1);
    AUTO_CLOSE int fd = open_by_handle_at(c->disk_fd, (void *)info->handle, O_PATH | O_CLOEXEC);
    AUTO_FREE char *link = mem_printf("/proc/self/fd/%d", fd);
    char path[PATH_MAX] = "", key[KEY_SIZE] = "";
    struct stat file;
    if (fstat(fd, &file) < 0 || file.st_nlink == 0 || readlink(link, path, sizeof(path) - 1) < 0)
        return;
    text_write_u64(key, file.st_ino);
    if (time_add(time_from_s(file.st_ctim.tv_sec), file.st_ctim.tv_nsec) < c->since ||
        (text_starts_with(path, c->work_dir) && path[strlen(c->work_dir)] == '/') ||
        map_put(&c->seen, key, c) != NULL)
        return;
    bool runs = event->pid > 0 && kill(event->pid, 0) == 0;
    write_key(runs ? CLOSED_BY_PID : CLOSED_BY_UID, runs ? event->pid : (long)file.st_uid, key);
    add(&c->sums, c->arena, key, (struct closed_files){file.st_blocks * BLOCK_SIZE, dirname(path)});
    c->total += file.st_blocks * BLOCK_SIZE;
}

// Empties the queue. `c` is NULL if the events are of no interest.
static void read_events(int watch, struct collecting *c)
{
    AUTO_FREE char *buffer = mem_alloc(BUFFER_SIZE);
    ssize_t size;
    for (int i = 0; i < READS_MAX && (size = read(watch, buffer, BUFFER_SIZE)) > 0; i++) {
        // The kernel aligns events to four bytes, and their struct needs eight.
        union {
            struct fanotify_event_metadata head;
            char bytes[2 * MAX_HANDLE_SZ];
        } event;
        for (ssize_t at = 0; c != NULL && at < size; at += event.head.event_len) {
            memcpy(event.bytes, buffer + at, MIN(sizeof(event), (size_t)(size - at)));
            take_event(c, &event.head);
        }
    }
}

void closed_skip(int watch)
{
    read_events(watch, NULL);
}

void closed_collect(int watch, const char *work_dir, int64_t since, int64_t growth,
                    struct arena *arena, struct map *sums)
{
    AUTO_CLOSE int disk_fd = open(work_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    AUTO_ARENA struct arena *scratch = arena_new(0, 0);
    struct collecting c = {
        .work_dir = work_dir, .disk_fd = disk_fd, .since = since, .arena = scratch};
    read_events(watch, &c);
    double scale = c.has_overflowed && c.total > 0 ? MAX((double)growth / (double)c.total, 1) : 1;
    MAP_FOREACH (&c.sums, entry) {
        const struct closed_files *sum = entry->value;
        add(sums, arena, entry->key,
            (struct closed_files){(int64_t)((double)sum->bytes * scale), sum->folder});
    }
    map_free(&c.sums);
    map_free(&c.seen);
}

void closed_copy(const struct map *from, struct arena *arena, struct map *sums)
{
    MAP_FOREACH (from, entry)
        add(sums, arena, entry->key, *(const struct closed_files *)entry->value);
}

const struct closed_files *closed_find(const struct map *sums, enum closed_by by, long id)
{
    char key[KEY_SIZE];
    return map_get(sums, write_key(by, id, key));
}
