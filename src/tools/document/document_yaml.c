// SPDX-License-Identifier: Apache-2.0
//
// Builds a tree from the events of libyaml. An alias is copied, and each copied value counts
// towards the limits. So time and memory are bounded, whatever the aliases multiply.

#include <errno.h>
#include <string.h>
#include <yaml.h>

#include "base/check.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/utf8.h"
#include "document/document_parts.h"
#include "model/sentences.h"
#include "wire/wire.h"

enum { MIB = 1024 * 1024, DIRECTIVES_MAX = 100 };

struct reader {
    struct arena *arena;
    const char *text;
    yaml_parser_t parser;
    yaml_event_t event; // the current one
    struct map anchors; // name -> struct document_node, once that is complete
    size_t value_count, text_size;
    const char *cursor; // at the character with this index, by which libyaml names places
    size_t cursor_index;
    bool is_compose;
    struct error *err;
};

static unsigned line_of(const struct reader *r)
{
    return (unsigned)r->event.start_mark.line + 1;
}

// ---- events ----

// Explains the most common mistakes, which libyaml names in the words of its grammar.
static const char *find_hint(const struct reader *r)
{
    enum yaml_mistake mistake = sentence_yaml_mistake(r->parser.problem);
    bool has_fence = text_starts_with(r->text, "```") || strstr(r->text, "\n```") != NULL;
    if (has_fence && mistake == YAML_MISTAKE_TOKEN)
        return ". Remove the lines with Markdown's ```";
    if (mistake == YAML_MISTAKE_COLON)
        return ". Check the indentation, and put a text with ': ' in quotes";
    if (mistake == YAML_MISTAKE_TOKEN || mistake == YAML_MISTAKE_TAB)
        return ". Indent with spaces, not tabs, and quote a text that begins with @, ` or %";
    if (mistake == YAML_MISTAKE_INDENT)
        return ". Check the indentation, and quote a text as a whole";
    if (mistake == YAML_MISTAKE_ESCAPE)
        return ". A backslash stays as it is between single quotes";
    if (mistake == YAML_MISTAKE_ANCHOR)
        return ". Quote a text that begins with * or &";
    return "";
}

// Names a colon before a no-break space. It ends no key, and the parser may fail lines later.
static const char *find_odd_colon(const struct reader *r)
{
    const char *colon = strstr(r->text, ":\u00a0");
    size_t line = 1;
    if (colon == NULL)
        return "";
    for (const char *at = r->text; at < colon; at++)
        line += *at == '\n';
    return arena_printf(r->arena, ". Line %zu has a no-break space behind a colon: use a plain one",
                        line);
}

static int explain_failure(const struct reader *r)
{
    const yaml_parser_t *p = &r->parser;
    CHECK(p->problem != NULL); // only a lack of memory has no text
    if (p->error == YAML_READER_ERROR) {
        size_t line = 1;
        for (size_t i = 0; i < p->problem_offset && r->text[i] != '\0'; i++)
            line += r->text[i] == '\n';
        return error_set(r->err, -EBADMSG, "line %zu: %s", line, p->problem);
    }
    const char *context = "";
    if (p->context != NULL && p->context_mark.line != p->problem_mark.line)
        context =
            arena_printf(r->arena, ", %s from line %zu", p->context, p->context_mark.line + 1);
    return error_set(r->err, -EBADMSG, "line %zu, column %zu: %s%s%s%s", p->problem_mark.line + 1,
                     p->problem_mark.column + 1, p->problem, context, find_hint(r),
                     find_odd_colon(r));
}

static int next_event(struct reader *r)
{
    yaml_event_delete(&r->event);
    return yaml_parser_parse(&r->parser, &r->event) ? 0 : explain_failure(r);
}

// ---- limits ----

static int check_depth(const struct reader *r, unsigned depth)
{
    if (depth < WIRE_DEPTH_MAX)
        return 0;
    return error_set(r->err, -EBADMSG, "line %u: it is nested more than %d levels deep", line_of(r),
                     WIRE_DEPTH_MAX);
}

// Counts one key or value. `text` may be NULL.
static int count_value(struct reader *r, const char *text)
{
    r->text_size += text != NULL ? strlen(text) : 0;
    if (++r->value_count > DOCUMENT_YAML_VALUES_MAX)
        return error_set(r->err, -EFBIG,
                         "line %u: it has more than %d keys and values, with all that its aliases "
                         "repeat. Split the file",
                         line_of(r), DOCUMENT_YAML_VALUES_MAX);
    if (r->text_size > DOCUMENT_YAML_TEXT_MAX)
        return error_set(r->err, -EFBIG,
                         "line %u: it has more than %d MiB of text, with all that its aliases "
                         "repeat. Split the file",
                         line_of(r), DOCUMENT_YAML_TEXT_MAX / MIB);
    return 0;
}

