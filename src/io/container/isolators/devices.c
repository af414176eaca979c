// SPDX-License-Identifier: Apache-2.0

#include "container/isolators/devices.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "container/container.h"
#include "wire/wire.h"

int device_find(const char *path, unsigned access, struct device *ret_device, struct error *err)
{
    struct stat there;
    if (stat(path, &there) < 0)
        return error_errno(err, -errno, "Failed to find the device '%s'", path);
    if (!S_ISCHR(there.st_mode) && !S_ISBLK(there.st_mode))
        return error_set(err, -ENODEV, "'%s' is no device", path);
    *ret_device = (struct device){
        .path = path,
        .mode = there.st_mode,
        .major = major(there.st_rdev),
        .minor = minor(there.st_rdev),
        .access = access,
    };
    return 0;
}

static int read_one(const Mesos__V1__DeviceAccess *one, struct device *ret_device,
                    struct error *err)
{
    const Mesos__V1__DeviceAccess__Access *access = one->access;
    unsigned bits = (access->read ? DEVICE_READ : 0U) | (access->write ? DEVICE_WRITE : 0U) |
                    (access->mknod ? DEVICE_MKNOD : 0U);
    if (one->device->path == NULL || one->device->path[0] != '/')
        return error_set(err, -EINVAL, "a device needs an absolute 'path'");
    if (strstr(one->device->path, "/../") != NULL)
        return error_set(err, -EINVAL, "'%s' leads elsewhere", one->device->path);
    if (bits == 0)
        return error_set(err, -EINVAL, "'%s' has no access", one->device->path);
    return device_find(one->device->path, bits, ret_device, err);
}

int devices_start(struct containerizer *c, struct error *err)
{
    const char *text = c->options.allowed_devices;
    if (c->devices != NULL)
        return 0;
    struct arena *arena = arena_new(0, 0);
    struct devices *devices = c->devices = arena_zalloc(arena, sizeof(*devices));
    devices->arena = arena;
    if (text == NULL)
        return 0;
    ProtobufCMessage *message;
    int code = wire_json_decode(&mesos__v1__device_whitelist__descriptor, arena, text, strlen(text),
                                &message, err);
    if (code < 0)
        return error_wrap(err, -EINVAL, "Flag 'allowed_devices'");
    const Mesos__V1__DeviceWhitelist *list = (const void *)message;
    devices->all = arena_calloc(arena, list->n_allowed_devices + 1, sizeof(devices->all[0]));
    for (; code == 0 && devices->count < list->n_allowed_devices; devices->count++) {
        code = read_one(list->allowed_devices[devices->count], &devices->all[devices->count], err);
        if (code < 0)
            return error_wrap(err, code, "Flag 'allowed_devices'");
    }
    return 0;
}

void devices_stop(struct containerizer *c)
{
    if (c->devices != NULL)
        arena_free(c->devices->arena);
    c->devices = NULL;
}
