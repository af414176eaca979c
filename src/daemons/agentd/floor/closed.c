// SPDX-License-Identifier: Apache-2.0

#include "agentd/floor/closed.h"

#include <errno.h>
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
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/timer.h"
#include "container/cgroup_mounts.h"

enum {
    BLOCK_SIZE = 512,
    KEY_SIZE = 32,
    SIZES_MAX = 100000,
    LARGE_SIZE = 64 << 10, // from so many bytes on, a file's deletion is noticed
    BUFFER_SIZE = 64 << 10,
    READS_MAX = 64, // enough for the kernel's whole queue, though writers go on filling it
    MOUNTINFO_SIZE_MAX = 16 << 20,
    FOLLOWED_MAX = 64, // half of the queues that Linux gives a user
};

// A mount namespace has its own copy of each mount. So a watch on those hears only its processes.
struct followed {
    long id;
    pid_t pid; // of its first process
    int fd;
    bool is_wanted; // since the last collection
};

struct known_file {
    int64_t bytes;
    struct file_handle *handle; // NULL unless it is large, and booked
    char key[KEY_SIZE];         // of the sum that has it
};

struct closed_watch {
    int fd;              // -1: the kernel has refused
    struct map sizes;    // inode, or path without fanotify -> struct known_file
    struct map followed; // key of a namespace -> struct followed
    struct followed own; // the agent's
};

struct collecting {
    const char *work_dir;
    int disk_fd;
    int64_t since;
    struct arena *arena;
    struct map sums;
    struct map spaces;          // key of a pid -> struct followed: where it has closed a file
    int64_t total[FLOOR_UNITS]; // also of the files in the work directory
    bool has_overflowed;
};

// Events have handles and not descriptors, which would keep the room of deleted files.
static int open_queue(void)
{
    return fanotify_init(FAN_CLASS_NOTIF | FAN_REPORT_FID | FAN_CLOEXEC | FAN_NONBLOCK, O_RDONLY);
}

// Watches each mount of the disk that the process has.
static void mark_mounts(int fd, long pid, const struct statx *disk)
{
    AUTO_FREE char *path = mem_printf("/proc/%ld/mountinfo", pid);
    AUTO_FREE char *device = mem_printf("%u:%u", disk->stx_dev_major, disk->stx_dev_minor);
    AUTO_FREE char *text = NULL;
    if (file_read(path, MOUNTINFO_SIZE_MAX, &text, NULL, NULL) < 0)
        return;
    for (char *rest = text, *line; (line = strsep(&rest, "\n")) != NULL;) {
        char *fields[5]; // id, parent, device, root, mount point
        for (size_t i = 0; i < ARRAY_COUNT(fields); i++)
            fields[i] = strsep(&line, " ");
        if (fields[4] == NULL || strcmp(fields[2], device) != 0)
            continue;
        mountinfo_unescape(fields[4]);
        AUTO_FREE char *point = mem_printf("/proc/%ld/root%s", pid, fields[4]);
        (void)fanotify_mark(fd, FAN_MARK_ADD | FAN_MARK_MOUNT, FAN_CLOSE_WRITE, AT_FDCWD, point);
    }
}

struct closed_watch *closed_watch_new(const char *work_dir)
{
    struct closed_watch *w = mem_zalloc(sizeof(*w));
    w->fd = open_queue();
    w->own.fd = open_queue();
    struct statx disk;
    if (statx(AT_FDCWD, work_dir, 0, 0, &disk) == 0)
        mark_mounts(w->own.fd, getpid(), &disk);
    if (w->fd < 0 || fanotify_mark(w->fd, FAN_MARK_ADD | FAN_MARK_FILESYSTEM, FAN_CLOSE_WRITE,
                                   AT_FDCWD, work_dir) < 0) {
        log_info("The agent must search for tasks' files outside its work directory. fanotify: %s",
                 strerror(errno));
        fd_close_at(&w->fd);
    }
    return w;
}

