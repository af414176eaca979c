// SPDX-License-Identifier: Apache-2.0
//
// Requests to ZooKeeper, done one after the other on the loop. One whose answer was lost begins
// anew when there is a connection again, and has to find out whether it was done.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "env/env.h"
#include "libmesos/jvm/future.h"
#include "store/zk.h"

// Of a znode's data: ZooKeeper takes packets of 1 MiB less a byte, and the rest of one is its path.
enum { ZK_QUEUE_DATA_MAX = 1024 * 1024 - 4096 };

struct zk_queue {
    void (*begin)(struct zk_queue *queue, struct future *first); // asks, from the start
    void (*free)(struct zk_queue *queue);                        // the memory
    struct env *env;
    struct zk *zk;
    struct zk_url url; // its path is "" for the root
    int64_t session_timeout_ns;
    struct list futures; // the first is under way
    bool is_asking;      // an answer is awaited
    bool is_closing;
    bool was_sent;    // the first one's change, whose answer may have been lost
    size_t path_made; // how much of the path is there, as far as the first one knows
    struct error refused;
    struct timer retry;
};

// ---- any thread ----

// `servers` as in a zk:// URL, `credentials` "user:password" or NULL. Takes the queue over when it
// succeeds.
int zk_queue_open(struct zk_queue *queue, const char *servers, const char *path,
                  const char *credentials, int64_t session_timeout_ns, struct error *err);
void zk_queue_ask(struct zk_queue *queue, struct future *future); // takes a hold of it
void zk_queue_close(struct zk_queue *queue);                      // what is not done fails

// ---- for `begin` and completions ----

// The beginning of each completion. False: it touches nothing; the request begins anew later.
bool zk_queue_take(struct zk_queue *queue, int rc);
// After zoo_a..., the last one of several: `rc` is not ZOK when the request was not even queued.
void zk_queue_asked(struct zk_queue *queue, int rc);
void zk_queue_again(struct zk_queue *queue); // from the start
void zk_queue_finish(struct zk_queue *queue, const struct error *why);
void zk_queue_fail(struct zk_queue *queue, int rc, const char *what);
// Makes what lacks of the URL's path, and begins anew. The path was there: the request fails.
void zk_queue_make_path(struct zk_queue *queue, const char *what);
