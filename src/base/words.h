// SPDX-License-Identifier: Apache-2.0
//
// Lists of words between single spaces, such as "plan dryRun".

#pragma once

#include <stdbool.h>
#include <string.h>

static inline bool words_have(const char *list, const char *word)
{
    for (size_t size; *list != '\0'; list += size + (list[size] == ' ')) {
        size = strcspn(list, " ");
        if (size == strlen(word) && strncmp(list, word, size) == 0)
            return true;
    }
    return false;
}
