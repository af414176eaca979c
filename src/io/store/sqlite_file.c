// SPDX-License-Identifier: Apache-2.0
//
// The log is a header followed by frames of one page each. A frame whose second word is not 0 ends
// a transaction (https://www.sqlite.org/fileformat2.html#the_write_ahead_log). Checksums chain
// through the whole log, so SQLite stops at the first wrong one and takes the rest for leftovers.
// Real leftovers have the salts of an older log, whereas lost frames have the current salts.

#include "store/sqlite_file.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "store/backend.h"
#include "store/seal.h"

enum {
    HEADER_SIZE = 32,
    FRAME_HEADER_SIZE = 24,
    SALTS_SIZE = 8,
    PAGE_SIZE_MAX = 65536,
    OWNER_ONLY = 0600,
};

#define LOG_MAGIC 0x377f0682u // its last bit: checksums are of big-endian words

int sqlite_file_make(const char *path, struct error *err)
{
    static const char *const ends[] = {"-wal", "-shm", "-journal"};
    if (access(path, F_OK) == 0 || errno != ENOENT)
        return 0;
    // What is left of a removed database must not be taken for changes to the new one.
    for (size_t i = 0; i < ARRAY_COUNT(ends); i++) {
        AUTO_FREE char *name = mem_printf("%s%s", path, ends[i]);
        if (unlink(name) < 0 && errno != ENOENT)
            return error_errno(err, -errno, "Failed to remove '%s'", name);
    }
    AUTO_FREE char *first = mem_printf("%s.first", path);
    AUTO_FREE void *data = NULL;
    size_t size = 0;
    int r = sqlite_pack(&(struct store_batch){0}, &data, &size, err);
    if (r == 0)
        r = file_replace(first, data, size, OWNER_ONLY, err);
    if (r != 0)
        return r;
    // Another process may have made it meanwhile. Some file systems do not know the flag.
    r = renameat2(AT_FDCWD, first, AT_FDCWD, path, RENAME_NOREPLACE) < 0 ? -errno : 0;
    if (r == -EINVAL || r == -ENOSYS)
        r = rename(first, path) < 0 ? -errno : 0;
    unlink(first);
    return r == 0 || r == -EEXIST ? 0 : error_errno(err, r, "Failed to make '%s'", path);
}

int sqlite_file_check_size(const char *path, struct error *err)
{
    AUTO_FREE char *journal = mem_printf("%s-journal", path);
    struct stat file;
    if (stat(path, &file) < 0 || !S_ISREG(file.st_mode) || file.st_size >= SEAL_HEADER_SIZE)
        return 0;
    if (access(journal, F_OK) == 0)
        return 0; // a first start was interrupted, which SQLite undoes
    const uint8_t header[SEAL_HEADER_SIZE] = {0};
    return seal_check_size(header, (size_t)file.st_size, err);
}

static int restrict_mode(int fd, const char *path, struct error *err)
{
    struct stat info;
    if (fstat(fd, &info) < 0)
        return error_errno(err, -errno, "Failed to look at '%s'", path);
    // Leave a file of another user as it is. Those of a daemon that has given up root are root's.
    bool is_own = info.st_uid == geteuid();
    if ((info.st_mode & 077) == 0 || !(is_own || info.st_uid == 0))
        return 0;
    if (fchmod(fd, OWNER_ONLY) < 0 && is_own)
        return error_errno(err, -errno, "Failed to keep '%s' from others", path);
    return 0;
}

int sqlite_file_keep_private(const char *path, struct error *err)
{
    static const char *const ends[] = {"", "-wal", "-shm", "-journal"};
    for (size_t i = 0; i < sizeof(ends) / sizeof(ends[0]); i++) {
        AUTO_FREE char *name = mem_printf("%s%s", path, ends[i]);
        int makes = i == 0 ? O_CREAT : 0;
        AUTO_CLOSE int fd = open(name, O_RDWR | O_CLOEXEC | O_NONBLOCK | makes, OWNER_ONLY);
        if (fd < 0 && i == 0)
            return error_errno(err, -errno, "Failed to open the store");
        if (fd < 0 && errno != ENOENT)
            return error_errno(err, -errno, "Failed to open '%s'", name);
        int r = fd < 0 ? 0 : restrict_mode(fd, name, err);
        if (r < 0)
            return r;
    }
    return 0;
}

void sqlite_file_spread_rights(const char *path)
{
    static const char *const ends[] = {"-wal", "-shm"};
    struct stat wanted, found;
    if (stat(path, &wanted) < 0)
        return;
    // By name, because closing a descriptor would drop SQLite's locks on the file.
    for (size_t i = 0; i < ARRAY_COUNT(ends); i++) {
        AUTO_FREE char *name = mem_printf("%s%s", path, ends[i]);
        if (lstat(name, &found) < 0 || !S_ISREG(found.st_mode))
            continue;
        if (found.st_gid != wanted.st_gid && lchown(name, (uid_t)-1, wanted.st_gid) < 0)
            continue;
        if (found.st_mode != wanted.st_mode)
            (void)chmod(name, wanted.st_mode & 0777);
    }
}

