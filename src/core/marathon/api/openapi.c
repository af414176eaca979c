// SPDX-License-Identifier: Apache-2.0

#include "marathon/api/openapi.h"

#include "base/check.h"
#include "base/codes.h"
#include "base/mem.h"
#include "base/words.h"
#include "marathon/api/dispatch.h"
#include "marathon/api/rest_query.h"
#include "marathon/api/schema.h"
#include "marathon/definition/doc.h"
#include "proto/marathon_answers.shape.h"
#include "proto/marathon_requests.shape.h"

#define ID_PATTERN "^/?[a-z0-9][a-z0-9./-]*$"

static const struct placeholder {
    const char *name, *note, *pattern, *example;
} placeholders[] = {
    {"appId", "An app's id. Its slashes may be written as %2F.", ID_PATTERN, "shop/web"},
    {"podId", "A pod's id. Its slashes may be written as %2F.", ID_PATTERN, "shop/pod"},
    {"groupId", "A group's id. Its slashes may be written as %2F.", ID_PATTERN, "shop"},
    {"stackId", "A stack's id. Its slashes may be written as %2F.", ID_PATTERN, "shop"},
    {"release", "A release's number.", "^[0-9]+$", "1"},
    {"service", "The last part of a service's id.", NULL, "web"},
    {"version", "A version, which is a time.", NULL, "2026-01-31T10:30:00.000Z"},
    {"taskId", "The id of a task, or of its instance.", NULL, "shop_web.instance-1._app.1"},
    {"instanceId", "The id of an instance.", NULL, "shop_pod.instance-1"},
    {"deploymentId", "The id of a deployment.", NULL, "5ed4c0c5-9ff8-4a6f-a0cd-f57f59a34b43"},
    {"agentId", "The whole id of an agent.", NULL, "5ed4c0c5-S0"},
    {"volume", "A volume's name, or the id of a copy.", NULL, "pgdata"},
    {"requestId", "The id of a request to the package backup.", NULL, "1769855400000-1"},
    {"hostName", "A host name of the ingress.", NULL, "shop.example.com"},
    {"owner", "A user's name, or project:NAME.", NULL, "ann"},
    {"jobId", "A job's id.", NULL, "report"},
    {"runId", "The id of a job's run.", NULL, "20260131103000Ab3dE"},
    {"scheduleId", "The id of a job's schedule.", NULL, "nightly"},
    {"run", "A job's number, or an array task: 17 or 17_3.", "^[0-9]+(_[0-9]+)?$", "1"},
    {"user", "A user's name. * stands for all who have no settings.", NULL, "ann"},
    {"name", "Its name.", NULL, "physics"},
    {"schema", "app, pod, group, job, run or chronos.", NULL, "app"},
};

#define ERRORS_OF_ALL "400 401 403 404 502 503"
#define ERRORS_OF_BODIES "413"

static const struct error_kind {
    const char *status, *name, *note;
} error_kinds[] = {
    {"400", "BadRequest", "The request is malformed, or has a parameter that it cannot have."},
    {"401", "Unauthorized", "The login is missing or wrong. The answer is plain text."},
    {"403", "Forbidden", "The user may not do this, or too many deployments run."},
    {"404", "NotFound", "Nothing has this path."},
    {"405", "MethodNotAllowed", "The path is that of another operation, by a part of an id."},
    {"409", "Conflict", "The present state forbids it."},
    {"413", "TooLarge", "The body is too large."},
    {"422", "Invalid", "A value is not valid."},
    {"429", "TooMany", "A limit is reached."},
    {"502", "NoLeader", "This service stands by, and cannot reach a leader."},
    {"503", "Unavailable",
     "mesos-marathon cannot answer now. The message tells the fate of a change."},
};

struct description {
    struct schemas schemas;
    struct arena *arena;
    struct json_writer w;
};

// An operation with its section.
struct listed {
    const struct operation *operation;
    const char *section;
    struct listed *next; // at the same path
};

// ---- parameters ----

// `at` points to a brace.
static const struct placeholder *find_placeholder(const char *at)
{
    size_t size = strcspn(at + 1, "}"), i = 0;
    while (strlen(placeholders[i].name) != size || strncmp(placeholders[i].name, at + 1, size) != 0)
        CHECK(++i < ARRAY_COUNT(placeholders));
    return &placeholders[i];
}

