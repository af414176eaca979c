// SPDX-License-Identifier: Apache-2.0
//
// Gives a container its own pid namespace, so it sees only its own processes, and all of them die
// with the first. With linux_info.share_pid_namespace it shares its parent's, or the host's. The
// supervisor stays outside (src/programs/supervise.c).

#include <errno.h>

#include "container/isolators/isolator.h"
#include "container/order_write.h"

static bool shares(const struct container *container)
{
    const Mesos__V1__ContainerInfo *info = container->spec->info;
    return container->spec->is_session ||
           (info != NULL && info->linux_info != NULL && info->linux_info->share_pid_namespace);
}

static int check(struct container *container, struct error *err)
{
    if (!container_is_nested(container) && shares(container) &&
        container->owner->options.disallow_sharing_agent_pid_namespace) {
        return error_set(err, -EINVAL,
                         "Sharing agent pid namespace with top level container is not allowed");
    }
    container->has_processes = container_is_nested(container) || !shares(container);
    container->has_mounts |= container->has_processes; // it needs its own /proc
    return 0;
}

static int enter(struct container *container, struct buf *order, struct error *err)
{
    if (!container->has_processes || container->is_oci) // that has one without this isolator
        return 0;
    if (container->parent != NULL && shares(container))
        return container_put_namespace(container, "pid", ORDER_PROCESSES, order, err);
    order_put_text(order, ORDER_PROCESSES, "");
    return 0;
}

const struct isolator isolator_namespaces_pid = {
    .name = "namespaces/pid",
    .needs = ISOLATOR_NEEDS_ROOT | ISOLATOR_NEEDS_CGROUPS | ISOLATOR_NEEDS_MOUNTS,
    .check = check,
    .enter = enter,
};
