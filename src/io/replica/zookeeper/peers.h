// SPDX-License-Identifier: Apache-2.0
//
// The candidates of an election, as their znodes describe them. election.c lists and reads the
// znodes, and records the results here.

#pragma once

#include <zookeeper/zookeeper.h>

#include "base/map.h"

struct peer {
    char *address;   // "host:port"; NULL if its znode could not be read
    int64_t session; // that owns its znode
    bool is_mesos;   // a master of Apache Mesos
    bool is_read;    // since the last listing
};

// In all of these, `peers` maps the name of a znode to its struct peer.

// Keeps exactly the candidates among `names`, and marks each as unread.
void peers_set_names(struct map *peers, const struct String_vector *names);
// The name of a znode that is still unread, or NULL.
const char *peers_find_unread(const struct map *peers);
// Records a znode's content. `size` is 0 if the znode is gone or may not be read.
void peer_set_content(struct peer *peer, const char *json, size_t size, int64_t session);
// The address of one master of Apache Mesos (`is_mesos`) or of Meseta, or NULL if there is none.
const char *peers_find_master(const struct map *peers, bool is_mesos);
// The name of one znode that `session` owns, or NULL.
const char *peers_find_owned(const struct map *peers, int64_t session);
// Visits the masters in the order in which they would lead.
void peers_walk(const struct map *peers,
                void (*visit)(void *ctx, const char *address, bool is_mesos), void *ctx);
// Whether a master of Meseta has written this content of a znode.
bool peer_is_of_meseta(const char *json, size_t size);
void peers_free(struct map *peers);
