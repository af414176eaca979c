// SPDX-License-Identifier: Apache-2.0
//
// The host's devices that containers may use in addition to the basic ones: --allowed_devices.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/buf.h"
#include "base/error.h"

struct containerizer;

enum { DEVICE_MKNOD = 1, DEVICE_READ = 2, DEVICE_WRITE = 4 }; // the kernel's values
enum { DEVICE_ANY = -1 };

struct device {
    const char *path; // NULL: none
    mode_t mode;      // S_IFCHR or S_IFBLK
    int64_t major, minor;
    unsigned access;
};

struct devices {
    struct arena *arena;
    struct device *all;
    size_t count;
};

// Parses the flag into c->devices, unless that is done already. Every device must exist.
int devices_start(struct containerizer *c, struct error *err);
void devices_stop(struct containerizer *c);
struct container;
bool container_limits_devices(const struct container *container); // by cgroups/devices
// Updates a running container's allowed devices after its GPUs have changed.
int container_change_devices(struct container *container, struct error *err);
// Adds an order to create the device in the container's root.
void container_put_device(const struct device *device, struct buf *order);
// Looks up the device file at `path`.
int device_find(const char *path, unsigned access, struct device *ret_device, struct error *err);
