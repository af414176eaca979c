// SPDX-License-Identifier: Apache-2.0
//
// Jobs in Chronos' format: what each field becomes, what is shown of it, and the calls of that API.

#include "job_stories.h"
#include "zone_file.h"

#define LATER "'schedule':'R/2030-01-01T00:00:00Z/P1D'"

// `more` has further members, and no comma in front.
static void define(struct world *w, const char *name, const char *more)
{
    expect_answer(w, "POST",
                  strstr(more, "'parents'") ? "/scheduler/dependency" : "/scheduler/iso8601",
                  FORMAT(w, "{'name':'%s',%s}", name, more), 204, "");
}

static void follow(struct world *w, const char *name, const char *parents)
{
    define(w, name, FORMAT(w, "'command':'x','retries':0,'parents':[%s]", parents));
}

static void test_fields(void **state)
{
    // What is given; what Metronome's API then shows; what Chronos' shows. NULL: what was given.
    static const char *const rows[][3] = {
        {"'command':'x'",
         "'run':{'cmd':'x','cpus':0.1,'mem':128,'disk':256,'maxLaunchDelay':86400,'artifacts':[],"
         "'maxCompletionTime':null,'restart':{'policy':'ON_FAILURE','retries':2,'delaySeconds':60}}"
         ","
         "'schedules':[{'cron':'R1/2023-11-14T22:13:20.000Z/PT24H','concurrencyPolicy':'FORBID',"
         "'startingDeadlineSeconds':86400,'enabled':true}]",
         "'shell':true,'arguments':[],'concurrent':false,'disabled':false,'softError':false,"
         "'highPriority':false,'scheduleTimeZone':'','lastSuccess':'','container':null,"
         "'executor':'','executorFlags':'','taskInfoData':'','dataProcessingJobType':false"},
        {"'command':'x','cpus':2,'mem':3,'disk':4,'retries':0,'runAsUser':'ann','maxCompletionTime'"
         ":5,"
         "'owner':'o','ownerName':'n','description':'d','softError':true",
         "'run':{'cpus':2,'mem':3,'disk':4,'user':'ann','maxCompletionTime':5,'restart':{'policy':'"
         "NEVER'}}",
         NULL},
        {"'command':'x','highPriority':true,'retries':1,'concurrent':true,'disabled':true",
         "'highPriority':true,'schedules':[{'concurrencyPolicy':'ALLOW','enabled':false}]", NULL},
        {"'command':'x','parents':['a'],'concurrent':true,'disabled':false",
         "'dependencies':[{'id':'a'}],'schedules':[],'concurrent':true", NULL},
        {"'command':'x','parents':['a'],'concurrent':false,'disabled':true", "'disabled':true",
         NULL},
        {"'command':'x','shell':false,'arguments':['a b','c']",
         "'run':{'cmd':null,'args':['x','a b','c']}", NULL},
        {"'command':'http://h/a.sh'",
         "'run':{'artifacts':[{'uri':'http://h/a.sh','executable':true,'extract':false}]}",
         "'command':'\\'./a.sh\\'','uris':['http://h/a.sh']"},
        {"'command':'ftp://h/a'", "'run':{'artifacts':[{'uri':'ftp://h/a'}]}",
         "'command':'\\'./a\\''"},
        {"'command':'http GET http://h/a'", "'run':{'artifacts':[]}", NULL},
        {"'command':'./get=http://h/a'", "'run':{'artifacts':[]}", NULL},
        {"'container':{'image':'i'}", "'run':{'cmd':null}", "'container':{'networkInfos':[]}"},
        {"'command':'x','schedule':'R0/2030-01-01T09:00:00.000Z/P1D'", "", NULL},
        {"'command':'x','schedule':'0 9 * * *','scheduleTimeZone':'Europe/Berlin'", "", NULL},
        {"'command':'x','schedule':'R/2030-01-01/PT1H','scheduleTimeZone':'Europe/Berlin'", "",
         "'schedule':'R/2030-01-01T00:00:00.000+01:00/PT1H'"},
        {"'command':'httpd'", "'run':{'artifacts':[]}", NULL},
        {"'command':'x','uris':['u','v','w'],'fetch':[{'uri':'u','extract':false,'cache':true,"
         "'output_file':'f'},{'uri':'v','executable':true}]",
         "'run':{'artifacts':[{'uri':'u','extract':false,'executable':false,'cache':true,'destPath'"
         ":'f'},"
         "{'extract':true,'executable':true,'cache':false},{'uri':'w'}]}",
         "'uris':['u','v','w'],'fetch':[{'uri':'u','extract':false,'executable':false,'cache':true,"
         "'output_"
         "file':'f'},"
         "{'extract':true,'executable':true,'cache':false},{}]"},
        {"'command':'x','environmentVariables':[{'name':'A','value':'1'}],"
         "'constraints':[['rack','EQUALS','r1'],['os','UNLIKE','w.*']]",
         "'run':{'env':{'A':'1'},'placement':{'constraints':[{'attribute':'rack','operator':'IS','"
         "value':'r1'},"
         "{'operator':'UNLIKE'}]}}",
         NULL},
        {"'command':'x','container':{'type':'DOCKER','image':'i','network':'BRIDGE','"
         "forcePullImage':true,"
         "'parameters':[{'key':'k','value':'v'}],'volumes':[{'containerPath':'/a','hostPath':'/"
         "b','mode':'RO'},"
         "{'containerPath':'/c','hostPath':'/d','mode':'RW'}]}",
         "'run':{'ucr':null,'docker':{'image':'i','forcePullImage':true},'networks':[{'mode':'"
         "container/bridge'}]}",
         NULL},
        {"'command':'x','container':{'type':'MESOS','image':'i','network':'USER','networkName':'n',"
         "'forcePullImage':true}",
         "'run':{'docker':null,'ucr':{'image':{'id':'i','forcePull':true}},'networks':[{'mode':'"
         "container','name':'n'}]}",
         NULL},
        {"'command':'x','container':{'image':'i'}", "'run':{'networks':[]}",
         "'container':{'type':'DOCKER','network':'HOST','forcePullImage':false}"},
        {"'command':'x','container':{'type':'MESOS','image':'i','network':'BRIDGE',"
         "'networkInfos':[{'name':'n','labels':[{'key':'k','value':'v'}]}]}",
         "'run':{'networks':[{'mode':'container','name':'n','labels':{'k':'v'}}]}",
         "'container':{'network':'USER','networkName':'n'}"},
        {"'command':'x','epsilon':'P1M2DT3S'", "'schedules':[{'startingDeadlineSeconds':2764803}]",
         ""},
        {"'command':'x','schedule':'R4/2030-01-01T09:00:00.000Z/P1D'", "", NULL},
        {"'command':'x','schedule':'R/2030-07-01T09:00:00Z/P1D','scheduleTimeZone':'Europe/Berlin'",
         "'schedules':[{'nextRunAt':'2030-07-01T07:00:00.000+0000'}]",
         "'schedule':'R/2030-07-01T09:00:00.000+02:00/P1D','scheduleTimeZone':'Europe/Berlin'"},
        {"'command':'x','schedule':'R/2030-01-01T09:00:00-05:00/P1D','scheduleTimeZone':'Europe/"
         "Berlin'",
         "'schedules':[{'nextRunAt':'2030-01-01T08:00:00.000+0000'}]", ""},
        {"'command':'x','schedule':'R/2030-01-01T09:00:00+05:00/P1D','scheduleTimeZone':'America/"
         "St_Johns'",
         "'schedules':[{'nextRunAt':'2030-01-01T12:30:00.000+0000'}]",
         "'schedule':'R/2030-01-01T09:00:00.000-03:30/P1D'"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct world w;
        char zone[ZONE_FILE_SIZE_MAX];
        open_world(&w, 0, state);
        marathon_add_zone(w.core, "America/St_Johns", zone, zone_file("NST3:30", zone), NULL);
        define(&w, "a", "'command':'x'," LATER);
        define(&w, "j", rows[i][0]);
        expect_at(&w, "/v1/jobs/j", FORMAT(&w, "{%s}", rows[i][1]));
        expect_at(&w, "/scheduler/job/j", FORMAT(&w, "{%s}", rows[i][2] ?: rows[i][0]));
        world_close(&w);
    }
}

static void test_jobs_of_metronome_are_shown_too(void **state)
{
    struct world w;
    open_world(&w, 0, state);
    expect_answer(&w, "POST", "/v1/jobs",
                  "{'id':'j','schedules':[{'id':'s','cron':'0 9 * * *'}],'run':{'cmd':'x',"
                  "'restart':{'policy':'ON_FAILURE'},"
                  "'placement':{'constraints':[{'attribute':'a','operator':'EQ','value':'b'}]}}}",
                  201, "");
    expect_at(&w, "/scheduler/job/j/",
              "{'schedule':'0 9 * * *','retries':1000000000,'constraints':[['a','EQUALS','b']]}");
    world_close(&w);
}

static void test_refused_fields(void **state)
{
    static const char *const rows[][2] = {
        {"'name':'a/b'", "/name:"},
        {"'name':'j','schedule':'R/x/P1D'", "/schedule:"},
        {"'name':'j','scheduleTimeZone':'Mars'", "/scheduleTimeZone:"},
        {"'name':'j','epsilon':'15'", "/epsilon:"},
        {"'name':'j','cpus':-1", "cpus"},
        {"'name':'j','constraints':[['a','EQUALS']]", "/constraints:"},
        {"'name':'j','constraints':[['a','EQUALS','b','c']]", "/constraints:"},
        {"'name':'j','container':{'image':'i','network':'NONE'}", "HOST, BRIDGE or USER"},
        {"'name':'j','container':{'type':'MESOS','image':'i','parameters':[{'key':'k','value':'v'}]"
         "}",
         "DOCKER"},
        {"'name':'j','container':{'image':'i','networkInfos':[{'name':'n','portMappings':[{}]}]}",
         "no ports"},
        {"'name':'j','container':{'image':'i','volumes':[{'containerPath':'/"
         "a','external':{'name':'n'}}]}",
         "external"},
    };
    struct world w;
    open_world(&w, 0, state);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++)
        expect_answer(&w, "POST", "/scheduler/iso8601",
                      FORMAT(&w, "{'command':'x',%s}", rows[i][0]), 400, rows[i][1]);
    expect_json(&w, w.json, "{'status':'Bad Request'}");
    define(&w, "a", "'command':'x'");
    follow(&w, "b", "'a'");
    expect_answer(&w, "PUT", "/scheduler/dependency", "{'name':'a','command':'x','parents':['b']}",
                  400, "follows");
    expect_answer(&w, "PUT", "/scheduler/dependency", "{'name':'c','command':'x','parents':['z']}",
                  400, "no job");
    expect_at(&w, "/scheduler/jobs", "[{'name':'a','parents':null},{'name':'b'}]");
    world_close(&w);
}

