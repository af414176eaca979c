// SPDX-License-Identifier: Apache-2.0
//
// An executor's sandbox, layers and deleted files are its own for certain, and their growth is the
// difference between two measurements. Other files can have other writers. So they count as growth
// only if they have changed, and only up to what its processes have written meanwhile.
//
// A file that is open names its writer. A closed one counts by what is known of it (closed.h):
//
//   its writer's mount namespace or pid   for that executor
//   only its owner                        for each of her executors that is not followed, and
//                                         that has the writer's kind of namespace; only in bytes
//
// An executor is followed if it has a volume or writes much, since the second row could wrong it.
// Once less than the reserve is free, the *last resort* adds what else an executor may have
// written: its owner's files from namespaces that nobody followed, and what no search has found.
// That is growth only when it has taken a third of the reserve, so surer rules act first.

#include "agentd/floor/measure.h"

#include <dirent.h>
#include <fcntl.h>
#include <glob.h>
#include <libgen.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>

#include "agentd/floor/holders.h"
#include "agentd/floor/results.h"
#include "agentd/volumes/volumes.h"
#include "api/checkup.h"
#include "base/codes.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/docker/places.h"
#include "model/task_state.h"

#define LOOK_FLAGS (AT_NO_AUTOMOUNT | AT_STATX_DONT_SYNC) // so that no file server is asked
#define RECENT_NS (3600 * NS_PER_S) // without a baseline, files changed since then are growth
#define TICK_NS (10 * NS_PER_MS)    // files' times lag by this much
#define SEARCH_NS (2 * NS_PER_S)    // for the first task of a measurement; less for the others
#define LOOK_MASK (STATX_BASIC_STATS | STATX_BTIME)

enum {
    DEPTH_MAX = 256, // of directories, and of processes
    PROC_FILE_SIZE_MAX = 1 << 20,
    BLOCK_SIZE = 512,
    CLOSED_RESERVES = 3, // closed files count from so many reserves above the floor
};

struct volume_files {
    int64_t size;
    bool is_exported; // live
    int64_t now[FLOOR_UNITS], before[FLOOR_UNITS];
    int64_t grown[FLOOR_UNITS]; // what it may keep of its use, whatever its size
    struct buf users;           // struct executor_files *
};

// ---- directories ----

struct tally {
    const struct statx *top; // only its file system counts, and it is left out itself
    int64_t since;           // wall clock
    int64_t deadline;        // monotonic; 0: none
    bool is_too_deep;        // some directories were left out
    int64_t amount[FLOOR_UNITS];
    int64_t changed[FLOOR_UNITS]; // in the files that have changed since then
    struct measurement *finder;   // gets those as closed files, unless it is NULL
    measure_visit_fn *visit;      // may be NULL
    void *ctx;
    struct buf path; // of the file; only for `finder`
};

static bool is_on_disk(const struct statx *top, const struct statx *file)
{
    return file->stx_dev_major == top->stx_dev_major && file->stx_dev_minor == top->stx_dev_minor;
}

static bool is_since(struct statx_timestamp time, int64_t since)
{
    return time_add(time_from_s(time.tv_sec), time.tv_nsec) >= since;
}

// Each hard link of a file gets its share of the bytes.
static int64_t bytes_of(const struct statx *file)
{
    uint64_t links = S_ISDIR(file->stx_mode) || file->stx_nlink == 0 ? 1 : file->stx_nlink;
    return (int64_t)(file->stx_blocks * BLOCK_SIZE / links);
}

