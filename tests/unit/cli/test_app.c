// SPDX-License-Identifier: Apache-2.0
//
// What `mesos app` shows: differences of definitions, and a program's lines without the executor's.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

#include "cli/app/cli_app.h"
#include "remote/cli_notes.h"

#define STAMP "1230 03:35:52.123456    47 "

// The text has ' for ".
static struct json_tree *parse(struct arena *arena, const char *text)
{
    struct json_tree *json = NULL;
    char *copy = arena_strdup(arena, text);
    for (char *at = copy; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    assert_int_equal(json_tree_read(arena, copy, strlen(copy), &json, NULL), 0);
    return json;
}

static void expect_diff(const char *before, const char *after, const char *lines)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_BUF struct buf out = BUF_INIT;
    cli_diff_put(cli_diff_find(arena, parse(arena, before), parse(arena, after)), false, &out);
    assert_string_equal(out.size > 0 ? out.data : "", lines);
}

static void differences_name_their_fields(void **state)
{
    (void)state;
    expect_diff("{'version':'1','labels':{},'a':1,'b':2}", "{'b':2,'a':1,'version':'2'}", "");
    expect_diff("{'mem':32.0,'cpus':0.1}", "{'mem':64.0,'cpus':0.1}",
                "  - /mem: 32\n  + /mem: 64\n");
    expect_diff("{'env':{'version':'1.0','B':''}}", "{'env':{'version':'2.0'}}",
                "  - /env/version: \"1.0\"\n  + /env/version: \"2.0\"\n  - /env/B: \"\"\n");
    expect_diff("{}", "{'env':{'A':'\\u001b'},'args':['a',1]}",
                "  + /env/A: \"\\x1b\"\n  + /args: [\"a\", 1]\n");
    expect_diff("{'c':[{'p':1,'q':2}]}", "{'c':[{'p':1,'q':3},{'p':4}]}",
                "  - /c(0)/q: 2\n  + /c(0)/q: 3\n  + /c(1): {p: 4}\n");
}

static void a_script_shows_the_lines_that_differ(void **state)
{
    (void)state;
    expect_diff("{'c':'a\\nb\\nz\\n'}", "{'c':'a\\nxb\\nz\\n'}",
                "  - /c, line 2: b\n  + /c, line 2: xb\n");
    expect_diff("{'c':'a\\nz'}", "{'c':'a\\nb\\nz'}", "  + /c, line 2: b\n");
    expect_diff("{'c':'a\\na\\na\\n'}", "{'c':'a\\na\\n'}", "  - /c, line 3: a\n");
}

static void expect_filtered(const char *text, const char *wanted, const char *left)
{
    AUTO_BUF struct buf held = BUF_INIT, out = BUF_INIT;
    buf_puts(&held, text);
    cli_notes_filter(&held, true, &out);
    assert_string_equal(out.size > 0 ? out.data : "", wanted);
    assert_string_equal(held.size > 0 ? held.data : "", left);
}

static void only_routine_lines_are_left_out(void **state)
{
    (void)state;
    static const char others[] = "I" STAMP "main.cc:1] the program's own glog\n"
                                 "E" STAMP "mesos_executor.c:347] Failed to start\n"
                                 "W" STAMP "fetcher] Fetching past the cache\n50%";
    expect_filtered("I" STAMP "one_task.c:289] Received\nmine\nI" STAMP "fetcher] Fetched\n",
                    "mine\n", "");
    expect_filtered("halI" STAMP "mesos_executor.c:1] Forked\nf\nW" STAMP "check.c:1] failed\n",
                    "half\n", "");
    expect_filtered(others, others, "");
    expect_filtered("a\nI" STAMP "fetcher] Fet", "a\n", "I" STAMP "fetcher] Fet");
}

static void a_check_says_why_it_failed(void **state)
{
    (void)state;
    static const char text[] = "W" STAMP "check.c:120] Check for task 't' failed: old\n"
                               "W" STAMP "check.c:120] Check for task 't' failed: status 404\n"
                               "W" STAMP "check.c:128] Check for task 't' failed 2 times\n";
    AUTO_BUF struct buf out = BUF_INIT;
    cli_notes_put_check(text, strlen(text), &out);
    assert_string_equal(out.data, "status 404");
}

static void a_line_cannot_move_the_cursor(void **state)
{
    (void)state;
    static const char line[] = "\033[31mé\t\033[2J\r!\r";
    AUTO_BUF struct buf plain = BUF_INIT, coloured = BUF_INIT;
    cli_notes_put_harmless(line, strlen(line), false, &plain);
    cli_notes_put_harmless(line, strlen(line), true, &coloured);
    assert_string_equal(plain.data, "é\t?[2J?!");
    assert_string_equal(coloured.data, "\033[31mé\t?[2J?!\033[0m");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(differences_name_their_fields),
        cmocka_unit_test(a_script_shows_the_lines_that_differ),
        cmocka_unit_test(only_routine_lines_are_left_out),
        cmocka_unit_test(a_check_says_why_it_failed),
        cmocka_unit_test(a_line_cannot_move_the_cursor),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
