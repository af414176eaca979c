// SPDX-License-Identifier: Apache-2.0
//
// The rules here mirror those of wire/shape_read.c.

#include "marathon/api/schema.h"

#include "base/check.h"
#include "base/mem.h"
#include "marathon/definition/check.h"
#include "marathon/definition/constraint.h"
#include "marathon/definition/doc.h"
#include "marathon/state/outline.h"
#include "proto/marathon_requests.shape.h"

#define EMPTY_VALUES "null,\"\",[],{}" // they ask for nothing

static const struct document {
    const char *name;
    const struct shape *shape;
    enum schema_dialect dialect;
} documents[] = {
    {"app", &shape_app, SCHEMA_EDITORS},
    {"pod", &shape_pod, SCHEMA_EDITORS},
    {"group", &shape_group, SCHEMA_EDITORS},
    {"job", &shape_job, SCHEMA_EDITORS},
    {"run", &shape_submission, SCHEMA_EDITORS},
    {"chronos", &shape_chronos_job, SCHEMA_EDITORS_LOOSE},
};

// The fields that are replaced before a message is read. Only editors are told of them.
static const struct {
    const struct shape *shape, *old;
} old_forms[] = {
    {&shape_app, &shape_old_app},
    {&shape_docker, &shape_old_docker},
    {&shape_artifact, &shape_old_artifact},
};

#define SIZE_UP_TO(most) "{\"type\":\"string\",\"minLength\":1,\"maxLength\":" #most "}"

// Limits that code checks, so that no shape has them. Only editors are told of them.
static const struct limit {
    const struct shape *top, *owner;
    const char *key;
    const char *schema; // NULL: the document lacks the field
} limits[] = {
    {&shape_job, &shape_job, "schedules", "{\"type\":\"array\",\"maxItems\":1}"},
    {&shape_submission, &shape_submission, "name", SIZE_UP_TO(1024)},
    {&shape_submission, &shape_submission, "account", SIZE_UP_TO(255)},
    {&shape_submission, &shape_submission, "reservation", SIZE_UP_TO(255)},
    {&shape_submission, &shape_submission, "gpuType", SIZE_UP_TO(255)},
    {&shape_submission, &shape_submission, "workDir", "{\"type\":\"string\",\"pattern\":\"^/\"}"},
    {&shape_submission, &shape_run, "maxLaunchDelay", NULL},
    {&shape_submission, &shape_restart, "activeDeadlineSeconds", NULL},
    {&shape_submission, &shape_restart, "retries", "{\"type\":\"integer\",\"maximum\":10000}"},
};

struct known {
    const struct shape *shape;
    unsigned uses; // of enum schema_use
};

// ---- fields ----

static bool is_for_editors(const struct schemas *all)
{
    return all->dialect != SCHEMA_OPENAPI;
}

static bool is_list(const struct schema_field *field)
{
    return field->type->label == PROTOBUF_C_LABEL_REPEATED;
}

static struct schema_field field_of(const struct shape *shape, size_t index)
{
    return (struct schema_field){
        .owner = shape, .rule = &shape->fields[index], .type = &shape->type->fields[index]};
}

// A field replaces that of a base with its key.
static void add_fields(struct schema_field *list, const struct shape *shape)
{
    if (shape->base != NULL)
        add_fields(list, shape->base);
    for (size_t i = 0; i < shape->type->n_fields; i++) {
        struct schema_field *slot = list;
        while (slot->rule != NULL && strcmp(slot->rule->key, shape->fields[i].key) != 0)
            slot++;
        if (!shape->fields[i].internal)
            *slot = field_of(shape, i);
    }
}

static size_t count_fields(const struct shape *shape)
{
    return shape != NULL ? shape->type->n_fields + count_fields(shape->base) : 0;
}

const struct schema_field *schema_list_fields(struct arena *arena, const struct shape *shape)
{
    struct schema_field *list = arena_calloc(arena, count_fields(shape) + 1, sizeof(*list));
    add_fields(list, shape);
    return list;
}

