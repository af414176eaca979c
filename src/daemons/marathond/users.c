// SPDX-License-Identifier: Apache-2.0
//
// Which users may change something. With --http_writers, all others may only read. They get no
// shell, and none of the answers that may hold a secret which no definition shows. Those of
// --http_submitters may also submit runs.

#include <string.h>

#include "base/text.h"
#include "marathond/internal.h"

static bool is_listed(const char *list, const char *name)
{
    for (const char *at = list; *at != '\0'; at += strspn(at, LIST_SEPARATORS)) {
        size_t size = strcspn(at, LIST_SEPARATORS);
        if (size > 0 && size == strlen(name) && strncmp(at, name, size) == 0)
            return true;
        at += size;
    }
    return false;
}

bool users_may_write(const struct marathon_server *server, const struct http_request *r)
{
    const char *list = server->flags->http_writers, *name = api_principal(r)->name;
    // A request without a user has passed the gate by other means.
    return list == NULL || name == NULL || is_listed(list, name);
}

// The core checks what such a user submits, and whose runs they change.
static bool may_submit(const struct marathon_server *server, struct http_request *r)
{
    const char *list = server->flags->http_submitters;
    return list != NULL && strcmp(api_route_of(r)->path, "/v1/runs") == 0 &&
           (strcmp(list, "*") == 0 || is_listed(list, api_principal(r)->name));
}

// Returns what a reader must not do here, or NULL.
static const char *find_forbidden(struct http_request *r)
{
    const struct api_route *route = api_route_of(r);
    const char *method = http_method(r), *file = http_query(r, "path");
    if (!api_is_get(r) && strcmp(method, "HEAD") != 0 && strcmp(method, "OPTIONS") != 0)
        return "change anything";
    if (route->handler == callbacks_serve)
        return "see the subscribers, whose URLs may hold passwords";
    if (route->handler == http_send_backup)
        return "take a backup, which holds secrets";
    if (route->handler == sandbox_look && file != NULL &&
        !text_ends_with(http_path(r), "/files/browse") && !text_ends_with(file, "/stdout") &&
        !text_ends_with(file, "/stderr"))
        return "read other files than stdout and stderr, because sandboxes hold secrets";
    return NULL;
}

bool users_check(void *ctx, struct http_request *r)
{
    struct marathon_server *server = ctx;
    const char *what =
        users_may_write(server, r) || may_submit(server, r) ? NULL : find_forbidden(r);
    if (what != NULL)
        http_respond_error(server, r, 403,
                           arena_printf(http_arena(r),
                                        "The user '%s' may only read, and may not %s. See "
                                        "--http_writers",
                                        api_principal(r)->name, what));
    return what == NULL;
}
