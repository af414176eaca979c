// SPDX-License-Identifier: Apache-2.0
//
// What the clerk does for a master that shares its folders with an agent, and what it refuses.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "account/clerk.h"
#include "base/fd.h"

enum { WORK, LOGS, AUDIT, LOGINS, FOUNDING, PLACE_COUNT };

static char top[32], paths[PLACE_COUNT][64];
static struct clerk_place places[] = {
    {CLERK_WORK_DIR, paths[WORK]},     {CLERK_LOG_DIR, paths[LOGS]},
    {CLERK_AUDIT_LOG, paths[AUDIT]},   {CLERK_INPUT, paths[LOGINS]},
    {CLERK_FOUNDING, paths[FOUNDING]},
};
static const char *const state_names[] = {"registry.", "group.db", NULL};
static gid_t group;
static struct clerk_rules rules = {.program = "mesos-master",
                                   .state_names = state_names,
                                   .places = places,
                                   .place_count = PLACE_COUNT,
                                   .groups = &group,
                                   .group_count = 1};

// Returns the answer's error. Each request asks for all bits of the mode.
static int ask(enum clerk_call call, unsigned place, const char *name, int flags, const char *other)
{
    struct clerk_request request = {.call = call, .place = place, .flags = flags, .mode = 07777};
    struct clerk_answer answer;
    snprintf(request.name, sizeof(request.name), "%s", name);
    snprintf(request.other, sizeof(request.other), "%s", other);
    AUTO_CLOSE int fd = clerk_carry_out(&rules, &request, &answer);
    assert_int_equal(fd >= 0, call == CLERK_OPEN && answer.error == 0);
    return answer.error;
}

static void name_place(unsigned place, const char *path)
{
    snprintf(paths[place], sizeof(paths[place]), "%s", path);
}

static int read_input(const char *path)
{
    name_place(LOGINS, path);
    return ask(CLERK_OPEN, LOGINS, "", O_RDONLY, "");
}

static mode_t mode_of(const char *path)
{
    struct stat status;
    assert_int_equal(stat(path, &status), 0);
    return status.st_mode & 07777;
}

static int set_up(void **state)
{
    (void)state;
    static const char *const first[] = {"lib/work/", "log", "log/master.audit", "etc/logins",
                                        "etc/founding.json"};
    for (unsigned i = 0; i < PLACE_COUNT; i++)
        name_place(i, first[i]);
    umask(0);
    rules.uid = geteuid() + 1;
    group = getegid();
    snprintf(top, sizeof(top), "/tmp/meseta-clerk-XXXXXX");
    if (mkdtemp(top) == NULL || chdir(top) < 0)
        return -1;
    int r = path_make_directories("lib/work/meta", 0755, NULL);
    r |= mkdir("log", 0755) | mkdir("etc", 0755) | mkdir("theirs", 0775);
    return r | file_write("etc/logins", "", 0, NULL) | file_write("etc/founding.json", "", 0, NULL);
}

static int tear_down(void **state)
{
    (void)state;
    return path_remove_tree(top, NULL);
}

static void test_its_own_files(void **state)
{
    (void)state;
    assert_int_equal(ask(CLERK_OPEN, WORK, "group.db", O_RDWR | O_CREAT, ""), 0);
    assert_int_equal(ask(CLERK_RENAME, WORK, "group.db", 0, "group.db.old"), 0);
    assert_int_equal(ask(CLERK_STAT, WORK, "group.db", 0, ""), ENOENT);
    assert_int_equal(mode_of("lib/work/group.db.old"), 0644);
    assert_int_equal(ask(CLERK_OPEN, AUDIT, "", O_WRONLY | O_APPEND | O_CREAT, ""), 0);
    assert_int_equal(ask(CLERK_SYMLINK, LOGS, "mesos-master.INFO", 0, "mesos-master.m1.log"), 0);
    assert_int_equal(ask(CLERK_UNLINK, FOUNDING, "", 0, ""), 0);
    name_place(LOGS, "new/logs");
    assert_int_equal(ask(CLERK_OPEN, LOGS, "", O_RDONLY, ""), ENOENT);
    assert_int_equal(ask(CLERK_MKDIR, LOGS, "", 0, ""), 0);
    assert_int_equal(mode_of("new/logs"), 0755);
}

static void test_no_call_reaches_other_files(void **state)
{
    (void)state;
    static const char *const names[] = {"meta",
                                        "meta/registry.db",
                                        "registry.x/../meta",
                                        ".",
                                        "..",
                                        "/registry.db",
                                        "registry.db x",
                                        "mesos-agent.INFO",
                                        "mesos-masters",
                                        "mesos-master.x/../../etc/logins"};
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        for (unsigned place = 0; place <= PLACE_COUNT; place++)
            for (unsigned call = CLERK_STAT; call <= CLERK_CHMOD + 1; call++)
                if (ask((enum clerk_call)call, place, names[i], 0, "group.db") != CLERK_REFUSED)
                    fail_msg("call %u on '%s' in place %u", call, names[i], place);
        assert_int_equal(ask(CLERK_RENAME, WORK, "group.db", 0, names[i]), CLERK_REFUSED);
        assert_int_equal(ask(CLERK_SYMLINK, LOGS, "mesos-master.x", 0, names[i]), CLERK_REFUSED);
    }
    assert_int_equal(ask(CLERK_OPEN, LOGS, "group.db", O_RDONLY, ""), CLERK_REFUSED);
    assert_int_equal(symlink("../../etc/logins", "lib/work/group.db"), 0);
    assert_int_equal(ask(CLERK_OPEN, WORK, "group.db", O_RDWR, ""), CLERK_REFUSED);
}