const struct shape *schema_find_old_forms(const struct shape *shape)
{
    for (size_t i = 0; i < ARRAY_COUNT(old_forms); i++)
        if (old_forms[i].shape == shape)
            return old_forms[i].old;
    return NULL;
}

static const struct schema_field *list_with_old_forms(const struct schemas *all,
                                                      const struct shape *shape)
{
    const struct shape *old = is_for_editors(all) ? schema_find_old_forms(shape) : NULL;
    if (old == NULL)
        return schema_list_fields(all->arena, shape);
    size_t count = count_fields(shape) + count_fields(old);
    struct schema_field *list = arena_calloc(all->arena, count + 1, sizeof(*list));
    add_fields(list, shape);
    add_fields(list, old);
    return list;
}

static const struct limit *find_limit(const struct schemas *all, const struct schema_field *field)
{
    for (size_t i = 0; i < ARRAY_COUNT(limits); i++)
        if (limits[i].top == all->top && limits[i].owner == field->owner &&
            strcmp(limits[i].key, field->rule->key) == 0)
            return &limits[i];
    return NULL;
}

static bool is_member(const struct schemas *all, const struct schema_field *field)
{
    const struct limit *limit = find_limit(all, field);
    return !field->rule->bare && (limit == NULL || limit->schema != NULL);
}

// Returns the field that has the values: for a map, that of its entries.
static struct schema_field value_field(const struct schema_field *field)
{
    return field->rule->is_map ? field_of(field->rule->shape, 1) : *field;
}

// ---- where messages occur ----

static unsigned uses_of(const struct schemas *all, const struct shape *shape)
{
    const struct known *known = map_get(&all->by_name, shape->type->short_name);
    return known != NULL ? known->uses : 0;
}

void schemas_add(struct schemas *all, const struct shape *shape, enum schema_use use)
{
    struct known *known = map_get(&all->by_name, shape->type->short_name);
    if (known == NULL) {
        known = arena_zalloc(all->arena, sizeof(*known));
        known->shape = shape;
        map_put(&all->by_name, shape->type->short_name, known);
    }
    bool is_new = (known->uses & use) == 0;
    known->uses |= use;
    if (use == SCHEMA_IN_PATH && shape->base != NULL)
        schemas_add(all, shape->base, use);
    if (!is_new || use == SCHEMA_EMPTIED || use == SCHEMA_IN_PATH)
        return;
    for (const struct schema_field *one = list_with_old_forms(all, shape); one->rule != NULL;
         one++) {
        const struct shape *part = value_field(one).rule->shape;
        if (part == NULL || (one->rule->refused != NULL && is_for_editors(all)))
            continue;
        if (use != SCHEMA_IN_OUTLINE || outline_keeps(one->rule->key))
            schemas_add(all, part, use);
        else if (!is_list(one))
            schemas_add(all, part, SCHEMA_EMPTIED);
    }
}

// One schema serves requests and answers, so a field is required only if all of them have it.
static bool is_required(const struct schemas *all, const struct schema_field *field)
{
    unsigned uses = uses_of(all, field->owner);
    if (field->type->label != PROTOBUF_C_LABEL_REQUIRED)
        return false;
    if ((uses & SCHEMA_IN_PATH) && strcmp(field->rule->key, "id") == 0)
        return false;
    if ((uses & SCHEMA_IN_OUTLINE) && !outline_keeps(field->rule->key))
        return false;
    return !(uses & SCHEMA_EMPTIED);
}

// ---- single values: each function writes members into an open object ----

static void put_enum(const char *words, struct json_writer *w)
{
    DOC_OPEN_ARRAY(w, "enum");
    for (const char *word = words;; word++) {
        size_t size = strcspn(word, "|");
        json_string_n(w, word, size);
        word += size;
        if (*word == '\0')
            break;
    }
    json_array_close(w);
}

