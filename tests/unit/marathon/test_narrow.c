// SPDX-License-Identifier: Apache-2.0
//
// A request that is not fully understood never does more than it was meant to.

#include <stdio.h>
#include <string.h>

#include "world.h"

struct row {
    const char *method, *path, *body;
    int status;
};

// JSON is written with single quotes here.
static int ask(struct world *w, const char *method, const char *path, const char *body)
{
    char *text = arena_strdup(w->arena, body);
    for (char *at = text; at != NULL && *at != '\0'; at++)
        *at = *at == '\'' ? '"' : *at;
    return world_ask(w, method, path, text);
}

#define POD "{'id':'/p','containers':[{'name':'c','exec':{'command':{'shell':'x'}}}]}"

// "@" in a path stands for the id of a paused deployment.
static const char *open_world(struct world *w)
{
    world_open(w, 2);
    assert_int_equal(ask(w, "PUT", "/v2/apps",
                         "[{'id':'/g/a','cmd':'x','cpus':0.1,'instances':2},"
                         "{'id':'/c','cmd':'x','cpus':0.1,'instances':2}]"),
                     200);
    assert_int_equal(ask(w, "POST", "/v2/pods", POD), 201);
    assert_int_equal(
        ask(w, "POST", "/v1/jobs", "{'id':'j','run':{'cmd':'x','cpus':0.1,'mem':32,'disk':0}}"),
        201);
    assert_int_equal(ask(w, "POST", "/v1/runs", "{'array':'0-9','hold':true,'run':{'cmd':'x'}}"),
                     201);
    world_pass(w, 3);
    assert_int_equal(
        ask(w, "PUT", "/v2/apps/c", "{'cmd':'y','upgradeStrategy':{'steps':[{'instances':1}]}}"),
        200);
    const char *deployment = arena_strdup(w->arena, w->answer.deployment);
    world_pass(w, 3);
    return deployment;
}

static size_t count_stored_changes(struct world *w, const struct map *before)
{
    size_t count = before->count != w->stored.count;
    MAP_FOREACH (&w->stored, entry)
        count +=
            !map_has(before, entry->key) || strcmp(map_get(before, entry->key), entry->value) != 0;
    return count;
}

// Returns how many rows have another status, or another effect, than expected.
static size_t try_rows(const struct row *rows, size_t count, bool changes)
{
    size_t wrong = 0;
    for (const struct row *row = rows; row < rows + count; row++) {
        struct world w;
        struct map before = MAP_INIT;
        const char *deployment = open_world(&w), *mark = strchr(row->path, '@');
        const char *path = mark == NULL ? row->path
                                        : arena_printf(w.arena, "%.*s%s%s", (int)(mark - row->path),
                                                       row->path, deployment, mark + 1);
        MAP_FOREACH (&w.stored, entry)
            map_put(&before, entry->key, arena_strdup(w.arena, entry->value));
        int status = ask(&w, row->method, path, row->body);
        world_pass(&w, 1);
        if (changes && map_has(&w.stored, "newest")) // a request without an effect writes that too
            map_put(&before, "newest", map_get(&w.stored, "newest"));
        bool has_changed = count_stored_changes(&w, &before) > 0;
        if (status != row->status || has_changed != changes) {
            print_error("%s %s: %d, %s\n", row->method, row->path, status,
                        has_changed ? "changed" : "unchanged");
            wrong++;
        }
        map_free(&before);
        world_close(&w);
    }
    return wrong;
}

