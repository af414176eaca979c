// SPDX-License-Identifier: Apache-2.0
//
// Projects in mesos-marathon. ann and bob are in the project shop, cat is not, and zoe is an admin.

#include "marathon/apps/deployed.h"
#include "marathon/batch/jobs/run.h"
#include "model/project.h"
#include "trouble_stories.h"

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

static void test_a_projects_namespace_is_reserved(void **state)
{
    struct world w;
    open_shop(&w, state);
    as(&w, "cat", "POST", "/v2/apps", "{'id':'/shop/a/web','cmd':'x'}", 403, "project:shop");
    as(&w, "cat", "POST", "/v2/volumes", "{'name':'shop.db','size':1}", 403, "project:shop");
    as(&w, "cat", "POST", "/v2/apps", "{'id':'/cat/a/web','cmd':'x'}", 201, "");
    as(&w, "ann", "POST", "/v2/apps", "{'id':'/shop/a/web'," SHOP "," IMAGE "}", 201, "");
    assert_string_equal(owner_namespace(w.arena, "CORP\\ann"), "corpann-32ea0862");
    close_cluster(&w);
}

static void test_a_users_namespace_is_reserved(void **state)
{
    struct world w;
    open_shop(&w, state);
    as(&w, "zoe", "POST", "/v2/apps", "{'id':'/bob/old','cmd':'x','user':'cat'}", 201, "");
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
    as(&w, "ann", "PUT", "/v2/apps/own", "{'cmd':'x'}", 403, "which belongs to 'ci'");
    assert_false(app_is_barred(app_find(w.core, "/own")));
    set_project(&w, "'accounts':[]");
    assert_true(app_is_barred(app_find(w.core, "/own")));
    close_cluster(&w);
}

// ---- the nodes' paths and network ----

#define MOUNT(path, mode)                                                                          \
    "'volumes':[{'hostPath':'" path "','containerPath':'/x','mode':'" mode "'}]"
#define IMAGE_WITH(more) "'cpus':0.1,'container':{'docker':{'image':'web'}," more "}"
#define HOST_NETWORK "'networks':[{'mode':'host'}]"
#define DENIED "'accounts':['ann'],'node_access':false"
#define ALLOWED "'accounts':['ann'],'node_access':true"

// Asks for an app, a cron job and a batch job with these members.
static void ask_for_all(struct world *w, const char *login, const char *fields, int status,
                        const char *words)
{
    static int count;
    const char *key = strstr(fields, "artifacts"); // an app calls them `fetch`
    const char *of_app = key == NULL ? fields
                                     : FORMAT(w, "%.*sfetch%s", (int)(key - fields), fields,
                                              key + strlen("artifacts"));
    as(w, login, "POST", "/v2/apps", FORMAT(w, "{'id':'/a%d',%s}", ++count, of_app), status, words);
    as(w, login, "POST", "/v1/jobs", FORMAT(w, "{'id':'j%d','run':{'cmd':'x',%s}}", count, fields),
       status, words);
    as(w, login, "POST", "/v1/runs", FORMAT(w, "{'run':{'cmd':'x',%s}}", fields), status, words);
}

static void test_only_an_allowed_project_gets_paths_or_the_network_of_a_node(void **state)
{
    static const char *const wishes[] = {
        SHOP "," IMAGE_WITH(MOUNT("/etc", "RO")),
        SHOP "," IMAGE_WITH(MOUNT("/etc/localtime", "RW")),
        SHOP "," IMAGE_WITH("'linuxInfo':{'ipcInfo':{'mode':'SHARE_PARENT'}}"),
        SHOP "," IMAGE "," HOST_NETWORK,
        SHOP "," IMAGE ",'artifacts':[{'uri':'/a'}]",
        SHOP "," IMAGE ",'artifacts':[{'uri':'file:///a'}]",
        SHOP "," IMAGE ",'artifacts':[{'uri':'http://localhost:1/a'}]",
    };
    struct world w;
    open_shop(&w, state);
    ask_for_all(&w, "ann", wishes[0], 403, ""); // nobody has decided, as after an upgrade
    set_project(&w, DENIED);
    for (size_t i = 0; i < ARRAY_COUNT(wishes); i++) {
        ask_for_all(&w, "ann", wishes[i], 403, "mesos project allow shop");
        ask_for_all(&w, "zoe", wishes[i], 403, "mesos project allow shop");
    }
    as(&w, "ann", "POST", "/v2/apps", "{'id':'/x','portDefinitions':[{}]," SHOP "," IMAGE "}", 403,
       "container/bridge");
    as(&w, "ann", "POST", "/v1/runs", "{'nodes':2,'run':{'cmd':'x'," SHOP "," IMAGE "}}", 403,
       "network");
    ask_for_all(&w, "ann", SHOP "," IMAGE_WITH(MOUNT("/etc/localtime", "RO")), 201, "");
    ask_for_all(&w, "ann", SHOP "," IMAGE ",'artifacts':[{'uri':'https://localhost.test/a'}]", 201,
                "");
    ask_for_all(&w, "ann", IMAGE_WITH("'runtime':'oci'," MOUNT("/etc", "RO")), 201, "");
    set_project(&w, ALLOWED);
    for (size_t i = 0; i < ARRAY_COUNT(wishes); i++)
        ask_for_all(&w, "ann", wishes[i], 201, "");
    set_accounts(&w, "member", "project:@ci");
    ask_for_all(&w, "ci", IMAGE "," HOST_NETWORK, 403, "mesos project allow @ci");
    close_cluster(&w);
}

