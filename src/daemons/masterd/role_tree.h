// SPDX-License-Identifier: Apache-2.0
//
// The roles that there are, and what each holds, alone or with those below it ("a/b" is below "a"):
// summed up in one pass over frameworks and agents, however many roles there are. It keeps nothing
// of the records, which may change or go meanwhile.

#pragma once

#include "masterd/internal.h"

enum { ROLES_IN_PIECE = 8 }; // are written in less than a millisecond

enum role_sum {
    ROLE_ALLOCATED, // to frameworks
    ROLE_OFFERED,
    ROLE_RESERVED,           // on agents, whether it is held or not;
    ROLE_RESERVED_ALLOCATED, // that part of it,
    ROLE_RESERVED_OFFERED,   // and that
    ROLE_SUM_COUNT,
};

// What role_node.sums hold.
enum role_tree_kind {
    ROLE_SUBTREES, // what the role has, and those below it
    ROLE_ALONE,    // what it has itself
};

// By name of the resource, in the order in which names came up.
struct role_amounts {
    struct role_amount {
        const char *name;
        int64_t amount; // thousandths; ranges and sets count their members
    } *list;
    uint32_t count, capacity;
};

// A framework that is subscribed in a role, or holds something that was allocated to it: it may
// have left it since.
struct role_member {
    const char *framework_id;
    struct role_member *next;
};

struct role_node {
    const char *name;
    struct role_node *parent; // NULL: none
    bool is_known;            // it is shown: not only offers that are about to go name it
    double weight;
    const Mesos__V1__Quota__QuotaConfig *quota; // NULL: none
    struct role_amounts sums[ROLE_SUM_COUNT];
    struct role_member *members; // of this role itself; in the frameworks' order
    struct role_member *last_member;
    size_t member_count;
    size_t task_count; // of frameworks that are subscribed in this role alone
};

struct role_tree;

// With the roles of weights and quotas, or those of --roles, which are all then.
struct role_tree *role_tree_new(const struct master *m, enum role_tree_kind kind);
struct role_tree *role_tree_free(struct role_tree *tree); // NULL is fine; returns NULL
// Each once. Completed frameworks count for nothing.
void role_tree_add_framework(struct role_tree *tree, const struct framework *f);
void role_tree_add_agent(struct role_tree *tree, const struct agent *a);
// As visit of struct answer_kind has them.
void role_tree_visit(struct role_tree *tree, enum master_record kind, const void *record);

const struct role_node *role_tree_find(const struct role_tree *tree, const char *role); // or NULL
// When all were added: the known ones, sorted by name, one by one; NULL at the end.
const struct role_node *role_tree_next(struct role_tree *tree);
// Adds to `to`, which is in the arena, as are its names then.
void role_amounts_add(struct role_amounts *to, struct arena *arena, const struct role_amounts *from,
                      int sign);
int64_t role_amounts_get(const struct role_amounts *amounts, const char *name);
