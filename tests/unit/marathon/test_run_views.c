// SPDX-License-Identifier: Apache-2.0
//
// All elements of a run at once: its summary, its picture, and the search.

#include "marathon/batch/jobs/run.h"
#include "member_stories.h"

static void fail_with(struct world *w, unsigned number, int reason, const char *message)
{
    struct world_task *task = task_of(w, number, 0);
    task->reason = reason;
    task->message = message;
    world_end_task(w, task, TASK(FAILED));
    turn(w, 3);
}

// The indices that the search finds, and how many match.
static const char *search(struct world *w, const char *query)
{
    AUTO_BUF struct buf text = BUF_INIT;
    const struct json_tree *answer = world_get(w, FORMAT(w, "/v1/runs/1/elements?%s", query));
    JSON_TREE_FOREACH (json_tree_get(answer, "rows"), one)
        buf_printf(&text, "%s ", json_tree_get(one, "index")->text);
    return FORMAT(w, "%sof %s", text.size > 0 ? text.data : "",
                  json_tree_get(answer, "matched")->text);
}

// The indices 10 to 19 have the numbers 1 to 10.
static void play_mixed_ends(struct world *w)
{
    submit(w, ",'cpus':0.1,'mem':64", ",'array':'10-19'");
    turn(w, 5);
    end(w, 1, 3);
    end(w, 2, 3);
    end(w, 3, 4);
    end(w, 4, 3);
    fail_with(w, 5, 0, "Command exited with status 126: cannot write /HUSH/out.14");
    fail_with(w, 6, 0, "Command exited with status 126: cannot write /HUSH/out.15");
    fail_with(w, 7, 0, "Command exited with status 126: cannot enter /HUSH");
    task_of(w, 8, 0)->mem_mb = 96;
    task_of(w, 8, 0)->cpu_seconds = 1;
    fail_with(w, 8, REASON(CONTAINER_LIMITATION_MEMORY),
              "Memory limit exceeded: Requested: 96MB Maximum Used: 96MB\n\nMEMORY STATISTICS: ");
    task_of(w, 9, 0)->mem_mb = 10;
    task_of(w, 9, 0)->cpu_seconds = 2;
    end(w, 9, 0);
}

static void test_failures_are_grouped_by_cause(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    play_mixed_ends(&w);
    expect_at(&w, "/v1/runs/1?embed=picture", "{'picture':{'step':1,'cells':'FFFFFFFFCR'}}");
    act(&w, "1", "cancel", "");
    turn(&w, 5);
    expect_at(&w, "/v1/runs/1?embed=summary",
              "{'summary':{'withOtherCauses':0,'obstacle':null,'causes':["
              "{'state':'FAILED','count':3,'indices':'10-11,13','host':null,'examples':["
              "{'index':10,'exitCode':3},{'index':11},{'index':13}]},"
              "{'count':2,'indices':'14-15'},{'count':1,'indices':'12'},{'count':1,'indices':'16'},"
              "{'state':'OUT_OF_MEMORY','examples':[{'message':"
              "'Memory limit exceeded: it asked for 64 MB'}]},"
              "{'state':'CANCELLED','indices':'19'}],"
              "'use':{'measured':2,'maxMem':96,'maxMemIndex':17,'meanMem':53,'cpuSeconds':3}}}");
    expect_at(&w, "/v1/runs/1_12?embed=summary,picture",
              "{'summary':{'causes':[{'indices':'12'}]},'picture':{'cells':'F'}}");
    act(&w, "1", "requeue", "{'states':['FAILED'],'hold':true}");
    expect_at(&w, "/v1/runs/1?embed=summary,picture",
              "{'summary':{'causes':[{'indices':'17'},{'indices':'19'}]},"
              "'picture':{'cells':'PPPPPPPFCX'}}");
    expect_answer(&w, "GET", "/v1/runs?embed=summary", "", 400, "/v1/runs/ID");
    world_close(&w);
}

