// SPDX-License-Identifier: Apache-2.0
//
// The file of `mesos app deploy` and `mesos job add`. The service names a mistake by its path, and
// this file adds the line.

#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "base/text_file.h"
#include "cli/app/cli_app.h"
#include "cli/frame/shared/cli_owner.h"
#include "cli/frame/shared/cli_parts.h"
#include "document/document.h"
#include "wire/json_repeats.h"

static struct document file; // a command reads at most one; its `root` is NULL until then

// `json` is an app, a pod, a group, or a list of these.
static int assign_apps(struct cli *cli, struct json_tree *json, struct error *err)
{
    static const char *const keys[] = {"apps", "pods", "groups"};
    bool is_group = false;
    int r = 0;
    if (json->type == JSON_TREE_ARRAY) {
        JSON_TREE_FOREACH (json, item)
            r = r != 0 ? r : assign_apps(cli, item, err);
        return r;
    }
    for (size_t i = 0; r == 0 && i < ARRAY_COUNT(keys); i++) {
        struct json_tree *list = json_tree_find(json, keys[i]);
        is_group |= list != NULL;
        r = list != NULL ? assign_apps(cli, list, err) : 0;
    }
    return is_group ? r : cli_project_assign(cli, json, "user", err);
}

static int assign_project(struct cli *cli, enum document_kind kind, struct error *err)
{
    if (kind == DOCUMENT_APPS)
        return assign_apps(cli, file.root, err);
    struct json_tree *run = json_tree_find(file.root, "run"); // Chronos' format has none
    return run != NULL ? cli_project_assign(cli, run, "user", err)
                       : cli_project_assign(cli, file.root, "runAsUser", err);
}

int cli_app_read_text(struct cli *cli, size_t size_max, const char **ret_text, struct error *err)
{
    static char *text; // a pipe can be read only once
    const char *name = cli->words[0];
    if (text == NULL && text_file_read_whole(strcmp(name, "-") == 0 ? "/dev/stdin" : name, size_max,
                                             &text, err) < 0)
        return cli_wrap(err, CLI_ERROR_USAGE, "Cannot read %s", name);
    *ret_text = text;
    return 0;
}

static int read_file(struct cli *cli, enum document_kind kind, size_t size_max, char **ret_text,
                     struct json_tree **ret_json, struct error *err)
{
    const char *name = cli->words[0];
    const char *text = NULL;
    int r = cli_app_read_text(cli, size_max, &text, err);
    if (r != 0)
        return r;
    if (document_read(cli->arena, name, text, kind, &file, err) < 0)
        return cli_wrap(err, CLI_ERROR_USAGE, "%s", name);
    const char *project;
    if ((r = cli_project_owner(cli, &project, err)) < 0 || (r = assign_project(cli, kind, err)) < 0)
        return r;
    *ret_text = mem_strdup(project != NULL ? cli_json_text(cli, file.root) : file.json);
    *ret_json = file.root;
    // The service warns about a text that it gets unchanged.
    struct error repeat = {0};
    if (!file.is_yaml && strcmp(*ret_text, text) != 0 &&
        json_check_repeats(text, strlen(text), &repeat) < 0)
        fprintf(stderr, "Warning: %s: %s. Only one of the values counts\n", name, repeat.text);
    return 0;
}

int cli_app_read_file(struct cli *cli, size_t size_max, char **ret_text,
                      struct json_tree **ret_json, struct error *err)
{
    return read_file(cli, DOCUMENT_APPS, size_max, ret_text, ret_json, err);
}

int cli_job_read_file(struct cli *cli, size_t size_max, char **ret_text,
                      struct json_tree **ret_json, struct error *err)
{
    return read_file(cli, DOCUMENT_JOB, size_max, ret_text, ret_json, err);
}

bool cli_app_has_file(void)
{
    return file.root != NULL;
}

bool cli_app_has_yaml(void)
{
    return file.is_yaml;
}

unsigned cli_app_line_of_id(void)
{
    return file.root != NULL ? document_find_line(&file, "/id") : 0;
}

// ---- refusals ----

// Marathon's API has codes for wrong types.
static const char *explain(const char *error)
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
            return file.is_yaml ? texts[i].in_yaml : texts[i].in_json;
    return error != NULL ? error : "";
}

void cli_app_put_details(const struct json_tree *details, bool was_sent, struct buf *out)
{
    JSON_TREE_FOREACH (details, one) {
        const char *path = json_tree_text(one, "path");
        unsigned line = was_sent && file.root != NULL ? document_find_line(&file, path) : 0;
        JSON_TREE_FOREACH (json_tree_get(one, "errors"), error) {
            buf_puts(out, "; ");
            if (line > 0)
                buf_printf(out, "line %u, ", line);
            buf_printf(out, "%s: %s", path, explain(error->text));
        }
    }
}

// ---- warnings ----

// A warning about a field has the form "ID: WORDS: PATH (HINT)", in which the hint is optional.
// Returns the field's line, or 0 if the warning names no field of the file.
static unsigned find_unknown_field(struct arena *arena, const char *warning)
{
    const char *words = file.root != NULL ? strstr(warning, ": ") : NULL;
    const char *rest = words != NULL ? strstr(words + 2, ": ") : NULL;
    if (rest == NULL)
        return 0;
    const char *id = arena_strndup(arena, warning, (size_t)(words - warning));
    char *path = arena_strdup(arena, rest + 2), *hint = strrchr(path, '(');
    if (hint != NULL && hint > path && hint[-1] == ' ' && text_ends_with(hint, ")"))
        hint[-1] = '\0';
    return document_find_field(&file, id[0] == '/' ? id : NULL, path);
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
        unsigned line = find_unknown_field(cli->arena, one);
        if (line > 0)
            buf_printf(&out, "line %u, ", line);
        buf_printf(&out, "%s%s", one, end != NULL ? "; " : "");
        at = end != NULL ? end + 2 : NULL;
    }
    fprintf(stderr, "Warning: %s\n", cli_clean(cli->arena, out.data));
}
