// SPDX-License-Identifier: Apache-2.0
//
// Reads and checks package.json, and lists the catalogue.

#include "cli/package/package.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/text_file.h"
#include "cli/package/package_parts.h"
#include "wire/json_repeats.h"

static const char *const type_names[] = {
    [JSON_TREE_NULL] = "null", [JSON_TREE_BOOL] = "boolean", [JSON_TREE_NUMBER] = "number",
    [JSON_TREE_TEXT] = "text", [JSON_TREE_ARRAY] = "list",   [JSON_TREE_OBJECT] = "object",
};

// ---- similar names ----

// ---- package.json ----

static bool is_name(const char *text)
{
    for (const char *at = text; *at != '\0'; at++)
        if (!((*at >= 'a' && *at <= 'z') || (*at >= '0' && *at <= '9') ||
              (at > text && (*at == '-' || *at == '_'))))
            return false;
    return text[0] != '\0';
}

const struct json_tree *package_option(const struct package *package, const char *name)
{
    JSON_TREE_FOREACH (json_tree_get(package->json, "options"), option)
        if (strcmp(option->key, name) == 0)
            return option;
    return NULL;
}

const char *package_option_type(const struct json_tree *option)
{
    const char *type = json_tree_text(option, "type");
    return type[0] != '\0' ? type : type_names[json_tree_get(option, "default")->type];
}

int package_check_value(const struct json_tree *option, const struct json_tree *value,
                        struct error *err)
{
    const char *type = package_option_type(option);
    const struct json_tree *choices = json_tree_get(option, "choices");
    AUTO_BUF struct buf all = BUF_INIT;
    if (strcmp(type, type_names[value->type]) != 0)
        return error_set(err, -EINVAL, "its value has to be a %s, and is a %s", type,
                         type_names[value->type]);
    JSON_TREE_FOREACH (choices, choice) {
        if (json_tree_is_equal(choice, value))
            return 0;
        buf_printf(&all, "%s%s", all.size > 0 ? ", " : "", choice->text);
    }
    return choices->count == 0 ? 0 : error_set(err, -EINVAL, "its value is one of: %s", all.data);
}

static int check_option(const struct json_tree *option, struct error *err)
{
    const char *const known[] = {"default",  "help",       "type",       "choices", "fixed",
                                 "random",   "min",        "max",        "secure",  "secureDefault",
                                 "loginFor", "newDefault", "independent"};
    if (!is_name(option->key))
        return error_set(err, -EINVAL, "a name has small letters, digits, '-' and '_' only");
    if (option->type != JSON_TREE_OBJECT)
        return error_set(err, -EINVAL, "it has to be an object with 'default' and 'help'");
    JSON_TREE_FOREACH (option, member) {
        bool is_known = false;
        for (size_t i = 0; i < ARRAY_COUNT(known); i++)
            is_known = is_known || strcmp(member->key, known[i]) == 0;
        if (!is_known)
            return error_set(err, -EINVAL, "it has no member '%s'", member->key);
    }
    if (json_tree_text(option, "help")[0] == '\0')
        return error_set(err, -EINVAL, "its 'help' is missing");
    if (json_tree_has(option, "secure") && json_tree_text(option, "secure")[0] == '\0')
        return error_set(err, -EINVAL, "its 'secure' has to be a text that says what to set");
    if (json_tree_has(option, "secure") && json_tree_has(option, "default"))
        return error_set(err, -EINVAL, "'secure' is for an option without a default");
    const char *type = package_option_type(option);
    bool is_type = false;
    for (size_t i = JSON_TREE_BOOL; i < ARRAY_COUNT(type_names); i++)
        is_type = is_type || strcmp(type, type_names[i]) == 0;
    if (!is_type)
        return error_set(err, -EINVAL,
                         "its 'type' has to be text, number, boolean, list or object%s",
                         strcmp(type, "null") == 0 ? ", as there is no default" : "");
    JSON_TREE_FOREACH (json_tree_get(option, "choices"), choice)
        if (strcmp(type, type_names[choice->type]) != 0 || choice->text == NULL)
            return error_set(err, -EINVAL, "its 'choices' are of another type");
    const struct json_tree *value = json_tree_get(option, "default");
    if (json_tree_is_true(option, "random") &&
        (strcmp(type, "text") != 0 || value->type != JSON_TREE_NULL))
        return error_set(err, -EINVAL, "'random' is for a text without a default");
    if (json_tree_has(option, "newDefault") &&
        package_check_value(option, json_tree_get(option, "newDefault"), err) < 0)
        return error_wrap(err, -EINVAL, "'newDefault'");
    return value->type == JSON_TREE_NULL ? 0 : package_check_value(option, value, err);
}

