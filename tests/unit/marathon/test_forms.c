// SPDX-License-Identifier: Apache-2.0
//
// Definitions as people have them: exports of earlier Marathons, relative ids, and what is accepted
// with a warning.

#include "marathon/definition/zone.h"
#include "world.h"

#include <string.h>

#define SMALL "\"cpus\":0.1,\"mem\":10"
#define APP(id, more) "{\"id\":\"" id "\",\"cmd\":\"x\"," SMALL more "}"
#define DOCKER(more) ",\"container\":{\"docker\":{\"image\":\"i\"" more "}}"
#define PARAMETER(key) DOCKER(",\"parameters\":[{\"key\":\"" key "\",\"value\":\"v\"}]")
#define POD(inner, outer)                                                                          \
    "{\"id\":\"p\",\"containers\":[{\"name\":\"c\",\"exec\":{\"command\":{\"shell\":\"x\"}}" inner \
    "}]" outer "}"

static char *text_of(struct world *w, const struct json_tree *json)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer writer;
    json_begin(&writer, &text);
    json_tree_put(&writer, json);
    return arena_strdup(w->arena, text.data);
}

// Sends a request. The answer must have that status, and contain `text`.
static void expect(struct world *w, const char *method, const char *path, const char *body,
                   int status, const char *text)
{
    if (world_ask(w, method, path, body) != status || strstr(w->answer.body.data, text) == NULL)
        fail_msg("%s %s %s: %d %s", method, path, body, w->answer.status, w->answer.body.data);
}

static void expect_no_warning(struct world *w, const char *method, const char *path,
                              const char *body)
{
    if (world_ask(w, method, path, body) >= 300 || json_tree_has(w->json, "warnings"))
        fail_msg("%s %s %s: %s", method, path, body, w->answer.body.data);
}

// The members that all exports have, with the values that Marathon writes for "not set".
#define EXPORT(more)                                                                               \
    "{\"id\":\"/a\",\"cmd\":\"x\",\"args\":null,\"user\":null,\"env\":{},\"instances\":1," SMALL   \
    ",\"disk\":0.0,\"executor\":\"\",\"constraints\":[[\"hostname\",\"UNIQUE\",\"\"]],"            \
    "\"storeUrls\":[],\"requirePorts\":false,\"backoffSeconds\":1,\"backoffFactor\":1.15,"         \
    "\"dependencies\":[],\"labels\":{},\"version\":\"2015-02-12T10:00:00.000Z\","                  \
    "\"tasksStaged\":0,\"tasksRunning\":1,\"deployments\":[]," more "}"
#define BRIDGED                                                                                    \
    "\"container\":{\"type\":\"DOCKER\",\"volumes\":[],\"docker\":{\"image\":\"i\","               \
    "\"network\":\"BRIDGE\",\"privileged\":false,\"parameters\":[],\"portMappings\":[{"            \
    "\"containerPort\":80,\"hostPort\":0,\"servicePort\":10005,\"protocol\":\"tcp\"}]}}"

static void test_exports(void **state)
{
    static const char *const rows[][2] = {
        // 0.8
        {EXPORT(
             "\"uris\":[],\"ports\":[10000],\"container\":null,\"healthChecks\":[{\"path\":\"/\","
             "\"protocol\":\"TCP\",\"portIndex\":0,\"command\":null}],"
             "\"upgradeStrategy\":{\"minimumHealthCapacity\":1.0}"),
         "\"port\":10000"},
        // 0.15
        {EXPORT("\"uris\":[\"h/a.tgz\",\"h/b\"],\"ipAddress\":null,\"acceptedResourceRoles\":null,"
                "\"fetch\":[{\"uri\":\"h/a.tgz\",\"extract\":false},{\"uri\":\"h/b\"}]"),
         "{\"uri\":\"h/a.tgz\",\"extract\":false"},
        // 1.1
        {EXPORT(BRIDGED
                ",\"ports\":[10005],\"residency\":null,\"readinessChecks\":[],"
                "\"portDefinitions\":[{\"port\":10005,\"protocol\":\"tcp\",\"labels\":{}}]"),
         "\"servicePort\":10005}]"},
        // 1.3
        {EXPORT("\"uris\":[\"h/b\"],\"fetch\":[{\"uri\":\"h/b\",\"outputFile\":\"c\"}]"),
         "\"destPath\":\"c\""},
        {EXPORT("\"ipAddress\":{\"groups\":[],\"labels\":{},\"discovery\":{\"ports\":[]},"
                "\"networkName\":\"mesos-bridge\"}"),
         "\"mode\":\"container/bridge\""},
        {EXPORT(BRIDGED ",\"ipAddress\":{\"networkName\":\"n\"}"),
         "\"mode\":\"container/bridge\"}"},
        // 1.5, with no port at all
        {EXPORT("\"networks\":[{\"mode\":\"container/"
                "bridge\"}],\"container\":{\"type\":\"MESOS\",\"portMappings\":[]}"),
         "container/bridge"},
        // 1.4.0
        {EXPORT("\"residency\":{\"taskLostBehavior\":\"WAIT_FOREVER\"},\"unreachableStrategy\":{"
                "\"inactiveAfterSeconds\":3600,\"expungeAfterSeconds\":604800},\"container\":{"
                "\"type\":\"MESOS\",\"volumes\":[{\"containerPath\":\"d\",\"mode\":\"RW\","
                "\"persistent\":{\"type\":\"root\",\"size\":10,\"constraints\":[]}}]}"),
         "\"unreachableStrategy\":\"disabled\""},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct world w;
        world_open_as(&w, 0, "eng", "cpus:1");
        expect_no_warning(&w, "POST", "/v2/apps", rows[i][0]);
        expect(&w, "GET", "/v2/apps/a", NULL, 200, rows[i][1]);
        // Neither the export nor what the service shows is a change.
        char *shown = text_of(&w, json_tree_get(w.json, "app"));
        expect_no_warning(&w, "PUT", "/v2/apps/a?partialUpdate=false", rows[i][0]);
        expect_no_warning(&w, "PUT", "/v2/apps/a", shown);
        assert_int_equal(json_tree_get(world_get(&w, "/v2/apps/a/versions"), "versions")->count, 1);
        world_close(&w);
    }
}

