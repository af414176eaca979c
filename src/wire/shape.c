// SPDX-License-Identifier: Apache-2.0
//
// Completes, compares and writes messages by their shapes.

#include "wire/shape.h"

#include <math.h>
#include <string.h>

#include "base/check.h"
#include "wire/field.h"

// Iterates over the descriptors `f` and the rules `rule` of a shape's fields.
#define FIELDS_FOREACH(shape, f, rule)                                                             \
    const struct shape_field *rule = (shape)->fields;                                              \
    for (const ProtobufCFieldDescriptor *f = (shape)->type->fields; rule->key != NULL; f++, rule++)

void *shape_grow(struct arena *arena, const void *list, size_t count, size_t more, size_t size)
{
    void *grown = arena_calloc(arena, count + more + 1, size);
    return count > 0 ? memcpy(grown, list, count * size) : grown;
}

static bool is_list(const ProtobufCFieldDescriptor *f)
{
    return f->label == PROTOBUF_C_LABEL_REPEATED;
}

static bool is_given(const ProtobufCMessage *m, const ProtobufCFieldDescriptor *f)
{
    return is_list(f) ? *(void **)field_at(m, f) != NULL : field_is_set(m, f);
}

// Returns a field's values as an array, also if it is no list.
static char *values_of(const ProtobufCMessage *m, const ProtobufCFieldDescriptor *f,
                       size_t *ret_count)
{
    *ret_count = is_list(f) ? *field_count(m, f) : field_is_set(m, f);
    return is_list(f) ? *(char **)field_at(m, f) : field_at(m, f);
}

static bool is_bare(const struct shape *shape, const ProtobufCMessage *m)
{
    return shape->fields[0].bare &&
           (shape->type->n_fields == 1 || is_given(m, shape->type->fields));
}

// ---- defaults ----

static bool is_empty(const struct shape *shape, const ProtobufCMessage *m)
{
    FIELDS_FOREACH (shape, f, rule)
        if (is_given(m, f))
            return false;
    return true;
}

static void set_default(struct arena *arena, ProtobufCMessage *m, const ProtobufCFieldDescriptor *f,
                        const struct shape_field *rule)
{
    void **slot = field_at(m, f);
    bool is_needed = rule->always || f->label == PROTOBUF_C_LABEL_REQUIRED;
    if (is_list(f)) {
        *slot = is_needed ? shape_empty_list : NULL;
    } else if (rule->shape != NULL && is_needed) {
        *slot = arena_alloc(arena, rule->shape->type->sizeof_message);
        protobuf_c_message_init(rule->shape->type, *slot);
    } else if (f->type == PROTOBUF_C_TYPE_STRING) { // only a copy of the default counts as set
        *slot = arena_strdup(arena, is_needed ? "" : f->default_value);
    } else if (f->default_value != NULL) {
        field_mark_set(m, f);
    }
}

void shape_complete(struct arena *arena, const struct shape *shape, void *message)
{
    ProtobufCMessage *m = message;
    CHECK(m->descriptor == shape->type);
    if (is_bare(shape, m))
        return;
    FIELDS_FOREACH (shape, f, rule) {
        size_t count;
        values_of(m, f, &count);
        if (count == 0)
            set_default(arena, m, f, rule);
        if (rule->shape == NULL || rule->as_given)
            continue;
        void **parts = (void **)(void *)values_of(m, f, &count);
        for (size_t i = 0; i < count; i++)
            shape_complete(arena, rule->shape, parts[i]);
        if (rule->dropped && count > 0 && is_empty(rule->shape, parts[0]))
            field_clear(m, f);
    }
}

void shape_inherit(const struct shape *shape, void *message, const void *former)
{
    FIELDS_FOREACH (shape, f, rule) {
        if (is_given(message, f) || !is_given(former, f))
            continue;
        memcpy(field_at(message, f), field_at(former, f),
               is_list(f) ? sizeof(void *) : field_value_size(f));
        if (is_list(f))
            *field_count(message, f) = *field_count(former, f);
        field_mark_set(message, f);
    }
}

// ---- comparing ----

static const char *key_of(const ProtobufCMessage *entry)
{
    return *(char **)field_at(entry, &entry->descriptor->fields[0]);
}

