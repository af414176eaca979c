// SPDX-License-Identifier: Apache-2.0
// A static program for the images of test_like_docker.py. It does what busybox cannot:
//   probe ids              prints its real and effective ids and its effective capabilities
//   probe as ID COMMAND    drops root, as gosu does
//   probe listen PORT      binds a TCP port of the loopback address
//   probe call NAME...     makes system calls that change nothing, and prints how each ended
#define _GNU_SOURCE
#include <errno.h>
#include <grp.h>
#include <linux/capability.h>
#include <netinet/in.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/personality.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

// Most arguments are invalid, so that the kernel's error differs from a seccomp filter's.
static const struct {
    const char *name;
    long number, first, second;
} calls[] = {
    {"add_key", SYS_add_key, 0, 0},
    {"bpf", SYS_bpf, -1, 0},
    {"chroot", SYS_chroot, 0, 0},
    {"clone3", SYS_clone3, 0, 0},
    {"fsopen", SYS_fsopen, 0, 0},
    {"getrandom", SYS_getrandom, 0, 0},
    {"io_uring_setup", SYS_io_uring_setup, 0, 0},
    {"keyctl", SYS_keyctl, -1, 0},
    {"memfd_create", SYS_memfd_create, 0, 0},
    {"mount", SYS_mount, 0, 0},
    {"perf_event_open", SYS_perf_event_open, 0, 0},
    {"personality", SYS_personality, ADDR_NO_RANDOMIZE, 0},
    {"personality_query", SYS_personality, 0xffffffff, 0},
    {"pidfd_open", SYS_pidfd_open, 0, 0},
    {"ptrace", SYS_ptrace, -1, 0},
    {"setns", SYS_setns, -1, 0},
    {"unshare_user", SYS_unshare, CLONE_NEWUSER, 0},
    {"userfaultfd", SYS_userfaultfd, -1, 0},
    {"raw_socket", SYS_socket, AF_INET, SOCK_RAW},
};

static void report(const char *what, long result)
{
    printf("%s: %s\n", what, result < 0 ? strerrorname_np(errno) : "ok");
}

static int print_ids(void)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct sets[2];
    if (syscall(SYS_capget, &header, sets) != 0)
        return 1;
    printf("uid %u euid %u gid %u egid %u capabilities %x\n", getuid(), geteuid(), getgid(),
           getegid(), sets[0].effective);
    return 0;
}

static int run_as(unsigned id, char **command)
{
    if (setgroups(0, NULL) == 0 && setgid(id) == 0 && setuid(id) == 0)
        execvp(command[0], command);
    report("as", -1);
    return 1;
}

static int bind_port(uint16_t port)
{
    struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    report("bind", fd < 0 ? fd : bind(fd, (struct sockaddr *)&address, sizeof address));
    return 0;
}

static int make_calls(char **names)
{
    for (; *names; names++) {
        size_t i = 0;
        while (strcmp(calls[i].name, *names) != 0)
            if (++i == sizeof calls / sizeof *calls)
                return 2;
        long third = calls[i].number == SYS_socket ? IPPROTO_ICMP : 0;
        report(*names, syscall(calls[i].number, calls[i].first, calls[i].second, third, 0, 0, 0));
    }
    return 0;
}

int main(int count, char **words)
{
    if (count == 2 && strcmp(words[1], "ids") == 0)
        return print_ids();
    if (count > 3 && strcmp(words[1], "as") == 0)
        return run_as((unsigned)strtoul(words[2], NULL, 10), words + 3);
    if (count == 3 && strcmp(words[1], "listen") == 0)
        return bind_port((uint16_t)strtoul(words[2], NULL, 10));
    if (count > 2 && strcmp(words[1], "call") == 0)
        return make_calls(words + 2);
    return 2;
}
