// SPDX-License-Identifier: Apache-2.0
//
// What the master's quotas keep from the service, as of yield.c's last query. Preemption needs it:
// the master offers freed room only within a role's limit, and beside other roles' guarantees.

#pragma once

#include "marathon/agents/room.h"
#include "marathon/state/state.h"

struct quotas {
    struct arena *arena; // of the struct and its parts
    int64_t told_at;     // monotonic
    size_t limit_count;
    struct room_limit *limits; // `held` leaves out the service's own tasks
    size_t owed_count;
    struct room_role *owed; // the top-level roles whose guarantee is unmet
};

void quotas_take(struct marathon *m, const struct room *room); // NULL: the master does not tell
void quotas_free(struct marathon *m);
// Maps each role to the struct amounts that the service's tasks hold. The caller frees the map.
struct map quotas_sum_own(const struct marathon *m, struct arena *arena);
struct amounts quotas_find_own(const struct map *own, const char *role); // with its subroles
