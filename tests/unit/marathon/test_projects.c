// SPDX-License-Identifier: Apache-2.0
//
// Projects in mesos-marathon. ann and bob are in the project shop, cat is not, and zoe is an admin.

#include "marathon/apps/deployed.h"
#include "member_stories.h"
#include "model/project.h"

#define SHOP "'user':'project:shop'"
#define ROUTE "'ingress':[{'host':'shop.test'}]"
#define IMAGE "'cpus':0.1,'container':{'docker':{'image':'web'}}"

static void set_project(struct world *w, const char *fields)
{
    struct roster *parsed;
    const char *text = requote(
        w,
        FORMAT(
            w,
            "{'version':%u,'authorities':['x'],'masters':[{'name':'m','key':'k','address':'m:1'}],"
            "'accounts':[{'name':'ann','role':'member'},{'name':'bob','role':'member'},"
            "{'name':'ci','role':'none'},"
            "{'name':'cat','role':'member'},{'name':'eve','role':'viewer'},{'name':'zoe','role':'"
            "admin'}],"
            "'projects':[{'name':'shop',%s}]}",
            (unsigned)roster_message(roster)->version + 1, fields));
    assert_int_equal(roster_parse(text, strlen(text), &parsed, NULL), 0);
    roster_replace(roster, parsed);
}

static void open_shop(struct world *w, void **state)
{
    open_cluster(w, state);
    set_project(w, "'accounts':['ann','bob','eve']");
    as(w, "ann", "POST", "/v2/apps",
       "{'id':'/site/web','instances':0,'cmd':'HUSH'," SHOP "," IMAGE "}", 201, "oci");
    world_pass(w, 1);
}

static void test_only_its_members_act_for_a_project(void **state)
{
    struct world w;
    open_shop(&w, state);
    as(&w, "bob", "GET", "/v2/apps/site/web", "", 200, "HUSH");
    as(&w, "bob", "PUT", "/v2/apps/site/web", "{'mem':64}", 200, "");
    as(&w, "cat", "POST", "/v2/apps", "{'id':'/x'," SHOP "," IMAGE "}", 403, "mesos project add");
    as(&w, "cat", "POST", "/v1/runs", "{'run':{'cmd':'x'," SHOP "," IMAGE "}}", 403,
       "mesos project add");
    set_project(&w, "'accounts':['ann','eve']");
    for (const char *const *who = (const char *[]){"bob", "cat", "eve", NULL}; *who != NULL;
         who++) {
        as(&w, *who, "GET", "/v2/apps/site/web", "", 200, "");
        assert_string_not_equal(json_tree_text(json_tree_get(w.json, "app"), "cmd"), "HUSH");
        as(&w, *who, "DELETE", "/v2/apps/site/web", "", 403, "");
    }
    set_project(&w, "'is_deleted':true");
    as(&w, "zoe", "POST", "/v2/apps", "{'id':'/x'," SHOP "," IMAGE "}", 422, "no project");
    as(&w, "zoe", "DELETE", "/v2/apps/site/web?force=true", "", 200, "");
    close_cluster(&w);
}

static void test_a_project_has_a_members_restrictions_whoever_asks(void **state)
{
    struct world w;
    open_shop(&w, state);
    for (const char *const *who = (const char *[]){"ann", "zoe", NULL}; *who != NULL; who++) {
        as(&w, *who, "POST", "/v2/apps", "{'id':'/x','cmd':'x'," SHOP "}", 422, "needs an image");
        as(&w, *who, "POST", "/v1/runs", "{'run':{'cmd':'x'," SHOP "}}", 422, "needs an image");
        as(&w, *who, "POST", "/v1/jobs", "{'id':'x','run':{'cmd':'x'," SHOP "}}", 422,
           "needs an image");
        as(&w, *who, "POST", "/v2/apps",
           "{'id':'/x','labels':{'HAPROXY_GROUP':'x'}," SHOP "," IMAGE "}", 403,
           "A project may not");
    }
    close_cluster(&w);
}

static void test_a_forgotten_project_takes_nothing_from_it(void **state)
{
    struct world w;
    open_shop(&w, state);
    as(&w, "ann", "PUT", "/v2/apps/site/web?partialUpdate=false", "{'cmd':'x'}", 409, "--project");
    as(&w, "ann", "POST", "/v2/apps", "{'id':'/site/db','cmd':'x'}", 409, "--project");
    as(&w, "ann", "PUT", "/v2/groups", "{'id':'/site','apps':[{'id':'db','cmd':'x'}]}", 409,
       "--project");
    as(&w, "ann", "POST", "/v2/apps", "{'id':'/web-site','cmd':'x'}", 409, "DNS");
    as(&w, "ann", "PUT", "/v2/apps/site/web", "{" ROUTE "}", 200, "");
    as(&w, "ann", "POST", "/v2/apps", "{'id':'/own','cmd':'x'," ROUTE "}", 409,
       "add --project=shop");
    as(&w, "ann", "POST", "/v1/jobs", "{'id':'x','run':{'cmd':'x'," SHOP "," IMAGE "}}", 201, "");
    as(&w, "ann", "PUT", "/v1/jobs/x", "{'id':'x','run':{'cmd':'x'}}", 409, "--project");
    close_cluster(&w);
}

