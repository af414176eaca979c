// SPDX-License-Identifier: Apache-2.0

#include "model/node_access.h"

#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "model/bridge.h"

// A relative path is in the sandbox. Compose files mount /etc/localtime for the time zone.
const char *node_access_in_path(const char *host_path, bool is_read_only)
{
    if (host_path == NULL || host_path[0] != '/')
        return NULL;
    return is_read_only && strcmp(host_path, "/etc/localtime") == 0 ? NULL : NODE_ACCESS_PATH;
}

const char *node_access_in_uri(const char *uri)
{
    static const char *const names[] = {"localhost", "127.0.0.1", "[::1]"};
    const char *host = strstr(uri, "://");
    if (host == NULL || text_starts_with(uri + strspn(uri, " \t\r\n"), "file://"))
        return NODE_ACCESS_PATH;
    host += strlen("://");
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        if (text_starts_with(host, names[i]) && strchr(":/", host[strlen(names[i])]) != NULL)
            return NODE_ACCESS_LOCALHOST;
    return NULL;
}

const char *node_access_in_command(const Mesos__V1__CommandInfo *command)
{
    const char *found = NULL;
    for (size_t i = 0; found == NULL && command != NULL && i < command->n_uris; i++)
        found = node_access_in_uri(command->uris[i]->value);
    return found;
}

static const char *find_in_volume(const Mesos__V1__Volume *volume)
{
    if (volume->source != NULL && volume->source->host_path != NULL)
        return NODE_ACCESS_PATH;
    return node_access_in_path(volume->host_path, volume->mode == MESOS__V1__VOLUME__MODE__RO);
}

const char *node_access_in_task(const Mesos__V1__TaskInfo *task,
                                const Mesos__V1__ExecutorInfo *executor)
{
    const Mesos__V1__ContainerInfo *container = task->container;
    // A member's executor cannot join the bridge, and its tasks share its network.
    if (executor != NULL || task->executor != NULL || container == NULL ||
        container->n_network_infos == 0 || !bridge_is_named(container->network_infos[0]))
        return NODE_ACCESS_NETWORK;
    const Mesos__V1__LinuxInfo *info = container->linux_info;
    if (info != NULL && info->ipc_mode == MESOS__V1__LINUX_INFO__IPC_MODE__SHARE_PARENT)
        return NODE_ACCESS_IPC;
    const char *found = node_access_in_command(task->command);
    for (size_t i = 0; found == NULL && i < container->n_volumes; i++)
        found = find_in_volume(container->volumes[i]);
    return found;
}
