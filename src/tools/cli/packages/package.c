// SPDX-License-Identifier: Apache-2.0

#include "cli/packages/package.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/text_file.h"

static const char *const type_names[] = {
    [JSON_TREE_NULL] = "null", [JSON_TREE_BOOL] = "boolean", [JSON_TREE_NUMBER] = "number",
    [JSON_TREE_TEXT] = "text", [JSON_TREE_ARRAY] = "list",   [JSON_TREE_OBJECT] = "object",
};

// ---- similar names ----

enum { LIKE_SIZE_MAX = 64 };

// The edit distance: how many letters must be changed, added, removed or swapped.
static size_t find_distance(const char *a, const char *b)
{
    size_t a_size = strlen(a), b_size = strlen(b);
    size_t rows[3][LIKE_SIZE_MAX + 1];
    if (a_size > LIKE_SIZE_MAX || b_size > LIKE_SIZE_MAX)
        return LIKE_SIZE_MAX;
    for (size_t j = 0; j <= b_size; j++)
        rows[0][j] = j;
    for (size_t i = 1; i <= a_size; i++) {
        size_t *row = rows[i % 3], *above = rows[(i + 2) % 3], *before = rows[(i + 1) % 3];
        row[0] = i;
        for (size_t j = 1; j <= b_size; j++) {
            size_t best = above[j - 1] + (a[i - 1] != b[j - 1]);
            if (above[j] + 1 < best)
                best = above[j] + 1;
            if (row[j - 1] + 1 < best)
                best = row[j - 1] + 1;
            if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1] &&
                before[j - 2] + 1 < best)
                best = before[j - 2] + 1;
            row[j] = best;
        }
    }
    return rows[a_size % 3][b_size];
}

const char *package_find_like(const struct json_tree *names, const char *word)
{
    size_t least = strlen(word) / 3 + 1;
    const char *like = NULL;
    JSON_TREE_FOREACH (names, one) {
        size_t distance = find_distance(word, one->key);
        if (distance < least || (like == NULL && distance == least && least > 1)) {
            least = distance;
            like = one->key;
        }
    }
    return like;
}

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

// "text", "number", "boolean", "list" or "object".
static const char *option_type(const struct json_tree *option)
{
    const char *type = json_tree_text(option, "type");
    return type[0] != '\0' ? type : type_names[json_tree_get(option, "default")->type];
}

static int check_value(const struct json_tree *option, const struct json_tree *value,
                       struct error *err)
{
    const char *type = option_type(option);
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
    const char *const known[] = {"default", "help", "type", "choices", "fixed",
                                 "random",  "min",  "max",  "secure"};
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
    const char *type = option_type(option);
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
    return value->type == JSON_TREE_NULL ? 0 : check_value(option, value, err);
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
                   (option != NULL && strcmp(option_type(option), "number") == 0)
               ? 0
               : error_set(err, -EINVAL, "its 'option' has to be that of a number");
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
                   {"options", JSON_TREE_OBJECT},
                   {"notes", JSON_TREE_TEXT}};
    struct json_tree *json;
    if (json_tree_read(arena, text, strlen(text), &json, err) < 0)
        return error_wrap(err, -EINVAL, "%s/package.json", name);
    if (json->type != JSON_TREE_OBJECT)
        return error_set(err, -EINVAL, "%s/package.json: it has to be an object", name);
    JSON_TREE_FOREACH (json, member) {
        bool is_known = strcmp(member->key, "scale") == 0;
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
    if (strcmp(json_tree_text(json, "name"), name) != 0)
        return error_set(err, -EINVAL, "%s/package.json: its 'name' is '%s'", name,
                         json_tree_text(json, "name"));
    struct json_tree *options = json_tree_find(json, "options");
    add_common(arena, options, "id", arena_printf(arena, "/%s", name),
               "The group that holds its apps.");
    add_common(arena, options, "role", NULL,
               "Whose resources it uses. Not set: those of the service.");
    add_common(arena, options, "service", NULL,
               "Where its apps reach mesos-marathon. Not set: where it was at the installation.");
    add_common(arena, options, "master", NULL,
               "Where its apps reach the master: HOST:PORT or zk://... Not set: likewise.");
    JSON_TREE_FOREACH (options, option)
        if (check_option(option, err) < 0)
            return error_wrap(err, -EINVAL, "%s/package.json: option '%s'", name, option->key);
    struct package package = {
        .name = arena_strdup(arena, name), .folder = arena_strdup(arena, folder), .json = json};
    if (check_scale(&package, err) < 0)
        return error_wrap(err, -EINVAL, "%s/package.json: 'scale'", name);
    *ret_package = package;
    return 0;
}

