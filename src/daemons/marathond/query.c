// SPDX-License-Identifier: Apache-2.0

#include "marathond/query.h"

#include <string.h>

#include "base/mem.h"
#include "base/text.h"

enum { ANSWER_SIZE_MAX = 256 * 1024 * 1024 };

static void hang_up(struct query *q)
{
    env_timer_cancel(q->server->env, &q->timer);
    q->client = http_client_free(q->client);
}

static void drop(struct env_work *work)
{
    struct query *q = CONTAINER_OF(work, struct query, work);
    buf_free(&q->answer.body);
    q->kind->free(q);
}

static void parse(struct env_work *work)
{
    struct query *q = CONTAINER_OF(work, struct query, work);
    const struct buf *body = &q->answer.body;
    q->kind->parse(q, body->size > 0 ? body->data : "", body->size, &q->err);
}

static void on_parsed(struct env_work *work)
{
    struct query *q = CONTAINER_OF(work, struct query, work);
    q->is_parsing = false;
    q->kind->on_answer(q, q->err.code != 0 ? q->err.text : NULL);
}

static void on_end(void *ctx, const struct error *err)
{
    struct query *q = ctx;
    AUTO_FREE char *why = NULL;
    if (err != NULL)
        why = mem_strdup(err->text);
    else if (q->answer.body.overflow)
        why = mem_strdup("its answer is too long");
    else if (q->answer.status != 200)
        why = mem_printf("%s has the status %d", q->name, q->answer.status);
    hang_up(q);
    if (why != NULL) {
        q->kind->on_answer(q, why);
        return;
    }
    q->is_parsing = true;
    q->work = (struct env_work){.run = parse, .done = on_parsed, .drop = drop};
    env_work_start(q->server->env, ENV_POOL_ANSWERS, &q->work);
}

static void on_time_over(struct timer *timer, struct instant)
{
    struct query *q = CONTAINER_OF(timer, struct query, timer);
    const char *why = q->client != NULL ? "it does not answer in time" : "";
    hang_up(q);
    q->kind->on_answer(q, why);
}

void query_send(struct query *q, const char *name, const char *target, const char *json)
{
    struct marathon_server *server = q->server;
    struct address master;
    q->name = name;
    q->timer.run = on_time_over;
    if (server->scheduler == NULL || !scheduler_master(server->scheduler, &master)) {
        env_timer_set(server->env, &q->timer, 0);
        return;
    }
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    // The routes of a secure cluster want the machine's key, which a login would override.
    const char *login = text_starts_with(target, "/meseta/") ? NULL : sandbox_login(server, arena);
    struct http_header headers[4] = {{"Accept", "application/json"}, {"Connection", "close"}};
    size_t count = 2;
    if (json != NULL)
        headers[count++] = (struct http_header){"Content-Type", "application/json"};
    if (login != NULL)
        headers[count++] = (struct http_header){"Authorization", login};
    struct http_call_options options = {
        .method = json != NULL ? "POST" : "GET",
        .target = target,
        .headers = headers,
        .header_count = count,
        .body = json,
        .body_size = json != NULL ? strlen(json) : 0,
        .timeout_ns = q->kind->patience_ns,
    };
    q->answer.body.limit = ANSWER_SIZE_MAX;
    q->client = http_client_new(server->env, master.host, master.port);
    env_timeout_set(server->env, &q->timer, q->kind->patience_ns);
    http_client_ask(q->client, &options, &q->answer, on_end, q);
}

void query_end(struct query *q)
{
    hang_up(q);
    if (q->is_parsing)
        env_work_forget(&q->work);
    else
        drop(&q->work);
}