// Writes a pattern that ignores letter case, for which JSON Schema has no flag.
static void put_in_any_case(const char *words, struct json_writer *w)
{
    AUTO_BUF struct buf pattern = BUF_INIT;
    for (const char *c = words; *c != '\0'; c++) {
        int small = *c | 0x20;
        CHECK(strchr("\\^$*+?()[]{}", *c) == NULL);
        if (small >= 'a' && small <= 'z')
            buf_printf(&pattern, "[%c%c]", small - 0x20, small);
        else if (*c == '.')
            buf_puts(&pattern, "[.]");
        else
            buf_putc(&pattern, *c);
    }
    AUTO_FREE char *whole = mem_printf("^(%s)$", pattern.data);
    JSON_KEY_STRING(w, "pattern", whole);
}

static void put_words(const struct schemas *all, const char *words, struct json_writer *w)
{
    JSON_KEY_STRING(w, "type", "string");
    if (!is_for_editors(all)) {
        put_enum(words, w);
        return;
    }
    DOC_OPEN_ARRAY(w, "anyOf");
    json_object_open(w);
    put_enum(words, w); // editors offer these
    json_object_close(w);
    json_object_open(w);
    put_in_any_case(words, w);
    json_object_close(w);
    json_array_close(w);
}

// Appends the fixed words of a text, if it has some.
static void list_words(const struct schemas *all, const struct schema_field *field,
                       struct buf *words)
{
    const struct shape_field *rule = field->rule;
    bool is_operator = field->owner == &shape_pod_constraint && strcmp(rule->key, "operator") == 0;
    if (rule->words != NULL)
        buf_puts(words, rule->words);
    else if (rule->verify == app_health_check_protocol)
        app_health_put_protocols(words);
    else if (is_operator && is_for_editors(all))
        constraint_put_operators(words);
}

static void put_text(const struct schemas *all, const struct schema_field *field,
                     struct json_writer *w)
{
    AUTO_BUF struct buf words = BUF_INIT;
    list_words(all, field, &words);
    if (words.size > 0)
        put_words(all, words.data, w);
    else
        JSON_KEY_STRING(w, "type", "string");
    DOC_KEY_OPTIONAL(w, "pattern", field->rule->pattern);
}

static void put_amount(double value, struct json_writer *w)
{
    if (value == (double)(int64_t)value)
        json_i64(w, (int64_t)value);
    else
        json_double(w, value);
}

// Whether to write the field's limits. Numbers in answers have none, and may be negative.
static bool has_limits(const struct schemas *all, const struct schema_field *field)
{
    if (is_for_editors(all) || field->is_parameter)
        return true;
    return (uses_of(all, field->owner) & SCHEMA_IN_REQUEST) != 0;
}

static void put_number(const struct schemas *all, const struct schema_field *field,
                       struct json_writer *w)
{
    const struct shape_field *rule = field->rule;
    bool is_whole = field->type->type != PROTOBUF_C_TYPE_DOUBLE || rule->whole;
    JSON_KEY_STRING(w, "type", is_whole ? "integer" : "number");
    if (!is_for_editors(all))
        JSON_KEY_STRING(w, "format", is_whole ? "int64" : "double");
    if (!has_limits(all, field))
        return;
    JSON_KEY(w, "minimum");
    put_amount(rule->min, w);
    if (rule->max != 0) {
        JSON_KEY(w, "maximum");
        put_amount(rule->max, w);
    }
}

static void open_choice(const struct schemas *all, struct json_writer *w)
{
    json_key(w, is_for_editors(all) ? "anyOf" : "oneOf");
    json_array_open(w);
}

static void put_number_or_word(const struct schemas *all, const struct schema_field *field,
                               struct json_writer *w)
{
    open_choice(all, w);
    json_object_open(w);
    put_number(all, field, w);
    json_object_close(w);
    json_object_open(w);
    put_words(all, field->rule->infinite, w);
    json_object_close(w);
    json_array_close(w);
}

