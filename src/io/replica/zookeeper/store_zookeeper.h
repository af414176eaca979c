// SPDX-License-Identifier: Apache-2.0
//
// The store in ZooKeeper. It is not in store.h because it needs the loop. zookeeper.c explains how
// one process at a time owns it.

#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "env/env.h"
#include "store/store.h"

struct store_zookeeper_options {
    const char *url; // "zk://...", "file://..."
    int64_t session_timeout_ns;
    int64_t fetch_timeout_ns; // for each answer while it loads
    int64_t store_timeout_ns; // for each answer while it writes
    bool must_exist;          // a load fails with -ENOENT where no store ever was
};

// Connects at once. Call store_set_leader, then store_load, and only then store_apply. The first
// load takes the store over from its previous owner, or fails with -ESTALE if the leader's znode is
// gone. After another process has taken over, the next write fails with -ESTALE and writes nothing.
// -ETIMEDOUT: ZooKeeper did not respond in time. -EINVAL: the URL cannot be parsed.
int store_zookeeper_new(struct env *env, const struct store_zookeeper_options *options,
                        struct store **ret_store, struct error *err);
