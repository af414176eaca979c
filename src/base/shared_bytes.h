// SPDX-License-Identifier: Apache-2.0
//
// Immutable bytes with a reference count, for one thread.

#pragma once

#include <stddef.h>
#include <string.h>

#include "base/mem.h"

struct shared_bytes {
    size_t holders;
    size_t size;
    char data[];
};

// Copies `data`. The caller holds the first reference.
static inline struct shared_bytes *shared_bytes_new(const void *data, size_t size)
{
    struct shared_bytes *bytes = mem_alloc(sizeof(*bytes) + size);
    bytes->holders = 1;
    bytes->size = size;
    memcpy(bytes->data, data, size);
    return bytes;
}

static inline struct shared_bytes *shared_bytes_hold(struct shared_bytes *bytes)
{
    bytes->holders++;
    return bytes;
}

// NULL is fine.
static inline void shared_bytes_drop(struct shared_bytes *bytes)
{
    if (bytes != NULL && --bytes->holders == 0)
        mem_free(bytes);
}
