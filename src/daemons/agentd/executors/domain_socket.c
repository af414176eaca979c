// SPDX-License-Identifier: Apache-2.0
//
// The Unix sockets for executors. Each has its own HTTP server, which serves only the executor API
// and the operator API.
//
//   - The domain socket (--http_executor_domain_sockets) asks for the same logins as the port.
//   - A former domain socket does too. It stays for executors that know no other.
//   - The token socket (model/contact.h) takes only executors' tokens. It is always there, so it
//     must not let a task do what client certificates keep it from doing at the port.

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "agentd/v1/v1.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/text.h"
#include "env/service.h"
#include "model/contact.h"
#include "net/http_origin.h"

#define SOCKET_NAME "agent.sock"
#define FROM_SYSTEMD "systemd:"
#define NAME_UNKNOWN "unknown" // used by a systemd that does not name its sockets

enum {
    SOCKET_MODE = 0666, // executors run as the users of their tasks
    FOLDER_MODE = 0711,
    PASSED_FD_FIRST = 3,
};

static int make_socket(const char *path, int *ret_fd, struct error *err)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    if (strlen(path) >= sizeof(address.sun_path)) {
        return error_set(err, -ENAMETOOLONG,
                         "Domain socket location '%s' must have less than %zu characters", path,
                         sizeof(address.sun_path));
    }
    memcpy(address.sun_path, path, strlen(path) + 1);
    struct stat found;
    if (lstat(path, &found) == 0 && S_ISSOCK(found.st_mode))
        unlink(path); // left by the previous agent
    AUTO_CLOSE int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || bind(fd, (const struct sockaddr *)&address, sizeof(address)) < 0 ||
        chmod(path, SOCKET_MODE) < 0) {
        return error_errno(err, -errno, "Failed to create domain socket '%s'", path);
    }
    *ret_fd = TAKE_FD(fd);
    return 0;
}

// Counts the sockets from systemd that have this name, or no name. *ret_fd is the first of them.
static int count_passed(const char *name, int *ret_fd)
{
    const char *pid = service_variable("LISTEN_PID");
    const char *count = service_variable("LISTEN_FDS");
    const char *names = service_variable("LISTEN_FDNAMES");
    if (pid == NULL || count == NULL || strtol(pid, NULL, 10) != getpid())
        return 0;
    int found = 0;
    for (int i = 0; i < strtol(count, NULL, 10); i++) {
        size_t size = names != NULL ? strcspn(names, ":") : 0;
        bool is_it = names == NULL || (size == strlen(name) && strncmp(names, name, size) == 0) ||
                     (size == strlen(NAME_UNKNOWN) && strncmp(names, NAME_UNKNOWN, size) == 0);
        if (is_it && found++ == 0)
            *ret_fd = PASSED_FD_FIRST + i;
        if (names != NULL)
            names += size + (names[size] != '\0');
    }
    return found;
}

static int take_socket(struct agent_daemon *d, const char *name, int *ret_fd, struct error *err)
{
    int fd = -1;
    int count = count_passed(name, &fd);
    if (count != 1) {
        return error_set(err, -ENOENT,
                         "Expected exactly one socket with name %s from systemd, got %d instead",
                         name, count);
    }
    struct sockaddr_un address = {0};
    socklen_t size = sizeof(address);
    if (getsockname(fd, (struct sockaddr *)&address, &size) < 0 || address.sun_family != AF_UNIX ||
        address.sun_path[0] != '/') {
        return error_set(err, -EINVAL, "The socket %s from systemd has no path", name);
    }
    fcntl(fd, F_SETFD, FD_CLOEXEC);
    d->domain_socket =
        arena_printf(d->arena, "%.*s", (int)sizeof(address.sun_path), address.sun_path);
    *ret_fd = fd;
    return 0;
}

static void on_request(void *ctx, struct http_request *r)
{
    struct agent_daemon *d = ctx;
    const char *path = http_path(r);
    if (text_starts_with(path, "/slave(1)/"))
        path += strlen("/slave(1)");
    if (strcmp(path, "/api/v1/executor") == 0 || strcmp(path, "/api/v1") == 0)
        api_router_dispatch(d->router, r);
    else
        http_respond_text(r, 403, "This socket has the executors' API and the agent's, no more.");
}

