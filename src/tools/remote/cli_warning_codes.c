// SPDX-License-Identifier: Apache-2.0

#include "remote/cli_warning_codes.h"

#include <stdint.h>
#include <string.h>

#include "base/codes.h"
#include "base/map.h"

enum { TEXTS_MAX = 10000 }; // a command that watches may see ever new texts

static char *names;      // of the last answer, in the command's arena; or NULL
static struct map codes; // text -> enum code

void cli_warning_codes_note_header(struct arena *arena, const char *header)
{
    names = arena_strdup(arena, header);
}

void cli_warning_codes_note_body(const struct json_tree *body)
{
    if (codes.count > TEXTS_MAX)
        map_clear(&codes);
    JSON_TREE_FOREACH (json_tree_get(body, "warnings"), one) {
        enum code code = code_of_name(strsep(&names, ","));
        if (one->text != NULL && code != CODE_NONE)
            map_put(&codes, one->text, (void *)(uintptr_t)code);
    }
    names = NULL;
}

enum code cli_warning_code(const struct json_tree *warning)
{
    if (warning->text == NULL)
        return CODE_OTHER;
    return (enum code)(uintptr_t)map_get(&codes, warning->text) ?: CODE_OTHER;
}
