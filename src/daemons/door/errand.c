// SPDX-License-Identifier: Apache-2.0
//
// One POST to the leading master. It is repeated until a leader answers, so it must do no harm to
// send it twice. A redirect only says "not here": the roster and the watch say where else to ask.

#include <string.h>

#include "base/codes.h"
#include "base/text.h"
#include "door/internal.h"

#define ANSWER_NS (10 * NS_PER_S)
#define PAUSE_MIN_NS (20 * NS_PER_MS)
#define PAUSE_MAX_NS NS_PER_S

struct errand {
    struct door *door;
    struct errand_order order;
    char *target, *body;
    bool has_address; // order.only was set
    struct address address;
    unsigned attempts;
    int64_t pause_ns;
    struct http_client *client;
    enum code code;
    int status;
    struct buf answer;
    char *location;
    struct error why; // no leader has answered so far
    bool is_why_a_masters;
    struct timer retry, deadline;
};

void errand_cancel(struct errand *e)
{
    if (e == NULL)
        return;
    env_timer_cancel(e->door->env, &e->retry);
    env_timer_cancel(e->door->env, &e->deadline);
    http_client_free(e->client);
    tls_trust_release(e->order.trust);
    buf_free(&e->answer);
    mem_free(e->location);
    mem_free(e->target);
    mem_free(e->body);
    mem_free(e);
}

static void finish(struct errand *e, int status, const char *text)
{
    const struct errand_result result = {.status = status,
                                         .text = text,
                                         .code = status != 0 ? e->code : CODE_NONE,
                                         .location = e->location};
    e->order.on_result(e->order.ctx, &result);
    errand_cancel(e);
}

static void on_head(void *ctx, struct http_call *call, int status)
{
    struct errand *e = ctx;
    e->status = status;
    e->code = code_of_name(http_call_header(call, CODE_HEADER));
    if (status == 307) {
        mem_free(e->location);
        e->location = mem_strdup(http_call_header(call, "Location"));
    }
}

static void on_data(void *ctx, struct http_call *, const void *data, size_t size)
{
    struct errand *e = ctx;
    buf_append(&e->answer, data, size);
}

static void on_end(void *ctx, struct http_call *, const struct error *err)
{
    struct errand *e = ctx;
    const char *text = e->answer.size > 0 ? text_trim(e->answer.data) : "";
    e->client = http_client_free(e->client);
    if (err == NULL && e->status != 307 && e->status < 500) {
        finish(e, e->status, text);
        return;
    }
    if (err == NULL && e->status != 307) {
        error_set(&e->why, -1, "%s", text);
        e->is_why_a_masters = true;
    } else if (err != NULL && !e->is_why_a_masters) {
        e->why = *err;
    }
    env_timer_set(e->door->env, &e->retry, env_jitter(e->pause_ns));
    e->pause_ns = 2 * e->pause_ns < PAUSE_MAX_NS ? 2 * e->pause_ns : PAUSE_MAX_NS;
}

static void on_retry(struct timer *timer, struct instant)
{
    static const struct http_call_callbacks callbacks = {on_head, on_data, on_end};
    static const struct http_header type = {"Content-Type", "application/json"};
    struct errand *e = CONTAINER_OF(timer, struct errand, retry);
    if (!e->has_address)
        e->address = door_pick_master(e->door, e->attempts++);
    buf_clear(&e->answer);
    e->client = http_client_new(e->door->env, e->address.host, e->address.port);
    http_client_use_trust(e->client, e->order.trust);
    const struct http_call_options options = {.method = "POST",
                                              .target = e->target,
                                              .headers = &type,
                                              .header_count = 1,
                                              .body = e->body,
                                              .body_size = strlen(e->body),
                                              .timeout_ns = ANSWER_NS};
    http_client_send(e->client, &options, &callbacks, e);
}

static void on_deadline(struct timer *timer, struct instant)
{
    struct errand *e = CONTAINER_OF(timer, struct errand, deadline);
    finish(e, 0, e->why.code != 0 ? e->why.text : "no leader has answered in time");
}

struct errand *errand_start(struct door *door, const struct errand_order *order)
{
    struct errand *e = mem_zalloc(sizeof(*e));
    e->door = door;
    e->order = *order;
    tls_trust_hold(order->trust);
    e->target = mem_strdup(order->target);
    e->body = mem_strdup(order->body);
    e->has_address = order->only != NULL;
    if (e->has_address)
        e->address = *order->only;
    e->pause_ns = PAUSE_MIN_NS;
    buf_init(&e->answer, 2 * (size_t)ROSTER_SIZE_MAX);
    e->retry.run = on_retry;
    e->deadline.run = on_deadline;
    env_timer_set(door->env, &e->retry, 0);
    env_timeout_set(door->env, &e->deadline, order->patience_ns);
    return e;
}
