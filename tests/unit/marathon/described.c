// SPDX-License-Identifier: Apache-2.0

#include "described.h"

#include <string.h>

#include "base/check.h"
#include "base/map.h"
#include "base/mem.h"
#include "marathon/api/openapi.h"
#include "marathon/definition/doc.h"
#include "proto/marathon_job_answers.shape.h"

static struct arena *kept;
static const struct json_tree *description;
static struct map components; // by their references
static char fault[1000];

static void load(void)
{
    AUTO_BUF struct buf text = BUF_INIT;
    // The shell serves it, but a core writes it.
    static const struct operation troubles[] = {
        {"listTroubles", "GET", "/v1/troubles", "", ANSWER(troubles)}, {0}};
    static const struct route more[] = {
        {"/v1/troubles", .section = "service", .operations = troubles}, {0}};
    openapi_write(&(struct openapi_parts){.version = "0", .more = more}, &text);
    kept = arena_new(0, 0);
    description = doc_parse(kept, arena_strdup(kept, text.data));
    CHECK(description != NULL);
    JSON_TREE_FOREACH (json_tree_get(description, "components"), kind)
        JSON_TREE_FOREACH (kind, one)
            map_put(&components, arena_printf(kept, "#/components/%s/%s", kind->key, one->key),
                    one);
}

static const struct json_tree *resolve(const struct json_tree *node)
{
    if (json_tree_has(node, "allOf"))
        node = json_tree_get(node, "allOf")->first;
    if (json_tree_has(node, "$ref"))
        node = map_get(&components, json_tree_text(node, "$ref"));
    CHECK(node != NULL);
    return node;
}

// ---- values ----

static bool refuse(const char *what, const char *name)
{
    text_format(fault, sizeof(fault), "%s '%.200s'", what, name != NULL ? name : "");
    return false;
}

static bool has_type(const struct json_tree *value, const char *type)
{
    static const char *const names[] = {"null", "boolean", "number", "string", "array", "object"};
    if (strcmp(type, "integer") == 0)
        return value->type == JSON_TREE_NUMBER && strpbrk(value->text, ".eE") == NULL;
    return strcmp(type, names[value->type]) == 0;
}

static bool fits(const struct json_tree *schema, const struct json_tree *value, const char *key);

static bool fits_object(const struct json_tree *schema, const struct json_tree *value)
{
    const struct json_tree *properties = json_tree_get(schema, "properties");
    const struct json_tree *others = json_tree_get(schema, "additionalProperties");
    JSON_TREE_FOREACH (json_tree_get(schema, "required"), name)
        if (!json_tree_has(value, name->text))
            return refuse("it lacks the required member", name->text);
    if (properties->count == 0 && others->type != JSON_TREE_OBJECT)
        return true; // any object
    JSON_TREE_FOREACH (value, member) {
        const struct json_tree *own =
            others->type == JSON_TREE_OBJECT ? others : json_tree_get(properties, member->key);
        if (own->type == JSON_TREE_NULL)
            return refuse("proto/marathon_*answers.proto lacks its member", member->key);
        if (!fits(own, member, member->key))
            return false;
    }
    return true;
}

static bool is_listed(const struct json_tree *words, const char *text)
{
    JSON_TREE_FOREACH (words, word)
        if (strcmp(word->text, text) == 0)
            return true;
    return words->count == 0;
}

