// SPDX-License-Identifier: Apache-2.0
//
// Who owns a host name, and which balancer orders its certificate when.

#include "marathon/ingress/ingress.h"
#include "member_stories.h"

#define SHOP "'ingress':[{'host':'shop.test'}]"
#define LABEL "'labels':{'HAPROXY_0_VHOST':'other.test, Shop.test'}"
#define DUE "'canOrder':true,'hosts':{'shop.test':{'acme':true,'due':true}}"
#define FAILED DUE ",'outcome':{'host':'shop.test','error':'no DNS'}"
#define ISSUED DUE ",'outcome':{'host':'shop.test','pem':'KEY'}"

enum { DAY_S = 24 * 3600 };

static void put(struct world *w, const char *login, const char *id, const char *fields, int status,
                const char *words)
{
    as(w, login, "PUT", FORMAT(w, "/v2/apps/%s?force=true", id),
       FORMAT(w, "{'cmd':'x','cpus':0.1,%s}", fields), status, words);
    world_turn(w, 5);
}

static const struct json_tree *exchange(struct world *w, const char *task_id, const char *report)
{
    struct marathon_answer answer = {0};
    ingress_exchange(w->core, task_id, "HAPROXY_",
                     doc_parse(w->arena, requote(w, FORMAT(w, "{%s}", report))), &answer, w->now);
    const struct json_tree *json = doc_parse(w->arena, arena_strdup(w->arena, answer.body.data));
    marathon_answer_free(&answer);
    return json;
}

static const char *balancer(struct world *w, size_t index)
{
    return world_task(w, "/lb", index)->id;
}

static bool gets_order(struct world *w, size_t index, const char *report)
{
    return json_tree_has(exchange(w, balancer(w, index), report), "order");
}

static void open_site(struct world *w, void **state)
{
    open_cluster(w, state);
    put(w, "ann", "web", SHOP, 201, "");
    expect_at(w, "/v2/apps/web", "{'app':{'ingressState':[{'state':'no_ingress','url':null}]}}");
    put(w, "zoe", "lb", "'instances':2,'labels':{'MESOS_PACKAGE_INGRESS':'true'}", 201, "");
}

static void test_bad_routes_are_refused(void **state)
{
    static const char *const rows[][2] = {
        {"{'host':'https://a.test'}", "DNS name"},
        {"{'host':'*.test'}", "DNS name"},
        {"{'host':'*.*.a.test'}", "DNS name"},
        {"{'host':'b*.a.test'}", "DNS name"},
        {"{'host':'a.test\\nlisten x'}", "DNS name"},
        {"{'host':'-a.test'}", "DNS name"},
        {"{'host':'127.0.0.1'}", "DNS name"},
        {"{'host':''}", "DNS name"},
        {"{'path':'/'}", "host"},
        {"{'host':'a.test','path':'/a b'}", "such as /api"},
        {"{'host':'a.test','path':'/a'},{'host':'A.test.','path':'/a/'}", "earlier route"},
        {"{'host':'a.test','port':22}", "listen on $PORT0"},
        {"{'host':'a.test','portIndex':1}", "portIndex"},
        {"{'host':'a.test','certificate':'/etc/a.pem'}", "name of a secret"},
        {"{'host':'a.test','timeoutSeconds':3601}", "3600"},
        {"{'host':'a.test','redirect':'b.test\\nlisten x'}", "another route"},
        {"{'host':'a.test','redirect':'b.test'},{'host':'b.test','redirect':'a.test'}", "another"},
        {"{'host':'a.test','redirect':'b.test'},{'host':'b.test','path':'/b'}", "same path"},
        {"{'host':'a.test','redirect':'*.b.test'},{'host':'*.b.test'}", "no wildcard"},
        {"{'host':'a.test','redirect':'B.test','sticky':true},{'host':'b.test'}", "takes no"},
    };
    struct world w;
    open_cluster(&w, state);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++)
        put(&w, "ann", "web", FORMAT(&w, "'ingress':[%s]", rows[i][0]), 422, rows[i][1]);
    put(&w, "ann", "web", "'container':{'isIngress':true}", 403, "other owners' ports");
    put(&w, "ann", "web", "'labels':{'MESOS_PACKAGE_INGRESS':'true'}", 403, "a package");
    close_cluster(&w);
}

