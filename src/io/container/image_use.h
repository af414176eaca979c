// SPDX-License-Identifier: Apache-2.0
//
// Which images containers have. An agent has a directory of places, one for each container with
// images. In there links say what it has, each "<id>/<name>": the state of the image, and its name.
// Whoever removes images reads the links of all agents that use the store.
//
// A removal first makes the store's mark anew, then reads the links. Who uses an image makes the
// link first, then looks at the mark: as long as that is the one from before the image was looked
// for, it is there, and stays.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/error.h"

#define IMAGE_USE_MARK "pruned" // the file's name in the store

struct image_mark {
    uint64_t file;
    int64_t time_ns;
};
// All zero: nothing was ever removed.
struct image_mark image_use_read_mark(const char *store);
bool image_use_is_same(struct image_mark a, struct image_mark b);

// Notes in the place, which is made, that its container has this image. `index`: 0 for the
// container's root, others for its volumes.
int image_use_note(const char *place, size_t index, const char *id, const char *name,
                   struct error *err);
// Whether the container has a root from an image.
bool image_use_has_root(const char *place);
// Calls for each link of all places. -ENOENT: there is no such directory.
int image_use_list(const char *places, void (*found)(void *ctx, const char *id, const char *name),
                   void *ctx);