static void put_message(const struct schemas *all, const struct shape *shape,
                        struct json_writer *w);

// Accepts a pod or its status. A group's answer has each pod in `spec`, and can be sent back.
static void put_pod_or_status(const struct schemas *all, struct json_writer *w)
{
    DOC_KEY_RAW(w, "if", "{\"type\":\"object\",\"required\":[\"spec\"]}");
    DOC_OPEN_OBJECT(w, "then");
    JSON_KEY_STRING(w, "type", "object");
    DOC_OPEN_OBJECT(w, "properties");
    JSON_KEY(w, "spec");
    schemas_put_reference(all, &shape_pod, w);
    json_object_close(w);
    json_object_close(w);
    JSON_KEY(w, "else");
    schemas_put_reference(all, &shape_pod, w);
}

// Writes a constraint as a choice of two or three items. Ajv warns of a tuple of varying length.
static void put_constraint(const struct schemas *all, struct json_writer *w)
{
    AUTO_BUF struct buf operators = BUF_INIT;
    constraint_put_operators(&operators);
    JSON_KEY_STRING(w, "type", "array");
    open_choice(all, w);
    for (int count = 2; count <= 3; count++) {
        json_object_open(w);
        JSON_KEY_I64(w, "minItems", count);
        JSON_KEY_I64(w, "maxItems", count);
        DOC_OPEN_ARRAY(w, "items");
        for (int i = 0; i < count; i++) {
            json_object_open(w);
            if (i == 1)
                put_words(all, operators.data, w);
            else
                JSON_KEY_STRING(w, "type", "string");
            json_object_close(w);
        }
        json_array_close(w);
        json_object_close(w);
    }
    json_array_close(w);
}

static void put_value(const struct schemas *all, const struct schema_field *field,
                      struct json_writer *w)
{
    if (field->rule->shape == &shape_pod && is_for_editors(all))
        put_pod_or_status(all, w);
    else if (field->rule->verify == constraint_check && is_for_editors(all))
        put_constraint(all, w);
    else if (field->rule->shape != NULL)
        put_message(all, field->rule->shape, w);
    else if (all->dialect == SCHEMA_EDITORS_LOOSE && field->rule->words == NULL)
        DOC_KEY_RAW(w, "anyOf",
                    "[{\"type\":\"string\"},{\"type\":\"number\"},{\"type\":\"boolean\"}]");
    else if (field->type->type == PROTOBUF_C_TYPE_STRING)
        put_text(all, field, w);
    else if (field->type->type == PROTOBUF_C_TYPE_BOOL)
        JSON_KEY_STRING(w, "type", "boolean");
    else if (field->rule->infinite != NULL)
        put_number_or_word(all, field, w);
    else
        put_number(all, field, w);
}

// ---- lists and maps ----

// Opens the schema for all values but `others`. An editor then reports that schema's errors; with
// "anyOf" it would report those of `others` too. Without the "not", it would show `others`
// as the allowed values.
static void open_unless(const char *others, struct json_writer *w)
{
    AUTO_FREE char *text = mem_printf("{\"not\":{\"enum\":[%s]}}", others);
    DOC_KEY_RAW(w, "if", text);
    DOC_OPEN_OBJECT(w, "then");
}

static void put_values(const struct schemas *all, const struct schema_field *field,
                       struct json_writer *w)
{
    if (!is_list(field)) {
        put_value(all, field, w);
        return;
    }
    const struct schema_field value = value_field(field);
    bool skips_null = field->rule->is_map && is_for_editors(all);
    JSON_KEY_STRING(w, "type", field->rule->is_map ? "object" : "array");
    json_key(w, field->rule->is_map ? "additionalProperties" : "items");
    json_object_open(w);
    if (skips_null)
        open_unless("null", w);
    put_value(all, &value, w);
    if (skips_null)
        json_object_close(w);
    json_object_close(w);
}

// ---- a field ----