static void test_the_paths_id_counts(void **state)
{
    struct world w;
    (void)state;
    world_open(&w, 0);
    expect_no_warning(&w, "PUT", "/v2/apps/x/y", APP("x/y", ""));
    expect_no_warning(&w, "PUT", "/v2/apps/x/y?force=true", "{\"id\":\"y\",\"instances\":2}");
    expect(&w, "PUT", "/v2/apps/x/y?plan=true", "{\"id\":\"/z\",\"instances\":3}", 200,
           "/x/y: the path's id counts");
    expect(&w, "PUT", "/v2/apps/x/y?force=true", "{\"id\":\"/z\",\"instances\":3}", 200,
           "/x/y: the path's id counts");
    expect(&w, "GET", "/v2/apps/x/y", NULL, 200, "\"instances\":3");
    assert_int_equal(json_tree_get(world_get(&w, "/v2/apps"), "apps")->count, 1);
    world_close(&w);
}

static void test_what_cannot_work_is_told(void **state)
{
    static const struct {
        const char *path, *body;
        int status;
        const char *text;
    } rows[] = {
        {"/v2/apps", APP("a", PARAMETER("name")), 201,
         "/a: Docker starts no task with the parameter 'name'"},
        {"/v2/apps", APP("a", PARAMETER("net")), 201, "the network comes from"},
        {"/v2/apps", APP("a", PARAMETER("--label")), 201, "without its dashes"},
        {"/v2/apps", APP("a", PARAMETER("pid pids-limit")), 201, "without its dashes"},
        {"/v2/apps", APP("a", PARAMETER("lxc-conf")), 201, "without its dashes"},
        {"/v2/apps", APP("a", DOCKER(",\"portMappings\":[{\"containerPort\":80}]")), 201,
         "'portMappings' are dropped"},
        {"/v2/apps",
         APP("a", ",\"container\":{\"volumes\":[{\"containerPath\":\"b\",\"hostPath\":\"c\"}]}"),
         201, "needs an absolute containerPath"},
        {"/v2/apps", APP("a", ",\"uris\":[\"h/a\"],\"fetch\":[{\"uri\":\"h/b\"}]"), 422,
         "differs from 'fetch'"},
        {"/v2/apps",
         APP("a", ",\"container\":{\"linuxInfo\":{\"seccomp\":{\"unconfined\":true,\"profileName\":"
                  "\"n\"}}}"),
         422, "/container/linuxInfo/seccomp"},
        {"/v2/pods",
         POD(",\"linuxInfo\":{\"seccomp\":{\"unconfined\":true,\"profileName\":\"n\"}}", ""), 422,
         "/containers(0)/linuxInfo/seccomp"},
        {"/v2/pods",
         POD("", ",\"linuxInfo\":{\"ipcInfo\":{\"mode\":\"SHARE_PARENT\",\"shmSize\":1}}"), 422,
         "\"/linuxInfo/ipcInfo"},
        {"/scheduler/iso8601", "{\"name\":\"a/b\",\"command\":\"x\"}", 400, "/name: must be"},
        {"/scheduler/iso8601", "{\"name\":\"j\",\"command\":\"x\",\"scheduleTimeZone\":\"BST\"}",
         400, "/scheduleTimeZone: no time zone"},
        {"/scheduler/iso8601", "{\"name\":\"j\",\"command\":\"x\",\"schedule\":\"daily\"}", 400,
         "/schedule: "},
        {"/v2/groups", "{\"id\":\"g\",\"dependencies\":[\"/db\"]}", 201,
         "/g: its dependency '/db' does not exist"},
        {"/v1/jobs",
         "{\"id\":\"j\",\"run\":{" SMALL
         ",\"docker\":{\"image\":\"i\",\"parameters\":[{\"key\":\"name\",\"value\":\"v\"}]}}}",
         422, "cannot have 'name'"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct world w;
        world_open(&w, 0);
        expect(&w, "POST", rows[i].path, rows[i].body, rows[i].status, rows[i].text);
        world_close(&w);
    }
}

static void test_a_warning_stays_as_long_as_its_cause(void **state)
{
    struct world w;
    (void)state;
    world_open(&w, 1);
    expect(&w, "POST", "/v2/groups", "{\"id\":\"g\",\"dependencies\":[\"/base\"]}", 201, "'/base'");
    expect(&w, "PUT", "/v2/apps/g/web", APP("web", ",\"dependencies\":[\"db\"]" PARAMETER("label")),
           201, "'/g/db'");
    world_turn(&w, 5);
    world_crash(&w);
    assert_int_equal(json_tree_get(world_get(&w, "/v2/apps/g/web"), "warnings")->count, 2);
    expect_no_warning(&w, "POST", "/v2/apps", APP("base/one", ""));
    expect(&w, "PUT", "/v2/apps/g/db", APP("db", ""), 201, "deploymentId");
    expect_no_warning(&w, "GET", "/v2/apps/g/web", NULL);
    world_close(&w);
}

static void test_relative_dependencies(void **state)
{
    static const char *const rows[][2] = {
        {"db", "/shop/db"},
        {"../db", "/shop/db"},
        {"shop/db", "/shop/db"},
        {"../base", "/base"},
    };
    struct world w;
    (void)state;
    world_open(&w, 0);
    expect_no_warning(&w, "PUT", "/v2/apps", "[" APP("base", "") "," APP("shop/base", "") "]");
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        // The dependency comes later in the same request.
        expect_no_warning(&w, "PUT", "/v2/apps?force=true",
                          arena_printf(w.arena,
                                       "[" APP("/shop/web", ",\"dependencies\":[\"%s\"]") "," APP(
                                           "/shop/db", "") "]",
                                       rows[i][0]));
        expect(&w, "GET", "/v2/apps/shop/web", NULL, 200,
               arena_printf(w.arena, "\"dependencies\":[\"%s\"]", rows[i][1]));
        expect_no_warning(&w, "DELETE", "/v2/apps/shop/db", NULL);
    }
    expect_no_warning(&w, "POST", "/v2/groups",
                      "{\"id\":\"p\",\"groups\":[{\"id\":\"db\"},{\"id\":\"web\",\"dependencies\":"
                      "[\"db\",\"../db\",\"x/../../db\"]}]}");
    expect(&w, "GET", "/v2/groups/p/web", NULL, 200, "[\"/p/db\",\"/p/db\",\"/p/db\"]");
    world_close(&w);
}

