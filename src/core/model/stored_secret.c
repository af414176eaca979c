// SPDX-License-Identifier: Apache-2.0

#include "model/stored_secret.h"

#include <string.h>

#include "base/ascii.h"
#include "base/text.h"
#include "model/project.h"

enum { NAME_SIZE_MAX = 200 };

static bool is_word(const char *text, const char *characters)
{
    return ascii_is_word(text, characters, NAME_SIZE_MAX) && strspn(text, ".-:") == 0;
}

bool stored_secret_is_name(const char *name)
{
    return is_word(name, ASCII_ALNUM "_.-");
}

bool stored_login_is_name(const char *name)
{
    if (!text_starts_with(name, STORED_LOGIN_PREFIX))
        return false;
    const char *host = name + strlen(STORED_LOGIN_PREFIX);
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    return is_word(host, ASCII_LOWER ASCII_DIGITS "_.-:") &&
           strcmp(name, stored_login_name(arena, arena_printf(arena, "%s/image", host))) == 0;
}

const char *stored_secret_name(const Mesos__V1__Secret *secret)
{
    if (secret == NULL || secret->type != MESOS__V1__SECRET__TYPE__REFERENCE)
        return NULL;
    const Mesos__V1__Secret__Reference *reference = secret->reference;
    if (reference == NULL || reference->key != NULL ||
        !text_starts_with(reference->name, STORED_SECRET_PREFIX))
        return NULL;
    const char *name = reference->name + strlen(STORED_SECRET_PREFIX);
    return stored_secret_is_name(name) ? name : NULL;
}

char *stored_login_name(struct arena *arena, const char *image)
{
    size_t size = strcspn(image, "/");
    const char *host = text_lower(arena_strndup(arena, image, size));
    bool is_host =
        image[size] == '/' && (strpbrk(host, ".:") != NULL || strcmp(host, "localhost") == 0);
    if (!is_host || text_ends_with(host, ".docker.io"))
        host = "docker.io";
    return arena_printf(arena, STORED_LOGIN_PREFIX "%s", host);
}

char *stored_secret_command(struct arena *arena, const char *owner, const char *name)
{
    if (owner == NULL)
        return arena_printf(arena, "mesos secret set %s", name);
    const char *project = project_from_owner(owner);
    return arena_printf(arena, "mesos secret set %s --%s=%s", name,
                        project != NULL ? "project" : "user", project != NULL ? project : owner);
}
