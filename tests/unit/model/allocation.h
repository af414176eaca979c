// SPDX-License-Identifier: Apache-2.0
//
// Allocation of resources to roles, for tests and benchmarks that stand in for the allocator.

#pragma once

#include <string.h>

#include "model/resource_entry.h"

// Allocates all entries to `role`, replacing any earlier allocation.
static inline void resources_allocate(struct resources *r, const char *role)
{
    struct intern *interned = intern_get(role);
    resources_unallocate(r);
    resources_set_role(r, interned);
    intern_drop(interned);
}

static inline bool entry_is_allocatable_to(const struct resource_entry *entry, const void *role)
{
    const struct intern *reserved = entry->kind->role;
    return reserved == NULL || strcmp(reserved->text, role) == 0 ||
           role_is_below(role, reserved->text);
}

// The part that `role` may be offered: unreserved, or reserved for it or an ancestor.
static inline struct resources *resources_allocatable_to(const struct resources *r,
                                                         const char *role)
{
    return resources_filter(r, entry_is_allocatable_to, role);
}