// Checks the members that fill an option in a secure cluster.
static int check_secure_value(const struct json_tree *options, const struct json_tree *option,
                              struct error *err)
{
    const char *key = json_tree_has(option, "loginFor") ? "loginFor" : "secureDefault";
    if (!json_tree_has(option, key))
        return 0;
    if (json_tree_text(option, key)[0] == '\0' || !json_tree_has(option, "secure") ||
        strcmp(package_option_type(option), "text") != 0)
        return error_set(err, -EINVAL, "'%s' is a text, for a text option with 'secure'", key);
    if (strcmp(key, "loginFor") == 0 &&
        !json_tree_has(json_tree_get(options, json_tree_text(option, key)), "secure"))
        return error_set(err, -EINVAL, "its 'loginFor' has to name an option with 'secure'");
    return 0;
}

// Adds an option that every package has, unless package.json defines it.
static void add_common(struct arena *arena, struct json_tree *options, const char *name,
                       const char *value, const char *help)
{
    if (json_tree_find(options, name) != NULL)
        return;
    struct json_tree *option = json_tree_new(arena, JSON_TREE_OBJECT, NULL);
    json_tree_set(option, "type", json_tree_new(arena, JSON_TREE_TEXT, "text"));
    if (value != NULL)
        json_tree_set(option, "default", json_tree_new(arena, JSON_TREE_TEXT, value));
    if (strcmp(name, "id") == 0)
        json_tree_set(option, "fixed", json_tree_new_bool(arena, true));
    json_tree_set(option, "help", json_tree_new(arena, JSON_TREE_TEXT, help));
    json_tree_set(options, name, option);
}

// Checks "scale": {"app", "option"}. They name the app that `mesos package scale` scales, and the
// option that stores its count.
static int check_scale(const struct package *package, struct error *err)
{
    const struct json_tree *scale = json_tree_get(package->json, "scale");
    if (scale->type == JSON_TREE_NULL)
        return 0;
    JSON_TREE_FOREACH (scale, member)
        if (member->key == NULL ||
            (strcmp(member->key, "app") != 0 && strcmp(member->key, "option") != 0))
            return error_set(err, -EINVAL, "it has 'app' and 'option' only");
    if (!is_name(json_tree_text(scale, "app")))
        return error_set(err, -EINVAL, "its 'app' has to be the name of an app in group.json");
    const struct json_tree *option = package_option(package, json_tree_text(scale, "option"));
    return !json_tree_has(scale, "option") ||
                   (option != NULL && strcmp(package_option_type(option), "number") == 0)
               ? 0
               : error_set(err, -EINVAL, "its 'option' has to be that of a number");
}

// A line of the notes is a text, or an object of a text and its condition.
static bool is_line(const struct json_tree *line)
{
    if (line->type != JSON_TREE_OBJECT)
        return line->type == JSON_TREE_TEXT;
    JSON_TREE_FOREACH (line, member)
        if (strcmp(member->key, "text") != 0 && strcmp(member->key, "when") != 0 &&
            strcmp(member->key, "unless") != 0)
            return false;
    return json_tree_get(line, "text")->type == JSON_TREE_TEXT;
}

static int check_notes(const char *name, const struct json_tree *json, const char *key,
                       struct error *err)
{
    const struct json_tree *notes = json_tree_get(json, key);
    if (notes->type != JSON_TREE_TEXT && notes->type != JSON_TREE_ARRAY)
        return error_set(err, -EINVAL, "%s/package.json: '%s' is missing, or is no text or list",
                         name, key);
    JSON_TREE_FOREACH (notes, line)
        if (!is_line(line))
            return error_set(err, -EINVAL,
                             "%s/package.json: a line of '%s' has to be a text, or an object "
                             "with 'text' and 'when' or 'unless'",
                             name, key);
    return 0;
}