static void test_what_would_be_ignored_is_refused(void **state)
{
    (void)state;
    static const struct row rows[] = {
        {"PUT", "/v2/groups/g?only=b", "{'apps':[]}", 400},
        {"DELETE", "/v2/apps/g/a?build=123", NULL, 400},
        {"POST", "/v2/tasks/delete?build=123", "{'ids':[]}", 400},
        {"POST", "/v1/runs/1/actions/cancel?by=ann", NULL, 400},
        {"POST", "/v1/runs/1/actions/release?index=3", NULL, 400},
        {"PUT", "/v2/apps/g/a?dry-run", "{'cmd':'y'}", 400},
        {"PUT", "/v2/apps/g/a?restrat=false", "{'cmd':'y'}", 400},
        {"PUT", "/v2/apps/g/a?build=1?plan=true", "{'cmd':'y'}", 400},
        {"POST", "/v2/apps/g/a/restart", "{'task':'x'}", 400},
        {"PUT", "/v2/groups/g?dryRun=1", "{'apps':[]}", 400},
        {"PUT", "/v2/groups/g?dryrun=true", "{'apps':[]}", 400},
        {"PUT", "/v2/groups/g?dry_run=true", "{'apps':[]}", 400},
        {"PUT", "/v2/groups/g", "{'apps':[],'dryRun':true}", 400},
        {"PUT", "/v2/groups/g", "{'id':'/g/inner','apps':[]}", 422},
        {"PUT", "/v2/groups", "{'scaleBy':0,'apps':[{'id':'c'}]}", 422},
        {"PUT", "/v2/groups/g", "{'id':'/other','apps':[]}", 422},
        {"PUT", "/v2/groups/g", "{'id':'inner','apps':[]}", 422},
        {"PUT", "/v2/groups/g", "{'scaleby':2,'apps':[]}", 422},
        {"PUT", "/v2/groups/g", "{'scaleBy':'2','apps':[]}", 422},
        {"PUT", "/v2/groups/g", "{'scaleBy':0,'app':'a'}", 422},
        {"PUT", "/v2/groups", "{'groups':[{'id':'g','scaleBy':2,'apps':[]}]}", 422},
        {"PUT", "/v2/groups/g/", "{'apps':[]}", 422},
        {"PUT", "/v2/groups/?force=true", "{'scaleBy':0}", 422},
        {"PUT", "/v2/groups/g/*", "{'apps':[]}", 400},
        {"DELETE", "/v2/groups/", NULL, 400},
        {"DELETE", "/v2/groups/.?force=true", NULL, 400},
        {"DELETE", "/v2/groups/g/?force=true", NULL, 400},
        {"DELETE", "/v2/groups//g//", NULL, 400},
        {"DELETE", "/v2/groups/g/*", NULL, 400},
        {"DELETE", "/v2/apps/g/", NULL, 404},
        {"DELETE", "/v2/apps/", NULL, 405},
        {"DELETE", "/v2/apps/g/a//", NULL, 400},
        {"DELETE", "/v2/apps/g/a/versions", NULL, 405},
        {"DELETE", "/v2/apps/g/a/restart", NULL, 405},
        {"DELETE", "/v2/groups/g/apps", NULL, 405},
        {"DELETE", "/v2/groups/g/versions/2020-01-01T00:00:00.000Z", NULL, 405},
        {"DELETE", "/v2/apps/g//a", NULL, 400},
        {"DELETE", "/v2/apps/g/a/tasks/?wipe=true", NULL, 400},
        {"POST", "/v2/apps/g/a/*/restart", NULL, 400},
        {"DELETE", "/v2/pods/p::instances/", "[]", 400},
        {"DELETE", "/v2/pods/p::versions", NULL, 405},
        {"DELETE", "/v2/pods/p::status", NULL, 405},
        {"DELETE", "/v1/jobs/j/schedules/", NULL, 400},
        {"DELETE", "/v1/jobs/j/runs", NULL, 405},
        {"DELETE", "/v1/scheduler/job/", NULL, 404},
        {"DELETE", "/v1/scheduler/task/kill/", NULL, 404},
        {"POST", "/v1/runs/1_/actions/cancel", NULL, 404},
        {"POST", "/v1/runs//actions/cancel", NULL, 404},
        {"PATCH", "/v2/groups/g?plan=true", "{'enforceRole':true}", 400},
        {"PUT", "/v2/apps/g/a?plan", "{'cmd':'y'}", 400},
        {"PUT", "/v2/apps/g/a?plan=yes", "{'cmd':'y'}", 400},
        {"PUT", "/v2/apps/g/a?plan=false&plan=true", "{'cmd':'y'}", 400},
        {"PUT", "/v2/apps/g/a?force=true?plan=true", "{'cmd':'y'}", 400},
        {"PUT", "/v2/apps/g/a?force=true;plan=true", "{'cmd':'y'}", 400},
        {"PUT", "/v2/apps/g/a?force=true&amp;plan=true", "{'cmd':'y'}", 400},
        {"PUT", "/v2/apps/g/a?restart=", "{'labels':{'a':'b'}}", 400},
        {"PUT", "/v2/apps/g/a?partialUpdate=1", "{'cmd':'y'}", 400},
        {"PUT", "/v2/groups/g?partialUpdate=true", "{'apps':[{'id':'z','cmd':'x'}]}", 422},
        {"PUT", "/v2/apps", "[{'id':'/g/a','instances':0,'dryRun':true}]", 400},
        {"PUT", "/v2/groups/g", "{'apps':[{'id':'z','cmd':'x','plan':true}]}", 400},
        {"PUT", "/v2/groups", "{'groups':[{'id':'g','apps':[],'dryRun':true}]}", 400},
        {"PUT", "/v2/apps/g/a", "{'env':{'A':'1'},'restart':false}", 400},
        {"DELETE", "/v2/apps/g/a?host=a0", NULL, 400},
        {"DELETE", "/v2/apps/g/a?scale=true", NULL, 400},
        {"DELETE", "/v2/apps/g/a?wipe=false", NULL, 400},
        {"DELETE", "/v2/apps/g/a/tasks?hosts=a0", NULL, 400},
        {"DELETE", "/v2/apps/g/a/tasks?host=a0%", NULL, 400},
        {"DELETE", "/v2/apps/g/a/tasks?host=a0%00", NULL, 400},
        {"DELETE", "/v2/apps/g/a/tasks?plan=true", NULL, 400},
        {"DELETE", "/v2/apps/g/a/tasks", "{'host':'a0'}", 400},
        {"DELETE", "/v2/apps/g/a/tasks", "host=a0", 400},
        {"POST", "/v2/apps/g/a/restart?host=a0", NULL, 400},
        {"DELETE", "/v2/pods/p?instance=x", NULL, 400},
        {"DELETE", "/v2/pods/p", "['p.instance-1']", 400},
        {"DELETE", "/v2/deployments/@?plan=true", NULL, 400},
        {"DELETE", "/v2/deployments/@?force=1", NULL, 400},
        {"DELETE", "/v2/deployments/@?app=/g/a", NULL, 400},
        {"POST", "/v2/deployments/@/continue?apps=/g/a", NULL, 400},
        {"POST", "/v2/deployments/@/continue", "{'app':'/g/a'}", 400},
        {"POST", "/v2/deployments/@/continue/other", NULL, 404},
        {"PUT", "/v2/groups?force=true", "{'id':['g'],'apps':[],'groups':[]}", 422},
        {"PUT", "/v2/groups?force=true", "{'id':{},'groups':[]}", 422},
        {"PUT", "/v2/groups/g", "{'apps':[],'pods':{'id':'a'}}", 422},
        {"DELETE", "/v1/jobs/j?dryRun=true", NULL, 400},
        {"POST", "/v1/jobs/j/runs?plan=true", NULL, 400},
        {"DELETE", "/v1/scheduler/job/j?dryRun=true", NULL, 400},
        {"POST", "/v1/runs?plan=true", "{'run':{'cmd':'x'}}", 400},
        {"POST", "/v1/runs/1/actions/cancel?indices=3", NULL, 400},
        {"POST", "/v1/runs/1/actions/cancel?state=FAILED", NULL, 400},
        {"POST", "/v1/runs/1/actions/cancel", "{'states':[]}", 422},
        {"POST", "/v1/runs/1/actions/cancel", "{'indices':''}", 422},
        {"POST", "/v1/runs/1/actions/cancel", "{'index':3}", 422},
    };
    assert_int_equal(try_rows(rows, ARRAY_COUNT(rows), false), 0);
}

