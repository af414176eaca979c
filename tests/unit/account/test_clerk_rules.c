// SPDX-License-Identifier: Apache-2.0
//
// What the clerk does for a master that shares its folders with an agent, and what it refuses.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "account/clerk.h"
#include "base/fd.h"

static char top[] = "/tmp/meseta-clerk-XXXXXX";
static char logins[] = "etc/logins";
static char *inputs[] = {logins};
static const char *const state_names[] = {"registry.", "group.db", NULL};
static gid_t group;
static struct clerk_rules rules = {
    .needs = {.program = "mesos-master", .work_dir = "lib/work/", .state_names = state_names},
    .log_dir = "log",
    .audit_log = "log/master.audit",
    .inputs = inputs,
    .input_count = 1,
    .groups = &group,
    .group_count = 1,
};

static bool allows(enum clerk_call call, const char *path, int flags, const char *other)
{
    struct clerk_request request = {.call = call, .flags = flags};
    snprintf(request.path, sizeof(request.path), "%s", path);
    snprintf(request.other, sizeof(request.other), "%s", other);
    return clerk_allows(&rules, &request);
}

static int set_up(void **state)
{
    (void)state;
    umask(022);
    rules.uid = geteuid() + 1;
    group = getegid();
    if (mkdtemp(top) == NULL || chdir(top) < 0)
        return -1;
    return path_make_directories("lib/work/meta", 0755, NULL) + mkdir("log", 0755) +
           mkdir("etc", 0755);
}

static int tear_down(void **state)
{
    (void)state;
    return path_remove_tree(top, NULL);
}

static void test_its_own_files(void **state)
{
    (void)state;
    assert_true(allows(CLERK_OPEN, "lib/work//registry.db", O_RDWR | O_CREAT, ""));
    assert_true(allows(CLERK_RENAME, "lib/work/group.db-wal", 0, "lib/work/group.db.old-wal"));
    assert_true(allows(CLERK_OPEN, "etc/logins", O_RDONLY, ""));
    assert_true(allows(CLERK_OPEN, "log/master.audit", O_WRONLY | O_APPEND | O_CREAT, ""));
    assert_true(allows(CLERK_SYMLINK, "log/mesos-master.INFO", 0, "mesos-master.m1.log"));
    assert_true(allows(CLERK_MKDIR, "lib", 0, ""));
}

static void test_no_call_reaches_other_files(void **state)
{
    (void)state;
    static const char *const paths[] = {"lib/work/meta",
                                        "lib/work/meta/agent.db",
                                        "lib/work/meta/registry.db",
                                        "lib/work/registry.x/../meta/agent.db",
                                        "lib/work/../registry.db",
                                        "lib/work/.is-new",
                                        "lib/workshop/registry.db",
                                        "lib/wo",
                                        "lib/work/registry.db x",
                                        "log/mesos-agent.INFO",
                                        "log/mesos-masters",
                                        "log/registry.db",
                                        "etc/logins2",
                                        "registry.db",
                                        ""};
    for (size_t i = 0; i < ARRAY_COUNT(paths); i++) {
        for (unsigned call = CLERK_STAT; call <= CLERK_CHGRP + 1; call++)
            if (allows((enum clerk_call)call, paths[i], O_RDONLY, "lib/work/registry.db"))
                fail_msg("call %u on '%s'", call, paths[i]);
        assert_false(allows(CLERK_RENAME, "lib/work/registry.db", 0, paths[i]));
    }
}

static void test_settings_are_only_read(void **state)
{
    (void)state;
    static const int flags[] = {O_WRONLY, O_RDWR, O_RDONLY | O_TRUNC, O_RDONLY | O_CREAT};
    for (size_t i = 0; i < ARRAY_COUNT(flags); i++)
        assert_false(allows(CLERK_OPEN, logins, flags[i], ""));
    for (unsigned call = CLERK_MKDIR; call <= CLERK_CHGRP; call++)
        assert_false(allows((enum clerk_call)call, logins, 0, "lib/work/registry.db"));
}

static void test_the_founding_file_may_be_removed(void **state)
{
    (void)state;
    rules.founding = "etc/founding.json";
    assert_true(allows(CLERK_UNLINK, rules.founding, 0, ""));
    assert_false(allows(CLERK_OPEN, rules.founding, O_WRONLY, ""));
    assert_false(allows(CLERK_UNLINK, logins, 0, ""));
    rules.founding = NULL;
}

static void test_no_link_leads_out(void **state)
{
    (void)state;
    assert_false(allows(CLERK_SYMLINK, "log/mesos-master.INFO", 0, "mesos-master.x/../../etc"));
    assert_false(allows(CLERK_SYMLINK, "log/mesos-master.INFO", 0, "mesos-agent.INFO"));
    assert_false(allows(CLERK_SYMLINK, "lib/work/registry.db", 0, "mesos-master.INFO"));
}

static void test_a_folder_that_the_user_can_change(void **state)
{
    (void)state;
    static const mode_t modes[] = {0757, 0775};
    for (size_t i = 0; i < ARRAY_COUNT(modes); i++) {
        assert_int_equal(chmod("lib", modes[i]), 0);
        assert_false(allows(CLERK_OPEN, "lib/work/registry.db", O_RDWR, ""));
    }
    assert_int_equal(chmod("lib", 0755), 0);
    rules.uid = geteuid();
    assert_false(allows(CLERK_OPEN, logins, O_RDONLY, ""));
    rules.uid++;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_its_own_files),
        cmocka_unit_test(test_no_call_reaches_other_files),
        cmocka_unit_test(test_settings_are_only_read),
        cmocka_unit_test(test_the_founding_file_may_be_removed),
        cmocka_unit_test(test_no_link_leads_out),
        cmocka_unit_test(test_a_folder_that_the_user_can_change),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
