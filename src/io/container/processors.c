// SPDX-License-Identifier: Apache-2.0

#include "container/processors.h"

#include <stdlib.h>

// How good a place is. The members count in this order.
struct merit {
    size_t busy_threads; // of its core: fewer is better
    size_t own;          // the taker's processors in its package
    size_t room;         // free ones there
};

static bool is_better(struct merit a, struct merit b)
{
    if (a.busy_threads != b.busy_threads)
        return a.busy_threads < b.busy_threads;
    if (a.own != b.own)
        return a.own > b.own;
    return a.room > b.room;
}

static bool is_free(const struct processor *p)
{
    return p->holder == NULL && !p->is_out;
}

// Returns the end of the package or the core that begins at `first`.
static struct processor *find_end(struct processor *first, const struct processor *end,
                                  bool of_core)
{
    struct processor *at = first;
    while (at < end && at->package == first->package && (!of_core || at->core == first->core))
        at++;
    return at;
}

struct processor *processors_choose(struct processor *all, size_t count,
                                    const struct container *taker)
{
    struct processor *best = NULL;
    struct merit most = {0};
    for (struct processor *package = all, *end; package < all + count; package = end) {
        struct merit merit = {0};
        end = find_end(package, all + count, false);
        for (const struct processor *p = package; p < end; p++) {
            merit.own += p->holder == taker;
            merit.room += is_free(p);
        }
        for (struct processor *core = package, *next; core < end; core = next) {
            struct processor *found = NULL;
            next = find_end(core, end, true);
            merit.busy_threads = 0;
            for (struct processor *p = core; p < next; p++)
                if (!is_free(p))
                    merit.busy_threads++;
                else if (found == NULL)
                    found = p;
            if (found != NULL && (best == NULL || is_better(merit, most))) {
                best = found;
                most = merit;
            }
        }
    }
    return best;
}

static int compare(const void *left, const void *right)
{
    const struct processor *a = left, *b = right;
    if (a->package != b->package)
        return a->package < b->package ? -1 : 1;
    if (a->core != b->core)
        return a->core < b->core ? -1 : 1;
    return a->number - b->number;
}

void processors_sort(struct processor *all, size_t count)
{
    qsort(all, count, sizeof(*all), compare);
}