static int serve(struct agent_daemon *d, const char *path, int fd, struct error *err)
{
    const struct http_options options = {.wants_parts = agent_v1_is_input,
                                         .queue_size_max = d->flags->max_event_stream_size};
    struct http_server *server;
    int r = http_server_new(d->env, &options, on_request, d, &server, err);
    if (r < 0) {
        close(fd);
        return r;
    }
    http_server_free(map_put(&d->sockets, path, server));
    return http_server_listen_local(server, fd, err);
}

static int open_domain_socket(struct agent_daemon *d, struct error *err)
{
    const char *location = d->flags->domain_socket_location;
    int fd = -1;
    int r;
    if (location != NULL && text_starts_with(location, FROM_SYSTEMD)) {
        r = take_socket(d, location + strlen(FROM_SYSTEMD), &fd, err);
    } else {
        const char *path =
            location != NULL ? location : arena_printf(d->arena, "%s/" SOCKET_NAME, d->runtime_dir);
        r = make_socket(path, &fd, err);
        char *absolute = realpath(path, NULL); // executors run in other directories
        d->domain_socket = arena_strdup(d->arena, absolute != NULL ? absolute : path);
        free(absolute);
    }
    if (r == 0)
        r = serve(d, d->domain_socket, fd, err);
    if (r == 0)
        log_info("Using domain socket at %s", d->domain_socket);
    return r;
}

static int open_token_socket(struct agent_daemon *d, struct error *err)
{
    const char *folder = arena_printf(d->arena, "%s/" CONTACT_FOLDERS, d->runtime_dir);
    const char *path = arena_printf(d->arena, "%s/" CONTACT_SOCKET, folder);
    int fd = -1;
    int r = path_make_directories(folder, FOLDER_MODE, err);
    if (r == 0 && chmod(folder, FOLDER_MODE) < 0)
        r = error_errno(err, -errno, "Failed to open '%s' to executors", folder);
    if (r == 0)
        r = make_socket(path, &fd, err);
    if (r == 0)
        r = serve(d, path, fd, err);
    if (r < 0)
        return r;
    d->token_socket = path;
    d->token_server = map_get(&d->sockets, path);
    return 0;
}

int agent_sockets_open(struct agent_daemon *d, struct error *err)
{
    int r = d->flags->http_executor_domain_sockets ? open_domain_socket(d, err) : 0;
    if (r == 0 && open_token_socket(d, err) < 0 && d->flags->daemon.tls.enabled &&
        !d->flags->daemon.tls.is_plain_locally)
        log_warning("Executors have to speak TLS, for lack of a socket: %s%s", err->text,
                    d->flags->daemon.tls.require_client_cert
                        ? ". Tasks fail unless --executor_environment_variables names a "
                          "certificate, or --runtime_dir is changed"
                        : "");
    return r;
}

static bool is_abandoned(const char *path)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    text_format(address.sun_path, sizeof(address.sun_path), "%s", path);
    AUTO_CLOSE int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    return connect(fd, (const struct sockaddr *)&address, sizeof(address)) < 0 &&
           errno == ECONNREFUSED;
}

int agent_sockets_open_former(struct agent_daemon *d, const char *path, bool may_be_gone,
                              struct error *err)
{
    if (map_has(&d->sockets, path))
        return 0;
    struct stat found;
    if (lstat(path, &found) < 0) {
        if (errno != ENOENT || !may_be_gone)
            return error_errno(err, -errno, "Failed to find '%s'", path);
    } else if (found.st_mode != (S_IFSOCK | SOCKET_MODE) || found.st_uid != geteuid() ||
               !is_abandoned(path)) {
        return error_set(err, -EADDRINUSE, "Something else is at '%s'", path);
    }
    int fd = -1;
    int r = make_socket(path, &fd, err);
    if (r == 0 && (r = serve(d, path, fd, err)) == 0)
        log_info("Also using the former domain socket at %s, while executors need it", path);
    return r;
}

const char *agent_sockets_find(const struct agent_daemon *d, const struct http_request *r)
{
    MAP_FOREACH (&d->sockets, entry) {
        if (entry->value == http_origin_server(r))
            return entry->key;
    }
    return NULL;
}

bool agent_sockets_need_token(void *ctx, const struct http_request *r)
{
    const struct agent_daemon *d = ctx;
    return d->token_server != NULL && http_origin_server(r) == d->token_server;
}

void agent_sockets_close(struct agent_daemon *d)
{
    MAP_FOREACH (&d->sockets, entry) {
        http_server_free(entry->value);
    }
    map_free(&d->sockets);
}
