// SPDX-License-Identifier: Apache-2.0
//
// The paths of sandboxes. People and tools build them by hand, so they are the same as in Mesos:
// <work_dir>/slaves/ID/frameworks/ID/executors/ID/runs/CONTAINER.

#include "agent/internal.h"

#include "base/check.h"

const char *agent_path_framework(const struct agent *agent, const char *framework_id,
                                 struct arena *arena)
{
    CHECK(agent->info->id != NULL);
    return arena_printf(arena, "%s/slaves/%s/frameworks/%s", agent->options.work_dir,
                        agent->info->id->value, framework_id);
}

const char *agent_path_executor(const struct agent *agent, const char *framework_id,
                                const char *executor_id, struct arena *arena)
{
    return arena_printf(arena, "%s/executors/%s", agent_path_framework(agent, framework_id, arena),
                        executor_id);
}
