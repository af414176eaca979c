// SPDX-License-Identifier: Apache-2.0
//
// Gives each value of a file the form that its key's row asks for. A wrong value is reported and
// left out, so the later passes can rely on the types.

#include "compose/keys.h"
#include "wire/members.h"

static const struct {
    enum json_tree_type type;
    const char *description;
} forms[] = {
    [FORM_TEXT] = {JSON_TREE_TEXT, "a text. Quote a text that has ': ', or begins with [ or {"},
    [FORM_VALUE] = {JSON_TREE_TEXT,
                    "a text. Check the indentation, and quote a text that begins with [ or {"},
    [FORM_PATH] = {JSON_TREE_TEXT, "a path"},
    [FORM_BOOL] = {JSON_TREE_BOOL, "true or false"},
    [FORM_INTEGER] = {JSON_TREE_NUMBER, "a whole number"},
    [FORM_NUMBER] = {JSON_TREE_NUMBER, "a number, such as 0.5"},
    [FORM_BYTES] = {JSON_TREE_TEXT, "a size, such as 512m or 2g"},
    [FORM_DURATION] = {JSON_TREE_TEXT, "a duration, such as 10s or 1m30s"},
    [FORM_MODE] = {JSON_TREE_TEXT, "a file mode, such as 0440"},
    [FORM_OBJECT] = {JSON_TREE_OBJECT, "a map, with lines such as 'key: value'"},
    [FORM_ANY] = {JSON_TREE_TEXT, "any value"},
};

static const char *convert_value(struct compose *c, const struct json_tree *value)
{
    const char *text =
        document_node_of(value)->is_bare ? compose_respell(c->arena, value->text) : value->text;
    if (!text_is_equal_nocase(text, value->text))
        WARN(c, value,
             "the value is read as a number and written differently, as in Docker. Put it in "
             "quotes");
    return text;
}

static const char *convert_bool(struct compose *c, const char *text)
{
    text = text_lower(arena_strdup(c->arena, text));
    return words_have("true yes y on", text)    ? "true"
           : words_have("false no n off", text) ? "false"
                                                : NULL;
}

static const char *convert_mode(struct compose *c, const struct json_tree *value)
{
    bool is_number = document_node_of(value)->is_bare || value->text[0] == '0';
    int64_t mode;
    if (!compose_parse_integer(arena_printf(c->arena, "%s%s", is_number ? "" : "0", value->text),
                               &mode) ||
        mode < 0 || mode > 07777)
        return NULL;
    return arena_printf(c->arena, "0%03o", (unsigned)mode);
}

// Returns NULL if the text does not have the form.
static const char *convert(struct compose *c, enum compose_form form, const struct json_tree *value)
{
    const char *text = value->text;
    int64_t whole;
    double number;
    switch (form) {
    case FORM_TEXT:
    case FORM_ANY:
        return text;
    case FORM_VALUE:
        return convert_value(c, value);
    case FORM_PATH:
        return strstr(text, "://") != NULL || text_starts_with(text, "git@")
                   ? text
                   : compose_local_path(c, text);
    case FORM_BOOL:
        return convert_bool(c, text);
    case FORM_INTEGER:
        return compose_parse_integer(text, &whole) ? json_tree_new_integer(c->arena, whole)->text
                                                   : NULL;
    case FORM_NUMBER:
        return text_parse_double(text, &number, NULL) == 0 && number >= 0
                   ? json_tree_new_double(c->arena, number)->text
                   : NULL;
    case FORM_BYTES:
        return compose_parse_bytes(text, &whole) ? json_tree_new_integer(c->arena, whole)->text
                                                 : NULL;
    case FORM_DURATION:
        return compose_parse_duration(text, &whole) ? compose_format_duration(c->arena, whole)
                                                    : NULL;
    case FORM_MODE:
        return convert_mode(c, value);
    case FORM_OBJECT:
        break;
    }
    return NULL;
}