static void test_arguments_of_one_run(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    define(&w, "j", "'command':'x','shell':false,'arguments':['a b'],'concurrent':true," LATER);
    for (int i = 0; i < 2; i++) {
        expect_answer(&w, "PUT",
                      i == 0 ? "/scheduler/job/j?arguments=%20c%20%20d" : "/scheduler/job/j", "",
                      204, "");
        pass(&w, 1);
    }
    const Mesos__V1__CommandInfo *command = w.tasks[0].info->command;
    assert_int_equal(command->n_arguments, 4);
    assert_string_equal(command->arguments[1], "a b");
    assert_string_equal(command->arguments[2], "c");
    assert_string_equal(command->arguments[3], "d");
    assert_int_equal(w.tasks[1].info->command->n_arguments, 2);
    expect_answer(&w, "DELETE", "/scheduler/task/kill/j", "", 204, "");
    turn(&w, 3);
    assert_int_equal(count_active(&w, "j"), 0);
    world_close(&w);
}

static void test_states_and_counters(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    define(&w, "a", "'command':'x','retries':0," LATER);
    define(&w, "b", "'command':'x','cpus':9,'parents':['a']");
    expect_at(&w, "/scheduler/jobs/summary",
              "{'jobs':[{'name':'a','status':'fresh','state':'idle'," LATER
              ",'parents':[],'disabled':false},"
              "{'schedule':'','parents':['a']}]}");
    for (int i = 0; i < 2; i++) {
        skip_time(&w, 1);
        run_once(&w, "a", TASK(FAILED));
    }
    expect_answer(&w, "GET", "/scheduler/graph/csv", "", 200,
                  "node,a,failure,idle\nnode,b,fresh,idle\nlink,a,b\n");
    expect_at(&w, "/scheduler/job/a",
              "{'errorCount':2,'errorsSinceLastSuccess':2,'lastSuccess':'','lastError':'2023-11-"
              "14T22:13:23.500Z'}");
    expect_answer(&w, "PUT", "/scheduler/job/success/a", "", 200, "marked job a");
    turn(&w, 3);
    expect_at(&w, "/scheduler/job/a",
              "{'successCount':1,'errorCount':2,'errorsSinceLastSuccess':0,'lastSuccess':'2023-11-"
              "14T22:13:23.800Z'}");
    expect_at(&w, "/scheduler/jobs/summary", "{'jobs':[{'status':'success'},{'state':'queued'}]}");
    expect_answer(&w, "PUT", "/scheduler/job/success/b", "", 200, "");
    expect_at(&w, "/scheduler/jobs/summary", "{'jobs':[{},{'status':'success'}]}");
    skip_time(&w, 1);
    run_once(&w, "a", TASK(FAILED));
    expect_at(&w, "/scheduler/jobs/summary", "{'jobs':[{'status':'failure'},{}]}");
    expect_answer(&w, "GET", "/scheduler/graph/dot", "", 200,
                  "  \"a\";\n  \"b\";\n  \"a\" -> \"b\";\n}\n");
    world_close(&w);
}

