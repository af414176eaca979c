// SPDX-License-Identifier: Apache-2.0
//
// Intrusive ordered trees: members embed a `struct tree_node`, and the tree has a comparison
// function. Insert, remove and move take O(log n), or O(1) at either end. The first and the last
// node are cached.
//
// The tree is a treap: each node gets a random priority and sits above nodes with lower ones. The
// generator is part of the tree, so a simulated run repeats exactly. Nodes are also linked in
// order, for fast iteration.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct tree_node {
    struct tree_node *left;
    struct tree_node *right;
    struct tree_node *parent;
    struct tree_node *next; // in the order; NULL: it is the last
    struct tree_node *previous;
    uint32_t priority;
    bool is_in; // in a tree
};

// Negative when `x` goes before `y`. Two members are never equal.
typedef int tree_compare_fn(const struct tree_node *x, const struct tree_node *y);

struct tree {
    struct tree_node *root;
    struct tree_node *first;
    struct tree_node *last;
    uint32_t count;
    uint32_t seed;
    tree_compare_fn *compare;
};

#define TREE_INIT(order) ((struct tree){.seed = UINT32_C(0x9e3779b9), .compare = (order)})

void tree_insert(struct tree *tree, struct tree_node *node); // not in a tree
void tree_remove(struct tree *tree, struct tree_node *node);
// Moves a node to its place after its key has changed.
void tree_move(struct tree *tree, struct tree_node *node);
// Calls `refresh` to update each node's key, and sorts the tree again. `scratch` must have room for
// all nodes.
void tree_rebuild(struct tree *tree, struct tree_node **scratch,
                  void (*refresh)(void *ctx, struct tree_node *node), void *ctx);

// Iterates in order. Don't add, remove or move nodes meanwhile.
#define TREE_FOREACH(tree, node)                                                                   \
    for (struct tree_node *node = (tree)->first; node != NULL; node = node->next)
