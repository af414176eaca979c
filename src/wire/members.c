// SPDX-License-Identifier: Apache-2.0
//
// See members.h.

#include "wire/members.h"

#include <ctype.h>
#include <string.h>

#include "base/text.h"
#include "wire/field.h"
#include "wire/json_tree.h"

enum {
    NAME_SIZE = 64,    // field names are shorter
    UNKNOWN_MAX = 100, // members of one object; this bounds the work
};

struct check {
    const char *const *strict;
    struct arena *arena;
    const char *ignored;
    struct error *err;
};

// A JSON object that is read as a message.
struct object {
    const ProtobufCMessageDescriptor *type;
    const struct json_tree *json;
    const struct object *parent; // or NULL
    const char *key;             // in the parent
    // The value of each field by its index, or NULL.
    const struct json_tree *values[WIRE_FIELDS_MAX];
};

static bool is_empty(const struct json_tree *value)
{
    return value->type == JSON_TREE_NULL || (value->type == JSON_TREE_ARRAY && value->count == 0);
}

static const ProtobufCFieldDescriptor *find_field(const ProtobufCMessageDescriptor *type,
                                                  const char *name)
{
    return protobuf_c_message_descriptor_get_field_by_name(type, name);
}

// Appends the path of a member, in characters that fit into an HTTP header.
static void put_path(const struct object *o, const char *key, struct buf *out)
{
    if (o->parent != NULL) {
        put_path(o->parent, o->key, out);
        buf_putc(out, '.');
    }
    for (size_t i = 0; key[i] != '\0' && i < NAME_SIZE; i++)
        buf_putc(out,
                 isalnum((unsigned char)key[i]) || strchr("_- ", key[i]) != NULL ? key[i] : '?');
}

// ---- which field was meant ----

// Copies a name in lower case and without separators, so that "maxGrace" equals "max_grace".
static size_t simplify(const char *name, char out[NAME_SIZE])
{
    size_t size = 0;
    for (; *name != '\0' && size < NAME_SIZE - 1; name++)
        if (strchr("_- ", *name) == NULL)
            out[size++] = *name;
    out[size] = '\0';
    text_lower(out);
    return size;
}

// Whether at most `edits` changed, added, dropped or swapped letters turn one text into the other.
static bool is_within(const char *a, const char *b, int edits)
{
    for (; *a != '\0' && *a == *b; b++)
        a++;
    if (*a == '\0' || *b == '\0')
        return strlen(a) + strlen(b) <= (size_t)edits;
    return edits > 0 && (is_within(a + 1, b + 1, edits - 1) || is_within(a + 1, b, edits - 1) ||
                         is_within(a, b + 1, edits - 1) ||
                         (a[0] == b[1] && a[1] == b[0] && is_within(a + 2, b + 2, edits - 1)));
}

// Short names must be closer, since "id" is no mistake for "ip".
bool members_is_alike(const char *key, const char *field)
{
    char given[NAME_SIZE], known[NAME_SIZE];
    size_t size = simplify(key, given), known_size = simplify(field, known);
    int edits = known_size >= 8 ? 2 : known_size >= 4 ? 1 : 0;
    return (size >= 5 && strstr(known, given) != NULL) || is_within(given, known, edits);
}

static bool would_fit(const struct check *c, const struct object *o,
                      const ProtobufCFieldDescriptor *f, const struct json_tree *value)
{
    bool is_nested = value->type == JSON_TREE_OBJECT || value->type == JSON_TREE_ARRAY;
    for (const char *const *name = c->strict; *name != NULL; name++)
        if (strcmp(*name, o->type->name) == 0)
            return is_nested == (f->type == PROTOBUF_C_TYPE_MESSAGE);
    return false;
}

// Returns a hint at the missing field that the unknown member probably stands for, or NULL.
static const char *guess(const struct check *c, const struct object *o,
                         const struct json_tree *member)
{
    const ProtobufCFieldDescriptor *fitting = NULL;
    for (unsigned i = 0; i < o->type->n_fields; i++) {
        const ProtobufCFieldDescriptor *f = &o->type->fields[i];
        const struct json_tree *value = o->values[i];
        if (value == NULL && members_is_alike(member->key, f->name))
            return arena_printf(c->arena, "did you mean '%s'?", f->name);
        if (value == NULL && would_fit(c, o, f, member))
            fitting = f;
        if (value != NULL && f->type == PROTOBUF_C_TYPE_MESSAGE && !field_is_map(f) &&
            value->type == JSON_TREE_OBJECT && value->count <= WIRE_FIELDS_MAX + UNKNOWN_MAX &&
            find_field(f->descriptor, member->key) != NULL && !json_tree_has(value, member->key))
            return arena_printf(c->arena, "it belongs into '%s'", f->name);
    }
    const ProtobufCFieldDescriptor *outer =
        o->parent != NULL ? find_field(o->parent->type, member->key) : NULL;
    if (outer != NULL && o->parent->values[outer - o->parent->type->fields] == NULL)
        return arena_printf(c->arena, "it belongs beside '%s'", o->key);
    return fitting != NULL ? arena_printf(c->arena, "did you mean '%s'?", fitting->name) : NULL;
}

