// SPDX-License-Identifier: Apache-2.0
//
// Finds the users behind the executors of one agent, running or ended, so that the master can apply
// its ACLs to what it forwards from that agent.

#pragma once

#include "masterd/internal.h"

// What the master knows of one executor id. The id may have been used more than once.
struct owner {
    const char **users; // of the executor and its tasks; at least one
    size_t user_count;
    bool is_hidden; // the principal may not see the framework, the executor or one of its tasks
};

// Fill in the first four members and zero the rest. Valid within one turn.
struct owners {
    const struct master *master;
    const struct principal *who;
    const char *agent_id;
    struct arena *arena;
    struct map frameworks; // the ids of those that are in `executors`
    struct map executors;  // "FRAMEWORK/EXECUTOR" -> struct owner
};
void owners_free(struct owners *owners);
#define AUTO_OWNERS __attribute__((cleanup(owners_free)))

// NULL: the master does not know the executor, or has forgotten it.
const struct owner *owners_find(struct owners *owners, const char *framework_id,
                                const char *executor_id);
