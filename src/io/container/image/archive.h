// SPDX-License-Identifier: Apache-2.0
//
// Images as archives in a directory, as `docker save`, podman and skopeo write them.

#pragma once

#include <stddef.h>

#include "base/arena.h"
#include "base/error.h"

// File names relative to the working directory, in the arena. A layer may be a link to another.
struct archive_image {
    const char *config;
    const char *const *layers; // the lowest first
    size_t layer_count;
};

// Unpacks FOLDER/NAME.tar into the empty `directory`, and makes that the working directory.
// -ENOENT: there is no such archive.
int archive_open(const char *folder, const char *name, const char *directory, struct arena *arena,
                 struct archive_image *ret_image, struct error *err);
