// SPDX-License-Identifier: Apache-2.0
//
// DNS names of apps, pods and tasks, and their endpoints for load balancers. test_marathon_names.py
// checks the messages with a real client.

#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>

#include "marathon/apps/apps.h"
#include "marathon/names/names.h"
#include "marathon/names/names_text.h"
#include "world.h"

#define ONE_EACH "'cpus':0.1,'mem':32,'constraints':[['hostname','UNIQUE']]"

static void open_world(struct world *w, size_t agents)
{
    world_open(w, agents);
    assert_int_equal(marathon_begin_names(w->core, "mesos", "marathon", 5, NULL), 0);
}

// Sends JSON that has single quotes. Agent N gets the address 10.0.0.N, and its containers
// 192.168.0.N.
static void change(struct world *w, const char *method, const char *path, const char *body)
{
    char *copy = arena_strdup(w->arena, body);
    for (char *at = copy; at != NULL && *at != '\0'; at++)
        *at = *at == '\'' ? '"' : *at;
    if (world_ask(w, method, path, copy) / 100 != 2)
        fail_msg("%s", w->answer.body.data);
    world_turn(w, 10);
    MAP_FOREACH (instances_all(w->core), entry) {
        struct instance *i = entry->value;
        if (i->state == INSTANCE_SCHEDULED || i->agent_ip != NULL)
            continue;
        i->agent_ip = mem_printf("10.0.0.%s", i->host + 1);
        doc_free_texts(i->addresses, i->address_count);
        i->addresses = mem_dup(&(char *){mem_printf("192.168.0.%s", i->host + 1)}, sizeof(char *));
        i->address_count = 1;
    }
}

