// SPDX-License-Identifier: Apache-2.0
//
// A thread appends the rows as soon as they come. After each batch of the database a new file
// begins, and those go whose rows the database has. So there are few files.
// A file's name has the start of its process and a number, so names sort by age.
//
// Acknowledgements wait for that thread. So the database's thread closes and removes old files.

#include "masterd/usage/journal.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/words.h"
#include "store/ended_rows.h"

#define PREFIX "usage-rows."
#define PATIENCE_NS (250 * NS_PER_MS) // then nobody waits for the disk
#define EXIT_PATIENCE_NS NS_PER_S
#define DISK_RESERVE (UINT64_C(64) << 20) // left to the registry and the log

enum { WAITING_SIZE_MAX = 64 << 20, FILE_SIZE_MAX = 1 << 30, SYNCED_TASK_MS = 1000 };

// The file that was written last stays open, since a clerk may have to open it.
struct open_file {
    int fd; // -1: none
    uint64_t file;
};

// One errand of a thread: it appends rows, or removes files. The last one does both.
struct errand {
    struct env_work work;
    struct journal *journal; // not for the thread
    char *name;
    uint64_t file; // that gets the rows
    struct buf rows;
    bool must_sync;
    uint64_t added;                     // the journal's, with these rows
    uint64_t remove_from, remove_until; // files; the last one is not included
    struct open_file open;              // the journal's, while the errand lasts
    int result;
    struct error err;
};

struct journal {
    struct env *env;
    char *name;
    void (*on_kept)(void *ctx);
    void *ctx;
    struct buf waiting; // rows that no errand has taken
    bool must_sync;     // one of those
    uint64_t added, kept;
    uint64_t oldest_file, first_needed_file, file; // those before the oldest are removed
    struct errand *errand, *removal;               // NULL: none is under way
    bool is_late;    // that errand has used up the patience, or else the last one has
    bool is_failing; // that was logged
    struct open_file open;
    struct timer late_timer;
    struct env_hook turn;
};

// ---- the threads ----

// Returns the path's directory as it is spelled, since the clerk goes by that (daemons/account).
static char *folder_of(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash != NULL ? mem_strndup(path, (size_t)(slash - path)) : mem_strdup(".");
}

static int check_disk(const struct statvfs *disk, const char *path, struct error *err)
{
    if (disk->f_blocks > 0 && (uint64_t)disk->f_bavail * disk->f_frsize < DISK_RESERVE)
        return error_set(err, -ENOSPC, "%s: its disk has less than 64MB left", path);
    return 0;
}

int journal_check_room(const char *path, struct error *err)
{
    AUTO_FREE char *folder = folder_of(path);
    struct statvfs disk;
    return statvfs(folder, &disk) == 0 ? check_disk(&disk, path, err) : 0;
}

static char *path_of(const struct errand *errand, uint64_t file)
{
    return mem_printf("%s%012llu", errand->name, (unsigned long long)file);
}

static int open_to_append(const char *path)
{
    enum { FLAGS = O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW | O_CLOEXEC };
    int fd = open(path, FLAGS, 0600);
    if (fd >= 0 || errno != ENOENT)
        return fd;
    AUTO_FREE char *folder = folder_of(path);
    (void)path_make_directories(folder, 0755, NULL);
    return open(path, FLAGS, 0600);
}

static int append_rows(struct errand *errand)
{
    AUTO_FREE char *path = path_of(errand, errand->file);
    struct statvfs disk;
    if (errand->open.fd < 0)
        errand->open = (struct open_file){.fd = open_to_append(path), .file = errand->file};
    if (errand->open.fd < 0)
        return error_errno(&errand->err, -errno, "%s", path);
    if (fstatvfs(errand->open.fd, &disk) == 0 && check_disk(&disk, path, &errand->err) < 0)
        return -ENOSPC;
    for (size_t at = 0; at < errand->rows.size;) {
        ssize_t count = write(errand->open.fd, errand->rows.data + at, errand->rows.size - at);
        if (count < 0)
            return error_errno(&errand->err, -errno, "%s", path);
        at += (size_t)count;
    }
    if (errand->must_sync && fsync(errand->open.fd) < 0)
        return error_errno(&errand->err, -errno, "%s", path);
    return 0;
}

