// SPDX-License-Identifier: Apache-2.0
//
// A cluster's id: what a master claims, whether a client may follow it, and the registry's entry.
// An id is a UUID in lower case. "" stands for none.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/error.h"
#include "base/uuid.h"

#define CLUSTER_CAPABILITY "AGENT_UPDATE" // proto/registry.proto says why
#define CLUSTER_KEY "capabilities/" CLUSTER_CAPABILITY
// The id of a registry that ends with its master. No client stays with such a cluster.
#define CLUSTER_IN_MEMORY "in_memory"

enum { CLUSTER_ID_SIZE = UUID_TEXT_SIZE, CLUSTER_CLAIM_SIZE = 2 * CLUSTER_ID_SIZE };

// The cluster that a master says it leads. Masters of Apache Mesos claim none: all zeros.
struct cluster_claim {
    char id[CLUSTER_ID_SIZE];
    char former[CLUSTER_ID_SIZE]; // the id that this one has replaced
    // Only the registry's entry has these times, in seconds since 1970.
    int64_t begun_at; // the registry began empty in ZooKeeper; 0: elsewhere, or with --cluster_id
    int64_t lost_at;  // a master noticed that ZooKeeper had lost the registry; 0: no open loss
};

bool cluster_id_is_valid(const char *text); // NULL and CLUSTER_IN_MEMORY are not
// Checks the value of --cluster_id. NULL is fine.
int cluster_id_check_flag(const char *text, struct error *err);

// Whether a client of the cluster `own` must keep away from a master with this claim.
bool cluster_is_foreign(const char *own, const struct cluster_claim *claim);
// A master has admitted the client. Updates the client's id, and returns whether it has changed.
bool cluster_join(char own[CLUSTER_ID_SIZE], const struct cluster_claim *claim);

// "ID" or "ID FORMER".
const char *cluster_claim_text(const struct cluster_claim *claim,
                               char ret_text[CLUSTER_CLAIM_SIZE]);
// NULL or any other text claims nothing.
struct cluster_claim cluster_claim_parse(const char *text);

// The value of CLUSTER_KEY. An entry without an id gives an empty claim. -EBADMSG: it is damaged.
void cluster_entry_encode(const struct cluster_claim *claim, struct buf *out);
int cluster_entry_decode(const void *value, size_t size, struct cluster_claim *ret_claim,
                         struct error *err);
