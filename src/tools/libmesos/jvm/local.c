// SPDX-License-Identifier: Apache-2.0

#include "libmesos/jvm/local.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"

static struct {
    pthread_mutex_t lock; // guards what follows
    struct list all;      // of struct local
} opened = {.lock = PTHREAD_MUTEX_INITIALIZER, .all = LIST_INIT(opened.all)};

int local_check(const char *path, struct error *err)
{
    AUTO_FREE char *current = mem_printf("%s/CURRENT", path); // LevelDB's
    if (access(current, F_OK) != 0)
        return 0;
    return error_set(err, -EEXIST,
                     "%s has a LevelDB database of Apache Mesos, which this library does not read. "
                     "Name another path to begin anew",
                     path);
}

static int open_store(struct local *l, struct error *err)
{
    if (l->store != NULL)
        return 0;
    AUTO_FREE char *file = mem_printf("%s/meseta.db", l->path);
    return store_sqlite_open(file, &l->store, err);
}

static int open_new(const char *path, struct local **ret_local, struct error *err)
{
    int r = local_check(path, err);
    if (r < 0)
        return r;
    if (mkdir(path, 0700) != 0 && errno != EEXIST)
        return error_errno(err, -errno, "Failed to make the directory %s", path);
    struct local *l = mem_zalloc(sizeof(*l));
    l->path = mem_strdup(path);
    r = open_store(l, err);
    if (r < 0) {
        mem_free(l->path);
        mem_free(l);
        return r;
    }
    pthread_mutex_init(&l->lock, NULL);
    list_append(&opened.all, &l->link);
    *ret_local = l;
    return 0;
}

static struct local *find(const char *path)
{
    struct stat wanted, found;
    if (stat(path, &wanted) != 0)
        return NULL;
    LIST_FOREACH (&opened.all, struct local, link, l) {
        if (stat(l->path, &found) == 0 && found.st_dev == wanted.st_dev &&
            found.st_ino == wanted.st_ino)
            return l;
    }
    return NULL;
}

int local_open(const char *path, struct local **ret_local, struct error *err)
{
    pthread_mutex_lock(&opened.lock);
    struct local *l = find(path);
    int r = l != NULL ? 0 : open_new(path, &l, err);
    if (r == 0) {
        l->holders++;
        *ret_local = l;
    }
    pthread_mutex_unlock(&opened.lock);
    return r;
}

void local_close(struct local *l)
{
    pthread_mutex_lock(&opened.lock);
    if (--l->holders == 0) {
        list_remove(&l->link);
        store_free(l->store);
        pthread_mutex_destroy(&l->lock);
        mem_free(l->path);
        mem_free(l);
    }
    pthread_mutex_unlock(&opened.lock);
}

// Closes the store after an error, which is permanent for it. The next call reopens it: the disk
// may have room again by then.
static int end(struct local *l, int r)
{
    if (r < 0)
        l->store = store_free(l->store);
    return r;
}

int local_read(struct local *l, const char *key, struct buf *out, struct error *err)
{
    int r = open_store(l, err);
    return r < 0 ? r : end(l, store_read(l->store, key, out, err));
}

struct outcome {
    int result;
    struct error *err;
};

static void on_durable(void *ctx, int result, const struct error *err)
{
    struct outcome *outcome = ctx;
    outcome->result = result;
    if (result < 0 && outcome->err != NULL)
        *outcome->err = *err;
}

int local_write(struct local *l, const struct store_item *items, size_t count, struct error *err)
{
    int r = open_store(l, err);
    if (r < 0)
        return r;
    struct outcome outcome = {.err = err};
    store_apply(l->store, items, count, on_durable, &outcome);
    store_flush(l->store);
    return end(l, outcome.result);
}

struct walk {
    store_loaded_fn *loaded;
    void *ctx;
    struct outcome outcome;
};

static void on_loaded(void *ctx, int result, const struct store_item *items, size_t count,
                      const struct error *err)
{
    struct walk *walk = ctx;
    on_durable(&walk->outcome, result, err);
    if (result == 0)
        walk->loaded(walk->ctx, 0, items, count, NULL);
}

int local_walk(struct local *l, store_loaded_fn *loaded, void *ctx, struct error *err)
{
    int r = open_store(l, err);
    if (r < 0)
        return r;
    struct walk walk = {.loaded = loaded, .ctx = ctx, .outcome.err = err};
    store_load(l->store, on_loaded, &walk);
    store_flush(l->store);
    return end(l, walk.outcome.result);
}
