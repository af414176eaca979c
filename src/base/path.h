// SPDX-License-Identifier: Apache-2.0
//
// Paths, and the names of roles and apps, whose parts stand between slashes. Only their text
// counts.

#pragma once

#include <string.h>

// Whether `path` lies below `top`, which does not end in a slash.
static inline bool path_is_below(const char *path, const char *top)
{
    size_t size = strlen(top);
    return strncmp(path, top, size) == 0 && path[size] == '/';
}

// The same, or `path` is `top` itself.
static inline bool path_is_within(const char *path, const char *top)
{
    size_t size = strlen(top);
    return strncmp(path, top, size) == 0 && (path[size] == '\0' || path[size] == '/');
}

// Like path_is_within, for a `top` that may end in a slash, as "/" does.
static inline bool path_is_in_directory(const char *path, const char *top)
{
    size_t size = strlen(top);
    return size > 0 && top[size - 1] == '/' ? strncmp(path, top, size) == 0
                                            : path_is_within(path, top);
}

// Returns what follows the last slash, or all of a path without one.
static inline const char *path_last_part(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash != NULL ? slash + 1 : path;
}
