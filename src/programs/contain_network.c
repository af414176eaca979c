// SPDX-License-Identifier: Apache-2.0
//
// A container's network: its namespace, its host name, and the files in /etc that go with them.

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "contain.h"
#include "container/network/port_hold.h"

void contain_hold_port(int port, bool is_udp)
{
    struct rlimit files;
    int fds[PORT_HOLD_SOCKETS];
    char name[16];
    snprintf(name, sizeof(name), "%d/%s", port, is_udp ? "udp" : "tcp");
    if (getrlimit(RLIMIT_NOFILE, &files) < 0 ||
        setrlimit(RLIMIT_NOFILE, &(struct rlimit){files.rlim_max, files.rlim_max}) < 0)
        contain_fail("Failed to raise the limit of open files", NULL);
    errno = -port_hold(port, is_udp, fds);
    if (errno != 0)
        contain_fail("Failed to map the node's port", name);
    for (size_t i = 0; i < PORT_HOLD_SOCKETS && fds[i] >= 0; i++) {
        if (fcntl(fds[i], F_DUPFD_CLOEXEC, ORDER_KEPT_FD + 1) < 0)
            contain_fail("Failed to keep the node's port", name);
        close(fds[i]);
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
