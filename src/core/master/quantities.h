// SPDX-License-Identifier: Apache-2.0
//
// Amounts by the name of a resource, in thousandths, whatever their reservations: ranges and sets
// count their members. What is not named is zero. In an arena, which the caller owns.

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

int64_t quantities_get(const struct quantities *q, const char *name);
void quantities_add(struct quantities *q, const char *name, int64_t amount); // may be negative
void quantities_add_all(struct quantities *q, const struct quantities *other, int sign);
// All of `r`.
void quantities_add_resources(struct quantities *q, const struct resources *r);
// `sums` has a struct quantities for each of some roles. To each is added what of `r` is allocated,
// or reserved, to it or a role below it. A negative `sign` takes it away. The arena is for the time
// of the call.
void quantities_sum_allocated(const struct map *sums, struct arena *arena,
                              const struct resources *r, int sign);
void quantities_sum_reserved(const struct map *sums, struct arena *arena, const struct resources *r,
                             int sign);
// Each amount of `part` is in `whole`.
bool quantities_contain(const struct quantities *whole, const struct quantities *part);
// The same for limits: what they do not name is without limit.
bool quantities_are_within(const struct quantities *part, const struct quantities *limits);
// "cpus:1; mem:32"; "{}" when empty. In the arena.
const char *quantities_text(const struct quantities *q);
bool role_is_within(const char *role, const char *root); // it, or below it