static void test_names_of_zones(void **state)
{
    static const char *const rows[][2] = {
        {"PST", "America/Los_Angeles"}, {"IST", "Asia/Kolkata"},      {"JST", "Asia/Tokyo"},
        {"CST", "America/Chicago"},     {"asia/tokyo", "Asia/Tokyo"}, {"GMT+2", "Etc/GMT-2"},
        {"-08:00", "Etc/GMT+8"},        {"UTC-8", "Etc/GMT+8"},       {"EST", "Etc/GMT+5"},
    };
    static const char *const unknown[] = {"BST", "GMT+2:30", "GMT+", "GMT+99", "+2x", ""};
    struct zone kept[ARRAY_COUNT(rows)];
    struct map zones = MAP_INIT;
    const struct zone *found;
    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++)
        map_put(&zones, rows[i][1], &kept[i]);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        assert_true(zone_find(&zones, rows[i][0], &found));
        assert_ptr_equal(found, map_get(&zones, rows[i][1]));
    }
    for (size_t i = 0; i < ARRAY_COUNT(unknown); i++)
        assert_false(zone_find(&zones, unknown[i], &found));
    assert_true(zone_find(&zones, "utc", &found));
    assert_null(found);
    map_free(&zones);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_exports),
        cmocka_unit_test(test_the_paths_id_counts),
        cmocka_unit_test(test_what_cannot_work_is_told),
        cmocka_unit_test(test_a_warning_stays_as_long_as_its_cause),
        cmocka_unit_test(test_relative_dependencies),
        cmocka_unit_test(test_names_of_zones),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
