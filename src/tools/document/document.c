// SPDX-License-Identifier: Apache-2.0
//
// Chooses a document's format, reads JSON with its lines, and finds the line of a path.

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/path.h"
#include "base/text.h"
#include "document/document_parts.h"
#include "wire/json_scan.h"

struct document_node *document_node_new(struct arena *arena, enum json_tree_type type,
                                        const char *text, unsigned line)
{
    struct document_node *node = arena_alloc(arena, sizeof(*node));
    *node = (struct document_node){.tree = {.type = type, .text = text}, .line = line};
    return node;
}

void document_node_add(struct document_node *parent, const char *key, struct document_node *child)
{
    json_tree_add(&parent->tree, &child->tree);
    child->tree.key = key;
}

// ---- JSON ----

struct json_lines {
    struct arena *arena;
    struct json_scan scan;
    const char *counted; // `line` is the line of this place
    unsigned line;
};

static unsigned find_next_line(struct json_lines *l)
{
    json_scan_peek(&l->scan);
    for (; l->counted < l->scan.at; l->counted++)
        l->line += *l->counted == '\n';
    return l->line;
}

// Copies a value while the scanner passes over its text, which is known to be valid.
static struct document_node *copy_with_lines(struct json_lines *l, const struct json_tree *value)
{
    struct document_node *node =
        document_node_new(l->arena, value->type, value->text, find_next_line(l));
    if (value->count == 0) {
        json_scan_skip(&l->scan, 1);
        return node;
    }
    JSON_TREE_FOREACH (value, one) {
        struct json_slice key;
        l->scan.at++; // the opening bracket, or a comma
        unsigned line = find_next_line(l);
        if (value->type == JSON_TREE_OBJECT)
            json_scan_key(&l->scan, &key);
        struct document_node *child = copy_with_lines(l, one);
        child->line = line;
        document_node_add(node, one->key, child);
        json_scan_peek(&l->scan);
    }
    l->scan.at++; // the closing bracket
    return node;
}

static int read_json(struct arena *arena, const char *text, struct json_tree **ret_root,
                     struct error *err)
{
    struct json_tree *plain;
    struct json_lines lines = {.arena = arena, .counted = text, .line = 1};
    int r = json_tree_read(arena, text, strlen(text), &plain, err);
    if (r < 0)
        return r;
    json_scan_init(&lines.scan, text, strlen(text));
    *ret_root = &copy_with_lines(&lines, plain)->tree;
    return 0;
}

// ---- either format ----

// A JavaScript comment or a Markdown fence also counts, because the JSON reader explains those.
static bool begins_like_json(const char *text)
{
    return strchr("{[/`", text[strspn(text, " \t\r\n")]) != NULL;
}

static bool is_yaml(const char *name, const char *text)
{
    if (text_ends_with(name, ".yaml") || text_ends_with(name, ".yml"))
        return true;
    return !text_ends_with(name, ".json") && !begins_like_json(text);
}

// Removes the API's wrapper, "app" or "apps".
static struct json_tree *unwrap(struct json_tree *root)
{
    struct json_tree *inner = json_tree_find(root, json_tree_has(root, "app") ? "app" : "apps");
    return inner != NULL && root->count == 1U + json_tree_has(root, "warnings") ? inner : root;
}

static const char *print_json(struct arena *arena, const struct json_tree *root)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &text);
    json_tree_put(&w, root);
    return arena_strdup(arena, text.data);
}

int document_read(struct arena *arena, const char *name, const char *text, enum document_kind kind,
                  struct document *ret_document, struct error *err)
{
    struct document document = {.is_yaml = is_yaml(name, text)};
    struct json_tree *whole = NULL;
    if (text[strspn(text, " \t\r\n")] == '\0')
        return error_set(err, -EBADMSG, "it is empty");
    int r = document.is_yaml ? document_read_yaml(arena, text, &whole, err)
                             : read_json(arena, text, &whole, err);
    if (r < 0 && !document.is_yaml && !begins_like_json(text))
        return error_wrap(err, r, "its name says JSON, and a YAML file must end with .yaml");
    if (r == 0 && document.is_yaml)
        r = document_set_types(arena, whole, kind, err);
    if (r < 0)
        return r;
    document.root = kind == DOCUMENT_APPS ? unwrap(whole) : whole;
    bool is_as_given = !document.is_yaml && document.root == whole;
    document.json = is_as_given ? arena_strdup(arena, text) : print_json(arena, document.root);
    *ret_document = document;
    return 0;
}

// ---- lines ----

// Takes the path's next member. A key may contain slashes, as a label's does, so the longest wins.
static const struct json_tree *take_member(const struct json_tree *object, const char **path)
{
    const struct json_tree *found = NULL;
    const char *name = *path + 1;
    JSON_TREE_FOREACH (object, one) {
        if (!text_starts_with(name, one->key))
            continue;
        const char *end = name + strlen(one->key);
        if (end > *path && (*end == '\0' || *end == '/' || *end == '(')) {
            found = one;
            *path = end;
        }
    }
    return found;
}

static const struct json_tree *take_item(const struct json_tree *list, const char **path)
{
    char *end;
    unsigned long index = strtoul(*path + 1, &end, 10);
    const struct json_tree *item = *end == ')' ? list->first : NULL;
    for (; item != NULL && index > 0; index--)
        item = item->next;
    if (item != NULL)
        *path = end + 1;
    return item;
}

// Follows the path as far as it exists, and leaves the rest in `path`.
static const struct json_tree *follow(const struct json_tree *at, const char **path)
{
    for (;;) {
        const struct json_tree *next = NULL;
        if (**path == '/' && at->type == JSON_TREE_OBJECT)
            next = take_member(at, path);
        else if (**path == '(' && at->type == JSON_TREE_ARRAY)
            next = take_item(at, path);
        if (next == NULL)
            return at;
        at = next;
    }
}

unsigned document_find_line(const struct document *document, const char *path)
{
    const struct json_tree *found = follow(document->root, &path);
    return found != document->root ? document_node_of(found)->line : 0;
}

struct field_search {
    const char *name; // the last part of the id; NULL: any
    const char *path;
    unsigned line, count;
};

static void search_field(struct field_search *s, const struct json_tree *at)
{
    static const char *const lists[] = {"apps", "pods", "groups"};
    if (at->type == JSON_TREE_ARRAY)
        JSON_TREE_FOREACH (at, one)
            search_field(s, one);
    if (at->type != JSON_TREE_OBJECT)
        return;
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++)
        search_field(s, json_tree_get(at, lists[i]));
    if (s->name != NULL && strcmp(path_last_part(json_tree_text(at, "id")), s->name) != 0)
        return;
    const char *rest = s->path;
    const struct json_tree *found = follow(at, &rest);
    if (*rest == '\0' && found != at) {
        s->line = document_node_of(found)->line;
        s->count++;
    }
}

unsigned document_find_field(const struct document *document, const char *id, const char *path)
{
    struct field_search search = {.name = id != NULL ? path_last_part(id) : NULL, .path = path};
    search_field(&search, document->root);
    return search.count == 1 ? search.line : 0;
}
