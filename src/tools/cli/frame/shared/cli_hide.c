// SPDX-License-Identifier: Apache-2.0
//
// Keeps passwords in definitions out of the logs of scripts.

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/words.h"
#include "cli/frame/shared/cli_parts.h"

// Whether the field at `path` only names something. Any other text may be a password.
static bool is_name(const char *path)
{
    if (strstr(path, "/env") != NULL || strstr(path, "/labels") != NULL)
        return false; // users choose the keys of these
    return words_have("acceptedResourceRoles constraints containerPath dependencies host hostPath "
                      "id image imageDigest mode name protocol role runtime type user",
                      strrchr(path, '/') + 1);
}

static void hide_texts(struct arena *arena, const char *path, struct json_tree *value)
{
    if (value->type == JSON_TREE_TEXT && !is_name(path))
        value->text = "***";
    JSON_TREE_FOREACH (value, one)
        hide_texts(arena, one->key != NULL ? arena_printf(arena, "%s/%s", path, one->key) : path,
                   one);
}

void cli_hide_from_logs(struct arena *arena, const char *path, struct json_tree *value)
{
    if (!isatty(STDOUT_FILENO) || getenv("CI") != NULL) // some CIs have terminals
        hide_texts(arena, path, value);
}