static int read_file(struct arena *arena, const char *name, const char *folder, const char *file,
                     const char **ret_text, struct error *err)
{
    AUTO_FREE char *text = NULL;
    int r = text_file_read(arena_printf(arena, "%s/%s", folder, file), PACKAGE_FILE_SIZE_MAX, &text,
                           err);
    if (r < 0)
        return error_wrap(err, r == -ENOENT ? r : -EINVAL, "Package %s: cannot read %s", name,
                          file);
    *ret_text = arena_strdup(arena, text);
    return 0;
}

int package_read(struct arena *arena, const char *catalogue, const char *name,
                 struct package *ret_package, struct error *err)
{
    const char *text;
    const char *folder = arena_printf(arena, "%s/%s", catalogue, name);
    int r = is_name(name) ? read_file(arena, name, folder, "package.json", &text, err) : -ENOENT;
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

// ---- options ----

// Parses the short form of a list: "a,b".
static struct json_tree *read_list(struct arena *arena, const char *text)
{
    struct json_tree *list = json_tree_new(arena, JSON_TREE_ARRAY, NULL);
    while (*text != '\0') {
        size_t size = strcspn(text, ",");
        json_tree_add(list, json_tree_new(arena, JSON_TREE_TEXT, arena_strndup(arena, text, size)));
        text += size + (text[size] == ',');
    }
    return list;
}

static int read_value(struct arena *arena, const struct json_tree *option, const char *text,
                      struct json_tree **ret_value, struct error *err)
{
    const char *type = option_type(option);
    struct json_tree *value;
    if (strcmp(type, "text") == 0)
        value = json_tree_new(arena, JSON_TREE_TEXT, arena_strdup(arena, text));
    else if (strcmp(type, "list") == 0 && text[0] != '[')
        value = read_list(arena, text);
    else if (json_tree_read(arena, text, strlen(text), &value, NULL) < 0)
        return error_set(err, -EINVAL, "'%s' is no %s%s", text, type,
                         strcmp(type, "boolean") == 0 ? ": say true or false" : "");
    *ret_value = value;
    return check_value(option, value, err);
}

static int no_option(const struct package *package, const char *name, struct error *err)
{
    const char *like = package_find_like(json_tree_get(package->json, "options"), name);
    return error_set(err, -EINVAL, "Package %s has no option '%s'%s%s%s", package->name, name,
                     like != NULL ? "; is '" : "", like != NULL ? like : "",
                     like != NULL ? "' meant?" : "");
}

int package_set(struct arena *arena, const struct package *package, const char *assignment,
                struct json_tree *given, struct error *err)
{
    const char *equals = strchr(assignment, '=');
    struct json_tree *value = NULL;
    if (equals == NULL)
        return error_set(err, -EINVAL, "'%s' is not of the form option=value", assignment);
    const char *name = arena_strndup(arena, assignment, (size_t)(equals - assignment));
    const struct json_tree *option = package_option(package, name);
    if (option == NULL)
        return no_option(package, name, err);
    int r = read_value(arena, option, equals + 1, &value, err);
    if (r < 0)
        return error_wrap(err, r, "Option '%s'", name);
    json_tree_set(given, option->key, value);
    return 0;
}

int package_add_random(struct arena *arena, const struct package *package, struct json_tree *given,
                       struct error *err)
{
    JSON_TREE_FOREACH (json_tree_get(package->json, "options"), option) {
        uint8_t bytes[32];
        char text[2 * sizeof(bytes) + 1];
        if (!json_tree_is_true(option, "random") || json_tree_find(given, option->key) != NULL)
            continue;
        if (getrandom(bytes, sizeof(bytes), 0) != (ssize_t)sizeof(bytes))
            return error_errno(err, -errno, "Cannot make a random value for '%s'", option->key);
        for (size_t i = 0; i < sizeof(bytes); i++)
            snprintf(text + 2 * i, 3, "%02x", bytes[i]);
        json_tree_set(given, option->key,
                      json_tree_new(arena, JSON_TREE_TEXT, arena_strdup(arena, text)));
    }
    return 0;
}

// ---- substitution of ${...} ----

static int read_named_file(struct arena *arena, const struct package *package, const char *user,
                           const char *name, bool is_common, const char **ret_text,
                           struct error *err)
{
    if (package->folder == NULL || name[0] == '\0' || name[0] == '/' || strstr(name, "..") != NULL)
        return error_set(err, -EINVAL, "%s/%s: '%s' is no file of the package", package->name, user,
                         name);
    const char *path = is_common ? arena_printf(arena, "../%s", name) : name;
    return read_file(arena, package->name, package->folder, path, ret_text, err) < 0 ? -EINVAL : 0;
}

// Appends `text`, which is that of `file`, with the named file in place of each "${json:FILE}".
static int splice_files(struct arena *arena, const struct package *package, const char *file,
                        const char *text, int depth, struct buf *out, struct error *err)
{
    static const char mark[] = "\"${json:";
    const char *begin, *end;
    while ((begin = strstr(text, mark)) != NULL && (end = strstr(begin, "}\"")) != NULL) {
        const char *name = begin + strlen(mark), *part = "";
        struct json_tree *json;
        name = arena_strndup(arena, name, (size_t)(end - name));
        if (depth == PACKAGE_FILE_DEPTH_MAX)
            return error_set(err, -EINVAL, "%s/%s: ${json:%s} lies more than %d files deep",
                             package->name, file, name, PACKAGE_FILE_DEPTH_MAX);
        int r = read_named_file(arena, package, file, name, false, &part, err);
        if (r < 0)
            return r;
        if (json_tree_read(arena, part, strlen(part), &json, err) < 0)
            return error_wrap(err, -EINVAL, "%s/%s", package->name, name);
        buf_append(out, text, (size_t)(begin - text));
        r = splice_files(arena, package, name, part, depth + 1, out, err);
        if (r < 0)
            return r;
        text = end + 2;
    }
    buf_puts(out, text);
    if (out->size > PACKAGE_GROUP_SIZE_MAX)
        return error_set(err, -EFBIG, "%s/group.json: it becomes larger than 8 MB", package->name);
    return 0;
}

static int read_group_text(struct arena *arena, const struct package *package,
                           const char **ret_text, struct error *err)
{
    AUTO_BUF struct buf whole = BUF_INIT;
    const char *text = "";
    int r = read_file(arena, package->name, package->folder, "group.json", &text, err);
    if (r == 0)
        r = splice_files(arena, package, "group.json", text, 0, &whole, err);
    *ret_text = arena_strdup(arena, whole.size > 0 ? whole.data : "");
    return r;
}

bool package_uses(struct arena *arena, const struct package *package, const char *name)
{
    const char *text = NULL;
    return read_group_text(arena, package, &text, NULL) == 0 &&
           strstr(text, arena_printf(arena, "${%s}", name)) != NULL;
}

int package_read_group(struct arena *arena, const struct package *package,
                       struct json_tree **ret_json, struct error *err)
{
    const char *text = "";
    int r = read_group_text(arena, package, &text, err);
    return r < 0 ? r : json_tree_read(arena, text, strlen(text), ret_json, err);
}

struct filling {
    struct arena *arena;
    const struct package *package;
    const struct json_tree *given;
    const char *file; // the file being filled in, for error texts
    size_t size;      // bytes substituted so far
    struct error *err;
};

static const struct json_tree nothing = {.type = JSON_TREE_NULL};

// An option's value: the given one, or else its default.
static const struct json_tree *value_of(const struct json_tree *given,
                                        const struct json_tree *option)
{
    const struct json_tree *value = json_tree_get(given, option->key);
    return value->type != JSON_TREE_NULL ? value : json_tree_get(option, "default");
}

static int find_value(const struct filling *f, const char *name, const struct json_tree **ret_value)
{
    const struct json_tree *option = package_option(f->package, name);
    if (option == NULL)
        return error_set(f->err, -EINVAL,
                         "%s/%s: there is no option for ${%s}; variables of the shell are written "
                         "$NAME",
                         f->package->name, f->file, name);
    *ret_value = value_of(f->given, option);
    return 0;
}

// Resolves the name between "${" and "}". The text of a file is not expanded further.
static int find_part(const struct filling *f, const char *name, const struct json_tree **ret_value)
{
    const char *text = "";
    bool is_common = text_starts_with(name, "common:");
    if (!is_common && !text_starts_with(name, "file:"))
        return find_value(f, name, ret_value);
    int r = read_named_file(f->arena, f->package, f->file, strchr(name, ':') + 1, is_common, &text,
                            f->err);
    if (r < 0)
        return r;
    *ret_value = json_tree_new(f->arena, JSON_TREE_TEXT, text);
    return 0;
}

static void put_value(const struct json_tree *value, struct buf *out)
{
    struct json_writer w;
    if (value->type == JSON_TREE_ARRAY || value->type == JSON_TREE_OBJECT) {
        json_begin(&w, out);
        json_tree_put(&w, value);
    } else if (value->type != JSON_TREE_NULL) {
        buf_puts(out, value->text);
    }
}

// Expands `text` into `out`. If the whole text is one "${...}", sets `ret_value` to that value
// instead, so that it keeps its type.
static int fill_text(struct filling *f, const char *text, struct buf *out,
                     const struct json_tree **ret_value)
{
    *ret_value = NULL;
    for (const char *at = text, *begin; *at != '\0'; at = begin) {
        begin = strstr(at, "${");
        if (begin == NULL) {
            buf_puts(out, at);
            break;
        }
        const char *end = strchr(begin, '}');
        if (end == NULL)
            return error_set(f->err, -EINVAL, "%s/%s: a '${' has no '}'", f->package->name,
                             f->file);
        const char *name = arena_strndup(f->arena, begin + 2, (size_t)(end - begin - 2));
        const struct json_tree *value = &nothing;
        buf_append(out, at, (size_t)(begin - at));
        if (text_starts_with(name, "address:") && strcmp(f->file, "notes") == 0) {
            buf_printf(out, "${%s}", name);
            begin = end + 1;
            continue;
        }
        int r = find_part(f, name, &value);
        if (r < 0)
            return r;
        if (begin == text && end[1] == '\0') {
            *ret_value = value;
            return 0;
        }
        put_value(value, out);
        if (f->size + out->size > PACKAGE_GROUP_SIZE_MAX)
            return error_set(f->err, -EFBIG, "%s/%s: it becomes larger than 8 MB", f->package->name,
                             f->file);
        begin = end + 1;
    }
    f->size += out->size;
    return 0;
}

static bool is_on(const struct json_tree *value)
{
    double number = 0;
    switch (value->type) {
    case JSON_TREE_BOOL:
        return strcmp(value->text, "true") == 0;
    case JSON_TREE_NUMBER:
        return text_parse_double(value->text, &number, NULL) < 0 || number != 0;
    case JSON_TREE_TEXT:
        return value->text[0] != '\0';
    default:
        return value->count > 0;
    }
}

static int fill(struct filling *f, const struct json_tree *json, struct json_tree **ret_json);

// Converts a value to a string, as environment variables and labels require.
static struct json_tree *as_text(struct arena *arena, struct json_tree *value)
{
    AUTO_BUF struct buf text = BUF_INIT;
    if (value == NULL || value->type == JSON_TREE_TEXT || value->type == JSON_TREE_OBJECT)
        return value;
    put_value(value, &text);
    return json_tree_new(arena, JSON_TREE_TEXT, arena_strdup(arena, text.data));
}

// *ret_json is NULL if the object's "when" or "unless" removes it.
static int fill_object(struct filling *f, const struct json_tree *json, struct json_tree **ret_json)
{
    struct json_tree *copy = json_tree_new(f->arena, json->type, NULL);
    bool holds_texts =
        json->key != NULL && (strcmp(json->key, "env") == 0 || strcmp(json->key, "labels") == 0 ||
                              strcmp(json->key, "environment") == 0);
    JSON_TREE_FOREACH (json, one) {
        struct json_tree *value;
        int r = fill(f, one, &value);
        if (r < 0)
            return r;
        bool is_when = one->key != NULL && strcmp(one->key, "when") == 0;
        bool is_unless = one->key != NULL && strcmp(one->key, "unless") == 0;
        if (is_when || is_unless) {
            if ((value != NULL && is_on(value)) != is_when) {
                *ret_json = NULL;
                return 0;
            }
        } else if (value != NULL && one->key != NULL) {
            json_tree_set(copy, one->key, holds_texts ? as_text(f->arena, value) : value);
        } else if (value != NULL) {
            json_tree_add(copy, value);
        }
    }
    *ret_json = copy;
    return 0;
}

// *ret_json is NULL if the value is removed, for example because its option is not set.
static int fill(struct filling *f, const struct json_tree *json, struct json_tree **ret_json)
{
    AUTO_BUF struct buf text = BUF_INIT;
    const struct json_tree *value;
    if (json->type == JSON_TREE_ARRAY || json->type == JSON_TREE_OBJECT)
        return fill_object(f, json, ret_json);
    if (json->type != JSON_TREE_TEXT) {
        *ret_json = json_tree_copy(f->arena, json);
        return 0;
    }
    int r = fill_text(f, json->text, &text, &value);
    if (r < 0)
        return r;
    if (value == NULL)
        *ret_json = json_tree_new(f->arena, JSON_TREE_TEXT,
                                  arena_strdup(f->arena, text.size > 0 ? text.data : ""));
    else
        *ret_json = value->type != JSON_TREE_NULL ? json_tree_copy(f->arena, value) : NULL;
    return 0;
}

static double read_number(const struct json_tree *value)
{
    double number = 0;
    return value->type == JSON_TREE_NUMBER && text_parse_double(value->text, &number, NULL) == 0
               ? number
               : 0;
}

// Evaluates a bound: a number, or a list of numbers and option names to add up. Writes that sum's
// terms to `why`.
static double read_bound(const struct package *package, const struct json_tree *given,
                         const struct json_tree *bound, struct buf *why)
{
    double sum = read_number(bound);
    JSON_TREE_FOREACH (bound, part) {
        const struct json_tree *option =
            part->type == JSON_TREE_TEXT ? package_option(package, part->text) : NULL;
        sum += read_number(option != NULL ? value_of(given, option) : part);
        buf_printf(why, "%s%s", part == bound->first ? " (" : " + ", part->text);
    }
    buf_putc(why, bound->count > 0 ? ')' : '\0');
    return sum;
}

// Checks "min" and "max". For a non-empty text they bound its length. A "max" of 0 means no limit.
static int check_range(const struct package *package, const struct json_tree *given,
                       const struct json_tree *option, struct error *err)
{
    const struct json_tree *value = value_of(given, option), *min = json_tree_get(option, "min");
    bool is_text = value->type == JSON_TREE_TEXT;
    AUTO_BUF struct buf low = BUF_INIT, high = BUF_INIT;
    double number = is_text ? (double)strlen(value->text) : read_number(value);
    double least = read_bound(package, given, min, &low);
    double most = read_bound(package, given, json_tree_get(option, "max"), &high);
    const char *unit = is_text ? " letters" : "";
    if (value->type == JSON_TREE_NULL || (is_text && number == 0))
        return 0;
    if (min->type != JSON_TREE_NULL && number < least)
        return error_set(err, -EINVAL, "it is %.12g%s, and has to be at least %.12g%s", number,
                         unit, least, low.data);
    if (most > 0 && number > most)
        return error_set(err, -EINVAL, "it is %.12g%s, and has to be at most %.12g%s", number, unit,
                         most, high.data);
    if (min->type == JSON_TREE_NUMBER && least == (double)(int64_t)least &&
        number != (double)(int64_t)number)
        return error_set(err, -EINVAL, "it is %s, and has to be a whole number", value->text);
    return 0;
}

static int check_given(const struct package *package, const struct json_tree *given,
                       struct error *err)
{
    JSON_TREE_FOREACH (given, value) {
        const struct json_tree *option = package_option(package, value->key);
        if (option == NULL)
            return no_option(package, value->key, err);
        if (check_value(option, value, err) < 0)
            return error_wrap(err, -EINVAL, "Option '%s'", value->key);
    }
    JSON_TREE_FOREACH (json_tree_get(package->json, "options"), option)
        if (check_range(package, given, option, err) < 0)
            return error_wrap(err, -EINVAL, "Option '%s'", option->key);
    return 0;
}

// "/one/two" of small letters, digits, hyphens and dots.
static bool is_group_id(const struct json_tree *id)
{
    const char *text = id->type == JSON_TREE_TEXT ? id->text : "";
    return text[0] == '/' && text[1] != '\0' && strstr(text, "//") == NULL &&
           !text_ends_with(text, "/") &&
           strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789-./") == strlen(text);
}

// ---- labels ----

static void mark(struct arena *arena, struct json_tree *app, const char *name, const char *value)
{
    struct json_tree *labels = json_tree_find(app, "labels");
    if (labels == NULL || labels->type != JSON_TREE_OBJECT) {
        labels = json_tree_new(arena, JSON_TREE_OBJECT, NULL);
        json_tree_set(app, "labels", labels);
    }
    json_tree_set(labels, name, json_tree_new(arena, JSON_TREE_TEXT, value));
}

struct marks {
    const char *name, *id, *options;
    const char *role;  // NULL: the service's role
    bool is_pods_only; // without apps, the pods must carry the options label
};

static bool has_apps(const struct json_tree *group)
{
    JSON_TREE_FOREACH (json_tree_get(group, "groups"), one)
        if (has_apps(one))
            return true;
    return json_tree_get(group, "apps")->count > 0;
}

// Labels each app and pod with its package. Pods restart when a label changes, so they get the
// options label only if there are no apps.
static void mark_all(struct arena *arena, struct json_tree *group, const struct marks *marks)
{
    static const char *const lists[] = {"apps", "pods"};
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) {
        JSON_TREE_FOREACH (json_tree_get(group, lists[i]), app) {
            if (app->type != JSON_TREE_OBJECT)
                continue; // the service will report the error
            mark(arena, app, PACKAGE_LABEL, marks->name);
            mark(arena, app, PACKAGE_GROUP_LABEL, marks->id);
            if (i == 0 || marks->is_pods_only)
                mark(arena, app, PACKAGE_OPTIONS_LABEL, marks->options);
            if (marks->role != NULL && json_tree_find(app, "role") == NULL)
                json_tree_set(app, "role", json_tree_new(arena, JSON_TREE_TEXT, marks->role));
        }
    }
    JSON_TREE_FOREACH (json_tree_get(group, "groups"), one)
        mark_all(arena, one, marks);
}

