// SPDX-License-Identifier: Apache-2.0

#include "marathon/shape.h"

#include <math.h>
#include <string.h>

#include "base/map.h"
#include "base/text.h"

enum { DETAIL_SIZE_MAX = 200 }; // of a value that an error message quotes

static struct json_tree *read_text(struct problems *p, const struct field *f,
                                   const struct json_tree *given, const struct place *at)
{
    if (!problem_expect(p, at, given, JSON_TREE_TEXT))
        return NULL;
    bool is_known = f->words == NULL;
    AUTO_BUF struct buf words = BUF_INIT;
    for (size_t i = 0; f->words != NULL && f->words[i] != NULL; i++) {
        is_known = is_known || strcmp(f->words[i], given->text) == 0;
        buf_printf(&words, "%s%s", i > 0 ? ", " : "", f->words[i]);
    }
    if (!is_known) {
        problem_add(p, at, "'%.*s' is none of: %s", DETAIL_SIZE_MAX, given->text, words.data);
        return NULL;
    }
    return doc_text(p->arena, given->text);
}

static struct json_tree *read_number(struct problems *p, const struct field *f,
                                     const struct json_tree *given, const struct place *at)
{
    double value;
    bool is_integer = f->kind == FIELD_INTEGER;
    if (given->type != JSON_TREE_NUMBER || text_parse_double(given->text, &value, NULL) < 0) {
        problem_add_type(p, at, "jsnumber");
        return NULL;
    }
    if (is_integer && (value != floor(value) || fabs(value) > 1e15)) {
        problem_add_type(p, at, "int");
        return NULL;
    }
    AUTO_BUF struct buf limit = BUF_INIT;
    text_put_double(&limit, value < f->least ? f->least : f->most);
    if (value < f->least || (f->most != 0 && value > f->most)) {
        problem_add(p, at, "must be %s %s", value < f->least ? "at least" : "at most", limit.data);
        return NULL;
    }
    return is_integer ? json_tree_new_integer(p->arena, (int64_t)value)
                      : json_tree_new_double(p->arena, value);
}

static struct json_tree *read_list(struct problems *p, const struct field *f,
                                   const struct json_tree *given, const struct place *at)
{
    if (!problem_expect(p, at, given, JSON_TREE_ARRAY))
        return NULL;
    struct json_tree *list = doc_list(p->arena);
    struct place item = {.parent = at};
    JSON_TREE_FOREACH (given, one) {
        struct json_tree *value = NULL;
        if (f->kind == FIELD_OBJECTS && one->type == JSON_TREE_OBJECT)
            value = shape_object(p, one, f->fields, &item);
        else if (f->kind == FIELD_TEXTS && one->type == JSON_TREE_TEXT)
            value = doc_text(p->arena, one->text);
        else
            problem_add_type(p, &item, f->kind == FIELD_TEXTS ? "jsstring" : "jsobject");
        if (value != NULL)
            json_tree_add(list, value);
        item.index++;
    }
    return list;
}

// Reads one value of a map. Returns NULL if it is invalid.
static struct json_tree *read_value(struct problems *p, const struct field *f,
                                    const struct json_tree *given, const struct place *at)
{
    if (given->type == JSON_TREE_TEXT && f->kind == FIELD_MAP)
        return doc_text(p->arena, given->text);
    if (given->type == JSON_TREE_OBJECT && f->fields != NULL)
        return shape_object(p, given, f->fields, at);
    problem_add_type(p, at, f->kind == FIELD_MAP ? "jsstring" : "jsobject");
    return NULL;
}

static struct json_tree *read_map(struct problems *p, const struct field *f,
                                  const struct json_tree *given, const struct place *at)
{
    if (!problem_expect(p, at, given, JSON_TREE_OBJECT))
        return NULL;
    struct json_tree *object = doc_object(p->arena);
    struct map seen = MAP_INIT; // of duplicate keys, the last wins
    JSON_TREE_FOREACH (given, one) {
        struct place member = {.parent = at, .name = one->key};
        struct json_tree *value =
            one->type != JSON_TREE_NULL ? read_value(p, f, one, &member) : NULL;
        if (value == NULL)
            continue;
        value->key = one->key;
        struct json_tree *before = map_get(&seen, one->key);
        if (before != NULL) {
            value->next = before->next;
            *before = *value;
            continue;
        }
        map_put(&seen, one->key, value);
        // Append directly, because json_tree_set would search for the key again.
        if (object->last != NULL)
            object->last->next = value;
        else
            object->first = value;
        object->last = value;
        object->count++;
    }
    map_free(&seen);
    return object;
}

