// SPDX-License-Identifier: Apache-2.0
//
// The paths of volumes, as text.

#pragma once

#include "base/arena.h"

// Returns the path without empty and "." parts: "./data//x/" gives "data/x", and "./" gives ".".
// A ".." stays, because its meaning depends on links. An empty path stays empty.
char *volume_path_clean(struct arena *arena, const char *path);
// Returns the rest of `path` below `outer`: "." if they are equal, NULL if it is not below. Both
// must be clean.
const char *volume_path_below(const char *path, const char *outer);