static void run_errand(struct env_work *work)
{
    struct errand *errand = CONTAINER_OF(work, struct errand, work);
    if (errand->open.file != errand->file)
        fd_close_at(&errand->open.fd);
    if (errand->rows.size > 0)
        errand->result = append_rows(errand);
    for (uint64_t file = errand->remove_from; file < errand->remove_until; file++) {
        AUTO_FREE char *path = path_of(errand, file);
        (void)unlink(path);
    }
}

static void drop_errand(struct env_work *work)
{
    struct errand *errand = CONTAINER_OF(work, struct errand, work);
    fd_close_at(&errand->open.fd);
    buf_free(&errand->rows);
    mem_free(errand->name);
    mem_free(errand);
}

static int recover_file(const char *file, const char *path, const struct ended_limits *limits,
                        int64_t now_ms, struct error *err)
{
    AUTO_FREE char *data = NULL;
    AUTO_FREE struct ended_task *tasks = NULL;
    struct error why;
    size_t size = 0;
    if (file_read(file, FILE_SIZE_MAX, &data, &size, &why) < 0) {
        log_warning("Ended tasks from before the start are not recorded: %s", why.text);
        return 0;
    }
    size_t count = ended_rows_read(data, size, &tasks);
    int r = ended_add(path, tasks, count, limits, now_ms, err);
    if (r == 0)
        (void)unlink(file);
    return r;
}

// Appends the paths of the files that other processes have left, as `char *` into the arena.
static void list_left_files(const char *path, const char *own, struct arena *arena, struct buf *out)
{
    AUTO_FREE char *folder = folder_of(path);
    AUTO_DIR DIR *dir = opendir(folder);
    DIRECTORY_FOREACH (dir, entry) {
        if (!text_starts_with(entry->d_name, PREFIX))
            continue;
        char *file = arena_printf(arena, "%s/%s", folder, entry->d_name);
        if (!text_starts_with(file, own))
            buf_append(out, (const void *)&file, sizeof(file));
    }
}

int journal_recover(const char *path, const char *own, const struct ended_limits *limits,
                    int64_t now_ms, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_BUF struct buf list = BUF_INIT;
    list_left_files(path, own, arena, &list);
    char **files = (char **)(void *)list.data;
    size_t count = list.size / sizeof(*files);
    if (count == 0)
        return 0;
    qsort((void *)files, count, sizeof(*files), words_compare);
    int r = journal_check_room(path, err);
    for (size_t i = 0; r == 0 && i < count; i++)
        r = recover_file(files[i], path, limits, now_ms, err);
    return r;
}

// ---- the loop ----

static void note_kept(struct journal *j, uint64_t count)
{
    if (count <= j->kept)
        return;
    j->kept = count;
    j->on_kept(j->ctx);
}

static void on_errand_done(struct env_work *work)
{
    struct errand *errand = CONTAINER_OF(work, struct errand, work);
    struct journal *j = errand->journal;
    j->errand = NULL;
    j->is_late = !timer_is_set(&j->late_timer);
    j->open = errand->open;
    errand->open.fd = -1;
    if (errand->result < 0 && !j->is_failing)
        log_warning("A kill of the master would lose the tasks that have just ended: %s",
                    errand->err.text);
    if (errand->rows.size > 0)
        j->is_failing = errand->result < 0;
    env_timer_cancel(j->env, &j->late_timer);
    note_kept(j, errand->added);
    drop_errand(work);
    env_at_turn_end(j->env, &j->turn);
}

static void on_removed(struct env_work *work)
{
    struct errand *removal = CONTAINER_OF(work, struct errand, work);
    struct journal *j = removal->journal;
    j->removal = NULL;
    j->oldest_file = removal->remove_until;
    drop_errand(work);
    env_at_turn_end(j->env, &j->turn);
}

static struct errand *make_errand(struct journal *j, void (*done)(struct env_work *work))
{
    struct errand *errand = mem_alloc(sizeof(*errand));
    *errand = (struct errand){
        .work = {.run = run_errand, .done = done, .drop = drop_errand},
        .journal = j,
        .name = mem_strdup(j->name),
        .file = j->file,
        .rows = BUF_INIT,
        .open.fd = -1,
    };
    return errand;
}

