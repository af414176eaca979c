// SPDX-License-Identifier: Apache-2.0
//
// Makes a network namespace, and checks what is reachable from it. This process enters the
// namespace only briefly, because plugins must run in the host's.

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <poll.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "base/fd.h"
#include "base/text.h"
#include "container/network/network.h"
#include "model/overlay.h"

enum { PATIENCE_MS = 10000, TRY_MS = 1000, PAUSE_MS = 200 };

static int open_home(struct error *err)
{
    int home = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
    return home < 0 ? error_errno(err, -errno, "Failed to open the host's network") : home;
}

void network_go_home(int home)
{
    CHECK(setns(home, CLONE_NEWNET) == 0);
}

int network_enter_path(const char *ns, int *ret_home, struct error *err)
{
    AUTO_CLOSE int home = open_home(err);
    if (home < 0)
        return home;
    AUTO_CLOSE int there = open(ns, O_RDONLY | O_CLOEXEC);
    if (there < 0 || setns(there, CLONE_NEWNET) < 0)
        return error_errno(err, -errno, "Failed to enter '%s'", ns);
    *ret_home = TAKE_FD(home);
    return 0;
}

static int raise_loopback(struct error *err)
{
    AUTO_CLOSE int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    struct ifreq request = {.ifr_name = "lo", .ifr_flags = IFF_UP};
    return fd < 0 || ioctl(fd, SIOCSIFFLAGS, &request) < 0
               ? error_errno(err, -errno, "Failed to set up the loopback device")
               : 0;
}

int network_make_namespace(const char *file, struct error *err)
{
    AUTO_CLOSE int home = open_home(err);
    if (home < 0)
        return home;
    AUTO_CLOSE int point = open(file, O_WRONLY | O_CREAT | O_CLOEXEC, 0444);
    if (point < 0)
        return error_errno(err, -errno, "Failed to create '%s'", file);
    if (unshare(CLONE_NEWNET) < 0)
        return error_errno(err, -errno, "Failed to make a namespace of networks");
    int r = raise_loopback(err);
    if (r == 0 && mount("/proc/self/ns/net", file, NULL, MS_BIND, NULL) < 0)
        r = error_errno(err, -errno, "Failed to mount '%s'", file);
    network_go_home(home);
    return r;
}

int network_connect(const struct sockaddr_in *address)
{
    AUTO_CLOSE int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return -errno;
    if (connect(fd, (const struct sockaddr *)address, sizeof(*address)) == 0)
        return 0;
    if (errno != EINPROGRESS)
        return -errno;
    struct pollfd wait = {.fd = fd, .events = POLLOUT};
    int code = 0;
    socklen_t size = sizeof(code);
    if (poll(&wait, 1, TRY_MS) <= 0)
        return -ETIMEDOUT;
    return getsockopt(fd, SOL_SOCKET, SO_ERROR, &code, &size) < 0 ? -errno : -code;
}

int network_reach(const char *ns, const char *address, struct error *err)
{
    struct sockaddr_in to;
    if (!overlay_parse_endpoint(address, &to))
        return 0; // not IPv4: skip the check
    if (text_starts_with(address, "127."))
        return error_set(err, -EHOSTUNREACH, "that address is the machine's own alone");
    AUTO_CLOSE int home = -1;
    int code = network_enter_path(ns, &home, err);
    if (code < 0)
        return code;
    code = network_connect(&to);
    for (int spent_ms = 0; code < 0 && spent_ms < PATIENCE_MS; spent_ms += PAUSE_MS) {
        spent_ms += code == -ETIMEDOUT ? TRY_MS : 0;
        usleep(PAUSE_MS * 1000);
        code = network_connect(&to);
    }
    network_go_home(home);
    return code < 0 ? error_set(err, code, "%s", strerror(-code)) : 0;
}
