// SPDX-License-Identifier: Apache-2.0
//
// The built-in program of container/connect_program.h. It runs where a session's program would, in
// the container's namespaces and cgroups, as its user and under its seccomp filter. So it reaches
// nothing that `mesos app exec` could not.

#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <linux/capability.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "contain.h"
#include "container/connect_program.h"

enum { HELPER_FD_MAX = 1023 };

// One direction of the connection, with the bytes that were read and are not written yet.
struct flow {
    int from, to; // `from` is -1 after the end
    size_t start, end;
    char data[64 * 1024];
};

// Gives up what an exec would have: the helper's capabilities and descriptors. The agent takes the
// end of ORDER_REPLY_FD for the start. Nobody in the container may trace what is left.
static void leave_helper(void)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct none[_LINUX_CAPABILITY_U32S_3] = {{0}};
    if (syscall(SYS_capset, &header, none) < 0 || prctl(PR_SET_DUMPABLE, 0UL) < 0)
        contain_fail("Failed to prepare", CONNECT_PROGRAM);
    for (int fd = HELPER_FD_MAX; fd > STDERR_FILENO; fd--) // close_range needs Linux 5.9
        close(fd);
}

// Returns a connected socket, or -1.
static int connect_to(struct sockaddr *address, uint16_t port)
{
    socklen_t size = sizeof(struct sockaddr_in);
    if (address->sa_family == AF_INET) {
        ((struct sockaddr_in *)(void *)address)->sin_port = htons(port);
    } else if (address->sa_family == AF_INET6) {
        ((struct sockaddr_in6 *)(void *)address)->sin6_port = htons(port);
        size = sizeof(struct sockaddr_in6);
    } else {
        return -1;
    }
    int fd = socket(address->sa_family, SOCK_STREAM, 0);
    if (fd < 0 || connect(fd, address, size) == 0)
        return fd;
    close(fd);
    return -1;
}

// A server may listen on only one of the container's addresses. Nearly all include the loopback.
static int connect_to_any(uint16_t port)
{
    struct sockaddr_in loopback = {.sin_family = AF_INET,
                                   .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct ifaddrs *all = NULL;
    int fd = connect_to((struct sockaddr *)&loopback, port);
    if (fd >= 0 || getifaddrs(&all) < 0)
        return fd;
    for (const struct ifaddrs *one = all; one != NULL && fd < 0; one = one->ifa_next)
        if (one->ifa_addr != NULL)
            fd = connect_to(one->ifa_addr, port);
    freeifaddrs(all);
    return fd;
}

static struct pollfd find_wait(const struct flow *flow)
{
    return flow->start < flow->end ? (struct pollfd){.fd = flow->to, .events = POLLOUT}
                                   : (struct pollfd){.fd = flow->from, .events = POLLIN};
}

// Reads or writes once. Returns false at the end of the flow.
static bool advance(struct flow *flow)
{
    bool reads = flow->start == flow->end;
    ssize_t size = reads ? read(flow->from, flow->data, sizeof(flow->data))
                         : write(flow->to, flow->data + flow->start, flow->end - flow->start);
    if (size < 0)
        return errno == EAGAIN || errno == EINTR;
    flow->start = reads ? 0 : flow->start + (size_t)size;
    flow->end = reads ? (size_t)size : flow->end;
    return size > 0;
}

// Copies until the server has ended its side. The end of the input is passed on to it.
static void relay(int fd)
{
    static struct flow up, down;
    up.from = STDIN_FILENO;
    up.to = down.from = fd;
    down.to = STDOUT_FILENO;
    signal(SIGPIPE, SIG_IGN);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    (void)fcntl(fd, F_SETFL, O_NONBLOCK);
    (void)fcntl(STDOUT_FILENO, F_SETFL, O_NONBLOCK);
    for (;;) {
        struct pollfd polls[] = {find_wait(&up), find_wait(&down)};
        (void)poll(polls, 2, -1);
        if (polls[0].revents != 0 && !advance(&up)) {
            shutdown(fd, SHUT_WR);
            up.from = -1;
            up.start = up.end;
        }
        if (polls[1].revents != 0 && !advance(&down))
            return;
    }
}

void contain_try_connect(const char *file, char **arguments)
{
    if (strcmp(file, CONNECT_PROGRAM) != 0)
        return;
    leave_helper();
    if (arguments[1] == NULL)
        _exit(0);
    unsigned long port = strtoul(arguments[1], NULL, 10);
    int fd = port <= UINT16_MAX ? connect_to_any((uint16_t)port) : -1;
    if (fd < 0) {
        dprintf(STDERR_FILENO, "mesos: nothing in the container listens on port %lu\n", port);
        _exit(1);
    }
    relay(fd);
    _exit(0);
}