// Returns its default as JSON, or NULL.
static const char *find_default(struct arena *arena, const ProtobufCFieldDescriptor *type)
{
    const void *value = type->default_value;
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    if (value == NULL)
        return NULL;
    json_begin(&w, &text);
    if (type->type == PROTOBUF_C_TYPE_STRING)
        json_string(&w, value);
    else if (type->type == PROTOBUF_C_TYPE_BOOL)
        json_bool(&w, *(const protobuf_c_boolean *)value);
    else if (type->type == PROTOBUF_C_TYPE_DOUBLE)
        put_amount(*(const double *)value, &w);
    else if (type->type == PROTOBUF_C_TYPE_INT32)
        json_i64(&w, *(const int32_t *)value);
    else
        json_i64(&w, *(const int64_t *)value);
    return arena_strdup(arena, text.data);
}

// Writes a field's description. OpenAPI gets defaults only in words, since generated clients send
// each "default". That would undo settings in a partial update, and ask for what runs refuse.
static void put_note(const struct schemas *all, const struct schema_field *field,
                     struct json_writer *w)
{
    const struct shape_field *rule = field->rule;
    const char *fallback = find_default(all->arena, field->type);
    AUTO_BUF struct buf text = BUF_INIT;
    if (rule->refused != NULL)
        buf_printf(&text, " '%s' %s.", rule->key, rule->refused);
    else if (rule->note != NULL)
        buf_printf(&text, " %s", rule->note);
    else if (rule->shape != NULL && rule->shape->note != NULL)
        buf_printf(&text, " %s", rule->shape->note);
    if (fallback != NULL && is_for_editors(all))
        DOC_KEY_RAW(w, "default", fallback);
    else if (fallback != NULL)
        buf_printf(&text, " Default: %s.", fallback);
    if (text.size > 0)
        JSON_KEY_STRING(w, "description", text.data + 1);
}

// Wraps a reference in "allOf", since a bare reference would hide the description beside it.
static void put_beside_note(const struct schemas *all, const struct schema_field *field,
                            struct json_writer *w)
{
    const struct shape *shape = field->rule->shape;
    if (shape == NULL || is_list(field) || shape->fields[0].bare) {
        put_values(all, field, w);
        return;
    }
    DOC_OPEN_ARRAY(w, "allOf");
    schemas_put_reference(all, shape, w);
    json_array_close(w);
}

// Lists a field's values for completion, without forbidding any other value. The YAML language
// server does not offer values that stand under a condition.
static void put_offers(const struct schemas *all, const struct schema_field *field,
                       struct json_writer *w)
{
    const struct shape *shape = field->rule->shape;
    bool has_bare_form = shape != NULL && shape->fields[0].bare;
    const struct schema_field plain = has_bare_form ? field_of(shape, 0) : *field;
    bool is_switch = plain.type->type == PROTOBUF_C_TYPE_BOOL;
    AUTO_BUF struct buf words = BUF_INIT;
    if (plain.rule->infinite != NULL)
        buf_puts(&words, plain.rule->infinite);
    else
        list_words(all, &plain, &words);
    if (is_list(field) || (words.size == 0 && !is_switch))
        return;
    open_choice(all, w);
    json_object_open(w);
    if (is_switch)
        JSON_KEY_STRING(w, "type", "boolean");
    else
        put_enum(words.data, w);
    json_object_close(w);
    json_raw(w, "{}", 2);
    json_array_close(w);
}

static void put_for_editors(const struct schemas *all, const struct schema_field *field,
                            struct json_writer *w)
{
    if (field->rule->refused != NULL) {
        DOC_KEY_RAW(w, "enum", "[" EMPTY_VALUES ",false]");
        return;
    }
    bool takes_empty = field->rule->lax || all->dialect == SCHEMA_EDITORS_LOOSE;
    if (field->type->label == PROTOBUF_C_LABEL_REQUIRED) {
        put_beside_note(all, field, w);
        return;
    }
    const struct limit *limit = find_limit(all, field);
    put_offers(all, field, w);
    open_unless(takes_empty ? EMPTY_VALUES : "null", w);
    put_values(all, field, w);
    if (limit != NULL)
        DOC_KEY_RAW(w, "allOf", arena_printf(all->arena, "[%s]", limit->schema));
    json_object_close(w);
}

