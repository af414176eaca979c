// SPDX-License-Identifier: Apache-2.0
//
// /v1/runs: its limits, who may do what, what it shows, and the stored records that are refused.

#include <errno.h>

#include "marathon/batch/jobs/run.h"
#include "run_stories.h"

static void expect_submission(struct world *w, const char *run, const char *more, int status,
                              const char *words)
{
    expect_answer(w, "POST", "/v1/runs", FORMAT(w, "{'run':{%s}%s}", run, more), status, words);
}

// ---- submitting ----

static const char *files(struct world *w, size_t count)
{
    AUTO_BUF struct buf list = BUF_INIT;
    for (size_t i = 0; i < count; i++)
        buf_printf(&list, "%s{'name':'f%zu','text':''}", i > 0 ? "," : "", i);
    return FORMAT(w, ",'files':[%s]", list.data);
}

static void test_limits_are_exact(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, "", "");
    for (size_t over = 0; over <= 1; over++) {
        const char *word = repeat(&w, "x", (size_t)127 * 1024 + over, "");
        const char *const rows[][3] = {
            {FORMAT(&w, "'cmd':'%s'", word), "", "run/cmd"},
            {FORMAT(&w, "'args':['a','%s']", word), "", "run/args"},
            {FORMAT(&w, "'cmd':'x','env':{'A':'%s'}", word), "", "run/env"},
            {FORMAT(&w, "'cmd':'x','restart':{'retries':%zu}", 10000 + over), "", "retries"},
            {"'cmd':'x'", FORMAT(&w, ",'name':'%s'", repeat(&w, "n", 1024 + over, "")), "/name"},
            {"'cmd':'x'", files(&w, 100 + over), "100 files"},
            {"'cmd':'x'", FORMAT(&w, ",'after':[%s]", repeat(&w, "{'run':1}", 1000 + over, ",")),
             "1000 conditions"},
            {"'cmd':'x'",
             FORMAT(&w, ",'after':[%s]", repeat(&w, "{'run':1,'each':true}", 16 + over, ",")),
             "16 with"},
            {"'cmd':'x'", FORMAT(&w, ",'array':'%zu'", (size_t)INT32_MAX + over), "/array"},
            {"'cmd':'x'", FORMAT(&w, ",'array':'1-500000,500001-%zu'", 1000000 + over), "/array"},
            {"'cmd':'x'", over ? ",'stdout':'%100a'" : ",'stdout':'%99a'", "/stdout"},
        };
        for (size_t i = 0; i < ARRAY_COUNT(rows); i++)
            expect_submission(&w, rows[i][0], rows[i][1], over ? 422 : 201, over ? rows[i][2] : "");
        size_t size = (size_t)768 * 1024 - strlen("{'run':{},'script':''}") + over;
        expect_submission(&w, "", FORMAT(&w, ",'script':'%s'", repeat(&w, "x", size, "")),
                          over ? 413 : 201, "");
    }
    world_close(&w);
}

static void test_what_does_not_go_together(void **state)
{
    static const char *const rows[][3] = {
        {"'cmd':'x'", ",'files':[{'name':'stdout','text':''}]", "/files(0)/name"},
        {"'cmd':'x'", ",'files':[{'name':'stderr','text':''}]", "/files(0)/name"},
        {"'cmd':'x'", ",'files':[{'name':'a','text':''},{'name':'a','text':''}]", "/files(1)/name"},
        {"'cmd':'x'", ",'files':[{'name':'a','text':'','base64':''}]", "either"},
        {"'cmd':'x'", ",'stdout':''", "/stdout"},
        {"'cmd':'x'", ",'array':'1x'", "/array"},
        {"'cmd':'x'", ",'array':'1-'", "/array"},
        {"'cmd':'x'", ",'array':'18446744073709551617'", "/array"},
        {"'cmd':'x'", ",'stdout':'%5'", "/stdout"},
        {"'cmd':'x','args':['y']", "", "/run"},
        {"'cmd':'x'", ",'after':[{'run':1,'index':0,'each':true}]", "one array task"},
        {"'cmd':'x'", ",'after':[{'run':2,'each':true}]", "one array task"},
        {"'cmd':'x'", ",'after':[{'run':1,'index':1}]", "index 1"},
        {"'cmd':'x'", ",'after':[{'run':1,'index':4}]", "index 4"},
        {"'cmd':'x'", ",'after':[{'run':1,'each':true}],'afterAny':true", "/afterAny"},
        {"'cmd':'x','restart':{'activeDeadlineSeconds':5}", "", "as long as it takes"},
        {"'cmd':'x','networks':[{'mode':'container','name':'n'}]", ",'ports':1", "/ports"},
        {"'cmd':'x','volumes':[{'containerPath':'d','mode':'RW','persistent':{'size':1}}]", "",
         "is for apps"},
        {"'docker':{'image':'a'}", ",'workDir':'/'", "needs"},
        {"'docker':{'image':'a'}", ",'stdout':'o'", "needs"},
        {"'docker':{'image':'a'}", ",'stderr':'e'", "needs"},
        {"'docker':{'image':'a'}", ",'files':[{'name':'a','text':''}]", "needs"},
    };
    struct world w;
    open_world(&w, 1, state);
    submit(&w, "", ",'array':'0-2:2'");
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++)
        expect_submission(&w, rows[i][0], rows[i][1], 422, rows[i][2]);
    expect_submission(&w, "'cmd':'x','networks':[{'mode':'host'}]", ",'ports':1", 201, "");
    assert_string_equal(w.answer.location, "/v1/runs/3");
    expect_submission(&w, "", ",'script':'x','stdout':'o'", 201, "");
    expect_submission(&w, "'cmd':'x'", ",'after':[{'run':2,'index':0}]", 201, "\"index\":0");
    expect_answer(&w, "POST", "/v1/runs", "{", 400, "JSON");
    world_close(&w);
}