bool closed_is_watching(const struct closed_watch *w)
{
    return w->fd >= 0;
}

// Ends the watches of the namespaces that are not wanted, or of all.
static void drop_followed(struct closed_watch *w, bool drops_all)
{
    MAP_FOREACH (&w->followed, entry) {
        struct followed *one = entry->value;
        bool stays = one->is_wanted && !drops_all;
        one->is_wanted = false;
        if (stays)
            continue;
        fd_close_at(&one->fd);
        mem_free(map_remove(&w->followed, entry->key));
    }
}

static void known_file_free(struct known_file *known)
{
    if (known != NULL)
        mem_free(known->handle);
    mem_free(known);
}

static void forget_sizes(struct closed_watch *w)
{
    MAP_FOREACH (&w->sizes, entry)
        known_file_free(entry->value);
    map_free(&w->sizes);
}

void closed_watch_free(struct closed_watch *w)
{
    if (w == NULL)
        return;
    fd_close_at(&w->fd);
    fd_close_at(&w->own.fd);
    forget_sizes(w);
    drop_followed(w, true);
    map_free(&w->followed);
    mem_free(w);
}

static void add(struct map *sums, struct arena *arena, const char *key, struct closed_files more)
{
    struct closed_files *sum = map_get(sums, key);
    if (sum == NULL) {
        sum = arena_zalloc(arena, sizeof(*sum));
        map_put(sums, key, sum);
    }
    for (enum floor_unit unit = 0; unit < FLOOR_UNITS; unit++)
        sum->amount[unit] += more.amount[unit];
    if (more.folder != NULL && !text_is_equal(sum->folder, more.folder))
        sum->folder = arena_strdup(arena, more.folder);
}

static const char *write_key(enum closed_by by, long id, char key[KEY_SIZE])
{
    text_format(key, KEY_SIZE, "%d %ld", (int)by, id);
    return key;
}

// Returns 0 for the agent's own namespace.
static long find_namespace(long pid)
{
    AUTO_FREE char *path = mem_printf("/proc/%ld/ns/mnt", pid);
    struct stat space, own;
    if (stat(path, &space) < 0 || stat("/proc/self/ns/mnt", &own) < 0)
        return -1;
    return space.st_ino == own.st_ino ? 0 : (long)space.st_ino;
}

bool closed_is_at_home(long pid)
{
    return find_namespace(pid) == 0;
}

long closed_follow(struct closed_watch *w, long pid, const struct statx *disk)
{
    const long id = w->fd >= 0 ? find_namespace(pid) : 0;
    if (id <= 0)
        return 0;
    char key[KEY_SIZE];
    struct followed *one = map_get(&w->followed, write_key(CLOSED_BY_NAMESPACE, id, key));
    if (one == NULL) {
        int fd = w->followed.count < FOLLOWED_MAX ? open_queue() : -1;
        if (fd < 0)
            return 0;
        one = mem_dup(&(struct followed){.id = id, .fd = fd}, sizeof(*one));
        map_put(&w->followed, key, one);
    }
    if (one->is_wanted)
        return 0;
    one->is_wanted = true;
    one->pid = (pid_t)pid;
    mark_mounts(one->fd, pid, disk); // each time, since it may have new ones
    return id;
}

static struct file_handle *read_handle(const char *path)
{
    AUTO_FREE struct file_handle *handle = mem_alloc(sizeof(*handle) + MAX_HANDLE_SZ);
    handle->handle_bytes = MAX_HANDLE_SZ;
    int mount_id;
    return name_to_handle_at(AT_FDCWD, path, handle, &mount_id, 0) == 0 ? TAKE_PTR(handle) : NULL;
}

