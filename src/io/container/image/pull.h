// SPDX-License-Identifier: Apache-2.0
//
// Brings an image into a store: from a registry, or from an archive as `docker save` writes it. It
// waits: it is for a process of its own (src/programs/mesos_image.c).

#pragma once

#include <stdint.h>

#include "container/image/store.h"

struct image_pull {
    const char *name;     // as the user wrote it
    const char *registry; // for names without one: a URL; or a folder with archives
    // Docker's configurations with logins, as JSON; NULL: none. What the first one has counts.
    const char *configs[2];
    int64_t stall_timeout_s;
    void (*say)(const char *format, ...) __attribute__((format(printf, 1, 2))); // progress
};

int image_pull(const struct image_store *store, const struct image_pull *pull, struct error *err);
