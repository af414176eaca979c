// SPDX-License-Identifier: Apache-2.0
//
// A container's network: its namespace, its host name, and the files in /etc that go with them.

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <linux/mount.h>

#include "contain.h"

static const char *const names[CONTAIN_NAMES] = {"hosts", "hostname", "resolv.conf"};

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

void contain_take_names(const char *folder, int trees[CONTAIN_NAMES])
{
    int fd = open(folder, O_PATH | O_DIRECTORY | O_CLOEXEC);
    for (int i = 0; i < CONTAIN_NAMES; i++) {
        trees[i] = (int)syscall(SYS_open_tree, fd, names[i], OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
        if (trees[i] < 0)
            contain_fail("Failed to take the files for /etc from", folder);
    }
    close(fd);
}

void contain_show_names(int root, const int trees[CONTAIN_NAMES])
{
    for (int i = 0; i < CONTAIN_NAMES; i++) {
        char path[32];
        snprintf(path, sizeof(path), "/etc/%s", names[i]);
        // A container in the host's network gets the host's files.
        int source = trees[i] < 0 ? open(path, O_PATH | O_CLOEXEC) : -1;
        if (source < 0 && trees[i] < 0)
            continue;
        int target = root >= 0 ? contain_place(root, path, false) : open(path, O_PATH | O_CLOEXEC);
        if (target < 0 && errno == ENOENT)
            continue; // the host has no such file
        if (source >= 0)
            contain_bind_place(source, target, true, path);
        else if (syscall(SYS_move_mount, trees[i], "", target, "",
                         MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_EMPTY_PATH) < 0)
            contain_fail("Failed to mount", path);
        close(target);
        close(source >= 0 ? source : trees[i]);
    }
}