static void test_a_cause_outlasts_the_limit_of_messages(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, ",'cpus':0.01,'mem':1", ",'array':'1-110','maxRunning':10");
    for (unsigned number = 1; number <= 110; number++) {
        turn(&w, 5);
        fail_with(&w, number, 0,
                  FORMAT(&w, "Command exited with status 126: cannot write /x/out.%u", number));
    }
    expect_at(&w, "/v1/runs/1?embed=summary", "{'summary':{'causes':[{'count':110}]}}");
    assert_string_equal(search(&w, "search=cannot&limit=1"), "1 of 110");
    expect_answer(&w, "GET", "/v1/runs/1_110?embed=elements", "", 200, "cannot write /x/#");
    world_close(&w);
}

static void test_one_host_has_all_failures(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    submit(&w, ",'cpus':1", ",'array':'0-7'");
    turn(&w, 5);
    for (unsigned number = 1; number <= 8; number++)
        end(&w, number, (int)task_of(&w, number, 0)->agent);
    expect_at(&w, "/v1/runs/1?embed=summary", "{'summary':{'causes':[{'count':4,'host':'a1'}]}}");
    world_close(&w);
}

static void test_a_run_that_never_fits_says_why(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, ",'cpus':4", "");
    submit(&w, ",'cpus':4", "");
    submit(&w, ",'cpus':64", "");
    turn(&w, 30);
    expect_at(&w, "/v1/runs/2?embed=summary,firstWaiting",
              "{'firstWaiting':{'reason':'Resources'},'summary':{'obstacle':null}}");
    expect_at(&w, "/v1/runs/3?embed=firstWaiting", "{'firstWaiting':{'reason':'NeverFits'}}");
    expect_answer(&w, "GET", "/v1/runs/3?embed=summary", "", 200,
                  "it needs 64 CPUs on a node, and no node for it has more than 4");
    world_close(&w);
}

static void test_the_search(void **state)
{
    static const char *const rows[][2] = {
        {"limit=3", "10 11 12 of 10"},
        {"limit=3&offset=8", "18 19 of 10"},
        {"offset=18446744073709551615", "of 10"},
        {"limit=2&order=desc&offset=1", "18 17 of 10"},
        {"limit=3&sort=state", "19 18 10 of 10"},
        {"search=12", "12 of 1"},
        {"search=5", "of 0"},
        {"search=18-18446744073709551615", "18 19 of 2"},
        {"search=15-11", "of 0"},
        {"search=Cannot+write", "14 15 of 2"},
        {"search=cannot+15-99", "15 16 of 2"},
        {"search=a0+running", "19 of 1"},
        {"search=failed+16-19", "16 17 of 2"},
        {"state=FAILED&search=16-19", "16 of 1"},
        {"search=exit+code+4", "12 of 1"},
        {"search=Exit+code+3+11-19", "11 13 of 2"},
        {"search=signal", "of 0"},
        {"search=saida+4&names=exitCode:Codigo+de+saida", "12 of 1"},
        {"search=sem+mem&names=OUT_OF_MEMORY:Sem+memoria|Held:Retido", "17 of 1"},
        {"like=11", "10 11 13 of 3"},
        {"like=15", "14 15 of 2"},
    };
    static const char *const wrong[][2] = {
        {"like=9", "'like'"},
        {"like=x", "'like'"},
        {"limit=0", "'limit'"},
        {"limit=1001", "'limit'"},
        {"sort=host", "index or state"},
        {"order=up", "asc or desc"},
        {"names=Held", "KEY:TEXT"},
        {"state=odd", "no state"},
        {"search=a+b+c+d+e+f+g+h+i", "8 words"},
    };
    struct world w;
    open_world(&w, 1, state);
    play_mixed_ends(&w);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++)
        assert_string_equal(search(&w, rows[i][0]), rows[i][1]);
    for (size_t i = 0; i < ARRAY_COUNT(wrong); i++)
        expect_answer(&w, "GET", FORMAT(&w, "/v1/runs/1/elements?%s", wrong[i][0]), "", 400,
                      wrong[i][1]);
    world_close(&w);
}