static void test_a_host_name_has_one_owner(void **state)
{
    struct world w;
    open_site(&w, state);
    put(&w, "bob", "b", "'ingress':[{'host':'SHOP.test','path':'/pay'}]", 409, "belongs to 'ann'");
    put(&w, "zoe", "z", LABEL, 409, "belongs to 'ann'");
    put(&w, "zoe", "z", "'labels':{'MESOS_PACKAGE_DASHBOARD':'shop.test'}", 409, "belongs to");
    put(&w, "ann", "staging", SHOP, 409, "leads to the app '/web'");
    as(&w, "bob", "GET", "/v2/ingress", "", 200, "[]");
    as(&w, "zoe", "DELETE", "/v2/ingress/shop.test", "", 409, "/web");

    as(&w, "ann", "DELETE", "/v2/apps/web", "", 200, "");
    world_turn(&w, 5);
    world_crash(&w);
    put(&w, "bob", "b", SHOP, 409, "mesos ingress give shop.test --user=bob");
    as(&w, "bob", "DELETE", "/v2/ingress/shop.test", "", 403, "");
    as(&w, "zoe", "DELETE", "/v2/ingress/shop.test", "", 204, "");

    put(&w, "master:m", "z", LABEL, 201, "");
    put(&w, "zoe", "y", "'user':'www'," LABEL, 201, ""); // labels share a name, as they always did
    put(&w, "bob", "b", SHOP, 409, "belongs to 'root'");
    put(&w, "zoe", "z", "'labels':{}", 200, "");
    put(&w, "zoe", "y", "'labels':{}", 200, "");
    w.now.wall += 29 * NS_PER_S * DAY_S;
    put(&w, "bob", "b", SHOP, 409, "belongs to 'root'");
    w.now.wall += 2 * NS_PER_S * DAY_S;
    put(&w, "bob", "b", SHOP, 201, "");
    expect_at(&w, "/v2/ingress", "{'hosts':[{'host':'shop.test','owner':'bob'}]}");
    close_cluster(&w);
}

static void claim(struct world *w, const char *login, const char *host, int status,
                  const char *words)
{
    put(w, login, FORMAT(w, "%s/%s", login, host), FORMAT(w, "'ingress':[{'host':'%s'}]", host),
        status, words);
}

static void test_a_domain_has_one_owner(void **state)
{
    struct world w;
    open_site(&w, state);
    as(&w, "zoe", "PUT", "/v2/ingress/old.shop.test/owner/bob", "", 204, "");
    claim(&w, "bob", "old.shop.test", 201, "");
    claim(&w, "bob", "a.api.shop.test", 409, "mesos ingress give a.api.shop.test --user=bob");
    claim(&w, "bob", "www.shop.test", 409, "'shop.test', which belongs to 'ann'");
    claim(&w, "ann", "api.shop.test", 201, "");
    // The nearest name decides.
    claim(&w, "bob", "www.old.shop.test", 201, "");
    claim(&w, "ann", "api.old.shop.test", 409, "'old.shop.test', which belongs to 'bob'");
    as(&w, "zoe", "PUT", "/v2/ingress/wiki.shop.test/owner/bob", "", 204, "");
    claim(&w, "bob", "wiki.shop.test", 201, "");
    // Nobody takes the domain of another owner's name, and a top-level domain has no owner.
    claim(&w, "ann", "x.y.a.test", 201, "");
    claim(&w, "bob", "a.test", 409, "'x.y.a.test', which belongs to 'ann'");
    claim(&w, "bob", "z.a.test", 201, "");
    claim(&w, "bob", "test", 201, "");
    claim(&w, "ann", "b.test", 201, "");
    put(&w, "zoe", "z", "'labels':{'MESOS_PACKAGE_DASHBOARD':'dash.b.test'}", 201, "");
    claim(&w, "ann", "a.dash.b.test", 409, "(dashboard)");
    close_cluster(&w);
}

static void claim_wildcard(struct world *w, const char *login, const char *domain, int status,
                           const char *words)
{
    put(w, login, FORMAT(w, "%s/all.%s", login, domain),
        FORMAT(w, "'ingress':[{'host':'*.%s'}]", domain), status, words);
}

