// SPDX-License-Identifier: Apache-2.0

#include "marathon/placement/packer.h"

#include <string.h>

#include "model/gpu_share.h"

enum {
    STEPS_MAX = 4000000, // in a round; a step looks at one size and one GPU
    HALF_LIFE = 10000,   // launches, after which a size counts half
    GPUS_WEIGHED_MAX = 1000 * GPU_WHOLE,
};

// ---- a bin ----

int64_t bin_largest_rest(const struct bin *bin)
{
    int64_t most = 0;
    for (size_t i = 0; i < bin->shared_count; i++)
        most = bin->rests[i] > most ? bin->rests[i] : most;
    return most;
}

bool bin_holds(const struct bin *bin, const struct amounts *size)
{
    for (size_t i = 0; i < ROOM_KINDS; i++)
        if (bin->free.of[i] < size->of[i] &&
            (i != ROOM_GPUS || bin_largest_rest(bin) < size->of[i]))
            return false;
    return true;
}

void bin_take(struct bin *bin, const struct amounts *size, int gpu)
{
    struct amounts taken = *size;
    int64_t share = size->of[ROOM_GPUS];
    if (gpu >= 0) {
        bin->rests[gpu] = (int16_t)(bin->rests[gpu] - share);
        taken.of[ROOM_GPUS] = 0;
    } else if (gpu_is_share(share)) {
        bin->rests[bin->shared_count++] = (int16_t)(GPU_WHOLE - share);
        taken.of[ROOM_GPUS] = GPU_WHOLE;
    }
    for (size_t i = 0; i < ROOM_KINDS; i++)
        bin->free.of[i] -= taken.of[i];
    bin->is_idle &= share == 0;
    bin->costed_for = 0;
}

// ---- the usual sizes ----

void packer_begin_round(struct packer *p)
{
    p->steps = 0;
    p->serial++;
}

void packer_begin_task(struct packer *p, const struct amounts *size)
{
    p->serial += memcmp(&p->size, size, sizeof(*size)) != 0;
    p->size = *size;
    p->is_hurried = p->steps > STEPS_MAX;
}

// Counts a task's size. If the table is full, a new size replaces the rarest size.
void packer_note_launch(struct packer *p)
{
    struct usual_size *rarest = p->sizes;
    if (p->size.of[ROOM_GPUS] == 0)
        return;
    if (++p->noted_count % HALF_LIFE == 0)
        for (size_t i = 0; i < p->size_count; i++)
            p->sizes[i].count /= 2;
    for (struct usual_size *at = p->sizes; at < p->sizes + p->size_count; at++) {
        if (memcmp(&at->size, &p->size, sizeof(p->size)) == 0) {
            at->count++;
            return;
        }
        rarest = at->count < rarest->count ? at : rarest;
    }
    if (p->size_count < PACKER_SIZES_MAX)
        rarest = &p->sizes[p->size_count++];
    *rarest = (struct usual_size){p->size, 1};
}

// ---- the cost of a place ----

// Returns how much of the bin's GPU capacity tasks of that size could use, with its CPUs.
static int64_t find_usable(const struct bin *bin, const struct amounts *size)
{
    int64_t each = size->of[ROOM_GPUS], whole = bin->free.of[ROOM_GPUS];
    if (bin->free.of[ROOM_CPUS] < size->of[ROOM_CPUS] ||
        bin->free.of[ROOM_MEM] < size->of[ROOM_MEM])
        return 0;
    int64_t usable = whole >= each ? whole : 0;
    for (size_t i = 0; i < bin->shared_count; i++)
        usable += bin->rests[i] >= each ? bin->rests[i] : 0;
    double cpus = (double)bin->free.of[ROOM_CPUS], own = (double)size->of[ROOM_CPUS];
    return (double)usable * own > cpus * (double)each ? (int64_t)(cpus * (double)each / own)
                                                      : usable;
}

