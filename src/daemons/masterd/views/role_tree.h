// SPDX-License-Identifier: Apache-2.0
//
// All roles, and the resources that each holds, alone or with its descendants ("a/b" is below "a").
// The sums take one pass over frameworks and agents, however many roles there are. The tree keeps
// no pointers to records, so these may change or go meanwhile.

#pragma once

#include "masterd/internal.h"

enum { ROLES_IN_PIECE = 8 }; // that many take less than a millisecond to write

enum role_sum {
    ROLE_ALLOCATED, // to frameworks
    ROLE_OFFERED,
    ROLE_RESERVED,           // on agents, whether in use or not
    ROLE_RESERVED_ALLOCATED, // the allocated part of the reservations
    ROLE_RESERVED_OFFERED,   // the offered part of the reservations
    ROLE_SUM_COUNT,
};

// What role_node.sums hold.
enum role_tree_kind {
    ROLE_SUBTREES, // the resources of the role and its descendants
    ROLE_ALONE,    // only its own resources
};

// Amounts by resource name, in the order in which the names first appeared.
struct role_amounts {
    struct role_amount {
        const char *name;
        int64_t amount; // thousandths; ranges and sets count their members
    } *list;
    uint32_t count, capacity;
};

// A framework that is subscribed in a role, or still holds resources that were allocated to the
// role.
struct role_member {
    const char *framework_id;
    struct role_member *next;
};

struct role_node {
    const char *name;
    struct role_node *parent; // NULL: none
    bool is_known;            // is listed; false if only offers name it
    double weight;
    const Mesos__V1__Quota__QuotaConfig *quota; // NULL: none
    struct role_amounts sums[ROLE_SUM_COUNT];
    struct role_member *members; // of this role itself; in the frameworks' order
    struct role_member *last_member;
    size_t member_count;
    size_t task_count; // tasks of the frameworks that have only this role
};

struct role_tree;

// Starts with the roles that have weights or quotas. With --roles, exactly those roles are listed.
struct role_tree *role_tree_new(const struct master *m, enum role_tree_kind kind);
struct role_tree *role_tree_free(struct role_tree *tree); // NULL is fine; returns NULL
// Adds a framework or an agent, each only once. Completed frameworks are ignored.
void role_tree_visit(struct role_tree *tree, enum master_record kind, const void *record);

const struct role_node *role_tree_find(const struct role_tree *tree, const char *role); // or NULL
// After all records were added: returns the listed roles by name, one per call, then NULL.
const struct role_node *role_tree_next(struct role_tree *tree);
// Adds `from` to `to`, or subtracts it if `sign` is -1. New entries and names go into the arena.
void role_amounts_add(struct role_amounts *to, struct arena *arena, const struct role_amounts *from,
                      int sign);
int64_t role_amounts_get(const struct role_amounts *amounts, const char *name);