static void test_a_wildcard_stands_for_its_domain(void **state)
{
    struct world w;
    open_site(&w, state);
    claim_wildcard(&w, "bob", "shop.test", 409, "below 'shop.test'");
    claim(&w, "ann", "x.a.test", 201, "");
    claim_wildcard(&w, "bob", "a.test", 409, "above 'x.a.test'");
    claim_wildcard(&w, "bob", "b.test", 201, "");
    claim(&w, "ann", "x.b.test", 409, "below '*.b.test'");
    claim(&w, "ann", "b.test", 409, "above '*.b.test'");
    claim(&w, "bob", "x.b.test", 201, "");
    as(&w, "zoe", "PUT", "/v2/ingress/*.b.test/owner/ann", "", 204, "");
    claim_wildcard(&w, "ann", "b.test", 201, "");
    close_cluster(&w);
}

static void test_nobody_owns_a_public_suffix(void **state)
{
    // The last two are a name in Chinese, and one that the list has only as "*.ck".
    static const char *const names[] = {"co.uk", "com.br", "duckdns.org", "xn--55qx5d.cn", "co.ck"};
    struct world w;
    open_site(&w, state);
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        claim_wildcard(&w, "bob", names[i], 409, "is a public suffix");
        claim(&w, "bob", names[i], 201, "");
        claim(&w, "ann", FORMAT(&w, "shop.%s", names[i]), 201, "");
        claim(&w, "bob", FORMAT(&w, "www.shop.%s", names[i]), 409, "which belongs to 'ann'");
    }
    claim(&w, "ann", "www.ck", 201, ""); // the list's exception
    claim(&w, "bob", "a.www.ck", 409, "which belongs to 'ann'");
    as(&w, "zoe", "PUT", "/v2/ingress/*.co.uk/owner/bob", "", 204, "");
    claim_wildcard(&w, "bob", "co.uk", 201, "");
    claim(&w, "ann", "other.co.uk", 201, "");
    close_cluster(&w);
}

static void test_an_earlier_balancer_fails_a_route_that_it_would_disobey(void **state)
{
    struct world w;
    open_site(&w, state);
    put(&w, "ann", "web", "'ingress':[{'host':'shop.test','sticky':true}]", 200, "");
    exchange(&w, balancer(&w, 0), "");
    as(&w, "ann", "GET", "/v2/ingress", "", 200, "mesos package update haproxy");
    exchange(&w, balancer(&w, 0), "'knowsRouteSettings':true");
    as(&w, "ann", "GET", "/v2/ingress", "", 200, "has not loaded it");
    close_cluster(&w);
}

static void test_a_rollback_takes_no_name_in_another_owners_domain(void **state)
{
    struct world w;
    open_cluster(&w, state);
    put(&w, "bob", "bob/a", "'ingress':[{'host':'www.a.test'}]", 201, "");
    put(&w, "bob", "bob/a", "'ingress':[],'mem':1000000", 200, "");
    const char *change = FORMAT(&w, "/v2/deployments/%s", json_tree_text(w.json, "deploymentId"));
    as(&w, "bob", "DELETE", "/v2/ingress/www.a.test", "", 204, "");
    claim(&w, "ann", "a.test", 201, "");
    as(&w, "bob", "DELETE", change, "", 409, "'a.test', which belongs to 'ann'");
    close_cluster(&w);
}

static void test_a_projects_people_share_its_domain(void **state)
{
    struct world w;
    struct roster *parsed;
    open_cluster(&w, state);
    const char *text =
        requote(&w, "{'version':999,'authorities':['x'],'masters':[{'name':'m','key':'k','address':"
                    "'m:1'}],'accounts':[{'name':'ann','role':'member'},{'name':'bob','role':"
                    "'member'},{'name':'zoe','role':'admin'}],'projects':[{'name':'team',"
                    "'accounts':['bob']}]}");
    assert_int_equal(roster_parse(text, strlen(text), &parsed, NULL), 0);
    roster_replace(roster, parsed);
    as(&w, "bob", "PUT", "/v2/apps/team/a",
       "{'user':'project:team','instances':0,'container':{'runtime':'oci','docker':{'image':'x'},'"
       "portMappings':[{'containerPort':80}]},'ingress':[{'host':'shop.test'}]}",
       201, "");
    claim(&w, "bob", "bob.shop.test", 409, "project:team"); // no admin has given it
    as(&w, "zoe", "PUT", "/v2/ingress/team.test/owner/project:team", "", 204, "");
    claim(&w, "ann", "ann.team.test", 409, "project:team");
    claim(&w, "bob", "bob.team.test", 201, "");
    // The domain lasts while a name below it is in use.
    w.now.wall += 40 * NS_PER_S * DAY_S;
    claim(&w, "ann", "ann.team.test", 409, "project:team");
    as(&w, "bob", "DELETE", "/v2/apps/bob/bob.team.test", "", 200, "");
    world_turn(&w, 5);
    w.now.wall += 31 * NS_PER_S * DAY_S;
    claim(&w, "ann", "team.test", 201, "");
    close_cluster(&w);
}

