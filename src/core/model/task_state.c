// SPDX-License-Identifier: Apache-2.0

#include "model/task_state.h"

#include <stddef.h>

#include "wire/wire.h"

#define BIT(NAME) (1u << MESOS__V1__TASK_STATE__TASK_##NAME)

#define TERMINAL                                                                                   \
    (BIT(FINISHED) | BIT(FAILED) | BIT(KILLED) | BIT(ERROR) | BIT(LOST) | BIT(DROPPED) |           \
     BIT(GONE) | BIT(GONE_BY_OPERATOR))

bool task_state_is_terminal(Mesos__V1__TaskState state)
{
    return (unsigned)state < 32 && ((TERMINAL >> (unsigned)state) & 1u) != 0;
}

const char *task_state_name(Mesos__V1__TaskState state)
{
    const char *name = wire_enum_name(&mesos__v1__task_state__descriptor, (int)state);
    return name != NULL ? name : "TASK_UNKNOWN";
}