static void give_open_file(struct journal *j, struct errand *errand)
{
    errand->open = j->open;
    j->open.fd = -1;
}

static void give_rows(struct journal *j, struct errand *errand)
{
    errand->rows = j->waiting;
    errand->added = j->added;
    errand->must_sync = j->must_sync;
    j->waiting = BUF_INIT;
    j->must_sync = false;
    give_open_file(j, errand);
}

static void give_old_files(const struct journal *j, struct errand *errand)
{
    errand->remove_from = j->oldest_file;
    errand->remove_until = j->first_needed_file;
}

static void end_turn(struct env_hook *hook, struct instant)
{
    struct journal *j = CONTAINER_OF(hook, struct journal, turn);
    if (j->errand != NULL)
        return; // it may yet make a file that is to be removed
    if (j->removal == NULL && j->oldest_file < j->first_needed_file) {
        j->removal = make_errand(j, on_removed);
        give_old_files(j, j->removal);
        if (j->open.file != j->file)
            give_open_file(j, j->removal);
        env_work_start(j->env, ENV_POOL_ENDED, &j->removal->work);
    }
    if (j->waiting.size == 0)
        return;
    j->errand = make_errand(j, on_errand_done);
    give_rows(j, j->errand);
    env_timer_set(j->env, &j->late_timer, PATIENCE_NS);
    env_work_start(j->env, ENV_POOL_JOURNAL, &j->errand->work);
}

static void on_late(struct timer *timer, struct instant)
{
    struct journal *j = CONTAINER_OF(timer, struct journal, late_timer);
    j->is_late = true;
    note_kept(j, j->added);
}

void journal_add(struct journal *j, const struct ended_task *task)
{
    j->added++;
    j->must_sync |= task->ended_ms - task->started_ms >= SYNCED_TASK_MS;
    if (j->waiting.size < WAITING_SIZE_MAX)
        ended_row_put(task, &j->waiting);
    if (j->is_late)
        j->kept = j->added; // nobody waits, so nobody needs to be told
    env_at_turn_end(j->env, &j->turn);
}

void journal_settle(struct journal *j, uint64_t count)
{
    j->file++;
    j->first_needed_file = count == j->added ? j->file : j->file - 1;
    if (count == j->added)
        buf_clear(&j->waiting);
    note_kept(j, count);
    env_at_turn_end(j->env, &j->turn);
}

uint64_t journal_added(const struct journal *j)
{
    return j->added;
}

uint64_t journal_kept(const struct journal *j)
{
    return j->kept;
}

const char *journal_name(const struct journal *j)
{
    return j->name;
}

// ---- life ----

struct journal *journal_new(struct env *env, const char *path, void (*on_kept)(void *ctx),
                            void *ctx)
{
    AUTO_FREE char *folder = folder_of(path);
    struct journal *j = mem_zalloc(sizeof(*j));
    j->env = env;
    j->name = mem_printf("%s/" PREFIX "%020lld.", folder, (long long)env_now(env).wall);
    j->open.fd = -1;
    j->on_kept = on_kept;
    j->ctx = ctx;
    j->late_timer.run = on_late;
    list_init(&j->turn.link);
    j->turn.run = end_turn;
    return j;
}

void journal_free(struct journal *j, bool is_settled)
{
    env_timer_cancel(j->env, &j->late_timer);
    env_hook_cancel(&j->turn);
    if (j->removal != NULL)
        env_work_forget(&j->removal->work); // the last errand removes its files
    bool is_idle = j->errand == NULL || env_work_await(j->env, &j->errand->work, EXIT_PATIENCE_NS);
    if (j->errand != NULL && is_idle)
        drop_errand(&j->errand->work);
    if (is_settled && j->added > 0) {
        j->first_needed_file = j->file + 1;
        buf_clear(&j->waiting);
    }
    if (is_idle && (j->waiting.size > 0 || j->oldest_file < j->first_needed_file)) {
        struct errand *last = make_errand(j, on_errand_done);
        give_rows(j, last);
        give_old_files(j, last);
        if (env_work_wait(j->env, ENV_POOL_JOURNAL, &last->work, EXIT_PATIENCE_NS))
            drop_errand(&last->work);
    }
    fd_close_at(&j->open.fd);
    buf_free(&j->waiting);
    mem_free(j->name);
    mem_free(j);
}
