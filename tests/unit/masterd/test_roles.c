// SPDX-License-Identifier: Apache-2.0
//
// What a real master server tells of roles: /roles, GET_ROLES and the metrics of quotas. Agents
// come back with tasks, of frameworks that the master learns of in this way.

#include "../net/harness.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "../master/invariants.h"
#include "base/mem.h"
#include "master/records.h"
#include "masterd/server.h"
#include "net/link.h"
#include "wire/wire.h"

struct world {
    struct harness h;
    struct replica *replica;
    struct master_server *server;
    struct master *core;
    struct link *link;
    bool is_open;
    unsigned registered;
};

static void on_open(void *ctx, struct link *link)
{
    (void)link;
    ((struct world *)ctx)->is_open = true;
}

static void on_frame(void *ctx, struct link *link, uint32_t channel, const void *data, size_t size)
{
    (void)link;
    (void)channel;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    ProtobufCMessage *message;
    assert_int_equal(
        wire_decode(&meseta__link__to_agent__descriptor, arena, data, size, &message, NULL), 0);
    ((struct world *)ctx)->registered +=
        ((Meseta__Link__ToAgent *)message)->type == MESETA__LINK__TO_AGENT__TYPE__REREGISTERED;
}

static void on_close(void *ctx, struct link *link, const struct error *err)
{
    (void)err;
    ((struct world *)ctx)->link = link_free(link);
}

static void world_init(struct world *w)
{
    static const struct link_callbacks callbacks = {on_open, on_frame, on_close};
    memset(w, 0, sizeof(*w));
    harness_init(&w->h, NULL);
    const struct replica_options place = {.content = "registry", .is_in_memory = true};
    assert_int_equal(replica_open(w->h.env, &place, &w->replica, NULL), 0);
    struct master_server_options options = {
        .env = w->h.env, .replica = w->replica, .listen_ip = "127.0.0.1"};
    master_options_init(&options.master);
    options.master.id = "M";
    options.master.ip = "127.0.0.1";
    options.master.hostname = "localhost";
    struct error err;
    if (master_server_new(&options, &w->server, &err) < 0)
        fail_msg("%s", err.text);
    w->core = master_server_core(w->server);
    w->h.port = master_server_port(w->server);
    harness_turn(&w->h);
    w->link = link_connect(w->h.env, "127.0.0.1", w->h.port, &callbacks, w);
    HARNESS_UNTIL(&w->h, w->is_open);
}

static void world_free(struct world *w)
{
    master_check(w->core);
    w->link = link_free(w->link);
    harness_turn(&w->h);
    w->server = master_server_free(w->server);
    replica_free(w->replica);
    harness_free(&w->h);
}

// An agent with `resources`, on which `frameworks` have tasks: both as JSON.
static void add_agent(struct world *w, unsigned number, const char *resources,
                      const char *frameworks)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_BUF struct buf json = BUF_INIT, frame = BUF_INIT;
    buf_printf(&json,
               "{\"type\":\"REREGISTER\",\"reregister\":{\"agent\":{\"info\":{\"id\":{\"value\":"
               "\"A%u\"},\"hostname\":\"h\",\"resources\":[%s]},\"version\":\"1.11.0\","
               "\"pid\":\"slave(1)@10.0.0.1:%u\",\"capabilities\":[{\"type\":\"MULTI_ROLE\"},"
               "{\"type\":\"HIERARCHICAL_ROLE\"},{\"type\":\"RESERVATION_REFINEMENT\"}]},"
               "\"frameworks\":[%s]}}",
               number, resources, 7000 + number, frameworks);
    ProtobufCMessage *message;
    struct error err;
    if (wire_json_decode(&meseta__link__to_master__descriptor, arena, json.data, json.size,
                         &message, &err) < 0)
        fail_msg("%s", err.text);
    wire_encode(message, &frame);
    unsigned before = w->registered;
    link_send(w->link, number, frame.data, frame.size);
    HARNESS_UNTIL(&w->h, w->registered > before);
}

