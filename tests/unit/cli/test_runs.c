// SPDX-License-Identifier: Apache-2.0
//
// The words for runs, the report of their failures, and a program's output as JSON.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

#include "base/text.h"
#include "cli/app/cli_app.h"
#include "cli/cli_groups.h"
#include "cli/frame/cli_lines.h"
#include "cli/job/cli_runs.h"

static struct cli cli;

// The text has ` in place of the double quote.
static struct json_tree *parse(const char *text)
{
    char *copy = arena_strdup(cli.arena, text);
    struct json_tree *json;
    for (char *at = copy; (at = strchr(at, '`')) != NULL;)
        *at = '"';
    assert_int_equal(json_tree_read(cli.arena, copy, strlen(copy), &json, NULL), 0);
    return json;
}

static void failed_has_one_meaning(void **state)
{
    (void)state;
    const struct json_tree *run =
        parse("{`number`:17,`count`:9,`state`:`CANCELLED`,`counts`:{`COMPLETED`:2,`CANCELLED`:1,"
              "`TIMEOUT`:1,`OUT_OF_MEMORY`:2,`NODE_FAIL`:3}}");
    assert_string_equal(cli_run_counts(&cli, run), "2 completed, 6 failed, 1 cancelled");
    assert_string_equal(cli_run_state(&cli, run), "failed");
    assert_string_equal(
        cli_run_state(&cli, parse("{`state`:`PENDING`,`counts`:{`PENDING`:1,`FAILED`:1}}")),
        "pending");
    assert_false(cli_run_is_part(run, "017"));
    assert_true(cli_run_is_part(run, "17_0") && cli_run_is_part(run, "18"));
}

static void a_wait_is_told_in_words(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        {"{`reason`:`Held`}", "is held"},
        {"{`reason`:`Held`,`heldByAdmin`:true}", "is held by an admin"},
        {"{`reason`:`Held`,`heldByRestore`:true}", "is held by a restore"},
        {"{`reason`:`Held`,`heldByRestore`:true,`message`:`The state was restored, and it may have "
         "run after the backup`}",
         "is held by a restore, and may have run after the backup"},
        {"{`reason`:`Held`,`message`:`A task of it has failed on n2 after the backup`}",
         "is held. A task of it has failed on n2 after the backup"},
        {"{`reason`:`NodeResting`,`message`:`Not started: cannot enter /x`}",
         "only a quarantined node has room, after: Not started: cannot enter /x"},
        {"{`state`:`FAILED`,`notStarted`:true}", "not started"},
        {"{`state`:`NODE_FAIL`,`message`:`Its agent was away for too long`}",
         "node lost: Its agent was away for too long"},
        {"{`state`:`NODE_FAIL`,`message`:`The service lost its framework, as by a teardown`}",
         "The service lost its framework, as by a teardown"},
        {"{`state`:`NODE_FAIL`,`message`:`New words`,`messageCode`:`framework_lost`}", "New words"},
        {"{`reason`:`Held`,`message`:`New words`,`messageCode`:`may_have_run`}",
         "is held, and may have run after the backup"},
        {"{`reason`:`OfALaterRelease`}", "OfALaterRelease"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++)
        assert_string_equal(cli_run_why(&cli, parse("{}"), parse(rows[i][0])), rows[i][1]);
}

static bool are_alike(const char *a, const char *b)
{
    AUTO_BUF struct buf left = BUF_INIT, right = BUF_INIT;
    cli_run_put_error_key(parse(a), &left);
    cli_run_put_error_key(parse(b), &right);
    return strcmp(left.data, right.data) == 0;
}

static void errors_are_told_apart(void **state)
{
    (void)state;
    assert_true(are_alike("[`KeyError: 'a b'`]", "[`KeyError: 'c'`]"));
    assert_true(are_alike("[`cannot open data/s17.csv`]", "[`cannot open data/x4a.csv`]"));
    assert_true(are_alike("[`chrX`,`fatal: empty`,`took long`]", "[`chrY`,`fatal: empty`]"));
    assert_true(are_alike("[]", "[]"));
    assert_false(are_alike("[`KeyError: 'a'`]", "[`ValueError: 'a'`]"));
    assert_false(are_alike("[`Error: x`,`Execution halted`]", "[`Error: y`,`Execution halted`]"));
    assert_false(are_alike("[`can't read, won't go`]", "[`can't write, won't go`]"));
    assert_false(are_alike("[`open 'a`]", "[`open 'b`]"));
}

static void a_sample_is_called_one(void **state)
{
    (void)state;
    AUTO_BUF struct buf out = BUF_INIT;
    cli_run_put_causes(
        &cli,
        parse("{`number`:17,`array`:`0-99999`,`mem`:64,`summary`:{`withOtherCauses`:5,`causes`:["
              "{`state`:`FAILED`,`count`:900,`indices`:`3,9`,`hasMoreIndices`:true,`host`:`n2`,"
              "`examples`:[{`index`:3,`state`:`FAILED`,`exitCode`:1}],`read`:32,`endings`:["
              "{`index`:3,`count`:31,`lines`:[`a\\u001b[2J`]},{`index`:9,`count`:1,`lines`:[]}]},"
              "{`state`:`OUT_OF_MEMORY`,`count`:90,`indices`:`4`,`hasMoreIndices`:true,`unread`:"
              "`away`,`examples`:[{`index`:4,`state`:`OUT_OF_MEMORY`,`message`:`96MB`}]}]}}"),
        "17", &out);
    assert_string_equal(out.data,
                        "17_3 and 899 more: failed, exit code 1, all on n2 (indices 3,9,…)\n"
                        "  31 of the 32 that were read end like 17_3:\n"
                        "    a?[2J\n"
                        "  17_9 ends with:\n"
                        "    (the program wrote nothing)\n"
                        "17_4 and 89 more: failed, out of memory (asked for 64MB) (indices 4,…)\n"
                        "    (its output is not shown: away)\n"
                        "  Submit it again with a larger --mem, and --array=$(mesos job runs 17 "
                        "--state=out_of_memory -q | cut -d_ -f2 | paste -sd,)\n"
                        "5 more have other causes: mesos job runs 17 --state=failed,cancelled\n"
                        "For the whole output: mesos job logs 17 --stderr --state=failed\n"
                        "To run again what hit no limit: mesos job requeue 17 "
                        "--state=FAILED,node_fail --wait\n");
    buf_clear(&out);
    cli_run_put_causes(&cli,
                       parse("{`number`:17,`count`:9,`stdout`:`out.log`,`summary`:{`causes`:["
                             "{`state`:`FAILED`,`count`:1,`examples`:[{`index`:3}]}]}}"),
                       "17", &out);
    assert_non_null(strstr(out.data, "mesos job logs 17 --stderr\n"));
}