// Other programs' extensions are ignored, unless they look like a misspelling of ours.
static void report_unknown(struct compose *c, const struct compose_key *parent,
                           const struct json_tree *member)
{
    const struct compose_key *key = parent->keys;
    bool is_extension = text_starts_with(member->key, "x-");
    while (key->name != NULL &&
           (!members_is_alike(member->key, key->name) || (is_extension && key->name[0] != 'x')))
        key++;
    if (key->name != NULL)
        compose_report(c, is_extension ? COMPOSE_WARNING : COMPOSE_MISTAKE, member,
                       "'%s' is unknown. Did you mean '%s'?", member->key, key->name);
    else if (!is_extension)
        MISTAKE(c, member, "'%.100s' is no key of %s. Check its spelling and indentation",
                member->key, parent->name);
}

// `result` is the normalized `source`, or NULL.
static void add_result(struct json_tree *parent, const struct json_tree *source,
                       struct json_tree *result)
{
    if (result == NULL)
        return;
    document_node_of(result)->tag = document_node_of(source)->tag;
    document_node_add(document_node_of(parent), source->key, document_node_of(result));
}

static bool is_unset(const struct json_tree *value)
{
    return value->type == JSON_TREE_NULL || document_node_of(value)->tag == DOCUMENT_RESET;
}

static struct json_tree *normalize_object(struct compose *c, const struct compose_key *key,
                                          struct json_tree *value)
{
    struct json_tree *object = compose_new(c, value, JSON_TREE_OBJECT, NULL);
    JSON_TREE_FOREACH (value, one) {
        const struct compose_key *inner = compose_key_find(key, one->key);
        if (inner == NULL)
            report_unknown(c, key, one);
        else
            add_result(object, one, compose_normalize(c, inner, one));
    }
    return object;
}

static struct json_tree *normalize_one(struct compose *c, const struct compose_key *key,
                                       struct json_tree *value)
{
    if (key->form == FORM_ANY)
        return compose_copy(c, value);
    if (key->shape == SHAPE_MAP && is_unset(value))
        return compose_new(c, value, key->form == FORM_OBJECT ? JSON_TREE_OBJECT : JSON_TREE_NULL,
                           NULL);
    if (key->keys != NULL && value->type == JSON_TREE_OBJECT)
        return normalize_object(c, key, value);
    const char *text = value->text != NULL ? convert(c, key->form, value) : NULL;
    if (text == NULL)
        MISTAKE(c, value, "%s'%s' must be %s", key->shape != SHAPE_ONE ? "an entry of " : "",
                key->name, forms[key->form].description);
    else if (key->words != NULL && text[0] != '\0' && !words_have(key->words, text))
        MISTAKE(c, value, "'%s' must be one of: %s", key->name, key->words);
    else
        return compose_new(c, value, forms[key->form].type, text);
    return NULL;
}

struct json_tree *compose_normalize(struct compose *c, const struct compose_key *key,
                                    struct json_tree *value)
{
    if (compose_is_exhausted(c, value))
        return NULL;
    if (is_unset(value))
        return compose_new(c, value, JSON_TREE_NULL, NULL);
    if (key->expand != NULL)
        value = key->expand(c, value);
    if (key->shape == SHAPE_ONE)
        return normalize_one(c, key, value);
    bool is_list = key->shape == SHAPE_LIST;
    if (value->type != (is_list ? JSON_TREE_ARRAY : JSON_TREE_OBJECT)) {
        MISTAKE(c, value, "'%s' must be %s", key->name,
                is_list ? "a list, with '- ' before each item" : forms[FORM_OBJECT].description);
        return NULL;
    }
    if (value->count > ENTRIES_MAX) {
        MISTAKE(c, value, "'%s' may have at most %d entries", key->name, ENTRIES_MAX);
        return NULL;
    }
    struct json_tree *result = compose_new(c, value, value->type, NULL);
    JSON_TREE_FOREACH (value, one)
        add_result(result, one, normalize_one(c, key, one));
    return result;
}
