// SPDX-License-Identifier: Apache-2.0
//
// A JSON document as a tree in an arena, for JSON that isn't a Mesos message. It can be read,
// changed and written again. An object's keys keep their order.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/error.h"
#include "wire/json.h"

enum json_tree_type {
    JSON_TREE_NULL,
    JSON_TREE_BOOL,
    JSON_TREE_NUMBER,
    JSON_TREE_TEXT,
    JSON_TREE_ARRAY,
    JSON_TREE_OBJECT
};

struct json_tree {
    enum json_tree_type type;
    const char *key;  // within an object
    const char *text; // a string's value; a number or boolean as written
    struct json_tree *first, *next;
    struct json_tree *last; // its last child
    size_t count;           // of its children
};

#define JSON_TREE_FOREACH(tree, item)                                                              \
    for (struct json_tree *item = (tree)->first; item != NULL; item = item->next)

// ---- reading ----
int json_tree_read(struct arena *arena, const char *text, size_t size, struct json_tree **ret_json,
                   struct error *err);
// The value of a key. If there is no such key, or `json` is no object, returns a null value.
const struct json_tree *json_tree_get(const struct json_tree *json, const char *key);
// The same, but the result may be changed. Returns NULL if there is no such key.
struct json_tree *json_tree_find(struct json_tree *json, const char *key);
const char *json_tree_text(const struct json_tree *json, const char *key); // "" when there is none
double json_tree_number(const struct json_tree *json, const char *key);    // 0 when there is none
int64_t json_tree_integer(const struct json_tree *json, const char *key);  // likewise
bool json_tree_is_true(const struct json_tree *json, const char *key);
bool json_tree_has(const struct json_tree *json, const char *key); // anything but null
// Whether both have the same value. The order of an object's keys doesn't matter.
bool json_tree_is_equal(const struct json_tree *a, const struct json_tree *b);

// ---- making ----
// `text` is the value of a string, number or boolean, else NULL. It is not copied.
struct json_tree *json_tree_new(struct arena *arena, enum json_tree_type type, const char *text);
struct json_tree *json_tree_new_double(struct arena *arena, double value);
struct json_tree *json_tree_new_integer(struct arena *arena, int64_t value);
struct json_tree *json_tree_new_bool(struct arena *arena, bool value);
struct json_tree *json_tree_copy(struct arena *arena, const struct json_tree *json);
// The object or array takes `value` over. json_tree_set() replaces the key's old value.
void json_tree_set(struct json_tree *object, const char *key, struct json_tree *value);
void json_tree_add(struct json_tree *array, struct json_tree *value);
void json_tree_remove(struct json_tree *object, const char *key); // harmless when it is not there

// ---- writing ----
void json_tree_put(struct json_writer *w, const struct json_tree *json);
