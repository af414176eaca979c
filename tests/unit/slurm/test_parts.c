// SPDX-License-Identifier: Apache-2.0
//
// Slurm's commands without a cluster: their parsers, and the placement of steps.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "base/mem.h"
#include "slurm/submit.h"
#include "slurm/views.h"

static struct arena *arena;
static struct error err;

// Returns the values and the other words, or the error.
static const char *parse(const char *command, const char *line)
{
    struct slurm_options o = slurm_options_make(
        arena, command, strcmp(command, "sacct") == 0 ? slurm_sacct.options : slurm_job_options);
    o.stops_at_word = strcmp(command, "sacct") != 0;
    if (slurm_options_parse(&o, words_split(arena, line, ' ').items, &err) < 0)
        return err.text;
    return arena_printf(arena, "%s|%s", words_join(&o.values, " "), words_join(&o.words, " "));
}

static void test_command_lines(void **state)
{
    (void)state;
    static const char *const rows[][3] = {
        {"srun", "-lN2 -n 4 --cpus-per-t=3 ls -l", "label= nodes=2 ntasks=4 cpus-per-task=3|ls -l"},
        {"srun", "-K --exclusive x", "kill-on-bad-exit= exclusive=|x"},
        {"srun", "-K0 --mem 1 -- -x", "kill-on-bad-exit=0 mem=1|-x"},
        {"sbatch", "-J a -J b --get-user-env=L", "job-name=b get-user-env=L|"},
        {"sbatch", "--mem-per-c=1 --cpus-per-g=2", "mem-per-cpu=1 cpus-per-gpu=2|"},
        {"srun", "-W5 -K", "wait=5 kill-on-bad-exit=|"},
        {"salloc", "-K -I5 x", "kill-command= immediate=5|x"},
        {"sbatch", "--label", "unrecognized option '--label'"},
        {"sbatch", "--mail=x",
         "option '--mail=x' is ambiguous; possibilities: '--mail-type' '--mail-user'"},
        {"sbatch", "--copy=.",
         "unrecognized option '--copy'. To upload a directory, use `mesos job submit --copy=DIR`"},
        {"sacct", "a -n - -- -b", "noheader=|a - -b"},
        {"sbatch", "--parsable=1", "option '--parsable' doesn't allow an argument"},
        {"sbatch", "--time", "option '--time' requires an argument"},
        {"sbatch", "-t", "option requires an argument -- 't'"},
        {"sacct", "-j 1 x --job 2,3 --parsable -V", "jobs=1,2,3 parsable= version=|x"},
        {"sacct", "-nu root -o Account%256 | tail -1", "invalid option -- '1'"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++)
        assert_string_equal(parse(rows[i][0], rows[i][1]), rows[i][2]);
}

static void test_script_lines(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        {"#!/bin/sh\n\n  # x\n#SBATCH -J \"a b\" -n2 # -n3\n#SBATCH --comment='#'\\ x",
         "job-name=a b ntasks=2 comment=# x|"},
        {"#!/bin/sh\n##SBATCH -n2\n# SBATCH -n3\n #SBATCH -n4\n", "|"},
        {"#!/bin/sh\n#SBATCH -n2\ntrue\n#SBATCH --nonsense\n",
         "ntasks=2|the #SBATCH in line 4 is only a comment, because a command comes before it"},
        {"#!/bin/sh\n#SBATCH --licence=x\n",
         "#SBATCH in line 2: unrecognized option '--licence=x'"},
        {"#!/bin/sh\n#SBATCH -n 2 \\\n#SBATCH -J a\\\n", "ntasks=2 job-name=a|"},
        {"#!/bin/sh\n#SLURM settings\n#SLURM -n2\n", "ntasks=2|"},
        {"#SLURM - our settings\n#SLURM ------\n#SLURM -- note\n##SLURM -N8\n", "|"},
        {"#SLURM --note\n", "#SLURM in line 1: unrecognized option '--note'"},
        {"true\n#SLURM -N8\n",
         "|the #SLURM in line 2 is only a comment, because a command comes before it"},
        {"#!/bin/sh\n#SBATCH -J a b\n",
         "#SBATCH in line 2: Invalid directive found in batch script: b"},
        {"#!/bin/sh\n#SBATCH -J 'a\n", "#SBATCH in line 2: Unmatched '"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct slurm_options o = slurm_options_make(arena, "sbatch", slurm_job_options);
        struct words warnings = {.arena = arena};
        int r = slurm_options_parse_script(&o, rows[i][0], &warnings, &err);
        assert_string_equal(r < 0 ? err.text
                                  : arena_printf(arena, "%s|%s", words_join(&o.values, " "),
                                                 words_join(&warnings, ",")),
                            rows[i][1]);
    }
}

static void test_the_command_line_wins_over_variables_and_these_over_lines(void **state)
{
    (void)state;
    struct slurm_options o = slurm_options_make(arena, "sbatch", slurm_job_options);
    struct words variables = words_split(arena, "SBATCH_TIMELIMIT=7 SBATCH_JOB_NAME=v", ' ');
    struct slurm_needs needs;
    struct words warnings = {.arena = arena};
    o.rank = 2;
    assert_int_equal(
        slurm_options_parse(&o, (const char *[]){"-Jc", "--mem-per-cpu=5", NULL}, &err), 0);
    o.rank = 1;
    slurm_options_read_variables(&o, &variables);
    o.rank = 0;
    assert_int_equal(slurm_options_parse_script(
                         &o, "#SBATCH -Js -t9 --mem=1G -N2-4 --signal=B:USR1", &warnings, &err),
                     0);
    assert_int_equal(slurm_read_needs(&o, 0, &needs, &err), 0);
    assert_string_equal(slurm_option(&o, "job-name"), "c");
    assert_true(needs.limit == 420 && needs.memory == 0 && needs.memory_per_cpu == 5 &&
                needs.nodes == 2);
    assert_true(needs.signal == SIGUSR1 && needs.signal_to == SLURM_TO_SCRIPT &&
                needs.signal_before == 60);
}

static void test_bad_values_are_named(void **state)
{
    (void)state;
    static const char *const lines[] = {
        "--ntasks=0",    "--nodes=3-2",   "--gres=gpu:a:b:1",       "--time=1h",
        "--signal=USR3", "--open-mode=x", "--mem=1 --mem-per-cpu=1"};
    for (size_t i = 0; i < ARRAY_COUNT(lines); i++) {
        struct slurm_options o = slurm_options_make(arena, "sbatch", slurm_job_options);
        assert_int_equal(slurm_options_parse(&o, words_split(arena, lines[i], ' ').items, &err), 0);
        assert_int_equal(slurm_read_needs(&o, 0, &(struct slurm_needs){0}, &err), -EINVAL);
        assert_non_null(strstr(err.text, arena_strndup(arena, lines[i], strcspn(lines[i], "="))));
    }
}

static void test_limits_and_sizes(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        int64_t seconds, megabytes; // -1: refused
    } rows[] = {
        {"90", 5400, 90},    {"1:30", 120, -1},       {"1:02:03", 3780, -1},
        {"2-3", 183600, -1}, {"2-3:04", 183840, -1},  {"2-3:04:05", 183900, -1},
        {"0", 0, 0},         {"unlimited", 0, -1},    {"1:2:3:4", -1, -1},
        {"", -1, -1},        {"1GB", -1, 1024},       {"64mb", -1, 64},
        {"1025K", -1, 2},    {"2T", -1, 2097152},     {"1.5G", -1, -1},
        {"100MiB", -1, -1},  {"99999999999", -1, -1}, {"999999T", -1, -1},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        int64_t value;
        assert_int_equal(slurm_parse_limit(rows[i].text, &value) ? value : -1, rows[i].seconds);
        assert_int_equal(slurm_parse_memory(rows[i].text, &value) ? value : -1, rows[i].megabytes);
    }
    assert_string_equal(slurm_text_span(arena, 2, false), "0:02");
    assert_string_equal(slurm_text_span(arena, 3600, false), "1:00:00");
    assert_string_equal(slurm_text_span(arena, 4, true), "00:00:04");
    assert_string_equal(slurm_text_span(arena, 183600, false), "2-03:00:00");
    assert_string_equal(slurm_text_memory(arena, 1536), "1536M");
    assert_string_equal(slurm_text_memory(arena, 2048), "2G");
    assert_string_equal(slurm_text_counts(arena, (int64_t[]){3, 2, 2}, 3), "3,2(x2)");
}

