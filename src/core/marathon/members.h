// SPDX-License-Identifier: Apache-2.0
//
// What lies right in each group, found once for an answer that shows many of them.

#pragma once

#include "base/arena.h"
#include "base/map.h"

struct member {
    const struct member *next; // in the order in which they were added
    const char *id;
    const void *value;
};

struct members {
    struct arena *arena;
    struct map lists; // id of a group -> its members
};

// The id has to stay; "/" lies in nothing.
void members_add(struct members *members, const char *id, const void *value);
const struct member *members_of(const struct members *members, const char *group); // NULL: none
void members_free(struct members *members);
