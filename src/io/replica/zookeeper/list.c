// SPDX-License-Identifier: Apache-2.0
//
// Lists an election's candidates, for programs that ask once and have no loop of their own.

#include <errno.h>
#include <signal.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/timer.h"
#include "base/words.h"
#include "replica/zookeeper/election.h"
#include "replica/zookeeper/peers.h"
#include "replica/zookeeper/zk.h"

struct listing {
    struct env *env;
    struct zk *zk;
    struct zk_url url;
    struct timer timer;
    struct map peers; // see peers.h; in the order of their numbers
    bool is_complete;
    struct error err;
};

static void read_next(struct listing *l);

// Whether a response is to be used. After a lost connection, on_event starts again.
static bool is_usable(struct listing *l, int rc)
{
    if (rc == ZOK || rc == ZNONODE)
        return true;
    if (rc != ZCONNECTIONLOSS && rc != ZOPERATIONTIMEOUT && rc != ZSESSIONEXPIRED &&
        rc != ZCLOSING) {
        zk_fail(rc, "read the masters in ZooKeeper", &l->err);
        env_stop(l->env, 1);
    }
    return false;
}

static void on_content(int rc, const char *value, int size, const struct Stat *, const void *data)
{
    struct listing *l = (struct listing *)(uintptr_t)data;
    if (!is_usable(l, rc))
        return;
    struct peer *peer = map_get(&l->peers, peers_find_unread(&l->peers));
    peer_set_content(peer, value, rc == ZOK && size > 0 ? (size_t)size : 0, 0);
    read_next(l);
}

static void read_next(struct listing *l)
{
    const char *name = peers_find_unread(&l->peers);
    if (name == NULL) {
        l->is_complete = true;
        env_stop(l->env, 0);
        return;
    }
    AUTO_FREE char *path = mem_printf("%s/%s", l->url.path, name);
    zoo_aget(zk_handle(l->zk), path, 0, on_content, l);
    zk_touch(l->zk);
}

static void on_names(int rc, const struct String_vector *names, const void *data)
{
    struct listing *l = (struct listing *)(uintptr_t)data;
    if (!is_usable(l, rc))
        return;
    if (rc == ZOK && names->count > 0) {
        qsort(names->data, (size_t)names->count, sizeof(names->data[0]), words_compare);
        peers_set_names(&l->peers, names);
    }
    read_next(l);
}

static void on_event(void *ctx, enum zk_event event)
{
    struct listing *l = ctx;
    if (event == ZK_CONNECTED) {
        zoo_aget_children(zk_handle(l->zk), l->url.path, 0, on_names, l);
        zk_touch(l->zk);
    } else if (event == ZK_REFUSED) {
        error_set(&l->err, -EACCES, "ZooKeeper refuses the credentials");
        env_stop(l->env, 1);
    }
}

static void on_timeout(struct timer *timer, struct instant)
{
    struct listing *l = CONTAINER_OF(timer, struct listing, timer);
    AUTO_BUF struct buf why = BUF_INIT;
    if (zk_is_connected(l->zk))
        buf_puts(&why, "ZooKeeper does not answer");
    else
        zk_put_obstacle(l->zk, &why);
    error_set(&l->err, -ETIMEDOUT, "%s", why.data);
    env_stop(l->env, 1);
}

int election_list(const char *url, int64_t wait_ns,
                  void (*visit)(void *ctx, const char *address, bool is_mesos), void *ctx,
                  struct error *err)
{
    struct listing l = {.timer.run = on_timeout};
    int r = zk_url_parse(url, &l.url, err);
    if (r != 0)
        return r;
    r = env_new(&l.env, err);
    if (r == 0) {
        signal(SIGPIPE, SIG_DFL); // env_new ignores it
        l.zk = zk_new(l.env, "election", &l.url, 10 * NS_PER_S, on_event, &l);
        env_timer_set(l.env, &l.timer, wait_ns);
        env_run(l.env);
        env_timer_cancel(l.env, &l.timer);
        zk_free(l.zk);
        env_free(l.env);
        r = l.is_complete ? 0 : error_set(err, l.err.code, "%s", l.err.text);
    }
    MAP_FOREACH (&l.peers, entry) {
        const struct peer *peer = entry->value;
        if (r == 0 && peer->address != NULL)
            visit(ctx, peer->address, peer->is_mesos);
    }
    peers_free(&l.peers);
    zk_url_free(&l.url);
    return r;
}
