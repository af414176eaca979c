// SPDX-License-Identifier: Apache-2.0
//
// Applies the ACLs to the master's records. They hide frameworks, tasks and executors by user, and
// resources by role.

#pragma once

#include "api/sight.h"
#include "api/v0_texts.h"
#include "masterd/internal.h"

// The user as whom the task runs. The caller frees it.
char *master_task_user(const struct task *t);

// Whether the principal may see the record. Everybody may see agents.
bool master_sees(const struct principal *who, enum master_record kind, const void *record);

// Whether it may also see the task's container, health check and messages (api/sight.h).
bool master_sees_secrets(const struct principal *who, const struct task *t);
// master_v0_task and master_v0_put_task, without what `who` may not see.
Mesos__V1__Task *master_task_seen(const struct principal *who, struct arena *arena,
                                  const struct task *t);
void master_put_task_seen(const struct principal *who, struct json_writer *w,
                          struct v0_texts *texts, struct arena *arena, const struct task *t);

// master_sees for a framework's id. Under ACLs, a framework that is no longer registered is hidden.
bool master_sees_framework_id(const struct master *m, const struct principal *who, const char *id);

// master_agent_sight returns `a` itself if the principal may see all roles. Otherwise it returns a
// copy that has only the visible resources, and empty lists.
struct agent_sight {
    struct agent copy;
    struct arena *arena; // NULL: no copy was made
};
const struct agent *master_agent_sight(struct agent_sight *sight, const struct principal *who,
                                       const struct agent *a);
void master_agent_sight_end(struct agent_sight *sight);
