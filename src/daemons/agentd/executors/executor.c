// SPDX-License-Identifier: Apache-2.0
//
// POST /api/v1/executor: SUBSCRIBE opens a stream of events; the other calls are answered with 202.

#include "agentd/executors/stream.h"
#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "proto/executor.pb-c.h"
#include "wire/content.h"

enum { STREAM_MAGIC = 0x45585354 };

// ---- streams of events ----

void executor_stream_init(struct executor_stream *s, struct agent_daemon *daemon,
                          const struct executor_stream_ways *ways,
                          const Mesos__V1__Executor__Call *call)
{
    s->magic = STREAM_MAGIC;
    s->daemon = daemon;
    s->ways = ways;
    s->is_open = true;
    s->framework_id = mem_strdup(call->framework_id->value);
    s->executor_id = mem_strdup(call->executor_id->value);
}

static void free_if_done(struct executor_stream *s)
{
    if (s->is_open || s->effects > 0)
        return;
    s->magic = 0;
    mem_free(s->framework_id);
    mem_free(s->executor_id);
    s->ways->free(s);
}

void executor_stream_end(struct executor_stream *s)
{
    CHECK(s->magic == STREAM_MAGIC && s->is_open);
    agent_stream_closed(s->daemon->agent, s->framework_id, s->executor_id, s);
    agent_daemon_touch(s->daemon);
    s->is_open = false;
    free_if_done(s);
}

static void run_send(struct agent_daemon *, struct agent_effect *effect, bool is_wanted)
{
    struct executor_stream *s = CHECK_CAST(executor_stream, STREAM_MAGIC, effect->target);
    if (is_wanted && s->is_open && effect->bytes.size > 0)
        s->ways->send(s, &effect->bytes);
    s->effects--;
    free_if_done(s);
}

void executor_api_send(void *ctx, void *stream, const Mesos__V1__Executor__Event *event)
{
    struct executor_stream *s = CHECK_CAST(executor_stream, STREAM_MAGIC, stream);
    s->effects++;
    s->ways->encode(s, event, &agent_effects_add(ctx, run_send, s)->bytes);
}

static void run_close(struct agent_daemon *, struct agent_effect *effect, bool is_wanted)
{
    struct executor_stream *s = CHECK_CAST(executor_stream, STREAM_MAGIC, effect->target);
    if (is_wanted && s->is_open) {
        s->is_open = false;
        s->ways->close(s);
    }
    s->effects--;
    free_if_done(s);
}

void executor_api_close(void *ctx, void *stream)
{
    struct executor_stream *s = CHECK_CAST(executor_stream, STREAM_MAGIC, stream);
    s->effects++;
    agent_effects_add(ctx, run_close, s);
}

// ---- streams that are HTTP responses ----

struct http_executor {
    struct executor_stream base;
    struct http_stream *http;
    enum content_type type;
};

static void http_encode(struct executor_stream *s, const Mesos__V1__Executor__Event *event,
                        struct buf *out)
{
    content_encode(CONTAINER_OF(s, struct http_executor, base)->type, &event->base, out);
}

static void http_send(struct executor_stream *s, const struct buf *bytes)
{
    api_stream_send_bytes(CONTAINER_OF(s, struct http_executor, base)->http, bytes->data,
                          bytes->size);
}

static void http_close(struct executor_stream *s)
{
    http_stream_close(CONTAINER_OF(s, struct http_executor, base)->http);
}

static void http_free(struct executor_stream *s)
{
    mem_free(CONTAINER_OF(s, struct http_executor, base));
}

static const struct executor_stream_ways http_ways = {
    .encode = http_encode,
    .send = http_send,
    .close = http_close,
    .free = http_free,
};

static void on_close(void *ctx, struct http_stream *stream)
{
    struct executor_stream *s = CHECK_CAST(executor_stream, STREAM_MAGIC, ctx);
    if (http_stream_overflowed(stream)) {
        s->daemon->slow_streams_closed++;
        log_error("Disconnecting executor '%s' of framework %s: it does not read its events, and "
                  "more than --max_event_stream_size=%zuB of them wait",
                  s->executor_id, s->framework_id, (size_t)s->daemon->flags->max_event_stream_size);
    }
    executor_stream_end(s);
}

// ---- answers ----

// Also runs when the agent exits. The connection is gone by then, and responding only frees the
// request.
static void run_answer(struct agent_daemon *, struct agent_effect *effect, bool is_wanted)
{
    (void)is_wanted;
    http_respond_status(effect->target, 202);
}

void executor_api_answer(struct agent_daemon *d, struct http_request *r)
{
    agent_effects_add(d, run_answer, r);
}

static void subscribe(struct agent_daemon *d, struct http_request *r,
                      enum content_type request_type, const Mesos__V1__Executor__Call *call)
{
    enum content_type type;
    bool recordio;
    if (!api_response_type(r, request_type, true, &type, &recordio))
        return;
    struct http_executor *e = mem_zalloc(sizeof(*e));
    executor_stream_init(&e->base, d, &http_ways, call);
    e->type = type;
    e->http = api_respond_stream(r, type, recordio, NULL, 0, on_close, &e->base);
    agent_subscribe(d->agent, call, &e->base, env_now(d->env));
}

bool executor_api_check(struct agent_daemon *d, struct http_request *r,
                        const Mesos__V1__Executor__Call *call)
{
    struct error err;
    int status = agent_check_call(d->agent, call, &err);
    if (status != 0) {
        http_respond_text(r, status, "%s", err.text);
        return false;
    }
    return executor_caller_check(d, r, call);
}

static void handle_executor(void *ctx, struct http_request *r)
{
    struct agent_daemon *d = ctx;
    enum content_type type;
    ProtobufCMessage *message;
    if (!api_call_type(r, &type) ||
        !api_request_message(r, type, &mesos__v1__executor__call__descriptor, &message)) {
        return;
    }
    const Mesos__V1__Executor__Call *call = (const void *)message;
    if (!executor_api_check(d, r, call))
        return;
    if (call->type == MESOS__V1__EXECUTOR__CALL__TYPE__SUBSCRIBE) {
        subscribe(d, r, type, call);
    } else {
        agent_call(d->agent, call, env_now(d->env));
        executor_api_answer(d, r);
    }
    agent_daemon_touch(d);
}

void executor_api_add_routes(struct agent_daemon *daemon)
{
    static const struct api_route routes[] = {
        {"/api/v1/executor", ACTION_AS_EXECUTOR, NULL, handle_executor,
         "The API of executors: SUBSCRIBE, UPDATE, MESSAGE, HEARTBEAT."},
        {0},
    };
    api_router_add(daemon->router, routes, daemon);
    api_router_add_calls(daemon->router, "/api/v1/executor", api_list_enum,
                         &mesos__v1__executor__call__type__descriptor);
}
