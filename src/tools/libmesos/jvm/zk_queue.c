// SPDX-License-Identifier: Apache-2.0

#include "libmesos/jvm/zk_queue.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "libmesos/jvm/loop.h"

#define RETRY_NS (100 * NS_PER_MS)

static struct future *first(const struct zk_queue *q)
{
    return list_is_empty(&q->futures) ? NULL : LIST_ENTRY(q->futures.next, struct future, link);
}

static void begin(struct zk_queue *q)
{
    struct future *f = first(q);
    if (f == NULL || q->is_asking)
        return;
    if (q->refused.code != 0)
        zk_queue_finish(q, &q->refused);
    else if (zk_is_connected(q->zk))
        q->begin(q, f);
}

void zk_queue_finish(struct zk_queue *q, const struct error *why)
{
    struct future *f = first(q);
    list_remove(&f->link);
    q->was_sent = false;
    q->path_made = 0;
    future_finish(f, why);
    future_release(f);
    env_timer_set(q->env, &q->retry, 0); // the next one
}

void zk_queue_fail(struct zk_queue *q, int rc, const char *what)
{
    struct error why = {0};
    zk_fail(rc, what, &why);
    zk_queue_finish(q, &why);
}

static bool is_lost(int rc)
{
    return rc == ZCONNECTIONLOSS || rc == ZOPERATIONTIMEOUT || rc == ZSESSIONEXPIRED ||
           rc == ZCLOSING || rc == ZINVALIDSTATE || rc == ZSESSIONMOVED;
}

bool zk_queue_take(struct zk_queue *q, int rc)
{
    if (q->is_closing)
        return false;
    q->is_asking = false;
    if (is_lost(rc))
        env_timer_set(q->env, &q->retry, RETRY_NS);
    return !is_lost(rc);
}

void zk_queue_asked(struct zk_queue *q, int rc)
{
    if (rc != ZOK) {
        env_timer_set(q->env, &q->retry, RETRY_NS);
        return;
    }
    q->is_asking = true;
    zk_touch(q->zk);
}

void zk_queue_again(struct zk_queue *q)
{
    env_timer_set(q->env, &q->retry, 0);
}

// ---- the path ----

static void make_next_part(struct zk_queue *q);

static void on_part_made(int rc, const char *value, const void *data)
{
    (void)value;
    struct zk_queue *q = (struct zk_queue *)(uintptr_t)data;
    if (!zk_queue_take(q, rc))
        return;
    // Ignore ZNOAUTH: that part may exist already. If not, the request itself will fail.
    if (rc != ZOK && rc != ZNODEEXISTS && rc != ZNOAUTH) {
        zk_queue_fail(q, rc, "make a znode of the path");
        return;
    }
    q->path_made += 1 + strcspn(q->url.path + q->path_made + 1, "/");
    make_next_part(q);
}

static void make_next_part(struct zk_queue *q)
{
    if (q->path_made == strlen(q->url.path)) {
        zk_queue_again(q);
        return;
    }
    size_t size = q->path_made + 1 + strcspn(q->url.path + q->path_made + 1, "/");
    AUTO_FREE char *part = mem_strndup(q->url.path, size);
    zk_queue_asked(q,
                   zoo_acreate(zk_handle(q->zk), part, "", 0, zk_acl(q->zk), 0, on_part_made, q));
}

void zk_queue_make_path(struct zk_queue *q, const char *what)
{
    if (q->path_made == strlen(q->url.path))
        zk_queue_fail(q, ZNOAUTH, what);
    else
        make_next_part(q);
}

// ---- events ----

static void on_retry(struct timer *timer, struct instant)
{
    begin(CONTAINER_OF(timer, struct zk_queue, retry));
}

static void on_zk(void *ctx, enum zk_event event)
{
    struct zk_queue *q = ctx;
    if (event == ZK_REFUSED)
        error_set(&q->refused, -EACCES, "Failed to authenticate with ZooKeeper");
    begin(q);
}

// ---- orders of Java's threads ----

struct queue_order {
    struct loop_task task;
    struct zk_queue *queue;
    struct future *future; // NULL: open, or close
    bool closes;
};

static void close_now(struct zk_queue *q)
{
    struct error why;
    error_set(&why, -ECANCELED, "No longer managing storage");
    q->is_closing = true;
    env_timer_cancel(q->env, &q->retry);
    zk_free(q->zk);
    LIST_FOREACH (&q->futures, struct future, link, f) {
        list_remove(&f->link);
        future_finish(f, &why);
        future_release(f);
    }
    zk_url_free(&q->url);
    q->free(q);
}

static void run_order(struct loop_task *task, struct env *env)
{
    struct queue_order *order = CONTAINER_OF(task, struct queue_order, task);
    struct zk_queue *q = order->queue;
    if (order->closes) {
        close_now(q);
    } else if (order->future != NULL) {
        list_append(&q->futures, &order->future->link);
        begin(q);
    } else {
        q->env = env;
        q->zk = zk_new(env, "state", &q->url, q->session_timeout_ns, on_zk, q);
    }
    mem_free(order);
}

static void post(struct zk_queue *q, struct future *f, bool closes)
{
    struct queue_order *order = mem_zalloc(sizeof(*order));
    order->task.run = run_order;
    order->queue = q;
    order->future = f;
    order->closes = closes;
    loop_post(&order->task);
}

int zk_queue_open(struct zk_queue *q, const char *servers, const char *path,
                  const char *credentials, int64_t session_timeout_ns, struct error *err)
{
    if (path[0] != '/')
        return error_set(err, -EINVAL, "The znode '%s' does not begin with a slash", path);
    int r = loop_start(err);
    if (r < 0)
        return r;
    q->url.servers = mem_strdup(servers);
    q->url.credentials = mem_strdup(credentials);
    size_t size = strlen(path);
    while (size > 0 && path[size - 1] == '/')
        size--;
    q->url.path = mem_strndup(path, size);
    q->session_timeout_ns = session_timeout_ns;
    q->retry.run = on_retry;
    list_init(&q->futures);
    post(q, NULL, false);
    return 0;
}

void zk_queue_ask(struct zk_queue *q, struct future *f)
{
    future_hold(f);
    post(q, f, false);
}

void zk_queue_close(struct zk_queue *q)
{
    post(q, NULL, true);
}
