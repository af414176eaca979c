// SPDX-License-Identifier: Apache-2.0
//
// Amounts by resource name, in thousandths, regardless of reservations. Ranges and sets count their
// members. A missing name means zero. All memory is in the caller's arena.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/map.h"
#include "model/resources.h"

struct quantity {
    const char *name;
    int64_t amount;
};

struct quantities {
    struct arena *arena;
    struct quantity *list; // sorted by name
    size_t count, capacity;
};

#define QUANTITIES_IN(in_arena)                                                                    \
    (struct quantities)                                                                            \
    {                                                                                              \
        .arena = (in_arena)                                                                        \
    }

void quantities_add(struct quantities *q, const char *name, int64_t amount); // may be negative
void quantities_add_all(struct quantities *q, const struct quantities *other, int sign);
void quantities_add_resources(struct quantities *q, const struct resources *r);
// `sums` maps roles to struct quantities. Each role's sum gets the part of `r` that is allocated
// (or reserved) to that role or a descendant. A negative `sign` subtracts.
void quantities_sum_allocated(const struct map *sums, const struct resources *r, int sign);
void quantities_sum_reserved(const struct map *sums, const struct resources *r, int sign);
// Whether no amount in `part` exceeds that in `whole`.
bool quantities_contain(const struct quantities *whole, const struct quantities *part);
// The same, but a name that is missing from `limits` is unlimited.
bool quantities_are_within(const struct quantities *part, const struct quantities *limits);
// "cpus:1; mem:32"; "{}" when empty. In the arena.
const char *quantities_text(const struct quantities *q);
