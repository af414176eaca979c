// SPDX-License-Identifier: Apache-2.0
//
// Checks the path and the query of a request that changes something, before its handler runs. An
// empty part of the path, or a parameter that is misspelt or misplaced, may have been meant to
// narrow the request, or to ask for a preview. So such a request is refused. Any other unknown
// parameter gets a warning, unless the request is destructive. Requests that only read may have any
// parameter, as in Marathon.

#include "marathon/api/rest_query.h"

#include <string.h>

#include "base/check.h"
#include "base/words.h"
#include "marathon/api/routes.h"
#include "marathon/apps/apps.h"
#include "marathon/volumes/reservation.h"
#include "proto/marathon_requests.shape.h"
#include "wire/parameters.h"

// Marathon's clients send these with all kinds of requests. None of them narrows one.
#define ANYWHERE "force partialUpdate embed _ _timestamp"

enum { PARAMETERS_MAX = 100 }; // each is compared with those before it

// Returns the request's verb, with a slash if an item follows it. "" stands for none.
static const char *find_verb(const struct rest_call *c)
{
    if (strstr(c->request->path, "::instances") != NULL)
        return "instances";
    return c->verb != NULL ? arena_printf(c->arena, "%s%s", c->verb, c->item != NULL ? "/" : "")
                           : "";
}

const char *rest_find_parameters(const struct rest_call *c)
{
    const struct route *route = routes_find(c->request->path);
    const char *below = c->request->path + strlen(route->path);
    for (const struct route_parameters *rule = route->parameters;
         rule != NULL && rule->names != NULL; rule++) {
        if (rule->below != NULL && !text_starts_with(below, rule->below))
            continue;
        if (rule->verb != NULL && strcmp(rule->verb, find_verb(c)) != 0)
            continue;
        if (rule->method == NULL || rest_is(c, rule->method))
            return rule->names;
    }
    return "";
}

const struct schema_field *rest_describe_parameter(struct arena *arena, const char *name)
{
    const struct schema_field *field = schema_list_fields(arena, &shape_change_query);
    while (field->rule != NULL && strcmp(field->rule->key, name) != 0)
        field++;
    CHECK(field->rule != NULL); // ChangeQuery lacks it
    return field;
}

// ---- the path ----

// Returns whether a longer path names less than this one does.
static bool has_narrower_paths(const char *path)
{
    const struct route *route = routes_find(path);
    return route->has_narrower_paths && path[strlen(route->path)] == '/';
}

// Whether the request deletes all apps, as `dcos marathon group remove --force /` and Marathon's
// tests do. A script's unset variable looks the same, so such a request must not destroy data.
static bool is_clearing(const struct rest_call *c)
{
    if (strcmp(c->request->path, "/v2/groups/") == 0)
        return rest_is_set(c, "force", false);
    return strcmp(c->request->path, "/v2/groups//") == 0;
}

static bool holds_data(const struct marathon *m)
{
    MAP_FOREACH (apps_all(m), entry) {
        const struct app *app = entry->value;
        if (!app->is_removed && reservation_holds_data(app))
            return true;
    }
    return false;
}

// Whether the path ends with a slash after an app, pod or job. No narrower request looks like that.
static bool ends_behind_object(const struct rest_call *c)
{
    const char *path = c->request->path;
    if (!text_ends_with(path, "/") || text_starts_with(path, "/v2/groups/"))
        return false;
    const char *id = strchr(path + strlen("/v2/"), '/') + 1;
    id += id[0] == '/'; // as in "/v2/apps//shop"
    if (strstr(id, "//") != NULL || strchr(id, ':') != NULL || c->verb != NULL)
        return false;
    return text_starts_with(path, "/v2/") || strchr(id, '/') == strrchr(id, '/');
}

