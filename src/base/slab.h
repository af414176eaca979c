// SPDX-License-Identifier: Apache-2.0
//
// An allocator for many objects of one type that are iterated often. The objects lie together in
// blocks, each aligned to a cache line. Large blocks use huge pages, to avoid TLB misses.
//
// Returned objects are reused. The blocks are freed when all objects have been returned.

#pragma once

#include <stddef.h>

enum { SLAB_LINE = 64 };

struct slab {
    size_t item_size; // an odd number of cache lines
    size_t taken;
    size_t block_size; // of the newest block
    char *fresh;       // the unused part of the newest block
    char *end;
    struct slab_block *blocks;
    struct slab_spare *spare; // free list
};

// The size is an odd number of cache lines. Otherwise the same field of all objects would map to
// only a few cache sets.
#define SLAB_INIT(type)                                                                            \
    ((struct slab){.item_size = ((sizeof(type) + SLAB_LINE - 1) / SLAB_LINE | 1) * SLAB_LINE})

void *slab_take(struct slab *slab); // zeroed
void slab_give(struct slab *slab, void *item);
