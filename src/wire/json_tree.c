// SPDX-License-Identifier: Apache-2.0

#include "wire/json_tree.h"

#include <string.h>

#include "base/text.h"

// ---- reading ----

static void append(struct json_tree *json, struct json_tree *child)
{
    child->next = NULL;
    if (json->last != NULL)
        json->last->next = child;
    else
        json->first = child;
    json->last = child;
    json->count++;
}

// Reads the value whose first token is `token`. The reader limits the depth.
static struct json_tree *read_value(struct arena *arena, struct json_reader *r,
                                    enum json_token token);

static struct json_tree *read_children(struct arena *arena, struct json_reader *r,
                                       struct json_tree *json, enum json_token close)
{
    for (;;) {
        enum json_token token = json_next(r);
        const char *key = NULL;
        if (token == close)
            return json;
        if (token == JSON_KEY) {
            key = json_text(r, NULL);
            token = json_next(r);
        }
        struct json_tree *child = read_value(arena, r, token);
        if (child == NULL)
            return NULL;
        child->key = key;
        append(json, child);
    }
}

static struct json_tree *read_value(struct arena *arena, struct json_reader *r,
                                    enum json_token token)
{
    struct json_tree *json = arena_zalloc(arena, sizeof(*json));
    switch (token) {
    case JSON_OBJECT_OPEN:
        json->type = JSON_TREE_OBJECT;
        return read_children(arena, r, json, JSON_OBJECT_CLOSE);
    case JSON_ARRAY_OPEN:
        json->type = JSON_TREE_ARRAY;
        return read_children(arena, r, json, JSON_ARRAY_CLOSE);
    case JSON_STRING:
    case JSON_NUMBER:
        json->type = token == JSON_STRING ? JSON_TREE_TEXT : JSON_TREE_NUMBER;
        json->text = json_text(r, NULL);
        return json;
    case JSON_TRUE:
    case JSON_FALSE:
        json->type = JSON_TREE_BOOL;
        json->text = token == JSON_TRUE ? "true" : "false";
        return json;
    case JSON_NULL:
        return json;
    default:
        return NULL;
    }
}

int json_tree_read(struct arena *arena, const char *text, size_t size, struct json_tree **ret_json,
                   struct error *err)
{
    struct json_reader *r = json_reader_new(arena, text, size);
    struct json_tree *json = read_value(arena, r, json_next(r));
    if (json == NULL || json_next(r) != JSON_END)
        return json_reader_error(r, err);
    *ret_json = json;
    return 0;
}

// Most keys differ in the first letter.
static bool is_called(const struct json_tree *json, const char *key)
{
    return json->key == NULL || key == NULL ? json->key == key
                                            : json->key[0] == key[0] && strcmp(json->key, key) == 0;
}

struct json_tree *json_tree_find(struct json_tree *json, const char *key)
{
    JSON_TREE_FOREACH (json, at)
        if (is_called(at, key))
            return at;
    return NULL;
}

const struct json_tree *json_tree_get(const struct json_tree *json, const char *key)
{
    static const struct json_tree none = {.type = JSON_TREE_NULL};
    const struct json_tree *found = json_tree_find((struct json_tree *)(uintptr_t)json, key);
    return found != NULL ? found : &none;
}

const char *json_tree_text(const struct json_tree *json, const char *key)
{
    const struct json_tree *value = json_tree_get(json, key);
    return value->text != NULL ? value->text : "";
}

double json_tree_number(const struct json_tree *json, const char *key)
{
    const struct json_tree *value = json_tree_get(json, key);
    double number = 0;
    if (value->type == JSON_TREE_NUMBER && text_parse_double(value->text, &number, NULL) < 0)
        number = 0;
    return number;
}

int64_t json_tree_integer(const struct json_tree *json, const char *key)
{
    const struct json_tree *value = json_tree_get(json, key);
    int64_t number = 0;
    if (value->type == JSON_TREE_NUMBER && text_parse_i64(value->text, &number, NULL) < 0)
        number = 0;
    return number;
}

