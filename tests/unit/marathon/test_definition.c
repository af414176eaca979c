// SPDX-License-Identifier: Apache-2.0
//
// definitions.json: apps as users write them, and what becomes of each.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "base/mem.h"
#include "base/text_file.h"
#include "marathon/definition/definition.h"
#include "marathon/definition/id.h"
#include "marathon/definition/spec.h"

static char *text_of(struct arena *arena, const struct json_tree *json)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &text);
    json_tree_put(&w, json);
    return arena_strdup(arena, text.data);
}

static struct json_tree *store(struct arena *arena, const Marathon__App *app)
{
    return doc_parse(arena, definition_store(arena, app));
}

static void expect_equal(struct arena *arena, const char *about, const struct json_tree *is,
                         const struct json_tree *expected)
{
    if (!json_tree_is_equal(is, expected))
        fail_msg("%s:\n%s\ninstead of\n%s", about, text_of(arena, is), text_of(arena, expected));
}

static void check_errors(struct arena *arena, const char *about, const struct problems *problems,
                         const struct json_tree *expected)
{
    struct json_tree *paths = json_tree_new(arena, JSON_TREE_ARRAY, NULL);
    if (problems->details != NULL)
        JSON_TREE_FOREACH (problems->details, one)
            json_tree_add(paths, json_tree_new(arena, JSON_TREE_TEXT, json_tree_text(one, "path")));
    expect_equal(arena, about, paths, expected);
}

static void check(struct arena *arena, const struct json_tree *row)
{
    static const struct json_tree none = {.type = JSON_TREE_ARRAY};
    struct place root = {0};
    struct problems problems = {.arena = arena};
    struct definition_order order = {.base = "/"};
    const char *role = json_tree_text(row, "role"); // of the service
    const struct definition_rules rules = {.role = role[0] != '\0' ? role : "*"};
    const char *about = json_tree_text(row, "about");
    const struct json_tree *whole = json_tree_get(row, "whole");
    const struct json_tree *errors = json_tree_get(row, "errors");
    struct json_tree *former = json_tree_find((struct json_tree *)(uintptr_t)row, "former");
    if (former != NULL) {
        order.former = definition_read(&problems, &rules, former, &order, &root);
        assert_non_null(order.former);
        order.id = "/web";
    }
    struct json_tree *given = json_tree_find((struct json_tree *)(uintptr_t)row, "given");
    const Marathon__App *read = definition_read(&problems, &rules, given, &order, &root);
    check_errors(arena, about, &problems, errors->type == JSON_TREE_NULL ? &none : errors);
    assert_int_equal(read == NULL, errors->count > 0);
    if (read == NULL)
        return;
    const struct json_tree *app = store(arena, read);
    expect_equal(arena, about, store(arena, definition_load(arena, app)), app);
    if (whole->type != JSON_TREE_NULL)
        expect_equal(arena, about, app, whole);
    JSON_TREE_FOREACH (json_tree_get(row, "has"), one)
        expect_equal(arena, about, json_tree_get(app, one->key), one);
    JSON_TREE_FOREACH (json_tree_get(row, "lacks"), one)
        if (json_tree_get(app, one->text)->type != JSON_TREE_NULL)
            fail_msg("%s: there is %s", about, one->text);
    // What is shown can be given back, and stays as it is.
    const Marathon__App *again = definition_read(
        &problems, &rules, doc_parse(arena, doc_print_message(arena, &shape_app, read)),
        &(struct definition_order){.base = "/"}, &root);
    if (again == NULL)
        fail_msg("%s: %s", about, text_of(arena, problems.details));
    expect_equal(arena, about, store(arena, again), app);
}

static void test_definitions(void **state)
{
    (void)state;
    AUTO_FREE char *text = NULL;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *rows;
    assert_int_equal(text_file_read(DEFINITIONS, 1 << 20, &text, NULL), 0);
    assert_int_equal(json_tree_read(arena, text, strlen(text), &rows, NULL), 0);
    assert_true(rows->count > 40);
    JSON_TREE_FOREACH (rows, row)
        check(arena, row);
}

static void test_a_bad_id_gets_a_good_one(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        {"/shop/My_App", "such as 'my-app'"},
        {"-web  2.", "such as 'web-2'"},
        {"__", "such as 'my-app'"},
        {"relat\xc3\xb3rio", "such as 'my-app'"},
        {"Aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa_bbbbbbbbbbbbbbbbbbbb",
         "aaa'"},
    };
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        const char *id;
        struct error err;
        assert_true(id_resolve(arena, "/", rows[i][0], &id, &err) < 0);
        assert_non_null(strstr(err.text, rows[i][1]));
        assert_null(strpbrk(err.text, "[^$"));
    }
}

