// SPDX-License-Identifier: Apache-2.0
//
// What a member may store for an owner (--owner_limits), and tasks that are too large to start.

#include <errno.h>

#include "marathon/state/owner_limits.h"
#include "member_stories.h"
#include "model/stack_label.h"

#define IDLE "'cmd':'x','instances':0"
#define NOWHERE "'cmd':'x','constraints':[['hostname','IS','none']]"
#define OCI(fields) "'instances':0,'container':{'runtime':'oci','docker':{'image':'x'}," fields "}"

static void set_limits(struct world *w, const char *limits)
{
    bool has_base = text_starts_with(limits, "standard") || text_starts_with(limits, "none");
    w->options.owner_limits = has_base ? limits : FORMAT(w, "none,%s", limits);
    world_store(w);
    world_crash(w);
}

static void open_limited(struct world *w, void **state, const char *limits)
{
    open_cluster(w, state);
    w->options.role = "services";
    set_limits(w, limits);
}

// Each '#' in `fields` becomes the number.
static void put_app(struct world *w, const char *login, const char *group, int number,
                    const char *fields, int status, const char *words)
{
    char *body = FORMAT(w, "{%s}", fields);
    for (char *at; (at = strchr(body, '#')) != NULL;)
        *at = (char)('0' + number);
    as(w, login, "PUT", FORMAT(w, "/v2/apps/%s/g%d/a?force=true", group, number), body, status,
       words);
    world_pass(w, 1);
}

static void test_each_kind_of_an_app_is_limited(void **state)
{
    static const struct {
        const char *limit, *fields, *words;
        int status;
    } kinds[] = {
        {"apps=2", IDLE, "3 apps, and may have 2", 403},
        {"groups=3", IDLE, "4 groups, and may have 3", 403},
        {"instances=20", NOWHERE ",'instances':10", "30 instances, and may have 20", 403},
        {"instances=20", IDLE ",'autoscale':{'maxInstances':10,'values':['n']}", "30 instances",
         403},
        {"instances=9", NOWHERE ",'scheduler':'daemon'", "instances, and may have 9", 403},
        {"definitions=1200B", IDLE, "bytes in definitions of apps and groups, and may have 1200",
         403},
        {"routes=2", IDLE ",'ingress':[{'host':'a.test','path':'/#'}]", "3 routes,", 403},
        {"host_names=2", IDLE ",'ingress':[{'host':'a#.test'}]", "3 host names", 409},
        {"service_ports=4", IDLE ",'portDefinitions':[{},{}]", "6 service ports", 403},
        {"networks=3", OCI("'privateNetworks':[{'name':'all'},{'name':'n#'}]"),
         "4 private networks", 403},
        {"mounted_volumes=2", OCI("'volumes':[{'volume':'v#','containerPath':'/v','size':1}]"),
         "3 volumes named in definitions", 403},
    };
    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++) {
        struct world w;
        open_limited(&w, state, kinds[i].limit);
        put_app(&w, "ann", "ann", 1, kinds[i].fields, 201, "");
        put_app(&w, "ann", "ann", 2, kinds[i].fields, 201, "");
        put_app(&w, "ann", "ann", 3, kinds[i].fields, kinds[i].status, kinds[i].words);
        put_app(&w, "ci", "other", 3, kinds[i].fields, kinds[i].status, "'ann' would have");
        put_app(&w, "ann", "ann", 2, kinds[i].fields, 200, "");
        set_limits(&w, "none");
        put_app(&w, "ann", "ann", 3, kinds[i].fields, 201, "");
        close_cluster(&w);
    }
}

static void test_a_refusal_names_the_setting(void **state)
{
    struct world w;
    open_limited(&w, state, "standard,instances=5,apps=7");
    put_app(&w, "bob", "bob", 1, NOWHERE ",'instances':200000", 403,
            "mesos cluster set owner_limits=standard,apps=7,instances=NUMBER");
    as(&w, "bob", "POST", "/v2/apps?dryRun=true", "{'id':'/b'," NOWHERE ",'instances':6}", 403,
       "may have 5");
    as(&w, "bob", "PUT", "/v2/apps", FORMAT(&w, "[%s]", repeat(&w, "{}", 8, ",")), 403, "8 apps");
    as(&w, "bob", "PUT", "/v2/groups/bob", repeat(&w, "         ", 1 << 20, ""), 403,
       "definitions=SIZE");
    close_cluster(&w);
}

