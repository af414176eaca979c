// SPDX-License-Identifier: Apache-2.0
//
// Which routes the ranks of a secure cluster may use (docs/admin/users.md), by the rows in http.c.
// A route without a row is for admins. Logins of files have no rank; users.c limits those.

#include <string.h>

#include "marathond/internal.h"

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
        return RANK_VIEWER; // the core checks the rights of its routes
    const struct route *row = http_routes;
    while (row->path != NULL && strcmp(row->path, route->path) != 0)
        row++;
    if (row->path == NULL || row->access == FOR_ADMINS)
        return RANK_ADMIN;
    if (reads || row->access == FOR_VIEWERS)
        return RANK_VIEWER;
    return row->access == FOR_OWNERS ? RANK_MEMBER : RANK_ADMIN;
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
