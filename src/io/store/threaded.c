// SPDX-License-Identifier: Apache-2.0
//
// Runs SQLite on a thread, so that a slow or full disk does not block the loop. The thread gets
// copies and returns copies. It knows neither the store nor the loop, and signals an eventfd when
// it is done. One order (a commit or a walk) runs at a time. After one idle second, or ten busy
// ones, the thread folds the log into the database, so that the database file alone is complete. A
// backup copy is made in pieces between orders, and has no timeout. The thread also looks whether
// the file and its log are at their paths: after each order, and every few seconds.
//
//   IDLE ──begin_…──> WORKING ──done──> IDLE
//                      │   ^ └─the disk is full──> WAITING ──after a moment──> WORKING
//                      │   └──────────────────────────┘ │
//                      └── the patience is over <───────┘──> LEFT (fails; a thread that is stuck in
//                                                            the kernel is left behind, with its
//                                                            part)

#include <errno.h>
#include <pthread.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "env/thread.h"
#include "store/backend.h"
#include "store/seal.h"
#include "store/sqlite_file.h"
#include "store/store_threaded.h"

#define PLACE_MAGIC 0x74687265u
#define RETRY_NS (500 * NS_PER_MS)

enum { QUIET_S = 1, BUSY_S = 10, LOOK_S = 5, END_S = 3 };

enum order { NOTHING, COMMIT, WALK, QUIT };

// The backup copy that the thread makes between orders. The thread owns it while `is_wanted`.
struct copying {
    bool is_wanted;
    bool is_done;
    int result;
    void *data;
    size_t size;
    struct error err;
};

struct watched {
    char *path;
    struct stat opened; // st_nlink is 0 until the file was seen
    bool is_misplaced;
};

// The thread's state. `lock` guards `order`, `is_done`, `is_misplaced` and both flags of `copying`.
// The thread owns an order's data until the order is done.
struct worker {
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t ordered;
    enum order order;
    bool is_done;
    bool is_misplaced; // an open file is not at its path
    struct watched file, log;
    int wake; // the eventfd; the thread writes
    const struct store_backend *backend;
    void *inner;
    bool folds;          // the log is folded in when it is quiet
    bool is_synced;      // the batches must survive a power loss
    struct arena *arena; // of batches and found
    struct store_batch *batches;
    size_t batch_count;
    struct store_item *found;
    size_t found_count, found_capacity;
    struct copying copying;
    int result;
    struct error err;
    // Only the thread uses these.
    time_t fold_by;          // monotonic deadline for the next fold; 0: nothing to fold
    struct error fold_error; // why a fold failed; the next order reports it
};

enum place_state { IDLE, WORKING, WAITING, LEFT };

struct place {
    uint32_t magic;
    enum place_state state;
    enum order order;
    bool was_full; // so that a full disk is logged once per order
    struct error full;
    bool is_misplaced; // as the thread has last said
    struct env *env;
    struct store *store;
    struct worker *worker;
    uv_poll_t *poll;
    char *name; // for the log: "registry"
    char *path;
    bool is_synced; // later flushes must survive a power loss
    bool must_sync; // so must a flush that has not started yet
    int64_t fetch_timeout_ns, store_timeout_ns;
    struct timer patience;
    struct timer retry;
};

// ---- the thread ----

static void note_found(void *ctx, const struct store_item *item)
{
    struct worker *w = ctx;
    if (w->found_count == w->found_capacity) {
        w->found_capacity = w->found_capacity * 2 + 64;
        w->found = mem_realloc_array(w->found, w->found_capacity, sizeof(*w->found));
    }
    void *value = arena_alloc(w->arena, item->size + 1);
    memcpy(value, item->value, item->size);
    w->found[w->found_count++] = (struct store_item){
        .key = arena_strdup(w->arena, item->key), .value = value, .size = item->size};
}

static time_t seconds_now(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec;
}

static void work(struct worker *w, enum order order)
{
    w->err = w->fold_error;
    w->result = w->fold_error.code;
    if (w->result < 0)
        return;
    if (order == COMMIT) {
        w->backend->set_synced(w->inner, w->is_synced);
        w->result = w->backend->commit(w->inner, w->batches, w->batch_count, &w->err);
        if (w->folds && w->fold_by == 0)
            w->fold_by = seconds_now() + BUSY_S;
    } else {
        w->result = w->backend->walk(w->inner, note_found, w, &w->err);
    }
}

static void wake_loop(struct worker *w)
{
    uint64_t one = 1;
    ssize_t written = write(w->wake, &one, sizeof(one));
    CHECK(written == (ssize_t)sizeof(one));
}

