// SPDX-License-Identifier: Apache-2.0

#include "net/http_ask.h"

static void on_head(void *ctx, struct http_call *, int status)
{
    ((struct http_answer *)ctx)->status = status;
}

static void on_data(void *ctx, struct http_call *, const void *data, size_t size)
{
    buf_append(&((struct http_answer *)ctx)->body, data, size);
}

static void on_end(void *ctx, struct http_call *, const struct error *err)
{
    const struct http_answer *answer = ctx;
    answer->on_answered(answer->ctx, err);
}

void http_client_ask(struct http_client *c, const struct http_call_options *options,
                     struct http_answer *answer, http_answered_fn *on_answered, void *ctx)
{
    static const struct http_call_callbacks callbacks = {on_head, on_data, on_end};
    answer->status = 0;
    buf_clear(&answer->body);
    answer->on_answered = on_answered;
    answer->ctx = ctx;
    http_client_send(c, options, &callbacks, answer);
}
