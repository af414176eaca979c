// SPDX-License-Identifier: Apache-2.0
//
// Decides which files are copied to the agents, and their names there. A file below the current
// directory keeps its relative path, so that the program finds it under the same name.

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "mpirun/mpirun.h"

// Normalizes "./a//b" to "a/b". Returns NULL for an absolute path or one with "..".
static char *find_name_below(const char *path, struct arena *arena)
{
    char *name = arena_strdup(arena, path);
    size_t size = 0;
    if (path[0] == '/')
        return NULL;
    for (const char *at = path; *at != '\0';) {
        size_t part = strcspn(at, "/");
        if (part == 2 && at[0] == '.' && at[1] == '.')
            return NULL;
        if (part > 0 && !(part == 1 && at[0] == '.')) {
            if (size > 0)
                name[size++] = '/';
            memmove(name + size, at, part);
            size += part;
        }
        at += part;
        at += *at == '/';
    }
    name[size] = '\0';
    return name;
}

static int add_file(const char *path, struct arena *arena, struct mpirun_files *files,
                    struct mpirun_file **ret_file, struct error *err)
{
    struct stat info;
    if (stat(path, &info) < 0 || access(path, R_OK) < 0)
        return error_errno(err, -errno, "Cannot copy '%s'", path);
    if (!S_ISREG(info.st_mode)) {
        return error_set(err, -EINVAL,
                         "Cannot copy '%s': it is no file; --copy takes them one by one", path);
    }
    struct mpirun_file file = {
        .path = arena_strdup(arena, path),
        .name = find_name_below(path, arena),
        .is_program = (info.st_mode & 0111) != 0,
    };
    if (file.name == NULL)
        file.name = arena_strdup(arena, strrchr(path, '/') + 1);
    for (size_t i = 0; i < files->count; i++) {
        if (strcmp(files->items[i].name, file.name) != 0)
            continue;
        *ret_file = &files->items[i];
        struct stat other;
        if (stat(files->items[i].path, &other) == 0 && other.st_ino == info.st_ino &&
            other.st_dev == info.st_dev)
            return 0;
        return error_set(err, -EEXIST, "Cannot copy '%s' and '%s': both would be '%s'",
                         files->items[i].path, path, file.name);
    }
    files->items[files->count] = file;
    *ret_file = &files->items[files->count++];
    return 0;
}

int mpirun_files_find(const struct mpirun_options *o, struct arena *arena,
                      struct mpirun_files *ret_files, struct error *err)
{
    *ret_files = (struct mpirun_files){0};
    if (o->copy == NULL)
        return 0;
    struct mpirun_files files = {0};
    struct mpirun_file *file;
    files.items = arena_calloc(arena, strlen(o->copy) / 2 + 3, sizeof(*files.items));
    char *list = arena_strdup(arena, o->copy);
    char *save = NULL;
    for (char *path = strtok_r(list, ",", &save); path != NULL; path = strtok_r(NULL, ",", &save)) {
        int r = add_file(path, arena, &files, &file, err);
        if (r < 0)
            return r;
    }
    // Copy the program too. An absolute path that --copy doesn't list must exist on the agents.
    const char *program = o->has_own_options ? NULL : o->words[0];
    for (size_t i = 0; program != NULL && i < files.count && files.program == NULL; i++)
        if (strcmp(files.items[i].path, program) == 0)
            files.program = arena_printf(arena, "./%s", files.items[i].name);
    if (program != NULL && files.program == NULL && program[0] != '/' &&
        strchr(program, '/') != NULL) {
        int r = add_file(program, arena, &files, &file, err);
        if (r < 0)
            return r;
        files.program = arena_printf(arena, "./%s", file->name);
    }
    *ret_files = files;
    return 0;
}
