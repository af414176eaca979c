// SPDX-License-Identifier: Apache-2.0
//
// Which routes the ranks of a secure cluster may use (docs/admin/users.md). A route without a row
// is for admins. Logins of files have no rank; users.c limits those.

#include <string.h>

#include "marathond/internal.h"

static const struct rule {
    const char *path;
    enum rank reads, changes; // the least rank for GET and HEAD, and for other methods
} rules[] = {
    {"/", RANK_VIEWER, RANK_ADMIN},
    {"/assets", RANK_VIEWER, RANK_ADMIN},
    {"/ui", RANK_VIEWER, RANK_ADMIN},
    {"/page", RANK_VIEWER, RANK_ADMIN},
    {"/help", RANK_VIEWER, RANK_ADMIN},
    {"/v1/openapi.json", RANK_VIEWER, RANK_ADMIN},
    {"/v1/schemas", RANK_VIEWER, RANK_ADMIN},
    {"/ping", RANK_VIEWER, RANK_VIEWER},
    {"/metrics", RANK_VIEWER, RANK_ADMIN},
    {"/metrics/prometheus", RANK_VIEWER, RANK_ADMIN},
    {"/mesos_dns/v1/hosts", RANK_VIEWER, RANK_ADMIN},
    {"/v1/troubles", RANK_VIEWER, RANK_ADMIN}, // a member gets only a part
    {"/members", RANK_VIEWER, RANK_ADMIN},
    {"/leader", RANK_VIEWER, RANK_ADMIN},
    {"/v2/leader", RANK_VIEWER, RANK_ADMIN},
    {"/v2/info", RANK_VIEWER, RANK_ADMIN},
    {"/v2/plugins", RANK_VIEWER, RANK_ADMIN},
    {"/v2/events", RANK_VIEWER, RANK_ADMIN}, // events.c sends outlines
    // The service asks in the client's name there, so master and agent check whose task it is.
    {"/agent", RANK_VIEWER, RANK_ADMIN},
    {"/shell", RANK_ADMIN, RANK_MEMBER},
};

struct standing ranks_find(const struct marathon_server *server, const char *principal)
{
    return roster_find_standing(api_router_roster(server->router), principal);
}

bool ranks_is_limited(const struct marathon_server *server, const char *principal)
{
    enum rank rank = ranks_find(server, principal).rank;
    return rank != RANK_UNLISTED && rank != RANK_ADMIN;
}

void ranks_describe(const struct marathon_server *server, const struct http_request *r,
                    struct marathon_request *request)
{
    struct standing standing = ranks_find(server, api_principal(r)->name);
    request->login = api_principal(r)->name;
    request->user = standing.user;
    if (standing.rank == RANK_UNLISTED)
        request->rights = users_may_write(server, r) ? MARATHON_ADMIN : MARATHON_NO_WRITER;
    else if (standing.rank == RANK_ADMIN)
        request->rights = MARATHON_ADMIN;
    else
        request->rights = standing.rank == RANK_MEMBER ? MARATHON_MEMBER : MARATHON_VIEWER;
}

static enum rank find_least(const struct http_request *r)
{
    const struct api_route *route = api_route_of(r);
    bool reads = api_is_get(r) || strcmp(http_method(r), "HEAD") == 0;
    if (route->action == ACTION_ANYBODY)
        return RANK_NONE; // its handler asks for a key or a token
    if (route->handler == http_serve)
        return RANK_VIEWER; // the core has its own table
    for (size_t i = 0; i < ARRAY_COUNT(rules); i++)
        if (strcmp(rules[i].path, route->path) == 0)
            return reads ? rules[i].reads : rules[i].changes;
    return RANK_ADMIN;
}

bool ranks_check(struct marathon_server *server, struct http_request *r)
{
    const char *name = api_principal(r)->name;
    enum rank rank = ranks_find(server, name).rank;
    if (rank == RANK_UNLISTED)
        return users_check(server, r);
    if (rank >= find_least(r))
        return true;
    const char *text =
        rank < RANK_VIEWER
            ? arena_printf(http_arena(r),
                           "'%s' has no role at this service. An admin gives a person one with "
                           "`mesos user add`",
                           name)
            : arena_printf(http_arena(r), "The %s '%s' may not use %s %s. An admin may",
                           rank == RANK_MEMBER ? "member" : "viewer", name, http_method(r),
                           api_route_of(r)->path);
    http_respond_error(server, r, 403, text);
    return false;
}
