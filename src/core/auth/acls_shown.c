// SPDX-License-Identifier: Apache-2.0
//
// Parses ACLs in the form that Apache Mesos' /flags shows, by turning them into JSON. Each line is
// `name {`, `}` or `name: value`.

#include <errno.h>
#include <string.h>

#include "auth/acls.h"
#include "base/arena.h"
#include "base/text.h"
#include "wire/json_tree.h"

enum { DEPTH_MAX = 3 }; // the ACLs, a rule, and an entity

static bool is_octal(char c)
{
    return c >= '0' && c <= '7';
}

// Removes the quotes and the escapes, in place.
static char *unquote(char *text)
{
    char *to = text;
    for (const char *at = text + 1; *at != '\0' && *at != '"'; at++) {
        if (at[0] == '\\' && is_octal(at[1]) && is_octal(at[2]) && is_octal(at[3])) {
            *to++ = (char)((at[1] - '0') * 64 + (at[2] - '0') * 8 + (at[3] - '0'));
            at += 3;
        } else {
            at += at[0] == '\\' && at[1] != '\0';
            *to++ = *at;
        }
    }
    *to = '\0';
    return text;
}

static void add(struct arena *arena, struct json_tree *object, const char *key, bool is_repeated,
                struct json_tree *value)
{
    struct json_tree *list = json_tree_find(object, key);
    if (is_repeated && (list == NULL || list->type != JSON_TREE_ARRAY)) {
        list = json_tree_new(arena, JSON_TREE_ARRAY, NULL);
        json_tree_set(object, key, list);
    }
    if (is_repeated)
        json_tree_add(list, value);
    else
        json_tree_set(object, key, value);
}

int acls_parse_shown(const char *text, struct acls **ret_acls, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *open[DEPTH_MAX] = {json_tree_new(arena, JSON_TREE_OBJECT, NULL)};
    size_t depth = 0;
    for (char *rest = arena_strdup(arena, text), *line; (line = strsep(&rest, "\n")) != NULL;) {
        char *value = text_trim(line);
        const char *key = strsep(&value, ": ");
        value = value != NULL ? text_trim(value) : NULL;
        if (strcmp(key, "}") == 0 && depth > 0) {
            depth--;
        } else if (text_is_equal(value, "{") && depth + 1 < DEPTH_MAX) {
            open[depth + 1] = json_tree_new(arena, JSON_TREE_OBJECT, NULL);
            add(arena, open[depth], key, depth == 0, open[depth + 1]);
            depth++;
        } else if (value != NULL && depth == 0) {
            add(arena, open[0], key, false, json_tree_new_bool(arena, strcmp(value, "true") == 0));
        } else if (value != NULL) {
            bool is_text = value[0] == '"';
            add(arena, open[depth], key, is_text,
                json_tree_new(arena, JSON_TREE_TEXT, is_text ? unquote(value) : value));
        } else if (key[0] != '\0') {
            return error_set(err, -EBADMSG, "These are not ACLs as Apache Mesos shows them");
        }
    }
    AUTO_BUF struct buf json = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &json);
    json_tree_put(&w, open[0]);
    return acls_parse(json.data, json.size, ret_acls, err);
}
