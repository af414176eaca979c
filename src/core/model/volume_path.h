// SPDX-License-Identifier: Apache-2.0
//
// The paths of volumes, as text.

#pragma once

#include <stdbool.h>

#include "base/arena.h"

// Returns the path without empty and "." parts: "./data//x/" gives "data/x", and "./" gives ".".
// A ".." stays, because its meaning depends on links. An empty path stays empty.
char *volume_path_clean(struct arena *arena, const char *path);
// Returns the rest of `path` below `outer`: "." if they are equal, NULL if it is not below. Both
// must be clean.
const char *volume_path_below(const char *path, const char *outer);
// Returns the clean path of an image's VOLUME, or NULL if it needs no lasting volume: it is for
// temporary files, or no plain path.
const char *volume_path_of_image(struct arena *arena, const char *declared);
bool volume_path_is_temporary(struct arena *arena, const char *path); // such as /tmp or /run
// Whether `path` is `outer`, or lies below it. Neither has to be clean.
bool volume_path_is_within(struct arena *arena, const char *path, const char *outer);
