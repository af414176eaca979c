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
#include "auth/roster_address.h"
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
        {"{\"version\":1}", "it names no CA, or no master"},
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

static void expect_address(struct roster_address address, const char *text)
{
    assert_string_equal(address.text, text);
}

static void test_seats_and_addresses(void **state)
{
    (void)state;
    struct roster *roster =
        parse("{\"version\":1,\"authorities\":[\"PEM\"],\"masters\":["
              "{\"name\":\"m1\",\"key\":\"aa\",\"address\":\"a:1\",\"service\":\"a:2\","
              "\"hosts\":[\"a\",\"m1\",\"c\"]},"
              "{\"name\":\"m2\",\"key\":\"bb\",\"address\":\"b:1\"}]}");
    expect_address(roster_locate(roster, "b:1"), "b:1");
    assert_int_equal(roster_move_master(roster, "cc", "c", NULL), -ENOENT);
    assert_int_equal(roster_move_master(roster, "aa", "C", NULL), 0);
    assert_int_equal(roster_move_master(roster, "bb", "a", NULL), 0);
    assert_int_equal(roster_message(roster)->version, 1);
    assert_int_equal(roster_find_master(roster, "aa")->n_hosts, 2);
    expect_address(roster_locate(roster, "a:1"), "c:1");
    expect_address(roster_locate(roster, "a:2"), "c:2");
    expect_address(roster_locate(roster, "b:1"), "a:1");
    expect_address(roster_locate(roster, "x:1"), "x:1");
    expect_address(roster_locate(NULL, "a:1"), "a:1");
    expect_address(roster_service_address(roster_find_master(roster, "bb")), "");
    assert_string_equal(roster_seat_at(roster, "c:2"), "a:2");
    assert_string_equal(roster_seat_at(roster, "a:1"), "b:1");
    assert_null(roster_seat_at(roster, "b:1"));
    assert_string_equal(roster_seat_at(roster, "x:1"), "x:1");
    AUTO_FREE char *seats = roster_list_seats(roster, false);
    assert_string_equal(seats, "a:1,b:1");
    roster_free(roster);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_standings), cmocka_unit_test(test_replacing),
        cmocka_unit_test(test_refusing), cmocka_unit_test(test_seats_and_addresses)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
