// SPDX-License-Identifier: Apache-2.0

#include "container/image/challenge.h"

#include <string.h>

#include "base/buf.h"
#include "base/text.h"

#define BLANKS " \t"

// Reads a quoted or a bare value. Registries also leave URLs bare, so only a blank or comma ends
// one.
static const char *take_value(const char **cursor, struct arena *arena)
{
    const char *at = *cursor;
    if (*at != '"') {
        *cursor += strcspn(at, BLANKS ",");
        return arena_strndup(arena, at, (size_t)(*cursor - at));
    }
    AUTO_BUF struct buf value = BUF_INIT;
    for (at++; *at != '"' && *at != '\0'; at++) {
        at += at[0] == '\\' && at[1] != '\0';
        buf_putc(&value, *at);
    }
    *cursor = at + (*at == '"');
    return arena_strdup(arena, value.data != NULL ? value.data : "");
}

void challenges_read(const char *header, struct arena *arena, struct challenges *challenges)
{
    bool is_wanted = false; // the parameters that follow belong to the Bearer challenge to keep
    for (const char *at = header; *(at += strspn(at, BLANKS ",")) != '\0';) {
        size_t size = strcspn(at, BLANKS ",=");
        const char *word = text_lower(arena_strndup(arena, at, size));
        at += size;
        at += strspn(at, BLANKS);
        if (*at != '=') {
            challenges->has_basic |= strcmp(word, "basic") == 0;
            is_wanted = strcmp(word, "bearer") == 0 && challenges->realm == NULL;
            if (is_wanted)
                challenges->service = challenges->scope = NULL;
            continue;
        }
        at += 1 + strspn(at + 1, BLANKS);
        const char *value = take_value(&at, arena);
        if (!is_wanted || value[0] == '\0')
            continue;
        if (strcmp(word, "realm") == 0)
            challenges->realm = value;
        else if (strcmp(word, "service") == 0)
            challenges->service = value;
        else if (strcmp(word, "scope") == 0)
            challenges->scope = value;
    }
}
