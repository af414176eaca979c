// SPDX-License-Identifier: Apache-2.0
//
// Every way into a real master leads through the gate: a judge that refuses all notes which action
// it was asked for, and lets nobody in.

#include "../net/harness.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/router.h"
#include "base/mem.h"
#include "base/text.h"
#include "masterd/views/answers.h"
#include "net/link.h"

struct world {
    struct harness h;
    struct replica *replica;
    struct master_server *server;
    enum action asked;   // last
    enum action refused; // ACTION_MISSING: all are
};

static bool judge(void *ctx, const struct principal *who, enum action action, const char *object)
{
    (void)object;
    struct world *w = ctx;
    assert_null(who->name);
    w->asked = action;
    return w->refused != ACTION_MISSING && w->refused != action;
}

static void world_init(struct world *w)
{
    memset(w, 0, sizeof(*w));
    harness_init(&w->h, NULL);
    const struct replica_options place = {.content = "registry", .is_in_memory = true};
    assert_int_equal(replica_open(w->h.env, &place, &w->replica, NULL), 0);
    struct master_server_options options = {.env = w->h.env,
                                            .replica = w->replica,
                                            .listen_ip = "127.0.0.1",
                                            .external_log_file = "/dev/null"};
    master_options_init(&options.master);
    options.master.id = "M";
    options.master.ip = "127.0.0.1";
    options.master.hostname = "localhost";
    struct error err;
    if (master_server_new(&options, &w->server, &err) < 0)
        fail_msg("%s", err.text);
    w->h.port = master_server_port(w->server);
    api_router_set_judge(w->server->router, judge, w);
    HARNESS_UNTIL(&w->h, w->server->recovered);
}

static void world_free(struct world *w)
{
    w->server = master_server_free(w->server);
    replica_free(w->replica);
    harness_free(&w->h);
}

static int ask(struct world *w, const char *method_and_target, const char *body, struct buf *out)
{
    AUTO_BUF struct buf request = BUF_INIT;
    buf_printf(&request,
               "%s HTTP/1.1\r\nHost: a\r\nConnection: close\r\nContent-Type: application/json\r\n"
               "Content-Length: %zu\r\n\r\n%s",
               method_and_target, strlen(body), body);
    buf_clear(out);
    harness_ask(&w->h, request.data, out);
    return atoi(out->data + strlen("HTTP/1.1 "));
}

#define SCHEDULER "POST /api/v1/scheduler"
#define FRAMEWORK "\"framework_info\":{\"user\":\"u\",\"name\":\"n\"}"
#define AGENT_CALL "POST /agent/X/api/v1"

static void test_refusals(void **state)
{
    (void)state;
    static const struct {
        const char *target;
        const char *body;
        enum action action;
    } rows[] = {
        {"GET /flags", "", ACTION_VIEW_FLAGS},
        {"GET /master/state.json", "", ACTION_LOOK},
        {"GET /quota", "", ACTION_LOOK},
        {"DELETE /quota/r", "", ACTION_UPDATE_QUOTA},
        {"GET /weights", "", ACTION_LOOK},
        {"PUT /weights", "[]", ACTION_UPDATE_WEIGHT},
        {"GET /maintenance/schedule", "", ACTION_LOOK},
        {"POST /maintenance/schedule", "{}", ACTION_UPDATE_MAINTENANCE_SCHEDULE},
        {"POST /api/v1", "{\"type\":\"GET_FLAGS\"}", ACTION_VIEW_FLAGS},
        {"POST /api/v1", "{\"type\":\"SUBSCRIBE\"}", ACTION_LOOK},
        {SCHEDULER, "{\"type\":\"SUBSCRIBE\",\"subscribe\":{" FRAMEWORK "}}", ACTION_AS_FRAMEWORK},
        {"GET /agent/X/state", "", ACTION_VIEW_FRAMEWORK},
        {AGENT_CALL,
         "{\"type\":\"KILL_CONTAINER\",\"kill_container\":{\"container_id\":{\"value\":\"c\"}}}",
         ACTION_KILL_STANDALONE_CONTAINER},
        {AGENT_CALL,
         "{\"type\":\"KILL_CONTAINER\",\"kill_container\":{\"container_id\":{\"value\":\"c\","
         "\"parent\":{\"value\":\"p\"}}}}",
         ACTION_KILL_NESTED_CONTAINER},
    };
    struct world w;
    world_init(&w);
    AUTO_BUF struct buf answer = BUF_INIT;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        w.asked = ACTION_MISSING;
        if (ask(&w, rows[i].target, rows[i].body, &answer) != 403 || w.asked != rows[i].action ||
            strstr(answer.data, "\r\n\r\n403 Forbidden.") == NULL)
            fail_msg("%s %s: asked for %d, %s", rows[i].target, rows[i].body, w.asked, answer.data);
    }
    world_free(&w);
}