static bool says_nothing(const struct json_tree *given)
{
    switch (given->type) {
    case JSON_TREE_ARRAY:
    case JSON_TREE_OBJECT:
        return given->count == 0;
    case JSON_TREE_TEXT:
        return given->text[0] == '\0';
    case JSON_TREE_BOOL:
        return strcmp(given->text, "false") == 0;
    default:
        return given->type == JSON_TREE_NULL;
    }
}

struct json_tree *shape_value(struct problems *p, const struct field *f,
                              const struct json_tree *given, const struct place *at)
{
    switch (f->kind) {
    case FIELD_TEXT:
        return read_text(p, f, given, at);
    case FIELD_NUMBER:
    case FIELD_INTEGER:
        return read_number(p, f, given, at);
    case FIELD_BOOL:
        return problem_expect(p, at, given, JSON_TREE_BOOL)
                   ? json_tree_new(p->arena, JSON_TREE_BOOL, given->text)
                   : NULL;
    case FIELD_TEXTS:
    case FIELD_OBJECTS:
        return read_list(p, f, given, at);
    case FIELD_MAP:
    case FIELD_NAMED:
        return read_map(p, f, given, at);
    case FIELD_OBJECT:
        return problem_expect(p, at, given, JSON_TREE_OBJECT)
                   ? shape_object(p, given, f->fields, at)
                   : NULL;
    case FIELD_OTHER:
        return f->read(p, given, at);
    case FIELD_NOT_YET:
        if (!says_nothing(given))
            problem_add(p, at, "'%s' %s", f->name,
                        f->why != NULL ? f->why : "is not supported yet");
        return NULL;
    }
    return NULL;
}

static struct json_tree *make_fallback(struct problems *p, const struct field *f,
                                       const struct place *at)
{
    static const struct json_tree empty = {.type = JSON_TREE_OBJECT};
    switch (f->kind) {
    case FIELD_TEXT:
        return doc_text(p->arena, f->fallback);
    case FIELD_NUMBER:
    case FIELD_INTEGER:
        return json_tree_new(p->arena, JSON_TREE_NUMBER, f->fallback);
    case FIELD_BOOL:
        return json_tree_new(p->arena, JSON_TREE_BOOL, f->fallback);
    case FIELD_TEXTS:
    case FIELD_OBJECTS:
        return doc_list(p->arena);
    case FIELD_MAP:
    case FIELD_NAMED:
        return doc_object(p->arena);
    case FIELD_OBJECT:
        return shape_object(p, &empty, f->fields, at);
    case FIELD_OTHER:
        return f->fallback[0] == '{' || f->fallback[0] == '[' ? f->read(p, &empty, at)
                                                              : doc_text(p->arena, f->fallback);
    case FIELD_NOT_YET:
        return NULL;
    }
    return NULL;
}

struct json_tree *shape_object(struct problems *p, const struct json_tree *given,
                               const struct field *fields, const struct place *at)
{
    struct json_tree *object = doc_object(p->arena);
    for (const struct field *f = fields; f->name != NULL; f++) {
        struct place member = {.parent = at, .name = f->name};
        const struct json_tree *one = json_tree_get(given, f->name);
        struct json_tree *value = NULL;
        if (one->type != JSON_TREE_NULL)
            value = shape_value(p, f, one, &member);
        else if (f->fallback != NULL)
            value = make_fallback(p, f, &member);
        else if (f->is_required) {
            p->is_of_type = true;
            problem_add(p, &member, "error.path.missing");
        }
        bool is_map = f->kind == FIELD_MAP || f->kind == FIELD_NAMED;
        bool is_list = value != NULL && (value->type == JSON_TREE_ARRAY ||
                                         (value->type == JSON_TREE_OBJECT && is_map));
        if (value != NULL && !(is_list && value->count == 0 && f->fallback == NULL))
            json_tree_set(object, f->name, value);
    }
    return object;
}