int package_parse(struct arena *arena, const char *name, const char *folder, const char *text,
                  struct package *ret_package, struct error *err)
{
    static const struct {
        const char *name;
        enum json_tree_type type;
    } members[] = {{"name", JSON_TREE_TEXT},
                   {"title", JSON_TREE_TEXT},
                   {"description", JSON_TREE_TEXT},
                   {"options", JSON_TREE_OBJECT}};
    struct json_tree *json;
    if (json_tree_read(arena, text, strlen(text), &json, err) < 0)
        return error_wrap(err, -EINVAL, "%s/package.json", name);
    if (json->type != JSON_TREE_OBJECT)
        return error_set(err, -EINVAL, "%s/package.json: it has to be an object", name);
    JSON_TREE_FOREACH (json, member) {
        bool is_known = strcmp(member->key, "scale") == 0 || strcmp(member->key, "notes") == 0 ||
                        strcmp(member->key, "warning") == 0;
        for (size_t i = 0; i < ARRAY_COUNT(members); i++)
            is_known = is_known || strcmp(member->key, members[i].name) == 0;
        if (!is_known)
            return error_set(err, -EINVAL, "%s/package.json: there is no member '%s'", name,
                             member->key);
    }
    for (size_t i = 0; i < ARRAY_COUNT(members); i++)
        if (json_tree_get(json, members[i].name)->type != members[i].type)
            return error_set(err, -EINVAL, "%s/package.json: '%s' is missing, or is no %s", name,
                             members[i].name, type_names[members[i].type]);
    if (check_notes(name, json, "notes", err) < 0 ||
        (json_tree_has(json, "warning") && check_notes(name, json, "warning", err) < 0))
        return -EINVAL;
    if (strcmp(json_tree_text(json, "name"), name) != 0)
        return error_set(err, -EINVAL, "%s/package.json: its 'name' is '%s'", name,
                         json_tree_text(json, "name"));
    struct json_tree *options = json_tree_find(json, "options");
    add_common(arena, options, "id", arena_printf(arena, "/%s", name),
               "The group that holds its apps.");
    add_common(arena, options, "role", NULL,
               "Whose resources it uses. Not set: those of mesos-marathon.");
    add_common(arena, options, "service", NULL,
               "Where its apps reach mesos-marathon. Not set: where it was at the installation.");
    add_common(arena, options, "master", NULL,
               "Where its apps reach the master: HOST:PORT or zk://... Not set: likewise.");
    JSON_TREE_FOREACH (options, option)
        if (check_option(option, err) < 0 || check_secure_value(options, option, err) < 0)
            return error_wrap(err, -EINVAL, "%s/package.json: option '%s'", name, option->key);
    struct package package = {
        .name = arena_strdup(arena, name), .folder = arena_strdup(arena, folder), .json = json};
    if (check_scale(&package, err) < 0)
        return error_wrap(err, -EINVAL, "%s/package.json: 'scale'", name);
    *ret_package = package;
    return 0;
}

int package_read_file(struct arena *arena, const char *name, const char *folder, const char *file,
                      const char **ret_text, struct error *err)
{
    AUTO_FREE char *text = NULL;
    int r = text_file_read(arena_printf(arena, "%s/%s", folder, file), PACKAGE_FILE_SIZE_MAX, &text,
                           err);
    if (r < 0)
        return error_wrap(err, r == -ENOENT ? r : -EINVAL, "Package %s: cannot read %s", name,
                          file);
    struct error repeat = {0};
    if (text_ends_with(file, ".json") && json_check_repeats(text, strlen(text), &repeat) < 0)
        fprintf(stderr, "Warning: %s/%s: %s. Only one of the values counts\n", name, file,
                repeat.text);
    *ret_text = arena_strdup(arena, text);
    return 0;
}

int package_read(struct arena *arena, const char *catalogue, const char *name,
                 struct package *ret_package, struct error *err)
{
    const char *text;
    const char *folder = arena_printf(arena, "%s/%s", catalogue, name);
    int r = is_name(name) ? package_read_file(arena, name, folder, "package.json", &text, err)
                          : -ENOENT;
    if (r == -ENOENT)
        return error_set(err, -ENOENT, "There is no package '%s' in %s", name, catalogue);
    return r < 0 ? r : package_parse(arena, name, folder, text, ret_package, err);
}

int package_list(struct arena *arena, const char *catalogue, struct json_tree **ret_names,
                 struct error *err)
{
    struct dirent **entries;
    int count = scandir(catalogue, &entries, NULL, alphasort);
    if (count < 0)
        return error_errno(err, -errno, "Cannot read the catalogue %s", catalogue);
    *ret_names = json_tree_new(arena, JSON_TREE_OBJECT, NULL);
    for (int i = 0; i < count; i++) {
        struct package package;
        struct error trouble;
        const char *name = arena_strdup(arena, entries[i]->d_name);
        int r = package_read(arena, catalogue, name, &package, &trouble);
        if (r == 0)
            json_tree_set(
                *ret_names, name,
                json_tree_new(arena, JSON_TREE_TEXT, json_tree_text(package.json, "title")));
        else if (r != -ENOENT)
            json_tree_set(*ret_names, name,
                          json_tree_new(arena, JSON_TREE_TEXT,
                                        arena_printf(arena, "broken: %s", trouble.text)));
        free(entries[i]);
    }
    free(entries);
    return 0;
}
