// SPDX-License-Identifier: Apache-2.0
//
// A fixed `hostPort` of an app with the runtime oci stays with that app.

#include "member_stories.h"

#define APP(id, port, more)                                                                        \
    "{'id':'" id "','cpus':0.1,'autoVolume':false,"                                                \
    "'container':{'runtime':'oci','docker':{'image':'x@sha256:"                                    \
    "0123456789012345678901234567890123456789012345678901234567890123'},"                          \
    "'portMappings':[{'containerPort':80,'hostPort':" #port "}]" more "}}"

static void begin(struct world *w, size_t nodes)
{
    static const char resources[] = "cpus:4;mem:4096;disk:1000;ports:[31000-31001]";
    world_open_as(w, 0, "apps", resources);
    set_roster(w, "member");
    w->options.roster = roster;
    w->options.principal = "marathon";
    world_crash(w);
    for (size_t i = 0; i < nodes; i++)
        world_add_agent_as(w, resources, "mesos_oci:yes;mesos_bridge:yes");
}

static void change(struct world *w, const char *login, const char *method, const char *path,
                   const char *body)
{
    as(w, login, method, path, body, strcmp(method, "POST") == 0 && *body != '\0' ? 201 : 200, "");
    world_pass(w, 20);
}

// Other frameworks get only these ports.
static const char *list_unreserved(struct world *w)
{
    AUTO_RESOURCES struct resources *left = resources_unreserved(w->agents[0].left);
    AUTO_BUF struct buf text = BUF_INIT;
    return resources_put_ranges_text(left, "ports", &text) ? arena_strdup(w->arena, text.data) : "";
}

static void test_another_user_gets_the_port_only_after_the_app_is_deleted(void **state)
{
    (void)state;
    struct world w;
    begin(&w, 1);
    change(&w, "ann", "POST", "/v2/apps", APP("/hers", 31000, ""));
    change(&w, "bob", "POST", "/v2/apps", APP("/his", 31000, ""));
    change(&w, "ann", "PUT", "/v2/apps/hers", "{'instances':0}");
    world_crash(&w);
    change(&w, "bob", "POST", "/v2/apps", "{'id':'/any','cmd':'x','instances':2}");
    assert_int_equal(world_count(&w, "/his"), 0);
    assert_int_equal(world_count(&w, "/any"), 1);
    assert_string_equal(list_unreserved(&w), "");
    as(&w, "bob", "GET", "/v2/queue", "", 200, "another user's app");
    change(&w, "bob", "DELETE", "/v2/apps/any?force=true", "");
    change(&w, "ann", "PUT", "/v2/apps/hers", "{'instances':1}");
    assert_int_equal(world_count(&w, "/hers"), 1);
    change(&w, "ann", "DELETE", "/v2/apps/hers", "");
    assert_int_equal(world_count(&w, "/his"), 1);
    change(&w, "bob", "DELETE", "/v2/apps/his", "");
    assert_true(world_is_free(&w));
    assert_false(w.wants_offers);
    close_cluster(&w);
}

static void test_a_port_passes_between_a_users_apps(void **state)
{
    (void)state;
    struct world w;
    begin(&w, 1);
    change(&w, "ann", "POST", "/v2/apps", APP("/blue", 31000, ""));
    change(&w, "ann", "POST", "/v2/apps", APP("/green", 31000, ""));
    change(&w, "ann", "PUT", "/v2/apps/blue", "{'instances':0}");
    assert_int_equal(world_count(&w, "/green"), 1);
    change(&w, "ann", "DELETE", "/v2/apps/blue", "");
    change(&w, "ann", "PUT", "/v2/apps/green", "{'instances':0}");
    assert_string_equal(list_unreserved(&w), "[31001-31001]");
    change(&w, "ann", "PUT", "/v2/apps/green", "{'instances':1}");
    change(&w, "ann", "PUT", "/v2/apps/green", APP("/green", 31001, ""));
    assert_string_equal(list_unreserved(&w), "[31000-31000]");
    close_cluster(&w);
}

static void test_an_app_restarts_on_the_node_of_its_port(void **state)
{
    (void)state;
    struct world w;
    begin(&w, 3);
    world_use(&w, 0, "cpus:4", false);
    change(&w, "ann", "POST", "/v2/apps", APP("/web", 31000, ""));
    world_use(&w, 0, "cpus:4", true);
    unsigned node = world_task(&w, "/web", 0)->agent;
    change(&w, "ann", "POST", "/v2/apps/web/restart", "");
    assert_int_equal(world_task(&w, "/web", 0)->agent, node);
    change(&w, "ann", "PUT", "/v2/apps/web", "{'instances':0}");
    change(&w, "ann", "PUT", "/v2/apps/web", "{'instances':1}");
    assert_int_equal(w.task_count, 3);
    for (size_t i = 0; i < w.task_count; i++)
        assert_int_equal(w.tasks[i].agent, node);
    close_cluster(&w);
}