static void test_only_a_projects_namespace_is_reserved(void **state)
{
    struct world w;
    open_shop(&w, state);
    as(&w, "cat", "POST", "/v2/apps", "{'id':'/shop/a/web','cmd':'x'}", 403, "project:shop");
    as(&w, "cat", "POST", "/v2/apps", "{'id':'/ann/x','cmd':'x'}", 201, "");
    as(&w, "cat", "POST", "/v2/volumes", "{'name':'shop.db','size':1}", 403, "project:shop");
    as(&w, "cat", "POST", "/v2/apps", "{'id':'/cat/a/web','cmd':'x'}", 201, "");
    as(&w, "ann", "POST", "/v2/apps", "{'id':'/shop/a/web'," SHOP "," IMAGE "}", 201, "");
    assert_string_equal(owner_namespace(w.arena, "CORP\\ann"), "corpann-32ea0862");
    close_cluster(&w);
}

static void test_personal_groups_keep_a_users_namespace(void **state)
{
    struct world w;
    open_shop(&w, state);
    as(&w, "cat", "POST", "/v2/apps", "{'id':'/bob/old','cmd':'x'}", 201, "");
    w.core->options.has_personal_groups = true;
    as(&w, "cat", "POST", "/v2/apps", "{'id':'/ann/x','cmd':'x'}", 403, "belong to 'ann'");
    as(&w, "cat", "POST", "/v2/apps", "{'id':'/ann','cmd':'x'}", 403, "belong to 'ann'");
    as(&w, "cat", "POST", "/v2/volumes", "{'name':'ann.db','size':1}", 403, "belong to 'ann'");
    as(&w, "cat", "POST", "/v2/apps", "{'id':'/bob/new','cmd':'x'}", 201, "");
    as(&w, "ann", "POST", "/v2/apps", "{'id':'/ann/shop/web','cmd':'x'}", 201, "");
    close_cluster(&w);
}

static void test_a_guests_image_gets_the_runtime_oci(void **state)
{
    struct world w;
    open_cluster(&w, state);
    set_accounts(&w, "member", "project:@ci");
    as(&w, "ci", "POST", "/v2/apps", "{'id':'/own'," IMAGE "}", 201, "oci");
    as(&w, "ci", "POST", "/v1/jobs", "{'id':'x','run':{'cmd':'x'," IMAGE "}}", 201, "oci");
    as(&w, "ci", "POST", "/v1/runs", "{'run':{'cmd':'x'," IMAGE "}}", 201, "");
    close_cluster(&w);
}

static void test_a_pending_job_stops_with_its_submitters_access(void **state)
{
    struct world w;
    open_shop(&w, state);
    as(&w, "ann", "POST", "/v1/runs", "{'run':{'cmd':'x'," SHOP "," IMAGE "}}", 201, "");
    set_project(&w, "'accounts':['bob']");
    world_pass(&w, 5);
    as(&w, "bob", "GET", "/v1/runs/1?embed=elements", "", 200, "InvalidAccount");
    as(&w, "bob", "POST", "/v1/runs/1/actions/cancel", "{}", 200, "");
    world_pass(&w, 5);
    as(&w, "bob", "POST", "/v1/runs/1/actions/requeue", "{}", 200, "");
    world_pass(&w, 200);
    as(&w, "bob", "GET", "/v1/runs/1?embed=elements", "", 200, "InvalidAccount");
    assert_int_equal(w.task_count, 0);
    assert_false(app_is_barred(app_find(w.core, "/site/web")));
    close_cluster(&w);
}

static void test_nothing_starts_for_a_removed_guest(void **state)
{
    struct world w;
    open_cluster(&w, state);
    set_accounts(&w, "member", "project:@ci");
    as(&w, "ci", "POST", "/v2/apps", "{'id':'/own','user':'project:@ci'," IMAGE "}", 201,
       "project:@ci");
    assert_false(app_is_barred(app_find(w.core, "/own")));
    set_project(&w, "'accounts':[]");
    assert_true(app_is_barred(app_find(w.core, "/own")));
    close_cluster(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_its_members_act_for_a_project),
        cmocka_unit_test(test_a_project_has_a_members_restrictions_whoever_asks),
        cmocka_unit_test(test_a_forgotten_project_takes_nothing_from_it),
        cmocka_unit_test(test_only_a_projects_namespace_is_reserved),
        cmocka_unit_test(test_personal_groups_keep_a_users_namespace),
        cmocka_unit_test(test_a_guests_image_gets_the_runtime_oci),
        cmocka_unit_test(test_a_pending_job_stops_with_its_submitters_access),
        cmocka_unit_test(test_nothing_starts_for_a_removed_guest),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
