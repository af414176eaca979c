// SPDX-License-Identifier: Apache-2.0

#include "agentd/floor/results.h"

#include <dirent.h>
#include <fcntl.h>
#include <fts.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agentd/floor/measure.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/timer.h"
#include "model/results.h"
#include "model/upload.h"

enum { LOG_SIZE_MAX = 64 * 1024 }; // a longer log is deleted too

// An emptied sandbox can still have this much. So one that has no more is removed whole.
static const int64_t remains[] = {[FLOOR_BYTES] = 3 * LOG_SIZE_MAX, [FLOOR_FILES] = 16};

struct result {
    const char *path; // the executor's folder
    size_t number;    // from the oldest on
    int64_t amount;
    int64_t *job_amount;
};

// ---- one sandbox ----

static void write_note(int sandbox, const char *name)
{
    static const char text[] = RESULTS_DELETED_TEXT ".\n";
    (void)unlinkat(sandbox, name, 0);
    AUTO_CLOSE int fd = openat(sandbox, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
    if (fd >= 0 && write(fd, text, sizeof(text) - 1) < 0)
        log_debug("A sandbox has no room for the text of its note");
}

static bool is_log(const char *name)
{
    return strcmp(name, "stdout") == 0 || strcmp(name, "stderr") == 0;
}

static bool stays(int sandbox, const char *name)
{
    struct stat file;
    if (is_log(name))
        return fstatat(sandbox, name, &file, AT_SYMLINK_NOFOLLOW) == 0 && S_ISREG(file.st_mode) &&
               file.st_blocks * S_BLKSIZE <= LOG_SIZE_MAX;
    return strcmp(name, ".") == 0 || strcmp(name, "..") == 0 ||
           strcmp(name, RESULTS_DELETED_FILE) == 0;
}

// The first note keeps a part of the results from passing for all. It may find no room.
void results_empty(const char *sandbox)
{
    DIR *stream = opendir(sandbox);
    if (stream == NULL)
        return;
    log_warning("Emptying the sandbox '%s' for lack of room", sandbox);
    write_note(dirfd(stream), RESULTS_DELETED_FILE);
    for (const struct dirent *entry; (entry = readdir(stream)) != NULL;) {
        AUTO_FREE char *path = mem_printf("%s/%s", sandbox, entry->d_name);
        if (!stays(dirfd(stream), entry->d_name) && path_remove_tree(path, NULL) < 0)
            log_warning("Failed to delete a file in '%s'", sandbox);
    }
    write_note(dirfd(stream), RESULTS_DELETED_FILE);
    closedir(stream);
}

// ---- the newest files of a sandbox ----

struct aged_file {
    int64_t changed; // wall clock
    int64_t amount;
};

struct trimming {
    enum floor_unit unit;
    int64_t wanted;
    struct buf files;      // struct aged_file
    struct aged_file last; // to be deleted
    const char *note;      // its name
    int64_t freed;
};

// Newer files come first, and then larger ones.
static int compare_ages(const void *left, const void *right)
{
    const struct aged_file *a = left, *b = right;
    if (a->changed != b->changed)
        return a->changed > b->changed ? -1 : 1;
    return (a->amount < b->amount) - (a->amount > b->amount);
}

// A log goes last, unless it has all that is wanted. A short one gets the amount 0, and stays.
static struct aged_file describe(const struct trimming *t, const char *name,
                                 const struct statx *file)
{
    int64_t bytes = (int64_t)file->stx_blocks * S_BLKSIZE;
    struct aged_file one = {time_add(time_from_s(file->stx_ctime.tv_sec), file->stx_ctime.tv_nsec),
                            t->unit == FLOOR_BYTES ? MAX(bytes, 1) : 1};
    if (is_log(name) && one.amount < t->wanted)
        one.changed = 0;
    if (is_log(name) && bytes <= LOG_SIZE_MAX)
        one.amount = 0;
    return one;
}

static void list_file(void *ctx, int, const char *name, const struct statx *file)
{
    struct trimming *t = ctx;
    struct aged_file one = describe(t, name, file);
    if (one.amount > 0)
        buf_append(&t->files, &one, sizeof(one));
}

static void delete_if_new(void *ctx, int at, const char *name, const struct statx *file)
{
    struct trimming *t = ctx;
    struct aged_file one = describe(t, name, file);
    if (one.amount == 0 || strcmp(name, t->note) == 0 || compare_ages(&one, &t->last) > 0 ||
        unlinkat(at, name, 0) < 0)
        return;
    t->freed += one.amount;
}

// The second walk deletes by descriptors, since the owner could put a link into a listed path.
int64_t results_trim(const char *sandbox, enum floor_unit unit, int64_t wanted, bool is_result)
{
    if (wanted <= 0)
        return 0;
    const int64_t held = measure_directory(sandbox, unit, 0);
    struct trimming t = {.unit = unit, .wanted = wanted};
    measure_each_file(sandbox, list_file, &t);
    struct aged_file *files = (void *)t.files.data;
    const size_t count = t.files.size / sizeof(*files);
    if (count > 0)
        qsort(files, count, sizeof(*files), compare_ages);
    int64_t chosen = 0;
    for (size_t i = 0; i < count && chosen < wanted; i++) {
        t.last = files[i];
        chosen += files[i].amount;
    }
    buf_free(&t.files);
    if (chosen < wanted && 2 * chosen < held) { // directories take the room
        results_empty(sandbox);
        return held;
    }
    log_warning("Deleting the newest files in the sandbox '%s' for lack of room", sandbox);
    AUTO_CLOSE int fd = open(sandbox, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    t.note = is_result ? RESULTS_DELETED_FILE : RESULTS_TRIMMED_FILE;
    write_note(fd, t.note);
    measure_each_file(sandbox, delete_if_new, &t);
    write_note(fd, t.note);
    return t.freed;
}

// ---- fetched results ----

void results_delete_fetched(const char *work_dir, enum floor_unit unit, int64_t wanted)
{
    AUTO_FREE char *root = mem_printf("%s/uploads", work_dir);
    FTS *walk = fts_open((char *[]){root, NULL}, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
    for (const FTSENT *link; walk != NULL && wanted > 0 && (link = fts_read(walk)) != NULL;) {
        if (link->fts_info != FTS_SL || !text_ends_with(link->fts_name, RESULTS_FETCHED_SUFFIX))
            continue;
        AUTO_FREE char *copy = mem_printf("%s/" UPLOAD_DIRECTORY, link->fts_path);
        int64_t amount = measure_directory(copy, unit, 0);
        AUTO_CLOSE int sandbox = open(link->fts_path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (amount <= remains[unit] || sandbox < 0)
            continue;
        write_note(sandbox, RESULTS_DELETED_FILE);
        if (path_remove_tree(copy, NULL) < 0)
            log_warning("Failed to delete '%s'", copy);
        write_note(sandbox, RESULTS_DELETED_FILE);
        (void)unlink(link->fts_path);
        wanted -= amount;
    }
    if (walk != NULL)
        fts_close(walk);
}

// ---- other results ----

static int compare_results(const void *left, const void *right)
{
    const struct result *a = left, *b = right;
    if (*a->job_amount != *b->job_amount)
        return *a->job_amount > *b->job_amount ? -1 : 1;
    return (a->number > b->number) - (a->number < b->number);
}

size_t results_delete(const struct results_order *order)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    [[gnu::cleanup(map_free)]] struct map jobs = MAP_INIT; // name -> its job_amount
    struct result *results = arena_calloc(arena, order->count + 1, sizeof(*results));
    size_t count = 0, deleted = 0;
    int64_t held = 0;
    for (size_t i = 0; i < order->count; i++) {
        const char *path = order->paths[i], *id = strrchr(path, '/') + 1;
        const char *job = arena_strndup(arena, id, agent_job_name_size(id));
        if (!map_has(&jobs, job))
            map_put(&jobs, job, arena_zalloc(arena, sizeof(int64_t)));
        struct result *one = &results[count];
        *one =
            (struct result){path, i, measure_directory(path, order->unit, 0), map_get(&jobs, job)};
        *one->job_amount += one->amount;
        held += one->amount;
        count += one->amount > 0;
    }
    if (held < order->held_min)
        return 0;
    qsort(results, count, sizeof(*results), compare_results);
    for (int64_t wanted = order->wanted; wanted > 0 && deleted < count;) {
        const struct result *one = &results[deleted++];
        if (one->amount > remains[order->unit])
            results_empty(arena_printf(arena, "%s/runs/latest", one->path));
        else if (path_remove_tree(one->path, NULL) == 0)
            log_warning("Deleted '%s' for lack of room", one->path);
        wanted -= one->amount - measure_directory(one->path, order->unit, 0);
    }
    return deleted;
}