static void test_times_are_local(void **state)
{
    (void)state;
    static const char *const rows[][2] = {{"now", "2027-01-15T13:00:00"},
                                          {"now-2days", "2027-01-13T13:00:00"},
                                          {"now+90", "2027-01-15T13:01:30"},
                                          {"midnight", "2027-01-15T00:00:00"},
                                          {"2026-12-20", "2026-12-20T00:00:00"},
                                          {"2026-12-20T08:05", "2026-12-20T08:05:00"},
                                          {"08:05:06", "2027-01-15T08:05:06"},
                                          {"now-2years", "bad"},
                                          {"122026", "2026-12-20T00:00:00"},
                                          {"2026-13-01", "bad"},
                                          {"3600", "bad"},
                                          {"2026", "bad"},
                                          {"1 2 26", "bad"}};
    setenv("TZ", "EAST-5", true);
    tzset();
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        int64_t time;
        assert_string_equal(
            slurm_text_time(arena, slurm_parse_time(rows[i][0], 1800000000, &time) ? time : 0,
                            "bad"),
            rows[i][1]);
    }
}

static void test_ids_and_dependencies(void **state)
{
    (void)state;
    static const char *const bad[] = {"",   "abc", "1_", "1_[1",     "1_[3-1]",
                                      "1.", "1x",  "-1", "1_[1-5:0]"};
    struct slurm_id id;
    struct slurm_indices indices;
    for (size_t i = 0; i < ARRAY_COUNT(bad); i++)
        assert_false(slurm_parse_id(arena, bad[i], &id));
    assert_true(slurm_parse_id(arena, "35_[2-9:3%2].batch", &id) && id.number == 35);
    assert_string_equal(id.step, "batch");
    assert_true(slurm_parse_indices(id.indices, 5, &indices));
    assert_true(indices.has_wanted && indices.min == 2 && indices.max == 8 && indices.step == 3);
    assert_true(slurm_parse_indices("1,3-4", 2, &indices) && !indices.has_wanted);

    struct json_tree *made = json_tree_new(arena, JSON_TREE_OBJECT, NULL), *wanted;
    const char *text =
        "{\"singleton\": true, \"afterAny\": false, \"after\": [{\"run\": 1, \"on\": \"failure\"},"
        "{\"run\": 2, \"on\": \"failure\", \"index\": 0}, {\"run\": 3, \"on\": \"success\", "
        "\"each\": true}]}";
    assert_int_equal(json_tree_read(arena, text, strlen(text), &wanted, &err), 0);
    assert_int_equal(
        slurm_parse_dependency(arena, "afternotok:1:2_0,singleton,aftercorr:3", made, &err), 0);
    assert_true(json_tree_is_equal(made, wanted));
    assert_int_equal(slurm_parse_dependency(arena, "after:1+10", made, &err), -EINVAL);
    assert_non_null(strstr(err.text, "use --begin"));
    assert_int_equal(slurm_parse_dependency(arena, "afterok:", made, &err), -EINVAL);
    assert_int_equal(slurm_parse_dependency(arena, "afterok:1,afterok:2?afterok:3", made, &err),
                     -EINVAL);
}