static void test_an_admin_gives_a_used_name_to_another_owner(void **state)
{
    struct world w;
    open_site(&w, state);
    exchange(&w, balancer(&w, 0), ISSUED);
    as(&w, "bob", "PUT", "/v2/ingress/shop.test/owner/bob", "", 403, "");
    as(&w, "zoe", "PUT", "/v2/ingress/shop.test/owner/project:typo", "", 422, "no project");
    as(&w, "zoe", "PUT", "/v2/ingress/shop.test/owner/(dashboard)", "", 422, "a user");
    as(&w, "zoe", "PUT", "/v2/ingress/shop.test/owner/www", "", 422, "mesos user list");
    put(&w, "zoe", "site", "'user':'www','instances':0", 201, "");
    as(&w, "zoe", "PUT", "/v2/ingress/shop.test/owner/www", "", 204, "");
    as(&w, "zoe", "PUT", "/v2/ingress/shop_test/owner/bob", "", 422, "DNS name");
    as(&w, "zoe", "PUT", "/v2/ingress/shop.test/owner/bob", "", 204, "");
    world_store(&w);
    world_crash(&w);
    expect_json(&w, exchange(&w, balancer(&w, 0), ""),
                "{'hosts':[{'owner':'bob','routes':[],'ordered':{'pem':null}}]}");
    as(&w, "ann", "GET", "/v2/apps/web", "", 200, "has another owner");
    put(&w, "ann", "again", SHOP, 409, "belongs to 'bob'");
    as(&w, "ann", "PUT", "/v2/apps/web?force=true", "{'instances':0}", 200, "");
    put(&w, "bob", "b", SHOP, 201, "");
    close_cluster(&w);
}

static void test_the_dashboards_former_name_stays_reserved(void **state)
{
    struct world w;
    open_cluster(&w, state);
    put(&w, "zoe", "lb", "'labels':{'MESOS_PACKAGE_DASHBOARD':'shop.test'}", 201, "");
    put(&w, "zoe", "lb", "'labels':{'MESOS_PACKAGE_DASHBOARD':'new.test'}", 200, "");
    w.now.wall += 400 * NS_PER_S * DAY_S;
    put(&w, "bob", "b", SHOP, 409, "belongs to '(dashboard)'");
    as(&w, "bob", "DELETE", "/v2/ingress/shop.test?force=true", "", 403, "");
    as(&w, "zoe", "DELETE", "/v2/ingress/shop.test", "", 409, "sessions");
    as(&w, "zoe", "PUT", "/v2/ingress/shop.test/owner/bob", "", 409, "the dashboard");
    as(&w, "zoe", "DELETE", "/v2/ingress/shop.test?force=true", "", 204, "");
    put(&w, "bob", "b", SHOP, 201, "");
    close_cluster(&w);
}

static void test_one_balancer_orders_with_backoff(void **state)
{
    struct world w;
    open_site(&w, state);
    assert_false(gets_order(&w, 1, "'canOrder':true"));
    assert_false(gets_order(&w, 0, DUE)); // the other cannot answer the challenge yet
    assert_true(gets_order(&w, 1, DUE));
    assert_false(gets_order(&w, 0, DUE));
    skip_time(&w, 60); // the other has died
    assert_true(gets_order(&w, 0, DUE));
    for (int64_t wait_s = 120; wait_s < 500; wait_s *= 2) {
        assert_false(gets_order(&w, 0, FAILED));
        world_store(&w);
        world_crash(&w);
        skip_time(&w, wait_s - 10);
        assert_false(gets_order(&w, 0, DUE));
        skip_time(&w, 20);
        assert_true(gets_order(&w, 0, DUE));
    }
    for (int i = 0; i < 6; i++) {
        assert_false(gets_order(&w, 0, FAILED));
        as(&w, "ann", "POST", "/v2/ingress/shop.test/renew", "", i < 5 ? 202 : 429, "");
        assert_int_equal(gets_order(&w, 0, DUE), i < 5);
    }
    as(&w, "bob", "POST", "/v2/ingress/shop.test/renew", "", 403, "");
    close_cluster(&w);
}