static void test_ended_runs_make_room_for_others(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, "", ",'array':'0-1'");
    act(&w, "1", "cancel", "");
    submit(&w, "", ",'hold':true");
    for (unsigned i = 0; i < 10; i++)
        submit(&w, "", i > 0 ? ",'array':'1-1000000'" : ",'array':'2-1000000'");
    expect_submission(&w, "'cmd':'x'", "", 429, "Too much");
    expect_answer(&w, "POST", "/v1/runs/1/actions/requeue", "", 429, "Too much");
    assert_int_equal(act(&w, "3", "requeue", ""), 0); // it counts already
    act(&w, "3", "cancel", "");
    assert_int_equal(submit(&w, "", ""), 10000003);
    world_close(&w);
}

// ---- who may do what ----

static void test_the_user_and_the_owner_may_change_a_run(void **state)
{
    static const char *const actions[] = {"hold", "release", "cancel", "requeue", "signal"};
    static const char *const logins[] = {"ann", "bob", "eve"};
    struct world w;
    open_world(&w, 1, state);
    w.login = "bob";
    w.is_writer = true;
    submit(&w, ",'user':'ann','cpus':9", "");
    w.is_writer = false;
    turn(&w, 1);
    for (size_t i = 0; i < ARRAY_COUNT(logins); i++) {
        w.login = logins[i];
        for (size_t k = 0; k < ARRAY_COUNT(actions); k++) {
            expect_answer(&w, "POST", FORMAT(&w, "/v1/runs/1/actions/%s", actions[k]),
                          k == 4 ? "{'signal':1}" : "", i < 2 ? 200 : 403, "");
            if (i < 2 && k == 2)
                assert_string_equal(json_tree_text(elements_of(&w, 1)->first, "cancelledBy"),
                                    w.login);
        }
        expect_at(&w, "/v1/runs?embed=definition",
                  i < 2 ? "{'runs':[{'owner':'bob','definition':{'run':{'cmd':'work'}}}]}"
                        : "{'runs':[{'user':'ann','definition':null}]}");
    }
    submit(&w, ",'user':'eve'", ",'role':'*'"); // to name what she gets anyway is no offence
    expect_json(&w, w.json, "{'user':'eve','owner':'eve','definition':null}");
    world_close(&w);
}

// ---- actions ----