// Returns the index of the entry with that key, or `hint`, which is tried first.
static size_t find_entry(ProtobufCMessage *const *entries, size_t count, size_t hint,
                         const char *key)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(key_of(entries[(hint + i) % count]), key) == 0)
            return (hint + i) % count;
    return hint;
}

static bool is_same_field(const ProtobufCMessage *a, const ProtobufCMessage *b,
                          const ProtobufCFieldDescriptor *f, const struct shape_field *rule)
{
    size_t count, other, size = field_value_size(f);
    const void *x = values_of(a, f, &count), *y = values_of(b, f, &other);
    if (count != other || count == 0)
        return count == other;
    if (rule->shape == NULL && f->type != PROTOBUF_C_TYPE_STRING)
        return memcmp(x, y, count * size) == 0;
    for (size_t i = 0; i < count; i++) {
        const void *left = ((void *const *)x)[i];
        const void *right =
            ((void *const *)y)[rule->is_map ? find_entry(y, count, i, key_of(left)) : i];
        if (rule->shape != NULL ? shape_find_difference(rule->shape, left, right, false) != NULL
                                : strcmp(left, right) != 0)
            return false;
    }
    return true;
}

const char *shape_find_difference(const struct shape *shape, const void *a, const void *b,
                                  bool skips_live)
{
    FIELDS_FOREACH (shape, f, rule)
        if (!(skips_live && rule->live) && !is_same_field(a, b, f, rule))
            return rule->key;
    return NULL;
}

// ---- writing ----

static void put_field(struct json_writer *w, const ProtobufCMessage *m,
                      const ProtobufCFieldDescriptor *f, const struct shape_field *rule,
                      enum shape_use use);

static void put_value(struct json_writer *w, const void *value, const ProtobufCFieldDescriptor *f,
                      const struct shape_field *rule, enum shape_use use)
{
    if (rule->is_map) {
        const ProtobufCMessage *entry = *(void *const *)value;
        json_key(w, key_of(entry));
        put_field(w, entry, &rule->shape->type->fields[1], &rule->shape->fields[1], use);
    } else if (rule->shape != NULL) {
        shape_put(w, rule->shape, *(void *const *)value, use);
    } else if (f->type == PROTOBUF_C_TYPE_STRING) {
        json_string(w, *(char *const *)value);
    } else if (f->type == PROTOBUF_C_TYPE_BOOL) {
        json_bool(w, *(const protobuf_c_boolean *)value);
    } else if (f->type != PROTOBUF_C_TYPE_DOUBLE) {
        json_i64(w, f->type == PROTOBUF_C_TYPE_INT32 ? *(const int32_t *)value
                                                     : *(const int64_t *)value);
    } else if (rule->whole) {
        json_i64(w, (int64_t)*(const double *)value);
    } else if (rule->infinite != NULL && isinf(*(const double *)value)) {
        json_string(w, rule->infinite);
    } else {
        json_double(w, *(const double *)value);
    }
}

static void put_field(struct json_writer *w, const ProtobufCMessage *m,
                      const ProtobufCFieldDescriptor *f, const struct shape_field *rule,
                      enum shape_use use)
{
    if (!is_list(f)) {
        put_value(w, field_at(m, f), f, rule, use);
        return;
    }
    size_t count, size = field_value_size(f);
    const char *values = values_of(m, f, &count);
    (rule->is_map ? json_object_open : json_array_open)(w);
    for (size_t i = 0; i < count; i++)
        put_value(w, values + i * size, f, rule, use);
    (rule->is_map ? json_object_close : json_array_close)(w);
}

void shape_put_members(struct json_writer *w, const struct shape *shape, const void *message,
                       enum shape_use use)
{
    const ProtobufCMessage *m = message;
    CHECK(m->descriptor == shape->type);
    FIELDS_FOREACH (shape, f, rule) {
        bool skips_empty = use == SHAPE_SHOWN ? rule->unshown : rule->unstored;
        if (!is_given(m, f) || (skips_empty && *field_count(m, f) == 0))
            continue;
        json_key(w, rule->key);
        put_field(w, m, f, rule, use);
    }
}

void shape_put(struct json_writer *w, const struct shape *shape, const void *message,
               enum shape_use use)
{
    if (is_bare(shape, message)) {
        put_field(w, message, shape->type->fields, shape->fields, use);
        return;
    }
    json_object_open(w);
    shape_put_members(w, shape, message, use);
    json_object_close(w);
}