// One that is subscribed in `roles` and has a task with `resources` on that agent.
static void put_framework(struct buf *out, const char *id, const char *roles, unsigned agent,
                          const char *resources)
{
    buf_printf(out,
               "%s{\"info\":{\"user\":\"u\",\"name\":\"f\",\"id\":{\"value\":\"%s\"},\"roles\":[%s]"
               ",\"failover_timeout\":1000,\"capabilities\":[{\"type\":\"MULTI_ROLE\"},"
               "{\"type\":\"RESERVATION_REFINEMENT\"}]},"
               "\"tasks\":[{\"name\":\"t\",\"task_id\":{\"value\":\"t\"},\"framework_id\":"
               "{\"value\":\"%s\"},\"agent_id\":{\"value\":\"A%u\"},\"state\":\"TASK_RUNNING\","
               "\"resources\":[%s]}]}",
               out->size > 0 ? "," : "", id, roles, id, agent, resources);
}

#define SCALAR(name, value, more)                                                                  \
    "{\"name\":\"" name "\",\"type\":\"SCALAR\",\"scalar\":{\"value\":" value "}" more "}"
#define PORTS(begin, end, more)                                                                    \
    "{\"name\":\"ports\",\"type\":\"RANGES\",\"ranges\":{\"range\":[{\"begin\":" begin             \
    ",\"end\":" end "}]}" more "}"
#define IN(role) ",\"allocation_info\":{\"role\":\"" role "\"}"
#define FOR(role) ",\"reservations\":[{\"type\":\"STATIC\",\"role\":\"" role "\"}]"

// ---- requests ----

static const char *body_of(const struct buf *answer)
{
    const char *end = strstr(answer->data, "\r\n\r\n");
    assert_non_null(end);
    return end + 4;
}

static void get(struct world *w, const char *path, struct buf *out)
{
    AUTO_BUF struct buf request = BUF_INIT;
    buf_printf(&request, "GET %s HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n", path);
    buf_clear(out);
    harness_ask(&w->h, request.data, out);
    harness_drop_dates(out);
}

static void call(struct world *w, const char *body, struct buf *out)
{
    AUTO_BUF struct buf request = BUF_INIT;
    buf_printf(&request,
               "POST /api/v1 HTTP/1.1\r\nHost: a\r\nConnection: close\r\n"
               "Content-Type: application/json\r\nContent-Length: %zu\r\n\r\n%s",
               strlen(body), body);
    buf_clear(out);
    harness_ask(&w->h, request.data, out);
    if (strncmp(out->data, "HTTP/1.1 200 ", 13) != 0)
        fail_msg("%s: %s", body, out->data);
}

static void use_single_quotes(struct buf *answer)
{
    for (char *at = answer->data; (at = strchr(at, '"')) != NULL;)
        *at = '\'';
}

// A connected framework that was offered all that it can be; its stream.
static int subscribe(struct world *w, const char *role)
{
    AUTO_BUF struct buf body = BUF_INIT, request = BUF_INIT;
    buf_printf(&body,
               "{\"type\":\"SUBSCRIBE\",\"subscribe\":{\"framework_info\":{\"user\":\"u\",\"name\":"
               "\"f\",\"roles\":[\"%s\"],\"capabilities\":[{\"type\":\"MULTI_ROLE\"},{\"type\":"
               "\"RESERVATION_REFINEMENT\"}]}}}",
               role);
    buf_printf(&request,
               "POST /api/v1/scheduler HTTP/1.1\r\nHost: a\r\nContent-Type: application/json\r\n"
               "Content-Length: %zu\r\n\r\n%s",
               body.size, body.data);
    int fd = harness_dial(&w->h);
    harness_puts(&w->h, fd, request.data);
    HARNESS_UNTIL(&w->h, w->core->offers.count == w->core->agents.count);
    return fd;
}

// ---- what is told, with ' for each " ----

