// SPDX-License-Identifier: Apache-2.0
//
// Variables in ZooKeeper, a znode for each, as Mesos writes them.
//
//   read ──> no znode ──> create, after the path if that lacks
//     └────> the expected uuid ──> set, or delete, that version

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "libmesos/jvm/state.h"
#include "libmesos/jvm/zk_queue.h"

struct zk_storage {
    struct storage storage; // the first member
    struct zk_queue queue;
};

static struct zk_storage *storage_of(const void *data)
{
    return (struct zk_storage *)(uintptr_t)data;
}

static struct state_request *first(const struct zk_queue *q)
{
    return CONTAINER_OF(LIST_ENTRY(q->futures.next, struct future, link), struct state_request,
                        future);
}

static void finish(struct zk_queue *q, bool is_true)
{
    first(q)->is_true = is_true;
    zk_queue_finish(q, NULL);
}

static char *path_of(const struct zk_queue *q, const struct state_request *r)
{
    return mem_printf("%s/%s", q->url.path, r->variable->name);
}

// ---- changes ----

static void on_changed(int rc, const void *data)
{
    struct zk_queue *q = &storage_of(data)->queue;
    if (!zk_queue_take(q, rc))
        return;
    if (rc == ZOK || rc == ZBADVERSION || rc == ZNONODE)
        finish(q, rc == ZOK);
    else
        zk_queue_fail(q, rc,
                      first(q)->op == STATE_EXPUNGE ? "expunge a variable" : "store a variable");
}

static void on_set(int rc, const struct Stat *, const void *data)
{
    on_changed(rc, data);
}

static void on_created(int rc, const char *path, const void *data)
{
    (void)path;
    struct zk_queue *q = &storage_of(data)->queue;
    if (!zk_queue_take(q, rc))
        return;
    if (rc == ZOK)
        finish(q, true);
    else if (rc == ZNODEEXISTS)
        zk_queue_again(q); // another writer was faster, or our earlier attempt worked
    else if (rc == ZNONODE)
        zk_queue_make_path(q, "store a variable");
    else
        zk_queue_fail(q, rc, "store a variable");
}

static void create(struct zk_storage *s)
{
    struct zk_queue *q = &s->queue;
    AUTO_BUF struct buf entry = BUF_INIT;
    AUTO_FREE char *path = path_of(q, first(q));
    variable_put_entry(first(q)->variable, &entry);
    zk_queue_asked(q, zoo_acreate(zk_handle(q->zk), path, entry.data, (int)entry.size,
                                  zk_acl(q->zk), 0, on_created, s));
}

static void change(struct zk_storage *s, int32_t version)
{
    struct zk_queue *q = &s->queue;
    const struct state_request *r = first(q);
    AUTO_FREE char *path = path_of(q, r);
    q->was_sent = true;
    if (r->op == STATE_EXPUNGE) {
        zk_queue_asked(q, zoo_adelete(zk_handle(q->zk), path, version, on_changed, s));
        return;
    }
    AUTO_BUF struct buf entry = BUF_INIT;
    variable_put_entry(r->variable, &entry);
    zk_queue_asked(
        q, zoo_aset(zk_handle(q->zk), path, entry.data, (int)entry.size, version, on_set, s));
}

// ---- reading ----

static void on_read(int rc, const char *value, int size, const struct Stat *stat, const void *data)
{
    struct zk_storage *s = storage_of(data);
    struct zk_queue *q = &s->queue;
    if (!zk_queue_take(q, rc))
        return;
    if (rc != ZOK && rc != ZNONODE) {
        zk_queue_fail(q, rc, "read a variable");
        return;
    }
    struct state_request *r = first(q);
    struct buf entry = {.data = (char *)(uintptr_t)value, .size = size > 0 ? (size_t)size : 0};
    struct error why = {0};
    int found = state_find(r, rc == ZOK ? &entry : NULL, &why);
    if (found == STATE_CHANGE && rc == ZOK) {
        change(s, stat->version);
    } else if (found == STATE_CHANGE) {
        create(s);
    } else {
        // A missing variable counts as expunged if we sent the delete and lost its response.
        r->is_true |= r->op == STATE_EXPUNGE && rc == ZNONODE && q->was_sent;
        zk_queue_finish(q, found < 0 ? &why : NULL);
    }
}

static void on_names(int rc, const struct String_vector *names, const void *data)
{
    struct zk_queue *q = &storage_of(data)->queue;
    if (!zk_queue_take(q, rc))
        return;
    if (rc != ZOK && rc != ZNONODE) {
        zk_queue_fail(q, rc, "list the variables");
        return;
    }
    for (int i = 0; rc == ZOK && i < names->count; i++)
        buf_append(&first(q)->names, names->data[i], strlen(names->data[i]) + 1);
    finish(q, true);
}

static void begin(struct zk_queue *q, struct future *f)
{
    struct zk_storage *s = CONTAINER_OF(q, struct zk_storage, queue);
    const struct state_request *r = CONTAINER_OF(f, struct state_request, future);
    if (r->op == STATE_NAMES) {
        const char *path = q->url.path[0] != '\0' ? q->url.path : "/";
        zk_queue_asked(q, zoo_aget_children(zk_handle(q->zk), path, 0, on_names, s));
        return;
    }
    AUTO_FREE char *path = path_of(q, r);
    zk_queue_asked(q, zoo_aget(zk_handle(q->zk), path, 0, on_read, s));
}

// ---- any thread ----

static void ask(struct storage *storage, struct future *f)
{
    struct zk_storage *s = CONTAINER_OF(storage, struct zk_storage, storage);
    const struct state_request *r = CONTAINER_OF(f, struct state_request, future);
    AUTO_BUF struct buf entry = BUF_INIT;
    if (r->op == STATE_STORE)
        variable_put_entry(r->variable, &entry);
    if (entry.size > ZK_QUEUE_DATA_MAX) {
        struct error why;
        error_set(&why, -EFBIG, "Serialized data is too big (> 1 MB)");
        future_finish(f, &why);
        return;
    }
    zk_queue_ask(&s->queue, f);
}

static void close_storage(struct storage *storage)
{
    zk_queue_close(&CONTAINER_OF(storage, struct zk_storage, storage)->queue);
}

static void free_storage(struct zk_queue *q)
{
    mem_free(CONTAINER_OF(q, struct zk_storage, queue));
}

int storage_zookeeper_open(const char *servers, const char *path, const char *credentials,
                           int64_t session_timeout_ns, struct storage **ret_storage,
                           struct error *err)
{
    struct zk_storage *s = mem_zalloc(sizeof(*s));
    s->storage = (struct storage){.ask = ask, .close = close_storage};
    s->queue.begin = begin;
    s->queue.free = free_storage;
    int r = zk_queue_open(&s->queue, servers, path, credentials, session_timeout_ns, err);
    if (r < 0)
        mem_free(s);
    else
        *ret_storage = &s->storage;
    return r;
}
