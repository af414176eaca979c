// SPDX-License-Identifier: Apache-2.0
//
// Marathon's REST API without HTTP: a request goes in, an answer comes out. This file finds the
// handler for a path. The handlers are in the rooms' rest_*.c files.

#include "marathon/routes.h"

#include "base/check.h"
#include "marathon/agents/blame.h"
#include "marathon/agents/nodes.h"
#include "marathon/apps/apps.h"
#include "marathon/jobs/jobs.h"
#include "marathon/recovery/loss.h"
#include "marathon/rest_query.h"
#include "marathon/runs/runs.h"
#include "marathon/stakes.h"
#include "marathon/state/asker.h"

// What members and viewers may ask.
enum access {
    FOR_ADMINS,  // nothing
    FOR_READERS, // they read; the handler shows only outlines of other users' work
    FOR_OWNERS,  // members change too; the handler checks whose work it is, and what it asks for
};

static const struct route {
    const char *path;
    void (*handler)(struct rest_call *c);
    // The verbs that may follow an id, with spaces around each. NULL: the handler parses the path.
    const char *verbs;
    enum access access;
} routes[] = {
    {"/v2/apps", rest_apps, " restart tasks versions ", FOR_OWNERS},
    {"/v2/pods", rest_pods, NULL, FOR_OWNERS},
    {"/v2/groups", rest_groups, " apps versions ", FOR_OWNERS},
    {"/v2/tasks", rest_tasks, " ", FOR_OWNERS},
    {"/v2/queue", rest_queue, " delay ", FOR_OWNERS},
    {"/v2/rests", rest_rests, NULL, FOR_READERS},
    {"/v2/loss", rest_loss, NULL, FOR_ADMINS},
    {"/v2/deployments", rest_deployments, " continue ", FOR_OWNERS},
    {"/v2/drains", rest_drains, NULL, FOR_READERS},
    {"/v2/eventSubscriptions", rest_subscribers, " ", FOR_ADMINS},
    {"/v1/jobs", rest_jobs, NULL, FOR_OWNERS},
    {"/v1/stakes", rest_stakes, NULL, FOR_READERS},
    {"/v1/runs", rest_runs, NULL, FOR_OWNERS},
    {"/v0/scheduled-jobs", rest_jobs, NULL, FOR_OWNERS},
    {"/v1/scheduled-jobs", rest_jobs, NULL, FOR_OWNERS},
    {"/v1/queue/nodes", rest_nodes, NULL, FOR_READERS},
    {"/v1/queue/shares", rest_shares, NULL, FOR_READERS},
    {"/v1/queue/users", rest_queue_users, NULL, FOR_READERS},
    {"/v1/queue/accounts", rest_accounts, NULL, FOR_READERS},
    {"/v1/queue/reservations", rest_bookings, NULL, FOR_READERS},
    {"/v1/queue", rest_job_queue, NULL, FOR_READERS},
    {"/v1/scheduler", rest_chronos, NULL, FOR_OWNERS},
    {"/scheduler", rest_chronos, NULL, FOR_OWNERS},
};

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

static bool is_below(const char *path, const struct route *route)
{
    size_t size = strlen(route->path);
    return strncmp(path, route->path, size) == 0 && strchr("/:", path[size]) != NULL;
}

const char *routes_find_parameters(struct arena *arena, const char *method, const char *path)
{
    const struct marathon_request request = {.method = method, .path = path};
    struct marathon_answer answer = {0};
    struct rest_call c = {.request = &request, .answer = &answer, .arena = arena};
    for (size_t i = 0; i < ARRAY_COUNT(routes); i++) {
        if (!is_below(path, &routes[i]))
            continue;
        CHECK(routes[i].verbs == NULL || split(&c, &routes[i]));
        return rest_find_parameters(&c);
    }
    return "";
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
        if (!is_below(request->path, &routes[i]))
            continue;
        if (!check_access(&c, &routes[i]))
            return;
        if ((routes[i].verbs == NULL || split(&c, &routes[i])) && rest_check_request(&c))
            routes[i].handler(&c);
        rest_add_warnings(&c);
        return;
    }
    rest_refuse_path(&c);
}
