// SPDX-License-Identifier: Apache-2.0
//
// Lets the disk isolators count what a container writes over its images, but not the images.

#include <fcntl.h>
#include <ftw.h>
#include <limits.h>
#include <linux/fs.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "contain.h"

// musl's ioctl takes the request as an int, which these do not fit.
static bool ask(int fd, unsigned long request, struct fsxattr *attributes)
{
    return syscall(SYS_ioctl, fd, request, attributes) == 0;
}

void contain_join_project(const struct contain_root *root, int place, int upper)
{
    struct fsxattr wanted, own;
    int source = open(root->project, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (!ask(source, FS_IOC_FSGETXATTR, &wanted))
        contain_fail("Failed to find the project of", root->project);
    // Overlayfs prepares files in its work directory, and XFS moves none to another project.
    const int fds[] = {upper, openat(place, "work/work", O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    for (size_t i = 0; i < sizeof(fds) / sizeof(fds[0]); i++) {
        if (!ask(fds[i], FS_IOC_FSGETXATTR, &own))
            contain_fail("Failed to find the project of", root->place);
        own.fsx_projid = wanted.fsx_projid;
        own.fsx_xflags |= FS_XFLAG_PROJINHERIT;
        if (!ask(fds[i], FS_IOC_FSSETXATTR, &own))
            contain_fail("Failed to set the project of", root->place);
    }
    close(fds[1]);
    close(source);
}

static unsigned long long copied_bytes;

// Some file systems count a file's blocks only after they have written it.
static int add_size(const char *path, const struct stat *status, int kind, struct FTW *)
{
    (void)path;
    if (kind == FTW_NS)
        return 0;
    unsigned long long blocks = (unsigned long long)status->st_blocks * 512;
    unsigned long long size = ((unsigned long long)status->st_size + 4095) / 4096 * 4096;
    unsigned long long bytes = blocks > size ? blocks : size;
    copied_bytes += S_ISDIR(status->st_mode) ? bytes : bytes / status->st_nlink;
    return 0;
}

void contain_tally(const struct contain_root *root, const char *copy)
{
    enum { DEPTH_MAX = PATH_MAX / 2 }; // musl goes no deeper than its limit of descriptors
    copied_bytes = 0;
    if (copy != NULL && nftw(copy, add_size, DEPTH_MAX, FTW_PHYS) != 0)
        contain_fail("Failed to measure the copy of the image", root->image);
    int fd = open(root->tally, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (fd < 0 || dprintf(fd, "%llu\n", copied_bytes) < 0)
        contain_fail("Failed to write", root->tally);
    close(fd);
}