static void test_host_lists(void **state)
{
    (void)state;
    static const char *const rows[][2] = {{"a[1-3,5],b02", "a1 a2 a3 a5 b02"},
                                          {"n[08-11]", "n08 n09 n10 n11"},
                                          {"n[3,1-2]", "n3 n1 n2"},
                                          {"n[9-10,010]", "n9 n10 n010"},
                                          {"x,x1,y.org", "x x1 y.org"},
                                          {"10.0.0.[1-2]", "10.0.0.1 10.0.0.2"}};
    static const char *const bad[] = {"a[", "a]", "a[]", "a[2-1]", "a[1-]", "a[x]", "a[1-99999]"};
    struct words hosts;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        assert_int_equal(slurm_hosts_parse(arena, rows[i][0], &hosts, &err), 0);
        assert_string_equal(words_join(&hosts, " "), rows[i][1]);
        assert_string_equal(slurm_hosts_fold(&hosts), rows[i][0]);
    }
    assert_int_equal(slurm_hosts_parse(arena, "r[1-2]n[1-2]", &hosts, &err), 0);
    assert_string_equal(words_join(&hosts, " "), "r1n1 r1n2 r2n1 r2n2");
    for (size_t i = 0; i < ARRAY_COUNT(bad); i++)
        assert_int_equal(slurm_hosts_parse(arena, bad[i], &hosts, &err), -EINVAL);
}

