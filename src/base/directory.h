// SPDX-License-Identifier: Apache-2.0
//
// Reads directories. The cores must not use this.

#pragma once

#include <dirent.h>
#include <errno.h>
#include <string.h>

static inline void directory_close_at(DIR **dir)
{
    int saved = errno;
    if (*dir != NULL)
        closedir(*dir);
    errno = saved;
}

// Closes a directory when its scope ends.
#define AUTO_DIR __attribute__((cleanup(directory_close_at)))

// Returns the next entry other than "." and "..", or NULL. A `dir` of NULL has no entries.
static inline const struct dirent *directory_next(DIR *dir)
{
    for (const struct dirent *entry; dir != NULL && (entry = readdir(dir)) != NULL;)
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
            return entry;
    return NULL;
}

#define DIRECTORY_FOREACH(dir, entry)                                                              \
    for (const struct dirent *entry; (entry = directory_next(dir)) != NULL;)
