// SPDX-License-Identifier: Apache-2.0
//
// Sends the core's requests to agents, which measure and move volumes. They get no password, since
// anybody may be able to add an agent. In a secure cluster they see a master's key.

#include <string.h>

#include "base/mem.h"
#include "marathond/internal.h"
#include "net/http_ask.h"

#define PATIENCE_NS (30 * NS_PER_S)

enum { ANSWER_SIZE_MAX = 64 * 1024 };

struct agent_request {
    struct marathon_server *server;
    char *id;
    struct http_client *client;
    struct http_answer answer;
    struct timer timer; // for a response that begins and does not end
};

static void free_request(struct agent_request *request)
{
    env_timer_cancel(request->server->env, &request->timer);
    http_client_free(request->client);
    buf_free(&request->answer.body);
    mem_free(request->id);
    mem_free(request);
}

static void finish(struct agent_request *request, int status, const char *text)
{
    struct marathon_server *server = request->server;
    map_remove(&server->agent_requests, request->id);
    marathon_take_agent_answer(server->core, request->id, status, text, env_now(server->env));
    server_touch(server);
    free_request(request);
}

static void on_answered(void *ctx, const struct error *err)
{
    struct agent_request *request = ctx;
    const struct buf *body = &request->answer.body;
    if (err != NULL)
        finish(request, 0, err->text);
    else
        finish(request, request->answer.status, body->size > 0 ? body->data : "");
}

static void on_time_over(struct timer *timer, struct instant)
{
    finish(CONTAINER_OF(timer, struct agent_request, timer), 0, "Its agent does not answer");
}

void agents_ask(void *ctx, const struct marathon_agent_request *order)
{
    struct marathon_server *server = ctx;
    static const struct http_header headers[] = {{"Content-Type", "application/json"},
                                                 {"Connection", "close"}};
    struct agent_request *request = mem_zalloc(sizeof(*request));
    *request =
        (struct agent_request){.server = server,
                               .id = mem_strdup(order->id),
                               .client = http_client_new(server->env, order->host, order->port),
                               .answer.body.limit = ANSWER_SIZE_MAX,
                               .timer.run = on_time_over};
    struct agent_request *former = map_put(&server->agent_requests, order->id, request);
    if (former != NULL)
        free_request(former); // the core has made its record anew
    http_client_expect_agent(request->client, order->node);
    env_timeout_set(server->env, &request->timer, PATIENCE_NS);
    http_client_ask(request->client,
                    &(struct http_call_options){.method = order->body != NULL ? "POST" : "GET",
                                                .target = order->path,
                                                .headers = headers,
                                                .header_count = ARRAY_COUNT(headers),
                                                .body = order->body,
                                                .body_size = strlen(order->body ?: ""),
                                                .timeout_ns = PATIENCE_NS},
                    &request->answer, on_answered, request);
}

void agents_free(struct marathon_server *server)
{
    MAP_FOREACH (&server->agent_requests, entry)
        free_request(entry->value);
    map_free(&server->agent_requests);
}