static void put_for_clients(const struct schemas *all, const struct schema_field *field,
                            struct json_writer *w)
{
    if (field->rule->refused != NULL)
        JSON_KEY_BOOL(w, "deprecated", true);
    if (field->rule->nullable)
        JSON_KEY_BOOL(w, "nullable", true);
    // `nullable` counts only beside a type, so it cannot stand beside a reference.
    if (field->rule->nullable && field->rule->shape != NULL) {
        CHECK(count_fields(field->rule->shape) == 0);
        JSON_KEY_STRING(w, "type", "object");
        return;
    }
    put_beside_note(all, field, w);
}

void schemas_put_field(const struct schemas *all, const struct schema_field *field,
                       struct json_writer *w)
{
    json_object_open(w);
    put_note(all, field, w);
    if (is_for_editors(all))
        put_for_editors(all, field, w);
    else
        put_for_clients(all, field, w);
    json_object_close(w);
}

// ---- messages ----

static size_t count_bare(const struct shape *shape)
{
    size_t count = 0;
    while (shape->fields[count].bare)
        count++;
    return count;
}

static bool is_object(const struct shape *shape)
{
    return count_bare(shape) == 0 || count_bare(shape) < shape->type->n_fields;
}

static void put_name(const struct schemas *all, const struct shape *shape, struct json_writer *w)
{
    const char *place = is_for_editors(all) ? "definitions" : "components/schemas";
    JSON_KEY_STRING(w, "$ref", arena_printf(all->arena, "#/%s/%s", place, shape->type->short_name));
}

// Only a message's form as an object has a name. Its bare forms are written where it occurs.
static void put_message(const struct schemas *all, const struct shape *shape, struct json_writer *w)
{
    size_t bare = count_bare(shape);
    if (bare == 0) {
        put_name(all, shape, w);
        return;
    }
    if (shape->type->n_fields == 1) {
        const struct schema_field only = field_of(shape, 0);
        put_values(all, &only, w);
        return;
    }
    open_choice(all, w);
    for (size_t i = 0; i < bare + is_object(shape); i++) {
        const struct schema_field form = field_of(shape, i);
        json_object_open(w);
        if (i < bare)
            put_values(all, &form, w);
        else
            put_name(all, shape, w);
        json_object_close(w);
    }
    json_array_close(w);
}

void schemas_put_reference(const struct schemas *all, const struct shape *shape,
                           struct json_writer *w)
{
    json_object_open(w);
    put_message(all, shape, w);
    json_object_close(w);
}

// Writes a schema that judges only the unknown members, by `others`. Editors offer no names that
// stand in a pattern.
static void put_unknown(const struct schemas *all, const struct shape *shape, bool is_root,
                        const char *others, struct json_writer *w)
{
    json_object_open(w);
    DOC_OPEN_OBJECT(w, "properties");
    for (const struct schema_field *one = list_with_old_forms(all, shape); one->rule != NULL;
         one++) {
        if (!is_member(all, one))
            continue;
        json_key(w, one->rule->key);
        json_raw(w, "true", 4);
    }
    json_object_close(w);
    AUTO_BUF struct buf ignored = BUF_INIT;
    if (is_root)
        buf_puts(&ignored, "|\\$schema|x-.*"); // `mesos` drops the second kind from YAML
    for (const char *const *name = shape->reserved; *name != NULL; name++)
        buf_printf(&ignored, "|%s", *name);
    if (ignored.size > 0) {
        AUTO_FREE char *pattern = mem_printf("^(%s)$", ignored.data + 1);
        DOC_OPEN_OBJECT(w, "patternProperties");
        json_key(w, pattern);
        json_raw(w, "{}", 2);
        json_object_close(w);
    }
    DOC_KEY_RAW(w, "additionalProperties", others);
    json_object_close(w);
}

