// SPDX-License-Identifier: Apache-2.0
//
// Merges normalized files: maps by their keys, and lists by appending. Of two items for the same
// thing, such as two mounts at one path, the later takes the place of the earlier.

#include "compose/keys.h"

static bool can_merge(const struct json_tree *old, const struct json_tree *value)
{
    return old != NULL && old->type == value->type && value->text == NULL &&
           document_node_of(old)->tag != DOCUMENT_RESET &&
           document_node_of(value)->tag == DOCUMENT_UNTAGGED;
}

// Requests for GPUs have no identity, and would add up.
static bool is_repeat(const struct compose_key *key, const struct json_tree *list,
                      const struct json_tree *item)
{
    if (key->keys != NULL && key->identity == NULL)
        JSON_TREE_FOREACH (list, one)
            if (json_tree_is_equal(one, item))
                return true;
    return false;
}

static void merge_entries(const struct compose_key *key, struct json_tree *base,
                          struct json_tree *over)
{
    for (struct json_tree *entry; (entry = compose_shift(over)) != NULL;) {
        struct json_tree *old = key->shape == SHAPE_MAP ? json_tree_find(base, entry->key) : NULL;
        if (key->shape == SHAPE_LIST && is_repeat(key, base, entry))
            continue;
        if (key->shape == SHAPE_LIST)
            json_tree_add(base, entry);
        else if (key->keys != NULL && can_merge(old, entry))
            compose_merge(key, old, entry);
        else
            compose_set(base, entry->key, entry);
    }
}

void compose_merge(const struct compose_key *key, struct json_tree *base, struct json_tree *over)
{
    for (struct json_tree *value; (value = compose_shift(over)) != NULL;) {
        const struct compose_key *inner = compose_key_find(key, value->key);
        struct json_tree *old = json_tree_find(base, value->key);
        bool is_blank =
            value->type == JSON_TREE_NULL && document_node_of(value)->tag == DOCUMENT_UNTAGGED;
        if (inner == NULL || (is_blank && !inner->is_sequence))
            continue;
        if (!can_merge(old, value) || inner->is_sequence || inner->form == FORM_ANY)
            compose_set(base, value->key, value);
        else if (inner->shape == SHAPE_ONE)
            compose_merge(inner, old, value);
        else
            merge_entries(inner, old, value);
    }
}

// ---- after the last merge ----

// Returns NULL for an item that may repeat.
static const char *identify(struct compose *c, const struct compose_key *key,
                            const struct json_tree *item)
{
    if (key->shape != SHAPE_LIST || key->is_sequence)
        return NULL;
    if (key->identity == NULL)
        return item->text;
    const char *identity = "";
    for (const struct compose_key *inner = key->keys; inner->name != NULL; inner++)
        if (words_have(key->identity, inner->name) && json_tree_has(item, inner->name))
            identity = arena_printf(c->arena, "%s %s=%s", identity, inner->name,
                                    json_tree_text(item, inner->name));
    // A secret without a target is at the path that its source gives it.
    return identity[0] != '\0' ? identity : json_tree_text(item, "source");
}

static void complete_entries(struct compose *c, const struct compose_key *key,
                             struct json_tree *parent)
{
    struct map kept = MAP_INIT;
    for (struct json_tree *entry; (entry = compose_shift(parent)) != NULL;) {
        if (document_node_of(entry)->tag == DOCUMENT_RESET)
            continue;
        compose_complete(c, key, entry);
        const char *identity = identify(c, key, entry);
        map_put(&kept, identity != NULL ? identity : arena_printf(c->arena, "%zu", kept.count),
                entry);
    }
    MAP_FOREACH (&kept, one) {
        struct document_node *entry = one->value;
        document_node_add(document_node_of(parent), entry->tree.key, entry);
    }
    map_free(&kept);
}

void compose_complete(struct compose *c, const struct compose_key *key, struct json_tree *object)
{
    if (key->keys == NULL || object->type != JSON_TREE_OBJECT)
        return;
    for (const struct compose_key *inner = key->keys; inner->name != NULL; inner++) {
        struct json_tree *value = json_tree_find(object, inner->name);
        if (value != NULL && value->type != JSON_TREE_NULL && !text_is_equal(value->text, "")) {
            if (inner->shape == SHAPE_ONE)
                compose_complete(c, inner, value);
            else
                complete_entries(c, inner, value);
            continue;
        }
        json_tree_remove(object, inner->name);
        if (inner->is_required)
            MISTAKE(c, value != NULL ? value : object, "'%s' needs '%s'", key->name, inner->name);
        if (inner->fallback == NULL)
            continue;
        value =
            compose_normalize(c, inner, compose_new(c, object, JSON_TREE_TEXT, inner->fallback));
        if (value != NULL)
            compose_set(object, inner->name, value);
    }
}
