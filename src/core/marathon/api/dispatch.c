// SPDX-License-Identifier: Apache-2.0
//
// Marathon's REST API without HTTP: a request goes in, an answer comes out. This file takes a
// request to the handler of its route. The handlers are in each directory's rest_*.c files.

#include "marathon/api/dispatch.h"

#include "base/check.h"
#include "marathon/api/rest_query.h"
#include "marathon/api/routes.h"
#include "marathon/apps/apps.h"
#include "marathon/batch/queue/order.h"
#include "marathon/definition/times.h"
#include "marathon/state/asker.h"

static bool check_access(struct rest_call *c, const struct route *route)
{
    if (c->request->rights != MARATHON_MEMBER && c->request->rights != MARATHON_VIEWER)
        return true;
    if (route->access == FOR_ADMINS)
        return asker_refuse(c, "use %s", route->path);
    if (rest_is_get(c))
        return true;
    if (!asker_is_member(c))
        return asker_refuse(c, "change anything");
    return route->access == FOR_OWNERS || asker_refuse(c, "change %s", route->path);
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

// A change with If-Match needs the present version of what its path names. Returns false after it
// has answered.
static bool check_version(struct rest_call *c, const struct route *route)
{
    const char *wanted = c->request->if_match, *tail = c->request->path + strlen(route->path);
    char text[TIME_TEXT_SIZE];
    if (wanted == NULL || rest_is_get(c) || (!route->has_versions && strcmp(wanted, "*") == 0))
        return true;
    if (c->id == NULL && !rest_read_id(c, arena_strndup(c->arena, tail, strcspn(tail, ":"))))
        return false;
    int64_t version = route->has_versions ? apps_find_version(c->marathon, c->id) : 0;
    if (version != 0 &&
        (strcmp(wanted, "*") == 0 || strstr(wanted, marathon_time(version, text)) != NULL))
        return true;
    marathon_answer_error(c->answer, 412,
                          "The path names no app, pod or group with the version of If-Match. Read "
                          "it again. Nothing was changed");
    return false;
}

const char *dispatch_find_parameters(struct arena *arena, const char *method, const char *path)
{
    const struct marathon_request request = {.method = method, .path = path};
    struct marathon_answer answer = {0};
    struct rest_call c = {.request = &request, .answer = &answer, .arena = arena};
    const struct route *route = routes_find(path);
    if (route == NULL) // it is the shell's
        return "";
    CHECK(route->verbs == NULL || split(&c, route));
    return rest_find_parameters(&c);
}

void marathon_request(struct marathon *m, const struct marathon_request *request,
                      struct marathon_answer *answer, struct instant now)
{
    CHECK(m->magic == MARATHON_MAGIC);
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct rest_call c = {.marathon = m, .request = request, .answer = answer, .arena = arena};
    m->now = now;
    *answer = (struct marathon_answer){0};
    const struct route *route = routes_find(request->path);
    if (route == NULL) {
        rest_refuse_path(&c);
        return;
    }
    if (!check_access(&c, route))
        return;
    // A member's first app, too, must meet the limits of her groups.
    if (request->user != NULL && !rest_is_get(&c) && !groups_await_user(&c, request->user))
        return;
    if ((route->verbs == NULL || split(&c, route)) && rest_check_request(&c) &&
        check_version(&c, route))
        route->handler(&c);
    rest_add_warnings(&c);
}
