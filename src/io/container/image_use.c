// SPDX-License-Identifier: Apache-2.0

#include "container/image_use.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"

#define ROOT_LINK "image0"

struct image_mark image_use_read_mark(const char *store)
{
    AUTO_FREE char *path = mem_printf("%s/" IMAGE_USE_MARK, store);
    struct stat there;
    if (stat(path, &there) < 0)
        return (struct image_mark){0};
    return (struct image_mark){
        .file = there.st_ino,
        .time_ns = there.st_ctim.tv_sec * INT64_C(1000000000) + there.st_ctim.tv_nsec,
    };
}

bool image_use_is_same(struct image_mark a, struct image_mark b)
{
    return a.file == b.file && a.time_ns == b.time_ns;
}

int image_use_note(const char *place, size_t index, const char *id, const char *name,
                   struct error *err)
{
    AUTO_FREE char *link = mem_printf("%s/image%zu", place, index);
    AUTO_FREE char *target = mem_printf("%s/%s", id, name);
    if (mkdir(place, 0755) < 0 && errno != EEXIST)
        return error_errno(err, -errno, "Failed to create '%s'", place);
    if (symlink(target, link) == 0)
        return 0;
    // The link exists if the image was noted before and has been pulled again.
    if (errno != EEXIST || unlink(link) < 0 || symlink(target, link) < 0)
        return error_errno(err, -errno, "Failed to create '%s'", link);
    return 0;
}

bool image_use_has_root(const char *place)
{
    AUTO_FREE char *link = mem_printf("%s/" ROOT_LINK, place);
    struct stat there;
    return lstat(link, &there) == 0;
}

static void list_place(const char *place,
                       void (*found)(void *ctx, const char *id, const char *name), void *ctx)
{
    DIR *dir = opendir(place);
    for (struct dirent *entry; dir != NULL && (entry = readdir(dir)) != NULL;) {
        char target[PATH_MAX];
        ssize_t size = readlinkat(dirfd(dir), entry->d_name, target, sizeof(target) - 1);
        target[size > 0 ? size : 0] = '\0';
        char *slash = strchr(target, '/');
        if (slash != NULL) {
            *slash = '\0';
            found(ctx, target, slash + 1);
        }
    }
    if (dir != NULL)
        closedir(dir);
}

int image_use_list(const char *places, void (*found)(void *ctx, const char *id, const char *name),
                   void *ctx)
{
    DIR *dir = opendir(places);
    if (dir == NULL)
        return -errno;
    for (struct dirent *entry; (entry = readdir(dir)) != NULL;) {
        AUTO_FREE char *place = mem_printf("%s/%s", places, entry->d_name);
        if (entry->d_name[0] != '.')
            list_place(place, found, ctx);
    }
    closedir(dir);
    return 0;
}
