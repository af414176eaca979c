// SPDX-License-Identifier: Apache-2.0
//
// Reads a JSON tree into a message by its shape. The error texts are Marathon's.

#include <math.h>
#include <string.h>

#include "base/text.h"
#include "wire/field.h"
#include "wire/members.h"
#include "wire/shape.h"

enum { DETAIL_SIZE_MAX = 200 }; // of a value that an error message quotes

struct reader {
    struct problems *p;
    enum { READ_STRICT, READ_LOOSE, READ_STORED } mode;
    const struct place *root; // of the outermost message
};

static ProtobufCMessage *read_message(const struct reader *r, const struct shape *shape,
                                      const struct json_tree *given, const struct place *at);

static bool is_empty(const struct json_tree *given)
{
    return given->text != NULL ? given->text[0] == '\0' : given->count == 0;
}

static bool is_word(const struct json_tree *given, const char *word)
{
    return given->type == JSON_TREE_TEXT && text_is_equal_nocase(given->text, word);
}

// ---- single values ----

bool shape_match_word(struct problems *p, const char *words, char **text, const struct place *at)
{
    AUTO_BUF struct buf list = BUF_INIT;
    size_t own = strlen(*text);
    for (const char *word = words;; word++) {
        size_t size = strcspn(word, "|");
        if (size == own && strncasecmp(word, *text, size) == 0) {
            *text = arena_strndup(p->arena, word, size);
            return true;
        }
        word += size;
        if (*word == '\0')
            break;
    }
    for (const char *c = words; *c != '\0'; c++)
        buf_append(&list, *c == '|' ? ", " : c, *c == '|' ? 2 : 1);
    problem_add(p, at, "'%.*s' is none of: %s", DETAIL_SIZE_MAX, *text, list.data);
    return false;
}

static bool read_text(const struct reader *r, const struct shape_field *rule,
                      const struct json_tree *given, char **slot, const struct place *at)
{
    char *text = (char *)(uintptr_t)given->text;
    if (!(r->mode == READ_LOOSE && text != NULL) &&
        !problem_expect(r->p, at, given, JSON_TREE_TEXT))
        return false;
    if (rule->words != NULL && r->mode != READ_STORED &&
        !shape_match_word(r->p, rule->words, &text, at))
        return false;
    *slot = text;
    return true;
}

static bool check_limits(const struct reader *r, const struct shape_field *rule, double value,
                         const struct place *at)
{
    bool is_low = value < rule->min;
    if (r->mode != READ_STRICT || !(is_low || (rule->max != 0 && value > rule->max)))
        return true;
    AUTO_BUF struct buf limit = BUF_INIT;
    text_put_double(&limit, is_low ? rule->min : rule->max);
    int size = (int)limit.size - (text_ends_with(limit.data, ".0") ? 2 : 0);
    problem_add(r->p, at, "must be %s %.*s", is_low ? "at least" : "at most", size, limit.data);
    return false;
}

static bool read_number(const struct reader *r, const ProtobufCFieldDescriptor *f,
                        const struct shape_field *rule, const struct json_tree *given, void *slot,
                        const struct place *at)
{
    double value = INFINITY;
    bool is_number =
        given->type == JSON_TREE_NUMBER || (given->type == JSON_TREE_TEXT && r->mode == READ_LOOSE);
    bool is_whole = f->type != PROTOBUF_C_TYPE_DOUBLE || (rule->whole && r->mode != READ_STORED);
    if (!(rule->infinite != NULL && is_word(given, rule->infinite)) &&
        (!is_number || text_parse_double(given->text, &value, NULL) < 0)) {
        if (rule->infinite != NULL)
            problem_add(r->p, at, "must be a number or \"%s\"", rule->infinite);
        else if (r->mode == READ_LOOSE)
            problem_add(r->p, at, "is no number");
        else
            problem_add_type(r->p, at, "jsnumber");
        return false;
    }
    if (((is_whole || rule->whole) && fabs(value) > 1e15) || (is_whole && value != floor(value))) {
        problem_add_type(r->p, at, "int");
        return false;
    }
    if (!check_limits(r, rule, value, at))
        return false;
    if (f->type == PROTOBUF_C_TYPE_DOUBLE)
        *(double *)slot = is_whole ? (double)(int64_t)value : value; // an integer is never -0
    else if (f->type == PROTOBUF_C_TYPE_INT32)
        *(int32_t *)slot = (int32_t)fmax(INT32_MIN, fmin(value, INT32_MAX));
    else
        *(int64_t *)slot = (int64_t)value;
    return true;
}