// Other errors, as of a network's disk that is away, say nothing about the file.
static void look_at(struct watched *one)
{
    struct stat found;
    if (stat(one->path, &found) != 0) {
        one->is_misplaced |= one->opened.st_nlink != 0 && (errno == ENOENT || errno == ENOTDIR);
        return;
    }
    if (one->opened.st_nlink == 0)
        one->opened = found;
    one->is_misplaced = found.st_dev != one->opened.st_dev || found.st_ino != one->opened.st_ino;
}

// The lock is held before and after.
static void look_at_path(struct worker *w)
{
    pthread_mutex_unlock(&w->lock);
    look_at(&w->file);
    look_at(&w->log);
    bool is_misplaced = w->file.is_misplaced || w->log.is_misplaced;
    pthread_mutex_lock(&w->lock);
    if (is_misplaced != w->is_misplaced)
        wake_loop(w);
    w->is_misplaced = is_misplaced;
}

// With the lock held before and after.
static void copy_piece(struct worker *w)
{
    struct copying *c = &w->copying;
    pthread_mutex_unlock(&w->lock);
    c->result = w->backend->copy(w->inner, &c->data, &c->size, &c->err);
    if (c->result == 0 && (c->result = seal_add_now(&c->data, &c->size, &c->err)) < 0)
        mem_free(TAKE_PTR(c->data));
    pthread_mutex_lock(&w->lock);
    if (c->result == STORE_COPY_GOES_ON)
        return;
    c->is_wanted = false;
    c->is_done = true;
    wake_loop(w);
}

// Waits for an order, and folds the log in if none comes in time. The lock is held before and
// after.
static void wait_for_order(struct worker *w)
{
    struct timespec until;
    clock_gettime(CLOCK_MONOTONIC, &until);
    if (w->fold_by == 0) {
        until.tv_sec += LOOK_S;
        if (pthread_cond_clockwait(&w->ordered, &w->lock, CLOCK_MONOTONIC, &until) == ETIMEDOUT)
            look_at_path(w);
        return;
    }
    until.tv_sec = until.tv_sec + QUIET_S < w->fold_by ? until.tv_sec + QUIET_S : w->fold_by;
    if (pthread_cond_clockwait(&w->ordered, &w->lock, CLOCK_MONOTONIC, &until) != ETIMEDOUT)
        return;
    pthread_mutex_unlock(&w->lock);
    // On a full disk the data stays in the log until there is room.
    struct error err = {0};
    int r = w->backend->fold(w->inner, &err);
    w->fold_by = r == -ENOSPC ? seconds_now() + BUSY_S : 0;
    if (r < 0 && r != -ENOSPC) {
        w->fold_error = err;
        w->fold_error.code = r;
    }
    pthread_mutex_lock(&w->lock);
}

static void *run_worker(void *ctx)
{
    struct worker *w = ctx;
    pthread_mutex_lock(&w->lock);
    while (w->order != QUIT) {
        if (w->order == NOTHING) {
            if (w->copying.is_wanted)
                copy_piece(w);
            else
                wait_for_order(w);
            continue;
        }
        enum order order = w->order;
        pthread_mutex_unlock(&w->lock);
        work(w, order);
        pthread_mutex_lock(&w->lock);
        if (w->order == order)
            w->order = NOTHING;
        w->is_done = true;
        pthread_mutex_unlock(&w->lock); // or the loop would sleep again at the lock
        wake_loop(w);
        pthread_mutex_lock(&w->lock);
        look_at_path(w);
    }
    pthread_mutex_unlock(&w->lock);
    w->backend->free(w->inner); // folds the log in, too
    return NULL;
}

static void give_order(struct worker *w, enum order order)
{
    pthread_mutex_lock(&w->lock);
    w->order = order;
    w->is_done = false;
    pthread_mutex_unlock(&w->lock);
    pthread_cond_signal(&w->ordered);
}

// A thread that is stuck in the kernel is abandoned with its state, since the process ends soon.
static void end_worker(struct worker *w, const char *name)
{
    give_order(w, QUIT);
    struct timespec until;
    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += END_S;
    if (pthread_clockjoin_np(w->thread, NULL, CLOCK_MONOTONIC, &until) != 0) {
        log_warning("The disk of the %s takes long: not waiting for it. Nothing is lost", name);
        pthread_detach(w->thread);
        return;
    }
    pthread_cond_destroy(&w->ordered);
    pthread_mutex_destroy(&w->lock);
    arena_free(w->arena);
    mem_free(w->found);
    mem_free(w->file.path);
    mem_free(w->log.path);
    mem_free(w->copying.data);
    close(w->wake);
    mem_free(w);
}

static int start_worker(struct worker *w, struct error *err)
{
    w->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (w->wake < 0)
        return error_errno(err, -errno, "Failed to make an eventfd");
    CHECK(pthread_mutex_init(&w->lock, NULL) == 0 && pthread_cond_init(&w->ordered, NULL) == 0);
    int r = env_thread_new(&w->thread, run_worker, w);
    return r != 0 ? error_set(err, -r, "Failed to start a thread: %s", strerror(r)) : 0;
}

