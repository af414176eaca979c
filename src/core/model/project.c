// SPDX-License-Identifier: Apache-2.0

#include "model/project.h"

#include <errno.h>
#include <stdint.h>
#include <string.h>

#include "base/ascii.h"
#include "base/text.h"

enum { LABEL_SIZE_MAX = 32, STEM_SIZE_MAX = LABEL_SIZE_MAX - 9 };

static bool is_label(const char *text)
{
    return ascii_is_word(text, ASCII_LOWER ASCII_DIGITS "-", LABEL_SIZE_MAX) && text[0] != '-' &&
           text[strlen(text) - 1] != '-';
}

int project_check_name(const char *name, struct error *err)
{
    if (is_label(name))
        return 0;
    return error_set(err, -EINVAL,
                     "'%.80s' cannot be the name of a project: take up to %d lowercase letters and "
                     "digits, with '-' only between them",
                     name, LABEL_SIZE_MAX);
}

char *project_to_owner(struct arena *arena, const char *name)
{
    return arena_printf(arena, PROJECT_PREFIX "%s", name);
}

bool owner_is_project(const char *owner)
{
    return owner != NULL && text_starts_with(owner, PROJECT_PREFIX);
}

const char *project_from_owner(const char *owner)
{
    return owner_is_project(owner) ? owner + strlen(PROJECT_PREFIX) : NULL;
}

// Stored ids contain the result, so the hash (FNV-1a) must never change.
char *owner_namespace(struct arena *arena, const char *owner)
{
    const char *name = owner_is_project(owner) ? owner + strlen(PROJECT_PREFIX) : owner;
    char *stem = arena_strdup(arena, name);
    if (is_label(stem))
        return stem;
    text_lower(stem);
    uint32_t hash = 2166136261U;
    int size = 0;
    for (size_t i = 0; name[i] != '\0'; i++) {
        hash = (hash ^ (unsigned char)name[i]) * 16777619U;
        if (size < STEM_SIZE_MAX && strchr(ASCII_LOWER ASCII_DIGITS, stem[i]) != NULL)
            stem[size++] = stem[i];
    }
    return arena_printf(arena, "%.*s%s%08x", size, stem, size > 0 ? "-" : "", hash);
}