static void test_what_an_owner_has_stays_and_can_shrink(void **state)
{
    struct world w;
    open_limited(&w, state, "none");
    put_app(&w, "ann", "ann", 1, NOWHERE ",'instances':30", 201, "");
    put_app(&w, "ann", "ann", 2, IDLE, 201, "");
    set_limits(&w, "standard,apps=1,instances=10,definitions=1KB,groups=1");
    put_app(&w, "ann", "ann", 1, "'instances':31", 403, "31 instances");
    put_app(&w, "ann", "ann", 1, "'instances':20", 200, "");
    put_app(&w, "ann", "ann", 1, "'cmd':'y'", 200, "");
    as(&w, "ann", "POST", "/v2/apps/ann/g1/a/restart?force=true", "", 200, "");
    as(&w, "ann", "PUT", "/v2/groups/ann?force=true", "{'scaleBy':2}", 403, "40 instances");
    put_app(&w, "zoe", "ann", 1, "'instances':40,'user':'ann'", 200, "");
    as(&w, "ann", "DELETE", "/v2/apps/ann/g2/a", "", 200, "");
    as(&w, "bob", "POST", "/v2/apps", "{'id':'/b'," IDLE "}", 201, "");
    close_cluster(&w);
}

static void test_empty_groups_have_an_owner(void **state)
{
    struct world w;
    open_limited(&w, state, "groups=3,definitions=1KB");
    as(&w, "ann", "PUT", "/v2/groups/a/b/c", "{}", 200, "");
    set_limits(&w, w.options.owner_limits);
    as(&w, "ann", "PUT", "/v2/groups/d", "{}", 403, "4 groups");
    as(&w, "ann", "PUT", "/v2/groups/a",
       FORMAT(&w, "{'dependencies':[%s]}", repeat(&w, "'/other'", 200, ",")), 403, "bytes");
    as(&w, "bob", "PUT", "/v2/groups/d", "{}", 200, "");
    as(&w, "ann", "DELETE", "/v2/groups/a/b/c", "", 200, "");
    as(&w, "ann", "PUT", "/v2/groups/e", "{}", 200, "");
    close_cluster(&w);
}

static void test_all_owners_routes_are_limited_together(void **state)
{
    struct world w;
    open_limited(&w, state, "cluster_routes=1");
    put_app(&w, "ann", "ann", 1, IDLE ",'ingress':[{'host':'a.test'}]", 201, "");
    put_app(&w, "bob", "bob", 1, IDLE ",'ingress':[{'host':'b.test'}]", 403, "cluster_routes=");
    close_cluster(&w);
}

static const char *shrink_slowly(struct world *w, int number)
{
    put_app(w, "ann", "ann", number, "'cmd':'other','instances':1", 200, "");
    return FORMAT(w, "/v2/deployments/%s", json_tree_text(w->json, "deploymentId"));
}

static void test_rollbacks_stop_at_twice_a_limit(void **state)
{
    struct world w;
    open_limited(&w, state, "standard,instances=10");
    put_app(&w, "ann", "ann", 1, NOWHERE ",'instances':10", 201, "");
    const char *first = shrink_slowly(&w, 1);
    put_app(&w, "ann", "ann", 2, NOWHERE ",'instances':9", 201, "");
    const char *second = shrink_slowly(&w, 2);
    put_app(&w, "ann", "ann", 3, NOWHERE ",'instances':8", 201, "");
    as(&w, "ann", "DELETE", first, "", 200, "");
    as(&w, "ann", "DELETE", second, "", 403, "27 instances");
    as(&w, "zoe", "DELETE", second, "", 200, "");
    close_cluster(&w);
}