static void test_previews_change_nothing(void **state)
{
    (void)state;
    static const struct row rows[] = {
        {"DELETE", "/v2/apps/g/a?plan=true", NULL, 200},
        {"POST", "/v2/apps/g/a/restart?dryRun=True", NULL, 200},
        {"POST", "/v2/apps?plan=true", "{'id':'/new','cmd':'x'}", 200},
        {"DELETE", "/v2/groups/g?plan=true", NULL, 200},
        {"DELETE", "/v2/pods/p?plan=true", NULL, 200},
        {"DELETE", "/v2/pods/p?plan=true&embed=plan.changes", NULL, 200},
        {"DELETE", "/v2/groups/g?plan=true&embed=plan.changes", NULL, 200},
        {"POST", "/v2/apps?plan=true&embed=plan.changes", "{'id':'/new','cmd':'x'}", 200},
        {"POST", "/v2/apps/g/a/restart?plan=true&embed=plan.changes", NULL, 200},
        {"PUT", "/v2/groups?plan=true",
         "{'groups':[{'id':'g','enforceRole':true},{'id':'g','enforceRole':false}]}", 200},
        {"GET", "/v2/apps?anything=1", NULL, 200},
    };
    assert_int_equal(try_rows(rows, ARRAY_COUNT(rows), false), 0);
}

