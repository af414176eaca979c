// SPDX-License-Identifier: Apache-2.0
//
// Values that know their file and line, and the findings about them.

#include <stdio.h>

#include "compose/reader.h"

enum { FINDINGS_MAX = 1000, FINDING_SIZE_MAX = 1000 };

struct json_tree *compose_place(struct compose *c, const char *file, unsigned line)
{
    struct document_node *node = document_node_new(c->arena, JSON_TREE_OBJECT, NULL, line);
    node->file = file;
    return &node->tree;
}

struct json_tree *compose_new(struct compose *c, const struct json_tree *at,
                              enum json_tree_type type, const char *text)
{
    struct document_node *node =
        document_node_new(c->arena, type, text, document_node_of(at)->line);
    node->file = document_node_of(at)->file;
    return &node->tree;
}

struct json_tree *compose_copy(struct compose *c, const struct json_tree *value)
{
    struct json_tree *copy = compose_new(c, value, value->type, value->text);
    document_node_of(copy)->tag = document_node_of(value)->tag;
    JSON_TREE_FOREACH (value, one)
        document_node_add(document_node_of(copy), one->key, document_node_of(compose_copy(c, one)));
    return copy;
}

// json_tree_set() alone would keep the line of the old value.
void compose_set(struct json_tree *object, const char *key, struct json_tree *value)
{
    json_tree_remove(object, key);
    document_node_add(document_node_of(object), key, document_node_of(value));
}

void compose_set_text(struct compose *c, struct json_tree *object, const char *key,
                      const char *text)
{
    compose_set(object, key, compose_new(c, object, JSON_TREE_TEXT, text));
}

void compose_set_true(struct compose *c, struct json_tree *object, const char *key)
{
    compose_set(object, key, compose_new(c, object, JSON_TREE_BOOL, "true"));
}

void compose_add_text(struct compose *c, struct json_tree *list, const char *text)
{
    json_tree_add(list, compose_new(c, list, JSON_TREE_TEXT, text));
}

struct json_tree *compose_member(struct compose *c, struct json_tree *object, const char *key,
                                 enum json_tree_type type)
{
    struct json_tree *member = json_tree_find(object, key);
    if (member == NULL || member->type != type) {
        member = compose_new(c, object, type, NULL);
        compose_set(object, key, member);
    }
    return member;
}

struct json_tree *compose_find(const struct json_tree *object, const char *path)
{
    size_t size = strcspn(path, ".");
    JSON_TREE_FOREACH (object, one)
        if (one->key != NULL && strncmp(one->key, path, size) == 0 && one->key[size] == '\0')
            return path[size] == '\0' ? one : compose_find(one, path + size + 1);
    return NULL;
}

struct json_tree *compose_shift(struct json_tree *parent)
{
    struct json_tree *first = parent->first;
    if (first == NULL)
        return NULL;
    parent->first = first->next;
    if (--parent->count == 0)
        parent->last = NULL;
    first->next = NULL;
    return first;
}

// ---- findings ----

// An alias repeats a finding, and whatever follows a mistake in its line is mostly its consequence.
static void insert_finding(struct compose *c, struct compose_finding finding)
{
    struct compose_finding **link = &c->stack->findings;
    for (; *link != NULL; link = &(*link)->next) {
        const struct compose_finding *old = *link;
        int order = strcmp(old->file, finding.file);
        if (order > 0 || (order == 0 && old->line > finding.line))
            break;
        if (order == 0 && old->line == finding.line &&
            (old->level == COMPOSE_MISTAKE || strcmp(old->text, finding.text) == 0))
            return;
    }
    finding.text = arena_strdup(c->arena, finding.text);
    finding.next = *link;
    *link = arena_dup(c->arena, &finding, sizeof(finding));
    c->finding_count++;
}

void compose_report(struct compose *c, enum compose_level level, const struct json_tree *at,
                    const char *format, ...)
{
    if (c->is_exhausted || (c->finding_count >= FINDINGS_MAX && level <= c->worst))
        return;
    char text[FINDING_SIZE_MAX];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    const struct document_node *node = document_node_of(at);
    const char *near = compose_path_within(node->file, c->input->directory);
    const char *file = near != NULL && near[0] != '\0' ? near : node->file;
    insert_finding(c, (struct compose_finding){
                          .level = level, .file = file, .line = node->line, .text = text});
    if (level > c->worst)
        c->worst = level;
}

bool compose_is_exhausted(struct compose *c, const struct json_tree *at)
{
    if (arena_size(c->arena) > c->arena_size_max) {
        MISTAKE(c, at,
                "the stack is too large, with all its files, variables and aliases. Split it");
        c->is_exhausted = true;
    }
    return c->is_exhausted;
}
