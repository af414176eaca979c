// SPDX-License-Identifier: Apache-2.0
//
// Makes a package's group and notes: replaces each ${...}, and labels the apps.

#include <errno.h>
#include <math.h>
#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/package/package_parts.h"

// ---- substitution of ${...} ----

static int read_named_file(struct arena *arena, const struct package *package, const char *user,
                           const char *name, bool is_common, const char **ret_text,
                           struct error *err)
{
    if (package->folder == NULL || name[0] == '\0' || name[0] == '/' || strstr(name, "..") != NULL)
        return error_set(err, -EINVAL, "%s/%s: '%s' is no file of the package", package->name, user,
                         name);
    const char *path = is_common ? arena_printf(arena, "../%s", name) : name;
    return package_read_file(arena, package->name, package->folder, path, ret_text, err) < 0
               ? -EINVAL
               : 0;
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
    int r = package_read_file(arena, package->name, package->folder, "group.json", &text, err);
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

static int find_value(const struct filling *f, const char *name, const struct json_tree **ret_value)
{
    const struct json_tree *option = package_option(f->package, name);
    if (option == NULL)
        return error_set(f->err, -EINVAL,
                         "%s/%s: there is no option for ${%s}; variables of the shell are written "
                         "$NAME",
                         f->package->name, f->file, name);
    *ret_value = package_value(f->given, option);
    return 0;
}

// Adds up "option+180". An option without a value counts as 0.
static int find_sum(const struct filling *f, const char *terms, const struct json_tree **ret_value)
{
    double sum = 0;
    for (const char *at = terms; at != NULL;) {
        size_t size = strcspn(at, "+");
        const char *term = arena_strndup(f->arena, at, size);
        const struct json_tree *option = package_option(f->package, term);
        double number = 0;
        if (option != NULL && strcmp(package_option_type(option), "number") == 0)
            number = package_number(package_value(f->given, option));
        else if (text_parse_double(term, &number, NULL) < 0)
            return error_set(f->err, -EINVAL,
                             "%s/%s: '%s' in ${sum:%s} is neither a number nor the option of one",
                             f->package->name, f->file, term, terms);
        sum += number;
        at = at[size] == '+' ? at + size + 1 : NULL;
    }
    if (!isfinite(sum))
        return error_set(f->err, -EINVAL, "%s/%s: ${sum:%s} is too large", f->package->name,
                         f->file, terms);
    *ret_value = json_tree_new(f->arena, JSON_TREE_NUMBER, arena_printf(f->arena, "%.15g", sum));
    return 0;
}

// Resolves the name between "${" and "}". The text of a file is not expanded further.
static int find_part(const struct filling *f, const char *name, const struct json_tree **ret_value)
{
    const char *text = "";
    bool is_common = text_starts_with(name, "common:");
    if (text_starts_with(name, "sum:"))
        return find_sum(f, name + strlen("sum:"), ret_value);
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
            if ((value != NULL && package_is_on(value)) != is_when) {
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

int package_fill(struct arena *arena, const struct package *package, const struct json_tree *given,
                 const char *file, const struct json_tree *json, struct json_tree **ret_json,
                 struct error *err)
{
    struct filling f = {
        .arena = arena, .package = package, .given = given, .file = file, .err = err};
    return fill(&f, json, ret_json);
}

// Accepts "/one/two", of lower-case letters, digits, hyphens and dots.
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
    int r = package_check_given(package, given, err);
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

static void put_lines(const struct json_tree *lines, struct buf *out)
{
    JSON_TREE_FOREACH (lines, line) {
        buf_puts(out, line != lines->first ? "\n" : "");
        put_value(line->type == JSON_TREE_OBJECT ? json_tree_get(line, "text") : line, out);
    }
}

static int make_lines(struct arena *arena, const struct package *package, const char *key,
                      const struct json_tree *given, const char **ret_notes, struct error *err)
{
    struct filling f = {
        .arena = arena, .package = package, .given = given, .file = key, .err = err};
    AUTO_BUF struct buf text = BUF_INIT;
    const struct json_tree *notes = json_tree_get(package->json, key);
    struct json_tree *filled;
    int r = fill(&f, notes, &filled);
    if (r < 0)
        return r;
    if (notes->type == JSON_TREE_ARRAY)
        put_lines(filled, &text);
    else if (filled != NULL)
        put_value(filled, &text);
    *ret_notes = arena_strdup(arena, text.size > 0 ? text.data : "");
    return 0;
}

int package_make_notes(struct arena *arena, const struct package *package,
                       const struct json_tree *given, const char **ret_notes, struct error *err)
{
    return make_lines(arena, package, "notes", given, ret_notes, err);
}

int package_make_warning(struct arena *arena, const struct package *package,
                         const struct json_tree *given, const char **ret_text, struct error *err)
{
    *ret_text = "";
    return json_tree_has(package->json, "warning")
               ? make_lines(arena, package, "warning", given, ret_text, err)
               : 0;
}