bool json_tree_is_true(const struct json_tree *json, const char *key)
{
    const struct json_tree *value = json_tree_get(json, key);
    return value->type == JSON_TREE_BOOL && strcmp(value->text, "true") == 0;
}

bool json_tree_has(const struct json_tree *json, const char *key)
{
    return json_tree_get(json, key)->type != JSON_TREE_NULL;
}

bool json_tree_is_equal(const struct json_tree *a, const struct json_tree *b)
{
    if (a->type != b->type || a->count != b->count || !text_is_equal(a->text, b->text))
        return false;
    const struct json_tree *y = b->first;
    for (const struct json_tree *x = a->first; x != NULL && y != NULL; x = x->next, y = y->next) {
        // The keys are usually in the same order.
        const struct json_tree *other =
            text_is_equal(x->key, y->key) ? y : json_tree_get(b, x->key);
        if (!text_is_equal(x->key, other->key) || !json_tree_is_equal(x, other))
            return false;
    }
    return true;
}

// ---- making ----

struct json_tree *json_tree_new(struct arena *arena, enum json_tree_type type, const char *text)
{
    struct json_tree *json = arena_zalloc(arena, sizeof(*json));
    json->type = type;
    json->text = text;
    return json;
}

struct json_tree *json_tree_new_double(struct arena *arena, double value)
{
    AUTO_BUF struct buf text = BUF_INIT;
    text_put_double(&text, value);
    return json_tree_new(arena, JSON_TREE_NUMBER, arena_strdup(arena, text.data));
}

struct json_tree *json_tree_new_integer(struct arena *arena, int64_t value)
{
    return json_tree_new(arena, JSON_TREE_NUMBER, arena_printf(arena, "%lld", (long long)value));
}

struct json_tree *json_tree_new_bool(struct arena *arena, bool value)
{
    return json_tree_new(arena, JSON_TREE_BOOL, value ? "true" : "false");
}

struct json_tree *json_tree_copy(struct arena *arena, const struct json_tree *json)
{
    struct json_tree *copy = json_tree_new(arena, json->type, arena_strdup(arena, json->text));
    copy->key = arena_strdup(arena, json->key);
    for (const struct json_tree *at = json->first; at != NULL; at = at->next)
        append(copy, json_tree_copy(arena, at));
    return copy;
}

void json_tree_set(struct json_tree *object, const char *key, struct json_tree *value)
{
    struct json_tree *old = json_tree_find(object, key);
    value->key = key;
    if (old == NULL) {
        append(object, value);
        return;
    }
    struct json_tree *next = old->next;
    *old = *value;
    old->next = next;
}

void json_tree_add(struct json_tree *array, struct json_tree *value)
{
    value->key = NULL;
    append(array, value);
}

void json_tree_remove(struct json_tree *object, const char *key)
{
    struct json_tree *before = NULL;
    JSON_TREE_FOREACH (object, at) {
        if (text_is_equal(at->key, key)) {
            if (before != NULL)
                before->next = at->next;
            else
                object->first = at->next;
            if (object->last == at)
                object->last = before;
            object->count--;
            return;
        }
        before = at;
    }
}

// ---- writing ----

void json_tree_put(struct json_writer *w, const struct json_tree *json)
{
    switch (json->type) {
    case JSON_TREE_NULL:
        json_null(w);
        return;
    case JSON_TREE_BOOL:
    case JSON_TREE_NUMBER:
        json_raw(w, json->text, strlen(json->text));
        return;
    case JSON_TREE_TEXT:
        json_string(w, json->text);
        return;
    case JSON_TREE_ARRAY:
        json_array_open(w);
        for (const struct json_tree *at = json->first; at != NULL; at = at->next)
            json_tree_put(w, at);
        json_array_close(w);
        return;
    case JSON_TREE_OBJECT:
        json_object_open(w);
        for (const struct json_tree *at = json->first; at != NULL; at = at->next) {
            json_key(w, at->key);
            json_tree_put(w, at);
        }
        json_object_close(w);
        return;
    }
}