// Limits the size, and the number of %TAGs, each of which libyaml compares with all earlier tags.
static int check_text(const char *text, struct error *err)
{
    size_t size = strlen(text), count = 0;
    if (size > DOCUMENT_YAML_SIZE_MAX)
        return error_set(err, -EFBIG, "a YAML file may have at most %d MiB. Split it, or use JSON",
                         DOCUMENT_YAML_SIZE_MAX / MIB);
    for (size_t i = 0; i < size; i++)
        count += text[i] == '%' &&
                 (strncmp(text + i, "%TAG ", 5) == 0 || strncmp(text + i, "%TAG\t", 5) == 0);
    if (count > DIRECTIVES_MAX)
        return error_set(err, -EFBIG, "it has more than %d %%TAG directives, and needs none",
                         DIRECTIVES_MAX);
    return 0;
}

// ---- values ----

static int read_value(struct reader *r, unsigned depth, struct document_node **ret_node);

static int copy_value(struct reader *r, const struct json_tree *from, unsigned depth,
                      struct document_node **ret_node)
{
    int code = count_value(r, from->text);
    if (code == 0 && from->text == NULL)
        code = check_depth(r, depth);
    if (code < 0)
        return code;
    struct document_node *node =
        document_node_new(r->arena, from->type, from->text, document_node_of(from)->line);
    node->is_bare = document_node_of(from)->is_bare;
    node->is_key_loose = document_node_of(from)->is_key_loose;
    node->tag = document_node_of(from)->tag;
    JSON_TREE_FOREACH (from, one) {
        struct document_node *child = NULL;
        code = one->key != NULL ? count_value(r, one->key) : 0;
        if (code == 0)
            code = copy_value(r, one, depth + 1, &child);
        if (code < 0)
            return code;
        document_node_add(node, one->key, child);
    }
    *ret_node = node;
    return 0;
}

static int read_alias(struct reader *r, unsigned depth, struct document_node **ret_node)
{
    const char *name = (const char *)r->event.data.alias.anchor;
    const struct document_node *anchored = map_get(&r->anchors, name);
    if (anchored == NULL)
        return error_set(r->err, -EBADMSG,
                         "line %u: no complete value before *%.100s has the anchor &%.100s. Quote "
                         "a text that begins with *",
                         line_of(r), name, name);
    int code = copy_value(r, &anchored->tree, depth, ret_node);
    if (code == 0)
        (*ret_node)->line = line_of(r);
    return code;
}

// A value's field decides on its type, so only !!str has an effect. Other tags would be ignored.
static int check_tag(const struct reader *r, const yaml_char_t *tag)
{
    static const char *const known[] = {
        YAML_STR_TAG,  YAML_INT_TAG, YAML_FLOAT_TAG, YAML_BOOL_TAG,
        YAML_NULL_TAG, YAML_SEQ_TAG, YAML_MAP_TAG,   "tag:yaml.org,2002:merge"};
    for (size_t i = 0; i < ARRAY_COUNT(known); i++)
        if (tag == NULL || strcmp((const char *)tag, known[i]) == 0)
            return 0;
    return error_set(r->err, -EBADMSG,
                     "line %u: the tag '%.100s' is not supported. Quote a text that begins with !",
                     line_of(r), (const char *)tag);
}

// Returns the text behind the current event.
static const char *find_rest(struct reader *r)
{
    for (; r->cursor_index < r->event.end_mark.index && *r->cursor != '\0'; r->cursor_index++) {
        r->cursor++;
        while ((*r->cursor & 0xc0) == 0x80)
            r->cursor++;
    }
    return r->cursor;
}

// Returns whether YAML has taken all of a value, such as &x7Kq or #ff0000, for an anchor or a
// comment.
static bool is_swallowed(struct reader *r)
{
    const yaml_event_t *e = &r->event;
    if (e->data.scalar.length > 0 || e->data.scalar.style != YAML_PLAIN_SCALAR_STYLE)
        return false;
    if (e->data.scalar.anchor != NULL)
        return true;
    const char *rest = find_rest(r);
    size_t gap = strspn(rest, " \t");
    return gap > 0 && rest[gap] == '#' && strchr(" \t\r\n", rest[gap + 1]) == NULL;
}

