// SPDX-License-Identifier: Apache-2.0
//
// A container's network: its namespace, its host name, and the files in /etc that go with them.

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "contain.h"

// The port's last container may still be ending.
enum { HOLD_TRIES = 100, HOLD_PAUSE_US = 50 * 1000 };

// Returns false with errno. Only a listening socket excludes others that have SO_REUSEADDR.
static bool bind_port(int port, bool is_udp)
{
    const struct sockaddr_in any = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port)};
    int fd = socket(AF_INET, (is_udp ? SOCK_DGRAM : SOCK_STREAM) | SOCK_CLOEXEC, 0);
    bool is_held =
        fd >= 0 &&
        (is_udp || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) == 0) &&
        bind(fd, (const struct sockaddr *)&any, sizeof(any)) == 0 &&
        (is_udp || listen(fd, 0) == 0) && fcntl(fd, F_DUPFD_CLOEXEC, ORDER_KEPT_FD + 1) >= 0;
    int cause = errno;
    if (fd >= 0)
        close(fd);
    errno = cause;
    return is_held;
}

// A mapping takes the traffic of whichever program has its port, so no other program may have it.
void contain_hold_port(int port, bool is_udp)
{
    struct rlimit files;
    char name[16];
    snprintf(name, sizeof(name), "%d/%s", port, is_udp ? "udp" : "tcp");
    if (getrlimit(RLIMIT_NOFILE, &files) < 0 ||
        setrlimit(RLIMIT_NOFILE, &(struct rlimit){files.rlim_max, files.rlim_max}) < 0)
        contain_fail("Failed to raise the limit of open files", NULL);
    for (int tries = 1; !bind_port(port, is_udp); tries++) {
        if (errno != EADDRINUSE || tries == HOLD_TRIES)
            contain_fail("Failed to map the node's port", name);
        usleep(HOLD_PAUSE_US);
    }
    if (setrlimit(RLIMIT_NOFILE, &files) < 0)
        contain_fail("Failed to restore the limit of open files", NULL);
}

void contain_join_network(const char *file)
{
    int fd = open(file, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || setns(fd, CLONE_NEWNET) < 0)
        contain_fail("Failed to join the network of", file);
    close(fd);
}

void contain_set_hostname(const char *name)
{
    if (unshare(CLONE_NEWUTS) < 0 || sethostname(name, strlen(name)) < 0)
        contain_fail("Failed to set the host name", name);
}

void contain_add_names(const char *folder)
{
    static const char *const targets[] = {"/etc/hosts", "/etc/hostname", "/etc/resolv.conf"};
    int fd = open(folder != NULL ? folder : "/etc", O_PATH | O_DIRECTORY | O_CLOEXEC);
    for (size_t i = 0; i < sizeof(targets) / sizeof(targets[0]); i++) {
        int source = openat(fd, strrchr(targets[i], '/') + 1, O_PATH | O_CLOEXEC);
        if (source < 0 && folder == NULL)
            continue; // the host has no such file
        if (source < 0)
            contain_fail("Failed to take the files for /etc from", folder);
        int tree = contain_copy_mounts(source, targets[i]);
        if (folder == NULL)
            contain_make_read_only(tree, targets[i]);
        contain_add_name(targets[i], tree);
        close(source);
    }
    close(fd);
}
