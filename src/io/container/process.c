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
};

size_t variables_count(char *const *variables)
{
    size_t count = 0;
    while (variables != NULL && variables[count] != NULL)
        count++;
    return count;
}

const char *variables_get(char *const *variables, const char *name)
{
    size_t size = strlen(name);
    for (; variables != NULL && *variables != NULL; variables++)
        if (strncmp(*variables, name, size) == 0 && (*variables)[size] == '=')
            return *variables + size + 1;
    return NULL;
}

char **variables_merge(struct arena *arena, char *const *base, char *const *over)
{
    size_t count = variables_count(base);
    char **all = arena_calloc(arena, count + variables_count(over) + 1, sizeof(*all));
    if (count > 0)
        memcpy(all, base, count * sizeof(*all));
    for (; over != NULL && *over != NULL; over++) {
        size_t size = strcspn(*over, "=") + 1;
        bool is_new = true;
        for (size_t i = 0; i < count; i++) {
            if (strncmp(all[i], *over, size) == 0) {
                all[i] = *over;
                is_new = false;
            }
        }
        if (is_new)
            all[count++] = *over;
    }
    return all;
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