static int read_scalar(struct reader *r, struct document_node *node)
{
    const char *text = (const char *)r->event.data.scalar.value;
    const char *tag = (const char *)r->event.data.scalar.tag;
    if (strlen(text) != r->event.data.scalar.length)
        return error_set(r->err, -EBADMSG, "line %u: a text has a NUL character", line_of(r));
    if (!r->is_compose && is_swallowed(r))
        return error_set(r->err, -EBADMSG,
                         "line %u: the value is missing. Quote a text that begins with & or #",
                         line_of(r));
    node->tree.type = JSON_TREE_TEXT;
    node->tree.text = arena_strdup(r->arena, text);
    node->is_bare = tag != NULL ? strcmp(tag, YAML_STR_TAG) != 0
                                : r->event.data.scalar.style == YAML_PLAIN_SCALAR_STYLE;
    return count_value(r, text);
}

static int read_items(struct reader *r, unsigned depth, struct document_node *list)
{
    list->tree.type = JSON_TREE_ARRAY;
    for (;;) {
        struct document_node *item = NULL;
        int code = next_event(r);
        if (code < 0 || r->event.type == YAML_SEQUENCE_END_EVENT)
            return code;
        code = read_value(r, depth + 1, &item);
        if (code < 0)
            return code;
        document_node_add(list, NULL, item);
    }
}

// ---- objects ----

struct members {
    struct document_node *object;
    struct map by_key;            // -> struct document_node
    struct document_node *merged; // the value of `<<`; NULL: none
    bool is_block;                // it has no braces
};

// Gives the object those members of `from` that it lacks.
static int merge(struct reader *r, struct members *m, const struct json_tree *from)
{
    if (from->type != JSON_TREE_OBJECT)
        return error_set(r->err, -EBADMSG,
                         "line %u: << takes the alias of an object, or a list of "
                         "those",
                         m->merged->line);
    JSON_TREE_FOREACH (from, one) {
        if (map_has(&m->by_key, one->key))
            continue;
        // `from` may have an anchor, so it keeps its members. Their depth was checked.
        struct document_node *copy = NULL;
        int code = copy_value(r, one, 0, &copy);
        if (code < 0)
            return code;
        map_put(&m->by_key, one->key, copy);
        document_node_add(m->object, one->key, copy);
    }
    return 0;
}

static int merge_all(struct reader *r, struct members *m)
{
    if (m->merged->tree.type != JSON_TREE_ARRAY)
        return merge(r, m, &m->merged->tree);
    int code = 0;
    JSON_TREE_FOREACH (&m->merged->tree, one)
        code = code == 0 ? merge(r, m, one) : code;
    return code;
}

static int read_member(struct reader *r, unsigned depth, struct members *m)
{
    struct document_node *key = NULL, *value = NULL;
    int code = read_value(r, depth + 1, &key);
    if (code != 0)
        return code;
    const char *name = key->tree.text;
    if (name == NULL)
        return error_set(r->err, -EBADMSG,
                         "line %u: a key must be a text. Quote a text that begins with { or [",
                         key->line);
    if (key->is_bare && utf8_measure_invisible(name) > 0) // YAML takes it for a letter
        return error_set(r->err, -EBADMSG,
                         "line %u is indented with a no-break space, or the like. Use plain spaces",
                         key->line);
    bool is_merge = key->is_bare && strcmp(name, "<<") == 0;
    const struct document_node *twin = is_merge ? m->merged : map_get(&m->by_key, name);
    if (twin != NULL)
        return error_set(r->err, -EBADMSG, "line %u: '%.100s' is given in line %u already",
                         key->line, name, twin->line);
    code = next_event(r);
    if (code == 0)
        code = read_value(r, depth + 1, &value);
    if (code != 0)
        return code;
    bool is_glued = !m->is_block && key->is_bare && strchr(name, ':') != NULL;
    if (is_glued && value->is_bare && value->tree.text[0] == '\0')
        return error_set(r->err, -EBADMSG,
                         "line %u: '%.100s' is a key without a value. Put a space behind the colon",
                         key->line, name);
    value->line = key->line;
    value->is_key_loose = key->is_bare && m->is_block;
    if (is_merge) {
        m->merged = value;
        return 0;
    }
    map_put(&m->by_key, name, value);
    // As in Compose's files, a key "x-..." at the top only holds anchors.
    if (depth > 0 || !text_starts_with(name, "x-"))
        document_node_add(m->object, name, value);
    return 0;
}

static int read_members(struct reader *r, unsigned depth, struct document_node *object)
{
    struct members m = {.object = object, .by_key = MAP_INIT};
    m.is_block = r->event.data.mapping_start.style == YAML_BLOCK_MAPPING_STYLE;
    object->tree.type = JSON_TREE_OBJECT;
    int code = next_event(r);
    while (code == 0 && r->event.type != YAML_MAPPING_END_EVENT) {
        code = read_member(r, depth, &m);
        if (code == 0)
            code = next_event(r);
    }
    if (code == 0 && m.merged != NULL)
        code = merge_all(r, &m);
    map_free(&m.by_key);
    return code;
}