static void put_placeholder(const struct placeholder *one, struct json_writer *w)
{
    json_object_open(w);
    JSON_KEY_STRING(w, "name", one->name);
    JSON_KEY_STRING(w, "in", "path");
    JSON_KEY_BOOL(w, "required", true);
    JSON_KEY_STRING(w, "description", one->note);
    JSON_KEY_STRING(w, "example", one->example);
    DOC_OPEN_OBJECT(w, "schema");
    JSON_KEY_STRING(w, "type", "string");
    DOC_KEY_OPTIONAL(w, "pattern", one->pattern);
    json_object_close(w);
    json_object_close(w);
}

static void put_parameter(struct description *d, const struct schema_field *field)
{
    struct schema_field parameter = *field;
    parameter.is_parameter = true;
    json_object_open(&d->w);
    JSON_KEY_STRING(&d->w, "name", field->rule->key);
    JSON_KEY_STRING(&d->w, "in", "query");
    if (field->type->label == PROTOBUF_C_LABEL_REQUIRED)
        JSON_KEY_BOOL(&d->w, "required", true);
    DOC_KEY_OPTIONAL(&d->w, "description", field->rule->note);
    JSON_KEY(&d->w, "schema");
    schemas_put_field(&d->schemas, &parameter, &d->w);
    json_object_close(&d->w);
}

// Returns the names of a change's parameters, between spaces.
static char *find_names(struct arena *arena, const struct operation *operation)
{
    AUTO_BUF struct buf path = BUF_INIT;
    for (const char *at = operation->path; *at != '\0'; at++) {
        buf_putc(&path, *at == '{' ? 'x' : *at);
        if (*at == '{')
            at = strchr(at, '}');
    }
    const char *own = dispatch_find_parameters(arena, operation->method, path.data);
    return arena_printf(arena, "%s %s %s", operation->obeys != NULL ? operation->obeys : "", own,
                        words_have(own, "plan") ? "embed" : "");
}

static void put_parameters_of_change(struct description *d, const struct operation *operation)
{
    for (char *rest = find_names(d->arena, operation), *name;
         (name = strsep(&rest, " ")) != NULL;) {
        if (name[0] == '\0' || (operation->ignores != NULL && words_have(operation->ignores, name)))
            continue;
        put_parameter(d, rest_describe_parameter(d->arena, name));
    }
}

static void put_parameters(struct description *d, const struct operation *operation)
{
    DOC_OPEN_ARRAY(&d->w, "parameters");
    for (const char *at = operation->path; (at = strchr(at, '{')) != NULL; at++)
        put_placeholder(find_placeholder(at), &d->w);
    if (strcmp(operation->method, "GET") != 0)
        put_parameters_of_change(d, operation);
    if (operation->query != NULL)
        for (const struct schema_field *one = schema_list_fields(d->arena, operation->query);
             one->rule != NULL; one++)
            put_parameter(d, one);
    json_array_close(&d->w);
}

// ---- bodies ----

static void put_content(struct description *d, const struct shape *shape, const char *type,
                        const char *example)
{
    struct json_writer *w = &d->w;
    if (shape == NULL && type == NULL)
        return;
    DOC_OPEN_OBJECT(w, "content");
    if (shape != NULL) {
        DOC_OPEN_OBJECT(w, "application/json");
        JSON_KEY(w, "schema");
        schemas_put_reference(&d->schemas, shape, w);
        if (example != NULL)
            DOC_KEY_RAW(w, "example", example);
        json_object_close(w);
    }
    if (type != NULL) {
        json_key(w, type);
        json_object_open(w);
        DOC_OPEN_OBJECT(w, "schema");
        JSON_KEY_STRING(w, "type", "string");
        if (!text_starts_with(type, "text/"))
            JSON_KEY_STRING(w, "format", "binary");
        json_object_close(w);
        json_object_close(w);
    }
    json_object_close(w);
}

static void put_header(const char *name, const char *note, struct json_writer *w)
{
    json_key(w, name);
    json_object_open(w);
    JSON_KEY_STRING(w, "description", note);
    DOC_KEY_RAW(w, "schema", "{\"type\":\"string\"}");
    json_object_close(w);
}

