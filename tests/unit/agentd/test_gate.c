// SPDX-License-Identifier: Apache-2.0
//
// Every way into an agent leads through the gate: a judge that refuses all notes which action it
// was asked for. There is nothing behind the gate here, so that whoever gets past it does not get
// far.

#include "../net/harness.h"

#include <stdlib.h>
#include <string.h>

#include "agentd/v1/v1.h"
#include "base/mem.h"

struct world {
    struct harness h;
    struct agent agent;
    struct agent_flags flags;
    struct agent_daemon daemon;
    enum action asked;
};

static bool judge(void *ctx, const struct principal *who, enum action action, const char *object)
{
    (void)object;
    (void)who;
    ((struct world *)ctx)->asked = action;
    return false;
}

static void end_turn(struct env_hook *hook, struct instant now)
{
    (void)hook, (void)now;
}

static void world_init(struct world *w)
{
    memset(w, 0, sizeof(*w));
    harness_init(&w->h, &(struct http_options){.wants_parts = agent_v1_is_input});
    struct agent_daemon *d = &w->daemon;
    d->env = w->h.env;
    d->arena = arena_new(0, 0);
    d->agent = &w->agent;
    d->flags = &w->flags;
    d->hook.run = end_turn;
    list_init(&d->hook.link);
    d->router = api_router_new("slave(1)");
    d->common = api_common_new(&(struct api_common_options){.env = d->env});
    api_common_add_routes(d->common, d->router);
    executor_api_add_routes(d);
    agent_state_add_routes(d);
    agent_containers_add_routes(d);
    agent_v1_add_routes(d);
    api_router_set_judge(d->router, judge, w);
    w->h.handler = api_router_dispatch;
    w->h.handler_ctx = d->router;
}

static void world_free(struct world *w)
{
    harness_free(&w->h);
    api_router_free(w->daemon.router);
    api_common_free(w->daemon.common);
    arena_free(w->daemon.arena);
}

#define JSON "Content-Type: application/json"
#define CONTAINER "\"container_id\":{\"value\":\"c\"}"
#define NESTED "\"container_id\":{\"value\":\"c\",\"parent\":{\"value\":\"p\"}}"

static void test_refusals(void **state)
{
    (void)state;
    static const struct {
        const char *target, *headers, *body;
        enum action action;
    } rows[] = {
        {"GET /state", JSON, "", ACTION_LOOK},
        {"GET /slave(1)/containers", JSON, "", ACTION_GET_ENDPOINT_WITH_PATH},
        {"GET /task-command", JSON, "", ACTION_LOOK},
        {"POST /api/v1/executor", JSON, "{\"type\":\"SUBSCRIBE\"}", ACTION_AS_EXECUTOR},
        {"POST /api/v1", JSON, "{\"type\":\"GET_CONTAINERS\"}", ACTION_LOOK},
        {"POST /api/v1", JSON, "{\"type\":\"PRUNE_IMAGES\"}", ACTION_PRUNE_IMAGES},
        {"POST /api/v1", JSON,
         "{\"type\":\"LAUNCH_NESTED_CONTAINER\",\"launch_nested_container\":{" NESTED "}}",
         ACTION_LAUNCH_NESTED_CONTAINER},
        {"POST /api/v1", JSON, "{\"type\":\"LAUNCH_CONTAINER\",\"launch_container\":{" NESTED "}}",
         ACTION_LAUNCH_NESTED_CONTAINER_UNDER_PARENT},
        {"POST /api/v1", JSON,
         "{\"type\":\"LAUNCH_CONTAINER\",\"launch_container\":{" CONTAINER "}}",
         ACTION_LAUNCH_STANDALONE_CONTAINER},
        {"POST /api/v1", JSON, "{\"type\":\"WAIT_CONTAINER\",\"wait_container\":{" CONTAINER "}}",
         ACTION_WAIT_STANDALONE_CONTAINER},
        {"POST /api/v1", JSON,
         "{\"type\":\"KILL_NESTED_CONTAINER\",\"kill_nested_container\":{" NESTED "}}",
         ACTION_KILL_NESTED_CONTAINER},
        {"POST /api/v1", JSON,
         "{\"type\":\"REMOVE_CONTAINER\",\"remove_container\":{" CONTAINER "}}",
         ACTION_REMOVE_STANDALONE_CONTAINER},
        // Streams: one of output, and one of input, whose body is handed over in parts.
        {"POST /api/v1", JSON,
         "{\"type\":\"ATTACH_CONTAINER_OUTPUT\",\"attach_container_output\":{" CONTAINER "}}",
         ACTION_ATTACH_CONTAINER_OUTPUT},
        {"POST /api/v1",
         "Content-Type: application/recordio\r\nMessage-Content-Type: application/json", "2\n{}",
         ACTION_ATTACH_CONTAINER_INPUT},
    };
    struct world w;
    world_init(&w);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        AUTO_BUF struct buf answer = BUF_INIT;
        AUTO_FREE char *request =
            mem_printf("%s HTTP/1.1\r\nHost: a\r\nConnection: close\r\n%s\r\n"
                       "Content-Length: %zu\r\n\r\n%s",
                       rows[i].target, rows[i].headers, strlen(rows[i].body), rows[i].body);
        w.asked = ACTION_MISSING;
        harness_ask(&w.h, request, &answer);
        if (strstr(answer.data, "HTTP/1.1 403") == NULL || w.asked != rows[i].action)
            fail_msg("%s: asked for %d, %s", request, w.asked, answer.data);
    }
    world_free(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_refusals)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
