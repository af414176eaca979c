// SPDX-License-Identifier: Apache-2.0
//
// The dashboard: `/` and `/assets/...`, from what was built in or from --webui_dir.
// The manual: `/docs/...`, from the installation that this program belongs to.

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "dashboard/assets.h"
#include "dashboard/internal.h"

// Relative to the directory of the program, in a build directory as in an installation.
#define MANUAL_DIRECTORY "/../share/doc/meseta/html"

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

// A thread opens a file of --webui_dir or of the manual, since its disk may hang.
struct opening {
    struct env_work work;
    struct http_request *request;
    const char *path; // the request's
    char *name;
    size_t folder_size; // of the served directory, at the start of `name`
    int fd;             // -1: it is not a regular file
    uint64_t size;
    bool lacks_folder; // as when the flag names the page of a Mesos that is not installed
};

static void open_on_thread(struct env_work *work)
{
    struct opening *o = CONTAINER_OF(work, struct opening, work);
    AUTO_CLOSE int fd = open(o->name, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    struct stat stat;
    AUTO_FREE char *folder = mem_strndup(o->name, o->folder_size);
    o->lacks_folder = fd < 0 && access(folder, F_OK) < 0 && errno == ENOENT;
    if (fd < 0 || fstat(fd, &stat) < 0 || !S_ISREG(stat.st_mode))
        return;
    o->fd = TAKE_FD(fd);
    o->size = (uint64_t)stat.st_size;
}

static void opening_free(struct env_work *work)
{
    struct opening *o = CONTAINER_OF(work, struct opening, work);
    fd_close_at(&o->fd);
    mem_free(o->name);
    mem_free(o);
}

// The file gets no content security policy, since Mesos' own page evaluates text and loads scripts
// from agents.
static void on_opened(struct env_work *work)
{
    static const struct http_header headers[] = {HEADERS};
    struct opening *o = CONTAINER_OF(work, struct opening, work);
    if (o->fd >= 0)
        http_respond_file(o->request, 200, asset_type(o->path), TAKE_FD(o->fd), 0, o->size, headers,
                          ARRAY_COUNT(headers));
    // Libraries and documents are not in web/, so fall back to the built-in ones.
    else if (o->lacks_folder || text_starts_with(o->path, "/assets/vendor/") ||
             text_starts_with(o->path, "/assets/docs/"))
        asset_respond(o->request, o->path);
    else
        http_respond_text(o->request, 404, "Not Found");
    opening_free(work);
}

// The manual shares the dashboard's origin, so only its own script files may run.
static void on_manual_opened(struct env_work *work)
{
    static const struct http_header headers[] = {
        HEADERS,
        {"Content-Security-Policy",
         "default-src 'self'; style-src 'self' 'unsafe-inline'; img-src 'self' data:; "
         "base-uri 'none'; form-action 'self'; frame-ancestors 'self'"}};
    struct opening *o = CONTAINER_OF(work, struct opening, work);
    if (o->fd >= 0)
        http_respond_file(o->request, 200, asset_type(o->path), TAKE_FD(o->fd), 0, o->size, headers,
                          ARRAY_COUNT(headers));
    else if (o->lacks_folder)
        http_respond_text(o->request, 404,
                          "The manual is not installed on this master. In a clone of Meseta, "
                          "`./dev docs` builds it, and docs/index.md lists its pages");
    else
        http_respond_text(o->request, 404,
                          "The manual has no such page. Its contents are at /docs/");
    opening_free(work);
}

static void on_client_left(void *ctx, struct http_request *)
{
    env_work_forget(ctx);
}

static void respond_file(struct master_server *server, struct http_request *r,
                         const char *directory, const char *path,
                         void (*done)(struct env_work *work))
{
    if (has_parent_step(path)) {
        http_respond_text(r, 404, "Not Found");
        return;
    }
    struct opening *o = mem_alloc(sizeof(*o));
    *o = (struct opening){.work = {.run = open_on_thread, .done = done, .drop = opening_free},
                          .request = r,
                          .path = path,
                          .name = mem_printf("%s%s", directory, path),
                          .folder_size = strlen(directory),
                          .fd = -1};
    http_on_abort(r, on_client_left, &o->work);
    env_work_start(server->env, ENV_POOL_FILES, &o->work);
}

static void respond(struct master_server *server, struct http_request *r, const char *path)
{
    if (!api_require_method(r, "GET,HEAD"))
        return;
    if (server->webui_dir != NULL)
        respond_file(server, r, server->webui_dir, path, on_opened);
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

// Standby masters serve the manual too, since it is needed most while no master leads.
void dashboard_manual(void *ctx, struct http_request *r)
{
    static const struct http_header to_contents = {"Location", "docs/"};
    const char *path = strstr(http_path(r), "/docs");
    if (!api_require_method(r, "GET,HEAD"))
        return;
    path = path != NULL ? path + strlen("/docs") : "";
    if (path[0] != '/') {
        http_respond(r, 301, NULL, NULL, 0, &to_contents, 1);
        return;
    }
    AUTO_FREE char *own = path_own_directory();
    AUTO_FREE char *directory = mem_printf("%s" MANUAL_DIRECTORY, own);
    respond_file(ctx, r, directory, path[1] != '\0' ? path : "/index.html", on_manual_opened);
}

static void front(void *ctx, struct http_request *r)
{
    const char *path = http_path(r);
    if (strcmp(path, "/") != 0 && strcmp(path, "") != 0 && strcmp(path, "/index.html") != 0 &&
        strcmp(path, "/master") != 0 && strcmp(path, "/master/") != 0) {
        http_respond_text(r, 404, "Not Found");
        return;
    }
    // Without a leader the page shows this master's troubles. Programs still get their 503.
    // Java asks for text/html too.
    const struct master_server *server = ctx;
    const char *accept = http_get_header(r, "Accept");
    bool is_browser = accept != NULL && strstr(accept, "application/xhtml+xml") != NULL;
    if ((is_browser && server->leader == NULL) || master_require_leader(ctx, r))
        respond(ctx, r, "/index.html");
}

static const struct api_route routes[] = {
    {"/", ACTION_ANYBODY, NULL, front, "The dashboard."},
    {"/index.html", ACTION_ANYBODY, NULL, front, "The dashboard."},
    {"/assets", ACTION_ANYBODY, NULL, asset, "Parts of the dashboard."},
    {"/app", ACTION_ANYBODY, NULL, app, "Parts of a page from --webui_dir."},
    {"/docs", ACTION_ANYBODY, NULL, dashboard_manual, "The manual."},
    {0},
};

void dashboard_add_files(struct master_server *server)
{
    api_router_add(server->router, routes, server);
}