static bool fits(const struct json_tree *schema, const struct json_tree *value, const char *key)
{
    // In OpenAPI 3.0.3, `nullable` counts only beside a type.
    if (value->type == JSON_TREE_NULL)
        return (json_tree_is_true(schema, "nullable") && json_tree_has(schema, "type")) ||
               refuse("null is not described for", key);
    schema = resolve(schema);
    JSON_TREE_FOREACH (json_tree_get(schema, "oneOf"), form)
        if (has_type(value, json_tree_text(resolve(form), "type")))
            return fits(form, value, key);
    if (!has_type(value, json_tree_text(schema, "type")))
        return refuse("another type is described for", key);
    if (value->type == JSON_TREE_OBJECT)
        return fits_object(schema, value);
    if (value->type == JSON_TREE_TEXT && !is_listed(json_tree_get(schema, "enum"), value->text))
        return refuse("the description lacks the word", value->text);
    const struct json_tree *items = json_tree_get(schema, "items");
    JSON_TREE_FOREACH (value, item)
        if (!fits(items, item, key))
            return false;
    return true;
}

// ---- operations ----

// A placeholder stands for any text that is not empty.
static bool matches(const char *pattern, const char *path)
{
    for (; *pattern != '{'; pattern++, path++)
        if (*pattern != *path || *pattern == '\0')
            return *pattern == *path;
    pattern = strchr(pattern, '}') + 1;
    while (*path != '\0')
        if (matches(pattern, ++path))
            return true;
    return false;
}

static size_t count_fixed(const char *pattern)
{
    size_t count = 0;
    for (; *pattern != '\0'; pattern++, count++)
        if (*pattern == '{')
            pattern = strchr(pattern, '}');
    return count;
}

// The service ignores extra slashes.
static void put_plain_path(const char *path, struct buf *out)
{
    for (const struct route *one = marathon_routes; one->path != NULL; one++) {
        if (one->same_as == NULL || !text_starts_with(path, one->path))
            continue;
        buf_puts(out, one->same_as);
        path += strlen(one->path);
    }
    for (; *path != '\0'; path++)
        if (*path != '/' || strchr("/:", path[1]) == NULL)
            buf_putc(out, *path);
}

// The path with the most fixed letters counts.
static const struct json_tree *find_operation(const struct marathon_request *request)
{
    const struct json_tree *best = NULL;
    AUTO_BUF struct buf path = BUF_INIT;
    AUTO_FREE char *method = text_lower(mem_strdup(request->method));
    put_plain_path(request->path, &path);
    JSON_TREE_FOREACH (json_tree_get(description, "paths"), one) {
        if (path.size == 0 || !matches(one->key, path.data))
            continue;
        if (best == NULL || count_fixed(one->key) > count_fixed(best->key))
            best = one;
    }
    const char *key = strcmp(method, "head") == 0 ? "get" : method;
    return best != NULL && json_tree_has(best, key) ? json_tree_get(best, key) : NULL;
}

static bool is_described(const struct marathon_request *request,
                         const struct marathon_answer *answer, const struct json_tree *body)
{
    const struct json_tree *operation = find_operation(request);
    char status[8];
    text_format(status, sizeof(status), "%d", answer->status);
    if (operation == NULL)
        return answer->status >= 400 || refuse("api/routes.c lacks a row for", request->method);
    const struct json_tree *response = json_tree_get(json_tree_get(operation, "responses"), status);
    if (response->type == JSON_TREE_NULL)
        return refuse("its row in api/routes.c lacks the status", status);
    const struct json_tree *content = json_tree_get(resolve(response), "content");
    const char *type = answer->is_text ? "text/plain" : "application/json";
    if (answer->body.size == 0 && !answer->is_text)
        return content->count == 0 || refuse("it lacks the body of the status", status);
    if (!json_tree_has(content, type))
        return refuse("its row in api/routes.c lacks a body of the type", type);
    return answer->is_text || fits(json_tree_get(json_tree_get(content, type), "schema"), body, "");
}

const char *described_find_fault(const struct marathon_request *request,
                                 const struct marathon_answer *answer, const struct json_tree *body)
{
    static char text[2 * sizeof(fault)];
    if (description == NULL)
        load();
    if (is_described(request, answer, body))
        return NULL;
    text_format(text, sizeof(text), "The answer %d to %s %.300s is not as described: %s",
                answer->status, request->method, request->path, fault);
    return text;
}
