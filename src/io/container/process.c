// SPDX-License-Identifier: Apache-2.0

#include "container/process.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/fd.h"

enum {
    ENVIRONMENT_STEP = 16 * 1024,
    ENVIRONMENT_SIZE_MAX = 256 * 1024, // the rest of a longer environment is ignored
    WHOLE_SIZE_MAX = 8 << 20,          // more than exec takes
};

char **process_read_variables(pid_t pid, struct arena *arena)
{
    return pid > 0 ? variables_read(arena, arena_printf(arena, "/proc/%d/environ", (int)pid),
                                    WHOLE_SIZE_MAX)
                   : NULL;
}

bool process_has_variable(pid_t pid, const char *text, bool is_start)
{
    char path[64];
    snprintf(path, sizeof(path), "/proc/%d/environ", (int)pid);
    AUTO_CLOSE int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    AUTO_BUF struct buf environment = BUF_INIT;
    ssize_t n = 1;
    while (n > 0 && environment.size < ENVIRONMENT_SIZE_MAX) {
        buf_reserve(&environment, ENVIRONMENT_STEP);
        n = read(fd, environment.data + environment.size, ENVIRONMENT_STEP);
        environment.size += n > 0 ? (size_t)n : 0;
    }
    size_t size = strlen(text);
    const char *end = environment.data + environment.size;
    for (const char *at = environment.data; at < end;) {
        size_t length = strnlen(at, (size_t)(end - at));
        if ((length == size || (is_start && length > size)) && memcmp(at, text, size) == 0)
            return true;
        at += length + 1;
    }
    return false;
}