static enum network_mode mode_of_run(struct world *w, uint64_t number)
{
    return run_app(run_find(w->core, number))->current.spec.mode;
}

static void test_a_projects_job_joins_the_bridge_unless_the_project_is_allowed(void **state)
{
    struct world w;
    open_shop(&w, state);
    set_project(&w, DENIED);
    as(&w, "ann", "POST", "/v1/runs", "{'run':{'cmd':'x'," SHOP "," IMAGE "}}", 201, "");
    assert_int_equal(mode_of_run(&w, 1), NETWORK_BRIDGE);
    set_project(&w, ALLOWED);
    as(&w, "ann", "POST", "/v1/runs", "{'run':{'cmd':'x'," SHOP "," IMAGE "}}", 201, "");
    assert_int_equal(mode_of_run(&w, 2), NETWORK_HOST);
    world_pass(&w, 1);
    assert_int_equal(mode_of_run(&w, 1), NETWORK_HOST); // it still waits
    // A stored cron job that names no network stays usable.
    as(&w, "ann", "POST", "/v1/jobs", "{'id':'x','run':{'cmd':'x'," SHOP "," IMAGE "}}", 201, "");
    set_project(&w, DENIED);
    as(&w, "ann", "POST", "/v1/jobs/x/runs", "", 201, "");
    close_cluster(&w);
}

static void test_stored_work_keeps_its_node_access_and_is_named(void **state)
{
    struct world w;
    open_shop(&w, state);
    set_project(&w, ALLOWED);
    const char *fields = SHOP "," IMAGE_WITH(MOUNT("/srv", "RO"));
    as(&w, "ann", "POST", "/v2/apps", FORMAT(&w, "{'id':'/old','instances':0,%s}", fields), 201,
       "");
    as(&w, "ann", "POST", "/v1/jobs", FORMAT(&w, "{'id':'old','run':{'cmd':'x',%s}}", fields), 201,
       "");
    as(&w, "ann", "POST", "/v1/runs", FORMAT(&w, "{'hold':true,'run':{'cmd':'x',%s}}", fields), 201,
       "");
    world_pass(&w, 1);
    inspection = inspection_new(w.core);
    NAMES(&w, "");
    set_project(&w, DENIED);
    NAMES(&w, "node_access /old, node_access old, node_access 1");
    as(&w, "ann", "POST", "/v2/apps/old/restart?force=true", "", 200, "");
    as(&w, "ann", "PUT", "/v2/apps/old?force=true", "{'cmd':'other'}", 403, "project allow shop");
    as(&w, "ann", "PUT", "/v2/apps/old?force=true", "{'instances':1}", 403, "project allow shop");
    as(&w, "ann", "POST", "/v1/jobs/old/runs", "", 403, "project allow shop");
    as(&w, "ann", "PUT", "/v2/apps/old?force=true", "{" IMAGE "}", 200, "");
    world_pass(&w, 1);
    NAMES(&w, "node_access old, node_access 1");
    inspection = inspection_free(inspection);
    close_cluster(&w);
}

// ---- names in the DNS ----

static void add_id(struct world *w, const char *login, const char *id, int status,
                   const char *words)
{
    as(w, login, "POST", "/v2/apps", FORMAT(w, "{'id':'%s','cmd':'x','instances':0}", id), status,
       words);
}

static void test_an_owner_keeps_the_dns_names_of_its_group(void **state)
{
    struct world w;
    open_shop(&w, state);
    as(&w, "zoe", "POST", "/v2/apps", "{'id':'/old-shop/a','cmd':'x','user':'cat'}", 201, "");
    add_id(&w, "cat", "/web-wiki-shop", 403, "project:shop");
    add_id(&w, "cat", "/wiki.shop/web", 403, "project:shop");
    add_id(&w, "cat", "/old-shop/b", 201, "");
    add_id(&w, "cat", "/workshop", 201, "");
    add_id(&w, "cat", "/cat/web-shop", 201, "");
    add_id(&w, "cat", "/b-bob", 403, "'bob'");
    add_id(&w, "bob", "/b-bob", 201, "");
    as(&w, "cat", "POST", "/v1/jobs", "{'id':'bob.backup','run':{'cmd':'x'}}", 403, "'bob'");
    as(&w, "cat", "POST", "/v1/jobs", "{'id':'shop.dump','run':{'cmd':'x'}}", 403, "project:shop");
    as(&w, "bob", "POST", "/v1/jobs", "{'id':'bob.backup','run':{'cmd':'x'}}", 201, "");
    as(&w, "ann", "POST", "/v2/apps", "{'id':'/shop/wiki/web'," SHOP "," IMAGE "}", 201, "");
    // A namespace with a hyphen spans two parts of an id.
    set_project(&w, "'accounts':[]},{'name':'my-team'");
    add_id(&w, "cat", "/team/a", 201, "");
    add_id(&w, "cat", "/team/my/web", 403, "project:my-team");
    close_cluster(&w);
}

