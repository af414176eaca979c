// SPDX-License-Identifier: Apache-2.0

#include "marathon/state/rest.h"

#include <errno.h>
#include <stdarg.h>
#include <string.h>

#include "base/codes.h"
#include "marathon/definition/id.h"
#include "wire/json_repeats.h"

// ---- answers ----

void marathon_answer_free(struct marathon_answer *answer)
{
    buf_free(&answer->body);
    buf_free(&answer->changed);
    mem_free(answer->location);
    mem_free(answer->warning);
    mem_free(answer->warning_codes);
    mem_free(answer->secrets_owner);
    mem_free(answer->awaited);
    *answer = (struct marathon_answer){0};
}

void answer_name_changed(struct marathon_answer *answer, const char *id)
{
    enum { CHANGED_SIZE_MAX = 4096 };
    struct buf *ids = &answer->changed;
    if (ids->size >= CHANGED_SIZE_MAX)
        return;
    buf_printf(ids, "%s%s", ids->size > 0 ? " " : "", id);
    if (ids->size >= CHANGED_SIZE_MAX)
        buf_puts(ids, " ...");
}

void answer_open(struct marathon_answer *answer, int status, struct json_writer *w)
{
    answer->status = status;
    answer->code = CODE_OTHER;
    buf_clear(&answer->body);
    doc_begin(w, &answer->body);
}

void marathon_answer_error(struct marathon_answer *answer, int status, const char *format, ...)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    va_list args;
    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    answer_open(answer, status, &w);
    JSON_KEY_STRING(&w, "message", text.data);
    json_object_close(&w);
}

static void answer_problems(struct marathon_answer *answer, const struct problems *p)
{
    struct json_writer w;
    answer_open(answer, 422, &w);
    JSON_KEY_STRING(&w, "message", p->is_of_type ? "Invalid JSON" : "Object is not valid");
    DOC_KEY_TREE(&w, "details", p->details);
    json_object_close(&w);
}

void answer_invalid(struct marathon_answer *answer, const char *text)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct problems problems = {.arena = arena};
    problem_add(&problems, NULL, "%s", text);
    answer_problems(answer, &problems);
}

void rest_open(struct rest_call *c, struct json_writer *w)
{
    c->answer->status = 200;
    buf_clear(&c->answer->body);
    json_begin(w, &c->answer->body);
}

void rest_open_object(struct rest_call *c, struct json_writer *w)
{
    answer_open(c->answer, 200, w);
}

bool rest_refuse(struct rest_call *c, const struct problems *p)
{
    if (p->details != NULL)
        answer_problems(c->answer, p);
    return p->details != NULL;
}

bool rest_is(const struct rest_call *c, const char *method)
{
    return strcmp(c->request->method, method) == 0;
}

bool rest_is_get(const struct rest_call *c)
{
    return rest_is(c, "GET") || rest_is(c, "HEAD");
}

void rest_refuse_path(struct rest_call *c)
{
    marathon_answer_error(c->answer, 404, "There is nothing at '%s'", c->request->path);
    c->answer->code = CODE_NO_SUCH_PATH;
}

void rest_refuse_method(struct rest_call *c, const char *allowed)
{
    marathon_answer_error(c->answer, 405, "Method Not Allowed");
    c->answer->allow = allowed;
}

// ---- requests ----

const char *marathon_query_next(struct arena *arena, const char *query, const char *name,
                                size_t *at)
{
    while (query != NULL && query[*at] != '\0' && query[*at] != '#') {
        const char *one = query + *at;
        size_t size = strcspn(one, "&#"), key = strcspn(one, "=&#");
        AUTO_FREE char *found = NULL, *value = NULL;
        size_t begin = key + (one[key] == '=');
        *at += size + (one[size] == '&');
        if (text_percent_decode(one, key, true, &found) == 0 && strcmp(found, name) == 0 &&
            text_percent_decode(one + begin, size - begin, true, &value) == 0)
            return arena_strdup(arena, value);
    }
    return NULL;
}

