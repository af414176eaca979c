// SPDX-License-Identifier: Apache-2.0
//
// Packs a directory as it was at one moment, while tasks write to it.
//
// A *pass* walks the directory, and records each name and inode. It stages the content of each file
// that may have changed since the last pass. The first passes run beside the tasks, and the last
// one while the agent keeps them paused. The archive is written from that last record. Copies
// belong to inodes, so renames, hard links and deletions need no code.
//
// A pass skips an inode whose ctime is as recorded, if the record is *settled*: any later write
// must have changed that ctime (see `settle`).
//
// If the disk has no room for everything, files that nobody has written lately are not staged. They
// are read in place after the pause, and the export fails if one has changed. If there is no room
// for the others either, the tasks stay paused until the archive is written.
//
// If the tasks cannot be paused, the last pass only compares. Each name and byte that it finds as
// recorded was so between the two passes, too. So any difference fails the export.

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>

#include "base/check.h"
#include "base/fd.h"
#include "base/map.h"
#include "base/mem.h"
#include "container/archive/pack.h"
#include "container/archive/staging.h"
#include "env/clock.h"

enum {
    SETTLING_S = 2, // exceeds the granularity of timestamps, and the time of a direct write
    SHORT_PASS_MS = 50,
    COLD_S = 3600, // a file that is older than this will hardly change during the export
};

struct inode {
    struct stat there;
    struct archive_entry *extras; // only if it has more to describe than `there`
    struct staged range;
    unsigned pass; // the last one that has met it
    bool is_settled;
    bool is_in_place; // a cold file without a copy
};

struct moment {
    struct packing packing;
    struct staging staging;
    int directory_fd, agent_fd;
    struct map inodes;       // by device and number
    struct map names;        // path -> struct inode, in the order of the last pass
    struct map former_names; // of the pass before, while the last one compares
    unsigned pass;
    time_t began; // of this pass
    bool is_paused, stages_cold, compares;
    int64_t cold_bytes; // of the files that were left in place
    uint64_t changes;   // inodes and names that have differed from their records
};

// ---- a pass ----

static bool is_same(const struct stat *a, const struct stat *b)
{
    return a->st_dev == b->st_dev && a->st_ino == b->st_ino && a->st_size == b->st_size &&
           a->st_ctim.tv_sec == b->st_ctim.tv_sec && a->st_ctim.tv_nsec == b->st_ctim.tv_nsec;
}

static struct inode *find_inode(struct moment *m, const struct stat *there)
{
    char key[40];
    snprintf(key, sizeof(key), "%jx:%jx", (uintmax_t)there->st_dev, (uintmax_t)there->st_ino);
    struct inode *inode = map_get(&m->inodes, key);
    if (inode == NULL)
        map_put(&m->inodes, key, inode = mem_zalloc(sizeof(*inode)));
    return inode;
}

// Records the name, and returns whether its inode must be read.
static bool meet(struct moment *m, struct inode *inode, const struct stat *there)
{
    map_put(&m->names, m->packing.path.data, inode);
    m->changes += m->compares && map_get(&m->former_names, m->packing.path.data) != inode;
    if (!is_same(&inode->there, there) || (inode->is_in_place && m->stages_cold) ||
        (!inode->is_settled && inode->pass != m->pass))
        return true;
    inode->pass = m->pass;
    return false;
}

static bool must_open(void *ctx, const char *path, const struct stat *there)
{
    (void)path;
    return S_ISDIR(there->st_mode) || meet(ctx, find_inode(ctx, there), there);
}

// Returns whether each write that the coming copy misses will change the inode's ctime.
static bool settle(const struct moment *m, int fd, const struct stat *there)
{
    struct statfs fs;
    if (m->is_paused || there->st_ctim.tv_sec >= m->began - SETTLING_S)
        return false;
    if (!S_ISREG(there->st_mode))
        return true;
    // A write through mmap sets the ctime only if its page is clean, and only in these file
    // systems.
    if (fstatfs(fd, &fs) < 0 || (fs.f_type != EXT4_SUPER_MAGIC && fs.f_type != XFS_SUPER_MAGIC &&
                                 fs.f_type != BTRFS_SUPER_MAGIC))
        return false;
    // write(2) sets the ctime at its start. This waits for the inode's lock, and so for its end.
    (void)lseek(fd, 0, SEEK_DATA);
    return sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WRITE_AND_WAIT) == 0;
}

