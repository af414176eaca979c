// SPDX-License-Identifier: Apache-2.0
//
// See parameters.h.

#include "wire/parameters.h"

#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "wire/members.h"

#define NARROWING "plan dry dryRun preview noop check validate simulate host hostname"

enum { PIECES_MAX = 20 }; // This bounds the work for one parameter.

// A name without a value may have lost its '=', as in "plantrue".
static bool is_like_any(const char *name, bool has_value, const char *known)
{
    AUTO_FREE char *copy = mem_strdup(known);
    for (char *rest = copy, *word; (word = strsep(&rest, " ")) != NULL;) {
        if (word[0] == '\0')
            continue;
        if (members_is_alike(name, word) || (!has_value && text_starts_with(name, word)))
            return true;
    }
    return false;
}

// A wrong separator hides a parameter inside another parameter, as in "build=1?plan=true".
bool parameter_resembles(const char *text, const char *known)
{
    AUTO_FREE char *copy = mem_strdup(text);
    size_t count = 0;
    for (char *rest = copy, *value; (value = strsep(&rest, "?;&")) != NULL;) {
        const char *name = strsep(&value, "=");
        if (++count > PIECES_MAX || is_like_any(name, value != NULL, known) ||
            is_like_any(name, value != NULL, NARROWING))
            return true;
        if (count == 1 && value == NULL && rest != NULL)
            return true; // No tag has a separator in its name.
    }
    return false;
}
