// SPDX-License-Identifier: Apache-2.0
//
// Marathon's REST API without HTTP: a request goes in, an answer comes out. This file has the
// routes and the shared helpers. The rest_*.c files have the handlers.

#include <errno.h>
#include <stdarg.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"
#include "marathon/definition/id.h"
#include "marathon/internal.h"
#include "marathon/state/rest.h"

// ---- answers ----

void marathon_answer_free(struct marathon_answer *answer)
{
    buf_free(&answer->body);
    mem_free(answer->location);
    mem_free(answer->warning);
    *answer = (struct marathon_answer){0};
}

void answer_open(struct marathon_answer *answer, int status, struct json_writer *w)
{
    answer->status = status;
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

struct json_tree *rest_body(struct rest_call *c)
{
    struct json_tree *json = NULL;
    struct error err = {0};
    int r = c->request->size == 0
                ? error_set(&err, -EBADMSG, "No content to map due to end-of-input")
            : has_nul(c->request->body, c->request->size)
                ? error_set(&err, -EBADMSG, "A text has a NUL character in it")
                : json_tree_read(c->arena, c->request->body, c->request->size, &json, &err);
    if (r == 0)
        return rest_check_body(c, json) ? json : NULL;
    struct json_writer w;
    answer_open(c->answer, 400, &w);
    JSON_KEY_STRING(&w, "message", "Invalid JSON");
    JSON_KEY_STRING(&w, "details", err.text);
    json_object_close(&w);
    return NULL;
}

struct app *rest_find_app(struct rest_call *c, const char *id)
{
    struct app *app = app_find(c->marathon, id);
    if (app != NULL && !app->spec.is_pod)
        return app;
    marathon_answer_error(c->answer, 404, "App '%s' does not exist", id);
    return NULL;
}

void rest_show_version(struct rest_call *c, const struct app *app)
{
    int64_t version;
    struct json_writer w;
    const struct json_tree *stored = marathon_parse_time(c->item, &version) == 0
                                         ? app_read_version(app, version, c->arena)
                                         : NULL;
    if (stored == NULL) {
        marathon_answer_error(c->answer, 404, "%s '%s' does not exist in version %s",
                              app->spec.is_pod ? "Pod" : "App", app->id, c->item);
        return;
    }
    rest_open(c, &w);
    show_stored(stored, c->arena, &w);
}

unsigned rest_embedded(const struct rest_call *c)
{
    static const struct {
        const char *name;
        unsigned what;
    } parts[] = {
        {"tasks", SHOW_TASKS},
        {"readiness", SHOW_READINESS},
        {"lastTaskFailure", SHOW_FAILURE},
        {"failures", SHOW_FAILURE},
        {"earlierTaskFailures", SHOW_EARLIER},
        {"taskStats", SHOW_STATS},
    };
    unsigned what = 0;
    size_t at = 0;
    for (const char *one; (one = rest_query_next(c, "embed", &at)) != NULL;) {
        static const char *const prefixes[] = {"group.apps.", "apps.", "app."};
        for (size_t i = 0; i < ARRAY_COUNT(prefixes); i++)
            if (text_starts_with(one, prefixes[i])) {
                one += strlen(prefixes[i]);
                break;
            }
        for (size_t i = 0; i < ARRAY_COUNT(parts); i++)
            if (strcmp(parts[i].name, one) == 0)
                what |= parts[i].what;
    }
    return what;
}

// ---- changes ----

// Makes a change that restores the app's definition of version `time`, with today's number.
static bool read_old_version(struct rest_call *c, const struct app *app, const char *time,
                             struct change *ret_change)
{
    int64_t version;
    if (marathon_parse_time(time, &version) < 0) {
        marathon_answer_error(c->answer, 422, "'%s' is not a valid version", time);
        return false;
    }
    const struct app_version *kept = app != NULL ? app_version_find(app, version) : NULL;
    ret_change->definition = app_parse(WIRE_GET(kept, text), c->arena);
    if (app == NULL || ret_change->definition == NULL) {
        marathon_answer_error(c->answer, 404, "App '%s' does not exist in version %s",
                              ret_change->id, time);
        return false;
    }
    plan_set_number(ret_change->definition, app->spec.instances, c->arena);
    return true;
}

static bool is_version_only(const struct json_tree *given)
{
    JSON_TREE_FOREACH (given, one)
        if (strcmp(one->key, "version") != 0 && strcmp(one->key, "id") != 0 &&
            one->type != JSON_TREE_NULL)
            return false;
    return json_tree_get(given, "version")->type == JSON_TREE_TEXT;
}

static bool is_number_only(const struct json_tree *given)
{
    return json_tree_has(given, "instances") && given->count == 1U + json_tree_has(given, "id");
}

// Makes a change that sets the number of `valid`. The rest stays exactly as it is, even if today's
// defaults would differ.
static struct change scale_to(const struct app *app, const Marathon__App *valid,
                              struct arena *arena)
{
    struct change change = {.id = arena_strdup(arena, app->id),
                            .definition = definition_copy(arena, app->definition),
                            .is_scaling = true};
    change.definition->instances = valid->instances;
    return change;
}

bool rest_read_app(struct rest_call *c, struct rest_update *update, struct change *ret_change)
{
    struct marathon *m = c->marathon;
    struct problems problems = {.arena = c->arena};
    struct error err;
    const char *id = update->id;
    const char *text = json_tree_text(update->given, "id");
    if (id == NULL && text[0] != '\0' && id_resolve(c->arena, update->base, text, &id, &err) < 0)
        id = NULL; // definition_read reports it
    const struct app *app = id != NULL ? app_find(m, id) : NULL;
    if (app != NULL && app->spec.is_daemon && update->is_partial && update->given->count == 1 &&
        json_tree_get(update->given, "instances")->type == JSON_TREE_NUMBER) {
        marathon_answer_error(
            c->answer, 422, "App '%s' runs once on every agent: there is no number to be set", id);
        return false;
    }
    *ret_change = (struct change){.id = id};
    if (app != NULL && app->spec.is_pod) {
        answer_invalid(c->answer, "Applications and Pods may not share the same id");
        return false;
    }
    if (id != NULL && is_version_only(update->given))
        return read_old_version(c, app, json_tree_text(update->given, "version"), ret_change);
    struct definition_order order = {
        .base = update->base,
        .id = update->id,
        .former = app != NULL && update->is_partial ? app->definition : NULL,
    };
    bool is_scaling = order.former != NULL && is_number_only(update->given);
    const struct json_tree *container = json_tree_get(update->given, "container");
    bool has_mappings =
        json_tree_get(container, "portMappings")->count > 0 ||
        json_tree_get(json_tree_get(container, "docker"), "portMappings")->count > 0;
    struct definition_rules rules = m->rules;
    if (order.former != NULL && !json_tree_has(update->given, "role"))
        rules.enforcing = NULL; // an existing app keeps its role
    ret_change->definition =
        definition_read(&problems, &rules, update->given, &order, update->place);
    warn_of_unknown(c, id != NULL ? id : "app", problems.unknown);
    if (rest_refuse(c, &problems))
        return false;
    ret_change->id = ret_change->definition->id;
    ret_change->dependencies = json_tree_get(update->given, "dependencies");
    ret_change->unknown = problems.unknown;
    ret_change->is_copy = json_tree_has(update->given, "version");
    ret_change->is_written = !ret_change->is_copy;
    if (definition_mode(ret_change->definition) == NETWORK_HOST && has_mappings)
        rest_warn(c, "%s: 'portMappings' are dropped, because the app is in the host's network",
                  ret_change->id);
    if (is_scaling)
        *ret_change = scale_to(app, ret_change->definition, c->arena);
    return true;
}

bool rest_change(struct rest_call *c, struct change *changes, size_t count,
                 const struct map *groups)
{
    struct change_set set = {
        .arena = c->arena,
        .changes = changes,
        .count = count,
        .groups = groups,
        .is_forced = rest_is_set(c, "force", false),
        .keeps_tasks = !rest_is_set(c, "restart", true),
        .is_dry = rest_is_preview(c),
    };
    if (!marathon_change(c->marathon, &set, c->answer))
        return false;
    for (size_t i = 0; i < count; i++) {
        struct app *app = app_find(c->marathon, changes[i].id);
        if (app == NULL || changes[i].definition == NULL)
            continue;
        event_api_post(c->marathon, c->request, app);
        warnings_keep_unknown(app, &changes[i]);
        warn_of_app(c, app);
    }
    event_group_change(c->marathon);
    return true;
}

// ---- routes ----

static const struct route {
    const char *path;
    void (*handler)(struct rest_call *c);
    // The verbs that may follow an id, with spaces around each. NULL: the handler parses the path.
    const char *verbs;
} routes[] = {
    {"/v2/apps", rest_apps, " restart tasks versions "},
    {"/v2/pods", rest_pods, NULL},
    {"/v2/groups", rest_groups, " apps versions "},
    {"/v2/tasks", rest_tasks, " "},
    {"/v2/queue", rest_queue, " delay "},
    {"/v2/deployments", rest_deployments, " continue "},
    {"/v2/eventSubscriptions", rest_subscribers, " "},
    {"/v1/jobs", rest_jobs, NULL},
    {"/v1/runs", rest_runs, NULL},
    {"/v0/scheduled-jobs", rest_jobs, NULL},
    {"/v1/scheduled-jobs", rest_jobs, NULL},
    {"/v1/queue", rest_job_queue, NULL},
    {"/v1/scheduler", rest_chronos, NULL},
    {"/scheduler", rest_chronos, NULL},
};

bool rest_read_id(struct rest_call *c, const char *path)
{
    struct error err;
    int r = id_resolve(c->arena, "/", path, &c->id, &err);
    if (r < 0)
        marathon_answer_error(c->answer, 404, "There is nothing at '%s': each part %s",
                              c->request->path, err.text);
    return r == 0;
}

static bool is_verb(const struct route *route, const char *text)
{
    size_t size = strlen(text);
    const char *found = size > 0 ? strstr(route->verbs, text) : NULL;
    return found != NULL && found > route->verbs && found[-1] == ' ' && found[size] == ' ';
}

static char *cut_last(char *path)
{
    size_t size = strlen(path);
    while (size > 0 && path[size - 1] == '/')
        path[--size] = '\0';
    char *slash = strrchr(path, '/');
    return slash != NULL ? slash + 1 : path;
}

// Splits "/shop/web/versions/T" into an id, a verb and an item.
static bool split(struct rest_call *c, const struct route *route)
{
    char *path = arena_strdup(c->arena, c->request->path + strlen(route->path));
    char *last = cut_last(path);
    if (is_verb(route, last)) {
        c->verb = last;
        last[-1] = '\0';
    } else if (last > path + 1) {
        char *before = arena_strndup(c->arena, path, (size_t)(last - path) - 1);
        char *verb = cut_last(before);
        if (is_verb(route, verb) && strcmp(verb, "restart") != 0 && strcmp(verb, "delay") != 0) {
            c->item = last;
            c->verb = verb;
            verb[-1] = '\0';
            path = before;
        }
    }
    size_t size = strlen(path);
    if (size >= 2 && strcmp(path + size - 2, "/*") == 0) { // all apps of a group
        path[size - 1] = '\0';
        c->is_group = true;
    }
    return rest_read_id(c, path);
}

void marathon_request(struct marathon *m, const struct marathon_request *request,
                      struct marathon_answer *answer, struct instant now)
{
    CHECK(m->magic == MARATHON_MAGIC);
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct rest_call c = {.marathon = m, .request = request, .answer = answer, .arena = arena};
    m->now = now;
    *answer = (struct marathon_answer){0};
    for (size_t i = 0; i < ARRAY_COUNT(routes); i++) {
        size_t size = strlen(routes[i].path);
        if (strncmp(request->path, routes[i].path, size) != 0 ||
            strchr("/:", request->path[size]) == NULL)
            continue;
        if ((routes[i].verbs == NULL || split(&c, &routes[i])) && rest_check_request(&c))
            routes[i].handler(&c);
        warnings_add_to_answer(&c);
        return;
    }
    rest_refuse_path(&c);
}