// ---- the loop ----

static void finish(struct place *p, enum place_state state, int result, const struct error *err)
{
    p->state = state;
    env_timer_cancel(p->env, &p->patience);
    env_timer_cancel(p->env, &p->retry);
    store_backend_done(p->store, result, err);
}

static void end_order(struct place *p)
{
    struct worker *w = p->worker;
    if (w->result == -ENOSPC && p->order == COMMIT) {
        if (!p->was_full)
            log_error("Cannot write the %s at %s: %s; trying again", p->name, p->path, w->err.text);
        p->was_full = true;
        p->full = w->err;
        p->state = WAITING;
        env_timer_set(p->env, &p->retry, RETRY_NS);
        return;
    }
    if (p->was_full && w->result == 0)
        log_info("There is room again: the %s is written", p->name);
    for (size_t i = 0; i < w->found_count && w->result == 0; i++)
        store_backend_item(p->store, &w->found[i]);
    w->found_count = 0;
    arena_reset(w->arena);
    struct error err = w->err;
    finish(p, IDLE, w->result, w->result < 0 ? &err : NULL);
}

// The store goes on with the open file, since that may be the only copy.
static void note_misplaced(struct place *p, bool is_misplaced)
{
    if (is_misplaced && !p->is_misplaced)
        log_error("%s or its -wal was moved, replaced or deleted while in use, so a restart may "
                  "not find the %s. Put both back before a restart. If they are deleted, "
                  "first take a backup, or drain an agent (docs/troubleshooting/corruption.md)",
                  p->path, p->name);
    if (!is_misplaced && p->is_misplaced)
        log_info("%s is back in its place", p->path);
    p->is_misplaced = is_misplaced;
}

static void on_wake(uv_poll_t *poll, int status, int events)
{
    (void)status;
    (void)events;
    struct place *p = CHECK_CAST(place, PLACE_MAGIC, poll->data);
    struct worker *w = p->worker;
    uint64_t count;
    if (read(w->wake, &count, sizeof(count)) != (ssize_t)sizeof(count))
        return;
    pthread_mutex_lock(&w->lock);
    bool is_done = w->is_done, is_misplaced = w->is_misplaced;
    w->is_done = false;
    struct copying copied = {0};
    if (w->copying.is_done) {
        copied = w->copying;
        w->copying = (struct copying){0};
    }
    pthread_mutex_unlock(&w->lock);
    note_misplaced(p, is_misplaced);
    // Report the copy first, since it may lack a commit that has also just finished.
    if (copied.is_done)
        store_backend_copied(p->store, copied.result, copied.data, copied.size, &copied.err);
    if (is_done && p->state == WORKING)
        end_order(p);
}

static void on_retry_due(struct timer *timer, struct instant now)
{
    (void)now;
    struct place *p = CONTAINER_OF(timer, struct place, retry);
    CHECK(p->state == WAITING);
    p->state = WORKING;
    give_order(p->worker, COMMIT);
}

static void on_patience_over(struct timer *timer, struct instant now)
{
    (void)now;
    struct place *p = CONTAINER_OF(timer, struct place, patience);
    AUTO_BUF struct buf duration = BUF_INIT;
    text_put_duration(&duration, p->order == COMMIT ? p->store_timeout_ns : p->fetch_timeout_ns);
    struct error err;
    // A write that is still running may or may not reach the disk.
    error_set(&err, -ETIMEDOUT, "%s was not %s within %s%s%s", p->path,
              p->order == COMMIT ? "written" : "read", duration.data, p->was_full ? ": " : "",
              p->was_full ? p->full.text : "");
    finish(p, p->state == WAITING ? IDLE : LEFT, -ETIMEDOUT, &err);
}

static void begin(struct place *p, enum order order)
{
    CHECK(p->state == IDLE);
    p->state = WORKING;
    p->order = order;
    p->was_full = false;
    int64_t timeout_ns = order == COMMIT ? p->store_timeout_ns : p->fetch_timeout_ns;
    if (timeout_ns > 0)
        env_timeout_set(p->env, &p->patience, timeout_ns);
    give_order(p->worker, order);
}

