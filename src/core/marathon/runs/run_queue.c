// SPDX-License-Identifier: Apache-2.0
//
// The order in which waiting runs start. Runs that fit the same offers share a queue. A round of
// offers looks only at the first run of each queue, its head, so its cost does not grow with the
// number that wait.

#include "marathon/instances/queue.h"
#include "marathon/runs/run.h"

// ---- the order ----

// The lowest turn starts first. A run keeps its turn while it is queued.
static uint64_t find_turn(const struct run *run)
{
    return run->number;
}

static int compare_turns(const struct run *a, const struct run *b)
{
    if (a->turn != b->turn)
        return a->turn < b->turn ? -1 : 1;
    return run_compare_numbers(a, b);
}

static int compare_queued(const struct tree_node *x, const struct tree_node *y)
{
    return compare_turns(CONTAINER_OF(x, struct run, in_queue),
                         CONTAINER_OF(y, struct run, in_queue));
}

int run_compare_heads(const struct tree_node *x, const struct tree_node *y)
{
    return compare_turns(CONTAINER_OF(x, struct run, in_heads),
                         CONTAINER_OF(y, struct run, in_heads));
}

struct tree_node *run_next_head(const struct run *run)
{
    struct tree_node *found = NULL;
    for (struct tree_node *at = run->marathon->runs->heads.root; at != NULL;) {
        bool is_later = compare_turns(CONTAINER_OF(at, struct run, in_heads), run) > 0;
        found = is_later ? at : found;
        at = is_later ? at->left : at->right;
    }
    return found;
}

// ---- the queues ----

void run_set_queued(struct run *run, bool is_queued)
{
    struct runs *all = run->marathon->runs;
    if (run->in_queue.is_in == is_queued)
        return;
    if (run->is_picky)
        all->picky_count = is_queued ? all->picky_count + 1 : all->picky_count - 1;
    if (is_queued) {
        run->turn = find_turn(run);
        runs_join(&all->queues, run->kind, &run->in_queue, compare_queued);
    }
    if (run->in_queue.previous == NULL) { // it becomes the head, or has been
        struct tree_node *node = run->in_queue.next;
        struct run *next = node != NULL ? CONTAINER_OF(node, struct run, in_queue) : NULL;
        struct run *former = is_queued ? next : run, *head = is_queued ? run : next;
        if (former != NULL)
            tree_remove(&all->heads, &former->in_heads);
        if (head != NULL)
            tree_insert(&all->heads, &head->in_heads);
        // Offers that were declined may fit a new kind, or have been claimed by this run.
        if (former == NULL || run->stuck_since != 0)
            queue_want_offers(run->marathon);
    }
    if (!is_queued)
        runs_leave(&all->queues, run->kind, &run->in_queue);
}

bool runs_wait(const struct marathon *m)
{
    return m->runs->heads.count > 0;
}

bool runs_need_all_offers(const struct marathon *m)
{
    return m->runs->picky_count > 0 || m->runs->has_claim;
}
