// SPDX-License-Identifier: Apache-2.0
//
// Puts the service's refusals and warnings into words, with their lines in the file that was sent.

#include <stdio.h>
#include <string.h>

#include "base/map.h"
#include "base/mem.h"
#include "base/text.h"
#include "remote/cli_service.h"

// ---- refusals ----

// Marathon's API has codes for wrong types.
static const char *explain(const struct cli *cli, const char *error)
{
    static const struct {
        const char *code, *in_json, *in_yaml;
    } texts[] = {
        {"error.path.missing", "is missing", "is missing"},
        {"error.expected.jsstring", "must be a text in quotes",
         "must be a text; quote one that has ': ', or begins with [ or {"},
        {"error.expected.jsnumber", "must be a number without quotes",
         "must be a number without quotes, a unit or a leading zero"},
        {"error.expected.int", "must be a whole number", "must be a whole number"},
        {"error.expected.jsboolean", "must be true or false, without quotes",
         "must be true or false, without quotes"},
        {"error.expected.jsarray", "must be a list in [ ]",
         "must be a list, with '- ' before each item"},
        {"error.expected.jsobject", "must be an object in { }",
         "must have fields, as in 'name: value'"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++)
        if (text_is_equal(error, texts[i].code))
            return cli->file != NULL && cli->file->is_yaml ? texts[i].in_yaml : texts[i].in_json;
    return error != NULL ? error : "";
}

void cli_app_put_details(const struct cli *cli, const struct json_tree *details, bool was_sent,
                         struct buf *out)
{
    JSON_TREE_FOREACH (details, one) {
        const char *path = json_tree_text(one, "path");
        unsigned line = was_sent && cli->file != NULL ? cli->file->find_line(path) : 0;
        JSON_TREE_FOREACH (json_tree_get(one, "errors"), error) {
            buf_puts(out, "; ");
            if (line > 0)
                buf_printf(out, "line %u, ", line);
            buf_printf(out, "%s: %s", path, explain(cli, error->text));
        }
    }
}

// ---- warnings ----

// A warning about a field has the form "ID: WORDS: PATH (HINT)", in which the hint is optional.
// Returns the field's line, or 0 if the warning names no field of the file.
static unsigned find_unknown_field(struct cli *cli, const char *warning)
{
    const char *words = cli->file != NULL ? strstr(warning, ": ") : NULL;
    const char *rest = words != NULL ? strstr(words + 2, ": ") : NULL;
    if (rest == NULL)
        return 0;
    const char *id = arena_strndup(cli->arena, warning, (size_t)(words - warning));
    char *path = arena_strdup(cli->arena, rest + 2), *hint = strrchr(path, '(');
    if (hint != NULL && hint > path && hint[-1] == ' ' && text_ends_with(hint, ")"))
        hint[-1] = '\0';
    return cli->file->find_field(id[0] == '/' ? id : NULL, path);
}

void cli_app_print_warning(struct cli *cli, const char *text)
{
    static struct map printed; // for the whole command
    AUTO_BUF struct buf out = BUF_INIT;
    if (map_put(&printed, text, &printed) != NULL)
        return;
    // The header of a refusal has all warnings in one text.
    for (const char *at = text; at != NULL;) {
        const char *end = strstr(at, "; ");
        const char *one = end != NULL ? arena_strndup(cli->arena, at, (size_t)(end - at)) : at;
        unsigned line = find_unknown_field(cli, one);
        if (line > 0)
            buf_printf(&out, "line %u, ", line);
        buf_printf(&out, "%s%s", one, end != NULL ? "; " : "");
        at = end != NULL ? end + 2 : NULL;
    }
    fprintf(stderr, "Warning: %s\n", cli_clean(cli->arena, out.data));
}

void cli_app_warn(struct cli *cli, const struct json_tree *answer)
{
    JSON_TREE_FOREACH (json_tree_get(answer, "warnings"), one)
        if (one->text != NULL)
            cli_app_print_warning(cli, one->text);
}
