// SPDX-License-Identifier: Apache-2.0
//
// Credentials in files and in headers.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <string.h>

#include "auth/credentials.h"
#include "base/mem.h"

#define HASH "$6$salt$abcdefghijklmnopqrstuvwxyz"

static void test_files(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        size_t count;
        struct credential last;
    } rows[] = {
        {"{\"credentials\":[{\"principal\":\"a\",\"secret\":\"b\"}]}", 1, {"a", "b", false}},
        {" {\"credentials\":[{\"principal\":\"a\",\"secret\":\"b\"},{\"principal\":\"\\u00e9\","
         "\"secret\":\"c:d e\"}]}",
         2,
         {"\xc3\xa9", "c:d e", false}},
        {"a b\n\n  c\t d  \n", 2, {"c", "d", false}},
        {"a " HASH, 1, {"a", HASH, true}},
        {"a !" HASH, 1, {"a", "!" HASH, true}},
        {"a *", 1, {"a", "*", true}},
        {"a !word", 1, {"a", "!word", false}},
        {"a $6$short", 1, {"a", "$6$short", false}},
        {"a b\na b", 2, {"a", "b", false}},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        AUTO_ARENA struct arena *arena = arena_new(0, 0);
        struct credential *list;
        struct error err;
        size_t count;
        if (credentials_parse(arena, rows[i].text, &list, &count, &err) < 0)
            fail_msg("%s: %s", rows[i].text, err.text);
        assert_int_equal(count, rows[i].count);
        assert_string_equal(list[count - 1].principal, rows[i].last.principal);
        assert_string_equal(list[count - 1].secret, rows[i].last.secret);
        assert_int_equal(list[count - 1].is_hashed, rows[i].last.is_hashed);
    }
}

static void test_bad_files(void **state)
{
    (void)state;
    static const struct {
        const char *text, *error;
    } rows[] = {
        {"", "there is no credential in it"},
        {"a", "line 1 is not 'principal secret'"},
        {"a b\n\na hunter2 c", "line 3 is not 'principal secret'"},
        {"a b\na hunter2", "the principal 'a' has two secrets"},
        {"a:b hunter2", "line 1: the principal 'a:b' has a colon in it, and so can never log in "
                        "over HTTP"},
        {"{\"credentials\":[{\"principal\":\"a\"}]}", "the principal 'a' has no secret"},
        {"{\"credentials\":[{\"principal\":\"\",\"secret\":\"hunter2\"}]}",
         "a principal has no name"},
        {"{\"credentials\":[{\"secret\":\"hunter2\"}]}", NULL},
        {"{\"credentials\":[{\"principal\":\"a\",\"secret\":{\"hunter2\":1}}]}", NULL},
        {"{\"credentials\":[{\"principal\":\"a\",\"secret\":\"hunter2}]}", NULL},
        {"{\"credentials\":[{\"principal\":\"a\",\"secret\":hunter2}]}", NULL},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        AUTO_ARENA struct arena *arena = arena_new(0, 0);
        struct credential *list;
        struct error err;
        size_t count;
        assert_true(credentials_parse(arena, rows[i].text, &list, &count, &err) < 0);
        if (rows[i].error != NULL)
            assert_string_equal(err.text, rows[i].error);
        if (strstr(err.text, "hunter2") != NULL)
            fail_msg("It shows the secret: %s", err.text);
    }
}

static void test_one(void **state)
{
    (void)state;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct credential c;
    struct error err;
    assert_int_equal(credential_parse(arena, "{\"principal\":\"a\",\"secret\":\"b\"}", &c, NULL),
                     0);
    assert_string_equal(c.principal, "a");
    assert_string_equal(c.secret, "b");
    assert_int_equal(credential_parse(arena, "a b\n", &c, NULL), 0);
    assert_int_equal(credential_parse(arena, "a b\nc d", &c, &err), -EINVAL);
    assert_string_equal(err.text, "there is not one credential in it, but 2");
    assert_int_equal(credential_parse(arena, "a " HASH, &c, &err), -EINVAL);
}

static void test_headers(void **state)
{
    (void)state;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct credential c;
    AUTO_FREE char *header = credential_make_header("user", "a:b");
    assert_string_equal(header, "Basic dXNlcjphOmI=");
    assert_true(credential_from_header(arena, header, &c));
    assert_string_equal(c.principal, "user");
    assert_string_equal(c.secret, "a:b");
    assert_true(credential_from_header(arena, "basic Og==", &c));
    const char *const bad[] = {NULL,
                               "",
                               "Basic",
                               "Basic ",
                               "Basic dXNlcg==",
                               "Basic !",
                               "Basic dQA6",
                               "Bearer dXNlcjphOmI="};
    for (size_t i = 0; i < ARRAY_COUNT(bad); i++)
        assert_false(credential_from_header(arena, bad[i], &c));
}

static void test_comparison(void **state)
{
    (void)state;
    assert_true(credential_is_secret("abc", "abc"));
    assert_true(credential_is_secret("", ""));
    const char *const others[] = {"", "ab", "abd", "abcabc", "abca", "Abc"};
    for (size_t i = 0; i < ARRAY_COUNT(others); i++) {
        assert_false(credential_is_secret("abc", others[i]));
        assert_false(credential_is_secret(others[i], "abc"));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_files),      cmocka_unit_test(test_bad_files),
        cmocka_unit_test(test_one),        cmocka_unit_test(test_headers),
        cmocka_unit_test(test_comparison),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
