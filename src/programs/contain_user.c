// SPDX-License-Identifier: Apache-2.0

#include <errno.h>
#include <grp.h>
#include <linux/capability.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "contain.h"

enum { CAPABILITIES_MAX = 64 };

static int drop_beyond(uint64_t bounding)
{
    for (unsigned long i = 0; i < CAPABILITIES_MAX; i++)
        if ((bounding >> i & 1) == 0 && prctl(PR_CAPBSET_DROP, i) < 0)
            return errno == EINVAL ? 0 : -1; // EINVAL: past the last capability
    return 0;
}

static int set_capabilities(uint64_t all)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct data[_LINUX_CAPABILITY_U32S_3];
    for (int i = 0; i < _LINUX_CAPABILITY_U32S_3; i++) {
        uint32_t part = (uint32_t)(all >> (32 * i));
        data[i].effective = data[i].permitted = data[i].inheritable = part;
    }
    if (syscall(SYS_capset, &header, data) < 0)
        return -1;
    for (unsigned long i = 0; i < CAPABILITIES_MAX; i++)
        if ((all >> i & 1) != 0 && prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE, i, 0UL, 0UL) < 0)
            return -1;
    return 0;
}

void contain_filter_calls(const void *filter, size_t size)
{
    // Copy the filter, because it is not aligned in the order.
    struct sock_filter *copy = malloc(size);
    struct sock_fprog program = {
        .len = (unsigned short)(size / sizeof(*copy)),
        .filter = copy,
    };
    if (copy == NULL || memcpy(copy, filter, size) == NULL ||
        prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) < 0)
        contain_fail("Failed to filter system calls", NULL);
    free(copy);
}

void contain_become_user(const struct contain_user *user)
{
    if (user->has_bounding && drop_beyond(user->bounding) < 0)
        contain_fail("Failed to drop capabilities", NULL);
    if (user->has_effective && prctl(PR_SET_KEEPCAPS, 1UL) < 0)
        contain_fail("Failed to keep capabilities", NULL);
    if (user->has_user) {
        if (!user->keeps_groups && setgroups(user->group_count, user->groups) < 0)
            contain_fail("Failed to set the supplementary groups", NULL);
        if (setresgid(user->gid, user->gid, user->gid) < 0)
            contain_fail("Failed to set the group id", NULL);
        if (setresuid(user->uid, user->uid, user->uid) < 0)
            contain_fail("Failed to set the user id", NULL);
    }
    if (user->has_effective && set_capabilities(user->effective) < 0)
        contain_fail("Failed to set the capabilities", NULL);
}

// The permitted set stays, so processes with fewer capabilities still cannot trace this one.
bool contain_lower_capabilities(const struct contain_user *user)
{
    if (user->has_effective)
        return true; // set_capabilities has left no others
    bool is_root = geteuid() == 0;
    if (is_root && !user->has_bounding)
        return true;
    uint64_t kept = is_root ? user->bounding : 0;
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct data[_LINUX_CAPABILITY_U32S_3];
    if (syscall(SYS_capget, &header, data) < 0)
        return false;
    bool has_more = false;
    for (int i = 0; i < _LINUX_CAPABILITY_U32S_3; i++) {
        uint32_t part = (uint32_t)(kept >> (32 * i));
        has_more |= (data[i].effective & ~part) != 0;
        data[i].effective &= part;
    }
    return !has_more || syscall(SYS_capset, &header, data) == 0;
}
