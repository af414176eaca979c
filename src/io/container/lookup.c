// SPDX-License-Identifier: Apache-2.0

#include "container/lookup.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "base/buf.h"
#include "base/log.h"
#include "base/map.h"
#include "base/mem.h"

#define LONG_NS (5 * NS_PER_S) // a lookup that takes longer is logged

struct lookups {
    struct env *env;
    const char *launcher_dir, *runtime_dir;
    struct map queries; // kind, how, name -> struct query
    struct map turns;   // name -> its newest struct query, for is_one_by_one
};

struct query {
    struct env_work work;
    struct lookups *all;
    const struct lookup_kind *kind;
    char *key;
    char *name; // followed by the details, each with its NUL
    uint64_t how;
    void *found; // NULL on an error
    struct error err;
    struct list waiters; // lookup.link
    struct timer patience;
    struct query *behind; // the next query for this name, for is_one_by_one
    bool is_started;
    bool is_unconditional;            // it runs even without waiters
    char *launcher_dir, *runtime_dir; // for tries_own_directories
    const char *_Atomic trying;       // the one of these that the thread waits for, or NULL
};

// Both calls reach the server of a network file system. The second also waits for a frozen disk.
static void try_own_directories(struct query *query)
{
    struct statvfs disk;
    query->trying = query->launcher_dir;
    (void)statvfs(query->launcher_dir, &disk);
    query->trying = query->runtime_dir;
    (void)utimensat(AT_FDCWD, query->runtime_dir, NULL, 0);
    query->trying = NULL;
}

static void look(struct env_work *work)
{
    struct query *query = CONTAINER_OF(work, struct query, work);
    if (query->kind->tries_own_directories)
        try_own_directories(query);
    query->found = query->kind->find(query->name, query->how, &query->err);
}

static void drop(struct env_work *work)
{
    struct query *query = CONTAINER_OF(work, struct query, work);
    if (query->found != NULL)
        query->kind->free(query->found);
    mem_free(query->key);
    mem_free(query->name);
    mem_free(query->launcher_dir);
    mem_free(query->runtime_dir);
    mem_free(query);
}

static void start(struct query *query)
{
    struct env *env = query->all->env;
    query->is_started = true;
    env_timer_set(env, &query->patience, LONG_NS);
    env_work_start(env, query->kind->pool, &query->work);
}

// Starts the next query for this name, and drops those that have no waiters left.
static void start_next(struct query *last)
{
    struct query *next = last->behind;
    if (next == NULL) {
        map_remove(&last->all->turns, last->name);
    } else if (next->is_unconditional || !list_is_empty(&next->waiters)) {
        start(next);
    } else {
        map_remove(&next->all->queries, next->key);
        start_next(next);
        drop(&next->work);
    }
}

static void done(struct env_work *work)
{
    struct query *query = CONTAINER_OF(work, struct query, work);
    env_timer_cancel(query->all->env, &query->patience);
    map_remove(&query->all->queries, query->key);
    if (query->kind->is_one_by_one)
        start_next(query);
    while (!list_is_empty(&query->waiters)) {
        struct lookup *lookup = LIST_ENTRY(query->waiters.next, struct lookup, link);
        list_remove(&lookup->link);
        lookup->on_found(lookup, query->found, query->found == NULL ? &query->err : NULL);
    }
    drop(work);
}

static void takes_long(struct timer *timer, struct instant)
{
    const struct query *query = CONTAINER_OF(timer, struct query, patience);
    const char *directory = query->trying;
    if (directory != NULL)
        log_warning("The directory '%s' does not answer. New containers wait", directory);
    else
        log_warning("%s '%s' %s", query->kind->what, query->name, query->kind->complaint);
}

struct lookups *lookups_new(struct env *env, const char *launcher_dir, const char *runtime_dir)
{
    struct lookups *all = mem_zalloc(sizeof(*all));
    all->env = env;
    all->launcher_dir = launcher_dir;
    all->runtime_dir = runtime_dir;
    return all;
}

void lookups_free(struct lookups *all)
{
    if (all == NULL)
        return;
    bool is_answering = true;
    MAP_FOREACH (&all->queries, entry) {
        struct query *query = entry->value;
        env_timer_cancel(all->env, &query->patience);
        if (!query->is_started)
            drop(&query->work);
        else if (!query->is_unconditional || !is_answering)
            env_work_forget(&query->work);
        else if (env_work_await(all->env, &query->work, NS_PER_S))
            drop(&query->work);
        else
            is_answering = false;
    }
    map_free(&all->queries);
    map_free(&all->turns);
    mem_free(all);
}

void lookup_begin(struct lookups *all, const struct lookup_kind *kind, const char *name,
                  uint64_t how, struct lookup *lookup)
{
    lookup_begin_with(all, kind, name, (const char *const[]){NULL}, how, lookup);
}

const char *lookup_detail(const char *name, size_t index)
{
    for (size_t i = 0; i <= index; i++)
        name += strlen(name) + 1;
    return name;
}

void lookup_begin_with(struct lookups *all, const struct lookup_kind *kind, const char *name,
                       const char *const *details, uint64_t how, struct lookup *lookup)
{
    AUTO_BUF struct buf key = BUF_INIT;
    AUTO_BUF struct buf texts = BUF_INIT;
    buf_printf(&key, "%p %" PRIu64 " %s", (const void *)kind, how, name);
    buf_append(&texts, name, strlen(name) + 1);
    for (; *details != NULL; details++) {
        buf_printf(&key, "\n%s", *details);
        buf_append(&texts, *details, strlen(*details) + 1);
    }
    struct query *query = map_get(&all->queries, key.data);
    if (query == NULL) {
        query = mem_zalloc(sizeof(*query));
        query->work = (struct env_work){.run = look, .done = done, .drop = drop};
        query->all = all;
        query->kind = kind;
        query->key = buf_take(&key);
        query->name = buf_take(&texts);
        query->how = how;
        if (kind->tries_own_directories) {
            query->launcher_dir = mem_strdup(all->launcher_dir);
            query->runtime_dir = mem_strdup(all->runtime_dir);
        }
        query->patience.run = takes_long;
        list_init(&query->waiters);
        map_put(&all->queries, query->key, query);
        struct query *last = kind->is_one_by_one ? map_put(&all->turns, query->name, query) : NULL;
        if (last != NULL)
            last->behind = query;
        else
            start(query);
    }
    if (lookup != NULL)
        list_append(&query->waiters, &lookup->link);
    else
        query->is_unconditional = true;
}

void lookup_cancel(struct lookup *lookup)
{
    list_remove(&lookup->link);
}
