// SPDX-License-Identifier: Apache-2.0

#include "marathon/isolation.h"

#include <math.h>
#include <string.h>

#include "wire/wire.h"

void isolation_add_limits(Mesos__V1__TaskInfo *task, const struct json_tree *limits,
                          struct arena *arena)
{
    task->limits = arena_calloc(arena, limits->count + 1, sizeof(*task->limits));
    JSON_TREE_FOREACH (limits, one) {
        Mesos__V1__TaskInfo__LimitsEntry *entry =
            WIRE_NEW(arena, Mesos__V1__TaskInfo__LimitsEntry, mesos__v1__task_info__limits_entry);
        entry->key = (char *)(uintptr_t)one->key;
        entry->value = WIRE_NEW(arena, Mesos__V1__Value__Scalar, mesos__v1__value__scalar);
        entry->value->value =
            one->type == JSON_TREE_TEXT ? (double)INFINITY : json_tree_number(limits, one->key);
        task->limits[task->n_limits++] = entry;
    }
}

Mesos__V1__LinuxInfo *isolation_make_linux(const struct json_tree *given, struct arena *arena)
{
    const struct json_tree *ipc = json_tree_get(given, "ipcInfo");
    const struct json_tree *seccomp = json_tree_get(given, "seccomp");
    if (given->type == JSON_TREE_NULL)
        return NULL;
    Mesos__V1__LinuxInfo *info = WIRE_NEW(arena, Mesos__V1__LinuxInfo, mesos__v1__linux_info);
    if (ipc->type != JSON_TREE_NULL) {
        info->has_ipc_mode = true;
        info->ipc_mode = strcmp(json_tree_text(ipc, "mode"), "PRIVATE") == 0
                             ? MESOS__V1__LINUX_INFO__IPC_MODE__PRIVATE
                             : MESOS__V1__LINUX_INFO__IPC_MODE__SHARE_PARENT;
        info->has_shm_size = json_tree_has(ipc, "shmSize");
        info->shm_size = (uint32_t)json_tree_integer(ipc, "shmSize");
    }
    if (seccomp->type != JSON_TREE_NULL) {
        const char *profile = json_tree_text(seccomp, "profileName");
        info->seccomp = WIRE_NEW(arena, Mesos__V1__SeccompInfo, mesos__v1__seccomp_info);
        if (profile[0] != '\0')
            info->seccomp->profile_name = (char *)(uintptr_t)profile;
        info->seccomp->has_unconfined = json_tree_is_true(seccomp, "unconfined");
        info->seccomp->unconfined = info->seccomp->has_unconfined;
    }
    return info;
}
