// SPDX-License-Identifier: Apache-2.0
//
// This machine's files, for the Compose reader.

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/fd.h"
#include "base/text_file.h"
#include "compose/reader.h"

static int is_child(const struct dirent *entry)
{
    return !words_have(". ..", entry->d_name);
}

static int compare_entries(const struct dirent **a, const struct dirent **b)
{
    return strcmp((*a)->d_name, (*b)->d_name);
}

static int list_directory(struct arena *arena, const char *path, struct compose_file *file,
                          struct error *err)
{
    struct dirent **entries;
    int count = scandir(path, &entries, is_child, compare_entries);
    if (count < 0)
        return error_errno(err, -errno, "cannot list %s", path);
    const char **names = arena_calloc(arena, (size_t)count + 1, sizeof(*names));
    for (int i = 0; i < count; i++) {
        names[i] = arena_strdup(arena, entries[i]->d_name);
        free(entries[i]);
    }
    free(entries);
    file->names = names;
    file->name_count = (size_t)count;
    return 0;
}

static int stat_file(struct arena *arena, const char *path, struct compose_file *ret_file,
                     struct error *err)
{
    struct stat status;
    *ret_file =
        (struct compose_file){.is_link = lstat(path, &status) == 0 && S_ISLNK(status.st_mode)};
    if (stat(path, &status) < 0)
        return errno == ENOENT ? 0 : error_errno(err, -errno, "cannot read %s", path);
    ret_file->type = S_ISDIR(status.st_mode)   ? COMPOSE_DIRECTORY
                     : S_ISREG(status.st_mode) ? COMPOSE_FILE
                                               : COMPOSE_SPECIAL;
    ret_file->is_executable = (status.st_mode & S_IXUSR) != 0;
    return S_ISDIR(status.st_mode) ? list_directory(arena, path, ret_file, err) : 0;
}

static int read_file(struct arena *arena, const char *path, size_t size_max, const char **ret_data,
                     size_t *ret_size, struct error *err)
{
    AUTO_FREE char *data = NULL;
    int r = ret_size != NULL ? file_read(path, size_max, &data, ret_size, err)
                             : text_file_read_whole(path, size_max, &data, err);
    if (r < 0)
        return r;
    *ret_data = arena_dup(arena, data, (ret_size != NULL ? *ret_size : strlen(data)) + 1);
    return 0;
}

const struct compose_disk compose_local_disk = {.stat = stat_file, .read = read_file};
