// SPDX-License-Identifier: Apache-2.0
//
// Moving and removing trees: directories that their owner has closed to himself, and mounts.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"

enum { NOBODY = 65534 };

// The number of the step that failed, or 0.
static int move_and_remove(const char *top)
{
    if (geteuid() == 0 && (setgid(NOBODY) < 0 || setuid(NOBODY) < 0))
        return 1;
    AUTO_FREE char *folder = mem_printf("%s/a/closed", top);
    AUTO_FREE char *file = mem_printf("%s/file", folder);
    AUTO_FREE char *inner = mem_printf("%s/inner", folder);
    AUTO_FREE char *beside = mem_printf("%s/b", top);
    AUTO_FREE char *moved = mem_printf("%s/closed", beside);
    struct error err;
    int fd = path_make_directories(inner, 0755, &err) < 0 ? -1 : creat(file, 0644);
    if (fd < 0 || close(fd) < 0 || mkdir(beside, 0755) < 0 || chmod(inner, 0) < 0 ||
        chmod(folder, 0555) < 0) {
        return 2;
    }
    if (path_move(folder, moved) != 0 || access(folder, F_OK) == 0)
        return 3;
    if (path_move(folder, moved) != -ENOENT)
        return 4;
    if (chmod(moved, 0555) < 0 || path_remove_tree(moved, &err) < 0 || access(moved, F_OK) == 0)
        return 5;
    return 0;
}

static void test_closed_directories(void **state)
{
    (void)state;
    char top[] = "/tmp/meseta-files-XXXXXX";
    assert_non_null(mkdtemp(top));
    assert_int_equal(chmod(top, 0777), 0);
    pid_t pid = fork();
    if (pid == 0)
        _exit(move_and_remove(top));
    int status;
    assert_int_equal(waitpid(pid, &status, 0), pid);
    struct error err;
    assert_int_equal(path_remove_tree(top, &err), 0);
    assert_true(WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), 0);
}

enum { NO_MOUNTS = 77 };

// Makes this process see a kernel from before Linux 5.6.
static bool hide_openat2(void)
{
    struct sock_filter rules[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_openat2, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | ENOSYS),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    struct sock_fprog program = {sizeof(rules) / sizeof(rules[0]), rules};
    return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
           prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) == 0;
}

static bool make_file(const char *folder, const char *path)
{
    int fd = path_make_directories(folder, 0755, NULL) < 0 ? -1 : creat(path, 0644);
    return fd >= 0 && close(fd) == 0;
}

// The number of the step that failed, or 0. The volume is on the sandbox's own file system.
static int remove_around_a_volume(const char *top, bool is_old_kernel)
{
    if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0)
        return NO_MOUNTS;
    if (is_old_kernel && !hide_openat2())
        return NO_MOUNTS;
    if (chdir(top) < 0 || !make_file("volume", "volume/data") ||
        !make_file("sandbox/a/b", "sandbox/a/b/own") ||
        path_make_directories("sandbox/a/v", 0755, NULL) < 0 ||
        path_make_directories("sandbox/empty", 0755, NULL) < 0)
        return 1;
    if (mount("volume", "sandbox/a/v", NULL, MS_BIND, NULL) < 0)
        return NO_MOUNTS;
    if (path_remove_tree("sandbox", NULL) == 0 || access("volume/data", F_OK) < 0)
        return 2;
    if (access("sandbox/a/b", F_OK) == 0 || access("sandbox/empty", F_OK) == 0)
        return 3;
    if (path_remove_tree("sandbox/a/v", NULL) == 0 || access("volume/data", F_OK) < 0)
        return 4;
    return umount("sandbox/a/v") < 0 || path_remove_tree("sandbox", NULL) < 0 ? 5 : 0;
}

static void test_a_mounted_volume_keeps_its_files(void **state)
{
    (void)state;
    for (int is_old_kernel = 0; is_old_kernel <= 1; is_old_kernel++) {
        AUTO_FREE char *top = mem_printf("%s/meseta-mount-XXXXXX", getenv("TMPDIR") ?: "/tmp");
        int status;
        assert_non_null(mkdtemp(top));
        pid_t pid = fork();
        assert_true(pid >= 0);
        if (pid == 0)
            _exit(remove_around_a_volume(top, is_old_kernel));
        assert_int_equal(waitpid(pid, &status, 0), pid);
        assert_int_equal(path_remove_tree(top, NULL), 0);
        assert_true(WIFEXITED(status));
        if (WEXITSTATUS(status) == NO_MOUNTS)
            break; // that needs root
        assert_int_equal(WEXITSTATUS(status), 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_closed_directories),
        cmocka_unit_test(test_a_mounted_volume_keeps_its_files),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