static bool read_bool(const struct reader *r, const struct json_tree *given,
                      protobuf_c_boolean *slot, const struct place *at)
{
    bool is_quoted = r->mode == READ_LOOSE && (is_word(given, "true") || is_word(given, "false"));
    if (!is_quoted && !problem_expect(r->p, at, given, JSON_TREE_BOOL))
        return false;
    *slot = text_is_equal_nocase(given->text, "true");
    return true;
}

// Returns whether it has set `slot`.
static bool read_value(const struct reader *r, const ProtobufCFieldDescriptor *f,
                       const struct shape_field *rule, const struct json_tree *given, void *slot,
                       const struct place *at)
{
    size_t before = r->p->count;
    bool is_set;
    if (rule->shape != NULL) {
        *(void **)slot = read_message(r, rule->shape, given, at);
        is_set = *(void **)slot != NULL;
    } else {
        is_set = f->type == PROTOBUF_C_TYPE_STRING ? read_text(r, rule, given, slot, at)
                 : f->type == PROTOBUF_C_TYPE_BOOL ? read_bool(r, given, slot, at)
                                                   : read_number(r, f, rule, given, slot, at);
    }
    if (rule->verify != NULL && r->mode != READ_STORED && r->p->count == before)
        rule->verify(r->p, slot, at);
    return is_set;
}

// ---- lists and maps ----

static ProtobufCMessage *new_message(const struct reader *r, const struct shape *shape)
{
    ProtobufCMessage *m = arena_alloc(r->p->arena, shape->type->sizeof_message);
    protobuf_c_message_init(shape->type, m);
    return m;
}

static bool read_entry(const struct reader *r, const struct shape *shape,
                       const struct json_tree *given, void *slot, const struct place *at)
{
    const ProtobufCFieldDescriptor *fields = shape->type->fields;
    ProtobufCMessage *entry = *(void **)slot = new_message(r, shape);
    *(const char **)field_at(entry, &fields[0]) = given->key;
    return given->type != JSON_TREE_NULL &&
           read_value(r, &fields[1], &shape->fields[1], given, field_at(entry, &fields[1]),
                      PLACE(at, given->key));
}

static void read_list(const struct reader *r, ProtobufCMessage *m,
                      const ProtobufCFieldDescriptor *f, const struct shape_field *rule,
                      const struct json_tree *given, const struct place *at)
{
    if (!(rule->lax && is_empty(given)) &&
        !problem_expect(r->p, at, given, rule->is_map ? JSON_TREE_OBJECT : JSON_TREE_ARRAY))
        return;
    size_t size = field_value_size(f), *count = field_count(m, f);
    char *values = *(void **)field_at(m, f) = arena_calloc(r->p->arena, given->count + 1, size);
    struct place item = {.parent = at};
    JSON_TREE_FOREACH (given, one) {
        void *slot = values + *count * size;
        *count += rule->is_map ? read_entry(r, rule->shape, one, slot, at)
                               : read_value(r, f, rule, one, slot, &item);
        item.index++;
    }
    if (rule->is_map)
        wire_build_unique_entries((void *)values, count);
}

// ---- messages ----

// `given` is NULL if the field is absent.
static void read_field(const struct reader *r, ProtobufCMessage *m,
                       const ProtobufCFieldDescriptor *f, const struct shape_field *rule,
                       const struct json_tree *given, const struct place *at)
{
    if (given == NULL) {
        if (f->label == PROTOBUF_C_LABEL_REQUIRED)
            problem_add_missing(r->p, at);
    } else if (rule->refused != NULL && r->mode != READ_STORED) {
        if (!is_empty(given) && !(given->type == JSON_TREE_BOOL && given->text[0] == 'f'))
            problem_add(r->p, at, "'%s' %s", rule->key, rule->refused);
    } else if (f->label == PROTOBUF_C_LABEL_REPEATED) {
        read_list(r, m, f, rule, given, at);
    } else if (read_value(r, f, rule, given, field_at(m, f), at)) {
        field_mark_set(m, f);
    }
}