static const char *name_status(int status)
{
    switch (status) {
    case 201:
        return "It is created.";
    case 202:
        return "It has begun.";
    case 204:
        return "It is done.";
    case 307:
        return "The header Location names the leader.";
    default:
        return "The answer.";
    }
}

static void put_answer(struct description *d, const struct operation *operation,
                       const struct operation_answer *answer)
{
    struct json_writer *w = &d->w;
    json_key(w, arena_printf(d->arena, "%d", answer->status));
    json_object_open(w);
    JSON_KEY_STRING(w, "description", name_status(answer->status));
    if (strcmp(operation->method, "GET") != 0) {
        DOC_OPEN_OBJECT(w, "headers");
        put_header("Warning", "What was ignored, or may not be meant.", w);
        put_header(CODE_WARNINGS_HEADER,
                   "A code for each warning, with commas between: unknown_field, takes_apps, "
                   "health_checks_fail, volume_away, loses_data or other.",
                   w);
        if (operation->obeys != NULL && words_have(operation->obeys, "force"))
            put_header("Marathon-Deployment-Id", "The deployment, if one has started.", w);
        json_object_close(w);
    }
    put_content(d, answer->shape, answer->type, NULL);
    json_object_close(w);
}

static bool has_error(const struct operation *operation, const char *status)
{
    if (operation->errors != NULL && words_have(operation->errors, status))
        return true;
    if (operation->body != NULL && words_have(ERRORS_OF_BODIES, status))
        return true;
    if (strchr(operation->path, '{') != NULL && strcmp(status, "405") == 0)
        return true;
    return words_have(ERRORS_OF_ALL, status);
}

static void put_answers(struct description *d, const struct operation *operation)
{
    struct json_writer *w = &d->w;
    DOC_OPEN_OBJECT(w, "responses");
    for (size_t i = 0; i < ARRAY_COUNT(operation->answers); i++)
        if (operation->answers[i].status != 0)
            put_answer(d, operation, &operation->answers[i]);
    for (size_t i = 0; i < ARRAY_COUNT(error_kinds); i++) {
        if (!has_error(operation, error_kinds[i].status))
            continue;
        json_key(w, error_kinds[i].status);
        json_object_open(w);
        JSON_KEY_STRING(w, "$ref",
                        arena_printf(d->arena, "#/components/responses/%s", error_kinds[i].name));
        json_object_close(w);
    }
    json_object_close(w);
}

// ---- operations ----

static void put_operation(struct description *d, const struct listed *listed)
{
    const struct operation *operation = listed->operation;
    struct json_writer *w = &d->w;
    json_key(w, text_lower(arena_strdup(d->arena, operation->method)));
    json_object_open(w);
    JSON_KEY_STRING(w, "operationId", operation->name);
    DOC_OPEN_ARRAY(w, "tags");
    json_string(w, listed->section);
    json_array_close(w);
    JSON_KEY_STRING(w, "summary", operation->summary);
    put_parameters(d, operation);
    if (operation->body != NULL) {
        DOC_OPEN_OBJECT(w, "requestBody");
        JSON_KEY_BOOL(w, "required", !operation->may_lack_body);
        put_content(d, operation->body, NULL, operation->example);
        json_object_close(w);
    }
    put_answers(d, operation);
    json_object_close(w);
}

static void add_messages(struct schemas *all, const struct operation *operation)
{
    if (operation->body != NULL)
        schemas_add(all, operation->body, SCHEMA_IN_REQUEST);
    if (operation->body != NULL && strchr(operation->path, '{') != NULL)
        schemas_add(all, operation->body, SCHEMA_IN_PATH);
    for (size_t i = 0; i < ARRAY_COUNT(operation->answers); i++)
        if (operation->answers[i].shape != NULL)
            schemas_add(all, operation->answers[i].shape, SCHEMA_IN_ANSWER);
}

// `paths` maps a path to its first struct listed.
static void add_operations(struct description *d, const struct route *route, struct map *paths)
{
    for (const struct operation *row = route->operations; row != NULL && row->name != NULL; row++) {
        const char *section = row->section != NULL ? row->section : route->section;
        struct listed *listed = arena_alloc(d->arena, sizeof(*listed));
        struct listed *last = map_get(paths, row->path);
        *listed = (struct listed){.operation = row, .section = section};
        while (last != NULL && last->next != NULL)
            last = last->next;
        if (last != NULL)
            last->next = listed;
        else
            map_put(paths, row->path, listed);
        add_messages(&d->schemas, row);
    }
}