static void test_an_owner_far_above_a_limit_can_roll_a_release_back(void **state)
{
    struct world w;
    open_limited(&w, state, "none");
    put_app(&w, "ann", "ann", 1, NOWHERE ",'instances':100", 201, "");
    set_limits(&w, "standard,instances=20");
    put_app(&w, "ann", "ann", 1, "'cmd':'other','instances':99", 200, "");
    const char *release = FORMAT(&w, "/v2/deployments/%s", json_tree_text(w.json, "deploymentId"));
    as(&w, "ann", "DELETE", release, "", 200, "");
    close_cluster(&w);
}

// Each request is judged before any of the volumes exists.
static void test_tasks_create_no_volume_above_the_limit(void **state)
{
    struct world w;
    open_limited(&w, state, "volumes=2");
    for (int i = 1; i <= 3; i++)
        as(&w, "ann", "POST", "/v2/apps",
           FORMAT(&w,
                  "{'id':'/ann/a%d','cmd':'x','cpus':0.1,'container':{'type':'MESOS','volumes':[{"
                  "'volume':'v%d','containerPath':'v','size':1}]}}",
                  i, i),
           201, "");
    world_pass(&w, 30);
    assert_int_equal(json_tree_get(world_get(&w, "/v2/volumes"), "volumes")->count, 2);
    as(&w, "ann", "GET", "/v2/apps/ann/a3", "", 200, "3 volumes and copies, and may have 2");
    close_cluster(&w);
}

static void test_the_oldest_versions_go(void **state)
{
    struct world w;
    open_limited(&w, state, "history=64KB");
    const char *before = NULL, *last = NULL;
    for (int i = 0; i < 30; i++) {
        as(&w, "ann", "PUT", "/v2/groups/shop",
           FORMAT(&w,
                  "{'apps':[{'id':'a'," IDLE ",'labels':{'" STACK_LABEL "':'shop','n':'%d%s'}}]}",
                  i, repeat(&w, "x", 8000, "")),
           200, "");
        before = last;
        last = json_tree_text(w.json, "version");
        world_pass(&w, 1);
    }
    set_limits(&w, "none");
    size_t versions = 0, releases = 0;
    MAP_FOREACH (&w.stored, entry) {
        versions += text_starts_with(entry->key, "version/") ? strlen(entry->value) : 0;
        releases += text_starts_with(entry->key, "release/") ? strlen(entry->value) : 0;
    }
    assert_in_range(versions, 60000, 65536 + 10000); // the current version does not count
    assert_in_range(releases, 50000, 65536 + 10000);
    as(&w, "ann", "GET", FORMAT(&w, "/v2/apps/shop/a/versions/%s", before), "", 200, "28xx");
    as(&w, "ann", "PUT", "/v2/groups/shop", FORMAT(&w, "{'version':'%s'}", before), 200, "");
    close_cluster(&w);
}

static void test_two_owners_leave_deployments_to_a_third(void **state)
{
    struct world w;
    open_limited(&w, state, "standard");
    set_accounts(&w, "member", "builder");
    add_large_apps(&w, "bob", 0, 45, 201, "");
    add_large_apps(&w, "bob", 45, 46, 403, "max_running_deployments");
    add_large_apps(&w, "ci", 0, 23, 201, "");
    add_large_apps(&w, "ci", 23, 24, 403, "max_running_deployments");
    add_large_apps(&w, "ann", 0, 11, 201, "");
    close_cluster(&w);
}

