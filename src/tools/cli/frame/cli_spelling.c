// SPDX-License-Identifier: Apache-2.0

#include "cli/frame/cli_spelling.h"

#include <string.h>

enum { LIKE_SIZE_MAX = 64 };

// The edit distance: how many letters must be changed, added, removed or swapped.
static size_t find_distance(const char *a, const char *b)
{
    size_t a_size = strlen(a), b_size = strlen(b);
    size_t rows[3][LIKE_SIZE_MAX + 1];
    if (a_size > LIKE_SIZE_MAX || b_size > LIKE_SIZE_MAX)
        return LIKE_SIZE_MAX;
    for (size_t j = 0; j <= b_size; j++)
        rows[0][j] = j;
    for (size_t i = 1; i <= a_size; i++) {
        size_t *row = rows[i % 3], *above = rows[(i + 2) % 3], *before = rows[(i + 1) % 3];
        row[0] = i;
        for (size_t j = 1; j <= b_size; j++) {
            size_t best = above[j - 1] + (a[i - 1] != b[j - 1]);
            if (above[j] + 1 < best)
                best = above[j] + 1;
            if (row[j - 1] + 1 < best)
                best = row[j - 1] + 1;
            if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1] &&
                before[j - 2] + 1 < best)
                best = before[j - 2] + 1;
            row[j] = best;
        }
    }
    return rows[a_size % 3][b_size];
}

const char *cli_spelling_find_like(const struct json_tree *names, const char *word)
{
    size_t least = strlen(word) / 3 + 1;
    const char *like = NULL;
    JSON_TREE_FOREACH (names, one) {
        size_t distance = find_distance(word, one->key);
        if (distance < least || (like == NULL && distance == least && least > 1)) {
            least = distance;
            like = one->key;
        }
    }
    return like;
}
