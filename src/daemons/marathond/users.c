// SPDX-License-Identifier: Apache-2.0
//
// Which users may change something. With --http_writers, all others may only read. They get no
// shell, and none of the answers that may hold a secret which no definition shows. Those of
// --http_submitters may also submit runs. They get all files of their own runs, and none of
// other runs. Of a forgotten run they get the logs, if the sandbox is theirs.

#include <string.h>

#include "base/text.h"
#include "base/words.h"
#include "marathond/internal.h"

bool users_is_writer(const void *server, const char *name)
{
    const char *list = ((const struct marathon_server *)server)->flags->http_writers;
    return list == NULL || words_have_between(list, LIST_SEPARATORS, name);
}

bool users_may_write(const struct marathon_server *server, const struct http_request *r)
{
    const char *name = api_principal(r)->name;
    // A request without a user has passed the gate by other means.
    return name == NULL || users_is_writer(server, name);
}

static bool is_submitter(const struct marathon_server *server, const char *name)
{
    const char *list = server->flags->http_submitters;
    return list != NULL &&
           (strcmp(list, "*") == 0 || words_have_between(list, LIST_SEPARATORS, name));
}

// The core checks what such a user submits, and whose runs they change.
static bool may_submit(const struct marathon_server *server, struct http_request *r)
{
    return strcmp(api_route_of(r)->path, "/v1/runs") == 0 &&
           is_submitter(server, api_principal(r)->name);
}

// Returns what a reader must not do here, or NULL.
static const char *find_forbidden(struct http_request *r)
{
    const struct api_route *route = api_route_of(r);
    const char *method = http_method(r);
    if (!api_is_get(r) && strcmp(method, "HEAD") != 0 && strcmp(method, "OPTIONS") != 0)
        return "change anything";
    if (route->handler == callbacks_serve)
        return "see the subscribers, whose URLs may hold passwords";
    if (route->handler == http_send_backup)
        return "take a backup, which holds secrets";
    return NULL;
}

// Returns whether a submitter asks for a run's sandbox. The run's user is NULL once it is
// forgotten.
static bool asks_for_run(const struct marathon_server *server, struct http_request *r,
                         const char *path, const char **ret_user, const char **ret_login)
{
    const char *framework_id, *task_id;
    return is_submitter(server, api_principal(r)->name) &&
           api_files_owner(http_arena(r), path, &framework_id, &task_id) &&
           marathon_find_submitter(server->core, task_id, ret_user, ret_login);
}

const char *users_required_owner(const struct marathon_server *server, struct http_request *r,
                                 const char *path)
{
    const char *user, *login;
    if (users_may_write(server, r) || !asks_for_run(server, r, path, &user, &login))
        return NULL;
    return user == NULL ? api_principal(r)->name : NULL;
}

// Returns what a reader must not do at this path in a sandbox, or NULL.
static const char *find_forbidden_file(const struct marathon_server *server, struct http_request *r,
                                       const char *path)
{
    const char *name = api_principal(r)->name, *user, *login;
    if (asks_for_run(server, r, path, &user, &login) && user != NULL) {
        if (!text_is_equal(user, name) && !text_is_equal(login, name))
            return "see the files of another user's job";
        // A writer may have given secrets to a job that runs as this user.
        if (text_is_equal(user, login))
            return NULL;
    }
    if (text_ends_with(http_path(r), "/files/browse") || text_ends_with(path, "/stdout") ||
        text_ends_with(path, "/stderr"))
        return NULL;
    return "read other files than stdout and stderr, because sandboxes hold secrets";
}

// Responds with 403 and returns false, unless `what` is NULL.
static bool pass(struct marathon_server *server, struct http_request *r, const char *what)
{
    if (what != NULL)
        http_respond_error(server, r, 403,
                           arena_printf(http_arena(r),
                                        "The user '%s' may only read, and may not %s. See "
                                        "--http_writers",
                                        api_principal(r)->name, what));
    return what == NULL;
}

bool users_check(void *ctx, struct http_request *r)
{
    struct marathon_server *server = ctx;
    return users_may_write(server, r) || may_submit(server, r) ||
           pass(server, r, find_forbidden(r));
}

bool users_check_file(struct marathon_server *server, struct http_request *r, const char *path)
{
    return users_may_write(server, r) || pass(server, r, find_forbidden_file(server, r, path));
}
