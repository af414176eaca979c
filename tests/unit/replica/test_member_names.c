// SPDX-License-Identifier: Apache-2.0
//
// Lists of members, and how a process finds itself in one. Only addresses are looked up.

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/mem.h"
#include "replica/member/member_names.h"

static void test_a_list_is_spelled_in_one_way(void **state)
{
    (void)state;
    struct member_names list;
    assert_int_equal(member_names_parse(" M2:05051,\nm1 10.0.0.3,", 5050, &list, NULL), 0);
    assert_int_equal(list.count, 3);
    assert_string_equal(list.names[0].text, "10.0.0.3:5050");
    assert_string_equal(list.names[1].text, "m1:5050");
    assert_string_equal(list.names[2].text, "m2:5051");
    assert_string_equal(list.names[2].host, "m2");
}

static void test_bad_lists(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        {" , ", "empty"},
        {"a,A:5050", "listed twice"},
        {"a:", "is not HOST"},
        {":1", "is not HOST"},
        {"a:+1", "is not HOST"},
        {"[::1]:1", "is not HOST"},
        {"a\033b", "a\\x1bb"},
        {"a:0", "needs a port"},
        {"a:65536", "needs a port"},
        {"a,b,c,d,e,f,g,h,i,j", "at most 9"},
    };
    struct member_names list;
    struct error err;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        assert_int_equal(member_names_parse(rows[i][0], 5050, &list, &err), -EINVAL);
        if (strstr(err.text, rows[i][1]) == NULL)
            fail_msg("%s: %s", rows[i][0], err.text);
    }
    assert_int_equal(member_names_parse("a,b,c,d,e,f,g,h,i", 5050, &list, &err), 0);
    char name[MEMBER_HOST_SIZE + 1] = "";
    memset(name, 'a', MEMBER_HOST_SIZE);
    assert_int_equal(member_names_parse(name, 65535, &list, &err), -EINVAL);
    assert_int_equal(member_names_parse(name + 1, 65535, &list, &err), 0);
    assert_string_equal(strchr(list.names[0].text, ':'), ":65535");
}

static void test_which_entry_is_this_process(void **state)
{
    (void)state;
    static const struct {
        const char *list;
        struct member_self self;
        const char *found; // the name, or a part of the error
    } rows[] = {
        {"127.0.0.1:1,127.0.0.1:2", {"0.0.0.0", NULL, NULL, 2}, "127.0.0.1:2"},
        {"127.0.0.1,127.0.0.2", {"127.0.0.2", NULL, "127.0.0.1", 1}, "127.0.0.2:1"},
        {"127.0.0.1,192.0.2.1", {"0.0.0.0", "192.0.2.1", NULL, 1}, "192.0.2.1:1"},
        {"127.0.0.1,m2", {"0.0.0.0", NULL, "M2", 1}, "m2:1"},
        {"127.0.0.9,192.0.2.1", {"0.0.0.0", NULL, NULL, 1}, "127.0.0.9:1"},
        {"127.0.0.1,127.0.0.2", {"0.0.0.0", NULL, NULL, 1}, "both 127.0.0.1:1 and 127.0.0.2:1"},
        {"127.0.0.1,127.0.0.2", {"127.0.0.3", NULL, NULL, 1}, "no entry"},
        {"127.0.0.9,192.0.2.1", {"::", NULL, NULL, 1}, "127.0.0.9:1"},
        {"127.0.0.1:2", {"127.0.0.1", NULL, NULL, 1}, "no entry"},
    };
    struct env *env;
    assert_int_equal(env_new(&env, NULL), 0);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct member_names list;
        struct error err;
        size_t index = 0;
        assert_int_equal(member_names_parse(rows[i].list, 1, &list, NULL), 0);
        if (member_names_find_self(env, &list, &rows[i].self, &index, &err) == 0)
            assert_string_equal(list.names[index].text, rows[i].found);
        else
            assert_memory_equal(err.text, rows[i].found, strlen(rows[i].found));
    }
    env_free(env);
}

// No name is looked up for that.
static void test_the_name_of_the_machine_is_this_process(void **state)
{
    (void)state;
    char own[MEMBER_HOST_SIZE] = "";
    struct env *env;
    struct member_names list;
    size_t index;
    assert_int_equal(gethostname(own, sizeof(own) - 1), 0);
    own[strcspn(own, ".")] = '\0';
    AUTO_FREE char *text = mem_printf("192.0.2.1,%s,%sx,%s:2", own, own, own);
    if (member_names_parse(text, 1, &list, NULL) < 0)
        skip(); // no member can have such a name
    assert_int_equal(env_new(&env, NULL), 0);
    const struct member_self self = {"0.0.0.0", NULL, NULL, 1};
    assert_int_equal(member_names_find_self(env, &list, &self, &index, NULL), 0);
    assert_true(list.names[index].port == 1 && strcasecmp(list.names[index].host, own) == 0);
    env_free(env);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_list_is_spelled_in_one_way),
        cmocka_unit_test(test_bad_lists),
        cmocka_unit_test(test_which_entry_is_this_process),
        cmocka_unit_test(test_the_name_of_the_machine_is_this_process),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