static void test_settings_are_only_read(void **state)
{
    (void)state;
    static const int flags[] = {O_WRONLY, O_RDWR, O_RDONLY | O_TRUNC, O_RDONLY | O_CREAT};
    for (size_t i = 0; i < ARRAY_COUNT(flags); i++)
        for (unsigned place = LOGINS; place <= FOUNDING; place++)
            assert_int_equal(ask(CLERK_OPEN, place, "", flags[i], ""), CLERK_REFUSED);
    for (unsigned call = CLERK_MKDIR; call <= CLERK_CHMOD; call++)
        assert_int_equal(ask((enum clerk_call)call, LOGINS, "", 0, "group.db"), CLERK_REFUSED);
    assert_int_equal(read_input("etc"), CLERK_REFUSED);
}

static void test_the_log_of_a_database_gets_its_rights(void **state)
{
    (void)state;
    assert_int_equal(ask(CLERK_OPEN, WORK, "group.db", O_RDWR | O_CREAT, ""), 0);
    assert_int_equal(ask(CLERK_OPEN, WORK, "group.db-wal", O_RDWR | O_CREAT, ""), 0);
    assert_int_equal(chmod("lib/work/group.db", 0660), 0);
    assert_int_equal(ask(CLERK_CHMOD, WORK, "group.db-wal", 0, ""), 0);
    assert_int_equal(mode_of("lib/work/group.db-wal"), 0660);
    assert_int_equal(ask(CLERK_CHMOD, WORK, "group.db", 0, ""), 0);
    assert_int_equal(mode_of("lib/work/group.db"), 0644);
}

static void test_roots_links_are_followed(void **state)
{
    (void)state;
    char path[64];
    snprintf(path, sizeof(path), "%s/etc", top);
    assert_int_equal(symlink(path, "lib/far") | symlink("../lib/far/logins", "log/near"), 0);
    assert_int_equal(read_input("log/near"), 0);
    assert_int_equal(symlink("loop", "loop"), 0);
    assert_int_equal(read_input("loop"), ELOOP);
    assert_int_equal(read_input("etc/logins/x"), ENOTDIR);

    int ends[2]; // as a shell gives for <(command)
    assert_int_equal(pipe(ends), 0);
    snprintf(path, sizeof(path), "/proc/self/fd/%d", ends[0]);
    assert_int_equal(read_input(path), 0);
    close(ends[0]);
    close(ends[1]);
}

// Both ends of these chains are root's.
static void test_a_link_of_the_user_on_the_way(void **state)
{
    (void)state;
    assert_int_equal(symlink("../theirs/key", "etc/key") | symlink("../etc/logins", "theirs/key"),
                     0);
    assert_int_equal(read_input("etc/key"), CLERK_REFUSED);
    assert_int_equal(symlink("theirs/work", "work") | symlink("../etc", "theirs/work"), 0);
    name_place(WORK, "work");
    assert_int_equal(ask(CLERK_OPEN, WORK, "registry.sh", O_RDWR | O_CREAT, ""), CLERK_REFUSED);
    name_place(WORK, "theirs/new");
    assert_int_equal(ask(CLERK_MKDIR, WORK, "", 0, ""), CLERK_REFUSED);
    assert_int_equal(access("theirs/new", F_OK), -1);
}

static void test_a_folder_that_the_user_can_change(void **state)
{
    (void)state;
    assert_int_equal(chmod("etc", 0757), 0);
    assert_int_equal(read_input("etc/logins"), CLERK_REFUSED);
    assert_int_equal(chmod("etc", 0755), 0);
    rules.uid = geteuid();
    assert_int_equal(read_input("etc/logins"), CLERK_REFUSED);
}

static void test_a_folder_like_tmp(void **state)
{
    (void)state;
    assert_int_equal(chmod("etc", 01777) | chmod("lib", 01777) | chmod("log", 01777), 0);
    assert_int_equal(read_input("etc/logins"), 0);
    assert_int_equal(ask(CLERK_OPEN, WORK, "group.db", O_RDWR | O_CREAT, ""), 0);
    assert_int_equal(ask(CLERK_STAT, LOGS, "mesos-master.INFO", 0, ""), CLERK_REFUSED);
    assert_int_equal(link("etc/logins", "etc/second"), 0);
    assert_int_equal(read_input("etc/second"), CLERK_REFUSED);
}

static void test_a_folder_with_an_acl(void **state)
{
    (void)state;
    static const uint16_t tags[] = {ACL_USER_OBJ, ACL_USER, ACL_GROUP_OBJ, ACL_MASK, ACL_OTHER};
    struct {
        struct posix_acl_xattr_header header;
        struct posix_acl_xattr_entry entries[ARRAY_COUNT(tags)];
    } acl = {.header = {htole32(POSIX_ACL_XATTR_VERSION)}};
    for (size_t i = 0; i < ARRAY_COUNT(tags); i++)
        acl.entries[i] = (struct posix_acl_xattr_entry){
            htole16(tags[i]), htole16(tags[i] == ACL_OTHER ? 5 : 7), htole32(rules.uid)};
    group++;
    assert_int_equal(chmod("etc", 0775), 0);
    assert_int_equal(read_input("etc/logins"), 0);
    if (setxattr("etc", "system.posix_acl_access", &acl, sizeof(acl), 0) < 0)
        skip();
    assert_int_equal(read_input("etc/logins"), CLERK_REFUSED);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_its_own_files),
        TEST(test_no_call_reaches_other_files),
        TEST(test_settings_are_only_read),
        TEST(test_the_log_of_a_database_gets_its_rights),
        TEST(test_roots_links_are_followed),
        TEST(test_a_link_of_the_user_on_the_way),
        TEST(test_a_folder_that_the_user_can_change),
        TEST(test_a_folder_like_tmp),
        TEST(test_a_folder_with_an_acl),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