static bool is_member(const struct reader *r, const struct shape_field *rule)
{
    return !rule->bare && (!rule->internal || r->mode == READ_STORED);
}

// Returns the index of the field with that key, or -1.
static int find_field(const struct reader *r, const struct shape *shape, const char *key)
{
    for (const struct shape_field *rule = shape->fields; rule->key != NULL; rule++)
        if (rule->key[0] == key[0] && strcmp(rule->key, key) == 0 && is_member(r, rule))
            return (int)(rule - shape->fields);
    return -1;
}

// `values` has the given fields. An empty member is not worth a note, since it asks for nothing.
static void note_unknown(const struct reader *r, const struct shape *shape,
                         const struct json_tree *member, const struct json_tree *const *values,
                         const struct place *at)
{
    for (const char *const *name = shape->reserved; *name != NULL; name++)
        if (strcmp(*name, member->key) == 0)
            return;
    if (shape->closed != NULL && member->type != JSON_TREE_NULL)
        problem_add_member(r->p, at, member->key, "%s", shape->closed);
    if (shape->closed != NULL || is_empty(member) || !problem_takes_unknown(r->p))
        return;
    const char *meant = NULL;
    for (const struct shape_field *rule = shape->fields; rule->key != NULL && meant == NULL; rule++)
        if (is_member(r, rule) && values[rule - shape->fields] == NULL && rule->refused == NULL &&
            members_is_alike(member->key, rule->key))
            meant = rule->key;
    problem_add_unknown(r->p, r->root, PLACE(at, member->key), meant);
}

static ProtobufCMessage *read_bare(const struct reader *r, const struct shape *shape,
                                   const struct json_tree *given, const struct place *at)
{
    const char *word = shape->fields[0].words;
    size_t before = r->p->count;
    ProtobufCMessage *m = new_message(r, shape);
    if (word != NULL && !is_word(given, word))
        problem_add(r->p, at, "must be \"%s\" or an object", word);
    else
        read_field(r, m, shape->type->fields, shape->fields, given, at);
    return r->p->count == before ? m : NULL;
}

static ProtobufCMessage *read_message(const struct reader *r, const struct shape *shape,
                                      const struct json_tree *given, const struct place *at)
{
    if (shape->fields[0].bare && (given->type != JSON_TREE_OBJECT || shape->type->n_fields == 1))
        return read_bare(r, shape, given, at);
    if (!problem_expect(r->p, at, given, JSON_TREE_OBJECT))
        return NULL;
    const struct json_tree *values[WIRE_FIELDS_MAX] = {0};
    bool has_unknown = false;
    JSON_TREE_FOREACH (given, one) {
        int i = find_field(r, shape, one->key);
        has_unknown = has_unknown || i < 0;
        if (i >= 0 && values[i] == NULL && one->type != JSON_TREE_NULL &&
            !(r->mode == READ_LOOSE && is_empty(one) &&
              shape->type->fields[i].label != PROTOBUF_C_LABEL_REQUIRED))
            values[i] = one;
    }
    ProtobufCMessage *m = new_message(r, shape);
    for (unsigned i = 0; i < shape->type->n_fields; i++)
        read_field(r, m, &shape->type->fields[i], &shape->fields[i], values[i],
                   PLACE(at, shape->fields[i].key));
    if (has_unknown && r->mode != READ_STORED)
        JSON_TREE_FOREACH (given, one)
            if (find_field(r, shape, one->key) < 0)
                note_unknown(r, shape, one, values, at);
    return m;
}

void *shape_read(struct problems *p, const struct shape *shape, const struct json_tree *given,
                 const struct place *at)
{
    return read_message(&(struct reader){.p = p, .root = at}, shape, given, at);
}

void *shape_read_loosely(struct problems *p, const struct shape *shape,
                         const struct json_tree *given)
{
    return read_message(&(struct reader){.p = p, .mode = READ_LOOSE}, shape, given, NULL);
}

void *shape_load(struct arena *arena, const struct shape *shape, const struct json_tree *given)
{
    struct problems ignored = {.arena = arena};
    return read_message(&(struct reader){.p = &ignored, .mode = READ_STORED}, shape, given, NULL);
}