static void test_patterns_and_exports(void **state)
{
    (void)state;
    struct words job = words_split(arena, "SLURM_JOB_ID=17 SLURM_JOB_NAME=1%j A=1 B=2", ' ');
    struct words values = slurm_pattern_values(&job, "3");
    assert_string_equal(slurm_expand(&values, "%4x-%4j-%A-%J-%%j-%q-%"),
                        "1%j-0017-17-17.3-%j-%q-%");
    assert_string_equal(slurm_expand(&values, "a\\%j"), "a%j");
    struct words some = slurm_export("A,C=3", &job), all = slurm_export("ALL,B=4", &job);
    assert_string_equal(words_join(&some, " "), "SLURM_JOB_ID=17 SLURM_JOB_NAME=1%j A=1 C=3");
    assert_string_equal(words_join(&all, " "), "SLURM_JOB_ID=17 SLURM_JOB_NAME=1%j A=1 B=4");
}

static const char *value_of(const void *ctx, int what)
{
    (void)ctx;
    return what == 0 ? "17" : "Grüße\nan alle";
}

static void test_columns(void **state)
{
    (void)state;
    static const struct slurm_field fields[] = {
        {"JobID", 'i', .width = -4}, {"Name", 'j', .width = 7, .what = 1}, {0}};
    static const struct {
        enum slurm_style style;
        const char *format, *line;
    } rows[] = {
        {SLURM_LETTERS, "<%.4i|%4i|%%|%.5j|%j", "<  17|17  |%|Grüße|Grüße?an alle\n"},
        {SLURM_LETTERS, "%all", "17|Grüße?an alle\n"},
        {SLURM_SACCT, "ALL%3", " 17 Gr+ \n"},
        {SLURM_LETTERS, "%i %y", "Invalid format specification: %y"},
        {SLURM_NAMES, "jobid,name:3x,JobID:.3", "17                  Grüx 17\n"},
        {SLURM_SACCT, "jobid,na,jobid%3,jobid%-3", "17   Grüße?+  17 17  \n"},
        {SLURM_SACCT, "jobid,x", "Invalid field requested: \"x\""},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct slurm_columns columns;
        AUTO_BUF struct buf out = BUF_INIT;
        if (slurm_columns_parse(arena, rows[i].format, rows[i].style, fields, &columns, &err) == 0)
            slurm_columns_put(&columns, value_of, NULL, &out);
        assert_string_equal(out.size > 0 ? out.data : err.text, rows[i].line);
    }
}

// Returns the option that the start of a name selects, or "".
static const char *find_option(const struct slurm_command *command, const char *start)
{
    struct slurm_options o = slurm_options_make(arena, command->name, command->options);
    const char *args[] = {arena_printf(arena, "--%s", start), "value", NULL};
    if (slurm_options_parse(&o, args, &err) < 0)
        return "";
    return arena_strndup(arena, o.values.items[0], strcspn(o.values.items[0], "="));
}

static void test_abbreviations_follow_slurm(void **state)
{
    (void)state;
    struct slurm_columns columns;
    assert_string_equal(find_option(&slurm_sacct, "form"), "format");
    assert_string_equal(find_option(&slurm_sacct, "j"), ""); // --jobs or --json
    assert_int_equal(
        slurm_columns_parse(arena, "Max", SLURM_SACCT, slurm_accounting_fields, &columns, &err), 0);
    assert_string_equal(columns.items[0].field->name, "MaxDiskRead"); // the first that fits
}