// Reads the value that begins with the current event, up to its last event.
static int read_value(struct reader *r, unsigned depth, struct document_node **ret_node)
{
    const yaml_event_t *e = &r->event;
    yaml_event_type_t type = e->type;
    if (type == YAML_ALIAS_EVENT)
        return read_alias(r, depth, ret_node);
    const yaml_char_t *anchor = e->data.scalar.anchor, *tag = e->data.scalar.tag;
    if (type == YAML_SEQUENCE_START_EVENT) {
        anchor = e->data.sequence_start.anchor;
        tag = e->data.sequence_start.tag;
    } else if (type == YAML_MAPPING_START_EVENT) {
        anchor = e->data.mapping_start.anchor;
        tag = e->data.mapping_start.tag;
    } else {
        CHECK(type == YAML_SCALAR_EVENT);
    }
    const char *name = arena_strdup(r->arena, (const char *)anchor);
    struct document_node *node = document_node_new(r->arena, JSON_TREE_NULL, NULL, line_of(r));
    if (r->is_compose && text_is_equal((const char *)tag, "!reset"))
        node->tag = DOCUMENT_RESET;
    if (r->is_compose && text_is_equal((const char *)tag, "!override"))
        node->tag = DOCUMENT_OVERRIDE;
    int code = node->tag == DOCUMENT_UNTAGGED ? check_tag(r, tag) : 0;
    if (code == 0)
        code = type == YAML_SCALAR_EVENT ? read_scalar(r, node) : check_depth(r, depth);
    if (code == 0 && type != YAML_SCALAR_EVENT)
        code = count_value(r, NULL);
    if (code == 0 && type == YAML_SEQUENCE_START_EVENT)
        code = read_items(r, depth, node);
    if (code == 0 && type == YAML_MAPPING_START_EVENT)
        code = read_members(r, depth, node);
    if (code < 0)
        return code;
    if (name != NULL)
        map_put(&r->anchors, name, node);
    *ret_node = node;
    return 0;
}

// ---- the file ----

static bool is_empty_document(const struct document_node *root)
{
    return root->is_bare && root->tree.text[0] == '\0';
}

static int read_stream(struct reader *r, struct json_tree **ret_root)
{
    struct document_node *root = NULL;
    for (;;) {
        struct document_node *node = NULL;
        int code = next_event(r);
        if (code < 0)
            return code;
        if (r->event.type == YAML_STREAM_END_EVENT)
            break;
        if (r->event.type != YAML_DOCUMENT_START_EVENT)
            continue;
        unsigned line = line_of(r);
        code = next_event(r);
        if (code == 0)
            code = read_value(r, 0, &node);
        if (code != 0)
            return code;
        if (is_empty_document(node))
            continue;
        if (root != NULL && r->is_compose)
            return error_set(r->err, -EBADMSG,
                             "line %u: a second document begins. Put it into a file of its own, "
                             "and give that by --override",
                             line);
        if (root != NULL)
            return error_set(r->err, -EBADMSG,
                             "line %u: a second document begins. Put several apps into one list "
                             "or group, and each job into a file of its own",
                             line);
        root = node;
    }
    if (root == NULL)
        return error_set(r->err, -EBADMSG, "it is empty");
    if (root->tree.type == JSON_TREE_TEXT && !r->is_compose)
        return error_set(r->err, -EBADMSG,
                         "line %u: a definition has fields such as 'id: web', with a space behind "
                         "the colon%s",
                         root->line, find_odd_colon(r));
    *ret_root = &root->tree;
    return 0;
}

static int read_text(struct arena *arena, const char *text, bool is_compose,
                     struct json_tree **ret_root, struct error *err)
{
    struct reader r = {.arena = arena,
                       .text = text,
                       .cursor = text,
                       .anchors = MAP_INIT,
                       .is_compose = is_compose,
                       .err = err};
    int code = check_text(text, err);
    if (code < 0)
        return code;
    CHECK(yaml_parser_initialize(&r.parser));
    yaml_parser_set_input_string(&r.parser, (const unsigned char *)text, strlen(text));
    code = read_stream(&r, ret_root);
    yaml_event_delete(&r.event);
    yaml_parser_delete(&r.parser);
    map_free(&r.anchors);
    return code;
}

int document_read_yaml(struct arena *arena, const char *text, struct json_tree **ret_root,
                       struct error *err)
{
    return read_text(arena, text, false, ret_root, err);
}

int document_read_compose(struct arena *arena, const char *text, struct json_tree **ret_root,
                          struct error *err)
{
    return read_text(arena, text, true, ret_root, err);
}
