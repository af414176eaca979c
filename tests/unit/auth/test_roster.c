// SPDX-License-Identifier: Apache-2.0
//
// The roster: what it refuses, and the standing of each kind of principal.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <string.h>

#include "auth/roster.h"
#include "base/mem.h"

#define HEAD                                                                                       \
    "{\"version\":1,\"authorities\":[\"PEM\"],"                                                    \
    "\"masters\":[{\"name\":\"m1\",\"key\":\"aa\",\"address\":\"m1:5050\"}]"

static struct roster *parse(const char *text)
{
    struct roster *roster = NULL;
    struct error err;
    assert_int_equal(roster_parse(text, strlen(text), &roster, &err), 0);
    return roster;
}

static void test_standings(void **state)
{
    (void)state;
    static const struct {
        const char *principal;
        enum rank rank;
        const char *user;
    } rows[] = {
        {NULL, RANK_UNLISTED, NULL},
        {"ops", RANK_UNLISTED, NULL},
        {"ops:member", RANK_NONE, NULL},
        {"master:m1", RANK_ADMIN, NULL},
        {"master:m2", RANK_NONE, NULL},
        {"agent:m1", RANK_AGENT, NULL},
        {"ann", RANK_ADMIN, "ann"},
        {"ann:member", RANK_MEMBER, "ann"},
        {"eve", RANK_VIEWER, "eve"},
        {"eve:member", RANK_VIEWER, "eve"},
        {"joe", RANK_NONE, "joe"},
        {"spark", RANK_MEMBER, "hadoop"},
        {"of-later-release", RANK_NONE, "x"},
    };
    struct roster *roster =
        parse(HEAD ",\"accounts\":[{\"name\":\"ann\",\"role\":\"admin\"},"
                   "{\"name\":\"eve\",\"role\":\"viewer\"},{\"name\":\"joe\",\"role\":\"none\"},"
                   "{\"name\":\"spark\",\"role\":\"member\",\"user\":\"hadoop\"},"
                   "{\"name\":\"of-later-release\",\"role\":\"auditor\",\"user\":\"x\"}]}");
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct standing standing = roster_find_standing(roster, rows[i].principal);
        assert_int_equal(standing.rank, rows[i].rank);
        assert_string_equal(standing.user != NULL ? standing.user : "-",
                            rows[i].user != NULL ? rows[i].user : "-");
    }
    assert_int_equal(roster_find_standing(NULL, "master:m1").rank, RANK_UNLISTED);
    roster_free(roster);
}

static void test_replacing(void **state)
{
    (void)state;
    struct roster *roster = parse(HEAD "}");
    assert_string_equal(roster_find_master(roster, "aa")->name, "m1");
    assert_null(roster_find_master(roster, "bb"));
    assert_false(roster_is_revoked(roster, "bb"));
    roster_replace(roster, parse(HEAD ",\"revoked\":[{\"key\":\"bb\",\"until\":5}]}"));
    assert_true(roster_is_revoked(roster, "bb"));
    roster_free(roster);
}

static void test_refusing(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        const char *error;
    } rows[] = {
        {"{\"version\":1}", "it names no authority, or no master"},
        {HEAD ",\"accounts\":[{\"name\":\"a\",\"role\":\"viewer\"},"
              "{\"name\":\"a\",\"role\":\"admin\"}]}",
         "it lists the account 'a' twice"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct roster *roster;
        struct error err;
        assert_int_equal(roster_parse(rows[i].text, strlen(rows[i].text), &roster, &err), -EINVAL);
        assert_string_equal(err.text, rows[i].error);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_standings),
                                       cmocka_unit_test(test_replacing),
                                       cmocka_unit_test(test_refusing)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