static void test_search(void **state)
{
    static const char *const rows[][2] = {
        {"name=LOAD", "load reload"},
        {"command=sum", "load"},
        {"command=LOADER", "reload"},
        {"name=load&command=sum", "load"},
        {"any=sum", "load sum"},
        {"name=reload&any=sum", "load reload sum"},
        {"command=loader&any=sum", "load reload sum"},
        {"name=reload&any=", "reload"},
        {"limit=2", "load reload"},
        {"name=load&offset=1", "reload"},
        {"offset=1&limit=2", "reload sum"},
    };
    struct world w;
    open_world(&w, 0, state);
    define(&w, "load", "'command':'sum a'");
    define(&w, "reload", "'command':'loader','shell':false");
    define(&w, "sum", "'command':'x'");
    for (int i = 0; i < 9; i++)
        define(&w, FORMAT(&w, "z%d", i), "'command':'x'");
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        AUTO_BUF struct buf names = BUF_INIT;
        JSON_TREE_FOREACH (world_get(&w, FORMAT(&w, "/scheduler/jobs/search?%s", rows[i][0])), job)
            buf_printf(&names, "%s%s", names.size > 0 ? " " : "", json_tree_text(job, "name"));
        assert_string_equal(names.size > 0 ? names.data : "", rows[i][1]);
    }
    assert_int_equal(world_get(&w, "/scheduler/jobs/search")->count, 10);
    assert_int_equal(world_get(&w, "/scheduler/jobs?limit=1&name=sum")->count, 12);
    expect_answer(&w, "GET", "/scheduler/jobs/search?limit=x", "", 400, "numbers");
    expect_answer(&w, "GET", "/scheduler/jobs/search?offset=x", "", 400, "numbers");
    world_close(&w);
}

