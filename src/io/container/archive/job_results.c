// SPDX-License-Identifier: Apache-2.0
//
// Unpacks a job's results into a private directory, and then moves each file to its place. The
// archive never meets the user's own files, and the moves go by descriptors.

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/directory.h"
#include "base/fd.h"
#include "base/mem.h"
#include "container/archive/job_files.h"
#include "container/archive/volume_archive.h"

enum { BLOCK_SIZE = 64 * 1024, DEPTH_MAX = 400, RECORD_SIZE_MAX = 256 << 20 };
#define RECORD ".mesos-fetched" // a hash for each file that a fetch has written
#define DIRECTORY_FLAGS (O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)

struct merging {
    bool replaces;
    struct job_tally *tally;
    struct error *err;
    const char *source;
    uint64_t *known; // from RECORD, sorted
    size_t known_count;
    struct buf written; // hashes for RECORD
};

// A directory of the archive, and the user's directory of the same name.
struct level {
    int from_fd;
    int to_fd; // -1: something else has that name, so nothing can be placed
    const char *path;
    unsigned depth;
};

static bool have_same_content(const struct level *at, const char *name, bool is_link)
{
    static char ours[BLOCK_SIZE], theirs[BLOCK_SIZE];
    if (is_link) {
        ssize_t size = readlinkat(at->from_fd, name, theirs, PATH_MAX);
        return size > 0 && readlinkat(at->to_fd, name, ours, PATH_MAX) == size &&
               memcmp(ours, theirs, (size_t)size) == 0;
    }
    AUTO_CLOSE int from = openat(at->from_fd, name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    AUTO_CLOSE int to = openat(at->to_fd, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    ssize_t size = -1;
    while (from >= 0 && to >= 0 && (size = read(from, theirs, BLOCK_SIZE)) > 0)
        if (read(to, ours, BLOCK_SIZE) != size || memcmp(ours, theirs, (size_t)size) != 0)
            return false;
    return size == 0;
}

static int fail_at(const struct merging *m, const struct level *at, const char *name)
{
    return error_errno(m->err, -errno, "Failed to write '%s%s'", at->path, name);
}

// The ctime also reveals an edit that has kept the size and the mtime.
static uint64_t hash_local(const struct merging *m, const char *name, const struct stat *local)
{
    AUTO_FREE char *text =
        mem_printf("%s %llu %lld.%ld %s", m->source, (unsigned long long)local->st_ino,
                   (long long)local->st_ctime, local->st_ctim.tv_nsec, name);
    return job_hash_file(text, local);
}

static bool may_replace(const struct merging *m, const char *name, const struct stat *local)
{
    uint64_t hash = hash_local(m, name, local);
    return !S_ISDIR(local->st_mode) &&
           (m->replaces ||
            bsearch(&hash, m->known, m->known_count, sizeof(hash), job_compare_hashes) != NULL);
}

static int place_file(struct merging *m, const struct level *at, const char *name,
                      const struct stat *file)
{
    struct stat local;
    bool exists = at->to_fd >= 0 && fstatat(at->to_fd, name, &local, AT_SYMLINK_NOFOLLOW) == 0;
    if (at->to_fd >= 0 && !exists && errno != ENOENT)
        return fail_at(m, at, name);
    if (exists && (local.st_mode & S_IFMT) == (file->st_mode & S_IFMT) &&
        local.st_size == file->st_size && have_same_content(at, name, S_ISLNK(file->st_mode)))
        return 0;
    if (at->to_fd < 0 || (exists && !may_replace(m, name, &local))) {
        if (m->tally->kept_count++ == 0)
            snprintf(m->tally->first_kept, sizeof(m->tally->first_kept), "%.150s%.100s", at->path,
                     name);
        return 0;
    }
    if (renameat(at->from_fd, name, at->to_fd, name) < 0)
        return fail_at(m, at, name);
    if (fstatat(at->to_fd, name, &local, AT_SYMLINK_NOFOLLOW) == 0) {
        uint64_t hash = hash_local(m, name, &local);
        buf_append(&m->written, &hash, sizeof(hash));
    }
    m->tally->file_count++;
    m->tally->size += (uint64_t)file->st_size;
    return 0;
}

static int merge(struct merging *m, const struct level *at);

static int place_directory(struct merging *m, const struct level *at, const char *name, mode_t mode)
{
    if (at->depth == DEPTH_MAX)
        return error_set(m->err, -ELOOP, "The results have over %d levels of directories",
                         DEPTH_MAX);
    bool is_new = at->to_fd >= 0 && mkdirat(at->to_fd, name, (mode & 0777) | S_IRWXU) == 0;
    if (at->to_fd >= 0 && !is_new && errno != EEXIST)
        return fail_at(m, at, name);
    if (fchmodat(at->from_fd, name, S_IRWXU, 0) < 0 && (mode & S_IRWXU) != S_IRWXU)
        return fail_at(m, at, name);
    AUTO_CLOSE int to = at->to_fd >= 0 ? openat(at->to_fd, name, DIRECTORY_FLAGS) : -1;
    AUTO_FREE char *path = mem_printf("%s%s/", at->path, name);
    int from = openat(at->from_fd, name, DIRECTORY_FLAGS);
    int r = merge(m, &(struct level){from, to, path, at->depth + 1});
    if (is_new) // the archive also has the directories without results
        (void)unlinkat(at->to_fd, name, AT_REMOVEDIR);
    return r;
}

// Closes `from_fd`.
static int merge(struct merging *m, const struct level *at)
{
    AUTO_DIR DIR *dir = at->from_fd >= 0 ? fdopendir(at->from_fd) : NULL;
    if (dir == NULL)
        return fail_at(m, at, "");
    int r = 0;
    for (const struct dirent *entry; r == 0 && (entry = directory_next(dir)) != NULL;) {
        const char *name = entry->d_name;
        struct stat file;
        if (strcmp(name, RECORD) == 0)
            continue;
        if (fstatat(at->from_fd, name, &file, AT_SYMLINK_NOFOLLOW) < 0)
            r = fail_at(m, at, name);
        else if (S_ISDIR(file.st_mode))
            r = place_directory(m, at, name, file.st_mode);
        else if (S_ISREG(file.st_mode) || S_ISLNK(file.st_mode))
            r = place_file(m, at, name, &file);
        else if (m->tally->unreadable_count++ == 0)
            snprintf(m->tally->first_unreadable, sizeof(m->tally->first_unreadable), "%.150s%.100s",
                     at->path, name);
    }
    return r;
}

// Merges the current directory into `top`. Without a usable record, all files are the user's own.
static int merge_and_record(struct merging *m, int top)
{
    enum { FLAGS = O_RDWR | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC };
    AUTO_CLOSE int fd = openat(top, RECORD, FLAGS);
    struct stat record;
    bool is_usable = fd >= 0 && fstat(fd, &record) == 0 && record.st_uid == geteuid() &&
                     record.st_size <= RECORD_SIZE_MAX;
    size_t size = is_usable ? (size_t)record.st_size : 0;
    m->known = mem_alloc(size + sizeof(uint64_t));
    if (size > 0 && read(fd, m->known, size) == (ssize_t)size)
        m->known_count = size / sizeof(uint64_t);
    qsort(m->known, m->known_count, sizeof(uint64_t), job_compare_hashes);
    int r = merge(m, &(struct level){open(".", DIRECTORY_FLAGS), top, "", 0});
    if (fd < 0 && m->written.size > 0) {
        fd = openat(top, RECORD, FLAGS | O_CREAT | O_EXCL, 0644);
        is_usable = fd >= 0;
    }
    off_t end = (off_t)(m->known_count * sizeof(uint64_t));
    if (is_usable && m->written.size > 0 && pwrite(fd, m->written.data, m->written.size, end) < 0 &&
        r == 0)
        r = error_errno(m->err, -errno, "Failed to write '" RECORD "'");
    mem_free(m->known);
    buf_free(&m->written);
    return r;
}

int job_unpack_results(int in_fd, bool replaces, const char *source, struct job_tally *tally,
                       struct error *err)
{
    static const struct volume_unpack_options options = {
        .needs_checksum = true, .is_untrusted = true, .is_plain = true};
    char staging[] = ".mesos-fetch-XXXXXX";
    AUTO_CLOSE int top = open(".", DIRECTORY_FLAGS);
    if (top < 0 || mkdtemp(staging) == NULL)
        return error_errno(err, -errno, "Failed to write to the directory");
    // The archive sets the mode of the inner directory, so the outer one keeps other users out.
    int r = chdir(staging) < 0 || mkdir("new", S_IRWXU) < 0 || chdir("new") < 0
                ? error_errno(err, -errno, "Failed to write to the directory")
                : volume_unpack(in_fd, &options, err);
    if (r == 0) {
        (void)chmod(".", S_IRWXU);
        r = merge_and_record(
            &(struct merging){.replaces = replaces, .tally = tally, .err = err, .source = source},
            top);
    }
    if (fchdir(top) == 0)
        (void)path_remove_tree(staging, NULL);
    return r;
}
