// SPDX-License-Identifier: Apache-2.0
//
// A set of array indices, such as "1,3,10-20:2". An index's position is its place in the sorted
// set, from 0.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/error.h"

enum { INDICES_COUNT_MAX = 1000000 };

struct index_range {
    uint32_t first, step, count;
    uint32_t position; // of `first`
};

struct indices {
    uint32_t count;
    uint32_t range_count;
    struct index_range *ranges; // sorted
    bool is_merged;             // The text had ranges that overlap.
};

// Ranges may overlap. Returns -EINVAL for bad syntax, or for too many indices, counting repeats.
int indices_read(const char *text, struct indices *ret_indices, struct error *err);
// Appends the set as ranges that do not overlap.
void indices_put(const struct indices *indices, struct buf *out);
void indices_free(struct indices *indices);
uint32_t indices_at(const struct indices *indices, uint32_t position);
bool indices_find(const struct indices *indices, uint64_t index, uint32_t *ret_position);
