// SPDX-License-Identifier: Apache-2.0
//
// Makes an image's list of layers fit for overlayfs, which differs from the image format in two
// ways. It ignores "opaque" on a layer's root, so the layers below such a root are left out. And it
// takes a directory's mode and owner from the topmost layer, even if that layer's archive has no
// entry for the directory. One more layer on top then restores them. Layers are shared between
// images, so they cannot be changed themselves.

#pragma once

#include "container/image/store.h"

// `layers` are digests in the store, the lowest first, with room for one more. Changes them and
// `*count` in place.
int stack_complete(const struct image_store *store, const char **layers, size_t *count,
                   struct arena *arena, struct error *err);
