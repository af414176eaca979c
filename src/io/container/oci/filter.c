// SPDX-License-Identifier: Apache-2.0
//
// The built-in seccomp profile. It allows the system calls of Linux 6.8, except those in the table:
// calls that manage the machine, and large parts of the kernel that programs seldom need. Later
// calls give ENOSYS (seccomp_profile.c), so a new kernel adds nothing until the table is reviewed.

#include <errno.h>
#include <linux/capability.h>
#include <sched.h>
#include <seccomp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/personality.h>
#include <sys/socket.h>

#include "base/mem.h"
#include "container/oci/oci.h"
#include "container/seccomp_profile.h"

enum { LAST_REVIEWED_CALL = 461, NEVER = -1 };

#define NAMESPACE_FLAGS                                                                            \
    (CLONE_NEWNS | CLONE_NEWCGROUP | CLONE_NEWUTS | CLONE_NEWIPC | CLONE_NEWUSER | CLONE_NEWPID |  \
     CLONE_NEWNET)

static const struct {
    int capability;    // allows the calls; or NEVER
    const char *calls; // each between spaces
} refused[] = {
    // Mounts and namespaces.
    {CAP_SYS_ADMIN, " mount umount umount2 fsopen fsconfig fsmount fspick move_mount open_tree "
                    "mount_setattr unshare setns sethostname setdomainname clone clone3 "},
    {CAP_SYS_ADMIN, " bpf perf_event_open fanotify_init quotactl quotactl_fd lookup_dcookie "},
    {CAP_SYS_PTRACE, " kcmp pidfd_getfd process_madvise "},
    {CAP_SYS_CHROOT, " chroot "},
    // Only the host's root could use these.
    {NEVER, " acct reboot kexec_load kexec_file_load swapon swapoff syslog vhangup iopl ioperm "
            "init_module finit_module delete_module open_by_handle_at pivot_root settimeofday "
            "stime clock_settime clock_settime64 pciconfig_iobase pciconfig_read pciconfig_write "},
    // Keyrings have no namespace. The others are often part of attacks on the kernel.
    {NEVER, " add_key request_key keyctl userfaultfd io_uring_setup io_uring_enter "
            "io_uring_register migrate_pages move_pages vm86 vm86old "},
    // Obsolete.
    {NEVER, " _sysctl sysfs ustat uselib nfsservctl create_module query_module get_kernel_syms "
            "bdflush "},
    // put_conditions allows these with some arguments.
    {NEVER, " personality socket "},
};

static bool is_allowed(const char *name, uint64_t capabilities)
{
    AUTO_FREE char *word = mem_printf(" %s ", name);
    for (size_t i = 0; i < ARRAY_COUNT(refused); i++)
        if (strstr(refused[i].calls, word) != NULL)
            return refused[i].capability != NEVER && (capabilities >> refused[i].capability & 1);
    return true;
}

static void add_calls(uint32_t architecture, uint64_t capabilities, struct map *names)
{
    for (int number = 0; number <= LAST_REVIEWED_CALL; number++) {
        char *name = seccomp_syscall_resolve_num_arch(architecture, number);
        if (name != NULL && is_allowed(name, capabilities))
            map_put(names, name, names);
        free(name);
    }
}

static void put_condition(struct buf *out, const char *call, int index, const char *op,
                          uint32_t value)
{
    buf_printf(out,
               ",{\"name\":\"%s\",\"action\":\"SCMP_ACT_ALLOW\","
               "\"args\":[{\"index\":%d,\"op\":\"SCMP_CMP_%s\",\"value\":%u}]}",
               call, index, op, value);
}

static void put_conditions(struct buf *out, uint64_t capabilities)
{
    static const uint32_t personalities[] = {PER_LINUX, PER_LINUX32, UNAME26, PER_LINUX32 | UNAME26,
                                             UINT32_MAX};
    for (size_t i = 0; i < ARRAY_COUNT(personalities); i++)
        put_condition(out, "personality", 0, "EQ", personalities[i]);
    // AF_VSOCK leads to the hypervisor. The kernel ignores high bits, so "not equal" would admit
    // it.
    put_condition(out, "socket", 0, "LT", AF_VSOCK);
    for (uint32_t family = AF_VSOCK + 1; family < AF_MAX; family++)
        put_condition(out, "socket", 0, "EQ", family);
    if ((capabilities >> CAP_SYS_ADMIN & 1) != 0)
        return;
    int flags_index = seccomp_arch_native() == SCMP_ARCH_S390X ? 1 : 0;
    put_condition(out, "clone", flags_index, "MASKED_EQ", NAMESPACE_FLAGS);
    // A filter cannot read the flags of clone3. After ENOSYS, the C library calls clone.
    buf_printf(out, ",{\"name\":\"clone3\",\"action\":\"SCMP_ACT_ERRNO\",\"errnoRet\":%d}", ENOSYS);
}

int oci_compile_filter(uint64_t capabilities, struct buf *out, struct error *err)
{
    uint32_t native = seccomp_arch_native();
    AUTO_BUF struct buf text = BUF_INIT;
    struct map names = MAP_INIT;
    buf_puts(&text, "{\"defaultAction\":\"SCMP_ACT_ERRNO\",");
    add_calls(native, capabilities, &names);
    if (native == SCMP_ARCH_X86_64) {
        buf_puts(&text, "\"architectures\":[\"SCMP_ARCH_X86\"],");
        add_calls(SCMP_ARCH_X86, capabilities, &names);
    } else if (native == SCMP_ARCH_AARCH64 || native == SCMP_ARCH_ARM) {
        buf_puts(&text, "\"architectures\":[\"SCMP_ARCH_ARM\"],");
        add_calls(SCMP_ARCH_ARM, capabilities, &names);
        map_put(&names, "cacheflush", &names); // these two have numbers in a range of their own
        map_put(&names, "set_tls", &names);
    }
    buf_puts(&text, "\"syscalls\":[{\"action\":\"SCMP_ACT_ALLOW\",\"names\":[");
    const char *comma = "";
    MAP_FOREACH (&names, entry) {
        buf_printf(&text, "%s\"%s\"", comma, entry->key);
        comma = ",";
    }
    map_free(&names);
    buf_puts(&text, "]}");
    put_conditions(&text, capabilities);
    buf_puts(&text, "]}");
    int code = seccomp_compile(text.data, text.size, capabilities, out, err);
    return code < 0 ? error_wrap(err, code, "The built-in seccomp profile cannot be used") : 0;
}
