// SPDX-License-Identifier: Apache-2.0
//
// Creates --allowed_devices in the /dev of containers with an image, with the allowed read and
// write access for all users. Other containers see the host's /dev anyway.

#include <sys/stat.h>

#include "base/mem.h"
#include "container/isolators/devices.h"
#include "container/isolators/isolator.h"
#include "container/order_write.h"

void container_put_device(const struct device *device, struct buf *order)
{
    mode_t rights = ((device->access & DEVICE_READ) != 0 ? 0444U : 0) |
                    ((device->access & DEVICE_WRITE) != 0 ? 0222U : 0);
    const int64_t numbers[] = {device->major, device->minor, (device->mode & S_IFMT) | rights};
    order_put_text(order, ORDER_DEVICE_PATH, device->path);
    order_put_numbers(order, ORDER_DEVICE, numbers, ARRAY_COUNT(numbers));
}

static int enter(struct container *container, struct buf *order, struct error *)
{
    const struct devices *devices = container->owner->devices;
    for (size_t i = 0; container->image != NULL && i < devices->count; i++)
        container_put_device(&devices->all[i], order);
    return 0;
}

const struct isolator isolator_linux_devices = {
    .name = "linux/devices",
    .needs = ISOLATOR_NEEDS_ROOT | ISOLATOR_NEEDS_MOUNTS,
    .start = devices_start,
    .stop = devices_stop,
    .enter = enter,
};
