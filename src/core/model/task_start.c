// SPDX-License-Identifier: Apache-2.0

#include "model/task_start.h"

#include "base/text.h"
#include "base/timer.h"
#include "model/container.h"
#include "model/find.h"
#include "model/lease.h"
#include "model/task_message.h"
#include "model/task_output.h"

#define TIME_LIMIT_MIN_NS NS_PER_S // a shorter one could pass before the executor is there

bool task_has_grace_at_oom(const Mesos__V1__CommandInfo *command)
{
    return text_is_equal(command_find_value(command, TASK_GRACE_AT_OOM_VARIABLE), "1");
}

bool task_has_lease(const Mesos__V1__CommandInfo *command)
{
    return command_find_value(command, LEASE_VARIABLE) != NULL;
}

bool task_has_own_output(const Mesos__V1__CommandInfo *command)
{
    return command_find_value(command, TASK_OUTPUT_VARIABLE) != NULL;
}

bool task_has_grace_at_limit(const Mesos__V1__CommandInfo *command)
{
    return text_is_equal(command_find_value(command, "MESOS_GRACE_AT_LIMIT"), "1");
}

bool task_waits_for_start(const Mesos__V1__CommandInfo *command)
{
    return text_is_equal(command_find_value(command, TASK_MESSAGE_VARIABLE), "message");
}

const char *task_start_check(const Mesos__V1__CommandInfo *command)
{
    return task_waits_for_start(command) ? command_find_value(command, TASK_CHECK_VARIABLE) : NULL;
}

static bool has_special_container(const Mesos__V1__ContainerInfo *container)
{
    if (container == NULL)
        return false;
    return container->type == MESOS__V1__CONTAINER_INFO__TYPE__DOCKER ||
           container_image_of(container) != NULL || container->tty_info != NULL;
}

bool task_starts_early(const Mesos__V1__TaskInfo *task)
{
    if (task->executor != NULL || task->command == NULL || task->command->value == NULL)
        return false;
    if (!text_is_equal(command_find_value(task->command, TASK_START_VARIABLE), TASK_START_EARLY))
        return false;
    if (command_find_value(task->command, TASK_MESSAGE_VARIABLE) != NULL)
        return false;
    if (has_special_container(task->container))
        return false;
    if (task->check != NULL || task->health_check != NULL)
        return false;
    const Mesos__V1__DurationInfo *limit = task->max_completion_time;
    return limit == NULL || limit->nanoseconds >= TIME_LIMIT_MIN_NS;
}
