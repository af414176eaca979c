// SPDX-License-Identifier: Apache-2.0

#include "api/file_volumes.h"

#include <string.h>

#include "model/volume_path.h"

const char *api_volumes_find(const struct api_volumes *volumes, const char *sandbox,
                             const char *path, unsigned depth, struct arena *arena,
                             const char **ret_rest)
{
    // An earlier container of the same executor id may have been another user's.
    if (volumes == NULL || strcmp(strrchr(sandbox, '/') + 1, volumes->container_id) != 0)
        return NULL;
    char *inner = volume_path_clean(arena, path);
    for (unsigned i = 0; i < depth; i++)
        (void)strsep(&inner, "/");
    const char *source = NULL;
    size_t longest = 0; // a volume may be mounted in another
    for (size_t i = 0; inner != NULL && i < volumes->count; i++) {
        const char *target = volume_path_clean(arena, volumes->items[i].target);
        const char *rest = volume_path_below(inner, target);
        if (rest == NULL || strlen(target) <= longest)
            continue;
        longest = strlen(target);
        source = volumes->items[i].source;
        *ret_rest = rest;
    }
    return source;
}
