// SPDX-License-Identifier: Apache-2.0
//
// The machine's devices that containers may use beside those that every program needs: the flag
// --allowed_devices.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/buf.h"
#include "base/error.h"

struct containerizer;

enum { DEVICE_MKNOD = 1, DEVICE_READ = 2, DEVICE_WRITE = 4 }; // as the kernel has it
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

// Reads the flag into c->devices, unless that is done already. Each must be there.
int devices_start(struct containerizer *c, struct error *err);
void devices_stop(struct containerizer *c);
struct container;
// The GPUs of one that runs have changed.
int container_change_devices(struct container *container, struct error *err);
// Orders that it appears in the container's root.
void container_put_device(const struct device *device, struct buf *order);
// What is at that path.
int device_find(const char *path, unsigned access, struct device *ret_device, struct error *err);