// ---- names from before their owner ----

static void test_work_in_another_owners_namespace_is_named(void **state)
{
    struct world w;
    open_shop(&w, state);
    w.options.role = "services";
    world_crash(&w);
    add_id(&w, "cat", "/team/web", 201, "");
    add_id(&w, "cat", "/db-team", 201, "");
    add_id(&w, "cat", "/cat/a-team", 201, "");
    add_id(&w, "zoe", "/lb-team", 201, "");
    as(&w, "cat", "POST", "/v1/jobs", "{'id':'team.dump','run':{'cmd':'x'}}", 201, "");
    as(&w, "cat", "POST", "/v2/volumes", "{'name':'team.data','size':1}", 201, "");
    world_pass(&w, 1);
    inspection = inspection_new(w.core);
    NAMES(&w, "");
    set_project(&w, "'accounts':['ann']},{'name':'team'");
    NAMES(&w, "name_reserved /team/web, name_reserved /db-team, name_reserved team.dump, "
              "name_reserved team.data");
    as(&w, "cat", "DELETE", "/v2/apps/team/web?force=true", "", 200, "");
    as(&w, "cat", "DELETE", "/v2/apps/db-team?force=true", "", 200, "");
    as(&w, "cat", "DELETE", "/v1/jobs/team.dump", "", 200, "");
    world_pass(&w, 1);
    NAMES(&w, "name_reserved team.data");
    inspection = inspection_free(inspection);
    close_cluster(&w);
}

static void add_site(struct world *w, const char *login, const char *id, const char *fields,
                     const char *host)
{
    as(w, login, "POST", "/v2/apps",
       FORMAT(w, "{'id':'%s','instances':0,%s,'ingress':[{'host':'%s'}]}", id, fields, host), 201,
       "");
}

static void test_a_site_in_another_owners_domain_is_named(void **state)
{
    struct world w;
    open_shop(&w, state);
    add_site(&w, "cat", "/c", "'cmd':'x'", "cat.a.test");
    add_site(&w, "ann", "/a", "'cmd':'x'", "ann.a.test");
    add_site(&w, "zoe", "/z", "'cmd':'x'", "zoe.a.test");
    as(&w, "zoe", "PUT", "/v2/ingress/a.test/owner/project:shop", "", 204, "");
    world_pass(&w, 1);
    inspection = inspection_new(w.core);
    NAMES(&w, "host_in_other_domain cat.a.test");
    as(&w, "zoe", "PUT", "/v2/ingress/cat.a.test/owner/cat", "", 204, "");
    NAMES(&w, "");
    inspection = inspection_free(inspection);
    close_cluster(&w);
}

static void test_an_ingress_that_trusts_all_clients_is_named(void **state)
{
    static const char *const rows[][2] = {
        {"", "ingress_trusts_clients /lb"},
        {"'TRUSTED_PROXIES':'0.0.0.0/0,::/0'", "ingress_trusts_clients /lb"},
        {"'TRUSTED_PROXIES':'10.0.0.0/8'", ""},
        {"'TRUSTED_PROXIES':''", ""},
    };
    struct world w;
    open_cluster(&w, state);
    inspection = inspection_new(w.core);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        as(&w, "zoe", "PUT", "/v2/apps/lb?force=true",
           FORMAT(&w,
                  "{'cmd':'x','instances':0,'labels':{'MESOS_PACKAGE_INGRESS':'true'},'env':{%s}}",
                  rows[i][0]),
           i == 0 ? 201 : 200, "");
        world_pass(&w, 1);
        NAMES(&w, rows[i][1]);
    }
    inspection = inspection_free(inspection);
    close_cluster(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_its_members_act_for_a_project),
        cmocka_unit_test(test_a_project_has_a_members_restrictions_whoever_asks),
        cmocka_unit_test(test_a_forgotten_project_takes_nothing_from_it),
        cmocka_unit_test(test_a_projects_namespace_is_reserved),
        cmocka_unit_test(test_a_users_namespace_is_reserved),
        cmocka_unit_test(test_work_in_another_owners_namespace_is_named),
        cmocka_unit_test(test_a_site_in_another_owners_domain_is_named),
        cmocka_unit_test(test_an_ingress_that_trusts_all_clients_is_named),
        cmocka_unit_test(test_a_guests_image_gets_the_runtime_oci),
        cmocka_unit_test(test_a_pending_job_stops_with_its_submitters_access),
        cmocka_unit_test(test_nothing_starts_for_a_removed_guest),
        cmocka_unit_test(test_only_an_allowed_project_gets_paths_or_the_network_of_a_node),
        cmocka_unit_test(test_a_projects_job_joins_the_bridge_unless_the_project_is_allowed),
        cmocka_unit_test(test_stored_work_keeps_its_node_access_and_is_named),
        cmocka_unit_test(test_an_owner_keeps_the_dns_names_of_its_group),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