static const char roles_text[] =
    "{'roles':[{'name':'a','weight':1.0,'quota':{'role':'a','guarantee':{'cpus':1.0},"
    "'limit':{'cpus':9.25,'mem':64.0},'consumed':{'cpus':5.3,'mem':33.0}},"
    "'resources':{'cpus':1.8,'mem':33.0},'allocated':{'cpus':1.8,'mem':33.0},"
    "'offered':{},'reserved':{'cpus':5.0},'frameworks':['F3']},"
    "{'name':'a/b','weight':1.0,'quota':{'role':'a/b','guarantee':{},'limit':{},"
    "'consumed':{'cpus':5.3,'mem':32.0}},'resources':{'cpus':1.8,'mem':32.0},"
    "'allocated':{'cpus':1.8,'mem':32.0},'offered':{},'reserved':{'cpus':5.0},"
    "'frameworks':['F1']},"
    "{'name':'a/b/c','weight':1.0,'quota':{'role':'a/b/c','guarantee':{},'limit':{},"
    "'consumed':{'cpus':0.2}},'resources':{'cpus':0.2},'allocated':{'cpus':0.2},"
    "'offered':{},'reserved':{},'frameworks':['F2']},"
    "{'name':'ask','weight':1.0,'quota':{'role':'ask','guarantee':{},"
    "'limit':{'cpus':1000.0},'consumed':{'cpus':0.7}},'resources':{'cpus':12.2,"
    "'mem':1067.0,'ports':16.0},'allocated':{},'offered':{'cpus':12.2,'mem':1067.0,"
    "'ports':16.0},'reserved':{'cpus':0.7},'frameworks':[]},"
    "{'name':'ask/for','weight':1.0,'quota':{'role':'ask/for','guarantee':{},"
    "'limit':{},'consumed':{}},'resources':{'cpus':12.2,'mem':1067.0,'ports':16.0},"
    "'allocated':{},'offered':{'cpus':12.2,'mem':1067.0,'ports':16.0},'reserved':{},"
    "'frameworks':['M-0000']},"
    "{'name':'heavy','weight':2.5,'quota':{'role':'heavy','guarantee':{},'limit':{},"
    "'consumed':{}},'resources':{},'allocated':{},'offered':{},'reserved':{},"
    "'frameworks':[]},"
    "{'name':'left','weight':1.0,'quota':{'role':'left','guarantee':{},'limit':{},"
    "'consumed':{'cpus':0.2,'ports':3.0}},'resources':{'cpus':0.2,'ports':3.0},"
    "'allocated':{'cpus':0.2,'ports':3.0},'offered':{},'reserved':{},"
    "'frameworks':['F1']},"
    "{'name':'only','weight':1.0,'quota':{'role':'only','guarantee':{},'limit':{},"
    "'consumed':{'disk':5.5}},'resources':{},'allocated':{},'offered':{},"
    "'reserved':{'disk':5.5},'frameworks':[]},"
    "{'name':'only/here','weight':1.0,'quota':{'role':'only/here','guarantee':{},"
    "'limit':{},'consumed':{'disk':5.5}},'resources':{},'allocated':{},'offered':{},"
    "'reserved':{'disk':5.5},'frameworks':[]},"
    "{'name':'q','weight':1.0,'quota':{'role':'q','guarantee':{},'limit':{},"
    "'consumed':{}},'resources':{},'allocated':{},'offered':{},'reserved':{},"
    "'frameworks':['F1']}]}";

static const char get_roles_text[] =
    "{'type':'GET_ROLES','get_roles':{'roles':["
    "{'name':'a','weight':1.0,'frameworks':[{'value':'F3'}],'resources':["
    "{'name':'cpus','type':'SCALAR','scalar':{'value':1.8}},"
    "{'name':'mem','type':'SCALAR','scalar':{'value':33.0}}]},"
    "{'name':'a/b','weight':1.0,'frameworks':[{'value':'F1'}],'resources':["
    "{'name':'cpus','type':'SCALAR','scalar':{'value':1.8}},"
    "{'name':'mem','type':'SCALAR','scalar':{'value':32.0}}]},"
    "{'name':'a/b/c','weight':1.0,'frameworks':[{'value':'F2'}],'resources':["
    "{'name':'cpus','type':'SCALAR','scalar':{'value':0.2}}]},"
    "{'name':'ask','weight':1.0,'resources':["
    "{'name':'cpus','type':'SCALAR','scalar':{'value':12.2}},"
    "{'name':'mem','type':'SCALAR','scalar':{'value':1067.0}}]},"
    "{'name':'ask/for','weight':1.0,'frameworks':[{'value':'M-0000'}],'resources':["
    "{'name':'cpus','type':'SCALAR','scalar':{'value':12.2}},"
    "{'name':'mem','type':'SCALAR','scalar':{'value':1067.0}}]},"
    "{'name':'heavy','weight':2.5},"
    "{'name':'left','weight':1.0,'frameworks':[{'value':'F1'}],'resources':["
    "{'name':'cpus','type':'SCALAR','scalar':{'value':0.2}}]},"
    "{'name':'only','weight':1.0},"
    "{'name':'only/here','weight':1.0},"
    "{'name':'q','weight':1.0,'frameworks':[{'value':'F1'}]}]}}";

