// SPDX-License-Identifier: Apache-2.0

#include "api/file_volumes.h"

#include <string.h>

#include "api/gate.h"
#include "api/router.h"
#include "model/volume_path.h"

bool api_volumes_may_exec(const struct api_router *router, const struct http_request *r,
                          const char *user)
{
    const enum action as_user = ACTION_LAUNCH_NESTED_CONTAINER_SESSION;
    const enum action under_parent = ACTION_LAUNCH_NESTED_CONTAINER_SESSION_UNDER_PARENT;
    const struct acls *acls = api_router_acls(router);
    bool needs_login = api_router_is_closed(router, API_REALM_READWRITE) || acls_has_roster(acls);
    const char *name = needs_login ? api_principal(r)->name : NULL;
    if ((needs_login && name == NULL) || api_router_is_disabled(router, "/api/v1"))
        return false;
    if (user == NULL)
        return acls_allow_all(acls, name, as_user) && acls_allow_all(acls, name, under_parent);
    return acls_allow(acls, name, as_user, user, NULL) &&
           acls_allow(acls, name, under_parent, user, NULL);
}

bool api_volumes_may_read(const struct api_volumes *volumes, const struct api_router *router,
                          const struct http_request *r)
{
    if (!volumes->is_shown || !volumes->allows_exec || http_query(r, API_NO_VOLUMES) != NULL)
        return false;
    enum rank rank = acls_find_standing(api_router_acls(router), api_principal(r)->name).rank;
    return (rank != RANK_MEMBER || volumes->allows_member_exec) &&
           api_volumes_may_exec(router, r, volumes->user);
}

const char *api_volumes_find(const struct api_volumes *volumes, const char *sandbox,
                             const char *path, unsigned depth, struct arena *arena,
                             const char **ret_rest)
{
    // An earlier container of the same executor id may have been another user's.
    if (volumes == NULL || strcmp(strrchr(sandbox, '/') + 1, volumes->container_id) != 0)
        return NULL;
    char *inner = volume_path_clean(arena, path);
    for (unsigned i = 0; i < depth; i++)
        (void)strsep(&inner, "/");
    const char *source = NULL;
    size_t longest = 0; // a volume may be mounted in another
    for (size_t i = 0; inner != NULL && i < volumes->count; i++) {
        const char *target = volume_path_clean(arena, volumes->items[i].target);
        const char *rest = volume_path_below(inner, target);
        if (rest == NULL || strlen(target) <= longest)
            continue;
        longest = strlen(target);
        source = volumes->items[i].source;
        *ret_rest = rest;
    }
    return source;
}
