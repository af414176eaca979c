// SPDX-License-Identifier: Apache-2.0
//
// The user owns the sandbox, and may have put anything under these names. So no link is followed,
// and only a newly created file is written.

#include "output_rotate.h"

#include <stdbool.h>
#include <stdlib.h>
#include <sys/fsuid.h>
#include <sys/prctl.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <time.h>

#include "contain.h"
#include "container/order.h"
#include "container/output_times.h"
#include "container/sandbox_open.h"

enum {
    NAME_SIZE = 32,
    COPY_SIZE = 1 << 20,
    TIME_STEP_US = 1000, // writes that are closer together share a record of the index
};

// The index of one log (container/output_times.h).
struct index {
    int fd; // 0 or less: it is yet to be created
    int64_t size;
    int64_t offset, time_us; // of its last record
};

static struct {
    int sandbox; // -1: nothing is rotated
    int64_t size_max;
    int file_count;
    int64_t room[STDERR_FILENO + 1]; // by descriptor: the bytes until the next look at the file
    struct index indexes[STDERR_FILENO + 1]; // likewise by descriptor
} rotation = {.sandbox = -1};

void output_rotate_prepare(int64_t size_max, int file_count)
{
    char path[PATH_MAX];
    ssize_t size = readlink("/proc/self/fd/1", path, sizeof(path) - 1);
    path[size > 0 ? size : 0] = '\0';
    char *slash = strrchr(path, '/');
    if (slash != NULL)
        *slash = '\0';
    int fd = sandbox_open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    // The descriptors up to ORDER_TTY_FD have their meanings, even if they are closed.
    if (fd < 0 || (rotation.sandbox = fcntl(fd, F_DUPFD_CLOEXEC, ORDER_TTY_FD + 1)) < 0)
        contain_fail("Failed to prepare the rotation of the logs in", path);
    close(fd);
    rotation.size_max = size_max;
    rotation.file_count = file_count;
}

void output_rotate_forget(void)
{
    if (rotation.sandbox >= 0)
        close(rotation.sandbox);
    rotation.sandbox = -1;
}

static const char *name_log(int file)
{
    return file == STDOUT_FILENO ? "stdout" : "stderr";
}

// Returns a new file with the log's group and mode, or -1.
static int create_beside(const char *name, const struct stat *log)
{
    (void)setfsgid(log->st_gid);
    (void)prctl(PR_SET_DUMPABLE, 1UL); // as it was before; the agent reads this process's /proc
    (void)unlinkat(rotation.sandbox, name, 0);
    return openat(rotation.sandbox, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
                  log->st_mode & 0666);
}

// ---- the index of times ----

// A record that a full disk has cut is overwritten by the next one.
static void add_record(struct index *index, int64_t offset, int64_t time_us)
{
    char record[2 * OUTPUT_TIMES_RECORD_SIZE];
    snprintf(record, sizeof(record), OUTPUT_TIMES_RECORD_FORMAT, (long long)offset,
             (long long)time_us);
    if (pwrite(index->fd, record, OUTPUT_TIMES_RECORD_SIZE, index->size) !=
        OUTPUT_TIMES_RECORD_SIZE)
        return;
    index->size += OUTPUT_TIMES_RECORD_SIZE;
    index->offset = offset;
    index->time_us = time_us;
}

static void create_index(int file, const struct stat *log)
{
    struct index *index = &rotation.indexes[file];
    char name[NAME_SIZE];
    snprintf(name, sizeof(name), OUTPUT_TIMES_NAME_FORMAT, name_log(file));
    if (index->fd > 0)
        close(index->fd);
    int fd = create_beside(name, log);
    *index = (struct index){.fd = fcntl(fd, F_DUPFD_CLOEXEC, ORDER_TTY_FD + 1)};
    close(fd);
}

// Records the present time for the bytes that the log gets next.
static void note_time(int file)
{
    struct index *index = &rotation.indexes[file];
    struct timespec now;
    struct stat log;
    clock_gettime(CLOCK_REALTIME, &now);
    int64_t time_us = (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
    if (llabs(time_us - index->time_us) < TIME_STEP_US || fstat(file, &log) < 0 ||
        !S_ISREG(log.st_mode))
        return;
    if (index->fd <= 0 || log.st_size < index->offset) // somebody else has emptied the log
        create_index(file, &log);
    add_record(index, log.st_size, time_us);
}

// The executor's lines do not pass the supervisor, so even a silent program's logs need a time.
void output_rotate_begin(void)
{
    for (int file = STDOUT_FILENO; file <= STDERR_FILENO && rotation.sandbox >= 0; file++)
        note_time(file);
}

// ---- rotating ----

// Opens the log for reading. Returns -1 if the name leads to another file by now.
static int open_log(const char *name, const struct stat *log)
{
    struct stat there;
    int fd = openat(rotation.sandbox, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0 ||
        (fstat(fd, &there) == 0 && there.st_dev == log->st_dev && there.st_ino == log->st_ino))
        return fd;
    close(fd);
    return -1;
}

static bool copy_log(int from, const char *name, const struct stat *log)
{
    int to = create_beside(name, log);
    ssize_t size = to >= 0 ? 1 : -1;
    while (size > 0)
        size = sendfile(to, from, NULL, COPY_SIZE);
    if (to >= 0 && close(to) == 0 && size == 0)
        return true;
    (void)unlinkat(rotation.sandbox, name, 0);
    return false;
}

static void move_index(const char *from_log, const char *to_log)
{
    char from[2 * NAME_SIZE], to[2 * NAME_SIZE];
    snprintf(from, sizeof(from), OUTPUT_TIMES_NAME_FORMAT, from_log);
    snprintf(to, sizeof(to), OUTPUT_TIMES_NAME_FORMAT, to_log);
    (void)renameat(rotation.sandbox, from, rotation.sandbox, to);
}

// The copy comes first, so a full disk costs no older file. The log then stays as it is.
static void rotate(int file, const struct stat *log)
{
    const char *name = name_log(file);
    char newer[NAME_SIZE], older[NAME_SIZE];
    int from = open_log(name, log);
    if (from < 0)
        return;
    snprintf(newer, sizeof(newer), "%s.0", name);
    bool is_copied = copy_log(from, newer, log);
    close(from);
    if (!is_copied)
        return;
    for (int number = rotation.file_count; number > 0; number--) {
        snprintf(newer, sizeof(newer), "%s.%d", name, number - 1);
        snprintf(older, sizeof(older), "%s.%d", name, number);
        (void)renameat(rotation.sandbox, newer, rotation.sandbox, older);
        move_index(number > 1 ? newer : name, older);
    }
    (void)ftruncate(file, 0);
    create_index(file, log);
}

void output_rotate_before(int file, size_t size)
{
    int64_t *room = &rotation.room[file];
    struct stat log;
    if (rotation.sandbox < 0)
        return;
    // A trickle of very short lines fills the index before the log.
    bool is_index_full = rotation.indexes[file].size >= rotation.size_max;
    if ((*room < (int64_t)size || is_index_full) && fstat(file, &log) == 0) {
        *room = rotation.size_max - log.st_size;
        if (*room < (int64_t)size || is_index_full) {
            rotate(file, &log);
            *room = rotation.size_max; // after a failure too, which is tried again then
        }
        if (rotation.indexes[file].size >= rotation.size_max)
            create_index(file, &log); // the rotation has failed, so the older times are given up
    }
    *room -= (int64_t)size;
    note_time(file);
}