static void test_an_app_with_its_own_volume_publishes_too(void **state)
{
    (void)state;
    struct world w;
    AUTO_BUF struct buf left = BUF_INIT;
    begin(&w, 1);
    change(&w, "zoe", "POST", "/v2/apps",
           APP("/db", 31000, ",'volumes':[{'containerPath':'/data','persistent':{'size':10}}]"));
    change(&w, "zoe", "PUT", "/v2/apps/db", "{'instances':0}");
    resources_put_text(w.agents[0].left, &left);
    assert_non_null(strstr(left.data, "meseta_published_by"));
    change(&w, "zoe", "PUT", "/v2/apps/db", "{'instances':1}");
    assert_int_equal(world_count(&w, "/db"), 1);
    change(&w, "zoe", "DELETE", "/v2/apps/db", "");
    assert_true(world_is_free(&w));
    close_cluster(&w);
}

// ---- ports outside the nodes' range ----

static void test_a_port_outside_the_range_becomes_an_alias(void **state)
{
    (void)state;
    struct world w;
    AUTO_BUF struct buf left = BUF_INIT;
    begin(&w, 1);
    change(&w, "ann", "POST", "/v2/apps", APP("/hers", 8081, ""));
    change(&w, "bob", "POST", "/v2/apps", APP("/his", 8081, ""));
    assert_int_equal(world_count(&w, NULL), 2);
    as(&w, "ann", "GET", "/v2/apps/hers", "", 200, "\"publishedPort\":8081");
    world_crash(&w);
    change(&w, "ann", "PUT", "/v2/apps/hers", APP("/hers", 8081, ""));
    assert_int_equal(w.task_count, 2); // the same file restarts nothing
    change(&w, "bob", "DELETE", "/v2/apps/his", "");
    change(&w, "ann", "PUT", "/v2/apps/hers", APP("/hers", 5432, ""));
    change(&w, "ann", "PUT", "/v2/apps/hers", "{'instances':0}");
    resources_put_text(w.agents[0].left, &left);
    assert_non_null(strstr(left.data, "5432"));
    assert_null(strstr(left.data, "8081"));
    close_cluster(&w);
}

static void test_an_owner_has_a_hundred_ports(void **state)
{
    (void)state;
    struct world w;
    AUTO_BUF struct buf app = BUF_INIT;
    begin(&w, 1);
    buf_puts(&app, "{'id':'/many','instances':0,'container':{'runtime':'oci',"
                   "'docker':{'image':'x'},'portMappings':[");
    for (int port = 1; port <= 100; port++)
        buf_printf(&app, "{'containerPort':1,'publishedPort':%d}%s", port,
                   port < 100 ? "," : "]}}");
    as(&w, "ann", "POST", "/v2/apps", app.data, 201, "");
    as(&w, "ann", "POST", "/v2/apps", APP("/more", 31000, ""), 422, "may have 100");
    as(&w, "bob", "POST", "/v2/apps", APP("/his", 31000, ""), 201, "");
    as(&w, "zoe", "POST", "/v2/apps",
       "{'id':'/plain','cmd':'x','networks':[{'mode':'container/bridge'}],"
       "'container':{'portMappings':[{'hostIp':'127.0.0.1'}]}}",
       422, "needs the runtime oci");
    close_cluster(&w);
}

// ---- a new image ----

static void deploy_tag(struct world *w, const char *tag, const char *more, int status)
{
    as(w, "zoe", "PUT", "/v2/apps/db?force=true",
       FORMAT(w,
              "{'cpus':0.1,'autoVolume':false,"
              "'container':{'runtime':'oci','docker':{'image':'x:%s'},%s}}",
              tag, more),
       status, "");
    world_pass(w, 10);
}