static void test_what_children_inherit(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    define(&w, "a", "'command':'x'," LATER);
    define(&w, "b", "'command':'x'," LATER);
    follow(&w, "c", "'a'");
    follow(&w, "d", "'c','a'");
    follow(&w, "e", "'b','c'");
    expect_answer(&w, "DELETE", "/scheduler/job/c", "", 204, "");
    turn(&w, 1);
    expect_at(&w, "/scheduler/jobs", "[{},{},{'parents':['a']},{'parents':['b','a']}]");
    run_once(&w, "a", TASK(FINISHED));
    assert_int_equal(count_active(&w, "d"), 1);
    expect_answer(&w, "DELETE", "/scheduler/job/a", "", 204, "");
    turn(&w, 1);
    expect_at(&w, "/v1/jobs",
              "[{'id':'b'},{'dependencies':[],'schedules':[{'cron':'R/2030-01-01T00:00:00Z/P1D'}]},"
              "{'dependencies':[{'id':'b'}],'schedules':[]}]");
    assert_int_equal(count_active(&w, "e"), 0);
    expect_at(&w, "/scheduler/job/d", "{'disabled':false}");
    world_close(&w);
}

// The parent's schedule must not start a child that is switched off, or begin its count anew.
static void test_an_inherited_schedule_starts_nothing_by_surprise(void **state)
{
    static const char *const rows[][2] = {
        {"'schedule':'R/2020-01-01T00:00:00Z/P1D'", "'disabled':true"},
        {"'schedule':'R1/2020-01-01T00:00:00Z/P1D'", "'disabled':false"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct world w;
        open_world(&w, 1, state);
        define(&w, "a", FORMAT(&w, "'command':'x',%s", rows[i][0]));
        turn(&w, 3);
        end(&w, "a", TASK(FINISHED));
        define(&w, "b", FORMAT(&w, "'command':'x','parents':['a'],%s", rows[i][1]));
        expect_answer(&w, "DELETE", "/scheduler/job/a", "", 204, "");
        pass(&w, DAY);
        assert_int_equal(w.task_count, 1);
        expect_at(&w, "/scheduler/job/b", "{'disabled':true}");
        world_close(&w);
    }
}

static void test_an_inherited_schedule_goes_on_where_it_was(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    define(&w, "a", "'command':'x','schedule':'R2/2020-01-01T00:00:00Z/P1D'");
    turn(&w, 3);
    end(&w, "a", TASK(FINISHED));
    follow(&w, "b", "'a'");
    expect_answer(&w, "DELETE", "/scheduler/job/a", "", 204, "");
    turn(&w, 3);
    assert_int_equal(w.task_count, 1);
    pass(&w, DAY);
    assert_int_equal(w.task_count, 2);
    expect_at(&w, "/scheduler/job/b", "{'disabled':true}"); // it has no runs left
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_fields),
        cmocka_unit_test(test_jobs_of_metronome_are_shown_too),
        cmocka_unit_test(test_refused_fields),
        TWICE(test_arguments_of_one_run),
        TWICE(test_states_and_counters),
        cmocka_unit_test(test_search),
        TWICE(test_what_children_inherit),
        TWICE(test_an_inherited_schedule_starts_nothing_by_surprise),
        TWICE(test_an_inherited_schedule_goes_on_where_it_was),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
