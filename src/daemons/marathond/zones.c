// SPDX-License-Identifier: Apache-2.0
//
// Loads this machine's time zones for jobs, before the loop starts.

#include <stdlib.h>
#include <string.h>

#include "base/directory.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "marathond/internal.h"

enum { DEPTH_MAX = 3, FILE_SIZE_MAX = 64 * 1024 }; // "America/Argentina/Ushuaia"

// Loads a file, or a directory recursively. Returns the number of zones.
static size_t load(struct marathon *core, const char *root, const char *name, unsigned depth)
{
    AUTO_FREE char *path = mem_printf("%s/%s", root, name);
    AUTO_FREE char *data = NULL;
    size_t size = 0, count = 0;
    AUTO_DIR DIR *directory = depth < DEPTH_MAX ? opendir(path) : NULL;
    if (directory == NULL) {
        struct error err;
        if (file_read(path, FILE_SIZE_MAX, &data, &size, &err) < 0 || size < 4 ||
            memcmp(data, "TZif", 4) != 0)
            return 0; // the directory has other files, too
        if (marathon_add_zone(core, name, data, size, &err) == 0)
            return 1;
        log_warning("Time zone %s is not known to jobs: %s", name, err.text);
        return 0;
    }
    DIRECTORY_FOREACH (directory, entry) {
        // These two directories repeat all zones.
        bool is_other = strcmp(entry->d_name, "posix") == 0 || strcmp(entry->d_name, "right") == 0;
        if (entry->d_name[0] == '.' || (depth == 0 && is_other))
            continue;
        AUTO_FREE char *below =
            depth > 0 ? mem_printf("%s/%s", name, entry->d_name) : mem_strdup(entry->d_name);
        count += load(core, root, below, depth + 1);
    }
    return count;
}

void zones_load(struct marathon *core)
{
    const char *given = getenv("TZDIR");
    const char *root = given != NULL && given[0] != '\0' ? given : "/usr/share/zoneinfo";
    if (load(core, root, "", 0) == 0)
        log_warning("There are no time zones in %s: schedules of jobs can name UTC only", root);
}
