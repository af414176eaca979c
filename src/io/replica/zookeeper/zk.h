// SPDX-License-Identifier: Apache-2.0
//
// A session with a ZooKeeper ensemble on our loop: the single-threaded libzookeeper, polled by
// libuv. The library reconnects to any server when a connection breaks. An expired session is
// replaced by a new one. The ZooKeeper store and src/io/replica make their own zoo_a... calls on
// zk_handle.

#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <zookeeper/zookeeper.h>

#include "base/buf.h"
#include "base/error.h"
#include "env/env.h"

// "zk://[user:password@]host1:port1,host2:port2/path", in parts.
struct zk_url {
    char *servers;     // "host1:port1,host2:port2"
    char *credentials; // "user:password", or NULL
    char *path;        // "/mesos": never "/", without a slash at its end
};

// Takes also "file:///path" whose content is such a URL. -EINVAL with a text fit for users, which
// does not repeat the password.
int zk_url_parse(const char *text, struct zk_url *ret_url, struct error *err);
void zk_url_free(struct zk_url *url);
// Whether `text` is, or by file:// leads to, a zk:// URL. False when the file cannot be read.
bool zk_url_is(const char *text);

enum zk_event {
    ZK_CONNECTED,    // to a server; the session is a new one after ZK_EXPIRED and at first
    ZK_DISCONNECTED, // the session may live on; requests that were under way failed
    ZK_EXPIRED,      // what the session held is gone; watches and requests were dropped
    ZK_REFUSED,      // the credentials were refused; no retry follows
    ZK_MISLED,       // after zk_doubt: what was read may be wrong, so read again
};

struct zk;
typedef void zk_event_fn(void *ctx, enum zk_event event);

// Connects at once; events and completions come from the loop. `url` is copied. `user` says in the
// log whose session it is ("election"); it is not copied.
struct zk *zk_new(struct env *env, const char *user, const struct zk_url *url,
                  int64_t session_timeout_ns, zk_event_fn *on_event, void *ctx);
// Closes the session, cleanly if connected. Pending completions run inside this call with ZCLOSING,
// and may touch only their own `data`. Do not call it from a completion or an event. NULL is fine;
// returns NULL.
struct zk *zk_free(struct zk *zk);

// The handle for zoo_a... calls while connected; NULL while there is no session. Completions and
// watches never run inside such a call. Call zk_touch afterwards, so that the request is sent at
// the end of the turn. Pending completions also get ZCLOSING before ZK_EXPIRED.
zhandle_t *zk_handle(struct zk *zk);
void zk_touch(struct zk *zk);
// Compares our server's version of the znode with the ensemble's, soon and after each
// reconnection, until the next call. If they differ, the session moves to another server.
// NULL: no znode.
void zk_doubt(struct zk *zk, const char *path);
bool zk_is_connected(const struct zk *zk);
int64_t zk_session_id(const struct zk *zk); // 0 while there is none
// The ACL for our znodes. With credentials, we may do everything and others may read. Without,
// everybody may do everything.
const struct ACL_vector *zk_acl(const struct zk *zk);
// Why there is no connection: "no connection to ZooKeeper at 10.0.0.1:2181: ...".
void zk_put_obstacle(const struct zk *zk, struct buf *out);
// The library's last log message, for error texts; "" if there was none.
const char *zk_last_trouble(void);
// The ensemble's answer `rc` (not ZOK) as a negative code, with ZooKeeper's text in `err`.
int zk_fail(int rc, const char *what, struct error *err);
