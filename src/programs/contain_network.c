// SPDX-License-Identifier: Apache-2.0
//
// A container's network: its namespace, its host name, and the files in /etc that go with them.

#include <fcntl.h>
#include <sched.h>
#include <string.h>
#include <unistd.h>

#include "contain.h"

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