// Returns the GPU capacity that is unusable, summed over the usual sizes.
static int64_t find_waste(struct packer *p, const struct bin *bin)
{
    int64_t sum = 0, all = bin->free.of[ROOM_GPUS];
    for (size_t i = 0; i < bin->shared_count; i++)
        all += bin->rests[i];
    if (all == 0 || all > GPUS_WEIGHED_MAX) // the sum must not overflow
        return 0;
    for (size_t i = 0; i < p->size_count; i++)
        sum += p->sizes[i].count * (all - find_usable(bin, &p->sizes[i].size));
    p->steps += (int64_t)(p->size_count * (bin->shared_count + 1));
    return sum;
}

static int64_t find_waste_after(struct packer *p, const struct bin *bin, int gpu)
{
    int16_t rests[BIN_SHARED_MAX + 1];
    struct bin after = *bin;
    after.rests = rests;
    for (size_t i = 0; i < bin->shared_count; i++)
        rests[i] = bin->rests[i];
    bin_take(&after, &p->size, gpu);
    return find_waste(p, &after);
}

// Finds the placement that wastes least. Of equal places, the fullest GPU wins.
static int64_t find_least_waste(struct packer *p, const struct bin *bin, int *ret_gpu)
{
    int64_t share = p->size.of[ROOM_GPUS];
    int64_t least = INT64_MAX;
    int best = -1;
    for (int i = 0; gpu_is_share(share) && i < (int)bin->shared_count; i++) {
        if (bin->rests[i] < share)
            continue;
        int64_t waste = find_waste_after(p, bin, i);
        if (best < 0 || waste < least || (waste == least && bin->rests[i] < bin->rests[best])) {
            least = waste;
            best = i;
        }
    }
    *ret_gpu = best;
    return best >= 0 ? least : find_waste_after(p, bin, -1);
}

static int64_t find_cost(struct packer *p, struct bin *bin)
{
    int gpu;
    if (bin->costed_for != p->serial)
        bin->cost = find_least_waste(p, bin, &gpu) - find_waste(p, bin);
    bin->costed_for = p->serial;
    return bin->cost;
}

// ---- choosing ----

int packer_choose_gpu(struct packer *p, const struct bin *bin)
{
    int gpu;
    find_least_waste(p, bin, &gpu);
    return gpu;
}

// Rule 2.
static bool fills_up(const struct bin *bin, const struct amounts *size)
{
    int64_t gpus = size->of[ROOM_GPUS];
    if (gpus < GPU_WHOLE)
        return gpus > 0 && bin_largest_rest(bin) >= gpus;
    return !bin->is_idle && (double)bin->free.of[ROOM_CPUS] * (double)gpus >=
                                (double)size->of[ROOM_CPUS] * (double)bin->free.of[ROOM_GPUS];
}

static int compare_fits(const struct bin *a, const struct bin *b)
{
    static const enum room_kind kinds[] = {ROOM_GPUS, ROOM_CPUS, ROOM_MEM};
    for (size_t i = 0; i < sizeof(kinds) / sizeof(*kinds); i++)
        if (a->free.of[kinds[i]] != b->free.of[kinds[i]])
            return a->free.of[kinds[i]] < b->free.of[kinds[i]] ? -1 : 1;
    return 0;
}

int packer_compare(struct packer *p, struct bin *a, struct bin *b)
{
    if (a->has_gpus != b->has_gpus)
        return a->has_gpus ? 1 : -1;
    if (fills_up(a, &p->size) != fills_up(b, &p->size))
        return fills_up(a, &p->size) ? -1 : 1;
    int order = compare_fits(a, b);
    if (!a->has_gpus || p->is_hurried || (order == 0 && a->shared_count + b->shared_count == 0))
        return order;
    int64_t more = find_cost(p, a) - find_cost(p, b);
    return more == 0 ? order : more < 0 ? -1 : 1;
}