int package_make_group(struct arena *arena, const struct package *package,
                       const struct json_tree *given, const char *text,
                       struct json_tree **ret_group, struct error *err)
{
    struct filling f = {
        .arena = arena, .package = package, .given = given, .file = "group.json", .err = err};
    struct json_tree *json, *group;
    const struct json_tree *id = &nothing, *role = &nothing;
    int r = check_given(package, given, err);
    if (r == 0 && text == NULL)
        r = read_group_text(arena, package, &text, err);
    if (r < 0)
        return r;
    if (json_tree_read(arena, text, strlen(text), &json, err) < 0)
        return error_wrap(err, -EINVAL, "%s/group.json", package->name);
    r = fill(&f, json, &group);
    if (r < 0)
        return r;
    if (group == NULL || group->type != JSON_TREE_OBJECT)
        return error_set(err, -EINVAL, "%s/group.json: it has to be an object", package->name);
    r = find_value(&f, "id", &id);
    if (r == 0)
        r = find_value(&f, "role", &role);
    if (r < 0)
        return r;
    if (!is_group_id(id))
        return error_set(err, -EINVAL,
                         "Option 'id' has to be a group's name, such as /%s, of small letters, "
                         "digits and hyphens",
                         package->name);
    json_tree_set(group, "id", json_tree_copy(arena, id));
    AUTO_BUF struct buf options = BUF_INIT;
    put_value(given, &options);
    mark_all(arena, group,
             &(struct marks){.name = package->name,
                             .id = id->text,
                             .is_pods_only = !has_apps(group),
                             .options = arena_strdup(arena, options.data),
                             .role = role->type == JSON_TREE_TEXT ? role->text : NULL});
    *ret_group = group;
    return 0;
}

int package_make_notes(struct arena *arena, const struct package *package,
                       const struct json_tree *given, const char **ret_notes, struct error *err)
{
    struct filling f = {
        .arena = arena, .package = package, .given = given, .file = "notes", .err = err};
    AUTO_BUF struct buf text = BUF_INIT;
    const struct json_tree *value;
    int r = fill_text(&f, json_tree_text(package->json, "notes"), &text, &value);
    if (r < 0)
        return r;
    if (value != NULL)
        put_value(value, &text);
    *ret_notes = arena_strdup(arena, text.size > 0 ? text.data : "");
    return 0;
}
