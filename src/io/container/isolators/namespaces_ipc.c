// SPDX-License-Identifier: Apache-2.0
//
// IPC namespaces and /dev/shm, by LinuxInfo's ipc_mode and shm_size. PRIVATE: the container gets
// its own of both. SHARE_PARENT: it shares its parent's, or the agent's. No mode: an outermost
// container gets its own namespace and a nested one its parent's; only an image brings its own
// /dev/shm.

#include <errno.h>

#include "container/isolators/isolator.h"
#include "container/order_write.h"

#define MODE(name) MESOS__V1__LINUX_INFO__IPC_MODE__##name

static const Mesos__V1__LinuxInfo *linux_info_of(const struct container *container)
{
    static const Mesos__V1__LinuxInfo none = MESOS__V1__LINUX_INFO__INIT;
    const Mesos__V1__ContainerInfo *info = container->spec->info;
    return info != NULL && info->linux_info != NULL ? info->linux_info : &none;
}

static Mesos__V1__LinuxInfo__IpcMode mode_of(const struct container *container)
{
    const Mesos__V1__LinuxInfo *info = linux_info_of(container);
    return info->has_ipc_mode ? info->ipc_mode : MODE(UNKNOWN);
}

static int check(struct container *container, struct error *err)
{
    const Mesos__V1__LinuxInfo *info = linux_info_of(container);
    Mesos__V1__LinuxInfo__IpcMode mode = mode_of(container);
    if (container->spec->is_session && (mode == MODE(PRIVATE) || info->has_shm_size)) {
        return error_set(err, -EINVAL,
                         "Private IPC mode and the size of /dev/shm are not supported for DEBUG "
                         "containers");
    }
    if (info->has_shm_size && mode != MODE(PRIVATE)) {
        return error_set(err, -EINVAL,
                         "The size of /dev/shm can only be set when the IPC mode is PRIVATE");
    }
    if (mode == MODE(SHARE_PARENT) && !container_is_nested(container) &&
        container->owner->options.disallow_sharing_agent_ipc_namespace) {
        return error_set(err, -EINVAL,
                         "Sharing agent IPC namespace with top level container is not allowed");
    }
    container->has_mounts |= mode == MODE(PRIVATE);
    return 0;
}

static int share(const struct container *container, bool has_image, struct buf *order,
                 struct error *err)
{
    if (container->parent == NULL) {
        if (has_image)
            order_put_text(order, ORDER_SHM_SHARE, "");
        return 0;
    }
    int code = container_put_namespace(container, "ipc", ORDER_IPC, order, err);
    return code < 0 || !has_image
               ? code
               : container_put_namespace(container, "mnt", ORDER_SHM_SHARE, order, err);
}

static int enter(struct container *container, struct buf *order, struct error *err)
{
    Mesos__V1__LinuxInfo__IpcMode mode = mode_of(container);
    if (container->is_oci && container->spec->is_session)
        return 0; // it joins all namespaces at once
    bool is_nested = container->parent != NULL && !container->is_oci;
    if (mode == MODE(SHARE_PARENT) || (mode == MODE(UNKNOWN) && is_nested))
        return share(container, mode == MODE(SHARE_PARENT) && container->image != NULL, order, err);
    order_put_text(order, ORDER_IPC, "");
    if (mode == MODE(PRIVATE)) {
        const Mesos__V1__LinuxInfo *info = linux_info_of(container);
        uint64_t size = info->has_shm_size ? (uint64_t)info->shm_size << 20
                                           : container->owner->options.default_container_shm_size;
        order_put_number(order, ORDER_SHM_SIZE, (int64_t)size);
    }
    return 0;
}

const struct isolator isolator_namespaces_ipc = {
    .name = "namespaces/ipc",
    .needs = ISOLATOR_NEEDS_ROOT | ISOLATOR_NEEDS_CGROUPS | ISOLATOR_NEEDS_MOUNTS,
    .check = check,
    .enter = enter,
};
