// SPDX-License-Identifier: Apache-2.0

#include "model/volume_path.h"

#include <string.h>

char *volume_path_clean(struct arena *arena, const char *path)
{
    char *clean = arena_strdup(arena, path);
    size_t start = path[0] == '/', size = start;
    for (const char *at = path; *at != '\0'; at += *at == '/') {
        size_t part = strcspn(at, "/");
        if (part > 1 || (part == 1 && *at != '.')) {
            if (size > start)
                clean[size++] = '/';
            memcpy(clean + size, at, part);
            size += part;
        }
        at += part;
    }
    if (size == 0 && path[0] != '\0')
        clean[size++] = '.';
    clean[size] = '\0';
    return clean;
}

const char *volume_path_below(const char *path, const char *outer)
{
    size_t size = strlen(outer);
    if (strncmp(path, outer, size) != 0)
        return NULL;
    return path[size] == '\0' ? "." : path[size] == '/' ? path + size + 1 : NULL;
}