static void test_bad_actions_change_nothing(void **state)
{
    static const struct {
        const char *path, *body;
        int status;
        const char *words;
    } rows[] = {
        {"1/actions/cancel", "{'states':[]}", 422, "is empty"},
        {"1/actions/cancel", "{'states':['running','asleep']}", 400, "asleep"},
        {"1/actions/cancel", "{'indices':'3-1'}", 422, "/indices"},
        {"1/actions/cancel", "{'indices':''}", 422, "/indices"},
        {"1/actions/cancel", "{'index':'1'}", 422, "no field"},
        {"1/actions/cancel", "[]", 422, ""},
        {"1/actions/signal", "{'signal':true}", 422, "/signal"},
        {"1/actions/cancel", "{", 400, "JSON"},
        {"1/actions/cancel", "{'signal':'TERM'}", 422, "for signal"},
        {"1/actions/cancel", "{'to':'all'}", 422, "for signal"},
        {"1/actions/cancel", "{'value':1}", 422, "for signal"},
        {"1/actions/requeue", "{'by':'ann'}", 422, "for cancel"},
        {"1/actions/signal", "", 422, "/signal"},
        {"1/actions/signal", "{'signal':'TERM','to':'all','value':1}", 422, "/value"},
        {"4/actions/signal", "{'signal':'TERM'}", 422, "Docker"},
        {"1_/actions/cancel", "", 404, "no job"},
        {"1x/actions/cancel", "", 404, "no job"},
        {"1_0x/actions/cancel", "", 404, "no job"},
        {"_0/actions/cancel", "", 404, "no job"},
        {"2_0/actions/cancel", "", 404, "no job"},
        {"0/actions/cancel", "", 404, "no job"},
        {"5/actions/cancel", "", 404, "no job"},
        {"/actions/cancel", "", 404, ""},
    };
    struct world w;
    open_world(&w, 1, state);
    submit(&w, "", ",'array':'0-2'");
    submit(&w, ",'docker':{'image':'debian'}", "");
    turn(&w, 3);
    const char *before = show_all(&w);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++)
        expect_answer(&w, "POST", FORMAT(&w, "/v1/runs/%s", rows[i].path), rows[i].body,
                      rows[i].status, rows[i].words);
    expect_answer(&w, "DELETE", "/v1/runs", "", 405, "");
    turn(&w, 3);
    assert_string_equal(show_all(&w), before);
    assert_null(w.tasks[0].order);
    marathon_disconnected(w.core, w.now);
    expect_answer(&w, "POST", "/v1/runs/1/actions/signal", "{'signal':1}", 503, "not connected");
    assert_int_equal(act(&w, "1", "cancel", "{'indices':'0-9:2','states':['ACTIVE','failed']}"), 2);
    EXPECT(&w, 1, "GRG");
    world_close(&w);
}

// ---- showing ----

static void test_what_a_run_shows(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    allow_gpus(&w);
    submit(&w, "", ",'array':'3-9:3','hold':true");
    expect_json(&w, w.json,
                "{'name':'run','user':'root','owner':null,'role':'*','timeLimit':null,'after':null,"
                "'maxRunning':null,'afterAny':null,'singleton':null,'started':null,'ended':null,"
                "'count':3,'state':'PENDING','counts':{'PENDING':3,'RUNNING':null}}");
    submit(&w, ",'cpus':0.5,'mem':64,'disk':7,'gpus':2,'maxCompletionTime':60,'user':'ann'",
           ",'name':'fit','role':'lab','labels':{'a':'b'},'nodes':3,'workDir':'/w','stdout':'o',"
           "'stderr':'e','array':'1-4','maxRunning':2,'after':[{'run':3,'on':'end'}],"
           "'afterAny':true,'singleton':true");
    turn(&w, 1);
    expect_at(&w, "/v1/runs/4",
              "{'number':4,'name':'fit','user':'ann','role':'lab','labels':{'a':'b'},'cpus':0.5,"
              "'mem':64,'disk':7,'gpus':2,'nodes':3,'timeLimit':60,'workDir':'/w','stdout':'o',"
              "'stderr':'e','array':'1-4','maxRunning':2,'after':[{'run':1,'index':9,'on':'end'}],"
              "'afterAny':true,'singleton':true,'count':4,'submitted':1700000000000,"
              "'elements':null,'definition':null}");
    world_close(&w);
}

static void test_the_times_of_a_run(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, "", ",'array':'0-1','hold':true");
    submit(&w, "", "");
    act(&w, "1_1", "release", "");
    turn(&w, 10);
    act(&w, "1_0", "release", "");
    act(&w, "3", "requeue", "");
    turn(&w, 10);
    exit_task(&w, task_of(&w, 1, 0), 0);
    turn(&w, 10);
    exit_task(&w, task_of(&w, 2, 0), 0);
    turn(&w, 1);
    int64_t late = json_tree_integer(elements_of(&w, 1)->first, "started");
    assert_in_range(late, 1700000001000, 1700000001300);
    expect_json(&w, w.json,
                "{'started':1700000000100,'ended':1700000003000,'elements':["
                "{'ended':1700000002000},{'started':1700000000100,'ended':1700000003000}]}");
    // A run that is no array shows its last start.
    late = json_tree_integer(elements_of(&w, 3)->first, "started");
    assert_true(late > 1700000001000);
    assert_int_equal(json_tree_integer(w.json, "started"), late);
    assert_string_equal(ask(&w, "since=1700000003000&until=1700000000000"), "1 3");
    assert_string_equal(ask(&w, "since=1700000003001"), "3");
    assert_string_equal(ask(&w, "until=1699999999999"), "");
    world_close(&w);
}