static void test_cron_jobs_and_their_runs_are_limited(void **state)
{
    struct world w;
    open_limited(&w, state, "cron_jobs=2,cron_runs=2,cron_definitions=4KB");
    as(&w, "ann", "POST", "/v1/jobs", "{'id':'a','run':{'cmd':'x','cpus':64}}", 201, "");
    as(&w, "ann", "POST", "/v1/jobs", "{'id':'b','run':{'cmd':'x','cpus':64}}", 201, "");
    as(&w, "ci", "POST", "/v1/jobs", "{'id':'c','run':{'cmd':'x'}}", 403, "3 cron jobs");
    as(&w, "ann", "POST", "/v1/scheduler/iso8601",
       "{'name':'c','command':'x','schedule':'R/2100-01-01T00:00:00Z/P1D'}", 403, "3 cron jobs");
    as(&w, "ann", "PUT", "/v1/jobs/b",
       FORMAT(&w, "{'id':'b','run':{'cmd':'%s'}}", repeat(&w, "x", 5000, "")), 403,
       "cron_definitions=SIZE");
    as(&w, "bob", "POST", "/v1/jobs", "{'id':'c','run':{'cmd':'x'}}", 201, "");
    as(&w, "ann", "POST", "/v1/jobs/a/schedules", "{'id':'s','cron':'* * * * *'}", 201, "");
    for (int minute = 0; minute < 5; minute++) {
        skip_time(&w, 60);
        world_turn(&w, 2);
    }
    assert_int_equal(world_get(&w, "/v1/jobs/a/runs")->count, 2);
    assert_non_null(strstr(map_get(&w.stored, "job/a"), "\"overLimit\":true"));
    as(&w, "ann", "POST", "/v1/jobs/a/runs", "", 422, "3 active runs");
    set_limits(&w, "cron_run_definitions=1KB");
    as(&w, "ann", "POST", "/v1/jobs/b/runs", "", 422, "bytes in active runs");
    set_limits(&w, "cron_runs=2");
    as(&w, "ann", "POST", "/v1/jobs/b/runs", "", 201, "");
    close_cluster(&w);
}

static void test_a_task_that_is_too_large_is_refused(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    const char *env = FORMAT(&w, "{'BIG':'%s'}", repeat(&w, "xxxxx", 1 << 20, ""));
    expect_answer(&w, "POST", "/v2/apps", FORMAT(&w, "{'id':'/a','cmd':'x','env':%s}", env), 422,
                  "may have 4194304");
    expect_answer(&w, "POST", "/v1/jobs", FORMAT(&w, "{'id':'a','run':{'cmd':'x','env':%s}}", env),
                  422, "may have 4194304");
    expect_answer(&w, "POST", "/v2/pods",
                  FORMAT(&w,
                         "{'id':'/p','containers':[{'name':'c','environment':%s,'exec':{'command':"
                         "{'shell':'x'}}}]}",
                         env),
                  422, "may have 4194304");
    expect_answer(
        &w, "POST", "/v2/apps",
        FORMAT(&w, "{'id':'/a','cmd':'x','env':{'BIG':'%s'}}", repeat(&w, "x", 1 << 17, "")), 201,
        "Linux usually starts no program");
    world_close(&w);
}

static void test_the_setting_is_parsed(void **state)
{
    (void)state;
    struct owner_limits limits;
    assert_int_equal(owner_limits_parse("routes=5, standard,apps=unlimited", &limits, NULL), 0);
    assert_int_equal(limits.most[LIMIT_ROUTES], 5);
    assert_int_equal(limits.most[LIMIT_APPS], LIMIT_NONE);
    assert_int_equal(limits.most[LIMIT_INSTANCES], 10000);
    assert_int_equal(owner_limits_parse("none", &limits, NULL), 0);
    assert_int_equal(limits.most[LIMIT_INSTANCES], LIMIT_NONE);
    assert_int_equal(limits.most[LIMIT_VOLUMES], 1000);
    for (const char *const *bad = (const char *[]){"route=1", "routes", "routes=-1", "history=1",
                                                   "apps=1,apps=2", "apps=9", NULL};
         *bad != NULL; bad++)
        assert_int_equal(owner_limits_parse(*bad, &limits, NULL), -EINVAL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_kind_of_an_app_is_limited),
        cmocka_unit_test(test_a_refusal_names_the_setting),
        cmocka_unit_test(test_what_an_owner_has_stays_and_can_shrink),
        cmocka_unit_test(test_empty_groups_have_an_owner),
        cmocka_unit_test(test_all_owners_routes_are_limited_together),
        cmocka_unit_test(test_rollbacks_stop_at_twice_a_limit),
        cmocka_unit_test(test_an_owner_far_above_a_limit_can_roll_a_release_back),
        cmocka_unit_test(test_tasks_create_no_volume_above_the_limit),
        cmocka_unit_test(test_the_oldest_versions_go),
        cmocka_unit_test(test_two_owners_leave_deployments_to_a_third),
        cmocka_unit_test(test_cron_jobs_and_their_runs_are_limited),
        cmocka_unit_test(test_a_task_that_is_too_large_is_refused),
        cmocka_unit_test(test_the_setting_is_parsed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
