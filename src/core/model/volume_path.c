// SPDX-License-Identifier: Apache-2.0

#include "model/volume_path.h"

#include <string.h>

#include "base/mem.h"
#include "model/file_bundle.h"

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

bool volume_path_is_within(struct arena *arena, const char *path, const char *outer)
{
    return volume_path_below(volume_path_clean(arena, path), volume_path_clean(arena, outer)) !=
           NULL;
}

bool volume_path_is_temporary(struct arena *arena, const char *path)
{
    static const char *const places[] = {"/tmp", "/var/tmp", "/run", "/var/run", "/var/cache"};
    for (size_t i = 0; i < ARRAY_COUNT(places); i++)
        if (volume_path_is_within(arena, path, places[i]))
            return true;
    return false;
}

const char *volume_path_of_image(struct arena *arena, const char *declared)
{
    const char *path = volume_path_clean(arena, arena_printf(arena, "/%s", declared));
    return bundle_path_is_plain(path + 1) && !volume_path_is_temporary(arena, path) ? path : NULL;
}
