// SPDX-License-Identifier: Apache-2.0
//
// The values of a package's options: parses them, and checks them against their bounds.

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#include "base/buf.h"
#include "base/text.h"
#include "cli/frame/cli_spelling.h"
#include "cli/package/package_parts.h"

// ---- setting ----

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
    const char *type = package_option_type(option);
    struct json_tree *value;
    if (strcmp(type, "text") == 0)
        value = json_tree_new(arena, JSON_TREE_TEXT, arena_strdup(arena, text));
    else if (strcmp(type, "list") == 0 && text[0] != '[')
        value = read_list(arena, text);
    else if (json_tree_read(arena, text, strlen(text), &value, NULL) < 0)
        return error_set(err, -EINVAL, "'%s' is no %s%s", text, type,
                         strcmp(type, "boolean") == 0 ? ": say true or false" : "");
    *ret_value = value;
    return package_check_value(option, value, err);
}

static int no_option(const struct package *package, const char *name, struct error *err)
{
    const char *like = cli_spelling_find_like(json_tree_get(package->json, "options"), name);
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

// ---- reading and checking ----

const struct json_tree *package_value(const struct json_tree *given, const struct json_tree *option)
{
    const struct json_tree *value = json_tree_get(given, option->key);
    return value->type != JSON_TREE_NULL ? value : json_tree_get(option, "default");
}

bool package_is_on(const struct json_tree *value)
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

double package_number(const struct json_tree *value)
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
    double sum = package_number(bound);
    JSON_TREE_FOREACH (bound, part) {
        const struct json_tree *option =
            part->type == JSON_TREE_TEXT ? package_option(package, part->text) : NULL;
        sum += package_number(option != NULL ? package_value(given, option) : part);
        buf_printf(why, "%s%s", part == bound->first ? " (" : " + ", part->text);
    }
    buf_putc(why, bound->count > 0 ? ')' : '\0');
    return sum;
}

// Checks "min" and "max". For a non-empty text they bound its length. A "max" of 0 means no limit.
static int check_range(const struct package *package, const struct json_tree *given,
                       const struct json_tree *option, struct error *err)
{
    const struct json_tree *value = package_value(given, option),
                           *min = json_tree_get(option, "min");
    bool is_text = value->type == JSON_TREE_TEXT;
    AUTO_BUF struct buf low = BUF_INIT, high = BUF_INIT;
    double number = is_text ? (double)strlen(value->text) : package_number(value);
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

int package_check_given(const struct package *package, const struct json_tree *given,
                        struct error *err)
{
    JSON_TREE_FOREACH (given, value) {
        const struct json_tree *option = package_option(package, value->key);
        if (option == NULL)
            return no_option(package, value->key, err);
        if (package_check_value(option, value, err) < 0)
            return error_wrap(err, -EINVAL, "Option '%s'", value->key);
    }
    JSON_TREE_FOREACH (json_tree_get(package->json, "options"), option)
        if (check_range(package, given, option, err) < 0)
            return error_wrap(err, -EINVAL, "Option '%s'", option->key);
    return 0;
}