static void test_ids(void **state)
{
    (void)state;
    static const struct {
        const char *base, *text, *id;
    } rows[] = {
        {"/", "a", "/a"},   {"/", "/a/b/", "/a/b"},     {"/x", "a", "/x/a"},
        {"/x", "/a", "/a"}, {"/x/y", "../a", "/x/a"},   {"/", "..", "/"},
        {"/", "", "/"},     {"/x", "./a//b", "/x/a/b"}, {"/", "a.b-c.1", "/a.b-c.1"},
        {"/", "-a", NULL},  {"/", "a-", NULL},          {"/", "a..b", NULL},
        {"/", "A", NULL},   {"/", "a_b", NULL},         {"/", "a-.b", NULL},
        {"/", "a b", NULL},
    };
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        const char *id;
        int r = id_resolve(arena, rows[i].base, rows[i].text, &id, NULL);
        assert_int_equal(r < 0, rows[i].id == NULL);
        if (r == 0)
            assert_string_equal(id, rows[i].id);
    }
    assert_string_equal(id_reverse(arena, "/a/b/c"), "c.b.a");
    assert_string_equal(id_join(arena, "/a/b/c", '_'), "a_b_c");
    assert_true(id_is_in("/a/b", "/a") && id_is_in("/a", "/a") && id_is_in("/a", "/"));
    assert_false(id_is_in("/ab", "/a"));
}

static void test_constraints(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        const char *there; // values that instances have, one a letter
        const char *value;
        size_t instances;
        bool is_allowed;
    } rows[] = {
        {"[\"f\",\"UNIQUE\"]", "ab", "c", 4, true},
        {"[\"f\",\"UNIQUE\"]", "ab", "b", 4, false},
        {"[\"f\",\"UNIQUE\"]", "", NULL, 4, false},
        {"[\"f\",\"CLUSTER\",\"a\"]", "", "a", 4, true},
        {"[\"f\",\"CLUSTER\",\"a\"]", "", "b", 4, false},
        {"[\"f\",\"CLUSTER\"]", "", "b", 4, true},
        {"[\"f\",\"CLUSTER\"]", "a", "b", 4, false},
        {"[\"f\",\"GROUP_BY\"]", "aab", "b", 4, true},
        {"[\"f\",\"GROUP_BY\"]", "aab", "a", 4, false},
        {"[\"f\",\"GROUP_BY\"]", "aab", "c", 4, true},
        {"[\"f\",\"GROUP_BY\",\"2\"]", "ab", "c", 4, false},
        {"[\"f\",\"GROUP_BY\",\"2\"]", "a", "a", 4, true},
        {"[\"f\",\"GROUP_BY\",\"2\"]", "aa", "a", 4, false},
        {"[\"f\",\"GROUP_BY\",\"2\"]", "aab", "a", 5, true},
        {"[\"f\",\"GROUP_BY\",\"2\"]", "aaab", "b", 5, true},
        {"[\"f\",\"GROUP_BY\",\"2\"]", "aaabb", "b", 5, false},
        {"[\"f\",\"MAX_PER\",\"2\"]", "a", "a", 4, true},
        {"[\"f\",\"MAX_PER\",\"2\"]", "aa", "a", 4, false},
        {"[\"f\",\"LIKE\",\"ab+\"]", "", "abb", 4, true},
        {"[\"f\",\"LIKE\",\"ab+\"]", "", "abbc", 4, false},
        {"[\"f\",\"UNLIKE\",\"ab+\"]", "", "abbc", 4, true},
        {"[\"f\",\"UNLIKE\",\"ab+\"]", "", "ab", 4, false},
        {"[\"f\",\"UNLIKE\",\"ab+\"]", "", NULL, 4, true},
        {"[\"f\",\"IS\",\"a\"]", "", "a", 4, true},
        {"[\"f\",\"IS\",\"a\"]", "", "b", 4, false},
    };
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct json_tree *json;
        struct constraint c;
        struct tally tally = {0};
        assert_int_equal(json_tree_read(arena, rows[i].text, strlen(rows[i].text), &json, NULL), 0);
        assert_int_equal(constraint_read(shape_load(arena, &shape_constraint, json), &c, NULL), 0);
        constraint_compile(&c);
        for (const char *at = rows[i].there; *at != '\0'; at++)
            tally_add(&tally, arena_strndup(arena, at, 1));
        if (constraint_allows(&c, &tally, rows[i].value, rows[i].instances) != rows[i].is_allowed)
            fail_msg("%s with '%s' and %s", rows[i].text, rows[i].there, rows[i].value);
        tally_free(&tally);
        constraint_free(&c);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_definitions),
        cmocka_unit_test(test_ids),
        cmocka_unit_test(test_a_bad_id_gets_a_good_one),
        cmocka_unit_test(test_constraints),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