static void begin_commit(void *place, struct store *store, const struct store_batch *batches,
                         size_t count)
{
    struct place *p = place;
    CHECK(store == p->store);
    struct worker *w = p->worker;
    arena_reset(w->arena);
    w->batches = arena_calloc(w->arena, count + 1, sizeof(*w->batches));
    w->batch_count = count;
    for (size_t i = 0; i < count; i++) {
        struct store_batch *copy = &w->batches[i];
        copy->count = batches[i].count;
        copy->items = arena_calloc(w->arena, copy->count + 1, sizeof(*copy->items));
        for (size_t k = 0; k < copy->count; k++) {
            const struct store_item *item = &batches[i].items[k];
            copy->items[k].key = arena_strdup(w->arena, item->key);
            copy->items[k].size = item->size;
            if (item->value != NULL) {
                void *value = arena_alloc(w->arena, item->size + 1);
                memcpy(value, item->value, item->size);
                copy->items[k].value = value;
            }
        }
    }
    w->is_synced = p->is_synced || p->must_sync;
    p->must_sync = false;
    begin(p, COMMIT);
}

static void set_synced(void *place, bool is_synced)
{
    struct place *p = place;
    p->must_sync |= p->is_synced && p->state != IDLE;
    p->is_synced = is_synced;
}

static void begin_walk(void *place, struct store *store)
{
    struct place *p = place;
    CHECK(store == p->store);
    p->worker->found_count = 0;
    arena_reset(p->worker->arena);
    begin(p, WALK);
}

static void begin_copy(void *place, struct store *store)
{
    struct place *p = place;
    struct worker *w = p->worker;
    CHECK(store == p->store);
    pthread_mutex_lock(&w->lock);
    w->copying.is_wanted = true;
    pthread_cond_signal(&w->ordered);
    pthread_mutex_unlock(&w->lock);
}

static void on_poll_closed(uv_handle_t *handle)
{
    mem_free(handle);
}

static void free_place(void *place)
{
    struct place *p = place;
    env_timer_cancel(p->env, &p->patience);
    env_timer_cancel(p->env, &p->retry);
    if (p->poll != NULL)
        uv_close((uv_handle_t *)p->poll, on_poll_closed);
    if (p->state == LEFT)
        pthread_detach(p->worker->thread); // the process ends soon; what the thread uses stays
    else
        end_worker(p->worker, p->name);
    mem_free(p->name);
    mem_free(p->path);
    p->magic = 0;
    mem_free(p);
}

bool store_is_misplaced(struct store *store)
{
    const struct store_backend *backend;
    const struct place *p = store_place(store, &backend);
    return backend->free == free_place && p->is_misplaced;
}

int store_give_thread(struct env *env, struct store *store, const char *name, const char *path,
                      struct error *err)
{
    static const struct store_backend backend = {.begin_commit = begin_commit,
                                                 .begin_walk = begin_walk,
                                                 .begin_copy = begin_copy,
                                                 .set_synced = set_synced,
                                                 .free = free_place};
    struct worker *w = mem_zalloc(sizeof(*w));
    w->inner = store_place(store, &w->backend);
    w->arena = arena_new(0, 0);
    w->file.path = mem_strdup(path);
    w->log.path = mem_printf("%s-wal", path);
    look_at(&w->file);
    look_at(&w->log);
    int r = start_worker(w, err);
    if (r < 0) {
        if (w->wake >= 0)
            close(w->wake);
        arena_free(w->arena);
        mem_free(w->file.path);
        mem_free(w->log.path);
        mem_free(w);
        return r;
    }
    struct place *p = mem_zalloc(sizeof(*p));
    p->magic = PLACE_MAGIC;
    p->env = env;
    p->store = store;
    p->worker = w;
    p->name = mem_strdup(name);
    p->path = mem_strdup(path);
    p->is_synced = true;
    p->patience.run = on_patience_over;
    p->retry.run = on_retry_due;
    p->poll = mem_zalloc(sizeof(*p->poll));
    p->poll->data = p;
    CHECK(uv_poll_init(env_loop(env), p->poll, w->wake) == 0);
    CHECK(uv_poll_start(p->poll, UV_READABLE, on_wake) == 0);
    store_set_place(store, &backend, p);
    return 0;
}

int store_threaded_open(struct env *env, const struct store_threaded_options *options,
                        struct store **ret_store, struct error *err)
{
    const struct store_backend *backend;
    void *inner;
    int r = sqlite_place_open(options->path, true, &inner, &backend, err);
    if (r < 0)
        return r;
    if (options->has_large_values)
        sqlite_place_use_rowids(inner);
    if (options->keeps_room)
        sqlite_place_keep_room(inner, sqlite_file_choose_room(options->path));
    struct store *store = store_new(backend, inner);
    r = store_give_thread(env, store, "registry", options->path, err);
    if (r < 0) {
        store_free(store);
        return r;
    }
    struct place *p = store_place(store, &backend);
    p->worker->folds = true; // the thread reads it with its first order
    p->fetch_timeout_ns = options->fetch_timeout_ns;
    p->store_timeout_ns = options->store_timeout_ns;
    *ret_store = store;
    return 0;
}