static int stage(struct moment *m, struct inode *inode, int fd, struct archive_entry *entry)
{
    if (!m->compares && staging_clone(&m->staging, &inode->range, fd, entry))
        return 0;
    inode->is_in_place = !m->stages_cold && !m->compares && inode->is_settled &&
                         inode->there.st_mtim.tv_sec < m->began - COLD_S;
    if (inode->is_in_place) {
        m->cold_bytes += inode->there.st_blocks * 512;
        return 0;
    }
    int r = staging_copy(&m->staging, &inode->range, fd, entry);
    return r < 0 ? error_errno(m->packing.err, r, "Failed to read '%s'", m->packing.path.data) : 0;
}

static int visit(struct packing *p, int fd, const struct stat *there)
{
    struct moment *m = CONTAINER_OF(p, struct moment, packing);
    struct inode *inode = find_inode(m, there);
    if (!meet(m, inode, there))
        return 0;
    m->changes += !is_same(&inode->there, there);
    archive_entry_free(inode->extras);
    *inode = (struct inode){*there, archive_entry_new(), inode->range, m->pass,
                            .is_settled = settle(m, fd, there)};
    struct archive_entry *entry = inode->extras;
    CHECK(entry != NULL);
    int r = pack_describe(p, entry, fd, there);
    if (r == 0 && S_ISREG(there->st_mode))
        r = stage(m, inode, fd, entry);
    if (!S_ISLNK(there->st_mode) && archive_entry_xattr_count(entry) == 0 &&
        archive_entry_acl_types(entry) == 0 && archive_entry_sparse_count(entry) == 0)
        archive_entry_free(TAKE_PTR(inode->extras)); // it takes a kilobyte
    return r;
}

static void inode_free(struct inode *inode)
{
    archive_entry_free(inode->extras);
    mem_free(inode);
}

static int run_pass(struct moment *m)
{
    m->pass++;
    m->began = time(NULL);
    map_clear(&m->names);
    int r = pack_walk(&m->packing, m->directory_fd);
    if (r < 0 || m->is_paused)
        return r;
    MAP_FOREACH (&m->inodes, entry) {
        struct inode *inode = entry->value;
        if (inode->pass == m->pass)
            continue;
        staging_release(&m->staging, &inode->range);
        inode_free(map_remove(&m->inodes, entry->key));
    }
    return 0;
}

// Runs passes while they get shorter. The pause then has to copy only what changed during the last.
static int catch_up(struct moment *m)
{
    int r = run_pass(m);
    m->stages_cold = staging_has_room(&m->staging, m->cold_bytes + m->cold_bytes / 8);
    for (int64_t former = INT64_MAX; r == 0;) {
        int64_t began = env_read_ms();
        r = run_pass(m);
        int64_t took = env_read_ms() - began;
        if (took < SHORT_PASS_MS || took > former - former / 4)
            break;
        former = took;
    }
    return r;
}

// For tasks that cannot be paused. Without copies, only a settled record can be compared.
static int require_rest(struct moment *m)
{
    uint64_t before = m->changes + m->staging.writes;
    bool were_settled = true;
    MAP_FOREACH (&m->names, entry)
        were_settled &= ((const struct inode *)entry->value)->is_settled;
    m->compares = true;
    m->former_names = m->names;
    m->names = MAP_INIT;
    int r = run_pass(m);
    if (r < 0)
        return r;
    bool is_at_rest = m->changes + m->staging.writes == before &&
                      m->names.count == m->former_names.count &&
                      (were_settled || !m->staging.is_dropped);
    return is_at_rest ? 0
                      : error_set(m->packing.err, -EAGAIN,
                                  "The volume is changing, and its agent cannot pause a task that "
                                  "has it. That needs cgroups. Stop the task for the export");
}

// ---- the archive ----

static int fail_without_room(const struct moment *m)
{
    return error_set(m->packing.err, -ENOSPC,
                     "The volume has changed during the export, and its disk has no room for a "
                     "copy. Free as much as the volume holds");
}

