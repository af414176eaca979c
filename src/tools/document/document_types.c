// SPDX-License-Identifier: Apache-2.0
//
// Gives the bare words of a YAML document the types of their fields. A word that does not fit its
// field stays a text, and the service then refuses it with its path.

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "base/words.h"
#include "document/document_parts.h"
#include "marathon/api/schema.h"
#include "proto/marathon_requests.shape.h"
#include "wire/json_scan.h"

struct typing {
    struct arena *arena;
    const struct json_tree *stray, *map; // the first field that has slipped into a map; or NULL
};

// ---- single words ----

static bool is_bare(const struct json_tree *value)
{
    return value->type == JSON_TREE_TEXT && document_node_of(value)->is_bare;
}

// Only a field can be absent. An item of a list or a map stays as it was typed.
static void take_null(struct json_tree *value)
{
    if (!is_bare(value))
        return;
    if (value->text[0] == '\0' || words_have("~ null Null NULL", value->text)) {
        value->type = JSON_TREE_NULL;
        value->text = NULL;
    }
}

static void take_bool(struct json_tree *value)
{
    static const char *const words[] = {"true", "false", "yes", "no", "on", "off"};
    for (size_t i = 0; is_bare(value) && i < ARRAY_COUNT(words); i++) {
        if (text_is_equal_nocase(value->text, words[i])) {
            value->type = JSON_TREE_BOOL;
            value->text = words[i % 2];
        }
    }
}

// Takes JSON's numbers, and ".5". It leaves 010, which is 8 in YAML 1.1 and 10 in YAML 1.2.
static void take_number(struct arena *arena, struct json_tree *value)
{
    if (!is_bare(value) || value->text[0] == '\0' || strchr("-.0123456789", value->text[0]) == NULL)
        return;
    const char *text =
        value->text[0] == '.' ? arena_printf(arena, "0%s", value->text) : value->text;
    struct json_scan scan;
    struct json_slice slice;
    json_scan_init(&scan, text, strlen(text));
    if (json_scan_number(&scan, &slice) == 0 && scan.at == scan.end) {
        value->type = JSON_TREE_NUMBER;
        value->text = text;
    }
}

// Guesses the types of a field that no shape has.
static void guess(struct arena *arena, struct json_tree *value)
{
    take_number(arena, value);
    if (is_bare(value) && words_have("true false", value->text))
        take_bool(value);
    take_null(value);
    JSON_TREE_FOREACH (value, one)
        guess(arena, one);
}

// ---- messages ----

static struct schema_field field_at(const struct shape *shape, size_t index)
{
    return (struct schema_field){.rule = &shape->fields[index],
                                 .type = &shape->type->fields[index]};
}

// The result's `rule` is NULL if there is no such field. `shape` may be NULL.
static struct schema_field find_field(const struct shape *shape, const char *key)
{
    for (size_t i = 0; shape != NULL && shape->fields[i].key != NULL; i++)
        if (strcmp(shape->fields[i].key, key) == 0)
            return field_at(shape, i);
    return (struct schema_field){0};
}

static void type_message(struct typing *t, struct json_tree *value, const struct shape *shape);

static void type_value(struct typing *t, struct json_tree *value, struct schema_field field)
{
    if (field.rule->shape != NULL)
        type_message(t, value, field.rule->shape);
    else if (field.type->type == PROTOBUF_C_TYPE_BOOL)
        take_bool(value);
    else if (field.type->type != PROTOBUF_C_TYPE_STRING)
        take_number(t->arena, value);
}

static void type_field(struct typing *t, struct json_tree *value, struct schema_field field)
{
    if (field.type->label != PROTOBUF_C_LABEL_REPEATED) {
        type_value(t, value, field);
        return;
    }
    if (field.rule->is_map)
        field = field_at(field.rule->shape, 1); // the entry's `value`
    JSON_TREE_FOREACH (value, one)
        type_value(t, one, field);
}

// Returns whether a map's entry would be a valid field of the object around the map, which lacks
// it. The service would then take that field's default without a word.
static bool is_stray(struct typing *t, const struct json_tree *entry,
                     const struct json_tree *object, const struct shape *shape)
{
    const struct schema_field field = find_field(shape, entry->key);
    if (!document_node_of(entry)->is_key_loose || entry->type != JSON_TREE_TEXT)
        return false;
    if (field.rule == NULL || field.rule->internal || field.rule->shape != NULL)
        return false;
    if (field.type->label != PROTOBUF_C_LABEL_OPTIONAL || json_tree_has(object, entry->key))
        return false;
    struct document_node copy = *document_node_of(entry);
    type_value(t, &copy.tree, field);
    return field.type->type == PROTOBUF_C_TYPE_STRING || copy.tree.type != JSON_TREE_TEXT;
}

static void type_member(struct typing *t, struct json_tree *member, const struct json_tree *object,
                        const struct shape *shape)
{
    struct schema_field field = find_field(shape, member->key);
    if (field.rule == NULL)
        field = find_field(schema_find_old_forms(shape), member->key);
    if (field.rule == NULL) {
        guess(t->arena, member);
        return;
    }
    take_null(member);
    type_field(t, member, field);
    if (!field.rule->is_map || member->type != JSON_TREE_OBJECT)
        return;
    JSON_TREE_FOREACH (member, entry) {
        if (t->stray == NULL && is_stray(t, entry, object, shape)) {
            t->stray = entry;
            t->map = member;
        }
    }
}

static void type_message(struct typing *t, struct json_tree *value, const struct shape *shape)
{
    // A group's response has each pod within its status.
    if (shape == &shape_pod && json_tree_has(value, "spec"))
        value = json_tree_find(value, "spec");
    if (value->type == JSON_TREE_OBJECT)
        JSON_TREE_FOREACH (value, one)
            type_member(t, one, value, shape);
    else if (shape->fields[0].bare)
        type_field(t, value, field_at(shape, 0));
}

// ---- documents ----

static const struct shape *find_shape(const struct json_tree *root, enum document_kind kind)
{
    if (kind == DOCUMENT_JOB)
        return json_tree_has(root, "id") ? &shape_job : &shape_chronos_job;
    if (root->type == JSON_TREE_ARRAY)
        return &shape_apps;
    if (json_tree_get(root, "apps")->type == JSON_TREE_ARRAY ||
        json_tree_get(root, "pods")->type == JSON_TREE_ARRAY ||
        json_tree_get(root, "groups")->type == JSON_TREE_ARRAY)
        return &shape_group;
    return json_tree_get(root, "containers")->type == JSON_TREE_ARRAY ? &shape_pod : &shape_app;
}

int document_set_types(struct arena *arena, struct json_tree *root, enum document_kind kind,
                       struct error *err)
{
    struct typing t = {.arena = arena};
    bool is_wrapped = kind == DOCUMENT_APPS && !json_tree_has(root, "id") &&
                      json_tree_get(root, "app")->type == JSON_TREE_OBJECT;
    if (is_wrapped)
        type_message(&t, json_tree_find(root, "app"), &shape_app);
    else
        type_message(&t, root, find_shape(root, kind));
    if (t.stray == NULL)
        return 0;
    return error_set(err, -EBADMSG,
                     "line %u: '%s' is inside '%s'. Move it left, or put the key in quotes if it "
                     "belongs there",
                     document_node_of(t.stray)->line, t.stray->key, t.map->key);
}