struct log {
    int fd;
    bool is_big_endian;
    uint32_t sums[2];
    uint8_t salts[SALTS_SIZE];
    uint32_t page_size;
};

static uint32_t word(const uint8_t *at)
{
    uint32_t value;
    memcpy(&value, at, sizeof(value));
    return be32toh(value);
}

static void add(struct log *log, const uint8_t *data, size_t size)
{
    for (size_t i = 0; i + 8 <= size; i += 8) {
        uint32_t a = word(data + i), b = word(data + i + 4);
        if (!log->is_big_endian) {
            a = __builtin_bswap32(a);
            b = __builtin_bswap32(b);
        }
        log->sums[0] += a + log->sums[1];
        log->sums[1] += b + log->sums[0];
    }
}

static bool is_sum(const struct log *log, const uint8_t *at)
{
    return word(at) == log->sums[0] && word(at + 4) == log->sums[1];
}

// Returns false if SQLite would not accept the header.
static bool read_header(struct log *log)
{
    uint8_t header[HEADER_SIZE];
    if (pread(log->fd, header, sizeof(header), 0) != HEADER_SIZE ||
        (word(header) & ~1u) != LOG_MAGIC)
        return false;
    log->is_big_endian = (word(header) & 1) != 0;
    log->page_size = word(header + 8);
    memcpy(log->salts, header + 16, SALTS_SIZE);
    add(log, header, 24);
    return is_sum(log, header + 24) && log->page_size >= 512 && log->page_size <= PAGE_SIZE_MAX;
}

// Reconstructs a broken header from the database and the first frame.
static bool guess_header(struct log *log, const char *path)
{
    uint8_t size[2], frame[FRAME_HEADER_SIZE];
    AUTO_CLOSE int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0 || pread(fd, size, sizeof(size), 16) != (ssize_t)sizeof(size) ||
        pread(log->fd, frame, sizeof(frame), HEADER_SIZE) != (ssize_t)sizeof(frame))
        return false;
    log->page_size = (uint32_t)size[0] << 8 | size[1];
    if (log->page_size == 1)
        log->page_size = PAGE_SIZE_MAX;
    memcpy(log->salts, frame + 8, SALTS_SIZE);
    return log->page_size >= 512;
}

// Counts the transactions that end at or after the first bad frame.
static struct sqlite_loss find_loss(struct log *log, bool is_broken)
{
    size_t frame_size = FRAME_HEADER_SIZE + log->page_size;
    struct sqlite_loss loss = {.sound_size = is_broken ? 0 : HEADER_SIZE};
    AUTO_FREE uint8_t *frame = mem_alloc(frame_size);
    for (off_t at = HEADER_SIZE; pread(log->fd, frame, frame_size, at) == (ssize_t)frame_size;
         at += (off_t)frame_size) {
        bool is_ours = memcmp(frame + 8, log->salts, SALTS_SIZE) == 0;
        if (!is_broken) {
            add(log, frame, 8);
            add(log, frame + FRAME_HEADER_SIZE, log->page_size);
            is_broken = !is_ours || !is_sum(log, frame + 16);
            loss.sound_size += is_broken ? 0 : frame_size;
        }
        if (is_broken && is_ours && word(frame + 4) != 0)
            loss.transactions++;
    }
    return loss;
}

int sqlite_file_find_loss(const char *path, struct sqlite_loss *ret_loss, struct error *err)
{
    AUTO_FREE char *name = mem_printf("%s-wal", path);
    AUTO_CLOSE int fd = open(name, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0 && errno != ENOENT)
        return error_errno(err, -errno, "Failed to open '%s'", name);
    struct log log = {.fd = fd};
    if (fd >= 0 && read_header(&log))
        *ret_loss = find_loss(&log, false);
    else
        *ret_loss =
            fd >= 0 && guess_header(&log, path) ? find_loss(&log, true) : (struct sqlite_loss){0};
    return 0;
}

enum {
    ROOM_MAX = 8 << 20, // it is reserved twice: in the database and in its log
    ROOM_PART = 32,     // but at most this part of a small disk
};

size_t sqlite_file_choose_room(const char *path)
{
    struct statvfs fs;
    uint64_t disk = statvfs(path, &fs) == 0 ? (uint64_t)fs.f_blocks * fs.f_frsize : ROOM_MAX;
    return disk / ROOM_PART < ROOM_MAX ? (size_t)(disk / ROOM_PART) : ROOM_MAX;
}
