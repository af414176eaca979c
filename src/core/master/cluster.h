// SPDX-License-Identifier: Apache-2.0
//
// Decides which id a new leader's cluster has. The leader stores a new id before it serves, so no
// client learns an id that the next leader lacks.

#pragma once

#include "master/master.h"
#include "model/cluster_id.h"

struct master_cluster_options {
    const char *given;           // --cluster_id, or NULL; it replaces a stored id
    struct cluster_claim before; // of the registry that this master kept elsewhere before
    const char *noted;           // the id that this master has noted for its --zk; "" or NULL: none
    bool is_in_memory, is_in_zookeeper;
    int64_t now_s; // since 1970
    uint64_t seed;
};

enum { MASTER_CLUSTER_IS_NEW = 1 };
// Finds the id among the loaded entries, or makes one. MASTER_CLUSTER_IS_NEW: the caller must store
// the claim under CLUSTER_KEY. -EBADMSG: that entry is damaged.
int master_cluster_settle(const struct master_item *items, size_t count,
                          const struct master_cluster_options *options,
                          struct cluster_claim *ret_claim, struct error *err);

// Whether the id may still give way to that of a cluster which ZooKeeper has lost.
bool master_cluster_is_provisional(const struct cluster_claim *claim, int64_t now_s);
// Returns the claim that resumes the lost cluster. The provisional id stays valid for its clients.
struct cluster_claim master_cluster_resume(const struct cluster_claim *claim, const char *id,
                                           int64_t now_s);