// Mesos refuses files without a word.
static void test_files(void **state)
{
    (void)state;
    static const struct {
        const char *target;
        const char *body;
        enum action action;
    } rows[] = {
        {"GET /files/browse?path=/x", "", ACTION_ACCESS_SANDBOX},
        {"GET /files/read?path=/master/log", "", ACTION_ACCESS_MESOS_LOG},
        {"GET /files/download?path=/master/log", "", ACTION_ACCESS_MESOS_LOG},
        {"POST /api/v1", "{\"type\":\"READ_FILE\",\"read_file\":{\"path\":\"/x\",\"offset\":0}}",
         ACTION_ACCESS_SANDBOX},
    };
    struct world w;
    world_init(&w);
    AUTO_BUF struct buf answer = BUF_INIT;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++)
        if (ask(&w, rows[i].target, rows[i].body, &answer) != 403 || w.asked != rows[i].action ||
            !text_ends_with(answer.data, "\r\n\r\n"))
            fail_msg("%s %s: asked for %d, %s", rows[i].target, rows[i].body, w.asked, answer.data);
    world_free(&w);
}

// Who may be a framework may not yet register one.
static void test_a_framework(void **state)
{
    (void)state;
    struct world w;
    world_init(&w);
    w.refused = ACTION_REGISTER_FRAMEWORK;
    AUTO_BUF struct buf answer = BUF_INIT;
    const char *subscribe = "{\"type\":\"SUBSCRIBE\",\"subscribe\":{" FRAMEWORK "}}";
    assert_int_equal(ask(&w, SCHEDULER, subscribe, &answer), 403);
    assert_int_equal(w.asked, ACTION_REGISTER_FRAMEWORK);
    assert_int_equal(w.server->core->frameworks.count, 0);
    world_free(&w);
}

// What is open to everybody, and nothing else, answers when all is refused.
static void test_nothing_else_is_open(void **state)
{
    (void)state;
    struct world w;
    world_init(&w);
    AUTO_BUF struct buf answer = BUF_INIT;
    size_t position = 0, count = 0;
    for (const struct api_route *route;
         (route = api_router_next(w.server->router, &position)) != NULL;) {
        AUTO_FREE char *target = mem_printf("GET %s", route->path);
        int status = ask(&w, target, "", &answer);
        if (route->action != ACTION_ANYBODY && status < 400)
            fail_msg("%s: %s", target, answer.data);
        count += route->action != ACTION_ANYBODY;
    }
    assert_true(count > 20);
    world_free(&w);
}