// Each element that is changed takes a state that comes earlier in the list.
static void test_the_state_of_a_run(void **state)
{
    static const struct {
        Mesos__V1__TaskState state;
        int reason;
        const char *name;
    } ends[] = {
        {TASK(FINISHED), 0, "COMPLETED"},
        {TASK(GONE_BY_OPERATOR), 0, "NODE_FAIL"},
        {TASK(FAILED), REASON(CONTAINER_LIMITATION_MEMORY), "OUT_OF_MEMORY"},
        {TASK(FAILED), REASON(MAX_COMPLETION_TIME_REACHED), "TIMEOUT"},
        {TASK(KILLED), 0, "CANCELLED"},
        {TASK(FAILED), 0, "FAILED"},
    };
    struct world w;
    open_world(&w, 2, state);
    submit(&w, "", ",'array':'1-6'");
    turn(&w, 3);
    for (unsigned number = 1; number <= 6; number++)
        end(&w, number, 0);
    for (unsigned i = 0; i < ARRAY_COUNT(ends); i++) {
        act(&w, FORMAT(&w, "1_%u", i + 1), "requeue", "");
        expect_at(&w, "/v1/runs/1", "{'state':'PENDING'}");
        turn(&w, 3);
        task_of(&w, i + 1, 0)->reason = ends[i].reason;
        world_end_task(&w, task_of(&w, i + 1, 0), ends[i].state);
        expect_at(&w, "/v1/runs/1", FORMAT(&w, "{'state':'%s'}", ends[i].name));
    }
    act(&w, "1", "requeue", "{'hold':true}");
    act(&w, "1", "release", "{'indices':'1-2'}");
    turn(&w, 3);
    act(&w, "2", "cancel", "");
    expect_at(&w, "/v1/runs/1", "{'state':'RUNNING','counts':{'PENDING':4,'COMPLETING':1}}");
    act(&w, "1_1", "cancel", "");
    expect_at(&w, "/v1/runs/1", "{'state':'COMPLETING'}");
    assert_string_equal(ask(&w, "state=active&embed=elements"), "1:1,2,3,4,5,6");
    world_close(&w);
}

static void test_answers_are_bounded(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, "", ",'array':'1-10001','hold':true");
    assert_int_equal(elements_of(&w, 1)->count, 1000);
    expect_json(&w, w.json, "{'next':1001}");
    expect_at(&w, "/v1/runs/1?embed=elements&limit=10000", "{'next':10001}");
    expect_at(&w, "/v1/runs/1?embed=elements&from=10001",
              "{'elements':[{'index':10001}],'next':null}");
    expect_at(&w, "/v1/runs?from=10002&id=1", "{'runs':[]}");
    static const char *const wrong[] = {"limit=10001", "limit=x", "since=-1",
                                        "until=x",     "from=x",  "last=x"};
    for (size_t i = 0; i < ARRAY_COUNT(wrong); i++)
        expect_answer(&w, "GET", FORMAT(&w, "/v1/runs?%s", wrong[i]), "", 400, "must be");
    const char *large = FORMAT(&w, ",'script':'%0700000d','hold':true", 0);
    for (int i = 0; i < 7; i++)
        expect_submission(&w, "", large, 201, "");
    expect_at(&w, "/v1/runs?embed=definition", "{'next':10008}");
    assert_string_equal(ask(&w, "last=1"), "10008");
    assert_string_equal(ask(&w, "last=99&name=other&name=run&user=root&limit=3"),
                        "1 10002 10003 10004 10005 10006 10007 10008");
    assert_string_equal(ask(&w, "id=1_7,1_5,7&id=10003&embed=elements"), "1:5,7 10003:10003");
    world_close(&w);
}

static void test_running_elements_are_counted(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    submit(&w, "", ",'nodes':2");
    submit(&w, "", ",'array':'0-9','maxRunning':3");
    turn(&w, 30);
    assert_int_equal(marathon_count(w.core).running, 5);
    world_close(&w);
}

// ---- the store ----