const char *rest_query_next(const struct rest_call *c, const char *name, size_t *at)
{
    return marathon_query_next(c->arena, c->request->query, name, at);
}

const char *rest_query(const struct rest_call *c, const char *name)
{
    size_t at = 0;
    return rest_query_next(c, name, &at);
}

bool rest_is_set(const struct rest_call *c, const char *name, bool fallback)
{
    const char *value = rest_query(c, name);
    return value == NULL || value[0] == '\0' ? fallback : text_is_equal_nocase(value, "true");
}

bool rest_is_preview(const struct rest_call *c)
{
    return rest_is_set(c, "dryRun", false) || rest_is_set(c, "plan", false);
}

bool rest_has_empty_part(const struct rest_call *c)
{
    const char *rest = c->request->path; // as in "/v2/apps/ID"
    for (int i = 0; i < 2 && rest[0] == '/'; i++)
        rest += 1 + strcspn(rest + 1, "/");
    if (strcmp(rest, "//") == 0) // the root's id, or two empty parts
        return true;
    rest += text_starts_with(rest, "//");
    return strstr(rest, "//") != NULL || text_ends_with(rest, "/");
}

bool rest_read_id(struct rest_call *c, const char *path)
{
    struct error err;
    int r = id_resolve(c->arena, "/", path, &c->id, &err);
    if (r < 0) {
        marathon_answer_error(c->answer, 404, "There is nothing at '%s': each part %s",
                              c->request->path, err.text);
        c->answer->code = CODE_INVALID_ID;
    }
    return r == 0;
}

// Finds an escaped NUL in JSON. It would cut a C string short.
static bool has_nul(const char *text, size_t size)
{
    static const char nul[] = "\\u0000";
    for (const char *at = text; (at = memmem(at, size - (size_t)(at - text), nul, 6)) != NULL;
         at++) {
        size_t slashes = 0; // an odd number before it escapes its backslash
        while (at - slashes > text && at[-1 - (ptrdiff_t)slashes] == '\\')
            slashes++;
        if (slashes % 2 == 0)
            return true;
    }
    return false;
}

static bool has_word(const struct json_tree *value, const char *word, const char *digit)
{
    return value->text != NULL &&
           (text_is_equal_nocase(value->text, word) || strcmp(value->text, digit) == 0);
}

// Returns what a member of a body seems to ask for, which only the query can; or NULL.
static const char *find_misplaced(const struct rest_call *c, const struct json_tree *member)
{
    static const char *const previews[] = {"plan", "dryRun", "dry_run", "dry-run"};
    for (size_t i = 0; i < ARRAY_COUNT(previews); i++)
        if (text_is_equal_nocase(member->key, previews[i]) && has_word(member, "true", "1"))
            return "asks for no preview: apps, pods and groups take ?plan=true";
    if (rest_is(c, "POST") || !text_starts_with(c->request->path, "/v2/"))
        return NULL;
    if (strcmp(member->key, "restart") == 0 && has_word(member, "false", "0"))
        return "prevents no restart: apps, pods and groups take ?restart=false";
    return NULL;
}

static bool is_list_of_definitions(const struct json_tree *member)
{
    return member->type == JSON_TREE_ARRAY &&
           (strcmp(member->key, "apps") == 0 || strcmp(member->key, "pods") == 0 ||
            strcmp(member->key, "groups") == 0);
}

// Looks at a body, and at the definitions in it. Returns false after it has answered 400.
static bool check_body(struct rest_call *c, const struct json_tree *body)
{
    JSON_TREE_FOREACH (body, one) {
        bool is_member = body->type == JSON_TREE_OBJECT;
        const char *why = is_member ? find_misplaced(c, one) : NULL;
        if (why != NULL) {
            marathon_answer_error(c->answer, 400, "'%s' in the body %s. Nothing was changed",
                                  one->key, why);
            return false;
        }
        if ((!is_member || is_list_of_definitions(one)) && !check_body(c, one))
            return false;
    }
    return true;
}