#define THREE_DUE                                                                                  \
    "'canOrder':true,'hosts':{'shop.test':{'acme':true,'due':true},"                               \
    "'a.test':{'acme':true,'due':true},'b.test':{'acme':true,'due':true}}"

static const char *find_order(struct world *w, const char *report)
{
    return json_tree_text(exchange(w, balancer(w, 0), report), "order");
}

static void test_failing_names_leave_orders_for_new_names(void **state)
{
    static const char failed[] = "'outcome':{'host':'%s','error':'no DNS'}";
    struct world w;
    open_site(&w, state);
    claim(&w, "ann", "a.test", 201, "");
    exchange(&w, balancer(&w, 0), FORMAT(&w, failed, "shop.test"));
    exchange(&w, balancer(&w, 0), FORMAT(&w, failed, "a.test"));
    skip_time(&w, 130);
    const char *first = find_order(&w, THREE_DUE);
    assert_string_not_equal(first, "");
    exchange(&w, balancer(&w, 0), FORMAT(&w, failed, first));
    assert_string_equal(find_order(&w, THREE_DUE), "");
    claim(&w, "bob", "b.test", 201, "");
    assert_string_equal(find_order(&w, THREE_DUE), "b.test");
    exchange(&w, balancer(&w, 0), FORMAT(&w, failed, "b.test"));
    skip_time(&w, 80);
    assert_string_not_equal(find_order(&w, THREE_DUE), "");
    close_cluster(&w);
}

static void renew(struct world *w, const char *login, const char *query, int status)
{
    as(w, login, "POST", FORMAT(w, "/v2/ingress/shop.test/renew%s", query), "", status, "");
    exchange(w, balancer(w, 0), status == 202 ? ISSUED : DUE);
}

static void test_renewals_stay_within_the_limits_of_the_ca(void **state)
{
    struct world w;
    open_site(&w, state);
    exchange(&w, balancer(&w, 0), ISSUED);
    for (int i = 0; i < 4; i++)
        renew(&w, "ann", "", i < 3 ? 202 : 429);
    world_store(&w);
    world_crash(&w);
    exchange(&w, balancer(&w, 0), DUE);
    w.now.wall += 33 * 3600 * NS_PER_S;
    renew(&w, "ann", "?force=true", 429);
    renew(&w, "zoe", "", 429);
    renew(&w, "zoe", "?force=true", 202);
    exchange(&w, balancer(&w, 0), FAILED);
    renew(&w, "ann", "", 202); // the order would be repeated anyway
    w.now.wall += 2 * 3600 * NS_PER_S;
    renew(&w, "ann", "", 202);
    renew(&w, "ann", "", 429);
    close_cluster(&w);
}

static void test_keys_are_stored_and_go_only_to_balancers(void **state)
{
    struct world w;
    open_site(&w, state);
    exchange(&w, balancer(&w, 0), ISSUED ",'accountKey':'FIRST'");
    put(&w, "ann", "web", "'ingress':[{'host':'shop.test','certificate':'tls'}]", 200, "");
    world_crash(&w);
    expect_json(&w, exchange(&w, balancer(&w, 1), DUE ",'accountKey':'SECOND'"),
                "{'accountKey':'FIRST','hosts':[{'ordered':{'pem':'KEY'}}]}");
    assert_true(ingress_may_read_secret(w.core, balancer(&w, 0), "ann", "tls"));
    assert_false(ingress_may_read_secret(w.core, balancer(&w, 0), "ann", "password"));
    assert_false(ingress_may_read_secret(w.core, balancer(&w, 0), "bob", "tls"));

    const char *const others[] = {"", world_task(&w, "/web", 0)->id, balancer(&w, 0)};
    world_end_task(&w, world_task(&w, "/lb", 0), MESOS__V1__TASK_STATE__TASK_FAILED);
    for (size_t i = 0; i < ARRAY_COUNT(others); i++) {
        expect_json(&w, exchange(&w, others[i], DUE),
                    "{'accountKey':null,'hosts':[{'ordered':null}]}");
        assert_false(ingress_may_read_secret(w.core, others[i], "ann", "tls"));
    }
    close_cluster(&w);
}

