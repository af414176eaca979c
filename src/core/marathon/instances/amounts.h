// SPDX-License-Identifier: Apache-2.0
//
// Amounts of the four resources that the service counts.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"

enum room_kind { ROOM_CPUS, ROOM_MEM, ROOM_DISK, ROOM_GPUS, ROOM_KINDS };
struct amounts {
    int64_t of[ROOM_KINDS]; // thousandths
};

extern const char *const room_names[ROOM_KINDS];
struct json_tree;
struct spec;
int64_t amount_bound(int64_t amount); // not below 0, and low enough that sums do not overflow
struct amounts amounts_read(const struct json_tree *json); // like {"cpus": 2.0, "mem": 128.0}
struct amounts amounts_of_spec(const struct spec *spec);   // of one instance
void amounts_add_named(struct amounts *to, const char *name, double value); // ignores other kinds
struct amounts amounts_sum(struct amounts a, struct amounts b);
struct amounts amounts_rest(struct amounts a, struct amounts b); // a - b, but not below 0
struct amounts amounts_least(struct amounts a, struct amounts b);
bool amounts_are_zero(struct amounts a);
// Says of which resource a task needs more than the `most` of any agent. NULL: of none.
const char *amounts_tell_excess(struct amounts size, struct amounts most, struct arena *arena);

// Returns whether `whole` has each resource that `part` needs. The others may be negative.
static inline bool amounts_hold(const struct amounts *whole, const struct amounts *part)
{
    for (size_t i = 0; i < ROOM_KINDS; i++)
        if (part->of[i] > 0 && whole->of[i] < part->of[i])
            return false;
    return true;
}

static inline void amounts_change(struct amounts *to, const struct amounts *by, int64_t times)
{
    for (size_t i = 0; i < ROOM_KINDS; i++)
        to->of[i] += times * by->of[i];
}

static inline void amounts_raise(struct amounts *to, const struct amounts *least)
{
    for (size_t i = 0; i < ROOM_KINDS; i++)
        to->of[i] = to->of[i] > least->of[i] ? to->of[i] : least->of[i];
}