static void test_what_clients_of_marathon_send_is_obeyed(void **state)
{
    (void)state;
    static const struct row rows[] = {
        {"PUT", "/v2/apps/g/a?force=False&partialUpdate=True&", "{'cmd':'y'}", 200},
        {"PUT", "/v2/apps/g/a?force=", "{'cmd':'y'}", 200},
        {"PUT", "/v2/apps/g/a", "{'env':{'DRY_RUN':'1'},'labels':{'restart':'false'}}", 200},
        {"PUT", "/v2/apps/g/a?force=undefined&_timestamp=17", "{'cmd':'y'}", 200},
        {"PUT", "/v2/groups/g?force=true&dryRun=false", "{'id':'/g','apps':[]}", 200},
        {"PUT", "/v2/groups/g", "{'scaleBy':2,'apps':[],'groups':[]}", 200},
        {"POST", "/v2/apps/g/a/restart?force=false", "{'force':false}", 200},
        {"POST", "/v2/apps/g/a/restart", "{}", 200},
        {"PUT", "/v2/groups//g/", "{'id':'g','apps':[],'scaleBy':null}", 200},
        {"PUT", "/v2/groups/g/", "{'scaleBy':2}", 200},
        {"PUT", "/v2/groups/g", "{'apps':[],'dependencies':{}}", 200},
        {"PUT", "/v2/groups", "{'id':['g'],'groups':[{'id':'g'},{'id':'h'}]}", 200},
        {"PUT", "/v2/groups/new", "{'id':'/g','apps':[{'id':'a','cmd':'x'}]}", 200},
        {"PUT", "/v2/apps/g/a/", "{'cmd':'y'}", 200},
        {"DELETE", "/v2/apps//g/a", NULL, 200},
        {"DELETE", "/v2/apps/g/a/", NULL, 200},
        {"DELETE", "/v2/apps//g/a/?force=true", NULL, 200},
        {"DELETE", "/v2/pods/p/", NULL, 202},
        {"DELETE", "/v1/jobs/j/", NULL, 200},
        {"DELETE", "/v2/groups/?force=true", NULL, 200},
        {"DELETE", "/v2/groups//?force=true", NULL, 200},
        {"DELETE", "/v2/apps/g/a/tasks?host=a0&scale=False&wipe=False&force=true", NULL, 200},
        {"DELETE", "/v2/apps/g/a?force=true&restart=false", "null", 200},
        {"DELETE", "/v2/deployments/@?force=True", NULL, 202},
        {"DELETE", "/v1/jobs/j?stopCurrentJobRuns=true", NULL, 200},
        {"PUT", "/v1/scheduler/job/j?arguments=--day=1", NULL, 204},
    };
    assert_int_equal(try_rows(rows, ARRAY_COUNT(rows), true), 0);
}

static void test_a_tag_stops_no_harmless_change(void **state)
{
    (void)state;
    static const struct row rows[] = {
        {"PUT", "/v2/apps/g/a?force=true&build=123", "{'cmd':'y'}", 200},
        {"PUT", "/v2/apps/g/a?by=autoscaler&timestamp=17", "{'instances':1}", 200},
        {"PUT", "/v2/apps/g/a?from=http://ci/job?id=7&nocache&=&%ff", "{'cmd':'y'}", 200},
        {"POST", "/v2/apps?build=123", "{'id':'/new','cmd':'x'}", 201},
        {"POST", "/v2/apps/g/a/restart?build=123", "{'reason':'new keys'}", 200},
        {"PUT", "/v2/groups/g?build=123", "{'apps':[{'id':'a','cmd':'y'}]}", 200},
        {"PUT", "/v2/groups/g", "{'id':'/template','apps':[{'id':'a','cmd':'y'}]}", 200},
        {"POST", "/v1/jobs/j/runs?by=cron", NULL, 201},
        {"POST", "/v1/runs/1/actions/release?by=ann", NULL, 200},
    };
    assert_int_equal(try_rows(rows, ARRAY_COUNT(rows), true), 0);
}

static void test_an_unset_variable_destroys_no_volume(void **state)
{
    (void)state;
    struct world w;
    world_open_as(&w, 1, "store", "cpus:4;mem:4096;disk:1000;ports:[31000-31099]");
    assert_int_equal(ask(&w, "PUT", "/v2/apps/shop/db",
                         "{'cmd':'x','container':{'type':'MESOS','volumes':[{'containerPath':'d',"
                         "'mode':'RW','persistent':{'size':10}}]}}"),
                     201);
    world_pass(&w, 3);
    assert_int_equal(ask(&w, "DELETE", "/v2/groups/?force=true", NULL), 400);
    assert_non_null(strstr(w.answer.body.data, "persistent volumes"));
    assert_int_equal(ask(&w, "PUT", "/v2/groups//", "{'groups':[]}"), 422);
    assert_int_equal(ask(&w, "DELETE", "/v2/groups//", NULL), 400);
    assert_int_equal(ask(&w, "DELETE", "/v2/groups//?force=true", NULL), 400);
    assert_int_equal(ask(&w, "PUT", "/v2/groups/shop/", "{'id':'/shop/','apps':[]}"), 422);
    assert_int_equal(ask(&w, "DELETE", "/v2/groups?force=true", NULL), 200);
    world_close(&w);
}