static void test_an_app_stops_only_for_an_image_that_exists(void **state)
{
    (void)state;
    static const char *const kinds[] = {
        "'portMappings':[{'containerPort':80,'hostPort':31000}]",
        "'volumes':[{'containerPath':'/data','persistent':{'size':10}}]",
    };
    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++) {
        struct world w;
        begin(&w, 2);
        deploy_tag(&w, "1", kinds[i], 201);
        deploy_tag(&w, "typo", kinds[i], 200);
        assert_int_equal(w.tasks[1].agent, w.tasks[0].agent);
        assert_int_equal(w.tasks[1].info->container->n_volumes, 0);
        w.tasks[1].message = "no such tag";
        world_end_task(&w, &w.tasks[1], MESOS__V1__TASK_STATE__TASK_FAILED);
        world_pass(&w, 10);
        world_crash(&w);
        world_pass(&w, 30);
        as(&w, "zoe", "GET", "/v2/apps/db", "", 200, "no such tag");
        deploy_tag(&w, "2", kinds[i], 200);
        assert_false(w.tasks[0].is_killed);

        struct world_task *pull = &w.tasks[w.task_count - 1];
        pull->digest = FORMAT(&w, "sha256:%064d", 2);
        world_end_task(&w, pull, MESOS__V1__TASK_STATE__TASK_FAILED); // the image lacks `true`
        world_pass(&w, 30);
        assert_int_equal(world_count(&w, "/db"), 1);
        const struct world_task *next = world_task(&w, "/db", 0);
        assert_non_null(strstr(next->info->container->mesos->image->docker->name, "x:2@sha256"));
        assert_int_equal(next->agent, w.tasks[0].agent);
        assert_int_equal(world_get(&w, "/v2/deployments")->count, 0);
        assert_false(w.wants_offers);
        close_cluster(&w);
    }
}

static void test_a_limit_on_gpus_stops_an_app_only_after_the_pull(void **state)
{
    (void)state;
#define ON_A_GPU(tag)                                                                              \
    "{'id':'/g','gpus':1,'autoVolume':false,"                                                      \
    "'container':{'runtime':'oci','docker':{'image':'x:" tag "'}}}"
    struct world w;
    begin(&w, 0);
    w.options.has_gpus = true;
    world_crash(&w);
    world_add_agent_as(&w, "cpus:8;mem:8192;gpus:2;ports:[31000-31009]",
                       "mesos_oci:yes;mesos_bridge:yes");
    change(&w, "zoe", "PUT", "/v1/queue/users/*", "{'maxGpus':1}");
    change(&w, "ann", "POST", "/v2/apps", ON_A_GPU("1"));
    change(&w, "ann", "PUT", "/v2/apps/g", ON_A_GPU("2"));
    assert_false(w.tasks[0].is_killed);
    assert_int_equal(w.task_count, 2);
    w.tasks[1].digest = FORMAT(&w, "sha256:%064d", 2);
    world_end_task(&w, &w.tasks[1], MESOS__V1__TASK_STATE__TASK_FINISHED);
    world_pass(&w, 30);
    assert_true(w.tasks[0].is_killed);
    assert_int_equal(world_get(&w, "/v2/deployments")->count, 0);
    close_cluster(&w);
}

static void test_a_full_cluster_updates_without_a_pull(void **state)
{
    (void)state;
    static const char port[] = "'portMappings':[{'containerPort':80,'hostPort':31000}]";
    struct world w;
    begin(&w, 1);
    deploy_tag(&w, "1", port, 201);
    world_use(&w, 0, "cpus:3.9", false);
    deploy_tag(&w, "2", port, 200);
    world_pass(&w, 30);
    assert_string_equal(world_task(&w, "/db", 0)->info->container->mesos->image->docker->name,
                        "x:2");
    close_cluster(&w);
}

static void test_a_stacks_image_gets_no_address_of_the_node(void **state)
{
    (void)state;
    struct world w;
    begin(&w, 1);
    change(&w, "ann", "POST", "/v2/apps", APP("/plain", 31000, ""));
    change(&w, "ann", "POST", "/v2/apps", APP("/s/web", 31001, "},'labels':{'MESOS_STACK':'s'"));
    assert_non_null(world_variable(world_task(&w, "/plain", 0), "HOST"));
    assert_string_equal(world_variable(world_task(&w, "/plain", 0), "PORT"), "31000");
    assert_null(world_variable(world_task(&w, "/s/web", 0), "HOST"));
    assert_null(world_variable(world_task(&w, "/s/web", 0), "PORT"));
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_another_user_gets_the_port_only_after_the_app_is_deleted),
        cmocka_unit_test(test_a_port_passes_between_a_users_apps),
        cmocka_unit_test(test_an_app_restarts_on_the_node_of_its_port),
        cmocka_unit_test(test_an_app_with_its_own_volume_publishes_too),
        cmocka_unit_test(test_a_port_outside_the_range_becomes_an_alias),
        cmocka_unit_test(test_a_stacks_image_gets_no_address_of_the_node),
        cmocka_unit_test(test_an_owner_has_a_hundred_ports),
        cmocka_unit_test(test_an_app_stops_only_for_an_image_that_exists),
        cmocka_unit_test(test_a_limit_on_gpus_stops_an_app_only_after_the_pull),
        cmocka_unit_test(test_a_full_cluster_updates_without_a_pull),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
