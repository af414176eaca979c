// SPDX-License-Identifier: Apache-2.0

#include "env/become.h"

#include <errno.h>
#include <grp.h>
#include <linux/audit.h>
#include <linux/capability.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stdint.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/mem.h"

#if defined(__x86_64__)
#define OWN_ARCH AUDIT_ARCH_X86_64
#elif defined(__aarch64__)
#define OWN_ARCH AUDIT_ARCH_AARCH64
#else
#define OWN_ARCH 0 // no filter is known
#endif

enum { FIRST_X32_CALL = 0x40000000 };

#define LOAD(field) BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, field))
#define SKIP_IF(test, value, count) BPF_JUMP(BPF_JMP | (test) | BPF_K, value, count, 0)
#define SKIP_UNLESS(test, value, count) BPF_JUMP(BPF_JMP | (test) | BPF_K, value, 0, count)

// Refuses prlimit for any pid but 0, and all calls by the numbers of another architecture.
static bool shut_others_limits(void)
{
    struct sock_filter steps[] = {
        LOAD(arch),
        SKIP_UNLESS(BPF_JEQ, OWN_ARCH, 5),
        LOAD(nr),
        SKIP_IF(BPF_JGE, FIRST_X32_CALL, 3),
        SKIP_UNLESS(BPF_JEQ, SYS_prlimit64, 3),
        LOAD(args[0]), // the low half, which is all that the kernel reads of a pid
        SKIP_IF(BPF_JEQ, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    const struct sock_fprog filter = {ARRAY_COUNT(steps), steps};
    // Without this flag, kernels before 5.16 slow a process with a filter down.
    return OWN_ARCH != 0 && syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER,
                                    SECCOMP_FILTER_FLAG_SPEC_ALLOW, &filter) == 0;
}

int become_user(const struct become_user *user)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct roots[2] = {0};
    if (syscall(SYS_capget, &header, roots) < 0 || prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0)
        return -errno;
    uint32_t wanted = user->has_low_port ? 1u << CAP_NET_BIND_SERVICE : 0;
    // CAP_SYS_RESOURCE opens root's disk reserve. Without the filter, it could limit any process.
    if (shut_others_limits())
        wanted |= 1u << CAP_SYS_RESOURCE;
    uint32_t kept = wanted & roots[0].permitted;
    struct __user_cap_data_struct sets[2] = {{.effective = kept, .permitted = kept}};
    if (setgroups(user->group_count, user->groups) < 0 ||
        setresgid(user->gid, user->gid, user->gid) < 0)
        return -errno;
    if (prctl(PR_SET_KEEPCAPS, 1) < 0 || setresuid(user->uid, user->uid, user->uid) < 0)
        return -errno;
    if (prctl(PR_GET_DUMPABLE) == 1 && prctl(PR_SET_DUMPABLE, 0) < 0)
        return -errno;
    return syscall(SYS_capset, &header, sets) < 0 ? -errno : 0;
}
