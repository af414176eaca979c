// SPDX-License-Identifier: Apache-2.0
//
// Reads the header Cookie.

#pragma once

#include <string.h>

#include "base/arena.h"

// Returns the value behind `name`, which ends in "=", or NULL. `header` may be NULL.
static inline const char *browser_find_cookie(struct arena *arena, const char *header,
                                              const char *name)
{
    const char *at = header != NULL ? strstr(header, name) : NULL;
    if (at == NULL)
        return NULL;
    at += strlen(name);
    return arena_strndup(arena, at, strcspn(at, ";"));
}