static void test_damaged_records_are_refused(void **state)
{
    static const char *const rows[][2] = {
        {"batch/2", NULL}, // a number of the first run
        {"batch/9", "{}"},
        {"batch/9", "{'definition':{'run':{'cmd':'x'}}}"},
        {"batch/9", "{'definition':{'run':{'cmd':'x'},'role':'*','array':'x'}}"},
        {"batch-page/1/1", "{'rows':[]}"},
        {"batch-page/1/0", "{'rows':[[4,0]]}"},
        {"batch-page/1/0", "{'rows':[[1,99]]}"},
        {"batch-page/1/0", "{'rows':[[1,2,99]]}"},
        {"batch-task/Run.1.7.0.000000", "{'state':3}"},
    };
    struct world w;
    open_world(&w, 1, state);
    submit(&w, "", ",'array':'0-2'");
    world_store(&w);
    const char *run = map_get(&w.stored, "batch/1");
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        const char *value = rows[i][1] != NULL ? requote(&w, rows[i][1]) : run;
        const struct marathon_item items[] = {{"batch/1", run, strlen(run)},
                                              {rows[i][0], value, strlen(value)}};
        struct error err;
        struct marathon *core = marathon_new(&w.options, &(struct marathon_effects){0}, NULL);
        assert_int_equal(marathon_recover(core, items, 2, w.now, &err), -EBADMSG);
        assert_non_null(strstr(err.text, rows[i][0]));
        marathon_free(core);
    }
    world_close(&w);
}

static void test_equal_elements_share_a_row(void **state)
{
    struct world w;
    open_world(&w, 0, state);
    submit(&w, "", ",'array':'1-64'");
    act(&w, "1", "cancel", "{'by':'ann'}");
    world_store(&w);
    expect_json(&w, doc_parse(w.arena, map_get(&w.stored, "batch-page/1/0")),
                "{'rows':[[64,5,0,65540,0,0,0,0,0,0,1,0,1]],'texts':['ann']}");
    world_close(&w);
}

static void test_a_run_outlasts_a_change_of_flags(void **state)
{
    struct world w;
    (void)state;
    world_open_as(&w, 1, "*", "cpus:4;mem:4096;gpus:1");
    allow_gpus(&w);
    submit(&w, ",'gpus':1", "");
    world_store(&w);
    w.options.has_gpus = false;
    world_crash(&w);
    world_turn(&w, 3);
    EXPECT(&w, 1, "R");
    world_close(&w);
}

// ---- queries and bounds of many runs ----

// Adds to what root has, who must have a run. To submit that much would take seconds.
static void pretend(struct world *w, struct backlog more)
{
    struct backlog *both[] = {&w->core->runs->backlog, map_get(&w->core->runs->backlogs, "root")};
    for (size_t i = 0; i < ARRAY_COUNT(both); i++) {
        both[i]->runs += more.runs;
        both[i]->size += more.size;
        both[i]->ended_size += more.ended_size;
    }
}

static void test_pages_of_runs(void **state)
{
    struct world w;
    open_world(&w, 0, state);
    submit(&w, "", ",'array':'7,1,9,3'");
    submit(&w, "", "");
    submit(&w, "", "");
    expect_at(&w, "/v1/runs?limit=2", "{'runs':[{'next':null},{}],'next':6}");
    expect_at(
        &w, "/v1/runs?limit=2&embed=elements,definition",
        "{'runs':[{'definition':{},'next':null,'elements':[{'index':1},{'index':3}]}],'next':3}");
    expect_at(&w, "/v1/runs?limit=1&embed=definition,elements&id=2,4",
              "{'runs':[{'definition':{},'elements':[{'index':3}]}],'next':4}");
    assert_string_equal(ask(&w, "embed=elements&id=6,1_1,1,5"), "1:1,2,3,4 5:5 6:6");
    assert_string_equal(ask(&w, "embed=elements&id=1,1_1,4,4"), "1:1,2,3,4");
    world_close(&w);
}

static void test_only_so_many_runs_may_wait(void **state)
{
    struct world w;
    open_world(&w, 0, state);
    submit(&w, "", "");
    pretend(&w, (struct backlog){.runs = 99998});
    submit(&w, "", "");
    expect_submission(&w, "'cmd':'x'", "", 429, "Too much");
    pretend(&w, (struct backlog){.runs = -99998});
    // What has ended counts as far as the history has no room for it.
    pretend(&w, (struct backlog){.ended_size = 1 << 30});
    submit(&w, "", "");
    pretend(&w, (struct backlog){.ended_size = (int64_t)w.options.history_size});
    expect_submission(&w, "'cmd':'x'", "", 429, "Too much");
    submit(&w, ",'user':'bob'", "");
    pretend(&w, (struct backlog){.ended_size = -(1 << 30) - (int64_t)w.options.history_size});
    world_close(&w);
}