static const char *list_fields(const struct check *c, const ProtobufCMessageDescriptor *type)
{
    AUTO_BUF struct buf text = BUF_INIT;
    for (unsigned i = 0; i < type->n_fields; i++)
        buf_printf(&text, "%s'%s'", i == 0 ? "expected " : ", ", type->fields[i].name);
    return arena_strdup(c->arena, text.data);
}

static int check_unknown(struct check *c, const struct object *o, bool has_known)
{
    size_t count = 0;
    JSON_TREE_FOREACH (o->json, member) {
        if (is_empty(member) || find_field(o->type, member->key) != NULL)
            continue;
        const char *hint =
            ++count > UNKNOWN_MAX ? "its object has over 100 of them" : guess(c, o, member);
        if (hint == NULL && !has_known && o->type->n_fields > 0)
            hint = list_fields(c, o->type);
        if (hint == NULL && c->ignored != NULL)
            continue;
        AUTO_BUF struct buf path = BUF_INIT;
        put_path(o, member->key, &path);
        const char *shown = path.size > 0 ? path.data : "";
        if (hint != NULL)
            return error_set(c->err, -EINVAL, "Unknown member '%s': %s", shown, hint);
        c->ignored = arena_strdup(c->arena, shown);
    }
    return 0;
}

// ---- the walk ----

static int check_value(struct check *c, const ProtobufCMessageDescriptor *type, bool is_map,
                       const struct json_tree *json, const struct object *parent, const char *key);

static int check_object(struct check *c, struct object *o)
{
    bool has_known = false;
    JSON_TREE_FOREACH (o->json, member) {
        const ProtobufCFieldDescriptor *f = find_field(o->type, member->key);
        has_known |= f != NULL;
        if (f != NULL)
            o->values[f - o->type->fields] = is_empty(member) ? NULL : member;
    }
    int r = check_unknown(c, o, has_known);
    for (unsigned i = 0; i < o->type->n_fields && r == 0; i++) {
        const ProtobufCFieldDescriptor *f = &o->type->fields[i];
        if (o->values[i] != NULL && f->type == PROTOBUF_C_TYPE_MESSAGE)
            r = check_value(c, f->descriptor, field_is_map(f), o->values[i], o, f->name);
    }
    return r;
}

// Checks the value of a field with messages of that type. The reader has bounded its depth.
static int check_value(struct check *c, const ProtobufCMessageDescriptor *type, bool is_map,
                       const struct json_tree *json, const struct object *parent, const char *key)
{
    if (json->type == JSON_TREE_OBJECT && !is_map)
        return check_object(
            c, &(struct object){.type = type, .json = json, .parent = parent, .key = key});
    if (json->type == JSON_TREE_OBJECT) {
        if (type->fields[1].type != PROTOBUF_C_TYPE_MESSAGE)
            return 0;
        type = type->fields[1].descriptor;
        is_map = false;
    }
    int r = 0;
    for (const struct json_tree *item = json->first; item != NULL && r == 0; item = item->next)
        r = check_value(c, type, is_map, item, parent, key);
    return r;
}

int members_check(const ProtobufCMessageDescriptor *descriptor, const char *const *strict,
                  struct arena *arena, const char *text, size_t size, const char **ret_ignored,
                  struct error *err)
{
    struct check c = {.strict = strict, .arena = arena, .err = err};
    AUTO_ARENA struct arena *own = arena_new(0, 0);
    struct json_tree *json;
    int r = 0;
    // Text that only the decoder accepts stays unchecked.
    if (json_tree_read(own, text, size, &json, NULL) == 0)
        r = check_value(&c, descriptor, false, json, NULL, NULL);
    if (r == 0)
        *ret_ignored = c.ignored;
    return r;
}
