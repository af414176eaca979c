// SPDX-License-Identifier: Apache-2.0
//
// What somebody may see of the master's records, by the ACLs: of frameworks, tasks and executors
// those of some users, of resources those of some roles.

#pragma once

#include "masterd/internal.h"

// As whom it runs. The caller frees it.
char *master_task_user(const struct task *t);

// Whether he sees the record at all. Agents are seen by everybody.
bool master_sees(const struct principal *who, enum master_record kind, const void *record);

// The same for a framework by its id; one that is not known any more is not seen.
bool master_sees_framework_id(const struct master *m, const struct principal *who, const char *id);

// An agent with what he sees of its resources: a copy, but for its lists, which are empty there;
// or `a` itself.
struct agent_sight {
    struct agent copy;
    struct arena *arena; // NULL: it is none
};
const struct agent *master_agent_sight(struct agent_sight *sight, const struct principal *who,
                                       const struct agent *a);
void master_agent_sight_end(struct agent_sight *sight);
