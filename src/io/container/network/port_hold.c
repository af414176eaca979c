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

// SO_REUSEADDR passes the ended connections of the port's last program. It would also let others
// in, unless the socket listens or drops the option. No mapping covers IPv6, so that socket must
// not listen: its clients are refused, and try IPv4.
static bool bind_any(int fd, int family, int port, bool is_udp)
{
    const struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port)};
    const struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = v4.sin_port};
    if (!set(fd, SOL_SOCKET, SO_REUSEADDR, !is_udp))
        return false;
    if (family == AF_INET)
        return bind(fd, (const struct sockaddr *)&v4, sizeof(v4)) == 0 &&
               (is_udp || listen(fd, 0) == 0);
    return set(fd, IPPROTO_IPV6, IPV6_V6ONLY, 1) &&
           bind(fd, (const struct sockaddr *)&v6, sizeof(v6)) == 0 &&
           set(fd, SOL_SOCKET, SO_REUSEADDR, 0);
}

static int open_bound(int family, int port, bool is_udp, int *ret_fd)
{
    int r = -EADDRINUSE;
    for (int tries = 0; r == -EADDRINUSE && tries < TRIES; tries++) {
        if (tries > 0)
            usleep(PAUSE_US);
        int fd = socket(family, (is_udp ? SOCK_DGRAM : SOCK_STREAM) | SOCK_CLOEXEC, 0);
        if (fd < 0)
            return -errno;
        r = bind_any(fd, family, port, is_udp) ? 0 : -errno;
        if (r == 0)
            *ret_fd = fd;
        else
            close(fd);
    }
    return r;
}

int port_hold(int port, bool is_udp, int ret_fds[PORT_HOLD_SOCKETS])
{
    ret_fds[0] = ret_fds[1] = -1;
    int r = open_bound(AF_INET, port, is_udp, &ret_fds[0]);
    if (r != 0)
        return r;
    r = open_bound(AF_INET6, port, is_udp, &ret_fds[1]);
    if (r == 0 || r == -EAFNOSUPPORT)
        return 0;
    close(ret_fds[0]);
    return r;
}