static DIR *open_directory(int at, const char *name)
{
    int fd = openat(at, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    DIR *stream = fd >= 0 ? fdopendir(fd) : NULL;
    if (stream == NULL)
        fd_close_at(&fd);
    return stream;
}

static bool is_dots(const char *name)
{
    return strcmp(name, ".") == 0 || strcmp(name, "..") == 0;
}

int64_t measure_read_clock(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * NS_PER_S + now.tv_nsec;
}

static bool is_late(const struct tally *t)
{
    return t->deadline != 0 && measure_read_clock() > t->deadline;
}

// A file that a task has open is counted already.
static void add_found(const struct tally *t, const struct statx *file)
{
    struct measurement *m = t->finder;
    char inode[TEXT_U64_SIZE + 1] = "";
    text_write_u64(inode, file->stx_ino);
    if (!map_has(&m->seen, inode))
        closed_add_found(m->watch, t->path.data, file, t->since, m->arena, &m->closed);
}

// Follows no link, and enters no mount. So a volume does not count in its sandbox again.
static void walk(struct tally *t, int at, const char *name, int depth)
{
    struct statx file;
    if (statx(at, name, LOOK_FLAGS | AT_SYMLINK_NOFOLLOW, LOOK_MASK, &file) < 0 ||
        !is_on_disk(t->top, &file))
        return;
    if (depth > 0 &&
        ((file.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0 || file.stx_ino == t->top->stx_ino))
        return;
    t->amount[FLOOR_FILES]++;
    t->amount[FLOOR_BYTES] += bytes_of(&file);
    if (is_since(file.stx_ctime, t->since)) {
        t->changed[FLOOR_FILES]++;
        t->changed[FLOOR_BYTES] += bytes_of(&file);
        if (t->finder != NULL && S_ISREG(file.stx_mode))
            add_found(t, &file);
    }
    if (t->visit != NULL && S_ISREG(file.stx_mode))
        t->visit(t->ctx, at, name, &file);
    t->is_too_deep |= S_ISDIR(file.stx_mode) && depth == DEPTH_MAX;
    DIR *stream = S_ISDIR(file.stx_mode) && depth < DEPTH_MAX ? open_directory(at, name) : NULL;
    if (stream == NULL)
        return;
    const size_t size = t->path.size;
    for (const struct dirent *entry; !is_late(t) && (entry = readdir(stream)) != NULL;) {
        if (is_dots(entry->d_name))
            continue;
        if (t->finder != NULL) {
            t->path.size = size;
            buf_printf(&t->path, "/%s", entry->d_name);
        }
        walk(t, dirfd(stream), entry->d_name, depth + 1);
    }
    closedir(stream);
}

int64_t measure_directory(const char *path, enum floor_unit unit, int64_t deadline)
{
    struct statx top;
    struct tally t = {.top = &top, .deadline = deadline};
    if (statx(AT_FDCWD, path, LOOK_FLAGS | AT_SYMLINK_NOFOLLOW, LOOK_MASK, &top) == 0)
        walk(&t, AT_FDCWD, path, 0);
    return is_late(&t) ? -1 : t.amount[unit];
}

void measure_each_file(const char *path, measure_visit_fn *visit, void *ctx)
{
    struct statx top;
    struct tally t = {.top = &top, .visit = visit, .ctx = ctx};
    if (statx(AT_FDCWD, path, LOOK_FLAGS | AT_SYMLINK_NOFOLLOW, LOOK_MASK, &top) == 0)
        walk(&t, AT_FDCWD, path, 0);
}

static void note_place(struct measurement *m, struct executor_files *e, const char *path,
                       const int64_t amount[FLOOR_UNITS])
{
    for (enum floor_unit unit = 0; unit < FLOOR_UNITS; unit++) {
        if (amount[unit] > e->largest[unit]) {
            e->largest[unit] = amount[unit];
            e->path[unit] = arena_strdup(m->arena, path);
        }
    }
}

// Adds its files to `now`. Without a baseline, it adds those that are not recent to `before`.
static void add_directory(struct measurement *m, struct executor_files *e, const char *path,
                          int64_t now[FLOOR_UNITS], int64_t before[FLOOR_UNITS])
{
    struct tally t = {.top = &m->top, .since = m->baseline_time - RECENT_NS};
    walk(&t, AT_FDCWD, path, 0);
    for (enum floor_unit unit = 0; unit < FLOOR_UNITS; unit++) {
        now[unit] += t.amount[unit];
        before[unit] += m->has_baseline ? 0 : t.amount[unit] - t.changed[unit];
    }
    if (e != NULL)
        note_place(m, e, path, t.amount);
}

// ---- processes ----

// What an executor's processes show of its files outside the work directory.
struct search {
    struct measurement *m;
    struct executor_files *e;
    int64_t created, changed;    // bytes in its open files: the growth of new ones; changed ones
    int64_t closed[FLOOR_UNITS]; // in files that it has closed
    const char *folder;          // of one of those
    int64_t doubted;             // bytes of that, by the last resort
    long first_pid;              // stands for the executor
    struct buf pids;             // long: all of its processes
    bool is_at_home; // one of them, other than a container's first, has the agent's mounts
};

// A process with mounts of its own, as in an image, has other names for the sandbox's files.
static bool is_outside(const struct measurement *m, const char *path, const struct statx *file)
{
    size_t size = strlen(m->work_dir);
    struct statx named;
    if (text_starts_with(path, m->work_dir) && (path[size] == '/' || path[size] == '\0'))
        return false;
    return statx(AT_FDCWD, path, LOOK_FLAGS, LOOK_MASK, &named) == 0 &&
           is_on_disk(&m->top, &named) && named.stx_ino == file->stx_ino;
}

// `fds` is /proc/PID/fd. A file under the work directory has been counted, unless it is deleted.
static void add_open_file(struct search *s, int fds, const char *name)
{
    struct measurement *m = s->m;
    struct stat link;
    struct statx file;
    if (fstatat(fds, name, &link, AT_SYMLINK_NOFOLLOW) < 0 || (link.st_mode & S_IWUSR) == 0 ||
        statx(fds, name, LOOK_FLAGS, LOOK_MASK, &file) < 0)
        return;
    char path[PATH_MAX] = "", inode[TEXT_U64_SIZE + 1] = "";
    if (!S_ISREG(file.stx_mode) || !is_on_disk(&m->top, &file) ||
        readlinkat(fds, name, path, sizeof(path) - 1) < 0)
        return;
    text_write_u64(inode, file.stx_ino);
    if ((file.stx_nlink > 0 && !is_outside(m, path, &file)) || map_put(&m->seen, inode, m) != NULL)
        return;
    int64_t bytes = bytes_of(&file);
    note_place(m, s->e, path, (int64_t[]){bytes, 1});
    if (file.stx_nlink == 0) {
        s->e->now.transient[FLOOR_BYTES] += bytes;
        s->e->now.transient[FLOOR_FILES]++;
        return;
    }
    s->e->outside[FLOOR_BYTES] += bytes;
    if ((file.stx_mask & STATX_BTIME) == 0 || !is_since(file.stx_btime, s->e->created_since)) {
        s->changed += is_since(file.stx_ctime, m->baseline_time) ? bytes : 0;
        return;
    }
    s->e->now.created += bytes;
    if (m->watch != NULL)
        closed_add_open(m->watch, path, &file, s->first_pid, m->baseline_time, m->arena,
                        &m->closed);
}

static void add_closed(struct search *s, enum closed_by by, long id)
{
    const struct closed_files *files = closed_find(&s->m->closed, by, id);
    if (files == NULL)
        return;
    s->closed[FLOOR_BYTES] += files->amount[FLOOR_BYTES];
    if (by == CLOSED_BY_NAMESPACE || by == CLOSED_BY_PID)
        s->closed[FLOOR_FILES] += files->amount[FLOOR_FILES];
    if (files->folder != NULL)
        s->folder = files->folder;
}

// Includes the children that it has reaped. `wchar` also counts pipes, but tmpfs has nothing else.
static int64_t read_written(const struct measurement *m, long pid)
{
    AUTO_FREE char *path = mem_printf("/proc/%ld/io", pid);
    AUTO_FREE char *text = NULL;
    size_t size;
    if (file_read(path, PROC_FILE_SIZE_MAX, &text, &size, NULL) < 0)
        return 0;
    const char *key = m->is_in_memory ? "\nwchar:" : "\nwrite_bytes:", *line = strstr(text, key);
    return line != NULL ? strtoll(line + strlen(key), NULL, 10) : 0;
}

static void add_process(struct search *s, long pid, int depth)
{
    AUTO_FREE char *fds = mem_printf("/proc/%ld/fd", pid);
    DIR *stream = open_directory(AT_FDCWD, fds);
    if (stream == NULL)
        return;
    for (const struct dirent *entry; (entry = readdir(stream)) != NULL;)
        if (!is_dots(entry->d_name))
            add_open_file(s, dirfd(stream), entry->d_name);
    closedir(stream);
    s->e->now.written += read_written(s->m, pid);
    add_closed(s, CLOSED_BY_PID, pid);
    buf_append(&s->pids, &pid, sizeof(pid));
    s->is_at_home = s->is_at_home || (depth > 0 && closed_is_at_home(pid));
    AUTO_FREE char *pattern = mem_printf("/proc/%ld/task/*/children", pid);
    glob_t threads;
    if (depth >= DEPTH_MAX || glob(pattern, GLOB_NOSORT, NULL, &threads) != 0)
        return;
    for (size_t i = 0; i < threads.gl_pathc; i++) {
        AUTO_FREE char *children = NULL;
        size_t size;
        if (file_read(threads.gl_pathv[i], PROC_FILE_SIZE_MAX, &children, &size, NULL) < 0)
            continue;
        char *at = children;
        for (long child; (child = strtol(at, &at, 10)) > 0;)
            add_process(s, child, depth + 1);
    }
    globfree(&threads);
}

static void search_engine_volume(struct search *s, const char *path)
{
    struct tally t = {.top = &s->m->top, .since = s->m->baseline_time};
    walk(&t, AT_FDCWD, path, 0);
    if (t.changed[FLOOR_BYTES] <= s->changed + s->created)
        return;
    s->changed = t.changed[FLOOR_BYTES] - s->created;
    s->e->outside[FLOOR_BYTES] = MAX(s->e->outside[FLOOR_BYTES], t.amount[FLOOR_BYTES]);
    note_place(s->m, s->e, path, (int64_t[]){t.amount[FLOOR_BYTES], 0});
}

// Returns whether it has left something out.
static bool search_directory(struct measurement *m, const char *path)
{
    struct statx top;
    if (statx(AT_FDCWD, path, LOOK_FLAGS, LOOK_MASK, &top) < 0 || !is_outside(m, path, &top))
        return false;
    struct tally t = {.top = &m->top,
                      .since = m->baseline_time - TICK_NS,
                      .deadline = m->search_until,
                      .finder = m};
    buf_puts(&t.path, strcmp(path, "/") != 0 ? path : "");
    walk(&t, AT_FDCWD, path, 0);
    buf_free(&t.path);
    return t.is_too_deep || is_late(&t);
}

// Finds closed files without fanotify. The likely places come first, since the time is limited.
static void search_closed(struct search *s)
{
    struct measurement *m = s->m;
    const bool is_first = m->search_until == 0;
    m->search_until = measure_read_clock() + (is_first ? SEARCH_NS : SEARCH_NS / 20);
    [[gnu::cleanup(map_free)]] struct map searched = MAP_INIT; // current directories
    const long *pids = (const void *)s->pids.data;
    for (size_t i = 0; i < s->pids.size / sizeof(*pids); i++) {
        AUTO_FREE char *link = mem_printf("/proc/%ld/cwd", pids[i]);
        char path[PATH_MAX] = "";
        // "/" would take all the time.
        if (readlink(link, path, sizeof(path) - 1) > 1 && map_put(&searched, path, s) == NULL)
            search_directory(m, path);
    }
    if (!is_first)
        return;
    search_directory(m, "/tmp");
    search_directory(m, "/var/tmp");
    AUTO_FREE char *path = mem_strdup(m->work_dir);
    struct statx top = m->top;
    while ((top.stx_attributes & STATX_ATTR_MOUNT_ROOT) == 0 && strcmp(path, "/") != 0 &&
           statx(AT_FDCWD, dirname(path), LOOK_FLAGS, LOOK_MASK, &top) == 0)
        continue;
    if (search_directory(m, path))
        m->unsearched = arena_strdup(m->arena, path);
}

// Adds what was closed in its mount namespaces, and has them followed until the next measurement.
static void follow(struct search *s)
{
    const long *pids = (const void *)s->pids.data;
    for (size_t i = 0; i < s->pids.size / sizeof(*pids); i++) {
        long id = closed_follow(s->m->watch, pids[i], &s->m->top);
        s->e->now.is_followed |= id != 0;
        if (!s->e->is_new) // or the id may have been another task's
            add_closed(s, CLOSED_BY_NAMESPACE, id);
    }
}

// Adds the bytes that it may have written, though their writer is unknown. While its following
// begins, only an executor with a volume has the benefit of the doubt.
static void add_unknown(struct search *s)
{
    const struct measurement *m = s->m;
    struct executor_files *e = s->e;
    struct stat sandbox;
    if (stat(e->directory, &sandbox) < 0)
        return;
    const bool is_known = e->now.is_followed && (e->before.is_followed || e->has_volume);
    if (!is_known && s->is_at_home)
        add_closed(s, CLOSED_BY_UID_AT_HOME, sandbox.st_uid);
    if (!is_known)
        add_closed(s, CLOSED_BY_UID, sandbox.st_uid);
    if (m->levels[FLOOR_BYTES].free >= m->levels[FLOOR_BYTES].reserve)
        return;
    const int64_t certain = s->closed[FLOOR_BYTES];
    if (is_known)
        add_closed(s, CLOSED_BY_UID, sandbox.st_uid);
    if (m->unsearched != NULL) {
        s->closed[FLOOR_BYTES] += MAX(m->strange_growth - closed_total(&m->closed), 0);
        s->folder = s->folder != NULL ? s->folder : m->unsearched;
    }
    s->doubted = s->closed[FLOOR_BYTES] - certain;
    e->now.doubted = e->before.doubted;
}

// Books the files that it has closed, up to what it has written to unknown places. Those that it
// has created and not yet closed join the sum now, since their closing will add only the rest.
static void book_closed(struct search *s, int64_t elsewhere)
{
    struct executor_files *e = s->e;
    int64_t *bytes = &s->closed[FLOOR_BYTES];
    if (e->has_just_ended && *bytes > 0) {
        e->left_by_user = *bytes;
        note_place(s->m, e, s->folder, (int64_t[]){*bytes, 0});
    }
    *bytes = MIN(*bytes, MAX(elsewhere - s->changed, 0));
    s->doubted = MAX(MIN(s->doubted, *bytes), 0);
    e->now.doubted += s->doubted;
    e->is_in_doubt = s->doubted > 0 && 2 * s->doubted > *bytes;
    e->now.closed[FLOOR_BYTES] = s->m->is_near_floor ? s->created : 0;
    for (enum floor_unit unit = 0; unit < FLOOR_UNITS; unit++) {
        int64_t *sum = &e->now.closed[unit];
        *sum = MAX(*sum + e->before.closed[unit] + s->closed[unit], 0);
        e->outside[unit] = MAX(e->outside[unit], *sum);
        e->outside_growth[unit] = s->closed[unit];
    }
    if (3 * e->now.doubted < s->m->levels[FLOOR_BYTES].reserve)
        e->outside_growth[FLOOR_BYTES] -= s->doubted;
    if (s->folder != NULL)
        note_place(s->m, e, s->folder, e->now.closed);
}

// ---- on the thread ----

static int64_t own_of(const struct executor_counts *counts, enum floor_unit unit)
{
    return counts->sandbox[unit] + counts->transient[unit];
}

static int64_t written_by(const struct executor_files *e)
{
    return MAX(e->now.written - e->before.written, 0);
}

int64_t measure_total(const struct executor_files *e, enum floor_unit unit)
{
    return own_of(&e->now, unit) + e->volumes[unit] + e->outside[unit];
}

static struct search measure_executor(struct measurement *m, struct executor_files *e)
{
    add_directory(m, e, e->folder, e->now.sandbox, e->before.sandbox);
    const char *const *layers = (const void *)e->layers.data;
    for (size_t i = 0; i < e->layers.size / sizeof(*layers); i++)
        add_directory(m, e, layers[i], e->now.transient, e->before.transient);
    struct search s = {.m = m, .e = e};
    const pid_t *pids = (const void *)e->pids.data;
    s.first_pid = e->pids.size > 0 ? pids[0] : 0;
    for (size_t i = 0; i < e->pids.size / sizeof(*pids); i++)
        add_process(&s, pids[i], 0);
    const struct closed_files *open = closed_find(&m->closed, CLOSED_BY_OPENER, s.first_pid);
    s.created = MAX(e->now.created - e->before.created, 0);
    s.created = MAX(s.created, open != NULL ? open->amount[FLOOR_BYTES] : 0);
    m->strange_growth -=
        own_of(&e->now, FLOOR_BYTES) - own_of(&e->before, FLOOR_BYTES) + s.created + s.changed;
    return s;
}

// Runs when the open files of all executors are known.
static void book_outside(struct search *s)
{
    struct measurement *m = s->m;
    struct executor_files *e = s->e;
    const struct floor_level *level = &m->levels[FLOOR_BYTES];
    int64_t own_growth = own_of(&e->now, FLOOR_BYTES) - own_of(&e->before, FLOOR_BYTES);
    int64_t elsewhere = MAX(written_by(e) - MAX(own_growth, 0) - s->created, 0);
    const char *const *volumes = (const void *)e->engine_volumes.data;
    const bool writes_much = 2 * elsewhere >= level->step;
    if ((level->headroom < 0 && writes_much) || (m->is_near_floor && e->has_just_ended)) {
        for (size_t i = 0; i < e->engine_volumes.size / sizeof(*volumes); i++)
            search_engine_volume(s, volumes[i]);
        if (m->watch != NULL && !closed_is_watching(m->watch))
            search_closed(s);
    }
    const bool lacks_files = m->levels[FLOOR_FILES].headroom < m->levels[FLOOR_FILES].reserve;
    if (m->watch != NULL && (e->has_volume || writes_much || lacks_files || e->before.is_followed))
        follow(s);
    buf_free(&s->pids);
    add_unknown(s);
    book_closed(s, elsewhere);
    if (m->has_baseline)
        e->outside_growth[FLOOR_BYTES] += s->created + MIN(s->changed, elsewhere);
}

// Books a volume to the executor that has written most. A size limits no inodes. What a volume has
// got above the floor is no excess, but for half a reserve: so a writer that breaks the floor holds
// more than is lacking.
static void book_volume(struct measurement *m, const char *path, struct volume_files *v)
{
    struct executor_files *const *users = (const void *)v->users.data, *writer = NULL;
    for (size_t i = 0; i < v->users.size / sizeof(*users); i++)
        if (writer == NULL || written_by(users[i]) > written_by(writer))
            writer = users[i];
    for (enum floor_unit unit = 0; unit < FLOOR_UNITS; unit++) {
        int64_t size = unit == FLOOR_BYTES ? v->size : 0, now = v->now[unit];
        int64_t before = m->has_baseline ? v->before[unit] : now;
        if (!m->has_baseline || (m->levels[unit].headroom >= 0 && !m->is_exporting))
            v->grown[unit] = now - m->levels[unit].reserve / 2;
        m->allowed_growth[unit] += MAX(MIN(now, size) - before, 0);
        if (writer == NULL)
            continue;
        writer->volumes[unit] += now;
        writer->excess[unit] += MAX(now - MAX(size, v->grown[unit]), 0);
        writer->volume_growth[unit] += MAX(now - MAX(before, size), 0);
    }
    if (writer != NULL)
        note_place(m, writer, path, v->now);
}

// On an exhausted disk, `disk` covers no measured growth, since the master has offered room that is
// not there.
static void book_executor(const struct measurement *m, struct executor_files *e,
                          enum floor_unit unit)
{
    int64_t own = own_of(&e->now, unit), growth = own - own_of(&e->before, unit);
    own += e->outside[unit];
    growth += e->outside_growth[unit];
    if (unit == FLOOR_BYTES && !(m->levels[unit].is_exhausted && m->has_baseline))
        own -= e->allowed;
    e->excess[unit] += MAX(own, 0);
    e->growth[unit] = MAX(MIN(growth, own), 0) + e->volume_growth[unit];
}

static void read_levels(struct measurement *m)
{
    m->has_failed |= statvfs(m->work_dir, &m->fs) < 0 || m->fs.f_blocks == 0;
    const struct disk_room room = checkup_room_of(&m->fs);
    for (enum floor_unit unit = 0; unit < FLOOR_UNITS; unit++) {
        m->levels[unit] = floor_level_of(&room, unit, m->promised, m->was_full);
        m->growth[unit] = m->levels[unit].used - m->baseline_used[unit];
    }
}

// Deletes fetched directories while the disk is within a reserve of its floor.
static void make_room(struct measurement *m)
{
    for (enum floor_unit unit = 0; unit < FLOOR_UNITS && !m->has_failed; unit++) {
        struct floor_level before = m->levels[unit];
        if (before.headroom >= before.reserve)
            continue;
        results_delete_fetched(m->work_dir, unit, before.reserve - before.headroom);
        read_levels(m);
    }
}

// Far above the floor, nobody is judged, so closed files are not looked at.
static void read_closed(struct measurement *m, struct closed_watch *watch)
{
    for (enum floor_unit unit = 0; unit < FLOOR_UNITS && m->has_baseline; unit++)
        m->is_near_floor |= m->levels[unit].headroom < CLOSED_RESERVES * m->levels[unit].reserve;
    m->watch = m->is_near_floor ? watch : NULL;
    if (m->is_near_floor)
        closed_collect(watch, m->work_dir, m->baseline_time - TICK_NS, m->growth, m->arena,
                       &m->closed);
    else
        closed_skip(watch);
}

void measurement_run(struct measurement *m, struct closed_watch *watch)
{
    struct statfs kind;
    m->has_failed = statfs(m->work_dir, &kind) < 0 ||
                    statx(AT_FDCWD, m->work_dir, LOOK_FLAGS, LOOK_MASK, &m->top) < 0;
    if (m->has_failed)
        return;
    m->is_in_memory = kind.f_type == TMPFS_MAGIC;
    MAP_FOREACH (&m->volumes, entry) {
        struct volume_files *v = entry->value;
        add_directory(m, NULL, entry->key, v->now, v->before);
        m->strange_growth -= v->now[FLOOR_BYTES] - v->before[FLOOR_BYTES];
        if (v->now[FLOOR_FILES] > 0) // or else it is on another disk
            m->promised += MAX(v->size - v->now[FLOOR_BYTES], 0);
        m->promised -= v->is_exported ? v->now[FLOOR_BYTES] : 0;
    }
    m->promised = MAX(m->promised, 0);
    read_levels(m);
    make_room(m);
    m->strange_growth += m->growth[FLOOR_BYTES];
    read_closed(m, watch);
    AUTO_FREE struct search *searches = mem_calloc(m->executors.count + 1, sizeof(*searches));
    size_t count = 0;
    MAP_FOREACH (&m->executors, entry)
        searches[count++] = measure_executor(m, entry->value);
    for (size_t i = 0; i < count; i++)
        book_outside(&searches[i]);
    read_levels(m);
    MAP_FOREACH (&m->volumes, entry)
        book_volume(m, entry->key, entry->value);
    MAP_FOREACH (&m->executors, entry)
        for (enum floor_unit unit = 0; unit < FLOOR_UNITS; unit++)
            book_executor(m, entry->value, unit);
}

// ---- on the loop ----

// Returns 0 for a volume on a disk of --resources.
static int64_t size_of(const struct agent_volume *volume)
{
    return volume->resource->disk->source == NULL ? (int64_t)(volume->size_mb * (1 << 20)) : 0;
}

int64_t measure_volume_sizes(const struct agent *agent)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct agent_volume *volumes;
    int64_t sum = 0;
    for (size_t i = 0, count = agent_list_volumes(agent, NULL, arena, &volumes); i < count; i++)
        sum += size_of(&volumes[i]);
    return sum;
}

static void add_volume(struct measurement *m, const struct agent *agent,
                       const struct agent_volume *volume, const struct measurement *baseline)
{
    struct volume_files *v = arena_zalloc(m->arena, sizeof(*v));
    const struct volume_files *former =
        baseline != NULL ? map_get(&baseline->volumes, volume->path) : NULL;
    if (former != NULL) {
        memcpy(v->before, former->now, sizeof(v->before));
        memcpy(v->grown, former->grown, sizeof(v->grown));
    }
    v->size = size_of(volume);
    m->volume_sizes += v->size;
    map_put(&m->volumes, volume->path, v);
    MAP_FOREACH (&agent->containers, entry) {
        const struct agent_executor *e = entry->value;
        struct executor_files *user = map_get(&m->executors, entry->key);
        if (user != NULL && map_has(&e->named_volumes, volume->id))
            buf_append(&v->users, &user, sizeof(user));
    }
}

static void add_executor(struct measurement *m, const struct agent_executor *e,
                         const struct measurement *baseline)
{
    const struct agent_task *task = holders_find_task(e);
    if (task == NULL)
        return;
    struct executor_files *files = arena_zalloc(m->arena, sizeof(*files));
    const struct executor_files *former =
        baseline != NULL ? map_get(&baseline->executors, e->container_id) : NULL;
    if (former != NULL)
        files->before = former->now;
    files->is_new = former == NULL;
    files->created_since =
        former != NULL && former->now.created > 0 ? former->created_since : m->baseline_time;
    files->container_id = arena_strdup(m->arena, e->container_id);
    files->directory = arena_strdup(m->arena, e->directory);
    size_t size = strlen(e->directory) - strlen("/runs/") - strlen(e->container_id);
    files->folder =
        e->is_generated ? arena_strndup(m->arena, e->directory, size) : files->directory;
    holders_name(task, m->arena, files);
    files->has_ended = e->state == EXECUTOR_TERMINATED;
    files->is_job = agent_job_name_size(e->id) > 0;
    files->has_just_ended = files->is_job && files->has_ended && baseline != NULL &&
                            (former == NULL || !former->has_ended);
    files->has_results = files->is_job && (files->has_ended || task_state_is_terminal(task->state));
    if (!files->has_ended)
        files->allowed = (int64_t)agent_executor_limits(e).disk_bytes;
    map_put(&m->executors, e->container_id, files);
}

static void add_framework(struct measurement *m, struct agent_framework *f,
                          const struct measurement *baseline)
{
    MAP_FOREACH (&f->executors, entry)
        add_executor(m, entry->value, baseline);
    LIST_FOREACH (&f->completed_executors, struct agent_executor, link, e)
        add_executor(m, e, baseline);
}

// A nested container belongs to its executor, and the executor's own has the volumes of both.
static void add_container(struct measurement *m, const struct agent_daemon *d, const char *id)
{
    struct executor_files *files = map_get_n(&m->executors, id, strcspn(id, "."));
    if (files == NULL)
        return;
    const char *layer = arena_printf(m->arena, "%s/provisioner/%s", d->work_dir, id);
    buf_append(&files->layers, &layer, sizeof(layer));
    pid_t pid = containerizer_pid(d->containerizer, id);
    if (pid > 0)
        buf_append(&files->pids, &pid, sizeof(pid));
    pid =
        docker_list_places(d->containerizer, id, m->arena, &files->layers, &files->engine_volumes);
    if (pid > 0)
        buf_append(&files->pids, &pid, sizeof(pid));
    const struct agent_executor *e = map_get(&d->agent->containers, id);
    struct container_volume *volumes = NULL;
    size_t count = e != NULL ? agent_executor_volumes(e, m->arena, &volumes) : 0;
    for (size_t i = 0; i < count; i++) {
        struct volume_files *v = map_get(&m->volumes, volumes[i].source);
        if (v != NULL)
            buf_append(&v->users, &files, sizeof(files));
    }
    files->has_volume |= e != NULL && count + e->named_volumes.count > 0;
}

// Returns NULL unless the transfer is a live export of a measured volume.
static struct volume_files *find_exported(const struct measurement *m, const struct transfer *t)
{
    return t->is_live ? map_get(&m->volumes, t->path) : NULL;
}

bool measure_lacks_export(const struct measurement *m, const struct agent_daemon *d)
{
    LIST_FOREACH (&d->contents->transfers, struct transfer, link, t)
        if (find_exported(m, t) != NULL && !find_exported(m, t)->is_exported)
            return true;
    return false;
}

struct measurement *measurement_new(const struct agent_daemon *d,
                                    const struct measurement *baseline,
                                    const struct measurement *last)
{
    struct agent *agent = d->agent;
    struct measurement *m = mem_zalloc(sizeof(*m));
    m->arena = arena_new(0, 0);
    m->work_dir = arena_strdup(m->arena, d->work_dir);
    m->started = env_now(d->env);
    m->was_full = agent->obstacle != NULL && agent->obstacle_cause == CODE_DISK_FULL;
    m->ended_count = agent->metrics.executors_terminated;
    m->has_baseline = baseline != NULL;
    m->baseline_time = baseline != NULL ? baseline->started.wall : m->started.wall;
    for (enum floor_unit unit = 0; baseline != NULL && unit < FLOOR_UNITS; unit++)
        m->baseline_used[unit] = baseline->levels[unit].used;
    if (last != baseline)
        closed_copy(&last->closed, m->arena, &m->closed);
    MAP_FOREACH (&agent->frameworks, entry)
        add_framework(m, entry->value, baseline);
    LIST_FOREACH (&agent->completed_frameworks, struct agent_framework, link, framework)
        add_framework(m, framework, baseline);
    AUTO_ARENA struct arena *scratch = arena_new(0, 0);
    struct agent_volume *volumes;
    for (size_t i = 0, count = agent_list_volumes(agent, NULL, scratch, &volumes); i < count; i++)
        if (size_of(&volumes[i]) > 0)
            add_volume(m, agent, &volumes[i], baseline);
    LIST_FOREACH (&d->contents->transfers, struct transfer, link, t)
        if (find_exported(m, t) != NULL)
            m->is_exporting = find_exported(m, t)->is_exported = true;
    const char *const *ids;
    for (size_t i = 0, count = containerizer_list(d->containerizer, scratch, &ids); i < count; i++)
        add_container(m, d, ids[i]);
    return m;
}

struct measurement *measurement_free(struct measurement *m)
{
    if (m == NULL)
        return NULL;
    MAP_FOREACH (&m->executors, entry) {
        struct executor_files *files = entry->value;
        buf_free(&files->layers);
        buf_free(&files->engine_volumes);
        buf_free(&files->pids);
    }
    MAP_FOREACH (&m->volumes, entry)
        buf_free(&((struct volume_files *)entry->value)->users);
    map_free(&m->executors);
    map_free(&m->volumes);
    map_free(&m->seen);
    map_free(&m->closed);
    arena_free(m->arena);
    mem_free(m);
    return NULL;
}
