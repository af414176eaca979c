// SPDX-License-Identifier: Apache-2.0

#include "container/image/archive.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "container/fetch_steps.h"
#include "proto/image.pb-c.h"
#include "wire/wire.h"

enum { MANIFEST_SIZE_MAX = 4 << 20 };

// Whether a path from the manifest stays inside the archive.
static bool is_inside(const char *path)
{
    return path[0] != '/' && path[0] != '\0' && strstr(path, "..") == NULL;
}

static int read_manifest(struct arena *arena, struct archive_image *image, struct error *err)
{
    AUTO_FREE char *text = NULL;
    size_t size, count;
    ProtobufCMessage **messages;
    int r = file_read("manifest.json", MANIFEST_SIZE_MAX, &text, &size, err);
    if (r == 0)
        r = wire_json_decode_list(&meseta__saved_image__descriptor, arena, text, size, &messages,
                                  &count, err);
    if (r < 0)
        return error_wrap(err, r, "It is no archive of an image");
    if (count != 1)
        return error_set(err, -EINVAL, "It has %zu images instead of one", count);
    const Meseta__SavedImage *saved = (const void *)messages[0];
    const char **layers = arena_calloc(arena, saved->n_layers + 1, sizeof(*layers));
    bool is_sound = is_inside(saved->config);
    for (size_t i = 0; i < saved->n_layers; i++) {
        is_sound = is_sound && is_inside(saved->layers[i]);
        layers[i] = saved->layers[i];
    }
    if (!is_sound)
        return error_set(err, -EINVAL, "Its manifest names files that are not in it");
    *image = (struct archive_image){
        .config = saved->config,
        .layers = layers,
        .layer_count = saved->n_layers,
    };
    return 0;
}

int archive_open(const char *folder, const char *name, const char *directory, struct arena *arena,
                 struct archive_image *ret_image, struct error *err)
{
    AUTO_FREE char *path = mem_printf("%s/%s.tar", folder, name);
    if (strstr(name, "..") != NULL)
        return error_set(err, -EINVAL, "Its name leads out of the directory");
    AUTO_CLOSE int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return error_errno(err, -errno, "Failed to open '%s'", path);
    if (chdir(directory) < 0)
        return error_errno(err, -errno, "Failed to change to '%s'", directory);
    int r = fetch_extract(fd, err);
    return r < 0 ? error_wrap(err, r, "Failed to read '%s'", path)
                 : read_manifest(arena, ret_image, err);
}
