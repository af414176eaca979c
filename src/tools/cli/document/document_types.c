// SPDX-License-Identifier: Apache-2.0
//
// Gives the bare words of a YAML document the types of their fields. A word that does not fit its
// field stays a text, and the service then refuses it with its path.

#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "base/words.h"
#include "cli/document/document_parts.h"
#include "proto/marathon.shape.h"
#include "wire/json_scan.h"

// Fields of earlier Marathon releases, which the service rewrites before it applies the shapes.
static const struct old_form {
    const struct shape *in;
    const char *key;
    const struct shape *shape; // of the value or its items; NULL: texts
} old_forms[] = {
    {&shape_app, "uris", NULL},
    {&shape_app, "ipAddress", &shape_network},
    {&shape_network, "networkName", NULL},
    {&shape_artifact, "outputFile", NULL},
    {&shape_docker, "portMappings", &shape_port_mapping},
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

// For a field that no shape has.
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

static void type_message(struct arena *arena, struct json_tree *value, const struct shape *shape);

static void type_value(struct arena *arena, struct json_tree *value, const struct shape *shape,
                       size_t index)
{
    ProtobufCType type = shape->type->fields[index].type;
    if (shape->fields[index].shape != NULL)
        type_message(arena, value, shape->fields[index].shape);
    else if (type == PROTOBUF_C_TYPE_BOOL)
        take_bool(value);
    else if (type != PROTOBUF_C_TYPE_STRING)
        take_number(arena, value);
}

static void type_field(struct arena *arena, struct json_tree *value, const struct shape *shape,
                       size_t index)
{
    if (shape->type->fields[index].label != PROTOBUF_C_LABEL_REPEATED) {
        type_value(arena, value, shape, index);
        return;
    }
    JSON_TREE_FOREACH (value, one) {
        if (shape->fields[index].is_map)
            type_value(arena, one, shape->fields[index].shape, 1); // the entry's `value`
        else
            type_value(arena, one, shape, index);
    }
}

static void type_member(struct arena *arena, struct json_tree *member, const struct shape *shape)
{
    take_null(member);
    for (size_t i = 0; shape->fields[i].key != NULL; i++) {
        if (strcmp(shape->fields[i].key, member->key) == 0) {
            type_field(arena, member, shape, i);
            return;
        }
    }
    for (const struct old_form *old = old_forms; old < old_forms + ARRAY_COUNT(old_forms); old++) {
        if (old->in != shape || strcmp(old->key, member->key) != 0)
            continue;
        if (old->shape != NULL && member->type == JSON_TREE_ARRAY)
            JSON_TREE_FOREACH (member, one)
                type_message(arena, one, old->shape);
        else if (old->shape != NULL)
            type_message(arena, member, old->shape);
        return;
    }
    guess(arena, member);
}

static void type_message(struct arena *arena, struct json_tree *value, const struct shape *shape)
{
    if (value->type == JSON_TREE_OBJECT)
        JSON_TREE_FOREACH (value, one)
            type_member(arena, one, shape);
    else if (shape->fields[0].bare)
        type_field(arena, value, shape, 0);
}

// ---- documents ----

// A group's response has each pod within its status.
static void type_pod(struct arena *arena, struct json_tree *pod)
{
    struct json_tree *spec = json_tree_find(pod, "spec");
    type_message(arena, spec != NULL ? spec : pod, &shape_pod);
}

static void type_apps(struct arena *arena, struct json_tree *list)
{
    JSON_TREE_FOREACH (list, app)
        type_message(arena, app, &shape_app);
}

// Also takes the API's wrapper around an app.
static void type_group(struct arena *arena, struct json_tree *group)
{
    if (group->type != JSON_TREE_OBJECT)
        return;
    JSON_TREE_FOREACH (group, member) {
        take_null(member);
        if (strcmp(member->key, "app") == 0)
            type_message(arena, member, &shape_app);
        else if (strcmp(member->key, "apps") == 0)
            type_apps(arena, member);
        else if (strcmp(member->key, "pods") == 0)
            JSON_TREE_FOREACH (member, pod)
                type_pod(arena, pod);
        else if (strcmp(member->key, "groups") == 0)
            JSON_TREE_FOREACH (member, inner)
                type_group(arena, inner);
        else if (strcmp(member->key, "enforceRole") == 0)
            take_bool(member);
        else if (!words_have("id dependencies", member->key))
            guess(arena, member);
    }
}

static bool is_group(const struct json_tree *root)
{
    if (json_tree_get(root, "app")->type == JSON_TREE_OBJECT && !json_tree_has(root, "id"))
        return true;
    return json_tree_get(root, "apps")->type == JSON_TREE_ARRAY ||
           json_tree_get(root, "pods")->type == JSON_TREE_ARRAY ||
           json_tree_get(root, "groups")->type == JSON_TREE_ARRAY;
}

void document_set_types(struct arena *arena, struct json_tree *root, enum document_kind kind)
{
    if (kind == DOCUMENT_JOB)
        type_message(arena, root, json_tree_has(root, "id") ? &shape_job : &shape_chronos_job);
    else if (root->type == JSON_TREE_ARRAY)
        type_apps(arena, root);
    else if (is_group(root))
        type_group(arena, root);
    else if (json_tree_get(root, "containers")->type == JSON_TREE_ARRAY)
        type_pod(arena, root);
    else
        type_message(arena, root, &shape_app);
}
