// SPDX-License-Identifier: Apache-2.0
//
// What a process can still do with limits when it has given up root.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "env/become.h"

enum { NOBODY = 65534 };

static int wait_for_status(pid_t child)
{
    int status;
    return waitpid(child, &status, 0) == child && WIFEXITED(status) ? WEXITSTATUS(status) : 99;
}

// The target is of the same user. So only the filter refuses, whatever capabilities root has here.
static int try_limits(void)
{
    const struct rlimit few = {64, 64};
    if (become_user(&(struct become_user){.uid = NOBODY, .gid = NOBODY}) < 0)
        return 1;
    if (getuid() != NOBODY || getgid() != NOBODY || setuid(0) == 0)
        return 2;
    if (setrlimit(RLIMIT_NOFILE, &few) < 0)
        return 3;
    pid_t child = fork();
    if (child == 0)
        _exit(prlimit(getppid(), RLIMIT_NOFILE, &few, NULL) < 0 && errno == EPERM ? 0 : 4);
    return wait_for_status(child);
}

static void test_only_its_own_limits_can_be_changed(void **state)
{
    (void)state;
    if (geteuid() != 0 || prctl(PR_GET_SECCOMP) < 0)
        skip();
    pid_t child = fork();
    if (child == 0)
        _exit(try_limits());
    assert_int_equal(wait_for_status(child), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_only_its_own_limits_can_be_changed)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
