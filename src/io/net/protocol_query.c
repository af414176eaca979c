// SPDX-License-Identifier: Apache-2.0
//
// Asks a daemon for its release. Commands use libcurl for that, and do not link this file.

#include "base/mem.h"
#include "net/http_ask.h"
#include "net/protocol.h"

#define QUERY_TIMEOUT_NS (3 * NS_PER_S)

enum { ANSWER_SIZE_MAX = 1024 * 1024 };

struct protocol_query {
    struct env *env;
    struct http_client *client;
    struct http_answer answer;
    bool asks_service;
    struct env_hook answered; // goes on outside the client's callback
    void (*on_end)(void *ctx, unsigned number);
    void *ctx;
};

static void on_answer(void *ctx, const struct error *)
{
    struct protocol_query *q = ctx;
    env_at_turn_end(q->env, &q->answered);
}

static void ask(struct protocol_query *q)
{
    const struct http_call_options options = {
        .method = "GET",
        .target = q->asks_service ? PROTOCOL_MEMBER_PATH : PROTOCOL_DAEMON_PATH,
        .timeout_ns = QUERY_TIMEOUT_NS,
    };
    http_client_ask(q->client, &options, &q->answer, on_answer, q);
}

static void on_answered(struct env_hook *hook, struct instant)
{
    struct protocol_query *q = CONTAINER_OF(hook, struct protocol_query, answered);
    if (q->answer.status == 404 && !q->asks_service) {
        q->asks_service = true;
        ask(q);
        return;
    }
    unsigned number = protocol_of_answer(q->answer.body.data, q->answer.body.size);
    void (*on_end)(void *, unsigned) = q->on_end;
    void *ctx = q->ctx;
    protocol_query_free(q);
    on_end(ctx, number);
}

struct protocol_query *protocol_query_new(struct env *env, const char *host, uint16_t port,
                                          bool is_plain, void (*on_end)(void *ctx, unsigned number),
                                          void *ctx)
{
    struct protocol_query *q = mem_alloc(sizeof(*q));
    *q = (struct protocol_query){.env = env,
                                 .client = http_client_new(env, host, port),
                                 .answered.run = on_answered,
                                 .on_end = on_end,
                                 .ctx = ctx};
    list_init(&q->answered.link);
    buf_init(&q->answer.body, ANSWER_SIZE_MAX);
    if (is_plain)
        http_client_speak_plainly(q->client);
    ask(q);
    return q;
}

struct protocol_query *protocol_query_free(struct protocol_query *q)
{
    if (q == NULL)
        return NULL;
    env_hook_cancel(&q->answered);
    http_client_free(q->client);
    buf_free(&q->answer.body);
    mem_free(q);
    return NULL;
}