static void test_a_misspelt_number_scales_nothing_down(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 1);
#define CONTAINERS                                                                                 \
    "'containers':[{'name':'c','resources':{'cpus':0.1,'mem':16},'exec':{'command':{'shell':'x'}}" \
    "}]"
    assert_int_equal(ask(&w, "PUT", "/v2/apps/g/a", "{'cmd':'x','cpus':0.1,'instances':3}"), 201);
    assert_int_equal(ask(&w, "POST", "/v2/pods",
                         "{'id':'/p','scaling':{'kind':'fixed','instances':2}," CONTAINERS "}"),
                     201);
    world_pass(&w, 3);
    assert_int_equal(
        ask(&w, "PUT", "/v2/apps/g/a?partialUpdate=false", "{'cmd':'x','instanses':3}"), 422);
    assert_int_equal(
        ask(&w, "PUT", "/v2/groups/g", "{'apps':[{'id':'a','cmd':'x','instanses':3}]}"), 422);
    assert_int_equal(
        ask(&w, "PUT", "/v2/pods/p", "{'id':'/p','scalng':{'instances':2}," CONTAINERS "}"), 422);
    assert_int_equal(
        ask(&w, "PUT", "/v2/apps/g/a?partialUpdate=false", "{'cmd':'x','owner':'ann'}"), 200);
    world_close(&w);
}

static void test_a_group_s_unknown_field_gets_a_warning(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 1);
    assert_int_equal(ask(&w, "PUT", "/v2/groups/g", "{'groups':[{'id':'h','dependancies':[]}]}"),
                     200);
    assert_non_null(strstr(w.answer.body.data, "/g/h: an unknown field is ignored: dependancies"));
    world_close(&w);
}

static void test_one_groups_file_overwrites_no_other_group(void **state)
{
    (void)state;
    struct world w;
    const char *staging = "{'id':'/staging','apps':[{'id':'a','cmd':'y'}]}";
    world_open(&w, 1);
    assert_int_equal(ask(&w, "PUT", "/v2/groups/prod", "{'apps':[{'id':'a','cmd':'x'}]}"), 200);
    assert_int_equal(ask(&w, "PUT", "/v2/groups/staging", staging), 200);
    assert_int_equal(ask(&w, "PUT", "/v2/groups/prod?force=true", staging), 422);
    world_close(&w);
}

// ---- a group's relative dependency ----

static const char *depend(const char *cousins)
{
    static char found[100];
    struct world w;
    world_open(&w, 1);
    const char *body =
        arena_printf(w.arena,
                     "{'groups':[{'id':'c','groups':[{'id':'d','dependencies':['../b/x'],"
                     "'apps':[{'id':'web','cmd':'x'}]}%s]},"
                     "{'id':'b','groups':[{'id':'x','apps':[{'id':'db','cmd':'x','cpus':64}]}]}]}",
                     cousins);
    assert_int_equal(ask(&w, "PUT", "/v2/groups/a", body), 200);
    world_pass(&w, 3);
    assert_int_equal(world_count(&w, "/a/c/d/web"), cousins[0] != '\0'); // or it waits for db
    const struct json_tree *ids = json_tree_get(world_get(&w, "/v2/groups/a/c/d"), "dependencies");
    snprintf(found, sizeof(found), "%s", ids->first->text);
    world_close(&w);
    return found;
}

static void test_a_dependency_on_nothing_is_tried_from_the_parent(void **state)
{
    (void)state;
    assert_string_equal(depend(""), "/a/b/x");
    assert_string_equal(depend(",{'id':'b','groups':[{'id':'x'}]}"), "/a/c/b/x");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_would_be_ignored_is_refused),
        cmocka_unit_test(test_previews_change_nothing),
        cmocka_unit_test(test_what_clients_of_marathon_send_is_obeyed),
        cmocka_unit_test(test_a_tag_stops_no_harmless_change),
        cmocka_unit_test(test_one_groups_file_overwrites_no_other_group),
        cmocka_unit_test(test_an_unset_variable_destroys_no_volume),
        cmocka_unit_test(test_a_misspelt_number_scales_nothing_down),
        cmocka_unit_test(test_a_group_s_unknown_field_gets_a_warning),
        cmocka_unit_test(test_a_dependency_on_nothing_is_tried_from_the_parent),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