// Returns what the file has gained since it was last seen. `key` is NULL if no sum gets that.
static struct closed_files note_size(struct closed_watch *w, const char *path,
                                     const struct statx *file, int64_t since, const char *key)
{
    struct known_file *known = mem_zalloc(sizeof(*known));
    known->bytes = (int64_t)file->stx_blocks * BLOCK_SIZE;
    if (w->fd >= 0 && key != NULL && known->bytes >= LARGE_SIZE) {
        known->handle = read_handle(path);
        text_format(known->key, KEY_SIZE, "%s", key);
    }
    char inode[TEXT_U64_SIZE + 1] = "";
    text_write_u64(inode, file->stx_ino);
    struct known_file *former = map_put(&w->sizes, w->fd >= 0 ? inode : path, known);
    struct statx_timestamp made =
        (file->stx_mask & STATX_BTIME) != 0 ? file->stx_btime : file->stx_ctime;
    struct closed_files gain = {};
    if (former != NULL)
        gain.amount[FLOOR_BYTES] = known->bytes - former->bytes;
    else if (time_add(time_from_s(made.tv_sec), made.tv_nsec) >= since)
        gain = (struct closed_files){.amount = {known->bytes, 1}};
    known_file_free(former);
    return gain;
}

void closed_add_open(struct closed_watch *w, const char *path, const struct statx *file, long pid,
                     int64_t since, struct arena *arena, struct map *sums)
{
    char key[KEY_SIZE];
    struct closed_files gain = note_size(w, path, file, since, write_key(CLOSED_BY_PID, pid, key));
    add(sums, arena, write_key(CLOSED_BY_OPENER, pid, key), gain);
}

static void subtract_deleted(struct closed_watch *w, int disk_fd, struct arena *arena,
                             struct map *sums)
{
    MAP_FOREACH (&w->sizes, entry) {
        struct known_file *known = entry->value;
        if (known->handle == NULL)
            continue;
        AUTO_CLOSE int fd = open_by_handle_at(disk_fd, known->handle, O_PATH | O_CLOEXEC);
        struct stat file;
        if (fd >= 0 && fstat(fd, &file) == 0 && file.st_nlink > 0)
            continue;
        add(sums, arena, known->key, (struct closed_files){.amount = {-known->bytes, -1}});
        known_file_free(map_remove(&w->sizes, entry->key));
    }
}

static void take_event(struct closed_watch *w, struct collecting *c,
                       struct fanotify_event_metadata *event)
{
    if ((event->mask & FAN_Q_OVERFLOW) != 0) {
        c->has_overflowed = true;
        return;
    }
    struct fanotify_event_info_fid *info = (void *)(event + 1);
    AUTO_CLOSE int fd = open_by_handle_at(c->disk_fd, (void *)info->handle, O_PATH | O_CLOEXEC);
    AUTO_FREE char *link = mem_printf("/proc/self/fd/%d", fd);
    char path[PATH_MAX] = "", key[KEY_SIZE];
    struct statx file;
    if (statx(fd, "", AT_EMPTY_PATH, STATX_BASIC_STATS | STATX_BTIME, &file) < 0 ||
        file.stx_nlink == 0 || readlink(link, path, sizeof(path) - 1) < 0)
        return;
    const struct followed *space = map_get(&c->spaces, write_key(CLOSED_BY_PID, event->pid, key));
    if (space != NULL && space != &w->own && kill(space->pid, 0) == 0)
        write_key(CLOSED_BY_NAMESPACE, space->id, key);
    else if (event->pid <= 0 || kill(event->pid, 0) < 0)
        write_key(space == &w->own ? CLOSED_BY_UID_AT_HOME : CLOSED_BY_UID, (long)file.stx_uid,
                  key);
    bool is_inside = text_starts_with(path, c->work_dir) && path[strlen(c->work_dir)] == '/';
    struct closed_files gain = note_size(w, path, &file, c->since, is_inside ? NULL : key);
    for (enum floor_unit unit = 0; unit < FLOOR_UNITS; unit++)
        c->total[unit] += gain.amount[unit];
    gain.folder = dirname(path);
    if (!is_inside)
        add(&c->sums, c->arena, key, gain);
}

