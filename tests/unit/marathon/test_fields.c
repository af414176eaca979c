// SPDX-License-Identifier: Apache-2.0
//
// Fields of apps, pods and jobs: letter case, empty and unknown ones, and their stored form.

#include "world.h"

#include <string.h>

#include "marathon/definition/doc.h"
#include "marathon/scheduler/status.h"

// The JSON in this file has apostrophes for quotation marks.
static char *quoted(struct world *w, const char *text)
{
    char *json = arena_strdup(w->arena, text);
    for (char *at = json; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    return json;
}

static void ask(struct world *w, const char *method, const char *path, const char *body, int status)
{
    if (world_ask(w, method, path, body != NULL ? quoted(w, body) : NULL) != status)
        fail_msg("%s %s %s: %d %s", method, path, body != NULL ? body : "", w->answer.status,
                 w->answer.body.data);
}

static void expect_part(struct world *w, const char *part, bool is_there)
{
    if ((strstr(w->answer.body.data, quoted(w, part)) != NULL) != is_there)
        fail_msg("%s %s %s", w->answer.body.data, is_there ? "lacks" : "has", part);
}

#define APP(more) "{'id':'a','cmd':'x','cpus':0.1" more "}"
#define POD(inner, outer)                                                                          \
    "{'id':'p','containers':[{'name':'c','exec':{'command':{'shell':'x'}}" inner "}]" outer "}"

static void test_fixed_words_in_any_case(void **state)
{
    static const char *const rows[][3] = {
        {"/v2/apps", APP(",'container':{'type':'docker','docker':{'image':'i'}}"),
         "'type':'DOCKER'"},
        {"/v2/apps", APP(",'container':{'docker':{'image':'i','network':'bridge'}}"),
         "'mode':'container/bridge'"},
        {"/v2/apps", APP(",'healthChecks':[{'protocol':'mesos_http'}]"), "'protocol':'MESOS_HTTP'"},
        {"/v2/apps", APP(",'portDefinitions':[{'protocol':'UDP'}]"), "'protocol':'udp'"},
        {"/v2/apps", APP(",'unreachableStrategy':'Disabled'"), "'unreachableStrategy':'disabled'"},
        {"/v2/apps",
         APP(",'container':{'volumes':[{'containerPath':'d','mode':'rw','persistent':{'size':1,'"
             "type':'ROOT'}}]}"),
         "'mode':'RW','persistent':{'size':1,'type':'root'}"},
        {"/v2/pods", POD(",'image':{'kind':'docker','id':'i'}", ""), "'kind':'DOCKER'"},
        {"/v2/pods", POD(",'endpoints':[{'name':'e','hostPort':0,'protocol':['HTTP']}]", ""),
         "'protocol':['http']"},
        {"/v1/jobs", "{'id':'j','run':{'cmd':'x','restart':{'policy':'on_failure'}}}",
         "'policy':'ON_FAILURE'"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct world w;
        world_open_as(&w, 1, "eng", "cpus:4;mem:4096;disk:100;ports:[1-9]");
        ask(&w, "POST", rows[i][0], rows[i][1], 201);
        expect_part(&w, rows[i][2], true);
        world_close(&w);
    }
}

static void test_an_http_endpoint_is_a_tcp_port(void **state)
{
    struct world w;
    (void)state;
    world_open(&w, 1);
    ask(&w, "POST", "/v2/pods",
        POD(",'endpoints':[{'name':'e','hostPort':0,'protocol':['http']}]",
            ",'executorResources':{'disk':1}"),
        201);
    world_turn(&w, 5);
    const Mesos__V1__Ports *ports = world_task(&w, NULL, 0)->info->discovery->ports;
    assert_int_equal(ports->n_ports, 1);
    assert_string_equal(ports->ports[0]->protocol, "tcp");
    world_close(&w);
}

static void test_empty_fields(void **state)
{
    struct world w;
    (void)state;
    world_open(&w, 1);
    ask(&w, "POST", "/v2/apps", APP(""), 201);
    expect_part(&w, "'portDefinitions':[{'name':'default',", true);
    // Without the empty list, a response that is sent back would ask for the default port.
    ask(&w, "POST", "/v2/apps",
        "{'id':'b','cmd':'x','networks':[{'name':'n'}],'container':{'portMappings':[]}}", 201);
    expect_part(&w, "'portMappings':[]", true);
    ask(&w, "PUT", "/v2/apps/b?force=true", "{'cmd':'y'}", 200);
    ask(&w, "GET", "/v2/apps/b", NULL, 200);
    expect_part(&w, "'portMappings':[]", true);
    world_close(&w);
}

static void expect_warning(struct world *w, const char *text)
{
    assert_non_null(w->answer.warning);
    if (strstr(w->answer.warning, text) == NULL)
        fail_msg("%s lacks %s", w->answer.warning, text);
}

static void test_unknown_fields_are_named(void **state)
{
    static const struct {
        const char *path, *body;
        int status;
        const char *text;
    } rows[] = {
        {"/v2/apps", APP(",'instanses':3"), 201,
         "299 - \"/a: an unknown field is ignored: /instanses (did you mean 'instances'?)\""},
        {"/v2/apps", APP(",'healthCheck':{'path':'/'}"), 201, "(did you mean 'healthChecks'?)"},
        {"/v2/apps", APP(",'healthChecks':[{'pth':'/'}]"), 201, "/healthChecks(0)/pth (did"},
        {"/v2/apps", APP(",'volumes':[{'name':'v'}]"), 201, "ignored: /volumes\""},
        {"/v2/apps", APP(",'a\\r\\n\\\\\\u00e4':1"), 201, "ignored: /a?????\""},
        {"/v2/apps", "{'id':'a','command':'x'}", 422, "ignored: /command"},
        {"/v2/groups", "{'id':'g','apps':[" APP(",'mam':1") "]}", 201,
         "/g/a: an unknown field is ignored: /mam"},
        {"/v2/pods", POD(",'enviroment':{'A':'1'}", ""), 201,
         "/containers(0)/enviroment (did you mean 'environment'?)"},
        {"/v1/jobs", "{'id':'j','run':{'cmd':'x','restart':{'polcy':'NEVER'}}}", 201,
         "/run/restart/polcy"},
        {"/v1/scheduler/iso8601", "{'name':'j','command':'x','retrys':1}", 204, "/retrys"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct world w;
        world_open(&w, 1);
        ask(&w, "POST", rows[i].path, rows[i].body, rows[i].status);
        expect_warning(&w, rows[i].text);
        world_close(&w);
    }
}

static void test_unknown_fields_stay_until_they_are_mended(void **state)
{
    struct world w;
    (void)state;
    world_open(&w, 1);
    ask(&w, "POST", "/v2/apps", APP(",'enviroment':{'A':'1'}"), 201);
    ask(&w, "POST", "/v2/pods", POD("", ",'lables':{'a':'b'}"), 201);
    world_turn(&w, 10);
    ask(&w, "PUT", "/v2/apps/a", "{'instances':2}", 200);
    world_turn(&w, 10);
    // A response has no unknown field, and sending it back changes nothing.
    const struct json_tree *app =
        json_tree_get(world_get(&w, "/v2/apps/a?embed=taskStats&embed=readiness"), "app");
    AUTO_FREE char *shown = doc_print(app);
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/a?partialUpdate=false", shown), 200);
    assert_null(w.answer.warning);
    assert_int_equal(json_tree_get(world_get(&w, "/v2/apps/a/versions"), "versions")->count, 2);
    world_turn(&w, 1);
    world_crash(&w);
    ask(&w, "GET", "/v2/apps/a", NULL, 200);
    expect_part(&w, "'warnings':['/a: an unknown field is ignored: /enviroment", true);
    ask(&w, "GET", "/v2/pods/p::status", NULL, 200);
    expect_part(&w, "ignored: /lables", true);
    ask(&w, "PUT", "/v2/apps/a", APP(""), 200); // only the misspelt field has gone
    world_turn(&w, 1);
    world_crash(&w);
    ask(&w, "GET", "/v2/apps/a", NULL, 200);
    expect_part(&w, "warnings", false);
    world_close(&w);
}

// What the release at commit 85b80a32 stores for a request. If these differed, the same request
// would restart the tasks after an upgrade or a downgrade.
static void test_the_stored_form(void **state)
{
    static const char *const rows[][4] = {
        {"/v2/apps", "app/a",
         APP(",'labels':{'b':'1','a':'2'},'env':{'A':'1'},'resourceLimits':{'mem':'unlimited'}"),
         "{'id':'/a','backoffFactor':1.15,'backoffSeconds':1,'cmd':'x','cpus':0.1,'disk':0.0,"
         "'env':{'A':'1'},'executor':'','instances':1,'labels':{'a':'2','b':'1'},"
         "'maxLaunchDelaySeconds':300,'mem':128.0,'gpus':0,'networks':[{'mode':'host'}],"
         "'portDefinitions':[{'labels':{},'name':'default','port':10000,'protocol':'tcp'}],"
         "'requirePorts':false,'resourceLimits':{'mem':'unlimited'},"
         "'upgradeStrategy':{'maximumOverCapacity':1.0,'minimumHealthCapacity':1.0},"
         "'killSelection':'YOUNGEST_FIRST',"
         "'unreachableStrategy':{'inactiveAfterSeconds':0,'expungeAfterSeconds':0},'role':'*'}"},
        {"/v2/pods", "app/p", POD("", ",'scheduling':{'backoff':{'backoff':0.5}}"),
         "{'id':'/"
         "p','labels':{},'env':{},'containers':[{'name':'c','exec':{'command':{'shell':'x'}},"
         "'resources':{'cpus':1.0,'mem':128.0,'disk':0.0,'gpus':0}}],'volumes':[],"
         "'networks':[{'mode':'host'}],'executorResources':{'cpus':0.1,'mem':32.0,'disk':10.0},"
         "'role':'*','backoffSeconds':0.5,'backoffFactor':1.15,'maxLaunchDelaySeconds':300.0,"
         "'upgradeStrategy':{'minimumHealthCapacity':1.0,'maximumOverCapacity':1.0},"
         "'killSelection':'YOUNGEST_FIRST',"
         "'unreachableStrategy':{'inactiveAfterSeconds':0,'expungeAfterSeconds':0},'instances':1}"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct world w;
        world_open(&w, 1);
        ask(&w, "POST", rows[i][0], rows[i][2], 201);
        world_turn(&w, 10);
        struct json_tree *record = doc_parse(w.arena, map_get(&w.stored, rows[i][1]));
        struct json_tree *old = doc_parse(w.arena, quoted(&w, rows[i][3]));
        if (!json_tree_is_equal(json_tree_get(record, "definition"), old))
            fail_msg("%s", (char *)map_get(&w.stored, rows[i][1]));
        json_tree_set(record, "definition", old);
        int64_t version = json_tree_integer(record, "version");
        AUTO_FREE char *text = doc_print(record);
        map_put(&w.stored, rows[i][1], text);
        world_crash(&w);
        ask(&w, "PUT", arena_printf(w.arena, "%s%s?force=true", rows[i][0], rows[i][1] + 3),
            rows[i][2], 200);
        world_turn(&w, 10);
        record = doc_parse(w.arena, map_get(&w.stored, rows[i][1]));
        assert_int_equal(json_tree_integer(record, "version"), version);
        world_close(&w);
    }
}

#define AT_PORT(id, more) "{'id':'" id "','cmd':'x','portDefinitions':[{'port':10000}]" more "}"

static void test_a_taken_service_port_is_named(void **state)
{
    struct world w;
    (void)state;
    world_open(&w, 1);
    ask(&w, "POST", "/v2/apps", APP(""), 201);
    ask(&w, "PUT", "/v2/apps/a?force=true", AT_PORT("a", ",'requirePorts':true"), 200);
    expect_part(&w, "service port", false);
    ask(&w, "PUT", "/v2/apps/b?plan=true", AT_PORT("b", ""), 200);
    expect_part(&w, "/b: /a has the service port 10000 too", true);
    ask(&w, "PUT", "/v2/apps/b?plan=true", AT_PORT("b", ",'requirePorts':true"), 200);
    expect_part(&w, "service port", false);
    // One that goes away leaves its port.
    ask(&w, "PUT", "/v2/groups?force=true",
        "{'id':'/','apps':[" AT_PORT("b", "") "," AT_PORT("c", "") "]}", 200);
    expect_part(&w, "/c: /b has the service port 10000 too", true);
    expect_part(&w, "/a has", false);
    ask(&w, "PUT", "/v2/apps/c?force=true", "{'instances':2}", 200);
    expect_part(&w, "service port", false);
    world_close(&w);
}

static void test_a_kill_for_memory_names_the_field(void **state)
{
    struct world w;
    (void)state;
    world_open(&w, 1);
    ask(&w, "POST", "/v2/apps", APP(",'mem':32"), 201);
    world_turn(&w, 10);
    struct world_task *task = world_task(&w, "/a", 0);
    ask(&w, "PUT", "/v2/apps/a?force=true", "{'mem':1000000}", 200); // which finds no room
    task->reason = REASON(CONTAINER_LIMITATION_MEMORY);
    task->message = "Memory limit exceeded: Requested: 64MB Maximum Used: 64MB";
    world_end_task(&w, task, TASK(FAILED));
    world_turn(&w, 3);
    ask(&w, "GET", "/v2/apps/a", NULL, 200);
    expect_part(&w, "'Memory limit exceeded: it asked for 32 MB'", true);
    world_close(&w);
}

static void test_a_whole_limit_has_no_fraction(void **state)
{
    struct world w;
    (void)state;
    world_open(&w, 1);
    ask(&w, "POST", "/v2/apps", APP(",'instances':-1"), 422);
    expect_part(&w, "'must be at least 0'", true);
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_fixed_words_in_any_case),
        cmocka_unit_test(test_an_http_endpoint_is_a_tcp_port),
        cmocka_unit_test(test_empty_fields),
        cmocka_unit_test(test_unknown_fields_are_named),
        cmocka_unit_test(test_unknown_fields_stay_until_they_are_mended),
        cmocka_unit_test(test_the_stored_form),
        cmocka_unit_test(test_a_taken_service_port_is_named),
        cmocka_unit_test(test_a_kill_for_memory_names_the_field),
        cmocka_unit_test(test_a_whole_limit_has_no_fraction),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
