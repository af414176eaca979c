// SPDX-License-Identifier: Apache-2.0
//
// Copies only the fields that are known to hold no secret.

#include "api/sight.h"

#include "wire/wire.h"

#define KEEP(field) (to->field = from->field)
#define KEEP_OPTIONAL(field) (KEEP(has_##field), KEEP(field))
#define KEEP_LIST(field) (KEEP(n_##field), KEEP(field))

Mesos__V1__TaskStatus *api_status_without_secrets(const Mesos__V1__TaskStatus *from,
                                                  struct arena *arena)
{
    Mesos__V1__TaskStatus *to = WIRE_NEW(arena, Mesos__V1__TaskStatus, mesos__v1__task_status);
    KEEP(task_id);
    KEEP(state);
    KEEP_OPTIONAL(source);
    KEEP_OPTIONAL(reason);
    KEEP(agent_id);
    KEEP(executor_id);
    KEEP_OPTIONAL(timestamp);
    KEEP_OPTIONAL(uuid);
    KEEP_OPTIONAL(healthy);
    KEEP(check_status);
    KEEP(labels);
    KEEP(container_status);
    KEEP(unreachable_time);
    KEEP(limitation);
    return to;
}

// Keeps `discovery` for DNS servers. Drops labels, which hold packages' options and passwords.
Mesos__V1__Task *api_task_without_secrets(const Mesos__V1__Task *from, struct arena *arena)
{
    Mesos__V1__Task *to = WIRE_NEW(arena, Mesos__V1__Task, mesos__v1__task);
    KEEP(name);
    KEEP(task_id);
    KEEP(framework_id);
    KEEP(executor_id);
    KEEP(agent_id);
    KEEP(state);
    KEEP_LIST(resources);
    KEEP_OPTIONAL(status_update_state);
    KEEP_OPTIONAL(status_update_uuid);
    KEEP(discovery);
    KEEP(kill_policy);
    KEEP(user);
    KEEP_LIST(limits);
    to->statuses = arena_calloc(arena, from->n_statuses + 1, sizeof(*to->statuses));
    for (size_t i = 0; i < from->n_statuses; i++)
        to->statuses[to->n_statuses++] = api_status_without_secrets(from->statuses[i], arena);
    return to;
}

Mesos__V1__FrameworkInfo *api_framework_seen(const struct principal *who,
                                             Mesos__V1__FrameworkInfo *info, struct arena *arena)
{
    if (info->labels == NULL || principal_sees(who, ACTION_VIEW_SECRETS, info->user))
        return info;
    Mesos__V1__FrameworkInfo *copy = arena_dup(arena, info, sizeof(*info));
    wire_unpin(&copy->base);
    copy->labels = NULL;
    return copy;
}
