// SPDX-License-Identifier: Apache-2.0
//
// The file of `mesos app deploy` and `mesos job add`. The service names a mistake by its path, and
// this file adds the line.

#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/text_file.h"
#include "cli/frame/shared/cli_app_view.h"
#include "cli/frame/shared/cli_owner.h"
#include "cli/frame/shared/cli_parts.h"
#include "document/document.h"
#include "wire/json_repeats.h"

static struct document file; // a command reads at most one; its `root` is NULL until then

static unsigned find_line(const char *path)
{
    return document_find_line(&file, path);
}

static unsigned find_field(const char *id, const char *path)
{
    return document_find_field(&file, id, path);
}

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
    static struct cli_file lines = {.find_line = find_line, .find_field = find_field};
    lines.is_yaml = file.is_yaml;
    cli->file = &lines;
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
