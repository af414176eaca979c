// SPDX-License-Identifier: Apache-2.0
//
// Environments: NULL-terminated lists of "NAME=value". NULL counts as an empty list.

#pragma once

#include <stddef.h>

#include "base/arena.h"

size_t variables_count(char *const *variables);
// Returns the value of a variable, or NULL.
const char *variables_get(char *const *variables, const char *name);
// Returns a new list: `base`, with each variable of `over` replacing the one of its name or added
// at the end. The strings are not copied.
char **variables_merge(struct arena *arena, char *const *base, char *const *over);
// Reads a file in the format of /proc/PID/environ: each variable is followed by a NUL. Returns NULL
// if the file is unreadable or larger than `limit`.
char **variables_read(struct arena *arena, const char *path, size_t limit);