static const char *const metrics[] = {
    "a/resources/cpus/consumed':5.3",
    "a/resources/cpus/guarantee':1.0",
    "a/resources/cpus/limit':9.25",
    "a/resources/cpus/offered_or_allocated':1.8",
    "a/resources/mem/consumed':33.0",
    "a/resources/mem/limit':64.0",
    "a/resources/mem/offered_or_allocated':33.0",
    "ask/resources/cpus/consumed':12.2",
    "ask/resources/cpus/limit':1000.0",
    "ask/resources/cpus/offered_or_allocated':12.2",
    "ask/resources/mem/consumed':1067.0",
    "ask/resources/ports/consumed':16.0",
};

// ---- tests ----

static void test_what_roles_hold(void **state)
{
    (void)state;
    struct world w;
    world_init(&w);
    // Without a task there yet, a role that is on agents only, and one below others.
    add_agent(&w, 1,
              SCALAR("cpus", "8", "") "," SCALAR("mem", "1000", "") "," PORTS("1", "9", "") "," //
              SCALAR("disk", "5.5", FOR("only/here")) "," SCALAR("cpus", "2", FOR("a/b")),
              "");
    AUTO_BUF struct buf frameworks = BUF_INIT, answer = BUF_INIT;
    // One of two roles, and of a third that it has left; what it holds in "a/b" is reserved in
    // part.
    put_framework(
        &frameworks, "F1", "\"q\",\"a/b\"", 2,
        SCALAR("cpus", "0.1", IN("a/b")) "," SCALAR("mem", "32", IN("a/b")) ","           //
        SCALAR("cpus", "1.5", FOR("a/b") IN("a/b")) "," SCALAR("cpus", "0.2", IN("left")) //
        "," PORTS("10", "12", IN("left")));
    put_framework(&frameworks, "F2", "\"a/b/c\"", 2, SCALAR("cpus", "0.2", IN("a/b/c")));
    put_framework(&frameworks, "F3", "\"a\"", 2, SCALAR("mem", "1", IN("a")));
    add_agent(&w, 2,
              SCALAR("cpus", "4", "") "," SCALAR("mem", "100", "") "," PORTS("10", "19", "") "," //
              SCALAR("cpus", "3", FOR("a/b")) "," SCALAR("cpus", "0.7", FOR("ask")),
              frameworks.data);
    call(&w,
         "{\"type\":\"UPDATE_WEIGHTS\",\"update_weights\":{\"weight_infos\":["
         "{\"role\":\"heavy\",\"weight\":2.5}]}}",
         &answer);
    call(&w,
         "{\"type\":\"UPDATE_QUOTA\",\"update_quota\":{\"force\":true,\"quota_configs\":["
         "{\"role\":\"ask\",\"limits\":{\"cpus\":{\"value\":1000}}},{\"role\":\"a\",\"guarantees\":"
         "{\"cpus\":{\"value\":1}},"
         "\"limits\":{\"cpus\":{\"value\":9.25},\"mem\":{\"value\":64}}}]}}",
         &answer);
    int stream = subscribe(&w, "ask/for");
    get(&w, "/roles", &answer);
    use_single_quotes(&answer);
    assert_string_equal(body_of(&answer), roles_text);
    call(&w, "{\"type\":\"GET_ROLES\"}", &answer);
    use_single_quotes(&answer);
    assert_string_equal(body_of(&answer), get_roles_text);
    get(&w, "/metrics/snapshot", &answer);
    use_single_quotes(&answer);
    for (size_t i = 0; i < ARRAY_COUNT(metrics); i++) {
        AUTO_BUF struct buf text = BUF_INIT;
        buf_printf(&text, "'allocator/mesos/quota/roles/%s,", metrics[i]);
        if (strstr(answer.data, text.data) == NULL)
            fail_msg("no %s", text.data);
    }
    close(stream);
    world_free(&w);
}

static void turn_until_visiting(struct world *w, bool is_visiting)
{
    for (unsigned turns = 0; (w->core->snapshot != 0) != is_visiting; turns++) {
        assert_true(turns < 1000 * 1000);
        harness_turn(&w->h);
    }
}

