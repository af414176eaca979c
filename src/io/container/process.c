// SPDX-License-Identifier: Apache-2.0

#include "container/process.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/directory.h"
#include "base/fd.h"
#include "base/mem.h"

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

bool process_find_birth(pid_t pid, char ret_birth[PROCESS_BIRTH_SIZE])
{
    AUTO_FREE char *path = mem_printf("/proc/%d/stat", (int)pid);
    AUTO_FREE char *stat = NULL, *boot = NULL;
    char state, ticks[21];
    if (file_read(path, ENVIRONMENT_STEP, &stat, NULL, NULL) < 0)
        return false;
    const char *rest = strrchr(stat, ')'); // the name may hold anything
    if (rest == NULL ||
        sscanf(rest,
               ") %c %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %20s",
               &state, ticks) != 2 ||
        state == 'Z' || state == 'X')
        return false;
    (void)file_read("/proc/sys/kernel/random/boot_id", 128, &boot, NULL, NULL);
    snprintf(ret_birth, PROCESS_BIRTH_SIZE, "%s %.36s", ticks, boot != NULL ? boot : "");
    return true;
}

size_t process_list_children(pid_t pid, pid_t *ret_children, size_t room)
{
    AUTO_FREE char *folder = mem_printf("/proc/%d/task", (int)pid);
    AUTO_DIR DIR *threads = opendir(folder);
    size_t count = 0;
    DIRECTORY_FOREACH (threads, thread) {
        AUTO_FREE char *path = mem_printf("%s/%s/children", folder, thread->d_name);
        AUTO_FREE char *text = NULL;
        if (file_read(path, ENVIRONMENT_SIZE_MAX, &text, NULL, NULL) < 0)
            continue;
        long child;
        for (char *at = text; count < room && (child = strtol(at, &at, 10)) > 0;)
            ret_children[count++] = (pid_t)child;
    }
    return count;
}