void closed_add_found(struct closed_watch *w, const char *path, const struct statx *file,
                      int64_t since, struct arena *arena, struct map *sums)
{
    char key[KEY_SIZE];
    AUTO_FREE char *folder = mem_strdup(path);
    struct closed_files gain = note_size(w, path, file, since, NULL);
    gain.folder = dirname(folder);
    add(sums, arena, write_key(CLOSED_BY_UID, (long)file->stx_uid, key), gain);
}

// Empties a queue. `space` is its namespace, or NULL for the disk's. `c` is NULL if the events are
// of no interest.
static void read_events(struct closed_watch *w, int fd, struct followed *space,
                        struct collecting *c)
{
    char key[KEY_SIZE];
    AUTO_FREE char *buffer = mem_alloc(BUFFER_SIZE);
    ssize_t size;
    for (int i = 0; i < READS_MAX && (size = read(fd, buffer, BUFFER_SIZE)) > 0; i++) {
        // The kernel aligns events to four bytes, and their struct needs eight.
        union {
            struct fanotify_event_metadata head;
            char bytes[2 * MAX_HANDLE_SZ];
        } event;
        for (ssize_t at = 0; c != NULL && at < size; at += event.head.event_len) {
            memcpy(event.bytes, buffer + at, MIN(sizeof(event), (size_t)(size - at)));
            if (space == NULL)
                take_event(w, c, &event.head);
            else
                map_put(&c->spaces, write_key(CLOSED_BY_PID, event.head.pid, key), space);
        }
    }
}

void closed_skip(struct closed_watch *watch)
{
    forget_sizes(watch);
    drop_followed(watch, true);
    read_events(watch, watch->own.fd, &watch->own, NULL);
    read_events(watch, watch->fd, NULL, NULL);
}

void closed_collect(struct closed_watch *watch, const char *work_dir, int64_t since,
                    const int64_t growth[FLOOR_UNITS], struct arena *arena, struct map *sums)
{
    AUTO_CLOSE int disk_fd = open(work_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    AUTO_ARENA struct arena *scratch = arena_new(0, 0);
    struct collecting c = {
        .work_dir = work_dir, .disk_fd = disk_fd, .since = since, .arena = scratch};
    subtract_deleted(watch, disk_fd, arena, sums); // first, since a new file may have the inode
    MAP_FOREACH (&watch->followed, entry)
        read_events(watch, ((struct followed *)entry->value)->fd, entry->value, &c);
    read_events(watch, watch->own.fd, &watch->own, &c);
    read_events(watch, watch->fd, NULL, &c);
    map_free(&c.spaces);
    drop_followed(watch, false);
    MAP_FOREACH (&c.sums, entry) {
        struct closed_files *sum = entry->value;
        for (enum floor_unit unit = 0; c.has_overflowed && unit < FLOOR_UNITS; unit++)
            if (c.total[unit] > 0 && growth[unit] > c.total[unit])
                sum->amount[unit] = (int64_t)((double)sum->amount[unit] * (double)growth[unit] /
                                              (double)c.total[unit]);
        add(sums, arena, entry->key, *sum);
    }
    map_free(&c.sums);
    if (watch->sizes.count > SIZES_MAX)
        forget_sizes(watch);
}

void closed_copy(const struct map *from, struct arena *arena, struct map *sums)
{
    MAP_FOREACH (from, entry)
        add(sums, arena, entry->key, *(const struct closed_files *)entry->value);
}

int64_t closed_total(const struct map *sums)
{
    int64_t total = 0;
    MAP_FOREACH (sums, entry)
        total += ((const struct closed_files *)entry->value)->amount[FLOOR_BYTES];
    return total;
}

const struct closed_files *closed_find(const struct map *sums, enum closed_by by, long id)
{
    char key[KEY_SIZE];
    return map_get(sums, write_key(by, id, key));
}