// What an answer shows is of one moment, whatever comes and goes while it is made in pieces.
static void test_changes_meanwhile(void **state)
{
    (void)state;
    enum { FRAMEWORKS = 10000 };
    static const char *const requests[] = {
        "GET /roles HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n",
        "POST /api/v1 HTTP/1.1\r\nHost: a\r\nConnection: close\r\nContent-Type: "
        "application/json\r\nContent-Length: 20\r\n\r\n{\"type\":\"GET_ROLES\"}",
    };
    struct world w;
    world_init(&w);
    AUTO_BUF struct buf frameworks = BUF_INIT;
    for (unsigned i = 0; i < FRAMEWORKS; i++) {
        char id[16], roles[32], resources[128];
        snprintf(id, sizeof(id), "F%u", i);
        snprintf(roles, sizeof(roles), "\"above/r%u\"", i);
        snprintf(resources, sizeof(resources), SCALAR("cpus", "0.1", IN("above/r%u")), i);
        put_framework(&frameworks, id, roles, 1, resources);
    }
    add_agent(&w, 1, SCALAR("cpus", "10000", "") "," SCALAR("cpus", "2", FOR("a/b")),
              frameworks.data);
    for (unsigned i = 0; i < 2 * ARRAY_COUNT(requests); i++) {
        AUTO_BUF struct buf before = BUF_INIT, answer = BUF_INIT, after = BUF_INIT;
        const char *request = requests[i / 2];
        harness_ask(&w.h, request, &before);
        int fd = harness_dial(&w.h), leaver = harness_dial(&w.h);
        harness_puts(&w.h, fd, request);
        harness_puts(&w.h, leaver, request);
        // The moment comes; then, the second time, all that was visited is being written.
        turn_until_visiting(&w, true);
        if (i % 2 == 1)
            turn_until_visiting(&w, false);
        close(leaver);
        for (unsigned k = i; k < FRAMEWORKS; k += 8) {
            char id[16];
            snprintf(id, sizeof(id), "F%u", k);
            assert_int_equal(master_teardown(w.core, id, NULL, env_now(w.h.env), NULL), 200);
        }
        add_agent(&w, 10 + i, SCALAR("cpus", "1", FOR("new/role")), "");
        harness_receive(&w.h, fd, &answer, NULL);
        close(fd);
        buf_append(&answer, "", 0);
        harness_ask(&w.h, request, &after);
        harness_drop_dates(&before);
        harness_drop_dates(&answer);
        harness_drop_dates(&after);
        assert_string_equal(answer.data, before.data);
        assert_string_not_equal(after.data, before.data);
    }
    // Who goes before the end leaves nothing behind.
    int fd = harness_dial(&w.h);
    harness_puts(&w.h, fd, requests[0]);
    turn_until_visiting(&w, true);
    harness_reset(fd);
    harness_turn(&w.h);
    world_free(&w);
}

// The metrics of quotas show the moment, too, and what they sum up is summed up in pieces.
static void test_quotas_in_metrics(void **state)
{
    (void)state;
    enum { FRAMEWORKS = 10000 };
    static const char request[] =
        "GET /metrics/snapshot HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n";
    static const char held[] = "\"allocator/mesos/quota/roles/above/resources/cpus/consumed\":";
    struct world w;
    world_init(&w);
    AUTO_BUF struct buf frameworks = BUF_INIT, answer = BUF_INIT;
    for (unsigned i = 0; i < FRAMEWORKS; i++) {
        char id[16], roles[32], resources[128];
        snprintf(id, sizeof(id), "F%u", i);
        snprintf(roles, sizeof(roles), "\"above/r%u\"", i);
        snprintf(resources, sizeof(resources), SCALAR("cpus", "0.1", IN("above/r%u")), i);
        put_framework(&frameworks, id, roles, 1, resources);
    }
    add_agent(&w, 1, SCALAR("cpus", "10000", ""), frameworks.data);
    call(&w,
         "{\"type\":\"UPDATE_QUOTA\",\"update_quota\":{\"force\":true,\"quota_configs\":["
         "{\"role\":\"above\",\"limits\":{\"cpus\":{\"value\":5000}}}]}}",
         &answer);
    int fd = harness_dial(&w.h);
    harness_puts(&w.h, fd, request);
    turn_until_visiting(&w, true);
    assert_int_equal(master_teardown(w.core, "F7", NULL, env_now(w.h.env), NULL), 200);
    buf_clear(&answer);
    harness_receive(&w.h, fd, &answer, NULL);
    close(fd);
    buf_append(&answer, "", 0);
    const char *found = strstr(answer.data, held);
    assert_non_null(found);
    assert_memory_equal(found + strlen(held), "1000.0,", 7);
    world_free(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_roles_hold),
        cmocka_unit_test(test_changes_meanwhile),
        cmocka_unit_test(test_quotas_in_metrics),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