static void test_settings(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        {"job 17 timel=5 NAME=a=b", "JobId=17 TimeLimit=5 Name=a=b"},
        {"JobId=1,2 Time+=5 Name=", "JobId=1,2 TimeLimit=+5 Name="},
        {"TimeLimit-=1-0 JobN=x", "TimeLimit=-1-0 JobName=x"},
        {"JobName+=_v2", "JobName takes no +=: give its new value, as in JobName=VALUE"},
        {"Name=-=", "Name=-="},
        {"job Name=x", "'job' needs a value, as in JobId=VALUE"},
        {"Name x", "'Name' needs a value, as in Name=VALUE"},
        {"Name=a nam=b", "Name is given twice"},
        {"Na=a", "'Na=a' is not supported. These are: JobId, JobName, Name, TimeLimit"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct words given = words_split(arena, rows[i][0], ' '), settings;
        int r = slurm_settings_parse(&given, "JobId JobName Name TimeLimit", "TimeLimit", &settings,
                                     &err);
        assert_string_equal(r == 0 ? words_join(&settings, " ") : err.text, rows[i][1]);
    }
}

static void test_placement(void **state)
{
    (void)state;
    static const struct {
        struct {
            int64_t tasks, cpus, nodes, per_node;
            const char *uses;
        } wish;
        int64_t free[3];
        const char *tasks;
    } rows[] = {
        {{7, 1, 0, 0, "aaa"}, {3, 3, 3}, "3,2(x2)"}, {{1, 1, 0, 0, "aaa"}, {0, 1, 2}, "0(x2),1"},
        {{4, 1, 2, 0, "aaa"}, {1, 3, 1}, "1,3,0"},   {{4, 2, 0, 0, "aaa"}, {3, 3, 3}, "none"},
        {{2, 1, 2, 0, "aar"}, {2, 2, 1}, "1,0,1"},   {{2, 1, 0, 0, "r-a"}, {0, 2, 2}, "none"},
        {{4, 1, 0, 1, "aaa"}, {4, 4, 4}, "none"},    {{9, 0, 0, 0, "a-a"}, {1, 1, 1}, "5,0,4"},
        {{1, 1, 0, 0, "aa"}, {1, 1, 1}, "none"},     {{3, 1, 3, 0, "aaa"}, {3, 0, 3}, "none"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        int64_t tasks[3];
        const struct slurm_wish wish = {rows[i].wish.tasks, rows[i].wish.cpus, rows[i].wish.nodes,
                                        rows[i].wish.per_node, .uses = rows[i].wish.uses};
        const struct slurm_room free[] = {
            {.cpus = rows[i].free[0]}, {.cpus = rows[i].free[1]}, {.cpus = rows[i].free[2]}};
        bool fits = slurm_place(&wish, free, 3, tasks);
        assert_string_equal(fits ? slurm_text_counts(arena, tasks, 3) : "none", rows[i].tasks);
    }
}

static const char *reason_after(const char *element)
{
    struct json_tree *tree;
    assert_int_equal(json_tree_read(arena, element, strlen(element), &tree, &err), 0);
    const struct slurm_job job = {.arena = arena, .run = tree, .element = tree, .state = "FAILED"};
    return slurm_job_value(&job, JOB_REASON);
}

static void test_a_job_that_may_have_run_is_no_launch_failure(void **state)
{
    (void)state;
    assert_string_equal(reason_after("{}"), "SystemFailure");
    assert_string_equal(reason_after("{\"exitCode\":3}"), "NonZeroExitCode");
    assert_string_equal(reason_after("{\"signal\":53}"), "JobLaunchFailure");
    assert_string_equal(reason_after("{\"notStarted\":true}"), "JobLaunchFailure");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_command_lines),
        cmocka_unit_test(test_script_lines),
        cmocka_unit_test(test_the_command_line_wins_over_variables_and_these_over_lines),
        cmocka_unit_test(test_bad_values_are_named),
        cmocka_unit_test(test_limits_and_sizes),
        cmocka_unit_test(test_times_are_local),
        cmocka_unit_test(test_ids_and_dependencies),
        cmocka_unit_test(test_host_lists),
        cmocka_unit_test(test_patterns_and_exports),
        cmocka_unit_test(test_columns),
        cmocka_unit_test(test_abbreviations_follow_slurm),
        cmocka_unit_test(test_settings),
        cmocka_unit_test(test_placement),
        cmocka_unit_test(test_a_job_that_may_have_run_is_no_launch_failure),
    };
    arena = arena_new(0, 0);
    int failures = cmocka_run_group_tests(tests, NULL, NULL);
    arena_free(arena);
    return failures;
}