// A head that repeats is not read again, but the gate is asked each time.
static void test_a_repeated_head(void **state)
{
    (void)state;
    struct world w;
    world_init(&w);
    w.refused = ACTION_PRUNE_IMAGES; // nothing that is asked for here
    static const char call[] = "POST /api/v1/scheduler HTTP/1.1\r\nHost: a\r\n"
                               "Content-Type: application/json\r\nContent-Length: 2\r\n\r\n{}";
    int fd = harness_dial(&w.h);
    for (int i = 0; i < 3; i++) {
        AUTO_BUF struct buf answer = BUF_INIT;
        harness_puts(&w.h, fd, call);
        harness_receive(&w.h, fd, &answer, "present");
        assert_non_null(strstr(answer.data, "HTTP/1.1 400"));
    }
    w.refused = ACTION_AS_FRAMEWORK;
    AUTO_BUF struct buf answer = BUF_INIT;
    harness_puts(&w.h, fd, call);
    harness_receive(&w.h, fd, &answer, "Forbidden.");
    close(fd);
    world_free(&w);
}

struct peer {
    bool is_open;
    struct error why; // it was closed
};

static void on_open(void *ctx, struct link *link)
{
    (void)link;
    ((struct peer *)ctx)->is_open = true;
}

static void on_frame(void *ctx, struct link *link, uint32_t channel, const void *data, size_t size)
{
    (void)ctx, (void)link, (void)channel, (void)data, (void)size;
}

static void on_close(void *ctx, struct link *link, const struct error *err)
{
    ((struct peer *)ctx)->why = *err;
    link_free(link);
}

static void test_an_agent(void **state)
{
    (void)state;
    static const struct link_callbacks callbacks = {on_open, on_frame, on_close};
    struct world w;
    struct peer peer = {0};
    world_init(&w);
    w.refused = ACTION_REGISTER_AGENT;
    link_connect(w.h.env, "127.0.0.1", w.h.port, &callbacks, &peer);
    HARNESS_UNTIL(&w.h, peer.why.code != 0);
    assert_false(peer.is_open);
    assert_non_null(strstr(peer.why.text, "403"));
    // And with that action allowed it is let in.
    w.refused = ACTION_AS_FRAMEWORK;
    struct link *link = link_connect(w.h.env, "127.0.0.1", w.h.port, &callbacks, &peer);
    HARNESS_UNTIL(&w.h, peer.is_open);
    link_free(link);
    harness_turn(&w.h);
    world_free(&w);
}

// ---- shared answers ----

static void *begin_answer(struct master_server *server, const char *parameter)
{
    (void)server, (void)parameter;
    return mem_zalloc(1);
}

static void visit(void *made, enum master_record kind, void *record)
{
    (void)made, (void)kind, (void)record;
}

static struct http_blob *finish_answer(void *made)
{
    (void)made;
    return http_blob_new();
}

struct reader {
    struct answer_reader base;
    struct http_blob *blob;
};

static void on_ready(struct answer_reader *base, struct http_blob *blob)
{
    CONTAINER_OF(base, struct reader, base)->blob = http_blob_hold(blob);
}

// Those who ask at one time share an answer if they may see the same.
static void test_answers(void **state)
{
    (void)state;
    static const struct answer_kind kind = {
        .begin = begin_answer, .visit = visit, .finish = finish_answer, .free = mem_free};
    static const struct principal askers[] = {
        {.name = "a", .view = 1}, {.name = "b", .view = 2}, {.name = "c", .view = 1}};
    struct reader readers[3] = {0};
    struct world w;
    world_init(&w);
    for (size_t i = 0; i < 3; i++) {
        readers[i].base.ready = on_ready;
        master_answers_ask(w.server, &kind, "", &askers[i], &readers[i].base);
    }
    HARNESS_UNTIL(&w.h, readers[0].blob != NULL && readers[1].blob != NULL);
    assert_ptr_equal(readers[2].blob, readers[0].blob);
    assert_ptr_not_equal(readers[1].blob, readers[0].blob);
    for (size_t i = 0; i < 3; i++)
        http_blob_release(readers[i].blob);
    world_free(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_refusals),        cmocka_unit_test(test_files),
        cmocka_unit_test(test_a_framework),     cmocka_unit_test(test_nothing_else_is_open),
        cmocka_unit_test(test_a_repeated_head), cmocka_unit_test(test_an_agent),
        cmocka_unit_test(test_answers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
