// SPDX-License-Identifier: Apache-2.0
//
// Mounts a secret as a file that belongs to the container's user. The file is in memory that is
// never swapped, and disappears with the container's mount namespace.

#include <errno.h>
#include <unistd.h>

#include "base/mem.h"
#include "container/isolators/isolator.h"
#include "container/oci/oci.h"
#include "container/order_write.h"
#include "container/secrets.h"

static int add(struct container *container, const Mesos__V1__Volume *volume, struct error *err)
{
    const char *target = volume->container_path;
    if (container->spec->is_session)
        return error_set(err, -EINVAL, "SECRET volume is not supported for DEBUG containers");
    if (container_take_target(container, &target, err) < 0)
        return -EINVAL;
    container->has_mounts = true;
    return container_add_secret(
        container,
        &(struct container_secret){.from = volume->source->secret,
                                   .target = target,
                                   .is_read_only = volume->mode == MESOS__V1__VOLUME__MODE__RO},
        err);
}

static int check(struct container *container, struct error *err)
{
    const Mesos__V1__ContainerInfo *info = container->spec->info;
    int r = 0;
    for (size_t i = 0; info != NULL && i < info->n_volumes && r == 0; i++) {
        const Mesos__V1__Volume__Source *source = info->volumes[i]->source;
        if (source != NULL && source->has_type &&
            source->type == MESOS__V1__VOLUME__SOURCE__TYPE__SECRET)
            r = add(container, info->volumes[i], err);
    }
    return r;
}

static int enter(struct container *container, struct buf *order, struct error *)
{
    const struct user *user = container->user;
    for (size_t i = 0; i < container->secret_count; i++) {
        const struct container_secret *secret = &container->secrets[i];
        if (secret->target == NULL)
            continue;
        const int64_t numbers[] = {secret->is_read_only, user != NULL ? user->uid : geteuid(),
                                   user != NULL ? user->gid : getegid()};
        order_put_text(order, ORDER_MOUNT_SANDBOX, container->spec->sandbox);
        order_put_text(order, ORDER_MOUNT_TARGET, secret->target);
        if (oci_copies_secret(container, secret->target)) {
            order_put_data(order, ORDER_UPLOAD, secret->data, secret->size);
            continue;
        }
        order_put_numbers(order, ORDER_SECRET_OWNER, numbers, ARRAY_COUNT(numbers));
        oci_put_secret_mode(container, secret->target, order);
        order_put_data(order, ORDER_SECRET, secret->data, secret->size);
    }
    return 0;
}

const struct isolator isolator_volume_secret = {
    .name = "volume/secret",
    .check = check,
    .enter = enter,
};
