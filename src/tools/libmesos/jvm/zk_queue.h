// SPDX-License-Identifier: Apache-2.0
//
// A queue of ZooKeeper requests that run one at a time on the loop. If the connection is lost, the
// request restarts after reconnecting, and must find out whether it already took effect.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "env/env.h"
#include "libmesos/jvm/future.h"
#include "replica/zookeeper/zk.h"

// The limit for a znode's data. ZooKeeper's packets are under 1 MiB, including the path.
enum { ZK_QUEUE_DATA_MAX = 1024 * 1024 - 4096 };

struct zk_queue {
    void (*begin)(struct zk_queue *queue, struct future *first); // starts or restarts the request
    void (*free)(struct zk_queue *queue);                        // frees the enclosing struct
    struct env *env;
    struct zk *zk;
    struct zk_url url; // its path is "" for the root
    int64_t session_timeout_ns;
    struct list futures; // the first is under way
    bool is_asking;      // an answer is awaited
    bool is_closing;
    bool was_sent;    // the current request's change was sent at least once
    size_t path_made; // bytes of url.path that the current request has created
    struct error refused;
    struct timer retry;
};

// ---- any thread ----

// `servers` is as in a zk:// URL; `credentials` is "user:password" or NULL. On success the loop
// owns the queue.
int zk_queue_open(struct zk_queue *queue, const char *servers, const char *path,
                  const char *credentials, int64_t session_timeout_ns, struct error *err);
void zk_queue_ask(struct zk_queue *queue, struct future *future); // takes a reference
void zk_queue_close(struct zk_queue *queue);                      // pending requests fail

// ---- for `begin` and completions ----

// Call this first in each completion. If it returns false, do nothing: the request restarts later.
bool zk_queue_take(struct zk_queue *queue, int rc);
// Call this after the last zoo_a* call of a step, with its result. An error causes a retry.
void zk_queue_asked(struct zk_queue *queue, int rc);
void zk_queue_again(struct zk_queue *queue); // restarts the current request
void zk_queue_finish(struct zk_queue *queue, const struct error *why);
void zk_queue_fail(struct zk_queue *queue, int rc, const char *what);
// Creates the missing parts of the URL's path, and restarts the request. If this request has done
// that before, it fails.
void zk_queue_make_path(struct zk_queue *queue, const char *what);