// Returns why the path cannot be taken, or NULL.
static const char *check_path(const struct rest_call *c)
{
    const char *path = c->request->path;
    for (const char *part = path; (part = strchr(part, '/')) != NULL;) {
        size_t size = strcspn(++part, "/:");
        if (size > 0 && size <= 2 && strspn(part, ".") == size)
            return "has the part '.' or '..': write the id out";
    }
    if (c->is_group && !text_starts_with(path, "/v2/apps/"))
        return "ends with '*', which is only for reading apps";
    if (c->is_group && text_is_equal(c->verb, "restart"))
        return "has a '*', which is only for reading apps";
    if (!rest_is(c, "DELETE") || !has_narrower_paths(path) || !rest_has_empty_part(c))
        return NULL;
    if (ends_behind_object(c))
        return NULL;
    if (text_starts_with(path, "/v2/groups/") && holds_data(c->marathon))
        return "has an empty part, as from an unset variable. If you mean all that it names, with "
               "the data in any persistent volumes, leave the extra slash out";
    if (is_clearing(c))
        return NULL;
    return "has an empty part, as from an unset variable. If you mean all that it names, leave "
           "the extra slash out";
}

// ---- parameters ----

static bool is_boolean(const char *value)
{
    return text_is_equal_nocase(value, "true") || text_is_equal_nocase(value, "false");
}

static bool takes_any_text(const struct rest_call *c, const char *name)
{
    return !words_have(ANYWHERE, name) &&
           rest_describe_parameter(c->arena, name)->type->type != PROTOBUF_C_TYPE_BOOL;
}

// Whether any value but "true" may count as false, as in Marathon. It may where false does less.
static bool is_harmless_as_false(const struct rest_call *c, const char *name)
{
    if (strcmp(name, "force") == 0) // without it, a deployment is rolled back instead of stopped
        return !text_starts_with(c->request->path, "/v2/deployments");
    return words_have("scale wipe stopCurrentJobRuns", name);
}

// Returns why the value cannot be taken, or NULL.
static const char *check_value(struct rest_call *c, const char *name, const char *value)
{
    if (is_boolean(value) || takes_any_text(c, name))
        return NULL;
    if (strpbrk(value, "?;&=") != NULL)
        return "seems to hold another parameter: put '&' between parameters";
    if (words_have("embed _ _timestamp", name))
        return NULL;
    if (value[0] == '\0' && !words_have(PARAMETERS_OF_DEFINITIONS, name))
        return NULL; // a client's unset variable; the default holds
    if (!is_harmless_as_false(c, name))
        return "must be true or false";
    rest_warn(c, "'%s=%.100s' counts as false: only 'true' turns it on", name, value);
    return NULL;
}

static bool asks_for_nothing(const char *name, const char *value)
{
    if (words_have("plan dryRun", name))
        return text_is_equal_nocase(value, "false");
    return strcmp(name, "restart") == 0 && text_is_equal_nocase(value, "true");
}

// Whether a group's change deletes apps depends on its body, so guard_losses judges that.
static bool is_destructive(const struct rest_call *c)
{
    const char *path = c->request->path, *action = strstr(path, "/actions/");
    if (rest_is(c, "DELETE"))
        return !text_is_equal(c->verb, "delay");
    if (action != NULL && !text_starts_with(path, "/v2/"))
        return !words_have("hold release", action + strlen("/actions/"));
    // A PUT below /v1/queue may drop a limit.
    return text_starts_with(path, "/v2/tasks") || text_starts_with(path, "/v1/queue/");
}

static bool may_ignore(const struct rest_call *c, const char *name, const char *value)
{
    const char *selectors = c->verb != NULL ? "apps tasks instances" : "";
    if (text_starts_with(c->request->path, "/v1/runs/"))
        selectors = "index indices states";
    const char *known =
        arena_printf(c->arena, "%s force partialUpdate %s", rest_find_parameters(c), selectors);
    const char *text = value[0] != '\0' ? arena_printf(c->arena, "%s=%s", name, value) : name;
    return !is_destructive(c) && !parameter_resembles(text, known);
}