struct json_tree *rest_body(struct rest_call *c)
{
    struct json_tree *json = NULL;
    struct error err = {0};
    int r = c->request->size == 0
                ? error_set(&err, -EBADMSG, "No content to map due to end-of-input")
            : has_nul(c->request->body, c->request->size)
                ? error_set(&err, -EBADMSG, "A text has a NUL character in it")
                : json_tree_read(c->arena, c->request->body, c->request->size, &json, &err);
    if (r == 0 && json->type == JSON_TREE_OBJECT)
        json_tree_remove(json, "$schema"); // it is for editors
    if (r == 0 && json_check_repeats(c->request->body, c->request->size, &err) < 0)
        rest_warn(c, "The body's %s. Only one of the values counts", err.text);
    if (r == 0)
        return check_body(c, json) ? json : NULL;
    struct json_writer w;
    answer_open(c->answer, 400, &w);
    JSON_KEY_STRING(&w, "message", "Invalid JSON");
    JSON_KEY_STRING(&w, "details", err.text);
    json_object_close(&w);
    return NULL;
}

// ---- warnings ----

enum { WARNINGS_MAX = 100 };     // in one answer
enum { HEADER_SIZE_MAX = 1000 }; // proxies refuse long headers

__attribute__((format(printf, 3, 0))) static void add_warning(struct rest_call *c, enum code code,
                                                              const char *format, va_list args)
{
    AUTO_BUF struct buf text = BUF_INIT;
    if (c->warnings == NULL)
        c->warnings = doc_list(c->arena);
    if (c->warnings->count == WARNINGS_MAX)
        return;
    buf_vprintf(&text, format, args);
    c->warning_codes = c->warnings->count == 0
                           ? code_name(code)
                           : arena_printf(c->arena, "%s,%s", c->warning_codes, code_name(code));
    json_tree_add(c->warnings, doc_text(c->arena, arena_strdup(c->arena, text.data)));
}

void rest_warn(struct rest_call *c, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    add_warning(c, CODE_OTHER, format, args);
    va_end(args);
}

void rest_warn_of(struct rest_call *c, unsigned code, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    add_warning(c, (enum code)code, format, args);
    va_end(args);
}

// Returns the warnings as one quoted string of printable ASCII.
static char *make_header(const struct json_tree *warnings)
{
    AUTO_BUF struct buf text = BUF_INIT;
    JSON_TREE_FOREACH (warnings, one)
        buf_printf(&text, "%s%s", text.size > 0 ? "; " : "", one->text);
    for (size_t i = 0; i < text.size; i++)
        if (text.data[i] < ' ' || text.data[i] > '~' || strchr("\"\\", text.data[i]) != NULL)
            text.data[i] = '?';
    return mem_printf("299 - \"%.*s%s\"", HEADER_SIZE_MAX, text.data,
                      text.size > HEADER_SIZE_MAX ? "..." : "");
}

void rest_add_warnings(struct rest_call *c)
{
    struct buf *body = &c->answer->body;
    if (c->warnings != NULL)
        c->answer->warning = make_header(c->warnings);
    c->answer->warning_codes = mem_strdup(c->warning_codes);
    // The Python client fails on an app with a member that it does not know.
    bool is_app = rest_is(c, "POST") && text_starts_with(c->request->path, "/v2/apps");
    if (c->warnings == NULL || c->answer->status >= 300 || body->size <= 2 ||
        body->data[body->size - 1] != '}' || (is_app && c->request->is_from_python))
        return;
    AUTO_FREE char *list = doc_print(c->warnings);
    body->size--;
    buf_printf(body, ",\"warnings\":%s}", list);
}

// `mesos` finds the line in its file by the form "ID: WORDS: PATH (HINT)".
void warn_of_unknown(struct rest_call *c, const char *id, const struct json_tree *unknown)
{
    for (const struct json_tree *one = WIRE_GET(unknown, first); one != NULL; one = one->next)
        if (one->text != NULL)
            rest_warn_of(c, CODE_UNKNOWN_FIELD, "%.300s: an unknown field is ignored: %s", id,
                         one->text);
}
