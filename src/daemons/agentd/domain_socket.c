// SPDX-License-Identifier: Apache-2.0
//
// The Unix domain socket for executors (--http_executor_domain_sockets). It has its own HTTP
// server, which serves only the executor API and the operator API.

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "agentd/daemon.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/text.h"

#define SOCKET_NAME "agent.sock"
#define FROM_SYSTEMD "systemd:"
#define NAME_UNKNOWN "unknown" // used by a systemd that does not name its sockets

enum {
    SOCKET_MODE = 0666, // executors run as the users of their tasks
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
    const char *pid = getenv("LISTEN_PID");
    const char *count = getenv("LISTEN_FDS");
    const char *names = getenv("LISTEN_FDNAMES");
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

int agent_domain_socket_open(struct agent_daemon *d, const struct http_options *options,
                             struct error *err)
{
    const char *location = d->flags->domain_socket_location;
    if (!d->flags->http_executor_domain_sockets)
        return 0;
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
        r = http_server_new(d->env, options, on_request, d, &d->local_server, err);
    if (r == 0)
        r = http_server_listen_local(d->local_server, fd, err);
    if (r == 0)
        log_info("Using domain socket at %s", d->domain_socket);
    return r;
}
