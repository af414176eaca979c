// SPDX-License-Identifier: Apache-2.0
//
// The records of open orders, in memory and in the registry. Only orders.c uses them.

#pragma once

#include "master/internal.h"

#define ORDER(NAME) MESETA__REGISTRY__ORDER__KIND__##NAME
#define ANY_AGENT "" // as an order's agent id

struct order {
    Meseta__Registry__Order what; // its strings are stored after the record
    const char *name;             // its key among the orders of its agent
    uint64_t number;              // of its registry entry; 0: it has none
    struct list unwritten;        // orders.unwritten, while the registry lacks this version
    int64_t due;                  // when it is written; monotonic
};

// The order with the same kind, agent, framework and target, or NULL.
struct order *order_find(struct master *m, const Meseta__Registry__Order *what);
// Records the order, and writes it soon unless it ends before. A repeated order can only shorten
// the grace period.
struct order *order_give(struct master *m, const Meseta__Registry__Order *what);
// Writes the order at once. Returns `status` if it is durable already or `waiter` is NULL.
// Otherwise returns 0, and answers `waiter` with `status` later.
int order_write(struct master *m, struct order *o, void *waiter, int status);
// Frees the order and deletes its registry entry.
void order_end(struct master *m, struct order *o);

// The orders of one agent, oldest first. The array is in m->scratch, so orders may end meanwhile.
struct order_walk {
    struct order **orders;
    size_t count;
};
struct order_walk order_walk(struct master *m, const char *agent_id);

// The id of the container of the task's executor, in m->scratch. NULL if no status has named it.
const char *order_container_of(const struct task *t);