static void test_an_instance_is_dropped_before_its_kill(void **state)
{
    struct world w;
    open_site(&w, state);
    put(&w, "ann", "web", "'instances':2", 200, "");
    put(&w, "ann", "web", "'instances':1", 200, "");
    const struct json_tree *host = json_tree_get(exchange(&w, balancer(&w, 0), ""), "hosts")->first;
    assert_int_equal(json_tree_get(json_tree_get(host, "routes")->first, "tasks")->count, 1);
    assert_int_equal(world_count(&w, "/web"), 2);
    world_pass(&w, 4);
    assert_int_equal(world_count(&w, "/web"), 1);
    close_cluster(&w);
}

// Returns the id of the instance that drains.
static const char *begin_drain(struct world *w)
{
    put(w, "ann", "web", "'instances':2,'taskKillGracePeriodSeconds':20", 200, "");
    world_pass(w, 30);
    put(w, "ann", "web", "'instances':1", 200, "");
    return json_tree_get(exchange(w, balancer(w, 0), ""), "draining")->first->text;
}

static void report_requests(struct world *w, size_t index, const char *id, const char *has_some)
{
    exchange(w, balancer(w, index), FORMAT(w, "'draining':{'%s':%s}", id, has_some));
    world_turn(w, 3);
}

static void test_a_kill_follows_the_last_request(void **state)
{
    struct world w;
    open_site(&w, state);
    const char *id = begin_drain(&w);
    report_requests(&w, 0, id, "false");
    assert_int_equal(world_count(&w, "/web"), 2);
    report_requests(&w, 1, id, "false");
    assert_int_equal(world_count(&w, "/web"), 1);

    id = begin_drain(&w);
    report_requests(&w, 0, id, "false");
    report_requests(&w, 1, id, "true");
    world_pass(&w, 10);
    assert_int_equal(world_count(&w, "/web"), 2);
    report_requests(&w, 1, id, "false");
    assert_int_equal(world_count(&w, "/web"), 1);

    report_requests(&w, 1, begin_drain(&w), "true"); // until the grace period ends
    world_pass(&w, 21);
    assert_int_equal(world_count(&w, "/web"), 1);
    close_cluster(&w);
}

static void test_no_kill_waits_without_a_balancer(void **state)
{
    struct world w;
    open_cluster(&w, state);
    put(&w, "ann", "web", SHOP ",'instances':2", 201, "");
    put(&w, "ann", "web", "'instances':1", 200, "");
    assert_int_equal(world_count(&w, "/web"), 1);
    close_cluster(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_bad_routes_are_refused),
        cmocka_unit_test(test_a_host_name_has_one_owner),
        cmocka_unit_test(test_a_domain_has_one_owner),
        cmocka_unit_test(test_a_wildcard_stands_for_its_domain),
        cmocka_unit_test(test_nobody_owns_a_public_suffix),
        cmocka_unit_test(test_an_earlier_balancer_fails_a_route_that_it_would_disobey),
        cmocka_unit_test(test_a_rollback_takes_no_name_in_another_owners_domain),
        cmocka_unit_test(test_a_projects_people_share_its_domain),
        cmocka_unit_test(test_an_admin_gives_a_used_name_to_another_owner),
        cmocka_unit_test(test_the_dashboards_former_name_stays_reserved),
        cmocka_unit_test(test_one_balancer_orders_with_backoff),
        cmocka_unit_test(test_failing_names_leave_orders_for_new_names),
        cmocka_unit_test(test_renewals_stay_within_the_limits_of_the_ca),
        cmocka_unit_test(test_keys_are_stored_and_go_only_to_balancers),
        cmocka_unit_test(test_an_instance_is_dropped_before_its_kill),
        cmocka_unit_test(test_a_kill_follows_the_last_request),
        cmocka_unit_test(test_no_kill_waits_without_a_balancer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
