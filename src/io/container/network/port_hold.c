// SPDX-License-Identifier: Apache-2.0

#include "container/network/port_hold.h"

#include <errno.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

enum { TRIES = 100, PAUSE_US = 50 * 1000 };

static bool set(int fd, int level, int option, int value)
{
    return setsockopt(fd, level, option, &value, sizeof(value)) == 0;
}

// SO_REUSEPORT admits only sockets of the same user, so the agent and a container's supervisor can
// both hold the port. SO_REUSEADDR passes the ended connections of the port's last program. It
// would also let other users in, until the socket has listened and has dropped the option. No
// socket keeps listening, so a client that no mapping takes is refused.
static bool bind_any(int fd, int family, int port, bool is_udp)
{
    const struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port)};
    const struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = v4.sin_port};
    if (!set(fd, SOL_SOCKET, SO_REUSEADDR, !is_udp))
        return false;
    bool is_bound = family == AF_INET ? bind(fd, (const struct sockaddr *)&v4, sizeof(v4)) == 0
                                      : set(fd, IPPROTO_IPV6, IPV6_V6ONLY, 1) &&
                                            bind(fd, (const struct sockaddr *)&v6, sizeof(v6)) == 0;
    if (!is_bound || is_udp)
        return is_bound;
    return listen(fd, 0) == 0 && set(fd, SOL_SOCKET, SO_REUSEADDR, 0) && shutdown(fd, SHUT_RD) == 0;
}

// Returns the socket, or -errno.
static int open_bound(int family, int port, bool is_udp)
{
    int fd = socket(family, (is_udp ? SOCK_DGRAM : SOCK_STREAM) | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return -errno;
    if (set(fd, SOL_SOCKET, SO_REUSEPORT, 1) && bind_any(fd, family, port, is_udp))
        return fd;
    int r = -errno;
    close(fd);
    return r;
}

int port_hold_now(int port, bool is_udp, int ret_fds[PORT_HOLD_SOCKETS])
{
    ret_fds[0] = ret_fds[1] = -1;
    int v4 = open_bound(AF_INET, port, is_udp);
    if (v4 < 0)
        return v4;
    int v6 = open_bound(AF_INET6, port, is_udp);
    if (v6 < 0 && v6 != -EAFNOSUPPORT) {
        close(v4);
        return v6;
    }
    ret_fds[0] = v4;
    ret_fds[1] = v6 < 0 ? -1 : v6;
    return 0;
}

int port_hold(int port, bool is_udp, int ret_fds[PORT_HOLD_SOCKETS])
{
    int r = port_hold_now(port, is_udp, ret_fds);
    for (int tries = 1; r == -EADDRINUSE && tries < TRIES; tries++) {
        usleep(PAUSE_US);
        r = port_hold_now(port, is_udp, ret_fds);
    }
    return r;
}

static bool can_bind_alone(int family, int port, bool is_udp)
{
    int fd = socket(family, (is_udp ? SOCK_DGRAM : SOCK_STREAM) | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return errno == EAFNOSUPPORT;
    bool is_bound = bind_any(fd, family, port, is_udp);
    close(fd);
    return is_bound;
}

bool port_is_unused(int port)
{
    return can_bind_alone(AF_INET, port, false) && can_bind_alone(AF_INET, port, true) &&
           can_bind_alone(AF_INET6, port, false) && can_bind_alone(AF_INET6, port, true);
}