static int compare(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

// Returns the sorted answers, an SRV record as "target:port". Without any, returns the code's name.
static char *ask(struct world *w, enum dns_type type, const char *name)
{
    static const struct names_hosts hosts = {.service_ip = "10.1.0.1", .service_port = 8080};
    AUTO_BUF struct buf in = BUF_INIT, out = BUF_INIT, text = BUF_INIT;
    struct dns_query query;
    buf_append(&in, "\0\1\0\0\0\1\0\0\0\0\0\0", DNS_HEADER_SIZE);
    for (char *rest = arena_strdup(w->arena, name), *one; (one = strsep(&rest, ".")) != NULL;)
        buf_printf(&in, "%c%s", (int)strlen(one), one);
    buf_append(&in, (uint8_t[]){0, 0, (uint8_t)type, 0, 1}, 5);
    assert_true(dns_read(in.data, in.size, false, "mesos", &query));
    assert_int_equal(query.code, DNS_NOERROR);
    names_answer(w->core, &hosts, &query, &out);
    const uint8_t *head = (const uint8_t *)out.data, *at = head + in.size;
    char *answers[16], ip[INET_ADDRSTRLEN];
    assert_in_range(head[7], 0, ARRAY_COUNT(answers));
    for (size_t n = 0; n < head[7]; n++, at += 12 + (at[10] << 8 | at[11])) {
        buf_clear(&text);
        for (const uint8_t *label = at + 18; type == DNS_SRV && *label != 0; label += 1 + *label)
            buf_printf(&text, "%s%.*s", text.size > 0 ? "." : "", *label, label + 1);
        answers[n] = type == DNS_SRV
                         ? arena_printf(w->arena, "%s:%d", text.data, at[16] << 8 | at[17])
                         : arena_strdup(w->arena, inet_ntop(AF_INET, at + 12, ip, sizeof(ip)));
    }
    qsort(answers, head[7], sizeof(*answers), compare);
    buf_clear(&text);
    for (size_t n = 0; n < head[7]; n++)
        buf_printf(&text, "%s%s", n > 0 ? " " : "", answers[n]);
    return arena_strdup(w->arena, head[7] > 0               ? text.data
                                  : head[3] == DNS_NXDOMAIN ? "NXDOMAIN"
                                  : head[3] == DNS_SERVFAIL ? "SERVFAIL"
                                                            : "NODATA");
}

#define EXPECT(type, name, answer) assert_string_equal(ask(&w, type, name), answer)
#define PRINT(...) arena_printf(w.arena, __VA_ARGS__)

static struct instance *first_of(struct world *w, const char *id)
{
    return LIST_ENTRY(app_find(w->core, id)->instances.next, struct instance, in_app);
}

// "HASH-a0", for the task at that index among all that run.
static const char *task_part(struct world *w, size_t index)
{
    const struct world_task *task = world_task(w, NULL, index);
    return arena_printf(w->arena, "%s-a%u", names_hash(w->arena, task->id), task->agent);
}

static void test_texts(void **state)
{
    (void)state;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    // These two are in the tests of mesos-dns.
    assert_string_equal(names_hash(arena, "liquor-store.b8db9f73-562f-11e4-a088-c20493233aa5"),
                        "4dfjd");
    assert_string_equal(names_hash(arena, "liquor-store.b71166c1-562f-11e4-a088-c20493233aa5"),
                        "zasmd");
    char text[71] = "";
    assert_string_equal(names_hash(arena, memset(text, 'x', 55)), "355uj");
    assert_string_equal(names_hash(arena, memset(text, 'x', 56)), "1yjok");
    assert_string_equal(names_hash(arena, memset(text, 'x', 64)), "zcz48");
    assert_string_equal(names_label(arena, "-My_Web.Shop (2)."), "my-web-shop2");
    text[62] = '.';
    assert_string_equal(names_label(arena, text), arena_printf(arena, "%.62sx", text));
}

static void test_apps(void **state)
{
    (void)state;
    struct world w;
    open_world(&w, 2);
    change(&w, "POST", "/v2/apps",
           "{'id':'/eu/shop/web','cmd':'run'," ONE_EACH ",'requirePorts':true,'portDefinitions':["
           "{'port':31001,'name':'http'},{'port':31002,'name':'log','protocol':'udp'}]}");
    const char *task = task_part(&w, 0);
    const char *ip = first_of(&w, "/eu/shop/web")->agent_ip;
    EXPECT(DNS_A, PRINT("web.shop.eu-%s.marathon.mesos", task), ip);
    EXPECT(DNS_A, PRINT("web-shop-eu-%s.marathon.slave.mesos", task), ip);
    EXPECT(DNS_A, "web-shop-eu-yyyyy-a0.marathon.mesos", "NXDOMAIN");
    EXPECT(DNS_SRV, "_web.shop.eu._tcp.marathon.mesos",
           PRINT("web.shop.eu-%s.marathon.mesos:31001", task));
    EXPECT(DNS_SRV, "_log._web-shop-eu._udp.marathon.mesos",
           PRINT("web-shop-eu-%s.marathon.mesos:31002", task));
    EXPECT(DNS_SRV, "_log._web-shop-eu._tcp.marathon.mesos", "NXDOMAIN");
    EXPECT(
        DNS_SRV, "_web-shop-eu._udp.marathon.slave.mesos",
        PRINT("web-shop-eu-%s.marathon.slave.mesos:31001 web-shop-eu-%s.marathon.slave.mesos:31002",
              task, task));
    change(&w, "PUT", "/v2/apps/eu/shop/web", "{'instances':2}");
    EXPECT(DNS_A, "Web.Shop.EU.marathon.mesos", "10.0.0.0 10.0.0.1");
    EXPECT(DNS_A, "web-shop-eu.marathon.slave.mesos", "10.0.0.0 10.0.0.1");
    EXPECT(DNS_A, "web-shop.eu.marathon.mesos", "NXDOMAIN");
    EXPECT(DNS_A, "web.shop.eu.chronos.mesos", "NXDOMAIN");
    EXPECT(DNS_AAAA, "web.shop.eu.marathon.mesos", "NODATA");
    EXPECT(DNS_A, "leader.mesos", "SERVFAIL");
    // Whatever has a name below it exists.
    const char *const parents[] = {
        "shop.eu.marathon", "eu._tcp.marathon",    "_udp.marathon", "slave",
        "marathon.slave",   "_tcp.marathon.slave", "_tcp"};
    for (size_t n = 0; n < ARRAY_COUNT(parents); n++)
        EXPECT(DNS_A, PRINT("%s.mesos", parents[n]), "NODATA");
    EXPECT(DNS_A, PRINT("shop.eu-%s.marathon.mesos", task), "NODATA");
    EXPECT(DNS_A, PRINT("eu-%s.marathon.slave.mesos", task), "NODATA");
    world_lose_agent(&w, 0);
    EXPECT(DNS_A, "web.shop.eu.marathon.mesos", "10.0.0.1");
    change(&w, "DELETE", "/v2/apps/eu/shop/web", NULL);
    EXPECT(DNS_A, "web.shop.eu.marathon.mesos", "NXDOMAIN");
    EXPECT(DNS_A, "shop.eu.marathon.mesos", "NXDOMAIN");
    world_close(&w);
}

static void test_apps_that_share_a_name(void **state)
{
    (void)state;
    struct world w;
    const char *const ids[] = {"a/b", "b-a", "b.a"};
    open_world(&w, 3);
    for (size_t n = 0; n < 3; n++)
        change(
            &w, "POST", "/v2/apps",
            PRINT("{'id':'/%s','cmd':'run','instances':2,'constraints':[['hostname','IS','a%zu']]}",
                  ids[n], n));
    EXPECT(DNS_A, "b-a.marathon.mesos", "10.0.0.0 10.0.0.1 10.0.0.2");
    EXPECT(DNS_A, "b.a.marathon.mesos", "10.0.0.0 10.0.0.2");
    change(&w, "DELETE", "/v2/apps/b-a", NULL);
    change(&w, "DELETE", "/v2/apps/b.a", NULL);
    EXPECT(DNS_A, "b-a.marathon.mesos", "10.0.0.0");
    EXPECT(DNS_A, "a.marathon.mesos", "NODATA");
    world_close(&w);
}

static void test_networks(void **state)
{
    (void)state;
    struct world w;
    open_world(&w, 1);
    change(&w, "POST", "/v2/pods",
           "{'id':'/pod','networks':[{'mode':'container','name':'net'}],'containers':["
           "{'name':'a','exec':{'command':{'shell':'run'}},'resources':{'cpus':0.1,'mem':32},"
           "'endpoints':[{'name':'inner','containerPort':80}]},"
           "{'name':'b','exec':{'command':{'shell':'run'}},'resources':{'cpus':0.1,'mem':32},"
           "'endpoints':[{'name':'outer','containerPort':81,'hostPort':31005}]}]}");
    const char *task = task_part(&w, 0);
    EXPECT(DNS_A, "pod.marathon.mesos", "192.168.0.0");
    EXPECT(DNS_A, "pod.marathon.slave.mesos", "10.0.0.0");
    EXPECT(DNS_A, PRINT("pod-%s.marathon.mesos", task_part(&w, 1)), "192.168.0.0");
    EXPECT(DNS_SRV, "_inner._pod._tcp.marathon.mesos", PRINT("pod-%s.marathon.mesos:80", task));
    EXPECT(DNS_SRV, "_outer._pod._tcp.marathon.mesos",
           PRINT("pod-%s.marathon.slave.mesos:31005", task));
    change(&w, "POST", "/v2/apps",
           "{'id':'/bridged','cmd':'run','networks':[{'mode':'container/bridge'}],'container':{"
           "'type':'MESOS','portMappings':[{'containerPort':80,'hostPort':31006}]}}");
    EXPECT(DNS_A, "bridged.marathon.mesos", "10.0.0.0");
    EXPECT(DNS_SRV, "_bridged._tcp.marathon.mesos",
           PRINT("bridged-%s.marathon.mesos:31006", task_part(&w, 2)));
    world_close(&w);
}

// A task keeps the ports of the definition that it was launched with.
static void test_upgrade(void **state)
{
    (void)state;
    struct world w;
    open_world(&w, 1);
    change(&w, "POST", "/v2/apps",
           "{'id':'/web','cmd':'run','portDefinitions':[{'name':'http'},{'name':'admin'}]}");
    const char *task = task_part(&w, 0);
    const char *old = PRINT("web-%s.marathon.mesos:%d", task, first_of(&w, "/web")->ports[0]);
    w.holds_tasks = w.ends_slowly = true;
    change(&w, "PUT", "/v2/apps/web", "{'portDefinitions':[{'name':'admin'},{'name':'http'}]}");
    EXPECT(DNS_SRV, "_http._web._tcp.marathon.mesos", old);
    w.holds_tasks = false;
    world_turn(&w, 10);
    assert_int_equal(world_count(&w, "/web"), 2); // the old one is being killed
    const struct instance *fresh =
        LIST_ENTRY(first_of(&w, "/web")->in_app.next, struct instance, in_app);
    EXPECT(DNS_SRV, "_http._web._tcp.marathon.mesos",
           PRINT("web-%s.marathon.mesos:%d", task_part(&w, 1), fresh->ports[1]));
    EXPECT(DNS_A, PRINT("web-%s.marathon.mesos", task), "10.0.0.0");
    world_close(&w);
}

static void test_long_name(void **state)
{
    (void)state;
    struct world w;
    char name[61] = "";
    memset(name, 'x', 60);
    open_world(&w, 1);
    change(&w, "POST", "/v2/apps", PRINT("{'id':'/%s','cmd':'run'}", name));
    const char *target = PRINT("%s.%s.marathon.mesos", task_part(&w, 0), name);
    EXPECT(DNS_SRV, PRINT("_%s._tcp.marathon.mesos", name),
           PRINT("%s:%d", target, first_of(&w, PRINT("/%s", name))->ports[0]));
    EXPECT(DNS_A, target, "10.0.0.0");
    world_close(&w);
}

#define EXPECT_ENDPOINTS(part) assert_non_null(strstr(show_endpoints(&w), part))

static const char *show_endpoints(struct world *w)
{
    marathon_show_endpoints(w->core, "LB_", &w->answer);
    char *text = arena_strdup(w->arena, w->answer.body.data);
    for (char *at = text; *at != '\0'; at++)
        *at = *at == '"' ? '\'' : *at;
    return text;
}

static void test_endpoints(void **state)
{
    (void)state;
    struct world w;
    open_world(&w, 1);
    change(&w, "POST", "/v2/apps", "{'id':'/other','cmd':'run','labels':{'X':'1'}}");
    change(&w, "POST", "/v2/apps",
           "{'id':'/web','cmd':'run','labels':{'X':'1','LB_A':'2'},'healthChecks':[{'protocol':"
           "'COMMAND','command':{'value':'true'}}],'networks':[{'mode':'container','name':'net'}],"
           "'container':{'type':'MESOS','portMappings':[{'containerPort':80},{'containerPort':0},"
           "{'containerPort':81,'hostPort':31005}]}}");
    EXPECT_ENDPOINTS("{'apps':[{'labels':{'LB_A':'2'},'id':'/web',");
    EXPECT_ENDPOINTS("'ready':true,'endpoints':[{'host':'192.168.0.0','port':80},null,"
                     "{'host':'10.0.0.0','port':31005}]");
    world_set_health(&w, world_task(&w, "/web", 0), false);
    EXPECT_ENDPOINTS("'ready':false");
    world_set_health(&w, world_task(&w, "/web", 0), true);
    world_turn(&w, 1);
    world_crash(&w);
    EXPECT_ENDPOINTS("'ready':true");
    w.ends_slowly = true;
    change(&w, "PUT", "/v2/apps/web", "{'instances':0}");
    EXPECT_ENDPOINTS("'tasks':[]");
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_texts),
        cmocka_unit_test(test_apps),
        cmocka_unit_test(test_apps_that_share_a_name),
        cmocka_unit_test(test_networks),
        cmocka_unit_test(test_upgrade),
        cmocka_unit_test(test_long_name),
        cmocka_unit_test(test_endpoints),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
