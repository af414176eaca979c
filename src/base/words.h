// SPDX-License-Identifier: Apache-2.0
//
// Lists of words: in one text, such as "plan dryRun" or "cpu,memory", or in an array.

#pragma once

#include <stdbool.h>
#include <string.h>

// Whether `word` stands in `list`, between any of the `separators`. NULL is an empty list.
static inline bool words_have_between(const char *list, const char *separators, const char *word)
{
    while (list != NULL && *(list += strspn(list, separators)) != '\0') {
        size_t size = strcspn(list, separators);
        if (size == strlen(word) && strncmp(list, word, size) == 0)
            return true;
        list += size;
    }
    return false;
}

static inline bool words_have(const char *list, const char *word)
{
    return words_have_between(list, " ", word);
}

// For qsort and bsearch on an array of strings.
static inline int words_compare(const void *left, const void *right)
{
    return strcmp(*(const char *const *)left, *(const char *const *)right);
}
