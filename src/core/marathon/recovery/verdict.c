// SPDX-License-Identifier: Apache-2.0

#include "marathon/recovery/verdict.h"

enum task_verdict verdict_of(const struct task_facts *facts)
{
    if (facts->is_known)
        return VERDICT_KNOWN;
    // We launched this task and no longer list it, so we gave it up deliberately.
    if (facts->is_given_up || facts->origin == ORIGIN_OWN)
        return VERDICT_GIVEN_UP;
    if (!facts->has_work || facts->is_foreign || facts->risks_data)
        return VERDICT_LEAVE;
    if (facts->is_ordered)
        return VERDICT_REPLACE;
    // Without a stamp, it may as well be a task that an earlier release has given up.
    if (facts->origin == ORIGIN_LOST && facts->fits && facts->has_place)
        return VERDICT_ADOPT;
    return VERDICT_LEAVE;
}
