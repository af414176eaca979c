// SPDX-License-Identifier: Apache-2.0
//
// An address counts as lost only when the kernel says so.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <sched.h>
#include <stdio.h>
#include <sys/resource.h>

#include "env/own_address.h"

#define FOREIGN "203.0.113.77" // reserved for documentation; no packet is sent

static void test_a_failure_is_no_loss(void **state)
{
    (void)state;
    struct rlimit files;
    assert_true(own_address_is_gone(FOREIGN));
    assert_false(own_address_is_gone("m1") || own_address_is_here("m1"));
    assert_false(own_address_is_here("0.0.0.0"));
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &files), 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){0, files.rlim_max}), 0);
    bool is_known = own_address_is_gone(FOREIGN) || own_address_is_here(FOREIGN);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &files), 0);
    assert_false(is_known);
}

// Machines with keepalived or HAProxy often have this setting.
static void test_nonlocal_bind_hides_no_loss(void **state)
{
    (void)state;
    FILE *setting =
        unshare(CLONE_NEWNET) == 0 ? fopen("/proc/sys/net/ipv4/ip_nonlocal_bind", "we") : NULL;
    if (setting == NULL)
        skip();
    assert_true(fputs("1", setting) >= 0);
    assert_int_equal(fclose(setting), 0);
    assert_true(own_address_is_gone(FOREIGN));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_a_failure_is_no_loss),
                                       cmocka_unit_test(test_nonlocal_bind_hides_no_loss)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