static void paths_are_those_of_the_service(void **state)
{
    (void)state;
    const struct json_tree *element = parse("{`index`:5,`number`:19,`hosts`:[`n1`,`n2`]}");
    const struct json_tree *run =
        parse("{`number`:17,`count`:9,`name`:`fit`,`user`:`ann`,`workDir`:`/w`,"
              "`stdout`:`%x-%A_%3a.%j.%t.%u.%N.%%`,`stderr`:`/e/%%a.%A%`}");
    assert_string_equal(cli_run_output_path(&cli, run, element, false),
                        "/w/fit-17_005.19.0.ann.n1.%");
    assert_string_equal(cli_run_output_path(&cli, run, element, true), "/e/%a.17");
    assert_false(cli_run_shares_output(run, false));
    assert_true(cli_run_shares_output(run, true));
    assert_null(cli_run_output_path(&cli, parse("{`stderr`:`e`}"), element, false));
}

static void a_pending_element_gets_no_wrong_file(void **state)
{
    (void)state;
    struct error err = {0};
    const struct json_tree *element = parse("{`state`:`PENDING`}");
    const struct json_tree *run = parse("{`user`:`root`,`submitted`:9e12,`stdout`:`/no/out-%N`}");
    assert_true(cli_run_open_output(run, element, "/etc/passwd", NULL, &err) < 0);
    assert_non_null(strstr(err.text, "older than the job"));
    const char *path = cli_run_output_path(&cli, run, element, false);
    assert_true(cli_run_open_output(run, element, path, NULL, &err) < 0);
    assert_non_null(strstr(err.text, "/no/out-%N, with its host in place of %N"));
}

static void a_drain_is_not_told_as_a_loss(void **state)
{
    (void)state;
    assert_string_equal(
        cli_app_name_lack(cli.arena, parse("{`reason`:`AgentMaintenance`,`declined`:1}")),
        "a drain or maintenance keeps it out on 1 agent (AgentMaintenance)");
    const struct json_tree *why = parse("{`reason`:`NoCorrespondingReservationFound`}");
    assert_non_null(strstr(cli_app_name_lack(cli.arena, why), "there is no reservation for it"));
}

static void output_becomes_lines_of_json(void **state)
{
    (void)state;
    struct cli_lines lines = {.file = "f"};
    AUTO_BUF struct buf out = BUF_INIT;
    cli_lines_put(&lines, "a\xc3", 2, &out);
    cli_lines_put(&lines, "\xa9\n\n\xff", 4, &out);
    cli_lines_end(&lines, &out);
    assert_string_equal(out.data,
                        "{\"file\":\"f\",\"line\":\"a\\u00e9\"}\n{\"file\":\"f\",\"line\":\"\"}\n"
                        "{\"file\":\"f\",\"line\":\"\\ufffd\"}\n");
    buf_clear(&out);
    cli_lines_put(&lines, "x", 1, &out);
    for (size_t i = 0; i < 32 * 1024; i++)
        cli_lines_put(&lines, "é", 2, &out);
    assert_true(text_ends_with(out.data, "\\u00e9\",\"continues\":true}\n"));
    assert_string_equal(lines.held.data, "é");
    cli_lines_end(&lines, &out);
}

static void every_command_takes_json(void **state)
{
    (void)state;
    for (size_t i = 0; cli_command_at(i) != NULL; i++)
        if (!cli_command_at(i)->has_output)
            fail_msg("`mesos %s` lacks -o json", cli_command_at(i)->name);
}

// The commands that had -o json in a release are 49. No other may follow the setting.
static void the_setting_reaches_no_further_command(void **state)
{
    (void)state;
    size_t count = 0;
    for (size_t i = 0; cli_command_at(i) != NULL; i++)
        count += cli_command_follows_setting(cli_command_at(i));
    assert_int_equal(count, 49);
}

int main(void)
{
    cli_groups = cli_all_groups;
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(failed_has_one_meaning),
        cmocka_unit_test(a_wait_is_told_in_words),
        cmocka_unit_test(errors_are_told_apart),
        cmocka_unit_test(a_sample_is_called_one),
        cmocka_unit_test(paths_are_those_of_the_service),
        cmocka_unit_test(a_pending_element_gets_no_wrong_file),
        cmocka_unit_test(a_drain_is_not_told_as_a_loss),
        cmocka_unit_test(output_becomes_lines_of_json),
        cmocka_unit_test(every_command_takes_json),
        cmocka_unit_test(the_setting_reaches_no_further_command),
    };
    cli.arena = arena_new(0, 0);
    int failures = cmocka_run_group_tests_name("cli-runs", tests, NULL, NULL);
    arena_free(cli.arena);
    return failures;
}