// The path may lead anywhere by now, so only the recorded inode is opened for reading.
static int put_in_place(struct moment *m, const struct inode *inode, struct archive_entry *entry)
{
    struct stat there;
    AUTO_CLOSE int path_fd =
        openat(m->directory_fd, m->packing.path.data, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    if (fstat(path_fd, &there) < 0 || !is_same(&there, &inode->there) || !S_ISREG(there.st_mode))
        return fail_without_room(m);
    AUTO_FREE char *same = mem_printf("/proc/self/fd/%d", path_fd);
    AUTO_CLOSE int fd = open(same, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return error_errno(m->packing.err, -errno, "Failed to read '%s'", m->packing.path.data);
    int r = pack_put(&m->packing, entry, fd, 0);
    return r == 0 && (fstat(fd, &there) < 0 || !is_same(&there, &inode->there))
               ? fail_without_room(m)
               : r;
}

static int put_all(struct moment *m, bool has_copies)
{
    struct packing *p = &m->packing;
    MAP_FOREACH (&m->names, name) {
        const struct inode *inode = name->value;
        buf_clear(&p->path);
        buf_puts(&p->path, name->key);
        struct archive_entry *entry =
            inode->extras != NULL ? archive_entry_clone(inode->extras) : archive_entry_new();
        CHECK(entry != NULL);
        int r = pack_describe(p, entry, -1, &inode->there);
        if (r == 0 && S_ISREG(inode->there.st_mode) && (inode->is_in_place || !has_copies))
            r = put_in_place(m, inode, entry);
        else if (r == 0)
            r = pack_put(p, entry, m->staging.fd, inode->range.offset);
        archive_entry_free(entry);
        if (r < 0 || (has_copies && m->staging.is_dropped))
            return r < 0 ? r : fail_without_room(m);
    }
    return 0;
}

static int64_t measure_archive(const struct moment *m)
{
    int64_t bytes = 0;
    MAP_FOREACH (&m->names, name)
        bytes += (((const struct inode *)name->value)->there.st_blocks + 3) * 512; // and a header
    return bytes;
}

// ---- the whole ----

// Sends a message, and waits for the answer if `ret_is_paused` is given.
static int tell_agent(const struct moment *m, int64_t message, bool *ret_is_paused)
{
    if (send(m->agent_fd, &message, sizeof(message), 0) < 0 ||
        (ret_is_paused != NULL && recv(m->agent_fd, ret_is_paused, sizeof(bool), 0) <= 0))
        return error_set(m->packing.err, -EPIPE, "The agent has gone");
    return 0;
}

static int take_moment(struct moment *m)
{
    int r = catch_up(m);
    if (r < 0 || (r = tell_agent(m, VOLUME_MOMENT_READY, &m->is_paused)) < 0 ||
        (r = m->is_paused ? run_pass(m) : require_rest(m)) < 0)
        return r;
    bool has_copies = !m->staging.is_dropped, stays_paused = m->is_paused && !has_copies;
    if (stays_paused &&
        ((r = tell_agent(m, measure_archive(m), NULL)) < 0 || (r = put_all(m, false)) < 0))
        return r;
    r = tell_agent(m, VOLUME_MOMENT_TAKEN, &m->is_paused);
    return r < 0 || stays_paused ? r : put_all(m, has_copies);
}

int volume_pack_moment(int directory_fd, int out_fd, const struct volume_pack_options *options,
                       int agent_fd, int staging_fd, struct error *err)
{
    struct moment m = {.directory_fd = directory_fd, .agent_fd = agent_fd};
    const struct volume_pack_options own = {.owner = options->owner,
                                            .is_mount_point = options->is_mount_point,
                                            .filter = must_open,
                                            .ctx = &m};
    staging_begin(&m.staging, staging_fd);
    int r = pack_begin(&m.packing, out_fd, &own, err);
    m.packing.visit = visit;
    r = pack_end(&m.packing, r < 0 ? r : take_moment(&m));
    staging_end(&m.staging);
    MAP_FOREACH (&m.inodes, entry)
        inode_free(entry->value);
    map_free(&m.inodes);
    map_free(&m.names);
    map_free(&m.former_names);
    return r;
}