static void put_paths(struct description *d, const struct map *paths)
{
    DOC_OPEN_OBJECT(&d->w, "paths");
    MAP_FOREACH (paths, entry) {
        json_key(&d->w, entry->key);
        json_object_open(&d->w);
        for (const struct listed *one = entry->value; one != NULL; one = one->next)
            put_operation(d, one);
        json_object_close(&d->w);
    }
    json_object_close(&d->w);
}

// ---- the document ----

static void put_aliases(const struct route *routes, struct buf *text)
{
    for (const struct route *route = routes; route != NULL && route->path != NULL; route++)
        if (route->same_as != NULL)
            buf_printf(text, " %s is the same as %s.", route->path, route->same_as);
}

static void put_info(const struct openapi_parts *parts, struct json_writer *w)
{
    AUTO_BUF struct buf text = BUF_INIT;
    buf_puts(&text, "The API of mesos-marathon, which runs apps, pods, cron jobs and batch jobs. "
                    "Later releases may add members to answers. In a secure cluster, answers have "
                    "only the outlines of other users' work.");
    put_aliases(marathon_routes, &text);
    put_aliases(parts->more, &text);
    if (parts->left_out != NULL)
        buf_printf(&text, " %s", parts->left_out);
    DOC_OPEN_OBJECT(w, "info");
    JSON_KEY_STRING(w, "title", "Meseta");
    JSON_KEY_STRING(w, "version", parts->version);
    JSON_KEY_STRING(w, "description", text.data);
    json_object_close(w);
}

// Describes the errors. Some may be plain text, since the HTTP server and the login refuse first.
static void put_errors(struct description *d)
{
    DOC_OPEN_OBJECT(&d->w, "responses");
    for (size_t i = 0; i < ARRAY_COUNT(error_kinds); i++) {
        const struct error_kind *kind = &error_kinds[i];
        bool may_be_text = words_have("400 401 403 404 405 413 503", kind->status);
        json_key(&d->w, kind->name);
        json_object_open(&d->w);
        JSON_KEY_STRING(&d->w, "description", kind->note);
        DOC_OPEN_OBJECT(&d->w, "headers");
        put_header(CODE_HEADER,
                   "What the refusal is about, such as no_such_path, invalid_id or needs_restart. "
                   "Take a missing or unknown code for other.",
                   &d->w);
        json_object_close(&d->w);
        put_content(d, strcmp(kind->status, "401") != 0 ? &shape_error : NULL,
                    may_be_text ? "text/plain" : NULL, NULL);
        json_object_close(&d->w);
    }
    json_object_close(&d->w);
}

static void put_components(struct description *d)
{
    DOC_OPEN_OBJECT(&d->w, "components");
    DOC_KEY_RAW(&d->w, "securitySchemes",
                "{\"password\":{\"type\":\"http\",\"scheme\":\"basic\"}}");
    put_errors(d);
    JSON_KEY(&d->w, "schemas");
    schemas_put(&d->schemas, &d->w);
    json_object_close(&d->w);
}

void openapi_write(const struct openapi_parts *parts, struct buf *out)
{
    static const struct shape *const outlined[] = {&shape_app, &shape_pod, &shape_job};
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct description d = {.schemas = {.dialect = SCHEMA_OPENAPI, .arena = arena}, .arena = arena};
    struct map paths = MAP_INIT;
    for (const struct route *route = marathon_routes; route->path != NULL; route++)
        add_operations(&d, route, &paths);
    for (const struct route *route = parts->more; route != NULL && route->path != NULL; route++)
        add_operations(&d, route, &paths);
    schemas_add(&d.schemas, &shape_error, SCHEMA_IN_ANSWER);
    for (size_t i = 0; i < ARRAY_COUNT(outlined); i++)
        schemas_add(&d.schemas, outlined[i], SCHEMA_IN_OUTLINE);
    doc_begin(&d.w, out);
    JSON_KEY_STRING(&d.w, "openapi", "3.0.3");
    put_info(parts, &d.w);
    DOC_KEY_RAW(&d.w, "security", "[{},{\"password\":[]}]");
    put_paths(&d, &paths);
    put_components(&d);
    json_object_close(&d.w);
    map_free(&paths);
    map_free(&d.schemas.by_name);
}
