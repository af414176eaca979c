// SPDX-License-Identifier: Apache-2.0
//
// The dashboard: `/` and `/assets/...`, from what was built in or from --webui_dir.

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "dashboard/assets.h"
#include "dashboard/internal.h"

#define HEADERS                                                                                    \
    {"Cache-Control", "no-cache"}, {"X-Content-Type-Options", "nosniff"},                          \
        {"Referrer-Policy", "no-referrer"}

static bool has_parent_step(const char *path)
{
    for (const char *at = strstr(path, "/.."); at != NULL; at = strstr(at + 1, "/.."))
        if (at[3] == '\0' || at[3] == '/')
            return true;
    return false;
}

// Serves a file from --webui_dir. It gets no content security policy, since Mesos' own page
// evaluates text and loads scripts from agents.
static void respond_file(struct http_request *r, const char *directory, const char *path)
{
    AUTO_FREE char *name = mem_printf("%s%s", directory, path);
    AUTO_CLOSE int fd = has_parent_step(path) ? -1 : open(name, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    static const struct http_header headers[] = {HEADERS};
    struct stat stat;
    if (fd < 0 || fstat(fd, &stat) < 0 || !S_ISREG(stat.st_mode)) {
        // Libraries and documents are not in web/, so fall back to the built-in ones.
        if (text_starts_with(path, "/assets/vendor/") || text_starts_with(path, "/assets/docs/"))
            asset_respond(r, path);
        else
            http_respond_text(r, 404, "Not Found");
        return;
    }
    http_respond_file(r, 200, asset_type(path), TAKE_FD(fd), 0, (uint64_t)stat.st_size, headers,
                      ARRAY_COUNT(headers));
}

static void respond(struct master_server *server, struct http_request *r, const char *path)
{
    if (!api_require_method(r, "GET,HEAD"))
        return;
    if (server->webui_dir != NULL)
        respond_file(r, server->webui_dir, path);
    else
        asset_respond(r, path);
}

static void asset(void *ctx, struct http_request *r)
{
    const char *path = http_path(r);
    if (text_starts_with(path, "/master/"))
        path += strlen("/master");
    respond(ctx, r, path);
}

// Mesos' own page has files under /app, next to /assets.
static void app(void *ctx, struct http_request *r)
{
    const struct master_server *server = ctx;
    if (server->webui_dir == NULL)
        http_respond_text(r, 404, "Not Found");
    else
        asset(ctx, r);
}

static void front(void *ctx, struct http_request *r)
{
    const char *path = http_path(r);
    if (strcmp(path, "/") != 0 && strcmp(path, "") != 0 && strcmp(path, "/index.html") != 0 &&
        strcmp(path, "/master") != 0 && strcmp(path, "/master/") != 0) {
        http_respond_text(r, 404, "Not Found");
        return;
    }
    if (master_require_leader(ctx, r))
        respond(ctx, r, "/index.html");
}

static const struct api_route routes[] = {
    {"/", ACTION_ANYBODY, NULL, front, "The dashboard."},
    {"/index.html", ACTION_ANYBODY, NULL, front, "The dashboard."},
    {"/assets", ACTION_ANYBODY, NULL, asset, "Parts of the dashboard."},
    {"/app", ACTION_ANYBODY, NULL, app, "Parts of a page from --webui_dir."},
    {0},
};

void dashboard_add_files(struct master_server *server)
{
    api_router_add(server->router, routes, server);
}