static void test_waiting_definitions_have_a_limit(void **state)
{
    struct world w;
    open_world(&w, 0, state);
    submit(&w, "", "");
    pretend(&w, (struct backlog){.size = (1 << 30) - 50000});
    expect_submission(&w, "", FORMAT(&w, ",'script':'%030000d'", 0), 201, "");
    submit(&w, "", FORMAT(&w, ",'labels':{'a':'%010000d'}", 0)); // these are kept twice
    expect_submission(&w, "'cmd':'x'", "", 429, "Too much");
    submit(&w, ",'user':'bob'", "");
    act(&w, "2", "cancel", "");
    submit(&w, "", "");
    world_close(&w);
}

static void test_the_service_gives_the_role_and_the_user(void **state)
{
    struct world w;
    (void)state;
    world_open_as(&w, 1, "eng", "cpus:4;mem:4096");
    w.options.user = "nobody";
    world_crash(&w);
    submit(&w, "", "");
    expect_json(&w, w.json, "{'role':'eng','user':'nobody'}");
    w.login = "ann";
    submit(&w, "", "");
    expect_submission(&w, "'cmd':'x'", ",'role':'*'", 403, "a role");
    world_turn(&w, 3);
    assert_int_equal(w.role_count, 1);
    assert_string_equal(task_of(&w, 1, 0)->info->command->user, "nobody");
    assert_string_equal(task_of(&w, 2, 0)->info->command->user, "ann");
    world_close(&w);
}

// scancel names its user, whatever the login is.
static void test_who_has_cancelled(void **state)
{
    struct world w;
    open_world(&w, 0, state);
    submit(&w, ",'user':'ann'", ",'array':'0-3'");
    act(&w, "1_0", "cancel", "");
    w.login = "bob";
    w.is_writer = true;
    act(&w, "1_1", "cancel", "");
    act(&w, "1_2", "cancel", "{'by':'eve'}");
    act(&w, "1_3", "cancel", FORMAT(&w, "{'by':'%0501d'}", 0));
    expect_at(&w, "/v1/runs/1?embed=elements",
              FORMAT(&w,
                     "{'elements':[{'cancelledBy':null},{'cancelledBy':'bob'},"
                     "{'cancelledBy':'eve'},{'cancelledBy':'%0500d'}]}",
                     0));
    // A query goes by the user, and not by the owner.
    submit(&w, ",'user':'ann'", "");
    assert_string_equal(ask(&w, "user=ann"), "1 5");
    assert_string_equal(ask(&w, "user=bob"), "");
    world_close(&w);
}

// The stored differences need more than 32 bits.
static void test_times_of_a_run_that_takes_months(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, "", ",'hold':true");
    skip_time(&w, 60L * 24 * 3600);
    act(&w, "1", "release", "");
    turn(&w, 3);
    skip_time(&w, 60L * 24 * 3600);
    end(&w, 1, 0);
    assert_true(json_tree_integer(elements_of(&w, 1)->first, "ended") > 1710368000000);
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_limits_are_exact),
        cmocka_unit_test(test_what_does_not_go_together),
        cmocka_unit_test(test_ended_runs_make_room_for_others),
        TWICE(test_the_user_and_the_owner_may_change_a_run),
        cmocka_unit_test(test_bad_actions_change_nothing),
        TWICE(test_what_a_run_shows),
        TWICE(test_the_times_of_a_run),
        TWICE(test_the_state_of_a_run),
        cmocka_unit_test(test_answers_are_bounded),
        TWICE(test_running_elements_are_counted),
        cmocka_unit_test(test_damaged_records_are_refused),
        cmocka_unit_test(test_equal_elements_share_a_row),
        cmocka_unit_test(test_a_run_outlasts_a_change_of_flags),
        cmocka_unit_test(test_pages_of_runs),
        cmocka_unit_test(test_only_so_many_runs_may_wait),
        cmocka_unit_test(test_waiting_definitions_have_a_limit),
        cmocka_unit_test(test_the_service_gives_the_role_and_the_user),
        cmocka_unit_test(test_who_has_cancelled),
        TWICE(test_times_of_a_run_that_takes_months),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