static const char *check_unknown(struct rest_call *c, const char *names, const char *name,
                                 const char *value)
{
    if (!may_ignore(c, name, value))
        return names[0] == '\0'
                   ? "is not for this request, which takes none"
                   : arena_printf(c->arena, "is not for this request, which takes: %s", names);
    AUTO_BUF struct buf shown = BUF_INIT;
    text_percent_encode(&shown, name);
    c->ignored = arena_printf(c->arena, "%.100s", shown.size > 0 ? shown.data : "");
    rest_warn(c, "an unknown parameter is ignored: %s", c->ignored);
    return NULL;
}

// Returns why the parameter cannot be taken, or NULL.
static const char *check_parameter(struct rest_call *c, const char *names, const char *name,
                                   const char *value)
{
    if (!words_have(names, name) && !words_have(ANYWHERE, name) && !asks_for_nothing(name, value))
        return check_unknown(c, names, name, value);
    if (strcmp(name, "embed") != 0 && !text_is_equal(rest_query(c, name), value))
        return "is given twice, with different values";
    return check_value(c, name, value);
}

static bool check_query(struct rest_call *c)
{
    const char *names = rest_find_parameters(c);
    const char *query = c->request->query != NULL ? c->request->query : "";
    char *rest = arena_strndup(c->arena, query, strcspn(query, "#"));
    size_t count = 0;
    for (char *one; (one = strsep(&rest, "&")) != NULL;) {
        AUTO_FREE char *name = NULL, *value = NULL;
        size_t size = strcspn(one, "=");
        const char *text = one + size + (one[size] == '='), *why;
        if (++count > PARAMETERS_MAX)
            why = "is one too many";
        else if (one[0] == '\0')
            continue;
        else if (text_percent_decode(one, size, true, &name) != 0 ||
                 text_percent_decode(text, strlen(text), true, &value) != 0)
            why = "has an invalid % escape";
        else
            why = check_parameter(c, names, name, value);
        if (why == NULL)
            continue;
        marathon_answer_error(c->answer, 400, "The parameter '%.200s' %s. Nothing was changed", one,
                              why);
        return false;
    }
    return true;
}

// ---- a body that no handler reads ----

static bool takes_no_body(const struct rest_call *c)
{
    const char *verb = find_verb(c);
    if (rest_is(c, "DELETE"))
        return strcmp(verb, "instances") != 0;
    return words_have("restart continue", verb);
}

// Whether the body has only ignorable members, such as the `force` of Marathon's web page.
static bool has_only_tags(const struct rest_call *c, const struct json_tree *body)
{
    if (body->count > PARAMETERS_MAX)
        return false;
    JSON_TREE_FOREACH (body, member)
        if (strcmp(member->key, "force") != 0 && !may_ignore(c, member->key, ""))
            return false;
    return true;
}

static bool says_nothing(const struct rest_call *c)
{
    const char *text = arena_strndup(c->arena, c->request->body, c->request->size);
    struct json_tree *json;
    if (text[strspn(text, " \t\r\n")] == '\0')
        return true;
    if (json_tree_read(c->arena, c->request->body, c->request->size, &json, NULL) < 0)
        return false;
    if (json->type == JSON_TREE_OBJECT)
        return has_only_tags(c, json);
    return json->type == JSON_TREE_NULL || (json->type == JSON_TREE_TEXT && json->text[0] == '\0');
}

bool rest_check_request(struct rest_call *c)
{
    if (rest_is_get(c) || rest_is(c, "OPTIONS"))
        return true;
    const char *why = check_path(c);
    if (why != NULL) {
        marathon_answer_error(c->answer, 400, "The path '%.300s' %s. Nothing was changed",
                              c->request->path, why);
        return false;
    }
    if (!check_query(c))
        return false;
    if (c->request->size == 0 || !takes_no_body(c) || says_nothing(c))
        return true;
    marathon_answer_error(c->answer, 400,
                          "This request takes no body: its parameters belong into the query. "
                          "Nothing was changed");
    return false;
}