static void test_the_search_finds_reasons(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, ",'cpus':999,'mem':64", ",'array':'1-3'");
    act(&w, "1_2", "hold", "");
    turn(&w, 5);
    assert_string_equal(search(&w, "search=held&names=Held:Is+held|NeverFits:Fits"), "2 of 1");
    assert_string_equal(search(&w, "search=fits&names=Held:Is+held|NeverFits:Fits"), "1 3 of 2");
    world_close(&w);
}

// Neither the search nor the groups may tell ann what bob's messages say.
static void test_others_learn_nothing_of_messages(void **state)
{
    struct world w;
    open_cluster(&w, state);
    w.login = "bob";
    play_mixed_ends(&w);
    assert_string_equal(search(&w, "search=HUSH"), "14 15 16 of 3");
    w.login = "ann";
    assert_string_equal(search(&w, "search=HUSH"), "of 0");
    assert_string_equal(search(&w, "like=14"), "14 15 16 of 3");
    assert_null(strstr(w.answer.body.data, "HUSH"));
    expect_at(&w, "/v1/runs/1?embed=summary,picture",
              "{'summary':{'use':{'maxMem':null},'causes':[{'indices':'10-11,13'},"
              "{'indices':'14-16'},{'indices':'12'},{'indices':'17'}]},"
              "'picture':{'cells':'FFFFFFFFCR'}}");
    assert_null(strstr(w.answer.body.data, "HUSH"));
    close_cluster(&w);
}

// Every second element has failed. The first 2,000 of those have 1,000 different causes.
static void test_a_large_array_has_small_answers(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, "", ",'array':'0-99999','hold':true");
    struct run *run = run_find(w.core, 1);
    for (uint32_t at = 0; at < 99999; at++) {
        struct element *e = run_change_unstored(run, at);
        uint32_t cause = at < 4000 ? at / 2 % 1000 : 0;
        e->exit_code = (uint8_t)(cause % 100);
        e->signal = (uint8_t)(cause / 100);
        run_count(run, e, at % 2 == 0 && at < 90000 ? ELEMENT_FAILED : ELEMENT_COMPLETED);
    }
    const struct json_tree *answer = world_get(&w, "/v1/runs/1?embed=summary,picture");
    const struct json_tree *summary = json_tree_get(answer, "summary");
    const struct json_tree *first = json_tree_get(summary, "causes")->first;
    const char *cells = json_tree_text(json_tree_get(answer, "picture"), "cells");
    assert_in_range(w.answer.body.size, 10000, 30000);
    assert_int_equal(json_tree_get(summary, "causes")->count, 20);
    expect_json(&w, first, "{'count':43002,'hasMoreIndices':true}");
    assert_int_equal(json_tree_integer(summary, "withOtherCauses"), 45000 - 43002 - 19 * 2);
    assert_in_range(json_tree_get(first, "examples")->count, 33, 64);
    assert_in_range(json_tree_integer(json_tree_get(first, "examples")->last, "index"), 80000,
                    90000);
    assert_int_equal(strspn(cells, "F"), 9000);
    assert_int_equal(strspn(cells + 9000, "C"), 999);
    assert_string_equal(cells + 9999, "P");
    assert_string_equal(search(&w, "search=99998"), "99998 of 1");
    assert_string_equal(search(&w, "search=failed&order=desc&limit=1"), "89998 of 45000");
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TWICE(test_failures_are_grouped_by_cause),
        cmocka_unit_test(test_a_cause_outlasts_the_limit_of_messages),
        cmocka_unit_test(test_one_host_has_all_failures),
        cmocka_unit_test(test_a_run_that_never_fits_says_why),
        cmocka_unit_test(test_the_search),
        cmocka_unit_test(test_the_search_finds_reasons),
        cmocka_unit_test(test_others_learn_nothing_of_messages),
        cmocka_unit_test(test_a_large_array_has_small_answers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
