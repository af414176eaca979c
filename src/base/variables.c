// SPDX-License-Identifier: Apache-2.0

#include "base/variables.h"

#include <stdbool.h>
#include <string.h>

#include "base/fd.h"
#include "base/mem.h"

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

char **variables_read(struct arena *arena, const char *path, size_t limit)
{
    AUTO_FREE char *data = NULL;
    size_t size, count = 0, kept = 0;
    if (file_read(path, limit, &data, &size, NULL) < 0)
        return NULL;
    for (size_t i = 0; i < size; i++)
        count += data[i] == '\0';
    char **variables = arena_calloc(arena, count + 1, sizeof(variables[0]));
    for (const char *at = data; kept < count && at < data + size; at += strlen(at) + 1)
        if (strchr(at, '=') != NULL)
            variables[kept++] = arena_strdup(arena, at);
    return variables;
}
