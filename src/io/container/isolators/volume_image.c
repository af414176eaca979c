// SPDX-License-Identifier: Apache-2.0
//
// Mounts another image as a volume: its layers, and a writable layer on top that is removed with
// the container.

#include "base/mem.h"
#include "container/isolators/isolator.h"
#include "container/order_write.h"

static int check(struct container *container, struct error *err)
{
    const Mesos__V1__ContainerInfo *info = container->spec->info;
    int r = 0;
    for (size_t i = 0; info != NULL && i < info->n_volumes && r == 0; i++) {
        const Mesos__V1__Volume *volume = info->volumes[i];
        struct container_image image = {
            .wanted = volume->image,
            .target = volume->container_path,
            .is_read_only = volume->mode == MESOS__V1__VOLUME__MODE__RO,
        };
        if (volume->image == NULL)
            continue;
        r = container_take_target(container, &image.target, err);
        if (r == 0)
            r = container_add_image(container, &image, err);
    }
    return r;
}

static int enter(struct container *container, struct buf *order, struct error *)
{
    for (size_t i = 0; i < container->image_count; i++) {
        const struct container_image *image = &container->images[i];
        if (image->target == NULL)
            continue;
        AUTO_FREE char *place = images_place(container->owner->images, container->id);
        AUTO_FREE char *own = mem_printf("%s/%zu", place, i);
        AUTO_FREE char *source = mem_printf("%s/" ORDER_ROOT_MADE, own);
        container_put_image(container, image->image, order);
        order_put_text(order, ORDER_ROOT_VOLUME, own);
        order_put_mount(order, "", source, container->spec->sandbox, image->target,
                        image->is_read_only ? ORDER_MOUNT_READ_ONLY : 0);
    }
    return 0;
}

const struct isolator isolator_volume_image = {
    .name = "volume/image",
    .is_given = true,
    .check = check,
    .enter = enter,
};