// Unknown members pass if all of them are empty. Only `false` makes a validator name one.
static void put_other_members(const struct schemas *all, const struct shape *shape, bool is_root,
                              struct json_writer *w)
{
    bool is_strict = shape->closed != NULL || shape == &shape_group;
    const char *empty = is_strict ? "{\"enum\":[null]}" : "{\"enum\":[" EMPTY_VALUES "]}";
    JSON_KEY(w, "if");
    put_unknown(all, shape, is_root, empty, w);
    JSON_KEY(w, "else");
    put_unknown(all, shape, is_root, "false", w);
}

static void put_required(const struct schemas *all, const struct schema_field *fields,
                         struct json_writer *w)
{
    bool is_open = false; // an empty list is invalid
    for (const struct schema_field *one = fields; one->rule != NULL; one++) {
        if (!is_required(all, one))
            continue;
        if (!is_open)
            DOC_OPEN_ARRAY(w, "required");
        is_open = true;
        json_string(w, one->rule->key);
    }
    if (is_open)
        json_array_close(w);
}

static void put_object(const struct schemas *all, const struct known *known, bool is_root,
                       struct json_writer *w)
{
    const struct shape *shape = known->shape;
    const struct schema_field *fields = list_with_old_forms(all, shape);
    json_object_open(w);
    DOC_KEY_OPTIONAL(w, "description", shape->note);
    JSON_KEY_STRING(w, "type", "object");
    put_required(all, fields, w);
    DOC_OPEN_OBJECT(w, "properties");
    for (const struct schema_field *one = fields; one->rule != NULL; one++) {
        if (!is_member(all, one))
            continue;
        json_key(w, one->rule->key);
        schemas_put_field(all, one, w);
    }
    json_object_close(w);
    // A later release may add members to an answer.
    bool only_asks = !(known->uses & SCHEMA_IN_ANSWER) && shape->reserved[0] == NULL;
    if (is_for_editors(all))
        put_other_members(all, shape, is_root, w);
    else if (shape->closed != NULL && only_asks)
        JSON_KEY_BOOL(w, "additionalProperties", false);
    json_object_close(w);
}

void schemas_put(const struct schemas *all, struct json_writer *w)
{
    json_object_open(w);
    MAP_FOREACH (&all->by_name, entry) {
        const struct known *known = entry->value;
        if (!is_object(known->shape))
            continue;
        json_key(w, entry->key);
        put_object(all, known, false, w);
    }
    json_object_close(w);
}

// ---- documents for editors ----

const char *schema_name(size_t n)
{
    return n < ARRAY_COUNT(documents) ? documents[n].name : NULL;
}

bool schema_write(const char *name, struct buf *out)
{
    const struct document *document = NULL;
    for (size_t i = 0; i < ARRAY_COUNT(documents); i++)
        if (strcmp(documents[i].name, name) == 0)
            document = &documents[i];
    if (document == NULL)
        return false;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct schemas all = {.dialect = document->dialect, .top = document->shape, .arena = arena};
    struct json_writer w;
    schemas_add(&all, document->shape, SCHEMA_IN_REQUEST);
    doc_begin(&w, out);
    JSON_KEY_STRING(&w, "$schema", "http://json-schema.org/draft-07/schema#");
    JSON_KEY_STRING(&w, "title", arena_printf(arena, "Meseta: %s", name));
    DOC_OPEN_ARRAY(&w, "allOf");
    // The top takes more keys than the same message does further down.
    put_object(&all, map_get(&all.by_name, document->shape->type->short_name), true, &w);
    json_array_close(&w);
    JSON_KEY(&w, "definitions");
    schemas_put(&all, &w);
    json_object_close(&w);
    map_free(&all.by_name);
    return true;
}
